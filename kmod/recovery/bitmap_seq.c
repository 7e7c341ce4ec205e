// SPDX-License-Identifier: GPL-2.0
/*
 * Bitmap sequence numbers show that a disk was rolled back.
 *
 * Each write of the bitmap gives a disk a higher sequence number. The writer and the record
 * remember that number. This check needs no other disk, so a bit may go to the holders of its
 * region alone.
 *
 * After a crash, the record may be old. So the high bits of a sequence number are its bitmap epoch,
 * which all copies share. An election compares the epochs of the copies.
 */
#include "recovery/core.h"

/*
 * Returns true if member @i must take part in each epoch, because a record that could be elected,
 * or the next one, may call it in sync or syncing.
 */
static bool needs_each_epoch(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	if (m->marks & DSTB_MARK_RECORDED || dstb_record_has_bitmap_seq(&core->record, i))
		return true;
	if (m->marks & DSTB_MARK_WRITE_BEHIND || dstb_record_is_witness(&core->record, i))
		return false;
	return core->phase != DSTB_COMMITTED || (m->link && m->data != DSTB_DATA_OUTDATED);
}

/**
 * dstb_core_next_bitmap_epoch() - begin a bitmap epoch, if all copies have the current one
 * @core:	the core
 *
 * Only copies in sync or in a resync count. If one of them is ever more than one epoch behind
 * another, it was rolled back.
 *
 * Return: true if it has begun. Each member that is ready should get a sequence number then.
 */
bool dstb_core_next_bitmap_epoch(struct dstb_core *core)
{
	u32 i;

	/* An early snapshot of a quiesce would count as rolled back beside a late one (Q8). */
	if (dstb_core_holds_writes(core))
		return false;
	for (i = 0; i < core->record.nr; i++)
		if (needs_each_epoch(core, i) && core->members[i].bitmap_seq < core->bitmap_epoch)
			return false;
	core->bitmap_epoch += DSTB_BITMAP_EPOCH;
	return true;
}

/**
 * dstb_core_next_bitmap_seq() - number the next write of the bitmap to a member
 * @core:	the core
 * @i:		the member. It gets one such write at a time
 *
 * Return: the sequence number. It is a new one, unless the member is in write-behind mode, or the
 * epoch has none left.
 */
DSTB_COUNTER dstb_core_next_bitmap_seq(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	if (m->bitmap_seq < core->bitmap_epoch)
		return core->bitmap_epoch;
	if (m->marks & DSTB_MARK_WRITE_BEHIND ||
	    dstb_bitmap_epoch_of(m->bitmap_seq + 1) != core->bitmap_epoch)
		return m->bitmap_seq;
	return m->bitmap_seq + 1;
}

/**
 * dstb_core_bitmap_seq_stored() - report that a write of the bitmap has succeeded
 * @core:	the core
 * @i:		the member. It has got no new link since dstb_core_next_bitmap_seq()
 * @bitmap_seq:	the result of dstb_core_next_bitmap_seq()
 */
void dstb_core_bitmap_seq_stored(struct dstb_core *core, u32 i, DSTB_COUNTER bitmap_seq)
{
	if (!(core->members[i].marks & DSTB_MARK_WRITE_BEHIND))
		core->members[i].bitmap_seq = bitmap_seq;
}

/**
 * dstb_core_epoch_expired() - decide whether the writes of a bitmap epoch can do without their bits
 * @core:	the core
 * @bitmap_epoch: the bitmap epoch
 *
 * A copy that is one bitmap epoch behind gets only the regions that the bitmap marks.
 *
 * Return: true if a disk that was rolled back to @bitmap_epoch gets a full resync, once another
 * disk has stored a sequence number of the current epoch.
 */
bool dstb_core_epoch_expired(const struct dstb_core *core, DSTB_COUNTER bitmap_epoch)
{
	return bitmap_epoch + DSTB_BITMAP_EPOCH < core->bitmap_epoch;
}

/**
 * dstb_core_may_clear_bits() - decide whether the bitmap may forget regions that all holders have
 * @core:	the core
 * @entry:	their extent
 *
 * Return: false while an election could bring back a removed member, which lacks these regions.
 * Also false while it would not notice that a holder has lost them in a rollback, and while it
 * could choose an earlier map. For write-behind members, see dstb_core_settled_bitmap_epoch().
 */
bool dstb_core_may_clear_bits(const struct dstb_core *core, const struct dstb_extent *entry)
{
	u32 i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (!dstb_record_has_bitmap_seq(&core->record, i) &&
		    !(core->members[i].marks & DSTB_MARK_WRITE_BEHIND))
			return false;
	}
	return !core->record.nr_before && core->phase == DSTB_COMMITTED;
}
