/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The write-intent bitmap: which regions of a volume with several copies may differ between them. A
 * bit a region, in memory and on each node's medium, set durably before the first write to the
 * region.
 */
#ifndef _DSTB_REGIONS_H
#define _DSTB_REGIONS_H

#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>

#include "node/node.h"

/**
 * struct dstb_region - a region that is written to, or was lately
 * @hash:	in its bucket
 * @queue:	in a list of the worker's, or of the free ones
 * @nr:		which
 * @state:	enum region_state
 * @count:	writes under way
 * @locked:	resync has it: writes wait
 * @stamp:	jiffies of the last write's end
 * @waiters:	requests that wait, oldest first *
 * All but @queue is protected by the bucket's lock.
 */
struct dstb_region {
	struct hlist_node hash;
	struct list_head queue;
	u32 nr;
	u8 state;
	u32 count;
	bool locked;
	unsigned long stamp;
	struct list_head waiters;
};

/**
 * struct dstb_write_intent_bucket - the regions of a hash value
 * @lock:	irq-safe
 * @regions:	by @hash
 */
struct dstb_write_intent_bucket {
	spinlock_t lock; /* protects the regions */
	struct hlist_head regions;
};

/**
 * struct dstb_intent - what one write has in the bitmap
 * @list:	in the queue that it waits in, or in a list of struct dstb_spans
 * @region:	while the write counts in it; before that, a free slot that it has waited for
 * @first:	the first region of a span, which is a long discard
 * @nr:		the regions of a span; 0 until dstb_span_begin(), and for all other requests
 * @bad:	the bits of the span can't be written
 */
struct dstb_intent {
	struct list_head list;
	struct dstb_region *region;
	u32 first;
	u32 nr;
	bool bad;
};

/**
 * struct dstb_spans - the spans of a volume
 * @lock:	protects all of this; irq-safe
 * @unmarked:	spans that wait until their bits are on the disks
 * @marked:	spans that wait for the resync, or for their turn
 * @running:	spans that may be at the nodes
 * @nr:		number of all spans. While there are any, no bit is cleared
 * @nr_unmarked: number of spans whose bits may be set in memory, but not on the disks
 * @locked:	the region that the resync has locked, or U32_MAX
 * @work:	writes the bits, on the volume's meta_wq
 */
struct dstb_spans {
	spinlock_t lock; /* protects all of this */
	struct list_head unmarked;
	struct list_head marked;
	struct list_head running;
	u32 nr;
	u32 nr_unmarked;
	u32 locked;
	struct dstb_meta_work work;
};

/**
 * struct dstb_write_intent_ops - what the bitmap tells its owner, in any context
 * @resume:	a write that waited may go on
 * @unclean:	there are new regions whose copies may differ
 */
struct dstb_write_intent_ops {
	void (*resume)(struct dstb_intent *intent);
	void (*unclean)(struct dstb_node_set *set);
};

/**
 * struct dstb_write_intent - the write-intent bitmap of a volume
 * @set:	the nodes that store it
 * @ops:	gets the news
 * @bits:	a bit a region, what is on the media or is to be; NULL: no bitmap
 * @nr_regions:	how many
 * @shift:	log2 of a region's sectors
 * @unclean:	a bit for each region that may differ although no node lacks it
 * @seen:	a bit for each of these that was read since resync was there
 * @buckets:	regions that are written to
 * @hash_bits:	log2 of their number
 * @hand:	the bucket that is cleaned next
 * @slots:	memory of all regions
 * @nr_slots:	how many regions can be in use at a time
 * @resync:	for a region that is resynced and not in use
 * @lock:	protects @free, @pending, @starved; irq-safe; inside no bucket's lock
 * @free:	slots of no region
 * @nr_free:	how many
 * @pending:	regions whose bit is to be set on the media
 * @bad_stamp:	jiffies when what no copy in sync takes was tried last. The meta_wq's
 * @bad_pause:	until they are tried again, in jiffies; 0: at once
 * @starved:	requests that wait for a slot
 * @intent_work: sets bits. As all of the write-intent bitmap's I/O, on the volume's meta_wq
 * @clean_work:	clears bits
 * @doubt:	dstb_write_intent_doubt() is to be called
 * @doubt_stamp: jiffies when it was for that. The meta_wq's
 * @doubts:	how often it was. With the lock of the node set
 * @sweep:	there may be bits without a region in use that can be cleared
 * @wait:	for a region that is being locked, or the end of that wait
 * @spans:	long discards
 * @map:	for I/O on the bitmap; the meta_wq's
 */
