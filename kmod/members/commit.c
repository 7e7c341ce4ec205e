// SPDX-License-Identifier: GPL-2.0
/*
 * Carries out the commits that the recovery core asks for, and lets nodes join between them. All of
 * it runs on the volume's meta_wq, or while the volume is made or stopped.
 */
#include "members/members.h"

#define RETRY	HZ	/* delay without a quorum */

static u32 count_votes(const struct dstb_node_set *set)
{
	u32 votes = 0, i;

	for (i = 0; i < set->nr_nodes; i++)
		votes += dstb_node_is_up(set->nodes[i]);
	return votes;
}

static void propose(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	bool differs;

	dstb_description_update(members);
	differs = dstb_description_differs(members);
	spin_lock_irq(&set->lock);
	/* A dead volume gives up its nodes one by one. They missed nothing, so don't record it. */
	if (!set->client.dead && !dstb_core_propose(set->core) && differs &&
	    dstb_core_may_amend(set->core))
		dstb_core_new_record(set->core);
	dstb_nodes_publish(set);
	spin_unlock_irq(&set->lock);
}

/*
 * Counts the stored superblocks, and tells the requests whether there is a quorum. Returns true
 * after a commit.
 */
static bool count_stored(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	struct dstb_core *core = set->core;
	u8 phase = core->phase;
	bool quorum;

	spin_lock_irq(&set->lock);
	dstb_core_count(core);
	WRITE_ONCE(set->client.term, core->committed);
	dstb_nodes_publish(set);
	quorum = dstb_core_has_quorum(core);
	spin_unlock_irq(&set->lock);
	if (core->phase == DSTB_COMMITTED)
		WRITE_ONCE(members->generation, core->record.gen.index);
	dstb_super_keep(members);
	dstb_lease_renew(members);

	spin_lock_irq(&members->path->lock);
	WRITE_ONCE(members->path->quorum, quorum);
	members->votes = count_votes(set);
	members->path->park_fails &= !quorum;
	spin_unlock_irq(&members->path->lock);
	if (!quorum)
		dstb_wake_var(set); /* for dstb_rows_must_yield() */
	dstb_quiesce_publish(members);
	return core->phase != phase;
}

static void release_requests(struct dstb_members *members, bool committed)
{
	struct dstb_node_set *set = members->set;
	bool fail = READ_ONCE(set->client.dead) || members->path->park_fails;
	u32 i;

	for (i = 0; i < set->nr_nodes; i++)
		dstb_node_end_pending(set->nodes[i]);
	if (committed || fail)
		dstb_io_release_parked(members->path);
	if (members->path->quorum || fail || dstb_io_may_read(members->path))
		dstb_io_kick_held(members->path);
}

/* Returns true if another round may get further. */
static bool commit_round(struct dstb_members *members)
{
	bool progress, committed;
	u32 i;

	propose(members);
	progress = dstb_store_records(members);
	committed = count_stored(members);
	/* A lost-sector entry that no record ever had is removed without a new record. */
	if (members->set->core->phase == DSTB_COMMITTED && !dstb_description_differs(members))
		committed |= dstb_description_committed(members);
	if (members->set->core->phase == DSTB_COMMITTED)
		dstb_extent_locks_committed(&members->wi->locks);
	release_requests(members, committed);
	if (committed && members->set->started)
		dstb_write_intent_sweep(members->wi);
	if (progress || committed || (!members->set->started && dstb_join_together(members)))
		return true;
	for (i = 0; i < members->set->nr_nodes; i++)
		if (dstb_join(members->set->nodes[i]))
			return true;
	return members->set->core->phase != DSTB_COMMITTED && dstb_write_behind_end_all(members);
}

/**
 * dstb_commit() - do everything that the recovery core asks for
 * @members:	the membership of the volume
 *
 * Context: the volume's meta_wq, or while the volume is made or stopped.
 * Return: true if the latest record is committed.
 */
bool dstb_commit(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;

	while (commit_round(members))
		cond_resched();
	if (READ_ONCE(set->client.dead))
		return false;
	/* Not before the last round: a second claim has no quorum until its first commit. */
	if (!members->path->quorum && dstb_setting(set, DST_SET_NO_WAIT)) {
		spin_lock_irq(&members->path->lock);
		members->path->park_fails = true;
		spin_unlock_irq(&members->path->lock);
		release_requests(members, false);
	}
	set->ops->changed(set);
	if (set->started)
		dstb_meta_later(&members->map_io.work, HZ);
	if (!members->path->quorum && set->started)
		dstb_meta_later(&members->commit_work, RETRY);
	return set->core->phase == DSTB_COMMITTED;
}

/* Like dstb_commit(), but returns true only if that record has the present description. */
bool dstb_commit_description(struct dstb_members *members)
{
	return dstb_commit(members) && !dstb_description_differs(members);
}

static bool is_unflushed(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (!dstb_cond_is_given_up(dstb_node_cond(set->nodes[i])) &&
		    dstb_endpoint_is_unflushed(set->nodes[i]->ep))
			return true;
	return false;
}

