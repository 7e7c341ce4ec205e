// SPDX-License-Identifier: GPL-2.0
/*
 * Changes the size of a running volume, and gives enlarged disks more slots. No data moves.
 *
 * The command first measures the disks, and lets the policy place the new extents. In a freeze
 * (change.c), it takes three steps:
 *
 * 1. It zeroes the last extents beyond the old end, and writes the larger bitmap to the nodes in
 *    service.
 * 2. It commits the new map.
 * 3. It changes the size of the block device.
 *
 * After a crash before step 2 the volume has its old size, and ignores the additional bits. After a
 * later crash it has the new size. The new extents are unwritten, so they need no bits.
 *
 * An outdated node gets the map and the bitmap when it joins, as after any other change.
 */
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "regions/erasures.h"
#include "volume/volume.h"

#define NR_BITMAPS	6	/* those of struct dstb_write_intent: swap_bitmaps() */

struct resize {
	struct dstb_change c;
	u64 capacity;				/* that the operator wants, or 0 */
	bool shrink;				/* it may be less than now */
	bool fit;				/* the caller gives all disks the right size */
	u32 nr_regions;				/* at the new size */
	unsigned long *bitmaps[NR_BITMAPS];	/* new ones; after swap_bitmaps(), the old ones */
	atomic64_t *pieces;			/* likewise */
	struct dstb_stripes stripes;		/* likewise */
	unsigned long *lacks[DSTB_MAX_NODES];	/* likewise */
	u64 sizes[DSTB_MAX_NODES];		/* of the data areas */
	struct dstb_sums_resize sums;
};

/* ---- preparing ---- */

static bool is_given_up(const struct dstb_node *node)
{
	return dstb_cond_is_given_up(dstb_node_cond(node));
}

/*
 * Returns true if the size may change although this node is not in sync. A node that is away can't
 * be measured, so it needs z->fit. No request may wait for the node, or be in its backlog.
 */
static bool may_be_outdated(const struct resize *z, const struct dstb_node *node)
{
	if (dstb_node_is_last_holder(node) ||
	    (dstb_node_is_up(node) && dstb_node_is_write_behind(node)))
		return false;
	return dstb_node_takes_resync(node) || (z->fit && is_given_up(node));
}

/*
 * Each new extent needs a copy in sync, wherever the policy places it. A resize to the present size
 * is exempt. It only gives enlarged disks more slots, which may be needed to rebuild the copies of
 * a missing node.
 */
static int check_nodes(const struct resize *z, bool may_write_behind)
{
	struct dstb_errmsg *errmsg = z->c.errmsg;
	const struct dstb_volume *vol = z->c.vol;
	u32 outdated = 0, i;

	if (READ_ONCE(vol->set.quiesced))
		return dstb_error(errmsg, -EBUSY,
				  "volume '%s' is quiesced. Try again when that has ended",
				  vol->set.client.name);
	if (dstb_journal_refusal(vol->path.parity, WRITE) && z->shrink)
		return dstb_advise(errmsg, -EAGAIN, DST_ADVICE_STATUS,
				   "the journal of volume '%s' has unfinished writes",
				   vol->set.client.name);
	for (i = 0; i < vol->set.nr_data && z->capacity != vol->set.map.geo.capacity; i++) {
		const struct dstb_node *node = vol->set.nodes[i];

		if (dstb_node_serves_all(node))
			continue;
		if (dstb_node_is_whole_write_behind(node) && may_write_behind)
			continue;
		outdated += !node->config.leaving;
		if (may_be_outdated(z, node) && outdated < dstb_full_copies(&vol->set.map.geo))
			continue;
		if (dstb_node_is_whole_write_behind(node))
			return dstb_advise(errmsg, -EAGAIN, DST_ADVICE_LAG,
					   "node %u is too far behind", node->number);
		if (dstb_node_is_slow(node) && dstb_node_is_up(node))
			return dstb_advise(errmsg, -EAGAIN, DST_ADVICE_SLOW_COPY,
					   "node %u is slow, and a new size needs all copies in sync",
					   node->number);
		return dstb_error(errmsg, -EAGAIN,
				  "node %u is %s. Try again when it is in-sync, or remove or replace it",
				  node->number, dstb_node_state_name(READ_ONCE(node->state)));
	}
	return 0;
}

