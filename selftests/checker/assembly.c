// SPDX-License-Identifier: GPL-2.0
/* The steps of the checker's world that assemble the volume, also by the claim of a standby. */
#include "model.h"

void find_disks(struct world *w, struct host *h)
{
	h->nodes = 0;
	/* The writers are on the machines a and b in turn. */
	h->core.home = config.machines[0] ? 'a' + w->assemblies % 2 : 0;
	for_each_member(h) {
		h->disks[i] = w->places[h->core.record.entries[i].id];
		h->core.record.entries[i].machine = config.machines[h->disks[i]];
		h->nodes += !dstb_record_is_witness(&h->core.record, i);
	}
}

static void find_labels(const struct world *w, u32 set, const struct dstb_label **labels)
{
	for (u32 d = 0; d < DISKS; d++)
		labels[d] = set & BIT(d) ? &w->disks[d].label : NULL;
}

/* Holds an election among the disks in @set. The index of the winner is that of its disk. */
enum dstb_outcome elect(const struct world *w, u32 set, enum dstb_risk risk,
			struct dstb_election *election)
{
	const struct dstb_label *labels[DISKS];
	u32 winner;

	for (u32 d = 0; d < DISKS; d++)
		if ((!w->disks[d].label.id || w->dead & BIT(d)) && set & BIT(d))
			return DSTB_NO_LABEL;
	find_labels(w, set, labels);
	winner = dstb_elect_record(labels, DISKS);
	if (winner == DISKS)
		return DSTB_NO_LABEL;
	return dstb_elect(election, labels, DISKS, risk,
			  &layout_by_id(w->disks[winner].layout)->map);
}

/* In a recovery, the operator accepts what a disk holds, even if it is new. */
static void accept_data(struct world *w, struct host *h, u32 e, u32 i)
{
	struct slot *slot = slot_of(w, h, entry_of(h, e), i);

	disk_of(w, h, i)->mixed = false;
	if (value_of(e, slot->data) == GARBAGE)
		slot->data = data_of(e, 0);
	if (value_of(e, slot->stable) == GARBAGE)
		slot->stable = data_of(e, 0);
}

/* Returns the holders of extent @e that are there, and have its current data. */
static u8 current_holders(const struct host *h, u32 e)
{
	u8 set = ((IN_SYNC(h) & holders(h, e)) | last_holders(h, e)) & LINKED_COPIES(h);

	for_each_member(h)
		set &= ~((h->core.members[i].data_risk == DSTB_DATA_RISK_INVALID) << i);
	return set;
}

/* Only the extents without a current copy may change, and only those without any copy be lost. */
static void give_up_absent(struct world *w, struct host *h, bool accepts_any)
{
	struct dstb_stale_copies equally_old = {};
	u8 current[EXTENTS] = {}, there[EXTENTS] = {}, written = 0;

	if (PARITY) {
		give_up_shards(w, h);
		return;
	}
	for_each_extent() {
		current[e] = current_holders(h, e);
		there[e] = holders(h, e) & LINKED_COPIES(h);
		written |= !entry_of(h, e).unwritten << e;
	}
	for_each_member(h)
		equally_old.copies[i] = (struct dstb_stale_copy) { h->core.map, i, 0 };
	layout_rescue(&h->core, layout_of(h), &equally_old);
	for_each_extent() {
		if (there[e] && !current_holders(h, e))
			broken("a recovery leaves an extent without a copy, although one is there");
		if (!there[e] && written & BIT(e) && !entry_of(h, e).lost)
			broken("a recovery serves an extent that has no copy");
		if (current[e] || (entry_of(h, e).unwritten && !entry_of(h, e).lost))
			continue;
		w->readable[e] = BIT(GARBAGE) - 1;
		w->flushed[e] = w->readable[e];
		other_host(w, h)->given_up |= other_host(w, h)->core.term ? BIT(e) : 0;
		h->has[e] = 0;
		if (there[e] && accepts_any)
			accept_data(w, h, e, __builtin_ctz(current_holders(h, e)));
	}
	w->excuses |= h->core.forced ? FORKED : DESTROYED;
}

