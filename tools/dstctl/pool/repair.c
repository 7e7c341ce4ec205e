// SPDX-License-Identifier: GPL-2.0
/*
 * Starts the thin pool, and notices that LVM has refused it, or has repaired its metadata.
 *
 * "lvconvert --repair" drops the mappings that it can't read. Their chunks then read as zeroes,
 * while the superblock of the copy still says that it is in sync. So each copy and snapshot from
 * before a repair gets the tag holes=maybe, and is not used until a person has changed that.
 */
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define REFUSAL_FILE	"refusal"	/* a lock file with LVM's last error, until the next boot */

static int set_times_tag(const struct pool *pool, const char *tag)
{
	json_t *command = WORDS("lvchange", pool_name(pool));
	const char *stored = stored_times_tag(pool) ?: "";

	if (*stored)
		json_array_extend(command, WORDS("--deltag", stored));
	if (*tag)
		json_array_extend(command, WORDS("--addtag", tag));
	return strcmp(stored, tag) && lvm(pool, command);
}

/* Stores the tags that pool_read() has given to the LVs after a repair. Then notes the times. */
int pool_note_repair(struct pool *pool)
{
	json_t *command = WORDS("lvchange", "--deltag", "dst.holes=no", "--addtag",
				"dst.holes=maybe"), *lvs = kept(json_array()), *lv;
	size_t i;

	json_array_extend(lvs, pool->copies);
	json_array_extend(lvs, pool->snapshots);
	json_array_foreach(lvs, i, lv)
		json_array_extend(command, WORDS(pool_lv(pool, json_text(lv, "name"))));
	if ((pool->repaired && i && lvm(pool, command)) || set_times_tag(pool, pool->times_tag))
		return EXIT_REFUSED;
	pool->repaired = false;
	return 0;
}

/* Lets the next repair go unnoticed, because it only copies metadata that LVM has checked. */
int pool_expect_repair(const struct pool *pool)
{
	struct pool now = { .config = pool->config };

	return pool_read(&now) ? set_times_tag(&now, "") : refuse("%s", now.error);
}

/* Refuses a copy or a snapshot that may have lost data in a repair. */
int check_no_holes(const json_t *lv)
{
	const char *name = json_text(lv, "name");

	if (!may_have_holes(lv))
		return 0;
	return refuse_with(ESTALE,
			   "%s may have lost data when LVM repaired the pool. 'dstctl copy remove %s --accept-data-loss' DESTROYS it. If no other machine has its data, 'dstctl copy set %s --tag holes=no' accepts the loss",
			   name, name, name);
}

/* Activates the thin pool. If LVM refuses, pool_refusal() has the reason. */
int pool_activate(const struct pool *pool)
{
	struct program program;
	const char *text;
	int status, fd;

	/* LVM must not resume a pvmove that no dstctl supervises. */
	status = lvm_run(pool, WORDS("lvchange", "-ay", "--poll", "n", pool_name(pool)), &program);
	text = program.status ? program_error(&program) : "";
	fd = lock_file(pool_lock_name(pool, REFUSAL_FILE), true);
	if (pwrite(fd, text, strlen(text) + 1, 0) < 0 && *text)
		warn("warning: can't keep this error for the status");
	close(fd);
	return status;
}

/* Returns why LVM has refused the last start of the pool, or "". */
const char *pool_refusal(const struct pool *pool)
{
	int fd = lock_file(pool_lock_name(pool, REFUSAL_FILE), true);
	char text[1024] = "";
	bool known = pread(fd, text, sizeof(text) - 1, 0) > 0;

	close(fd);
	return known ? textf("%s", text) : "";
}
