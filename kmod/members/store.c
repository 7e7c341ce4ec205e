// SPDX-License-Identifier: GPL-2.0
/*
 * Each node has a worker that stores its records, one at a time: first the map, and then both
 * superblocks. The meta_wq prepares each of them.
 *
 * A commit does not wait for the uninvolved nodes of a switch, nor for a node that was given up as
 * slow, unless it needs their votes. Their workers get copies of all that they write. A node that
 * is still busy skips records, and gets the latest one when it is done.
 */
#include <linux/slab.h>

#include "members/members.h"

#define RETRY	HZ	/* delay after a failed write */

/* Returns true if a node is behind the latest record. Needs set->lock. */
static bool lacks_record(const struct dstb_node *node)
{
	const struct dstb_member *m = &node->set->core->members[node->index];

	return dstb_gen_before(m->gen, node->set->core->record.gen) && !(m->marks & DSTB_MARK_SENT);
}

/* ---- the worker of a node ---- */

static blk_status_t write_record(struct dstb_node *node)
{
	struct dstb_meta_io *super = &node->life->store.super;
	blk_status_t status;

	/* Beside the map, so that a first write waits no longer. */
	dstb_super_check_begin(node);
	status = dstb_map_io_write(node);
	dstb_super_check_wait(node);
	if (!status) {
		dstb_super_write(super);
		dstb_map_io_stored(node, !super->status);
	}
	if (super->buf != dstb_members_of(node->set)->super_bufs)
		kfree(super->buf);
	return status ?: super->status;
}

static void report(struct dstb_node *node)
{
	const struct dstb_store *store = &node->life->store;
	struct dstb_node_set *set = node->set;

	spin_lock_irq(&set->lock);
	dstb_core_end_write(set->core, node->index, store->what, store->gen, !store->status);
	spin_unlock_irq(&set->lock);
	if (!store->status)
		return;
	dstb_node_error(node, store->status, "writing the superblock");
	if (dstb_node_is_up(node) && READ_ONCE(set->started))
		dstb_meta_later(&dstb_members_of(set)->commit_work, RETRY);
}

static void store_fn(void *arg)
{
	struct dstb_node *node = arg;
	struct dstb_store *store = &node->life->store;
	struct dstb_node_set *set = node->set;

	if (store->what == DSTB_WRITE_RECORD)
		store->status = store->status ?: write_record(node);
	else if (store->what == DSTB_WRITE_PROMISE)
		store->status = dstb_super_promise(node);
	else
		dstb_map_io_write(node); /* after a failure, the next record tries again */
	if (store->what)
		report(node);
	spin_lock_irq(&set->lock);
	/* A commit may have skipped the node while it was busy. */
	if (!store->status && !store->borrows && lacks_record(node))
		dstb_nodes_kick_commit(set);
	WRITE_ONCE(store->busy, false);
	spin_unlock_irq(&set->lock);
	smp_mb(); /* end, then wake */
	wake_up_var(dstb_members_of(set));
}

/* ---- in the context of dstb_commit() ---- */

/* Returns true if a commit waits for a node even if it has a quorum. Needs set->lock. */
static bool is_awaited(const struct dstb_node *node)
{
	if (dstb_node_is_slow(node) && !dstb_node_is_awaited(node) &&
	    !dstb_node_is_write_behind(node))
		return false;
	return !node->set->core->members[node->index].uninvolved;
}

/* Reserves the worker of a node that is not busy. Needs set->lock. */
static void reserve(struct dstb_node *node, enum dstb_write what)
{
	struct dstb_store *store = &node->life->store;

	WRITE_ONCE(store->busy, true);
	store->what = what;
	store->gen = node->set->core->record.gen;
	store->status = BLK_STS_OK;
	store->borrows = what == DSTB_WRITE_PROMISE || (what && is_awaited(node));
}

static void start_record(struct dstb_node *node, blk_status_t status)
{
	struct dstb_store *store = &node->life->store;

	store->status = status;
	if (!status) {
		store->super = dstb_super_encode(node, dstb_map_io_plan(node));
		store->borrows = store->borrows || !dstb_map_io_copy(node);
	}
	dstb_meta_now(&store->work);
	if (store->super.buf == dstb_members_of(node->set)->super_bufs)
		dstb_store_drain(node);
}

/* Starts to write the latest record to the nodes in @mios. */
static void start_records(struct dstb_members *members, struct dstb_meta_io *mios, u32 nr)
{
	u32 i;

	for (i = 0; i < nr; i++) {
		mios[i].status = BLK_STS_OK;
		/* Either side of the map may count. Rewriting the superblock settles which one. */
		if (mios[i].node->disk.map.unsure)
			mios[i].status = dstb_super_promise(mios[i].node);
	}
	dstb_description_encode(members);
	for (i = 0; i < nr; i++)
		start_record(mios[i].node, mios[i].status);
}

