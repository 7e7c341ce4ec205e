// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume recover: starts a volume without its absent nodes, and says first what that costs.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cmd/cmd.h"
#include "cmd/config/config.h"
#include "cmd/pooled.h"
#include "disk/disk.h"
#include "pool/words.h"

static json_t *absent_nodes(const struct dst_recovery_cost *cost)
{
	json_t *nodes = json_array();
	unsigned int i;

	for (i = 0; i < 8 * sizeof(cost->absent); i++)
		if (cost->absent[i / 8] >> i % 8 & 1)
			json_array_append_new(nodes, json_integer(i));
	return nodes;
}

static void print_absent(const struct context *ctx, const struct dst_recovery_cost *cost)
{
	json_t *nodes = kept(absent_nodes(cost));
	size_t i;

	if (!json_array_size(nodes)) {
		puts("No node with data is absent");
		return;
	}
	fputs(cost->abandons ? "Nodes to abandon:" : "These nodes are absent:", stdout);
	for (i = 0; i < json_array_size(nodes); i++)
		printf("%s %d", i ? "," : "", (int)json_integer_value(json_array_get(nodes, i)));
	puts(ctx->nargs > 1 ? " (only the nodes that you have named were asked)" : "");
	if (cost->abandons)
		return;
	if (ctx->nargs > 1)
		puts("To bring one back that you have not named, use 'dstctl node replace'");
	else
		puts("They rejoin by themselves, unless they have writes of their own");
}

static bool costs_data(const struct dst_recovery_cost *cost)
{
	return cost->old || cost->lost || cost->torn;
}

static void print_cost(const struct context *ctx, const struct dst_recovery_cost *cost)
{
	char size[32];

	print_absent(ctx, cost);
	if (cost->old)
		printf("Old: up to %s go back to a stale copy, and may lack writes\n",
		       size_text(cost->old, size));
	if (cost->mixed)
		printf("Mixed: up to %s of these are from an unfinished resync. %s\n",
		       size_text(cost->mixed, size),
		       "They may mix old data, new data and former contents of the disk");
	if (cost->lost)
		printf("Lost: up to %s have no copy left\n", size_text(cost->lost, size));
	if (cost->torn)
		printf("Torn: the journal has too few shards. %s\n",
		       "The rows of the last writes may lose blocks, which the status then lists");
	if (!costs_data(cost))
		puts("No data becomes old or lost, as far as these nodes know");
	if (!cost->no_quorum)
		return;
	puts("No quorum: if the absent nodes went on alone, ALL WRITES SINCE THEN ARE LOST");
	puts("THE OLD PRIMARY MUST BE OFF. Otherwise two machines write, and their data differs");
}

static int print_cost_json(const char *name, const struct dst_recovery_cost *cost, bool dry_run)
{
	return print_json(json_pack("{s:s, s:o, s:o, s:b, s:o, s:o, s:o, s:b, s:b, s:b}", "volume",
				    name, "device", json_sprintf("/dev/dst/%s", name), "absent",
				    absent_nodes(cost), "abandons", cost->abandons, "old",
				    number_json(cost->old), "mixed", number_json(cost->mixed),
				    "lost", number_json(cost->lost), "no_quorum", cost->no_quorum,
				    "torn", cost->torn, "dry_run", dry_run));
}

static int report_dry_run(const struct context *ctx, const char *name,
			  const struct dst_recovery_cost *cost)
{
	const char *snapshot = cost->mixed || cost->lost ? auto_snapshot_advice(name) : NULL;

	if (ctx->json)
		return print_cost_json(name, cost, true);
	print_cost(ctx, cost);
	if (snapshot)
		printf("Consider this instead: %s\n", snapshot);
	if (costs_data(cost))
		puts("The disks may have more. Copy it first: 'dstctl node salvage DEV... FILE'");
	printf("Nothing was changed. To go on, add --accept-data-loss%s\n",
	       cost->no_quorum ? " --force-quorum" : "");
	return 0;
}

static int report_recovered(const struct context *ctx, const char *name,
			    const struct dst_recovery_cost *cost)
{
	if (wait_for_link(name))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_cost_json(name, cost, false);
	print_cost(ctx, cost);
	printf("/dev/dst/%s runs%s. See 'dstctl status %s'\n", name,
	       costs_data(cost) ? ". Check its contents" : "", name);
	return 0;
}

/* Warns of each unused disk of this machine that is a node of the volume, but was not named. */
static void warn_of_other_disks(const struct context *ctx)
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

static int not_recovered(const struct context *ctx, int err)
{
	const char *why = textf("%s", error_text(ctx));
	const char *snapshot = err == -ENODATA ? auto_snapshot_advice(ctx->args[0]) : NULL;

	if (snapshot)
		return refuse_with(-err, "%s. %s", why, snapshot);
	if (err == -EHOSTDOWN)
		return refuse_with(-err,
				   "%s. Repair that node. To recover without it, list only the other nodes",
				   why);
	if (err == -EAGAIN && !option(ctx, "force-quorum"))
		return refuse_with(-err, "%s. Make sure that the old primary is off, and add %s",
				   why, "--force-quorum");
	return err == -EBUSY ? refuse_other_writer(ctx) : refused(ctx);
}

static int recover(struct context *ctx, const char *name, const struct dst_volume_spec *spec)
{
	DST_OPTS(dst_recovery_cost, cost);
	DST_OPTS(dst_volume_assemble_opts, how, .force_quorum = true, .accept_data_loss = true,
		 .takeover = option(ctx, "takeover"), .discover = ctx->nargs < 2,
		 .without_journal = option(ctx, "without-journal"), .dry_run = true, .cost = &cost);
	int err = dst_volume__assemble(ctx->dst, spec, &how);

	if (err)
		return not_recovered(ctx, err);
	if (*dst_handle__warning(ctx->dst))
		warn("warning: %s", dst_handle__warning(ctx->dst));
	if (!option(ctx, "accept-data-loss")) {
		if (ctx->nargs > 1)
			warn_of_other_disks(ctx);
		return report_dry_run(ctx, name, &cost);
	}
	if (cost.no_quorum && !option(ctx, "force-quorum"))
		return refuse_with(EAGAIN, "the nodes that are left are no quorum. %s",
				   "Make sure that the old primary is off, and add --force-quorum");
	if (forget_current_disks(name))
		return EXIT_REFUSED;
	how.dry_run = false;
	how.force_quorum = option(ctx, "force-quorum");
	err = dst_volume__assemble(ctx->dst, spec, &how);
	return err ? not_recovered(ctx, err) : report_recovered(ctx, name, &cost);
}

static int is_no_standby(const struct dst_volume_info *info, void *arg)
{
	(void)arg;
	return info->state != DST_VOLUME_STATE_STANDBY;
}

int volume_recover(struct context *ctx)
{
	const char *name = ctx->args[0];

	if (dst_volume__for_each(ctx->dst, name, is_no_standby, NULL) > 0)
		return refuse_with(EEXIST,
				   "volume %s runs. Unmount it, and run 'dstctl volume stop %s'. %s",
				   name, name,
				   "If that hangs, add --force, which loses the writes that wait");
	return with_given_nodes(ctx, recover);
}
