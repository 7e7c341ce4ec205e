// SPDX-License-Identifier: GPL-2.0
/*
 * What an evacuation does with one volume, before and after the move of its node is planned.
 */
#include <errno.h>

#include "cmd/machine/evacuation.h"

/**
 * struct task - a job that runs
 * @e:		the evacuation
 * @job:	see evacuation.h
 * @vol:	its volume
 * @from:	the machine, in the cluster of @vol
 */
struct task {
	const struct evacuation *e;
	json_t *job;
	struct pooled vol;
	struct machine *from;
};

/* Returns the machine to evacuate, or NULL after an error. It may be known only by its address. */
struct machine *reach_evacuated(struct cluster *cluster, const char *name)
{
	struct machine *from = cluster_reach(cluster, WORDS(name)) ? NULL :
								      cluster_find(cluster, name);

	if (from && from->away && !*from->listen && is_ip_address(name))
		from->listen = name;
	if (!from || !from->away || *from->listen)
		return from;
	refuse_with(ENOENT, "no machine is known as %s. %s", name,
		    "See 'dstctl machine list', or give the IP address of its pool");
	return NULL;
}

void tell_progress(const struct evacuation *e, const json_t *job, const char *text)
{
	if (!e->ctx->json)
		printf("%s %s: %s\n", json_text(job, "place"), json_text(job, "name"), text);
	fflush(stdout);
}

static void progress(const struct task *t, const char *text)
{
	tell_progress(t->e, t->job, text);
}

/* ---- the primary ---- */

/* Returns another machine with a synchronous copy, or NULL. The last primary is the best one. */
static struct machine *next_primary(struct task *t)
{
	struct machine *m, *found = NULL;
	struct pooled *vol = &t->vol;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (m == t->from || !json_is(export_on(vol, m), "copy", "in-sync") ||
		    is_async_on(vol, m) || !json_is(copy_on(vol, m), "state", "ready") ||
		    (vol->primary && !is_current(node_on(vol, m))))
			continue;
		if (!found || json_flag(superblock_of(copy_on(vol, m)), "runs_here"))
			found = m;
	}
	return found;
}

static bool must_stay(const json_t *volume)
{
	return json_number(volume, "open") && !json_flag(volume, "shared") &&
	       !json_array_size(json_object_get(volume, "services"));
}

static void report_primary(struct task *t)
{
	json_object_set_new(t->job, "primary", json_string(t->vol.primary->name));
	progress(t, textf("%s is the primary now", t->vol.primary->name));
}

/* Refuses if a standby lacks the services: it may take over, and would leave them stopped. */
static int check_services(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *units = json_object_get(vol->volume, "services");
	const struct machine *m;

	if (vol->primary != t->from || !json_array_size(units))
		return 0;
	/* A standby may just have been attached. */
	if (reopen(vol))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (json_is(running_on(vol, m), "state", "standby") &&
		    !json_array_size(json_object_get(running_on(vol, m), "services")))
			return refuse("the standby %s lacks the services of volume %s. %s %s %s'",
				      m->name, vol->name,
				      "Prepare them there, and run 'dstctl volume services",
				      vol->name, join(units, " "));
	return 0;
}

/* Moves the primary off the machine. Does nothing if that is not possible now. */
static int hand_over(struct task *t)
{
	struct pooled *vol = &t->vol;
	struct machine *next = next_primary(t);

	if (vol->primary != t->from || !next || must_stay(vol->volume) || t->e->dry_run)
		return 0;
	if (json_number(vol->volume, "failover_ms") ?
	    stand_by(vol, next) || check_services(t) || demote_primary(vol) : restart_on(vol, next))
		return EXIT_REFUSED;
	report_primary(t);
	return 0;
}

/* Only a volume that runs can get another node. The module refuses a start that is not safe. */
static int start_stopped(struct task *t)
{
	struct pooled *vol = &t->vol;
	struct machine *m = next_primary(t);

	if (!m && json_is(copy_on(vol, t->from), "state", "ready"))
		m = t->from;
	if (!m)
		return refuse("volume %s has no primary, and no copy in sync answers. %s",
			      vol->name, "See 'dstctl machine list'");
	if (t->e->dry_run) {
		progress(t, textf("does not run. This would try to start it on %s", m->name));
		return 0;
	}
	if (start_on(vol, m))
		return EXIT_REFUSED;
	report_primary(t);
	return 0;
}

/* ---- the rest ---- */

