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
#define SHORT		8		/* the scan reads ahead after so few stripes */

/* ---- stalled transactions ---- */

static int place(struct dstb_coder *coder)
{
	struct dstb_stripes *data = &coder->data;
	int err = dstb_visit_begin(&coder->visit, data) ?: dstb_stripes_may_write(data) ?:
		  dstb_transaction_erase_parity(coder) ?: dstb_visit_write(&coder->visit, data);

	if (!err)
		dstb_journal_finish(coder);
	dstb_visit_end(&coder->visit, data);
	if (!err)
		dstb_coder_put(coder);
	return err;
}

static int place_stalled(struct dstb_parity *parity)
{
	struct dstb_coder *stalled[DSTB_WRITE_CODERS], *coder;
	u32 nr = 0, i;
	int err = 0;

	scoped_guard(mutex, &parity->journal.lock)
		list_for_each_entry(coder, &parity->journal.stalled, list)
			stalled[nr++] = coder;
	for (i = 0; i < nr; i++)
		err = place(stalled[i]) ?: err;
	return err;
}

/* ---- reading the journal ---- */

/* Makes a read rebuild some @shards, as if their holders had failed. */
static void distrust(struct dstb_stripes *log, u32 shards)
{
	struct dstb_extent entry;
	u32 i;

	dstb_for_each_stripe(log) {
		dstb_map_get(&log->path->set->map, dstb_stripe_extent(log, stripe), &entry);
		for (i = 0; i < entry.nr; i++)
			stripe->bad |= shards & BIT(entry.shards[i]) ? BIT(i) : 0;
	}
}

/* The stripes get their own results. Those that are unwritten have no valid shard, and no error. */
static int read_log(struct dstb_coder *coder, u64 position, u32 nr, u32 distrusted)
{
	int err;

	dstb_journal_locate(coder, position, nr, dstb_data_shards(coder->log.word.geo));
	err = dstb_visit_begin(&coder->visit, &coder->log);
	if (!err) {
		distrust(&coder->log, distrusted);
		dstb_stripes_read(&coder->log);
	}
	dstb_visit_end(&coder->visit, &coder->log);
	return err;
}

static int error_at(const struct dstb_coder *coder, u32 i)
{
	int err = dstb_stripe_error(&coder->log, &coder->log.all[i]);

	return err == -EIO ? -ENODATA : err;
}

/* Returns the header in stripe @i; NULL at the end of the journal; or an ERR_PTR. */
static const struct dst_disk_transaction *header_at(struct dstb_coder *coder, u32 i, u64 position)
{
	/* If one holder in sync lacks a header, nothing of its transaction is in its place. */
	if (!(coder->log.all[i].valid & dstb_data_shards(coder->log.word.geo)))
		return error_at(coder, i) ? ERR_PTR(error_at(coder, i)) : NULL;
	return dstb_transaction_header(coder, i, coder->parity->journal.tail.id, position);
}

/* Advances *@start over the transactions that later ones call finished. *@last: where it ends. */
static int skip_finished(struct dstb_coder *coder, u64 *start, u64 *last)
{
	u64 position = *start, first = position, end = position;
	const struct dst_disk_transaction *header;
	u32 nr = 0;
	int err;

	for (;; position += nr + 1) {
		if (position >= end) {
			first = position;
			end = first + (nr > SHORT ? 1 : dstb_stripes_room(coder->log.word.geo));
			err = read_log(coder, first, end - first, 0);
			if (err)
				return err;
		}
		*last = position;
		header = header_at(coder, position - first, position);
		if (IS_ERR_OR_NULL(header))
			return PTR_ERR_OR_ZERO(header);
		*start = max(*start, le64_to_cpu(header->finished));
		nr = le64_to_cpu(header->nr);
	}
}

/* Reads @nr stripes as one transaction. Returns as load(). */
static int try_load(struct dstb_coder *coder, u64 position, u32 nr, u32 distrusted)
{
	int err = read_log(coder, position, nr, distrusted);
	const struct dst_disk_transaction *header;
	u32 i;

	for (i = 1; i < nr && !err; i++)
		err = error_at(coder, i);
	header = err ? ERR_PTR(err) : header_at(coder, 0, position);
	return IS_ERR_OR_NULL(header) ? PTR_ERR_OR_ZERO(header) :
					dstb_transaction_unpack(coder, header);
}

/* Reads a transaction. Returns 1; 0 if it is torn, or there is none; or an error. */
static int load(struct dstb_coder *coder, u64 position)
{
	int found = read_log(coder, position, 1, 0);
	const struct dst_disk_transaction *header;
	u32 nr, shard;

	header = found ? ERR_PTR(found) : header_at(coder, 0, position);
	if (IS_ERR_OR_NULL(header))
		return PTR_ERR_OR_ZERO(header);
	nr = le64_to_cpu(header->nr) + 1;
	found = try_load(coder, position, nr, 0);
	/* A shard that has changed silently looks like a torn transaction. */
	for (shard = 0; !found && shard < coder->log.word.geo->data; shard++)
		found = try_load(coder, position, nr, BIT(shard)) > 0;
	return found;
}

/* Notes the stripes of a transaction that the scan has read. Returns 0 or -ENOMEM. */
static int note_stripes(struct dstb_coder *coder, u64 position)
{
	dstb_for_each_stripe(&coder->data)
		if (xa_is_err(xa_store(&coder->parity->journal.latest,
				       stripe->address / DST_DISK_STRIPE,
				       xa_mk_value(position & LONG_MAX), GFP_NOIO)))
			return -ENOMEM;
	return 0;
}

