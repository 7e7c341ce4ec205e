// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot send. A whole snapshot is read from its LV here, and verified by its own table.
 * One that is in parts is read through a temporary clone, and compared with a clone of its base.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "cmd/snapshot/transport.h"
#include "format/sums.h"

#define ZERO_UNIT	UPDATE_CHUNK	/* shorter runs of zeroes are sent as data */

/**
 * struct sending - the state of the command
 * @ctx:	the command line
 * @cluster:	the machines, until the data is read
 * @new:	the snapshot
 * @old:	its base, or NULL
 * @ranges:	the sectors to send
 * @stream:	the stream
 * @meter:	its progress
 * @slots:	the LV of a whole snapshot
 * @pin:	its open device, which keeps other commands from removing it; or -1
 * @clone:	else the device of the clone
 * @clones:	the names of the temporary clones
 * @here:	the name of this machine, which is the first one of its clones
 */
struct sending {
	const struct context *ctx;
	struct cluster cluster;
	const json_t *new;
	const json_t *old;
	struct ranges ranges;
	struct stream stream;
	struct meter meter;
	struct slots slots;
	int pin;
	int clone;
	json_t *clones;
	const char *here;
};

static atomic_int is_stopped;
static alignas(4096) char data[STREAM_MAX_DATA], other[STREAM_MAX_DATA];

static void stop(int signal)
{
	is_stopped = signal;
}

static bool is_zero(const char *bytes, size_t len)
{
	return !*bytes && !memcmp(bytes, bytes + 1, len - 1);
}

/* ---- the snapshots ---- */

static int refuse_elsewhere(struct sending *s, const json_t *snapshot)
{
	const struct machine *m;
	bool can_send = false;

	for (m = s->cluster.all; m < cluster_end(&s->cluster); m++)
		can_send |= ready_on(m, snapshot) && !has_old_release(m);
	return refuse_with(EREMOTE, "this machine can't read %s@%s. Run this on %s%s",
			   s->ctx->args[0], json_text(snapshot, "snapshot"),
			   join(holders_of(&s->cluster, snapshot), " or "),
			   can_send ? "" : ", after its upgrade from DST 1.0");
}

/* A schedule keeps what the next stream may build on. See pinned_by_streams(). */
static void mark_sent(struct sending *s, bool is_complete)
{
	struct machine *m;

	for (m = s->cluster.all; m < cluster_end(&s->cluster); m++)
		if (ready_on(m, s->new))
			machine_ask(m, WORDS("copy", "set", json_text(s->new, "name"),
					     textf("--tag=sent=%jd", (intmax_t)time(NULL)),
					     textf("--tag=sent_from=%s",
						   s->old ? json_text(s->old, "id") : "none"),
					     textf("--tag=sent_all=%s",
						   is_complete ? "yes" : "no")));
	cluster_wait(&s->cluster);
	cluster_close(&s->cluster);
}

static int find_snapshots(struct sending *s)
{
	const struct context *ctx = s->ctx;
	struct cluster *cluster = &s->cluster;

	cluster->absent = ABSENT_ANY;
	if (reach_snapshots(cluster, ctx->args[0], NULL))
		return EXIT_REFUSED;
	s->old = ctx->nargs > 2 ? find_snapshot(cluster, ctx->args[0], ctx->args[1]) : NULL;
	if (s->old || ctx->nargs == 2)
		s->new = find_snapshot(cluster, ctx->args[0], ctx->args[ctx->nargs - 1]);
	if (!s->new)
		return EXIT_REFUSED;
	if (s->old && (s->old == s->new || !json_is(s->old, "uuid", json_text(s->new, "uuid"))))
		return refuse("give two different snapshots of one volume, or only one");
	if (!usable_on(cluster->all, s->new))
		return refuse_elsewhere(s, s->new);
	if (s->old && !usable_on(cluster->all, s->old))
		return refuse_elsewhere(s, s->old);
	s->meter.name = textf("%s@%s", ctx->args[0], json_text(s->new, "snapshot"));
	return 0;
}

static int begin_stream(struct sending *s, uint32_t block_size)
{
	struct stream_header header = {
		.size = lvm_number(s->new, "volume_size"), .block_size = block_size,
		.has_base = s->old, .snapshot = parse_identity(identity_of(s->new)),
	};
	const char *token = option(s->ctx, "resume");
	uint32_t identity = 0;

	if (s->old)
		header.base = parse_identity(identity_of(s->old));
	snprintf(header.name, sizeof(header.name), "%s", json_text(s->new, "snapshot"));
	if (token && !parse_token(token, &identity, &header.from))
		return usage_error(s->ctx, "--resume: '%s' is not a token of 'snapshot receive'",
				   token);
	stream_begin(&s->stream, &header);
	if (token && (identity != s->stream.identity || header.from > header.size ||
		      (header.from % STREAM_UNIT && header.from != header.size)))
		return refuse("the token is from another stream. Name the same snapshots again");
	return 0;
}

