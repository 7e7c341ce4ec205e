// SPDX-License-Identifier: GPL-2.0
/*
 * Claims: which initiator may use an export, and which sessions must end first. The rule for two
 * initiators is in recovery/reservation.c. All functions run under dstb_target_lock.
 *
 * A session begins only after the device has completed the commands of the session that it replaces
 * (R6 in docs/dev/recovery.md), and of the writers that it fences (R5). Meanwhile its claim waits
 * in the export's queue, and occupies no worker. The claim is decided again when a session closes,
 * when the claim ahead is decided, when the export is suspended or removed, and periodically.
 *
 * Each decision starts from scratch, so a spurious kick is harmless. The first claim waits only for
 * sessions that are ending. The others also wait for claims ahead whose role excludes theirs. So
 * the queue always makes progress, and the later of two takeovers wins.
 */
#include <linux/jiffies.h>

#include "lib/event.h"
#include "target/target.h"

/* Sessions that one peer may have at an export as a reader, and as a shared writer. */
#define MAX_PEER_SESSIONS	4

static const char *role_name(u32 role)
{
	static const char * const names[] = { "writer", "reader", "shared", "forward" };

	return names[role];
}

static enum dstb_conflict conflict(const struct dstb_claim *claim,
				   const struct dstb_identity *holder,
				   const struct dstb_reservation *held)
{
	return dstb_reservation_decide(&claim->wanted, held,
				       uuid_equal(&claim->ident.client, &holder->client));
}

/* ---- the queue ---- */

/* Schedules a new decision about the first claim in the queue. */
void dstb_claim_kick(struct dstb_export *exp)
{
	struct dstb_claim *first =
		list_first_entry_or_null(&exp->claims, struct dstb_claim, list);

	lockdep_assert_held(&dstb_target_lock);
	if (first)
		first->kick(first);
}

static void unqueue(struct dstb_claim *claim)
{
	list_del(&claim->list);
	claim->export = NULL;
}

/* Empties the queue of a suspended or removed export. The next decision refuses each claim. */
void dstb_claim_kick_all(struct dstb_export *exp)
{
	struct dstb_claim *claim, *next;

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry_safe(claim, next, &exp->claims, list) {
		unqueue(claim);
		claim->kick(claim);
	}
}

/* Ends a claim that was granted, refused or abandoned. It is not kicked after this. */
void dstb_claim_drop(struct dstb_claim *claim)
{
	struct dstb_export *exp = claim->export;

	lockdep_assert_held(&dstb_target_lock);
	if (!exp)
		return;
	unqueue(claim);
	dstb_claim_kick(exp);
}

static void enqueue(struct dstb_claim *claim, struct dstb_export *exp)
{
	if (claim->export)
		return;
	claim->export = exp;
	claim->since = jiffies;
	list_add_tail(&claim->list, &exp->claims);
}

/* A newer claim of the same initiator gets the place of the older one in the queue. */
static void replace_older(struct dstb_claim *claim, struct dstb_export *exp)
{
	struct dstb_claim *old;

	if (claim->export)
		return;
	list_for_each_entry(old, &exp->claims, list) {
		if (!dstb_claim_is_from(claim, &old->ident, &old->peer, old->right))
			continue;
		list_replace(&old->list, &claim->list);
		old->export = NULL;
		claim->export = exp;
		claim->since = jiffies;
		old->replaced = true;
		old->kick(old);
		return;
	}
}

/* ---- fencing ---- */

static void fence(struct dstb_tsession *sess, const struct dstb_claim *claim)
{
	struct dstb_export *exp = sess->export;
	char why[DSTB_REASON_LEN];

	if (sess->fenced)
		return;
	sess->fenced = true;
	scnprintf(why, sizeof(why), "fenced: volume '%s' has taken export '%s' over from '%s'",
		  claim->volume, exp->config.name, sess->info.volume);
	dstb_event_session(exp->net, exp->config.name, "open", "fenced", why);
	dstb_tsession_end(sess, DST_WIRE_EFENCED, why);
}

/* ---- deciding ---- */

__printf(3, 4)
static u32 refuse(char *text, u32 status, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vscnprintf(text, DST_WIRE_TEXT, fmt, args);
	va_end(args);
	return status;
}

/* The sessions and claims that count against the limits of a claim: all, and those of its peer. */
struct usage {
	u32 all;
	u32 own;
};

