// SPDX-License-Identifier: GPL-2.0
/*
 * Session requests: which initiator may use an export, and which sessions must end first. The rule
 * for two initiators is in recovery/reservation.c.
 *
 * A session begins only after the device has completed the commands of the session that it replaces
 * (R6 in docs/dev/recovery.md), and of the writers that it fences (R5). Meanwhile its request waits
 * in the export's queue, and occupies no worker. The request is decided again when a session
 * closes, when the request ahead is decided, when the export is suspended or removed, and
 * periodically.
 *
 * Each decision starts from scratch, so a spurious kick is harmless. The first request waits only
 * for sessions that are ending. The others also wait for requests ahead whose role excludes theirs.
 * So the queue always makes progress, and the later of two takeovers wins.
 */
#include "arbiter/arbiter.h"

/* Sessions that one peer may have at an export as a reader, and as a shared writer. */
#define MAX_PEER_SESSIONS	4

/*
 * Returns true if a session request comes from the initiator @ident, which has connected from @peer
 * with @right before. An identity is no secret, because other targets know it. So a different peer
 * matches only if it could take over anyway. It never matches a peer that may only read, so that it
 * never has to wait for one. A name can have another right at another address.
 */
bool dstb_session_request_is_from(const struct dstb_session_request *req,
				  const struct dstb_identity *ident, const struct dstb_peer *peer,
				  u32 right)
{
	return req->ident.instance == ident->instance &&
	       dstb_same_volume(&req->ident, ident) &&
	       ((req->right == DST_RIGHT_TAKEOVER && right > DST_RIGHT_READ) ||
		(req->right == right && dstb_peer_equal(&req->peer, peer)));
}

static enum dstb_conflict conflict(const struct dstb_session_request *req,
				   const struct dstb_identity *holder,
				   const struct dstb_reservation *held)
{
	return dstb_reservation_decide(&req->wanted, held,
				       dstb_same_volume(&req->ident, holder));
}

/* ---- the queue ---- */

static void unqueue(struct dstb_session_request *req)
{
	list_del(&req->list);
	req->arbiter = NULL;
}

/* Empties the queue of a suspended or removed export. The next decision refuses each request. */
void dstb_session_request_kick_all(struct dstb_arbiter *arb)
{
	struct dstb_session_request *req, *next;

	list_for_each_entry_safe(req, next, &arb->session_requests, list) {
		unqueue(req);
		req->kick(req);
	}
}

/* Ends a session request that was granted, refused or withdrawn. It is not kicked after this. */
void dstb_session_request_drop(struct dstb_session_request *req)
{
	struct dstb_arbiter *arb = req->arbiter;

	if (!arb)
		return;
	unqueue(req);
	dstb_session_request_kick(arb);
}

static void enqueue(struct dstb_session_request *req, struct dstb_arbiter *arb)
{
	if (req->arbiter)
		return;
	req->arbiter = arb;
	req->since = jiffies;
	list_add_tail(&req->list, &arb->session_requests);
}

/* A newer session request of the same initiator gets the place of the older one in the queue. */
static void replace_older(struct dstb_session_request *req, struct dstb_arbiter *arb)
{
	struct dstb_session_request *old;

	if (req->arbiter)
		return;
	list_for_each_entry(old, &arb->session_requests, list) {
		if (!dstb_session_request_is_from(req, &old->ident, &old->peer,
						  old->right))
			continue;
		list_add_tail(&req->list, &old->list);
		unqueue(old);
		req->arbiter = arb;
		req->since = jiffies;
		old->replaced = true;
		old->kick(old);
		return;
	}
}

/* ---- fencing ---- */

static void fence(struct dstb_grant *grant, const struct dstb_session_request *req)
{
	struct dstb_arbiter *arb = grant->arbiter;
	char why[DSTB_WHY_LEN];

	if (grant->fenced)
		return;
	grant->fenced = true;
	scnprintf(why, sizeof(why), "fenced: volume '%s' has taken export '%s' over from '%s'",
		  req->volume, arb->config.name, grant->volume);
	dstb_grant_end(grant, DST_WIRE_EFENCED, why);
}

/* ---- deciding ---- */

/* Puts the message of a refusal into @text (DST_WIRE_TEXT bytes), and returns @status. */
u32 dstb_refuse(char *text, u32 status, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vscnprintf(text, DST_WIRE_TEXT, format, args);
	va_end(args);
	return status;
}

/* The sessions and requests that count against the limits of a request: all, and its peer's. */
struct usage {
	u32 all;
	u32 own;
};

/*
 * Each role has its own limit. A volume reads the metadata before it connects as a writer. So peers
 * that may only read don't count against the readers of peers that may write. Standbys have their
 * own limit too, or one would keep out its own takeover.
 */
