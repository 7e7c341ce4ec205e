// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume rebalance, volume resize, and what all commands share that make DST copy data: they
 * say how much that is, and they can wait for it.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cmd/pooled.h"

#define LOG_MS	10000	/* between two lines of progress that do not go to a terminal */

struct progress {
	const struct context *ctx;
	const char *name;
	int64_t node;		/* the number of a node that must get in sync, or NO_NODE */
	int64_t print_at;
	bool damaged;		/* at the end, some data can't be read */
};

/* Returns false after an error message. */
bool check_plan_options(const struct context *ctx)
{
	if (!option(ctx, "dry-run") || !option(ctx, "wait"))
		return true;
	usage_error(ctx, "--dry-run and --wait can't be combined");
	return false;
}

static void print_progress(struct progress *progress, const json_t *volume)
{
	bool live = standard_terminal().columns;
	char text[MESSAGE_SIZE];

	if (progress->ctx->json || (!live && now_ms() < progress->print_at) ||
	    !*copying_text(volume, text))
		return;
	printf(live ? "\r\033[K%.*s" : "%.*s\n",
	       live ? standard_terminal().columns - 1 : MESSAGE_SIZE, text);
	fflush(stdout);
	progress->print_at = now_ms() + LOG_MS;
}

static void clear_progress(const struct progress *progress)
{
	if (!progress->ctx->json && standard_terminal().columns)
		fputs("\r\033[K", stdout);
}

static int check_progress(void *arg)
{
	struct progress *progress = arg;
	json_t *volumes = running_status(progress->ctx, progress->name);
	const json_t *volume = json_array_get(volumes, 0), *node = NULL;
	const char *why;
	int result = 0;

	if (!volumes)
		return -refused(progress->ctx);
	if (progress->node != NO_NODE)
		node = json_node(volume, (size_t)progress->node);
	why = why_no_progress(volume, node);
	if (why) {
		clear_progress(progress);
		result = -refuse("volume %s has not finished copying: %s. See 'dstctl status %s'",
				 progress->name, why, progress->name);
	} else if (is_moving(volume) || (node && !json_is(node, "state", "in-sync") &&
					  !json_is(node, "state", "write-behind"))) {
		print_progress(progress, volume);
	} else {
		clear_progress(progress);
		if (*json_text(volume, "move_reason"))
			warn("warning: some data stays where it is: %s",
			     json_text(volume, "move_reason"));
		progress->damaged = json_number(volume, "unreadable") ||
				    json_number(volume, "lost_extents");
		result = 1;
	}
	json_decref(volumes);
	return result;
}

static int copy_copies(const struct dst_volume_info *info, void *copies)
{
	*(uint32_t *)copies = info->copies;
	return 0;
}

/* Tells the operator that a command is about to lower the number of copies. @plan: its dry run. */
void announce_fewer_copies(const struct context *ctx, const struct dst_plan *plan)
{
	uint32_t before = 0;

	dst_volume__for_each(ctx->dst, ctx->args[0], copy_copies, &before);
	if (plan->copies && plan->copies < before)
		warn("warning: volume %s has %u copies, and %s only %ju", ctx->args[0], before,
		     option(ctx, "dry-run") ? "would keep" : "will keep", (uintmax_t)plan->copies);
}

/* Prints the new layout after a command that copies no data: it may have fewer copies. */
void print_layout(const struct context *ctx, const char *name, const struct dst_plan *plan)
{
	const json_t *volume;
	json_t *volumes;

	if (ctx->json || option(ctx, "dry-run") || plan->to_copy)
		return;
	volumes = running_status(ctx, name);
	volume = json_array_get(volumes, 0);
	if (volume)
		printf("%s: nothing to copy. It is now %s: %s\n", name, kind_of(volume),
		       json_text(volume, "layout"));
	json_decref(volumes);
}

static void print_plan(const struct context *ctx, const char *name, uint64_t to_copy)
{
	char size[32];

	size_text(to_copy, size);
	if (option(ctx, "dry-run"))
		printf("%s: this would copy %s. Nothing has changed\n", name,
		       to_copy ? size : "no data");
	else if (to_copy && is_paused(ctx, name))
		printf("%s: %s to copy, but that is paused. To go on: %s %s --resync resume\n",
		       name, size, "dstctl volume set", name);
	else if (to_copy && option(ctx, "wait"))
		printf("%s: copying %s. That goes on if you interrupt this command\n", name, size);
	else if (to_copy)
		printf("%s: copying %s in the background. 'dstctl status %s' shows the progress\n",
		       name, size, name);
	fflush(stdout);
}

/*
 * Ends a command that has changed volume @name. With --wait, waits until no data moves, and @node
 * is in sync. Takes @result, the command's JSON. Returns an exit status.
 */
int report_plan(const struct context *ctx, const char *name, const struct dst_plan *plan,
		int64_t node, json_t *result)
{
	struct progress progress = { ctx, name, node, now_ms() + LOG_MS, false };

	if (!ctx->json)
		print_plan(ctx, name, plan->to_copy);
	if (option(ctx, "wait") && wait_until(ctx, 0, check_progress, &progress) < 0) {
		json_decref(result);
		return EXIT_REFUSED;
	}
	json_object_set_new(result, "to_copy", number_json(plan->to_copy));
	json_object_set_new(result, "dry_run", json_boolean(option(ctx, "dry-run")));
	if (ctx->json)
		return print_json(result);
	if (progress.damaged)
		printf("%s: ended, but SOME DATA CAN'T BE READ. See 'dstctl status %s'\n", name,
		       name);
	else if (option(ctx, "wait"))
		printf("%s: done\n", name);
	json_decref(result);
	return 0;
}

