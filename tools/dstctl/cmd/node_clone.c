// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node clone: makes the snapshot of a node a node of a new volume. This works without the
 * kernel module.
 */
#include "cmd/cmd.h"
#include "disk/disk.h"

int node_clone(struct context *ctx)
{
	const struct clone_request request = {
		.name = option(ctx, "name"), .uuid = option(ctx, "uuid"),
		.nodes = option(ctx, "nodes"), .force = option(ctx, "force"),
	};
	const char *path = ctx->args[0];
	static struct dstb_super super;

	if (disk_clone(path, &request))
		return EXIT_REFUSED;
	if (disk_read_super(path, &super) != DSTB_DISK_VALID)
		return refuse("can't read the new superblock of '%s'", path);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:i, s:s, s:o}", "cloned", path, "node",
					    (int)dstb_super_number(&super), "volume", super.name,
					    "volume_uuid", uuid_json(super.volume)));
	printf("%s is node %u of volume %s. To start it: dstctl volume assemble %s %s%s\n", path,
	       dstb_super_number(&super), super.name, super.name, path,
	       super.label.record.nr > 1 ? " OTHER-NODE..." : "");
	return 0;
}
