// SPDX-License-Identifier: GPL-2.0
/*
 * Clears the bits of the write-intent bitmap that are no longer needed.
 *
 * A pass notes idle regions in wi->idle, and lets each node flush and store a bitmap sequence
 * number. Two bitmap epochs later it clears the bits of those that are still noted. A write takes
 * its region out of the pass.
 *
 * So no write waits for a pass. Nor does the meta_wq, on which each step runs: the rounds of the
 * nodes queue the next step when they end.
 *
 * Hot regions keep their bits. They take part all the same, so that the nodes forget them.
 */
#include "regions/rounds.h"

#define HOT_PAUSE	(HZ / 2)	/* from one pass to the next, while words are hot */

/* A bit may be cleared if all holders are among the @flushed nodes, and have the same data. */
static bool may_clean(const struct dstb_write_intent *wi, u32 nr, const unsigned long *flushed)
{
	struct dstb_extent entry;
	struct dstb_node *node;
	u32 i;

	dstb_map_get(&wi->set->map, dstb_region_extent(wi, nr), &entry);
	/* If a journal is lost, only the bits say where rows are torn. */
	if (test_bit(nr, wi->unclean) || test_bit(nr, wi->stale) || READ_ONCE(wi->set->torn) ||
	    dstb_region_is_hot(wi, nr) ||
	    !dstb_core_may_clear_bits(wi->set->core, &entry))
		return false;
	for (i = 0; i < entry.nr; i++) {
		node = wi->set->nodes[dstb_slot_node(entry.slots[i])];
		if (!dstb_node_is_ready(node) || !dstb_node_has_got(wi, node, nr) ||
		    (flushed && !test_bit(node->index, flushed)))
			return false;
	}
	return true;
}

/* The flush of a pass must cover the sums, too (C10). Their write-back asks for a sweep. */
static bool is_worth_a_pass(const struct dstb_write_intent *wi, u32 nr)
{
	return nr < wi->nr_regions && test_bit(nr, wi->bits) &&
	       (may_clean(wi, nr, NULL) || dstb_missed_may_forget(wi, nr)) &&
	       dstb_sums_are_stored(wi->sums, (u64)nr << wi->shift, BIT_ULL(wi->shift));
}

/* ---- the start of a pass ---- */

static void note_idle(struct dstb_write_intent *wi, u32 nr)
{
	if (is_worth_a_pass(wi, nr))
		set_bit(nr, wi->idle);
}

static void leave_to_sweep(struct dstb_write_intent *wi, u32 nr)
{
	WRITE_ONCE(wi->sweep, true);
}

/* Notes regions that have a bit but no slot, as after a resync. Returns true if there are more. */
static bool collect_bits(struct dstb_write_intent *wi)
{
	struct dstb_write_intent_bucket *bucket;
	const struct dstb_region *region;
	u32 found = 0, nr;
	bool hot;

	/* Clear the flag, then look: pairs with dstb_write_intent_sweep(). */
	smp_store_mb(wi->sweep, false);
	for_each_set_bit(nr, wi->bits, wi->nr_regions) {
		if (found == wi->nr_slots) {
			WRITE_ONCE(wi->sweep, true);
			return true;
		}
		hot = dstb_region_is_hot(wi, nr);
		if (hot)
			nr = dstb_missed_next(wi, nr, nr | (DSTB_WORD_BITS - 1));
		if (!is_worth_a_pass(wi, nr))
			continue;
		bucket = dstb_region_bucket(wi, nr);
		spin_lock_irq(&bucket->lock);
		region = dstb_slot_find(bucket, nr);
		if (!region)
			found += !test_and_set_bit(nr, wi->idle) && !hot;
		else if (region->locked)
			leave_to_sweep(wi, nr);
		spin_unlock_irq(&bucket->lock);
	}
	return false;
}

static u64 current_bitmap_epoch(struct dstb_node_set *set)
{
	guard(spinlock_irq)(&set->lock);
	return set->core->bitmap_epoch;
}

/* Begins a pass with the regions that have had no write for @idle jiffies, if there are any. */
static void begin_pass(struct dstb_write_intent *wi, unsigned long idle)
{
	struct dstb_clean_pass *pass = &wi->pass;

	pass->more = dstb_slots_expire(wi, idle, note_idle);
	if (READ_ONCE(wi->sweep)) {
		pass->more |= collect_bits(wi);
		dstb_stripes_clean(wi);
	}
	pass->region = find_first_bit(wi->idle, wi->nr_regions);
	if (pass->region == wi->nr_regions)
		return;
	pass->bitmap_epoch = current_bitmap_epoch(wi->set);
	pass->began = jiffies;
	pass->retried = false;
	dstb_bitmap_mark(wi, pass->region);
	pass->flush = dstb_bitmap_send(wi, DSTB_ROUND_CLEANS | DSTB_ROUND_FLUSH);
	pass->awaited = pass->flush;
}

/* ---- the end of a pass ---- */

/* Finds the nodes that the pass has flushed, and those with a new sequence number since. */
static void find_flushed(struct dstb_write_intent *wi, unsigned long *flushed,
			 unsigned long *seq_stored)
{
	struct dstb_node_set *set = wi->set;
	const struct dstb_rounds *rounds;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	/* If another flush has failed, dstb_write_intent_check_flush() still needs the bits. */
	for (i = 0; i < set->nr_data && !READ_ONCE(wi->flush_failed); i++) {
		rounds = set->nodes[i]->disk.rounds;
		if (!rounds || rounds->flushed < wi->pass.flush)
			continue;
		__set_bit(i, flushed);
		__assign_bit(i, seq_stored, set->core->members[i].bitmap_seq > rounds->flushed_at);
	}
}

