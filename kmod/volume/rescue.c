// SPDX-License-Identifier: GPL-2.0
/*
 * Gives the absent nodes of a volume up for good. recovery/rescue.c has the rules. An assembly
 * applies them in one step. For a volume that runs, these are the steps:
 *
 * 1. Find out which nodes are absent, and what that costs. A dry run ends here.
 * 2. Stop waiting for them, and commit that. Their requests end, or are held. Nothing is lost yet.
 * 3. In a freeze, each extent goes to its best copy that is left, or is lost. A commit follows.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "volume/volume.h"

#define HUNG_MS		3000	/* a disk with an overdue heartbeat is not read after so long */
#define PAUSE_MS	10000

struct job {
	struct dstb_volume *vol;
	struct dstb_rescue *rescue;
	struct dstb_errmsg *errmsg;
	int err;
};

static u64 sectors_of(const struct dstb_geometry *geo, u32 extents)
{
	return min(dstb_extent_sectors(geo, extents), geo->capacity);
}

/* The slots of a stale disk may still have extents that were moved away without it. */
static bool may_have_former_extents(const struct dstb_core *core)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (core->members[i].link && core->members[i].data != DSTB_DATA_IN_SYNC &&
		    !dstb_record_is_witness(&core->record, i) &&
		    core->map->used[i] < core->map->geo.nr_extents)
			return true;
	return false;
}

/* Finds out what dstb_core_rescue() would do to @core, after dstb_survey_begin(). */
void dstb_rescue_forecast(struct dstb_rescue *rescue, const struct dstb_core *core)
{
	const struct dstb_geometry *geo = &core->map->geo;
	u32 i;

	dstb_core_forecast_rescue(core, &rescue->survey.remains, &rescue->toll);
	memset(rescue->absent, 0, sizeof(rescue->absent));
	for (i = 0; i < core->record.nr; i++) {
		u32 n = rescue->survey.vol->set.nodes[i]->number;

		rescue->absent[n / BITS_PER_BYTE] |= rescue->toll.absent[i] << n % BITS_PER_BYTE;
	}
	rescue->forks = core->forced;
	rescue->drops = rescue->toll.pieces ||
			((rescue->toll.old || rescue->toll.lost) && may_have_former_extents(core));
	rescue->old = sectors_of(geo, rescue->toll.old);
	rescue->lost = sectors_of(geo, rescue->toll.lost);
	if (dstb_has_parity(geo))
		rescue->lost = min(rescue->toll.pieces * dstb_pieces_sectors(geo, 1) * geo->data,
				   geo->capacity);
}

/* The command succeeds, so its message is a warning. */
void dstb_rescue_warn(const struct dstb_rescue *rescue, struct dstb_errmsg *errmsg)
{
	if (rescue->dry_run && rescue->drops)
		dstb_set_error_msg(errmsg,
				   "the disks that are left may have data that a rescue does not keep [salvage]");
}

static void log_rescue(const struct dstb_rescue *rescue, const struct dstb_volume *vol)
{
	pr_warn("volume %s: its absent nodes are given up. Up to %llu MiB are old, and up to %llu MiB are lost\n",
		vol->set.client.name, dstb_mib(rescue->old), dstb_mib(rescue->lost));
}

/* Rescues a volume after dstb_core_assemble(), in memory. Returns 0 or an errno. Sleeps. */
int dstb_rescue_assembled(struct dstb_rescue *rescue, struct dstb_volume *vol)
{
	struct dstb_super *super = vol->members.super;
	struct dstb_survey *survey = &rescue->survey;
	struct dstb_node_set *set = &vol->set;
	struct dstb_lost lost = {};
	int err;

	err = dstb_lost_init(&lost, super) ?: dstb_lost_prepare(&lost) ?:
	      dstb_survey_read_bits(survey, vol, set->core);
	if (err) {
		kvfree(lost.entries);
		return err;
	}
	dstb_survey_begin(survey, vol, super);
	dstb_rescue_forecast(rescue, set->core);
	scoped_guard(spinlock_irq, &set->lock) {
		dstb_survey_keep_lost(survey, &lost);
		dstb_core_rescue(set->core, &set->map, &survey->remains);
	}
	dstb_survey_end(survey);
	if (rescue->toll.journal)
		super->journal = (struct dstb_tail) {};
	dstb_lost_store(&lost, super);
	kvfree(lost.entries);
	dstb_map_io_changed(&vol->members, true);
	log_rescue(rescue, vol);
	return 0;
}

