// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes the write-intent bitmap on the disks. Each sector has its own checksum.
 *
 * All I/O runs on the volume's meta_wq, or in the task that starts or stops the volume, so one
 * buffer is enough. Requests set bits in memory meanwhile. A write of the bitmap may miss such a
 * bit, but the request that set it also queues another write.
 *
 * Callers first mark the sectors to be written. These are written in rounds, one round at a time. A
 * round writes several runs of sectors to several nodes in parallel.
 *
 * A sector is bad if no copy in sync could store it. Writes to its regions fail.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bitmap.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "node/meta_io.h"
#include "regions/regions.h"

#define BLOCK_BYTES	4096U	/* the smallest write, except around bad sectors */
#define BLOCK_SECTORS	(BLOCK_BYTES >> SECTOR_SHIFT)
#define BLOCK_BITS	(BLOCK_SECTORS * DST_DISK_BITS)
#define BATCH		16U	/* blocks in one I/O */
#define SECTOR_LONGS	(DST_DISK_BITS / BITS_PER_LONG)
#define MAX_BLOCKS	(DST_DISK_HUGE_BITMAP_SECTORS / BLOCK_SECTORS)
#define MAX_SECTORS	(MAX_BLOCKS * BLOCK_SECTORS)

/* Consecutive sectors of the bitmap that one request writes. */
struct run {
	u16 first;
	u16 nr;
	u16 at;	/* first sector in the buffer */
};

struct dstb_bitmap {
	struct dst_disk_bits *buf;		/* sectors in the format of the disk */
	u32 buf_sectors;			/* size of @buf; at least BATCH blocks */
	u32 used;				/* sectors of @buf that this round has filled */
	struct run runs[DSTB_MAX_NODES];	/* of this round */
	u32 nr_runs;
	unsigned long *bits;			/* BATCH decoded blocks */
	u64 stamp;				/* of this round */
	dstb_bits_sent_fn *sent;		/* with @regions: see dstb_bitmap_commit() */
	struct list_head *regions;
	unsigned long stamped;			/* jiffies of the last round for all nodes */
	DECLARE_BITMAP(marked, MAX_SECTORS);	/* sectors to be written */
	DECLARE_BITMAP(bad, MAX_SECTORS);	/* bad sectors; read in any context */
};

static u32 nr_blocks(const struct dstb_write_intent *wi)
{
	return DIV_ROUND_UP(wi->nr_regions, BLOCK_BITS);
}

/* Returns the sectors in a logical block: the size of an I/O around a bad sector. */
static u32 unit_of(const struct dstb_node_set *set)
{
	return clamp(set->map.geo.block_size >> SECTOR_SHIFT, 1U, BLOCK_SECTORS);
}

/* Returns the number of regions in @nr blocks from block @first on. */
static u32 regions_in(const struct dstb_write_intent *wi, u32 first, u32 nr)
{
	return min(nr * BLOCK_BITS, wi->nr_regions - first * BLOCK_BITS);
}

/* A lost connection and a lack of memory are not errors of the disk. */
static bool is_disk_error(int err)
{
	return err && err != -ENOLINK && err != -ENOMEM;
}

/* A read of the bitmap of a node, with buffers as in struct dstb_bitmap. */
struct reader {
	struct dstb_node *node;
	struct dst_disk_bits *buf;
	unsigned long *bits;
};

/* Reads and decodes sectors of the bitmap. A damaged one counts as all ones. */
static int read_sectors(struct dstb_write_intent *wi, const struct reader *reader, u32 first,
			u32 nr, unsigned long *to)
{
	struct dstb_node *node = reader->node;
	u64 words[DST_DISK_BITS_WORDS];
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_READ, .joining = true,
		.sector = dstb_geometry_bitmap_sector(&wi->set->map.geo) + first,
		.nr_sectors = nr, .buf = reader->buf,
	};
	u32 i;

	dstb_meta_io_run(wi->set, &mio, 1);
	if (mio.status)
		return blk_status_to_errno(mio.status);
	for (i = 0; i < nr; i++) {
		if (!dstb_disk_bits_decode(&reader->buf[i], first + i, words)) {
			pr_warn_ratelimited("volume %s: node %u: sector %u of the bitmap is damaged: its regions are marked dirty\n",
					    wi->set->client.name, node->number, first + i);
			memset(words, 0xff, sizeof(words));
		}
		bitmap_from_arr64(to + i * SECTOR_LONGS, words, DST_DISK_BITS);
	}
	return 0;
}

