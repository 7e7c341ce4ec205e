// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy move: takes a copy to another pool of this machine, while its volume uses it. Each
 * round takes a thin snapshot, and copies what has changed since the one before. Only for the last
 * changes is the export removed.
 *
 * MOVE_FILE names the move. Once it has "switched", the new LV is the copy. So the next boot, or
 * the timer, completes or undoes a move that was interrupted.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cmd/pooled.h"

#define MOVE_FILE	POOLS_FOLDER "/move"
#define NEW_LV		"dst.move.new"
#define OLD_LV		"dst.move.old"
#define MAX_ROUNDS	8
#define FEW_BYTES	(16 * MIB)	/* so many may be left for the time without an export */
#define LAST_ROUND_MS	10000		/* the time without an export is about as long */
#define RELEASE_MS	15000

/**
 * struct local_move - the move of a copy
 * @ctx:	the command line
 * @name:	of the copy
 * @from:	its pool
 * @to:		the other pool
 * @size:	of its LV
 * @round:	how many snapshots were copied
 */
struct local_move {
	const struct context *ctx;
	const char *name;
	struct pool from;
	struct pool to;
	uint64_t size;
	int round;
};

static const char *in_group(const struct pool *pool, const char *lv)
{
	return textf("%s/%s", json_text(pool->config, "group"), lv);
}

static const json_t *row_of(const struct pool *pool, const char *lv)
{
	return json_find(pool->lvs, "lv_name", lv);
}

static const char *round_lv(int round)
{
	return textf(ROUND_PREFIX "%d", round % 2);
}

static int remove_lv(const struct pool *pool, const char *lv)
{
	return row_of(pool, lv) && lvm(pool, WORDS("lvremove", "--yes", in_group(pool, lv)));
}

/* ---- the end of a move ---- */

/* The old LV loses its name first, so that a boot never finds two copies. */
static int switch_names(struct pool *from, struct pool *to, const char *name)
{
	if (from && !from->error && json_find(from->copies, "name", name) &&
	    (lvm(from, WORDS("lvrename", pool_lv(from, name), in_group(from, OLD_LV))) ||
	     reread_pool(from)))
		return EXIT_REFUSED;
	return to && !to->error && row_of(to, NEW_LV) &&
	       (lvm(to, WORDS("lvrename", in_group(to, NEW_LV), pool_lv(to, name))) ||
		reread_pool(to));
}

/* The old LV may be the last copy, unless the other pool has the new one. */
static int remove_leftovers(struct pool *from, struct pool *to, const char *name)
{
	bool has_arrived = to && !to->error && json_find(to->copies, "name", name);

	if (to && !to->error && remove_lv(to, NEW_LV))
		return EXIT_REFUSED;
	if (!from || from->error)
		return 0;
	if (!to && row_of(from, OLD_LV))
		warn("warning: %s has the data of the copy %s from before its move. %s",
		     in_group(from, OLD_LV), name, "'lvremove' DESTROYS it");
	return remove_lv(from, round_lv(0)) || remove_lv(from, round_lv(1)) ||
	       (has_arrived && remove_lv(from, OLD_LV));
}

/* The pools are locked. Without @ctx, the caller exports the copies. */
static int end_move(const struct context *ctx, bool only_names)
{
	const json_t *record = kept(load_json(MOVE_FILE));
	const char *name = json_text(record, "copy");
	struct pool *from, *to, *holder;
	struct pools pools;
	int status;

	pools_load(&pools);
	from = pool_named(&pools, json_text(record, "from"));
	to = pool_named(&pools, json_text(record, "to"));
	if (json_flag(record, "switched") && switch_names(from, to, name))
		return EXIT_REFUSED;
	if (only_names)
		return 0;
	holder = json_flag(record, "switched") ? to : from;
	if (ctx && json_flag(record, "stopped"))
		dst_export__resume(ctx->dst, name);
	status = ctx && json_flag(record, "stopped") && holder && !holder->error &&
		 export_pool(ctx, holder);
	if (status || remove_leftovers(from, to, name))
		return EXIT_REFUSED;
	if ((from && from->error) || (to && to->error))
		return 0;
	if (unlink(MOVE_FILE) || sync_folder(POOLS_FOLDER))
		return refuse("can't remove %s: %s", MOVE_FILE, strerror(errno));
	/* This notes which pool has the volume now. */
	pools_load(&pools);
	return 0;
}

