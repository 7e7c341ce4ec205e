// SPDX-License-Identifier: GPL-2.0
/*
 * The time and the random numbers of the rules. The fuzzer has its own.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/user_kernel.h"

/* This clock stands while the machine sleeps, so a silence never seems longer than it was. */
unsigned long dstb_user_clock(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (unsigned long)now.tv_sec * 1000 + (unsigned long)now.tv_nsec / 1000000;
}

/* An instance that repeats would hide lost writes. So there is no fallback. */
u64 get_random_u64(void)
{
	u64 value;

	if (getentropy(&value, sizeof(value)))
		abort();
	return value;
}
