/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Gets the sums of a page from the tables.
 */
#ifndef _DSTB_LOAD_H
#define _DSTB_LOAD_H

#include "sums/sums.h"

void dstb_page_start_load(struct dstb_sums_page *page, u64 address, u32 nr_sectors,
			  struct dstb_node *node, u64 sector);
bool dstb_page_await_load(struct dstb_sums_page *page, struct dstb_sums_waiter *waiter);
bool dstb_page_knows(const struct dstb_sums_page *page, u64 address, u32 nr_sectors);
void dstb_page_load(struct dstb_sums_page *page, u64 address, u32 nr_sectors);
int dstb_page_confirm(struct dstb_sums_page *page);
void dstb_page_audit(struct dstb_sums_page *page, u32 scrub);

/* Reads the sums of a range beside its data, which @node has at @sector (C13). Process context. */
static inline void dstb_page_prefetch(struct dstb_sums_page *page, u64 address, u32 nr_sectors,
				      struct dstb_node *node, u64 sector)
{
	if (unlikely(!dstb_page_is_loaded(page, address, nr_sectors)))
		dstb_page_start_load(page, address, nr_sectors, node, sector);
}

#endif /* _DSTB_LOAD_H */
