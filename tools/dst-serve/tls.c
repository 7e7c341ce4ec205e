// SPDX-License-Identifier: GPL-2.0
/*
 * TLS 1.3 with GnuTLS. Keys and certificates are read at the start and at a reload, so that a
 * handshake never waits for a disk.
 */
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/key_file.h"
#include "format/subject.h"
#include "tls.h"
#include "uapi/dst_wire.h"

/* A large group for classic Diffie-Hellman would cost a third of a second. */
#define PRIORITIES	"SECURE128:-VERS-ALL:+VERS-TLS1.3:+ECDHE-PSK:-GROUP-DH-ALL"
#define RECORD_BYTES	16384
#define COMMON_NAME	65

/* What one tls_load() has read. A connection keeps the credentials with which it has begun. */
struct credentials {
	u32 users;
	gnutls_psk_server_credentials_t psk;
	gnutls_certificate_credentials_t x509;	/* NULL without a certificate */
	int nr_keys;
	struct dstb_key keys[];
};

struct tls {
	gnutls_session_t session;
	struct credentials *credentials;
	u32 method;				/* enum dst_wire_tls */
	int fd;					/* the socket, which a thread may be using */
	size_t unsent;				/* bytes of a record that GnuTLS still has */
};

static const char wrong_key[] =
	"the TLS handshake failed: the key is not loaded on both machines, or differs";
static const char wrong_certificate[] = {
	"the TLS handshake failed: a certificate has expired, is missing or not trusted, or has the wrong name",
};

static struct credentials *current;

static void put_credentials(struct credentials *cred)
{
	if (!cred || --cred->users)
		return;
	if (cred->psk)
		gnutls_psk_free_server_credentials(cred->psk);
	if (cred->x509)
		gnutls_certificate_free_credentials(cred->x509);
	explicit_bzero(cred->keys, (size_t)cred->nr_keys * sizeof(*cred->keys));
	free(cred);
}

static const struct dstb_secret *find_secret(const struct credentials *cred, const char *key,
					     u32 id)
{
	int i;

	for (i = 0; cred && i < cred->nr_keys; i++)
		if (!strcmp(cred->keys[i].name, key))
			return dstb_key_secret(&cred->keys[i], id);
	return NULL;
}

/* Like dstb_key_secret(), for the key with this name. The result lasts until the next reload. */
const struct dstb_secret *current_secret(const char *key, u32 id)
{
	return find_secret(current, key, id);
}

/* @identity is a DSTB_TLS_IDENTITY. */
static int give_key(gnutls_session_t session, const char *identity, gnutls_datum_t *datum)
{
	struct tls *tls = gnutls_session_get_ptr(session);
	const struct dstb_secret *secret = NULL;
	char name[DST_WIRE_KEY_NAME];
	int end = 0;
	u32 id;

	if (sscanf(identity, "dst:%31[^:]:%8x:%n", name, &id, &end) == 2 && end && !identity[end])
		secret = find_secret(tls->credentials, name, id);
	datum->data = secret ? gnutls_malloc(DST_WIRE_SECRET) : NULL;
	if (!datum->data)
		return -1;
	dstb_secret_derive_psk(secret, datum->data);
	datum->size = DST_WIRE_SECRET;
	return 0;
}

static bool read_keys(struct credentials *cred, const struct tls_files *files,
		      struct dirent **entries, int nr, char *error)
{
	const char *name;
	int i;

	if (gnutls_psk_allocate_server_credentials(&cred->psk))
		return fail(error, "out of memory");
	gnutls_psk_set_server_credentials_function(cred->psk, give_key);
	for (i = 0; i < nr; i++) {
		name = entries[i]->d_name;
		if (read_key(files->keys, name, &cred->keys[cred->nr_keys], error, ERROR_SIZE))
			cred->nr_keys++;
		else if (!files->uses(files, name))
			say("warning: no export uses this key: %s", error);
		else
			return false;
	}
	return true;
}

static struct credentials *load_keys(const struct tls_files *files, char *error)
{
	const char *folder = files->keys;
	struct dirent **entries = NULL;
	int nr = folder ? scan_keys(folder, &entries) : 0;
	struct credentials *cred;

	if (nr < 0) {
		fail(error, "can't read the keys in %s: %s. --keys names another folder", folder,
		     strerror(errno));
		return NULL;
	}
	cred = calloc(1, sizeof(*cred) + (size_t)nr * sizeof(*cred->keys));
	if (cred)
		cred->users = 1;
	else
		fail(error, "out of memory");
	if (cred && !read_keys(cred, files, entries, nr, error)) {
		put_credentials(cred);
		cred = NULL;
	}
	while (entries && nr--)
		free(entries[nr]);
	free(entries);
	return cred;
}

static bool load_certificate(struct credentials *cred, const struct tls_files *files, char *error)
{
	int result;

	if (!files->ca && !files->certificate && !files->private_key)
		return true;
	if (!files->ca || !files->certificate || !files->private_key)
		return fail(error, "certificates need all of --ca, --certificate, --private-key");
	if (gnutls_certificate_allocate_credentials(&cred->x509))
		return fail(error, "out of memory");
	result = gnutls_certificate_set_x509_trust_file(cred->x509, files->ca, GNUTLS_X509_FMT_PEM);
	if (result <= 0)
		return fail(error, "can't use %s: %s", files->ca,
			    result ? gnutls_strerror(result) : "it has no certificate");
	result = gnutls_certificate_set_x509_key_file(cred->x509, files->certificate,
						      files->private_key, GNUTLS_X509_FMT_PEM);
	return result >= 0 || fail(error, "can't use %s with %s: %s", files->certificate,
				   files->private_key, gnutls_strerror(result));
}

