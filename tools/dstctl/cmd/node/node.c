// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node ...
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"
#include "common/advice.h"
#include "disk/disk.h"

struct wanted_node {
	const char *where;
	int64_t number;
};

static int compare_node(const struct dst_node_info *info, void *arg)
{
	struct wanted_node *wanted = arg;

	if (!strcmp(info->where, wanted->where) || same_device(info->where, wanted->where))
		wanted->number = info->index;
	return 0;
}

/*
 * Gets the number of a node from the second argument: its number, path or address. Prints an error
 * if there is no such node.
 */
static bool take_number(const struct context *ctx, uint32_t *number)
{
	struct wanted_node wanted = { .where = ctx->args[1], .number = -1 };
	uint64_t value;

	if (parse_number(ctx->args[1], &value) && value <= UINT32_MAX) {
		*number = (uint32_t)value;
		return true;
	}
	if (dst_node__for_each(ctx->dst, ctx->args[0], compare_node, &wanted)) {
		refused(ctx);
		return false;
	}
	if (wanted.number < 0) {
		usage_error(ctx,
			    "'%s' is not the number or the disk of a node: dstctl node show %s",
			    ctx->args[1], ctx->args[0]);
		return false;
	}
	*number = (uint32_t)wanted.number;
	return true;
}

static json_t *result(const struct context *ctx, const char *what, uint32_t number)
{
	return json_pack("{s:s, s:I}", "volume", ctx->args[0], what, (json_int_t)number);
}

static int done(const struct context *ctx, const char *what, uint32_t number)
{
	return ctx->json ? print_json(result(ctx, what, number)) : 0;
}

/* Suspending may stop the volume, for example with its only disk. That is allowed, but warn. */
static void warn_if_down(const struct context *ctx)
{
	json_t *volumes = running_status(ctx, ctx->args[0]);
	const json_t *volume = json_array_get(volumes, 0);

	if (volume && health_of(volume) == DOWN)
		warn("warning: volume %s is down until the node is resumed: %s", ctx->args[0],
		     json_text(volume, "summary"));
	json_decref(volumes);
}

int node_suspend(struct context *ctx)
{
	uint32_t number;

	if (!take_number(ctx, &number))
		return EXIT_USAGE;
	if (dst_node__suspend(ctx->dst, ctx->args[0], number))
		return refused(ctx);
	warn_if_down(ctx);
	return done(ctx, "suspended", number);
}

int node_resume(struct context *ctx)
{
	uint32_t number;
	bool relocated;

	if (!take_number(ctx, &number))
		return EXIT_USAGE;
	if (relocate_node(ctx, ctx->args[0], number, &relocated))
		return EXIT_REFUSED;
	if (!relocated && dst_node__resume(ctx->dst, ctx->args[0], number))
		return refused(ctx);
	return done(ctx, "resumed", number);
}

static int find_witness(const struct dst_node_info *info, void *number)
{
	return info->index == *(uint32_t *)number && info->witness;
}

static bool is_witness(const struct context *ctx, uint32_t number)
{
	return dst_node__for_each(ctx->dst, ctx->args[0], find_witness, &number) > 0;
}

struct leaving_node {
	uint32_t number;
	bool abandoned;
	char where[MESSAGE_SIZE];
};

static int find_leaving(const struct dst_node_info *info, void *arg)
{
	struct leaving_node *node = arg;

	if (info->index != node->number || !info->leaving)
		return 0;
	snprintf(node->where, sizeof(node->where), "%s", *info->where ? info->where : "not given");
	node->abandoned = info->abandoned;
	return 1;
}

