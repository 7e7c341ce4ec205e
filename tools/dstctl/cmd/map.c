// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl map: shows where one sector is, or draws where all data of a volume is.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cmd/cmd.h"

#define MAX_PARTS	40	/* characters of the picture of a node */
#define MAX_SAMPLES	2560

/* ---- the picture ---- */

/* Returns true if the node holds the extent. Without a node: if the extent was written. */
static bool counts_for(const json_t *sample, const json_t *node)
{
	const json_t *holders = json_object_get(sample, "nodes");
	size_t i;

	for (i = 0; node && i < json_array_size(holders); i++)
		if (json_equal(json_array_get(holders, i), json_object_get(node, "index")))
			return true;
	return !node && !json_flag(sample, "unwritten");
}

/* Returns a character for each equal part of the volume: all, some or none of it counts. */
static json_t *draw_parts(const json_t *volume, const json_t *samples, const json_t *node)
{
	uint64_t columns = json_number(volume, "columns"), rows = count_extents(volume) / columns;
	uint64_t parts = rows < MAX_PARTS ? rows : MAX_PARTS;
	char picture[MAX_PARTS + 1] = "", *part, mark;
	const json_t *sample;
	size_t i;

	memset(picture, ' ', parts);
	for (i = 0; (sample = json_array_get(samples, i)); i++) {
		part = picture + json_number(sample, "extent") / columns * parts / rows;
		mark = counts_for(sample, node) ? '#' : '.';
		*part = *part == ' ' || *part == mark ? mark : '+';
	}
	return json_string(picture);
}

static void print_node(const json_t *volume, const json_t *node)
{
	uint64_t extent = json_number(volume, "extent_size"), used = json_number(node, "used");
	uint64_t room = json_number(node, "size") / extent * extent;
	char text[2][32];

	printf("%7ju  %s  %3u %% of %-7s  %s", (uintmax_t)json_number(node, "index"),
	       json_text(node, "picture"), used ? percent(used, room) : 0, size_text(room, text[0]),
	       *json_text(node, "where") ? json_text(node, "where") : "(not given)");
	if (json_number(node, "zone"))
		printf(", zone %ju", (uintmax_t)json_number(node, "zone"));
	if (json_number(node, "weight") != DEFAULT_WEIGHT)
		printf(", weight %ju", (uintmax_t)json_number(node, "weight"));
	if (!json_is(node, "state", "in-sync"))
		printf(", %s", json_text(node, "state"));
	if (json_flag(node, "leaving"))
		fputs(", leaving", stdout);
	if (json_flag(node, "plain"))
		printf(", plain from offset %s",
		       size_text(json_number(volume, "data_offset"), text[1]));
	putchar('\n');
}

static void print_picture(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t size = json_number(volume, "size"), nr = count_extents(volume);
	char text[2][32];
	size_t i;

	printf("%s  %s  %s: %s, %ju extents of %s\n", json_text(volume, "name"),
	       size_text(size, text[0]), kind_of(volume), json_text(volume, "layout"),
	       (uintmax_t)nr, size_text(json_number(volume, "extent_size"), text[1]));
	for (i = 0; (node = json_array_get(nodes, i)) && !json_flag(node, "witness"); i++)
		print_node(volume, node);
	printf("written  %s  %3u %% of %s\n", json_text(volume, "picture"),
	       percent(json_number(volume, "written"), size), text[0]);
	printf("The volume runs from left to right. # all of a part, + some, . none%s\n",
	       nr > MAX_SAMPLES ? " (sampled)" : "");
}

static int draw_map(const struct context *ctx, json_t *volume)
{
	json_t *nodes = json_object_get(volume, "nodes"), *node, *samples;
	size_t i;

	if (json_flag(volume, "raw"))
		return refuse("volume %s is raw, so it has no map", ctx->args[0]);
	if (json_is(volume, "state", "standby"))
		return refuse("only the primary of volume %s has its map", ctx->args[0]);
	samples = sample_extents(ctx, volume, MAX_SAMPLES);
	if (!samples)
		return refused(ctx);
	for (i = 0; (node = json_array_get(nodes, i)); i++)
		json_object_set_new(node, "picture", draw_parts(volume, samples, node));
	json_object_set_new(volume, "picture", draw_parts(volume, samples, NULL));
	json_decref(samples);
	if (ctx->json)
		return print_json(json_incref(volume));
	print_picture(volume);
	return 0;
}

/* ---- one sector ---- */

struct mapping {
	const struct context *ctx;
	const json_t *volume;
};

static const char *where(const struct mapping *mapping, uint32_t node)
{
	return json_text(json_array_get(json_object_get(mapping->volume, "nodes"), node), "where");
}

static int print_sector_json(const struct dst_map_info *info, void *arg)
{
	const struct mapping *mapping = arg;
	json_t *legs = json_array();
	uint32_t i;

	for (i = 0; i < info->nr_legs; i++)
		json_array_append_new(legs, json_pack("{s:i, s:s, s:I, s:b}", "node",
						      (int)info->legs[i]->node, "where",
						      where(mapping, info->legs[i]->node), "sector",
						      (json_int_t)info->legs[i]->sector, "in_sync",
						      info->legs[i]->in_sync));
	return print_json(json_pack("{s:s, s:I, s:I, s:I, s:b, s:O, s:o}", "volume", info->volume,
				    "sector", (json_int_t)info->sector, "nr_sectors",
				    (json_int_t)info->nr_sectors, "extent",
				    (json_int_t)info->extent, "unwritten", info->unwritten,
				    "data_offset", json_object_get(mapping->volume, "data_offset"),
				    "legs", legs));
}

static int print_sector(const struct dst_map_info *info, void *arg)
{
	const struct mapping *mapping = arg;
	uint64_t offset = json_number(mapping->volume, "data_offset");
	uint32_t i;

	printf("volume %s, sectors %ju to %ju%s:\n", info->volume, (uintmax_t)info->sector,
	       (uintmax_t)info->sector + info->nr_sectors - 1,
	       info->unwritten ? ", which are unwritten and read as zeroes" : "");
	for (i = 0; i < info->nr_legs; i++)
		printf("  node %u (%s), sector %ju of its data, %ju of its disk%s\n",
		       info->legs[i]->node, where(mapping, info->legs[i]->node),
		       (uintmax_t)info->legs[i]->sector,
		       (uintmax_t)(info->legs[i]->sector + (offset >> 9)),
		       info->legs[i]->in_sync ? "" : ", not in sync");
	return 0;
}

int volume_map(struct context *ctx)
{
	struct mapping mapping = { .ctx = ctx };
	uint64_t sector = 0;
	json_t *volumes;
	int status = 0;

	if (ctx->nargs > 1 && !parse_number(ctx->args[1], &sector))
		return usage_error(ctx, "'%s' is not a sector number", ctx->args[1]);
	volumes = running_status(ctx, ctx->args[0]);
	mapping.volume = json_array_get(volumes, 0);
	if (!volumes)
		return refused(ctx);
	if (ctx->nargs < 2)
		status = draw_map(ctx, json_array_get(volumes, 0));
	else if (dst_volume__map(ctx->dst, ctx->args[0], sector,
				 ctx->json ? print_sector_json : print_sector, &mapping))
		status = refused(ctx);
	json_decref(volumes);
	return status;
}