/* Makes the writes to lost sectors durable. They fail if the last copy may have dropped them. */
static void flush_lost(struct dstb_members *members)
{
	bool flushed = dstb_write_intent_flush(members->wi, NULL) || !is_unflushed(members->set);

	if (dstb_lost_note_cache_losses(&members->wi->damage->lost,
					atomic_read(&members->set->losses)))
		dstb_io_release_parked(members->path);
	else if (flushed)
		dstb_lost_flushed(&members->wi->damage->lost);
	else
		dstb_meta_later(&members->commit_work, HZ);
}

void dstb_commit_work_fn(void *arg)
{
	struct dstb_members *members = arg;
	u32 i;

	if (dstb_write_intent_check_flush(members->wi))
		dstb_meta_later(&members->commit_work, HZ);
	if (dstb_lost_begin_flush(&members->wi->damage->lost))
		flush_lost(members);
	dstb_description_note_tail(members);
	dstb_commit(members);
	dstb_write_intent_kick(members->wi);
	for (i = 0; i < members->set->nr_nodes; i++)
		if (!dstb_node_is_ready(members->set->nodes[i]))
			dstb_join_explain(members->set->nodes[i]);
}

/* Refuses a command because no record can be committed. Returns -EAGAIN. */
int dstb_commit_refuse(const struct dstb_node_set *set, struct dstb_errmsg *errmsg)
{
	return dstb_advise(errmsg, -EAGAIN, DST_ADVICE_NO_QUORUM, "volume '%s' has no quorum",
			   set->client.name);
}

/**
 * dstb_commit_check_votes() - check that enough nodes are there to change the table
 * @set:	the nodes of the volume
 * @leaving:	the node to remove or replace; NULL to add one
 * @errmsg:	gets the error message; may be NULL
 *
 * Context: process.
 * Return: 0 or -EAGAIN.
 */
int dstb_commit_check_votes(struct dstb_node_set *set, const struct dstb_node *leaving,
			    struct dstb_errmsg *errmsg)
{
	u32 missing, votes;

	spin_lock_irq(&set->lock);
	missing = dstb_core_votes_missing(set->core, leaving ? leaving->index : set->nr_nodes);
	votes = count_votes(set) - (leaving && dstb_node_is_up(leaving));
	spin_unlock_irq(&set->lock);
	if (!missing)
		return 0;
	return dstb_error(errmsg, -EAGAIN,
			  "no quorum: %u of the %snodes are connected, %u are needed%s", votes,
			  leaving ? "other " : "", votes + missing,
			  leaving ? "" : ". First bring a missing node back, or replace it");
}

/**
 * dstb_commit_before_change() - commit all pending changes, so that the table may change
 * @members:	the membership of the volume
 * @leaving:	the node to remove or replace, given up; NULL to add one
 * @errmsg:	gets the error message
 *
 * Context: the volume's meta_wq.
 * Return: 0 or -EAGAIN.
 */
int dstb_commit_before_change(struct dstb_members *members, const struct dstb_node *leaving,
			      struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = members->set;
	u32 index = leaving ? leaving->index : set->nr_nodes;
	bool may = dstb_commit(members), is_needed;

	dstb_rounds_drain_all(members->wi);
	dstb_store_drain_all(set);
	spin_lock_irq(&set->lock);
	is_needed = may && dstb_core_needs_vote_of(set->core, index);
	may = may && dstb_core_may_change(set->core, index);
	spin_unlock_irq(&set->lock);
	if (may)
		return 0;
	if (is_needed)
		return dstb_error(errmsg, -EAGAIN,
				  "this node has half of the votes, and the others can't take them over. First bring back or remove each other node that is away or slow");
	return dstb_commit_check_votes(set, leaving, errmsg) ?: dstb_commit_refuse(set, errmsg);
}

/* Ends a command whose change is made, but not committed. Returns -EINPROGRESS. */
int dstb_commit_report_unstored(const struct dstb_node_set *set, struct dstb_errmsg *errmsg)
{
	return dstb_error(errmsg, -EINPROGRESS,
			  "the change is not stored yet, because volume '%s' has lost its quorum. It ends when the nodes return. Keep all disks until then",
			  set->client.name);
}

/**
 * dstb_commit_check_stored() - check that a change of the table is committed
 * @set:	the nodes of the volume, after a command has made that change
 * @errmsg:	gets the error message
 *
 * Context: process.
 * Return: 0, or -EINPROGRESS if the quorum was lost just then. The change can't be taken back.
 */
int dstb_commit_check_stored(struct dstb_node_set *set, struct dstb_errmsg *errmsg)
{
	scoped_guard(spinlock_irq, &set->lock)
		if (!set->core->record.nr_before || set->core->phase == DSTB_COMMITTED)
			return 0;
	return dstb_commit_report_unstored(set, errmsg);
}

