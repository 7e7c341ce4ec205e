// SPDX-License-Identifier: GPL-2.0
/*
 * Messages of the target other than replies: WELCOME, REJECT, SUSPENDING and BYE.
 */
#include "lib/event.h"
#include "lib/work.h"
#include "target/target.h"

/* Begins a step of the handshake, and restarts the timeout. */
void dstb_tconn_expect(struct dstb_tconn *tc, enum dstb_tconn_state state)
{
	smp_store_release(&tc->login.state, state); /* pairs with dstb_login_header() */
	mod_delayed_work(dstb_watch_wq, &tc->tick, msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS));
}

/*
 * Sends WELCOME if @status is DST_WIRE_OK, and otherwise REJECT. The payload is in tc->ctl. May
 * sleep. If no session begins, the peer closes the connection, so that the answer is not lost. If
 * it does not, tick_fn() closes it after the handshake timeout.
 */
void dstb_tconn_answer(struct dstb_tconn *tc, u32 status)
{
	struct dstb_wire_msg msg = {
		.op = status ? DST_WIRE_REJECT : DST_WIRE_WELCOME,
		.status = status,
		.length = status ? strnlen(tc->ctl->text, DST_WIRE_TEXT) : sizeof(tc->ctl->welcome),
	};

	tc->rejecting = status != DST_WIRE_OK && status != DST_WIRE_ETLS;
	WRITE_ONCE(tc->since, jiffies);
	/* Publishes tc->since. Pairs with tick_fn(). */
	smp_store_release(&tc->answered, true);
	dstb_conn_queue(&tc->conn, &tc->answer, &msg);
	dstb_conn_send(&tc->conn);
}

/* Tells the initiator why its session ends, if the connection still works. */
static void send_bye(struct dstb_tconn *tc, u32 status)
{
	struct dstb_wire_msg msg = {
		.op = DST_WIRE_BYE, .status = status, .epoch = tc->session->grant.limits.epoch,
	};

	lockdep_assert_held(&dstb_target_lock);
	if (READ_ONCE(tc->conn.broken))
		return;
	dstb_conn_bye(&tc->conn, &tc->bye, &msg);
}

/* Asks the initiator to end its session, because the export is being suspended. */
void dstb_tconn_suspending(struct dstb_tconn *tc)
{
	struct dstb_wire_msg msg = {
		.op = DST_WIRE_SUSPENDING, .epoch = tc->session->grant.limits.epoch,
	};

	lockdep_assert_held(&dstb_target_lock);
	if (READ_ONCE(tc->conn.broken) || test_and_set_bit(0, &tc->suspending_busy))
		return;
	dstb_conn_queue(&tc->conn, &tc->suspending, &msg);
	dstb_conn_send(&tc->conn);
}

/* The callback of dstb_grant_end(). */
void dstb_tsession_end(struct dstb_grant *grant, u32 status, const char *why)
{
	struct dstb_tsession *sess = container_of(grant, struct dstb_tsession, grant);
	struct dstb_tconn *tc;

	lockdep_assert_held(&dstb_target_lock);
	if (status == DST_WIRE_EFENCED)
		dstb_event_session(sess->export->net, grant->arbiter->config.name, "open", "fenced",
				   why);
	if (sess->local)
		sess->local->leave(sess->local->arg, status, why);
	/* Send every BYE first: when one connection breaks, the peer closes them all. */
	list_for_each_entry(tc, &sess->tconns, list)
		send_bye(tc, status);
	list_for_each_entry(tc, &sess->tconns, list)
		dstb_conn_fail(&tc->conn, "%s", why);
}
