// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume failback: brings a volume back from its second site, which is this machine. It
 * destroys the old copies at the first site, makes new ones, and moves the primary there.
 *
 * Only the old copies know the former layout and settings. So before they are destroyed, the copy
 * here stores these in its tag "failback", as
 * COPIES:WITNESSES:FAILOVER:MIN_COPIES[:MACHINE+TAG+VALUE]...
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/snapshot/snapshots.h"

#define NONE	"-"	/* a tag can't be empty */

/**
 * struct failback - a volume on its way back
 * @vol:	the volume. At first, its cluster has the views of the old one
 * @copy:	its copy here, as read when the command began
 * @status:	its status here at that time, or NULL
 * @on:		the machines that get copies. The first one becomes the primary
 * @witnesses:	those that get witnesses
 * @failover:	in seconds, or 0 for no change
 * @min_copies:	of the old volume, or 0
 * @tags:	the settings of the old copies, each as MACHINE+TAG+VALUE
 */
struct failback {
	struct pooled vol;
	const json_t *copy;
	const json_t *status;
	json_t *on;
	json_t *witnesses;
	uint64_t failover;
	uint64_t min_copies;
	json_t *tags;
};

static const json_t *any_copy(const struct machine *machine)
{
	return json_array_get(json_object_get(machine->view, "copies"), 0);
}

static uint64_t timeline_of(const json_t *copy)
{
	return strtoull(json_text(superblock_of(copy), "timeline"), NULL, 16);
}

/* Returns the copy on a machine if it is from before the forced start or the clone, else NULL. */
static const json_t *old_copy(const struct failback *f, const struct machine *machine)
{
	const json_t *copy = any_copy(machine);

	if (json_is(copy, "uuid", f->vol.uuid))
		return superblock_of(copy) && timeline_of(copy) < timeline_of(f->copy) ? copy :
											 NULL;
	return json_is(copy, "name", word_at(split(json_text(f->copy, "origin"), "+"), 0) ?: NONE) ?
		       copy : NULL;
}

static json_t *first_site(const struct failback *f)
{
	json_t *names = kept(json_copy(f->on));

	json_array_extend(names, f->witnesses);
	return names;
}

/* ---- the plan ---- */

/* Returns true if the machine has a copy at a third site: another asynchronous copy. */
static bool is_at_third_site(const struct failback *f, const struct machine *machine)
{
	const json_t *export = json_object_get(any_copy(machine), "export");

	if (old_copy(f, machine) || !is_primary_status(f->status))
		return json_flag(export, "async");
	return json_is(any_copy(machine), "role", "data") && !json_flag(export, "async");
}

static void keep_tag(struct failback *f, const struct machine *machine, const char *key)
{
	const char *value = json_text(old_copy(f, machine), key);

	if (*value)
		json_array_extend(f->tags, WORDS(textf("%s+%s+%s", machine->name, key, value)));
}

/* Takes the plan from the copies on the other machines. Returns false if some may be missing. */
static bool plan_as_before(struct failback *f)
{
	size_t found = 1, nodes = json_number(f->status, "nr_nodes");
	struct cluster *cluster = &f->vol.cluster;
	const json_t *latest = NULL, *copy;
	const struct machine *m;
	const char *primary;

	for (m = cluster->all + 1; m < cluster_end(cluster); m++) {
		copy = old_copy(f, m) ?: copy_on(&f->vol, m);
		found += !!copy;
		if (!copy || is_at_third_site(f, m))
			continue;
		if (is_later(superblock_of(old_copy(f, m)), latest))
			latest = superblock_of(copy);
		keep_tag(f, m, "prefer");
		keep_tag(f, m, "connections");
		primary = json_text(json_object_get(copy, "export"), "primary");
		if (json_is(copy, "role", "witness"))
			json_array_extend(f->witnesses, WORDS(m->name));
		else
			json_array_insert_new(f->on, json_is(m->hello, "host", primary) ? 0 :
					      json_array_size(f->on), json_string(m->name));
	}
	/* No old copy was found, and this machine is in zone 0: it may be at the first site. */
	if (!latest && is_primary_status(f->status) &&
	    !json_number(machine_node(cluster->all, f->status, true), "zone"))
		return false;
	if (json_flag(latest, "shared") && !json_flag(f->status, "shared"))
		warn("warning: the old volume is shared, and %s is not", f->vol.name);
	f->failover = json_number(latest, "failover_ms") / 1000;
	f->min_copies = json_number(latest, "min_copies");
	return found >= nodes && found >= json_array_size(json_object_get(latest, "nodes"));
}