/* Replaces the keys and certificates. After an error, the old ones stay. */
bool tls_load(const struct tls_files *files, char *error)
{
	struct credentials *cred = load_keys(files, error);

	if (!cred || !load_certificate(cred, files, error)) {
		put_credentials(cred);
		return false;
	}
	if (files->keys && !cred->nr_keys)
		say("warning: no peer can prove a key: %s has none", files->keys);
	put_credentials(current);
	current = cred;
	return true;
}

/* Prepares a handshake with an enum dst_wire_tls. Returns NULL and sets @why if it can't. */
struct tls *tls_new(int fd, u32 method, const char **why)
{
	bool psk = method == DST_WIRE_TLS_PSK;
	struct tls *tls;

	*why = "on the target, dst-serve has no certificate (--certificate)";
	if (!current || (!psk && !current->x509))
		return NULL;
	*why = "the target is out of memory";
	tls = calloc(1, sizeof(*tls));
	/* The kernel's TLS ends a connection when it gets a session ticket. */
	if (!tls || gnutls_init(&tls->session, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS |
						GNUTLS_NO_SIGNAL)) {
		free(tls);
		return NULL;
	}
	tls->method = method;
	tls->credentials = current;
	current->users++;
	gnutls_session_set_ptr(tls->session, tls);
	tls->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	gnutls_transport_set_int(tls->session, tls->fd);
	if (!psk) {
		gnutls_certificate_server_set_request(tls->session, GNUTLS_CERT_REQUIRE);
		gnutls_session_set_verify_cert(tls->session, NULL, 0);
	}
	if (tls->fd >= 0 && !gnutls_priority_set_direct(tls->session, PRIORITIES, NULL) &&
	    !gnutls_credentials_set(tls->session, psk ? GNUTLS_CRD_PSK : GNUTLS_CRD_CERTIFICATE,
				    psk ? (void *)current->psk : (void *)current->x509))
		return tls;
	tls_free(tls);
	return NULL;
}

static bool get_common_name(gnutls_session_t session, char *name)
{
	unsigned int nr = 0, head;
	const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &nr);
	gnutls_datum_t subject = { 0 };
	gnutls_x509_crt_t certificate;
	bool found = false;

	if (!nr || gnutls_x509_crt_init(&certificate))
		return false;
	if (!gnutls_x509_crt_import(certificate, chain, GNUTLS_X509_FMT_DER) &&
	    !gnutls_x509_crt_get_raw_dn(certificate, &subject) && subject.size > 1) {
		/* Skip the tag and the length of the sequence. */
		head = subject.data[1] & 0x80 ? 2U + (subject.data[1] & 0x7f) : 2;
		found = head <= subject.size &&
			dstb_subject_name(subject.data + head, subject.size - head, name,
					  COMMON_NAME);
	}
	gnutls_free(subject.data);
	gnutls_x509_crt_deinit(certificate);
	return found;
}

/**
 * tls_handshake() - go on with the handshake
 * @tls:	the connection
 * @name:	gets "cert:NAME" when a handshake with certificates has succeeded
 * @size:	of @name
 * @why:	gets the reason if it has failed, and is not changed otherwise
 *
 * Context: any one thread. It has its own descriptor, so the caller may close the socket meanwhile.
 * Return: the events of epoll to wait for, or 0 if the handshake has ended.
 */
u32 tls_handshake(struct tls *tls, char *name, size_t size, const char **why)
{
	int err = gnutls_handshake(tls->session);
	char common[COMMON_NAME];

	if (err == GNUTLS_E_AGAIN || err == GNUTLS_E_INTERRUPTED)
		return gnutls_record_get_direction(tls->session) ? EPOLLOUT : EPOLLIN;
	if (err)
		gnutls_alert_send_appropriate(tls->session, err);
	if (tls->method == DST_WIRE_TLS_PSK)
		*why = err ? wrong_key : *why;
	else if (err)
		*why = wrong_certificate;
	else if (get_common_name(tls->session, common))
		scnprintf(name, size, "cert:%s", common);
	else
		*why = "the peer must send a certificate with exactly one common name";
	return 0;
}

/* After the handshake, the connection uses the caller's descriptor @fd alone. -1 means none. */
void tls_end_handshake(struct tls *tls, int fd)
{
	if (tls->fd >= 0)
		close(tls->fd);
	tls->fd = -1;
	gnutls_transport_set_int(tls->session, fd);
}

static ssize_t with_errno(ssize_t result)
{
	if (result >= 0)
		return result;
	errno = result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED ? EAGAIN : ECONNRESET;
	return -1;
}

/* Like read(). */
ssize_t tls_read(struct tls *tls, void *buf, size_t size)
{
	return with_errno(gnutls_record_recv(tls->session, buf, size));
}

/* Returns true if there is more to read, although the socket may be empty. */
bool tls_has_input(struct tls *tls)
{
	return gnutls_record_check_pending(tls->session);
}

/* Like writev(). After EAGAIN, the next call must begin with the same bytes. */
ssize_t tls_write(struct tls *tls, const struct iovec *vecs, int nr)
{
	char record[RECORD_BYTES];
	size_t len = 0, part;
	ssize_t sent;

	for (; !tls->unsent && nr && len < sizeof(record); vecs++, nr--, len += part) {
		part = min(vecs->iov_len, sizeof(record) - len);
		memcpy(record + len, vecs->iov_base, part);
	}
	sent = with_errno(gnutls_record_send(tls->session, len ? record : NULL, len));
	tls->unsent = sent < 0 ? tls->unsent + len : 0;
	return sent;
}

void tls_free(struct tls *tls)
{
	if (!tls)
		return;
	tls_end_handshake(tls, -1);
	gnutls_deinit(tls->session);
	put_credentials(tls->credentials);
	free(tls);
}
