// SPDX-License-Identifier: GPL-2.0
/*
 * Moves one range of extents to another disk of the pool.
 *
 * pvmove mirrors the range, and then switches to the new disk. But its mirror ignores errors: a
 * sector that can't be read or written arrives as wrong data. Nor does pvmove flush the copy. So
 * dstctl reads the range first, watches the mirror itself, and lets pvmove switch only if all is
 * well. Until then the old disk gets each write, and pool_abort_move() is safe.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define POLL_MS		250

enum mirror_state { MIRROR_GONE, MIRROR_COPIES, MIRROR_IN_SYNC, MIRROR_FAILED };

static int refuse_unreadable(const struct extent_move *move)
{
	return refuse_with(EIO, "%s has errors, so its data can't move safely. %s. %s", move->from,
			   "'dstctl volume scrub VOL' repairs the bad sectors of a copy",
			   "If errors remain, run 'dstctl machine evacuate', and make a new pool");
}

static int refuse_unwritable(const struct extent_move *move)
{
	return refuse_with(EIO, "can't write to %s. Take it out with 'dstctl pool remove %s'",
			   move->to, move->to);
}

static int check_readable(struct extent_move *move)
{
	static alignas(4096) char buf[4 * MIB];
	int fd = open(move->from, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint64_t at, len;

	if (fd < 0)
		return refuse("can't open %s: %s", move->from, strerror(errno));
	for (at = 0; at < move->bytes; at += len) {
		len = move->bytes - at < sizeof(buf) ? move->bytes - at : sizeof(buf);
		if (pread(fd, buf, len, (off_t)(move->offset + at)) != (ssize_t)len)
			break;
		move->report(move, at / 2);
	}
	close(fd);
	return at < move->bytes ? refuse_unreadable(move) : 0;
}

/* Returns the device of the new mirror, or NULL after an error message. */
static const char *start_mirror(struct pool *pool, const struct extent_move *move)
{
	const char *mirror = NULL;
	struct program pvmove;

	lvm_start(pool, WORDS("pvmove", "--atomic", "--alloc", "anywhere", PVMOVE_NO_POLL,
			      textf("%s:%s", move->from, move->extents), move->to), &pvmove);
	while (!program_wait(&pvmove, POLL_MS) && !pool->error) {
		if (mirror) {
			program_end(&pvmove, 0);
			return mirror;
		}
		mirror = pool_find_mirror(pool);
	}
	refuse("pvmove has failed: %s", pool->error ?: program_error(&pvmove));
	return NULL;
}

/* The status is "START LENGTH mirror 2 OLD NEW DONE/ALL 1 HEALTH ...". A sound leg has an A. */
static enum mirror_state check_mirror(struct extent_move *move, const char *mirror)
{
	struct program dmsetup;
	uintmax_t done, all;
	char health[3];

	program_start(&dmsetup, WORDS("dmsetup", "status", mirror), -1);
	program_wait(&dmsetup, -1);
	if (sscanf(dmsetup.output, "%*u %*u mirror 2 %*s %*s %ju/%ju 1 %2s", &done, &all,
		   health) != 3 || !all)
		return MIRROR_GONE;
	if (!strcmp(health, "AA")) {
		move->report(move, (move->bytes + move->bytes * done / all) / 2);
		return done < all ? MIRROR_COPIES : MIRROR_IN_SYNC;
	}
	if (*health == 'A')
		refuse_unwritable(move);
	else
		refuse_unreadable(move);
	return MIRROR_FAILED;
}

static int flush_target(const struct extent_move *move)
{
	int fd = open(move->to, O_RDONLY | O_CLOEXEC);
	bool flushed = fd >= 0 && !fsync(fd);

	if (fd >= 0)
		close(fd);
	return flushed ? 0 : refuse_unwritable(move);
}

/**
 * pool_move_extents() - move a range of extents while the pool is in use
 * @pool:	is locked before and after, but not while data is read or copied
 * @move:	the range
 *
 * After an error, the caller must call pool_abort_move().
 *
 * Return: an exit status. It is also 0 if another command has aborted the move.
 */
int pool_move_extents(struct pool *pool, struct extent_move *move)
{
	enum mirror_state state;
	const char *mirror;
	int status;

	pool_unlock();
	status = check_readable(move);
	if (pool_reopen(pool) || status)
		return EXIT_REFUSED;
	if (lvm_number(pool_find_disk(pool_disks(pool), move->to), "pv_free") < move->bytes)
		return 0;
	mirror = start_mirror(pool, move);
	if (!mirror)
		return EXIT_REFUSED;
	pool_unlock();
	while ((state = check_mirror(move, mirror)) == MIRROR_COPIES)
		usleep(POLL_MS * 1000);
	status = state == MIRROR_FAILED || flush_target(move);
	if (pool_reopen(pool) || status)
		return EXIT_REFUSED;
	if (state == MIRROR_IN_SYNC)
		state = check_mirror(move, mirror);
	if (state == MIRROR_IN_SYNC)
		return lvm(pool, WORDS("pvmove", "--interval", "1"));
	if (state == MIRROR_GONE && pool_find_mirror(pool))
		return refuse("can't read the status of %s. See 'dmsetup status'", mirror);
	return state == MIRROR_FAILED || pool_abort_move(pool);
}
