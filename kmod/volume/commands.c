// SPDX-License-Identifier: GPL-2.0
/*
 * What the operator can do to a volume and its nodes while it runs.
 */
#include <linux/blkdev.h>
#include <linux/delay.h>

#include "lib/compat.h"
#include "volume/volume.h"

#define FREEZE_MS	10000	/* limit for the resync to pause, and for requests to finish */
#define DRAIN_MS	1000	/* then who stops the volume by force has his turn */
#define DRAIN_MAX_MS	30000	/* others wait, too, for netlink's lock */
#define LOCK_MS		20	/* another command may take as long as a device does */

/* ---- nodes ---- */

/* A node is shown as in sync a moment before the commit that lets it replace another one. */
static void wait_for_commit(struct dstb_node_set *set)
{
	unsigned long end = jiffies + 2 * HZ;
	bool done;

	do {
		spin_lock_irq(&set->lock);
		done = dstb_core_may_equalize(set->core);
		spin_unlock_irq(&set->lock);
	} while (!done && time_before(jiffies, end) && !msleep_interruptible(LOCK_MS));
}

int dstb_volume_check_metadata(const struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	if (vol->members.super)
		return 0;
	dstb_set_error_msg(extack, "volume '%s' has no metadata, so its nodes can't be changed",
			   vol->set.client.name);
	return -EOPNOTSUPP;
}

/**
 * dstb_node_of() - the node that somebody means
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the sentence
 *
 * Others may have come or gone while he waited for the lock, and have his node's index now.
 * Context: process, with the control_lock: it stays as long as that is held.
 * Return: the node, or an ERR_PTR.
 */
struct dstb_node *dstb_node_of(struct dstb_volume *vol, struct dstb_node_ref ref,
			       struct netlink_ext_ack *extack)
{
	if (dstb_volume_check_metadata(vol, extack))
		return ERR_PTR(-EOPNOTSUPP);
	if (ref.table != vol->table || ref.index >= vol->set.nr_nodes) {
		dstb_set_error_msg(extack,
				   "the nodes of volume '%s' have changed meanwhile. Check the index and try again",
				   vol->set.client.name);
		return ERR_PTR(-EAGAIN);
	}
	wait_for_commit(&vol->set);
	return vol->set.nodes[ref.index];
}

/**
 * dstb_node_suspend() - do without a node for a while
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the sentence
 *
 * What is under way on it ends in peace, then its session or device is closed. Where nobody else
 * has its data, requests for it wait, and it is flushed before. Return: 0 or a negative errno.
 */
int dstb_node_suspend(struct dstb_volume *vol, struct dstb_node_ref ref,
		      struct netlink_ext_ack *extack)
{
	struct dstb_node *node;

	guard(mutex)(&vol->control_lock);
	node = dstb_node_of(vol, ref, extack);
	if (IS_ERR(node))
		return PTR_ERR(node);
	if (node->link.suspended) {
		dstb_set_error_msg(extack, "node %u is suspended already", ref.index);
		return -EALREADY;
	}
	dstb_member_suspend(node);
	return 0;
}

/* The device may have another number by now. */
static void refresh_dev(struct dstb_node *node)
{
	struct fs_struct *own;
	dev_t dev;

	if (node->config.path[0] != '/')
		return;
	own = dstb_paths_begin();
	if (!lookup_bdev(node->config.path, &dev))
		node->local.dev = dev;
	dstb_paths_end(own);
}

/**
 * dstb_node_resume() - go on with a node that was suspended, has failed, or was refused
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the sentence
 *
 * It is connected and looked at in the background.
 * Return: 0 or a negative errno.
 */
int dstb_node_resume(struct dstb_volume *vol, struct dstb_node_ref ref,
		     struct netlink_ext_ack *extack)
{
	struct dstb_node *node;

	guard(mutex)(&vol->control_lock);
	node = dstb_node_of(vol, ref, extack);
	if (IS_ERR(node))
		return PTR_ERR(node);
	if (READ_ONCE(node->ready)) {
		dstb_set_error_msg(extack, "node %u is in service", ref.index);
		return -EALREADY;
	}
	if (!dstb_node_has_location(node)) {
		dstb_set_error_msg(extack,
				   "node %u was not given at assembly. Assemble the volume again with it, or use 'dstctl node replace'",
				   ref.index);
		return -ENXIO;
	}
	refresh_dev(node);
	dstb_member_resume(node);
	return 0;
}

