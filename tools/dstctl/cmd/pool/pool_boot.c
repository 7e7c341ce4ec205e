// SPDX-License-Identifier: GPL-2.0
/*
 * Starts the exports and volumes of this machine's pools. LVM tags and superblocks describe them,
 * so "config save" leaves them out, and "config restore" adds them to what was saved.
 */
#include <string.h>
#include <unistd.h>

#include "cmd/pooled.h"

#define BOOT_READ_MS	20000	/* a disk may be asleep */

/*
 * Sets @volume to a new entry of the configuration if this machine is to run the volume of a copy,
 * else to NULL. Returns false if the copy can't be read.
 */
static bool volume_of_copy(const json_t *copy, json_t **volume)
{
	const char *name = json_text(copy, "name");
	const struct disk_start *disk_start;
	struct probe probe = { 0 };
	bool readable;

	*volume = NULL;
	disk_start_read(&probe, json_text(copy, "device"));
	probe.end_ms = now_ms() + BOOT_READ_MS;
	disk_start = disk_start_wait(&probe);
	readable = disk_start && disk_start->readable;
	if (readable && disk_start->is_newer)
		warn("warning: the copy %s needs a newer DST, and starts no volume", name);
	if (readable && disk_start->is_node && runs_here(&disk_start->super) &&
	    !lacks_services(copy))
		*volume = json_pack("{s:s, s:o, s:s, s:b, s:[{s:o, s:o}]}",
				    "name", json_text(copy, "volume"),
				    "uuid", uuid_json(disk_start->super.volume),
				    "policy", disk_start->super.policy,
				    "attached", !!disk_start->super.failover_ms,
				    "nodes", "where", json_sprintf("export:%s", name),
				    "uuid", uuid_json(disk_start->super.node));
	json_object_set_new(*volume, "prefer", json_boolean(json_is(copy, "prefer", "yes")));
	json_object_set_new(*volume, "connections", number_json(lvm_number(copy, "connections")));
	child_free(&probe.child);
	return readable;
}

static int activate_copy(const struct pool *pool, const json_t *copy)
{
	return !json_flag(copy, "active") &&
	       lvm(pool, WORDS("lvchange", "-ay", pool_lv(pool, json_text(copy, "name"))));
}

/* Each run of LVM reads the list of all LVs. After a failure, activate_copy() tries each. */
static void activate_at_once(const struct pool *pool)
{
	json_t *command = WORDS("lvchange", "-ay"), *copies = kept(json_array()), *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		if (!json_is(copy, "owner", HOST_OWNER) || may_have_holes(copy) ||
		    json_flag(copy, "active"))
			continue;
		json_array_extend(command, WORDS(pool_lv(pool, json_text(copy, "name"))));
		json_array_append(copies, copy);
	}
	if (json_array_size(copies) < 2 || lvm(pool, command))
		return;
	json_array_foreach(copies, i, copy)
		json_object_set(copy, "active", json_true());
}

/* A copy in the state "new" starts no volume. The operator must repeat the command that made it. */
static int restore_copy(const struct pool *pool, const json_t *copy, json_t *config)
{
	json_t *volumes = json_object_get(config, "volumes"), *volume;
	const char *name = json_text(copy, "name");

	if (!json_is(copy, "owner", HOST_OWNER))
		return 0;
	if (may_have_holes(copy)) {
		warn("warning: the copy %s may have lost data in a repair. See 'dstctl status'",
		     name);
		return 0;
	}
	if (activate_copy(pool, copy))
		return EXIT_REFUSED;
	if (json_is(copy, "state", "deleting")) {
		warn("warning: %s", half_deleted_text(copy));
		return 0;
	}
	json_array_append(json_object_get(config, "exports"),
			  export_of_copy(pool, name, json_text(copy, "key")));
	/* The status reports the unfinished rollback, whose repetition removes its clone. */
	if (*json_text(copy, "rollback"))
		return 0;
	if (json_is(copy, "state", "new")) {
		warn("warning: the copy %s is not ready, and starts no volume. %s", name,
		     "Repeat the 'volume create', 'volume clone' or 'node replace' that was interrupted");
		return 0;
	}
	if (json_find(volumes, "uuid", json_text(copy, "uuid")))
		return 0;
	if (!volume_of_copy(copy, &volume))
		return refuse("can't read %s", json_text(copy, "device"));
	json_array_append_new(volumes, volume);
	return 0;
}

