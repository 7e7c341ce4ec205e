// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume attach, volume promote, volume demote
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "cmd/pooled.h"

#define SETTLE_MS	3000	/* for a new standby to hear from all nodes */
#define SUCCESSOR_MS	15000	/* for another machine, or this one, to take over */
#define UDEV_READ_MS	3000
#define SCAN_MS		500

struct role {
	const struct context *ctx;
	json_t *volume;	/* its last status */
};

static bool read_role(struct role *role)
{
	json_t *volumes = running_status(role->ctx, role->ctx->args[0]);

	json_decref(role->volume);
	role->volume = json_incref(json_array_get(volumes, 0));
	json_decref(volumes);
	return role->volume;
}

static int is_settled(void *arg)
{
	struct role *role = arg;

	if (!read_role(role))
		return -refused(role->ctx);
	return !json_is(role->volume, "state", "standby") || health_of(role->volume) == HEALTHY;
}

static int has_primary(void *arg)
{
	struct role *role = arg;

	return read_role(role) ? json_flag(role->volume, "has_primary") : -refused(role->ctx);
}

/* Warns of each node that is a dst-serve on this machine: after a failover, it could deadlock. */
static void warn_of_own_servers(const struct context *ctx, const json_t *volume)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node)
		if (!json_flag(node, "witness") && strstr(json_text(node, "where"), "://") &&
		    is_served_here(ctx, json_text(node, "where")))
			warn("warning: node %ju is a dst-serve on this same machine. %s. %s",
			     (uintmax_t)json_number(node, "index"),
			     "After a failover, writes to it can hang when memory is short",
			     "Offer it with 'dstctl export add' instead");
}

/* Waits up to @ms for @check, and prints the role of this machine. Returns an exit status. */
static int report_role(const struct context *ctx, int ms, int (*check)(void *arg), bool *reached)
{
	struct role role = { .ctx = ctx };
	int result = wait_until(ctx, now_ms() + ms, check, &role);
	char text[MESSAGE_SIZE], writers[MESSAGE_SIZE];

	*reached = result > 0;
	if (result >= 0 && json_number(role.volume, "major"))
		result = wait_for_link(ctx->args[0]) ? -1 : result;
	else if (result >= 0)
		result = update_links() ? -1 : result;
	if (result >= 0 && ctx->json)
		print_json(json_incref(role.volume));
	else if (result >= 0)
		printf("%s: %s%s%s\n", ctx->args[0], writers_text(role.volume, writers),
		       json_flag(role.volume, "shared") ? "; " : "", role_text(role.volume, text));
	if (result >= 0 && json_is(role.volume, "state", "standby") &&
	    *json_text(role.volume, "reason") && check == is_settled && !option(ctx, "client"))
		warn("warning: this machine can't take over now: %s",
		     json_text(role.volume, "reason"));
	if (result >= 0 && json_number(role.volume, "mismatched"))
		warn("warning: the copies of %s differ, so a new primary may read other data. %s",
		     ctx->args[0], "'dstctl status' on the primary has the repair");
	if (result >= 0 && check == is_settled)
		warn_of_own_servers(ctx, role.volume);
	json_decref(role.volume);
	return result < 0 ? EXIT_REFUSED : 0;
}

/* A machine without a copy has nothing else that tells its next boot of the volume. */
static int keep_attachment(const struct context *ctx)
{
	struct context quiet = *ctx;

	quiet.json = false;
	if (systemd_runs() && systemctl("enable", WORDS("dst.service")))
		systemctl("start", WORDS("dst-leave.service"));
	return claim_config() || volume_save(&quiet);
}