/* After its node has moved, ends the machine's role as primary or standby. */
static int detach(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *there = running_on(vol, t->from);

	if (must_stay(there) || (json_flag(there, "shared") && json_number(there, "open")))
		return refuse_with(EBUSY, "volume %s is in use on %s. %s", vol->name, t->from->name,
				   "End that use, and repeat the command");
	if (t->e->dry_run && vol->primary == t->from)
		progress(t, "would get another primary");
	if (t->e->dry_run || hand_over(t))
		return !t->e->dry_run;
	if (vol->primary == t->from)
		return refuse("no other machine can run volume %s now. See 'dstctl status' on %s",
			      vol->name, t->from->name);
	if (running_on(vol, t->from) &&
	    machine_run(&vol->cluster, t->from, WORDS("volume", "stop", vol->name)))
		return EXIT_REFUSED;
	return json_object_get(t->from->view, "volume") && save_on(vol, t->from, NULL);
}

static int check_nothing_left(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *lost = json_find(json_object_get(vol->volume, "nodes"), "where", "");

	if (json_object_get(t->job, "to"))
		return 0;
	if (lost && why_unusable(t->from))
		return refuse("node %s of volume %s has no address. If it was on %s, run '%s'",
			      number_of(lost), vol->name, t->from->name,
			      textf("dstctl node replace %s %s --on MACHINE", vol->name,
				    number_of(lost)));
	if (copy_on(vol, t->from) &&
	    !has_word(pending_pools(&vol->cluster, NOTE_DEPARTURE, vol->uuid), t->from->pool))
		return refuse("the copy %s on %s is not a node, and may have other data. %s",
			      vol->copy, t->from->name, "See 'dstctl status' there");
	return 0;
}

/* Returns false if a volume without a primary has nothing to do with the machine. */
static bool is_concerned(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *latest = latest_superblock(&vol->cluster, vol->uuid), *node;
	const struct machine *m;
	size_t i;

	for_each_node(latest, i, node)
		if (*json_text(node, "where") &&
		    cluster_locate(&vol->cluster, json_text(node, "where")) == t->from)
			return true;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (*json_text(export_on(vol, m), "primary") &&
		    cluster_locate(&vol->cluster,
				   json_text(export_on(vol, m), "primary")) == t->from)
			return true;
	return copy_on(vol, t->from) || running_on(vol, t->from);
}

/* ---- the node ---- */

/* Returns the machine that has got the node, or NULL. An earlier command may have given it. */
static struct machine *find_successor(struct task *t)
{
	const json_t *node = node_on(&t->vol, t->from), *copy;
	bool may_have_successor = json_flag(node, "leaving") || json_flag(node, "witness");
	struct machine *m;

	for (m = t->vol.cluster.all; m < cluster_end(&t->vol.cluster); m++) {
		copy = m != t->from && node_on(&t->vol, m) ? copy_on(&t->vol, m) : NULL;
		if ((may_have_successor && json_is(copy, "replaces", number_of(node))) ||
		    (!node && json_is(copy, "evacuates", t->e->tag)))
			return m;
	}
	return NULL;
}

/* Ends a move that is in the way. Healing may be moving this very node to a good machine. */
static int settle(struct task *t)
{
	const json_t *entry = move_of(all_settings(&t->vol.cluster), t->vol.uuid);
	const json_t *node = node_on(&t->vol, t->from);
	bool moved;

	if (!entry || t->e->dry_run || (!node && !json_is(entry, "pool", t->from->pool)) ||
	    (json_is(entry, "node", json_text(node, "uuid")) &&
	     has_word(t->e->allowed, json_text(entry, "pool"))))
		return 0;
	if (settle_move(&t->vol, node, false, &moved))
		return EXIT_REFUSED;
	entry = move_of(all_settings(&t->vol.cluster), t->vol.uuid);
	return json_is(entry, "cause", "order") && !json_flag(node, "leaving") &&
	       store_phase(&t->vol, MOVE_NONE);
}

/* Tells the job what the volume still needs. Its primary may have no pool, and so no hint. */
static void note_needs(struct task *t)
{
	const json_t *node = node_on(&t->vol, t->from);
	json_t *machines = json_object_get(t->job, "machines");
	const char *primary = t->vol.primary->ssh;

	json_object_set(t->job, "node",
			node && !json_flag(node, "leaving") && !find_successor(t) ?
			json_object_get(node, "index") : json_null());
	json_object_set(t->job, "async", json_boolean(node && is_async(&t->vol, node)));
	json_object_set(t->job, "copies", json_object_get(t->vol.volume, "least_copies"));
	if (primary && !has_word(machines, primary))
		json_array_extend(machines, WORDS(primary));
}

