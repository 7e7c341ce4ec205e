// SPDX-License-Identifier: GPL-2.0
/* The steps with which a machine of the checker's world gets the volume, or lets a standby. */
#include "model.h"

void find_disks(struct world *w, struct host *h)
{
	for_each_member(h)
		h->disks[i] = w->places[h->core.record.entries[i].id];
}

static bool assemble(struct world *w, struct host *h, u32 set, enum dstb_risk risk)
{
	const struct dstb_label *labels[DISKS] = {};
	struct dstb_election election;

	for (u32 d = 0; d < DISKS; d++) {
		if ((!w->disks[d].label.id || w->dead & BIT(d)) && set & BIT(d))
			return false;
		/* A rollback shows only beside a copy that has seen later writes. */
		if (w->disks[d].label.id && !(set & BIT(d)) && w->excuses & ROLLED_BACK)
			return false;
		labels[d] = set & BIT(d) ? &w->disks[d].label : NULL;
	}
	/* The operator takes no more risk than is needed. */
	if ((risk && !dstb_elect(&election, labels, DISKS, risk - 1)) ||
	    dstb_elect(&election, labels, DISKS, risk))
		return false;
	/* The operator accepts what a new disk holds. */
	for (u32 d = 0; risk == DSTB_RISK_RESCUE && d < DISKS; d++) {
		w->disks[d].mixed &= !labels[d];
		if (labels[d] && w->disks[d].value == GARBAGE)
			w->disks[d].value = 0;
		if (labels[d] && w->disks[d].stable == GARBAGE)
			w->disks[d].stable = 0;
	}
	for (u32 d = 0; d < DISKS; d++)
		if (labels[d])
			end_sessions(w, d);
	w->released &= ~set;
	dstb_core_assemble(&h->core, &election, labels, DISKS, ++w->assemblies);
	find_disks(w, h);
	memset(h->terms, h->core.committed, sizeof(h->terms));
	for_each_member(h) {
		if (!(IN_SYNC(h) & BIT(i)))
			continue;
		if (disk_of(w, h, i)->mixed)
			broken("R4: an inconsistent copy is assembled without --rescue");
		h->intent |= disk_of(w, h, i)->bit ? SET : CLEAR;
		h->acked |= disk_of(w, h, i)->acked | (BIT(disk_of(w, h, i)->value) & ~1);
	}
	h->unclean = h->intent && !(h->core.record.flags & DST_DISK_CLEAN);
	h->unflushed = h->core.record.flags & DST_DISK_CLEAN ? 0 : BIT(DISKS) - 1;
	w->excuses |= risk ? FORKED : 0;
	return true;
}

bool restart(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, DSTB_RISK_NONE);
}

bool force(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, DSTB_RISK_DEGRADED);
}

bool rescue(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, DSTB_RISK_RESCUE);
}

/* Ends the lease of a machine, unless half of its members may have renewed it since. */
static void keep_silent(struct host *h, u8 disks)
{
	u32 renewed = 0;

	h->renewed &= ~disks;
	for_each_member(h)
		renewed += h->renewed >> h->disks[i] & 1;
	h->lease &= 2 * renewed >= h->core.record.nr;
}

/*
 * The conditional claim of a standby. Each disk in @set is released, or has heard no writer for
 * longer than a lease. The other machine may not have noticed that.
 */
bool fail_over(struct world *w, struct host *h, u32 set)
{
	keep_silent(other_host(w, h), set & ~w->released);
	if (!restart(w, h, set) || h->core.record.nr < 3)
		return false;
	dstb_core_lease_expired(&h->core);
	h->conditional = true;
	return true;
}

/* A primary ends without a request under way, or the claim of a standby has failed. */
bool release(struct world *w, struct host *h, u32 unused)
{
	if (h->write || (!h->started && !h->conditional))
		return false;
	for_each_member(h)
		if (h->core.members[i].link)
			w->released |= BIT(h->disks[i]);
	return crash(w, h, 0);
}
