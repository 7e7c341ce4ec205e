// SPDX-License-Identifier: GPL-2.0
/*
 * Enlarges a running volume after its disks were enlarged. No data moves.
 *
 * The command first measures the disks, asks the policy, and allocates memory. Then it pauses the
 * resync and all requests, like add_remove.c, and takes three steps:
 *
 * 1. It marks the new regions in the bitmap of every copy, because the copies differ there.
 * 2. It records a new generation with the new size.
 * 3. It enlarges the block device.
 *
 * After a crash before step 2 the volume has its old size, and ignores the additional bits. After a
 * later crash it has the new size, and the bitmap makes it compare the new regions.
 */
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "volume/volume.h"

#define NR_BITMAPS	3	/* bits, unclean and seen of struct dstb_write_intent */

struct resize {
	struct dstb_volume *vol;
	struct dstb_mapping *draft;		/* the mapping with the new size */
	u32 nr_regions;				/* at the new size; 0 without a bitmap */
	unsigned long *bitmaps[NR_BITMAPS];	/* new ones; after swap_bitmaps(), the old ones */
	struct netlink_ext_ack *extack;
	int err;				/* result of change_size() */
};

/* ---- preparing ---- */

static int check_layout(const struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	const struct dstb_layout *layout = &vol->set.map.layout;

	if (layout->copies == vol->set.nr_data || (layout->copies == 1 && !layout->run))
		return 0;
	return dstb_error(extack, -EOPNOTSUPP,
			  "volume '%s' has policy '%s'. Only mirrors, linear volumes and volumes on one disk can be resized",
			  vol->set.client.name, vol->set.map.policy_name);
}

/* Every node with data must get the larger bitmap, so none of them may be missing. */
static int check_state(const struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	u32 i;

	if (dstb_volume_check_serving(vol, extack))
		return -EBUSY;
	for (i = 0; i < vol->set.nr_data; i++) {
		const struct dstb_node *node = vol->set.nodes[i];

		if (dstb_node_in_sync(node) && READ_ONCE(node->ready))
			continue;
		return dstb_error(extack, -EAGAIN, "node %u is %s. Try again when it is in-sync", i,
				  dstb_node_state_name(READ_ONCE(node->state)));
	}
	return 0;
}

/* The PROBE also makes the target accept the new sectors in the node's session. */
static int measure_remote(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	struct dst_wire_welcome welcome;
	int err = dstb_nodes_probe(node->set, &node->config, false, &welcome, extack);

	if (err)
		return err;
	if (le64_to_cpu(welcome.instance) != node->ops->instance(node))
		return dstb_error(extack, -EAGAIN, "the export of node %u has restarted. Try again",
				  node->index);
	WRITE_ONCE(node->disk.size, le64_to_cpu(welcome.size));
	return 0;
}

/* Updates node->disk.size. */
static int measure(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	/* A reconnect needs link.lock, and memory reclaim may wait for that reconnect. */
	unsigned int noio = memalloc_noio_save();
	int err = 0;

	mutex_lock(&node->life->lock);
	if (!node->config.path[0])
		err = measure_remote(node, extack);
	else if (node->local.bdev)
		WRITE_ONCE(node->disk.size, bdev_nr_sectors(node->local.bdev));
	mutex_unlock(&node->life->lock);
	memalloc_noio_restore(noio);
	return err;
}

/* Fills in @nodes. A linear volume grows only at its last node: otherwise data would move. */
static int measure_all(struct resize *r, struct dstb_layout_node *nodes)
{
	struct dstb_node_set *set = &r->vol->set;
	bool linear = set->map.layout.copies < set->nr_data;
	int err;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];

		nodes[i] = dstb_node_layout(node);
		if (linear && i + 1 < set->nr_data)
			continue;
		err = measure(node, r->extack);
		if (err)
			return err;
		nodes[i].size = dstb_node_capacity(READ_ONCE(node->disk.size));
		if (nodes[i].size > (linear ? node->data_sectors : set->map.layout.capacity))
			continue;
		return dstb_error(r->extack, -ENOSPC, "node %u has no unused space. %s", i,
				  linear ? "A linear volume grows only at its last disk" :
					   "Enlarge its disk first");
	}
	/* A replacement must be as large as the recorded size. A mirror needs only the smallest. */
	for (i = 1; !linear && i < set->nr_data; i++)
		nodes[0].size = min(nodes[0].size, nodes[i].size);
	for (i = 1; !linear && i < set->nr_data; i++)
		nodes[i].size = nodes[0].size;
	return 0;
}

