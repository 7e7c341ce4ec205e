// SPDX-License-Identifier: GPL-2.0
/*
 * Locks a volume, reads its machines, asks rules/heal.c for the next step, and takes it. The entry
 * of the move in the shared settings is all that is remembered. So the next primary goes on after a
 * failover, and the timer after an interrupted command.
 */
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cluster/converge.h"
#include "cluster/journal.h"

#define MAX_STEPS	8
#define RENEW_SECONDS	300
#define POLL_SECONDS	2
#define PRINT_MS	10000
#define LOOK_MS		60000	/* a wait ends after so long, even if the primary has no news */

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

static int store_phase(struct pooled *vol, enum move_phase phase)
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

static int mark_ready(struct pooled *vol, struct machine *machine)
{
	return !json_is(copy_on(vol, machine), "state", "ready") &&
	       machine_run(&vol->cluster, machine,
			   WORDS("copy", "set", vol->copy, "--tag=state=ready"));
}

/* The next plan takes another machine. The loop finds out whether the node was added after all. */
static int note_refusal(struct loop *l)
{
	l->outcome->refusal = textf("%s has not taken %s: %s", target_name(l),
				    node_text(l->vol->volume, old_node(l)), last_error());
	json_object_set_new(json_object_get(l->outcome->memory, "refusals"),
			    textf("%s/%s", l->vol->uuid, json_text(l->entry, "pool")),
			    json_integer(now_ms()));
	return 0;
}

