// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the journal for the replay. A bad sector there costs at most the parity of the rows in
 * one transaction. All functions run in the work of the journal, and sleep.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "parity/parity.h"
#include "regions/erasures.h"

#define SHORT		8		/* the scan reads ahead after so few rows */
#define GIVE_UP_AFTER	(60 * HZ)	/* until a transaction that can't be read is given up */

/* Makes a read rebuild some @shards, as if their holders had failed. */
static void distrust(struct dstb_rows *log, u32 shards)
{
	struct dstb_extent entry;
	u32 i;

	dstb_for_each_row(log) {
		/* It may lie beyond the end of the map. */
		if (!row->want)
			continue;
		dstb_map_get(&log->path->set->map, dstb_row_extent(log, row), &entry);
		for (i = 0; i < entry.nr; i++)
			row->bad |= shards & BIT(entry.shards[i]) ? BIT(i) : 0;
	}
}

/* The rows get their own results. Those that are unwritten have no valid shard, and no error. */
static int read_with_access(struct dstb_parity_worker *worker, struct dstb_rows *s, u32 distrusted)
{
	int err = dstb_row_access_begin(&worker->access, s);

	if (!err) {
		distrust(s, distrusted);
		dstb_rows_read(s);
	}
	dstb_row_access_end(&worker->access, s);
	return err;
}

static int read_log(struct dstb_parity_worker *worker, u64 position, u32 nr, u32 distrusted)
{
	dstb_journal_locate(worker, position, nr, dstb_data_shards(worker->log.word.geo));
	return read_with_access(worker, &worker->log, distrusted);
}

static int error_at(const struct dstb_parity_worker *worker, u32 i)
{
	int err = dstb_row_error(&worker->log, &worker->log.all[i]);

	return err == -EIO ? -ENODATA : err;
}

/* Returns the header in the first row; NULL at the end of the journal; or an ERR_PTR. */
static const struct dst_disk_transaction *first_header(struct dstb_parity_worker *worker,
						       u64 position)
{
	/* If one holder in sync lacks a header, nothing of its transaction is in its place. */
	if (!worker->log.all->valid)
		return error_at(worker, 0) ? ERR_PTR(error_at(worker, 0)) : NULL;
	return dstb_transaction_header(worker, 0, worker->parity->journal.tail.id, position);
}

static const struct dst_disk_transaction *read_header(struct dstb_parity_worker *worker,
						      u64 position)
{
	int err = read_log(worker, position, 1, 0);

	return err ? ERR_PTR(err) : first_header(worker, position);
}

/* Reads ahead. That may reach sectors that no replay needs, so it ignores errors. */
static void peek(struct dstb_parity_worker *worker, u64 position, u32 nr)
{
	dstb_journal_locate(worker, position, nr, dstb_data_shards(worker->log.word.geo));
	if (!dstb_row_access_begin(&worker->access, &worker->log))
		dstb_rows_peek(&worker->log);
	dstb_row_access_end(&worker->access, &worker->log);
}

/**
 * dstb_scan_headers() - follow the headers of the journal
 * @worker:	any parity worker
 * @start:	the tail. Advances over the transactions that later ones call finished
 * @last:	gets the position after the last transaction
 *
 * Return: 0; -ENODATA if no shard of a header can be read; -EAGAIN or -ENOLINK.
 */
int dstb_scan_headers(struct dstb_parity_worker *worker, u64 *start, u64 *last)
{
	const struct dstb_journal *journal = &worker->parity->journal;
	u32 room = dstb_rows_room(worker->log.word.geo), nr = SHORT + 1;
	const struct dst_disk_transaction *header;
	bool ahead = !journal->err;
	u64 first = *start, end = first;

	for (*last = *start;; *last += nr + 1) {
		if (ahead && *last >= end && nr <= SHORT) {
			first = *last;
			end = first + room;
			peek(worker, first, room);
		}
		header = NULL;
		if (*last < end)
			header = dstb_transaction_header(worker, *last - first, journal->tail.id,
							 *last);
		if (!header) {
			ahead &= *last >= end;
			end = *last;
			header = read_header(worker, *last);
		}
		if (IS_ERR_OR_NULL(header))
			return PTR_ERR_OR_ZERO(header);
		*start = max(*start, le64_to_cpu(header->finished));
		nr = le64_to_cpu(header->nr);
	}
}

