// SPDX-License-Identifier: GPL-2.0
/*
 * Replaces the disk of a node while the volume runs. A disk that works stays until its successor is
 * complete. Otherwise the new disk inherits the slots of the node, and gets a full resync.
 *
 * If the new location has the node's own disk, the node is relocated, and gets what it missed.
 */
#include "volume/volume.h"

struct replacement {
	struct dstb_node *node;
	struct dstb_errmsg *errmsg;
	int err;
};

static void commit_fn(void *arg)
{
	struct replacement *r = arg;

	r->err = dstb_commit_before_change(dstb_members_of(r->node->set), r->node, r->errmsg);
}

/* Erases and admits the new disk. With a reader's session, this only checks it. */
static int admit_disk(struct dstb_node *node, bool overwrite, struct dstb_errmsg *errmsg)
{
	struct replacement r = { .node = node, .errmsg = errmsg };
	int err = dstb_check_new_disk(node, overwrite, errmsg);

	if (err || dstb_endpoint_is_inspected(node->ep))
		return err;
	dstb_meta_call(node->set->meta_wq, commit_fn, &r);
	err = r.err ?: dstb_super_wipe(node->ep);
	if (err)
		return err;
	/* The connect work waits for life->lock, and finds the node admitted. */
	dstb_life_command(node, DSTB_ON_RESUME, "");
	if (dstb_admit_new_disk(node))
		return 0;
	return dstb_error(errmsg, -EAGAIN, "volume '%s' has no quorum, so node %u keeps its disk",
			  node->set->client.name, node->number);
}

/* Returns true if the node is away, and its own disk is at @to. It then has that location. */
static bool try_relocate(struct dstb_node *node, const struct dstb_location *to)
{
	if (dstb_link_settle(node, NULL))
		return false;
	guard(mutex)(&node->life->lock);
	if (dstb_node_is_up(node) || READ_ONCE(node->set->client.dead) ||
	    !dstb_relocate_if_own(node, to))
		return false;
	dstb_life_command(node, DSTB_ON_RESUME, "");
	return true;
}

/* An idle volume notices only with the next heartbeat that a disk was pulled out. */
static bool is_pulled_out(struct dstb_node *node)
{
	if (dstb_link_settle(node, NULL))
		return false;
	guard(mutex)(&node->life->lock);
	return node->ep->local.bdev && test_bit(GD_DEAD, &node->ep->local.bdev->bd_disk->state);
}

static bool has_address(const struct dstb_node *node, const struct dstb_location *to)
{
	return !to->path[0] && !node->ep->at.path[0] && !strcmp(node->ep->at.export, to->export) &&
	       dstb_addr_equal(&node->ep->at.addr, &to->addr);
}

/* Like replace_disk(), but accepts only the node's own disk. */
static int replace_location(struct dstb_node *node, const struct dstb_location *cfg,
			    struct dstb_errmsg *errmsg)
{
	int err;

	if (has_address(node, cfg))
		return dstb_error(errmsg, -EALREADY, "node %u has that address already",
				  node->number);
	/* The last copy stays in service even if its disk fails. A heartbeat finds that out. */
	if (dstb_node_is_ready(node) && strcmp(node->ep->at.path, cfg->path))
		dstb_heartbeat_all(node->set);
	if (dstb_node_is_up(node) && (READ_ONCE(node->disk.failing) || is_pulled_out(node)) &&
	    dstb_life_suspend(node, errmsg))
		return -EBUSY;
	if (dstb_node_is_up(node))
		return dstb_error(errmsg, -EALREADY, "node %u is in service", node->number);
	err = dstb_check_location(dstb_volume_of(&node->set->client), node, cfg, errmsg);
	if (err || try_relocate(node, cfg))
		return err;
	return dstb_error(errmsg, -EMEDIUMTYPE,
			  "the disk there is not node %u of the volume, or can't be used",
			  node->number);
}

/* Checks the votes first: another machine must not be able to form a quorum with the old disk. */
static int give_up_node(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	if (dstb_node_is_spare(node, DSTB_OTHERS_READY) &&
	    dstb_commit_check_votes(node->set, node, errmsg))
		return -EAGAIN;
	return dstb_life_remove(node, errmsg);
}

static int check_no_loss(const struct dstb_node *node, const struct dstb_effect *effect,
			 struct dstb_errmsg *errmsg)
{
	if (effect->accept_loss)
		return 0;
	dstb_member_verify(node);
	return dstb_member_check_forget(node, true, errmsg);
}

static bool is_working_copy(const struct dstb_node *node)
{
	return (dstb_node_in_sync(node) || dstb_node_is_async_copy(node)) &&
	       !node->config.witness && dstb_node_is_ready(node) &&
	       node->set->map.used[node->index];
}

