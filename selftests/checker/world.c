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

static void flush(struct world *w, struct host *h, u8 set)
{
	for_each_member(h) {
		if (!(set & BIT(i)))
			continue;
		disk_of(w, h, i)->stable = disk_of(w, h, i)->value;
		h->unflushed &= ~BIT(h->disks[i]);
	}
}

static void store_value(struct world *w, struct host *h, u32 i, u8 value)
{
	disk_of(w, h, i)->value = value;
	h->unflushed |= BIT(h->disks[i]);
}

static void store_bit(struct world *w, struct host *h, u8 set)
{
	for_each_member(h) {
		if (!(set & BIT(i)))
			continue;
		disk_of(w, h, i)->bit = h->intent != CLEAR;
		disk_of(w, h, i)->label.stamp = h->core.stamp;
		dstb_core_stamped(&h->core, i);
	}
}

/* ---- commits ---- */

static enum dstb_write store_label(struct world *w, struct host *h, u32 i)
{
	enum dstb_write what = dstb_core_begin_write(&h->core, i);
	struct dstb_label *label = &disk_of(w, h, i)->label;

	if (what)
		label->promised = h->core.term;
	if (what == DSTB_WRITE_RECORD) {
		label->record = h->core.record;
		label->id = label->record.entries[i].id;
	}
	return what;
}

static bool write_label(struct world *w, struct host *h, u32 i)
{
	if (!(h->round & ~dead_members(w, h) & BIT(i)))
		return false;
	h->round &= ~BIT(i);
	dstb_core_end_write(&h->core, i, store_label(w, h, i), true);
	return true;
}

static bool begin_round(struct world *w, struct host *h, u32 unused)
{
	u8 phase = h->core.phase;

	dstb_core_propose(&h->core);
	for_each_member(h)
		if (dstb_core_begin_write(&h->core, i))
			h->round |= BIT(i);
	return h->round || phase != h->core.phase;
}

static bool amend(struct world *w, struct host *h, u32 unused)
{
	if (!dstb_core_may_amend(&h->core))
		return false;
	dstb_core_new_record(&h->core);
	return true;
}

static bool wait_for_lease(struct world *w, struct host *h, u32 unused)
{
	if (h->core.phase != DSTB_CLAIMED || !h->core.old_lease)
		return false;
	dstb_core_lease_expired(&h->core);
	other_host(w, h)->lease = false;
	other_host(w, h)->renewed = 0;
	return true;
}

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
	return dead_members(w, h) & BIT(i);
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
	return h->core.members[i].data == DSTB_DATA_OUTDATED;
}

static bool connect_blank(struct world *w, struct host *h, u32 i)
{
	if (h->fresh & BIT(i)) {
		h->fresh &= ~BIT(i);
		return !h->core.record.nr_before &&
		       dstb_core_link_up(&h->core, i, NULL, DSTB_DOUBT_NONE);
	}
	if (!is_given_up(h, i) || !dstb_core_may_change(&h->core, i))
		return false;
	/* If the other machine labels this disk first, the operator must overwrite it. */
	if (other_host(w, h)->fresh)
		w->excuses |= DESTROYED;
	w->places[++w->ids] = h->disks[i];
	dstb_core_replace(&h->core, i, w->ids);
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
	u8 d = h->disks[i], doubt = DSTB_DOUBT_NONE;
	const struct dstb_label *label = &w->disks[d].label;

	if (w->dead & BIT(d))
		return false;
	if (member_with_session(other_host(w, h), d) != NONE) {
		/* The export is busy, so the machine inspects it as a reader. */
		if (label->id == h->core.record.entries[i].id &&
		    dstb_core_inspect(&h->core, i, label) == DSTB_VERDICT_FENCED)
			return crash(w, h, 0);
		if (!takes_export(w, h, d))
			return false;
		end_sessions(w, d);
	}
	w->released &= ~BIT(d);
	h->terms[d] = h->core.committed;
	if (h->restarted & BIT(d))
		doubt = h->unflushed & BIT(d) ? DSTB_DOUBT_CACHE_LOST : DSTB_DOUBT_RESTARTED;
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
		if (!(w->excuses & FORKED))
			broken("R9: a split brain without --degraded");
		return false;
	default:
		return dstb_core_link_up(&h->core, i, label, doubt);
	}
}

