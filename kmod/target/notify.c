// SPDX-License-Identifier: GPL-2.0
/*
 * What the target sends besides replies: the answer to a handshake, LEAVING and BYE.
 */
#include "lib/work.h"
#include "target/target.h"

/**
 * dstb_tconn_expect() - begin a step of the handshake, for which the peer has a limited time
 * @tc:		the connection
 * @state:	the step
 *
 * Context: process.
 */
void dstb_tconn_expect(struct dstb_tconn *tc, enum dstb_tconn_state state)
{
	WRITE_ONCE(tc->state, state);
	mod_delayed_work(dstb_watch_wq, &tc->tick, msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS));
}

/**
 * dstb_tconn_answer() - answer a HELLO
 * @tc:		the connection; its ctl has the payload
 * @status:	of a REJECT, or DST_WIRE_OK for a WELCOME
 *
 * Context: process, may sleep.
 */
void dstb_tconn_answer(struct dstb_tconn *tc, u32 status)
{
	struct dstb_wire_msg msg = {
		.op = status ? DST_WIRE_REJECT : DST_WIRE_WELCOME,
		.status = status,
		.length = status ? strnlen(tc->ctl->text, DST_WIRE_TEXT) : sizeof(tc->ctl->welcome),
	};

	tc->rejecting = status != DST_WIRE_OK;
	WRITE_ONCE(tc->since, jiffies);
	/* since, then answered: tick_fn() */
	smp_store_release(&tc->answered, true);
	dstb_wire_encode(tc->answer.hdr, &msg);
	tc->answer.payload = msg.length;
	dstb_conn_queue(&tc->conn, &tc->answer);
	dstb_conn_send(&tc->conn);
}

/* Tells the initiator why its session ends, if the connection still works. */
static void send_bye(struct dstb_tconn *tc, u32 status)
{
	struct dstb_wire_msg msg = {
		.op = DST_WIRE_BYE, .status = status, .epoch = tc->session->limits.epoch,
	};

	lockdep_assert_held(&dstb_target_lock);
	if (READ_ONCE(tc->conn.broken))
		return;
	dstb_wire_encode(tc->bye.hdr, &msg);
	dstb_conn_bye(&tc->conn, &tc->bye);
}

/**
 * dstb_tconn_leaving() - tell the initiator that it will have to do without the export
 * @tc:		the connection, of a session
 *
 * Context: process, may sleep; dstb_target_lock held.
 */
void dstb_tconn_leaving(struct dstb_tconn *tc)
{
	struct dstb_wire_msg msg = {
		.op = DST_WIRE_LEAVING, .epoch = tc->session->limits.epoch,
	};

	lockdep_assert_held(&dstb_target_lock);
	if (READ_ONCE(tc->conn.broken) || test_and_set_bit(0, &tc->leaving_busy))
		return;
	dstb_wire_encode(tc->leaving.hdr, &msg);
	dstb_conn_queue(&tc->conn, &tc->leaving);
	dstb_conn_send(&tc->conn);
}

/**
 * dstb_tsession_end() - have a session end
 * @sess:	the session; gone some time after this, when the device has finished its commands
 * @status:	enum dst_wire_status, what to tell the initiator
 * @why:	a sentence
 *
 * Context: process, may sleep, not for the device; dstb_target_lock held.
 */
void dstb_tsession_end(struct dstb_tsession *sess, u32 status, const char *why)
{
	struct dstb_tconn *tc;

	lockdep_assert_held(&dstb_target_lock);
	/* The peer closes when it has BYE: then that is not why. */
	if (!sess->dead)
		strscpy(sess->why, why, sizeof(sess->why));
	sess->dead = true;
	if (sess->local)
		sess->local->leave(sess->local->arg, status, why);
	/* On all of them, then the end: one that breaks ends them all for the peer. */
	list_for_each_entry(tc, &sess->tconns, list)
		send_bye(tc, status);
	list_for_each_entry(tc, &sess->tconns, list)
		dstb_conn_fail(&tc->conn, "%s", why);
}
