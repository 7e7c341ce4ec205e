// SPDX-License-Identifier: GPL-2.0
/*
 * sim: scenarios with parity. They have the events and the oracle of those with moves. This file
 * adds their shapes, the crash that opens a write hole, and a check of the parity on the disks.
 */
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define JOURNAL 4 /* extents */
#define TAKEOVER 25 /* seconds for which a second crash waits for the next primary */

struct parity parity;

/* Odd seeds have late work, so the shape depends on the next bit. */
void parity_init(u64 seed)
{
	if (seed / PARITY_SEEDS % 4 != 1)
		return;
	parity.spare = seed & 2 ? 2 : 1;
	parity.data = 2 * parity.spare;
}

void parity_draw(u64 seed)
{
	u64 random = random_start(seed, 1007);
	unsigned int shards = parity.data + parity.spare, extents = parity.data == 2 ? 3 : 2, i;

	volume.moves = true;
	volume.nr_disks = shards + (unsigned int)(random_next(&random) % 3);
	for (i = 0; i < volume.nr_disks; i++)
		volume.disks[i] = i;
	volume.home %= (int)volume.nr_disks;
	volume.witness = !(random_next(&random) % 8);
	volume.policy = random_next(&random) % 6 ? "spread" : "random";
	volume.min_copies = random_next(&random) % 8 ? 1 : 2;
	volume.heal = 5U << random_next(&random) % 4;
	volume.zones = shards <= MACHINES && random_next(&random) % 2;
	volume.size = extents * parity.data;
	volume.mebibytes = JOURNAL + extents;
	for (i = 0; i < WITNESS; i++)
		volume.extra[i] = (unsigned int)(random_next(&random) % 4);
	if (random_next(&random) % 4)
		volume.connections = 1;
	say("parity %u+%u: %u extents, heal %u s%s", parity.data, parity.spare, extents,
	    volume.heal, volume.zones ? ", a zone for each machine" : "");
}

void parity_warm_up(void)
{
	double limit = now() + 30;

	do {
		pass_time(1);
	} while (!oracle_is_perfect() && now() < limit);
}

/* ---- the crash ---- */

static void sleep_up_to(u64 *random, unsigned int ms)
{
	sleep_until(now() + (double)(random_next(random) % (ms * 1000)) / 1e6);
}

static void block(unsigned int from, unsigned int to, unsigned int change)
{
	if (from == to)
		return;
	links[from][to].cut += change;
	link_update(from, to);
}

/*
 * A link takes no time, so all legs of a write would arrive or none. Here the links of machine @m
 * end one after the other, as if its last packets were still in their queues.
 */
static void fall(unsigned int m, u64 *random)
{
	unsigned int first = (unsigned int)(random_next(random) % MACHINES), i;

	for (i = 0; i < MACHINES; i++) {
		sleep_up_to(random, 20);
		block(m, (first + i) % MACHINES, 1);
	}
	cut_power(m);
	for (i = 0; i < MACHINES; i++)
		block(m, i, -1U);
}

static void blank(unsigned int disks)
{
	for (; disks; disks &= disks - 1) {
		oracle_ruin((unsigned int)__builtin_ctz(disks));
		disk_command((unsigned int)__builtin_ctz(disks), "blank");
	}
}

/*
 * All machines lose power at once, so each disk tears its writes. Blank disks replace the @dead
 * ones. All machines but @m boot again.
 */
static void black_out(unsigned int m, unsigned int dead)
{
	unsigned int was_on = 0, i;

	for (i = 0; i < MACHINES * MACHINES; i++)
		block(i / MACHINES, i % MACHINES, 1);
	for (i = 0; i < DISKS; i++)
		disk_command(i, "cut 1");
	volume.errors = true;
	for (i = 0; i < MACHINES; i++)
		load_dies(i);
	cut_power(m);
	for (i = 0; i < MACHINES; i++)
		was_on |= cut_power(i) ? BIT(i) : 0;
	blank(dead);
	for (i = 0; i < MACHINES * MACHINES; i++)
		block(i / MACHINES, i % MACHINES, -1U);
	for (i = 0; i < MACHINES; i++)
		if (was_on & BIT(i))
			machine_on(i);
}

static bool journal_is(unsigned int m, const char *phase)
{
	return strstr(journal_text(m), phase);
}

/* Returns the next primary as soon as it has scanned the journal; or MACHINES. */
static unsigned int wait_for_replay(void)
{
	double limit = now() + TAKEOVER;
	unsigned int turn, m;

	for (turn = 0; now() < limit; turn++) {
		for (m = 0; m < MACHINES; m++)
			if (machines[m].on && (claims[m].runs || claims[m].stands_by ||
					       claims[m].has_volume) &&
			    *journal_text(m) && !journal_is(m, "scanning"))
				return m;
		if (!(turn % 12))
			pass_time(0);
		sleep_until(now() + 0.04);
	}
	return MACHINES;
}

static void crash_in_replay(unsigned int id, u64 *random)
{
	unsigned int m = wait_for_replay();

	if (m == MACHINES)
		return;
	pass_time(0);
	say("%u: machine %u crashes %s its replay", id, m,
	    journal_is(m, "replaying") ? "during" : "after");
	if (random_next(random) % 4)
		fall(m, random);
	else
		black_out(m, 0);
	machine_on(m);
}

static void change_disks(unsigned int disks, int change)
{
	for (; disks; disks &= disks - 1) {
		disk_fault((unsigned int)__builtin_ctz(disks), FAIL_READS, change);
		disk_fault((unsigned int)__builtin_ctz(disks), FAIL_WRITES, change);
	}
}

