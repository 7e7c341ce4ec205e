// SPDX-License-Identifier: GPL-2.0
/*
 * Local sessions: a volume of this kernel uses an export without a socket. So a disk that is both a
 * local node and exported to a peer has one owner. The arbiter excludes, replaces and fences local
 * and remote sessions by the same rules.
 *
 * The volume submits bios directly to the export's device, so only the volume knows when they have
 * completed. The export asks it to leave. The volume then stops, waits for its bios, and detaches.
 * No other session takes its place before that.
 *
 * dstb_target_lock protects the session. leave() runs under this lock, so it is never called after
 * dstb_export_leave() has returned.
 */
#include <linux/slab.h>

#include "target/target.h"

static void session_request_kick(struct dstb_session_request *req)
{
	struct dstb_local_session *ls = container_of(req, struct dstb_local_session, req);

	WRITE_ONCE(ls->kicked, true);
	dstb_wake_var(ls->client);
}

/* Drops dstb_target_lock while it waits, so the caller holds a reference on the export. */
static int wait_granted(struct dstb_local_session *ls, struct dstb_export *exp,
			const struct dstb_client *client, const struct dst_wire_hello *hello,
			struct dstb_errmsg *errmsg)
{
	unsigned long end = jiffies + msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS);
	char text[DST_WIRE_TEXT];
	long left;

	while (!exp->removed || !exp->added) {
		u32 status = dstb_session_request_decide(&ls->req, &exp->arb, hello, text);

		if (!status)
			return 0;
		if (status != DSTB_SESSION_REQUEST_WAIT)
			return dstb_error(errmsg, dstb_wire_errno(status), "%s", text);
		/* A remote initiator waits just as long. The other nodes may be enough. */
		if (time_after_eq(jiffies, end))
			return dstb_error(errmsg, -ETIMEDOUT,
					  "export '%s' is busy: its disk has not finished the requests of an earlier session",
					  exp->arb.config.name);
		/* No kick is lost: under the lock, this decision has covered all kicks so far. */
		WRITE_ONCE(ls->kicked, false);
		mutex_unlock(&dstb_target_lock);
		left = dstb_wait_var(ls->client, READ_ONCE(ls->kicked) || READ_ONCE(client->dead),
				     TASK_INTERRUPTIBLE, dstb_time_left(end));
		mutex_lock(&dstb_target_lock);
		if (left < 0)
			return -EINTR;
		if (READ_ONCE(client->dead))
			return -ECANCELED;
	}
	return dstb_error(errmsg, -ENOENT, "no export named '%s' here", exp->arb.config.name);
}

static int attach(struct dstb_local_session *ls, struct dstb_export *exp,
		  const struct dstb_client *client, const struct dst_wire_hello *hello,
		  struct dstb_errmsg *errmsg)
{
	int err;

	guard(mutex)(&dstb_target_lock);
	err = wait_granted(ls, exp, client, hello, errmsg);
	if (!err) {
		dstb_tsession_init(&ls->sess, exp, &ls->req, hello);
		ls->sess.local = ls;
		strscpy(ls->sess.address, "local", sizeof(ls->sess.address));
		dstb_tsession_opened(&ls->sess);
	}
	dstb_session_request_drop(&ls->req);
	return err;
}

static void session_request_fill(struct dstb_session_request *req,
				 const struct dstb_client *client, u32 role, u8 flags)
{
	req->kick = session_request_kick;
	export_uuid(req->ident.client, &client->uuid);
	req->ident.instance = client->instance;
	req->right = DST_RIGHT_TAKEOVER;
	req->volume = client->name;
	req->release = dstb_release();
	req->wanted.role = role;
	req->wanted.flags = flags;
	req->wanted.term = READ_ONCE(client->term);
}

