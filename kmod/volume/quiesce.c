// SPDX-License-Identifier: GPL-2.0
/*
 * The commands that begin and end a quiesce. The caller holds a reference of vol->users.
 */
#include "lib/wait.h"
#include "volume/volume.h"

#define SETTLE		(10 * HZ)	/* for copies to return, be given up, or become equal */
#define BACKLOG		(60 * HZ)	/* for a full backlog to take the running writes */
#define RELEASE		(20 * HZ)	/* for the next record; a silent node is lost by then */

static bool has_unclean(const struct dstb_write_intent *wi)
{
	guard(rcu)(); /* resize.c replaces the bitmaps */
	return !bitmap_empty(wi->unclean, wi->nr_regions);
}

/* Returns 0 if the copies in sync have all data, and are equal; -EAGAIN if they may soon. */
static int check_copies(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = &vol->set;
	bool unclean = has_unclean(&vol->wi);
	u32 i;

	guard(spinlock_irq)(&set->lock);
	if (READ_ONCE(set->client.dead))
		return dstb_error(errmsg, -ENODEV, "volume '%s' is fenced, or is being stopped",
				  set->client.name);
	if (dstb_core_is_quiesced(set->core))
		return dstb_error(errmsg, -EALREADY,
				  "volume '%s' is quiesced already. Try again when that has ended",
				  set->client.name);
	if (dstb_nodes_lost_writes(set))
		return dstb_error(errmsg, -EIO,
				  "volume '%s' may have lost writes, and a snapshot would hide that. Confirm the loss first",
				  set->client.name);
	if (!dstb_core_has_quorum(set->core))
		return dstb_commit_refuse(set, errmsg);
	i = dstb_core_find_unready(set->core);
	if (i < set->core->record.nr)
		return dstb_error(errmsg, -EAGAIN,
				  "node %u has current data, but is away or not in sync. Try again when it is in sync, or was given up",
				  set->nodes[i]->number);
	if (dstb_journal_refusal(vol->path.parity, WRITE))
		return dstb_advise(errmsg, -EAGAIN, DST_ADVICE_STATUS,
				   "the journal of volume '%s' has unfinished writes",
				   set->client.name);
	if (unclean)
		return dstb_error(errmsg, -EAGAIN,
				  "the copies of volume '%s' may differ, as after a crash. Try again when DST has compared them",
				  set->client.name);
	return 0;
}

struct call {
	struct dstb_volume *vol;
	struct dstb_quiesce_point *point;
	struct dstb_errmsg *errmsg;
	int err;
};

static bool flush_copies(struct dstb_volume *vol)
{
	DECLARE_BITMAP(copies, DSTB_MAX_NODES) = {};
	u32 i;

	/* Snapshots of the copies would need a resync if their bitmap epochs differed. */
	dstb_rounds_drain_all(&vol->wi);
	for (i = 0; i < vol->set.nr_data; i++)
		__assign_bit(i, copies, dstb_node_in_sync(vol->set.nodes[i]));
	return dstb_sums_store(&vol->sums) && dstb_write_intent_flush(&vol->wi, copies);
}

/* Returns true if the quiesce lasts, and each copy in sync has its record. */
static bool fill_point(struct dstb_node_set *set, struct dstb_quiesce_point *point)
{
	const struct dstb_core *core = set->core;
	u32 number, i;

	guard(spinlock_irq)(&set->lock);
	point->generation = core->record.gen.index;
	for (i = 0; i < set->nr_data; i++) {
		if (!dstb_record_in_sync(&core->record, i))
			continue;
		if (dstb_gen_before(core->members[i].gen, core->record.gen))
			return false;
		number = set->nodes[i]->number;
		point->copies[number / BITS_PER_BYTE] |= BIT(number % BITS_PER_BYTE);
	}
	return dstb_core_is_quiesced(core);
}

static int store_quiesce_point(struct call *call)
{
	struct dstb_volume *vol = call->vol;
	bool ok = dstb_commit_may_amend(&vol->members) && flush_copies(vol);
	int err = check_copies(vol, call->errmsg);

	if (err)
		return err;
	scoped_guard(spinlock_irq, &vol->set.lock)
		ok = ok && dstb_core_quiesce(vol->set.core);
	if (ok && dstb_commit(&vol->members) && fill_point(&vol->set, call->point))
		return 0;
	dstb_quiesce_end(&vol->members);
	return dstb_error(call->errmsg, -EAGAIN,
			  "a node of volume '%s' has failed or changed just now. Try again",
			  vol->set.client.name);
}

static void quiesce_fn(void *arg)
{
	struct call *call = arg;
	struct dstb_members *members = &call->vol->members;

	dstb_description_note_tail(members); /* a later record for it would end the quiesce */
	call->err = store_quiesce_point(call);
	spin_lock_irq(&members->set->lock);
	members->quiesce.begins = false;
	if (!call->err) {
		members->quiesce.generation = call->point->generation;
		members->quiesce.deadline = jiffies + msecs_to_jiffies(call->point->ms);
	}
	spin_unlock_irq(&members->set->lock);
	dstb_commit(members);
}