/**
 * dstb_node_replace() - put another medium in the place of a node
 * @vol:	the volume
 * @ref:	the node
 * @cfg:	where the new one is
 * @overwrite:	although it is not blank
 * @extack:	gets the sentence
 *
 * Return: 0, and its resync has begun; or a negative errno, and the node is where it was; one that
 * was in service comes back, others are suspended.
 */
int dstb_node_replace(struct dstb_volume *vol, struct dstb_node_ref ref,
		      const struct dstb_node_config *cfg, bool overwrite,
		      struct netlink_ext_ack *extack)
{
	struct dstb_node *node;
	bool was_stopped;
	int err;

	guard(mutex)(&vol->control_lock);
	node = dstb_node_of(vol, ref, extack);
	if (IS_ERR(node))
		return PTR_ERR(node);
	was_stopped = dstb_node_needs_resume(node);
	err = dstb_member_replace(node, cfg, overwrite, extack);
	if (err && node->link.suspended && !was_stopped) {
		refresh_dev(node);
		dstb_member_resume(node);
	}
	return err;
}

/*
 * One that has fenced the volume refuses it again, whatever is thrown away, unless its export is
 * another one by now: it is being connected.
 */
static int check_not_fenced(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	if (!READ_ONCE(node->refusal.fenced))
		return 0;
	flush_delayed_work(&node->link.reconnect);
	if (!READ_ONCE(node->refusal.fenced))
		return 0;
	WRITE_ONCE(node->refusal.discard, false);
	dstb_set_error_msg(extack,
			   "the export of node %u has fenced this volume. Remove the export and add it again, then repeat this command",
			   node->index);
	return -ESTALE;
}

/**
 * dstb_node_resolve() - throw away what a node has that has diverged
 * @vol:	the volume
 * @ref:	the node
 * @extack:	gets the sentence
 *
 * Return: 0, and its resync begins; or a negative errno.
 */
int dstb_node_resolve(struct dstb_volume *vol, struct dstb_node_ref ref,
		      struct netlink_ext_ack *extack)
{
	struct dstb_node *node;

	guard(mutex)(&vol->control_lock);
	node = dstb_node_of(vol, ref, extack);
	if (IS_ERR(node))
		return PTR_ERR(node);
	if (READ_ONCE(node->state) != DST_NODE_STATE_REJECTED) {
		dstb_set_error_msg(extack, "node %u is %s: there is nothing to resolve", ref.index,
				   dstb_node_state_name(READ_ONCE(node->state)));
		return -EINVAL;
	}
	if (!READ_ONCE(node->refusal.diverged) && !READ_ONCE(node->refusal.fenced)) {
		dstb_set_error_msg(extack,
				   "node %u has no split brain. 'dstctl status' says why it is rejected",
				   ref.index);
		return -EINVAL;
	}
	if (!vol->wi.bits && !node->config.witness) {
		dstb_set_error_msg(extack, "no other node has the data of node %u", ref.index);
		return -EINVAL;
	}
	WRITE_ONCE(node->refusal.discard, true);
	dstb_member_resume(node);
	return check_not_fenced(node, extack);
}

/* ---- volumes ---- */

/*
 * Pauses the resync and all requests until dstb_volume_thaw(). The caller holds the control_lock.
 * On -ETIMEDOUT or -EINTR both go on, and @what names the wait that failed.
 */
int dstb_volume_freeze(struct dstb_volume *vol, const char **what)
{
	int err;

	/* The resync comes first, so that requests don't wait while it finishes its region. */
	*what = "the resync to pause";
	err = dstb_resync_pause(vol->members.sync, FREEZE_MS);
	if (err)
		return err;
	*what = "requests to finish";
	err = dstb_io_freeze(&vol->path, FREEZE_MS);
	if (err)
		dstb_resync_go_on(vol->members.sync);
	return err;
}

