// SPDX-License-Identifier: GPL-2.0
/* The promises of the worlds with parity. Here, the index of world.readable is a column. */
#include "model.h"

/* From now on, each column may have @value. */
void allow_value(struct world *w, u8 value)
{
	for_each_column()
		w->readable[c] |= BIT(value);
}

/* Returns the holders whose shards of extent @e must count, and must stay as they are. */
u8 unmissed_holders(const struct world *w, const struct host *h, u32 e)
{
	return holders_of(entry_of(h, e), ~w->missed[e]);
}

/* Returns a bit for each value that column @c may have. */
static u8 valid_values(const struct world *w, u32 c)
{
	return w->readable[c] | (w->lost_columns & BIT(c) ? BIT(MARKER) : 0);
}

static void add_values(u8 *values, struct row row, u8 columns)
{
	for_each_column()
		values[c] |= columns & BIT(c) ? BIT(row.values[c]) : 0;
}

/* Reads each column from each of its holders, and if @rebuilds, from each pair. */
static void read_all(const struct view *view, bool rebuilds, u8 *values)
{
	for (u32 set = view->sources; set; set = (set - 1) & view->sources)
		if (!are_several(set))
			add_values(values, decode(view, set), shards_in(view->entry, set));
		else if (rebuilds && is_pair(view, set))
			add_values(values, decode(view, set), DATA_SHARDS);
}

/* For each column, @values gets a bit for each value that a request could read now. */
static void find_values(const struct world *w, const struct host *h, u8 *values)
{
	struct view view;

	if (!h->lease || is_stopping(h) || is_extent_locked(h, ROW))
		return;
	view = view_of(w, h, ROW);
	if (view.entry.unwritten)
		memset(values, BIT(ZEROES), COLUMNS);
	else if (is_stalled(h))
		add_values(values, h->journal.row, DATA_SHARDS);
	else if (!is_replaying(h))
		read_all(&view, !is_writing(h, ROW), values);
}

/* As read_block(). A write that has failed may still appear until the tail has passed it. */
void read_row(struct world *w, struct host *h)
{
	u8 values[COLUMNS] = {};

	if (!is_journal_idle(h) || h->given_up || is_discarding(other_host(w, h), ROW))
		return;
	find_values(w, h, values);
	for_each_column()
		w->readable[c] &= values[c] ?: ~0;
}

void check_row(const struct world *w, const struct host *h)
{
	u8 values[COLUMNS] = {};

	if (!are_enough(entry_of(h, ROW), IN_SYNC(h)) && !(w->excuses & (FORKED | DESTROYED)))
		broken("the row has too few shards in sync, without a recovery");
	if (h->lacks[ROW] && !is_replaying(h) && !entry_of(h, ROW).erased &&
	    unmissed_holders(w, h, ROW) & READY(h) & ~view_of(w, h, ROW).sources)
		broken("a shard does not count although its holder has not missed the stripe");
	/* A shard that was rolled back unnoticed fits no other one. */
	if (w->excuses & SET_BACK)
		return;
	find_values(w, h, values);
	for_each_column() {
		if (values[c] & BIT(GARBAGE))
			broken("R4: a read returns garbage, from shards that do not fit together");
		if (values[c] & ~valid_values(w, c) && !(w->excuses & FORKED))
			broken("R1, R2, R5 or R7: a read returns an old value");
		if (!h->write && are_several(values[c]))
			broken("R3: two ways to read a column give different values");
	}
}

/* Returns true if member @i is outdated, and has a valid disk. A dead one counts, too. */
static bool could_join(const struct world *w, const struct dstb_election *election, u32 i)
{
	const struct dstb_entry *entry = &w->disks[election->winner].label.record.entries[i];

	return election->found[i] == DSTB_FOUND_VOTER ||
	       (w->dead & BIT(w->places[entry->id]) && !election->forced &&
		!(entry->flags & DST_DISK_NODE_INVALID) && !(w->excuses & FORKED));
}

