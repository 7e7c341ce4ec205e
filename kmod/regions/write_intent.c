// SPDX-License-Identifier: GPL-2.0
/*
 * Sets the bits of the write-intent bitmap. docs/dev/recovery.md explains their meaning.
 *
 * A recently written region has a slot (struct dstb_region) in a hash table. If a region has no
 * slot, its bit in memory is also set on its holders. dstb_bitmap_is_durable() knows exceptions.
 *
 * A write waits for one round of each holder (rounds.c), and for nothing else. If a holder fails
 * that or is away, or if a node joins meanwhile, the volume's meta_wq writes the bit again, to all
 * nodes that are ready. A returning node gets the whole bitmap on that workqueue, before it gets
 * any write (members/join.c).
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "regions/rounds.h"

#define BAD_MAX		(60UL * HZ)	/* longest pause between retries of a bad sector */
#define BUCKET_SLOTS	16		/* slots for each bucket of the hash table */

/* Returns the slot of region @nr, or NULL. */
struct dstb_region *dstb_slot_find(const struct dstb_write_intent_bucket *bucket, u32 nr)
{
	struct dstb_region *region;

	lockdep_assert_held(&bucket->lock);
	hlist_for_each_entry(region, &bucket->regions, hash)
		if (region->nr == nr)
			return region;
	return NULL;
}

static struct dstb_region *get_slot(struct dstb_write_intent *wi)
{
	struct dstb_region *region = NULL;
	unsigned long flags;

	spin_lock_irqsave(&wi->lock, flags);
	if (wi->nr_free) {
		region = list_first_entry(&wi->free, struct dstb_region, queue);
		list_del(&region->queue);
		wi->nr_free--;
	}
	spin_unlock_irqrestore(&wi->lock, flags);
	return region;
}

/* Frees a slot, or hands it to the oldest waiting write. The others would find no slot. */
static void put_slot(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_intent *intent;
	unsigned long flags;

	spin_lock_irqsave(&wi->lock, flags);
	intent = list_first_entry_or_null(&wi->starved, struct dstb_intent, list);
	if (intent) {
		list_del(&intent->list);
		intent->region = region;
	} else {
		list_add(&region->queue, &wi->free);
		wi->nr_free++;
	}
	spin_unlock_irqrestore(&wi->lock, flags);
	if (intent)
		wi->ops->resume(intent);
}

static void region_init(struct dstb_region *region, u32 nr, u8 state)
{
	region->nr = nr;
	region->state = state;
	region->count = 0;
	region->locked = false;
	region->last_write = jiffies;
	INIT_LIST_HEAD(&region->waiters);
}

static void schedule_cleaning(struct dstb_write_intent *wi)
{
	if (dstb_slots_are_low(wi))
		dstb_meta_now(&wi->clean_work);
	else
		dstb_meta_later(&wi->clean_work, IDLE);
}

/* ---- requests ---- */

/* Queues a write until a region is cleaned. Returns false if a slot has become free. */
static bool queue_for_slot(struct dstb_write_intent *wi, struct dstb_intent *intent)
{
	unsigned long flags;
	bool wait;

	spin_lock_irqsave(&wi->lock, flags);
	wait = !wi->nr_free;
	if (wait)
		list_add_tail(&intent->list, &wi->starved);
	spin_unlock_irqrestore(&wi->lock, flags);
	if (wait)
		dstb_meta_now(&wi->clean_work);
	return wait;
}

static void queue_pending(struct dstb_write_intent *wi, struct dstb_region *region)
{
	unsigned long flags;

	spin_lock_irqsave(&wi->lock, flags);
	list_add_tail(&region->queue, &wi->pending);
	spin_unlock_irqrestore(&wi->lock, flags);
	dstb_meta_now(&wi->intent_work);
}

/* Returns true if a node may have got its bitmap without the bit of @region, or a new session. */
static bool has_joined_since(const struct dstb_write_intent *wi, const struct dstb_region *region)
{
	return (u32)atomic_read(&wi->set->joins) != region->joins;
}

/* Lets @region wait for a holder that has not ended its round. Returns false if there is none. */
static bool wait_for_holder(struct dstb_node_set *set, const unsigned long *holders,
			    struct dstb_region *region)
{
	struct dstb_node *node = dstb_follow_obstacle(set, holders, region);
	u32 i;

