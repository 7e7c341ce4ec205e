// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink handlers for pre-shared keys.
 */
#include <linux/random.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "control/netlink.h"
#include "net/keys.h"

int dstb_nl_key_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[DST_A_KEY_SECRETS];
	u8 *secrets = attr ? nla_data(attr) : NULL;
	u32 bytes = attr ? nla_len(attr) : 0;
	char name[DST_WIRE_KEY_NAME];
	int err;

	if (bytes % DST_WIRE_SECRET || bytes / DST_WIRE_SECRET > DSTB_MAX_SECRETS)
		return dstb_error(msg_of(info), -EINVAL, "a key has up to %u secrets of %u bytes",
				  DSTB_MAX_SECRETS, DST_WIRE_SECRET);
	/* Early in a boot, nonces could repeat. A handshake has no time to wait for better ones. */
	err = dstb_netlink_name(info->attrs[DST_A_KEY_NAME], "key", name, sizeof(name),
				msg_of(info)) ?: wait_for_random_bytes() ?:
	      dstb_key_set(genl_info_net(info), name, secrets, bytes / DST_WIRE_SECRET);
	if (secrets)
		memzero_explicit(secrets, bytes);
	return err;
}

int dstb_nl_key_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	char name[DST_WIRE_KEY_NAME];
	void *head;

	for (; dstb_key_name(sock_net(skb->sk), ctx->part, name); ctx->part++) {
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_KEY_GET);
		if (dstb_netlink_dump_end(skb, head,
					  !head || nla_put_string(skb, DST_A_KEY_NAME, name)))
			return -EMSGSIZE;
	}
	return 0;
}
