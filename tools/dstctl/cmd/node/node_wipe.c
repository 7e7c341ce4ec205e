// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node wipe: removes the superblock of DST from a disk that is no longer a node. Some
 * programs that format a disk leave a copy of the superblock, and udev treats a disk with a
 * superblock as a node. This works without the kernel module.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS * 512UL)

/* Zeroes one copy of the superblock. The space around it may have other data. */
static bool zero_copy(int fd, off_t at)
{
	struct dst_disk_super *copy = calloc(2, COPY_BYTES);
	const char *zeroes = (const char *)copy + COPY_BYTES;
	bool ok = copy && pread(fd, copy, COPY_BYTES, at) == (ssize_t)COPY_BYTES;
	uint32_t bytes;

	if (ok && !memcmp(copy->magic, DST_DISK_MAGIC, sizeof(copy->magic))) {
		bytes = le32toh(copy->bytes);
		/* The damage may be a new partition table. Then zero only the magic. */
		if (!dstb_disk_is_intact(copy, COPY_BYTES))
			bytes = sizeof(copy->magic);
		ok = pwrite(fd, zeroes, bytes, at) == (ssize_t)bytes;
	}
	free(copy);
	return ok;
}

static int zero_supers(const char *path, int fd)
{
	bool ok = true;
	int i;

	for (i = 0; ok && i < DST_DISK_COPIES; i++)
		ok = zero_copy(fd, (off_t)(i * COPY_BYTES));
	return ok && !fsync(fd) ? 0 : refuse("can't wipe '%s': %s", path, strerror(errno));
}

int node_wipe(struct context *ctx)
{
	const char *path = ctx->args[0];
	enum dstb_disk_state state;
	struct dstb_super *super;
	int status, fd;

	if (check_answers(path))
		return EXIT_REFUSED;
	fd = disk_open_unused(path);
	if (fd < 0)
		return refuse("can't wipe '%s': %s", path,
			      errno != EBUSY ? strerror(errno) :
			      "it is in use. 'dstctl status' shows the volume, export or pool that may have it");
	super = malloc(sizeof(*super));
	if (!super) {
		close(fd);
		return refuse("out of memory");
	}
	state = disk_read_super(path, super);
	if (dstb_disk_has_magic(state))
		status = (!option(ctx, "accept-data-loss") &&
			  (check_not_half_adopted(path) || check_not_newer(path) ||
			   (state == DSTB_DISK_VALID && check_not_last_copy(ctx, path, super)))) ||
			 zero_supers(path, fd);
	else if (is_block(path) && !disk_is_readable(path))
		status = refuse("can't wipe '%s': it can't be read. See the kernel's log", path);
	else
		status = refuse("'%s' is not a node: it has no DST superblock", path);
	free(super);
	close(fd);
	return !status && ctx->json ? print_json(json_pack("{s:s}", "wiped", path)) : status;
}