/* Starts a load with many writes at once. Returns false if no primary gets it. */
static bool rush(u64 *random)
{
	double limit = now() + 3;

	volume.rushes = true;
	load_leave();
	while (volume.rushes && now() < limit)
		pass_time(0.1);
	sleep_up_to(random, 500);
	pass_time(0.1);
	return volume.status.there && home_is_on();
}

/*
 * The primary crashes in the middle of writes, and stays off. Its disks often die with it, if the
 * volume can bear that. From then on, e->a is its machine, and e->b is the set of dead disks.
 */
bool primary_crashes(struct event *e)
{
	u64 random = random_start(e->a, e->b);
	bool all = !(random_next(&random) % 4);
	unsigned int next;

	if (!volume.status.there)
		return false;
	say("%u: many writes at once", e->id);
	if (!rush(&random))
		return false;
	e->a = (unsigned int)volume.home;
	e->b = disks_of(e->a) & volume_copies();
	if (!oracle_can_spare(e->b) || !(random_next(&random) % 3))
		e->b = 0;
	say("%u: %s; machine %u stays off, and disks %#x die", e->id,
	    all ? "all machines lose power" : "the primary crashes", e->a, e->b);
	if (all)
		black_out(e->a, 0);
	else
		fall(e->a, &random);
	change_disks(e->b, 1);
	next = other_host(e->a, e->c);
	if (volume.home == (int)e->a && home_is_possible(next) && !volume.failover_ms)
		home_move(next, false);
	if (random_next(&random) % 2)
		crash_in_replay(e->id, &random);
	return true;
}

void crash_ends(struct event *e)
{
	blank(e->b);
	change_disks(e->b, -1);
	machine_on(e->a);
}

/* ---- one failure too many ---- */

/* A disk in sync is left, so a rescue has the latest record and bitmap. It owes right data then. */
bool parity_lose_too_much(u64 seed, unsigned int round)
{
	u64 random = random_start(seed, 2000 + round);
	unsigned int dead = 0, old = 0, m;

	if (random_next(&random) % 8)
		return false;
	parity_warm_up();
	if (!oracle_is_perfect())
		return false;
	if (random_next(&random) % 2 || volume.nr_disks == parity.data + parity.spare)
		old = BIT(draw_disk(&random, volume_copies()));
	while (count(dead | old) <= parity.spare)
		dead |= BIT(draw_disk(&random, volume_copies() & ~dead & ~old));
	say("%u: disks %#x fail for a while; then disks %#x die in a blackout", round * 100, old,
	    dead);
	change_disks(old, 1);
	if (random_next(&random) % 2) {
		rush(&random);
	} else {
		pass_time(2);
		volume.idle++;
		load_leave();
		pass_time(3);
		volume.idle--;
	}
	m = (unsigned int)volume.home;
	oracle_disturb();
	black_out(m, dead);
	change_disks(old, -1);
	machine_on(m);
	parity.checks_rescue = true;
	return true;
}

/* ---- the parity on the disks. This shares no code with the kernel ---- */

#define WORDS (SLOT / sizeof(u64))

/* Multiplies each of eight bytes by 2, in the field of RAID 6. */
static u64 doubled(u64 bytes)
{
	u64 high = bytes & 0x8080808080808080ULL;

	return (bytes ^ high) << 1 ^ (high >> 7) * 0x1d;
}

void parity_add(u64 *p, u64 *q, const u64 *column, size_t words)
{
	for (size_t i = 0; i < words; i++) {
		p[i] ^= column[i];
		q[i] = doubled(q[i]) ^ column[i];
	}
}

/* Returns a disk with that shard. check_map() has seen that there is one. */
static unsigned int holder_of(const struct extent *extent, unsigned int shard)
{
	unsigned int disk = 0;

	while (!(extent->holders & BIT(disk)) || extent->shards[disk] != shard)
		disk++;
	return disk;
}

/* Returns how many sectors of P and Q are wrong. @buf has room for three slots. */
static unsigned int compare_extent(unsigned int e, u64 *buf)
{
	const struct extent *extent = &map.extents[e];
	u64 *p = memset(buf + WORDS, 0, 2 * SLOT), *q = p + WORDS;
	unsigned int wrong = 0, shard, disk;
	size_t i;

	for (shard = parity.data; shard--;) {
		extent_read(extent, holder_of(extent, shard), buf);
		parity_add(p, q, buf, WORDS);
	}
	for (shard = 0; shard < parity.spare; shard++) {
		disk = holder_of(extent, parity.data + shard);
		extent_read(extent, disk, buf);
		for (i = 0; i < WORDS; i += SECTOR_SIZE / sizeof(u64))
			if (memcmp(buf + i, (shard ? q : p) + i, SECTOR_SIZE) && wrong++ < 4)
				printf("extent %u, sector %zu: %c on disk %u is wrong\n", e,
				       i * sizeof(u64) / SECTOR_SIZE, "PQ"[shard], disk);
	}
	return wrong;
}

/* The journal is left out: a crash tears its last transactions, and nothing repairs them. */
int parity_compare(void)
{
	u64 *buf = device_buffer(3 * SLOT);
	unsigned int wrong = 0, compared = 0, e;

	for (e = map.journal; e < map.nr; e++) {
		if (map.extents[e].unwritten)
			continue;
		wrong += compare_extent(e, buf);
		compared++;
	}
	printf("the parity of %u extents was computed, %u sectors differ\n", compared, wrong);
	return !!wrong;
}
