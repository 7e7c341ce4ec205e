// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy shrink: gives the end of a copy back to the pool. The copy's own superblock must say
 * that no slot and no checksum is there, so no argument can make this cut data.
 */
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cmd/pooled.h"

/* A copy that has just returned gets the latest superblock within this time. */
#define JOIN_MS		15000
#define TAIL_BYTES	((uint64_t)DST_DISK_TAIL_SECTORS << 9)

struct cut {
	const char *device;
	uint64_t size;
};

/* Until a change is complete, an election may still choose the old size. */
static int tail_is_unused(void *arg)
{
	static struct dstb_super super;
	const struct cut *cut = arg;
	uint64_t slots;

	if (disk_read_super(cut->device, &super) != DSTB_DISK_VALID || super.label.record.nr_before)
		return false;
	slots = super.nodes[super.index].size;
	if (super.sums.salt && dstb_geometry_disk_sectors(&super.geo, slots) << 9 > cut->size)
		return false;
	return ((super.geo.data_offset + slots) << 9) + TAIL_BYTES <= cut->size;
}

/*
 * A shrunk thin LV keeps the chunks beyond its new end allocated, so discard them first. Also
 * discard the new tail, where old data could look like a signature.
 */
static int discard_end(const struct cut *cut, uint64_t old_size)
{
	uint64_t range[2] = { cut->size - TAIL_BYTES, old_size - cut->size + TAIL_BYTES };
	int status = 0, fd = open(cut->device, O_WRONLY | O_CLOEXEC);

	if (fd < 0 || (ioctl(fd, BLKDISCARD, range) && errno != EOPNOTSUPP) || fsync(fd))
		status = refuse("can't discard the end of %s: %s. See 'dstctl status'", cut->device,
				strerror(errno));
	if (fd >= 0)
		close(fd);
	return status;
}

static int shrink_lv(const struct context *ctx, struct pool *pool, const json_t *copy,
		     uint64_t size)
{
	const json_t *group = json_find(lvm_report(pool, "vg", "vg_name,vg_extent_size"), "vg_name",
					json_text(pool->config, "group"));
	uint64_t unit = (lvm_number(group, "vg_extent_size") + MIB - 1) / MIB * MIB;
	struct cut cut = { .device = json_text(copy, "device") };

	if (!unit)
		return refuse("%s", pool->error ?: "LVM does not show the pool. See 'vgs'");
	cut.size = (size + unit - 1) / unit * unit;
	if (cut.size >= json_number(copy, "size"))
		return 0;
	if (wait_until(ctx, now_ms() + JOIN_MS, tail_is_unused, &cut) <= 0)
		return refuse_with(EBUSY, "the copy %s may have data beyond %s. %s", ctx->args[0],
				   sized(cut.size),
				   "It can shrink when it has joined a smaller volume");
	return discard_end(&cut, json_number(copy, "size")) ||
	       lvm(pool, WORDS("lvreduce", "--force", "-L", textf("%jub", (uintmax_t)cut.size),
			       pool_lv(pool, ctx->args[0])));
}

int copy_shrink(struct context *ctx)
{
	const json_t *copy;
	uint64_t size = 0;
	struct pool pool;

	if (!option_size(ctx, "size", &size))
		return EXIT_USAGE;
	if (pool_open(&pool, ctx->args[0]))
		return EXIT_REFUSED;
	copy = json_find(pool.copies, "name", ctx->args[0]);
	if (!copy)
		return refuse_with(ENOENT, "the pool has no copy %s. See 'dstctl pool show'",
				   ctx->args[0]);
	if (shrink_lv(ctx, &pool, copy, size))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "shrunk", ctx->args[0])) : 0;
}
