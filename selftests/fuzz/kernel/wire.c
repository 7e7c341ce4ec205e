// SPDX-License-Identifier: GPL-2.0
/*
 * Talks to the kernel's target as an initiator, or to its initiator as a target. A step acts on one
 * of four connections. A field with the value FILL gets what the protocol wants there.
 */
#include <arpa/inet.h>
#include <dst/dst.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <linux/tls.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "format/noise.h"
#include "fuzzer.h"

enum verb { CONNECT, MESSAGE, BYTES, SLEEP, CLOSE, NR_VERBS };

/* The options. Their lowest two bits are the connection. */
#define STRANGER	4	/* CONNECT: from an address that may only read */
#define NO_RECORDS	4	/* MESSAGE with Noise: go on sending in the clear */
#define DEAF		8	/* don't read what has come */
#define SHORT		16	/* MESSAGE: don't fill the payload up to its length */
#define KEYED		32	/* in the first step: the volume has the key */

#define FILL		0x7777
#define HEADER		sizeof(struct dst_wire_hdr)
#define LONGEST		((1 << 20) + 4096)
#define NR_LINKS	4
#define MAX_OPEN	64

/**
 * struct link - a connection
 * @fd:		its socket, or 0
 * @epoch:	from the WELCOME
 * @skip:	bytes of a payload that have yet to come
 * @nr_open:	commands without a reply
 * @open:	their headers
 * @auth:	the last AUTH, of either end
 * @proofs:	the right ones, after a CHALLENGE
 * @proven:	the fuzzer has sent its right proof
 * @needs_proof: the kernel has sent CHALLENGE
 * @may_be_clear: a CHALLENGE has had another mark than ENCRYPT
 * @noise:	its exchange
 * @no_records:	the last message had NO_RECORDS
 * @encrypted:	the socket decrypts what it receives
 */
static struct link {
	int fd;
	uint64_t epoch;
	size_t skip;
	unsigned int nr_open;
	struct dst_wire_hdr open[MAX_OPEN];
	struct dst_wire_auth auth;
	struct dstb_proofs proofs;
	bool proven;
	bool needs_proof;
	bool may_be_clear;
	struct dstb_noise noise;
	bool no_records;
	bool encrypted;
} links[NR_LINKS];

static alignas(4096) uint8_t buf[HEADER + LONGEST], blocks[1 << 17];
static uint64_t session;
static pthread_t user;
static int listener;
static uint8_t first_options;

static void hang_up(struct link *link)
{
	if (link->fd)
		close(link->fd);
	*link = (struct link) {};
}

static struct sockaddr_in loopback(uint8_t host, uint16_t port)
{
	return (struct sockaddr_in) { AF_INET, htons(port), { htonl(0x7f000000 | host) } };
}

static int new_socket(uint8_t host, uint16_t port)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
	struct sockaddr_in own = loopback(host, port);

	MUST(!setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger) { 1, 0 },
			 sizeof(struct linger)));
	MUST(!setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)));
	MUST(!bind(fd, (void *)&own, sizeof(own)));
	return fd;
}

static void make_link(struct link *link, bool stranger)
{
	struct sockaddr_in export = loopback(1, 7700);

	hang_up(link);
	if (!listener) {
		link->fd = new_socket(stranger ? 2 : 1, 0);
		MUST(!connect(link->fd, (void *)&export, sizeof(export)));
	} else if (poll(&(struct pollfd) { listener, POLLIN }, 1, 2000) > 0) {
		link->fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
		MUST(link->fd > 0);
	}
}

static size_t payload_of(const struct dst_wire_hdr *h)
{
	if (h->flags & DST_WIRE_F_REPLY)
		return h->op == DST_WIRE_READ ? h->length : 0;
	return h->op <= DST_WIRE_REJECT || h->op == DST_WIRE_WRITE || h->op >= DST_WIRE_AUTH ?
	       h->length : 0;
}

/* That of the key "k" in the script "fixture". */
static const struct dstb_secret *known_secret(void)
{
	static struct dstb_secret secret;

	if (!secret.id)
		dstb_secret_init(&secret, (uint8_t[DST_WIRE_SECRET]) { [31] = 1 });
	return &secret;
}

