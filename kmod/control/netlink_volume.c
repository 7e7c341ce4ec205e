// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink handlers for volumes.
 */
#include <linux/blkdev.h>
#include <linux/netlink.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/utsname.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "attach/attach.h"
#include "control/netlink.h"
#include "lib/name.h"
#include "policy/policy.h"
#include "regions/erasures.h"
#include "sums/sums.h"
#include "volume/volume.h"

/* Parses @params[@nr]. With @removed, a parameter without a value sets its bit there. */
static int parse_param(struct genl_info *info, const struct nlattr *nest, struct dstb_param *params,
		       u32 nr, u32 *removed)
{
	struct nlattr *tb[DST_A_PARAM_MAX + 1];
	struct dstb_param *param = &params[nr];
	u32 i;
	int err;

	err = nla_parse_nested(tb, DST_A_PARAM_MAX, nest, dstb_param_nl_policy, info->extack);
	if (!err)
		err = dstb_netlink_name(tb[DST_A_PARAM_NAME], "parameter", param->name,
					sizeof(param->name), msg_of(info));
	if (err)
		return err;
	if (!removed && NL_REQ_ATTR_CHECK(info->extack, nest, tb, DST_A_PARAM_VALUE))
		return dstb_error(msg_of(info), -EINVAL, "parameter %s has no value", param->name);
	if (tb[DST_A_PARAM_VALUE])
		param->value = nla_get_u64(tb[DST_A_PARAM_VALUE]);
	else
		*removed |= BIT(nr);
	for (i = 0; i < nr; i++)
		if (!strcmp(params[i].name, param->name))
			return dstb_attr_error(msg_of(info), nest, -EINVAL,
					       "parameter %s is given twice", param->name);
	return 0;
}

/* Parses the attributes of a request that have this @type. @removed is as for parse_param(). */
int dstb_netlink_params(struct genl_info *info, int type, struct dstb_param *params, u32 *nr,
			u32 *removed)
{
	struct nlattr *attr;
	int rem, err;

	nla_for_each_attr_type(attr, type, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem) {
		if (*nr == DSTB_MAX_PARAMS)
			return dstb_attr_error(msg_of(info), attr, -E2BIG,
					       "more than %u parameters", DSTB_MAX_PARAMS);
		err = parse_param(info, attr, params, (*nr)++, removed);
		if (err)
			return err;
	}
	return 0;
}

/* Parses a size in bytes. Without the attribute, @sectors gets 0. */
int dstb_netlink_sectors(const struct nlattr *attr, u64 *sectors, struct dstb_errmsg *errmsg)
{
	u64 bytes = attr ? nla_get_u64(attr) : 0;

	*sectors = bytes >> SECTOR_SHIFT;
	if (!attr || (bytes && !(bytes % SECTOR_SIZE) && *sectors <= DSTB_MAX_SECTORS))
		return 0;
	return dstb_attr_error(errmsg, attr, -EINVAL,
			       "a size must be a multiple of 512 bytes, above 0 and below 8 EiB. Without a suffix such as G, it counts bytes");
}

/* The superblocks can store only some names. Others stay empty. */
static void get_host(char host[DSTB_HOST_LEN])
{
	strscpy(host, utsname()->nodename, DSTB_HOST_LEN);
	if (!dstb_name_len(host, DSTB_HOST_LEN) || host[0] == '.')
		host[0] = 0;
}

/* Without the attribute, the key of a given node is the best guess. */
static int parse_key(const struct nlattr *attr, struct dstb_volume_config *cfg,
		     struct dstb_errmsg *errmsg)
{
	u32 i;

	if (attr)
		return dstb_netlink_name(attr, "key", cfg->key, sizeof(cfg->key), errmsg);
	for (i = 0; i < cfg->nr_nodes && !cfg->key[0]; i++)
		strscpy(cfg->key, cfg->nodes[i].at.addr.key);
	return 0;
}