static void set_begins(struct dstb_volume *vol, bool begins)
{
	spin_lock_irq(&vol->set.lock);
	vol->members.quiesce.begins = begins;
	vol->members.quiesce.since = ktime_get();
	spin_unlock_irq(&vol->set.lock);
	dstb_quiesce_publish(&vol->members);
}

/* A freeze holds reads, too. So it begins only when no backlog slows the writes. */
static int drain_writes(struct dstb_volume *vol)
{
	long left = dstb_wait_var(&vol->set, !dstb_backlogs_slow_writes(&vol->set),
				  TASK_INTERRUPTIBLE, BACKLOG);
	int err;

	if (left <= 0)
		return left ? -EINTR : -ETIMEDOUT;
	err = dstb_io_freeze(&vol->path, DSTB_FREEZE_MS);
	if (!err)
		dstb_io_thaw(&vol->path);
	return err;
}

/* Holds new writes, and lets the running ones end (Q1). */
static int hold_writes(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	int err = dstb_resync_pause(vol->members.sync, DSTB_FREEZE_MS);
	const char *what = err ? "the resync to pause" : "requests to finish";

	if (!err) {
		set_begins(vol, true);
		err = drain_writes(vol);
		if (err) {
			set_begins(vol, false);
			dstb_io_kick_held(&vol->path);
		}
		dstb_resync_resume(vol->members.sync);
	}
	if (!err)
		return 0;
	return dstb_error(errmsg, err, "%s while waiting for %s. Writes go on",
			  err == -EINTR ? "interrupted" : "timed out", what);
}

/**
 * dstb_volume_quiesce() - hold the writes, and mark a point in time on all copies in sync
 * @vol:	the volume
 * @point:	has the time limit, and is zero otherwise. Gets the rest
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps.
 * Return: 0, or a negative errno if no quiesce has begun.
 */
int dstb_volume_quiesce(struct dstb_volume *vol, struct dstb_quiesce_point *point,
			struct dstb_errmsg *errmsg)
{
	struct call call = { vol, point, errmsg };
	int err;

	if (dstb_wait_var(&vol->set, check_copies(vol, NULL) != -EAGAIN, TASK_INTERRUPTIBLE,
			  SETTLE) < 0)
		return -EINTR;
	err = dstb_volume_lock(vol, errmsg);
	if (err)
		return err;
	dstb_hot_cool(&vol->wi);
	dstb_sums_store(&vol->sums); /* so that little is left for the time in which writes wait */
	err = check_copies(vol, errmsg) ?: hold_writes(vol, errmsg);
	if (!err)
		dstb_meta_call(vol->set.meta_wq, quiesce_fn, &call);
	dstb_volume_unlock(vol);
	return err ?: call.err;
}

static int end_quiesce(struct dstb_volume *vol, struct dstb_quiesce_point *point, ktime_t *since,
		       struct dstb_errmsg *errmsg)
{
	const struct dstb_quiesce *q = &vol->members.quiesce;
	struct dstb_node_set *set = &vol->set;

	guard(spinlock_irq)(&set->lock);
	if (q->begins || !dstb_core_is_quiesced(set->core))
		return dstb_error(errmsg, -ESTALE,
				  "volume '%s' is not quiesced. If it was, its time limit or a change has ended that: take the snapshots again",
				  set->client.name);
	if (point->generation && point->generation != q->generation)
		return dstb_error(errmsg, -ESTALE,
				  "the quiesce at generation %llu has ended before: take its snapshots again. The one at %llu goes on",
				  point->generation, q->generation);
	point->generation = q->generation;
	*since = q->since;
	dstb_core_resume(set->core);
	return 0;
}

/**
 * dstb_volume_resume() - end a quiesce, and wait until writes go on
 * @vol:	the volume
 * @point:	has the generation of that quiesce, or 0 for any. Gets it, and the time
 * @errmsg:	gets the error message
 *
 * Only the next commit shows that no other machine has taken the volume over meanwhile.
 *
 * Context: process; sleeps.
 * Return: 0; -ESTALE if that quiesce has ended before; -EINPROGRESS if writes still wait.
 */
int dstb_volume_resume(struct dstb_volume *vol, struct dstb_quiesce_point *point,
		       struct dstb_errmsg *errmsg)
{
	struct dstb_quiesce *q = &vol->members.quiesce;
	ktime_t since = 0;
	int err = end_quiesce(vol, point, &since, errmsg);

	if (err)
		return err;
	dstb_nodes_kick_commit(&vol->set);
	wait_var_event_timeout(q, READ_ONCE(q->released) >= point->generation ||
			       !READ_ONCE(vol->path.quorum), RELEASE);
	point->ms = ktime_ms_delta(ktime_get(), since);
	if (READ_ONCE(q->released) >= point->generation)
		return 0;
	return dstb_error(errmsg, -EINPROGRESS,
			  "the nodes of volume '%s' have not stored the end of the quiesce. Writes go on when they have. Are they full, or away?",
			  vol->set.client.name);
}
