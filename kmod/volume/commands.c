// SPDX-License-Identifier: GPL-2.0
/*
 * Commands for a running volume and its nodes. The caller holds a reference of vol->users.
 */
#include <linux/blkdev.h>
#include <linux/wait_bit.h>

#include "lib/compat.h"
#include "volume/volume.h"

/* ---- nodes ---- */

static bool is_committed(struct dstb_node_set *set)
{
	bool settled;

	spin_lock_irq(&set->lock);
	settled = dstb_core_may_equalize(set->core);
	spin_unlock_irq(&set->lock);
	return settled;
}

/* Returns the node with this number, or an ERR_PTR. The caller keeps the control_lock. Sleeps. */
struct dstb_node *dstb_node_of(struct dstb_volume *vol, u32 number, struct dstb_errmsg *errmsg)
{
	struct dstb_node *node = dstb_nodes_find(&vol->set, number);

	if (!node)
		return ERR_PTR(dstb_error(errmsg, -ENOENT, "volume %s has no node %u",
					  vol->set.client.name, number));
	/* A node shows as in sync shortly before that is committed. Wait for the commit. */
	wait_var_event_timeout(&vol->set, is_committed(&vol->set), 2 * HZ);
	return node;
}

/**
 * dstb_node_suspend() - stop using a node until it is resumed
 * @vol:	the volume
 * @number:	of the node
 * @errmsg:	gets the error message
 *
 * Waits for the I/O of the node, and closes it. The last copy is flushed first, and requests then
 * wait for it.
 *
 * Context: process, after dstb_volume_lock(). May sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_suspend(struct dstb_volume *vol, u32 number,
		      struct dstb_errmsg *errmsg)
{
	struct dstb_node *node;

	node = dstb_node_of(vol, number, errmsg);
	if (IS_ERR(node))
		return PTR_ERR(node);
	if (dstb_life_state(node) == DSTB_LIFE_SUSPENDED)
		return dstb_error(errmsg, -EALREADY, "node %u is suspended already", number);
	if (dstb_failover_check_suspend(node, errmsg))
		return -EBUSY;
	dstb_hot_cool(&vol->wi);
	if (!dstb_life_suspend(node, NULL))
		return 0;
	return dstb_error(errmsg, -EINPROGRESS,
			  "node %u is suspended, but its disk hangs. It is flushed and closed when it answers",
			  number);
}

/* Looks the path up again, because the device number may have changed. */
static void refresh_dev(struct dstb_node *node)
{
	node->ep->local.dev = dstb_endpoint_path_dev(node->ep) ?: node->ep->local.dev;
}

/**
 * dstb_node_resume() - reconnect a suspended, failed or rejected node in the background
 * @vol:	the volume
 * @number:	of the node
 * @errmsg:	gets the error message
 *
 * Context: process, after dstb_volume_lock(). May sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_resume(struct dstb_volume *vol, u32 number,
		     struct dstb_errmsg *errmsg)
{
	struct dstb_node *node;

	node = dstb_node_of(vol, number, errmsg);
	if (IS_ERR(node))
		return PTR_ERR(node);
	/* The last copy stays in service although its disk fails. It may need a new open. */
	if (dstb_node_is_ready(node) && READ_ONCE(node->disk.failing))
		dstb_life_suspend(node, NULL);
	if (dstb_node_is_ready(node) && dstb_node_wants_replacement(node)) {
		dstb_assessment_reset(node);
		return 0;
	}
	if (dstb_node_is_ready(node))
		return dstb_error(errmsg, -EALREADY, "node %u is in service", number);
	if (!dstb_endpoint_has_location(node->ep))
		return dstb_advise(errmsg, -ENXIO, DST_ADVICE_NOT_GIVEN,
				   "node %u was not given at assembly", number);
	refresh_dev(node);
	dstb_life_command(node, DSTB_ON_RESUME, "");
	return 0;
}

/* Returns -EBUSY for a last holder, else 0. Only a rescue may drop the last current copy. */
int dstb_node_check_not_last_holder(const struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	if (!dstb_node_is_last_holder(node))
		return 0;
	if (dstb_node_is_ready(node))
		return dstb_error(errmsg, -EBUSY,
				  "node %u has the last current copy of some data. Wait until it is in sync",
				  node->number);
	return dstb_advise(errmsg, -EBUSY, DST_ADVICE_LAST_COPY,
			   "node %u has the last current copy of some data", node->number);
}