/* Returns true if a node stays until its successor is complete. */
static bool awaits_successor(const struct dstb_node *node)
{
	return node->config.witness ? dstb_node_is_ready(node) : is_working_copy(node);
}

/* Returns true if a node fails its heartbeats, and no record can be committed without it. */
static bool blocks_commits(const struct dstb_node *node)
{
	u32 i;

	for (i = 0; i < node->set->nr_data; i++)
		if (i != node->index && dstb_node_in_sync(node->set->nodes[i]) &&
		    is_working_copy(node->set->nodes[i]))
			return false;
	return dstb_node_has_mark(node, DSTB_MARK_FAILING);
}

/*
 * The caller holds the control_lock. After a failure the node has its old disk, and may be
 * suspended.
 */
static int replace_disk(struct dstb_node *node, const struct dstb_location *cfg, bool overwrite,
			struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	struct dstb_location old = node->ep->at;
	struct dstb_volume *vol = dstb_volume_of(&node->set->client);
	int err;

	old.dev = node->ep->local.dev;
	err = dstb_check_location(vol, node, cfg, errmsg);
	if (err || (!overwrite && !effect->dry_run && try_relocate(node, cfg)))
		return err;
	/* An idle volume may not know that a disk has died. */
	if (awaits_successor(node))
		dstb_heartbeat_all(node->set);
	if (is_working_copy(node) && blocks_commits(node))
		return dstb_advise(errmsg, -EIO, DST_ADVICE_STATUS,
				   "node %u has the last copy, and its disk fails writes, so it can't store the change",
				   node->number);
	/* A disk can't be its own successor. */
	if (awaits_successor(node) && !dstb_check_location(vol, NULL, cfg, NULL))
		return dstb_node_add_successor(node, cfg, overwrite, effect, errmsg);
	if (dstb_node_is_only_holder(node))
		return dstb_error(errmsg, -EINVAL,
				  "no other node has the data of node %u. Bring it back or resume it first",
				  node->number);
	if (dstb_node_check_not_last_holder(node, errmsg))
		return -EBUSY;
	err = check_no_loss(node, effect, errmsg);
	if (err)
		return err;
	effect->to_copy = dstb_node_written(node);
	if (effect->dry_run)
		return 0;
	/* Until it is given up, its resync may still meet a bad sector of the source. */
	err = give_up_node(node, errmsg) ?: check_no_loss(node, effect, errmsg);
	if (err)
		return err;
	guard(mutex)(&node->life->lock);
	dstb_relocate(node, cfg);
	/* Never end the session of another writer, even if the volume was taken over. */
	err = dstb_node_reopen(node, overwrite ? DSTB_OPEN_IF_FREE : DSTB_OPEN_INSPECT, errmsg);
	if (!err && dstb_endpoint_is_inspected(node->ep))
		err = admit_disk(node, overwrite, errmsg) ?:
		      dstb_node_reopen(node, DSTB_OPEN_IF_FREE, errmsg);
	if (!err)
		err = admit_disk(node, overwrite, errmsg);
	if (err) {
		dstb_endpoint_blame_network(node->ep, errmsg);
		dstb_endpoint_close(node->ep);
		dstb_relocate(node, &old);
	}
	return err;
}

/**
 * dstb_node_replace() - give a node another disk, and start its resync
 * @vol:	the volume
 * @number:	of the node
 * @cfg:	location of the new disk
 * @accept:	which disks may be there
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * After a failure the node keeps its old disk, except with -EINPROGRESS. A witness may have got a
 * successor, and then @errmsg says so.
 *
 * Context: process, after dstb_volume_lock(). May sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_replace(struct dstb_volume *vol, u32 number,
		      const struct dstb_location *cfg, enum dstb_accept accept,
		      struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	struct dstb_node_saved_state saved;
	struct dstb_node *node;
	int err;

	node = dstb_node_of(vol, number, errmsg);
	if (IS_ERR(node))
		return PTR_ERR(node);
	err = dstb_failover_check_node(vol, cfg, errmsg);
	if (err)
		return err;
	dstb_node_save_state(node, &saved);
	effect->capacity = vol->set.map.geo.capacity;
	if (accept == DSTB_ACCEPT_OWN)
		err = effect->dry_run ? 0 : replace_location(node, cfg, errmsg);
	else
		err = replace_disk(node, cfg, accept == DSTB_ACCEPT_ANY, effect, errmsg);
	if (err)
		dstb_node_restore(node, &saved);
	else if (accept != DSTB_ACCEPT_OWN && !effect->dry_run)
		err = dstb_commit_check_stored(&vol->set, errmsg);
	return err;
}
