// SPDX-License-Identifier: GPL-2.0
/*
 * Who gets how many votes.
 *
 * A voter is a machine with data, or a witness. If only one machine has data, each node is a voter.
 * Each voter has one vote, and its nodes share that (Gifford, "Weighted Voting for Replicated
 * Data", 1979). So no vote has to move in the moment in which a disk dies.
 *
 * Votes change with the two commits of a change of members. Any assignment is safe that way, so
 * these rules decide only which failures the volume outlasts.
 *
 * A disk that has votes and can't give them counts like a failed one. So a new member gets its
 * votes after it has stored a record (Ongaro, "Consensus: Bridging Theory and Practice", 2014,
 * section 4.2.1), and a member hands its votes over before it is removed.
 */
#include "recovery/core.h"

/**
 * struct voter_list - the voters of a volume
 * @core:	the core
 * @by_machine:	several machines have data
 */
struct voter_list {
	const struct dstb_core *core;
	bool by_machine;
};

static bool is_absent(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	return !m->link && m->data == DSTB_DATA_OUTDATED && !m->rank &&
	       !dstb_record_is_witness(&core->record, i);
}

static bool awaits_first_record(const struct dstb_core *core, u32 i)
{
	return !core->members[i].gen.term && !core->record.entries[i].votes;
}

/* A node that is away, and holds nothing, must not count against the others. */
static bool takes_part(const struct dstb_core *core, u32 i)
{
	return !awaits_first_record(core, i) && (!is_absent(core, i) || core->map->used[i]);
}

static bool has_several_machines(const struct dstb_core *core)
{
	const struct dstb_record *record = &core->record;
	u32 last = record->nr, i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		if (!takes_part(core, i))
			continue;
		if (last < i && !dstb_record_same_machine(record, last, i))
			return true;
		last = i;
	}
	return false;
}

static bool is_same_voter(const struct voter_list *b, u32 i, u32 k)
{
	const struct dstb_record *record = &b->core->record;

	return i == k || (b->by_machine && dstb_record_same_machine(record, i, k) &&
			  !dstb_record_is_witness(record, i) && !dstb_record_is_witness(record, k));
}

/* Returns true if member @i is the first one of its voter that gets a part of the vote. */
static bool leads(const struct voter_list *b, const bool *shares, u32 i)
{
	u32 k;

	for (k = 0; k < i; k++)
		if (shares[k] && is_same_voter(b, i, k))
			return false;
	return shares[i];
}

/* A disk that was given up leaves its part to the other disks of its machine. */
static bool has_share(const struct voter_list *b, u32 i)
{
	u32 k;

	for (k = 0; is_absent(b->core, i) && k < b->core->record.nr; k++)
		if (is_same_voter(b, i, k) && !is_absent(b->core, k) &&
		    !b->core->members[k].nonvoter)
			return false;
	return takes_part(b->core, i) && !b->core->members[i].nonvoter;
}

/* Splits @amount among the nodes of the voter that member @i leads. */
static void split(const struct voter_list *b, const bool *shares, u32 i, u32 amount,
		  DSTB_SHARE *votes)
{
	u32 nr = 0, k;

	for (k = i; k < b->core->record.nr; k++)
		nr += shares[k] && is_same_voter(b, i, k);
	for (k = i; nr; k++) {
		if (!shares[k] || !is_same_voter(b, i, k))
			continue;
		votes[k] = amount / nr--;
		amount -= votes[k];
	}
}

static bool has_current_data(const struct voter_list *b, u32 i)
{
	u32 k;

	for (k = 0; k < b->core->record.nr; k++)
		if (is_same_voter(b, i, k) && !dstb_record_is_witness(&b->core->record, k) &&
		    (b->core->members[k].data == DSTB_DATA_IN_SYNC || b->core->members[k].rank))
			return true;
	return false;
}

/*
 * A single disk should not keep the other machine from starting. But the machine of a writer that
 * runs needs half of the votes, to outlast the other one.
 */
static bool may_outvote(const struct voter_list *b, u32 i)
{
	return b->by_machine && (b->core->wanted & DST_DISK_CLEAN ||
				 (b->core->home &&
				  b->core->record.entries[i].machine == b->core->home));
}

/* Of two voters, the one that member @i leads may count less. Then the other can start alone. */
static void break_tie(const struct voter_list *b, const bool *shares, u32 i, u32 other,
		      DSTB_SHARE *votes)
{
	/* The other one has all current data, like the survivor of a pair. */
	if (!has_current_data(b, i) && has_current_data(b, other))
		split(b, shares, i, votes[other] / 2, votes);
	else if (has_current_data(b, other) && votes[i] == DSTB_VOTE && may_outvote(b, other))
		votes[i] = votes[other];
}

