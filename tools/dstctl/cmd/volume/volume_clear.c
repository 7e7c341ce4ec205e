// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume clear: confirms that writes, extents or sectors are lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cmd/pooled.h"

#define PLACE_MS	20000	/* for self-healing to give lost extents new holders */

static int copy_unplaced(const struct dst_volume_info *info, void *bytes)
{
	*(uint64_t *)bytes = info->lost_unplaced;
	return 0;
}

static int check_placed(void *arg)
{
	const struct context *ctx = arg;
	uint64_t unplaced = 0;

	if (dst_volume__for_each(ctx->dst, ctx->args[0], copy_unplaced, &unplaced))
		return -refused(ctx);
	return !unplaced;
}

static int clear_extents(struct context *ctx)
{
	int placed = option(ctx, "force") ? 1 :
		     wait_until(ctx, now_ms() + PLACE_MS, check_placed, ctx);

	if (placed < 0)
		return EXIT_REFUSED;
	if (!placed)
		return refuse("volume %s: %s: see 'dstctl status %s'", ctx->args[0],
			      "some lost extents have no node yet, so writes to them would wait. First replace the abandoned nodes",
			      ctx->args[0]);
	if (dst_volume__clear(ctx->dst, ctx->args[0]))
		return refused(ctx);
	return ctx->json ? print_json(json_pack("{s:s}", "cleared", ctx->args[0])) : 0;
}

struct zeroing {
	int fd;
	uint64_t bytes;
};

static int zero_range(const struct dst_range_info *info, void *arg)
{
	uint64_t range[2] = { info->sector << 9, info->nr_sectors << 9 };
	struct zeroing *zeroing = arg;

	if (info->kind != DST_RANGE_KIND_LOST)
		return 0;
	if (ioctl(zeroing->fd, BLKZEROOUT, range))
		return refuse("can't write zeroes at sector %ju: %s", (uintmax_t)info->sector,
			      strerror(errno));
	zeroing->bytes += range[1];
	return 0;
}

/* The device must have no other user, or the zeroes could follow a write to the same sector. */
static int clear_sectors(struct context *ctx)
{
	const char *name = ctx->args[0], *path = textf("/dev/dst/%s", name);
	struct zeroing zeroing = { .fd = open(path, O_WRONLY | O_EXCL | O_CLOEXEC) };
	char size[32];
	int status;

	if (zeroing.fd < 0)
		return refuse("can't open %s: %s. Run this on the primary, after unmounting it",
			      path, strerror(errno));
	status = dst_range__for_each(ctx->dst, name, zero_range, &zeroing);
	if (status < 0)
		status = refused(ctx);
	if (!status && fsync(zeroing.fd))
		status = refuse("can't flush %s: %s", path, strerror(errno));
	close(zeroing.fd);
	if (status)
		return status;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o}", "cleared", name, "bytes",
					    number_json(zeroing.bytes)));
	if (zeroing.bytes)
		printf("%s: %s of lost sectors read as zeroes now\n", name,
		       size_text(zeroing.bytes, size));
	else
		printf("%s: no sectors are listed as lost, so nothing was written. %s\n", name,
		       "If reads fail, see 'dstctl status'");
	return 0;
}

int volume_clear(struct context *ctx)
{
	return option(ctx, "sectors") ? clear_sectors(ctx) : clear_extents(ctx);
}
