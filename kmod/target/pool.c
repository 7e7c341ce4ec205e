// SPDX-License-Identifier: GPL-2.0
/*
 * The pages for the data of commands.
 *
 * Each connection has a pool, which is empty at first. It grows when a command needs more pages
 * than are free, and shrinks when pages stay unused. Growth never waits for memory, and beyond
 * DSTB_TARGET_OWN bytes it needs room in a budget that all connections share.
 *
 * R10. TCP may hold the pages of a reply long after the socket has taken it, and has a reference on
 * each. The pool reuses a page only if it has the sole reference.
 *
 * Progress. Each session has a reserve for its largest request. A command that gets no pages from
 * the pool takes all of them from the reserve, or its connection stops reading until it is its
 * turn. The reserve is never lent to a socket, so its pages are free again when the socket has
 * taken the reply. Their command waits only for its own data, for the disk, and for earlier
 * commands, which have their pages. It depends on no other session. So a peer can stall only
 * itself, and stacked exports do not wait for each other. The reserve of a standby's session has
 * pages for all its windows, so its connections never wait for their turn.
 */
#include <linux/mm.h>
#include <linux/slab.h>

#include "lib/compat.h"
#include "lib/fault.h"
#include "target/pool.h"

#define OWN_PAGES	(DSTB_TARGET_OWN / PAGE_SIZE)
#define RETRY_MS	20	/* a pool that waits for the reserve also tries to grow again */

/* The pages that a session can always get. */
struct dstb_reserve {
	spinlock_t lock;		/* protects the rest; irq-safe */
	struct list_head pages;
	u32 nr;
	struct list_head waiting;	/* pools, oldest first */
};

static atomic_long_t charged; /* pages that pools have beyond OWN_PAGES */

static void put_pages(struct list_head *pages)
{
	struct page *page, *next;

	list_for_each_entry_safe(page, next, pages, lru) {
		list_del(&page->lru);
		put_page(page);
	}
}

/*
 * Appends @nr new pages to @pages. Returns how many of them it did not get. They are zeroed, so a
 * driver that fails to fill them shows no peer the memory of others.
 */
static u32 new_pages(struct list_head *pages, u32 nr, gfp_t gfp)
{
	struct page *page;

	for (; nr && (page = alloc_page(gfp | __GFP_ZERO | __GFP_NOWARN)); nr--)
		list_add_tail(&page->lru, pages);
	return nr;
}

/* ---- the size of a pool ---- */

/* Sets the number of pages that a pool owns. Returns false if it may not have so many. */
static bool resize(struct dstb_pool *pool, u32 size)
{
	long more = (long)max_t(u32, size, OWN_PAGES) - max_t(u32, pool->size, OWN_PAGES);

	lockdep_assert_held(&pool->lock);
	if (size > pool->window / DST_WIRE_UNIT)
		return false;
	if (more && atomic_long_add_return(more, &charged) > totalram_pages() / DSTB_TARGET_SHARE &&
	    more > 0) {
		atomic_long_sub(more, &charged);
		return false;
	}
	pool->size = size;
	return true;
}

/* Moves up to @nr free pages out of the pool. */
static void shrink(struct dstb_pool *pool, u32 nr, struct list_head *to)
{
	nr = min(nr, pool->nr_free);
	resize(pool, pool->size - nr);
	pool->nr_free -= nr;
	pool->unused = min(pool->unused, pool->nr_free);
	while (nr--)
		list_move(pool->free.next, to);
}

/* Adds @nr new pages to the pool, and appends them to @pages. Returns false if some are missing. */
static bool grow(struct dstb_pool *pool, struct list_head *pages, u32 nr)
{
	unsigned long flags;
	LIST_HEAD(lent);
	bool ok;

	if (dstb_fault_no_pages())
		return false;
	spin_lock_irqsave(&pool->lock, flags);
	ok = resize(pool, pool->size + nr);
	if (!ok) {
		/* Leave the pages that are still lent to the socket, which frees them later. */
		shrink(pool, nr, &lent);
		ok = resize(pool, pool->size + nr);
	}
	spin_unlock_irqrestore(&pool->lock, flags);
	put_pages(&lent);
	if (!ok)
		return false;
	nr = new_pages(pages, nr, GFP_NOWAIT | __GFP_NOMEMALLOC);
	if (nr) {
		spin_lock_irqsave(&pool->lock, flags);
		resize(pool, pool->size - nr);
		spin_unlock_irqrestore(&pool->lock, flags);
	}
	return !nr;
}

