// SPDX-License-Identifier: GPL-2.0
/*
 * Members that nobody waits for. All writes to a write-behind member, also those of metadata, go to
 * a backlog that keeps their order. So its disk is always in a state that a broken link could have
 * left earlier.
 *
 * The end of a write to such a member proves nothing. What its disk has is known only from a
 * barrier ack: a flush in the backlog, which names the record and the bitmap sequence number that
 * came before it.
 *
 * It never counts as in sync, and a bitmap epoch begins without it. The record has its last barrier
 * ack instead, so that an election still notices a rollback.
 */
#include "recovery/core.h"

/**
 * dstb_core_may_write_behind() - decide whether the volume can do without waiting for a member
 * @core:	the core
 * @i:		the member
 * @copies:	how many other copies in sync each of its extents must have; at least min_copies
 *
 * Return: true if it has them, and the other members that store a record at once are a quorum.
 */
bool dstb_core_may_write_behind(const struct dstb_core *core, u32 i, u32 copies)
{
	/* An old shard fits no other one. */
	if (dstb_has_parity(&core->map->geo))
		return false;
	return !dstb_record_is_witness(&core->record, i) && core->phase >= DSTB_COMMITTING &&
	       dstb_core_has_prompt_quorum(core, i) &&
	       dstb_core_has_other_copies(core, i, copies, DSTB_OTHERS_READY);
}

/**
 * dstb_core_set_write_behind() - enter write-behind mode, right after dstb_core_link_up()
 * @core:	the core
 * @i:		the member
 *
 * Return: true if it is in write-behind mode now. That lasts until dstb_core_caught_up(), or its
 * next link.
 */
bool dstb_core_set_write_behind(struct dstb_core *core, u32 i)
{
	if (core->members[i].data != DSTB_DATA_OUTDATED || !dstb_core_may_write_behind(core, i, 1))
		return false;
	core->members[i].marks |= DSTB_MARK_WRITE_BEHIND;
	return true;
}

/**
 * dstb_core_barrier_ack() - describe what a write-behind member has got so far
 * @core:	the core
 * @i:		the member, with its link up
 * @bitmap_seq:	the last one that has entered its backlog, if it is ready
 *
 * Return: the barrier ack, for the end of its backlog.
 */
struct dstb_barrier_ack dstb_core_barrier_ack(const struct dstb_core *core, u32 i,
					      DSTB_COUNTER bitmap_seq)
{
	const struct dstb_member *m = &core->members[i];
	bool sent = m->marks & DSTB_MARK_SENT, ready = m->link == DSTB_LINK_READY;

	return (struct dstb_barrier_ack) {
		.gen = sent ? core->record.gen : m->gen,
		.bitmap_seq = ready ? bitmap_seq : m->bitmap_seq,
		.whole = sent && ready &&
			 !(core->record.entries[i].flags & DST_DISK_NODE_INCONSISTENT),
	};
}

/**
 * dstb_core_confirm() - report that a write-behind member has flushed up to a barrier ack
 * @core:	the core
 * @i:		the member. Its link has been up since dstb_core_barrier_ack()
 * @barrier_ack: the barrier ack
 */
void dstb_core_confirm(struct dstb_core *core, u32 i, const struct dstb_barrier_ack *barrier_ack)
{
	struct dstb_member *m = &core->members[i];

	if (dstb_gen_before(m->gen, barrier_ack->gen))
		m->gen = barrier_ack->gen;
	m->bitmap_seq = barrier_ack->bitmap_seq;
}

/**
 * dstb_core_settled_bitmap_epoch() - find out which writes a write-behind member has for good
 * @core:	the core
 * @i:		the member
 *
 * The bit of a region may be cleared only if its last write to the member came in an earlier bitmap
 * epoch. Then that write is durable, and each later writer would notice a rollback to before it.
 *
 * Return: the bitmap epoch; 0 while the latest record is not committed.
 */
DSTB_COUNTER dstb_core_settled_bitmap_epoch(const struct dstb_core *core, u32 i)
{
	DSTB_COUNTER bitmap_seq = core->record.entries[i].bitmap_seq;

	if (core->phase != DSTB_COMMITTED || bitmap_seq > core->members[i].bitmap_seq)
		return 0;
	return dstb_bitmap_epoch_of(bitmap_seq);
}

/**
 * dstb_core_caught_up() - report that a member leaves write-behind mode
 * @core:	the core, between two rounds of writes
 * @i:		the member. Its backlog is empty, and has ended with a barrier ack
 */
void dstb_core_caught_up(struct dstb_core *core, u32 i)
{
	core->members[i].marks &= ~(DSTB_MARK_WRITE_BEHIND | DSTB_MARK_SENT);
}
