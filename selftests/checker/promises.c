// SPDX-License-Identifier: GPL-2.0
/* The promises that each state of the checker's world must keep. */
#include "model.h"

static void check_extent(const struct world *w, const struct host *h, u32 e)
{
	u8 from = may_access(h, e, false) ? sources(h, e) : 0, values = 0;

	for_each_member(h)
		if (from & BIT(i))
			values |= BIT(value_on(w, h, e, i));
	if (entry_of(h, e).unwritten)
		values = BIT(ZEROES);
	if (values & BIT(GARBAGE))
		broken("R4: a read returns what was never written");
	if (values & ~w->readable[e] && !(w->excuses & (FORKED | SET_BACK)))
		broken("R1, R2, R5 or R7: a read returns an old value");
	if (!is_writing(h, e) && are_several(values))
		broken("R3: two copies that serve reads differ");
}

void check_reads(const struct world *w, const struct host *h)
{
	if (!h->lease || is_stopping(h))
		return;
	if (PARITY) {
		check_row(w, h);
		return;
	}
	for_each_extent()
		if (!is_extent_locked(h, e) && !entry_of(h, e).lost)
			check_extent(w, h, e);
}

/* Checks what member @i holds, by the record and the map of the disk @winner. */
static void check_copy(const struct world *w, const struct disk *winner, u32 i, bool alone)
{
	const struct disk *disk = &w->disks[w->places[winner->label.record.entries[i].id]];
	const struct entry *map = layout_by_id(winner->layout)->entries;
	u8 values[EXTENTS] = {};

	for_each_extent() {
		if (!(map[e].holders & BIT(i)))
			continue;
		values[e] = value_of(e, disk->slots[slot_index(map[e], i)].data);
		if (map[e].unwritten)
			values[e] = ZEROES;
		if (values[e] == GARBAGE)
			broken("R4: a forced start would find foreign data");
	}
	if (alone && config.extents == 2 && !disk->stuck && !(w->excuses & (FORKED | CACHE_LOST)) &&
	    !(w->moments[values[0]] & BIT(values[1])))
		broken("a forced start would find a copy that is not from one point in time");
}

/* Checks what a forced start would find now, on any disks. */
void check_degraded(const struct world *w)
{
	struct dstb_election election;

	for (u32 set = 1; set < BIT(DISKS) && !(w->excuses & ROLLED_BACK); set++) {
		if (elect(w, set, is_whole_copy(w, set) ? ANY_LOSS : DSTB_RISK_NO_QUORUM,
			  &election))
			continue;
		for (u32 i = 0; i < DISKS; i++)
			if (election.found[i] >= (election.alone ? DSTB_FOUND_INVALID :
								   DSTB_FOUND_BEHIND))
				check_copy(w, &w->disks[election.winner], i, !are_several(set));
	}
}

static bool is_healthy(const struct host *h)
{
	return h->core.phase == DSTB_COMMITTED && MARKED(h, COMMITTED) == ALL(h) && !h->bits &&
	       !is_changing(h) && !holds_writes(h) &&
	       (!PARITY || (is_journal_idle(h) && !has_marks(h) && !blank_members(h)));
}

static bool serves(const struct host *h)
{
	if (!dstb_core_has_quorum(&h->core) || h->core.phase != DSTB_COMMITTED || h->write ||
	    is_changing(h) || WRITTEN(h) & ~READY(h) || holds_writes(h))
		return false;
	for_each_extent()
		if (!are_enough(entry_of(h, e), sources(h, e)))
			return false;
	return !PARITY || is_journal_idle(h);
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
			if (!(w->dead & BIT(w->places[record->entries[i].id])) &&
			    w->disks[w->places[record->entries[i].id]].label.id)
				living += record->entries[i].votes;
		if (record->nr &&
		    (record->nr_before || 2 * living + runs <= dstb_votes_total(record).all))
			return false;
	}
	return true;
}

