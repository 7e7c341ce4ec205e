// SPDX-License-Identifier: GPL-2.0
/*
 * The rule by which a target chooses between two initiators. arbiter/session_requests.c applies it.
 */
#include "recovery/reservation.h"

/**
 * dstb_reservation_decide() - compare a new HELLO with the session of another initiator
 * @wanted:	what the HELLO asks for
 * @held:	what the session has
 * @same_volume: both name the same volume. The terms of different volumes have no order
 *
 * A HELLO with IF_SILENT comes here only if the writers have been silent: see silence.c.
 *
 * Return: which of them gets the export.
 */
enum dstb_conflict dstb_reservation_decide(const struct dstb_reservation *wanted,
					   const struct dstb_reservation *held, bool same_volume)
{
	if (!dstb_role_writes(wanted->role) || !dstb_role_writes(held->role) ||
	    (wanted->role == DST_WIRE_SHARED && held->role == DST_WIRE_SHARED))
		return DSTB_CONFLICT_NONE;
	if (wanted->flags & DST_WIRE_HELLO_TAKEOVER)
		return DSTB_CONFLICT_WON;
	if (wanted->flags & DST_WIRE_HELLO_IF_SILENT && same_volume)
		return DSTB_CONFLICT_WON;
	if (wanted->flags & DST_WIRE_HELLO_IF_OLDER && same_volume && held->term < wanted->term)
		return DSTB_CONFLICT_WON;
	return DSTB_CONFLICT_REFUSED;
}
