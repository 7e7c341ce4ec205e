// SPDX-License-Identifier: GPL-2.0
/*
 * The generic netlink family "dst": registration, permissions, shared helpers, and the dump of
 * policies. docs/dev/netlink/dst.yaml describes the command of each dstb_nl_*() handler.
 *
 * Handlers run in parallel, so the functions that they call do their own locking. Sizes are bytes
 * in netlink, and sectors in the lower layers. A handler that refuses a request sets a message, and
 * points to the bad attribute. A dump returns -EMSGSIZE when its skb is full, and netlink then
 * calls it again.
 */
#include <linux/bpf.h>
#include <linux/capability.h>
#include <linux/module.h>
#include <linux/netlink.h>
#include <linux/string.h>
#include <net/genetlink.h>

#include "attach/attach.h"
#include "control/netlink.h"
#include "lib/event.h"
#include "lib/name.h"
#include "policy/policy.h"
#include "volume/volume.h"

static int check_admin(struct sk_buff *request, struct netlink_ext_ack *extack)
{
	/* GENL_ADMIN_PERM checks only CAP_NET_ADMIN, which is too little for block devices. */
	if (netlink_capable(request, CAP_SYS_ADMIN))
		return 0;
	NL_SET_ERR_MSG(extack, "this needs CAP_SYS_ADMIN (root)");
	return -EPERM;
}

/**
 * struct request_data - what a doit handler gets
 * @errmsg:	for its error message
 * @attrs:	replaces the array of netlink, which ends with the last attribute that this command
 *		takes. So code that several commands share can ask for any attribute
 */
struct request_data {
	struct dstb_errmsg errmsg;
	struct nlattr *attrs[DST_A_VOLUME_MAX + 1];
};

static_assert(DST_A_VOLUME_MAX >= (int)DST_A_EXPORT_MAX && DST_A_VOLUME_MAX >= (int)DST_A_MAP_MAX &&
	      DST_A_VOLUME_MAX >= (int)DST_A_TRIAL_MAX);

/* Runs before each doit handler. */
int dstb_nl_do_admin(const struct genl_split_ops *ops, struct sk_buff *skb, struct genl_info *info)
{
	int err = check_admin(skb, info->extack);
	struct request_data *data;

	if (err)
		return err;
	data = kzalloc(sizeof(*data), GFP_KERNEL);
	if (!data)
		return -ENOMEM;
	data->errmsg.extack = info->extack;
	info->user_ptr[0] = &data->errmsg;
	info->attrs = memcpy(data->attrs, info->attrs, (ops->maxattr + 1) * sizeof(*info->attrs));
	return 0;
}

/* Without memory, the sender gets only the beginning of the text. */
static void send_message(struct genl_info *info, const struct dstb_errmsg *errmsg)
{
	size_t size = nla_total_size(DSTB_MSG_LEN) + nla_total_size(sizeof(u32));
	struct sk_buff *skb = genlmsg_new(size, GFP_KERNEL);
	int err = -ENOMEM;

	if (skb && genlmsg_put_reply(skb, info, &dstb_nl_family, 0, DST_CMD_MESSAGE))
		err = nla_put_string(skb, DST_A_EVENT_REASON, errmsg->text) ?:
		      nla_put_u32(skb, DST_A_EVENT_ADVICE, errmsg->advice);
	dstb_netlink_reply_end(skb, info, err);
}

/* Runs after each doit handler. */
void dstb_nl_do_end(const struct genl_split_ops *ops, struct sk_buff *skb, struct genl_info *info)
{
	const char *text = msg_of(info)->text;

	if (*text)
		NL_SET_ERR_MSG_FMT(info->extack, "%.*s", NETLINK_MAX_FMTMSG_LEN - 1, text);
	/*
	 * Send the whole text if the ACK has no room for it, or if there is advice. Also send it
	 * for a bad attribute: without it, the library would take the attribute for one that is
	 * unknown here.
	 */
	if (strlen(text) >= NETLINK_MAX_FMTMSG_LEN ||
	    (*text && (info->extack->bad_attr || msg_of(info)->advice)))
		send_message(info, msg_of(info));
	kfree(container_of(msg_of(info), struct request_data, errmsg));
}

