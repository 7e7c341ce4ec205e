// SPDX-License-Identifier: GPL-2.0
/*
 * Adds a node to a running volume, or removes one. docs/dev/recovery.md explains why a crash in
 * between can't cause a split brain.
 *
 * The steps that can fail come first: opening and inspecting the new disk, asking the policy, and
 * allocating memory. Then requests and resync are paused. The table of nodes and the mapping are
 * switched on the meta_wq, under control_lock, nodes_lock and set->lock. A commit records the new
 * table. If it finds no quorum, requests wait for one, as with any other commit.
 *
 * A new disk is erased and admitted only after the switch. A node that is removed is given up and
 * closed before the switch, and freed an RCU grace period after it. A disk that is not a member is
 * inspected outside the meta_wq, which must not wait if that disk hangs.
 *
 * Both commands hold the control_lock for as long as the disks take. Adding can be interrupted. It
 * runs in the netlink handler, which blocks the registration of generic netlink families. Removing
 * runs in a worker.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/netlink.h>
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

/* The addition or removal of one node. */
struct change {
	struct dstb_volume *vol;
	struct dstb_node *node;
	u32 index;
	bool add;
	bool overwrite;			/* accept a disk that is not blank */
	struct dstb_mapping *draft;	/* the new mapping; NULL for a witness */
	struct dstb_io_pools pools;	/* the new request pools; after the switch, the old ones */
	struct queue_limits old;	/* restored if the switch fails */
	struct netlink_ext_ack *extack;
	int err;			/* result of switch_fn() */
};

/* ---- preparing ---- */

/* The wait is interruptible, because another command may be waiting for a disk. */
static int begin_change(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	if (!mutex_lock_interruptible(&vol->control_lock))
		return 0;
	return dstb_error(extack, -EINTR, "interrupted while another command was under way");
}

static int check_volume(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	bool quorum;

	if (!READ_ONCE(vol->set.started) || READ_ONCE(vol->set.client.dead))
		return dstb_error(extack, -EBUSY, "volume '%s' is fenced, or not in service",
				  vol->set.client.name);
	if (test_bit(0, &vol->set.map.faulted))
		return dstb_error(extack, -EBUSY, "volume '%s' is faulted", vol->set.client.name);
	spin_lock_irq(&vol->path.lock);
	quorum = vol->path.quorum && !vol->set.core->forced;
	spin_unlock_irq(&vol->path.lock);
	if (!quorum)
		return dstb_error(extack, -EAGAIN, "volume '%s' has no quorum",
				  vol->set.client.name);
	return 0;
}

/* The volume can't be frozen while requests wait for a disconnected node. */
static int check_no_waiting(const struct change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		const struct dstb_node *node = set->nodes[i];

		if (node == c->node || READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED ||
		    READ_ONCE(node->ready))
			continue;
		return dstb_error(c->extack, -EAGAIN,
				  "node %u is %s, and requests wait for it. Try again when it is in-sync or outdated",
				  i, dstb_node_state_name(READ_ONCE(node->state)));
	}
	return 0;
}

/* Asks the policy for the mapping after the change, and allocates request pools for it. */
static int draft_mapping(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	struct dstb_layout_node *nodes;
	u32 i, nr = 0;
	int err;

	nodes = kcalloc(set->nr_data + 1, sizeof(*nodes), GFP_KERNEL);
	if (!nodes)
		return -ENOMEM;
	for (i = 0; i < set->nr_data; i++)
		if (set->nodes[i] != c->node)
			nodes[nr++] = dstb_node_layout(set->nodes[i]);
	if (c->add)
		nodes[nr++] = dstb_node_layout(c->node);
	c->draft = dstb_mapping_draft(&set->map, nodes, nr, c->index, c->extack);
	kfree(nodes);
	if (!IS_ERR(c->draft))
		return dstb_io_pools_create(&c->pools, c->draft->layout.copies, nr);
	err = PTR_ERR(c->draft);
	c->draft = NULL;
	return err;
}

static void end_change(struct change *c)
{
	mutex_unlock(&c->vol->control_lock);
	dstb_mapping_free_draft(c->draft);
	dstb_io_pools_free(&c->pools);
}

/* ---- switching the table ---- */