/* ---- a whole snapshot ---- */

static int open_whole(struct sending *s)
{
	const char *name = json_text(s->new, "name"), *why;
	const json_t *new, *old = NULL;
	struct pool pool;

	if (pool_open(&pool, name))
		return EXIT_REFUSED;
	new = ready_snapshot(&pool, name);
	if (new && s->old)
		old = ready_snapshot(&pool, json_text(s->old, "name"));
	if (!new || (s->old && !old) || snapshot_changes(&pool, old, new, &s->ranges) ||
	    snapshot_map(&pool, new))
		return EXIT_REFUSED;
	if (!json_flag(new, "open"))
		close(open(sending_mark(new), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	s->new = new;
	s->pin = open(snapshot_device(&pool, new), O_RDONLY | O_CLOEXEC);
	why = slots_open(&s->slots, json_text(new, "device"), O_RDONLY);
	pool_unlock();
	if (why)
		return refuse("can't read %s: %s", s->meter.name, why);
	return begin_stream(s, s->slots.image.super.geo.block_size);
}

/* The last sender closes it, unless a person has opened it. */
static void close_whole(struct sending *s, struct ranges *damage)
{
	const json_t *lv;
	struct pool pool;

	close(s->pin);
	slots_close(&s->slots);
	if (pool_open(&pool, json_text(s->new, "name")))
		return;
	lv = json_find(pool.snapshots, "name", json_text(s->new, "name"));
	if (lv && damage->nr) {
		parse_damage(json_text(lv, "damaged"), damage);
		set_tags(&pool, lv, kept(json_pack("{s:s}", "damaged", damage_text(damage))));
	}
	mute_errors(true);
	if (lv && path_exists(sending_mark(lv)) && !snapshot_unmap(&pool, lv))
		unlink(sending_mark(lv));
	mute_errors(false);
	pool_unlock();
}

/* Reads up to *@len bytes into data[], and may lower that. Bad blocks are added to @damage. */
static int read_whole(struct sending *s, uint64_t offset, size_t *len, struct ranges *damage)
{
	uint64_t end = (offset + *len) >> 9, at = image_locate(&s->slots.image, offset >> 9, &end);
	size_t padded = round_up((end << 9) - offset, DSTB_SUM_BYTES), i;
	bool bad[STREAM_MAX_DATA / DSTB_SUM_BYTES], readable;

	if (at == IMAGE_NOWHERE || ((end << 9) % STREAM_UNIT && end << 9 != s->stream.header.size))
		return refuse_with(EIO, "%s has lost sectors near byte %ju. %s", s->meter.name,
				   (uintmax_t)end << 9,
				   "Overwrite them in a clone, and send a snapshot of that");
	*len = (size_t)((end << 9) - offset);
	if (at == IMAGE_UNWRITTEN) {
		memset(data, 0, *len);
		return 0;
	}
	readable = pread(s->slots.fd, data, padded, (off_t)at << 9) == (ssize_t)padded;
	if (readable)
		verify_blocks(&s->slots, at, data, padded, bad);
	for (i = 0; i < padded / DSTB_SUM_BYTES; i++)
		if (!readable || bad[i])
			add_bad_block(&s->slots, at + i * DST_DISK_SUM_BLOCK, damage);
	if (!damage->nr)
		return 0;
	return refuse_with(EIO, "%s is damaged here, at byte %ju. %s", s->meter.name,
			   (uintmax_t)damage->all->start << 9,
			   "Go on with --resume on another of its machines, or here when DST has repaired it");
}

/* ---- a snapshot in parts ---- */

static json_t *holders_from_here(struct sending *s, const json_t *snapshot)
{
	json_t *names = kept(json_array()), *nodes = kept(json_array());
	const struct machine *m;

	for (m = s->cluster.all; m < cluster_end(&s->cluster); m++)
		if (add_clone_source(&s->cluster, usable_on(m, snapshot), nodes))
			json_array_extend(names, WORDS(m->name));
	return names;
}

/* A command that was killed, or a reboot, leaves clones that nobody has locked. */
static void delete_old_clones(const struct sending *s)
{
	const char *any = temporary_name(s->ctx->args[0], "send", ""), *name;
	const json_t *copies = all_copies(), *copy;
	size_t i;
	int lock;

	json_array_foreach(copies, i, copy) {
		name = json_text(copy, "volume");
		if (!is_temporary_clone(copy) || strncmp(name, any, strlen(any) - 8) ||
		    strcmp(word_at(split(json_text(copy, "machines"), "+"), 0) ?: "", s->here))
			continue;
		lock = lock_file(name, false);
		if (lock < 0)
			continue;
		run_dstctl(WORDS("volume", "delete", name));
		close(lock);
	}
}

/* Returns its device, or -1 after an error. */
static int open_clone(struct sending *s, const json_t *snapshot, const json_t *holders)
{
	const char *name = temporary_name(s->ctx->args[0], "send", json_text(snapshot, "name"));

	if (lock_file(name, false) < 0) {
		refuse_with(EBUSY, "another command sends %s@%s. Wait for it", s->ctx->args[0],
			    json_text(snapshot, "snapshot"));
		return -1;
	}
	if (run_dstctl(WORDS("volume", "clone",
			     textf("%s@%s", s->ctx->args[0], json_text(snapshot, "id")), name,
			     "--on", join(holders, ","), "--only-read")))
		return -1;
	json_array_extend(s->clones, WORDS(name));
	return open_volume_here(s->ctx, name, O_RDONLY | O_DIRECT);
}

/* What lies beyond the end of a clone counts as zeroes. */
static int read_clone(const struct sending *s, int fd, char *into, uint64_t offset, size_t len)
{
	ssize_t got = pread(fd, into, len, (off_t)offset);

	if (is_stopped)
		return refuse("the command was interrupted");
	if (got < 0 || ((size_t)got < len &&
			(off_t)(offset + (uint64_t)got) < lseek(fd, 0, SEEK_END)))
		return refuse_with(EIO, "can't read %s near byte %ju. See 'dstctl status'",
				   s->meter.name, (uintmax_t)offset);
	memset(into + got, 0, len - (size_t)got);
	return 0;
}

static int compare_clones(struct sending *s, int base)
{
	struct meter meter = { .name = textf("comparing %s", s->meter.name) };
	uint64_t size = s->stream.header.size, offset;
	size_t len, i, unit;

	for (offset = s->stream.position; offset < size; offset += len) {
		show_progress(s->ctx, &meter, offset, size);
		len = (size_t)MIN(size - offset, sizeof(data));
		if (read_clone(s, s->clone, data, offset, len) ||
		    read_clone(s, base, other, offset, len))
			return EXIT_REFUSED;
		for (i = 0; i < len; i += unit) {
			unit = MIN(len - i, ZERO_UNIT);
			if (memcmp(data + i, other + i, unit))
				ranges_add(&s->ranges, (offset + i) >> 9, (offset + i + unit) >> 9,
					   is_zero(data + i, unit));
		}
	}
	return 0;
}

static int open_parts(struct sending *s, const json_t *holders, const json_t *base_holders)
{
	int base, status;

	delete_old_clones(s);
	s->clone = open_clone(s, s->new, holders);
	if (s->clone < 0)
		return EXIT_REFUSED;
	status = begin_stream(s, (uint32_t)json_number(status_here(s->ctx, word_at(s->clones, 0)),
						       "block_size"));
	if (status || !s->old) {
		ranges_add(&s->ranges, 0, s->stream.header.size >> 9, false);
		return status;
	}
	base = open_clone(s, s->old, base_holders);
	status = base < 0 || compare_clones(s, base);
	close(base);
	return status;
}

/* ---- the stream ---- */

static int write_all(struct iovec *parts, int nr)
{
	ssize_t len;

	while (nr) {
		len = is_stopped ? -1 : writev(STDOUT_FILENO, parts, nr);
		if (len < 0)
			return refuse("the stream was not sent in full: %s%s",
				      is_stopped ? strsignal(is_stopped) : strerror(errno),
				      errno == EPIPE ? ". See the message of the receiver" : "");
		for (; nr && (size_t)len >= parts->iov_len; parts++, nr--)
			len -= (ssize_t)parts->iov_len;
		if (nr) {
			parts->iov_base = (char *)parts->iov_base + len;
			parts->iov_len -= (size_t)len;
		}
	}
	return 0;
}

static int put_record(struct sending *s, enum stream_type type, uint64_t offset, uint64_t length,
		      char *bytes)
{
	struct stream_record record = { .type = type, .offset = offset, .length = length };
	u8 head[STREAM_RECORD_BYTES];

	if (type == STREAM_ZEROES && !s->old)
		return 0;
	stream_encode_record(&s->stream, &record, bytes, head);
	stream_advance(&s->stream, &record);
	show_progress(s->ctx, &s->meter, s->stream.bytes, s->stream.header.max_bytes);
	return write_all((struct iovec []){
		{ head, sizeof(head) }, { bytes, (size_t)stream_data_bytes(&record) },
	}, 2);
}

static int put_data(struct sending *s, uint64_t offset, size_t len)
{
	size_t start, end;
	bool zero;

	for (start = 0; start < len; start = end) {
		zero = is_zero(data + start, MIN(len - start, ZERO_UNIT));
		for (end = start + ZERO_UNIT;
		     end < len && is_zero(data + end, MIN(len - end, ZERO_UNIT)) == zero;)
			end += ZERO_UNIT;
		end = MIN(end, len);
		if (put_record(s, zero ? STREAM_ZEROES : STREAM_DATA, offset + start, end - start,
			       data + start))
			return EXIT_REFUSED;
	}
	return 0;
}

/* Sets the bytes of a range that this stream has. Returns false if there are none. */
static bool clip(const struct sending *s, const struct range *range, uint64_t after,
		 uint64_t *start, uint64_t *end)
{
	*start = MAX((range->start << 9) / STREAM_UNIT * STREAM_UNIT, after);
	*end = MIN(round_up(range->end << 9, STREAM_UNIT), s->stream.header.size);
	return *start < *end;
}

/* A range that shares a block with data is read like data. */
static bool is_all_zero(const struct sending *s, const struct range *range)
{
	return range->zero && !((range->start << 9) % STREAM_UNIT) &&
	       (!((range->end << 9) % STREAM_UNIT) || range->end << 9 >= s->stream.header.size);
}

static int put_header(struct sending *s)
{
	struct stream_header *header = &s->stream.header;
	uint64_t start, end, after = header->from;
	u8 bytes[STREAM_HEADER_BYTES];
	const struct range *r;

	for (r = s->ranges.all; r < s->ranges.all + s->ranges.nr; r++) {
		if (!clip(s, r, after, &start, &end))
			continue;
		header->max_bytes += is_all_zero(s, r) ? STREAM_RECORD_BYTES :
			end - start + howmany(end - start, STREAM_UNIT) * STREAM_RECORD_BYTES;
		after = end;
	}
	stream_encode_header(&s->stream, bytes);
	return write_all(&(struct iovec){ bytes, sizeof(bytes) }, 1);
}

static int put_stream(struct sending *s, struct ranges *damage)
{
	uint64_t offset, end, after = s->stream.header.from;
	const struct range *r;
	size_t len;

	fcntl(STDOUT_FILENO, F_SETPIPE_SZ, STREAM_MAX_DATA);
	if (put_header(s))
		return EXIT_REFUSED;
	for (r = s->ranges.all; r < s->ranges.all + s->ranges.nr; r++) {
		if (!clip(s, r, after, &offset, &end))
			continue;
		after = end;
		if (is_all_zero(s, r) && put_record(s, STREAM_ZEROES, offset, end - offset, NULL))
			return EXIT_REFUSED;
		for (; !is_all_zero(s, r) && offset < end; offset += len) {
			len = (size_t)MIN(end - offset, sizeof(data));
			if ((s->clone < 0 ? read_whole(s, offset, &len, damage) :
					    read_clone(s, s->clone, data, offset, len)) ||
			    put_data(s, offset, len))
				return EXIT_REFUSED;
		}
	}
	return put_record(s, STREAM_END, s->stream.header.size, 0, NULL);
}

int snapshot_send(struct context *ctx)
{
	const struct sigaction action = { .sa_handler = stop };
	static struct sending s = { .pin = -1, .clone = -1 };
	const json_t *holders, *base_holders;
	struct ranges damage = { 0 };
	int status;
	size_t i;

	s.ctx = ctx;
	s.clones = kept(json_array());
	if (isatty(STDOUT_FILENO))
		return usage_error(ctx, "a terminal can't take the stream. Add '> FILE' or a pipe");
	if (find_snapshots(&s))
		return EXIT_REFUSED;
	s.here = s.cluster.all->name;
	holders = holders_from_here(&s, s.new);
	base_holders = holders_from_here(&s, s.old);
	mark_sent(&s, false);
	signal(SIGPIPE, SIG_IGN);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGHUP, &action, NULL);
	status = has_parts(s.new) || has_parts(s.old) ? open_parts(&s, holders, base_holders) :
							open_whole(&s);
	status = status ?: put_stream(&s, &damage);
	if (s.meter.start_ms && isatty(STDERR_FILENO) && !ctx->json)
		fputs("\033[K", stderr);
	/* The receiver may be on this machine, and need not wait for the rest. */
	if (!freopen("/dev/null", "w", stdout))
		status = status ?: EXIT_REFUSED;
	if (s.pin >= 0)
		close_whole(&s, &damage);
	close(s.clone);
	for (i = 0; word_at(s.clones, i); i++)
		run_dstctl(WORDS("volume", "delete", word_at(s.clones, i)));
	s.cluster.absent = ABSENT_ANY;
	if (!status && !reach_snapshots(&s.cluster, ctx->args[0], NULL))
		mark_sent(&s, true);
	free(s.ranges.all);
	free(damage.all);
	return status;
}