static bool plan_from_tag(struct failback *f)
{
	const json_t *parts = split(json_text(f->copy, "failback"), ":");
	size_t i;

	if (json_array_size(parts) < 4)
		return false;
	for (i = 4; word_at(parts, i); i++)
		json_array_append(f->tags, json_array_get(parts, i));
	f->on = split(word_at(parts, 0), "+");
	f->witnesses = split(strcmp(word_at(parts, 1), NONE) ? word_at(parts, 1) : "", "+");
	return parse_number(word_at(parts, 2), &f->failover) &&
	       parse_number(word_at(parts, 3), &f->min_copies);
}

static int store_plan(struct failback *f, bool done)
{
	const char *plan = textf("%s:%s:%ju:%ju:%s", join(f->on, "+"),
				 word_at(f->witnesses, 0) ? join(f->witnesses, "+") : NONE,
				 (uintmax_t)f->failover, (uintmax_t)f->min_copies,
				 join(f->tags, ":"));

	return machine_run(&f->vol.cluster, f->vol.cluster.all,
			   WORDS("copy", "set", f->vol.copy,
				 textf("--tag=failback=%s", done ? NONE : plan)));
}

static int make_plan(struct failback *f, const struct context *ctx)
{
	bool known = plan_from_tag(f) || plan_as_before(f);

	if (option(ctx, "on")) {
		f->on = machines_in(ctx, "on");
		f->witnesses = machines_in(ctx, "witness-on");
	}
	if (option(ctx, "failover"))
		parse_number(option(ctx, "failover"), &f->failover);
	if (!word_at(f->on, 0) || (!known && !option(ctx, "on")))
		return refuse("can't find all old copies of volume %s. %s. %s", f->vol.name,
			      "If they have another name, give it with --replaces",
			      "Otherwise start their machines, or name new ones with --on and --witness-on");
	if (f->failover && json_array_size(first_site(f)) < 2)
		return refuse("failover needs three machines. Add --witness-on");
	return cluster_reach(&f->vol.cluster, first_site(f));
}

/* ---- the old copies ---- */

static int check_first_site(struct failback *f)
{
	const json_t *names = first_site(f), *copy;
	const struct machine *m;
	size_t i;

	for (i = 0; word_at(names, i); i++) {
		m = cluster_find(&f->vol.cluster, word_at(names, i));
		if (m == f->vol.cluster.all)
			return refuse("%s is this machine. Run this at the second site", m->name);
		if (check_usable(m))
			return EXIT_REFUSED;
		copy = old_copy(f, m) ? NULL : any_copy(m);
		if (copy && (!copy_on(&f->vol, m) || timeline_of(copy) > timeline_of(f->copy)))
			return refuse("the copy %s on %s may be newer than the one here. %s",
				      json_text(copy, "name"), m->name,
				      "Run this on the machine whose data is to stay");
	}
	return 0;
}

static const json_t *old_status(const struct failback *f, const struct machine *machine)
{
	const json_t *copy = old_copy(f, machine);

	return copy ? machine_volume(machine, json_text(copy, "uuid")) : NULL;
}

static int check_may_destroy(struct failback *f, const struct context *ctx)
{
	json_t *holders = kept(json_array());
	const struct machine *m;

	for (m = f->vol.cluster.all; m < cluster_end(&f->vol.cluster); m++) {
		if (json_number(old_status(f, m), "open"))
			return refuse_with(EBUSY, "the old volume is in use on %s. %s", m->name,
					   "Unmount it first");
		if (old_copy(f, m))
			json_array_extend(holders, WORDS(m->name));
	}
	if (!json_array_size(holders))
		return 0;
	if (!is_primary_status(f->status) || health_of(f->status) == DOWN ||
	    json_number(f->status, "unreadable") || json_number(f->status, "lost_extents"))
		return refuse("volume %s does not run here with all its data, %s", f->vol.name,
			      "so the old copies stay. See 'dstctl status'");
	if (option(ctx, "accept-data-loss"))
		return 0;
	return refuse("this DESTROYS the old copies on %s, with ALL WRITES THAT ONLY THEY HAVE. %s",
		      join(holders, ", "),
		      "Their snapshots stay. To go on, add --accept-data-loss");
}

