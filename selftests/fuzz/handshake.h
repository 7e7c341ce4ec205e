/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The fuzzer "handshake": peers talk to the real code of dst-serve, with the real rules of
 * kmod/arbiter/. This header declares what its files share, lowest layer first.
 */
#ifndef _DSTB_FUZZ_HANDSHAKE_H
#define _DSTB_FUZZ_HANDSHAKE_H

#include "fuzz.h"
#include "arbiter/arbiter.h"

#define EXPORT		"e"
#define NR_PEERS	5	/* addresses. No allow-list has the last one */
#define KEY		"k"	/* the one of the export */
#define OTHER_KEY	"x"	/* the target has it, too */
#define MAX_LINKS	32
#define MAX_PINGS	64	/* of a link, whose times are kept */
#define NO_MARK		(-1)

#define RECORD_HEAD	5
#define RECORD_EXTRA	(RECORD_HEAD + 1 + DST_WIRE_TAG)	/* bytes besides data and padding */
#define MAX_TEXT	16384
#define APPLICATION_DATA 23

/* What the operator has set. */
struct settings {
	bool read_only;
	bool shared;
	bool few_sessions;
	bool tls;
	bool keyed;			/* each entry of the allow-list needs KEY */
	bool clear;			/* encryption is off */
	bool suspended;
	u8 rights[NR_PEERS];		/* enum dst_right */
};

struct cipher {
	struct dstb_record_key key;
	u16 number;			/* of the next record */
};

/* Takes the records of one direction apart. */
struct reader {
	struct cipher cipher;
	size_t have;			/* bytes of the current record */
	u8 *record;			/* NULL while the messages are in the clear */
};

/* One direction of a connection, as a listener on the wire sees it who has the keys. */
struct stream {
	struct dst_wire_hdr hdr;
	struct dstb_wire_msg msg;
	union {				/* the start of the payload */
		struct dst_wire_auth auth;
		struct dst_wire_long_challenge challenge;
		u8 encrypt[DST_WIRE_NOISE];
		struct dst_wire_hello hello;
		struct dst_wire_welcome welcome;
	};
	u64 have;			/* bytes of the current message */
	bool opaque;			/* TLS has begun, or a header or a record was invalid */
	struct reader reader;
};

/* The peer's end of a connection. The link of connection 0 also stands for its session. */
struct link {
	int fd;				/* -1 after the peer has closed it */
	int target_fd;			/* the other end, or -1 if a later link has that number */
	u32 peer;
	size_t room;			/* bytes that the target's socket still takes */
	struct stream out, in;
	struct dst_wire_hello hello;	/* the first one that was sent */
	struct dst_wire_welcome welcome;
	struct dst_wire_ends ends;
	struct dst_wire_auth auth;	/* the first one that was sent */
	struct dst_wire_long_challenge challenge;
	u8 proof[DST_WIRE_SECRET];	/* the right one for that challenge */
	int mark;			/* of that challenge */
	u8 encrypt[DST_WIRE_NOISE];	/* the right payload after the mark ENCRYPT */
	struct cipher sealer;		/* of the peer, from then on */
	bool seals;			/* the peer has tried to send ENCRYPT */
	bool forged;			/* it has sent a wrong ENCRYPT or record */
	bool throttled;			/* its room has ever been limited */
	bool has_auth;
	bool challenged;
	bool has_hello;
	bool answered;
	struct link *session;		/* NULL without a session */
	u64 ping_times[MAX_PINGS];
	u32 pings, pongs;
	u8 commands[DSTB_TARGET_DEPTH];	/* for each tag: commands without a reply */
	bool doomed[DSTB_TARGET_DEPTH];	/* the command was sent after the loss of the cache */
	/* Of a session: */
	bool succeeded;			/* a session that excludes or replaces it has got WELCOME */
	bool lost;			/* its instance has lost the cache */
	bool may_release;		/* its peer has had the right to take over */
	bool released;			/* it has sent BYE with RELEASE */
};

/* ---- handshake_records.c: the records of the peers ---- */

size_t record_seal(struct cipher *cipher, u8 *record, const void *text, size_t len, u8 type,
		   size_t padding);
ssize_t record_take(struct reader *reader, const u8 **bytes, const u8 *end);

/* ---- handshake_oracle.c: the promises, from the view of the peers ---- */

extern struct settings settings;
extern struct link links[MAX_LINKS];
extern u32 nr_links;
extern u64 elapsed_ms;

u32 oracle_secret_id(const char *key);
void oracle_reset(void);
void oracle_sent(struct link *link, const u8 *bytes, size_t len);
void oracle_receive(struct link *link);
void oracle_executes(const struct dstb_wire_msg *msg);
void oracle_loss(void);
void oracle_new_rights(void);
void oracle_idle(void);

/* ---- handshake_target.c: dst-serve without its main(), its clock and its threads ---- */

void target_start(void);
void target_accept(struct link *link);
void target_apply_rights(void);
void target_apply_suspension(void);
void target_break_cache(void);
void target_pass_time(u32 ms);
void target_turn(void);
bool target_run_job(u32 which);
bool target_report_job(u32 which);
void target_finish_jobs(void);
void target_stop(void);

#endif /* _DSTB_FUZZ_HANDSHAKE_H */
