// SPDX-License-Identifier: GPL-2.0
/*
 * The steps that "pool serve" takes. Its caller may have an ssh key that allows nothing else. So no
 * step may name a file, run a program, use ssh, or change a volume or an export outside the pools.
 */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "remote/remote.h"
#include "show/rollback.h"

#define MAX_WORDS	256
#define MAX_WORD	4096
#define LETTERS		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum subject {
	POOL,		/* the command itself looks its arguments up in the pool */
	NEW_COPY,	/* the last argument is the volume of a new copy */
	PROBES,		/* the first argument is the name of the copies that the others lead to */
	STARTS,		/* the first argument is a volume to start from a copy of this machine */
	SAVES,		/* the first argument is a volume in pools, which need not run */
	RUNS,		/* the first argument is a volume that runs here */
};

/**
 * struct step - a command that "pool serve" runs
 * @words:	its object and its verb
 * @subject:	what it works on
 * @nodes:	the index of the first argument that is a node, or 0
 * @options:	those that it may have. If "local" is one, it is required: it prevents ssh
 */
struct step {
	const char *words;
	enum subject subject;
	int nodes;
	const char *options;
};

static const struct step steps[] = {
	{ "machine list", POOL, 0, "local" },
	{ "pool show", POOL, 0, "" },
	{ "pool probe", PROBES, 1, "" },
	{ "copy create", NEW_COPY, 0, "uuid size witness tag" },
	{ "copy clone", NEW_COPY, 0, "uuid nodes twin shared guest tag" },
	{ "copy grow", POOL, 0, "size" },
	{ "copy shrink", POOL, 0, "size" },
	{ "copy move", POOL, 0, "class dry-run" },
	{ "copy rename", NEW_COPY, 0, "uuid serial dry-run" },
	{ "copy start", POOL, 0, "" },
	{ "copy set", POOL, 0, "tag" },
	{ "copy remove", POOL, 0, "accept-data-loss" },
	{ "copy snapshot", POOL, 0, "id tag copy-tag" },
	{ "copy accept", POOL, 0, "" },
	{ "copy space", POOL, 0, "wait" },
	{ "copy expect", POOL, 0, "size base tag" },
	{ "copy fill", POOL, 1, "room chunk-size damaged base from" },
	{ "copy adopt", POOL, 0, "tag" },
	{ "copy abandon", POOL, 0, "" },
	{ "copy open", POOL, 0, "" },
	{ "copy close", POOL, 0, "" },
	{ "copy diff", POOL, 0, "" },
	{ "copy rollback", RUNS, 0, "mark from" },
	{ "snapshot auto", POOL, 0, "" },
	{ "volume create", STARTS, 1,
	  "policy param uuid size max-size block-size failover shared guest prefer overwrite witness connections io-timeout no-wait grace data-digest scan-contents checksums",
	},
	{ "volume assemble", STARTS, 1, "no-wait" },
	{ "volume attach", STARTS, 1, "connections" },
	{ "volume promote", RUNS, 0, "" },
	{ "volume show", RUNS, 0, "" },
	{ "volume save", SAVES, 1, "" },
	{ "volume demote", RUNS, 0, "to" },
	{ "volume writer", RUNS, 0, "as ticket host" },
	{ "volume release", RUNS, 0, "" },
	{ "volume stop", RUNS, 0, "" },
	{ "volume set", RUNS, 0,
	  "local guest failover param unset-param io-timeout grace no-wait data-digest scan-contents checksums resync-limit dirty-limit resync accept-data-loss dry-run wait",
	},
	{ "volume policy", RUNS, 0, "param accept-data-loss dry-run wait" },
	{ "volume rebalance", RUNS, 0, "cancel dry-run wait" },
	{ "volume scrub", RUNS, 0, "repair source wrong accept-data-loss wait stop" },
	{ "volume upgrade", RUNS, 0, "dry-run" },
	{ "volume clear", RUNS, 0, "accept-data-loss sectors force" },
	{ "node resolve", RUNS, 0, "accept-data-loss" },
	{ "node set", RUNS, 0, "zone weight dry-run wait" },
	{ "node suspend", RUNS, 0, "" },
	{ "node resume", RUNS, 0, "" },
	{ "volume resize", RUNS, 0, "local size shrink fit-disks accept-data-loss dry-run" },
	{ "volume wait", RUNS, 0, "until timeout size" },
	{ "volume quiesce", RUNS, 0, "for" },
	{ "volume resume", RUNS, 0, "generation" },
	{ "node add", RUNS, 1, "overwrite witness same-machine" },
	{ "node replace", RUNS, 2, "overwrite accept-data-loss same-machine" },
	{ "node remove", RUNS, 0, "local force wait accept-data-loss dry-run" },
	{ 0 },
};

/* Each function why_*() returns NULL if all is well. */
static const char *why_not_name(const char *word)
{
	if (strspn(word, LETTERS) && !word[strspn(word, LETTERS ".+-=:,")])
		return NULL;
	return textf("'%s' is neither a name nor a number", word);
}

