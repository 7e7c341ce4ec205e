// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine evacuate: moves all nodes and primaries off a machine. Many volumes copy at once.
 * A new copy has the tag "evacuates" until its move is complete, so that a repetition finds it.
 */
#include <errno.h>
#include <string.h>

#include "cmd/snapshot/snapshots.h"

/**
 * struct target - what an evacuation knows of a machine
 * @status:	its "machine list --local" when the command began, or NULL
 * @allowed:	it may get nodes
 * @tried:	it was offered the node of the current volume
 * @planned:	the bytes that a dry run has given it so far
 */
struct target {
	const json_t *status;
	bool allowed;
	bool tried;
	uint64_t planned;
};

/**
 * struct evacuation - a machine to empty
 * @ctx:	the command line, with the current volume as its argument
 * @vol:	that volume. Its cluster has all machines
 * @entry:	its result: "volume", "uuid", "moved", and maybe "to" and "primary"
 * @place:	its place among all volumes, as text
 * @from:	the machine
 * @dry_run:	change nothing
 * @view:	of the machines, with the nodes that they have got so far
 * @targets:	for each machine of the cluster
 */
struct evacuation {
	struct context ctx;
	struct pooled vol;
	json_t *entry;
	const char *place;
	struct machine *from;
	bool dry_run;
	struct cluster_view view;
	struct target targets[MAX_MACHINES];
};

static struct target *target_of(struct evacuation *e, const struct machine *machine)
{
	return &e->targets[machine - e->vol.cluster.all];
}

/* Returns how many pools of a machine can be read. */
static size_t readable_pools(struct evacuation *e, const struct machine *machine)
{
	const json_t *pools = pools_in(target_of(e, machine)->status), *pool;
	size_t count = 0, i;

	json_array_foreach(pools, i, pool)
		count += !*json_text(pool, "error");
	return count;
}

static bool is_readable(struct evacuation *e, const struct machine *machine)
{
	size_t count = readable_pools(e, machine);

	return count && count == json_array_size(pools_in(target_of(e, machine)->status));
}

static const char *tag_value(const struct evacuation *e)
{
	return *e->from->pool ? e->from->pool : e->from->name;
}

static void progress(const struct evacuation *e, const char *text)
{
	if (!e->ctx.json)
		printf("%s %s: %s\n", e->place, e->vol.name, text);
	fflush(stdout);
}

/* ---- which volumes, and which machines ---- */

/*
 * Reads the status of all machines, and chooses those that may get nodes. Without --to, a machine
 * with asynchronous copies gets none, because it may be at another site.
 */
static int inventory(struct evacuation *e, const char *name)
{
	const json_t *to = machines_in(&e->ctx, "to");
	struct cluster *cluster = &e->vol.cluster;
	struct machine *m;
	size_t i;

	if (cluster_reach(cluster, to) || cluster_reach_all(cluster) ||
	    cluster_reach(cluster, WORDS(name)) || cluster_reach_all(cluster))
		return EXIT_REFUSED;
	e->from = cluster_find(cluster, name);
	if (e->from->away && !*e->from->listen && is_ip_address(name))
		e->from->listen = name;
	if (e->from->away && !*e->from->listen)
		return refuse_with(ENOENT, "no machine is known as %s. %s", name,
				   "See 'dstctl machine list', or give the IP address of its pool");
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("machine", "list", "--local"));
	if (cluster_wait(cluster))
		return EXIT_REFUSED;
	view_machines(&e->view, cluster, all_settings(cluster));
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		target_of(e, m)->status = m->away ? NULL : m->result;
		view_pools(&e->view.machines[m - cluster->all], m);
		target_of(e, m)->allowed = !word_at(to, 0) && m != e->from &&
			readable_pools(e, m) && !e->view.machines[m - cluster->all].second_site;
	}
	for (i = 0; word_at(to, i); i++)
		target_of(e, cluster_find(cluster, word_at(to, i)))->allowed = true;
	return target_of(e, e->from)->allowed ? refuse("--to can't name %s itself", name) : 0;
}