/* Returns true if a machine that may get nodes has a pool, and no node of the volume. */
static bool has_target(struct task *t)
{
	const struct machine *m;
	const char *pool;
	size_t i;

	for (i = 0; (pool = word_at(t->e->allowed, i)); i++) {
		m = cluster_locate(&t->vol.cluster, pool);
		if (*pool && !(m && node_on(&t->vol, m)))
			return true;
	}
	return false;
}

/* Hands over first: the old standbys have the services, and the link of the machine is spared. */
static int prepare(struct task *t)
{
	struct pooled *vol = &t->vol;

	if (!vol->primary && start_stopped(t))
		return EXIT_REFUSED;
	if (!vol->primary)
		return 0;
	if (check_services(t) || settle(t) || (has_target(t) && hand_over(t) && reopen(vol)))
		return EXIT_REFUSED;
	note_needs(t);
	return 0;
}

static int await_node(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *entry = move_of(all_settings(&vol->cluster), vol->uuid);
	const char *pool = json_text(entry, "pool");
	struct outcome outcome = { .quiet = true };
	struct move move = { .vol = vol };
	bool is_done;

	if (json_is(entry, "node", json_text(node_on(vol, t->from), "uuid")) ||
	    json_is(entry, "tag", textf("evacuates=%s", t->e->tag))) {
		if (await_move(vol, &outcome))
			return EXIT_REFUSED;
		json_object_set_new(t->job, "refused_by", json_string(outcome.refused_by ?: ""));
		move.to = node_on(vol, t->from) ? NULL : cluster_locate(&vol->cluster, pool);
	}
	move.to = find_successor(t) ?: move.to;
	move.old = node_on(vol, t->from);
	if (!move.to)
		return json_flag(move.old, "leaving") && await_removal(vol, move.old);
	json_object_set_new(t->job, "to", json_string(move.to->name));
	/* The timer may have completed the order, and begun another move. */
	is_done = outcome.moved || (!move.old && move_of(all_settings(&vol->cluster), vol->uuid));
	return (!is_done && order_complete(&move)) || report_departures(vol) ||
	       machine_run(&vol->cluster, move.to,
			   WORDS("copy", "set", vol->copy, "--tag=evacuates=-"));
}

/* The command plans nothing for a volume that has a move, or whose node is leaving. */
static int rehearse(struct task *t)
{
	struct pooled *vol = &t->vol;
	const json_t *entry = move_of(all_settings(&vol->cluster), vol->uuid);
	const json_t *node = node_on(vol, t->from);
	const char *pool = json_text(entry, "pool");
	const struct machine *to = find_successor(t);

	if (!to && node && json_is(entry, "node", json_text(node, "uuid"))) {
		if (cluster_require(&vol->cluster, WORDS(pool)))
			return EXIT_REFUSED;
		to = cluster_locate(&vol->cluster, pool);
	}
	if (to)
		json_object_set_new(t->job, "to", json_string(to->name));
	if (node && (to || entry))
		progress(t, to ? textf("is moving to %s already", to->name) :
				 "has another move, which would end first");
	return detach(t) || (!node && check_nothing_left(t));
}

/* If the node is still there afterwards, the command plans another move. */
static int complete(struct task *t)
{
	if (t->e->dry_run)
		return t->vol.primary && rehearse(t);
	if (check_runs(&t->vol) || await_node(t))
		return EXIT_REFUSED;
	note_needs(t);
	return !node_on(&t->vol, t->from) && (detach(t) || check_nothing_left(t));
}

static int run_task(const struct evacuation *e, json_t *job, int (*work)(struct task *t))
{
	static struct task t;
	int status;

	t.e = e;
	t.job = job;
	if (!open_job(&t.vol, e->ctx, job))
		t.from = reach_evacuated(&t.vol.cluster, e->ctx->args[0]);
	status = !t.from || reach_departures(&t.vol, t.vol.uuid) ||
		 pooled_open_settled(&t.vol, t.vol.ctx, NULL);
	if (!status && (t.vol.primary || is_concerned(&t)))
		status = pooled_find_copy(&t.vol) || work(&t);
	cluster_close(&t.vol.cluster);
	return status;
}

int prepare_evacuation(void *evacuation, json_t *job)
{
	return run_task(evacuation, job, prepare);
}

int complete_evacuation(void *evacuation, json_t *job)
{
	return run_task(evacuation, job, complete);
}
