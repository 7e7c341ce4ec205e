// SPDX-License-Identifier: GPL-2.0
/*
 * Resync by digests: a run is looked at in pieces, and only those are copied whose digests differ.
 * A remote node's target digests for it; what is local, or has a target that can't, is read and
 * digested here.
 *
 * All of that with the region locked, as when everything is copied: nobody writes to a piece
 * between its digest and its copy. A piece that is the same is as durable as one that was copied:
 * it may be in the node's cache, which is flushed before anybody goes by it. And it counts only for
 * the resync that it was found in (end_region()): a node that lost its cache since begins another.
 *
 * A digest is a reason not to copy, never one to put a node out: without it the piece is copied,
 * and what is wrong with the node shows in that.
 */
#include "lib/compat.h"
#include "resync/resync.h"

#define PIECES	DSTB_META_IO_DIGESTS
/* sectors: so much is copied for one that differs */
#define PIECE	(DSTB_META_IO_SECTORS / PIECES)

static u32 piece_len(u32 nr_sectors, u32 piece)
{
	return min(nr_sectors - piece * PIECE, PIECE);
}

/* ---- digests of a copy ---- */

/* For a node that is being moved meanwhile either answer will do: it is not ready. */
static bool is_local(const struct dstb_node *node)
{
	return node->config.path[0];
}

static u32 node_gen(struct dstb_sync *sync, u32 node)
{
	u32 gen;

	spin_lock_irq(&sync->set->lock);
	gen = sync->set->nodes[node]->sync.gen;
	spin_unlock_irq(&sync->set->lock);
	return gen;
}

/* Has them made by the node's target. */
static int request_digests(struct dstb_sync *sync, const struct dstb_leg_addr *leg, u32 nr_sectors,
			   u8 (*digests)[DST_WIRE_DIGEST_BYTES])
{
	struct dstb_node *node = sync->set->nodes[leg->node];
	struct dstb_meta_io *mios = sync->digest->mios;
	u32 nr = DIV_ROUND_UP(nr_sectors, PIECE), i;

	if (is_local(node))
		return -EOPNOTSUPP;
	for (i = 0; i < nr; i++)
		mios[i] = (struct dstb_meta_io) {
			.node = node, .op = REQ_OP_READ, .digest = true,
			.sector = leg->sector + i * PIECE, .nr_sectors = piece_len(nr_sectors, i),
			.buf = digests[i],
		};
	dstb_meta_io_run(sync->set, mios, nr);
	for (i = 0; i < nr; i++)
		if (mios[i].status)
			return blk_status_to_errno(mios[i].status);
	return 0;
}

static void compute_digests(const void *buf, u32 nr_sectors, u8 (*digests)[DST_WIRE_DIGEST_BYTES])
{
	u32 nr = DIV_ROUND_UP(nr_sectors, PIECE), i;
	dstb_blake2s blake;

	for (i = 0; i < nr; i++) {
		blake2s_init(&blake, DST_WIRE_DIGEST_BYTES);
		blake2s_update(&blake, buf + (i * PIECE << SECTOR_SHIFT),
			       piece_len(nr_sectors, i) << SECTOR_SHIFT);
		blake2s_final(&blake, digests[i]);
		cond_resched();
	}
}

/*
 * Has the node of the copy that is believed been there all the time? If it was lost meanwhile it
 * may be back without what its cache had, and what came since is not to be believed.
 */
static bool source_unchanged(struct dstb_sync *sync, const struct dstb_leg_addr *leg)
{
	return node_gen(sync, leg->node) == sync->digest->gen;
}

/* The digests of a run on the copy that is believed. */
static int digest_source(struct dstb_sync *sync, const struct dstb_leg_addr *leg, u32 nr_sectors,
			 u32 nr)
{
	const struct dstb_node *node = sync->set->nodes[leg->node];
	struct dstb_sync_digest *digest = sync->digest;
	int err;

	digest->have = 0;
	digest->gen = node_gen(sync, leg->node);
	/* With this gen: source_of() has looked before. */
	if (!READ_ONCE(node->ready) || !dstb_node_has(node, nr))
		return -EAGAIN;
	if (request_digests(sync, leg, nr_sectors, digest->from)) {
		err = dstb_sync_read(sync->set, leg, 0, nr_sectors, sync->from);
		if (err)
			return err;
		digest->have = ~0U;
		compute_digests(sync->from, nr_sectors, digest->from);
	}
	return source_unchanged(sync, leg) ? 0 : -EAGAIN;
}

/* Gets the digests of another copy. A copy that @lacks the run is not read over the network. */
static int digest_other(struct dstb_sync *sync, const struct dstb_leg_addr *leg, u32 nr_sectors,
			bool lacks)
{
	int err = request_digests(sync, leg, nr_sectors, sync->digest->to);

	if (!err || (lacks && !is_local(sync->set->nodes[leg->node])))
		return err;
	err = dstb_sync_read(sync->set, leg, 0, nr_sectors, sync->to);
	if (!err)
		compute_digests(sync->to, nr_sectors, sync->digest->to);
	return err;
}