/*
 * Completes or undoes a move whose command has ended. A boot has no @ctx. It sets @only_names until
 * it has started the pools, because LVM may not be able to remove an LV before.
 */
int end_interrupted_move(const struct context *ctx, bool only_names)
{
	int lock = path_exists(MOVE_FILE) ? lock_file("move", false) : -1, status;

	if (lock < 0)
		return 0;
	status = pool_lock() || (path_exists(MOVE_FILE) && end_move(ctx, only_names));
	pool_unlock();
	close(lock);
	return status;
}

/* ---- the move ---- */

/* @phase is NULL, "stopped" or "switched". */
static int store_move(const struct local_move *m, const char *phase)
{
	return write_json(kept(json_pack("{s:s, s:s, s:s, s:b, s:b}", "copy", m->name, "from",
					 pool_name(&m->from), "to", pool_name(&m->to), "stopped",
					 !!phase, "switched", phase && !strcmp(phase, "switched"))),
			  MOVE_FILE);
}

/* A snapshot shares its chunks with the copy, so it can't follow. */
static int check_may_move(const struct local_move *m, const json_t *copy)
{
	if (!copy || json_number(copy, "size") != m->size)
		return refuse("the copy %s has changed meanwhile. Repeat the command", m->name);
	if (!json_is(copy, "owner", HOST_OWNER) || !json_is(copy, "state", "ready") ||
	    !json_flag(copy, "active"))
		return refuse("the copy %s is not ready, or belongs to %s. See 'dstctl pool show'",
			      m->name, "Kubernetes");
	if (json_find(m->from.snapshots, "volume", json_text(copy, "volume")))
		return refuse_with(EBUSY, "the snapshots of volume %s can't move to %s. %s",
				   json_text(copy, "volume"), pool_name(&m->to),
				   "Delete them first, or move the node with 'dstctl node replace'");
	return check_no_holes(copy);
}

static int check_target(const struct local_move *m)
{
	if (thin_block_size(&m->to) > thin_block_size(&m->from))
		return refuse_with(EMEDIUMTYPE, "the pool %s has larger sectors than %s",
				   pool_name(&m->to), pool_name(&m->from));
	return check_copy_room(pool_json(&m->to), "this machine", NULL, m->size, false) ||
	       check_counter(pool_json(&m->from), "this machine");
}

static int make_new_lv(const struct local_move *m)
{
	const json_t *from = pool_json(&m->from);

	return provide_room(&m->from, from, MIN(m->size, json_number(from, "free"))) ||
	       provide_room(&m->to, pool_json(&m->to), m->size) ||
	       lvm(&m->to, WORDS("lvcreate", "--thinpool", pool_name(&m->to), "--name",
				 in_group(&m->to, NEW_LV), "-V",
				 textf("%jub", (uintmax_t)m->size)));
}

/* Finds what an LV of the old pool has, and the new LV lacks. */
static int plan_transfer(struct local_move *m, const char *lv, struct transfer *t)
{
	const json_t *last = m->round ? row_of(&m->from, round_lv(m->round - 1)) : NULL;

	*t = (struct transfer){
		.pool = &m->from, .size = m->size, .is_first = !m->round,
		.from = textf("/dev/%s", in_group(&m->from, lv)),
		.to = textf("/dev/%s", in_group(&m->to, NEW_LV)),
	};
	if (!row_of(&m->from, lv) || (m->round && !last))
		return refuse("an LV of the move of %s has gone. Repeat the command", m->name);
	return thin_changes(&m->from, last, row_of(&m->from, lv), &t->ranges);
}

/* The pools are locked before and afterwards, but not while the data is copied. */
static int copy_rounds(struct local_move *m)
{
	struct transfer t = { .bytes = UINT64_MAX };
	int64_t began = 0;
	int status;

	for (; m->round < MAX_ROUNDS && t.bytes > FEW_BYTES; m->round++) {
		if (lvm(&m->from, WORDS("lvcreate", "--snapshot", "-pr", "-kn", "-ay", "--name",
					round_lv(m->round), pool_lv(&m->from, m->name))) ||
		    reread_pool(&m->from) || plan_transfer(m, round_lv(m->round), &t) ||
		    (m->round && remove_lv(&m->from, round_lv(m->round - 1))))
			return EXIT_REFUSED;
		pool_unlock();
		began = now_ms();
		status = transfer_run(&t);
		if (pool_reopen(&m->from) || status)
			return EXIT_REFUSED;
	}
	if (t.bytes <= FEW_BYTES || now_ms() - began <= LAST_ROUND_MS)
		return 0;
	return refuse_with(EBUSY, "the volume writes faster than its copy moves to %s. %s",
			   pool_name(&m->to), "Move it when it is less busy");
}

