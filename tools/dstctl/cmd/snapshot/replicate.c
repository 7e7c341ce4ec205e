// SPDX-License-Identifier: GPL-2.0
/*
 * Locks a volume, reads its machines, and makes or removes one copy of a snapshot. The replicas on
 * the machines are all that is remembered, so any machine can go on after an interruption.
 *
 * The newest snapshot goes first, and begins from the volume itself. Each older one begins from the
 * one after it. So all share their chunks as they do at the source, and only differences are sent.
 */
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "cmd/snapshot/replicate.h"

#define PASS_MS		60000	/* then the connections end, and their memory is freed */
#define YIELD_MS	250	/* longer than a command waits between two tries of the lock */

/**
 * struct keeper - the state of keep_snapshots()
 * @base:	has the volume, and takes a base
 * @history:	its snapshots
 * @is_order:	a person waits for it
 * @done:	has each copy that was made, so that a disk which spoils it can't cause a loop
 * @lacks_base:	no base can be taken
 * @skipped:	the names of the snapshots that their source can't read. @done has them, too
 */
struct keeper {
	struct snapshot_job base;
	struct history history;
	bool is_order;
	json_t *done;
	bool lacks_base;
	json_t *skipped;
};

/**
 * struct errand - a copy to make
 * @vol:	its volume
 * @index:	of the snapshot in the history
 * @lv:		the snapshot, on @from
 * @from:	the machine that has it
 * @to:		the one that gets it
 * @kept:	the copies that the snapshot then has had
 * @parts:	as in its view
 */
struct errand {
	struct pooled *vol;
	size_t index;
	const json_t *lv;
	struct machine *from;
	struct machine *to;
	int kept;
	int parts;
};

static const char *name_of(const json_t *lv)
{
	return json_text(lv, "name");
}

static const char *errand_key(const json_t *snapshot, const struct machine *to)
{
	return textf("%s %s", name_of(snapshot), to->pool);
}

static const json_t *replica_of(const struct errand *e)
{
	return json_find(json_object_get(e->to->view, "replicas"), "name", name_of(e->lv));
}

static int run_on(const struct errand *e, struct machine *machine, json_t *command)
{
	return machine_run(&e->vol->cluster, machine, command);
}

/* ---- what a replica begins with ---- */

static bool is_common(const struct errand *e, const json_t *snapshot)
{
	return usable_on(e->from, snapshot) && usable_on(e->to, snapshot);
}

/* Returns the nearest snapshot that both machines have, in the direction @step; or NULL. */
static const json_t *find_common(const struct keeper *k, const struct errand *e, int step)
{
	const json_t *snapshot;
	size_t i;

	for (i = e->index; (snapshot = json_array_get(k->history.snapshots, i)); i += (size_t)step)
		if (is_common(e, snapshot))
			return snapshot;
	return NULL;
}

/* Returns the bases on all machines. */
static json_t *all_bases(struct pooled *vol)
{
	json_t *all = all_snapshots(&vol->cluster), *bases = kept(json_array()), *lv;
	size_t i;

	json_array_foreach(all, i, lv)
		if (is_base(lv) && json_is(lv, "uuid", vol->uuid))
			json_array_append(bases, lv);
	return bases;
}

static int check_base_fits(const struct errand *e, const struct machine *machine)
{
	return check_snapshot_room(json_object_get(machine->view, "pool"), machine->name,
				   json_number(copy_on(e->vol, machine), "snapshot_needs"), false);
}

/* A base is a snapshot that both machines have only while the first replica is filled. */
static int take_base(struct keeper *k, const struct errand *e)
{
	struct snapshot_job *t = &k->base;
	int status;

	t->id = new_snapshot_id();
	t->name = textf("base-%s", t->id);
	t->tag = BASE_TAG "=yes";
	t->holders = WORDS(e->from->name, e->to->name);
	t->pools = WORDS(e->from->pool, e->to->pool);
	mute_errors(true);
	status = check_base_fits(e, e->from) || check_base_fits(e, e->to) || await_resume(e->vol) ||
		 take_snapshot(t);
	mute_errors(false);
	return status;
}

