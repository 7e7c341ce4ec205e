// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes the write-intent bitmap on the disks. Each sector has its own checksum.
 *
 * This runs on the volume's meta_wq, or in the task that starts or stops the volume. Callers first
 * mark the sectors to be written. The workers of the nodes write them: rounds.c.
 *
 * A bit goes to the holders of its region. If one of them can't store it, it goes to all nodes.
 * A sector is bad if no copy in sync could store it. Writes to its regions fail.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bitmap.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "regions/rounds.h"

struct dstb_bitmap {
	u32 batch;				/* blocks that are merged at a time */
	struct dst_disk_bits *buf;		/* so many blocks in the format of the disk */
	unsigned long *bits;			/* so many decoded blocks */
	bool merging;				/* new bits may not be on their holders yet */
	DECLARE_BITMAP(marked, MAX_SECTORS);	/* sectors to be written */
	DECLARE_BITMAP(holders, DSTB_MAX_NODES); /* of the regions for which they were marked */
	DECLARE_BITMAP(bad, MAX_SECTORS);	/* bad sectors; read in any context */
};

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

/* Returns true if a node has missed the growth that added @sector to the bitmap. */
static bool has_never_got(const struct dstb_node *node, u32 sector)
{
	return node->disk.regions && sector * DST_DISK_BITS >= node->disk.regions &&
	       !dstb_node_is_source(node);
}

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
		bool valid = dstb_disk_bits_decode(&reader->buf[i], first + i, words);

		if (!valid && has_never_got(node, first + i)) {
			memset(words, 0, sizeof(words));
		} else if (!valid) {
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

/* Returns a round request for the block with the bit of region @nr, without other bad sectors. */
struct dstb_round_request dstb_bitmap_request(const struct dstb_write_intent *wi, u32 nr)
{
	u32 sector = nr / DST_DISK_BITS, block = round_down(sector, BLOCK_SECTORS);
	u32 end = block + BLOCK_SECTORS, len = BLOCK_SECTORS;

	if (find_next_bit(wi->map->bad, end, block) < end)
		len = unit_of(wi->set);
	return (struct dstb_round_request) { .first = round_down(sector, len), .nr = len };
}

/* Marks the sectors of dstb_bitmap_request() for writing, and notes the holders of region @nr. */
void dstb_bitmap_mark(struct dstb_write_intent *wi, u32 nr)
{
	struct dstb_round_request request = dstb_bitmap_request(wi, nr);

	bitmap_set(wi->map->marked, request.first, request.nr);
	dstb_region_holders(wi, nr, wi->map->holders);
}

/* Marks the bits of an extent, which lie in one sector, also for the holders that it will have. */
void dstb_bitmap_mark_extent(struct dstb_write_intent *wi, u32 extent, const struct dstb_extent *to)
{
	u32 i;

	dstb_bitmap_mark(wi, dstb_extent_region(wi, extent));
	for (i = 0; i < to->nr; i++)
		__set_bit(dstb_slot_node(to->slots[i]), wi->map->holders);
}

static void unmark_all(struct dstb_bitmap *map)
{
	bitmap_zero(map->marked, MAX_SECTORS);
	bitmap_zero(map->holders, DSTB_MAX_NODES);
}

/*
 * Sets the bits of some subextents in memory, and marks their sectors for writing. Their extent
 * must stay locked until they are written, because a write treats a bit in memory as durable.
 * Returns true if any of them is new.
 */
bool dstb_bitmap_set(struct dstb_write_intent *wi, u32 extent, u32 subextents)
{
	bool any = false;
	u32 i;

	for (; subextents; subextents &= subextents - 1) {
		i = dstb_subextent_region(wi, extent, __ffs(subextents));
		/* Atomic, because writes set other bits of the same word. */
		any |= !test_and_set_bit(i, wi->bits);
		clear_bit(i, wi->idle);
		dstb_missed_set(wi, i);
		dstb_bitmap_mark(wi, i);
	}
	return any;
}

/* Returns true if region @nr has its bit in a bad sector. Any context. */
bool dstb_bitmap_is_bad(const struct dstb_write_intent *wi, u32 nr)
{
	return unlikely(test_bit(nr / DST_DISK_BITS, wi->map->bad));
}

/* Returns true if the bit of a region without a slot is known to be on its holders. */
bool dstb_bitmap_is_durable(const struct dstb_write_intent *wi, u32 nr)
{
	/* Read them in this order: pairs with add_blocks(). */
	return test_bit_acquire(nr, wi->bits) && !smp_load_acquire(&wi->map->merging) &&
	       !dstb_bitmap_is_bad(wi, nr);
}

static void set_bad(struct dstb_write_intent *wi, u32 sector, bool bad)
{
	if (!bad)
		clear_bit(sector, wi->map->bad);
	else if (!test_and_set_bit(sector, wi->map->bad))
		pr_warn_ratelimited("volume %s: sector %u of the bitmap can't be written: writes that need it fail\n",
				    wi->set->client.name, sector);
}

/* Returns true if a node is ready, and has stored the last write with the bit of region @nr. */
bool dstb_bitmap_is_on(const struct dstb_node *node, u32 nr)
{
	return dstb_rounds_stored(node, nr / DST_DISK_BITS);
}

/* Returns true if all of these @nodes that get writes have stored @sector, and one is a source. */
bool dstb_bitmap_has_reached(const struct dstb_node_set *set, const unsigned long *nodes,
			     u32 sector)
{
	bool enough = false;
	u32 i;

	for_each_set_bit(i, nodes, set->nr_data) {
		/* Another syncing node may be gone when the bits are needed. */
		if (dstb_rounds_stored(set->nodes[i], sector))
			enough |= dstb_node_is_source(set->nodes[i]);
		else if (dstb_node_is_awaited(set->nodes[i]))
			return false;
	}
	return enough;
}

/*
 * Returns 0 if a node in sync or a last holder has stored @sector. Returns -EIO if the last copy
 * can't, and -EAGAIN if none of them was connected.
 */
static int result_of(const struct dstb_node_set *set, u32 sector)
{
	const struct dstb_node *node;
	int err = -EAGAIN;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		node = set->nodes[i];
		if (dstb_rounds_stored(node, sector) && dstb_node_is_source(node))
			return 0;
		if (dstb_node_is_ready(node) && test_bit(sector, node->disk.rounds->refused))
			err = -EIO;
	}
	return err;
}