bool clear_lost(struct world *w, struct host *h, u32 e)
{
	struct entry map[EXTENTS];

	if (!entry_of(h, e).lost || is_changing(h) || !dstb_core_may_switch(&h->core))
		return false;
	memcpy(map, layout_of(h)->entries, sizeof(map));
	map[e].lost = false;
	h->core.map = &layout_with(map)->map;
	dstb_core_new_map(&h->core);
	return true;
}

static void take_copy(struct world *w, struct host *h, u32 i)
{
	if (disk_of(w, h, i)->mixed)
		broken("R4: an inconsistent copy is taken for a whole one");
	if (!h->core.members[i].link && layout_of(h)->used & BIT(i))
		broken("an assembly refuses a copy that its election has counted on");
	h->bits |= disk_of(w, h, i)->bits;
	for_each_extent()
		if (holders(h, e) & BIT(i))
			h->acked |= slot_of(w, h, entry_of(h, e), i)->acked |
				    (BIT(value_on(w, h, e, i)) & (BIT(ZEROES) - 2));
}

/* Returns true if @set is one disk, which says that it has all data from one point in time. */
bool is_whole_copy(const struct world *w, u32 set)
{
	const struct disk *disk = &w->disks[__builtin_ctz(set)];
	u32 self = dstb_record_find(&disk->label.record, disk->label.id);

	return !PARITY && !(set & (set - 1)) && disk->label.id &&
	       dstb_label_is_whole(&disk->label) &&
	       layout_by_id(disk->layout)->map.used[self] == config.extents;
}

static bool assemble(struct world *w, struct host *h, u32 set, enum dstb_risk risk)
{
	const struct dstb_label *labels[DISKS];
	struct dstb_election election;

	/* A rollback shows only beside a copy that has seen later writes. */
	for (u32 d = 0; w->excuses & ROLLED_BACK && d < DISKS; d++)
		if (w->disks[d].label.id && !(set & BIT(d)))
			return false;
	/* The operator takes no more risk than is needed. */
	if ((risk == DSTB_RISK_NO_QUORUM && !elect(w, set, DSTB_RISK_NONE, &election)) ||
	    elect(w, set, risk, &election) || (risk == ANY_LOSS && !election.needs_rescue))
		return false;
	find_labels(w, set, labels);
	for (u32 d = 0; d < DISKS; d++)
		if (labels[d])
			end_sessions(w, d);
	w->released &= ~set;
	/* A snapshot from the last seconds before a crash: no bitmap epoch has begun since. */
	if (config.kinds & BIT(RECENT) && w->excuses & ROLLED_BACK && !election.bitmap_epoch &&
	    !(labels[election.winner]->record.flags & DST_DISK_CLEAN))
		w->excuses |= SET_BACK;
	h->core.map = &layout_by_id(w->disks[election.winner].layout)->map;
	dstb_core_assemble(&h->core, &election, labels, DISKS, ++w->assemblies);
	find_disks(w, h);
	memset(h->terms, h->core.committed, sizeof(h->terms));
	if (PARITY) {
		open_journal(h, &w->disks[election.winner]);
		load_stripes(w, h, &w->disks[election.winner]);
	}
	if (PARITY && risk & DSTB_RISK_NO_JOURNAL)
		spoil_journal(h);
	if (election.needs_rescue)
		give_up_absent(w, h, !is_whole_copy(w, set));
	for_each_member(h)
		if (IN_SYNC(h) & BIT(i))
			take_copy(w, h, i);
	h->unclean = PARITY || h->core.record.flags & DST_DISK_CLEAN ? 0 : h->bits;
	h->unflushed = h->core.record.flags & DST_DISK_CLEAN ? 0 : BIT(DISKS) - 1;
	h->cached = h->unflushed && !config.mirror && !PARITY ? BIT(EXTENTS) - 1 : 0;
	w->excuses |= risk && election.forced ? FORKED : 0;
	return true;
}

