// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine evacuate: moves all nodes and primaries off a machine. It first hands the volumes
 * over, then plans all moves, and waits for them. The timers complete the moves after an
 * interruption.
 */
#include <string.h>

#include "cluster/journal.h"
#include "cmd/machine/evacuation.h"

/**
 * struct plan - the state of the command
 * @e:		what the jobs need to know
 * @survey:	all machines
 * @from:	the one to empty
 * @is_readable: it has pools, and all of them can be read
 * @jobs:	see evacuation.h
 * @memory:	has the refusals
 */
struct plan {
	struct evacuation e;
	struct survey survey;
	struct machine *from;
	bool is_readable;
	json_t *jobs;
	json_t *memory;
};

static size_t readable_pools(const struct machine *machine)
{
	const json_t *pools = pools_in(machine->result), *pool;
	size_t count = 0, i;

	json_array_foreach(pools, i, pool)
		count += !*json_text(pool, "error");
	return count;
}

/* Reads all machines. No other command or timer plans a move until survey_end(). */
static int look(struct plan *p)
{
	const json_t *to = machines_in(p->e.ctx, "to"), *job;
	struct cluster *cluster = &p->survey.cluster;
	bool named[MAX_MACHINES] = { 0 };
	const struct machine_view *m;
	size_t i;

	if (cluster_reach(cluster, to) || cluster_reach_all(cluster))
		return EXIT_REFUSED;
	json_array_foreach(p->jobs, i, job)
		if (cluster_connect(cluster, json_object_get(job, "machines")))
			return EXIT_REFUSED;
	p->from = reach_evacuated(cluster, p->e.ctx->args[0]);
	if (!p->from || survey_lock(&p->survey) || survey_take(&p->survey, p->memory))
		return EXIT_REFUSED;
	for (i = 0; word_at(to, i); i++)
		named[cluster_find(cluster, word_at(to, i)) - cluster->all] = true;
	if (named[p->from - cluster->all])
		return refuse("--to can't name %s itself", p->e.ctx->args[0]);
	begin_evacuation(&p->survey.view, i ? named : NULL);
	p->e.tag = *p->from->pool ? p->from->pool : p->from->name;
	p->e.allowed = kept(json_array());
	for (i = 0, m = p->survey.view.machines; i < cluster->nr; i++, m++)
		if (!p->survey.view.unwanted[i] && !m->second_site && &cluster->all[i] != p->from)
			json_array_extend(p->e.allowed, WORDS(cluster->all[i].pool));
	i = readable_pools(p->from);
	p->is_readable = i && i == json_array_size(pools_in(p->from->result));
	return 0;
}

/* Otherwise its empty pool would be the first choice for each new node. */
static int mark_evacuated(struct plan *p)
{
	struct cluster *cluster = &p->survey.cluster;
	json_t *changes = kept(json_object());

	if (p->e.dry_run || !*p->from->pool)
		return 0;
	json_object_set(edit_setting(cluster, changes, machine_setting_id(cluster, p->from)),
			"evacuated", json_true());
	return store_settings(cluster, changes);
}

/* ---- the volumes ---- */

/* Returns the index of a volume in the survey, or NO_INDEX. */
static int find_volume(const struct plan *p, const char *uuid)
{
	int i = p->survey.nr;

	while (i-- && !json_is(json_array_get(p->survey.statuses, (size_t)i), "uuid", uuid))
		;
	return i;
}

/* Returns true if the survey shows, or can't rule out, that a volume has a node on the machine. */
static bool may_have_node(const struct plan *p, const char *uuid)
{
	int i = find_volume(p, uuid);
	const json_t *status = json_array_get(p->survey.statuses, (size_t)i);

	return !status || json_find(json_object_get(status, "nodes"), "where", "") ||
	       machine_node(p->from, status,
			    &p->survey.cluster.all[p->survey.volumes[i].primary] == p->from);
}

static void add_job(struct plan *p, const char *name, const char *uuid)
{
	if (!json_find(p->jobs, "uuid", uuid))
		json_array_append_new(p->jobs, json_pack("{s:s, s:s, s:O}", "name", name, "uuid",
							 uuid, "machines",
							 machines_of(&p->survey, uuid)));
}

