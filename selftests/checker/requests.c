// SPDX-License-Identifier: GPL-2.0
/* The steps of the checker's world that model requests, the bitmap and the resync. */
#include "model.h"

void flush(struct world *w, struct host *h, u8 set)
{
	for_each_member(h) {
		if (!(set & BIT(i)))
			continue;
		for_each_extent()
			disk_of(w, h, i)->slots[e].stable = disk_of(w, h, i)->slots[e].data;
		h->unflushed &= ~BIT(h->disks[i]);
	}
}

void store_data(struct world *w, struct host *h, struct entry entry, u32 i, SLOT_DATA data)
{
	slot_of(w, h, entry, i)->data = data;
	h->unflushed |= BIT(h->disks[i]);
	if (is_write_behind(h, i))
		w->backlog.unsettled[slot_index(entry, i)] = h->core.bitmap_epoch + 1;
}

static void skip(struct world *w, struct host *h, u32 i)
{
	note_skipped(w, h, BIT(i));
	dstb_core_skip(&h->core, i);
}

/* ---- the bitmap ---- */

void store_bits(struct world *w, struct host *h, u8 set)
{
	for_each_member(h) {
		if (!(set & BIT(i)))
			continue;
		disk_of(w, h, i)->bits = h->bits;
		disk_of(w, h, i)->label.bitmap_seq = dstb_core_next_bitmap_seq(&h->core, i);
		dstb_core_bitmap_seq_stored(&h->core, i, disk_of(w, h, i)->label.bitmap_seq);
	}
}

/*
 * Begins to write the bitmap to the members in @set, with these bits, too. After some quiet seconds
 * that begins a bitmap epoch, and goes to all members. Here these can only lie before the first
 * step.
 */
void begin_marking(struct host *h, u8 bits, u8 set)
{
	bool was_quiet = !(config.kinds & BIT(RECENT)) && !h->core.bitmap_epoch;

	h->setting |= bits & ~h->bits;
	h->bits |= bits;
	h->marking |= READY(h) & set;
	if ((was_quiet || !(READY(h) & ~set)) && dstb_core_next_bitmap_epoch(&h->core))
		h->marking = READY(h);
}

bool mark_member(struct world *w, struct host *h, u32 i)
{
	if (!(h->marking & BIT(i)) || !(READY(h) & ~dead_members(w, h) & BIT(i)))
		return false;
	h->marking &= ~BIT(i);
	store_bits(w, h, BIT(i));
	return true;
}

/* Only its holders keep a bit set. The pass needs two bitmap epochs. */
bool clear_bit(struct world *w, struct host *h, u32 e)
{
	DSTB_COUNTER bitmap_epoch = h->core.bitmap_epoch;

	if (PARITY && keeps_bit(h, e))
		return false;
	if (!(h->bits & ~h->unclean & BIT(e)) || is_writing(h, e) || h->lacks[e] || h->marking ||
	    holders(h, e) & ~READY(h) || READY(h) & dead_members(w, h) || !is_settled(w, h, e) ||
	    !dstb_core_may_clear_bits(&h->core, &layout_of(h)->extents[e]))
		return false;
	flush(w, h, READY(h));
	for (u32 step = 0; step < 3; step++) {
		dstb_core_next_bitmap_epoch(&h->core);
		if (dstb_core_epoch_expired(&h->core, bitmap_epoch))
			h->bits &= ~BIT(e);
		store_bits(w, h, READY(h));
		if (!(h->bits & BIT(e)))
			break;
	}
	h->has[e] = 0;
	return !(h->bits & BIT(e));
}

/* The bit stays for a node that is away. The others stop counting the extent as missed. */
bool forget(struct world *w, struct host *h, u32 e)
{
	struct dstb_core before = h->core;
	u8 has = h->has[e];

	if ((config.mirror && h->nodes < 3) || !(h->bits & ~h->unclean & BIT(e)) ||
	    is_writing(h, e) || READY(h) != WRITTEN(h) || READY(h) == ALL(h) ||
	    READY(h) & dead_members(w, h) || h->marking)
		return false;
	flush(w, h, READY(h));
	dstb_core_next_bitmap_epoch(&h->core);
	store_bits(w, h, READY(h));
	for_each_member(h)
		if (READY(h) & ~h->lacks[e] & ~WRITE_BEHIND_COPIES(h) & BIT(i) &&
		    h->core.members[i].bitmap_seq > before.members[i].bitmap_seq)
			h->has[e] |= BIT(h->disks[i]);
	return h->has[e] != has;
}

