// SPDX-License-Identifier: GPL-2.0
/*
 * The world of the checker: disks, machines and faults.
 *
 * All decisions about members come from the real core. Requests, the bitmap and the resync are a
 * model of what the module does around it. A disk has one session at a time, and an old session's
 * commands end before the next one begins. The target guarantees that (R5, R6), as
 * selftests/net/ownership.bats tests.
 *
 * A step changes a copy of the world. It returns false if it is impossible in that state.
 */
#include "model.h"

/* ---- members ---- */

static bool give_up(struct world *w, struct host *h, u32 i)
{
	struct dstb_member *m = &h->core.members[i];
	u16 marks = m->marks;

	/* The state of a witness is only for the operator. */
	if (!(WRITTEN(h) & BIT(i)))
		return false;
	/* Without any copy to go on with, the same step later has the same effect. */
	if (!copies(h, DSTB_LINK_UP, DSTB_DATA_OUTDATED, 0))
		return false;
	dstb_core_give_up(&h->core, i);
	return m->data == DSTB_DATA_OUTDATED || m->marks != marks;
}

static bool notice_death(struct world *w, struct host *h, u32 i)
{
	dstb_core_link_down(&h->core, i);
	return w->dead & BIT(h->disks[i]);
}

static bool end_heartbeat(struct world *w, struct host *h, u32 i)
{
	if (!(h->beating & BIT(h->disks[i])))
		return false;
	h->beating &= ~BIT(h->disks[i]);
	dstb_core_end_heartbeat(&h->core, i, true);
	return true;
}

static bool store_heartbeat(struct world *w, struct host *h, u32 i)
{
	if (!(READY(h) & BIT(i)) || (h->beating | w->dead) & BIT(h->disks[i]))
		return false;
	dstb_core_begin_heartbeat(&h->core, i);
	h->beating |= BIT(h->disks[i]);
	return true;
}

/* Only a death could show that the answer takes time: die_after_heartbeat(). */
static bool send_heartbeat(struct world *w, struct host *h, u32 i)
{
	return store_heartbeat(w, h, i) && end_heartbeat(w, h, i);
}

static bool works_again(struct world *w, struct host *h, u32 i)
{
	return h->core.members[i].marks & DSTB_MARK_FAILING && send_heartbeat(w, h, i);
}

/* Gives up a member whose link is down, as far as that is possible at once. */
static bool is_given_up(struct host *h, u32 i)
{
	dstb_core_give_up(&h->core, i);
	return h->core.members[i].data == DSTB_DATA_OUTDATED && !h->core.members[i].rank;
}

static bool connect_blank(struct world *w, struct host *h, u32 i)
{
	if (h->fresh & BIT(i)) {
		h->fresh &= ~BIT(i);
		return !h->core.record.nr_before &&
		       dstb_core_link_up(&h->core, i, NULL, DSTB_DATA_RISK_NONE);
	}
	if (!is_given_up(h, i) || !dstb_core_may_change(&h->core, i))
		return false;
	/* If the other machine labels this disk first, the operator must overwrite it. */
	if (other_host(w, h)->fresh)
		w->excuses |= DESTROYED;
	w->places[++w->ids] = h->disks[i];
	dstb_core_replace(&h->core, i, w->ids);
	h->core.record.entries[i].machine = config.machines[h->disks[i]];
	h->fresh |= BIT(i);
	return true;
}

/* Asks the target's rule whether a running writer gets an export from the other machine. */
static bool takes_export(struct world *w, struct host *h, u32 disk)
{
	struct dstb_reservation held = { other_host(w, h)->terms[disk], DST_WIRE_WRITER };
	struct dstb_reservation wanted = {
		h->core.committed, DST_WIRE_WRITER, DST_WIRE_HELLO_IF_OLDER,
	};

	return dstb_reservation_decide(&wanted, &held, true) == DSTB_CONFLICT_WON;
}

