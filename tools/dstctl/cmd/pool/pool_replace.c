// SPDX-License-Identifier: GPL-2.0
/*
 * Takes a disk out of a pool that is in use: dstctl pool replace, pool remove DEV
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"

#define MAX_MOVE	(4096 * MIB)	/* an interruption loses no more work than this */
#define LOG_MS		10000		/* between lines of progress, except on a terminal */

/**
 * struct removal - a disk that is being emptied
 * @move:	the range that moves now. Must be first: print_progress() casts it
 * @ctx:	the command line: the disk, and perhaps its replacement
 * @total:	bytes that were allocated on the disk at the start of this command
 * @left:	those that still are
 * @start_ms:	when it began
 * @print_ms:	when the next line of progress is due
 */
struct removal {
	struct extent_move move;
	const struct context *ctx;
	uint64_t total;
	uint64_t left;
	int64_t start_ms;
	int64_t print_ms;
};

static void print_progress(struct extent_move *move, uint64_t done)
{
	struct removal *r = (struct removal *)move;
	bool live = standard_terminal().columns;
	char text[64];

	if (r->ctx->json || now_ms() < r->print_ms)
		return;
	done += sub_sat(r->total, r->left);
	progress_text(done, r->total, done / (uint64_t)(now_ms() - r->start_ms) * 1000, text);
	printf(live ? "\033[Kmoving %s: %s\r" : "moving %s: %s\n", move->from, text);
	fflush(stdout);
	/* This stays in the buffer, and clears the line before the next output. */
	if (live)
		fputs("\033[K", stdout);
	r->print_ms = now_ms() + (live ? 1000 : LOG_MS);
}

/* Returns the replacement while that has room, and then the disk with the most. Or NULL. */
static const json_t *choose_target(const struct context *ctx, const json_t *disks)
{
	const json_t *best = ctx->nargs > 1 ? pool_find_disk(disks, ctx->args[1]) : NULL, *disk;
	const json_t *old = pool_find_disk(disks, ctx->args[0]);
	size_t i;

	if (lvm_number(best, "pv_free"))
		return best;
	json_array_foreach(disks, i, disk)
		if (disk != old && lvm_number(disk, "pv_free") > lvm_number(best, "pv_free"))
			best = disk;
	return best;
}

/* Moves the first allocated range of the disk that leaves. */
static int move_range(struct pool *pool, struct extent_move *move, const json_t *target)
{
	const json_t *rows = lvm_report(pool, "pv", "pv_name,pvseg_start,pvseg_size,lv_name"), *row;
	uintmax_t extent = lvm_number(pool->thin, "vg_extent_size") ?: MIB, first, count;
	uint64_t room = lvm_number(target, "pv_free");
	size_t i;

	json_array_foreach(rows, i, row) {
		if (!room || !*json_text(row, "lv_name") ||
		    !same_device(json_text(row, "pv_name"), move->from))
			continue;
		first = lvm_number(row, "pvseg_start");
		count = (room < MAX_MOVE ? room : MAX_MOVE) / extent ?: 1;
		if (count > lvm_number(row, "pvseg_size"))
			count = lvm_number(row, "pvseg_size");
		move->to = json_text(target, "pv_name");
		move->extents = textf("%ju+%ju", first, count);
		move->offset = lvm_number(pool->leaving, "pe_start") + first * extent;
		move->bytes = count * extent;
		return pool_move_extents(pool, move);
	}
	return refuse("%s", pool->error ?: "the other disks are full. Add one, and try again");
}

static int empty_disk(const struct context *ctx, struct pool *pool)
{
	struct removal r = {
		.move = { .from = json_text(pool->leaving, "pv_name"), .report = print_progress },
		.ctx = ctx, .total = lvm_number(pool->leaving, "pv_used"),
		.start_ms = now_ms(), .print_ms = now_ms() + 1000,
	};

	while (pool_read(pool)) {
		r.left = lvm_number(pool->leaving, "pv_used");
		if (!r.left)
			return 0;
		if (move_range(pool, &r.move, choose_target(ctx, pool_disks(pool)))) {
			pool_abort_move(pool);
			return EXIT_REFUSED;
		}
	}
	return refuse("%s", pool->error);
}

/* Refuses unless the other disks, with the blank one in @fresh, can take all that @old has. */
static int check_space(struct pool *pool, const json_t *old, const json_t *fresh)
{
	uint64_t room = lvm_number(pool->thin, "vg_free") - lvm_number(old, "pv_free");
	uint64_t area = (strtoull(metadata_area_for(pool), NULL, 10) / MIB + 1) * MIB;
	const char *path = json_text(old, "pv_name"), *new = word_at(fresh, 0);
	uint64_t lacks = sub_sat(lvm_number(old, "pv_used"), room);

	if (!lacks || (new && device_number(new, "size") << 9 >= lacks + area))
		return 0;
	return refuse_with(ENOSPC,
			   "%s, and a thin pool can't shrink. Give 'dstctl pool replace %s NEW-DISK' a disk of at least %juM. Or run 'dstctl machine evacuate', and make a new pool",
			   new ? textf("%s is too small", new) :
				 textf("the other disks lack %s", sized(lacks)),
			   path, (uintmax_t)((lacks + area) / MIB));
}

