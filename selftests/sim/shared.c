// SPDX-License-Identifier: GPL-2.0
/*
 * sim: a shared and a read-only raw volume on the same export. They do not wait for it, so requests
 * may fail. But none may hang, and a read must return the write that was flushed before it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sim.h"

#define BLOCK 4096
#define BLOCKS 512

static const char *const names[] = { "shared", "read-only" };

/* Creates one of the two volumes, and opens it. */
static int start(struct dst_handle *dst, bool read_only, int *fd)
{
	DST_OPTS(dst_volume_opts, opts, .read_only = read_only, .shared = !read_only,
		 .raw = true, .no_wait = true, .io_timeout_ms = volume.io_timeout_ms);
	struct dst_volume_spec *spec = NULL;
	struct status status;
	int err;

	err = dst_volume_spec__new(dst, names[read_only], NULL, &opts, &spec) ?:
	      dst_volume_spec__add_node(spec, remote_name(machine_of(SHARED), SHARED), NULL) ?:
	      dst_volume__create(dst, spec);
	dst_volume_spec__free(spec);
	if (err)
		return err;
	status = status_of(dst, names[read_only]);
	*fd = device_open(volume_device(&status), read_only ? O_RDONLY : O_RDWR);
	return 0;
}

/* Returns false if a request has failed. */
static bool write_and_read(int writer, int reader, off_t at, int pattern)
{
	char *written = memset(device_buffer(2 * BLOCK), pattern, BLOCK), *got = written + BLOCK;

	if (pwrite(writer, written, BLOCK, at) != BLOCK || fdatasync(writer))
		return false;
	sleep_until(now() + 1);
	if (pread(reader, got, BLOCK, at) != BLOCK)
		return false;
	if (memcmp(written, got, BLOCK))
		finding("a read-only volume does not return what a shared one has written");
	return true;
}

int shared_use(struct dst_handle *dst, unsigned int m, unsigned int block)
{
	int writer = -1, reader = -1, err, n = 0;

	err = start(dst, false, &writer) ?: start(dst, true, &reader);
	while (!err && n < 8 && write_and_read(writer, reader, block % BLOCKS * BLOCK, n + 1))
		n++;
	say("    machine %u has read %d of 8 shared writes. %s", m, n,
	    err ? dst_handle__error(dst) : "");
	close(writer);
	close(reader);
	shared_stop(dst);
	return 0;
}

void shared_stop(struct dst_handle *dst)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		stop_by_force(dst, names[i]);
}
