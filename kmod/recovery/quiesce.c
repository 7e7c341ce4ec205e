// SPDX-License-Identifier: GPL-2.0
/*
 * A quiesce is one record with DST_DISK_QUIESCED. A copy in sync gets no write while its disk may
 * have that record. So a snapshot of the disk says by itself whether it has the data of that point
 * in time. docs/dev/recovery.md lists the rules Q1 to Q9.
 */
#include "recovery/core.h"

/**
 * dstb_core_find_unready() - find a member that keeps the volume from a quiesce (Q2)
 * @core:	the core
 *
 * Return: a copy in sync that is not ready, or a last holder; else the number of members.
 */
u32 dstb_core_find_unready(const struct dstb_core *core)
{
	const struct dstb_member *m = core->members;
	u32 i;

	for (i = 0; i < core->record.nr && !dstb_record_is_witness(&core->record, i); i++)
		if (m[i].rank || (m[i].data == DSTB_DATA_IN_SYNC && m[i].link != DSTB_LINK_READY))
			return i;
	return core->record.nr;
}

/**
 * dstb_core_quiesce() - make the record of a quiesce
 * @core:	the core, between two rounds. No write or move is under way (Q1). The copies in sync
 *		were flushed (Q3), and are equal (Q9)
 *
 * Return: false if a copy is missing, or something is not committed yet.
 */
bool dstb_core_quiesce(struct dstb_core *core)
{
	if (!dstb_core_may_amend(core) || dstb_core_find_unready(core) < core->record.nr)
		return false;
	dstb_core_new_record(core);
	core->wanted |= DST_DISK_QUIESCED;
	core->record.flags = core->wanted;
	return true;
}

/**
 * dstb_core_holds_writes() - decide whether a quiesce keeps new writes waiting (Q4)
 * @core:	the core
 *
 * A copy in sync also counts while it is away. So no write is under way when it returns, and it may
 * join even if it can't store a record.
 *
 * Return: true until each member that would get them has stored a later record.
 */
bool dstb_core_holds_writes(const struct dstb_core *core)
{
	const struct dstb_member *m;

	for (m = core->members; m < core->members + core->record.nr; m++)
		if (m->quiesced && (m->link == DSTB_LINK_READY || m->data == DSTB_DATA_IN_SYNC))
			return true;
	return core->record.flags & DST_DISK_QUIESCED;
}

/**
 * dstb_core_must_drop_flag() - decide whether a member needs a later record before it joins (Q5)
 * @core:	the core
 * @i:		the member
 *
 * Return: true if its disk may have the flag, and writes may be under way.
 */
bool dstb_core_must_drop_flag(const struct dstb_core *core, u32 i)
{
	return core->members[i].quiesced && !dstb_core_holds_writes(core);
}