/* Parses the attributes that "create", "assemble" and "attach" share. @exists: not "create". */
static int parse_common(struct genl_info *info, bool exists, struct dstb_volume_config *cfg)
{
	struct nlattr **attrs = info->attrs;
	int err;

	err = dstb_netlink_name(attrs[DST_A_VOLUME_NAME], "volume", cfg->name, sizeof(cfg->name),
				msg_of(info));
	if (!err)
		err = dstb_netlink_nodes(info, exists, cfg) ?:
		      dstb_netlink_settings(info, cfg->sharing, &cfg->settings) ?:
		      parse_key(attrs[DST_A_VOLUME_KEY], cfg, msg_of(info));
	if (err)
		return err;
	if (!cfg->nr_nodes && info->genlhdr->cmd != DST_CMD_VOLUME_ATTACH)
		return dstb_error(msg_of(info), -EINVAL, "a volume needs at least one node");
	get_host(cfg->host);
	cfg->prefer = nla_get_flag(attrs[DST_A_VOLUME_PREFER]);
	cfg->client = nla_get_flag(attrs[DST_A_VOLUME_CLIENT]);
	cfg->unattended = nla_get_flag(attrs[DST_A_VOLUME_UNATTENDED]);
	cfg->opts.open_mode = attrs[DST_A_VOLUME_TAKEOVER] ? DSTB_OPEN_TAKEOVER : DSTB_OPEN_IF_FREE;
	cfg->opts.connections = dstb_netlink_u32(attrs[DST_A_VOLUME_CONNECTIONS], 0);
	if (attrs[DST_A_VOLUME_UUID])
		import_uuid(&cfg->uuid, nla_data(attrs[DST_A_VOLUME_UUID]));
	return 0;
}

static int check_raw(struct genl_info *info, const struct dstb_volume_config *cfg)
{
	struct nlattr **attrs = info->attrs;

	if (cfg->nr_nodes != 1 || cfg->nodes[0].at.path[0])
		return dstb_error(msg_of(info), -EINVAL,
				  "a raw volume has one node, which is the address of an export");
	if (attrs[DST_A_VOLUME_POLICY] || attrs[DST_A_VOLUME_PARAM] || cfg->overwrite ||
	    cfg->failover_ms || cfg->sharing || attrs[DST_A_VOLUME_GRACE_MS])
		return dstb_error(msg_of(info), -EINVAL,
				  "a raw volume has no policy, no failover, no grace time and no resync");
	if (cfg->capacity || cfg->limit || cfg->block_size)
		return dstb_error(msg_of(info), -EINVAL,
				  "a raw volume has the size, the blocks and the contents of its export");
	if (attrs[DST_A_VOLUME_CHECKSUMS])
		return dstb_error(msg_of(info), -EINVAL, "a raw volume has no checksums");
	if (cfg->opts.role == DST_ROLE_FORWARD)
		return dstb_attr_error(msg_of(info), attrs[DST_A_VOLUME_ROLE], -EINVAL,
				       "only a standby has the role forward");
	return 0;
}

static int parse_shape(struct genl_info *info, struct dstb_volume_config *cfg)
{
	const struct nlattr *block = info->attrs[DST_A_VOLUME_BLOCK_SIZE];

	cfg->block_size = dstb_netlink_u32(block, 0);
	if (block && (!is_power_of_2(cfg->block_size) || cfg->block_size < SECTOR_SIZE ||
		      cfg->block_size > DSTB_MAX_BLOCK))
		return dstb_attr_error(msg_of(info), block, -EINVAL,
				       "the block size must be 512, 1024, 2048 or 4096 bytes");
	return dstb_netlink_sectors(info->attrs[DST_A_VOLUME_SIZE], &cfg->capacity, msg_of(info)) ?:
	       dstb_netlink_sectors(info->attrs[DST_A_VOLUME_MAX_SIZE], &cfg->limit, msg_of(info));
}

static bool turns_sums_off(struct nlattr **attrs)
{
	return attrs[DST_A_VOLUME_CHECKSUMS] && !nla_get_u8(attrs[DST_A_VOLUME_CHECKSUMS]);
}

