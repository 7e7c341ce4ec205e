// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink handlers for nodes, and the parser for the nodes in a request.
 */
#include <linux/bits.h>
#include <linux/netlink.h>
#include <linux/refcount.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "attach/attach.h"
#include "control/netlink.h"
#include "node/account.h"
#include "volume/volume.h"

/* Groups of node attributes that a command can allow. */
#define PLACE (BIT(DST_A_NODE_PATH) | BIT(DST_A_NODE_ADDR) | BIT(DST_A_NODE_EXPORT))
#define SETTINGS (BIT(DST_A_NODE_WEIGHT) | BIT(DST_A_NODE_ZONE))
#define LAYOUT (SETTINGS | BIT(DST_A_NODE_WITNESS))
#define TRUSTED BIT_ULL(DST_A_NODE_TRUSTED)
#define INDEX BIT(DST_A_NODE_INDEX)
static_assert(DST_A_NODE_TRUSTED < 64);

/* Parses a node, and refuses attributes outside @allowed. @index is for the error message. */
static int parse_attrs(const struct nlattr *nest, u32 index, u64 allowed, struct nlattr **tb,
		       struct dstb_errmsg *errmsg)
{
	int i, err;

	err = nla_parse_nested(tb, DST_A_NODE_MAX, nest, dstb_node_nl_policy, errmsg->extack);
	if (err)
		return err;
	index = dstb_netlink_u32(tb[DST_A_NODE_INDEX], index);
	for (i = 1; i <= DST_A_NODE_MAX; i++) {
		if (!tb[i] || (i < BITS_PER_TYPE(allowed) && allowed & BIT_ULL(i)) ||
		    (i == DST_A_NODE_PROVISIONING && tb[DST_A_NODE_PATH]))
			continue;
		return dstb_attr_error(errmsg, tb[i], -EINVAL,
				       "node %u: attribute %d can't be given", index, i);
	}
	return 0;
}

static int parse_path(const struct nlattr *attr, u32 index, struct dstb_node_config *node,
		      struct dstb_errmsg *errmsg)
{
	nla_strscpy(node->at.path, attr, sizeof(node->at.path));
	if (node->at.path[0] == '/')
		return 0;
	if (!strncmp(node->at.path, DSTB_PATH_EXPORT, strlen(DSTB_PATH_EXPORT)))
		return dstb_netlink_check_name(node->at.path + strlen(DSTB_PATH_EXPORT), "export",
					       DSTB_EXPORT_NAME_LEN, attr, errmsg);
	return dstb_attr_error(errmsg, attr, -EINVAL,
			       "node %u: the path must start with '/', or be export:NAME", index);
}

static int parse_place(struct nlattr **tb, u32 index, struct dstb_node_config *node,
		       struct dstb_errmsg *errmsg)
{
	if (!tb[DST_A_NODE_PATH] == !tb[DST_A_NODE_ADDR])
		return dstb_error(errmsg, -EINVAL, "node %u: give either path or addr", index);
	if (!tb[DST_A_NODE_ADDR] != !tb[DST_A_NODE_EXPORT])
		return dstb_error(errmsg, -EINVAL,
				  "node %u: addr and export must be given together", index);
	node->at.provisioning = dstb_netlink_u32(tb[DST_A_NODE_PROVISIONING], 0);
	if (tb[DST_A_NODE_PATH])
		return parse_path(tb[DST_A_NODE_PATH], index, node, errmsg);
	return dstb_netlink_name(tb[DST_A_NODE_EXPORT], "export", node->at.export,
				 sizeof(node->at.export), errmsg) ?:
	       dstb_netlink_addr_get(tb[DST_A_NODE_ADDR], &node->at.addr, errmsg);
}

