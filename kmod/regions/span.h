/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Spans: discards of a mirror that cover many regions of the write-intent bitmap.
 */
#ifndef _DSTB_SPAN_H
#define _DSTB_SPAN_H

#include <linux/list.h>
#include <linux/spinlock.h>

#include "lib/work.h"

struct dstb_io;
struct dstb_volume;

/**
 * struct dstb_span - the regions of one request
 * @list:	in a list of struct dstb_spans
 * @first:	the first region
 * @nr:		how many regions; 0 until dstb_span_begin(), and for all other requests
 */
struct dstb_span {
	struct list_head list;
	u32 first;
	u32 nr;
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

void dstb_spans_init(struct dstb_spans *spans, struct dstb_meta_wq *wq);
void dstb_span_begin(struct dstb_io *io);
void dstb_span_end(struct dstb_io *io);
bool dstb_spans_try_lock(struct dstb_spans *spans, u32 region);
void dstb_spans_unlock(struct dstb_spans *spans);

#endif /* _DSTB_SPAN_H */