static int parse_create(struct genl_info *info, struct dstb_volume_config *cfg)
{
	struct nlattr **attrs = info->attrs;
	int err;

	cfg->sharing = attrs[DST_A_VOLUME_GUEST]  ? DSTB_GUEST :
		       attrs[DST_A_VOLUME_SHARED] ? DSTB_SHARED : DSTB_UNSHARED;
	err = parse_common(info, false, cfg) ?: parse_shape(info, cfg);
	if (err)
		return err;
	cfg->overwrite = nla_get_flag(attrs[DST_A_VOLUME_OVERWRITE]);
	cfg->sums.off = turns_sums_off(attrs);
	cfg->failover_ms = dstb_netlink_u32(attrs[DST_A_VOLUME_FAILOVER_MS], 0);
	cfg->opts.role = attrs[DST_A_VOLUME_READ_ONLY] ? DST_ROLE_READER :
			 dstb_netlink_u32(attrs[DST_A_VOLUME_ROLE], DST_ROLE_WRITER);
	if (attrs[DST_A_VOLUME_RAW]) {
		cfg->settings.values.of[DST_SET_GRACE_MS] = 0;
		return check_raw(info, cfg);
	}
	if (cfg->opts.role != DST_ROLE_WRITER)
		return dstb_error(msg_of(info), -EINVAL,
				  "only a raw volume can be read-only, or share its export");
	return dstb_netlink_name(attrs[DST_A_VOLUME_POLICY], "policy", cfg->policy,
				 sizeof(cfg->policy), msg_of(info)) ?:
	       dstb_netlink_params(info, DST_A_VOLUME_PARAM, cfg->params, &cfg->nr_params, NULL);
}

static int parse_if_silent(struct genl_info *info, struct dstb_volume_config *cfg)
{
	u32 i;

	cfg->silence_ms = dstb_netlink_u32(info->attrs[DST_A_VOLUME_IF_SILENT_MS], 0);
	if (!cfg->silence_ms)
		return 0;
	if (cfg->risk || cfg->opts.open_mode == DSTB_OPEN_TAKEOVER)
		return dstb_error(msg_of(info), -EINVAL,
				  "if-silent can't be combined with takeover, force-quorum or accept-data-loss");
	for (i = 0; i < cfg->nr_nodes; i++)
		if (!dstb_location_export(&cfg->nodes[i].at))
			return dstb_error(msg_of(info), -EINVAL,
					  "only an export knows its silence. Export %s first",
					  cfg->nodes[i].at.path);
	cfg->opts.open_mode = DSTB_OPEN_IF_SILENT;
	return 0;
}

static int parse_assemble(struct genl_info *info, struct dstb_volume_config *cfg)
{
	struct nlattr **attrs = info->attrs;

	if (attrs[DST_A_VOLUME_FORCE_QUORUM])
		cfg->risk |= DSTB_RISK_NO_QUORUM;
	if (attrs[DST_A_VOLUME_ACCEPT_DATA_LOSS])
		cfg->risk |= DSTB_RISK_DATA_LOSS;
	if (attrs[DST_A_VOLUME_ACCEPT_DATA_LOSS] && attrs[DST_A_VOLUME_WITHOUT_JOURNAL])
		cfg->risk |= DSTB_RISK_NO_JOURNAL;
	cfg->rescue.named_only = cfg->risk && !attrs[DST_A_VOLUME_DISCOVER];
	cfg->rescue.dry_run = attrs[DST_A_VOLUME_DRY_RUN];
	if (cfg->rescue.dry_run && !cfg->risk && !attrs[DST_A_VOLUME_IF_SILENT_MS])
		return dstb_error(msg_of(info), -EINVAL,
				  "assemble: a dry run needs force-quorum, accept-data-loss or if-silent");
	return parse_common(info, true, cfg) ?: parse_if_silent(info, cfg);
}

static int put_rescue(struct sk_buff *skb, const struct dstb_rescue *rescue)
{
	return dstb_netlink_put_bytes(skb, DST_A_VOLUME_OLD_EXTENTS, rescue->old) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LOST_EXTENTS, rescue->lost) ?:
	       nla_put(skb, DST_A_VOLUME_ABSENT, sizeof(rescue->absent), rescue->absent) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_MIXED_EXTENTS, rescue->mixed) ?:
	       put_flag(skb, DST_A_VOLUME_ABANDONS, rescue->abandons) ?:
	       put_flag(skb, DST_A_VOLUME_WITHOUT_JOURNAL, rescue->torn) ?:
	       put_flag(skb, DST_A_VOLUME_FORCE_QUORUM, rescue->no_quorum);
}

