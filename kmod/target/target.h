/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The objects of the target: exports, listeners, sessions, connections and commands. Each but the
 * last contains what the rules in arbiter/ know about it.
 *
 * dstb_target_lock protects the lists of all these objects except commands, and their entries. The
 * I/O path never takes it. Never wait for a device or a peer under this lock. An initiator that
 * must wait for other sessions to end has a session request in the export's queue instead.
 */
#ifndef _DSTB_TARGET_H
#define _DSTB_TARGET_H

#include <linux/bio.h>
#include <linux/completion.h>
#include <linux/kref.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/random.h>
#include <linux/ratelimit.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "arbiter/arbiter.h"
#include "arbiter/order.h"
#include "arbiter/recent.h"
#include "lib/device.h"
#include "lib/thin.h"
#include "lib/zeroes.h"
#include "net/conn.h"
#include "net/tlshd.h"
#include "target/export.h"
#include "target/pool.h"

extern struct mutex dstb_target_lock;
extern struct list_head dstb_exports;

/* A listening socket, shared by the exports that name its address. */
struct dstb_listener {
	struct list_head list;
	struct net *net;
	struct dstb_addr addr;
	u32 users;			/* exports; the last one closes it */
	struct socket *sock;
	struct delayed_work accept_work;
	struct dstb_port port;
	wait_queue_head_t gone;		/* woken when a login leaves @port */
	atomic64_t rejected;		/* connections refused or closed in the handshake */
	struct ratelimit_state log;	/* limits messages about peers without a session */
	void (*saved_data_ready)(struct sock *sk);
};

/* The progress of a running suspend command. */
enum dstb_suspend_step {
	DSTB_SUSPEND_NONE,
	DSTB_SUSPEND_WAITING,
	DSTB_SUSPEND_FLUSHING,
};

/* A block device that initiators may use. */
struct dstb_export {
	struct list_head list;		/* in dstb_exports, sorted by @serial */
	u64 serial;
	struct rcu_head rcu;
	struct kref kref;		/* held by the list, lookups and local sessions */
	struct dstb_arbiter arb;
	struct net *net;
	struct file *bdev_file;
	struct block_device *bdev;
	struct bio_set bios;
	struct dstb_thin thin;		/* on @wq */
	struct dstb_holes *holes;	/* if the disk was thin and empty; else NULL */
	struct dstb_recent *recent;	/* NULL unless it owns a disk */
	spinlock_t forget_lock;		/* serializes dstb_recent_forget() */
	u64 recent_instance;		/* dstb_disk_instance() for the last writer, or 0 */
	/* Runs the connections. Not shared, so stacked exports never wait for the same rescuer. */
	struct workqueue_struct *wq;
	/* Closes connections. Not shared, so a hung device blocks no other export. */
	struct workqueue_struct *close_wq;
	struct dstb_listener *listeners[DSTB_MAX_LISTEN]; /* one for each address */
	u64 instance;			/* random, not 0; changes if cached writes may be lost */
	enum dstb_suspend_step step;
	bool refuses_zeroes; /* the device offers WRITE_ZEROES, but has refused it */
	bool unflushed;			/* the suspend did not flush the device */
	bool removed;			/* refuses sessions; also set while it is being added */
	bool added;			/* was set up completely; else only its name is reserved */
	/* Woken when a session closes, or when a resume, a removal or a flush ends a wait. */
	wait_queue_head_t gone;
	u32 disk_sessions;		/* sessions that use @bdev: all but the role FORWARD */
	struct work_struct finish_work;	/* ends a removal after the last forwarded command */
	atomic64_t rejected;		/* connections closed for a protocol violation */
};

/* The target's side of a session. */
struct dstb_tsession {
	struct dstb_grant grant;
	struct dstb_export *export;
	struct dstb_forward *forward;	/* with the role FORWARD */
	struct list_head in_forward;	/* in its sessions, while this one is open */
	struct block_device *bdev;	/* gets its commands: that of @forward, or of @export */
	struct dstb_local_session *local; /* NULL for a session with connections */
	char address[DSTB_ADDR_TEXT];	/* of the peer of its first connection */
	u32 chain_len;
	u8 chain[DST_WIRE_MAX_CHAIN][16]; /* from HELLO: its volume, and those stacked on it */
	struct list_head tconns;
	struct dstb_reserve *reserve;	/* NULL for a local session */
	bool announced_cache;		/* WELCOME has reported a volatile cache */
};

