// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume clone: makes copies from a snapshot, and assembles them. The new volume then gets
 * its witnesses, its further copies and its standbys. At last the copies are marked as ready.
 */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/snapshot/snapshots.h"

/**
 * struct cloning - a clone to make
 * @ctx:	the command line
 * @vol:	what exists of it
 * @snapshot:	its source
 * @names:	its machines, first those with data
 * @nr:		their number
 * @nr_data:	the number of those with data
 * @sources:	for each of them, the LV of @snapshot that becomes its copy, or NULL
 * @options:	for "copy clone" of each of these
 * @nodes:	the numbers of the nodes that these LVs are from
 */
struct cloning {
	const struct context *ctx;
	struct pooled vol;
	const json_t *snapshot;
	json_t *names;
	size_t nr;
	size_t nr_data;
	const json_t *sources[MAX_MACHINES];
	json_t *options[MAX_MACHINES];
	json_t *nodes;
};

static struct machine *machine_at(struct cloning *c, size_t i)
{
	return &c->vol.cluster.all[json_number(c->vol.cluster.names, word_at(c->names, i))];
}

static uint64_t disk_size(const struct cloning *c, size_t i)
{
	if (i < c->nr_data)
		return json_number(c->sources[i] ?: c->sources[0], "size");
	return disk_size_for(0, lvm_number(c->snapshot, "data_offset"), 0);
}

/* Returns the option that "copy clone" needs for a shared volume, or NULL. */
static const char *shared_word(const struct cloning *c)
{
	const struct context *ctx = c->vol.ctx;

	return option(ctx, "shared") || option(ctx, "guest") ?
	       textf("--shared=%s", option(ctx, "failover")) : NULL;
}

/* Returns the value of the tag "clone". Only the same request may resume an unfinished clone. */
static const char *request_of(const struct cloning *c)
{
	return textf("%s:%s:%zu%s%s", json_text(c->snapshot, "id"), join(c->nodes, "+"), c->nr_data,
		     shared_word(c) ? textf(":%s", option(c->vol.ctx, "failover")) : "",
		     option(c->vol.ctx, "guest") ? ":guest" : "");
}

/*
 * Returns the machines for as many copies as the snapshot has @holders. A guest's disk also gets
 * those of absent holders, because no person sees a warning. A copy on another machine must be
 * filled over the network, so it goes there only if that pool is much emptier.
 */
static json_t *spread_copies(struct cloning *c, const char *name, json_t *holders,
			     const json_t *witnesses)
{
	static struct placement p;
	static struct survey s;
	const struct pool_view *pool;
	const json_t *earlier;
	const struct machine *m;
	json_t *names;
	size_t i;

	p.copies = (int)json_array_size(holders);
	if (option(c->ctx, "guest") && !option(c->ctx, "only-read"))
		p.copies = MAX(p.copies, (int)lvm_number(c->snapshot, "copies"));
	if (has_parts(c->snapshot) || p.copies < 2 || option(c->ctx, "only-read") ||
	    json_array_size(known_pools(&c->vol.cluster)) <= json_array_size(holders) ||
	    survey_take(&s, NULL))
		return holders;
	p.copy_bytes = json_number(c->snapshot, "size");
	p.wish.class = class_of(c->snapshot);
	p.wish.new_format = option(c->ctx, "guest");
	for (i = 0; word_at(holders, i); i++) {
		m = cluster_find(&c->vol.cluster, word_at(holders, i));
		m = cluster_locate(&s.cluster, m->pool);
		if (!m)
			return holders;
		p.wish.marks[m - s.cluster.all] = MARK_SNAPSHOT |
						  (m == s.cluster.all ? MARK_HERE : 0);
		pool = pool_for(&s.view.machines[m - s.cluster.all], &p.wish);
		p.wish.block_size = MAX(p.wish.block_size, pool ? pool->block_size : 0);
	}
	for (i = 0; word_at(witnesses, i); i++) {
		m = cluster_locate(&s.cluster, word_at(witnesses, i));
		if (m)
			p.wish.marks[m - s.cluster.all] |= MARK_WITNESS;
	}
	earlier = earlier_machines(&s, name);
	names = earlier ? kept(json_copy((json_t *)earlier)) :
		place_volume(&s.view, &p) ? chosen_names(&s, &p) : holders;
	while (json_array_size(names) > (size_t)p.copies)
		json_array_remove(names, (size_t)p.copies);
	survey_end(&s);
	for (i = 0; word_at(names, i) && has_word(holders, word_at(names, i)); i++)
		;
	return i == json_array_size(names) && !earlier ? holders : names;
}

