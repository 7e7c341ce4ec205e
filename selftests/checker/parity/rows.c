// SPDX-License-Identifier: GPL-2.0
/*
 * The model of kmod/regions/rows.c. kmod/recovery/missed_rows.c changes and reads the tables.
 *
 * Each extent is one row, and has its own block of the table. A state keeps only the shards that
 * have missed this row.
 */
#include "model.h"
#include "recovery/missed_rows.h"

static u64 row_address(const struct host *h, u32 e)
{
	return dstb_extent_sectors(&h->core.map->geo, e);
}

/* Returns the module's table for the @marks of all extents. */
struct dst_disk_rows unpack_marks(const struct host *h, const u8 *marks)
{
	struct dst_disk_rows table = {};

	for_each_extent()
		for (u32 left = marks[e]; left; left &= left - 1)
			dstb_rows_add(&table, &h->core.map->geo, row_address(h, e), DST_DISK_STRIPE,
				      __builtin_ctz(left));
	return table;
}

/* Makes @table the one in memory. No disk has the blocks that change. */
static void set_table(struct host *h, const struct dst_disk_rows *table)
{
	u32 run;

	for_each_extent() {
		u32 marks = dstb_rows_missed(table, &h->core.map->geo, row_address(h, e), &run);

		if (marks != h->rows.marks[e])
			h->rows.unstored[e] = BIT(DISKS) - 1;
		h->rows.marks[e] = marks;
	}
}

static u8 members_on(const struct host *h, u8 disks)
{
	u8 set = 0;

	for (u32 i = 0; disks && i < h->nodes; i++)
		set |= (disks >> h->disks[i] & 1) << i;
	return set;
}

u8 blank_members(const struct host *h)
{
	return members_on(h, h->rows.blank);
}

/* Returns the holders that have joined, and have missed no write to extent @e (M3). */
u8 row_holders(const struct host *h, u32 e)
{
	if (is_replaying(h))
		return 0;
	return holders_of(entry_of(h, e), ~h->rows.marks[e]) & READY(h);
}

/* ---- marking and storing ---- */

/* A write skips the holders in @set (M1). */
void mark_row(struct world *w, struct host *h, u32 e, u8 set)
{
	u8 shards = shards_in(entry_of(h, e), set), marks[EXTENTS];
	struct dst_disk_rows table;

	w->missed[e] |= shards;
	memcpy(marks, h->rows.marks, sizeof(marks));
	marks[e] |= shards;
	table = unpack_marks(h, marks);
	set_table(h, &table);
}

/* Returns the members whose disks may lack marks of extent @e. */
u8 lacking_marks(const struct host *h, u32 e)
{
	return members_on(h, h->rows.unstored[e]);
}

/* Stores the table on those of @set that get writes. Returns false if there is nothing to do. */
bool store_table(struct world *w, struct host *h, u8 set)
{
	bool any = false;

	set &= WRITTEN(h) & LINKED_COPIES(h) & ~dead_members(w, h);
	for_each_extent() {
		for (u32 left = set & lacking_marks(h, e); left; left &= left - 1) {
			u32 d = h->disks[__builtin_ctz(left)];

			w->disks[d].marks[e] = h->rows.marks[e];
			h->rows.unstored[e] &= ~BIT(d);
			any = true;
		}
	}
	return any;
}

bool store_marks(struct world *w, struct host *h, u32 i)
{
	return h->rows.awaited && store_table(w, h, BIT(i));
}

/* Returns false if a holder that gets writes can't store the marks before a switch (M2). */
bool store_rows_for_switch(struct world *w, struct host *h, u32 e, struct entry to)
{
	if (entry_of(h, e).unwritten && !to.unwritten)
		mark_row(w, h, e, ~WRITTEN(h));
	store_table(w, h, ALL(h));
	return to.unwritten || !(to.holders & WRITTEN(h) & lacking_marks(h, e));
}

/* ---- members ---- */

