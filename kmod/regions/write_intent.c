// SPDX-License-Identifier: GPL-2.0
/*
 * Dirty tracking. docs/recovery.md says what the bits mean; here is how they stay right.
 *
 * A region that is written to has a struct dstb_region in the hash table, in one of these states:
 * PENDING: its bit is being set, writes wait. SET: the bit is on every node that is in service.
 * CLEANING: the bit is being cleared, writes wait. A bit without a region is set on the media, too,
 * unless a long discard is just setting it (span.c).
 *
 * All I/O (bitmap.c) is done by one ordered worker (the volume's meta_wq), from one buffer: two
 * writes of the same block of the bitmap are never under way together, so the later one is the one
 * that counts.
 *
 * The worker does not wait for nodes that are away. A node that comes back is given the whole
 * bitmap before it gets any write (admission.c), on the same worker.
 */
#include <linux/hash.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "node/meta_io.h"
#include "regions/regions.h"

#define BAD_MAX		(60UL * HZ)	/* until a bad sector is tried again, at most */
#define IDLE		(5 * HZ)	/* without a write before a region is cleaned */
#define BUCKET_SLOTS	16		/* slots for each bucket of the hash table */

enum region_state {
	REGION_PENDING,
	REGION_SET,
	REGION_CLEANING,
};

static struct dstb_dirty_bucket *bucket_of(struct dstb_dirty *dirty, u32 nr)
{
	return &dirty->buckets[hash_32(nr, dirty->hash_bits)];
}

static struct dstb_region *find(const struct dstb_dirty_bucket *bucket, u32 nr)
{
	struct dstb_region *region;

	lockdep_assert_held(&bucket->lock);
	hlist_for_each_entry(region, &bucket->regions, hash)
		if (region->nr == nr)
			return region;
	return NULL;
}

static struct dstb_region *take_free(struct dstb_dirty *dirty, u32 reserve)
{
	struct dstb_region *region = NULL;
	unsigned long flags;

	spin_lock_irqsave(&dirty->lock, flags);
	if (dirty->nr_free > reserve) {
		region = list_first_entry(&dirty->free, struct dstb_region, queue);
		list_del(&region->queue);
		dirty->nr_free--;
	}
	spin_unlock_irqrestore(&dirty->lock, flags);
	return region;
}

/* Returns true if so few slots are free that regions are cleaned before they are idle. */
static bool is_short(const struct dstb_dirty *dirty)
{
	return READ_ONCE(dirty->nr_free) < dirty->nr_slots / 16;
}

static void resume_all(const struct dstb_dirty *dirty, struct list_head *waiters)
{
	struct dstb_intent *intent, *next;

	list_for_each_entry_safe(intent, next, waiters, list)
		dirty->ops->resume(intent);
}

/*
 * The slot is free again: it goes to who has waited longest for one. That one alone goes on: all
 * others would find none.
 */
