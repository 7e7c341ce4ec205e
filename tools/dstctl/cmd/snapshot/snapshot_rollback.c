// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot rollback: writes the data of a snapshot through the volume. So the volume keeps
 * its identity, and each copy gets the rollback like any other write.
 *
 * First the volume gets a mark (show/rollback.h), which keeps all others from opening it. Then its
 * state is saved as a snapshot. Up to here, a failure removes the mark. Once ROLLBACK_WRITES is in
 * the mark, the data changes, and only the end of a rollback or --abort removes the mark.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "cmd/snapshot/rollback.h"

#define STANDBY_MS	20000	/* for the standbys to read a new mark */
#define UDEV_READ_MS	3000
#define BEFORE		"before-rollback-%08x"

/* The snapshot with the state before the rollback. */
static struct snapshot_job before;

static int open_volume(struct rollback *r, const struct context *ctx)
{
	struct pooled *vol = r->vol;

	if (reach_snapshots(&vol->cluster, ctx->args[0], machines_in(ctx, "on")) ||
	    pooled_read(vol, ctx))
		return EXIT_REFUSED;
	if (!vol->uuid && ctx->nargs > 1 && json_array_size(all_snapshots(&vol->cluster)))
		return refuse_with(ENOENT, "found only snapshots of volume %s. %s. %s %s@%s %s'",
				   vol->name, "Run this on a machine with a copy",
				   "If it was deleted, run 'dstctl volume clone", vol->name,
				   ctx->args[1], vol->name);
	r->mark = json_number(vol->volume, "rollback");
	r->cloned = r->mark;
	return check_runs(vol);
}

static const json_t *find_before(struct rollback *r, uint64_t mark, const char *state)
{
	return json_array_get(snapshots_called(&r->vol->cluster,
					       textf("%08x", rollback_before_id(mark)), state), 0);
}

/* ---- the mark ---- */

int set_rollback_mark(struct rollback *r, uint64_t mark)
{
	r->mark = mark;
	return run_on_primary(r, mark_words(r, mark));
}

/* A rollback that follows an unfinished one keeps the state from before that one. */
static uint64_t choose_mark(struct rollback *r)
{
	uint64_t mark = r->mark & ~(uint64_t)UINT32_MAX;

	while (!mark || (!r->mark && find_before(r, mark, "ready")))
		mark = (uint64_t)(arc4random() & ROLLBACK_MAX_SERIAL) << ROLLBACK_SERIAL_SHIFT;
	return mark | (uint32_t)strtoul(json_text(r->snapshot, "id"), NULL, 16);
}

/* Waits until a machine sees that the mark is set, or removed. Its status is then in ->result. */
static int await_mark(struct rollback *r, struct machine *machine)
{
	int64_t end = now_ms() + STANDBY_MS;

	while (!machine_run(&r->vol->cluster, machine, WORDS("volume", "show", r->vol->name))) {
		if (!json_number(machine->result, "rollback") == !r->mark)
			return 0;
		if (now_ms() > end)
			return refuse("%s does not hear from volume %s. See 'dstctl status' there",
				      machine->name, r->vol->name);
		usleep(500 * 1000);
	}
	return EXIT_REFUSED;
}

int remove_rollback_mark(struct rollback *r)
{
	struct pooled *vol = r->vol;
	struct machine *m;

	remove_rollback_clone(r);
	if (set_rollback_mark(r, 0))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (!m->away && running_on(vol, m))
			await_mark(r, m);
	return 0;
}

/* ---- checks ---- */

/* Once a machine has the mark, the volume gets no new user there. */
static int check_unused_on(struct rollback *r, struct machine *machine)
{
	int64_t end = now_ms() + UDEV_READ_MS;

	while (!await_mark(r, machine)) {
		if (!json_number(machine->result, "open"))
			return 0;
		if (now_ms() > end)
			return refuse_with(EBUSY, "volume %s is in use on %s. %s", r->vol->name,
					   machine->name,
					   "Unmount it there, or stop its guest, and repeat the command");
		sleep(1);
	}
	return EXIT_REFUSED;
}

/* A machine that can't be asked may have the shared volume open, and would keep a stale cache. */
static int check_users_are_known(struct pooled *vol)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m->away && node_on(vol, m))
			return refuse_with(EHOSTUNREACH, "%s. The shared volume %s %s",
					   why_unusable(m), vol->name,
					   "may be in use there. If it is not, add --force");
	return check_no_other_standby(vol);
}

