/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Sessions: the initiator's relation with one export. A connection for each CPU (or as many as were
 * granted), each with its own table of commands.
 */
#ifndef _DSTB_INITIATOR_H
#define _DSTB_INITIATOR_H

#include <linux/atomic.h>
#include <linux/blkdev.h>
#include <linux/kref.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>

#include "lib/client.h"
#include "lib/fault.h"
#include "lib/leg.h"
#include "net/addr.h"
#include "net/conn.h"

struct dstb_queue;
struct dstb_node;
struct dstb_session;
struct netlink_ext_ack;

enum dstb_command_state {
	DSTB_COMMAND_FREE,		/* in nobody's hands */
	DSTB_COMMAND_WAITING,	/* sent, or about to be */
	DSTB_COMMAND_REPLIED,	/* the reply is there */
};

/**
 * struct dstb_command - a command under way
 * @msg:	its message
 * @queue:	the connection's
 * @leg:	what it is for
 * @refs:	one of the sender, one of the reply; the leg ends with the last
 * @state:	enum dstb_command_state
 * @tag:	index in the queue's table
 * @op:		enum dst_wire_op
 * @window:	bytes it takes of the window
 * @status:	how it ended
 * @started:	jiffies
 */
struct dstb_command {
	struct dstb_msg msg;
	struct dstb_queue *queue;
	struct dstb_leg *leg;
	atomic_t refs;
	u8 state;
	u8 op;
	u32 tag;
	u32 window;
	blk_status_t status;
	unsigned long started;
};

enum dstb_ping {
	DSTB_PING_QUEUED,	/* the socket does not have it yet */
	DSTB_PING_DUE,		/* the answer is to come */
};

/**
 * struct dstb_queue - a connection and its commands
 * @conn:	the connection
 * @session:	whose
 * @kref:	the session's, and one for each plug that will send
 * @index:	number of the connection
 * @tags:	commands in use
 * @next_tag:	where a free one is looked for first
 * @cmds:	the table, of the session's depth
 * @hdrs:	their headers, in pages of their own: lent to the socket
 * @window:	bytes of data that may still be under way
 * @wait_lock:	protects @waiting; irq-safe
 * @waiting:	legs that wait for a free command, oldest first
 * @ping:	asks whether the peer is alive
 * @bye:	says good-bye
 * @ping_state:	bits of enum dstb_ping
 * @ping_stamp:	jiffies when it was asked last
 */
struct dstb_queue {
	struct dstb_conn conn;
	struct dstb_session *session;
	struct kref kref;
	u32 index;
	unsigned long *tags;
	u32 next_tag;
	struct dstb_command *cmds;
	struct page *hdrs;
	atomic_t window;
	spinlock_t wait_lock; /* protects waiting */
	struct list_head waiting;
	struct dstb_msg ping;
	struct dstb_msg bye;
	unsigned long ping_state;
	unsigned long ping_stamp;
};

/**
 * struct dstb_session_ops - what a session tells its owner
 * @leaving:	the target asks it to close the session. Any context
 * @lost:	the session broke; no leg was given back yet. @bye is the status of the target's
 *		BYE, or 0. May sleep
 * @requeue:	gives back a leg that got no reply. Any context
 * @ended:	after @lost, when all legs were given back
 */
struct dstb_session_ops {
	void (*leaving)(struct dstb_node *owner);
	void (*lost)(struct dstb_node *owner, u32 bye, const char *reason);
	void (*requeue)(struct dstb_leg *leg);
	void (*ended)(struct dstb_node *owner);
};

/**
 * struct dstb_session_config - what a session is opened with
 * @ops:	gets its news
 * @owner:	for @ops; opaque here
 * @client:	who connects
 * @addr:	of the target
 * @export:	name of the export
 * @role:	enum dst_role
 * @connections: asked for; 0: default
 * @io_timeout_ms: asked for; 0: default
 * @takeover:	fence another writer
 * @metadata:	the owner reads superblocks, and can connect again
 * @lease:	while this is true, the session sends a PING every second
 * @faults:	what tests make go wrong
 * @probe:	the HELLO only asks about the export
 * @add_hearsay: adds what remote writers claim to the HELLO, and returns true if there was any.
 *		Optional
 */
struct dstb_session_config {
	const struct dstb_session_ops *ops;
	struct dstb_node *owner;
	const struct dstb_client *client;
	const struct dstb_addr *addr;
	const char *export;
	u32 role;
	u32 connections;
	u32 io_timeout_ms;
	bool takeover;
	bool metadata;
	const bool *lease;
	struct dstb_faults *faults;
	bool probe;
	bool (*add_hearsay)(struct dst_wire_hello *hello);
};

/**
 * struct dstb_session - a session
 * @config:	what it was opened with
 * @id:		the target's number for it
 * @limits:	what was granted
 * @window:	bytes of data under way on a connection
 * @nr_queues:	connections
 * @nr_open:	those of them that are open: all, but while the session is being opened
 * @queues:	the connections
 * @broken:	set once: no leg is started any more. Read under RCU with the start of a leg
 * @device:	DST_WIRE_DEV_* of the export
 * @instance:	of the export
 * @lim:	its queue limits
 * @bye:	enum dst_wire_status that the target said good-bye with; 0 when it did not
 * @fail_work:	ends everything under way; the only one to do it while the volume lives
 * @tick:	looks for silence and for requests that take too long
 * @io_timeout:	in jiffies
 * @heard:	jiffies when the last PING was sent that the first connection has answered
 */
struct dstb_session {
	struct dstb_session_config config;
	u64 id;
	struct dstb_wire_limits limits;
	u32 window;
	u32 nr_queues;
	u32 nr_open;
	struct dstb_queue *queues[DST_WIRE_MAX_CONNS];
	unsigned long broken;
	u32 device;
	u64 instance;
	struct queue_limits lim;
	u32 bye;
	struct work_struct fail_work;
	struct delayed_work tick;
	unsigned long io_timeout;
	unsigned long heard;
};

enum dstb_queue_result {
	DSTB_QUEUE_SEND,
	DSTB_QUEUE_WAITS,
	DSTB_QUEUE_BROKEN,
};

#define DSTB_WANTED_DEPTH	128U
#define DSTB_WANTED_WINDOW	(4U << 20)

struct socket;

/* handshake.c */
struct socket *dstb_handshake(const struct dstb_session_config *cfg, u32 conn, u32 nr_conns,
			      u64 session, struct dst_wire_welcome *welcome,
			      struct netlink_ext_ack *extack);

/* queue.c */
enum dstb_queue_result dstb_queue_start(struct dstb_queue *queue, struct dstb_leg *leg);
void dstb_queue_send(struct dstb_queue *queue);
const char *dstb_queue_bye_reason(u32 status);
void dstb_queue_ping(struct dstb_queue *queue);
void dstb_queue_bye(struct dstb_queue *queue);
const char *dstb_queue_overdue(const struct dstb_queue *queue, unsigned long timeout);
void dstb_queue_fail_all(struct dstb_queue *queue);
void dstb_queue_put(struct dstb_queue *queue);
struct dstb_queue *dstb_queue_create(struct dstb_session *session, u32 index);

/* session.c */
struct dstb_session *dstb_session_open(const struct dstb_session_config *cfg,
				       struct netlink_ext_ack *extack);
void dstb_session_abort(struct dstb_session *session, const char *why);
void dstb_session_close(struct dstb_session *session, bool idle);

#endif /* _DSTB_INITIATOR_H */
