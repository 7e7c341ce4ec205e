// SPDX-License-Identifier: GPL-2.0
/*
 * Copiers let the worker copy many runs at a time. Each has its buffers, and copies one run with
 * synchronous I/O. The worker uses as many as the windows of the nodes take (endpoint/throttle.c).
 *
 * The worker allocates its first copier before it locks anything. It can do without the others, and
 * frees them all when it returns. Only the worker calls the functions of this file.
 */
#include <linux/mm.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "lib/wait.h"
#include "resync/resync.h"

#define BUF_BYTES	(DSTB_META_IO_SECTORS << SECTOR_SHIFT)
#define MAX_EXTRA	256UL	/* copiers of all volumes, beyond the first of each */
#define SLACK_MS	50	/* a sleep for the operator's limit may take so much too long */
#define SHORT_RUN	(SZ_64K >> SECTOR_SHIFT)
#define SHORT_RUN_NS	(250 * NSEC_PER_USEC)	/* of the round trip, for each further copier */

static atomic_t extra_copiers;

static bool is_urgent(const struct dstb_bulk *bulk)
{
	const struct dstb_copier *copier = container_of(bulk, struct dstb_copier, bulk);
	const struct dstb_sync *sync = copier->sync;

	return READ_ONCE(sync->stop) || copier->extent == DSTB_NO_EXTENT ||
	       dstb_extent_lock_reason(&sync->wi->locks, copier->extent) ||
	       (copier->locked && !list_empty_careful(&copier->locked->waiters));
}

static void run_copier(struct dstb_copier *copier)
{
	struct dstb_sync *sync = copier->sync;

	copier->run(copier);
	spin_lock_irq(&sync->lock);
	list_move(&copier->list, &sync->idle_copiers);
	WRITE_ONCE(sync->nr_running, sync->nr_running - 1);
	spin_unlock_irq(&sync->lock);
	wake_up(&sync->copier_ended);
}

static void copier_work_fn(struct work_struct *work)
{
	unsigned int noio = memalloc_noio_save();

	run_copier(container_of(work, struct dstb_copier, work));
	memalloc_noio_restore(noio);
}

/* ---- memory ---- */

static void free_copier(struct dstb_copier *copier)
{
	if (!copier)
		return;
	flush_work(&copier->work);
	vfree(copier->from);
	vfree(copier->rows);
	kfree(copier);
}

static bool add_rows(struct dstb_copier *copier, gfp_t gfp)
{
	const struct dstb_geometry *geo = &copier->sync->set->map.geo;
	u32 own = PAGE_ALIGN(sizeof(struct dstb_rows)), room = dstb_rows_room(geo);
	void *memory = __vmalloc(own + dstb_rows_bytes(geo, room), gfp);

	if (!memory)
		return false;
	copier->rows = memset(memory, 0, own);
	copier->rows->bulk = &copier->bulk;
	dstb_rows_init(copier->rows, copier->sync->path, memory + own, room);
	return true;
}

static bool add_copier(struct dstb_sync *sync, gfp_t gfp)
{
	struct dstb_copier *copier = kzalloc(sizeof(*copier), gfp);
	const struct dstb_geometry *geo = &sync->set->map.geo;
	u32 bytes = dstb_copier_sectors(geo) << SECTOR_SHIFT;

	if (!copier)
		return false;
	INIT_WORK(&copier->work, copier_work_fn);
	copier->sync = sync;
	copier->bulk.is_urgent = is_urgent;
	copier->from = __vmalloc(2 * bytes + PAGE_SIZE, gfp);
	if (!copier->from || (dstb_has_parity(geo) && !add_rows(copier, gfp))) {
		free_copier(copier);
		return false;
	}
	copier->to = copier->from + bytes;
	copier->part = copier->to + bytes;
	sync->nr_copiers++;
	spin_lock_irq(&sync->lock);
	list_add(&copier->list, &sync->idle_copiers);
	spin_unlock_irq(&sync->lock);
	return true;
}

/* All extra copiers together take about an eighth of the memory. */
static void add_extra_copier(struct dstb_sync *sync)
{
	unsigned long most = min(totalram_pages() / 8 / PFN_UP(2 * BUF_BYTES), MAX_EXTRA);

	if (atomic_inc_return(&extra_copiers) > most ||
	    !add_copier(sync, GFP_NOIO | __GFP_NORETRY | __GFP_NOWARN))
		atomic_dec(&extra_copiers);
}

/* One copier must be idle. */
static void remove_copier(struct dstb_sync *sync)
{
	struct dstb_copier *copier;

	spin_lock_irq(&sync->lock);
	copier = list_last_entry(&sync->idle_copiers, struct dstb_copier, list);
	list_del(&copier->list);
	spin_unlock_irq(&sync->lock);
	free_copier(copier);
	if (--sync->nr_copiers)
		atomic_dec(&extra_copiers);
}

/* Allocates the first copier. Returns false without memory. */
bool dstb_copiers_init(struct dstb_sync *sync)
{
	return add_copier(sync, GFP_KERNEL | __GFP_NOWARN);
}

/* Frees all copiers. None is running. */
void dstb_copiers_exit(struct dstb_sync *sync)
{
	while (sync->nr_copiers)
		remove_copier(sync);
}

