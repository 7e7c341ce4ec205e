// SPDX-License-Identifier: GPL-2.0
/*
 * Claims and commits: who may write, and when a record counts.
 *
 * This is Paxos with disks as acceptors. A disk has one writer at a time, and that writer reads the
 * disk's label before it writes. So the writer, not the disk, enforces the promised term.
 *
 * The caller works in rounds: dstb_core_propose(), a write to each member that needs one,
 * dstb_core_count(). Only between rounds may a link come up, or the table change.
 *
 * A round may end before the write to an uninvolved node does. That member gets no other write, and
 * no new link, until then.
 */
#include "recovery/core.h"

/**
 * dstb_core_claim() - begin a new term
 * @core:	the core; the low bits of its term identify the writer
 * @above:	the term to outbid
 */
void dstb_core_claim(struct dstb_core *core, DSTB_COUNTER above)
{
	u32 i;

	core->term = dstb_term_above(above, core->term);
	core->phase = DSTB_CLAIMING;
	for (i = 0; i < core->record.nr; i++) {
		core->members[i].marks &= ~DSTB_MARK_PROMISED;
		core->members[i].uninvolved = false;
	}
}

/**
 * dstb_core_fork() - start a timeline, in which one vote is a quorum for now
 * @core:	the core, after dstb_core_claim()
 */
void dstb_core_fork(struct dstb_core *core)
{
	struct dstb_record *record = &core->record;

	core->forced = true;
	memmove(record->forks + 1, record->forks, sizeof(record->forks) - sizeof(record->forks[0]));
	record->forks[0] = (struct dstb_fork) { .timeline = core->term, .from = record->gen };
}

/* Returns true if no election can succeed without one of the members in @set. */
static bool is_quorum(const struct dstb_core *core, const bool *set, bool forced)
{
	struct dstb_votes votes = {};
	u32 i;

	for (i = 0; i < core->record.nr; i++) {
		if (set[i])
			dstb_votes_add(&votes, &core->record, i);
		else if (core->members[i].marks & DSTB_MARK_SURVIVOR)
			return false;
	}
	return forced ? votes.members : dstb_votes_commit(&votes, &core->record);
}

static bool is_quorum_up(const struct dstb_core *core, u16 without_mark)
{
	bool up[DSTB_MAX_MEMBERS] = {};
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		up[i] = core->members[i].link && !(core->members[i].marks & without_mark);
	return is_quorum(core, up, core->forced);
}

/**
 * dstb_core_has_quorum() - decide whether this machine may write
 * @core:	the core
 *
 * Return: true if a record of its term is committed, no change of members is pending, and enough
 * members could store the next record. After a quiesce, these include each copy in service.
 */
bool dstb_core_has_quorum(const struct dstb_core *core)
{
	const struct dstb_member *m;

	for (m = core->members; m < core->members + core->record.nr; m++)
		if (m->quiesced && m->link == DSTB_LINK_READY && m->marks & DSTB_MARK_MISSED)
			return false;
	if (core->record.nr_before && core->phase != DSTB_COMMITTED)
		return false;
	return core->phase >= DSTB_COMMITTING && is_quorum_up(core, DSTB_MARK_MISSED);
}

/* Returns true if the other members that are up could store a record without member @i. */
bool dstb_core_has_quorum_without(const struct dstb_core *core, u32 i)
{
	bool up[DSTB_MAX_MEMBERS] = {};
	u32 k;

	for (k = 0; k < core->record.nr; k++)
		up[k] = k != i && core->members[k].link;
	return is_quorum(core, up, core->forced);
}

/**
 * dstb_core_has_lease() - decide whether this machine may read
 * @core:	the core
 * @renewed:	for each member: its link has been up since a time T, which the caller chooses
 *
 * Return: true if no other writer can have claimed the volume before T. The lease starts at T.
 */
bool dstb_core_has_lease(const struct dstb_core *core, const bool *renewed)
{
	return core->phase >= DSTB_COMMITTING && is_quorum(core, renewed, core->forced);
}

