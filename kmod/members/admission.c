// SPDX-License-Identifier: GPL-2.0
/*
 * Admission opens a node and inspects its disk. Then it brings the link of the node up, or tells
 * the node's worker why not.
 *
 * This runs in the node's connect work, with life->lock. Only the last step runs on the
 * meta_wq, so a disk that hangs here does not delay requests.
 */
#include <linux/slab.h>

#include "members/members.h"

#define EVIDENCE_MS	(2 * DST_WIRE_DEAD_MS) /* longest wait until a node is given up */

/* One inspection of a disk. */
struct admission {
	struct dstb_node *node;
	const struct dstb_label *label; /* from its superblock; NULL if its data does not count */
	const struct dstb_super *super; /* NULL if it has none */
	struct dstb_super *made; /* gets the result of describe_own() */
	bool discard; /* result of arbitrate() */
	enum dstb_open_mode next; /* how to open it for a second inspection, if that must follow */
};

__printf(3, 4)
static void reject(struct dstb_node *node, enum dst_rejection cause, const char *format, ...)
{
	char reason[DSTB_REASON_LEN];
	va_list args;

	va_start(args, format);
	vscnprintf(reason, sizeof(reason), format, args);
	va_end(args);
	dstb_endpoint_close(node->ep);
	WRITE_ONCE(node->life->rejection, cause);
	dstb_events_post(&node->events, DSTB_ON_REJECTED, reason);
}

/**
 * dstb_admit_instance() - remember which instance of its export or disk a node has
 * @node:	the node, open
 *
 * Context: process, may sleep.
 * Return: what the node may have lost since the last call.
 */
enum dstb_data_risk dstb_admit_instance(struct dstb_node *node)
{
	if (!dstb_endpoint_note_instance(node->ep))
		return DSTB_DATA_RISK_NONE;
	/* Pages of its table do not count as unflushed data. */
	if (node->set->started && node->ep->disk.volatile_cache)
		WRITE_ONCE(node->sums.was_skipped, true);
	return dstb_endpoint_is_unflushed(node->ep) ? DSTB_DATA_RISK_CACHE_LOST :
						      DSTB_DATA_RISK_RESTARTED;
}

static void link_up(void *arg)
{
	struct admission *a = arg;
	struct dstb_node *node = a->node;
	struct dstb_node_set *set = node->set;
	u64 instance = node->ep->disk.instance;
	enum dstb_data_risk data_risk = dstb_admit_instance(node);
	bool up;

	/* Nothing of the old backlog may follow the new link, and no old record. */
	dstb_backlog_exit(node);
	dstb_store_drain(node);
	WRITE_ONCE(node->check.canary,
		   READ_ONCE(node->disk.accepted) ? DSTB_CANARY_MISSING : DSTB_CANARY_UNKNOWN);
	WRITE_ONCE(node->check.due, jiffies);
	spin_lock_irq(&set->lock);
	up = dstb_life_is_returning(node) && !dstb_endpoint_is_breaking(node->ep) &&
	     dstb_core_link_up(set->core, node->index, a->label, data_risk);
	if (up)
		dstb_write_behind_link_up(node);
	dstb_nodes_publish(set);
	spin_unlock_irq(&set->lock);
	if (up) {
		if (READ_ONCE(node->disk.accepted))
			dstb_description_renew(dstb_members_of(set));
		WRITE_ONCE(node->disk.accepted, false);
		WRITE_ONCE(node->disk.overwritten, false);
		if (!a->label)
			WRITE_ONCE(node->sync.blank, true);
		node->disk.super_seq = a->super ? a->super->sequence : 0;
		node->disk.regions = a->label ? dstb_disk_regions(&a->super->geo) : 0;
		dstb_map_io_found(node, a->label ? a->super : NULL);
		dstb_locations_update(dstb_members_of(set));
		dstb_nodes_kick_commit(set);
	} else {
		node->ep->disk.instance = instance;
		dstb_events_post(&node->events, DSTB_ON_BUSY, "");
	}
}

/*
 * Returns true if the node is open as a writer and answers a write. @theirs is its superblock, or
 * NULL. A reader has now seen no later record, so it may take the node from an earlier writer.
 */
