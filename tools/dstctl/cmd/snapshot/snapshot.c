// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot delete, rename, open, close, diff. None of them needs the volume.
 */
#include <errno.h>
#include <stdlib.h>

#include "cmd/snapshot/snapshots.h"

static struct cluster cluster;

static int reach(const struct context *ctx)
{
	if (!has_word(WORDS("delete", "rename"), ctx->command->verb))
		cluster.absent = ABSENT_ANY;
	return reach_snapshots(&cluster, ctx->args[0], machines_in(ctx, "on"));
}

/* Returns the snapshot of the first two arguments, or NULL after an error. */
static const json_t *reach_one(const struct context *ctx)
{
	return reach(ctx) ? NULL : find_snapshot(&cluster, ctx->args[0], ctx->args[1]);
}

static int check_owner(const json_t *snapshot)
{
	if (json_is(snapshot, "owner", HOST_OWNER))
		return 0;
	return refuse("snapshot %s belongs to %s. Change it there", json_text(snapshot, "snapshot"),
		      json_text(snapshot, "owner"));
}

static int report(const struct context *ctx, const json_t *snapshot, const char *what)
{
	json_t *absent = absent_holders(&cluster, snapshot);

	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:O}", "volume", ctx->args[0], what,
					    ctx->args[1], "left_on", absent));
	printf("%s@%s: %s\n", ctx->args[0], ctx->args[1], what);
	return 0;
}

/* Deletes snapshots of a @volume that @from has open. If one is in use anywhere, it stays whole. */
int delete_snapshots(struct cluster *from, const char *volume, const json_t *snapshots)
{
	const json_t *one;
	struct machine *m;
	size_t i;

	json_array_foreach(snapshots, i, one) {
		if (check_owner(one) || check_no_rollback(from, volume, one) ||
		    delete_open_clone(find_open_clone(from, one)))
			return EXIT_REFUSED;
		for (m = from->all; m < cluster_end(from); m++)
			if (check_not_cloning(snapshot_on(m, one)))
				return EXIT_REFUSED;
		for (m = from->all; m < cluster_end(from); m++)
			if (json_flag(snapshot_on(m, one), "open"))
				machine_ask(m, WORDS("copy", "close", json_text(one, "name")));
		if (cluster_wait(from))
			return EXIT_REFUSED;
	}
	return remove_snapshots(from, snapshots);
}

/* Also removes the incomplete snapshots with that name. */
int snapshot_delete(struct context *ctx)
{
	const json_t *snapshot;
	json_t *all, *one;

	if (reach(ctx))
		return EXIT_REFUSED;
	all = snapshots_called(&cluster, ctx->args[1], "new");
	snapshot = json_array_get(all, 0);
	one = snapshots_called(&cluster, ctx->args[1], "ready");
	if (!snapshot || json_array_size(one))
		snapshot = find_snapshot(&cluster, ctx->args[0], ctx->args[1]);
	if (!snapshot)
		return EXIT_REFUSED;
	json_array_extend(all, one);
	return delete_snapshots(&cluster, ctx->args[0], all) || report(ctx, snapshot, "deleted");
}

int snapshot_rename(struct context *ctx)
{
	const char *name = ctx->args[2];
	const json_t *snapshot = check_snapshot_name(name) ? NULL : reach_one(ctx);
	json_t *note;

	if (!snapshot || check_owner(snapshot))
		return EXIT_REFUSED;
	if (name_is_taken(&cluster, snapshot, name))
		return refuse_with(EEXIST, "snapshot %s@%s exists. Choose another name",
				   ctx->args[0], name);
	note = snapshot_note(&cluster, NOTE_RENAME_SNAPSHOT, snapshot);
	json_object_set_new(note, "name", json_string(name));
	note_supersede(&cluster, note, SNAPSHOT_SERIAL);
	return change_snapshot(&cluster, note) || report(ctx, snapshot, "renamed");
}

static int run_here(const struct context *ctx, const char *verb, const json_t *snapshot)
{
	if (machine_run(&cluster, cluster.all, WORDS("copy", verb, json_text(snapshot, "name"))))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_incref(cluster.all->result)) : 0;
}

int snapshot_open(struct context *ctx)
{
	const json_t *snapshot = reach_one(ctx);

	if (!snapshot)
		return EXIT_REFUSED;
	if (!ready_on(cluster.all, snapshot))
		return open_remote_snapshot(ctx, &cluster, snapshot);
	return run_here(ctx, "open", snapshot) ||
	       (!ctx->json && puts(json_text(cluster.all->result, "device")) < 0);
}

int snapshot_close(struct context *ctx)
{
	const json_t *snapshot = reach_one(ctx);

	if (!snapshot)
		return EXIT_REFUSED;
	if (ready_on(cluster.all, snapshot))
		return run_here(ctx, "close", snapshot);
	return delete_open_clone(find_open_clone(&cluster, snapshot)) ||
	       (ctx->json && print_json(json_pack("{s:s}", "closed", json_text(snapshot, "name"))));
}

/* @old may be NULL. */
static int diff_on(const struct context *ctx, struct machine *machine, const json_t *old,
		   const json_t *new)
{
	const char *from = old ? json_text(old, "name") : NULL, *to = json_text(new, "name");
	struct ranges changes = { 0 };
	const json_t *ranges, *range;
	size_t i;

	if (machine == cluster.all)
		return cluster_lock(&cluster, "") || diff_here(ctx, from, to);
	if (machine_run(&cluster, machine, WORDS("copy", "diff", from ?: to, from ? to : NULL)))
		return EXIT_REFUSED;
	ranges = json_object_get(machine->result, "ranges");
	if (!ranges)
		return refuse("%s has not sent the ranges. Run the command there", machine->name);
	json_array_foreach(ranges, i, range)
		ranges_add(&changes, json_number(range, "start") >> 9,
			   (json_number(range, "start") + json_number(range, "length")) >> 9,
			   json_flag(range, "zero"));
	print_diff(ctx, new, !old, &changes);
	free(changes.all);
	return 0;
}

int snapshot_diff(struct context *ctx)
{
	const json_t *new = reach_one(ctx), *old = ctx->nargs > 2 ? new : NULL;
	struct machine *m;

	if (old)
		new = find_snapshot(&cluster, ctx->args[0], ctx->args[2]);
	if (!new)
		return EXIT_REFUSED;
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (ready_on(m, old) && ready_on(m, new) &&
		    json_is(old, "uuid", json_text(new, "uuid")))
			return diff_on(ctx, m, old, new);
	if (old)
		warn("warning: no machine can compare the snapshots, so all is listed as changed");
	for (m = cluster.all; !ready_on(m, new); m++)
		;
	return diff_on(ctx, m, NULL, new);
}