/* Reads blocks to reader->bits. An unreadable sector counts as all ones, so no region is missed. */
static int read_blocks(struct dstb_write_intent *wi, const struct reader *reader, u32 first, u32 nr)
{
	u32 sector = first * BLOCK_SECTORS, unit = unit_of(wi->set), i;
	unsigned long *bits = reader->bits;
	int err;

	nr *= BLOCK_SECTORS;
	err = read_sectors(wi, reader, sector, nr, bits);
	if (!is_disk_error(err))
		return err;
	for (i = 0; i < nr; i += unit) {
		err = read_sectors(wi, reader, sector + i, unit, bits + i * SECTOR_LONGS);
		if (!err)
			continue;
		if (!is_disk_error(err))
			return err;
		pr_warn_ratelimited("volume %s: node %u: sector %u of the bitmap can't be read: its regions are marked dirty\n",
				    wi->set->client.name, reader->node->number, sector + i);
		bitmap_fill(bits + i * SECTOR_LONGS, unit * DST_DISK_BITS);
	}
	return 0;
}

static void begin_round(struct dstb_bitmap *map, u64 stamp)
{
	map->stamp = stamp;
	map->nr_runs = 0;
	map->used = 0;
}

/* Encodes @nr sectors from @bits, and adds them to the round. */
static void add_run(struct dstb_bitmap *map, const unsigned long *bits, u32 first, u32 nr)
{
	u64 words[DST_DISK_BITS_WORDS];
	u32 i;

	map->runs[map->nr_runs++] = (struct run) { .first = first, .nr = nr, .at = map->used };
	for (i = 0; i < nr; i++) {
		bitmap_to_arr64(words, bits + i * SECTOR_LONGS, DST_DISK_BITS);
		dstb_disk_bits_encode(&map->buf[map->used++], first + i, map->stamp, words);
	}
	/* Each run begins at a block of the buffer, which suits the alignment of every disk. */
	map->used = round_up(map->used, BLOCK_SECTORS);
}

/* Handles the results of one node's @nr writes. The caller handles a joining node's errors. */
static void end_round(struct dstb_node *node, const struct dstb_meta_io *mios, u32 nr)
{
	blk_status_t reported = BLK_STS_OK;
	u32 i;

	spin_lock_irq(&node->set->lock);
	if (!mios[0].status)
		dstb_core_stamped(node->set->core, node->index);
	spin_unlock_irq(&node->set->lock);
	for (i = 0; i < nr; i++) {
		if (!mios[i].status || mios[i].status == reported || mios[i].joining)
			continue;
		reported = mios[i].status;
		dstb_node_error(node, reported, "writing the bitmap");
	}
}

/* If writes are to follow this round, its last run is a barrier. A backlog has its own order. */
static enum dstb_turn order_of(const struct dstb_bitmap *map, const struct dstb_node *node, u32 run)
{
	if (!map->sent || !node->ops->keeps_order || dstb_node_trails(node))
		return DSTB_TURN_ANY;
	return run == map->nr_runs - 1 ? DSTB_TURN_BARRIER : DSTB_TURN_ORDERED;
}

static void tell_sent(void *arg)
{
	struct dstb_write_intent *wi = arg;

	wi->map->sent(wi, wi->map->regions);
}

/*
 * Writes the round to the nodes in @joining, or to all that are not outdated if that is NULL.
 * Returns the number of requests. They are in set->mios, sorted by node and then by run.
 */
static u32 write_round(struct dstb_write_intent *wi, const unsigned long *joining)
{
	struct dstb_node_set *set = wi->set;
	struct dstb_bitmap *map = wi->map;
	u32 base = dstb_geometry_bitmap_sector(&set->map.geo), i, k, nr = 0;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];

		if (joining ? !test_bit(i, joining) : !dstb_node_is_awaited(node))
			continue;
		for (k = 0; k < map->nr_runs; k++)
			set->mios[nr++] = (struct dstb_meta_io) {
				.node = node, .op = REQ_OP_WRITE, .fua = true, .joining = joining,
				.order = order_of(map, node, k),
				.sector = base + map->runs[k].first,
				.nr_sectors = map->runs[k].nr, .buf = map->buf + map->runs[k].at,
			};
	}
	if (map->sent)
		dstb_meta_io_run_ordered(set, set->mios, nr, tell_sent, wi);
	else
		dstb_meta_io_run(set, set->mios, nr);
	map->sent = NULL;
	for (i = 0; i < nr; i += map->nr_runs)
		end_round(set->mios[i].node, &set->mios[i], map->nr_runs);
	return nr;
}

