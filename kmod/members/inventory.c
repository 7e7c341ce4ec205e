// SPDX-License-Identifier: GPL-2.0
/*
 * The map says which pieces are written on the current copies. A stale copy may never have got
 * them: a new disk, or one that has missed a first write. Its slot then has whatever the disk had.
 * So it has in a lost sector that was written again without it. A rescue must not serve that.
 *
 * Such a disk stores the latest records long before it has their data. So it first stores an
 * inventory of its own, which then follows its resync. An inventory may lag, but never leads.
 */
#include <linux/delay.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "members/area.h"
#include "members/inventory.h"

#define PROGRESS	(5 * HZ)	/* between two searches for what a resync has brought */
#define SEARCH		262144U		/* extents in one search. Requests may wait for it */
#define MAP_TRIES	5		/* a second apart */
#define BATCH		(DSTB_SUPER_BUF_SECTORS / BLOCK_SECTORS)
#define WORDS		DST_DISK_BITS_WORDS
#define LOST_SECTORS	(DST_DISK_INVENTORY_LOST * BLOCK_SECTORS)	/* for the lost ones */

static_assert(LOST_SECTORS * WORDS / 2 >= DST_DISK_MAX_LOST);

static struct dstb_inventory *alloc(u32 nr_extents)
{
	struct dstb_inventory *inventory;

	inventory = kvzalloc(struct_size(inventory, pieces, nr_extents), GFP_KERNEL);
	if (inventory)
		inventory->nr = nr_extents;
	return inventory;
}

/* Returns the extent whose pieces are in the low half of a word of the inventory's sectors. */
static u32 extent_at(u32 sector, u32 word)
{
	return 2 * ((sector - LOST_SECTORS) * WORDS + word);
}

static u32 block_of(u32 extent)
{
	return DST_DISK_INVENTORY_LOST + extent / DST_DISK_INVENTORY_EXTENTS;
}

static u32 number_of(const struct dstb_geometry *geo, u32 sector)
{
	return dstb_geometry_inventory_sector(geo) - DST_DISK_BITMAP_SECTOR + sector;
}

/* ---- reading ---- */

static void limit_pieces(struct dstb_inventory *inventory, u32 extent, u32 pieces)
{
	if (extent < inventory->nr)
		inventory->pieces[extent] &= pieces;
}

/* Without room in the list, the whole piece does not count. */
static void add_lost(struct dstb_inventory *inventory, const struct dstb_geometry *geo, u64 first,
		     u64 sectors)
{
	struct dstb_super_lost *lost = inventory->lost;

	if (!sectors || first >= dstb_address_end(geo) || first % DST_DISK_LOST_SECTORS)
		return;
	while (lost < inventory->lost + inventory->nr_lost && lost->first != first)
		lost++;
	if (lost == inventory->lost + DST_DISK_MAX_LOST) {
		limit_pieces(inventory, first >> geo->shift, ~BIT(dstb_piece_of(geo, first)));
		return;
	}
	inventory->nr_lost += lost == inventory->lost + inventory->nr_lost;
	lost->first = first;
	lost->sectors |= sectors;
}

/* How far the stored list of lost sectors could be read. Its pairs are at its start. */
enum list_state { LIST_GOES_ON, LIST_ENDED, LIST_DAMAGED };

static void apply_list(struct dstb_inventory *inventory, const struct dstb_geometry *geo,
		       const struct dst_disk_bits *disk, u32 sector, enum list_state *list)
{
	u64 words[WORDS] = {};
	bool valid = dstb_disk_bits_decode(disk, number_of(geo, sector), words);
	u32 i;

	for (i = 0; i < WORDS; i += 2)
		add_lost(inventory, geo, words[i], words[i + 1]);
	if (*list == LIST_GOES_ON && !words[WORDS - 1])
		*list = valid ? LIST_ENDED : LIST_DAMAGED;
}

