// SPDX-License-Identifier: GPL-2.0
/*
 * The steps that model kmod/parity/, with one transaction at a time. ring/ring.c has several.
 *
 * While host.write is set, the transaction has locked the row, and host.extent gets its legs.
 */
#include "model.h"

#define NO_REQUEST	GARBAGE	/* host.write in a replay, and after a stall */

bool is_stalled(const struct host *h)
{
	return h->journal.stalled;
}

/* Returns true if reads and the resync wait. */
bool is_replaying(const struct host *h)
{
	return !h->journal.serves;
}

/* Returns true if the committed tail has passed all transactions. */
bool is_journal_idle(const struct host *h)
{
	return h->journal.phase == OPEN && !h->journal.row.place &&
	       h->journal.tail == h->journal.next;
}

/* The bit of the journal goes last. That is no rule of the module, but saves states. */
bool keeps_bit(const struct host *h, u32 e)
{
	return is_replaying(h) || is_stalled(h) || (e == JOURNAL && h->bits & BIT(ROW));
}

/* ---- the tail ---- */

/* @winner has the elected record; NULL for a new volume. */
void open_journal(struct host *h, const struct disk *winner)
{
	u8 tail = winner ? winner->tail : 1;

	h->journal = (struct journal) { .tail = tail, .recorded = tail, .next = tail };
	h->journal.phase = !winner ? OPENING : tail ? SCANNING : REPLAYED;
}

/* A clean stop leaves nothing to replay. Returns false if the stop can't be clean. */
bool close_journal(struct host *h)
{
	h->journal.next = 0;
	return h->journal.phase == OPEN && !is_stalled(h);
}

/* The core has just made a record. */
void note_tail(struct host *h)
{
	h->journal.recorded = h->journal.next;
}

void store_description(struct disk *disk, const struct host *h)
{
	disk->tail = h->journal.recorded;
	disk->blank = h->stripes.recorded_blank;
}

bool commit_tail(struct world *w, struct host *h, u32 unused)
{
	if (h->journal.recorded == h->journal.next || !amend(w, h, 0))
		return false;
	note_tail(h);
	return true;
}

/* ---- legs ---- */

/* Returns the holders that the write under way has not reached yet. */
static u8 unreached(const struct host *h)
{
	struct entry entry = entry_of(h, h->extent);
	u8 want = h->extent == JOURNAL ? ALL_SHARDS : h->journal.want;

	return h->write && !entry.unwritten ? holders_of(entry, want) & ~h->done : 0;
}

/* With too few shards in sync, the row can't spare any holder that a rescue has left. */
static u8 needed_outdated(const struct host *h)
{
	if (h->extent != ROW || are_enough(entry_of(h, ROW), IN_SYNC(h)))
		return 0;
	return ALL(h) & ~MARKED(h, ABANDONED);
}

/* Returns the holders for which the write waits: to store its shards, or else its marks (M2). */
static u8 awaited_holders(const struct host *h)
{
	u8 set = holders(h, h->extent) & (WRITTEN(h) | MARKED(h, RECORDED));

	return (set | needed_outdated(h)) & unreached(h) ?:
	       h->stripes.awaited ? set & lacking_marks(h, h->extent) : 0;
}

/* Returns true if a write must not wait for the holders in @set. */
static bool must_yield(const struct host *h, u8 set)
{
	for_each_member(h)
		if (set & ~READY(h) & BIT(i) && dstb_core_is_needed(&h->core, i))
			return true;
	return set & needed_outdated(h) & ~WRITTEN(h) || !dstb_core_has_quorum(&h->core);
}

/* The module sets the two bits one after the other. */
static bool begin_legs(struct host *h, u32 e, u8 write)
{
	u8 bits = (BIT(e) | BIT(ROW)) & ~h->bits;

	if (h->write || is_extent_locked(h, e) || is_extent_locked(h, ROW) || (bits && is_busy(h)))
		return false;
	h->write = write;
	h->extent = e;
	if (bits)
		begin_marking(h, bits, holders(h, e) | holders(h, ROW));
	return !must_yield(h, unreached(h));
}

static void unlock(struct host *h)
{
	if (h->move.extent == h->extent)
		h->move.filled = 0;
	h->write = 0;
	h->extent = 0;
	h->done = 0;
	h->stripes.awaited = false;
}

/* Lets the tail pass the transaction. */
static void close_transaction(struct journal *journal)
{
	journal->row = (struct row) {};
	journal->want = 0;
	journal->stalled = false;
	if (journal->phase == OPEN)
		journal->next = NEW_PLACE;
}

bool begin_transaction(struct world *w, struct host *h, u32 c)
{
	struct view view = view_of(w, h, ROW);
	struct journal *journal = &h->journal;

	if (w->writes == config.writes || !is_journal_idle(h) || view.entry.unwritten ||
	    entry_of(h, JOURNAL).unwritten || !first_pair(&view) || !may_access(h, ROW, true) ||
	    !are_enough(entry_of(h, JOURNAL), IN_SYNC(h)))
		return false;
	journal->row = decode(&view, first_pair(&view));
	journal->row.values[c] = ++w->writes;
	journal->row.place = journal->next;
	journal->want = ALL_SHARDS & ~BIT(!c);
	w->readable[c] |= BIT(w->writes);
	return begin_legs(h, JOURNAL, w->writes);
}

bool store_shard(struct world *w, struct host *h, u32 i)
{
	if (h->setting || !(unreached(h) & BIT(i)) || !can_reach(w, h, BIT(i)))
		return false;
	store_with_fua(w, h, h->extent, i, h->journal.row);
	h->done |= BIT(i);
	return true;
}