static bool connect(struct world *w, struct host *h, u32 i)
{
	u8 d = h->disks[i], data_risk = DSTB_DATA_RISK_NONE;
	const struct dstb_label *label = &w->disks[d].label;

	if (w->dead & BIT(d))
		return false;
	if (member_with_session(other_host(w, h), d) != NONE) {
		/* The export is busy, so the machine inspects it as a reader. */
		if (label->id == h->core.record.entries[i].id &&
		    dstb_core_inspect(&h->core, i, label) == DSTB_VERDICT_FENCED)
			return crash(w, h, 0);
		if (label->id == h->core.record.entries[i].id &&
		    dstb_record_relate(&label->record, &h->core.record) == DSTB_DIVERGED &&
		    dstb_record_yields_to(&h->core.record, &label->record))
			return crash(w, h, 0);
		if (!takes_export(w, h, d))
			return false;
		end_sessions(w, d);
	}
	w->released &= ~BIT(d);
	h->terms[d] = h->core.committed;
	if (h->restarted & BIT(d))
		data_risk = h->unflushed & BIT(d) ? DSTB_DATA_RISK_CACHE_LOST :
						    DSTB_DATA_RISK_RESTARTED;
	h->restarted &= ~BIT(d);
	h->leaving &= ~BIT(i);
	if (!label->id)
		return connect_blank(w, h, i);
	if (label->id != h->core.record.entries[i].id)
		return false;
	switch (dstb_core_inspect(&h->core, i, label)) {
	case DSTB_VERDICT_FENCED:
		return crash(w, h, 0);
	case DSTB_VERDICT_DIVERGED:
		if (!(w->excuses & FORKED) && !(MARKED(h, ABANDONED) & BIT(i)))
			broken("R9: a split brain without a forced quorum");
		return false;
	default:
		if (!dstb_core_link_up(&h->core, i, label, data_risk))
			return false;
		open_backlog(w, h, i);
		return true;
	}
}

/* Flushes fail until the operator knows, and so does the write under way. */
static void report_loss(struct world *w, struct host *h, u32 i)
{
	bool reports = !h->core.members[i].rank;

	h->unflushed &= ~BIT(h->disks[i]);
	cancel_changes(h);
	/* Transactions are written with FUA. */
	if (PARITY)
		return;
	/* Other copies have the rest of what a last holder has lost. */
	for_each_extent()
		reports |= h->cached & BIT(e) && last_holders(h, e) & BIT(i);
	for_each_extent()
		w->readable[e] |= reports ? w->flushed[e] : 0;
	h->unclean = h->bits;
	h->failed = h->done != 0;
	other_host(w, h)->failed = other_host(w, h)->done != 0;
}

static void begin_resync(struct world *w, struct host *h, u32 i, enum dstb_join how)
{
	bool full = how == DSTB_JOIN_FULL_RESYNC, serves = READY(h) & BIT(i);
	bool known = is_write_behind(h, i) && h->joined & BIT(h->disks[i]);
	u8 bits = full || known ? 0 : disk_of(w, h, i)->bits;

	disk_of(w, h, i)->mixed = true;
	if (w->excuses & FRAGILE)
		w->excuses |= LAST_DIED;
	for_each_extent() {
		if (!(holders(h, e) & BIT(i)))
			continue;
		if (full && !entry_of(h, e).unwritten)
			bits |= BIT(e);
		if (full || h->unclean & BIT(e))
			h->has[e] &= ~BIT(h->disks[i]);
		if (!serves && !(last_holders(h, e) & BIT(i)))
			h->lacks[e] |= BIT(i);
		if (how != DSTB_JOIN_PARTIAL &&
		    (!((h->bits | bits) & BIT(e)) || h->has[e] & BIT(h->disks[i])))
			h->lacks[e] &= ~BIT(i);
		if (slot_of(w, h, entry_of(h, e), i)->acked & ~h->acked && w->excuses == FORKED)
			broken("R8: a resync overwrites an acknowledged write of another timeline");
	}
	h->bits |= bits;
	if (bits)
		store_bits(w, h, READY(h) & ~dead_members(w, h));
}

static bool join_as(struct world *w, struct host *h, u32 i, bool resync)
{
	struct dstb_member before = h->core.members[i];
	enum dstb_join how;
	bool loss;

	if (dead_members(w, h) & BIT(i))
		return false;
	how = dstb_core_join(&h->core, i, resync, &loss);
	if (how < DSTB_JOIN_KEEP)
		return how == DSTB_JOIN_AGAIN || h->core.members[i].marks != before.marks;
	/* It is one bitmap epoch behind, and needed for one extent. So it is trusted with both. */
	if (how == DSTB_JOIN_KEEP && before.data_risk == DSTB_DATA_RISK_BEHIND &&
	    w->excuses & ROLLED_BACK && holders(h, 0) & holders(h, 1) & BIT(i) &&
	    holders(h, 0) != holders(h, 1))
		w->excuses |= SET_BACK;
	if (loss)
		report_loss(w, h, i);
	if (how != DSTB_JOIN_KEEP)
		begin_resync(w, h, i, how);
	if (PARITY && before.data != DSTB_DATA_IN_SYNC)
		join_stripes(w, h, i, how);
	for_each_extent()
		if (h->unclean & BIT(e))
			h->has[e] &= ~BIT(h->disks[i]);
	store_bits(w, h, ALL(h) & BIT(i));
	h->joined |= w->backlog.wanted & BIT(h->disks[i]);
	return dstb_core_ready(&h->core, i);
}

static bool join(struct world *w, struct host *h, u32 i)
{
	return join_as(w, h, i, true);
}

