// SPDX-License-Identifier: GPL-2.0
/* Shared by all files of history, and by selftests/sim, which does not use the command line. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "history.h"

struct options opt = {
	.seed = 1,
	.min = 1,
	.max = 128,
	.writers = 4,
	.flush_every = 16,
	.show = 20,
};

void fail(const char *format, ...)
{
	va_list args;

	fflush(stdout);
	fputs("history: ", stderr);
	va_start(args, format);
	vfprintf(stderr, format, args);
	va_end(args);
	fputc('\n', stderr);
	exit(HISTORY_TROUBLE);
}

void *get_memory(void *old, size_t bytes)
{
	void *p = realloc(old, bytes ? bytes : 1);

	if (!p)
		fail("no memory");
	return p;
}

u64 random_next(u64 *state)
{
	*state ^= *state >> 12;
	*state ^= *state << 25;
	*state ^= *state >> 27;
	return (*state * 0x2545f4914f6cdd1dULL) >> 16;
}

u64 random_start(u64 seed, u64 thread)
{
	u64 state = (seed * 0x9e3779b97f4a7c15ULL) ^
		    ((thread + 1) * 0xbf58476d1ce4e5b9ULL);
	unsigned int i;

	state |= 1;
	for (i = 0; i < 8; i++)
		random_next(&state);
	return state;
}
