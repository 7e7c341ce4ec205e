// SPDX-License-Identifier: GPL-2.0
/*
 * Membership: how a volume starts, and how a member returns to the copies in sync.
 *
 * It returns in steps: its label is inspected, its link comes up, it joins, it is ready, and its
 * resync ends.
 */
#include "recovery/core.h"

/**
 * dstb_core_create() - start a new volume, with all members up and in sync
 * @core:	zeroes, except for the map and the record's members
 * @owner:	a random number that identifies this writer
 */
void dstb_core_create(struct dstb_core *core, DSTB_COUNTER owner)
{
	DSTB_SHARE votes[DSTB_MAX_MEMBERS];
	u32 i;

	core->term = owner;
	dstb_core_claim(core, 0);
	core->committed = core->term;
	core->phase = DSTB_CLAIMED;
	for (i = 0; i < core->record.nr; i++) {
		core->members[i].link = DSTB_LINK_UP;
		core->members[i].data = DSTB_DATA_IN_SYNC;
		core->record.entries[i].votes = DSTB_VOTE; /* else it counts as just added */
	}
	dstb_core_assign_votes(core, votes);
	for (i = 0; i < core->record.nr; i++)
		core->record.entries[i].votes = votes[i];
}

static void apply_found(struct dstb_core *core, u32 i, const struct dstb_election *election)
{
	enum dstb_found found = election->found[i];
	const struct dstb_record *record = &core->record;
	const struct dstb_entry *entry = &record->entries[i];
	struct dstb_member *m = &core->members[i];

	m->gen = entry->gen;
	m->bitmap_seq = entry->bitmap_seq;
	if (m->bitmap_seq > core->bitmap_epoch)
		core->bitmap_epoch = dstb_bitmap_epoch_of(m->bitmap_seq);
	if (dstb_record_in_sync(record, i))
		m->marks = DSTB_MARK_RECORDED;
	/* A missing copy in sync or in a resync was at most one epoch behind the others. */
	if (dstb_record_has_bitmap_seq(record, i) &&
	    m->bitmap_seq + DSTB_BITMAP_EPOCH < election->bitmap_epoch)
		m->bitmap_seq = election->bitmap_epoch - DSTB_BITMAP_EPOCH;
	if (entry->flags & DST_DISK_NODE_ABANDONED)
		m->marks |= DSTB_MARK_ABANDONED;
	if (found >= DSTB_FOUND_BEHIND)
		m->data = DSTB_DATA_IN_SYNC;
	if (found == DSTB_FOUND_BEHIND)
		m->data_risk = DSTB_DATA_RISK_BEHIND;
	if (found == DSTB_FOUND_INVALID || entry->flags & DST_DISK_NODE_INVALID)
		m->data_risk = DSTB_DATA_RISK_INVALID;
}

/*
 * Takes the ranks from the record. In a rescue, the missing copies in sync also get a rank, so that
 * dstb_core_rescue() sees which extents had their current data only there.
 */
static void apply_ranks(struct dstb_core *core, const struct dstb_election *election)
{
	const struct dstb_record *record = &core->record;
	bool missing[DSTB_MAX_MEMBERS];
	u32 i;

	for (i = 0; i < record->nr; i++) {
		missing[i] = dstb_record_in_sync(record, i) &&
			     election->found[i] < DSTB_FOUND_BEHIND;
		if (record->entries[i].rank)
			core->members[i].marks |= DSTB_MARK_LAST_HOLDER;
		if (election->needs_rescue || election->found[i] != DSTB_FOUND_INVALID)
			core->members[i].rank = record->entries[i].rank;
	}
	if (election->needs_rescue && !dstb_has_parity(&core->map->geo))
		dstb_core_rank_last_copies(core, missing);
	for (i = 0; i < record->nr; i++)
		core->members[i].marks &= ~DSTB_MARK_CURRENT;
}

/**
 * dstb_core_assemble() - start a volume after an election
 * @core:	has the map of the elected record. Gets the rest; the links of all voters are up
 * @election:	from dstb_elect(), which returned DSTB_ELECTED
 * @labels:	as given there. No other writer has had these disks since they were read
 * @nr:		length of @labels
 * @owner:	a random number that identifies this writer
 */
