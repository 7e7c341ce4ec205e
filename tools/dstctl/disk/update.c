// SPDX-License-Identifier: GPL-2.0
/*
 * Reads blocks of two devices in several threads, and writes the chunks that differ. An equal chunk
 * is not written, because it would take room under a snapshot, and cross the network.
 */
#include <errno.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "disk/update.h"

#define MAX_THREADS	16U
#define MAX_MEMORY	(64U << 20)

/* What the threads share. */
struct job {
	struct update *update;
	uint64_t source_size;
	uint64_t target_size;
	pthread_mutex_t lock; /* protects the rest, and the results in update */
	size_t range;
	uint64_t next;
	int error;
};

/* A part of both devices: what the source has, and what the target has. */
struct block {
	uint64_t at;
	size_t len;
	char *wanted;
	char *found;
};

typedef bool chunk_test(const struct block *chunk);

static struct block part_of(const struct block *b, size_t start, size_t len)
{
	return (struct block){ b->at + start, MIN(len, b->len - start), b->wanted + start,
			       b->found + start };
}

static bool differs(const struct block *b)
{
	return memcmp(b->wanted, b->found, b->len);
}

static bool wants_zeroes(const struct block *b)
{
	return !*b->wanted && !memcmp(b->wanted, b->wanted + 1, b->len - 1);
}

/* Finds the next run of chunks that pass @test, from *@pos on. Returns false at the end. */
static bool next_run(const struct block *b, chunk_test *test, size_t *pos, struct block *run)
{
	struct block chunk;

	for (*run = part_of(b, 0, 0); *pos < b->len; *pos += chunk.len) {
		chunk = part_of(b, *pos, UPDATE_CHUNK);
		if (test(&chunk))
			*run = part_of(b, *pos - run->len, run->len + chunk.len);
		else if (run->len)
			break;
	}
	return run->len;
}

static bool read_source(const struct job *job, const struct block *b)
{
	size_t len = (size_t)MIN(b->len, sub_sat(job->source_size, b->at));

	memset(b->wanted + len, 0, b->len - len);
	if (pread(job->update->source, b->wanted, len, (off_t)b->at) != (ssize_t)len)
		return false;
	if (job->update->screen)
		job->update->screen(job->update->arg, b->at, b->wanted, len);
	return true;
}

/* What can't be read counts as different. The write then repairs it. */
static void read_target(const struct job *job, const struct block *b, bool blind)
{
	size_t i;

	if (!blind && pread(job->update->target, b->found, b->len, (off_t)b->at) == (ssize_t)b->len)
		return;
	for (i = 0; i < b->len; i += UPDATE_CHUNK)
		b->found[i] = (char)~b->wanted[i];
}

/* A discard may be ignored in parts, so its range is read again. */
static void free_zeroes(const struct job *job, const struct block *b)
{
	struct block run;
	size_t pos = 0;

	while (next_run(b, wants_zeroes, &pos, &run)) {
		if (!differs(&run))
			continue;
		ioctl(job->update->target, BLKDISCARD, (uint64_t []){ run.at, run.len });
		read_target(job, &run, false);
	}
}

static void update_target(struct job *job, const struct block *b)
{
	size_t changed = 0, pos = 0;
	struct block run;
	int error = 0;
	ssize_t len;

	read_target(job, b, job->update->blind);
	while (next_run(b, differs, &pos, &run))
		changed += run.len;
	if (!changed)
		return;
	if (!job->update->dry_run)
		free_zeroes(job, b);
	for (pos = 0; !error && !job->update->dry_run && next_run(b, differs, &pos, &run);) {
		len = pwrite(job->update->target, run.wanted, run.len, (off_t)run.at);
		if (len != (ssize_t)run.len)
			error = len < 0 ? errno : EIO;
	}
	pthread_mutex_lock(&job->lock);
	job->update->changed += changed;
	job->error = job->error ?: error;
	pthread_mutex_unlock(&job->lock);
}

static void update_readable_chunks(struct job *job, const struct block *b)
{
	struct update *update = job->update;
	struct block chunk;
	size_t pos;

	for (pos = 0; pos < b->len; pos += chunk.len) {
		chunk = part_of(b, pos, UPDATE_CHUNK);
		if (read_source(job, &chunk)) {
			update_target(job, &chunk);
			continue;
		}
		if (update->screen)
			update->screen(update->arg, chunk.at, NULL, chunk.len);
		pthread_mutex_lock(&job->lock);
		if (!update->unreadable || chunk.at < update->bad_offset)
			update->bad_offset = chunk.at;
		update->unreadable += chunk.len;
		pthread_mutex_unlock(&job->lock);
	}
}

static bool take_block(struct job *job, struct block *b)
{
	const struct ranges *ranges = &job->update->ranges;
	size_t size = job->update->block;
	uint64_t end;

	pthread_mutex_lock(&job->lock);
	for (b->len = 0; !job->error && job->range < ranges->nr; job->range++) {
		b->at = MAX(job->next, ranges->all[job->range].start << 9);
		end = MIN(job->target_size, ranges->all[job->range].end << 9);
		if (b->at >= end)
			continue;
		b->len = (size_t)MIN(end - b->at, size - b->at % size);
		job->next = b->at + b->len;
		break;
	}
	pthread_mutex_unlock(&job->lock);
	return b->len;
}

static void *work(void *arg)
{
	struct job *job = arg;
	struct block b = { .wanted = aligned_alloc(UPDATE_CHUNK, 2 * job->update->block) };

	if (!b.wanted)
		exit(refuse("out of memory"));
	b.found = b.wanted + job->update->block;
	while (take_block(job, &b)) {
		if (read_source(job, &b))
			update_target(job, &b);
		else
			update_readable_chunks(job, &b);
	}
	free(b.wanted);
	return NULL;
}

/**
 * disk_update() - give ranges of the target the data of the source, and flush the target
 * @update:	the work; gets the result
 *
 * Return: 0 or a negative errno. A source that can't be read is no error.
 */
int disk_update(struct update *update)
{
	struct job job = { .update = update, .lock = PTHREAD_MUTEX_INITIALIZER };
	size_t wanted = MIN(update->threads ?: MAX_THREADS, MAX_MEMORY / 2 / update->block), nr = 0;
	pthread_t threads[MAX_THREADS];

	if (ioctl(update->source, BLKGETSIZE64, &job.source_size) ||
	    ioctl(update->target, BLKGETSIZE64, &job.target_size))
		return -errno;
	/* A device that was removed has no sectors. */
	if (!job.source_size || !job.target_size)
		return -ENODEV;
	while (nr + 1 < wanted && !pthread_create(&threads[nr], NULL, work, &job))
		nr++;
	work(&job);
	while (nr)
		pthread_join(threads[--nr], NULL);
	if (job.error)
		return -job.error;
	return fsync(update->target) ? -errno : 0;
}