static bool join(struct world *w, struct host *h, u32 i)
{
	u16 marks = h->core.members[i].marks;
	enum dstb_join how;
	bool loss;

	if (dead_members(w, h) & BIT(i))
		return false;
	how = dstb_core_join(&h->core, i, true, &loss);
	if (how < DSTB_JOIN_KEEP)
		return h->core.members[i].marks != marks;
	disk_of(w, h, i)->mixed |= how != DSTB_JOIN_KEEP;
	if (how != DSTB_JOIN_KEEP && w->excuses & FRAGILE)
		w->excuses |= LAST_DIED;
	if (loss) {
		/* Flushes fail until the operator knows, and so does the write under way. */
		h->unflushed &= ~BIT(h->disks[i]);
		w->readable |= w->flushed;
		h->unclean = h->intent != CLEAR;
		h->failed = h->done != 0;
		other_host(w, h)->failed = other_host(w, h)->done != 0;
	}
	if (how == DSTB_JOIN_FULL_RESYNC || (how == DSTB_JOIN_RESYNC && disk_of(w, h, i)->bit)) {
		h->intent = SET;
		store_bit(w, h, READY(h) & ~dead_members(w, h));
	}
	if (how == DSTB_JOIN_FULL_RESYNC || h->unclean)
		h->has &= ~BIT(h->disks[i]);
	if (how != DSTB_JOIN_KEEP && h->intent && !(h->has & BIT(h->disks[i])))
		h->lacks |= BIT(i);
	if (how != DSTB_JOIN_KEEP && disk_of(w, h, i)->acked & ~h->acked && w->excuses == FORKED)
		broken("R8: a resync overwrites a write that another lineage has acknowledged");
	store_bit(w, h, ALL(h) & BIT(i));
	return dstb_core_ready(&h->core, i);
}

static bool resync(struct world *w, struct host *h, u32 unused)
{
	u8 from = sources(h), to = h->unclean ? WRITTEN(h) : h->lacks & READY(h);

	if (h->write || !from || !to || to & ~READY(h) ||
	    (first_of(from) | to) & dead_members(w, h) ||
	    (h->unclean && !dstb_core_may_equalize(&h->core)))
		return false;
	for_each_member(h) {
		if (!(to & BIT(i)))
			continue;
		if (!(first_of(from) & BIT(i)))
			store_value(w, h, i, disk_of(w, h, __builtin_ctz(from))->value);
		disk_of(w, h, i)->acked = disk_of(w, h, __builtin_ctz(from))->acked;
	}
	for (u32 i = 0; h->unclean && i < h->core.record.copies; i++)
		dstb_core_skip(&h->core, i);
	h->has = h->unclean ? 0 : h->has;
	h->lacks &= ~to;
	h->unclean = false;
	return true;
}

static bool end_resync(struct world *w, struct host *h, u32 i)
{
	if ((h->lacks | dead_members(w, h)) & BIT(i) || !dstb_core_synced(&h->core, i))
		return false;
	disk_of(w, h, i)->mixed = false;
	flush(w, h, BIT(i));
	return true;
}

/* ---- requests ---- */

static bool begin_write(struct world *w, struct host *h, u32 unused)
{
	if (h->write || (w->writes == config.writes && !w->pending) ||
	    !dstb_core_has_quorum(&h->core) || !(READY(h) & IN_SYNC(h)) || (!h->intent && h->round))
		return false;
	h->write = w->pending ?: ++w->writes;
	if (is_forwarding()) {
		w->pending = h->write;
		other_host(w, h)->orphan = other_host(w, h)->write != 0;
	}
	h->has = 0;
	w->readable |= BIT(h->write);
	w->flushed |= BIT(h->write);
	h->todo = WRITTEN(h);
	if (!h->intent) {
		h->intent = SETTING;
		h->todo = READY(h);
		dstb_core_next_stamp(&h->core);
	}
	return true;
}