static void give_free(struct dstb_dirty *dirty, struct dstb_region *region)
{
	struct dstb_intent *intent;
	unsigned long flags;

	spin_lock_irqsave(&dirty->lock, flags);
	intent = list_first_entry_or_null(&dirty->starved, struct dstb_intent, list);
	if (intent) {
		list_del(&intent->list);
		intent->region = region;
	} else {
		list_add(&region->queue, &dirty->free);
		dirty->nr_free++;
	}
	spin_unlock_irqrestore(&dirty->lock, flags);
	if (intent)
		dirty->ops->resume(intent);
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

/* No slot is left: the request waits until a region is cleaned. */
static bool starve(struct dstb_dirty *dirty, struct dstb_intent *intent)
{
	unsigned long flags;
	bool wait;

	spin_lock_irqsave(&dirty->lock, flags);
	wait = !dirty->nr_free;
	if (wait)
		list_add_tail(&intent->list, &dirty->starved);
	spin_unlock_irqrestore(&dirty->lock, flags);
	if (wait)
		dstb_meta_now(&dirty->clean_work);
	return wait;
}

static void set_later(struct dstb_dirty *dirty, struct dstb_region *region)
{
	unsigned long flags;

	spin_lock_irqsave(&dirty->lock, flags);
	list_add_tail(&region->queue, &dirty->pending);
	spin_unlock_irqrestore(&dirty->lock, flags);
	dstb_meta_now(&dirty->intent_work);
}

/* Its bit was to be set, and could not be. */
static bool is_bad(const struct dstb_dirty *dirty, const struct dstb_region *region)
{
	return region->state == REGION_PENDING && dstb_bitmap_is_bad(dirty, region->nr);
}

/* Returns true if the bit of a region without a slot is known to be on the disks. */
static bool is_durable(const struct dstb_dirty *dirty, u32 nr)
{
	/* In this order: pairs with mark_work_fn() */
	return test_bit_acquire(nr, dirty->bits) && !smp_load_acquire(&dirty->spans.nr_unmarked) &&
	       !dstb_bitmap_is_bad(dirty, nr);
}

static enum dstb_dirty_verdict enter(const struct dstb_dirty *dirty, struct dstb_region *region,
				     struct dstb_intent *intent, bool nowait)
{
	if (region->state == REGION_SET && !region->locked) {
		region->count++;
		intent->region = region;
		return DSTB_DIRTY_GO;
	}
	if (is_bad(dirty, region))
		return DSTB_DIRTY_FAILS;
	if (nowait)
		return DSTB_DIRTY_AGAIN;
	list_add_tail(&intent->list, &region->waiters);
	return DSTB_DIRTY_WAITS;
}

/**
 * dstb_dirty_begin() - a write is about to be sent
 * @dirty:	the bitmap of the volume, with dirty tracking
 * @intent:	the write; it lies in one region
 * @sector:	its first sector
 * @nowait:	it must not wait
 *
 * Context: any.
 * Return: DSTB_DIRTY_GO when the region's bit is durable, with a count that dstb_dirty_end() drops.
 */
enum dstb_dirty_verdict dstb_dirty_begin(struct dstb_dirty *dirty, struct dstb_intent *intent,
					 u64 sector, bool nowait)
{
	u32 nr = dstb_dirty_region(dirty, sector);
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, nr);
	/* One that waited for a slot has it: give_free() */
	struct dstb_region *region, *fresh = intent->region;
	bool set, bad;
	enum dstb_dirty_verdict verdict;
	unsigned long flags;

	intent->region = NULL;
again:
	spin_lock_irqsave(&bucket->lock, flags);
	region = find(bucket, nr);
	/* Whatever memory says: drop_region(). */
	bad = !region && dstb_bitmap_is_bad(dirty, nr);
	if (fresh && (region || bad)) {
		/* First: who waits may be ended by others, and then nothing keeps the volume. */
		spin_unlock_irqrestore(&bucket->lock, flags);
		give_free(dirty, fresh);
		fresh = NULL;
		goto again;
	}
	if (region || bad) {
		verdict = bad ? DSTB_DIRTY_FAILS : enter(dirty, region, intent, nowait);
		spin_unlock_irqrestore(&bucket->lock, flags);
		return verdict;
	}
	set = is_durable(dirty, nr);
	if (fresh && (set || !nowait)) {
		region_init(fresh, nr, set ? REGION_SET : REGION_PENDING);
		hlist_add_head(&fresh->hash, &bucket->regions);
		if (!set)
			set_bit(nr, dirty->bits);
		verdict = enter(dirty, fresh, intent, nowait);
		spin_unlock_irqrestore(&bucket->lock, flags);
		if (!set)
			set_later(dirty, fresh);
		else
			dstb_meta_later(&dirty->clean_work, IDLE);
		return verdict;
	}
	spin_unlock_irqrestore(&bucket->lock, flags);
	if (fresh)
		give_free(dirty, fresh);
	if (nowait && !set)
		return DSTB_DIRTY_AGAIN;
	fresh = take_free(dirty, 0);
	if (fresh)
		goto again;
	if (nowait)
		return DSTB_DIRTY_AGAIN;
	if (!starve(dirty, intent))
		goto again;
	return DSTB_DIRTY_WAITS;
}

/**
 * dstb_dirty_end() - a write is over on all its legs, and who missed it is recorded
 * @dirty:	the bitmap of the volume
 * @intent:	the write
 *
 * Context: any.
 */
void dstb_dirty_end(struct dstb_dirty *dirty, struct dstb_intent *intent)
{
	struct dstb_region *region = intent->region;
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, region->nr);
	unsigned long flags;
	bool wake;

	spin_lock_irqsave(&bucket->lock, flags);
	region->stamp = jiffies;
	wake = !--region->count && region->locked;
	spin_unlock_irqrestore(&bucket->lock, flags);
	intent->region = NULL;
	if (wake)
		wake_up_all(&dirty->wait);
}