/* ---- running copiers ---- */

/* Without memory, a copier may get no thread. Requests may wait for it, so the worker runs it. */
static void run_pending_copier(struct dstb_sync *sync)
{
	struct dstb_copier *copier, *found = NULL;

	spin_lock_irq(&sync->lock);
	list_for_each_entry(copier, &sync->running_copiers, list)
		if (work_pending(&copier->work))
			found = copier;
	spin_unlock_irq(&sync->lock);
	if (found && cancel_work(&found->work))
		run_copier(found);
}

static void wait_for_fewer(struct dstb_sync *sync, u32 nr)
{
	while (!wait_event_idle_timeout(sync->copier_ended, READ_ONCE(sync->nr_running) < nr,
					HZ / 10))
		run_pending_copier(sync);
	smp_rmb(); /* read the count before the results: pairs with the lock in run_copier() */
}

/* Short runs fill no window. So that distance does not slow them, they go by the round trip. */
static u32 count_wanted(const struct dstb_sync *sync)
{
	const struct dstb_node *node;
	u64 sectors = 0, trip_ns = 0;
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++) {
		node = sync->set->nodes[i];
		sectors += dstb_throttle_sectors(node->ep);
		if (sync->last_run <= SHORT_RUN && dstb_node_is_up(node) &&
		    !dstb_node_is_write_behind(node))
			trip_ns = max(trip_ns, READ_ONCE(node->ep->timing.best_trip_ns));
	}
	return min_t(u64, div_u64(sectors, dstb_sync_run_sectors(sync)) +
			  div_u64(trip_ns, SHORT_RUN_NS) + 2, DSTB_MAX_COPIERS);
}

/**
 * dstb_copier_get() - wait for an idle copier
 * @sync:	the worker
 *
 * The worker may use the copier itself, or start it. It stays idle until it is started.
 *
 * Context: the worker; sleeps.
 * Return: the copier. Its I/O is urgent, until the caller sets its extent.
 */
struct dstb_copier *dstb_copier_get(struct dstb_sync *sync)
{
	u32 wanted = count_wanted(sync);
	struct dstb_copier *copier;

	if (READ_ONCE(sync->nr_running) == sync->nr_copiers && sync->nr_copiers < wanted)
		add_extra_copier(sync);
	wait_for_fewer(sync, min(wanted, sync->nr_copiers));
	if (sync->nr_copiers > 4 * wanted)
		remove_copier(sync);
	spin_lock_irq(&sync->lock);
	copier = list_first_entry(&sync->idle_copiers, struct dstb_copier, list);
	spin_unlock_irq(&sync->lock);
	copier->extent = DSTB_NO_EXTENT;
	copier->locked = NULL;
	copier->has_extent = false;
	copier->mended = 0;
	copier->still_wrong = false;
	copier->met_damage = false;
	return copier;
}

/* Lets a copier from dstb_copier_get() call @run. It has the address of its run. */
void dstb_copier_start(struct dstb_copier *copier, void (*run)(struct dstb_copier *copier))
{
	struct dstb_sync *sync = copier->sync;

	copier->run = run;
	sync->last_run = copier->place.nr_sectors;
	copier->extent = copier->address >> sync->set->map.geo.shift;
	spin_lock_irq(&sync->lock);
	list_move(&copier->list, &sync->running_copiers);
	WRITE_ONCE(sync->nr_running, sync->nr_running + 1);
	spin_unlock_irq(&sync->lock);
	queue_work(dstb_copier_wq, &copier->work);
}

/* Waits until no copier is running. */
void dstb_copiers_drain(struct dstb_sync *sync)
{
	wait_for_fewer(sync, 1);
}

/* ---- the operator's limit ---- */

/* Counts sectors against the limit. */
void dstb_sync_charge(struct dstb_sync *sync, u32 nr_sectors)
{
	if (dstb_setting(sync->set, DST_SET_RESYNC_LIMIT))
		sync->owed += (u64)nr_sectors << SECTOR_SHIFT;
}

/* Waits until the limit allows what was counted so far, or until the worker is to stop. */
void dstb_sync_obey_limit(struct dstb_sync *sync)
{
	u64 limit, now, due = 0;

	while (sync->owed && (limit = dstb_setting(sync->set, DST_SET_RESYNC_LIMIT))) {
		now = ktime_get_ns();
		/* A superblock can have any limit, and the result must fit into 64 bits. */
		due = sync->paid_ns + div64_u64(min(sync->owed, SZ_8G) * NSEC_PER_SEC, limit);
		if (now >= due || READ_ONCE(sync->stop))
			break;
		dstb_wait_var(sync->set, READ_ONCE(sync->stop) ||
			      dstb_setting(sync->set, DST_SET_RESYNC_LIMIT) != limit, TASK_IDLE,
			      nsecs_to_jiffies(due - now) + 1);
	}
	/* Sleeps take too long, so a little time may be made up. */
	now = ktime_get_ns();
	sync->paid_ns = clamp(due, now - min_t(u64, now, SLACK_MS * NSEC_PER_MSEC), now);
	sync->owed = 0;
}