	for_each_set_bit(i, holders, set->nr_data)
		if (!node && dstb_rounds_pending(set->nodes[i], region->ticket))
			node = set->nodes[i];
	if (node)
		list_add_tail(&region->queue, &node->disk.rounds->regions);
	return node;
}

/* Sends the bit of a region to its holders. advance() goes on. */
static void ask_holders(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_round_request request = dstb_bitmap_request(wi, region->nr);
	DECLARE_BITMAP(holders, DSTB_MAX_NODES) = {};
	unsigned long flags;
	bool waits;

	spin_lock_irqsave(&wi->set->lock, flags);
	dstb_region_holders(wi, region->nr, holders);
	request.nodes = holders;
	request.flags = DSTB_ROUND_AWAITED;
	if (bitmap_full(holders, wi->set->nr_data))
		request.flags |= DSTB_ROUND_TO_ALL;
	request.gain_ns = dstb_follow_gain(wi, holders);
	region->leads = request.gain_ns;
	region->joins = atomic_read(&wi->set->joins);
	region->ticket = dstb_rounds_ask(wi, &request);
	waits = wait_for_holder(wi->set, holders, region);
	spin_unlock_irqrestore(&wi->set->lock, flags);
	if (!waits)
		queue_pending(wi, region);
}

static bool is_bad(const struct dstb_write_intent *wi, const struct dstb_region *region)
{
	return region->state == REGION_PENDING && dstb_bitmap_is_bad(wi, region->nr);
}

static enum dstb_write_intent_verdict enter(const struct dstb_write_intent *wi,
					    struct dstb_region *region,
					    struct dstb_intent *intent, bool nowait)
{
	if (region->state == REGION_SET && !region->locked) {
		region->count++;
		intent->region = region;
		return DSTB_INTENT_GO;
	}
	if (is_bad(wi, region))
		return DSTB_INTENT_FAILS;
	if (nowait)
		return DSTB_INTENT_AGAIN;
	if (region->state == REGION_SENT && !region->locked && intent->may_follow &&
	    !has_joined_since(wi, region)) {
		region->count++;
		intent->region = region;
		return DSTB_INTENT_FOLLOWS;
	}
	list_add_tail(&intent->list, &region->waiters);
	return DSTB_INTENT_WAITS;
}

/**
 * dstb_write_intent_begin() - make the bit of a region durable before a write is sent
 * @wi:		the write-intent bitmap
 * @intent:	the write; it lies in one region
 * @sector:	its first sector
 * @nowait:	the write must not be queued
 *
 * Context: any.
 * Return: the verdict. After DSTB_INTENT_GO or DSTB_INTENT_FOLLOWS, the write needs
 * dstb_write_intent_end().
 */
enum dstb_write_intent_verdict dstb_write_intent_begin(struct dstb_write_intent *wi,
						       struct dstb_intent *intent,
						       u64 sector, bool nowait)
{
	u32 nr = dstb_write_intent_region(wi, sector);
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	/* A write that waited for a slot got one from put_slot(). */
	struct dstb_region *region, *fresh = intent->region;
	bool set, bad;
	enum dstb_write_intent_verdict verdict;
	unsigned long flags;

	intent->region = NULL;
again:
	spin_lock_irqsave(&bucket->lock, flags);
	region = dstb_slot_find(bucket, nr);
	/* The bit may be set in memory all the same: see drop_region(). */
	bad = !region && dstb_bitmap_is_bad(wi, nr);
	if (fresh && (region || bad)) {
		/* Free the slot first: once queued, the write may end and release the volume. */
		spin_unlock_irqrestore(&bucket->lock, flags);
		put_slot(wi, fresh);
		fresh = NULL;
		goto again;
	}
	if (region || bad) {
		verdict = bad ? DSTB_INTENT_FAILS : enter(wi, region, intent, nowait);
		spin_unlock_irqrestore(&bucket->lock, flags);
		return verdict;
	}
	set = dstb_bitmap_is_durable(wi, nr);
	if (fresh && (set || !nowait)) {
		region_init(fresh, nr, set ? REGION_SET : REGION_PENDING);
		hlist_add_head(&fresh->hash, &bucket->regions);
		if (!set)
			set_bit(nr, wi->bits);
		clear_bit(nr, wi->idle);
		dstb_missed_begin(wi, nr);
		dstb_hot_note(wi, nr);
		verdict = enter(wi, fresh, intent, nowait);
		spin_unlock_irqrestore(&bucket->lock, flags);
		if (!set)
			ask_holders(wi, fresh);
		else
			schedule_cleaning(wi);
		return verdict;
	}
	spin_unlock_irqrestore(&bucket->lock, flags);
	if (fresh)
		put_slot(wi, fresh);
	if (nowait && !set)
		return DSTB_INTENT_AGAIN;
	fresh = get_slot(wi);
	if (fresh)
		goto again;
	if (nowait)
		return DSTB_INTENT_AGAIN;
	if (!queue_for_slot(wi, intent))
		goto again;
	return DSTB_INTENT_WAITS;
}

