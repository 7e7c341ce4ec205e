// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl map: shows where one sector is, or draws where all data of a volume is.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/cmd.h"

#define MAX_PARTS	40	/* characters of the picture of a node */
#define MAX_SAMPLES	2560

/* ---- lost extents and bad sectors ---- */

static void set_number(json_t *object, const char *key, uint64_t value)
{
	json_object_set_new(object, key, number_json(value));
}

/* Returns true if the range of an earlier extent now also has these @count runs. */
static bool extend_range(json_t *range, const struct dst_map_info *info, uint64_t count)
{
	uint64_t first = json_number(range, "sector"), nr = json_number(range, "nr_sectors");
	uint64_t stride = json_number(range, "stride"), before = json_number(range, "count");

	if (!stride && first + nr == info->sector)
		set_number(range, "nr_sectors", nr + info->nr_sectors);
	else if (stride && first + before * stride == info->sector && nr == info->nr_sectors)
		set_number(range, "count", before + count);
	else
		return false;
	return true;
}

/* An extent of a striped volume has "count" runs, one every "stride" sectors. */
static int add_runs(const struct dst_map_info *info, json_t *volume)
{
	uint64_t columns = json_number(volume, "columns");
	uint64_t chunk = json_number(volume, "chunk") >> 9;
	uint64_t extent = json_number(volume, "extent_size") >> 9, stride = 0, count = 1, room;
	json_t *ranges = json_object_get(volume, "lost_ranges"), *range;
	size_t i = json_array_size(ranges), least = i > columns ? i - columns : 0;

	if (columns > 1 && chunk <= extent) {
		stride = columns * chunk;
		room = ((json_number(volume, "size") >> 9) - info->sector + stride - 1) / stride;
		count = extent / chunk < room ? extent / chunk : room;
	}
	while (i-- > least)
		if (extend_range(json_array_get(ranges, i), info, count))
			return 0;
	range = json_pack("{s:o, s:o, s:o, s:o}", "sector", number_json(info->sector), "nr_sectors",
			  number_json(info->nr_sectors), "count", number_json(count), "stride",
			  number_json(stride));
	return json_array_append_new(ranges, range) ? -ENOMEM : 0;
}

/* With parity, the run in one slot is only a chunk. But all chunks of the extent are lost. */
static int add_lost(const struct dst_map_info *info, void *volume)
{
	struct dst_map_info run = { .sector = info->sector };
	uint64_t end = MIN((info->sector << 9) + extent_data(volume), json_number(volume, "size"));
	int err = 0;

	if (!has_parity(volume))
		return add_runs(info, volume);
	for (end >>= 9; !err && run.sector < end; run.sector += run.nr_sectors) {
		run.nr_sectors = (uint32_t)MIN(end - run.sector, UINT32_MAX);
		err = add_runs(&run, volume);
	}
	return err;
}

/* The module lists a volume with parity block by block. */
static int add_bad_range(const struct dst_range_info *info, void *ranges)
{
	json_t *last = json_array_get(ranges, json_array_size(ranges) - 1);
	const char *kind = dst_range_kind__name(info->kind);
	uint64_t nr = json_number(last, "nr_sectors");

	if (json_is(last, "kind", kind) && json_number(last, "sector") + nr == info->sector) {
		set_number(last, "nr_sectors", nr + info->nr_sectors);
		return 0;
	}
	last = json_pack("{s:s, s:o, s:o}", "kind", kind, "sector", number_json(info->sector),
			 "nr_sectors", number_json(info->nr_sectors));
	return json_array_append_new(ranges, last) ? -ENOMEM : 0;
}

static void print_ranges(const json_t *ranges)
{
	const json_t *range;
	uint64_t first;
	size_t i;

	for (i = 0; (range = json_array_get(ranges, i)); i++) {
		first = json_number(range, "sector");
		printf("%-8s sectors %ju to %ju",
		       *json_text(range, "kind") ? json_text(range, "kind") : "lost",
		       (uintmax_t)first, (uintmax_t)(first + json_number(range, "nr_sectors") - 1));
		if (json_number(range, "count") > 1)
			printf(", and again every %ju sectors, %ju times in all",
			       (uintmax_t)json_number(range, "stride"),
			       (uintmax_t)json_number(range, "count"));
		putchar('\n');
	}
}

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
	uint64_t first = json_number(volume, "journal_extents");
	char picture[MAX_PARTS + 1] = "", *part, mark;
	const json_t *sample;
	size_t i;

	memset(picture, ' ', parts);
	for (i = 0; (sample = json_array_get(samples, i)); i++) {
		part = picture + (json_number(sample, "extent") - first) / columns * parts / rows;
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
	if (json_flag(node, "contiguous"))
		printf(", contiguous from offset %s",
		       size_text(json_number(volume, "data_offset"), text[1]));
	putchar('\n');
}

