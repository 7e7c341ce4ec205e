// SPDX-License-Identifier: GPL-2.0
/*
 * Switches the subextents that requests wait for. Before its first write, a subextent is zeroed on
 * all holders. After a discard has made a subextent unwritten, the holders get the discard.
 *
 * A batch runs in a batch worker, and only its switch runs on the meta_wq. So a node may join while
 * the zeroes are written. The switch notices that by its baseline, and the batch is repeated.
 *
 * Memory reclaim may wait for this, so it needs no memory.
 */
#include "moves/subextents.h"
#include "node/account.h"
#include "node/last_holders.h"

#define MAX_SECTORS	(SZ_1G >> SECTOR_SHIFT)		/* in one batch, or else one extent */
#define MAX_SLOW	(SZ_64M >> SECTOR_SHIFT)	/* the same, if a holder emulates zeroes */
#define MIN_AHEAD	(SZ_4M >> SECTOR_SHIFT)		/* zeroed ahead of a sequential writer */
#define MAX_AHEAD	(SZ_256M >> SECTOR_SHIFT)
#define FREE_AHEAD	(SZ_64M >> SECTOR_SHIFT)	/* at once, if zeroes take no room */
#define MIN_SLOW_RUN	(SZ_16M >> SECTOR_SHIFT)	/* written, before slow zeroes go ahead */
#define MAX_CODED	(SZ_32M >> SECTOR_SHIFT)	/* of a stream with parity, in one batch */
#define AHEAD_NS	(20 * NSEC_PER_MSEC)		/* time allowed for zeroing ahead */
#define SLOW_AHEAD_NS	(250 * NSEC_PER_MSEC)		/* the same, if a holder emulates zeroes */

static struct dstb_extent_locks *extent_locks_of(const struct dstb_fill *fill)
{
	return &fill->members->wi->locks;
}

/*
 * Returns 0 if an extent could be switched now; -EAGAIN; or -EIO if requests do not wait. A discard
 * needs no transaction, and may make the room for one that has stalled.
 */
static int check_holders(struct dstb_node_set *set, const struct dstb_extent *entry,
			 enum dstb_lock_reason why)
{
	int err = dstb_journal_refusal(dstb_members_of(set)->path->parity,
				       why == DSTB_LOCK_TRIM ? READ : WRITE);
	const struct dstb_node *node;
	u32 i;

	if (err)
		return err == -EAGAIN ? err : -EIO;
	for (i = 0; i < entry->nr; i++) {
		node = set->nodes[dstb_slot_node(entry->slots[i])];
		if (dstb_node_fails_fast(node))
			return -EIO;
	}
	guard(spinlock_irq)(&set->lock);
	return !READ_ONCE(set->paused) && dstb_core_may_switch_extent(set->core, entry, entry) &&
	       !dstb_core_access(set->core, entry, true) ? 0 : -EAGAIN;
}

static bool zeroes_slowly(const struct dstb_node_set *set, const struct dstb_extent *entry)
{
	u32 i;

	for (i = 0; i < entry->nr; i++)
		if (dstb_node_zeroes_slowly(set->nodes[dstb_slot_node(entry->slots[i])]))
			return true;
	return false;
}

/* Zeroes on a thin disk that can't discard overwrite old data, which a snapshot may share. */
static bool may_take_room(const struct dstb_node *node)
{
	if (dstb_node_is_thin(node))
		return !dstb_thin_chunk(&node->ep->disk.lim) ||
		       !dstb_node_max_erase(node, REQ_OP_DISCARD);
	return dstb_endpoint_provisioning(node->ep) != DST_PROVISIONING_THICK;
}

/* Returns true if zeroes take no room on any holder, and none would miss them. */
bool dstb_zeroes_take_no_room(struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->map.used[i]) && may_take_room(set->nodes[i]))
			return false;
	return !dstb_has_parity(&set->map.geo) && dstb_nodes_all_serve(set);
}

/* ---- making a batch ---- */

static bool has_holder_in(const struct dstb_extent *entry, const unsigned long *nodes)
{
	u32 i;

	for (i = 0; i < entry->nr; i++)
		if (test_bit(dstb_slot_node(entry->slots[i]), nodes))
			return true;
	return false;
}

