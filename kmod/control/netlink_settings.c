// SPDX-License-Identifier: GPL-2.0
/*
 * The settings of a volume in netlink. Each has the same attribute in all requests and replies.
 */
#include <net/genetlink.h>

#include "control/netlink.h"
#include "volume/volume.h"

static const struct {
	u16 attr;
	u8 type;
} attrs[] = {
	[DST_SET_IO_TIMEOUT_MS] = { DST_A_VOLUME_IO_TIMEOUT_MS, NLA_U32 },
	[DST_SET_GRACE_MS] = { DST_A_VOLUME_GRACE_MS, NLA_U32 },
	[DST_SET_RESYNC_LIMIT] = { DST_A_VOLUME_RESYNC_LIMIT, NLA_U64 },
	[DST_SET_PAUSED] = { DST_A_VOLUME_RESYNC_PAUSED, NLA_U8 },
	[DST_SET_NO_WAIT] = { DST_A_VOLUME_NO_WAIT, NLA_U8 },
	[DST_SET_DATA_DIGEST] = { DST_A_VOLUME_DATA_DIGEST, NLA_U8 },
	[DST_SET_DIRTY_LIMIT] = { DST_A_VOLUME_DIRTY_LIMIT, NLA_U64 },
	[DST_SET_SCAN_CONTENTS] = { DST_A_VOLUME_SCAN_CONTENTS, NLA_U8 },
	[DST_SET_ROLLBACK] = { DST_A_VOLUME_ROLLBACK, NLA_U64 },
};

static_assert(ARRAY_SIZE(attrs) == DST_NR_SETTINGS);

static u64 get_value(const struct nlattr *attr, u8 type)
{
	if (type == NLA_U8)
		return nla_get_u8(attr);
	return type == NLA_U32 ? nla_get_u32(attr) : nla_get_u64(attr);
}

static int put_value(struct sk_buff *skb, int attr, u8 type, u64 value)
{
	if (type == NLA_U8)
		return nla_put_u8(skb, attr, value);
	return type == NLA_U32 ? nla_put_u32(skb, attr, value) :
				 nla_put_u64_64bit(skb, attr, value, 0);
}

/* Parses and checks the settings of a request. Those that it does not name get their defaults. */
int dstb_netlink_settings(struct genl_info *info, bool shared, struct dstb_given_settings *settings)
{
	const struct nlattr *attr;
	const char *why;
	u32 i;

	*settings = (struct dstb_given_settings) { DSTB_DEFAULT_SETTINGS };
	for (i = 0; i < DST_NR_SETTINGS; i++) {
		attr = nlmsg_find_attr(info->nlhdr, GENL_HDRLEN, attrs[i].attr);
		if (!attr)
			continue;
		settings->values.of[i] = get_value(attr, attrs[i].type);
		settings->given |= BIT(i);
		why = dstb_settings_check(&settings->values, shared);
		if (why)
			return dstb_attr_error(msg_of(info), attr, -EINVAL, "%s", why);
	}
	return 0;
}

/* Puts all settings, with the grace time that applies to a volume with so many @copies. */
int dstb_netlink_put_settings(struct sk_buff *skb, struct dstb_settings settings, u32 copies)
{
	u64 *of = settings.of;
	int err = 0;
	u32 i;

	of[DST_SET_GRACE_MS] = dstb_settings_grace_ms(of[DST_SET_GRACE_MS], copies);
	of[DST_SET_DIRTY_LIMIT] = dstb_settings_dirty_limit(of[DST_SET_DIRTY_LIMIT]);
	for (i = 0; i < DST_NR_SETTINGS && !err; i++)
		err = put_value(skb, attrs[i].attr, attrs[i].type, of[i]);
	return err;
}
