// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the table of missed stripes (recovery/missed_stripes.c) in memory and on the disks.
 *
 * Each change gives its block of the table a new version. Each node has a version up to which it
 * has stored all blocks. Without parity the table is empty, and the functions do nothing.
 */
#include <linux/crc32c.h>
#include <linux/vmalloc.h>

#include "recovery/missed_stripes.h"
#include "regions/rounds.h"

#define EMPTY		1		/* the version of a table without marks */
#define BUF_BLOCKS	(4 * BATCH)

/**
 * struct dstb_stripes_io - the writes of the table that are sent together. For the meta_wq
 * @buf:	their data
 * @used:	blocks of @buf
 * @nr:		length of @mios
 * @nodes:	those that get the table, and have failed no write so far
 * @mios:	the writes
 */
struct dstb_stripes_io {
	struct dst_disk_stripes buf[BUF_BLOCKS * BLOCK_SECTORS];
	u32 used;
	u32 nr;
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES);
	struct dstb_meta_io mios[2 * DSTB_MAX_NODES];
};

static_assert(sizeof(struct dst_disk_stripes) == SECTOR_SIZE);

static __le32 crc_of(const struct dst_disk_stripes *sector)
{
	return cpu_to_le32(crc32c(0, sector, offsetof(struct dst_disk_stripes, crc)));
}

static u64 *version_at(const struct dstb_write_intent *wi, u64 address)
{
	return &wi->stripes
			.versions[dstb_stripes_sector(&wi->set->map.geo, address) / BLOCK_SECTORS];
}

/* ---- in memory ---- */

/**
 * dstb_stripes_mark() - note that a write does not reach a holder (M1)
 * @wi:		the bitmap of the volume
 * @address:	of the write
 * @nr_sectors:	as for dstb_stripes_add()
 * @shard:	of the holder
 *
 * Context: with the lock of the node set.
 */
void dstb_stripes_mark(struct dstb_write_intent *wi, u64 address, u32 nr_sectors, u32 shard)
{
	lockdep_assert_held(&wi->set->lock);
	if (dstb_stripes_add(wi->stripes.table, &wi->set->map.geo, address, nr_sectors, shard))
		*version_at(wi, address) = ++wi->stripes.version;
}

/* Returns the version that a node must store to have the marks at @address. Needs set->lock. */
u64 dstb_stripes_version(const struct dstb_write_intent *wi, u64 address)
{
	return *version_at(wi, address);
}

/**
 * dstb_node_has_stripe() - check that a holder has missed no write to a stripe (M3)
 * @wi:		the bitmap of a volume with parity
 * @node:	the holder. The answer matters only if it lacks the region
 * @address:	in the stripe
 * @shard:	of the holder
 *
 * Context: process.
 * Return: true if its shard is current, apart from the transactions that are not finished.
 */
bool dstb_node_has_stripe(const struct dstb_write_intent *wi, const struct dstb_node *node,
			  u64 address, u32 shard)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u32 run;

	guard(spinlock_irq)(&wi->set->lock);
	if (wi->set->core->members[node->index].data_risk == DSTB_DATA_RISK_INVALID)
		return false;
	if (READ_ONCE(node->sync.blank))
		return !(dstb_stripes_missed_span(wi->stripes.table, geo, address) & BIT(shard));
	return !(dstb_stripes_missed(wi->stripes.table, geo, address, &run) & BIT(shard));
}

/* Returns true if the table of a blank disk may have marks that memory lacks (M6). Any context. */
bool dstb_stripes_await_table(const struct dstb_node *node)
{
	return READ_ONCE(node->sync.blank) && !READ_ONCE(node->sync.stripes_version);
}

/* Returns for how many sectors dstb_node_has_stripe() gives the same answer. Process context. */
u32 dstb_stripes_alike(const struct dstb_write_intent *wi, u64 address)
{
	u32 run;

	guard(spinlock_irq)(&wi->set->lock);
	dstb_stripes_missed(wi->stripes.table, &wi->set->map.geo, address, &run);
	return run;
}

