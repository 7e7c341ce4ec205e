// SPDX-License-Identifier: GPL-2.0
/*
 * The ring of the journal, and the order of its transactions. A transaction is open from when it
 * gets its position until it is in its place. The tail is the oldest open one.
 *
 * A transaction that can't be stored is aborted. It leaves a hole, at which a replay would stop.
 * One that is stored must reach its place. If it can't do so now, it stalls.
 *
 * The functions may sleep, unless they say otherwise.
 */
#include "lib/wait.h"
#include "node/last_holders.h"
#include "parity/parity.h"
#include "regions/erasures.h"

#define GRACE	(HZ / 10)	/* a transaction yields only if nothing changes for so long */
#define RETRY	(HZ / 10)	/* after a transaction has failed */

static u32 ring_size(const struct dstb_parity *parity)
{
	return dstb_journal_sectors(&parity->path->set->map.geo) / DST_DISK_ROW;
}

static u64 oldest_open(const struct dstb_journal *journal)
{
	lockdep_assert_held(&journal->lock);
	if (list_empty(&journal->open))
		return journal->head;
	return list_first_entry(&journal->open, struct dstb_parity_worker, open)->position;
}

/**
 * dstb_journal_refusal() - ask whether the journal lets requests begin
 * @parity:	of the volume, or NULL
 * @rw:		READ or WRITE
 *
 * Context: any.
 * Return: 0; -EAGAIN if they wait; or the error with which they fail.
 */
int dstb_journal_refusal(const struct dstb_parity *parity, int rw)
{
	const struct dstb_node_set *set;
	int err;

	if (!parity)
		return 0;
	set = parity->path->set;
	err = READ_ONCE(parity->journal.err);
	if (smp_load_acquire(&set->torn) == DSTB_TORN_ANY) /* pairs with dstb_journal_changed() */
		return err && err != -EAGAIN && dstb_setting(set, DST_SET_NO_WAIT) ? -ENOLINK :
										     -EAGAIN;
	if (rw == READ)
		return 0;
	if (dstb_journal_is_stalled(parity))
		return err ?: -EAGAIN;
	return READ_ONCE(parity->journal.phase) == DSTB_JOURNAL_OPEN ? 0 : -EAGAIN;
}

/* Returns what the operator must know about the journal, or NULL. Any context. */
const char *dstb_journal_trouble(const struct dstb_parity *parity)
{
	switch (parity ? READ_ONCE(parity->journal.err) : 0) {
	case 0:
		return NULL;
	case -ENODATA:
		return "the journal can't be read, so no request is served";
	case -ENOSPC:
		return "all writes fail until a full node has room for one that it has refused";
	case -EIO:
		return "all writes fail until a bad disk takes one, or is no longer needed";
	default:
		return "a write in the journal waits for a node, and holds up all others";
	}
}

/* Publishes the state of the journal, whose lock the caller holds. */
void dstb_journal_changed(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	struct dstb_node_set *set = parity->path->set;
	u8 torn = dstb_journal_is_stalled(parity) ? DSTB_TORN_KNOWN : DSTB_TORN_NONE;

	lockdep_assert_held(&journal->lock);
	/*
	 * Until the journal is open, a torn transaction may still appear (R3). But a stall may last
	 * for long, so reads go on after the replay even then.
	 */
	if (journal->phase == DSTB_JOURNAL_OPEN ||
	    (journal->phase == DSTB_JOURNAL_REPLAYED && torn))
		smp_store_release(&set->torn, torn); /* pairs with dstb_journal_refusal() */
	WRITE_ONCE(journal->changes, journal->changes + 1);
	dstb_wake_var(set);
}

static bool has_changed(const struct dstb_journal *journal, u32 seen)
{
	return READ_ONCE(journal->changes) != seen;
}

