// SPDX-License-Identifier: GPL-2.0
/*
 * What the slots of a world with parity hold. Nothing is computed: a shard of parity remembers the
 * values of both columns. A rebuild from shards that do not fit together gives garbage.
 */
#include "model.h"

union cell {
	SLOT_DATA data;
	struct {
		u16 first:3, second:3, place:4, shard:2, extent:1, valid:1;
	};
};

static const struct row garbage = { { GARBAGE, GARBAGE } };

/* Returns what a slot has if it holds this shard. In the journal, a checksum covers all columns. */
SLOT_DATA encode(u32 e, u32 shard, struct row row)
{
	union cell cell = {};

	if (e == JOURNAL && !row.place)
		return GARBAGE;
	cell.first = e == ROW && shard == 1 ? GARBAGE : row.values[0];
	cell.second = e == ROW && shard == 0 ? GARBAGE : row.values[1];
	cell.place = e == JOURNAL ? row.place : 0;
	cell.shard = shard;
	cell.extent = e;
	cell.valid = true;
	return cell.data;
}

/* Returns what holder @i has if both columns have @value. */
SLOT_DATA uniform_shard(struct entry entry, u32 e, u32 i, u8 value)
{
	return encode(e, shard_of(entry, i), (struct row) { { value, value } });
}

/* Returns extent @e as a machine reads it. Dead disks count, which makes the checks stricter. */
struct view view_of(const struct world *w, const struct host *h, u32 e)
{
	struct view view = { entry_of(h, e), e, sources(h, e) };

	if (h->lacks[e])
		view.sources |= stripe_holders(h, e);
	if (view.entry.erased)
		view.sources &= holders_of(view.entry, ~view.entry.erased);
	for_each_member(h)
		view.data[i] = w->disks[h->disks[i]].slots[slot_index(view.entry, i)].data;
	return view;
}

/* Returns true if @set has just two sources, with different shards. */
bool is_pair(const struct view *view, u8 set)
{
	return !(set & ~view->sources) && __builtin_popcount(set) == COLUMNS &&
	       are_enough(view->entry, set);
}

/* Returns such a set, or 0. check_row() makes sure that each other one has the same data. */
u8 first_pair(const struct view *view)
{
	for (u32 set = 0; set <= view->sources; set++)
		if (is_pair(view, set))
			return set;
	return 0;
}

static struct row read_shard(const struct view *view, u32 i)
{
	union cell cell = { view->data[i] };

	if (!cell.valid || cell.extent != view->extent || cell.shard != shard_of(view->entry, i))
		return garbage;
	return (struct row) { { cell.first, cell.second }, cell.place };
}

/* Reads a pair. Of one holder, returns what it knows. */
struct row decode(const struct view *view, u8 set)
{
	u32 i = __builtin_ctz(set), k = 31 - __builtin_clz(set);
	struct row a = read_shard(view, i), b = read_shard(view, k), both = a;

	for_each_column()
		if (shard_of(view->entry, i) == !c)
			both.values[c] = b.values[c];
	if (encode(view->extent, shard_of(view->entry, i), both) != view->data[i] ||
	    encode(view->extent, shard_of(view->entry, k), both) != view->data[k])
		return garbage;
	return both;
}

/* Holder @i of extent @e gets its shard of @row. */
void store_with_fua(struct world *w, struct host *h, u32 e, u32 i, struct row row)
{
	struct slot *slot = slot_of(w, h, entry_of(h, e), i);

	slot->data = encode(e, shard_of(entry_of(h, e), i), row);
	slot->stable = slot->data;
}

/* Holders keep their shards, and a new one gets one that is missing. Returns false if none is. */
bool deal_shards(struct entry from, struct entry *to)
{
	u8 taken = shards_in(from, to->holders);

	to->shards = 0;
	for (u32 i = 0; i < DISKS; i++) {
		u32 shard = from.holders & BIT(i) ? shard_of(from, i) : __builtin_ctz(~taken);

		if (!(to->holders & BIT(i)))
			continue;
		if (shard >= config.shards)
			return false;
		taken |= BIT(shard);
		to->shards |= shard << 2 * i;
	}
	return true;
}

/* ---- fewer states ---- */

static void renumber_cell(SLOT_DATA *data, const u8 *numbers)
{
	union cell cell = { *data };

	if (!cell.place)
		return;
	cell.place = numbers[cell.place];
	*data = cell.place ? cell.data : GARBAGE;
}

/* Places are only compared, and no replay finds a transaction at one that no tail names. */
void renumber_places(struct world *w, bool elects)
{
	u8 *places[4 * HOSTS + DISKS], numbers[NEW_PLACE + 1] = {}, last = 0;
	u32 nr = 0;

	/* A rollback brings the first tail back. */
	if (config.kinds & BIT(ROLLBACK) && w->faults < config.faults)
		numbers[1] = ++last;
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
		places[nr++] = &h->journal.tail;
		places[nr++] = &h->journal.recorded;
		places[nr++] = &h->journal.next;
		places[nr++] = &h->journal.row.place;
	}
	for (struct disk *disk = w->disks; disk < w->disks + DISKS; disk++) {
		disk->tail = elects ? disk->tail : 0;
		places[nr++] = &disk->tail;
	}
	for (u32 n = 0; n < nr; n++) {
		if (*places[n] && !numbers[*places[n]])
			numbers[*places[n]] = ++last;
		*places[n] = numbers[*places[n]];
	}
	if (!elects && w->hosts[0].journal.phase >= REPLAYED)
		memset(numbers, 0, sizeof(numbers));
	for (struct disk *disk = w->disks; disk < w->disks + DISKS; disk++) {
		for_each_extent() {
			renumber_cell(&disk->slots[e].data, numbers);
			renumber_cell(&disk->slots[e].stable, numbers);
		}
	}
}
