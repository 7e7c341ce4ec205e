/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Addresses of exports. transport.c implements the functions.
 */
#ifndef _DSTB_ADDR_H
#define _DSTB_ADDR_H

#ifdef __KERNEL__
#include <linux/socket.h>
#include <linux/types.h>
#else
#include "lib/user_kernel.h"
#endif

#include "uapi/dst_wire.h"

struct dstb_errmsg;

#define DSTB_ADDR_TEXT	128
#define DSTB_HOST_LEN	65

/* In place of the name of a key that a superblock demands. Such a node is never reached. */
#define DSTB_KEY_NOT_GIVEN	".not-given"

#define DSTB_EXPORT_NAME_LEN	64
#define DSTB_PATH_LEN		256

/**
 * struct dstb_addr - the address on which an export listens
 * @transport:	enum dst_transport
 * @len:	valid bytes of @ss
 * @ss:		the family's address
 * @key:	the name of the key that both ends prove, or empty. TLS then uses certificates
 * @host:	with TLS: the name or address that the target's certificate must have. Also the
 *		name by which @ss was looked up
 * @resolve:	@ss was looked up by @host, and may have changed since
 */
struct dstb_addr {
	u32 transport;
	u32 len;
	struct sockaddr_storage ss;
	char key[DST_WIRE_KEY_NAME];
	char host[DSTB_HOST_LEN];
	bool resolve;
};

int dstb_addr_check(const struct dstb_addr *addr, struct dstb_errmsg *errmsg);
bool dstb_addr_equal(const struct dstb_addr *a, const struct dstb_addr *b);
const char *dstb_addr_text(const struct dstb_addr *addr, char *buf, size_t size);

#endif /* _DSTB_ADDR_H */
