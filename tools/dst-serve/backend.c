// SPDX-License-Identifier: GPL-2.0
/*
 * Gives each call to the file or to the NBD server. These functions may wait for the disk, so only
 * the threads of the export call them.
 */
#include "store.h"

/* Returns false after an error, and leaves nothing open then. */
bool store_open(struct store *store, const struct store_config *config, char *error)
{
	store->config = config;
	store->lost = 0;
	store->limits = (struct dstb_wire_limits) { .read_only = config->read_only };
	if (file_open(store, error) && (!*config->nbd || server_open(store, error)) &&
	    (store->limits.size || fail(error, "%s has size 0", config->path)))
		return true;
	store_close(store);
	return false;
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

/**
 * store_execute() - execute a command
 * @store:	the store
 * @msg:	the command, validated. DIGEST only reads
 * @data:	msg->length bytes, if the command has data
 * @thread:	the number of the calling thread
 *
 * Return: enum dst_wire_status. If it is an error, the caller must look at @store->lost.
 */
u32 store_execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread)
{
	int err = store->lost;

	if (!err)
		err = store->nbd ? server_execute(store, msg, data) :
				   file_execute(store, msg, data, thread);
	/* The error of a sync is never one of a missing feature: the data is not durable. */
	if (store->lost)
		return store->lost == ENOSPC ? DST_WIRE_ENOSPC : DST_WIRE_EIO;
	return status_of(err);
}

void store_close(struct store *store)
{
	server_close(store);
	file_close(store);
}
