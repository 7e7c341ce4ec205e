// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl export probe: tells udev that other machines write to a disk. At boot, udev sees the disk
 * before its export runs and before its links exist. So udev passes all future paths of the disk.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/config/config.h"

/* Returns true for a link that udev can only make if it probes the contents of the disk. */
static bool depends_on_contents(const char *path)
{
	return strstr(path, "/by-uuid/") || strstr(path, "/by-label/") ||
	       strstr(path, "/by-id/lvm-pv-");
}

static bool writes_to_disk(const struct context *ctx, const json_t *export)
{
	const char *device = json_text(export, "device");
	int i;

	if (json_flag(export, "read_only") || depends_on_contents(device))
		return false;
	for (i = 0; i < ctx->nargs; i++)
		if (!strcmp(device, ctx->args[i]))
			return true;
	return same_device(device, ctx->args[0]);
}

static int add_running(const struct dst_export_info *info, void *exports)
{
	return json_array_append_new(exports, export_fields(info));
}

static int print_first(const struct context *ctx, const json_t *exports)
{
	const json_t *export;
	size_t i;

	json_array_foreach(exports, i, export) {
		if (!writes_to_disk(ctx, export))
			continue;
		if (ctx->json)
			return print_json(json_pack("{s:s}", "export", json_text(export, "name")));
		printf("DST_EXPORT=%s\n", json_text(export, "name"));
		return 0;
	}
	return refuse("no export writes to '%s'", ctx->args[0]);
}

int export_probe(struct context *ctx)
{
	json_t *config = load_json(CONFIG_FILE), *exports = json_array();
	int status;

	if (module_is_loaded())
		dst_export__for_each(ctx->dst, NULL, add_running, exports);
	json_array_extend(exports, json_object_get(config, "exports"));
	status = print_first(ctx, exports);
	json_decref(exports);
	json_decref(config);
	return status;
}