/**
 * dstb_pool_trim() - free the pages that no command has needed since the last call
 * @pool:	the pool
 *
 * Context: process.
 */
void dstb_pool_trim(struct dstb_pool *pool)
{
	LIST_HEAD(unused);

	spin_lock_irq(&pool->lock);
	shrink(pool, pool->unused, &unused);
	pool->unused = pool->nr_free;
	spin_unlock_irq(&pool->lock);
	put_pages(&unused);
}

/* ---- the reserve ---- */

static void wake_first(struct dstb_reserve *reserve)
{
	struct dstb_pool *first =
		list_first_entry_or_null(&reserve->waiting, struct dstb_pool, wait);

	if (first && reserve->nr)
		dstb_conn_resume(first->conn);
}

static void stop_waiting(struct dstb_pool *pool)
{
	unsigned long flags;

	spin_lock_irqsave(&pool->reserve->lock, flags);
	list_del_init(&pool->wait);
	wake_first(pool->reserve);
	spin_unlock_irqrestore(&pool->reserve->lock, flags);
}

/* Returns false if the pool must wait for its turn. */
static bool reserve_take(struct dstb_pool *pool, struct dstb_buffer *buf, u32 nr)
{
	struct dstb_reserve *reserve = pool->reserve;
	unsigned long flags;

	spin_lock_irqsave(&reserve->lock, flags);
	if (list_empty(&pool->wait))
		list_add_tail(&pool->wait, &reserve->waiting);
	buf->reserved = reserve->nr >= nr && list_is_first(&pool->wait, &reserve->waiting);
	if (buf->reserved) {
		reserve->nr -= nr;
		list_del_init(&pool->wait);
		while (nr--)
			list_move(reserve->pages.next, &buf->pages);
		wake_first(reserve);
	}
	spin_unlock_irqrestore(&reserve->lock, flags);
	return buf->reserved;
}

static noinline void reserve_give(struct dstb_reserve *reserve, struct dstb_buffer *buf)
{
	unsigned long flags;

	spin_lock_irqsave(&reserve->lock, flags);
	list_splice_init(&buf->pages, &reserve->pages);
	buf->reserved = false;
	reserve->nr += DIV_ROUND_UP(buf->bytes, PAGE_SIZE);
	wake_first(reserve);
	spin_unlock_irqrestore(&reserve->lock, flags);
}

/* No command may have pages of @reserve, which may be NULL. */
void dstb_reserve_free(struct dstb_reserve *reserve)
{
	if (reserve)
		put_pages(&reserve->pages);
	kfree(reserve);
}

/* Returns a reserve with pages for @bytes, or NULL. May sleep. */
struct dstb_reserve *dstb_reserve_alloc(u32 bytes, gfp_t gfp)
{
	struct dstb_reserve *reserve = kzalloc(sizeof(*reserve), gfp);

	if (!reserve)
		return NULL;
	spin_lock_init(&reserve->lock);
	INIT_LIST_HEAD(&reserve->pages);
	INIT_LIST_HEAD(&reserve->waiting);
	reserve->nr = DIV_ROUND_UP(bytes, PAGE_SIZE);
	if (!new_pages(&reserve->pages, reserve->nr, gfp))
		return reserve;
	dstb_reserve_free(reserve);
	return NULL;
}

/* ---- buffers ---- */

/* Returns the pages of @buf, and @bytes of the window. Pages that were never lent go in front. */
static void put_back(struct dstb_pool *pool, struct dstb_buffer *buf, u32 bytes, bool lent)
{
	u32 nr = list_count_nodes(&buf->pages);
	unsigned long flags;

	spin_lock_irqsave(&pool->lock, flags);
	list_splice_init(&buf->pages, lent ? pool->free.prev : &pool->free);
	pool->nr_free += nr;
	pool->used -= bytes;
	spin_unlock_irqrestore(&pool->lock, flags);
}

