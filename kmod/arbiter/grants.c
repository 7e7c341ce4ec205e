// SPDX-License-Identifier: GPL-2.0
/*
 * The life of a grant: its limits, its start, what its initiator says, and its end.
 */
#include "arbiter/arbiter.h"

/* Returns the name of an enum dst_wire_role. */
const char *dstb_role_name(u32 role)
{
	static const char * const names[] = { "writer", "reader", "shared", "forward" };

	return names[role];
}

/* Schedules a new decision about the first session request in the queue. */
void dstb_session_request_kick(struct dstb_arbiter *arb)
{
	struct dstb_session_request *first;

	if (list_empty(&arb->session_requests))
		return;
	first = list_first_entry(&arb->session_requests, struct dstb_session_request, list);
	first->kick(first);
}

/* Fills in a zeroed grant from a session request that has succeeded. */
void dstb_grant_init(struct dstb_grant *grant, struct dstb_arbiter *arb,
		     const struct dstb_session_request *req)
{
	const struct dstb_grant *other;

	list_for_each_entry(other, &arb->grants, list)
		grant->has_rival |= dstb_role_writes(other->held.role) && !other->dead;
	grant->arbiter = arb;
	grant->id = dstb_target_random_id();
	grant->ident = req->ident;
	strscpy(grant->volume, req->volume, sizeof(grant->volume));
	grant->release = req->release;
	grant->peer = req->peer;
	grant->right = req->right;
	grant->held = req->wanted;
}

/**
 * dstb_grant_negotiate() - set the limits for all connections of a session
 * @grant:	the session, before it opens
 * @device:	the limits of the device that gets its commands
 * @hello:	of its first connection, validated
 * @max_conns:	connections that the target gives to a session, 1 to DSTB_TARGET_CONNS
 */
void dstb_grant_negotiate(struct dstb_grant *grant, const struct dstb_wire_limits *device,
			  const struct dst_wire_hello *hello, u32 max_conns)
{
	u32 request = min(le32_to_cpu(hello->max_request), DST_WIRE_MAX_REQUEST);
	/* A peer that may only read must not use up the memory of the writers. */
	bool reads_only = grant->right == DST_RIGHT_READ;
	/* The target reserves memory for all windows of a standby, so these are small. */
	bool forwards = grant->held.role == DST_WIRE_FORWARD;
	u32 window = reads_only || forwards ? DSTB_TARGET_OWN : DST_WIRE_MAX_WINDOW;
	struct dstb_wire_limits *lim = &grant->limits;

	*lim = *device;
	lim->epoch = dstb_target_random_id();
	lim->depth = min_t(u32, le16_to_cpu(hello->depth), DSTB_TARGET_DEPTH);
	lim->features = le32_to_cpu(hello->features) & DSTB_WIRE_FEATURES;
	/* A shared export does not own its disk, so it may not see all writes. */
	if (grant->held.role != DST_WIRE_WRITER || grant->arbiter->config.shared)
		lim->features &= ~DST_WIRE_FEAT_RECENT;
	grant->window = min(le32_to_cpu(hello->window), window) & ~(DST_WIRE_UNIT - 1);
	lim->max_request = min(request & ~(DST_WIRE_UNIT - 1), grant->window);
	lim->read_only |= grant->held.role == DST_WIRE_READER;
	grant->nr_conns = min_t(u32, le16_to_cpu(hello->nr_conns), max_conns);
	if (reads_only)
		grant->nr_conns = min(grant->nr_conns, DSTB_READER_CONNS);
	if (forwards)
		grant->nr_conns = min(grant->nr_conns, DSTB_FORWARD_CONNS);
}

/* Fills in a WELCOME. The target adds the instance, and the other properties of its device. */
void dstb_grant_welcome(const struct dstb_grant *grant, struct dst_wire_welcome *w)
{
	const struct dstb_wire_limits *lim = &grant->limits;

	*w = (struct dst_wire_welcome) {
		.version = DST_WIRE_VERSION,
		.nr_conns = cpu_to_le16(grant->nr_conns),
		.depth = cpu_to_le16(lim->depth),
		.device = cpu_to_le16((lim->read_only ? DST_WIRE_DEV_READ_ONLY : 0) |
				      (grant->has_rival ? DST_WIRE_DEV_HAS_WRITER : 0)),
		.max_request = cpu_to_le32(lim->max_request),
		.window = cpu_to_le32(grant->window),
		.features = cpu_to_le32(lim->features),
		.block_size = cpu_to_le32(lim->block_size),
		.session = cpu_to_le64(grant->id),
		.epoch = cpu_to_le64(lim->epoch),
		.size = cpu_to_le64(lim->size),
		.max_discard = cpu_to_le32(lim->max_discard),
		.max_write_zeroes = cpu_to_le32(lim->max_write_zeroes),
		.release = cpu_to_le32(dstb_release()),
	};
}

