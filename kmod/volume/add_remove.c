// SPDX-License-Identifier: GPL-2.0
/*
 * Adds a node to a running volume, or removes one. docs/dev/recovery.md explains why a crash in
 * between can't cause a split brain.
 *
 * The steps that can fail come first: opening and inspecting the new disk, asking the policy, and
 * allocating memory. Then requests and resync are paused. The table of nodes and the map are
 * switched on the meta_wq, under control_lock, nodes_lock and set->lock. A commit records the new
 * table. If it finds no quorum, requests wait for one, as with any other commit.
 *
 * A new disk is erased and admitted only after the switch. A node that is removed is given up and
 * closed before the switch, and freed an RCU grace period after it. A disk that is not a member is
 * inspected outside the meta_wq, which must not wait if that disk hangs.
 *
 * A node whose extents need other holders first is only marked as leaving. A work item removes it
 * when they have them.
 *
 * Both commands hold the control_lock for as long as the disks take. Adding can be interrupted. It
 * runs in the netlink handler, which blocks the registration of generic netlink families. Removing
 * runs in a worker.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/netlink.h>
#include <linux/rcupdate.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

#define RETRY	(5 * HZ)	/* after the removal of a leaving node has failed */
#define QUICK	(SZ_1G >> SECTOR_SHIFT)	/* the most that a removal reads while its command waits */

/* The addition or removal of one node. */
struct change {
	struct dstb_volume *vol;
	struct dstb_node *node;
	u32 index;
	bool add;
	bool overwrite;			/* accept a disk that is not blank */
	bool unread;			/* a pass must first read the holders that stay */
	u32 predecessor;		/* the node that the new one replaces, or DSTB_NO_NODE */
	struct dstb_relayout r;		/* has no draft for a witness */
	struct netlink_ext_ack *extack;
};

/* ---- preparing ---- */

/* After a rescue without a quorum, the removal of abandoned nodes brings a real one back. */
static int check_volume(struct dstb_volume *vol, const struct dstb_node *leaving,
			struct netlink_ext_ack *extack)
{
	bool abandoned = leaving && dstb_node_has_mark(leaving, DSTB_MARK_ABANDONED);

	if (!READ_ONCE(vol->set.started) || READ_ONCE(vol->set.client.dead))
		return dstb_error(extack, -EBUSY, "volume '%s' is fenced, or not in service",
				  vol->set.client.name);
	if (!READ_ONCE(vol->path.quorum))
		return dstb_commit_refuse(&vol->set, extack);
	if (!abandoned && READ_ONCE(vol->set.core->forced))
		return dstb_error(extack, -EAGAIN,
				  "volume '%s' has no quorum. First bring a missing node back, or replace it",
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
				  node->number, dstb_node_state_name(READ_ONCE(node->state)));
	}
	return 0;
}

/* ---- switching the table ---- */

/* Numbers go round, so that a late command or an old graph does not meet another node. */
static u32 free_number(const struct dstb_volume *vol)
{
	u32 number = vol->members.super->next_number, i;

	for (i = 0; i < DSTB_MAX_NODES && dstb_nodes_find(&vol->set, number); i++)
		number = (number + 1) % DSTB_MAX_NODES;
	return number;
}

static void table_add(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;
	struct dstb_super_node *entry = &super->nodes[c->index];
	u32 number = free_number(vol), i;

	super->next_number = (number + 1) % DSTB_MAX_NODES;
	if (c->predecessor != DSTB_NO_NODE) {
		WRITE_ONCE(vol->set.nodes[c->predecessor]->number, number);
		super->nodes[c->predecessor].number = number;
	}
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
	vol->set.core->record.entries[c->index].machine = c->node->disk.machine;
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

	spin_lock_irq(&vol->set.lock);
	if (c->add)
		table_add(c);
	else
		table_remove(c);
	if (c->r.draft)
		dstb_relayout_apply(&c->r);
	spin_unlock_irq(&vol->set.lock);
	if (!c->r.draft)
		return;
	dstb_relayout_applied(&c->r);
	if (c->add)
		dstb_node_update_depth(c->node);
}

