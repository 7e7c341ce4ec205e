// SPDX-License-Identifier: GPL-2.0
/*
 * Finds cycles of stacked volumes. A volume is above another one if it uses that one as an
 * endpoint. A HELLO carries a chain: its volume, and the volumes above it. A target refuses the
 * HELLO if its export is on a volume of the chain.
 *
 * No volume is above one that is being created. At a later reconnect, the chain has all volumes of
 * this kernel that are above it, directly or indirectly.
 *
 * The chain of a remote writer is not passed on, because that writer may lie.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>

#include "endpoint/endpoint.h"

/*
 * Returns -ELOOP if the volume would contain itself with @bdev as an endpoint, else 0 or -ENOMEM.
 * May sleep. For a local or remote export, the target makes this check.
 */
int dstb_stacking_check(const struct dstb_endpoints *group, struct block_device *bdev,
			struct dstb_errmsg *errmsg)
{
	struct dst_wire_hello *hello __free(kfree) = NULL;
	char name[DSTB_VOLUME_NAME_LEN];

	if (!dstb_client_of(bdev))
		return 0;
	hello = kzalloc(sizeof(*hello), GFP_NOIO);
	if (!hello)
		return -ENOMEM;
	group->client->fill_stacking(group->client, hello);
	if (!dstb_stacking_loops(bdev, hello, name, sizeof(name)))
		return 0;
	return dstb_error(errmsg, -ELOOP,
			  "the disk is stacked on volume '%s', which would then contain itself (a cycle)",
			  name);
}