/* First writes with a late holder share no batch with others. Returns true if @extent fits in. */
bool dstb_fill_suits(const struct dstb_fill *fill, u32 extent)
{
	struct dstb_extent entry;

	dstb_map_get(&fill->members->set->map, extent, &entry);
	return fill->prompt != has_holder_in(&entry, dstb_batch_workers_of(fill)->late);
}

static bool is_full(const struct dstb_fill *fill)
{
	u32 room = fill->background ? fill->room : DSTB_MAX_FILLS;

	return fill->nr == (fill->singly ? 1 : room) ||
	       fill->sectors >= (fill->slow ? MAX_SLOW : MAX_SECTORS / DSTB_MAX_FILLS * room);
}

/* With parity, the batch of a stream stays small enough to carry its data. */
static bool takes_no_more(const struct dstb_fill *fill, enum dstb_lock_reason why)
{
	return is_full(fill) ||
	       (fill->members->path->coding && why == DSTB_LOCK_FILL &&
		fill->nr_scattered <= fill->nr / 2 &&
		fill->sectors * extent_locks_of(fill)->geo->data >= MAX_CODED);
}

/* Changes some @subextents of element @i of the batch. */
static void flip(struct dstb_fill *fill, u32 i, u32 subextents)
{
	fill->switches[i].to.written ^= subextents;
	fill->subextents[i] |= subextents;
	fill->sectors += dstb_subextents_sectors(extent_locks_of(fill)->geo, subextents);
}

/* Adds an extent to the batch. It is locked exclusively, and has no users. Returns its element. */
static u32 append(struct dstb_fill *fill, u32 extent)
{
	fill->switches[fill->nr] = (struct dstb_switch) { .extent = extent };
	dstb_map_get(&fill->members->set->map, extent, &fill->switches[fill->nr].to);
	fill->subextents[fill->nr] = 0;
	return fill->nr++;
}

/* Unlocks an extent without a switch. With -EAGAIN, requests that need none go on meanwhile. */
static void cancel_switch(struct dstb_fill *fill, u32 extent, int err)
{
	if (err == -EAGAIN)
		dstb_extent_lock_postpone(extent_locks_of(fill), extent);
	else
		dstb_extent_lock_set(extent_locks_of(fill), extent, DSTB_LOCK_NONE, err == -EIO);
}

/*
 * Returns how many runs of @subextents continue neither a written subextent, nor another first
 * write.
 */
static u32 count_scattered(struct dstb_fill *fill, u32 extent, u32 subextents)
{
	const struct dstb_map *map = &fill->members->set->map;
	u32 before = (subextents | dstb_map_written(map, extent)) << 1;
	u32 last = extent - map->geo.columns;

	if (extent < map->geo.columns || dstb_extent_lock_reason(extent_locks_of(fill), last) ||
	    dstb_map_written(map, last) > dstb_all_subextents(&map->geo) >> 1)
		before |= 1;
	return hweight32(subextents & ~before);
}

/*
 * Adds an extent that a request has locked for @why to the batch, if possible. Returns true if it
 * has unlocked the extent instead.
 */
static bool try_add(struct dstb_fill *fill, u32 extent, enum dstb_lock_reason why)
{
	struct dstb_node_set *set = fill->members->set;
	struct dstb_extent_locks *locks = extent_locks_of(fill);
	struct dstb_extent entry;
	u32 subextents;
	int err;

	dstb_map_get(&set->map, extent, &entry);
	err = check_holders(set, &entry, why);
	if (!err && (takes_no_more(fill, why) || !dstb_extent_lock_is_idle(locks, extent)))
		return false;
	/* The extent may have changed since the requests have looked at it. */
	subextents = dstb_extent_lock_wanted(locks, extent);
	if (why == DSTB_LOCK_TRIM)
		subextents = dstb_trim_without_lost(fill->members->path, extent,
						    subextents & entry.written);
	else
		subextents &= ~entry.written;
	if (err || !subextents) {
		cancel_switch(fill, extent, err);
		return true;
	}
	flip(fill, append(fill, extent), subextents);
	fill->nr_scattered += count_scattered(fill, extent, subextents);
	fill->slow |= why == DSTB_LOCK_FILL && zeroes_slowly(set, &entry);
	return false;
}

