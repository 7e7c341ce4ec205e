// SPDX-License-Identifier: GPL-2.0
/*
 * Each write to a thin disk may take room: for a new chunk, or for one that a snapshot has shared.
 * So this reads the range first, and writes only the chunks that differ. A read of unallocated
 * chunks touches no medium.
 *
 * Zeroes begin with a discard. They are compared all the same, because dm-thin acknowledges a
 * discard without doing it if its metadata is read-only, or if the chunk is locked just then.
 *
 * The disk must fill a new chunk with zeroes. Otherwise what was read here could change later.
 * Without memory, all of the range is written.
 *
 * Comparing takes a CPU about a second for each 3 GiB. So a new disk remembers where it is empty.
 */
#include <linux/part_stat.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/thin.h"
#include "lib/zeroes.h"

#define GFP_OPTIONAL	(GFP_NOIO | __GFP_NORETRY | __GFP_NOWARN)
#define GFP_BIO		(GFP_NOWAIT | __GFP_NOWARN)	/* our submitter may hold the reserve */
#define MIN_UNIT	((u32)SZ_64K >> SECTOR_SHIFT)
#define STEP		((u32)SZ_1M >> SECTOR_SHIFT)
#define STEP_PAGES	(SZ_1M / PAGE_SIZE)
#define MAX_HOLES_SHIFT	21	/* log2 of the most units in a struct dstb_holes */

/* ---- disks that were empty ---- */

/* The writer of a disk has left. @holes may be NULL. Any context. */
void dstb_holes_pause(struct dstb_holes *holes, struct block_device *bdev)
{
	if (holes)
		holes->written = part_stat_read(bdev, sectors[STAT_WRITE]);
}

/* A writer opens the disk. Forget all holes if a program like dd has written to it meanwhile. */
void dstb_holes_resume(struct dstb_holes *holes, struct block_device *bdev)
{
	if (holes && (holes->written != part_stat_read(bdev, sectors[STAT_WRITE]) ||
		      !blk_queue_io_stat(bdev_get_queue(bdev))))
		WRITE_ONCE(holes->nr, 0);
}

/* Returns the holes of an empty disk, for kvfree(); or NULL without memory. May sleep. */
struct dstb_holes *dstb_holes_new(struct block_device *bdev)
{
	u32 shift = max(fls64(bdev_nr_sectors(bdev)) - MAX_HOLES_SHIFT, ilog2(STEP));
	u32 nr = bdev_nr_sectors(bdev) >> shift;
	struct dstb_holes *holes = kvmalloc(struct_size(holes, bits, BITS_TO_LONGS(nr)),
					    GFP_KERNEL | __GFP_NOWARN);

	if (holes) {
		*holes = (struct dstb_holes) { .shift = shift, .nr = nr };
		bitmap_fill(holes->bits, nr);
	}
	dstb_holes_pause(holes, bdev);
	return holes;
}

/**
 * dstb_holes_absorb() - look at a bio before the disk gets it
 * @holes:	of the disk. All its bios must come here
 * @bio:	the bio
 *
 * Context: any.
 * Return: true if it only writes zeroes to holes, and may end at once.
 */
bool dstb_holes_absorb(struct dstb_holes *holes, const struct bio *bio)
{
	u64 unit = bio->bi_iter.bi_sector >> holes->shift, nr = READ_ONCE(holes->nr);
	u64 end = ((bio_end_sector(bio) - 1) >> holes->shift) + 1;

	if (!op_is_write(bio_op(bio)) || bio_op(bio) == REQ_OP_DISCARD || !bio->bi_iter.bi_size)
		return false;
	if (bio_op(bio) == REQ_OP_WRITE_ZEROES && dstb_thin_takes(bio->bi_opf))
		return end <= nr && find_next_zero_bit(holes->bits, end, unit) == end;
	for (; unit < min(end, nr); unit++)
		if (test_bit(unit, holes->bits))
			clear_bit(unit, holes->bits);
	return false;
}

/* ---- all other places ---- */

/* What the disk has now, for up to STEP sectors. */
struct contents {
	u32 nr_pages;
	struct page *pages[STEP_PAGES];
	struct bio_vec vecs[STEP_PAGES];
	struct bio bio;
};

/* Reads the first @bytes of the range of @bio. Returns false after an error, or without memory. */
static bool read_contents(struct contents *old, const struct bio *bio, u32 bytes)
{
	u32 at;
	int err;

	for (; old->nr_pages < PFN_UP(bytes); old->nr_pages++) {
		old->pages[old->nr_pages] = alloc_page(GFP_OPTIONAL);
		if (!old->pages[old->nr_pages])
			return false;
	}
	bio_init(&old->bio, bio->bi_bdev, old->vecs, STEP_PAGES, REQ_OP_READ);
	old->bio.bi_iter.bi_sector = bio->bi_iter.bi_sector;
	for (at = 0; at < bytes; at += PAGE_SIZE)
		__bio_add_page(&old->bio, old->pages[at / PAGE_SIZE],
			       min_t(u32, bytes - at, PAGE_SIZE), 0);
	err = submit_bio_wait(&old->bio);
	bio_uninit(&old->bio);
	return !err;
}