/* Finds the @missing pages that the pool did not have for @buf. */
static noinline int take_slowly(struct dstb_pool *pool, struct dstb_buffer *buf, u32 missing)
{
	if (!missing || grow(pool, &buf->pages, missing)) {
		if (!list_empty(&pool->wait))
			stop_waiting(pool);
		return 0;
	}
	put_back(pool, buf, 0, false);
	if (reserve_take(pool, buf, DIV_ROUND_UP(buf->bytes, PAGE_SIZE)))
		return 0;
	put_back(pool, buf, buf->bytes, false);
	buf->bytes = 0;
	mod_timer(&pool->retry, jiffies + msecs_to_jiffies(RETRY_MS));
	return -EAGAIN;
}

/**
 * dstb_pool_take() - get pages for a command
 * @pool:	the pool of its connection
 * @buf:	gets the pages; empty
 * @length:	bytes of data, not 0 and at most the session's largest request
 *
 * Context: the connection's receiver; does not sleep.
 * Return: 0, or -ENOSPC if that would exceed the window. -EAGAIN if memory is short: then
 * dstb_conn_resume() will be called.
 */
int dstb_pool_take(struct dstb_pool *pool, struct dstb_buffer *buf, u32 length)
{
	u32 nr = DIV_ROUND_UP(length, PAGE_SIZE), bytes = dstb_wire_window(length);
	unsigned long flags;
	struct page *page;

	spin_lock_irqsave(&pool->lock, flags);
	if (unlikely(pool->used + bytes > pool->window)) {
		spin_unlock_irqrestore(&pool->lock, flags);
		return -ENOSPC;
	}
	pool->used += bytes;
	/* TCP releases pages in the order in which it got them. So look only at the first. */
	for (; nr && pool->nr_free; nr--, pool->nr_free--) {
		page = list_first_entry(&pool->free, struct page, lru);
		if (page_ref_count(page) != 1)
			break;
		list_move_tail(&page->lru, &buf->pages);
	}
	pool->unused = min(pool->unused, pool->nr_free);
	spin_unlock_irqrestore(&pool->lock, flags);
	buf->bytes = bytes;
	return unlikely(nr || !list_empty(&pool->wait)) ? take_slowly(pool, buf, nr) : 0;
}

/**
 * dstb_pool_give() - return the pages of a command
 * @pool:	the pool of its connection
 * @buf:	the pages; may be empty
 * @lent:	the socket may still have them
 *
 * Context: any.
 */
void dstb_pool_give(struct dstb_pool *pool, struct dstb_buffer *buf, bool lent)
{
	if (!buf->bytes)
		return;
	if (unlikely(buf->reserved))
		reserve_give(pool->reserve, buf);
	put_back(pool, buf, buf->bytes, lent);
	buf->bytes = 0;
}

/* ---- setup and teardown ---- */

static void retry_fn(struct timer_list *timer)
{
	dstb_conn_resume(container_of(timer, struct dstb_pool, retry)->conn);
}

/* Prepares the zeroed pool of @conn, with the @window and the @reserve of its session. */
void dstb_pool_init(struct dstb_pool *pool, struct dstb_conn *conn, u32 window,
		    struct dstb_reserve *reserve)
{
	spin_lock_init(&pool->lock);
	INIT_LIST_HEAD(&pool->free);
	INIT_LIST_HEAD(&pool->wait);
	timer_setup(&pool->retry, retry_fn, 0);
	pool->conn = conn;
	pool->window = window;
	pool->reserve = reserve;
}

/* Frees all pages. The connection is closed, and all buffers were given back. May sleep. */
void dstb_pool_exit(struct dstb_pool *pool)
{
	timer_shutdown_sync(&pool->retry);
	stop_waiting(pool);
	pool->unused = pool->nr_free;
	dstb_pool_trim(pool);
	WARN_ON_ONCE(pool->size || pool->used);
}
