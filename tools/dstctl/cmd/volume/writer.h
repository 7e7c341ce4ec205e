/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which machine writes a guest's disk. Each int is an exit status.
 */
#ifndef DSTCTL_WRITER_H
#define DSTCTL_WRITER_H

#include "cmd/pooled.h"

extern const char *const naming_words[];
const json_t *guest_status(const struct context *ctx);
bool names_ticket(const json_t *volume, uint64_t ticket);
uint64_t new_ticket(void);
const char *own_host(void);
int set_read_only(const struct context *ctx, int on);
int set_ticket(const struct context *ctx, uint64_t ticket);
int name_writer_here(const struct context *ctx, enum dst_naming naming, uint64_t ticket,
		     const char *host);
int become_only_writer(const struct context *ctx);
int volume_writer(struct context *ctx);

#endif /* DSTCTL_WRITER_H */