static bool is_writable(struct admission *a, struct dstb_super *theirs)
{
	struct dstb_node *node = a->node;
	int err;

	if (dstb_endpoint_is_inspected(node->ep)) {
		a->next = a->discard ? DSTB_OPEN_IF_FREE : DSTB_OPEN_IF_OLDER;
		return false;
	}
	/* An I/O error counts as an answer, because the last copy stays in use despite errors. */
	err = theirs ? dstb_super_rewrite(node, theirs) : dstb_super_test_write(node->ep);
	if (err != -ENOLINK && err != -ENOMEM)
		return true;
	dstb_join_failed(node, err);
	return false;
}

/* The disk lacks the data of its node. Returns false if the volume needs that data. Sleeps. */
static bool is_given_up(struct dstb_node *node)
{
	dstb_node_give_up(node, false);
	return dstb_node_wait_given_up(node, msecs_to_jiffies(EVIDENCE_MS));
}

/* ---- a disk without a superblock ---- */

/**
 * dstb_admit_added() - bring up a node that has just got a new id
 * @node:	the node, open; its disk has no superblock
 *
 * Context: the volume's meta_wq, on behalf of a task that holds life->lock.
 */
void dstb_admit_added(struct dstb_node *node)
{
	struct admission a = { .node = node };

	/* It may vote only when the old members have agreed. Until then it stays blank. */
	if (node->set->core->record.nr_before) {
		dstb_events_post(&node->events, DSTB_ON_BUSY, "");
		return;
	}
	link_up(&a);
	dstb_commit(dstb_members_of(node->set));
}

static void replace_disk(void *arg)
{
	struct dstb_node *node = arg;
	struct dstb_members *members = dstb_members_of(node->set);
	u8 *uuid = members->super->nodes[node->index].uuid;
	bool may = dstb_commit(members);
	const char *why = "";

	spin_lock_irq(&members->set->lock);
	if (may && dstb_core_needs_vote_of(members->set->core, node->index))
		why = "the disk is blank. It joins when each other node is back or removed";
	may = may && dstb_core_may_change(members->set->core, node->index);
	if (may) {
		node->health.behind_ms = 0;
		node->health.absent_since = jiffies;
		WRITE_ONCE(node->disk.machine, 0);
		atomic64_set(&node->sums.repaired, 0);
		uuid_gen(&node->disk.uuid);
		export_uuid(uuid, &node->disk.uuid);
		dstb_core_replace(members->set->core, node->index, dstb_disk_id(uuid));
	}
	spin_unlock_irq(&members->set->lock);
	if (may)
		dstb_locations_note_new(node);
	if (may && dstb_commit(members))
		dstb_admit_added(node);
	else
		dstb_events_post(&node->events, DSTB_ON_BUSY, why);
}

/**
 * dstb_admit_new_disk() - accept a disk without a superblock in the place of a node's old disk
 * @node:	the node, given up and open
 *
 * Context: process, with life->lock; sleeps.
 * Return: false if a quorum was missing, so that no record has the new disk.
 */
bool dstb_admit_new_disk(struct dstb_node *node)
{
	uuid_t old = node->disk.uuid;

	dstb_assessment_reset(node);
	dstb_meta_call(node->set->meta_wq, replace_disk, node);
	return !uuid_equal(&old, &node->disk.uuid);
}

/*
 * A blank disk is wiped, too: space that only reads as zeroes may change when its neighbour is
 * written.
 */
static void wipe_and_admit(struct dstb_node *node)
{
	int err = dstb_super_wipe(node->ep);

	if (err)
		dstb_join_failed(node, err);
	else
		dstb_admit_new_disk(node);
}

/*
 * Once the node has a new id, its old disk can never return. But that disk may only be misplaced.
 */
static bool may_forget_disk(const struct dstb_node *node)
{
	dstb_member_verify(node);
	return !dstb_member_forget_cost(node, true);
}

