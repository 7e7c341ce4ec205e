// SPDX-License-Identifier: GPL-2.0
/*
 * A node more, or one less, while a volume runs. docs/recovery.md says why no crash finds two
 * volumes afterwards.
 *
 * All that can fail is done before anything changes: the new node is opened and looked at, the
 * policy asked, memory taken. Then, for a moment, there are no requests (dstb_io_freeze()), no
 * resync, and nothing else on the meta_wq; nobody commands (control_lock), goes through the nodes
 * (nodes_lock) or decides who is out (the lock of the node set). In that moment the nodes, the
 * mapping and the table of the superblocks become others, and a new generation with that table is
 * recorded. If that finds no quorum the volume is held until it does, as with any other generation.
 *
 * The new node is let in after that, like one that was replaced: not before is anything on its
 * medium lost. A node that goes is put out and closed before that, as for a suspension; its memory
 * goes a grace period after it is in no list.
 *
 * The command waits for as long as the media take; for resync and requests under way FREEZE_MS at
 * most. To add one it does so until it is interrupted, with the lock of generic netlink that keeps
 * families from coming and going; to remove one, in a worker. It has the control_lock meanwhile.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/netlink.h>
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

/**
 * struct change - a node that comes or goes
 * @vol:	the volume
 * @node:	the node
 * @index:	its index
 * @add:	it comes
 * @overwrite:	although its medium is not blank
 * @draft:	the mapping then; NULL: it is a witness, and the mapping stays
 * @pools:	what requests are made from then; afterwards, what they were made from
 * @old:	limits of the queue before
 * @extack:	gets the sentence
 * @err:	how it went
 */
struct change {
	struct dstb_volume *vol;
	struct dstb_node *node;
	u32 index;
	bool add;
	bool overwrite;
	struct dstb_mapping *draft;
	struct dstb_io_pools pools;
	struct queue_limits old;
	struct netlink_ext_ack *extack;
	int err;
};

/* ---- may it be? ---- */

/* Another command may take as long as a device does. */
static int begin_change(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	if (!mutex_lock_interruptible(&vol->control_lock))
		return 0;
	NL_SET_ERR_MSG(extack, "interrupted while another command was under way");
	return -EINTR;
}

static int check_volume(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	bool quorum;

	if (dstb_volume_check_metadata(vol, extack))
		return -EOPNOTSUPP;
	if (!READ_ONCE(vol->set.started) || READ_ONCE(vol->set.client.dead)) {
		dstb_set_error_msg(extack, "volume '%s' is fenced, or not in service",
				   vol->set.client.name);
		return -EBUSY;
	}
	if (test_bit(0, &vol->set.map.faulted)) {
		dstb_set_error_msg(extack, "volume '%s' is faulted", vol->set.client.name);
		return -EBUSY;
	}
	spin_lock_irq(&vol->path.lock);
	quorum = vol->path.quorum && !vol->set.core->forced;
	spin_unlock_irq(&vol->path.lock);
	if (!quorum) {
		dstb_set_error_msg(extack, "volume '%s' has no quorum", vol->set.client.name);
		return -EAGAIN;
	}
	return 0;
}

/* Requests for a node that is lost wait for it: they would not end. */
static int check_no_waiting(const struct change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		const struct dstb_node *node = set->nodes[i];

		if (node == c->node || READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED ||
		    READ_ONCE(node->ready))
			continue;
		dstb_set_error_msg(c->extack,
				   "node %u is %s, and requests wait for it. Try again when it is in-sync or outdated",
				   i, dstb_node_state_name(READ_ONCE(node->state)));
		return -EAGAIN;
	}
	return 0;
}

/* Asks the policy about the nodes that there will be. */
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
		return dstb_io_pools_make(&c->pools, c->draft->layout.copies, nr);
	err = PTR_ERR(c->draft);
	c->draft = NULL;
	return err;
}

static void end_change(struct change *c)
{
	mutex_unlock(&c->vol->control_lock);
	dstb_mapping_scratch_free(c->draft);
	dstb_io_pools_free(&c->pools);
}

/* ---- the moment ---- */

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
	/* The node, then the pointer, then the number: pairs with dstb_nodes_at(). */
	smp_store_release(&vol->set.nodes[c->index], c->node);
	/* likewise */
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
	/* Nobody looks for it any more, then it is not there. */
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
		dstb_node_deepen(c->node);
}

