/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Encrypts a TCP socket with the kernel's layer for TLS records.
 */
#ifndef _DSTB_RECORDS_H
#define _DSTB_RECORDS_H

#include "format/noise.h"

struct socket;

bool dstb_records_are_available(void);
int dstb_records_start(struct socket *sock, struct dstb_record_keys *keys);
const char *dstb_records_error(int err);
bool dstb_has_records(const struct socket *sock);

#endif /* _DSTB_RECORDS_H */
