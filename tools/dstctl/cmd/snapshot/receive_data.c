// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the records of a stream. Those of a full stream go to their places in the temporary volume.
 * Those of a difference are appended to it as they are, and are read once more when all have come.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "cmd/snapshot/transport.h"

#define STORE_MS	10000	/* a power cut costs no more of the stream than this */
#define WRITE_BACK	(8 * MIB)

static atomic_int is_stopped;
static u8 buffer[STREAM_RECORD_BYTES + STREAM_MAX_DATA];

static void stop(int signal)
{
	is_stopped = signal;
}

int check_not_interrupted(void)
{
	return is_stopped ? refuse("the command was interrupted") : 0;
}

/* Returns NULL, or why there are fewer bytes. */
static const char *read_all(int fd, u8 *into, size_t len)
{
	ssize_t got;

	for (; len; into += got, len -= (size_t)got) {
		got = is_stopped ? -1 : read(fd, into, len);
		if (got <= 0)
			return is_stopped ? "the command was interrupted" :
			       got ? strerror(errno) : "it ends too early";
	}
	return NULL;
}

int read_header(struct reception *r)
{
	const char *why;

	if (isatty(STDIN_FILENO))
		return usage_error(r->ctx, "the stream can't come from a terminal. Add '< FILE'");
	fcntl(STDIN_FILENO, F_SETPIPE_SZ, STREAM_MAX_DATA);
	why = read_all(STDIN_FILENO, buffer, STREAM_HEADER_BYTES) ?:
	      stream_decode_header(&r->stream, buffer);
	return why ? refuse_with(EBADMSG, "can't use the stream: %s. Nothing was changed", why) : 0;
}

/* This does not wait: the other end of a pipe may stay open. */
int check_no_more_input(void)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };

	if (poll(&input, 1, 0) <= 0 || read(STDIN_FILENO, buffer, 1) <= 0)
		return 0;
	return refuse_with(EBADMSG, "more input follows the stream, and the rest was not used. %s",
			   "Receive each stream with a command of its own");
}

/* Reads the next record into the buffer, and checks it. */
static const char *read_record(int fd, const struct stream *stream, struct stream_record *record)
{
	u8 *data = buffer + STREAM_RECORD_BYTES;

	return read_all(fd, buffer, STREAM_RECORD_BYTES) ?:
	       stream_decode_record(stream, record, buffer) ?:
	       read_all(fd, data, (size_t)stream_data_bytes(record)) ?:
	       stream_check_data(record, data);
}

/* The page cache collects small records, and the disks work while the next ones come. */
static bool write_at(int fd, const u8 *bytes, uint64_t len, uint64_t offset)
{
	static uint64_t unstarted;

	errno = ENOSPC;
	if (pwrite(fd, bytes, (size_t)len, (off_t)offset) != (ssize_t)len)
		return false;
	unstarted += len;
	if (unstarted < WRITE_BACK)
		return true;
	unstarted = 0;
	return !sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
}

static bool write_zeroes(int fd, uint64_t offset, uint64_t len)
{
	return !len || !fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
				  (off_t)len);
}

static bool write_record(int fd, const struct stream_record *record)
{
	if (record->type == STREAM_ZEROES)
		return write_zeroes(fd, record->offset, record->length);
	return write_at(fd, buffer + STREAM_RECORD_BYTES, record->length, record->offset);
}

static int refuse_write(const char *volume)
{
	return refuse("can't write to volume %s: %s. See 'dstctl status'", volume, strerror(errno));
}

static int store_position(struct reception *r, int fd, uint64_t before)
{
	if (fsync(fd))
		return refuse_write(r->staging);
	json_object_set_new(r->state, "spooled",
			    number_json(r->stream.header.has_base ? before + r->stream.bytes : 0));
	return store_reception(r, "position", r->stream.position);
}

/* Stores the rest of the stream in the temporary volume. After an error, what has come is kept. */
int stage_records(struct reception *r)
{
	struct meter meter = { .name = textf("%s@%s", r->ctx->args[0], r->name) };
	int fd = open_volume_here(r->ctx, r->staging, O_WRONLY | O_EXCL), status = 0;
	const struct sigaction action = { .sa_handler = stop };
	uint64_t before = json_number(r->state, "spooled");
	int64_t store_at = now_ms() + STORE_MS;
	struct stream_record record;
	const char *why = NULL;

	if (fd < 0)
		return EXIT_REFUSED;
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGHUP, &action, NULL);
	while (!status && !(why = read_record(STDIN_FILENO, &r->stream, &record)) &&
	       record.type != STREAM_END) {
		if (r->stream.header.has_base ?
		    !write_at(fd, buffer, STREAM_RECORD_BYTES + stream_data_bytes(&record),
			      before + r->stream.bytes) : !write_record(fd, &record))
			status = refuse_write(r->staging);
		stream_advance(&r->stream, &record);
		show_progress(r->ctx, &meter, r->stream.bytes, r->stream.header.max_bytes);
		if (!status && now_ms() >= store_at) {
			status = store_position(r, fd, before);
			store_at = now_ms() + STORE_MS;
		}
	}
	status = status || store_position(r, fd, before);
	close(fd);
	if (why)
		refuse_with(EBADMSG, "can't use the stream after %s: %s",
			    sized(STREAM_HEADER_BYTES + r->stream.bytes), why);
	return status || why;
}

/* Writes the records of a difference to @target, which is the open volume. */
int apply_records(struct reception *r, int target)
{
	int fd = open_volume_here(r->ctx, r->staging, O_RDONLY), status = fd < 0;
	struct meter meter = { .name = textf("writing %s", r->ctx->args[0]) };
	struct stream_header header = r->stream.header;
	struct stream_record record;
	struct stream spool;
	const char *why;

	header.from = 0;
	header.max_bytes = json_number(r->state, "spooled");
	stream_begin(&spool, &header);
	while (!status && spool.bytes < header.max_bytes) {
		why = read_record(fd, &spool, &record);
		if (why || record.type == STREAM_END)
			status = refuse("can't read the stream back from volume %s: %s", r->staging,
					why ?: "it ends too early");
		else if (!write_record(target, &record))
			status = refuse_write(r->ctx->args[0]);
		stream_advance(&spool, &record);
		show_progress(r->ctx, &meter, spool.bytes, header.max_bytes);
	}
	close(fd);
	if (status)
		return EXIT_REFUSED;
	/* The volume does not shrink with its source. */
	if (!write_zeroes(target, header.size,
			  sub_sat((uint64_t)lseek(target, 0, SEEK_END), header.size)) ||
	    fsync(target))
		return refuse_write(r->ctx->args[0]);
	return 0;
}
