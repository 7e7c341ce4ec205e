// SPDX-License-Identifier: GPL-2.0
/*
 * The records of the peers, as in section 5 of RFC 8446. This shares no code with those of
 * dst-serve.
 */
#include <nettle/gcm.h>

#include "format/primitives.h"
#include "handshake.h"

#define MAX_RECORD	(RECORD_EXTRA + MAX_TEXT)

/* Encrypts or decrypts the next record in its place, and computes its @tag. */
static void crypt_record(struct cipher *cipher, bool seals, u8 *record, size_t size, u8 *tag)
{
	size_t len = size - RECORD_HEAD - DST_WIRE_TAG;
	u8 nonce[sizeof(cipher->key.iv)], *text = record + RECORD_HEAD;
	struct gcm_aes128_ctx ctx;

	memcpy(nonce, cipher->key.iv, sizeof(nonce));
	nonce[sizeof(nonce) - 2] ^= cipher->number >> 8;
	nonce[sizeof(nonce) - 1] ^= cipher->number++;
	gcm_aes128_set_key(&ctx, cipher->key.key);
	gcm_aes128_set_iv(&ctx, sizeof(nonce), nonce);
	gcm_aes128_update(&ctx, RECORD_HEAD, record);
	(seals ? gcm_aes128_encrypt : gcm_aes128_decrypt)(&ctx, len, text, text);
	nettle_digest(gcm_aes128, &ctx, DST_WIRE_TAG, tag);
}

/* Makes a @record of @len bytes of @text, with that content @type. Returns its size. */
size_t record_seal(struct cipher *cipher, u8 *record, const void *text, size_t len, u8 type,
		   size_t padding)
{
	size_t size = RECORD_EXTRA + len + padding, rest = size - RECORD_HEAD;

	memcpy(record, (u8[]) { APPLICATION_DATA, 3, 3, rest >> 8, rest }, RECORD_HEAD);
	memcpy(record + RECORD_HEAD, text, len);
	record[RECORD_HEAD + len] = type;
	memset(record + RECORD_HEAD + len + 1, 0, padding);
	crypt_record(cipher, true, record, size, record + size - DST_WIRE_TAG);
	return size;
}

static size_t size_of(const struct reader *reader)
{
	if (reader->have < RECORD_HEAD)
		return RECORD_HEAD;
	return RECORD_HEAD + (reader->record[3] << 8 | reader->record[4]);
}

static ssize_t open_record(struct reader *reader, size_t size)
{
	static const u8 start[] = { APPLICATION_DATA, 3, 3 };
	u8 tag[DST_WIRE_TAG], *text = reader->record + RECORD_HEAD;
	size_t len;

	if (size <= RECORD_EXTRA || memcmp(reader->record, start, sizeof(start)))
		return -1;
	crypt_record(&reader->cipher, false, reader->record, size, tag);
	for (len = size - RECORD_EXTRA; len && !text[len]; len--)
		;
	if (memcmp(tag, reader->record + size - sizeof(tag), sizeof(tag)))
		return -1;
	return len && text[len] == APPLICATION_DATA ? (ssize_t)len : -1;
}

/**
 * record_take() - consume bytes, up to the end of the next header or record
 * @reader:	its record gets the data, behind the header
 * @bytes:	is advanced
 * @end:	of the bytes
 *
 * Return: the length of the data, 0 if the record is not complete, or -1 if it is invalid.
 */
ssize_t record_take(struct reader *reader, const u8 **bytes, const u8 *end)
{
	size_t size, part = min(size_of(reader) - reader->have, (size_t)(end - *bytes));

	memcpy(reader->record + reader->have, *bytes, part);
	reader->have += part;
	*bytes += part;
	size = size_of(reader);
	if (size > MAX_RECORD)
		return -1;
	if (reader->have < size)
		return 0;
	reader->have = 0;
	return open_record(reader, size);
}
