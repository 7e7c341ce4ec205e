// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies suspect extents. A verification reads all of an extent from each holder in service, and
 * repairs what it can't read. If that succeeds, no other holder has anything better. Otherwise the
 * map marks the extent as suspect, and the verification is repeated later: also after each start,
 * so that the status shows the sectors again that no copy can read.
 *
 * It compares nothing. So an extent stays suspect in the map while scrubs know of any difference.
 */
#include "resync/resync.h"

#define MAX_WAIT	(10 * HZ)	/* of a command that waits for a verification */

static int repair_leg(struct dstb_copier *copier, u32 leg)
{
	copier->met_damage = false;
	return dstb_run_read_leg(copier, leg, copier->from);
}

static int read_locked(struct dstb_copier *copier, u32 leg)
{
	return dstb_run_read_only(copier, leg, copier->from) ?: copier->still_wrong ? -EIO : 0;
}

/* A block that has failed its sum beside writes may only have raced with one. */
static int read_repaired(struct dstb_copier *copier, u32 leg)
{
	int err;

	copier->met_damage = false;
	err = dstb_run_read_only(copier, leg, copier->from);
	return err == -EIO && copier->met_damage ? dstb_run_locked(copier, leg, read_locked) : err;
}

static int verify_run(struct dstb_copier *copier)
{
	u32 leg;
	int err;

	for_each_set_bit(leg, &copier->copy->legs, DST_DISK_MAX_WIDTH) {
		err = dstb_run_read_only(copier, leg, copier->from);
		/* A policy may forbid the repair, so only the second read counts. */
		if (err == -EIO)
			err = dstb_run_locked(copier, leg, repair_leg) ?:
			      read_repaired(copier, leg);
		if (err)
			return err;
	}
	return 0;
}

/* A verification locks no region, because that would wait for the writes to a node that hangs. */
static const struct dstb_copy_kind verify_kind = {
	.pace = DSTB_COPY_PACED,
	.skips_lost = true,
	.run = verify_run,
};

static bool stays_and_serves(const struct dstb_sync *sync, const struct dstb_node *node)
{
	return dstb_node_serves_all(node) && !node->config.leaving &&
	       node != READ_ONCE(sync->going);
}

/**
 * dstb_verify_start() - begin to read all data of an extent from some holders
 * @sync:	the worker
 * @copy:	has the result after dstb_copiers_drain(): 0; -EIO if a holder can't read it all, in
 *		spite of a repair; or -EAGAIN
 * @extent:	the number of the extent
 * @holders:	some of its holders. Those that are leaving, or do not serve, are left out
 *
 * Context: the worker; sleeps.
 */
void dstb_verify_start(struct dstb_sync *sync, struct dstb_copy *copy, u32 extent,
		       const struct dstb_extent *holders)
{
	const struct dstb_map *map = &sync->set->map;
	struct dstb_extent entry;
	u32 node, i;

	*copy = (struct dstb_copy) {
		.sync = sync, .kind = &verify_kind, .nr = dstb_extent_region(sync->wi, extent),
	};
	dstb_map_get(map, extent, &entry);
	for (i = 0; i < holders->nr; i++) {
		node = dstb_slot_node(holders->slots[i]);
		if (stays_and_serves(sync, sync->set->nodes[node]))
			copy->legs |= BIT(dstb_extent_find(&entry, node));
	}
	if (!copy->legs && entry.written)
		copy->err = -EAGAIN;
	dstb_copy_range(copy, dstb_extent_sectors(&map->geo, extent),
			dstb_extent_sectors(&map->geo, extent + 1));
}

static int read_holders(struct dstb_sync *sync, u32 extent, const struct dstb_extent *entry)
{
	struct dstb_copy copy;

	dstb_verify_start(sync, &copy, extent, entry);
	dstb_copiers_drain(sync);
	return copy.err;
}

/*
 * The read may have failed because the disk is dead, and a record that no disk can store would hold
 * all requests. So this first tests the disks with a heartbeat.
 */
