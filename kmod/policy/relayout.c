// SPDX-License-Identifier: GPL-2.0
/*
 * Changes the layout of a running volume: adds a node, removes a node, uses larger nodes, or uses
 * other parameters. No data may move. Only larger nodes may change the size of the volume.
 */
#include <linux/blkdev.h>
#include <linux/mutex.h>
#include <linux/rcupdate.h>
#include <linux/string.h>

#include "policy/policy.h"

#define NO_NODE		U32_MAX

enum change { ADD_REMOVE, RESIZE, PARAMS };

/*
 * Returns true if @a, without its leg on @node, equals @b. @b does not have @node, so the nodes
 * after it have an index that is one lower there. With NO_NODE, all legs must be equal.
 */
static bool same_legs(const struct dstb_placement *a, const struct dstb_placement *b, u32 node)
{
	u32 i, k = 0;

	for (i = 0; i < a->nr_legs; i++) {
		const struct dstb_leg_addr *leg = &a->legs[i];
		u32 index = leg->node > node ? leg->node - 1 : leg->node;

		if (leg->node == node)
			continue;
		if (k == b->nr_legs || b->legs[k].sector != leg->sector || b->legs[k].node != index)
			return false;
		k++;
	}
	return k == b->nr_legs;
}

/* Checks that @other places each sample of @map in the same way, apart from the copy on @node. */
static noinline_for_stack int check_samples(struct dstb_mapping *map, struct dstb_mapping *other,
					    const struct dstb_policy_ops *ops, u32 node,
					    struct netlink_ext_ack *extack)
{
	u32 block = map->layout.block_size >> SECTOR_SHIFT, i;
	struct dstb_placement a, b;
	bool same = true;
	u64 sector;

	for (i = 0; same && i < DSTB_MAPPING_SAMPLES; i++) {
		sector = dstb_mapping_sample(&map->layout, i);
		rcu_read_lock();
		same = !dstb_place_ask(map, ops, sector, block, &a) &&
		       !dstb_place_ask(other, ops, sector, block, &b) && same_legs(&a, &b, node);
		rcu_read_unlock();
	}
	if (same)
		return 0;
	return dstb_error(extack, -EOPNOTSUPP, "policy '%s' would move sector %llu",
			  map->policy_name, sector);
}

static int check_resize(struct dstb_mapping *map, struct dstb_mapping *draft,
			const struct dstb_policy_ops *ops, struct netlink_ext_ack *extack)
{
	if (draft->layout.capacity <= map->layout.capacity)
		return dstb_error(extack, -ENOSPC, "policy '%s' does not use the additional space",
				  map->policy_name);
	return check_samples(map, draft, ops, NO_NODE, extack);
}

static int check_add_remove(struct dstb_mapping *map, struct dstb_mapping *draft,
			    const struct dstb_policy_ops *ops, u32 node,
			    struct netlink_ext_ack *extack)
{
	bool add = draft->layout.nr_nodes > map->layout.nr_nodes;
	struct dstb_mapping *more = add ? draft : map, *fewer = add ? map : draft;

	if (more->layout.copies != fewer->layout.copies + 1)
		return dstb_error(extack, -EOPNOTSUPP,
				  "policy '%s' does not keep a copy on each node: sectors would have to move",
				  map->policy_name);
	if (draft->layout.capacity < map->layout.capacity)
		return dstb_error(extack, -ENOSPC,
				  "the new disk is too small: it has room for %llu sectors, the volume needs %llu",
				  draft->layout.capacity, map->layout.capacity);
	if (draft->layout.capacity > map->layout.capacity)
		return dstb_error(extack, -EOPNOTSUPP,
				  "without this node, the size of the volume would change to %llu sectors from %llu",
				  draft->layout.capacity, map->layout.capacity);
	return check_samples(more, fewer, ops, node, extack);
}

static int check_params(struct dstb_mapping *map, struct dstb_mapping *draft,
			const struct dstb_policy_ops *ops, struct netlink_ext_ack *extack)
{
	if (draft->layout.capacity != map->layout.capacity ||
	    draft->layout.copies != map->layout.copies || draft->layout.run != map->layout.run)
		return dstb_error(extack, -EOPNOTSUPP,
				  "with these parameters, policy '%s' would move data. Only a new volume can have them",
				  map->policy_name);
	return check_samples(map, draft, ops, NO_NODE, extack);
}

/* Asks the policy for the layout of @draft, and checks it. Returns @draft, or frees it. */
static struct dstb_mapping *complete_draft(struct dstb_mapping *map, struct dstb_mapping *draft,
					   enum change change, u32 node,
					   struct netlink_ext_ack *extack)
{
	struct dstb_policy_use use;
	char why[DSTB_REASON_LEN];
	bool found;
	int err;

