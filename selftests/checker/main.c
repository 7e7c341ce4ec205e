// SPDX-License-Identifier: GPL-2.0
/*
 * checker COPIES WITNESSES WRITES FAULTS [early] KIND...
 *
 * Searches breadth first, so the way to a broken promise is a shortest one. Of a visited state it
 * keeps a hash of 64 bits, as TLC does. With 10^7 states, the chance to miss one is below 10^-5.
 * Status: 0 all promises are kept, 1 one is broken, 2 trouble.
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "world.h"

struct step {
	const char *what;
	u32 from;
	u8 host;
	u8 which;
};

struct config config;

static struct step *steps;
static u32 nr_states, current;
static u64 *hashes;
static u64 waiting; /* the hash of the last state that was reached, or 0 */
static size_t room; /* of hashes; steps has half of it */
static struct world *level;
static size_t level_size, level_room;

static void *checked(void *memory)
{
	if (!memory)
		errx(2, "out of memory after %u states", nr_states);
	return memory;
}

/* The inner loop of wyhash. */
static u64 hash_of(const struct world *w)
{
	u64 words[(sizeof(*w) + 15) / 16 * 2] = {}, hash = 0xe7037ed1a0b428dbULL;
	size_t i;

	memcpy(words, w, sizeof(*w));
	for (i = 0; i < sizeof(words) / 8; i += 2) {
		__uint128_t product = (__uint128_t)(words[i] ^ 0xa0761d6478bd642fULL) *
				      (words[i + 1] ^ hash);

		hash = (u64)product ^ (u64)(product >> 64);
	}
	return hash ?: 1;
}

static bool insert(u64 hash)
{
	size_t i;

	for (i = hash & (room - 1); hashes[i]; i = (i + 1) & (room - 1))
		if (hashes[i] == hash)
			return false;
	hashes[i] = hash;
	return true;
}

static void grow(void)
{
	size_t old_room = room, i;
	u64 *old = hashes;

	room = room ? 2 * room : 1024;
	hashes = checked(calloc(room, sizeof(*hashes)));
	steps = checked(reallocarray(steps, room / 2, sizeof(*steps)));
	for (i = 0; i < old_room; i++)
		if (old[i])
			insert(old[i]);
	free(old);
}

/* Keeps the state that waits behind the end of the level, if it is new. */
static void look_up_waiting(void)
{
	if (waiting && insert(waiting)) {
		nr_states++;
		level_size++;
	}
	waiting = 0;
}

/* A state waits until the next call, so that the CPU can fetch its place in the table meanwhile. */
void reach(struct world *next, const char *what, unsigned int host, unsigned int which)
{
	world_settle(next);
	look_up_waiting();
	if (nr_states == room / 2)
		grow();
	if (level_size == level_room) {
		level_room = 2 * level_room + 1;
		level = checked(reallocarray(level, level_room, sizeof(*level)));
	}
	waiting = hash_of(next);
	__builtin_prefetch(&hashes[waiting & (room - 1)]);
	steps[nr_states] = (struct step) { what, current, host, which };
	level[level_size] = *next;
}

static void print_way(u32 state)
{
	if (!state)
		return;
	print_way(steps[state].from);
	printf("  machine %u: ", steps[state].host);
	printf(steps[state].what, steps[state].which);
	putchar('\n');
}

void broken(const char *promise)
{
	print_way(current);
	printf("%s\n", promise);
	exit(1);
}

static void parse(int argc, char **argv)
{
	static const char *const names[FAULTS + 1] = {
		"cut", "crash", "stop", "takeover", "power", "error", "swap", "rollback", "table",
		"degraded", "early",
	};
	int i, kind;

	if (argc < 6)
		errx(2, "usage: checker COPIES WITNESSES WRITES FAULTS [early] KIND...");
	config.copies = atoi(argv[1]);
	config.witnesses = atoi(argv[2]);
	config.writes = atoi(argv[3]);
	config.faults = atoi(argv[4]);
	if (config.copies < 2 || config.copies + config.witnesses >= DISKS ||
	    config.writes >= GARBAGE || config.faults > 4)
		errx(2, "the limits are 2 or 3 nodes, %d writes and 4 faults", GARBAGE - 1);
	for (i = 5; i < argc; i++) {
		for (kind = 0; strcmp(names[kind], argv[i]); kind++)
			if (kind == FAULTS)
				errx(2, "unknown kind of fault: %s", argv[i]);
		config.kinds |= BIT(kind);
	}
	config.early = config.kinds & BIT(FAULTS);
}

int main(int argc, char **argv)
{
	struct world first, *worlds = NULL, *spare;
	size_t nr, worlds_room = 0, i;

	parse(argc, argv);
	world_init(&first);
	reach(&first, "", 0, 0);
	for (look_up_waiting(); (nr = level_size); look_up_waiting()) {
		spare = worlds;
		worlds = level;
		level = spare;
		i = worlds_room;
		worlds_room = level_room;
		level_room = i;
		level_size = 0;
		for (i = 0; i < nr; i++, current++)
			world_steps(&worlds[i]);
	}
	printf("%u states, %.1f s\n", nr_states, (double)clock() / CLOCKS_PER_SEC);
	free(worlds);
	return 0;
}
