/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules of a target: who may connect, who gets a session, and which sessions must end for that.
 * The module and dst-serve compile the same files. They have no sockets, no disks and no locks.
 *
 * A connection begins as a login at a port. Its HELLO makes a session request at the arbiter of an
 * export. A request that succeeds becomes a grant: the arbiter's part of a session.
 *
 * The caller lets one function run at a time, except for those that say "any context".
 */
#ifndef _DSTB_ARBITER_H
#define _DSTB_ARBITER_H

#ifdef __KERNEL__
#include <linux/atomic.h>
#include <linux/jiffies.h>
#include <linux/list.h>
#include <linux/minmax.h>
#include <linux/random.h>
#include <linux/sprintf.h>
#include <asm/byteorder.h>
#else
#include "lib/user_kernel.h"
#endif

#include "arbiter/config.h"
#include "format/noise.h"
#include "recovery/reservation.h"
#include "recovery/silence.h"

#define DSTB_TARGET_CONNS	64U		/* connections per session */
#define DSTB_READER_CONNS	8U		/* the same, for a peer that may only read */
#define DSTB_FORWARD_CONNS	2U		/* the same, for the role FORWARD */
#define DSTB_TARGET_DEPTH	512U		/* most commands per connection */
/* A connection may always have so many bytes of data. More come from a budget for all of them. */
#define DSTB_TARGET_OWN		(4U << 20)
#define DSTB_TARGET_SHARE	8U		/* that budget is this fraction of the memory */
/* Sectors of one DISCARD or WRITE_ZEROES. Even a slow device does this well within a timeout. */
#define DSTB_TARGET_RANGE	(64U << 11)
#define DSTB_WHY_LEN		256		/* room for a reason, with its NUL */

/* The session request is queued: decide it again when it is kicked. Never sent on the wire. */
#define DSTB_SESSION_REQUEST_WAIT	(~0U)
/* A session request that has waited this long is refused. */
#define DSTB_SESSION_REQUEST_MS	60000U

/* A suspend waits so long for initiators to leave; less, if no command has run for DSTB_IDLE_MS. */
#define DSTB_LEAVE_MS	30000U
#define DSTB_IDLE_MS	1000U

/* Identifies an initiator. */
struct dstb_identity {
	u8 client[16];			/* uuid of its volume */
	u64 instance;			/* new for each assembly; 0: no initiator */
};

/* An initiator's request for a session. */
struct dstb_session_request {
	struct list_head list;		/* in arbiter->session_requests, if @arbiter is set */
	struct dstb_arbiter *arbiter;	/* NULL unless the session request is queued */
	struct dstb_identity ident;
	struct dstb_peer peer;
	u32 right;			/* enum dst_right, from the allow-list */
	const char *volume;		/* name of the volume; outlives the session request */
	u32 release;			/* of the initiator, or 0 */
	struct dstb_reservation wanted;
	bool replaced;			/* by a newer session request of the same initiator */
	unsigned long since;		/* jiffies when it was queued */
	void (*kick)(struct dstb_session_request *req); /* schedules a new decision */
};

/* A session, from the success of its request until the device has completed all its commands. */
struct dstb_grant {
	struct list_head list;		/* in arbiter->grants */
	struct dstb_arbiter *arbiter;
	u64 id;				/* number of the session; random, not 0 */
	struct dstb_identity ident;
	char volume[32];		/* name of the initiator's volume */
	u32 release;			/* of the initiator, or 0 */
	struct dstb_peer peer;
	u32 right;			/* enum dst_right, from the allow-list */
	struct dstb_reservation held;
	struct dstb_wire_limits limits;	/* for commands; constant, except that the size can grow */
	u32 window;			/* bytes in flight that each connection may have */
	u32 nr_conns;			/* connections that it may have; 0 for a local volume */
	u64 joined;			/* a bit for each connection that it has had */
	struct dstb_peer peers[DSTB_TARGET_CONNS]; /* of these connections */
	bool dead;			/* broken or ended; accepts no more connections */
	char why[DSTB_WHY_LEN];		/* reason for the end; stable once @dead */
	bool left;			/* the initiator has sent BYE */
	u16 bye_flags;			/* DST_WIRE_F_* of that BYE */
	int ready;			/* 1: a standby, whose last PING had DST_WIRE_F_READY */
	int notes;			/* DST_WIRE_NOTE_* of its last PING */
	bool has_rival;			/* another initiator was a writer when it began */
	bool fenced;			/* another writer has taken over */
};