static int is_removed(void *arg)
{
	const struct local_move *m = arg;
	int err = dst_export__remove(m->ctx->dst, m->name);

	return !err || err == -ENOENT;
}

static int give_tags(const struct local_move *m, const json_t *row)
{
	json_t *command = WORDS("lvchange", in_group(&m->to, NEW_LV));
	const json_t *tags = split(json_text(row, "lv_tags"), ",");
	size_t i;

	/* The count of the snapshots belongs to the pool. */
	for (i = 0; word_at(tags, i); i++)
		if (strncmp(word_at(tags, i), "dst.counted=", strlen("dst.counted=")))
			json_array_extend(command, WORDS("--addtag", word_at(tags, i)));
	return lvm(&m->to, command);
}

static int switch_over(struct local_move *m)
{
	const char *lv = textf(LV_PREFIX "%s", m->name);
	struct transfer t;
	int held, status;

	if (check_may_move(m, json_find(m->from.copies, "name", m->name)) ||
	    give_tags(m, row_of(&m->from, lv)) || store_move(m, "stopped"))
		return EXIT_REFUSED;
	dst_export__suspend(m->ctx->dst, m->name);
	if (wait_until(m->ctx, now_ms() + RELEASE_MS, is_removed, m) <= 0)
		return refuse_with(EBUSY, "the volume does not let the copy %s go. %s", m->name,
				   "See 'dstctl status' on its primary");
	/* "config restore" must not export the old LV again. */
	held = open(textf("/dev/%s", pool_lv(&m->from, m->name)), O_RDONLY | O_EXCL | O_CLOEXEC);
	if (held < 0)
		return refuse("can't keep the copy %s from other users: %s", m->name,
			      strerror(errno));
	status = plan_transfer(m, lv, &t) || transfer_run(&t) || store_move(m, "switched") ||
		 switch_names(&m->from, NULL, m->name);
	close(held);
	return status;
}

/* Leaves @m->to without a configuration if the copy is in the right pool. */
static int choose_pools(struct local_move *m, const char *class)
{
	const json_t *copy, *best;
	struct pools pools;
	struct pool *from;

	pools_load(&pools);
	from = pool_with(&pools, m->name) ?: any_pool(&pools);
	if (pool_prepare(from))
		return EXIT_REFUSED;
	copy = json_find(from->copies, "name", m->name);
	if (!copy)
		return refuse_with(ENOENT, "the pool has no copy %s. See 'dstctl pool show'",
				   m->name);
	m->from = *from;
	m->size = json_number(copy, "size");
	if (is_of_class(pool_json(from), class))
		return 0;
	best = best_pool(pools_json(&pools), class, false);
	if (!best)
		return refuse_with(ENODEV, "no pool here has %s. See 'dstctl pool list'",
				   class_text(class));
	m->to = *pool_named(&pools, json_text(best, "name"));
	return pool_prepare(&m->to) || check_may_move(m, copy) || check_target(m);
}

int copy_move(struct context *ctx)
{
	struct local_move m = { .ctx = ctx, .name = ctx->args[0] };
	const char *class;
	int status;

	if (!option_class(ctx, &class))
		return EXIT_USAGE;
	if (lock_file("move", false) < 0)
		return refuse_with(EBUSY, "another copy is moving on this machine. Wait for it");
	if (pool_lock() || (path_exists(MOVE_FILE) && end_move(ctx, false)) ||
	    choose_pools(&m, class))
		return EXIT_REFUSED;
	if (m.to.config && path_exists(MOVE_FILE))
		return refuse("an earlier move waits for a pool that can't be read. %s",
			      "See 'dstctl status'");
	if (m.to.config && !option(ctx, "dry-run")) {
		status = store_move(&m, NULL) || make_new_lv(&m) || copy_rounds(&m) ||
			 switch_over(&m);
		if ((path_exists(MOVE_FILE) && end_move(ctx, false)) || status)
			return EXIT_REFUSED;
	}
	if (!ctx->json)
		return 0;
	return print_json(json_pack("{s:s, s:s, s:b}", "copy", m.name, "pool",
				    pool_name(m.to.config ? &m.to : &m.from), "moves",
				    !!m.to.config));
}