static int switch_table(struct change *c)
{
	struct dstb_volume *vol = c->vol;
	int err = dstb_commit_before_change(&vol->members, c->add ? NULL : c->node, c->extack);

	if (!err && c->add && vol->wi.lost.nr > dstb_disk_max_lost(vol->set.nr_nodes + 1))
		err = dstb_error(c->extack, -ENOSPC,
				 "the superblock has no room for another node. First write some of the lost sectors");
	/* Another copy may have failed since the command began. */
	if (!err && !c->add && !c->r.effect->discard)
		err = dstb_member_check_stake(c->node, true, c->extack);
	guard(mutex)(&vol->set.nodes_lock);
	/* Checked under nodes_lock, so that a later volume_kill() sees the new table. */
	if (READ_ONCE(vol->set.client.dead))
		return dstb_error(c->extack, -EBUSY, "volume '%s' is fenced, or being stopped",
				  vol->set.client.name);
	if (!err && c->r.draft)
		err = dstb_binding_switch(&vol->set.binding, c->r.draft, c->extack);
	if (!err)
		change_table(c);
	return err;
}

/* Runs on the meta_wq, in a freeze. */
static int switch_fn(struct dstb_relayout *r)
{
	struct change *c = container_of(r, struct change, r);
	bool limits = c->add && r->draft;
	struct queue_limits old;
	int err;

	/* A write to a single copy has no bit that would cover it when it gets a second one. */
	if (limits && dstb_map_fewest(&c->vol->set.map) == 1 &&
	    !dstb_write_intent_flush(&c->vol->wi, NULL))
		return dstb_error(c->extack, -EIO, "a node can't be flushed. Nothing was changed");
	err = limits ? dstb_limits_add(c->vol, c->node, &old) : 0;
	if (err)
		return dstb_error(c->extack, err,
				  "the queue limits of the new disk don't fit the volume (error %d)",
				  -err);
	err = switch_table(c);
	if (err && limits)
		dstb_limits_set(c->vol, &old);
	if (err)
		return err;
	if (!c->add)
		dstb_resync_drop_repairs(c->vol->members.sync, c->node);
	dstb_commit(&c->vol->members);
	return 0;
}