/* Without dm-mirror, pvmove would still record its move, and the pool could then not start. */
static int check_kernel(const json_t *old)
{
	struct program dmsetup;

	if (!lvm_number(old, "pv_used"))
		return 0;
	program_start(&dmsetup, WORDS("dmsetup", "target-version", "mirror"), -1);
	program_wait(&dmsetup, -1);
	return dmsetup.status ? refuse("moving data needs the kernel module dm-mirror") : 0;
}

/* Returns true if a partition of @path is in the pool. An empty one does not make @path busy. */
static bool has_pool_partition(const struct pool *pool, const char *path)
{
	const json_t *disks = json_object_get(pool->config, "disks");
	char number[32], parent[32];
	size_t i;

	device_attribute(path, "dev", number, sizeof(number));
	for (i = 0; word_at(disks, i); i++) {
		device_attribute(word_at(disks, i), "../dev", parent, sizeof(parent));
		if (!strcmp(number, parent))
			return true;
	}
	return false;
}

/* Adds the new disk to the volume group, empties the old disk, and takes it out. */
static int reduce_group(const struct context *ctx, struct pool *pool)
{
	json_t *reduce = WORDS("vgreduce", json_text(pool->config, "group"), ctx->args[0]);
	const json_t *old = pool_find_disk(pool_disks(pool), ctx->args[0]);
	json_t *fresh = kept(json_array());

	if (pool->error)
		return refuse("%s", pool->error);
	if (take_disks(ctx, ctx->args + 1, pool, fresh))
		return EXIT_REFUSED;
	/* A command that is repeated may have come this far. */
	if (!old && !json_array_size(fresh) && !disk_is_busy(ctx->args[0]) &&
	    !has_pool_partition(pool, ctx->args[0]))
		return 0;
	if (!old)
		return refuse_with(ENOENT, "%s is not a disk of the pool. See 'dstctl pool show'",
				   ctx->args[0]);
	/* Even "pvmove --abort" needs dm-mirror. */
	if (!lvm_number(old, "pv_used") && !pool->leaving)
		return extend_group(ctx, pool, fresh) || lvm(pool, reduce);
	/* The tag comes first, so that the pool never promises the space of both disks. */
	return check_space(pool, old, fresh) || check_kernel(old) || pool_set_leaving(pool, old) ||
	       extend_group(ctx, pool, fresh) || empty_disk(ctx, pool) ||
	       pool_set_leaving(pool, NULL) || lvm(pool, reduce);
}

/* Removes LVM's label from a disk that has left the group, and the disk from the file. */
static int release_disk(struct pool *pool, const char *path)
{
	const json_t *row = pool_find_disk(lvm_report(pool, "pv", "pv_name,pv_uuid,vg_name"), path);
	json_t *disks = json_object_get(pool->config, "disks");
	size_t i = json_array_size(disks);

	if (row && !*json_text(row, "vg_name")) {
		lvm_unregister_disk(row);
		if (lvm(pool, WORDS("pvremove", path)))
			return EXIT_REFUSED;
	}
	while (i--)
		if (same_device(word_at(disks, i), path))
			json_array_remove(disks, i);
	return pool_save(pool);
}

/* Takes dead disks out of the group. Without --force, LVM does that only if they are unused. */
static int drop_missing(const struct context *ctx, struct pool *pool)
{
	const char *error = pool->error;
	const json_t *disks, *disk;
	size_t i;

	if (ctx->nargs > 1 || !lvm_number(pool->thin, "vg_missing_pv_count") ||
	    !pool_owns_group(pool) || json_is(pool->thin, "lv_health_status", "partial"))
		return refuse("%s", error);
	disks = pool_disks(pool);
	if (pool_find_disk(disks, ctx->args[0]))
		return refuse("%s is not the disk that the pool lacks. See 'pvs'", ctx->args[0]);
	if (lvm(pool, WORDS("vgreduce", "--removemissing", json_text(pool->config, "group"))))
		return EXIT_REFUSED;
	json_array_foreach(disks, i, disk)
		if (!is_block(json_text(disk, "pv_name")))
			lvm_unregister_disk(disk);
	return pool_save(pool) || print_pool(ctx, pool);
}

/* With one argument, the data moves to the other disks of the pool. */
int pool_replace(struct context *ctx)
{
	const char *old = ctx->args[0];
	struct pool pool;
	bool member;

	if (ctx->nargs > 1 && same_device(old, ctx->args[1]))
		return refuse("%s can't replace itself", old);
	if (lock_disks() || lock_chosen_pool(ctx, &pool))
		return EXIT_REFUSED;
	if (pool.error)
		return drop_missing(ctx, &pool);
	if (!*json_text(pool.thin, "data_percent"))
		return refuse("the pool is not active. 'dstctl config restore' starts it");
	if (!is_block(old))
		return refuse("%s is not a block device", old);
	member = pool_find_disk(pool_disks(&pool), old);
	if (pool_abort_move(&pool) || reread_pool(&pool) || reduce_group(ctx, &pool) ||
	    release_disk(&pool, old) || reread_pool(&pool) ||
	    provide_room(&pool, pool_json(&pool), 0))
		return EXIT_REFUSED;
	if (!ctx->json)
		printf(member ? "%s is out of the pool. Its data is not erased\n" :
				"%s was not in the pool. See 'dstctl pool show'\n", old);
	return print_pool(ctx, &pool);
}
