// SPDX-License-Identifier: GPL-2.0
/*
 * A node whose link is up joins: it gets the bitmap, and then requests. This runs on the volume's
 * meta_wq, so no bit is cleared meanwhile. A write that sets one repeats that after the join.
 */
#include <linux/slab.h>

#include "members/members.h"
#include "node/last_holders.h"
#include "regions/erasures.h"

#define HUNG_MS		3000	/* a source that is silent for so long may never answer */
#define TEST_SECTORS	(4096U >> SECTOR_SHIFT)

/**
 * dstb_join_failed() - handle an error in the metadata of a returning node
 * @node:	the node
 * @err:	the error
 *
 * Context: process, may sleep.
 */
void dstb_join_failed(struct dstb_node *node, int err)
{
	struct dstb_errmsg network = {};
	char reason[80];

	scnprintf(reason, sizeof(reason), "checking the disk failed (%s)", dstb_strerror(err));
	if (err == -ENOSPC)
		strscpy(reason, DSTB_NO_SPACE);
	if (err == -ENOLINK || err == -ENOMEM || dstb_endpoint_is_breaking(node->ep)) {
		dstb_endpoint_blame_network(node->ep, &network);
		dstb_node_link_down(node, DSTB_ON_LOST, network.text);
		return;
	}
	atomic64_inc(&node->ep->stats.errors);
	/* The other copies may be dead. Without a link, this one misses no write. */
	if ((node->set->started && !dstb_node_is_spare(node, DSTB_OTHERS_READY)) ||
	    !(err == -ENOSPC ? dstb_node_filled(node, DSTB_NO_EXTENT, false) :
			       dstb_node_failed(node, DSTB_NO_EXTENT, reason)))
		dstb_node_link_down(node, DSTB_ON_UNREACHABLE, reason);
}

/* A node that begins to sync lacks all regions, until begin_resync() has the exact set. */
static int prepare_lacks(struct dstb_node *node)
{
	u32 nr = dstb_members_of(node->set)->wi->nr_regions;

	if (!node->sync.lacks)
		node->sync.lacks = kvzalloc(BITS_TO_LONGS(nr) * sizeof(long), GFP_KERNEL);
	if (!node->sync.lacks)
		return -ENOMEM;
	bitmap_fill(node->sync.lacks, nr);
	return 0;
}

/*
 * The node's own bitmap may have regions that it has not seen cleared, or that others never set. A
 * read would wait for a backlog, so the bitmap of a write-behind node is read only at its first
 * join.
 */
static int begin_resync(struct dstb_node *node, bool full)
{
	struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	int err = 0;
	u32 nr;

	/* A write that skips the node has set its bit before: pairs with write_legs(). */
	smp_mb();
	if (full) {
		WRITE_ONCE(node->sync.wrong, 0);
		dstb_mismatch_exclude(wi, node);
		dstb_erasures_exclude(wi, node);
		dstb_bitmap_fill(wi, node);
	} else if (!dstb_node_is_ready(node) &&
		   (!dstb_node_is_write_behind(node) || !node->sync.missed)) {
		err = dstb_bitmap_merge(wi, node, dstb_has_parity(&node->set->map.geo) ?
					DSTB_MERGE_STALE : DSTB_MERGE_ONLY);
	}
	err = err ?: dstb_stripes_join(wi, node, full) ?: dstb_missed_track(wi, node, full);
	if (err)
		return err;
	/*
	 * A last holder that serves has some regions already, and the worker may be clearing
	 * others.
	 */
	scoped_guard(spinlock_irq, &node->set->lock) {
		bitmap_and(node->sync.lacks, node->sync.lacks, wi->bits, wi->nr_regions);
		bitmap_and(node->sync.lacks, node->sync.lacks, node->sync.missed, wi->nr_regions);
	}
	for_each_set_bit(nr, node->sync.lacks, wi->nr_regions)
		if (!dstb_region_is_on(wi, nr, node))
			clear_bit(nr, node->sync.lacks);
	node->sync.total = bitmap_weight(node->sync.lacks, wi->nr_regions);
	node->sync.sectors = dstb_missed_sectors(wi, node->sync.lacks);
	node->sync.done = 0;
	node->sync.copied = 0;
	node->sync.began_at = jiffies;
	return 0;
}

/* A last holder has all regions of its last copies. It lacks the others until its resync begins. */
static int begin_partial(struct dstb_node *node)
{
	struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	u32 extent;

	for (extent = 0; extent < node->set->map.geo.nr_extents; extent++) {
		if (dstb_node_is_last_holder_of(node, extent))
			bitmap_clear(node->sync.lacks, dstb_extent_region(wi, extent),
				     dstb_extent_region(wi, 1));
		cond_resched();
	}
	node->sync.total = 0;
	node->sync.sectors = 0;
	node->sync.done = 0;
	node->sync.copied = 0;
	node->sync.began_at = jiffies;
	/* Its resync begins while it serves, so the pieces must count for it before. */
	return dstb_bitmap_merge(wi, node, DSTB_MERGE_STALE_UNLESS_LACKED) ?:
	       dstb_missed_track(wi, node, false);
}

