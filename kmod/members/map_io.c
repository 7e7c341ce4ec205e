// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes the extent map. Each disk has two sides, each for a whole map. Its superblock
 * names one of them, and has the checksum.
 *
 * A record with a new map goes to a disk in two steps: the map to the other side, and then the
 * superblock. So a crash leaves the old record or the new one. A second later, both sides get the
 * latest map, and a reader tries both. So a sector that goes bad later loses nothing.
 *
 * Only the blocks that a side lacks are written. A disk that connects is read first, to find out
 * which these are. The meta_wq plans a write, and the worker of the node carries it out: store.c.
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "members/area.h"
#include "members/members.h"

#define BATCH		64U	/* granules that are read at a time */
#define BLOCKS		(DSTB_MAP_GRANULE / BLOCK)	/* in a granule */
#define MAX_COPIES	1024U	/* granules that a node may lack, if nobody is to wait for it */

/**
 * dstb_map_alloc() - allocate zeroed entries for a map, in whole granules, and its groups
 * @geo:	its shape
 *
 * Context: process, may sleep.
 * Return: the memory, to be freed with vfree(); or NULL.
 */
void *dstb_map_alloc(const struct dstb_geometry *geo)
{
	return vzalloc(dstb_geometry_granules(geo) * DSTB_MAP_GRANULE + dstb_groups_bytes(geo));
}

/* Prepares a map from dstb_map_alloc() for a volume, which asks about its copies under a lock. */
void dstb_map_prepare(struct dstb_map *map)
{
	dstb_map_group(map, map->entries + dstb_geometry_granules(&map->geo) * DSTB_MAP_GRANULE);
}

static struct dstb_meta_io granule_io(const struct dstb_map *map, u32 side, u32 granule)
{
	return (struct dstb_meta_io) {
		.sector = dstb_geometry_map_sector(side, granule),
		.nr_sectors = round_up(dstb_granule_bytes(&map->geo, granule), BLOCK) >>
			      SECTOR_SHIFT,
		.buf = map->entries + granule * DSTB_MAP_GRANULE,
	};
}

/* ---- reading ---- */

static void read_granules(struct dstb_endpoint *ep, const struct dstb_map *map, u32 side, u32 first,
			  struct dstb_meta_io *mios, u32 nr)
{
	u32 i;

	for (i = 0; i < nr; i++) {
		mios[i] = granule_io(map, side, first + i);
		mios[i].op = REQ_OP_READ;
		mios[i].always = true;
	}
	dstb_meta_io_at(ep, mios, nr);
}

/* Reads one side. A granule that can't be read comes from the other one. */
static int read_side(struct dstb_endpoint *ep, const struct dstb_map *map, u32 side)
{
	struct dstb_meta_io *mios __free(kfree) = kcalloc(BATCH, sizeof(*mios), GFP_KERNEL);
	u32 total = dstb_geometry_granules(&map->geo), first, nr, i;

	for (first = 0; mios && first < total; first += nr) {
		nr = min(total - first, BATCH);
		read_granules(ep, map, side, first, mios, nr);
		for (i = 0; i < nr; i++) {
			if (mios[i].status && mios[i].status != BLK_STS_TRANSPORT)
				read_granules(ep, map, !side, first + i, &mios[i], 1);
			if (mios[i].status)
				return blk_status_to_errno(mios[i].status);
		}
	}
	return mios ? 0 : -ENOMEM;
}

static int decode(const struct dstb_super *super, struct dstb_map *map, const char **why)
{
	u32 *slots __free(kfree) = kcalloc(DST_DISK_MAX_NODES, sizeof(*slots), GFP_KERNEL);
	u8 *scratch __free(kvfree) = NULL;
	const struct dstb_record *record = &super->label.record;
	u32 total = 0, nr;

	for (nr = 0; slots && nr < record->nr && !dstb_record_is_witness(record, nr); nr++) {
		slots[nr] = dstb_geometry_slots(&map->geo, super->nodes[nr].size);
		total += slots[nr];
	}
	scratch = kvzalloc(total / BITS_PER_BYTE + 1, GFP_KERNEL);
	if (!slots || !scratch)
		return -ENOMEM;
	*why = dstb_map_decode(map, slots, nr, scratch);
	return *why ? -EUCLEAN : 0;
}