static int switch_over(struct change *c)
{
	int err = dstb_relayout_frozen(&c->r, switch_fn);

	dstb_relayout_end(&c->r);
	if (err)
		return err;
	dstb_volume_changed();
	dstb_volume_update(c->vol);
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

/* A node that is a little smaller than the others may use the room that it would leave. */
static int set_data_size(struct change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	u64 size = c->node->disk.size, largest = 0;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		largest = max(largest, set->nodes[i]->data_sectors);
	if (!c->node->config.witness)
		c->node->data_sectors = clamp(largest, dstb_node_safe_capacity(&set->map.geo, size),
					      dstb_node_capacity(&set->map.geo, size));
	if (c->node->config.witness ? size >= dstb_node_min_size(c->node) :
				      c->node->data_sectors >> set->map.geo.shift)
		return 0;
	return dstb_error(c->extack, -ENOSPC,
			  "the new disk is too small: it has no room for the metadata of this volume%s",
			  c->node->config.witness ? "" : " and one extent");
}

static int draft_addition(struct change *c)
{
	struct dstb_relayout *r = &c->r;
	struct dstb_geometry geo;
	int err = dstb_relayout_begin(r);

	if (err)
		return err;
	dstb_machines_add(c->node);
	dstb_relayout_add(r, c->index, c->node);
	if (c->predecessor != DSTB_NO_NODE)
		r->draft->nodes[c->predecessor].flags |= DSTB_VIEW_LEAVING;
	err = dstb_relayout_ask(r, &geo);
	if (err)
		return err;
	if (c->predecessor != DSTB_NO_NODE)
		geo.width = max_t(u32, geo.width, dstb_map_most(&c->vol->set.map) + 1);
	err = dstb_relayout_copy(r, &geo) ?: dstb_relayout_assign(r, c->predecessor);
	return err || c->predecessor != DSTB_NO_NODE ? err : dstb_relayout_plan_pass(r);
}

/* Never ends the session of another writer, even if the volume was taken over. */
static int attach_node(struct change *c)
{
	bool writes = c->overwrite && !c->r.effect->dry_run;
	struct dstb_node *node = c->node;
	int err;

	err = dstb_node_open(node, writes ? DSTB_OPEN_IF_FREE : DSTB_OPEN_INSPECT, c->extack) ?:
	      set_data_size(c);
	if (!err && !node->config.witness)
		err = dstb_limits_check_node(c->vol, node, c->extack) ?: draft_addition(c);
	if (c->r.effect->dry_run)
		return err ?: dstb_check_new_disk(node, c->overwrite, c->extack);
	if (!err && !node->config.witness)
		dstb_limits_shorten(c->vol, node);
	if (!err && dstb_node_is_inspected(node))
		err = inspect_disk(c) ?: dstb_node_reopen(node, DSTB_OPEN_IF_FREE, c->extack);
	if (!err)
		err = inspect_disk(c) ?: switch_over(c);
	if (err)
		return err;
	dstb_event_node(&node->set->client, node->number, NULL,
			dstb_node_state_name(READ_ONCE(node->state)), "added");
	dstb_meta_call(node->set->meta_wq, admit_fn, c);
	return 0;
}

static int add_node(struct change *c, const struct dstb_node_config *cfg)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_node *node;
	int err;

	c->r.effect->capacity = vol->set.map.geo.capacity;
	if (vol->set.nr_nodes == DSTB_MAX_NODES)
		return dstb_error(c->extack, -E2BIG,
				  "volume '%s' already has the maximum of %u nodes",
				  vol->set.client.name, vol->set.nr_nodes);
	/* The larger table may have no quorum without a node that has just died. */
	dstb_heartbeat_all(&vol->set);
	err = dstb_failover_check_node(vol, cfg, c->extack) ?:
	      dstb_check_location(vol, NULL, cfg, c->extack) ?: check_no_waiting(c) ?:
	      dstb_commit_check_votes(&vol->set, c->node, c->extack);
	if (err)
		return err;
	node = dstb_node_alloc(&vol->set, c->index, cfg);
	if (!node)
		return -ENOMEM;
	node->number = c->predecessor == DSTB_NO_NODE ? free_number(vol) :
							vol->set.nodes[c->predecessor]->number;
	uuid_gen(&node->disk.uuid);
	node->newcomer = true;
	c->node = node;
	err = attach_node(c);
	dstb_relayout_end(&c->r);
	if (err || c->r.effect->dry_run)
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
 * @number:	gets the number of the node
 * @effect:	of the command
 * @extack:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0 if the node is a member; its resync or a pass starts. After an error nothing changed,
 * except with -EINPROGRESS.
 */
int dstb_node_add(struct dstb_volume *vol, const struct dstb_node_config *cfg, bool overwrite,
		  u32 *number, struct dstb_effect *effect, struct netlink_ext_ack *extack)
{
	struct change c = {
		.vol = vol, .add = true, .overwrite = overwrite, .predecessor = DSTB_NO_NODE,
		.r = { vol, effect, extack }, .extack = extack,
	};
	int err = dstb_volume_lock(vol, extack);

	if (err)
		return err;
	*number = free_number(vol);
	c.index = cfg->witness ? vol->set.nr_nodes : vol->set.nr_data;
	err = check_volume(vol, NULL, extack) ?: add_node(&c, cfg);
	if (!err && !effect->dry_run)
		err = dstb_commit_check_stored(&vol->set, extack);
	mutex_unlock(&vol->control_lock);
	return err;
}

/*
 * Adds a node that gets all extents of @old, which is leaving afterwards. It takes the number of
 * @old at once, and its index in the end. The caller holds the control_lock.
 */
int dstb_node_add_successor(struct dstb_node *old, const struct dstb_node_config *cfg,
			    bool overwrite, struct dstb_effect *effect,
			    struct netlink_ext_ack *extack)
{
	struct dstb_node_config *new __free(kfree) = kmemdup(cfg, sizeof(*cfg), GFP_KERNEL);
	struct dstb_volume *vol = dstb_volume_of(&old->set->client);
	struct change c = {
		.vol = vol, .index = old->index + 1, .add = true, .overwrite = overwrite,
		.predecessor = old->index, .r = { vol, effect, extack }, .extack = extack,
	};

	if (!new)
		return -ENOMEM;
	if (old->config.leaving)
		return dstb_error(extack, -EALREADY, "node %u is leaving already", old->number);
	new->weight = old->config.weight;
	new->zone = old->config.zone;
	return check_volume(vol, NULL, extack) ?: add_node(&c, new);
}

/* ---- removing ---- */

/*
 * Frees a removed disk for other uses. The removal must be fully committed, and the disk must still
 * be this node's and must not have diverged, or have been abandoned with data that the volume
 * lacks. With a reader's session, this only checks.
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
	if (state != DSTB_DISK_VALID || dstb_node_has_mark(c->node, DSTB_MARK_ABANDONED) ||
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
	disable_work_sync(&node->pending.work);
	err = dstb_node_has_location(node) ? dstb_node_reopen(node, DSTB_OPEN_INSPECT, &ignored) :
					     -ENODEV;
	if (!err && dstb_node_is_inspected(node))
		err = erase_super(c) ?: dstb_node_reopen(node, DSTB_OPEN_IF_FREE, &ignored);
	if (!err)
		err = erase_super(c);
	node->ops->close(node);
	if (err)
		pr_warn("volume %s: can't erase the superblock of removed node %u (error %d)\n",
			c->vol->set.client.name, c->node->number, -err);
	dstb_event_node(&node->set->client, node->number,
			dstb_node_state_name(READ_ONCE(node->state)), "removed",
			err ? "its superblock could not be erased" : "");
	synchronize_rcu(); /* for users of dstb_nodes_at() */
	dstb_node_destroy(node);
}

