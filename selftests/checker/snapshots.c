// SPDX-License-Identifier: GPL-2.0
/* The quiesce. A snapshot can be taken of any disk in any state, so the check reads the disks. */
#include "model.h"

bool quiesce(struct world *w, struct host *h, u32 unused)
{
	u8 serving = READY(h) & IN_SYNC(h);
	struct instant *instant;

	if (w->quiesces == config.quiesces || dstb_core_is_quiesced(&h->core) ||
	    !dstb_core_has_quorum(&h->core) || !can_reach(w, h, serving))
		return false;
	if (h->write || is_changing(h) || h->marking || h->unclean)
		return false;
	flush(w, h, serving);
	instant = &w->instants[w->quiesces];
	h->instant = ++w->quiesces;
	w->snapshots = true;
	instant->bitmap_epoch = h->core.bitmap_epoch;
	for_each_extent()
		instant->values[e] = entry_of(h, e).unwritten ? BIT(ZEROES) :
				     first_value(w, h, e) ?: w->readable[e];
	return dstb_core_quiesce(&h->core);
}

/* The command, or the timer. */
bool resume(struct world *w, struct host *h, u32 unused)
{
	return dstb_core_resume(&h->core);
}

static void check_snapshot(const struct disk *disk, const struct instant *instant)
{
	u32 i = dstb_record_find(&disk->label.record, disk->label.id);
	const struct entry *map = layout_by_id(disk->layout)->entries;
	DSTB_COUNTER bitmap_seq = disk->label.bitmap_seq;

	for_each_extent() {
		u8 value = value_of(e, disk->slots[slot_index(map[e], i)].data);

		if (map[e].holders & BIT(i) &&
		    !(instant->values[e] & BIT(map[e].unwritten ? ZEROES : value)))
			broken("a snapshot has other data than the volume had at its quiesce");
	}
	if (bitmap_seq != DSTB_NO_BITMAP_SEQ &&
	    dstb_bitmap_epoch_of(bitmap_seq) > instant->bitmap_epoch + DSTB_BITMAP_EPOCH)
		broken("an earlier snapshot of the same quiesce counts as rolled back");
}

void check_snapshots(const struct world *w)
{
	for (const struct disk *disk = w->disks; disk < w->disks + DISKS; disk++) {
		if (!disk->label.id || !dstb_label_is_quiesced(&disk->label))
			continue;
		if (!disk->instant)
			broken("a snapshot names a generation that was no quiesce");
		check_snapshot(disk, &w->instants[disk->instant - 1]);
	}
}

/* Forgets the quiesces that no record has any more. */
void forget_old_quiesces(struct world *w)
{
	u8 used = BIT(w->backlog.ahead.instant);

	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
		if (!(h->core.record.flags & DST_DISK_QUIESCED))
			h->instant = 0;
		used |= BIT(h->instant);
	}
	for (u32 d = 0; d < DISKS; d++)
		used |= BIT(w->disks[d].instant);
	for (u32 n = 0; n < QUIESCES; n++)
		if (!(used & BIT(n + 1)))
			w->instants[n] = (struct instant) {};
	w->snapshots = used > 1;
}
