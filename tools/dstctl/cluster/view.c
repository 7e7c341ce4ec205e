// SPDX-License-Identifier: GPL-2.0
#include <string.h>
#include <time.h>

#include "cluster/view.h"

/* The loop renews the entry of a move. One that is older belongs to a volume that has stopped. */
#define STALE_SECONDS	900

static const char *const phases[] = { "", "planned", "begun", "dropped" };
static const char *const causes[] = { "lost", "services", "balance", "place", "order" };

static int index_in(const char *const *names, int nr, const char *name)
{
	while (--nr && strcmp(names[nr], name))
		;
	return nr;
}

static enum move_phase phase_of(const json_t *entry)
{
	return index_in(phases, MOVE_DROPPED + 1, json_text(entry, "phase"));
}

/* An entry that ends a move only has to outlast the older ones. */
void set_phase(json_t *entry, enum move_phase phase)
{
	json_t *serial = json_incref(json_object_get(entry, "serial"));

	if (!phase)
		json_object_clear(entry);
	json_object_set_new(entry, "serial", serial);
	json_object_set_new(entry, "phase", json_string(phases[phase]));
	json_object_set(entry, "expires", json_true());
}

/* For a switch that is on by default. */
bool is_off(const json_t *entry, const char *key)
{
	return json_is_false(json_object_get(entry, key));
}

/* Makes a view without machines. */
void view_settings(struct cluster_view *view, const json_t *settings)
{
	const json_t *entry = json_object_get(settings, "cluster");

	*view = (struct cluster_view){
		.heals = !is_off(entry, "heal"),
		.heal_after_ms = 1000 * (json_number(entry, "heal_after") ?: HEAL_AFTER),
	};
}

/* Makes a view with the settings of the machines, but without their pools. */
void view_machines(struct cluster_view *view, struct cluster *cluster, const json_t *settings)
{
	const struct machine *m;
	const json_t *entry;

	view_settings(view, settings);
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		entry = json_object_get(settings, machine_setting_id(cluster, m));
		view->machines[view->nr++] = (struct machine_view){
			.name = m->name, .zone = json_text(entry, "zone"),
			.state = m->away ? MACHINE_AWAY : MACHINE_NO_POOL,
			.maintenance = json_flag(entry, "maintenance"),
			.evacuated = json_flag(entry, "evacuated"),
			.is_old = m->file && !json_object_get(m->file, "settings"),
		};
	}
}

const json_t *node_in(const json_t *status, int node)
{
	if (node == NO_INDEX)
		return NULL;
	return json_array_get(json_object_get(status, "nodes"), (size_t)node);
}

/* Returns a text such as "the copy on beta". See name_machines(). */
const char *node_text(const json_t *status, const json_t *node)
{
	const char *kind = json_flag(node, "witness") ? "witness" :
			   has_parity(status) ? "shard" : "copy";
	const char *where = json_text(node, "where");

	if (*json_text(node, "machine_name"))
		return textf("the %s on %s", kind, json_text(node, "machine_name"));
	if (strstr(where, "://"))
		return textf("the %s on %s", kind, host_of(where));
	return textf("node %s", number_of(node));
}

static enum condition condition_of(const json_t *node)
{
	if (is_current(node))
		return NODE_WORKS;
	if (json_is(node, "state", "syncing") || json_flag(node, "resync_postponed"))
		return NODE_SYNCING;
	if (json_is(node, "state", "suspended") || json_flag(node, "abandoned") ||
	    has_word(WORDS("split-brain", "fenced", "newer"), json_text(node, "rejection")))
		return NODE_HELD;
	return NODE_LOST;
}

static enum node_role role_of(const json_t *status, const json_t *node)
{
	const char *where = json_text(node, "where");

	if (!is_pool_address(where, json_text(status, "uuid")))
		return ROLE_WHOLE_DISK;
	if (json_flag(node, "witness"))
		return ROLE_WITNESS;
	/* The first site has zone 0. A volume that runs at its second site needs a failback. */
	return json_is(status, "policy", "sites") && json_number(node, "zone") ? ROLE_ASYNC :
										 ROLE_COPY;
}

