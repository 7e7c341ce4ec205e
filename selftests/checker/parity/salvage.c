// SPDX-License-Identifier: GPL-2.0
/* A recovery in the worlds with parity. kmod/recovery/rescue_parity.c decides. */
#include "model.h"

struct scan {
	struct dstb_stale_copies stale;
	u8 bits;
};

static u32 find_unmarked(const struct dstb_stale_copies *stale, u32 extent)
{
	return ((const struct scan *)stale)->bits & BIT(extent) ? 0 : ~0U;
}

/* The journal has bad sectors. */
void spoil_journal(struct host *h)
{
	if (h->journal.phase == SCANNING)
		h->journal.phase = UNREADABLE;
}

/* Returns the shards of the row that are there, and are known to be current. */
static u8 find_current(const struct world *w, const struct host *h, const struct scan *scan)
{
	u8 set = holders(h, ROW) & LINKED_COPIES(h), shards;

	for_each_member(h)
		set &= ~((h->core.members[i].data_risk == DSTB_DATA_RISK_INVALID) << i);
	if (!(set & IN_SYNC(h)))
		return 0;
	if (scan->bits & BIT(ROW))
		set &= IN_SYNC(h) | unmissed_holders(w, h, ROW);
	shards = shards_in(entry_of(h, ROW), set) & ~entry_of(h, ROW).erased;
	if (!scan->stale.replay || !(scan->bits & BIT(ROW)) ||
	    (scan->stale.replay == DSTB_REPLAY_DUE &&
	     are_enough(entry_of(h, JOURNAL), IN_SYNC(h))))
		return shards;
	/* The row may be torn. */
	return shards & DATA_SHARDS;
}

/* The forecast does not read the journal, nor the erasures. */
static bool is_foreseeable(const struct host *h, const struct scan *scan)
{
	struct entry row = entry_of(h, ROW);

	return !row.unwritten && !row.erased &&
	       (scan->stale.replay != DSTB_REPLAY_DUE || !(holders(h, JOURNAL) & IN_SYNC(h)) ||
		are_enough(entry_of(h, JOURNAL), IN_SYNC(h)));
}

static enum dstb_replay find_need(const struct journal *journal)
{
	if (journal->phase >= REPLAYED)
		return DSTB_REPLAY_NONE;
	return journal->phase == UNREADABLE ? DSTB_REPLAY_FAILED : DSTB_REPLAY_DUE;
}

static void forget_journal(struct journal *journal)
{
	journal->row = (struct row) {};
	journal->want = 0;
	journal->next = 0;
	journal->phase = REPLAYED;
}

/* Gives the absent members up. */
void give_up_shards(struct world *w, struct host *h)
{
	struct scan scan = {
		{ .unmarked = find_unmarked, .replay = find_need(&h->journal) }, h->bits,
	};
	struct dst_disk_stripes table = unpack_marks(h, h->stripes.marks);
	struct dstb_rescue_cost cost;
	u8 current;

	scan.stale.stripes = &table;
	for_each_member(h) {
		scan.stale.blank[i] = blank_members(h) & BIT(i);
		if (!(LINKED_COPIES(h) & BIT(i)) ||
		    h->core.members[i].data_risk == DSTB_DATA_RISK_INVALID)
			continue;
		scan.bits |= disk_of(w, h, i)->bits;
		if (scan.stale.blank[i])
			merge_marks(w, h, i, &table);
	}
	current = find_current(w, h, &scan);
	dstb_core_forecast_rescue(&h->core, &scan.stale, &cost);
	if (are_several(current) && cost.lost)
		broken("a recovery loses a row although enough current shards are there");
	if (!are_several(current) && !cost.lost && is_foreseeable(h, &scan))
		broken("a recovery loses blocks, and does not say so");
	layout_rescue(&h->core, layout_of(h), &scan.stale);
	if (cost.journal)
		forget_journal(&h->journal);
	note_tail(h);
	if (!are_several(current)) {
		w->lost_columns |= DATA_SHARDS & ~current;
		other_host(w, h)->given_up = other_host(w, h)->core.term ? BIT(ROW) : 0;
	}
	w->excuses |= h->core.forced ? FORKED : DESTROYED;
}
