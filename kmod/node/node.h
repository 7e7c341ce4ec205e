/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Nodes are the members of a volume. Each has an endpoint, which is its disk.
 */
#ifndef _DSTB_NODE_H
#define _DSTB_NODE_H

#include <linux/atomic.h>
#include <linux/blkdev.h>
#include <linux/mutex.h>
#include <linux/spinlock.h>
#include <linux/types.h>

#include "arbiter/recent.h"
#include "format/superblock.h"
#include "lib/meter.h"
#include "lib/zeroes.h"
#include "node/check.h"
#include "node/condition.h"
#include "node/events.h"
#include "node/life.h"
#include "node/set.h"
#include "node/space.h"
#include "node/write_behind.h"
#include "node/unanswered.h"
#include "policy/assess.h"

struct dstb_life;
struct dstb_node;
struct dstb_errmsg;

#define DSTB_SILENT_MS	3000U	/* status names a node that is silent for so long */

/**
 * struct dstb_node_settings - what the operator says about a node
 * @trusted:	the operator knows it as a copy, so the locations that it gives for other nodes need
 *		no confirmation by a second node
 * @weight:	relative share of data
 * @zone:	failure domain
 * @witness:	votes, holds no data; such nodes come last
 * @leaving:	it is removed when other nodes have its data
 */
struct dstb_node_settings {
	bool trusted;
	u32 weight;
	u32 zone;
	bool witness;
	bool leaving;
};

/**
 * struct dstb_node_config - the location and the settings of a node
 * @at:		its location
 * @id:		the member that is expected here; 0 if that is not known
 * @learned:	the superblocks have named this location, not the operator
 * @settings:	the rest, which the node keeps
 */
struct dstb_node_config {
	struct dstb_location at;
	u64 id;
	bool learned;
	struct dstb_node_settings settings;
};

/**
 * struct dstb_node_map - the extent map on the disk of a node. Only members/store.c uses this
 * while the node is up
 * @gen:	of the map that its superblock names
 * @side:	the side that its superblock names
 * @unsure:	a write of its superblock has failed, so it may name the other side
 * @has:	for each side, the version of the map that this writer knows to be there; 0: none
 * @differs:	for each side, NULL or a bit for each granule that it lacks all the same
 */
struct dstb_node_map {
	struct dstb_gen gen;
	u8 side;
	bool unsure;
	u64 has[2];
	unsigned long *differs[2];
};

/**
 * struct dstb_node_disk - what the volume knows about the disk of a node
 * @epoch:	set->epoch of its last successful flush
 * @failing:	bit READ or WRITE: it has failed the last leg of that direction
 * @refusals:	calls of dstb_node_refused() that have taken it out of service. Under set->lock
 * @refused_at:	jiffies of the last call
 * @room:	whether it is full
 * @unanswered:	the places that it needs too long to read
 * @machine:	the number of its machine; 0 until that is known. See members/machines.c
 * @here:	that is this machine
 * @uuid:	identifies the disk in the record
 * @rounds:	writes its bitmap: regions/rounds.c. NULL until it first joins; freed with the node
 * @bitmap_seq:	of the last write of its bitmap, which may be in a backlog. Under set->lock
 * @regions:	of its own superblock, until it has got the bitmap; or 0
 * @super_seq:	sequence number of the superblock written last
 * @one_super:	only one of its two superblocks could be written
 * @overwritten: another program has written to it while it was in use. Until it is admitted
 * @accepted:	the operator accepts the data that it has all the same
 * @map:	its extent map
 */
struct dstb_node_disk {
	u32 epoch;
	unsigned long failing;
	u32 refusals;
	unsigned long refused_at;
	struct dstb_room room;
	struct dstb_unanswered unanswered;
	u16 machine;
	bool here;
	uuid_t uuid;
	struct dstb_rounds *rounds;
	u64 bitmap_seq;
	u32 regions;
	u64 super_seq;
	bool one_super;
	bool overwritten;
	bool accepted;
	struct dstb_node_map map;
};