static bool write_leg(struct world *w, struct host *h, u32 i)
{
	if (!(h->todo & READY(h) & ~dead_members(w, h) & BIT(i)))
		return false;
	h->todo &= ~BIT(i);
	if (h->intent == SETTING) {
		store_bit(w, h, BIT(i));
	} else {
		store_value(w, h, i, h->write);
		flush(w, h, is_forwarding() ? BIT(i) : 0);
		h->done |= BIT(i);
	}
	return true;
}

static void acknowledge(struct world *w, struct host *h)
{
	struct host *other = other_host(w, h);

	if (!h->orphan)
		w->readable &= -BIT(h->write);
	/* The order of two writes that overlap in time is open. A repeated one has had its turn. */
	if (other->write && !is_forwarding())
		w->readable |= BIT(other->write);
	if (is_forwarding() && !h->orphan)
		w->flushed = w->readable;
	h->acked |= BIT(h->write);
	for_each_member(h) {
		if (h->done & READY(h) & BIT(i))
			disk_of(w, h, i)->acked |= BIT(h->write);
		if (ALL(h) & ~h->done & BIT(i))
			dstb_core_skip(&h->core, i);
	}
}

static bool end_write(struct world *w, struct host *h, u32 unused)
{
	if (!h->write || h->todo || (!h->failed && MARKED(h, RECORDED) & ~(h->done & IN_SYNC(h))))
		return false;
	if (!h->failed)
		acknowledge(w, h);
	h->unclean |= h->failed;
	w->pending = h->orphan ? w->pending : 0;
	h->orphan = false;
	h->write = 0;
	h->done = 0;
	h->failed = false;
	return true;
}

static bool flush_volume(struct world *w, struct host *h, u32 unused)
{
	if (!(config.kinds & BIT(POWER)) || h->write || !dstb_core_has_quorum(&h->core) ||
	    (WRITTEN(h) | MARKED(h, RECORDED)) & ~READY(h) || other_host(w, h)->core.term ||
	    READY(h) & dead_members(w, h))
		return false;
	for_each_member(h)
		if (ALL(h) & ~READY(h) & BIT(i) && h->unflushed & BIT(h->disks[i]))
			dstb_core_skip(&h->core, i);
	flush(w, h, READY(h));
	w->flushed = w->readable;
	return true;
}

/*
 * Once a value was read from equal copies, no other one may come back. A read only makes the checks
 * stricter, so it is not a step: a machine reads whenever it can.
 */
static void read_block(struct world *w, struct host *h)
{
	if (h->started && !is_stopping(h) && h->lease && !h->unclean && !h->write &&
	    !other_host(w, h)->write && sources(h))
		w->readable &= BIT(disk_of(w, h, __builtin_ctz(sources(h)))->value);
}

static bool clear_bit(struct world *w, struct host *h, u32 unused)
{
	if (!h->intent || h->write || h->unclean || h->lacks || READY(h) != ALL(h) ||
	    !dstb_core_may_clear_bits(&h->core) || ALL(h) & dead_members(w, h))
		return false;
	flush(w, h, ALL(h));
	h->intent = CLEAR;
	h->has = 0;
	dstb_core_next_stamp(&h->core);
	store_bit(w, h, ALL(h));
	return true;
}