/*
 * Returns 0 if a node in sync or an heir stored run @k; another syncing node may be gone when the
 * bits are needed. Returns -EIO if the last copy can't store the run, and -EAGAIN if none of them
 * was connected.
 */
static int run_result(const struct dstb_write_intent *wi, u32 k, u32 nr_mios)
{
	int err = -EAGAIN;

	for (; k < nr_mios; k += wi->map->nr_runs) {
		const struct dstb_node *node = wi->set->mios[k].node;
		blk_status_t status = wi->set->mios[k].status;

		if (!status && (dstb_node_in_sync(node) || dstb_node_is_heir(node)))
			return 0;
		if (status && status != BLK_STS_TRANSPORT && READ_ONCE(node->ready))
			err = -EIO;
	}
	return err;
}

/* Marks the block with the bit of region @nr for writing, but not other bad sectors in it. */
void dstb_bitmap_mark(struct dstb_write_intent *wi, u32 nr)
{
	struct dstb_bitmap *map = wi->map;
	u32 sector = nr / DST_DISK_BITS, block = round_down(sector, BLOCK_SECTORS);
	u32 end = block + BLOCK_SECTORS, unit = unit_of(wi->set);

	if (find_next_bit(map->bad, end, block) == end)
		bitmap_set(map->marked, block, BLOCK_SECTORS);
	else
		bitmap_set(map->marked, round_down(sector, unit), unit);
}

/*
 * Sets the bits of some pieces in memory, and marks their sectors for writing. Their gate must stay
 * closed until they are written, because a write treats a bit in memory as durable.
 */
void dstb_bitmap_set(struct dstb_write_intent *wi, u32 extent, u32 pieces)
{
	u32 i;

	for (; pieces; pieces &= pieces - 1) {
		i = dstb_piece_region(wi, extent, __ffs(pieces));
		/* Atomic, because writes set other bits of the same word. */
		set_bit(i, wi->bits);
		dstb_missed_set(wi, i);
		dstb_bitmap_mark(wi, i);
	}
}

/* Returns true if region @nr has its bit in a bad sector. Any context. */
bool dstb_bitmap_is_bad(const struct dstb_write_intent *wi, u32 nr)
{
	return unlikely(test_bit(nr / DST_DISK_BITS, wi->map->bad));
}

static void set_bad(struct dstb_write_intent *wi, u32 first, u32 nr, bool bad)
{
	struct dstb_bitmap *map = wi->map;
	u32 i;

	for (i = first; i < first + nr; i++) {
		if (!bad)
			clear_bit(i, map->bad);
		else if (!test_and_set_bit(i, map->bad))
			pr_warn_ratelimited("volume %s: sector %u of the bitmap can't be written: writes that need it fail\n",
					    wi->set->client.name, i);
	}
}

/* Begins a round with the marked sectors from @next on. Returns where the next round begins. */
static u32 fill_round(struct dstb_write_intent *wi, const unsigned long *bits, u32 base, u32 next,
		      u32 longest)
{
	struct dstb_bitmap *map = wi->map;
	u64 before;
	u32 nr;

	spin_lock_irq(&wi->set->lock);
	before = wi->set->core->stamp;
	begin_round(map, dstb_core_next_stamp(wi->set->core));
	spin_unlock_irq(&wi->set->lock);
	if (map->stamp != before)
		WRITE_ONCE(wi->unstamped, false);
	map->stamped = jiffies;
	while (next < MAX_SECTORS && map->nr_runs < DSTB_MAX_NODES / wi->set->nr_data) {
		nr = find_next_zero_bit(map->marked, min(next + longest, MAX_SECTORS), next) - next;
		if (map->used + nr > map->buf_sectors)
			break;
		add_run(map, bits + (next - base) * SECTOR_LONGS, next, nr);
		next = find_next_bit(map->marked, MAX_SECTORS, next + nr);
	}
	return next;
}

/*
 * Writes the marked sectors, in runs of at most @longest. @bits begins with sector @base. A run
 * with a bad sector stays marked if it can be split. Returns false if no node in sync was there.
 */