/**
 * struct dstb_heartbeat - a small durable write, which shows that a disk works
 * @work:	sends it, and handles its result
 * @due:	jiffies at which the next one is sent, unless the recovery core needs it earlier
 * @in_flight:	it is on its way, or @work has yet to handle its result. Under set->lock
 * @result:	its blk_status_t, or -1 until it has ended
 * @errors:	how many in a row have failed. Each goes to another sector
 * @req:	its request
 * @leg:	the leg of that
 * @bio:	its data
 * @vecs:	the zero page, for each 4 KiB
 */
struct dstb_heartbeat {
	struct work_struct work;
	unsigned long due;
	bool in_flight;
	int result;
	u32 errors;
	struct dstb_request req;
	struct dstb_leg leg;
	struct bio bio;
	struct bio_vec vecs[8];
};

/**
 * struct dstb_node_assessment - how a node is assessed: members/assessment.c. Under set->lock
 * @history:	its stalls, penalties and hold-down time
 * @verdict:	enum dstb_assess_verdict. Read anywhere
 * @in_hold_down: its resync waits
 * @holds_pass:	the operator's pass has waited for it while it was slow. Any context
 * @slows_writes: it is slow, and writes wait for it all the same. Read anywhere
 * @wants_replacement: the policy expects its disk to die. Read anywhere
 * @ignored_errors: its errors that no longer count
 * @packet_loss: of its link, in percent. It outlasts a connection that breaks
 * @assessed:	jiffies of the last verdict; 0 before the first
 */
struct dstb_node_assessment {
	struct dstb_fault_history history;
	u8 verdict;
	bool in_hold_down;
	bool holds_pass;
	bool slows_writes;
	bool wants_replacement;
	u32 ignored_errors;
	u32 packet_loss;
	unsigned long assessed;
};

/**
 * struct dstb_node_health - how well a node answers. Only the watch changes this, except as noted
 * @absent_since: jiffies at which it last stopped being ready. Under set->lock
 * @behind_ms:	its earlier absences since it was last in sync. Under set->lock
 * @outages:	how often it was lost while in service or flapping. Counted by its worker
 * @assessment:	whether it counts as slow or flapping
 */
struct dstb_node_health {
	unsigned long absent_since;
	u64 behind_ms;
	u32 outages;
	struct dstb_node_assessment assessment;
};

/* Who has postponed the resync of a whole copy. */
enum dstb_postponed {
	DSTB_POSTPONED_NO,
	DSTB_POSTPONED_OPERATOR,
	DSTB_POSTPONED_POLICY,
};

/**
 * struct dstb_node_sync - the resync of a node
 * @lacks:	while the node is syncing, a bit for each region that it lacks. Allocated before the
 *		first resync, freed with the node
 * @missed:	a bit for each region that it may lack if it is lost now, or has been lost. Only
 *		bits that the volume's bitmap has too count. NULL until it first joins
 * @left:	a bit for each slot that moves/discard.c has still to discard; or NULL
 * @nr_left:	length of @left
 * @swept:	what dstb_node_gen() was when moves/discard.c last noted all its slots
 * @to_sweep:	so many extents at the end of the map still need discards for unwritten subextents
 * @total:	regions that @lacks began with
 * @done:	regions that are resynced
 * @sectors:	how much of the @total regions is to be copied, at most
 * @copied:	how much of the @done regions was copied, at most. Writes may have added to that
 * @wrong:	sectors in which the last scrub has found this copy to be the wrong one
 * @began_at:	jiffies when its resync began
 * @blank:	DST_DISK_NODE_BLANK
 * @stripes_status: of its last write of the table of missed stripes. Read anywhere
 * @stripes_version: of that table, as far as it has stored it: regions/stripes.c. Read anywhere
 * @newcomer:	it was just added, and has only been connecting or syncing so far. Read anywhere
 * @postponed:	enum dstb_postponed, as of its last try to join with this link. Read anywhere
 * @free_slot_failed_at: jiffies at which it has last failed a write to a free slot, or 0
 * @restore_ns:	until this time, its failed reads of lost sectors have used up their time budget
 */
