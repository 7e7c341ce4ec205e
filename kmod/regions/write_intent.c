// SPDX-License-Identifier: GPL-2.0
/*
 * Sets and clears the bits of the write-intent bitmap. docs/dev/recovery.md explains their meaning.
 *
 * A recently written region has a slot (struct dstb_region) in a hash table. If a region has no
 * slot, its bit in memory is also set on the disks. is_durable() knows the exceptions.
 *
 * The volume's ordered meta_wq does all I/O (bitmap.c). So two writes of one block of the bitmap
 * never overlap, and the later one wins.
 *
 * This I/O does not wait for disconnected nodes. A returning node gets the whole bitmap on the same
 * workqueue, before it gets any write (members/join.c).
 */
#include <linux/delay.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "node/meta_io.h"
#include "regions/regions.h"

#define BAD_MAX		(60UL * HZ)	/* longest pause between retries of a bad sector */
#define IDLE		(5 * HZ)	/* time without a write before a region is cleaned */
#define BUCKET_SLOTS	16		/* slots for each bucket of the hash table */

static struct dstb_region *find_region(const struct dstb_write_intent_bucket *bucket, u32 nr)
{
	struct dstb_region *region;

	lockdep_assert_held(&bucket->lock);
	hlist_for_each_entry(region, &bucket->regions, hash)
		if (region->nr == nr)
			return region;
	return NULL;
}

static struct dstb_region *get_slot(struct dstb_write_intent *wi, u32 reserve)
{
	struct dstb_region *region = NULL;
	unsigned long flags;

	spin_lock_irqsave(&wi->lock, flags);
	if (wi->nr_free > reserve) {
		region = list_first_entry(&wi->free, struct dstb_region, queue);
		list_del(&region->queue);
		wi->nr_free--;
	}
	spin_unlock_irqrestore(&wi->lock, flags);
	return region;
}

