/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A mapping connects one volume to its policy. It translates sectors of the volume to sectors of
 * nodes. The policy is "lost" from its detach until a matching policy is loaded.
 */
#ifndef _DSTB_MAPPING_H
#define _DSTB_MAPPING_H

#include <linux/atomic.h>
#include <linux/list.h>
#include <linux/types.h>
#include <linux/uuid.h>

#include "lib/message.h"
#include "uapi/dst_policy.h"

struct bpf_link;
struct dstb_mapping;
struct dstb_policy;
struct netlink_ext_ack;

#define DSTB_MAX_PARAMS		16
#define DSTB_MAPPING_SAMPLES	64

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
 * struct dstb_mapping_ops - callbacks to the volume that owns a mapping
 * @lost:	the policy was detached, and dstb_place() returns -EAGAIN. May sleep, but must not
 *		wait for I/O, because a global mutex of BPF is held
 * @back:	a policy with the same name and fingerprint has taken over. May sleep
 * @refused:	a policy with the same name was loaded, but can't be used: see @why. May sleep
 * @fault:	place() gave a wrong answer. Called at most once for a mapping, in any context
 * @view:	describes a node to a running recovery callback. Returns false if the node does not
 *		exist. Must not sleep
 *
 * @lost, @back and @refused run one at a time and in order, possibly before dstb_mapping_init()
 * returns. dstb_mapping_exit() waits for them, so they must not take a lock that its caller holds.
 *
 * dstb_place() can return -EAGAIN shortly before @lost, and shortly after @back. So a caller that
 * queues a request on -EAGAIN must then check dstb_mapping_lost() again.
 */
struct dstb_mapping_ops {
	void (*lost)(struct dstb_mapping *map);
	void (*back)(struct dstb_mapping *map);
	void (*refused)(struct dstb_mapping *map, const char *why);
	void (*fault)(struct dstb_mapping *map, const char *why);
	bool (*view)(struct dstb_mapping *map, u32 node, struct dstb_node_view *view);
};

/**
 * struct dstb_mapping_config - the input of dstb_mapping_init()
 * @policy:	name of a registered policy
 * @volume:	name of the volume, for init() and exit()
 * @uuid:	of the volume
 * @block_size:	logical block size in bytes
 * @nr_nodes:	1..DSTB_MAX_NODES
 * @nodes:	size, weight and zone of each node
 * @nr_params:	0..DSTB_MAX_PARAMS
 * @params:	the operator's parameters
 * @fingerprint: the expected fingerprint, DSTB_MAPPING_SAMPLES words; NULL for a new volume
 */
struct dstb_mapping_config {
	const char *policy;
	const char *volume;
	uuid_t uuid;
	u32 block_size;
	u32 nr_nodes;
	const struct dstb_layout_node *nodes;
	u32 nr_params;
	const struct dstb_param *params;
	const u32 *fingerprint;
};

/**
 * struct dstb_mapping - the connection of one volume to its policy
 * @ops:	the policy's callbacks, under RCU; NULL while the policy is lost
 * @layout:	the input of place(). Only dstb_mapping_switch() changes it while it is in use
 * @nodes:	DSTB_MAX_NODES entries; zero from layout.nr_nodes on
 * @owner_ops:	the callbacks of the volume
 * @policy_name: name of the policy, also while it is lost
 * @faulted:	bit 0: place() has given a wrong answer. Never cleared
 * @choice_faults: counts the wrong answers that were replaced by the default
 * @place_faults: counts the wrong answers of place()
 * @list:	entry in the list of all mappings
 * @policy:	the policy, whose init() has succeeded; NULL while it is lost
 * @link:	a reference to the BPF link, which keeps the policy when its bpffs file is removed
 * @generation:	counts how often the mapping was bound to a policy
 * @pins:	detaches and reattaches in progress; dstb_mapping_exit() waits for them
 * @retry:	the lost policy was loaded again, and has not been tried yet
 * @volume:	name of the volume when it was started
 * @uuid:	of the volume
 * @nr_params:	number of @params
 * @params:	the operator's parameters
 * @fingerprint: a hash of the answer of place() for each sampled sector
 */
