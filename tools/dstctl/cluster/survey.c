// SPDX-License-Identifier: GPL-2.0
/*
 * Asks all machines for their pools and volumes, for a choice between them.
 */
#include <stdlib.h>

#include "cluster/journal.h"
#include "cluster/view.h"

#define LOCK_NAME	"dst-moves"

/* Returns the pools in the result of "machine list --local". */
json_t *pools_in(const json_t *result)
{
	return json_object_get(result, "pools") ?:
	       kept(json_pack("[O*]", json_object_get(result, "pool")));
}

/* Returns the entries that these pools have in their lists with this key. */
json_t *from_all_pools(const json_t *result, const char *key)
{
	json_t *pools = pools_in(result), *all = kept(json_array()), *pool;
	size_t i;

	json_array_foreach(pools, i, pool)
		json_array_extend(all, json_object_get(pool, key));
	return all;
}

/* Returns true if a copy of the volume may be in a pool that can't be read. */
bool may_hide_copy(const json_t *result, const char *volume)
{
	const json_t *pools = pools_in(result), *pool, *names;
	size_t i;

	json_array_foreach(pools, i, pool) {
		names = json_object_get(pool, "last_names");
		if (*json_text(pool, "error") && (!names || json_object_get(names, volume)))
			return true;
	}
	return false;
}

/* Adds the pools in the result of ask_for_statuses() to the view of a machine. */
void view_pools(struct machine_view *view, const struct machine *machine)
{
	const json_t *pools = pools_in(machine->result), *item;
	const json_t *copies = from_all_pools(machine->result, "copies");
	size_t i;

	if (machine->away || (machine->result && !json_array_size(pools)))
		return;
	json_array_foreach(pools, i, item) {
		view->nr_dead += !!*json_text(item, "error");
		if (health_of(item) == DOWN || json_flag(item, "filling") ||
		    json_flag(item, "lacks_address") || view->nr_pools == MAX_POOL_VIEWS)
			continue;
		view->pools[view->nr_pools++] = (struct pool_view){
			.class = json_text(item, "class"),
			.by_class_only = json_flag(item, "by_class_only"),
			.limit = json_number(item, "limit"), .demand = json_number(item, "demand"),
			.block_size = (uint32_t)json_number(item, "block_size"),
		};
	}
	view->state = view->nr_pools ? MACHINE_WELL : MACHINE_POOL_FAULT;
	view->second_site = json_array_size(from_all_pools(machine->result, "async_copies"));
	json_array_foreach(copies, i, item)
		view->witnesses += json_is(item, "role", "witness");
}

static json_t *index_by(const json_t *array, const char *key)
{
	json_t *index = kept(json_object()), *item;
	size_t i;

	json_array_foreach(array, i, item)
		json_object_set(index, json_text(item, key), item);
	return index;
}

/* Tells each volume what one machine has of it. */
static void mark_machine(struct survey *s, int machine, const json_t *memory)
{
	const struct machine *m = &s->cluster.all[machine];
	const json_t *copies = index_by(from_all_pools(m->result, "copies"), "volume");
	const json_t *running = index_by(json_object_get(m->result, "volumes"), "name");
	const json_t *status, *copy, *there;
	struct volume_view *v;
	const char *name, *uuid;
	struct node_view *n;
	bool has_copy;
	size_t i;

	json_array_foreach(s->statuses, i, status) {
		v = &s->volumes[i];
		name = json_text(status, "name");
		uuid = json_text(status, "uuid");
		copy = json_object_get(copies, name);
		there = json_object_get(running, name);
		has_copy = copy || (json_object_get(m->result, "pools") &&
				    may_hide_copy(m->result, name));
		if (json_is(copy, "uuid", uuid) && !v->class)
			v->class = json_object_get(copy, CLASS_TAG) ? class_of(copy) : NULL;
		if (has_copy || (there && !json_is(there, "uuid", uuid)))
			v->marks[machine] |= MARK_TAKEN;
		if (json_object_get(json_object_get(m->result, "services"), name))
			v->marks[machine] |= MARK_SERVICES;
		if (json_flag(there, "client"))
			v->marks[machine] |= MARK_CLIENT;
		if (was_refused(memory, uuid, m->pool))
			v->marks[machine] |= MARK_REFUSED;
		if (json_is(copy, "uuid", uuid) && !json_is(copy, "owner", HOST_OWNER))
			v->heals = false;
		for (n = v->nodes; n < v->nodes + v->nr; n++) {
			if (n->machine != machine)
				continue;
			n->copy_gone = !has_copy && s->view.machines[machine].state == MACHINE_WELL;
			n->no_standby = json_is(copy, NEEDS_SERVICES, "yes") &&
					!(v->marks[machine] & MARK_SERVICES);
		}
	}
}

/* A planned copy counts for its machine before it exists. */
static void count_move(struct cluster_view *view, const struct volume_view *v)
{
	const struct move_view *move = &v->move;
	bool witness = move->node != NO_INDEX && v->nodes[move->node].role == ROLE_WITNESS;
	const struct wish wish = {
		.bytes = witness ? v->witness_bytes : v->copy_bytes, .class = v->class,
		.witness = witness,
	};

	if (!move->phase || move->to == NO_INDEX)
		return;
	view->machines[move->to].rebuilds += !witness;
	if (v->marks[move->to] & MARK_TAKEN)
		return;
	view->machines[move->to].witnesses += witness;
	add_demand(&view->machines[move->to], &wish);
}

