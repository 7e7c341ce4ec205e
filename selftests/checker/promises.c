// SPDX-License-Identifier: GPL-2.0
/* The promises that each state of the checker's world must keep. */
#include "model.h"

void check_reads(const struct world *w, const struct host *h)
{
	u8 from = h->lease && !is_stopping(h) ? sources(h) : 0, values = 0;

	for_each_member(h)
		if (from & BIT(i))
			values |= BIT(w->disks[h->disks[i]].value);
	if (values & BIT(GARBAGE))
		broken("R4: a read returns what was never written");
	if (values & ~w->readable && !(w->excuses & FORKED))
		broken("R1, R2, R5 or R7: a read returns an old value");
	if (!h->write && values != first_of(values))
		broken("R3: two copies that serve reads differ");
}

static bool is_healthy(const struct host *h)
{
	return h->core.phase == DSTB_COMMITTED && MARKED(h, COMMITTED) == ALL(h) && !h->intent;
}

static bool serves(const struct host *h)
{
	return dstb_core_has_quorum(&h->core) && h->core.phase == DSTB_COMMITTED && !h->write &&
	       sources(h) && !(WRITTEN(h) & ~READY(h));
}

/* Returns true if the living disks have enough votes, by each list of members that exists. */
static bool has_living_quorum(const struct world *w)
{
	const struct host *h = w->hosts;
	bool runs = h->core.phase >= DSTB_COMMITTING;

	for (u32 d = 0; d <= DISKS; d++) {
		const struct dstb_record *record = d < DISKS ? &w->disks[d].label.record :
							       &h->core.record;
		u32 living = 0;

		for (u32 i = 0; i < record->nr; i++)
			living += !(w->dead & BIT(w->places[record->entries[i].id])) &&
				  w->disks[w->places[record->entries[i].id]].label.id;
		if (record->nr && (record->nr_before || 2 * living + runs <= record->nr))
			return false;
	}
	return true;
}

/* Nothing but a fault or a request can change this state any more. */
void check_end(const struct world *w)
{
	if (w->excuses & (FORKED | DESTROYED | LAST_DIED))
		return;
	if (w->dead && has_living_quorum(w) && !serves(w->hosts) && !serves(w->hosts + 1))
		broken("R9: a quorum with a copy in sync is healthy, and does not serve");
	if (!w->dead && w->hosts[1].core.term)
		broken("R9: after a takeover, both machines keep the volume");
	if (!w->dead && !is_healthy(w->hosts))
		broken("R9: all nodes are there, and the volume does not recover");
}

/* Whatever has happened, some command starts the volume from each disk that has a copy. */
void check_way_out(const struct world *w)
{
	struct dstb_election election;

	for (u32 d = 0; d < DISKS; d++) {
		const struct dstb_label *label = &w->disks[d].label;

		if (label->id && !(dstb_label_own_flags(label) & DST_DISK_NODE_WITNESS) &&
		    dstb_elect(&election, &label, 1, DSTB_RISK_RESCUE))
			broken("a disk with data can't be brought back into a volume");
	}
}