struct dstb_write_intent {
	struct dstb_node_set *set;
	const struct dstb_write_intent_ops *ops;
	unsigned long *bits;
	u32 nr_regions;
	u32 shift;
	unsigned long *unclean;
	unsigned long *seen;
	struct dstb_write_intent_bucket *buckets;
	u32 hash_bits;
	u32 hand;
	struct dstb_region *slots;
	u32 nr_slots;
	struct dstb_region resync;
	spinlock_t lock; /* protects free, pending, starved */
	struct list_head free;
	u32 nr_free;
	struct list_head pending;
	unsigned long bad_stamp;
	unsigned long bad_pause;
	struct list_head starved;
	struct dstb_meta_work intent_work;
	struct dstb_meta_work clean_work;
	bool doubt;
	unsigned long doubt_stamp;
	u32 doubts;
	bool sweep;
	wait_queue_head_t wait;
	struct dstb_spans spans;
	struct dstb_bitmap *map;
};

enum dstb_write_intent_verdict {
	DSTB_INTENT_GO,
	DSTB_INTENT_WAITS,	/* the request is started again when it can go on */
	DSTB_INTENT_AGAIN,	/* it would wait, and must not */
	DSTB_INTENT_FAILS,	/* the bit can't be written */
};

/* The region of a sector of the volume. */
static inline u32 dstb_write_intent_region(const struct dstb_write_intent *wi, u64 sector)
{
	return sector >> wi->shift;
}

/* Call on the meta_wq, with requests and resync paused. The bitmaps must be large enough. */
static inline void dstb_bitmap_set_regions(struct dstb_write_intent *wi, u32 nr_regions)
{
	WRITE_ONCE(wi->nr_regions, nr_regions);
}

/* bitmap.c */
void dstb_bitmap_mark(struct dstb_write_intent *wi, u32 nr);
void dstb_bitmap_set(struct dstb_write_intent *wi, u32 first, u32 nr);
bool dstb_bitmap_range_is_bad(const struct dstb_write_intent *wi, u32 first, u32 nr);
bool dstb_bitmap_is_bad(const struct dstb_write_intent *wi, u32 nr);
bool dstb_bitmap_write(struct dstb_write_intent *wi, bool needed);
bool dstb_bitmap_commit(struct dstb_write_intent *wi);
bool dstb_bitmap_any_bad(const struct dstb_write_intent *wi);
bool dstb_bitmap_retry(struct dstb_write_intent *wi);
void dstb_bitmap_restamp(struct dstb_write_intent *wi, unsigned long interval);
int dstb_bitmap_write_all(struct dstb_write_intent *wi, struct dstb_node *node);
int dstb_bitmap_merge(struct dstb_write_intent *wi, struct dstb_node *node);
int dstb_bitmap_read(struct dstb_write_intent *wi, struct dstb_node *node);
void dstb_bitmap_fill(struct dstb_write_intent *wi);
unsigned long *dstb_bitmap_alloc(u32 nr_regions);
int dstb_bitmap_init(struct dstb_write_intent *wi);
void dstb_bitmap_exit(struct dstb_write_intent *wi);
void dstb_write_intent_kick(struct dstb_write_intent *wi);
u64 dstb_node_lacked(const struct dstb_write_intent *wi, const struct dstb_node *node);

/* span.c */
void dstb_span_begin(struct dstb_write_intent *wi, struct dstb_intent *span, u64 sector,
		     u32 nr_sectors);
void dstb_span_end(struct dstb_write_intent *wi, struct dstb_intent *span);
bool dstb_spans_try_lock(struct dstb_spans *spans, u32 region);
void dstb_spans_unlock(struct dstb_spans *spans);
void dstb_spans_init(struct dstb_spans *spans, struct dstb_meta_wq *wq);

/* write_intent.c */
enum dstb_write_intent_verdict dstb_write_intent_begin(struct dstb_write_intent *wi,
						       struct dstb_intent *intent,
						       u64 sector, bool nowait);
void dstb_write_intent_end(struct dstb_write_intent *wi, struct dstb_intent *intent);
void dstb_write_intent_unclean(struct dstb_write_intent *wi, struct dstb_intent *intent);
void dstb_write_intent_doubt(struct dstb_write_intent *wi);
bool dstb_write_intent_doubt_later(struct dstb_write_intent *wi);
void dstb_write_intent_flush_failed(struct dstb_write_intent *wi);
bool dstb_write_intent_lock(struct dstb_write_intent *wi, u32 nr, const bool *stop);
void dstb_write_intent_unlock(struct dstb_write_intent *wi, u32 nr);
bool dstb_write_intent_flush(struct dstb_write_intent *wi);
void dstb_write_intent_sweep(struct dstb_write_intent *wi);
int dstb_write_intent_clean_now(struct dstb_write_intent *wi);
int dstb_write_intent_init(struct dstb_write_intent *wi, u64 capacity, u32 shift);
void dstb_write_intent_stop(struct dstb_write_intent *wi);
void dstb_write_intent_exit(struct dstb_write_intent *wi);

#endif /* _DSTB_REGIONS_H */
