/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The exchange that gives a connection the keys of its records. dst-serve compiles this, too.
 */
#ifndef _DSTB_NOISE_H
#define _DSTB_NOISE_H

#include "format/proof.h"

#define DSTB_NOISE_MAX	256	/* bytes of a prologue, or of a payload with its tag */

/**
 * struct dstb_noise - one end of an exchange. The names are those of the Noise specification
 * @ck:		the chaining key
 * @h:		the hash of the handshake
 * @e:		the private ephemeral key of this end
 * @re:		the public one of the peer
 * @messages:	how many were written or read
 */
struct dstb_noise {
	u8 ck[DST_WIRE_SECRET];
	u8 h[DST_WIRE_SECRET];
	u8 e[DST_WIRE_SECRET];
	u8 re[DST_WIRE_SECRET];
	u32 messages;
};

/* What TLS_AES_128_GCM_SHA256 needs for the records of one direction. */
struct dstb_record_key {
	u8 key[16];
	u8 iv[12];
};

struct dstb_record_keys {
	struct dstb_record_key send;
	struct dstb_record_key receive;
};

void dstb_noise_init(struct dstb_noise *noise, const u8 *psk, const u8 *ephemeral,
		     const void *prologue, u32 len);
bool dstb_noise_write(struct dstb_noise *noise, u8 *message, u32 len);
bool dstb_noise_read(struct dstb_noise *noise, u8 *message, u32 len);
void dstb_noise_split(struct dstb_noise *noise, u8 secrets[2][DST_WIRE_SECRET]);
void dstb_record_key_derive(struct dstb_record_key *key, const u8 *secret);

void dstb_exchange_begin(struct dstb_noise *noise, const struct dstb_secret *secret,
			 const struct dst_wire_auth *auth,
			 const struct dst_wire_long_challenge *challenge);
void dstb_exchange_end(struct dstb_noise *noise, bool is_target, struct dstb_record_keys *keys);

void dstb_nonce_mark(u8 *nonce, enum dst_wire_mark mark);
u32 dstb_nonce_get_mark(const u8 *nonce);

#endif /* _DSTB_NOISE_H */