/* ---- a volume that runs ---- */

/* A last copy keeps its link although its disk has died. One that can still be read stays. */
static bool has_died(struct dstb_node *node, struct dstb_super *scratch)
{
	enum dstb_disk_state state;
	const char *why;
	int err;

	if (!dstb_node_is_up(node) ||
	    !dstb_node_has_mark(node, DSTB_MARK_FAILING | DSTB_MARK_MISSED))
		return false;
	if (READ_ONCE(node->ep->progress.silent_ms) >= HUNG_MS)
		return true;
	dstb_link_wait_for_disk(node);
	guard(mutex)(&node->life->lock);
	err = dstb_node_is_up(node) ? dstb_super_read(node->ep, scratch, &state, &why) : 0;
	return err && err != -ENOMEM;
}

static void pause_forecast(const struct dstb_remains *remains, u32 extent)
{
	dstb_nodes_pause_scan(&container_of(remains, struct dstb_survey, remains)->vol->set,
			      extent);
}

/* Fills in the costs. @dead gets the nodes that count as absent although they are up. */
static int forecast(struct job *job, unsigned long *dead)
{
	struct dstb_super *scratch __free(kvfree) = kvzalloc(sizeof(*scratch), GFP_KERNEL);
	struct dstb_core *core __free(kvfree) = kvzalloc(sizeof(*core), GFP_KERNEL);
	struct dstb_node_set *set = &job->vol->set;
	u32 i;

	if (!scratch || !core)
		return -ENOMEM;
	dstb_heartbeat_all(set);
	for (i = 0; i < set->nr_nodes; i++)
		__assign_bit(i, dead, has_died(set->nodes[i], scratch));
	guard(spinlock_irq)(&set->lock);
	*core = *set->core;
	for_each_set_bit(i, dead, set->nr_nodes)
		dstb_core_link_down(core, i);
	dstb_core_strand(core);
	job->rescue->survey.remains.pause = pause_forecast;
	dstb_survey_begin(&job->rescue->survey, job->vol, job->vol->members.super);
	dstb_rescue_forecast(job->rescue, core);
	return 0;
}

static int report_change(struct job *job)
{
	return dstb_error(job->errmsg, -EAGAIN,
			  "a node has left or returned meanwhile, so none was given up. Look at the costs again");
}

static int plan(struct job *job, unsigned long *dead)
{
	struct dstb_rescue *rescue = job->rescue;
	const char *name = job->vol->set.client.name;
	u8 announced[sizeof(rescue->absent)];
	int err;

	if (!READ_ONCE(job->vol->set.started) || READ_ONCE(job->vol->set.client.dead))
		return dstb_error(job->errmsg, -EBUSY, "volume '%s' is fenced, or not in service",
				  name);
	memcpy(announced, rescue->absent, sizeof(announced));
	err = forecast(job, dead);
	if (err)
		return err;
	if (rescue->has_absent && memcmp(announced, rescue->absent, sizeof(announced)))
		return report_change(job);
	if (!rescue->toll.left && job->vol->path.parity)
		return dstb_error(job->errmsg, -ENODATA,
				  "no data of volume '%s' has enough shards on the nodes that are there. Bring others back. Otherwise no rescue is possible [salvage]",
				  name);
	if (!rescue->toll.left)
		return dstb_error(job->errmsg, -ENODATA,
				  "no node that holds data of volume '%s' is there. Bring one back",
				  name);
	if (!rescue->forks && !rescue->toll.journal &&
	    !memchr_inv(rescue->absent, 0, sizeof(rescue->absent)))
		return dstb_error(job->errmsg, -EALREADY,
				  "no node of volume '%s' is absent. To give up a disk that can still be read, suspend its node first",
				  name);
	return 0;
}

