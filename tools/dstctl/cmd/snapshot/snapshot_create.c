// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot create: quiesces the volume, takes a snapshot of each copy in sync, and resumes
 * the volume. Then each machine checks that its snapshot was taken during that quiesce.
 */
#include <errno.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "cmd/snapshot/snapshots.h"

#define QUIESCE_SECONDS		10
#define LVS_PER_SECOND		200
#define MAX_QUIESCE_SECONDS	60

static int run_on_holders(struct snapshot_job *t, json_t *command)
{
	size_t i;

	for (i = 0; i < json_array_size(t->holders); i++)
		machine_ask(cluster_find(&t->vol.cluster, word_at(t->holders, i)), command);
	return cluster_wait(&t->vol.cluster);
}

/* Makes a snapshot ready on the machines where an interrupted command has left it new. */
void complete_snapshot(struct cluster *cluster, const json_t *snapshot)
{
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (snapshot_on(m, snapshot) && !ready_on(m, snapshot))
			machine_ask(m, WORDS("copy", "accept", json_text(snapshot, "name")));
	cluster_wait(cluster);
}

/* Refuses a name that is taken, but first completes that snapshot. */
static int check_name_is_free(struct snapshot_job *t)
{
	struct cluster *cluster = &t->vol.cluster;
	const json_t *old = json_array_get(snapshots_called(cluster, t->name, "ready"), 0);

	if (!old)
		return 0;
	complete_snapshot(cluster, old);
	return refuse_with(EEXIST, "snapshot %s@%s exists, from %s. Choose another name",
			   t->vol.name, t->name, snapshot_time(old));
}

/* A command that was killed may have left its quiesce. The kernel ends that soon. */
int await_resume(struct pooled *vol)
{
	int64_t end = now_ms() + MAX_QUIESCE_SECONDS * 1000;

	while (json_number(vol->volume, "quiesce_ms") && now_ms() < end) {
		sleep(1);
		if (machine_run(&vol->cluster, vol->primary, WORDS("volume", "show", vol->name)))
			return EXIT_REFUSED;
		vol->volume = vol->primary->result;
	}
	return await_given_up(vol);
}

/* Returns true if a machine has all data in sync, or shards. */
static bool is_holder(const struct pooled *vol, const struct machine *machine)
{
	const json_t *node = node_on(vol, machine);

	return json_is(copy_on(vol, machine), "role", "data") &&
	       json_is(node, "state", "in-sync") && json_number(vol->volume, "columns") <= 1 &&
	       (has_parity(vol->volume) ||
		json_number(node, "used") >= json_number(vol->volume, "size"));
}

/* Each node in sync whose pool does not answer may cost an extent one more shard. */
static bool has_enough_shards(const struct snapshot_job *t)
{
	uint64_t in_sync = 0;
	const json_t *node;
	size_t i;

	for_each_node(t->vol.volume, i, node)
		in_sync += !json_flag(node, "witness") && json_is(node, "state", "in-sync");
	return json_array_size(t->holders) + json_number(t->vol.volume, "least_copies") > in_sync;
}

static bool is_repeated(const struct snapshot_job *t, const struct machine *machine)
{
	return json_find(json_object_get(machine->view, "snapshots"), "snapshot", t->name);
}

static int check_not_full(const struct machine *machine)
{
	return check_room(json_object_get(machine->view, "pool"), machine->name, 0);
}

/* Chooses the machines that get the snapshot, and checks their room. Changes nothing. */
int choose_holders(struct snapshot_job *t)
{
	struct cluster *cluster = &t->vol.cluster;
	const struct machine *m;

	t->holders = kept(json_array());
	t->pools = kept(json_array());
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!is_holder(&t->vol, m))
			continue;
		/* A repeated command first removes its leftovers, so the room is checked later. */
		if (!is_repeated(t, m) &&
		    check_snapshot_room(json_object_get(m->view, "pool"), m->name,
					json_number(copy_on(&t->vol, m), "snapshot_needs"),
					has_parity(t->vol.volume)))
			return EXIT_REFUSED;
		json_array_extend(t->holders, WORDS(m->name));
		json_array_extend(t->pools, WORDS(m->pool));
	}
	if (has_parity(t->vol.volume) && !has_enough_shards(t))
		return refuse("the pools that answer have too few shards of volume %s. %s %s",
			      t->vol.name, "See 'dstctl status' on", t->vol.primary->name);
	if (json_array_size(t->holders))
		return 0;
	if (check_not_full(t->vol.primary))
		return EXIT_REFUSED;
	return refuse("no pool that answers has all of volume %s in sync. %s %s", t->vol.name,
		      "See 'dstctl status' on", t->vol.primary->name);
}

/* LVM rewrites its list of all LVs twice, so a large pool gets more time. */
static const char *default_seconds(struct cluster *cluster)
{
	const struct machine *m;
	uintmax_t lvs = 0;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		lvs = MAX(lvs, json_number(json_object_get(m->view, "pool"), "lvs"));
	return textf("%ju", MIN(QUIESCE_SECONDS + lvs / LVS_PER_SECOND, MAX_QUIESCE_SECONDS));
}

