// SPDX-License-Identifier: GPL-2.0
/*
 * The steps of the checker's world for a write-behind member. kmod/recovery/write_behind.c decides.
 *
 * The machine writes to backlog.ahead, an image of the disk. At any moment the disk may become
 * equal to that image, and a broken link drops the image. So a run can leave the disk with any
 * first part of the backlog.
 */
#include "model.h"

/* The link of member @i has just come up. */
void open_backlog(struct world *w, struct host *h, u32 i)
{
	if (w->backlog.wanted & BIT(h->disks[i]) && dstb_core_set_write_behind(&h->core, i))
		w->backlog = (struct backlog) { *real_disk(w, h, i), .wanted = w->backlog.wanted };
}

/* Returns true if no write-behind member can still lose a write to extent @e. */
bool is_settled(const struct world *w, const struct host *h, u32 e)
{
	u8 set = WRITE_BEHIND_COPIES(h) & holders(h, e);

	return !set || !w->backlog.unsettled[slot_index(entry_of(h, e), __builtin_ctz(set))];
}

static bool reach_disk(struct world *w, struct host *h, u32 i)
{
	if (!is_write_behind(h, i) || w->dead & BIT(h->disks[i]))
		return false;
	*real_disk(w, h, i) = w->backlog.ahead;
	return true;
}

/* Only a fault, or a look at the disks, could show how far the disk has got. */
bool store_backlog(struct world *w, struct host *h, u32 i)
{
	return may_elect(w) && reach_disk(w, h, i);
}

bool ask_barrier_ack(struct world *w, struct host *h, u32 i)
{
	if (!is_write_behind(h, i) || w->backlog.barrier_ack.gen.term)
		return false;
	flush(w, h, BIT(i));
	w->backlog.barrier_ack =
		dstb_core_barrier_ack(&h->core, i, w->backlog.ahead.label.bitmap_seq);
	w->backlog.barrier_ack.whole = false;
	return reach_disk(w, h, i);
}

bool get_barrier_ack(struct world *w, struct host *h, u32 i)
{
	if (!is_write_behind(h, i) || !w->backlog.barrier_ack.gen.term)
		return false;
	dstb_core_confirm(&h->core, i, &w->backlog.barrier_ack);
	memset(&w->backlog.barrier_ack, 0, sizeof(w->backlog.barrier_ack));
	return true;
}

/* Takes the next step towards clearing bits: settle() in kmod/members/write_behind.c. */
bool settle_writes(struct world *w, struct host *h, u32 i)
{
	DSTB_COUNTER settled = dstb_core_settled_bitmap_epoch(&h->core, i);
	DSTB_COUNTER confirmed = dstb_bitmap_epoch_of(h->core.members[i].bitmap_seq);
	u8 *unsettled = w->backlog.unsettled, before = unsettled[0] + unsettled[1];

	if (!is_write_behind(h, i) || !before || h->core.phase != DSTB_COMMITTED)
		return false;
	for (u32 slot = 0; slot < EXTENTS; slot++)
		if (unsettled[slot] <= settled)
			unsettled[slot] = 0;
	if (unsettled[0] + unsettled[1] != before)
		return true;
	if (confirmed == settled && settled == h->core.bitmap_epoch)
		begin_marking(h, 0, ALL(h));
	else if (confirmed != settled && dstb_core_may_amend(&h->core))
		dstb_core_new_record(&h->core);
	return true;
}

/* The policy wants it back, or a commit needs its vote. */
bool catch_up(struct world *w, struct host *h, u32 i)
{
	memset(&w->backlog.barrier_ack, 0, sizeof(w->backlog.barrier_ack));
	if (h->marking & BIT(i) || !ask_barrier_ack(w, h, i))
		return false;
	get_barrier_ack(w, h, i);
	dstb_core_caught_up(&h->core, i);
	w->backlog.wanted = 0;
	h->joined = 0;
	return true;
}

/* Drops the backlog when its link is gone. */
void settle_backlog(struct world *w)
{
	if (config.kinds & BIT(WRITE_BEHIND) && !WRITE_BEHIND_COPIES(w->hosts) &&
	    !WRITE_BEHIND_COPIES(w->hosts + 1))
		w->backlog = (struct backlog) { .wanted = w->backlog.wanted };
}
