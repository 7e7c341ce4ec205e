// SPDX-License-Identifier: GPL-2.0
/*
 * The work of the journal finishes the transactions that have no requests: those of an earlier
 * primary, and the stalled ones. It never waits for long, and goes on later where it has stopped.
 *
 * 1. The scan follows the headers from the tail. They say where the unfinished transactions begin.
 * 2. Each of these is stored again, because only some holders may have it. Then it is placed.
 * 3. The journal gets a new id, so that no torn transaction can become valid later.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "parity/parity.h"

#define RETRY		(HZ / 4)
#define RETRY_DISK	(2 * HZ)	/* after an error of a disk */

/* ---- stalled transactions ---- */

static int place(struct dstb_parity_worker *worker)
{
	struct dstb_rows *data = &worker->data;
	int err = dstb_row_access_begin(&worker->access, data)	  ?:
			  dstb_rows_may_write(data)		  ?:
			  dstb_transaction_erase_parity(worker)	  ?:
			  dstb_transaction_end_mismatches(worker) ?:
			  dstb_row_access_write(&worker->access, data);

	if (!err)
		dstb_journal_finish(worker);
	dstb_row_access_end(&worker->access, data);
	if (!err)
		dstb_parity_worker_put(worker);
	return err;
}

static int place_stalled(struct dstb_parity *parity)
{
	struct dstb_parity_worker *stalled[DSTB_MAX_PARITY_WORKERS], *worker;
	u32 nr = 0, i;
	int err = 0;

	scoped_guard(mutex, &parity->journal.lock)
		list_for_each_entry(worker, &parity->journal.stalled, list)
			stalled[nr++] = worker;
	for (i = 0; i < nr; i++)
		err = place(stalled[i]) ?: err;
	return err;
}

/* ---- the replay ---- */

/* Notes the rows of a transaction that the scan has read. Returns 0 or -ENOMEM. */
static int note_rows(struct dstb_parity_worker *worker, u64 position)
{
	dstb_for_each_row(&worker->data)
		if (xa_is_err(xa_store(&worker->parity->journal.latest,
				       row->address / DST_DISK_ROW,
				       xa_mk_value(position & LONG_MAX), GFP_NOIO)))
			return -ENOMEM;
	return 0;
}

/* A row was whole before its next transaction began. So no row ever gets older data. */
static void keep_latest(struct dstb_parity_worker *worker, u64 position)
{
	dstb_for_each_row(&worker->data) {
		if (xa_load(&worker->parity->journal.latest, row->address / DST_DISK_ROW) ==
		    xa_mk_value(position & LONG_MAX))
			continue;
		row->want = 0;
		row->valid = 0;
	}
}

static void set_phase(struct dstb_parity *parity, enum dstb_journal_phase phase, u64 head)
{
	guard(mutex)(&parity->journal.lock);
	parity->journal.head = head;
	WRITE_ONCE(parity->journal.phase, phase);
	dstb_journal_changed(parity);
}

/*
 * Writes the rows of worker->log to the journal again (J9). An error of a disk does not stop the
 * replay: the disk may fail this write for ever, and the rows are safer whole than torn.
 */
static int store_again(struct dstb_parity_worker *worker, u64 position)
{
	struct dstb_rows *log = &worker->log;
	int err;

	dstb_journal_locate(worker, position, log->nr, dstb_all_shards(log->word.geo));
	err = dstb_row_access_begin(&worker->access, log) ?:
		      dstb_row_access_write(&worker->access, log);
	dstb_row_access_end(&worker->access, log);
	return err == -EIO || err == -ENOSPC ? dstb_rows_must_yield(log->path) : err;
}

/*
 * Only some holders may have a header where the scan has ended. A later replay could find it, and
 * skip the transactions that this one has begun to repeat. So that row gets zeroes.
 */
static int seal_end(struct dstb_parity_worker *worker, u64 end)
{
	const struct dstb_geometry *geo = worker->log.word.geo;
	u64 used = end - worker->parity->journal.tail.position;

	if (used >= dstb_journal_sectors(geo) / DST_DISK_ROW)
		return 0;
	worker->log.nr = 1;
	dstb_row_clear(&worker->log, worker->log.all, dstb_all_shards(geo));
	return store_again(worker, end);
}