/* ---- the resync. Moves run in its worker ---- */

static bool copy_region(struct world *w, struct host *h, u32 e, u8 to)
{
	u8 from = first_of(sources(h, e));
	struct entry entry = entry_of(h, e);
	struct slot source;

	if (!from || to & ~READY(h) || (from | to) & dead_members(w, h) ||
	    !may_access(h, e, false) ||
	    (h->unclean & BIT(e) && !dstb_core_may_equalize(&h->core)))
		return false;
	source = *slot_of(w, h, entry, __builtin_ctz(from));
	for_each_member(h) {
		if (to & ~from & BIT(i)) {
			store_data(w, h, entry, i, source.data);
			slot_of(w, h, entry, i)->acked = source.acked;
		}
		if (h->unclean & BIT(e) && entry.holders & BIT(i))
			skip(w, h, i);
	}
	return true;
}

bool resync(struct world *w, struct host *h, u32 e)
{
	u8 to = receivers(h, e) & (h->unclean & BIT(e) ? ALL(h) : h->lacks[e] & READY(h));

	if (!to || is_writing(h, e) || is_extent_locked(h, e) || h->move.stage)
		return false;
	if (PARITY && !entry_of(h, e).unwritten)
		return resync_stripe(w, h, e, to);
	if (!entry_of(h, e).unwritten && !copy_region(w, h, e, to))
		return false;
	if (h->unclean & BIT(e))
		h->has[e] = 0;
	h->lacks[e] &= ~to;
	h->unclean &= ~BIT(e);
	return true;
}

bool end_resync(struct world *w, struct host *h, u32 i)
{
	u16 marks = h->core.members[i].marks;

	if ((lacking(h) | dead_members(w, h)) & BIT(i) || h->move.stage ||
	    (!dstb_core_synced(&h->core, i) && marks == h->core.members[i].marks))
		return false;
	disk_of(w, h, i)->mixed = false;
	if (PARITY)
		clear_blank(h, i);
	flush(w, h, BIT(i));
	return true;
}

/* ---- requests ---- */

/* From now on, a read may return @value. */
void begin_request(struct world *w, u32 e, u8 value)
{
	if (PARITY) {
		if (e == ROW)
			allow_value(w, value);
		return;
	}
	w->readable[e] |= BIT(value);
	w->flushed[e] |= BIT(value);
}

/* The order of two requests that overlap in time is open. A repeated write has had its turn. */
void add_overlapping(struct world *w, struct host *h, u32 e)
{
	struct host *other = other_host(w, h);

	if (is_writing(other, e) && !is_forwarding())
		w->readable[e] |= BIT(other->write);
	if (is_discarding(other, e))
		w->readable[e] |= BIT(ZEROES);
}

bool begin_write(struct world *w, struct host *h, u32 e)
{
	/* A write to an extent with one holder sets no bit. */
	bool marks = are_several(holders(h, e)) && !(h->bits & BIT(e));

	if (h->write || (w->writes == config.writes && !w->pending) || (is_forwarding() && e) ||
	    is_extent_locked(h, e) || entry_of(h, e).unwritten || !dstb_core_has_quorum(&h->core) ||
	    !(READY(h) & ((IN_SYNC(h) & holders(h, e)) | last_holders(h, e))) || holds_writes(h) ||
	    !may_access(h, e, true) || (marks && is_busy(h) && !(config.kinds & BIT(LATE))))
		return false;
	h->write = w->pending ?: ++w->writes;
	h->extent = e;
	if (is_forwarding()) {
		w->pending = h->write;
		other_host(w, h)->orphan = other_host(w, h)->write != 0;
	}
	if (are_several(holders(h, e)))
		h->has[e] = 0;
	begin_request(w, e, h->write);
	if (marks)
		begin_marking(h, BIT(e), holders(h, e));
	h->todo = receivers(h, e);
	return true;
}

/* The data may follow its bit. Each member stores the bit first, whatever the others have. */
bool write_leg(struct world *w, struct host *h, u32 i)
{
	if (h->setting & BIT(h->extent) && h->marking & BIT(i))
		return false;
	if (!(h->todo & READY(h) & ~dead_members(w, h) & BIT(i)))
		return false;
	h->todo &= ~BIT(i);
	store_data(w, h, entry_of(h, h->extent), i, data_of(h->extent, h->write));
	flush(w, h, is_forwarding() ? BIT(i) : 0);
	h->done |= BIT(i);
	h->cached |= config.mirror ? 0 : BIT(h->extent);
	return true;
}