/* The session of a volume of this kernel. dstb_export_attach() describes @leave and @arg. */
struct dstb_local_session {
	struct rcu_head rcu;		/* first, because kfree_rcu() needs a small offset */
	struct dstb_tsession sess;
	struct dstb_session_request req;
	void *client;			/* the volume; wait_granted() waits on this address */
	bool kicked;			/* by req.kick */
	void (*leave)(void *arg, u32 status, const char *why);
	void *arg;
};

enum dstb_cmd_state {
	DSTB_CMD_FREE,
	DSTB_CMD_BUSY,		/* from its header until it completes */
	DSTB_CMD_REPLYING,	/* its reply is queued or being sent */
};

struct dstb_tconn;

/* A command. Each connection preallocates one for each tag. */
struct dstb_cmd {
	struct dstb_msg msg;		/* the reply */
	struct llist_node ready;	/* in tc->ready; later in tc->unzeroed */
	struct list_head turn;		/* in tc->ordered */
	struct dstb_tconn *tc;
	u8 refusal;			/* not 0: it gets this status, and is not executed */
	u8 state;			/* enum dstb_cmd_state */
	u8 op;				/* enum dst_wire_op */
	u16 flags;			/* DST_WIRE_F_* */
	u32 tag;			/* index in tc->cmds */
	u64 sector;
	u32 length;			/* bytes; sectors for DISCARD and WRITE_ZEROES */
	u32 crc;			/* with data digests: of the pages received before @fill */
	struct dstb_buffer buf;		/* the data, borrowed from tc->pool */
	struct page *fill;		/* the page that is being received */
	struct dstb_arrival arrival;	/* of a WRITE to a shared volume */
};

/* Buffers for the control messages of a connection, in a page of their own. */
struct dstb_tctl {
	struct dst_wire_hdr answer;	/* header of WELCOME or REJECT */
	union {
		struct dst_wire_welcome welcome;
		char text[DST_WIRE_TEXT]; /* payload of REJECT */
	};
	struct dst_wire_hdr challenge_hdr;
	struct dst_wire_long_challenge challenge;
	struct dst_wire_hdr pong;	/* reply to a PING */
	struct dst_wire_hdr bye;
	struct dst_wire_hdr suspending;
};

/* A connection at the target. */
struct dstb_tconn {
	struct dstb_conn conn;
	struct dstb_login login;
	struct list_head list;		/* in session->tconns */
	struct dstb_tls tls;
	struct dstb_listener *listener;	/* NULL once it has a session */
	struct dstb_tsession *session;	/* NULL until then */
	unsigned long since;		/* jiffies when @answer was queued */
	struct work_struct hello_work;	/* runs the steps of the handshake */
	struct delayed_work tick;	/* checks the timeouts */
	struct work_struct close_work;
	struct dstb_tctl *ctl;		/* buffers of the next five messages */
	struct dstb_msg challenge;
	struct dstb_msg answer;
	struct dstb_msg pong;
	struct dstb_msg bye;
	struct dstb_msg suspending;
	unsigned long pong_busy;	/* bit 0: @pong is being sent */
	unsigned long suspending_busy;	/* bit 0: @suspending is being sent */
	bool answered;			/* @answer was queued; the handshake is over */
	bool socket_closed;		/* its socket is closed */
	bool rejecting;			/* @answer is a REJECT */

	u32 depth;			/* length of @cmds */
	struct dstb_cmd *cmds;		/* indexed by tag */
	struct page *hdrs;		/* headers of the replies; lent to the socket */
	struct dstb_pool pool;		/* only with a session */
	struct dstb_reserve *reserve;	/* for the session that it is about to open, or NULL */
	atomic_t replying;		/* commands in DSTB_CMD_REPLYING */
	struct llist_head ready;	/* commands for @submit_work, newest first */
	struct list_head ordered;	/* commands that wait for their turn; for @submit_work */
	spinlock_t order_lock;		/* protects @order; irq-safe */
	struct dstb_order order;
	struct work_struct submit_work;
	struct llist_head unzeroed;	/* commands whose WRITE_ZEROES has failed */
	struct work_struct zero_work;	/* submits @unzeroed again, as writes */
	struct task_struct *submitter;	/* the task that runs @submit_work: see reply() */
	atomic_t bios;			/* commands in flight, plus 1 until the connection closes */
	struct completion idle;		/* @bios has reached 0 */
};