static void print_nothing_to_copy(const struct context *ctx, const char *name)
{
	json_t *volumes = running_status(ctx, name);
	char why[MESSAGE_SIZE];

	printf("%s: nothing to copy\n", name);
	if (explain_colocated(json_array_get(volumes, 0), why))
		warn("warning: %s", why);
	json_decref(volumes);
}

int volume_rebalance(struct context *ctx)
{
	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_volume_rebalance_opts, opts, .plan = &plan, .dry_run = option(ctx, "dry-run"),
		 .end = option(ctx, "cancel"));
	const char *name = ctx->args[0];

	if (ctx->nopts - ctx->json > 1)
		return usage_error(ctx, "give only one of --cancel, --dry-run and --wait");
	/* A policy that was loaded again may want fewer copies. */
	if (!opts.end) {
		DST_OPTS(dst_volume_rebalance_opts, trial, .plan = &plan, .dry_run = true);

		if (dst_volume__rebalance(ctx->dst, name, &trial))
			return refused(ctx);
		announce_fewer_copies(ctx, &plan);
	}
	if (!opts.dry_run && dst_volume__rebalance(ctx->dst, name, &opts))
		return refused(ctx);
	if (!opts.end) {
		if (!plan.to_copy && !opts.dry_run && !ctx->json)
			print_nothing_to_copy(ctx, name);
		return report_plan(ctx, name, &plan, NO_NODE, json_pack("{s:s}", "started", name));
	}
	if (ctx->json)
		return print_json(json_pack("{s:s}", "cancelled", name));
	printf("%s: cancelled. The data stays where it is, and no node is leaving\n", name);
	return 0;
}

static int copy_size(const struct dst_volume_info *info, void *size)
{
	*(uint64_t *)size = info->size;
	return 0;
}

/* Returns advice on how to grow into the space that is reserved for self-healing, or NULL. */
static const char *spare_advice(const struct context *ctx)
{
	json_t *volumes = running_status(ctx, ctx->args[0]);
	static char advice[MESSAGE_SIZE];
	bool keeps_room = volumes && explain_spare(json_array_get(volumes, 0), advice);

	json_decref(volumes);
	return keeps_room ? advice : NULL;
}

static int refuse_resize(const struct context *ctx)
{
	const char *error = textf("%s", error_text(ctx)), *advice;

	if (dst_handle__errno(ctx->dst) != ENOSPC)
		return refused(ctx);
	advice = spare_advice(ctx);
	return refuse_with(ENOSPC, "%s%s%s", error, advice ? ". " : "", advice ?: "");
}

/* The module's reasons come first, because --accept-data-loss would not help against those. */
static int check_shrink(const struct context *ctx, const struct dst_volume_resize_opts *opts)
{
	struct dst_volume_resize_opts trial = *opts;
	int err;

	trial.dry_run = true;
	err = dst_volume__resize(ctx->dst, ctx->args[0], &trial);
	/* Only the real resize gives up a node that is away. */
	if (err && !(err == -EAGAIN && opts->fit_disks))
		return refuse_resize(ctx);
	return check_contents_fit(json_array_get(kept(running_status(ctx, ctx->args[0])), 0),
				  opts->size);
}

int volume_resize(struct context *ctx)
{
	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_volume_resize_opts, opts, .plan = &plan, .dry_run = option(ctx, "dry-run"),
		 .shrink = option(ctx, "shrink"), .fit_disks = option(ctx, "fit-disks"));
	const char *name = ctx->args[0], *advice;
	char size[32], now[32];
	uint64_t before = 0;
	int err;

	if (!option_size(ctx, "size", &opts.size))
		return EXIT_USAGE;
	if ((opts.shrink || opts.fit_disks) && !opts.size)
		return usage_error(ctx, "--%s needs --size SIZE",
				   opts.shrink ? "shrink" : "fit-disks");
	if (goes_to_pools(ctx))
		return pooled_resize(ctx);
	err = dst_volume__for_each(ctx->dst, name, copy_size, &before);
	if (err)
		return refused(ctx);
	opts.size = size_as_meant(option(ctx, "size"), opts.size, before);
	/* A size such as "20" lacks its suffix. The module says so; --shrink is wrong advice. */
	if (opts.size && !(opts.size % 512) && opts.size < before && !opts.shrink)
		return refuse("volume %s has %s. Shrink its file system first, then add --shrink",
			      name, size_text(before, now));
	if (opts.shrink && opts.size < before && !option(ctx, "accept-data-loss") &&
	    check_shrink(ctx, &opts))
		return EXIT_REFUSED;
	if (dst_volume__resize(ctx->dst, name, &opts) ||
	    (!opts.dry_run && dst_volume__for_each(ctx->dst, name, copy_size, &plan.size)))
		return refuse_resize(ctx);
	if (!opts.dry_run && wait_for_size(ctx, plan.size))
		return EXIT_REFUSED;
	if (!ctx->json && opts.dry_run)
		printf("%s: would have %s in place of %s\n", name, size_text(plan.size, size),
		       size_text(before, now));
	else if (!ctx->json)
		printf("%s: %s\n", name, size_text(plan.size, size));
	advice = ctx->json || opts.dry_run || opts.size ? NULL : spare_advice(ctx);
	if (advice)
		printf("%s.\n", advice);
	return report_plan(ctx, name, &plan, NO_NODE,
			   json_pack("{s:s, s:o}", "resized", name, "size",
				     number_json(plan.size)));
}
