// SPDX-License-Identifier: GPL-2.0
/*
 * Sessions at the target. A session opens when the session request of a HELLO is granted, and
 * closes with its last connection. All functions except dstb_tsession_hello() need
 * dstb_target_lock.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "lib/event.h"
#include "lib/work.h"
#include "net/cpus.h"
#include "net/transport.h"
#include "target/target.h"

/*
 * Serializes HELLOs with their allocations, so that at most one connection without a session has a
 * reserve. Taken before dstb_target_lock.
 */
static DEFINE_MUTEX(hello_lock);

static bool is_closed(const struct dstb_grant *grant)
{
	const struct dstb_tsession *sess = container_of(grant, struct dstb_tsession, grant);
	const struct dstb_tconn *tc;

	list_for_each_entry(tc, &sess->tconns, list)
		if (!smp_load_acquire(&tc->socket_closed)) /* pairs with close_work_fn() */
			return false;
	return grant->dead;
}

static u32 check_forward(const struct dstb_export *exp, const u8 *volume, char *text)
{
	const struct dstb_forward *forward = dstb_forward_find(exp, volume);
	const struct dstb_tsession *sess;

	if (!forward)
		return dstb_refuse(text, DST_WIRE_ENOTPRIMARY, "the primary is not at export '%s'",
				   exp->arb.config.name);
	/* A standby that was away may not have read the setting yet. */
	if (READ_ONCE(forward->client->rollback))
		return dstb_refuse(text, DST_WIRE_EBUSY, "a rollback of the volume is unfinished");
	/* The arbiter of this export does not know the sessions of a former export (R6). */
	list_for_each_entry(sess, &forward->sessions, in_forward)
		if (sess->export != exp && !is_closed(&sess->grant))
			return dstb_refuse(text, DST_WIRE_EBUSY,
					   "the primary still receives requests at its former export");
	return DST_WIRE_OK;
}

static u32 check_session_request(const struct dstb_arbiter *arb,
				 const struct dstb_session_request *req,
				 const struct dst_wire_hello *hello, char *text)
{
	const struct dstb_export *exp = container_of(arb, struct dstb_export, arb);
	char above[DSTB_VOLUME_NAME_LEN];

	if (req->wanted.role == DST_WIRE_FORWARD)
		return check_forward(exp, req->ident.client, text);
	if (!exp->bdev)
		return dstb_refuse(text, DST_WIRE_ENOENT,
				   "export '%s' has no disk. It is only for the standbys of a shared volume",
				   arb->config.name);
	if (dstb_stacking_loops(exp->bdev, hello, above, sizeof(above)))
		return dstb_refuse(text, DST_WIRE_ELOOP,
				   "export '%s' is stacked on volume '%s', which would then contain itself (a cycle)",
				   arb->config.name, above);
	return DST_WIRE_OK;
}

static bool is_broken(const struct dstb_grant *grant)
{
	const struct dstb_tsession *sess = container_of(grant, struct dstb_tsession, grant);
	const struct dstb_tconn *tc;

	list_for_each_entry(tc, &sess->tconns, list)
		if (READ_ONCE(tc->conn.broken))
			return true;
	return false;
}

const struct dstb_arbiter_ops dstb_target_ops = {
	.end = dstb_tsession_end,
	.check = check_session_request,
	.is_broken = is_broken,
	.is_closed = is_closed,
};

/* Fills in a zeroed session from a granted session request and its validated HELLO. */
void dstb_tsession_init(struct dstb_tsession *sess, struct dstb_export *exp,
			const struct dstb_session_request *req,
			const struct dst_wire_hello *hello)
{
	INIT_LIST_HEAD(&sess->tconns);
	sess->export = exp;
	if (req->wanted.role == DST_WIRE_FORWARD)
		sess->forward = dstb_forward_find(exp, req->ident.client);
	sess->bdev = sess->forward ? sess->forward->bdev : exp->bdev;
	dstb_grant_init(&sess->grant, &exp->arb, req);
	/* A reader can't be a part of a cycle, so its chain must not keep a new node out. */
	sess->chain_len = dstb_role_writes(req->wanted.role) ? le16_to_cpu(hello->chain_len) : 0;
	memcpy(sess->chain, hello->chain, sizeof(sess->chain));
}

/* A new export, or one that may have lost its cache, may have changed anywhere. */
static void note_instance(struct dstb_export *exp)
{
	u64 instance = dstb_disk_instance(exp->bdev, exp->instance);

	if (exp->recent && exp->recent_instance != instance)
		dstb_recent_note_all(exp->recent);
	exp->recent_instance = instance;
}

/* Adds a session to its export. */
void dstb_tsession_opened(struct dstb_tsession *sess)
{
	struct dstb_export *exp = sess->export;

	lockdep_assert_held(&dstb_target_lock);
	dstb_grant_open(&sess->grant);
	if (sess->forward)
		list_add(&sess->in_forward, &sess->forward->sessions);
	else
		exp->disk_sessions++;
	dstb_event_session(exp->net, exp->arb.config.name, "", "open", sess->grant.volume);
	if (sess->grant.held.role == DST_WIRE_WRITER) {
		dstb_holes_resume(exp->holes, exp->bdev);
		note_instance(exp);
	}
}

