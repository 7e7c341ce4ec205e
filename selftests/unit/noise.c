// SPDX-License-Identifier: GPL-2.0
/*
 * Checks kmod/format/noise.c against the published vectors of Cacophony and of RFC 8448. The
 * argument is the file that has them, selftests/protocol/vectors.txt. "selftests/lint units" runs
 * this.
 */
#include <stdio.h>
#include <stdlib.h>

#include "format/noise.h"
#include "format/primitives.h"

#define LEN		DST_WIRE_SECRET
#define MUST(claim)	((claim) ? (void)0 : fail(#claim, __LINE__))

struct bytes {
	u8 data[128];
	u32 len;
};

static FILE *vectors;

static void fail(const char *claim, int line)
{
	fprintf(stderr, "%s:%d: %s\n", __FILE__, line, claim);
	exit(1);
}

/* The vectors have their own ephemeral keys. */
void get_random_bytes(void *buf, size_t len)
{
	abort();
}

static struct bytes vector(const char *name)
{
	size_t len = strlen(name);
	struct bytes bytes = {};
	char line[512];

	rewind(vectors);
	do {
		MUST(fgets(line, sizeof(line), vectors));
	} while (strncmp(line, name, len) || line[len] != ' ');
	while (sscanf(line + len + 2 * bytes.len + 1, "%2hhx", bytes.data + bytes.len) == 1)
		MUST(++bytes.len < sizeof(bytes.data));
	return bytes;
}

static struct bytes numbered(const char *name, int number)
{
	char text[32];

	snprintf(text, sizeof(text), "%s%d", name, number);
	return vector(text);
}

static bool matches(const u8 *data, size_t len, struct bytes wanted)
{
	return len == wanted.len && !memcmp(data, wanted.data, len);
}

static void begin(struct dstb_noise *noise, int end)
{
	struct bytes psk = vector("psk"), prologue = vector("prologue");
	struct bytes ephemeral = numbered("ephemeral", end);

	dstb_noise_init(noise, psk.data, ephemeral.data, prologue.data, prologue.len);
}

static void check_each_bit_counts(const struct dstb_noise *reader, struct bytes message)
{
	for (u32 bit = 0; bit < 8 * message.len; bit++) {
		struct dstb_noise noise = *reader;
		struct bytes changed = message;

		changed.data[bit / 8] ^= 1 << bit % 8;
		MUST(!dstb_noise_read(&noise, changed.data, message.len - DST_WIRE_NOISE));
	}
}

static void check_handshake(struct dstb_noise *writer, struct dstb_noise *reader, int number)
{
	struct bytes payload = numbered("payload", number);
	struct bytes message = { .len = payload.len + DST_WIRE_NOISE };

	memcpy(message.data + LEN, payload.data, payload.len);
	MUST(dstb_noise_write(writer, message.data, payload.len));
	MUST(matches(message.data, message.len, numbered("message", number)));
	check_each_bit_counts(reader, message);
	MUST(dstb_noise_read(reader, message.data, payload.len));
	MUST(matches(message.data + LEN, payload.len, payload));
}

/* DST sends no transport messages of Noise. But only they show the keys of Split(). */
static void check_transport(const u8 *key, int number)
{
	u8 nonce[CHACHA_POLY1305_NONCE_SIZE] = { [4] = number / 2 - 1 };
	struct bytes text = numbered("payload", number);
	struct chacha_poly1305_ctx ctx;

	chacha_poly1305_set_key(&ctx, key);
	chacha_poly1305_set_nonce(&ctx, nonce);
	chacha_poly1305_encrypt(&ctx, text.len, text.data, text.data);
	nettle_digest(chacha_poly1305, &ctx, DST_WIRE_TAG, text.data + text.len);
	MUST(matches(text.data, text.len + DST_WIRE_TAG, numbered("message", number)));
}

static void check_split(struct dstb_noise *noise)
{
	static const struct dstb_noise erased;
	u8 secrets[2][LEN];

	MUST(matches(noise->h, LEN, vector("hash")));
	dstb_noise_split(noise, secrets);
	MUST(!memcmp(noise, &erased, sizeof(erased)));
	for (int number = 2; number < 6; number++)
		check_transport(secrets[number % 2], number);
}

/* With a public key of low order, the secrets would depend on the psk alone. */
static void check_low_order(u8 point)
{
	u8 message[DST_WIRE_NOISE];
	struct dstb_noise noise;

	begin(&noise, 1);
	noise.re[0] = point;
	noise.messages = 1;
	MUST(!dstb_noise_write(&noise, message, 0));
}

static void check_record_key(void)
{
	struct bytes secret = vector("secret");
	struct dstb_record_key key;

	dstb_record_key_derive(&key, secret.data);
	MUST(matches(key.key, sizeof(key.key), vector("key")));
	MUST(matches(key.iv, sizeof(key.iv), vector("iv")));
}

int main(int argc, char **argv)
{
	struct dstb_noise first, second;

	MUST(argc == 2);
	vectors = fopen(argv[1], "r");
	MUST(vectors);
	begin(&first, 0);
	begin(&second, 1);
	check_handshake(&first, &second, 0);
	check_handshake(&second, &first, 1);
	check_split(&first);
	check_split(&second);
	check_low_order(0);
	check_low_order(1);
	check_record_key();
	return 0;
}
