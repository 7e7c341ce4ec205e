// SPDX-License-Identifier: GPL-2.0
/*
 * Tries a policy on nodes that need not exist. It gets the questions that a real volume would ask,
 * from the same code.
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>
#include <net/genetlink.h>

#include "control/netlink.h"
#include "volume/volume.h"

/**
 * struct trial - a volume that is made, and then gets other nodes
 * @draft:	its layout
 * @shape:	its size, and those of all nodes
 * @nr_nodes:	including those that are added
 * @nr_first:	without them
 * @removed:	the nodes that leave
 * @machines:	of the nodes, as they were given
 * @before:	the map of the new volume
 * @after:	the map after the pass
 * @forecast:	of that pass
 */
struct trial {
	struct dstb_draft draft;
	struct dstb_shape shape;
	u32 nr_nodes;
	u32 nr_first;
	DECLARE_BITMAP(removed, DSTB_MAX_NODES);
	u16 machines[DSTB_MAX_NODES];
	struct dstb_map before;
	struct dstb_map after;
	struct dstb_forecast forecast;
};

static int parse_node(struct trial *t, const struct nlattr *nest, struct dstb_errmsg *errmsg)
{
	struct nlattr *tb[DST_A_TRIAL_NODE_MAX + 1];
	u32 i = t->nr_nodes++, k = 0;
	int err;

	if (i == DSTB_MAX_NODES)
		return dstb_error(errmsg, -E2BIG, "more than %u nodes", DSTB_MAX_NODES);
	err = nla_parse_nested(tb, DST_A_TRIAL_NODE_MAX, nest, dstb_trial_node_nl_policy,
			       errmsg->extack) ?:
	      dstb_netlink_sectors(tb[DST_A_TRIAL_NODE_SIZE], &t->shape.sizes[i], errmsg);
	if (err)
		return err;
	t->draft.nodes[i].weight = dstb_netlink_u32(tb[DST_A_TRIAL_NODE_WEIGHT], 100);
	t->draft.nodes[i].zone = dstb_netlink_u32(tb[DST_A_TRIAL_NODE_ZONE], 0);
	t->machines[i] = dstb_netlink_u32(tb[DST_A_TRIAL_NODE_MACHINE], 0);
	while (t->machines[k] != t->machines[i])
		k++;
	t->draft.nodes[i].machine = (t->machines[i] ? k : i) + 1;
	__assign_bit(i, t->removed, tb[DST_A_TRIAL_NODE_REMOVED]);
	if (!tb[DST_A_TRIAL_NODE_ADDED] && t->draft.layout.nr_nodes++ != i)
		return dstb_attr_error(errmsg, nest, -EINVAL, "nodes that are added come last");
	return 0;
}

static int parse(struct trial *t, struct genl_info *info)
{
	struct dstb_draft *draft = &t->draft;
	struct nlattr *attr;
	int rem, err;

	err = dstb_netlink_name(info->attrs[DST_A_TRIAL_POLICY], "policy", draft->policy,
				sizeof(draft->policy), msg_of(info)) ?:
	      dstb_netlink_params(info, DST_A_TRIAL_PARAM, draft->params, &draft->nr_params,
				  NULL) ?:
	      dstb_netlink_sectors(info->attrs[DST_A_TRIAL_SIZE], &t->shape.capacity, msg_of(info));
	nla_for_each_attr_type(attr, DST_A_TRIAL_NODE, nlmsg_attrdata(info->nlhdr, GENL_HDRLEN),
			       nlmsg_attrlen(info->nlhdr, GENL_HDRLEN), rem)
		err = err ?: parse_node(t, attr, msg_of(info));
	if (!err && !draft->layout.nr_nodes)
		return dstb_error(msg_of(info), -EINVAL, "a volume needs at least one node");
	return err;
}

/* A pass copies only what is written. The trial shows the cost for a full volume. */
static void fill_volume(struct dstb_map *map)
{
	struct dstb_extent entry;
	u32 extent;

	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		entry.written = dstb_all_subextents(&map->geo);
		dstb_map_set(map, extent, &entry);
		cond_resched();
	}
}

