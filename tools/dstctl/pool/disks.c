// SPDX-License-Identifier: GPL-2.0
/*
 * The disks of a pool, and how much of them its thin pool gets.
 *
 * A thin pool can't shrink, so a disk can leave only if the others have unallocated space. Added
 * space therefore counts at once, but stays unallocated until the pool promises it.
 */
#include <string.h>

#include "pool/pool.h"

#define LEAVING_TAG	"dst.leaving="	/* of the group, with the UUID of a disk */

/* Returns LVM's row for each disk of the group. Sets the pool's error like lvm_report(). */
json_t *pool_disks(struct pool *pool)
{
	json_t *disks = kept(json_array()), *rows, *row;
	size_t i;

	rows = lvm_report(pool, "pv",
			  "pv_name,pv_uuid,pv_size,pv_used,pv_free,pe_start,dev_size,vg_name,vg_uuid");
	json_array_foreach(rows, i, row)
		if (json_is(row, "vg_name", json_text(pool->config, "group")) &&
		    (!pool->thin || json_is(row, "vg_uuid", json_text(pool->thin, "vg_uuid"))))
			json_array_append(disks, row);
	return disks;
}

/* Returns the row of a disk under any of its names, or NULL. */
const json_t *pool_find_disk(const json_t *disks, const char *path)
{
	const json_t *disk;
	size_t i;

	json_array_foreach(disks, i, disk)
		if (same_device(json_text(disk, "pv_name"), path))
			return disk;
	return NULL;
}

static const char *leaving_tag(const struct pool *pool)
{
	return word_at(split(strstr(json_text(pool->thin, "vg_tags"), LEAVING_TAG), ","), 0);
}

/* Sets @pool->leaving and @pool->unallocated, for pool_read(). */
void pool_read_disks(struct pool *pool)
{
	uint64_t metadata = 2 * lvm_number(pool->thin, "lv_metadata_size");	/* with its spare */
	uint64_t chunk = lvm_number(pool->thin, "chunk_size"), planned;
	uint64_t data = lvm_number(pool->thin, "lv_size");
	uint64_t all = data + metadata + lvm_number(pool->thin, "vg_free");
	const char *tag = leaving_tag(pool);

	if (tag) {
		pool->leaving = json_find(pool_disks(pool), "pv_uuid", tag + strlen(LEAVING_TAG));
		/* A move takes free space for a while. */
		all = lvm_number(pool->thin, "vg_size") - lvm_number(pool->leaving, "pv_size");
	}
	planned = 2 * metadata_for(all, chunk) + metadata_reserve_for(all, chunk);
	if (pool_owns_group(pool))
		pool->unallocated = sub_sat(all, data + (planned > metadata ? planned : metadata));
}

/* Returns the device of the mirror, or NULL. LVM's lock delays this while pvmove sets it up. */
const char *pool_find_mirror(struct pool *pool)
{
	const json_t *rows = lvm_report(pool, "pv", "pv_name,lv_name,lv_dm_path"), *row;
	const char *leg;
	size_t i;

	json_array_foreach(rows, i, row) {
		leg = json_text(row, "lv_dm_path");
		if (json_is(row, "pv_name", json_text(pool->leaving, "pv_name")) &&
		    !strncmp(json_text(row, "lv_name"), "[pvmove", 7))
			return textf("%.*s", (int)(strlen(leg) - strlen("_mimage_0")), leg);
	}
	return NULL;
}

/* Gives up the range of extents that is moving, if any. LVM can't extend an LV during a move. */
int pool_abort_move(const struct pool *pool)
{
	struct pool view = *pool;
	struct program resume;

	if (!pool->leaving)
		return 0;
	if (lvm(pool, WORDS("pvmove", "--abort")))
		return EXIT_REFUSED;
	if (!pool_find_mirror(&view))
		return 0;
	/* LVM aborts only an active move, and a boot does not activate a move of the spare LV. */
	lvm_start(pool, WORDS("pvmove", "--atomic", PVMOVE_NO_POLL,
			      json_text(pool->leaving, "pv_name")), &resume);
	while (!program_wait(&resume, 1000)) {
		if (lvm(pool, WORDS("pvmove", "--abort")))
			return EXIT_REFUSED;
		if (!pool_find_mirror(&view)) {
			program_end(&resume, 0);
			return 0;
		}
	}
	return refuse("pvmove has failed: %s", program_error(&resume));
}

/* pvmove leaves the spare of the metadata active, and "lvconvert --repair" would then fail. */
static int deactivate_spare(struct pool *pool)
{
	const json_t *rows = lvm_report(pool, "pv", "vg_name,lv_name"), *row;
	const char *group = json_text(pool->config, "group"), *name;
	size_t i;

	json_array_foreach(rows, i, row) {
		/* LVM puts the name of a hidden volume in brackets. */
		name = json_text(row, "lv_name");
		if (!json_is(row, "vg_name", group) || !strstr(name, "_pmspare]"))
			continue;
		name = textf("%s/%.*s", group, (int)strlen(name) - 2, name + 1);
		return lvm(pool, WORDS("lvchange", "-an", name));
	}
	return 0;
}

/* Records that @disk, a row of pool_disks() or NULL, is the one that leaves the pool. */
int pool_set_leaving(struct pool *pool, const json_t *disk)
{
	const char *new = disk ? textf(LEAVING_TAG "%s", json_text(disk, "pv_uuid")) : "";
	json_t *command = WORDS("vgchange", json_text(pool->config, "group"));
	const char *old = leaving_tag(pool) ?: "";

	if (*old)
		json_array_extend(command, WORDS("--deltag", old));
	if (*new)
		json_array_extend(command, WORDS("--addtag", new));
	if (pool_abort_move(pool) || (!disk && deactivate_spare(pool)) ||
	    (strcmp(old, new) && lvm(pool, command)))
		return EXIT_REFUSED;
	pool->leaving = disk;
	return 0;
}

static int extend(const struct pool *pool, const char *option, uintmax_t bytes, json_t *disks)
{
	json_t *command = WORDS("lvextend", option, textf("%jub", bytes), pool_name(pool));

	json_array_extend(command, disks);
	return pool_abort_move(pool) || lvm(pool, command);
}

/* Gives the thin pool at least these sizes, from the paths in @disks, or any disk for NULL. */
int pool_extend(const struct pool *pool, uint64_t data, uint64_t metadata, json_t *disks)
{
	return (metadata > lvm_number(pool->thin, "lv_metadata_size") &&
		extend(pool, "--poolmetadatasize", metadata, disks)) ||
	       (data > lvm_number(pool->thin, "lv_size") && extend(pool, "--size", data, disks));
}