/*
 * Takes away what a sector of the stored inventory does not list. A damaged one lists nothing. Nor
 * does a word whose extents lack sectors that are no longer known.
 */
static void apply_pieces(struct dstb_inventory *inventory, const struct dstb_geometry *geo,
			 const struct dst_disk_bits *disk, u32 sector, enum list_state list)
{
	u64 words[WORDS] = {}, unknown = ~0ULL;
	u32 i;

	if (dstb_disk_bits_decode(disk, number_of(geo, sector), words))
		unknown = dstb_inventory_unknown(disk, list != LIST_DAMAGED);
	inventory->damaged |= unknown && extent_at(sector, 0) < inventory->nr;
	for (i = 0; i < WORDS; i++) {
		if (unknown & BIT_ULL(i))
			words[i] = 0;
		limit_pieces(inventory, extent_at(sector, i), lower_32_bits(words[i]));
		limit_pieces(inventory, extent_at(sector, i) + 1, upper_32_bits(words[i]));
	}
}

/* Reads sectors of the inventory. Those that can't be read get zeroes, which are not valid. */
static int read_stored(struct dstb_node *node, u32 sector, u32 nr, struct dst_disk_bits *area)
{
	int err = dstb_meta_io_disk(node->ep, REQ_OP_READ, sector, nr, area);
	u32 i;

	if (!err || err == -ENOLINK || err == -ENOMEM)
		return err;
	for (i = 0; i < nr; i += BLOCK_SECTORS) {
		err = dstb_meta_io_disk(node->ep, REQ_OP_READ, sector + i, BLOCK_SECTORS,
					area + i);
		if (err == -ENOLINK || err == -ENOMEM)
			return err;
		if (err)
			memset(area + i, 0, BLOCK_SECTORS * sizeof(*area));
	}
	return 0;
}

static int apply_stored(struct dstb_inventory *inventory, struct dstb_node *node,
			const struct dstb_geometry *geo)
{
	struct dst_disk_bits *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 total = (block_of(geo->nr_extents - 1) + 1) * BLOCK_SECTORS, first, nr, i;
	enum list_state list = LIST_GOES_ON;
	int err = area ? 0 : -ENOMEM;

	for (first = 0; first < total && !err; first += nr) {
		nr = min(total - first, AREA_SECTORS);
		err = read_stored(node, dstb_geometry_inventory_sector(geo) + first, nr, area);
		for (i = 0; i < nr && !err; i++)
			if (first + i < LOST_SECTORS)
				apply_list(inventory, geo, &area[i], first + i, &list);
			else
				apply_pieces(inventory, geo, &area[i], first + i, list);
	}
	return err;
}

/* A disk that was rolled back may have had an extent in another slot. */
static bool has_same_slot(struct dstb_node *node, u32 extent, u32 slot)
{
	struct dstb_extent entry;
	u32 k;

	guard(spinlock_irq)(&node->set->lock); /* a command may replace the map */
	if (extent >= node->set->map.geo.nr_extents)
		return false;
	dstb_map_get(&node->set->map, extent, &entry);
	k = dstb_extent_find(&entry, node->index);
	return k < entry.nr && dstb_slot_index(entry.slots[k]) == dstb_slot_index(slot);
}

/* A disk that has just returned may fail for a moment. It would count as damaged for good. */
static int read_own_map(struct dstb_node *node, const struct dstb_super *theirs,
			struct dstb_map *own)
{
	const char *why;
	u32 tries;
	int err;

	for (tries = 1;; tries++) {
		err = dstb_map_read(node->ep, theirs, theirs->map_side, own, &why);
		if (!err || err == -EUCLEAN || err == -ENOLINK || err == -ENOMEM ||
		    tries == MAP_TRIES)
			return err;
		msleep(MSEC_PER_SEC);
	}
}