/**
 * dstb_dirty_unclean() - a write failed, on some legs maybe
 * @dirty:	the bitmap of the volume
 * @intent:	the write, which is still counted in its region, or as a span
 *
 * Until resync has made the copies the same, only the first is believed.
 * Context: any.
 */
void dstb_dirty_unclean(struct dstb_dirty *dirty, struct dstb_intent *intent)
{
	u32 i;

	if (intent->region)
		set_bit(intent->region->nr, dirty->unclean);
	for (i = 0; i < intent->nr; i++)
		set_bit(intent->first + i, dirty->unclean);
	if (!READ_ONCE(dirty->set->client.dead) && READ_ONCE(dirty->set->started))
		dirty->ops->unclean(dirty->set);
}

/**
 * dstb_dirty_doubt() - what was written lately may be gone from the copy that is believed
 * @dirty:	the bitmap of the volume
 *
 * Others may have it: until all are the same again, the first is believed.
 * Context: any.
 */
void dstb_dirty_doubt(struct dstb_dirty *dirty)
{
	struct dstb_node_set *set = dirty->set;
	unsigned long flags;
	u32 nr;

	if (!dirty->bits)
		return;
	/* The region that is just being compared, too: it is compared once more. */
	spin_lock_irqsave(&set->lock, flags);
	WRITE_ONCE(dirty->doubts, dirty->doubts + 1);
	spin_unlock_irqrestore(&set->lock, flags);
	rcu_read_lock(); /* resize.c replaces the bitmaps */
	for_each_set_bit(nr, dirty->bits, dirty->nr_regions)
		set_bit(nr, dirty->unclean);
	rcu_read_unlock();
	if (!READ_ONCE(set->client.dead) && READ_ONCE(set->started))
		dirty->ops->unclean(set);
}

/**
 * dstb_dirty_doubt_later() - what dstb_dirty_flush_failed() has asked for
 * @dirty:	the bitmap of the volume
 *
 * Once a second at most: all is compared again. Until then no bit is cleared.
 * Context: process; the volume's meta_wq.
 * Return: true if it must be called again in a second.
 */
bool dstb_dirty_doubt_later(struct dstb_dirty *dirty)
{
	if (!READ_ONCE(dirty->doubt))
		return false;
	if (time_before(jiffies, dirty->doubt_stamp + HZ))
		return true;
	WRITE_ONCE(dirty->doubt, false);
	dirty->doubt_stamp = jiffies;
	dstb_dirty_doubt(dirty);
	return false;
}

/**
 * dstb_dirty_flush_failed() - a node that is not put out by that could not be flushed
 * @dirty:	the bitmap of the volume
 *
 * Whoever waited for the flush has been told, or is about to be.
 * Context: any.
 */
void dstb_dirty_flush_failed(struct dstb_dirty *dirty)
{
	if (!dirty->bits)
		return;
	WRITE_ONCE(dirty->doubt, true);
	dstb_nodes_kick_commit(dirty->set);
}

/* ---- resync ---- */

static bool is_quiet(struct dstb_dirty *dirty, u32 nr)
{
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, nr);
	struct dstb_region *region;
	unsigned long flags;
	bool quiet;

	spin_lock_irqsave(&bucket->lock, flags);
	region = find(bucket, nr);
	quiet = !region->count && (region->state == REGION_SET || is_bad(dirty, region));
	spin_unlock_irqrestore(&bucket->lock, flags);
	return dstb_spans_try_lock(&dirty->spans, nr) && quiet;
}

/**
 * dstb_dirty_lock() - keep writers out of a region, wait until none is left in it
 * @dirty:	the bitmap of the volume
 * @nr:		the region; its bit is set
 * @stop:	gives up when it is set; the volume's dirty.wait is to be woken then
 *
 * Context: process, may sleep; one region at a time, until dstb_dirty_unlock().
 * Return: whether it is locked.
 */
