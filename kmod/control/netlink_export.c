// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink handlers for exports and their sessions.
 */
#include <linux/netlink.h>
#include <linux/slab.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "control/netlink.h"
#include "target/target.h"
#include "volume/volume.h"

static int parse_path(struct genl_info *info, struct dstb_export_config *cfg)
{
	const struct nlattr *attr = info->attrs[DST_A_EXPORT_PATH];

	if (GENL_REQ_ATTR_CHECK(info, DST_A_EXPORT_PATH))
		return dstb_error(msg_of(info), -EINVAL, "the path of the device is missing");
	nla_strscpy(cfg->path, attr, sizeof(cfg->path));
	if (cfg->path[0] != '/' && strcmp(cfg->path, DSTB_NO_DISK))
		return dstb_attr_error(msg_of(info), attr, -EINVAL,
				       "the path of the device must start with '/'");
	return 0;
}

static int parse_listen(struct genl_info *info, struct dstb_export_config *cfg)
{
	struct nlattr *attr;
	int rem, err;
	u32 i;

	nla_for_each_attr_type(attr, DST_A_EXPORT_LISTEN, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem) {
		if (cfg->nr_listen == DSTB_MAX_LISTEN)
			return dstb_attr_error(msg_of(info), attr, -E2BIG, "more than %u addresses",
					       DSTB_MAX_LISTEN);
		err = dstb_netlink_addr_get(attr, &cfg->listen[cfg->nr_listen], msg_of(info));
		if (err)
			return err;
		for (i = 0; i < cfg->nr_listen; i++) {
			if (!dstb_addr_equal(&cfg->listen[i], &cfg->listen[cfg->nr_listen]))
				continue;
			return dstb_attr_error(msg_of(info), attr, -EINVAL,
					       "an address is given twice");
		}
		cfg->nr_listen++;
	}
	if (!cfg->nr_listen)
		return dstb_error(msg_of(info), -EINVAL,
				  "an export needs at least one address to listen on");
	return 0;
}

static int parse_rule(const struct nlattr *nest, struct dstb_rule *rule,
		      struct dstb_errmsg *errmsg)
{
	struct nlattr *tb[DST_A_RULE_MAX + 1];
	int err = nla_parse_nested(tb, DST_A_RULE_MAX, nest, dstb_rule_nl_policy, errmsg->extack);

	if (err)
		return err;
	rule->right = dstb_netlink_u32(tb[DST_A_RULE_RIGHT], DST_RIGHT_NONE);
	if (!rule->right || !tb[DST_A_RULE_PREFIX] != !tb[DST_A_RULE_PREFIX_LEN])
		return dstb_attr_error(errmsg, nest, -EINVAL,
				       "a rule needs a right, and a prefix its length");
	if (tb[DST_A_RULE_PREFIX]) {
		rule->prefix = nla_get_in6_addr(tb[DST_A_RULE_PREFIX]);
		rule->prefix_len = nla_get_u32(tb[DST_A_RULE_PREFIX_LEN]);
	}
	rule->nat = nla_get_flag(tb[DST_A_RULE_NAT]);
	if (tb[DST_A_RULE_NAME])
		nla_strscpy(rule->name, tb[DST_A_RULE_NAME], sizeof(rule->name));
	return 0;
}

static int parse_access(struct genl_info *info, struct dstb_access *access)
{
	struct nlattr *attr;
	int rem, err;

	nla_for_each_attr_type(attr, DST_A_EXPORT_ALLOW, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem) {
		if (access->nr_rules == DSTB_MAX_RULES)
			return dstb_attr_error(msg_of(info), attr, -E2BIG, "more than %u rules",
					       DSTB_MAX_RULES);
		err = parse_rule(attr, &access->rules[access->nr_rules], msg_of(info));
		if (err)
			return err;
		access->nr_rules++;
	}
	access->tls = nla_get_flag(info->attrs[DST_A_EXPORT_TLS]);
	attr = info->attrs[DST_A_EXPORT_CLEARTEXT];
	access->clear = attr && nla_get_u8(attr);
	return 0;
}

static int check_access(struct genl_info *info, const struct dstb_access *access)
{
	const char *why = dstb_access_check(access);

	return why ? dstb_error(msg_of(info), -EINVAL, "%s", why) : 0;
}

int dstb_nl_export_add_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_export_config *cfg __free(kfree) = kzalloc(sizeof(*cfg), GFP_KERNEL);

	if (!cfg)
		return -ENOMEM;
	cfg->read_only = nla_get_flag(info->attrs[DST_A_EXPORT_READ_ONLY]);
	cfg->shared = nla_get_flag(info->attrs[DST_A_EXPORT_SHARED]);
	cfg->empty = nla_get_flag(info->attrs[DST_A_EXPORT_EMPTY]);
	cfg->max_sessions = dstb_netlink_u32(info->attrs[DST_A_EXPORT_MAX_SESSIONS], 0);
	cfg->provisioning = dstb_netlink_u32(info->attrs[DST_A_EXPORT_PROVISIONING], 0);
	return dstb_netlink_name(info->attrs[DST_A_EXPORT_NAME], "export", cfg->name,
				 sizeof(cfg->name), msg_of(info)) ?:
	       parse_path(info, cfg) ?:
	       parse_listen(info, cfg) ?:
	       parse_access(info, &cfg->access) ?: check_access(info, &cfg->access) ?:
	       dstb_export_disk(genl_info_net(info), cfg, msg_of(info));
}