static void parse_layout(struct nlattr **tb, struct dstb_node_config *node)
{
	node->settings.weight = dstb_netlink_u32(tb[DST_A_NODE_WEIGHT], 100);
	node->settings.zone = dstb_netlink_u32(tb[DST_A_NODE_ZONE], 0);
	node->settings.witness = nla_get_flag(tb[DST_A_NODE_WITNESS]);
	node->settings.trusted = nla_get_flag(tb[DST_A_NODE_TRUSTED]);
}

static int parse_node(const struct nlattr *nest, u64 allowed, struct dstb_volume_config *cfg,
		      struct dstb_errmsg *errmsg)
{
	u32 index = cfg->nr_nodes;
	struct dstb_node_config *node = &cfg->nodes[index];
	struct nlattr *tb[DST_A_NODE_MAX + 1];
	int err;

	err = parse_attrs(nest, index, allowed, tb, errmsg);
	if (!err)
		err = parse_place(tb, index, node, errmsg);
	if (err)
		return err;
	parse_layout(tb, node);
	if (node->settings.witness && !index)
		return dstb_attr_error(errmsg, tb[DST_A_NODE_WITNESS], -EINVAL,
				       "node 0 can't be a witness: witnesses come after the nodes");
	if (!node->settings.witness && index && node[-1].settings.witness)
		return dstb_attr_error(errmsg, nest, -EINVAL,
				       "node %u comes after a witness: witnesses come last", index);
	return 0;
}

/* Parses all nodes of a request. An assembly may not give a layout: the superblocks have it. */
int dstb_netlink_nodes(struct genl_info *info, bool assemble, struct dstb_volume_config *cfg)
{
	struct nlattr *attr;
	int rem, err;

	nla_for_each_attr_type(attr, DST_A_VOLUME_NODE, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem) {
		if (cfg->nr_nodes == DSTB_MAX_NODES)
			return dstb_attr_error(msg_of(info), attr, -E2BIG, "more than %u nodes",
					       DSTB_MAX_NODES);
		err = parse_node(attr, PLACE | (assemble ? TRUSTED : LAYOUT), cfg, msg_of(info));
		if (err)
			return err;
		cfg->nr_nodes++;
	}
	return 0;
}

/* ---- commands that change a node ---- */

/* Parses the only node of a request into @tb. */
static int parse_one(struct genl_info *info, u64 allowed, struct nlattr **tb)
{
	const struct nlattr *attr;
	int rem, nr = 0;

	nla_for_each_attr_type(attr, DST_A_VOLUME_NODE, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem)
		nr++;
	if (nr == 1)
		return parse_attrs(info->attrs[DST_A_VOLUME_NODE], 0, allowed, tb, msg_of(info));
	return dstb_error(msg_of(info), -EINVAL,
			  "this command needs exactly one node, %d were given", nr);
}

/*
 * Finds the node that a request names. Returns its volume, for dstb_netlink_put_volume(), or an
 * ERR_PTR. @tb gets its attributes: the number, and those in @allowed. With PLACE, @cfg gets the
 * location of a new disk.
 */
static struct dstb_volume *get_node(struct genl_info *info, u64 allowed, struct nlattr **tb,
				    u32 *number, struct dstb_node_config *cfg)
{
	const struct nlattr *nest = info->attrs[DST_A_VOLUME_NODE];
	int err;

	err = parse_one(info, INDEX | allowed, tb);
	if (err)
		return ERR_PTR(err);
	if (NL_REQ_ATTR_CHECK(info->extack, nest, tb, DST_A_NODE_INDEX)) {
		NL_SET_ERR_MSG(info->extack, "the number of the node is missing");
		return ERR_PTR(-EINVAL);
	}
	*number = nla_get_u32(tb[DST_A_NODE_INDEX]);
	if (allowed & PLACE)
		err = parse_place(tb, *number, cfg, msg_of(info));
	if (err)
		return ERR_PTR(err);
	return dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
}