/* ---- writing ---- */

static void run_writes(struct dstb_node_set *set, struct dstb_stripes_io *io)
{
	const struct dstb_meta_io *mio;

	dstb_meta_io_run(set, io->mios, io->nr);
	for (mio = io->mios; mio < io->mios + io->nr; mio++) {
		if (!mio->status || !__test_and_clear_bit(mio->node->index, io->nodes))
			continue;
		if (dstb_node_is_ready(mio->node))
			dstb_node_error(mio->node, mio->status, "writing the missed stripes");
		WRITE_ONCE(mio->node->sync.stripes_status, mio->status);
	}
	io->used = 0;
	io->nr = 0;
}

/* Adds writes for the blocks from @first on that are newer than @oldest. Returns their number. */
static u32 add_writes(struct dstb_write_intent *wi, u32 first, u64 oldest)
{
	struct dstb_stripes *stripes = &wi->stripes;
	struct dstb_stripes_io *io = stripes->io;
	struct dst_disk_stripes *buf = io->buf + io->used * BLOCK_SECTORS;
	u32 most = min(BATCH, stripes->nr_blocks - first), nr, i;
	u64 newest = 0;

	spin_lock_irq(&wi->set->lock);
	for (nr = 0; nr < most && stripes->versions[first + nr] > oldest; nr++)
		newest = max(newest, stripes->versions[first + nr]);
	memcpy(buf, stripes->table + first * BLOCK_SECTORS, nr * BLOCK_BYTES);
	spin_unlock_irq(&wi->set->lock);
	for (i = 0; i < nr * BLOCK_SECTORS; i++)
		buf[i].crc = crc_of(&buf[i]);
	for_each_set_bit(i, io->nodes, wi->set->nr_data) {
		if (wi->set->nodes[i]->sync.stripes_version >= newest)
			continue;
		io->mios[io->nr++] = (struct dstb_meta_io) {
			.node = wi->set->nodes[i], .op = REQ_OP_WRITE, .fua = true, .joining = true,
			.sector = dstb_geometry_stripes_sector(&wi->set->map.geo) +
				  first * BLOCK_SECTORS,
			.nr_sectors = nr * BLOCK_SECTORS, .buf = buf,
		};
	}
	io->used += nr;
	return nr;
}

/**
 * dstb_stripes_store() - bring the table up to date on all nodes that get writes (M2)
 * @wi:		the bitmap of the volume
 *
 * Context: the volume's meta_wq, or while the volume is made or stopped.
 * Return: the version that each of these nodes has now, unless it has failed.
 */
u64 dstb_stripes_store(struct dstb_write_intent *wi)
{
	struct dstb_stripes_io *io = wi->stripes.io;
	struct dstb_node_set *set = wi->set;
	u64 version, oldest = U64_MAX;
	u32 block = 0, i;

	if (!io)
		return 0;
	spin_lock_irq(&set->lock);
	version = wi->stripes.version;
	for (i = 0; i < set->nr_data; i++) {
		__assign_bit(i, io->nodes,
			     dstb_node_is_up(set->nodes[i]) && dstb_node_is_awaited(set->nodes[i]));
		if (test_bit(i, io->nodes))
			oldest = min(oldest, set->nodes[i]->sync.stripes_version);
	}
	spin_unlock_irq(&set->lock);
	while (oldest < version && block < wi->stripes.nr_blocks) {
		/* A change that this misses is newer than @version. */
		block += data_race(wi->stripes.versions[block]) > oldest ?
			 add_writes(wi, block, oldest) : 1;
		if (io->used + BATCH > BUF_BLOCKS || io->nr > DSTB_MAX_NODES)
			run_writes(set, io);
	}
	run_writes(set, io);
	for_each_set_bit(i, io->nodes, set->nr_data) {
		WRITE_ONCE(set->nodes[i]->sync.stripes_version, version);
		WRITE_ONCE(set->nodes[i]->sync.stripes_status, BLK_STS_OK);
	}
	return version;
}