/* Waits for a change, without the lock. Returns an error if the caller must not wait. */
static int await_change(struct dstb_parity *parity, long timeout)
{
	struct dstb_journal *journal = &parity->journal;
	u32 seen = journal->changes;

	mutex_unlock(&journal->lock);
	if (dstb_wait_var(parity->path->set,
			  has_changed(journal, seen) || dstb_rows_must_yield(parity->path),
			  TASK_IDLE, timeout))
		dstb_wait_var(parity->path->set, has_changed(journal, seen), TASK_IDLE, GRACE);
	mutex_lock(&journal->lock);
	return dstb_journal_refusal(parity, WRITE) ?:
	       journal->changes == seen ? dstb_rows_must_yield(parity->path) : 0;
}

/* ---- storing a transaction ---- */

/* Makes worker->log stand for @nr rows of the journal. Any context. */
void dstb_journal_locate(struct dstb_parity_worker *worker, u64 position, u32 nr, u32 want)
{
	u32 mask = ring_size(worker->parity) - 1;

	for (worker->log.nr = 0; nr--; position++)
		dstb_rows_add(&worker->log, (position & mask) * DST_DISK_ROW, 1, want);
}

/* The journal begins unwritten, and a rescue may make it so again. All of it is zeroed at once. */
static int want_subextents(struct dstb_parity *parity, u32 needed)
{
	struct dstb_extent_locks *locks = &parity->path->wi->locks;
	struct dstb_node_set *set = parity->path->set;
	const struct dstb_geometry *geo = locks->geo;
	u64 at;

	if (dstb_extent_lock_take_failure(locks, needed))
		return blk_status_to_errno(dstb_nodes_write_error(set));
	for (at = 0; at < dstb_journal_sectors(geo); at += dstb_subextents_sectors(geo, 1))
		if (!dstb_map_has_data(&set->map, at))
			dstb_extent_lock_want(locks, at >> geo->shift, DSTB_LOCK_FILL,
					      BIT(dstb_subextent_of(geo, at)));
	if (dstb_extent_lock_reason(locks, needed) == DSTB_LOCK_FILL)
		dstb_extent_locks_kick(locks);
	return -EAGAIN;
}

/* Rows are only as safe as their journal. So min_copies holds for that, too. */
static int check_copies(const struct dstb_rows *log)
{
	struct dstb_node_set *set = log->path->set;

	if (dstb_nodes_access(set, dstb_row_extent(log, log->all), true) ||
	    dstb_nodes_access(set, dstb_row_extent(log, &log->all[log->nr - 1]), true))
		return dstb_setting(set, DST_SET_NO_WAIT) ? -ENOLINK : -EAGAIN;
	return 0;
}

/* Opens a transaction, and begins its row access. Needs the lock. */
static int reserve(struct dstb_parity_worker *worker)
{
	struct dstb_parity *parity = worker->parity;
	struct dstb_journal *journal = &parity->journal;
	int err = dstb_journal_refusal(parity, WRITE);
	struct dstb_rows *log = &worker->log;
	u32 nr = worker->data.nr + 1;

	/* A replay may begin at the committed tail, so only what lies before that is free. */
	while (!err && journal->head + nr - journal->tail.position > ring_size(parity))
		err = await_change(parity, MAX_SCHEDULE_TIMEOUT);
	dstb_journal_locate(worker, journal->head, nr, dstb_all_shards(log->word.geo));
	err = err ?: dstb_row_access_begin(&worker->access, log) ?: check_copies(log) ?:
	      dstb_rows_may_write(log);
	if (err)
		return err;
	dstb_for_each_row(log)
		if (!row->want)
			return want_subextents(parity, dstb_row_extent(log, row));
	worker->position = journal->head;
	worker->barrier = journal->barrier;
	worker->stored = false;
	list_add_tail(&worker->open, &journal->open);
	journal->head += nr;
	return 0;
}