/* A node that has missed no write may have missed sums. */
static int keep_data(struct dstb_node *node)
{
	struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	int err = 0;

	if (wi->sums->on && (READ_ONCE(node->sums.was_skipped) || !dstb_node_in_sync(node)))
		err = dstb_bitmap_merge(wi, node, DSTB_MERGE_STALE);
	return err ?: dstb_missed_track(wi, node, false);
}

/*
 * Returns who postpones the resync of a whole copy. A resync makes the copy inconsistent until it
 * ends, so it must not begin only to wait.
 */
static enum dstb_postponed postponed(struct dstb_node *node)
{
	bool whole;

	/* Shards count only after their node has joined. */
	if (dstb_has_parity(&node->set->map.geo))
		return DSTB_POSTPONED_NO;
	spin_lock_irq(&node->set->lock);
	whole = dstb_core_is_old_copy(node->set->core, node->index);
	spin_unlock_irq(&node->set->lock);
	return whole ? dstb_resync_postponed(dstb_members_of(node->set)->sync, node) :
		       DSTB_POSTPONED_NO;
}

/* A disk that only fails writes is still a source. That may be the last chance for its data. */
static bool seems_dead(const struct dstb_node *node)
{
	return dstb_node_is_ready(node) &&
	       dstb_node_has_mark(node, DSTB_MARK_FAILING | DSTB_MARK_MISSED) &&
	       (READ_ONCE(node->ep->progress.silent_ms) >= HUNG_MS ||
		READ_ONCE(node->disk.failing) & BIT(READ));
}

/* Reads each node that fails writes, for seems_dead(). One bad sector must not decide that. */
static void test_sources(struct dstb_node_set *set)
{
	void *buf __free(kfree) = NULL;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];

		if (!dstb_node_is_ready(node) ||
		    READ_ONCE(node->ep->progress.silent_ms) >= HUNG_MS ||
		    !dstb_node_has_mark(node, DSTB_MARK_FAILING | DSTB_MARK_MISSED))
			continue;
		buf = buf ?: kmalloc(PAGE_SIZE, GFP_NOIO);
		if (buf && dstb_meta_io_one(node, REQ_OP_READ, 0, TEST_SECTORS, buf))
			dstb_meta_io_one(node, REQ_OP_READ, set->map.geo.data_offset,
					 TEST_SECTORS, buf);
	}
}

static bool is_served_by_dead(const struct dstb_node_set *set, const struct dstb_extent *entry)
{
	bool any = false;
	u32 i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (!dstb_core_serves(set->core, entry, i))
			continue;
		if (!seems_dead(set->nodes[i]))
			return false;
		any = true;
	}
	return any;
}

/* Returns true if a resync would spoil a whole copy, and could not end. Needs set->lock. */
static bool has_dead_source(const struct dstb_node *node)
{
	const struct dstb_node_set *set = node->set;
	struct dstb_extent entry;
	bool any = false;
	u32 cursor, i;

	for (i = 0; i < set->nr_data; i++)
		any |= seems_dead(set->nodes[i]);
	if (!any || !dstb_core_is_old_copy(set->core, node->index))
		return false;
	for (cursor = 0; dstb_map_next_group(&set->map, &cursor, &entry);) {
		if (entry.written && dstb_extent_find(&entry, node->index) < entry.nr &&
		    is_served_by_dead(set, &entry))
			return true;
	}
	return false;
}

/*
 * A whole copy keeps its old map, and so gets no discards. If they could make room, it takes the
 * first step of its resync: it becomes inconsistent, and stores the latest map. Needs set->lock.
 */
static bool waits_for_room(const struct dstb_node *node)
{
	return dstb_room_is_awaited(node) &&
	       !(dstb_room_may_be_made(node) && !dstb_node_is_last_holder(node) &&
		 dstb_core_is_old_copy(node->set->core, node->index));
}

/*
 * The join of a blank disk rewrites its table, without the marks that the latest map does not need.
 * Only that disk may have them, so that map must be committed (M6). Other disks must not wait: the
 * commit may need their resync. Needs set->lock.
 */
static bool waits_for_commit(const struct dstb_node *node)
{
	return dstb_has_parity(&node->set->map.geo) && dstb_stripes_await_table(node) &&
	       node->set->core->phase != DSTB_COMMITTED;
}