int volume_attach(struct context *ctx)
{
	DST_OPTS(dst_volume_opts, opts);
	const char *name = ctx->args[0];
	struct dst_volume_spec *spec;
	json_t *found = kept(json_array());
	int i, status = 0, err;
	size_t own = 1;
	bool settled;

	if (!volume_options(ctx, &opts))
		return EXIT_USAGE;
	if (check_system_uuid())
		return EXIT_REFUSED;
	if (dst_volume_spec__new(ctx->dst, name, NULL, &opts, &spec))
		return refused(ctx);
	for (i = 1; i < ctx->nargs && !status; i++)
		status = dst_volume_spec__add_node(spec, ctx->args[i], NULL) ? refused(ctx) : 0;
	if (ctx->nargs < 2)
		status = add_own_exports(ctx, name, spec, &own);
	if (!status && !own && knows_machines() && !kept(running_status(ctx, name)))
		status = find_addresses(ctx, found);
	for (i = 0; !status && word_at(found, (size_t)i); i++)
		if (dst_volume_spec__add_node(spec, word_at(found, (size_t)i), NULL))
			status = refused(ctx);
	err = status ? 0 : dst_volume__attach(ctx->dst, spec, NULL);
	dst_volume_spec__free(spec);
	if (err == -ENXIO)
		return refuse("no export of this machine is a node of volume %s. %s", name,
			      "Give the address of one of its nodes");
	if (err || status)
		return err ? refused(ctx) : status;
	if (*dst_handle__warning(ctx->dst))
		warn("warning: %s", dst_handle__warning(ctx->dst));
	return report_role(ctx, SETTLE_MS, is_settled, &settled) ||
	       (json_array_size(found) && keep_attachment(ctx));
}

int volume_promote(struct context *ctx)
{
	bool reached;

	if (dst_volume__promote(ctx->dst, ctx->args[0]))
		return refused(ctx);
	return report_role(ctx, 0, has_primary, &reached);
}

static int demote(const struct context *ctx, const struct dst_volume_demote_opts *opts)
{
	int64_t end = now_ms() + (udev_runs() ? UDEV_READ_MS : SCAN_MS);
	int err;

	/* udev opens the device for a moment after each write, and the kernel after a takeover. */
	while ((err = dst_volume__demote(ctx->dst, ctx->args[0], opts)) == -EBUSY && now_ms() < end)
		usleep(50 * 1000);
	if (err == -EBUSY)
		return refuse_with(EBUSY, "%s. End that use first. %s", error_text(ctx),
				   "--force demotes it anyway, and its requests fail");
	return err ? refused(ctx) : 0;
}

/* Returns true if this machine is the primary, and has a standby or does not need one. */
static bool may_demote(const struct context *ctx, bool needs_standby)
{
	struct role role = { .ctx = ctx };
	bool may = read_role(&role) && !json_is(role.volume, "state", "standby") &&
		   json_flag(role.volume, "attached") &&
		   (!needs_standby || (!*json_text(role.volume, "no_failover") &&
				       json_number(role.volume, "failover_ms")));

	json_decref(role.volume);
	return may;
}

/* Stops the services first, unless the kernel is going to refuse. Returns an exit status. */
static int stop_and_demote(const struct context *ctx, const struct dst_volume_demote_opts *opts)
{
	json_t *units = services_of(ctx->args[0]);
	bool stops = json_array_size(units) && systemd_runs() &&
		     may_demote(ctx, !opts->force && !opts->failed);
	int status;

	if (stops) {
		/* The operator may be logged in through an address that is one of the services. */
		signal(SIGHUP, SIG_IGN);
		signal(SIGPIPE, SIG_IGN);
		systemctl("stop", units);
	}
	status = demote(ctx, opts);
	if (status && stops && !opts->failed && may_demote(ctx, false) && systemctl("start", units))
		warn("the services of volume %s run again", ctx->args[0]);
	json_decref(units);
	return status;
}