/**
 * dstb_export_attach() - open a session with an export of this kernel
 * @client:	the volume. The export identifies it by its uuid and instance
 * @exp:	the export, with a reference; it may be only prepared
 * @role:	enum dst_wire_role
 * @flags:	one of DST_WIRE_HELLO_*, or 0
 * @leave:	asks the volume to stop its I/O, wait for it, and detach
 * @arg:	for @leave
 * @errmsg:	gets the error message, or NULL
 *
 * Waits, with no lock held, until the device has completed the requests of the replaced sessions.
 *
 * @leave may be called several times, even before this function returns. It runs in process context
 * under dstb_target_lock. It must not wait for I/O or call a function of export.h, so it should
 * queue a work item. Its text is valid only during the call. Its status is one of:
 * - DST_WIRE_EFENCED: another writer has taken the export over.
 * - DST_WIRE_ESUSPENDED: attach again when the export is resumed.
 * - DST_WIRE_EGONE: the export is being removed.
 * - DST_WIRE_ESESSION: the same volume has opened a newer session, local or remote.
 *
 * Context: process; sleeps interruptibly for at most DST_WIRE_HANDSHAKE_MS.
 * Return: the session, or an ERR_PTR: -ENOENT it was removed, -EBUSY another volume uses it,
 * -ETIMEDOUT the device took too long, -EAGAIN the export is suspended, -ECANCELED the volume was
 * stopped by force, -EROFS, -ELOOP, -EUSERS, -EINTR, -ENOMEM.
 */
struct dstb_local_session *dstb_export_attach(const struct dstb_client *client,
					      struct dstb_export *exp, u32 role, u8 flags,
					      void (*leave)(void *arg, u32 status, const char *why),
					      void *arg, struct dstb_errmsg *errmsg)
{
	struct dstb_local_session *ls __free(kfree) = kzalloc(sizeof(*ls), GFP_KERNEL);
	struct dst_wire_hello *hello __free(kfree) = kzalloc(sizeof(*hello), GFP_KERNEL);
	int err;

	if (!ls || !hello)
		return ERR_PTR(-ENOMEM);
	session_request_fill(&ls->req, client, role, flags);
	client->fill_stacking(client, hello);
	hello->failover_ms = cpu_to_le32(READ_ONCE(client->silence_ms));
	ls->client = (void *)client;
	ls->leave = leave;
	ls->arg = arg;
	err = attach(ls, exp, client, hello, errmsg);
	if (err)
		return ERR_PTR(err);
	kref_get(&exp->kref);
	return no_free_ptr(ls);
}

/**
 * dstb_export_recent() - read the recent writes of an export, or do what a FORGET does
 * @ls:		the session
 * @to:		gets the whole filter; NULL to forget
 *
 * Context: process; does not sleep.
 * Return: false if a remote session would not get DST_WIRE_FEAT_RECENT.
 */
bool dstb_export_recent(struct dstb_local_session *ls, struct bio *to)
{
	struct dstb_export *exp = ls->sess.export;
	struct bvec_iter iter;
	struct bio_vec vec;
	u32 done = 0;
	void *part;

	if (!exp->recent || ls->sess.grant.held.role != DST_WIRE_WRITER)
		return false;
	if (!to) {
		dstb_export_forget(exp);
		return true;
	}
	bio_for_each_segment(vec, to, iter) {
		part = bvec_kmap_local(&vec);
		dstb_recent_read(exp->recent, done, part, vec.bv_len);
		kunmap_local(part);
		done += vec.bv_len;
	}
	return true;
}

static void ignore_leave(void *arg, u32 status, const char *why)
{
}

/**
 * dstb_export_leave() - announce that a volume sends no more requests to an export
 * @ls:		the session; its leave() is not called any more
 * @flags:	as those of a BYE
 *
 * Context: process, may sleep.
 */
void dstb_export_leave(struct dstb_local_session *ls, u16 flags)
{
	guard(mutex)(&dstb_target_lock);
	dstb_grant_bye(&ls->sess.grant, flags);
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
	kfree_rcu(ls, rcu); /* the node's report() may still use both */
}

/**
 * dstb_export_instance_of() - get the instance number of an export by name
 * @net:	network namespace
 * @name:	name of the export
 *
 * Context: process, may sleep.
 * Return: the number that WELCOME would carry, or 0 if there is no such export.
 */
u64 dstb_export_instance_of(struct net *net, const char *name)
{
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	return exp && exp->added && exp->bdev ? dstb_disk_instance(exp->bdev, exp->instance) : 0;
}
