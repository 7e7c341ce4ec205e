// SPDX-License-Identifier: GPL-2.0
/*
 * What both ends of a stream share.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/snapshot/transport.h"

#define UUID_LEN	36
#define LOG_MS		10000	/* between lines of progress, except on a terminal */
#define SETTLE_MS	3000	/* for the device to appear, and for udev to close it */

/* Returns a text that is the same for a snapshot, and for all that were received from it. */
const char *identity_of(const json_t *snapshot)
{
	return *json_text(snapshot, STREAM_TAG) ? json_text(snapshot, STREAM_TAG) :
	       textf("%s:%s", json_text(snapshot, "uuid"), json_text(snapshot, "id"));
}

const char *identity_text(const struct stream_snapshot *snapshot)
{
	char uuid[UUID_LEN + 1];

	return textf("%s:%08x", uuid_text(snapshot->uuid, uuid), snapshot->id);
}

struct stream_snapshot parse_identity(const char *text)
{
	const json_t *parts = split(text, ":");
	struct stream_snapshot snapshot = { .id = (u32)strtoul(word_at(parts, 1) ?: "", NULL, 16) };

	parse_uuid(word_at(parts, 0) ?: "", snapshot.uuid);
	return snapshot;
}

const char *token_for(uint32_t identity, uint64_t position)
{
	return textf("%08x-%jx", identity, (uintmax_t)position);
}

bool parse_token(const char *token, uint32_t *identity, uint64_t *position)
{
	uintmax_t offset;
	int len = 0;

	if (sscanf(token, "%8x-%16jx%n", identity, &offset, &len) != 2 || token[len])
		return false;
	*position = offset;
	return true;
}

/* Returns a name that begins like that of @volume, and is the same for the same @unique. */
const char *temporary_name(const char *volume, const char *kind, const char *unique)
{
	return textf("%.*s.%s-%08x", DST_VOLUME_NAME_MAX - 10 - (int)strlen(kind), volume, kind,
		     crc32c(0, unique, strlen(unique)));
}

/* Runs another command of dstctl, and prints only its errors. It must need no lock of this one. */
int run_dstctl(json_t *words)
{
	json_t *command = WORDS("/proc/self/exe");
	struct program program;
	const json_t *lines;
	size_t i;

	json_array_extend(command, words);
	program_start(&program, command, -1);
	program_wait(&program, -1);
	lines = split(program.errors, "\n");
	for (i = 0; program.status && word_at(lines, i); i++)
		if (!strncmp(word_at(lines, i), "dstctl: ", strlen("dstctl: ")))
			refuse("%s", word_at(lines, i) + strlen("dstctl: "));
	return program.status ? EXIT_REFUSED : 0;
}

/* Returns the status of a volume on this machine, or NULL. */
const json_t *status_here(const struct context *ctx, const char *volume)
{
	return json_array_get(kept(running_status(ctx, volume)), 0);
}

/* Returns the file, or -1 after an error. */
int open_volume_here(const struct context *ctx, const char *volume, int flags)
{
	const char *path = volume_device(status_here(ctx, volume));
	int64_t end = now_ms() + SETTLE_MS;
	int fd;

	while ((fd = open(path, flags | O_CLOEXEC)) < 0 && now_ms() < end)
		usleep(50 * 1000);
	if (fd < 0)
		refuse("can't open volume %s: %s. See 'dstctl status'", volume, strerror(errno));
	return fd;
}

/* This goes to stderr, because stdout may be the stream. */
void show_progress(const struct context *ctx, struct meter *meter, uint64_t done, uint64_t total)
{
	bool live = isatty(STDERR_FILENO);
	int64_t now = now_ms();
	char text[64];

	meter->start_ms = meter->start_ms ?: now;
	meter->print_ms = meter->print_ms ?: now + (live ? 1000 : LOG_MS);
	if (now < meter->print_ms || ctx->json)
		return;
	progress_text(done, total, done / (uint64_t)(now - meter->start_ms) * 1000, text);
	fprintf(stderr, live ? "\033[K%s: %s\r" : "%s: %s\n", meter->name, text);
	meter->print_ms = now + (live ? 1000 : LOG_MS);
}