/*
 * Writes the marked sectors to all nodes. One that fails stays marked, unless it was written alone.
 * Returns false if no node in sync was there.
 */
static bool try_all_nodes(struct dstb_write_intent *wi, u8 flags)
{
	struct dstb_bitmap *map = wi->map;
	bool ok = true;
	u32 sector;
	int err;

	bitmap_zero(map->holders, DSTB_MAX_NODES);
	if (bitmap_empty(map->marked, MAX_SECTORS))
		return true;
	dstb_rounds_run(wi, &(struct dstb_round_request){ .sectors = map->marked, .flags = flags });
	for_each_set_bit(sector, map->marked, MAX_SECTORS) {
		err = result_of(wi->set, sector);
		if (err == -EIO && !(flags & DSTB_ROUND_SINGLY) && !test_bit(sector, map->bad))
			continue;
		__clear_bit(sector, map->marked);
		if (err == -EAGAIN)
			ok = false;
		else
			set_bad(wi, sector, err);
	}
	return ok;
}

static bool write_to_all(struct dstb_write_intent *wi)
{
	bool ok = try_all_nodes(wi, 0);

	return try_all_nodes(wi, DSTB_ROUND_SINGLY) && ok;
}

static u64 send_marked(struct dstb_write_intent *wi, const unsigned long *nodes, u8 flags)
{
	struct dstb_round_request request = { nodes, wi->map->marked, .flags = flags };
	u64 ticket;

	spin_lock_irq(&wi->set->lock);
	ticket = dstb_rounds_ask(wi, &request);
	spin_unlock_irq(&wi->set->lock);
	unmark_all(wi->map);
	return ticket;
}

/*
 * Asks the holders to write the marked sectors. Returns the ticket. When they have served that, the
 * caller marks the same sectors again, and calls dstb_bitmap_end_write().
 */
u64 dstb_bitmap_begin_write(struct dstb_write_intent *wi)
{
	if (bitmap_empty(wi->map->marked, MAX_SECTORS))
		return 0;
	return send_marked(wi, wi->map->holders, 0);
}

/*
 * Writes those marked sectors to all nodes that a holder has not stored. One that can't be written
 * becomes bad. Returns false if no node in sync was connected.
 */
