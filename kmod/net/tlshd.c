// SPDX-License-Identifier: GPL-2.0
/*
 * TLS handshakes through the kernel's handshake service, as in drivers/nvme/host/tcp.c.
 *
 * Pre-shared keys are in the keyring ".nvme", because tlshd searches that one without being told.
 * Each is there twice: with the type "psk" for tlshd at the target, and with the type "user" for
 * the initiator, because no module can search for a "psk". Containers can read them, so they only
 * encrypt: the peer still has to prove the secret from which they are derived.
 *
 * Certificates are named in tlshd.conf. tlshd verifies them, and returns the peer's as a key.
 */
#include <keys/asymmetric-type.h>
#include <keys/user-type.h>
#include <linux/key.h>
#include <linux/module.h>
#include <linux/net.h>
#include <linux/nvme-keyring.h>
#include <net/sock.h>

#include <net/handshake.h>

#include "format/proof.h"
#include "format/subject.h"
#include "net/addr.h"
#include "net/tlshd.h"
#include "uapi/dst_wire.h"

static struct key *find_key(const char *name, u32 secret_id, key_serial_t *keyring_id)
{
	typeof(nvme_keyring_id) *get_id = symbol_get(nvme_keyring_id);
	char description[DSTB_TLS_IDENTITY_LEN];
	struct key *keyring;
	key_ref_t key;

	if (!get_id)
		return NULL;
	*keyring_id = get_id();
	symbol_put(nvme_keyring_id);
	keyring = key_lookup(*keyring_id);
	if (IS_ERR(keyring))
		return NULL;
	snprintf(description, sizeof(description), DSTB_TLS_IDENTITY, name, secret_id);
	key = keyring_search(make_key_ref(keyring, true), &key_type_user, description, false);
	key_put(keyring);
	return IS_ERR(key) ? NULL : key_ref_to_ptr(key);
}

static void take_certificate(struct dstb_tls *tls, struct key *key)
{
	const struct asymmetric_key_id *subject;
	char name[DSTB_HOST_LEN];

	if (strcmp(key->type->name, "asymmetric") || !asymmetric_key_ids(key))
		return;
	subject = asymmetric_key_ids(key)->id[2];
	if (subject && dstb_subject_name(subject->data, subject->len, name, sizeof(name)))
		snprintf(tls->name, sizeof(tls->name), "cert:%s", name);
}

static void finish(struct dstb_tls *tls, int status)
{
	tls->status = status;
	if (tls->notify)
		tls->notify(tls);
	complete_all(&tls->done);
}

static void handshake_done(void *data, int status, key_serial_t peer)
{
	finish(data, status ? -EKEYREJECTED : 0);
}

/* tlshd also reports success for a client without a certificate. Then there is no @peer. */
static void x509_server_done(void *data, int status, key_serial_t peer)
{
	struct key *key = status ? NULL : key_lookup(peer);
	struct dstb_tls *tls = data;

	if (!IS_ERR_OR_NULL(key)) {
		take_certificate(tls, key);
		key_put(key);
	}
	finish(tls, status ? -EKEYREJECTED : tls->name[0] ? 0 : -ENODATA);
}

/*
 * Without a name for the client, tlshd would ask the DNS. It also stores the client's certificate
 * under this name, in place of the last one. So handshakes at the same time need different names.
 */
static const char *client_label(void)
{
	static char labels[64][16];
	static DEFINE_MUTEX(lock);
	static u32 next;

	guard(mutex)(&lock);
	next = (next + 1) % ARRAY_SIZE(labels);
	if (!labels[next][0])
		snprintf(labels[next], sizeof(labels[next]), "dst-peer-%u", next);
	return labels[next];
}

static int submit(struct dstb_tls *tls, struct socket *sock, const struct dstb_addr *target)
{
	bool psk = tls->method == DST_WIRE_TLS_PSK;
	struct tls_handshake_args args = {
		.ta_sock = sock,
		.ta_done = target || psk ? handshake_done : x509_server_done,
		.ta_data = tls,
		.ta_peername = target && *target->host ? target->host : client_label(),
		.ta_timeout_ms = DST_WIRE_HANDSHAKE_MS,
	};
	struct key *key;

	if (!target)
		return (psk ? tls_server_hello_psk : tls_server_hello_x509)(&args, GFP_KERNEL);
	if (!psk)
		return tls_client_hello_x509(&args, GFP_KERNEL);
	key = find_key(target->key, tls->secret_id, &args.ta_keyring);
	if (!key)
		return -ENOKEY;
	args.ta_my_peerids[args.ta_num_peerids++] = key_serial(key);
	key_put(key);
	return tls_client_hello_psk(&args, GFP_KERNEL);
}

/**
 * dstb_tls_begin() - hand a socket to tlshd
 * @tls:	the handshake, with its method
 * @sock:	a connected TCP socket with its own callbacks. If there is no memory for its file,
 *		it is released and set to NULL
 * @target:	at the initiator, the address of the target; NULL at the target
 *
 * Context: process, may sleep.
 * Return: 0, and dstb_tls_end() must follow; or a negative errno for dstb_tls_error().
 */
int dstb_tls_begin(struct dstb_tls *tls, struct socket **sock, const struct dstb_addr *target)
{
	int err;

	if (IS_ERR(sock_alloc_file(*sock, O_CLOEXEC, NULL))) {
		*sock = NULL;
		return -ENOMEM;
	}
	init_completion(&tls->done);
	err = submit(tls, *sock, target);
	if (!err)
		tls->sock = *sock;
	return err;
}

/**
 * dstb_tls_end() - get the result of a handshake, and cancel it if it is not done
 * @tls:	the handshake; it need not have begun
 *
 * Context: process; may sleep, but waits neither for the peer nor for tlshd.
 * Return: 0 if the socket is encrypted now, or a negative errno for dstb_tls_error().
 */
int dstb_tls_end(struct dstb_tls *tls)
{
	struct socket *sock = tls->sock;

	tls->sock = NULL;
	if (!sock || tls_handshake_cancel(sock->sk))
		return -ETIMEDOUT;
	wait_for_completion(&tls->done);
	return tls->status;
}