static bool write_runs(struct dstb_write_intent *wi, const unsigned long *bits, u32 base,
		       u32 longest, bool needed)
{
	struct dstb_bitmap *map = wi->map;
	u32 next = find_first_bit(map->marked, MAX_SECTORS), nr_mios, k;
	bool ok = true;

	while (next < MAX_SECTORS) {
		next = fill_round(wi, bits, base, next, longest);
		if (next < MAX_SECTORS)
			map->sent = NULL;
		nr_mios = write_round(wi, NULL);
		for (k = 0; k < map->nr_runs; k++) {
			struct run run = map->runs[k];
			int err = run_result(wi, k, nr_mios);

			if (err == -EIO && run.nr > unit_of(wi->set))
				continue;
			bitmap_clear(map->marked, run.first, run.nr);
			if (err == -EAGAIN)
				ok = false;
			else if (needed)
				set_bad(wi, run.first, run.nr, err);
		}
	}
	return ok;
}

static bool write_marked(struct dstb_write_intent *wi, const unsigned long *bits, u32 base,
			 bool needed)
{
	bool ok = write_runs(wi, bits, base, BATCH * BLOCK_SECTORS, needed);

	return write_runs(wi, bits, base, unit_of(wi->set), needed) && ok;
}

/*
 * Writes blocks before the caller sets their bits in memory, where a bit counts as durable unless
 * its sector is bad. No node needs to be connected: a returning node gets the whole bitmap.
 */
static void write_blocks(struct dstb_write_intent *wi, unsigned long *bits, u32 first, u32 nr)
{
	bitmap_set(wi->map->marked, first * BLOCK_SECTORS, nr * BLOCK_SECTORS);
	write_marked(wi, bits, first * BLOCK_SECTORS, true);
	/* Retry bad sectors even if the node then fails to join. */
	if (dstb_bitmap_any_bad(wi))
		dstb_write_intent_kick(wi);
}

/*
 * Writes the marked sectors. If requests depend on them (@needed), a sector that can't be written
 * becomes bad. Returns false if no node in sync was connected.
 */
bool dstb_bitmap_write(struct dstb_write_intent *wi, bool needed)
{
	return write_marked(wi, wi->bits, 0, needed);
}

/*
 * Returns true if requests still wait for a node in sync. Otherwise writes fail, and need no bit on
 * a disk. A returning node gets the bitmap before any write.
 */
static bool any_awaited(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (dstb_node_in_sync(set->nodes[i]) &&
		    !READ_ONCE(set->nodes[i]->pending.fail_fast))
			return true;
	return false;
}

/*
 * Writes the marked sectors for waiting requests. Returns false if they must wait for a node.
 *
 * @sent is optional. It is called with @regions as soon as an ordered request could pass these bits
 * on no node. That never happens if they take several rounds, or if a local disk fails them.
 */
bool dstb_bitmap_commit(struct dstb_write_intent *wi, dstb_bits_sent_fn *sent,
			struct list_head *regions)
{
	bool written;

	wi->map->sent = sent;
	wi->map->regions = regions;
	written = dstb_bitmap_write(wi, true);
	wi->map->sent = NULL;
	dstb_fault_wait(&wi->set->faults, &wi->set->faults.intent_ms);
	return written || READ_ONCE(wi->set->client.dead) || !any_awaited(wi->set);
}

bool dstb_bitmap_any_bad(const struct dstb_write_intent *wi)
{
	return find_first_bit(wi->map->bad, MAX_SECTORS) < MAX_SECTORS;
}

/* Writes the bad sectors again. Returns true if some are still bad. */
bool dstb_bitmap_retry(struct dstb_write_intent *wi)
{
	bitmap_copy(wi->map->marked, wi->map->bad, MAX_SECTORS);
	write_runs(wi, wi->bits, 0, unit_of(wi->set), true);
	return dstb_bitmap_any_bad(wi);
}

/*
 * Writes a new stamp after data was written, so that a rollback shows even if no bit changes. Does
 * so at most once in @interval jiffies. Returns true if it must be called again.
 */
bool dstb_bitmap_restamp(struct dstb_write_intent *wi, unsigned long interval)
{
	if (!READ_ONCE(wi->unstamped) || dstb_bitmap_is_bad(wi, 0))
		return false;
	if (jiffies - wi->map->stamped < interval || READ_ONCE(wi->set->paused))
		return true;
	dstb_bitmap_mark(wi, 0);
	dstb_bitmap_write(wi, false);
	return READ_ONCE(wi->unstamped);
}

/* Writes sectors durably to joining nodes. Returns the number of requests, as write_round(). */
static u32 write_sectors(struct dstb_write_intent *wi, const unsigned long *nodes, u32 first,
			 u32 nr)
{
	begin_round(wi->map, wi->set->core->stamp);
	add_run(wi->map, wi->bits + first * SECTOR_LONGS, first, nr);
	return write_round(wi, nodes);
}

