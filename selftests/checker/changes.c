// SPDX-License-Identifier: GPL-2.0
/*
 * The steps of the checker's world that change an entry of the map: moves, first writes and
 * discards. The policy may ask for any holders. kmod/recovery/switch.c decides.
 */
#include "model.h"

static void end_change(struct change *change)
{
	memset(change, 0, sizeof(*change));
}

static void begin_change(struct host *h, struct change *change, u32 e, struct entry to)
{
	*change = (struct change) { FILLING, e, to, holders(h, e), entry_of(h, e).shards };
}

static bool may_switch(const struct host *h, const struct change *change)
{
	struct dstb_extent from = extent_of(entry_of(h, change->extent));
	struct dstb_extent to = extent_of(change->to);

	if (h->unclean & BIT(change->extent) && from.written && to.written)
		return false;
	return dstb_core_may_switch(&h->core) && dstb_core_may_switch_extent(&h->core, &from, &to);
}

/*
 * Locks the extent, and flushes the holders if the extent will have data. Except for a
 * discard, then begins to write the bitmap.
 */
static bool prepare(struct world *w, struct host *h, struct change *change)
{
	struct dstb_extent from = extent_of(entry_of(h, change->extent));
	struct dstb_extent to = extent_of(change->to);
	u8 bits = !!dstb_core_switch_needs_bits(&h->core, &from, &to) << change->extent;
	u8 next_holders = change->to.holders & WRITTEN(h) &
			  (~change->from | receivers(h, change->extent));

	if (is_writing(h, change->extent) || !may_switch(h, change))
		return false;
	change->stage = PREPARED;
	if (is_discarding(h, change->extent))
		return true;
	if (!change->to.unwritten) {
		flush(w, h, next_holders & ~change->from);
		flush(w, h, next_holders & change->from);
	}
	if (bits)
		h->has[change->extent] = 0;
	begin_marking(h, bits, change->from | change->to.holders);
	return can_reach(w, h, next_holders);
}

/* Returns a bit for the value that a read of extent @e gets from a disk, or 0. */
u8 first_value(const struct world *w, const struct host *h, u32 e)
{
	if (PARITY || !sources(h, e) || entry_of(h, e).unwritten)
		return 0;
	return BIT(value_on(w, h, e, __builtin_ctz(sources(h, e))));
}

bool switch_map(struct world *w, struct host *h, u32 unused)
{
	struct change *change = h->move.stage == PREPARED ? &h->move : &h->flip;
	struct entry map[EXTENTS];
	struct dstb_extent from, to;
	bool concerned[DISKS] = {};
	u8 before, bits;

	if (change->stage != PREPARED || h->round ||
	    h->marking & (change->from | change->to.holders))
		return false;
	if (!may_switch(h, change)) {
		end_change(change);
		return true;
	}
	before = first_value(w, h, change->extent);
	memcpy(map, layout_of(h)->entries, sizeof(map));
	from = extent_of(map[change->extent]);
	to = extent_of(change->to);
	/* The bit may have been cleared while the holders stored their bitmap sequence numbers. */
	bits = !!dstb_core_switch_needs_bits(&h->core, &from, &to) << change->extent;
	if (bits)
		h->has[change->extent] = 0;
	change->remarks = !!(bits & ~h->bits);
	if (change->remarks) {
		begin_marking(h, bits, change->from | change->to.holders);
		return true;
	}
	if (PARITY && !store_stripes_for_switch(w, h, change->extent, change->to))
		return false;
	change->to.erased = to.written ? map[change->extent].erased : 0;
	map[change->extent] = change->to;
	if (!from.written && to.written)
		note_skipped(w, h, change->from);
	dstb_core_switch_extent(&h->core, &from, &to, concerned);
	h->core.map = &layout_with(map)->map;
	dstb_core_new_switch(&h->core, concerned);
	if (are_several(before | first_value(w, h, change->extent)))
		broken("R3: a move changes what a read returns");
	change->stage = SWITCHED;
	change->linked = 0;
	change->filled = 0;
	if (change == &h->move) {
		h->moved = h->move;
		end_change(&h->move);
	}
	/* A first write or a discard counts as a write to an extent that is being moved. */
	if (h->move.stage == FILLING && h->move.extent == change->extent)
		h->move.filled = 0;
	return true;
}

/* ---- moves ---- */

static void spoil(struct slot *slot)
{
	slot->data = GARBAGE;
	slot->stable = GARBAGE;
}

/* A new holder takes its lowest free slot, which soon has a part of the data: garbage. */
bool begin_move(struct world *w, struct host *h, u32 which)
{
	u32 e = which >> DISKS, wanted = which % BIT(DISKS);
	struct entry to, other;
	u8 fresh;

	if (e >= config.extents || !wanted || wanted & ~ALL(h) || wanted == holders(h, e) ||
	    holds_writes(h))
		return false;
	to = entry_of(h, e);
	other = entry_of(h, !e);
	fresh = wanted & ~to.holders;
	to.holders = wanted;
	to.upper = (to.upper & wanted) | (fresh & other.holders & ~other.upper);
	if (PARITY && (is_replaying(h) || !deal_shards(entry_of(h, e), &to)))
		return false;
	for_each_member(h) {
		if (!(fresh & BIT(i)))
			continue;
		if (!dstb_core_may_fill(&h->core, i))
			return false;
		spoil(slot_of(w, h, to, i));
	}
	w->moves++;
	begin_change(h, &h->move, e, to);
	/* Parity refuses most sets of holders. To begin such moves would only add states. */
	return !PARITY || may_switch(h, &h->move);
}