/*
 * Each role has its own limit. A volume reads the metadata before it connects as a writer. So peers
 * that may only read don't count against the readers of peers that may write.
 */
static void count(struct usage *usage, const struct dstb_claim *claim, u32 role, u32 right,
		  const struct dstb_peer *peer)
{
	if (role != claim->wanted.role ||
	    (right == DST_RIGHT_READ && claim->right > DST_RIGHT_READ))
		return;
	usage->all++;
	usage->own += role != DST_WIRE_WRITER && !dstb_peer_is_local(peer) &&
		      dstb_peer_equal(peer, &claim->peer);
}

static u32 check_room(const struct usage *usage, const struct dstb_export *exp, char *text)
{
	if (usage->all >= exp->config.max_sessions)
		return refuse(text, DST_WIRE_ELIMIT,
			      "export '%s' already has the maximum of %u sessions",
			      exp->config.name, exp->config.max_sessions);
	if (usage->own >= MAX_PEER_SESSIONS)
		return refuse(text, DST_WIRE_ELIMIT,
			      "export '%s' already has the maximum of %u sessions from this peer",
			      exp->config.name, MAX_PEER_SESSIONS);
	return DST_WIRE_OK;
}

/* Checks the reasons for a refusal that don't depend on other sessions. */
static u32 check_export(const struct dstb_claim *claim, const struct dstb_export *exp,
			const struct dst_wire_hello *hello, char *text)
{
	const char *name = exp->config.name;
	char above[DSTB_VOLUME_NAME_LEN];

	if (exp->suspended)
		return refuse(text, DST_WIRE_ESUSPENDED,
			      "export '%s' is suspended: try again later", name);
	if (claim->replaced)
		return refuse(text, DST_WIRE_ESESSION,
			      "volume '%s' has opened a newer session with export '%s'",
			      claim->volume, name);
	if (exp->config.read_only && claim->wanted.role != DST_WIRE_READER)
		return refuse(text, DST_WIRE_EROFS,
			      "export '%s' is read-only: use it with --raw --read-only", name);
	if (claim->wanted.role == DST_WIRE_FORWARD && !dstb_forward_find(exp, &claim->ident.client))
		return refuse(text, DST_WIRE_ENOTPRIMARY, "the primary is not at export '%s'",
			      name);
	/* This is checked again when the fenced session has ended. It may have sent a last PING. */
	if (claim->wanted.flags & DST_WIRE_HELLO_IF_SILENT &&
	    dstb_export_silence(exp) < le32_to_cpu(hello->failover_ms))
		return refuse(text, DST_WIRE_EBUSY, "export '%s' has heard another writer lately",
			      name);
	if (claim->wanted.role == DST_WIRE_SHARED && !exp->config.shared)
		return refuse(text, DST_WIRE_EBUSY,
			      "export '%s' is not shared: it allows only one writer", name);
	if (dstb_stacking_loops(exp->bdev, hello, above, sizeof(above)))
		return refuse(text, DST_WIRE_ELOOP,
			      "export '%s' is stacked on volume '%s', which would then contain itself (a cycle)",
			      name, above);
	return DST_WIRE_OK;
}

/*
 * Returns true if the claim should wait for a session instead of being refused. That is so if the
 * initiator has sent BYE, or if it is a dead session of an earlier instance of the same volume.
 */
static bool is_leaving(const struct dstb_tsession *sess, const struct dstb_claim *claim)
{
	return READ_ONCE(sess->left) ||
	       (sess->dead && uuid_equal(&sess->ident.client, &claim->ident.client));
}

/* A standby that has restarted has a new instance. Its old writes must not land after new ones. */
static bool is_predecessor(const struct dstb_tsession *sess, const struct dstb_claim *claim)
{
	const struct dstb_tconn *tc;

	if (!sess->forward || claim->wanted.role != DST_WIRE_FORWARD ||
	    !dstb_peer_equal(&sess->peer, &claim->peer))
		return false;
	list_for_each_entry(tc, &sess->tconns, list)
		if (READ_ONCE(tc->conn.broken))
			return true;
	return false;
}

