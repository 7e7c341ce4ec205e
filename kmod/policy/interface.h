/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a volume needs to use a policy: its draft, its binding, and the choice of a leg to read.
 *
 * A binding connects one volume to its policy. The policy is "lost" while no policy of that name is
 * loaded that accepts the volume. The volume then runs with the defaults, and moves no data.
 */
#ifndef _DSTB_POLICY_INTERFACE_H
#define _DSTB_POLICY_INTERFACE_H

#include <linux/atomic.h>
#include <linux/list.h>
#include <linux/rcupdate.h>
#include <linux/types.h>

#include "lib/counts.h"
#include "lib/message.h"
#include "lib/stats.h"
#include "uapi/dst_policy.h"

struct bpf_link;
struct dstb_binding;
struct dstb_policy;
struct dstb_errmsg;

#define DSTB_MAX_PARAMS		16

/**
 * struct dstb_param - a parameter that the operator gave to the policy
 * @name:	its name
 * @value:	its value
 * @asked:	layout() has read it. An unread parameter is an error
 */
struct dstb_param {
	char name[DSTB_PARAM_NAME_LEN];
	u64 value;
	bool asked;
};

/**
 * struct dstb_draft - the inputs and outputs of layout(): those of a volume, or some to try
 * @layout:	what the callbacks see
 * @binding:	the binding whose layout this is; NULL if it is only tried
 * @ops:	the callbacks that get it, while it is the live one of its binding
 * @program:	of the policy whose layout() has made it, or 0. No other one may get it
 * @policy:	the name of the policy
 * @capacity:	how many extents fit, by layout()
 * @nr_params:	length of @params
 * @params:	the operator's parameters
 * @nodes:	the nodes with data; zero from layout.nr_nodes on
 */
struct dstb_draft {
	struct dstb_layout layout;
	struct dstb_binding *binding;
	const struct dstb_policy_ops *ops;
	u64 program;
	char policy[DSTB_POLICY_NAME_LEN];
	u64 capacity;
	u32 nr_params;
	struct dstb_param params[DSTB_MAX_PARAMS];
	struct dstb_layout_node nodes[DSTB_MAX_NODES];
};

/**
 * struct dstb_binding_ops - callbacks to the volume that owns a binding
 * @changed:	the policy was lost, is back, or has refused the volume. May sleep, but must not
 *		wait for I/O, because a global mutex of BPF is held. It may run before
 *		dstb_binding_init() returns. It must take no lock that a caller of
 *		dstb_binding_switch() or dstb_binding_exit() holds
 * @view:	describes a node to a running recovery callback. Returns false if the node does not
 *		exist. Must not sleep
 */
struct dstb_binding_ops {
	void (*changed)(struct dstb_binding *binding);
	bool (*view)(struct dstb_binding *binding, u32 node, struct dstb_node_view *view);
};

/**
 * struct dstb_binding - the connection of one volume to its policy
 * @live:	for callbacks, under RCU: @draft or @successor. NULL while the policy is lost
 * @draft:	the layout. It changes under dstb_policy_lock, while no callback runs
 * @owner_ops:	the callbacks of the volume
 * @faults:	counts the wrong answers of the policy
 * @heal_ms:	of the layout. Read anywhere
 * @list:	entry in the list of all bindings
 * @policy:	the policy; NULL while it is lost
 * @link:	a reference to the BPF link, which keeps the policy when its bpffs file is removed
 * @successor:	the layout of a program that is about to replace that of the policy, or NULL
 * @pins:	detaches, reattaches and replacements in progress
 * @retry:	the lost policy was loaded again, and has not been tried yet
 * @refusal:	why the loaded policy of that name is not used; or empty
 * @volume:	name of the volume when it was started
 */
struct dstb_binding {
	struct dstb_draft __rcu *live;
	struct dstb_draft *draft;
	const struct dstb_binding_ops *owner_ops;
	atomic64_t faults;
	u32 heal_ms;

	/* After the setup, these change only under dstb_policy_lock. */
	struct list_head list;
	struct dstb_policy *policy;
	struct bpf_link *link;
	struct dstb_draft *successor;
	u32 pins;
	bool retry;
	char refusal[DSTB_REASON_LEN];
	char volume[DSTB_VOLUME_NAME_LEN];
};

/**
 * struct dstb_pick_leg - a leg that a read may choose
 * @stats:	of its node
 * @node:	index of its node
 * @flags:	DSTB_VIEW_LOCAL, DSTB_VIEW_IN_SYNC
 * @state:	enum dst_node_state
 */
struct dstb_pick_leg {
	const struct dstb_leg_stats *stats;
	u16 node;
	u8 flags;
	u8 state;
};

/* Fills in the state and the counters of @view, but not size, weight, zone and lacks. */
static inline void dstb_leg_view(const struct dstb_pick_leg *leg, struct dstb_node_view *view)
{
	view->node = leg->node;
	view->flags = leg->flags;
	view->state = leg->state;
	view->in_flight = dstb_counts_load(leg->stats->counts);
	view->errors = atomic64_read(&leg->stats->errors);
	view->latency_ns = READ_ONCE(leg->stats->latency_ns);
}

/* Returns true if the volume runs without its policy. Any context. */
static inline bool dstb_binding_lost(const struct dstb_binding *binding)
{
	return !rcu_access_pointer(binding->live);
}

/* binding.c */
int dstb_binding_init(struct dstb_binding *binding, const struct dstb_draft *draft, bool required,
		      struct dstb_errmsg *errmsg);
int dstb_binding_switch(struct dstb_binding *binding, const struct dstb_draft *draft,
			struct dstb_errmsg *errmsg);
void dstb_binding_exit(struct dstb_binding *binding);

/* default.c */
u32 dstb_default_pick_read(const struct dstb_pick_leg *legs, u32 nr_legs);

/* draft.c */
struct dstb_draft *dstb_draft_of(const struct dstb_binding *binding);
int dstb_draft_lay_out(struct dstb_draft *draft, struct dstb_errmsg *errmsg);

/* pick.c */
u32 dstb_pick_read(struct dstb_binding *binding, u64 sector, u32 nr_sectors,
		   const struct dstb_pick_leg *legs, u32 nr_legs, u32 *hedge_us);

#endif /* _DSTB_POLICY_INTERFACE_H */