static void count_volume(struct cluster_view *view, const struct volume_view *v)
{
	const struct node_view *n, *other;
	struct machine_view *m;

	view->machines[v->primary].primaries++;
	for (n = v->nodes; n < v->nodes + v->nr; n++) {
		if (n->machine == NO_INDEX)
			continue;
		m = &view->machines[n->machine];
		if (v->heals)
			m->absence = ABSENCE_OPEN;
		m->second_site |= n->role == ROLE_ASYNC;
		for (other = v->nodes; n->role == ROLE_COPY && other < v->nodes + v->nr; other++)
			if (other != n && other->role == ROLE_COPY && other->machine != NO_INDEX)
				m->shared[other->machine]++;
	}
	count_move(view, v);
}

static int view_volumes(struct survey *s, const json_t *settings, const json_t *memory)
{
	const struct machine *m;
	struct volume_view *v;
	json_t *status;
	size_t i, most = 1;

	for (m = s->cluster.all; m < cluster_end(&s->cluster); m++)
		most += json_array_size(json_object_get(m->result, "volumes"));
	s->statuses = kept(json_array());
	s->volumes = calloc(most, sizeof(*s->volumes));
	if (!s->volumes)
		return refuse("out of memory");
	for (m = s->cluster.all; m < cluster_end(&s->cluster); m++) {
		json_array_foreach(json_object_get(m->result, "volumes"), i, status) {
			if (!is_pooled_primary(status))
				continue;
			json_array_append(s->statuses, status);
			v = &s->volumes[s->nr++];
			name_machines(status, m->file);
			view_volume(v, status, settings, memory);
			v->primary = (int)(m - s->cluster.all);
			locate_nodes(v, status, &s->cluster);
			view_move(v, status, &s->cluster, settings);
		}
	}
	return 0;
}

/* An absent machine that still has to delete a former copy has had nodes. */
static void mark_departed(struct survey *s)
{
	const json_t *notes = cluster_notes(&s->cluster), *note;
	size_t i;
	int m;

	json_array_foreach(notes, i, note)
		for (m = 0; json_is(note, "kind", NOTE_DEPARTURE) && m < s->view.nr; m++)
			if (s->cluster.all[m].away && note_is_for(note, s->cluster.all[m].pool))
				s->view.machines[m].absence = ABSENCE_HEALED_AWAY;
}

/* Healing would have moved the nodes of such a machine by now, if their volumes allowed that. */
static void mark_left_behind(struct survey *s)
{
	const struct volume_view *v;
	const struct node_view *n;

	for (v = s->volumes; v < s->volumes + s->nr; v++)
		for (n = v->nodes; !v->heals && n < v->nodes + v->nr; n++)
			if (n->machine != NO_INDEX && s->cluster.all[n->machine].away &&
			    n->condition == NODE_LOST && n->lost_ms >= s->view.heal_after_ms)
				s->view.machines[n->machine].absence = ABSENCE_LEFT_BEHIND;
}

/* Reaches all machines, and keeps other surveys from planning moves until survey_end(). */
int survey_lock(struct survey *s)
{
	return cluster_reach(&s->cluster, NULL) || cluster_reach_all(&s->cluster) ||
	       cluster_lock(&s->cluster, LOCK_NAME);
}

/**
 * survey_take() - read all machines
 * @s:		zeroed, except maybe for its cluster
 * @memory:	from memory_load(), or NULL
 *
 * Return: an exit status. A machine that is away is no error.
 */
int survey_take(struct survey *s, const json_t *memory)
{
	struct cluster *cluster = &s->cluster;
	const json_t *settings;
	int i;

	if (cluster_reach(cluster, NULL) || cluster_reach_all(cluster))
		return EXIT_REFUSED;
	share_hints(cluster, NULL);
	share_settings(cluster);
	settings = all_settings(cluster);
	ask_for_statuses(cluster);
	view_machines(&s->view, cluster, settings);
	for (i = 0; i < s->view.nr; i++)
		view_pools(&s->view.machines[i], &cluster->all[i]);
	if (view_volumes(s, settings, memory))
		return EXIT_REFUSED;
	mark_left_behind(s);
	mark_departed(s);
	for (i = 0; i < s->view.nr; i++)
		mark_machine(s, i, memory);
	for (i = 0; i < s->nr; i++)
		count_volume(&s->view, &s->volumes[i]);
	return 0;
}

/* Returns the names for ssh of the other machines that have a copy of a volume, or run it. */
json_t *machines_of(struct survey *s, const char *uuid)
{
	json_t *names = kept(json_array());
	const struct machine *m;

	for (m = s->cluster.all + 1; m < cluster_end(&s->cluster); m++)
		if (json_find(from_all_pools(m->result, "copies"), "uuid", uuid) ||
		    json_find(json_object_get(m->result, "volumes"), "uuid", uuid))
			json_array_extend(names, WORDS(m->ssh));
	return names;
}

/* Leaves the survey zeroed. Its texts stay valid. */
void survey_end(struct survey *s)
{
	cluster_close(&s->cluster);
	free(s->volumes);
	s->volumes = NULL;
	s->nr = 0;
}
