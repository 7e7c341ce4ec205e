// SPDX-License-Identifier: GPL-2.0
/*
 * Locks a volume, reads its machines, asks rules/heal.c for the next step, and takes it. The entry
 * of the move in the shared settings is all that is remembered. So the next primary goes on after a
 * failover, and the timer after an interrupted command.
 */
#include <time.h>

#include "cluster/converge.h"
#include "cluster/journal.h"

#define MAX_STEPS	8
#define RENEW_SECONDS	300
#define SLOT_MS		5000

/**
 * struct loop - the state of converge()
 * @vol:	the volume
 * @outcome:	the result
 * @entry:	of the move
 * @view:	the settings of its machines
 * @volume:	its view
 */
struct loop {
	struct pooled *vol;
	struct outcome *outcome;
	const json_t *entry;
	struct cluster_view view;
	struct volume_view volume;
};

static const json_t *old_node(const struct loop *l)
{
	return node_in(l->vol->volume, l->volume.move.node);
}

static struct machine *target(const struct loop *l)
{
	return l->volume.move.to == NO_INDEX ? NULL : &l->vol->cluster.all[l->volume.move.to];
}

static const char *target_name(const struct loop *l)
{
	return target(l) ? target(l)->name : json_text(l->entry, "address");
}

static void tell(const struct loop *l, const char *state, const char *text)
{
	log_move(l->vol->volume, old_node(l), state, text);
	if (!l->outcome->quiet)
		printf("%s: %s\n", l->vol->name, text);
	fflush(stdout);
}

int store_phase(struct pooled *vol, enum move_phase phase)
{
	json_t *changes = kept(json_object());

	set_phase(edit_setting(&vol->cluster, changes, textf("move:%s", vol->uuid)), phase);
	return store_settings(&vol->cluster, changes);
}

/* A volume whose copies are all new is still being made. The clone of a rollback is only read. */
static bool is_ready(struct pooled *vol)
{
	const struct machine *m;
	bool ready = false;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (json_is(copy_on(vol, m), "state", "deleting") ||
		    *json_text(copy_on(vol, m), "rollback"))
			return false;
		ready |= json_is(copy_on(vol, m), "state", "ready");
	}
	return ready;
}

/* The superblocks tell the machine of a node better than its address does. */
static void view_nodes(struct loop *l)
{
	struct pooled *vol = l->vol;
	const struct machine *m;
	const json_t *copy;
	int i;

	for (i = 0; i < l->volume.nr; i++)
		if (is_async(vol, node_in(vol->volume, i)) &&
		    is_about_to_reconnect(vol->volume, node_in(vol->volume, i)))
			l->volume.nodes[i].condition = NODE_SYNCING;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		copy = copy_on(vol, m);
		for (i = 0; i < l->volume.nr; i++) {
			if (node_on(vol, m) != node_in(vol->volume, i))
				continue;
			l->volume.nodes[i].machine = (int)(m - vol->cluster.all);
			l->volume.nodes[i].copy_gone = !why_unusable(m) &&
				(!copy ||
				 (json_flag(copy, "blank") && json_is(copy, "state", "new")));
		}
	}
}