/**
 * dstb_core_assign_votes() - compute the votes that the members should have now
 * @core:	the core
 * @votes:	gets them, in parts of DSTB_VOTE
 */
void dstb_core_assign_votes(const struct dstb_core *core, DSTB_SHARE *votes)
{
	const struct voter_list b = { core, has_several_machines(core) };
	u32 nr = core->record.nr, voters = 0, leaders[2] = {}, i;
	bool shares[DSTB_MAX_MEMBERS], any_nonvoter = false;

	for (i = 0; i < nr; i++) {
		any_nonvoter |= core->members[i].nonvoter;
		shares[i] = has_share(&b, i);
		votes[i] = nr == 2 ? DSTB_VOTE : 0;
	}
	/* A pair has a quicker rule, which needs equal votes: dstb_votes_elect(). */
	if (nr == 2)
		return;
	for (i = 0; i < nr; i++) {
		if (!leads(&b, shares, i))
			continue;
		split(&b, shares, i, DSTB_VOTE, votes);
		leaders[voters++ % 2] = i;
	}
	/*
	 * During a removal, either voter must outlast the other one. So both keep a whole vote,
	 * except a voter that is absent already.
	 */
	for (i = 0; voters == 2 && i < 2; i++)
		if (!any_nonvoter || is_absent(core, leaders[i]))
			break_tie(&b, shares, leaders[i], leaders[!i], votes);
}

/**
 * dstb_core_make_nonvoter() - hand the votes of a member over, before it is removed or replaced
 * @core:	the core
 * @i:		the member. If its link is down, it can't vote for that change, and keeps its votes
 *
 * dstb_core_revote() then moves the votes. The member votes again after its next link.
 */
void dstb_core_make_nonvoter(struct dstb_core *core, u32 i)
{
	if (core->members[i].link)
		core->members[i].nonvoter = true;
}

/**
 * dstb_core_keeps_old_map() - decide whether a member must not store the latest record
 * @core:	the core
 * @i:		the member
 *
 * A copy is whole only together with its map. So an outdated one gets no record with a later map,
 * until it is marked as inconsistent: for its resync, or because the volume needs its vote or data.
 *
 * Return: true if it is outdated and whole, and the map has changed since its last record.
 */
bool dstb_core_keeps_old_map(const struct dstb_core *core, u32 i)
{
	return dstb_core_is_old_copy(core, i) &&
	       dstb_gen_before(core->members[i].gen, core->record.map_gen);
}

/* Returns true if member @i would store the next record at once. */
static bool is_prompt(const struct dstb_core *core, u32 i)
{
	return core->members[i].link && !dstb_core_keeps_old_map(core, i) &&
	       !(core->members[i].marks & (DSTB_MARK_WRITE_BEHIND | DSTB_MARK_MISSED));
}

/* Returns true if the prompt members are a quorum, except member @without (record.nr: none). */
bool dstb_core_has_prompt_quorum(const struct dstb_core *core, u32 without)
{
	struct dstb_votes votes = {};
	u32 k;

	for (k = 0; k < core->record.nr; k++) {
		if (k != without && is_prompt(core, k))
			dstb_votes_add(&votes, &core->record, k);
		else if (core->members[k].marks & DSTB_MARK_SURVIVOR)
			return false;
	}
	return dstb_votes_commit(&votes, &core->record);
}

/**
 * dstb_core_revote() - begin to change the votes, if they are not as they should be
 * @core:	the core. Everything is committed, and there is no other news
 *
 * Requests wait for that commit. So it begins only if the members that store a record at once are a
 * quorum, by the old and by the new votes.
 *
 * Return: true if the caller must make a record.
 */
bool dstb_core_revote(struct dstb_core *core)
{
	struct dstb_record *record = &core->record;
	DSTB_SHARE votes[DSTB_MAX_MEMBERS];
	u32 total = 0, prompt = 0, i;
	bool differ = false;

	dstb_core_assign_votes(core, votes);
	for (i = 0; i < record->nr; i++) {
		differ |= votes[i] != record->entries[i].votes;
		total += votes[i];
		prompt += is_prompt(core, i) ? votes[i] : 0;
	}
	if (!differ || !prompt || 2 * prompt < total ||
	    (!core->forced && !dstb_core_has_prompt_quorum(core, record->nr)))
		return false;
	dstb_record_begin_change(record);
	for (i = 0; i < record->nr; i++)
		record->entries[i].votes = votes[i];
	return true;
}
