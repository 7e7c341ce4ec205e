// SPDX-License-Identifier: GPL-2.0
/*
 * Resync with digests: splits a run into pieces, and copies only the pieces whose digests differ.
 * The target computes the digests of a remote node. If the node is local, or its target can't do
 * that, the worker reads the data and computes them.
 *
 * The region is locked, so no write changes a piece between its digest and its copy. An equal piece
 * may be only in the node's cache, just like a copied one. The same rules cover both: the node is
 * flushed before it counts as in sync, and a lost cache starts a new resync.
 *
 * A copy that lacks a region may never have got it. Space that nobody has written reads as zeroes
 * or as ones, and may change when its neighbour is written. So such pieces are always written.
 *
 * A failed digest never fails a node. The piece is copied instead, which shows any real fault.
 */
#include <linux/once.h>

#include "lib/compat.h"
#include "resync/resync.h"

#define PIECES	DSTB_META_IO_DIGESTS
/* Sectors that one digest covers. */
#define PIECE	(DSTB_META_IO_SECTORS / PIECES)

static u32 piece_len(u32 nr_sectors, u32 piece)
{
	return min(nr_sectors - piece * PIECE, PIECE);
}

/* ---- digests of a copy ---- */

/* The address may be changing. The node is not ready then, so either result is safe. */
static bool is_local(const struct dstb_node *node)
{
	return node->config.path[0];
}

static u32 node_gen(struct dstb_copier *copier, u32 node)
{
	u32 gen;

	spin_lock_irq(&copier->sync->set->lock);
	gen = copier->sync->set->nodes[node]->sync.gen;
	spin_unlock_irq(&copier->sync->set->lock);
	return gen;
}