static int draft_mapping(struct resize *r)
{
	struct dstb_node_set *set = &r->vol->set;
	struct dstb_layout_node *nodes = kcalloc(set->nr_data, sizeof(*nodes), GFP_KERNEL);
	int err = nodes ? measure_all(r, nodes) : -ENOMEM;
	struct dstb_mapping *draft;

	if (!err) {
		draft = dstb_mapping_draft(&set->map, nodes, set->nr_data, 0, r->extack);
		err = PTR_ERR_OR_ZERO(draft);
		r->draft = err ? NULL : draft;
	}
	kfree(nodes);
	return err;
}

static int alloc_bitmaps(struct resize *r)
{
	u64 capacity = r->draft->layout.capacity;
	u32 shift = r->vol->wi.shift, i;

	if (!r->vol->wi.bits)
		return 0;
	if (dstb_disk_region_shift(capacity) > shift)
		return dstb_error(r->extack, -EFBIG,
				  "volume '%s' can't grow beyond %llu TiB, because its bitmap is full",
				  r->vol->set.client.name,
				  (u64)DST_DISK_MAX_REGIONS << shift >> (40 - SECTOR_SHIFT));
	r->nr_regions = dstb_disk_regions(capacity, shift);
	for (i = 0; i < NR_BITMAPS; i++) {
		r->bitmaps[i] = dstb_bitmap_alloc(r->nr_regions);
		if (!r->bitmaps[i])
			return -ENOMEM;
	}
	return 0;
}

/* ---- on the meta_wq, without requests and resync ---- */

/* Status queries and dstb_write_intent_all_unclean() can still use the bitmaps, under RCU. */
static void swap_bitmaps(struct resize *r)
{
	struct dstb_volume *vol = r->vol;
	struct dstb_write_intent *wi = &vol->wi;
	unsigned long **live[NR_BITMAPS] = { &wi->bits, &wi->unclean, &wi->seen };
	unsigned long *old_unclean = wi->unclean;
	u32 i;

	for (i = 0; i < NR_BITMAPS; i++) {
		bitmap_copy(r->bitmaps[i], *live[i], wi->nr_regions);
		r->bitmaps[i] = xchg(live[i], r->bitmaps[i]);
	}
	synchronize_rcu();
	for_each_set_bit(i, old_unclean, wi->nr_regions)
		set_bit(i, wi->unclean);
	/* No node is syncing. The next resync allocates this with the new size. */
	for (i = 0; i < vol->set.nr_data; i++) {
		unsigned long *missed = xchg(&vol->set.nodes[i]->sync.missed, NULL);

		kvfree(xchg(&vol->set.nodes[i]->sync.lacks, NULL));
		if (missed)
			kvfree_rcu_mightsleep(missed);
	}
}

static int mark_new_regions(struct resize *r)
{
	struct dstb_volume *vol = r->vol;
	struct dstb_write_intent *wi = &vol->wi;
	int result = 0, err;
	u32 i;

	swap_bitmaps(r);
	dstb_bitmap_set_regions(wi, r->nr_regions);
	/* The last old region grows too, if it was a short one. */
	for (i = dstb_write_intent_region(wi, vol->set.map.layout.capacity); i < r->nr_regions;
	     i++) {
		set_bit(i, wi->bits);
		set_bit(i, wi->unclean);
	}
	/* Go on after an error: a bit that is set in memory must be on each node in service. */
	for (i = 0; i < vol->set.nr_data; i++) {
		/* Without memory, the node lacks the whole bitmap at its next join. */
		dstb_missed_track(wi, vol->set.nodes[i], true);
		err = dstb_bitmap_write_all(&vol->wi, vol->set.nodes[i]);
		if (!err)
			continue;
		dstb_node_error(vol->set.nodes[i], errno_to_blk_status(err), "writing the bitmap");
		dstb_set_error_msg(r->extack,
				   "can't write the bitmap of node %u (error %d). The size is unchanged",
				   i, -err);
		result = err;
	}
	return result;
}

