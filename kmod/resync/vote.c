// SPDX-License-Identifier: GPL-2.0
/*
 * Compares the copies of one run for a scrub. Reading them mends the blocks that have sums. If the
 * others differ, it decides for each sector which data is right: that of the copy that the operator
 * has named, or else that of more than half of the copies. Without such a majority the sector is
 * only reported.
 *
 * A majority can be wrong: a resync or a repair may have copied wrong data before any scrub saw
 * it. So only the operator orders that a copy is overwritten.
 *
 * The vote needs two buffers, however many copies there are (Boyer and Moore, "MJRTY", 1991).
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bitmap.h>

#include "resync/resync.h"

#define MAX_LAG_MS	1000

struct run {
	struct dstb_sync *sync;
	struct dstb_copier *copier;
	struct dstb_scrub_copy *region;
	const struct dstb_scrub_order *order; /* NULL in the summing pass */
	const struct dstb_placement *place;
	u64 sector;		/* in the volume */
	u32 nr;			/* its region */
	unsigned long legs;	/* a bit for each copy that votes */
	unsigned long current_legs; /* those that have the region. Unreadable ones abstain */
};

#define for_each_copy(leg, run)	for_each_set_bit(leg, &(run)->legs, DST_DISK_MAX_WIDTH)

static struct dstb_node *node_of(const struct run *run, u32 leg)
{
	return dstb_run_node(run->copier, leg);
}

static int read_copy(const struct run *run, u32 leg, void *buf)
{
	return dstb_run_read_leg(run->copier, leg, buf);
}

static bool same_sector(const struct run *run, u32 i)
{
	return !memcmp(run->copier->from + (i << SECTOR_SHIFT),
		       run->copier->to + (i << SECTOR_SHIFT), SECTOR_SIZE);
}

static void copy_sector(void *to, const void *from, u32 i)
{
	memcpy(to + (i << SECTOR_SHIFT), from + (i << SECTOR_SHIFT), SECTOR_SIZE);
}

/*
 * Returns 0 if all copies are equal, 1 if not, or a negative errno. With @repair_unreadable, pages
 * that can't be read are repaired from another copy. Otherwise such a copy leaves the vote.
 */
static int compare(struct run *run, bool repair_unreadable)
{
	u32 nr = run->place->nr_sectors, leg;
	void *buf = run->copier->from;
	bool differ = false;
	int err;

	for_each_copy(leg, run) {
		err = repair_unreadable ? read_copy(run, leg, buf) :
					  dstb_run_read_only(run->copier, leg, buf);
		if (err == -EIO && !repair_unreadable) {
			run->legs &= ~BIT(leg);
			continue;
		}
		if (err)
			return err;
		differ = differ || (buf == run->copier->to &&
				    memcmp(run->copier->from, buf, nr << SECTOR_SHIFT));
		buf = run->copier->to;
	}
	return differ;
}

/* Puts the only data that can have a majority into copier->from, for each sector. */
static int find_candidates(const struct run *run)
{
	u32 leg, i;
	int err;

	memset(run->copier->votes, 0, sizeof(run->copier->votes));
	for_each_copy(leg, run) {
		err = read_copy(run, leg, run->copier->to);
		if (err)
			return err;
		for (i = 0; i < run->place->nr_sectors; i++) {
			if (!run->copier->votes[i])
				copy_sector(run->copier->from, run->copier->to, i);
			run->copier->votes[i] += same_sector(run, i) ? 1 : -1;
		}
	}
	return 0;
}

/* Counts the copies that agree with copier->from, for each sector. */
static int count_votes(const struct run *run)
{
	u32 leg, i;
	int err;

	memset(run->copier->votes, 0, sizeof(run->copier->votes));
	for_each_copy(leg, run) {
		err = read_copy(run, leg, run->copier->to);
		if (err)
			return err;
		for (i = 0; i < run->place->nr_sectors; i++)
			run->copier->votes[i] += same_sector(run, i);
	}
	return 0;
}

static bool is_named(const struct run *run, u32 leg)
{
	return run->order && uuid_equal(&node_of(run, leg)->disk.uuid, &run->order->source);
}