static u8 data_flags(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];
	u8 flags = m->marks & DSTB_MARK_INCONSISTENT ? DST_DISK_NODE_INCONSISTENT : 0;

	flags |= m->marks & DSTB_MARK_ABANDONED ? DST_DISK_NODE_ABANDONED : 0;
	if (dstb_record_is_witness(&core->record, i))
		return DST_DISK_NODE_WITNESS;
	if (m->data == DSTB_DATA_IN_SYNC)
		return DST_DISK_NODE_IN_SYNC;
	if (m->link == DSTB_LINK_READY && !(m->marks & DSTB_MARK_WRITE_BEHIND))
		return flags | DST_DISK_NODE_SYNCING;
	return flags | (m->data_risk == DSTB_DATA_RISK_INVALID ? DST_DISK_NODE_INVALID : 0);
}

static u8 changed_flags(const struct dstb_core *core, u32 i)
{
	return core->record.entries[i].flags ^ data_flags(core, i);
}

/**
 * dstb_core_sync_changed() - compare the members in sync and the ranks with the latest record
 * @core:	the core
 *
 * Return: true if they differ.
 */
bool dstb_core_sync_changed(const struct dstb_core *core)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (changed_flags(core, i) & DST_DISK_NODE_IN_SYNC ||
		    core->members[i].rank != core->record.entries[i].rank)
			return true;
	return false;
}

/**
 * dstb_core_new_record() - make the next record from the current state
 * @core:	the core, not in phase DSTB_CLAIMING
 */
void dstb_core_new_record(struct dstb_core *core)
{
	struct dstb_record *record = &core->record;
	u32 i;

	record->gen.term = core->term;
	record->gen.index++;
	dstb_core_resume(core); /* Q6 */
	record->flags = core->wanted;
	if (!record->map_gen.term)
		record->map_gen = record->gen;
	for (i = 0; i < record->nr; i++) {
		struct dstb_entry *entry = &record->entries[i];
		struct dstb_member *m = &core->members[i];

		entry->flags ^= changed_flags(core, i);
		entry->gen = m->gen;
		entry->bitmap_seq = m->bitmap_seq;
		entry->rank = m->rank;
		m->marks &= ~DSTB_MARK_SENT;
		m->uninvolved = false;
		if (dstb_record_in_sync(record, i))
			m->marks |= DSTB_MARK_RECORDED;
		else
			m->marks &= ~DSTB_MARK_COMMITTED;
	}
	if (core->phase == DSTB_COMMITTED)
		core->phase = DSTB_COMMITTING;
}

static bool has_source(const struct dstb_core *core)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (dstb_record_rank(&core->record, i) && core->members[i].link)
			return true;
	return false;
}

/*
 * Outdated copies with an old map store no record. If a commit needs their votes, this marks enough
 * of them as inconsistent, so that they do. Returns true if it has marked any.
 */
static bool gain_votes(struct dstb_core *core)
{
	bool voters[DSTB_MAX_MEMBERS] = {}, any = false;
	struct dstb_member *m = core->members;
	u32 i;

	if (!is_quorum_up(core, DSTB_MARK_MISSED))
		return false;
	for (i = 0; i < core->record.nr; i++)
		voters[i] = m[i].link && !(m[i].marks & DSTB_MARK_MISSED) &&
			    !dstb_core_keeps_old_map(core, i);
	for (i = 0; i < core->record.nr && !is_quorum(core, voters, core->forced); i++) {
		if (!m[i].link || !dstb_core_keeps_old_map(core, i))
			continue;
		m[i].marks |= DSTB_MARK_INCONSISTENT;
		voters[i] = true;
		any = true;
	}
	return any;
}

/**
 * dstb_core_propose() - make a new record, if there is news and a quorum could store it
 * @core:	the core
 *
 * Return: true if there is a new record.
 */
bool dstb_core_propose(struct dstb_core *core)
{
	struct dstb_record *record = &core->record;
	bool news = record->gen.term != core->term || record->flags != core->wanted;
	u8 ignored = DST_DISK_NODE_SYNCING;
	u32 i;

	dstb_core_settle_ranks(core);
	if (core->phase == DSTB_CLAIMING || core->old_lease || !is_quorum_up(core, 0))
		return false;
	if (record->nr_before && core->phase == DSTB_COMMITTED) {
		dstb_record_end_change(record);
		news = true;
	}
	/*
	 * Without a source, make no record only for a change of SYNCING. After a forced quorum,
	 * that record would count as a split brain.
	 */
	if (has_source(core))
		ignored = 0;
	for (i = 0; i < record->nr; i++)
		news |= changed_flags(core, i) & ~ignored ||
			core->members[i].rank != record->entries[i].rank;
	if (news || core->phase != DSTB_COMMITTED)
		news |= gain_votes(core);
	else if (has_source(core))
		news = dstb_core_revote(core);
	if (news)
		dstb_core_new_record(core);
	return news;
}

