// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine sync, machine rename, machine forget
 */
#include <errno.h>

#include "cmd/snapshot/upkeep.h"

/* Applies all notes of all machines. Sets @worked if there was something to do. */
static int sync_all(struct cluster *cluster, bool *worked)
{
	json_t *notes, *note;
	int status = 0;
	size_t i;

	if (cluster_reach_all(cluster))
		return EXIT_REFUSED;
	share_hints(cluster, NULL);
	share_settings(cluster);
	notes = cluster_notes(cluster);
	json_array_foreach(notes, i, note) {
		if (!note_has_work(cluster, note)) {
			status |= note_store(cluster, note);
			continue;
		}
		*worked = true;
		if (cluster_lock(cluster, "") || cluster_lock(cluster, json_text(note, "volume"))) {
			status = EXIT_REFUSED;
			continue;
		}
		/* The command that had the lock may have done the work. */
		note = json_find(cluster_notes(cluster), "id", json_text(note, "id"));
		status |= note && note_resume(cluster, note);
	}
	return cluster_lock(cluster, "") || status;
}

/* Lets this machine and all others catch up. Returns true if there was something to do. */
bool catch_up_at_boot(void)
{
	const json_t *file = cluster_file_read();
	static struct cluster cluster;
	bool worked = false;

	if (json_object_size(json_object_get(file, "machines")) > 1 ||
	    json_object_size(json_object_get(file, "notes")))
		sync_all(&cluster, &worked);
	return worked;
}

/* Gives the address of the pool to each volume whose superblock has another one. */
int announce_address(struct pool *pool)
{
	static struct cluster cluster;
	json_t *notes, *note, *copy;
	bool worked;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		add_superblock(copy);
		if (json_is(copy, "owner", HOST_OWNER) &&
		    has_other_address(copy, json_text(pool->config, "listen")) &&
		    (cluster_reach(&cluster, NULL) ||
		     note_once(&cluster, NOTE_UPDATE, json_text(copy, "volume"),
			       json_text(copy, "uuid"), cluster.all)))
			return EXIT_REFUSED;
	}
	if (cluster.nr)
		sync_all(&cluster, &worked);
	notes = cluster_notes(&cluster);
	json_array_foreach(notes, i, note)
		if (json_is(note, "kind", NOTE_UPDATE) && note_is_for(note, cluster.all->pool))
			warn("warning: volume %s does not use this address yet. %s. %s",
			     json_text(note, "volume"), "It will when its other machines are ready",
			     "If this machine has no ssh to them, run 'dstctl machine sync' on one that has");
	return 0;
}

/*
 * Returns true if the timer has nothing to do. Without a note it uses no ssh. With notes it
 * contacts only the pending machines, until one of them is back.
 */
static bool is_idle(struct cluster *cluster)
{
	const json_t *notes, *note;
	size_t i;

	if (!json_object_size(json_object_get(cluster_file_read(), "notes")) ||
	    cluster_reach(cluster, NULL))
		return true;
	notes = cluster_notes(cluster);
	json_array_foreach(notes, i, note)
		cluster_try(cluster, json_object_get(note, "pending"));
	notes = cluster_notes(cluster);
	json_array_foreach(notes, i, note)
		if (note_has_work(cluster, note) ||
		    !json_array_size(json_object_get(note, "pending")))
			return false;
	return true;
}

/*
 * Returns true if ssh can't reach the machine, although its pool accepts connections. False if a
 * reachable machine has taken over that address.
 */
static bool lacks_only_ssh(struct cluster *cluster, const struct machine *m)
{
	return m->away && !is_silent(m->listen) && accepts_connections(m->listen) &&
	       cluster_locate(cluster, m->listen)->away;
}

static int refuse_no_ssh(const struct machine *m)
{
	return refuse_with(EHOSTUNREACH, "%s is running, but ssh can't reach it: %s", m->name,
			   m->away);
}

/*
 * Logs the pending machines that run, but that ssh can't reach: the timer has no ssh agent. This is
 * not a failure, because another machine may do the work.
 */
static int log_missing_ssh(struct cluster *cluster)
{
	const json_t *notes = cluster_notes(cluster), *note;
	const struct machine *m;
	size_t i;

	json_array_foreach(notes, i, note)
		cluster_require(cluster, json_object_get(note, "pending"));
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (lacks_only_ssh(cluster, m))
			refuse_no_ssh(m);
	return 0;
}

