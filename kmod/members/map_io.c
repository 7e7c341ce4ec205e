// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes the extent map. Each disk has two sides, each for a whole map. Its superblock
 * names one of them, and has the checksum.
 *
 * A record with a new map goes to a disk in two steps: the map to the other side, and then the
 * superblock. So a crash leaves the old record or the new one. A second later, both sides get the
 * latest map, and a reader tries both. So a sector that goes bad later loses nothing.
 *
 * Only the granules that a side lacks are written. After a reconnect, these are all of them. All
 * writes run in the context of dstb_commit().
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "members/area.h"
#include "members/members.h"

#define BATCH		64U	/* granules in flight */

/**
 * dstb_map_alloc() - allocate zeroed entries for a map, in whole granules
 * @geo:	its shape
 *
 * Context: process, may sleep.
 * Return: the memory, to be freed with vfree(); or NULL.
 */
void *dstb_map_alloc(const struct dstb_geometry *geo)
{
	return vzalloc(dstb_geometry_granules(geo) * DSTB_MAP_GRANULE);
}

static struct dstb_meta_io granule_io(struct dstb_node *node, const struct dstb_map *map, u32 side,
				      u32 granule)
{
	u32 left = dstb_entries_bytes(&map->geo, map->geo.nr_extents) - granule * DSTB_MAP_GRANULE;

	return (struct dstb_meta_io) {
		.node = node, .sector = dstb_geometry_map_sector(side, granule),
		.nr_sectors = round_up(min(left, DSTB_MAP_GRANULE), BLOCK) >> SECTOR_SHIFT,
		.buf = map->entries + granule * DSTB_MAP_GRANULE,
	};
}

/* ---- reading ---- */

static void read_granules(struct dstb_node *node, const struct dstb_map *map, u32 side, u32 first,
			  struct dstb_meta_io *mios, u32 nr)
{
	u32 i;

	for (i = 0; i < nr; i++) {
		mios[i] = granule_io(node, map, side, first + i);
		mios[i].op = REQ_OP_READ;
		mios[i].always = true;
	}
	dstb_meta_io_run(node->set, mios, nr);
}

