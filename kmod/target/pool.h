/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The pages for the data of commands at the target. pool.c has the rules.
 */
#ifndef _DSTB_POOL_H
#define _DSTB_POOL_H

#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/timer.h>

#include "arbiter/arbiter.h"
#include "net/conn.h"

struct dstb_reserve;

/* The data of one command. */
struct dstb_buffer {
	struct list_head pages;
	u32 bytes;			/* that it takes of the window; 0 if it is empty */
	bool reserved;			/* the pages are from the reserve, and must not be lent */
};

/* The pages of one connection. */
struct dstb_pool {
	spinlock_t lock;		/* protects this group; irq-safe */
	struct list_head free;		/* pages without a command; those lent last are last */
	u32 nr_free;
	u32 unused;			/* the lowest @nr_free since the last trim */
	u32 size;			/* pages that it owns, free or not */
	u32 used;			/* bytes that commands take of the window */

	u32 window;			/* bytes */
	struct dstb_conn *conn;
	struct dstb_reserve *reserve;	/* of the session */
	struct list_head wait;		/* in the reserve's queue; only the receiver joins it */
	struct timer_list retry;
};

void dstb_pool_trim(struct dstb_pool *pool);
void dstb_reserve_free(struct dstb_reserve *reserve);
struct dstb_reserve *dstb_reserve_alloc(u32 bytes, gfp_t gfp);
int dstb_pool_take(struct dstb_pool *pool, struct dstb_buffer *buf, u32 length);
void dstb_pool_give(struct dstb_pool *pool, struct dstb_buffer *buf, bool lent);
void dstb_pool_init(struct dstb_pool *pool, struct dstb_conn *conn, u32 window,
		    struct dstb_reserve *reserve);
void dstb_pool_exit(struct dstb_pool *pool);

#endif /* _DSTB_POOL_H */