/* Returns true if so few slots are free that regions are cleaned before they are idle. */
static bool low_on_slots(const struct dstb_write_intent *wi)
{
	return READ_ONCE(wi->nr_free) < wi->nr_slots / 16;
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
	region->stamp = jiffies;
	INIT_LIST_HEAD(&region->waiters);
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

static bool is_bad(const struct dstb_write_intent *wi, const struct dstb_region *region)
{
	return region->state == REGION_PENDING && dstb_bitmap_is_bad(wi, region->nr);
}

/* Returns true if the bit of a region without a slot is known to be on the disks. */
static bool is_durable(const struct dstb_write_intent *wi, u32 nr)
{
	return test_bit_acquire(nr, wi->bits) && !dstb_bitmap_is_bad(wi, nr);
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
	if (region->state == REGION_SENT && !region->locked && intent->may_follow) {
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
	region = find_region(bucket, nr);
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
	set = is_durable(wi, nr);
	if (fresh && (set || !nowait)) {
		region_init(fresh, nr, set ? REGION_SET : REGION_PENDING);
		hlist_add_head(&fresh->hash, &bucket->regions);
		if (!set)
			set_bit(nr, wi->bits);
		dstb_missed_set(wi, nr);
		verdict = enter(wi, fresh, intent, nowait);
		spin_unlock_irqrestore(&bucket->lock, flags);
		if (!set)
			queue_pending(wi, fresh);
		else
			dstb_meta_later(&wi->clean_work, IDLE);
		return verdict;
	}
	spin_unlock_irqrestore(&bucket->lock, flags);
	if (fresh)
		put_slot(wi, fresh);
	if (nowait && !set)
		return DSTB_INTENT_AGAIN;
	fresh = get_slot(wi, 0);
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

	if (!READ_ONCE(wi->unstamped))
		WRITE_ONCE(wi->unstamped, true);
	spin_lock_irqsave(&bucket->lock, flags);
	region->stamp = jiffies;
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

/**
 * dstb_write_intent_all_unclean() - mark all regions whose bit is set as unclean
 * @wi:		the bitmap of the volume
 *
 * A copy in sync may have lost recent writes that other copies have. Reads use the first copy until
 * all are equal again.
 *
 * Context: any.
 */
void dstb_write_intent_all_unclean(struct dstb_write_intent *wi)
{
	struct dstb_node_set *set = wi->set;
	unsigned long flags;
	u32 nr;

	if (!wi->bits)
		return;
	/* Make the resync repeat the region that it is comparing now. */
	spin_lock_irqsave(&set->lock, flags);
	WRITE_ONCE(wi->doubts, wi->doubts + 1);
	spin_unlock_irqrestore(&set->lock, flags);
	rcu_read_lock(); /* resize.c replaces the bitmaps */
	for_each_set_bit(nr, wi->bits, wi->nr_regions)
		set_bit(nr, wi->unclean);
	rcu_read_unlock();
	if (!READ_ONCE(set->client.dead) && READ_ONCE(set->started))
		wi->ops->unclean(set);
}

/**
 * dstb_write_intent_check_flush() - mark regions as unclean if a flush has failed
 * @wi:		the bitmap of the volume
 *
 * This happens at most once a second, because the resync then compares all of them again. No bit is
 * cleared in the meantime.
 *
 * Context: process; the volume's meta_wq.
 * Return: true if it must be called again in a second.
 */
bool dstb_write_intent_check_flush(struct dstb_write_intent *wi)
{
	if (!READ_ONCE(wi->doubt))
		return false;
	if (time_before(jiffies, wi->doubt_stamp + HZ))
		return true;
	/* Clear the flag, then read the bits: pairs with dstb_write_intent_flush_failed(). */
	smp_store_mb(wi->doubt, false);
	wi->doubt_stamp = jiffies;
	dstb_write_intent_all_unclean(wi);
	return false;
}

/**
 * dstb_write_intent_flush_failed() - report a failed flush of a node that stays in use
 * @wi:		the bitmap of the volume
 *
 * The commit work then calls dstb_write_intent_check_flush(). The caller fails the request.
 *
 * Context: any.
 */
void dstb_write_intent_flush_failed(struct dstb_write_intent *wi)
{
	/* Store after the bits of the writes: pairs with dstb_write_intent_check_flush(). */
	smp_store_release(&wi->doubt, true);
	dstb_nodes_kick_commit(wi->set);
}

/* ---- resync ---- */

static bool is_quiet(struct dstb_write_intent *wi, u32 nr)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	struct dstb_region *region;
	unsigned long flags;
	bool quiet;

	spin_lock_irqsave(&bucket->lock, flags);
	region = find_region(bucket, nr);
	quiet = !region->count && (region->state == REGION_SET || is_bad(wi, region));
	spin_unlock_irqrestore(&bucket->lock, flags);
	return quiet;
}

/* A lock would set the bit again, as a write does. A node that is away would seem to miss one. */
static void let_cleaning_end(struct dstb_write_intent_bucket *bucket, u32 nr)
{
	unsigned long end = jiffies + HZ;
	const struct dstb_region *region;

	while ((region = find_region(bucket, nr)) && region->state == REGION_CLEANING &&
	       time_before(jiffies, end)) {
		spin_unlock_irq(&bucket->lock);
		schedule_timeout_idle(1);
		spin_lock_irq(&bucket->lock);
	}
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
 * aborted, or the gate of the extent has stayed closed for a second.
 */
bool dstb_write_intent_lock(struct dstb_write_intent *wi, struct dstb_region_lock *lock, u32 nr,
			    const bool *stop)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, nr);
	struct dstb_region *region;
	bool quiet;

	if (!wait_event_idle_timeout(wi->wait,
				     dstb_gate_enter(&wi->gates, dstb_region_extent(wi, nr)), HZ))
		return false;
	spin_lock_irq(&bucket->lock);
	let_cleaning_end(bucket, nr);
	region = find_region(bucket, nr);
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
	dstb_gate_leave(&wi->gates, dstb_region_extent(wi, nr));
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

/* Writes the bits of the @pending regions, and resumes their writes. */
static void set_bits(struct dstb_write_intent *wi, struct list_head *pending, bool follow)
{
	struct dstb_region *region, *next;

	list_for_each_entry(region, pending, queue)
		dstb_bitmap_mark(wi, region->nr);
	if (!(follow ? dstb_follow_commit(wi, pending) : dstb_bitmap_commit(wi, NULL, NULL))) {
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
	if (low_on_slots(wi))
		dstb_meta_now(&wi->clean_work);
	else
		dstb_meta_later(&wi->clean_work, IDLE);
}

/* Retries bad sectors separately and with backoff: a disk may take seconds to fail a write. */
static void retry_bad(struct dstb_write_intent *wi)
{
	unsigned long pause = READ_ONCE(wi->bad_pause), due;

	if (!dstb_bitmap_any_bad(wi)) {
		WRITE_ONCE(wi->bad_pause, 0);
		return;
	}
	if (jiffies - wi->bad_stamp >= pause) {
		/* Set the pause first, so that a kick during the retry can shorten it. */
		WRITE_ONCE(wi->bad_pause, clamp(2 * pause, (unsigned long)HZ, BAD_MAX));
		/* If the pause is 0, the sector has only just failed. */
		if (pause && !dstb_bitmap_retry(wi)) {
			WRITE_ONCE(wi->bad_pause, 0);
			return;
		}
		wi->bad_stamp = jiffies;
	}
	due = wi->bad_stamp + READ_ONCE(wi->bad_pause);
	dstb_meta_later(&wi->intent_work, time_after(due, jiffies) ? due - jiffies : 1);
}

/*
 * Under load, the writes of the round before end at about the same time as this round. The writes
 * that follow them would just miss the next round, and wait for a whole one. So it starts a little
 * later, as a group commit does.
 */
static void gather_writes(struct dstb_write_intent *wi, ktime_t began)
{
	unsigned long us = min_t(s64, ktime_us_delta(ktime_get(), began) >> 5, USEC_PER_MSEC);

	if (us >= 10 && !list_empty_careful(&wi->pending))
		usleep_range(us, us + 1);
}

static void intent_work_fn(void *arg)
{
	struct dstb_write_intent *wi = arg;
	bool follow = dstb_follow_prepare(wi);
	LIST_HEAD(pending);

	spin_lock_irq(&wi->lock);
	list_splice_init(&wi->pending, &pending);
	spin_unlock_irq(&wi->lock);
	if (!list_empty(&pending)) {
		ktime_t began = ktime_get();

		set_bits(wi, &pending, follow);
		gather_writes(wi, began);
	}
	retry_bad(wi);
}

/* ---- cleaning ---- */

/* A bit may be cleared if all nodes with slots are ready, and have the same data in the region. */
static bool may_clean(const struct dstb_write_intent *wi, u32 nr)
{
	u32 i;

	if (test_bit(nr, wi->unclean) || !dstb_core_may_clear_bits(wi->set->core))
		return false;
	for (i = 0; i < wi->set->nr_data; i++)
		if (wi->set->map.used[i] && (!READ_ONCE(wi->set->nodes[i]->ready) ||
					     !dstb_node_has_got(wi, wi->set->nodes[i], nr)))
			return false;
	return true;
}

/* Moves a bucket's regions that were idle for @idle jiffies to @clean. Returns their number. */
static u32 collect_idle(struct dstb_write_intent *wi, struct dstb_write_intent_bucket *bucket,
			unsigned long idle, struct list_head *clean)
{
	struct dstb_region *region;
	struct hlist_node *next;
	LIST_HEAD(unused);
	u32 nr = 0;

	spin_lock_irq(&bucket->lock);
	hlist_for_each_entry_safe(region, next, &bucket->regions, hash) {
		if (region->state != REGION_SET || region->count || region->locked ||
		    time_before(jiffies, region->stamp + idle))
			continue;
		if (may_clean(wi, region->nr) || dstb_missed_may_forget(wi, region->nr)) {
			region->state = REGION_CLEANING;
			list_add_tail(&region->queue, clean);
			nr++;
		} else {
			/* The bit stays: the next write finds it set. */
			hlist_del(&region->hash);
			list_add_tail(&region->queue, &unused);
		}
	}
	spin_unlock_irq(&bucket->lock);
	while ((region = list_first_entry_or_null(&unused, struct dstb_region, queue))) {
		list_del(&region->queue);
		put_slot(wi, region);
	}
	return nr;
}

/* Adds up to @max regions to @clean that have a bit but no slot, as after a resync. */
static u32 collect_bits(struct dstb_write_intent *wi, u32 max, struct list_head *clean)
{
	struct dstb_write_intent_bucket *bucket;
	struct dstb_region *region;
	u32 nr, found = 0;

	/* Clear the flag, then look: pairs with dstb_write_intent_sweep(). */
	smp_store_mb(wi->sweep, false);
	for_each_set_bit(nr, wi->bits, wi->nr_regions) {
		if (found == max)
			break;
		if (!may_clean(wi, nr) && !dstb_missed_may_forget(wi, nr))
			continue;
		region = get_slot(wi, wi->nr_slots / 4);
		if (!region)
			break;
		bucket = dstb_region_bucket(wi, nr);
		spin_lock_irq(&bucket->lock);
		if (!find_region(bucket, nr)) {
			region_init(region, nr, REGION_CLEANING);
			hlist_add_head(&region->hash, &bucket->regions);
			list_add_tail(&region->queue, clean);
			region = NULL;
			found++;
		}
		spin_unlock_irq(&bucket->lock);
		if (region)
			put_slot(wi, region);
	}
	if (nr < wi->nr_regions)
		WRITE_ONCE(wi->sweep, true);
	return found;
}

/**
 * dstb_write_intent_flush() - flush all nodes that are not outdated
 * @wi:		the write-intent bitmap
 * @nodes:	NULL, or a bit for each node to flush. The bits of those that fail are cleared
 *
 * Context: the volume's meta_wq, or after dstb_write_intent_stop().
 * Return: true if the data on these nodes is durable.
 */
bool dstb_write_intent_flush(struct dstb_write_intent *wi, unsigned long *nodes)
{
	struct dstb_node_set *set = wi->set;
	struct dstb_meta_io *mios = set->mios;
	bool ok = true;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];
		bool pass = !dstb_node_may_cache(node) || !dstb_node_is_awaited(node) ||
			    (nodes && !test_bit(i, nodes));

		mios[i] = (struct dstb_meta_io) { .node = pass ? NULL : node, .op = REQ_OP_FLUSH };
	}
	dstb_meta_io_run(set, mios, set->nr_data);
	for (i = 0; i < set->nr_data; i++) {
		if (!mios[i].node || !mios[i].status)
			continue;
		ok = false;
		if (nodes)
			__clear_bit(i, nodes);
		dstb_node_error(mios[i].node, mios[i].status, "a flush");
		if (mios[i].status != BLK_STS_TRANSPORT && dstb_node_flush_failed(mios[i].node))
			dstb_write_intent_all_unclean(wi);
	}
	/* If another flush has failed, dstb_write_intent_check_flush() still needs the bits. */
	return ok && !READ_ONCE(wi->doubt);
}

/* Frees the slots in @clean and resumes their writes, whether the bits were cleared or not. */
static void release_cleaned(struct dstb_write_intent *wi, struct list_head *clean)
{
	struct dstb_region *region;

	while ((region = list_first_entry_or_null(clean, struct dstb_region, queue))) {
		struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
		LIST_HEAD(waiters);
		bool locked;

		list_del(&region->queue);
		spin_lock_irq(&bucket->lock);
		locked = region->locked;
		if (locked) {
			/* The resync holds the slot now, and later writes need the bit again. */
			region->state = REGION_PENDING;
			set_bit(region->nr, wi->bits);
			dstb_missed_set(wi, region->nr);
		} else {
			hlist_del(&region->hash);
			list_splice_init(&region->waiters, &waiters);
		}
		spin_unlock_irq(&bucket->lock);
		if (locked)
			queue_pending(wi, region);
		else
			put_slot(wi, region);
		dstb_write_intent_resume_all(wi, &waiters);
	}
}

/*
 * Cleans about a quarter of the slots at most, with one flush and one write of the bitmap. Returns
 * the number of regions that need no further pass, or -EIO if the flush failed.
 */
static int clean_pass(struct dstb_write_intent *wi, unsigned long idle)
{
	struct dstb_region *region;
	LIST_HEAD(clean);
	u32 i, nr = 0, batch = wi->nr_slots / 4, nr_buckets = BIT(wi->hash_bits);
	u64 stamp;

	for (i = 0; i < nr_buckets && nr < batch; i++)
		nr += collect_idle(wi, &wi->buckets[wi->hand++ % nr_buckets], idle, &clean);
	if (READ_ONCE(wi->sweep) && nr < batch)
		nr += collect_bits(wi, batch - nr, &clean);
	if (!nr)
		return 0;
	if (!dstb_write_intent_flush(wi, NULL)) {
		release_cleaned(wi, &clean);
		return -EIO;
	}
	stamp = wi->set->core->stamp;
	list_for_each_entry(region, &clean, queue) {
		/* Ask again: a node that was given up meanwhile was not flushed. */
		if (may_clean(wi, region->nr))
			clear_bit(region->nr, wi->bits);
		dstb_bitmap_mark(wi, region->nr);
	}
	dstb_bitmap_write(wi, false);
	list_for_each_entry(region, &clean, queue) {
		dstb_missed_forget(wi, region->nr, stamp);
		nr -= test_bit(region->nr, wi->bits) && dstb_missed_may_forget(wi, region->nr);
	}
	release_cleaned(wi, &clean);
	return nr;
}

static void clean_work_fn(void *arg)
{
	struct dstb_write_intent *wi = arg;
	int cleaned = clean_pass(wi, low_on_slots(wi) ? 0 : IDLE);

	if (cleaned > 0 && cleaned >= wi->nr_slots / 4)
		dstb_meta_now(&wi->clean_work);
	else if (READ_ONCE(wi->nr_free) < wi->nr_slots || READ_ONCE(wi->sweep))
		dstb_meta_later(&wi->clean_work, low_on_slots(wi) ? HZ / 20 : HZ);
	if (dstb_bitmap_restamp(wi, IDLE + HZ))
		dstb_meta_later(&wi->clean_work, HZ);
}

/**
 * dstb_write_intent_sweep() - schedule a search for bits that are no longer needed
 * @wi:		the bitmap of the volume
 *
 * Context: any.
 */
void dstb_write_intent_sweep(struct dstb_write_intent *wi)
{
	if (!wi->bits)
		return;
	smp_store_release(&wi->sweep, true); /* after the reason: pairs with collect_bits() */
	dstb_meta_later(&wi->clean_work, HZ);
}

/**
 * dstb_write_intent_clean_now() - clear all bits that are not needed, when the volume stops
 * @wi:		the write-intent bitmap, after dstb_write_intent_stop()
 *
 * Context: process, may sleep.
 * Return: 0, or -EIO if a flush failed. The volume is not clean then.
 */
int dstb_write_intent_clean_now(struct dstb_write_intent *wi)
{
	int ret;

	WRITE_ONCE(wi->sweep, true);
	do {
		ret = clean_pass(wi, 0);
	} while (ret > 0);
	return ret;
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
	wi->buckets = kvcalloc(BIT(wi->hash_bits), sizeof(*wi->buckets), GFP_KERNEL);
	wi->slots = kvcalloc(wi->nr_slots, sizeof(*wi->slots), GFP_KERNEL);
	if (!wi->bits || !wi->unclean || !wi->seen || !wi->buckets || !wi->slots)
		return -ENOMEM;
	for (i = 0; i < BIT(wi->hash_bits); i++)
		spin_lock_init(&wi->buckets[i].lock);
	for (i = 0; i < wi->nr_slots; i++)
		list_add_tail(&wi->slots[i].queue, &wi->free);
	wi->nr_free = wi->nr_slots;
	return dstb_bitmap_init(wi) ?: dstb_gates_init(&wi->gates, &wi->set->map.geo, &wi->wait);
}

/**
 * dstb_write_intent_init() - set up an empty bitmap, and open gates, for the map of the volume
 * @wi:		zeroed, except for wi->set and wi->ops
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_write_intent_exit() in both cases.
 */
int dstb_write_intent_init(struct dstb_write_intent *wi)
{
	wi->shift = dstb_geometry_region_shift(&wi->set->map.geo);
	wi->nr_regions = dstb_disk_regions(&wi->set->map.geo);
	spin_lock_init(&wi->lock);
	spin_lock_init(&wi->failures[READ].lock);
	spin_lock_init(&wi->failures[WRITE].lock);
	INIT_LIST_HEAD(&wi->free);
	INIT_LIST_HEAD(&wi->pending);
	INIT_LIST_HEAD(&wi->starved);
	init_waitqueue_head(&wi->wait);
	wi->doubt_stamp = jiffies - HZ;
	dstb_meta_work_init(&wi->intent_work, wi->set->meta_wq, intent_work_fn, wi);
	dstb_meta_work_init(&wi->clean_work, wi->set->meta_wq, clean_work_fn, wi);
	return write_intent_alloc(wi);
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
	dstb_gate_array_free(&wi->gates.array);
	kvfree(wi->lost.entries);
	kvfree(wi->slots);
	kvfree(wi->buckets);
	vfree(wi->seen);
	vfree(wi->unclean);
	vfree(wi->bits);
}