/* Lets the nodes forget the regions that are still idle. With @clear, their bits go, too. */
static void end_pass(struct dstb_write_intent *wi, bool clear)
{
	DECLARE_BITMAP(flushed, DSTB_MAX_NODES) = {};
	DECLARE_BITMAP(seq_stored, DSTB_MAX_NODES) = {};
	bool any = false;
	u32 nr;

	find_flushed(wi, flushed, seq_stored);
	for_each_set_bit(nr, wi->idle, wi->nr_regions) {
		guard(spinlock_irq)(&dstb_region_bucket(wi, nr)->lock);
		/* This is a full barrier after the new bitmap epoch: pairs with encode_runs(). */
		if (!test_and_clear_bit(nr, wi->idle))
			continue;
		if (clear && may_clean(wi, nr, flushed)) {
			clear_bit(nr, wi->bits);
			dstb_bitmap_mark(wi, nr);
		}
		dstb_missed_forget(wi, nr, seq_stored);
		any |= !is_worth_a_pass(wi, nr);
	}
	wi->pass.more &= any;
	wi->pass.awaited = 0;
}

/*
 * Goes on when all nodes have ended their rounds. The first rounds may only have brought a node to
 * the current epoch, so the pass asks a second time if it must. If no bitmap epoch can begin, the
 * bits stay: the commit or the join that changes this asks for a sweep.
 */
static void continue_pass(struct dstb_write_intent *wi)
{
	struct dstb_clean_pass *pass = &wi->pass;
	bool expired;

	spin_lock_irq(&wi->set->lock);
	dstb_rounds_next_bitmap_epoch(wi);
	expired = dstb_core_epoch_expired(wi->set->core, pass->bitmap_epoch);
	spin_unlock_irq(&wi->set->lock);
	dstb_bitmap_mark(wi, pass->region);
	if (expired || pass->retried) {
		end_pass(wi, expired);
		dstb_bitmap_send(wi, 0);
	} else {
		pass->retried = true;
		pass->awaited = dstb_bitmap_send(wi, DSTB_ROUND_CLEANS);
	}
}

/* ---- scheduling ---- */

/* Begins a bitmap epoch after data was written, so that a rollback shows even if no bit changes. */
static void renew_bitmap_seq(struct dstb_write_intent *wi)
{
	if (!READ_ONCE(wi->needs_epoch) || dstb_bitmap_is_bad(wi, 0))
		return;
	if (jiffies - READ_ONCE(wi->tickets.seq_stored) >= IDLE + HZ &&
	    !READ_ONCE(wi->set->paused)) {
		dstb_bitmap_mark(wi, 0);
		dstb_bitmap_send(wi, 0);
	}
	dstb_meta_later(&wi->clean_work, HZ);
}

/* Writes to hot words use up the slots many times a second. Each pass would cost a flush. */
static bool is_too_early(const struct dstb_write_intent *wi)
{
	return !wi->pass.more && jiffies - wi->pass.began < HOT_PAUSE && dstb_hot_any(wi) &&
	       dstb_dirty_room(wi) > wi->nr_slots;
}

static void clean_work_fn(void *arg)
{
	struct dstb_write_intent *wi = arg;
	struct dstb_clean_pass *pass = &wi->pass;

	if (!pass->awaited && !is_too_early(wi))
		begin_pass(wi, dstb_slots_are_low(wi) ? 0 : IDLE);
	else if (pass->awaited && dstb_rounds_have_ended(wi->set, NULL, pass->awaited))
		continue_pass(wi);
	else if (dstb_slots_are_low(wi)) /* no write may wait for a slot because a node is slow */
		dstb_slots_expire(wi, 0, leave_to_sweep);
	if (!pass->awaited && pass->more)
		dstb_meta_now(&wi->clean_work);
	else if (pass->awaited || READ_ONCE(wi->nr_free) < wi->nr_slots || READ_ONCE(wi->sweep))
		dstb_meta_later(&wi->clean_work, dstb_slots_are_low(wi) ? HZ / 20 : HZ);
	renew_bitmap_seq(wi);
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

static void finish_pass(struct dstb_write_intent *wi)
{
	for (dstb_rounds_drain_all(wi); wi->pass.awaited; dstb_rounds_drain_all(wi))
		continue_pass(wi);
}

/**
 * dstb_write_intent_clean_now() - clear all bits that are not needed, and wait for the disks
 * @wi:		the write-intent bitmap; no request runs
 *
 * Context: the volume's meta_wq, or after dstb_write_intent_stop().
 */
void dstb_write_intent_clean_now(struct dstb_write_intent *wi)
{
	finish_pass(wi);
	dstb_hot_cool_all(wi);
	WRITE_ONCE(wi->sweep, true);
	do {
		begin_pass(wi, 0);
		finish_pass(wi);
	} while (wi->pass.more);
}

/* Prepares the work that cleans. dstb_write_intent_stop() ends it. */
void dstb_clean_init(struct dstb_write_intent *wi)
{
	dstb_meta_work_init(&wi->clean_work, wi->set->meta_wq, clean_work_fn, wi);
}