/* The standbys stop first, or one would take over. */
static int destroy_old_copies(struct failback *f)
{
	struct cluster *cluster = &f->vol.cluster;
	const json_t *volume;
	struct machine *m;
	int primaries;

	for (primaries = 0; primaries < 2; primaries++) {
		for (m = cluster->all; m < cluster_end(cluster); m++) {
			volume = old_status(f, m);
			if (volume && is_primary_status(volume) == !!primaries)
				machine_ask(m, WORDS("volume", "stop", json_text(volume, "name")));
		}
		if (cluster_wait(cluster))
			return EXIT_REFUSED;
	}
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (old_copy(f, m))
			machine_ask(m, WORDS("copy", "remove", json_text(old_copy(f, m), "name"),
					     "--accept-data-loss"));
	return cluster_wait(cluster);
}

/* ---- the new copies ---- */

/* A clone begins in zone 0, which belongs to the first site. */
static int restore_zone(struct pooled *vol)
{
	const json_t *node;
	size_t i;

	for_each_node(vol->volume, i, node)
		if (json_number(node, "zone"))
			return 0;
	node = node_on(vol, vol->cluster.all);
	return machine_run(&vol->cluster, vol->primary,
			   WORDS("node", "set", vol->name, number_of(node), "--zone=1")) ||
	       reopen(vol);
}

/* Returns a lost node in this role that no machine of the first site has, or NULL. */
static const json_t *vacant_node(struct failback *f, bool witness)
{
	const json_t *names = first_site(f), *node;
	struct pooled *vol = &f->vol;
	size_t i, k;

	for_each_node(vol->volume, i, node) {
		if (json_flag(node, "witness") != witness || json_number(node, "connections") ||
		    (!witness && !is_async(vol, node)))
			continue;
		for (k = 0; word_at(names, k); k++)
			if (node_on(vol, cluster_find(&vol->cluster, word_at(names, k))) == node)
				break;
		if (!word_at(names, k))
			return node;
	}
	return NULL;
}

static int make_nodes(struct failback *f)
{
	struct move move = { .vol = &f->vol, .returns = true };
	const json_t *names = first_site(f), *copy;
	struct pooled *vol = &f->vol;
	size_t i;

	for (i = 0; word_at(names, i); i++) {
		move.to = cluster_find(&vol->cluster, word_at(names, i));
		move.witness = i >= json_array_size(f->on);
		move.async = !move.witness;
		move.old = node_on(vol, move.to) ?: vacant_node(f, move.witness);
		copy = node_on(vol, move.to) ? copy_on(vol, move.to) : NULL;
		if (move.old && json_flag(move.old, "witness") != move.witness)
			return refuse("%s has node %s, in another role. Correct --on",
				      move.to->name, number_of(move.old));
		if (json_is(copy, "state", "ready") && is_current(move.old))
			continue;
		if (!vol->ctx->json && !json_is(copy, "state", "ready"))
			printf("%s: making the %s on %s\n", vol->name,
			       move.witness ? "witness" : "copy", move.to->name);
		fflush(stdout);
		if ((!superblock_of(copy) && order_begin(&move)) || order_complete(&move))
			return EXIT_REFUSED;
	}
	return 0;
}

static int move_primary(struct failback *f, struct machine *first)
{
	struct pooled *vol = &f->vol;
	json_t *names = first_site(f);

	json_array_extend(names, WORDS(vol->primary->name));
	if (check_links(vol, names, json_array_size(f->on)))
		return EXIT_REFUSED;
	if (json_number(vol->volume, "open"))
		return refuse_with(EBUSY, "the first site has its copies again. %s %s on %s, %s",
				   "To move there, unmount volume", vol->name, vol->primary->name,
				   "and repeat the command");
	return restart_on(vol, first);
}

static int restore_settings(struct failback *f)
{
	struct pooled *vol = &f->vol;
	json_t *set = WORDS("volume", "set", vol->name, "--local");

	if (f->failover && f->failover * 1000 != json_number(vol->volume, "failover_ms"))
		json_array_extend(set, WORDS(textf("--failover=%ju", (uintmax_t)f->failover)));
	if (f->min_copies > json_number(vol->volume, "min_copies") &&
	    f->min_copies <= json_number(vol->volume, "copies"))
		json_array_extend(set,
				  WORDS(textf("--param=min_copies=%ju", (uintmax_t)f->min_copies)));
	return word_at(set, 4) && machine_run(&vol->cluster, vol->primary, set);
}

