// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume create, volume assemble
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"

static int add_param(const struct context *ctx, struct dst_volume_spec *spec, const char *text)
{
	char name[DST_PARAM_NAME_MAX + 2];
	uint64_t value;

	if (!parse_param(ctx, text, name, &value))
		return EXIT_USAGE;
	return dst_volume_spec__add_param(spec, name, value) ? refused(ctx) : 0;
}

static int add_node(const struct context *ctx, struct dst_volume_spec *spec, const char *text,
		    bool witness)
{
	DST_OPTS(dst_node_opts, opts, .witness = witness);
	char *where = strdupa(text);

	if (!take_node_options(ctx, where, &opts.weight, &opts.zone))
		return EXIT_USAGE;
	if (check_not_exported(ctx, where) ||
	    (!witness && !option(ctx, "read-only") && check_not_served_here(ctx, where)))
		return EXIT_REFUSED;
	if (check_may_overwrite(ctx, where, AS_NODE))
		return EXIT_REFUSED;
	return dst_volume_spec__add_node(spec, where, &opts) ? refused(ctx) : 0;
}

static int fill_spec(const struct context *ctx, struct dst_volume_spec *spec)
{
	int i, status = 0;

	for (i = 0; i < ctx->nopts && !status; i++)
		if (!strcmp(ctx->opts[i].def->name, "param"))
			status = add_param(ctx, spec, ctx->opts[i].value);
	for (i = 1; i < ctx->nargs && !status; i++)
		status = add_node(ctx, spec, ctx->args[i], false);
	for (i = 0; i < ctx->nopts && !status; i++)
		if (!strcmp(ctx->opts[i].def->name, "witness"))
			status = add_node(ctx, spec, ctx->opts[i].value, true);
	return status;
}

/* Reads the options that create, assemble and attach share. Returns false after an error. */
bool volume_options(const struct context *ctx, struct dst_volume_opts *opts)
{
	uint64_t connections = 0, timeout = 0, grace = 0;

	if (!option_number(ctx, "connections", 1, MAX_CONNECTIONS, &connections) ||
	    !option_number(ctx, "io-timeout", 1, 3600, &timeout) ||
	    !option_number(ctx, "grace", 0, 3600, &grace))
		return false;
	opts->connections = (uint32_t)connections;
	opts->io_timeout_ms = (uint32_t)timeout * 1000;
	opts->no_wait = option(ctx, "no-wait");
	opts->data_digest = option(ctx, "data-digest");
	opts->scan_contents = option(ctx, "scan-contents");
	opts->prefer = option(ctx, "prefer");
	opts->client = option(ctx, "client");
	opts->key = option(ctx, "key");
	opts->has_grace = option(ctx, "grace");
	opts->grace_ms = (uint32_t)grace * 1000;
	return true;
}

static int print_started(const struct context *ctx, const char *name)
{
	json_t *volumes = running_status(ctx, name), *volume = json_array_get(volumes, 0);
	char size[32];

	if (!volumes)
		return refused(ctx);
	printf("/dev/dst/%s: %s, %s: %s, %s\n", name, size_text(json_number(volume, "size"), size),
	       kind_of(volume), json_text(volume, "layout"),
	       json_is(volume, "health", "degraded") && json_is(volume, "state", "active") &&
	       json_flag(volume, "attached") ? "primary" : json_text(volume, "health"));
	if (json_flag(volume, "attached") && !json_number(volume, "standbys") &&
	    option(ctx, "failover"))
		printf("For failover, run 'dstctl volume attach %s' on another machine.\n", name);
	if (option(ctx, "policy"))
		print_machine_advice(volume, !option(ctx, "size"));
	json_decref(volumes);
	return 0;
}

/* Waits for the link of a volume that has started, and prints it. Returns an exit status. */
int report_started(const struct context *ctx, const char *name)
{
	int status = wait_for_link(name);

	if (status)
		return status;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o}", "volume", name, "device",
					    json_sprintf("/dev/dst/%s", name)));
	return print_started(ctx, name);
}

