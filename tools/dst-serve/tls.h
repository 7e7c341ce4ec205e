/* SPDX-License-Identifier: GPL-2.0 */
/*
 * TLS 1.3 with GnuTLS, on sockets that do not block.
 */
#ifndef DST_SERVE_TLS_H
#define DST_SERVE_TLS_H

#include <sys/uio.h>

#include "format/proof.h"
#include "loop.h"

/*
 * Paths of the folder with pre-shared keys, and of three PEM files. Each may be NULL. A key that
 * can't be read is an error only if an export "uses" it.
 */
struct tls_files {
	const char *keys;
	const char *ca;
	const char *certificate;
	const char *private_key;
	bool (*uses)(const struct tls_files *files, const char *key);
};

struct tls;

bool tls_load(const struct tls_files *files, char *error);
const struct dstb_secret *current_secret(const char *key, u32 id);
struct tls *tls_new(int fd, u32 method, const char **why);
u32 tls_handshake(struct tls *tls, char *name, size_t size, const char **why);
void tls_end_handshake(struct tls *tls, int fd);
ssize_t tls_read(struct tls *tls, void *buf, size_t size);
bool tls_has_input(struct tls *tls);
ssize_t tls_write(struct tls *tls, const struct iovec *vecs, int nr);
void tls_free(struct tls *tls);

#endif /* DST_SERVE_TLS_H */
