// SPDX-License-Identifier: GPL-2.0
/*
 * Changes of the extent map. The map names only complete copies: a member in sync has all
 * acknowledged writes in all its slots. So a move has no state on the disks. It fills free slots,
 * and then one record switches the extent to them.
 *
 * The caller lets no request use an extent from before its switch until the commit. By the switch,
 * it has flushed the holders in sync, old and new, and they have stored a new bitmap sequence
 * number since.
 */
#include "recovery/core.h"

static bool is_serving(const struct dstb_core *core, u32 i)
{
	return core->members[i].data == DSTB_DATA_IN_SYNC &&
	       core->members[i].link == DSTB_LINK_READY;
}

static bool is_write_behind(const struct dstb_core *core, u32 i)
{
	return core->members[i].marks & DSTB_MARK_WRITE_BEHIND &&
	       core->members[i].link == DSTB_LINK_READY;
}

/**
 * dstb_core_may_fill() - decide whether free slots of a member may be written
 * @core:	the core
 * @i:		the member
 *
 * Return: true if no record that could count, not even the member's own, still uses these slots. A
 * write-behind member stores the latest record before these writes. An uninvolved node has the same
 * slots in its own record.
 */
bool dstb_core_may_fill(const struct dstb_core *core, u32 i)
{
	return core->phase == DSTB_COMMITTED && (is_serving(core, i) || is_write_behind(core, i)) &&
	       (!dstb_gen_before(core->members[i].gen, core->record.map_gen) ||
		core->members[i].uninvolved || core->members[i].marks & DSTB_MARK_SENT);
}

/**
 * dstb_core_may_discard() - decide whether a member's free and unwritten space may be discarded
 * @core:	the core
 * @i:		the member
 *
 * It need not be in sync. But an outdated copy that keeps an old map must also keep the data which
 * that map names.
 *
 * Return: true if no record that could count, not even the member's own, has data there.
 */
bool dstb_core_may_discard(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	return dstb_core_may_fill(core, i) ||
	       (core->phase == DSTB_COMMITTED && m->link &&
		(!dstb_gen_before(m->gen, core->record.gen) || m->uninvolved ||
		 m->marks & DSTB_MARK_SENT));
}

/**
 * dstb_core_may_switch() - decide whether the map may change now
 * @core:	the core
 *
 * Return: true if everything before is committed, and a quorum could store the next record.
 */
bool dstb_core_may_switch(const struct dstb_core *core)
{
	return dstb_core_may_amend(core);
}

/**
 * dstb_core_forget_cost() - find out what an extent could lose with a member
 * @core:	the core
 * @entry:	the extent, as for dstb_cost_of_forgetting(). Its other holders stay
 * @i:		the member
 *
 * Return: as dstb_cost_of_forgetting().
 */
enum dstb_forget_cost dstb_core_forget_cost(const struct dstb_core *core,
					    const struct dstb_extent *entry, u32 i)
{
	u32 serving = 0, node, k;

	for (k = 0; k < entry->nr; k++) {
		node = dstb_slot_node(entry->slots[k]);
		serving |= (node != i && is_serving(core, node)) << k;
	}
	return dstb_cost_of_forgetting(entry, dstb_core_copies(core, entry, serving));
}

/**
 * dstb_core_may_switch_extent() - decide whether an entry of the map may change
 * @core:	the core, after dstb_core_may_switch()
 * @from:	the entry now
 * @to:		the new entry
 *
 * Return: true if each holder that requests would wait for is ready, each new one is in sync or in
 * write-behind mode, those that go may be forgotten, and the copies in sync do not get fewer,
 * except down to what the policy wants.
 */
bool dstb_core_may_switch_extent(const struct dstb_core *core, const struct dstb_extent *from,
				 const struct dstb_extent *to)
{
	u32 before = 0, after = 0, i, k;
	bool forgets = false;

	for (k = 0; k < from->nr; k++)
		if (core->members[dstb_slot_node(from->slots[k])].data == DSTB_DATA_IN_SYNC)
			before |= 1U << k;
	for (k = 0; k < to->nr; k++) {
		i = dstb_slot_node(to->slots[k]);
		if (is_serving(core, i) ||
		    (dstb_extent_find(from, i) < from->nr && dstb_core_serves(core, from, i)))
			after |= 1U << k;
		else if (dstb_extent_find(from, i) == from->nr && !is_write_behind(core, i))
			return false;
		else if (core->members[i].data && core->members[i].link != DSTB_LINK_READY)
			return false;
	}
	for (k = 0; k < from->nr; k++)
		forgets |= dstb_extent_find(to, dstb_slot_node(from->slots[k])) == to->nr;
	before = dstb_core_copies(core, from, before);
	after = dstb_core_copies(core, to, after);
	return after && (after >= before || after >= dstb_full_copies(&core->map->geo)) &&
	       !(forgets && dstb_cost_of_forgetting(from, after));
}

