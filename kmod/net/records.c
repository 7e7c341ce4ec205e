// SPDX-License-Identifier: GPL-2.0
/*
 * Gives the kernel's layer for TLS records its keys, as a TLS library does after its handshake.
 */
#include <linux/module.h>
#include <linux/sched/mm.h>
#include <linux/tls.h>
#include <net/tcp.h>

#include "lib/compat.h"
#include "lib/fault.h"
#include "lib/message.h"
#include "net/records.h"

/* A reconnect must not need modprobe, whose file system may be on the volume. */
MODULE_SOFTDEP("pre: tls gcm");

/* Returns false if this kernel was built without something that encryption needs. */
bool dstb_records_are_available(void)
{
	return DSTB_CAN_ENCRYPT && !dstb_fault_no_records;
}

static int set_key(struct socket *sock, int direction, const struct dstb_record_key *key)
{
	struct tls12_crypto_info_aes_gcm_128 info = {
		.info = { TLS_1_3_VERSION, TLS_CIPHER_AES_GCM_128 },
	};
	int err;

	memcpy(info.key, key->key, sizeof(info.key));
	memcpy(info.salt, key->iv, sizeof(info.salt));
	memcpy(info.iv, key->iv + sizeof(info.salt), sizeof(info.iv));
	err = sock->ops->setsockopt(sock, SOL_TLS, direction, KERNEL_SOCKPTR(&info), sizeof(info));
	memzero_explicit(&info, sizeof(info));
	return err;
}

/**
 * dstb_records_start() - encrypt all that a socket sends and receives from now on
 * @sock:	a connected socket with its own callbacks. Records may have arrived already
 * @keys:	are erased
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno for dstb_records_error(). The socket is of no use then.
 */
int dstb_records_start(struct socket *sock, struct dstb_record_keys *keys)
{
	unsigned int noio = memalloc_noio_save();
	int err = !sk_is_tcp(sock->sk) ? -EPROTOTYPE :
		  sock->ops->setsockopt(sock, SOL_TCP, TCP_ULP, KERNEL_SOCKPTR("tls"), 4) ?:
		  set_key(sock, TLS_TX, &keys->send) ?: set_key(sock, TLS_RX, &keys->receive);

	memalloc_noio_restore(noio);
	memzero_explicit(keys, sizeof(*keys));
	return err;
}

/* Describes an error of dstb_records_start(). */
const char *dstb_records_error(int err)
{
	return err == -ENOENT ? "the module tls or gcm is missing. Run 'modprobe -a tls gcm'" :
				dstb_strerror(err);
}

/* Returns true if a socket is encrypted: by dstb_records_start(), or by tlshd. */
bool dstb_has_records(const struct socket *sock)
{
	return sk_is_tcp(sock->sk) && inet_csk_has_ulp(sock->sk) &&
	       !strcmp(inet_csk(sock->sk)->icsk_ulp_ops->name, "tls");
}