bool copy_extent(struct world *w, struct host *h, u32 unused)
{
	struct change *move = &h->move;
	u8 to = move->to.holders & ~move->from, from = first_of(sources(h, move->extent));
	struct slot source;

	if (move->stage != FILLING || move->filled == to || !can_reach(w, h, from | to) ||
	    (!PARITY && !from && !entry_of(h, move->extent).unwritten))
		return false;
	if (PARITY && !entry_of(h, move->extent).unwritten) {
		enum progress progress = rebuild(w, h, move->extent, move->to, to);

		move->filled = progress == DONE ? to : 0;
		return progress != WAITS;
	}
	move->filled = to;
	source = *slot_of(w, h, entry_of(h, move->extent), __builtin_ctz(from ?: move->from));
	for_each_member(h) {
		if (!(to & BIT(i)))
			continue;
		if (!entry_of(h, move->extent).unwritten)
			store_data(w, h, move->to, i, source.data);
		slot_of(w, h, move->to, i)->acked = source.acked;
	}
	return true;
}

/* Copying the rest while the extent is locked is the same as copying just before it is locked. */
bool prepare_move(struct world *w, struct host *h, u32 unused)
{
	struct change *move = &h->move;

	if (move->stage != FILLING || is_extent_locked(h, move->extent) ||
	    move->to.holders & ~move->from & ~move->filled)
		return false;
	move->to.unwritten = entry_of(h, move->extent).unwritten;
	return prepare(w, h, move);
}

bool cancel_move(struct world *w, struct host *h, u32 unused)
{
	if (h->move.stage != FILLING)
		return false;
	end_change(&h->move);
	return true;
}

/* ---- first writes and discards ---- */

static bool begin_flip(struct world *w, struct host *h, u32 e, bool unwritten)
{
	struct entry to = entry_of(h, e);

	if (w->writes == config.writes || h->flip.stage || is_extent_locked(h, e) ||
	    to.unwritten == unwritten || to.lost || !dstb_core_has_quorum(&h->core) ||
	    !may_access(h, e, true) || holds_writes(h))
		return false;
	if (PARITY && (!is_journal_idle(h) || (unwritten && e == JOURNAL)))
		return false;
	to.unwritten = unwritten;
	begin_change(h, &h->flip, e, to);
	return true;
}

/* The write itself is an ordinary one, after the extent is unlocked. */
bool zero_extent(struct world *w, struct host *h, u32 e)
{
	if (!begin_flip(w, h, e, false))
		return false;
	h->flip.filled = receivers(h, e);
	for_each_member(h)
		if (h->flip.filled & BIT(i))
			store_data(w, h, h->flip.to, i, filling(h->flip.to, e, i, ZEROES));
	return can_reach(w, h, h->flip.filled);
}

bool prepare_first_write(struct world *w, struct host *h, u32 unused)
{
	return h->flip.stage == FILLING && prepare(w, h, &h->flip);
}

bool begin_discard(struct world *w, struct host *h, u32 e)
{
	if (!(config.kinds & BIT(DISCARD)) || !begin_flip(w, h, e, true))
		return false;
	h->flip.number = ++w->writes;
	w->discards[e] = w->writes;
	begin_request(w, e, ZEROES);
	return prepare(w, h, &h->flip);
}

/* The discard goes to the disks, which may return anything afterwards. Then it is acknowledged. */
static void end_discard(struct world *w, struct host *h, u32 e)
{
	for_each_member(h)
		if (holders(h, e) & BIT(i) && dstb_core_may_discard(&h->core, i))
			spoil(slot_of(w, h, entry_of(h, e), i));
	w->readable[e] &= -BIT(h->flip.number);
	if (PARITY)
		w->readable[!e] &= -BIT(h->flip.number);
	else
		add_overlapping(w, h, e);
}

/* ---- all of them ---- */

/* A member has lost its cache. */
void cancel_changes(struct host *h)
{
	end_change(&h->move);
	if (h->flip.stage != SWITCHED && !h->flip.to.unwritten)
		end_change(&h->flip);
}

/* Returns true if a first write waits for a holder to store its map. */
static bool awaits_holder(struct world *w, struct host *h, u32 e)
{
	for_each_member(h)
		if (holders(h, e) & BIT(i) && !entry_of(h, e).unwritten &&
		    layout_by_id(disk_of(w, h, i)->layout)->entries[e].unwritten &&
		    dstb_core_is_storing(&h->core, i, h->core.record.gen))
			return true;
	return false;
}

static void settle_change(struct world *w, struct host *h, struct change *change)
{
	u8 linked = copies(h, DSTB_LINK_UP, DSTB_DATA_OUTDATED, 0);

	if (change->stage == SWITCHED) {
		if (h->core.phase == DSTB_COMMITTED && !awaits_holder(w, h, change->extent))
			end_change(change);
	} else if (change->linked & ~linked) {
		end_change(change);
	} else {
		change->linked = linked & (change->from | change->to.holders);
	}
}

void settle_changes(struct world *w, struct host *h)
{
	struct change *flip = &h->flip;

	if (!is_changing(h))
		return;
	if (flip->stage == SWITCHED && flip->to.unwritten && h->core.phase == DSTB_COMMITTED)
		end_discard(w, h, flip->extent);
	/* A holder that has joined since has not got the zeroes. */
	if (flip->stage && flip->stage != SWITCHED && !flip->to.unwritten &&
	    receivers(h, flip->extent) & ~flip->filled)
		end_change(flip);
	settle_change(w, h, &h->move);
	settle_change(w, h, &h->moved);
	settle_change(w, h, flip);
}