/* A blank disk is accepted without the operator, and gets all data (R4, R9). */
static void admit_blank(struct admission *a)
{
	struct dstb_node *node = a->node;
	u64 sector;
	int err = dstb_super_check_blank(node->ep, &sector);

	if (err == -EEXIST)
		reject(node, DST_REJECTION_NOT_BLANK, "no superblock, and not blank (sector %llu)",
		       sector);
	else if (err == -ENOLINK || err == -ENOMEM)
		dstb_join_failed(node, err);
	else if (err)
		reject(node, DST_REJECTION_NOT_BLANK,
		       "no superblock, and a sector that can't be read may have data");
	else if (node->ep->at.path[0] == '/' &&
		 dstb_endpoint_path_dev(node->ep) != node->ep->local.dev)
		reject(node, DST_REJECTION_WRONG_DISK,
		       "its disk is gone, and a blank one with another name has got its device number");
	else if (dstb_node_is_only_holder(node))
		reject(node, DST_REJECTION_WRONG_DISK,
		       "the disk is blank, and no other node has its data");
	else if (dstb_commit_check_votes(node->set, node, NULL))
		reject(node, DST_REJECTION_WRONG_DISK,
		       "the disk is blank, and too few other nodes are connected to accept a new disk");
	else if (!is_given_up(node))
		reject(node, DST_REJECTION_WRONG_DISK,
		       "the disk is blank, and this node was the last one with all data");
	else if (!may_forget_disk(node))
		reject(node, DST_REJECTION_WRONG_DISK,
		       "the disk is blank, and the old one may have data that no other node has");
	else if (is_writable(a, NULL))
		wipe_and_admit(node);
}

/* ---- a disk with a superblock ---- */

/* Only a volume with a real quorum may discard a diverged disk by itself. */
static void arbitrate(void *arg)
{
	struct admission *a = arg;
	struct dstb_node *node = a->node;
	struct dstb_members *members = dstb_members_of(node->set);

	if (!dstb_commit(members) || !members->path->quorum || members->set->core->forced ||
	    dstb_member_forget_cost(node, false))
		return;
	a->discard = node->config.witness ||
		     dstb_recovery_arbitrate(node, a->label->record.gen.index);
}

static bool is_discarded(struct admission *a)
{
	if (!is_given_up(a->node))
		return false;
	a->discard = dstb_life_state(a->node) == DSTB_LIFE_DISCARDING;
	if (!a->discard && !dstb_node_has_mark(a->node, DSTB_MARK_ABANDONED))
		dstb_meta_call(a->node->set->meta_wq, arbitrate, a);
	a->label = NULL;
	return a->discard;
}

#define HAS_SUCCESSOR "split brain: another machine has started the volume without a quorum, and writes to one of its nodes"

static void fence(struct dstb_node *node, const struct dstb_label *theirs, bool forked)
{
	char reason[DSTB_REASON_LEN];

	scnprintf(reason, sizeof(reason),
		  "another machine has written to node %u (generation %llu, expected %llu)",
		  node->number, theirs->record.gen.index,
		  READ_ONCE(dstb_members_of(node->set)->generation));
	dstb_member_fence(dstb_members_of(node->set), theirs, forked ? HAS_SUCCESSOR : reason);
}

/*
 * Takes a disk from the writer of an earlier timeline, and stores our fork there. That writer is
 * fenced when it reconnects and reads the fork.
 */
static void stop_predecessor(struct dstb_node *node, const struct dstb_label *theirs, u64 timeline)
{
	struct dstb_seen_fork own = { .timeline = timeline };
	struct dstb_errmsg errmsg = {};

	if (node->ep->disk.target.has_rival && dstb_label_lacks_fork(theirs, own) &&
	    !dstb_node_reopen(node, DSTB_OPEN_TAKEOVER, &errmsg))
		dstb_super_store_fork(node->ep, own);
}

static void enter(struct admission *a, const struct dstb_super *theirs)
{
	struct dstb_node *node = a->node;

	a->super = theirs;
	dstb_store_drain(node);
	dstb_map_io_compare(node);
	WRITE_ONCE(node->life->entering, true);
	dstb_meta_call(node->set->meta_wq, link_up, a);
	WRITE_ONCE(node->life->entering, false);
}