struct dstb_node_sync {
	unsigned long *lacks;
	unsigned long *missed;
	unsigned long *left;
	u32 nr_left;
	u32 swept;
	u32 to_sweep;
	u32 total;
	u32 done;
	u64 sectors;
	u64 copied;
	u64 wrong;
	unsigned long began_at;
	bool blank;
	blk_status_t stripes_status;
	u64 stripes_version;
	bool newcomer;
	u8 postponed;
	unsigned long free_slot_failed_at;
	u64 restore_ns;
};

/**
 * struct dstb_node_sums - the checksums of a node: docs/dev/checksums.md. Read anywhere
 * @repaired:	sectors that have failed their sums, and were overwritten with the right data
 * @other_size:	during a resize, the size of the data area that has a second table; or 0
 * @recent:	the recent writes of its export at the assembly; NULL if any block may be newer.
 *		RCU-protected
 * @ignores_recent: it may be newer for another reason than these
 * @is_stale:	its data may be newer than the sums in the stale regions
 * @was_skipped: it may lack sums of data that it has, because it was given up or has restarted
 */
struct dstb_node_sums {
	atomic64_t repaired;
	u64 other_size;
	void __rcu *recent;
	bool ignores_recent;
	bool is_stale;
	bool was_skipped;
};

/**
 * struct dstb_pending - the legs that wait until their node is ready. Under the lock of the node
 * @legs:	oldest first
 * @work:	starts @legs
 */
struct dstb_pending {
	struct list_head legs;
	struct work_struct work;
};

/**
 * struct dstb_node - a member of a volume
 * @set:	the nodes of its volume
 * @index:	its position in set->nodes. It changes with the table, so the operator never sees it
 * @number:	names it in commands and messages. Until an election: its place in the command
 * @ep:		its disk; freed with the node
 * @config:	its settings
 * @state:	dstb_life_shown(), as of its last event. Read anywhere, but only to show it
 * @lock:	protects changes of @state, @reason, @condition, @pending; irq-safe
 * @reason:	explains @state to the user
 * @since:	jiffies of the last change of @state
 * @condition:	struct dstb_cond. A change needs set->lock, too. Read anywhere
 * @pending:	legs that wait until it is ready
 * @data_sectors: size of the data area that the layout may use; a replacement disk does not change
 *		it
 * @health:	how well it answers
 * @write_behind: whether it is to be in write-behind mode
 * @backlog:	its queued writes in write-behind mode
 * @heartbeat:	tests its disk
 * @check:	watches its superblocks
 * @events:	what has happened to it
 * @life_state:	enum dstb_life_state. Its worker changes it; read anywhere
 * @life:	its timers and works, for members/life.c; freed with the node
 * @sync:	the resync of the node
 * @sums:	its checksums
 * @disk:	the disk of the node
 */
struct dstb_node {
	struct dstb_node_set *set;
	u32 index;
	u32 number;
	struct dstb_endpoint *ep;
	struct dstb_node_settings config;
	u32 state;
	spinlock_t lock; /* protects state, reason, condition, pending */
	char reason[DSTB_REASON_LEN];
	unsigned long since;
	atomic64_t condition;
	struct dstb_pending pending;
	u64 data_sectors;
	struct dstb_node_health health;
	struct dstb_node_write_behind write_behind;
	struct dstb_backlog backlog;
	struct dstb_heartbeat heartbeat;
	struct dstb_super_check check;
	struct dstb_events events;
	u8 life_state;
	struct dstb_life *life;
	struct dstb_node_sync sync;
	struct dstb_node_sums sums;
	struct dstb_node_disk disk;
};

static inline enum dstb_life_state dstb_life_state(const struct dstb_node *node)
{
	return READ_ONCE(node->life_state);
}

