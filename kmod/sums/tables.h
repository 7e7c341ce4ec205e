/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where the nodes have a page, and its I/O. Only for this folder.
 */
#ifndef _DSTB_TABLES_H
#define _DSTB_TABLES_H

#include "lib/range_lock.h"
#include "sums/sums.h"

/**
 * struct dstb_table - a holder of a page
 * @node:	the holder
 * @slot:	in which it has the data
 * @gen:	dstb_node_gen() when it was found
 * @current_sectors: the sectors of the page for which it has missed no write
 * @is_new:	only a move gives it the slot
 */
struct dstb_table {
	struct dstb_node *node;
	u32 slot;
	u32 gen;
	u8 current_sectors;
	bool is_new;
};

/**
 * struct dstb_tables - a page, and the holders that get its writes
 * @page:	pinned, or in the write-back
 * @reads:	it is to be read from them
 * @writes:	it is to be written to them
 * @err:	why it is not confirmed, or not stored: -EAGAIN, or the error of a disk
 * @nr:		length of @all
 * @all:	the holders
 */
struct dstb_tables {
	struct dstb_sums_page *page;
	bool reads;
	bool writes;
	int err;
	u32 nr;
	struct dstb_table all[DST_DISK_MAX_WIDTH + 1];
};

/* Each holder has a page in up to two places (C22). */
#define DSTB_PLACES(tables)	(2 * (tables)->nr)

/* tables.c */
u8 dstb_table_current_sectors(const struct dstb_sums_page *page, const struct dstb_node *node);
u64 dstb_table_sector(const struct dstb_node *node, u64 size, u64 data_sector);
u64 dstb_table_data_sector(const struct dstb_sums_page *page, const struct dstb_table *table);
void dstb_tables_find(struct dstb_tables *tables, struct dstb_sums_page *page, bool stores);
struct dstb_meta_io dstb_tables_io(const struct dstb_tables *tables, u32 place, enum req_op op,
				   void *buf);
struct dstb_sums_owner dstb_page_owner(const struct dstb_sums_page *page, u32 sector);

/* load.c */
bool dstb_page_is_complete(struct dstb_sums_page *page);
void dstb_tables_read(struct dstb_tables *all, u32 nr, struct dstb_meta_io *mios, void *bufs);

#endif /* _DSTB_TABLES_H */