/* A command for a node. It runs in a worker, because it may wait for a disk that hangs. */
struct node_job {
	refcount_t refs; /* one for the worker, one for the waiting handler */
	struct dstb_volume *vol;
	u32 number;
	int (*change)(struct dstb_volume *vol, u32 number,
		      struct dstb_errmsg *errmsg);
	struct dstb_node_config cfg; /* for a replace: the new disk */
	enum dstb_accept accept; /* for a replace */
	u8 cmd;
	struct dstb_effect effect; /* of a replace or a remove */
	struct dstb_errmsg errmsg;
	int err;
};

static void job_put(struct node_job *job)
{
	if (refcount_dec_and_test(&job->refs))
		kfree(job);
}

static int change_node(struct node_job *job)
{
	int err = dstb_volume_lock(job->vol, &job->errmsg);

	if (err)
		return err;
	if (job->change)
		err = job->change(job->vol, job->number, &job->errmsg);
	else
		err = dstb_node_replace(job->vol, job->number, &job->cfg.at, job->accept,
					&job->effect, &job->errmsg);
	dstb_volume_unlock(job->vol);
	return err;
}

static void job_fn(void *arg)
{
	struct node_job *job = arg;

	if (job->cmd == DST_CMD_NODE_REMOVE)
		job->err = dstb_node_remove(job->vol, job->number, &job->effect, &job->errmsg);
	else
		job->err = change_node(job);
	dstb_netlink_put_volume(job->vol);
	job_put(job);
}

static enum dstb_accept parse_accept(struct nlattr **attrs)
{
	if (attrs[DST_A_VOLUME_SAME_DISK])
		return DSTB_ACCEPT_OWN;
	return attrs[DST_A_VOLUME_OVERWRITE] ? DSTB_ACCEPT_ANY : DSTB_ACCEPT_BLANK;
}

/* A NULL @change replaces or removes. The job holds the volume, and outlives a killed caller. */
static int run_job(struct genl_info *info,
		   int (*change)(struct dstb_volume *vol, u32 number,
				 struct dstb_errmsg *errmsg))
{
	struct node_job *job = kzalloc(sizeof(*job), GFP_KERNEL);
	bool replace = info->genlhdr->cmd == DST_CMD_NODE_REPLACE;
	struct nlattr *tb[DST_A_NODE_MAX + 1];
	int err;

	if (!job)
		return -ENOMEM;
	job->vol = get_node(info, replace ? PLACE : 0, tb, &job->number, &job->cfg);
	if (IS_ERR(job->vol)) {
		err = PTR_ERR(job->vol);
		kfree(job);
		return err;
	}
	err = replace ? dstb_location_lookup_dev(&job->cfg.at, msg_of(info)) : 0;
	if (err) {
		dstb_netlink_put_volume(job->vol);
		kfree(job);
		return err;
	}
	refcount_set(&job->refs, 2);
	job->change = change;
	job->cmd = info->genlhdr->cmd;
	/* Only a replace and a remove take these flags. */
	job->effect.dry_run = !change && info->attrs[DST_A_VOLUME_DRY_RUN];
	job->effect.accept_loss = !change && info->attrs[DST_A_VOLUME_ACCEPT_DATA_LOSS];
	if (replace)
		job->accept = parse_accept(info->attrs);
	err = dstb_run_killable(genl_info_net(info), job_fn, job, msg_of(info));
	if (!err) {
		err = job->err;
		if (job->errmsg.text[0]) {
			dstb_set_error_msg(msg_of(info), "%s", job->errmsg.text);
			dstb_set_advice(msg_of(info), job->errmsg.advice);
		}
	}
	if (!err && !change)
		err = dstb_netlink_reply_effect(info, &job->effect);
	job_put(job);
	return err;
}

int dstb_nl_node_suspend_doit(struct sk_buff *skb, struct genl_info *info)
{
	return run_job(info, dstb_node_suspend);
}

int dstb_nl_node_resume_doit(struct sk_buff *skb, struct genl_info *info)
{
	int err;

	if (dstb_netlink_raw(info, dstb_attach_resume, &err))
		return err;
	return run_job(info, dstb_node_resume);
}

