// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when a batch of first writes or discards begins. Each batch runs in a lane.
 *
 * Discards have a lane of their own. First writes usually take turns, because a longer batch saves
 * commits. But a batch whose zeroes take long holds up only the extents on its own disks, and small
 * first writes pass it even there. If it gets no answers, it holds up none.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "moves/pieces.h"

#define LONG	(HZ / 50)	/* zeroes that take longer are not waited for on other disks */
#define STUCK	(HZ / 2)	/* nor on the same ones, after so long without an answer */
#define RETRY	(HZ / 4)
#define SMALL	(SZ_4M >> SECTOR_SHIFT)	/* a batch that passes another one has at most so much */

static struct dstb_lanes *lanes_of(const struct dstb_fill *fill)
{
	return fill->members->wi->gates.work.arg;
}

static bool has_extent(const struct dstb_fill *lane, u32 extent)
{
	u32 i;

	for (i = 0; i < lane->nr; i++)
		if (lane->switches[i].extent == extent)
			return true;
	return false;
}

static bool shares_holder(const struct dstb_fill *lane, u32 extent)
{
	const struct dstb_switch *s;
	struct dstb_extent entry;
	u32 i;

	dstb_map_get(&lane->members->set->map, extent, &entry);
	for (s = lane->switches; s < lane->switches + lane->nr; s++)
		for (i = 0; i < entry.nr; i++)
			if (dstb_extent_find(&s->to, dstb_slot_node(entry.slots[i])) < s->to.nr)
				return true;
	return false;
}

static bool is_taken(struct dstb_fill *fill, u32 extent)
{
	const struct dstb_fill *lane = lanes_of(fill)->all;
	u32 i;

	for (i = 0; i < DSTB_LANES; i++)
		if (lane[i].why && has_extent(&lane[i], extent))
			return true;
	return false;
}

/* The next pieces of a stream wait, because their data can replace the zeroes of a long batch. */
static bool may_pass(const struct dstb_fill *fill, const struct dstb_fill *lane, u32 extent)
{
	struct dstb_gates *gates = &fill->members->wi->gates;

	return lane->sectors > DSTB_MAX_QUEUED &&
	       fill->sectors + dstb_pieces_sectors(gates->geo, dstb_gate_wanted(gates, extent)) <=
	       SMALL;
}

static bool waits_for_zeroes(struct dstb_fill *fill, u32 extent)
{
	const struct dstb_fill *lane = lanes_of(fill)->all;
	u32 i;

	if (is_taken(fill, extent))
		return true;
	/* The first lane takes any extent. Otherwise two batches could keep one out by turns. */
	for (i = 0; i < DSTB_LANES && fill != lane; i++)
		if (lane[i].why == DSTB_GATE_FILL && shares_holder(&lane[i], extent) &&
		    time_before(jiffies, READ_ONCE(lane[i].erase.sent) + STUCK) &&
		    !may_pass(fill, &lane[i], extent))
			return true;
	return false;
}

/* Returns the lane for the next batch of first writes, or NULL if that must wait. */
static struct dstb_fill *find_lane(struct dstb_lanes *lanes)
{
	struct dstb_fill *idle = NULL, *lane;
	unsigned long since;

	for (lane = lanes->all; lane < lanes->all + DSTB_LANES - 1; lane++) {
		since = READ_ONCE(lane->zeroing);
		if (!lane->why)
			idle = idle ?: lane;
		else if (!since || time_before(jiffies, since + LONG))
			return NULL;
	}
	return idle;
}

static void lane_work_fn(struct work_struct *work)
{
	struct dstb_fill *lane = container_of(work, struct dstb_fill, work);
	struct dstb_members *members = lane->members;
	unsigned int noio = memalloc_noio_save();

	dstb_fill_run(lane);
	smp_store_release(&lane->ended, true); /* after the batch: pairs with dispatch() */
	dstb_meta_now(&members->wi->gates.work);
	percpu_ref_put(&members->path->inflight);
	memalloc_noio_restore(noio);
}

/* A batch counts as a request, so that the map and the nodes stay. */
static void start(struct dstb_fill *lane)
{
	percpu_ref_get(&lane->members->path->inflight);
	/* It waits for the meta_wq, so it can't share a rescuer with that. */
	queue_work(lane->members->set->workers->submit, &lane->work);
}

/* Returns true if first writes are under way. */
static bool dispatch(struct dstb_lanes *lanes)
{
	struct dstb_fill *trims = &lanes->all[DSTB_LANES - 1], *lane;
	bool any = false;

	for (lane = lanes->all; lane <= trims; lane++) {
		if (!smp_load_acquire(&lane->ended)) /* pairs with lane_work_fn() */
			continue;
		lane->ended = false;
		lane->why = DSTB_GATE_OPEN;
	}
	dstb_fill_resume_postponed(trims);
	lane = find_lane(lanes);
	if (lane && dstb_fill_collect(lane, DSTB_GATE_FILL, waits_for_zeroes))
		start(lane);
	if (!trims->why && dstb_fill_collect(trims, DSTB_GATE_TRIM, is_taken))
		start(trims);
	for (lane = lanes->all; lane < trims; lane++)
		any |= lane->why;
	return any;
}

/* The work of the gates. It waits for nothing. */
static void work_fn(void *arg)
{
	struct dstb_lanes *lanes = arg;
	struct dstb_io_path *path = lanes->all[0].members->path;
	struct dstb_gates *gates = &path->wi->gates;
	bool soon = false;

	if (READ_ONCE(path->set->client.dead) || !dstb_gates_any_busy(gates))
		return;
	if (dstb_backlogs_delay_switches(path->set)) {
		soon = true;
	} else if (percpu_ref_tryget_live(&path->inflight)) {
		soon = dispatch(lanes);
		percpu_ref_put(&path->inflight);
	}
	if (dstb_gates_any_busy(gates))
		dstb_meta_later(&gates->work, soon ? LONG : RETRY);
}

/* Prepares the first writes and discards of a volume. Returns NULL without memory. May sleep. */
struct dstb_lanes *dstb_lanes_new(struct dstb_members *members)
{
	struct dstb_lanes *lanes = kvzalloc(sizeof(*lanes), GFP_KERNEL);
	u32 i;

	if (!lanes)
		return NULL;
	for (i = 0; i < DSTB_LANES; i++) {
		dstb_fill_init(&lanes->all[i], members);
		INIT_WORK(&lanes->all[i].work, lane_work_fn);
	}
	dstb_meta_work_init(&members->wi->gates.work, members->set->workers->submit, work_fn,
			    lanes);
	return lanes;
}

/* Ends the work of the gates for good. Nodes may still try to queue it. @lanes may be NULL. */
void dstb_lanes_stop(struct dstb_lanes *lanes)
{
	u32 i;

	if (!lanes)
		return;
	dstb_meta_disable(&lanes->all[0].members->wi->gates.work);
	for (i = 0; i < DSTB_LANES; i++)
		flush_work(&lanes->all[i].work);
}