/**
 * dstb_core_may_amend() - decide whether a record without news may be made
 * @core:	the core
 *
 * The superblock also has data that the core does not know, such as the name of the volume. To
 * store a change of it, the caller makes a record with dstb_core_new_record().
 *
 * Return: true if all news is committed, and a quorum with a copy in sync could store the record.
 */
bool dstb_core_may_amend(const struct dstb_core *core)
{
	return core->phase == DSTB_COMMITTED && !core->record.nr_before &&
	       !dstb_core_sync_changed(core) && is_quorum_up(core, 0) && has_source(core);
}

/**
 * dstb_core_begin_write() - ask what to write to the superblock of a member
 * @core:	the core
 * @i:		the member
 *
 * Return: what to write. dstb_core_end_write() must follow, unless it is nothing.
 */
enum dstb_write dstb_core_begin_write(struct dstb_core *core, u32 i)
{
	struct dstb_member *m = &core->members[i];

	if (!m->link || m->marks & DSTB_MARK_SENT ||
	    (m->marks & DSTB_MARK_WRITE_BEHIND && core->phase == DSTB_CLAIMING))
		return DSTB_WRITE_NOTHING;
	/* A disk without a record of our timeline has nowhere to store a promise. */
	if (core->phase == DSTB_CLAIMING)
		return m->marks & DSTB_MARK_PROMISED || !m->gen.term ? DSTB_WRITE_NOTHING :
								       DSTB_WRITE_PROMISE;
	if (core->record.gen.term != core->term || !dstb_gen_before(m->gen, core->record.gen) ||
	    dstb_core_keeps_old_map(core, i))
		return DSTB_WRITE_NOTHING;
	/* Its old superblock may be the only sign of bad data. Keep it until our record says so. */
	if (data_flags(core, i) & changed_flags(core, i) &
	    (DST_DISK_NODE_INVALID | DST_DISK_NODE_INCONSISTENT))
		return DSTB_WRITE_NOTHING;
	if (dstb_record_is_survivor(&core->record, i))
		m->marks |= DSTB_MARK_SURVIVOR;
	m->quiesced |= dstb_record_quiesces(&core->record, i);
	return DSTB_WRITE_RECORD;
}

/**
 * dstb_core_end_write() - report the end of a write to a superblock
 * @core:	the core
 * @i:		the member
 * @what:	from dstb_core_begin_write()
 * @gen:	of the latest record at that time
 * @ok:		it is on stable storage, or in the member's backlog. Else it may be there or not
 */
void dstb_core_end_write(struct dstb_core *core, u32 i, enum dstb_write what, struct dstb_gen gen,
			 bool ok)
{
	struct dstb_member *m = &core->members[i];

	if (!ok) {
		m->marks |= DSTB_MARK_MISSED;
		m->uninvolved = false;
		return;
	}
	/* A late answer says nothing about the latest record, or about our term. */
	if (what == DSTB_WRITE_RECORD &&
	    (dstb_gen_before(gen, core->record.gen) || gen.term != core->term)) {
		m->gen = gen;
		return;
	}
	m->uninvolved = false;
	if (what == DSTB_WRITE_RECORD)
		m->quiesced = dstb_record_quiesces(&core->record, i);
	if (m->marks & DSTB_MARK_WRITE_BEHIND) {
		m->marks |= DSTB_MARK_SENT;
		return;
	}
	m->marks = (m->marks & ~DSTB_MARK_MISSED) | DSTB_MARK_PROMISED;
	if (what != DSTB_WRITE_RECORD)
		return;
	m->gen = core->record.gen;
	if (!dstb_record_is_survivor(&core->record, i))
		m->marks &= ~DSTB_MARK_SURVIVOR;
}

