// SPDX-License-Identifier: GPL-2.0
/*
 * The work of the timer for the volumes whose primary this machine is. The module makes sure that
 * each volume has only one such machine, so healing needs no election.
 *
 * While all is well, or a lost node may still return, this uses no ssh.
 */
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster/converge.h"
#include "cluster/journal.h"

#define ROUND_MS	50000	/* the timer starts the next run after a minute */
#define MAX_GAP_MS	120000	/* a longer time between two runs counts only so much */
#define REFUSAL_MS	600000	/* a machine that has refused a node is not asked for so long */
#define POLL_MS		1000

/**
 * struct healer - one run of the timer
 * @ctx:	the command line
 * @memory:	see journal.h
 * @settings:	those of this machine
 * @volumes:	the status of its primaries in pools
 * @jobs:	the last for each uuid. It is due again at "due_at", or with another "fingerprint"
 * @crew:	runs them
 */
struct healer {
	const struct context *ctx;
	json_t *memory;
	const json_t *settings;
	json_t *volumes;
	json_t *jobs;
	struct crew crew;
};

static void say(struct healer *h, const json_t *status, enum wait wait, const char *text)
{
	bool is_stuck = wait != WAIT_DELAY && wait != WAIT_SLOT && wait != WAIT_COPYING;
	json_t *volumes = json_object_get(h->memory, "volumes");

	if (*text)
		json_object_set_new(volumes, json_text(status, "uuid"),
				    json_pack("{s:o, s:b}", "healing", text_json(text),
					      "healing_waits", is_stuck));
	else
		json_object_del(volumes, json_text(status, "uuid"));
}

/* The volumes with the fewest copies come first. */
static void read_volumes(struct healer *h, json_t *all)
{
	const json_t *file = cluster_file_read();
	json_t *status;
	size_t i, at;

	h->settings = json_object_get(file, "settings");
	h->volumes = kept(json_array());
	json_array_foreach(all, i, status) {
		if (!is_pooled_primary(status))
			continue;
		name_machines(status, file);
		for (at = json_array_size(h->volumes); at; at--)
			if (json_number(json_array_get(h->volumes, at - 1), "least_copies") <=
			    json_number(status, "least_copies"))
				break;
		json_array_insert(h->volumes, at, status);
	}
}

/*
 * A bad disk may begin and fail a resync again and again, and the module then counts its time anew.
 * So a resync only stops this count.
 */
static void count_downtimes(struct healer *h)
{
	uint64_t now = (uint64_t)now_ms(), gap = sub_sat(now, json_number(h->memory, "time"));
	json_t *before = json_object_get(h->memory, "nodes"), *nodes = json_object(), *past;
	static struct volume_view v;
	const json_t *status;
	const char *uuid;
	size_t i;
	int k;

	json_array_foreach(h->volumes, i, status) {
		view_volume(&v, status, h->settings, NULL);
		for (k = 0; k < v.nr; k++) {
			uuid = json_text(node_in(status, k), "uuid");
			if (v.nodes[k].condition == NODE_WORKS || !*uuid)
				continue;
			past = json_incref(json_object_get(before, uuid));
			if (past && v.nodes[k].condition == NODE_LOST)
				json_object_set_new(past, "lost_ms",
						    number_json(json_number(past, "lost_ms") +
								MIN(gap, MAX_GAP_MS)));
			json_object_set_new(nodes, uuid, past ?: json_object());
		}
	}
	json_object_set_new(h->memory, "nodes", nodes);
	json_object_set_new(h->memory, "time", number_json(now));
}

static void forget_old_refusals(struct healer *h)
{
	json_t *refusals = json_object_get(h->memory, "refusals"), *when;
	const char *key;
	void *next;

	json_object_foreach_safe(refusals, next, key, when)
		if (now_ms() - json_integer_value(when) > REFUSAL_MS)
			json_object_del(refusals, key);
}

