/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The pre-shared keys of this machine. A function that returns a text returns NULL, or its error.
 */
#ifndef DSTCTL_KEYS_H
#define DSTCTL_KEYS_H

#include "common/key_file.h"
#include "pool/pool.h"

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

#endif /* DSTCTL_KEYS_H */