static void find_oldest_standby(struct dstb_arbiter *arb)
{
	const struct dstb_grant *grant;
	u32 oldest = 0;

	list_for_each_entry(grant, &arb->grants, list)
		if (grant->held.flags & DST_WIRE_HELLO_STANDBY)
			oldest = dstb_older_release(oldest, grant->release);
	WRITE_ONCE(arb->oldest_standby, oldest);
}

/* Adds a grant to its arbiter. */
void dstb_grant_open(struct dstb_grant *grant)
{
	struct dstb_arbiter *arb = grant->arbiter;

	list_add_tail(&grant->list, &arb->grants);
	find_oldest_standby(arb);
	if (!dstb_role_writes(grant->held.role))
		return;
	dstb_silence_begin(&arb->silence, jiffies, !grant->nr_conns);
	arb->last_writer = dstb_writer_id(&grant->ident, grant->held.role);
}

static void set_notes(struct dstb_grant *grant, int notes)
{
	int before = xchg(&grant->notes, notes), i;

	for (i = 0; notes != before && i < DST_WIRE_NOTES; i++)
		atomic_add((notes >> i & 1) - (before >> i & 1), &grant->arbiter->notes[i]);
}

/* Returns the DST_WIRE_NOTE_* of all sessions. Any context. */
u16 dstb_arbiter_notes(const struct dstb_arbiter *arb)
{
	u16 notes = 0, i;

	for (i = 0; i < DST_WIRE_NOTES; i++)
		notes |= (atomic_read(&arb->notes[i]) > 0) << i;
	return notes;
}

/**
 * dstb_grant_ping() - handle a PING
 * @grant:	its session
 * @ping:	its header
 *
 * Context: any.
 * Return: the reply.
 */
struct dstb_wire_msg dstb_grant_ping(struct dstb_grant *grant, const struct dstb_wire_msg *ping)
{
	struct dstb_arbiter *arb = grant->arbiter;
	int ready = !!(ping->flags & DST_WIRE_F_READY);

	/* Only a session with DST_WIRE_HELLO_STANDBY is known to have the right to take over. */
	if (grant->held.flags & DST_WIRE_HELLO_STANDBY)
		atomic_add(ready - xchg(&grant->ready, ready), &arb->standbys);
	if (grant->held.flags & DST_WIRE_HELLO_STANDBY || grant->held.role == DST_WIRE_WRITER)
		set_notes(grant, (int)ping->sector);
	dstb_grant_heard(grant);
	return (struct dstb_wire_msg) {
		.op = DST_WIRE_PING, .flags = DST_WIRE_F_REPLY, .epoch = grant->limits.epoch,
		.tag = READ_ONCE(arb->oldest_standby),
		.sector = (u64)dstb_arbiter_notes(arb) << 48 |
			  (u64)(u16)atomic_read(&arb->standbys) << 32 | dstb_arbiter_silence(arb),
	};
}

/* Reports the initiator's BYE, with the flags of its header. Any context. */
void dstb_grant_bye(struct dstb_grant *grant, u16 flags)
{
	WRITE_ONCE(grant->bye_flags, flags);
	WRITE_ONCE(grant->left, true);
}

/* Reports that a connection of the session has ended. The target closes the others. */
void dstb_grant_break(struct dstb_grant *grant, const char *why)
{
	/* Keep the first reason. The peer disconnects after BYE, but that is only a result. */
	if (!grant->dead)
		strscpy(grant->why, why, sizeof(grant->why));
	grant->dead = true;
}

/*
 * Ends a session, and sends @status (enum dst_wire_status) to its initiator. Does not wait for the
 * device: the target closes the grant later, when its commands have completed.
 */
void dstb_grant_end(struct dstb_grant *grant, u32 status, const char *why)
{
	dstb_grant_break(grant, why);
	grant->arbiter->ops->end(grant, status, why);
}

/* Removes a grant whose commands have all completed. The caller frees it. */
void dstb_grant_close(struct dstb_grant *grant)
{
	struct dstb_arbiter *arb = grant->arbiter;

	list_del(&grant->list);
	find_oldest_standby(arb);
	if (dstb_role_writes(grant->held.role))
		dstb_silence_end(&arb->silence, jiffies,
				 grant->held.role == DST_WIRE_WRITER &&
				 grant->right == DST_RIGHT_TAKEOVER &&
				 grant->bye_flags & DST_WIRE_F_RELEASE);
	atomic_add(-grant->ready, &arb->standbys);
	set_notes(grant, 0);
	dstb_session_request_kick(arb);
}
