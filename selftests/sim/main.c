// SPDX-License-Identifier: GPL-2.0
/*
 * sim: draws a scenario from a seed and lets it happen, in a kernel of selftests/sim/boot.
 * Status: 0 nothing was found, 1 something was, 2 trouble.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "sim.h"

#define EVENTFUL 45 /* seconds of a round in which events happen */

static const struct option options[] = {
	{ "seed", required_argument, NULL, 's' },    { "rounds", required_argument, NULL, 'r' },
	{ "without", required_argument, NULL, 'w' }, { "complaints", required_argument, NULL, 'c' },
	{ NULL, 0, NULL, 0 },
};

static void prepare(void)
{
	unsigned int m;

	if (shell("modprobe -a dstblk simdisk") || put("/sys/kernel/debug/dst/machines", "1"))
		fail("no DST here");
	if (!parity.data && (shell("dstctl policy load mirror") ||
			     shell("dstctl policy load linear") ||
			     shell("dstctl policy load stripe")))
		fail("a policy is missing");
	for (m = 0; m < MACHINES; m++)
		machines[m].on = true;
	disk_init();
	net_init();
}

static void run(u64 seed, unsigned int rounds, const char *without)
{
	unsigned int round;

	volume_draw(seed);
	servers_draw(seed);
	if (volume.write_behind && shell("dstctl policy load sites"))
		fail("the policy sites is missing");
	if (parity.data && stacked && shell("dstctl policy load linear"))
		fail("the policy linear is missing");
	if (volume.moves &&
	    shell("dstctl policy load spread && dstctl policy load /x/sim/random.bpf.o"))
		fail("a policy is missing");
	machine_init(seed);
	if (volume.write_behind) {
		disk_command(CLONE, "add 1 0");
		disk_command(CLONE, "delay 10 100");
	}
	snapshots_init(seed);
	volume_create();
	wait_until_in_sync();
	cold_write();
	repair_distant(false);
	if (parity.data)
		parity_warm_up();
	for (round = 1; round <= rounds; round++) {
		u64 random = random_start(seed, 3000 + round);
		double lasts = !parity.data ? EVENTFUL : round == 1 ? 10 : 30, begin = now();

		events_draw(seed, round, begin, lasts);
		events_run(begin + lasts, without);
		check_all(round, round == rounds || random_next(&random) % 2);
	}
	if (!listed(without, round * 100) &&
	    (parity.data ? parity_lose_too_much : events_lose_source)(seed, round))
		check_all(round, true);
	if (!listed(without, ++round * 100) && damage_under_load(seed, round))
		check_all(round, true);
}

int main(int argc, char **argv)
{
	const char *without = NULL, *complaints = "BUG:|WARNING:|Oops";
	unsigned int rounds = 4;
	u64 seed = 1;
	int letter;

	while ((letter = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (letter) {
		case 's':
			seed = strtoull(optarg, NULL, 0);
			break;
		case 'r':
			rounds = (unsigned int)strtoul(optarg, NULL, 0);
			break;
		case 'w':
			without = optarg;
			break;
		case 'c':
			complaints = optarg;
			break;
		default:
			return 2;
		}
	}
	kernel_listen(complaints);
	parity_init(seed);
	prepare();
	say("seed %llu%s", seed, is_eager(seed) ? ", with the paths of heavy loads" : "");
	checksums_draw(seed);
	key_draw(seed);
	if (put("/sys/kernel/debug/dst/eager", "%d", is_eager(seed)))
		fail("the module has no fault points");
	if (parity.data && seed % PARITY_SEEDS - PARITY_RACKS < 20000)
		rack_run(seed, (rounds + 1) / 2, without);
	else if (parity.data)
		run(seed, (rounds + 3) / 4, without);
	else if (seed % PARITY_SEEDS - OUTAGES < 1000)
		outages_run(seed, rounds);
	else if (seed % PARITY_SEEDS - GUESTS < 1000)
		guests_run(seed, rounds);
	/* A hundred racks and a hundred other scenarios take turns. */
	else if (seed >= FIRST_RACK_SEED && !(seed / 100 % 2))
		rack_run(seed, rounds, without);
	else
		run(seed, rounds, without);
	say("good");
	return 0;
}