/* Extents that have no copy left must not hold up the writes to the others. */
static void check_survivors(const struct world *w, const struct host *h)
{
	u8 living = ALL(h) & ~dead_members(w, h);

	if (!h->started || !has_living_quorum(w) || MARKED(h, SURVIVOR) & ~living)
		return;
	for_each_extent() {
		if (!(((IN_SYNC(h) & holders(h, e)) | last_holders(h, e)) & living))
			continue;
		if (h->core.phase != DSTB_COMMITTED || !may_access(h, e, true) ||
		    receivers(h, e) & ~READY(h) || is_writing(h, e))
			broken("R9: an extent has a current copy, and is not served");
	}
}

/* A rescue that leaves enough holders must leave a volume that serves. */
static void check_rescued(const struct world *w, const struct host *h)
{
	if (!MARKED(h, ABANDONED) || (ALL(h) & ~MARKED(h, ABANDONED) & ~LINKED_COPIES(h)) ||
	    w->hosts[1].core.term || !dstb_core_has_quorum(&h->core))
		return;
	for_each_extent()
		if (!are_enough(entry_of(h, e), LINKED_COPIES(h)))
			return;
	if (!serves(h))
		broken("R9: a rescue has left enough holders, and the volume does not serve");
}

/* Nothing but a fault or a request can change this state any more. */
void check_end(const struct world *w)
{
	if (w->dead && !config.mirror && !PARITY && !w->hosts[1].core.term &&
	    !(w->excuses & (FORKED | DESTROYED)))
		check_survivors(w, w->hosts);
	if (PARITY && w->hosts[0].started)
		check_rescued(w, w->hosts);
	if (w->excuses == FORKED && !w->dead && serves(w->hosts) && serves(w->hosts + 1) &&
	    !(config.kinds & BIT(TABLE)))
		broken("two machines that see each other both keep the volume");
	if (w->excuses & (FORKED | DESTROYED | LAST_DIED))
		return;
	if (w->dead && has_living_quorum(w) && !serves(w->hosts) && !serves(w->hosts + 1))
		broken("R9: a quorum with a copy in sync is healthy, and does not serve");
	if (!w->dead && w->hosts[1].core.term)
		broken("R9: after a takeover, both machines keep the volume");
	if (!w->dead && !is_healthy(w->hosts))
		broken("R9: all nodes are there, and the volume does not recover");
}

static bool has_all_extents(const struct disk *disk)
{
	u32 self = dstb_record_find(&disk->label.record, disk->label.id);

	return layout_by_id(disk->layout)->map.used[self] == config.extents;
}

/*
 * Whatever has happened, some command starts the volume from each disk that has all extents. It
 * also starts from all disks together, unless they have no extent or have diverged. With parity,
 * one disk is never enough.
 */
void check_way_out(const struct world *w)
{
	struct dstb_election election;
	u8 labelled = 0, voters = 0;

	for (u32 d = 0; d < DISKS; d++) {
		const struct disk *disk = &w->disks[d];
		const struct dstb_label *label = &disk->label;

		labelled |= label->id ? BIT(d) & ~w->dead : 0;
		if (PARITY || !label->id || !has_all_extents(disk))
			continue;
		if (dstb_elect(&election, &label, 1, ANY_LOSS,
			       &layout_by_id(disk->layout)->map))
			broken("a disk with data can't be brought back into a volume");
	}
	if (PARITY)
		check_recoveries(w);
	if (PARITY && !are_several(labelled))
		return;
	if (elect(w, labelled, ANY_LOSS, &election) != DSTB_NO_COPY)
		return;
	for (u32 i = 0; i < DISKS; i++)
		voters |= election.found[i] >= DSTB_FOUND_INVALID ? BIT(i) : 0;
	if (layout_by_id(w->disks[election.winner].layout)->used & voters)
		broken("disks with some extents can't be brought back into a volume");
}
