// SPDX-License-Identifier: GPL-2.0
/*
 * What a parity worker does with a batch of requests, whose rows are locked. For writes:
 *
 * 1. Read the rows that the requests do not cover. New parity would hide a wrong shard, so all
 *    shards are read, and compared.
 * 2. Copy the data of the requests over them, because its pages may change.
 * 3. Store the transaction in the journal.
 * 4. Write the changed shards and the parity to their place.
 */
#include <linux/vmalloc.h>

#include "node/last_holders.h"
#include "parity/parity.h"
#include "regions/erasures.h"

#define for_each_request(io, batch)	list_for_each_entry(io, batch, range_lock.wait)

/**
 * struct part - the sectors of a request in one shard of one row
 * @first:	the first row of the request
 * @sector:	of the volume
 * @nr_sectors:	length
 * @row:	that has them
 * @shard:	likewise
 */
struct part {
	struct dstb_row *first;
	u64 sector;
	u32 nr_sectors;
	struct dstb_row *row;
	u32 shard;
};

/* Advances @part, which is zero at first. Returns false at the end of the request. */
static bool next_part(struct dstb_rows *s, const struct dstb_io *io, struct part *part)
{
	u64 end = bio_end_sector(io->req.bio), address, run;

	if (!part->first) {
		dstb_request_rows(io, &address);
		part->first = dstb_rows_find(s, address, 1);
		part->sector = io->req.bio->bi_iter.bi_sector;
	}
	part->sector += part->nr_sectors;
	if (part->sector == end)
		return false;
	address = dstb_address_of(s->word.geo, part->sector, &run);
	part->nr_sectors = min(end, round_up(part->sector + 1, DST_DISK_ROW)) - part->sector;
	part->row = part->first + (address - part->first->address) / DST_DISK_ROW;
	part->shard = dstb_column_of(s->word.geo, part->sector);
	return true;
}

/* Copies between a request and its rows, in the direction of its operation. */
static void copy_data(struct dstb_rows *s, const struct dstb_io *io)
{
	const struct bio *bio = io->req.bio;
	struct bvec_iter iter = bio->bi_iter;
	struct part part = {};
	struct bio_vec vec;
	void *at, *end;

	while (next_part(s, io, &part)) {
		at = dstb_row_data(s, part.row, part.shard) +
		     (part.sector % DST_DISK_ROW << SECTOR_SHIFT);
		end = at + (part.nr_sectors << SECTOR_SHIFT);
		if (io->req.op == REQ_OP_WRITE_ZEROES) {
			memset(at, 0, end - at);
			continue;
		}
		for (; at < end; at += vec.bv_len) {
			vec = bio_iter_iovec(bio, iter);
			vec.bv_len = min_t(u32, vec.bv_len, end - at);
			if (io->req.op == REQ_OP_READ)
				memcpy_to_bvec(&vec, at);
			else
				memcpy_from_bvec(at, &vec);
			bio_advance_iter_single(bio, &iter, vec.bv_len);
		}
	}
}

/* ---- reads ---- */

/* A marker fails a read with -ENODATA. After the operator has confirmed the loss, it is zeroes. */
static int resolve_markers(struct dstb_rows *s, const struct part *part, u8 flags)
{
	void *block = dstb_row_data(s, part->row, part->shard), *data;
	u64 sector;

	for (sector = part->sector; sector < part->sector + part->nr_sectors; sector++) {
		data = block + (sector % DST_DISK_ROW << SECTOR_SHIFT);
		if (!dstb_is_lost_marker(data, sector))
			continue;
		if (flags & DST_DISK_EXTENT_LOST)
			return -ENODATA;
		memset(data, 0, SECTOR_SIZE);
	}
	return 0;
}

static void read_locked(struct dstb_rows *s)
{
	if (!dstb_rows_read(s))
		return;
	dstb_for_each_row(s)
		if (dstb_row_error(s, row))
			dstb_row_list_damage(s, row);
}