/* For the fuzzer's ephemeral keys. */
void get_random_bytes(void *buf, size_t len)
{
	memset(buf, 1, len);
}

static bool set_key(const struct link *link, int direction, const struct dstb_record_key *key)
{
	struct tls12_crypto_info_aes_gcm_128 info = {
		.info = { TLS_1_3_VERSION, TLS_CIPHER_AES_GCM_128 },
	};

	memcpy(info.salt, key->iv, sizeof(info.salt));
	memcpy(info.iv, key->iv + sizeof(info.salt), sizeof(info.iv));
	memcpy(info.key, key->key, sizeof(info.key));
	return !setsockopt(link->fd, SOL_TLS, direction, &info, sizeof(info));
}

/* The kernel makes the fuzzer's records, too. It refuses that if the connection has ended. */
static void begin_records(struct link *link)
{
	struct dstb_record_keys keys;

	dstb_exchange_end(&link->noise, listener, &keys);
	link->encrypted = !setsockopt(link->fd, SOL_TCP, TCP_ULP, "tls", sizeof("tls")) &&
			  set_key(link, TLS_RX, &keys.receive) &&
			  (link->no_records || set_key(link, TLS_TX, &keys.send));
	if (!link->encrypted)
		hang_up(link);
}

/* Takes a CHALLENGE of either end. */
static void begin_exchange(struct link *link, const struct dst_wire_long_challenge *challenge)
{
	dstb_proofs_compute(known_secret(), &link->auth, challenge->nonce, &link->proofs);
	dstb_exchange_begin(&link->noise, known_secret(), &link->auth, challenge);
	link->may_be_clear |= dstb_nonce_get_mark(challenge->nonce) != DST_WIRE_MARK_ENCRYPT;
}

/* The kernel has gone on after AUTH. The script "run" demands that this happens in both ways. */
static void check_proven(const struct link *link)
{
	static const char * const texts[] = { "a proof was accepted", "a session was encrypted" };
	static bool said[2];

	MUST(link->proven);
	MUST(link->encrypted || link->may_be_clear);
	if (!said[link->encrypted])
		said[link->encrypted] = fprintf(stderr, "%s\n", texts[link->encrypted]) > 0;
}

static void take_challenge(struct link *link, struct dst_wire_long_challenge *challenge)
{
	begin_exchange(link, challenge);
	if (!dstb_noise_read(&link->noise, challenge->noise, 0))
		link->noise.messages = 0;
}

/* Records follow right behind it. */
static void take_encrypt(struct link *link)
{
	MUST(link->proven && !link->encrypted);
	link->skip = 0;
	if (recv(link->fd, buf, HEADER + DST_WIRE_NOISE, MSG_DONTWAIT) > 0 &&
	    dstb_noise_read(&link->noise, buf + HEADER, 0))
		begin_records(link);
	else
		hang_up(link);
}

static void watch_keys(struct link *link, uint8_t op, void *payload)
{
	link->needs_proof |= op == DST_WIRE_CHALLENGE;
	if (op == DST_WIRE_AUTH)
		memcpy(&link->auth, payload, sizeof(link->auth));
	else if (op == DST_WIRE_CHALLENGE)
		take_challenge(link, payload);
	else if (op == DST_WIRE_ENCRYPT)
		take_encrypt(link);
	else if (op == DST_WIRE_HELLO && first_options & KEYED)
		check_proven(link);
	else if (op == DST_WIRE_WELCOME && link->needs_proof)
		check_proven(link);
}