struct dstb_mapping {
	struct dstb_policy_ops __rcu *ops;
	struct dstb_layout layout;
	struct dstb_layout_node *nodes;
	const struct dstb_mapping_ops *owner_ops;
	char policy_name[DSTB_POLICY_NAME_LEN];
	unsigned long faulted;
	atomic64_t choice_faults;
	atomic64_t place_faults;

	/* After the setup, these change only under dstb_policy_lock. */
	struct list_head list;
	struct dstb_policy *policy;
	struct bpf_link *link;
	u32 generation;
	u32 pins;
	bool retry;
	char volume[DSTB_VOLUME_NAME_LEN];
	uuid_t uuid;
	u32 nr_params;
	struct dstb_param params[DSTB_MAX_PARAMS];
	u32 fingerprint[DSTB_MAPPING_SAMPLES];
};

/**
 * struct dstb_leg_addr - the location of one copy of a run of sectors
 * @node:	index of the node
 * @sector:	first sector on the node. dstb_place() counts from the start of the disk
 */
struct dstb_leg_addr {
	u32 node;
	u64 sector;
};

/**
 * struct dstb_placement - a checked answer of place()
 * @nr_sectors:	length of the run: a multiple of the block size, not 0, at most the requested length
 * @nr_legs:	equals the number of copies in the layout
 * @legs:	each is on a different node, inside its data area, and aligned to blocks
 */
struct dstb_placement {
	u32 nr_sectors;
	u32 nr_legs;
	struct dstb_leg_addr legs[DSTB_MAX_LEGS];
};

/**
 * struct dstb_node_stats - the counters of a node
 * @in_flight:	legs under way
 * @errors:	legs that failed
 * @reads:	legs that were read
 * @writes:	legs that were written
 * @latency_ns:	moving average of the read latency; the newest read has a weight of 1/8
 * @digest_errors: connections that a wrong data digest has broken
 */
struct dstb_node_stats {
	atomic_t in_flight;
	atomic64_t errors;
	atomic64_t reads;
	atomic64_t writes;
	u64 latency_ns;
	atomic64_t digest_errors;
};

/**
 * struct dstb_pick_leg - a leg that a read may choose
 * @stats:	of its node
 * @node:	index of its node
 * @flags:	DSTB_VIEW_LOCAL, DSTB_VIEW_IN_SYNC
 * @state:	enum dst_node_state
 */
struct dstb_pick_leg {
	const struct dstb_node_stats *stats;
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
	view->in_flight = atomic_read(&leg->stats->in_flight);
	view->errors = atomic64_read(&leg->stats->errors);
	view->latency_ns = READ_ONCE(leg->stats->latency_ns);
}

/* binding.c */
int dstb_mapping_init(struct dstb_mapping *map, const struct dstb_mapping_config *cfg,
		      const struct dstb_mapping_ops *owner_ops, struct netlink_ext_ack *extack);
void dstb_mapping_exit(struct dstb_mapping *map, enum dstb_exit_reason reason);
bool dstb_mapping_lost(const struct dstb_mapping *map);
void dstb_mapping_free_draft(struct dstb_mapping *scratch);

/* place.c */
int dstb_place(struct dstb_mapping *map, u64 sector, u32 nr_sectors, struct dstb_placement *out);
u32 dstb_pick_read(struct dstb_mapping *map, u64 sector, u32 nr_sectors,
		   const struct dstb_pick_leg *legs, u32 nr_legs);

/* relayout.c */
struct dstb_mapping *dstb_mapping_draft(struct dstb_mapping *map,
					const struct dstb_layout_node *nodes, u32 nr, u32 node,
					struct netlink_ext_ack *extack);
struct dstb_mapping *dstb_mapping_draft_params(struct dstb_mapping *map,
					       const struct dstb_param *params, u32 nr,
					       struct netlink_ext_ack *extack);
int dstb_mapping_switch_begin(const struct dstb_mapping *map, const struct dstb_mapping *draft,
			      struct netlink_ext_ack *extack);
void dstb_mapping_switch(struct dstb_mapping *map, const struct dstb_mapping *draft);
void dstb_mapping_switch_end(void);

#endif /* _DSTB_MAPPING_H */