/* Returns the sectors that a full resync of the node copies. Needs the control_lock. */
u64 dstb_node_written(const struct dstb_node *node)
{
	const struct dstb_map *map = &node->set->map;

	return READ_ONCE(map->subextents[node->index]) * dstb_subextents_sectors(&map->geo, 1);
}

void dstb_node_save_state(struct dstb_node *node, struct dstb_node_saved_state *saved)
{
	spin_lock_irq(&node->lock);
	saved->suspended = dstb_life_state(node) == DSTB_LIFE_SUSPENDED;
	saved->failed = dstb_life_state(node) == DSTB_LIFE_FAILED && !node->ep->ops->connections;
	strscpy(saved->reason, node->reason);
	spin_unlock_irq(&node->lock);
}

/* Takes back the suspension by a command that was refused. A failed export is tried again. */
void dstb_node_restore(struct dstb_node *node, const struct dstb_node_saved_state *saved)
{
	if (saved->suspended || dstb_life_state(node) != DSTB_LIFE_SUSPENDED)
		return;
	if (saved->failed) {
		dstb_life_command(node, DSTB_ON_RESTORE, saved->reason);
	} else {
		refresh_dev(node);
		dstb_life_command(node, DSTB_ON_RESUME, "");
	}
}

static int check_not_fenced(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	if (READ_ONCE(vol->state) != DST_VOLUME_STATE_FENCED)
		return 0;
	return dstb_advise(errmsg, -EBUSY, DST_ADVICE_STATUS,
			   "volume '%s' is fenced, and must be stopped first",
			   vol->set.client.name);
}

/**
 * dstb_node_resolve() - end a split brain: discard the writes of a diverged node, and resync it
 * @vol:	the volume
 * @number:	of the node
 * @errmsg:	gets the error message
 *
 * Context: process, after dstb_volume_lock(). May sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_resolve(struct dstb_volume *vol, u32 number,
		      struct dstb_errmsg *errmsg)
{
	struct dstb_node *node;

	node = dstb_node_of(vol, number, errmsg);
	if (IS_ERR(node))
		return PTR_ERR(node);
	if (check_not_fenced(vol, errmsg))
		return -EBUSY;
	if (dstb_life_state(node) != DSTB_LIFE_REJECTED ||
	    !dstb_cond_is_given_up(dstb_node_cond(node)))
		return dstb_error(errmsg, -EINVAL, "node %u is %s: there is nothing to resolve",
				  number, dstb_node_state_name(READ_ONCE(node->state)));
	if (READ_ONCE(node->life->rejection) != DST_REJECTION_SPLIT_BRAIN)
		return dstb_advise(errmsg, -EINVAL, DST_ADVICE_WHY_REJECTED,
				   "node %u has no split brain", number);
	if (dstb_node_is_only_holder(node))
		return dstb_error(errmsg, -EINVAL, "no other node has the data of node %u",
				  number);
	if (dstb_node_check_not_last_holder(node, errmsg))
		return -EBUSY;
	dstb_life_command(node, DSTB_ON_RESOLVE, "");
	return 0;
}

/* ---- volumes ---- */

/*
 * Takes the control_lock for a command. The watch then ends its waits for a disk that hangs. Fails
 * only after a signal, so never in a worker.
 */
int dstb_volume_lock(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	if (mutex_lock_interruptible(&vol->control_lock))
		return dstb_error(errmsg, -EINTR, "interrupted while waiting for another command");
	WRITE_ONCE(vol->members.command_since, jiffies);
	rcu_assign_pointer(vol->members.command, current);
	return 0;
}

void dstb_volume_unlock(struct dstb_volume *vol)
{
	RCU_INIT_POINTER(vol->members.command, NULL);
	mutex_unlock(&vol->control_lock);
}

/*
 * Pauses the resync and all requests until dstb_volume_thaw(). The caller holds the control_lock.
 * On -ETIMEDOUT or -EINTR both go on, and @what names the wait that failed.
 */
int dstb_volume_freeze(struct dstb_volume *vol, const char **what)
{
	int err;

	/* The resync comes first, so that requests don't wait while it finishes its region. */
	*what = "the resync to pause";
	err = dstb_resync_pause(vol->members.sync, DSTB_FREEZE_MS);
	if (err)
		return err;
	*what = "requests to finish";
	err = dstb_io_freeze(&vol->path, DSTB_FREEZE_MS);
	if (err)
		dstb_resync_resume(vol->members.sync);
	return err;
}