static void prune(struct dstb_write_intent *wi, const struct dstb_stripes_progress *progress)
{
	const struct dstb_core *core = wi->set->core;
	struct dstb_stripes *stripes = &wi->stripes;
	bool changed = false, any = false;
	u64 version;
	u32 i;

	scoped_guard(spinlock_irq, &wi->set->lock)
		version = stripes->version;
	if (version == stripes->empty_version || core->phase != DSTB_COMMITTED)
		return;
	for (i = 0; i < stripes->nr_blocks * BLOCK_SECTORS; i++) {
		cond_resched();
		guard(spinlock_irq)(&wi->set->lock);
		if (stripes->versions[i / BLOCK_SECTORS] == EMPTY)
			continue;
		if (dstb_stripes_prune(&stripes->table[i], i, core->map, &core->record, progress)) {
			stripes->versions[i / BLOCK_SECTORS] = ++stripes->version;
			changed = true;
		}
		any = any || memchr_inv(&stripes->table[i], 0, SECTOR_SIZE);
	}
	if (!any)
		stripes->empty_version = version;
	if (changed)
		dstb_stripes_store(wi);
}

/* Forgets the marks of shards whose holders are all in sync. Context: as dstb_stripes_store(). */
void dstb_stripes_clean(struct dstb_write_intent *wi)
{
	prune(wi, NULL);
}

struct checkpoint {
	struct dstb_stripes_progress progress;
	struct dstb_write_intent *wi;
	DECLARE_BITMAP(flushed, DSTB_MAX_NODES);
};

static bool has_region(const struct dstb_stripes_progress *progress, u32 member, u64 address)
{
	const struct checkpoint *c = container_of_const(progress, struct checkpoint, progress);

	return test_bit(member, c->flushed) &&
	       dstb_node_has_region(c->wi->set->nodes[member], address >> c->wi->shift);
}

static void checkpoint_fn(void *arg)
{
	struct checkpoint *c = arg;

	prune(c->wi, &c->progress);
}

/**
 * dstb_stripes_checkpoint() - flush the syncing nodes, and forget the marks of what they have got
 * @wi:		the bitmap of a volume with parity
 *
 * Context: the resync's worker, while no region is being copied. Sleeps.
 */
void dstb_stripes_checkpoint(struct dstb_write_intent *wi)
{
	struct checkpoint c = { .progress.has_region = has_region, .wi = wi };
	u32 i;

	for (i = 0; i < wi->set->nr_data; i++)
		if (dstb_node_takes_resync(wi->set->nodes[i]) &&
		    dstb_write_intent_flush_node(wi, wi->set->nodes[i]))
			__set_bit(i, c.flushed);
	dstb_meta_call(wi->set->meta_wq, checkpoint_fn, &c);
}

/* ---- reading ---- */

/**
 * struct source - a disk whose table is added to one in memory
 * @node:	its node
 * @core:	has the map and the record: the committed ones, or those of an election
 * @bits:	includes the bitmap of @node. No holder has missed anything in the other regions
 * @blank:	only what the disk itself lacks is added (M6)
 * @joins:	@node joins a volume that runs. Otherwise the volume is being assembled
 */
struct source {
	struct dstb_node *node;
	const struct dstb_core *core;
	const unsigned long *bits;
	bool blank;
	bool joins;
};

static int read_once(const struct source *from, u32 first, u32 nr, void *buf)
{
	struct dstb_node_set *set = from->node->set;
	struct dstb_meta_io mio = {
		.node = from->node, .op = REQ_OP_READ, .joining = true, .always = !from->joins,
		.sector = dstb_geometry_stripes_sector(&set->map.geo) + first * BLOCK_SECTORS,
		.nr_sectors = nr * BLOCK_SECTORS, .buf = buf,
	};

	dstb_meta_io_run(set, &mio, 1);
	return blk_status_to_errno(mio.status);
}