/* ---- zeroing ahead ---- */

/* Returns the written sectors of its column that lie right before @subextent, up to about @most. */
static u64 written_before(const struct dstb_map *map, u32 extent, u32 subextent, u64 most)
{
	u64 sectors = 0;

	for (; sectors < most; sectors += BIT_ULL(dstb_subextent_shift(&map->geo))) {
		if (!subextent && extent < dstb_journal_extents(&map->geo) + map->geo.columns)
			break;
		if (!subextent) {
			extent -= map->geo.columns;
			subextent = fls(dstb_all_subextents(&map->geo));
		}
		if (!(dstb_map_written(map, extent) & BIT(--subextent)))
			break;
	}
	return sectors;
}

/*
 * Adds the unwritten ones of @subextents, unless that must wait. Returns false if the batch is
 * full.
 */
bool dstb_fill_add_ahead(struct dstb_fill *fill, u32 extent, u32 subextents)
{
	struct dstb_node_set *set = fill->members->set;
	struct dstb_extent_locks *locks = extent_locks_of(fill);
	struct dstb_extent entry;
	u32 i = fill->background ? fill->nr : 0;

	while (i < fill->nr && fill->switches[i].extent != extent)
		i++;
	if (i == fill->nr) {
		dstb_map_get(&set->map, extent, &entry);
		if (!(subextents & ~entry.written) || entry.flags & DST_DISK_EXTENT_LOST ||
		    is_full(fill) || (!fill->slow && zeroes_slowly(set, &entry)) ||
		    check_holders(set, &entry, DSTB_LOCK_FILL) ||
		    (!fill->background && !dstb_fill_suits(fill, extent)) ||
		    !dstb_extent_trylock(locks, extent, DSTB_LOCK_FILL))
			return !is_full(fill);
		if (!dstb_extent_lock_is_idle(locks, extent)) {
			cancel_switch(fill, extent, 0);
			return true;
		}
		append(fill, extent);
	}
	flip(fill, i, subextents & ~fill->switches[i].to.written);
	return !is_full(fill);
}

/* Returns the sectors of each column that even a short stream gets ahead. */
static u64 least_ahead(struct dstb_node_set *set)
{
	const struct dstb_geometry *geo = &set->map.geo;

	if (!dstb_zeroes_take_no_room(set))
		return 0;
	return div_u64(min_t(u64, FREE_AHEAD, geo->capacity >> 4), geo->columns);
}

/*
 * A writer that has filled the subextents before those of element @i will probably go on. So half
 * as many of the next ones join the batch, in all columns.
 */
static void look_ahead(struct dstb_fill *fill, u32 i, u32 subextents, u64 least, u64 budget)
{
	const struct dstb_map *map = &fill->members->set->map;
	const struct dstb_geometry *geo = &map->geo;
	u32 extent = fill->switches[i].extent, shift = dstb_subextent_shift(geo);
	u64 run = written_before(map, extent, __ffs(subextents), 2 * MAX_AHEAD / geo->columns);
	u64 stripe = dstb_geometry_capacity(geo, extent - extent % geo->columns);
	u64 step = dstb_subextents_sectors(geo, 1) * geo->columns * dstb_holders_needed(geo);
	u64 most = div_u64(budget - min(budget, fill->sectors), geo->columns);
	u64 more = min(max(run / 2, least), most);
	struct dstb_span span;

	if (!run || (fill->slow && run * geo->columns < MIN_SLOW_RUN) || fill->sectors >= budget ||
	    extent < dstb_journal_extents(geo))
		return;
	dstb_span_init(&span, geo, stripe + __ffs(subextents) * step,
		       stripe + (fls(subextents) + (more >> shift)) * step);
	for (extent = span.first; extent < span.last && fill->sectors < budget; extent++)
		dstb_fill_add_ahead(fill, extent, dstb_span_subextents(&span, extent, false));
}

static void look_ahead_all(struct dstb_fill *fill)
{
	u64 budget = fill->sectors + min(fill->slow ? fill->slow_ahead : fill->ahead, MAX_AHEAD);
	u64 least = fill->slow ? 0 : least_ahead(fill->members->set);
	u32 wanted[DSTB_MAX_FILLS], i;

	memcpy(wanted, fill->subextents, sizeof(wanted));
	for (i = 0; i < fill->nr_wanted; i++)
		look_ahead(fill, i, wanted[i], least, budget);
}

