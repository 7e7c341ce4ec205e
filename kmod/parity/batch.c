// SPDX-License-Identifier: GPL-2.0
/*
 * What a coder does with a batch of requests, whose stripes are locked. For writes:
 *
 * 1. Read the stripes that the requests do not cover. New parity would hide a wrong shard, so all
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
 * struct part - the sectors of a request in one shard of one stripe
 * @first:	the first stripe of the request
 * @sector:	of the volume
 * @nr_sectors:	length
 * @stripe:	that has them
 * @shard:	likewise
 */
struct part {
	struct dstb_stripe *first;
	u64 sector;
	u32 nr_sectors;
	struct dstb_stripe *stripe;
	u32 shard;
};

/* Advances @part, which is zero at first. Returns false at the end of the request. */
static bool next_part(struct dstb_stripes *s, const struct dstb_io *io, struct part *part)
{
	u64 end = bio_end_sector(io->req.bio), address, run;

	if (!part->first) {
		dstb_request_stripes(io, &address);
		part->first = dstb_stripes_find(s, address, 1);
		part->sector = io->req.bio->bi_iter.bi_sector;
	}
	part->sector += part->nr_sectors;
	if (part->sector == end)
		return false;
	address = dstb_address_of(s->word.geo, part->sector, &run);
	part->nr_sectors = min(end, round_up(part->sector + 1, DST_DISK_STRIPE)) - part->sector;
	part->stripe = part->first + (address - part->first->address) / DST_DISK_STRIPE;
	part->shard = dstb_column_of(s->word.geo, part->sector);
	return true;
}

