// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume create --on: makes the copies, then the volume, marks the copies as ready, and
 * attaches the standbys.
 */
#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "cmd/pooled.h"
#include "show/votes.h"

#define STANDBY_MS	3000
#define SMALL_LIMIT	(dstb_geometry_default_limit(0) << 9)
#define LARGE_LIMIT	(dstb_geometry_default_limit(SMALL_LIMIT >> 9) << 9)

/**
 * struct creation - a volume to create
 * @vol:	what exists of it
 * @names:	its machines, first those with data
 * @nr:		their number
 * @nr_data:	the number of those with data
 * @nr_sync:	the number of the first ones, whose copies are synchronous
 * @size:	in bytes
 * @max_size:	in bytes, or 0
 * @data:	its shards of data; 0 without parity
 * @spreading:	its policy's
 * @begun:	an earlier command has written to its copies
 */
struct creation {
	struct pooled vol;
	json_t *names;
	size_t nr;
	size_t nr_data;
	size_t nr_sync;
	uint64_t size;
	uint64_t max_size;
	uint8_t data;
	struct spreading spreading;
	bool begun;
};

static struct machine *machine_at(struct creation *c, size_t i)
{
	return &c->vol.cluster.all[json_number(c->vol.cluster.names, word_at(c->names, i))];
}

static uint64_t disk_size(const struct creation *c, size_t i)
{
	return new_disk_size(c->size, c->max_size, c->data, i >= c->nr_data, &c->spreading);
}

/* The size of the disks depends on some parameters, before a policy can be asked. */
int take_param(const struct context *ctx, const char *wanted, uint64_t *found)
{
	char name[DST_PARAM_NAME_MAX + 2];
	uint64_t value;
	int i;

	for (i = 0; i < ctx->nopts; i++) {
		if (strcmp(ctx->opts[i].def->name, "param"))
			continue;
		if (!parse_param(ctx, ctx->opts[i].value, name, &value))
			return EXIT_USAGE;
		*found = strcmp(name, wanted) ? *found : value;
	}
	return 0;
}

int take_shard_params(const struct context *ctx, uint64_t *data, uint64_t *parity)
{
	return take_param(ctx, "data", data) ?: take_param(ctx, "parity", parity);
}

int check_shard_counts(const struct context *ctx, uint64_t data, uint64_t parity)
{
	if (data < 2 || data > DST_DISK_MAX_DATA || !parity || parity > DST_DISK_MAX_PARITY)
		return usage_error(ctx, "data must be from 2 to 14, and parity 1 or 2");
	return 0;
}

static int take_shards(const struct context *ctx, struct creation *c)
{
	uint64_t data = 0, parity = 0, copies = 2, spare = 1;

	if (take_shard_params(ctx, &data, &parity) || take_param(ctx, "copies", &copies) ||
	    take_param(ctx, "spare", &spare))
		return EXIT_USAGE;
	if (!strcmp(option(ctx, "policy") ?: data ? "spread" : "", "spread"))
		c->spreading = (struct spreading){
			.holders = data ? data + parity : copies, .nodes = c->nr_data,
			.spare = spare,
		};
	if ((!data && !parity) || strcmp(option(ctx, "policy") ?: "spread", "spread"))
		return 0;
	if (option(ctx, "async-on"))
		return usage_error(ctx, "--async-on can't be combined with parity: %s",
				   "a shard that lags is useless");
	if (check_shard_counts(ctx, data, parity))
		return EXIT_USAGE;
	if (data + parity > c->nr_data)
		return usage_error(ctx, "each shard needs a machine. Give %ju or more to --on",
				   (uintmax_t)(data + parity));
	c->data = (uint8_t)data;
	return 0;
}