/**
 * dstb_write_intent_end() - release the region of a write
 * @wi:		the bitmap of the volume
 * @intent:	the write; all legs have ended, and the nodes that missed it are recorded
 *
 * Context: any.
 */
void dstb_write_intent_end(struct dstb_write_intent *wi, struct dstb_intent *intent)
{
	struct dstb_region *region = intent->region;
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	unsigned long flags;
	bool wake;

	if (!READ_ONCE(wi->needs_epoch))
		WRITE_ONCE(wi->needs_epoch, true);
	spin_lock_irqsave(&bucket->lock, flags);
	region->last_write = jiffies;
	wake = !--region->count && region->locked;
	spin_unlock_irqrestore(&bucket->lock, flags);
	intent->region = NULL;
	if (wake)
		wake_up_all(&wi->wait);
}

/**
 * dstb_write_intent_unclean() - mark the region of a failed write as unclean
 * @wi:		the bitmap of the volume
 * @intent:	the write, which is still counted in its region
 *
 * The write may have reached some copies. Reads use the first copy until all are equal again.
 *
 * Context: any.
 */
void dstb_write_intent_unclean(struct dstb_write_intent *wi, struct dstb_intent *intent)
{
	set_bit(intent->region->nr, wi->unclean);
	if (!READ_ONCE(wi->set->client.dead) && READ_ONCE(wi->set->started))
		wi->ops->unclean(wi->set);
}

/* ---- resync ---- */

static bool is_quiet(struct dstb_write_intent *wi, u32 nr)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	struct dstb_region *region;
	unsigned long flags;
	bool quiet;

	spin_lock_irqsave(&bucket->lock, flags);
	region = dstb_slot_find(bucket, nr);
	quiet = !region->count && (region->state == REGION_SET || is_bad(wi, region));
	spin_unlock_irqrestore(&bucket->lock, flags);
	return quiet;
}

/**
 * dstb_write_intent_lock() - block new writes to a region, and wait for the running ones
 * @wi:		the bitmap of the volume
 * @lock:	memory for the lock, until dstb_write_intent_unlock()
 * @nr:		the region; nobody else has locked it
 * @stop:	set this flag and wake wi->wait to abort the wait
 *
 * Context: process, may sleep.
 * Return: true if the region is locked, and its extent stays where it is. False if the wait was
 * aborted, or the extent has stayed locked exclusively for a second.
 */
bool dstb_write_intent_lock(struct dstb_write_intent *wi, struct dstb_region_lock *lock, u32 nr,
			    const bool *stop)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	struct dstb_region *region;
	bool quiet;

	if (!wait_event_idle_timeout(wi->wait,
				     dstb_extent_trylock_shared(&wi->locks,
								dstb_region_extent(wi, nr)), HZ))
		return false;
	spin_lock_irq(&bucket->lock);
	/* The caller may write to the region, so a flush that has begun does not count for it. */
	if (test_and_clear_bit(nr, wi->idle))
		WRITE_ONCE(wi->sweep, true);
	region = dstb_slot_find(bucket, nr);
	if (!region) {
		region = &lock->spare;
		region_init(region, nr, REGION_SET);
		hlist_add_head(&region->hash, &bucket->regions);
	}
	region->locked = true;
	lock->region = region;
	spin_unlock_irq(&bucket->lock);
	/* No timeout: a write may wait for a disconnected node indefinitely. */
	wait_event_idle(wi->wait, (quiet = is_quiet(wi, nr)) || READ_ONCE(*stop));
	if (!quiet)
		dstb_write_intent_unlock(wi, lock);
	return quiet;
}