/**
 * dstb_map_read() - read and check the extent map of a node
 * @ep:		the disk, open
 * @super:	a superblock with the same map
 * @side:	the side that its own superblock names
 * @map:	has the shape of that superblock, and memory from dstb_map_alloc(). Gets the rest
 * @why:	gets a description of the error
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_map_read(struct dstb_endpoint *ep, const struct dstb_super *super, u32 side,
		  struct dstb_map *map, const char **why)
{
	int err = 0;
	u32 i;

	for (i = 0; i < 2 && err != -ENOLINK && err != -ENOMEM; i++) {
		err = read_side(ep, map, side ^ i);
		*why = err ? "it can't be read" : "bad crc";
		if (!err && dstb_map_crc(map) == super->map_crc)
			return decode(super, map, why);
	}
	return err ?: -EUCLEAN;
}

/* Sets the bits of those of @nr granules in @buf that differ from the map, on each side. */
static void compare_granules(struct dstb_node *node, const void *buf, u32 first, u32 nr)
{
	const struct dstb_map *map = &node->set->map;
	u32 granule, i;

	for (i = 0; i < 2 * nr; i++) {
		granule = first + i / 2;
		/* A command may replace the map. */
		guard(spinlock_irq)(&node->set->lock);
		if (granule >= dstb_geometry_granules(&map->geo) ||
		    memcmp(buf + i * DSTB_MAP_GRANULE, map->entries + granule * DSTB_MAP_GRANULE,
			   dstb_granule_bytes(&map->geo, granule)))
			__set_bit(granule, node->disk.map.differs[i % 2]);
	}
}

/**
 * dstb_map_io_compare() - find the granules that the sides of a disk lack
 * @node:	the node, open as a writer. It is down, or the volume is being assembled
 *
 * After an error, both sides lack all of them. What changes meanwhile gets a later version.
 *
 * Context: process, may sleep; not on the meta_wq.
 */
void dstb_map_io_compare(struct dstb_node *node)
{
	u32 pair = 2 * DST_DISK_MAP_GRANULE, total, room, first, nr, side;
	u32 most = min_not_zero(node->ep->disk.max_sectors, DSTB_META_IO_SECTORS) / pair ?: 1;
	/* A version that is too old only makes the node get more granules. */
	u64 version = data_race(dstb_members_of(node->set)->map_io.version);
	struct dstb_node_map *disk = &node->disk.map;
	int err = 0;
	void *buf;

	scoped_guard(spinlock_irq, &node->set->lock) {
		total = dstb_geometry_granules(&node->set->map.geo);
		room = dstb_geometry_max_granules(&node->set->map.geo);
	}
	for (side = 0; side < 2; side++) {
		disk->has[side] = 0;
		kfree(disk->differs[side]);
		disk->differs[side] = kcalloc(BITS_TO_LONGS(room), sizeof(long), GFP_KERNEL);
	}
	buf = kvmalloc(min(most, total) * 2 * DSTB_MAP_GRANULE, GFP_KERNEL | __GFP_NOWARN);
	if (!buf || !disk->differs[0] || !disk->differs[1])
		err = -ENOMEM;
	for (first = 0; first < total && !err; first += nr) {
		nr = min(total - first, most);
		err = dstb_meta_io_disk(node->ep, REQ_OP_READ, dstb_geometry_map_sector(0, first),
					nr * pair, buf);
		if (!err)
			compare_granules(node, buf, first, nr);
	}
	for (side = 0; side < 2 && !err; side++)
		disk->has[side] = version;
	kvfree(buf);
}

