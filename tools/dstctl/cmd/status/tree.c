// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl tree: collects volumes and exports as JSON, then prints them as JSON or as text.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "cmd/cmd.h"

struct tree {
	const struct context *ctx;
	json_t *volumes;
	json_t *exports;	/* exports of other devices than volumes */
};

/* Skips an object that was stopped or removed after it was listed. Returns other errors. */
static int skip_if_gone(int err, json_t *object, json_t *parts)
{
	json_decref(object);
	json_decref(parts);
	return err == -ENOENT ? 0 : err;
}

static int tree_volume(const struct dst_volume_info *info, void *arg)
{
	struct tree *tree = arg;
	json_t *volume = volume_json(info), *nodes = json_array();
	int err = dst_node__for_each(tree->ctx->dst, info->name, append_node_json, nodes);

	if (err)
		return skip_if_gone(err, volume, nodes);
	json_object_set_new(volume, "nodes", nodes);
	json_object_set_new(volume, "exports", json_array());
	json_array_append_new(tree->volumes, volume);
	return 0;
}

/* Returns the volume that an export offers, or NULL. */
static json_t *volume_under(const json_t *volumes, const char *device)
{
	json_t *volume;
	struct stat st;
	int maj, min;
	size_t i;

	if (stat(device, &st) || !S_ISBLK(st.st_mode))
		return NULL;
	for (i = 0; i < json_array_size(volumes); i++) {
		volume = json_array_get(volumes, i);
		if (!json_unpack(volume, "{s:i, s:i}", "major", &maj, "minor", &min) &&
		    (unsigned int)maj == major(st.st_rdev) &&
		    (unsigned int)min == minor(st.st_rdev))
			return volume;
	}
	return NULL;
}

/* Takes ownership of @exports. */
static void add_exports(struct tree *tree, json_t *exports)
{
	json_t *export, *volume;
	size_t i;

	for (i = 0; (export = json_array_get(exports, i)); i++) {
		volume = json_is(export, "target", "kernel") ?
			 volume_under(tree->volumes, json_text(export, "device")) : NULL;
		json_array_append(volume ? json_object_get(volume, "exports") : tree->exports,
				  export);
	}
	json_decref(exports);
}

static const char *branch_of(bool last)
{
	return last ? "└─" : "├─";
}

static void print_export(const json_t *export, const char *branch, const char *below)
{
	const json_t *sessions = json_object_get(export, "sessions"),
		     *listen = json_object_get(export, "listen"), *session;
	size_t i, nr = json_array_size(sessions);

	printf("%sexport %s of %s on", branch, json_text(export, "name"),
	       json_text(export, "device"));
	for (i = 0; i < json_array_size(listen); i++)
		printf(" %s", json_string_value(json_array_get(listen, i)));
	putchar('\n');
	for (i = 0; i < nr; i++) {
		session = json_array_get(sessions, i);
		printf("%s%s session %s: volume %s, %s, %ju connections, %s\n", below,
		       branch_of(i + 1 == nr), json_text(session, "id"),
		       json_text(session, "volume"), json_text(session, "role"),
		       (uintmax_t)json_number(session, "connections"), json_text(session, "peer"));
	}
}

static void print_volume(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"),
		     *exports = json_object_get(volume, "exports"), *node;
	size_t i, nr_nodes = json_array_size(nodes), nr_exports = json_array_size(exports);
	const char *where;
	char size[32];
	bool last;

	printf("volume %s, %s, %s, %s%s\n", json_text(volume, "name"),
	       json_text(volume, "state"), size_text(json_number(volume, "size"), size),
	       json_flag(volume, "raw") ? "" : "policy ", kind_of(volume));
	for (i = 0; i < nr_nodes; i++) {
		node = json_array_get(nodes, i);
		where = *json_text(node, "where") ? json_text(node, "where") : "not given";
		printf("%s node %ju %s, %s%s%s%s\n", branch_of(i + 1 == nr_nodes && !nr_exports),
		       (uintmax_t)json_number(node, "index"), where, json_text(node, "state"),
		       json_flag(node, "leaving") ? ", leaving" : "",
		       *json_text(node, "reason") ? ": " : "", json_text(node, "reason"));
	}
	for (i = 0; i < nr_exports; i++) {
		last = i + 1 == nr_exports;
		print_export(json_array_get(exports, i), last ? "└─ " : "├─ ",
			     last ? "   " : "│  ");
	}
}

int show_tree(struct context *ctx)
{
	struct tree tree = { .ctx = ctx, .volumes = json_array(), .exports = json_array() };
	json_t *all = json_pack("{s:o, s:o}", "volumes", tree.volumes, "exports", tree.exports);
	json_t *exports = all_exports(ctx, NULL, false);
	size_t i;

	if (!exports ||
	    (module_is_loaded() && dst_volume__for_each(ctx->dst, NULL, tree_volume, &tree))) {
		json_decref(exports);
		json_decref(all);
		return refused(ctx);
	}
	add_exports(&tree, exports);
	if (ctx->json)
		return print_json(all);
	for (i = 0; i < json_array_size(tree.volumes); i++)
		print_volume(json_array_get(tree.volumes, i));
	for (i = 0; i < json_array_size(tree.exports); i++)
		print_export(json_array_get(tree.exports, i), "", "");
	json_decref(all);
	return 0;
}