/* The nodes that are added later must be zero for the policy until then. */
static int make_volume(struct trial *t, struct dstb_errmsg *errmsg)
{
	struct dstb_draft *first __free(kvfree) = kvmemdup(&t->draft, sizeof(*first), GFP_KERNEL);
	u32 nr = t->draft.layout.nr_nodes, i;
	int err;

	if (!first)
		return -ENOMEM;
	memset(first->nodes + nr, 0, (DSTB_MAX_NODES - nr) * sizeof(*first->nodes));
	for (i = 0; i < nr; i++)
		first->nodes[i].flags = DSTB_VIEW_HERE | DSTB_VIEW_IN_SYNC;
	t->nr_first = nr;
	t->shape.block_size = SECTOR_SIZE;
	err = dstb_shape_new(first, &t->before, &t->shape, errmsg);
	t->draft.layout = first->layout;
	return err;
}

/* Adds and removes the nodes, and does the pass. */
static int change_nodes(struct trial *t, struct dstb_errmsg *errmsg)
{
	struct dstb_plan *plan __free(dstb_plan) = NULL;
	struct dstb_geometry geo = t->before.geo;
	struct dstb_draft *draft = &t->draft;
	int err;
	u32 i;

	for (i = 0; i < t->nr_nodes; i++) {
		if (i >= draft->layout.nr_nodes)
			t->shape.sizes[i] = dstb_node_safe_capacity(&geo, t->shape.sizes[i],
								    t->shape.tight);
		draft->nodes[i].slots = dstb_geometry_slots(&geo, t->shape.sizes[i]);
		draft->nodes[i].flags = DSTB_VIEW_HERE | DSTB_VIEW_IN_SYNC |
					(test_bit(i, t->removed) ? DSTB_VIEW_LEAVING : 0);
	}
	draft->layout.nr_nodes = t->nr_nodes;
	err = dstb_draft_lay_out(draft, errmsg);
	geo.width = max_t(u32, geo.width, draft->layout.copies + 1);
	err = err ?: dstb_shape_copy(&t->after, &geo, &t->before, DSTB_NO_NODE, DSTB_NO_NODE);
	if (err)
		return err;
	plan = dstb_plan_new(draft, &t->after, NULL);
	err = plan ? dstb_plan_run(plan, NULL, &t->forecast, errmsg) : -ENOMEM;
	return err ?: dstb_forecast_check(&t->forecast, draft, &geo, errmsg);
}

/* Reports the extents of the new volume that the loss of a zone, or of a machine, can destroy. */
static int put_exposed(struct sk_buff *skb, const struct trial *t, int type, bool zones)
{
	const struct dstb_layout_node *nodes = t->draft.nodes;
	u16 domains[DSTB_MAX_NODES];
	u32 i, k;

	for (i = 0; i < t->nr_nodes; i++) {
		for (k = 0; nodes[k].zone != nodes[i].zone;)
			k++;
		domains[i] = !zones ? nodes[i].machine : nodes[i].zone ? k + 1 : 0;
	}
	cond_resched();
	return dstb_netlink_put_data(skb, type, &t->before.geo,
				     dstb_map_count_exposed(&t->before, domains));
}

/* Reports the extents of the new volume that have two holders in one zone. */
static int put_zones(struct sk_buff *skb, const struct trial *t)
{
	u32 shared = 0, extent, pairs, zone, i, k;
	const struct dstb_layout_node *nodes = t->draft.nodes;
	struct dstb_extent entry;

	for (extent = 0; extent < t->before.geo.nr_extents; extent++) {
		dstb_map_get(&t->before, extent, &entry);
		for (i = 0, pairs = 0; i < entry.nr; i++) {
			zone = nodes[dstb_slot_node(entry.slots[i])].zone;
			for (k = 0; zone && k < i; k++)
				pairs += nodes[dstb_slot_node(entry.slots[k])].zone == zone;
		}
		shared += !!pairs;
		cond_resched();
	}
	return dstb_netlink_put_data(skb, DST_A_TRIAL_SHARED_ZONE, &t->before.geo, shared);
}