static struct view elected_view(const struct world *w, const struct dstb_election *election, u32 e)
{
	const struct disk *winner = &w->disks[election->winner];
	struct view view = { layout_by_id(winner->layout)->entries[e], e };
	u8 recorded = 0, outdated = 0, marks = ALL_SHARDS;

	for (u32 i = 0; i < winner->label.record.nr; i++) {
		u32 d = w->places[winner->label.record.entries[i].id];

		if (!(view.entry.holders & BIT(i)))
			continue;
		view.data[i] = w->disks[d].slots[slot_index(view.entry, i)].data;
		recorded |= dstb_record_in_sync(&winner->label.record, i) << i;
		if (could_join(w, election, i) &&
		    !(winner->blank & BIT(d) &&
		      holders_of(view.entry, w->disks[d].marks[e]) & BIT(i)))
			outdated |= BIT(i);
		if (election->found[i] >= DSTB_FOUND_BEHIND) {
			view.sources |= BIT(i);
			marks &= w->disks[d].marks[e];
		}
	}
	if (!view.entry.unwritten && !first_pair(&view) &&
	    (view.sources != recorded || !(w->excuses & (FORKED | DESTROYED))))
		broken("a record is elected without enough shards in sync");
	/* A rescue may have the table of any one holder in sync. The replay asks no table. */
	if (e == ROW)
		view.sources |= outdated & holders_of(view.entry, ~marks);
	view.sources &= holders_of(view.entry, ~view.entry.erased);
	return view;
}

/* Whichever shards its replay reads, it must find the transaction, or the row must be whole. */
static void check_election(const struct world *w, const struct dstb_election *election)
{
	struct view journal = elected_view(w, election, JOURNAL);
	struct view row = elected_view(w, election, ROW);
	u8 tail = w->disks[election->winner].tail, values[COLUMNS] = {};
	bool empty = !tail || journal.entry.unwritten, may_miss = empty;

	if (row.entry.unwritten)
		return;
	for (u32 set = 0; !empty && set <= journal.sources; set++) {
		if (!is_pair(&journal, set))
			continue;
		if (decode(&journal, set).place == tail)
			add_values(values, decode(&journal, set), DATA_SHARDS);
		else
			may_miss = true;
	}
	if (may_miss)
		read_all(&row, true, values);
	for_each_column() {
		if (values[c] & BIT(GARBAGE))
			broken("R4: an assembly would find a torn row, and no transaction");
		if (values[c] & ~valid_values(w, c) && !election->forced && !(w->excuses & FORKED))
			broken("R1: an assembly would find an old value");
	}
}

/* Checks what an assembly would find now, on any disks. With a forced start it may be old. */
void check_elections(const struct world *w)
{
	struct dstb_election election;

	for (u32 set = 1; set < BIT(DISKS) && !(w->excuses & ROLLED_BACK); set++)
		if (!elect(w, set, DSTB_RISK_NO_QUORUM, &election))
			check_election(w, &election);
}

/* After a rescue, the resync waits for each holder. Another one must be able to give that up. */
void check_recoveries(const struct world *w)
{
	struct dstb_election election;

	for (u32 set = 1; set < BIT(DISKS) && w->excuses; set++) {
		const struct disk *winner;
		u8 in_sync = 0, missing = 0;
		struct entry entry;

		if (elect(w, set, ANY_LOSS, &election) || election.needs_rescue)
			continue;
		winner = &w->disks[election.winner];
		entry = layout_by_id(winner->layout)->entries[ROW];
		for (u32 i = 0; i < winner->label.record.nr; i++) {
			in_sync |= (election.found[i] >= DSTB_FOUND_BEHIND) << i;
			if (!(winner->label.record.entries[i].flags & DST_DISK_NODE_ABANDONED))
				missing |= (election.found[i] < DSTB_FOUND_INVALID) << i;
		}
		if (entry.holders & missing && !are_enough(entry, in_sync))
			broken("R9: a recovery leaves the row waiting for a disk that is gone");
	}
}