/* Ends a command that removes a disk. The operator must not pull a disk that is leaving. */
static int report_removal(const struct context *ctx, const char *what, uint32_t number,
			  const struct dst_plan *plan, int64_t successor)
{
	struct leaving_node node = { .number = number };
	bool leaving = !option(ctx, "dry-run") && !option(ctx, "wait") &&
		       dst_node__for_each(ctx->dst, ctx->args[0], find_leaving, &node) > 0;
	json_t *json = result(ctx, what, number);
	int status;

	json_object_set_new(json, "leaving", json_boolean(leaving));
	if (successor != NO_NODE && !option(ctx, "dry-run"))
		json_object_set_new(json, "added", json_integer(successor));
	if (successor != NO_NODE && successor != number && !ctx->json)
		printf("The new disk is node %u.\n", (uint32_t)successor);
	if (successor != number)
		print_layout(ctx, ctx->args[0], plan);
	else if (!plan->to_copy && !ctx->json && !option(ctx, "dry-run"))
		printf("Node %u gets what it lacks, if anything. See 'dstctl status %s'\n",
		       number, ctx->args[0]);
	status = report_plan(ctx, ctx->args[0], plan, successor, json);
	if (leaving && !ctx->json)
		printf("Node %u (%s) is leaving. %s\n", node.number, node.where,
		       node.abandoned ? "DST removes it when its data has been rebuilt." :
					"Keep its disk connected until DST has removed it.");
	return status;
}

struct known_nodes {
	bool has[UINT8_MAX + 1];
	uint32_t newest;	/* the last one that was not known */
};

static int learn_node(const struct dst_node_info *info, void *arg)
{
	struct known_nodes *known = arg;

	if (!known->has[(uint8_t)info->index])
		known->newest = info->index;
	known->has[(uint8_t)info->index] = true;
	return 0;
}

static int replace_with_disk(struct context *ctx)
{
	uint32_t number, weight = 0, zone = 0;
	size_t len = strlen(ctx->args[2]);
	struct known_nodes known = { 0 };
	int err;

	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_node_replace_opts, opts, .plan = &plan, .dry_run = option(ctx, "dry-run"),
		 .overwrite = option(ctx, "overwrite"),
		 .accept_data_loss = option(ctx, "accept-data-loss"));
	if (!check_plan_options(ctx) || !take_number(ctx, &number))
		return EXIT_USAGE;
	if (!take_node_options(ctx, ctx->args[2], &weight, &zone))
		return EXIT_USAGE;
	if (strlen(ctx->args[2]) != len)
		return usage_error(ctx, "the new disk gets the zone and weight of the old one. %s",
				   "'dstctl node set' changes them");
	if (!is_witness(ctx, number) && check_not_served_here(ctx, ctx->args[2]))
		return EXIT_REFUSED;
	opts.same_disk = !opts.overwrite && is_own_disk(ctx, ctx->args[0], number, ctx->args[2]);
	if (!opts.same_disk && check_may_overwrite(ctx, ctx->args[2], AS_NODE))
		return EXIT_REFUSED;
	dst_node__for_each(ctx->dst, ctx->args[0], learn_node, &known);
	err = dst_node__replace(ctx->dst, ctx->args[0], number, ctx->args[2], &opts);
	if (err)
		return refused(ctx);
	/* If the old disk works, the new one joins under a number of its own. */
	known.newest = number;
	dst_node__for_each(ctx->dst, ctx->args[0], learn_node, &known);
	return report_removal(ctx, "replaced", number, &plan, known.newest);
}

int node_replace(struct context *ctx)
{
	if (option(ctx, "on"))
		return pooled_replace(ctx);
	if (ctx->nargs < 3)
		return usage_error(ctx, "missing argument NODE, or --on MACHINE");
	return replace_with_disk(ctx);
}

int node_add(struct context *ctx)
{
	uint32_t number;

	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_node_add_opts, opts, .plan = &plan, .dry_run = option(ctx, "dry-run"),
		 .overwrite = option(ctx, "overwrite"), .witness = option(ctx, "witness"));
	if (!option(ctx, "on") && !ctx->args[1])
		return usage_error(ctx, "missing argument NODE, or --on MACHINE");
	if (option(ctx, "on") && ctx->args[1])
		return usage_error(ctx, "give either NODE, or --on MACHINE");
	if (option(ctx, "async") && (ctx->args[1] || opts.witness))
		return usage_error(ctx, "--async needs --on MACHINE, and is not for a witness");
	if (!ctx->args[1])
		return pooled_replace(ctx);
	if (!check_plan_options(ctx) ||
	    !take_node_options(ctx, ctx->args[1], &opts.weight, &opts.zone))
		return EXIT_USAGE;
	if (!opts.witness && check_not_served_here(ctx, ctx->args[1]))
		return EXIT_REFUSED;
	if (check_may_overwrite(ctx, ctx->args[1], AS_NODE))
		return EXIT_REFUSED;
	if (dst_node__add(ctx->dst, ctx->args[0], ctx->args[1], &opts, &number))
		return refused(ctx);
	print_layout(ctx, ctx->args[0], &plan);
	return report_plan(ctx, ctx->args[0], &plan, number, result(ctx, "added", number));
}

