// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume assemble --rescue: says what that costs, and rescues a volume that runs.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

static json_t *absent_nodes(const struct dst_toll *toll)
{
	json_t *nodes = json_array();
	unsigned int i;

	for (i = 0; i < 8 * sizeof(toll->absent); i++)
		if (toll->absent[i / 8] >> i % 8 & 1)
			json_array_append_new(nodes, json_integer(i));
	return nodes;
}

/* The costs leave out what an earlier rescue has lost. Returns false if there is no such loss. */
static bool print_earlier_loss(const struct context *ctx)
{
	json_t *volumes = running_status(ctx, ctx->args[0]);
	uint64_t lost = json_number(json_array_get(volumes, 0), "lost_extents");
	char size[32];

	json_decref(volumes);
	if (lost)
		printf("Lost before: %s have no copy left\n", size_text(lost, size));
	return lost;
}

/* Prints what a rescue is going to do, unless the output is JSON. */
void announce_toll(const struct context *ctx, const struct dst_toll *toll)
{
	json_t *nodes;
	char size[32];
	size_t i;

	if (ctx->json)
		return;
	nodes = absent_nodes(toll);
	fputs(json_array_size(nodes) ? "Nodes to give up for good:" : "No node to give up", stdout);
	for (i = 0; i < json_array_size(nodes); i++)
		printf("%s %d", i ? "," : "", (int)json_integer_value(json_array_get(nodes, i)));
	json_decref(nodes);
	putchar('\n');
	if (toll->old)
		printf("Old: up to %s go back to a stale copy, and may lack writes\n",
		       size_text(toll->old, size));
	if (toll->lost)
		printf("Lost: up to %s have no copy left\n", size_text(toll->lost, size));
	if (!print_earlier_loss(ctx) && !toll->old && !toll->lost)
		puts(toll->no_quorum ? "No data is old or lost, as far as these nodes know" :
				       "No data is old or lost");
	if (toll->no_quorum && ctx->nargs > 1)
		puts("If the other nodes went on without these, ALL WRITES SINCE THEN ARE LOST");
	if (toll->no_quorum)
		puts("The nodes that stay are no quorum. NO OTHER MACHINE MAY USE THE VOLUME");
	fflush(stdout);
}

/* Prints the result of a rescue, or of its dry run. Returns the exit status. */
int report_toll(const struct context *ctx, const struct dst_toll *toll)
{
	const char *name = ctx->args[0];
	char size[32];

	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:o, s:o, s:o, s:b, s:b}", "volume", name,
					    "device", json_sprintf("/dev/dst/%s", name), "absent",
					    absent_nodes(toll), "old", number_json(toll->old),
					    "lost", number_json(toll->lost), "no_quorum",
					    toll->no_quorum, "dry_run", !!option(ctx, "dry-run")));
	if (option(ctx, "dry-run")) {
		announce_toll(ctx, toll);
		puts("Nothing was changed. To do it, leave --dry-run out");
		return 0;
	}
	printf("/dev/dst/%s runs without the absent nodes. See 'dstctl status %s'\n", name, name);
	if (toll->old)
		warn("warning: up to %s of volume %s are old or mixed. Check its contents",
		     size_text(toll->old, size), name);
	if (toll->lost)
		warn("warning: requests for %s of volume %s fail. 'dstctl map %s' lists them",
		     size_text(toll->lost, size), name, name);
	return 0;
}

/* Returns true if the command names this disk as a node. */
bool is_given(const struct context *ctx, const char *path)
{
	int i;

	for (i = 1; i < ctx->nargs; i++)
		if (same_device(ctx->args[i], path))
			return true;
	return false;
}

/* Warns of each unused disk of this machine that is a node of the volume, but was not named. */
void warn_of_other_disks(const struct context *ctx)
{
	const struct dstb_super *named = NULL;
	const struct found *disk;
	struct scan scan;
	size_t i;

	/* After an error, it has the disks that it has found so far. */
	scan_all(ctx->args[0], &scan);
	for (i = 0; i < scan.nr; i++)
		if (is_given(ctx, scan.found[i].path) &&
		    (!named || dstb_gen_before(named->label.record.gen,
					       scan.found[i].super->label.record.gen)))
			named = scan.found[i].super;
	for (i = 0; i < scan.nr; i++) {
		disk = &scan.found[i];
		if (is_given(ctx, disk->path) ||
		    (named && memcmp(named->volume, disk->super->volume, sizeof(named->volume))) ||
		    (named && !has_node(named, disk->super->node) &&
		     dstb_gen_before(disk->super->label.record.gen, named->label.record.gen)))
			continue;
		warn("warning: %s is a node of volume %s, too. To keep its data, also name it",
		     disk->path, ctx->args[0]);
	}
	scan_free(&scan);
}

/* Warns of each node that a rescue gives up, although its disk may work. */
static void warn_of_usable_nodes(const struct context *ctx)
{
	json_t *volumes = running_status(ctx, ctx->args[0]);
	const json_t *nodes = json_object_get(json_array_get(volumes, 0), "nodes"), *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		uintmax_t number = json_number(node, "index");

		if (!json_number(node, "used") || json_flag(node, "abandoned"))
			continue;
		if (json_is(node, "state", "suspended"))
			warn("warning: node %ju is only suspended. %s 'dstctl node resume %s %ju'",
			     number, "To keep its data, first run", ctx->args[0], number);
		else if (json_is(node, "rejection", "wrong-disk"))
			warn("warning: the disk of node %ju (%s) is rejected. %s %s", number,
			     json_text(node, "where"),
			     "If it is an old copy, you can keep its data: stop the volume,",
			     "and name that disk and all other nodes for --rescue");
	}
	json_decref(volumes);
}

static int not_rescued(const struct context *ctx, int err)
{
	if (err != -ENOENT && err != -EREMOTE)
		return refused(ctx);
	return refuse("volume %s does not run on this machine. %s", ctx->args[0],
		      "To start it with --rescue, name all its nodes that are left");
}

int rescue_running(const struct context *ctx)
{
	DST_OPTS(dst_toll, toll);
	DST_OPTS(dst_volume_rescue_opts, opts, .toll = &toll, .dry_run = true);
	const char *name;
	int err, status, i;

	for (i = 0; i < ctx->nopts; i++) {
		name = ctx->opts[i].def->name;
		if (strcmp(name, "rescue") && strcmp(name, "dry-run") && strcmp(name, "json"))
			return usage_error(ctx, "--%s needs the nodes of a volume that was stopped",
					   name);
	}
	err = dst_volume__rescue(ctx->dst, ctx->args[0], &opts);
	if (!err && option(ctx, "dry-run") && *dst_handle__warning(ctx->dst))
		warn("warning: %s", dst_handle__warning(ctx->dst));
	if (!err && !option(ctx, "dry-run")) {
		announce_toll(ctx, &toll);
		opts.dry_run = false;
		opts.agreed = &toll;
		err = dst_volume__rescue(ctx->dst, ctx->args[0], &opts);
	}
	status = err ? not_rescued(ctx, err) : report_toll(ctx, &toll);
	fflush(stdout);
	if (err == -ENODATA || (!err && opts.dry_run))
		warn_of_usable_nodes(ctx);
	return status;
}
