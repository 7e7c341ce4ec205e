// SPDX-License-Identifier: GPL-2.0
/*
 * The private pages of a write with checksums (C5). Each block lies in one piece there, at the
 * offset that it has on the disks.
 */
#include <linux/percpu.h>
#include <linux/slab.h>

#include "io/io.h"

#define GFP_OPTIONAL	(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN)
#define RESERVE		2	/* copies, each in one piece */
#define RESERVE_BYTES	max_t(u32, SZ_32K, PAGE_SIZE)
#define SPARES		32

struct write_copy {
	struct bio bio;
	bool reserved;
	struct bio_vec vecs[];
};

/* Copies of one page. The kernel clears each new page, which costs as much as the copy. */
struct spares {
	u32 nr;
	struct write_copy *all[SPARES];
};

static DEFINE_PER_CPU(struct spares, cpu_spares);

/* A socket or a disk that hangs may still have a reference on a page. */
static void copy_free(void *arg, void *unused)
{
	struct write_copy *copy = arg;
	u32 i;

	for (i = 0; i < copy->bio.bi_vcnt; i++)
		put_page(copy->vecs[i].bv_page);
	kfree(copy);
}

static struct write_copy *copy_new(u32 offset, u32 bytes, gfp_t gfp, bool in_one_piece)
{
	u32 nr = PFN_UP(offset + bytes), order = PAGE_ALLOC_COSTLY_ORDER, len;
	struct write_copy *copy = kmalloc(struct_size(copy, vecs, nr), gfp);
	struct page *page;

	if (!copy)
		return NULL;
	bio_init(&copy->bio, NULL, copy->vecs, nr, REQ_OP_WRITE);
	copy->reserved = false;
	while (bytes) {
		order = min_t(u32, order, ilog2(PFN_UP(offset + bytes)));
		page = alloc_pages(gfp | __GFP_COMP, order);
		if (!page && (in_one_piece || !order)) {
			copy_free(copy, NULL);
			return NULL;
		}
		if (!page) {
			order = 0;
			continue;
		}
		len = min_t(u32, bytes, (PAGE_SIZE << order) - offset);
		__bio_add_page(&copy->bio, page, len, offset);
		bytes -= len;
		offset = 0;
	}
	return copy;
}

static struct write_copy *take_spare(u32 offset, u32 bytes)
{
	struct write_copy *copy;
	struct spares *spares;

	scoped_guard(irqsave) {
		spares = this_cpu_ptr(&cpu_spares);
		if (!spares->nr || offset + bytes > PAGE_SIZE)
			return NULL;
		copy = spares->all[--spares->nr];
	}
	bio_init(&copy->bio, NULL, copy->vecs, 1, REQ_OP_WRITE);
	__bio_add_page(&copy->bio, copy->vecs->bv_page, bytes, offset);
	return copy;
}

static bool keep_spare(struct write_copy *copy)
{
	struct spares *spares;

	if (copy->bio.bi_max_vecs > 1 || page_ref_count(copy->vecs->bv_page) > 1)
		return false;
	guard(irqsave)();
	spares = this_cpu_ptr(&cpu_spares);
	if (spares->nr == SPARES)
		return false;
	spares->all[spares->nr++] = copy;
	return true;
}

static void *reserve_new(gfp_t gfp, void *unused)
{
	return copy_new(0, RESERVE_BYTES, gfp, true);
}

/**
 * dstb_write_copy_new() - get pages for a write
 * @path:	the I/O path of the volume
 * @address:	of the write
 * @nr_sectors:	its length. If memory is short, this is lowered
 * @nowait:	do not wait for other writes
 *
 * Context: process.
 * Return: a bio with these pages; NULL only with @nowait.
 */
struct bio *dstb_write_copy_new(struct dstb_io_path *path, u64 address, u32 *nr_sectors,
				bool nowait)
{
	u32 offset = address % DST_DISK_SUM_BLOCK << SECTOR_SHIFT;
	u32 bytes = *nr_sectors << SECTOR_SHIFT;
	struct write_copy *copy = take_spare(offset, bytes) ?:
				  copy_new(offset, bytes, GFP_OPTIONAL, false);

	if (likely(copy) || nowait)
		return copy ? &copy->bio : NULL;
	copy = mempool_alloc(&path->write_copies, GFP_NOIO);
	copy->reserved = true;
	*nr_sectors = min(*nr_sectors, (RESERVE_BYTES - offset) >> SECTOR_SHIFT);
	copy->vecs->bv_offset = offset;
	copy->vecs->bv_len = *nr_sectors << SECTOR_SHIFT;
	copy->bio.bi_iter.bi_size = copy->vecs->bv_len;
	return &copy->bio;
}

/* The reverse of dstb_write_copy_new(). Any context. */
void dstb_write_copy_free(struct dstb_io_path *path, struct bio *bio)
{
	struct write_copy *copy = container_of(bio, struct write_copy, bio);

	if (unlikely(copy->reserved))
		mempool_free(copy, &path->write_copies);
	else if (!keep_spare(copy))
		copy_free(copy, NULL);
}

/* Frees what the CPUs have kept. No volume is left. */
void dstb_write_copies_exit(void)
{
	struct spares *spares;
	int cpu;

	for_each_possible_cpu(cpu)
		for (spares = per_cpu_ptr(&cpu_spares, cpu); spares->nr;)
			copy_free(spares->all[--spares->nr], NULL);
}

/* Sets up path->write_copies. Returns 0 or -ENOMEM. May sleep. */
int dstb_write_copies_init(struct dstb_io_path *path)
{
	return mempool_init(&path->write_copies, RESERVE, reserve_new, copy_free, NULL);
}
