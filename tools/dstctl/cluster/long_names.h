/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A program that manages guests makes names that no volume can have. It writes them as long:NAME.
 * The volume then has a short name that follows from NAME, and its copies have NAME in a tag.
 */
#ifndef DSTCTL_LONG_NAMES_H
#define DSTCTL_LONG_NAMES_H

#include "remote/remote.h"

int take_long_names(struct context *ctx);
const char *given_long_name(const char *volume);
const char *long_name_of(const json_t *copy);
const char *long_name_tag(const char *name);

#endif /* DSTCTL_LONG_NAMES_H */
