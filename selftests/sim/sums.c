// SPDX-License-Identifier: GPL-2.0
/*
 * sim: blocks and their sums on the disks, behind the back of DST. This shares no code with the
 * kernel. docs/dev/checksums.md describes the table.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dst_disk.h"
#include "sim.h"

#define SUM_BITS 31
#define SUM_MASK 0x7fffffffU
#define PAGE_BYTES (4ULL << 20) /* have their sums in one page, unless a slot is smaller */

bool checksums;

void checksums_draw(u64 seed)
{
	u64 random = random_start(seed, 1008);

	checksums = random_next(&random) % 6;
	if (!checksums)
		say("checksums are off");
}

/* Returns 0 or an errno. */
static int transfer(unsigned int disk, u64 sector, void *buf, size_t bytes, bool write)
{
	off_t at = (off_t)sector << SECTOR_SHIFT;
	char path[64];
	int fd, err;

	snprintf(path, sizeof(path), "/sys/kernel/debug/simdisk/%u/contents", disk);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		fail("%s: %s", path, strerror(errno));
	errno = ENXIO;
	err = (write ? pwrite(fd, buf, bytes, at) : pread(fd, buf, bytes, at)) == (ssize_t)bytes ?
	      0 : errno;
	close(fd);
	if (err && err != EIO && err != ENODATA && err != ENOSPC)
		fail("sector %llu of disk %u: %s", sector, disk, strerror(err));
	return err;
}

int disk_peek(unsigned int disk, u64 sector, void *buf, size_t bytes)
{
	return transfer(disk, sector, buf, bytes, false);
}

int disk_poke(unsigned int disk, u64 sector, void *buf, size_t bytes)
{
	return transfer(disk, sector, buf, bytes, true);
}

struct site site_of(unsigned int disk, const struct dst_volume_info *info, u64 node_bytes, u64 at)
{
	u64 covered = info->extent_size < PAGE_BYTES ? info->extent_size : PAGE_BYTES;
	u64 page = at / covered, block = at % covered / BLOCK_BYTES;
	u64 data = info->data_offset >> SECTOR_SHIFT, lower = data_start() - DATA_START, table;
	u64 early = data == DST_DISK_META_SECTORS ? DST_DISK_EARLY_SUMS : 0;
	u64 slots = node_bytes / info->extent_size * info->extent_size >> SECTOR_SHIFT;

	table = page < early ? DST_DISK_BITMAP_SECTOR + (page + 1) * DST_DISK_SUMS_PAGE :
			       data + slots + (page - early) * DST_DISK_SUMS_PAGE;
	return (struct site){
		.disk = disk,
		.block = lower + data + (at >> SECTOR_SHIFT),
		.table = lower + table + block / DST_DISK_SUMS,
		.index = block % DST_DISK_SUMS,
	};
}

static u32 sum_of(const u32 *block)
{
	unsigned int words = SECTOR_SIZE / sizeof(*block), i;
	u32 ends = 0;

	for (i = 1; i <= DST_DISK_SUM_BLOCK; i++)
		ends = ends * DST_DISK_SUM_FACTOR + block[i * words - 1];
	return (crc32c(block, BLOCK_BYTES) + ends) & SUM_MASK ?: 1;
}

bool site_has_sum(const struct site *site, const void *block)
{
	unsigned int first = (site->index - DST_DISK_SUM_WORDS) * SUM_BITS, bit;
	struct dst_disk_sums table;
	u32 sum = 0;

	if (disk_peek(site->disk, site->table, &table, sizeof(table)))
		return false;
	if (site->index < DST_DISK_SUM_WORDS)
		sum = table.words[site->index] & SUM_MASK;
	else
		for (bit = 0; bit < SUM_BITS; bit++)
			sum |= table.words[first + bit] >> SUM_BITS << bit;
	return sum == sum_of(block);
}

const char *site_damage_block(const struct site *site, u64 *random, const void *older)
{
	u8 good[BLOCK_BYTES], bad[BLOCK_BYTES];
	const char *what = NULL;

	if (disk_peek(site->disk, site->block, good, BLOCK_BYTES))
		return NULL;
	memcpy(bad, good, BLOCK_BYTES);
	switch (random_next(random) % 4) {
	case 0:
		what = "a hole";
		memset(bad, 0, BLOCK_BYTES);
		break;
	case 1:
		what = "a lost write";
		memcpy(bad, older ?: good, BLOCK_BYTES);
		break;
	case 2:
		what = "a misdirected write";
		sector_fill(bad + random_next(random) % 8 * SECTOR_SIZE, &(struct key){ .run = 1 },
			    -1ULL, -1ULL, 1);
	}
	if (!memcmp(bad, good, BLOCK_BYTES)) {
		what = "a changed byte";
		bad[random_next(random) % BLOCK_BYTES] += 1 + random_next(random) % 255;
	}
	return disk_poke(site->disk, site->block, bad, BLOCK_BYTES) ? NULL : what;
}

const char *site_damage_table(const struct site *site, u64 *random)
{
	struct dst_disk_sums table = { 0 };
	unsigned int kind = random_next(random) % 4;

	if (!kind) {
		disk_command(site->disk, "bad %llu 1", site->table);
		return "an unreadable sum";
	}
	if (kind > 1 && !disk_peek(site->disk, site->table, &table, sizeof(table))) {
		if (site->index < DST_DISK_SUM_WORDS)
			table.words[site->index]++;
		else
			table.words[(site->index - DST_DISK_SUM_WORDS) * SUM_BITS] ^= ~SUM_MASK;
	}
	if (disk_poke(site->disk, site->table, &table, sizeof(table)))
		return NULL;
	return kind > 1 ? "a changed sum" : "a hole in its table";
}

void sums_evict(void)
{
	if (put("/proc/sys/vm/drop_caches", "2"))
		fail("the kernel does not run its shrinkers");
}

void repairs_watch(const u64 *repaired, unsigned int disks, unsigned int damaged)
{
	static u64 before[32];

	for (; disks; disks &= disks - 1) {
		unsigned int disk = (unsigned int)__builtin_ctz(disks);

		if (repaired[disk] > before[disk] && !(damaged & BIT(disk)))
			finding("DST counts %llu repaired bytes on disk %u, which has no damage",
				repaired[disk] - before[disk], disk);
		before[disk] = repaired[disk];
	}
}
