// SPDX-License-Identifier: GPL-2.0
/*
 * Calls the callbacks on the path of a request, and checks their answers.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bitops.h>
#include <linux/blkdev.h>
#include <linux/log2.h>
#include <linux/math64.h>
#include <linux/printk.h>
#include <linux/rcupdate.h>

#include "policy/policy.h"
#include "uapi/dst_disk.h"

static const char *check_legs(const struct dstb_mapping *map, u64 mask,
			      const struct dstb_placement *out)
{
	u32 i, j;

	for (i = 0; i < out->nr_legs; i++) {
		const struct dstb_leg_addr *leg = &out->legs[i];
		u64 size;

		if (unlikely(leg->node >= map->layout.nr_nodes))
			return "a copy on a node that does not exist";
		if (unlikely(leg->sector & mask))
			return "a copy is not aligned to blocks";
		size = map->nodes[leg->node].size;
		if (unlikely(leg->sector > size || out->nr_sectors > size - leg->sector))
			return "a copy ends outside its node";
		for (j = 0; j < i; j++)
			if (unlikely(out->legs[j].node == leg->node))
				return "two copies on one node";
	}
	/* The layout's copies decide how many nodes may fail, so each sector needs all of them. */
	if (unlikely(out->nr_legs < map->layout.copies))
		return "fewer copies than the layout has";
	return NULL;
}

/* Returns NULL for a valid answer, or a description of the error. */
static const char *check_answer(const struct dstb_mapping *map, const struct dstb_place *where,
				u64 sector, u32 asked, const struct dstb_placement *out)
{
	const struct dstb_layout *layout = &map->layout;
	u64 mask = (layout->block_size >> SECTOR_SHIFT) - 1;

	if (unlikely(!out->nr_legs))
		return "no copies";
	if (unlikely(out->nr_legs > DSTB_MAX_LEGS))
		return "more than 16 copies";
	if (unlikely(out->nr_legs > layout->copies))
		return "more copies than the layout has";
	if (unlikely(!where->run))
		return "an empty run";
	if (unlikely(where->run > asked))
		return "a run longer than asked for";
	if (unlikely(where->run & mask))
		return "the run is not a multiple of the block size";
	if (layout->run) {
		u64 offset = sector & (layout->run - 1);

		if (!is_power_of_2(layout->run))
			div64_u64_rem(sector, layout->run, &offset);
		if (unlikely(where->run > layout->run - offset))
			return "the run crosses a multiple of the layout's run";
	}
	return check_legs(map, mask, out);
}

/*
 * Like dstb_place(), but calls @ops, counts no fault, and leaves the sectors relative to the data
 * area. The caller keeps @ops alive with RCU or SRCU, and keeps the layout stable.
 * Returns NULL for a valid answer, or a description of the error.
 */
const char *dstb_place_ask(struct dstb_mapping *map, const struct dstb_policy_ops *ops, u64 sector,
			   u32 nr_sectors, struct dstb_placement *out)
{
	struct dstb_place_ctx ctx;

	ctx.where.sector = sector;
	ctx.where.asked = nr_sectors;
	ctx.where.run = nr_sectors;
	ctx.out = out;
	out->nr_legs = 0;
	if (!ops->place)
		dstb_default_place(&map->layout, map->nodes, &ctx.where, out);
	else if (unlikely(ops->place(&map->layout, &ctx.where)))
		return "it returned an error";
	out->nr_sectors = ctx.where.run;
	return check_answer(map, &ctx.where, sector, nr_sectors, out);
}

static noinline void place_fault(struct dstb_mapping *map, u64 sector, const char *wrong)
{
	char why[DSTB_REASON_LEN];

	atomic64_inc(&map->place_faults);
	if (test_and_set_bit(0, &map->faulted))
		return;
	snprintf(why, sizeof(why), "place() of policy '%s' is wrong at sector %llu: %s",
		 map->policy_name, sector, wrong);
	map->owner_ops->fault(map, why);
}

/**
 * dstb_place() - find the copies of a range of sectors
 * @map:	the mapping
 * @sector:	first sector, in the volume; a multiple of the block size
 * @nr_sectors:	length: a multiple of the block size, not 0. The range must be inside the volume
 * @out:	the checked answer, which may cover only the start of the range; undefined on errors
 *
 * A policy counts sectors from the start of the data area. @out counts from the start of the disk.
 *
 * Context: any but hard interrupts. The caller keeps the mapping alive.
 * Return: 0; -EAGAIN while the policy is lost; -EBADE for a wrong answer: the request must fail.
 */
int dstb_place(struct dstb_mapping *map, u64 sector, u32 nr_sectors, struct dstb_placement *out)
{
	const struct dstb_policy_ops *ops;
	const char *wrong;
	u32 i;

	rcu_read_lock();
	ops = rcu_dereference(map->ops);
	if (unlikely(!ops)) {
		rcu_read_unlock();
		return -EAGAIN;
	}
	wrong = dstb_place_ask(map, ops, sector, nr_sectors, out);
	rcu_read_unlock();
	if (unlikely(wrong)) {
		place_fault(map, sector, wrong);
		return -EBADE;
	}
	for (i = 0; i < out->nr_legs; i++)
		out->legs[i].sector += DST_DISK_META_SECTORS;
	return 0;
}

static noinline void choice_fault(struct dstb_mapping *map, const char *callback, int answer,
				  u32 nr_legs)
{
	atomic64_inc(&map->choice_faults);
	pr_warn_ratelimited("volume %s: %s() of '%s' returned %d for %u copies; using the default\n",
			    map->volume, callback, map->policy_name, answer, nr_legs);
}

/**
 * dstb_pick_read() - choose the leg that serves a read
 * @map:	the mapping
 * @sector:	first sector, in the volume
 * @nr_sectors:	length
 * @legs:	the legs to choose from, all in sync
 * @nr_legs:	number of @legs, at least 1
 *
 * A wrong answer of the policy is counted, and replaced by the default.
 *
 * Context: any but hard interrupts. The caller keeps the mapping and the nodes alive.
 * Return: an index into @legs.
 */
u32 dstb_pick_read(struct dstb_mapping *map, u64 sector, u32 nr_sectors,
		   const struct dstb_pick_leg *legs, u32 nr_legs)
{
	const struct dstb_policy_ops *ops;
	struct dstb_pick_ctx ctx;
	int leg = -1;

	if (nr_legs == 1)
		return 0;
	rcu_read_lock();
	ops = rcu_dereference(map->ops);
	if (ops && ops->pick_read) {
		ctx.pick.sector = sector;
		ctx.pick.nr_sectors = nr_sectors;
		ctx.pick.nr_legs = nr_legs;
		ctx.legs = legs;
		ctx.nodes = map->nodes;
		leg = ops->pick_read(&map->layout, &ctx.pick);
	}
	rcu_read_unlock();
	if (likely(leg >= 0 && leg < nr_legs))
		return leg;
	if (unlikely(leg >= 0))
		choice_fault(map, "pick_read", leg, nr_legs);
	return dstb_default_pick_read(legs, nr_legs);
}