/* The primary stops its services itself when it sets the mark. */
int check_rollback_unused(struct rollback *r)
{
	struct pooled *vol = r->vol;
	struct machine *m;

	if (r->mark & ROLLBACK_WRITES)
		return 0;
	if (!json_flag(vol->volume, "shared"))
		return (r->mark || !json_array_size(json_object_get(vol->volume, "services"))) &&
		       check_unused_on(r, vol->primary);
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (running_on(vol, m) && check_unused_on(r, m))
			return EXIT_REFUSED;
	/* The mark of the rollback shuts the other users of a guest's disk out. */
	return !option(vol->ctx, "force") && !json_flag(vol->volume, "guest") &&
	       check_users_are_known(vol);
}

int check_rollback_writable(const struct rollback *r)
{
	const json_t *volume = r->vol->volume;

	if ((json_is(volume, "state", "active") || json_is(volume, "state", "degraded")) &&
	    (r->mark || health_of(volume) != DOWN) && !json_flag(volume, "too_few_copies") &&
	    !json_flag(volume, "writes_lost") && !json_number(volume, "unavailable") &&
	    !json_number(volume, "lost_extents"))
		return 0;
	return refuse("volume %s can't take all writes now. First follow 'dstctl status %s' on %s",
		      r->vol->name, r->vol->name, r->vol->primary->name);
}

static bool needs_before(struct rollback *r)
{
	return !option(r->vol->ctx, "no-snapshot") && !(r->mark & ROLLBACK_WRITES) &&
	       !(r->mark && find_before(r, r->mark, "ready"));
}

static int refuse_before(const struct rollback *r)
{
	return refuse("the present state of volume %s can't be kept, so its data is unchanged. %s",
		      r->vol->name, "--no-snapshot goes on without it, and DESTROYS that state");
}

/* Under a new snapshot, each write takes room. A full pool would also stop its other volumes. */
static int check_room_for_writes(struct rollback *r)
{
	struct pooled *vol = r->vol;
	const struct machine *m;
	const json_t *pool;
	uint64_t room;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		pool = json_object_get(m->view, "pool");
		room = sub_sat(json_number(pool, "size"), json_number(pool, "used"));
		if (json_is(copy_on(vol, m), "role", "data") && r->needs > room)
			return refuse_with(ENOSPC, "the pool of %s has %s left, and %s %s. %s",
					   m->name, sized(room), "the rollback may write",
					   sized(r->needs),
					   "'dstctl pool add' gives it another disk");
	}
	return 0;
}

static int choose_source(struct rollback *r)
{
	struct pooled *vol = r->vol;
	uintmax_t holders = 0;
	const struct machine *m;

	r->snapshot = find_snapshot(&vol->cluster, vol->name, vol->ctx->args[1]);
	if (!r->snapshot)
		return EXIT_REFUSED;
	if (is_of_earlier_volume(&vol->cluster, r->snapshot) &&
	    !option(vol->ctx, "accept-data-loss") &&
	    !(r->mark && json_is(r->snapshot, "id", textf("%08x", (uint32_t)r->mark))))
		return refuse_with(EEXIST,
				   "snapshot %s is of an earlier volume %s. 'dstctl volume clone' starts it under another name. --accept-data-loss REPLACES the data of the present volume with it",
				   json_text(r->snapshot, "id"), vol->name);
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		holders += !!ready_on(m, r->snapshot);
	if (holders >= lvm_number(r->snapshot, "data_shards"))
		return 0;
	return refuse("the snapshot has parity, and needs %s of its machines. %s %s'",
		      json_text(r->snapshot, "data_shards"), "See 'dstctl snapshot list",
		      vol->name);
}

/* Changes nothing. @mark gets the first mark of this rollback. */
static int plan(struct rollback *r, const struct context *ctx, uint64_t *mark)
{
	if (open_volume(r, ctx) || choose_source(r) || check_rollback_writable(r) ||
	    check_rollback_unused(r))
		return EXIT_REFUSED;
	*mark = choose_mark(r);
	before.id = textf("%08x", rollback_before_id(*mark));
	before.name = textf(BEFORE, rollback_before_id(*mark));
	before.seconds = "60";
	return await_resume(r->vol) ||
	       (needs_before(r) && choose_holders(&before) && refuse_before(r));
}

/* ---- the steps ---- */

static bool is_too_small(const struct rollback *r)
{
	return json_number(r->vol->volume, "size") < lvm_number(r->snapshot, "volume_size");
}

/* "volume resize" takes the lock itself, so the plan must be made again. */
static int grow_volume(struct rollback *r, uint64_t *mark)
{
	const char *size = json_text(r->snapshot, "volume_size");
	struct pooled *vol = r->vol;
	struct program resize;

	if (cluster_lock(&vol->cluster, ""))
		return EXIT_REFUSED;
	program_start(&resize,
		      WORDS("/proc/self/exe", "volume", "resize", vol->name, "--size", size), -1);
	/* Send keepalives, or the agents on the other machines would exit. */
	while (!program_wait(&resize, KEEPALIVE_MS))
		cluster_wait(&vol->cluster);
	if (resize.status)
		return refuse("volume %s can't grow to the size of the snapshot: %s", vol->name,
			      program_error(&resize));
	if (plan(r, vol->ctx, mark))
		return EXIT_REFUSED;
	return is_too_small(r) && refuse("volume %s has shrunk. Repeat the command", vol->name);
}