static void drop_new_regions(struct resize *r)
{
	struct dstb_write_intent *wi = &r->vol->wi;
	u32 i;

	dstb_bitmap_set_regions(wi, dstb_disk_regions(r->vol->set.map.layout.capacity, wi->shift));
	for (i = wi->nr_regions; i < r->nr_regions; i++) {
		clear_bit(i, wi->bits);
		clear_bit(i, wi->unclean);
	}
}

static int switch_mapping(struct resize *r)
{
	struct dstb_node_set *set = &r->vol->set;
	int err;

	mutex_lock(&set->nodes_lock);
	err = dstb_mapping_switch_begin(&set->map, r->draft, r->extack);
	if (!err) {
		dstb_mapping_switch(&set->map, r->draft);
		dstb_mapping_switch_end();
	}
	mutex_unlock(&set->nodes_lock);
	return err;
}

static int commit_size(struct resize *r)
{
	struct dstb_volume *vol = r->vol;
	struct dstb_super *super = vol->members.super;
	u32 i;

	for (i = 0; i < vol->set.nr_data; i++) {
		WRITE_ONCE(vol->set.nodes[i]->data_sectors, r->draft->nodes[i].size);
		super->nodes[i].size = r->draft->nodes[i].size;
	}
	super->capacity = vol->set.map.layout.capacity;
	/* This changes only for a volume without a bitmap. */
	super->region_shift = max(super->region_shift, dstb_disk_region_shift(super->capacity));
	memcpy(super->fingerprint, vol->set.map.fingerprint, sizeof(super->fingerprint));
	/* As with a new table of nodes, requests wait until a quorum has this generation. */
	spin_lock_irq(&vol->set.lock);
	dstb_core_resize(vol->set.core);
	spin_unlock_irq(&vol->set.lock);
	if (dstb_commit(&vol->members))
		return 0;
	return dstb_error(r->extack, -EIO,
			  "too few nodes have stored the new size of volume '%s'. Check its size when it is active again",
			  vol->set.client.name);
}

static int change_size(struct resize *r)
{
	int err;

	if (!dstb_commit(&r->vol->members))
		return dstb_error(r->extack, -EAGAIN, "volume '%s' has no quorum",
				  r->vol->set.client.name);
	err = check_state(r->vol, r->extack);
	if (err)
		return err;
	if (r->nr_regions)
		err = mark_new_regions(r);
	if (!err)
		err = switch_mapping(r);
	if (err && r->nr_regions)
		drop_new_regions(r);
	return err ?: commit_size(r);
}

static void resize_work_fn(void *arg)
{
	struct resize *r = arg;

	r->err = change_size(r);
}

/* ---- the command ---- */

static int report_busy(struct netlink_ext_ack *extack, int err, const char *what)
{
	return dstb_error(extack, err, "%s while waiting for %s. The size is unchanged",
			  err == -EINTR ? "interrupted" : "timed out", what);
}

static int freeze_and_change(struct resize *r)
{
	struct dstb_volume *vol = r->vol;
	const char *what;
	int err;

	err = dstb_volume_freeze(vol, &what);
	if (err)
		return report_busy(r->extack, err, what);
	dstb_meta_call(&vol->set.meta_wq, resize_work_fn, r);
	dstb_volume_thaw(vol);
	/* Also after a failed commit: the volume repeats it, and holds requests until then. */
	if (!READ_ONCE(vol->set.client.dead))
		set_capacity_and_notify(vol->path.disk, vol->set.map.layout.capacity);
	return r->err;
}

/**
 * dstb_volume_resize() - enlarge a volume to the size that its disks have now
 * @vol:	the volume
 * @extack:	gets the error message
 *
 * Context: process; sleeps.
 * Return: 0 if a quorum of the nodes has stored the new size, or a negative errno.
 */
int dstb_volume_resize(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	struct resize r = { .vol = vol, .extack = extack };
	int err;
	u32 i;

	if (mutex_lock_interruptible(&vol->control_lock))
		return report_busy(extack, -EINTR, "another command");
	err = check_layout(vol, extack) ?: check_state(vol, extack) ?: draft_mapping(&r) ?:
	      alloc_bitmaps(&r) ?: freeze_and_change(&r);
	mutex_unlock(&vol->control_lock);
	for (i = 0; i < NR_BITMAPS; i++)
		vfree(r.bitmaps[i]);
	dstb_mapping_free_draft(r.draft);
	return err;
}