/* Takes away what is unwritten by the map of the disk itself. */
static int apply_map(struct dstb_inventory *inventory, struct dstb_node *node,
		     const struct dstb_super *theirs)
{
	struct dstb_map *own __free(kvfree) = kvzalloc(sizeof(*own), GFP_KERNEL);
	struct dstb_extent entry;
	u32 extent, k;
	int err;

	if (!own)
		return -ENOMEM;
	own->geo = theirs->geo;
	own->entries = dstb_map_alloc(&own->geo);
	err = own->entries ? read_own_map(node, theirs, own) : -ENOMEM;
	for (extent = 0; !err && extent < inventory->nr; extent++) {
		dstb_map_get(own, extent, &entry);
		k = dstb_extent_find(&entry, theirs->index);
		if (k == entry.nr ||
		    (entry.written && !has_same_slot(node, extent, entry.slots[k])))
			entry.written = 0;
		limit_pieces(inventory, extent, entry.written);
		cond_resched();
	}
	vfree(own->entries);
	return err;
}

/**
 * dstb_inventory_read() - find out what a disk has, from its own metadata
 * @node:	the node, open. It is down, or the volume is being assembled
 * @theirs:	its superblock
 * @result:	gets the inventory, to be freed with kvfree(); NULL after an error
 *
 * Context: process, may sleep; not on the meta_wq.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_inventory_read(struct dstb_node *node, const struct dstb_super *theirs,
			struct dstb_inventory **result)
{
	struct dstb_inventory *inventory __free(kvfree) = alloc(theirs->geo.nr_extents);
	int err;
	u32 i;

	*result = NULL;
	if (!inventory)
		return -ENOMEM;
	if (theirs->inventory || !theirs->nodes[theirs->index].blank)
		memset32(inventory->pieces, ~0U, inventory->nr);
	for (i = 0; i < theirs->nr_lost; i++)
		add_lost(inventory, &theirs->geo, theirs->lost[i].first, theirs->lost[i].sectors);
	err = apply_map(inventory, node, theirs);
	if (err != -ENOLINK && err != -ENOMEM && theirs->inventory)
		err = apply_stored(inventory, node, &theirs->geo);
	if (err == -ENOLINK || err == -ENOMEM)
		return err;
	if (err) {
		memset32(inventory->pieces, 0, inventory->nr);
		inventory->damaged = true;
	}
	*result = no_free_ptr(inventory);
	return 0;
}

/*
 * A whole disk has no inventory but its map. If that is damaged, it still has the pieces in which
 * it has missed nothing. Call this when its link has come up, on the meta_wq.
 */
void dstb_inventory_mend(struct dstb_node *node, const struct dstb_super *theirs)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	struct dstb_inventory *inventory = node->sync.inventory;
	const struct dstb_map *map = &node->set->map;
	u32 extent, left;

	if (!inventory || !inventory->damaged || theirs->inventory || READ_ONCE(node->sync.blank))
		return;
	scoped_guard(spinlock_irq, &node->set->lock)
		if (node->set->core->members[node->index].doubt == DSTB_DOUBT_INVALID)
			return;
	for (extent = 0; extent < min(inventory->nr, map->geo.nr_extents); extent++) {
		left = dstb_map_holds(map, extent, node->index) ? dstb_map_written(map, extent) : 0;
		for (; left; left &= left - 1)
			if (!test_bit(dstb_piece_region(wi, extent, __ffs(left)), wi->bits))
				inventory->pieces[extent] |= BIT(__ffs(left));
		cond_resched();
	}
}

/* Gives a node an inventory, or NULL, and frees its old one. On the meta_wq, or in an assembly. */
void dstb_inventory_set(struct dstb_node *node, struct dstb_inventory *inventory)
{
	scoped_guard(spinlock_irq, &node->set->lock)
		swap(node->sync.inventory, inventory);
	kvfree(inventory);
}

/* ---- questions. They need the lock of the node set, or run on the meta_wq ---- */

static bool is_in_resync(const struct dstb_node *node)
{
	return dstb_node_takes_resync(node);
}

