// SPDX-License-Identifier: GPL-2.0
/*
 * How a member leaves the copies in sync.
 *
 * A copy that looks connected may be dead. So a copy is given up only on evidence: the other copies
 * must store a heartbeat, a small durable write, that was sent after it began to leave. Until then
 * it is out of service, and requests wait for it. A commit follows.
 *
 * Members that have last copies leave together, and become last holders: last_holders.c. So they do
 * not hold up the extents that have other copies.
 */
#include "recovery/core.h"

#define EVIDENCE	(DSTB_MARK_PROVING | DSTB_MARK_PROVEN)

static bool is_copy_in_sync(const struct dstb_core *core, u32 i)
{
	return core->members[i].data == DSTB_DATA_IN_SYNC &&
	       !dstb_record_is_witness(&core->record, i);
}

/**
 * dstb_core_counts() - decide whether a member can stand in for another one
 * @core:	the core
 * @k:		the member
 * @others:	how sure that must be
 *
 * Return: true if it has all its data, and meets the conditions of @others.
 */
bool dstb_core_counts(const struct dstb_core *core, u32 k, enum dstb_others others)
{
	const struct dstb_member *m = &core->members[k];

	if (!is_copy_in_sync(core, k) || m->data_risk >= DSTB_DATA_RISK_BEHIND)
		return false;
	if (others >= DSTB_OTHERS_EXPECTED && m->marks & (DSTB_MARK_OUTDATING | DSTB_MARK_FAILING))
		return false;
	if (others >= DSTB_OTHERS_EXPECTED && m->link && m->marks & DSTB_MARK_MISSED)
		return false;
	if (others >= DSTB_OTHERS_READY && m->link != DSTB_LINK_READY)
		return false;
	return others < DSTB_OTHERS_PROVEN || m->marks & DSTB_MARK_PROVEN;
}

/**
 * dstb_core_is_redundant() - check that other members have the data of a member
 * @core:	the core
 * @i:		the member; the number of members to ask about all data
 * @others:	which other members count
 *
 * Return: true if each of its extents has a copy on one of them.
 */
bool dstb_core_is_redundant(const struct dstb_core *core, u32 i, enum dstb_others others)
{
	bool counts[DSTB_MAX_MEMBERS];
	u32 nr = core->record.nr, k;

	for (k = 0; k < nr; k++)
		counts[k] = k != i && dstb_core_counts(core, k, others);
	return dstb_map_covers(core->map, counts, nr, i < nr ? i : DSTB_ANY_NODE);
}

/**
 * dstb_core_has_other_copies() - check that writes would have enough copies without a member
 * @core:	the core
 * @i:		the member
 * @copies:	how many each of its extents must have; at least min_copies
 * @others:	which other members count
 *
 * Return: true if they would.
 */
bool dstb_core_has_other_copies(const struct dstb_core *core, u32 i, u32 copies,
				enum dstb_others others)
{
	bool counts[DSTB_MAX_MEMBERS];
	u32 nr = core->record.nr, k;

	for (k = 0; k < nr; k++)
		counts[k] = k != i && dstb_core_counts(core, k, others);
	if (copies < core->map->geo.min_copies)
		copies = core->map->geo.min_copies;
	return dstb_map_has_copies(core->map, counts, nr, i, copies ?: 1);
}

/**
 * dstb_core_is_spare() - decide whether the volume could go on without a member
 * @core:	the core
 * @i:		the member
 * @others:	which other members count
 *
 * The survivor of a pair is never spare. Otherwise both disks could say that they may go on alone.
 *
 * Return: true if it could.
 */
bool dstb_core_is_spare(const struct dstb_core *core, u32 i, enum dstb_others others)
{
	if (!is_copy_in_sync(core, i))
		return !core->members[i].rank;
	return !(core->members[i].marks & DSTB_MARK_SURVIVOR) &&
	       dstb_core_is_redundant(core, i, others);
}

static bool others_have_data(const struct dstb_core *core, u32 i, enum dstb_others others)
{
	u32 k;

	for (k = 0; k < core->record.nr; k++)
		if (k != i && core->map->used[k] && dstb_core_counts(core, k, others))
			return true;
	return false;
}

/**
 * dstb_core_may_leave_with_last_copies() - decide whether a member may leave as a last holder
 * @core:	the core
 * @i:		the member
 * @others:	which other members count
 *
 * If each extent has one holder, a member holds up no request for the other ones. A shard is of no
 * use alone, so parity has no last holders.
 *
 * Return: true if it is in sync, and other members have data that the volume could go on with.
 */