/* Returns the name of an LV on the new machine, "" for none, or NULL if it has taken a base. */
static const char *choose_base(struct keeper *k, const struct errand *e)
{
	const json_t *found = find_common(k, e, -1), *copy = copy_on(e->vol, e->to);
	const json_t *bases = all_bases(e->vol), *base;
	size_t i;

	json_array_foreach(bases, i, base)
		if (!found && is_common(e, base))
			found = base;
	if (!found && copy && !e->parts && !k->lacks_base &&
	    k->history.sites[e->from - e->vol->cluster.all] == SITE_HOME) {
		k->lacks_base = take_base(k, e);
		return NULL;
	}
	return name_of(found ?: json_is(copy, "role", "data") ? copy : find_common(k, e, 1));
}

/* ---- one copy ---- */

/* Adds the tags of @lv, except for @but. */
static json_t *with_tags(json_t *command, const json_t *lv, const char *but)
{
	json_t *tags = portable_tags(lv), *value;
	const char *key;

	json_object_del(tags, but);
	json_object_foreach(tags, key, value)
		json_array_extend(command, WORDS(textf("--tag=%s=%s", key, json_text(tags, key))));
	return command;
}

/* Returns the pools that may have the snapshot, without that of @but, and with that of @and. */
static const char *pools_of(struct cluster *cluster, const json_t *snapshot,
			    const struct machine *but, const struct machine *and)
{
	const json_t *before = split(json_text(snapshot, "pools"), "+");
	json_t *pools = kept(json_array());
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (m != but && (m == and || snapshot_on(m, snapshot) ||
				 (why_unusable(m) && has_word(before, m->pool))))
			json_array_extend(pools, WORDS(m->pool));
	return textf("--tag=pools=%s", join(pools, "+"));
}

static int tag_holders(struct cluster *cluster, const json_t *snapshot, const struct machine *but,
		       json_t *tags)
{
	struct machine *m;
	json_t *command;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		command = WORDS("copy", "set", name_of(snapshot));
		json_array_extend(command, tags);
		if (m != but && snapshot_on(m, snapshot))
			machine_ask(m, command);
	}
	return cluster_wait_for_any(cluster);
}

/* The holders learn of the new one first, so that a deletion finds it even while it is away. */
static int adopt(struct keeper *k, const struct errand *e)
{
	json_t *command = with_tags(WORDS("copy", "adopt", name_of(e->lv)), e->lv, "");
	json_t *tags = WORDS(pools_of(&e->vol->cluster, e->lv, NULL, e->to),
			     textf("--tag=kept=%d", e->kept),
			     e->parts ? textf("--tag=parts=%d", e->parts) : NULL);
	const char *text = textf("%s@%s: %s %s", e->vol->name, json_text(e->lv, "snapshot"),
				 snapshot_on(e->to, e->lv) ? "repaired on" : "copied to",
				 e->to->name);

	json_array_extend(command, tags);
	if (tag_holders(&e->vol->cluster, e->lv, e->to, tags) || run_on(e, e->to, command))
		return EXIT_REFUSED;
	json_object_set(k->done, errand_key(e->lv, e->to), json_true());
	log_move(e->vol->volume ?: kept(json_pack("{s:s, s:s}", "name", e->vol->name, "uuid",
						  e->vol->uuid)), NULL, "done", text);
	if (!e->vol->ctx->json)
		puts(text);
	fflush(stdout);
	return 0;
}

/* The snapshots of a deleted volume have no key. They travel with that of their pool. */
static const char *share_key_for(const struct errand *e)
{
	struct pooled *vol = e->vol;
	struct machine *owner = vol->primary ?: e->from;
	const char *key = vol->primary ? vol->key :
			  json_text(json_object_get(e->from->view, "pool"), "key");

	if ((!copy_on(vol, e->from) && key_give(&vol->cluster, key, owner, e->from)) ||
	    (!copy_on(vol, e->to) && key_give(&vol->cluster, key, owner, e->to)))
		return NULL;
	return key;
}

static json_t *expect_words(const struct errand *e, const char *key, const char *base,
			    uint64_t filled)
{
	json_t *command = WORDS("copy", "expect", name_of(e->lv), "--size",
				number_word(json_number(e->lv, "size")),
				textf("--tag=key=%s", key), textf("--tag=source=%s", e->from->pool),
				textf("--tag=filled=%ju", (uintmax_t)filled),
				*base ? "--base" : NULL, base);

	return with_tags(command, e->lv, "damaged");
}