/* Returns true if a resync that is under way has brought the region of @address, or needs not. */
bool dstb_inventory_is_current(const struct dstb_node *node, u64 address)
{
	return is_in_resync(node) &&
	       !test_bit(address >> dstb_members_of(node->set)->wi->shift, node->sync.lacks);
}

/* Returns the written pieces of an extent in which the slot of a node has data of the volume. */
u32 dstb_inventory_pieces(const struct dstb_node *node, u32 extent)
{
	const struct dstb_inventory *inventory = node->sync.inventory;
	const struct dstb_map *map = &node->set->map;
	u32 written = dstb_map_written(map, extent), pieces = 0, left;

	if (!inventory)
		pieces = READ_ONCE(node->sync.blank) ? 0 : written;
	else if (extent < inventory->nr)
		pieces = READ_ONCE(inventory->pieces[extent]) & written;
	for (left = written & ~pieces; left; left &= left - 1)
		if (dstb_inventory_is_current(node,
					      dstb_piece_address(&map->geo, extent, __ffs(left))))
			pieces |= BIT(__ffs(left));
	return pieces;
}

/* For struct dstb_node_set_ops. The inventory may lag, so the resync must lack the pieces, too. */
bool dstb_inventory_never_got(const struct dstb_node *node, u32 extent, u32 pieces)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	u64 address;

	if (!READ_ONCE(node->sync.blank) || !node->sync.inventory ||
	    dstb_inventory_pieces(node, extent) & pieces)
		return false;
	for (; pieces && node->sync.lacks; pieces &= pieces - 1) {
		address = dstb_piece_address(&node->set->map.geo, extent, __ffs(pieces));
		if (!test_bit(dstb_write_intent_region(wi, address), node->sync.lacks))
			return false;
	}
	return true;
}

/* ---- writing. All of this runs in the context of dstb_commit() ---- */

static u64 word_at(const struct dstb_inventory *inventory, u32 sector, u32 word)
{
	u32 i = (sector * WORDS + word) / 2;

	if (sector < LOST_SECTORS && i >= inventory->nr_lost)
		return 0;
	if (sector < LOST_SECTORS)
		return word % 2 ? inventory->lost[i].sectors : inventory->lost[i].first;
	i = extent_at(sector, word);
	return (i < inventory->nr ? inventory->pieces[i] : 0) |
	       (u64)(i + 1 < inventory->nr ? inventory->pieces[i + 1] : 0) << 32;
}

static u64 stamp_of(const struct dstb_inventory *inventory, const struct dstb_geometry *geo,
		    u32 sector)
{
	u64 stamp = inventory->damaged ? DST_DISK_INVENTORY_DAMAGED : 0, offset;
	u32 i;

	for (i = 0; i < inventory->nr_lost; i++) {
		offset = (inventory->lost[i].first >> geo->shift) - extent_at(sector, 0);
		if (offset < 2 * WORDS)
			stamp |= BIT_ULL(offset / 2);
	}
	return stamp;
}

static void encode(struct dst_disk_bits *disk, const struct dstb_inventory *inventory,
		   const struct dstb_geometry *geo, u32 sector)
{
	u64 stamp = inventory && sector >= LOST_SECTORS ? stamp_of(inventory, geo, sector) : 0;
	u64 words[WORDS];
	u32 i;

	for (i = 0; i < WORDS; i++)
		words[i] = inventory ? word_at(inventory, sector, i) : 0;
	dstb_disk_bits_encode(disk, number_of(geo, sector), stamp, words);
}