/* The bit stays for a node that is away. The others stop counting the block as missed. */
static bool forget(struct world *w, struct host *h, u32 unused)
{
	DSTB_COUNTER stamp = h->core.stamp;
	u8 has = h->has;

	if (h->core.record.copies < 3 || !h->intent || h->write || h->unclean ||
	    READY(h) != WRITTEN(h) || READY(h) == ALL(h) || READY(h) & dead_members(w, h))
		return false;
	flush(w, h, READY(h));
	dstb_core_next_stamp(&h->core);
	store_bit(w, h, READY(h));
	for_each_member(h)
		if (READY(h) & ~h->lacks & BIT(i) && h->core.members[i].stamp > stamp)
			h->has |= BIT(h->disks[i]);
	return h->has != has;
}

/* ---- faults ---- */

static bool cut(struct world *w, struct host *h, u32 i)
{
	dstb_core_link_down(&h->core, i);
	return true;
}

static bool cut_after_label(struct world *w, struct host *h, u32 i)
{
	return h->round & ~dead_members(w, h) & BIT(i) && store_label(w, h, i) && cut(w, h, i);
}

static bool cut_after_data(struct world *w, struct host *h, u32 i)
{
	if (h->intent != SET || !(h->todo & READY(h) & BIT(i)))
		return false;
	disk_of(w, h, i)->value = h->write;
	return cut(w, h, i);
}

static bool stop(struct world *w, struct host *h, u32 unused)
{
	flush(w, h, READY(h));
	return !h->write && !h->unclean && dstb_core_stop(&h->core);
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
	disk_of(w, h, i)->value = disk_of(w, h, i)->stable;
	end_sessions(w, h->disks[i]);
	for (struct host *any = w->hosts; any < w->hosts + HOSTS; any++)
		any->restarted |= any->core.term ? BIT(h->disks[i]) : 0;
	w->excuses |= CACHE_LOST;
	return ALL(h) & BIT(i);
}

static bool fail(struct world *w, struct host *h, u32 i)
{
	return READY(h) & BIT(i) && dstb_core_fail(&h->core, i);
}

static bool fail_heartbeat(struct world *w, struct host *h, u32 i)
{
	if (!(READY(h) & BIT(i)))
		return false;
	dstb_core_fail(&h->core, i);
	dstb_core_end_heartbeat(&h->core, i, false);
	return true;
}

static bool fail_label(struct world *w, struct host *h, u32 i)
{
	if (!(h->round & BIT(i)))
		return false;
	h->round &= ~BIT(i);
	dstb_core_end_write(&h->core, i, dstb_core_begin_write(&h->core, i), false);
	dstb_core_fail(&h->core, i);
	return true;
}

/* The disk reports an error, but has stored the label. */
static bool fail_after_label(struct world *w, struct host *h, u32 i)
{
	return h->round & ~dead_members(w, h) & BIT(i) && store_label(w, h, i) &&
	       fail_label(w, h, i);
}

/* A sector of the bitmap goes bad. It counts as marked, and hides the stamp. */
static bool rot(struct world *w, struct host *h, u32 i)
{
	disk_of(w, h, i)->label.stamp = DSTB_NO_STAMP;
	disk_of(w, h, i)->bit = true;
	w->excuses |= ROTTEN;
	return ALL(h) & BIT(i) && disk_of(w, h, i)->label.id && !(w->excuses & ROLLED_BACK);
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
	if (h->core.members[i].marks & DSTB_MARK_PROBING)
		sure &= ~MARKED(h, LEAVING);
	for (u32 k = 0; k < h->core.record.nr; k++)
		if (h->core.members[k].doubt >= DSTB_DOUBT_BEHIND)
			living &= ~BIT(k);
	sure &= living;
	if (other_host(w, h)->core.term || h->core.members[i].marks & DSTB_MARK_SURVIVOR)
		w->excuses |= LAST_DIED;
	else if (!sure && h->core.record.nr > 2 && living & MARKED(h, CURRENT) && !h->write &&
		 !(h->restarted & h->unflushed))
		w->excuses |= FRAGILE;
	else if (!sure)
		w->excuses |= LAST_DIED;
	return true;
}

