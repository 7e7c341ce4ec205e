// SPDX-License-Identifier: GPL-2.0
/*
 * Which holders have the current data of an extent, if none of them is in sync.
 *
 * Say extent E is on x and y, and extent F on y and z. x is outdated, and then y leaves. Writes to
 * F must go on, so y is given up, although it has the last current copy of E. It gets a rank for
 * that, above the ranks of all members that have left before. The last holders of an extent without
 * a holder in sync are its holders with the highest rank. Requests for it wait until one of them
 * serves.
 *
 * Members that leave together share a rank. The first that returns gets one of its own, before it
 * serves. A member keeps its rank until it is in sync, or is the last holder of nothing.
 */
#include "recovery/core.h"

static u32 effective_rank(const struct dstb_core *core, u32 i)
{
	return core->members[i].data == DSTB_DATA_IN_SYNC ? DSTB_RANK_IN_SYNC :
							    core->members[i].rank;
}

static u32 top_effective_rank(const struct dstb_core *core, const struct dstb_extent *entry)
{
	u32 top = 0, k;

	for (k = 0; k < entry->nr; k++)
		if (effective_rank(core, dstb_slot_node(entry->slots[k])) > top)
			top = effective_rank(core, dstb_slot_node(entry->slots[k]));
	return top;
}

/**
 * dstb_core_is_current() - check that a holder has all acknowledged writes of an extent
 * @core:	the core
 * @entry:	the extent
 * @i:		one of its holders
 *
 * Return: true if it is in sync, or a last holder of the extent.
 */
bool dstb_core_is_current(const struct dstb_core *core, const struct dstb_extent *entry, u32 i)
{
	return effective_rank(core, i) &&
	       effective_rank(core, i) == top_effective_rank(core, entry);
}

/* Returns true if holder @i is not in sync, but has the last current copy of an extent. */
bool dstb_core_is_last_holder(const struct dstb_core *core, const struct dstb_extent *entry, u32 i)
{
	return core->members[i].rank && dstb_core_is_current(core, entry, i);
}

/* Returns true if holder @i has the current data of an extent, and gets its requests. */
bool dstb_core_serves(const struct dstb_core *core, const struct dstb_extent *entry, u32 i)
{
	return core->members[i].link == DSTB_LINK_READY && dstb_core_is_current(core, entry, i);
}

/**
 * dstb_core_access() - decide whether a request for an extent may begin, or be acknowledged
 * @core:	the core
 * @entry:	the extent
 * @write:	the request changes data
 *
 * A holder in sync that is away is no obstacle here, because the legs of a request wait for it.
 * With parity, each row decides for itself whether it can be read.
 *
 * Return: the verdict.
 */
enum dstb_permit dstb_core_access(const struct dstb_core *core, const struct dstb_extent *entry,
				  bool write)
{
	u32 in_sync = 0, committed = 0, serving = 0, marks = 0, i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		marks |= core->members[i].marks;
		serving |= dstb_core_serves(core, entry, i) << k;
		if (core->members[i].data != DSTB_DATA_IN_SYNC)
			continue;
		in_sync |= 1U << k;
		committed |= !!(core->members[i].marks & DSTB_MARK_COMMITTED) << k;
	}
	in_sync = dstb_core_copies(core, entry, in_sync);
	committed = dstb_core_copies(core, entry, committed);
	serving = dstb_core_copies(core, entry, serving);
	if (!in_sync && !serving && (write || !dstb_has_parity(&core->map->geo)))
		return DSTB_ACCESS_WAITS;
	/* A copy counts towards min_copies only if each later election would use it (R1). */
	if (write && core->map->geo.min_copies > 1 && committed < core->map->geo.min_copies)
		return DSTB_ACCESS_WAITS;
	/* An election could still choose a last holder that the write would skip. */
	if (write && in_sync && !committed && marks & DSTB_MARK_LAST_HOLDER)
		return DSTB_ACCESS_SOON;
	return DSTB_ACCESS_GOES;
}

/**
 * dstb_core_count_unavailable() - count the extents that no holder serves
 * @core:	the core
 *
 * This visits the groups only if the members that are ready and in sync lack some extent.
 *
 * Return: their number. Unwritten ones count, because writes to them wait. Lost ones don't.
 */
