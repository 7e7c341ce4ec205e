// SPDX-License-Identifier: GPL-2.0
/*
 * Derives the state that users see of a volume, and receives the news of its policy.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "lib/event.h"
#include "lib/trace.h"
#include "volume/volume.h"

static const char * const state_names[] = {
	[DST_VOLUME_STATE_ASSEMBLING] = "assembling",
	[DST_VOLUME_STATE_ACTIVE] = "active",
	[DST_VOLUME_STATE_DEGRADED] = "degraded",
	[DST_VOLUME_STATE_POLICY_LOST] = "policy-lost",
	[DST_VOLUME_STATE_FAULTED] = "faulted",
	[DST_VOLUME_STATE_STOPPED] = "stopped",
	[DST_VOLUME_STATE_NO_QUORUM] = "no-quorum",
	[DST_VOLUME_STATE_FENCED] = "fenced",
	[DST_VOLUME_STATE_SUSPENDED] = "suspended",
	[DST_VOLUME_STATE_STANDBY] = "standby",
};

/* A volume never returns to a state with a lower number. The other states have 0. */
static const u8 finality[ARRAY_SIZE(state_names)] = {
	[DST_VOLUME_STATE_FAULTED] = 1,
	[DST_VOLUME_STATE_FENCED] = 2,
	[DST_VOLUME_STATE_STOPPED] = 3,
};

/**
 * dstb_volume_state_name() - get the name of a state
 * @state:	enum dst_volume_state
 *
 * Return: a constant string.
 */
const char *dstb_volume_state_name(u32 state)
{
	return state < ARRAY_SIZE(state_names) ? state_names[state] : "unknown";
}

/* All changes of state go through here. Returns true if the state has changed. */
static bool change_state(struct dstb_volume *vol, u32 state, const char *reason)
{
	lockdep_assert_held(&vol->path.lock);
	if (state == vol->state || finality[state] < finality[vol->state])
		return false;
	strscpy(vol->reason, reason, sizeof(vol->reason));
	WRITE_ONCE(vol->state, state);
	return true;
}

static void report_state(struct dstb_node_set *set, u32 old, u32 new, const char *reason)
{
	trace_dstb_volume_state(set->client.name, 0, old, new);
	if (new == DST_VOLUME_STATE_ACTIVE || new == DST_VOLUME_STATE_SUSPENDED ||
	    new == DST_VOLUME_STATE_STOPPED)
		pr_info("volume %s is %s\n", set->client.name, state_names[new]);
	else
		pr_warn("volume %s is %s: %s\n", set->client.name, state_names[new], reason);
	dstb_event_volume(&set->client, old == DST_VOLUME_STATE_ASSEMBLING ? "" : state_names[old],
			  state_names[new], reason);
}

/**
 * dstb_volume_count_in_sync() - count the nodes that are in service and in sync
 * @vol:	the volume; it must not be stopped
 *
 * Context: any.
 * Return: their number.
 */
u32 dstb_volume_count_in_sync(const struct dstb_volume *vol)
{
	struct dstb_node *node;
	u32 nr = 0, i;

	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++)
		nr += dstb_node_in_sync(node) && READ_ONCE(node->ready);
	rcu_read_unlock();
	return nr;
}

/* Describes the first node that is not in sync. */
static void node_reason(const struct dstb_node_set *set, char *reason)
{
	struct dstb_node *node;
	u32 i;

	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		if (READ_ONCE(node->state) == DST_NODE_STATE_IN_SYNC)
			continue;
		scnprintf(reason, DSTB_REASON_LEN, "node %u is %s", i,
			  dstb_node_state_name(READ_ONCE(node->state)));
		break;
	}
	rcu_read_unlock();
}

/* The first condition that applies decides the state. The caller holds path.lock. */
static u32 derive_state(const struct dstb_volume *vol, char *reason)
{
	reason[0] = 0;
	if (vol->members.fenced[0]) {
		strscpy(reason, vol->members.fenced, DSTB_REASON_LEN);
		return DST_VOLUME_STATE_FENCED;
	}
	if (test_bit(0, &vol->set.map.faulted)) {
		strscpy(reason, vol->fault, DSTB_REASON_LEN);
		return DST_VOLUME_STATE_FAULTED;
	}
	if (vol->policy_lost) {
		strscpy(reason, "the policy was unloaded; I/O waits until it is loaded again",
			DSTB_REASON_LEN);
		return DST_VOLUME_STATE_POLICY_LOST;
	}
	if (!vol->path.quorum) {
		scnprintf(reason, DSTB_REASON_LEN, "%u of %u votes; %s", vol->members.votes,
			  vol->set.nr_nodes,
			  vol->set.opts.no_wait ? "I/O fails" : "I/O waits for nodes to come back");
		return DST_VOLUME_STATE_NO_QUORUM;
	}
	if (vol->path.suspended) {
		strscpy(reason, "by an administrator", DSTB_REASON_LEN);
		return DST_VOLUME_STATE_SUSPENDED;
	}
	if (dstb_volume_count_in_sync(vol) < vol->set.nr_nodes) {
		node_reason(&vol->set, reason);
		return DST_VOLUME_STATE_DEGRADED;
	}
	return DST_VOLUME_STATE_ACTIVE;
}

