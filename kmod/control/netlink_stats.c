// SPDX-License-Identifier: GPL-2.0
/*
 * The netlink dump of the meters of volumes and nodes.
 */
#include <linux/slab.h>
#include <net/genetlink.h>
#include <net/sock.h>

#include "attach/attach.h"
#include "control/netlink.h"
#include "volume/volume.h"

struct reading {
	struct dstb_meter spare;
	struct dstb_counts counts;
	u32 number;	/* of the node */
};

static int put_op(struct sk_buff *skb, enum dst_io_op op, const struct dstb_op_counts *counts)
{
	struct nlattr *nest = nla_nest_start(skb, DST_A_STATS_OP);
	u64 requests = 0;
	u32 i;

	if (!nest)
		return -EMSGSIZE;
	for (i = 0; i < DSTB_METER_BUCKETS; i++) {
		requests += counts->histogram[i];
		if (nla_put_u64_64bit(skb, DST_A_OP_STATS_HISTOGRAM, counts->histogram[i], 0))
			return -EMSGSIZE;
	}
	if (nla_put_u32(skb, DST_A_OP_STATS_OP, op) ||
	    nla_put_u64_64bit(skb, DST_A_OP_STATS_REQUESTS, requests, 0) ||
	    dstb_netlink_put_bytes(skb, DST_A_OP_STATS_BYTES, counts->sectors) ||
	    nla_put_u64_64bit(skb, DST_A_OP_STATS_BUSY_NS, counts->busy_ns, 0))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

/* Part 0 is the volume, and part n is node n - 1. Returns false after the last node. */
static bool read_part(struct dstb_volume *vol, u32 part, struct reading *reading)
{
	struct dstb_node *node;

	guard(rcu)();
	node = part ? dstb_nodes_at(&vol->set, part - 1) : NULL;
	if (part && !node)
		return false;
	reading->number = node ? node->number : 0;
	dstb_meter_read(node ? &node->ep->stats.meter : &vol->path.meter, &reading->spare,
			&reading->counts);
	return true;
}

static int put_part(struct sk_buff *skb, const char *name, u32 part, const struct reading *reading)
{
	int err = nla_put_string(skb, DST_A_STATS_VOLUME, name) ?:
		  nla_put_u64_64bit(skb, DST_A_STATS_TIME_NS, ktime_get_ns(), 0);
	u32 op;

	if (!err && part)
		err = nla_put_u32(skb, DST_A_STATS_NODE, reading->number);
	for (op = 0; !err && op < DSTB_METER_OPS; op++)
		err = put_op(skb, op, &reading->counts.ops[op]);
	return err;
}

static int put_parts(struct sk_buff *skb, struct netlink_callback *cb, struct dstb_volume *vol,
		     struct reading *reading)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	void *head;
	bool full;

	for (;; ctx->part++) {
		if (dstb_meter_alloc(&reading->spare))
			return -ENOMEM;
		if (!read_part(vol, ctx->part, reading))
			return 0;
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_STATS_GET);
		full = !head || put_part(skb, vol->set.client.name, ctx->part, reading);
		if (dstb_netlink_dump_end(skb, head, full))
			return -EMSGSIZE;
	}
}

/* A raw volume has the same requests as its node, so that meter serves for both parts. */
static int put_raw_parts(struct sk_buff *skb, struct netlink_callback *cb,
			 struct dstb_attachment *att, struct reading *reading)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	void *head;
	bool full;

	if (dstb_meter_alloc(&reading->spare))
		return -ENOMEM;
	guard(mutex)(&att->lock);
	if (!att->proxy)
		return 0;
	ctx->found = true;
	reading->number = 0;
	dstb_meter_read(&att->proxy->ep->stats.meter, &reading->spare,
			&reading->counts);
	for (; ctx->part < 2; ctx->part++) {
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_STATS_GET);
		full = !head || put_part(skb, att->client.name, ctx->part, reading);
		if (dstb_netlink_dump_end(skb, head, full))
			return -EMSGSIZE;
	}
	return 0;
}

int dstb_nl_stats_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct reading *reading __free(kfree) = kzalloc(sizeof(*reading), GFP_KERNEL);
	struct nlattr **attrs = genl_info_dump(cb)->attrs;
	const struct nlattr *name = attrs[DST_A_STATS_VOLUME];
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const char *wanted = name ? nla_data(name) : NULL;
	struct dstb_attachment *att;
	struct dstb_volume *vol;
	int err = 0;

	if (!reading)
		return -ENOMEM;
	if (attrs[DST_A_STATS_COUNT_MS])
		dstb_meters_run(nla_get_u32(attrs[DST_A_STATS_COUNT_MS]));
	cb->seq = dstb_volume_generation();
	while (!err && (vol = dstb_volume_next(sock_net(skb->sk), ctx->object, wanted))) {
		dstb_netlink_dump_next(ctx, vol->serial);
		if (dstb_netlink_hold(vol)) {
			ctx->found = true;
			err = put_parts(skb, cb, vol, reading);
			dstb_netlink_release(vol);
		}
		if (!err)
			ctx->object = vol->serial;
		dstb_volume_put(vol);
	}
	while (!err && (att = dstb_attach_next(sock_net(skb->sk), ctx->object, wanted))) {
		dstb_netlink_dump_next(ctx, att->serial);
		if (!att->super)
			err = put_raw_parts(skb, cb, att, reading);
		if (!err)
			ctx->object = att->serial;
		dstb_attach_put(att);
	}
	dstb_meter_free(&reading->spare);
	if (err || !name || ctx->found)
		return err;
	NL_SET_ERR_MSG_ATTR(cb->extack, name, "there is no such volume");
	return -ENOENT;
}
