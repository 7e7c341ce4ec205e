// SPDX-License-Identifier: GPL-2.0
/*
 * Changes sums in the cache. The caller keeps other writers away from their blocks.
 */
#include "lib/compat.h"
#include "lib/wait.h"
#include "sums/load.h"

#define STEP	32U		/* blocks that are summed before the page is locked */
#define RETRY	(HZ / 100 ?: 1)	/* nobody tells when a page is unpinned, or memory is free */
#define PATIENCE 100		/* retries */

/**
 * dstb_page_get() - pin the page that has the sum of an address
 * @sums:	of a volume with checksums
 * @address:	the address
 * @shard:	0 without parity
 *
 * Context: process. May wait for the write-back, and for other requests; so the caller has no page.
 * Return: the page, for dstb_page_put().
 */
struct dstb_sums_page *dstb_page_get(struct dstb_sums *sums, u64 address, u32 shard)
{
	struct dstb_sums_page *page = dstb_page_try_get(sums, address, shard);
	u32 tries = 0;

	if (likely(page))
		return page;
	atomic_inc(&sums->starved);
	do {
		if (!(++tries % PATIENCE))
			dstb_cache_overdraw();
		/* The worker does not run in a freeze, or in a stop. */
		if (!current->bio_list && percpu_ref_is_dying(sums->requests))
			dstb_sums_store(sums);
		else
			dstb_meta_now(&sums->work);
		dstb_wait_var(&sums->starved, (page = dstb_page_try_get(sums, address, shard)),
			      TASK_IDLE, RETRY);
	} while (!page);
	atomic_dec(&sums->starved);
	return page;
}

/* With @step 0, all blocks get the first of the @values. */
static void assign(struct dstb_sums_page *page, u64 address, u32 nr, const u32 *values, u32 step)
{
	u32 first = dstb_page_index(page, address), i;

	guard(spinlock_irqsave)(&page->lock);
	for (i = 0; i < nr; i++)
		WRITE_ONCE(page->all[first + i], values[i * step]);
	if (!page->confirmed)
		bitmap_set(page->own, first, nr);
	dstb_page_note_change(page, dstb_page_mask(page, address, nr * DST_DISK_SUM_BLOCK));
}

/* Gives some blocks of a pinned page the same sum, which may have DSTB_SUM_BUSY. Any context. */
void dstb_page_set(struct dstb_sums_page *page, u64 address, u32 nr_blocks, u32 sum)
{
	if (nr_blocks)
		assign(page, address, nr_blocks, &sum, 0);
}

/* Likewise, the sums of @data, or of zeroes if that is NULL. They get the @flags. */
void dstb_page_set_from(struct dstb_sums_page *page, u64 address, u32 nr_blocks, const void *data,
			u32 flags)
{
	u32 values[STEP] DSTB_UNINITIALIZED, nr, i;

	if (!data) {
		dstb_page_set(page, address, nr_blocks, DSTB_SUM_OF_ZEROES | flags);
		return;
	}
	for (; nr_blocks; nr_blocks -= nr, address += nr * DST_DISK_SUM_BLOCK) {
		nr = min(nr_blocks, STEP);
		for (i = 0; i < nr; i++, data += DSTB_SUM_BYTES)
			values[i] = dstb_sum_of(data) | flags;
		assign(page, address, nr, values, 1);
	}
}

/* Ends DSTB_SUM_BUSY. After a failed write, each copy may have either version. Any context. */
void dstb_page_end_write(struct dstb_sums_page *page, u64 address, u32 nr_blocks, bool ok)
{
	u32 *sum = page->all + dstb_page_index(page, address), *end = sum + nr_blocks;

	guard(spinlock_irqsave)(&page->lock);
	for (; sum < end; sum++)
		WRITE_ONCE(*sum, ok ? *sum & DSTB_SUM_MASK : DSTB_SUM_UNKNOWN);
	dstb_page_note_change(page, dstb_page_mask(page, address, nr_blocks * DST_DISK_SUM_BLOCK));
}

/* Gives whole blocks of one extent the sums of @data, or of zeroes. As dstb_page_get(). */
void dstb_sums_set(struct dstb_sums *sums, u64 address, u32 shard, u64 nr_sectors, const void *data)
{
	u64 end = dstb_sums_cover(sums, address) ? address + nr_sectors : 0;
	struct dstb_sums_page *page;
	u32 len;

	for (; address < end; address += len) {
		page = dstb_page_get(sums, address, shard);
		len = min(end, page->address + dstb_page_sectors(sums)) - address;
		dstb_page_set_from(page, address, len / DST_DISK_SUM_BLOCK, data, 0);
		dstb_page_put(page);
		data = data ? data + (len << SECTOR_SHIFT) : NULL;
	}
}

/* Makes the sum of the block with this address unknown. As dstb_page_get(). */
void dstb_sums_forget(struct dstb_sums *sums, u64 address, u32 shard)
{
	struct dstb_sums_page *page __free(dstb_page) = NULL;

	if (!dstb_sums_cover(sums, address))
		return;
	page = dstb_page_get(sums, address, shard);
	dstb_page_set(page, round_down(address, DST_DISK_SUM_BLOCK), 1, DSTB_SUM_UNKNOWN);
}

/* Lets all holders get the sums of a range in one page again. As dstb_page_get(). */
void dstb_sums_touch(struct dstb_sums *sums, u64 address, u32 shard, u32 nr_sectors)
{
	struct dstb_sums_page *page __free(dstb_page) = NULL;

	if (!dstb_sums_cover(sums, address))
		return;
	page = dstb_page_get(sums, address, shard);
	guard(spinlock_irq)(&page->lock);
	dstb_page_note_change(page, dstb_page_mask(page, address, nr_sectors));
}

/*
 * Like dstb_sums_touch(), for a copy that is about to count as having the range. Its own table may
 * have later stamps, so the page is confirmed without it. Returns as dstb_page_confirm().
 */
int dstb_sums_hand_on(struct dstb_sums *sums, u64 address, u32 nr_sectors)
{
	struct dstb_sums_page *page __free(dstb_page) = NULL;

	if (!sums->on)
		return 0;
	page = dstb_page_get(sums, address, 0);
	scoped_guard(spinlock_irq, &page->lock)
		dstb_page_note_change(page, dstb_page_mask(page, address, nr_sectors));
	return dstb_page_confirm(page);
}
