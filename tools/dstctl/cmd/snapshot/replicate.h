/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Makes and removes the copies of one volume's snapshots.
 */
#ifndef DSTCTL_REPLICATE_H
#define DSTCTL_REPLICATE_H

#include "cmd/snapshot/history.h"

int keep_snapshots(const struct context *ctx, const json_t *job, bool is_order, int64_t end);
void let_snapshots_follow(struct pooled *vol);

#endif /* DSTCTL_REPLICATE_H */