/* A disk that has vanished has no sectors. With that size, its node would lose its checksums. */
static int note_size(struct dstb_node *node, u64 size, struct dstb_errmsg *errmsg)
{
	if (size < min(node->ep->disk.size, dstb_node_min_size(node)))
		return dstb_advise(errmsg, -ENODEV, DST_ADVICE_STATUS,
				   "the disk of node %u is gone, or has become too small",
				   node->number);
	WRITE_ONCE(node->ep->disk.size, size);
	return 0;
}

/* The PROBE also makes the target accept the new sectors in the node's session. */
static int measure_remote(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	struct dst_wire_welcome welcome;
	int err = dstb_endpoints_probe(node->ep->group, &node->ep->at, &welcome, errmsg);

	if (err)
		return err;
	if (le64_to_cpu(welcome.instance) != node->ep->ops->instance(node->ep))
		return dstb_error(errmsg, -EAGAIN, "the export of node %u has restarted. Try again",
				  node->number);
	return note_size(node, le64_to_cpu(welcome.size), errmsg);
}

/* Updates node->ep->disk.size. */
static int measure(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	int err = dstb_link_settle(node, errmsg);
	unsigned int noio;

	if (err)
		return err;
	/* A reconnect needs life->lock, and memory reclaim may wait for that reconnect. */
	noio = memalloc_noio_save();
	mutex_lock(&node->life->lock);
	if (!node->ep->at.path[0])
		err = measure_remote(node, errmsg);
	else if (node->ep->local.bdev)
		err = note_size(node, bdev_nr_sectors(node->ep->local.bdev), errmsg);
	mutex_unlock(&node->life->lock);
	memalloc_noio_restore(noio);
	return err;
}

/*
 * The pools of DST 1.0 size a disk for one slot per extent, without room for the sums. So with
 * z->fit, a disk of that size gets all these slots. A smaller one keeps the room for its sums.
 */
static u64 room_on(const struct resize *z, const struct dstb_node *node)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 size = READ_ONCE(node->ep->disk.size), most = dstb_node_safe_capacity(geo, size, true);

	if (z->fit && most >> geo->shift >= dstb_geometry_extents(geo, z->capacity))
		return most;
	return dstb_node_safe_capacity(geo, size, z->capacity && !z->c.vol->sums.on);
}

/*
 * Gives no node more slots than the volume has extents, unless a later one is in use. A node that
 * is away will grow like the largest one.
 */
static void fit_sizes(struct resize *z)
{
	const struct dstb_node_set *set = &z->c.vol->set;
	const struct dstb_geometry *geo = &set->map.geo;
	u64 nr = dstb_geometry_extents(geo, z->capacity), end = dstb_extent_sectors(geo, nr), *size;
	struct dstb_extent entry;
	u64 largest = 0;
	u32 extent, i;

	for (i = 0; i < set->nr_data; i++) {
		z->sizes[i] = min(z->sizes[i], end);
		largest = max(largest, z->sizes[i]);
	}
	for (i = 0; i < set->nr_data; i++)
		if (is_given_up(set->nodes[i]) && nr > geo->nr_extents)
			z->sizes[i] = largest;
	for (extent = 0; extent < min_t(u64, nr, geo->nr_extents); extent++) {
		dstb_map_get(&set->map, extent, &entry);
		for (i = 0; i < entry.nr; i++) {
			size = &z->sizes[dstb_slot_node(entry.slots[i])];
			end = dstb_extent_sectors(geo, dstb_slot_index(entry.slots[i]) + 1);
			*size = max(*size, end);
		}
		cond_resched();
	}
}