/* Adds a witness that the failover of a clone on the machines c->names needs, if it can. */
static void choose_witness(struct cloning *c, const char *name, json_t *witnesses)
{
	static struct wish wish = { .witness = true };
	static struct survey s;
	const struct machine *m;
	const json_t *earlier;
	json_t *new;
	int chosen;
	size_t i;

	if (survey_take(&s, NULL))
		return;
	wish.new_format = !option(c->ctx, "only-read");
	wish.bytes = disk_size_for(0, lvm_number(c->snapshot, "data_offset"), 0);
	for (i = 0; word_at(c->names, i); i++) {
		m = cluster_find(&c->vol.cluster, word_at(c->names, i));
		m = cluster_locate(&s.cluster, m->pool);
		if (m)
			wish.marks[m - s.cluster.all] = MARK_COPY | MARK_TAKEN;
	}
	earlier = earlier_machines(&s, name);
	chosen = choose_machine(&s.view, &wish);
	new = WORDS(earlier ? word_at(earlier, i) :
		    chosen != NO_INDEX ? s.cluster.all[chosen].name : NULL);
	survey_end(&s);
	json_array_extend(witnesses, new);
	json_array_extend(c->names, new);
}

static int reach_others(struct cluster *cluster, const char *volume, const json_t *names)
{
	size_t known = cluster->nr;

	return cluster_reach(cluster, names) ||
	       (known < cluster->nr && reach_snapshots(cluster, volume, NULL));
}

/* Without --on, the clone gets a copy for each machine that has the snapshot and answers. */
static int choose_machines(struct cloning *c, const struct context *ctx, const json_t *source)
{
	json_t *witnesses = machines_in(ctx, "witness-on"), *holders = kept(json_array());
	struct cluster *cluster = &c->vol.cluster;
	const struct machine *m;

	c->names = machines_in(ctx, "on");
	json_array_extend(c->names, witnesses);
	if (reach_snapshots(cluster, word_at(source, 0), c->names))
		return EXIT_REFUSED;
	c->snapshot = find_snapshot(cluster, word_at(source, 0), word_at(source, 1));
	if (!c->snapshot)
		return EXIT_REFUSED;
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (ready_on(m, c->snapshot) &&
		    !json_is(ready_on(m, c->snapshot), "damaged", "all"))
			json_array_extend(holders, WORDS(m->name));
	if (!json_array_size(holders))
		return refuse("no machine that answers can read the snapshot. See 'dstctl status'");
	if (json_array_size(c->names) == json_array_size(witnesses)) {
		c->names = kept(json_copy(spread_copies(c, ctx->args[1], holders, witnesses)));
		json_array_extend(c->names, witnesses);
		if (reach_others(cluster, word_at(source, 0), c->names))
			return EXIT_REFUSED;
		if (json_array_size(absent_holders(cluster, c->snapshot)))
			warn("warning: can't use %s, so the clone has no copy there",
			     join(absent_holders(cluster, c->snapshot), ", "));
	}
	if (option(ctx, "guest") && !json_array_size(witnesses)) {
		if (json_array_size(c->names) == 1 && option(ctx, "only-read"))
			choose_witness(c, ctx->args[1], witnesses);
		if (json_array_size(c->names) == 2)
			choose_witness(c, ctx->args[1], witnesses);
		if (reach_others(cluster, word_at(source, 0), c->names))
			return EXIT_REFUSED;
	}
	c->nr = json_array_size(c->names);
	c->nr_data = c->nr - json_array_size(witnesses);
	if (check_usable(machine_at(c, 0)))
		return EXIT_REFUSED;
	if (!ready_on(machine_at(c, 0), c->snapshot))
		return refuse("%s does not have the snapshot. Begin --on with %s",
			      word_at(c->names, 0), join(holders, " or "));
	for (m = cluster->all; option(ctx, "guest") && c->nr < 3 && m < cluster_end(cluster); m++)
		if (has_old_release(m))
			return refuse_old_for_guest(m);
	if (option(ctx, "failover") && c->nr < 3)
		return refuse("%s needs three machines, and the clone has only %s. %s",
			      option(ctx, "guest") ? "a guest's disk" : "--failover",
			      join(c->names, " and "),
			      "See 'dstctl machine list', or add --on or --witness-on");
	return 0;
}