static enum dstb_join decide(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	enum dstb_postponed by = postponed(node);
	bool loss, dead_source;
	enum dstb_join how;

	if (!dstb_node_in_sync(node) && !node->config.witness && !dstb_node_is_ready(node))
		test_sources(members->set);
	spin_lock_irq(&members->set->lock);
	WRITE_ONCE(node->sync.postponed, by);
	dead_source = has_dead_source(node);
	how = dstb_core_join(members->set->core, node->index,
			     !by && !dead_source && !dstb_assessment_delays_resync(node) &&
			     !waits_for_room(node) && !waits_for_commit(node), &loss);
	/* Under the lock, because the core has just forgotten the loss: has_unreported_loss(). */
	if (loss)
		dstb_node_report_loss(node);
	dstb_nodes_publish(members->set);
	spin_unlock_irq(&members->set->lock);
	if (dead_source)
		dstb_meta_later(&members->commit_work, HZ);
	if (loss) {
		dstb_write_intent_all_unclean(members->wi);
		WRITE_ONCE(node->ep->disk.flushed, dstb_endpoint_cover_cache(node->ep));
	}
	return how;
}

static int make_ready(struct dstb_node *node, enum dstb_join how)
{
	struct dstb_members *members = dstb_members_of(node->set);
	bool resync = how != DSTB_JOIN_KEEP, ok;
	char reason[64] = "";

	if (how == DSTB_JOIN_PARTIAL)
		strscpy(reason, "serves the data that no other node has; its resync waits");
	else if (resync)
		scnprintf(reason, sizeof(reason), "%s: %llu MiB to be copied",
			  how == DSTB_JOIN_FULL_RESYNC ? "full resync" : "may have missed writes",
			  DIV_ROUND_UP_ULL(node->sync.sectors, SZ_1M >> SECTOR_SHIFT));
	/* A rescue has accepted what its disk has. */
	if (!resync)
		WRITE_ONCE(node->sync.blank, false);
	WRITE_ONCE(node->disk.unanswered.collects, false);
	spin_lock_irq(&members->set->lock);
	/* A region that is being copied just now does not count for this node. */
	dstb_node_set_cond(node, dstb_cond_next_gen(dstb_node_cond(node)));
	atomic_inc(&members->set->joins); /* before the node is ready: has_lost_its_bit() */
	if (!resync && !members->set->started)
		WRITE_ONCE(node->sync.swept, dstb_node_gen(node)); /* it has missed no discard */
	ok = dstb_core_ready(members->set->core, node->index);
	dstb_nodes_publish(members->set);
	WRITE_ONCE(node->sums.was_skipped, node->sums.was_skipped && !ok);
	if (ok)
		dstb_events_post(&node->events, DSTB_ON_JOINED, reason);
	spin_unlock_irq(&members->set->lock);
	return ok ? 0 : -ENOLINK;
}

static void announce_join(struct dstb_members *members)
{
	dstb_extent_locks_forget_failures(&members->wi->locks);
	dstb_write_intent_kick(members->wi);
	if (members->set->started)
		dstb_write_intent_sweep(members->wi);
	dstb_resync_kick(members->sync);
	dstb_nodes_retry_reads(members->set);
}

/*
 * Brings the copies of a volume that is being made into service, all in one round trip. Copies that
 * may have lost data, or that fail, are left to dstb_join(). Returns true if any has joined.
 */
bool dstb_join_together(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};
	bool any = false;
	u32 i;

	for (i = 0; i < set->nr_data && !READ_ONCE(set->client.dead); i++)
		if (dstb_node_in_sync(set->nodes[i]) && !set->core->members[i].data_risk &&
		    decide(set->nodes[i]) == DSTB_JOIN_KEEP &&
		    !dstb_missed_track(members->wi, set->nodes[i], false))
			__set_bit(i, nodes);
	dstb_bitmap_write_many(members->wi, nodes);
	for_each_set_bit(i, nodes, set->nr_data)
		any |= !make_ready(set->nodes[i], DSTB_JOIN_KEEP);
	if (any)
		announce_join(members);
	return any;
}