bool dstb_dirty_lock(struct dstb_dirty *dirty, u32 nr, const bool *stop)
{
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, nr);
	struct dstb_region *region;
	bool quiet;

	spin_lock_irq(&bucket->lock);
	region = find(bucket, nr);
	if (!region) {
		region = &dirty->resync;
		region_init(region, nr, REGION_SET);
		hlist_add_head(&region->hash, &bucket->regions);
	}
	region->locked = true;
	spin_unlock_irq(&bucket->lock);
	/* A writer may wait for a node that is lost, for as long as that is. */
	wait_event(dirty->wait, (quiet = is_quiet(dirty, nr)) || READ_ONCE(*stop));
	if (!quiet)
		dstb_dirty_unlock(dirty, nr);
	return quiet;
}

/**
 * dstb_dirty_unlock() - let writers into a region again
 * @dirty:	the bitmap of the volume
 * @nr:		the region
 *
 * Context: process.
 */
void dstb_dirty_unlock(struct dstb_dirty *dirty, u32 nr)
{
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, nr);
	struct dstb_region *region;
	LIST_HEAD(waiters);

	spin_lock_irq(&bucket->lock);
	region = find(bucket, nr);
	region->locked = false;
	list_splice_init(&region->waiters, &waiters);
	if (region == &dirty->resync)
		hlist_del(&region->hash);
	spin_unlock_irq(&bucket->lock);
	resume_all(dirty, &waiters);
	dstb_spans_unlock(&dirty->spans);
}

/* ---- setting bits ---- */

static void region_set(struct dstb_dirty *dirty, struct dstb_region *region)
{
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, region->nr);
	unsigned long flags;
	LIST_HEAD(waiters);
	bool wake;

	spin_lock_irqsave(&bucket->lock, flags);
	region->state = REGION_SET;
	wake = region->locked;
	if (!region->locked)
		list_splice_init(&region->waiters, &waiters);
	spin_unlock_irqrestore(&bucket->lock, flags);
	if (wake)
		wake_up_all(&dirty->wait);
	resume_all(dirty, &waiters);
}

/*
 * Its bit can't be set: who waits fails. The bit stays in memory, so that it is written when the
 * sector is taken again; until then nobody believes it. One that resync has locked stays.
 */
static bool drop_region(struct dstb_dirty *dirty, struct dstb_region *region)
{
	struct dstb_dirty_bucket *bucket = bucket_of(dirty, region->nr);
	LIST_HEAD(waiters);
	bool locked;

	spin_lock_irq(&bucket->lock);
	locked = region->locked;
	list_splice_init(&region->waiters, &waiters);
	if (!locked)
		hlist_del(&region->hash);
	spin_unlock_irq(&bucket->lock);
	if (locked)
		wake_up_all(&dirty->wait);
	else
		give_free(dirty, region);
	resume_all(dirty, &waiters);
	return !locked;
}

/* All of them, but for those that are bad; or none, while nobody is there who could. */
static void set_bits(struct dstb_dirty *dirty, struct list_head *pending)
{
	struct dstb_region *region, *next;

	list_for_each_entry(region, pending, queue)
		dstb_bitmap_mark(dirty, region->nr);
	if (!dstb_bitmap_commit(dirty)) {
		/* Nobody took them. dstb_dirty_kick() comes when somebody returns. */
		spin_lock_irq(&dirty->lock);
		list_splice(pending, &dirty->pending);
		spin_unlock_irq(&dirty->lock);
		dstb_meta_later(&dirty->intent_work, HZ);
		return;
	}
	list_for_each_entry_safe(region, next, pending, queue) {
		list_del(&region->queue);
		if (!dstb_bitmap_is_bad(dirty, region->nr)) {
			region_set(dirty, region);
		} else if (!drop_region(dirty, region)) {
			spin_lock_irq(&dirty->lock);
			list_add_tail(&region->queue, &dirty->pending);
			spin_unlock_irq(&dirty->lock);
			dstb_meta_later(&dirty->intent_work, HZ);
		}
	}
	if (is_short(dirty))
		dstb_meta_now(&dirty->clean_work);
	else
		dstb_meta_later(&dirty->clean_work, IDLE);
}