static void count(struct usage *usage, const struct dstb_session_request *req,
		  const struct dstb_reservation *other, u32 right, const struct dstb_peer *peer)
{
	if (other->role != req->wanted.role ||
	    (other->flags ^ req->wanted.flags) & DST_WIRE_HELLO_STANDBY ||
	    (right == DST_RIGHT_READ && req->right > DST_RIGHT_READ))
		return;
	usage->all++;
	/* All machines of a volume may share one key. */
	usage->own +=
		other->role != DST_WIRE_WRITER && !dstb_peer_is_local(peer) &&
		dstb_peer_equal(peer, &req->peer) &&
		(right == DST_RIGHT_READ ||
		 !memcmp(&peer->address, &req->peer.address, sizeof(peer->address)));
}

static u32 check_room(const struct usage *usage, const struct dstb_arbiter *arb, char *text)
{
	if (usage->all >= arb->config.max_sessions)
		return dstb_refuse(text, DST_WIRE_ELIMIT,
				   "export '%s' already has the maximum of %u sessions",
				   arb->config.name, arb->config.max_sessions);
	if (usage->own >= MAX_PEER_SESSIONS)
		return dstb_refuse(text, DST_WIRE_ELIMIT,
				   "export '%s' already has the maximum of %u sessions from this peer",
				   arb->config.name, MAX_PEER_SESSIONS);
	return DST_WIRE_OK;
}

/* Checks the reasons for a refusal that don't depend on other sessions. */
static u32 check_export(const struct dstb_session_request *req,
			const struct dstb_arbiter *arb, const struct dst_wire_hello *hello,
			char *text)
{
	const char *name = arb->config.name;

	/* A suspend is about the disk, which the standbys of a shared volume do not use. */
	if (arb->suspended && req->wanted.role != DST_WIRE_FORWARD)
		return dstb_refuse(text, DST_WIRE_ESUSPENDED,
				   "export '%s' is suspended: try again later", name);
	if (req->replaced)
		return dstb_refuse(text, DST_WIRE_ESESSION,
				   "volume '%s' has opened a newer session with export '%s'",
				   req->volume, name);
	if (arb->config.read_only && req->wanted.role != DST_WIRE_READER)
		return dstb_refuse(text, DST_WIRE_EROFS,
				   "export '%s' is read-only", name);
	if (hello->hello_flags & DST_WIRE_HELLO_IF_LAST && !arb->last_writer &&
	    req->wanted.role != DST_WIRE_SHARED)
		return dstb_refuse(text, DST_WIRE_ERESTARTED,
				   "export '%s' has restarted, and another writer may have used it",
				   name);
	if (hello->hello_flags & DST_WIRE_HELLO_IF_LAST && arb->last_writer &&
	    arb->last_writer != dstb_writer_id(&req->ident, req->wanted.role))
		return dstb_refuse(text, DST_WIRE_EFENCED,
				   "another writer has used export '%s' meanwhile", name);
	/* This is checked again when the fenced session has ended. It may have sent a last PING. */
	if (req->wanted.flags & DST_WIRE_HELLO_IF_SILENT &&
	    dstb_arbiter_silence(arb) < le32_to_cpu(hello->failover_ms))
		return dstb_refuse(text, DST_WIRE_EBUSY,
				   "export '%s' has heard another writer lately", name);
	if (req->wanted.role == DST_WIRE_SHARED && !arb->config.shared)
		return dstb_refuse(text, DST_WIRE_EBUSY,
				   "export '%s' is not shared: it allows only one writer", name);
	return arb->ops->check(arb, req, hello, text);
}

/*
 * Returns true if a request should wait for a session to end, instead of being refused: the
 * session's initiator has sent BYE, or the session is a dead one of the same volume.
 */
static bool is_ending(const struct dstb_grant *grant,
		      const struct dstb_session_request *req)
{
	return READ_ONCE(grant->left) ||
	       (grant->dead && dstb_same_volume(&grant->ident, &req->ident));
}

/* A standby that has restarted has a new instance. Its old writes must not land after new ones. */
static bool is_predecessor(const struct dstb_grant *grant,
			   const struct dstb_session_request *req)
{
	return grant->held.role == DST_WIRE_FORWARD &&
	       req->wanted.role == DST_WIRE_FORWARD &&
	       dstb_peer_equal(&grant->peer, &req->peer) &&
	       grant->arbiter->ops->is_broken(grant);
}

