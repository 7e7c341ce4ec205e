// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl config save: writes policies, exports and volumes as JSON, for config_restore.c.
 */
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/pooled.h"
#include "cmd/volume/forward_export.h"

/* The agent for Pacemaker has a file here for each volume that it runs: see ocf-volume.in. */
#define MANAGED	"/run/dst-pacemaker/"

struct collection {
	const struct context *ctx;
	json_t *array;
	const json_t *paths;	/* from stable_paths() */
	bool with_pooled;	/* also the volumes that the pool starts */
};

/* Returns an error if JSON can't represent a value, for example a path that is not UTF-8. */
static int append(json_t *array, json_t *json)
{
	return json_array_append_new(array, json) ? -ENOMEM : 0;
}

static int save_policy(const struct dst_policy_info *info, void *arg)
{
	struct collection *all = arg;

	if (!*info->pin)
		return 0;
	return append(all->array, json_pack("{s:s}", "name", info->name));
}

static int save_export(const struct dst_export_info *info, void *arg)
{
	struct collection *all = arg;
	json_t *json;
	char *device;

	if (is_pool_device(info->device) ||
	    (!strcmp(info->device, "none") && is_acquired(all->ctx, info->name) &&
	     !is_in_config("exports", info->name)))
		return 0;
	device = stable_path(all->paths, info->device);
	json = json_pack("{s:s, s:s, s:o, s:b, s:o, s:b, s:b, s:I}", "name", info->name, "device",
			 device, "listen", strings_json(info->listen, info->nr_listen), "tls",
			 info->tls, "allow", strings_json(info->allow, info->nr_allow), "read_only",
			 info->read_only, "shared", info->shared, "max_sessions",
			 (json_int_t)info->max_sessions);
	/* Going back to 1.0 needs a file without this key. */
	if (info->cleartext)
		json_object_set_new(json, "cleartext", json_true());
	free(device);
	return append(all->array, json);
}

static int save_node(const struct dst_node_info *info, void *arg)
{
	struct collection *nodes = arg;
	char *where = stable_path(nodes->paths, info->where), uuid[37];
	int err;

	if (!where)
		return -ENOMEM;
	err = append(nodes->array,
		     json_pack("{s:s, s:s, s:I, s:I, s:b}", "where", where, "uuid",
			       info->has_uuid ? uuid_text(info->uuid, uuid) : "", "weight",
			       (json_int_t)info->weight, "zone", (json_int_t)info->zone,
			       "witness", info->witness));
	free(where);
	return err;
}

/* The pool starts its volumes by itself, but it knows no paths of other disks. */
static bool has_local_disk(const json_t *nodes)
{
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
		if (*json_text(node, "where") == '/')
			return true;
	return false;
}

static int save_volume(const struct dst_volume_info *info, void *arg)
{
	json_t *params = json_object(), *nodes = json_array(), *json;
	bool managed = path_exists(textf(MANAGED "%s", info->name));
	struct collection *all = arg;
	char uuid[37];
	uint32_t i;
	int err;

	if (managed)
		warn("note: volume %s is not saved, because Pacemaker decides where it runs",
		     info->name);
	err = dst_node__for_each(all->ctx->dst, info->name, save_node,
				 &(struct collection){ all->ctx, nodes, all->paths, false });
	if (err || managed || is_fill_volume(info) ||
	    (info->ticket && !all->with_pooled && is_acquired(all->ctx, info->name) &&
	     !is_in_config("volumes", info->name)) ||
	    (!all->with_pooled && !has_local_disk(nodes) &&
	     pool_starts(all->ctx, uuid_text(info->uuid, uuid)))) {
		json_decref(params);
		json_decref(nodes);
		/* The volume was stopped after it was listed. */
		return err == -ENOENT ? 0 : err;
	}
	for (i = 0; i < info->nr_params; i++)
		json_object_set_new(params, info->params[i]->name,
				    json_integer((json_int_t)info->params[i]->value));
	json = json_pack("{s:s, s:s, s:s, s:o, s:o, s:b, s:b, s:b}", "name", info->name,
			 "uuid", uuid_text(info->uuid, uuid), "policy", info->policy, "params",
			 params, "nodes", nodes, "raw", info->raw, "read_only",
			 info->read_only, "shared", info->role == DST_ROLE_SHARED);
	if (!json)
		return -ENOMEM;
	/* The machines find out at boot which of them is the primary. */
	json_object_set_new(json, "attached", json_boolean(info->failover_ms));
	json_object_set_new(json, "prefer", json_boolean(info->prefer));
	if (info->client)
		json_object_set_new(json, "client", json_true());
	json_object_set_new(json, "key", json_string(info->key));
	json_object_set_new(json, "connections", json_integer(info->connections));
	/* Other volumes have their settings on their nodes. */
	if (info->raw) {
		json_object_set_new(json, "no_wait", json_boolean(info->no_wait));
		json_object_set_new(json, "data_digest", json_boolean(info->data_digest));
		json_object_set_new(json, "scan_contents", json_boolean(info->scan_contents));
		json_object_set_new(json, "io_timeout_ms", json_integer(info->io_timeout_ms));
	}
	return append(all->array, json);
}

