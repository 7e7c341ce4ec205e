/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The codec of the wire protocol. It is also compiled in user space, for tests and fuzzers.
 */
#ifndef _DSTB_WIRE_H
#define _DSTB_WIRE_H

#ifdef __KERNEL__
#include <linux/types.h>
#else
#include "lib/user.h"
#endif

#include "format/release.h"
#include "uapi/dst_wire.h"

/* The optional features that this module supports, as initiator and as target. */
#define DSTB_WIRE_FEATURES	(DST_WIRE_FEAT_DATA_DIGEST | DST_WIRE_FEAT_RECENT)

/* A decoded header, in the CPU's byte order. struct dst_wire_hdr describes the members. */
struct dstb_wire_msg {
	u8 op;
	u16 flags;
	u32 tag;
	u32 status;
	u64 sector;
	u32 length;
	u32 payload_crc;
	u64 epoch;
};

/* The limits that a target has granted to a session. Each command is checked against them. */
struct dstb_wire_limits {
	u64 size;			/* of the export, in sectors */
	u32 depth;			/* all tags are below this */
	u32 features;			/* DST_WIRE_FEAT_* */
	u32 max_request;		/* bytes of a READ or WRITE */
	u32 max_discard;		/* in sectors; 0 if not supported */
	u32 max_write_zeroes;		/* in sectors; 0 if not supported */
	u32 block_size;			/* in bytes */
	u64 epoch;			/* of the session; each header carries it */
	bool read_only;			/* forbids WRITE, DISCARD and WRITE_ZEROES */
};

/* The steps of a connection at the target. */
enum dstb_tconn_state {
	DSTB_TCONN_HELLO,	/* waits for HELLO */
	DSTB_TCONN_STARTTLS,	/* a worker handles STARTTLS */
	DSTB_TCONN_TLS,		/* tlshd has the socket; then HELLO again */
	DSTB_TCONN_TLS_FAILED,	/* it counts as a handshake until its next tick */
	DSTB_TCONN_AUTH,	/* a worker handles AUTH; then HELLO again */
	DSTB_TCONN_ENCRYPT,	/* likewise for ENCRYPT. Nothing is received meanwhile */
	DSTB_TCONN_DECIDING,	/* a worker handles HELLO */
	DSTB_TCONN_PARKED,	/* its request waits until other sessions have ended */
	DSTB_TCONN_LIVE,
};

u32 dstb_wire_crc(u32 crc, const void *data, u32 len);
void dstb_wire_encode(struct dst_wire_hdr *hdr, const struct dstb_wire_msg *msg);
void dstb_wire_set_payload_crc(struct dst_wire_hdr *hdr, u32 crc);
const char *dstb_wire_decode(const struct dst_wire_hdr *hdr, struct dstb_wire_msg *msg);
const char *dstb_wire_check_command(const struct dstb_wire_msg *msg,
				    const struct dstb_wire_limits *lim);
const char *dstb_wire_check_notice(const struct dstb_wire_msg *msg, u64 epoch);
const char *dstb_wire_check_starttls(const struct dstb_wire_msg *msg);
int dstb_wire_errno(u32 status);
const char *dstb_wire_check_hello(const struct dstb_wire_msg *msg,
				  const struct dst_wire_hello *hello);
const char *dstb_wire_check_auth(const struct dstb_wire_msg *msg, const struct dst_wire_auth *auth);
const char *dstb_wire_check_challenge(const struct dstb_wire_msg *msg);
const char *dstb_wire_check_encrypt(const struct dstb_wire_msg *msg);
const char *dstb_wire_check_welcome(const struct dstb_wire_msg *msg,
				    const struct dst_wire_welcome *w);

/* Bytes that follow the header of @msg. */
static inline u32 dstb_wire_payload(const struct dstb_wire_msg *msg)
{
	switch (msg->op) {
	case DST_WIRE_AUTH:
	case DST_WIRE_CHALLENGE:
	case DST_WIRE_ENCRYPT:
	case DST_WIRE_HELLO:
	case DST_WIRE_WELCOME:
	case DST_WIRE_REJECT:
		return msg->length;
	case DST_WIRE_WRITE:
		return msg->flags & DST_WIRE_F_REPLY ? 0 : msg->length;
	case DST_WIRE_READ:
		return msg->flags & DST_WIRE_F_REPLY && !msg->status ? msg->length : 0;
	default:
		return 0;
	}
}

/* Returns true if a session has data digests. */
static inline bool dstb_wire_has_data_digest(const struct dstb_wire_limits *lim)
{
	return lim->features & DST_WIRE_FEAT_DATA_DIGEST;
}

/* Bytes that a command of @length bytes of data takes of the window. */
static inline u32 dstb_wire_window(u32 length)
{
	return (length + DST_WIRE_UNIT - 1) & ~(DST_WIRE_UNIT - 1);
}

#endif /* _DSTB_WIRE_H */