static int add_successor(struct loop *l)
{
	struct pooled *vol = l->vol;
	struct move move = replacement_of(vol, old_node(l), target(l));

	move.like = move.old;
	move.old = l->volume.move.in_place ? move.old : NULL;
	if (l->volume.has_services && !move.witness && !machine_has_services(move.to))
		move.tag = NEEDS_SERVICES "=yes";
	if (store_phase(vol, MOVE_BEGUN))
		return EXIT_REFUSED;
	tell(l, "begun", textf("%s. It is rebuilt on %s", json_text(l->entry, "reason"),
			       move.to->name));
	if (move.tag && l->view.machines[l->volume.move.to].is_old)
		refuse("it lacks the services, and would stand by with its DST 1.0");
	else if (!move_begin(&move))
		return mark_ready(vol, move.to);
	if (!vol->volume)
		return EXIT_REFUSED;
	return note_refusal(l);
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

	if (move->phase == MOVE_DROPPED)
		return remove_surplus(vol, node_in(vol->volume, move->successor));
	json_object_set(json_object_get(json_object_get(l->outcome->memory, "nodes"),
					json_text(old, "uuid")), "relapsed", json_true());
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

static int finish(struct loop *l)
{
	struct pooled *vol = l->vol;
	struct machine *to = target(l);

	if (to && why_unusable(to) && note_update(vol, to))
		return EXIT_REFUSED;
	if (to && !why_unusable(to) && (mark_ready(vol, to) || stand_by(vol, to)))
		return EXIT_REFUSED;
	if (keep_startable(vol, to == vol->primary, NULL) || store_phase(vol, MOVE_NONE))
		return EXIT_REFUSED;
	tell(l, "done", textf("the rebuild on %s is complete", target_name(l)));
	l->outcome->moved = true;
	return 0;
}

static int note_wait(struct loop *l)
{
	struct decision d = { .node = l->volume.move.node, .wait = l->outcome->wait };
	const char *text = wait_text(&l->view, l->vol->volume, &d);

	l->outcome->text = d.wait == WAIT_COPYING ? textf("%s at %s", text, target_name(l)) : text;
	/* A move that stands still gets stale, and leaves its turn to other volumes. */
	if ((d.wait != WAIT_COPYING && d.wait != WAIT_SLOT) ||
	    json_flag(l->vol->volume, "resync_deferred") ||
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
	vol->cluster.absent = ABSENT_NONE;
	return i == MAX_STEPS && !outcome->wait ? refuse("the move makes no progress") : status;
}

/* Returns a text that changes whenever the status on the primary may allow another step. */
const char *fingerprint_of(const json_t *status)
{
	const char *text = textf("%s %d", json_text(status, "health"), is_moving(status));
	const json_t *node;
	size_t i;

	for_each_node(status, i, node)
		text = textf("%s %s", text, json_text(node, "state"));
	return text;
}

/* This can take hours, so the volume's lock is released first. */
static int await_news(struct pooled *vol, const struct outcome *outcome)
{
	int64_t end = now_ms() + (outcome->wait == WAIT_SLOT ? PRINT_MS : LOOK_MS);
	const char *before = fingerprint_of(vol->volume);
	int64_t print_at = now_ms() + PRINT_MS;
	char text[MESSAGE_SIZE];
	const json_t *status;
	bool same = true;
	size_t count;

	if (cluster_lock(&vol->cluster, ""))
		return EXIT_REFUSED;
	for (count = kept_count(); same && now_ms() < end; kept_release(count)) {
		sleep(POLL_SECONDS);
		if (machine_run(&vol->cluster, vol->primary, WORDS("pool", "show", vol->name)))
			return EXIT_REFUSED;
		status = json_object_get(vol->primary->result, "volume");
		same = !strcmp(before, fingerprint_of(status));
		if (now_ms() < print_at || outcome->quiet || !*copying_text(status, text))
			continue;
		printf("%s: %s\n", vol->name, text);
		fflush(stdout);
		print_at = now_ms() + PRINT_MS;
	}
	return 0;
}

static int await_move(struct pooled *vol, struct outcome *outcome)
{
	while (!converge(vol, outcome)) {
		if (!outcome->wait)
			return 0;
		if (outcome->wait != WAIT_COPYING && outcome->wait != WAIT_SLOT)
			return refuse("the move of volume %s %s. It goes on by itself", vol->name,
				      outcome->text);
		if (await_news(vol, outcome))
			break;
	}
	return EXIT_REFUSED;
}

/* Like converge(), with connections of its own. If it @waits, the move has ended afterwards. */
int converge_volume(const struct context *ctx, const json_t *status, struct outcome *outcome,
		    bool waits)
{
	char *args[2] = { (char *)json_text(status, "name") };
	struct context own = *ctx;
	static struct pooled vol;
	int result;

	own.args = args;
	own.nargs = 1;
	vol = (struct pooled){ .ctx = &own, .uuid = json_text(status, "uuid") };
	result = waits ? await_move(&vol, outcome) : converge(&vol, outcome);
	cluster_close(&vol.cluster);
	return result;
}

/**
 * settle_move() - end the move of a volume, before a person changes its nodes
 * @vol:	is open, and has a primary. It is read again, so pointers to its nodes are outdated
 * @node:	that the person moves away, or NULL
 * @agrees:	the person wants it on the machine that the move has chosen
 * @moved:	is set if the move was that very one, and is complete
 *
 * A rebuild that has begun is completed first, unless the person wants another machine for it.
 * Any other move is dropped.
 *
 * Return: an exit status.
 */
int settle_move(struct pooled *vol, const json_t *node, bool agrees, bool *moved)
{
	const json_t *entry = move_of(all_settings(&vol->cluster), vol->uuid);
	const struct machine *to = cluster_locate(&vol->cluster, json_text(entry, "pool"));
	bool is_old = node && json_is(entry, "node", json_text(node, "uuid"));
	bool is_new = node && to && node == node_on(vol, to);
	bool is_same = is_old && agrees, in_place = json_flag(entry, "in_place");
	bool goes_on = json_is(entry, "phase", "begun") &&
		       (in_place || (json_is(entry, "cause", "lost") && !is_old && !is_new));
	struct outcome outcome = { .quiet = vol->ctx->json };

	*moved = false;
	if (!entry)
		return 0;
	if (!is_same && !goes_on && store_phase(vol, MOVE_DROPPED))
		return EXIT_REFUSED;
	if (!is_same && in_place)
		return 0;
	if (await_move(vol, &outcome) || reopen(vol))
		return EXIT_REFUSED;
	*moved = is_same && outcome.moved;
	return 0;
}