/* Now and then, and not with the others: a medium may take seconds to find out that it can't. */
static void retry_bad(struct dstb_dirty *dirty)
{
	unsigned long pause = READ_ONCE(dirty->bad_pause), due;

	if (!dstb_bitmap_any_bad(dirty)) {
		WRITE_ONCE(dirty->bad_pause, 0);
		return;
	}
	if (time_after_eq(jiffies, dirty->bad_stamp + pause)) {
		/* Before it is tried: somebody who comes meanwhile sets it anew. */
		WRITE_ONCE(dirty->bad_pause, clamp(2 * pause, (unsigned long)HZ, BAD_MAX));
		/* The first time it has just been tried, for those who wanted it. */
		if (pause && !dstb_bitmap_retry(dirty)) {
			WRITE_ONCE(dirty->bad_pause, 0);
			return;
		}
		dirty->bad_stamp = jiffies;
	}
	due = dirty->bad_stamp + READ_ONCE(dirty->bad_pause);
	dstb_meta_later(&dirty->intent_work, time_after(due, jiffies) ? due - jiffies : 1);
}

static void intent_work_fn(void *arg)
{
	struct dstb_dirty *dirty = arg;
	LIST_HEAD(pending);

	spin_lock_irq(&dirty->lock);
	list_splice_init(&dirty->pending, &pending);
	spin_unlock_irq(&dirty->lock);
	if (!list_empty(&pending))
		set_bits(dirty, &pending);
	retry_bad(dirty);
}

/* ---- cleaning ---- */

/* Does every node have the region, and is in service? */
static bool may_clean(const struct dstb_dirty *dirty, u32 nr)
{
	u32 i;

	/* Pairs with dstb_span_end() */
	if (smp_load_acquire(&dirty->spans.nr) || test_bit(nr, dirty->unclean))
		return false;
	for (i = 0; i < dirty->set->nr_data; i++)
		if (!READ_ONCE(dirty->set->nodes[i]->ready) ||
		    !dstb_node_has(dirty->set->nodes[i], nr))
			return false;
	return true;
}

/* Takes the regions of a bucket that nobody has written to for a while out of use. */
static u32 collect_idle(struct dstb_dirty *dirty, struct dstb_dirty_bucket *bucket,
			unsigned long idle, struct list_head *clean)
{
	struct dstb_region *region;
	struct hlist_node *next;
	LIST_HEAD(unused);
	u32 nr = 0;

	spin_lock_irq(&bucket->lock);
	hlist_for_each_entry_safe(region, next, &bucket->regions, hash) {
		if (region->state != REGION_SET || region->count || region->locked ||
		    region == &dirty->resync || time_before(jiffies, region->stamp + idle))
			continue;
		if (may_clean(dirty, region->nr)) {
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
		give_free(dirty, region);
	}
	return nr;
}

/* Bits without a region in use, as resync leaves them. */
static u32 collect_bits(struct dstb_dirty *dirty, u32 max, struct list_head *clean)
{
	struct dstb_dirty_bucket *bucket;
	struct dstb_region *region;
	u32 nr, found = 0;

	/* Before: there may be more to look at by then. */
	WRITE_ONCE(dirty->sweep, false);
	for_each_set_bit(nr, dirty->bits, dirty->nr_regions) {
		if (found == max)
			break;
		if (!may_clean(dirty, nr))
			continue;
		region = take_free(dirty, dirty->nr_slots / 4);
		if (!region)
			break;
		bucket = bucket_of(dirty, nr);
		spin_lock_irq(&bucket->lock);
		if (!find(bucket, nr)) {
			region_init(region, nr, REGION_CLEANING);
			hlist_add_head(&region->hash, &bucket->regions);
			list_add_tail(&region->queue, clean);
			region = NULL;
			found++;
		}
		spin_unlock_irq(&bucket->lock);
		if (region)
			give_free(dirty, region);
	}
	if (nr < dirty->nr_regions)
		WRITE_ONCE(dirty->sweep, true);
	return found;
}

/* What was written is durable on every node (of those in service), or false. */
static bool flush_nodes(struct dstb_dirty *dirty, bool in_service)
{
	struct dstb_node_set *set = dirty->set;
	struct dstb_raw *raws = set->raws;
	bool ok = true;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];
		bool pass = !dstb_node_may_cache(node) ||
			    (in_service && READ_ONCE(node->part) == DSTB_DATA_OUTDATED);

		raws[i] = (struct dstb_raw) { .node = pass ? NULL : node, .op = REQ_OP_FLUSH };
	}
	dstb_raw_run(set, raws, set->nr_data);
	for (i = 0; i < set->nr_data; i++) {
		if (!raws[i].node || !raws[i].status)
			continue;
		ok = false;
		dstb_node_error(raws[i].node, raws[i].status, "a flush");
		/* Nobody has asked for it: the next that does is told. */
		if (raws[i].status != BLK_STS_TRANSPORT &&
		    READ_ONCE(raws[i].node->part) != DSTB_DATA_OUTDATED) {
			atomic_inc(&set->losses);
			dstb_dirty_doubt(dirty);
		}
	}
	/* One that failed meanwhile: dstb_commit_work_fn() is about to look at these bits. */
	return ok && !READ_ONCE(dirty->doubt);
}

