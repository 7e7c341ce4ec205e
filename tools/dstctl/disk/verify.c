// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies the blocks of a quiesced disk against its own table, without the module. A quiesce has
 * stored all sums: see C11 in docs/dev/checksums.md. These functions may run in several threads.
 */
#include <stdalign.h>
#include <unistd.h>

#include "disk/slots.h"
#include "format/sums.h"

#define SPAN	(DST_DISK_SUMS * DST_DISK_SUM_BLOCK)	/* the sectors for one sector of sums */

/* The sums for one SPAN, and the page that they are from. */
struct cursor {
	alignas(4096) u32 page[DST_DISK_SUMS_PAGE][DST_DISK_SUMS];
	u32 sums[DST_DISK_SUMS];
	uint64_t page_at;
	uint64_t span;
};

bool has_sums(const struct slots *slots)
{
	const struct dstb_super *super = &slots->image.super;

	return super->sums.salt &&
	       slots->sectors >= dstb_geometry_disk_sectors(&super->geo,
							    super->nodes[super->index].size);
}

static void load_sums(const struct slots *slots, struct cursor *c, uint64_t offset,
		      const struct dstb_sums_owner *owner)
{
	const struct dstb_super *super = &slots->image.super;
	uint64_t at = dstb_geometry_sums_sector(&super->geo, super->nodes[super->index].size,
						offset);
	struct dstb_stamp stamp;

	if (at != c->page_at &&
	    pread(slots->fd, c->page, sizeof(c->page), (off_t)at << 9) != sizeof(c->page))
		memset(c->page, 0, sizeof(c->page));
	c->page_at = at;
	c->span = offset / SPAN;
	memcpy(c->sums, c->page[offset % (1U << dstb_sums_page_shift(&super->geo)) / SPAN],
	       sizeof(c->sums));
	stamp = dstb_sums_decode(c->sums, owner);
	if ((!stamp.era && !stamp.count) || dstb_stamp_before(stamp, super->sums.floor))
		memset(c->sums, 0, sizeof(c->sums));
}

/* The volume had lost such a block before the snapshot, so no other copy has it. */
static bool is_lost_block(const struct slots *slots, uint64_t address)
{
	const struct dstb_map *map = &slots->image.map;
	uint64_t end = UINT64_MAX, i;

	for (i = 0; i < DST_DISK_SUM_BLOCK; i++)
		if (image_is_lost(&slots->image, address + i, &end))
			return true;
	return dstb_map_flags(map, (u32)(address >> map->geo.shift)) & DST_DISK_EXTENT_LOST;
}

/* Sets a flag in @bad for each 4 KiB of @data. A block without a sum is never bad. */
void verify_blocks(const struct slots *slots, uint64_t position, const char *data, size_t len,
		   bool *bad)
{
	struct dstb_sums_owner owner = { .salt = slots->image.super.sums.salt };
	struct cursor c = { .span = UINT64_MAX };
	uint64_t address, offset;
	size_t i;
	u32 sum;

	for (i = 0; i < len / DSTB_SUM_BYTES; i++, position += DST_DISK_SUM_BLOCK) {
		address = slots_address(slots, position, &owner.shard);
		offset = position - slots->image.super.geo.data_offset;
		bad[i] = false;
		if (address == NO_ADDRESS || !has_sums(slots))
			continue;
		owner.address = address - address % SPAN;
		if (offset / SPAN != c.span)
			load_sums(slots, &c, offset, &owner);
		sum = c.sums[offset % SPAN / DST_DISK_SUM_BLOCK];
		bad[i] = sum != DSTB_SUM_UNKNOWN && sum != dstb_sum_of(data + i * DSTB_SUM_BYTES) &&
			 !is_lost_block(slots, address);
	}
}

/*
 * Returns a value for the blocks in @data, by which copies without sums can be compared. The values
 * of several ranges add up, and zeroes count like unwritten space.
 */
uint64_t digest_blocks(const struct slots *slots, uint64_t position, const char *data, size_t len)
{
	uint64_t digest = 0, address, mix;
	uint32_t shard;
	size_t i;

	for (i = 0; i < len; i += DSTB_SUM_BYTES, position += DST_DISK_SUM_BLOCK) {
		address = slots_address(slots, position, &shard);
		if (address == NO_ADDRESS || is_lost_block(slots, address))
			continue;
		mix = (uint64_t)(dstb_sum_of(data + i) ^ DSTB_SUM_OF_ZEROES) *
		      (address * 0x9e3779b97f4a7c15ULL | 1);
		digest += mix ^ mix >> 29;
	}
	return digest;
}
