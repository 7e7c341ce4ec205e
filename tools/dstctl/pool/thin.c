// SPDX-License-Identifier: GPL-2.0
/*
 * Talks to the kernel's thin pool directly, where LVM has no command.
 */
#include <string.h>

#include "pool/pool.h"

static const char *pool_device(const struct pool *pool)
{
	return textf("%s-tpool", json_text(pool->thin, "lv_dm_path"));
}

static json_t *message(const struct pool *pool, const char *text)
{
	return WORDS("dmsetup", "message", pool_device(pool), "0", text);
}

/* Returns the output of a program that may fail. */
static const char *try_program(const json_t *command)
{
	struct program program;

	program_start(&program, command, -1);
	program_wait(&program, -1);
	return program.output;
}

/* A reader that was killed leaves its view of the metadata. That keeps room, also after a boot. */
void thin_release_metadata(const struct pool *pool)
{
	try_program(message(pool, "release_metadata_snap"));
}

/**
 * thin_read_metadata() - run a program of thin-provisioning-tools on the active pool
 * @pool:	the pool, which is locked
 * @command:	the program and its options
 *
 * Return: its output, or NULL after an error message.
 */
const char *thin_read_metadata(const struct pool *pool, json_t *command)
{
	const char *device = textf("%s_tmeta", json_text(pool->thin, "lv_dm_path")), *text;

	thin_release_metadata(pool);
	if (!program_run(message(pool, "reserve_metadata_snap")))
		return NULL;
	json_array_extend(command, WORDS(device, "-m"));
	text = program_run(command);
	thin_release_metadata(pool);
	return text;
}

/**
 * thin_finish_creation() - complete an lvcreate that a power cut has interrupted
 * @pool:	the pool, which is locked and active
 *
 * LVM stores the new LV, lets the kernel create it, and then raises the kernel's transaction id.
 * Until then it can't activate the LV. If the kernel has created a snapshot already, each later
 * lvcreate and lvremove fails, too. LVM completes an interrupted lvremove by itself.
 *
 * Return: an exit status.
 */
int thin_finish_creation(const struct pool *pool)
{
	uintmax_t next = lvm_number(pool->thin, "transaction_id");
	const char *last = textf("%ju", next - 1), *id, *status, *create;
	const json_t *lv = json_find(pool->lvs, "transaction_id", last);
	const json_t *origin = json_find(pool->lvs, "lv_name", json_text(lv, "origin"));
	struct program program;

	if (!lv || lvm_number(origin, "lv_active_locally"))
		return 0;
	status = try_program(WORDS("dmsetup", "status", pool_device(pool)));
	if (!strstr(status, textf(" thin-pool %s ", last)))
		return 0;
	id = json_text(lv, "thin_id");
	create = origin ? textf("create_snap %s %s", id, json_text(origin, "thin_id")) :
			  textf("create_thin %s", id);
	program_start(&program, message(pool, create), -1);
	program_wait(&program, -1);
	if (program.status && !strstr(program.errors, "File exists"))
		return refuse("can't complete the interrupted creation of %s: %s. See lvmthin(7)",
			      json_text(lv, "lv_name"), program_error(&program));
	return !program_run(message(pool, textf("set_transaction_id %s %ju", last, next)));
}