static void leave_forward(struct dstb_tsession *sess)
{
	struct dstb_forward *forward = sess->forward;

	if (sess->grant.bye_flags & DST_WIRE_F_HAND_OVER && sess->grant.right == DST_RIGHT_TAKEOVER)
		forward->hand_over(forward);
	list_del(&sess->in_forward);
	smp_mb(); /* remove, then wake */
	wake_up_var(forward);
}

/* Removes a session whose commands have all completed. The caller frees it. */
void dstb_tsession_closed(struct dstb_tsession *sess, const char *why)
{
	struct dstb_export *exp = sess->export;

	lockdep_assert_held(&dstb_target_lock);
	dstb_event_session(exp->net, exp->arb.config.name, sess->grant.fenced ? "fenced" : "open",
			   "closed", why);
	dstb_grant_close(&sess->grant);
	if (sess->grant.held.role == DST_WIRE_WRITER)
		dstb_holes_pause(exp->holes, exp->bdev);
	if (sess->forward)
		leave_forward(sess);
	else
		WRITE_ONCE(exp->disk_sessions, exp->disk_sessions - 1);
	wake_up_all(&exp->gone);
}

static struct dstb_tsession *session_new(struct dstb_tconn *tc, struct dstb_export *exp)
{
	struct dstb_tsession *sess = kzalloc(sizeof(*sess), GFP_KERNEL);
	struct dstb_wire_limits device;

	if (!sess)
		return NULL;
	dstb_tsession_init(sess, exp, &tc->login.req, &tc->login.hello);
	dstb_transport_peer_text(tc->conn.sock, sess->address, sizeof(sess->address));
	if (!sess->forward)
		dstb_arbiter_grow(&exp->arb, bdev_nr_sectors(exp->bdev));
	device = exp->arb.limits;
	/* Each write of a shared volume must be durable, which zeroes can't be. */
	if (sess->forward)
		device = (struct dstb_wire_limits) {
			.size = bdev_nr_sectors(sess->bdev),
			.block_size = bdev_logical_block_size(sess->bdev),
			.max_discard = DSTB_TARGET_RANGE,
		};
	/* One connection for each CPU, but two on one CPU, so that tests can break one of them. */
	dstb_grant_negotiate(&sess->grant, &device, &tc->login.hello,
			     clamp(num_online_cpus(), 2U, DSTB_TARGET_CONNS));
	return sess;
}

static void fill_welcome(struct dstb_tconn *tc, struct dstb_tsession *sess)
{
	struct dst_wire_welcome *w = &tc->ctl->welcome;
	struct block_device *bdev = sess->bdev;
	const struct dstb_client *below = dstb_client_of(bdev);
	u16 device = 0;

	dstb_grant_welcome(&sess->grant, w);
	/* A standby can't know what its primary has flushed. So all its writes get FUA. */
	if (bdev_write_cache(bdev) && (!sess->forward || sess->forward->reads_only))
		device |= DST_WIRE_DEV_VWC;
	/* The initiator uses the WELCOME of its first connection. */
	if (!tc->login.hello.conn)
		sess->announced_cache = device & DST_WIRE_DEV_VWC;
	if (bdev_get_queue(bdev)->limits.features & BLK_FEAT_ROTATIONAL)
		device |= DST_WIRE_DEV_ROTATIONAL;
	if (dstb_disk_emulates_zeroes(bdev) || READ_ONCE(sess->export->refuses_zeroes))
		device |= DST_WIRE_DEV_SLOW_ZEROES;
	if (dstb_tsession_provisioning(sess) == DST_PROVISIONING_THICK)
		device |= DST_WIRE_DEV_THICK;
	if (dstb_tsession_provisioning(sess) == DST_PROVISIONING_THIN)
		device |= DST_WIRE_DEV_THIN;
	if (below) {
		device |= DST_WIRE_DEV_VOLUME;
		export_uuid(w->volume, &below->uuid);
	}
	w->device |= cpu_to_le16(device);
	w->physical_block_size = cpu_to_le32(bdev_physical_block_size(bdev));
	w->io_min = cpu_to_le32(bdev_io_min(bdev));
	w->io_opt = cpu_to_le32(bdev_io_opt(bdev));
	w->discard_granularity = cpu_to_le32(bdev_discard_granularity(bdev));
	w->instance = cpu_to_le64(sess->forward ? sess->forward->timeline + 1 :
				  dstb_disk_instance(bdev, sess->export->instance));
	w->machine = cpu_to_le64(dstb_machine_id(sess->export->net));
}

