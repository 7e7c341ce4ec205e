// SPDX-License-Identifier: GPL-2.0
/*
 * A write lies in one region, and is counted there (write_intent.c). For a discard of gigabytes
 * that would take thousands of requests. So a long discard is one request, a span, which keeps the
 * same three rules in another way:
 *
 * - Its bits are on the disks before it is sent. The spans that wait share one write of the bitmap.
 * - Its bits are not cleared before it has ended. No bit is cleared while any span exists.
 * - It does not run while the resync copies one of its regions.
 */
#include "regions/regions.h"

/* A disk may take long to zero a range. With more spans, those in its queue could time out. */
#define MAX_RUNNING	8

static bool covers(const struct dstb_intent *span, u32 region)
{
	return in_range(region, span->first, span->nr);
}

static void start_marked(struct dstb_spans *spans)
{
	struct dstb_intent *span, *next;

	lockdep_assert_held(&spans->lock);
	list_for_each_entry_safe(span, next, &spans->marked, list) {
		if (list_count_nodes(&spans->running) == MAX_RUNNING)
			break;
		if (covers(span, spans->locked))
			continue;
		list_move_tail(&span->list, &spans->running);
		container_of(spans, struct dstb_write_intent, spans)->ops->resume(span);
	}
}

static void mark_work_fn(void *arg)
{
	struct dstb_spans *spans = arg;
	struct dstb_write_intent *wi = container_of(spans, struct dstb_write_intent, spans);
	struct dstb_intent *span;
	LIST_HEAD(batch);
	bool done;

	spin_lock_irq(&spans->lock);
	list_splice_init(&spans->unmarked, &batch);
	spin_unlock_irq(&spans->lock);
	smp_mb(); /* @nr_unmarked, then the bits: pairs with is_durable() */
	list_for_each_entry(span, &batch, list)
		dstb_bitmap_set(wi, span->first, span->nr);
	done = dstb_bitmap_commit(wi);
	list_for_each_entry(span, &batch, list)
		span->bad = done && dstb_bitmap_range_is_bad(wi, span->first, span->nr);

	spin_lock_irq(&spans->lock);
	if (done) {
		/* Bad sectors are noted by now: pairs with is_durable() */
		smp_store_release(&spans->nr_unmarked,
				  spans->nr_unmarked - list_count_nodes(&batch));
		list_splice_tail(&batch, &spans->marked);
		start_marked(spans);
	} else {
		list_splice(&batch, &spans->unmarked);
		dstb_meta_later(&spans->work, HZ);
	}
	spin_unlock_irq(&spans->lock);
}

/**
 * dstb_span_begin() - prepare the regions of a long discard
 * @wi:		the bitmap of the volume
 * @span:	the request
 * @sector:	its first sector
 * @nr_sectors:	its length
 *
 * The request is resumed when it may be sent. It is marked bad then if its bits can't be
 * written. It needs dstb_span_end() in both cases.
 *
 * Context: any.
 */
void dstb_span_begin(struct dstb_write_intent *wi, struct dstb_intent *span, u64 sector,
		     u32 nr_sectors)
{
	struct dstb_spans *spans = &wi->spans;
	unsigned long flags;

	span->first = dstb_write_intent_region(wi, sector);
	span->nr = dstb_write_intent_region(wi, sector + nr_sectors - 1) - span->first + 1;
	spin_lock_irqsave(&spans->lock, flags);
	WRITE_ONCE(spans->nr, spans->nr + 1);
	WRITE_ONCE(spans->nr_unmarked, spans->nr_unmarked + 1);
	list_add_tail(&span->list, &spans->unmarked);
	dstb_meta_now(&spans->work);
	spin_unlock_irqrestore(&spans->lock, flags);
}

/**
 * dstb_span_end() - a span has ended on all nodes, and it is recorded which ones missed it
 * @wi:		the bitmap of the volume
 * @span:	the request
 *
 * Context: any.
 */
void dstb_span_end(struct dstb_write_intent *wi, struct dstb_intent *span)
{
	struct dstb_spans *spans = &wi->spans;

	guard(spinlock_irqsave)(&spans->lock);
	list_del(&span->list);
	/* Unclean regions and lost nodes are noted by now: pairs with may_clean() */
	smp_store_release(&spans->nr, spans->nr - 1);
	start_marked(spans);
	wake_up_all(&wi->wait);
}

/*
 * Keeps new spans out of one region until dstb_spans_unlock(). Returns true if no span runs there.
 * Otherwise, try again when wi->wait is woken.
 */
bool dstb_spans_try_lock(struct dstb_spans *spans, u32 region)
{
	struct dstb_intent *span;
	unsigned long flags;
	bool busy = false;

	spin_lock_irqsave(&spans->lock, flags);
	spans->locked = region;
	list_for_each_entry(span, &spans->running, list)
		busy |= covers(span, region);
	spin_unlock_irqrestore(&spans->lock, flags);
	return !busy;
}

void dstb_spans_unlock(struct dstb_spans *spans)
{
	unsigned long flags;

	spin_lock_irqsave(&spans->lock, flags);
	spans->locked = U32_MAX;
	start_marked(spans);
	spin_unlock_irqrestore(&spans->lock, flags);
}

void dstb_spans_init(struct dstb_spans *spans, struct dstb_meta_wq *wq)
{
	spin_lock_init(&spans->lock);
	INIT_LIST_HEAD(&spans->unmarked);
	INIT_LIST_HEAD(&spans->marked);
	INIT_LIST_HEAD(&spans->running);
	spans->locked = U32_MAX;
	dstb_meta_work_init(&spans->work, wq, mark_work_fn, spans);
}
