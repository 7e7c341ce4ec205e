/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The quorum of a running volume: half of all votes, as in dstb_votes_commit().
 */
#ifndef DSTCTL_VOTES_H
#define DSTCTL_VOTES_H

#include <stdbool.h>
#include <stdint.h>

/* Returns how many of @all votes may be absent while a primary still commits. */
static inline uint64_t spare_votes(uint64_t all)
{
	return all / 2;
}

static inline bool are_enough_votes(uint64_t present, uint64_t all)
{
	return present + spare_votes(all) >= all;
}

#endif /* DSTCTL_VOTES_H */
