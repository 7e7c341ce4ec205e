// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot create: quiesces the volume, takes a snapshot of each copy in sync, and resumes
 * the volume. Then each machine checks that its snapshot was taken during that quiesce.
 *
 * Several volumes are all quiesced before the first snapshot is taken. A write that has to follow
 * one which waits is never issued, so together they show what a power loss could have left.
 */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "cmd/snapshot/snapshots.h"

#define QUIESCE_SECONDS		10
#define LVS_PER_SECOND		200
#define MAX_QUIESCE_SECONDS	60
#define MAX_VOLUMES		32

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

/* Returns the nodes with data if each has only a part of the volume; else 0. */
static uint64_t count_parts(const json_t *volume)
{
	uint64_t nodes = 0;
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node)
		nodes += !json_flag(node, "witness");
	if (has_parity(volume) || json_number(volume, "columns") > 1)
		return nodes;
	return nodes > json_number(volume, "copies") &&
	       !has_word(WORDS("mirror", "sites"), json_text(volume, "policy")) &&
	       !(json_number(volume, "copies") == 1 && nodes == 2 && is_moving(volume)) ? nodes : 0;
}

/* Returns true if a machine has all data in sync, or its part. */
static bool is_holder(const struct pooled *vol, const struct machine *machine)
{
	const json_t *node = node_on(vol, machine);

	return json_is(copy_on(vol, machine), "role", "data") &&
	       json_is(node, "state", "in-sync") &&
	       (count_parts(vol->volume) ||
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
					json_number(copy_on(&t->vol, m), "snapshot_needs") +
					t->to_write, has_parity(t->vol.volume)))
			return EXIT_REFUSED;
		json_array_extend(t->holders, WORDS(m->name));
		json_array_extend(t->pools, WORDS(m->pool));
	}
	if (count_parts(t->vol.volume) && !has_enough_shards(t))
		return refuse("the pools that answer have too few %s of volume %s. %s %s",
			      has_parity(t->vol.volume) ? "shards" : "parts", t->vol.name,
			      "See 'dstctl status' on", t->vol.primary->name);
	if (json_array_size(t->holders))
		return 0;
	if (check_not_full(t->vol.primary))
		return EXIT_REFUSED;
	return refuse("no pool that answers has all of volume %s in sync. %s %s", t->vol.name,
		      "See 'dstctl status' on", t->vol.primary->name);
}

/* LVM rewrites its list of all LVs twice for each volume, so a large pool gets more time. */
static const char *default_seconds(struct snapshot_job *all, size_t nr)
{
	const struct machine *m;
	uintmax_t lvs = 0;
	size_t i;

	for (i = 0; i < nr; i++)
		for (m = all[i].vol.cluster.all; m < cluster_end(&all[i].vol.cluster); m++)
			lvs = MAX(lvs, json_number(json_object_get(m->view, "pool"), "lvs"));
	return textf("%ju", MIN(QUIESCE_SECONDS + nr - 1 + nr * lvs / LVS_PER_SECOND,
				MAX_QUIESCE_SECONDS));
}

/*
 * Passes the tags of each copy along, so that its machine need not read its pool or check the room
 * while writes wait.
 */
static void ask_holders(struct snapshot_job *t, json_t *command)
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
}

static json_t *snapshot_words(const struct snapshot_job *t, const char *when)
{
	uintmax_t parts = count_parts(t->vol.volume);
	json_t *words = WORDS("copy", "snapshot", t->vol.copy, t->name, "--id", t->id,
			      textf("--tag=generation=%s", t->generation),
			      textf("--tag=time=%s", when),
			      textf("--tag=pools=%s", join(t->pools, "+")),
			      t->tag ? "--tag" : NULL, t->tag);

	json_array_extend(words, WORDS(parts ? textf("--tag=parts=%ju", parts) : NULL));
	return words;
}

/* Waits for the step of each primary, even after a failure. Sets its result to NULL then. */
static int await_primaries(struct snapshot_job *all, size_t nr)
{
	struct snapshot_job *t;
	int status = 0;

	for (t = all; t < all + nr; t++) {
		if (!cluster_wait(&t->vol.cluster))
			continue;
		t->vol.primary->result = NULL;
		status = EXIT_REFUSED;
	}
	return status;
}

