// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy ...: the steps that change one copy or snapshot in the pool of this machine. Each can
 * be repeated.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cmd/pooled.h"

static int done(const struct context *ctx, const char *what, const char *name)
{
	return ctx->json ? print_json(json_pack("{s:s}", what, name)) : 0;
}

/* Returns the copy or snapshot that has this name in @list, or NULL after an error. */
static const json_t *find(const json_t *list, const char *kind, const char *name)
{
	const json_t *found = json_find(list, "name", name);

	if (!found)
		refuse_with(ENOENT, "the pool has no %s %s. See 'dstctl pool show'", kind, name);
	return found;
}

/* Returns the copy of the first argument, or NULL after an error. */
static const json_t *open_copy(const struct context *ctx, struct pool *pool)
{
	return pool_open(pool, ctx->args[0]) ? NULL : find(pool->copies, "copy", ctx->args[0]);
}

static const json_t *open_snapshot(const struct context *ctx, struct pool *pool)
{
	if (pool_open(pool, ctx->args[0]))
		return NULL;
	return find(pool->snapshots, "snapshot", ctx->args[0]);
}

static bool names_snapshot(const struct context *ctx)
{
	return strchr(ctx->args[0], '+');
}

/* Returns a snapshot that can be read, or NULL after an error. */
const json_t *ready_snapshot(const struct pool *pool, const char *name)
{
	const json_t *snapshot = find(pool->snapshots, "snapshot", name);

	if (!snapshot || json_is(snapshot, "state", "ready"))
		return snapshot;
	refuse_with(ESTALE, "snapshot %s is not ready. 'dstctl copy accept' checks it", name);
	return NULL;
}

/* Adds each --tag to the object @tags. Returns false after an error. */
static bool take_tags(const struct context *ctx, json_t *tags)
{
	const char *keys = "volume uuid id name device size active open cloning export in_pool";
	const json_t *given = option_words(ctx, "tag"), *parts;
	size_t i;

	for (i = 0; i < json_array_size(given); i++) {
		parts = split(word_at(given, i), "=");
		if (json_array_size(parts) != 2 || has_word(split(keys, " "), word_at(parts, 0))) {
			usage_error(ctx, "--tag: '%s' is not KEY=VALUE, or can't be set",
				    word_at(given, i));
			return false;
		}
		json_object_set(tags, word_at(parts, 0), json_array_get(parts, 1));
	}
	return true;
}

/* Reads the size of the logical volume. Returns false after an error. */
static bool take_size(const struct context *ctx, uint64_t *size)
{
	uint64_t max_size = 0;

	if (!option_size(ctx, "size", size) || !option_size(ctx, "max-size", &max_size))
		return false;
	if (max_size)
		*size = new_disk_size(*size, max_size, 0, option(ctx, "witness"), NULL);
	return true;
}

/* @copy is NULL for a new one. */
static int take_room(const struct pool *pool, const json_t *copy, uint64_t size, bool async)
{
	const json_t *json = pool_json(pool);
	uint64_t times = async || json_number(copy, "reserved") ? 2 : 1;

	return check_copy_room(json, "this machine", copy, size, async) ||
	       provide_room(pool, json, times * (size - json_number(copy, "size")));
}

static int grow_lv(const struct pool *pool, const json_t *copy, uint64_t size)
{
	if (size <= json_number(copy, "size"))
		return 0;
	return take_room(pool, copy, size, false) || set_tags(pool, copy, count_tag(pool)) ||
	       lvm(pool, WORDS("lvextend", "-L", textf("%jub", (uintmax_t)size),
			       pool_lv(pool, json_text(copy, "name"))));
}

static int make_lv(const struct pool *pool, const char *name, uint64_t size, json_t *tags)
{
	const json_t *copy = json_find(pool->copies, "name", name);
	json_t *command = WORDS("lvcreate", "--thinpool", pool_name(pool), "--name",
				pool_lv(pool, name), "-V", textf("%jub", (uintmax_t)size));

	json_object_update(tags, count_tag(pool));
	json_array_extend(command, tag_options(NULL, tags));
	if (!copy)
		return take_room(pool, NULL, size, json_is(tags, "async", "yes")) ||
		       lvm(pool, command);
	if (!json_is(copy, "uuid", json_text(tags, "uuid")) ||
	    !json_is(copy, "role", json_text(tags, "role")) || json_is(copy, "state", "deleting"))
		return refuse_with(EEXIST, "the pool has another copy %s. See 'dstctl pool show'",
				   name);
	if (check_no_holes(copy))
		return EXIT_REFUSED;
	if (!json_flag(copy, "active") && lvm(pool, WORDS("lvchange", "-ay", pool_lv(pool, name))))
		return EXIT_REFUSED;
	/* An unfinished copy may be left from another command, with other tags. */
	if (json_is(copy, "state", "new") && set_tags(pool, copy, tags))
		return EXIT_REFUSED;
	return grow_lv(pool, copy, size);
}