/*
 * Returns true if the inventory shows, or can't rule out, that a volume has a node on the machine.
 */
static bool may_have_node(struct evacuation *e, const char *uuid)
{
	const struct machine *m;
	const json_t *volume;

	for (m = e->vol.cluster.all; m < cluster_end(&e->vol.cluster); m++) {
		volume = json_find(json_object_get(target_of(e, m)->status, "volumes"), "uuid",
				   uuid);
		if (is_primary_status(volume) && !json_is(volume, "state", "stopped"))
			return machine_node(e->from, volume, m == e->from) ||
			       json_find(json_object_get(volume, "nodes"), "where", "");
	}
	return true;
}

static void add_entry(json_t *entries, const char *name, const json_t *source)
{
	if (!json_find(entries, "uuid", json_text(source, "uuid")))
		json_array_append_new(entries, json_pack("{s:s, s:s}", "volume", name, "uuid",
							 json_text(source, "uuid")));
}

static json_t *list_volumes(struct evacuation *e)
{
	json_t *entries = kept(json_array()), *copies, *item;
	const struct machine *m;
	size_t i;

	for (m = e->vol.cluster.all; m < cluster_end(&e->vol.cluster); m++) {
		copies = from_all_pools(target_of(e, m)->status, "copies");
		json_array_foreach(copies, i, item)
			if (m == e->from || json_is(item, "evacuates", tag_value(e)) ||
			    may_have_node(e, json_text(item, "uuid")))
				add_entry(entries, json_text(item, "volume"), item);
	}
	json_array_foreach(json_object_get(target_of(e, e->from)->status, "volumes"), i, item)
		add_entry(entries, json_text(item, "name"), item);
	return entries;
}

/* A volume that has no primary comes first, and a witness last. */
static uint64_t copies_of(struct evacuation *e, const json_t *entry)
{
	const struct machine *m;
	const json_t *volume;

	for (m = e->vol.cluster.all; m < cluster_end(&e->vol.cluster); m++) {
		volume = json_find(json_object_get(target_of(e, m)->status, "volumes"), "uuid",
				   json_text(entry, "uuid"));
		if (is_pooled_primary(volume))
			return json_flag(machine_node(e->from, volume, m == e->from), "witness") ?
			       UINT64_MAX : json_number(volume, "least_copies");
	}
	return 0;
}

/* The volumes of a lost machine go by their copies. Else the data goes first, to fill the links. */
static uint64_t rank_of(struct evacuation *e, const json_t *entry)
{
	const json_t *copies = from_all_pools(target_of(e, e->from)->status, "copies");

	if (!is_readable(e, e->from))
		return copies_of(e, entry);
	return !json_is(json_find(copies, "uuid", json_text(entry, "uuid")), "role", "data");
}

static json_t *by_urgency(struct evacuation *e, json_t *entries)
{
	json_t *sorted = kept(json_array()), *copies = kept(json_array()), *entry, *own;
	size_t i, k;

	json_array_foreach(entries, i, entry) {
		own = number_json(rank_of(e, entry));
		for (k = i; k && (uint64_t)json_integer_value(json_array_get(copies, k - 1)) >
				 (uint64_t)json_integer_value(own); k--)
			;
		json_array_insert_new(copies, k, own);
		json_array_insert(sorted, k, entry);
	}
	return sorted;
}