/* A witness that is away can't be measured. It is refused when it returns, if it is too small. */
static int measure_all(struct resize *z)
{
	struct dstb_node_set *set = &z->c.vol->set;
	u64 smallest = U64_MAX;
	int err;
	u32 i;

	for (i = set->nr_data; i < set->nr_nodes; i++)
		if (dstb_node_is_ready(set->nodes[i]))
			measure(set->nodes[i], NULL);
	for (i = 0; i < set->nr_data; i++) {
		err = dstb_node_is_up(set->nodes[i]) ? measure(set->nodes[i], z->c.errmsg) : 0;
		if (err)
			return err;
		z->sizes[i] = room_on(z, set->nodes[i]);
		smallest = min(smallest, z->sizes[i]);
	}
	for (i = 0; i < set->nr_data; i++) {
		/*
		 * A replacement must be as large as the recorded size. A mirror needs only the
		 * smallest.
		 */
		if (set->map.geo.copies == set->nr_data && !z->fit)
			z->sizes[i] = smallest;
		z->sizes[i] = max(z->sizes[i], set->nodes[i]->data_sectors);
	}
	if (z->fit)
		fit_sizes(z);
	for (i = 0; i < set->nr_data; i++)
		z->c.draft->nodes[i].slots = dstb_geometry_slots(&set->map.geo, z->sizes[i]);
	return 0;
}

/* The extents that stay may reach beyond the new size. */
static bool has_lost_beyond(struct dstb_write_intent *wi, const struct dstb_geometry *geo)
{
	u64 end = dstb_address_end(geo), address;

	for (address = 0; dstb_lost_next(&wi->damage->lost, &address); address++)
		if (dstb_sector_of(geo, address) >= geo->capacity)
			return true;
	return dstb_lost_has(&wi->damage->lost, end, dstb_address_end(&wi->set->map.geo) - end);
}

/* A later growth would have to zero a part of a row. So parity leaves no data beyond its end. */
static int check_whole_extents(struct resize *z, const struct dstb_geometry *geo)
{
	u64 whole = dstb_geometry_capacity(geo, geo->nr_extents);

	if (geo->capacity == whole)
		return 0;
	return dstb_error(z->c.errmsg, -EINVAL,
			  "a volume with parity shrinks only to a multiple of %llu MiB. The next such size is %llu MiB",
			  dstb_mib(dstb_extent_sectors(geo, geo->data)), dstb_mib(whole));
}

static int check_shrink(struct resize *z, const struct dstb_geometry *geo)
{
	if (!z->shrink)
		return dstb_advise(z->c.errmsg, -EINVAL, DST_ADVICE_SHRINK,
				   "volume '%s' is larger than that", z->c.vol->set.client.name);
	/* Its users on other machines would learn the new size too late. */
	if (z->c.vol->members.super->shared)
		return dstb_error(z->c.errmsg, -EOPNOTSUPP, "a shared volume can't shrink");
	if (dstb_has_parity(geo))
		return check_whole_extents(z, geo);
	if (has_lost_beyond(&z->c.vol->wi, geo))
		return dstb_error(z->c.errmsg, -EBUSY,
				  "sectors beyond the new size are lost. Overwrite them first");
	return 0;
}

static int report_no_growth(struct resize *z, const struct dstb_geometry *geo)
{
	const struct dstb_node_set *set = &z->c.vol->set;
	u32 i;

	if (set->map.geo.nr_extents == dstb_geometry_max_extents(geo))
		return dstb_advise(z->c.errmsg, -EFBIG, DST_ADVICE_MAX_SIZE,
				   "the volume can't grow beyond %llu MiB",
				   dstb_mib(set->map.geo.capacity));
	for (i = 0; geo->copies == set->nr_data && i < set->nr_data; i++)
		if (room_on(z, set->nodes[i]) >> geo->shift <= set->map.geo.nr_extents)
			return dstb_error(z->c.errmsg, -ENOSPC,
					  "node %u has no unused space. Enlarge its disk first",
					  set->nodes[i]->number);
	return dstb_error(z->c.errmsg, -ENOSPC,
			  "policy '%s' offers no more space. Enlarge the disks, or add a node",
			  z->c.draft->policy);
}

/* Makes the map with the new size. */
static int draft_map(struct resize *z)
{
	struct dstb_change *c = &z->c;
	const struct dstb_geometry *old = &c->vol->set.map.geo;
	struct dstb_geometry geo;
	int err;

	err = dstb_change_draft(c) ?: measure_all(z) ?: dstb_relayout_ask(c, &geo) ?:
	      dstb_shape_size(c->draft, &geo, z->capacity, c->errmsg);
	if (!err && !z->capacity && geo.capacity <= old->capacity)
		err = report_no_growth(z, &geo);
	if (!err && geo.capacity < old->capacity)
		err = check_shrink(z, &geo);
	err = err ?: dstb_relayout_copy(c, &geo);
	if (err || geo.nr_extents <= old->nr_extents)
		return err;
	err = dstb_shape_extend(c->draft, c->map, old->nr_extents, z->capacity, c->errmsg);
	c->effect->capacity = c->map->geo.capacity;
	return err;
}