void dstb_volume_thaw(struct dstb_volume *vol)
{
	dstb_io_thaw(&vol->path);
	dstb_resync_go_on(vol->members.sync);
}

/*
 * Waits until no request is under way. What the legs of nodes are would not do: those of resync go
 * on, and a request that waits for a bit of the bitmap has none. The control_lock is given back now
 * and then: who stops the volume by force ends what this waits for, and takes it.
 */
static int drain(struct dstb_volume *vol)
{
	unsigned long end = jiffies + msecs_to_jiffies(DRAIN_MAX_MS);
	int err;

	do {
		err = -ETIMEDOUT;
		if (mutex_trylock(&vol->control_lock)) {
			err = dstb_io_freeze(&vol->path, DRAIN_MS);
			if (!err)
				dstb_io_thaw(&vol->path);
			mutex_unlock(&vol->control_lock);
		} else if (msleep_interruptible(LOCK_MS)) {
			return -EINTR;
		}
		/* Else nobody would get through who has been let go on. */
		if (!READ_ONCE(vol->path.suspended))
			return -ECANCELED;
	} while (err == -ETIMEDOUT && time_before(jiffies, end));
	return err;
}

/**
 * dstb_volume_suspend() - hold new I/O
 * @vol:	the volume
 * @extack:	gets the sentence
 *
 * Returns when what was under way has ended; or -EINTR or -ETIMEDOUT, and new I/O is held all the
 * same.
 * Return: 0 or a negative errno.
 */
int dstb_volume_suspend(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	bool was;
	int err;

	spin_lock_irq(&vol->path.lock);
	was = vol->path.suspended;
	vol->path.suspended = true;
	WRITE_ONCE(vol->set.paused, true);
	spin_unlock_irq(&vol->path.lock);
	if (was) {
		dstb_set_error_msg(extack, "volume '%s' is suspended already",
				   vol->set.client.name);
		return -EALREADY;
	}
	dstb_volume_update(vol);
	err = drain(vol);
	if (err == -ECANCELED)
		dstb_set_error_msg(extack, "volume '%s' was resumed meanwhile",
				   vol->set.client.name);
	else if (err)
		dstb_set_error_msg(extack,
				   "%s: new requests wait, but earlier ones are still under way",
				   err == -EINTR ? "interrupted" : "timed out");
	return err;
}

/**
 * dstb_volume_resume() - go on after dstb_volume_suspend()
 * @vol:	the volume
 * @extack:	gets the sentence
 *
 * Return: 0 or a negative errno.
 */
int dstb_volume_resume(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	bool was;

	spin_lock_irq(&vol->path.lock);
	was = vol->path.suspended;
	vol->path.suspended = false;
	WRITE_ONCE(vol->set.paused, vol->members.super && !vol->path.quorum);
	spin_unlock_irq(&vol->path.lock);
	if (!was) {
		dstb_set_error_msg(extack, "volume '%s' is not suspended", vol->set.client.name);
		return -EALREADY;
	}
	dstb_volume_update(vol);
	queue_work(vol->set.workers->submit, &vol->path.held_work);
	return 0;
}

/**
 * dstb_volume_scrub() - compare the copies of a volume in the background, or end that
 * @vol:	the volume
 * @repair:	make copies that differ the same as the first
 * @end:	end the one that runs
 * @extack:	gets the sentence
 *
 * Return: 0 or a negative errno.
 */
int dstb_volume_scrub(struct dstb_volume *vol, bool repair, bool end,
		      struct netlink_ext_ack *extack)
{
	int err = dstb_resync_scrub(vol->members.sync, repair, end);

	switch (err) {
	case -EOPNOTSUPP:
		dstb_set_error_msg(extack, "volume '%s' has no redundant copies to compare",
				   vol->set.client.name);
		break;
	case -EALREADY:
		dstb_set_error_msg(extack, "a scrub of volume '%s' is under way",
				   vol->set.client.name);
		break;
	case -ENOENT:
		dstb_set_error_msg(extack, "no scrub of volume '%s' is under way",
				   vol->set.client.name);
		break;
	}
	return err;
}