static int read_error(struct dstb_rows *s, const struct dstb_io *io)
{
	struct dstb_write_intent *wi = s->path->wi;
	u8 flags = dstb_map_flags(&wi->set->map, io->extent);
	struct part part = {};
	int err;

	while (next_part(s, io, &part)) {
		if (part.row->valid & BIT(part.shard) &&
		    !dstb_row_is_undecided(s, part.row)) {
			if (flags & DST_DISK_EXTENT_MARKERS && resolve_markers(s, &part, flags))
				return -ENODATA;
			continue;
		}
		err = dstb_row_failure(s, part.row);
		if (err != -EIO || READ_ONCE(wi->set->client.dead))
			return err;
		if (dstb_erased_shards(wi, part.row->address) & BIT(part.shard) ||
		    (flags & DST_DISK_EXTENT_LOST && !part.row->bad))
			return -ENODATA;
		dstb_failures_add(&wi->damage->failures[READ],
				  round_down(part.sector, DST_DISK_ROW), DST_DISK_ROW);
		return err;
	}
	return 0;
}

static void serve_reads(struct dstb_parity_worker *worker, struct list_head *batch, u32 events)
{
	struct dstb_rows *s = &worker->data;
	struct dstb_io *io, *next;
	struct part part;
	int err;

	for_each_request(io, batch) {
		for (part = (struct part) {}; next_part(s, io, &part);) {
			part.row->want |= BIT(part.shard);
			part.row->suspect |= io->suspect;
			if (dstb_mismatch_has(s->path->wi, part.row->address, DST_DISK_ROW))
				part.row->agreement = DSTB_SHARDS_COMPARED;
		}
	}
	read_locked(s);
	list_for_each_entry_safe(io, next, batch, range_lock.wait) {
		err = read_error(s, io);
		if (!err)
			copy_data(s, io);
		dstb_parity_workers_end(io, err, events);
	}
	dstb_parity_worker_put(worker);
}

/* ---- writes ---- */

/* The last block of the volume may be short. Its rest has zeroes. */
static bool covers_block(const struct dstb_geometry *geo, const struct part *part)
{
	return !(part->sector % DST_DISK_ROW) &&
	       (part->nr_sectors == DST_DISK_ROW ||
		part->sector + part->nr_sectors == geo->capacity);
}

static void read_rest(struct dstb_rows *s, struct list_head *batch)
{
	struct dstb_io *io;
	struct part part;

	for_each_request(io, batch) {
		for (part = (struct part) {}; next_part(s, io, &part);) {
			part.row->changed |= BIT(part.shard);
			if (!covers_block(s->word.geo, &part))
				continue;
			part.row->covered |= BIT(part.shard);
			if (part.nr_sectors < DST_DISK_ROW)
				dstb_row_clear(s, part.row, BIT(part.shard));
		}
	}
	dstb_for_each_row(s) {
		row->want = dstb_data_shards(s->word.geo) & ~row->covered;
		row->agreement = DSTB_SHARDS_COMPARED;
	}
	read_locked(s);
}

static int write_error(struct dstb_rows *s, const struct dstb_io *io, const s16 *refusals)
{
	struct part part = {};

	while (next_part(s, io, &part))
		if (refusals[part.row - s->all])
			return refusals[part.row - s->all];
	return 0;
}

/* Ends the batch if some of its writes can't be done. The others get a new one. */
static bool end_refused(struct dstb_rows *s, struct list_head *batch, u32 events)
{
	s16 refusals[DSTB_MAX_ROWS];
	struct dstb_io *io, *next;
	bool any = false;
	int err;

	dstb_for_each_row(s) {
		refusals[row - s->all] = dstb_modify_refusal(s, row);
		any |= refusals[row - s->all];
	}
	if (!any)
		return false;
	list_for_each_entry_safe(io, next, batch, range_lock.wait) {
		err = write_error(s, io, refusals);
		if (err)
			dstb_parity_workers_end(io, err, events);
		else
			dstb_parity_workers_again(io);
	}
	return true;
}

