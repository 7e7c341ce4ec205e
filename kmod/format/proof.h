/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What is computed from the secret of a key. dstctl and dst-serve compile this, too.
 */
#ifndef _DSTB_PROOF_H
#define _DSTB_PROOF_H

#include "format/wire.h"

#define DSTB_MAX_SECRETS	8
#define DSTB_TLS_IDENTITY	"dst:%s:%08x:"	/* with the name of a key and the id of a secret */
#define DSTB_TLS_IDENTITY_LEN	48

/* A secret, and the number by which peers and people compare it. That @id is public, and not 0. */
struct dstb_secret {
	u32 id;
	u8 bytes[DST_WIRE_SECRET];
};

/**
 * struct dstb_key - a pre-shared key
 * @name:	the same on all machines
 * @nr:		of @secrets; more than one only while the key is being replaced
 * @secrets:	an initiator proves the first one. A target accepts each
 */
struct dstb_key {
	char name[DST_WIRE_KEY_NAME];
	u32 nr;
	struct dstb_secret secrets[DSTB_MAX_SECRETS];
};

/* The two proofs of one connection. */
struct dstb_proofs {
	u8 target[DST_WIRE_SECRET];
	u8 initiator[DST_WIRE_SECRET];
};

void dstb_secret_init(struct dstb_secret *secret, const u8 *bytes);
void dstb_secret_derive_psk(const struct dstb_secret *secret, u8 *psk);
const struct dstb_secret *dstb_key_secret(const struct dstb_key *key, u32 id);
void dstb_proofs_compute(const struct dstb_secret *secret, const struct dst_wire_auth *auth,
			 const u8 *nonce, struct dstb_proofs *proofs);
bool dstb_proof_equal(const u8 *a, const u8 *b);

#endif /* _DSTB_PROOF_H */