static int alloc_bitmaps(struct resize *z)
{
	u32 i;

	z->nr_regions = dstb_disk_regions(&z->c.map->geo);
	for (i = 0; i < NR_BITMAPS && z->nr_regions > z->c.vol->wi.nr_regions; i++) {
		z->bitmaps[i] = dstb_bitmap_alloc(z->nr_regions);
		if (!z->bitmaps[i])
			return -ENOMEM;
	}
	for (i = 0; z->bitmaps[0] && i < z->c.vol->set.nr_data; i++) {
		z->lacks[i] = kvcalloc(BITS_TO_LONGS(z->nr_regions), sizeof(long), GFP_KERNEL);
		if (!z->lacks[i])
			return -ENOMEM;
	}
	if (!z->bitmaps[0])
		return 0;
	z->pieces = kvcalloc(z->nr_regions, sizeof(*z->pieces), GFP_KERNEL);
	return z->pieces ? dstb_stripes_alloc(&z->stripes, &z->c.map->geo) : -ENOMEM;
}

/* ---- on the meta_wq, without requests and resync ---- */

/* Status queries and dstb_write_intent_all_unclean() can still use the bitmaps, under RCU. */
static void swap_bitmaps(struct resize *z)
{
	struct dstb_volume *vol = z->c.vol;
	struct dstb_write_intent *wi = &vol->wi;
	unsigned long **live[NR_BITMAPS] = {
		&wi->bits, &wi->unclean, &wi->seen, &wi->unchecked, &wi->idle, &wi->stale,
	};
	unsigned long *old_unclean = wi->unclean;
	u32 i;

	for (i = 0; i < NR_BITMAPS; i++) {
		guard(spinlock_irq)(&vol->set.lock); /* for dstb_stale_add() */
		bitmap_copy_clear_tail(z->bitmaps[i], *live[i], wi->nr_regions);
		z->bitmaps[i] = xchg(live[i], z->bitmaps[i]);
	}
	for (i = 0; i < vol->set.nr_data; i++) {
		struct dstb_node_sync *sync = &vol->set.nodes[i]->sync;

		if (!sync->lacks)
			continue;
		bitmap_copy_clear_tail(z->lacks[i], sync->lacks, wi->nr_regions);
		z->lacks[i] = xchg(&sync->lacks, z->lacks[i]);
	}
	memcpy(z->pieces, wi->pieces, wi->nr_regions * sizeof(*z->pieces));
	z->pieces = xchg(&wi->pieces, z->pieces);
	/* dstb_missed_track() allocates this with the new size. */
	for (i = 0; i < vol->set.nr_data; i++) {
		unsigned long *missed = xchg(&vol->set.nodes[i]->sync.missed, NULL);

		if (missed)
			kvfree_rcu_mightsleep(missed);
	}
	synchronize_rcu();
	for_each_set_bit(i, old_unclean, wi->nr_regions)
		set_bit(i, wi->unclean);
}

/* Stores the latest bitmap sequence number in the first block, which no resize cuts off. */
static void write_seq_to_first_block(struct dstb_write_intent *wi)
{
	dstb_bitmap_mark(wi, 0);
	dstb_bitmap_commit(wi);
}

