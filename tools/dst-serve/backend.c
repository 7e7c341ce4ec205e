// SPDX-License-Identifier: GPL-2.0
/*
 * Gives each call to the file or to the NBD server. Only the threads of the export call the
 * functions that may wait for the disk.
 */
#include <stdalign.h>
#include <stdlib.h>

#include "arbiter/arbiter.h"
#include "store.h"

/* Returns false after an error, and leaves nothing open then. */
bool store_open(struct store *store, const struct store_config *config, char *error)
{
	store->config = config;
	store->lost = 0;
	store->limits = (struct dstb_wire_limits) {
		.read_only = config->read_only, .max_write_zeroes = DSTB_TARGET_RANGE,
	};
	pthread_mutex_init(&store->lock, NULL);
	if (file_open(store, error) && (!*config->nbd || server_open(store, error)) &&
	    (store->limits.size || fail(error, "%s has size 0", config->path)))
		return true;
	store_close(store);
	return false;
}

/* Returns memory for the data of a command, or NULL. O_DIRECT needs it aligned. Never waits. */
void *store_alloc(const struct store *store, size_t bytes)
{
	void *data;

	if (!store->is_block)
		return malloc(bytes);
	return posix_memalign(&data, DST_WIRE_UNIT, bytes) ? NULL : data;
}

static u32 status_of(int err)
{
	switch (err) {
	case 0:
		return DST_WIRE_OK;
	case ENOSPC:
	case EDQUOT:
		return DST_WIRE_ENOSPC;
	case EOPNOTSUPP:
		return DST_WIRE_ENOTSUPP;
	case ENOMEM:
		return DST_WIRE_ENOMEM;
	default:
		return DST_WIRE_EIO;
	}
}

static int execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread)
{
	return store->nbd ? server_execute(store, msg, data) :
			    file_execute(store, msg, data, thread);
}

/* If the store has no command for zeroes, or fails it, it gets writes. */
static int write_zeroes(struct store *store, const struct dstb_wire_msg *msg, u32 thread)
{
	static alignas(DST_WIRE_UNIT) char zeroes[DST_WIRE_MAX_REQUEST];
	struct dstb_wire_msg write = {
		.op = DST_WIRE_WRITE, .epoch = msg->epoch, .sector = msg->sector,
	};
	int err = store->emulates_zeroes ? EOPNOTSUPP : execute(store, msg, NULL, thread);
	u64 left;

	if (!err || store->lost)
		return err;
	/* tmpfs has holes, but no zeroes that keep their space. */
	if (err == EOPNOTSUPP && !(msg->flags & DST_WIRE_F_NOUNMAP))
		store->emulates_zeroes = true;
	for (left = command_bytes(msg), err = 0; left && !err; left -= write.length) {
		write.length = (u32)min_t(u64, left, sizeof(zeroes));
		err = execute(store, &write, zeroes, thread);
		write.sector += write.length >> 9;
	}
	return err;
}

/**
 * store_execute() - execute a command
 * @store:	the store
 * @msg:	the command, validated
 * @data:	msg->length bytes from store_alloc(), if the command has data
 * @thread:	the number of the calling thread
 *
 * Return: enum dst_wire_status. If it is an error, the caller must look at @store->lost.
 */
u32 store_execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread)
{
	int err = store->lost;

	if (!err && !command_is_for_recent(msg))
		err = msg->op == DST_WIRE_WRITE_ZEROES ? write_zeroes(store, msg, thread) :
							 execute(store, msg, data, thread);
	/* After a failed sync, never reply ENOTSUPP: the initiator must see an I/O error. */
	if (store->lost)
		err = is_no_space(store->lost) ? ENOSPC : EIO;
	return status_of(err);
}

void store_close(struct store *store)
{
	server_close(store);
	file_close(store);
}