static void switch_fn(void *arg)
{
	struct change *c = arg;
	struct dstb_volume *vol = c->vol;

	c->err = dstb_commit_before_change(&vol->members, c->add ? NULL : c->node, c->extack);
	if (c->err && !READ_ONCE(vol->set.client.dead))
		return;
	mutex_lock(&vol->set.nodes_lock);
	/* Under the lock: who ends everything finds the node, if it does that later. */
	if (READ_ONCE(vol->set.client.dead)) {
		dstb_set_error_msg(c->extack, "volume '%s' is fenced, or being stopped",
				   vol->set.client.name);
		c->err = -EBUSY;
	} else if (c->draft) {
		c->err = dstb_mapping_switch_begin(&vol->set.map, c->draft);
		if (c->err)
			dstb_set_error_msg(c->extack, "policy '%s' was unloaded meanwhile",
					   vol->set.map.policy_name);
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
		NL_SET_ERR_MSG(c->extack, "interrupted, nothing was changed");
	else if (err)
		dstb_set_error_msg(c->extack,
				   "timed out waiting for %s, nothing was changed. Try again",
				   what);
	if (err)
		return err;
	/* Memory must not be reclaimed through the volume now. */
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
		dstb_resync_forget(vol->members.sync, c->node);
	dstb_volume_thaw(vol);
	memalloc_noio_restore(noio);
	if (err)
		return err;
	dstb_volume_changed();
	dstb_volume_update(vol);
	return 0;
}

/* ---- a node more ---- */

/* A node that is suspended, or away, is not open here: by another name its medium may be given. */
static int check_not_member(struct change *c)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	const struct dstb_super *ours = c->vol->members.super;
	enum dstb_disk_state state;
	const char *why;
	int err;
	u32 i;

	err = theirs ? dstb_super_read(c->node, theirs, &state, &why) : -ENOMEM;
	if (err)
		dstb_set_error_msg(c->extack, "the new disk can't be read (error %d)", -err);
	for (i = 0; !err && state == DSTB_DISK_VALID && i < c->vol->set.nr_nodes; i++) {
		if (memcmp(theirs->node, ours->nodes[i].uuid, sizeof(theirs->node)))
			continue;
		dstb_set_error_msg(c->extack, "the disk is already node %u of the volume", i);
		err = -EEXIST;
	}
	return err;
}

static int inspect_disk(struct change *c)
{
	int err = dstb_check_blank(c->node, c->overwrite, c->extack) ?: check_not_member(c);

	if (err || c->node->link.inspecting)
		return err;
	err = dstb_super_try(c->node);
	if (err)
		dstb_set_error_msg(c->extack, "the new disk can't be written (error %d)", -err);
	return err;
}

/* It is a node, whatever happens from here on: what was on its medium is of no use any more. */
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

/* With the node's link: who looks at it, or is to leave it, waits. */
static int attach_node(struct change *c)
{
	struct dstb_node *node = c->node;
	int err;

	err = dstb_node_open(node, c->extack);
	if (!err && node->config.witness && node->disk.lim.logical_block_size > DSTB_MAX_BLOCK) {
		dstb_set_error_msg(c->extack,
				   "the new disk has blocks of %u bytes, the maximum is %u",
				   node->disk.lim.logical_block_size, DSTB_MAX_BLOCK);
		err = -EMEDIUMTYPE;
	}
	if (!err && !node->config.witness)
		err = draft_mapping(c) ?: dstb_limits_check_node(c->vol, node, c->extack);
	if (!err && !node->config.witness && !c->vol->wi.bits) {
		NL_SET_ERR_MSG(c->extack,
			       "a volume created with one copy can't get a second one. Create a new volume with two nodes");
		err = -EOPNOTSUPP;
	}
	if (!err && node->link.inspecting)
		err = inspect_disk(c) ?: dstb_node_own(node, c->extack);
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
	if (vol->set.nr_nodes == DSTB_MAX_NODES) {
		dstb_set_error_msg(c->extack, "volume '%s' already has the maximum of %u nodes",
				   vol->set.client.name, vol->set.nr_nodes);
		return -E2BIG;
	}
	err = dstb_check_location(vol, NULL, cfg, c->extack) ?: check_no_waiting(c) ?:
	      dstb_commit_check_votes(&vol->set, c->node, c->extack);
	if (err)
		return err;
	node = dstb_node_alloc(&vol->set, c->index, cfg);
	if (!node)
		return -ENOMEM;
	/* Whoever has it keeps it, even if the volume has taken over the others. */
	node->link.taken = true;
	if (!c->overwrite)
		dstb_node_inspect_first(node);
	uuid_gen(&node->disk.uuid);
	c->node = node;
	mutex_lock(&node->link.lock);
	err = attach_node(c);
	/* With the link: who has waited for it to connect the node again finds that it is none. */
	if (err)
		WRITE_ONCE(node->link.closing, true);
	mutex_unlock(&node->link.lock);
	if (err) {
		dstb_member_quiesce_node(node);
		dstb_node_destroy(node);
	}
	return err;
}

