/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The setting "rollback" of a volume, called its mark. Bits 0 to 31 have the ID of the source
 * snapshot. Bits 33 to 52 are not 0, and give the ID of the snapshot with the state before. So the
 * mark is exact as a number in JSON.
 */
#ifndef DSTCTL_SHOW_ROLLBACK_H
#define DSTCTL_SHOW_ROLLBACK_H

#include "show/show.h"

#define ROLLBACK_WRITES		0x100000000ULL	/* the data may have changed */
#define ROLLBACK_SERIAL_SHIFT	33
#define ROLLBACK_MAX_SERIAL	0xfffffU

/* A temporary clone of the source has this name, followed by the start of its origin's uuid. */
#define ROLLBACK_CLONE		"rollback-"

static inline uint32_t rollback_before_id(uint64_t mark)
{
	return 0xb0000000U | (uint32_t)(mark >> ROLLBACK_SERIAL_SHIFT);
}

void add_rollback_problem(json_t *volume);
json_t *add_rollback_clone(json_t *problems, const json_t *copy);

#endif /* DSTCTL_SHOW_ROLLBACK_H */