static bool commit_suspect(struct dstb_sync *sync, u32 extent, u8 flags)
{
	struct dstb_node_set *set = sync->set;
	bool done;
	u32 i;

	dstb_heartbeat_all(set);
	for (i = 0; i < set->nr_data; i++)
		if (dstb_node_is_ready(set->nodes[i]) &&
		    READ_ONCE(set->nodes[i]->disk.failing) & BIT(WRITE))
			return false;
	if (!dstb_extent_trylock_shared(&sync->wi->locks, extent))
		return false;
	done = sync->ops->commit_suspect(set, extent, flags);
	dstb_extent_unlock_shared(&sync->wi->locks, extent);
	return done;
}

/* Returns true if an extent has a single holder, which is leaving. Its move finds bad sectors. */
static bool is_read_by_move(const struct dstb_sync *sync, const struct dstb_extent *entry)
{
	return entry->nr == 1 && sync->set->nodes[dstb_slot_node(entry->slots[0])]->config.leaving;
}

/* If another read fails meanwhile, the extent is marked again, and is read a second time. */
static void verify_extent(struct dstb_sync *sync, u32 extent)
{
	unsigned long *to_verify = sync->wi->locks.array.to_verify;
	struct dstb_extent entry;
	int tries, err = 0;

	dstb_map_get(&sync->set->map, extent, &entry);
	WRITE_ONCE(sync->wi->damage->verifying, extent + 1);
	for (tries = 0; tries < 2 && !err && (!tries || test_bit(extent, to_verify)); tries++) {
		test_and_clear_bit(extent, to_verify); /* a barrier: pairs with is_unverified() */
		err = is_read_by_move(sync, &entry) ? 0 : read_holders(sync, extent, &entry);
	}
	if (entry.flags & DST_DISK_EXTENT_SUSPECT) {
		if (!err && commit_suspect(sync, extent, 0))
			WRITE_ONCE(sync->wi->damage->failures[READ].due, jiffies);
	} else if (err == -EIO && commit_suspect(sync, extent, DST_DISK_EXTENT_SUSPECT)) {
		clear_bit(extent, to_verify);
	} else if (err) {
		set_bit(extent, to_verify);
	}
	smp_store_release(&sync->wi->damage->verifying, 0); /* pairs with is_unverified() */
}

static bool is_due(struct dstb_sync *sync, u32 extent, bool all)
{
	unsigned long *to_verify = sync->wi->locks.array.to_verify;

	if (dstb_map_flags(&sync->set->map, extent) & DST_DISK_EXTENT_SUSPECT)
		return (test_and_clear_bit(extent, to_verify) &&
			!dstb_sync_knows_differences(sync)) || all;
	return test_bit(extent, to_verify);
}

/* A disk that tries each bad sector for long would leave no time to copy what it can read. */
static enum dstb_urgency verify_urgency(struct dstb_sync *sync)
{
	u32 i;

	if (!(sync->verifications & 1 || READ_ONCE(sync->wi->damage->verify) ||
	      READ_ONCE(sync->wi->damage->reverify)))
		return DSTB_URGENCY_NONE;
	for (i = 0; i < sync->set->nr_data; i++)
		if (READ_ONCE(sync->set->nodes[i]->ep->patient))
			return DSTB_URGENCY_CHECK;
	return DSTB_URGENCY_VERIFY;
}

/* Takes the newly suspect extents; with damage->reverify, also those that the map calls suspect. */
static void begin_verification(struct dstb_sync *sync)
{
	struct dstb_write_intent *wi = sync->wi;

	WRITE_ONCE(sync->verifications, sync->verifications + 1);
	WRITE_ONCE(wi->damage->verify, false);
	smp_mb(); /* clear the requests, then look: pairs with dstb_suspect_mark() */
	sync->next_suspect = 0;
	sync->verifies_all_suspect = false;
	if (!READ_ONCE(wi->damage->reverify))
		return;
	WRITE_ONCE(wi->damage->reverify, false);
	WRITE_ONCE(sync->verified, jiffies);
	sync->verifies_all_suspect = READ_ONCE(sync->set->map.nr_suspect) &&
				     !dstb_sync_knows_differences(sync);
}

