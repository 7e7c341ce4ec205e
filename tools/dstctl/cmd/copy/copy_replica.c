// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy describe, expect, fill, adopt and abandon: the steps that give a snapshot one more
 * copy. Each can be repeated. docs/dev/pool-steps.md has their order.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/pooled.h"
#include "disk/update.h"

#define RELEASE_MS	15000
#define FILL_SECONDS	10

/* Unlike other steps, these also take the tags that identify a snapshot. */
static json_t *given_tags(const struct context *ctx)
{
	const json_t *given = option_words(ctx, "tag"), *parts;
	json_t *tags = kept(json_object());
	size_t i;

	for (i = 0; word_at(given, i); i++) {
		parts = split(word_at(given, i), "=");
		if (json_array_size(parts) != 2) {
			usage_error(ctx, "--tag: '%s' is not KEY=VALUE", word_at(given, i));
			return NULL;
		}
		json_object_set(tags, word_at(parts, 0), json_array_get(parts, 1));
	}
	if (!strcmp(snapshot_name(tags), ctx->args[0]))
		return tags;
	usage_error(ctx, "the tags volume, uuid and id must be those of %s", ctx->args[0]);
	return NULL;
}

static int make_replica(const struct context *ctx, struct pool *pool, uint64_t size, json_t *tags)
{
	const char *name = option(ctx, "base");
	const json_t *base = NULL;

	if (name) {
		base = json_find(pool->copies, "name", name) ?: ready_snapshot(pool, name);
		if (!base)
			return EXIT_REFUSED;
		json_object_set_new(tags, "base", json_string(name));
		json_object_set(tags, "damaged", json_object_get(base, "damaged"));
	}
	pool_json(pool);
	return replica_create(pool, base, size, tags) || reread_pool(pool);
}

int copy_expect(struct context *ctx)
{
	json_t *tags = given_tags(ctx), *replica;
	struct saved export = { 0 };
	uint64_t size = 0;
	struct pool pool;
	const char *key;

	if (!tags || !option_size(ctx, "size", &size))
		return EXIT_USAGE;
	if (open_for_copy(option(ctx, "base") ?: ctx->args[0], tags, &pool) ||
	    choose_key(ctx, &pool, "", tags))
		return EXIT_REFUSED;
	if (!json_find(pool.replicas, "name", ctx->args[0]) && make_replica(ctx, &pool, size, tags))
		return EXIT_REFUSED;
	replica = json_find(pool.replicas, "name", ctx->args[0]);
	if (!json_is(replica, "state", "new"))
		return refuse_with(EALREADY, "the replica %s is complete. %s", ctx->args[0],
				   "'dstctl copy adopt' makes it a snapshot");
	if (replica_open(&pool, replica, size, tags))
		return EXIT_REFUSED;
	key = json_text(tags, "key");
	export.name = replica_export(ctx->args[0]);
	export.json = export_of_copy(&pool, export.name, key);
	json_object_set_new((json_t *)export.json, "device",
			    json_string(replica_device(&pool, replica)));
	if (start_export(ctx, &export))
		return refused(ctx);
	return print_json(json_pack("{s:s, s:o, s:o, s:s}", "address",
				    copy_address(pool.config, export.name, key), "room",
				    number_json(lvm_number(tags, "room")), "chunk_size",
				    number_json(lvm_number(pool.thin, "chunk_size")), "damaged",
				    *json_text(replica, "damaged") ? json_text(replica, "damaged") :
								     "no"));
}

/* ---- on the machine that has the snapshot ---- */

int copy_describe(struct context *ctx)
{
	struct pool pool;
	const json_t *lv = pool_open(&pool, ctx->args[0]) ? NULL :
							    ready_snapshot(&pool, ctx->args[0]);

	return !lv || print_json(json_pack("{s:o, s:O}", "size",
					   number_json(json_number(lv, "size")), "tags",
					   portable_tags(lv)));
}

/* An earlier step may have been killed, and have left this volume. */
static int attach(const struct context *ctx, const char *name)
{
	DST_OPTS(dst_volume_opts, opts, .raw = true, .no_wait = true);
	DST_OPTS(dst_volume_stop_opts, stop, .force = true);
	struct dst_volume_spec *spec;
	int err;

	dst_volume__stop(ctx->dst, name, &stop);
	if (dst_volume_spec__new(ctx->dst, name, NULL, &opts, &spec))
		return refused(ctx);
	err = dst_volume_spec__add_node(spec, ctx->args[1], NULL) ?:
	      dst_volume__create(ctx->dst, spec);
	dst_volume_spec__free(spec);
	return err ? refused(ctx) : 0;
}

