// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when a batch of first writes or discards begins. Each batch runs in a batch worker.
 *
 * Discards share a batch worker with the background zeroing. First writes usually take turns,
 * because a longer batch saves commits. But those with a late holder get batches of their own,
 * beside the one "prompt" batch, which has no late holder.
 *
 * Among the late batches, one whose zeroes take long holds up only the extents on its own disks,
 * and small first writes overtake it even there. If it gets no answers, it holds up none.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "moves/subextents.h"

#define STUCK	(HZ / 2)	/* zeroes are not waited for after so long without an answer */
#define LATE_TIME	(2 * HZ) /* a holder that was late counts as such for at least so long */
#define RETRY	(HZ / 4)
#define SMALL	(SZ_4M >> SECTOR_SHIFT)	/* the largest batch that may overtake another one */

static bool shares_holder(const struct dstb_fill *worker, u32 extent)
{
	const struct dstb_switch *s;
	struct dstb_extent entry;
	u32 i;

	dstb_map_get(&worker->members->set->map, extent, &entry);
	for (s = worker->switches; s < worker->switches + worker->nr; s++)
		for (i = 0; i < entry.nr; i++)
			if (dstb_extent_find(&s->to, dstb_slot_node(entry.slots[i])) < s->to.nr)
				return true;
	return false;
}

/*
 * Only small first writes overtake a long batch. The next subextents of a sequential writer wait,
 * because in a long batch their data can replace the zeroes.
 */
static bool may_overtake(const struct dstb_fill *fill, const struct dstb_fill *worker, u32 extent)
{
	struct dstb_extent_locks *locks = &fill->members->wi->locks;

	return worker->sectors > DSTB_MAX_QUEUED &&
	       fill->sectors + dstb_subextents_sectors(locks->geo,
						       dstb_extent_lock_wanted(locks, extent)) <=
		       SMALL;
}

static bool waits_for_zeroes(struct dstb_fill *fill, u32 extent)
{
	const struct dstb_fill *worker = dstb_batch_workers_of(fill)->all;
	u32 i;

	if (!dstb_fill_suits(fill, extent))
		return true;
	/* The first batch worker takes any extent. Or two alternating batches could starve one. */
	for (i = 0; i < DSTB_BATCH_WORKERS - 1 && fill != worker && !fill->prompt; i++)
		if (worker[i].why == DSTB_LOCK_FILL && !READ_ONCE(worker[i].prompt) &&
		    shares_holder(&worker[i], extent) &&
		    time_before(jiffies, READ_ONCE(worker[i].erase.sent) + STUCK) &&
		    !may_overtake(fill, &worker[i], extent))
			return true;
	return false;
}

/* Returns the batch worker for the next batch of first writes, or NULL if that must wait. */
static struct dstb_fill *find_batch_worker(struct dstb_batch_workers *workers, bool prompt)
{
	struct dstb_fill *idle = NULL, *worker;
	unsigned long since;
	u32 alike = 0;

	for (worker = workers->all; worker < workers->all + DSTB_BATCH_WORKERS - 1;
	     worker++) {
		if (!worker->why)
			idle = idle ?: worker;
		if (!worker->why || READ_ONCE(worker->prompt) != prompt)
			continue;
		since = READ_ONCE(worker->zeroing);
		if (prompt || !since || time_before(jiffies, since + DSTB_LATE))
			return NULL;
		alike++;
	}
	/* One batch worker stays for the prompt batch. */
	return alike < DSTB_BATCH_WORKERS - 2 ? idle : NULL;
}

static void batch_worker_work_fn(struct work_struct *work)
{
	struct dstb_fill *worker = container_of(work, struct dstb_fill, work);
	struct dstb_members *members = worker->members;
	unsigned int noio = memalloc_noio_save();

	dstb_fill_run(worker);
	smp_store_release(&worker->ended, true); /* after the batch: pairs with dispatch() */
	dstb_meta_now(&members->wi->locks.work);
	percpu_ref_put(&members->path->inflight);
	memalloc_noio_restore(noio);
}

/* A batch counts as a request, so that the map and the nodes stay. */
static void start(struct dstb_fill *worker)
{
	percpu_ref_get(&worker->members->path->inflight);
	/* It waits for the meta_wq, so it can't share a rescuer with that. */
	queue_work(worker->members->set->workers->submit, &worker->work);
}

static void start_first_writes(struct dstb_batch_workers *workers, bool prompt)
{
	struct dstb_fill *worker = find_batch_worker(workers, prompt);

	if (!worker)
		return;
	worker->prompt = prompt;
	if (!dstb_fill_collect(worker, DSTB_LOCK_FILL, waits_for_zeroes))
		return;
	dstb_background_note(workers, worker->nr_scattered);
	start(worker);
}

/* Whoever discards wants the space to stay unwritten. */
static void start_last_batch_worker(struct dstb_batch_workers *workers,
				    struct dstb_fill *worker)
{
	if (dstb_fill_collect(worker, DSTB_LOCK_TRIM, NULL))
		WRITE_ONCE(workers->background.active, false);
	else if (!dstb_background_collect(worker))
		return;
	start(worker);
}