static int write_joining(struct dstb_write_intent *wi, struct dstb_node *node, u32 first, u32 nr)
{
	DECLARE_BITMAP(one, DSTB_MAX_NODES) = {};

	__set_bit(node->index, one);
	write_sectors(wi, one, first, nr);
	return blk_status_to_errno(wi->set->mios[0].status);
}

/* Writes @nr blocks in the smallest units, and records the sectors that fail as bad. */
static int write_joining_units(struct dstb_write_intent *wi, struct dstb_node *node, u32 first,
			       u32 nr)
{
	u32 i = first * BLOCK_SECTORS, end = i + nr * BLOCK_SECTORS, unit = unit_of(wi->set);
	int err;

	for (; i < end; i += unit) {
		err = write_joining(wi, node, i, unit);
		if (err && !is_disk_error(err))
			return err;
		if (err)
			set_bad(wi, i, unit, true);
	}
	return 0;
}

/**
 * dstb_bitmap_write_all() - write the whole bitmap to one node, durably
 * @wi:		the bitmap of the volume
 * @node:	the node; it need not be ready yet
 *
 * If the volume can't give the node up, sectors that fail become bad, and cause no error.
 *
 * Context: the volume's meta_wq, or while the volume is made or stopped.
 * Return: 0 or a negative errno.
 */
int dstb_bitmap_write_all(struct dstb_write_intent *wi, struct dstb_node *node)
{
	u32 first, nr;
	int err = 0;

	for (first = 0; first < nr_blocks(wi) && !err; first += nr) {
		nr = min(nr_blocks(wi) - first, BATCH);
		err = write_joining(wi, node, first * BLOCK_SECTORS, nr * BLOCK_SECTORS);
		if (!is_disk_error(err))
			continue;
		/* An heir serves its last copies despite errors. Its resync asks again. */
		if (dstb_node_has_mark(node, DSTB_MARK_PARTIAL))
			err = 0;
		else if (!dstb_node_is_heir(node) &&
			 !dstb_node_is_spare(node, DSTB_OTHERS_EXPECTED))
			err = write_joining_units(wi, node, first, nr);
	}
	return err;
}

/**
 * dstb_bitmap_write_many() - write the whole bitmap to several nodes at the same time, durably
 * @wi:		the bitmap of the volume
 * @nodes:	a bit for each node. The bits of those that fail are cleared, and
 *		dstb_bitmap_write_all() must deal with them
 *
 * Context: while the volume is made.
 */
void dstb_bitmap_write_many(struct dstb_write_intent *wi, unsigned long *nodes)
{
	const struct dstb_meta_io *mios = wi->set->mios;
	u32 first, nr, i;

	for (first = 0; first < nr_blocks(wi); first += nr) {
		nr = min(nr_blocks(wi) - first, BATCH);
		for (i = write_sectors(wi, nodes, first * BLOCK_SECTORS, nr * BLOCK_SECTORS); i--;)
			if (mios[i].status)
				__clear_bit(mios[i].node->index, nodes);
	}
}

/* Adds the blocks in @theirs to the volume's bitmap. With @write_first, to the disks first. */
static void add_blocks(struct dstb_write_intent *wi, unsigned long *theirs, u32 first, u32 nr,
		       bool write_first)
{
	unsigned long *ours = wi->bits + first * BLOCK_SECTORS * SECTOR_LONGS;
	u32 bits = regions_in(wi, first, nr), bit;

	if (bitmap_subset(theirs, ours, bits))
		return;
	if (write_first) {
		bitmap_or(theirs, theirs, ours, bits);
		write_blocks(wi, theirs, first, nr);
	}
	/* Atomic, because writes set other bits of the same word. */
	for_each_set_bit(bit, theirs, bits)
		set_bit(bit, ours);
}

static int merge(struct dstb_write_intent *wi, const struct reader *reader, bool write_first)
{
	u32 first, nr;
	int err;

	for (first = 0; first < nr_blocks(wi); first += nr) {
		nr = min(nr_blocks(wi) - first, BATCH);
		err = read_blocks(wi, reader, first, nr);
		if (err)
			return err;
		add_blocks(wi, reader->bits, first, nr, write_first);
	}
	return 0;
}

/**
 * dstb_bitmap_merge() - add the bits of a node to the volume's bitmap
 * @wi:		the bitmap of the volume
 * @node:	the node, not ready yet
 *
 * New bits go to the other nodes first, because a write treats a bit in memory as durable.
 *
 * Context: the volume's meta_wq.
 * Return: 0 or a negative errno.
 */
