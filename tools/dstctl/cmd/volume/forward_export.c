// SPDX-License-Identifier: GPL-2.0
/*
 * The export without a disk through which other machines read a guest's disk in pools. A machine
 * has it from "volume acquire" to "volume release", because it may have no copy, or may lose it.
 */
#include <errno.h>
#include <string.h>

#include "cmd/volume/forward_export.h"

/* Returns true if CONFIG_FILE has an entry with this name among its @kind, such as "exports". */
bool is_in_config(const char *kind, const char *name)
{
	return json_find(json_object_get(kept(load_json(CONFIG_FILE)), kind), "name", name);
}

static int has_ticket(const struct dst_volume_info *info, void *arg)
{
	(void)arg;
	return !!info->ticket;
}

/* Returns true if this machine has acquired a guest's disk in pools. No boot repeats that. */
bool is_acquired(const struct context *ctx, const char *name)
{
	return dst_volume__for_each(ctx->dst, name, has_ticket, NULL) > 0 &&
	       pool_node_of(json_array_get(kept(running_status(ctx, name)), 0));
}

static int is_diskless(const struct dst_export_info *info, void *arg)
{
	(void)arg;
	return !strcmp(info->device, "none");
}

static bool has_forward_export(const struct context *ctx)
{
	return dst_export__for_each(ctx->dst, ctx->args[0], is_diskless, NULL) > 0;
}

/* An export that the operator has saved stays. */
int remove_forward_export(const struct context *ctx)
{
	if (!has_forward_export(ctx) || is_in_config("exports", ctx->args[0]))
		return 0;
	return dst_export__remove(ctx->dst, ctx->args[0]) ? refused(ctx) : 0;
}

int add_forward_export(const struct context *ctx, const char *key)
{
	const struct pool pool = { .config = kept(load_json(POOL_FILE)) };
	struct saved export = { .name = ctx->args[0] };
	json_t *json;

	/* It may be left from an earlier volume with this name, and have another key. */
	if (!is_acquired(ctx, export.name) && remove_forward_export(ctx))
		return EXIT_REFUSED;
	if (has_forward_export(ctx))
		return 0;
	if (!pool.config)
		return refuse_with(ENODEV, "this machine has no pool, so others can't reach %s. %s",
				   "its guests' disks", "'dstctl pool create' makes one");
	json = export_of_copy(&pool, export.name, key);
	json_object_set_new(json, "device", json_string("none"));
	export.json = json;
	return start_export(ctx, &export) ? refused(ctx) : 0;
}

static int note_key(const struct dst_export_info *info, void *keys)
{
	const char *rule = info->nr_allow ? info->allow[0] : "";

	if (is_diskless(info, NULL) && !strncmp(rule, "key:", 4))
		json_object_set_new(keys, info->name,
				    json_stringn(rule + 4, strcspn(rule + 4, "@=")));
	return 0;
}

/* Returns the name of the key of each such export, by the name of the export. */
json_t *forward_export_keys(const struct context *ctx)
{
	json_t *keys = kept(json_object()), *key;
	const char *name;
	void *next;

	dst_export__for_each(ctx->dst, NULL, note_key, keys);
	json_object_foreach_safe(keys, next, name, key)
		if (!is_acquired(ctx, name))
			json_object_del(keys, name);
	return keys;
}