/**
 * dstb_write_intent_unlock() - unlock a region, and resume the writes that wait for it
 * @wi:		the bitmap of the volume
 * @lock:	from dstb_write_intent_lock()
 *
 * Context: process.
 */
void dstb_write_intent_unlock(struct dstb_write_intent *wi, struct dstb_region_lock *lock)
{
	struct dstb_region *region = lock->region;
	u32 nr = region->nr;
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	LIST_HEAD(waiters);

	spin_lock_irq(&bucket->lock);
	region->locked = false;
	list_splice_init(&region->waiters, &waiters);
	if (region == &lock->spare)
		hlist_del(&region->hash);
	spin_unlock_irq(&bucket->lock);
	dstb_write_intent_resume_all(wi, &waiters);
	dstb_extent_unlock_shared(&wi->locks, dstb_region_extent(wi, nr));
}

/* ---- setting bits ---- */

static void activate_region(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	unsigned long flags;
	LIST_HEAD(waiters);
	bool wake;

	spin_lock_irqsave(&bucket->lock, flags);
	region->state = REGION_SET;
	wake = region->locked;
	/* Also if it is locked, because the resync waits for those that have followed the bit. */
	list_splice_init(&region->waiters, &waiters);
	spin_unlock_irqrestore(&bucket->lock, flags);
	if (wake)
		wake_up_all(&wi->wait);
	dstb_write_intent_resume_all(wi, &waiters);
}

/*
 * Resumes the writes to a region whose bit can't be written, so that they fail. The bit stays in
 * memory for the next retry of the sector, but does not count as durable. Returns false if the
 * region keeps its slot, because the resync has locked it, or writes have followed the bit.
 */
static bool drop_region(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	LIST_HEAD(waiters);
	bool used;

	spin_lock_irq(&bucket->lock);
	used = region->locked || region->count;
	list_splice_init(&region->waiters, &waiters);
	if (!used)
		hlist_del(&region->hash);
	spin_unlock_irq(&bucket->lock);
	if (used)
		wake_up_all(&wi->wait);
	else
		put_slot(wi, region);
	dstb_write_intent_resume_all(wi, &waiters);
	return !used;
}

enum progress { BIT_WAITS, BIT_SENT, BIT_STORED, BIT_MISSING };

/* Finds out how far the bit of a region has got. With BIT_WAITS, it is queued at a holder. */
static enum progress check_holders(struct dstb_write_intent *wi, struct dstb_region *region)
{
	DECLARE_BITMAP(holders, DSTB_MAX_NODES) = {};
	struct dstb_node_set *set = wi->set;
	bool ok;

	guard(spinlock_irq)(&set->lock);
	dstb_region_holders(wi, region->nr, holders);
	ok = !has_joined_since(wi, region) && !dstb_bitmap_is_bad(wi, region->nr) &&
	     dstb_bitmap_has_reached(set, holders, region->nr / DST_DISK_BITS);
	if (!wait_for_holder(set, holders, region))
		return ok ? BIT_STORED : BIT_MISSING;
	if (!ok || !region->leads || dstb_follow_obstacle(set, holders, region))
		return BIT_WAITS;
	list_del(&region->queue);
	region->leads = false;
	return BIT_SENT;
}

/* The holder for which a region has waited has sent or ended a round. Runs in its worker. */
static void advance(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	enum progress progress;

	while ((progress = check_holders(wi, region)) == BIT_SENT)
		dstb_follow_begin(wi, region);
	if (progress == BIT_STORED) {
		activate_region(wi, region);
		schedule_cleaning(wi);
	} else if (progress == BIT_MISSING) {
		scoped_guard(spinlock_irq, &bucket->lock)
			region->state = REGION_PENDING;
		queue_pending(wi, region);
	}
}