/* Returns true if a replay would get as far as a transaction. */
static bool is_reachable(const struct dstb_parity_worker *worker)
{
	const struct dstb_journal *journal = &worker->parity->journal;
	const struct dstb_parity_worker *earlier = worker;

	list_for_each_entry_continue_reverse(earlier, &journal->open, open)
		if (!earlier->stored)
			return false;
	return journal->tail.position >= worker->barrier;
}

/* Lets the tail pass a transaction. Needs the lock. */
static void close_transaction(struct dstb_parity_worker *worker)
{
	struct dstb_parity *parity = worker->parity;
	struct dstb_journal *journal = &parity->journal;
	u64 passed;

	list_del_init(&worker->open);
	dstb_journal_changed(parity);
	if (journal->phase != DSTB_JOURNAL_OPEN)
		return;
	passed = oldest_open(journal) - journal->asked;
	if (passed >= ring_size(parity) / 4 || (passed && journal->asked < journal->barrier))
		dstb_nodes_kick_commit(parity->path->set);
	queue_delayed_work(parity->wq, &journal->work, HZ);
}

static void abort_transaction(struct dstb_parity_worker *worker)
{
	struct dstb_journal *journal = &worker->parity->journal;
	u64 end = worker->position + worker->log.nr;
	struct dstb_parity_worker *later = worker;

	list_for_each_entry_continue(later, &journal->open, open)
		later->barrier = max(later->barrier, end);
	journal->barrier = max(journal->barrier, end);
	close_transaction(worker);
}

/**
 * dstb_journal_store() - write a transaction to the journal
 * @worker:	has the new data of its rows, and gets their parity
 *
 * Return: 0 if each replay would find it. It must then be finished, or stall. Otherwise an error of
 * dstb_rows_write(), and its rows must stay as they are.
 */
int dstb_journal_store(struct dstb_parity_worker *worker)
{
	struct dstb_journal *journal = &worker->parity->journal;
	struct dstb_tail finished;
	int err;

	mutex_lock(&journal->lock);
	err = reserve(worker);
	finished = journal->tail;
	/* A second replay may not get beyond a hole. So the first one must not begin there. */
	if (finished.position >= journal->barrier)
		finished.position = oldest_open(journal);
	mutex_unlock(&journal->lock);
	if (err) {
		dstb_row_access_end(&worker->access, &worker->log);
		return err;
	}
	dstb_transaction_seal(worker, finished.id, finished.position);
	err = dstb_row_access_write(&worker->access, &worker->log) ?: check_copies(&worker->log);
	dstb_row_access_end(&worker->access, &worker->log);

	guard(mutex)(&journal->lock);
	worker->stored = !err;
	dstb_journal_changed(worker->parity);
	while (!err && !is_reachable(worker))
		err = await_change(worker->parity, MAX_SCHEDULE_TIMEOUT);
	if (err)
		abort_transaction(worker);
	return err;
}

static bool ends_erasures(struct dstb_parity_worker *worker)
{
	dstb_for_each_row(&worker->data)
		if (row->want & dstb_erased_shards(worker->parity->path->wi, row->address))
			return true;
	return false;
}

/* Notes that a stored transaction is in its place. */
void dstb_journal_finish(struct dstb_parity_worker *worker)
{
	struct dstb_journal *journal = &worker->parity->journal;
	bool needs_commit = ends_erasures(worker);

	dstb_transaction_placed(worker);
	guard(mutex)(&journal->lock);
	/* Until the list is committed, a replay must end them again. So no header may skip it. */
	if (needs_commit)
		journal->barrier = max(journal->barrier, worker->position + worker->log.nr);
	list_del_init_careful(&worker->list);
	close_transaction(worker);
}

/* Gives a stored transaction and its worker to the journal's work. Its rows are still locked. */
void dstb_journal_stall(struct dstb_parity_worker *worker, int err)
{
	struct dstb_parity *parity = worker->parity;

	guard(mutex)(&parity->journal.lock);
	list_add_tail(&worker->list, &parity->journal.stalled);
	dstb_journal_changed(parity);
	if (!err)
		return;
	WRITE_ONCE(parity->journal.err, err);
	mod_delayed_work(parity->wq, &parity->journal.work, RETRY);
}