int dstb_nl_export_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_access *access __free(kfree) = kzalloc(sizeof(*access), GFP_KERNEL);
	char name[DSTB_EXPORT_NAME_LEN];

	if (!access)
		return -ENOMEM;
	/* An empty list would allow everybody. */
	if (GENL_REQ_ATTR_CHECK(info, DST_A_EXPORT_ALLOW))
		return dstb_error(msg_of(info), -EINVAL, "the allow-list needs at least one rule");
	return dstb_netlink_name(info->attrs[DST_A_EXPORT_NAME], "export", name, sizeof(name),
				 msg_of(info)) ?:
	       parse_access(info, access) ?:
	       dstb_export_set_access(genl_info_net(info), name, access,
				      (info->attrs[DST_A_EXPORT_NO_TLS] ? 0 : DSTB_KEEP_TLS) |
				      (info->attrs[DST_A_EXPORT_CLEARTEXT] ? 0 : DSTB_KEEP_CLEAR),
				      nla_get_flag(info->attrs[DST_A_EXPORT_FORCE]), msg_of(info));
}

static int change_export(struct genl_info *info,
			 int (*change)(struct net *, const char *, struct dstb_errmsg *))
{
	char name[DSTB_EXPORT_NAME_LEN];

	return dstb_netlink_name(info->attrs[DST_A_EXPORT_NAME], "export", name, sizeof(name),
				 msg_of(info)) ?:
	       change(genl_info_net(info), name, msg_of(info));
}

int dstb_nl_export_remove_doit(struct sk_buff *skb, struct genl_info *info)
{
	return change_export(info, dstb_export_remove);
}

int dstb_nl_export_suspend_doit(struct sk_buff *skb, struct genl_info *info)
{
	return change_export(info, dstb_export_suspend);
}

int dstb_nl_export_resume_doit(struct sk_buff *skb, struct genl_info *info)
{
	return change_export(info, dstb_export_resume);
}

static int put_access(struct sk_buff *skb, const struct dstb_access *access)
{
	const struct dstb_rule *rule;
	struct nlattr *nest;

	for (rule = access->rules; rule < access->rules + access->nr_rules; rule++) {
		nest = nla_nest_start(skb, DST_A_EXPORT_ALLOW);
		if (!nest || nla_put_u32(skb, DST_A_RULE_RIGHT, rule->right) ||
		    nla_put_in6_addr(skb, DST_A_RULE_PREFIX, &rule->prefix) ||
		    nla_put_u32(skb, DST_A_RULE_PREFIX_LEN, rule->prefix_len) ||
		    (rule->nat && nla_put_flag(skb, DST_A_RULE_NAT)) ||
		    nla_put_string(skb, DST_A_RULE_NAME, rule->name))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return nla_put_u8(skb, DST_A_EXPORT_CLEARTEXT, access->clear) ?:
	       access->tls ? nla_put_flag(skb, DST_A_EXPORT_TLS) : 0;
}

static int put_silence(struct sk_buff *skb, u32 ms)
{
	return ms == DST_WIRE_RELEASED ? nla_put_flag(skb, DST_A_EXPORT_RELEASED) :
					 nla_put_u32(skb, DST_A_EXPORT_SILENCE_MS, ms);
}

static int put_export(struct sk_buff *skb, struct dstb_export *exp)
{
	const struct dstb_export_config *cfg = &exp->arb.config;
	u64 rejected = atomic64_read(&exp->rejected);
	u32 i;

	guard(mutex)(&dstb_target_lock);
	for (i = 0; i < cfg->nr_listen; i++) {
		if (exp->listeners[i])
			rejected += atomic64_read(&exp->listeners[i]->rejected);
		if (dstb_netlink_addr_put(skb, DST_A_EXPORT_LISTEN, &cfg->listen[i]))
			return -EMSGSIZE;
	}
	if (nla_put_string(skb, DST_A_EXPORT_NAME, cfg->name) ||
	    nla_put_string(skb, DST_A_EXPORT_PATH, cfg->path) ||
	    (cfg->read_only && nla_put_flag(skb, DST_A_EXPORT_READ_ONLY)) ||
	    (cfg->shared && nla_put_flag(skb, DST_A_EXPORT_SHARED)) ||
	    (exp->arb.suspended && nla_put_flag(skb, DST_A_EXPORT_SUSPENDED)) ||
	    put_silence(skb, dstb_arbiter_silence(&exp->arb)) ||
	    dstb_netlink_put_bytes(skb, DST_A_EXPORT_SIZE, exp->arb.limits.size) ||
	    nla_put_u32(skb, DST_A_EXPORT_BLOCK_SIZE, exp->arb.limits.block_size) ||
	    nla_put_u64_64bit(skb, DST_A_EXPORT_REJECTED, rejected, 0) ||
	    put_access(skb, &cfg->access) ||
	    nla_put_u64_64bit(skb, DST_A_EXPORT_DENIED, exp->arb.denied, 0) ||
	    nla_put_string(skb, DST_A_EXPORT_LAST_DENIED, exp->arb.last_denied) ||
	    nla_put_u32(skb, DST_A_EXPORT_MAX_SESSIONS, cfg->max_sessions) ||
	    nla_put_u32(skb, DST_A_EXPORT_PROVISIONING, cfg->provisioning) ||
	    nla_put_u32(skb, DST_A_EXPORT_NR_SESSIONS, list_count_nodes(&exp->arb.grants)))
		return -EMSGSIZE;
	return 0;
}

int dstb_nl_export_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[DST_A_EXPORT_NAME];
	char name[DSTB_EXPORT_NAME_LEN];
	struct dstb_export *exp;
	struct sk_buff *reply;
	int err;

	err = dstb_netlink_name(attr, "export", name, sizeof(name), msg_of(info));
	if (err)
		return err;
	exp = dstb_export_get(genl_info_net(info), name);
	if (!exp)
		return dstb_attr_error(msg_of(info), attr, -ENOENT, "there is no export %s", name);
	reply = dstb_netlink_reply_new(info);
	err = reply ? put_export(reply, exp) : -ENOMEM;
	dstb_export_put(exp);
	return dstb_netlink_reply_end(reply, info, err);
}

