// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine add, machine set, cluster set, and volume set --heal: the commands that change the
 * settings which all machines share.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "cmd/pooled.h"

#define MAX_ZONE	63

static struct cluster cluster;

/* Sets the flag @key of an entry, if the option of that name is given. */
static bool take_flag(const struct context *ctx, const char *key, json_t *entry)
{
	uint8_t value = DST_KEEP;

	if (!take_switch(ctx, key, "on", "off", &value))
		return false;
	if (value != DST_KEEP)
		json_object_set_new(entry, key, json_boolean(value == DST_ON));
	return true;
}

static bool take_zone(const struct context *ctx, json_t *entry)
{
	const char *zone = option(ctx, "zone");

	if (zone && !dstb_name_len(zone, MAX_ZONE + 1)) {
		usage_error(ctx, "--zone: '%s' is not a name of up to %d letters, digits, %s", zone,
			    MAX_ZONE, "'_', '.' and '-'");
		return false;
	}
	if (zone)
		json_object_set_new(entry, "zone", json_string(strcmp(zone, "none") ? zone : ""));
	return true;
}

/* The arguments may also be lists, as for --on. */
static json_t *names_in(const struct context *ctx)
{
	return split(join(word_list((const char *const *)ctx->args), ","), ", ");
}

static int reach_all(const json_t *names)
{
	return cluster_reach(&cluster, NULL) || cluster_reach_all(&cluster) ||
	       cluster_reach(&cluster, names) || cluster_reach_all(&cluster);
}

static int store(json_t *changes)
{
	const struct machine *m;

	share_hints(&cluster, NULL);
	share_settings(&cluster);
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (m->away)
			warn("warning: %s learns of this when it is back: %s", m->name, m->away);
	return store_settings(&cluster, changes);
}

static int change_machines(const json_t *names, json_t *values)
{
	json_t *changes = kept(json_object());
	const struct machine *m;
	size_t i;

	for (i = 0; word_at(names, i); i++) {
		m = cluster_find(&cluster, word_at(names, i));
		json_object_update(edit_setting(&cluster, changes, machine_setting_id(&cluster, m)),
				   values);
	}
	return store(changes);
}

static json_t *known_names(void)
{
	json_t *names = kept(json_array());
	const struct machine *m;

	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (*m->pool)
			json_array_extend(names, WORDS(m->name));
	return names;
}

int machine_add(struct context *ctx)
{
	json_t *values = kept(json_pack("{s:b}", "evacuated", false)), *names = names_in(ctx);
	const struct machine *m;
	size_t i;

	if (!take_zone(ctx, values))
		return EXIT_USAGE;
	/* A machine without a pool then keeps the hints, too. */
	mkdir(CONFIG_FOLDER, 0755);
	if (reach_all(names))
		return EXIT_REFUSED;
	for (i = 0; word_at(names, i); i++) {
		m = cluster_find(&cluster, word_at(names, i));
		if (m->away)
			return check_usable(m);
		if (!*m->pool)
			return refuse_with(ENODEV,
					   "%s has no pool. Run 'dstctl pool create' there. %s",
					   m->name,
					   "If it only uses volumes, run this command there, and name a machine with a pool");
	}
	if (change_machines(names, values))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:O, s:O}", "added", names,
					    "machines", known_names()));
	printf("the cluster has the machines %s\n", join(known_names(), ", "));
	return 0;
}

int machine_set(struct context *ctx)
{
	json_t *values = kept(json_object()), *names = names_in(ctx);
	size_t i;

	if (!take_zone(ctx, values) || !take_flag(ctx, "maintenance", values))
		return EXIT_USAGE;
	if (!json_object_size(values))
		return usage_error(ctx, "give --zone or --maintenance");
	if (reach_all(names))
		return EXIT_REFUSED;
	for (i = 0; word_at(names, i); i++)
		if (!*cluster_find(&cluster, word_at(names, i))->pool)
			return refuse_with(ENOENT, "no machine with a pool is known as %s. %s",
					   word_at(names, i), "See 'dstctl machine list'");
	if (change_machines(names, values))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:O}", "changed", names)) : 0;
}

static int change_entry(const char *id, json_t *values)
{
	json_t *changes = kept(json_object());

	json_object_update(edit_setting(&cluster, changes, id), values);
	return store(changes);
}

int cluster_set(struct context *ctx)
{
	json_t *values = kept(json_object());
	uint64_t seconds = 0;

	if (!take_flag(ctx, "heal", values) ||
	    !option_number(ctx, "heal-after", 60, 30 * 86400, &seconds))
		return EXIT_USAGE;
	if (seconds)
		json_object_set_new(values, "heal_after", number_json(seconds));
	if (!json_object_size(values))
		return usage_error(ctx, "give --heal or --heal-after");
	if (reach_all(NULL) || change_entry("cluster", values))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "changed", "cluster")) : 0;
}

int volume_set_healing(const struct context *ctx)
{
	json_t *values = kept(json_object());
	static struct pooled vol;

	if (json_array_size(pass_options(ctx, kept(json_array()), "heal")))
		return usage_error(ctx, "give --heal without other settings");
	if (!take_flag(ctx, "heal", values))
		return EXIT_USAGE;
	if (!goes_to_pools(ctx))
		return refuse("volume %s is not in pools, so DST never moves its nodes",
			      ctx->args[0]);
	if (pooled_open(&vol, ctx, NULL) || check_exists(&vol))
		return EXIT_REFUSED;
	cluster_close(&vol.cluster);
	if (reach_all(NULL) || change_entry(textf("volume:%s", vol.uuid), values))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "changed", vol.name)) : 0;
}