/* Reads one side. A granule that can't be read comes from the other one. */
static int read_side(struct dstb_node *node, const struct dstb_map *map, u32 side)
{
	struct dstb_meta_io *mios __free(kfree) = kcalloc(BATCH, sizeof(*mios), GFP_KERNEL);
	u32 total = dstb_geometry_granules(&map->geo), first, nr, i;

	for (first = 0; mios && first < total; first += nr) {
		nr = min(total - first, BATCH);
		read_granules(node, map, side, first, mios, nr);
		for (i = 0; i < nr; i++) {
			if (mios[i].status && mios[i].status != BLK_STS_TRANSPORT)
				read_granules(node, map, !side, first + i, &mios[i], 1);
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
 * @node:	the node, open
 * @super:	a superblock with the same map
 * @side:	the side that its own superblock names
 * @map:	has the shape of that superblock, and memory from dstb_map_alloc(). Gets the rest
 * @why:	gets a description of the error
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_map_read(struct dstb_node *node, const struct dstb_super *super, u32 side,
		  struct dstb_map *map, const char **why)
{
	int err = 0;
	u32 i;

	for (i = 0; i < 2 && err != -ENOLINK && err != -ENOMEM; i++) {
		err = read_side(node, map, side ^ i);
		*why = err ? "it can't be read" : "bad crc";
		if (!err && dstb_map_crc(map) == super->map_crc)
			return decode(super, map, why);
	}
	return err ?: -EUCLEAN;
}

/* Notes what the superblock of a node says, after both of its places have got it. */
void dstb_map_io_found(struct dstb_node *node, const struct dstb_super *super)
{
	node->disk.map = (struct dstb_node_map) { .side = 1 };
	if (!super)
		return;
	node->disk.map.gen = super->label.record.map_gen;
	node->disk.map.side = super->map_side;
}

/* ---- writing ---- */

/* Notes that an entry is about to change. dstb_map_io_changed() must follow. */
void dstb_map_io_touch(struct dstb_members *members, u32 extent)
{
	const struct dstb_geometry *geo = &members->set->map.geo;
	struct dstb_map_io *io = &members->map_io;

	io->changed[dstb_entries_bytes(geo, extent) / DSTB_MAP_GRANULE] = io->version + 1;
	io->changed[(dstb_entries_bytes(geo, extent + 1) - 1) / DSTB_MAP_GRANULE] = io->version + 1;
}

/* Describes the changed map in the superblock. With @whole, any part of it may have changed. */
void dstb_map_io_changed(struct dstb_members *members, bool whole)
{
	members->map_io.version++;
	if (whole)
		members->map_io.whole = members->map_io.version;
	members->super->geo = members->set->map.geo;
	members->super->map_crc = dstb_map_crc(&members->set->map);
}

static bool has_latest(const struct dstb_node *node)
{
	return !memcmp(&node->disk.map.gen, &node->set->core->record.map_gen,
		       sizeof(struct dstb_gen));
}

/* Returns the side that the next superblock of a node names. */
u32 dstb_map_io_next_side(const struct dstb_node *node)
{
	return node->disk.map.side ^ !has_latest(node);
}

/* Writes the first @nr granules of the batch. A failure goes to the entry of its node in @nodes. */
static void run_batch(struct dstb_members *members, u32 nr, struct dstb_meta_io *nodes)
{
	struct dstb_meta_io *mio = members->map_io.mios;

	dstb_meta_io_run(members->set, mio, nr);
	for (; nr--; mio++) {
		while (nodes->node != mio->node)
			nodes++;
		nodes->status = nodes->status ?: mio->status;
	}
}

/* Brings a side of some nodes up to date: the @other one, or the one that the superblock names. */
static void write_sides(struct dstb_members *members, struct dstb_meta_io *nodes, u32 nr_nodes,
			bool (*wanted)(const struct dstb_node *node), bool other)
{
	const struct dstb_map *map = &members->set->map;
	struct dstb_map_io *io = &members->map_io;
	struct dstb_meta_io *to;
	u32 nr = 0, side, i;

	for (to = nodes; to < nodes + nr_nodes; to++) {
		side = to->node->disk.map.side ^ other;
		for (i = 0; i < dstb_geometry_granules(&map->geo); i++) {
			if (to->status || !wanted(to->node))
				break;
			if (max(io->changed[i], io->whole) <= to->node->disk.map.has[side])
				continue;
			io->mios[nr] = granule_io(to->node, map, side, i);
			io->mios[nr].op = REQ_OP_WRITE;
			io->mios[nr].fua = true;
			io->mios[nr++].joining = true;
			if (nr == BATCH)
				run_batch(members, nr, nodes);
			nr %= BATCH;
		}
	}
	run_batch(members, nr, nodes);
	for (to = nodes; to < nodes + nr_nodes; to++)
		if (!to->status && wanted(to->node))
			to->node->disk.map.has[to->node->disk.map.side ^ other] = io->version;
}

static bool lacks_latest(const struct dstb_node *node)
{
	return !has_latest(node);
}

static bool is_blank(const struct dstb_node *node)
{
	return !node->disk.map.gen.term && !has_latest(node);
}

/*
 * Writes the latest map to those nodes in @mios that lack it. Skips entries whose status is an
 * error. The others get their status.
 */
void dstb_map_io_write(struct dstb_members *members, struct dstb_meta_io *mios, u32 nr)
{
	write_sides(members, mios, nr, lacks_latest, true);
	/* A thin disk must give both sides their space before data takes it. */
	write_sides(members, mios, nr, is_blank, false);
}

/* Notes the result of a write of the latest record, after dstb_map_io_write() has succeeded. */
void dstb_map_io_stored(struct dstb_node *node, bool ok)
{
	struct dstb_node_map *map = &node->disk.map;

	if (has_latest(node))
		return;
	/* A disk without any record has no side to protect. */
	map->unsure = !ok && map->gen.term;
	if (!ok)
		return;
	map->side ^= 1;
	map->gen = node->set->core->record.map_gen;
}

static bool is_settled(const struct dstb_node *node)
{
	return !node->disk.map.unsure && has_latest(node);
}

/*
 * Gives both sides the latest map. The named side has it already, unless it is damaged. A failure
 * changes nothing: the next record tries again.
 */
void dstb_map_io_refresh(void *arg)
{
	struct dstb_members *members = arg;
	struct dstb_node_set *set = members->set;
	u32 nr = 0, i;

	for (i = 0; i < set->nr_nodes && !READ_ONCE(set->client.dead); i++)
		if (READ_ONCE(set->nodes[i]->ready))
			set->mios[nr++] = (struct dstb_meta_io) { .node = set->nodes[i] };
	write_sides(members, set->mios, nr, is_settled, true);
	write_sides(members, set->mios, nr, is_settled, false);
}

static u32 map_bytes(const struct dstb_geometry *geo)
{
	return round_up(dstb_entries_bytes(geo, geo->nr_extents), BLOCK);
}

/**
 * dstb_map_io_reserve() - write the sectors that a larger map will need, on both sides
 * @node:	a node
 * @geo:	the shape of that map
 *
 * A thin disk then has room for them. A record that the last copy can't store would hold writes.
 *
 * Context: the volume's meta_wq.
 * Return: 0 or a negative errno. A node that is away is left out.
 */
int dstb_map_io_reserve(struct dstb_node *node, const struct dstb_geometry *geo)
{
	struct dstb_members *members = dstb_members_of(node->set);
	u32 at = map_bytes(&node->set->map.geo), len, side;
	u64 sector;
	int err = 0;

	if (!READ_ONCE(node->ready) || !is_settled(node))
		return 0;
	memset(members->super_bufs, 0, DSTB_MAP_GRANULE);
	for (; at < map_bytes(geo) && !err; at += len) {
		len = min(map_bytes(geo) - at, DSTB_MAP_GRANULE - at % DSTB_MAP_GRANULE);
		for (side = 0; side < 2 && !err; side++) {
			sector = dstb_geometry_map_sector(side, at / DSTB_MAP_GRANULE) +
				 (at % DSTB_MAP_GRANULE >> SECTOR_SHIFT);
			err = dstb_meta_io_one(node, REQ_OP_WRITE, false, sector,
					       len >> SECTOR_SHIFT, members->super_bufs);
		}
	}
	return err;
}

/* Call dstb_map_io_exit() also after a failure. */
int dstb_map_io_init(struct dstb_members *members)
{
	struct dstb_map_io *io = &members->map_io;

	io->version = 1;
	io->whole = 1;
	dstb_meta_work_init(&io->work, &members->set->meta_wq, dstb_map_io_refresh, members);
	io->mios = kcalloc(BATCH, sizeof(*io->mios), GFP_KERNEL);
	return io->mios ? 0 : -ENOMEM;
}

/* Goes on with that when the volume has its map. */
int dstb_map_io_track(struct dstb_members *members)
{
	struct dstb_map_io *io = &members->map_io;

	io->changed = kvcalloc(dstb_geometry_max_granules(&members->set->map.geo),
			       sizeof(*io->changed), GFP_KERNEL);
	return io->changed ? 0 : -ENOMEM;
}

void dstb_map_io_exit(struct dstb_members *members)
{
	kvfree(members->map_io.changed);
	kfree(members->map_io.mios);
}
