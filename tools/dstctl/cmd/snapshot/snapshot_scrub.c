// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot scrub: verifies the snapshots in the pools of this machine. Of each, it reads
 * only what differs from the one before. It records damage in a tag, and upkeep.c repairs it.
 *
 * Other commands may close or remove a snapshot at any time. So this reads one only while it has
 * locked the pool, for a moment at a time.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "cmd/snapshot/snapshots.h"

#define HOLD_MS		500
#define YIELD_MS	20
#define PRINT_MS	10000

/**
 * struct reading - a snapshot that is read
 * @lv:		its LV, or NULL
 * @slots:	its metadata
 * @digest:	of all its data, if it has no sums
 * @damage:	its bad addresses
 */
struct reading {
	const json_t *lv;
	struct slots slots;
	uint64_t digest;
	struct ranges damage;
};

/**
 * struct scrub - the state of the command
 * @ctx:	the command line
 * @pool:	the current one
 * @results:	an object for each snapshot
 * @bytes:	that were read of the current one
 * @print_at:	when the next line of progress is due
 */
struct scrub {
	const struct context *ctx;
	struct pool pool;
	json_t *results;
	uint64_t bytes;
	int64_t print_at;
};

/* Returns false if the snapshot is gone, or was replaced. The pool is locked. */
static bool reopen_lv(struct scrub *s, struct reading *r)
{
	const char *device = json_text(r->lv, "device");
	const json_t *now;

	if (!is_block(device)) {
		now = pool_read(&s->pool) ? json_find(s->pool.snapshots, "thin_id",
						      json_text(r->lv, "thin_id")) : NULL;
		if (!json_is(now, "name", json_text(r->lv, "name")) ||
		    snapshot_activate(&s->pool, now))
			return false;
	}
	r->slots.fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	return r->slots.fd >= 0;
}

static void close_lv(struct reading *r)
{
	close(r->slots.fd);
	r->slots.fd = -1;
}

static bool let_others_work(struct scrub *s, struct reading *r, uint64_t total)
{
	close_lv(r);
	pool_unlock();
	usleep(YIELD_MS * 1000);
	if (now_ms() >= s->print_at && isatty(STDOUT_FILENO) && !s->ctx->json) {
		printf("%s@%s: %s of %s read\n", json_text(r->lv, "volume"),
		       json_text(r->lv, "snapshot"), sized(s->bytes), sized(total));
		s->print_at = now_ms() + PRINT_MS;
	}
	return !pool_lock() && reopen_lv(s, r);
}

/* Reads the data of @c->new that differs from @c->old. Returns false if the snapshot is gone. */
static bool read_changes(struct scrub *s, struct reading *r, const struct comparison *c,
			 uint64_t *digest, struct ranges *damage)
{
	int64_t until = now_ms() + HOLD_MS;
	struct ranges todo = { 0 };
	bool there = reopen_lv(s, r);
	uint64_t at, len;
	size_t i;

	find_other_data(c, &todo);
	ranges_tidy(&todo, 1);
	for (i = 0; there && i < todo.nr; i++) {
		for (at = todo.all[i].start; there && at < todo.all[i].end; at += len) {
			len = MIN(todo.all[i].end - at, CHECK_PIECE >> 9);
			*digest += check_piece(&r->slots, at, (size_t)len << 9, damage);
			s->bytes += len << 9;
			if (now_ms() < until)
				continue;
			there = let_others_work(s, r, ranges_sectors(&todo) << 9);
			until = now_ms() + HOLD_MS;
		}
	}
	close_lv(r);
	free(todo.all);
	return there;
}

/*
 * Without sums, the digest is that of the snapshot before, less what that has in the ranges that
 * differ, plus what this one has there. Returns false if a snapshot is gone.
 */
static bool read_snapshot(struct scrub *s, struct reading *new, struct reading *old)
{
	struct ranges ignored = { 0 };
	struct disk_delta delta = { 0 };
	struct comparison c = { .new = &new->slots, .changed = &delta.changed, .doubts = &ignored };
	uint64_t gone = 0;
	bool there = true;

	if (old->lv && has_sums(&old->slots) == has_sums(&new->slots) &&
	    old->slots.image.super.sums.salt == new->slots.image.super.sums.salt &&
	    (has_sums(&old->slots) || !old->damage.nr) && !old->slots.image.super.nr_lost &&
	    !read_delta(&s->pool, old->lv, new->lv, &delta)) {
		c.old = &old->slots;
		c.peer = &old->slots;
		c.doubts = &old->damage;
		new->digest = old->digest;
	}
	there = read_changes(s, new, &c, &new->digest, &new->damage);
	if (there && c.old && !has_sums(&new->slots)) {
		c = (struct comparison){ c.old, c.new, c.new, c.changed, c.doubts };
		there = read_changes(s, old, &c, &gone, &ignored) && !ignored.nr;
		new->digest -= gone;
	}
	free(ignored.all);
	free(delta.changed.all);
	free(delta.contents.all);
	return there;
}

static void end_reading(struct scrub *s, struct reading *r)
{
	if (!r->lv)
		return;
	slots_close(&r->slots);
	free(r->damage.all);
	snapshot_release(&s->pool, json_find(s->pool.snapshots, "name", json_text(r->lv, "name")));
	r->lv = NULL;
}