void dstb_core_assemble(struct dstb_core *core, const struct dstb_election *election,
			const struct dstb_label *const *labels, u32 nr, DSTB_COUNTER owner)
{
	struct dstb_record *record = &core->record;
	const struct dstb_map *map = core->map;
	u32 i, k;

	memset(core, 0, sizeof(*core));
	core->map = map;
	*record = labels[election->winner]->record;
	core->term = owner;
	dstb_core_claim(core, election->promised);
	core->committed = core->term;
	core->bitmap_epoch = election->bitmap_epoch;
	core->old_lease = (!election->forced || election->unanimous) &&
			  !(record->flags & DST_DISK_CLEAN) && record->gen.term != DSTB_NO_WRITER;
	for (i = 0; i < record->nr; i++)
		apply_found(core, i, election);
	for (k = 0; k < nr; k++) {
		i = labels[k] ? dstb_record_find(record, labels[k]->id) : record->nr;
		if (i < record->nr && election->found[i] >= DSTB_FOUND_INVALID)
			dstb_core_link_up(core, i, labels[k], DSTB_DATA_RISK_NONE);
		if (i < record->nr &&
		    dstb_bitmap_epoch_of(labels[k]->bitmap_seq) == election->bitmap_epoch &&
		    labels[k]->bitmap_seq > core->members[i].bitmap_seq)
			core->members[i].bitmap_seq = labels[k]->bitmap_seq;
	}
	apply_ranks(core, election);
	if (election->forced)
		dstb_core_fork(core);
	/*
	 * An outdated copy stores records without their data. So forget the earlier timelines: each
	 * other disk then counts as diverged.
	 */
	if (election->alone) {
		memset(record->forks, 0, sizeof(record->forks));
		record->forks[0].timeline = core->term;
	}
}

/* ---- returning ---- */

/**
 * dstb_core_inspect() - check the disk of a member that has reconnected
 * @core:	the core
 * @i:		the member
 * @label:	what its disk says; it has the member's id
 *
 * Return: the verdict.
 */
enum dstb_verdict dstb_core_inspect(const struct dstb_core *core, u32 i,
				    const struct dstb_label *label)
{
	enum dstb_relation relation = dstb_record_relate(&label->record, &core->record);
	const struct dstb_member *m = &core->members[i];

	if (dstb_term_is_far_ahead(label->promised, core->term))
		return DSTB_VERDICT_DAMAGED;
	if (relation != DSTB_ANCESTOR)
		return relation == DSTB_LEADS ? DSTB_VERDICT_FENCED : DSTB_VERDICT_DIVERGED;
	if (dstb_label_has_successor(label, &core->record))
		return DSTB_VERDICT_FENCED;
	if (m->marks & DSTB_MARK_ABANDONED)
		return DSTB_VERDICT_DIVERGED;
	if (m->data_risk == DSTB_DATA_RISK_INVALID ||
	    dstb_label_is_invalid(label, m->gen, m->bitmap_seq))
		return DSTB_VERDICT_INVALID;
	/* A damaged bitmap may hide a rollback. So such a copy is trusted only if it is needed. */
	if (label->bitmap_seq == DSTB_NO_BITMAP_SEQ && !dstb_record_is_witness(&core->record, i) &&
	    dstb_core_is_spare(core, i, DSTB_OTHERS_READY))
		return DSTB_VERDICT_INVALID;
	return DSTB_VERDICT_VALID;
}

/**
 * dstb_core_link_up() - accept the disk of a member
 * @core:	the core
 * @i:		the member, whose link is down
 * @label:	what its disk says, with the verdict valid or invalid. NULL for a new disk, and for
 *		a diverged one that the operator has discarded
 * @data_risk:	whether it has restarted since its link was up
 *
 * Return: false if the disk is invalid, and the member must be given up first, or is a last holder.
 */
bool dstb_core_link_up(struct dstb_core *core, u32 i, const struct dstb_label *label,
		       enum dstb_data_risk data_risk)
{
	struct dstb_member *m = &core->members[i];