/**
 * struct dstb_arbiter_ops - what a target does for the rules
 * @end:	sends BYE with @status, and closes the connections. Must not wait, and must not call
 *		dstb_grant_close() yet
 * @check:	returns a status and its message, if the target has its own reason for a refusal
 * @is_broken:	returns true if a connection of the session is broken
 * @is_closed:	returns true if no further command of a DST_WIRE_FORWARD session can arrive
 */
struct dstb_arbiter_ops {
	void (*end)(struct dstb_grant *grant, u32 status, const char *why);
	u32 (*check)(const struct dstb_arbiter *arb,
		     const struct dstb_session_request *req,
		     const struct dst_wire_hello *hello, char *text);
	bool (*is_broken)(const struct dstb_grant *grant);
	bool (*is_closed)(const struct dstb_grant *grant);
};

/* The arbiter's part of an export. */
struct dstb_arbiter {
	const struct dstb_arbiter_ops *ops;
	struct dstb_export_config config;
	struct dstb_wire_limits limits;	/* of the device; each session starts from a copy */
	struct list_head grants;
	struct list_head session_requests;	/* those that wait, oldest first */
	bool suspended;			/* refuses sessions for now */
	u64 denied;			/* connections without the key, TLS or right */
	char last_denied[DSTB_WHY_LEN];	/* the address of the last one, and the reason */
	struct dstb_silence silence;	/* in jiffies */
	atomic_t standbys;		/* sessions that are ready */
	u32 oldest_standby;		/* the oldest release of a standby, or 0. Any context */
	atomic_t notes[DST_WIRE_NOTES];	/* sessions with each note */
	u64 last_writer;		/* dstb_writer_id(); 0: none since the export has started */
};

/**
 * struct dstb_port - an address at which a target listens
 * @logins:	its connections without a session
 * @transport:	enum dst_transport
 * @next:	iterates over the exports that are offered there. Begins and ends with NULL
 * @log:	reports a denial. Must limit its rate
 * @find_secret: like dstb_key_find()
 */
struct dstb_port {
	struct list_head logins;
	u32 transport;
	struct dstb_arbiter *(*next)(const struct dstb_port *port, struct dstb_arbiter *arb);
	void (*log)(struct dstb_port *port, const char *denial);
	bool (*find_secret)(const struct dstb_port *port, const char *key, u32 id,
			    struct dstb_secret *secret);
};

/* A connection, until it has a session. */
struct dstb_login {
	struct list_head list;		/* in port->logins */
	struct dstb_peer peer;		/* the target adds what TLS has proven */
	struct dst_wire_ends ends;	/* as the target sees them */
	bool unlisted;			/* no export at the port allows the peer's address */
	u8 state;			/* enum dstb_tconn_state; the target changes it */
	struct dst_wire_auth auth;	/* all zero without AUTH */
	struct dstb_proofs proofs;	/* after a CHALLENGE */
	bool can_encrypt;		/* the target sets this */
	struct dstb_noise noise;	/* from that CHALLENGE until ENCRYPT; else all zero */
	u8 encrypt[DST_WIRE_NOISE];	/* the payload of ENCRYPT */
	struct dst_wire_hello hello;
	/* the target sets kick(). Only connection 0 queues it */
	struct dstb_session_request req;
};

/* Returns true if the next message of a login must be ENCRYPT. Records follow right after it. */
static inline bool dstb_login_awaits_encrypt(const struct dstb_login *login)
{
	return login->noise.messages;
}

/* For instances, epochs and session ids, where 0 means none. */
static inline u64 dstb_target_random_id(void)
{
	return get_random_u64() ?: 1;
}

static inline bool dstb_same_volume(const struct dstb_identity *a, const struct dstb_identity *b)
{
	return !memcmp(a->client, b->client, sizeof(a->client));
}

/* Shared writers expect each other, so they count as one. */
static inline u64 dstb_writer_id(const struct dstb_identity *ident, u8 role)
{
	return role == DST_WIRE_SHARED ? ~0ULL : ident->instance;
}

/* Returns the milliseconds since a writer was heard, or DST_WIRE_RELEASED. Any context. */
static inline u32 dstb_arbiter_silence(const struct dstb_arbiter *arb)
{
	/* A race is harmless: a session request is decided while nothing else runs. */
	struct dstb_silence now = data_race(arb->silence);
	unsigned long silence;

	smp_rmb(); /* read the state before the clock, so that the silence is not negative */
	silence = dstb_silence_of(&now, jiffies);
	if (silence == DSTB_RELEASED)
		return DST_WIRE_RELEASED;
	return jiffies_to_msecs(min(silence, 24UL * 3600 * HZ));
}