/* All connections are open, so writes wait only for LVM. An expired quiesce fails its resume. */
static int take(struct snapshot_job *all, size_t nr)
{
	const char *seconds = all->seconds ?: default_seconds(all, nr), *when;
	struct snapshot_job *t;
	int status;

	for (t = all; t < all + nr; t++)
		machine_ask(t->vol.primary,
			    WORDS("volume", "quiesce", t->vol.name, "--for", seconds));
	status = await_primaries(all, nr);
	when = number_word((uint64_t)time(NULL));
	for (t = all; t < all + nr; t++) {
		t->generation = t->vol.primary->result ?
				number_word(json_number(t->vol.primary->result, "generation")) :
				NULL;
		if (!status)
			ask_holders(t, snapshot_words(t, when));
	}
	for (t = all; t < all + nr; t++)
		status |= cluster_wait(&t->vol.cluster);
	for (t = all; t < all + nr; t++)
		if (t->generation)
			machine_ask(t->vol.primary, WORDS("volume", "resume", t->vol.name,
							  "--generation", t->generation));
	status |= await_primaries(all, nr);
	for (t = all; t < all + nr; t++)
		t->waited_ms = json_number(t->vol.primary->result, "waited_ms");
	for (t = all; !status && t < all + nr; t++)
		status = run_on_holders(t, WORDS("copy", "accept",
						 textf("%s+%s", t->vol.copy, t->id)));
	return status;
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

static int take_all(struct snapshot_job *all, size_t nr)
{
	struct snapshot_job *t;

	for (t = all; t < all + nr; t++)
		if (remove_snapshots(&t->vol.cluster,
				     snapshots_called(&t->vol.cluster, t->name, "new")))
			return EXIT_REFUSED;
	if (!take(all, nr))
		return 0;
	for (t = all; t < all + nr; t++)
		remove_failed(t);
	return EXIT_REFUSED;
}

/* Takes the snapshot on the holders that were chosen. A failure leaves nothing of it. */
int take_snapshot(struct snapshot_job *t)
{
	return take_all(t, 1);
}

/* Checks a volume that reach_snapshots() has opened, and chooses the holders. */
int plan_snapshot(struct snapshot_job *t)
{
	return check_runs(&t->vol) || check_no_rollback(&t->vol.cluster, t->vol.name, NULL) ||
	       await_resume(&t->vol) || choose_holders(t);
}

/* Adds the holders to @machines. */
static void report(struct snapshot_job *t, json_t *machines)
{
	size_t nr = json_array_size(t->holders);
	uint64_t wanted = 0;
	const json_t *node;
	size_t i;

	for_each_node(t->vol.volume, i, node)
		wanted += !json_flag(node, "witness") && !json_is(node, "state", "write-behind");
	if (nr < wanted)
		warn("warning: only %zu of %ju copies have this snapshot. %s", nr,
		     (uintmax_t)wanted, count_parts(t->vol.volume) ?
		     "The others are away, not in sync or unreadable, and never get it" :
		     "The others get it when they are in sync, and their pool can be read");
	if (!t->vol.ctx->json)
		printf("%s@%s: taken on %s; writes waited for %ju ms\n", t->vol.name, t->name,
		       join(t->holders, ", "), (uintmax_t)t->waited_ms);
	for (i = 0; i < nr; i++)
		if (!has_word(machines, word_at(t->holders, i)))
			json_array_append(machines, json_array_get(t->holders, i));
}

/* Returns the names in the order in which all commands lock them. */
static json_t *sorted_volumes(const char *list)
{
	json_t *given = split(list, ", "), *sorted = kept(json_array()), *name;
	size_t i, k;

	json_array_foreach(given, i, name) {
		for (k = 0; word_at(sorted, k) &&
		     strcmp(word_at(sorted, k), word_at(given, i)) < 0;)
			k++;
		if (!has_word(sorted, word_at(given, i)))
			json_array_insert(sorted, k, name);
	}
	return json_array_size(sorted) ? sorted : WORDS(list);
}

/*
 * An interrupted command may have completed the snapshots of some volumes. The others have the same
 * id, and are completed, too.
 */
static int check_names_are_free(struct snapshot_job *all, size_t nr)
{
	const json_t *old = NULL, *unfinished;
	struct snapshot_job *t;
	const char *volume = "";

	for (t = all; !old && t < all + nr; t++) {
		old = json_array_get(snapshots_called(&t->vol.cluster, t->name, "ready"), 0);
		volume = t->vol.name;
	}
	if (!old)
		return 0;
	for (t = all; t < all + nr; t++) {
		unfinished = json_find(all_snapshots(&t->vol.cluster), "id", json_text(old, "id"));
		if (unfinished)
			complete_snapshot(&t->vol.cluster, unfinished);
	}
	return refuse_with(EEXIST, "snapshot %s@%s exists, from %s. Choose another name", volume,
			   all->name, snapshot_time(old));
}

static int open_all(struct snapshot_job *all, const struct context *ctx, const json_t *volumes)
{
	static struct context own[MAX_VOLUMES];
	static char *args[MAX_VOLUMES][2];
	const char *id = new_snapshot_id();
	size_t i, k;

	for (i = 0; i < json_array_size(volumes); i++) {
		args[i][0] = (char *)word_at(volumes, i);
		own[i] = *ctx;
		own[i].args = args[i];
		all[i].name = ctx->args[1];
		all[i].id = id;
		all[i].seconds = option(ctx, "for");
		if (reach_snapshots(&all[i].vol.cluster, args[i][0], machines_in(ctx, "on")) ||
		    pooled_read(&all[i].vol, &own[i]))
			return EXIT_REFUSED;
		/* Sends keepalives. */
		for (k = 0; k < i; k++)
			cluster_wait(&all[k].vol.cluster);
	}
	return 0;
}

int snapshot_create(struct context *ctx)
{
	const json_t *volumes = sorted_volumes(ctx->args[0]);
	static struct snapshot_job all[MAX_VOLUMES];
	size_t nr = json_array_size(volumes), i;
	json_t *machines = kept(json_array());
	uint64_t seconds, waited_ms = 0;

	if (!option_number(ctx, "for", 1, MAX_QUIESCE_SECONDS, &seconds))
		return EXIT_USAGE;
	if (nr > MAX_VOLUMES)
		return usage_error(ctx, "one command takes snapshots of up to %d volumes",
				   MAX_VOLUMES);
	if (check_snapshot_name(ctx->args[1]) || open_all(all, ctx, volumes) ||
	    check_names_are_free(all, nr))
		return EXIT_REFUSED;
	for (i = 0; i < nr; i++)
		if (plan_snapshot(&all[i]))
			return EXIT_REFUSED;
	if (take_all(all, nr))
		return EXIT_REFUSED;
	for (i = 0; i < nr; i++) {
		report(&all[i], machines);
		waited_ms = MAX(waited_ms, all[i].waited_ms);
	}
	if (!ctx->json)
		return 0;
	return print_json(json_pack("{s:s, s:s, s:s, s:O, s:o}", "volume", ctx->args[0],
				    "snapshot", all->name, "id", all->id, "machines", machines,
				    "waited_ms", number_json(waited_ms)));
}