	if (!label || dstb_core_inspect(core, i, label) == DSTB_VERDICT_INVALID) {
		dstb_core_give_up(core, i);
		if (m->data == DSTB_DATA_IN_SYNC || m->rank)
			return false;
		data_risk = DSTB_DATA_RISK_INVALID;
	}
	m->link = DSTB_LINK_UP;
	m->nonvoter = false;
	m->marks &= ~(DSTB_MARK_SURVIVOR | DSTB_MARK_PROMISED | DSTB_MARK_MISSED |
		      DSTB_MARK_OUTDATING | DSTB_MARK_WRITE_BEHIND | DSTB_MARK_SENT |
		      DSTB_MARK_ABANDONED);
	if (m->data == DSTB_DATA_SYNCING)
		m->data = DSTB_DATA_OUTDATED;
	dstb_core_note_data_risk(core, i, data_risk);
	m->gen = label ? label->record.gen : (struct dstb_gen) {};
	if (!label)
		return true;
	m->quiesced = dstb_label_is_quiesced(label);
	if (dstb_record_is_survivor(&label->record, dstb_record_find(&label->record, label->id)))
		m->marks |= DSTB_MARK_SURVIVOR;
	/* Its disk may have this flag from a record that was never committed. */
	if (m->data != DSTB_DATA_IN_SYNC && !dstb_record_is_witness(&core->record, i) &&
	    dstb_label_own_flags(label) & DST_DISK_NODE_INCONSISTENT)
		m->marks |= DSTB_MARK_INCONSISTENT;
	/* A promise alone fences no writer: the other one may have given up. */
	if (label->promised > core->term)
		dstb_core_claim(core, label->promised);
	return true;
}

/*
 * Returns true if member @than should wait for the copy on member @k. After a lost cache, it waits
 * only while @k is expected back, because a failed flush can report that loss. Nothing could report
 * a rollback, so a member that is behind waits without a limit.
 */
static bool is_better(const struct dstb_core *core, u32 k, u32 than)
{
	const struct dstb_member *m = core->members;

	if (!core->map->used[k])
		return false;
	if (m[than].data_risk == DSTB_DATA_RISK_BEHIND)
		return m[k].data == DSTB_DATA_IN_SYNC && m[k].data_risk != DSTB_DATA_RISK_BEHIND;
	return m[than].data_risk > DSTB_DATA_RISK_BEHIND &&
	       dstb_core_counts(core, k, DSTB_OTHERS_EXPECTED) &&
	       dstb_core_is_redundant(core, than, DSTB_OTHERS_ANY);
}

/**
 * dstb_core_awaited() - find a better copy than a member that may have lost data (R1)
 * @core:	the core
 * @i:		the member
 *
 * Return: a member that has this data and may be ready soon, or the number of members.
 */
u32 dstb_core_awaited(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = core->members;
	u32 k;

	for (k = 0; k < core->record.nr && !dstb_record_is_witness(&core->record, k); k++)
		if (is_better(core, k, i) && (!dstb_core_counts(core, k, DSTB_OTHERS_READY) ||
					      m[i].marks & DSTB_MARK_SURVIVOR))
			return k;
	return core->record.nr;
}

/* The member takes the place of the last holders of its extents. */
static void set_in_sync(struct dstb_core *core, u32 i)
{
	core->members[i].data = DSTB_DATA_IN_SYNC;
	core->members[i].rank = 0;
	dstb_core_settle_ranks(core);
}

static enum dstb_join join_in_sync(struct dstb_core *core, u32 i, bool *loss)
{
	struct dstb_member *m = &core->members[i];

	if (m->data_risk) {
		if (dstb_core_is_spare(core, i, DSTB_OTHERS_READY)) {
			dstb_core_give_up(core, i);
			return DSTB_JOIN_NOTHING;
		}
		if (dstb_core_awaited(core, i) < core->record.nr)
			return DSTB_JOIN_NOTHING;
	}
	/* A copy is whole only together with its map. So it gets that before any later write. */
	if (dstb_gen_before(m->gen, core->record.map_gen) && !(m->marks & DSTB_MARK_MISSED))
		return DSTB_JOIN_NOTHING;
	if (dstb_core_must_drop_flag(core, i))
		return DSTB_JOIN_NOTHING;
	*loss = m->data_risk == DSTB_DATA_RISK_CACHE_LOST;
	m->data_risk = DSTB_DATA_RISK_NONE;
	set_in_sync(core, i);
	m->marks &= ~(DSTB_MARK_OUTDATING | DSTB_MARK_CURRENT | DSTB_MARK_INCONSISTENT);
	return DSTB_JOIN_KEEP;
}

/* An extent without data needs no source, unless requests wait for a holder in sync. */
static bool has_source_for(const struct dstb_core *core, const struct dstb_extent *entry)
{
	bool needs = entry->written || core->phase != DSTB_COMMITTED;
	u32 sources = 0, in_sync = 0, i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (dstb_core_serves(core, entry, i) &&
		    core->members[i].data_risk < DSTB_DATA_RISK_BEHIND)
			sources |= 1U << k;
		in_sync |= (core->members[i].data == DSTB_DATA_IN_SYNC) << k;
	}
	/* The stripes that a holder has not missed may complete their rows. */
	if (dstb_has_parity(&core->map->geo) && core->phase == DSTB_COMMITTED)
		return sources || !in_sync;
	needs |= dstb_core_copies(core, entry, in_sync);
	return !needs || dstb_core_copies(core, entry, sources);
}