/* Notes what the superblock of a node says, after both of its places have got it. NULL: none. */
void dstb_map_io_found(struct dstb_node *node, const struct dstb_super *super)
{
	struct dstb_node_map *disk = &node->disk.map;

	disk->unsure = false;
	disk->gen = super ? super->label.record.map_gen : (struct dstb_gen) {};
	disk->side = super ? super->map_side : 1;
	if (!super)
		memset(disk->has, 0, sizeof(disk->has));
}

/* ---- writing ---- */

static bool is_changed_in(const struct dstb_map_io *io, u32 granule, u64 version)
{
	u32 i;

	for (i = 0; i < BLOCKS; i++)
		if (io->changed[granule * BLOCKS + i] == version)
			return true;
	return false;
}

static void touch_block(struct dstb_members *members, u32 block)
{
	struct dstb_map_io *io = &members->map_io;

	if (!is_changed_in(io, block / BLOCKS, io->version + 1))
		io->old_shares ^= dstb_map_crc_share(&members->set->map, block / BLOCKS);
	io->changed[block] = io->version + 1;
}

/* Notes that an entry is about to change. dstb_map_io_changed() must follow. */
void dstb_map_io_touch(struct dstb_members *members, u32 extent)
{
	const struct dstb_geometry *geo = &members->set->map.geo;

	touch_block(members, dstb_entries_bytes(geo, extent) / BLOCK);
	touch_block(members, (dstb_entries_bytes(geo, extent + 1) - 1) / BLOCK);
}

/* Describes the changed map in the superblock. With @whole, any part of it may have changed. */
void dstb_map_io_changed(struct dstb_members *members, bool whole)
{
	const struct dstb_map *map = &members->set->map;
	u32 crc = members->super->map_crc, total = dstb_geometry_granules(&map->geo), i;
	struct dstb_map_io *io = &members->map_io;

	io->version++;
	if (whole)
		io->whole = io->version;
	for (i = 0; !whole && i < total; i++)
		if (is_changed_in(io, i, io->version))
			crc ^= dstb_map_crc_share(map, i);
	members->super->geo = map->geo;
	members->super->map_crc = whole ? dstb_map_crc(map) : crc ^ io->old_shares;
	io->old_shares = 0;
}

/* Like dstb_map_io_changed(), after the whole map has replaced @old. Often much is the same. */
void dstb_map_io_replaced(struct dstb_members *members, const struct dstb_map *old)
{
	const struct dstb_map *map = &members->set->map;
	struct dstb_map_io *io = &members->map_io;
	u32 bytes, at, i;

	io->version++;
	for (i = 0; i < dstb_geometry_granules(&map->geo); i++) {
		bytes = dstb_granule_bytes(&map->geo, i);
		at = i * DSTB_MAP_GRANULE;
		if (at + bytes > dstb_entries_bytes(&old->geo, old->geo.nr_extents) ||
		    memcmp(map->entries + at, old->entries + at, bytes))
			memset64(&io->changed[i * BLOCKS], io->version, BLOCKS);
	}
	members->super->geo = map->geo;
	members->super->map_crc = dstb_map_crc(map);
}

static bool has_latest(const struct dstb_node *node)
{
	return !memcmp(&node->disk.map.gen, &node->set->core->record.map_gen,
		       sizeof(struct dstb_gen));
}

static bool is_settled(const struct dstb_node *node)
{
	return !node->disk.map.unsure && has_latest(node);
}

/* Returns true if the disk of a node has never stored a map. */
static bool is_blank(const struct dstb_node *node)
{
	return !node->disk.map.gen.term && !has_latest(node);
}

static bool has_block(const struct dstb_node *node, u32 side, u32 block)
{
	const struct dstb_map_io *io = &dstb_members_of(node->set)->map_io;
	const struct dstb_node_map *disk = &node->disk.map;

	return max(io->changed[block], io->whole) <= disk->has[side] &&
	       !(disk->differs[side] && test_bit(block / BLOCKS, disk->differs[side]));
}

