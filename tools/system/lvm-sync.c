// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl preloads this library into LVM. It makes each of LVM's writes to a disk durable.
 *
 * LVM writes a new description of the volume group, and then the header that points to it. It uses
 * O_DIRECT, but never flushes the disk's cache, and has no setting for that. So a power cut could
 * undo a reported change. It could also keep only the header, and the group would be unreadable.
 */
#undef _FORTIFY_SOURCE	/* it would define open64() */
#include <fcntl.h>
#include <stdarg.h>

int open64(const char *path, int flags, ...)
{
	mode_t mode = 0;
	va_list args;

	va_start(args, flags);
	if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE)
		mode = va_arg(args, mode_t);
	va_end(args);
	return openat64(AT_FDCWD, path, flags & O_DIRECT ? flags | O_DSYNC : flags, mode);
}
