/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A store holds the data of an export: a file, a block device, or an NBD server.
 */
#ifndef DST_SERVE_STORE_H
#define DST_SERVE_STORE_H

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "format/wire.h"
#include "workers.h"

#define COMMAND_SIZE	1024

/**
 * struct store_config - where the data is
 * @path:	the file or block device. It is locked, also with @nbd
 * @create:	bytes that the file gets if it does not exist; 0: it must exist
 * @nbd:	a line of shell that starts an NBD server, or empty
 * @read_only:	nothing is written
 */
struct store_config {
	char path[256];
	u64 create;
	char nbd[COMMAND_SIZE];
	bool read_only;
};

/**
 * struct store - an open store
 * @config:	stays the same while it is open
 * @fds:	the file, opened once for each thread: see file.c. The first one has the lock
 * @error_fd:	a spare descriptor. It sees each writeback error, even one that a thread has seen
 * @limits:	its size and what it supports. The epoch and what a session negotiates are 0
 * @physical_block_size: in bytes
 * @is_block:	it is a block device
 * @emulates_zeroes: it has no command for zeroes, or has refused that
 * @lost:	a positive errno if acknowledged writes may be lost. Then all commands fail
 * @nbd:	the connection to the server, or NULL
 * @lock:	held for each command of @nbd
 */
struct store {
	const struct store_config *config;
	int fds[NR_THREADS];
	int error_fd;
	struct dstb_wire_limits limits;
	u32 physical_block_size;
	bool is_block;
	atomic_bool emulates_zeroes;
	atomic_int lost;
	struct nbd_handle *nbd;
	pthread_mutex_t lock; /* one command at a time */
};

/* Returns the bytes of the disk that a command covers. */
static inline u64 command_bytes(const struct dstb_wire_msg *msg)
{
	bool sectors = msg->op == DST_WIRE_DISCARD || msg->op == DST_WIRE_WRITE_ZEROES;

	return sectors ? (u64)msg->length << 9 : msg->length;
}

/* Returns true if a command that succeeds makes data durable. */
static inline bool command_syncs(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_FLUSH || msg->flags & DST_WIRE_F_FUA;
}

/* Returns true for a FORGET, or a READ of the recent writes. They fail only with a lost store. */
static inline bool command_is_for_recent(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_FORGET || msg->flags & DST_WIRE_F_RECENT;
}

static inline bool is_no_space(int err)
{
	return err == ENOSPC || err == EDQUOT;
}

/* file.c */
bool file_open(struct store *store, char *error);
u64 file_sectors(const struct store *store);
bool file_is_deleted(const struct store *store);
bool file_read_cached(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread);
int file_execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread);
void file_close(struct store *store);

/* nbd.c */
bool server_open(struct store *store, char *error);
int server_execute(struct store *store, const struct dstb_wire_msg *msg, void *data);
void server_close(struct store *store);

/* backend.c */
bool store_open(struct store *store, const struct store_config *config, char *error);
void *store_alloc(const struct store *store, size_t bytes);
u32 store_execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread);
void store_close(struct store *store);

#endif /* DST_SERVE_STORE_H */
