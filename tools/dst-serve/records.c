// SPDX-License-Identifier: GPL-2.0
/*
 * The record layer of RFC 8446, section 5, for application data alone. The kernel's own may be
 * missing where dst-serve runs, and GnuTLS uses its own only after its own handshake.
 */
#include <gnutls/crypto.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "lib/user_kernel.h"
#include "records.h"

#define HEAD		5U
#define MAX_TEXT	16384U
#define MAX_RECORD	(HEAD + MAX_TEXT + 1 + DST_WIRE_TAG)
#define BATCH		(4 * MAX_RECORD)	/* for one system call */
#define DATA		23			/* the content type application_data */

/**
 * struct direction - the records that are sent, or those that are received
 * @cipher:	has the key
 * @iv:		of all records
 * @number:	of the next record
 * @at:		the first byte of @wire that is not sent, or not decrypted
 * @end:	the end of its contents
 * @wire:	encrypted records
 */
struct direction {
	gnutls_aead_cipher_hd_t cipher;
	u8 iv[12];
	u64 number;
	size_t at;
	size_t end;
	u8 wire[BATCH];
};

/**
 * struct records - an encrypted connection
 * @out:	what it sends
 * @in:		what it receives
 * @unsent:	bytes of the caller that the records in @out have
 * @text_at:	the first byte of @text that the caller has not got
 * @text_end:	the end of its contents
 * @text:	the last record of @in, decrypted
 */
struct records {
	struct direction out;
	struct direction in;
	size_t unsent;
	size_t text_at;
	size_t text_end;
	u8 text[MAX_TEXT + 1];
};

static bool set_key(struct direction *dir, struct dstb_record_key *key)
{
	gnutls_datum_t datum = { key->key, sizeof(key->key) };

	memcpy(dir->iv, key->iv, sizeof(dir->iv));
	return !gnutls_aead_cipher_init(&dir->cipher, GNUTLS_CIPHER_AES_128_GCM, &datum);
}

/* Erases the @keys. Returns NULL without memory. */
struct records *records_new(struct dstb_record_keys *keys)
{
	struct records *records = calloc(1, sizeof(*records));
	bool ok = records && set_key(&records->out, &keys->send) &&
		  set_key(&records->in, &keys->receive);

	explicit_bzero(keys, sizeof(*keys));
	if (ok)
		return records;
	records_free(records);
	return NULL;
}

void records_free(struct records *records)
{
	if (!records)
		return;
	if (records->out.cipher)
		gnutls_aead_cipher_deinit(records->out.cipher);
	if (records->in.cipher)
		gnutls_aead_cipher_deinit(records->in.cipher);
	free(records);
}

static void next_nonce(struct direction *dir, u8 *nonce)
{
	u64 number = dir->number++;
	size_t i;

	for (i = sizeof(dir->iv); i--; number >>= 8)
		nonce[i] = dir->iv[i] ^ (u8)number;
}

static ssize_t failure(int err)
{
	errno = err;
	return -1;
}

/* ---- receiving ---- */

/* Returns the bytes of the next record, with its header. Before that has arrived, more than it. */
static size_t next_size(const struct direction *in)
{
	const u8 *head = in->wire + in->at;

	return HEAD + (in->end - in->at < HEAD ? 1 : (size_t)head[3] << 8 | head[4]);
}

static bool has_record(const struct direction *in)
{
	return in->end - in->at >= next_size(in) || next_size(in) > MAX_RECORD;
}

/* The tag covers the header. So only its length needs a check. */
static bool decrypt(struct records *records)
{
	struct direction *in = &records->in;
	size_t size = next_size(in), len = sizeof(records->text);
	const u8 *head = in->wire + in->at;
	u8 nonce[sizeof(in->iv)];

	next_nonce(in, nonce);
	if (size > MAX_RECORD || size <= HEAD + DST_WIRE_TAG ||
	    gnutls_aead_cipher_decrypt(in->cipher, nonce, sizeof(nonce), head, HEAD, DST_WIRE_TAG,
				       head + HEAD, size - HEAD, records->text, &len))
		return false;
	in->at += size;
	while (len > 1 && !records->text[len - 1])
		len--;
	records->text_at = 0;
	records->text_end = len - 1;
	return len > 1 && records->text[len - 1] == DATA;
}

/* Like read(). EBADMSG means a record that is forged, or has no data. */
ssize_t records_read(struct records *records, int fd, void *buf, size_t size)
{
	struct direction *in = &records->in;
	ssize_t got;

	while (!records_have_input(records)) {
		memmove(in->wire, in->wire + in->at, in->end - in->at);
		in->end -= in->at;
		in->at = 0;
		got = recv(fd, in->wire + in->end, sizeof(in->wire) - in->end, 0);
		if (got <= 0)
			return got;
		in->end += (size_t)got;
	}
	if (records->text_at == records->text_end && !decrypt(records))
		return failure(EBADMSG);
	size = min(size, records->text_end - records->text_at);
	memcpy(buf, records->text + records->text_at, size);
	records->text_at += size;
	return (ssize_t)size;
}

/* Returns true if there is more to read, although the socket may be empty. */
bool records_have_input(const struct records *records)
{
	return records->text_at < records->text_end || has_record(&records->in);
}

/* ---- sending ---- */

/* @text has room for one more byte. */
static bool encrypt(struct records *records, u8 *text, size_t len)
{
	struct direction *out = &records->out;
	u8 *head = out->wire + out->end, nonce[sizeof(out->iv)];
	size_t size = len + 1 + DST_WIRE_TAG;

	memcpy(head, (u8[]) { DATA, 3, 3, (u8)(size >> 8), (u8)size }, HEAD);
	text[len] = DATA;
	next_nonce(out, nonce);
	records->unsent += len;
	out->end += HEAD + size;
	return !gnutls_aead_cipher_encrypt(out->cipher, nonce, sizeof(nonce), head, HEAD,
					   DST_WIRE_TAG, text, len + 1, head + HEAD, &size);
}

static bool encrypt_batch(struct records *records, const struct iovec *vecs, int nr)
{
	size_t len = 0, done = 0, part;
	u8 text[MAX_TEXT + 1];

	records->out.at = 0;
	records->out.end = 0;
	while (nr && records->out.end + MAX_RECORD <= BATCH) {
		part = min(vecs->iov_len - done, MAX_TEXT - len);
		memcpy(text + len, (const u8 *)vecs->iov_base + done, part);
		len += part;
		done += part;
		if (done == vecs->iov_len) {
			done = 0;
			vecs++;
			nr--;
		}
		if (nr && len < MAX_TEXT)
			continue;
		if (!encrypt(records, text, len))
			return false;
		len = 0;
	}
	return true;
}

/* Like writev(), for vectors that are not empty. After EAGAIN, repeat it with the same bytes. */
ssize_t records_write(struct records *records, int fd, const struct iovec *vecs, int nr)
{
	struct direction *out = &records->out;
	ssize_t sent;

	if (!records->unsent && !encrypt_batch(records, vecs, nr))
		return failure(EIO);
	sent = send(fd, out->wire + out->at, out->end - out->at, MSG_NOSIGNAL);
	if (sent < 0)
		return sent;
	out->at += (size_t)sent;
	if (out->at < out->end)
		return failure(EAGAIN);
	sent = (ssize_t)records->unsent;
	records->unsent = 0;
	return sent;
}