/* ---- what differs ---- */

/* A bit for each piece whose digests differ. */
static u32 compare(const struct dstb_sync_digest *digest, u32 nr_sectors)
{
	u32 nr = DIV_ROUND_UP(nr_sectors, PIECE), differ = 0, i;

	for (i = 0; i < nr; i++)
		if (memcmp(digest->from[i], digest->to[i], DST_WIRE_DIGEST_BYTES))
			differ |= BIT(i);
	return differ;
}

static u32 count_sectors(u32 pieces, u32 nr_sectors)
{
	u32 nr = 0, i;

	for (i = 0; i < DIV_ROUND_UP(nr_sectors, PIECE); i++)
		if (pieces & BIT(i))
			nr += piece_len(nr_sectors, i);
	return nr;
}

/* Takes the first pieces that follow each other from *@pieces; returns where they begin. */
static u32 take_extent(u32 *pieces, u32 nr_sectors, u32 *len)
{
	u32 first = __ffs(*pieces), nr = ffz(*pieces >> first), last = first + nr - 1;

	*pieces &= ~GENMASK(last, first);
	*len = last * PIECE + piece_len(nr_sectors, last) - first * PIECE;
	return first * PIECE;
}

/*
 * Reads what is not there yet of some pieces of the copy that is believed. Others were waited for
 * since its digests were made.
 */
static int read_pieces(struct dstb_sync *sync, const struct dstb_leg_addr *leg, u32 nr_sectors,
		       u32 pieces)
{
	u32 missing = pieces & ~sync->digest->have, len, at;
	int err;

	if (!missing)
		return 0;
	while (missing) {
		at = take_extent(&missing, nr_sectors, &len);
		err = dstb_sync_read(sync->set, leg, at, len, sync->from + (at << SECTOR_SHIFT));
		if (err)
			return err;
	}
	if (!source_unchanged(sync, leg))
		return -EAGAIN;
	sync->digest->have |= pieces;
	return 0;
}

static int write_pieces(struct dstb_sync *sync, const struct dstb_leg_addr *leg, u32 nr_sectors,
			u32 pieces)
{
	u32 len, at;
	int err = 0;

	while (pieces && !err) {
		struct dstb_leg_addr to = *leg;

		at = take_extent(&pieces, nr_sectors, &len);
		to.sector += at;
		err = dstb_sync_write(sync->set, &to, len, sync->from + (at << SECTOR_SHIFT),
				      false);
	}
	return err;
}

/* ---- a run ---- */

static int sync_leg(struct dstb_sync *sync, const struct dstb_leg_addr *from,
		    const struct dstb_leg_addr *leg, u32 nr_sectors, bool lacks)
{
	int err = digest_other(sync, leg, nr_sectors, lacks);
	u32 differ;

	/* A copy that lacks the run may be unreadable there, and still accept a write. */
	if (err && !lacks)
		return err;
	differ = err ? GENMASK((nr_sectors - 1) / PIECE, 0) : compare(sync->digest, nr_sectors);
	err = read_pieces(sync, from, nr_sectors, differ);
	if (err)
		return err;
	if (write_pieces(sync, leg, nr_sectors, differ))
		__set_bit(leg->node, sync->write_failed);
	else if (lacks)
		sync->same[leg->node] += nr_sectors - count_sectors(differ, nr_sectors);
	return 0;
}

/**
 * dstb_sync_digest_run() - make a run the same on its copies, by copying what differs
 * @sync:	the volume's, with digests; its buffers are used
 * @place:	where the run is, DSTB_META_IO_SECTORS at most
 * @from:	the leg that is believed
 * @nr:		the region that it is in
 * @all:	on every copy; else on those that lack the region
 *
 * Nodes that could not be written are marked in sync->write_failed.
 * Context: process, may sleep; the region is locked, from the worker of resync.
 * Return: 0; -EAGAIN when it is to be tried again later; -EIO when a copy can't be read, and is to
 * be repaired: dstb_repair_read().
 */
int dstb_sync_digest_run(struct dstb_sync *sync, const struct dstb_placement *place, u32 from,
			 u32 nr, bool all)
{
	const struct dstb_leg_addr *source = &place->legs[from];
	bool begun = false;
	int err = 0;
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		const struct dstb_leg_addr *leg = &place->legs[i];
		const struct dstb_node *node = sync->set->nodes[leg->node];
		bool lacks = dstb_sync_lacks(node, nr);

		if (i == from || READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED ||
		    (!all && !lacks))
			continue;
		if (!begun)
			err = digest_source(sync, source, place->nr_sectors, nr);
		begun = true;
		if (!err)
			err = sync_leg(sync, source, leg, place->nr_sectors, lacks);
		if (err)
			return err;
		if (all && test_bit(leg->node, sync->write_failed))
			return -EAGAIN;
	}
	return 0;
}