/* Reads what the kernel has sent. All its headers must be valid. */
static void take_input(struct link *link)
{
	const struct dst_wire_welcome *welcome = (void *)(buf + HEADER);
	const struct dst_wire_hdr *h = (void *)buf;
	ssize_t got;

	while (link->fd) {
		if (link->skip) {
			got = recv(link->fd, buf, MIN(link->skip, sizeof(buf)), MSG_DONTWAIT);
			if (got <= 0)
				return;
			link->skip -= (size_t)got;
			continue;
		}
		if (recv(link->fd, buf, HEADER + sizeof(*welcome), MSG_DONTWAIT | MSG_PEEK) <
		    (ssize_t)HEADER)
			return;
		MUST(h->header_crc == ~crc32c(~0U, h, HEADER - 4));
		link->skip = HEADER + payload_of(h);
		watch_keys(link, h->op, buf + HEADER);
		if (h->op == DST_WIRE_WELCOME) {
			link->epoch = welcome->epoch;
			session = welcome->session;
		} else if (h->op >= DST_WIRE_READ && h->op <= DST_WIRE_PING &&
			   !(h->flags & DST_WIRE_F_REPLY) && link->nr_open < MAX_OPEN) {
			link->open[link->nr_open++] = *h;
		}
	}
}

/* Makes @h the reply to the oldest command. Returns false if there is none. */
static bool fill_reply(struct link *link, struct dst_wire_hdr *h)
{
	if (!link->nr_open)
		return false;
	h->op = h->op ?: link->open->op;
	h->tag = link->open->tag;
	if (h->length == FILL)
		h->length = h->op == DST_WIRE_READ && !h->status ? link->open->length : 0;
	memmove(link->open, link->open + 1, --link->nr_open * HEADER);
	return true;
}

/* FILL as the target's port stands for both ends, and as secret_id for the known secret. */
static void fill_auth(struct link *link, struct dst_wire_auth *auth)
{
	struct sockaddr_in own = {};

	getsockname(link->fd, (void *)&own, &(socklen_t) { sizeof(own) });
	if (auth->ends.target_port == FILL)
		auth->ends = (struct dst_wire_ends) {
			{ [10] = 0xff, 0xff, 127, 0, 0, (uint8_t)ntohl(own.sin_addr.s_addr) },
			{ [10] = 0xff, 0xff, 127, 0, 0, 1 }, ntohs(own.sin_port), 7700,
		};
	if (auth->secret_id == FILL)
		auth->secret_id = known_secret()->id;
	link->auth = *auth;
}

static bool wants_fill(const uint8_t *field)
{
	return (field[0] | field[1] << 8) == FILL;
}

static void fill_proof(struct link *link, uint8_t *proof, const uint8_t *right)
{
	if (!link->auth.secret_id || !wants_fill(proof))
		return;
	memcpy(proof, right, DST_WIRE_SECRET);
	link->proven = true;
}

static void fill_keys(struct link *link, uint8_t op, void *payload)
{
	struct dst_wire_long_challenge *challenge = payload;
	struct dst_wire_hello *hello = payload;

	if (op == DST_WIRE_AUTH) {
		fill_auth(link, payload);
	} else if (op == DST_WIRE_HELLO) {
		fill_proof(link, hello->proof, link->proofs.initiator);
	} else if (op == DST_WIRE_CHALLENGE) {
		dstb_proofs_compute(known_secret(), &link->auth, challenge->nonce, &link->proofs);
		fill_proof(link, challenge->proof, link->proofs.target);
		begin_exchange(link, challenge);
		if (wants_fill(challenge->noise))
			dstb_noise_write(&link->noise, challenge->noise, 0);
	} else if (op == DST_WIRE_ENCRYPT && link->noise.messages == 1 && wants_fill(payload)) {
		dstb_noise_write(&link->noise, payload, 0);
	}
}

static size_t make_message(struct link *link, const struct step *step)
{
	struct dst_wire_welcome *welcome = (void *)(buf + HEADER);
	struct dst_wire_hello *hello = (void *)(buf + HEADER);
	struct dst_wire_hdr *h = (void *)buf;
	size_t len = MAX(step->len, HEADER);

	memset(buf, 0, HEADER + sizeof(*hello));
	memcpy(buf, step->data, step->len);
	if (h->tag == FILL && !fill_reply(link, h))
		return 0;
	if (!(step->options & SHORT) && payload_of(h) <= LONGEST)
		len = HEADER + payload_of(h);
	if (h->op == DST_WIRE_HELLO && hello->session == FILL)
		hello->session = session;
	if (h->op == DST_WIRE_WELCOME)
		link->epoch = welcome->epoch;
	fill_keys(link, h->op, buf + HEADER);
	if (h->epoch == FILL)
		h->epoch = link->epoch;
	if (h->payload_crc == FILL)
		h->payload_crc = len > HEADER ? ~crc32c(~0U, buf + HEADER, len - HEADER) : 0;
	h->header_crc ^= ~crc32c(~0U, h, HEADER - 4);
	return len;
}