/* Finds the next write that a side needs, from @granule on. Returns false if there is none. */
static bool next_write(struct dstb_node *node, u32 side, u32 *granule, struct dstb_meta_io *mio)
{
	const struct dstb_map *map = &node->set->map;
	u32 total = dstb_geometry_granules(&map->geo), first, end;

	for (; *granule < total; ++*granule) {
		first = *granule * BLOCKS;
		end = first + DIV_ROUND_UP(dstb_granule_bytes(&map->geo, *granule), BLOCK);
		while (first < end && has_block(node, side, first))
			first++;
		if (first == end)
			continue;
		while (has_block(node, side, end - 1))
			end--;
		*mio = (struct dstb_meta_io) {
			.node = node, .op = REQ_OP_WRITE, .fua = true, .joining = true,
			.sector = dstb_geometry_map_sector(side, *granule) +
				  first % BLOCKS * BLOCK_SECTORS,
			.nr_sectors = (end - first) * BLOCK_SECTORS,
			.buf = map->entries + first * BLOCK,
		};
		++*granule;
		return true;
	}
	return false;
}

/* Plans writes to the @other side, and to the @named one. Returns true if any is needed. */
static bool plan_sides(struct dstb_node *node, bool other, bool named)
{
	struct dstb_side_write *sides = node->life->store.sides;
	struct dstb_meta_io mio;
	u32 granule, i;

	for (i = 0; i < 2; i++) {
		sides[i] = (struct dstb_side_write) {
			.side = node->disk.map.side ^ !i,
			.version = dstb_members_of(node->set)->map_io.version,
		};
		for (granule = 0; (i ? named : other) &&
		     next_write(node, sides[i].side, &granule, &mio);)
			sides[i].nr++;
	}
	return sides[0].nr || sides[1].nr;
}

/* Plans the writes that the latest record needs. Returns the side that its superblock names. */
u32 dstb_map_io_plan(struct dstb_node *node)
{
	node->life->store.map_gen = node->set->core->record.map_gen;
	/* A thin disk must give all metadata its space before data takes it. */
	plan_sides(node, !has_latest(node), is_blank(node));
	return node->disk.map.side ^ !has_latest(node);
}

/*
 * Plans to give both sides the latest map. The named side has it already, unless it is damaged.
 * Returns true if there is anything to write.
 */
bool dstb_map_io_plan_refresh(struct dstb_node *node)
{
	return is_settled(node) && plan_sides(node, true, true);
}

static void free_copies(struct dstb_side_write *write)
{
	u32 i;

	for (i = 0; write->copies && i < write->nr; i++)
		kfree(write->copies[i].buf);
	kfree(write->copies);
	write->copies = NULL;
}

static bool copy_side(struct dstb_node *node, struct dstb_side_write *write)
{
	struct dstb_meta_io *mio;
	u32 granule = 0, i;

	if (write->nr && write->nr <= MAX_COPIES)
		write->copies = kcalloc(write->nr, sizeof(*mio), GFP_STORE);
	for (i = 0; write->copies && i < write->nr; i++) {
		mio = &write->copies[i];
		if (next_write(node, write->side, &granule, mio))
			mio->buf = kmemdup(mio->buf, mio->nr_sectors << SECTOR_SHIFT, GFP_STORE);
		if (!mio->buf)
			free_copies(write);
	}
	return write->copies || !write->nr;
}

/* Copies the blocks of the planned writes. Returns true if the map may change from now on. */
bool dstb_map_io_copy(struct dstb_node *node)
{
	struct dstb_side_write *sides = node->life->store.sides;

	return copy_side(node, &sides[0]) && copy_side(node, &sides[1]);
}

static blk_status_t run_batch(struct dstb_node *node, struct dstb_meta_io *mios, u32 nr)
{
	blk_status_t status = BLK_STS_OK;

	dstb_meta_io_run(node->set, mios, nr);
	while (nr--)
		status = mios[nr].status ?: status;
	return status;
}

static blk_status_t write_from_map(struct dstb_node *node, u32 side)
{
	struct dstb_store *store = &node->life->store;
	blk_status_t status;
	u32 granule = 0, nr;

	do {
		for (nr = 0; nr < ARRAY_SIZE(store->mios); nr++)
			if (!next_write(node, side, &granule, &store->mios[nr]))
				break;
		status = run_batch(node, store->mios, nr);
	} while (nr && !status);
	return status;
}

