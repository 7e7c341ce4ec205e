// SPDX-License-Identifier: GPL-2.0
/*
 * Volumes of this kernel at an export, without a socket. A disk that is a node here and exported to
 * the partner has one owner in this way: what excludes whom, who is replaced and who is fenced is
 * decided by the same claims as for those who come over the network.
 *
 * The holder submits to the export's device itself. So it is the holder who knows when nothing of
 * it is with the device: it is asked to leave, stops, waits, and detaches; until then nobody takes
 * its place. dstb_target_lock protects the session; leave() is called with it held, so it is not
 * called any more when dstb_export_leave() has returned.
 */
#include <linux/slab.h>

#include "target/target.h"

#define POLL_MS	200

static void claim_kick(struct dstb_claim *claim)
{
	complete(&container_of(claim, struct dstb_local_session, claim)->kicked);
}

static int report_missing(const char *name, struct netlink_ext_ack *extack)
{
	dstb_set_error_msg(extack, "no export named '%s' here", name);
	return -ENOENT;
}

/* Drops dstb_target_lock while it waits, so the caller holds a reference on the export. */
static int wait_granted(struct dstb_local_session *ls, struct dstb_export *exp,
			const struct dstb_client *client, const struct dst_wire_hello *hello,
			struct netlink_ext_ack *extack)
{
	char text[DST_WIRE_TEXT];
	long left;

	while (!exp->removed) {
		u32 status = dstb_claim_decide(&ls->claim, exp, hello, text);

		if (!status)
			return 0;
		if (status != DSTB_CLAIM_WAIT) {
			dstb_set_error_msg(extack, "%s", text);
			return dstb_wire_errno(status);
		}
		mutex_unlock(&dstb_target_lock);
		left = wait_for_completion_interruptible_timeout(&ls->kicked,
								 msecs_to_jiffies(POLL_MS));
		mutex_lock(&dstb_target_lock);
		if (left < 0)
			return -EINTR;
		if (READ_ONCE(client->dead))
			return -ECANCELED;
		/* No kick is lost: under the lock, the next decision covers all kicks so far. */
		reinit_completion(&ls->kicked);
	}
	return report_missing(exp->config.name, extack);
}

static int attach(struct dstb_local_session *ls, struct dstb_export *exp,
		  const struct dstb_client *client, const struct dst_wire_hello *hello,
		  struct netlink_ext_ack *extack)
{
	int err;

	guard(mutex)(&dstb_target_lock);
	err = wait_granted(ls, exp, client, hello, extack);
	if (!err) {
		dstb_tsession_init(&ls->sess, exp, &ls->claim, hello);
		ls->sess.local = ls;
		strscpy(ls->sess.info.peer, "local", sizeof(ls->sess.info.peer));
		dstb_tsession_opened(&ls->sess);
	}
	dstb_claim_drop(&ls->claim);
	return err;
}

static void claim_fill(struct dstb_claim *claim, const struct dstb_client *client, u32 role,
		       bool takeover)
{
	claim->kick = claim_kick;
	claim->ident.client = client->uuid;
	claim->ident.instance = client->instance;
	claim->right = DST_RIGHT_TAKEOVER;
	claim->volume = client->name;
	claim->role = role;
	claim->takeover = takeover && role == DST_WIRE_WRITER;
}

/**
 * dstb_export_attach() - use the device of an export of this kernel, as its owner
 * @client:	the volume; the export is looked for in its network namespace. Its uuid and
 *		instance are what the export goes by
 * @name:	name of the export
 * @role:	enum dst_wire_role
 * @takeover:	fence other writers. As in HELLO: not when the volume comes back to this export
 * @leave:	asks the holder to stop its I/O, wait for what is under way, and detach. May be
 *		called several times, and even before this function has returned. @status says why,
 *		@why does in a sentence that is gone after the call: DST_WIRE_EFENCED: another one
 *		has taken the export over, do not come back. DST_WIRE_ESUSPENDED: come back when it
 *		is resumed, until then attaching fails with -EAGAIN. DST_WIRE_EGONE: the export is
 *		being removed. DST_WIRE_ESESSION: the same volume has attached once more, or has
 *		come in over the network. Called with dstb_target_lock held, in a process: it must
 *		not wait for I/O, nor call anything of this header; queue a work item and return
 * @arg:	for @leave
 * @extack:	gets the sentence, or NULL
 *
 * Waits until nothing of those whose place is taken is with the device. No lock is held meanwhile.
 *
 * Context: process; sleeps as long as the device takes, at most DSTB_CLAIM_MS. Signals end it.
 * Return: the session, or an ERR_PTR: -ENOENT no such export, -EBUSY somebody else has it,
 * -ETIMEDOUT the device took too long, -ESTALE this instance of the volume was fenced, -EAGAIN the
 * export is suspended, -EROFS, -ELOOP, -EUSERS, -EINTR, -ENOMEM, -ECANCELED the volume is stopped
 * by force.
 */
