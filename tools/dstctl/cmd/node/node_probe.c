// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node probe: shows to which volume a disk belongs. udev imports the output. This works
 * without the kernel module.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

static int print_super(const struct context *ctx, const struct dstb_super *super)
{
	uint64_t generation = super->label.record.gen.index;
	char volume[37], node[37];

	uuid_text(super->volume, volume);
	uuid_text(super->node, node);
	if (ctx->json)
		return print_json(json_pack("{s:b, s:i, s:s, s:s, s:s, s:s, s:o, s:b}", "damaged",
					    0, "node", (int)dstb_super_number(super), "node_uuid",
					    node, "volume", super->name, "volume_uuid", volume,
					    "state", disk_state(super), "generation",
					    number_json(generation), "checksums",
					    !!super->sums.salt));
	printf("DST_NODE=%u\nDST_NODE_UUID=%s\nDST_VOLUME=%s\nDST_VOLUME_UUID=%s\n",
	       dstb_super_number(super), node, super->name, volume);
	printf("DST_STATE=%s\nDST_GENERATION=%ju\n", disk_state(super), (uintmax_t)generation);
	return 0;
}

static int print_offset(const struct context *ctx, const struct dstb_super *super)
{
	struct holdings holdings = disk_read_holdings(ctx->args[0], super);
	uint64_t offset = (uint64_t)super->geo.data_offset << 9;

	if (!holdings.known)
		return refuse("the extent map of '%s' can't be read", ctx->args[0]);
	if (!holdings.contiguous)
		return refuse("'%s' does not have all data of volume %s in order. %s", ctx->args[0],
			      super->name, "Assemble the volume to read it");
	if (!dstb_record_in_sync(&super->label.record, super->index))
		warn("warning: '%s' is not in sync, so its data is old or mixed", ctx->args[0]);
	if (ctx->json)
		return print_json(json_pack("{s:o}", "offset", number_json(offset)));
	printf("%ju\n", (uintmax_t)offset);
	return 0;
}

static int print_valid(const struct context *ctx, const struct dstb_super *super)
{
	const char *why = option(ctx, "whole") ? disk_why_not_whole(ctx->args[0], super) : NULL;

	if (why)
		return refuse("'%s' is no whole copy of volume %s: %s", ctx->args[0], super->name,
			      why);
	return option(ctx, "offset") ? print_offset(ctx, super) : print_super(ctx, super);
}

/* A disk with a damaged superblock is a node too, or was one. */
static int print_damaged(const struct context *ctx)
{
	if (option(ctx, "offset") || option(ctx, "whole"))
		return refuse("the superblock of '%s' is damaged", ctx->args[0]);
	if (ctx->json)
		return print_json(json_pack("{s:b}", "damaged", 1));
	puts("DST_NODE=damaged");
	return 0;
}

static int print_newer(const struct context *ctx, const struct dstb_super *head)
{
	char volume[37], node[37];

	if (option(ctx, "offset") || option(ctx, "whole"))
		return refuse_newer(ctx->args[0], head);
	uuid_text(head->volume, volume);
	uuid_text(head->node, node);
	if (ctx->json)
		return print_json(json_pack("{s:b, s:b, s:s, s:s, s:s}", "damaged", 0, "newer", 1,
					    "node_uuid", node, "volume", head->name, "volume_uuid",
					    volume));
	printf("DST_NODE=newer\nDST_NODE_UUID=%s\nDST_VOLUME=%s\nDST_VOLUME_UUID=%s\n", node,
	       head->name, volume);
	return 0;
}

int node_probe(struct context *ctx)
{
	const char *path = ctx->args[0];
	int status, fd = open(path, O_RDONLY | O_CLOEXEC);
	struct dstb_super *super;

	if (fd < 0)
		return refuse("can't read '%s': %s", path, strerror(errno));
	close(fd);
	if (check_answers(path))
		return EXIT_REFUSED;
	super = malloc(sizeof(*super));
	if (!super)
		return refuse("out of memory");
	switch (disk_read_super(path, super)) {
	case DSTB_DISK_VALID:
		status = print_valid(ctx, super);
		break;
	case DSTB_DISK_NEWER:
		status = print_newer(ctx, super);
		break;
	case DSTB_DISK_CORRUPT:
		status = print_damaged(ctx);
		break;
	default:
		status = refuse("'%s' is not a node: it has no DST superblock", path);
		break;
	}
	free(super);
	return status;
}
