/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which initiator gets an export, if two want it (R5).
 *
 * A target orders the writers of one volume by the terms of their sessions. It remembers no term
 * after the session: a claimant that has died would otherwise lock the running writer out. So a
 * writer that is turned away has only lost a link. Only a later record on a disk fences it.
 */
#ifndef _DSTB_RESERVATION_H
#define _DSTB_RESERVATION_H

#include "recovery/record.h"
#include "uapi/dst_wire.h"

/**
 * struct dstb_reservation - what a HELLO asks for, and what its session then has
 * @term:	of the writer's last commit; before that, the term that it is about to claim
 * @role:	enum dst_wire_role
 * @flags:	one of DST_WIRE_HELLO_*, or 0
 */
struct dstb_reservation {
	DSTB_COUNTER term;
	u8 role;
	u8 flags;
};

enum dstb_conflict {
	DSTB_CONFLICT_NONE,	/* both can have a session */
	DSTB_CONFLICT_REFUSED,	/* the holder stays */
	DSTB_CONFLICT_WON,	/* the session of the holder ends */
};

/* Returns true if a session with this enum dst_wire_role can change the disk of its export. */
static inline bool dstb_role_writes(u8 role)
{
	return role == DST_WIRE_WRITER || role == DST_WIRE_SHARED;
}

enum dstb_conflict dstb_reservation_decide(const struct dstb_reservation *wanted,
					   const struct dstb_reservation *held, bool same_volume);

#endif /* _DSTB_RESERVATION_H */