static int ignore_policy(const struct dst_policy_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

int no_such_policy(const struct context *ctx, const char *policy)
{
	const char *meant = !strcmp(policy, "raid1") ? "mirror" :
			    !strcmp(policy, "raid0") ? "stripe" : NULL;
	char choices[MESSAGE_SIZE];

	if (!dst_policy__for_each(ctx->dst, policy, ignore_policy, NULL))
		return refuse_with(EAGAIN, "policy %s was loaded just now. Repeat the command",
				   policy);
	if (meant)
		return refuse_with(ENOPKG, "there is no policy '%s'. Did you mean '%s'?", policy,
				   meant);
	return refuse_with(ENOPKG, "there is no policy '%s'. The choices are: %s. %s", policy,
			   policy_choices(ctx, choices),
			   "'dstctl policy load FILE' loads your own");
}

static int check_raw(const struct context *ctx)
{
	static const char *const others[] = {
		"policy", "param", "witness", "failover", "prefer", "grace",
		"size", "max-size", "block-size", "checksums", NULL,
	};
	const char *const *name;

	for (name = others; *name; name++)
		if (option(ctx, *name))
			return usage_error(ctx, "--%s does not apply to a --raw volume", *name);
	if (option(ctx, "read-only") && option(ctx, "shared"))
		return usage_error(ctx, "--read-only and --shared can't be combined");
	if (ctx->nargs != 2 || !strstr(ctx->args[1], "://"))
		return usage_error(ctx, "--raw takes one node, the address of an export");
	return 0;
}

static bool is_placed(const struct context *ctx)
{
	return ctx->nargs < 2 && option(ctx, "size") && !option(ctx, "on") && !option(ctx, "raw");
}

static bool take_failover(const struct context *ctx, uint64_t *seconds)
{
	return (is_placed(ctx) && !strcmp(option(ctx, "failover") ?: "", "0")) ||
	       option_number(ctx, "failover", 10, 3600, seconds);
}

static int check_kind(const struct context *ctx)
{
	char choices[MESSAGE_SIZE];

	if (!is_placed(ctx) && !option(ctx, "on") && ctx->nargs < 2)
		return usage_error(ctx,
				   "missing argument NODE, or --size SIZE for a volume in pools");
	if (!is_placed(ctx) &&
	    (option(ctx, "copies") || option(ctx, "parity") || option(ctx, "dry-run") ||
	     option(ctx, "here")))
		return usage_error(ctx, "--copies, --parity, --here and --dry-run let DST %s",
				   "choose the machines, so they take no nodes and no --on");
	if (!is_placed(ctx) && !option(ctx, "on") && option(ctx, "class"))
		return usage_error(ctx, "--class is for pools, so it takes no nodes");
	if (!option(ctx, "on") && (option(ctx, "witness-on") || option(ctx, "async-on")))
		return usage_error(ctx, "--witness-on and --async-on need --on MACHINES");
	if (option(ctx, "guest") && (option(ctx, "raw") || option(ctx, "shared")))
		return usage_error(ctx, "--guest can't be combined with --shared or --raw");
	if (option(ctx, "raw"))
		return check_raw(ctx);
	if (option(ctx, "read-only"))
		return usage_error(ctx, "--read-only needs --raw");
	if (is_placed(ctx))
		return 0;
	if (option(ctx, "shared") && !option(ctx, "failover"))
		return usage_error(ctx, "--shared needs --failover SECONDS, or --raw");
	if (option(ctx, "prefer") && !option(ctx, "failover"))
		return usage_error(ctx, "--prefer needs --failover SECONDS");
	if (!option(ctx, "policy") && !option(ctx, "on"))
		return usage_error(ctx, "missing option --policy NAME. The choices are: %s",
				   policy_choices(ctx, choices));
	return 0;
}

static bool size_options(const struct context *ctx, struct dst_volume_opts *opts)
{
	uint64_t block = 0;

	if (!option_size(ctx, "size", &opts->size) ||
	    !option_size(ctx, "max-size", &opts->max_size) ||
	    !option_bytes(ctx, "block-size", false, &block))
		return false;
	if (block && (block < 512 || block > 4096 || block & (block - 1))) {
		usage_error(ctx, "--block-size: '%s' is not a power of two from 512 to 4k",
			    option(ctx, "block-size"));
		return false;
	}
	opts->block_size = (uint32_t)block;
	return true;
}

static int refuse_creation(const struct context *ctx, const char *policy)
{
	int err = dst_handle__errno(ctx->dst);

	if (err == ENOPKG)
		return no_such_policy(ctx, policy);
	if (err != ENOSPC || !option(ctx, "size") || strcmp(policy ?: "", "spread"))
		return refused(ctx);
	return refuse_with(ENOSPC, "%s. %s", error_text(ctx),
			   "With more nodes than copies or shards, spread keeps room to heal, unless you give --param spare=0");
}

int volume_create(struct context *ctx)
{
	const char *policy = option(ctx, "policy"), *name = ctx->args[0];
	struct dst_volume_spec *spec;
	uint64_t failover = 0;
	uint8_t uuid[16];
	int status;

	DST_OPTS(dst_volume_opts, opts, .read_only = option(ctx, "read-only"),
		 .shared = option(ctx, "shared"), .guest = option(ctx, "guest"),
		 .raw = option(ctx, "raw"),
		 .overwrite = option(ctx, "overwrite") && !option(ctx, "raw"));
	if (give_guest_failover(ctx) || !volume_options(ctx, &opts) ||
	    !take_failover(ctx, &failover) ||
	    !take_switch(ctx, "checksums", "on", "off", &opts.checksums) ||
	    !size_options(ctx, &opts) || check_kind(ctx))
		return EXIT_USAGE;
	if (is_placed(ctx))
		return placed_create(ctx);
	if (option(ctx, "on"))
		return pooled_create(ctx);
	opts.uuid = option(ctx, "uuid") ? uuid : NULL;
	if (opts.uuid && !parse_uuid(option(ctx, "uuid"), uuid))
		return usage_error(ctx, "--uuid: '%s' is not a uuid", option(ctx, "uuid"));
	opts.failover_ms = (uint32_t)failover * 1000;
	if (dst_volume_spec__new(ctx->dst, name, policy, &opts, &spec))
		return refused(ctx);
	status = fill_spec(ctx, spec);
	if (!status && dst_volume__create(ctx->dst, spec))
		status = refuse_creation(ctx, policy);
	dst_volume_spec__free(spec);
	if (!status && opts.raw)
		status = check_raw_is_no_node(ctx, name);
	if (status)
		return status;
	if (opts.shared)
		warn_shared(name);
	return report_started(ctx, name);
}

/* ---- assemble ---- */

/* Returns true if the command names this disk as a node. */
bool is_given(const struct context *ctx, const char *path)
{
	int i;

	for (i = 1; i < ctx->nargs; i++)
		if (same_device(ctx->args[i], path))
			return true;
	return false;
}

/* Adds the nodes of the command line or else the own exports, then those that the scan found. */
static int add_nodes(const struct context *ctx, const char *name, struct dst_volume_spec *spec,
		     const struct scan *scan)
{
	size_t n, own = 0;
	int i;

	for (i = 1; i < ctx->nargs; i++) {
		if (check_not_exported(ctx, ctx->args[i]))
			return EXIT_REFUSED;
		if (dst_volume_spec__add_node(spec, ctx->args[i], NULL))
			return refused(ctx);
	}
	if (ctx->nargs < 2 && add_own_exports(ctx, name, spec, &own))
		return EXIT_REFUSED;
	if (ctx->nargs < 2 && !own && !scan->nr)
		return refuse("no export and no unused disk of this machine %s %s. %s",
			      "is a node of volume", name,
			      "Give the address of one of its nodes. If its nodes are DST volumes, give their paths");
	for (n = 0; n < scan->nr; n++)
		if (!is_given(ctx, scan->found[n].path) &&
		    dst_volume_spec__add_node(spec, scan->found[n].path, NULL))
			return refused(ctx);
	return 0;
}

/* Only the administrator can decide to fence another machine. Returns an exit status. */
int refuse_other_writer(const struct context *ctx)
{
	if (option(ctx, "takeover"))
		return refused(ctx);
	return refuse_with(EBUSY, "%s. If it has failover, 'dstctl volume attach' joins it. %s",
			   error_text(ctx),
			   "--takeover fences the other machine: all its requests then fail");
}

static int not_assembled(const struct context *ctx, int err)
{
	const char *advice = err == -ENODATA ? auto_snapshot_advice(ctx->args[0]) : NULL;
	const char *why = textf("%s", error_text(ctx));

	/* No recovery advice for --if-silent, which programs use, or if only a key is wrong. */
	if (option(ctx, "if-silent") || is_key_advice(dst_handle__advice(ctx->dst)))
		return refuse_with(-err, "%s", why);
	if (advice)
		return refuse_with(-err, "%s. If that is lost for good, %s", why, advice);
	if (err == -EAGAIN || err == -ENODATA)
		return refuse_with(-err,
				   "%s. If nodes are lost for good, 'dstctl volume recover %s' %s",
				   why, ctx->args[0], "says what a start without them costs");
	return err == -EBUSY ? refuse_other_writer(ctx) : refuse_with(-err, "%s", why);
}

static int assemble_spec(struct context *ctx, const char *name, const struct dst_volume_spec *spec)
{
	DST_OPTS(dst_volume_assemble_opts, how, .takeover = option(ctx, "takeover"),
		 .dry_run = option(ctx, "dry-run"));
	uint64_t silence = 0;
	int err;

	if (!option_number(ctx, "if-silent", 10, 3600, &silence))
		return EXIT_USAGE;
	how.if_silent_ms = (uint32_t)silence * 1000;
	err = dst_volume__assemble(ctx->dst, spec, &how);
	if (err)
		return not_assembled(ctx, err);
	if (*dst_handle__warning(ctx->dst))
		warn("warning: %s", dst_handle__warning(ctx->dst));
	if (how.dry_run)
		return ctx->json ? print_json(json_pack("{s:s}", "silent", name)) :
				   printf("%s: enough nodes are silent\n", name) < 0;
	return report_started(ctx, name);
}

static int start_from(struct context *ctx, const char *name, const struct scan *scan,
		      start_fn *start)
{
	DST_OPTS(dst_volume_opts, opts);
	struct dst_volume_spec *spec;
	int status;

	if (!volume_options(ctx, &opts))
		return EXIT_USAGE;
	if (dst_volume_spec__new(ctx->dst, name, NULL, &opts, &spec))
		return refused(ctx);
	status = add_nodes(ctx, name, spec, scan) ?: start(ctx, name, spec);
	dst_volume_spec__free(spec);
	return status;
}

/* Calls @start with the nodes that the command names, or else with those of this machine. */
int with_given_nodes(struct context *ctx, start_fn *start)
{
	const char *name = ctx->args[0];
	struct scan scan = { 0 };
	int status = 0;

	if (check_system_uuid())
		return EXIT_REFUSED;
	if (option(ctx, "scan") || ctx->nargs < 2)
		status = scan_for(name, &scan);
	if (!status && !scan.nr && strlen(name) > DST_VOLUME_NAME_MAX && ctx->nargs < 2)
		status = refuse("no unused disk of this machine is a node of volume %s", name);
	/* The scan accepts a uuid, but the library needs the name. */
	if (!status && scan.nr && strlen(name) > DST_VOLUME_NAME_MAX)
		name = newest_super(&scan)->name;
	if (!status)
		status = start_from(ctx, name, &scan, start);
	scan_free(&scan);
	return status;
}

int volume_assemble(struct context *ctx)
{
	if (option(ctx, "dry-run") && !option(ctx, "if-silent"))
		return usage_error(ctx, "--dry-run needs --if-silent");
	if (option(ctx, "if-silent") && option(ctx, "takeover"))
		return usage_error(ctx, "--if-silent excludes --takeover");
	return with_given_nodes(ctx, assemble_spec);
}