/* Runs before each dump. */
int dstb_nl_dump_admin(struct netlink_callback *cb)
{
	BUILD_BUG_ON(sizeof(struct dstb_netlink_dump) > sizeof(cb->ctx));
	return check_admin(cb->skb, cb->extack);
}

/* Checks a name from @attr. @what is the kind of object, for the message. @size counts the NUL. */
int dstb_netlink_check_name(const char *name, const char *what, size_t size,
			    const struct nlattr *attr, struct dstb_errmsg *errmsg)
{
	if (strlen(name) >= size)
		return dstb_attr_error(errmsg, attr, -ENAMETOOLONG,
				       "name of the %s: longer than %zu characters", what,
				       size - 1);
	if (!*name)
		return dstb_attr_error(errmsg, attr, -EINVAL, "name of the %s: empty", what);
	if (!dstb_name_len(name, size))
		return dstb_attr_error(errmsg, attr, -EINVAL,
				       "name of the %s: only [A-Za-z0-9_.-] are allowed", what);
	if (!strcmp(name, ".") || !strcmp(name, ".."))
		return dstb_attr_error(errmsg, attr, -EINVAL,
				       "name of the %s: can't be '.' or '..'", what);
	return 0;
}

/* Copies a name from @attr to @buf, and checks it. A NULL @attr is reported as missing. */
int dstb_netlink_name(const struct nlattr *attr, const char *what, char *buf, size_t size,
		      struct dstb_errmsg *errmsg)
{
	if (!attr)
		return dstb_error(errmsg, -EINVAL, "the name of the %s is missing", what);
	if (nla_strscpy(buf, attr, size) < 0)
		return dstb_attr_error(errmsg, attr, -ENAMETOOLONG,
				       "name of the %s: longer than %zu characters", what,
				       size - 1);
	return dstb_netlink_check_name(buf, what, size, attr, errmsg);
}

int dstb_netlink_addr_get(const struct nlattr *nest, struct dstb_addr *addr,
			  struct dstb_errmsg *errmsg)
{
	struct nlattr *tb[DST_A_ADDR_MAX + 1];
	int err;

	err = nla_parse_nested(tb, DST_A_ADDR_MAX, nest, dstb_addr_nl_policy, errmsg->extack);
	if (err)
		return err;
	if (NL_REQ_ATTR_CHECK(errmsg->extack, nest, tb, DST_A_ADDR_TRANSPORT) ||
	    NL_REQ_ATTR_CHECK(errmsg->extack, nest, tb, DST_A_ADDR_SOCKADDR))
		return dstb_error(errmsg, -EINVAL, "an address needs a transport and a sockaddr");
	memset(addr, 0, sizeof(*addr));
	addr->transport = nla_get_u32(tb[DST_A_ADDR_TRANSPORT]);
	addr->len = nla_len(tb[DST_A_ADDR_SOCKADDR]);
	if (addr->len < sizeof(sa_family_t) || addr->len > sizeof(addr->ss))
		return dstb_attr_error(errmsg, tb[DST_A_ADDR_SOCKADDR], -EINVAL,
				       "bad address: a sockaddr of %u bytes", addr->len);
	memcpy(&addr->ss, nla_data(tb[DST_A_ADDR_SOCKADDR]), addr->len);
	if (tb[DST_A_ADDR_KEY])
		nla_strscpy(addr->key, tb[DST_A_ADDR_KEY], sizeof(addr->key));
	if (tb[DST_A_ADDR_HOST])
		nla_strscpy(addr->host, tb[DST_A_ADDR_HOST], sizeof(addr->host));
	addr->resolve = nla_get_flag(tb[DST_A_ADDR_RESOLVE]) &&
			dstb_name_len(addr->host, sizeof(addr->host));
	err = dstb_addr_check(addr, errmsg);
	if (err)
		NL_SET_BAD_ATTR(errmsg->extack, tb[DST_A_ADDR_SOCKADDR]);
	return err;
}