/* Returns the configuration, or NULL after an error. */
static json_t *collect(const struct context *ctx)
{
	const json_t *paths = kept(stable_paths());
	struct collection policies = { ctx, json_array(), paths, false };
	struct collection exports = { ctx, json_array(), paths, false };
	struct collection volumes = { ctx, json_array(), paths, false };
	json_t *all = json_pack("{s:i, s:o, s:o, s:o}", "version", CONFIG_VERSION, "policies",
				policies.array, "exports", exports.array, "volumes",
				volumes.array);

	if (!dst_policy__for_each(ctx->dst, NULL, save_policy, &policies) &&
	    !dst_export__for_each(ctx->dst, NULL, save_export, &exports) &&
	    !dst_volume__for_each(ctx->dst, NULL, save_volume, &volumes))
		return all;
	json_decref(all);
	return NULL;
}

/*
 * Returns where the node was according to the former file, or "". The node of a raw volume has no
 * uuid, but its index never changes.
 */
static const char *former_place(const json_t *former, const char *uuid, size_t index)
{
	const json_t *nodes = json_object_get(former, "nodes"), *node;
	size_t i;

	for (i = 0; i < json_array_size(nodes); i++) {
		node = json_array_get(nodes, i);
		if (*uuid ? !strcmp(json_text(node, "uuid"), uuid) : i == index)
			return json_text(node, "where");
	}
	return "";
}

/*
 * If the device is missing, keeps its path from the former file. The current path may belong to
 * another disk after a reboot.
 */
static void keep_place(json_t *json, const char *key, const char *former)
{
	const char *where = json_text(json, key);

	if (*former && (!*where || (is_device_path(where) && !path_exists(where))))
		json_object_set_new(json, key, json_string(former));
}

/*
 * Keeps the paths of missing devices from the former file. A node that was not given to assemble is
 * still part of its volume, but only the former file has its path. With this path the node comes
 * back at the next boot.
 */
static void keep_places(const json_t *all, const json_t *before)
{
	json_t *volumes = index_entries(json_object_get(before, "volumes"));
	json_t *exports = index_entries(json_object_get(before, "exports"));
	const json_t *former;
	json_t *json, *node;
	size_t i, j;

	json_array_foreach(json_object_get(all, "exports"), i, json)
		keep_place(json, "device", json_text(find_entry(exports, "name", json), "device"));
	json_array_foreach(json_object_get(all, "volumes"), i, json) {
		former = find_entry(volumes, "uuid", json);
		json_array_foreach(json_object_get(json, "nodes"), j, node)
			keep_place(node, "where", former_place(former, json_text(node, "uuid"), j));
	}
	json_decref(volumes);
	json_decref(exports);
}

/* Warns about each object that the former file has and the new one lacks. Returns their number. */
static size_t warn_dropped(const json_t *all, const json_t *before, const char *path,
			   const char *kept)
{
	static const char *const kinds[][2] = {
		{ "policies", "policy" }, { "exports", "export" }, { "volumes", "volume" }, { 0 },
	};
	const json_t *former;
	size_t i, j, nr = 0;
	json_t *index;

	for (i = 0; kinds[i][0]; i++) {
		index = index_entries(json_object_get(all, kinds[i][0]));
		json_array_foreach(json_object_get(before, kinds[i][0]), j, former) {
			if (has_entry(index, former))
				continue;
			warn("warning: %s %s is not running and is left out of %s. Old file: %s",
			     kinds[i][1], json_text(former, "name"), path, kept);
			nr++;
		}
		json_decref(index);
	}
	return nr;
}