/* Copies between a request and its stripes, in the direction of its operation. */
static void copy_data(struct dstb_stripes *s, const struct dstb_io *io)
{
	const struct bio *bio = io->req.bio;
	struct bvec_iter iter = bio->bi_iter;
	struct part part = {};
	struct bio_vec vec;
	void *at, *end;

	while (next_part(s, io, &part)) {
		at = dstb_stripe_data(s, part.stripe, part.shard) +
		     (part.sector % DST_DISK_STRIPE << SECTOR_SHIFT);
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
static int resolve_markers(struct dstb_stripes *s, const struct part *part, u8 flags)
{
	void *block = dstb_stripe_data(s, part->stripe, part->shard), *data;
	u64 sector;

	for (sector = part->sector; sector < part->sector + part->nr_sectors; sector++) {
		data = block + (sector % DST_DISK_STRIPE << SECTOR_SHIFT);
		if (!dstb_is_lost_marker(data, sector))
			continue;
		if (flags & DST_DISK_EXTENT_LOST)
			return -ENODATA;
		memset(data, 0, SECTOR_SIZE);
	}
	return 0;
}

static int read_error(struct dstb_stripes *s, const struct dstb_io *io)
{
	struct dstb_write_intent *wi = s->path->wi;
	u8 flags = dstb_map_flags(&wi->set->map, io->extent);
	struct part part = {};
	int err;

	while (next_part(s, io, &part)) {
		if (part.stripe->valid & BIT(part.shard) &&
		    !dstb_stripe_is_undecided(s, part.stripe)) {
			if (flags & DST_DISK_EXTENT_MARKERS && resolve_markers(s, &part, flags))
				return -ENODATA;
			continue;
		}
		err = dstb_stripe_lack(s, part.stripe);
		if (err != -EIO || READ_ONCE(wi->set->client.dead))
			return err;
		if (dstb_erased_shards(wi, part.stripe->address) & BIT(part.shard) ||
		    (flags & DST_DISK_EXTENT_LOST && !part.stripe->bad))
			return -ENODATA;
		dstb_failures_add(&wi->failures[READ], round_down(part.sector, DST_DISK_STRIPE),
				  DST_DISK_STRIPE);
		return err;
	}
	return 0;
}

static void serve_reads(struct dstb_coder *coder, struct list_head *batch, u32 news)
{
	struct dstb_stripes *s = &coder->data;
	struct dstb_io *io, *next;
	struct part part;
	int err;

	for_each_request(io, batch) {
		for (part = (struct part) {}; next_part(s, io, &part);) {
			part.stripe->want |= BIT(part.shard);
			part.stripe->suspect |= io->suspect;
			if (dstb_mismatch_has(s->path->wi, part.stripe->address, DST_DISK_STRIPE))
				part.stripe->agreement = DSTB_SHARDS_COMPARED;
		}
	}
	dstb_stripes_read(s);
	list_for_each_entry_safe(io, next, batch, range_lock.wait) {
		err = read_error(s, io);
		if (!err)
			copy_data(s, io);
		dstb_coders_end(io, err, news);
	}
	dstb_coder_put(coder);
}

/* ---- writes ---- */

/* The last block of the volume may be short. Its rest has zeroes. */
static bool covers_block(const struct dstb_geometry *geo, const struct part *part)
{
	return !(part->sector % DST_DISK_STRIPE) &&
	       (part->nr_sectors == DST_DISK_STRIPE ||
		part->sector + part->nr_sectors == geo->capacity);
}

static void read_rest(struct dstb_stripes *s, struct list_head *batch)
{
	struct dstb_io *io;
	struct part part;

	for_each_request(io, batch) {
		for (part = (struct part) {}; next_part(s, io, &part);) {
			part.stripe->changed |= BIT(part.shard);
			if (!covers_block(s->word.geo, &part))
				continue;
			part.stripe->covered |= BIT(part.shard);
			if (part.nr_sectors < DST_DISK_STRIPE)
				dstb_stripe_clear(s, part.stripe, BIT(part.shard));
		}
	}
	dstb_for_each_stripe(s) {
		stripe->want = dstb_data_shards(s->word.geo) & ~stripe->covered;
		stripe->agreement = DSTB_SHARDS_COMPARED;
	}
	dstb_stripes_read(s);
}

static int write_error(struct dstb_stripes *s, const struct dstb_io *io, const s16 *refusals)
{
	struct part part = {};

	while (next_part(s, io, &part))
		if (refusals[part.stripe - s->all])
			return refusals[part.stripe - s->all];
	return 0;
}

/* Ends the batch if some of its writes can't be done. The others get a new one. */
static bool sort_out(struct dstb_stripes *s, struct list_head *batch, u32 news)
{
	s16 refusals[DSTB_MAX_STRIPES];
	struct dstb_io *io, *next;
	bool any = false;
	int err;

	dstb_for_each_stripe(s) {
		refusals[stripe - s->all] = dstb_modify_refusal(s, stripe);
		any |= refusals[stripe - s->all];
	}
	if (!any)
		return false;
	list_for_each_entry_safe(io, next, batch, range_lock.wait) {
		err = write_error(s, io, refusals);
		if (err)
			dstb_coders_end(io, err, news);
		else
			dstb_coders_again(io);
	}
	return true;
}

static int modify(struct dstb_coder *coder, struct list_head *batch)
{
	int err = dstb_modify_begin(coder);
	struct dstb_io *io;

	if (err)
		return err;
	for_each_request(io, batch)
		copy_data(&coder->data, io);
	return 0;
}

/*
 * Each try of a write that erases parity commits the list, and each commit starts the held writes
 * again. So while the journal can't take that write, it would keep a CPU busy.
 */
static void delay_next_try(struct dstb_stripes *s)
{
	dstb_for_each_stripe(s) {
		if (dstb_erased_shards(s->path->wi, stripe->address)) {
			schedule_timeout_idle(HZ / 10);
			return;
		}
	}
}

/* Returns the result for the requests. The caller no longer has the coder then. */
static int transact(struct dstb_coder *coder, struct list_head *batch)
{
	struct dstb_parity *parity = coder->parity;
	int err = modify(coder, batch) ?: dstb_stripes_may_write(&coder->data) ?:
		  dstb_transaction_erase_parity(coder) ?: dstb_journal_store(coder);

	if (err == -EAGAIN)
		delay_next_try(&coder->data);
	if (err) {
		dstb_coder_put(coder);
		return err;
	}
	err = dstb_transaction_end_mismatches(coder) ?: dstb_stripes_write(&coder->data);
	if (err) {
		dstb_journal_stall(coder, err);
		dstb_coders_refuse_writes(parity);
		parity->path->set->ops->changed(parity->path->set);
		return err;
	}
	dstb_journal_finish(coder);
	dstb_coder_put(coder);
	return 0;
}

static void serve_writes(struct dstb_coder *coder, struct list_head *batch, u32 news)
{
	struct dstb_node_set *set = coder->parity->path->set;
	struct dstb_io *io, *next;
	int err;

	read_rest(&coder->data, batch);
	if (sort_out(&coder->data, batch, news)) {
		dstb_coder_put(coder);
		return;
	}
	err = transact(coder, batch);
	/* A holder may have been given up meanwhile, and min_copies may need it (R1). */
	list_for_each_entry_safe(io, next, batch, range_lock.wait)
		dstb_coders_end(io, err ?: dstb_nodes_access(set, io->extent, true) ? -EAGAIN : 0,
				news);
}

/* The work of a coder. */
static void coder_work_fn(struct work_struct *work)
{
	struct dstb_coder *coder = container_of(work, struct dstb_coder, work);
	u32 news = dstb_coders_news(coder->parity);
	unsigned int noio = memalloc_noio_save();
	LIST_HEAD(batch);

	dstb_coders_take(coder, &batch);
	if (list_empty(&batch))
		dstb_coder_put(coder);
	else if (coder->rw == READ)
		serve_reads(coder, &batch, news);
	else
		serve_writes(coder, &batch, news);
	memalloc_noio_restore(noio);
}

/* Makes an idle coder for READ or WRITE. Returns false if there are too many, or no memory. */
bool dstb_parity_add_coder(struct dstb_parity *parity, int rw)
{
	const struct dstb_geometry *geo = &parity->path->set->map.geo;
	u32 room = dstb_stripes_room(geo) + 1, own = PAGE_ALIGN(sizeof(struct dstb_coder));
	struct dstb_coder *coder;
	void *memory;

	if (parity->nr_coders == DSTB_MAX_CODERS)
		return false;
	memory = vmalloc(own + dstb_stripes_bytes(geo, room));
	if (!memory)
		return false;
	coder = memory;
	parity->coders[parity->nr_coders++] = coder;
	memset(coder, 0, sizeof(*coder));
	coder->parity = parity;
	coder->rw = rw;
	INIT_WORK(&coder->work, coder_work_fn);
	INIT_LIST_HEAD(&coder->open);
	dstb_stripes_init(&coder->log, parity->path, memory + own, room);
	dstb_stripes_init(&coder->data, parity->path, memory + own, room);
	coder->data.word.first += DSTB_STRIPE_BYTES;
	dstb_coder_put(coder);
	return true;
}