/* Asks the node's target for the digests of a run, all in parallel. */
static int request_digests(struct dstb_copier *copier, const struct dstb_leg_addr *leg,
			   u32 nr_sectors, u8 (*digests)[DST_WIRE_DIGEST_BYTES])
{
	struct dstb_node *node = copier->sync->set->nodes[leg->node];
	struct dstb_meta_io *mios = copier->digest->mios;
	u32 nr = DIV_ROUND_UP(nr_sectors, PIECE), i;

	if (is_local(node))
		return -EOPNOTSUPP;
	for (i = 0; i < nr; i++)
		mios[i] = (struct dstb_meta_io) {
			.node = node, .bulk = &copier->bulk, .op = REQ_OP_READ, .digest = true,
			.sector = leg->sector + i * PIECE, .nr_sectors = piece_len(nr_sectors, i),
			.buf = digests[i],
		};
	dstb_meta_io_run(copier->sync->set, mios, nr);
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

/* Returns false if the source was lost since digest_source(). Its cache may be gone then. */
static bool source_unchanged(struct dstb_copier *copier, const struct dstb_leg_addr *leg)
{
	return node_gen(copier, leg->node) == copier->digest->gen;
}

static int digest_source(struct dstb_copier *copier, const struct dstb_leg_addr *leg,
			 u32 nr_sectors, u32 nr)
{
	const struct dstb_node *node = copier->sync->set->nodes[leg->node];
	struct dstb_sync_digest *digest = copier->digest;
	int err;

	digest->have = 0;
	digest->gen = node_gen(copier, leg->node);
	/* Repeat the checks of dstb_sync_source(), which ran before gen was read. */
	if (!READ_ONCE(node->ready) || !dstb_node_has_region(node, nr))
		return -EAGAIN;
	if (request_digests(copier, leg, nr_sectors, digest->from)) {
		err = dstb_sync_read(copier, leg, 0, nr_sectors, copier->from);
		if (err)
			return err;
		digest->have = ~0U;
		compute_digests(copier->from, nr_sectors, digest->from);
	}
	return source_unchanged(copier, leg) ? 0 : -EAGAIN;
}

/* Gets the digests of another copy. A copy that @lacks the run is not read over the network. */
static int digest_other(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
			bool lacks)
{
	const struct dstb_node *node = copier->sync->set->nodes[leg->node];
	int err;

	/* A read would wait for the whole backlog, and writes to the region with it. */
	if (dstb_node_trails(node))
		return -EAGAIN;
	err = request_digests(copier, leg, nr_sectors, copier->digest->to);
	if (!err || (lacks && !is_local(node)))
		return err;
	err = dstb_sync_read(copier, leg, 0, nr_sectors, copier->to);
	if (!err)
		compute_digests(copier->to, nr_sectors, copier->digest->to);
	return err;
}

/* ---- pieces that differ ---- */

/* Returns a mask of the pieces whose digests differ. */
static u32 compare(const struct dstb_sync_digest *digest, u32 nr_sectors)
{
	u32 nr = DIV_ROUND_UP(nr_sectors, PIECE), differ = 0, i;

	for (i = 0; i < nr; i++)
		if (memcmp(digest->from[i], digest->to[i], DST_WIRE_DIGEST_BYTES))
			differ |= BIT(i);
	return differ;
}

/* The digests of a piece of zeroes, and of a piece of ones. */
static u8 blank_digests[2][DST_WIRE_DIGEST_BYTES];

static void compute_blank_digests(void *buf)
{
	memset(buf, 0, PIECE << SECTOR_SHIFT);
	compute_digests(buf, PIECE, &blank_digests[0]);
	memset(buf, 0xff, PIECE << SECTOR_SHIFT);
	compute_digests(buf, PIECE, &blank_digests[1]);
}

/*
 * Returns the pieces of the source that unwritten space may equal. Those that are zeroes get into
 * copier->from, without a read.
 */
static u32 find_blank(struct dstb_copier *copier, u32 nr_sectors)
{
	struct dstb_sync_digest *digest = copier->digest;
	u32 whole = nr_sectors / PIECE, blank = nr_sectors % PIECE ? BIT(whole) : 0, i;

	if (whole)
		DO_ONCE_SLEEPABLE(compute_blank_digests, copier->to);
	for (i = 0; i < whole; i++) {
		if (!memcmp(digest->from[i], blank_digests[1], DST_WIRE_DIGEST_BYTES))
			blank |= BIT(i);
		if (memcmp(digest->from[i], blank_digests[0], DST_WIRE_DIGEST_BYTES))
			continue;
		blank |= BIT(i);
		memset(copier->from + (i * PIECE << SECTOR_SHIFT), 0, PIECE << SECTOR_SHIFT);
		digest->have |= BIT(i);
	}
	return blank;
}

static u32 count_sectors(u32 pieces, u32 nr_sectors)
{
	u32 nr = 0, i;

	for (i = 0; i < DIV_ROUND_UP(nr_sectors, PIECE); i++)
		if (pieces & BIT(i))
			nr += piece_len(nr_sectors, i);
	return nr;
}

/* Removes the first adjacent pieces from the mask. Returns their offset and @len in sectors. */
static u32 take_extent(u32 *pieces, u32 nr_sectors, u32 *len)
{
	u32 first = __ffs(*pieces), nr = ffz(*pieces >> first), last = first + nr - 1;

	*pieces &= ~GENMASK(last, first);
	*len = last * PIECE + piece_len(nr_sectors, last) - first * PIECE;
	return first * PIECE;
}

/*
 * Reads those @pieces of the source that are not in copier->from yet. The source may have been lost
 * while the worker waited for other nodes, so it is checked again.
 */
static int read_pieces(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
		       u32 pieces)
{
	u32 missing = pieces & ~copier->digest->have, len, at;
	int err;

	if (!missing)
		return 0;
	while (missing) {
		at = take_extent(&missing, nr_sectors, &len);
		err = dstb_sync_read(copier, leg, at, len, copier->from + (at << SECTOR_SHIFT));
		if (err)
			return err;
	}
	if (!source_unchanged(copier, leg))
		return -EAGAIN;
	copier->digest->have |= pieces;
	return 0;
}

static int write_pieces(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
			u32 pieces)
{
	u32 len, at;
	int err = 0;

	while (pieces && !err) {
		struct dstb_leg_addr to = *leg;

		at = take_extent(&pieces, nr_sectors, &len);
		to.sector += at;
		err = dstb_sync_write(copier, &to, len, copier->from + (at << SECTOR_SHIFT),
				      false);
	}
	return err;
}

/* ---- a run ---- */

static int sync_leg(struct dstb_copier *copier, struct dstb_copy *copy,
		    const struct dstb_leg_addr *from, const struct dstb_leg_addr *leg,
		    u32 nr_sectors, bool lacks)
{
	int err = digest_other(copier, leg, nr_sectors, lacks);
	u32 differ, due;

	/* A copy that lacks the run may be unreadable there, and still accept a write. */
	if (err && !lacks)
		return err;
	differ = err ? GENMASK((nr_sectors - 1) / PIECE, 0) : compare(copier->digest, nr_sectors);
	due = differ | (lacks ? find_blank(copier, nr_sectors) : 0);
	err = read_pieces(copier, from, nr_sectors, due);
	if (err)
		return err;
	if (write_pieces(copier, leg, nr_sectors, due))
		set_bit(leg->node, copy->missed);
	else if (lacks)
		atomic64_add(nr_sectors - count_sectors(differ, nr_sectors),
			     &copy->same[leg->node]);
	return 0;
}

/*
 * Copies the differing pieces of a run from leg @from to the nodes that get the region of @copy.
 * Records failed writes in copy->missed. Returns -EAGAIN to try again later, or -EIO if a copy is
 * unreadable and needs dstb_repair_read().
 */
int dstb_sync_digest_run(struct dstb_copier *copier, struct dstb_copy *copy,
			 const struct dstb_placement *place, u32 from)
{
	const struct dstb_leg_addr *source = &place->legs[from];
	bool begun = false;
	int err = 0;
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		const struct dstb_leg_addr *leg = &place->legs[i];
		const struct dstb_node *node = copier->sync->set->nodes[leg->node];
		bool lacks = dstb_sync_lacks(node, copy->nr);

		if (i == from || !dstb_sync_gets(node, copy))
			continue;
		if (!begun)
			err = digest_source(copier, source, place->nr_sectors, copy->nr);
		begun = true;
		if (!err)
			err = sync_leg(copier, copy, source, leg, place->nr_sectors, lacks);
		if (err)
			return err;
		if (copy->unclean && test_bit(leg->node, copy->missed))
			return -EAGAIN;
	}
	return 0;
}