/* A stripe was whole before its next transaction began. So no stripe ever gets older data. */
static void keep_latest(struct dstb_coder *coder, u64 position)
{
	dstb_for_each_stripe(&coder->data) {
		if (xa_load(&coder->parity->journal.latest, stripe->address / DST_DISK_STRIPE) ==
		    xa_mk_value(position & LONG_MAX))
			continue;
		stripe->want = 0;
		stripe->valid = 0;
	}
}

static void set_phase(struct dstb_parity *parity, enum dstb_journal_phase phase, u64 head)
{
	guard(mutex)(&parity->journal.lock);
	parity->journal.head = head;
	WRITE_ONCE(parity->journal.phase, phase);
	dstb_journal_changed(parity);
}

/* A disk that fails this write may fail it for ever. Its stripes are safest when they are whole. */
static int store_again(struct dstb_coder *coder, u64 position)
{
	struct dstb_stripes *log = &coder->log;
	int err;

	dstb_journal_locate(coder, position, log->nr, dstb_all_shards(log->word.geo));
	err = dstb_visit_begin(&coder->visit, log) ?: dstb_visit_write(&coder->visit, log);
	dstb_visit_end(&coder->visit, log);
	return err == -EIO || err == -ENOSPC ? dstb_stripes_must_yield(log->path) : err;
}

/*
 * Only some holders may have a header where the scan has ended. A later replay could find it, and
 * skip the transactions that this one has begun to repeat. So that stripe gets zeroes.
 */
static int seal_end(struct dstb_coder *coder, u64 end)
{
	const struct dstb_geometry *geo = coder->log.word.geo;
	u64 used = end - coder->parity->journal.tail.position;

	if (used >= dstb_journal_sectors(geo) / DST_DISK_STRIPE)
		return 0;
	coder->log.nr = 1;
	dstb_stripe_clear(&coder->log, coder->log.all, dstb_all_shards(geo));
	return store_again(coder, end);
}

/* Finds the transactions to repeat, and reads each once. */
static int scan(struct dstb_parity *parity)
{
	struct dstb_coder *coder = dstb_coder_get(parity);
	u64 start = parity->journal.tail.position, end = start, position;
	int found = skip_finished(coder, &start, &end) ?: load(coder, start);
	u32 nr = 0;

	for (position = start; found > 0; nr++) {
		found = note_stripes(coder, position);
		position += coder->log.nr;
		found = found ?: load(coder, position);
	}
	parity->journal.end = position;
	if (!found && nr)
		found = seal_end(coder, end);
	dstb_coder_put(coder);
	if (found)
		return found;
	if (nr)
		pr_info("volume %s: replays %u transactions of its journal\n",
			parity->path->set->client.name, nr);
	set_phase(parity, nr ? DSTB_JOURNAL_REPLAYING : DSTB_JOURNAL_REPLAYED, start);
	return 0;
}

static int replay_next(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	struct dstb_coder *coder = journal->loaded ?: dstb_coder_get(parity);
	int found, err;

	if (!coder)
		return place_stalled(parity);
	/* A disk that hangs may still read the memory of an earlier try. That must not change. */
	found = journal->loaded ? 1 : journal->head < journal->end ? load(coder, journal->head) : 0;
	if (found <= 0) {
		dstb_coder_put(coder);
		if (!found)
			set_phase(parity, DSTB_JOURNAL_REPLAYED, journal->head);
		return found;
	}
	err = store_again(coder, journal->head);
	journal->loaded = err ? coder : NULL;
	if (err)
		return err;
	keep_latest(coder, journal->head);
	set_phase(parity, DSTB_JOURNAL_REPLAYING, journal->head + coder->log.nr);
	if (place(coder))
		dstb_journal_stall(coder, 0);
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
	xa_destroy(&journal->latest);
	WRITE_ONCE(journal->phase, DSTB_JOURNAL_OPENING);
}

static int catch_up(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	int err = 0;

	if (READ_ONCE(journal->phase) == DSTB_JOURNAL_SCANNING)
		err = journal->tail.id == DST_DISK_JOURNAL_LOST ? -ENODATA : scan(parity);
	while (!err && READ_ONCE(journal->phase) == DSTB_JOURNAL_REPLAYING)
		err = dstb_stripes_must_yield(parity->path) ?: replay_next(parity);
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
	int err = dstb_stripes_must_yield(path);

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

/* ---- for a rescue ---- */

/* Returns what the stripes of a running volume need of its journal. Any context. */
enum dstb_replay dstb_replay_need(const struct dstb_parity *parity)
{
	if (READ_ONCE(parity->journal.phase) >= DSTB_JOURNAL_REPLAYED)
		return DSTB_REPLAY_NONE;
	return READ_ONCE(parity->journal.err) == -ENODATA ? DSTB_REPLAY_FAILED : DSTB_REPLAY_DUE;
}

/* Gives up what the journal has on the disks. In a freeze; may sleep. */
void dstb_replay_forget(struct dstb_parity *parity)
{
	struct dstb_journal *journal = &parity->journal;
	/* After a crash, nothing else would say that a stalled transaction is missing. */
	u64 id = dstb_journal_is_stalled(parity) ? DST_DISK_JOURNAL_LOST : 0;

	if (journal->loaded)
		dstb_coder_put(no_free_ptr(journal->loaded));
	scoped_guard(mutex, &journal->lock)
		journal->tail = (struct dstb_tail) { .id = id };
	set_phase(parity, DSTB_JOURNAL_REPLAYED, 0);
	mod_delayed_work(parity->wq, &journal->work, 0);
}