/* A snapshot that can't be read must not hold up the older ones. Returns true if it is skipped. */
static bool skip_unreadable(struct keeper *k, const struct errand *e)
{
	if (!strstr(json_text(e->from->reply, "errors"), "\"EBADMSG\""))
		return false;
	json_object_set(k->done, errand_key(e->lv, e->to), json_true());
	json_array_extend(k->skipped, WORDS(json_text(e->lv, "snapshot")));
	return true;
}

/* Writes the next part of the replica, and makes it a snapshot after the last one. */
static int fill(struct keeper *k, const struct errand *e)
{
	const json_t *replica = replica_of(e), *offer, *result;
	uint64_t filled = lvm_number(replica, "filled");
	const char *base = replica ? json_text(replica, "base") : choose_base(k, e), *key;
	json_t *command;

	if (!base)
		return 0;
	if (json_is(replica, "state", "ready"))
		return adopt(k, e);
	key = share_key_for(e);
	if (!key || run_on(e, e->to, expect_words(e, key, base, filled)))
		return EXIT_REFUSED;
	offer = e->to->result;
	command = WORDS("copy", "fill", name_of(e->lv), json_text(offer, "address"),
			"--from", number_word(filled),
			"--room", number_word(json_number(offer, "room")),
			"--chunk-size", number_word(json_number(offer, "chunk_size")),
			"--damaged", json_text(offer, "damaged"),
			strchr(base, '+') ? "--base" : NULL, base);
	if (run_on(e, e->from, command))
		return !skip_unreadable(k, e);
	result = e->from->result;
	json_object_set((json_t *)e->lv, "damaged", json_object_get(result, "damaged"));
	if (json_flag(result, "complete"))
		return adopt(k, e);
	if (json_number(result, "filled") == filled)
		return refuse("the pool of %s has no room for snapshot %s@%s", e->to->name,
			      e->vol->name, json_text(e->lv, "snapshot"));
	if (k->is_order && !e->vol->ctx->json)
		printf("%s@%s: %s of %s copied to %s\n", e->vol->name, json_text(e->lv, "snapshot"),
		       sized(json_number(result, "done")), sized(json_number(result, "total")),
		       e->to->name);
	fflush(stdout);
	return run_on(e, e->to, expect_words(e, key, base, json_number(result, "filled")));
}

/* Returns false if there is no copy to make. */
static bool find_errand(struct keeper *k, struct errand *e)
{
	struct machine *all = k->base.vol.cluster.all, *source;
	static struct snapshot_view view;
	const json_t *snapshot;
	struct chore chore;

	json_array_foreach(k->history.snapshots, e->index, snapshot) {
		view_snapshot(&view, &k->history, snapshot);
		chore = next_fill(&view);
		if (chore.to == NO_INDEX ||
		    json_object_get(k->done, errand_key(snapshot, &all[chore.to])))
			continue;
		e->from = &all[chore.from];
		e->to = &all[chore.to];
		e->lv = snapshot;
		/* Another machine may have begun, and have chosen another good source. */
		source = cluster_find(&e->vol->cluster, json_text(replica_of(e), "source"));
		if (source && !view.parts && view.holders[source - all].holds == HOLDS_GOOD)
			e->from = source;
		e->lv = ready_on(e->from, snapshot);
		e->kept = MAX(view.most, view.wanted);
		e->parts = view.parts;
		return true;
	}
	e->to = NULL;
	return false;
}

/* ---- what is no longer needed ---- */

/* Removes the replicas except for that of @e. Sets @changed if there was one. */
static int abandon_others(const struct errand *e, bool *changed)
{
	const json_t *replica;
	struct machine *m;
	size_t i;

	for (m = e->vol->cluster.all; m < cluster_end(&e->vol->cluster); m++) {
		json_array_foreach(json_object_get(m->view, "replicas"), i, replica) {
			if (!json_is(replica, "uuid", e->vol->uuid) ||
			    (e->to && m != e->to) ||
			    (e->to && (replica != replica_of(e) ||
				       json_is(replica, "source", e->from->pool))))
				continue;
			*changed = true;
			if (run_on(e, m, WORDS("copy", "abandon", name_of(replica))))
				return EXIT_REFUSED;
		}
	}
	return 0;
}