static void count_promises(struct dstb_core *core)
{
	struct dstb_votes votes = {};
	bool copy_left = false, on_disk = true;
	u32 i;

	for (i = 0; i < core->record.nr; i++) {
		const struct dstb_member *m = &core->members[i];

		if (m->marks & DSTB_MARK_PROMISED)
			dstb_votes_add(&votes, &core->record, i);
		/* Another writer respects a survivor only if its disk says that it is one. */
		if (dstb_record_rank(&core->record, i) && !(m->marks & DSTB_MARK_SURVIVOR))
			on_disk &= !dstb_gen_before(m->gen, core->record.gen);
		if (m->marks & DSTB_MARK_PROMISED || dstb_record_is_witness(&core->record, i))
			continue;
		/*
		 * A copy in sync must promise too, or the last writer could change the bitmap that
		 * we read.
		 */
		if (m->data == DSTB_DATA_IN_SYNC && !(m->marks & DSTB_MARK_COMMITTED))
			return;
		copy_left = true;
	}
	if (!on_disk)
		votes.current_data = 0;
	if (core->forced ? votes.members : dstb_votes_elect(&votes, &core->record))
		core->phase = DSTB_CLAIMED;
	/*
	 * The last writer can't read from a copy that has promised our term. But it needs no copy
	 * to read an unwritten extent.
	 */
	core->old_lease &= copy_left || core->map->nr_written < core->map->geo.nr_extents;
}

/* Returns true if an extent has a copy in sync, and none that has stored the record. */
static bool is_unproven(const struct dstb_core *core, const struct dstb_extent *entry,
			const bool *working)
{
	u32 in_sync = 0, k;

	for (k = 0; k < entry->nr; k++)
		in_sync |= dstb_record_in_sync(&core->record, dstb_slot_node(entry->slots[k])) << k;
	return dstb_core_copies(core, entry, in_sync) &&
	       !dstb_core_copies(core, entry, dstb_extent_among(entry, working));
}

/*
 * The evidence on which a copy was given up may be old when a quorum returns. While that copy has
 * missed nothing, copies in sync of its extents must store the record, which shows that they work.
 */
static bool lacks_evidence(const struct dstb_core *core, const bool *stored)
{
	const u16 marks = DSTB_MARK_CURRENT | DSTB_MARK_RECORDED;
	u32 nr = core->record.nr, cursor, i;
	bool working[DSTB_MAX_MEMBERS];
	struct dstb_extent entry;

	for (i = 0; i < nr; i++)
		working[i] = stored[i] && dstb_record_in_sync(&core->record, i);
	for (i = 0; i < nr && core->phase == DSTB_COMMITTING; i++) {
		if ((core->members[i].marks & marks) != marks ||
		    dstb_map_covers(core->map, working, nr, i))
			continue;
		for (cursor = 0; dstb_map_next_group(core->map, &cursor, &entry);) {
			if (dstb_extent_find(&entry, i) < entry.nr &&
			    is_unproven(core, &entry, working))
				return true;
		}
	}
	return false;
}

/* Returns true if the latest record may count. @stored gets the members that have it. */
static bool find_stored(const struct dstb_core *core, bool *stored)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		stored[i] = !dstb_gen_before(core->members[i].gen, core->record.gen);
	return core->record.gen.term == core->term && is_quorum(core, stored, core->forced) &&
	       !lacks_evidence(core, stored);
}

/**
 * dstb_core_is_stored() - decide whether a round can do without the answers of its uninvolved nodes
 * @core:	the core
 *
 * Return: true if the latest record is committed, or dstb_core_count() would commit it.
 */
bool dstb_core_is_stored(const struct dstb_core *core)
{
	bool stored[DSTB_MAX_MEMBERS] = {};

	return core->phase == DSTB_COMMITTED || find_stored(core, stored);
}

/**
 * dstb_core_count() - count the promises, or the members that have stored the record
 * @core:	the core
 */
void dstb_core_count(struct dstb_core *core)
{
	bool stored[DSTB_MAX_MEMBERS] = {};
	u32 i;

	if (core->phase == DSTB_CLAIMING)
		count_promises(core);
	if (!find_stored(core, stored))
		return;
	core->phase = DSTB_COMMITTED;
	core->committed = core->term;
	core->forced = !is_quorum(core, stored, false);
	for (i = 0; i < core->record.nr; i++) {
		if (dstb_record_in_sync(&core->record, i))
			core->members[i].marks |= DSTB_MARK_COMMITTED;
		else
			core->members[i].marks &= ~DSTB_MARK_RECORDED;
		if (!core->members[i].rank && !core->record.entries[i].rank)
			core->members[i].marks &= ~DSTB_MARK_LAST_HOLDER;
	}
}