/* A clone with parity starts from its shards. Later, other machines can replace missing ones. */
static int check_shards(struct cloning *c)
{
	uintmax_t data = lvm_number(c->snapshot, "data_shards");

	if (!data || (json_array_size(c->nodes) == c->nr_data && c->nr_data >= data))
		return 0;
	return refuse("the snapshot has parity. A clone needs %ju or more machines that %s", data,
		      "have it, and no others. See 'dstctl snapshot list'");
}

static int choose_sources(struct cloning *c)
{
	size_t i, k;

	c->nodes = kept(json_array());
	for (i = 0; i < c->nr; i++) {
		for (k = 0; k < i; k++)
			if (machine_at(c, k) == machine_at(c, i))
				return refuse("the machine %s is given twice. See --on",
					      word_at(c->names, i));
		c->sources[i] = i < c->nr_data ? ready_on(machine_at(c, i), c->snapshot) : NULL;
		if (i && json_is(c->sources[i], "damaged", "all"))
			c->sources[i] = NULL;
		c->options[i] = add_clone_source(&c->vol.cluster, c->sources[i], c->nodes);
		c->sources[i] = c->options[i] ? c->sources[i] : NULL;
	}
	return check_shards(c);
}

/* A snapshot may be all that is left of a volume, so its clone may start in a nearly full pool. */
static int check_space(struct cloning *c, size_t i)
{
	const struct machine *m = machine_at(c, i);
	const json_t *pool;

	c->vol.class = class_of(c->snapshot);
	if (!c->sources[i] || copy_on(&c->vol, m))
		return check_new_copy(&c->vol, m, disk_size(c, i), i >= c->nr_data, false);
	pool = json_find(json_object_get(m->view, "pools"), "name",
			 json_text(c->sources[i], "in_pool"));
	return check_fits(&c->vol, m, 0) ||
	       (!option(c->vol.ctx, "only-read") &&
		check_promise(pool ?: json_object_get(m->view, "pool"), m->name, disk_size(c, i)));
}

/* Also refuses to repeat a clone that was completed, because it may have other data by now. */
static int check_machines(struct cloning *c)
{
	bool unfinished = false, other = false, begun = c->vol.primary;
	struct pooled *vol = &c->vol;
	const json_t *copy, *any = NULL;
	const struct machine *m;
	size_t i;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		copy = copy_on(vol, m);
		if (json_is(copy, "state", "deleting"))
			return refuse("%s", half_deleted_text(copy));
		any = any ?: copy;
		unfinished |= json_is(copy, "state", "new");
		begun |= json_is(copy, "state", "ready");
		other |= copy && (!json_is(copy, "clone", request_of(c)) ||
				  !json_is(copy, "machines", join(c->names, "+")));
	}
	for (i = 0; i < c->nr; i++) {
		if (check_usable(machine_at(c, i)))
			return EXIT_REFUSED;
		other |= begun && !copy_on(vol, machine_at(c, i));
	}
	if (any && (other || !unfinished))
		return refuse_with(EEXIST, "volume %s exists, on %s. Choose another name%s",
				   vol->name, join(split(json_text(any, "machines"), "+"), ","),
				   unfinished ? ", or complete it with the same options" :
						", or use 'dstctl snapshot rollback'");
	for (i = 0; i < c->nr; i++)
		if (check_space(c, i))
			return EXIT_REFUSED;
	return 0;
}

