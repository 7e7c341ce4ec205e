// SPDX-License-Identifier: GPL-2.0
/*
 * The model of kmod/regions/stripes.c. kmod/recovery/missed_stripes.c changes and reads the tables.
 *
 * Each extent is one stripe, and has its own block of the table. A state keeps only the shards that
 * have missed this stripe.
 */
#include "model.h"
#include "recovery/missed_stripes.h"

static u64 stripe_address(const struct host *h, u32 e)
{
	return dstb_extent_sectors(&h->core.map->geo, e);
}

/* Returns the module's table for the @marks of all extents. */
struct dst_disk_stripes unpack_marks(const struct host *h, const u8 *marks)
{
	struct dst_disk_stripes table = {};

	for_each_extent()
		for (u32 left = marks[e]; left; left &= left - 1)
			dstb_stripes_add(&table, &h->core.map->geo, stripe_address(h, e),
					 DST_DISK_ROW, __builtin_ctz(left));
	return table;
}

/* Makes @table the one in memory. No disk has the blocks that change. */
static void set_table(struct host *h, const struct dst_disk_stripes *table)
{
	for_each_extent() {
		u32 marks =
			dstb_stripes_missed_span(table, &h->core.map->geo, stripe_address(h, e));

		if (marks != h->stripes.marks[e])
			h->stripes.unstored[e] = BIT(DISKS) - 1;
		h->stripes.marks[e] = marks;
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
	return members_on(h, h->stripes.blank);
}

/* Returns the holders that have joined, and have missed no write to extent @e (M3). */
u8 stripe_holders(const struct host *h, u32 e)
{
	if (is_replaying(h))
		return 0;
	return holders_of(entry_of(h, e), ~h->stripes.marks[e]) & READY(h);
}

/* ---- marking and storing ---- */

/* A write skips the holders in @set (M1). */
void mark_stripe(struct world *w, struct host *h, u32 e, u8 set)
{
	u8 shards = shards_in(entry_of(h, e), set), marks[EXTENTS];
	struct dst_disk_stripes table;

	w->missed[e] |= shards;
	memcpy(marks, h->stripes.marks, sizeof(marks));
	marks[e] |= shards;
	table = unpack_marks(h, marks);
	set_table(h, &table);
}

/* Returns the members whose disks may lack marks of extent @e. */
u8 lacking_marks(const struct host *h, u32 e)
{
	return members_on(h, h->stripes.unstored[e]);
}

/* Stores the table on those of @set that get writes. Returns false if there is nothing to do. */
bool store_table(struct world *w, struct host *h, u8 set)
{
	bool any = false;

	set &= WRITTEN(h) & LINKED_COPIES(h) & ~dead_members(w, h);
	for_each_extent() {
		for (u32 left = set & lacking_marks(h, e); left; left &= left - 1) {
			u32 d = h->disks[__builtin_ctz(left)];

			w->disks[d].marks[e] = h->stripes.marks[e];
			h->stripes.unstored[e] &= ~BIT(d);
			any = true;
		}
	}
	return any;
}

bool store_marks(struct world *w, struct host *h, u32 i)
{
	return h->stripes.awaited && store_table(w, h, BIT(i));
}

/* Returns false if a holder that gets writes can't store the marks before a switch (M2). */
bool store_stripes_for_switch(struct world *w, struct host *h, u32 e, struct entry to)
{
	if (entry_of(h, e).unwritten && !to.unwritten)
		mark_stripe(w, h, e, ~WRITTEN(h));
	store_table(w, h, ALL(h));
	return to.unwritten || !(to.holders & WRITTEN(h) & lacking_marks(h, e));
}

/* ---- members ---- */

/* Adds the table of member @i to @table, where its disk has a bit. It is in sync, or blank. */
void merge_marks(struct world *w, struct host *h, u32 i, struct dst_disk_stripes *table)
{
	const struct disk *disk = disk_of(w, h, i);
	struct dst_disk_stripes theirs;
	u8 marks[EXTENTS];

	for_each_extent() {
		marks[e] = disk->bits & BIT(e) ? disk->marks[e] : 0;
		h->stripes.unstored[e] |= marks[e] ? BIT(DISKS) - 1 : 0;
	}
	theirs = unpack_marks(h, marks);
	if (IN_SYNC(h) & BIT(i))
		dstb_stripes_prune(&theirs, 0, h->core.map, &h->core.record, NULL);
	else
		dstb_stripes_keep_own(&theirs, 0, h->core.map, i);
	dstb_stripes_merge(table, &h->core.map->geo, &theirs);
}

/* Member @i was not in sync, and joins. It gets the table first (M2). */
void join_stripes(struct world *w, struct host *h, u32 i, enum dstb_join how)
{
	if (how == DSTB_JOIN_FULL_RESYNC) {
		h->stripes.blank |= BIT(h->disks[i]);
		for_each_extent() {
			h->stripes.unstored[e] |= BIT(h->disks[i]);
			mark_stripe(w, h, e, BIT(i));
		}
	} else if (how == DSTB_JOIN_RESYNC && blank_members(h) & BIT(i)) {
		struct dst_disk_stripes table = unpack_marks(h, h->stripes.marks);

		merge_marks(w, h, i, &table);
		set_table(h, &table);
	}
	if (how == DSTB_JOIN_KEEP)
		clear_blank(h, i);
	store_table(w, h, WRITTEN(h));
}

void clear_blank(struct host *h, u32 i)
{
	h->stripes.blank &= ~BIT(h->disks[i]);
}

/* A round of superblocks begins. */
void note_blank(struct host *h)
{
	h->stripes.recorded_blank = h->stripes.blank;
}

/* An assembly merges the tables of the members in sync, where these have a bit (M4). */
void load_stripes(struct world *w, struct host *h, const struct disk *winner)
{
	struct dst_disk_stripes table = {};

	h->stripes.blank = winner->blank;
	if (!(layout_of(h)->used & ~MARKED(h, RECORDED)))
		return;
	for (u32 left = IN_SYNC(h); left; left &= left - 1)
		merge_marks(w, h, __builtin_ctz(left), &table);
	set_table(h, &table);
}

bool has_marks(const struct host *h)
{
	return h->stripes.marks[JOURNAL] | h->stripes.marks[ROW];
}

struct checkpoint {
	struct dstb_stripes_progress base;
	struct world *w;
	struct host *h;
};

static bool has_region(const struct dstb_stripes_progress *base, u32 i, u64 address)
{
	const struct checkpoint *p = (const struct checkpoint *)base;
	u32 e = address >> p->h->core.map->geo.shift;

	return READY(p->h) & ~p->h->lacks[e] & BIT(i) && can_reach(p->w, p->h, BIT(i));
}

/* Forgets what all holders of a shard have got durably (M5). */
bool prune_stripes(struct world *w, struct host *h, u32 unused)
{
	const struct checkpoint progress = { { has_region }, w, h };
	struct dst_disk_stripes table;

	if (!has_marks(h) || h->core.phase != DSTB_COMMITTED)
		return false;
	table = unpack_marks(h, h->stripes.marks);
	if (!dstb_stripes_prune(&table, 0, h->core.map, &h->core.record, &progress.base))
		return false;
	flush(w, h, READY(h) & ~IN_SYNC(h) & ~dead_members(w, h));
	set_table(h, &table);
	store_table(w, h, ALL(h));
	return true;
}

/* ---- fewer states ---- */

/* Only an assembly and the join of a blank disk read the tables on the disks. */
void forget_stripes(struct world *w, bool elects)
{
	u8 marked[EXTENTS] = {}, used = 0, blank = 0;

	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		blank |= h->stripes.blank;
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
			h->stripes.recorded_blank = 0;
		for_each_extent() {
			h->stripes.unstored[e] &= elects ? used : blank;
			marked[e] |= h->stripes.marks[e];
		}
	}
	for_each_extent()
		w->missed[e] &= marked[e];
}
