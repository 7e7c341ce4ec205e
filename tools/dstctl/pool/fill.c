// SPDX-License-Identifier: GPL-2.0
/*
 * Writes a snapshot of this pool into a replica (replica.c) on another machine. That becomes a twin
 * of it: the same node, with the same slots and checksums. So this works for shards, too, and
 * damage never gets a valid sum.
 *
 * The work goes up the disk from its slots on. The metadata before them comes last, because the
 * plan needs the one that the replica has begun with.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "disk/update.h"
#include "format/sums.h"
#include "pool/snapshot.h"

/* Requests of volumes wait behind no more than this. */
#define THREADS		4
#define BLOCK		(256U << 10)
#define FIRST_SLICE	(4 * MIB)
#define SLICE_MS	1000

/**
 * struct filling - a call of fill_replica()
 * @fill:	its arguments and results
 * @new:	the snapshot
 * @old:	its base here
 * @peer:	the replica
 * @blind:	what is planned is known to differ, so the replica is not read
 * @plan:	the positions to write. Those before the slots are raised by the size of the disk
 * @dead:	the positions to discard
 * @lock:	protects @fill->damage
 */
struct filling {
	struct fill *fill;
	struct slots new;
	struct slots old;
	struct slots peer;
	bool blind;
	struct ranges plan;
	struct ranges dead;
	pthread_mutex_t lock;
};

/* A block that fails its sum is not copied: the replica may have the last good one. */
static void screen(void *filling, uint64_t at, char *data, size_t len)
{
	bool bad[BLOCK / DSTB_SUM_BYTES];
	struct filling *f = filling;
	size_t i;

	if (data)
		verify_blocks(&f->new, at >> 9, data, len, bad);
	for (i = 0; i < len; i += DSTB_SUM_BYTES) {
		if (data && !bad[i / DSTB_SUM_BYTES])
			continue;
		if (data && pread(f->peer.fd, data + i, DSTB_SUM_BYTES, (off_t)(at + i)) < 0)
			memset(data + i, 0, DSTB_SUM_BYTES);
		pthread_mutex_lock(&f->lock);
		add_bad_block(&f->new, (at + i) >> 9, &f->fill->damage);
		pthread_mutex_unlock(&f->lock);
	}
}

static void make_plan(struct filling *f, const struct comparison *c, const struct ranges *contents)
{
	uint64_t first = f->new.image.super.geo.data_offset, size = f->new.sectors, start, end;
	struct ranges todo = { 0 };
	const struct range *r;
	int round;

	find_other_data(c, &todo);
	find_other_metadata(c, &todo);
	ranges_tidy(&todo, UPDATE_CHUNK >> 9);
	for (round = 0; round < 2; round++) {
		for (r = todo.all; r < todo.all + todo.nr; r++) {
			start = round ? r->start : MAX(r->start, first);
			end = MIN(r->end, round ? first : size);
			if (start < end)
				ranges_translate(contents, start, end - start,
						 round ? start + size : start, false, &f->plan);
		}
	}
	find_dead_data(c, &f->dead);
	free(todo.all);
}

static int refuse_snapshot(const json_t *snapshot, const char *why)
{
	return refuse_with(EBADMSG, "can't read the snapshot %s: %s", json_text(snapshot, "name"),
			   why);
}

/* The pool is locked, and both snapshots are active. */
static int plan(struct filling *f, const struct pool *pool, const char *path)
{
	struct comparison c = { .new = &f->new, .doubts = &f->fill->doubts };
	const json_t *snapshot = f->fill->snapshot, *base = f->fill->base;
	const char *why = slots_open(&f->new, json_text(snapshot, "device"), O_RDONLY);
	struct disk_delta delta = { 0 };
	int status;

	f->fill->is_broken = why && f->new.fd >= 0;
	if (why)
		return refuse_snapshot(snapshot, why);
	if (!slots_open(&f->peer, path, O_RDWR))
		c.peer = &f->peer;
	if (f->peer.fd < 0 || f->peer.sectors != f->new.sectors)
		return refuse("the replica can't be opened, or has another size");
	if (base && !slots_open(&f->old, json_text(base, "device"), O_RDONLY) && c.peer &&
	    f->old.image.super.label.record.gen.index == f->peer.image.super.label.record.gen.index)
		c.old = &f->old;
	f->blind = c.old;
	status = read_delta(pool, c.old ? base : snapshot, snapshot, &delta);
	c.changed = &delta.changed;
	if (!status)
		make_plan(f, &c, &delta.contents);
	free(delta.changed.all);
	free(delta.contents.all);
	return status;
}

static int refuse_write(int err)
{
	return refuse_with(err, "can't write the replica: %s", strerror(err));
}

