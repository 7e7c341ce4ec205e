// SPDX-License-Identifier: GPL-2.0
/*
 * What a machine keeps of a stream until its snapshot is taken: a temporary volume, and a file with
 * these keys:
 * - "identity":	of the stream
 * - "has_base":	1 if it is a difference
 * - "uuid":		of the temporary volume, once that exists
 * - "position":	all before this offset is stored there
 * - "spooled":		for a difference, the bytes of its records
 * - "mark":		the rollback mark with which the records are written to the volume
 * - "writes":		1 once the volume was found unchanged under that mark
 */
#include <errno.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cmd/snapshot/transport.h"

#define RECEIVE_FOLDER	CONFIG_FOLDER "/receiving"

static const char *path_of(const struct reception *r)
{
	return textf(RECEIVE_FOLDER "/%s.json", r->ctx->args[0]);
}

/* Locks the volume for this command. Leaves @r->state empty if no stream was interrupted. */
int load_reception(struct reception *r)
{
	const char *volume = r->ctx->args[0];
	struct file_error error;

	r->staging = temporary_name(volume, "in", volume);
	/* The sender's command line may ask for the token while the receiver already waits. */
	if (!option(r->ctx, "token") && lock_file(r->staging, false) < 0)
		return refuse_with(EBUSY, "another command receives a stream for volume %s",
				   volume);
	r->state = kept(read_json(path_of(r), &error) ?: json_object());
	if (must_keep(&error) && !option(r->ctx, "abort"))
		return refuse("%s. 'dstctl snapshot receive %s --abort' gives its stream up",
			      error.text, volume);
	return 0;
}

/* Sets one more key, and stores all of them durably. */
int store_reception(struct reception *r, const char *key, uint64_t value)
{
	const char *error;

	json_object_set_new(r->state, key, number_json(value));
	if (!mkdir(RECEIVE_FOLDER, 0755))
		sync_folder(CONFIG_FOLDER);
	error = replace_json(path_of(r), r->state);
	return error ? refuse("%s", error) : 0;
}

const char *reception_token(const struct reception *r)
{
	return token_for((uint32_t)json_number(r->state, "identity"),
			 json_number(r->state, "position"));
}

static uint64_t staging_size(const struct reception *r)
{
	const struct stream_header *header = &r->stream.header;
	uint64_t bytes = json_number(r->state, "spooled") + header->max_bytes;

	return header->has_base ? (bytes / MIB + 1) * MIB : header->size;
}

static int create_staging(const struct reception *r)
{
	json_t *command = WORDS("volume", "create", r->staging, "--size",
				number_word(staging_size(r)));

	if (r->stream.header.has_base)
		json_array_extend(command, WORDS("--copies=1", "--here"));
	else
		json_array_extend(pass_options(r->ctx, command, ""),
				  WORDS("--here",
					option(r->ctx, "block-size") ? NULL : "--block-size",
					number_word(r->stream.header.block_size)));
	return run_dstctl(command);
}

/* Makes the temporary volume run here, with room for the stream. */
int provide_staging(struct reception *r)
{
	const json_t *status = status_here(r->ctx, r->staging);
	bool is_new = !json_object_size(r->state);
	struct utsname host;

	if (is_new && status)
		return refuse_with(EEXIST, "volume %s is in the way. Delete it, or rename it",
				   r->staging);
	json_object_set_new(r->state, "has_base", json_integer(r->stream.header.has_base));
	if (store_reception(r, "identity", r->stream.identity))
		return EXIT_REFUSED;
	if (!*json_text(r->state, "uuid") && (!status || health_of(status) == DOWN) &&
	    create_staging(r))
		return is_new && unlink(path_of(r)) ? refuse("can't remove %s", path_of(r)) :
						      EXIT_REFUSED;
	uname(&host);
	if (json_is(status, "state", "standby") &&
	    (run_dstctl(WORDS("volume", "demote", r->staging, "--to", host.nodename)) ||
	     run_dstctl(WORDS("volume", "wait", r->staging, "--until=primary", "--timeout=60"))))
		return EXIT_REFUSED;
	status = status_here(r->ctx, r->staging);
	json_object_update_missing(r->state, kept(json_pack("{s:O*}", "uuid",
							    json_object_get(status, "uuid"))));
	if (!status || !json_is(status, "uuid", json_text(r->state, "uuid")))
		return refuse_with(ESTALE,
				   "volume %s has the start of the stream, but does not run here. Start it. Or 'dstctl snapshot receive %s --abort' gives the stream up",
				   r->staging, r->ctx->args[0]);
	if (json_number(status, "size") < staging_size(r) &&
	    run_dstctl(WORDS("volume", "resize", r->staging, "--size",
			     number_word(staging_size(r)))))
		return EXIT_REFUSED;
	return store_reception(r, "identity", r->stream.identity);
}

/* Deletes the temporary volume, unless it has become the volume; and forgets the stream. */
int end_reception(struct reception *r)
{
	const json_t *copy = json_find(all_copies(), "volume", r->staging);

	if (copy && (!*json_text(r->state, "uuid") ||
		     json_is(copy, "uuid", json_text(r->state, "uuid"))) &&
	    run_dstctl(WORDS("volume", "delete", r->staging)))
		return EXIT_REFUSED;
	unlink(path_of(r));
	return 0;
}