static int put_policy(struct sk_buff *skb, const struct dstb_binding *binding)
{
	const struct dstb_draft *draft = binding->draft;
	u32 i;

	guard(mutex)(&dstb_policy_lock); /* dstb_binding_switch() changes the draft */
	for (i = 0; i < draft->nr_params; i++) {
		struct nlattr *nest = nla_nest_start(skb, DST_A_VOLUME_PARAM);

		if (!nest || nla_put_string(skb, DST_A_PARAM_NAME, draft->params[i].name) ||
		    nla_put_u64_64bit(skb, DST_A_PARAM_VALUE, draft->params[i].value, 0))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return nla_put_string(skb, DST_A_VOLUME_POLICY, draft->policy);
}

/* A volume that was stopped meanwhile has no disk. The command then succeeds without a reply. */
static int put_made(struct sk_buff *skb, struct dstb_volume *vol)
{
	int err;

	if (!dstb_netlink_hold(vol))
		return -ENODEV;
	err = nla_put_string(skb, DST_A_VOLUME_NAME, vol->set.client.name) ?:
	      nla_put(skb, DST_A_VOLUME_UUID, UUID_SIZE, &vol->set.client.uuid) ?:
	      dstb_netlink_put_role(skb, vol) ?: put_policy(skb, &vol->set.binding) ?:
	      dstb_netlink_put_bytes(skb, DST_A_VOLUME_SIZE, vol->set.map.geo.capacity);
	dstb_netlink_release(vol);
	return err;
}

static int make_volume(struct genl_info *info, bool assemble)
{
	struct dstb_volume_config *cfg __free(kvfree) = kvzalloc(sizeof(*cfg), GFP_KERNEL);
	struct dstb_volume *vol = NULL;
	struct sk_buff *reply;
	int err = -ENOMEM;

	if (!cfg)
		return -ENOMEM;
	/* The command must not fail once the volume exists, so the reply is allocated first. */
	reply = dstb_netlink_reply_new(info);
	cfg->nodes = kvcalloc(DSTB_MAX_NODES, sizeof(*cfg->nodes), GFP_KERNEL);
	if (reply && cfg->nodes)
		err = (assemble ? parse_assemble : parse_create)(info, cfg);
	if (!err && !assemble && info->attrs[DST_A_VOLUME_RAW])
		err = dstb_attach_raw(genl_info_net(info), cfg, msg_of(info));
	else if (!err)
		err = dstb_attach_make(genl_info_net(info), cfg, assemble, &vol, msg_of(info));
	if (err == -ECANCELED && cfg->rescue.dry_run)
		err = 0;
	/* This can't fail, because the reply is still empty. */
	if (!err && cfg->risk)
		put_rescue(reply, &cfg->rescue);
	dstb_netlink_reply_end(reply, info, err ?: vol ? put_made(reply, vol) : 0);
	if (!err && vol)
		dstb_volume_put(vol);
	kvfree(cfg->nodes);
	return err;
}

int dstb_nl_volume_create_doit(struct sk_buff *skb, struct genl_info *info)
{
	return make_volume(info, false);
}

int dstb_nl_volume_assemble_doit(struct sk_buff *skb, struct genl_info *info)
{
	return make_volume(info, true);
}

int dstb_nl_volume_attach_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_volume_config *cfg __free(kvfree) = kvzalloc(sizeof(*cfg), GFP_KERNEL);
	struct sk_buff *reply = dstb_netlink_reply_new(info);
	int err = -ENOMEM;

	if (cfg)
		cfg->nodes = kvcalloc(DSTB_MAX_NODES, sizeof(*cfg->nodes), GFP_KERNEL);
	if (cfg && cfg->nodes && reply)
		err = parse_common(info, true, cfg) ?:
		      dstb_attach_standby(genl_info_net(info), cfg, msg_of(info)) ?:
		      nla_put_string(reply, DST_A_VOLUME_POLICY, cfg->policy);
	if (cfg)
		kvfree(cfg->nodes);
	return dstb_netlink_reply_end(reply, info, err);
}

int dstb_nl_volume_stop_doit(struct sk_buff *skb, struct genl_info *info)
{
	bool force = nla_get_flag(info->attrs[DST_A_VOLUME_FORCE]);
	char name[DSTB_VOLUME_NAME_LEN];
	struct dstb_attachment *att;
	struct net *net;
	int err;

	err = dstb_netlink_name(info->attrs[DST_A_VOLUME_NAME], "volume", name, sizeof(name),
				msg_of(info));
	if (err)
		return err;
	net = dstb_volume_get_net(genl_info_net(info), name);
	att = dstb_attach_get(net, name);
	if (force || net_eq(net, genl_info_net(info))) {
		err = att ? dstb_attach_stop(att, force, msg_of(info)) :
			    dstb_volume_stop(net, name, force, msg_of(info));
	} else {
		err = dstb_advise(msg_of(info), -EXDEV, DST_ADVICE_OTHER_NAMESPACE,
				  "volume '%s' belongs to another network namespace", name);
	}
	dstb_attach_put(att);
	put_net(net);
	return err;
}