/* Returns the copies on other machines than the primary. */
static uint64_t count_remote_copies(const json_t *status)
{
	const json_t *node;
	uint64_t copies = 0;
	size_t i;

	for_each_node(status, i, node)
		copies += !json_flag(node, "witness") && json_is(node, "state", "in-sync") &&
			  strstr(json_text(node, "where"), "://");
	return copies;
}

/* Returns true if a decision needs the other machines. Otherwise it is made here. */
static bool needs_survey(struct healer *h, const json_t *status)
{
	static struct cluster_view view;
	static struct volume_view v;
	struct decision d;
	int i;

	view_settings(&view, h->settings);
	view_volume(&v, status, h->settings, h->memory);
	d = plan_healing(&view, &v);
	say(h, status, d.wait, d.node == NO_INDEX ? "" : wait_text(&view, status, &d));
	for (i = 0; i < v.nr; i++)
		if (v.nodes[i].condition == NODE_LOST &&
		    !why_node_stays(&view, &v, i, CAUSE_LOST))
			return true;
	return d.node == NO_INDEX && v.has_services && view.heals && v.heals &&
	       json_number(status, "standbys") < count_remote_copies(status);
}

/* The volumes with the fewest copies choose first, because the room may not suffice for all. */
static void plan_volumes(struct healer *h, struct survey *s, json_t *changes)
{
	uint64_t copies, most = 0;
	const json_t *status;
	struct decision d;
	size_t i;

	for (copies = 0; copies <= most; copies++) {
		json_array_foreach(s->statuses, i, status) {
			if (json_number(status, "least_copies") > most)
				most = json_number(status, "least_copies");
			if (s->volumes[i].primary || s->volumes[i].move.phase ||
			    json_number(status, "least_copies") != copies)
				continue;
			d = plan_healing(&s->view, &s->volumes[i]);
			say(h, status, d.wait,
			    d.node == NO_INDEX ? "" : wait_text(&s->view, status, &d));
			if (d.node != NO_INDEX && !d.wait)
				describe_move(edit_setting(&s->cluster, changes,
							   textf("move:%s",
								 json_text(status, "uuid"))),
					      s, (int)i, &d);
		}
	}
}

/* The lock makes the primaries choose in turn. Otherwise all would take the same emptiest pool. */
static void plan(struct healer *h)
{
	json_t *changes = kept(json_object()), *asking = kept(json_array()), *status;
	static struct survey s;
	int failed;
	size_t i;

	json_array_foreach(h->volumes, i, status)
		if (!move_of(h->settings, json_text(status, "uuid")) && needs_survey(h, status))
			json_array_append(asking, status);
	if (!json_array_size(asking))
		return;
	failed = survey_lock(&s) || survey_take(&s, h->memory);
	if (!failed)
		plan_volumes(h, &s, changes);
	failed = failed || (json_object_size(changes) && store_settings(&s.cluster, changes));
	for (i = 0; failed && i < json_array_size(asking); i++)
		say(h, json_array_get(asking, i), WAIT_MACHINE,
		    textf("can't ask the other machines: %s", last_error()));
	survey_end(&s);
}

static int take_steps(void *healer, json_t *job)
{
	const struct healer *h = healer;
	struct outcome o = { .memory = h->memory, .quiet = h->ctx->json };
	static struct pooled vol;
	int status = open_job(&vol, h->ctx, job) || converge(&vol, &o);

	json_object_update_new(job, json_pack("{s:i, s:s*, s:o*, s:s*, s:s*}", "wait", o.wait,
					      "text", o.text, "refusal",
					      o.refusal ? text_json(o.refusal) : NULL,
					      "refused_by", o.refused_by, "relapsed", o.relapsed));
	cluster_close(&vol.cluster);
	return status;
}

