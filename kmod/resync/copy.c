// SPDX-License-Identifier: GPL-2.0
/*
 * The one loop that cuts a copy into runs, and gives them to copiers. The kind of the copy says
 * what a copier does with its run. Most copies lock their region, and the last copier unlocks it.
 * A move and a verification let writes go on.
 *
 * Only the worker calls the functions of this file, except dstb_run_locked().
 */
#include "lib/wait.h"
#include "resync/resync.h"

#define ROOM_WAIT	(HZ / 10)

static bool has_room(const struct dstb_copy *copy, u64 nr_sectors)
{
	const struct dstb_sync *sync = copy->sync;
	const struct dstb_node *node;
	u32 i;

	nr_sectors += (u64)READ_ONCE(sync->nr_running) * dstb_sync_run_sectors(sync);
	for (i = 0; i < sync->set->nr_data; i++) {
		node = sync->set->nodes[i];
		if (!dstb_backlog_has_room(node, nr_sectors << SECTOR_SHIFT) &&
		    (dstb_copy_fills(copy, node) ||
		     (!copy->to && test_bit(copy->nr, sync->wi->unclean))))
			return false;
	}
	return true;
}

/*
 * Returns true if @nr_sectors of a copy fit into the backlogs, now or in a moment. Call it while no
 * write waits for the copy, because no write may wait for an asynchronous node.
 */
bool dstb_copy_wait_for_room(const struct dstb_copy *copy, u64 nr_sectors)
{
	if (has_room(copy, nr_sectors))
		return true;
	dstb_copiers_drain(copy->sync);
	return dstb_wait_var(copy->sync->set, has_room(copy, nr_sectors), TASK_IDLE, ROOM_WAIT);
}

static void fail(struct dstb_copy *copy, int err)
{
	cmpxchg(&copy->err, 0, err);
}

static void put_lock(struct dstb_copy *copy)
{
	if (!atomic_dec_and_test(&copy->users))
		return;
	if (!copy->err && copy->kind->complete)
		copy->kind->complete(copy);
	dstb_write_intent_unlock(copy->sync->wi, &copy->lock);
	smp_store_release(&copy->ended, true); /* it may be freed: pairs with dstb_copies_reap() */
}

static void run_fn(struct dstb_copier *copier)
{
	struct dstb_copy *copy = copier->copy;

	fail(copy, copy->kind->run(copier));
	if (copy->lock.region)
		put_lock(copy);
}

/* Finds the next run before @end. Returns its sectors, or 0 if there is none. */
static u32 next_run(const struct dstb_copy *copy, u64 *address, u64 end)
{
	const struct dstb_map *map = &copy->sync->set->map;
	u32 most = dstb_sync_run_sectors(copy->sync), len;
	bool skip = false;

	for (;; *address += len) {
		len = copy->kind->needs_two && !copy->sync->wi->sums->on ?
		      dstb_next_to_compare(map, address, end, most) :
		      dstb_map_next_written(map, address, end, most);
		len = min_t(u32, len, DSTB_META_IO_SECTORS - (u32)*address % DSTB_META_IO_SECTORS);
		if (len && copy->kind->skips_lost)
			len = dstb_lost_measure(&copy->sync->wi->damage->lost, *address, len,
						&skip);
		if (len && copy->kind->cut)
			len = copy->kind->cut(copy, *address, len, &skip);
		if (!len || !skip)
			return len;
	}
}

static void start_run(struct dstb_copy *copy, u64 address, u32 nr_sectors)
{
	struct dstb_sync *sync = copy->sync;
	struct dstb_copier *copier = dstb_copier_get(sync);

	if (READ_ONCE(sync->stop))
		fail(copy, -EAGAIN);
	if (READ_ONCE(copy->err))
		return;
	copier->copy = copy;
	copier->address = address;
	copier->nr = dstb_write_intent_region(sync->wi, address);
	dstb_locate(&sync->set->map, address, nr_sectors, &copier->place);
	copier->locked = copy->lock.region;
	if (copier->locked)
		atomic_inc(&copy->users);
	if (copy->kind->pace == DSTB_COPY_LIMITED)
		dstb_sync_charge(sync, nr_sectors);
	if (copy->kind->pace == DSTB_COPY_AT_ONCE)
		run_fn(copier);
	else
		dstb_copier_start(copier, run_fn);
}