struct dstb_local_session *dstb_export_attach(const struct dstb_client *client, const char *name,
					      u32 role, bool takeover,
					      void (*leave)(void *arg, u32 status, const char *why),
					      void *arg, struct netlink_ext_ack *extack)
{
	struct dstb_local_session *ls __free(kfree) = kzalloc(sizeof(*ls), GFP_KERNEL);
	struct dst_wire_hello *hello __free(kfree) = kzalloc(sizeof(*hello), GFP_KERNEL);
	struct dstb_export *exp;
	int err;

	if (!ls || !hello)
		return ERR_PTR(-ENOMEM);
	claim_fill(&ls->claim, client, role, takeover);
	client->fill_stacking(client, hello);
	init_completion(&ls->kicked);
	ls->leave = leave;
	ls->arg = arg;
	exp = dstb_export_get(client->net, name);
	if (!exp)
		return ERR_PTR(report_missing(name, extack));
	err = attach(ls, exp, client, hello, extack);
	if (err) {
		dstb_export_put(exp);
		return ERR_PTR(err);
	}
	return no_free_ptr(ls); /* the session keeps the reference on the export */
}

static void ignore_leave(void *arg, u32 status, const char *why)
{
}

/**
 * dstb_export_leave() - announce that a volume sends no more requests to an export
 * @ls:		the session; its leave() is not called any more
 * @canceled:	the volume has written nothing, and never will
 *
 * Context: process, may sleep.
 */
void dstb_export_leave(struct dstb_local_session *ls, bool canceled)
{
	guard(mutex)(&dstb_target_lock);
	ls->sess.canceled = canceled;
	ls->sess.left = true;
	ls->leave = ignore_leave;
}

/**
 * dstb_export_detach() - end a session after dstb_export_leave()
 * @ls:		the session; the device has ended all its requests
 *
 * Context: process, may sleep.
 */
void dstb_export_detach(struct dstb_local_session *ls)
{
	struct dstb_export *exp = ls->sess.export;

	mutex_lock(&dstb_target_lock);
	dstb_tsession_closed(&ls->sess, "detached");
	mutex_unlock(&dstb_target_lock);
	dstb_export_put(exp);
	kfree(ls);
}

/**
 * dstb_export_bdev() - the device of an export that a volume is attached to
 * @ls:		the session
 *
 * It is open for as long as the session is there, for writing unless the export is read-only.
 *
 * Context: any.
 * Return: the device.
 */
struct block_device *dstb_export_bdev(const struct dstb_local_session *ls)
{
	return ls->sess.export->bdev;
}

/**
 * dstb_export_instance() - which life of the export a volume is attached to
 * @ls:		the session
 *
 * As in WELCOME: another one than the last time may have lost what was in a volatile cache.
 *
 * Context: process, may sleep.
 * Return: the number, never 0.
 */
u64 dstb_export_instance(const struct dstb_local_session *ls)
{
	guard(mutex)(&dstb_target_lock);
	return ls->sess.export->instance;
}

/**
 * dstb_export_instance_of() - which life of an export of this kernel it is
 * @net:	network namespace
 * @name:	its name
 *
 * Context: process, may sleep.
 * Return: as dstb_export_instance(); 0: there is no such export.
 */
u64 dstb_export_instance_of(struct net *net, const char *name)
{
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	return exp && exp->added ? exp->instance : 0;
}
