// SPDX-License-Identifier: GPL-2.0
/*
 * Gives a running volume other settings. The operator may need them because nodes are missing or
 * hang. So they take effect at once, and the next record stores them.
 */
#include <linux/wait_bit.h>

#include "lib/wait.h"
#include "volume/volume.h"

#define STORE_WAIT	(10 * HZ)	/* for the commit, which may hang with a disk */
#define RENEW_WAIT	(3 * HZ)	/* for the new session of one node */

static bool fails_requests(const struct dstb_volume *vol)
{
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++)
		if (dstb_node_fails_fast(vol->set.nodes[i]))
			return true;
	return READ_ONCE(vol->path.park_fails);
}

/**
 * dstb_volume_check_settings() - check that a volume can get these settings
 * @vol:	the volume; its table of nodes can't change
 * @new:	all settings
 * @errmsg:	gets the error message
 *
 * Context: process.
 * Return: 0 or a negative errno.
 */
int dstb_volume_check_settings(const struct dstb_volume *vol, const struct dstb_settings *new,
			       struct dstb_errmsg *errmsg)
{
	const char *why = dstb_settings_check(new, vol->members.super->shared);

	if (why)
		return dstb_error(errmsg, -EINVAL, "%s", why);
	/* The bitmap has not waited for those nodes either. */
	if (!new->of[DST_SET_NO_WAIT] && dstb_setting(&vol->set, DST_SET_NO_WAIT) &&
	    fails_requests(vol))
		return dstb_error(errmsg, -EBUSY,
				  "the requests of volume '%s' fail already. They can wait again when its nodes are back",
				  vol->set.client.name);
	return 0;
}

/* Only a handshake turns data digests on or off. Requests must not fail for that. */
static void renew_session(struct dstb_volume *vol, struct dstb_node *node)
{
	bool frozen, ready;
	const char *what;

	if (node->ep->at.path[0])
		return;
	/* A handshake under way may have read the old setting. */
	scoped_guard(mutex, &node->life->lock)
		if (!dstb_endpoint_has_old_session(node->ep))
			return;
	frozen = dstb_setting(&vol->set, DST_SET_NO_WAIT) && !dstb_volume_freeze(vol, &what);
	ready = dstb_node_is_ready(node);
	dstb_endpoint_abort(node->ep, "data digests were turned on or off", false);
	if (ready)
		wait_var_event_timeout(&vol->set, !dstb_endpoint_has_old_session(node->ep) &&
				       dstb_node_is_ready(node), RENEW_WAIT);
	if (frozen)
		dstb_volume_thaw(vol);
}

static bool are_stored(struct dstb_volume *vol)
{
	guard(spinlock_irq)(&vol->set.lock);
	return !memcmp(&vol->members.stored, &vol->set.settings, sizeof(vol->set.settings));
}

/**
 * dstb_volume_apply_settings() - give a running volume other settings
 * @vol:	the volume
 * @new:	all settings, after dstb_volume_check_settings()
 * @errmsg:	gets a warning if no quorum has stored them yet
 *
 * Context: process, with the control_lock. Sleeps for seconds.
 */
void dstb_volume_apply_settings(struct dstb_volume *vol, const struct dstb_settings *new,
				struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = &vol->set;
	const struct dstb_settings old = set->settings;
	u32 i;

	if (!memcmp(&old, new, sizeof(old)) && are_stored(vol))
		return;
	dstb_settings_set(set, new);
	dstb_wake_var(set);
	dstb_nodes_kick_commit(set);
	dstb_resync_kick(vol->members.sync);
	if (READ_ONCE(vol->path.quorum) && !READ_ONCE(set->client.dead))
		dstb_wait_var(&vol->members.stored, are_stored(vol), TASK_KILLABLE, STORE_WAIT);
	for (i = 0; i < set->nr_nodes; i++) {
		if (new->of[DST_SET_NO_WAIT] > old.of[DST_SET_NO_WAIT] &&
		    dstb_node_is_needed(set->nodes[i]))
			dstb_life_command(set->nodes[i], DSTB_ON_NEEDED, "");
		if (new->of[DST_SET_DATA_DIGEST] != old.of[DST_SET_DATA_DIGEST])
			renew_session(vol, set->nodes[i]);
	}
	if (!are_stored(vol))
		dstb_set_error_msg(errmsg,
				   "the settings are in effect, but too few nodes have stored them yet. Until then, a stop or a failover may undo them");
}