#define dstb_for_each_session(sess, exp) \
	list_for_each_entry(sess, &(exp)->arb.grants, grant.list)

/* Returns the enum dst_provisioning of the device that gets the commands of a session. */
static inline u32 dstb_tsession_provisioning(const struct dstb_tsession *sess)
{
	return sess->forward ? DST_PROVISIONING_UNKNOWN : sess->export->arb.config.provisioning;
}

/* Returns the number of commands in flight. It may change at any time. */
static inline u32 dstb_tconn_busy(const struct dstb_tconn *tc)
{
	return max(atomic_read(&tc->bios) - 1, 0);
}

/* Drops the writes from before the previous call. Process context. */
static inline void dstb_export_forget(struct dstb_export *exp)
{
	spin_lock(&exp->forget_lock);
	dstb_recent_forget(exp->recent);
	spin_unlock(&exp->forget_lock);
}

/* connection.c */
int dstb_tconn_create(struct dstb_listener *listener, struct socket *sock);

/* export_io.c */
void dstb_export_io_sent(struct dstb_msg *msg);
void dstb_export_io_seal(struct dstb_msg *msg);
u32 dstb_export_io_vecs(struct dstb_msg *msg, u32 off, struct bio_vec *vecs, u32 max);
enum dstb_rx_verdict dstb_export_io_header(struct dstb_tconn *tc, const struct dstb_wire_msg *msg);
void dstb_export_io_fragment(struct dstb_tconn *tc);
void dstb_export_io_message(struct dstb_tconn *tc, const struct dstb_wire_msg *msg);
void dstb_export_io_received(struct dstb_tconn *tc);
void dstb_export_io_stop(struct dstb_tconn *tc);
int dstb_export_io_init(struct dstb_tconn *tc, u32 reserve_bytes);
void dstb_export_io_exit(struct dstb_tconn *tc);

/* exports.c */
u32 dstb_export_extend_chain(u8 chain[][16], u32 len);
void dstb_export_net_exit(struct net *net);

/* forward.c */
struct dstb_forward *dstb_forward_find(const struct dstb_export *exp, const u8 *volume);

/* listener.c */
struct dstb_listener *dstb_listener_get(struct net *net, const struct dstb_addr *addr,
					struct dstb_errmsg *errmsg);
void dstb_listener_put(struct dstb_listener *listener);

/* notify.c */
void dstb_tconn_expect(struct dstb_tconn *tc, enum dstb_tconn_state state);
void dstb_tconn_answer(struct dstb_tconn *tc, u32 status);
void dstb_tconn_suspending(struct dstb_tconn *tc);
void dstb_tsession_end(struct dstb_grant *grant, u32 status, const char *why);

/* registry.c */
struct dstb_export *dstb_export_lookup(struct net *net, const char *name);
struct dstb_export *dstb_export_require(struct net *net, const char *name,
					struct dstb_errmsg *errmsg);
struct dstb_arbiter *dstb_export_next_at(const struct dstb_port *port, struct dstb_arbiter *arb);

/* session.c */
extern const struct dstb_arbiter_ops dstb_target_ops;
void dstb_tsession_init(struct dstb_tsession *sess, struct dstb_export *exp,
			const struct dstb_session_request *req,
			const struct dst_wire_hello *hello);
void dstb_tsession_opened(struct dstb_tsession *sess);
void dstb_tsession_closed(struct dstb_tsession *sess, const char *why);
void dstb_tsession_hello(struct dstb_tconn *tc);
void dstb_tsession_leave(struct dstb_tconn *tc);

/* encryption.c */
void dstb_target_begin_tls(struct dstb_tconn *tc);
void dstb_target_end_tls(struct dstb_tconn *tc);
void dstb_target_encrypt(struct dstb_tconn *tc);

#endif /* _DSTB_TARGET_H */