static int modify(struct dstb_parity_worker *worker, struct list_head *batch)
{
	int err = dstb_modify_begin(worker);
	struct dstb_io *io;

	if (err)
		return err;
	for_each_request(io, batch)
		copy_data(&worker->data, io);
	return 0;
}

/*
 * Each try of a write that erases parity commits the list, and each commit starts the held writes
 * again. So while the journal can't take that write, it would keep a CPU busy.
 */
static void delay_next_try(struct dstb_rows *s)
{
	dstb_for_each_row(s) {
		if (dstb_erased_shards(s->path->wi, row->address)) {
			schedule_timeout_idle(HZ / 10);
			return;
		}
	}
}

/* Returns the result for the requests. The caller no longer has the parity worker then. */
static int transact(struct dstb_parity_worker *worker, struct list_head *batch)
{
	struct dstb_parity *parity = worker->parity;
	int err = modify(worker, batch) ?: dstb_rows_may_write(&worker->data) ?:
		  dstb_transaction_erase_parity(worker) ?: dstb_journal_store(worker);

	if (err == -EAGAIN)
		delay_next_try(&worker->data);
	if (err) {
		dstb_parity_worker_put(worker);
		return err;
	}
	err = dstb_transaction_end_mismatches(worker) ?: dstb_rows_write(&worker->data);
	if (err) {
		dstb_journal_stall(worker, err);
		dstb_parity_workers_refuse_writes(parity);
		parity->path->set->ops->changed(parity->path->set);
		return err;
	}
	dstb_journal_finish(worker);
	dstb_parity_worker_put(worker);
	return 0;
}

static void serve_writes(struct dstb_parity_worker *worker, struct list_head *batch, u32 events)
{
	struct dstb_node_set *set = worker->parity->path->set;
	struct dstb_io *io, *next;
	int err;

	read_rest(&worker->data, batch);
	if (end_refused(&worker->data, batch, events)) {
		dstb_parity_worker_put(worker);
		return;
	}
	err = transact(worker, batch);
	/* A holder may have been given up meanwhile, and min_copies may need it (R1). */
	list_for_each_entry_safe(io, next, batch, range_lock.wait)
		dstb_parity_workers_end(io,
					err						 ?:
						dstb_nodes_access(set, io->extent, true) ? -EAGAIN :
											   0,
					events);
}

/* The work of a parity worker. */
static void worker_work_fn(struct work_struct *work)
{
	struct dstb_parity_worker *worker = container_of(work, struct dstb_parity_worker, work);
	u32 events = dstb_parity_event_count(worker->parity);
	unsigned int noio = memalloc_noio_save();
	LIST_HEAD(batch);

	dstb_parity_workers_take(worker, &batch);
	if (list_empty(&batch))
		dstb_parity_worker_put(worker);
	else if (worker->rw == READ)
		serve_reads(worker, &batch, events);
	else
		serve_writes(worker, &batch, events);
	memalloc_noio_restore(noio);
}

/* Adds an idle worker for READ or WRITE. Returns false if there are too many, or no memory. */
bool dstb_parity_add_worker(struct dstb_parity *parity, int rw)
{
	const struct dstb_geometry *geo = &parity->path->set->map.geo;
	u32 room = dstb_rows_room(geo) + 1, own = PAGE_ALIGN(sizeof(struct dstb_parity_worker));
	struct dstb_parity_worker *worker;
	void *memory;

	if (parity->nr_workers == DSTB_MAX_PARITY_WORKERS)
		return false;
	memory = vmalloc(own + dstb_rows_bytes(geo, room));
	if (!memory)
		return false;
	worker = memory;
	parity->workers[parity->nr_workers++] = worker;
	memset(worker, 0, sizeof(*worker));
	worker->parity = parity;
	worker->rw = rw;
	INIT_WORK(&worker->work, worker_work_fn);
	INIT_LIST_HEAD(&worker->open);
	dstb_rows_init(&worker->log, parity->path, memory + own, room);
	dstb_rows_init(&worker->data, parity->path, memory + own, room);
	worker->data.word.first += DSTB_ROW_BYTES;
	dstb_parity_worker_put(worker);
	return true;
}
