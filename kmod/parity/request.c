// SPDX-License-Identifier: GPL-2.0
/*
 * Cuts the bios of a volume with parity into requests, and serves the reads of healthy shards.
 */
#include "node/account.h"
#include "parity/parity.h"
#include "regions/erasures.h"

/*
 * A stripe is one chunk of each shard of data. A write takes whole stripes if it can, because these
 * need no reads. Otherwise it stays in its stripe, and a short one in its chunk.
 */
static u32 cut(const struct dstb_io_path *path, const struct bio *bio, u64 address, u32 nr_sectors)
{
	const struct dstb_geometry *geo = &path->set->map.geo;
	u32 in_chunk = DST_DISK_CHUNK - address % DST_DISK_CHUNK,
	    stripe = geo->data * DST_DISK_CHUNK;
	u32 in_stripe, most;

	if (bio_op(bio) == REQ_OP_READ)
		return min3(nr_sectors, in_chunk, READ_ONCE(path->set->max_sectors));
	in_stripe = stripe - dstb_column_of(geo, bio->bi_iter.bi_sector) * DST_DISK_CHUNK -
		    address % DST_DISK_CHUNK;
	if (in_stripe < stripe || nr_sectors < stripe) {
		nr_sectors = min(nr_sectors, in_stripe);
		return nr_sectors > DST_DISK_CHUNK ? nr_sectors : min(nr_sectors, in_chunk);
	}
	most = min_t(u32, dstb_rows_room(geo) * DST_DISK_ROW,
		     DSTB_GRANULE - address % DSTB_GRANULE);
	return min(rounddown(nr_sectors, stripe), most * geo->data);
}

static void drop_sums(struct dstb_io *io)
{
	if (io->sums)
		dstb_page_put(no_free_ptr(io->sums));
}

static void verify(struct dstb_sums_waiter *waiter)
{
	struct dstb_io *io = container_of(waiter, struct dstb_io, sums_waiter);

	if (io->sums && dstb_read_awaits_sums(io, verify))
		return;
	if (likely(!io->sums || dstb_read_passes(io))) {
		dstb_io_finish(io, BLK_STS_OK);
		return;
	}
	/* A parity worker reads the shard again, with its rows locked. */
	io->suspect = 0;
	drop_sums(io);
	dstb_parity_workers_request(io);
}

static void read_ended(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_io *io = dstb_leg_io(leg);

	dstb_node_leg_ended(leg, status);
	if (likely(!status && dstb_node_gen(leg->node) == leg->sync_gen)) {
		atomic64_inc(&leg->counts->done[READ]);
		dstb_endpoint_read_ended(leg);
		verify(&io->sums_waiter);
		return;
	}
	drop_sums(io);
	/* A parity worker has pages that suit each disk, and may wait. */
	if (!status || dstb_status_is_neutral(status))
		io->suspect = 0;
	else
		atomic64_inc(&leg->node->ep->stats.errors);
	dstb_parity_workers_request(io);
}

/*
 * Returns true if the policy hedges this read of a local disk. It then goes to a parity worker: a
 * disk that hangs keeps the pages of a read, and only those of a worker can be left to it.
 */
static bool is_hedged(const struct dstb_io *io, const struct dstb_node *node)
{
	struct dstb_pick_leg leg;
	u32 hedge_us;

	if (!node->ep->at.path[0])
		return false;
	leg = dstb_node_pick_leg(node);
	dstb_pick_read(&io->path->set->binding, io->req.bio->bi_iter.bi_sector, io->req.nr_sectors,
		       &leg, 1, &hedge_us);
	return hedge_us != DSTB_HEDGE_DEFAULT && hedge_us != DSTB_HEDGE_NEVER;
}

/* Returns true if the holder in @slot has the data of a read, and is in service. */
static bool may_read(struct dstb_io *io, u32 slot)
{
	const struct dstb_geometry *geo = &io->path->set->map.geo;
	struct dstb_node *node = io->path->set->nodes[dstb_slot_node(slot)];
	struct dstb_cond cond = dstb_node_cond_acquire(node);
	struct dstb_leg *leg = io->legs;

	leg->req = &io->req;
	leg->node = node;
	leg->sector = dstb_slot_sector(geo, slot) + (io->address & (BIT_ULL(geo->shift) - 1));
	if (!dstb_cond_is(cond, DSTB_COND_READY) || !dstb_leg_may_read(leg, cond))
		return false;
	smp_rmb(); /* the region, then the list: a resync commits an erasure before it passes it */
	return !dstb_erasures_near(io->path->wi, io->address, io->req.nr_sectors) &&
	       !dstb_mismatch_has(io->path->wi, io->address, io->req.nr_sectors) &&
	       !is_hedged(io, node);
}

/* Returns false if a read can't be verified in place. */
static bool get_sums(struct dstb_io *io, u32 shard)
{
	struct dstb_sums *sums = io->path->wi->sums;

	if (sums->on && !dstb_splits_block(io->address, io->req.nr_sectors))
		io->sums = dstb_page_try_get(sums, io->address, shard);
	return io->sums || !sums->on;
}

/* Returns false if a read needs a parity worker. */
static bool read_shard(struct dstb_io *io)
{
	const struct dstb_map *map = &io->path->set->map;
	u32 shard = dstb_column_of(&map->geo, io->req.bio->bi_iter.bi_sector), i;
	struct dstb_extent entry;

	if (dstb_journal_refusal(io->path->parity, READ) ||
	    dstb_journal_is_stalled(io->path->parity) ||
	    dstb_map_flags(map, io->extent) & DST_DISK_EXTENT_MARKERS)
		return false;
	dstb_map_get(map, io->extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		if (entry.shards[i] != shard || !may_read(io, entry.slots[i]))
			continue;
		if (!get_sums(io, shard))
			return false;
		io->suspect = BIT(i);
		io->req.nr_legs = entry.nr;
		io->req.end = read_ended;
		dstb_read_start(io->legs, false);
		return true;
	}
	return false;
}

static void start(struct dstb_io *io)
{
	io->suspect = 0;
	if (io->req.op != REQ_OP_READ || !read_shard(io))
		dstb_parity_workers_request(io);
}

const struct dstb_io_coding dstb_parity_coding = { .cut = cut, .start = start };
