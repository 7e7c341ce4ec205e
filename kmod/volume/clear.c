// SPDX-License-Identifier: GPL-2.0
/*
 * Confirms a loss: lost data reads as zeroes, flushes succeed again, or an overwritten disk serves.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "volume/volume.h"

#define PAUSE_MS	10000

struct job {
	struct dstb_volume *vol;
	struct dstb_errmsg *errmsg;
	int err;
};

static void clear_extent(struct dstb_members *members, u32 extent)
{
	struct dstb_map *map = &members->set->map;
	struct dstb_extent entry;

	dstb_map_get(map, extent, &entry);
	entry.flags &= ~DST_DISK_EXTENT_LOST;
	dstb_map_io_touch(members, extent);
	dstb_map_set(map, extent, &entry);
	if (!entry.written)
		dstb_lost_written(&members->wi->damage->lost,
				  dstb_extent_sectors(&map->geo, extent),
				  dstb_extent_sectors(&map->geo, 1));
}

/* Clears the lost ones among some extents from @first on. */
static void clear_some(struct dstb_members *members, u32 first)
{
	struct dstb_node_set *set = members->set;
	u32 before = set->map.nr_lost, extent;

	guard(spinlock_irq)(&set->lock);
	for (extent = first; extent < first + DSTB_SCAN_STEP && set->map.nr_lost; extent++)
		if (dstb_map_flags(&set->map, extent) & DST_DISK_EXTENT_LOST)
			clear_extent(members, extent);
	if (set->map.nr_lost != before)
		dstb_nodes_publish(set);
}

/* The holders of an extent do not change, so the extent need not be locked. */
static bool clear_extents(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	u32 extent;

	if (!dstb_commit_may_amend(members))
		return false;
	scoped_guard(spinlock_irq, &set->lock) {
		if (set->client.dead || !dstb_core_may_switch(set->core))
			return false;
		dstb_core_new_map(set->core);
	}
	/* Only the meta_wq writes records, so no disk gets the new map before it is complete. */
	for (extent = 0; set->map.nr_lost; extent += DSTB_SCAN_STEP) {
		clear_some(members, extent);
		cond_resched();
	}
	dstb_map_io_changed(members, false);
	dstb_nodes_kick_commit(set); /* for the lost sectors */
	return dstb_commit(members);
}

static void clear_fn(void *arg)
{
	struct job *job = arg;

	if (!clear_extents(&job->vol->members))
		job->err = dstb_commit_refuse(&job->vol->set, job->errmsg);
}

/* Lets all lost extents be used again. Returns 0 or a negative errno. Sleeps. */
static int clear_lost(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	struct job job = { .vol = vol, .errmsg = errmsg };
	int err = dstb_volume_lock(vol, errmsg);

	if (err)
		return err;
	err = dstb_resync_pause(vol->members.sync, PAUSE_MS);
	if (err) {
		dstb_set_error_msg(errmsg, "the resync does not pause. Nothing was changed");
	} else {
		dstb_meta_call(vol->set.meta_wq, clear_fn, &job);
		dstb_resync_resume(vol->members.sync);
	}
	dstb_volume_unlock(vol);
	return err ?: job.err;
}

/*
 * Returns true if an overwritten disk has a last copy. It joins again soon. An outdated copy may
 * have the better version of any of its data, so all of that counts as differing until a scrub.
 */
static bool accept_overwritten(struct dstb_volume *vol)
{
	struct dstb_node_set *set = &vol->set;
	struct dstb_node *node;
	bool any = false;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		if (!dstb_node_awaits_acceptance(node))
			continue;
		pr_info("volume %s: the data of the overwritten node %u was accepted\n",
			set->client.name, node->number);
		if (set->map.geo.copies > 1)
			dstb_sync_note_differences(vol->members.sync, dstb_node_written(node));
		WRITE_ONCE(node->disk.accepted, true);
		dstb_events_post(&node->events, DSTB_ON_RETRY, "");
		any = true;
	}
	return any;
}

/**
 * dstb_volume_clear() - confirm a loss: flushes succeed again, and so do requests for lost extents
 * @vol:	the volume
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0, -EALREADY if there is no such loss, or another negative errno.
 */
int dstb_volume_clear(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	bool extents = READ_ONCE(vol->set.map.nr_lost);
	u32 losses = atomic_read(&vol->set.losses);
	int err;

	if (accept_overwritten(vol))
		return 0;
	err = extents ? clear_lost(vol, errmsg) : 0;
	if (err)
		return err;
	if ((vol->set.write_through || xchg(&vol->set.losses_seen, losses) == losses) && !extents)
		return dstb_error(errmsg, -EALREADY,
				  "volume '%s' has lost no writes and no extents",
				  vol->set.client.name);
	pr_info("volume %s: the loss of %s was confirmed\n", vol->set.client.name,
		extents ? "extents" : "writes");
	return 0;
}