int dstb_nl_node_resolve_doit(struct sk_buff *skb, struct genl_info *info)
{
	return run_job(info, dstb_node_resolve);
}

int dstb_nl_node_replace_doit(struct sk_buff *skb, struct genl_info *info)
{
	return run_job(info, NULL);
}

int dstb_nl_node_remove_doit(struct sk_buff *skb, struct genl_info *info)
{
	return run_job(info, NULL);
}

int dstb_nl_node_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	struct nlattr *tb[DST_A_NODE_MAX + 1];
	u32 number;
	struct dstb_volume *vol;
	u32 zone;
	int err;

	vol = get_node(info, SETTINGS, tb, &number, NULL);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	zone = dstb_netlink_u32(tb[DST_A_NODE_ZONE], 0);
	err = dstb_node_configure(vol, number, tb[DST_A_NODE_ZONE] ? &zone : NULL,
				  dstb_netlink_u32(tb[DST_A_NODE_WEIGHT], 0), &effect,
				  msg_of(info));
	dstb_netlink_put_volume(vol);
	return err ?: dstb_netlink_reply_effect(info, &effect);
}

static int put_added(struct sk_buff *skb, const struct dstb_volume *vol, u32 number, u64 to_copy)
{
	struct nlattr *nest;

	if (nla_put_string(skb, DST_A_VOLUME_NAME, vol->set.client.name) ||
	    dstb_netlink_put_bytes(skb, DST_A_VOLUME_TO_COPY, to_copy))
		return -EMSGSIZE;
	nest = nla_nest_start(skb, DST_A_VOLUME_NODE);
	if (!nest || nla_put_u32(skb, DST_A_NODE_INDEX, number))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

int dstb_nl_node_add_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_node_config *cfg __free(kfree) = kzalloc(sizeof(*cfg), GFP_KERNEL);
	bool overwrite = nla_get_flag(info->attrs[DST_A_VOLUME_OVERWRITE]);
	struct dstb_effect effect = { .dry_run = info->attrs[DST_A_VOLUME_DRY_RUN] };
	struct nlattr *tb[DST_A_NODE_MAX + 1];
	struct dstb_volume *vol;
	struct sk_buff *reply;
	u32 number = 0;
	int err;

	if (!cfg)
		return -ENOMEM;
	err = parse_one(info, PLACE | LAYOUT, tb) ?: parse_place(tb, 0, cfg, msg_of(info));
	if (err)
		return err;
	parse_layout(tb, cfg);
	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return PTR_ERR(vol);
	/* The command must not fail once the node is added, so the reply is allocated first. */
	reply = dstb_netlink_reply_new(info);
	err = reply ? dstb_node_add(vol, cfg, overwrite, &number, &effect, msg_of(info)) : -ENOMEM;
	dstb_netlink_reply_end(reply, info, err ?: put_added(reply, vol, number, effect.to_copy));
	dstb_netlink_put_volume(vol);
	return err;
}

/* ---- the dump of nodes ---- */

/* A rejected node that requests wait for is shown as reconnecting. */
static enum dst_rejection rejection_of(const struct dstb_node *node)
{
	if (node->state != DST_NODE_STATE_REJECTED && dstb_life_state(node) != DSTB_LIFE_REJECTED)
		return DST_REJECTION_NONE;
	if (READ_ONCE(node->set->client.dead))
		return DST_REJECTION_FENCED;
	return READ_ONCE(node->life->rejection);
}

/* Returns true if a full node is neither unreachable nor failed. Needs its lock. */
static bool waits_for_room(const struct dstb_node *node)
{
	return dstb_node_is_full(node) && READ_ONCE(node->life->declined) &&
	       (node->state == DST_NODE_STATE_OUTDATED ||
		node->state == DST_NODE_STATE_RECONNECTING);
}