static int put_trial(struct sk_buff *skb, const struct trial *t, const char *reason)
{
	const struct dstb_map *after = t->after.entries ? &t->after : &t->before;
	const struct dstb_geometry *geo = &t->before.geo;
	struct nlattr *nest;
	u32 i;

	for (i = 0; i < t->nr_nodes; i++) {
		nest = nla_nest_start(skb, DST_A_TRIAL_NODE);
		if (!nest ||
		    dstb_netlink_put_bytes(skb, DST_A_TRIAL_NODE_SIZE,
					   dstb_extent_sectors(geo, t->draft.nodes[i].slots)) ||
		    nla_put_u32(skb, DST_A_TRIAL_NODE_WEIGHT, t->draft.nodes[i].weight) ||
		    nla_put_u32(skb, DST_A_TRIAL_NODE_ZONE, t->draft.nodes[i].zone) ||
		    nla_put_u32(skb, DST_A_TRIAL_NODE_MACHINE, t->machines[i]) ||
		    (i >= t->nr_first && nla_put_flag(skb, DST_A_TRIAL_NODE_ADDED)) ||
		    (test_bit(i, t->removed) && nla_put_flag(skb, DST_A_TRIAL_NODE_REMOVED)) ||
		    dstb_netlink_put_bytes(skb, DST_A_TRIAL_NODE_USED_BEFORE,
					   dstb_extent_sectors(geo, t->before.used[i])) ||
		    dstb_netlink_put_bytes(skb, DST_A_TRIAL_NODE_USED_AFTER,
					   dstb_extent_sectors(geo, after->used[i])))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return dstb_netlink_put_bytes(skb, DST_A_TRIAL_SIZE, geo->capacity) ?:
	       dstb_netlink_put_bytes(skb, DST_A_TRIAL_EXTENT_SIZE, dstb_extent_sectors(geo, 1)) ?:
	       nla_put_u32(skb, DST_A_TRIAL_COPIES, geo->copies) ?:
	       nla_put_u32(skb, DST_A_TRIAL_COLUMNS, geo->columns) ?: put_zones(skb, t) ?:
	       nla_put_u32(skb, DST_A_TRIAL_DATA_SHARDS, geo->data) ?:
	       put_exposed(skb, t, DST_A_TRIAL_SINGLE_ZONE, true) ?:
	       put_exposed(skb, t, DST_A_TRIAL_SINGLE_MACHINE, false) ?:
	       dstb_netlink_put_bytes(skb, DST_A_TRIAL_TO_COPY, t->forecast.to_copy) ?:
	       dstb_netlink_put_bytes(skb, DST_A_TRIAL_NO_ROOM,
				      dstb_extent_sectors(geo, t->forecast.no_room)) ?:
	       nla_put_string(skb, DST_A_TRIAL_REASON, reason);
}

static int run_trial(struct trial *t, struct genl_info *info)
{
	struct dstb_errmsg refusal = {};
	struct sk_buff *reply;
	int err;

	err = parse(t, info) ?: make_volume(t, msg_of(info));
	if (err)
		return err;
	fill_volume(&t->before);
	err = change_nodes(t, &refusal);
	if (err && !refusal.text[0])
		return err;
	reply = genlmsg_new(NLMSG_GOODSIZE + t->nr_nodes * 88, GFP_KERNEL);
	if (!reply)
		return -ENOMEM;
	err = genlmsg_iput(reply, info) ? put_trial(reply, t, refusal.text) : -EMSGSIZE;
	return dstb_netlink_reply_end(reply, info, err);
}

int dstb_nl_policy_try_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct trial *t __free(kvfree) = kvzalloc(sizeof(*t), GFP_KERNEL);
	int err;

	if (!t)
		return -ENOMEM;
	err = run_trial(t, info);
	vfree(t->before.entries);
	vfree(t->after.entries);
	return err;
}