/*
 * Keeps the former file as PATH.old if it has objects that the new one lacks, or if it has an
 * error. Otherwise a save would lose a volume that did not start. Only the last such file is kept.
 */
static int keep_former(const json_t *all, const json_t *before, const char *path)
{
	const char *why = config_check(before);
	char *kept = NULL;
	int err = 0;

	if (asprintf(&kept, "%s.old", path) < 0) {
		kept = NULL;
		err = -1;
	} else if (why) {
		warn("warning: %s had an error, and is kept as %s: %s", path, kept, why);
	}
	if (!err && (warn_dropped(all, before, path, kept) || why)) {
		unlink(kept);
		/* With a hard link, @path exists at any time. Some file systems have no links. */
		err = link(path, kept) && rename(path, kept);
	}
	free(kept);
	return err;
}

/*
 * Writes the file atomically: after a crash it has either the old content or the new one. With
 * @is_config, the former file is a configuration, and what it has is not lost.
 */
static int replace_file(const json_t *all, const char *path, bool is_config)
{
	char *copy, *folder, *new = NULL;
	struct file_error error;
	json_t *before;
	FILE *file = NULL;
	int fd = -1, err = -1;
	struct stat st = { 0 };

	if (!stat(path, &st) && !S_ISREG(st.st_mode))
		return refuse("%s is not a regular file. Use '-' for the standard output", path);
	before = read_json(path, &error);
	if (must_keep(&error))
		return refuse("%s. Correct the file, or move it away, and repeat the command",
			      error.text);
	if (is_config)
		keep_places(all, before);
	copy = strdup(path);
	folder = copy ? dirname(copy) : NULL;
	if (folder && !strcmp(path, CONFIG_FILE))
		mkdir(folder, 0755);
	if (folder && asprintf(&new, "%s.XXXXXX", path) >= 0)
		fd = mkostemp(new, O_CLOEXEC);
	if (fd >= 0)
		file = fdopen(fd, "w");
	if (file) {
		err = json_dumpf(all, file, JSON_INDENT(2)) || fputc('\n', file) == EOF ||
		      fflush(file) || fchmod(fd, 0644) || fsync(fd);
		err |= fclose(file);
		if (!err && is_config && before)
			err = keep_former(all, before, path);
		if (!err)
			err = rename(new, path) || sync_folder(folder);
	}
	if (err)
		refuse("can't write %s: %s", path, strerror(errno));
	if (err && fd >= 0)
		unlink(new);
	json_decref(before);
	free(new);
	free(copy);
	return err ? EXIT_REFUSED : 0;
}

/* Replaces a file of policies, exports and volumes. Returns an exit status. */
int write_config(const json_t *all, const char *path)
{
	return replace_file(all, path, true);
}

/* Replaces any other file with JSON. Returns an exit status. */
int write_json(const json_t *json, const char *path)
{
	return replace_file(json, path, false);
}

/* Returns the node of a saved volume that was saved as a local disk, and is now at @where. */
static json_t *moved_node(const struct context *ctx, const json_t *volume, const char *where)
{
	json_t *saved = json_object_get(volume, "nodes"), *now = json_array(), *node = NULL;
	struct collection nodes = { ctx, now, NULL, false };

	if (has_local_disk(saved) &&
	    !dst_node__for_each(ctx->dst, json_text(volume, "name"), save_node, &nodes))
		node = json_find(now, "where", where);
	if (node)
		node = json_find(saved, "uuid", json_text(node, "uuid"));
	json_decref(now);
	return *json_text(node, "where") == '/' ? node : NULL;
}

