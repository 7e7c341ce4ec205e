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
	[DST_VOLUME_STATE_STOPPED] = "stopped",
	[DST_VOLUME_STATE_NO_QUORUM] = "no-quorum",
	[DST_VOLUME_STATE_FENCED] = "fenced",
	[DST_VOLUME_STATE_STANDBY] = "standby",
};

/* A volume never returns to a state with a lower number. The other states have 0. */
static const u8 state_order[ARRAY_SIZE(state_names)] = {
	[DST_VOLUME_STATE_FENCED] = 1,
	[DST_VOLUME_STATE_STOPPED] = 2,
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
	if (state == vol->state || state_order[state] < state_order[vol->state])
		return false;
	strscpy(vol->reason, reason, sizeof(vol->reason));
	WRITE_ONCE(vol->state, state);
	return true;
}

static void report_state(struct dstb_node_set *set, u32 old, u32 new, const char *reason)
{
	trace_dstb_volume_state(set->client.name, 0, old, new);
	if (new == DST_VOLUME_STATE_ACTIVE || new == DST_VOLUME_STATE_STOPPED)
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
		nr += dstb_node_serves_all(node);
	rcu_read_unlock();
	return nr;
}

/* Neither an asynchronous copy nor a new node without extents makes the volume degraded. */
static bool need_not_be_in_sync(const struct dstb_node *node, u32 index)
{
	return dstb_node_is_async_copy(node) ||
	       (READ_ONCE(node->sync.newcomer) && !READ_ONCE(node->set->map.used[index]));
}

static bool lacks_node(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (!dstb_node_serves_all(node) &&
		    !need_not_be_in_sync(node, i))
			return true;
	return false;
}

/* Describes the first node that is not in sync. */
static void node_reason(const struct dstb_node_set *set, char *reason)
{
	struct dstb_node *node;
	u32 i;

	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		if (READ_ONCE(node->state) == DST_NODE_STATE_IN_SYNC ||
		    need_not_be_in_sync(node, i))
			continue;
		scnprintf(reason, DSTB_REASON_LEN, "node %u is %s", node->number,
			  dstb_node_state_name(READ_ONCE(node->state)));
		break;
	}
	rcu_read_unlock();
}

/* The first condition that applies decides the state. The caller holds path.lock. */
static u32 derive_state(const struct dstb_volume *vol, char *reason)
{
	const char *journal = dstb_journal_trouble(vol->path.parity);

	reason[0] = 0;
	if (vol->members.fenced[0]) {
		strscpy(reason, vol->members.fenced, DSTB_REASON_LEN);
		return DST_VOLUME_STATE_FENCED;
	}
	if (!vol->path.quorum) {
		scnprintf(reason, DSTB_REASON_LEN, "%u of %u votes; %s", vol->members.votes,
			  vol->set.nr_nodes,
			  dstb_setting(&vol->set, DST_SET_NO_WAIT) ?
			  "I/O fails" : "I/O waits for nodes to come back");
		return DST_VOLUME_STATE_NO_QUORUM;
	}
	if (journal || READ_ONCE(vol->set.map.nr_lost)) {
		strscpy(reason, journal ?: "some extents are lost", DSTB_REASON_LEN);
		return DST_VOLUME_STATE_DEGRADED;
	}
	if (lacks_node(&vol->set)) {
		node_reason(&vol->set, reason);
		return DST_VOLUME_STATE_DEGRADED;
	}
	if (dstb_map_fewest(&vol->set.map) < vol->set.map.geo.copies) {
		strscpy(reason, "some extents have fewer copies than the policy wants",
			DSTB_REASON_LEN);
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
		if (new == old)
			strscpy(vol->reason, reason, sizeof(vol->reason));
		ok = change_state(vol, new, reason);
	}
	spin_unlock_irqrestore(&vol->path.lock, flags);
	if (ok)
		report_state(&vol->set, old, new, reason);
}

static struct dstb_volume *of_binding(struct dstb_binding *binding)
{
	return container_of(binding, struct dstb_volume, set.binding);
}

static void policy_changed(struct dstb_binding *binding)
{
	struct dstb_volume *vol = of_binding(binding);
	const char *state = state_names[READ_ONCE(vol->state)];

	/* Pairs with dstb_member_start(). A volume that starts later looks at its policy then. */
	if (!smp_load_acquire(&vol->set.started))
		return;
	dstb_recovery_policy_changed(&vol->members);
	dstb_moves_want(&vol->moves, DSTB_PASS_NONE);
	dstb_event_volume(&vol->set.client, state, state,
			  !dstb_binding_lost(binding) ? "it runs with its policy" :
			  *binding->refusal ? binding->refusal : "it runs without its policy");
}

static bool policy_view(struct dstb_binding *binding, u32 node, struct dstb_node_view *view)
{
	struct dstb_node *found;

	rcu_read_lock();
	found = dstb_nodes_at(&of_binding(binding)->set, node);
	if (found)
		dstb_recovery_view(found, view);
	rcu_read_unlock();
	return found;
}

static const struct dstb_binding_ops binding_ops = {
	.changed = policy_changed,
	.view = policy_view,
};

/* Returns a draft with the policy of @cfg, and the nodes and the shape of @vol; or NULL. */
struct dstb_draft *dstb_volume_draft(const struct dstb_volume *vol,
				     const struct dstb_volume_config *cfg)
{
	struct dstb_draft *draft = kvzalloc(sizeof(*draft), GFP_KERNEL);
	const struct dstb_geometry *geo = &vol->set.map.geo;
	u32 i;

	if (!draft)
		return NULL;
	draft->layout = (struct dstb_layout) {
		.nr_nodes = vol->set.nr_data, .block_size = geo->block_size,
		.nr_extents = geo->nr_extents, .extent_sectors = dstb_extent_sectors(geo, 1),
		.columns = geo->columns, .chunk = geo->chunk,
		.copies = geo->copies, .min_copies = geo->min_copies, .data = geo->data,
	};
	export_uuid(draft->layout.uuid, &vol->set.client.uuid);
	strscpy(draft->policy, cfg->policy);
	draft->nr_params = cfg->nr_params;
	memcpy(draft->params, cfg->params, sizeof(draft->params));
	for (i = 0; i < vol->set.nr_data; i++)
		draft->nodes[i] = dstb_node_layout(vol->set.nodes[i]);
	return draft;
}

/* Binds a volume to its policy. An existing volume also runs without it. */
int dstb_volume_bind(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		     const struct dstb_draft *draft, struct dstb_errmsg *errmsg)
{
	struct dstb_binding *binding = &vol->set.binding;

	binding->owner_ops = &binding_ops;
	strscpy(binding->volume, vol->set.client.name);
	return dstb_binding_init(binding, draft, !vol->members.assembled, errmsg);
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
