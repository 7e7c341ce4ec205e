// SPDX-License-Identifier: GPL-2.0
/*
 * Stamps show that a disk was rolled back.
 *
 * Each write of the bitmap gives a disk a higher stamp. The writer and the record remember it. That
 * needs no other disk, so a bit may go to the holders of its region alone.
 *
 * After a crash, the record may be old. So the high bits of a stamp are its era, which all copies
 * share. An election compares their eras.
 */
#include "recovery/core.h"

/* Returns true if a record may call member @i stamped: one that could be elected, or the next. */
static bool keeps_step(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	if (m->marks & DSTB_MARK_RECORDED || dstb_record_is_stamped(&core->record, i))
		return true;
	if (m->marks & DSTB_MARK_WRITE_BEHIND || dstb_record_is_witness(&core->record, i))
		return false;
	return core->phase != DSTB_COMMITTED || (m->link && m->data != DSTB_DATA_OUTDATED);
}

/**
 * dstb_core_next_era() - begin an era, if all copies in sync or in a resync have the last one
 * @core:	the core
 *
 * So such a copy that is more than one era behind another was rolled back.
 *
 * Return: true if it has begun. Each member that is ready should get a stamp then.
 */
bool dstb_core_next_era(struct dstb_core *core)
{
	u32 i;

	/* An early snapshot of a quiesce would count as rolled back beside a late one (Q8). */
	if (dstb_core_holds_writes(core))
		return false;
	for (i = 0; i < core->record.nr; i++)
		if (keeps_step(core, i) && core->members[i].stamp < core->era)
			return false;
	core->era += DSTB_ERA;
	return true;
}

/**
 * dstb_core_next_stamp() - number the next write of the bitmap to a member
 * @core:	the core
 * @i:		the member. It gets one such write at a time
 *
 * Return: the stamp. It is a new one, unless the member trails, or the era has none left.
 */
DSTB_COUNTER dstb_core_next_stamp(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	if (m->stamp < core->era)
		return core->era;
	if (m->marks & DSTB_MARK_WRITE_BEHIND || dstb_era_of(m->stamp + 1) != core->era)
		return m->stamp;
	return m->stamp + 1;
}

/**
 * dstb_core_stamped() - report that a write of the bitmap has succeeded
 * @core:	the core
 * @i:		the member. It has got no new link since dstb_core_next_stamp()
 * @stamp:	from there
 */
void dstb_core_stamped(struct dstb_core *core, u32 i, DSTB_COUNTER stamp)
{
	if (!(core->members[i].marks & DSTB_MARK_WRITE_BEHIND))
		core->members[i].stamp = stamp;
}

/**
 * dstb_core_has_outlived() - decide whether the writes of an era can do without their bits
 * @core:	the core
 * @era:	the era
 *
 * A copy that is one era behind gets only the regions that the bitmap marks.
 *
 * Return: true if a disk from that era gets all data, beside one with the next stamp.
 */
bool dstb_core_has_outlived(const struct dstb_core *core, DSTB_COUNTER era)
{
	return era + DSTB_ERA < core->era;
}

/**
 * dstb_core_may_clear_bits() - decide whether the bitmap may forget regions that all holders have
 * @core:	the core
 * @entry:	their extent
 *
 * Return: false while an election could bring back a removed member, which lacks these regions.
 * Also false while it would not notice that a holder has lost them in a rollback, and while it
 * could choose an earlier map. For members that trail, see dstb_core_settled_era().
 */
bool dstb_core_may_clear_bits(const struct dstb_core *core, const struct dstb_extent *entry)
{
	u32 i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (!dstb_record_is_stamped(&core->record, i) &&
		    !(core->members[i].marks & DSTB_MARK_WRITE_BEHIND))
			return false;
	}
	return !core->record.nr_before && core->phase == DSTB_COMMITTED;
}