/* Reads blocks of the table. In a damaged sector, all stripes count as missed. */
static int read_blocks(const struct source *from, u32 first, u32 nr, struct dst_disk_stripes *buf)
{
	int failed = read_once(from, first, nr, buf), err = failed;
	u32 i;

	for (i = 0; i < nr * BLOCK_SECTORS; i++) {
		if (err == -ENOLINK || err == -ENOMEM)
			return err;
		if (failed && !(i % BLOCK_SECTORS))
			err = read_once(from, first + i / BLOCK_SECTORS, 1, &buf[i]);
		if (err || buf[i].crc != crc_of(&buf[i]))
			memset(&buf[i], 0xff, SECTOR_SIZE);
	}
	return 0;
}

/* Returns true if any region of @nr blocks of the table is set in @bits. */
static bool has_dirty_region(const struct dstb_geometry *geo, const unsigned long *bits, u32 first,
			     u32 nr)
{
	u32 shift = dstb_geometry_region_shift(geo);
	u64 start = dstb_stripes_address(geo, first * BLOCK_SECTORS, 0) >> shift;
	u64 end = ((dstb_stripes_address(geo, (first + nr) * BLOCK_SECTORS, 0) - 1) >> shift) + 1;

	end = min_t(u64, end, dstb_disk_regions(geo));
	return find_next_bit(bits, end, start) < end;
}

static bool all_are_in_sync(const struct dstb_core *core)
{
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		if (core->map->used[i] && !dstb_record_in_sync(&core->record, i))
			return false;
	return true;
}

/* Adds @theirs, which is a @sector of the table on the disk. */
static void add_sector(struct dstb_stripes *stripes, const struct source *from,
		       struct dst_disk_stripes *theirs, u32 sector)
{
	const struct dstb_core *core = from->core;

	guard(spinlock_irq)(&from->node->set->lock);
	if (from->blank)
		dstb_stripes_keep_own(theirs, sector, core->map, from->node->index);
	else
		dstb_stripes_prune(theirs, sector, core->map, &core->record, NULL);
	dstb_stripes_merge(&stripes->table[sector], &core->map->geo, theirs);
	stripes->versions[sector / BLOCK_SECTORS] = ++stripes->version;
}

static int load(struct dstb_stripes *stripes, const struct source *from)
{
	struct dst_disk_stripes *buf __free(kvfree) = NULL;
	u32 first, nr, i;
	int err = 0;

	if (!stripes->table || all_are_in_sync(from->core))
		return 0;
	buf = vmalloc(BATCH * BLOCK_BYTES);
	for (first = 0; first < stripes->nr_blocks && !err; first += nr) {
		nr = min(stripes->nr_blocks - first, BATCH);
		if (!has_dirty_region(&from->core->map->geo, from->bits, first, nr))
			continue;
		err = buf ? read_blocks(from, first, nr, buf) : -ENOMEM;
		for (i = 0; i < nr * BLOCK_SECTORS && !err; i++)
			if (memchr_inv(&buf[i], 0, SECTOR_SIZE))
				add_sector(stripes, from, &buf[i], first * BLOCK_SECTORS + i);
	}
	return err;
}

