// SPDX-License-Identifier: GPL-2.0
/*
 * The clock and the random numbers for the code from kmod/. The fuzzer replaces this file.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/user_kernel.h"

/* This clock stops while the machine sleeps, so that time does not count as a writer's silence. */
unsigned long dstb_user_clock(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (unsigned long)now.tv_sec * 1000 + (unsigned long)now.tv_nsec / 1000000;
}

/* No fallback: if an export's instance id repeated, initiators would not notice lost writes. */
void get_random_bytes(void *buf, size_t len)
{
	if (getentropy(buf, len))
		abort();
}