/* Adds what the step has found to the snapshot's tag, and returns that; NULL after an error. */
static const char *note_damage(const struct pool *pool, struct fill *fill)
{
	bool found = fill->damage.nr || fill->is_broken;
	const char *text;

	parse_damage(json_text(fill->snapshot, "damaged"), &fill->damage);
	text = fill->is_broken ? "all" : damage_text(&fill->damage);
	if (found && fill->snapshot &&
	    set_tags(pool, fill->snapshot, kept(json_pack("{s:s}", "damaged", text))))
		return NULL;
	return text;
}

static bool take_fill(const struct context *ctx, struct fill *fill)
{
	uint64_t chunk = UPDATE_CHUNK, seconds = FILL_SECONDS;

	if (!option_number(ctx, "from", 0, INT64_MAX, &fill->position) ||
	    !option_number(ctx, "room", 0, INT64_MAX, &fill->room) ||
	    !option_number(ctx, "chunk-size", UPDATE_CHUNK, 1U << 30, &chunk) ||
	    !option_number(ctx, "for", 1, 3600, &seconds))
		return false;
	if (fill->position % (UPDATE_CHUNK >> 9)) {
		usage_error(ctx, "--from must be a \"filled\" that this step has printed");
		return false;
	}
	fill->spread = chunk / UPDATE_CHUNK;
	fill->ms = (int64_t)seconds * 1000;
	parse_damage(option(ctx, "damaged") ?: "", &fill->doubts);
	return true;
}

int copy_fill(struct context *ctx)
{
	DST_OPTS(dst_volume_stop_opts, stop, .force = true);
	static struct fill fill;
	const char *name, *damage, *export = strrchr(ctx->args[1], '/');
	struct pool pool;
	int status;

	if (!take_fill(ctx, &fill))
		return EXIT_USAGE;
	if (!export || !strstr(ctx->args[1], "://") ||
	    strcmp(word_at(split(export, "/?"), 0) ?: "", replica_export(ctx->args[0])))
		return refuse("%s is no replica of %s. 'dstctl copy expect' prints the address",
			      ctx->args[1], ctx->args[0]);
	name = textf(FILL_VOLUME "%08x", crc32c(0, ctx->args[1], strlen(ctx->args[1])));
	if (attach(ctx, name))
		return EXIT_REFUSED;
	if (!pool_open(&pool, ctx->args[0])) {
		fill.snapshot = ready_snapshot(&pool, ctx->args[0]);
		fill.base = json_find(pool.snapshots, "name", option(ctx, "base") ?: "");
	}
	status = !fill.snapshot ||
		 fill_replica(&pool,
			      volume_device(json_array_get(kept(running_status(ctx, name)), 0)),
			      &fill);
	dst_volume__stop(ctx->dst, name, &stop);
	damage = note_damage(&pool, &fill);
	if (!damage || status)
		return EXIT_REFUSED;
	return print_json(json_pack("{s:b, s:o, s:o, s:o, s:o, s:s}", "complete", fill.is_complete,
				    "filled", number_json(fill.position), "done",
				    number_json(fill.done), "total", number_json(fill.total),
				    "written", number_json(fill.written), "damaged", damage));
}

/* ---- the end ---- */

struct release {
	const struct context *ctx;
	const char *export;
};

static int is_released(void *arg)
{
	const struct release *r = arg;
	int err = dst_export__remove(r->ctx->dst, r->export);

	return !err || err == -ENOENT;
}

/* Ends the export of the first argument's replica, and returns that; NULL after an error. */
static const json_t *close_replica(const struct context *ctx, struct pool *pool)
{
	struct release release = { .ctx = ctx };
	const json_t *replica;

	if (pool_open(pool, ctx->args[0]))
		return NULL;
	replica = json_find(pool->replicas, "name", ctx->args[0]);
	if (!replica) {
		refuse_with(ENOENT, "the pool has no replica %s", ctx->args[0]);
		return NULL;
	}
	release.export = replica_export(ctx->args[0]);
	/* The session of a machine that has died in mid-write would hold the export for long. */
	if (!is_released(&release))
		dst_export__suspend(ctx->dst, release.export);
	if (wait_until(ctx, now_ms() + RELEASE_MS, is_released, &release) > 0)
		return replica;
	refused(ctx);
	return NULL;
}

int copy_adopt(struct context *ctx)
{
	json_t *tags = given_tags(ctx);
	const json_t *replica;
	struct pool pool;

	if (!tags)
		return EXIT_USAGE;
	replica = close_replica(ctx, &pool);
	return !replica || replica_accept(&pool, replica, tags) ||
	       print_json(json_pack("{s:s}", "adopted", ctx->args[0]));
}

int copy_abandon(struct context *ctx)
{
	struct pool pool;
	const json_t *replica = close_replica(ctx, &pool);

	return !replica || replica_remove(&pool, replica) ||
	       print_json(json_pack("{s:s}", "abandoned", ctx->args[0]));
}
