/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Helpers for the handlers of the generic netlink family "dst" (docs/dev/netlink/dst.yaml).
 */
#ifndef _DSTB_NETLINK_H
#define _DSTB_NETLINK_H

#include <linux/blk_types.h>
#include <net/genetlink.h>

#include "control/netlink_gen.h"
#include "format/release.h"
#include "format/settings.h"
#include "lib/message.h"

struct dstb_addr;
struct dstb_attachment;
struct dstb_location;
struct dstb_options;
struct dstb_effect;
struct dstb_geometry;
struct dstb_node;
struct dstb_param;
struct dstb_volume;
struct dstb_volume_config;

/* The position at which a dump continues, in cb->ctx. The parts are nodes or sessions. */
struct dstb_netlink_dump {
	u64 object; /* serial number of the last finished object; for policies, a count */
	u64 part_of; /* serial number of the object in progress, which may be gone by now */
	unsigned long part; /* number of finished parts of that object */
	bool found; /* the object that the request names exists */
};

/* Selects the object to dump. It starts at its first part, unless the dump stopped inside it. */
static inline void dstb_netlink_dump_next(struct dstb_netlink_dump *ctx, u64 serial)
{
	if (ctx->part_of != serial)
		ctx->part = 0;
	ctx->part_of = serial;
}

/* Returns the message of a request that is no dump. */
static inline struct dstb_errmsg *msg_of(const struct genl_info *info)
{
	return info->user_ptr[0];
}

/* Like dstb_error(), and tells the sender that @attr has caused the error. */
#define dstb_attr_error(errmsg, attr, err, ...) ({	\
	struct dstb_errmsg *__to = (errmsg);		\
							\
	if (__to)					\
		NL_SET_BAD_ATTR(__to->extack, attr);	\
	dstb_error(__to, err, __VA_ARGS__);		\
})

static inline u32 dstb_netlink_u32(const struct nlattr *attr, u32 absent)
{
	return attr ? nla_get_u32(attr) : absent;
}

static inline int dstb_netlink_put_bytes(struct sk_buff *skb, int type, u64 sectors)
{
	return nla_put_u64_64bit(skb, type, sectors << SECTOR_SHIFT, 0);
}

static inline int put_flag(struct sk_buff *skb, int type, bool set)
{
	return set ? nla_put_flag(skb, type) : 0;
}

static inline int dstb_netlink_put_release(struct sk_buff *skb, int type, u32 release)
{
	struct dstb_release_text text;

	return nla_put_string(skb, type, dstb_release_text(release, &text));
}

/* netlink.c */
int dstb_netlink_check_name(const char *name, const char *what, size_t size,
			    const struct nlattr *attr, struct dstb_errmsg *errmsg);
int dstb_netlink_name(const struct nlattr *attr, const char *what, char *buf, size_t size,
		      struct dstb_errmsg *errmsg);
int dstb_netlink_addr_get(const struct nlattr *nest, struct dstb_addr *addr,
			  struct dstb_errmsg *errmsg);
int dstb_netlink_addr_put(struct sk_buff *skb, int type, const struct dstb_addr *addr);
int dstb_netlink_put_place(struct sk_buff *skb, const struct dstb_location *cfg);
int dstb_netlink_init(void);
void dstb_netlink_exit(void);
bool dstb_netlink_hold(struct dstb_volume *vol);
void dstb_netlink_release(struct dstb_volume *vol);
struct dstb_volume *dstb_netlink_get_volume(struct genl_info *info, const struct nlattr *attr);
void dstb_netlink_put_volume(struct dstb_volume *vol);
struct sk_buff *dstb_netlink_reply_new(const struct genl_info *info);
int dstb_netlink_reply_end(struct sk_buff *reply, struct genl_info *info, int err);
int dstb_netlink_reply_effect(struct genl_info *info, const struct dstb_effect *effect);
void *dstb_netlink_dump_begin(struct sk_buff *skb, struct netlink_callback *cb, u8 cmd);
int dstb_netlink_dump_end(struct sk_buff *skb, void *head, bool full);

/* netlink_settings.c */
int dstb_netlink_settings(struct genl_info *info, bool shared,
			  struct dstb_given_settings *settings);
int dstb_netlink_put_settings(struct sk_buff *skb, struct dstb_settings settings, u32 copies);

/* netlink_volume.c */
int dstb_netlink_params(struct genl_info *info, int type, struct dstb_param *params, u32 *nr,
			u32 *removed);
int dstb_netlink_sectors(const struct nlattr *attr, u64 *sectors, struct dstb_errmsg *errmsg);

/* netlink_map.c */
int dstb_netlink_put_map(struct sk_buff *skb, struct dstb_volume *vol);
int dstb_netlink_put_slots(struct sk_buff *skb, struct dstb_node *node);

/* netlink_node.c */
int dstb_netlink_nodes(struct genl_info *info, bool assemble, struct dstb_volume_config *cfg);

/* netlink_attach.c */
int dstb_netlink_put_options(struct sk_buff *skb, const struct dstb_options *opts);
int dstb_netlink_put_role(struct sk_buff *skb, struct dstb_volume *vol);
int dstb_netlink_attachment_get(struct genl_info *info, int err);
int dstb_netlink_dump_attachments(struct sk_buff *skb, struct netlink_callback *cb);
int dstb_netlink_dump_attached_nodes(struct sk_buff *skb, struct netlink_callback *cb,
				     const struct nlattr *name);
bool dstb_netlink_raw(struct genl_info *info,
		      int (*fn)(struct dstb_attachment *att, struct dstb_errmsg *errmsg),
		      int *err);

/* netlink_survival.c */
struct dstb_node_set;
int dstb_netlink_put_data(struct sk_buff *skb, int type, const struct dstb_geometry *geo, u32 nr);
int dstb_netlink_put_survival(struct sk_buff *skb, const struct dstb_node_set *set);
int dstb_netlink_put_domains(struct sk_buff *skb, const struct dstb_node *node);

#endif /* _DSTB_NETLINK_H */