/* The tag "origin" distinguishes a repeated command from a clone of another snapshot. */
static int clone_lv(const struct context *ctx, const struct pool *pool, const char *name,
		    json_t *tags)
{
	const json_t *copy = json_find(pool->copies, "name", name), *snapshot;
	uint64_t seconds = 0, twin = 0;

	if (!option_number(ctx, "shared", 10, 3600, &seconds) ||
	    !option_number(ctx, "twin", 0, DST_DISK_MAX_NODES, &twin))
		return EXIT_USAGE;
	json_object_set_new(tags, "origin", json_string(ctx->args[0]));
	if (copy && !json_is(copy, "origin", ctx->args[0]))
		return refuse_with(EEXIST, "the copy %s is no clone of %s", name, ctx->args[0]);
	if (copy)
		return make_lv(pool, name, 0, tags);
	snapshot = ready_snapshot(pool, ctx->args[0]);
	json_object_set(tags, CLASS_TAG, json_object_get(snapshot, CLASS_TAG));
	return !snapshot ||
	       snapshot_clone(pool, snapshot, tags, &(struct clone_request){
		       .nodes = option(ctx, "nodes"), .twin = (u32)twin,
		       .shared_ms = (u32)seconds * 1000, .guest = option(ctx, "guest"),
	       });
}

/* A copy keeps its key. A new one gets that of the pool, unless a tag names another. */
int choose_key(const struct context *ctx, const struct pool *pool, const char *name, json_t *tags)
{
	const json_t *copy = json_find(pool->copies, "name", name);
	struct dstb_key key;
	const char *error;

	if (copy || !json_object_get(tags, "key"))
		json_object_set(tags, "key", json_object_get(copy ?: pool->config, "key"));
	if (!is_key_name(json_text(tags, "key")))
		return refuse("'%s' is not the name of a key", json_text(tags, "key"));
	error = key_activate(ctx, json_text(tags, "key"), &key);
	return error ? refuse_with(ENOKEY, "%s. See 'dstctl help key'", error) : 0;
}

/* A new copy goes to the pool that has anything of its volume, or else to one of its class. */
int open_for_copy(const char *word, const json_t *tags, struct pool *pool)
{
	struct pools pools;
	struct pool *found;
	const json_t *best;

	if (pool_lock())
		return EXIT_REFUSED;
	pools_load(&pools);
	found = pool_with(&pools, word) ?: pool_with(&pools, json_text(tags, "volume"));
	if (!found && !any_pool(&pools)->error) {
		best = best_pool(pools_json(&pools), class_of(tags),
				 json_is(tags, "role", "witness"));
		if (!best)
			return refuse_with(ENODEV, "no pool here has %s. See 'dstctl pool list'",
					   class_text(class_of(tags)));
		found = pool_named(&pools, json_text(best, "name"));
	}
	*pool = *(found ?: pools.all);
	return pool_prepare(pool);
}

/* Also "copy clone", which has a snapshot before the name of the volume. */
int copy_create(struct context *ctx)
{
	const char *volume = ctx->args[ctx->nargs - 1];
	struct saved export = { 0 };
	uint64_t size = 0;
	struct pool pool;
	uint8_t uuid[16];
	json_t *tags;

	if (!dstb_name_len(volume, DST_VOLUME_NAME_MAX + 1))
		return usage_error(ctx, "'%s' is not the name of a volume", volume);
	if (!parse_uuid(option(ctx, "uuid"), uuid))
		return usage_error(ctx, "--uuid: '%s' is not a uuid", option(ctx, "uuid"));
	tags = kept(json_pack("{s:s, s:o, s:s, s:s, s:s}", "volume", volume, "uuid",
			      uuid_json(uuid), "role", option(ctx, "witness") ? "witness" : "data",
			      "owner", HOST_OWNER, "state", "new"));
	if (!take_size(ctx, &size) || !take_tags(ctx, tags))
		return EXIT_USAGE;
	export.name = copy_name(first_name(tags), json_text(tags, "uuid"));
	if (open_for_copy(ctx->nargs > 1 ? ctx->args[0] : export.name, tags, &pool) ||
	    choose_key(ctx, &pool, export.name, tags) ||
	    (ctx->nargs > 1 ? clone_lv(ctx, &pool, export.name, tags) :
			      make_lv(&pool, export.name, size, tags)))
		return EXIT_REFUSED;
	export.json = export_of_copy(&pool, export.name, json_text(tags, "key"));
	if (start_export(ctx, &export))
		return refused(ctx);
	if (!ctx->json)
		puts(copy_address(pool.config, export.name, json_text(tags, "key")));
	return done(ctx, "created", export.name);
}

int copy_grow(struct context *ctx)
{
	const json_t *copy;
	uint64_t size = 0;
	struct pool pool;

	if (!take_size(ctx, &size))
		return EXIT_USAGE;
	copy = open_copy(ctx, &pool);
	if (!copy || grow_lv(&pool, copy, size))
		return EXIT_REFUSED;
	return done(ctx, "grown", ctx->args[0]);
}