/* Moves a connection from its listener to a session, and sends WELCOME. */
static void join(struct dstb_tconn *tc, struct dstb_tsession *sess)
{
	if (list_empty(&sess->tconns)) {
		swap(sess->reserve, tc->reserve);
		dstb_tsession_opened(sess);
	}
	dstb_transport_size(tc->conn.sock, max(sess->grant.window, DSTB_TARGET_OWN));
	dstb_pool_init(&tc->pool, &tc->conn, sess->grant.window, sess->reserve);
	dstb_login_join(&tc->login, &sess->grant);
	list_add_tail(&tc->list, &sess->tconns);
	wake_up_all(&tc->listener->gone);
	tc->listener = NULL;
	tc->session = sess;
	fill_welcome(tc, sess);
	/* The peer was silent while its request waited. That must not count as a timeout. */
	WRITE_ONCE(tc->conn.rx_stamp, jiffies);
	/* Publishes the session. Pairs with tconn_header() and tconn_broken(). */
	smp_store_release(&tc->login.state, DSTB_TCONN_LIVE);
	dstb_tconn_answer(tc, DST_WIRE_OK);
}

static void report_no_memory(struct dstb_tconn *tc)
{
	strscpy(tc->ctl->text, "the target is out of memory");
	dstb_tconn_answer(tc, DST_WIRE_ENOMEM);
}

/*
 * Returns the size of the reserve of a session, in bytes. The write of a standby must never wait in
 * the socket for pages: the standby may die, and a later write of another machine would overtake
 * that write. So a standby gets pages for all commands that it may send.
 */
static u32 reserve_bytes(const struct dstb_tsession *sess)
{
	const struct dstb_grant *grant = &sess->grant;
	u32 padding = grant->limits.depth * (PAGE_SIZE - DST_WIRE_UNIT);

	if (!sess->forward)
		return grant->limits.max_request;
	return grant->nr_conns * (grant->window + padding);
}

/*
 * Answers a HELLO or parks the connection, and returns 0. If an acceptable connection has no
 * commands yet, returns reserve_bytes() instead. The caller allocates them, and calls again.
 */
static u32 hello_locked(struct dstb_tconn *tc)
{
	const struct dst_wire_hello *h = &tc->login.hello;
	struct dstb_tsession *sess;
	struct dstb_arbiter *arb;
	struct dstb_grant *grant;
	u32 status, reserve = 0;

	status = dstb_login_decide(&tc->listener->port, &tc->login, &arb, &grant, tc->ctl->text);
	if (status == DSTB_SESSION_REQUEST_WAIT)
		WRITE_ONCE(tc->login.state, DSTB_TCONN_PARKED);
	else if (status)
		dstb_tconn_answer(tc, status);
	if (status)
		return 0;
	sess = grant ? container_of(grant, struct dstb_tsession, grant) :
		       session_new(tc, container_of(arb, struct dstb_export, arb));
	if (!sess) {
		report_no_memory(tc);
	} else if (h->hello_flags & DST_WIRE_HELLO_PROBE) {
		fill_welcome(tc, sess);
		dstb_tconn_answer(tc, DST_WIRE_OK);
	} else if (!tc->cmds) {
		reserve = reserve_bytes(sess);
		tc->depth = sess->grant.limits.depth;
	} else {
		dstb_conn_rebind(&tc->conn, sess->export->wq,
				 dstb_cpu_get(DSTB_TARGET, le16_to_cpu(h->conn),
					      sess->grant.nr_conns));
		join(tc, sess);
		return 0;
	}
	if (!grant)
		kfree(sess);
	return reserve;
}

/*
 * Handles a HELLO, in hello_work. Runs again for a parked connection. It skips a broken connection,
 * so that a peer that has gone fences no writer.
 */
void dstb_tsession_hello(struct dstb_tconn *tc)
{
	u32 reserve;

	mutex_lock(&hello_lock);
again:
	mutex_lock(&dstb_target_lock);
	/* A spurious kick may come after the answer. */
	if (READ_ONCE(tc->conn.broken) || tc->answered)
		goto unlock;
	WRITE_ONCE(tc->login.state, DSTB_TCONN_DECIDING);
	reserve = hello_locked(tc);
	if (reserve) {
		/* The allocation may be slow. A queued request keeps its place meanwhile. */
		mutex_unlock(&dstb_target_lock);
		if (!dstb_export_io_init(tc, reserve))
			goto again;
		mutex_lock(&dstb_target_lock);
		report_no_memory(tc);
	}
	if (tc->login.state != DSTB_TCONN_PARKED)
		dstb_session_request_drop(&tc->login.req);
unlock:
	/* The second decision may differ from the first. Only a live connection keeps memory. */
	if (tc->login.state != DSTB_TCONN_LIVE)
		dstb_export_io_exit(tc);
	mutex_unlock(&dstb_target_lock);
	mutex_unlock(&hello_lock);
}

/* Ends the session of a closed connection, which the caller has removed from sess->tconns. */
void dstb_tsession_leave(struct dstb_tconn *tc)
{
	struct dstb_tsession *sess = tc->session;
	struct dstb_tconn *other;

	lockdep_assert_held(&dstb_target_lock);
	dstb_cpu_put(DSTB_TARGET, tc->conn.cpu);
	dstb_grant_break(&sess->grant, tc->conn.reason);
	list_for_each_entry(other, &sess->tconns, list)
		dstb_conn_fail(&other->conn, "another connection of the session ended");
	if (list_empty(&sess->tconns)) {
		dstb_tsession_closed(sess, sess->grant.why);
		dstb_reserve_free(sess->reserve);
		kfree(sess);
	}
}