/* Writes the blocks from @first to @last durably to the nodes of @mios, until one of them fails. */
static blk_status_t store_all(struct dstb_meta_io *mios, u32 nr,
			      const struct dstb_inventory *inventory, u32 first, u32 last)
{
	struct dstb_node_set *set = mios->node->set;
	struct dst_disk_bits *buf = dstb_members_of(set)->super_bufs;
	struct dstb_meta_io mio = { .op = REQ_OP_WRITE, .fua = true, .joining = true, .buf = buf };
	u32 i;

	for (; first <= last && !mio.status; first += BATCH) {
		mio.sector = dstb_geometry_inventory_sector(&set->map.geo) + first * BLOCK_SECTORS;
		mio.nr_sectors = min(last + 1 - first, BATCH) * BLOCK_SECTORS;
		for (i = 0; i < mio.nr_sectors; i++)
			encode(&buf[i], inventory, &set->map.geo, first * BLOCK_SECTORS + i);
		for (i = 0; i < nr; i++) {
			mio.node = mios[i].node;
			mios[i] = mio;
		}
		dstb_meta_io_run(set, mios, nr);
		for (i = 0; i < nr; i++)
			mio.status = mio.status ?: mios[i].status;
	}
	return mio.status;
}

/* A failure leaves an inventory that lags. */
static blk_status_t store(struct dstb_node *node, const struct dstb_inventory *inventory, u32 first,
			  u32 last)
{
	struct dstb_meta_io mio = { .node = node };

	return store_all(&mio, 1, inventory, first, last);
}

/* Like dstb_inventory_reserve(), at once for all new disks in @mios whose status is no error. */
void dstb_inventory_reserve_new(const struct dstb_meta_io *mios, u32 nr)
{
	struct dstb_meta_io *new __free(kfree) = NULL;
	struct dstb_node *node;
	u32 nr_new = 0, i;

	for (i = 0; i < nr; i++) {
		node = mios[i].node;
		if (mios[i].status || node->config.witness || node->sync.inventory ||
		    !dstb_map_io_is_blank(node))
			continue;
		new = new ?: kcalloc(nr, sizeof(*new), GFP_NOIO);
		if (new)
			new[nr_new++].node = node;
	}
	if (nr_new)
		store_all(new, nr_new, NULL, 0, block_of(new->node->set->map.geo.nr_extents - 1));
}

/**
 * dstb_inventory_reserve() - write the sectors that the inventory of a larger volume will need
 * @node:	a node
 * @nr:		the new number of extents
 *
 * A thin disk then has room for them. It needs an inventory just when it has run full.
 *
 * Context: that of dstb_commit().
 * Return: 0 or a negative errno.
 */
int dstb_inventory_reserve(struct dstb_node *node, u32 nr)
{
	u32 first = block_of(node->set->map.geo.nr_extents - 1) + 1;

	if (node->config.witness)
		return 0;
	return blk_status_to_errno(store(node, NULL, first, block_of(nr - 1)));
}

/* A node without an inventory is new, or has just had all data. An old one may be too short. */
static void renew(struct dstb_node *node)
{
	const struct dstb_super *super = dstb_members_of(node->set)->super;
	const struct dstb_inventory *old = node->sync.inventory;
	struct dstb_inventory *new = alloc(node->set->map.geo.nr_extents);
	u32 i;

	if (!new)
		return;
	/* What a resync has brought may not be durable yet. */
	for (i = 0; i < min(new->nr, old ? old->nr : U32_MAX); i++)
		new->pieces[i] = old ? old->pieces[i] : dstb_inventory_pieces(node, i);
	new->damaged = old && old->damaged;
	new->nr_lost = old ? old->nr_lost : super->nr_lost;
	memcpy(new->lost, old ? old->lost : super->lost, sizeof(new->lost));
	dstb_inventory_set(node, new);
}

/* A trailing disk has all data when it stores the record that says so, long before its receipt. */
static bool is_whole_by_record(const struct dstb_node *node)
{
	u8 flags = node->set->core->record.entries[node->index].flags;

	return dstb_node_in_sync(node) ||
	       (is_in_resync(node) && !(flags & DST_DISK_NODE_INCONSISTENT));
}