static enum dstb_step verify_step(struct dstb_sync *sync)
{
	u32 total = sync->set->map.geo.nr_extents, extent;
	struct dstb_write_intent *wi = sync->wi;

	if (!(sync->verifications & 1))
		begin_verification(sync);
	for (extent = sync->next_suspect; extent < total; extent++) {
		if (!sync->verifies_all_suspect)
			extent = find_next_bit(wi->locks.array.to_verify, total, extent);
		if (extent < total && is_due(sync, extent, sync->verifies_all_suspect)) {
			verify_extent(sync, extent);
			sync->next_suspect = extent + 1;
			if (READ_ONCE(sync->stop))
				WRITE_ONCE(wi->damage->reverify, true);
			return DSTB_STEP_MORE;
		}
		cond_resched();
	}
	WRITE_ONCE(sync->verifications, sync->verifications + 1);
	wake_up_all(&wi->wait);
	sync->set->ops->changed(sync->set); /* a leaving node may have waited for this */
	/* Its own reads may have asked for the next one. */
	return READ_ONCE(wi->damage->verify) && !READ_ONCE(wi->damage->reverify) ?
	       DSTB_STEP_LATER : DSTB_STEP_MORE;
}

const struct dstb_job dstb_verify_job = { .urgency = verify_urgency, .step = verify_step };

static bool is_held_by(const struct dstb_node_set *set, u32 extent, const uuid_t *disk)
{
	u32 i;

	for (i = 0; i < set->nr_data && !uuid_is_null(disk); i++)
		if (uuid_equal(&set->nodes[i]->disk.uuid, disk))
			return dstb_map_holds(&set->map, extent, i);
	return false;
}

/**
 * dstb_verify_accept() - accept the data of a disk in the extents that have a flag
 * @sync:	the worker, whose scrub has just ended
 * @source:	the disk that the operator has called right; a null uuid for none. NULL for any
 * @flag:	DST_DISK_EXTENT_MAYBE_WRONG or _OVERFLOW. The extents of @source lose it
 *
 * Context: the worker; sleeps.
 * Return: true if no extent with @flag is left.
 */
bool dstb_verify_accept(struct dstb_sync *sync, const uuid_t *source, u8 flag)
{
	const struct dstb_map *map = &sync->set->map;
	bool all = true;
	u32 extent;
	u8 flags;

	for (extent = 0; READ_ONCE(map->nr_suspect) && extent < map->geo.nr_extents; extent++) {
		flags = dstb_map_flags(map, extent) & DSTB_SUSPECT_FLAGS;
		if (flags & flag)
			all &= (!source || is_held_by(sync->set, extent, source)) &&
			       commit_suspect(sync, extent, flags & ~flag);
		cond_resched();
	}
	return all;
}

/**
 * dstb_verify_now() - let the worker verify all suspect extents, and wait for some seconds
 * @sync:	the worker
 * @going:	a node that is about to be forgotten. It is not read, because it may hang
 *
 * Context: process; sleeps.
 * Return: true if the verification has ended in time.
 */
bool dstb_verify_now(struct dstb_sync *sync, const struct dstb_node *going)
{
	u32 end = (READ_ONCE(sync->verifications) + 3) & ~1U;

	WRITE_ONCE(sync->going, going);
	/* After @going. The kick orders the rest. */
	smp_store_release(&sync->wi->damage->reverify, true);
	dstb_resync_kick(sync);
	wait_event_idle_timeout(sync->wi->wait,
				(s32)(READ_ONCE(sync->verifications) - end) >= 0 ||
				READ_ONCE(sync->stop), MAX_WAIT);
	WRITE_ONCE(sync->going, NULL);
	return (s32)(READ_ONCE(sync->verifications) - end) >= 0 && !READ_ONCE(sync->stop);
}