/* Returns true if each extent of a node has @copies other holders, in whatever state. */
static bool has_other_holders(struct dstb_node_set *set, u32 index, u32 copies)
{
	bool others[DSTB_MAX_NODES];
	bool has;

	memset(others, true, sizeof(others));
	others[index] = false;
	spin_lock_irq(&set->lock);
	has = dstb_map_has_copies(&set->map, others, set->nr_data, index, copies);
	spin_unlock_irq(&set->lock);
	return has;
}

static bool is_excused(const struct dstb_node *node)
{
	return dstb_members_of(node->set)->super->nodes[node->index].excused;
}

/*
 * Returns true if the extents of node @of have so many other copies that need no resync. A copy
 * that was missing before @of began to leave counts, too.
 */
static bool has_other_copies(const struct dstb_node_set *set, u32 of, u32 copies)
{
	bool counts[DSTB_MAX_NODES];
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		counts[i] = i != of && (is_excused(set->nodes[i]) ||
					(set->nodes[i]->ready &&
					 dstb_node_is_whole(set->nodes[i])));
	return dstb_map_has_copies(&set->map, counts, set->nr_data, of, copies);
}

/* Returns true if a node in service would leave too few copies in sync, and a resync adds some. */
static bool must_await_resync(const struct dstb_node *node, u32 copies)
{
	struct dstb_node_set *set = node->set;
	bool resync = false;
	u32 i;
	bool must;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		resync |= set->map.used[i] && set->nodes[i]->up &&
			  !dstb_node_in_sync(set->nodes[i]);
	/* The last copy is refused later. */
	must = resync && node->ready && dstb_node_in_sync(node) &&
	       dstb_nodes_have_data(set, node->index, DSTB_LINK_READY, 1) &&
	       !has_other_copies(set, node->index, copies);
	spin_unlock_irq(&set->lock);
	return must;
}

/*
 * The layout does not count a leaving node. So another one would leave too few copies, unless it is
 * lost anyway. A new node that is lost was meant to take the place of the leaving one.
 */
