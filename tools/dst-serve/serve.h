/* SPDX-License-Identifier: GPL-2.0 */
/*
 * dst-serve: a target in user space. These are its objects. kmod/arbiter/ has its rules.
 *
 * The main thread owns all objects and sockets. So once a new writer is admitted, no PING renews
 * the old writer's lease. The main thread never waits for a disk: the threads of workers.c do.
 *
 * The files are listed from the lowest to the highest. Each calls only those before it.
 */
#ifndef DST_SERVE_H
#define DST_SERVE_H

#include <jansson.h>

#include "arbiter/arbiter.h"
#include "arbiter/order.h"
#include "arbiter/recent.h"
#include "records.h"
#include "store.h"
#include "tls.h"

#define MAX_CONNS	4		/* of a session. One thread serves them all */
#define INPUT_BYTES	(32 << 10)
#define ADDRESS_SIZE	160

/* What the command line or the configuration says about an export. */
struct spec {
	struct dstb_export_config config;
	struct store_config store;
	char listen[DSTB_MAX_LISTEN][ADDRESS_SIZE];	/* config.listen, as text */
};

/* What the operator wants of an export. */
enum goal {
	GOAL_SERVE,
	GOAL_SUSPEND,
	GOAL_LEAVE,	/* suspend it, then remove it */
	GOAL_DROP,	/* remove it without asking its initiators */
};

/* The steps of an export, in their usual order. Only SERVING begins sessions. */
enum step {
	STEP_CLOSED,
	STEP_OPENING,
	STEP_IDLE,	/* the store is open and flushed, and there is no session */
	STEP_SERVING,
	STEP_SUSPENDING,	/* the initiators were asked to leave */
	STEP_DRAINING,	/* their sessions were ended, but commands may still run */
	STEP_FLUSHING,	/* then STEP_IDLE again */
	STEP_CLOSING,	/* then STEP_CLOSED again */
};

/* A read of the first bytes of an export, for dstctl. */
struct head {
	struct job job;
	u8 *data;			/* while the read runs, or until its result is taken */
	u32 bytes;			/* 0 after an error */
	bool busy;
};

struct export {
	struct list_head list;		/* in exports */
	struct spec spec;
	struct dstb_arbiter arb;
	struct store store;
	struct workers *workers;
	enum goal goal;
	enum step step;
	unsigned long since;		/* when the step has begun */
	unsigned long busy_at;		/* in STEP_SUSPENDING: when a command last ran */
	struct job job;			/* opens, flushes or closes the store */
	bool job_runs;
	char job_error[ERROR_SIZE];	/* the thread's result */
	char store_error[ERROR_SIZE];	/* why the last open has failed, or empty */
	char listen_error[ERROR_SIZE];	/* why an address is not bound, or empty */
	unsigned long open_at;		/* the store is not opened before */
	unsigned long listen_at;	/* the next attempt after @listen_error */
	u64 instance;			/* new for each open of the store */
	u64 losses;			/* how often the store has lost its cache */
	u64 errors;			/* commands that the store has failed */
	const char *last_error;		/* why the last one has failed, or NULL */
	bool deleted;			/* the file has lost its name since it was opened */
	u64 rejected;			/* connections closed for a protocol violation */
	struct rate logs[2];		/* the second one is for peers that may only read */
	struct head head;
	struct dstb_recent recent;
};

struct listener {
	struct list_head list;		/* in listeners */
	struct watch watch;
	struct dstb_addr addr;
	struct dstb_port port;
	ino_t inode;			/* of the file of a UNIX socket that it has made, or 0 */
	unsigned long resume_at;	/* it accepts nothing before, if watch.events is 0 */
	u64 rejected;			/* connections refused or closed in the handshake */
	struct rate log;
};

struct session {
	struct dstb_grant grant;
	struct export *export;
	struct list_head conns;
	char address[ADDRESS_SIZE];	/* of the peer of its first connection */
};

/* A message that is to be sent. */
struct message {
	struct list_head list;		/* in conn->output, if @queued */
	bool queued;
	struct dst_wire_hdr hdr;
	void *payload;
	u32 bytes;			/* of @payload */
	void (*sent)(struct message *message);	/* optional */
};

/* A command. A connection has one for each tag. */
struct command {
	struct job job;
	struct conn *conn;		/* NULL while the tag is free */
	struct dstb_wire_msg msg;
	u8 *data;
	u32 status;			/* the thread's result: enum dst_wire_status */
	u32 crc;			/* the thread's checksum of the payload of the reply */
	struct message reply;
};

