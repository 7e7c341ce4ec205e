/* SPDX-License-Identifier: GPL-2.0 */
/*
 * For a test that checks claims on random input from a seed.
 */
#ifndef PROPERTY_H
#define PROPERTY_H

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#define MUST(claim)	must(claim, #claim, __LINE__)

static unsigned int seed;

static void must(bool holds, const char *claim, int line)
{
	if (holds)
		return;
	printf("seed %u, line %d: not true: %s\n", seed, line, claim);
	exit(1);
}

static int below(int limit)
{
	return (int)(random() % limit);
}

#endif /* PROPERTY_H */
