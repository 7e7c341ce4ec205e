// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy ...: the steps that change one copy in the pool of this machine. Each can be
 * repeated.
 */
#include <errno.h>
#include <string.h>

#include "cmd/pooled.h"

static int done(const struct context *ctx, const char *what, const char *name)
{
	return ctx->json ? print_json(json_pack("{s:s}", what, name)) : 0;
}

/* Returns the copy of the first argument, or NULL after an error. */
static const json_t *open_copy(const struct context *ctx, struct pool *pool)
{
	const json_t *copy;

	if (pool_open(pool))
		return NULL;
	copy = json_find(pool->copies, "name", ctx->args[0]);
	if (!copy)
		refuse_with(ENOENT, "the pool has no copy %s. See 'dstctl pool show'",
			    ctx->args[0]);
	return copy;
}

/* Adds each --tag to the object @tags. Returns false after an error. */
static bool take_tags(const struct context *ctx, json_t *tags)
{
	const json_t *fixed = split("volume uuid name device size active export", " ");
	const json_t *given = option_words(ctx, "tag"), *parts;
	size_t i;

	for (i = 0; i < json_array_size(given); i++) {
		parts = split(word_at(given, i), "=");
		if (json_array_size(parts) != 2 || has_word(fixed, word_at(parts, 0))) {
			usage_error(ctx, "--tag: '%s' is not KEY=VALUE, or can't be set",
				    word_at(given, i));
			return false;
		}
		json_object_set(tags, word_at(parts, 0), json_array_get(parts, 1));
	}
	return true;
}

/* Returns LVM's options that give @tags to @copy, which is NULL if it is new. */
static json_t *tag_options(const json_t *copy, json_t *tags)
{
	json_t *options = kept(json_array()), *value;
	const char *key, *old, *new;

	json_object_foreach(tags, key, value) {
		old = json_text(copy, key);
		new = json_text(tags, key);
		if (!strcmp(old, new))
			continue;
		if (*old)
			json_array_extend(options, WORDS("--deltag", textf("dst.%s=%s", key, old)));
		json_array_extend(options, WORDS("--addtag", textf("dst.%s=%s", key, new)));
	}
	return options;
}

static int grow_lv(const struct pool *pool, const json_t *copy, uint64_t size)
{
	if (size <= json_number(copy, "size"))
		return 0;
	return check_room(pool_json(pool), "this machine", size - json_number(copy, "size")) ||
	       lvm(pool, WORDS("lvextend", "-L", textf("%jub", (uintmax_t)size),
			       pool_lv(pool, json_text(copy, "name"))));
}

static int make_lv(const struct pool *pool, const char *name, uint64_t size, json_t *tags)
{
	const json_t *copy = json_find(pool->copies, "name", name);
	json_t *command = WORDS("lvcreate", "--thinpool", pool_name(pool), "--name",
				pool_lv(pool, name), "-V", textf("%jub", (uintmax_t)size));

	json_array_extend(command, tag_options(NULL, tags));
	if (!copy)
		return check_room(pool_json(pool), "this machine", size) || lvm(pool, command);
	if (!json_is(copy, "uuid", json_text(tags, "uuid")) ||
	    !json_is(copy, "role", json_text(tags, "role")) || json_is(copy, "state", "deleting"))
		return refuse_with(EEXIST, "the pool has another copy %s. See 'dstctl pool show'",
				   name);
	if (!json_flag(copy, "active") && lvm(pool, WORDS("lvchange", "-ay", pool_lv(pool, name))))
		return EXIT_REFUSED;
	return grow_lv(pool, copy, size);
}

int copy_create(struct context *ctx)
{
	struct saved export = { 0 };
	uint64_t size = 0;
	struct pool pool;
	uint8_t uuid[16];
	json_t *tags;

	if (!dstb_name_len(ctx->args[0], DST_VOLUME_NAME_MAX + 1))
		return usage_error(ctx, "'%s' is not the name of a volume", ctx->args[0]);
	if (!parse_uuid(option(ctx, "uuid"), uuid))
		return usage_error(ctx, "--uuid: '%s' is not a uuid", option(ctx, "uuid"));
	tags = kept(json_pack("{s:s, s:o, s:s, s:s, s:s}", "volume", ctx->args[0], "uuid",
			      uuid_json(uuid), "role", option(ctx, "witness") ? "witness" : "data",
			      "owner", HOST_OWNER, "state", "new"));
	if (!option_size(ctx, "size", &size) || !take_tags(ctx, tags))
		return EXIT_USAGE;
	export.name = copy_name(ctx->args[0], json_text(tags, "uuid"));
	if (pool_open(&pool) || make_lv(&pool, export.name, size, tags))
		return EXIT_REFUSED;
	export.json = export_of_copy(&pool, export.name);
	if (start_export(ctx, &export))
		return refused(ctx);
	if (!ctx->json)
		printf("%s/%s\n", json_text(pool.config, "listen"), export.name);
	return done(ctx, "created", export.name);
}

int copy_grow(struct context *ctx)
{
	const json_t *copy;
	uint64_t size = 0;
	struct pool pool;

	if (!option_size(ctx, "size", &size))
		return EXIT_USAGE;
	copy = open_copy(ctx, &pool);
	if (!copy || grow_lv(&pool, copy, size))
		return EXIT_REFUSED;
	return done(ctx, "grown", ctx->args[0]);
}

int copy_set(struct context *ctx)
{
	json_t *tags = kept(json_object()), *command;
	const json_t *copy;
	struct pool pool;

	if (!take_tags(ctx, tags))
		return EXIT_USAGE;
	copy = open_copy(ctx, &pool);
	if (!copy)
		return EXIT_REFUSED;
	command = WORDS("lvchange", pool_lv(&pool, ctx->args[0]));
	json_array_extend(command, tag_options(copy, tags));
	if (json_array_size(command) > 2 && lvm(&pool, command))
		return EXIT_REFUSED;
	return done(ctx, "changed", ctx->args[0]);
}

/* The session of a volume that was just stopped ends within this time. */
#define WRITER_MS	15000

static int has_no_writer(void *arg)
{
	const struct context *ctx = arg;
	const json_t *export = json_array_get(kept(all_exports(ctx, ctx->args[0], true)), 0);

	return !json_find(json_object_get(export, "sessions"), "role", "writer");
}

int copy_remove(struct context *ctx)
{
	const char *name = ctx->args[0];
	struct pool pool;
	int err;

	if (!open_copy(ctx, &pool))
		return EXIT_REFUSED;
	if (wait_until(ctx, now_ms() + WRITER_MS, has_no_writer, ctx) <= 0)
		return refuse_with(EBUSY, "a volume uses the copy. See 'dstctl export show %s'",
				   name);
	err = dst_export__remove(ctx->dst, name);
	if (err && err != -ENOENT)
		return refused(ctx);
	if (lvm(&pool, WORDS("lvremove", "--yes", pool_lv(&pool, name))))
		return EXIT_REFUSED;
	return done(ctx, "removed", name);
}