/* A copy that has missed nothing is in sync again before its worker hears of the join. */
static enum dst_node_state state_of(const struct dstb_node *node)
{
	if (node->state == DST_NODE_STATE_OUTDATED && dstb_node_in_sync(node))
		return DST_NODE_STATE_RECONNECTING;
	return node->state;
}

/* The lock also covers the location, which "node replace" changes. */
static int put_state(struct sk_buff *skb, struct dstb_node *node)
{
	unsigned long flags;
	int err;

	spin_lock_irqsave(&node->lock, flags);
	err = dstb_netlink_put_place(skb, &node->ep->at) ?:
	      nla_put_u32(skb, DST_A_NODE_STATE, state_of(node)) ?:
	      nla_put_u32(skb, DST_A_NODE_REJECTION, rejection_of(node)) ?:
	      (waits_for_room(node) ? nla_put_flag(skb, DST_A_NODE_WAITS_FOR_ROOM) : 0) ?:
	      nla_put_string(skb, DST_A_NODE_REASON, node->reason);
	spin_unlock_irqrestore(&node->lock, flags);
	return err;
}

static bool is_needed(const struct dstb_node *node)
{
	return !dstb_node_is_spare(node, DSTB_OTHERS_READY);
}

static bool may_restore_lost(const struct dstb_node *node)
{
	return dstb_node_kept(dstb_members_of(node->set)->wi, node, 0, DST_DISK_MISMATCHED) >=
	       DST_DISK_KEPT_CURRENT;
}

/* Only failed writes count. A failed read may be a single bad sector. */
static bool is_failing(const struct dstb_node *node)
{
	return READ_ONCE(node->disk.failing) & BIT(WRITE);
}

static bool seems_slow(const struct dstb_node *node)
{
	return dstb_node_is_up(node) &&
	       (dstb_node_is_slow(node) || READ_ONCE(node->health.assessment.slows_writes));
}

/* What the state of a node does not show. */
static int put_trouble(struct sk_buff *skb, struct dstb_node *node)
{
	return nla_put_u32(skb, DST_A_NODE_SILENT_MS, READ_ONCE(node->ep->progress.silent_ms)) ?:
	       dstb_netlink_put_bytes(skb, DST_A_NODE_WRONG, READ_ONCE(node->sync.wrong)) ?:
	       nla_put_u32(skb, DST_A_NODE_OUTAGES, READ_ONCE(node->health.outages)) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_HEDGED, atomic64_read(&node->ep->stats.hedged),
				 0) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_DIGEST_ERRORS,
				 atomic64_read(&node->ep->stats.digest_errors), 0) ?:
	       (dstb_node_flaps(node) ? nla_put_flag(skb, DST_A_NODE_FLAPPING) : 0) ?:
	       nla_put_u32(skb, DST_A_NODE_ADVICE, READ_ONCE(node->life->advice)) ?:
	       put_flag(skb, DST_A_NODE_SLOW, seems_slow(node)) ?:
	       put_flag(skb, DST_A_NODE_OVERWRITTEN, READ_ONCE(node->disk.overwritten)) ?:
	       put_flag(skb, DST_A_NODE_SLOW_SECTORS, READ_ONCE(node->ep->patient)) ?:
	       nla_put_u32(skb, DST_A_NODE_PACKET_LOSS, dstb_endpoint_packet_loss(node->ep, 0)) ?:
	       put_flag(skb, DST_A_NODE_WANTS_REPLACEMENT, dstb_node_wants_replacement(node)) ?:
	       (dstb_node_is_full(node) ? nla_put_flag(skb, DST_A_NODE_FULL) : 0) ?:
	       is_failing(node) ? nla_put_flag(skb, DST_A_NODE_FAILING) : 0;
}

static int put_sums(struct sk_buff *skb, struct dstb_node *node)
{
	bool off = READ_ONCE(dstb_members_of(node->set)->super->sums.off);

	return dstb_netlink_put_bytes(skb, DST_A_NODE_CHECKSUM_REPAIRED,
				      atomic64_read(&node->sums.repaired)) ?:
	       dstb_netlink_put_bytes(skb, DST_A_NODE_CHECKSUMS_LACK,
				      off ? 0 : dstb_node_lacks_for_sums(node));
}