/* Returns the condition of the node. The functions below are for those with only one question. */
static inline struct dstb_cond dstb_node_cond(const struct dstb_node *node)
{
	return (struct dstb_cond) { atomic64_read(&node->condition) };
}

/* As dstb_node_cond(), for those who then read sync.lacks: pairs with dstb_node_set_cond(). */
static inline struct dstb_cond dstb_node_cond_acquire(const struct dstb_node *node)
{
	return (struct dstb_cond) { atomic64_read_acquire(&node->condition) };
}

/* Returns true if the node votes, and metadata may be written to it. */
static inline bool dstb_node_is_up(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_UP);
}

/* Returns true if legs may start. Otherwise they wait in node->pending. */
static inline bool dstb_node_is_ready(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_READY);
}

/* Returns true if the node has a link, but gets no requests yet. */
static inline bool dstb_node_waits_to_join(const struct dstb_node *node)
{
	return dstb_cond_waits_to_join(dstb_node_cond(node));
}

/* Returns true if the node is ready and in sync. */
static inline bool dstb_node_serves_all(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_READY | DSTB_COND_IN_SYNC);
}

/* Returns true if the node is ready and syncing. */
static inline bool dstb_node_takes_resync(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_READY | DSTB_COND_SYNCING);
}

/* Returns true if the node has only the regions that are not in sync.lacks. */
static inline bool dstb_node_is_syncing(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_SYNCING);
}

/* Returns true if the node is in sync, or a last holder. */
static inline bool dstb_node_is_source(const struct dstb_node *node)
{
	return dstb_cond_is_any(dstb_node_cond(node), DSTB_COND_IN_SYNC | DSTB_COND_LAST_HOLDER);
}

/* Returns true if the node was to be given up, but the volume can't go on without it. */
static inline bool dstb_node_is_needed(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_NEEDED);
}

/* Returns true if the node is in sync but lost, and requests fail instead of waiting. */
static inline bool dstb_node_fails_fast(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_FAILS_FAST);
}

/* Returns true if the node is in write-behind mode, and its disk has a whole copy. */
static inline bool dstb_node_is_whole_write_behind(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_WHOLE);
}

/* Returns a number that increases when the node stops being ready, or may have lost data. */
static inline u32 dstb_node_gen(const struct dstb_node *node)
{
	return dstb_cond_gen(dstb_node_cond(node));
}

/* Returns true if the recovery core has published this mark. Any context. */
static inline bool dstb_node_has_mark(const struct dstb_node *node, u16 mark)
{
	return dstb_cond_is_any(dstb_node_cond(node), mark);
}

/* Returns true if requests go to the node, or wait for it. */
static inline bool dstb_node_is_awaited(const struct dstb_node *node)
{
	return dstb_cond_is_awaited(dstb_node_cond(node));
}

/* Returns true if the node is not in sync, but has the last current copy of some extent. */
static inline bool dstb_node_is_last_holder(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_LAST_HOLDER);
}

/* Returns true if the node gets the writes to all its extents, or they wait for it. */
static inline bool dstb_node_keeps_up(const struct dstb_node *node)
{
	return dstb_cond_keeps_up(dstb_node_cond(node));
}

/* Returns how many sectors of data fit on a disk of @size sectors. */
static inline u64 dstb_node_capacity(const struct dstb_geometry *geo, u64 size)
{
	size = round_down(size, DSTB_ALIGN_SECTORS);
	return size - min_t(u64, size, geo->data_offset + DST_DISK_TAIL_SECTORS);
}

/*
 * Like dstb_node_capacity(), but a large volume leaves a thousandth, which a replacement may lack.
 * Unless the fit is @tight, there is also room for the table of sums.
 */
