// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot auto: keeps one whole snapshot of each asynchronous copy in the pool, because the
 * copy itself can't start during a resync. A timer runs this each minute.
 *
 * It needs no other machine. A disk stores that it is inconsistent before a resync writes to it, so
 * each snapshot says by itself whether it is whole.
 */
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cmd/pooled.h"
#include "pool/snapshot.h"

/* The name stays the same, so that advice and scripts can use it. */
static const char *auto_name(void)
{
	struct utsname host;
	int len = 0;

	uname(&host);
	while (host.nodename[len] != '.' && dstb_name_char(host.nodename[len]))
		len++;
	return textf("%.*s", SNAPSHOT_NAME_MAX, textf("auto-%.*s", len, host.nodename));
}

static int read_again(struct pool *pool)
{
	return pool_read(pool) ? 0 : refuse("%s", pool->error);
}

/* Sets @best to a new snapshot, if that is whole. */
static int take(struct pool *pool, const json_t *copy, bool fed, const json_t **best)
{
	json_t *tags = kept(json_pack("{s:s, s:s, s:s}", "snapshot", auto_name(), "auto",
				      auto_name(), "fed", fed ? "yes" : "no"));
	const json_t *new;
	const char *name;

	/* The pool may have been read again since @copy was found. */
	name = snapshot_take(pool, json_find(pool->copies, "name", json_text(copy, "name")), tags);
	if (!name || read_again(pool))
		return EXIT_REFUSED;
	new = json_find(pool->snapshots, "name", name);
	if (snapshot_accept(pool, new, true))
		return EXIT_REFUSED;
	*best = new;
	return 0;
}

/*
 * Renames the automatic snapshot after a forced start, so that only the operator can delete it. The
 * copy may now mix old and new data.
 */
static int keep_for_good(struct pool *pool, const json_t **best)
{
	const char *name = textf("before-forced-start-%s", json_text(*best, "id"));

	if (set_tags(pool, *best, kept(json_pack("{s:s}", "snapshot", name))) || read_again(pool))
		return EXIT_REFUSED;
	*best = NULL;
	return 0;
}

/* Sets @best to the snapshot that the copy keeps, or to NULL. */
static int renew(const struct context *ctx, struct pool *pool, const json_t *copy,
		 const json_t **best)
{
	static struct dstb_super super;
	const struct dstb_record *record = &super.label.record;
	char timeline[TIMELINE_SIZE];
	bool fed;

	if (disk_read_super(json_text(copy, "device"), &super) != DSTB_DISK_VALID ||
	    disk_why_inconsistent(&super) || super.settings.of[DST_SET_ROLLBACK])
		return 0;
	if (*best && !json_is(*best, "timeline", timeline_text(&super, timeline)) &&
	    keep_for_good(pool, best))
		return EXIT_REFUSED;
	if (!disk_is_async(&super)) {
		if (dstb_record_in_sync(record, super.index))
			*best = NULL;
		return 0;
	}
	/* Without a primary, take only one more snapshot, so that its age is that of the data. */
	fed = has_writer(ctx, copy);
	if (!fed && json_is(*best, "fed", "no") &&
	    lvm_number(*best, "generation") == record->gen.index)
		return 0;
	return take(pool, copy, fed, best);
}

/* Renews the automatic snapshot of a copy, and adds the one that it keeps to the array @result. */
static int rotate(const struct context *ctx, struct pool *pool, const json_t *copy, json_t *result)
{
	const json_t *best = auto_snapshot_of(pool->snapshots, copy);
	int lock = -1, status = 0;

	/* A command that has locked the volume may be about to use the old snapshot. */
	if (best)
		lock = lock_file(textf("volume-%s", json_text(copy, "volume")), false);
	if (!best || (lock >= 0 && !json_flag(best, "open") && !*json_text(best, "cloning"))) {
		const json_t *old = best;

		status = renew(ctx, pool, copy, &best);
		/* An interrupted run may have left data in the spare LV (pool/spare.c). */
		if (best && best == old && spare_of(pool, copy))
			status |= thin_empty(pool, spare_of(pool, copy));
		status |= remove_auto_snapshots(pool, copy, best);
	}
	if (lock >= 0)
		close(lock);
	if (best)
		json_array_append_new(result, json_pack("{s:s, s:s, s:s, s:o}",
							"volume", json_text(best, "volume"),
							"snapshot", json_text(best, "snapshot"),
							"id", json_text(best, "id"), "time",
							number_json(lvm_number(best, "time"))));
	return status;
}

static int rotate_pool(const struct context *ctx, struct pool *pool, json_t *result)
{
	const json_t *copies = pool->copies, *copy;
	const char *volume = ctx->args[0];
	int status = pool_prepare(pool);
	size_t i;

	if (status)
		return status;
	json_array_foreach(copies, i, copy)
		if (!pool->error && json_is(copy, "owner", HOST_OWNER) &&
		    !json_is(copy, "state", "deleting") &&
		    (!volume || json_is(copy, "volume", volume)))
			status |= rotate(ctx, pool, copy, result);
	return status;
}

int snapshot_auto(struct context *ctx)
{
	json_t *result = kept(json_array()), *copy;
	const char *volume = ctx->args[0];
	struct pool *pool, *only;
	struct pools pools;
	int status = 0;
	size_t i;

	if (pool_lock())
		return EXIT_REFUSED;
	pools_load(&pools);
	only = volume ? pool_with(&pools, volume) ?: any_pool(&pools) : NULL;
	if (only && !only->error && !json_find(only->copies, "volume", volume))
		return refuse_with(ENOENT, "the pool has no copy of volume %s", volume);
	for (pool = pools.all; pool < pools_end(&pools); pool++)
		if (!only || pool == only)
			status |= rotate_pool(ctx, pool, result);
	if (ctx->json)
		return status || print_json(json_incref(result));
	/* The timer would fill the log. */
	for (i = 0; isatty(STDOUT_FILENO) && (copy = json_array_get(result, i)); i++)
		printf("%s@%s: ID %s\n", json_text(copy, "volume"), json_text(copy, "snapshot"),
		       json_text(copy, "id"));
	return status;
}