/* A tag or an address can name a key. Another key of this machine would open other exports. */
static const char *why_other_key(const char *word)
{
	const char *name = strstr(word, "key="), *why;

	if (!name)
		return NULL;
	name += strlen("key=");
	name = textf("%.*s", (int)strcspn(name, ","), name);
	why = why_no_pool_key(name);
	return why && json_find(all_copies(), "key", name) ? NULL : why;
}

/* ---- volumes ---- */

static int has_copy(const struct dst_node_info *info, void *uuid)
{
	return is_pool_address(info->where, uuid);
}

/* A primary need not have a copy, or even a pool. */
static bool runs_in_pools(const struct context *ctx, const struct dst_volume_info *info)
{
	char uuid[37];

	uuid_text(info->uuid, uuid);
	return dst_node__for_each(ctx->dst, info->name, has_copy, uuid) > 0 ||
	       is_pooled(ctx, info->name);
}

struct lookup {
	const struct context *ctx;
	bool pooled;
	char uuid[37];
};

static int note_volume(const struct dst_volume_info *info, void *arg)
{
	int64_t end = now_ms() + PROMPT_MS;
	struct lookup *found = arg;

	/* A standby lists no nodes for a moment after it has learned of a new one. */
	while (!(found->pooled = runs_in_pools(found->ctx, info)) && info->attached &&
	       now_ms() < end)
		usleep(100 * 1000);
	uuid_text(info->uuid, found->uuid);
	return 0;
}

static int runs_outside(const struct dst_volume_info *info, void *arg)
{
	const struct lookup *wanted = arg;
	char uuid[37];

	return !strcmp(uuid_text(info->uuid, uuid), wanted->uuid) &&
	       !runs_in_pools(wanted->ctx, info);
}

static bool is_saved_in_pools(const json_t *volume)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node)
		if (is_pool_address(json_text(node, "where"), json_text(volume, "uuid")))
			return true;
	return false;
}

static json_t *saved(const char *kind)
{
	return json_object_get(kept(load_json(CONFIG_FILE)), kind);
}

/*
 * Refuses the name or the uuid of a saved volume outside the pools. The new volume would get its
 * mounts, and deleting the new one would remove the saved entry.
 */
static const char *why_taken(const char *name, const char *uuid)
{
	const json_t *volumes = saved("volumes"), *volume;
	size_t i;

	json_array_foreach(volumes, i, volume)
		if ((json_is(volume, "name", name) || json_is(volume, "uuid", uuid)) &&
		    !is_saved_in_pools(volume))
			return textf("volume %s in " CONFIG_FILE " is not in pools",
				     json_text(volume, "name"));
	return NULL;
}

/* ---- nodes ---- */

static int is_other_export(const struct dst_export_info *info, void *arg)
{
	(void)arg;
	return !is_pool_device(info->device);
}

/* Any address may lead to this machine, so only the name of the export counts. */
static const char *why_other_export(const struct context *ctx, const char *name)
{
	if (dst_export__for_each(ctx->dst, name, is_other_export, NULL) > 0 ||
	    json_find(saved("exports"), "name", name) ||
	    json_flag(json_array_get(kept(served_exports(name)), 0), "trusted"))
		return textf("export %s is not in the pool", name);
	return NULL;
}

/* Returns the name of the export in a node, as place_on() writes it; else "". */
static const char *export_in(const char *node)
{
	const char *name = strrchr(node, '/');

	if (!name && !strncmp(node, "export:", strlen("export:")))
		name = strchr(node, ':');
	else if (!name || fnmatch("dst?(+tls|+mptcp|+vsock)://?*/*", node,
				  FNM_EXTMATCH | FNM_PATHNAME) || strchrnul(node, '?') < name)
		return "";
	return textf("%.*s", (int)strcspn(name + 1, "?,"), name + 1);
}

static int reads_clone(const struct dst_volume_info *info, void *name)
{
	char uuid[37];

	return info->rollback &&
	       !strcmp(name, textf(ROLLBACK_CLONE "%.8s", uuid_text(info->uuid, uuid)));
}

/* The primary of a rollback assembles a clone whose copies may all be on other machines. */
static bool needs_own_copy(const struct context *ctx, const struct step *step)
{
	return step->subject == STARTS &&
	       (strcmp(step->words, "volume assemble") || ctx->nargs < 2 ||
		dst_volume__for_each(ctx->dst, NULL, reads_clone, ctx->args[0]) <= 0);
}

/* All copies of a volume have the same name. @uuid may be "". */
static const char *why_no_copies(const struct context *ctx, const struct step *step,
				 const json_t *nodes, const char *uuid)
{
	const char *first = word_at(nodes, 0) ?: "", *copy = export_in(first), *node;
	size_t i;

	for (i = 0; (node = word_at(nodes, i)); i++)
		if (strcmp(export_in(node), copy) || (*uuid && !is_pool_address(copy, uuid)))
			return textf("%s is not a copy of volume %s", node, ctx->args[0]);
	if (needs_own_copy(ctx, step) &&
	    (strcmp(first, textf("export:%s", copy)) ||
	     dst_export__for_each(ctx->dst, copy, is_other_export, NULL) < 0))
		return textf("the first node of volume %s is not a copy that this pool exports. %s",
			     ctx->args[0], "'dstctl config restore' exports all copies");
	return why_other_export(ctx, copy);
}