int dstb_nl_export_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	struct dstb_export *exp;
	void *head;
	int err = 0;

	cb->seq = dstb_export_generation();
	while (!err && (exp = dstb_export_next(sock_net(skb->sk), ctx->object, NULL))) {
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_EXPORT_GET);
		err = dstb_netlink_dump_end(skb, head, !head || put_export(skb, exp));
		if (!err)
			ctx->object = exp->serial;
		dstb_export_put(exp);
	}
	return err;
}

static int put_session(struct sk_buff *skb, const struct dstb_tsession *sess)
{
	struct nlattr *nest = nla_nest_start(skb, DST_A_EXPORT_SESSION);
	const struct dstb_grant *grant = &sess->grant;
	u32 connections = 0, in_flight = 0;
	const struct dstb_tconn *tc;

	list_for_each_entry(tc, &sess->tconns, list) {
		connections++;
		in_flight += dstb_tconn_busy(tc);
	}
	if (!nest || nla_put_u64_64bit(skb, DST_A_SESSION_ID, grant->id, 0) ||
	    nla_put(skb, DST_A_SESSION_CLIENT, UUID_SIZE, grant->ident.client) ||
	    nla_put_string(skb, DST_A_SESSION_VOLUME, grant->volume) ||
	    nla_put_u32(skb, DST_A_SESSION_ROLE, grant->held.role) ||
	    nla_put_u32(skb, DST_A_SESSION_CONNECTIONS, connections) ||
	    nla_put_u32(skb, DST_A_SESSION_IN_FLIGHT, in_flight) ||
	    nla_put_string(skb, DST_A_SESSION_PEER_NAME, grant->peer.name) ||
	    dstb_netlink_put_release(skb, DST_A_SESSION_RELEASE, grant->release) ||
	    nla_put_u32(skb, DST_A_SESSION_ENCRYPTION, dstb_peer_encryption(&grant->peer)) ||
	    nla_put_string(skb, DST_A_SESSION_PEER, sess->address))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

static int dump_sessions(struct sk_buff *skb, struct netlink_callback *cb, struct dstb_export *exp)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const struct dstb_tsession *sess;
	unsigned long index = 0;
	void *head;
	bool full;

	guard(mutex)(&dstb_target_lock);
	dstb_for_each_session(sess, exp) {
		if (index++ < ctx->part)
			continue;
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_SESSION_GET);
		full = !head || nla_put_string(skb, DST_A_EXPORT_NAME, exp->arb.config.name) ||
		       put_session(skb, sess);
		if (dstb_netlink_dump_end(skb, head, full))
			return -EMSGSIZE;
		ctx->part = index;
	}
	return 0;
}

int dstb_nl_session_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	const struct nlattr *name = genl_info_dump(cb)->attrs[DST_A_EXPORT_NAME];
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const char *wanted = name ? nla_data(name) : NULL;
	struct dstb_export *exp;
	int err = 0;

	cb->seq = dstb_export_generation();
	while (!err && (exp = dstb_export_next(sock_net(skb->sk), ctx->object, wanted))) {
		dstb_netlink_dump_next(ctx, exp->serial);
		ctx->found = true;
		err = dump_sessions(skb, cb, exp);
		if (!err)
			ctx->object = exp->serial;
		dstb_export_put(exp);
	}
	if (err || !name || ctx->found)
		return err;
	NL_SET_ERR_MSG_ATTR(cb->extack, name, "there is no such export");
	return -ENOENT;
}