static int drop_surplus(struct keeper *k, bool *changed)
{
	struct pooled *vol = &k->base.vol;
	static struct snapshot_view view;
	const json_t *snapshot;
	struct machine *m;
	size_t i;

	json_array_foreach(k->history.snapshots, i, snapshot) {
		view_snapshot(&view, &k->history, snapshot);
		if (next_drop(&view) == NO_INDEX)
			continue;
		m = &vol->cluster.all[next_drop(&view)];
		*changed = true;
		return machine_run(&vol->cluster, m, WORDS("copy", "remove", name_of(snapshot),
							   "--accept-data-loss")) ||
		       tag_holders(&vol->cluster, snapshot, m,
				   WORDS(pools_of(&vol->cluster, snapshot, m, NULL),
					 textf("--tag=kept=%d", view.most),
					 view.parts ? textf("--tag=parts=%d", view.parts) : NULL));
	}
	return 0;
}

/* Sets @changed if it has done something. */
static int take_step(struct keeper *k, bool *changed)
{
	struct pooled *vol = &k->base.vol;
	struct errand e = { .vol = vol };

	if (reach_snapshots(&vol->cluster, vol->name, NULL) || pooled_read(vol, vol->ctx))
		return EXIT_REFUSED;
	if (has_copies(vol) && (check_runs(vol) || pooled_find_copy(vol) ||
				check_no_rollback(&vol->cluster, vol->name, NULL)))
		return EXIT_REFUSED;
	read_history(&k->history, k->is_order);
	find_errand(k, &e);
	if (abandon_others(&e, changed))
		return EXIT_REFUSED;
	if (*changed)
		return 0;
	*changed = e.to;
	if (!e.to)
		return remove_snapshots(&vol->cluster, all_bases(vol)) || drop_surplus(k, changed);
	if (!fill(k, &e))
		return 0;
	/* Without the replica, the next attempt begins anew. With it, it pins what its base has. */
	if (!replica_of(&e))
		remove_snapshots(&vol->cluster, all_bases(vol));
	return EXIT_REFUSED;
}

/**
 * keep_snapshots() - make and remove copies of the snapshots of a volume
 * @ctx:	the command line
 * @job:	as for open_job(), maybe with the "homes" of struct history
 * @is_order:	a person waits for it
 * @end:	begin no further step after this time
 *
 * Return: an exit status.
 */
int keep_snapshots(const struct context *ctx, const json_t *job, bool is_order, int64_t end)
{
	json_t *done = kept(json_object()), *skipped = kept(json_array());
	size_t count = kept_count();
	static struct keeper k;
	bool changed = true, lacked_base;
	int64_t pass_end;
	int status = 0;

	k.history = (struct history){ .vol = &k.base.vol, .homes = json_object_get(job, "homes") };
	k.is_order = is_order;
	k.done = done;
	k.skipped = skipped;
	k.lacks_base = false;
	for (; !status && changed && now_ms() < end; kept_release(count)) {
		pass_end = MIN(end, now_ms() + PASS_MS);
		status = open_job(&k.base.vol, ctx, job);
		k.base.vol.cluster.absent = ABSENT_ANY;
		/* Even if the machines answer slowly, each pass takes a step. */
		while (!status && changed) {
			changed = false;
			lacked_base = k.lacks_base;
			status = take_step(&k, &changed) || cluster_lock(&k.base.vol.cluster, "");
			usleep(changed ? YIELD_MS * 1000 : 0);
			/* Go on after a failed base. The next run would only fail at it again. */
			if (now_ms() >= pass_end && k.lacks_base == lacked_base)
				break;
		}
		cluster_close(&k.base.vol.cluster);
	}
	if (!status && word_at(skipped, 0))
		return refuse("no copy of these snapshots can be read in full: %s. %s",
			      join(skipped, ", "),
			      "Save what you need from a clone, and delete them");
	return status;
}

/* For a command that has changed the nodes of an open volume. This closes its cluster. */
void let_snapshots_follow(struct pooled *vol)
{
	json_t *job = kept(json_pack("{s:s, s:s, s:[]}", "name", vol->name, "uuid", vol->uuid,
				     "machines"));
	bool any = json_array_size(all_snapshots(&vol->cluster));
	const struct machine *m;

	for (m = vol->cluster.all + 1; m < cluster_end(&vol->cluster); m++)
		if (!m->away)
			json_array_extend(json_object_get(job, "machines"), WORDS(m->ssh));
	cluster_close(&vol->cluster);
	if (any && keep_snapshots(vol->ctx, job, true, INT64_MAX))
		warn("warning: some snapshots of volume %s have not followed it yet. %s", vol->name,
		     "DST tries again. See 'dstctl status' on its primary");
}
