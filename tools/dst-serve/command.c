// SPDX-License-Identifier: GPL-2.0
/*
 * Commands: from their header to a thread, and from there to their reply.
 *
 * A command has its tag and its memory until the socket has taken the reply. So a peer that does
 * not read can't make a connection use more than its window. Beyond DSTB_TARGET_OWN bytes, all
 * connections share a budget. If that is used up, a connection is not read until it has less.
 */
#include <malloc.h>
#include <stdlib.h>
#include <unistd.h>

#include "serve.h"

static u64 charged;	/* bytes that connections have beyond DSTB_TARGET_OWN */
static bool has_grown;	/* a connection has had more than that since the last trim */

static struct command *to_command(struct job *job)
{
	return container_of(job, struct command, job);
}

static bool has_data(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_READ || msg->op == DST_WIRE_WRITE;
}

static u32 window_of(const struct dstb_wire_msg *msg)
{
	return has_data(msg) ? dstb_wire_window(msg->length) : 0;
}

/* Returns the bytes of the payload of a successful reply. */
static u32 reply_bytes(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_READ ? msg->length : 0;
}

/* ---- in a thread. The connection, its session and its export last until done() ---- */

static void run(struct job *job, u32 thread)
{
	struct command *cmd = to_command(job);
	struct session *sess = cmd->conn->session;
	bool checksums = dstb_wire_has_data_digest(&sess->grant.limits);
	const struct dstb_wire_msg *msg = &cmd->msg;

	/* Skip a read for a closed connection. It would only delay the end of the session. */
	if (cmd->conn->closed && reply_bytes(msg))
		return;
	if (checksums && msg->op == DST_WIRE_WRITE &&
	    dstb_wire_crc(0, cmd->data, msg->length) != msg->payload_crc)
		cmd->status = DST_WIRE_EBADCRC;
	/* A reader has nothing to flush. */
	else if (msg->op != DST_WIRE_FLUSH || !sess->grant.limits.read_only)
		cmd->status = store_execute(&sess->export->store, msg, cmd->data, thread);
	if (cmd->status)
		return;
	if (checksums)
		cmd->crc = dstb_wire_crc(0, cmd->data, reply_bytes(msg));
}

static bool read_quickly(struct job *job, u32 thread)
{
	struct command *cmd = to_command(job);

	return file_read_cached(&cmd->conn->session->export->store, &cmd->msg, cmd->data, thread);
}

static bool write_quickly(struct job *job, u32 thread)
{
	run(job, thread);
	return true;
}

/* ---- in the main thread ---- */

static u32 beyond_own(u32 bytes)
{
	return bytes > DSTB_TARGET_OWN ? bytes - DSTB_TARGET_OWN : 0;
}

/* Sets the bytes that the commands of a connection have. Returns false if the budget lacks them. */
static bool set_window(struct conn *conn, u32 bytes)
{
	u64 total = charged - beyond_own(conn->window) + beyond_own(bytes);
	static u64 budget;

	if (total > charged) {
		if (!budget)
			budget = (u64)sysconf(_SC_PHYS_PAGES) * (u64)getpagesize() /
				 DSTB_TARGET_SHARE;
		if (total > budget)
			return false;
		has_grown = true;
	}
	charged = total;
	conn->window = bytes;
	return true;
}

static void release(struct message *reply)
{
	struct command *cmd = container_of(reply, struct command, reply);

	set_window(cmd->conn, cmd->conn->window - window_of(&cmd->msg));
	if (cmd->conn->input.paused)
		loop_changed();
	free(cmd->data);
	cmd->data = NULL;
	cmd->conn = NULL;
}

static void report_error(const struct command *cmd)
{
	const struct session *sess = cmd->conn->session;
	struct export *exp = sess->export;
	const char *why = "wrong data digest";

	/* The store may have lost its cache. */
	loop_changed();
	if (cmd->status == DST_WIRE_ENOTSUPP || cmd->status == DST_WIRE_ECANCELED)
		return;
	if (cmd->status != DST_WIRE_EBADCRC) {
		why = cmd->status == DST_WIRE_ENOSPC ? "no space is left" : "I/O error";
		exp->last_error = why;
		exp->errors++;
		if (cmd->msg.op != DST_WIRE_READ)
			dstb_recent_note_all(&exp->recent);
	}
	if (session_may_log(sess))
		say("export %s: a command of %s for sector %ju has failed: %s",
		    exp->spec.config.name, sess->address, (uintmax_t)cmd->msg.sector, why);
}

static void answer(struct command *cmd)
{
	struct conn *conn = cmd->conn;
	struct dstb_wire_msg reply = {
		.op = cmd->msg.op,
		.flags = DST_WIRE_F_REPLY,
		.tag = cmd->msg.tag,
		.status = cmd->status,
		.length = cmd->status ? 0 : reply_bytes(&cmd->msg),
		.payload_crc = cmd->crc,
		.epoch = cmd->msg.epoch,
	};

	conn->running--;
	if (cmd->status)
		report_error(cmd);
	if (conn->watch.fd < 0 || conn->session->export->step != STEP_SERVING) {
		conn->session->export->busy_at = jiffies;
		loop_changed();
	}
	cmd->reply.payload = cmd->data;
	cmd->reply.sent = release;
	conn_queue(conn, &cmd->reply, &reply);
}