static void print_parity(const json_t *volume)
{
	uint64_t journal = node_share(volume, 0) * json_number(volume, "copies");
	char text[64], size[32];

	printf("Its shards take %s. Its journal takes %s\n", space_text(volume, text),
	       size_text(journal, size));
	printf("It is %s: %s\n", json_text(volume, "health"), json_text(volume, "summary"));
}

static void print_picture(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t size = json_number(volume, "size"), nr = count_extents(volume);
	char text[2][32];
	size_t i;

	printf("%s  %s  %s: %s, %ju extents of %s\n", json_text(volume, "name"),
	       size_text(size, text[0]), kind_of(volume), json_text(volume, "layout"),
	       (uintmax_t)nr, size_text(extent_data(volume), text[1]));
	for (i = 0; (node = json_array_get(nodes, i)) && !json_flag(node, "witness"); i++)
		print_node(volume, node);
	printf("written  %s  %3u %% of %s\n", json_text(volume, "picture"),
	       percent(json_number(volume, "written"), size), text[0]);
	printf("The volume runs from left to right. # all of a part, + some, . none%s\n",
	       nr > MAX_SAMPLES ? " (sampled)" : "");
	if (has_parity(volume))
		print_parity(volume);
	print_ranges(json_object_get(volume, "lost_ranges"));
	print_ranges(json_object_get(volume, "bad_ranges"));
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
	json_object_set_new(volume, "lost_ranges", json_array());
	json_object_set_new(volume, "bad_ranges", json_array());
	if (dst_lost_extent__for_each(ctx->dst, ctx->args[0], add_lost, volume) ||
	    dst_range__for_each(ctx->dst, ctx->args[0], add_bad_range,
				json_object_get(volume, "bad_ranges")))
		return refused(ctx);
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
	return json_text(json_node(mapping->volume, node), "where");
}

static int print_sector_json(const struct dst_map_info *info, void *arg)
{
	const struct mapping *mapping = arg;
	json_t *legs = json_array();
	uint32_t i;

	for (i = 0; i < info->nr_legs; i++)
		json_array_append_new(legs, json_pack("{s:i, s:s, s:I, s:b, s:i}", "node",
						      (int)info->legs[i]->node, "where",
						      where(mapping, info->legs[i]->node), "sector",
						      (json_int_t)info->legs[i]->sector, "in_sync",
						      info->legs[i]->in_sync, "shard",
						      (int)info->legs[i]->shard));
	return print_json(json_pack("{s:s, s:I, s:I, s:I, s:b, s:b, s:i, s:O, s:o}", "volume",
				    info->volume, "sector", (json_int_t)info->sector, "nr_sectors",
				    (json_int_t)info->nr_sectors, "extent",
				    (json_int_t)info->extent, "unwritten", info->unwritten,
				    "lost", info->lost, "shard", (int)info->shard,
				    "data_offset", json_object_get(mapping->volume, "data_offset"),
				    "legs", legs));
}

static int print_sector(const struct dst_map_info *info, void *arg)
{
	const struct mapping *mapping = arg;
	uint64_t offset = json_number(mapping->volume, "data_offset");
	char name[32];
	uint32_t i;

	printf("volume %s, sectors %ju to %ju%s:\n", info->volume, (uintmax_t)info->sector,
	       (uintmax_t)info->sector + info->nr_sectors - 1,
	       info->lost ? ", which are lost" :
	       info->unwritten ? ", which are unwritten and read as zeroes" : "");
	for (i = 0; i < info->nr_legs; i++) {
		printf("  node %u (%s), sector %ju of its data, %ju of its disk%s",
		       info->legs[i]->node, where(mapping, info->legs[i]->node),
		       (uintmax_t)info->legs[i]->sector,
		       (uintmax_t)(info->legs[i]->sector + (offset >> 9)),
		       info->legs[i]->in_sync ? "" : ", not in sync");
		if (has_parity(mapping->volume))
			printf(": shard %s%s",
			       shard_name(mapping->volume, info->legs[i]->shard, name),
			       info->legs[i]->shard == info->shard ? ", which has them" : "");
		putchar('\n');
	}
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
