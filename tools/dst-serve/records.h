/* SPDX-License-Identifier: GPL-2.0 */
/*
 * TLS 1.3 records with the keys of DST's own handshake, on a socket that does not block.
 */
#ifndef DST_SERVE_RECORDS_H
#define DST_SERVE_RECORDS_H

#include <sys/uio.h>

#include "format/noise.h"

struct records;

struct records *records_new(struct dstb_record_keys *keys);
ssize_t records_read(struct records *records, int fd, void *buf, size_t size);
bool records_have_input(const struct records *records);
ssize_t records_write(struct records *records, int fd, const struct iovec *vecs, int nr);
void records_free(struct records *records);

#endif /* DST_SERVE_RECORDS_H */
