// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and stops the membership of a volume, and sets the callbacks of the lower layers.
 */
#include "members/members.h"

/**
 * dstb_member_init() - prepare the membership of a volume
 * @members:	the membership of the volume, being made
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_member_exit() in both cases.
 */
int dstb_member_init(struct dstb_members *members)
{
	INIT_WORK(&members->recall_work, dstb_member_recall_work_fn);
	dstb_meta_work_init(&members->commit_work, members->set->meta_wq, dstb_commit_work_fn,
			    members);
	dstb_meta_work_init(&members->write_behind_work, members->set->meta_wq,
			    dstb_write_behind_work_fn, members);
	INIT_DELAYED_WORK(&members->watch_work, dstb_watch_work_fn);
	dstb_meta_work_init(&members->map_io.work, members->set->meta_wq, dstb_store_refresh,
			    members);
	dstb_map_io_init(members);
	return dstb_super_init(members);
}

static void kick_resync(struct dstb_node_set *set)
{
	dstb_resync_kick(dstb_members_of(set)->sync);
}

static const struct dstb_write_intent_ops write_intent_ops = {
	.resume = dstb_write_resume,
	.unclean = kick_resync,
};

static const struct dstb_write_intent_ops coded_intent_ops = {
	.resume = dstb_parity_workers_resume,
	.unclean = kick_resync,
};

struct lost_commit {
	struct dstb_members *members;
	bool done;
};

static void commit_lost_fn(void *arg)
{
	struct lost_commit *commit = arg;
	struct dstb_members *members = commit->members;

	commit->done = dstb_commit_description(members) && members->path->quorum;
}

static bool commit_lost(struct dstb_node_set *set)
{
	struct lost_commit commit = { dstb_members_of(set) };

	dstb_meta_call(set->meta_wq, commit_lost_fn, &commit);
	return commit.done;
}

static const struct dstb_sync_ops sync_ops = {
	.commit_lost = commit_lost,
	.commit_suspect = dstb_member_commit_suspect,
	.commit_bit = dstb_member_commit_bit,
	.synced = dstb_member_synced,
};

static void replayed(struct dstb_node_set *set)
{
	struct dstb_members *members = dstb_members_of(set);

	if (!READ_ONCE(set->started))
		return;
	set->ops->changed(set);
	dstb_io_kick_held(members->path);
	dstb_extent_locks_kick(&members->wi->locks);
	dstb_write_intent_sweep(members->wi);
	dstb_resync_kick(members->sync);
}

static bool commit_hidden(struct dstb_node_set *set, u32 extent)
{
	struct dstb_sync *sync = dstb_members_of(set)->sync;

	dstb_sync_note_differences(sync, DST_DISK_ROW);
	if (!dstb_sync_note_suspect(sync, extent, DST_DISK_EXTENT_MAYBE_WRONG))
		return false;
	/* Again, because a check may have ended the warning before the extent had its flag. */
	dstb_sync_note_differences(sync, DST_DISK_ROW);
	return true;
}

static void check(struct dstb_node_set *set, u64 address)
{
	dstb_check_later(dstb_members_of(set)->sync, address);
}

static const struct dstb_parity_ops parity_ops = {
	.commit_lost = commit_lost,
	.commit_hidden = commit_hidden,
	.check = check,
	.replayed = replayed,
};

static void sums_stored(struct dstb_node_set *set)
{
	dstb_write_intent_sweep(dstb_members_of(set)->wi);
}

static void sums_dropped(struct dstb_node_set *set, u64 address, u32 nr_sectors)
{
	struct dstb_write_intent *wi = dstb_members_of(set)->wi;

	dstb_stale_add(wi, NULL, dstb_write_intent_region(wi, address), NULL,
		       max_t(u64, (u64)nr_sectors >> wi->shift, 1));
	if (!READ_ONCE(set->client.dead))
		kick_resync(set);
}

static bool flush_tables(struct dstb_node_set *set)
{
	bool ok = true;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		ok &= dstb_node_is_ready(set->nodes[i]) && dstb_node_is_whole(set->nodes[i]) &&
		      dstb_write_intent_flush_node(dstb_members_of(set)->wi, set->nodes[i]);
	return ok;
}

