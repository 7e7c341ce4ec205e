// SPDX-License-Identifier: GPL-2.0
/*
 * Adds a node to a running volume, or removes one. change.c switches the table and the map.
 *
 * A new disk is erased and admitted only after the switch. A node that is removed loses its votes,
 * is given up and is closed before the switch. It is freed an RCU grace period later. A disk that
 * is not a member is inspected outside the meta_wq, which must not wait if that disk hangs.
 *
 * A node whose extents need other holders first is only marked as leaving. A work item removes it
 * when they have them.
 *
 * Both commands hold the control_lock until they have ended. Adding can be interrupted. It
 * runs in the netlink handler, which blocks the registration of generic netlink families. Removing
 * runs in a worker.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/rcupdate.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

#define RETRY	(5 * HZ)	/* after the removal of a leaving node has failed */
/* the most that a removal reads while its command waits */
#define MAX_VERIFY_SECTORS	(SZ_1G >> SECTOR_SHIFT)

/* ---- adding ---- */

struct addition {
	struct dstb_change change;
	struct queue_limits limits;	/* of the volume before it */
};

static int add_limits(struct dstb_change *c)
{
	int err = dstb_limits_add(c->vol, c->joins,
				  &container_of(c, struct addition, change)->limits);

	if (!err)
		return 0;
	return dstb_error(c->errmsg, err,
			  "the queue limits of the new disk don't fit the volume: %s",
			  dstb_strerror(err));
}

static void restore_limits(struct dstb_change *c)
{
	if (!c->made)
		dstb_limits_set(c->vol, &container_of(c, struct addition, change)->limits);
}

static int inspect_disk(struct dstb_change *c, bool overwrite)
{
	int err = dstb_check_new_disk(c->joins, overwrite, c->errmsg);

	if (err || dstb_endpoint_is_inspected(c->joins->ep))
		return err;
	err = dstb_super_test_write(c->joins->ep);
	if (err)
		dstb_set_error_msg(c->errmsg, "the new disk can't be written: %s",
				   dstb_strerror(err));
	return err;
}

/* Runs on the meta_wq. The node is a member now, even if this fails, so its disk may be erased. */
static void admit_fn(void *arg)
{
	struct dstb_change *c = arg;
	int err;

	if (READ_ONCE(c->vol->set.client.dead))
		return;
	err = dstb_super_wipe(c->joins->ep);
	if (err)
		dstb_join_failed(c->joins, err);
	else
		dstb_admit_added(c->joins);
}

/* A node that is a little smaller than the others may do without the safety margin at its end. */
static int set_data_size(struct dstb_change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	u64 size = c->joins->ep->disk.size, largest = 0;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		largest = max(largest, set->nodes[i]->data_sectors);
	/* The table of sums lies in that margin. It yields only if all extents then fit. */
	if (c->vol->sums.on) {
		largest = min(largest, dstb_address_end(&set->map.geo));
		if (largest > dstb_node_capacity(&set->map.geo, size))
			largest = 0;
	}
	if (!c->joins->config.witness)
		c->joins->data_sectors = clamp(largest,
					       dstb_node_safe_capacity(&set->map.geo, size, false),
					       dstb_node_capacity(&set->map.geo, size));
	if (c->joins->config.witness ? size >= dstb_node_min_size(c->joins) :
				       c->joins->data_sectors >> set->map.geo.shift)
		return 0;
	return dstb_error(c->errmsg, -ENOSPC,
			  "the new disk is too small: it has no room for the metadata of this volume%s",
			  c->joins->config.witness ? "" : " and one extent");
}

static int draft_addition(struct dstb_change *c)
{
	struct dstb_geometry geo;
	int err = dstb_change_draft(c);

	if (err)
		return err;
	dstb_machines_add(c->joins);
	c->prepare = add_limits;
	c->finish = restore_limits;
	dstb_relayout_add(c);
	if (c->predecessor)
		c->draft->nodes[c->predecessor->index].flags |= DSTB_VIEW_LEAVING;
	err = dstb_relayout_ask(c, &geo);
	if (err)
		return err;
	if (c->predecessor)
		geo.width = max_t(u32, geo.width, dstb_map_most(&c->vol->set.map) + 1);
	err = dstb_relayout_copy(c, &geo) ?: dstb_relayout_assign(c);
	return err || c->predecessor ? err : dstb_relayout_plan_pass(c);
}