/* Finds the transactions to repeat, and reads each once. */
static int scan(struct dstb_parity *parity)
{
	struct dstb_parity_worker *worker = dstb_parity_worker_get(parity);
	u64 start = parity->journal.tail.position, end = start, position;
	int found = dstb_scan_headers(worker, &start, &end) ?: dstb_scan_load(worker, start);
	u32 nr = 0;

	for (position = start; found > 0; nr++) {
		found = note_rows(worker, position);
		position += worker->log.nr;
		found = found ?: dstb_scan_load(worker, position);
	}
	parity->journal.end = position;
	if (!found && nr)
		found = seal_end(worker, end);
	dstb_parity_worker_put(worker);
	if (found)
		return found;
	if (nr)
		pr_info("volume %s: replays %u transactions of its journal\n",
			parity->path->set->client.name, nr);
	set_phase(parity, nr ? DSTB_JOURNAL_REPLAYING : DSTB_JOURNAL_REPLAYED, start);
	return 0;
}

/* Reads wait for the end of the replay. So add a worker if stalled transactions have all others. */
static struct dstb_parity_worker *get_worker(struct dstb_parity *parity)
{
	struct dstb_parity_worker *worker = dstb_parity_worker_get(parity);

	return worker || !dstb_parity_add_worker(parity, WRITE) ? worker :
								  dstb_parity_worker_get(parity);
}

static int replay_next(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	struct dstb_parity_worker *worker;
	int found, err;

	if (journal->head >= journal->end) {
		set_phase(parity, DSTB_JOURNAL_REPLAYED, journal->head);
		return 0;
	}
	worker = journal->loaded ?: get_worker(parity);
	if (!worker)
		return place_stalled(parity);
	/* A disk that hangs may still read the memory of an earlier try. That must not change. */
	found = journal->loaded ? 1 : dstb_scan_load(worker, journal->head);
	if (found <= 0) {
		dstb_parity_worker_put(worker);
		if (!found)
			journal->end = journal->head;
		return found;
	}
	err = worker->stored ? store_again(worker, journal->head) : 0;
	journal->loaded = err ? worker : NULL;
	if (err)
		return err;
	keep_latest(worker, journal->head);
	set_phase(parity, DSTB_JOURNAL_REPLAYING, journal->head + worker->log.nr);
	if (place(worker))
		dstb_journal_stall(worker, 0);
	return 0;
}

/* Gives a journal without transactions a new id. It opens with the next commit. May sleep. */
void dstb_replay_end(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;

	guard(mutex)(&journal->lock);
	journal->tail = (struct dstb_tail) { .id = get_random_u64() | 1 };
	journal->head = 0;
	journal->barrier = 0;
	journal->discarded = 0;
	xa_destroy(&journal->latest);
	WRITE_ONCE(journal->phase, DSTB_JOURNAL_OPENING);
}

static int catch_up(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	int err = 0;

	if (READ_ONCE(journal->phase) == DSTB_JOURNAL_SCANNING)
		err = scan(parity);
	while (!err && READ_ONCE(journal->phase) == DSTB_JOURNAL_REPLAYING)
		err = dstb_rows_must_yield(parity->path) ?: replay_next(parity);
	err = err ?: place_stalled(parity);
	if (!err && READ_ONCE(journal->phase) == DSTB_JOURNAL_REPLAYED)
		dstb_replay_end(parity);
	return err;
}

/* Returns true if the state of the volume may have changed. */
static bool note_result(struct dstb_parity *parity, int err)
{
	struct dstb_journal *journal = &parity->journal;

	guard(mutex)(&journal->lock);
	/* Another transaction may just have stalled. */
	if (err == journal->err || (!err && dstb_journal_is_stalled(parity)))
		return false;
	WRITE_ONCE(journal->err, err);
	return true;
}

/* The work of the journal. It counts as a request, so that the map and the nodes stay. */
void dstb_replay_work_fn(struct work_struct *work)
{
	struct dstb_parity *parity = container_of(work, struct dstb_parity, journal.work.work);
	struct dstb_io_path *path = parity->path;
	unsigned int noio = memalloc_noio_save();
	u8 torn = READ_ONCE(path->set->torn);
	int err = dstb_rows_must_yield(path);

	if (!err && !percpu_ref_tryget_live(&path->inflight))
		err = -EAGAIN;
	if (!err) {
		err = catch_up(parity);
		if (note_result(parity, err) || torn != READ_ONCE(path->set->torn))
			parity->ops->replayed(path->set);
		dstb_journal_ask_commit(parity);
		percpu_ref_put(&path->inflight);
	}
	if (err && !READ_ONCE(path->set->client.dead))
		queue_delayed_work(parity->wq, &parity->journal.work,
				   err == -EAGAIN || err == -ENOLINK ? RETRY : RETRY_DISK);
	memalloc_noio_restore(noio);
}