static void admit_member(struct admission *a, struct dstb_super *theirs)
{
	struct dstb_node *node = a->node;
	int err = dstb_super_read_bitmap_seq(node, theirs);
	struct dstb_node_set *set = node->set;
	enum dstb_verdict verdict;
	bool forked, yields, succeeded;
	u64 timeline;

	a->label = &theirs->label;
	spin_lock_irq(&set->lock);
	verdict = dstb_core_inspect(set->core, node->index, a->label);
	forked = dstb_record_relate(&a->label->record, &set->core->record) == DSTB_DIVERGED;
	yields = forked && dstb_record_yields_to(&set->core->record, &a->label->record);
	succeeded = dstb_label_has_successor(a->label, &set->core->record);
	timeline = set->core->record.forks[0].timeline;
	spin_unlock_irq(&set->lock);
	if (verdict == DSTB_VERDICT_FENCED) {
		fence(node, a->label, succeeded);
	} else if (verdict == DSTB_VERDICT_DIVERGED && yields && node->ep->disk.target.has_rival) {
		fence(node, a->label, true);
	} else if (verdict == DSTB_VERDICT_DAMAGED) {
		reject(node, DST_REJECTION_NOT_BLANK, "its superblock is damaged (term too high)");
	} else if (verdict == DSTB_VERDICT_DIVERGED && !is_discarded(a)) {
		if (forked)
			stop_predecessor(node, &theirs->label, timeline);
		reject(node, DST_REJECTION_SPLIT_BRAIN,
		       forked ? "split brain: it was written independently of this volume" :
				"a recovery has abandoned it, and it may have data that the volume lacks");
	} else if (err) {
		dstb_join_failed(node, err);
	} else if (verdict == DSTB_VERDICT_INVALID && !is_given_up(node)) {
		reject(node, DST_REJECTION_WRONG_DISK,
		       "the disk is an old copy, and no other node has its data. Attach the current disk");
	} else if (is_writable(a, theirs)) {
		enter(a, theirs);
	}
}

static void admit_valid(struct admission *a, struct dstb_super *theirs)
{
	struct dstb_node *node = a->node;
	struct dstb_node_set *set = node->set;
	bool is_member, is_this;
	u32 number, i;

	spin_lock_irq(&set->lock);
	i = dstb_record_find(&set->core->record, theirs->label.id);
	is_member = i < set->nr_nodes;
	is_this = i == node->index;
	number = is_member ? set->nodes[i]->number : 0;
	spin_unlock_irq(&set->lock);
	if (memcmp(theirs->volume, &set->client.uuid, sizeof(theirs->volume)))
		reject(node, DST_REJECTION_WRONG_DISK, "belongs to volume %s, not to this one",
		       theirs->name);
	else if (!is_member)
		reject(node, DST_REJECTION_NOT_BLANK, "the disk is no longer part of this volume");
	else if (!is_this)
		reject(node, DST_REJECTION_WRONG_DISK, "the disk is node %u of this volume",
		       number);
	else
		admit_member(a, theirs);
}

/* ---- a disk that was overwritten while it was in use ---- */

static void describe_own(void *arg)
{
	struct admission *a = arg;
	struct dstb_node *node = a->node;
	struct dstb_super *super = a->made;

	*super = *dstb_members_of(node->set)->super;
	super->index = node->index;
	export_uuid(super->node, &node->disk.uuid);
	super->sequence = node->disk.super_seq;
	super->map_side = node->disk.map.side;
	super->label.id = dstb_disk_id(super->node);
	super->label.bitmap_seq = DSTB_NO_BITMAP_SEQ;
	guard(spinlock_irq)(&node->set->lock);
	super->label.promised = node->set->core->term;
	super->label.record = node->set->core->record;
}

/* @head is that of its superblock, or NULL. A new disk in its place takes the usual way. */
static bool is_overwritten(struct dstb_node *node, const struct dstb_super *head)
{
	if (!READ_ONCE(node->disk.overwritten) ||
	    (head && memcmp(head->node, &node->disk.uuid, sizeof(head->node))))
		return false;
	if (!is_given_up(node))
		return true;
	/* A record may have hidden the damage. So each later primary must know it. */
	scoped_guard(spinlock_irq, &node->set->lock)
		dstb_core_note_data_risk(node->set->core, node->index, DSTB_DATA_RISK_INVALID);
	dstb_nodes_kick_commit(node->set);
	if (node->ep->disk.instance != node->ep->ops->instance(node->ep))
		WRITE_ONCE(node->disk.overwritten, false);
	return READ_ONCE(node->disk.overwritten);
}