static void table_add(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;
	struct dstb_super_node *entry = &super->nodes[c->index];
	u32 i;

	for (i = vol->set.nr_nodes; i > c->index; i--) {
		WRITE_ONCE(vol->set.nodes[i], vol->set.nodes[i - 1]);
		WRITE_ONCE(vol->set.nodes[i]->index, i);
		super->nodes[i] = super->nodes[i - 1];
	}
	dstb_super_fill_node(entry, c->node);
	/* Publish the initialized node. Pairs with dstb_nodes_at(). */
	smp_store_release(&vol->set.nodes[c->index], c->node);
	/* Raise the count only when the pointer is visible. */
	smp_store_release(&vol->set.nr_nodes, vol->set.nr_nodes + 1);
	dstb_core_add(vol->set.core, c->index, dstb_disk_id(entry->uuid), c->node->config.witness);
}

static void table_remove(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;
	u32 i;

	for (i = c->index; i + 1 < vol->set.nr_nodes; i++) {
		WRITE_ONCE(vol->set.nodes[i], vol->set.nodes[i + 1]);
		WRITE_ONCE(vol->set.nodes[i]->index, i);
		super->nodes[i] = super->nodes[i + 1];
	}
	memset(&super->nodes[i], 0, sizeof(super->nodes[i]));
	/* Lower the count before the pointer is cleared. Pairs with dstb_nodes_at(). */
	smp_store_release(&vol->set.nr_nodes, i);
	WRITE_ONCE(vol->set.nodes[i], NULL);
	dstb_core_remove(vol->set.core, c->index);
}

static void change_table(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;

	WRITE_ONCE(vol->table, vol->table + 1);
	spin_lock_irq(&vol->set.lock);
	if (c->add)
		table_add(c);
	else
		table_remove(c);
	if (c->draft) {
		dstb_mapping_switch(&vol->set.map, c->draft);
		vol->set.nr_data += c->add ? 1 : -1;
	}
	spin_unlock_irq(&vol->set.lock);
	if (!c->draft)
		return;
	memcpy(super->fingerprint, vol->set.map.fingerprint, sizeof(super->fingerprint));
	swap(vol->path.pools, c->pools);
	if (c->add)
		dstb_node_update_depth(c->node);
}

static void switch_fn(void *arg)
{
	struct change *c = arg;
	struct dstb_volume *vol = c->vol;

	c->err = dstb_commit_before_change(&vol->members, c->add ? NULL : c->node, c->extack);
	if (c->err && !READ_ONCE(vol->set.client.dead))
		return;
	mutex_lock(&vol->set.nodes_lock);
	/* Checked under nodes_lock, so that a later volume_kill() sees the new table. */
	if (READ_ONCE(vol->set.client.dead)) {
		c->err = dstb_error(c->extack, -EBUSY, "volume '%s' is fenced, or being stopped",
				    vol->set.client.name);
	} else if (c->draft) {
		c->err = dstb_mapping_switch_begin(&vol->set.map, c->draft, c->extack);
	}
	if (!c->err) {
		change_table(c);
		if (c->draft)
			dstb_mapping_switch_end();
	}
	mutex_unlock(&vol->set.nodes_lock);
	if (!c->err)
		dstb_commit(&vol->members);
}

static int switch_over(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	bool limits = c->add && c->draft;
	unsigned int noio;
	const char *what;
	int err;

	err = dstb_volume_freeze(vol, &what);
	if (err == -EINTR)
		return dstb_error(c->extack, err, "interrupted, nothing was changed");
	if (err)
		return dstb_error(c->extack, err,
				  "timed out waiting for %s, nothing was changed. Try again", what);
	/* Memory reclaim must not write to the frozen volume. */
	noio = memalloc_noio_save();
	if (limits)
		err = dstb_limits_add(vol, c->node, &c->old);
	if (err) {
		dstb_set_error_msg(c->extack,
				   "the queue limits of the new disk don't fit the volume (error %d)",
				   -err);
	} else {
		dstb_meta_call(&vol->set.meta_wq, switch_fn, c);
		err = c->err;
		if (err && limits)
			dstb_limits_set(vol, &c->old);
	}
	if (!err && !c->add)
		dstb_resync_drop_repairs(vol->members.sync, c->node);
	dstb_volume_thaw(vol);
	memalloc_noio_restore(noio);
	if (err)
		return err;
	dstb_volume_changed();
	dstb_volume_update(vol);
	return 0;
}