/* Cleans up after interrupted commands. Does nothing if a running command has the pool's lock. */
static int prepare_metadata(const struct pool *pool)
{
	int lock = lock_file("pool", false), status;

	if (lock < 0)
		return 0;
	if (json_array_size(pool->snapshots))
		thin_release_metadata(pool);
	status = thin_finish_creation(pool) || reset_counter(pool);
	close(lock);
	return status;
}

/* Activates a pool, and adds its exports and volumes to @config. */
int restore_pool(const char *path, json_t *config)
{
	struct pool pool;
	const json_t *copy;
	size_t i;
	int status;

	if (!pool_load(&pool, path))
		return refuse("%s", pool.error);
	/* Store changed device names of the disks, or each status would search all devices. */
	if (!json_equal(pool.config, kept(load_json(path))))
		pool_save(&pool);
	lvm_register_disks(&pool);
	status = pool_note_repair(&pool);
	if (pool_activate(&pool) ||
	    (!lvm_number(pool.thin, "lv_active_locally") && pool_abort_move(&pool)))
		return EXIT_REFUSED;
	/* If this fails, the copies still start, but zeroes must be written to them in full. */
	status |= pool_require_zeroing(&pool);
	status |= prepare_metadata(&pool);
	activate_at_once(&pool);
	json_array_foreach(pool.copies, i, copy)
		status |= restore_copy(&pool, copy, config);
	return status;
}

static int has_other_listener(const struct dst_export_info *info, void *listen)
{
	return !info->nr_listen || strcmp(info->listen[0], listen);
}

/* Exports the host's copies at the address that the pool has now. Their volumes connect again. */
int export_pool(const struct context *ctx, struct pool *pool)
{
	const char *listen = json_text(pool->config, "listen");
	struct saved export = { 0 };
	json_t *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		if (!json_is(copy, "owner", HOST_OWNER) || json_is(copy, "state", "deleting") ||
		    may_have_holes(copy))
			continue;
		export.name = json_text(copy, "name");
		export.json = export_of_copy(pool, export.name, json_text(copy, "key"));
		if (activate_copy(pool, copy))
			return EXIT_REFUSED;
		json_object_set_new(copy, "active", json_true());
		if (dst_export__for_each(ctx->dst, export.name, has_other_listener,
					 (void *)listen) > 0) {
			dst_export__suspend(ctx->dst, export.name);
			dst_export__remove(ctx->dst, export.name);
		}
		if (start_export(ctx, &export))
			return refused(ctx);
	}
	return 0;
}

int copy_start(struct context *ctx)
{
	const struct inventory no_disks = { 0 };
	struct saved item = { 0 };
	json_t *volume = NULL;
	const json_t *copy;
	struct pool pool;

	if (!pool_find(&pool, ctx->args[0]))
		return refuse("%s", pool.error);
	copy = json_find(pool.copies, "name", ctx->args[0]);
	if (!json_is(copy, "owner", HOST_OWNER) || !json_is(copy, "state", "ready"))
		return refuse_with(ENOENT, "the pool has no ready copy %s. See 'dstctl pool show'",
				   ctx->args[0]);
	if (!volume_of_copy(copy, &volume))
		return refuse("can't read %s", json_text(copy, "device"));
	item.name = json_text(copy, "volume");
	item.json = kept(volume);
	if (volume && !volume_runs(ctx, &item) && start_volume(ctx, &item, &no_disks))
		return refuse("volume %s: %s", item.name, item.why ?: "it has not started");
	return update_links() || (ctx->json && print_json(json_pack("{s:b}", "runs", !!volume)));
}