static void review_stale(struct dstb_node_set *set)
{
	dstb_stale_review(dstb_members_of(set)->wi);
}

static const struct dstb_sums_ops sums_ops = {
	.stored = sums_stored,
	.dropped = sums_dropped,
	.flush = flush_tables,
	.review = review_stale,
};

/**
 * dstb_member_init_regions() - prepare the checksums, the bitmap, the journal and the resync
 * @members:	the membership of the volume; its superblock is filled in
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_member_init_regions(struct dstb_members *members)
{
	members->wi->ops = dstb_has_parity(&members->set->map.geo) ? &coded_intent_ops :
								     &write_intent_ops;
	dstb_clean_init(members->wi);
	members->wi->sums->ops = &sums_ops;
	return dstb_map_io_track(members) ?: dstb_sums_init(members->wi->sums, members->super) ?:
	       dstb_write_intent_init(members->wi) ?:
	       dstb_damage_init(members->wi->damage, members->super) ?:
	       dstb_parity_init(members->path, &parity_ops, &members->super->journal) ?:
	       dstb_resync_init(&members->sync, members->path, &sync_ops, &members->super->scrub);
}

/**
 * dstb_member_start() - start reconnects, commits, the resync and the watch
 * @members:	the membership of a volume that was just created or assembled
 *
 * Context: process, may sleep. No command may change the table of nodes meanwhile.
 */
void dstb_member_start(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	u32 i;

	smp_store_release(&set->started, true); /* pairs with policy_changed() */
	for (i = 0; i < set->nr_nodes; i++)
		dstb_life_start(set->nodes[i]);
	dstb_nodes_kick_commit(set);
	dstb_write_intent_kick(members->wi);
	dstb_meta_later(&members->wi->sums->work, DSTB_WRITE_BACK);
	dstb_parity_start(members->path->parity);
	dstb_resync_kick(members->sync);
	queue_delayed_work(dstb_watch_wq, &members->watch_work, 0);
}

/**
 * dstb_member_halt() - stop the workers of all nodes, because the volume is being stopped
 * @set:	the nodes of the volume
 *
 * Context: process, may sleep.
 */
void dstb_member_halt(struct dstb_node_set *set)
{
	u32 i;

	/* A worker may be waiting for a dead machine. */
	WRITE_ONCE(set->client.halted, true);
	dstb_wake_var(&set->client);
	for (i = 0; set->nodes && i < set->nr_nodes; i++)
		if (set->nodes[i])
			dstb_life_stop(set->nodes[i]);
}

/**
 * dstb_member_stop() - stop all work on the metadata of a volume
 * @members:	the membership of the volume, after dstb_member_halt(); no request or resync runs
 * @clean:	the stop is orderly, and the superblocks may record that
 *
 * Context: process, may sleep.
 */
void dstb_member_stop(struct dstb_members *members, bool clean)
{
	if (!members->super)
		return;
	disable_work_sync(&members->recall_work);
	dstb_meta_disable(&members->commit_work);
	dstb_meta_disable(&members->write_behind_work);
	dstb_meta_disable(&members->map_io.work);
	dstb_write_intent_stop(members->wi);
	dstb_sums_stop(members->wi->sums);
	if (clean && !members->set->client.dead)
		dstb_commit_clean(members);
	if (members->set->store_wq)
		flush_workqueue(members->set->store_wq);
	/* The watch ends last, because the steps above may wait for a silent disk. */
	disable_delayed_work_sync(&members->watch_work);
}

/**
 * dstb_member_exit() - the reverse of dstb_member_init()
 * @members:	the membership of the volume, stopped or never made
 *
 * Context: process, may sleep.
 */
void dstb_member_exit(struct dstb_members *members)
{
	dstb_parity_exit(members->path->parity);
	dstb_sums_exit(members->wi->sums);
	dstb_write_intent_exit(members->wi);
	dstb_damage_exit(members->wi->damage);
	dstb_super_exit(members);
	dstb_map_io_exit(members);
}
