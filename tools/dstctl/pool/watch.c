// SPDX-License-Identifier: GPL-2.0
/*
 * Reads a pool for commands that must answer soon, and that may run for ever. A child process
 * asks LVM. So a timeout can kill it, and the memory that words.c keeps is freed with it.
 */
#include <stdlib.h>
#include <sys/stat.h>

#include "pool/pool.h"

#define WATCH_MS	10000
#define BYTES_PER_MS	400	/* 20 s more for 10,000 LVs */

static bool lacks_address(const struct pool *pool)
{
	const char *address = host_of(json_text(pool->config, "listen"));

	return is_ip_address(address) && strncmp(address, "127.", 4) &&
	       !has_word(own_addresses(), address);
}

/* Runs in the child. */
static int describe(void *path)
{
	struct pool pool = { .config = kept(load_json(path)) };
	json_t *json;

	lvm_only_watch(&pool);
	if (pool_load(&pool, path)) {
		json = pool_json(&pool);
		json_object_set_new(json, "lacks_address", json_boolean(lacks_address(&pool)));
		if (!json_flag(json, "active") && *pool_refusal(&pool))
			json_object_set_new(json, "refusal", text_json(pool_refusal(&pool)));
		json_object_set(json, "copies", pool.copies);
		json_object_set(json, "snapshots", pool.snapshots);
		json_object_set_new(json, "replicas", number_json(json_array_size(pool.replicas)));
	} else {
		json = json_pack("{s:o}", "error", text_json(pool.error));
	}
	return json_dumpf(json, stdout, JSON_COMPACT) || fflush(stdout);
}

static json_t *configured_name(const json_t *config, const char *path)
{
	if (!config)
		return json_string(path);
	return json_sprintf("%s/%s", json_text(config, "group"), json_text(config, "thin"));
}

/* LVM is slow with many LVs. Its backup tells the size of their list without the pool's disks. */
static int64_t timeout_ms(const json_t *config)
{
	char path[PATH_MAX];
	struct stat st;

	snprintf(path, sizeof(path), "/etc/lvm/backup/%s", json_text(config, "group"));
	return WATCH_MS + (stat(path, &st) ? 0 : st.st_size / BYTES_PER_MS);
}

/**
 * pool_watch() - read a pool of this machine, without waiting for a lock or a hung disk
 * @path:	of its file
 *
 * Return: a new object: that of pool_json() with "copies" and "snapshots", or one with only "name"
 * and "error". That may also have the "class", and the "last_names".
 */
json_t *pool_watch(const char *path)
{
	json_t *config = load_json(path), *json = NULL;
	int64_t end = now_ms() + timeout_ms(config), left;
	struct child child = { 0 };

	child_start(&child, describe, (void *)path);
	while (child.pid && (left = end - now_ms()) > 0)
		children_wait((int)left);
	children_wait(0);
	if (child.output)
		json = json_loadb(child.output, child.len, 0, NULL);
	child_free(&child);
	if (!json)
		json = json_pack("{s:s}", "error", "LVM does not answer. A disk may hang");
	json_object_set_new(json, "name", configured_name(config, path));
	if (json_object_get(json, "error")) {
		json_object_set(json, "class", json_object_get(config, "class"));
		json_object_set_new(json, "last_names", last_names(config));
	}
	json_decref(config);
	return json;
}
