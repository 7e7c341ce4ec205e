// SPDX-License-Identifier: GPL-2.0
/*
 * What a command needs for a volume in pools that does not run on this machine: show and attach.
 * Also finds the host name of a machine, for "volume demote --to".
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"

/* Returns true if this machine has hints for others, and may use ssh. */
bool knows_machines(void)
{
	const json_t *hints = json_object_get(cluster_file_read(), "machines");
	const char *own = machine_pool_id(kept(load_json(POOL_FILE)));

	return !getenv(STEP_VARIABLE) && json_object_size(hints) > !!json_object_get(hints, own);
}

/* This takes no lock, so it does not wait for a command that changes the volume. */
static int find_primary(struct pooled *vol, const struct context *ctx)
{
	struct cluster *cluster = &vol->cluster;
	size_t known;

	cluster->search = SEARCH_ALLOWED;
	if (cluster_reach(cluster, NULL))
		return EXIT_REFUSED;
	do {
		known = cluster->nr;
		if (cluster_look(cluster, ctx->args[0]))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	return pooled_read(vol, ctx);
}

static json_t *holders_of(struct pooled *vol, bool witnesses)
{
	json_t *names = kept(json_array());
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (node_on(vol, m) && json_flag(node_on(vol, m), "witness") == witnesses)
			json_array_extend(names, WORDS(m->name));
	return names;
}

/* Returns the number of each machine's node, which "node replace" and "node remove" take. */
static const char *numbers_text(struct pooled *vol)
{
	json_t *texts = kept(json_array());
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (node_on(vol, m))
			json_array_extend(texts, WORDS(textf("%s on %s", number_of(node_on(vol, m)),
							     m->name)));
	return join(texts, ", ");
}

static int print_remote(struct pooled *vol)
{
	json_t *copies = holders_of(vol, false), *witnesses = holders_of(vol, true);
	const json_t *v = vol->volume;

	if (vol->ctx->json)
		return print_json(json_pack("{s:s, s:s, s:o, s:s, s:s, s:b, s:s, s:O, s:O}", "name",
					    vol->name, "uuid", vol->uuid, "size",
					    number_json(json_number(v, "size")), "policy",
					    json_text(v, "policy"),
					    "health", json_text(v, "health"),
					    "has_primary", true, "primary", vol->primary->name,
					    "copies_on", copies, "witnesses_on", witnesses));
	print_field("volume", "%s", vol->name);
	print_field("uuid", "%s", vol->uuid);
	print_field("primary", "%s. The volume does not run on this machine", vol->primary->name);
	print_field("size", "%s (%ju bytes)", sized(json_number(v, "size")),
		    (uintmax_t)json_number(v, "size"));
	print_field("layout", "%s: %s", kind_of(v), json_text(v, "layout"));
	print_field("health", "%s: %s", json_text(v, "health"), json_text(v, "summary"));
	print_field(holders_word(v), "%s", join(copies, ", "));
	if (json_array_size(witnesses))
		print_field("witnesses", "%s", join(witnesses, ", "));
	print_field("nodes", "%s", numbers_text(vol));
	return 0;
}

static bool runs_elsewhere(struct pooled *vol, const struct context *ctx)
{
	bool found;

	mute_errors(true);
	found = knows_machines() && dstb_name_len(ctx->args[0], DST_VOLUME_NAME_MAX + 1) &&
		!strchr("-._", *ctx->args[0]) && !find_primary(vol, ctx) && vol->primary;
	mute_errors(false);
	return found;
}

/* Returns the status on the primary, for a volume that the module has not found; or NULL. */
const json_t *status_elsewhere(const struct context *ctx)
{
	static struct pooled vol;

	return runs_elsewhere(&vol, ctx) ? vol.volume : NULL;
}

/* For "volume show", after the module has not found the volume. Else prints the module's error. */
int show_elsewhere(const struct context *ctx)
{
	static struct pooled vol;

	return runs_elsewhere(&vol, ctx) ? print_remote(&vol) : refused(ctx);
}

/* Returns the addresses of the nodes on the other machines that answer. */
json_t *addresses_of(struct pooled *vol)
{
	json_t *addresses = kept(json_array());
	const struct machine *m;

	for (m = vol->cluster.all + 1; m < cluster_end(&vol->cluster); m++)
		if (node_on(vol, m) && !why_unusable(m))
			json_array_extend(addresses,
					  WORDS(copy_address(json_object_get(m->view, "pool"),
							     vol->copy, vol->key)));
	return addresses;
}

/**
 * find_addresses() - prepare this machine to attach a volume of which it has no node
 * @ctx:	the command line
 * @addresses:	gets those of its nodes. Stays empty if no machine has the volume
 *
 * This machine gets the key of the volume.
 *
 * Return: an exit status.
 */
int find_addresses(const struct context *ctx, json_t *addresses)
{
	static struct pooled vol;
	const json_t *units;

	if (pooled_open(&vol, ctx, NULL) || !vol.uuid)
		return !!vol.uuid;
	if (check_runs(&vol))
		return EXIT_REFUSED;
	if (!json_number(vol.volume, "failover_ms"))
		return refuse("volume %s runs on %s without failover and standbys. %s %s %s",
			      vol.name, vol.primary->name, "First run 'dstctl volume set", vol.name,
			      "--failover 15'");
	units = json_object_get(vol.volume, "services");
	if (json_array_size(units) && !machine_has_services(vol.cluster.all) &&
	    !option(ctx, "client"))
		warn("warning: this machine can take over now. Prepare the services: %s %s %s",
		     "dstctl volume services", vol.name, join(units, " "));
	json_array_extend(addresses, addresses_of(&vol));
	return key_give(&vol.cluster, vol.key, vol.primary, vol.cluster.all) ||
	       cluster_lock(&vol.cluster, "");
}

/* Returns the host name of the machine that --on would reach by @name, or else @name itself. */
const char *host_name_of(const char *name)
{
	static struct cluster cluster;
	const struct machine *m;

	if (is_ip_address(name) || !is_ssh_name(name) || !knows_machines() ||
	    cluster_reach(&cluster, NULL))
		return name;
	if (json_array_size(hints_for(&cluster, name)))
		return json_text(json_array_get(hints_for(&cluster, name), 0), "host");
	m = cluster_connect(&cluster, WORDS(name)) ? NULL : cluster_find(&cluster, name);
	return m ? json_text(m->hello, "host") : name;
}