bool dstb_core_may_leave_with_last_copies(const struct dstb_core *core, u32 i,
					  enum dstb_others others)
{
	if (dstb_has_parity(&core->map->geo))
		return false;
	return is_copy_in_sync(core, i) && !(core->members[i].marks & DSTB_MARK_SURVIVOR) &&
	       core->members[i].data_risk != DSTB_DATA_RISK_BEHIND &&
	       core->phase >= DSTB_COMMITTING && dstb_map_most(core->map) > 1 &&
	       others_have_data(core, i, others);
}

/**
 * dstb_core_may_lose() - decide whether anything is gained if a silent member loses its link
 * @core:	the core
 * @i:		the member
 * @others:	which other members count
 *
 * Return: true if it is spare, or if other members could serve some extents without it.
 */
bool dstb_core_may_lose(const struct dstb_core *core, u32 i, enum dstb_others others)
{
	return dstb_core_is_spare(core, i, others) ||
	       dstb_core_may_leave_with_last_copies(core, i, others) ||
	       (core->members[i].rank && others_have_data(core, i, others));
}

/**
 * dstb_core_link_down() - report that a member is out of service
 * @core:	the core
 * @i:		the member. Requests wait for it, unless it is outdated, or got only some writes
 */
void dstb_core_link_down(struct dstb_core *core, u32 i)
{
	core->members[i].link = DSTB_LINK_DOWN;
	core->members[i].uninvolved = false;
	if (core->members[i].marks & (DSTB_MARK_WRITE_BEHIND | DSTB_MARK_PARTIAL))
		core->members[i].data = DSTB_DATA_OUTDATED;
	core->members[i].marks &= ~(EVIDENCE | DSTB_MARK_PARTIAL);
}

static void forget_evidence(struct dstb_core *core, u16 marks)
{
	u32 k;

	for (k = 0; k < core->record.nr; k++)
		core->members[k].marks &= ~marks;
}

/**
 * dstb_core_give_up() - go on without a member, as soon as that is safe
 * @core:	the core
 * @i:		the member, not ready. A copy in sync is outdating now; any other is outdated
 */
void dstb_core_give_up(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (!is_copy_in_sync(core, i)) {
		m->data = DSTB_DATA_OUTDATED;
	} else if (!(m->marks & DSTB_MARK_OUTDATING)) {
		m->marks |= DSTB_MARK_OUTDATING;
		forget_evidence(core, EVIDENCE);
	}
}

/* Returns true if no other holder of an extent can stand in for holder @i. */
static bool has_last_copy(const struct dstb_core *core, const struct dstb_extent *entry, u32 i)
{
	u32 k;

	for (k = 0; k < entry->nr; k++)
		if (dstb_slot_node(entry->slots[k]) != i &&
		    dstb_core_counts(core, dstb_slot_node(entry->slots[k]), DSTB_OTHERS_EXPECTED))
			return false;
	return dstb_core_is_current(core, entry, i);
}

/**
 * dstb_core_fail() - report an error of a member's disk
 * @core:	the core
 * @i:		the member
 * @entry:	the extent in whose slot it has occurred; NULL if there is none
 *
 * A member with last copies leaves if it holds up other data. It returns as their last holder.
 *
 * Return: true if it is out of service now. Otherwise only the request fails.
 */
bool dstb_core_fail(struct dstb_core *core, u32 i, const struct dstb_extent *entry)
{
	const struct dstb_member *m = &core->members[i];

	if (entry && has_last_copy(core, entry, i))
		return false;
	if (m->rank && (m->link != DSTB_LINK_READY || (!entry && m->marks & DSTB_MARK_PARTIAL)))
		return false;
	if (!m->rank && !dstb_core_is_spare(core, i, DSTB_OTHERS_EXPECTED) &&
	    !dstb_core_may_leave_with_last_copies(core, i, DSTB_OTHERS_EXPECTED))
		return false;
	dstb_core_link_down(core, i);
	dstb_core_give_up(core, i);
	return true;
}

/**
 * dstb_core_drop() - give a member up at once, in a volume that makes no more records
 * @core:	the core
 * @i:		the member
 */
void dstb_core_drop(struct dstb_core *core, u32 i)
{
	dstb_core_link_down(core, i);
	core->members[i].data = DSTB_DATA_OUTDATED;
	core->members[i].marks &= ~DSTB_MARK_OUTDATING;
}

static bool may_leave(const struct dstb_core *core, u32 i, enum dstb_others others)
{
	return core->members[i].marks & DSTB_MARK_OUTDATING && dstb_core_is_spare(core, i, others);
}