/*
 * A command for zeroes may be as slow as a write. Zeroing ahead takes no longer than a commit,
 * unless a commit for each few MiB would cost a stream most of its rate.
 */
static void learn_speed(struct dstb_fill *fill, u64 zeroing_ns, u64 commit_ns)
{
	const struct dstb_extent *first = &fill->switches[0].to;
	u64 sectors = min_t(u64, fill->sectors, 16 * MAX_SECTORS), trip_ns = 0;
	const struct dstb_endpoint *ep;
	u32 i;

	/* More zeroes need no more round trips. */
	for (i = 0; i < first->nr; i++) {
		ep = fill->members->set->nodes[dstb_slot_node(first->slots[i])]->ep;
		trip_ns = max(trip_ns, READ_ONCE(ep->timing.best_trip_ns));
	}
	zeroing_ns -= min(zeroing_ns, trip_ns);
	commit_ns = clamp_t(u64, commit_ns, fill->slow ? SLOW_AHEAD_NS : AHEAD_NS, NSEC_PER_SEC);
	sectors = clamp_t(u64, div64_u64(sectors * commit_ns, zeroing_ns ?: 1), MIN_AHEAD,
			  max_t(u64, 4 * sectors, FREE_AHEAD));
	if (fill->slow)
		fill->slow_ahead = sectors;
	else
		WRITE_ONCE(fill->ahead, sectors);
}

static bool has_extent(const struct dstb_fill *worker, u32 extent)
{
	u32 i;

	/* Its extents are many, and in order. Those in between wait with them. */
	if (worker->background)
		return extent >= worker->switches->extent &&
		       extent <= worker->switches[worker->nr - 1].extent;
	for (i = 0; i < worker->nr; i++)
		if (worker->switches[i].extent == extent)
			return !test_bit_acquire(i, worker->released);
	return false;
}

/* Returns true if no batch worker has an extent, and it is locked for @why. */
static bool is_free_for(const struct dstb_fill *fill, u32 extent, enum dstb_lock_reason why)
{
	const struct dstb_fill *worker = dstb_batch_workers_of(fill)->all;
	u32 i;

	for (i = 0; i < DSTB_BATCH_WORKERS; i++)
		if (worker[i].why && has_extent(&worker[i], extent))
			return false;
	/* Only now: a batch worker may just have unlocked it. */
	return dstb_extent_lock_reason(extent_locks_of(fill), extent) == why;
}

/* Rotates the first extent of full batches, so that a sequential writer starves no other. */
static u32 first_extent(const struct dstb_fill *fill)
{
	struct dstb_extent_locks *locks = extent_locks_of(fill);
	u32 skip = fill->turn % max(READ_ONCE(locks->nr_busy), 1U), extent = 0;

	while (skip-- && dstb_extent_locks_next(locks, &extent))
		extent++;
	return extent;
}

/* Empties the batch of a batch worker. For the dispatcher. */
void dstb_fill_begin(struct dstb_fill *fill, bool background)
{
	fill->background = background;
	fill->nr = 0;
	fill->nr_wanted = 0;
	fill->nr_scattered = 0;
	fill->sectors = 0;
	fill->wanted = 0;
	fill->slow = false;
	bitmap_zero(fill->late, DSTB_MAX_NODES);
	bitmap_zero(fill->released, DSTB_MAX_FILLS);
	dstb_baseline_take(fill->members->sync, &fill->baseline);
}

/* Returns true if first-write data would save the batch its zeroes, or its writes the journal. */
static bool may_carry_data(const struct dstb_fill *fill)
{
	return !fill->background && (fill->slow || fill->members->path->coding);
}

/**
 * dstb_fill_collect() - make a batch
 * @fill:	a batch worker without one
 * @why:	it takes the extents that are locked for this reason
 * @must_wait:	returns true for those that it must leave alone; may be NULL
 *
 * Context: the dispatcher.
 * Return: true if there is one. dstb_fill_run() must follow.
 */