/* Leaves @l->entry NULL if the volume has no move. */
static int look(struct loop *l)
{
	struct pooled *vol = l->vol;
	struct cluster *cluster = &vol->cluster;
	const json_t *settings;
	size_t known;

	if (cluster_reach(cluster, NULL))
		return EXIT_REFUSED;
	do {
		l->entry = move_of(all_settings(cluster), vol->uuid);
		if (l->entry && cluster_require(cluster, WORDS(json_text(l->entry, "pool"))))
			return EXIT_REFUSED;
		if (reopen(vol) || pooled_find_copy(vol))
			return EXIT_REFUSED;
		known = cluster->nr;
		settings = all_settings(cluster);
		l->entry = move_of(settings, vol->uuid);
		if (l->entry && cluster_require(cluster, WORDS(json_text(l->entry, "pool"))))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	name_machines((json_t *)vol->volume, vol->primary->file);
	view_machines(&l->view, cluster, settings);
	view_volume(&l->volume, vol->volume, settings, l->outcome->memory);
	l->volume.primary = (int)(vol->primary - cluster->all);
	if (!l->volume.activity && !is_ready(vol))
		l->volume.activity = VOLUME_BUSY;
	view_nodes(l);
	view_move(&l->volume, vol->volume, cluster, settings);
	return 0;
}

int mark_ready(struct pooled *vol, struct machine *machine)
{
	return !json_is(copy_on(vol, machine), "state", "ready") &&
	       machine_run(&vol->cluster, machine,
			   WORDS("copy", "set", vol->copy, "--tag=state=ready"));
}

/* The next plan takes another machine. The loop finds out whether the node was added after all. */
static int report_refusal(struct loop *l)
{
	l->outcome->refusal = textf("%s has not taken %s: %s", target_name(l),
				    node_text(l->vol->volume, old_node(l)), last_error());
	l->outcome->refused_by = json_text(l->entry, "pool");
	return 0;
}

/* The zone of a node says where it is. DST knows that only from the zones of the machines. */
static bool stays_in_zone(const struct loop *l)
{
	int from = l->volume.nodes[l->volume.move.node].machine, to = l->volume.move.to;
	const char *zone = l->view.machines[to].zone;

	return from == to ||
	       (from != NO_INDEX && *zone && !strcmp(zone, l->view.machines[from].zone));
}

static int add_successor(struct loop *l)
{
	struct pooled *vol = l->vol;
	struct move move = replacement_of(vol, old_node(l), target(l));
	bool is_order = l->volume.move.cause == CAUSE_ORDER;

	if (is_order) {
		move.tag = json_string_value(json_object_get(l->entry, "tag"));
	} else {
		move.like = move.old;
		move.same_zone = stays_in_zone(l);
		move.old = l->volume.move.in_place ? move.old : NULL;
		if (l->volume.has_services && !move.witness && !machine_has_services(move.to))
			move.tag = NEEDS_SERVICES "=yes";
	}
	if (store_phase(vol, MOVE_BEGUN))
		return EXIT_REFUSED;
	tell(l, "begun", textf("%s. It is rebuilt on %s", json_text(l->entry, "reason"),
			       move.to->name));
	if (!is_order && move.tag && l->view.machines[l->volume.move.to].is_old)
		refuse("it lacks the services, and would stand by with its DST 1.0");
	else if (!move_begin(&move))
		return mark_ready(vol, move.to);
	if (!vol->volume)
		return EXIT_REFUSED;
	return report_refusal(l);
}

/* The volume has had one copy too many, so "node remove" need not warn that it loses one. */
static int remove_surplus(struct pooled *vol, const json_t *node)
{
	int status;

	vol->cluster.hides_warnings = true;
	status = begin_removal(vol, node, false);
	vol->cluster.hides_warnings = false;
	return status;
}

static int drop_successor(struct loop *l)
{
	const struct move_view *move = &l->volume.move;
	const json_t *old = old_node(l);
	struct pooled *vol = l->vol;

	if (move->phase == MOVE_DROPPED && json_flag(old, "leaving"))
		return machine_run(&vol->cluster, vol->primary,
				   WORDS("volume", "rebalance", vol->name, "--cancel"));
	if (move->phase == MOVE_DROPPED)
		return remove_surplus(vol, node_in(vol->volume, move->successor));
	l->outcome->relapsed = json_text(old, "uuid");
	tell(l, "dropped", textf("the rebuild on %s is dropped, because %s", target_name(l),
				 l->volume.nodes[move->successor].condition == NODE_LOST ?
				 "the new node is lost" :
				 move->cause != CAUSE_LOST ? "the primary has the old node" :
				 textf("%s is back", node_text(vol->volume, old))));
	return store_phase(vol, MOVE_DROPPED);
}

static int redirect(struct loop *l)
{
	struct pooled *vol = l->vol;
	const json_t *lost = node_in(vol->volume, find_lost_peer(&l->view, &l->volume));
	json_t *changes = kept(json_object());

	json_object_update_new(edit_setting(&vol->cluster, changes, textf("move:%s", vol->uuid)),
			       json_pack("{s:s, s:s}", "cause", "lost", "node",
					 json_text(lost, "uuid")));
	tell(l, "begun", textf("%s is lost, so the new node on %s replaces it",
			       node_text(vol->volume, lost), target_name(l)));
	return store_settings(&vol->cluster, changes);
}

/* The move ends even if the new machine can't take its role now. It would block each later one. */
static int finish(struct loop *l)
{
	struct pooled *vol = l->vol;
	struct machine *to = target(l);
	bool usable = to && !why_unusable(to), failed;

	if ((to && !usable && note_update(vol, to)) || (usable && mark_ready(vol, to)) ||
	    keep_startable(vol, to == vol->primary, NULL))
		return EXIT_REFUSED;
	failed = usable && !json_flag(l->entry, "returns") &&
		 (stand_by(vol, to) || take_first_snapshot(vol, to));
	if ((failed && note_update(vol, to)) || store_phase(vol, MOVE_NONE) || failed)
		return EXIT_REFUSED;
	tell(l, "done", textf("the new node on %s is complete", target_name(l)));
	l->outcome->moved = true;
	return 0;
}

static int note_wait(struct loop *l)
{
	struct decision d = { .node = l->volume.move.node, .wait = l->outcome->wait };
	const char *text = wait_text(&l->view, l->vol->volume, &d);

	l->outcome->ordered = l->volume.move.cause == CAUSE_ORDER &&
			      l->volume.move.phase == MOVE_BEGUN ? target(l) : NULL;
	l->outcome->text = d.wait == WAIT_COPYING ? textf("%s at %s", text, target_name(l)) : text;
	/* A move that stands still gets stale, and leaves its turn to other volumes. */
	if ((d.wait != WAIT_COPYING && d.wait != WAIT_SLOT) ||
	    json_flag(l->vol->volume, "resync_deferred") || l->volume.activity ||
	    why_no_progress(l->vol->volume, node_in(l->vol->volume, l->volume.move.successor)) ||
	    json_number(l->entry, "serial") + RENEW_SECONDS > (uint64_t)time(NULL))
		return 0;
	return store_phase(l->vol, l->volume.move.phase);
}

static int take_step(struct loop *l, enum move_step step)
{
	switch (step) {
	case STEP_WAIT:
		return note_wait(l);
	case STEP_ADD:
		return add_successor(l);
	case STEP_REMOVE:
		return remove_surplus(l->vol, old_node(l));
	case STEP_DROP:
		return drop_successor(l);
	case STEP_REDIRECT:
		return redirect(l);
	case STEP_FINISH:
		return finish(l);
	case STEP_FORGET:
		break;
	}
	return store_phase(l->vol, MOVE_NONE);
}

/**
 * converge() - take the steps of a move until it has ended, or has to wait
 * @vol:	has its context and its uuid. It is open afterwards
 * @outcome:	gets the result
 *
 * Return: an exit status. A new machine that refuses its node is no error.
 */
int converge(struct pooled *vol, struct outcome *outcome)
{
	const struct context *own = vol->ctx;
	struct context plain = *own;
	enum absent absent = vol->cluster.absent;
	static struct loop l;
	enum move_step step = STEP_ADD;
	int status = 0, i;

	/* No option of a command applies to these steps, least of all --accept-data-loss. */
	plain.nopts = 0;
	vol->ctx = &plain;
	vol->cluster.absent = ABSENT_UNUSED;
	l.vol = vol;
	l.outcome = outcome;
	outcome->wait = WAIT_NONE;
	for (i = 0; !status && i < MAX_STEPS && !outcome->wait; i++) {
		status = look(&l);
		if (status || !l.entry)
			break;
		step = next_step(&l.view, &l.volume, &outcome->wait);
		status = take_step(&l, step);
		if (step == STEP_FINISH || step == STEP_FORGET)
			break;
	}
	vol->ctx = own;
	vol->cluster.absent = absent;
	return i == MAX_STEPS && !outcome->wait ? refuse("the move makes no progress") : status;
}

/* Like converge(), but the move has ended afterwards. */
int await_move(struct pooled *vol, struct outcome *outcome)
{
	while (!converge(vol, outcome)) {
		if (!outcome->wait)
			return 0;
		if (outcome->wait != WAIT_COPYING && outcome->wait != WAIT_SLOT)
			return refuse("the move of volume %s %s. It goes on by itself", vol->name,
				      outcome->text);
		if (await_news(vol, outcome->wait == WAIT_SLOT ? SLOT_MS : LOOK_MS,
			       outcome->ordered, outcome->ordered))
			break;
	}
	return EXIT_REFUSED;
}

/* Prepares the volume of a job for pooled_open(), and reaches the "machines" that the job names. */
int open_job(struct pooled *vol, const struct context *ctx, const json_t *job)
{
	static struct context own;
	static char *args[2];

	args[0] = (char *)json_text(job, "name");
	own = *ctx;
	own.args = args;
	own.nargs = 1;
	*vol = (struct pooled){ .ctx = &own, .name = args[0], .uuid = json_text(job, "uuid") };
	return cluster_connect(&vol->cluster, json_object_get(job, "machines"));
}