/**
 * dstb_core_has_source() - check that the resync of a member could begin
 * @core:	the core
 * @i:		the member
 *
 * Return: true if each of its extents has a current copy that is ready.
 */
bool dstb_core_has_source(const struct dstb_core *core, u32 i)
{
	bool sources[DSTB_MAX_MEMBERS];
	struct dstb_extent entry;
	u32 cursor, k;

	for (k = 0; k < core->record.nr; k++)
		sources[k] = dstb_core_counts(core, k, DSTB_OTHERS_ANY) &&
			     core->members[k].link == DSTB_LINK_READY;
	if (dstb_map_covers(core->map, sources, core->record.nr, i))
		return true;
	for (cursor = 0; dstb_map_next_group(core->map, &cursor, &entry);) {
		if (dstb_extent_find(&entry, i) < entry.nr && !has_source_for(core, &entry))
			return false;
	}
	return true;
}

/* Returns true if last holder @i has lost its cache, and one of its rank is back that has not. */
static bool has_better_peer(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = core->members;
	u32 k;

	for (k = 0; k < core->record.nr; k++)
		if (m[k].rank == m[i].rank && m[k].link &&
		    m[i].data_risk == DSTB_DATA_RISK_CACHE_LOST && m[k].data_risk < m[i].data_risk)
			return true;
	return false;
}

/*
 * A last holder serves its last copies at once, whatever else it lacks. Like any last copy, it does
 * so even if it can't store a record. But it waits until no election could choose another last
 * holder.
 */
static enum dstb_join join_last_holder(struct dstb_core *core, u32 i, bool *loss)
{
	struct dstb_member *m = &core->members[i];

	if (!(m->marks & DSTB_MARK_INCONSISTENT)) {
		m->marks |= DSTB_MARK_INCONSISTENT;
		return DSTB_JOIN_AGAIN;
	}
	if ((dstb_gen_before(m->gen, core->record.gen) && !(m->marks & DSTB_MARK_MISSED)) ||
	    !(core->record.entries[i].flags & DST_DISK_NODE_INCONSISTENT) ||
	    has_better_peer(core, i) || dstb_core_must_drop_flag(core, i))
		return DSTB_JOIN_NOTHING;
	if (dstb_core_promote(core, i))
		return DSTB_JOIN_AGAIN;
	if (!dstb_core_may_equalize(core))
		return DSTB_JOIN_NOTHING;
	*loss = m->data_risk == DSTB_DATA_RISK_CACHE_LOST;
	m->data_risk = DSTB_DATA_RISK_NONE;
	m->data = DSTB_DATA_SYNCING;
	m->marks = (m->marks & ~DSTB_MARK_CURRENT) | DSTB_MARK_PARTIAL;
	return DSTB_JOIN_PARTIAL;
}

/* A last holder that serves gets its resync like any other member. */
static enum dstb_join resync_last_holder(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (m->marks & (DSTB_MARK_MISSED | DSTB_MARK_FAILING) || !dstb_core_has_source(core, i))
		return DSTB_JOIN_NOTHING;
	m->marks &= ~DSTB_MARK_PARTIAL;
	return DSTB_JOIN_RESYNC;
}

/* A resync makes a copy inconsistent. No election may choose it then, and its disk must say so. */
static enum dstb_join join_outdated(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (m->marks & DSTB_MARK_RECORDED || !dstb_core_has_source(core, i))
		return DSTB_JOIN_NOTHING;
	if (!(m->marks & DSTB_MARK_INCONSISTENT)) {
		m->marks |= DSTB_MARK_INCONSISTENT;
		return DSTB_JOIN_AGAIN;
	}
	if ((dstb_gen_before(m->gen, core->record.gen) && !(m->marks & DSTB_MARK_SENT)) ||
	    !(core->record.entries[i].flags & DST_DISK_NODE_INCONSISTENT))
		return DSTB_JOIN_NOTHING;
	/* With parity, each later primary must know that the old shards are of no use (M6). */
	if (m->data_risk == DSTB_DATA_RISK_INVALID && dstb_has_parity(&core->map->geo) &&
	    (core->phase != DSTB_COMMITTED ||
	     !(core->record.entries[i].flags & DST_DISK_NODE_INVALID)))
		return DSTB_JOIN_NOTHING;
	m->data = DSTB_DATA_SYNCING;
	m->marks &= ~DSTB_MARK_CURRENT;
	return m->data_risk == DSTB_DATA_RISK_INVALID ? DSTB_JOIN_FULL_RESYNC : DSTB_JOIN_RESYNC;
}

