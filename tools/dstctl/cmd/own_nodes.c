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
	struct dst_volume_spec *spec;
	size_t found;
};

static bool read_name(const char *path, void *name)
{
	struct dstb_super *super = malloc(sizeof(*super));
	bool valid = super && disk_read_super(path, super) == DSTB_DISK_VALID;

	if (valid)
		strcpy(name, super->name);
	free(super);
	return valid;
}

static int add_if_node(const struct dst_export_info *info, void *arg)
{
	char name[32] = "", where[DST_EXPORT_NAME_MAX + sizeof("export:")];
	struct search *search = arg;

	if (info->read_only || !probe_with_timeout(info->device, read_name, name, sizeof(name)) ||
	    strcmp(name, search->volume))
		return 0;
	search->found++;
	snprintf(where, sizeof(where), "export:%s", info->name);
	return dst_volume_spec__add_node(search->spec, where, NULL);
}

/* Adds the exports of this machine that are nodes of @volume, and counts them in @found. */
int add_own_exports(const struct context *ctx, const char *volume, struct dst_volume_spec *spec,
		    size_t *found)
{
	struct search search = { volume, spec, 0 };

	if (dst_export__for_each(ctx->dst, NULL, add_if_node, &search))
		return refused(ctx);
	*found = search.found;
	return 0;
}

static int refuse_if_held(const struct dst_export_info *info, void *path)
{
	if (info->read_only || info->shared || !same_device(info->device, path))
		return 0;
	return refuse_with(EBUSY, "%s is busy: it is exported. Give it as export:%s",
			   (const char *)path, info->name);
}

/* An export holds its disk, so a volume can't open that, too. Returns an exit status. */
int check_not_exported(const struct context *ctx, const char *node)
{
	/* If the exports can't be listed, the command itself reports the reason. */
	if (*node != '/' || dst_export__for_each(ctx->dst, NULL, refuse_if_held, (void *)node) <= 0)
		return 0;
	return EXIT_REFUSED;
}