static int check_none_leaving(const struct change *c)
{
	bool is_new = READ_ONCE(c->vol->set.core->record.entries[c->index].flags) &
		      (DST_DISK_NODE_INCONSISTENT | DST_DISK_NODE_INVALID);
	u32 i;

	if (is_excused(c->node) || (!dstb_node_is_awaited(c->node) && !is_new))
		return 0;
	for (i = 0; i < c->vol->set.nr_data && !c->node->config.leaving; i++)
		if (c->vol->set.nodes[i]->config.leaving)
			return dstb_error(c->extack, -EBUSY,
					  "node %u is still leaving. Wait for that, or use 'dstctl volume rebalance %s --cancel'",
					  c->vol->set.nodes[i]->number, c->vol->set.client.name);
	return 0;
}

/* Drafts the layout without the node. Returns 1 if its extents must first get other holders. */
static int draft_removal(struct change *c)
{
	struct dstb_write_intent *wi = &c->vol->wi;
	struct dstb_relayout *r = &c->r;
	struct dstb_geometry geo;
	bool later;
	int err;

	err = check_none_leaving(c) ?: dstb_relayout_begin(r);
	if (err)
		return err;
	r->draft->nodes[c->index].flags |= DSTB_VIEW_LEAVING;
	err = dstb_relayout_ask(r, &geo);
	if (err)
		return err;
	later = !has_other_holders(&c->vol->set, c->index, geo.copies) ||
		must_await_resync(c->node, geo.copies);
	if (!later && !r->effect->discard) {
		err = dstb_member_check_stake(c->node, false, c->extack);
		if (err)
			return err;
		later = c->unread || dstb_member_stake(c->node, true);
	}
	if (later)
		return dstb_relayout_copy(r, &geo) ?: dstb_relayout_plan_pass(r) ?: 1;
	/* Data that was read from an unclean region may exist only on this node (R3). */
	if (dstb_node_in_sync(c->node) && c->vol->set.map.used[c->index] &&
	    !bitmap_empty(wi->unclean, wi->nr_regions))
		return dstb_error(c->extack, -EAGAIN,
				  "copies are still being compared. Try again when 'dstctl volume show' reports nothing dirty");
	dstb_relayout_remove(r, c->index);
	return dstb_relayout_ask(r, &geo) ?: dstb_relayout_copy(r, &geo);
}

/* Returns 1 if the node can only be marked as leaving now. */
static int check_removal(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	int err;

	c->r.effect->capacity = set->map.geo.capacity;
	if (!c->node->config.witness && set->nr_data == 1)
		return dstb_error(c->extack, -EBUSY,
				  "node %u is the only one with data. Replace it, or add another node first",
				  c->node->number);
	err = dstb_node_check_not_heir(c->node, c->extack) ?:
	      dstb_failover_check_removal(c->vol, c->extack) ?: check_no_waiting(c) ?:
	      dstb_commit_check_votes(set, c->node, c->extack);
	return err || c->node->config.witness ? err : draft_removal(c);
}

static int remove_node(struct change *c)
{
	int err = check_removal(c);
	struct dstb_node_memo memo;

	if (err < 0 || c->r.effect->dry_run)
		return min(err, 0);
	if (err)
		return dstb_relayout_frozen(&c->r, dstb_relayout_commit);
	dstb_node_remember(c->node, &memo);
	err = dstb_life_retire(c->node, c->extack) ?: switch_over(c);
	if (err) {
		dstb_node_restore(c->node, &memo);
		return err;
	}
	release_node(c);
	return 0;
}

/* Returns true if a pass takes the extents from a leaving node that could still repair them. */
static bool is_being_emptied(const struct dstb_node *node)
{
	return node->config.leaving && dstb_node_in_sync(node) && READ_ONCE(node->ready) &&
	       READ_ONCE(node->set->map.used[node->index]) &&
	       dstb_moves_have(&dstb_volume_of(&node->set->client)->moves, DST_DISK_MOVING);
}

/*
 * A copy may have a bad sector that nobody has read. So before a node that works is removed without
 * a move, the other copies are read. Returns false if that takes too long, and is left to a pass.
 */
