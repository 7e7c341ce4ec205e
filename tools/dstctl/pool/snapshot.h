/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The snapshots in the pool of this machine. Each is a read-only LV, which is active only while it
 * is read. The caller has locked the pool, unless a function says otherwise.
 */
#ifndef DSTCTL_SNAPSHOT_H
#define DSTCTL_SNAPSHOT_H

#include "disk/image.h"
#include "pool/pool.h"

#define SNAPSHOT_NAME_MAX	63
#define SNAPSHOT_ID_LEN		8

/* snapshot.c */
int check_snapshot_name(const char *name);
const char *new_snapshot_id(void);
json_t *inherited_tags(const json_t *copy);
const char *snapshot_take(const struct pool *pool, const json_t *copy, json_t *tags);
int snapshot_read(const struct pool *pool, const json_t *snapshot, struct image *image);
int snapshot_accept(const struct pool *pool, const json_t *snapshot, bool whole);
int snapshot_map(const struct pool *pool, const json_t *snapshot);
int snapshot_unmap(const struct pool *pool, const json_t *snapshot);
int check_not_cloning(const json_t *snapshot);
int snapshot_remove(const struct pool *pool, const json_t *snapshot);
const json_t *auto_snapshot_of(const json_t *snapshots, const json_t *copy);
int remove_auto_snapshots(const struct pool *pool, const json_t *copy, const json_t *but);
int snapshot_clone(const struct pool *pool, const json_t *snapshot, json_t *tags,
		   const char *nodes, u32 shared_ms);

/* delta.c */
int snapshot_changes(const struct pool *pool, const json_t *old, const json_t *new,
		     struct ranges *changes);
int thin_changes(const struct pool *pool, const json_t *old, const json_t *new,
		 struct ranges *ranges);

/**
 * struct transfer - data that goes from a thin LV to an LV in another pool
 * @pool:	of the first LV
 * @from:	its device
 * @to:		the other device
 * @size:	of both
 * @is_first:	@to is still empty, so zeroes are left out
 * @ranges:	from thin_changes()
 * @bytes:	that were copied
 */
struct transfer {
	const struct pool *pool;
	const char *from;
	const char *to;
	uint64_t size;
	bool is_first;
	struct ranges ranges;
	uint64_t bytes;
};

/* transfer.c */
int transfer_run(struct transfer *t);

#endif /* DSTCTL_SNAPSHOT_H */
