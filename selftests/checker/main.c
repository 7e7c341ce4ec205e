// SPDX-License-Identifier: GPL-2.0
/*
 * Visits every state of a world. Its header, world.h or ring/ring.h, is included before this file.
 *
 * Searches breadth first, so the way to a broken promise is a shortest one. Of a visited state it
 * keeps a hash of 64 bits, as TLC does. With 10^7 states, the chance to miss one is below 10^-5.
 * Status: 0 all promises are kept, 1 one is broken, 2 trouble.
 */
#include <assert.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "search.h"

struct step {
	const char *what;
	u32 from;
	u8 host;
	u8 which;
};

/* A state that was reached waits here, while the CPU fetches its place in the table. */
struct arrival {
	struct world world;
	struct step step;
	u64 hash; /* 0: none waits */
};

#define ARRIVALS	8
#define WORDS		((sizeof(struct world) + 7) / 8)
#define LAST_WORD	0xff

union words {
	struct world world;
	u64 words[WORDS];
};

/*
 * The states that are equally far from the start. Neighbours are alike, so @bytes has only the
 * words in which each differs from the one before: index and value, and at the end LAST_WORD.
 */
struct level {
	union words last;
	u8 *bytes;
	size_t used, room, nr;
};

static_assert(WORDS <= LAST_WORD, "an index must fit into a byte");

static struct arrival arrivals[ARRIVALS];
static u32 oldest;
static struct step *steps;
static u32 nr_states, current;
static u64 *hashes;
static size_t room; /* of hashes; steps has half of it */
static struct level next_level;

static void *checked(void *memory)
{
	if (!memory)
		errx(2, "out of memory after %u states", nr_states);
	return memory;
}

static u64 mix(const u64 *words, u64 hash)
{
	__uint128_t product = (__uint128_t)(words[0] ^ 0xa0761d6478bd642fULL) * (words[1] ^ hash);

	return (u64)product ^ (u64)(product >> 64);
}

/* The inner loop of wyhash, with its three lanes. */
static u64 hash_of(const struct world *w)
{
	u64 a = 0xe7037ed1a0b428dbULL, b = 0x8ebc6af09c88c6e3ULL, c = 0x589965cc75374cc3ULL;
	u64 words[(sizeof(*w) + 47) / 48 * 6] = {};
	size_t i;

	memcpy(words, w, sizeof(*w));
	for (i = 0; i < sizeof(words) / 8; i += 6) {
		a = mix(words + i, a);
		b = mix(words + i + 2, b);
		c = mix(words + i + 4, c);
	}
	return a ^ b ^ c ?: 1;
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

static void append(struct level *level, const struct world *w)
{
	union words new = { .words = {} };
	u8 *at;

	if (level->used + 9 * WORDS + 1 > level->room) {
		level->room = 2 * level->room + 9 * WORDS + 1;
		level->bytes = checked(realloc(level->bytes, level->room));
	}
	memcpy(&new, w, sizeof(*w));
	at = level->bytes + level->used;
	for (u32 i = 0; i < WORDS; i++) {
		if (new.words[i] == level->last.words[i])
			continue;
		*at++ = i;
		memcpy(at, &new.words[i], 8);
		at += 8;
	}
	*at++ = LAST_WORD;
	level->last = new;
	level->used = at - level->bytes;
	level->nr++;
}

static void visit(const struct level *level)
{
	union words state = { .words = {} };
	const u8 *at = level->bytes;

	for (size_t n = 0; n < level->nr; n++, at++, current++) {
		for (; *at != LAST_WORD; at += 9)
			memcpy(&state.words[*at], at + 1, 8);
		world_steps(&state.world);
	}
}

/* Adds the oldest arrival to the level, if it is new. Returns its place, which is free now. */
static struct arrival *look_up_oldest(void)
{
	struct arrival *arrival = &arrivals[oldest++ % ARRIVALS];

	if (nr_states == room / 2)
		grow();
	if (arrival->hash && insert(arrival->hash)) {
		steps[nr_states++] = arrival->step;
		append(&next_level, &arrival->world);
	}
	arrival->hash = 0;
	return arrival;
}

/* Returns the number of states in the level. */
static size_t end_level(void)
{
	for (u32 i = 0; i < ARRIVALS; i++)
		look_up_oldest();
	return next_level.nr;
}

void reach(struct world *next, const char *what, unsigned int host, unsigned int which)
{
	struct arrival *arrival;

	world_settle(next);
	arrival = look_up_oldest();
	arrival->world = *next;
	arrival->step = (struct step) { what, current, host, which };
	arrival->hash = hash_of(next);
	__builtin_prefetch(&hashes[arrival->hash & (room - 1)]);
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

int main(int argc, char **argv)
{
	struct world first;

	world_parse(argc, argv);
	world_init(&first);
	reach(&first, "", 0, 0);
	while (end_level()) {
		struct level level = next_level;

		memset(&next_level, 0, sizeof(next_level));
		visit(&level);
		free(level.bytes);
	}
	printf("%u states, %.1f s\n", nr_states, (double)clock() / CLOCKS_PER_SEC);
	return 0;
}
