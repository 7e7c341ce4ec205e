/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The cryptographic primitives of the handshake: the kernel's, or in user space Nettle's. Keys,
 * hashes and points have DST_WIRE_SECRET bytes. lib/compat.h describes the functions.
 */
#ifndef _DSTB_PRIMITIVES_H
#define _DSTB_PRIMITIVES_H

#include "format/wire.h"

#ifdef __KERNEL__
#include <crypto/utils.h>

#include "lib/compat.h"
#else
#include <nettle/chacha-poly1305.h>
#include <nettle/curve25519.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/sha2.h>
#include <nettle/version.h>

#define crypto_memneq(a, b, len)	(!memeql_sec(a, b, len))

#if NETTLE_VERSION_MAJOR < 4
#define nettle_digest(name, ctx, len, out)	name##_digest(ctx, len, out)
#else
#define nettle_digest(name, ctx, len, out)	((void)(len), name##_digest(ctx, out))
#endif

static inline void sha256(const u8 *data, size_t len, u8 *hash)
{
	struct sha256_ctx ctx;

	sha256_init(&ctx);
	sha256_update(&ctx, len, data);
	nettle_digest(sha256, &ctx, DST_WIRE_SECRET, hash);
	explicit_bzero(&ctx, sizeof(ctx));
}

static inline void dstb_hmac(const u8 *key, const void *data, size_t len, u8 *mac)
{
	struct hmac_sha256_ctx ctx;

	hmac_sha256_set_key(&ctx, DST_WIRE_SECRET, key);
	hmac_sha256_update(&ctx, len, data);
	nettle_digest(hmac_sha256, &ctx, DST_WIRE_SECRET, mac);
	explicit_bzero(&ctx, sizeof(ctx));
}

static inline bool dstb_x25519(u8 *result, const u8 *secret, const u8 *point)
{
	static const u8 zero[DST_WIRE_SECRET];

	if (point)
		curve25519_mul(result, secret, point);
	else
		curve25519_mul_g(result, secret);
	return crypto_memneq(result, zero, sizeof(zero));
}

static inline bool dstb_aead(bool seal, const u8 *key, const u8 *hash, u8 *text, size_t len)
{
	static const u8 nonce[CHACHA_POLY1305_NONCE_SIZE];
	struct chacha_poly1305_ctx ctx;
	u8 tag[DST_WIRE_TAG];

	chacha_poly1305_set_key(&ctx, key);
	chacha_poly1305_set_nonce(&ctx, nonce);
	chacha_poly1305_update(&ctx, DST_WIRE_SECRET, hash);
	(seal ? chacha_poly1305_encrypt : chacha_poly1305_decrypt)(&ctx, len, text, text);
	nettle_digest(chacha_poly1305, &ctx, sizeof(tag), seal ? text + len : tag);
	explicit_bzero(&ctx, sizeof(ctx));
	return seal || !crypto_memneq(tag, text + len, sizeof(tag));
}
#endif

#endif /* _DSTB_PRIMITIVES_H */
