// SPDX-License-Identifier: GPL-2.0
/*
 * Copies the chunks of a thin LV to an LV in another pool: all of them, or those that have changed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "pool/snapshot.h"

#define PIECE	(4 * MIB)

/* A write beside the snapshot of a transfer needs a new chunk. The pool must never run out. */
static int check_not_filling(const struct transfer *t, uint64_t before)
{
	uint64_t size = lvm_number(t->pool->thin, "lv_size"), filled;
	size_t count = kept_count();

	filled = thin_filled(t->pool);
	kept_release(count);
	if (filled <= before || filled < size - size / 20)
		return 0;
	return refuse_with(ENOSPC, "writes to the volume are filling the pool %s. %s",
			   pool_name(t->pool),
			   "Make room there, or move the volume when it is less busy");
}

static int copy_piece(const struct transfer *t, const int files[2], off_t at, size_t len, bool zero)
{
	static alignas(4096) char buf[PIECE];

	errno = EIO;
	if (zero)
		memset(buf, 0, len);
	else if (pread(files[0], buf, len, at) != (ssize_t)len)
		return refuse("can't read %s: %s. 'dstctl volume scrub' repairs bad sectors",
			      t->from, strerror(errno));
	/* The write goes on while the next piece is read. */
	if (pwrite(files[1], buf, len, at) != (ssize_t)len ||
	    sync_file_range(files[1], at, (off_t)len, SYNC_FILE_RANGE_WRITE))
		return refuse("can't write %s: %s", t->to, strerror(errno));
	return 0;
}

static int copy_ranges(struct transfer *t, const int files[2])
{
	uint64_t before = thin_filled(t->pool), at, end, len;
	const struct range *r;

	for (r = t->ranges.all; r < t->ranges.all + t->ranges.nr; r++) {
		if (r->zero && t->is_first)
			continue;
		end = MIN(r->end, t->size >> 9) << 9;
		for (at = r->start << 9; at < end; at += len) {
			len = MIN(end - at, PIECE);
			if (copy_piece(t, files, (off_t)at, len, r->zero) ||
			    check_not_filling(t, before))
				return EXIT_REFUSED;
			t->bytes += len;
		}
	}
	return fsync(files[1]) ? refuse("can't write %s: %s", t->to, strerror(errno)) : 0;
}

/* Copies the ranges durably, and frees them. The pools need not be locked. */
int transfer_run(struct transfer *t)
{
	int files[] = { open(t->from, O_RDONLY | O_DIRECT | O_CLOEXEC), -1 }, status;

	if (files[0] >= 0)
		files[1] = open(t->to, O_WRONLY | O_EXCL | O_CLOEXEC);
	if (files[1] < 0)
		status = refuse("can't open %s: %s", files[0] < 0 ? t->from : t->to,
				strerror(errno));
	else
		status = copy_ranges(t, files);
	if (files[1] >= 0)
		close(files[1]);
	if (files[0] >= 0)
		close(files[0]);
	free(t->ranges.all);
	t->ranges = (struct ranges){ 0 };
	return status;
}