int dstb_bitmap_merge(struct dstb_write_intent *wi, struct dstb_node *node)
{
	return merge(wi, &(struct reader) { node, wi->map->buf, wi->map->bits }, true);
}

/**
 * dstb_bitmap_load() - add the bits of a node to the bitmap in memory
 * @wi:		the bitmap of a volume that is being assembled
 * @node:	the node. Each node must get the whole bitmap before it gets a write
 *
 * Context: process, may sleep. Calls for different nodes may run at the same time.
 * Return: 0 or a negative errno.
 */
int dstb_bitmap_load(struct dstb_write_intent *wi, struct dstb_node *node)
{
	u32 bytes = min(nr_blocks(wi), BATCH) * BLOCK_BYTES;
	void *buf = vmalloc(2 * bytes);
	int err = buf ? merge(wi, &(struct reader) { node, buf, buf + bytes }, false) : -ENOMEM;

	vfree(buf);
	return err;
}

/**
 * dstb_bitmap_fill() - set the bits of all data of a node, first on the disks and then in memory
 * @wi:		the bitmap of the volume
 * @node:	the node
 *
 * Context: the volume's meta_wq.
 */
void dstb_bitmap_fill(struct dstb_write_intent *wi, const struct dstb_node *node)
{
	struct dstb_bitmap *map = wi->map;
	u32 first, nr, bit;

	for (first = 0; first < nr_blocks(wi); first += nr) {
		nr = min(nr_blocks(wi) - first, BATCH);
		bitmap_zero(map->bits, nr * BLOCK_BITS);
		for (bit = 0; bit < regions_in(wi, first, nr); bit++)
			if (dstb_region_is_on(wi, first * BLOCK_BITS + bit, node))
				__set_bit(bit, map->bits);
		add_blocks(wi, map->bits, first, nr, true);
	}
}

/**
 * dstb_bitmap_alloc() - allocate a zeroed bitmap, in whole blocks so that it can be encoded
 * @nr_regions:	the number of bits
 *
 * Context: process, may sleep.
 * Return: the bitmap, to be freed with vfree(), or NULL.
 */
unsigned long *dstb_bitmap_alloc(u32 nr_regions)
{
	return vzalloc(DIV_ROUND_UP(nr_regions, BLOCK_BITS) * (BLOCK_BITS / BITS_PER_BYTE));
}

/* Allocates the buffers for wi->nr_regions. Call dstb_bitmap_exit() after a failure, too. */
int dstb_bitmap_init(struct dstb_write_intent *wi)
{
	struct dstb_bitmap *map;

	BUILD_BUG_ON(DST_DISK_BITMAP_SECTORS % BLOCK_SECTORS || DST_DISK_BITS % BITS_PER_LONG);
	BUILD_BUG_ON(DST_DISK_BITMAP_SECTORS * DST_DISK_BITS < DST_DISK_MAX_REGIONS);
	BUILD_BUG_ON(MAX_BLOCKS * BLOCK_BITS < DST_DISK_MAX_EXTENTS);
	map = kzalloc(sizeof(*map), GFP_KERNEL);
	wi->map = map;
	if (!map)
		return -ENOMEM;
	map->buf_sectors = max(nr_blocks(wi), BATCH) * BLOCK_SECTORS;
	map->buf = vmalloc(map->buf_sectors << SECTOR_SHIFT);
	map->bits = kvcalloc(BATCH, BLOCK_BITS / BITS_PER_BYTE, GFP_KERNEL);
	return map->buf && map->bits ? 0 : -ENOMEM;
}

void dstb_bitmap_exit(struct dstb_write_intent *wi)
{
	struct dstb_bitmap *map = wi->map;

	if (!map)
		return;
	kvfree(map->bits);
	vfree(map->buf);
	kfree(map);
}

/**
 * dstb_write_intent_kick() - retry the bits and the switches that wait, after a node has changed
 * @wi:		the bitmap of the volume
 *
 * Context: any.
 */
void dstb_write_intent_kick(struct dstb_write_intent *wi)
{
	/* The task that starts the volume owns the bitmap. dstb_member_start() kicks it later. */
	if (!READ_ONCE(wi->set->started))
		return;
	/* Retry bad sectors soon: another node may be able to store them. */
	WRITE_ONCE(wi->bad_pause, 1);
	dstb_meta_now(&wi->intent_work);
	dstb_meta_now(&wi->gates.work);
}