/* Returns what node @i needs. A round writes to each node only once. Needs set->lock. */
static enum dstb_write find_due(struct dstb_node_set *set, u32 i, const unsigned long *started)
{
	if (test_bit(i, started) || READ_ONCE(set->client.dead))
		return DSTB_WRITE_NOTHING;
	return dstb_core_begin_write(set->core, i);
}

/* Starts the workers that are free, and have something to write. Adds them to @started. */
static void start_due(struct dstb_members *members, unsigned long *started)
{
	struct dstb_node_set *set = members->set;
	struct dstb_node *node;
	enum dstb_write what;
	u32 nr = 0, i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_nodes; i++) {
		node = set->nodes[i];
		what = find_due(set, i, started);
		if (!what || node->life->store.busy)
			continue;
		__set_bit(i, started);
		reserve(node, what);
		if (what == DSTB_WRITE_RECORD)
			set->mios[nr++].node = node;
		else
			dstb_meta_now(&node->life->store.work);
	}
	spin_unlock_irq(&set->lock);
	if (nr)
		start_records(members, set->mios, nr);
}

enum step { STEP_WAIT, STEP_START, STEP_END };

static enum step next_step(struct dstb_node_set *set, const unsigned long *started)
{
	bool must_wait = false, may_help = false, due, votes;
	const struct dstb_store *store;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_nodes; i++) {
		store = &set->nodes[i]->life->store;
		due = find_due(set, i, started);
		if (due && !store->busy)
			return STEP_START;
		if (!store->busy)
			continue;
		votes = due || (store->what && dstb_node_is_up(set->nodes[i]));
		must_wait |= store->borrows || (votes && is_awaited(set->nodes[i]));
		may_help |= votes;
	}
	return must_wait || (may_help && !dstb_core_is_stored(set->core)) ? STEP_WAIT : STEP_END;
}

static bool has_progress(struct dstb_node_set *set, const unsigned long *started)
{
	const struct dstb_store *store;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for_each_set_bit(i, started, set->nr_nodes) {
		store = &set->nodes[i]->life->store;
		if (!store->busy && (!store->status || !dstb_node_is_up(set->nodes[i])))
			return true;
	}
	return false;
}

/**
 * dstb_store_records() - write the superblocks of one round of a commit
 * @members:	the membership of the volume
 *
 * Context: that of dstb_commit().
 * Return: true if a node has stored its superblock, or has left.
 */
bool dstb_store_records(struct dstb_members *members)
{
	DECLARE_BITMAP(started, DSTB_MAX_NODES) = {};
	struct dstb_node_set *set = members->set;
	enum step step = next_step(set, started);
	bool is_new = step != STEP_END && set->core->phase != DSTB_COMMITTED;

	if (is_new)
		dstb_fault_wait(&set->faults, &set->faults.commit_before_ms);
	while (step != STEP_END) {
		start_due(members, started);
		dstb_wait_var(members, (step = next_step(set, started)) != STEP_WAIT, TASK_IDLE,
			      MAX_SCHEDULE_TIMEOUT);
	}
	if (is_new)
		dstb_fault_wait(&set->faults, &set->faults.commit_after_ms);
	return has_progress(set, started);
}

/* Returns false if the node is busy. */
static bool start_refresh(struct dstb_node *node)
{
	struct dstb_store *store = &node->life->store;

	scoped_guard(spinlock_irq, &node->set->lock) {
		if (store->busy || !dstb_node_is_ready(node) || lacks_record(node))
			return !store->busy;
		reserve(node, DSTB_WRITE_NOTHING);
	}
	store->borrows = dstb_map_io_plan_refresh(node) && !dstb_map_io_copy(node);
	dstb_meta_now(&store->work);
	return true;
}

/* Begins to give both sides of each disk the latest map. @arg is the membership of the volume. */
void dstb_store_refresh(void *arg)
{
	struct dstb_members *members = arg;
	struct dstb_node_set *set = members->set;
	u32 i;

	for (i = 0; i < set->nr_nodes && !READ_ONCE(set->client.dead); i++)
		if (!start_refresh(set->nodes[i]))
			dstb_meta_later(&members->map_io.work, HZ);
	for (i = 0; i < set->nr_nodes; i++)
		if (set->nodes[i]->life->store.borrows)
			dstb_store_drain(set->nodes[i]);
}

/* Waits for the workers of all nodes. Call this before their table changes. */
void dstb_store_drain_all(struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_nodes; i++)
		dstb_store_drain(set->nodes[i]);
}

/* Prepares the worker of a new node. */
void dstb_store_init(struct dstb_node *node)
{
	dstb_meta_work_init(&node->life->store.work, node->set->store_wq, store_fn, node);
}