int machine_sync(struct context *ctx)
{
	static struct cluster cluster;
	const struct machine *m;
	struct file_error error;
	bool worked, is_healing;
	json_t *notes, *note;
	int status;
	size_t i;

	kept(cluster_file_load(&error));
	if (must_keep(&error))
		return refuse("%s. %s", error.text, CLUSTER_FILE_ADVICE);
	if (option(ctx, "if-pending")) {
		status = module_is_loaded() && end_interrupted_move(ctx, false);
		status |= is_idle(&cluster) ? log_missing_ssh(&cluster) :
					      sync_all(&cluster, &worked);
		cluster_close(&cluster);
		if (!module_is_loaded())
			return status;
		run_schedules(ctx);
		is_healing = heal_volumes(ctx, running_status);
		if (!is_healing)
			make_room_for_checksums(ctx);
		return tend_snapshots(ctx, !is_healing) || status;
	}
	if (cluster_reach(&cluster, machines_in(ctx, "on")) || sync_all(&cluster, &worked))
		return EXIT_REFUSED;
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (m->away)
			warn("warning: %s", why_unusable(m));
	notes = cluster_notes(&cluster);
	json_array_foreach(notes, i, note)
		warn_of_pending(&cluster, note);
	if (ctx->json)
		return print_json(json_pack("{s:o}", "pending", number_json(i)));
	if (!i)
		puts("no work is pending");
	return 0;
}

static int refuse_unknown(const char *name)
{
	return refuse_with(ENOENT, "no machine is known as %s. See 'dstctl machine list'", name);
}

int machine_rename(struct context *ctx)
{
	const char *old = ctx->args[0], *new = ctx->args[1];
	static struct cluster cluster;
	const json_t *hint;
	struct machine *m;

	if (cluster_reach(&cluster, WORDS(new)) || cluster_reach_all(&cluster))
		return EXIT_REFUSED;
	if (*json_text(cluster.failures, new))
		return refuse_with(EHOSTUNREACH, "can't reach %s: %s", new,
				   json_text(cluster.failures, new));
	m = cluster_find(&cluster, new);
	hint = json_find(hints_for(&cluster, old), "pool", m->pool);
	if (!hint && !cluster_locate(&cluster, old) &&
	    !json_find(hints_for(&cluster, new), "pool", m->pool))
		return refuse_unknown(old);
	if (!hint && cluster_locate(&cluster, old) && cluster_locate(&cluster, old) != m)
		return refuse("%s does not have the pool of %s. Nothing was changed", new, old);
	m->ssh = new;
	share_hints(&cluster, m);
	if (ctx->json)
		return print_json(json_pack("{s:s}", "renamed", new));
	printf("the pool at %s is now reached as %s\n", m->listen, new);
	return 0;
}

/* Removes only ssh hints and notes. A volume with a node there still has its address. */
int machine_forget(struct context *ctx)
{
	json_t *changes = kept(json_object()), *hints, *hint, *notes, *note;
	static struct cluster cluster;
	struct machine *m;
	size_t i, k;

	if (cluster_reach_all(&cluster))
		return EXIT_REFUSED;
	hints = hints_for(&cluster, ctx->args[0]);
	if (!json_array_size(hints))
		return refuse_unknown(ctx->args[0]);
	notes = cluster_notes(&cluster);
	json_array_foreach(hints, i, hint) {
		m = cluster_find(&cluster, json_text(hint, "pool"));
		if (m && !m->away)
			continue;
		if (m && lacks_only_ssh(&cluster, m))
			return refuse_no_ssh(m);
		json_object_set(changes, json_text(hint, "pool"), json_null());
		json_array_foreach(notes, k, note)
			note_drop_pool(note, json_text(hint, "pool"));
	}
	if (!json_object_size(changes))
		return refuse_with(EBUSY, "%s still has its pool. First run %s there", ctx->args[0],
				   "'dstctl pool remove'");
	json_array_foreach(notes, k, note)
		note_store(&cluster, note);
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		machine_store(m, "machines", changes);
	if (cluster_wait(&cluster))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s}", "forgotten", ctx->args[0]));
	printf("%s is forgotten\n", ctx->args[0]);
	return 0;
}