/* Brings a node into service if the recovery core allows it. Returns true if the node changed. */
bool dstb_join(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	bool has_bitmap = !node->config.witness;
	struct dstb_cond cond = dstb_node_cond(node);
	bool partial = dstb_cond_is(cond, DSTB_MARK_PARTIAL);
	enum dstb_join how = DSTB_JOIN_NOTHING;
	int err = 0;

	if (!dstb_cond_is(cond, DSTB_COND_UP) || dstb_cond_is_present(cond) ||
	    READ_ONCE(members->set->client.dead))
		return false;
	if (READ_ONCE(node->ep->disk.size) < dstb_node_min_size(node)) {
		dstb_node_link_down(node, DSTB_ON_LOST, "the volume has grown");
		return true;
	}
	if (has_bitmap && !dstb_node_in_sync(node) && !partial)
		err = prepare_lacks(node);
	if (!err)
		how = decide(node);
	/* Other nodes have its last copies now. It waits for its resync like any outdated one. */
	if (!how && partial && !dstb_node_is_last_holder(node))
		dstb_node_link_down(node, DSTB_ON_ASIDE, "");
	if (!err && how < DSTB_JOIN_KEEP)
		return how;
	if (how == DSTB_JOIN_PARTIAL)
		err = begin_partial(node);
	else if (how > DSTB_JOIN_KEEP)
		err = begin_resync(node, how == DSTB_JOIN_FULL_RESYNC);
	else if (!err && has_bitmap)
		err = keep_data(node);
	/*
	 * Even a node that has missed nothing may lack the marks of other nodes' missed stripes
	 * (M2).
	 */
	if (!err && has_bitmap && !dstb_cond_is(cond, DSTB_COND_IN_SYNC) &&
	    dstb_stripes_store(members->wi) > node->sync.stripes_version)
		err = blk_status_to_errno(node->sync.stripes_status) ?: -ENOLINK;
	if (!err && has_bitmap)
		err = dstb_bitmap_write_all(members->wi, node);
	if (!err)
		err = make_ready(node, how);
	if (err) {
		dstb_join_failed(node, err);
		/* The node was outdated before, so requests must not begin to wait for it. */
		if (!dstb_cond_is_awaited(cond))
			dstb_node_give_up(node, true);
		return true;
	}
	announce_join(members);
	return true;
}

/* Tells the operator why a node whose link is up has not joined, if that can last. */
void dstb_join_explain(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	char reason[128] = "";
	u32 better;

	spin_lock_irq(&set->lock);
	better = dstb_core_awaited(set->core, node->index);
	if (dstb_node_in_sync(node) && better < set->nr_nodes)
		scnprintf(reason, sizeof(reason),
			  "lost its write cache; waiting for node %u, which has that data",
			  set->nodes[better]->number);
	else if (set->core->phase != DSTB_COMMITTED)
		strscpy(reason, "connected; waiting for a quorum");
	else if (!dstb_node_in_sync(node) && !dstb_core_has_source(set->core, node->index))
		strscpy(reason, "connected; waiting for a copy that is in sync");
	else if (dstb_core_must_drop_flag(set->core, node->index) &&
		 dstb_node_has_mark(node, DSTB_MARK_CURRENT | DSTB_MARK_LAST_HOLDER))
		strscpy(reason, "connected; its disk can't store the end of a quiesce");
	else if (has_dead_source(node))
		strscpy(reason, "connected; waiting for a copy in sync that can be read");
	else if (!dstb_node_in_sync(node) && dstb_room_is_awaited(node))
		strscpy(reason, DSTB_NO_SPACE);
	else if (!dstb_node_in_sync(node) && dstb_node_is_slow(node))
		strscpy(reason, "connected; it is slow, so its resync waits until it is fast");
	else if (!dstb_node_in_sync(node) && dstb_node_flaps(node) &&
		 dstb_assessment_delays_resync(node))
		strscpy(reason,
			"connected; it has stalled writes repeatedly, so its resync waits until it is steady");
	else if (node->sync.postponed == DSTB_POSTPONED_OPERATOR)
		strscpy(reason, "connected; its resync is paused");
	else if (node->sync.postponed == DSTB_POSTPONED_POLICY)
		strscpy(reason, "connected; its resync waits for the policy");
	if (*reason && dstb_node_waits_to_join(node))
		dstb_events_post(&node->events, DSTB_ON_WAITS, reason);
	spin_unlock_irq(&set->lock);
}

/*
 * Marks a syncing node as in sync, or a write-behind one as whole. Call this after its last region.
 */
void dstb_member_synced(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	bool news, ok;

	spin_lock_irq(&members->set->lock);
	news = dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT) &&
	       bitmap_empty(node->sync.lacks, members->wi->nr_regions);
	/* The node may have been lost meanwhile, and have begun another resync. */
	ok = bitmap_empty(node->sync.lacks, members->wi->nr_regions) &&
	     dstb_core_synced(members->set->core, node->index);
	dstb_nodes_publish(members->set);
	if (ok)
		dstb_events_post(&node->events, DSTB_ON_NOTE, "");
	if (ok || news)
		WRITE_ONCE(node->sync.blank, false);
	spin_unlock_irq(&members->set->lock);
	if (!ok && !news)
		return;
	dstb_nodes_kick_commit(members->set);
	dstb_write_intent_sweep(members->wi);
	dstb_nodes_retry_reads(members->set);
}
