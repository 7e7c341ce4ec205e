// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl cluster rebalance: plans all moves of copies, waits for them, and then moves primaries.
 * The plan is in the shared settings, so the timers complete the copies after an interruption.
 */
#include <errno.h>

#include "cluster/journal.h"
#include "cmd/snapshot/upkeep.h"

/* A pass moves one copy of a volume, and never that of its primary. So it may take several. */
#define MAX_PASSES	6

/**
 * struct rebalance - the state of the command
 * @ctx:	the command line
 * @survey:	all machines
 * @copies:	for each move of a copy in this pass: "name", "uuid", "from" and "to"
 * @primaries:	likewise
 * @has_fixed:	a volume is open, or has services
 * @failed:	the names of the volumes whose moves have failed
 */
struct rebalance {
	const struct context *ctx;
	struct survey survey;
	json_t *copies;
	json_t *primaries;
	bool has_fixed;
	json_t *failed;
};

static void add_move(struct rebalance *r, json_t *moves, int volume, int from, int to)
{
	const json_t *status = json_array_get(r->survey.statuses, (size_t)volume);
	const struct machine_view *machines = r->survey.view.machines;

	json_array_append_new(moves, json_pack("{s:s, s:s, s:s, s:s}", "name",
					       json_text(status, "name"), "uuid",
					       json_text(status, "uuid"), "from",
					       machines[from].name, "to", machines[to].name));
	if (!r->ctx->json && option(r->ctx, "dry-run"))
		printf("%s: would move its %s from %s to %s\n", json_text(status, "name"),
		       moves == r->copies ? "copy" : "primary", machines[from].name,
		       machines[to].name);
}

static int plan_copies(struct rebalance *r)
{
	json_t *changes = kept(json_object());
	struct survey *s = &r->survey;
	struct decision d;
	const char *uuid;
	int i;

	while ((i = plan_balance(&s->view, s->volumes, s->nr, &d)) != NO_INDEX) {
		uuid = json_text(json_array_get(s->statuses, (size_t)i), "uuid");
		add_move(r, r->copies, i, s->volumes[i].nodes[d.node].machine, d.to);
		describe_move(edit_setting(&s->cluster, changes, textf("move:%s", uuid)), s, i, &d);
		/* From here on, the view has the result. */
		s->volumes[i].nodes[d.node].machine = d.to;
	}
	if (option(r->ctx, "dry-run") || !json_object_size(changes))
		return 0;
	return store_settings(&s->cluster, changes);
}

static int move_copy(void *rebalance, json_t *job)
{
	const struct rebalance *r = rebalance;
	struct outcome outcome = { .quiet = r->ctx->json };
	static struct pooled vol;
	int status = open_job(&vol, r->ctx, job) || await_move(&vol, &outcome);

	cluster_close(&vol.cluster);
	return status || outcome.refusal;
}

static void move_copies(struct rebalance *r)
{
	json_t *jobs = in_turn(kept(json_deep_copy(r->copies)), all_settings(&r->survey.cluster));
	struct crew crew = { .work = move_copy, .arg = r };
	json_t *job;
	size_t i;

	json_array_foreach(jobs, i, job)
		json_object_set(job, "machines", machines_of(&r->survey, json_text(job, "uuid")));
	survey_end(&r->survey);
	crew_run(&crew, jobs);
	json_array_foreach(jobs, i, job)
		if (json_flag(job, "failed"))
			json_array_extend(r->failed, WORDS(json_text(job, "name")));
	move_snapshots(r->ctx, jobs, NULL);
}

static void move_primary(struct rebalance *r, int volume, int to)
{
	const json_t *status = json_array_get(r->survey.statuses, (size_t)volume);
	struct machine *all = r->survey.cluster.all;
	struct volume_view *v = &r->survey.volumes[volume];
	const char *name = json_text(status, "name");
	const char *text = textf("%s is the primary now, for a rebalance", all[to].name);

	add_move(r, r->primaries, volume, v->primary, to);
	r->survey.view.machines[v->primary].primaries--;
	r->survey.view.machines[to].primaries++;
	v->can_switch = false;
	if (option(r->ctx, "dry-run"))
		return;
	if (machine_run(&r->survey.cluster, &all[v->primary],
			WORDS("volume", "demote", name, "--to",
			      json_text(all[to].hello, "host")))) {
		json_array_extend(r->failed, WORDS(name));
		return;
	}
	log_move(status, NULL, "done", text);
	if (!r->ctx->json)
		printf("%s: %s\n", name, text);
}

static void move_primaries(struct rebalance *r)
{
	struct survey *s = &r->survey;
	bool moved = true;
	int to, i;

	for (i = 0; i < s->nr; i++) {
		r->has_fixed |= s->volumes[i].has_services ||
				json_number(json_array_get(s->statuses, (size_t)i), "open");
		if (s->volumes[i].move.cause == CAUSE_BALANCE && option(r->ctx, "dry-run"))
			s->volumes[i].move.phase = MOVE_NONE;
	}
	while (moved) {
		for (moved = false, i = 0; i < s->nr; i++) {
			to = better_primary(&s->view, &s->volumes[i]);
			if (to != NO_INDEX)
				move_primary(r, i, to);
			moved |= to != NO_INDEX;
		}
	}
}

static int look(struct rebalance *r)
{
	if (survey_lock(&r->survey) || survey_take(&r->survey, NULL))
		return EXIT_REFUSED;
	if (is_outage(&r->survey.view))
		return refuse_with(EHOSTUNREACH,
				   "many machines are away. See 'dstctl machine list'");
	return 0;
}

static int run_pass(struct rebalance *r)
{
	r->copies = kept(json_array());
	r->primaries = kept(json_array());
	if (look(r) || plan_copies(r))
		return EXIT_REFUSED;
	if (!option(r->ctx, "dry-run") && json_array_size(r->copies)) {
		move_copies(r);
		if (survey_take(&r->survey, NULL))
			return EXIT_REFUSED;
	}
	if (cluster_lock(&r->survey.cluster, ""))
		return EXIT_REFUSED;
	move_primaries(r);
	survey_end(&r->survey);
	return 0;
}

static void say_why_none(const struct rebalance *r)
{
	puts("No move would make the cluster more even");
	if (!r->has_fixed)
		return;
	puts("A primary that is open or has services stays, and so does its copy.");
	puts("The other copies of a volume with services move only to machines that have them.");
}

int cluster_rebalance(struct context *ctx)
{
	json_t *copies = kept(json_array()), *primaries = kept(json_array());
	bool dry_run = option(ctx, "dry-run");
	static struct rebalance r;
	int passes = 0;

	r.ctx = ctx;
	r.failed = kept(json_array());
	do {
		if (run_pass(&r))
			return EXIT_REFUSED;
		json_array_extend(copies, r.copies);
		json_array_extend(primaries, r.primaries);
	} while (!dry_run && !json_array_size(r.failed) && ++passes < MAX_PASSES &&
		 json_array_size(r.copies) + json_array_size(r.primaries));
	if (ctx->json)
		print_json(json_pack("{s:b, s:O, s:O}", "dry_run", dry_run, "copies", copies,
				     "primaries", primaries));
	else if (!json_array_size(copies) && !json_array_size(primaries))
		say_why_none(&r);
	else if (dry_run)
		puts("Nothing was changed. After these moves, the command may find further ones");
	if (json_array_size(r.failed))
		return refuse("these volumes have not moved: %s", join(r.failed, ", "));
	return 0;
}