static int take_options(const struct context *ctx, struct creation *c)
{
	const json_t *others = split("raw read-only overwrite same-machine witness uuid", " ");
	const char *name;
	size_t i;

	for (i = 0; (name = word_at(others, i)); i++)
		if (option(ctx, name))
			return usage_error(ctx, "--%s can't be combined with --on%s", name,
					   strcmp(name, "witness") ? "" : ". Use --witness-on");
	c->names = machines_in(ctx, "on");
	c->nr_sync = json_array_size(c->names);
	json_array_extend(c->names, machines_in(ctx, "async-on"));
	c->nr_data = json_array_size(c->names);
	json_array_extend(c->names, machines_in(ctx, "witness-on"));
	c->nr = json_array_size(c->names);
	if (ctx->nargs > 1 || !c->nr_sync)
		return usage_error(ctx, "give either nodes, or --on MACHINE,MACHINE");
	if (!option_size(ctx, "size", &c->size) || !option_size(ctx, "max-size", &c->max_size) ||
	    !option_class(ctx, &c->vol.class))
		return EXIT_USAGE;
	if (c->size % 4096)
		return refuse_odd_size(ctx, c->size);
	if (!c->size || c->size >> 62)
		return usage_error(ctx, "--on needs --size SIZE, a multiple of 4k such as 100G");
	if (take_shards(ctx, c))
		return EXIT_USAGE;
	if (option(ctx, "async-on") && strcmp(option(ctx, "policy") ?: "sites", "sites"))
		return usage_error(ctx, "--async-on needs the policy sites. Leave --policy out");
	if (c->nr_data - c->nr_sync > spare_votes(c->nr))
		return usage_error(ctx, "writes would wait for the votes of --async-on. %s",
				   "Add a machine to --on, or --witness-on");
	if (option(ctx, "failover") && c->nr < 3)
		return usage_error(ctx, "--failover needs three machines. Add --witness-on");
	return 0;
}

/*
 * A small volume may be cloned into large ones, so it gets LARGE_LIMIT as its maximum size. The
 * larger metadata area is thin, but counts as 64 MiB of the space that a pool has promised. So the
 * small limit stays if no pool could hold a larger volume. Returns 0 for the default.
 */
uint64_t limit_for_pools(uint64_t size, uint64_t largest_pool)
{
	return dstb_geometry_default_limit(size >> 9) << 9 <= SMALL_LIMIT &&
	       largest_pool > SMALL_LIMIT ? LARGE_LIMIT : 0;
}

static void choose_limit(struct creation *c)
{
	const json_t *pool;
	size_t i;

	for (i = 0; !c->max_size && i < c->nr_data; i++) {
		pool = pool_on(&c->vol, machine_at(c, i), false);
		c->max_size = limit_for_pools(c->size, json_number(pool, "size") *
						       (json_number(pool, "overcommit") ?: 1));
	}
}

static int refuse_name(const struct pooled *vol, const char *how)
{
	return refuse_with(EEXIST, "volume %s exists, %s. Choose another name", vol->name, how);
}

/* Returns a checksum of the options, for the tag "request". */
static const char *request_of(const struct creation *c)
{
	const char *options = join(pass_options(c->vol.ctx, kept(json_array()), ""), " ");

	return textf("%08x", crc32c(0, options, strlen(options)));
}

static bool is_async_at(const struct creation *c, size_t i)
{
	return i >= c->nr_sync && i < c->nr_data;
}

/* Existing copies must come from this same command, which makes all before it writes to any. */
static int check_machines(struct creation *c)
{
	bool missing = false, ready = true, other = false;
	struct pooled *vol = &c->vol;
	const struct machine *m;
	const json_t *copy;
	size_t i, k;

	choose_limit(c);
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		copy = copy_on(vol, m);
		if (copy && !json_is(copy, "state", "deleting") &&
		    (!json_is(copy, "machines", join(c->names, "+")) ||
		     lvm_number(copy, "first_size") != c->size))
			return refuse_name(vol, "with another size or on other machines");
		if (json_object_get(m->view, "volume") &&
		    !json_is(json_object_get(m->view, "volume"), "uuid", vol->uuid))
			return refuse_with(EEXIST, "%s has a volume %s. Choose another name",
					   m->name, vol->name);
		/* A name in --on may mean another machine by now, so each copy counts. */
		c->begun |= copy && (!json_is(copy, "state", "new") || !json_flag(copy, "blank"));
	}
	for (i = 0; i < c->nr; i++) {
		m = machine_at(c, i);
		for (k = 0; k < i; k++)
			if (machine_at(c, k) == m)
				return refuse("the machine %s is given twice", m->name);
		if (check_new_copy(vol, m, disk_size(c, i), i >= c->nr_data, is_async_at(c, i)))
			return EXIT_REFUSED;
		copy = copy_on(vol, m);
		missing |= !copy;
		ready &= json_is(copy, "state", "ready");
		other |= copy && !json_is(copy, "request", request_of(c));
	}
	if (c->begun && (missing || other))
		return refuse_name(vol, missing ? "but lacks copies" : "with other options");
	return ready && !vol->primary ? refuse_name(vol, "and is stopped") : 0;
}