static int restore_tags(struct failback *f)
{
	const json_t *parts;
	struct machine *m;
	size_t i;

	for (i = 0; word_at(f->tags, i); i++) {
		parts = split(word_at(f->tags, i), "+");
		m = word_at(parts, 2) ? cluster_find(&f->vol.cluster, word_at(parts, 0)) : NULL;
		if (m && copy_on(&f->vol, m) &&
		    machine_run(&f->vol.cluster, m,
				WORDS("copy", "set", f->vol.copy, "--tag",
				      textf("%s=%s", word_at(parts, 1), word_at(parts, 2)))))
			return EXIT_REFUSED;
	}
	return 0;
}

/* A short resync may follow the start. The copy here then gets its automatic snapshot again. */
static int restore_roles(struct failback *f, json_t *standbys)
{
	struct pooled *vol = &f->vol;
	struct move move = { .vol = vol };
	size_t i;

	for (i = 0; word_at(f->on, i); i++) {
		move.to = cluster_find(&vol->cluster, word_at(f->on, i));
		if (order_complete(&move))
			return EXIT_REFUSED;
		if (move.to != vol->primary && json_number(vol->volume, "failover_ms"))
			json_array_extend(standbys, WORDS(move.to->name));
	}
	move.to = vol->cluster.all;
	return order_complete(&move);
}

static int bring_back(struct failback *f, const struct context *ctx)
{
	struct machine *first = cluster_find(&f->vol.cluster, word_at(f->on, 0));
	json_t *standbys = kept(json_array());
	struct pooled *vol = &f->vol;

	if (pooled_open(vol, ctx, NULL) || (!vol->primary && start_on(vol, vol->cluster.all)))
		return EXIT_REFUSED;
	if (vol->primary == vol->cluster.all &&
	    (restore_zone(vol) || make_nodes(f) || move_primary(f, first)))
		return EXIT_REFUSED;
	return restore_settings(f) || restore_roles(f, standbys) || restore_tags(f) ||
	       store_plan(f, true) || report_created(vol, standbys, false);
}

/* Both sites may run the volume, so this can't use pooled_open(). */
static int open_both_sites(struct failback *f, const struct context *ctx)
{
	json_t *names = machines_in(ctx, "on");
	struct cluster *cluster = &f->vol.cluster;
	struct pooled *vol = &f->vol;

	json_array_extend(names, machines_in(ctx, "witness-on"));
	vol->name = ctx->args[0];
	cluster->also = option(ctx, "replaces");
	if ((cluster->also && check_volume_name(cluster->also)) || cluster_reach(cluster, names) ||
	    cluster_reach_all(cluster) || open_and_catch_up(cluster, vol->name, NULL) ||
	    check_usable(cluster->all))
		return EXIT_REFUSED;
	f->copy = any_copy(cluster->all);
	vol->uuid = json_text(f->copy, "uuid");
	vol->copy = json_text(f->copy, "name");
	vol->key = json_text(f->copy, "key");
	f->status = f->copy ? running_on(vol, cluster->all) : NULL;
	if (!json_is(f->copy, "owner", HOST_OWNER) || !json_is(f->copy, "role", "data") ||
	    !json_is(superblock_of(f->copy), "policy", "sites"))
		return refuse("this machine is not the second site of a volume %s. Run this there",
			      vol->name);
	return cluster->also && cluster_look(cluster, cluster->also);
}

int volume_failback(struct context *ctx)
{
	static struct failback f;
	uint64_t seconds;

	if (!option_number(ctx, "failover", 10, 3600, &seconds))
		return EXIT_USAGE;
	if (option(ctx, "witness-on") && !option(ctx, "on"))
		return usage_error(ctx, "--witness-on needs --on MACHINES");
	f.tags = kept(json_array());
	f.on = kept(json_array());
	f.witnesses = kept(json_array());
	return open_both_sites(&f, ctx) || make_plan(&f, ctx) || check_first_site(&f) ||
	       check_may_destroy(&f, ctx) || store_plan(&f, false) || destroy_old_copies(&f) ||
	       bring_back(&f, ctx);
}
