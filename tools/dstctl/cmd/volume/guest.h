/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A guest's disk is open on any machine, and one of them writes. Each int is an exit status.
 */
#ifndef DSTCTL_GUEST_H
#define DSTCTL_GUEST_H

#include "cmd/pooled.h"

int volume_acquire(struct context *ctx);
int volume_release(struct context *ctx);
int detach_idle_hosts(struct pooled *vol);
int volume_path(struct context *ctx);
int volume_set_guest(const struct context *ctx);

#endif /* DSTCTL_GUEST_H */
