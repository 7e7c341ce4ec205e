// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether a command may overwrite a disk.
 */
#include <errno.h>
#include <stdlib.h>

#include "common/advice.h"
#include "disk/disk.h"
#include "format/blank.h"

#define READ_SECTORS	2048

static int check_no_signature(const char *path)
{
	bool is_node;
	char *holds = disk_describe(path, &is_node);
	int status;

	if (!holds)
		return 0;
	status = check_not_half_adopted(path) ?: check_not_newer(path) ?:
		 refuse("%s holds %s%s. --overwrite destroys its data", path, holds,
			is_node ? ". 'dstctl volume assemble' starts that volume" : "");
	free(holds);
	return status;
}

static int read_sectors(void *path, u64 first, u32 nr, void *into)
{
	return disk_read(path, into, (size_t)nr << 9, (off_t)first << 9) ? 0 : -EIO;
}

static int check_no_data(const char *path)
{
	const struct dstb_reader reader = {
		read_sectors, (void *)path, aligned_alloc(4096, READ_SECTORS << 9), READ_SECTORS,
	};
	u64 sector = 0;
	char size[32];
	int err;

	if (!reader.buf)
		return refuse("out of memory");
	device_attribute(path, "size", size, sizeof(size));
	err = dstb_check_blank(&reader, strtoull(size, NULL, 10), &sector);
	free(reader.buf);
	if (err == -EEXIST)
		return refuse_with(EEXIST, "%s is not blank (sector %ju)%s", path,
				   (uintmax_t)sector, advice_for(DST_ADVICE_NOT_BLANK, ""));
	return err ? refuse("%s is too small, or can't be read. See the kernel's log", path) : 0;
}

/**
 * check_may_overwrite() - refuse a disk that has data, or another user
 * @ctx:	its option --overwrite gives the data up
 * @where:	a path, or the address of an export
 * @use:	what the disk becomes
 *
 * The module opens each node exclusively, and then calls dstb_check_blank() itself, also for a disk
 * of another machine. It never sees the disks of a pool.
 *
 * Return: an exit status.
 */
int check_may_overwrite(const struct context *ctx, const char *where, enum disk_use use)
{
	if (!is_device_path(where) || !is_block(where))
		return 0;
	if (check_answers(where))
		return EXIT_REFUSED;
	if (use == IN_POOL && disk_is_busy(where))
		return refuse_with(EBUSY, "%s is in use", where);
	if (!option(ctx, "overwrite") &&
	    (check_no_signature(where) || (use == IN_POOL && check_no_data(where))))
		return EXIT_REFUSED;
	return check_not_used_at_boot(where);
}
