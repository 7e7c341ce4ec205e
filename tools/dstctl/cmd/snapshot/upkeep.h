/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Keeps the copies of snapshots where rules/snapshots.c wants them. The snapshots with one uuid are
 * looked after together: by the primary of their volume, or after its deletion by the first of
 * their machines. Each int is an exit status.
 */
#ifndef DSTCTL_UPKEEP_H
#define DSTCTL_UPKEEP_H

#include "cmd/snapshot/replicate.h"

int tend_snapshots(const struct context *ctx, bool may_work);
void move_snapshots(const struct context *ctx, const json_t *jobs, const char *from);

#endif /* DSTCTL_UPKEEP_H */