static inline u64 dstb_node_safe_capacity(const struct dstb_geometry *geo, u64 size, bool tight)
{
	u64 margin = geo->data_offset == DST_DISK_META_SECTORS ? 0 : div_u64(size, 1000);
	u64 most = dstb_node_capacity(geo, size - margin);

	while (!tight && most && dstb_geometry_disk_sectors(geo, most) > size)
		most -= DSTB_ALIGN_SECTORS;
	return most;
}

/* Returns the sectors that a disk lacks for the table of sums. Its size may be unknown. */
static inline u64 dstb_node_lacks_for_sums(const struct dstb_node *node)
{
	u64 size = READ_ONCE(node->ep->disk.size);
	u64 needs = dstb_geometry_disk_sectors(&node->set->map.geo, READ_ONCE(node->data_sectors));

	return size && size < needs && !node->config.witness ? needs - size : 0;
}

/* Returns the sectors that a witness needs for the map of a volume. */
static inline u64 dstb_witness_min_size(const struct dstb_geometry *geo)
{
	u32 end = dstb_geometry_map_sector(0, dstb_geometry_granules(geo));

	return max(DSTB_MIN_SECTORS, round_up(end, DSTB_ALIGN_SECTORS) + DST_DISK_TAIL_SECTORS);
}

/* Returns the sectors that a disk needs for the data and the metadata of the node. */
static inline u64 dstb_node_min_size(const struct dstb_node *node)
{
	const struct dstb_geometry *geo = &node->set->map.geo;

	if (node->config.witness || !node->data_sectors)
		return dstb_witness_min_size(geo);
	return round_up(geo->data_offset + node->data_sectors + DST_DISK_TAIL_SECTORS,
			DSTB_ALIGN_SECTORS);
}

/*
 * Returns true if a node gets its zeroes as discards, and compares the data of a resync. With
 * parity none does: a transaction must find its room on the disks.
 */
static inline bool dstb_node_is_thin(const struct dstb_node *node)
{
	return dstb_endpoint_provisioning(node->ep) == DST_PROVISIONING_THIN &&
	       !dstb_has_parity(&node->set->map.geo);
}

/* Returns true if zeroes take as much time and room on a node as data. */
static inline bool dstb_node_zeroes_slowly(const struct dstb_node *node)
{
	return dstb_endpoint_emulates_zeroes(node->ep) && !dstb_node_is_thin(node);
}

/*
 * Returns the sectors that a node allocates at a time, or else those of a block. A shorter write
 * makes dm-thin read the rest of a shared chunk, so it fails if that has a bad sector.
 */
static inline u32 dstb_node_chunk(const struct dstb_node *node)
{
	return max(dstb_thin_chunk(&node->ep->disk.lim),
		   node->set->map.geo.block_size >> SECTOR_SHIFT);
}

/*
 * Returns the longest discard or write of zeroes that the node takes, in sectors. For a discard,
 * that may be 0. For zeroes, it is at least DSTB_MIN_ZEROES.
 */
static inline u32 dstb_node_max_erase(const struct dstb_node *node, enum req_op op)
{
	const struct queue_limits *lim = &node->ep->disk.lim;
	u32 limit = DSTB_MIN_ZEROES;

	if (op == REQ_OP_DISCARD)
		limit = min_t(u32, READ_ONCE(lim->max_discard_sectors), SZ_1G >> SECTOR_SHIFT);
	else if (dstb_node_is_thin(node))
		limit = DSTB_MAX_ZEROES;
	else if (!dstb_endpoint_emulates_zeroes(node->ep))
		limit = clamp(READ_ONCE(lim->max_write_zeroes_sectors), limit, DSTB_MAX_ZEROES);
	return round_down(limit, node->set->map.geo.block_size >> SECTOR_SHIFT);
}

/* Returns true if the node has all data, so it may serve any read. */
static inline bool dstb_node_in_sync(const struct dstb_node *node)
{
	return dstb_cond_is(dstb_node_cond(node), DSTB_COND_IN_SYNC);
}

/* Returns true if the disk of the node has no space left. Any context. */
static inline bool dstb_node_is_full(const struct dstb_node *node)
{
	return READ_ONCE(node->disk.room.full);
}