/**
 * dstb_stripes_load() - add the table of a disk to one in memory, in an assembly (M4)
 * @stripes:	the table in memory
 * @node:	a node that the assembly has found in sync, or a blank one that is valid
 * @core:	has the elected record
 * @bits:	includes the bitmap of @node. No holder has missed anything in the other regions
 * @blank:	@node is such a blank one (M6)
 *
 * Context: process, may sleep. Calls for different nodes may run at the same time.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_stripes_load(struct dstb_stripes *stripes, struct dstb_node *node,
		      const struct dstb_core *core, const unsigned long *bits, bool blank)
{
	return load(stripes, &(struct source) { node, core, bits, blank });
}

static void mark_extent(struct dstb_write_intent *wi, const struct dstb_node *node, u32 extent)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 at = dstb_extent_sectors(geo, extent), end = dstb_extent_sectors(geo, extent + 1);
	struct dstb_extent entry;
	u32 leg;

	guard(spinlock_irq)(&wi->set->lock);
	dstb_map_get(&wi->set->map, extent, &entry);
	leg = dstb_extent_find(&entry, node->index);
	for (; leg < entry.nr && at < end; at += BIT(dstb_stripes_span_shift(geo)))
		dstb_stripes_mark(wi, at, 0, entry.shards[leg]);
}

/**
 * dstb_stripes_join() - let the table say what a blank disk lacks (M6)
 * @wi:		the bitmap of the volume, which includes that of @node
 * @node:	begins a resync, and gets the table next
 * @full:	it is a full resync
 *
 * Context: the volume's meta_wq.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_stripes_join(struct dstb_write_intent *wi, struct dstb_node *node, bool full)
{
	const struct source own = { node, wi->set->core, wi->bits, .blank = true, .joins = true };
	u32 extent;

	if (!full)
		return dstb_stripes_await_table(node) ? load(&wi->stripes, &own) : 0;
	if (!wi->stripes.table)
		return 0;
	WRITE_ONCE(node->sync.blank, true);
	WRITE_ONCE(node->sync.stripes_version, 0);
	for (extent = 0; extent < wi->set->map.geo.nr_extents; extent++) {
		mark_extent(wi, node, extent);
		cond_resched();
	}
	return 0;
}

/* ---- setup and teardown ---- */

/**
 * dstb_stripes_alloc() - make a table without marks
 * @stripes:	zeroed
 * @geo:	the shape of the volume
 *
 * A new node has version 0, and gets all blocks. So a thin disk has room for them later.
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_stripes_free() in both cases.
 */
int dstb_stripes_alloc(struct dstb_stripes *stripes, const struct dstb_geometry *geo)
{
	if (!dstb_has_parity(geo))
		return 0;
	stripes->nr_blocks = dstb_geometry_stripes_sectors(geo, geo->nr_extents) / BLOCK_SECTORS;
	stripes->table = vcalloc(stripes->nr_blocks, BLOCK_BYTES);
	stripes->versions = kvmalloc_array(stripes->nr_blocks, sizeof(u64), GFP_KERNEL);
	stripes->io = vzalloc(sizeof(*stripes->io));
	if (!stripes->table || !stripes->versions || !stripes->io)
		return -ENOMEM;
	memset64(stripes->versions, EMPTY, stripes->nr_blocks);
	stripes->version = EMPTY;
	stripes->empty_version = EMPTY;
	return 0;
}

/* Exchanges the table for @larger, if that has more blocks. On the meta_wq, in a freeze. */
void dstb_stripes_grow(struct dstb_write_intent *wi, struct dstb_stripes *larger)
{
	struct dstb_stripes *stripes = &wi->stripes;

	if (larger->nr_blocks <= stripes->nr_blocks)
		return;
	larger->version = stripes->version + 1;
	memset64(larger->versions, larger->version, larger->nr_blocks);
	memcpy(larger->versions, stripes->versions, stripes->nr_blocks * sizeof(u64));
	memcpy(larger->table, stripes->table, (size_t)stripes->nr_blocks * BLOCK_BYTES);
	scoped_guard(spinlock_irq, &wi->set->lock)
		swap(*stripes, *larger);
	dstb_stripes_store(wi);
}

void dstb_stripes_free(struct dstb_stripes *stripes)
{
	vfree(stripes->io);
	kvfree(stripes->versions);
	vfree(stripes->table);
}
