/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A guest's disk is open on any machine, and one of them writes. Each int is an exit status.
 */
#ifndef DSTCTL_GUEST_H
#define DSTCTL_GUEST_H

#include "cmd/pooled.h"

/* writer.c */
extern const char *const naming_words[];
const json_t *guest_status(const struct context *ctx);
bool names_ticket(const json_t *volume, uint64_t ticket);
uint64_t new_ticket(void);
const char *own_host(void);
int set_ticket(const struct context *ctx, uint64_t ticket);
int name_writer_here(const struct context *ctx, enum dst_naming naming, uint64_t ticket,
		     const char *host);
int become_only_writer(const struct context *ctx);
int volume_writer(struct context *ctx);

/* forward_export.c */
bool is_in_config(const char *kind, const char *name);
bool is_acquired(const struct context *ctx, const char *name);
int add_forward_export(const struct context *ctx, const char *key);
int remove_forward_export(const struct context *ctx);
json_t *forward_export_keys(const struct context *ctx);

/* guest.c */
int volume_acquire(struct context *ctx);
int volume_release(struct context *ctx);
int volume_set_guest(const struct context *ctx);

#endif /* DSTCTL_GUEST_H */
