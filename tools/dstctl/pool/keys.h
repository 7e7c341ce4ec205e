/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Pre-shared keys: on this machine, and on their way to others. A function that returns a text
 * returns NULL, or its error. One that returns an int has printed the error.
 */
#ifndef DSTCTL_KEYS_H
#define DSTCTL_KEYS_H

#include "common/key_file.h"
#include "pool/cluster.h"

#define POOL_KEY_PREFIX	"pool-"	/* of the keys that "pool create" makes */

/* keyring.c */
const char *keyring_update(const struct dstb_key *key);

/* key_store.c */
const char *key_path(const char *name);
const char *secret_text(const struct dstb_secret *secret);
const char *secret_checksum(const struct dstb_secret *secret);
struct dstb_secret random_secret(void);
const char *why_key_stays(const char *name);
const char *key_write(const struct dstb_key *key, bool replace);
const char *key_generate(const char *name, bool replace);
const char *key_activate(const struct context *ctx, const char *name, struct dstb_key *key);
const char *key_revoke_if_removed(const struct context *ctx, const char *name);

/* key_agent.c */
const char *why_no_pool_key(const char *name);
const char *key_serve(const struct context *ctx, const json_t *request, json_t *output);

/* key_share.c */
int key_give(struct cluster *cluster, const char *name, struct machine *from, struct machine *to);
int key_restore(const char *name);
int key_rotate(struct cluster *cluster, const char *name, const json_t *names, bool force);

#endif /* DSTCTL_KEYS_H */
