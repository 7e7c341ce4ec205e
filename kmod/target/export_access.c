// SPDX-License-Identifier: GPL-2.0
/*
 * Replaces the allow-list of an export that is in use.
 */
#include "lib/event.h"
#include "target/target.h"

/**
 * dstb_export_set_access() - replace the allow-list of an export
 * @net:	network namespace
 * @name:	name of the export
 * @access:	at least one rule
 * @keep:	the settings of @access that stay as they are, DSTB_KEEP_*
 * @force:	end the sessions that the new list does not allow
 * @errmsg:	gets the error message
 *
 * Commands that such a session has at the device may complete after this has returned.
 *
 * Context: process, may sleep.
 * Return: 0, -ENOENT, -EINVAL, or -EBUSY without @force. After an error nothing has changed.
 */
int dstb_export_set_access(struct net *net, const char *name, struct dstb_access *access,
			   u32 keep, bool force, struct dstb_errmsg *errmsg)
{
	struct dstb_grant *denied;
	struct dstb_export *exp;
	const char *state, *why;
	bool tls, open;
	u32 i;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, errmsg);
	if (!exp)
		return -ENOENT;
	tls = access->tls || (keep & DSTB_KEEP_TLS && exp->arb.config.access.tls);
	access->tls = tls;
	if (keep & DSTB_KEEP_CLEAR)
		access->clear = exp->arb.config.access.clear;
	why = dstb_access_check(access);
	for (i = 0; !why && i < exp->arb.config.nr_listen; i++)
		why = dstb_check_listen(&exp->arb.config.listen[i], access, &open);
	if (why)
		return dstb_error(errmsg, -EINVAL, "%s", why);
	/* A typing error in an address must not take a disk away from a volume. */
	access->tls = false; /* a peer with a key connects again, with TLS */
	denied = force ? NULL : dstb_arbiter_find_denied(&exp->arb, access);
	access->tls = tls;
	if (denied)
		return dstb_advise(errmsg, -EBUSY, DST_ADVICE_BARS_USER,
				   "volume '%s' at %s uses the export, and the new allow-list does not let it",
				   denied->volume,
				   container_of(denied, struct dstb_tsession, grant)->address);
	dstb_arbiter_set_access(&exp->arb, access);
	state = exp->arb.suspended ? "suspended" : "added";
	dstb_event_export(net, name, state, state, "the allow-list has changed");
	return 0;
}