/* ---- adding ---- */

static int inspect_disk(struct change *c)
{
	int err = dstb_check_new_disk(c->node, c->overwrite, c->extack);

	if (err || dstb_node_is_inspected(c->node))
		return err;
	err = dstb_super_test_write(c->node);
	if (err)
		dstb_set_error_msg(c->extack, "the new disk can't be written (error %d)", -err);
	return err;
}

/* Runs on the meta_wq. The node is a member now, even if this fails, so its disk may be erased. */
static void admit_fn(void *arg)
{
	struct change *c = arg;
	int err;

	if (READ_ONCE(c->vol->set.client.dead))
		return;
	err = dstb_super_wipe(c->node);
	if (err)
		dstb_join_failed(c->node, err);
	else
		dstb_admit_added(c->node);
}

/* Never ends the session of another writer, even if the volume was taken over. */
static int attach_node(struct change *c)
{
	struct dstb_node *node = c->node;
	int err;

	err = dstb_node_open(node, c->overwrite ? DSTB_OPEN_IF_FREE : DSTB_OPEN_INSPECT,
			     c->extack);
	if (!err && !node->config.witness)
		err = draft_mapping(c) ?: dstb_limits_check_node(c->vol, node, c->extack);
	if (!err && !node->config.witness && !c->vol->wi.bits)
		err = dstb_error(c->extack, -EOPNOTSUPP,
				 "a volume created with one copy can't get a second one. Create a new volume with two nodes");
	if (!err && dstb_node_is_inspected(node))
		err = inspect_disk(c) ?: dstb_node_reopen(node, DSTB_OPEN_IF_FREE, c->extack);
	if (!err)
		err = inspect_disk(c) ?: switch_over(c);
	if (err)
		return err;
	dstb_event_node(&node->set->client, node->index, NULL,
			dstb_node_state_name(READ_ONCE(node->state)), "added");
	dstb_meta_call(&node->set->meta_wq, admit_fn, c);
	return 0;
}

static int add_node(struct change *c, const struct dstb_node_config *cfg)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_node *node;
	int err;

	c->index = cfg->witness ? vol->set.nr_nodes : vol->set.nr_data;
	if (vol->set.nr_nodes == DSTB_MAX_NODES)
		return dstb_error(c->extack, -E2BIG,
				  "volume '%s' already has the maximum of %u nodes",
				  vol->set.client.name, vol->set.nr_nodes);
	err = dstb_failover_check_node(vol, cfg, c->extack) ?:
	      dstb_check_location(vol, NULL, cfg, c->extack) ?: check_no_waiting(c) ?:
	      dstb_commit_check_votes(&vol->set, c->node, c->extack);
	if (err)
		return err;
	node = dstb_node_alloc(&vol->set, c->index, cfg);
	if (!node)
		return -ENOMEM;
	uuid_gen(&node->disk.uuid);
	c->node = node;
	err = attach_node(c);
	if (err)
		dstb_node_destroy(node);
	else
		dstb_life_start(node);
	return err;
}

/**
 * dstb_node_add() - add a node to a running volume
 * @vol:	the volume
 * @cfg:	location, weight and zone of the node, and whether it is a witness
 * @overwrite:	accept a disk that is not blank
 * @index:	gets the index of the node
 * @extack:	gets the error message
 *
 * Nodes with data come before witnesses, so the index of a witness may change.
 *
 * Context: process, may sleep.
 * Return: 0 if the node is a member; its resync starts. Or a negative errno, and nothing changed.
 */
int dstb_node_add(struct dstb_volume *vol, const struct dstb_node_config *cfg, bool overwrite,
		  u32 *index, struct netlink_ext_ack *extack)
{
	struct change c = { .vol = vol, .add = true, .overwrite = overwrite, .extack = extack };
	int err;

	err = begin_change(vol, extack);
	if (err)
		return err;
	err = check_volume(vol, extack) ?: add_node(&c, cfg);
	end_change(&c);
	*index = c.index;
	return err;
}

/* ---- removing ---- */

/*
 * Frees a removed disk for other uses. The removal must be fully committed, and the disk must still
 * be this node's and must not have diverged. With a reader's session, this only checks.
 */
