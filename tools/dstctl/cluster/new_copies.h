/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Checks of new copies in pools, and their removal after a refusal.
 */
#ifndef DSTCTL_NEW_COPIES_H
#define DSTCTL_NEW_COPIES_H

#include "cluster/pooled.h"

int pool_probe(struct context *ctx);
void ask_probe(struct pooled *vol, struct machine *from, const json_t *names);
int check_not_loopback(const struct machine *machine);
int check_links(struct pooled *vol, const json_t *names, size_t nr_sync);
int check_sectors(const struct pooled *vol, const struct machine *machine);
int undo_creation(struct pooled *vol);

#endif /* DSTCTL_NEW_COPIES_H */
