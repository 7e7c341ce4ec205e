// SPDX-License-Identifier: GPL-2.0
/*
 * Samples the extent map of a running volume, for the picture of "dstctl map".
 */
#include <errno.h>

#include "cmd/cmd.h"
#include "map/map.h"

static int add_sample(const struct dst_map_info *info, void *samples)
{
	json_t *nodes = json_array(), *sample;
	uint32_t i;

	for (i = 0; i < info->nr_legs; i++)
		json_array_append_new(nodes, number_json(info->legs[i]->node));
	sample = json_pack("{s:o, s:b, s:o}", "extent", number_json(info->extent), "unwritten",
			   info->unwritten, "nodes", nodes);
	return json_array_append_new(samples, sample) ? -ENOMEM : 0;
}

/*
 * Looks up all extents of a volume, or @most of them. Returns an array of objects with "extent",
 * "unwritten" and "nodes", or NULL after an error.
 */
json_t *sample_extents(const struct context *ctx, const json_t *volume, uint64_t most)
{
	struct dstb_geometry geo = { .columns = (u16)json_number(volume, "columns"),
				     .chunk = (u32)json_number(volume, "chunk") >> 9 };
	uint64_t nr = count_extents(volume), i, first, span, sector;
	json_t *samples = json_array();

	most = nr < most ? nr : most;
	for (i = 0; i < most; i++) {
		first = i * nr / most;
		span = (i + 1) * nr / most - first;
		/* Equal steps could hit the same nodes of a regular layout each time. */
		first += (i * 0x9e3779b97f4a7c15 >> 40) % span;
		geo.shift = (u8)__builtin_ctzll(json_number(volume, "extent_size") >> 9);
		sector = dstb_sector_of(&geo, dstb_extent_sectors(&geo, first)) *
			 holders_needed(volume);
		if (sector < json_number(volume, "size") >> 9 &&
		    dst_volume__map(ctx->dst, json_text(volume, "name"), sector, add_sample,
				    samples)) {
			json_decref(samples);
			return NULL;
		}
	}
	return samples;
}