int dstb_netlink_addr_put(struct sk_buff *skb, int type, const struct dstb_addr *addr)
{
	struct nlattr *nest = nla_nest_start(skb, type);

	if (!nest)
		return -EMSGSIZE;
	if (nla_put_u32(skb, DST_A_ADDR_TRANSPORT, addr->transport) ||
	    (addr->key[0] && nla_put_string(skb, DST_A_ADDR_KEY, addr->key)) ||
	    (addr->host[0] && nla_put_string(skb, DST_A_ADDR_HOST, addr->host)) ||
	    (addr->resolve && nla_put_flag(skb, DST_A_ADDR_RESOLVE)) ||
	    nla_put(skb, DST_A_ADDR_SOCKADDR, addr->len, &addr->ss)) {
		nla_nest_cancel(skb, nest);
		return -EMSGSIZE;
	}
	nla_nest_end(skb, nest);
	return 0;
}

/* A node that was not given to the assembly has neither a path nor an address. */
int dstb_netlink_put_place(struct sk_buff *skb, const struct dstb_location *cfg)
{
	if (cfg->path[0])
		return nla_put_string(skb, DST_A_NODE_PATH, cfg->path);
	if (!cfg->export[0])
		return 0;
	return dstb_netlink_addr_put(skb, DST_A_NODE_ADDR, &cfg->addr) ?:
	       nla_put_string(skb, DST_A_NODE_EXPORT, cfg->export);
}

/* Allocates the reply to a request, with its header. Returns NULL without memory. */
struct sk_buff *dstb_netlink_reply_new(const struct genl_info *info)
{
	struct sk_buff *reply = genlmsg_new(GENLMSG_DEFAULT_SIZE, GFP_KERNEL);

	if (reply && genlmsg_iput(reply, info))
		return reply;
	nlmsg_free(reply);
	return NULL;
}

/* Sends @reply. If @err is set, frees @reply instead, which may then be NULL, and returns @err. */
int dstb_netlink_reply_end(struct sk_buff *reply, struct genl_info *info, int err)
{
	if (err) {
		nlmsg_free(reply);
		return err;
	}
	nlmsg_end(reply, nlmsg_hdr(reply));
	return genlmsg_reply(reply, info);
}

/* Reports the effect of a command that has succeeded. Without memory, only the reply is lost. */
int dstb_netlink_reply_effect(struct genl_info *info, const struct dstb_effect *effect)
{
	struct sk_buff *reply = dstb_netlink_reply_new(info);
	int err = -ENOMEM;

	if (reply)
		err = dstb_netlink_put_bytes(reply, DST_A_VOLUME_TO_COPY, effect->to_copy) ?:
		      dstb_netlink_put_bytes(reply, DST_A_VOLUME_SIZE, effect->capacity) ?:
		      nla_put_u32(reply, DST_A_VOLUME_COPIES, effect->copies);
	err = dstb_netlink_reply_end(reply, info, err);
	return effect->dry_run ? err : 0;
}

/* Begins a message of a dump. If cb->seq has changed, it marks the dump as interrupted. */
void *dstb_netlink_dump_begin(struct sk_buff *skb, struct netlink_callback *cb, u8 cmd)
{
	void *head = genlmsg_put(skb, NETLINK_CB(cb->skb).portid, cb->nlh->nlmsg_seq,
				 &dstb_nl_family, NLM_F_MULTI, cmd);

	if (head)
		genl_dump_check_consistent(cb, head);
	return head;
}

/* Ends a message of a dump, or removes it and returns -EMSGSIZE if the buffer was @full. */
int dstb_netlink_dump_end(struct sk_buff *skb, void *head, bool full)
{
	if (full) {
		genlmsg_cancel(skb, head);
		return -EMSGSIZE;
	}
	genlmsg_end(skb, head);
	return 0;
}