/* Checks a claim against the sessions and earlier claims. Sets @wait if some must end first. */
static u32 check_others(struct dstb_claim *claim, struct dstb_export *exp, bool *wait, char *text)
{
	struct dstb_claim *before;
	struct dstb_tsession *sess;
	enum dstb_conflict verdict;
	struct usage stay = {};

	list_for_each_entry(sess, &exp->sessions, list) {
		if (dstb_claim_is_from(claim, &sess->ident, &sess->peer, sess->right) ||
		    is_predecessor(sess, claim)) {
			*wait = true;
			continue;
		}
		verdict = conflict(claim, &sess->ident, &sess->held);
		if (verdict == DSTB_CONFLICT_NONE) {
			count(&stay, claim, sess->info.role, sess->right, &sess->peer);
			continue;
		}
		if (verdict == DSTB_CONFLICT_REFUSED && !is_leaving(sess, claim))
			return refuse(text, DST_WIRE_EBUSY,
				      "export '%s' is busy: volume '%s' uses it as %s",
				      exp->config.name, sess->info.volume,
				      role_name(sess->info.role));
		*wait = true;
	}
	list_for_each_entry(before, &exp->claims, list) {
		if (before == claim)
			break;
		count(&stay, claim, before->wanted.role, before->right, &before->peer);
		verdict = conflict(claim, &before->ident, &before->wanted);
		if (verdict == DSTB_CONFLICT_NONE)
			continue;
		if (verdict == DSTB_CONFLICT_REFUSED)
			return refuse(text, DST_WIRE_EBUSY,
				      "export '%s' is busy: volume '%s' is connecting to it as %s",
				      exp->config.name, before->volume,
				      role_name(before->wanted.role));
		*wait = true;
	}
	/* Check the limits before any session is ended for this claim. */
	return check_room(&stay, exp, text);
}

static void end_others(const struct dstb_claim *claim, struct dstb_export *exp)
{
	struct dstb_tsession *sess;

	list_for_each_entry(sess, &exp->sessions, list) {
		if (dstb_claim_is_from(claim, &sess->ident, &sess->peer, sess->right)) {
			if (!sess->dead)
				dstb_tsession_end(sess, DST_WIRE_ESESSION,
						  "a new session of the same volume replaces it");
		} else if (conflict(claim, &sess->ident, &sess->held) == DSTB_CONFLICT_WON) {
			fence(sess, claim);
		}
	}
}

/*
 * Decides a new or kicked claim, and ends the sessions that it replaces or fences. @exp is not
 * removed. @hello is validated, and has the chain of stacked volumes.
 *
 * Returns DST_WIRE_OK, DSTB_CLAIM_WAIT, or the status of a refusal with its message in @text
 * (DST_WIRE_TEXT bytes). Unless the claim waits, the caller must call dstb_claim_drop(), after it
 * has added the new session to the export.
 */
u32 dstb_claim_decide(struct dstb_claim *claim, struct dstb_export *exp,
		      const struct dst_wire_hello *hello, char *text)
{
	bool wait = false;
	u32 status;

	lockdep_assert_held(&dstb_target_lock);
	status = check_export(claim, exp, hello, text);
	if (status)
		return status;
	replace_older(claim, exp);
	status = check_others(claim, exp, &wait, text);
	if (status)
		return status;
	end_others(claim, exp);
	if (!wait)
		return DST_WIRE_OK;
	enqueue(claim, exp);
	if (time_before(jiffies, claim->since + msecs_to_jiffies(DSTB_CLAIM_MS)))
		return DSTB_CLAIM_WAIT;
	/* Not EBUSY, which would mean that another volume uses the export. */
	return refuse(text, DST_WIRE_ETIMEDOUT,
		      "export '%s' is busy: its disk has not finished the requests of an earlier session",
		      exp->config.name);
}

/*
 * Like dstb_claim_decide(), but for a PROBE: it ends no session, never waits, and ignores conflicts
 * of roles. Sessions of the same volume don't count against the limits.
 */
u32 dstb_claim_probe(const struct dstb_claim *claim, const struct dstb_export *exp,
		     const struct dst_wire_hello *hello, char *text)
{
	const struct dstb_tsession *sess;
	struct usage others = {};

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry(sess, &exp->sessions, list)
		if (!uuid_equal(&sess->ident.client, &claim->ident.client))
			count(&others, claim, sess->info.role, sess->right, &sess->peer);
	return check_export(claim, exp, hello, text) ?: check_room(&others, exp, text);
}
