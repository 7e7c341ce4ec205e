// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl pool create, pool remove, pool show
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/pooled.h"

/*
 * Under a snapshot, only a write of the whole chunk replaces a bad sector. The module takes the
 * size of a chunk from the discard granularity.
 */
static int check_chunks(const struct pool *pool)
{
	uint64_t chunk = lvm_number(pool->thin, "chunk_size");
	const char *name = pool_name(pool);

	if (chunk && MAX_CHUNK % chunk)
		return refuse("%s has chunks of %s, in which DST could not repair a bad sector. %s",
			      name, sized(chunk),
			      "Give blank disks, or a thin pool with --chunksize 64k, 128k, 256k, 512k or 1M");
	if (json_is(pool->thin, "discards", "ignore"))
		return refuse("%s ignores discards, which DST needs. %s '%s %s'", name,
			      "Deactivate its volumes and the thin pool, and run",
			      "lvchange --discards nopassdown", name);
	return 0;
}

static int take_thin_pool(const char *name, struct pool *pool)
{
	const json_t *parts = split(name, "/");
	bool repeated = *json_text(pool->config, "group");

	if (repeated && strcmp(name, pool_name(pool)))
		return refuse_with(EEXIST, "this machine has the pool %s already", pool_name(pool));
	json_object_set(pool->config, "group", json_array_get(parts, 0));
	json_object_set(pool->config, "thin", json_array_get(parts, 1));
	pool->error = textf("'%s' is neither a disk, nor a thin pool GROUP/NAME that 'lvs' lists",
			    name);
	if (json_array_size(parts) != 2 || !lvm_find_disks(pool))
		return refuse("%s", pool->error);
	if (!pool_read(pool))
		return refuse("%s", pool->error);
	/* Skip the check for an existing pool, so that its allow-list can always be changed. */
	return repeated ? 0 : check_chunks(pool);
}

static bool has_unparsable_file(void)
{
	struct file_error error;

	kept(read_json(POOL_FILE, &error));
	return must_keep(&error);
}

/* If the command is repeated, it completes the pool, and applies the new settings. */
int pool_create(struct context *ctx)
{
	bool exists = ctx->nargs == 1 && *ctx->args[0] != '/' && !is_block(ctx->args[0]);
	uint8_t cleartext = DST_KEEP;
	uint64_t overcommit = 1;
	struct pool pool;

	if (!option_number(ctx, "overcommit", 1, 1000, &overcommit) ||
	    !take_switch(ctx, "encryption", "off", "on", &cleartext))
		return EXIT_USAGE;
	if (pool_lock() || claim_config())
		return EXIT_REFUSED;
	if (!pool_load(&pool) && pool.config)
		return refuse("%s%s", pool.error, pool_check_config(&pool) ? "" :
			      ". If it is lost, run 'dstctl pool remove' first");
	if (has_unparsable_file())
		return refuse("%s", pool.error);
	if (!pool.config)
		pool.config = kept(json_pack("{s:s, s:[]}", "thin", "pool", "disks"));
	if (option(ctx, "overcommit"))
		json_object_set_new(pool.config, "overcommit", number_json(overcommit));
	if (take_pool_access(ctx, &pool, cleartext) ||
	    (exists ? take_thin_pool(ctx->args[0], &pool) : make_from_disks(ctx, &pool)))
		return EXIT_REFUSED;
	if (!pool.thin && !pool_read(&pool))
		return refuse("%s", pool.error);
	/* A full pool that holds writes would look like a disk that hangs. */
	if (!json_is(pool.thin, "lv_when_full", "error") &&
	    lvm(&pool, WORDS("lvchange", "--errorwhenfull", "y", pool_name(&pool))))
		return EXIT_REFUSED;
	mkdir(CONFIG_FOLDER, 0755);
	lvm_register_disks(&pool);
	if (pool_require_zeroing(&pool) || pool_note_repair(&pool) || pool_activate(&pool) ||
	    update_pool_exports(ctx, &pool) || write_json(pool.config, POOL_FILE))
		return EXIT_REFUSED;
	if (systemd_runs() && systemctl("enable", WORDS("dst.service")))
		systemctl("start", WORDS("dst-leave.service"));
	if (export_pool(ctx, &pool))
		return EXIT_REFUSED;
	pool_unlock();
	return provide_pool_keys(ctx, &pool) || announce_address(&pool) || print_pool(ctx, &pool);
}

/* Without a disk argument, this only removes POOL_FILE. No data is lost, even on absent disks. */
int pool_remove(struct context *ctx)
{
	const json_t *disks;
	struct pool pool;

	if (ctx->nargs)
		return pool_replace(ctx);
	if (pool_lock())
		return EXIT_REFUSED;
	if (pool_load(&pool) && json_array_size(pool.copies))
		return refuse_with(EBUSY, "the pool still has copies. See 'dstctl pool show'");
	if (!pool.config || pool_check_config(&pool))
		return refuse("%s", pool.error);
	if (!pool.error && json_array_size(pool.snapshots))
		return refuse_with(EBUSY, "the pool still has snapshots. %s. %s",
				   "See 'dstctl pool show'",
				   "'dstctl copy remove SNAPSHOT --accept-data-loss' DESTROYS one here only");
	if (unlink(POOL_FILE) || sync_folder(CONFIG_FOLDER))
		return refuse("can't remove %s: %s", POOL_FILE, strerror(errno));
	if (ctx->json)
		return print_json(json_pack("{s:s}", "removed", pool_name(&pool)));
	printf("DST no longer uses %s. Its disks are unchanged\n", pool_name(&pool));
	/* The host may hide these disks from LVM, or see another group with this name. */
	disks = json_object_get(pool.config, "disks");
	if (!pool.error && pool_owns_group(&pool))
		printf("To free them: vgremove --devices %s %s && pvremove --devices %s %s\n",
		       join(disks, ","), json_text(pool.config, "group"), join(disks, ","),
		       join(disks, " "));
	return 0;
}

