// SPDX-License-Identifier: GPL-2.0
/*
 * Finds cycles of stacked volumes. A volume is above another one if it uses that one as a node. A
 * HELLO carries a chain: its volume, and the volumes above it. A target refuses the HELLO if its
 * export is on a volume of the chain.
 *
 * No volume is above one that is being created. At a later reconnect, the chain has all volumes of
 * this kernel that are above it, directly or indirectly.
 *
 * The chain of a remote writer is unverified: the writer may lie. It counts only when the operator
 * adds or replaces a node, so it can't keep a member from connecting. docs/dev/decisions.md lists
 * the cycles that are not found.
 */
#include <linux/blkdev.h>
#include <linux/file.h>
#include <linux/slab.h>
#include <linux/uuid.h>

#include "lib/compat.h"
#include "node/node.h"
#include "target/target.h"

/*
 * Extends the chain in @hello by the volumes that remote writers claim to be above it. May sleep.
 * Returns true if the chain has grown.
 */
bool dstb_stacking_add_unverified(struct dst_wire_hello *hello)
{
	u32 known = le16_to_cpu(hello->chain_len);
	u32 len = dstb_export_extend_chain(hello->chain, known, true);

	hello->chain_len = cpu_to_le16(len);
	return len > known;
}

static int refuse_cycle(struct block_device *bdev, const struct dst_wire_hello *hello,
			struct netlink_ext_ack *extack)
{
	char name[DSTB_VOLUME_NAME_LEN];

	if (!dstb_stacking_loops(bdev, hello, name, sizeof(name)))
		return 0;
	return dstb_error(extack, -ELOOP,
			  "the disk is stacked on volume '%s', which would then contain itself (a cycle)",
			  name);
}

/*
 * Returns -ELOOP if the volume would contain itself with @bdev as a node, else 0 or -ENOMEM. May
 * sleep. For a local or remote export, the target makes this check.
 */
int dstb_stacking_check(const struct dstb_node_set *set, struct block_device *bdev,
			struct netlink_ext_ack *extack)
{
	struct dst_wire_hello *hello __free(kfree) = NULL;

	if (!dstb_client_of(bdev))
		return 0;
	hello = kzalloc(sizeof(*hello), GFP_NOIO);
	if (!hello)
		return -ENOMEM;
	set->client.fill_stacking(&set->client, hello);
	return refuse_cycle(bdev, hello, extack);
}

static struct file *open_disk(const struct dstb_node_config *cfg)
{
	struct fs_struct *own;
	struct file *file;

	if (cfg->dev)
		return bdev_file_open_by_dev(cfg->dev, BLK_OPEN_READ, NULL, NULL);
	own = dstb_paths_begin();
	file = bdev_file_open_by_path(cfg->path, BLK_OPEN_READ, NULL, NULL);
	dstb_paths_end(own);
	return file;
}

/* A disk that is not there passes: the error is reported when the node is opened. */
static int refuse_cycle_at(struct net *net, const struct dstb_node_config *to,
			   const struct dst_wire_hello *hello, struct netlink_ext_ack *extack)
{
	struct dstb_export *exp;
	struct file *file;
	int err;

	if (dstb_node_export(to)) {
		guard(mutex)(&dstb_target_lock);
		exp = dstb_export_lookup(net, dstb_node_export(to));
		return exp && !exp->removed && exp->bdev ?
			refuse_cycle(exp->bdev, hello, extack) : 0;
	}
	file = open_disk(to);
	if (IS_ERR(file))
		return 0;
	err = refuse_cycle(file_bdev(file), hello, extack);
	fput(file);
	return err;
}

/**
 * dstb_stacking_check_unverified() - check a new local node against the chains of remote writers
 * @set:	the nodes of the volume
 * @to:		a disk or an export of this kernel. For a remote node, the probe does this check
 * @extack:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0, -ELOOP, or -ENOMEM.
 */
int dstb_stacking_check_unverified(const struct dstb_node_set *set,
				   const struct dstb_node_config *to,
				   struct netlink_ext_ack *extack)
{
	struct dst_wire_hello *hello __free(kfree) = kzalloc(sizeof(*hello), GFP_NOIO);
	int err = 0;

	if (!hello)
		return -ENOMEM;
	set->client.fill_stacking(&set->client, hello);
	if (dstb_stacking_add_unverified(hello))
		err = refuse_cycle_at(set->client.net, to, hello, extack);
	if (err)
		dstb_stacking_note_unverified(extack);
	return err;
}