/* Returns true if a copy waits between its runs. It must not while it holds writes up. */
static bool may_pause(const struct dstb_copy *copy)
{
	struct dstb_write_intent *wi = copy->sync->wi;

	return copy->kind->pace == DSTB_COPY_LIMITED && !copy->lock.region &&
	       dstb_extent_lock_reason(&wi->locks, dstb_region_extent(wi, copy->nr)) !=
		       DSTB_LOCK_MOVE;
}

/**
 * dstb_copy_range() - give the written sectors of a range to copiers
 * @copy:	the copy. Its result is final after dstb_copiers_drain()
 * @address:	the first sector
 * @end:	the one after the last, in the same extent
 *
 * Context: the worker; sleeps until the last run has a copier.
 */
void dstb_copy_range(struct dstb_copy *copy, u64 address, u64 end)
{
	struct dstb_sync *sync = copy->sync;
	struct dstb_faults *faults = &sync->set->faults;
	u32 len;

	for (; !READ_ONCE(copy->err) && (len = next_run(copy, &address, end)); address += len) {
		if (may_pause(copy)) {
			dstb_sync_obey_limit(sync);
			while (!READ_ONCE(sync->stop) && !dstb_copy_wait_for_room(copy, len))
				;
		}
		start_run(copy, address, len);
		if (dstb_fault_slows_regions(faults) && may_pause(copy)) {
			dstb_copiers_drain(sync);
			if (copy->err != -EAGAIN)
				dstb_fault_wait(faults, &faults->region_ms);
		}
	}
}

/**
 * dstb_copy_locked() - like dstb_copy_range(), with the region locked
 * @copy:	a new copy of a region that is not under way. With DSTB_COPY_AT_ONCE, it has ended
 *		when this returns
 * @address:	the first sector
 * @end:	the one after the last, in the same region
 *
 * Context: the worker; sleeps until the last run has a copier.
 * Return: false if it got no lock, because the worker is stopping, or the extent is changing.
 */
bool dstb_copy_locked(struct dstb_copy *copy, u64 address, u64 end)
{
	if (!dstb_write_intent_lock(copy->sync->wi, &copy->lock, copy->nr, &copy->sync->stop)) {
		copy->err = -EAGAIN;
		copy->ended = true;
		return false;
	}
	atomic_set(&copy->users, 1);
	if (copy->kind->begin)
		copy->err = copy->kind->begin(copy);
	dstb_copy_range(copy, address, end);
	put_lock(copy);
	return true;
}

/* Like dstb_copy_locked(), for all of the region. The worker calls end() of its kind later. */
void dstb_copy_start(struct dstb_copy *copy)
{
	u32 shift = copy->sync->wi->shift;

	list_add_tail(&copy->list, &copy->sync->copies);
	dstb_copy_locked(copy, (u64)copy->nr << shift, (copy->nr + 1ULL) << shift);
}

/* Calls @read with the region of a run locked. For a copier whose copy has no lock. */
int dstb_run_locked(struct dstb_copier *copier, u32 leg,
		    int (*read)(struct dstb_copier *copier, u32 leg))
{
	struct dstb_sync *sync = copier->sync;
	struct dstb_region_lock lock;
	int err;

	guard(mutex)(&sync->damage_lock);
	if (READ_ONCE(copier->copy->err) ||
	    !dstb_write_intent_lock(sync->wi, &lock, copier->nr, &sync->stop))
		return -EAGAIN;
	copier->locked = lock.region;
	dstb_sync_begin(copier);
	err = read(copier, leg);
	copier->locked = NULL;
	dstb_write_intent_unlock(sync->wi, &lock);
	fail(copier->copy, err); /* before the next copier tries a bad disk */
	return err;
}

/* Takes the results of the regions that have ended. */
void dstb_copies_reap(struct dstb_sync *sync)
{
	struct dstb_copy *copy, *next;

	list_for_each_entry_safe(copy, next, &sync->copies, list) {
		if (!smp_load_acquire(&copy->ended)) /* pairs with put_lock() */
			continue;
		list_del(&copy->list);
		copy->kind->end(copy);
	}
}

/* Waits for all regions under way, and takes their results. */
void dstb_copies_finish(struct dstb_sync *sync)
{
	dstb_copiers_drain(sync);
	dstb_copies_reap(sync);
}