bool dstb_fill_collect(struct dstb_fill *fill, enum dstb_lock_reason why,
		       bool (*must_wait)(struct dstb_fill *fill, u32 extent))
{
	struct dstb_extent_locks *locks = extent_locks_of(fill);
	u32 first = first_extent(fill), extent;
	bool unlocked = false;

	dstb_fill_begin(fill, false);
	for (extent = first; dstb_extent_locks_next(locks, &extent); extent++)
		if (is_free_for(fill, extent, why) && !(must_wait && must_wait(fill, extent)))
			unlocked |= try_add(fill, extent, why);
	for (extent = 0; dstb_extent_locks_next(locks, &extent) && extent < first; extent++)
		if (is_free_for(fill, extent, why) && !(must_wait && must_wait(fill, extent)))
			unlocked |= try_add(fill, extent, why);
	if (fill->nr)
		fill->turn = takes_no_more(fill, why) ? fill->turn + fill->nr : 0;
	fill->nr_wanted = fill->nr;
	fill->wanted = fill->sectors;
	/* If many writes wait, they bring their own data. */
	if (why == DSTB_LOCK_FILL && !fill->singly && !(may_carry_data(fill) && fill->plenty))
		look_ahead_all(fill);
	if (unlocked)
		dstb_io_kick_held(fill->members->path);
	fill->why = fill->nr ? why : DSTB_LOCK_NONE;
	return fill->nr;
}

/* ---- running a batch ---- */

/* Returns true if a holder has failed to store the bits. Then they must go to the other nodes. */
static bool lacks_bits(const struct dstb_fill *fill, const struct dstb_switch *s)
{
	const struct dstb_write_intent *wi = fill->members->wi;
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < s->to.nr; i++) {
		node = wi->set->nodes[dstb_slot_node(s->to.slots[i])];
		if (dstb_node_is_awaited(node) &&
		    !dstb_bitmap_is_on(node, dstb_extent_region(wi, s->extent)))
			return true;
	}
	return false;
}

/*
 * When a prompt batch meets late @nodes, it unlocks the extents that these nodes do not hold. Their
 * writes ask for another batch, unless they are switched already. A batch with first-write data
 * can't be divided.
 */
static void deadline_missed(struct dstb_deadline *deadline, const unsigned long *nodes)
{
	struct dstb_fill *fill = container_of(deadline, struct dstb_fill, deadline);
	struct dstb_switch *s = fill->switches;
	u32 i;

	for_each_set_bit(i, nodes, DSTB_MAX_NODES)
		set_bit(i, fill->late);
	if (!fill->prompt || bitmap_empty(nodes, DSTB_MAX_NODES))
		return;
	for (i = 0; i < fill->nr && !fill->payload; i++, s++) {
		if (s->err || has_holder_in(&s->to, nodes) || lacks_bits(fill, s))
			continue;
		s->err = -ECANCELED;
		cancel_switch(fill, s->extent, 0);
		smp_mb__before_atomic(); /* unlock the extent first: pairs with has_extent() */
		set_bit(i, fill->released);
	}
	WRITE_ONCE(fill->prompt, false);
	dstb_io_kick_held(fill->members->path);
	dstb_meta_now(&extent_locks_of(fill)->work);
}

static void switch_fn(void *arg)
{
	struct dstb_fill *fill = arg;
	struct dstb_parity *parity = fill->members->path->parity;
	struct dstb_switch *s;
	u32 i;

	for (s = fill->switches; s < fill->switches + fill->nr; s++) {
		s->to.flags = dstb_map_flags(&fill->members->set->map, s->extent);
		if (parity && !s->to.written)
			s->to.flags &= ~(DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS);
	}
	if (fill->why == DSTB_LOCK_TRIM)
		dstb_journal_note_discard(parity);
	else if (dstb_journal_has_discarded(parity))
		dstb_description_note_tail(fill->members);
	fill->committed = dstb_switch_all(&fill->switching);
	if (fill->why == DSTB_LOCK_TRIM)
		dstb_erase_allow_discards(&fill->erase);
	/* A commit that fails has waited for all nodes. So the next one may unlock the extents. */
	for (i = 0, s = fill->switches; i < fill->nr; i++, s++)
		if (fill->why == DSTB_LOCK_FILL && !fill->committed && !s->err)
			dstb_extent_lock_set(extent_locks_of(fill), s->extent, DSTB_LOCK_SWITCHED,
					     false);
}