/**
 * dstb_node_add() - a node more
 * @vol:	the volume
 * @cfg:	where it is, and whether it is a witness
 * @overwrite:	although it is not blank
 * @index:	gets its index
 * @extack:	gets the sentence
 *
 * Nodes with data come before witnesses, whose indices change then.
 *
 * Return: 0, and it is a node, its resync has begun; or a negative errno, and nothing is changed.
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

/* ---- a node less ---- */

/*
 * It is to be of use elsewhere. Only what is ours, and has nothing that we have not; and when the
 * others know that they are without it.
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
	    dstb_record_relate(&theirs->label.record, record) != DSTB_FOLLOWS)
		return -EMEDIUMTYPE;
	return c->node->link.inspecting ? 0 : dstb_super_wipe(c->node);
}

/* It is in no list any more. */
static void release_node(struct change *c)
{
	struct netlink_ext_ack ignored = {};
	struct dstb_node *node = c->node;
	int err;

	dstb_member_quiesce_node(node);
	disable_work_sync(&node->pend_work);
	WRITE_ONCE(node->link.taken, true); /* whoever has it by now keeps it */
	mutex_lock(&node->link.lock);
	dstb_node_inspect_first(node);
	err = dstb_node_has_location(node) ? node->ops->reopen(node, &ignored) : -ENODEV;
	if (!err && node->link.inspecting)
		err = erase_super(c) ?: dstb_node_own(node, &ignored);
	if (!err)
		err = erase_super(c);
	node->ops->close(node);
	mutex_unlock(&node->link.lock);
	if (err)
		pr_warn("volume %s: can't erase the superblock of removed node %u (error %d)\n",
			c->vol->set.client.name, c->index, -err);
	dstb_event_node(&node->set->client, node->index,
			dstb_node_state_name(READ_ONCE(node->state)), "removed",
			err ? "its superblock could not be erased" : "");
	synchronize_rcu(); /* who found it in the list */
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
	if (c->draft->layout.copies == 1) {
		NL_SET_ERR_MSG(c->extack,
			       "only one copy would be left. To change the disk, use 'dstctl node replace'");
		return -EOPNOTSUPP;
	}
	/* What readers have seen in such a region may be on this node only (R3). */
	if (c->node->data_state == DSTB_DATA_IN_SYNC &&
	    !bitmap_empty(wi->unclean, wi->nr_regions)) {
		NL_SET_ERR_MSG(c->extack,
			       "copies are still being compared. Try again when 'dstctl volume show' reports nothing dirty");
		return -EAGAIN;
	}
	return 0;
}

static int retire_node(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	struct dstb_node *node = c->node;
	int err;

	if (!node->config.witness && set->nr_data == 1) {
		dstb_set_error_msg(c->extack, "node %u is the only one with data", c->index);
		return -EBUSY;
	}
	err = check_no_waiting(c) ?: dstb_commit_check_votes(set, c->node, c->extack);
	if (!err && !node->config.witness)
		err = check_data_node(c);
	if (!err && !dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT)) {
		dstb_set_error_msg(c->extack, "node %u is the last one that has all data",
				   c->index);
		err = -EBUSY;
	}
	if (err)
		return err;
	dstb_nodes_kick_commit(set);
	dstb_member_suspend(node);
	return 0;
}

static int remove_node(struct change *c, struct dstb_node_ref ref)
{
	bool was_stopped;
	int err;

	c->node = dstb_node_of(c->vol, ref, c->extack);
	if (IS_ERR(c->node))
		return PTR_ERR(c->node);
	was_stopped = dstb_node_needs_resume(c->node);
	err = retire_node(c) ?: switch_over(c);
	if (err) {
		if (c->node->link.suspended && !was_stopped)
			dstb_member_resume(c->node);
		return err;
	}
	release_node(c);
	/* That takes time. A command sent meanwhile for this index must not hit the next node. */
	WRITE_ONCE(c->vol->table, c->vol->table + 1);
	return 0;
}

/**
 * dstb_node_remove() - a node less
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the sentence
 *
 * Those after it get the index before theirs.
 *
 * Return: 0, and its medium is blank but for the data, if it could be reached; or a negative errno,
 * and it is a node as before; one that was in service comes back, others are suspended.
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