/* This machine comes first, so that "volume delete" here finds the others. */
static int make_copies(struct creation *c, bool here)
{
	const char *connections = option(c->vol.ctx, "connections");
	json_t *command;
	size_t i;

	for (i = 0; i < c->nr; i++) {
		if ((machine_at(c, i) == c->vol.cluster.all) != here)
			continue;
		command = create_words(&c->vol, disk_size(c, i), i >= c->nr_data, c->names);
		json_array_extend(command,
				  WORDS(textf("--tag=first_size=%ju", (uintmax_t)c->size),
					textf("--tag=request=%s", request_of(c)),
					"--tag=" UNIQUE_NAME "=yes"));
		if (is_async_at(c, i))
			json_array_extend(command, WORDS("--tag=async=yes"));
		if (!i && option(c->vol.ctx, "prefer"))
			json_array_extend(command, WORDS("--tag=prefer=yes"));
		if (connections)
			json_array_extend(command,
					  WORDS(textf("--tag=connections=%s", connections)));
		machine_ask(machine_at(c, i), command);
	}
	return cluster_wait(&c->vol.cluster);
}

static const char *node_word(struct creation *c, size_t i)
{
	const char *place = place_on(&c->vol, machine_at(c, i));

	if (i >= c->nr_data)
		return textf("--witness=%s", place);
	return i < c->nr_sync ? place : textf("%s,zone=1", place);
}

static const char *default_policy(const struct creation *c)
{
	if (c->nr_sync < c->nr_data)
		return "sites";
	if (c->data)
		return "spread";
	return c->nr_data > 1 ? "mirror" : "linear";
}

/*
 * A volume gets its device only after each copy has a superblock. So if all copies are new, and one
 * is blank, there is no data. Otherwise someone may have used the volume, and it is assembled.
 */
static int start(struct creation *c)
{
	struct pooled *vol = &c->vol;
	json_t *command = WORDS("volume", "create", vol->name, "--uuid", vol->uuid, "--overwrite");
	bool all_new = true, blank = false;
	const json_t *copy;
	size_t i;

	vol->primary = machine_at(c, 0);
	for (i = 0; i < c->nr; i++) {
		copy = copy_on(vol, machine_at(c, i));
		all_new &= json_is(copy, "state", "new");
		blank |= json_flag(copy, "blank");
		json_array_extend(command, WORDS(node_word(c, i)));
	}
	if (!option(vol->ctx, "policy"))
		json_array_extend(command, WORDS("--policy", default_policy(c)));
	if (c->max_size)
		json_array_extend(command, WORDS(textf("--max-size=%ju", (uintmax_t)c->max_size)));
	json_array_extend(command, WORDS(textf("--size=%ju", (uintmax_t)c->size)));
	pass_options(vol->ctx, command, "on witness-on async-on size max-size class");
	if (!all_new || !blank)
		return machine_run(&vol->cluster, vol->primary,
				   WORDS("volume", "assemble", vol->name,
					 place_on(vol, vol->primary)));
	return check_links(vol, c->names, c->nr_sync) ||
	       machine_run(&vol->cluster, vol->primary, command);
}