static int erase_super(struct change *c)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	const struct dstb_record *record = &c->vol->set.core->record;
	enum dstb_disk_state state;
	const char *why;
	int err;

	if (record->nr_before || READ_ONCE(c->vol->set.client.dead))
		return -EAGAIN;
	err = theirs ? dstb_super_read(c->node, theirs, &state, &why) : -ENOMEM;
	if (err)
		return err;
	if (state != DSTB_DISK_VALID ||
	    memcmp(theirs->volume, c->vol->members.super->volume, UUID_SIZE) ||
	    memcmp(theirs->node, &c->node->disk.uuid, UUID_SIZE) ||
	    dstb_record_relate(&theirs->label.record, record) != DSTB_ANCESTOR)
		return -EMEDIUMTYPE;
	return dstb_node_is_inspected(c->node) ? 0 : dstb_super_wipe(c->node);
}

/* Erases the superblock of a node that has left the table, and frees the node. */
static void release_node(struct change *c)
{
	struct netlink_ext_ack ignored = {};
	struct dstb_node *node = c->node;
	int err;

	dstb_life_stop(node);
	disable_work_sync(&node->pend_work);
	err = dstb_node_has_location(node) ? dstb_node_reopen(node, DSTB_OPEN_INSPECT, &ignored) :
					     -ENODEV;
	if (!err && dstb_node_is_inspected(node))
		err = erase_super(c) ?: dstb_node_reopen(node, DSTB_OPEN_IF_FREE, &ignored);
	if (!err)
		err = erase_super(c);
	node->ops->close(node);
	if (err)
		pr_warn("volume %s: can't erase the superblock of removed node %u (error %d)\n",
			c->vol->set.client.name, c->index, -err);
	dstb_event_node(&node->set->client, node->index,
			dstb_node_state_name(READ_ONCE(node->state)), "removed",
			err ? "its superblock could not be erased" : "");
	synchronize_rcu(); /* for users of dstb_nodes_at() */
	dstb_node_destroy(node);
}

static int check_data_node(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_write_intent *wi = &vol->wi;
	int err;

	err = draft_mapping(c);
	if (err)
		return err;
	if (c->draft->layout.copies == 1)
		return dstb_error(c->extack, -EOPNOTSUPP,
				  "only one copy would be left. To change the disk, use 'dstctl node replace'");
	/* Data that was read from an unclean region may exist only on this node (R3). */
	if (c->node->data_state == DSTB_DATA_IN_SYNC &&
	    !bitmap_empty(wi->unclean, wi->nr_regions))
		return dstb_error(c->extack, -EAGAIN,
				  "copies are still being compared. Try again when 'dstctl volume show' reports nothing dirty");
	return 0;
}

static int retire_node(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	struct dstb_node *node = c->node;
	int err;

	if (!node->config.witness && set->nr_data == 1)
		return dstb_error(c->extack, -EBUSY, "node %u is the only one with data", c->index);
	err = dstb_failover_check_removal(c->vol, c->extack) ?: check_no_waiting(c) ?:
	      dstb_commit_check_votes(set, c->node, c->extack);
	if (!err && !node->config.witness)
		err = check_data_node(c);
	return err ?: dstb_life_retire(node, c->extack);
}

static int remove_node(struct change *c, struct dstb_node_ref ref)
{
	struct dstb_node_memo memo;
	int err;

	c->node = dstb_node_of(c->vol, ref, c->extack);
	if (IS_ERR(c->node))
		return PTR_ERR(c->node);
	dstb_node_remember(c->node, &memo);
	err = retire_node(c) ?: switch_over(c);
	if (err) {
		dstb_node_restore(c->node, &memo);
		return err;
	}
	release_node(c);
	/* That takes time. A command sent meanwhile for this index must not hit the next node. */
	WRITE_ONCE(c->vol->table, c->vol->table + 1);
	return 0;
}

/**
 * dstb_node_remove() - remove a node from a running volume
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the error message
 *
 * Later nodes move down by one index. If the disk can be reached, its superblock is erased. After a
 * failure the node stays a member.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_remove(struct dstb_volume *vol, struct dstb_node_ref ref,
		     struct netlink_ext_ack *extack)
{
	struct change c = { .vol = vol, .index = ref.index, .extack = extack };
	int err;

	err = begin_change(vol, extack);
	if (err)
		return err;
	err = check_volume(vol, extack) ?: remove_node(&c, ref);
	end_change(&c);
	return err;
}