static void acknowledge(struct world *w, const struct host *h)
{
	u32 c = __builtin_ctz(h->journal.want);
	u8 shards = shards_in(entry_of(h, ROW), IN_SYNC(h) & MARKED(h, COMMITTED));

	if (config.min_copies > 1 && __builtin_popcount(shards) < COLUMNS - 1 + config.min_copies)
		broken("R1: a write is acknowledged with fewer shards than min_copies asks for");
	w->readable[c] &= -BIT(h->write);
	if (w->discards[ROW] < h->write && !h->given_up)
		w->readable[c] &= ~BIT(ZEROES);
}

static void skip_outdated(struct world *w, struct host *h, u8 missed)
{
	note_skipped(w, h, missed);
	for_each_member(h)
		if (missed & BIT(i))
			dstb_core_skip(&h->core, i);
	mark_stripe(w, h, h->extent, missed);
	h->stripes.awaited = true;
	if (awaited_holders(h) && stores_at_once(w))
		store_table(w, h, ALL(h));
}

/* The transaction is stored, and goes to its place; or it is finished. */
bool end_legs(struct world *w, struct host *h, u32 unused)
{
	u8 missed = unreached(h), write = h->write, e = h->extent;

	if (!write || h->setting || awaited_holders(h))
		return false;
	if (missed)
		skip_outdated(w, h, missed);
	if (awaited_holders(h))
		return true;
	if (e == ROW && write != NO_REQUEST && may_access(h, e, true))
		acknowledge(w, h);
	unlock(h);
	if (e == ROW) {
		close_transaction(&h->journal);
		return true;
	}
	h->write = write;
	h->extent = ROW;
	if (h->journal.phase == REPLAYING)
		h->journal.phase = REPLAYED;
	return true;
}

/* A stored transaction stalls, and a new one is aborted. The replay keeps the one it has read. */
static bool break_off(struct host *h)
{
	if (h->extent == ROW)
		h->journal.stalled = true;
	else if (h->journal.phase == OPEN)
		close_transaction(&h->journal);
	unlock(h);
	return true;
}

bool yield(struct world *w, struct host *h, u32 unused)
{
	u8 awaited = awaited_holders(h);

	return awaited && !h->setting && !(awaited & READY(h)) && must_yield(h, awaited) &&
	       break_off(h);
}

/* A holder that can't be given up fails its leg, or the table. */
bool refuse_shard(struct world *w, struct host *h, u32 i)
{
	if (h->setting || !(awaited_holders(h) & READY(h) & BIT(i)) ||
	    dstb_core_fail(&h->core, i, NULL))
		return false;
	if (h->journal.phase != REPLAYING)
		return break_off(h);
	h->done |= BIT(i);
	return true;
}

bool retry(struct world *w, struct host *h, u32 unused)
{
	return h->journal.row.place &&
	       begin_legs(h, is_stalled(h) ? ROW : JOURNAL, NO_REQUEST);
}

/* A rescue has left only the header of a transaction. Its data may be in its place already. */
static bool is_in_place(const struct world *w, const struct host *h, struct row found)
{
	struct view view = view_of(w, h, ROW);

	return first_pair(&view) &&
	       !memcmp(decode(&view, first_pair(&view)).values, found.values, COLUMNS);
}

/* Otherwise its row loses the parity. */
static bool give_up_transaction(struct world *w, struct host *h)
{
	struct entry entry = entry_of(h, ROW);

	h->journal.phase = REPLAYED;
	return entry.unwritten ||
	       set_erasures(w, h, entry.erased | (BIT(config.shards) - BIT(COLUMNS)));
}

/* Reads the journal from any pair. One shard only has the header. */
bool replay(struct world *w, struct host *h, u32 set)
{
	struct view view = view_of(w, h, JOURNAL);
	struct journal *journal = &h->journal;
	struct row found = {};

	if (journal->phase != SCANNING || must_yield(h, 0) || is_extent_locked(h, JOURNAL))
		return false;
	if (!view.entry.unwritten) {
		if (!set || set & (~view.sources | dead_members(w, h)) ||
		    (are_several(set) && !is_pair(&view, set)))
			return false;
		found = decode(&view, set);
	}
	if (found.place != journal->tail) {
		journal->phase = REPLAYED;
		return true;
	}
	if (!are_several(set) && (first_pair(&view) || awaits_source(w, h, JOURNAL)))
		return false;
	if (!are_several(set) && !is_in_place(w, h, found))
		return !awaits_source(w, h, ROW) && give_up_transaction(w, h);
	journal->phase = REPLAYING;
	journal->row = found;
	journal->want = ALL_SHARDS;
	return true;
}

void settle_journal(struct world *w, struct host *h)
{
	struct journal *journal = &h->journal;

	/* Only a fault could show in which order the legs end. */
	for (u32 i = 0; h->write && i < h->nodes && is_last_writer(w, h); i++)
		store_shard(w, h, i);
	if (stores_at_once(w))
		prune_stripes(w, h, 0);
	h->todo = unreached(h) & WRITTEN(h);
	if (journal->phase == REPLAYED && !journal->row.place) {
		journal->phase = OPENING;
		journal->next = NEW_PLACE;
	}
	if (h->core.phase == DSTB_COMMITTED)
		journal->tail = journal->recorded;
	if (journal->phase == OPENING && journal->tail == journal->next)
		journal->phase = OPEN;
	journal->serves |= journal->phase == OPEN || journal->stalled;
}