/* Takes back the I/O that a node without a link has not answered: see may_abandon_data(). */
static void take_requests(struct dstb_node *node, bool outdated)
{
	if (dstb_node_is_up(node) || !dstb_endpoint_busy(node->ep))
		return;
	dstb_endpoint_abort(node->ep, "its disk does not work", outdated);
}

/* Returns true if just the nodes of the forecast are absent. Needs the lock of the node set. */
static bool is_as_planned(const struct job *job)
{
	const struct dstb_node_set *set = &job->vol->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (job->rescue->toll.absent[i] != !set->core->members[i].link)
			return false;
	return !set->client.dead;
}

static int report_no_commit(struct job *job)
{
	return dstb_error(job->errmsg, -EIO,
			  "the nodes that stay can't store the metadata [status-of:%s]",
			  job->vol->set.client.name);
}

static int strand(struct job *job)
{
	struct dstb_members *members = &job->vol->members;
	struct dstb_node_set *set = members->set;

	dstb_trail_end_all(members);
	scoped_guard(spinlock_irq, &set->lock) {
		if (!is_as_planned(job))
			return report_change(job);
		dstb_core_strand(set->core);
		dstb_nodes_publish(set);
	}
	return dstb_commit(members) ? 0 : report_no_commit(job);
}

static void strand_fn(void *arg)
{
	struct job *job = arg;

	job->err = strand(job);
}

/* Needs the lock of the node set. */
static bool is_settled(const struct job *job)
{
	const struct dstb_core *core = job->vol->set.core;
	const struct dstb_member *m = core->members;
	u32 i;

	for (i = 0; i < job->vol->set.nr_data && !job->vol->path.parity; i++)
		if (m[i].link ? m[i].marks & DSTB_MARK_TRAILING : m[i].data == DSTB_DATA_IN_SYNC)
			return false;
	return dstb_core_may_equalize(core) && !core->record.nr_before;
}

/* What a resync has brought may count as in sync soon. Returns false unless it is durable. */
static bool prepare_shards(struct job *job)
{
	struct dstb_volume *vol = job->vol;
	u32 i;

	if (!vol->path.parity)
		return true;
	job->rescue->survey.remains.replay = dstb_replay_need(vol->path.parity);
	for (i = 0; i < vol->set.nr_data; i++)
		if (dstb_node_takes_resync(vol->set.nodes[i]) &&
		    !dstb_write_intent_flush_node(&vol->wi, vol->set.nodes[i]))
			return false;
	return true;
}

static int give_up(struct job *job)
{
	struct dstb_members *members = &job->vol->members;
	struct dstb_node_set *set = members->set;
	u32 i;

	if (dstb_lost_prepare(&members->wi->lost))
		return -ENOMEM;
	if (!dstb_commit(members) || !prepare_shards(job))
		return report_no_commit(job);
	dstb_fault_wait(&set->faults, &set->faults.rescue_ms);
	scoped_guard(spinlock_irq, &set->lock) {
		if (!is_as_planned(job))
			return report_change(job);
		/* This drops the lock. */
		dstb_rescue_forecast(job->rescue, set->core);
		if (!is_as_planned(job) || !is_settled(job))
			return report_change(job);
		dstb_survey_keep_lost(&job->rescue->survey, &members->wi->lost);
		dstb_core_rescue(set->core, &set->map, &job->rescue->survey.remains);
		dstb_core_new_map(set->core);
		dstb_nodes_publish(set);
	}
	if (job->rescue->toll.journal)
		dstb_replay_forget(members->path->parity);
	dstb_journal_note_discard(members->path->parity);
	dstb_description_note_tail(members);
	/* The other copies may differ from a stale source where they have missed nothing. */
	for (i = 0; i < set->nr_data; i++)
		if (set->nodes[i]->sync.missed && !dstb_node_in_sync(set->nodes[i]))
			dstb_missed_track(members->wi, set->nodes[i], true);
	dstb_map_io_changed(members, true);
	dstb_moves_restart(&job->vol->moves, 0);
	log_rescue(job->rescue, job->vol);
	/* As with any other record, requests wait if a quorum is missing just now. */
	dstb_commit(members);
	return 0;
}

