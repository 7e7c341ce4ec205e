// SPDX-License-Identifier: GPL-2.0
/* The model of kmod/resync/rebuild.c: how a resync or a move gets shards, also after a rescue. */
#include "model.h"

/* Returns true if a read of extent @e that lacks shards waits for a holder. */
bool awaits_source(const struct world *w, const struct host *h, u32 e)
{
	return !can_reach(w, h, holders(h, e) & ((WRITTEN(h) & ~h->lacks[e]) | READY(h)));
}

/* Makes a record in which these @shards of the stripe have an erasure. */
bool set_erasures(struct world *w, struct host *h, u8 shards)
{
	struct entry map[EXTENTS] = { entry_of(h, JOURNAL), entry_of(h, STRIPE) };

	if (is_busy(h) || is_gated(h, STRIPE) || !amend(w, h, 0))
		return false;
	map[STRIPE].erased = shards;
	h->core.map = &layout_with(map)->map;
	return true;
}

static void store_durably(struct world *w, struct host *h, u8 set, struct stripe stripe)
{
	for_each_member(h)
		if (set & BIT(i))
			store_with_fua(w, h, STRIPE, i, stripe);
}

/* Ends the erasures that can be rebuilt. In the module, a write ends them, too. */
bool rebuild_erased(struct world *w, struct host *h, u32 unused)
{
	struct entry entry = entry_of(h, STRIPE);
	struct view view;
	u8 shards;

	if (!entry.erased || !is_journal_idle(h) || h->move.stage)
		return false;
	view = view_of(w, h, STRIPE);
	shards = entry.erased & ~shards_in(entry, ~READY(h) | dead_members(w, h));
	if (!shards || !first_pair(&view))
		return false;
	store_durably(w, h, holders_of(entry, shards), decode(&view, first_pair(&view)));
	return set_erasures(w, h, entry.erased & ~shards);
}

/* Returns the data that has a source, and markers for the rest. */
static struct stripe fill_with_markers(const struct view *view)
{
	struct stripe stripe = { { MARKER, MARKER } };

	for_each_column() {
		u8 from = first_of(view->sources & holders_of(view->entry, BIT(c)));

		if (from)
			stripe.values[c] = decode(view, from).values[c];
	}
	return stripe;
}

/* Returns the first holder of parity that has yet to get that of @stripe. */
static u8 find_old_parity(const struct host *h, const struct view *view, struct stripe stripe)
{
	u8 set = holders_of(view->entry, PARITY_SHARDS) & ~MARKED(h, ABANDONED);

	for_each_member(h)
		if (set & BIT(i) &&
		    view->data[i] != encode(STRIPE, shard_of(view->entry, i), stripe))
			return BIT(i);
	return 0;
}

/* Takes a step for a stripe with too few shards. If that is the last one, @stripe gets its data. */
static enum progress give_up_blocks(struct world *w, struct host *h, const struct view *view,
				    u8 want, struct stripe *stripe)
{
	struct entry entry = view->entry;
	u8 missing = (want | DATA_SHARDS) & ~shards_in(entry, view->sources), old;

	if (!are_enough(entry, IN_SYNC(h)) &&
	    !can_reach(w, h, entry.holders & ~MARKED(h, ABANDONED)))
		return WAITS;
	if (missing & DATA_SHARDS & ~w->lost_columns)
		broken("a block is given up although its shard, or enough others, were current");
	*stripe = fill_with_markers(view);
	if (are_enough(entry, sources(h, STRIPE) | row_holders(h, STRIPE))) {
		if (missing & ~entry.erased)
			return set_erasures(w, h, entry.erased | missing) ? ADVANCED : WAITS;
		return h->core.phase == DSTB_COMMITTED ? DONE : WAITS;
	}
	old = find_old_parity(h, view, *stripe);
	store_durably(w, h, old, *stripe);
	return old ? ADVANCED : DONE;
}

/* Gets the data for the shards in @want. */
static enum progress read_shards(struct world *w, struct host *h, u32 e, u8 want,
				 struct stripe *stripe)
{
	struct view view = view_of(w, h, e);

	view.sources &= ~dead_members(w, h);
	if (e == STRIPE && is_stalled(h))
		*stripe = h->journal.stripe;
	else if (first_pair(&view))
		*stripe = decode(&view, first_pair(&view));
	else if (!(want & ~shards_in(view.entry, view.sources)))
		*stripe = decode(&view, first_of(view.sources));
	else if (awaits_source(w, h, e))
		return WAITS;
	else if (e == STRIPE)
		return give_up_blocks(w, h, &view, want, stripe);
	else if (!is_journal_idle(h))
		return WAITS;
	return DONE;
}

/* Gives the members in @to their shards of extent @e, for a resync or a move. */
enum progress rebuild(struct world *w, struct host *h, u32 e, struct entry place, u8 to)
{
	struct stripe stripe = {};
	enum progress progress;

	if (!can_reach(w, h, to) || is_replaying(h))
		return WAITS;
	progress = to ? read_shards(w, h, e, shards_in(place, to), &stripe) : DONE;
	for_each_member(h)
		if (progress == DONE && to & BIT(i))
			store_data(w, h, place, i, encode(e, shard_of(place, i), stripe));
	return progress;
}

/* Of the holders in @to, a resync writes only to those that have missed the row (M3). */
bool resync_row(struct world *w, struct host *h, u32 e, u8 to)
{
	u8 stale = to & ~row_holders(h, e);
	enum progress progress = rebuild(w, h, e, entry_of(h, e), stale);

	if (progress != WAITS && stale & unmissed_holders(w, h, e))
		broken("a resync recomputes a row that its holder has not missed");
	if (progress == DONE)
		h->lacks[e] &= ~to;
	return progress != WAITS;
}