/**
 * dstb_core_switch_needs_bits() - find the subextents that must be in the bitmap before a switch
 * @core:	the core
 * @from:	the entry now
 * @to:		the new entry
 *
 * Return: the subextents of a first write, because outdated holders have missed the zeroes. All
 * written ones if a new holder is in write-behind mode, because it may never store what it has got.
 */
u32 dstb_core_switch_needs_bits(const struct dstb_core *core, const struct dstb_extent *from,
				const struct dstb_extent *to)
{
	u32 needs = to->written & ~from->written;
	u32 i, k;

	for (k = 0; k < to->nr; k++) {
		i = dstb_slot_node(to->slots[k]);
		if (is_write_behind(core, i) && dstb_extent_find(from, i) == from->nr)
			needs = to->written;
	}
	return to->nr > 1 ? needs : 0;
}

/**
 * dstb_core_switch_extent() - report that an entry of the map changes
 * @core:	the core, after dstb_core_may_switch_extent(). dstb_core_new_switch() must follow
 * @from:	the entry before
 * @to:		the new entry
 * @holders:	gets true for the holders of both, except in a first write. That frees nothing, so
 *		only its own extent must wait for them: see dstb_core_is_storing()
 */
void dstb_core_switch_extent(struct dstb_core *core, const struct dstb_extent *from,
			     const struct dstb_extent *to, bool *holders)
{
	u32 k;

	if (to->written & ~from->written) {
		/* The first write has zeroed the slots, but not those of outdated holders. */
		for (k = 0; k < to->nr; k++)
			dstb_core_skip(core, dstb_slot_node(to->slots[k]));
		return;
	}
	for (k = 0; k < from->nr; k++)
		holders[dstb_slot_node(from->slots[k])] = true;
	for (k = 0; k < to->nr; k++)
		holders[dstb_slot_node(to->slots[k])] = true;
}

/**
 * dstb_core_new_map() - make the next record, with the map that the caller has just changed
 * @core:	the core
 *
 * A copy is whole only together with its map. A member that gets the writes has the data that came
 * before this map, or is inconsistent already. For the others, see dstb_core_keeps_old_map().
 */
void dstb_core_new_map(struct dstb_core *core)
{
	dstb_core_new_record(core);
	core->record.map_gen = core->record.gen;
}

/* A member that is not ready needs the latest record to join. A backlog takes one at once. */
static bool may_lag(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	return m->link == DSTB_LINK_READY && !(m->marks & DSTB_MARK_WRITE_BEHIND) &&
	       (m->uninvolved || !dstb_gen_before(m->gen, core->record.gen));
}

/**
 * dstb_core_new_switch() - like dstb_core_new_map(), if only some entries have changed
 * @core:	the core
 * @holders:	from dstb_core_switch_extent(). The commit waits for them. The other members
 *		become uninvolved nodes
 */
void dstb_core_new_switch(struct dstb_core *core, const bool *holders)
{
	bool uninvolved[DSTB_MAX_MEMBERS];
	u32 nr = core->record.nr, i;

	for (i = 0; i < nr; i++)
		uninvolved[i] = !holders[i] && may_lag(core, i);
	dstb_core_new_map(core);
	for (i = 0; i < nr; i++)
		core->members[i].uninvolved = uninvolved[i];
}

/**
 * dstb_core_is_storing() - decide whether a first write still waits for a holder after its commit
 * @core:	the core
 * @i:		the holder
 * @gen:	of a record with the switch
 *
 * Return: true if it would get writes to subextents that its own map calls unwritten.
 */
bool dstb_core_is_storing(const struct dstb_core *core, u32 i, struct dstb_gen gen)
{
	const struct dstb_member *m = &core->members[i];

	return m->link == DSTB_LINK_READY && dstb_gen_before(m->gen, gen) &&
	       (m->uninvolved || !(m->marks & (DSTB_MARK_WRITE_BEHIND | DSTB_MARK_MISSED)));
}