static int print_view(const struct context *ctx, const json_t *pool, const json_t *copies)
{
	struct table *table;
	const json_t *copy;
	size_t i;

	print_field("pool", "%s", json_text(pool, "name"));
	print_field("disks", "%s", join(json_object_get(pool, "disks"), " "));
	if (json_number(pool, "unallocated"))
		print_field("unallocated", "%s", sized(json_number(pool, "unallocated")));
	print_field("listens on", "%s", json_text(pool, "listen"));
	print_field("allows", "only the key of each copy, from %s",
		    join(json_object_get(pool, "allow"), " "));
	print_field("key", "%s for new volumes", json_text(pool, "key"));
	print_field("encryption", "%s", encryption_setting(pool));
	print_field("TLS", "%s", json_flag(pool, "tls") ? "required" : "no");
	print_field("size", "%s", sized(json_number(pool, "size")));
	print_field("promised", "%s to copies and %s to snapshots, room for %s more",
		    sized(json_number(pool, "promised")), sized(json_number(pool, "reserved")),
		    sized(json_number(pool, "free")));
	print_field("filled", "%ju %% of the data, %ju %% of the metadata",
		    (uintmax_t)json_number(pool, "data_percent"),
		    (uintmax_t)json_number(pool, "metadata_percent"));
	if (*json_text(pool, "fault"))
		print_field("fault", "%s", json_text(pool, "fault"));
	table = table_new("COPY", "VOLUME", "ROLE", "STATE", "OWNER", "SIZE", "KEY", NULL);
	json_array_foreach(copies, i, copy) {
		table_cell(table, "%s", json_text(copy, "name"));
		table_cell(table, "%s", json_text(copy, "volume"));
		table_cell(table, "%s", json_text(copy, "role"));
		table_cell(table, "%s", json_text(copy, "state"));
		table_cell(table, "%s", json_text(copy, "owner"));
		table_cell(table, "%s", sized(json_number(copy, "size")));
		table_cell(table, "%s", json_text(copy, "key"));
	}
	return print_list(ctx, 0, NULL, table);
}

/* @volume is a name, a uuid, or NULL for all. */
static bool belongs_to(const json_t *lv, const char *volume)
{
	return !volume || json_is(lv, "volume", volume) || json_is(lv, "uuid", volume);
}

static json_t *snapshots_of(const struct pool *pool, const char *volume)
{
	json_t *snapshots = kept(json_array()), *snapshot;
	size_t i;

	json_array_foreach(pool->snapshots, i, snapshot)
		if (!pool->error && belongs_to(snapshot, volume))
			json_array_append(snapshots, snapshot);
	return snapshots;
}

static int print_snapshots(const struct context *ctx, const json_t *snapshots)
{
	const json_t *snapshot;
	struct table *table;
	const char *name;
	size_t i;

	if (!json_array_size(snapshots))
		return 0;
	table = table_new("SNAPSHOT", "VOLUME", "NAME", "STATE", "OWNER", NULL);
	json_array_foreach(snapshots, i, snapshot) {
		table_cell(table, "%s", json_text(snapshot, "name"));
		table_cell(table, "%s", json_text(snapshot, "volume"));
		name = json_text(snapshot, "snapshot");
		table_cell(table, "%s", *name ? name : "-");
		table_cell(table, "%s", json_text(snapshot, "state"));
		table_cell(table, "%s", json_text(snapshot, "owner"));
	}
	return print_list(ctx, 0, NULL, table);
}

static void add_details(const struct context *ctx, json_t *copy)
{
	const json_t *exports = kept(exports_with_copies(ctx, json_text(copy, "name")));

	json_object_set(copy, "export", json_array_get(exports, 0));
	add_superblock(copy);
}

/* The error code ETIMEDOUT tells a calling program that a disk hangs. */
static int refuse_unreadable(const struct pool *pool)
{
	const char *hangs = why_pool_hangs(pool);

	return hangs ? refuse_with(ETIMEDOUT, "%s", hangs) : refuse("%s", pool->error);
}

/* With a name and --json, this also succeeds without a pool: the volume may still run here. */
int pool_show(struct context *ctx)
{
	json_t *copies = kept(json_array()), *copy, *volume = NULL;
	const char *name = ctx->args[0];
	struct pool pool;
	size_t i;

	if (!pool_load(&pool) && !(name && ctx->json))
		return refuse_unreadable(&pool);
	json_array_foreach(pool.copies, i, copy) {
		if (pool.error || !belongs_to(copy, name))
			continue;
		if (name)
			add_details(ctx, copy);
		json_array_append(copies, copy);
	}
	if (!ctx->json)
		return print_view(ctx, pool_json(&pool), copies) ||
		       print_snapshots(ctx, snapshots_of(&pool, name));
	if (name && strlen(name) > DST_VOLUME_NAME_MAX) {
		volume = json_find(kept(running_status(ctx, NULL)), "uuid", name);
	} else if (name) {
		volume = json_array_get(kept(full_status(ctx, name)), 0);
		if (!volume && dst_handle__errno(ctx->dst) != ENOENT)
			return refused(ctx);
	}
	return print_json(json_pack("{s:O*, s:s*, s:O, s:O, s:O*, s:o*}", "pool",
				    pool.error ? NULL : pool_json(&pool), "error", pool.error,
				    "copies", copies, "snapshots", snapshots_of(&pool, name),
				    "volume", volume, "services", name ? services_of(name) : NULL));
}