/* Takes the rows that the journal can't give from their place. They may be there already. */
static int read_from_place(struct dstb_parity_worker *worker,
			   const struct dst_disk_transaction *header)
{
	struct dstb_rows *data = &worker->data;
	int err;

	dstb_transaction_list(worker, header);
	dstb_for_each_row(data) {
		row->want = error_at(worker, 1 + (row - data->all)) ?
			    dstb_data_shards(data->word.geo) : 0;
		row->valid = 0;
	}
	err = read_with_access(worker, data, 0);
	dstb_for_each_row(data)
		if (dstb_row_error(data, row) != -EIO)
			err = err ?: dstb_row_error(data, row);
	if (err)
		return err;
	return dstb_transaction_unpack(worker, header) ? 1 : -ENODATA;
}

/* Reads @nr rows as one transaction. Returns as dstb_scan_load(). */
static int try_load(struct dstb_parity_worker *worker, u64 position, u32 nr, u32 distrusted)
{
	int err = read_log(worker, position, nr, distrusted);
	const struct dst_disk_transaction *header;
	u32 i;

	header = err ? ERR_PTR(err) : first_header(worker, position);
	if (IS_ERR_OR_NULL(header) || le64_to_cpu(header->nr) + 1 != nr)
		return PTR_ERR_OR_ZERO(header);
	for (i = 1; i < nr && (!err || err == -ENODATA); i++)
		err = error_at(worker, i) ?: err;
	if (err == -ENODATA && !distrusted)
		return read_from_place(worker, header);
	return err ?: dstb_transaction_unpack(worker, header);
}

/* A disk may fail for a moment, or as a whole. Only what a rescue has given up never returns. */
static bool stays_unreadable(struct dstb_parity_worker *worker)
{
	struct dstb_journal *journal = &worker->parity->journal;

	if (READ_ONCE(worker->parity->path->set->shortage.few_shards) &&
	    hweight16(worker->log.all->held) < worker->log.word.geo->data)
		return true;
	journal->unreadable = journal->unreadable ?: jiffies | 1;
	return time_after(jiffies, journal->unreadable + GIVE_UP_AFTER) &&
	       dstb_rows_disks_work(&worker->log);
}

/*
 * Each row of the transaction may be torn. Its data is right all the same, old or new. So only
 * its parity is erased, and is computed again if all data can be read.
 */
static int give_up(struct dstb_parity_worker *worker, const struct dst_disk_transaction *header)
{
	struct dstb_write_intent *wi = worker->parity->path->wi;
	struct dstb_rows *data = &worker->data;
	int err;

	dstb_transaction_list(worker, header);
	pr_warn("volume %s: a transaction of its journal can't be read. Its %u rows lose their parity\n",
		wi->set->client.name, data->nr);
	err = dstb_row_access_begin(&worker->access, data);
	dstb_for_each_row(data) {
		if (!err && row->want &&
		    !dstb_erase_parity(wi, row->address, dstb_parity_shards(data->word.geo)))
			err = -ENODATA;
		row->want = 0;
		row->valid = 0;
	}
	if (!err && !worker->parity->ops->commit_lost(wi->set))
		err = -EAGAIN;
	dstb_row_access_end(&worker->access, data);
	return err ?: 1;
}

/**
 * dstb_scan_load() - read a transaction
 * @worker:	gets it. Without worker->stored it was given up, and its rows want nothing
 * @position:	of its header
 *
 * Return: 1; 0 if it is torn, or there is none; -ENODATA, -EAGAIN or -ENOLINK.
 */
int dstb_scan_load(struct dstb_parity_worker *worker, u64 position)
{
	const struct dst_disk_transaction *header = read_header(worker, position);
	u32 nr, shard;
	int found;

	if (IS_ERR_OR_NULL(header))
		return PTR_ERR_OR_ZERO(header);
	nr = le64_to_cpu(header->nr) + 1;
	found = try_load(worker, position, nr, 0);
	worker->stored = found != -ENODATA;
	if (!worker->stored) {
		header = first_header(worker, position);
		return !IS_ERR_OR_NULL(header) && stays_unreadable(worker) ?
			       give_up(worker, header) :
			       found;
	}
	/* A shard that has changed silently looks like a torn transaction. */
	for (shard = 0; !found && shard < worker->log.word.geo->data; shard++)
		found = try_load(worker, position, nr, BIT(shard)) > 0;
	return found;
}