/**
 * dstb_core_join() - ask how to bring a member whose link is up into service, or into its resync
 * @core:	the core, between two rounds of writes
 * @i:		the member
 * @resync:	false postpones the resync of an outdated member. A last holder then gets only its
 *		extents
 * @loss:	gets true if the volume goes on with a copy that has lost its cache. Flushes
 *		must fail then, and all regions in the bitmap may differ
 *
 * Return: what to do.
 */
enum dstb_join dstb_core_join(struct dstb_core *core, u32 i, bool resync, bool *loss)
{
	struct dstb_member *m = &core->members[i];

	*loss = false;
	if (!m->link || core->phase < DSTB_COMMITTING)
		return DSTB_JOIN_NOTHING;
	if (m->link == DSTB_LINK_READY)
		return resync && m->marks & DSTB_MARK_PARTIAL ? resync_last_holder(core, i) :
								DSTB_JOIN_NOTHING;
	if (dstb_record_is_witness(&core->record, i)) {
		m->data = DSTB_DATA_IN_SYNC;
		return DSTB_JOIN_KEEP;
	}
	if (m->data == DSTB_DATA_IN_SYNC)
		return join_in_sync(core, i, loss);
	/* The copies for which it was given up are gone, and it has missed nothing. */
	if (m->marks & DSTB_MARK_CURRENT && m->data_risk < DSTB_DATA_RISK_BEHIND &&
	    (resync || !m->rank) && !dstb_core_is_redundant(core, i, DSTB_OTHERS_EXPECTED)) {
		if (m->marks & DSTB_MARK_WRITE_BEHIND)
			return DSTB_JOIN_NOTHING;
		if (dstb_core_keeps_old_map(core, i)) {
			m->marks |= DSTB_MARK_INCONSISTENT;
			return DSTB_JOIN_AGAIN;
		}
		m->data_risk = DSTB_DATA_RISK_NONE;
		return join_in_sync(core, i, loss);
	}
	if (m->rank)
		return join_last_holder(core, i, loss);
	/* A resync begins with a record, which would end a quiesce. */
	return resync && !dstb_core_is_quiesced(core) ? join_outdated(core, i) : DSTB_JOIN_NOTHING;
}

/**
 * dstb_core_ready() - report that a joining member has stored the bitmap
 * @core:	the core
 * @i:		the member
 *
 * Return: false if its link has gone down since dstb_core_join().
 */
bool dstb_core_ready(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (!m->link)
		return false;
	m->link = DSTB_LINK_READY;
	m->data_risk = DSTB_DATA_RISK_NONE;
	return true;
}

/**
 * dstb_core_synced() - report that a member has all regions, and was flushed
 * @core:	the core
 * @i:		the member
 *
 * Return: true if it was syncing, and is in sync now. A write-behind member only becomes whole.
 */
bool dstb_core_synced(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (m->link != DSTB_LINK_READY || m->data != DSTB_DATA_SYNCING ||
	    m->marks & DSTB_MARK_PARTIAL)
		return false;
	m->marks &= ~DSTB_MARK_INCONSISTENT;
	if (m->marks & DSTB_MARK_WRITE_BEHIND)
		return false;
	set_in_sync(core, i);
	return true;
}

/**
 * dstb_core_may_equalize() - decide whether copies that may differ can be made equal now (R3)
 * @core:	the core
 *
 * Return: false while an election could still choose a copy that equalizing would skip.
 */
bool dstb_core_may_equalize(const struct dstb_core *core)
{
	return core->phase == DSTB_COMMITTED && !dstb_core_sync_changed(core);
}

/**
 * dstb_core_stop() - ask for a last record, which says that all copies in sync are equal
 * @core:	the core. No request is under way, and all members that are ready were flushed
 *
 * Return: false if a copy in sync or a last holder is missing. The stop then counts as a crash.
 */
bool dstb_core_stop(struct dstb_core *core)
{
	u32 i;

	for (i = 0; i < core->record.nr && !dstb_record_is_witness(&core->record, i); i++)
		if ((core->members[i].data == DSTB_DATA_IN_SYNC || core->members[i].rank) &&
		    core->members[i].link != DSTB_LINK_READY)
			return false;
	core->wanted |= DST_DISK_CLEAN;
	return true;
}
