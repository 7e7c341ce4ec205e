// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node clone: makes the snapshot of a node a node of a new volume. This works without the
 * kernel module.
 */
#include "cmd/pooled.h"

static bool names_disk(const json_t *array, const char *key, const char *path)
{
	const json_t *entry;
	size_t i;

	json_array_foreach(array, i, entry)
		if (same_device(json_text(entry, key), path))
			return true;
	return false;
}

/* After a crash in a quiesce, a real disk looks like a snapshot. So check the configuration. */
static bool starts_at_boot(const char *path)
{
	const json_t *config = kept(load_json(CONFIG_FILE)), *volume;
	size_t i;

	json_array_foreach(json_object_get(config, "volumes"), i, volume)
		if (names_disk(json_object_get(volume, "nodes"), "where", path))
			return true;
	return names_disk(json_object_get(config, "exports"), "device", path) ||
	       names_disk(all_copies(), "device", path);
}

int node_clone(struct context *ctx)
{
	const struct clone_request request = {
		.name = option(ctx, "name"), .uuid = option(ctx, "uuid"),
		.nodes = option(ctx, "nodes"), .force = option(ctx, "force"),
	};
	const char *path = ctx->args[0];
	static struct dstb_super super;
	struct file_error error;

	if (check_answers(path))
		return EXIT_REFUSED;
	kept(read_json(CONFIG_FILE, &error));
	if (!request.force && must_keep(&error))
		return refuse("%s. Correct the file: it tells whether '%s' is a real node",
			      error.text, path);
	if (!request.force && !disk_is_busy(path) && starts_at_boot(path))
		return refuse("'%s' starts at boot, so it seems to be a real node. %s", path,
			      "Its volume would LOSE that copy. If it is a snapshot, add --force");
	if (disk_clone(path, &request))
		return EXIT_REFUSED;
	if (disk_read_super(path, &super) != DSTB_DISK_VALID)
		return refuse("can't read the new superblock of '%s'", path);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:i, s:s, s:o}", "cloned", path, "node",
					    (int)dstb_super_number(&super), "volume", super.name,
					    "volume_uuid", uuid_json(super.volume)));
	printf("%s is node %u of volume %s. To start it: dstctl volume assemble %s %s%s\n", path,
	       dstb_super_number(&super), super.name, super.name, path,
	       super.label.record.nr > 1 ? " OTHER-NODE..." : "");
	return 0;
}
