// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when a batch of first writes or discards begins. Each batch runs in a lane.
 *
 * Discards share a lane with the background zeroing. First writes usually take turns, because a
 * longer batch saves commits. But those with a late holder have batches beside the prompt one.
 *
 * Among them, a batch whose zeroes take long holds up only the extents on its own disks, and small
 * first writes pass it even there. If it gets no answers, it holds up none.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "moves/subextents.h"

#define STUCK	(HZ / 2)	/* zeroes are not waited for after so long without an answer */
#define MEMORY	(2 * HZ)	/* a holder that was late counts as such for at least so long */
#define RETRY	(HZ / 4)
#define SMALL	(SZ_4M >> SECTOR_SHIFT)	/* a batch that passes another one has at most so much */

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

/*
 * The next subextents of a stream wait, because their data can replace the zeroes of a long batch.
 */
static bool may_pass(const struct dstb_fill *fill, const struct dstb_fill *lane, u32 extent)
{
	struct dstb_gates *gates = &fill->members->wi->gates;

	return lane->sectors > DSTB_MAX_QUEUED &&
	       fill->sectors + dstb_subextents_sectors(gates->geo,
						       dstb_gate_wanted(gates, extent)) <=
		       SMALL;
}

static bool waits_for_zeroes(struct dstb_fill *fill, u32 extent)
{
	const struct dstb_fill *lane = dstb_lanes_of(fill)->all;
	u32 i;

	if (!dstb_fill_suits(fill, extent))
		return true;
	/* The first lane takes any extent. Otherwise two batches could keep one out by turns. */
	for (i = 0; i < DSTB_LANES - 1 && fill != lane && !fill->prompt; i++)
		if (lane[i].why == DSTB_GATE_FILL && !READ_ONCE(lane[i].prompt) &&
		    shares_holder(&lane[i], extent) &&
		    time_before(jiffies, READ_ONCE(lane[i].erase.sent) + STUCK) &&
		    !may_pass(fill, &lane[i], extent))
			return true;
	return false;
}

/* Returns the lane for the next batch of first writes, or NULL if that must wait. */
static struct dstb_fill *find_lane(struct dstb_lanes *lanes, bool prompt)
{
	struct dstb_fill *idle = NULL, *lane;
	unsigned long since;
	u32 alike = 0;

	for (lane = lanes->all; lane < lanes->all + DSTB_LANES - 1; lane++) {
		if (!lane->why)
			idle = idle ?: lane;
		if (!lane->why || READ_ONCE(lane->prompt) != prompt)
			continue;
		since = READ_ONCE(lane->zeroing);
		if (prompt || !since || time_before(jiffies, since + DSTB_LATE))
			return NULL;
		alike++;
	}
	/* One lane stays for the prompt batch. */
	return alike < DSTB_LANES - 2 ? idle : NULL;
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

static void start_first_writes(struct dstb_lanes *lanes, bool prompt)
{
	struct dstb_fill *lane = find_lane(lanes, prompt);

	if (!lane)
		return;
	lane->prompt = prompt;
	if (!dstb_fill_collect(lane, DSTB_GATE_FILL, waits_for_zeroes))
		return;
	dstb_background_note(lanes, lane->nr_scattered);
	start(lane);
}

/* Whoever discards wants the space to stay unwritten. */
static void start_last_lane(struct dstb_lanes *lanes, struct dstb_fill *lane)
{
	if (dstb_fill_collect(lane, DSTB_GATE_TRIM, NULL))
		WRITE_ONCE(lanes->background.active, false);
	else if (!dstb_background_collect(lane))
		return;
	start(lane);
}

/* Notes the holders that are late for a batch. When that has @ended, the others no longer are. */
static void note_late(struct dstb_lanes *lanes, const struct dstb_fill *lane, bool ended)
{
	const struct dstb_switch *s;
	u32 node, i;

	for (s = lane->switches; lane->why == DSTB_GATE_FILL && s < lane->switches + lane->nr; s++)
		for (i = 0; i < s->to.nr; i++) {
			node = dstb_slot_node(s->to.slots[i]);
			if (test_bit(node, lane->late)) {
				__set_bit(node, lanes->late);
				__set_bit(node, lanes->confirmed);
			} else if (ended) {
				__clear_bit(node, lanes->late);
			}
		}
}

/* While a late batch hangs, the other late holders get none that could show that they are well. */
static void forget_late(struct dstb_lanes *lanes)
{
	if (jiffies - lanes->forgotten < MEMORY)
		return;
	lanes->forgotten = jiffies;
	bitmap_and(lanes->late, lanes->late, lanes->confirmed, DSTB_MAX_NODES);
	bitmap_zero(lanes->confirmed, DSTB_MAX_NODES);
}

/* Returns true if first writes are under way. */
static bool dispatch(struct dstb_lanes *lanes)
{
	struct dstb_fill *trims = &lanes->all[DSTB_LANES - 1], *lane;
	bool any = false;

	for (lane = lanes->all; lane <= trims; lane++) {
		if (!smp_load_acquire(&lane->ended)) /* pairs with lane_work_fn() */
			continue;
		if (lane != trims)
			note_late(lanes, lane, true);
		lane->ended = false;
		lane->why = DSTB_GATE_OPEN;
	}
	dstb_fill_resume_postponed(trims);
	for (lane = lanes->all; lane < trims; lane++)
		note_late(lanes, lane, false);
	forget_late(lanes);
	if (!bitmap_empty(lanes->late, DSTB_MAX_NODES))
		start_first_writes(lanes, false);
	start_first_writes(lanes, true);
	if (!trims->why)
		start_last_lane(lanes, trims);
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

	if (READ_ONCE(path->set->client.dead) ||
	    (!dstb_gates_any_busy(gates) && !lanes->background.active))
		return;
	if (dstb_backlogs_delay_switches(path->set)) {
		soon = true;
	} else if (percpu_ref_tryget_live(&path->inflight)) {
		soon = dispatch(lanes);
		percpu_ref_put(&path->inflight);
	}
	if (dstb_gates_any_busy(gates) || lanes->background.active)
		dstb_meta_later(&gates->work, soon ? DSTB_LATE : RETRY);
}

/* Prepares the first writes and discards of a volume. Returns NULL without memory. May sleep. */
struct dstb_lanes *dstb_lanes_new(struct dstb_members *members)
{
	bool large = members->set->map.geo.data_offset > DST_DISK_META_SECTORS;
	/* Under load, commits are what the background zeroing of a large volume costs. */
	u32 last = large ? DSTB_MAX_ZEROED : DSTB_MAX_FILLS, i;
	struct dstb_lanes *lanes =
		vzalloc(sizeof(*lanes) + dstb_fill_bytes((DSTB_LANES - 1) * DSTB_MAX_FILLS + last));

	if (!lanes)
		return NULL;
	for (i = 0; i < DSTB_LANES; i++) {
		dstb_fill_init(&lanes->all[i], members, i == DSTB_LANES - 1 ? last : DSTB_MAX_FILLS,
			       (void *)(lanes + 1) + dstb_fill_bytes(i * DSTB_MAX_FILLS));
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