static bool die_after_heartbeat(struct world *w, struct host *h, u32 i)
{
	return store_heartbeat(w, h, i) && die(w, h, i);
}

static bool swap(struct world *w, struct host *h, u32 i)
{
	*disk_of(w, h, i) = (struct disk) { .value = GARBAGE, .stable = GARBAGE };
	end_sessions(w, h->disks[i]);
	w->excuses |= DESTROYED;
	return true;
}

/* The disk returns to its state at the start. A disk can't keep the promises that it forgets. */
static bool roll_back(struct world *w, struct host *h, u32 i)
{
	struct world start;

	if (w->excuses || other_host(w, h)->core.term || !(MARKED(h, COMMITTED) & ~BIT(i)) ||
	    disk_of(w, h, i)->label.promised > h->core.term)
		return false;
	world_init(&start);
	*disk_of(w, h, i) = *disk_of(&start, h, i);
	end_sessions(w, h->disks[i]);
	w->excuses |= DESTROYED | ROLLED_BACK;
	return true;
}

/* The module changes the table only while no request and no resync is under way. */
static bool is_still(const struct host *h)
{
	return !h->write && !h->lacks && !h->fresh && !h->core.forced;
}

static bool spare_is_unused(const struct world *w)
{
	return !memchr(w->places, DISKS - 1, sizeof(w->places));
}

static bool add(struct world *w, struct host *h, bool witness)
{
	u32 i = witness ? h->core.record.nr : h->core.record.copies;

	/* At most three copies, and a witness only for a pair. */
	if (h->core.record.copies > 2 || (witness && h->core.record.nr > 2))
		return false;
	if (!is_still(h) || !spare_is_unused(w) ||
	    !dstb_core_may_change(&h->core, h->core.record.nr))
		return false;
	w->places[++w->ids] = DISKS - 1;
	dstb_core_add(&h->core, i, w->ids, witness);
	find_disks(w, h);
	h->fresh |= BIT(i);
	return true;
}

static bool add_copy(struct world *w, struct host *h, u32 unused)
{
	return add(w, h, false);
}

static bool add_witness(struct world *w, struct host *h, u32 unused)
{
	return add(w, h, true);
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
	if (!may_leave(h, i) || (ALL(h) & BIT(i) && h->core.record.copies == 2))
		return false;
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
};