/* Returns true if the node is to be tested for room now. Any context. */
static inline bool dstb_room_is_due(const struct dstb_node *node)
{
	return dstb_node_is_full(node) && dstb_node_is_up(node) &&
	       time_after_eq(jiffies, READ_ONCE(node->disk.room.due));
}

/* Returns true if the superblocks of the node are to be checked now. Any context. */
static inline bool dstb_super_check_is_due(const struct dstb_node *node)
{
	return dstb_node_is_ready(node) && time_after_eq(jiffies, READ_ONCE(node->check.due));
}

/* Returns true if the volume needs the data of an overwritten disk. Any context. */
static inline bool dstb_node_awaits_acceptance(const struct dstb_node *node)
{
	return READ_ONCE(node->disk.overwritten) &&
	       (dstb_node_is_needed(node) || dstb_node_is_last_holder(node));
}

/* Returns true if the node is given up, or is about to be, because it is slow. Any context. */
static inline bool dstb_node_is_slow(const struct dstb_node *node)
{
	return READ_ONCE(node->health.assessment.verdict) == DSTB_ASSESS_SLOW;
}

/* Returns true if the node has held up writes so often that they no longer wait for it. */
static inline bool dstb_node_flaps(const struct dstb_node *node)
{
	return READ_ONCE(node->health.assessment.verdict) == DSTB_ASSESS_FLAPS;
}

/* Returns true if the policy expects the disk of the node to die. Any context. */
static inline bool dstb_node_wants_replacement(const struct dstb_node *node)
{
	return READ_ONCE(node->health.assessment.wants_replacement);
}

/* Returns true if the legs of the node go through its backlog. */
static inline bool dstb_node_is_write_behind(const struct dstb_node *node)
{
	return dstb_node_has_mark(node, DSTB_MARK_WRITE_BEHIND);
}

/* Returns true if the node is meant to be an asynchronous copy, and its disk has a whole copy. */
static inline bool dstb_node_is_async_copy(const struct dstb_node *node)
{
	return READ_ONCE(node->write_behind.verdict) == DSTB_WRITE_BEHIND_ASYNC &&
	       dstb_node_is_whole_write_behind(node);
}

/* Returns true if the node needs no resync: it is in sync, or a whole write-behind copy. */
static inline bool dstb_node_is_whole(const struct dstb_node *node)
{
	return dstb_cond_is_any(dstb_node_cond(node), DSTB_COND_IN_SYNC | DSTB_COND_WHOLE);
}

/*
 * For self-healing: returns for how many milliseconds a node that is away has been out of service
 * since it was last in sync. A resync stops this clock, and only its end resets it. Nobody waits
 * for an abandoned node.
 */
static inline u64 dstb_node_absent_ms(const struct dstb_node *node)
{
	if (dstb_node_has_mark(node, DSTB_MARK_ABANDONED))
		return U32_MAX;
	return node->health.behind_ms + jiffies64_to_msecs(jiffies - node->health.absent_since);
}

/* Returns the absence after which other nodes get its extents, or DSTB_NEVER_HEALS. Any context. */
static inline u32 dstb_node_heal_ms(const struct dstb_node *node)
{
	if (dstb_binding_lost(&node->set->binding))
		return DSTB_NEVER_HEALS;
	return READ_ONCE(node->config.leaving) ? 0 : READ_ONCE(node->set->binding.heal_ms);
}

/*
 * Returns true if the node may need flushes. The cache of a local disk can be switched on at any
 * time. A target may return without its cache, and a flush must still account for the data that was
 * in it. A backlog needs them for its order.
 */
static inline bool dstb_node_may_cache(const struct dstb_node *node)
{
	return node->ep->disk.volatile_cache || dstb_endpoint_is_unflushed(node->ep) ||
	       node->ep->at.path[0] ||
	       dstb_node_is_write_behind(node);
}

