/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The export through which other machines read a guest's disk. Each int is an exit status.
 */
#ifndef DSTCTL_FORWARD_EXPORT_H
#define DSTCTL_FORWARD_EXPORT_H

#include "cmd/pooled.h"

bool is_in_config(const char *kind, const char *name);
bool is_acquired(const struct context *ctx, const char *name);
int add_forward_export(const struct context *ctx, const char *key);
int remove_forward_export(const struct context *ctx);
json_t *forward_export_keys(const struct context *ctx);

#endif /* DSTCTL_FORWARD_EXPORT_H */
