// SPDX-License-Identifier: GPL-2.0
/*
 * sim: silent damage on a volume with checksums, and its oracle.
 *
 * Among the other faults, only "cold" blocks get damage. They lie before the range of the history,
 * in its busiest region, and are written only between the rounds. So the oracle can excuse a single
 * block, and the history stays as strict as it is without damage. A last round damages the blocks
 * of the load, and has no other fault and no excuse.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "sim.h"

#define COLD_BLOCKS 8
#define CHUNK 65536U /* with parity: the bytes that a shard has of a stripe */
#define RUN 0x636f6c64 /* of the writes to cold blocks */
#define FORGET 15 /* seconds in which a calm volume makes its exports forget a write */
#define CHECK (-1)
#define HOT_ROUND 40 /* damages in the last round */

/* In shared memory, because other processes read the blocks. */
static struct cold {
	unsigned int hurt; /* the disks on which it has had damage */
	bool may_fail; /* at some time, no right copy was surely in service */
	bool may_be_wrong; /* W2 or W4 */
	pid_t failed; /* the reader whose read has failed: a load, or CHECK */
	bool wrong;
} *cold;

static unsigned int version = 1; /* of the cold blocks */
static bool is_written;

/* Sets of disks, since the last repair. */
static struct {
	unsigned int hurt; /* have had damage of a block */
	unsigned int hot; /* in the range of the history */
	unsigned int tables; /* have had damage of their table */
	unsigned int serving; /* are in sync and healthy, as far as the last primary has shown */
	unsigned int shaken; /* may have stale regions: a fault came after the last clean bitmap */
	unsigned int noted; /* their exports may have cold blocks among their recent writes */
	unsigned int ruined;
} set;

static double calm_since; /* from then on, the exports could forget */

u64 cold_bytes(void)
{
	return checksums ? 4 * CHUNK : 0;
}

static u64 cold_offset(unsigned int i)
{
	return i % 4 * CHUNK + i / 4 * BLOCK_BYTES;
}

static void *cold_fill(char *buf, u64 offset, size_t bytes, unsigned int seq)
{
	struct key key = { .run = RUN, .seq = seq };

	for (size_t at = 0; at < bytes; at += SECTOR_SIZE)
		sector_fill(buf + at, &key, (offset + at) >> SECTOR_SHIFT, 0, 1);
	return buf;
}

/* ---- where a block is ---- */

static unsigned int extent_at(u64 offset)
{
	static struct dst_volume_info info; /* of the last primary */
	u64 column;

	if (volume.status.there)
		info = volume.status.info;
	column = info.columns > 1 ? offset / info.chunk % info.columns : 0;
	return map.journal + (unsigned int)(offset / volume_row(&info) * info.columns + column);
}

/* These volumes are so small that the place of a sum does not depend on the size of its disk. */
static struct site site_in(unsigned int e, unsigned int disk, u64 within)
{
	return site_of(disk, &volume.status.info, 0,
		       (map.extents[e].sectors[disk] << SECTOR_SHIFT) + within);
}

/* With parity, this is the shard that the disk has of the block's row. */
static struct site site_at(u64 offset, unsigned int disk)
{
	const struct dst_volume_info *info = &volume.status.info;
	u64 columns = parity.data ?: info->columns, within = offset % volume_row(info);
	u64 chunk = parity.data || columns == 1 ? CHUNK : info->chunk;

	return site_in(extent_at(offset), disk, within / chunk / columns * chunk + within % chunk);
}

static bool knows_map(void)
{
	return volume.status.there && !is_fenced(&volume.status) && !home_is_claimed() &&
	       !map.stale && !volume.unplaced && !oracle_excuse();
}

/* ---- the oracle ---- */

static void watch_disks(void)
{
	const struct status *status = &volume.status;
	unsigned int m;

	if (status->there)
		set.serving = status->in_sync & status->recorded;
	set.serving &= oracle_healthy() & ~oracle_spotted();
	for (m = 0; m < MACHINES; m++)
		if ((int)m != volume.home && (claims[m].runs || claims[m].stands_by) &&
		    (claims[m].runs || !status->there))
			set.serving &= oracle_healthy_for(m);
	if (status->there && !status->info.dirty && status->in_sync == volume_members())
		set.shaken = 0;
	set.shaken |= status->there && !home_is_claimed() ? ~(status->steady & set.serving) : ~0U;
	for (m = 0; m < SHARED; m++)
		if (!disk_is_good(m))
			set.shaken = ~0U;
	set.ruined |= oracle_ruined();
}

static void note_writes(unsigned int disks)
{
	set.noted |= disks;
	calm_since = now();
}

