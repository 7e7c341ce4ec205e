// SPDX-License-Identifier: GPL-2.0
/*
 * The clock for time limits.
 */
#include <time.h>

#include "cli/cli.h"

/* Returns milliseconds since some point in the past. */
int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