/* Adds the table of member @i to @table, where its disk has a bit. */
void merge_marks(struct world *w, struct host *h, u32 i, struct dst_disk_rows *table)
{
	const struct disk *disk = disk_of(w, h, i);
	struct dst_disk_rows theirs;
	u8 marks[EXTENTS];

	for_each_extent() {
		marks[e] = disk->bits & BIT(e) ? disk->marks[e] : 0;
		h->rows.unstored[e] |= marks[e] ? BIT(DISKS) - 1 : 0;
	}
	theirs = unpack_marks(h, marks);
	dstb_rows_prune(&theirs, 0, h->core.map, &h->core.record, NULL);
	dstb_rows_merge(table, &h->core.map->geo, &theirs);
}

/* Member @i was not in sync, and joins. It gets the table first (M2). */
void join_rows(struct world *w, struct host *h, u32 i, enum dstb_join how)
{
	if (how == DSTB_JOIN_FULL_RESYNC) {
		h->rows.blank |= BIT(h->disks[i]);
		for_each_extent() {
			h->rows.unstored[e] |= BIT(h->disks[i]);
			mark_row(w, h, e, BIT(i));
		}
	} else if (how == DSTB_JOIN_RESYNC && blank_members(h) & BIT(i)) {
		struct dst_disk_rows table = unpack_marks(h, h->rows.marks);

		merge_marks(w, h, i, &table);
		set_table(h, &table);
	}
	if (how == DSTB_JOIN_KEEP)
		clear_blank(h, i);
	store_table(w, h, WRITTEN(h));
}

void clear_blank(struct host *h, u32 i)
{
	h->rows.blank &= ~BIT(h->disks[i]);
}

/* A round of superblocks begins. */
void note_blank(struct host *h)
{
	h->rows.recorded_blank = h->rows.blank;
}

/* An assembly merges the tables of the members in sync, where these have a bit (M4). */
void load_rows(struct world *w, struct host *h, const struct disk *winner)
{
	struct dst_disk_rows table = {};

	h->rows.blank = winner->blank;
	if (!(layout_of(h)->used & ~MARKED(h, RECORDED)))
		return;
	for (u32 left = IN_SYNC(h); left; left &= left - 1)
		merge_marks(w, h, __builtin_ctz(left), &table);
	set_table(h, &table);
}

bool has_marks(const struct host *h)
{
	return h->rows.marks[JOURNAL] | h->rows.marks[STRIPE];
}

struct checkpoint {
	struct dstb_rows_progress base;
	struct world *w;
	struct host *h;
};

static bool has_region(const struct dstb_rows_progress *base, u32 i, u64 address)
{
	const struct checkpoint *p = (const struct checkpoint *)base;
	u32 e = address >> p->h->core.map->geo.shift;

	return READY(p->h) & ~p->h->lacks[e] & BIT(i) && can_reach(p->w, p->h, BIT(i));
}

/* Forgets what all holders of a shard have got durably (M5). */
bool prune_rows(struct world *w, struct host *h, u32 unused)
{
	const struct checkpoint progress = { { has_region }, w, h };
	struct dst_disk_rows table;

	if (!has_marks(h) || h->core.phase != DSTB_COMMITTED)
		return false;
	table = unpack_marks(h, h->rows.marks);
	if (!dstb_rows_prune(&table, 0, h->core.map, &h->core.record, &progress.base))
		return false;
	flush(w, h, READY(h) & ~IN_SYNC(h) & ~dead_members(w, h));
	set_table(h, &table);
	store_table(w, h, ALL(h));
	return true;
}

/* ---- fewer states ---- */

/* Only an assembly and the join of a blank disk read the tables on the disks. */
void forget_rows(struct world *w, bool elects)
{
	u8 marked[EXTENTS] = {}, used = 0, blank = 0;

	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		blank |= h->rows.blank;
	for (u32 id = 1; id <= w->ids; id++)
		used |= BIT(w->places[id]);
	for (struct disk *disk = w->disks; disk < w->disks + DISKS; disk++) {
		disk->blank = elects ? disk->blank : 0;
		for_each_extent() {
			if (!elects && !(blank & BIT(disk - w->disks)))
				disk->marks[e] = 0;
			marked[e] |= disk->marks[e];
		}
	}
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
		if (!elects || !h->round)
			h->rows.recorded_blank = 0;
		for_each_extent() {
			h->rows.unstored[e] &= elects ? used : blank;
			marked[e] |= h->rows.marks[e];
		}
	}
	for_each_extent()
		w->missed[e] &= marked[e];
}