static struct node_view view_node(const json_t *status, const json_t *node, const json_t *memory)
{
	const json_t *past = json_object_get(json_object_get(memory, "nodes"),
					     json_text(node, "uuid"));
	struct node_view n = {
		.machine = NO_INDEX, .role = role_of(status, node), .condition = condition_of(node),
		.lost_ms = json_number(past, "lost_ms"), .leaving = json_flag(node, "leaving"),
		.irreplaceable = json_flag(node, "irreplaceable") || json_flag(node, "last_holder"),
		.relapsed = json_flag(past, "relapsed"),
	};

	if (n.condition == NODE_LOST && json_number(node, "since_ms") > n.lost_ms)
		n.lost_ms = json_number(node, "since_ms");
	/* Without its address, nothing tells whether it is a whole disk. */
	if (n.condition == NODE_LOST && !*json_text(node, "where"))
		n.condition = NODE_HELD;
	return n;
}

static enum activity activity_of(const json_t *status)
{
	if (health_of(status) == DOWN || !json_flag(status, "has_votes"))
		return VOLUME_DOWN;
	if (json_number(status, "rollback") || json_number(status, "quiesce_ms"))
		return VOLUME_BUSY;
	return json_flag(status, "resync_paused") ? VOLUME_PAUSED : VOLUME_IDLE;
}

/* Makes a view from the status on the primary. That is machine 0, and no node has a machine. */
void view_volume(struct volume_view *volume, const json_t *status, const json_t *settings,
		 const json_t *memory)
{
	const char *id = textf("volume:%s", json_text(status, "uuid"));
	uint64_t offset = json_number(status, "data_offset");
	uint64_t extent = json_number(status, "extent_size");
	bool has_failover = json_number(status, "failover_ms");
	const json_t *node;
	size_t i;

	*volume = (struct volume_view){
		.activity = activity_of(status),
		.heals = !is_off(json_object_get(settings, id), "heal"),
		.can_rebuild = has_word(WORDS("mirror", "sites", "spread"),
					json_text(status, "policy")),
		.moving = (json_flag(status, "moving") && !json_flag(status, "moves_stuck")) ||
			  (json_flag(status, "removing") && !leaving_node(status)),
		.has_services = has_failover &&
				json_array_size(json_object_get(status, "services")),
		.can_switch = has_failover && !json_number(status, "open") &&
			      !*json_text(status, "no_failover") && !json_flag(status, "prefer"),
		.copy_bytes = disk_size_for(slots_for(status, json_number(status, "size"), 0),
					    offset, extent),
		.witness_bytes = disk_size_for(0, offset, extent),
		.block_size = (uint32_t)json_number(status, "block_size"),
		.format = json_text(status, "format"),
	};
	for_each_node(status, i, node)
		if (volume->nr < MAX_MACHINES)
			volume->nodes[volume->nr++] = view_node(status, node, memory);
}

/* Gives each node its machine, by its address. @volume->primary must be set. */
void locate_nodes(struct volume_view *volume, const json_t *status, struct cluster *cluster)
{
	const struct machine *m;
	const char *where;
	int i;

	for (i = 0; i < volume->nr; i++) {
		where = json_text(node_in(status, i), "where");
		m = strstr(where, "://") ? cluster_locate(cluster, where) : NULL;
		if (m)
			volume->nodes[i].machine = (int)(m - cluster->all);
		else if (*where && !strstr(where, "://"))
			volume->nodes[i].machine = volume->primary;
	}
}

/* Returns the entry of the move that a volume has now, or NULL. */
const json_t *move_of(const json_t *settings, const char *uuid)
{
	const json_t *entry = json_object_get(settings, textf("move:%s", uuid));

	return phase_of(entry) ? entry : NULL;
}

/* Volumes with fewer spare copies go first. The ids only make the order the same everywhere. */
static bool goes_before(const json_t *entry, const char *id, const json_t *own, const char *own_id)
{
	if (phase_of(entry) != MOVE_PLANNED)
		return phase_of(entry) == MOVE_BEGUN;
	if (json_number(entry, "spare") != json_number(own, "spare"))
		return json_number(entry, "spare") < json_number(own, "spare");
	return strcmp(id, own_id) < 0;
}

/* Returns true if it is the turn of a planned move at its new machine. */
bool is_its_turn(const json_t *settings, const char *uuid)
{
	const json_t *own = move_of(settings, uuid), *entry;
	const char *own_id = textf("move:%s", uuid), *id;
	uint64_t now = (uint64_t)time(NULL);
	int before = 0;

	json_object_foreach((json_t *)settings, id, entry)
		before += entry != own && json_is(entry, "pool", json_text(own, "pool")) &&
			  !json_flag(entry, "witness") &&
			  json_number(entry, "serial") + STALE_SECONDS > now &&
			  goes_before(entry, id, own, own_id);
	return before < MAX_REBUILDS;
}

