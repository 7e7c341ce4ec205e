// SPDX-License-Identifier: GPL-2.0
/*
 * Noise_NNpsk0_25519_ChaChaPoly_SHA256, from "The Noise Protocol Framework", revision 34:
 *
 *	-> psk, e
 *	<- e, ee
 *
 * The target sends the first message. "Encryption" in docs/dev/protocol.md has the rules. All
 * functions need process context. A key without a stated length has DST_WIRE_SECRET bytes.
 */
#ifdef __KERNEL__
#include <linux/random.h>
#else
#include "lib/user_kernel.h"
#endif

#include "format/noise.h"
#include "format/primitives.h"

#define LEN	DST_WIRE_SECRET

static const char protocol_name[] = "Noise_NNpsk0_25519_ChaChaPoly_SHA256";

/* ---- Noise ---- */

static void hkdf(const u8 *ck, const u8 *input, u32 len, u8 outputs[][LEN], u32 nr)
{
	u8 key[LEN], text[LEN + 1];
	u32 i, have = 0;

	dstb_hmac(ck, input, len, key);
	for (i = 0; i < nr; i++, have = LEN) {
		text[have] = (u8)(i + 1);
		dstb_hmac(key, text, have + 1, outputs[i]);
		memcpy(text, outputs[i], LEN);
	}
	memzero_explicit(key, sizeof(key));
	memzero_explicit(text, sizeof(text));
}

static void mix_hash(struct dstb_noise *noise, const void *data, u32 len)
{
	u8 text[LEN + DSTB_NOISE_MAX];

	memcpy(text, noise->h, LEN);
	memcpy(text + LEN, data, len);
	sha256(text, LEN + len, noise->h);
	memzero_explicit(text, sizeof(text));
}

/* @second gets the second output: the key of the cipher, or for a psk what goes into the hash. */
static void mix_key(struct dstb_noise *noise, const u8 *input, u8 *second)
{
	u8 outputs[2][LEN];

	hkdf(noise->ck, input, LEN, outputs, 2);
	memcpy(noise->ck, outputs[0], LEN);
	memcpy(second, outputs[1], LEN);
	memzero_explicit(outputs, sizeof(outputs));
}

/* Begins an exchange, up to the token "psk". @ephemeral is random, and new. */
void dstb_noise_init(struct dstb_noise *noise, const u8 *psk, const u8 *ephemeral,
		     const void *prologue, u32 len)
{
	u8 hash[LEN];

	*noise = (struct dstb_noise) {};
	memcpy(noise->e, ephemeral, LEN);
	noise->e[0] &= 248; /* RFC 7748, 5 */
	noise->e[LEN - 1] = (noise->e[LEN - 1] & 127) | 64;
	sha256((const u8 *)protocol_name, sizeof(protocol_name) - 1, noise->h);
	memcpy(noise->ck, noise->h, LEN);
	mix_hash(noise, prologue, len);
	mix_key(noise, psk, hash);
	mix_hash(noise, hash, LEN);
	memzero_explicit(hash, sizeof(hash));
}

/* Handles the token "e", and in the second message "ee". Gets the @key for the payload. */
static bool mix_tokens(struct dstb_noise *noise, const u8 *public, u8 *key)
{
	u8 shared[LEN] = {};
	bool ok;

	mix_hash(noise, public, LEN);
	mix_key(noise, public, key);
	if (!noise->messages++)
		return true;
	ok = dstb_x25519(shared, noise->e, noise->re);
	mix_key(noise, shared, key);
	memzero_explicit(shared, sizeof(shared));
	return ok;
}

/**
 * dstb_noise_write() - make the next message
 * @noise:	the exchange
 * @message:	gets a public key, the encrypted payload, and a tag. The payload is in its place
 * @len:	of the payload
 *
 * Return: false if the public key of the peer is of no use.
 */
bool dstb_noise_write(struct dstb_noise *noise, u8 *message, u32 len)
{
	u8 key[LEN];
	bool ok = dstb_x25519(message, noise->e, NULL) && mix_tokens(noise, message, key) &&
		  dstb_aead(true, key, noise->h, message + LEN, len);

	mix_hash(noise, message + LEN, len + DST_WIRE_TAG);
	memzero_explicit(key, sizeof(key));
	return ok;
}