static bool read_other_copies(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 copies = min_t(u32, set->map.geo.copies, set->nr_data - 1), extent;
	bool all = copies && dstb_node_in_sync(c->node) && READ_ONCE(c->node->ready) &&
		   !c->node->config.witness && !c->node->config.leaving &&
		   has_other_holders(set, c->index, copies) && !dstb_member_stake(c->node, false);
	bool quick = !all || dstb_node_written(c->node) <= QUICK;

	if (all && quick && !c->r.effect->dry_run)
		for (extent = 0; extent < set->map.geo.nr_extents; extent++)
			if (dstb_map_holds(&set->map, extent, c->index) &&
			    !dstb_map_is_unwritten(&set->map, extent))
				dstb_doubt_raise(&c->vol->wi, extent);
	dstb_member_verify(c->node);
	return quick && !is_being_emptied(c->node);
}

static int begin_removal(struct change *c)
{
	c->index = c->node->index;
	c->unread = !c->r.effect->discard && !read_other_copies(c);
	return remove_node(c);
}

/**
 * dstb_node_remove() - remove a node from a running volume
 * @vol:	the volume
 * @number:	of the node
 * @effect:	of the command
 * @extack:	gets the error message
 *
 * If the disk can be reached, its superblock is erased. After a failure the node stays a member.
 * If its extents need other holders, it is only marked as leaving.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_remove(struct dstb_volume *vol, u32 number, struct dstb_effect *effect,
		     struct netlink_ext_ack *extack)
{
	struct change c = { .vol = vol, .r = { vol, effect, extack }, .extack = extack };
	int err = dstb_volume_lock(vol, extack);

	if (err)
		return err;
	c.node = dstb_node_of(vol, number, extack);
	err = PTR_ERR_OR_ZERO(c.node) ?: check_volume(vol, c.node, extack) ?: begin_removal(&c);
	dstb_relayout_end(&c.r);
	if (!err && !effect->dry_run)
		err = dstb_commit_check_stored(&vol->set, extack);
	mutex_unlock(&vol->control_lock);
	return err;
}

/* Returns a leaving node whose extents have enough other copies in service; or NULL. */
static struct dstb_node *find_needless(struct dstb_node_set *set)
{
	struct dstb_node *found = NULL;
	u32 i;

	spin_lock_irq(&set->lock);
	for (i = 0; !found && i < set->nr_data && dstb_core_may_amend(set->core); i++)
		if (set->nodes[i]->config.leaving && !is_being_emptied(set->nodes[i]) &&
		    has_other_copies(set, i, set->map.geo.copies) &&
		    !dstb_node_stake(dstb_members_of(set)->wi, set->nodes[i], true) &&
		    dstb_nodes_have_data(set, i, DSTB_LINK_READY, 1))
			found = set->nodes[i];
	spin_unlock_irq(&set->lock);
	return found;
}

/* Removes a leaving node, if it is no longer needed. The caller holds the control_lock. */
static void remove_needless(struct dstb_volume *vol)
{
	struct netlink_ext_ack extack = {};
	struct dstb_effect effect = {};
	struct change c = { .vol = vol, .r = { vol, &effect, &extack }, .extack = &extack };

	c.node = READ_ONCE(vol->set.client.dead) ? NULL : find_needless(&vol->set);
	c.index = c.node ? c.node->index : 0;
	if (c.node && (check_volume(vol, c.node, &extack) ?: remove_node(&c))) {
		dstb_moves_explain(&vol->moves, "node %u can't be removed yet: %s", c.node->number,
				   extack._msg ?: "out of memory");
		/*
		 * The attempt may have caused commits, which must not start the next one at once.
		 */
		mod_delayed_work(dstb_run_wq, &vol->layout_work, RETRY);
	}
	dstb_relayout_end(&c.r);
}

/* Makes the changes of the layout that need no command. Commits and passes queue this. */
void dstb_layout_work_fn(struct work_struct *work)
{
	struct dstb_volume *vol = container_of(to_delayed_work(work), struct dstb_volume,
					       layout_work);

	if (!percpu_ref_tryget_live(&vol->users))
		return;
	mutex_lock(&vol->control_lock);
	dstb_volume_show_size(vol);
	remove_needless(vol);
	if (READ_ONCE(vol->moves.needs_width))
		dstb_volume_widen(vol);
	mutex_unlock(&vol->control_lock);
	percpu_ref_put(&vol->users);
}