/**
 * dstb_dirty_flush() - make durable what the nodes in service have
 * @dirty:	the bitmap of the volume, stopped
 *
 * Context: process, may sleep.
 * Return: whether that went well.
 */
bool dstb_dirty_flush(struct dstb_dirty *dirty)
{
	return flush_nodes(dirty, true);
}

/* The regions are no longer in use, whether their bits were cleared or not. */
static void release_cleaned(struct dstb_dirty *dirty, struct list_head *clean)
{
	struct dstb_region *region;

	while ((region = list_first_entry_or_null(clean, struct dstb_region, queue))) {
		struct dstb_dirty_bucket *bucket = bucket_of(dirty, region->nr);
		LIST_HEAD(waiters);
		bool locked;

		list_del(&region->queue);
		spin_lock_irq(&bucket->lock);
		locked = region->locked;
		if (locked) {
			/*
			 * Resync has asked for it meanwhile, and whoever writes after that: once
			 * more.
			 */
			region->state = REGION_PENDING;
			set_bit(region->nr, dirty->bits);
		} else {
			hlist_del(&region->hash);
			list_splice_init(&region->waiters, &waiters);
		}
		spin_unlock_irq(&bucket->lock);
		if (locked)
			set_later(dirty, region);
		else
			give_free(dirty, region);
		resume_all(dirty, &waiters);
	}
}

static bool clean_list(struct dstb_dirty *dirty, struct list_head *clean)
{
	struct dstb_region *region;
	bool ok = flush_nodes(dirty, false);

	if (ok) {
		list_for_each_entry(region, clean, queue) {
			clear_bit(region->nr, dirty->bits);
			dstb_bitmap_mark(dirty, region->nr);
		}
		dstb_bitmap_write(dirty, false);
	}
	release_cleaned(dirty, clean);
	return ok;
}

/* Cleans up to a quarter of the slots, with one flush and one write of the bitmap. */
static u32 clean_pass(struct dstb_dirty *dirty, unsigned long idle, bool *ok)
{
	LIST_HEAD(clean);
	u32 i, nr = 0, batch = dirty->nr_slots / 4, nr_buckets = BIT(dirty->hash_bits);

	for (i = 0; i < nr_buckets && nr < batch; i++)
		nr += collect_idle(dirty, &dirty->buckets[dirty->hand++ % nr_buckets], idle,
				   &clean);
	if (READ_ONCE(dirty->sweep) && nr < batch)
		nr += collect_bits(dirty, batch - nr, &clean);
	*ok = !nr || clean_list(dirty, &clean);
	return nr;
}

static void clean_work_fn(void *arg)
{
	struct dstb_dirty *dirty = arg;
	bool ok;

	if (clean_pass(dirty, is_short(dirty) ? 0 : IDLE, &ok) >= dirty->nr_slots / 4 && ok)
		dstb_meta_now(&dirty->clean_work);
	else if (READ_ONCE(dirty->nr_free) < dirty->nr_slots || READ_ONCE(dirty->sweep))
		dstb_meta_later(&dirty->clean_work, is_short(dirty) ? HZ / 20 : HZ);
	if (READ_ONCE(dirty->nr_free) < dirty->nr_slots && !READ_ONCE(dirty->set->paused))
		dstb_bitmap_restamp(dirty, IDLE + HZ);
}

/**
 * dstb_dirty_sweep() - bits may have become unnecessary: look, soon
 * @dirty:	the bitmap of the volume
 *
 * Context: any.
 */
void dstb_dirty_sweep(struct dstb_dirty *dirty)
{
	if (!dirty->bits)
		return;
	WRITE_ONCE(dirty->sweep, true);
	dstb_meta_later(&dirty->clean_work, HZ);
}