static int put_quiesce_point(struct sk_buff *skb, const struct dstb_quiesce_point *point,
			     bool begins)
{
	if (begins &&
	    nla_put(skb, DST_A_VOLUME_QUIESCED_NODES, sizeof(point->copies), point->copies))
		return -EMSGSIZE;
	return nla_put_u64_64bit(skb, DST_A_VOLUME_GENERATION, point->generation, 0) ?:
	       nla_put_u32(skb, DST_A_VOLUME_QUIESCE_MS, point->ms);
}

static int change_quiesce(struct genl_info *info, struct dstb_quiesce_point *point, bool begins)
{
	struct dstb_volume *vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	struct sk_buff *reply;
	int err = -ENOMEM;

	if (IS_ERR(vol))
		return PTR_ERR(vol);
	reply = dstb_netlink_reply_new(info);
	if (reply)
		err = begins ? dstb_volume_quiesce(vol, point, msg_of(info)) :
			       dstb_volume_resume(vol, point, msg_of(info));
	dstb_netlink_put_volume(vol);
	return dstb_netlink_reply_end(reply, info, err ?: put_quiesce_point(reply, point, begins));
}

int dstb_nl_volume_quiesce_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_quiesce_point point = {
		.ms = dstb_netlink_u32(info->attrs[DST_A_VOLUME_QUIESCE_MS], 10 * MSEC_PER_SEC),
	};

	return change_quiesce(info, &point, true);
}

int dstb_nl_volume_resume_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *generation = info->attrs[DST_A_VOLUME_GENERATION];
	struct dstb_quiesce_point point = { .generation = generation ? nla_get_u64(generation) :
								       0 };

	return change_quiesce(info, &point, false);
}

int dstb_nl_volume_clear_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_volume *vol;
	int err;

	if (dstb_netlink_raw(info, dstb_attach_clear, &err))
		return err;
	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_clear(vol, msg_of(info));
	dstb_netlink_put_volume(vol);
	return err;
}

int dstb_nl_volume_resize_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	struct dstb_volume *vol;
	u64 capacity;
	int err;

	err = dstb_netlink_sectors(info->attrs[DST_A_VOLUME_SIZE], &capacity, msg_of(info));
	if (err ||
	    (!capacity && !effect.dry_run && dstb_netlink_raw(info, dstb_attach_resize, &err)))
		return err;
	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_resize(vol, capacity, info->attrs[DST_A_VOLUME_SHRINK],
				 info->attrs[DST_A_VOLUME_FORCE], &effect, msg_of(info));
	dstb_netlink_put_volume(vol);
	return err ?: dstb_netlink_reply_effect(info, &effect);
}

int dstb_nl_volume_rebalance_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	bool end = info->attrs[DST_A_VOLUME_END];
	struct dstb_volume *vol;
	int err;

	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_rebalance(vol, end, &effect, msg_of(info));
	dstb_netlink_put_volume(vol);
	return err ?: dstb_netlink_reply_effect(info, &effect);
}

int dstb_nl_volume_upgrade_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_volume *vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	int err;

	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_upgrade(vol, &effect, msg_of(info));
	dstb_netlink_put_volume(vol);
	return err;
}

/* Attaches a volume that has got a failover time. */
static int become_primary(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	struct dstb_attachment *att = dstb_attach_get(vol->set.client.net, vol->set.client.name);
	struct dstb_volume_config *cfg __free(kvfree) = NULL;

	if (att) {
		dstb_attach_put(att);
		return 0;
	}
	cfg = kvzalloc(sizeof(*cfg), GFP_KERNEL);
	if (!cfg)
		return -ENOMEM;
	strscpy(cfg->name, vol->set.client.name);
	get_host(cfg->host);
	return dstb_attach_volume(vol, cfg, errmsg);
}