/* A last holder that has missed nothing could return in sync, but it may keep failing. */
static bool join_partly(struct world *w, struct host *h, u32 i)
{
	return h->core.members[i].rank && MARKED(h, CURRENT) & BIT(i) && join_as(w, h, i, false);
}

/* ---- faults ---- */

static bool cut(struct world *w, struct host *h, u32 i)
{
	dstb_core_link_down(&h->core, i);
	return true;
}

static bool cut_after_label(struct world *w, struct host *h, u32 i)
{
	return storing(w, h) & BIT(i) && store_label(w, h, i) && cut(w, h, i);
}

static bool cut_after_data(struct world *w, struct host *h, u32 i)
{
	if (!(h->todo & READY(h) & BIT(i)))
		return false;
	if (PARITY) {
		u8 done = h->done;
		bool stored = store_shard(w, h, i);

		h->done = done;
		return stored && cut(w, h, i);
	}
	/* The data has followed its bit, and neither got a reply. */
	if (h->setting & BIT(h->extent) && h->marking & BIT(i)) {
		disk_of(w, h, i)->bits = h->bits;
		disk_of(w, h, i)->label.bitmap_seq = dstb_core_next_bitmap_seq(&h->core, i);
	}
	slot_of(w, h, entry_of(h, h->extent), i)->data = data_of(h->extent, h->write);
	return cut(w, h, i);
}

static bool stop(struct world *w, struct host *h, u32 unused)
{
	if (PARITY && !close_journal(h))
		return false;
	flush(w, h, READY(h));
	return !h->write && !h->unclean && !is_changing(h) && !WRITE_BEHIND_COPIES(h) &&
	       !h->marking && dstb_core_stop(&h->core);
}

/* The volume has stopped, or its assembly has failed. */
static bool end_stop(struct world *w, struct host *h, u32 unused)
{
	if (!is_stopping(h) && (h->started || begin_round(w, h, 0) || wait_for_lease(w, h, 0)))
		return false;
	return crash(w, h, 0);
}

static bool lose_power(struct world *w, struct host *h, u32 i)
{
	end_sessions(w, h->disks[i]);
	for_each_extent()
		disk_of(w, h, i)->slots[e].data = disk_of(w, h, i)->slots[e].stable;
	for (struct host *any = w->hosts; any < w->hosts + HOSTS; any++)
		any->restarted |= any->core.term ? BIT(h->disks[i]) : 0;
	w->excuses |= CACHE_LOST;
	return ALL(h) & BIT(i);
}

static bool fail(struct world *w, struct host *h, u32 i)
{
	if (!(READY(h) & BIT(i)))
		return false;
	for_each_extent()
		if (holders(h, e) & BIT(i) &&
		    dstb_core_fail(&h->core, i, &layout_of(h)->extents[e]))
			return true;
	return dstb_core_fail(&h->core, i, NULL);
}

static bool fail_heartbeat(struct world *w, struct host *h, u32 i)
{
	if (!(READY(h) & BIT(i)))
		return false;
	dstb_core_fail(&h->core, i, NULL);
	dstb_core_end_heartbeat(&h->core, i, false);
	return true;
}

static bool fail_label(struct world *w, struct host *h, u32 i)
{
	if (!(h->round & BIT(i)))
		return false;
	h->round &= ~BIT(i);
	h->late &= ~BIT(i);
	dstb_core_end_write(&h->core, i, dstb_core_begin_write(&h->core, i), h->core.record.gen,
			    false);
	if (!dstb_core_fail(&h->core, i, NULL) && config.kinds & BIT(PEEK))
		disk_of(w, h, i)->stuck = disk_of(w, h, i)->layout != layout_of(h)->id;
	return true;
}

/* The disk reports an error, but has stored the label. */
static bool fail_after_label(struct world *w, struct host *h, u32 i)
{
	return storing(w, h) & BIT(i) && store_label(w, h, i) &&
	       fail_label(w, h, i);
}

/* A sector of the bitmap goes bad. It counts as marked, and hides the bitmap sequence number. */
static bool rot(struct world *w, struct host *h, u32 i)
{
	real_disk(w, h, i)->label.bitmap_seq = DSTB_NO_BITMAP_SEQ;
	real_disk(w, h, i)->bits = BIT(config.extents) - 1;
	w->excuses |= ROTTEN;
	return ALL(h) & BIT(i) && disk_of(w, h, i)->label.id && !(w->excuses & ROLLED_BACK);
}

/* Returns the entry of extent @e in the map before, or @after, the change that is being made. */
static struct entry entry_around(const struct host *h, u32 e, bool after)
{
	const struct change *move = h->move.stage == PREPARED ? &h->move : &h->moved;

	if (!move->stage || move->extent != e)
		return entry_of(h, e);
	return after ? move->to : (struct entry) { .holders = move->from, .shards = move->shards };
}