static int put_lag(struct sk_buff *skb, struct dstb_node *node)
{
	return nla_put_u64_64bit(skb, DST_A_NODE_WRITE_LATENCY_NS,
				 dstb_endpoint_write_latency(node->ep), 0) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_LAG, READ_ONCE(node->backlog.bytes), 0) ?:
	       nla_put_u32(skb, DST_A_NODE_LAG_MS, dstb_backlog_lag_ms(node)) ?:
	       READ_ONCE(node->write_behind.verdict) == DSTB_WRITE_BEHIND_ASYNC ?
	       nla_put_flag(skb, DST_A_NODE_ASYNCHRONOUS) : 0;
}

static int put_member(struct sk_buff *skb, struct dstb_node *node)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	const struct dstb_sync *sync = dstb_members_of(node->set)->sync;
	unsigned long since = READ_ONCE(node->since), end = READ_ONCE(node->life->grace_end);
	u32 ms = jiffies_to_msecs(jiffies - READ_ONCE(node->sync.began_at));
	u64 lacks = dstb_node_missing_pieces(wi, node), left_ms = 0, total = 0, done = 0;
	unsigned long now = jiffies;

	if (READ_ONCE(node->state) == DST_NODE_STATE_RECONNECTING && time_after(end, now))
		left_ms = jiffies_to_msecs(end - now);
	if (dstb_node_is_syncing(node)) {
		done = READ_ONCE(node->sync.copied);
		total = max(READ_ONCE(node->sync.sectors), lacks + done);
	}
	/* A resync that waits has no rate, and so no time left. */
	if (sync && (dstb_resync_must_wait(sync, node) || READ_ONCE(node->set->map.nr_overflow)))
		done = 0;
	if ((node->config.witness && nla_put_flag(skb, DST_A_NODE_WITNESS)) ||
	    (dstb_node_zeroes_slowly(node) && nla_put_flag(skb, DST_A_NODE_EMULATES_ZEROES)) ||
	    nla_put_u32(skb, DST_A_NODE_PROVISIONING, dstb_endpoint_provisioning(node->ep)) ||
	    (dstb_member_forget_cost(node, false) && nla_put_flag(skb, DST_A_NODE_IRREPLACEABLE)) ||
	    (may_restore_lost(node) && nla_put_flag(skb, DST_A_NODE_MAY_RESTORE_LOST)) ||
	    (dstb_node_is_last_holder(node) && nla_put_flag(skb, DST_A_NODE_LAST_HOLDER)) ||
	    (dstb_node_has_mark(node, DSTB_MARK_ABANDONED) &&
	     nla_put_flag(skb, DST_A_NODE_ABANDONED)) ||
	    (READ_ONCE(node->sync.postponed) && nla_put_flag(skb, DST_A_NODE_RESYNC_POSTPONED)) ||
	    (is_needed(node) && nla_put_flag(skb, DST_A_NODE_NEEDED)) ||
	    (dstb_node_has_mark(node, DSTB_MARK_RECORDED) &&
	     nla_put_flag(skb, DST_A_NODE_IN_SYNC)) ||
	    (!uuid_is_null(&node->disk.uuid) &&
	     nla_put(skb, DST_A_NODE_UUID, UUID_SIZE, &node->disk.uuid)) ||
	    dstb_netlink_put_bytes(skb, DST_A_NODE_DIRTY, lacks) ||
	    dstb_netlink_put_bytes(skb, DST_A_NODE_SYNC_TOTAL, total) ||
	    dstb_netlink_put_bytes(skb, DST_A_NODE_SYNC_RATE,
				   ms ? div_u64(done * MSEC_PER_SEC, ms) : 0) ||
	    dstb_netlink_put_bytes(skb, DST_A_NODE_DISK_SIZE, READ_ONCE(node->ep->disk.size)) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_SINCE_MS, jiffies64_to_msecs(now - since), 0) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_LEFT_MS, left_ms, 0))
		return -EMSGSIZE;
	return 0;
}