/* Never ends the session of another writer, even if the volume was taken over. */
static int attach_node(struct dstb_change *c, bool overwrite)
{
	bool writes = overwrite && !c->effect->dry_run;
	enum dstb_open_mode mode = writes ? DSTB_OPEN_IF_FREE : DSTB_OPEN_INSPECT;
	struct dstb_node *node = c->joins;
	int err;

	err = dstb_endpoint_open(node->ep, mode, c->errmsg) ?: set_data_size(c);
	if (!err && !node->config.witness)
		err = dstb_limits_check_node(c->vol, node, c->errmsg) ?: draft_addition(c);
	if (c->effect->dry_run)
		return err ?: dstb_check_new_disk(node, overwrite, c->errmsg);
	if (!err && !node->config.witness)
		dstb_limits_shorten(c->vol, node);
	if (!err && dstb_endpoint_is_inspected(node->ep))
		err = inspect_disk(c, overwrite) ?:
		      dstb_node_reopen(node, DSTB_OPEN_IF_FREE, c->errmsg);
	if (!err)
		err = inspect_disk(c, overwrite) ?: dstb_change_commit(c);
	if (err)
		return err;
	dstb_event_node(&node->set->client, node->number, NULL,
			dstb_node_state_name(READ_ONCE(node->state)), "added");
	dstb_meta_call(node->set->meta_wq, admit_fn, c);
	return 0;
}

static int join(struct dstb_change *c, bool overwrite)
{
	int err;

	uuid_gen(&c->joins->disk.uuid);
	c->joins->sync.newcomer = true;
	/* The larger table may have no quorum without a node that has just died. */
	dstb_heartbeat_all(&c->vol->set);
	err = dstb_change_check(c) ?:
	      dstb_check_location(c->vol, NULL, &c->joins->ep->at, c->errmsg) ?:
	      attach_node(c, overwrite);
	dstb_relayout_end(c);
	if (c->made) {
		dstb_life_start(c->joins);
		return err;
	}
	if (err)
		dstb_endpoint_blame_network(c->joins->ep, c->errmsg);
	dstb_node_destroy(c->joins);
	return err;
}

/* Nodes with data come before witnesses. The successor of @old comes right after @old. */
static int add_node(struct dstb_volume *vol, const struct dstb_node_config *cfg,
		    struct dstb_node *old, bool overwrite, struct dstb_effect *effect,
		    struct dstb_errmsg *errmsg)
{
	struct addition *add __free(kfree) = kzalloc(sizeof(*add), GFP_KERNEL);
	u32 end = cfg->settings.witness ? vol->set.nr_nodes : vol->set.nr_data;
	struct dstb_endpoint *ep;
	struct dstb_node *node;

	if (!add)
		return -ENOMEM;
	ep = dstb_endpoint_alloc(&vol->set.endpoints, &cfg->at, dstb_table_free_number(vol));
	node = dstb_node_alloc(&vol->set, old ? old->index + 1 : end, ep, &cfg->settings);
	if (!node) {
		dstb_endpoint_free(ep);
		return -ENOMEM;
	}
	dstb_change_begin(&add->change, vol, effect, errmsg);
	add->change.joins = node;
	add->change.predecessor = old;
	return dstb_change_end(&add->change, join(&add->change, overwrite));
}

/**
 * dstb_node_add() - add a node to a running volume
 * @vol:	the volume
 * @cfg:	location, weight and zone of the node, and whether it is a witness
 * @overwrite:	accept a disk that is not blank
 * @number:	gets the number of the node
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0 if the node is a member; its resync or a pass starts. After an error nothing changed,
 * except with -EINPROGRESS.
 */
int dstb_node_add(struct dstb_volume *vol, const struct dstb_node_config *cfg, bool overwrite,
		  u32 *number, struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);

	if (err)
		return err;
	*number = dstb_table_free_number(vol);
	err = add_node(vol, cfg, NULL, overwrite, effect, errmsg);
	dstb_volume_unlock(vol);
	return err;
}

/* ---- removing ---- */

/*
 * Frees a removed disk for other uses. The removal must be fully committed, and the disk must still
 * be this node's and must not have diverged, or have been abandoned with data that the volume
 * lacks. With a reader's session, this only checks.
 */