/*
 * No resync begins by itself, even if the disk looks blank: the other program may still be writing.
 *
 * For a last copy, only the memory of this machine may still say where its data is. If the operator
 * accepts that data, the disk gets a new superblock. Its map and bitmap are then mended as usual.
 */
static void admit_overwritten(struct admission *a, struct dstb_super *theirs, bool valid)
{
	if (!READ_ONCE(a->node->disk.accepted)) {
		reject(a->node, DST_REJECTION_NOT_BLANK, DSTB_OVERWRITTEN);
		return;
	}
	a->made = theirs;
	if (!valid)
		dstb_meta_call(a->node->set->meta_wq, describe_own, a);
	admit_member(a, theirs);
}

/* Returns how to open the node for a second inspection, or DSTB_OPEN_INSPECT if none follows. */
static enum dstb_open_mode inspect(struct dstb_node *node)
{
	struct admission a = { .node = node, .next = DSTB_OPEN_INSPECT };
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_KERNEL);
	struct dstb_newer_text newer;
	enum dstb_disk_state state;
	const char *why = NULL;
	int err;

	err = theirs ? dstb_super_read(node->ep, theirs, &state, &why) : -ENOMEM;
	if (err)
		dstb_join_failed(node, err);
	else if (is_overwritten(node, dstb_disk_has_head(state) ? theirs : NULL))
		admit_overwritten(&a, theirs, state == DSTB_DISK_VALID);
	else if (state == DSTB_DISK_VALID)
		admit_valid(&a, theirs);
	else if (state == DSTB_DISK_NEWER)
		reject(node, DST_REJECTION_NEWER, "the disk is a node of volume %s, and %s",
		       theirs->name, dstb_disk_newer_text(theirs, &newer));
	else if (state == DSTB_DISK_CORRUPT)
		reject(node, DST_REJECTION_NOT_BLANK, "its superblock is damaged (%s)", why);
	else
		admit_blank(&a);
	return a.next;
}

static void report_closed(struct dstb_node *node, int err, const char *why)
{
	/* While requests wait, and after a rejection, the first reason says more. */
	bool keep = dstb_life_state(node) == DSTB_LIFE_REJECTED ||
		    (dstb_life_state(node) == DSTB_LIFE_AWAY && dstb_node_is_awaited(node));

	if (err == -EAGAIN)
		dstb_member_suspending(node->ep);
	else if (err == -EMEDIUMTYPE)
		reject(node, DST_REJECTION_WRONG_DISK, "%s", why);
	else if (err == -EBUSY)
		dstb_events_post(&node->events, DSTB_ON_BUSY, why);
	else
		dstb_events_post(&node->events, DSTB_ON_UNREACHABLE,
				 keep && err != -EACCES ? "" : why);
}

/**
 * dstb_admit() - open a node, inspect its disk, and accept or reject it
 * @node:	the node, whose link is down
 *
 * Context: process, with life->lock; sleeps.
 */
void dstb_admit(struct dstb_node *node)
{
	/* A rejected export may belong to another volume. To open it would disturb its writer. */
	enum dstb_open_mode mode = dstb_life_state(node) == DSTB_LIFE_REJECTED ? DSTB_OPEN_INSPECT :
										DSTB_OPEN_IF_FREE;
	struct dstb_errmsg errmsg = {};
	int err = dstb_node_reopen(node, mode, &errmsg);

	/* Another writer has the export. Only the superblock tells which of the two must go. */
	if (err == -EBUSY && node->ep->ops->connections)
		err = dstb_node_reopen(node, DSTB_OPEN_INSPECT, &errmsg);
	/* A forced stop may have aborted the sessions before this one existed. */
	while (!err && dstb_life_is_returning(node) && (mode = inspect(node)))
		err = dstb_node_reopen(node, mode, &errmsg);
	WRITE_ONCE(node->life->open_err, err);
	WRITE_ONCE(node->life->advice, err ? errmsg.advice : DST_ADVICE_NONE);
	if (err == -EROFS)
		dstb_nodes_kick_commit(node->set);
	if (err)
		report_closed(node, err, dstb_errmsg_or(&errmsg, "can't connect"));
}