static int put_node(struct sk_buff *skb, struct dstb_node *node)
{
	struct nlattr *nest = nla_nest_start(skb, DST_A_VOLUME_NODE);

	if (!nest || nla_put_u32(skb, DST_A_NODE_INDEX, node->number) || put_state(skb, node) ||
	    nla_put_string(skb, DST_A_NODE_VOLUME, node->set->client.name) ||
	    nla_put_u32(skb, DST_A_NODE_WEIGHT, READ_ONCE(node->config.weight)) ||
	    nla_put_u32(skb, DST_A_NODE_ZONE, READ_ONCE(node->config.zone)) ||
	    dstb_netlink_put_slots(skb, node) ||
	    nla_put_u32(skb, DST_A_NODE_IN_FLIGHT,
			dstb_counts_in_flight(node->ep->stats.counts)) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_ERRORS, atomic64_read(&node->ep->stats.errors), 0) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_READS,
			      dstb_counts_done(node->ep->stats.counts, READ), 0) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_WRITES,
			      dstb_counts_done(node->ep->stats.counts, WRITE), 0) ||
	    nla_put_u64_64bit(skb, DST_A_NODE_LATENCY_NS, READ_ONCE(node->ep->stats.latency_ns),
			      0) ||
	    nla_put_u32(skb, DST_A_NODE_CONNECTIONS, dstb_endpoint_connections(node->ep)) ||
	    dstb_netlink_put_release(skb, DST_A_NODE_RELEASE, dstb_endpoint_release(node->ep)) ||
	    nla_put_u32(skb, DST_A_NODE_ENCRYPTION, dstb_endpoint_encryption(node->ep)) ||
	    put_member(skb, node) || put_trouble(skb, node) || put_lag(skb, node) ||
	    put_sums(skb, node))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

static int put_nodes(struct sk_buff *skb, struct netlink_callback *cb, struct dstb_volume *vol)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	struct dstb_node *node;
	int err = 0;
	void *head;

	if (!dstb_netlink_hold(vol))
		return 0;
	ctx->found = true;
	/* The core knows nothing about a node that has just been removed. */
	mutex_lock(&vol->set.nodes_lock);
	rcu_read_lock();
	for (; (node = dstb_nodes_at(&vol->set, ctx->part)); ctx->part++) {
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_NODE_GET);
		if (!head || nla_put_string(skb, DST_A_VOLUME_NAME, vol->set.client.name) ||
		    put_node(skb, node)) {
			genlmsg_cancel(skb, head);
			err = -EMSGSIZE;
			break;
		}
		genlmsg_end(skb, head);
	}
	rcu_read_unlock();
	mutex_unlock(&vol->set.nodes_lock);
	dstb_netlink_release(vol);
	return err;
}

int dstb_nl_node_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	const struct nlattr *name = genl_info_dump(cb)->attrs[DST_A_VOLUME_NAME];
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const char *wanted = name ? nla_data(name) : NULL;
	struct dstb_volume *vol;

	cb->seq = dstb_volume_generation();
	while ((vol = dstb_volume_next(sock_net(skb->sk), ctx->object, wanted))) {
		dstb_netlink_dump_next(ctx, vol->serial);
		if (put_nodes(skb, cb, vol)) {
			dstb_volume_put(vol);
			return -EMSGSIZE;
		}
		ctx->object = vol->serial;
		dstb_volume_put(vol);
	}
	if (dstb_netlink_dump_attached_nodes(skb, cb, name))
		return -EMSGSIZE;
	if (!name || ctx->found)
		return 0;
	NL_SET_ERR_MSG_ATTR(cb->extack, name, "there is no such volume");
	return -ENOENT;
}