/* Returns true if those in @leave would leave an extent to a holder without enough evidence. */
static bool rests_on_unproven(const struct dstb_core *core, const struct dstb_extent *entry,
			      const bool *leave, enum dstb_others others)
{
	bool leaves = false, stays = false;
	u32 i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (dstb_core_counts(core, i, others))
			return false;
		leaves |= leave[i];
		stays |= !leave[i] && is_copy_in_sync(core, i);
	}
	return leaves && stays;
}

/* Returns true if all outdating members may go together. @leave gets them. */
static bool may_all_leave(const struct dstb_core *core, enum dstb_others others, bool *leave)
{
	bool any = false, unproven = false;
	struct dstb_extent entry;
	u32 cursor, i;

	for (i = 0; i < core->record.nr; i++) {
		leave[i] = core->members[i].marks & DSTB_MARK_OUTDATING &&
			   dstb_core_may_leave_with_last_copies(core, i, others);
		any |= leave[i];
		unproven |= !leave[i] && is_copy_in_sync(core, i) &&
			    !dstb_core_counts(core, i, others);
	}
	for (cursor = 0; any && unproven && dstb_map_next_group(core->map, &cursor, &entry);) {
		if (rests_on_unproven(core, &entry, leave, others))
			return false;
	}
	return any;
}

/* Members that were given up earlier, but have missed nothing, get the same rank as these. */
static void leave_together(struct dstb_core *core)
{
	const struct dstb_member *m = core->members;
	bool leave[DSTB_MAX_MEMBERS];
	u32 i;

	if (!may_all_leave(core, DSTB_OTHERS_PROVEN, leave))
		return;
	for (i = 0; i < core->record.nr; i++)
		leave[i] |= m[i].marks & DSTB_MARK_CURRENT &&
			    m[i].data_risk < DSTB_DATA_RISK_BEHIND &&
			    !(m[i].link && m[i].marks & DSTB_MARK_WRITE_BEHIND);
	dstb_core_rank_last_copies(core, leave);
}

/**
 * dstb_core_is_needed() - find out whether requests must wait for a member that is away
 * @core:	the core
 * @i:		the member
 *
 * Return: true for a last holder without a link. Also true if it is outdating, and the members in
 * service lack some of its data.
 */
bool dstb_core_is_needed(const struct dstb_core *core, u32 i)
{
	if (core->members[i].rank)
		return !core->members[i].link;
	return core->members[i].marks & DSTB_MARK_OUTDATING &&
	       !may_leave(core, i, DSTB_OTHERS_READY);
}

/**
 * dstb_core_needs_evidence() - ask whether heartbeats are urgent
 * @core:	the core
 *
 * Return: true if the members that are ready, and not yet proven, must get one now.
 */
bool dstb_core_needs_evidence(const struct dstb_core *core)
{
	bool leave[DSTB_MAX_MEMBERS];
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (may_leave(core, i, DSTB_OTHERS_READY))
			return true;
	return may_all_leave(core, DSTB_OTHERS_READY, leave);
}

/**
 * dstb_core_end_heartbeat() - report the result of a heartbeat, and give up what it allows
 * @core:	the core
 * @i:		the member that got it
 * @ok:		its disk has stored it. Else the disk has reported an error
 */
void dstb_core_end_heartbeat(struct dstb_core *core, u32 i, bool ok)
{
	struct dstb_member *m = core->members;
	u32 k;

	if (!ok)
		m[i].marks |= DSTB_MARK_FAILING;
	else if (m[i].marks & DSTB_MARK_PROVING)
		m[i].marks |= DSTB_MARK_PROVEN;
	m[i].marks &= ~(DSTB_MARK_PROVING | (ok ? DSTB_MARK_FAILING : 0));
	for (k = 0; k < core->record.nr; k++) {
		if (!may_leave(core, k, DSTB_OTHERS_PROVEN))
			continue;
		m[k].data = DSTB_DATA_OUTDATED;
		m[k].marks &= ~(DSTB_MARK_OUTDATING | DSTB_MARK_FAILING);
		m[k].marks |= DSTB_MARK_CURRENT;
	}
	leave_together(core);
	/* Evidence that is not used now would be old when it is used. */
	if (!dstb_core_needs_evidence(core))
		forget_evidence(core, DSTB_MARK_PROVEN);
}

/**
 * dstb_core_skip() - report that the data of the volume changes without a member
 * @core:	the core
 * @i:		the member. A write is about to be acknowledged, or copies were made equal
 *
 * Return: false if the member is in sync, so the change must reach it first (R1).
 */
bool dstb_core_skip(struct dstb_core *core, u32 i)
{
	core->members[i].marks &= ~DSTB_MARK_CURRENT;
	return core->members[i].data != DSTB_DATA_IN_SYNC;
}