u32 dstb_core_count_unavailable(const struct dstb_core *core)
{
	bool ready[DSTB_MAX_MEMBERS];
	struct dstb_extent entry;
	u32 nr = 0, cursor, alike, serving, k;

	for (k = 0; k < core->record.nr; k++)
		ready[k] = core->members[k].data == DSTB_DATA_IN_SYNC &&
			   core->members[k].link == DSTB_LINK_READY;
	if (dstb_map_covers(core->map, ready, core->record.nr, DSTB_ANY_NODE))
		return 0;
	for (cursor = 0; (alike = dstb_map_next_group(core->map, &cursor, &entry));) {
		for (k = 0, serving = 0; k < entry.nr; k++)
			if (dstb_core_serves(core, &entry, dstb_slot_node(entry.slots[k])))
				serving |= 1U << k;
		if (!dstb_core_copies(core, &entry, serving) &&
		    !(entry.flags & DST_DISK_EXTENT_LOST))
			nr += alike;
	}
	return nr;
}

/* Raises all ranks from @rank on, so that @rank is free. */
void dstb_core_free_rank(struct dstb_core *core, u32 rank)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		core->members[i].rank += core->members[i].rank >= rank;
}

/* Returns true if a member with this @rank exists, other than member @except. */
static bool is_taken(const struct dstb_core *core, u32 rank, u32 except)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (i != except && core->members[i].rank == rank)
			return true;
	return false;
}

static u32 top_rank(const struct dstb_core *core)
{
	u32 top = 0, i;

	for (i = 0; i < core->record.nr; i++)
		if (core->members[i].rank > top)
			top = core->members[i].rank;
	return top;
}

/**
 * dstb_core_settle_ranks() - take their ranks from the members that are last holders of nothing
 * @core:	the core
 *
 * The other ranks are numbered from 1 afterwards.
 */
void dstb_core_settle_ranks(struct dstb_core *core)
{
	u32 undecided = 0, cursor, rank, i, k;
	bool last_holder[DSTB_MAX_MEMBERS] = {};
	struct dstb_extent entry;

	for (i = 0; i < core->record.nr; i++)
		undecided += !!core->members[i].rank;
	if (!undecided)
		return;
	for (cursor = 0; undecided && dstb_map_next_group(core->map, &cursor, &entry);) {
		for (k = 0; k < entry.nr; k++) {
			i = dstb_slot_node(entry.slots[k]);
			if (last_holder[i] || !dstb_core_is_last_holder(core, &entry, i))
				continue;
			last_holder[i] = true;
			undecided--;
		}
	}
	for (i = 0; i < core->record.nr; i++) {
		core->members[i].rank = last_holder[i] ? core->members[i].rank : 0;
		core->members[i].marks |= last_holder[i] ? DSTB_MARK_LAST_HOLDER : 0;
	}
	for (rank = top_rank(core); rank; rank--)
		if (!is_taken(core, rank, core->record.nr))
			for (i = 0; i < core->record.nr; i++)
				core->members[i].rank -= core->members[i].rank > rank;
}

/**
 * dstb_core_rank_last_copies() - give some members up together, although they have last copies
 * @core:	the core
 * @leave:	for each member, whether it is among them. Each has all acknowledged writes
 */
void dstb_core_rank_last_copies(struct dstb_core *core, const bool *leave)
{
	u32 rank = top_rank(core) + 1, i;

	for (i = 0; i < core->record.nr; i++) {
		struct dstb_member *m = &core->members[i];

		if (!leave[i])
			continue;
		m->rank = rank;
		m->data = DSTB_DATA_OUTDATED;
		m->marks &= ~(DSTB_MARK_OUTDATING | DSTB_MARK_FAILING);
		m->marks |= DSTB_MARK_CURRENT;
	}
	dstb_core_settle_ranks(core);
}

/**
 * dstb_core_promote() - rank a returning last holder above those that left together with it
 * @core:	the core
 * @i:		the last holder
 *
 * Return: false if it has its rank alone.
 */
bool dstb_core_promote(struct dstb_core *core, u32 i)
{
	if (!is_taken(core, core->members[i].rank, i))
		return false;
	dstb_core_free_rank(core, core->members[i].rank + 1);
	core->members[i].rank++;
	dstb_core_settle_ranks(core);
	return true;
}