/*
 * Passes the tags of each copy along, so that its machine need not read its pool or check the room
 * while writes wait.
 */
static int take_on_holders(struct snapshot_job *t, json_t *command)
{
	json_t *words, *tags, *value;
	struct machine *m;
	const char *key;
	size_t i;

	for (i = 0; i < json_array_size(t->holders); i++) {
		m = cluster_find(&t->vol.cluster, word_at(t->holders, i));
		words = kept(json_copy(command));
		tags = is_repeated(t, m) ? NULL : inherited_tags(copy_on(&t->vol, m));
		json_object_foreach(tags, key, value)
			json_array_extend(words, WORDS(textf("--copy-tag=%s=%s", key,
							     json_text(tags, key))));
		machine_ask(m, words);
	}
	return cluster_wait(&t->vol.cluster);
}

/* All connections are open, so writes wait only for LVM. */
static int take(struct snapshot_job *t)
{
	struct pooled *vol = &t->vol;
	const char *generation;
	int status;

	if (machine_run(&vol->cluster, vol->primary,
			WORDS("volume", "quiesce", vol->name, "--for",
			      t->seconds ?: default_seconds(&vol->cluster))))
		return EXIT_REFUSED;
	generation = textf("%ju", (uintmax_t)json_number(vol->primary->result, "generation"));
	status = take_on_holders(t, WORDS("copy", "snapshot", vol->copy, t->name, "--id", t->id,
					  textf("--tag=generation=%s", generation),
					  textf("--tag=time=%jd", (intmax_t)time(NULL)),
					  textf("--tag=pools=%s", join(t->pools, "+"))));
	status |= machine_run(&vol->cluster, vol->primary,
			      WORDS("volume", "resume", vol->name, "--generation", generation));
	t->waited_ms = json_number(vol->primary->result, "waited_ms");
	return status ||
	       run_on_holders(t, WORDS("copy", "accept", textf("%s+%s", vol->copy, t->id)));
}

static int remove_failed(struct snapshot_job *t)
{
	struct cluster *cluster = &t->vol.cluster;

	if (cluster_look(cluster, t->vol.name) ||
	    remove_snapshots(cluster, snapshots_called(cluster, t->id, "new")) ||
	    remove_snapshots(cluster, snapshots_called(cluster, t->id, "ready")))
		return EXIT_REFUSED;
	return refuse_with(EAGAIN, "snapshot %s@%s was not taken. Repeat the command%s",
			   t->vol.name, t->name,
			   t->seconds ? "" : ". If LVM was too slow, add --for 60");
}

/* Takes the snapshot on the holders that were chosen. A failure leaves nothing of it. */
int take_snapshot(struct snapshot_job *t)
{
	struct cluster *cluster = &t->vol.cluster;

	return remove_snapshots(cluster, snapshots_called(cluster, t->name, "new")) ||
	       (take(t) && remove_failed(t));
}

static int report(struct snapshot_job *t)
{
	size_t nr = json_array_size(t->holders);
	uint64_t wanted = 0;
	const json_t *node;
	size_t i;

	for_each_node(t->vol.volume, i, node)
		wanted += !json_flag(node, "witness") && !json_is(node, "state", "write-behind");
	if (nr < wanted)
		warn("warning: only %zu of %ju copies have this snapshot. %s", nr,
		     (uintmax_t)wanted,
		     "The others never get it: they are away or not in sync, or their pool can't be read");
	if (t->vol.ctx->json)
		return print_json(json_pack("{s:s, s:s, s:s, s:O, s:o}", "volume", t->vol.name,
					    "snapshot", t->name, "id", t->id, "machines",
					    t->holders, "waited_ms", number_json(t->waited_ms)));
	printf("%s@%s: taken on %s; writes waited for %ju ms\n", t->vol.name, t->name,
	       join(t->holders, ", "), (uintmax_t)t->waited_ms);
	return 0;
}

int snapshot_create(struct context *ctx)
{
	static struct snapshot_job t;
	struct cluster *cluster = &t.vol.cluster;
	uint64_t seconds;

	t.name = ctx->args[1];
	t.id = new_snapshot_id();
	t.seconds = option(ctx, "for");
	if (!option_number(ctx, "for", 1, MAX_QUIESCE_SECONDS, &seconds))
		return EXIT_USAGE;
	if (check_snapshot_name(t.name) ||
	    reach_snapshots(cluster, ctx->args[0], machines_in(ctx, "on")) ||
	    pooled_read(&t.vol, ctx) || check_name_is_free(&t) || check_runs(&t.vol) ||
	    check_no_rollback(cluster, ctx->args[0], NULL) || await_resume(&t.vol) ||
	    choose_holders(&t))
		return EXIT_REFUSED;
	return take_snapshot(&t) || report(&t);
}