static bool have_all_data(const struct host *h, u8 set)
{
	for_each_extent()
		if (!are_enough(entry_around(h, e, false), set) ||
		    !are_enough(entry_around(h, e, true), set))
			return false;
	return true;
}

/* The machine still counts on the disk, until it notices the death. */
static bool die(struct world *w, struct host *h, u32 i)
{
	u8 living, sure;

	if (w->dead & BIT(h->disks[i]))
		return false;
	w->dead |= BIT(h->disks[i]);
	living = ALL(h) & ~dead_members(w, h);
	sure = living & IN_SYNC(h) & MARKED(h, COMMITTED);
	/* A heartbeat that the disk has stored in time is evidence, although it is dead now. */
	if (h->core.members[i].marks & DSTB_MARK_PROVING)
		sure &= ~MARKED(h, OUTDATING);
	for (u32 k = 0; k < h->core.record.nr; k++)
		if (h->core.members[k].data_risk >= DSTB_DATA_RISK_BEHIND)
			living &= ~BIT(k);
	sure &= living;
	if (other_host(w, h)->core.term || h->core.members[i].marks & DSTB_MARK_SURVIVOR)
		w->excuses |= LAST_DIED;
	else if (have_all_data(h, sure))
		return true;
	else if (h->core.record.nr > 2 && have_all_data(h, sure | (living & MARKED(h, CURRENT))) &&
		 !h->write && !is_changing(h) && !(h->restarted & h->unflushed))
		w->excuses |= FRAGILE;
	else
		w->excuses |= LAST_DIED;
	return true;
}

static bool die_after_heartbeat(struct world *w, struct host *h, u32 i)
{
	return store_heartbeat(w, h, i) && die(w, h, i);
}

static bool swap(struct world *w, struct host *h, u32 i)
{
	*real_disk(w, h, i) = blank_disk();
	end_sessions(w, h->disks[i]);
	w->excuses |= DESTROYED;
	return true;
}

/* The disk returns to its state at the start. A disk can't keep the promises that it forgets. */
static bool roll_back(struct world *w, struct host *h, u32 i)
{
	struct world start;

	if (w->excuses || other_host(w, h)->core.term || !(MARKED(h, COMMITTED) & ~BIT(i)) ||
	    real_disk(w, h, i)->label.promised > h->core.term)
		return false;
	world_init(&start);
	*real_disk(w, h, i) = *real_disk(&start, h, i);
	end_sessions(w, h->disks[i]);
	w->excuses |= DESTROYED | ROLLED_BACK;
	if (!have_all_data(h, MARKED(h, COMMITTED) & ~BIT(i)))
		w->excuses |= SET_BACK;
	return true;
}

/* The module changes the table only while no request, resync or move is under way. */
static bool is_still(const struct host *h)
{
	return !h->write && !lacking(h) && !is_changing(h) && !h->marking && !h->fresh &&
	       !h->late && !h->core.forced;
}

static bool spare_is_unused(const struct world *w)
{
	return !memchr(w->places, DISKS - 1, sizeof(w->places));
}

/* Returns @set after a member was inserted at index @i. */
static u8 with_member(u8 set, u32 i, bool is_in)
{
	return (set & (BIT(i) - 1)) | (set & -BIT(i)) << 1 | is_in << i;
}

static u8 without_member(u8 set, u32 i)
{
	return (set & (BIT(i) - 1)) | (set >> 1 & -BIT(i));
}

/* Likewise for the shards of an entry. */
static u8 with_shard(u8 shards, u32 i, u32 shard)
{
	return with_member(with_member(shards, 2 * i, shard & 2), 2 * i, shard & 1);
}

static u8 without_shard(u8 shards, u32 i)
{
	return without_member(without_member(shards, 2 * i), 2 * i);
}

/* The new member @i gets the same slots as the one before it, if @holds. */
static bool add(struct world *w, struct host *h, u32 i, bool witness, bool holds)
{
	struct entry map[EXTENTS] = {};

	/* At most three nodes with copies, and a witness only for a pair. */
	if (h->nodes > 2 + PARITY || (witness && h->core.record.nr > 2))
		return false;
	if (!is_still(h) || !spare_is_unused(w) ||
	    !dstb_core_may_change(&h->core, h->core.record.nr))
		return false;
	/* A write to a single copy has no bit that would cover it when it gets a second one. */
	if (!witness && dstb_map_fewest(h->core.map) == 1) {
		if (!can_reach(w, h, WRITTEN(h)))
			return false;
		flush(w, h, WRITTEN(h));
	}
	for_each_extent() {
		map[e] = entry_of(h, e);
		map[e].holders = with_member(map[e].holders, i,
					     holds && map[e].holders & BIT(i - 1));
		map[e].upper = with_member(map[e].upper, i, holds && map[e].upper & BIT(i - 1));
		map[e].shards = with_shard(map[e].shards, i, holds ? shard_of(map[e], i - 1) : 0);
	}
	h->core.map = &layout_with(map)->map;
	w->places[++w->ids] = DISKS - 1;
	dstb_core_add(&h->core, i, w->ids, witness);
	find_disks(w, h);
	h->fresh |= BIT(i);
	h->leaving = with_member(h->leaving, i, false);
	return true;
}

