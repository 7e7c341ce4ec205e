// SPDX-License-Identifier: GPL-2.0
/* A recovery in the worlds with parity. kmod/recovery/rescue_parity.c decides. */
#include "model.h"

struct survey {
	struct dstb_remains remains;
	u8 bits;
};

static u32 find_unmarked(const struct dstb_remains *remains, u32 extent)
{
	return ((const struct survey *)remains)->bits & BIT(extent) ? 0 : ~0U;
}

/* The journal has bad sectors. */
void spoil_journal(struct host *h)
{
	if (h->journal.phase == SCANNING)
		h->journal.phase = UNREADABLE;
}

/* Returns the shards of the row that are there, and are known to be current. */
static u8 find_current(const struct world *w, const struct host *h, const struct survey *survey)
{
	u8 set = holders(h, ROW) & LINKED_COPIES(h), shards;

	for_each_member(h)
		set &= ~((h->core.members[i].data_risk == DSTB_DATA_RISK_INVALID) << i);
	if (!(set & IN_SYNC(h)))
		return 0;
	if (survey->bits & BIT(ROW))
		set &= IN_SYNC(h) | unmissed_holders(w, h, ROW);
	shards = shards_in(entry_of(h, ROW), set) & ~entry_of(h, ROW).erased;
	if (!survey->remains.replay || !(survey->bits & BIT(ROW)) ||
	    (survey->remains.replay == DSTB_REPLAY_DUE &&
	     are_enough(entry_of(h, JOURNAL), IN_SYNC(h))))
		return shards;
	/* The row may be torn. */
	return shards & DATA_SHARDS;
}

/* The forecast does not read the journal, nor the erasures. */
static bool is_foreseeable(const struct host *h, const struct survey *survey)
{
	struct entry row = entry_of(h, ROW);

	return !row.unwritten && !row.erased &&
	       (survey->remains.replay != DSTB_REPLAY_DUE || !(holders(h, JOURNAL) & IN_SYNC(h)) ||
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
	struct survey survey = {
		{ .unmarked = find_unmarked, .replay = find_need(&h->journal) }, h->bits,
	};
	struct dst_disk_stripes table = unpack_marks(h, h->stripes.marks);
	struct dstb_toll toll;
	u8 current;

	survey.remains.stripes = &table;
	for_each_member(h) {
		survey.remains.blank[i] = blank_members(h) & BIT(i);
		if (!(LINKED_COPIES(h) & BIT(i)) ||
		    h->core.members[i].data_risk == DSTB_DATA_RISK_INVALID)
			continue;
		survey.bits |= disk_of(w, h, i)->bits;
		if (survey.remains.blank[i])
			merge_marks(w, h, i, &table);
	}
	current = find_current(w, h, &survey);
	dstb_core_forecast_rescue(&h->core, &survey.remains, &toll);
	if (are_several(current) && toll.lost)
		broken("a recovery loses a row although enough current shards are there");
	if (!are_several(current) && !toll.lost && is_foreseeable(h, &survey))
		broken("a recovery loses blocks, and does not say so");
	layout_rescue(&h->core, layout_of(h), &survey.remains);
	if (toll.journal)
		forget_journal(&h->journal);
	note_tail(h);
	if (!are_several(current)) {
		w->lost_columns |= DATA_SHARDS & ~current;
		other_host(w, h)->given_up = other_host(w, h)->core.term ? BIT(ROW) : 0;
	}
	w->excuses |= h->core.forced ? FORKED : DESTROYED;
}