static int record(struct scrub *s, const struct reading *r, const char *damage)
{
	json_t *tags = kept(json_pack("{s:s, s:s}", "damaged", damage, "scrubbed",
				      number_word((uint64_t)time(NULL))));
	bool summed = !strcmp(damage, "all") || has_sums(&r->slots);

	if (!summed)
		json_object_set_new(tags, "digest", json_sprintf("%016jx", (uintmax_t)r->digest));
	json_array_append_new(s->results,
			      json_pack("{s:s, s:s, s:s, s:o, s:b, s:b}",
					"volume", json_text(r->lv, "volume"),
					"snapshot", json_text(r->lv, "snapshot"),
					"id", json_text(r->lv, "id"), "read", number_json(s->bytes),
					"checksums", summed, "damaged", is_damaged(tags)));
	return set_tags(&s->pool, json_find(s->pool.snapshots, "name", json_text(r->lv, "name")),
			tags);
}

/* Leaves @new->lv NULL if the next snapshot can't build on it. */
static int scrub_one(struct scrub *s, const json_t *lv, struct reading *new, struct reading *old)
{
	bool broken, there;
	int status;

	if (pool_reopen(&s->pool))
		return EXIT_REFUSED;
	if (old->lv && !json_is(json_find(s->pool.snapshots, "name", json_text(old->lv, "name")),
				"thin_id", json_text(old->lv, "thin_id")))
		end_reading(s, old);
	*new = (struct reading){ .slots.fd = -1 };
	new->lv = json_find(s->pool.snapshots, "name", json_text(lv, "name"));
	s->bytes = 0;
	status = new->lv && snapshot_activate(&s->pool, new->lv);
	if (new->lv && !status) {
		broken = slots_open(&new->slots, json_text(new->lv, "device"), O_RDONLY) &&
			 new->slots.fd >= 0;
		there = new->slots.fd >= 0;
		close_lv(new);
		there = there && (broken || read_snapshot(s, new, old)) && pool_read(&s->pool) &&
			json_find(s->pool.snapshots, "thin_id", json_text(new->lv, "thin_id"));
		status = there && record(s, new, broken ? "all" : damage_text(&new->damage));
		if (!there || broken)
			end_reading(s, new);
	}
	end_reading(s, old);
	if (status)
		end_reading(s, new);
	pool_unlock();
	return status;
}

static int by_volume_and_age(const void *a, const void *b)
{
	const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;

	return strcmp(json_text(x, "uuid"), json_text(y, "uuid")) ?:
	       is_older_snapshot(y, x) - is_older_snapshot(x, y);
}

/* Each snapshot reads all LVs of the pool again. This frees them, except for those in use. */
static void free_listings(struct scrub *s, const char *path, struct reading *readings,
			  size_t count)
{
	json_t *lvs[] = {
		json_incref((json_t *)readings[0].lv), json_incref((json_t *)readings[1].lv),
	};

	kept_release(count);
	kept(lvs[0]);
	kept(lvs[1]);
	s->pool = (struct pool){ .path = path };
}

/* An automatic snapshot is not from a quiesce, so its sums may be older than its data. */
static int scrub_pool(struct scrub *s)
{
	const json_t **all = calloc(json_array_size(s->pool.snapshots) + 1, sizeof(*all)), *lv;
	static struct reading readings[2];
	const char *volume = s->ctx->args[0], *path = s->pool.path;
	size_t nr = 0, count = kept_count(), i;
	int status = 0;

	if (!all)
		return refuse("out of memory");
	json_array_foreach(s->pool.snapshots, i, lv)
		if (json_is(lv, "state", "ready") && !*json_text(lv, "auto") && !is_base(lv) &&
		    !may_have_holes(lv) && (!volume || json_is(lv, "volume", volume)))
			all[nr++] = lv;
	qsort(all, nr, sizeof(*all), by_volume_and_age);
	for (i = 0; i < nr; i++, free_listings(s, path, readings, count)) {
		status |= scrub_one(s, all[i], &readings[i % 2], &readings[!(i % 2)]);
		if (json_is(all[i + 1], "uuid", json_text(all[i], "uuid")) || pool_lock())
			continue;
		end_reading(s, &readings[i % 2]);
		pool_unlock();
	}
	free(all);
	return status;
}

static int report(const struct scrub *s)
{
	json_t *damaged = kept(json_array()), *result;
	uint64_t bytes = 0;
	size_t i;

	json_array_foreach(s->results, i, result) {
		bytes += json_number(result, "read");
		if (json_flag(result, "damaged"))
			json_array_extend(damaged, WORDS(textf("%s@%s", json_text(result, "volume"),
							       json_text(result, "snapshot"))));
	}
	if (s->ctx->json)
		print_json(json_incref(s->results));
	else
		printf("%zu snapshot%s checked on this machine; %s read\n", i, i == 1 ? "" : "s",
		       sized(bytes));
	if (json_array_size(damaged))
		warn("warning: damaged here: %s. %s", join(damaged, ", "),
		     "DST repairs each from another machine, if it can. See 'dstctl status'");
	return 0;
}

int snapshot_scrub(struct context *ctx)
{
	static struct scrub s;
	struct pools pools;
	struct pool *pool;
	int status = 0;

	s = (struct scrub){ .ctx = ctx, .results = kept(json_array()) };
	s.print_at = now_ms() + PRINT_MS;
	if (lock_file("scrub", false) < 0)
		return refuse_with(EBUSY, "the snapshots of this machine are being scrubbed. Wait");
	pools_load(&pools);
	for (pool = pools.all; path_exists(POOL_FILE) && pool < pools_end(&pools); pool++) {
		s.pool = *pool;
		status |= pool->error ? refuse("%s", pool->error) : scrub_pool(&s);
	}
	if (!status && ctx->args[0] && !json_array_size(s.results))
		return refuse_with(ENOENT, "this machine has no snapshot of volume %s. %s",
				   ctx->args[0], "See 'dstctl snapshot list'");
	return report(&s) || status;
}