/* As dstb_node_has_region(), for a @cond from dstb_node_cond_acquire(). */
static inline bool dstb_cond_has_region(struct dstb_cond cond, const struct dstb_node *node,
					u32 region)
{
	return likely(dstb_cond_is(cond, DSTB_COND_IN_SYNC)) ||
	       (dstb_cond_is(cond, DSTB_COND_SYNCING) &&
		!dstb_cond_is(cond, DSTB_MARK_WRITE_BEHIND) && !test_bit(region, node->sync.lacks));
}

/*
 * Returns true if the node has valid data in @region. A write-behind node does not count: the data
 * may still be in its backlog.
 */
static inline bool dstb_node_has_region(const struct dstb_node *node, u32 region)
{
	return dstb_cond_has_region(dstb_node_cond_acquire(node), node, region);
}

/* Returns true if the writes to @region go to the node, or wait for it. */
static inline bool dstb_node_gets_writes(const struct dstb_node *node, u32 region)
{
	struct dstb_cond cond = dstb_node_cond_acquire(node);

	return likely(dstb_cond_is(cond, DSTB_COND_IN_SYNC)) ||
	       (dstb_cond_is(cond, DSTB_COND_SYNCING) &&
		!(dstb_cond_is(cond, DSTB_MARK_PARTIAL) && test_bit(region, node->sync.lacks)));
}

/* Returns true if the state of its node lets a leg start. */
static inline bool dstb_leg_may_start(const struct dstb_leg *leg)
{
	struct dstb_cond cond = dstb_node_cond(leg->node);

	return dstb_cond_is(cond, DSTB_COND_READY) || leg->req->reach == DSTB_REACH_ANY ||
	       (leg->req->reach == DSTB_REACH_UP && dstb_cond_is(cond, DSTB_COND_UP));
}

/* Returns true if the node has the data of a read. The end of the leg checks @sync_gen again. */
static inline bool dstb_leg_may_read(struct dstb_leg *leg, struct dstb_cond cond)
{
	leg->sync_gen = dstb_cond_gen(cond);
	return dstb_cond_has_region(cond, leg->node, leg->req->region);
}

/* Sends a leg to its node, as dstb_endpoint_ops.start() does. */
static inline void dstb_node_start(struct dstb_leg *leg)
{
	if (unlikely(dstb_node_is_write_behind(leg->node)))
		leg->node->backlog.ops->add(leg);
	else
		leg->ep->ops->start(leg);
}

/* Describes a node for a policy. */
static inline struct dstb_pick_leg dstb_node_pick_leg(const struct dstb_node *node)
{
	return (struct dstb_pick_leg) {
		.stats = &node->ep->stats, .node = node->index, .state = READ_ONCE(node->state),
		.flags = (node->ep->at.path[0] ? DSTB_VIEW_LOCAL : 0) |
			 (dstb_node_in_sync(node) ? DSTB_VIEW_IN_SYNC : 0),
	};
}

/* backlog.c */
bool dstb_backlog_has_room(const struct dstb_node *node, u64 bytes);
bool dstb_backlogs_delay_switches(const struct dstb_node_set *set);
bool dstb_backlogs_slow_writes(const struct dstb_node_set *set);
void dstb_backlog_watch(struct dstb_node *node);
enum dstb_drain_rate dstb_backlog_measure(struct dstb_node *node);
bool dstb_backlog_ask_barrier_ack(struct dstb_node *node);
bool dstb_backlog_drain(struct dstb_node *node, unsigned long timeout);
void dstb_backlog_open(struct dstb_node *node, bool write_behind);
u32 dstb_backlog_lag_ms(struct dstb_node *node);
void dstb_backlog_init(struct dstb_node *node);
void dstb_backlog_exit(struct dstb_node *node);

/* unsettled.c */
bool dstb_unsettled_add(struct dstb_node *node, u64 sector, u32 nr_sectors);
bool dstb_unsettled_has(struct dstb_node *node, u64 sector);
bool dstb_unsettled_prune(struct dstb_node *node, u64 settled);