/* Returns the leg that the operator has named, or -1. */
static int named_source(const struct run *run)
{
	u32 leg;

	for_each_copy(leg, run)
		if (is_named(run, leg))
			return leg;
	return -1;
}

/* The operator may stop a repair because its source is wrong. Many runs are under way then. */
static bool was_stopped(struct dstb_sync *sync)
{
	guard(spinlock_irq)(&sync->lock);
	return !dstb_scrub_is_wanted(sync);
}

/* Blames a copy for its sectors that lost against @quorum votes, and repairs them if asked to. */
static int assess_copy(const struct run *run, u32 leg, u32 quorum, bool repair)
{
	struct dstb_node *node = node_of(run, leg);
	struct dstb_sync *sync = run->sync;
	u32 nr = 0, first = 0, i;
	int err = read_copy(run, leg, run->copier->to);

	for (i = 0; !err && i < run->place->nr_sectors; i++) {
		if (run->copier->votes[i] < quorum || same_sector(run, i))
			continue;
		if (!nr++)
			first = i;
		copy_sector(run->copier->to, run->copier->from, i);
	}
	if (err || !nr)
		return err;
	if (!dstb_sync_is_valid(run->copier) || (repair && was_stopped(sync)) ||
	    (repair && dstb_run_write(run->copier, run->place->legs[leg], run->copier->to,
				      DSTB_WRITE_REPAIR)))
		return -EAGAIN;
	spin_lock_irq(&sync->lock);
	/* A bisection repeats the whole runs that the scrub of their region has counted. */
	if (dstb_scrub_is_wanted(sync) && run->copier->copy->bisected < dstb_sync_run_sectors(sync))
		WRITE_ONCE(node->sync.wrong, node->sync.wrong + nr);
	spin_unlock_irq(&sync->lock);
	pr_warn_ratelimited("volume %s: scrub: %u sectors from %llu %s wrong on node %u\n",
			    sync->set->client.name, nr,
			    dstb_sector_of(&sync->set->map.geo, run->sector + first),
			    repair ? "were" : "are", node->number);
	return 0;
}

static void count_differences(const struct run *run, u32 quorum, bool repair)
{
	u32 copies = hweight_long(run->legs), mismatched = 0, undecided = 0, first = 0, i;
	struct dstb_sync *sync = run->sync;

	for (i = 0; i < run->place->nr_sectors; i++) {
		mismatched += run->copier->votes[i] < copies;
		if (run->copier->votes[i] < quorum && !undecided++)
			first = i;
	}
	if (undecided)
		pr_warn_ratelimited("volume %s: scrub: %u sectors from %llu differ, and no data has a majority\n",
				    sync->set->client.name, undecided,
				    dstb_sector_of(&sync->set->map.geo, run->sector + first));
	spin_lock_irq(&sync->lock);
	run->region->mismatched += repair ? undecided : mismatched;
	run->region->corrected += repair ? mismatched - undecided : 0;
	spin_unlock_irq(&sync->lock);
}

/* Returns true if the copies differ in the block that begins at sector @at, also after a repair. */
static bool is_mismatched(const struct run *run, u32 at, u32 len, u32 quorum, bool repair)
{
	u32 enough = repair ? quorum : hweight_long(run->legs), i;

	for (i = at; i < at + len; i++)
		if (run->copier->votes[i] < enough)
			return true;
	return false;
}

/* While copies differ, any of them may be the right one. So none may be forgotten. */
static int note_mismatches(const struct run *run, u32 quorum, bool repair)
{
	struct dstb_sync *sync = run->sync;
	u32 block = sync->set->map.geo.block_size >> SECTOR_SHIFT, at;
	u32 extent = dstb_region_extent(sync->wi, run->nr);
	/* An unfinished write may explain the difference. The resync must end that (R3). */
	bool lists = !test_bit(run->nr, sync->wi->unclean);
	u64 found = 0;

	for (at = 0; at < run->place->nr_sectors; at += block) {
		if (!is_mismatched(run, at, block, quorum, repair)) {
			if (hweight_long(run->legs) == run->place->nr_legs)
				dstb_mismatch_end(sync->wi, run->sector + at, block);
			continue;
		}
		found += block;
		dstb_sync_note_differences(sync, found);
		if (!dstb_sync_note_suspect(sync, extent, 0))
			return -EAGAIN;
		if (lists &&
		    !dstb_mismatch_add(sync->wi, run->place, run->current_legs, run->sector + at) &&
		    !dstb_sync_note_suspect(sync, extent, DST_DISK_EXTENT_OVERFLOW))
			return -EAGAIN;
	}
	return !READ_ONCE(sync->wi->damage->lost.nr) || sync->ops->commit_lost(sync->set) ?
	       0 : -EAGAIN;
}