	mutex_lock(&dstb_policy_lock);
	found = !dstb_mapping_lost(map) && dstb_policy_use(map->policy_name, &use);
	draft->generation = map->generation;
	mutex_unlock(&dstb_policy_lock);
	if (found) {
		err = dstb_mapping_prepare(draft, use.policy->ops, why);
		if (err)
			dstb_set_error_msg(extack, "%s", why);
		else if (change == PARAMS)
			err = check_params(map, draft, use.policy->ops, extack);
		else if (change == RESIZE)
			err = check_resize(map, draft, use.policy->ops, extack);
		else
			err = check_add_remove(map, draft, use.policy->ops, node, extack);
		dstb_policy_unuse(&use);
	} else {
		err = dstb_error(extack, -EAGAIN, "policy '%s' is not loaded", map->policy_name);
	}
	if (!err)
		return draft;
	dstb_mapping_free_draft(draft);
	return ERR_PTR(err);
}

/**
 * dstb_mapping_draft() - compute and check the layout for changed nodes
 * @map:	the current mapping
 * @nodes:	the nodes after the change
 * @nr:		number of @nodes: one more or one less than now, or the same for a resize
 * @node:	index of the node that is added or removed
 * @extack:	gets the error message
 *
 * Does not call init() again, because the volume stays the same.
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: a draft for dstb_mapping_switch(), or an ERR_PTR. dstb_mapping_free_draft() frees it.
 */
struct dstb_mapping *dstb_mapping_draft(struct dstb_mapping *map,
					const struct dstb_layout_node *nodes, u32 nr, u32 node,
					struct netlink_ext_ack *extack)
{
	struct dstb_mapping *draft = dstb_mapping_scratch(map);

	if (!draft)
		return ERR_PTR(-ENOMEM);
	memset(draft->nodes, 0, DSTB_MAX_NODES * sizeof(*draft->nodes));
	memcpy(draft->nodes, nodes, nr * sizeof(*nodes));
	draft->layout.nr_nodes = nr;
	return complete_draft(map, draft, nr == map->layout.nr_nodes ? RESIZE : ADD_REMOVE, node,
			      extack);
}

/**
 * dstb_mapping_draft_params() - compute and check the layout for other parameters
 * @map:	the current mapping
 * @params:	all parameters after the change
 * @nr:		their number, up to DSTB_MAX_PARAMS
 * @extack:	gets the error message
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: as dstb_mapping_draft().
 */
struct dstb_mapping *dstb_mapping_draft_params(struct dstb_mapping *map,
					       const struct dstb_param *params, u32 nr,
					       struct netlink_ext_ack *extack)
{
	struct dstb_mapping *draft = dstb_mapping_scratch(map);
	u32 i;

	if (!draft)
		return ERR_PTR(-ENOMEM);
	/* layout() must see what it would see at the next assembly. */
	for (i = 0; i < map->layout.nr_nodes; i++)
		draft->nodes[i].value = 0;
	draft->nr_params = nr;
	memcpy(draft->params, params, nr * sizeof(*params));
	return complete_draft(map, draft, PARAMS, NO_NODE, extack);
}

/**
 * dstb_mapping_switch_begin() - keep the policy attached until dstb_mapping_switch_end()
 * @map:	the mapping, which must be idle
 * @draft:	from dstb_mapping_draft()
 * @extack:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0 with dstb_policy_lock held; -EAGAIN if the policy was detached since it made @draft.
 */
int dstb_mapping_switch_begin(const struct dstb_mapping *map, const struct dstb_mapping *draft,
			      struct netlink_ext_ack *extack)
{
	mutex_lock(&dstb_policy_lock);
	/* While the policy is lost, reattach() may use the layout without the lock. */
	if (!dstb_mapping_lost(map) && map->generation == draft->generation)
		return 0;
	mutex_unlock(&dstb_policy_lock);
	return dstb_error(extack, -EAGAIN, "policy '%s' was unloaded meanwhile", map->policy_name);
}

/**
 * dstb_mapping_switch() - make a draft the layout of a mapping
 * @map:	the mapping
 * @draft:	the draft that dstb_mapping_switch_begin() has accepted
 *
 * Context: after dstb_mapping_switch_begin(). Does not sleep.
 */
void dstb_mapping_switch(struct dstb_mapping *map, const struct dstb_mapping *draft)
{
	map->layout = draft->layout;
	map->nr_params = draft->nr_params;
	memcpy(map->params, draft->params, sizeof(map->params));
	memcpy(map->nodes, draft->nodes, DSTB_MAX_NODES * sizeof(*map->nodes));
	memcpy(map->fingerprint, draft->fingerprint, sizeof(map->fingerprint));
}

/**
 * dstb_mapping_switch_end() - release the lock that dstb_mapping_switch_begin() took
 *
 * Context: process.
 */
void dstb_mapping_switch_end(void)
{
	mutex_unlock(&dstb_policy_lock);
}
