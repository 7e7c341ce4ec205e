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

/* Returns the members whose shards of extent @e are there, and are known to be current. */
static u8 find_current(const struct host *h, u32 e, u8 bits)
{
	u8 set = holders(h, e) & LINKED_COPIES(h);

	for_each_member(h)
		set &= ~((h->core.members[i].doubt == DSTB_DOUBT_INVALID) << i);
	return bits & BIT(e) || !(set & IN_SYNC(h)) ? set & IN_SYNC(h) : set;
}

/* Returns true if a rescue has no reason to lose the stripe. */
static bool is_safe(const struct host *h, const struct survey *survey)
{
	struct entry stripe = entry_of(h, STRIPE);
	u8 current = find_current(h, STRIPE, survey->bits);

	if (stripe.lost || !are_enough(stripe, current))
		return false;
	if (!survey->remains.replay || !(survey->bits & BIT(STRIPE)) ||
	    !(DATA_SHARDS & ~shards_in(stripe, current)))
		return true;
	return survey->remains.replay == DSTB_REPLAY_DUE &&
	       are_enough(entry_of(h, JOURNAL), find_current(h, JOURNAL, survey->bits));
}

static enum dstb_replay find_need(const struct journal *journal)
{
	if (journal->phase >= REPLAYED)
		return DSTB_REPLAY_NONE;
	return journal->phase == UNREADABLE ? DSTB_REPLAY_FAILED : DSTB_REPLAY_DUE;
}

static void forget_journal(struct journal *journal)
{
	journal->stripe = (struct stripe) {};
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
	struct dstb_toll toll;
	bool safe;

	for_each_member(h)
		if (LINKED_COPIES(h) & BIT(i) &&
		    h->core.members[i].doubt != DSTB_DOUBT_INVALID)
			survey.bits |= disk_of(w, h, i)->bits;
	safe = is_safe(h, &survey);
	dstb_core_forecast_rescue(&h->core, &survey.remains, &toll);
	if (safe && toll.lost)
		broken("a recovery loses a stripe although enough current shards are there");
	layout_rescue(&h->core, layout_of(h), &survey.remains);
	if (toll.journal)
		forget_journal(&h->journal);
	note_tail(h);
	if (toll.lost && entry_of(h, STRIPE).lost) {
		allow_value(w, ZEROES);
		other_host(w, h)->given_up = other_host(w, h)->core.term ? BIT(STRIPE) : 0;
	}
	for_each_member(h)
		if (IN_SYNC(h) & BIT(i))
			disk_of(w, h, i)->mixed = false;
	for_each_extent() {
		h->lacks[e] &= ~IN_SYNC(h);
		if (!entry_of(h, e).unwritten && !are_enough(entry_of(h, e), IN_SYNC(h)))
			broken("a recovery keeps an extent without enough shards in sync");
	}
	w->excuses |= h->core.forced ? FORKED : DESTROYED;
}