static int save_one_export(const struct context *ctx, json_t *config, const char *name)
{
	struct collection exports = {
		ctx, json_object_get(config, "exports"), kept(stable_paths()), false,
	};
	size_t i = json_array_size(exports.array);

	while (i--)
		if (json_is(json_array_get(exports.array, i), "name", name))
			json_array_remove(exports.array, i);
	if (dst_export__for_each(ctx->dst, name, save_export, &exports) ||
	    write_config(config, CONFIG_FILE))
		return refuse("the export is added, but not saved. Run 'dstctl config save'");
	return 0;
}

/*
 * Saves a new export if it has taken over a local disk of a saved volume. That volume may get
 * failover next, and then could not start from the path of the disk. Returns an exit status.
 */
int save_exported_node(const struct context *ctx, const char *export)
{
	int status = 0, lock = lock_file("config", true);
	char where[DST_EXPORT_NAME_MAX + sizeof("export:")];
	json_t *config, *volume, *node;
	size_t i;

	config = load_json(CONFIG_FILE);
	snprintf(where, sizeof(where), "export:%s", export);
	json_array_foreach(json_object_get(config, "volumes"), i, volume) {
		node = moved_node(ctx, volume, where);
		if (!node)
			continue;
		json_object_set_new(node, "where", json_string(where));
		status = save_one_export(ctx, config, export);
	}
	json_decref(config);
	if (lock >= 0)
		close(lock);
	return status;
}

static int save_one_volume(const struct context *ctx, json_t *config)
{
	const char *name = ctx->args[0], *next = ctx->args[1];
	struct collection volumes = {
		ctx, json_object_get(config, "volumes"), kept(stable_paths()), next,
	};
	const json_t *before = kept(json_deep_copy(config));
	size_t i = json_array_size(volumes.array);
	json_t *nodes;
	int err;

	while (i--)
		if (json_is(json_array_get(volumes.array, i), "name", name))
			json_array_remove(volumes.array, i);
	err = dst_volume__for_each(ctx->dst, name, save_volume, &volumes);
	if (err && err != -ENOENT)
		return refused(ctx);
	nodes = json_object_get(json_find(volumes.array, "name", name), "nodes");
	if (next && !json_find(nodes, "where", next))
		json_array_append_new(nodes, json_pack("{s:s, s:s}", "where", next, "uuid", ""));
	keep_places(config, before);
	return json_equal(config, before) ? 0 : write_json(config, CONFIG_FILE);
}

/*
 * Like "config save", for one volume. A second argument is a node that is about to replace another.
 * Then the volume is saved even if the pool starts it, because the copy in that pool may leave.
 */
int volume_save(struct context *ctx)
{
	int status, lock = lock_file("config", true);
	struct file_error error;
	json_t *config = read_json(CONFIG_FILE, &error);

	if (error.fault == FILE_MISSING)
		config = json_pack("{s:i, s:[], s:[], s:[]}", "version", CONFIG_VERSION, "policies",
				   "exports", "volumes");
	if (!config)
		status = refuse("%s. Correct the file, and repeat the command", error.text);
	else if (config_check_frame(config))
		status = refuse(CONFIG_FILE ": %s", config_check_frame(config));
	else
		status = save_one_volume(ctx, config);
	json_decref(config);
	if (lock >= 0)
		close(lock);
	if (!status && ctx->json)
		return print_json(json_pack("{s:s}", "saved", CONFIG_FILE));
	return status;
}

int config_save(struct context *ctx)
{
	const char *path = ctx->nargs ? ctx->args[0] : CONFIG_FILE;
	const json_t *pools = kept(pool_paths());
	struct file_error error;
	json_t *all;
	int status;
	size_t i;

	/* Without its file, the exports and volumes of a pool would be saved too. */
	for (i = 0; word_at(pools, i); i++) {
		kept(read_json(word_at(pools, i), &error));
		if (error.fault && error.fault != FILE_MISSING)
			return refuse("%s. First repair it: see 'dstctl status'", error.text);
	}
	if (!strcmp(path, CONFIG_FILE) && claim_config())
		return EXIT_REFUSED;
	all = collect(ctx);
	if (!all)
		return refused(ctx);
	if (!strcmp(path, "-"))
		return print_json(all);
	status = write_config(all, path);
	json_decref(all);
	if (!status)
		note_current_disks(ctx, NULL);
	if (!status && ctx->json)
		return print_json(json_pack("{s:s}", "saved", path));
	return status;
}