static void take_result(struct healer *h, json_t *job)
{
	enum wait wait = json_flag(job, "failed") ? WAIT_MACHINE : json_number(job, "wait");

	if (json_flag(job, "failed"))
		say(h, job, wait,
		    textf("has failed, and tries again: %s", json_text(job, "error")));
	else if (*json_text(job, "refusal") && !wait)
		say(h, job, WAIT_MACHINE,
		    textf("tries another machine, because %s", json_text(job, "refusal")));
	else
		say(h, job, wait, wait ? json_text(job, "text") : "");
	if (*json_text(job, "refused_by"))
		note_refusal(h->memory, json_text(job, "uuid"), json_text(job, "refused_by"));
	json_object_set(json_object_get(json_object_get(h->memory, "nodes"),
					json_text(job, "relapsed")), "relapsed", json_true());
	json_object_set(job, "goes_on", json_boolean(wait == WAIT_COPYING || wait == WAIT_SLOT));
	json_object_set_new(job, "due_at", json_integer(now_ms() + ROUND_MS));
	memory_store(h->memory);
}

/* Returns true if the move of a volume goes on by itself, so that another look is worth it. */
static bool advance(struct healer *h, const json_t *status)
{
	const char *uuid = json_text(status, "uuid");
	const char *fingerprint = textf("%s %d", fingerprint_of(status),
					is_its_turn(h->settings, uuid));
	json_t *job = json_object_get(h->jobs, uuid);

	if (job && !json_object_get(job, "goes_on"))
		return true;
	if (job && !json_flag(job, "goes_on"))
		return false;
	if (h->crew.nr == MAX_WORKERS || (json_is(job, "fingerprint", fingerprint) &&
					  (uint64_t)now_ms() < json_number(job, "due_at")))
		return true;
	job = json_pack("{s:s, s:s, s:s}", "name", json_text(status, "name"), "uuid", uuid,
			"fingerprint", fingerprint);
	json_object_set_new(h->jobs, uuid, job);
	crew_start(&h->crew, job);
	return true;
}

/* Returns true if a move goes on. Those that have their slot come first. */
static bool advance_all(struct healer *h)
{
	const json_t *status;
	bool goes_on = false;
	const char *uuid;
	size_t i;
	int turn;

	h->settings = json_object_get(cluster_file_read(), "settings");
	for (turn = 1; turn >= 0; turn--) {
		json_array_foreach(h->volumes, i, status) {
			uuid = json_text(status, "uuid");
			if (move_of(h->settings, uuid) && is_its_turn(h->settings, uuid) == turn)
				goes_on |= advance(h, status);
		}
	}
	return goes_on;
}

/**
 * heal_volumes() - plan the moves that are due, and carry them out for most of a minute
 * @ctx:	the command line
 * @read_status: returns a new array of all volumes that run here
 *
 * Return: true if moves go on. What keeps a volume from healing is no error: the status tells that.
 */
bool heal_volumes(const struct context *ctx, json_t *(*read_status)(const struct context *ctx,
								    const char *name))
{
	struct healer h = {
		.ctx = ctx, .jobs = kept(json_object()), .crew = { .work = take_steps, .arg = &h },
	};
	int64_t end = now_ms() + ROUND_MS;
	int lock = lock_file("healing", false);
	size_t count;
	json_t *job;

	if (lock < 0)
		return true;
	h.memory = kept(memory_load());
	json_object_set_new(h.memory, "volumes", json_object());
	read_volumes(&h, kept(read_status(ctx, NULL)));
	count_downtimes(&h);
	forget_old_refusals(&h);
	plan(&h);
	for (count = kept_count(); advance_all(&h) && now_ms() < end;) {
		for (job = crew_wait(&h.crew, POLL_MS); job; job = crew_wait(&h.crew, 0))
			take_result(&h, job);
		kept_release(count);
		read_volumes(&h, kept(read_status(ctx, NULL)));
	}
	while (h.crew.nr)
		take_result(&h, crew_wait(&h.crew, -1));
	memory_store(h.memory);
	close(lock);
	return now_ms() >= end;
}