/* ---- the tail ---- */

/* Notes that subextents have become unwritten. @parity may be NULL. */
void dstb_journal_note_discard(struct dstb_parity *parity)
{
	if (!parity)
		return;
	guard(mutex)(&parity->journal.lock);
	parity->journal.discarded = parity->journal.head;
}

/**
 * dstb_journal_settle() - wait until the tail could pass the transactions from before a discard
 * @parity:	of the volume, or NULL
 *
 * A replay skips unwritten subextents. But it would bring their old data back after a first write.
 *
 * Return: 0, or -EAGAIN after a second.
 */
int dstb_journal_settle(struct dstb_parity *parity)
{
	int err = dstb_journal_refusal(parity, WRITE);
	unsigned long end = jiffies + HZ;
	u64 target;

	if (!parity)
		return 0;
	guard(mutex)(&parity->journal.lock);
	for (target = parity->journal.discarded; !err && oldest_open(&parity->journal) < target;)
		err = dstb_time_left(end) ? await_change(parity, dstb_time_left(end)) : -EAGAIN;
	return err ? -EAGAIN : 0;
}

/* Returns true if a first write must commit a tail past the last discard. @parity may be NULL. */
bool dstb_journal_has_discarded(struct dstb_parity *parity)
{
	if (!parity)
		return false;
	guard(mutex)(&parity->journal.lock);
	return parity->journal.asked < parity->journal.discarded;
}

/* Returns true if a replay could need the row at an @address of the journal. */
bool dstb_journal_is_live(struct dstb_parity *parity, u64 address)
{
	struct dstb_journal *journal = &parity->journal;

	guard(mutex)(&journal->lock);
	return journal->phase != DSTB_JOURNAL_OPEN ||
	       ((address / DST_DISK_ROW - journal->tail.position) & (ring_size(parity) - 1)) <
	       journal->head - journal->tail.position;
}

/* Asks for a commit if the next record would have another tail. */
void dstb_journal_ask_commit(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;

	guard(mutex)(&journal->lock);
	if (journal->phase == DSTB_JOURNAL_OPENING ||
	    (journal->phase == DSTB_JOURNAL_OPEN && oldest_open(journal) != journal->asked))
		dstb_nodes_kick_commit(parity->path->set);
}

/**
 * dstb_journal_note_tail() - get the tail for the next record
 * @parity:	of the volume, or NULL
 * @tail:	in the description of the volume
 *
 * The tail moves with each write. If each round of a commit took it, no commit would end.
 *
 * Context: that of dstb_commit().
 */
void dstb_journal_note_tail(struct dstb_parity *parity, struct dstb_tail *tail)
{
	if (!parity)
		return;
	guard(mutex)(&parity->journal.lock);
	*tail = parity->journal.tail;
	if (parity->journal.phase == DSTB_JOURNAL_OPEN)
		tail->position = oldest_open(&parity->journal);
	parity->journal.asked = tail->position;
}

/* Notes that a record with this @tail is committed. */
void dstb_journal_committed(struct dstb_parity *parity, const struct dstb_tail *tail)
{
	bool opens;

	if (!parity)
		return;
	scoped_guard(mutex, &parity->journal.lock) {
		struct dstb_journal *journal = &parity->journal;

		opens = journal->phase == DSTB_JOURNAL_OPENING;
		if (journal->phase < DSTB_JOURNAL_OPENING || tail->id != journal->tail.id ||
		    (!opens && tail->position == journal->tail.position))
			return;
		journal->tail = *tail;
		WRITE_ONCE(journal->phase, DSTB_JOURNAL_OPEN);
		dstb_journal_changed(parity);
	}
	if (opens)
		parity->ops->replayed(parity->path->set);
}
