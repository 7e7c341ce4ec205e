// SPDX-License-Identifier: GPL-2.0
/*
 * Sessions. One opens with its first connection, and closes when its last command has ended.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "serve.h"

/*
 * Returns true if a line about this session may go to the log. Readers have their own rate limit,
 * so that they can't suppress the lines about a writer.
 */
bool session_may_log(const struct session *sess)
{
	return rate_allows(&sess->export->logs[sess->grant.right == DST_RIGHT_READ], 60, 60 * HZ);
}

static void end_session(struct dstb_grant *grant, u32 status, const char *why)
{
	struct dstb_wire_msg msg = {
		.op = DST_WIRE_BYE, .status = status, .epoch = grant->limits.epoch,
	};
	struct session *sess = container_of(grant, struct session, grant);
	struct conn *conn;

	/* Send every BYE first: when one connection breaks, the peer closes them all. */
	list_for_each_entry(conn, &sess->conns, sibling) {
		conn_queue(conn, &conn->bye, &msg);
		conn_send(conn);
	}
	conn_fail(list_first_entry(&sess->conns, struct conn, sibling), why);
}

static u32 check_session_request(const struct dstb_arbiter *arb,
				 const struct dstb_session_request *req,
				 const struct dst_wire_hello *hello, char *text)
{
	if (req->wanted.role != DST_WIRE_FORWARD)
		return DST_WIRE_OK;
	return dstb_refuse(text, DST_WIRE_ENOTPRIMARY, "the primary is not at export '%s'",
			   arb->config.name);
}

static bool is_broken(const struct dstb_grant *grant)
{
	return grant->dead;
}

const struct dstb_arbiter_ops session_ops = {
	.end = end_session,
	.check = check_session_request,
	.is_broken = is_broken,
};

/* Returns a session for the HELLO of @conn, which is not open yet. NULL without memory. */
struct session *session_new(struct conn *conn, struct export *exp)
{
	static const char *const schemes[] = {
		[DST_TRANSPORT_TCP] = "dst", [DST_TRANSPORT_UNIX] = "dst+unix",
		[DST_TRANSPORT_VSOCK] = "dst+vsock", [DST_TRANSPORT_MPTCP] = "dst+mptcp",
	};
	struct session *sess = calloc(1, sizeof(*sess));

	if (!sess)
		return NULL;
	sess->export = exp;
	INIT_LIST_HEAD(&sess->conns);
	scnprintf(sess->address, sizeof(sess->address), "%s://%s",
		  conn->tls ? "dst+tls" : schemes[conn->listener->addr.transport], conn->address);
	if (!exp->store.nbd)
		dstb_arbiter_grow(&exp->arb, file_sectors(&exp->store));
	dstb_grant_init(&sess->grant, &exp->arb, &conn->login.req);
	dstb_grant_negotiate(&sess->grant, &exp->arb.limits, &conn->login.hello, MAX_CONNS);
	return sess;
}

/* All servers in one network namespace of one kernel get the same result. 0: not known. */
static u64 machine_id(void)
{
	static u64 id;
	FILE *boot = id ? NULL : fopen("/proc/sys/kernel/random/boot_id", "re");
	struct stat net;
	char text[9];

	if (boot && fgets(text, sizeof(text), boot) && !stat("/proc/self/ns/net", &net))
		id = strtoull(text, NULL, 16) << 32 | (u32)net.st_ino;
	if (boot)
		fclose(boot);
	return id;
}

/* The page cache is a volatile cache, whatever is below it. */
void session_welcome(const struct session *sess, struct dst_wire_welcome *welcome)
{
	const struct export *exp = sess->export;

	dstb_grant_welcome(&sess->grant, welcome);
	welcome->device |= cpu_to_le16(DST_WIRE_DEV_VWC);
	if (exp->store.emulates_zeroes)
		welcome->device |= cpu_to_le16(DST_WIRE_DEV_SLOW_ZEROES);
	welcome->physical_block_size = cpu_to_le32(exp->store.physical_block_size);
	welcome->io_min = welcome->physical_block_size;
	welcome->discard_granularity = cpu_to_le32(DST_WIRE_UNIT);
	welcome->instance = cpu_to_le64(exp->instance);
	welcome->machine = cpu_to_le64(machine_id());
}

/* Moves a connection from its listener to a session. */
void session_join(struct session *sess, struct conn *conn)
{
	struct dstb_grant *grant = &sess->grant;

	if (list_empty(&sess->conns)) {
		dstb_grant_open(grant);
		if (session_may_log(sess))
			say("export %s: volume '%s' at %s has connected as %s",
			    sess->export->spec.config.name, grant->volume, sess->address,
			    dstb_role_name(grant->held.role));
	}
	dstb_login_join(&conn->login, grant);
	list_add_tail(&conn->sibling, &sess->conns);
	conn->listener = NULL;
	conn->session = sess;
	conn->login.state = DSTB_TCONN_LIVE;
}

void session_ask_to_leave(struct session *sess)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_SUSPENDING, .epoch = sess->grant.limits.epoch };
	struct conn *conn;

	list_for_each_entry(conn, &sess->conns, sibling)
		conn_queue(conn, &conn->suspending, &msg);
}

/* Returns how many commands of the session the threads have. */
u32 session_running(const struct session *sess)
{
	const struct conn *conn;
	u32 running = 0;

	list_for_each_entry(conn, &sess->conns, sibling)
		running += conn->running;
	return running;
}

/* Removes a closed connection whose commands have ended. The last one closes the session. */
void session_drop_conn(struct conn *conn)
{
	struct session *sess = conn->session;

	sess->export->rejected += conn->rejected;
	list_del(&conn->sibling);
	if (!list_empty(&sess->conns))
		return;
	if (session_may_log(sess))
		say("export %s: the session of volume '%s' at %s has ended: %s",
		    sess->export->spec.config.name, sess->grant.volume, sess->address,
		    sess->grant.why);
	dstb_grant_close(&sess->grant);
	free(sess);
	loop_changed();
}