/*
 * Reports that a PING or commands have arrived: on a full link, a PING waits behind the data. Any
 * context. The connections of a session share a cache line, so this writes it once a tick.
 */
static inline void dstb_grant_heard(const struct dstb_grant *grant)
{
	unsigned long *heard = &grant->arbiter->silence.heard, now = jiffies;

	if (READ_ONCE(*heard) != now && dstb_role_writes(grant->held.role))
		WRITE_ONCE(*heard, now);
}

/* session_requests.c */
bool dstb_session_request_is_from(const struct dstb_session_request *req,
				  const struct dstb_identity *ident, const struct dstb_peer *peer,
				  u32 right);
void dstb_session_request_kick_all(struct dstb_arbiter *arb);
void dstb_session_request_drop(struct dstb_session_request *req);
u32 dstb_session_request_decide(struct dstb_session_request *req,
				struct dstb_arbiter *arb, const struct dst_wire_hello *hello,
				char *text);
u32 dstb_session_request_probe(const struct dstb_session_request *req,
			       const struct dstb_arbiter *arb, const struct dst_wire_hello *hello,
			       char *text);
__printf(3, 4) u32 dstb_refuse(char *text, u32 status, const char *format, ...);

/* exports.c */
void dstb_arbiter_init(struct dstb_arbiter *arb, const struct dstb_arbiter_ops *ops,
		       const struct dstb_export_config *config);
void dstb_arbiter_grow(struct dstb_arbiter *arb, u64 sectors);
void dstb_arbiter_end_all(struct dstb_arbiter *arb, u32 status, const char *why);
struct dstb_grant *dstb_arbiter_find_denied(const struct dstb_arbiter *arb,
					    const struct dstb_access *access);
void dstb_arbiter_set_access(struct dstb_arbiter *arb, const struct dstb_access *access);
const char *dstb_check_listen(const struct dstb_addr *addr, const struct dstb_access *access,
			      bool *open);

/* grants.c */
const char *dstb_role_name(u32 role);
void dstb_session_request_kick(struct dstb_arbiter *arb);
void dstb_grant_init(struct dstb_grant *grant, struct dstb_arbiter *arb,
		     const struct dstb_session_request *req);
void dstb_grant_negotiate(struct dstb_grant *grant, const struct dstb_wire_limits *device,
			  const struct dst_wire_hello *hello, u32 max_conns);
void dstb_grant_welcome(const struct dstb_grant *grant, struct dst_wire_welcome *w);
void dstb_grant_open(struct dstb_grant *grant);
u16 dstb_arbiter_notes(const struct dstb_arbiter *arb);
struct dstb_wire_msg dstb_grant_ping(struct dstb_grant *grant, const struct dstb_wire_msg *ping);
void dstb_grant_bye(struct dstb_grant *grant, u16 flags);
void dstb_grant_break(struct dstb_grant *grant, const char *why);
void dstb_grant_end(struct dstb_grant *grant, u32 status, const char *why);
void dstb_grant_close(struct dstb_grant *grant);

/* logins.c */
bool dstb_port_has_room(struct dstb_port *port, const struct dstb_peer *peer, bool *unlisted);
void dstb_port_deny(struct dstb_port *port, struct dstb_arbiter *only,
		    const struct dstb_peer *peer, const char *why);
const char *dstb_login_header(struct dstb_login *login, const struct dstb_wire_msg *msg,
			      void **payload);
const char *dstb_login_message(struct dstb_login *login, const struct dstb_wire_msg *msg);
u32 dstb_login_auth(struct dstb_port *port, struct dstb_login *login,
		    struct dst_wire_long_challenge *challenge, char *text);
struct dstb_wire_msg dstb_login_challenge(const struct dstb_login *login);
const char *dstb_login_encrypt(struct dstb_login *login, struct dstb_record_keys *keys);
u32 dstb_login_starttls(struct dstb_port *port, const struct dstb_login *login, char *text);
u32 dstb_login_decide(struct dstb_port *port, struct dstb_login *login, struct dstb_arbiter **arb,
		      struct dstb_grant **grant, char *text);
void dstb_login_join(struct dstb_login *login, struct dstb_grant *grant);

#endif /* _DSTB_ARBITER_H */
