// SPDX-License-Identifier: GPL-2.0
/*
 * Divides the disks of a pool: LVM's metadata area, the thin pool's metadata, a reserve to enlarge
 * that, and the data.
 */
#include "pool/pool.h"

#define MIN_CHUNK	(64 << 10)
#define MAX_CHUNKS	(64 << 20)	/* of a new pool, so that it can grow fourfold */
#define CHUNK_METADATA	256		/* bytes; four times LVM's default, for snapshots */
#define MIN_METADATA	(8 * MIB)
#define MAX_METADATA	(16128 * MIB)
#define MAX_AREA	(64 * MIB)	/* holds twice 3 KiB for each of 10,000 LVs */
#define AREA_START	(64 << 10)	/* at most; the area begins after the first page */
#define EXTENT		(4 * MIB)

/**
 * metadata_area_for() - choose the size of LVM's metadata area on a new disk
 * @pool:	the pool. Its "disks" include the new one
 *
 * The area lists all LVs, and can't be enlarged later. The smallest area of a group is its limit.
 *
 * Return: the value for LVM's option --metadatasize.
 */
const char *metadata_area_for(const struct pool *pool)
{
	const json_t *disks = json_object_get(pool->config, "disks");
	uint64_t bytes = 0;
	size_t i;

	for (i = 0; word_at(disks, i); i++)
		bytes += device_number(word_at(disks, i), "size") << 9;
	bytes = bytes / 256 / MIB * MIB ?: MIB;
	return textf("%jub", (uintmax_t)(bytes < MAX_AREA ? bytes : MAX_AREA) - AREA_START);
}

/* Returns the first size of the metadata of a thin pool with @size bytes. */
uint64_t metadata_for(uint64_t size, uint64_t chunk)
{
	uint64_t bytes = size / (chunk ?: MIN_CHUNK) * CHUNK_METADATA / EXTENT * EXTENT;

	return bytes < MAX_METADATA - MIN_METADATA ? bytes + MIN_METADATA : MAX_METADATA;
}

/* Returns the bytes to leave free in the group, so that the metadata and its spare can triple. */
uint64_t metadata_reserve_for(uint64_t size, uint64_t chunk)
{
	return 2 * (metadata_for(3 * size, chunk) - metadata_for(size, chunk));
}

/* Returns true if DST has made the volume group. Any other group may have other users. */
bool pool_owns_group(const struct pool *pool)
{
	return has_word(split(json_text(pool->thin, "vg_tags"), ","), OWN_TAG);
}

/*
 * Returns the size to which the metadata can grow. Only a group that DST has made has a reserve for
 * that: see metadata_reserve_for().
 */
uint64_t metadata_limit(const struct pool *pool)
{
	uint64_t now = lvm_number(pool->thin, "lv_metadata_size");
	uint64_t room = lvm_number(pool->thin, "vg_free") / 2 / EXTENT * EXTENT;
	uint64_t size = lvm_number(pool->thin, "lv_size") + pool->unallocated;
	uint64_t more = sub_sat(metadata_for(3 * size, lvm_number(pool->thin, "chunk_size")), now);

	if (!pool_owns_group(pool))
		return now;
	return now + (more < room ? more : room);
}

/* Returns the size that the metadata should get when the pool gets @room more bytes. */
uint64_t grown_metadata(const struct pool *pool, uint64_t room)
{
	uint64_t now = lvm_number(pool->thin, "lv_metadata_size");
	uint64_t bytes = metadata_for(lvm_number(pool->thin, "lv_size") + room,
				      lvm_number(pool->thin, "chunk_size"));

	if (lvm_number(pool->thin, "metadata_percent") >= 50 && bytes < 2 * now)
		bytes = 2 * now < MAX_METADATA ? 2 * now : MAX_METADATA;
	return bytes < now + room / 4 ? bytes : now + room / 4 / MIB * MIB;
}

/* Makes the thin pool in an empty group. LVM adds a spare of the metadata's size. */
int make_thin_pool(struct pool *pool)
{
	uint64_t size = lvm_number(json_array_get(lvm_report(pool, "pv", "vg_free"), 0), "vg_free");
	uintmax_t chunk = MIN_CHUNK, metadata, data;

	while (size / chunk > MAX_CHUNKS && chunk < MAX_CHUNK)
		chunk *= 2;
	metadata = metadata_for(size, chunk);
	data = sub_sat(size, 2 * metadata + metadata_reserve_for(size, chunk));
	if (!data)
		return refuse("%s", pool->error ?: "the disks are too small for a pool");
	return lvm(pool, WORDS("lvcreate", "--thinpool", pool_name(pool), "-L", textf("%jub", data),
			       "--zero", "y", "--discards", "passdown",
			       "--chunksize", textf("%jub", chunk),
			       "--poolmetadatasize", textf("%jub", metadata)));
}
