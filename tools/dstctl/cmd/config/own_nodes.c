// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the nodes of a volume on this machine, so that its name is enough for a command.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

struct search {
	const char *volume;
	json_t *found;
};

struct identity {
	char volume[32];
	char export[DST_EXPORT_NAME_MAX + 1];
};

static bool read_identity(const char *path, void *arg)
{
	struct dstb_super *super = malloc(sizeof(*super));
	bool valid = super && dstb_disk_has_head(disk_read_super(path, super));
	struct identity *disk = arg;

	if (valid) {
		strcpy(disk->volume, super->name);
		strcpy(disk->export, super->nodes[super->index].location.export);
	}
	free(super);
	return valid;
}

static bool has_node_of(const char *device, const char *volume, struct identity *disk)
{
	return !disk_is_opaque(device) &&
	       probe_with_timeout(device, read_identity, disk, sizeof(*disk)) &&
	       !strcmp(disk->volume, volume);
}

/* Returns true if a saved export is a node of @volume, and not a snapshot of one. */
bool is_original_node(const json_t *export, const char *volume)
{
	struct identity disk = { "", "" };

	return !json_flag(export, "read_only") &&
	       has_node_of(json_text(export, "device"), volume, &disk) &&
	       json_is(export, "name", disk.export);
}

static int add_if_node(const struct dst_export_info *info, void *arg)
{
	struct search *search = arg;
	struct identity disk = { "", "" };

	if (!info->read_only && has_node_of(info->device, search->volume, &disk))
		json_array_append_new(search->found, json_sprintf("export:%s", info->name));
	return 0;
}

/* Adds the exports of this machine that are nodes of @volume, and counts them in @found. */
int add_own_exports(const struct context *ctx, const char *volume, struct dst_volume_spec *spec,
		    size_t *found)
{
	json_t *exports = json_array(), *where;
	int err = dst_export__for_each(ctx->dst, NULL, add_if_node,
				       &(struct search){ volume, exports });
	size_t i;

	*found = json_array_size(exports);
	json_array_foreach(exports, i, where)
		err = err ? err : dst_volume_spec__add_node(spec, json_string_value(where), NULL);
	json_decref(exports);
	return err ? refused(ctx) : 0;
}

static int refuse_if_held(const struct dst_export_info *info, void *path)
{
	if (info->read_only || info->shared || !same_device(info->device, path))
		return 0;
	return refuse_with(EBUSY, "%s is busy: it is exported. Give it as export:%s",
			   (const char *)path, info->name);
}

/* Refuses an exported disk, which the export has open exclusively. Returns an exit status. */
int check_not_exported(const struct context *ctx, const char *node)
{
	/* If the exports can't be listed, the command itself reports the reason. */
	if (*node != '/' || dst_export__for_each(ctx->dst, NULL, refuse_if_held, (void *)node) <= 0)
		return 0;
	return EXIT_REFUSED;
}
