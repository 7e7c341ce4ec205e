// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy rename: gives a volume another name on this machine. Its logical volumes and its
 * export keep their names, because the superblocks on other machines have those.
 */
#include <errno.h>

#include "cmd/pooled.h"

static int rename_lv(const struct context *ctx, const struct pool *pool, const json_t *lv)
{
	json_t *tags = kept(json_pack("{s:s, s:s, s:s*}", "volume", ctx->args[0], "first_name",
				      first_name(lv), VOLUME_SERIAL, option(ctx, "serial")));

	if (!json_is(lv, "volume", ctx->args[0]))
		json_object_set(tags, "former_name", json_object_get(lv, "volume"));
	return set_tags(pool, lv, tags);
}

static int check_lvs(const struct context *ctx, const json_t *lvs)
{
	const char *uuid = option(ctx, "uuid"), *name = ctx->args[0];
	const json_t *lv;
	size_t i;

	json_array_foreach(lvs, i, lv) {
		if (json_is(lv, "uuid", uuid) && !json_is(lv, "owner", HOST_OWNER))
			return refuse("%s belongs to %s. Change it there", json_text(lv, "name"),
				      json_text(lv, "owner"));
		if (!json_is(lv, "uuid", uuid) && json_is(lv, "volume", name) &&
		    !json_object_get(lv, "snapshot"))
			return refuse_with(EEXIST, "volume %s exists. Choose another name", name);
	}
	return 0;
}

/* @old is the current name of the volume. */
static int check_users(const struct context *ctx, const char *old)
{
	const json_t *other = json_array_get(kept(running_status(ctx, ctx->args[0])), 0);

	if (other && !json_is(other, "uuid", option(ctx, "uuid")))
		return refuse_with(EEXIST, "volume %s exists. Choose another name", ctx->args[0]);
	if (*old && json_array_size(kept(services_of(old))))
		return refuse_with(EBUSY, "the services of volume %s use its name. First run %s",
				   old, textf("'dstctl volume services %s --remove'", old));
	return check_rename(ctx, old, ctx->args[0]);
}

static int rename_running(const struct context *ctx, const json_t *copy)
{
	const char *uuid = option(ctx, "uuid"), *name = ctx->args[0];
	const json_t *volume = json_find(kept(running_status(ctx, NULL)), "uuid", uuid);
	static const char *const keys[] = { "name", NULL };

	DST_OPTS(dst_volume_settings, settings, .name = name);
	if (!copy || json_is(copy, "volume", name))
		return 0;
	if (volume && dst_volume__set(ctx->dst, json_text(volume, "name"), &settings))
		return refused(ctx);
	return forget_services(json_text(copy, "volume")) || (volume && wait_for_link(name)) ||
	       update_saved("volumes", "uuid",
			    kept(json_pack("{s:s, s:s}", "uuid", uuid, "name", name)), keys);
}

int copy_rename(struct context *ctx)
{
	const char *uuid = option(ctx, "uuid");
	json_t *lvs = kept(json_array()), *lv, *copy;
	struct pool pool;
	size_t i;

	if (check_volume_name(ctx->args[0]) || pool_open(&pool, uuid))
		return EXIT_REFUSED;
	json_array_extend(lvs, pool.copies);
	json_array_extend(lvs, pool.snapshots);
	copy = json_find(pool.copies, "uuid", uuid);
	if (check_lvs(ctx, lvs))
		return EXIT_REFUSED;
	if (option(ctx, "dry-run"))
		return check_users(ctx, json_text(copy, "volume"));
	if (rename_running(ctx, copy))
		return EXIT_REFUSED;
	json_array_foreach(lvs, i, lv)
		if (json_is(lv, "uuid", uuid) && rename_lv(ctx, &pool, lv))
			return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "renamed", ctx->args[0])) : 0;
}
