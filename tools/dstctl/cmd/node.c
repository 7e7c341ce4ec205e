// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node ..., map
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

struct wanted_node {
	const char *where;
	int64_t index;
};

static int compare_node(const struct dst_node_info *info, void *arg)
{
	struct wanted_node *wanted = arg;

	if (!strcmp(info->where, wanted->where) || same_device(info->where, wanted->where))
		wanted->index = info->index;
	return 0;
}

/*
 * Gets the index of a node from the second argument: its index, path or address. Prints an error if
 * there is no such node.
 */
static bool take_index(const struct context *ctx, uint32_t *index)
{
	struct wanted_node wanted = { .where = ctx->args[1], .index = -1 };
	uint64_t value;

	if (parse_number(ctx->args[1], &value) && value <= UINT32_MAX) {
		*index = (uint32_t)value;
		return true;
	}
	if (dst_node__for_each(ctx->dst, ctx->args[0], compare_node, &wanted)) {
		refused(ctx);
		return false;
	}
	if (wanted.index < 0) {
		usage_error(ctx, "'%s' is not the index or the disk of a node: dstctl node show %s",
			    ctx->args[1], ctx->args[0]);
		return false;
	}
	*index = (uint32_t)wanted.index;
	return true;
}

static int done(const struct context *ctx, const char *what, uint32_t index)
{
	if (!ctx->json)
		return 0;
	return print_json(json_pack("{s:s, s:I}", "volume", ctx->args[0], what,
				    (json_int_t)index));
}

/* The operator may want that, as for the only disk. But it must not come as a surprise. */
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
	uint32_t index;

	if (!take_index(ctx, &index))
		return EXIT_USAGE;
	if (dst_node__suspend(ctx->dst, ctx->args[0], index))
		return refused(ctx);
	warn_if_down(ctx);
	return done(ctx, "suspended", index);
}

int node_resume(struct context *ctx)
{
	uint32_t index;
	bool moved;

	if (!take_index(ctx, &index))
		return EXIT_USAGE;
	if (follow_node(ctx, ctx->args[0], index, &moved))
		return EXIT_REFUSED;
	if (!moved && dst_node__resume(ctx->dst, ctx->args[0], index))
		return refused(ctx);
	return done(ctx, "resumed", index);
}

static int find_witness(const struct dst_node_info *info, void *index)
{
	return info->index == *(uint32_t *)index && info->witness;
}

static bool is_witness(const struct context *ctx, uint32_t index)
{
	return dst_node__for_each(ctx->dst, ctx->args[0], find_witness, &index) > 0;
}

int node_replace(struct context *ctx)
{
	uint32_t index;
	int err;

	DST_OPTS(dst_node_replace_opts, opts, .overwrite = option(ctx, "overwrite"));
	if (!take_index(ctx, &index))
		return EXIT_USAGE;
	if (!is_witness(ctx, index) && check_not_served_here(ctx, ctx->args[2]))
		return EXIT_REFUSED;
	opts.same_disk = !opts.overwrite && is_own_disk(ctx, ctx->args[0], index, ctx->args[2]);
	if (!opts.overwrite && !opts.same_disk && check_blank(ctx->args[2]))
		return EXIT_REFUSED;
	err = dst_node__replace(ctx->dst, ctx->args[0], index, ctx->args[2], &opts);
	if (err)
		return refused(ctx);
	return done(ctx, "replaced", index);
}

int node_add(struct context *ctx)
{
	uint32_t index;

	DST_OPTS(dst_node_add_opts, opts, .overwrite = option(ctx, "overwrite"),
		 .witness = option(ctx, "witness"));
	if (!opts.witness && check_not_served_here(ctx, ctx->args[1]))
		return EXIT_REFUSED;
	if (!opts.overwrite && check_blank(ctx->args[1]))
		return EXIT_REFUSED;
	if (dst_node__add(ctx->dst, ctx->args[0], ctx->args[1], &opts, &index))
		return refused(ctx);
	return done(ctx, "added", index);
}

int node_remove(struct context *ctx)
{
	uint32_t index;

	if (!take_index(ctx, &index))
		return EXIT_USAGE;
	if (dst_node__remove(ctx->dst, ctx->args[0], index))
		return refused(ctx);
	return done(ctx, "removed", index);
}

int node_resolve(struct context *ctx)
{
	uint32_t index;

	if (!take_index(ctx, &index))
		return EXIT_USAGE;
	if (dst_node__resolve(ctx->dst, ctx->args[0], index))
		return refused(ctx);
	return done(ctx, "resolved", index);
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

/* The path or address of each node, by index. */
struct places {
	char *where[256];
};

static int add_place(const struct dst_node_info *info, void *arg)
{
	struct places *places = arg;

	if (info->index < 256 && !places->where[info->index])
		places->where[info->index] = strdup(info->where);
	return 0;
}

struct mapping {
	const struct context *ctx;
	struct places places;
};

static const char *where(const struct mapping *mapping, uint32_t node)
{
	return node < 256 && mapping->places.where[node] ? mapping->places.where[node] : "?";
}

static int show_map(const struct dst_map_info *info, void *arg)
{
	const struct mapping *mapping = arg;
	json_t *legs = json_array();
	uint32_t i;

	if (mapping->ctx->json) {
		for (i = 0; i < info->nr_legs; i++)
			json_array_append_new(legs,
					      json_pack("{s:i, s:s, s:I, s:b}", "node",
							(int)info->legs[i]->node, "where",
							where(mapping, info->legs[i]->node),
							"sector", (json_int_t)info->legs[i]->sector,
							"in_sync", info->legs[i]->in_sync));
		return print_json(json_pack("{s:s, s:I, s:I, s:o}", "volume", info->volume,
					    "sector", (json_int_t)info->sector, "nr_sectors",
					    (json_int_t)info->nr_sectors, "legs", legs));
	}
	json_decref(legs);
	printf("volume %s, sectors %ju to %ju:\n", info->volume, (uintmax_t)info->sector,
	       (uintmax_t)info->sector + info->nr_sectors - 1);
	for (i = 0; i < info->nr_legs; i++)
		printf("  node %u (%s), sector %ju%s\n", info->legs[i]->node,
		       where(mapping, info->legs[i]->node), (uintmax_t)info->legs[i]->sector,
		       info->legs[i]->in_sync ? "" : ", not in sync");
	return 0;
}

int volume_map(struct context *ctx)
{
	struct mapping mapping = { .ctx = ctx };
	uint64_t sector;
	int i, err;

	if (!parse_number(ctx->args[1], &sector))
		return usage_error(ctx, "'%s' is not a sector number", ctx->args[1]);
	err = dst_node__for_each(ctx->dst, ctx->args[0], add_place, &mapping.places);
	if (!err)
		err = dst_volume__map(ctx->dst, ctx->args[0], sector, show_map, &mapping);
	for (i = 0; i < 256; i++)
		free(mapping.places.where[i]);
	return err ? refused(ctx) : 0;
}