static void take_step(const struct step *step)
{
	struct link *link = &links[step->options & 3];

	switch (step->verb % NR_VERBS) {
	case CONNECT:
		make_link(link, step->options & STRANGER);
		break;
	case MESSAGE:
		send(link->fd, buf, make_message(link, step), MSG_DONTWAIT);
		link->no_records = step->options & NO_RECORDS;
		if (link->noise.messages == 2)
			begin_records(link);
		break;
	case BYTES:
		send(link->fd, step->data, step->len, MSG_DONTWAIT);
		break;
	case SLEEP:
		usleep(step->len ? step->data[0] * 40000U : 0);
		break;
	case CLOSE:
		hang_up(link);
	}
	if (step->options & DEAF)
		return;
	usleep(listener ? 20000 : 1000);
	for (link = links; link < links + NR_LINKS; link++)
		if (link->fd)
			take_input(link);
}

static void hang_up_all(void)
{
	for (size_t i = 0; i < NR_LINKS; i++)
		hang_up(&links[i]);
	usleep(10000);
}

const struct subject target = { "target", 300, NULL, take_step, hang_up_all };

static void use_device(const char *path)
{
	uint64_t range[2] = { 0, 1 << 16 };
	int fd = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);

	/* Each request may fail, but must end. */
	(void)!pread(fd, blocks, sizeof(blocks), 0);
	(void)!pwrite(fd, blocks, sizeof(blocks), 4096);
	fsync(fd);
	ioctl(fd, BLKDISCARD, range);
	ioctl(fd, BLKZEROOUT, range);
	(void)!pread(fd, blocks, 4096, 0);
	close(fd);
}

/* Makes a raw volume of the fuzzer's export, uses it, and stops it. */
static void *use_volume(void *arg)
{
	DST_OPTS(dst_volume_opts, opts, .raw = true, .no_wait = true, .connections = 2,
		 .io_timeout_ms = 6000);
	DST_OPTS(dst_volume_stop_opts, stop, .force = true);
	struct dst_handle *dst = dst_handle__new();
	struct dst_volume_spec *spec;
	const char *node = first_options & KEYED ? "dst://127.0.0.1:7701/e?key=k" :
						   "dst://127.0.0.1:7701/e";
	glob_t device;

	opts.data_digest = first_options & STRANGER;
	MUST(!dst_volume_spec__new(dst, "r", NULL, &opts, &spec));
	MUST(!dst_volume_spec__add_node(spec, node, NULL));
	if (!dst_volume__create(dst, spec)) {
		MUST(!glob("/dev/dst[0-9]*", 0, NULL, &device) && device.gl_pathc == 1);
		use_device(*device.gl_pathv);
		globfree(&device);
		MUST(!dst_volume__stop(dst, "r", &stop));
	}
	dst_volume_spec__free(spec);
	dst_handle__free(dst);
	return NULL;
}

/* The options of the first step say whether the volume wants digests, and the key. */
static void initiator_step(const struct step *step)
{
	if (!listener) {
		listener = new_socket(1, 7701);
		MUST(!listen(listener, 8));
		first_options = step->options;
		MUST(!pthread_create(&user, NULL, use_volume, NULL));
	}
	take_step(step);
}

static void initiator_end(void)
{
	hang_up_all();
	if (!listener)
		return;
	close(listener);
	listener = 0;
	MUST(!pthread_join(user, NULL));
}

const struct subject initiator = { "initiator", 100, NULL, initiator_step, initiator_end };
