// SPDX-License-Identifier: GPL-2.0
/*
 * The proofs of a key: MAP1 from Bellare and Rogaway, "Entity Authentication and Key Distribution"
 * (CRYPTO 1993), with HMAC-SHA256. docs/dev/protocol.md has the rules.
 *
 * All functions work in any context. Each array of bytes has DST_WIRE_SECRET of them.
 */
#include "format/primitives.h"
#include "format/proof.h"

/* Gives a secret its @bytes, and computes its id. */
void dstb_secret_init(struct dstb_secret *secret, const u8 *bytes)
{
	__le32 mac[DST_WIRE_SECRET / sizeof(u32)];

	memcpy(secret->bytes, bytes, DST_WIRE_SECRET);
	dstb_hmac(bytes, "id", 2, (u8 *)mac);
	secret->id = le32_to_cpu(mac[0]) | 1;
}

/* Computes the pre-shared key for TLS. Containers can read that in the keyring of tlshd. */
void dstb_secret_derive_psk(const struct dstb_secret *secret, u8 *psk)
{
	dstb_hmac(secret->bytes, "psk", 3, psk);
}

/* Returns the secret with this @id, or the first one for 0; else NULL. @key may be NULL. */
const struct dstb_secret *dstb_key_secret(const struct dstb_key *key, u32 id)
{
	u32 i;

	for (i = 0; key && i < key->nr; i++)
		if (!id || key->secrets[i].id == id)
			return &key->secrets[i];
	return NULL;
}

/**
 * dstb_proofs_compute() - compute what both ends of a connection must send
 * @secret:	the one that @auth names
 * @auth:	the payload of AUTH
 * @nonce:	that of CHALLENGE
 * @proofs:	gets the result
 */
void dstb_proofs_compute(const struct dstb_secret *secret, const struct dst_wire_auth *auth,
			 const u8 *nonce, struct dstb_proofs *proofs)
{
	u8 text[1 + sizeof(*auth) + DST_WIRE_SECRET];

	memcpy(text + 1, auth, sizeof(*auth));
	memcpy(text + 1 + sizeof(*auth), nonce, DST_WIRE_SECRET);
	text[0] = 'T';
	dstb_hmac(secret->bytes, text, sizeof(text), proofs->target);
	text[0] = 'I';
	dstb_hmac(secret->bytes, text, sizeof(text), proofs->initiator);
}

/* Compares two proofs in constant time. */
bool dstb_proof_equal(const u8 *a, const u8 *b)
{
	return !crypto_memneq(a, b, DST_WIRE_SECRET);
}
