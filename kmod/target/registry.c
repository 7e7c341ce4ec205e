// SPDX-License-Identifier: GPL-2.0
/*
 * The list of exports, and what a handshake asks about an export.
 */
#include <linux/blkdev.h>
#include <net/net_namespace.h>

#include "target/target.h"

/* target.h says what it protects. */
DEFINE_MUTEX(dstb_target_lock);
LIST_HEAD(dstb_exports);

/**
 * dstb_export_lookup() - an export by its name
 * @net:	network namespace
 * @name:	its name
 *
 * Context: process; dstb_target_lock held.
 * Return: the export, without a reference and perhaps removed or still being made, or NULL.
 */
struct dstb_export *dstb_export_lookup(struct net *net, const char *name)
{
	struct dstb_export *exp;

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry(exp, &dstb_exports, list)
		if (net_eq(exp->net, net) && !strcmp(exp->config.name, name))
			return exp;
	return NULL;
}

static bool listens_at(const struct dstb_export *exp, const struct dstb_listener *listener)
{
	u32 i;

	for (i = 0; !exp->removed && i < exp->config.nr_listen; i++)
		if (exp->listeners[i] == listener)
			return true;
	return false;
}

/**
 * dstb_export_next_at() - the exports that share a listener, one after the other
 * @listener:	the listener
 * @exp:	the export before; NULL to begin
 *
 * Context: process; dstb_target_lock held.
 * Return: the next export, or NULL.
 */
struct dstb_export *dstb_export_next_at(const struct dstb_listener *listener,
					struct dstb_export *exp)
{
	lockdep_assert_held(&dstb_target_lock);
	exp = list_prepare_entry(exp, &dstb_exports, list);
	list_for_each_entry_continue(exp, &dstb_exports, list)
		if (listens_at(exp, listener))
			return exp;
	return NULL;
}

/**
 * dstb_export_find() - the export that a HELLO names
 * @listener:	where it came in
 * @name:	the name
 *
 * Context: process; dstb_target_lock held.
 * Return: the export, or NULL if there is none that listens there.
 */
struct dstb_export *dstb_export_find(struct dstb_listener *listener, const char *name)
{
	struct dstb_export *exp = dstb_export_lookup(listener->net, name);

	return exp && listens_at(exp, listener) ? exp : NULL;
}

/**
 * dstb_export_update_size() - take the new size of a device that was enlarged
 * @exp:	the export
 *
 * Open sessions may use the new sectors, too. An export never becomes smaller.
 *
 * Context: process; dstb_target_lock held.
 */
void dstb_export_update_size(struct dstb_export *exp)
{
	u64 size = round_down(bdev_nr_sectors(exp->bdev), exp->limits.block_size >> SECTOR_SHIFT);
	struct dstb_tsession *sess;

	if (size <= exp->limits.size)
		return;
	exp->limits.size = size;
	list_for_each_entry(sess, &exp->sessions, list)
		WRITE_ONCE(sess->limits.size, size);
}

/**
 * dstb_export_fill_welcome() - what a WELCOME says of the device
 * @exp:	the export
 * @w:		zeroed
 *
 * Context: process; dstb_target_lock held.
 */
void dstb_export_fill_welcome(const struct dstb_export *exp, struct dst_wire_welcome *w)
{
	struct block_device *bdev = exp->bdev;
	const struct dstb_client *below = dstb_client_of(bdev);
	u16 device = 0;

	if (bdev_write_cache(bdev))
		device |= DST_WIRE_DEV_VWC;
	if (bdev_get_queue(bdev)->limits.features & BLK_FEAT_ROTATIONAL)
		device |= DST_WIRE_DEV_ROTATIONAL;
	if (below) {
		device |= DST_WIRE_DEV_VOLUME;
		export_uuid(w->volume, &below->uuid);
	}
	w->device = cpu_to_le16(device);
	w->block_size = cpu_to_le32(exp->limits.block_size);
	w->size = cpu_to_le64(exp->limits.size);
	w->physical_block_size = cpu_to_le32(bdev_physical_block_size(bdev));
	w->io_min = cpu_to_le32(bdev_io_min(bdev));
	w->io_opt = cpu_to_le32(bdev_io_opt(bdev));
	w->discard_granularity = cpu_to_le32(bdev_discard_granularity(bdev));
	w->max_discard = cpu_to_le32(exp->limits.max_discard);
	w->max_write_zeroes = cpu_to_le32(exp->limits.max_write_zeroes);
}
