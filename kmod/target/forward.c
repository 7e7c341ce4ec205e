// SPDX-License-Identifier: GPL-2.0
/*
 * The primary of a shared volume takes the requests of its standbys. Their sessions have the role
 * FORWARD, and their commands go to the volume instead of the export's disk.
 *
 * The volume orders the writes that it has received. So a new session of a standby begins only when
 * its old one receives no more (R6). Only one export offers a volume, and its arbiter enforces that
 * rule. If another export takes its place, the new one waits for all sessions of the first.
 */
#include <linux/wait_bit.h>
#include <net/net_namespace.h>

#include "target/target.h"

static LIST_HEAD(forwards); /* under dstb_target_lock */

/* Returns the volume that @exp offers, or NULL. A NULL @volume matches any. Needs the lock. */
struct dstb_forward *dstb_forward_find(const struct dstb_export *exp, const u8 *volume)
{
	struct dstb_forward *forward;

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry(forward, &forwards, list)
		if (net_eq(forward->client->net, exp->net) &&
		    !strcmp(forward->export, exp->arb.config.name) &&
		    (!volume || !memcmp(&forward->client->uuid, volume, UUID_SIZE)))
			return forward;
	return NULL;
}

/**
 * dstb_forward_start() - accept the sessions of standbys
 * @forward:	the volume. It has committed its term, so no earlier primary can write
 *
 * Context: process, may sleep.
 */
void dstb_forward_start(struct dstb_forward *forward)
{
	guard(mutex)(&dstb_target_lock);
	list_add(&forward->list, &forwards);
}

/**
 * dstb_forward_stop() - end the sessions of standbys. Their commands get no reply
 * @forward:	the volume. It need not be started
 *
 * Context: process, may sleep. Does not wait for the commands.
 */
void dstb_forward_stop(struct dstb_forward *forward)
{
	struct dstb_tsession *sess;
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	list_del_init(&forward->list);
	list_for_each_entry(exp, &dstb_exports, list)
		dstb_for_each_session(sess, exp)
			if (sess->forward == forward)
				dstb_grant_end(&sess->grant, DST_WIRE_ENOTPRIMARY,
					       "this machine is no longer the primary");
}

/**
 * dstb_forward_wait() - wait until the commands of all standbys have ended
 * @forward:	the volume, stopped
 * @timeout:	in jiffies
 *
 * Context: process, sleeps.
 * Return: true if they have. Then the target does not use @forward any more.
 */
bool dstb_forward_wait(struct dstb_forward *forward, unsigned long timeout)
{
	wait_var_event_timeout(forward, list_empty(&forward->sessions), timeout);
	guard(mutex)(&dstb_target_lock);
	return list_empty(&forward->sessions);
}