/* This machine comes first, so that "volume delete" here finds the others. */
static int make_copies(struct cloning *c, bool here)
{
	struct pooled *vol = &c->vol;
	json_t *command;
	size_t i;

	for (i = 0; i < c->nr; i++) {
		if ((machine_at(c, i) == vol->cluster.all) != here)
			continue;
		if (c->sources[i])
			command = WORDS("copy", "clone", json_text(c->snapshot, "name"), vol->name,
					"--uuid", vol->uuid, "--nodes", join(c->nodes, ","),
					textf("--tag=key=%s", vol->key),
					textf("--tag=machines=%s", join(c->names, "+")),
					option(vol->ctx, "only-read") ? "--tag=temporary=yes" :
					NULL);
		else
			command = create_words(vol, disk_size(c, i), i >= c->nr_data, c->names);
		json_array_extend(command, WORDS(textf("--tag=clone=%s", request_of(c)),
						 c->sources[i] ? shared_word(c) : NULL));
		if (c->sources[i] && option(vol->ctx, "guest"))
			json_array_extend(command, WORDS("--guest"));
		json_array_extend(command, WORDS(c->sources[i] ? long_name_option(vol) : NULL));
		json_array_extend(command, c->options[i]);
		machine_ask(machine_at(c, i), command);
	}
	return cluster_wait(&vol->cluster);
}

static int on_primary(struct pooled *vol, json_t *command)
{
	return machine_run(&vol->cluster, vol->primary, command);
}

static int look_again(struct pooled *vol)
{
	return cluster_look(&vol->cluster, vol->name) || pooled_read(vol, vol->ctx) ||
	       check_runs(vol);
}

/* The cloned nodes know no addresses yet, so all are named. */
static int start(struct cloning *c)
{
	struct pooled *vol = &c->vol;
	json_t *command = WORDS("volume", "assemble", vol->name);
	size_t i;

	vol->primary = machine_at(c, 0);
	for (i = 0; i < c->nr; i++)
		if (c->sources[i])
			json_array_extend(command, WORDS(place_on(vol, machine_at(c, i))));
	return check_links(vol, c->names, c->nr_data) || on_primary(vol, command) ||
	       look_again(vol);
}

/*
 * Switches to "mirror" before it adds copies: "linear" would use a new node for more room, and
 * "sites" might make it an asynchronous copy.
 */
static int add_nodes(struct cloning *c)
{
	struct pooled *vol = &c->vol;
	size_t i;

	for (i = 0; i < c->nr_data; i++)
		if (check_sectors(vol, machine_at(c, i)))
			return EXIT_REFUSED;
	if (json_array_size(c->nodes) < c->nr_data &&
	    has_word(WORDS("linear", "sites"), json_text(vol->volume, "policy")) &&
	    on_primary(vol, WORDS("volume", "policy", vol->name, "mirror")))
		return EXIT_REFUSED;
	for (i = 0; i < c->nr; i++)
		if (!c->sources[i] && !node_on(vol, machine_at(c, i)) &&
		    on_primary(vol, WORDS("node", "add", vol->name, place_on(vol, machine_at(c, i)),
					  "--overwrite", i < c->nr_data ? NULL : "--witness")))
			return EXIT_REFUSED;
	return 0;
}

static uintmax_t capped_copies(const struct cloning *c, const char *tag)
{
	uint64_t wanted = lvm_number(c->snapshot, tag);

	return wanted < c->nr_data ? wanted : c->nr_data;
}