static void list_volumes(struct plan *p)
{
	const struct machine *m;
	json_t *copies, *item;
	size_t i;

	for (m = p->survey.cluster.all; m < cluster_end(&p->survey.cluster); m++) {
		copies = from_all_pools(m->result, "copies");
		json_array_foreach(copies, i, item)
			if (m == p->from || json_is(item, "evacuates", p->e.tag) ||
			    may_have_node(p, json_text(item, "uuid")))
				add_job(p, json_text(item, "volume"), json_text(item, "uuid"));
	}
	json_array_foreach(json_object_get(p->from->result, "volumes"), i, item)
		add_job(p, json_text(item, "name"), json_text(item, "uuid"));
	json_array_foreach(p->jobs, i, item)
		json_object_set_new(item, "place",
				    json_sprintf("[%zu/%zu]", i + 1, json_array_size(p->jobs)));
}

/* ---- the moves ---- */

static int plan_node(struct plan *p, json_t *job, json_t *changes)
{
	int volume = find_volume(p, json_text(job, "uuid")), index = 0;
	const json_t *status = json_array_get(p->survey.statuses, (size_t)volume);
	const json_t *node = json_node(status, json_number(job, "node"));
	struct survey *s = &p->survey;
	const char *name = json_text(job, "name"), *to;
	struct decision d;
	json_t *entry;

	if (!node || s->volumes[volume].move.phase)
		return 0;
	while (node_in(status, index) != node)
		index++;
	if (json_flag(job, "async") && !option(p->e.ctx, "to"))
		return refuse("%s has the asynchronous copy of volume %s. %s", p->from->name, name,
			      "Name a machine at that site with --to");
	d = plan_evacuation(&s->view, &s->volumes[volume], index, replacement_size(status, node));
	if (d.wait)
		return refuse("no machine can take the node of volume %s: %s. %s", name,
			      lacks_text(&s->view, &d.wish),
			      "With --to, name one that has a pool, and no node of this volume");
	entry = edit_setting(&s->cluster, changes, textf("move:%s", json_text(job, "uuid")));
	describe_move(entry, s, volume, &d);
	json_object_set_new(entry, "tag", json_sprintf("evacuates=%s", p->e.tag));
	to = s->cluster.all[d.to].name;
	if (p->e.dry_run)
		json_object_set_new(job, "to", json_string(to));
	if (s->cluster.all[d.to].ssh)
		json_array_extend(json_object_get(job, "machines"),
				  WORDS(s->cluster.all[d.to].ssh));
	tell_progress(&p->e, job,
		      textf("%s its %s to %s", p->e.dry_run ? "would move" : "moving",
			    d.wish.witness ? "witness" :
			    json_flag(job, "async") ? "asynchronous copy" : "copy", to));
	return 0;
}

static bool must_move(const json_t *job)
{
	return !json_flag(job, "failed") && json_is_integer(json_object_get(job, "node"));
}

/* The volumes with the fewest copies choose first, because the room may not suffice for all. */
static int plan_nodes(struct plan *p, const json_t *jobs)
{
	json_t *changes = kept(json_object()), *job;
	uint64_t copies;
	size_t i;

	for (copies = 0; copies <= MAX_MACHINES; copies++)
		json_array_foreach(jobs, i, job)
			if (must_move(job) && json_number(job, "copies") == copies &&
			    plan_node(p, job, changes))
				json_object_set(job, "failed", json_true());
	return !p->e.dry_run && json_object_size(changes) &&
	       store_settings(&p->survey.cluster, changes);
}

static json_t *without_failed(const json_t *jobs)
{
	json_t *left = kept(json_array()), *job;
	size_t i;

	json_array_foreach(jobs, i, job)
		if (!json_flag(job, "failed"))
			json_array_append(left, job);
	return left;
}

/* Returns the jobs whose node is still there, because its new machine has refused it. */
static json_t *for_next_pass(struct plan *p, const json_t *jobs)
{
	json_t *left = kept(json_array()), *job;
	size_t i;

	json_array_foreach(jobs, i, job) {
		if (p->e.dry_run || !must_move(job))
			continue;
		note_refusal(p->memory, json_text(job, "uuid"), json_text(job, "refused_by"));
		json_array_append(left, job);
	}
	return left;
}

static int run_jobs(struct plan *p, const json_t *jobs, int (*work)(void *arg, json_t *job))
{
	const json_t *sorted = in_turn(without_failed(jobs), all_settings(&p->survey.cluster));
	struct crew crew = { .work = work, .arg = &p->e };

	survey_end(&p->survey);
	crew_run(&crew, sorted);
	return look(p);
}

static int evacuate_all(struct plan *p)
{
	json_t *jobs = p->jobs, *job;
	int passes;
	size_t i;

	if (run_jobs(p, jobs, prepare_evacuation))
		return EXIT_REFUSED;
	for (passes = 0; json_array_size(jobs) && passes < p->survey.view.nr; passes++) {
		if (plan_nodes(p, jobs) || run_jobs(p, jobs, complete_evacuation))
			return EXIT_REFUSED;
		jobs = for_next_pass(p, jobs);
	}
	json_array_foreach(jobs, i, job)
		json_object_set(job, "failed", json_true());
	if (p->e.dry_run)
		return 0;
	survey_end(&p->survey);
	move_snapshots(p->e.ctx, p->jobs, p->e.ctx->args[0]);
	return look(p);
}