static int prepare(struct rollback *r, uint64_t mark)
{
	const json_t *saved = find_before(r, mark, "ready");

	if (saved)
		complete_snapshot(&r->vol->cluster, saved);
	if (remove_rollback_clone(r) || set_rollback_mark(r, mark) || check_rollback_unused(r))
		return EXIT_REFUSED;
	find_rollback_ranges(r);
	if (needs_before(r) && (check_room_for_writes(r) || take_snapshot(&before)))
		return refuse_before(r);
	return start_rollback_clone(r);
}

/* Ends a rollback that has not changed the data, and deletes its "before-rollback" snapshot. */
static int cancel_rollback(struct rollback *r)
{
	const char *id = textf("%08x", rollback_before_id(r->mark));
	struct cluster *cluster = &r->vol->cluster;

	return remove_rollback_mark(r) || cluster_look(cluster, r->vol->name) ||
	       remove_snapshots(cluster, snapshots_called(cluster, id, "new")) ||
	       remove_snapshots(cluster, snapshots_called(cluster, id, "ready"));
}

static int refuse_unfinished(const struct rollback *r)
{
	return refuse_with(EAGAIN, "the rollback of volume %s is unfinished. %s. %s %s --abort'",
			   r->vol->name, "Repeat it, or roll back to another snapshot",
			   "If neither is possible, see 'dstctl snapshot rollback", r->vol->name);
}

static int report(const struct rollback *r, const char *saved)
{
	uint64_t size = json_number(r->vol->volume, "size");
	uint64_t then = lvm_number(r->snapshot, "volume_size");
	const char *name = r->vol->name, *snapshot = json_text(r->snapshot, "snapshot");

	if (r->vol->ctx->json)
		return print_json(json_pack("{s:s, s:s, s:s?, s:o, s:o}", "volume", name,
					    "snapshot", snapshot, "before", saved,
					    "size", number_json(size),
					    "changed", number_json(r->changed)));
	printf("%s: rolled back to %s; %s changed\n", name, snapshot, sized(r->changed));
	if (size > then)
		printf("It keeps its size of %s, with zeroes after %s.\n", sized(size),
		       sized(then));
	if (saved)
		printf("To undo that: dstctl snapshot rollback %s %s\n", name, saved);
	return 0;
}

static int roll_back(struct rollback *r, const struct context *ctx)
{
	const char *saved;
	uint64_t mark = 0;

	if (plan(r, ctx, &mark) || (is_too_small(r) && grow_volume(r, &mark)))
		return r->mark ? refuse_unfinished(r) : EXIT_REFUSED;
	saved = json_string_value(json_object_get(find_before(r, mark, "ready"), "snapshot"));
	saved = needs_before(r) ? before.name : saved;
	/* The operator may be logged in through an address that is one of the services. */
	signal(SIGHUP, SIG_IGN);
	if (!prepare(r, mark) && !set_rollback_mark(r, mark | ROLLBACK_WRITES) &&
	    !write_rollback(r))
		return remove_rollback_mark(r) || report(r, saved);
	if (r->mark & ROLLBACK_WRITES) {
		remove_rollback_clone(r);
		return refuse_unfinished(r);
	}
	cancel_rollback(r);
	return EXIT_REFUSED;
}

static int abort_rollback(struct rollback *r, const struct context *ctx)
{
	const char *name = ctx->args[0];
	bool mixed;

	if (open_volume(r, ctx))
		return EXIT_REFUSED;
	if (!r->mark)
		return refuse_with(ENOENT, "volume %s has no unfinished rollback", name);
	mixed = r->mark & ROLLBACK_WRITES;
	if (mixed && !option(ctx, "accept-data-loss"))
		return refuse("volume %s has A MIX OF OLD AND NEW DATA. %s %s'. %s", name,
			      "Roll back to any snapshot in 'dstctl snapshot list", name,
			      "Or add --accept-data-loss to use the volume as it is");
	if (mixed ? remove_rollback_mark(r) : cancel_rollback(r))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:b}", "aborted", name, "mixed", mixed));
	printf("%s: rollback aborted; %s\n", name,
	       mixed ? "check its data, or restore a backup" : "its data is unchanged");
	return 0;
}

int snapshot_rollback(struct context *ctx)
{
	static struct rollback r = { .vol = &before.vol };

	if (ctx->nargs != (option(ctx, "abort") ? 1 : 2))
		return usage_error(ctx, "give either a snapshot or --abort");
	return ctx->nargs > 1 ? roll_back(&r, ctx) : abort_rollback(&r, ctx);
}