/* As in "node replace" of a disk that works. A mirror gets its new copy at the end. */
static bool add_copy(struct world *w, struct host *h, u32 i)
{
	return (config.mirror ? i == h->nodes - 1 : i < h->nodes) && add(w, h, i + 1, false, true);
}

static bool add_empty(struct world *w, struct host *h, u32 unused)
{
	return !config.mirror && add(w, h, h->nodes, false, false);
}

static bool add_witness(struct world *w, struct host *h, u32 unused)
{
	return add(w, h, h->core.record.nr, true, false);
}

/* The first half of "node remove" and "node replace". The old disk keeps its label. */
static bool suspend(struct world *w, struct host *h, u32 i)
{
	if (h->leaving)
		return false;
	h->leaving = BIT(i);
	dstb_core_link_down(&h->core, i);
	dstb_core_give_up(&h->core, i);
	return dstb_core_is_spare(&h->core, i, DSTB_OTHERS_READY);
}

static bool may_leave(struct host *h, u32 i)
{
	if (h->leaving != BIT(i) || WRITTEN(h) & BIT(i))
		return false;
	h->leaving = 0;
	return is_still(h) && dstb_core_may_change(&h->core, i);
}

static bool remove_member(struct world *w, struct host *h, u32 i)
{
	struct entry map[EXTENTS] = {};

	if (!may_leave(h, i))
		return false;
	for_each_extent() {
		map[e] = entry_of(h, e);
		map[e].holders = without_member(map[e].holders, i);
		map[e].upper = without_member(map[e].upper, i);
		map[e].shards = without_shard(map[e].shards, i);
	}
	h->core.map = &layout_with(map)->map;
	dstb_core_remove(&h->core, i);
	find_disks(w, h);
	return true;
}

static bool replace_member(struct world *w, struct host *h, u32 i)
{
	if (!may_leave(h, i) || !spare_is_unused(w))
		return false;
	h->disks[i] = DISKS - 1;
	return connect_blank(w, h, i);
}

/* ---- all together ---- */

enum {
	DOWN = BIT(DSTB_LINK_DOWN),	/* for each member without a link */
	LINKED = BIT(DSTB_LINK_UP) | BIT(DSTB_LINK_READY), /* for each member with a link */
	EACH = DOWN | LINKED,
	ALONE = 8,	/* for each set of disks, if no machine has the volume */
	BESIDE = 16,	/* for each set of disks, if only the other machine has it */
	SETS = ALONE | BESIDE,
	META = 32,	/* not while the worker for metadata is busy */
	ANY_TIME = 64,	/* also while the volume starts or stops */
	OPTIONAL = 128,	/* recovery must not depend on it */
	EXTENT = 256,	/* for each extent */
	PLACES = 512,	/* for each extent << 4 | each set of holders */
	CHANGE = 1024,	/* only while the map is being changed */
	BACKLOG = 2048,	/* only in worlds with WRITE_BEHIND */
	STANDBY = 4096,	/* for each disk, in worlds with FAILOVER */
	NEEDS_QUIESCE = 8192,	/* only in worlds with a quiesce */
	SCAN = 16384,	/* for each set of members, before the replay has ended */
};

