/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Corks: a connection sends when its submitter has no more requests for it.
 */
#ifndef _DSTB_CORK_H
#define _DSTB_CORK_H

#include <linux/list.h>

struct dstb_uncorker;
struct dstb_conn;

/* The messages of a connection that wait for more. */
struct dstb_cork {
	struct dstb_conn *conn;
	struct dstb_uncorker *uncorker;	/* of the CPU on which they wait, or NULL */
	struct list_head entry;		/* in its list */
	unsigned long burst;		/* identifies the last submitter, until it sleeps */
	u32 length;			/* of that burst, in calls of dstb_cork() */
	unsigned long was_long;		/* jiffies of the last long burst */
};

void dstb_cork(struct dstb_cork *cork);
void dstb_cork_exit(struct dstb_cork *cork);
int dstb_corks_init(void);
void dstb_corks_exit(void);

#endif /* _DSTB_CORK_H */
