// SPDX-License-Identifier: GPL-2.0
/*
 * The numbers and words in which a volume with parity differs from one with copies. All functions
 * take a volume from volume_json(), or the report of "policy test".
 */
#include <stdio.h>

#include "show/show.h"

bool has_parity(const json_t *volume)
{
	return json_number(volume, "data_shards");
}

/* Returns how many holders it takes to have the data of an extent. */
uint64_t holders_needed(const json_t *volume)
{
	return json_number(volume, "data_shards") ?: 1;
}

/* Returns the "least_copies" of a volume that lacks nothing. */
uint64_t full_copies(const json_t *volume)
{
	return json_number(volume, "copies") + 1 - holders_needed(volume);
}

/* Returns how many holders of an extent may share a machine or a zone. */
uint64_t most_together(const json_t *volume)
{
	return has_parity(volume) ? full_copies(volume) - 1 : 1;
}

/* Returns the bytes of the volume in one extent. */
uint64_t extent_data(const json_t *volume)
{
	return json_number(volume, "extent_size") * holders_needed(volume);
}

/* Returns the bytes that a node needs to hold each extent of @size bytes of the volume. */
uint64_t node_share(const json_t *volume, uint64_t size)
{
	return (size + holders_needed(volume) - 1) / holders_needed(volume) +
	       json_number(volume, "journal_extents") * json_number(volume, "extent_size");
}

const char *holders_word(const json_t *volume)
{
	return has_parity(volume) ? "shards" : "copies";
}

/* "2 copies", or "4+2 shards". */
const char *redundancy_text(const json_t *volume, char buf[static 64])
{
	uintmax_t copies = json_number(volume, "copies"), data = holders_needed(volume);

	if (has_parity(volume))
		sprintf(buf, "%ju+%ju shards", data, copies - data);
	else
		sprintf(buf, "%ju %s", copies, copies > 1 ? "copies" : "copy");
	return buf;
}

/* Says what the shards cost, beside copies that survive as many disks. */
const char *space_text(const json_t *volume, char buf[static 64])
{
	snprintf(buf, 64, "%.3g times the data, in place of %u copies",
		 (double)json_number(volume, "copies") / (double)holders_needed(volume),
		 (unsigned int)full_copies(volume));
	return buf;
}

/* "D0" and so on for the data, then "P" and "Q". */
const char *shard_name(const json_t *volume, uint32_t shard, char buf[static 32])
{
	if (shard >= holders_needed(volume))
		return shard == holders_needed(volume) ? "P" : "Q";
	sprintf(buf, "D%u", shard);
	return buf;
}