/* open.c */
struct dstb_node *dstb_nodes_find(const struct dstb_node_set *set, u32 number);
struct dstb_node *dstb_node_alloc(struct dstb_node_set *set, u32 index, struct dstb_endpoint *ep,
				  const struct dstb_node_settings *settings);
int dstb_node_reopen(struct dstb_node *node, enum dstb_open_mode mode,
		     struct dstb_errmsg *errmsg);
void dstb_node_update_depth(const struct dstb_node *node);
void dstb_node_close_for_good(struct dstb_node *node);
void dstb_node_destroy(struct dstb_node *node);

/* recent.c. dstb_recent_has() is in arbiter/recent.h */
void *dstb_node_read_recent(struct dstb_node *node);
bool dstb_node_forget_recent(struct dstb_node *node);

/* room.c */
void dstb_room_refused(const struct dstb_leg *leg);
struct dstb_refusal dstb_room_begin_test(struct dstb_node *node);
bool dstb_room_found(struct dstb_node *node, const struct dstb_refusal *tested);
bool dstb_room_is_awaited(const struct dstb_node *node);
bool dstb_room_may_be_made(const struct dstb_node *node);
blk_status_t dstb_nodes_write_error(const struct dstb_node_set *set);

/* give_up.c */
void dstb_nodes_publish(struct dstb_node_set *set);
bool dstb_nodes_have_data(const struct dstb_node_set *set, u32 of, enum dstb_link link, u32 copies);
bool dstb_node_is_only_holder(const struct dstb_node *node);
bool dstb_node_is_spare(const struct dstb_node *node, enum dstb_others others);
void dstb_node_link_down(struct dstb_node *node, enum dstb_life_event event, const char *reason);
void dstb_node_give_up(struct dstb_node *node, bool even_if_up);
bool dstb_node_wait_given_up(struct dstb_node *node, unsigned long timeout);
void dstb_nodes_drop(struct dstb_node_set *set);
bool dstb_node_skip(struct dstb_node *node);
void dstb_nodes_kick_commit(struct dstb_node_set *set);
void dstb_node_report_loss(struct dstb_node *node);
bool dstb_node_flush_failed(struct dstb_node *node);
bool dstb_node_failed(struct dstb_node *node, u32 extent, const char *reason);
bool dstb_node_refused(struct dstb_node *node, u32 extent, const char *reason);
bool dstb_node_filled(struct dstb_node *node, u32 extent, bool data);
void dstb_node_error(struct dstb_node *node, blk_status_t status, const char *what);
void dstb_node_data_error(struct dstb_node *node, u32 extent, blk_status_t status,
			  const char *what);
int dstb_node_ask_io_error(struct dstb_node *node, struct dstb_io_error *question);

/* heartbeat.c */
void dstb_heartbeat_init(struct dstb_node *node);
void dstb_heartbeat_all(struct dstb_node_set *set);
void dstb_heartbeat_tick(struct dstb_node *node, bool silent);

/* super_check.c */
bool dstb_super_check_init(struct dstb_node *node);
void dstb_super_check_exit(struct dstb_node *node);
void dstb_super_check_begin(struct dstb_node *node);
void dstb_super_check_wait(struct dstb_node *node);

/* state.c */
const char *dstb_node_state_name(u32 state);
void dstb_node_set_state(struct dstb_node *node, u32 state, const char *reason);
void dstb_node_set_cond(struct dstb_node *node, struct dstb_cond cond);
u32 dstb_nodes_patience_ms(const struct dstb_node_set *set);
bool dstb_node_lets_start(const struct dstb_leg *leg);
void dstb_node_pend(struct dstb_leg *leg);
void dstb_node_end_pending(struct dstb_node *node);
void dstb_nodes_retry_reads(struct dstb_node_set *set);
void dstb_node_pend_work(struct work_struct *work);

#endif /* _DSTB_NODE_H */