/* ---- the result ---- */

/* Adds the snapshots of a machine to @all. Those of other machines are counted in "others". */
static void count_snapshots(struct plan *p, const struct machine *machine, json_t *all)
{
	json_t *lv, *first;
	size_t i;

	json_array_foreach(json_object_get(machine->result, "snapshots"), i, lv) {
		if (!json_is(lv, "state", "ready") || is_base(lv) ||
		    json_is(lv, "auto", json_text(lv, "snapshot")))
			continue;
		first = json_object_get(all, json_text(lv, "name")) ?: lv;
		json_object_set(all, json_text(lv, "name"), first);
		if (machine != p->from)
			json_object_set_new(first, "others",
					    number_json(json_number(first, "others") + 1));
		if (machine == p->from || (!p->is_readable && *p->from->pool &&
					   strstr(json_text(lv, "pools"), p->from->pool)))
			json_object_set(first, "there", json_true());
	}
}

/* Returns the snapshots that no other machine has, or of which they have too few shards. */
static json_t *lone_snapshots(struct plan *p, bool *complete)
{
	json_t *all = kept(json_object()), *lone = kept(json_array()), *lv;
	struct cluster *cluster = &p->survey.cluster;
	struct machine *m;
	const char *name;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (readable_pools(m))
			machine_ask(m, WORDS("pool", "show"));
		m->result = NULL;
	}
	cluster_wait(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		count_snapshots(p, m, all);
	json_object_foreach(all, name, lv)
		if (json_flag(lv, "there") &&
		    json_number(lv, "others") < (lvm_number(lv, "data_shards") ?: 1))
			json_array_extend(lone, WORDS(textf("%s@%s", json_text(lv, "volume"),
							    json_text(lv, "snapshot"))));
	*complete = json_object_get(p->from->result, "snapshots") && p->is_readable;
	return lone;
}

static json_t *result_of(const json_t *job)
{
	return json_pack("{s:s, s:s, s:b, s:O*, s:O*}", "volume", json_text(job, "name"), "uuid",
			 json_text(job, "uuid"), "moved", !json_flag(job, "failed"), "to",
			 json_object_get(job, "to"), "primary", json_object_get(job, "primary"));
}

static int report(struct plan *p)
{
	json_t *entries = kept(json_array()), *left = kept(json_array()), *job;
	const char *name = p->from->name;
	bool complete;
	json_t *lone = lone_snapshots(p, &complete);
	size_t i;

	json_array_foreach(p->jobs, i, job) {
		json_array_append_new(entries, result_of(job));
		if (json_flag(job, "failed"))
			json_array_extend(left, WORDS(json_text(job, "name")));
	}
	if (!complete)
		warn("warning: can't read the pool of %s. %s", name,
		     "Volumes and snapshots that only it has are not known here");
	if (p->e.ctx->json)
		print_json(json_pack("{s:s, s:b, s:O, s:O, s:b}", "machine", name, "dry_run",
				     p->e.dry_run, "volumes", entries, "lone_snapshots", lone,
				     "pool_read", complete));
	else if (json_array_size(lone) && p->e.dry_run)
		printf("These snapshots exist only on %s, and would move, too:\n", name);
	else if (json_array_size(lone))
		printf("These snapshots exist only on %s. To keep one, back it up or clone it:\n",
		       name);
	for (i = 0; !p->e.ctx->json && word_at(lone, i); i++)
		printf("  %s\n", word_at(lone, i));
	if (json_array_size(left))
		return refuse("these volumes %s %s: %s", p->e.dry_run ? "would need" : "still need",
			      name, join(left, ", "));
	if (!p->e.ctx->json)
		puts(p->e.dry_run ? "Nothing was changed" :
		     textf("No %svolume needs %s any more", complete ? "" : "known ", name));
	return 0;
}

int machine_evacuate(struct context *ctx)
{
	static struct plan p;

	p.e = (struct evacuation){ .ctx = ctx, .dry_run = option(ctx, "dry-run") };
	p.jobs = kept(json_array());
	p.memory = kept(json_pack("{s:{}}", "refusals"));
	if (look(&p))
		return EXIT_REFUSED;
	list_volumes(&p);
	mark_evacuated(&p);
	return evacuate_all(&p) || report(&p);
}