/* The counterpart of dstb_noise_write(). Returns false if the message is not the peer's. */
bool dstb_noise_read(struct dstb_noise *noise, u8 *message, u32 len)
{
	u8 key[LEN], hash[LEN];
	bool ok;

	memcpy(noise->re, message, LEN);
	ok = mix_tokens(noise, message, key);
	memcpy(hash, noise->h, LEN);
	mix_hash(noise, message + LEN, len + DST_WIRE_TAG);
	ok = ok && dstb_aead(false, key, hash, message + LEN, len);
	memzero_explicit(key, sizeof(key));
	return ok;
}

/* Erases @noise after both messages. The first secret is for the sender of the first message. */
void dstb_noise_split(struct dstb_noise *noise, u8 secrets[2][DST_WIRE_SECRET])
{
	hkdf(noise->ck, noise->ck, 0, secrets, 2);
	memzero_explicit(noise, sizeof(*noise));
}

/* ---- DST's use of it ---- */

/* Derives the key and the IV from a traffic secret, with HKDF-Expand-Label (RFC 8446, 7.3). */
void dstb_record_key_derive(struct dstb_record_key *key, const u8 *secret)
{
	static const char key_label[] = "\0\020\011tls13 key\0\001";
	static const char iv_label[] = "\0\014\010tls13 iv\0\001";
	u8 output[LEN];

	dstb_hmac(secret, key_label, sizeof(key_label) - 1, output);
	memcpy(key->key, output, sizeof(key->key));
	dstb_hmac(secret, iv_label, sizeof(iv_label) - 1, output);
	memcpy(key->iv, output, sizeof(key->iv));
	memzero_explicit(output, sizeof(output));
}

/* Begins the exchange of a connection, at either end. The caller erases @noise if it fails. */
void dstb_exchange_begin(struct dstb_noise *noise, const struct dstb_secret *secret,
			 const struct dst_wire_auth *auth,
			 const struct dst_wire_long_challenge *challenge)
{
	u8 prologue[sizeof(*auth) + sizeof(struct dst_wire_challenge)], psk[LEN];
	u64 ephemeral[LEN / sizeof(u64)];

	get_random_bytes(ephemeral, sizeof(ephemeral));
	memcpy(prologue, auth, sizeof(*auth));
	memcpy(prologue + sizeof(*auth), challenge, sizeof(prologue) - sizeof(*auth));
	dstb_hmac(secret->bytes, "noise", 5, psk);
	dstb_noise_init(noise, psk, (const u8 *)ephemeral, prologue, sizeof(prologue));
	memzero_explicit(psk, sizeof(psk));
	memzero_explicit(ephemeral, sizeof(ephemeral));
}

/* Gets the @keys after both messages, and erases @noise. */
void dstb_exchange_end(struct dstb_noise *noise, bool is_target, struct dstb_record_keys *keys)
{
	u8 secrets[2][LEN];

	dstb_noise_split(noise, secrets);
	dstb_record_key_derive(&keys->send, secrets[!is_target]);
	dstb_record_key_derive(&keys->receive, secrets[is_target]);
	memzero_explicit(secrets, sizeof(secrets));
}

/* Puts a mark at the end of a random nonce. */
void dstb_nonce_mark(u8 *nonce, enum dst_wire_mark mark)
{
	memcpy(nonce + LEN - sizeof(DST_WIRE_MARK), DST_WIRE_MARK, sizeof(DST_WIRE_MARK) - 1);
	nonce[LEN - 1] = mark;
}

/* Returns the enum dst_wire_mark of a nonce. One of a later release counts as the safe one. */
u32 dstb_nonce_get_mark(const u8 *nonce)
{
	u8 mark = nonce[LEN - 1];

	if (memcmp(nonce + LEN - sizeof(DST_WIRE_MARK), DST_WIRE_MARK, sizeof(DST_WIRE_MARK) - 1))
		return DST_WIRE_UNMARKED;
	return mark && mark <= DST_WIRE_MARK_MPTCP ? mark : DST_WIRE_MARK_ENCRYPT;
}
