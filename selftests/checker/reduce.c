// SPDX-License-Identifier: GPL-2.0
/* Makes states equal that differ only in what no later step can see, so they are visited once. */
#include "model.h"

/* Returns true if the machine keeps the volume for ever, in its current term. */
bool is_last_writer(struct world *w, struct host *h)
{
	if (may_elect(w) || other_host(w, h)->core.term || is_stopping(h) ||
	    h->core.phase < DSTB_COMMITTING || w->dead || w->backlog.wanted || h->late ||
	    w->quiesces < config.quiesces)
		return false;
	for (u32 d = 0; d < DISKS; d++)
		if (w->disks[d].label.promised > h->core.term)
			return false;
	return true;
}

/* Returns 0 before the latest map, 1 before the latest record, else 2. */
static u8 simple_index(const struct dstb_record *record, struct dstb_gen gen)
{
	return !dstb_gen_before(gen, record->map_gen) + !dstb_gen_before(gen, record->gen);
}

/* No election follows. Replaces each label by the simplest one that gets the same verdict. */
static void forget_labels(struct world *w, struct host *h)
{
	struct dstb_record *record = &h->core.record;
	struct dstb_label labels[DISKS] = {};

	for_each_member(h) {
		struct dstb_label *old = &disk_of(w, h, i)->label, *new = &labels[h->disks[i]];
		struct dstb_member *m = &h->core.members[i];

		new->id = m->link ? 0 : old->id;
		if (new->id == record->entries[i].id) {
			enum dstb_verdict verdict = dstb_core_inspect(&h->core, i, old);
			u32 own = dstb_record_find(&old->record, old->id);

			new->record.gen.term = verdict == DSTB_VERDICT_FENCED ? 3 : 2;
			new->record.gen.index = simple_index(record, old->record.gen);
			new->record.forks[0].timeline = verdict == DSTB_VERDICT_DIVERGED;
			new->record.nr = 1;
			new->record.entries[0].votes = dstb_record_is_survivor(&old->record, own);
			new->record.entries[0].id = new->id;
			new->record.entries[0].flags =
				dstb_label_own_flags(old) & DST_DISK_NODE_INCONSISTENT;
			new->bitmap_seq = verdict != DSTB_VERDICT_INVALID ? DSTB_BITMAP_EPOCH : 0;
			if (new->bitmap_seq && old->bitmap_seq == DSTB_NO_BITMAP_SEQ)
				new->bitmap_seq = DSTB_NO_BITMAP_SEQ;
		}
		/* A new member gets its votes after its first record. */
		if (m->gen.term || record->entries[i].votes)
			m->gen = (struct dstb_gen) { 2, simple_index(record, m->gen) };
		m->bitmap_seq = DSTB_BITMAP_EPOCH;
		m->marks |= DSTB_MARK_PROMISED;
		record->entries[i].gen = (struct dstb_gen) {};
		record->entries[i].bitmap_seq = 0;
		/* Only an election reads this flag, so its commits can be skipped. */
		record->entries[i].flags &= ~DST_DISK_NODE_SYNCING;
		if (m->link == DSTB_LINK_READY && m->data == DSTB_DATA_SYNCING)
			record->entries[i].flags |= DST_DISK_NODE_SYNCING;
	}
	for (u32 d = 0; d < DISKS; d++) {
		w->disks[d].label = labels[d];
		w->disks[d].layout = 0;
		w->disks[d].mixed = false;
	}
	memset(h->terms, 0, sizeof(h->terms));
	memset(record->forks, 0, sizeof(record->forks));
	record->gen = (struct dstb_gen) { 2, 2 };
	record->map_gen = (struct dstb_gen) { 2, 1 };
	h->core.term = 2;
	h->core.committed = 2;
	h->core.bitmap_epoch = DSTB_BITMAP_EPOCH;
	w->assemblies = 0;
}

static struct dstb_record *record_at(struct world *w, u32 n)
{
	if (n == HOSTS + DISKS)
		return &w->backlog.ahead.label.record;
	return n < HOSTS ? &w->hosts[n].core.record : &w->disks[n - HOSTS].label.record;
}

/* An index that is not in @used becomes that of the next one that is. */
static void close_gaps(struct dstb_gen *gen, const u64 *used)
{
	gen->index = __builtin_popcountll(used[gen->term % BIT(DSTB_OWNER_BITS)] &
					  ((1ULL << gen->index) - 1));
}

/* Only the order of indexes matters, not their distance. So number them without gaps. */
static void renumber(struct world *w)
{
	struct dstb_gen *gens[(HOSTS + DISKS + 1) * (1 + DSTB_MAX_FORKS + 2 * DISKS)];
	u64 used[BIT(DSTB_OWNER_BITS)] = {}, gaps = 0;
	u32 records = HOSTS + DISKS + !!w->backlog.wanted, nr = 0, n, i;

	if (w->backlog.wanted)
		gens[nr++] = &w->backlog.barrier_ack.gen;
	for (n = 0; n < records; n++) {
		struct dstb_record *record = record_at(w, n);

		gens[nr++] = &record->gen;
		if (n < HOSTS && w->hosts[n].late)
			gens[nr++] = &w->hosts[n].late_gen;
		for (i = 0; i < DSTB_MAX_FORKS && record->forks[i].timeline; i++)
			gens[nr++] = &record->forks[i].from;
		for (i = 0; i < record->nr; i++) {
			gens[nr++] = &record->entries[i].gen;
			if (n < HOSTS)
				gens[nr++] = &w->hosts[n].core.members[i].gen;
		}
	}
	/* A rollback brings a first record back, so no other one may get its index. */
	if (config.kinds & BIT(ROLLBACK) && w->faults < config.faults)
		used[0] = config.kinds & BIT(WRITE_BEHIND) ? 31 : 3;
	for (i = 0; i < nr; i++)
		used[gens[i]->term % BIT(DSTB_OWNER_BITS)] |= 1ULL << gens[i]->index;
	for (i = 0; i < ARRAY_SIZE(used); i++)
		gaps |= used[i] & (used[i] + 1);
	for (i = 0; gaps && i < nr; i++)
		close_gaps(gens[i], used);
	/* The core only asks which of the other generations are before that of the map. */
	for (n = 0; n < records; n++)
		close_gaps(&record_at(w, n)->map_gen, used);
}