/* Writes the bits of the @pending regions to all nodes, and resumes their writes. */
static void set_bits(struct dstb_write_intent *wi, struct list_head *pending)
{
	struct dstb_region *region, *next;

	list_for_each_entry(region, pending, queue)
		dstb_bitmap_mark(wi, region->nr);
	if (!dstb_bitmap_commit(wi)) {
		/* No node in sync is connected. A returning one calls dstb_write_intent_kick(). */
		spin_lock_irq(&wi->lock);
		list_splice(pending, &wi->pending);
		spin_unlock_irq(&wi->lock);
		dstb_meta_later(&wi->intent_work, HZ);
		return;
	}
	list_for_each_entry_safe(region, next, pending, queue) {
		list_del(&region->queue);
		if (!dstb_bitmap_is_bad(wi, region->nr)) {
			activate_region(wi, region);
		} else if (!drop_region(wi, region)) {
			spin_lock_irq(&wi->lock);
			list_add_tail(&region->queue, &wi->pending);
			spin_unlock_irq(&wi->lock);
			dstb_meta_later(&wi->intent_work, HZ);
		}
	}
	schedule_cleaning(wi);
}

/* Retries bad sectors separately and with backoff: a disk may take seconds to fail a write. */
static void retry_bad(struct dstb_write_intent *wi)
{
	unsigned long pause = READ_ONCE(wi->bad_pause), due;

	if (!dstb_bitmap_any_bad(wi)) {
		WRITE_ONCE(wi->bad_pause, 0);
		return;
	}
	if (jiffies - wi->bad_retried_at >= pause) {
		/* Set the pause first, so that a kick during the retry can shorten it. */
		WRITE_ONCE(wi->bad_pause, clamp(2 * pause, (unsigned long)HZ, BAD_MAX));
		/* If the pause is 0, the sector has only just failed. */
		if (pause && !dstb_bitmap_retry(wi)) {
			WRITE_ONCE(wi->bad_pause, 0);
			return;
		}
		wi->bad_retried_at = jiffies;
	}
	due = wi->bad_retried_at + READ_ONCE(wi->bad_pause);
	dstb_meta_later(&wi->intent_work, time_after(due, jiffies) ? due - jiffies : 1);
}

static void intent_work_fn(void *arg)
{
	struct dstb_write_intent *wi = arg;
	LIST_HEAD(pending);

	spin_lock_irq(&wi->lock);
	list_splice_init(&wi->pending, &pending);
	spin_unlock_irq(&wi->lock);
	if (!list_empty(&pending))
		set_bits(wi, &pending);
	retry_bad(wi);
}

/* ---- slots, for clean.c ---- */

static u32 expire_bucket(struct dstb_write_intent *wi, struct dstb_write_intent_bucket *bucket,
			 unsigned long idle, void (*expired)(struct dstb_write_intent *wi, u32 nr))
{
	struct dstb_region *region;
	struct hlist_node *next;
	LIST_HEAD(unused);
	u32 nr = 0;

	spin_lock_irq(&bucket->lock);
	hlist_for_each_entry_safe(region, next, &bucket->regions, hash) {
		if (region->state != REGION_SET || region->count || region->locked ||
		    time_before(jiffies, region->last_write + idle))
			continue;
		hlist_del(&region->hash);
		list_add_tail(&region->queue, &unused);
		expired(wi, region->nr);
		nr++;
	}
	spin_unlock_irq(&bucket->lock);
	while ((region = list_first_entry_or_null(&unused, struct dstb_region, queue))) {
		list_del(&region->queue);
		put_slot(wi, region);
	}
	return nr;
}

/**
 * dstb_slots_expire() - free the slots of idle regions, about a quarter of all at most
 * @wi:		the bitmap of the volume
 * @idle:	jiffies for which a region must have had no write. Its bit stays
 * @expired:	is called for each, with the lock of its bucket
 *
 * Context: the volume's meta_wq.
 * Return: true if there may be more.
 */
bool dstb_slots_expire(struct dstb_write_intent *wi, unsigned long idle,
		       void (*expired)(struct dstb_write_intent *wi, u32 nr))
{
	u32 nr_buckets = BIT(wi->hash_bits), nr = 0, i;

	for (i = 0; i < nr_buckets && nr < wi->nr_slots / 4; i++)
		nr += expire_bucket(wi, &wi->buckets[wi->hand++ % nr_buckets], idle, expired);
	return i < nr_buckets;
}

/* ---- setup and teardown ---- */