int dstb_nl_volume_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_edit *new __free(kfree) = kzalloc(sizeof(*new), GFP_KERNEL);
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	struct nlattr **attrs = info->attrs;
	struct dstb_volume *vol;
	int err;

	if (!new)
		return -ENOMEM;
	err = dstb_netlink_settings(info, false, &new->settings) ?:
	      dstb_netlink_params(info, DST_A_VOLUME_PARAM, new->params, &new->nr_params,
				  &new->removed);
	if (!err && attrs[DST_A_VOLUME_NEW_NAME])
		err = dstb_netlink_name(attrs[DST_A_VOLUME_NEW_NAME], "volume", new->name,
					sizeof(new->name), msg_of(info));
	if (!err && attrs[DST_A_VOLUME_POLICY])
		err = dstb_netlink_name(attrs[DST_A_VOLUME_POLICY], "policy", new->policy,
					sizeof(new->policy), msg_of(info));
	if (err)
		return err;
	effect.accept_loss = attrs[DST_A_VOLUME_ACCEPT_DATA_LOSS];
	new->failover_ms = dstb_netlink_u32(attrs[DST_A_VOLUME_FAILOVER_MS], DSTB_KEEP);
	new->sets_sums = attrs[DST_A_VOLUME_CHECKSUMS];
	new->no_sums = turns_sums_off(attrs);
	new->guest = attrs[DST_A_VOLUME_GUEST];
	vol = dstb_netlink_get_volume(info, attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_set(vol, new, &effect, msg_of(info));
	dstb_netlink_release(vol);
	if (READ_ONCE(vol->set.client.failover_ms))
		err = become_primary(vol, msg_of(info)) ?: err;
	dstb_volume_put(vol);
	return err ?: dstb_netlink_reply_effect(info, &effect);
}

int dstb_nl_volume_scrub_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_scrub_order order = {
		.repair = nla_get_flag(info->attrs[DST_A_VOLUME_REPAIR]),
		.accept = nla_get_flag(info->attrs[DST_A_VOLUME_ACCEPT]),
	};
	bool end = nla_get_flag(info->attrs[DST_A_VOLUME_END]);
	struct dstb_volume *vol;
	int err;

	if (order.repair && end)
		return dstb_attr_error(msg_of(info), info->attrs[DST_A_VOLUME_END], -EINVAL,
				       "scrub: repair and end can't be combined");
	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	err = dstb_volume_scrub(vol, end ? NULL : &order,
				dstb_netlink_u32(info->attrs[DST_A_VOLUME_SOURCE], DSTB_MAJORITY),
				dstb_netlink_u32(info->attrs[DST_A_VOLUME_WRONG], DSTB_MAJORITY),
				msg_of(info));
	dstb_netlink_put_volume(vol);
	return err;
}

static int put_volume_state(struct sk_buff *skb, struct dstb_volume *vol)
{
	u32 quiesce_ms = jiffies_to_msecs(dstb_quiesce_left(&vol->members));
	const char *trouble = dstb_journal_trouble(vol->path.parity);
	char reason[DSTB_REASON_LEN];
	unsigned long flags;
	u32 state, held;

	spin_lock_irqsave(&vol->path.lock, flags);
	state = vol->state;
	held = vol->path.nr_held;
	strscpy(reason, vol->reason);
	spin_unlock_irqrestore(&vol->path.lock, flags);
	if (nla_put_u32(skb, DST_A_VOLUME_STATE, state) ||
	    nla_put_string(skb, DST_A_VOLUME_REASON, reason) ||
	    (trouble && nla_put_string(skb, DST_A_VOLUME_JOURNAL_TROUBLE, trouble)) ||
	    nla_put_u32(skb, DST_A_VOLUME_QUIESCE_MS, quiesce_ms) ||
	    nla_put_u32(skb, DST_A_VOLUME_HELD, held))
		return -EMSGSIZE;
	return 0;
}

/* Puts the size and the start of the ranges in which reads or writes have failed. */
static int put_failures(struct sk_buff *skb, struct dstb_volume *vol, int rw, int size, int offset)
{
	u64 first, total = dstb_failures_count(&vol->damage.failures[rw], &first);

	return dstb_netlink_put_bytes(skb, size, total) ?:
	       dstb_netlink_put_bytes(skb, offset, dstb_failure_sector(&vol->set.map.geo, first));
}