static const struct rule {
	bool (*step)(struct world *w, struct host *h, u32 which);
	unsigned int flags;
	enum fault fault;
	const char *what;
} rules[] = {
	{ begin_round, META | ANY_TIME, FAULTS, "begins to write superblocks" },
	{ write_label, LINKED | ANY_TIME, FAULTS, "member %u stores its superblock" },
	{ wait_for_lease, META | ANY_TIME, FAULTS, "waits for a full lease" },
	{ end_stop, META | ANY_TIME, FAULTS, "ends" },
	{ give_up, DOWN, FAULTS, "the grace time of member %u ends" },
	{ notice_death, LINKED | ANY_TIME, FAULTS, "notices that member %u is dead" },
	{ works_again, LINKED, FAULTS, "member %u stores heartbeats again" },
	{ end_heartbeat, LINKED, FAULTS, "gets the last answer of member %u" },
	{ connect, DOWN | META, FAULTS, "connects to member %u" },
	{ join, LINKED | META, FAULTS, "member %u joins" },
	{ resync, 0, FAULTS, "resyncs the block" },
	{ end_resync, LINKED, FAULTS, "member %u is in sync" },
	{ begin_write, OPTIONAL, FAULTS, "begins a write" },
	{ write_leg, LINKED, FAULTS, "member %u stores the bit, or the data" },
	{ end_write, 0, FAULTS, "ends the write" },
	{ flush_volume, OPTIONAL, FAULTS, "flushes" },
	{ clear_bit, META, FAULTS, "clears the bit" },
	{ forget, META | OPTIONAL, FAULTS, "forgets the block for the nodes that have it" },
	{ remove_member, DOWN | META | OPTIONAL, FAULTS, "removes member %u" },
	{ replace_member, DOWN | META | OPTIONAL, FAULTS, "replaces member %u" },
	{ restart, ALONE, FAULTS, "assembles from disks %#x" },
	{ restart, BESIDE, TAKEOVER, "takes over disks %#x" },
	{ fail_over, BESIDE, FAILOVER, "claims the silent or released disks %#x" },
	{ release, ANY_TIME, RELEASE, "releases its disks" },
	{ force, SETS, DEGRADED, "assembles from disks %#x with --degraded" },
	{ rescue, SETS, DEGRADED, "assembles from disks %#x with --rescue" },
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
	{ add_copy, META, TABLE, "adds a copy" },
	{ add_witness, META, TABLE, "adds a witness" },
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
	/* The machines are alike, so the second one runs only beside the first. */
	if (!h->core.term && h == w->hosts)
		return rule->flags & ALONE ? BIT(BIT(DISKS)) - 1 : 0;
	if (!h->core.term)
		return rule->flags & BESIDE && w->hosts[0].core.term ? BIT(BIT(DISKS)) - 1 : 0;
	if (rule->flags & SETS || (rule->flags & META && (h->round || h->intent == SETTING)))
		return 0;
	if (!(rule->flags & ANY_TIME) && (!h->started || is_stopping(h)))
		return 0;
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
		/* Unrolled, the loop knows each rule at compile time. */
#pragma GCC unroll 64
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
			h->beating &= ~BIT(h->disks[i]);
			h->terms[h->disks[i]] = 0;
		}
		/* Only a fault could show in which order the disks store metadata. */
		if (w->faults == config.faults && !write_label(w, h, i) && h->intent == SETTING)
			write_leg(w, h, i);
	}
	if (!h->round)
		dstb_core_count(&h->core);
	/* A late heartbeat has the same effect as a grace time that ends later. */
	for (u32 i = 0; h->started && i < h->core.record.copies && MARKED(h, LEAVING); i++)
		if (is_heartbeat_urgent(h, i))
			send_heartbeat(w, h, i);
	/* A new writer need not find what was never flushed. */
	if (!h->started && w->excuses & CACHE_LOST) {
		w->readable |= w->flushed;
		other_host(w, h)->failed = other_host(w, h)->done != 0;
	}
	h->started |= h->core.phase == DSTB_COMMITTED;
	h->conditional &= !h->started;
	renew_lease(h, up);
	h->lacks &= WRITTEN(h);
	h->todo &= h->intent == SETTING ? READY(h) : WRITTEN(h);
	if (h->intent == SETTING && !h->todo) {
		h->intent = SET;
		h->todo = WRITTEN(h);
	}
	/* A copy that has returned in sync gets the write, too. */
	if (h->write && h->intent == SET)
		h->todo |= IN_SYNC(h) & ~h->done;
}

void world_settle(struct world *w)
{
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		if (h->core.term)
			settle(w, h);
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		read_block(w, h);
	reduce(w);
}

void world_init(struct world *w)
{
	struct host *h = w->hosts;

	memset(w, 0, sizeof(*w));
	w->readable = BIT(0);
	w->flushed = BIT(0);
	w->disks[DISKS - 1] = (struct disk) { .value = GARBAGE, .stable = GARBAGE };
	h->core.record.nr = config.copies + config.witnesses;
	h->core.record.copies = config.copies;
	for_each_member(h) {
		w->places[++w->ids] = i;
		h->core.record.entries[i].id = w->ids;
		h->core.record.entries[i].flags = i < config.copies ? 0 : DST_DISK_NODE_WITNESS;
	}
	find_disks(w, h);
	dstb_core_create(&h->core, 0);
	begin_round(w, h, 0);
	for_each_member(h)
		write_label(w, h, i);
	settle(w, h);
	for_each_member(h)
		join(w, h, i);
}