bool dstb_bitmap_end_write(struct dstb_write_intent *wi)
{
	struct dstb_bitmap *map = wi->map;
	u32 sector;

	/* A bad sector may have bits that other holders lack. */
	for_each_set_bit(sector, map->marked, MAX_SECTORS)
		if (dstb_bitmap_has_reached(wi->set, map->holders, sector) &&
		    !test_bit(sector, map->bad))
			__clear_bit(sector, map->marked);
	return write_to_all(wi);
}

/* Like dstb_bitmap_begin_write() and dstb_bitmap_end_write(), with the wait in between. */
bool dstb_bitmap_write(struct dstb_write_intent *wi)
{
	struct dstb_round_request request = { .nodes = wi->map->holders,
					      .sectors = wi->map->marked };

	if (!bitmap_empty(request.sectors, MAX_SECTORS))
		dstb_rounds_run(wi, &request);
	return dstb_bitmap_end_write(wi);
}

/* Asks all nodes to write the marked sectors, and does not wait. Returns the ticket. */
u64 dstb_bitmap_send(struct dstb_write_intent *wi, u8 flags)
{
	WRITE_ONCE(wi->tickets.seq_stored, jiffies);
	return send_marked(wi, NULL, flags);
}

/*
 * Returns true if requests still wait for a node in sync. Otherwise writes fail, and need no bit on
 * a disk. A returning node gets the bitmap before any write.
 */
static bool any_awaited(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (dstb_cond_holds_writes(dstb_node_cond(set->nodes[i])))
			return true;
	return false;
}

/* Writes the marked sectors to all nodes, for requests. Returns false if these must wait. */
bool dstb_bitmap_commit(struct dstb_write_intent *wi)
{
	return write_to_all(wi) || READ_ONCE(wi->set->client.dead) || !any_awaited(wi->set);
}

bool dstb_bitmap_any_bad(const struct dstb_write_intent *wi)
{
	return find_first_bit(wi->map->bad, MAX_SECTORS) < MAX_SECTORS;
}

/* Writes the bad sectors again. Returns true if some are still bad. */
bool dstb_bitmap_retry(struct dstb_write_intent *wi)
{
	bitmap_copy(wi->map->marked, wi->map->bad, MAX_SECTORS);
	try_all_nodes(wi, DSTB_ROUND_SINGLY);
	return dstb_bitmap_any_bad(wi);
}

/* Returns a round request for the whole bitmap of some joining @nodes. */
static struct dstb_round_request request_all(const struct dstb_write_intent *wi,
					     const unsigned long *nodes)
{
	return (struct dstb_round_request) {
		.nodes = nodes, .nr = nr_blocks(wi) * BLOCK_SECTORS, .flags = DSTB_ROUND_JOIN,
	};
}

