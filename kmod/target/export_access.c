// SPDX-License-Identifier: GPL-2.0
/*
 * Replaces the allow-list of an export that is in use.
 */
#include "lib/event.h"
#include "target/target.h"

static bool is_allowed(const struct dstb_tsession *sess, const struct dstb_access *access)
{
	return dstb_access_right(access, &sess->peer) >=
	       (sess->info.role == DST_WIRE_READER ? DST_RIGHT_READ : DST_RIGHT_WRITE);
}

/* A typing error in an address must not take a disk away from a volume. */
static int check_sessions(const struct dstb_export *exp, const struct dstb_access *access,
			  struct netlink_ext_ack *extack)
{
	const struct dstb_tsession *sess;

	list_for_each_entry(sess, &exp->sessions, list)
		if (!sess->dead && !is_allowed(sess, access))
			return dstb_error(extack, -EBUSY,
					  "volume '%s' at %s uses the export, and the new allow-list does not let it. --force takes the disk away from it",
					  sess->info.volume, sess->info.peer);
	return 0;
}

/**
 * dstb_export_set_access() - replace the allow-list of an export
 * @net:	network namespace
 * @name:	name of the export
 * @access:	at least one rule. Its member tls is set to that of the export
 * @force:	end the sessions that the new list does not allow
 * @extack:	gets the error message
 *
 * Commands that such a session has at the device may complete after this has returned.
 *
 * Context: process, may sleep.
 * Return: 0, -ENOENT, -EINVAL, or -EBUSY without @force. After an error nothing has changed.
 */
int dstb_export_set_access(struct net *net, const char *name, struct dstb_access *access,
			   bool force, struct netlink_ext_ack *extack)
{
	struct dstb_tsession *sess;
	struct dstb_export *exp;
	const char *state;
	u32 i;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, extack);
	if (!exp)
		return -ENOENT;
	access->tls = exp->config.access.tls;
	for (i = 0; i < access->nr_rules; i++)
		if (access->rules[i].name[0] && !access->tls)
			return dstb_error(extack, -EINVAL,
					  "a key or a certificate in the allow-list needs an export with --tls");
	if (!force && check_sessions(exp, access, extack))
		return -EBUSY;
	exp->config.access = *access;
	list_for_each_entry(sess, &exp->sessions, list) {
		if (is_allowed(sess, access))
			sess->right = dstb_access_right(access, &sess->peer);
		else
			dstb_tsession_end(sess, DST_WIRE_ESESSION, "the allow-list has changed");
	}
	/* A claim that waits is checked against the allow-list again. */
	dstb_claim_kick_all(exp);
	state = exp->suspended ? "suspended" : "added";
	dstb_event_export(net, name, state, state, "the allow-list has changed");
	return 0;
}