/* What a connection has received. */
struct input {
	struct dstb_wire_msg msg;	/* the last header */
	u8 *into;			/* where the rest of its payload belongs */
	u32 missing;			/* bytes of that rest */
	u32 have;			/* bytes in @buf that are not parsed yet */
	bool paused;			/* the first header in @buf waits for memory */
	u8 buf[INPUT_BYTES];
};

/* A step of a TLS handshake, and its results. */
struct handshake {
	struct job job;
	u32 events;			/* to wait for; 0 when the handshake has ended */
	const char *why;		/* it has failed, or NULL */
	char name[DSTB_PEER_NAME_LEN];
};

struct conn {
	struct list_head list;		/* in conns */
	struct list_head sibling;	/* in session->conns */
	struct list_head unsent;	/* in the list of those with new output, or empty */
	struct watch watch;		/* closed when the connection has failed */
	atomic_bool closed;		/* @watch is closed; the threads may read this */
	struct dstb_login login;
	struct listener *listener;	/* NULL once it has a session */
	struct session *session;	/* NULL until then */
	struct tls *tls;		/* after STARTTLS */
	struct records *records;	/* after ENCRYPT */
	struct handshake handshake;
	char address[ADDRESS_SIZE];	/* of the peer, without a scheme */
	unsigned long since;		/* start of this step. With a session: the last input */
	bool answered;			/* WELCOME or REJECT was queued */
	bool rejected;			/* by a REJECT, or for a violation */
	struct list_head output;	/* of struct message */
	u32 output_done;		/* bytes of the first one that were sent */
	struct message challenge, answer, pong, suspending, bye;
	struct dst_wire_long_challenge challenge_payload;
	union {
		struct dst_wire_welcome welcome;
		char text[DST_WIRE_TEXT];
	};
	u32 pongs;			/* PINGs whose reply is not sent yet */
	struct command *commands;
	u32 window;			/* bytes that the commands take of the window */
	u32 running;			/* its jobs in the threads or in @ordered */
	struct list_head ordered;	/* jobs of the commands that wait for their turn */
	struct dstb_order order;
	struct input input;		/* last, because it is not cleared */
};

#define for_each_session(sess, exp)	list_for_each_entry(sess, &(exp)->arb.grants, grant.list)

/* output.c */
extern struct list_head conns;
void conn_fail(struct conn *conn, const char *why);
void conn_violation(struct conn *conn, const char *why);
void conn_queue(struct conn *conn, struct message *message, const struct dstb_wire_msg *msg);
void conn_watch(struct conn *conn);
void conn_send(struct conn *conn);
void conns_send(void);

/* session.c */
extern const struct dstb_arbiter_ops session_ops;
struct session *session_new(struct conn *conn, struct export *exp);
bool session_may_log(const struct session *sess);
void session_welcome(const struct session *sess, struct dst_wire_welcome *welcome);
void session_join(struct session *sess, struct conn *conn);
void session_ask_to_leave(struct session *sess);
u32 session_running(const struct session *sess);
void session_drop_conn(struct conn *conn);

/* command.c */
bool command_begin(struct conn *conn);
void command_submit(struct conn *conn);
void commands_free(struct conn *conn);
void commands_trim(void);

/* login.c */
void login_begin(struct conn *conn);
void login_message(struct conn *conn);
void login_continue_tls(struct conn *conn);
void login_step(struct conn *conn);

/* input.c */
void conn_receive(struct conn *conn);

/* conn.c */
void conn_new(struct listener *listener, int fd, const struct sockaddr_storage *from);
void conns_step(void);

/* listener.c */
extern struct list_head exports;
void listeners_inherit(int first, int nr);
struct listener *listener_find(const struct dstb_addr *addr);
bool listener_open(const struct dstb_addr *addr, const char *text, char *error);
void listeners_step(void);

/* export.c */
struct export *export_find(const char *name);
bool export_new(const struct spec *spec);
void export_update(struct export *exp, const struct spec *spec);
const char *export_error(const struct export *exp);
bool export_is_open(const struct export *exp);
void exports_step(void);
u64 exports_failed_last_flushes(void);

/* report.c */
json_t *exports_json(void);

/* control.c */
bool control_init(char *error);
void control_step(void);

/* config.c */
/**
 * struct config - all settings
 * @json:	owns the paths in @tls, or NULL
 * @tls:	keys and certificates
 * @nr:		number of exports
 * @specs:	the exports. An entry without a name was started already
 */
struct config {
	json_t *json;
	struct tls_files tls;
	size_t nr;
	struct spec *specs;
};

bool config_parse(struct config *config, json_t *json, char *error);
void config_free(struct config *config);

/* options.c */
struct options {
	const char *file;		/* of the configuration, or NULL */
	json_t *json;			/* the other options, with the keys of that file */
	bool check;
};

int options_parse(struct options *options, int argc, char **argv);

#endif /* DST_SERVE_H */