static const char *why_no_probe(const struct context *ctx, const json_t *nodes)
{
	const char *node;
	size_t i;

	for (i = 0; (node = word_at(nodes, i)); i++)
		if (strcmp(export_in(node), ctx->args[0]) || !strstr(node, "?key="))
			return textf("%s is not the address of a copy %s", node, ctx->args[0]);
	return why_other_export(ctx, ctx->args[0]);
}

/* ---- the command line ---- */

static const char *given_first_name(const struct context *ctx)
{
	const json_t *tags = option_words(ctx, "tag"), *parts;
	const char *name = NULL;
	size_t i;

	for (i = 0; i < json_array_size(tags); i++) {
		parts = split(word_at(tags, i), "=");
		if (!strcmp(word_at(parts, 0) ?: "", "first_name"))
			name = word_at(parts, 1);
	}
	return name;
}

static const char *why_outside(const struct context *ctx, const struct step *step,
			       const json_t *nodes)
{
	const char *name = ctx->args[step->subject == NEW_COPY ? ctx->nargs - 1 : 0], *why;
	struct lookup found = { .ctx = ctx };
	uint8_t uuid[16];

	if (step->subject == PROBES)
		return why_no_probe(ctx, nodes);
	if (!dst_volume__for_each(ctx->dst, name, note_volume, &found) && !found.pooled)
		return textf("volume %s is not in pools", name);
	if (step->subject == RUNS && !found.pooled)
		return textf("no volume %s runs on this machine. See 'dstctl status'", name);
	if (parse_uuid(option(ctx, "uuid") ?: "", uuid))
		uuid_text(uuid, found.uuid);
	if (option(ctx, "uuid") && dst_volume__for_each(ctx->dst, NULL, runs_outside, &found) > 0)
		return textf("volume %s is not in pools", found.uuid);
	why = step->subject == RUNS ? NULL : why_taken(name, found.uuid);
	if (!why && step->subject == NEW_COPY)
		return why_other_export(ctx, copy_name(given_first_name(ctx) ?: name, found.uuid));
	return why || !step->nodes ? why : why_no_copies(ctx, step, nodes, found.uuid);
}

static const char *why_refused(const struct context *ctx, const struct step *step)
{
	json_t *allowed = split(step->options, " "), *nodes = kept(json_array());
	const struct given *opt;
	const char *why = NULL;
	int i;

	for (i = 0; !why && i < ctx->nargs; i++) {
		if (step->nodes && i >= step->nodes)
			json_array_extend(nodes, WORDS(ctx->args[i]));
		else
			why = why_not_name(ctx->args[i]);
	}
	for (opt = ctx->opts; !why && opt < ctx->opts + ctx->nopts; opt++) {
		if (!has_word(allowed, opt->def->name))
			why = textf("it can't have --%s", opt->def->name);
		else if (opt->def->arg && !strcmp(opt->def->arg, "NODE"))
			json_array_extend(nodes, WORDS(opt->value));
		else if (opt->def->arg)
			why = why_not_name(opt->value);
	}
	if (!why && has_word(allowed, "local") && !option(ctx, "local"))
		return "it needs --local";
	if (!why && step->subject != POOL && !ctx->nargs)
		return "it names no volume";
	return why || step->subject == POOL ? why : why_outside(ctx, step, nodes);
}

/* Returns NULL if the command line @words is a step, or else why it is refused. */
const char *why_no_step(const struct context *agent, const json_t *words)
{
	struct context ctx = { .dst = agent->dst, .commands = agent->commands };
	size_t nr = json_array_size(words), i;
	const struct step *step = steps;
	const char *name, *why;
	char *argv[MAX_WORDS];

	for (i = 0; i < MAX_WORDS && word_at(words, i) && strlen(word_at(words, i)) < MAX_WORD; i++)
		argv[i] = (char *)word_at(words, i);
	if (i < 2 || i != nr)
		return "it is not a command with a subcommand, or too long";
	name = textf("%s %s", argv[0], argv[1]);
	while (step->words && strcmp(step->words, name))
		step++;
	if (!step->words)
		return textf("it does not run '%s'", name);
	ctx.command = find_command(ctx.commands, argv[0], argv[1]);
	if (parse_args(&ctx, (int)nr - 2, argv + 2))
		why = textf("DST %s does not understand '%s'", dst_version(), join(words, " "));
	else
		why = why_refused(&ctx, step);
	for (i = 2; !why && i < nr; i++)
		why = why_other_key(word_at(words, i));
	free(ctx.args);
	free(ctx.opts);
	return why;
}