static int add_regions(struct resize *z)
{
	struct dstb_volume *vol = z->c.vol;
	struct dstb_write_intent *wi = &vol->wi;
	int result = 0, err;
	u32 i;

	dstb_rounds_drain_all(wi);
	swap_bitmaps(z);
	dstb_stripes_grow(wi, &z->stripes);
	dstb_bitmap_set_regions(wi, z->nr_regions);
	/* Go on after an error: a bit that is set in memory must be on each node in service. */
	for (i = 0; i < vol->set.nr_data; i++) {
		if (is_given_up(vol->set.nodes[i]))
			continue;
		/* Without memory, the node lacks the whole bitmap at its next join. */
		dstb_missed_track(wi, vol->set.nodes[i], true);
		err = dstb_bitmap_write_all(&vol->wi, vol->set.nodes[i]);
		if (!err)
			continue;
		dstb_node_error(vol->set.nodes[i], errno_to_blk_status(err), "writing the bitmap");
		result = dstb_error(z->c.errmsg, err,
				    "can't write the bitmap of node %u (%s). The size is unchanged",
				    vol->set.nodes[i]->number, dstb_strerror(err));
	}
	if (!result)
		write_seq_to_first_block(wi);
	return result;
}

/* Makes the bitmap end with the map. Later bits stay: an election may choose the old size. */
static void drop_regions(struct dstb_write_intent *wi)
{
	dstb_bitmap_set_regions(wi, dstb_disk_regions(&wi->set->map.geo));
}

/* A disk whose latest bitmap sequence number is cut off would look rolled back. */
static int keep_bitmap_seqs(struct resize *z)
{
	struct dstb_volume *vol = z->c.vol;
	u32 i;

	write_seq_to_first_block(&vol->wi);
	for (i = 0; i < vol->set.nr_data; i++)
		if (!is_given_up(vol->set.nodes[i]) && !dstb_bitmap_is_on(vol->set.nodes[i], 0))
			return dstb_error(z->c.errmsg, -EIO,
					  "can't write the bitmap of node %u. The size is unchanged",
					  vol->set.nodes[i]->number);
	return 0;
}

static int clean_old_regions(struct resize *z)
{
	struct dstb_write_intent *wi = &z->c.vol->wi;

	dstb_write_intent_clean_now(wi);
	if (find_next_bit(wi->unclean, wi->nr_regions, z->nr_regions) < wi->nr_regions)
		return dstb_error(z->c.errmsg, -EAGAIN,
				  "copies are still being compared. Try again when the volume is in sync");
	return keep_bitmap_seqs(z);
}

static int zero_new_space(struct resize *z)
{
	struct dstb_volume *vol = z->c.vol;

	if (z->c.map->geo.capacity <= vol->set.map.geo.capacity || vol->path.parity)
		return 0;
	if (dstb_erase_beyond_end(&vol->moves))
		return check_nodes(z, false);
	return dstb_advise(z->c.errmsg, -EIO, DST_ADVICE_STATUS,
			   "a node can't zero the new space. The size is unchanged");
}

/* A node may have joined since measure_all(). dstb_join() checks those that join later. */
static int check_sizes(const struct resize *z)
{
	const struct dstb_node_set *set = &z->c.vol->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		const struct dstb_node *node = set->nodes[i];

		if (!is_given_up(node) && z->sizes[i] > node->data_sectors &&
		    z->sizes[i] > dstb_node_capacity(&set->map.geo, READ_ONCE(node->ep->disk.size)))
			return dstb_error(z->c.errmsg, -EAGAIN,
					  "node %u has just returned. Try again", node->number);
	}
	return 0;
}

static int prepare_size(struct dstb_change *c)
{
	struct resize *z = container_of(c, struct resize, c);
	struct dstb_write_intent *wi = &c->vol->wi;
	int err = check_nodes(z, false) ?: check_sizes(z) ?: zero_new_space(z);

	if (!err && z->nr_regions != wi->nr_regions)
		err = z->nr_regions > wi->nr_regions ? add_regions(z) : clean_old_regions(z);
	if (err)
		drop_regions(wi);
	return err;
}

static void finish_size(struct dstb_change *c)
{
	struct resize *z = container_of(c, struct resize, c);
	struct dstb_volume *vol = c->vol;
	u64 end;
	u32 i;

	drop_regions(&vol->wi);
	if (!c->made)
		return;
	dstb_sums_switch_size(&vol->sums, &z->sums, z->sizes);
	for (i = 0; i < vol->set.nr_data; i++) {
		WRITE_ONCE(vol->set.nodes[i]->data_sectors, z->sizes[i]);
		vol->members.super->nodes[i].size = z->sizes[i];
	}
	if (z->shrink) {
		end = dstb_address_end(&vol->set.map.geo);
		dstb_mismatch_end(&vol->wi, end, DST_DISK_MISMATCHED - end);
		dstb_erasures_drop_from(&vol->wi, end);
		dstb_journal_note_discard(vol->path.parity);
		dstb_moves_discard(&vol->moves);
	}
}