/* Returns true if a write only copies to the page cache. A part of a page must be read first. */
static bool is_cached_write(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_WRITE && !command_syncs(msg) &&
	       !((msg->sector << 9 | msg->length) % DST_WIRE_UNIT);
}

/* Only the main thread uses the recent writes. */
static void handle_recent(struct command *cmd)
{
	struct dstb_recent *recent = &cmd->conn->session->export->recent;
	const struct dstb_wire_msg *msg = &cmd->msg;

	if (msg->op == DST_WIRE_FORGET)
		dstb_recent_forget(recent);
	else if (msg->flags & DST_WIRE_F_RECENT)
		dstb_recent_read(recent, (u32)msg->sector << 9, cmd->data, msg->length);
	else if (msg->op != DST_WIRE_READ && msg->op != DST_WIRE_FLUSH)
		dstb_recent_note(recent, msg->sector, (u32)(command_bytes(msg) >> 9));
}

static void give_to_threads(struct command *cmd)
{
	const struct session *sess = cmd->conn->session;
	enum group group = sess->grant.right == DST_RIGHT_READ ? GROUP_READERS : GROUP_OTHER;
	bool quick = !sess->export->store.is_block && !command_is_for_recent(&cmd->msg) &&
		     !dstb_wire_has_data_digest(&sess->grant.limits);

	handle_recent(cmd);
	if (quick && cmd->msg.op == DST_WIRE_READ)
		cmd->job.quick = read_quickly;
	if (quick && is_cached_write(&cmd->msg)) {
		cmd->job.quick = write_quickly;
		group = GROUP_WRITES;
	}
	workers_add(sess->export->workers, group, &cmd->job);
}

/*
 * Starts the ordered commands whose turn has come. Cancels them instead if an earlier one has
 * failed, or if the connection has closed without a BYE.
 */
static void start_ordered(struct conn *conn)
{
	struct command *cmd;

	while (!list_empty(&conn->ordered)) {
		cmd = list_first_entry(&conn->ordered, struct command, job.list);
		if (!dstb_order_start(&conn->order, cmd->msg.flags))
			return;
		list_del(&cmd->job.list);
		if (conn->order.failed || (conn->closed && !conn->session->grant.left)) {
			cmd->status = DST_WIRE_ECANCELED;
			dstb_order_end(&conn->order, cmd->status);
			answer(cmd);
		} else {
			give_to_threads(cmd);
		}
	}
}

static void done(struct job *job)
{
	struct command *cmd = to_command(job);
	struct conn *conn = cmd->conn;

	answer(cmd);
	if (cmd->msg.flags & DST_WIRE_F_ORDERED && dstb_order_end(&conn->order, cmd->status)) {
		start_ordered(conn);
		workers_start(conn->session->export->workers);
	}
}

/* Takes the tag and the memory for the validated header. Returns false if it must wait. */
bool command_begin(struct conn *conn)
{
	const struct dstb_wire_msg *msg = &conn->input.msg;
	struct command *cmd = &conn->commands[msg->tag];

	if (cmd->conn) {
		conn_violation(conn, "tag in use");
		return true;
	}
	if (conn->window + window_of(msg) > conn->session->grant.window) {
		conn_violation(conn, "window exceeded");
		return true;
	}
	if (!set_window(conn, conn->window + window_of(msg)))
		return false;
	conn->input.into = has_data(msg) ?
		store_alloc(&conn->session->export->store, msg->length) : NULL;
	*cmd = (struct command) { .conn = conn, .msg = *msg, .data = conn->input.into };
	if (has_data(msg) && !cmd->data)
		conn_fail(conn, "out of memory");
	return true;
}

/* Queues the command that has just arrived completely. */
void command_submit(struct conn *conn)
{
	struct command *cmd = &conn->commands[conn->input.msg.tag];

	cmd->job = (struct job) { .bytes = window_of(&cmd->msg), .run = run, .done = done };
	conn->running++;
	if (cmd->msg.flags & DST_WIRE_F_ORDERED) {
		list_add_tail(&cmd->job.list, &conn->ordered);
		start_ordered(conn);
	} else {
		give_to_threads(cmd);
	}
}

/* The connection is closed, and no thread has a command of it. Its session still exists. */
void commands_free(struct conn *conn)
{
	u32 tag;

	for (tag = 0; conn->session && tag < conn->session->grant.limits.depth; tag++)
		free(conn->commands[tag].data);
	free(conn->commands);
	set_window(conn, 0);
}

/* Returns free memory to the kernel, once no connection uses the shared budget any more. */
void commands_trim(void)
{
	if (!has_grown || charged)
		return;
	has_grown = false;
	malloc_trim(0);
}