void dstb_volume_thaw(struct dstb_volume *vol)
{
	dstb_io_thaw(&vol->path);
	dstb_resync_resume(vol->members.sync);
}

/*
 * If mismatches overflow the list, a resync waits for the repair. Its node may be the source, in
 * the regions that it has.
 */
static bool may_be_source(const struct dstb_node *node)
{
	if (READ_ONCE(node->sync.blank))
		return false;
	return READ_ONCE(node->set->map.nr_overflow) ? dstb_node_keeps_up(node) :
	       dstb_node_in_sync(node) || dstb_node_is_async_copy(node);
}

/* Gets the uuid of the disk that a repair names. Only a @source must be in service. */
static int find_named(struct dstb_volume *vol, u32 number, bool source, uuid_t *disk,
		      struct dstb_errmsg *errmsg)
{
	const struct dstb_node *node;

	if (number == DSTB_MAJORITY)
		return 0;
	guard(rcu)();
	node = dstb_nodes_find(&vol->set, number);
	if (!node || node->config.witness || (source && !may_be_source(node)))
		return dstb_error(errmsg, -EINVAL, "node %u is no copy that is in sync", number);
	*disk = node->disk.uuid;
	return 0;
}

/* Completes the @order of a repair. */
static int plan_repair(struct dstb_volume *vol, u32 source, u32 wrong,
		       struct dstb_scrub_order *order, struct dstb_errmsg *errmsg)
{
	const struct dstb_geometry *geo = &vol->set.map.geo;
	const char *name = vol->set.client.name;

	if (wrong != DSTB_MAJORITY && !dstb_has_parity(geo))
		return dstb_advise(errmsg, -EINVAL, DST_ADVICE_NO_MAJORITY,
				   "volume '%s' has no parity to rebuild a node from", name);
	if (source != DSTB_MAJORITY && dstb_has_parity(geo))
		return dstb_advise(errmsg, -EINVAL, DST_ADVICE_NAME_WRONG,
				   "volume '%s' has parity, so no node is a source", name);
	if (source == DSTB_MAJORITY && wrong == DSTB_MAJORITY && dstb_full_copies(geo) <= 2)
		return dstb_has_parity(geo) ?
		       dstb_advise(errmsg, -EINVAL, DST_ADVICE_NAME_WRONG,
				   "one parity can't tell which shard is wrong") :
		       dstb_advise(errmsg, -EINVAL, DST_ADVICE_NO_MAJORITY,
				   "two copies have no majority");
	return find_named(vol, source, true, &order->source, errmsg) ?:
	       find_named(vol, wrong, false, &order->wrong, errmsg);
}

/* A scrub also clears old findings, and retries bad sectors. That helps even with a single copy. */
static bool has_findings(struct dstb_volume *vol)
{
	struct dstb_scrub_status status;

	dstb_resync_status(vol->members.sync, &status);
	return status.last.mismatched || status.last.unreadable || READ_ONCE(vol->damage.lost.nr) ||
	       READ_ONCE(vol->set.map.nr_suspect);
}

/**
 * dstb_volume_scrub() - start or stop a background comparison of all copies
 * @vol:	the volume
 * @order:	what to do; gets the disks of the named nodes. NULL stops the running scrub
 * @source:	number of the node that is right; DSTB_MAJORITY to let the copies vote
 * @wrong:	with parity, number of the node that is wrong; DSTB_MAJORITY to let two parities
 *		decide
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_volume_scrub(struct dstb_volume *vol, struct dstb_scrub_order *order, u32 source,
		      u32 wrong, struct dstb_errmsg *errmsg)
{
	int err = 0;

	if (order && check_not_fenced(vol, errmsg))
		return -EBUSY;
	if (order && dstb_map_most(&vol->set.map) == 1 && !READ_ONCE(vol->sums.on) &&
	    !has_findings(vol))
		return dstb_error(errmsg, -EOPNOTSUPP,
				  "volume '%s' has no redundant copies to compare",
				  vol->set.client.name);
	if (order && order->repair)
		err = plan_repair(vol, source, wrong, order, errmsg);
	if (err)
		return err;
	err = dstb_resync_scrub(vol->members.sync, order);
	switch (err) {
	case -EALREADY:
		return dstb_error(errmsg, err, "a scrub of volume '%s' is under way",
				  vol->set.client.name);
	case -ENOENT:
		return dstb_error(errmsg, err, "no scrub of volume '%s' is under way",
				  vol->set.client.name);
	}
	return err;
}