/*
 * Sequence numbers within one bitmap epoch only reveal more rollbacks. So only worlds with RECENT
 * keep them.
 */
static void keep_only_bitmap_epochs(struct world *w)
{
	for (u32 i = 0; i < DISKS; i++) {
		for (u32 n = 0; n <= HOSTS + DISKS; n++)
			record_at(w, n)->entries[i].bitmap_seq &= -DSTB_BITMAP_EPOCH;
		for (u32 n = 0; n < HOSTS; n++)
			w->hosts[n].core.members[i].bitmap_seq &= -DSTB_BITMAP_EPOCH;
		if (w->disks[i].label.bitmap_seq != DSTB_NO_BITMAP_SEQ)
			w->disks[i].label.bitmap_seq &= -DSTB_BITMAP_EPOCH;
	}
	if (w->backlog.ahead.label.bitmap_seq != DSTB_NO_BITMAP_SEQ)
		w->backlog.ahead.label.bitmap_seq &= -DSTB_BITMAP_EPOCH;
	w->backlog.barrier_ack.bitmap_seq &= -DSTB_BITMAP_EPOCH;
}

/* Clears what no later step or check depends on, so that more states are equal. */
static void forget_history(struct world *w)
{
	bool more_faults = w->faults < config.faults;

	if (w->excuses & FORKED) {
		memset(w->readable, 0, sizeof(w->readable));
		memset(w->flushed, 0, sizeof(w->flushed));
	}
	/* Only the check of R8 reads these bits. */
	if (PARITY || w->excuses & ~FORKED || !(w->excuses || more_faults) ||
	    !(config.kinds & (BIT(DEGRADED) | BIT(FORCE)))) {
		for (u32 d = 0; d < DISKS; d++) {
			for_each_extent()
				w->disks[d].slots[e].acked = 0;
			w->hosts[d % HOSTS].acked = 0;
			w->backlog.ahead.slots[d % EXTENTS].acked = 0;
		}
	}
	/* These matter only for a claim. */
	if (!more_faults) {
		w->released = 0;
		for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
			h->renewed = 0;
			h->conditional = false;
		}
	}
	/* Terms of sessions matter only beside another machine. */
	if (!more_faults && !w->hosts[1].core.term) {
		memset(w->hosts[0].terms, 0, sizeof(w->hosts[0].terms));
		w->hosts[0].core.committed = 0;
	}
	/* Caches matter only if they can be lost. */
	if (more_faults && config.kinds & BIT(POWER))
		return;
	for_each_extent() {
		for (u32 d = 0; d < DISKS; d++)
			w->disks[d].slots[e].stable = 0;
		w->backlog.ahead.slots[e].stable = 0;
	}
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		h->unflushed &= h->restarted;
	if (w->excuses & CACHE_LOST)
		return;
	memset(w->flushed, 0, sizeof(w->flushed));
	w->hosts[0].cached = 0;
	w->hosts[1].cached = 0;
}

/* Returns true if a deposed machine has no session, and can only learn that it is fenced. */
static bool is_doomed(struct world *w, struct host *h)
{
	if (w->faults < config.faults || !h->started || (h->write && !h->todo) || w->dead)
		return false;
	/* It needs no session to read an unwritten extent. */
	if (h->lease && h->core.map->nr_written < config.extents)
		return false;
	for_each_member(h) {
		const struct dstb_label *label = &disk_of(w, h, i)->label;

		if (h->core.members[i].link || label->id != h->core.record.entries[i].id ||
		    dstb_core_inspect(&h->core, i, label) != DSTB_VERDICT_FENCED)
			return false;
	}
	return true;
}

void reduce(struct world *w)
{
	if (w->hosts[1].core.term && is_doomed(w, w->hosts))
		memset(&w->hosts[0], 0, sizeof(w->hosts[0]));
	/* The machines are alike. */
	if (!w->hosts[0].core.term) {
		w->hosts[0] = w->hosts[1];
		memset(&w->hosts[1], 0, sizeof(w->hosts[1]));
	}
	if (PARITY) {
		renumber_places(w, !is_last_writer(w, w->hosts));
		forget_stripes(w, !is_last_writer(w, w->hosts));
	}
	if (is_last_writer(w, w->hosts))
		forget_labels(w, w->hosts);
	else
		renumber(w);
	if (!(config.kinds & BIT(RECENT)))
		keep_only_bitmap_epochs(w);
	forget_history(w);
}