/* C18. A resync, a move and a repair write cold blocks, and a new export has everything noted. */
static void watch_exports(void)
{
	static unsigned int changes;

	if (volume.status.there)
		set.noted |= ~volume.status.in_sync;
	if (changes != map.changes || volume.status.info.moving || volume.by_hand)
		note_writes(~0U);
	changes = map.changes;
	if (set.serving != volume_copies() || !volume.status.there || home_is_claimed() ||
	    volume.status.info.resync_paused || volume.status.info.unverified)
		calm_since = now();
	if (now() > calm_since + FORGET)
		set.noted = 0;
}

void damage_note_restart(unsigned int m)
{
	set.shaken = ~0U;
	note_writes(disks_of(m));
}

static void watch_block(unsigned int i)
{
	unsigned int e = extent_at(cold_offset(i)), hurt = cold[i].hurt, other;
	bool bare;

	for (other = i / 4 * 4; parity.data && other < i / 4 * 4 + 4; other++)
		hurt |= cold[other].hurt;
	if (!hurt)
		return;
	bare = !map_extent_has(e, set.serving & ~hurt, 1);
	if (bare && !cold[i].may_fail)
		say("    cold block %u may have no right copy in service", i);
	cold[i].may_fail |= bare;
	if (cold[i].may_be_wrong)
		return;
	/* Only its own holder has the sum of a shard. */
	if (parity.data ? hurt & set.tables :
			  set.tables && !map_extent_has(e, set.serving & ~set.tables, 1))
		say("    cold block %u may have no sum: W4", i);
	else if (bare && hurt & set.shaken & set.noted)
		say("    the damage of cold block %u may count as a write: W2", i);
	else
		return;
	cold[i].may_be_wrong = true;
}

static bool has_no_excuse(void)
{
	return !oracle_excuse() && !oracle_may_lose_sectors() && !oracle_had_bare_failure();
}

static int see_range(const struct dst_range_info *info, void *arg)
{
	u64 at = info->sector << SECTOR_SHIFT, end = at + (info->nr_sectors << SECTOR_SHIFT);
	unsigned int i;

	(void)arg;
	for (; at < end && info->kind == DST_RANGE_KIND_LOST; at += SECTOR_SIZE) {
		for (i = 0; i < COLD_BLOCKS; i++)
			if (cold[i].may_fail && at - cold_offset(i) < BLOCK_BYTES)
				break;
		if (i == COLD_BLOCKS)
			finding("sector %llu is listed as lost, and nothing explains that",
				at >> SECTOR_SHIFT);
	}
	return 0;
}

void damage_watch(void)
{
	unsigned int damaged, i;

	if (!is_written)
		return;
	watch_disks();
	watch_exports();
	damaged = oracle_excuse() ? ~0U : set.hurt | set.tables | set.ruined;
	for (i = 0; i < COLD_BLOCKS; i++) {
		watch_block(i);
		if (cold[i].wrong && !cold[i].may_be_wrong && !oracle_excuse())
			finding("cold block %u was read with wrong data", i);
		cold[i].wrong = false;
		/* A new holder lacks a lost block, and another holder may restore it. */
		if (cold[i].may_fail || cold[i].may_be_wrong || oracle_may_lose_sectors())
			damaged = ~0U;
	}
	if (!volume.status.there)
		return;
	repairs_watch(volume.status.repaired, volume.status.complete, damaged);
	if (volume.status.info.lost && has_no_excuse())
		dst_range__for_each(machines[volume.home].dst, VOLUME, see_range, NULL);
}

bool cold_was_refused(pid_t reader)
{
	bool refused = false;

	for (unsigned int i = 0; i < COLD_BLOCKS && is_written; i++) {
		if (cold[i].failed != reader || cold[i].may_fail)
			continue;
		say("    a read of cold block %u has failed", i);
		refused = true;
	}
	return refused;
}

bool damage_is_left(void)
{
	return set.hurt | set.tables;
}

unsigned int damage_hot_disks(void)
{
	return set.hot;
}

bool damage_may_hinder(void)
{
	for (unsigned int i = 0; i < COLD_BLOCKS && is_written; i++)
		if (cold[i].may_fail)
			return true;
	return false;
}

/* ---- reads and writes. Each runs in a process of its own ---- */

/* Reads a whole block, or only its sector @first. */
static void read_block(int fd, unsigned int i, unsigned int first, pid_t reader)
{
	u64 offset = cold_offset(i) + first * SECTOR_SIZE;
	size_t bytes = first ? SECTOR_SIZE : BLOCK_BYTES;
	char right[BLOCK_BYTES];
	static void *buf;

	buf = buf ?: device_buffer(BLOCK_BYTES);
	if (pread(fd, buf, bytes, (off_t)offset) != (ssize_t)bytes)
		cold[i].failed = reader;
	else if (memcmp(buf, cold_fill(right, offset, bytes, version), bytes))
		cold[i].wrong = true;
}