/* Switches the batch, and unlocks the extents that fail. Returns true if none has failed. */
static bool switch_batch(struct dstb_fill *fill)
{
	bool none = true;
	u32 i;

	dstb_switch_prepare(&fill->switching);
	dstb_meta_call(fill->members->set->meta_wq, switch_fn, fill);
	for (i = 0; i < fill->nr; i++) {
		if (!fill->switches[i].err || (!fill->background && test_bit(i, fill->released)))
			continue;
		cancel_switch(fill, fill->switches[i].extent,
			      i < fill->nr_wanted ? fill->switches[i].err : 0);
		none = false;
	}
	if (!none)
		dstb_io_kick_held(fill->members->path);
	return none;
}

static void unlock_switched(struct dstb_fill *fill)
{
	struct dstb_switch *s;

	dstb_switch_wait_for_holders(&fill->switching);
	for (s = fill->switches; s < fill->switches + fill->nr; s++)
		if (!s->err)
			dstb_extent_lock_set(extent_locks_of(fill), s->extent, DSTB_LOCK_NONE,
					     false);
}

/* Returns true if the writes that the batch has carried may be acknowledged. */
static bool has_enough_copies(const struct dstb_fill *fill)
{
	u32 i;

	for (i = 0; i < fill->nr; i++)
		if (dstb_nodes_access(fill->members->set, fill->switches[i].extent, true))
			return false;
	return true;
}

/*
 * An error of a disk counts for all its subextents in the batch. A write must not fail for those of
 * other extents, or for zeroes ahead. So a larger batch that fails is repeated, one extent at a
 * time.
 */
static void attribute_errors(struct dstb_fill *fill, bool alone)
{
	const struct dstb_geometry *geo = extent_locks_of(fill)->geo;
	struct dstb_switch *s;
	u64 address;
	u32 left;

	fill->singly = false;
	for (s = fill->switches; s < fill->switches + fill->nr; s++) {
		fill->singly |= s->err == -EIO;
		if (s->err == -EIO && !alone)
			s->err = -ECANCELED;
	}
	s = fill->switches;
	if (s->err != -EIO || dstb_nodes_write_error(fill->members->set) == BLK_STS_NOSPC ||
	    s->extent < dstb_journal_extents(geo))
		return;
	for (left = fill->subextents[0]; left; left &= left - 1) {
		address = dstb_subextent_address(geo, s->extent, __ffs(left));
		dstb_failures_add(&fill->members->wi->damage->failures[WRITE],
				  dstb_failure_at(geo, address, 0),
				  dstb_subextents_sectors(geo, 1) * dstb_holders_needed(geo));
	}
}

/* Consecutive extents have consecutive pages in the table, which share a write. */
static bool store_sums(struct dstb_fill *fill)
{
	const struct dstb_switch *s = fill->switches, *end = s + fill->nr;
	u32 nr;

	for (; s < end; s += nr) {
		for (nr = 1; s + nr < end && s[nr].extent == s->extent + nr;)
			nr++;
		if (!dstb_sums_store_extents(fill->members->wi->sums, s->extent, nr))
			return false;
	}
	return true;
}

/* The sums change before the data, so that no export forgets the zeroes too early (C18). */
static void sum_batch(struct dstb_fill *fill)
{
	const struct dstb_geometry *geo = extent_locks_of(fill)->geo;
	struct dstb_sums *sums = fill->members->wi->sums;
	u32 extent, shard, left, i;

	for (i = 0; sums->on && i < fill->nr; i++) {
		extent = fill->switches[i].extent;
		for (left = fill->switches[i].err ? 0 : fill->subextents[i]; left; left &= left - 1)
			for (shard = 0; shard < dstb_nr_shards(geo); shard++)
				dstb_sums_set(sums,
					      dstb_subextent_address(geo, extent, __ffs(left)),
					      shard, dstb_subextents_sectors(geo, 1),
					      dstb_first_write_data_find(fill->payload, extent,
									 __ffs(left), shard));
	}
	/*
	 * No write waits for this batch. Its bits would only lengthen the resync after a crash. But
	 * several holders need those anyway.
	 */
	fill->switching.has_sums = fill->background && sums->on && fill->switches->to.nr == 1 &&
				   store_sums(fill);
}