static blk_status_t write_side(struct dstb_node *node, const struct dstb_side_write *write)
{
	struct dstb_node_map *disk = &node->disk.map;
	blk_status_t status = write->copies ? run_batch(node, write->copies, write->nr) :
					      write_from_map(node, write->side);

	if (status)
		return status;
	disk->has[write->side] = write->version;
	kfree(disk->differs[write->side]);
	disk->differs[write->side] = NULL;
	return BLK_STS_OK;
}

/* Carries out the planned writes, in the worker of the node. */
blk_status_t dstb_map_io_write(struct dstb_node *node)
{
	struct dstb_side_write *sides = node->life->store.sides;
	blk_status_t status = BLK_STS_OK;
	u32 i;

	for (i = 0; i < 2; i++) {
		if (sides[i].nr && !status)
			status = write_side(node, &sides[i]);
		free_copies(&sides[i]);
		sides[i].nr = 0;
	}
	return status;
}

/* Notes the result of a write of a record, after dstb_map_io_write() has succeeded. */
void dstb_map_io_stored(struct dstb_node *node, bool ok)
{
	const struct dstb_gen *gen = &node->life->store.map_gen;
	struct dstb_node_map *map = &node->disk.map;

	if (!memcmp(&map->gen, gen, sizeof(*gen)))
		return;
	/* A disk without any record has no side to protect. */
	map->unsure = !ok && map->gen.term;
	if (!ok)
		return;
	map->side ^= 1;
	map->gen = *gen;
}

static u32 map_bytes(const struct dstb_geometry *geo)
{
	return round_up(dstb_entries_bytes(geo, geo->nr_extents), BLOCK);
}

/**
 * dstb_map_io_reserve() - write the sectors that a larger map will need, on both sides
 * @node:	a node that is ready
 * @geo:	the shape of that map
 *
 * A thin disk then has room for them. A record that the last copy can't store would hold writes.
 *
 * Context: the volume's meta_wq.
 * Return: 0 or a negative errno.
 */
int dstb_map_io_reserve(struct dstb_node *node, const struct dstb_geometry *geo)
{
	struct dstb_members *members = dstb_members_of(node->set);
	u32 at = map_bytes(&node->set->map.geo), len, side;
	u64 sector;
	int err = 0;

	dstb_store_drain(node);
	/* An older map may be larger, except for that of an uninvolved node. */
	if (!is_settled(node) && data_race(!node->set->core->members[node->index].uninvolved))
		return 0;
	memset(members->super_bufs, 0, DSTB_MAP_GRANULE);
	for (; at < map_bytes(geo) && !err; at += len) {
		len = min(map_bytes(geo) - at, DSTB_MAP_GRANULE - at % DSTB_MAP_GRANULE);
		for (side = 0; side < 2 && !err; side++) {
			sector = dstb_geometry_map_sector(side, at / DSTB_MAP_GRANULE) +
				 (at % DSTB_MAP_GRANULE >> SECTOR_SHIFT);
			err = dstb_meta_io_one(node, REQ_OP_WRITE, sector,
					       len >> SECTOR_SHIFT, members->super_bufs);
		}
	}
	return err;
}

void dstb_map_io_init(struct dstb_members *members)
{
	struct dstb_map_io *io = &members->map_io;

	io->version = 1;
	io->whole = 1;
}

/* The second step after dstb_map_io_init(), once the volume has its map. */
int dstb_map_io_track(struct dstb_members *members)
{
	struct dstb_map_io *io = &members->map_io;

	dstb_map_prepare(&members->set->map);
	io->changed = kvcalloc(dstb_geometry_max_granules(&members->set->map.geo) * BLOCKS,
			       sizeof(*io->changed), GFP_KERNEL);
	return io->changed ? 0 : -ENOMEM;
}

void dstb_map_io_exit(struct dstb_members *members)
{
	kvfree(members->map_io.changed);
}