/* A copy that was made while the copies differed only repeats a vote. Then no majority counts. */
static u32 votes_needed(const struct run *run)
{
	u32 extent = dstb_region_extent(run->sync->wi, run->nr);
	u32 copies = hweight_long(run->current_legs);

	if (dstb_map_flags(&run->sync->set->map, extent) & DST_DISK_EXTENT_MAYBE_WRONG)
		return copies;
	return copies / 2 + 1;
}

static int resolve(const struct run *run)
{
	int source = named_source(run), err;
	u32 quorum = source < 0 ? votes_needed(run) : 1, leg;
	/* If the named copy is missing, the others must not decide in its place. */
	bool repair = run->order && run->order->repair &&
		      (source >= 0 || uuid_is_null(&run->order->source));

	for_each_copy(leg, run)
		repair &= !dstb_run_splits_chunk(run->copier, leg);
	err = source < 0 ? find_candidates(run) : read_copy(run, source, run->copier->from);
	err = err ?: count_votes(run);
	for_each_copy(leg, run)
		err = err ?: assess_copy(run, leg, quorum, repair);
	err = err ?: note_mismatches(run, quorum, repair);
	if (err)
		return err;
	count_differences(run, quorum, repair);
	if (dstb_sync_is_valid(run->copier))
		dstb_run_fill_sums(run->copier, run->copier->votes);
	return 0;
}

/* A read of an asynchronous copy waits for its backlog, and writes to the region wait with it. */
static bool can_compare(struct dstb_node *node, u32 nr)
{
	return dstb_node_has_region(node, nr) ||
	       (dstb_node_is_async_copy(node) && dstb_backlog_lag_ms(node) <= MAX_LAG_MS);
}

/* Scrubs a run of a struct dstb_scrub_copy. @order may be NULL. Returns -EAGAIN to try later. */
int dstb_scrub_run(struct dstb_copier *copier, const struct dstb_scrub_order *order)
{
	const struct dstb_placement *place = &copier->place;
	struct dstb_sync *sync = copier->sync;
	struct run run = {
		.sync = sync, .copier = copier, .place = place, .sector = copier->address,
		.nr = copier->nr, .order = order,
		.region = container_of(copier->copy, struct dstb_scrub_copy, copy),
	};
	unsigned long all = 0;
	u32 leg;
	int err;

	dstb_sync_begin(copier);
	for (leg = 0; leg < place->nr_legs; leg++)
		if (can_compare(node_of(&run, leg), run.nr))
			all |= BIT(leg);
		else if (is_named(&run, leg))
			WRITE_ONCE(sync->scrub.source_missed, true);
	run.legs = all;
	run.current_legs = all;
	err = all ? compare(&run, false) : -EAGAIN;
	/* Repair only from copies that agree. Otherwise wrong data could get a second vote. */
	if (!err && run.legs != all) {
		run.legs = all;
		err = compare(&run, true);
	}
	if (err > 0) {
		err = resolve(&run);
	} else if (!err && hweight_long(run.legs) == place->nr_legs) {
		dstb_mismatch_end(sync->wi, run.sector, place->nr_sectors);
		if (dstb_sync_is_valid(copier))
			dstb_run_fill_sums(copier, NULL);
	}
	guard(spinlock_irq)(&sync->lock);
	run.region->missed |= hweight_long(run.legs) < place->nr_legs;
	run.region->unreadable |= err == -EIO;
	run.region->repair_stopped |= err == -EIO && hweight_long(all) > 1;
	return err == -EIO ? 0 : err;
}