/* Compares the next @bytes of a write with those at byte @at of @old. */
static bool differs(const struct contents *old, u32 at, struct bio *bio, u32 bytes)
{
	struct bvec_iter iter = bio->bi_iter;
	bool different = false;
	struct bio_vec vec;
	void *has, *gets;
	u32 len;

	for (; bytes && !different; bytes -= len, at += len) {
		vec = bio_iter_iovec(bio, iter);
		len = min3(bytes, vec.bv_len, (u32)(PAGE_SIZE - offset_in_page(at)));
		has = page_address(old->pages[at / PAGE_SIZE]) + offset_in_page(at);
		gets = bvec_kmap_local(&vec);
		different = vec.bv_page == ZERO_PAGE(0) ? !!memchr_inv(has, 0, len) :
							  !!memcmp(has, gets, len);
		kunmap_local(gets);
		bio_advance_iter_single(bio, &iter, len);
	}
	return different;
}

/* Returns the bytes of @bio up to the next multiple of so many @sectors on the disk. */
static u32 bytes_until(const struct bio *bio, u32 sectors)
{
	return min(bio->bi_iter.bi_size,
		   (sectors - ((u32)bio->bi_iter.bi_sector & (sectors - 1))) << SECTOR_SHIFT);
}

/* Writes the first @bytes of @bio. Returns false without memory. */
static bool write_part(struct bio *bio, u32 bytes)
{
	struct bio *part = bio_alloc_clone(bio->bi_bdev, bio, GFP_BIO, &fs_bio_set);

	if (!part)
		return false;
	part->bi_iter.bi_size = bytes;
	bio_chain(part, bio);
	submit_bio_noacct(part);
	return true;
}

/*
 * Compares and writes up to STEP sectors. Returns false without memory. What can't be read is
 * written: dm-thin replaces a whole chunk without reading it.
 */
static bool write_step(struct contents *old, struct bio *bio, u32 unit)
{
	u32 bytes = bytes_until(bio, STEP), at, len;
	bool known = read_contents(old, bio, bytes);

	for (at = 0; at < bytes; at += len) {
		len = bytes_until(bio, unit);
		if ((!known || differs(old, at, bio, len)) && !write_part(bio, len))
			return false;
		bio_advance(bio, len);
	}
	return true;
}

static void write_differences(struct contents *old, struct bio *bio)
{
	u32 unit = max(dstb_thin_chunk(&bdev_get_queue(bio->bi_bdev)->limits), MIN_UNIT);
	struct blk_plug plug;

	if (bio_op(bio) == REQ_OP_WRITE_ZEROES)
		dstb_zeroes_emulate(bio);
	bio->bi_opf &= ~(DSTB_REQ_COMPARE | REQ_NOWAIT);
	blk_start_plug(&plug);
	while (old && bio->bi_iter.bi_size && write_step(old, bio, unit))
		cond_resched();
	blk_finish_plug(&plug);
	if (bio->bi_iter.bi_size)
		submit_bio_noacct(bio);
	else
		bio_endio(bio);
}

/* The result does not matter, because the comparison follows. */
static void discard_zeroes(const struct bio_list *bios)
{
	struct bio *bio, *discards = NULL;

	bio_list_for_each(bio, bios)
		if (bio_op(bio) == REQ_OP_WRITE_ZEROES && bdev_max_discard_sectors(bio->bi_bdev))
			__blkdev_issue_discard(bio->bi_bdev, bio->bi_iter.bi_sector,
					       bio_sectors(bio), GFP_BIO, &discards);
	if (!discards)
		return;
	submit_bio_wait(discards);
	bio_put(discards);
}

static bool take_bios(struct dstb_thin *thin, struct bio_list *bios)
{
	guard(spinlock_irq)(&thin->lock);
	bio_list_merge_init(bios, &thin->bios);
	return !bio_list_empty(bios);
}

static void work_fn(struct work_struct *work)
{
	struct dstb_thin *thin = container_of(work, struct dstb_thin, work);
	struct contents *old __free(kfree) = kzalloc(sizeof(*old), GFP_OPTIONAL);
	unsigned int noio = memalloc_noio_save();
	struct bio_list bios = BIO_EMPTY_LIST;
	struct bio *bio;

	while (take_bios(thin, &bios)) {
		discard_zeroes(&bios);
		while ((bio = bio_list_pop(&bios)))
			write_differences(old, bio);
	}
	while (old && old->nr_pages)
		__free_page(old->pages[--old->nr_pages]);
	memalloc_noio_restore(noio);
}

/**
 * dstb_thin_submit() - submit a write, or a write of zeroes, so that it takes little room
 * @thin:	of the disk. Its work may still run after the bio has ended
 * @bio:	one that dstb_thin_takes(). Zeroes have at most DSTB_MAX_ZEROES. It ends as a WRITE
 *
 * Context: any.
 */
void dstb_thin_submit(struct dstb_thin *thin, struct bio *bio)
{
	guard(spinlock_irqsave)(&thin->lock);
	bio_list_add(&thin->bios, bio);
	queue_work(thin->wq, &thin->work);
}

/**
 * dstb_thin_init() - prepare for dstb_thin_submit()
 * @thin:	zeroed
 * @wq:		a workqueue that may wait for this disk, also if it hangs
 *
 * Context: any.
 */
void dstb_thin_init(struct dstb_thin *thin, struct workqueue_struct *wq)
{
	thin->wq = wq;
	spin_lock_init(&thin->lock);
	INIT_WORK(&thin->work, work_fn);
}