/*
 * Gives the block device the size of the volume. Another machine may still take over with the old
 * size, so it grows only after the commit. Needs the control_lock.
 */
void dstb_volume_show_size(struct dstb_volume *vol)
{
	u64 capacity = vol->set.map.geo.capacity;

	if (READ_ONCE(vol->set.client.dead) || capacity == get_capacity(vol->path.disk))
		return;
	if (capacity < get_capacity(vol->path.disk) || !dstb_commit_check_stored(&vol->set, NULL))
		set_capacity_and_notify(vol->path.disk, capacity);
	else
		queue_delayed_work(dstb_run_wq, &vol->layout_work, HZ);
}

/* ---- the command ---- */

static int resize(struct resize *z)
{
	struct dstb_volume *vol = z->c.vol;
	int err = check_nodes(z, z->c.effect->dry_run) ?: draft_map(z);

	if (err || z->c.effect->dry_run)
		return err;
	err = alloc_bitmaps(z) ?: dstb_change_check(&z->c);
	if (err)
		return err;
	dstb_sums_prepare_resize(&vol->sums, &z->sums, z->sizes);
	err = dstb_change_commit(&z->c);
	dstb_volume_show_size(vol);
	dstb_sums_finish_resize(&vol->sums, &z->sums, z->c.stored);
	return err;
}

static bool any_write_behind(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->nodes[i]->write_behind.verdict))
			return true;
	return false;
}

/*
 * Write-behind nodes must catch up for a resize, and need a resync to enter write-behind mode
 * again. So check first that the new size fits.
 */
static int resize_in_sync(struct resize *z)
{
	struct dstb_members *members = &z->c.vol->members;
	int err = check_nodes(z, true) ?: draft_map(z);

	if (err)
		return err;
	dstb_relayout_end(&z->c);
	dstb_write_behind_forbid(members);
	dstb_write_behind_wait(members);
	err = resize(z);
	dstb_write_behind_allow(members);
	return err;
}

/* Ends the grace time of the nodes that are away. */
static void give_up_absent(struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		if (dstb_node_is_up(set->nodes[i]))
			continue;
		dstb_node_give_up(set->nodes[i], false);
		dstb_node_wait_given_up(set->nodes[i], msecs_to_jiffies(DST_WIRE_DEAD_MS));
	}
}

/**
 * dstb_volume_resize() - give a volume another size
 * @vol:	the volume
 * @capacity:	in sectors; 0 for the most that its disks allow now
 * @shrink:	the size may become smaller. The data beyond it is lost
 * @fit:	record for each disk the size that @capacity needs, also for one that is away
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps.
 * Return: 0 if a quorum of the nodes has stored the new size, or a negative errno.
 */
int dstb_volume_resize(struct dstb_volume *vol, u64 capacity, bool shrink, bool fit,
		       struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	struct resize *z __free(kfree) = kzalloc(sizeof(*z), GFP_KERNEL);
	int err = z ? dstb_volume_lock(vol, errmsg) : -ENOMEM;
	u32 i;

	if (err)
		return err;
	dstb_change_begin(&z->c, vol, effect, errmsg);
	z->c.prepare = prepare_size;
	z->c.finish = finish_size;
	z->capacity = capacity;
	z->shrink = shrink;
	z->fit = fit && capacity;
	if (z->fit && !effect->dry_run)
		give_up_absent(&vol->set);
	dstb_write_behind_postpone(&vol->members, true);
	err = effect->dry_run || !any_write_behind(&vol->set) ? resize(z) : resize_in_sync(z);
	dstb_write_behind_postpone(&vol->members, false);
	err = dstb_change_end(&z->c, err);
	dstb_volume_unlock(vol);
	for (i = 0; i < NR_BITMAPS; i++)
		vfree(z->bitmaps[i]);
	for (i = 0; i < DSTB_MAX_NODES; i++)
		kvfree(z->lacks[i]);
	kvfree(z->pieces);
	dstb_stripes_free(&z->stripes);
	return err;
}