int node_set(struct context *ctx)
{
	uint64_t zone = 0, weight = 0;
	uint32_t number;

	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_node_settings, settings, .plan = &plan, .dry_run = option(ctx, "dry-run"),
		 .has_zone = option(ctx, "zone"));
	if (!settings.has_zone && !option(ctx, "weight"))
		return usage_error(ctx, "give --zone or --weight");
	if (!check_plan_options(ctx) || !option_number(ctx, "zone", 0, UINT32_MAX, &zone) ||
	    !option_number(ctx, "weight", 1, MAX_WEIGHT, &weight) || !take_number(ctx, &number))
		return EXIT_USAGE;
	settings.zone = (uint32_t)zone;
	settings.weight = (uint32_t)weight;
	if (dst_node__set(ctx->dst, ctx->args[0], number, &settings))
		return refused(ctx);
	print_layout(ctx, ctx->args[0], &plan);
	return report_plan(ctx, ctx->args[0], &plan, NO_NODE, result(ctx, "changed", number));
}

static int check_keeps_failover(const struct context *ctx, uint32_t number)
{
	const json_t *volume = json_array_get(kept(running_status(ctx, ctx->args[0])), 0), *node;
	size_t others = 0, i;

	for_each_node(volume, i, node)
		others += json_number(node, "index") != number && !json_flag(node, "leaving");
	if (others >= 3 || !json_number(volume, "failover_ms") || option(ctx, "force"))
		return 0;
	return refuse_with(EBUSY, "failover needs three votes%s",
			   advice_for(DST_ADVICE_FEW_VOTES, ctx->args[0]));
}

int node_remove(struct context *ctx)
{
	uint32_t number;

	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_node_remove_opts, opts, .plan = &plan, .dry_run = true,
		 .accept_data_loss = option(ctx, "accept-data-loss"));
	if (!option(ctx, "dry-run") && goes_to_pools(ctx))
		return pooled_remove(ctx);
	if (!check_plan_options(ctx) || !take_number(ctx, &number))
		return EXIT_USAGE;
	if (dst_node__remove(ctx->dst, ctx->args[0], number, &opts))
		return refused(ctx);
	if (check_keeps_failover(ctx, number))
		return EXIT_REFUSED;
	announce_fewer_copies(ctx, &plan);
	opts.dry_run = option(ctx, "dry-run");
	if (!opts.dry_run && dst_node__remove(ctx->dst, ctx->args[0], number, &opts))
		return refused(ctx);
	return report_removal(ctx, "removed", number, &plan, NO_NODE);
}

int node_resolve(struct context *ctx)
{
	uint32_t number;
	bool resolved;

	if (!take_number(ctx, &number))
		return EXIT_USAGE;
	if (resolve_on_standby(ctx, number, &resolved))
		return EXIT_REFUSED;
	if (!resolved && dst_node__resolve(ctx->dst, ctx->args[0], number))
		return refused(ctx);
	return done(ctx, "resolved", number);
}

int node_show(struct context *ctx)
{
	json_t *array = ctx->json ? json_array() : NULL;
	struct table *table = ctx->json ? NULL : node_table();
	int err = dst_node__for_each(ctx->dst, ctx->args[0],
				     ctx->json ? append_node_json : node_row,
				     ctx->json ? (void *)array : (void *)table);

	return print_list(ctx, err, array, table);
}