/* Derives the state of a published volume again, and reports a change. Any context. */
void dstb_volume_update(struct dstb_volume *vol)
{
	char reason[DSTB_REASON_LEN];
	unsigned long flags;
	u32 old, new = 0;
	bool ok;

	spin_lock_irqsave(&vol->path.lock, flags);
	old = vol->state;
	ok = vol->path.added && old != DST_VOLUME_STATE_STOPPED;
	if (ok) {
		new = derive_state(vol, reason);
		if (new == old && new != DST_VOLUME_STATE_POLICY_LOST)
			strscpy(vol->reason, reason, sizeof(vol->reason));
		ok = change_state(vol, new, reason);
	}
	spin_unlock_irqrestore(&vol->path.lock, flags);
	if (ok)
		report_state(&vol->set, old, new, reason);
}

static struct dstb_volume *of_map(struct dstb_mapping *map)
{
	return container_of(map, struct dstb_volume, set.map);
}

static void set_policy_lost(struct dstb_volume *vol, bool lost)
{
	spin_lock_irq(&vol->path.lock);
	vol->policy_lost = lost;
	spin_unlock_irq(&vol->path.lock);
	dstb_volume_update(vol);
}

static void policy_lost(struct dstb_mapping *map)
{
	set_policy_lost(of_map(map), true);
}

static void policy_back(struct dstb_mapping *map)
{
	set_policy_lost(of_map(map), false);
	/* Without workers, nothing is held yet. Pairs with join_workers(). */
	if (smp_load_acquire(&of_map(map)->set.workers))
		queue_work(of_map(map)->set.workers->submit, &of_map(map)->path.held_work);
	dstb_recovery_policy_back(&of_map(map)->members);
}

static void policy_refused(struct dstb_mapping *map, const char *why)
{
	struct dstb_volume *vol = of_map(map);
	unsigned long flags;

	spin_lock_irqsave(&vol->path.lock, flags);
	strscpy(vol->reason, why, sizeof(vol->reason));
	spin_unlock_irqrestore(&vol->path.lock, flags);
	pr_warn("volume %s: %s\n", vol->set.client.name, why);
	dstb_event_volume(&vol->set.client, state_names[READ_ONCE(vol->state)],
			  state_names[READ_ONCE(vol->state)], why);
}

static void policy_fault(struct dstb_mapping *map, const char *why)
{
	struct dstb_volume *vol = of_map(map);
	unsigned long flags;

	pr_err("volume %s: %s; the volume is now read-only\n", vol->set.client.name, why);
	spin_lock_irqsave(&vol->path.lock, flags);
	strscpy(vol->fault, why, sizeof(vol->fault));
	spin_unlock_irqrestore(&vol->path.lock, flags);
	dstb_volume_update(vol);
}

static bool policy_view(struct dstb_mapping *map, u32 node, struct dstb_node_view *view)
{
	struct dstb_node *found;

	rcu_read_lock();
	found = dstb_nodes_at(&of_map(map)->set, node);
	if (found)
		dstb_recovery_view(found, view);
	rcu_read_unlock();
	return found;
}

static const struct dstb_mapping_ops mapping_ops = {
	.lost = policy_lost,
	.back = policy_back,
	.refused = policy_refused,
	.fault = policy_fault,
	.view = policy_view,
};

/*
 * Asks the policy for the mapping. It must match @fingerprint, which is NULL for a new volume. This
 * runs before exports are opened for writing, so a takeover that fails here fences no writer.
 */
int dstb_volume_lay_out(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			const u32 *fingerprint, struct netlink_ext_ack *extack)
{
	struct dstb_layout_node *nodes;
	struct dstb_mapping_config mc = {
		.policy = cfg->policy,
		.volume = vol->set.client.name,
		.uuid = vol->set.client.uuid,
		.block_size = dstb_limits_block_size(vol),
		.nr_nodes = vol->set.nr_data,
		.nr_params = cfg->nr_params,
		.params = cfg->params,
		.fingerprint = fingerprint,
	};
	u32 i;
	int err;

	nodes = kcalloc(vol->set.nr_data, sizeof(*nodes), GFP_KERNEL);
	if (!nodes)
		return -ENOMEM;
	for (i = 0; i < vol->set.nr_data; i++)
		nodes[i] = dstb_node_layout(vol->set.nodes[i]);
	mc.nodes = nodes;
	err = dstb_mapping_init(&vol->set.map, &mc, &mapping_ops, extack);
	if (!err && !cfg->grace_given)
		vol->set.opts.grace_ms = dstb_default_grace_ms(vol->set.map.layout.copies);
	kfree(nodes);
	return err;
}

void dstb_volume_set_stopped(struct dstb_volume *vol, const char *reason)
{
	u32 old;

	spin_lock_irq(&vol->path.lock);
	old = vol->state;
	change_state(vol, DST_VOLUME_STATE_STOPPED, reason);
	spin_unlock_irq(&vol->path.lock);
	report_state(&vol->set, old, DST_VOLUME_STATE_STOPPED, reason);
}