/* Commits all pending changes. Returns true if a record without news may follow. On the meta_wq. */
bool dstb_commit_may_amend(struct dstb_members *members)
{
	bool may = dstb_commit(members) && members->path->quorum;

	spin_lock_irq(&members->set->lock);
	may = may && dstb_core_may_amend(members->set->core);
	spin_unlock_irq(&members->set->lock);
	return may;
}

/* Returns true if a copy of all data is in service. The other nodes may follow later. */
bool dstb_member_has_data(struct dstb_node_set *set)
{
	unsigned long flags;
	bool has;

	spin_lock_irqsave(&set->lock, flags);
	has = dstb_nodes_have_data(set, DSTB_ANY_NODE, DSTB_LINK_READY, 1);
	spin_unlock_irqrestore(&set->lock, flags);
	return has;
}

static int check_started(struct dstb_members *members, struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = members->set;
	char reason[DSTB_REASON_LEN];
	u32 stored = 0, i;

	for (i = 0; i < set->nr_nodes; i++)
		stored += dstb_node_is_up(set->nodes[i]) &&
			  !(set->core->members[i].marks & DSTB_MARK_MISSED);
	if (!members->path->quorum || (!members->assembled && stored < set->nr_nodes))
		return dstb_error(errmsg, -EIO,
				  "the superblock could be written to only %u of %u nodes", stored,
				  set->nr_nodes);
	for (i = 0; i < set->nr_data && !(members->assembled && dstb_member_has_data(set)); i++) {
		if (!dstb_node_in_sync(set->nodes[i]) || dstb_node_is_ready(set->nodes[i]))
			continue;
		/* Other copies have its extents. Last holders may serve the rest. */
		if (members->assembled && dstb_node_is_spare(set->nodes[i], DSTB_OTHERS_READY))
			continue;
		dstb_events_last_trouble(&set->nodes[i]->events, reason);
		return dstb_error(errmsg, -EIO, "node %u failed: %s", set->nodes[i]->number,
				  reason);
	}
	return 0;
}

/**
 * dstb_member_first_commit() - claim the volume, and bring its nodes into service
 * @members:	the membership of the volume; its recovery core is started
 * @errmsg:	gets the error message
 *
 * Context: process, while the volume is made. Sleeps for a lease if a copy is missing.
 * Return: 0 or -EIO.
 */
int dstb_member_first_commit(struct dstb_members *members, struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = members->set;
	int tries;

	/* The promise and the record may each fail once, and the lease may have to end. */
	for (tries = 0; tries < 4 && !dstb_commit(members); tries++) {
		if (set->core->phase != DSTB_CLAIMED || !set->core->old_lease)
			continue;
		dstb_lease_wait();
		dstb_core_lease_expired(set->core);
	}
	return check_started(members, errmsg);
}

/* The watch goes on during a stop, and must not drop a node that has caught up. */
static void end_write_behind(struct dstb_members *members)
{
	bool any = false;
	u32 i;

	dstb_write_behind_forbid(members);
	for (i = 0; i < members->set->nr_data; i++)
		any |= dstb_write_behind_stop(members->set->nodes[i]);
	if (any)
		dstb_commit(members);
}

/* Records that the journal is empty, because the next assembly may be unable to read it. */
static void close_journal(struct dstb_members *members)
{
	if (!members->path->parity || dstb_journal_refusal(members->path->parity, WRITE))
		return;
	members->super->journal = (struct dstb_tail) {};
	dstb_commit(members);
}

/* Records a clean stop, if the copies of the stopped volume are equal and flushed. Sleeps. */
void dstb_commit_clean(struct dstb_members *members)
{
	struct dstb_write_intent *wi = members->wi;
	bool clean, summed;

	dstb_quiesce_end(members);
	if (members->set->core->record.flags & DST_DISK_QUIESCED)
		dstb_commit(members);
	dstb_sums_store(wi->sums);
	end_write_behind(members);
	/* A node that has just been given up no longer keeps a page from being stored. */
	summed = dstb_sums_store(wi->sums);
	dstb_store_refresh(members);
	close_journal(members);
	if (!dstb_write_intent_flush(wi, NULL))
		return;
	dstb_write_intent_clean_now(wi);
	if (dstb_journal_refusal(members->path->parity, WRITE))
		return;
	clean = summed && bitmap_empty(wi->stale, wi->nr_regions) &&
		bitmap_empty(wi->unclean, wi->nr_regions);
	spin_lock_irq(&members->set->lock);
	/* A single copy differs from no other. The next primary must only doubt its sums. */
	if (!clean && wi->sums->on && dstb_map_most(&members->set->map) == 1) {
		wi->sums->state.rescued = true;
		clean = true;
	}
	clean = clean && dstb_core_stop(members->set->core);
	spin_unlock_irq(&members->set->lock);
	if (!clean)
		return;
	/* The votes may change for the time in which it is stopped. */
	do {
		propose(members);
		dstb_store_records(members);
	} while (count_stored(members));
}