static void give_up_fn(void *arg)
{
	struct job *job = arg;

	job->err = give_up(job);
}

static int carry_out(struct job *job, const unsigned long *dead)
{
	struct dstb_volume *vol = job->vol;
	struct dstb_node_set *set = &vol->set;
	const char *what;
	int err;
	u32 i;

	/* First, because the meta_wq may wait for these disks. */
	for_each_set_bit(i, dead, set->nr_nodes)
		dstb_member_lost(set->nodes[i]->ep, 0, "its disk does not work");
	for (i = 0; i < set->nr_nodes; i++)
		take_requests(set->nodes[i], false);
	dstb_meta_call(set->meta_wq, strand_fn, job);
	if (job->err)
		return job->err;
	for (i = 0; i < set->nr_data; i++)
		if (job->rescue->toll.absent[i])
			take_requests(set->nodes[i], true);
	err = dstb_volume_freeze(vol, &what);
	if (err)
		return dstb_error(job->errmsg, err,
				  "%s while waiting for %s, so no node was given up [rescue-waits]",
				  err == -EINTR ? "interrupted" : "timed out", what);
	dstb_meta_call(set->meta_wq, give_up_fn, job);
	dstb_volume_thaw(vol);
	if (!job->err)
		dstb_moves_want(&vol->moves, DSTB_PASS_HEAL);
	return job->err;
}

/**
 * dstb_volume_rescue() - give the absent nodes of a running volume up for good
 * @vol:	the volume
 * @rescue:	gets the costs
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps for seconds.
 * Return: 0, or a negative errno. No data is lost then, but a lineage may have begun.
 */
int dstb_volume_rescue(struct dstb_volume *vol, struct dstb_rescue *rescue,
		       struct dstb_errmsg *errmsg)
{
	struct job job = { vol, rescue, errmsg };
	DECLARE_BITMAP(dead, DSTB_MAX_NODES) = {};
	int err = dstb_volume_lock(vol, errmsg);

	if (err)
		return err;
	err = plan(&job, dead);
	if (!err)
		dstb_rescue_warn(rescue, errmsg);
	if (!err && !rescue->dry_run) {
		dstb_trail_ban(&vol->members);
		dstb_trail_wait(&vol->members);
		err = carry_out(&job, dead);
		dstb_trail_allow(&vol->members);
	}
	mutex_unlock(&vol->control_lock);
	return err;
}

/* ---- lost extents ---- */

static void clear_extent(struct dstb_members *members, u32 extent)
{
	struct dstb_map *map = &members->set->map;
	struct dstb_extent entry;

	dstb_map_get(map, extent, &entry);
	entry.flags &= ~DST_DISK_EXTENT_LOST;
	dstb_map_io_touch(members, extent);
	dstb_map_set(map, extent, &entry);
	if (!entry.written)
		dstb_lost_written(&members->wi->lost, dstb_extent_sectors(&map->geo, extent),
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

/* No request uses a lost extent, so its gate can stay open. */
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
	/* Only this queue gives that record to the disks. */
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
	mutex_unlock(&vol->control_lock);
	return err ?: job.err;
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
	int err = extents ? clear_lost(vol, errmsg) : 0;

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