static int erase_super(struct dstb_change *c)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	const struct dstb_record *record = &c->vol->set.core->record;
	enum dstb_disk_state state;
	const char *why;
	int err;

	if (record->nr_before || READ_ONCE(c->vol->set.client.dead))
		return -EAGAIN;
	err = theirs ? dstb_super_read(c->leaves->ep, theirs, &state, &why) : -ENOMEM;
	if (err)
		return err;
	if (state != DSTB_DISK_VALID || dstb_node_has_mark(c->leaves, DSTB_MARK_ABANDONED) ||
	    memcmp(theirs->volume, c->vol->members.super->volume, UUID_SIZE) ||
	    memcmp(theirs->node, &c->leaves->disk.uuid, UUID_SIZE) ||
	    dstb_record_relate(&theirs->label.record, record) != DSTB_ANCESTOR)
		return -EMEDIUMTYPE;
	return dstb_endpoint_is_inspected(c->leaves->ep) ? 0 : dstb_super_wipe(c->leaves->ep);
}

/* Erases the superblock of a node that has left the table, and frees the node. */
static void release_node(struct dstb_change *c)
{
	struct dstb_errmsg ignored = {};
	struct dstb_node *node = c->leaves;
	int err;

	dstb_life_stop(node);
	disable_work_sync(&node->pending.work);
	err = dstb_endpoint_has_location(node->ep) ?
	      dstb_node_reopen(node, DSTB_OPEN_INSPECT, &ignored) : -ENODEV;
	if (!err && dstb_endpoint_is_inspected(node->ep))
		err = erase_super(c) ?: dstb_node_reopen(node, DSTB_OPEN_IF_FREE, &ignored);
	if (!err)
		err = erase_super(c);
	dstb_endpoint_close(node->ep);
	WRITE_ONCE(c->vol->releasing, false);
	if (err)
		pr_warn("volume %s: can't erase the superblock of removed node %u: %s\n",
			c->vol->set.client.name, c->leaves->number, dstb_strerror(err));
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
 * Returns true if the extents of node @of have @copies other copies that need no resync. A copy
 * that was missing before @of began to leave counts, too.
 */
static bool has_other_copies(const struct dstb_node_set *set, u32 of, u32 copies)
{
	bool counts[DSTB_MAX_NODES];
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		counts[i] = i != of && (is_excused(set->nodes[i]) ||
					(dstb_node_is_ready(set->nodes[i]) &&
					 dstb_node_is_whole(set->nodes[i])));
	return dstb_map_has_copies(&set->map, counts, set->nr_data, of, copies);
}

/* Returns true if the removal would leave too few copies in sync until a resync has ended. */
static bool must_await_resync(const struct dstb_node *node, u32 copies)
{
	struct dstb_node_set *set = node->set;
	bool resync = false;
	u32 i;
	bool must;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		resync |= set->map.used[i] && dstb_node_is_up(set->nodes[i]) &&
			  !dstb_node_in_sync(set->nodes[i]);
	/* The last copy is refused later. */
	must = resync && dstb_node_serves_all(node) &&
	       dstb_nodes_have_data(set, node->index, DSTB_LINK_READY, 1) &&
	       !has_other_copies(set, node->index, copies);
	spin_unlock_irq(&set->lock);
	return must;
}

/*
 * Refuses a removal while another node is leaving, because too few copies would remain. A node that
 * is lost anyway may be removed, unless it is new: it was meant to replace the leaving one.
 */
static int check_none_leaving(const struct dstb_change *c)
{
	bool is_new = READ_ONCE(c->vol->set.core->record.entries[c->leaves->index].flags) &
		      (DST_DISK_NODE_INCONSISTENT | DST_DISK_NODE_INVALID);
	u32 i;

	if (is_excused(c->leaves) || (!dstb_node_is_awaited(c->leaves) && !is_new))
		return 0;
	for (i = 0; i < c->vol->set.nr_data && !c->leaves->config.leaving; i++)
		if (c->vol->set.nodes[i]->config.leaving)
			return dstb_advise(c->errmsg, -EBUSY, DST_ADVICE_STILL_LEAVING,
					   "node %u is still leaving",
					   c->vol->set.nodes[i]->number);
	return 0;
}

/*
 * Drafts the layout without the node. Returns 1 if the removal must wait: its extents need other
 * holders first, or their other copies are not verified (@unread). The draft then only marks the
 * node as leaving.
 */
static int draft_removal(struct dstb_change *c, bool unread)
{
	struct dstb_write_intent *wi = &c->vol->wi;
	struct dstb_geometry geo;
	bool later;
	int err;

	err = check_none_leaving(c) ?: dstb_change_draft(c);
	if (err)
		return err;
	c->draft->nodes[c->leaves->index].flags |= DSTB_VIEW_LEAVING;
	err = dstb_relayout_ask(c, &geo);
	if (err)
		return err;
	later = !has_other_holders(&c->vol->set, c->leaves->index, dstb_full_copies(&geo)) ||
		must_await_resync(c->leaves, dstb_full_copies(&geo));
	if (!later && !c->effect->accept_loss) {
		err = dstb_member_check_forget(c->leaves, false, c->errmsg);
		if (err)
			return err;
		later = unread || dstb_member_forget_cost(c->leaves, true);
	}
	if (later)
		return dstb_relayout_copy(c, &geo) ?: dstb_relayout_plan_pass(c) ?: 1;
	/* Data that was read from an unclean region may exist only on this node (R3). */
	if (dstb_node_in_sync(c->leaves) && c->vol->set.map.used[c->leaves->index] &&
	    !bitmap_empty(wi->unclean, wi->nr_regions))
		return dstb_advise(c->errmsg, -EAGAIN, DST_ADVICE_COMPARING,
				   "copies are still being compared");
	dstb_relayout_remove(c, c->leaves->index);
	return dstb_relayout_ask(c, &geo) ?: dstb_relayout_copy(c, &geo);
}

static int remove_node(struct dstb_change *c, bool unread)
{
	int err = dstb_change_check(c) ?: c->leaves->config.witness ? 0 : draft_removal(c, unread);
	struct dstb_node_saved_state saved;

	if (err < 0 || c->effect->dry_run)
		return min(err, 0);
	if (err) {
		c->leaves = NULL;
		return dstb_change_commit(c);
	}
	dstb_node_save_state(c->leaves, &saved);
	WRITE_ONCE(c->vol->releasing, true);
	err = dstb_life_remove(c->leaves, c->errmsg) ?: dstb_change_commit(c);
	if (err) {
		WRITE_ONCE(c->vol->releasing, false);
		dstb_node_restore(c->leaves, &saved);
		return err;
	}
	release_node(c);
	return 0;
}

/* Returns true if a node is leaving, or has left and its disk is not yet free. Process context. */
bool dstb_volume_is_removing(struct dstb_volume *vol)
{
	u32 i;

	guard(spinlock_irq)(&vol->set.lock);
	for (i = 0; i < vol->set.nr_data; i++)
		if (vol->set.nodes[i]->config.leaving)
			return true;
	return READ_ONCE(vol->releasing);
}

/* Returns true if a pass is emptying a leaving node that still works, and can serve repairs. */
static bool is_being_emptied(const struct dstb_node *node)
{
	return node->config.leaving && dstb_node_serves_all(node) &&
	       READ_ONCE(node->set->map.used[node->index]) &&
	       dstb_pass_is_ordered(dstb_members_of(node->set));
}

/*
 * A copy may have a bad sector that nobody has read. So before a node that works is removed without
 * a move, the other copies are read. Returns false if that takes too long, and is left to a pass.
 */
static bool read_other_copies(struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 holders = min_t(u32, set->map.geo.copies, set->nr_data - 1);
	u32 copies = dstb_copies_of(&set->map.geo, holders), extent;
	bool all = copies && dstb_node_serves_all(c->leaves) &&
		   !c->leaves->config.witness && !c->leaves->config.leaving &&
		   has_other_holders(set, c->leaves->index, copies) &&
		   !dstb_member_forget_cost(c->leaves, false);
	bool quick = !all || dstb_node_written(c->leaves) <= MAX_VERIFY_SECTORS;

	if (all && quick && !c->effect->dry_run)
		for (extent = 0; extent < set->map.geo.nr_extents; extent++)
			if (dstb_map_holds(&set->map, extent, c->leaves->index) &&
			    !dstb_map_is_unwritten(&set->map, extent))
				dstb_suspect_mark(&c->vol->wi, extent);
	dstb_member_verify(c->leaves);
	return quick && !is_being_emptied(c->leaves);
}

/**
 * dstb_node_remove() - remove a node from a running volume
 * @vol:	the volume
 * @number:	of the node
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * If the disk can be reached, its superblock is erased. After a failure the node stays a member.
 * If its extents need other holders, it is only marked as leaving.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_remove(struct dstb_volume *vol, u32 number, struct dstb_effect *effect,
		     struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);
	struct dstb_change c;

	if (err)
		return err;
	dstb_change_begin(&c, vol, effect, errmsg);
	c.leaves = dstb_node_of(vol, number, errmsg);
	err = PTR_ERR_OR_ZERO(c.leaves) ?: dstb_change_check(&c) ?:
	      remove_node(&c, !effect->accept_loss && !read_other_copies(&c));
	err = dstb_change_end(&c, err);
	dstb_volume_unlock(vol);
	return err;
}

/* A witness has no data to move. So it leaves as soon as its successor, node @number, works. */
static int remove_replaced_witness(struct dstb_node *old, u32 number, struct dstb_effect *effect,
				   struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = dstb_volume_of(&old->set->client);
	struct dstb_errmsg ignored = {};
	struct dstb_change c;

	dstb_change_begin(&c, vol, effect, &ignored);
	c.leaves = old;
	if (dstb_node_is_ready(dstb_nodes_find(&vol->set, number)))
		dstb_change_end(&c, remove_node(&c, false));
	if (c.made)
		return 0;
	return dstb_error(errmsg, -EAGAIN,
			  "the new witness is node %u, but node %u can't leave now. Remove it when all nodes are connected",
			  number, old->number);
}

/*
 * Adds a node that gets all extents of @old, which is leaving afterwards. It has a number of its
 * own, and the index of @old in the end. The caller holds the control_lock. If @old is a witness,
 * it is freed when this succeeds, except in a dry run.
 */
int dstb_node_add_successor(struct dstb_node *old, const struct dstb_location *cfg,
			    bool overwrite, struct dstb_effect *effect,
			    struct dstb_errmsg *errmsg)
{
	struct dstb_node_config *new __free(kfree) = kzalloc(sizeof(*new), GFP_KERNEL);
	struct dstb_volume *vol = dstb_volume_of(&old->set->client);
	u32 number = dstb_table_free_number(vol);
	int err;

	if (!new)
		return -ENOMEM;
	if (old->config.leaving)
		return dstb_error(errmsg, -EALREADY, "node %u is leaving already", old->number);
	new->at = *cfg;
	new->settings.weight = old->config.weight;
	new->settings.zone = old->config.zone;
	new->settings.witness = old->config.witness;
	err = add_node(vol, new, old, overwrite, effect, errmsg);
	if (err || !old->config.witness || effect->dry_run)
		return err;
	return remove_replaced_witness(old, number, effect, errmsg);
}

static bool is_covered(struct dstb_node_set *set, u32 i)
{
	guard(spinlock_irq)(&set->lock);
	return dstb_core_may_amend(set->core) && !is_being_emptied(set->nodes[i]) &&
	       has_other_copies(set, i, dstb_full_copies(&set->map.geo)) &&
	       dstb_nodes_have_data(set, i, DSTB_LINK_READY, 1);
}

/* Returns a leaving node whose extents have enough other copies in service; or NULL. */
static struct dstb_node *find_removable(struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (set->nodes[i]->config.leaving && is_covered(set, i) &&
		    !dstb_member_forget_cost(set->nodes[i], true))
			return set->nodes[i];
	return NULL;
}

/* Removes a leaving node, if it is no longer needed. The caller holds the control_lock. */
static void remove_if_empty(struct dstb_volume *vol)
{
	struct dstb_errmsg errmsg = {};
	struct dstb_effect effect = {};
	struct dstb_node *node;
	struct dstb_change c;

	node = READ_ONCE(vol->set.client.dead) ? NULL : find_removable(&vol->set);
	if (!node)
		return;
	dstb_change_begin(&c, vol, &effect, &errmsg);
	c.leaves = node;
	if (!dstb_change_end(&c, remove_node(&c, false)) || c.made)
		return;
	dstb_moves_explain(&vol->moves, "node %u can't be removed yet: %s", node->number,
			   dstb_errmsg_or(&errmsg, "out of memory"));
	/* The attempt may have caused commits, which must not start the next one at once. */
	mod_delayed_work(dstb_run_wq, &vol->layout_work, RETRY);
}

/* Makes the changes of the layout that need no command. Commits and passes queue this. */
void dstb_layout_work_fn(struct work_struct *work)
{
	struct dstb_volume *vol = container_of(to_delayed_work(work), struct dstb_volume,
					       layout_work);

	if (!percpu_ref_tryget_live(&vol->users))
		return;
	dstb_volume_lock(vol, NULL);
	dstb_volume_show_size(vol);
	if (!READ_ONCE(vol->set.quiesced)) {
		remove_if_empty(vol);
		if (READ_ONCE(vol->moves.needs_width))
			dstb_volume_widen(vol);
	}
	dstb_volume_unlock(vol);
	percpu_ref_put(&vol->users);
}