/* Writes again what a joining node has refused, in the smallest units. Those that fail are bad. */
static int find_bad_sectors(struct dstb_write_intent *wi, const struct dstb_rounds *rounds,
			    const unsigned long *one)
{
	u32 sector;

	dstb_rounds_run(wi, &(struct dstb_round_request) {
		.nodes = one, .sectors = rounds->refused,
		.flags = DSTB_ROUND_JOIN | DSTB_ROUND_SINGLY,
	});
	for_each_set_bit(sector, rounds->unstored, nr_blocks(wi) * BLOCK_SECTORS) {
		if (!test_bit(sector, rounds->refused))
			return -ENOLINK;
		set_bad(wi, sector, true);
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
	DECLARE_BITMAP(one, DSTB_MAX_NODES) = {};
	struct dstb_round_request request = request_all(wi, one);
	int err = dstb_rounds_prepare(wi, node);

	if (err)
		return err;
	node->disk.regions = 0;
	__set_bit(node->index, one);
	dstb_rounds_run(wi, &request);
	err = blk_status_to_errno(node->disk.rounds->failure);
	if (!is_disk_error(err))
		return err;
	/* A last holder serves despite errors. The other nodes store its bits for it. */
	if (dstb_node_has_mark(node, DSTB_MARK_PARTIAL)) {
		dstb_rounds_run(wi, &(struct dstb_round_request) { .nr = request.nr });
		return 0;
	}
	if (dstb_node_is_last_holder(node) || dstb_node_is_spare(node, DSTB_OTHERS_EXPECTED))
		return err;
	return find_bad_sectors(wi, node->disk.rounds, one);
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
	struct dstb_round_request request = request_all(wi, nodes);
	u32 i;

	for_each_set_bit(i, nodes, wi->set->nr_data)
		if (dstb_rounds_prepare(wi, wi->set->nodes[i]))
			__clear_bit(i, nodes);
	dstb_rounds_run(wi, &request);
	for_each_set_bit(i, nodes, wi->set->nr_data)
		if (wi->set->nodes[i]->disk.rounds->failure)
			__clear_bit(i, nodes);
}

/*
 * Adds the blocks in @theirs to the volume's bitmap. With @store, also to that of the nodes. None
 * needs to be connected: a returning node gets the whole bitmap.
 */
static void add_blocks(struct dstb_write_intent *wi, unsigned long *theirs, u32 first, u32 nr,
		       bool store)
{
	unsigned long *ours = wi->bits + first * BLOCK_SECTORS * SECTOR_LONGS;
	u32 bits = regions_in(wi, first, nr), bit;

	if (bitmap_subset(theirs, ours, bits))
		return;
	/* Store before the bits: pairs with dstb_bitmap_is_durable(). */
	smp_store_mb(wi->map->merging, store);
	/* Atomic, because writes set other bits of the same word. */
	for_each_set_bit(bit, theirs, bits)
		set_bit(bit, ours);
	if (!store)
		return;
	bitmap_set(wi->map->marked, first * BLOCK_SECTORS, nr * BLOCK_SECTORS);
	write_to_all(wi);
	smp_store_release(&wi->map->merging, false); /* after the bad sectors; pairs as above */
	/* Retry bad sectors even if the node then fails to join. */
	if (dstb_bitmap_any_bad(wi))
		dstb_write_intent_kick(wi);
}

static int merge(struct dstb_write_intent *wi, const struct reader *reader, bool store,
		 enum dstb_merge how)
{
	u32 first, nr, bit;
	int err;

	for (first = 0; first < nr_blocks(wi); first += nr) {
		nr = min(nr_blocks(wi) - first, wi->map->batch);
		err = read_blocks(wi, reader, first, nr);
		if (err)
			return err;
		add_blocks(wi, reader->bits, first, nr, store);
		if (how == DSTB_MERGE_STALE_UNLESS_LACKED && !dstb_has_parity(&wi->set->map.geo))
			bitmap_andnot(reader->bits, reader->bits,
				      reader->node->sync.lacks + BIT_WORD(first * BLOCK_BITS),
				      regions_in(wi, first, nr));
		if (how && !bitmap_empty(reader->bits, regions_in(wi, first, nr)))
			dstb_stale_add(wi, reader->node, first * BLOCK_BITS, reader->bits,
				       regions_in(wi, first, nr));
		/* It may have lost its last writes unnoticed. So compare the shards there. */
		if (store && dstb_has_parity(&wi->set->map.geo))
			for_each_set_bit(bit, reader->bits, regions_in(wi, first, nr))
				set_bit(first * BLOCK_BITS + bit, wi->unchecked);
	}
	return 0;
}

/**
 * dstb_bitmap_merge() - add the bits of a node to the volume's bitmap
 * @wi:		the bitmap of the volume
 * @node:	the node, not ready yet
 * @how:	where no resync replaces its sums, so that its regions become stale (C16)
 *
 * New bits go to the other nodes at once, because a write treats a bit in memory as durable.
 *
 * Context: the volume's meta_wq.
 * Return: 0 or a negative errno.
 */
int dstb_bitmap_merge(struct dstb_write_intent *wi, struct dstb_node *node, enum dstb_merge how)
{
	return merge(wi, &(struct reader) { node, wi->map->buf, wi->map->bits }, true, how);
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
	int err = buf ? merge(wi, &(struct reader) { node, buf, buf + bytes }, false,
			      DSTB_MERGE_ONLY) : -ENOMEM;

	vfree(buf);
	return err;
}

/**
 * dstb_bitmap_fill() - set the bits of all data of a node, in memory and on the disks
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
		nr = min(nr_blocks(wi) - first, wi->map->batch);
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

/* Allocates the buffers. Call dstb_bitmap_exit() after a failure, too. */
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
	map->batch = batch_blocks(wi);
	map->buf = vmalloc(map->batch * BLOCK_BYTES);
	map->bits = kvcalloc(map->batch, BLOCK_BITS / BITS_PER_BYTE, GFP_KERNEL);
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
	dstb_meta_now(&wi->locks.work);
}
