/* SPDX-License-Identifier: GPL-2.0 */
/*
 * TLS handshakes, for both ends. tlshd does them, and leaves the records to the kernel's TLS.
 */
#ifndef _DSTB_TLS_H
#define _DSTB_TLS_H

#include <linux/completion.h>
#include <linux/errno.h>

#include "net/access.h"
#include "uapi/dst_wire.h"

struct dstb_addr;
struct socket;

/**
 * struct dstb_tls - a handshake and its result
 * @method:	enum dst_wire_tls; set before it begins
 * @secret_id:	at the initiator: of the pre-shared key; set before it begins
 * @notify:	called in the process of tlshd, just before @done is completed. Optional
 * @sock:	its socket, from a successful begin until dstb_tls_end()
 * @done:	tlshd has reported the result
 * @status:	0, or a negative errno
 * @name:	at the target: "cert:NAME" from the certificate of the peer, or empty
 */
struct dstb_tls {
	u32 method;
	u32 secret_id;
	void (*notify)(struct dstb_tls *tls);
	struct socket *sock;
	struct completion done;
	int status;
	char name[DSTB_PEER_NAME_LEN];
};

#if IS_ENABLED(CONFIG_NET_HANDSHAKE) && IS_ENABLED(CONFIG_NVME_KEYRING)
int dstb_tls_begin(struct dstb_tls *tls, struct socket **sock, const struct dstb_addr *target);
int dstb_tls_end(struct dstb_tls *tls);
#else
static inline int dstb_tls_begin(struct dstb_tls *tls, struct socket **sock,
				 const struct dstb_addr *target)
{
	return -EOPNOTSUPP;
}

static inline int dstb_tls_end(struct dstb_tls *tls)
{
	return -EOPNOTSUPP;
}
#endif

/* Describes an error of a handshake. tlshd does not tell the kernel the exact cause. */
static inline const char *dstb_tls_error(const struct dstb_tls *tls, int err)
{
	static const struct {
		int err;
		u32 method;	/* 0: each one */
		const char *text;
	} errors[] = {
		{ -EOPNOTSUPP, 0,
		  "the kernel lacks what TLS needs (CONFIG_NVME_TCP_TLS selects it)",
		},
		{ -ESRCH, 0,
		  "tlshd does not run: install ktls-utils, and run 'systemctl start tlshd'",
		},
		{ -ENOKEY, 0,
		  "the key is not loaded",
		},
		{ -ETIMEDOUT, 0,
		  "the TLS handshake timed out",
		},
		{ -ENODATA, 0,
		  "the peer must send exactly one certificate, with a common name and an RSA or ECDSA key",
		},
		{ -EKEYREJECTED, DST_WIRE_TLS_PSK,
		  "the TLS handshake failed: the key is not loaded on both machines, or differs",
		},
		{ -EKEYREJECTED, DST_WIRE_TLS_X509,
		  "the TLS handshake failed: a certificate has expired, is missing or not trusted, or has the wrong name. See 'journalctl -u tlshd' on both machines",
		},
	};
	u32 i;

	for (i = 0; i < ARRAY_SIZE(errors); i++)
		if (errors[i].err == err && (!errors[i].method || errors[i].method == tls->method))
			return errors[i].text;
	return "the TLS handshake could not begin: try again";
}

#endif /* _DSTB_TLS_H */