/*
 * Notes the holders that are late for a batch. Once the batch has @ended, its other holders no
 * longer count as late.
 */
static void note_late(struct dstb_batch_workers *workers, const struct dstb_fill *worker,
		      bool ended)
{
	const struct dstb_switch *s;
	u32 node, i;

	for (s = worker->switches;
	     worker->why == DSTB_LOCK_FILL && s < worker->switches + worker->nr; s++)
		for (i = 0; i < s->to.nr; i++) {
			node = dstb_slot_node(s->to.slots[i]);
			if (test_bit(node, worker->late)) {
				__set_bit(node, workers->late);
				__set_bit(node, workers->confirmed);
			} else if (ended) {
				__clear_bit(node, workers->late);
			}
		}
}

/*
 * Forgets the holders that were not late for a while. While a late batch hangs, the other late
 * holders get no batch that could show that they are fast again.
 */
static void forget_late(struct dstb_batch_workers *workers)
{
	if (jiffies - workers->forgotten < LATE_TIME)
		return;
	workers->forgotten = jiffies;
	bitmap_and(workers->late, workers->late, workers->confirmed,
		   DSTB_MAX_NODES);
	bitmap_zero(workers->confirmed, DSTB_MAX_NODES);
}

/* Returns true if first writes are under way. */
static bool dispatch(struct dstb_batch_workers *workers)
{
	struct dstb_fill *trims = &workers->all[DSTB_BATCH_WORKERS - 1], *worker;
	bool any = false;

	for (worker = workers->all; worker <= trims; worker++) {
		if (!smp_load_acquire(&worker->ended)) /* pairs with batch_worker_work_fn() */
			continue;
		if (worker != trims)
			note_late(workers, worker, true);
		worker->ended = false;
		worker->why = DSTB_LOCK_NONE;
	}
	dstb_fill_resume_postponed(trims);
	for (worker = workers->all; worker < trims; worker++)
		note_late(workers, worker, false);
	forget_late(workers);
	if (!bitmap_empty(workers->late, DSTB_MAX_NODES))
		start_first_writes(workers, false);
	start_first_writes(workers, true);
	if (!trims->why)
		start_last_batch_worker(workers, trims);
	for (worker = workers->all; worker < trims; worker++)
		any |= worker->why;
	return any;
}

/* The dispatcher, which runs as dstb_extent_locks.work. It waits for nothing. */
static void work_fn(void *arg)
{
	struct dstb_batch_workers *workers = arg;
	struct dstb_io_path *path = workers->all[0].members->path;
	struct dstb_extent_locks *locks = &path->wi->locks;
	bool soon = false;

	if (READ_ONCE(path->set->client.dead) ||
	    (!dstb_extent_locks_any_busy(locks) && !workers->background.active))
		return;
	if (dstb_backlogs_delay_switches(path->set)) {
		soon = true;
	} else if (percpu_ref_tryget_live(&path->inflight)) {
		soon = dispatch(workers);
		percpu_ref_put(&path->inflight);
	}
	if (dstb_extent_locks_any_busy(locks) || workers->background.active)
		dstb_meta_later(&locks->work, soon ? DSTB_LATE : RETRY);
}

/* Prepares the first writes and discards of a volume. Returns NULL without memory. May sleep. */
struct dstb_batch_workers *dstb_batch_workers_new(struct dstb_members *members)
{
	bool large = members->set->map.geo.data_offset > DST_DISK_META_SECTORS;
	/* Under load, commits are what the background zeroing of a large volume costs. */
	u32 last = large ? DSTB_MAX_ZEROED : DSTB_MAX_FILLS, i;
	struct dstb_batch_workers *workers =
		vzalloc(sizeof(*workers) +
			dstb_fill_bytes((DSTB_BATCH_WORKERS - 1) * DSTB_MAX_FILLS + last));

	if (!workers)
		return NULL;
	for (i = 0; i < DSTB_BATCH_WORKERS; i++) {
		dstb_fill_init(&workers->all[i], members,
			       i == DSTB_BATCH_WORKERS - 1 ? last : DSTB_MAX_FILLS,
			       (void *)(workers + 1) + dstb_fill_bytes(i * DSTB_MAX_FILLS));
		INIT_WORK(&workers->all[i].work, batch_worker_work_fn);
	}
	dstb_meta_work_init(&members->wi->locks.work, members->set->workers->submit, work_fn,
			    workers);
	return workers;
}

/* Ends the dispatcher for good. Nodes may still try to queue it. @workers may be NULL. */
void dstb_batch_workers_stop(struct dstb_batch_workers *workers)
{
	u32 i;

	if (!workers)
		return;
	dstb_meta_disable(&workers->all[0].members->wi->locks.work);
	for (i = 0; i < DSTB_BATCH_WORKERS; i++)
		flush_work(&workers->all[i].work);
}