/*
 * The clone has begun with only the copies that have the snapshot, so restore the parameter
 * "copies". For min_copies, only warn: if it were raised now, writes would wait for the resyncs.
 */
static int restore_copies(struct cloning *c)
{
	uintmax_t copies = capped_copies(c, "copies"), least = capped_copies(c, "min_copies");
	const json_t *params = json_object_get(c->vol.volume, "params");
	struct pooled *vol = &c->vol;

	if (json_number(vol->volume, "min_copies") < least)
		warn("warning: min_copies is lower than in the snapshot. %s %s min_copies=%ju'",
		     "When all copies are in sync, run",
		     textf("'dstctl volume set %s --param", vol->name), least);
	if (!json_object_get(params, "copies") || json_number(params, "copies") >= copies)
		return 0;
	return on_primary(vol, WORDS("volume", "set", vol->name, "--local", "--param",
				     textf("copies=%ju", copies)));
}

static int add_failover(struct cloning *c, json_t *standbys)
{
	const char *seconds = option(c->vol.ctx, "failover");
	struct pooled *vol = &c->vol;
	size_t i;

	if (!seconds)
		return 0;
	if (on_primary(vol, WORDS("volume", "set", vol->name, "--local", "--failover", seconds)))
		return EXIT_REFUSED;
	if (option(vol->ctx, "shared"))
		warn_shared(vol->name);
	for (i = 0; i < c->nr_data; i++) {
		if (machine_at(c, i) == vol->primary)
			continue;
		json_array_append(standbys, json_array_get(c->names, i));
		if (!running_on(vol, machine_at(c, i)))
			machine_ask(machine_at(c, i), WORDS("volume", "attach", vol->name,
							    textf("export:%s", vol->copy)));
	}
	return cluster_wait(&vol->cluster);
}

int volume_clone(struct context *ctx)
{
	json_t *source = split(ctx->args[0], "@"), *standbys = kept(json_array());
	static struct context new;
	static struct cloning c;
	struct pooled *vol = &c.vol;
	uint64_t seconds;
	bool fresh;

	if (json_array_size(source) != 2)
		return usage_error(ctx, "'%s' is not VOL@SNAP. 'dstctl snapshot create' makes one",
				   ctx->args[0]);
	if (give_guest_failover(ctx) || !option_number(ctx, "failover", 10, 3600, &seconds))
		return EXIT_USAGE;
	if (option(ctx, "shared") && option(ctx, "guest"))
		return usage_error(ctx, "--guest can't be combined with --shared");
	/* A write to such a clone could fill the pool. */
	if (option(ctx, "only-read") && !strstr(ctx->args[1], ".send-") &&
	    !strstr(ctx->args[1], ".open-"))
		return usage_error(ctx,
				   "only 'snapshot send' and 'open' may use --only-read. Leave it out");
	if (option(ctx, "shared") && !option(ctx, "failover"))
		return usage_error(ctx, "--shared needs --failover SECONDS");
	c.ctx = ctx;
	if (check_volume_name(ctx->args[1]) || choose_machines(&c, ctx, source) ||
	    choose_sources(&c))
		return EXIT_REFUSED;
	/* From here on, the command is about the new volume. The snapshot must stay meanwhile. */
	new = *ctx;
	new.args++;
	new.nargs--;
	vol->cluster.also = word_at(source, 0);
	if (pooled_open(vol, &new, NULL))
		return EXIT_REFUSED;
	fresh = !vol->uuid;
	if ((fresh && make_uuid(vol)) || check_machines(&c) || share_key(vol, c.names))
		return EXIT_REFUSED;
	if (make_copies(&c, true) || make_copies(&c, false) || (!vol->primary && start(&c)) ||
	    add_nodes(&c) || restore_copies(&c))
		return fresh ? undo_creation(vol) : EXIT_REFUSED;
	if (add_failover(&c, standbys) || make_ready(vol))
		return fresh && option(ctx, "guest") ? undo_creation(vol) : EXIT_REFUSED;
	return report_created(vol, standbys, false);
}
