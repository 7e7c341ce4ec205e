/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The snapshots in the pool of this machine. Each is a read-only LV, which is active only while it
 * is read. The caller has locked the pool, unless a function says otherwise.
 */
#ifndef DSTCTL_SNAPSHOT_H
#define DSTCTL_SNAPSHOT_H

#include "disk/slots.h"
#include "pool/pool.h"

#define SNAPSHOT_NAME_MAX	63
#define SNAPSHOT_ID_LEN		8

#define BASE_TAG		"is_base"	/* "yes" if it only serves to copy another one */

static inline bool is_base(const json_t *snapshot)
{
	return json_is(snapshot, BASE_TAG, "yes");
}

/* snapshot.c */
int snapshot_activate(const struct pool *pool, const json_t *snapshot);
void snapshot_release(const struct pool *pool, const json_t *snapshot);
int check_snapshot_name(const char *name);
const char *new_snapshot_id(void);
json_t *inherited_tags(const json_t *copy);
const char *snapshot_take(const struct pool *pool, const json_t *copy, json_t *tags);
int snapshot_read(const struct pool *pool, const json_t *snapshot, struct image *image);
int snapshot_accept(const struct pool *pool, const json_t *snapshot, bool whole);
const char *sending_mark(const json_t *snapshot);
int snapshot_map(const struct pool *pool, const json_t *snapshot);
int snapshot_unmap(const struct pool *pool, const json_t *snapshot);
int check_not_cloning(const json_t *snapshot);
int snapshot_remove(const struct pool *pool, const json_t *snapshot);
const json_t *auto_snapshot_of(const json_t *snapshots, const json_t *copy);
int remove_auto_snapshots(const struct pool *pool, const json_t *copy, const json_t *but);
int snapshot_clone(const struct pool *pool, const json_t *snapshot, json_t *tags,
		   const struct clone_request *how);

/* damage.c */
#define CHECK_PIECE	1048576U
void parse_damage(const char *text, struct ranges *damage);
const char *damage_text(struct ranges *damage);
bool is_damaged(const json_t *snapshot);
void add_bad_block(const struct slots *slots, uint64_t position, struct ranges *damage);
uint64_t check_piece(const struct slots *slots, uint64_t position, size_t len,
		     struct ranges *damage);
const char *check_doubts(const char *path, const struct ranges *doubts);

/* replica.c */
const char *replica_device(const struct pool *pool, const json_t *replica);
const char *replica_export(const char *name);
json_t *portable_tags(const json_t *snapshot);
int replica_create(const struct pool *pool, const json_t *base, uint64_t size, json_t *tags);
int replica_open(const struct pool *pool, json_t *replica, uint64_t size, json_t *tags);
int replica_accept(const struct pool *pool, const json_t *replica, json_t *tags);
int replica_remove(const struct pool *pool, const json_t *replica);

/**
 * struct fill - the next part of a snapshot for a replica on another machine
 * @snapshot:	the snapshot. Afterwards from the pool as it is then, or NULL
 * @base:	the snapshot that the replica has begun with, or NULL
 * @doubts:	the addresses at which it has begun with damage
 * @room:	the bytes that the writes may take in its pool
 * @spread:	how many times UPDATE_CHUNK a chunk of that pool has
 * @ms:		how long to write
 * @position:	where to begin, at first 0. Afterwards, where to go on
 * @written:	gets the bytes that this call has sent
 * @done:	gets the bytes before @position
 * @total:	gets all bytes to send
 * @is_complete: is set if nothing is left
 * @damage:	gets the addresses at which @snapshot is damaged
 * @is_broken:	is set if its metadata can't be read
 */
struct fill {
	const json_t *snapshot;
	const json_t *base;
	struct ranges doubts;
	uint64_t room;
	uint64_t spread;
	int64_t ms;
	uint64_t position;
	uint64_t written;
	uint64_t done;
	uint64_t total;
	bool is_complete;
	struct ranges damage;
	bool is_broken;
};

/* fill.c */
int fill_replica(struct pool *pool, const char *path, struct fill *fill);

/* delta.c */
int read_delta(const struct pool *pool, const json_t *old, const json_t *new,
	       struct disk_delta *delta);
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