static int write_intent_alloc(struct dstb_write_intent *wi)
{
	u32 i;

	/* Powers of two: 1024 slots up to 512 MiB, 4096 from 2 GiB to 1 TiB, 16384 at 4 TiB. */
	wi->nr_slots = roundup_pow_of_two(max(clamp(2 * wi->nr_regions, 1024U, 4096U),
					      wi->nr_regions / 256));
	wi->hash_bits = ilog2(wi->nr_slots / BUCKET_SLOTS);
	wi->bits = dstb_bitmap_alloc(wi->nr_regions);
	wi->unclean = dstb_bitmap_alloc(wi->nr_regions);
	wi->seen = dstb_bitmap_alloc(wi->nr_regions);
	wi->unchecked = dstb_bitmap_alloc(wi->nr_regions);
	wi->stale = dstb_bitmap_alloc(wi->nr_regions);
	wi->idle = dstb_bitmap_alloc(wi->nr_regions);
	wi->pieces = kvcalloc(wi->nr_regions, sizeof(*wi->pieces), GFP_KERNEL);
	wi->buckets = kvcalloc(BIT(wi->hash_bits), sizeof(*wi->buckets), GFP_KERNEL);
	wi->slots = vcalloc(wi->nr_slots, sizeof(*wi->slots));
	if (!wi->bits || !wi->unclean || !wi->seen || !wi->unchecked || !wi->stale || !wi->idle ||
	    !wi->pieces || !wi->buckets || !wi->slots ||
	    dstb_stripes_alloc(&wi->stripes, &wi->set->map.geo))
		return -ENOMEM;
	for (i = 0; i < BIT(wi->hash_bits); i++)
		spin_lock_init(&wi->buckets[i].lock);
	for (i = 0; i < wi->nr_slots; i++)
		list_add_tail(&wi->slots[i].queue, &wi->free);
	wi->nr_free = wi->nr_slots;
	return dstb_bitmap_init(wi) ?:
	       dstb_extent_locks_init(&wi->locks, &wi->set->map.geo, &wi->wait,
				      &wi->set->endpoints.bulk_wait);
}

/**
 * dstb_write_intent_init() - set up an empty bitmap and the extent locks of a volume
 * @wi:		zeroed, except for its pointers to the volume, and after dstb_clean_init()
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_write_intent_exit() in both cases.
 */
int dstb_write_intent_init(struct dstb_write_intent *wi)
{
	wi->shift = dstb_geometry_region_shift(&wi->set->map.geo);
	wi->nr_regions = dstb_disk_regions(&wi->set->map.geo);
	spin_lock_init(&wi->lock);
	INIT_LIST_HEAD(&wi->free);
	INIT_LIST_HEAD(&wi->pending);
	INIT_LIST_HEAD(&wi->starved);
	init_waitqueue_head(&wi->wait);
	init_waitqueue_head(&wi->tickets.wait);
	wi->tickets.advance = advance;
	wi->tickets.widened = jiffies - IDLE;
	wi->flush_failed_at = jiffies - HZ;
	dstb_meta_work_init(&wi->intent_work, wi->set->meta_wq, intent_work_fn, wi);
	return dstb_hot_init(wi) ?: write_intent_alloc(wi);
}

/**
 * dstb_write_intent_stop() - stop the background work that sets and clears bits
 * @wi:		the write-intent bitmap; no request is running
 *
 * Context: process, may sleep.
 */
void dstb_write_intent_stop(struct dstb_write_intent *wi)
{
	if (!wi->bits)
		return;
	dstb_meta_disable(&wi->hot.work);
	dstb_meta_disable(&wi->clean_work);
	dstb_meta_disable(&wi->intent_work);
}

/**
 * dstb_write_intent_exit() - free the memory of the bitmap
 * @wi:		the write-intent bitmap, after dstb_write_intent_stop()
 *
 * Context: process, may sleep.
 */
void dstb_write_intent_exit(struct dstb_write_intent *wi)
{
	dstb_bitmap_exit(wi);
	dstb_extent_lock_array_free(&wi->locks.array);
	kvfree(wi->hot.words);
	kvfree(wi->slots);
	kvfree(wi->buckets);
	kvfree(wi->pieces);
	vfree(wi->idle);
	dstb_stripes_free(&wi->stripes);
	vfree(wi->stale);
	vfree(wi->unchecked);
	vfree(wi->seen);
	vfree(wi->unclean);
	vfree(wi->bits);
}