/* Returns what the node on the machine needs. */
static struct wish wish_of(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	const struct move move = replacement_of(vol, node_on(vol, e->from), NULL);
	struct wish wish = {
		.bytes = move_size(&move), .witness = move.witness, .urgent = true,
		.class = vol->class,
		.services = json_array_size(json_object_get(vol->volume, "services")) ?
			    SERVICES_WANTED : SERVICES_NONE,
	};
	const struct machine *m;
	uint8_t *marks;

	for (m = vol->cluster.all; m < vol->cluster.all + e->view.nr; m++) {
		marks = &wish.marks[m - vol->cluster.all];
		if (m != e->from && node_on(vol, m))
			*marks = json_flag(node_on(vol, m), "witness") ? MARK_WITNESS : MARK_COPY;
		*marks |= json_flag(running_on(vol, m), "client") ? MARK_CLIENT : 0;
		*marks |= machine_has_services(m) ? MARK_SERVICES : 0;
	}
	return wish;
}

/* Returns the best machine that may take the node, and was not tried; or NULL. */
static struct machine *best_target(struct evacuation *e)
{
	const struct wish wish = wish_of(e);
	int best = NO_INDEX, i;

	for (i = 0; i < e->view.nr; i++)
		if (e->targets[i].allowed && !e->targets[i].tried &&
		    !node_on(&e->vol, &e->vol.cluster.all[i]) &&
		    (best == NO_INDEX || is_better(&e->view, &wish, i, best)))
			best = i;
	return best == NO_INDEX ? NULL : &e->vol.cluster.all[best];
}

/* ---- the primary ---- */

