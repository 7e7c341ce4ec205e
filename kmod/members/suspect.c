// SPDX-License-Identifier: GPL-2.0
/*
 * Commits the suspect marks of the resync's worker, and decides whether the disk of a node may be
 * forgotten.
 */
#include "lib/wait.h"
#include "members/members.h"

#define SEARCH_WAIT	(60 * HZ)

struct call {
	struct dstb_members *members;
	u32 nr;
	u8 flags;
	bool done;
};

static void commit_suspect_fn(void *arg)
{
	struct call *call = arg;
	struct dstb_members *members = call->members;
	struct dstb_node_set *set = members->set;
	struct dstb_extent entry;

	if (!dstb_commit_may_amend(members))
		return;
	scoped_guard(spinlock_irq, &set->lock) {
		if (set->client.dead || !dstb_core_may_switch(set->core))
			return;
		dstb_map_get(&set->map, call->nr, &entry);
		entry.flags = (entry.flags & ~DSTB_SUSPECT_FLAGS) | call->flags;
		dstb_map_io_touch(members, call->nr);
		dstb_map_set(&set->map, call->nr, &entry);
		dstb_core_new_map(set->core);
		dstb_nodes_publish(set);
	}
	dstb_map_io_changed(members, false);
	call->done = dstb_commit(members);
}

/* For struct dstb_sync_ops. */
bool dstb_member_commit_suspect(struct dstb_node_set *set, u32 extent, u8 flags)
{
	struct call call = { dstb_members_of(set), extent, flags };

	dstb_meta_call(set->meta_wq, commit_suspect_fn, &call);
	return call.done;
}

/*
 * Lets a region change without its outdated holders. No election may choose a holder that misses
 * the change, and that holder must get the region when it returns.
 */
static void commit_bit_fn(void *arg)
{
	struct call *call = arg;
	struct dstb_write_intent *wi = call->members->wi;
	struct dstb_node_set *set = wi->set;
	u32 i;

	if (!dstb_commit(call->members))
		return;
	set_bit(call->nr, wi->bits);
	dstb_missed_set(wi, call->nr);
	dstb_bitmap_mark(wi, call->nr);
	if (!dstb_bitmap_write(wi) || dstb_bitmap_is_bad(wi, call->nr))
		return;
	guard(spinlock_irq)(&set->lock);
	call->done = dstb_core_may_equalize(set->core);
	for (i = 0; call->done && i < set->nr_data; i++)
		dstb_core_skip(set->core, i);
	dstb_nodes_publish(set);
}

/* For struct dstb_sync_ops. */
bool dstb_member_commit_bit(struct dstb_node_set *set, u32 nr)
{
	struct call call = { dstb_members_of(set), nr };

	dstb_meta_call(set->meta_wq, commit_bit_fn, &call);
	return call.done;
}

/* Like dstb_node_forget_cost(), for the layers that know only the node. */
enum dstb_forget_cost dstb_member_forget_cost(const struct dstb_node *node, bool unverified)
{
	return dstb_node_forget_cost(dstb_members_of(node->set)->wi, node, unverified);
}

/*
 * Tries to verify the suspect extents that block the removal of a node. Sleeps. The worker must not
 * be paused.
 */
void dstb_member_verify(const struct dstb_node *node)
{
	struct dstb_sync *sync = dstb_members_of(node->set)->sync;
	unsigned long end = jiffies + SEARCH_WAIT;
	int nr;

	/* A copier whose read has failed marks the extent only after finding the sector. */
	while (sync && (nr = atomic_read_acquire(&sync->searches)) && time_before(jiffies, end) &&
	       !dstb_member_forget_cost(node, true))
		dstb_wait_var(&sync->searches, atomic_read(&sync->searches) != nr, TASK_IDLE,
			      dstb_time_left(end));
	if (dstb_member_forget_cost(node, true) == DSTB_COST_SECTORS)
		dstb_verify_now(sync, node);
}

/* Refuses to give up the last copy in sync of some data. Returns -EBUSY. Any context. */
int dstb_member_refuse_last(const struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	const struct dstb_node *other;
	u32 i;

	guard(rcu)();
	for (i = 0; (other = dstb_nodes_at(node->set, i)); i++)
		if (dstb_node_is_async_copy(other))
			return dstb_advise(errmsg, -EBUSY, DST_ADVICE_CATCH_UP,
					   "node %u is the last one that has all data: node %u is an asynchronous copy",
					   node->number, other->number);
	return dstb_advise(errmsg, -EBUSY, DST_ADVICE_STATUS,
			   "node %u is the last one that has all data", node->number);
}

/**
 * dstb_member_check_forget() - refuse a command that could lose data with the disk of a node
 * @node:	the node
 * @unverified:	as for dstb_node_forget_cost()
 * @errmsg:	gets the error message; may be NULL
 *
 * Context: process.
 * Return: 0 or -EBUSY.
 */
int dstb_member_check_forget(const struct dstb_node *node, bool unverified,
			     struct dstb_errmsg *errmsg)
{
	enum dstb_forget_cost cost = dstb_member_forget_cost(node, unverified);

	if (cost == DSTB_COST_NONE)
		return 0;
	if (cost == DSTB_COST_SECTORS)
		return dstb_advise(errmsg, -EBUSY, DST_ADVICE_ONLY_VERSION,
				   "node %u may have the only good version of some sectors",
				   node->number);
	if (dstb_node_in_sync(node))
		return dstb_member_refuse_last(node, errmsg);
	return dstb_advise(errmsg, -EBUSY, DST_ADVICE_ONLY_COPY,
			   "node %u may have the last copy of some data: no copy in sync is connected",
			   node->number);
}
