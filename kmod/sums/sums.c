// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and stops the checksums of a volume, and keeps what its records say about them.
 */
#include <linux/random.h>
#include <linux/vmalloc.h>

#include "sums/sums.h"

#define MAX_WORKERS	64	/* requests that examine blocks at a time */

/* Lets the new holders of a move get the pages of its extent, until dstb_sums_end_move(). */
void dstb_sums_begin_move(struct dstb_sums *sums, struct dstb_sums_move *move)
{
	guard(spinlock_irq)(&sums->set->lock);
	list_add(&move->list, &sums->moves);
}

void dstb_sums_end_move(struct dstb_sums *sums, struct dstb_sums_move *move)
{
	guard(spinlock_irq)(&sums->set->lock);
	list_del(&move->list);
}

/* Lets the next record say how far the summing pass has got. Process context. */
void dstb_sums_note_summed(struct dstb_sums *sums, u64 address)
{
	guard(spinlock_irq)(&sums->set->lock);
	WRITE_ONCE(sums->state.summed, address);
}

/* Fills in @status. The map is not replaced meanwhile. Process context. */
void dstb_sums_get_status(struct dstb_sums *sums, struct dstb_sums_status *status)
{
	struct dstb_node_set *set = sums->set;
	const struct dstb_geometry *geo = &set->map.geo;
	u64 unit = dstb_subextents_sectors(geo, 1) * dstb_holders_needed(geo), left = 0, extent;

	guard(spinlock_irq)(&set->lock);
	extent = max_t(u64, sums->state.summed >> geo->shift, dstb_journal_extents(geo));
	for (; sums->on && extent < geo->nr_extents; dstb_nodes_pause_scan(set, extent++))
		left += dstb_count_subextents(dstb_map_written(&set->map, extent)) * unit;
	status->on = sums->on;
	status->written = set->map.nr_subextents * unit;
	for (extent = 0; extent < dstb_journal_extents(geo); extent++)
		status->written -=
			dstb_count_subextents(dstb_map_written(&set->map, extent)) * unit;
	status->summed = sums->on ? status->written - min(left, status->written) : 0;
	status->resummed = atomic64_read(&sums->resummed);
}

/* A new salt voids whatever the tables have. */
static struct dstb_sums_state new_state(const struct dstb_sums *sums, bool off)
{
	if (off)
		return (struct dstb_sums_state) { .off = true };
	return (struct dstb_sums_state) {
		.salt = get_random_u64() | 1, .era = 1,
		.summed = sums->set->map.nr_subextents ? 0 : DST_DISK_ALL_SUMMED,
	};
}

/* Turns the checksums of a frozen volume on or off. No write may follow before a commit. Sleeps. */
void dstb_sums_turn(struct dstb_sums *sums, bool off)
{
	struct dstb_sums_state state = new_state(sums, off);

	dstb_sums_store(sums);
	dstb_cache_empty(sums);
	guard(spinlock_irq)(&sums->set->lock);
	sums->state = state;
	WRITE_ONCE(sums->on, !off);
}

/**
 * dstb_sums_init() - prepare the checksums of a volume that is being made
 * @sums:	zeroed, except for its pointers to the volume
 * @super:	the superblock of the volume. Its first record must precede all requests
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_sums_exit() in both cases.
 */
int dstb_sums_init(struct dstb_sums *sums, const struct dstb_super *super)
{
	sums->state = super->sums;
	sums->state.era++;
	if (!super->sums.off && !dstb_super_has_room(super, super->guest))
		sums->state = (struct dstb_sums_state) {};
	else if (!super->sums.salt || !sums->state.era)
		sums->state = new_state(sums, super->sums.off);
	sums->on = sums->state.salt;
	sums->turns = 2;
	INIT_LIST_HEAD(&sums->moves);
	mutex_init(&sums->store_lock);
	sums->wq = alloc_workqueue("dstb-sums", WQ_MEM_RECLAIM | WQ_UNBOUND, MAX_WORKERS);
	if (!sums->wq)
		return -ENOMEM;
	dstb_meta_work_init(&sums->work, sums->wq, dstb_sums_work_fn, sums);
	sums->batch = dstb_sums_batch_alloc();
	if (!sums->batch)
		return -ENOMEM;
	return mempool_init_kmalloc_pool(&sums->buffers, 1, DSTB_PAGE_BYTES) ?:
	       dstb_cache_add_volume(sums);
}

/* Ends the worker for good. dstb_sums_store() still works. No request runs. May sleep. */
void dstb_sums_stop(struct dstb_sums *sums)
{
	if (sums->wq)
		dstb_meta_disable(&sums->work);
}

/* The reverse of dstb_sums_init(), after dstb_sums_stop(). Also if that was not called. */
void dstb_sums_exit(struct dstb_sums *sums)
{
	if (sums->wq)
		destroy_workqueue(sums->wq);
	dstb_cache_remove_volume(sums);
	mempool_exit(&sums->buffers);
	vfree(sums->batch);
}