static void acknowledge(struct world *w, struct host *h, u32 e)
{
	bool counts = !h->orphan && !(h->given_up & BIT(e));

	if (counts)
		w->readable[e] &= -BIT(h->write);
	if (counts && w->discards[e] < h->write)
		w->readable[e] &= ~BIT(ZEROES);
	add_overlapping(w, h, e);
	if (is_forwarding() && !h->orphan)
		w->flushed[e] = w->readable[e];
	h->acked |= BIT(h->write);
	for_each_member(h) {
		if (h->done & READY(h) & BIT(i))
			slot_of(w, h, entry_of(h, e), i)->acked |= BIT(h->write);
		if (holders(h, e) & ~h->done & BIT(i))
			skip(w, h, i);
	}
}

bool end_write(struct world *w, struct host *h, u32 unused)
{
	u32 e = h->extent;

	if (!h->write || h->todo || h->setting & BIT(e))
		return false;
	/* The module starts such a write again, which is the same as another write. */
	h->failed |= !may_access(h, e, true) || last_holders(h, e) & ~h->done;
	h->failed |= !!(receivers(h, e) &
			~(h->lacks[e] | IN_SYNC(h) | WRITE_BEHIND_COPIES(h) | h->done));
	if (!h->failed && holders(h, e) & MARKED(h, RECORDED) & ~(h->done & IN_SYNC(h)))
		return false;
	if (h->failed)
		h->unclean |= h->bits & BIT(e);
	else
		acknowledge(w, h, e);
	if (h->move.extent == e)
		h->move.filled = 0;
	w->pending = h->orphan ? w->pending : 0;
	h->orphan = false;
	h->write = 0;
	h->extent = 0;
	h->done = 0;
	h->failed = false;
	return true;
}

bool flush_volume(struct world *w, struct host *h, u32 unused)
{
	if (!(config.kinds & BIT(POWER)) || h->write || !dstb_core_has_quorum(&h->core) ||
	    (WRITTEN(h) | MARKED(h, RECORDED)) & ~READY(h) || other_host(w, h)->core.term ||
	    READY(h) & dead_members(w, h))
		return false;
	for_each_extent()
		for_each_member(h)
			if (h->cached & BIT(e) && last_holders(h, e) & ~READY(h) & BIT(i) &&
			    (h->unflushed & BIT(h->disks[i]) ||
			     h->core.members[i].data_risk == DSTB_DATA_RISK_CACHE_LOST))
				return false;
	h->cached = 0;
	for_each_member(h)
		if (ALL(h) & ~READY(h) & BIT(i) && h->unflushed & BIT(h->disks[i]))
			skip(w, h, i);
	flush(w, h, READY(h));
	memcpy(w->flushed, w->readable, sizeof(w->flushed));
	return true;
}

/*
 * Once a value was read from equal copies, no other one may come back. A read only makes the checks
 * stricter, so it is not a step: a machine reads whenever it can.
 */
void read_block(struct world *w, struct host *h, u32 e)
{
	const struct host *other = other_host(w, h);

	if (!h->started || is_stopping(h) || !h->lease || is_extent_locked(h, e) ||
	    is_writing(h, e) || is_writing(other, e) || is_discarding(other, e) ||
	    entry_of(h, e).lost || h->given_up & BIT(e))
		return;
	if (entry_of(h, e).unwritten)
		w->readable[e] &= BIT(ZEROES);
	else if (!(h->unclean & BIT(e)) && sources(h, e) && may_access(h, e, false))
		w->readable[e] &= BIT(value_on(w, h, e, __builtin_ctz(sources(h, e))));
}

/* Lets requests follow the members that have left or returned. */
void settle_requests(struct host *h)
{
	u8 written = WRITTEN(h), legs = h->write ? holders(h, h->extent) : 0;

	for_each_extent()
		h->lacks[e] &= written & holders(h, e);
	h->marking &= READY(h);
	h->todo &= written;
	for_each_extent()
		if (!(h->marking & holders(h, e)))
			h->setting &= ~BIT(e);
	/* A copy that has returned in sync gets the write, too. */
	if (!(h->setting & BIT(h->extent)))
		h->todo |= IN_SYNC(h) & legs & ~h->done;
}