static int demote_one(const struct context *ctx)
{
	DST_OPTS(dst_volume_demote_opts, opts, .force = option(ctx, "force"),
		 .failed = option(ctx, "failed"));
	const char *name = ctx->args[0];
	bool taken;

	if (option(ctx, "to"))
		snprintf(opts.to, sizeof(opts.to), "%s", host_name_of(option(ctx, "to")));
	if (stop_and_demote(ctx, &opts))
		return EXIT_REFUSED;
	if (opts.force || opts.failed)
		return report_role(ctx, 0, has_primary, &taken);
	if (report_role(ctx, SUCCESSOR_MS, has_primary, &taken))
		return EXIT_REFUSED;
	if (taken && may_demote(ctx, false))
		return refuse("no standby has taken over, so this machine has taken %s back. %s",
			      name, "'dstctl status' there says why");
	if (taken)
		return 0;
	return refuse("no standby has taken over yet. 'dstctl status' there says why. %s %s",
		      "To take the volume back, run: dstctl volume promote", name);
}

int volume_demote(struct context *ctx)
{
	struct context one = *ctx;
	json_t *volumes, *volume;
	int status = 0;
	size_t i;

	if (!ctx->nargs == !option(ctx, "all"))
		return usage_error(ctx, "give the name of a volume, or --all");
	if (ctx->nargs)
		return demote_one(ctx);
	volumes = running_status(ctx, NULL);
	if (!volumes)
		return refused(ctx);
	json_array_foreach(volumes, i, volume) {
		char *name = strdupa(json_text(volume, "name"));

		one.args = &name;
		if (!json_flag(volume, "attached"))
			warn("warning: volume %s has no failover, and stays here", name);
		else if (!json_is(volume, "state", "standby") && demote_one(&one))
			status = EXIT_REFUSED;
	}
	json_decref(volumes);
	return status;
}

/* ---- a split brain without a primary ---- */

static bool is_on_side(const json_t *node, const json_t *other)
{
	return json_is(node, "state", "rejected") == json_is(other, "state", "rejected");
}

/* Starts the volume from the nodes that are not on the side of @loser. Returns 0 or an errno. */
static int start_other_side(const struct context *ctx, const json_t *nodes, const json_t *loser)
{
	DST_OPTS(dst_volume_assemble_opts, how, .force_quorum = true);
	struct dst_volume_spec *spec;
	const json_t *node;
	size_t i;
	int err = dst_volume_spec__new(ctx->dst, ctx->args[0], NULL, NULL, &spec);

	if (err)
		return err;
	json_array_foreach(nodes, i, node)
		if (!err && !is_on_side(node, loser))
			err = dst_volume_spec__add_node(spec, json_text(node, "where"), NULL);
	if (!err)
		err = dst_volume__assemble(ctx->dst, spec, &how);
	dst_volume_spec__free(spec);
	return err;
}

/* The volume must first have read the disk, and rejected it. A witness may just join. */
static int discard_side(const struct context *ctx, uint32_t number)
{
	int64_t end = now_ms() + SETTLE_MS;
	int err;

	while ((err = dst_node__resolve(ctx->dst, ctx->args[0], number)) && now_ms() < end)
		usleep(100 * 1000);
	return err == -EINVAL ? 0 : err;
}

/*
 * "node resolve" on a standby that has found two timelines, and no primary: it becomes the primary
 * of the side without node @number. Sets @done if it is such a standby. Returns an exit status.
 */
int resolve_on_standby(const struct context *ctx, uint32_t number, bool *done)
{
	struct role role = { .ctx = ctx };
	const json_t *nodes = read_role(&role) ? json_object_get(role.volume, "nodes") : NULL;
	const json_t *loser = json_node(role.volume, number), *node;
	int status = 0;
	size_t i;

	*done = json_is(role.volume, "state", "standby") && loser &&
		!json_flag(role.volume, "has_primary") && json_find(nodes, "state", "rejected");
	if (*done && json_find(nodes, "state", "reconnecting"))
		status = refuse("a node can't be reached, so its side is unknown. %s",
				"Run 'dstctl volume recover' with the nodes whose data you want to keep");
	else if (*done && start_other_side(ctx, nodes, loser))
		status = refused(ctx);
	json_array_foreach(nodes, i, node)
		if (*done && !status && is_on_side(node, loser) &&
		    discard_side(ctx, (uint32_t)json_number(node, "index")))
			status = refused(ctx);
	json_decref(role.volume);
	return status;
}