/* Checks a request against the sessions and earlier requests. Sets @wait if some must end first. */
static u32 check_others(struct dstb_session_request *req, struct dstb_arbiter *arb,
			bool *wait, char *text)
{
	struct dstb_session_request *before;
	struct dstb_grant *grant;
	enum dstb_conflict verdict;
	struct usage stay = {};

	list_for_each_entry(grant, &arb->grants, list) {
		if (dstb_session_request_is_from(req, &grant->ident, &grant->peer,
						 grant->right) ||
		    is_predecessor(grant, req)) {
			/* Don't wait: the volume orders received writes, and a read may hang. */
			if (grant->held.role == DST_WIRE_FORWARD &&
			    req->wanted.role == DST_WIRE_FORWARD &&
			    arb->ops->is_closed(grant))
				count(&stay, req, &grant->held, grant->right,
				      &grant->peer);
			else
				*wait = true;
			continue;
		}
		verdict = conflict(req, &grant->ident, &grant->held);
		if (verdict == DSTB_CONFLICT_NONE) {
			count(&stay, req, &grant->held, grant->right, &grant->peer);
			continue;
		}
		if (verdict == DSTB_CONFLICT_REFUSED && !is_ending(grant, req))
			return dstb_refuse(text, DST_WIRE_EBUSY,
					   "export '%s' is busy: volume '%s' uses it as %s",
					   arb->config.name, grant->volume,
					   dstb_role_name(grant->held.role));
		*wait = true;
	}
	list_for_each_entry(before, &arb->session_requests, list) {
		if (before == req)
			break;
		count(&stay, req, &before->wanted, before->right, &before->peer);
		verdict = conflict(req, &before->ident, &before->wanted);
		if (verdict == DSTB_CONFLICT_NONE)
			continue;
		if (verdict == DSTB_CONFLICT_REFUSED)
			return dstb_refuse(text, DST_WIRE_EBUSY,
					   "export '%s' is busy: volume '%s' is connecting to it as %s",
					   arb->config.name, before->volume,
					   dstb_role_name(before->wanted.role));
		*wait = true;
	}
	/* Check the limits before any session is ended for this session request. */
	return check_room(&stay, arb, text);
}

static void end_others(const struct dstb_session_request *req, struct dstb_arbiter *arb)
{
	struct dstb_grant *grant;

	list_for_each_entry(grant, &arb->grants, list) {
		if (dstb_session_request_is_from(req, &grant->ident, &grant->peer,
						 grant->right)) {
			if (!grant->dead)
				dstb_grant_end(grant, DST_WIRE_ESESSION,
					       "a new session of the same volume replaces it");
		} else if (conflict(req, &grant->ident, &grant->held) == DSTB_CONFLICT_WON) {
			fence(grant, req);
		}
	}
}

/*
 * Decides a new or kicked session request, and ends the sessions that it replaces or fences. @hello
 * is validated, and has the chain of stacked volumes.
 *
 * Returns DST_WIRE_OK, DSTB_SESSION_REQUEST_WAIT, or the status of a refusal with its message in
 * @text (DST_WIRE_TEXT bytes). Unless the request waits, the caller must call
 * dstb_session_request_drop(), after it has added the new session to the export.
 */
u32 dstb_session_request_decide(struct dstb_session_request *req,
				struct dstb_arbiter *arb, const struct dst_wire_hello *hello,
				char *text)
{
	bool wait = false;
	u32 status;

	status = check_export(req, arb, hello, text);
	if (status)
		return status;
	replace_older(req, arb);
	status = check_others(req, arb, &wait, text);
	if (status)
		return status;
	end_others(req, arb);
	if (!wait)
		return DST_WIRE_OK;
	enqueue(req, arb);
	if (time_before(jiffies,
			req->since + msecs_to_jiffies(DSTB_SESSION_REQUEST_MS)))
		return DSTB_SESSION_REQUEST_WAIT;
	/* Not EBUSY, which would mean that another volume uses the export. */
	return dstb_refuse(text, DST_WIRE_ETIMEDOUT,
			   "export '%s' is busy: its disk has not finished the requests of an earlier session",
			   arb->config.name);
}

/*
 * Like dstb_session_request_decide(), but for a PROBE: it ends no session, never waits, and ignores
 * conflicts of roles. Sessions of the same volume don't count against the limits.
 */
u32 dstb_session_request_probe(const struct dstb_session_request *req,
			       const struct dstb_arbiter *arb, const struct dst_wire_hello *hello,
			       char *text)
{
	const struct dstb_grant *grant;
	struct usage others = {};

	list_for_each_entry(grant, &arb->grants, list)
		if (!dstb_same_volume(&grant->ident, &req->ident))
			count(&others, req, &grant->held, grant->right, &grant->peer);
	return check_export(req, arb, hello, text) ?: check_room(&others, arb, text);
}