bool restart(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, DSTB_RISK_NONE);
}

bool force(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, DSTB_RISK_NO_QUORUM);
}

bool rescue(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, ANY_LOSS);
}

/* The journal has bad sectors. */
bool rescue_without_journal(struct world *w, struct host *h, u32 set)
{
	return assemble(w, h, set, ANY_LOSS | DSTB_RISK_NO_JOURNAL);
}

/* Ends the lease of a machine, unless half of its votes may have renewed it since. */
static void keep_silent(struct host *h, u8 disks)
{
	struct dstb_votes renewed = {};

	h->renewed &= ~disks;
	for_each_member(h)
		if (h->renewed & BIT(h->disks[i]))
			dstb_votes_add(&renewed, &h->core.record, i);
	h->lease &= dstb_votes_commit(&renewed, &h->core.record);
}

/* Asks the standby's own rule. It reads the disks in @readable, and those in @set are silent. */
static bool would_claim(const struct world *w, u32 readable, u32 set)
{
	const struct dstb_label *all[DISKS], *silent[DISKS];
	struct dstb_election election;

	for (u32 d = 0; d < DISKS; d++)
		if (!w->disks[d].label.id || w->dead & BIT(d))
			readable &= ~BIT(d);
	find_labels(w, readable, all);
	find_labels(w, readable & set, silent);
	return dstb_elect_standby(&election, &(struct dstb_seen_fork) {}, all, silent, DISKS) ==
	       DSTB_ELECTED;
}

/* A standby reads all disks, and disk @d has no writer. The standby may reboot at any time. */
bool store_fork(struct world *w, struct host *h, u32 d)
{
	const struct dstb_label *labels[DISKS];
	struct dstb_label *label = &w->disks[d].label;
	struct dstb_seen_fork fork;

	if (w->excuses != FORKED || w->faults == config.faults || !label->id ||
	    member_with_session(w->hosts, d) != NONE ||
	    member_with_session(w->hosts + 1, d) != NONE)
		return false;
	find_labels(w, BIT(config.nodes + config.witnesses) - 1, labels);
	fork = dstb_find_later_fork(&label->record, labels, DISKS);
	if (!dstb_label_lacks_fork(label, fork))
		return false;
	dstb_label_store_fork(label, fork);
	return true;
}

/* Returns true if each disk in @set has stored a fork. */
static bool all_know_fork(const struct world *w, u32 set)
{
	for (u32 d = 0; d < DISKS; d++)
		if (set & BIT(d) && !w->disks[d].label.later.timeline)
			return false;
	return true;
}

/*
 * The conditional claim of a standby. Each disk in @set is released, or has heard no writer for
 * longer than a lease. The other machine may not have noticed that.
 */
bool fail_over(struct world *w, struct host *h, u32 set)
{
	const struct host *other = other_host(w, h);

	keep_silent(other_host(w, h), set & ~w->released);
	if (!would_claim(w, set, set) || !restart(w, h, set) || h->core.record.nr < 3)
		return false;
	if (other->started && w->excuses == FORKED && would_claim(w, ~0U, set) &&
	    other->core.record.forks[0].timeline > h->core.record.forks[0].timeline)
		broken("a standby that can read all disks claims beside a successor");
	if (all_know_fork(w, set) && other->core.record.forks[0].timeline >
				     h->core.record.forks[0].timeline)
		broken("a standby claims from disks that have seen a successor");
	dstb_core_lease_expired(&h->core);
	h->conditional = true;
	return true;
}

/* A primary ends without a request under way, or the claim of a standby has failed. */
bool release(struct world *w, struct host *h, u32 unused)
{
	if (h->write || h->flip.stage || (!h->started && !h->conditional))
		return false;
	for_each_member(h)
		if (h->core.members[i].link)
			w->released |= BIT(h->disks[i]);
	return crash(w, h, 0);
}