static const struct rule {
	bool (*step)(struct world *w, struct host *h, u32 which);
	unsigned int flags;
	enum fault fault;
	const char *what;
} rules[] = {
	{ begin_round, META | ANY_TIME, FAULTS, "begins to write superblocks" },
	{ write_label, LINKED | ANY_TIME, FAULTS, "member %u stores its superblock" },
	{ pass_by, LINKED | OPTIONAL, FAULTS, "goes on without uninvolved node %u" },
	{ answer_late, LINKED | OPTIONAL, FAULTS,
	  "uninvolved node %u stores its label, and is late" },
	{ get_late_answer, LINKED | ANY_TIME, FAULTS, "gets the late answer of member %u" },
	{ wait_for_lease, META | ANY_TIME, FAULTS, "waits for a full lease" },
	{ end_stop, META | ANY_TIME, FAULTS, "ends" },
	{ give_up, DOWN, FAULTS, "the grace time of member %u ends" },
	{ notice_death, LINKED | ANY_TIME, FAULTS, "notices that member %u is dead" },
	{ works_again, LINKED, FAULTS, "member %u stores heartbeats again" },
	{ end_heartbeat, LINKED, FAULTS, "gets the last answer of member %u" },
	{ connect, DOWN | META, FAULTS, "connects to member %u" },
	{ join, LINKED | META, FAULTS, "member %u joins" },
	{ join_partly, LINKED | META, FAULTS, "member %u joins only as a last holder" },
	{ resync, EXTENT, FAULTS, "resyncs extent %u" },
	{ end_resync, LINKED, FAULTS, "member %u is in sync" },
	{ mark_member, LINKED, FAULTS, "member %u stores the bitmap" },
#if PARITY
	{ begin_transaction, EXTENT | OPTIONAL, FAULTS, "begins a write to column %u" },
	{ store_shard, LINKED, FAULTS, "member %u stores its shard" },
	{ end_legs, 0, FAULTS, "marks the stripe, has stored the transaction, or has placed it" },
	{ store_marks, LINKED | META, FAULTS, "member %u stores the missed stripes" },
	{ prune_stripes, META, FAULTS, "prunes the missed stripes" },
	{ rebuild_erased, META, FAULTS, "rebuilds the erased shards" },
	{ yield, 0, FAULTS, "aborts the transaction, or lets it stall" },
	{ replay, SCAN, FAULTS, "reads the journal from members %#x" },
	{ retry, 0, FAULTS, "writes the transaction again" },
	{ commit_tail, META, FAULTS, "makes a record with the new tail" },
	{ refuse_shard, LINKED, ERROR, "member %u fails to store its shard, and stays" },
#else
	{ begin_write, EXTENT | OPTIONAL, FAULTS, "begins a write to extent %u" },
	{ write_leg, LINKED, FAULTS, "member %u stores the data" },
	{ end_write, 0, FAULTS, "ends the write" },
	{ flush_volume, OPTIONAL, FAULTS, "flushes" },
	{ forget, EXTENT | META | OPTIONAL, FAULTS,
	  "forgets extent %u for the nodes that have it" },
#endif
	{ clear_bit, EXTENT | META, FAULTS, "clears the bit of extent %u" },
	{ begin_move, PLACES | OPTIONAL, FAULTS, "begins a move: %#04x (extent, holders)" },
	{ copy_extent, CHANGE, FAULTS, "copies the extent" },
	{ prepare_move, CHANGE | META, FAULTS,
	  "locks the extent, flushes, and begins to write the bitmap" },
	{ cancel_move, CHANGE, FAULTS, "cancels the move" },
	{ zero_extent, EXTENT | OPTIONAL, FAULTS, "zeroes extent %u for its first write" },
	{ prepare_first_write, CHANGE | META, FAULTS,
	  "flushes the zeroes, and begins to write the bitmap" },
	{ begin_discard, EXTENT | META | OPTIONAL, FAULTS, "begins to discard extent %u" },
	{ switch_map, CHANGE, FAULTS, "switches the map, or cancels" },
	{ store_backlog, BACKLOG | LINKED | OPTIONAL, FAULTS, "member %u stores its backlog" },
	{ ask_barrier_ack, BACKLOG | LINKED | META | OPTIONAL, FAULTS,
	  "member %u sends a barrier ack" },
	{ get_barrier_ack, BACKLOG | LINKED, FAULTS, "gets the barrier ack of member %u" },
	{ settle_writes, BACKLOG | LINKED | META | OPTIONAL, FAULTS, "settles member %u" },
	{ catch_up, BACKLOG | LINKED | META, FAULTS, "member %u catches up" },
	{ quiesce, NEEDS_QUIESCE | META | OPTIONAL, FAULTS, "quiesces the volume" },
	{ resume, NEEDS_QUIESCE, FAULTS, "ends the quiesce" },
	{ make_voter, LINKED | META, FAULTS, "lets member %u vote again" },
	{ remove_member, DOWN | META | OPTIONAL, FAULTS, "removes member %u" },
	{ replace_member, DOWN | META | OPTIONAL, FAULTS, "replaces member %u" },
	{ clear_lost, EXTENT | META | OPTIONAL, FAULTS, "clears extent %u" },
	{ store_fork, STANDBY | ANY_TIME | OPTIONAL, FAULTS, "a standby stores a fork on disk %u" },
	{ restart, ALONE, FAULTS, "assembles from disks %#x" },
	{ restart, BESIDE, TAKEOVER, "takes over disks %#x" },
	{ fail_over, BESIDE, FAILOVER, "claims the silent or released disks %#x" },
	{ release, ANY_TIME, RELEASE, "releases its disks" },
	{ force, SETS, DEGRADED, "assembles from disks %#x without a quorum" },
	{ rescue, SETS, DEGRADED, "assembles from disks %#x at a loss" },
	{ force, ALONE, FORCE, "assembles from disks %#x without a quorum" },
	{ rescue, ALONE, FORCE, "assembles from disks %#x at a loss" },
	{ rescue_without_journal, ALONE, SPOIL, "recovers from disks %#x without the journal" },
	{ cut, LINKED | ANY_TIME, CUT, "loses member %u" },
	{ cut_after_label, EACH | ANY_TIME, CUT, "loses member %u, which has stored its label" },
	{ cut_after_data, EACH, CUT, "loses member %u, which has stored the data" },
	{ crash, ANY_TIME, CRASH, "crashes" },
	{ stop, META, STOP, "stops the volume" },
	{ lose_power, EACH | ANY_TIME, POWER, "member %u loses power" },
	{ fail, EACH, ERROR, "member %u reports an error" },
	{ fail_heartbeat, LINKED, ERROR, "member %u fails a heartbeat" },
	{ fail_label, LINKED | ANY_TIME, ERROR, "member %u fails to store its label" },
	{ fail_after_label, LINKED | ANY_TIME, ERROR, "member %u stores its label, and fails" },
	{ rot, EACH, ROT, "the bitmap of member %u is damaged" },
	{ die, EACH, DEATH, "the disk of member %u dies" },
	{ die_after_heartbeat, LINKED, DEATH, "member %u stores a heartbeat, and dies" },
	{ swap, EACH, SWAP, "member %u gets a blank disk" },
	{ roll_back, EACH, ROLLBACK, "member %u is rolled back" },
	{ add_copy, EACH | META, TABLE, "adds a copy of member %u" },
	{ add_empty, META, TABLE, "adds an empty node" },
	{ add_witness, META, TABLE, "adds a witness" },
	{ make_nonvoter, LINKED | META, TABLE, "makes member %u a non-voter" },
	{ suspend, EACH, TABLE, "suspends member %u" },
	{ amend, META, AMEND, "makes a record without news" },
};