int copy_set(struct context *ctx)
{
	json_t *tags = kept(json_object());
	const json_t *copy;
	struct pool pool;

	if (!take_tags(ctx, tags))
		return EXIT_USAGE;
	copy = names_snapshot(ctx) ? open_snapshot(ctx, &pool) : open_copy(ctx, &pool);
	if (!copy || set_tags(&pool, copy, tags))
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

static int remove_snapshot(const struct context *ctx)
{
	struct pool pool;
	const json_t *snapshot = open_snapshot(ctx, &pool);

	return !snapshot || snapshot_remove(&pool, snapshot) || done(ctx, "removed", ctx->args[0]);
}

/*
 * Removes a deleted volume from the configuration, or the next boot would wait for it. Also removes
 * its services, or they would start on the next volume with this name.
 */
static int forget_volume(const struct context *ctx, const json_t *copy)
{
	const char *volume = json_text(copy, "volume");

	return update_saved("volumes", "uuid", copy, NULL) ||
	       (!kept(running_status(ctx, volume)) && forget_services(volume));
}

int copy_remove(struct context *ctx)
{
	const char *name = ctx->args[0];
	const json_t *copy;
	struct pool pool;
	int err;

	if (names_snapshot(ctx))
		return remove_snapshot(ctx);
	copy = open_copy(ctx, &pool);
	if (!copy || (json_is(copy, "state", "deleting") && forget_volume(ctx, copy)))
		return EXIT_REFUSED;
	if (wait_until(ctx, now_ms() + WRITER_MS, has_no_writer, ctx) <= 0)
		return refuse_with(EBUSY, "a volume uses the copy. See 'dstctl export show %s'",
				   name);
	err = dst_export__remove(ctx->dst, name);
	if (err && err != -ENOENT)
		return refused(ctx);
	if (remove_auto_snapshots(&pool, json_find(pool.copies, "name", name), NULL) ||
	    lvm(&pool, WORDS("lvremove", "--yes", pool_lv(&pool, name))))
		return EXIT_REFUSED;
	return done(ctx, "removed", name);
}

/* With --copy-tag, a quiesced volume need not wait until LVM has listed the whole pool. */
static const json_t *load_origin(const struct context *ctx, struct pool *pool)
{
	const json_t *given = option_words(ctx, "copy-tag"), *parts;
	json_t *copy = kept(json_object());
	size_t i;

	for (i = 0; word_at(given, i); i++) {
		parts = split(word_at(given, i), "=");
		json_object_set(copy, word_at(parts, 0), json_array_get(parts, 1));
	}
	json_object_set_new(copy, "name", json_string(ctx->args[0]));
	*pool = (struct pool){ .config = config_with_copy(ctx->args[0]) };
	if (i && pool->config && !strcmp(snapshot_name(copy), textf("%s+", ctx->args[0])))
		return copy;
	if (pool_find(pool, ctx->args[0]))
		return find(pool->copies, "copy", ctx->args[0]);
	refuse("%s", pool->error);
	return NULL;
}

int copy_snapshot(struct context *ctx)
{
	const char *id = option(ctx, "id"), *name;
	json_t *tags = kept(json_pack("{s:s, s:s*}", "snapshot", ctx->args[1], "id", id));
	const json_t *copy;
	struct pool pool;

	if (id && (strspn(id, "0123456789abcdef") != SNAPSHOT_ID_LEN || id[SNAPSHOT_ID_LEN]))
		return usage_error(ctx, "--id: '%s' is not 8 digits from 0 to f", id);
	if (check_snapshot_name(ctx->args[1]) || !take_tags(ctx, tags))
		return EXIT_USAGE;
	copy = load_origin(ctx, &pool);
	name = copy ? snapshot_take(&pool, copy, tags) : NULL;
	if (name && !ctx->json)
		puts(name);
	return !name || done(ctx, "created", name);
}

int copy_accept(struct context *ctx)
{
	struct pool pool;
	const json_t *snapshot = open_snapshot(ctx, &pool);

	return !snapshot || snapshot_accept(&pool, snapshot, option(ctx, "whole")) ||
	       done(ctx, "accepted", ctx->args[0]);
}

int copy_open(struct context *ctx)
{
	struct pool pool;
	const json_t *snapshot = pool_open(&pool, ctx->args[0]) ? NULL :
				 ready_snapshot(&pool, ctx->args[0]);

	if (!snapshot || snapshot_map(&pool, snapshot))
		return EXIT_REFUSED;
	unlink(sending_mark(snapshot));
	if (!ctx->json)
		return puts(snapshot_device(&pool, snapshot)) < 0;
	return print_json(json_pack("{s:s, s:o}", "device", snapshot_device(&pool, snapshot),
				    "size", number_json(lvm_number(snapshot, "volume_size"))));
}

int copy_close(struct context *ctx)
{
	struct pool pool;
	const json_t *snapshot = open_snapshot(ctx, &pool);

	return !snapshot || snapshot_unmap(&pool, snapshot) || done(ctx, "closed", ctx->args[0]);
}