void *cold_read_at_random(void *unused)
{
	u64 random = random_start(opt.seed, 101);
	int fd = device_open(opt.device, O_RDONLY);
	unsigned int i, first;

	while (is_written) {
		sleep_until(now() + (double)(random_next(&random) % 4000) / 1000);
		i = random_next(&random) % COLD_BLOCKS;
		first = random_next(&random) % 2 ? random_next(&random) % 8 : 0;
		read_block(fd, i, first, getpid());
	}
	return unused;
}

static int read_blocks(void)
{
	int fd = device_open(volume_device(&volume.status), O_RDONLY);

	for (unsigned int i = 0; i < COLD_BLOCKS; i++) {
		cold[i].failed = 0;
		read_block(fd, i, 0, CHECK);
	}
	return 0;
}

static int write_blocks(void)
{
	int fd = device_open(volume_device(&volume.status), O_RDWR | O_DSYNC);
	size_t bytes = cold_bytes();

	return pwrite(fd, cold_fill(device_buffer(bytes), 0, bytes, version), bytes, 0) !=
	       (ssize_t)bytes;
}

/* Afterwards the bitmap is clean, so their sums are durable, and W1 can't apply. */
void cold_write(void)
{
	if (!checksums)
		return;
	cold = cold ?: mmap(NULL, COLD_BLOCKS * sizeof(*cold), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (cold == MAP_FAILED)
		fail("no memory for the cold blocks");
	version++;
	volume.idle++;
	if (run_beside(write_blocks))
		finding("the cold blocks can't be written");
	wait_until_in_sync();
	volume.idle--;
	note_writes(~0U);
	is_written = true;
}

/* ---- the checks ---- */

void cold_check(void)
{
	if (!is_written)
		return;
	run_beside(read_blocks);
	damage_watch();
	if (cold_was_refused(CHECK) && has_no_excuse())
		finding("a block is refused, although a copy in service is right");
}

/* Returns true if a holder has the right data of a cold block. */
static bool is_kept(unsigned int i)
{
	unsigned int holders = map.extents[extent_at(cold_offset(i))].holders, disk;
	char right[BLOCK_BYTES], buf[BLOCK_BYTES];

	cold_fill(right, cold_offset(i), BLOCK_BYTES, version);
	for (disk = 0; disk < SHARED; disk++)
		if (holders & BIT(disk) &&
		    !disk_peek(disk, site_at(cold_offset(i), disk).block, buf, BLOCK_BYTES) &&
		    !memcmp(buf, right, BLOCK_BYTES))
			return true;
	return false;
}

/* Returns true if damage may have gone beyond the redundancy of a cold block. */
static bool is_doubtful(void)
{
	bool doubt = !has_no_excuse();
	unsigned int i;

	for (i = 0; is_written && i < COLD_BLOCKS; i++)
		doubt |= cold[i].may_fail || cold[i].may_be_wrong;
	return is_written && doubt;
}

static int accept_data(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	struct dst_volume_scrub_opts opts = { .sz = sizeof(opts), .accept = true };

	(void)a;
	(void)b;
	return dst_volume__scrub(dst, VOLUME, &opts);
}

void cold_restore(void)
{
	if (!is_doubtful())
		return;
	say("the cold blocks are restored from a backup");
	cold_write();
	/* Only a person ends the warning about copies that differed without a sum. */
	if (volume.status.info.maybe_wrong)
		operator_did((unsigned int)volume.home, "volume scrub", accept_data, 0, 0);
}

void cold_mend(void)
{
	unsigned int i;

	/* Without a doubt, a later scrub must find the damage, and no read helps it. */
	if (!is_doubtful())
		return;
	scrub_all();
	run_beside(read_blocks);
	for (i = 0; i < COLD_BLOCKS; i++)
		if (cold[i].failed && !cold[i].may_be_wrong && has_no_excuse() && is_kept(i))
			finding("cold block %u is refused after a scrub, and a holder has it", i);
	cold_check();
	cold_restore();
}

int tables_compare(void)
{
	char *buf = device_buffer(SLOT);
	unsigned int wrong = 0, disk, e;
	struct site site;
	size_t at;

	for (e = map.journal; e < map.nr; e++) {
		for (disk = 0; disk < SHARED && !map.extents[e].unwritten; disk++) {
			if (!(map.extents[e].holders & BIT(disk)))
				continue;
			extent_read(&map.extents[e], disk, buf);
			for (at = 0; at < SLOT; at += BLOCK_BYTES) {
				site = site_in(e, disk, at);
				if (!site_has_sum(&site, buf + at) && wrong++ < 4)
					printf("extent %u, sector %zu: disk %u lacks its sum\n", e,
					       at >> SECTOR_SHIFT, disk);
			}
		}
	}
	printf("%u blocks lack their sum\n", wrong);
	return !!wrong;
}

void damage_repaired(void)
{
	cold_check();
	if (is_written)
		memset(cold, 0, COLD_BLOCKS * sizeof(*cold));
	if (set.hurt || set.ruined || oracle_has_spots())
		note_writes(~0U);
	set.hurt = 0;
	set.hot = 0;
	set.tables = 0;
	set.ruined = 0;
}

/* ---- the events ---- */

/* Half of the damage hits the first cold block, so that it meets other damage. */
bool block_is_damaged(struct event *e)
{
	u64 random = random_start(e->a, e->b);
	unsigned int i = e->c % 2 ? e->c / 2 % COLD_BLOCKS : 0, disks;
	bool in_table = !(random_next(&random) % 3);
	char older[BLOCK_BYTES];
	struct site site;
	const char *what;

	if (!knows_map())
		return false;
	disks = map.extents[extent_at(cold_offset(i))].holders & ~oracle_ruined();
	if (!disks)
		return false;
	site = site_at(cold_offset(i), draw_disk(&random, disks));
	cold_fill(older, cold_offset(i), BLOCK_BYTES, version - 1);
	what = in_table ? site_damage_table(&site, &random) :
			  site_damage_block(&site, &random, older);
	if (!what)
		return false;
	say("%u: cold block %u has %s on disk %u", e->id, i, what, site.disk);
	if (in_table) {
		set.tables |= BIT(site.disk);
	} else {
		/* DST may just have repaired it. */
		if (cold[i].hurt & BIT(site.disk))
			note_writes(BIT(site.disk));
		set.hurt |= BIT(site.disk);
		cold[i].hurt |= BIT(site.disk);
	}
	if (random_next(&random) % 2)
		sums_evict();
	return true;
}

/* Returns a block of the load that is safe without that disk, or 0. Most are in its busy part. */
static u64 draw_hot_block(u64 *random, unsigned int disk)
{
	u64 range = (volume_used() - cold_bytes()) / (random_next(random) % 4 ? 16 : 1);
	u64 offset = cold_bytes() + random_next(random) % (range / BLOCK_BYTES) * BLOCK_BYTES;
	unsigned int e = extent_at(offset), near = 0, other;

	for (other = 0; other < SHARED; other++)
		near |= links[volume.home][machine_of(other)].distance_ms ? 0 : BIT(other);
	return knows_map() && !volume.status.info.moving && map.extents[e].holders & BIT(disk) &&
	       map_extent_has(e, set.serving & near & ~BIT(disk), 1) ? offset : 0;
}

enum harm { TO_BLOCKS, TO_ALL, OLD_TABLES, NR_HARMS };

static void damage_hot_block(u64 *random, u64 offset, unsigned int disk, enum harm harm)
{
	struct site site = site_at(offset, disk);
	char older[BLOCK_BYTES], table[SECTOR_SIZE];
	bool lost = disk_peek(disk, site.block, older, sizeof(older)) |
		    disk_peek(disk, site.table, table, sizeof(table));
	const char *what;

	pass_time((double)(random_next(random) % (harm == OLD_TABLES ? 6000 : 600)) / 1000);
	if (lost)
		return;
	if (harm == OLD_TABLES)
		what = disk_poke(disk, site.table, table, sizeof(table)) ? NULL : "an old table";
	else if (harm == TO_ALL && random_next(random) % 2)
		what = site_damage_table(&site, random);
	else
		what = site_damage_block(&site, random, older);
	if (what)
		say("    sector %llu has %s", offset >> SECTOR_SHIFT, what);
	if (!(random_next(random) % 8))
		sums_evict();
}

/*
 * A lost write together with an old table would be W3, so a disk gets only one of them. With
 * parity, no other disk has the sum of a shard, so a damaged table is W4. The policy "random" may
 * drop the good copy at any time.
 */
bool damage_under_load(u64 seed, unsigned int round)
{
	u64 random = random_start(seed, 2000 + round), offset;
	unsigned int disk = draw_disk(&random, volume_copies()), n;
	enum harm harm = parity.data ? TO_BLOCKS : random_next(&random) % NR_HARMS;

	if (!checksums || !strcmp(volume.status.policy, "random"))
		return false;
	say("%u: disk %u gets damage under the load", round * 100, disk);
	set.hurt |= BIT(disk);
	set.hot |= BIT(disk);
	volume.hurries = true;
	for (n = harm == OLD_TABLES ? HOT_ROUND / 8 : HOT_ROUND; n; n--) {
		offset = draw_hot_block(&random, disk);
		if (offset)
			damage_hot_block(&random, offset, disk, harm);
	}
	pass_time(2);
	volume.hurries = false;
	return true;
}