static void keep(struct dstb_node *node)
{
	u32 nr = node->set->map.geo.nr_extents;
	struct dstb_inventory *inventory = node->sync.inventory;

	if (is_whole_by_record(node)) {
		if (inventory)
			dstb_inventory_set(node, NULL);
		return;
	}
	if (!inventory || inventory->nr != nr)
		renew(node);
	inventory = node->sync.inventory;
	if (!inventory || inventory->stored)
		return;
	inventory->failure = store(node, inventory, 0, block_of(nr - 1));
	inventory->stored = !inventory->failure;
}

/*
 * Returns the error for which a node must not get a record: with a later map and no inventory, its
 * disk would claim data that it never got. An heir gets it anyway, because requests wait for it.
 */
blk_status_t dstb_inventory_failure(const struct dstb_node *node)
{
	if (!node->sync.inventory || dstb_node_is_heir(node))
		return BLK_STS_OK;
	return node->sync.inventory->failure;
}

/* Gives each node that is up and not whole an inventory on its disk, before it gets a record. */
void dstb_inventory_keep(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	u32 i;

	for (i = 0; i < set->nr_data && !READ_ONCE(set->client.dead); i++) {
		if (dstb_node_is_up(set->nodes[i]))
			keep(set->nodes[i]);
		if (set->started && set->nodes[i]->sync.inventory && is_in_resync(set->nodes[i]))
			dstb_meta_later(&members->inventory_work, PROGRESS);
	}
}

/* Forgets the lost sectors whose region has the data of the volume now. Returns true if any. */
static bool forget_lost(struct dstb_node *node)
{
	struct dstb_inventory *inventory = node->sync.inventory;
	u64 end = dstb_address_end(&node->set->map.geo);
	u32 nr = 0, i;

	guard(spinlock_irq)(&node->set->lock);
	for (i = 0; i < inventory->nr_lost; i++)
		if (inventory->lost[i].first < end &&
		    !dstb_inventory_is_current(node, inventory->lost[i].first))
			inventory->lost[nr++] = inventory->lost[i];
	swap(inventory->nr_lost, nr);
	return inventory->nr_lost != nr;
}

/* Returns true if the node has got nothing of an extent. That is quicker than to ask for pieces. */
static bool lacks_all(const struct dstb_node *node, u32 extent)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	u32 end = dstb_extent_region(wi, extent + 1);

	return find_next_zero_bit(node->sync.lacks, end, dstb_extent_region(wi, extent)) == end;
}

/* The data must be durable before the inventory on the disk lists it. */
static void note_progress(struct dstb_node *node)
{
	struct dstb_inventory *inventory = node->sync.inventory;
	u32 end = min(inventory->next + SEARCH, inventory->nr), first = end, last = 0, pieces, i;
	DECLARE_BITMAP(one, DSTB_MAX_NODES) = {};
	bool lost = forget_lost(node);

	for (i = inventory->next; i < end; i++) {
		pieces = lacks_all(node, i) ? inventory->pieces[i] : dstb_inventory_pieces(node, i);
		if (pieces == inventory->pieces[i])
			continue;
		WRITE_ONCE(inventory->pieces[i], pieces);
		first = min(first, i);
		last = i;
	}
	inventory->next = end % inventory->nr;
	__set_bit(node->index, one);
	if ((!lost && first == end) ||
	    !dstb_write_intent_flush(dstb_members_of(node->set)->wi, one) || !is_in_resync(node))
		return;
	if (lost)
		store(node, inventory, 0, DST_DISK_INVENTORY_LOST - 1);
	if (first < end)
		store(node, inventory, block_of(first), block_of(last));
}

/* Stores what the resyncs have brought. On the meta_wq, or while the volume is stopped. */
void dstb_inventory_work_fn(void *arg)
{
	struct dstb_members *members = arg;
	struct dstb_node *node;
	u32 i;

	dstb_inventory_keep(members);
	for (i = 0; i < members->set->nr_data && !READ_ONCE(members->set->client.dead); i++) {
		node = members->set->nodes[i];
		if (node->sync.inventory && is_in_resync(node) &&
		    node->sync.inventory->nr == members->set->map.geo.nr_extents)
			note_progress(node);
	}
}