/*
 * Returns the sectors of the suspect extents, which count as unreadable until their first
 * verification after a start. Returns 0 if a scrub has found mismatches, which explain them.
 */
static u64 count_unverified(const struct dstb_volume *vol, const struct dstb_scrub_status *scrub)
{
	const struct dstb_sync *sync = vol->members.sync;

	if (!sync || scrub->last.mismatched || scrub->last.repaired ||
	    READ_ONCE(sync->verifications) >= 2)
		return 0;
	return dstb_extent_sectors(&vol->set.map.geo, READ_ONCE(vol->set.map.nr_suspect));
}

/* Returns the lost sectors as the user of the volume counts them. */
static struct dstb_lost_summary summarize_lost(struct dstb_volume *vol)
{
	struct dstb_lost_summary lost = dstb_lost_summarize(&vol->damage.lost);
	const struct dstb_geometry *geo = &vol->set.map.geo;

	if (dstb_has_parity(geo))
		return dstb_erasures_summarize(&vol->wi);
	/* The next chunk of the extent is elsewhere in the volume. */
	if (geo->columns > 1)
		lost.length = min(lost.length, geo->chunk - (lost.first & (geo->chunk - 1)));
	lost.first = dstb_sector_of(geo, lost.first);
	return lost;
}

/* A scrub counts addresses. With parity, each has several sectors, and the journal comes first. */
static void count_as_sectors(const struct dstb_geometry *geo, struct dstb_scrub_status *scrub)
{
	if (!dstb_has_parity(geo))
		return;
	scrub->done = dstb_sector_of(geo, scrub->done);
	scrub->total = dstb_sector_of(geo, scrub->total);
	scrub->skipped = min(scrub->skipped * geo->data, scrub->done);
	scrub->last.skipped = min(scrub->last.skipped * geo->data, geo->capacity);
}

static int put_scrub(struct sk_buff *skb, struct dstb_volume *vol)
{
	struct dstb_lost_summary lost = summarize_lost(vol);
	struct dstb_scrub_status scrub;
	u64 first, known = lost.total + dstb_failures_count(&vol->damage.failures[READ], &first);

	dstb_resync_status(vol->members.sync, &scrub);
	count_as_sectors(&vol->set.map.geo, &scrub);
	known = max(known, count_unverified(vol, &scrub));
	if (dstb_lost_is_full(&vol->wi) && nla_put_flag(skb, DST_A_VOLUME_LOST_FULL))
		return -EMSGSIZE;
	return dstb_netlink_put_bytes(skb, DST_A_VOLUME_SCRUB_DONE, scrub.done) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_SCRUB_TOTAL, scrub.total) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_SCRUB_SKIPPED, scrub.skipped) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_SCRUB_ERRORS, scrub.errors) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_REPAIRED, scrub.repaired, 0) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_LAST_SCRUB_TIME, scrub.last.time, 0) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LAST_SCRUB_REPAIRED, scrub.last.repaired) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LAST_SCRUB_SKIPPED, scrub.last.skipped) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_MISMATCHED, scrub.last.mismatched) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_UNREADABLE,
				      max3(scrub.last.unreadable, scrub.stuck, known)) ?:
	       put_failures(skb, vol, READ, DST_A_VOLUME_FAILED_READS,
			    DST_A_VOLUME_FAILED_READ_OFFSET) ?:
	       put_failures(skb, vol, WRITE, DST_A_VOLUME_FAILED_WRITES,
			    DST_A_VOLUME_FAILED_WRITE_OFFSET) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LOST, lost.total) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LOST_OFFSET, lost.first) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_LOST_LENGTH, lost.length);
}

static int put_sums(struct sk_buff *skb, struct dstb_volume *vol)
{
	struct dstb_sums_status status;

	dstb_sums_get_status(&vol->sums, &status);
	if (!status.on)
		return nla_put_u8(skb, DST_A_VOLUME_CHECKSUMS, 0);
	return nla_put_u8(skb, DST_A_VOLUME_CHECKSUMS, 1) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_CHECKSUMS_TOTAL, status.written) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_CHECKSUMS_DONE, status.summed) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_CHECKSUMS_RENEWED, status.resummed);
}

