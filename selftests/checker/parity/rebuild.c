// SPDX-License-Identifier: GPL-2.0
/* The model of kmod/resync/rebuild.c: how a resync or a move gets shards, also after a rescue. */
#include "model.h"

/* Returns true if a read of extent @e that lacks shards waits for a holder. */
bool awaits_source(const struct world *w, const struct host *h, u32 e)
{
	return !can_reach(w, h, holders(h, e) & ((WRITTEN(h) & ~h->lacks[e]) | READY(h)));
}

/* Makes a record in which these @shards of the row have an erasure. */
bool set_erasures(struct world *w, struct host *h, u8 shards)
{
	struct entry map[EXTENTS] = { entry_of(h, JOURNAL), entry_of(h, ROW) };

	if (is_busy(h) || is_extent_locked(h, ROW) || !amend(w, h, 0))
		return false;
	map[ROW].erased = shards;
	h->core.map = &layout_with(map)->map;
	return true;
}

static void store_durably(struct world *w, struct host *h, u8 set, struct row row)
{
	for_each_member(h)
		if (set & BIT(i))
			store_with_fua(w, h, ROW, i, row);
}

/* Ends the erasures that can be rebuilt. In the module, a write ends them, too. */
bool rebuild_erased(struct world *w, struct host *h, u32 unused)
{
	struct entry entry = entry_of(h, ROW);
	struct view view;
	u8 shards;

	if (!entry.erased || !is_journal_idle(h) || h->move.stage)
		return false;
	view = view_of(w, h, ROW);
	shards = entry.erased & ~shards_in(entry, ~READY(h) | dead_members(w, h));
	if (!shards || !first_pair(&view))
		return false;
	store_durably(w, h, holders_of(entry, shards), decode(&view, first_pair(&view)));
	return set_erasures(w, h, entry.erased & ~shards);
}

/* Returns the data that has a source, and markers for the rest. */
static struct row fill_with_markers(const struct view *view)
{
	struct row row = { { MARKER, MARKER } };

	for_each_column() {
		u8 from = first_of(view->sources & holders_of(view->entry, BIT(c)));

		if (from)
			row.values[c] = decode(view, from).values[c];
	}
	return row;
}

/* Returns the first holder of parity that has yet to get that of @row. */
static u8 find_old_parity(const struct host *h, const struct view *view, struct row row)
{
	u8 set = holders_of(view->entry, PARITY_SHARDS) & ~MARKED(h, ABANDONED);

	for_each_member(h)
		if (set & BIT(i) &&
		    view->data[i] != encode(ROW, shard_of(view->entry, i), row))
			return BIT(i);
	return 0;
}

/* Takes a step for a row with too few shards. If that is the last one, @row gets its data. */
static enum progress give_up_blocks(struct world *w, struct host *h, const struct view *view,
				    u8 want, struct row *row)
{
	struct entry entry = view->entry;
	u8 missing = (want | DATA_SHARDS) & ~shards_in(entry, view->sources), old;

	if (!are_enough(entry, IN_SYNC(h)) &&
	    !can_reach(w, h, entry.holders & ~MARKED(h, ABANDONED)))
		return WAITS;
	if (missing & DATA_SHARDS & ~w->lost_columns)
		broken("a block is given up although its shard, or enough others, were current");
	*row = fill_with_markers(view);
	if (are_enough(entry, sources(h, ROW) | stripe_holders(h, ROW))) {
		if (missing & ~entry.erased)
			return set_erasures(w, h, entry.erased | missing) ? ADVANCED : WAITS;
		return h->core.phase == DSTB_COMMITTED ? DONE : WAITS;
	}
	old = find_old_parity(h, view, *row);
	store_durably(w, h, old, *row);
	return old ? ADVANCED : DONE;
}

/* Gets the data for the shards in @want. */
static enum progress read_shards(struct world *w, struct host *h, u32 e, u8 want,
				 struct row *row)
{
	struct view view = view_of(w, h, e);

	view.sources &= ~dead_members(w, h);
	if (e == ROW && is_stalled(h))
		*row = h->journal.row;
	else if (first_pair(&view))
		*row = decode(&view, first_pair(&view));
	else if (!(want & ~shards_in(view.entry, view.sources)))
		*row = decode(&view, first_of(view.sources));
	else if (awaits_source(w, h, e))
		return WAITS;
	else if (e == ROW)
		return give_up_blocks(w, h, &view, want, row);
	else if (!is_journal_idle(h))
		return WAITS;
	return DONE;
}

/* Gives the members in @to their shards of extent @e, for a resync or a move. */
enum progress rebuild(struct world *w, struct host *h, u32 e, struct entry place, u8 to)
{
	struct row row = {};
	enum progress progress;

	if (!can_reach(w, h, to) || is_replaying(h))
		return WAITS;
	progress = to ? read_shards(w, h, e, shards_in(place, to), &row) : DONE;
	for_each_member(h)
		if (progress == DONE && to & BIT(i))
			store_data(w, h, place, i, encode(e, shard_of(place, i), row));
	return progress;
}

/* Of the holders in @to, a resync writes only to those that have missed the stripe (M3). */
bool resync_stripe(struct world *w, struct host *h, u32 e, u8 to)
{
	u8 stale = to & ~stripe_holders(h, e);
	enum progress progress = rebuild(w, h, e, entry_of(h, e), stale);

	if (progress != WAITS && stale & unmissed_holders(w, h, e))
		broken("a resync recomputes a stripe that its holder has not missed");
	if (progress == DONE)
		h->lacks[e] &= ~to;
	return progress != WAITS;
}