/* Returns a bit for each argument with which the rule's step is tried. */
static u32 arguments(const struct world *w, const struct host *h, const struct rule *rule)
{
	u32 set = 0;

	if (rule->fault != FAULTS &&
	    (w->faults == config.faults || !(config.kinds & BIT(rule->fault))))
		return 0;
	if (rule->flags & BACKLOG && !(config.kinds & BIT(WRITE_BEHIND)))
		return 0;
	if (rule->flags & NEEDS_QUIESCE && !config.quiesces)
		return 0;
	/* The machines are alike, so the second one runs only beside the first. */
	if (!h->core.term && h == w->hosts)
		return rule->flags & ALONE ? BIT(BIT(DISKS)) - 1 : 0;
	if (!h->core.term)
		return rule->flags & BESIDE && w->hosts[0].core.term ? BIT(BIT(DISKS)) - 1 : 0;
	if (rule->flags & SETS || (rule->flags & META && is_busy(h)))
		return 0;
	if (!(rule->flags & ANY_TIME) && (!h->started || is_stopping(h)))
		return 0;
	if (rule->flags & STANDBY)
		return config.kinds & BIT(FAILOVER) ? BIT(DISKS) - 1 : 0;
	if (rule->flags & PLACES)
		return w->moves < config.moves && !h->move.stage ? ~0U : 0;
	if (PARITY && rule->flags & SCAN)
		return is_replaying(h) ? BIT(BIT(h->nodes)) - 1 : 0;
	if (rule->flags & CHANGE)
		return is_changing(h);
	if (rule->flags & EXTENT)
		return BIT(config.extents) - 1;
	if (!(rule->flags & EACH))
		return 1;
	for_each_member(h)
		set |= (rule->flags >> h->core.members[i].link & 1) << i;
	return set;
}

void world_steps(const struct world *w)
{
	const struct rule *rule, *end = rules + ARRAY_SIZE(rules);
	bool progress = false;
	struct world next;
	u32 n, nr;

	for (n = 0; n < HOSTS; n++) {
		const struct host *h = &w->hosts[n];

		check_reads(w, h);
		/* Unrolled, the loop knows each rule at compile time. But it compiles slowly. */
#if !PARITY
#pragma GCC unroll 80
#endif
		for (rule = rules; rule < end; rule++) {
			for (u32 set = arguments(w, h, rule); set; set &= set - 1) {
				nr = __builtin_ctz(set);
				next = *w;
				if (!rule->step(&next, &next.hosts[n], nr))
					continue;
				next.faults += rule->fault != FAULTS;
				if (rule->fault != FAULTS && w->excuses & FRAGILE)
					next.excuses |= LAST_DIED;
				progress |= rule->fault == FAULTS && !(rule->flags & OPTIONAL);
				if (memcmp(&next, w, sizeof(next)))
					reach(&next, rule->what, n, nr);
			}
		}
	}
	if (PARITY && config.kinds & BIT(PEEK))
		check_elections(w);
	else if (config.kinds & BIT(PEEK))
		check_degraded(w);
	if (config.quiesces)
		check_snapshots(w);
	if (!w->hosts[0].core.term)
		check_way_out(w);
	if (!progress)
		check_end(w);
}

