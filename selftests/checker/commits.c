// SPDX-License-Identifier: GPL-2.0
/* The steps of the checker's world that store records, or move votes. */
#include "model.h"

enum dstb_write store_label(struct world *w, struct host *h, u32 i)
{
	enum dstb_write what = dstb_core_begin_write(&h->core, i);
	struct dstb_label *label = &disk_of(w, h, i)->label;

	if (what)
		label->promised = h->core.term;
	if (what == DSTB_WRITE_RECORD) {
		label->record = h->core.record;
		label->later = (struct dstb_seen_fork) {};
		label->id = label->record.entries[i].id;
		disk_of(w, h, i)->layout = layout_of(h)->id;
		disk_of(w, h, i)->stuck = false;
		disk_of(w, h, i)->instant =
			label->record.flags & DST_DISK_QUIESCED ? h->instant : 0;
		if (PARITY)
			store_description(disk_of(w, h, i), h);
	}
	return what;
}

/* Returns the members that can store the label of this round now. */
u8 storing(const struct world *w, const struct host *h)
{
	return h->round & ~dead_members(w, h) & ~h->late;
}

bool write_label(struct world *w, struct host *h, u32 i)
{
	if (!(storing(w, h) & BIT(i)))
		return false;
	h->round &= ~BIT(i);
	dstb_core_end_write(&h->core, i, store_label(w, h, i), h->core.record.gen, true);
	return true;
}

/* The round ends without an uninvolved node. It may store the record later, or skip it. */
bool pass_by(struct world *w, struct host *h, u32 i)
{
	if (!(config.kinds & BIT(LATE)) || !(h->round & BIT(i)) || !h->core.members[i].uninvolved ||
	    !dstb_core_is_stored(&h->core))
		return false;
	h->round &= ~BIT(i);
	return true;
}

/* To store it now is the same as to store it later, because nobody reads the disk meanwhile. */
bool answer_late(struct world *w, struct host *h, u32 i)
{
	if (h->late || !(storing(w, h) & BIT(i)) || !pass_by(w, h, i))
		return false;
	h->late = BIT(i);
	h->late_gen = h->core.record.gen;
	return store_label(w, h, i) == DSTB_WRITE_RECORD;
}

bool get_late_answer(struct world *w, struct host *h, u32 i)
{
	if (h->late != BIT(i))
		return false;
	dstb_core_end_write(&h->core, i, DSTB_WRITE_RECORD, h->late_gen, true);
	if (!dstb_core_begin_write(&h->core, i))
		h->round &= ~BIT(i);
	h->late = 0;
	return true;
}

bool begin_round(struct world *w, struct host *h, u32 unused)
{
	u8 phase = h->core.phase;

	if (dstb_core_propose(&h->core)) {
		h->instant = 0;
		if (PARITY)
			note_tail(h);
	}
	if (PARITY)
		note_blank(h);
	for_each_member(h)
		if (dstb_core_begin_write(&h->core, i))
			h->round |= BIT(i);
	return h->round || phase != h->core.phase;
}

bool amend(struct world *w, struct host *h, u32 unused)
{
	if (!dstb_core_may_amend(&h->core))
		return false;
	dstb_core_new_record(&h->core);
	return true;
}

bool wait_for_lease(struct world *w, struct host *h, u32 unused)
{
	if (h->core.phase != DSTB_CLAIMED || !h->core.old_lease)
		return false;
	dstb_core_lease_expired(&h->core);
	other_host(w, h)->lease = false;
	other_host(w, h)->renewed = 0;
	return true;
}

/* "node remove" and "node replace" begin so, if the member is up. */
bool make_nonvoter(struct world *w, struct host *h, u32 i)
{
	if (h->leaving || h->core.members[i].nonvoter ||
	    !dstb_core_is_spare(&h->core, i, DSTB_OTHERS_READY))
		return false;
	dstb_core_make_nonvoter(&h->core, i);
	return true;
}

/* Stands for a refused command. The module suspends the member first, and then resumes it. */
bool make_voter(struct world *w, struct host *h, u32 i)
{
	bool was_nonvoter = h->core.members[i].nonvoter;

	h->core.members[i].nonvoter = false;
	return was_nonvoter;
}