static void fill_batch(struct dstb_fill *fill)
{
	int err = dstb_journal_settle(fill->members->path->parity);
	u64 began, zeroed;
	bool all;
	u32 i;

	for (i = 0; i < fill->nr; i++)
		fill->switches[i].err = err;
	fill->payload = may_carry_data(fill) ? dstb_first_write_data_load(fill) : NULL;
	sum_batch(fill);
	began = ktime_get_ns();
	WRITE_ONCE(fill->zeroing, jiffies ?: 1);
	dstb_erase_batch(fill, REQ_OP_WRITE_ZEROES);
	WRITE_ONCE(fill->zeroing, 0);
	zeroed = ktime_get_ns();
	attribute_errors(fill, fill->nr == 1 && fill->sectors == fill->wanted);
	all = switch_batch(fill);
	fill->plenty = may_carry_data(fill) && dstb_first_write_data_is_plenty(fill);
	if (fill->committed)
		unlock_switched(fill);
	if (!fill->payload)
		learn_speed(fill, zeroed - began, ktime_get_ns() - zeroed);
	dstb_first_write_data_end(fill->payload, all && fill->committed && has_enough_copies(fill));
	dstb_io_kick_held(fill->members->path);
}

/*
 * The commit unlocks the extents. They stay locked shared until their discards end, so that no move
 * gives their slots away before.
 */
static void trim_batch(struct dstb_fill *fill)
{
	u32 i;

	for (i = 0; i < fill->nr; i++)
		dstb_extent_add_user(extent_locks_of(fill), fill->switches[i].extent);
	switch_batch(fill);
	if (fill->committed)
		dstb_erase_batch(fill, REQ_OP_DISCARD);
	for (i = 0; i < fill->nr; i++)
		dstb_extent_unlock_shared(extent_locks_of(fill), fill->switches[i].extent);
}

/* Carries out the batch of a batch worker. Sleeps. */
void dstb_fill_run(struct dstb_fill *fill)
{
	fill->switching = (struct dstb_switching) {
		.members = fill->members, .baseline = &fill->baseline,
		.all = fill->switches, .nr = fill->nr, .mios = fill->erase.mios,
		.deadline = fill->why == DSTB_LOCK_FILL ? &fill->deadline : NULL,
	};
	if (fill->why == DSTB_LOCK_FILL)
		fill_batch(fill);
	else
		trim_batch(fill);
}

/* Lets requests ask again for the switches that were not possible, if they may be now. */
void dstb_fill_resume_postponed(struct dstb_fill *fill)
{
	struct dstb_node_set *set = fill->members->set;
	struct dstb_extent_locks *locks = extent_locks_of(fill);
	struct dstb_extent entry;
	bool any = false;
	u32 extent;

	for (extent = 0; dstb_extent_locks_next(locks, &extent); extent++) {
		if (!(dstb_extent_lock_state(locks, extent) & DSTB_LOCK_POSTPONED))
			continue;
		/* A move may change the entry, because the extent is not locked. */
		scoped_guard(spinlock_irq, &set->lock)
			dstb_map_get(&set->map, extent, &entry);
		if (check_holders(set, &entry, DSTB_LOCK_FILL) == -EAGAIN)
			continue;
		dstb_extent_lock_resume(locks, extent);
		any = true;
	}
	if (any)
		dstb_io_kick_held(fill->members->path);
}

/* Returns the size of the arrays of a batch worker for so many extents. */
size_t dstb_fill_bytes(u32 room)
{
	return room * (sizeof(struct dstb_switch) + 2 * sizeof(u32));
}

/* Prepares a batch worker for so many extents. @arrays has dstb_fill_bytes(), and is zeroed. */
void dstb_fill_init(struct dstb_fill *fill, struct dstb_members *members, u32 room, void *arrays)
{
	fill->members = members;
	fill->ahead = MIN_AHEAD;
	fill->slow_ahead = MIN_AHEAD;
	fill->deadline.missed = deadline_missed;
	fill->erase.set = members->set;
	fill->room = room;
	fill->switches = arrays;
	fill->subextents = (u32 *)(fill->switches + room);
	fill->left = fill->subextents + room;
}
