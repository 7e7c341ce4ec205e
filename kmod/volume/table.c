// SPDX-License-Identifier: GPL-2.0
/*
 * The part of a change (change.c) in which one node joins or leaves the table. docs/dev/recovery.md
 * explains why a crash in between can't cause a split brain.
 */
#include "volume/volume.h"

/* Numbers are reused as late as possible, so that old commands and metrics meet no other node. */
u32 dstb_table_free_number(const struct dstb_volume *vol)
{
	u32 number = vol->members.super->next_number, i;

	for (i = 0; i < DSTB_MAX_NODES && dstb_nodes_find(&vol->set, number); i++)
		number = (number + 1) % DSTB_MAX_NODES;
	return number;
}

/* The volume can't be frozen while requests wait for a disconnected node. */
static int check_no_waiting(const struct dstb_change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		const struct dstb_node *node = set->nodes[i];

		if (node == c->leaves || !dstb_node_is_awaited(node) ||
		    dstb_node_is_ready(node))
			continue;
		return dstb_error(c->errmsg, -EAGAIN,
				  "node %u is %s, and requests wait for it. Try again when it is in-sync or outdated",
				  node->number, dstb_node_state_name(READ_ONCE(node->state)));
	}
	return 0;
}

static int check_joining(const struct dstb_change *c)
{
	const struct dstb_node_set *set = &c->vol->set;

	if (set->nr_nodes == DSTB_MAX_NODES)
		return dstb_error(c->errmsg, -E2BIG,
				  "volume '%s' already has the maximum of %u nodes",
				  set->client.name, set->nr_nodes);
	return dstb_failover_check_node(c->vol, &c->joins->ep->at, c->errmsg);
}

static int check_leaving(const struct dstb_change *c)
{
	if (!c->leaves->config.witness && c->vol->set.nr_data == 1)
		return dstb_error(c->errmsg, -EBUSY,
				  "node %u is the only one with data. Replace it, or add another node first",
				  c->leaves->number);
	return dstb_node_check_not_last_holder(c->leaves, c->errmsg) ?:
	       dstb_failover_check_removal(c->vol, c->errmsg);
}

/* For dstb_change_check(). */
int dstb_table_check(const struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;

	/* After a rescue without a quorum, removing the abandoned nodes restores the quorum. */
	if (READ_ONCE(set->core->forced) &&
	    !(c->leaves && dstb_node_has_mark(c->leaves, DSTB_MARK_ABANDONED)))
		return dstb_error(c->errmsg, -EAGAIN,
				  "volume '%s' has no quorum. First bring a missing node back, or replace it",
				  set->client.name);
	return (c->joins ? check_joining(c) : check_leaving(c)) ?: check_no_waiting(c) ?:
	       dstb_commit_check_votes(set, c->leaves, c->errmsg);
}

/* Commits all that is pending, and makes the last checks. On the meta_wq, in a freeze. */
int dstb_table_prepare(struct dstb_change *c)
{
	struct dstb_volume *vol = c->vol;
	int err;

	/* A write to a single copy has no bit that would cover it when it gets a second one. */
	if (c->joins && c->map && dstb_map_fewest(&vol->set.map) == 1 &&
	    !dstb_write_intent_flush(&vol->wi, NULL))
		return dstb_error(c->errmsg, -EIO, "a node can't be flushed. Nothing was changed");
	err = dstb_commit_before_change(&vol->members, c->leaves, c->errmsg);
	if (!err && c->joins && vol->damage.lost.nr > dstb_disk_max_lost(vol->set.nr_nodes + 1))
		err = dstb_error(c->errmsg, -ENOSPC,
				 "the superblock has no room for another node. First write some of the lost sectors");
	/* Another copy may have failed since the command began. */
	if (!err && c->leaves && !c->effect->accept_loss)
		err = dstb_member_check_forget(c->leaves, true, c->errmsg);
	return err;
}

/* On the meta_wq, in a freeze, with nodes_lock and set->lock. Makes a record. */
void dstb_table_add(struct dstb_change *c)
{
	struct dstb_node *node = c->joins;
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;
	struct dstb_super_node *entry = &super->nodes[node->index];
	u32 i;

	super->next_number = (node->number + 1) % DSTB_MAX_NODES;
	for (i = vol->set.nr_nodes; i > node->index; i--) {
		WRITE_ONCE(vol->set.nodes[i], vol->set.nodes[i - 1]);
		WRITE_ONCE(vol->set.nodes[i]->index, i);
		super->nodes[i] = super->nodes[i - 1];
	}
	dstb_super_fill_node(entry, node);
	/* Publish the initialized node. Pairs with dstb_nodes_at(). */
	smp_store_release(&vol->set.nodes[node->index], node);
	/* Raise the count only when the pointer is visible. */
	smp_store_release(&vol->set.nr_nodes, vol->set.nr_nodes + 1);
	dstb_core_add(vol->set.core, node->index, dstb_disk_id(entry->uuid), node->config.witness);
	vol->set.core->record.entries[node->index].machine = node->disk.machine;
	dstb_member_add_to_table(node);
}

/* Context as dstb_table_add(). The node is suspended and closed, so it causes no more events. */
void dstb_table_remove(struct dstb_change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;
	u32 i;

	for (i = c->leaves->index; i + 1 < vol->set.nr_nodes; i++) {
		WRITE_ONCE(vol->set.nodes[i], vol->set.nodes[i + 1]);
		WRITE_ONCE(vol->set.nodes[i]->index, i);
		super->nodes[i] = super->nodes[i + 1];
	}
	memset(&super->nodes[i], 0, sizeof(super->nodes[i]));
	/* Lower the count before the pointer is cleared. Pairs with dstb_nodes_at(). */
	smp_store_release(&vol->set.nr_nodes, i);
	WRITE_ONCE(vol->set.nodes[i], NULL);
	dstb_core_remove(vol->set.core, c->leaves->index);
	c->leaves->ep->node = NULL;
}