static void renew_lease(struct host *h, const bool *up)
{
	if (!dstb_core_has_lease(&h->core, up))
		return;
	h->lease = true;
	for (u32 i = 0; config.kinds & BIT(FAILOVER) && i < h->core.record.nr; i++)
		h->renewed |= up[i] << h->disks[i];
}

/* What a machine does at once after each step. */
static void settle(struct world *w, struct host *h)
{
	bool up[DISKS] = {};

	for_each_member(h) {
		up[i] = h->core.members[i].link;
		if (!up[i]) {
			h->round &= ~BIT(i);
			h->late &= ~BIT(i);
			h->beating &= ~BIT(h->disks[i]);
			h->terms[h->disks[i]] = 0;
		}
		if (stores_at_once(w) && !write_label(w, h, i))
			mark_member(w, h, i);
	}
	if (!h->late)
		h->late_gen = (struct dstb_gen) {};
	if (!h->round)
		dstb_core_count(&h->core);
	/* A late heartbeat has the same effect as a grace time that ends later. */
	for (u32 i = 0; h->started && i < h->nodes && MARKED(h, OUTDATING); i++)
		if (is_heartbeat_urgent(h, i))
			send_heartbeat(w, h, i);
	/* A new writer need not find what was never flushed. */
	if (!PARITY && !h->started && w->excuses & CACHE_LOST) {
		for_each_extent()
			w->readable[e] |= w->flushed[e];
		other_host(w, h)->failed = other_host(w, h)->done != 0;
	}
	h->started |= h->core.phase == DSTB_COMMITTED;
	h->conditional &= !h->started;
	renew_lease(h, up);
	settle_requests(h);
	if (PARITY)
		settle_journal(w, h);
	settle_changes(w, h);
}

void world_settle(struct world *w)
{
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		if (h->core.term)
			settle(w, h);
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		if (PARITY)
			read_row(w, h);
		else
			for_each_extent()
				read_block(w, h, e);
	for (u32 v = 0; !PARITY && config.kinds & BIT(PEEK) && v < GARBAGE; v++)
		w->moments[v] |= w->readable[0] & BIT(v) ? w->readable[1] : 0;
	settle_backlog(w);
	if (config.quiesces)
		forget_old_quiesces(w);
	reduce(w);
}

static void commit(struct world *w, struct host *h)
{
	begin_round(w, h, 0);
	for_each_member(h)
		write_label(w, h, i);
	settle(w, h);
}

static void lose_member(struct world *w, struct host *h, u32 i)
{
	cut(w, h, i);
	give_up(w, h, i);
	settle(w, h);
	commit(w, h);
}

/* Member @i leaves as if it were lost, and returns with a backlog. Its copy is whole then. */
static void begin_write_behind(struct world *w, struct host *h, u32 i)
{
	w->backlog.wanted = BIT(i);
	lose_member(w, h, i);
	connect(w, h, i);
	join(w, h, i);
	commit(w, h);
	join(w, h, i);
	end_resync(w, h, i);
	commit(w, h);
	if (!ask_barrier_ack(w, h, i) || !get_barrier_ack(w, h, i) || !(READY(h) & BIT(i)))
		broken("a copy does not enter write-behind mode although it could");
}

void world_init(struct world *w)
{
	struct host *h = w->hosts;

	memset(w, 0, sizeof(*w));
	for (u32 d = 0; d < DISKS; d++)
		w->disks[d] = blank_disk();
	h->core.record.nr = config.nodes + config.witnesses;
	h->core.map = &layout_with(config.map)->map;
	for_each_member(h) {
		w->places[++w->ids] = i;
		h->core.record.entries[i].id = w->ids;
		h->core.record.entries[i].flags = i < config.nodes ? 0 : DST_DISK_NODE_WITNESS;
	}
	find_disks(w, h);
	for_each_extent() {
		begin_request(w, e, config.map[e].unwritten ? ZEROES : 0);
		for_each_member(h)
			if (holders(h, e) & BIT(i) && !config.map[e].unwritten)
				store_data(w, h, config.map[e], i, filling(config.map[e], e, i, 0));
	}
	flush(w, h, ALL(h));
	dstb_core_create(&h->core, 0);
	if (PARITY)
		open_journal(h, NULL);
	commit(w, h);
	for_each_member(h)
		join(w, h, i);
	if (config.kinds & BIT(WRITE_BEHIND))
		begin_write_behind(w, h, config.nodes - 1);
	if (config.kinds & (BIT(AWAY) | BIT(GONE)))
		lose_member(w, h, 0);
	w->dead = config.kinds & BIT(GONE) ? BIT(0) : 0;
}