/* Writes ranges of the plan from *@next on, with up to @bytes of data. Advances *@next. */
static int write_slice(struct filling *f, size_t *next, uint64_t bytes)
{
	struct update update = {
		.source = f->new.fd, .target = f->peer.fd, .block = BLOCK, .threads = THREADS,
		.blind = f->blind, .screen = screen, .arg = f,
	};
	uint64_t size = f->new.sectors, start, len;
	bool is_metadata = MAX(f->plan.all[*next].start, f->fill->position) >= size;
	struct fill *fill = f->fill;
	const struct range *r;
	int err = 0;

	while (!err && bytes && *next < f->plan.nr) {
		r = &f->plan.all[*next];
		start = MAX(r->start, fill->position);
		if (start >= size && !is_metadata)
			break;
		len = MIN(r->end, is_metadata ? r->end : size) - start;
		len = r->zero ? len : MIN(len, bytes >> 9);
		if (!r->zero) {
			ranges_add(&update.ranges, start % size, start % size + len, false);
			bytes -= len << 9;
			fill->done += len << 9;
		} else if (fallocate(f->peer.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
				     (off_t)(start % size) << 9, (off_t)len << 9)) {
			err = -errno;
		}
		fill->position = start + len;
		*next += fill->position == r->end;
	}
	err = err ?: disk_update(&update);
	fill->written += update.changed;
	free(update.ranges.all);
	if (err)
		return refuse_write(-err);
	/* Only its sums could tell later what the replica has there. */
	if (update.unreadable && !is_metadata && !has_sums(&f->new))
		return refuse_snapshot(fill->snapshot, "it has a bad sector, and no checksums");
	fill->is_broken = is_metadata && update.unreadable;
	return fill->is_broken && refuse_snapshot(fill->snapshot, "its metadata has a bad sector");
}

static int write_plan(struct filling *f, int64_t end)
{
	uint64_t slice = FIRST_SLICE, bytes;
	struct fill *fill = f->fill;
	const struct range *r;
	size_t next = 0;
	int64_t began;

	for (r = f->dead.all; !fill->position && r < f->dead.all + f->dead.nr; r++)
		ioctl(f->peer.fd, BLKDISCARD,
		      (uint64_t []){ r->start << 9, (r->end - r->start) << 9 });
	for (r = f->plan.all; r < f->plan.all + f->plan.nr; r++) {
		next += r->end <= fill->position;
		fill->total += r->zero ? 0 : (r->end - r->start) << 9;
		if (!r->zero && r->start < fill->position)
			fill->done += (MIN(r->end, fill->position) - r->start) << 9;
	}
	do {
		began = now_ms();
		/* Each write may take a whole chunk of the other pool. */
		bytes = sub_sat(fill->room / fill->spread, fill->written);
		bytes = MIN(slice, bytes / UPDATE_CHUNK * UPDATE_CHUNK);
		if (next == f->plan.nr || !bytes)
			break;
		if (write_slice(f, &next, bytes))
			return EXIT_REFUSED;
		slice = now_ms() - began < SLICE_MS ? 2 * bytes : slice;
	} while (now_ms() < end);
	fill->is_complete = next == f->plan.nr;
	return 0;
}

/**
 * fill_replica() - write the next part of a snapshot into a replica
 * @pool:	which is locked. It is unlocked meanwhile, and read again
 * @path:	a device that shows the replica
 * @fill:	the work, and its results
 *
 * Return: an exit status.
 */
int fill_replica(struct pool *pool, const char *path, struct fill *fill)
{
	const json_t *base = fill->base != fill->snapshot ? fill->base : NULL;
	static struct filling f;
	int64_t began = now_ms();
	int status;

	f = (struct filling){ .fill = fill, .lock = PTHREAD_MUTEX_INITIALIZER };
	f.new.fd = -1;
	f.old.fd = -1;
	f.peer.fd = -1;
	status = snapshot_activate(pool, fill->snapshot) ||
		 (base && snapshot_activate(pool, base)) || plan(&f, pool, path);
	slots_close(&f.old);
	snapshot_release(pool, base);
	pool_unlock();
	/* The plan of a large volume takes its time, which must not be most of each call. */
	status = status || write_plan(&f, now_ms() + MAX(fill->ms, 4 * (now_ms() - began)));
	slots_close(&f.new);
	slots_close(&f.peer);
	free(f.plan.all);
	free(f.dead.all);
	if (pool_reopen(pool))
		return EXIT_REFUSED;
	fill->snapshot = json_find(pool->snapshots, "name", json_text(fill->snapshot, "name"));
	snapshot_release(pool, fill->snapshot);
	return status;
}