/* Returns another machine with a synchronous copy, or NULL. The last primary is the best one. */
static struct machine *next_primary(struct evacuation *e)
{
	struct machine *m, *found = NULL;
	struct pooled *vol = &e->vol;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (m == e->from || !json_is(export_on(vol, m), "copy", "in-sync") ||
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

static void report_primary(struct evacuation *e)
{
	json_object_set_new(e->entry, "primary", json_string(e->vol.primary->name));
	progress(e, textf("%s is the primary now", e->vol.primary->name));
}

/* Refuses if a standby lacks the services: it may take over, and would leave them stopped. */
static int check_services(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	const json_t *units = json_object_get(vol->volume, "services");
	const struct machine *m;

	if (vol->primary != e->from || !json_array_size(units))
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
static int hand_over(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	struct machine *next = next_primary(e);

	if (vol->primary != e->from || !next || must_stay(vol->volume) || e->dry_run)
		return 0;
	if (json_number(vol->volume, "failover_ms") ?
	    stand_by(vol, next) || check_services(e) || demote_primary(vol) : restart_on(vol, next))
		return EXIT_REFUSED;
	report_primary(e);
	return 0;
}

/* Only a volume that runs can get another node. The module refuses a start that is not safe. */
static int start_stopped(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	struct machine *m = next_primary(e);

	if (!m && json_is(copy_on(vol, e->from), "state", "ready"))
		m = e->from;
	if (!m)
		return refuse("volume %s has no primary, and no copy in sync answers. %s",
			      vol->name, "See 'dstctl machine list'");
	if (e->dry_run) {
		progress(e, textf("does not run. This would try to start it on %s", m->name));
		return 0;
	}
	if (start_on(vol, m))
		return EXIT_REFUSED;
	report_primary(e);
	return 0;
}

/* ---- one volume ---- */

static int begin_on(struct evacuation *e, struct move *move)
{
	struct target *target = target_of(e, move->to);
	const char *role = move->witness ? "witness" : move->async ? "asynchronous copy" : "copy";
	struct wish wish = wish_of(e);

	target->tried = true;
	if (check_fits(&e->vol, move->to, move_size(move) + target->planned))
		return EXIT_REFUSED;
	progress(e, textf("%s its %s to %s", e->dry_run ? "would move" : "moving", role,
			  move->to->name));
	target->planned += e->dry_run ? move_size(move) : 0;
	move->tag = textf("evacuates=%s", tag_value(e));
	if (!e->dry_run && move_begin(move))
		return EXIT_REFUSED;
	give_node(&e->view, &wish, (int)(move->to - e->vol.cluster.all));
	return 0;
}

/* Leaves @move->to NULL if the machine has no node. */
static int begin(struct evacuation *e, struct move *move)
{
	struct pooled *vol = &e->vol;
	const json_t *node = node_on(vol, e->from);

	if (!node)
		return 0;
	if (is_async(vol, node) && !option(&e->ctx, "to"))
		return refuse("%s has the asynchronous copy of volume %s. %s", e->from->name,
			      vol->name, "Name a machine at that site with --to");
	if (!best_target(e))
		return refuse("no known machine can take the node of volume %s. %s", vol->name,
			      "With --to, name one that has a pool, and no node of this volume");
	/* Hand over first: the old standbys have the services. If that fails, move anyway. */
	if (hand_over(e) && reopen(vol))
		return EXIT_REFUSED;
	while (vol->primary && best_target(e)) {
		*move = replacement_of(vol, node, best_target(e));
		if (!begin_on(e, move))
			return 0;
		if (node_on(vol, move->to))
			break;
	}
	return EXIT_REFUSED;
}

/* Returns the machine that an interrupted command has given the node to, or NULL. */
static struct machine *find_begun(struct evacuation *e)
{
	const json_t *node = node_on(&e->vol, e->from), *copy;
	bool may_have_successor = json_flag(node, "leaving") || json_flag(node, "witness");
	struct machine *m;

	for (m = e->vol.cluster.all; m < cluster_end(&e->vol.cluster); m++) {
		copy = m != e->from && node_on(&e->vol, m) ? copy_on(&e->vol, m) : NULL;
		if ((may_have_successor && json_is(copy, "replaces", number_of(node))) ||
		    (!node && json_is(copy, "evacuates", tag_value(e))))
			return m;
	}
	return NULL;
}

/* Healing may be moving this very node already. */
static int settle(struct evacuation *e)
{
	const json_t *entry = move_of(all_settings(&e->vol.cluster), e->vol.uuid);
	const struct machine *to = cluster_locate(&e->vol.cluster, json_text(entry, "pool"));
	const json_t *node = node_on(&e->vol, e->from);
	bool moved = false;

	if (!entry || e->dry_run || (!node && to != e->from))
		return 0;
	if (settle_move(&e->vol, node, to && target_of(e, to)->allowed, &moved))
		return EXIT_REFUSED;
	if (moved)
		json_object_set_new(e->entry, "to", json_string(to->name));
	return 0;
}

/* Begins the move of the node, unless it has begun. With @waits, also completes it. */
static int move_node(struct evacuation *e, bool waits)
{
	struct pooled *vol = &e->vol;
	struct move move = { .vol = vol };

	if (!waits && move_of(all_settings(&vol->cluster), vol->uuid))
		return 0;
	if (settle(e))
		return EXIT_REFUSED;
	move.to = find_begun(e);
	move.old = node_on(vol, e->from);
	if (!move.to && begin(e, &move))
		return EXIT_REFUSED;
	if (!move.to)
		return 0;
	json_object_set_new(e->entry, "to", json_string(move.to->name));
	if (e->dry_run || !waits)
		return 0;
	return move_complete(&move) || report_departures(vol) ||
	       machine_run(&vol->cluster, move.to,
			   WORDS("copy", "set", vol->copy, "--tag=evacuates=-"));
}

/* After its node has moved, ends the machine's role as primary or standby. */
static int detach(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	const json_t *there = running_on(vol, e->from);

	if (must_stay(there) || (json_flag(there, "shared") && json_number(there, "open")))
		return refuse_with(EBUSY, "volume %s is in use on %s. %s", vol->name, e->from->name,
				   "End that use, and repeat the command");
	if (e->dry_run && vol->primary == e->from)
		progress(e, "would get another primary");
	if (e->dry_run || hand_over(e))
		return !e->dry_run;
	if (vol->primary == e->from)
		return refuse("no other machine can run volume %s now. See 'dstctl status' on %s",
			      vol->name, e->from->name);
	if (running_on(vol, e->from) &&
	    machine_run(&vol->cluster, e->from, WORDS("volume", "stop", vol->name)))
		return EXIT_REFUSED;
	return json_object_get(e->from->view, "volume") && save_on(vol, e->from, NULL);
}

static int check_nothing_left(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	const json_t *lost = json_find(json_object_get(vol->volume, "nodes"), "where", "");

	if (json_object_get(e->entry, "to"))
		return 0;
	if (lost && why_unusable(e->from))
		return refuse("node %s of volume %s has no address. If it was on %s, run '%s'",
			      number_of(lost), vol->name, e->from->name,
			      textf("dstctl node replace %s %s --on MACHINE", vol->name,
				    number_of(lost)));
	if (copy_on(vol, e->from) &&
	    !has_word(pending_pools(&vol->cluster, NOTE_DEPARTURE, vol->uuid), e->from->pool))
		return refuse("the copy %s on %s is not a node, and may have other data. %s",
			      vol->copy, e->from->name, "See 'dstctl status' there");
	return 0;
}

/* Returns false if a volume without a primary has nothing to do with the machine. */
static bool is_concerned(struct evacuation *e)
{
	struct pooled *vol = &e->vol;
	const json_t *latest = latest_superblock(&vol->cluster, vol->uuid), *node;
	const struct machine *m;
	size_t i;

	for_each_node(latest, i, node)
		if (*json_text(node, "where") &&
		    cluster_locate(&vol->cluster, json_text(node, "where")) == e->from)
			return true;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (*json_text(export_on(vol, m), "primary") &&
		    cluster_locate(&vol->cluster,
				   json_text(export_on(vol, m), "primary")) == e->from)
			return true;
	return copy_on(vol, e->from) || running_on(vol, e->from);
}

/* Works on entry @i. Unless it @waits, this only begins the move of the node. */
static int evacuate_volume(struct evacuation *e, const json_t *entries, size_t i, bool waits)
{
	struct pooled *vol = &e->vol;
	const struct machine *m;

	e->entry = json_array_get(entries, i);
	e->ctx.args[0] = (char *)json_text(e->entry, "volume");
	e->place = textf("[%zu/%zu]", i + 1, json_array_size(entries));
	vol->uuid = json_text(e->entry, "uuid");
	if (pooled_open_settled(vol, &e->ctx, NULL))
		return EXIT_REFUSED;
	if (!vol->primary && !is_concerned(e))
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		target_of(e, m)->tried = false;
	if (pooled_find_copy(vol) || (!vol->primary && start_stopped(e)))
		return EXIT_REFUSED;
	return vol->primary && (check_services(e) || move_node(e, waits) ||
				(waits && (detach(e) || check_nothing_left(e))));
}

/* Returns how many volumes may copy at once. */
static size_t count_slots(struct evacuation *e)
{
	size_t targets = 0;
	int i;

	for (i = 0; i < e->view.nr; i++)
		targets += e->targets[i].allowed;
	return targets * MAX_REBUILDS;
}

/* While one volume is awaited, the next ones copy already. Returns the names of those that fail. */
static json_t *evacuate_all(struct evacuation *e, const json_t *entries)
{
	size_t nr = json_array_size(entries), begun = 0, i;
	json_t *left = kept(json_array()), *entry;

	json_array_foreach(entries, i, entry) {
		for (; !e->dry_run && nr > 1 && begun < nr && begun < i + count_slots(e); begun++)
			if (evacuate_volume(e, entries, begun, false))
				json_object_set(e->entry, "moved", json_false());
		if (!json_object_get(entry, "moved"))
			json_object_set(entry, "moved",
					json_boolean(!evacuate_volume(e, entries, i, true)));
		if (!json_flag(entry, "moved"))
			json_array_extend(left, WORDS(json_text(entry, "volume")));
	}
	return left;
}

/* Otherwise its empty pool would be the first choice for each new node. */
static int mark_evacuated(struct evacuation *e)
{
	struct cluster *cluster = &e->vol.cluster;
	json_t *changes = kept(json_object());

	if (e->dry_run || !*e->from->pool)
		return 0;
	json_object_set(edit_setting(cluster, changes, machine_setting_id(cluster, e->from)),
			"evacuated", json_true());
	return store_settings(cluster, changes);
}

/* ---- the result ---- */

/* Adds the snapshots of a machine to @all. Those of other machines are counted in "others". */
static void count_snapshots(struct evacuation *e, const struct machine *machine, json_t *all)
{
	json_t *lv, *first;
	size_t i;

	json_array_foreach(json_object_get(machine->result, "snapshots"), i, lv) {
		if (!json_is(lv, "state", "ready") ||
		    json_is(lv, "auto", json_text(lv, "snapshot")))
			continue;
		first = json_object_get(all, json_text(lv, "name")) ?: lv;
		json_object_set(all, json_text(lv, "name"), first);
		if (machine != e->from)
			json_object_set_new(first, "others",
					    number_json(json_number(first, "others") + 1));
		if (machine == e->from || (!is_readable(e, e->from) && *e->from->pool &&
					   strstr(json_text(lv, "pools"), e->from->pool)))
			json_object_set(first, "there", json_true());
	}
}

/* Returns the snapshots that no other machine has, or of which they have too few shards. */
static json_t *lone_snapshots(struct evacuation *e, bool *complete)
{
	json_t *all = kept(json_object()), *lone = kept(json_array()), *lv;
	struct cluster *cluster = &e->vol.cluster;
	struct machine *m;
	const char *name;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		m->result = NULL;
		if (readable_pools(e, m) && !m->away)
			machine_ask(m, WORDS("pool", "show"));
	}
	cluster_wait(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		count_snapshots(e, m, all);
	json_object_foreach(all, name, lv)
		if (json_flag(lv, "there") &&
		    json_number(lv, "others") < (lvm_number(lv, "data_shards") ?: 1))
			json_array_extend(lone, WORDS(textf("%s@%s", json_text(lv, "volume"),
							    json_text(lv, "snapshot"))));
	*complete = json_object_get(e->from->result, "snapshots") && is_readable(e, e->from);
	return lone;
}

static int report(struct evacuation *e, json_t *entries, const json_t *left)
{
	const char *name = e->from->name;
	bool complete;
	json_t *lone = lone_snapshots(e, &complete);
	size_t i;

	if (!complete)
		warn("warning: can't read the pool of %s. %s", name,
		     "Volumes and snapshots that only it has are not known here");
	if (e->ctx.json)
		print_json(json_pack("{s:s, s:b, s:O, s:O, s:b}", "machine", name, "dry_run",
				     e->dry_run, "volumes", entries, "lone_snapshots", lone,
				     "pool_read", complete));
	else if (json_array_size(lone))
		printf("These snapshots exist only on %s. To keep one, back it up or clone it:\n",
		       name);
	for (i = 0; !e->ctx.json && word_at(lone, i); i++)
		printf("  %s\n", word_at(lone, i));
	if (json_array_size(left))
		return refuse("these volumes %s %s: %s", e->dry_run ? "would need" : "still need",
			      name, join(left, ", "));
	if (!e->ctx.json)
		puts(e->dry_run ? "Nothing was changed" :
		     textf("No %svolume needs %s any more", complete ? "" : "known ", name));
	return 0;
}

int machine_evacuate(struct context *ctx)
{
	static struct evacuation e;
	static char *args[2];
	json_t *entries;

	e.ctx = *ctx;
	e.ctx.args = args;
	e.dry_run = option(ctx, "dry-run");
	if (inventory(&e, ctx->args[0]))
		return EXIT_REFUSED;
	entries = by_urgency(&e, list_volumes(&e));
	mark_evacuated(&e);
	return report(&e, entries, evacuate_all(&e, entries));
}