static int attach_standbys(struct creation *c, json_t *standbys)
{
	const char *connections = option(c->vol.ctx, "connections");
	struct machine *m;
	size_t i;

	for (i = 0; option(c->vol.ctx, "failover") && i < c->nr_sync; i++) {
		m = machine_at(c, i);
		if (m == c->vol.primary)
			continue;
		json_array_extend(standbys, WORDS(m->name));
		if (!running_on(&c->vol, m))
			machine_ask(m, WORDS("volume", "attach", c->vol.name,
					     textf("export:%s", c->vol.copy),
					     connections ? "--connections" : NULL, connections));
	}
	return cluster_wait(&c->vol.cluster);
}

static int take_first_snapshots(struct creation *c)
{
	size_t i;

	if (c->nr_sync < c->nr_data && cluster_look(&c->vol.cluster, c->vol.name))
		return EXIT_REFUSED;
	for (i = c->nr_sync; i < c->nr_data; i++)
		if (take_first_snapshot(&c->vol, machine_at(c, i)))
			return EXIT_REFUSED;
	return 0;
}

/* A new asynchronous copy reconnects once, in write-behind mode. No snapshot works meanwhile. */
static bool has_unsettled_copy(const json_t *volume)
{
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node)
		if (json_is(volume, "policy", "sites") && json_number(node, "zone") &&
		    !json_is(node, "state", "write-behind"))
			return true;
	return false;
}

/* Prints the result of a create or a clone. The volume must have no data if it is to be @empty. */
int report_created(struct pooled *vol, json_t *standbys, bool empty)
{
	size_t nr = json_array_size(standbys);
	int64_t end = now_ms() + STANDBY_MS;
	const json_t *volume;

	/* A new standby needs a moment to reach all nodes. Until then the volume is degraded. */
	for (;; usleep(500 * 1000)) {
		if (machine_run(&vol->cluster, vol->primary, WORDS("pool", "show", vol->name)))
			return EXIT_REFUSED;
		volume = json_object_get(vol->primary->result, "volume");
		if (((!nr || !*json_text(volume, "no_failover")) && !has_unsettled_copy(volume)) ||
		    now_ms() > end)
			break;
	}
	/* A repeated create must fail if the volume has data: a script would run mkfs next. */
	if (empty && json_number(volume, "written"))
		return refuse_name(vol, "and has data");
	if (vol->ctx->json)
		return print_json(json_pack("{s:s, s:s, s:s, s:O}", "volume", vol->name, "device",
					    json_text(volume, "device"), "primary",
					    vol->primary->name, "standbys", standbys));
	printf("%s on %s: %s, %s: %s, %s%s\n", json_text(volume, "device"), vol->primary->name,
	       sized(json_number(volume, "size")), kind_of(volume), json_text(volume, "layout"),
	       json_text(volume, "health"),
	       nr ? textf("; %s stand%s by", join(standbys, ", "), nr > 1 ? "" : "s") : "");
	return 0;
}

/* Gives a volume that has no copies yet its uuid. */
int make_uuid(struct pooled *vol)
{
	uint8_t uuid[16];
	char text[37];

	if (getrandom(uuid, sizeof(uuid), 0) != sizeof(uuid))
		return refuse("can't get random numbers: %s", strerror(errno));
	vol->uuid = textf("%s", uuid_text(uuid, text));
	vol->copy = copy_name(vol->name, vol->uuid);
	return 0;
}

int pooled_create(struct context *ctx)
{
	json_t *standbys = kept(json_array());
	static struct creation c;
	struct pooled *vol = &c.vol;

	if (take_options(ctx, &c))
		return EXIT_USAGE;
	if (pooled_open(vol, ctx, c.names) || (!vol->uuid && make_uuid(vol)) ||
	    check_machines(&c) || share_key(vol, c.names))
		return EXIT_REFUSED;
	if (make_copies(&c, true) || make_copies(&c, false) ||
	    cluster_look(&vol->cluster, vol->name) || (!vol->primary && start(&c)))
		return c.begun ? EXIT_REFUSED : undo_creation(vol);
	/* Nobody has written to a new guest's disk: "volume acquire" waits for the lock. */
	if (make_ready(vol) || attach_standbys(&c, standbys) || take_first_snapshots(&c))
		return c.begun || !option(ctx, "guest") ? EXIT_REFUSED : undo_creation(vol);
	return report_created(vol, standbys, true);
}