/**
 * dstb_dirty_clean_now() - clear every bit that can be: the volume is being stopped
 * @dirty:	the bitmap of the volume; nobody writes any more, dstb_dirty_stop() was called
 *
 * Context: process, may sleep.
 * Return: 0, or -EIO when the nodes could not be flushed: then the volume is not clean.
 */
int dstb_dirty_clean_now(struct dstb_dirty *dirty)
{
	bool ok = true;

	WRITE_ONCE(dirty->sweep, true);
	while (clean_pass(dirty, 0, &ok) && ok)
		;
	return ok ? 0 : -EIO;
}

/* ---- life ---- */

static int dirty_alloc(struct dstb_dirty *dirty)
{
	u32 i;

	/* Powers of two: 1024 slots up to 512 MiB, 4096 from 2 GiB to 1 TiB, 16384 at 4 TiB. */
	dirty->nr_slots = roundup_pow_of_two(max(clamp(2 * dirty->nr_regions, 1024U, 4096U),
						 dirty->nr_regions / 256));
	dirty->hash_bits = ilog2(dirty->nr_slots / BUCKET_SLOTS);
	dirty->bits = dstb_bitmap_alloc(dirty->nr_regions);
	WRITE_ONCE(dirty->set->has_bitmap, dirty->bits);
	dirty->unclean = dstb_bitmap_alloc(dirty->nr_regions);
	dirty->seen = dstb_bitmap_alloc(dirty->nr_regions);
	dirty->buckets = kvcalloc(BIT(dirty->hash_bits), sizeof(*dirty->buckets), GFP_KERNEL);
	dirty->slots = kvcalloc(dirty->nr_slots, sizeof(*dirty->slots), GFP_KERNEL);
	if (!dirty->bits || !dirty->unclean || !dirty->seen || !dirty->buckets || !dirty->slots)
		return -ENOMEM;
	for (i = 0; i < BIT(dirty->hash_bits); i++)
		spin_lock_init(&dirty->buckets[i].lock);
	for (i = 0; i < dirty->nr_slots; i++)
		list_add_tail(&dirty->slots[i].queue, &dirty->free);
	dirty->nr_free = dirty->nr_slots;
	return dstb_bitmap_init(dirty);
}

/**
 * dstb_dirty_init() - begin to track, with no bit set
 * @dirty:	the bitmap of the volume, which is being made
 * @capacity:	of the volume in sectors
 * @shift:	log2 of a region's sectors
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM; dstb_dirty_exit() either way.
 */
int dstb_dirty_init(struct dstb_dirty *dirty, u64 capacity, u32 shift)
{
	dirty->shift = shift;
	dirty->nr_regions = dstb_disk_regions(capacity, shift);
	spin_lock_init(&dirty->lock);
	INIT_LIST_HEAD(&dirty->free);
	INIT_LIST_HEAD(&dirty->pending);
	INIT_LIST_HEAD(&dirty->starved);
	init_waitqueue_head(&dirty->wait);
	dirty->doubt_stamp = jiffies - HZ;
	dstb_meta_work_init(&dirty->intent_work, &dirty->set->meta_wq, intent_work_fn, dirty);
	dstb_meta_work_init(&dirty->clean_work, &dirty->set->meta_wq, clean_work_fn, dirty);
	dstb_spans_init(&dirty->spans, &dirty->set->meta_wq);
	return dirty_alloc(dirty);
}

/**
 * dstb_dirty_stop() - no bit is changed by itself any more
 * @dirty:	the bitmap of the volume; nothing is under way
 *
 * Context: process, may sleep.
 */
void dstb_dirty_stop(struct dstb_dirty *dirty)
{
	if (!dirty->bits)
		return;
	dstb_meta_disable(&dirty->clean_work);
	dstb_meta_disable(&dirty->intent_work);
	dstb_meta_disable(&dirty->spans.work);
}

/**
 * dstb_dirty_exit() - the reverse of dstb_dirty_init()
 * @dirty:	the bitmap of the volume; dstb_dirty_stop() was called
 *
 * Context: process, may sleep.
 */
void dstb_dirty_exit(struct dstb_dirty *dirty)
{
	dstb_bitmap_exit(dirty);
	kvfree(dirty->slots);
	kvfree(dirty->buckets);
	vfree(dirty->seen);
	vfree(dirty->unclean);
	vfree(dirty->bits);
}