static int put_members(struct sk_buff *skb, struct dstb_volume *vol)
{
	struct dstb_settings settings = dstb_settings_get(&vol->set);
	const struct dstb_write_intent *wi = &vol->wi;
	struct dstb_node *node;
	u32 votes = 0, i;
	u64 marked, unclean;

	rcu_read_lock(); /* volume/resize.c replaces the bitmaps */
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++)
		votes += dstb_node_is_up(node);
	marked = bitmap_weight(wi->bits, wi->nr_regions);
	unclean = bitmap_weight(wi->unclean, wi->nr_regions);
	rcu_read_unlock();
	settings.of[DST_SET_DIRTY_LIMIT] = dstb_dirty_limit(wi);
	if ((dstb_nodes_lost_writes(&vol->set) && nla_put_flag(skb, DST_A_VOLUME_WRITES_LOST)) ||
	    dstb_netlink_put_settings(skb, settings, vol->set.map.geo.copies) ||
	    nla_put_flag(skb, DST_A_VOLUME_METADATA) ||
	    nla_put_u64_64bit(skb, DST_A_VOLUME_GENERATION, READ_ONCE(vol->members.generation),
			      0) || nla_put_u32(skb, DST_A_VOLUME_VOTES, votes) ||
	    nla_put_u32(skb, DST_A_VOLUME_NR_VOTES, vol->set.nr_nodes) ||
	    dstb_netlink_put_bytes(skb, DST_A_VOLUME_REGION_SIZE, 1ULL << wi->shift) ||
	    dstb_netlink_put_bytes(skb, DST_A_VOLUME_DIRTY, marked << wi->shift) ||
	    dstb_netlink_put_bytes(skb, DST_A_VOLUME_UNVERIFIED,
				   min(unclean << wi->shift, vol->set.map.geo.capacity)) ||
	    put_scrub(skb, vol) || put_sums(skb, vol))
		return -EMSGSIZE;
	return 0;
}

static int put_volume(struct sk_buff *skb, struct dstb_volume *vol)
{
	u64 faults = atomic64_read(&vol->set.binding.faults);

	if (nla_put_string(skb, DST_A_VOLUME_NAME, vol->set.client.name) ||
	    nla_put(skb, DST_A_VOLUME_UUID, UUID_SIZE, &vol->set.client.uuid) ||
	    put_policy(skb, &vol->set.binding) || put_volume_state(skb, vol) ||
	    dstb_netlink_put_map(skb, vol) ||
	    (dstb_io_lacks_copies(&vol->path) && nla_put_flag(skb, DST_A_VOLUME_TOO_FEW_COPIES)) ||
	    nla_put_u64_64bit(skb, DST_A_VOLUME_POLICY_FAULTS, faults, 0) ||
	    dstb_netlink_put_role(skb, vol) || dstb_netlink_put_options(skb, &vol->set.opts) ||
	    nla_put_u32(skb, DST_A_VOLUME_IN_SYNC_NODES, dstb_volume_count_in_sync(vol)) ||
	    nla_put_u32(skb, DST_A_VOLUME_NR_NODES, vol->set.nr_nodes) || put_members(skb, vol))
		return -EMSGSIZE;
	return 0;
}

int dstb_nl_volume_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_volume *vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	struct sk_buff *reply;
	int err;

	if (IS_ERR(vol))
		return dstb_netlink_attachment_get(info, PTR_ERR(vol));
	reply = dstb_netlink_reply_new(info);
	err = reply ? put_volume(reply, vol) : -ENOMEM;
	dstb_netlink_put_volume(vol);
	return dstb_netlink_reply_end(reply, info, err);
}

static int dump_volume(struct sk_buff *skb, struct netlink_callback *cb, struct dstb_volume *vol)
{
	void *head;
	int err;

	if (!dstb_netlink_hold(vol))
		return 0;
	head = dstb_netlink_dump_begin(skb, cb, DST_CMD_VOLUME_GET);
	err = dstb_netlink_dump_end(skb, head, !head || put_volume(skb, vol));
	dstb_netlink_release(vol);
	return err;
}

int dstb_nl_volume_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	struct dstb_volume *vol;
	int err = 0;

	cb->seq = dstb_volume_generation();
	while (!err && (vol = dstb_volume_next(sock_net(skb->sk), ctx->object, NULL))) {
		err = dump_volume(skb, cb, vol);
		if (!err)
			ctx->object = vol->serial;
		dstb_volume_put(vol);
	}
	return err ?: dstb_netlink_dump_attachments(skb, cb);
}