static int put_policy(struct sk_buff *skb, const struct dstb_policy *policy)
{
	return nla_put_string(skb, DST_A_POLICY_NAME, policy->ops->name) ?:
	       nla_put_u32(skb, DST_A_POLICY_LINK_ID, policy->link ? policy->link->id : 0) ?:
	       nla_put_u32(skb, DST_A_POLICY_CALLBACKS, dstb_policy_callbacks(policy->ops)) ?:
	       nla_put_string(skb, DST_A_POLICY_DESCRIPTION, policy->ops->description) ?:
	       nla_put_string(skb, DST_A_POLICY_PARAMETERS, policy->ops->parameters) ?:
	       nla_put_string(skb, DST_A_POLICY_REFUSAL, policy->refusal) ?:
	       nla_put_u32(skb, DST_A_POLICY_VOLUMES, policy->nr_volumes);
}

/* Includes a policy that is being detached, because an unload waits here until the name is free. */
int dstb_nl_policy_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const struct dstb_policy *policy;
	unsigned long index = 0;
	void *head;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(policy, &dstb_policies, list) {
		if (index++ < ctx->object)
			continue;
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_POLICY_GET);
		if (dstb_netlink_dump_end(skb, head, !head || put_policy(skb, policy)))
			return -EMSGSIZE;
		ctx->object = index;
	}
	return 0;
}

/**
 * dstb_netlink_init() - register the netlink family, and start to send events
 *
 * Return: 0 or a negative errno.
 */
int __init dstb_netlink_init(void)
{
	int err = dstb_event_init(&dstb_nl_family, DST_NLGRP_EVENTS);

	if (err)
		return err;
	/* This comes last, because commands can create volumes and exports from now on. */
	err = genl_register_family(&dstb_nl_family);
	if (err)
		dstb_event_exit();
	return err;
}

/**
 * dstb_netlink_exit() - unregister the netlink family, after all sources of events are gone
 */
void dstb_netlink_exit(void)
{
	/* Queued events need the family, so they are sent first. */
	dstb_event_exit();
	genl_unregister_family(&dstb_nl_family);
}

/* A lookup of the family loads the module. */
MODULE_ALIAS_GENL_FAMILY(DST_FAMILY_NAME);

/*
 * Keeps the nodes and the disk of a volume alive: a stop waits for dstb_netlink_release(). Returns
 * false if the volume is already being stopped.
 */
bool dstb_netlink_hold(struct dstb_volume *vol)
{
	return percpu_ref_tryget_live(&vol->users);
}

void dstb_netlink_release(struct dstb_volume *vol)
{
	percpu_ref_put(&vol->users);
}

static int report_no_volume(struct genl_info *info, const struct nlattr *attr, const char *name)
{
	struct dstb_attachment *att = dstb_attach_get(genl_info_net(info), name);
	bool raw = att && !att->super;

	dstb_attach_put(att);
	if (!att) {
		NL_SET_BAD_ATTR(info->extack, attr);
		return dstb_advise(msg_of(info), -ENOENT, DST_ADVICE_NOT_RUNNING,
				   "no volume %s runs on this machine", name);
	}
	if (raw)
		return dstb_error(msg_of(info), -EOPNOTSUPP,
				  "volume %s is raw, so this command does not apply to it", name);
	return dstb_error(msg_of(info), -EREMOTE,
			  "this machine is a standby of volume %s. Run this on the primary", name);
}

/* Returns the volume that @attr names, referenced and held, or an ERR_PTR. */
struct dstb_volume *dstb_netlink_get_volume(struct genl_info *info, const struct nlattr *attr)
{
	char name[DSTB_VOLUME_NAME_LEN];
	struct dstb_volume *vol;
	int err;

	err = dstb_netlink_name(attr, "volume", name, sizeof(name), msg_of(info));
	if (err)
		return ERR_PTR(err);
	vol = dstb_volume_get(genl_info_net(info), name);
	if (!vol)
		return ERR_PTR(report_no_volume(info, attr, name));
	if (!dstb_netlink_hold(vol)) {
		dstb_volume_put(vol);
		return ERR_PTR(dstb_attr_error(msg_of(info), attr, -ENODEV,
					       "volume %s is being stopped", name));
	}
	return vol;
}

void dstb_netlink_put_volume(struct dstb_volume *vol)
{
	dstb_netlink_release(vol);
	dstb_volume_put(vol);
}
