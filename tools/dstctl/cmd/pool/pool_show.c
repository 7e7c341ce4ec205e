// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl pool show
 */
#include <errno.h>
#include <string.h>

#include "cmd/pooled.h"

static int print_view(const struct context *ctx, const json_t *pool, const json_t *copies)
{
	struct table *table;
	const json_t *copy;
	size_t i;

	print_field("pool", "%s", json_text(pool, "name"));
	if (*json_text(pool, "class"))
		print_field("class", "%s", json_text(pool, "class"));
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

static json_t *replicas_of(struct pools *pools, const char *volume)
{
	json_t *replicas = kept(json_array()), *replica;
	const struct pool *pool;
	size_t i;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		json_array_foreach(pool->replicas, i, replica)
			if (!pool->error && belongs_to(replica, volume))
				json_array_append(replicas, replica);
	return replicas;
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

static json_t *copies_of(const struct context *ctx, const struct pool *pool, const char *volume)
{
	json_t *copies = kept(json_array()), *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		if (pool->error || !belongs_to(copy, volume))
			continue;
		if (volume)
			add_details(ctx, copy);
		json_array_append(copies, copy);
	}
	return copies;
}

static int print_pool_text(const struct context *ctx, const struct pool *pool, const char *volume)
{
	if (pool->error)
		return refuse_unreadable(pool);
	return print_view(ctx, pool_json(pool), copies_of(ctx, pool, volume)) ||
	       print_snapshots(ctx, snapshots_of(pool, volume));
}

/*
 * "pool" is where a volume without a class would go. The lists are those of all pools, except
 * for those in "unreadable".
 */
static int print_all_json(struct pools *pools)
{
	const json_t *all = pools_json(pools);
	json_t *unreadable = kept(json_array());
	struct pool *pool;

	if (!json_array_size(all))
		return refuse_unreadable(pools->all);
	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (pool->error)
			json_array_append_new(unreadable,
					      json_pack("{s:o, s:b, s:o*}", "error",
							text_json(pool->error), "hangs",
							!!why_pool_hangs(pool), "last_names",
							last_names(pool->config)));
	return print_json(json_pack("{s:O, s:O, s:O, s:O, s:O, s:O}", "pool",
				    best_pool(all, "", false) ?: json_array_get(all, 0), "copies",
				    lvs_of_pools(pools, false), "snapshots",
				    lvs_of_pools(pools, true), "pools", all, "unreadable",
				    unreadable, "replicas", replicas_of(pools, NULL)));
}

static int show_all(const struct context *ctx, struct pools *pools)
{
	struct pool *pool;
	int status = 0;

	if (ctx->json)
		return print_all_json(pools);
	for (pool = pools->all; pool < pools_end(pools); pool++) {
		if (pool != pools->all)
			putchar('\n');
		status |= print_pool_text(ctx, pool, NULL);
	}
	return status;
}

/*
 * With a name and --json, this also succeeds without a pool: the volume may still run here. If
 * several pools could take a copy of it, the key "pools" has them.
 */
int pool_show(struct context *ctx)
{
	const char *name = ctx->args[0];
	const struct pool *own, *pool;
	struct pools pools;
	json_t *volume;

	pools_load(&pools);
	if (!name)
		return show_all(ctx, &pools);
	own = pool_with(&pools, name);
	pool = own ?: any_pool(&pools);
	if (!ctx->json)
		return print_pool_text(ctx, pool, name);
	if (strlen(name) > DST_VOLUME_NAME_MAX) {
		volume = json_find(kept(running_status(ctx, NULL)), "uuid", name);
	} else {
		volume = json_array_get(kept(full_status(ctx, name)), 0);
		if (!volume && dst_handle__errno(ctx->dst) != ENOENT)
			return refused(ctx);
	}
	return print_json(json_pack("{s:O*, s:s*, s:O, s:O, s:O*, s:o*, s:O*, s:O}", "pool",
				    pool->error ? NULL : pool_json(pool), "error", pool->error,
				    "copies", copies_of(ctx, pool, name), "snapshots",
				    snapshots_of(pool, name), "volume", volume, "services",
				    services_of(name), "pools",
				    !own && pools.nr > 1 ? pools_json(&pools) : NULL,
				    "replicas", replicas_of(&pools, name)));
}