/* Returns jobs, each with the "uuid" of a volume, in the order of their turns, and with lanes. */
json_t *in_turn(const json_t *jobs, const json_t *settings)
{
	json_t *sorted = kept(json_array()), *job;
	const json_t *own, *other;
	const char *uuid;
	size_t i, k;

	json_array_foreach(jobs, i, job) {
		own = move_of(settings, json_text(job, "uuid"));
		for (k = 0; k < i; k++) {
			uuid = json_text(json_array_get(sorted, k), "uuid");
			other = move_of(settings, uuid);
			if (own && (!other || (phase_of(own) != MOVE_PLANNED ||
					       !goes_before(other, uuid, own,
							    json_text(job, "uuid")))))
				break;
		}
		json_object_set_new(job, "lane", json_string(json_flag(own, "witness") ? "" :
							     json_text(own, "pool")));
		json_array_insert(sorted, k, job);
	}
	return sorted;
}

/* Sets the move of a volume whose nodes have their machines. */
void view_move(struct volume_view *volume, const json_t *status, struct cluster *cluster,
	       const json_t *settings)
{
	const char *uuid = json_text(status, "uuid");
	const json_t *entry = move_of(settings, uuid), *node;
	struct move_view *move = &volume->move;
	const struct machine *to;
	int i;

	if (!entry)
		return;
	to = cluster_locate(cluster, json_text(entry, "pool")) ?:
	     cluster_locate(cluster, json_text(entry, "address"));
	*move = (struct move_view){
		.phase = phase_of(entry), .node = NO_INDEX, .successor = NO_INDEX,
		.cause = index_in(causes, CAUSE_ORDER + 1, json_text(entry, "cause")),
		.to = to ? (int)(to - cluster->all) : NO_INDEX,
		.in_place = json_flag(entry, "in_place"), .has_slot = is_its_turn(settings, uuid),
	};
	for (i = 0; i < volume->nr; i++) {
		node = node_in(status, i);
		if (*json_text(entry, "node") && json_is(node, "uuid", json_text(entry, "node")))
			move->node = i;
		if ((to && volume->nodes[i].machine == move->to) ||
		    json_is(entry, "address", host_of(json_text(node, "where"))))
			move->successor = i;
	}
	if (move->in_place && move->successor != NO_INDEX)
		move->node = move->successor;
}

static const char *reason_of(const json_t *status, const struct volume_view *volume,
			     const struct decision *d)
{
	const json_t *node = node_in(status, d->node);
	char time[32];

	if (d->cause == CAUSE_ORDER)
		return textf("%s moves for an evacuation", node_text(status, node));
	if (d->cause == CAUSE_BALANCE)
		return textf("%s moves for a rebalance", node_text(status, node));
	if (d->cause == CAUSE_PLACE)
		return textf("%s leaves its machine to a lost copy", node_text(status, node));
	if (d->cause == CAUSE_SERVICES)
		return textf("%s can't stand by without the services", node_text(status, node));
	return textf("%s has been lost for %s", node_text(status, node),
		     duration_text(volume->nodes[d->node].lost_ms, time));
}

/* Fills the entry for a decision about a volume of a survey, and counts that move in its view. */
void describe_move(json_t *entry, struct survey *survey, int volume, const struct decision *d)
{
	const json_t *status = json_array_get(survey->statuses, (size_t)volume);
	const struct machine *to = &survey->cluster.all[d->to];
	struct volume_view *v = &survey->volumes[volume];
	struct decision counted = *d;

	begin_move(&survey->view, v, &counted);
	set_phase(entry, MOVE_PLANNED);
	json_object_update_new(entry,
			       json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:o}", "cause",
					 causes[d->cause], "reason", reason_of(status, v, d),
					 "node", json_text(node_in(status, d->node), "uuid"),
					 "pool", to->pool, "address", host_of(to->listen),
					 "in_place", v->move.in_place, "witness", d->wish.witness,
					 "spare",
					 number_json(sub_sat(json_number(status, "least_copies"),
							     1))));
}
