// SPDX-License-Identifier: GPL-2.0
/*
 * Converts what the library reports to JSON.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show/show.h"

/* Prints the JSON and frees it. */
int print_json(json_t *json)
{
	if (!json)
		return refuse("out of memory");
	json_dumpf(json, stdout, JSON_INDENT(2));
	putchar('\n');
	json_decref(json);
	return 0;
}

/* Returns a string from a JSON object, or "" if there is none. */
const char *json_text(const json_t *json, const char *key)
{
	const char *value = json_string_value(json_object_get(json, key));

	return value ? value : "";
}

static json_t *integer(uint64_t value)
{
	return json_integer((json_int_t)value);
}

json_t *policy_json(const struct dst_policy_info *info)
{
	json_t *callbacks = json_array();
	unsigned int i;

	for (i = 0; dst_policy__callback_name(i); i++)
		if (info->callbacks & 1U << i)
			json_array_append_new(callbacks, json_string(dst_policy__callback_name(i)));
	return json_pack("{s:s, s:o, s:o, s:o, s:s}", "name", info->name, "callbacks", callbacks,
			 "volumes", integer(info->volumes), "link_id", integer(info->link_id),
			 "pin", info->pin);
}

static void add_members(json_t *json, const struct dst_volume_info *info)
{
	json_object_set_new(json, "no_wait", json_boolean(info->no_wait));
	json_object_set_new(json, "grace_ms", integer(info->grace_ms));
	json_object_set_new(json, "checksum", json_boolean(info->checksum));
	json_object_set_new(json, "metadata", json_boolean(info->metadata));
	json_object_set_new(json, "generation", integer(info->generation));
	json_object_set_new(json, "votes", integer(info->votes));
	json_object_set_new(json, "nr_votes", integer(info->nr_votes));
	json_object_set_new(json, "region_size", integer(info->region_size));
	json_object_set_new(json, "dirty", integer(info->dirty));
	json_object_set_new(json, "scrub_done", integer(info->scrub_done));
	json_object_set_new(json, "scrub_total", integer(info->scrub_total));
	json_object_set_new(json, "scrub_skipped", integer(info->scrub_skipped));
	json_object_set_new(json, "scrub_errors", integer(info->scrub_errors));
	json_object_set_new(json, "repaired", integer(info->repaired));
}

json_t *volume_json(const struct dst_volume_info *info)
{
	json_t *params = json_object(), *json;
	char uuid[37];
	uint32_t i;

	for (i = 0; i < info->nr_params; i++)
		json_object_set_new(params, info->params[i]->name, integer(info->params[i]->value));
	json = json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "name", info->name, "uuid",
			 uuid_text(info->uuid, uuid), "state", dst_volume_state__name(info->state),
			 "reason", info->reason, "policy", info->policy, "params", params);
	if (!json)
		return NULL;
	json_object_set_new(json, "device", json_sprintf("/dev/dst/%s", info->name));
	json_object_set_new(json, "size", integer(info->size));
	json_object_set_new(json, "block_size", integer(info->block_size));
	json_object_set_new(json, "copies", integer(info->copies));
	json_object_set_new(json, "policy_faults", integer(info->policy_faults));
	json_object_set_new(json, "open", integer(info->open));
	json_object_set_new(json, "held", integer(info->held));
	json_object_set_new(json, "major", integer(info->major));
	json_object_set_new(json, "minor", integer(info->minor));
	json_object_set_new(json, "read_only", json_boolean(info->read_only));
	json_object_set_new(json, "role", json_string(dst_role__name(info->role)));
	json_object_set_new(json, "connections", integer(info->connections));
	json_object_set_new(json, "io_timeout_ms", integer(info->io_timeout_ms));
	json_object_set_new(json, "in_sync_nodes", integer(info->in_sync_nodes));
	json_object_set_new(json, "nr_nodes", integer(info->nr_nodes));
	add_members(json, info);
	return json;
}

json_t *node_json(const struct dst_node_info *info)
{
	json_t *json = json_pack("{s:s, s:o, s:s, s:b, s:s, s:s}", "volume", info->volume, "index",
				 integer(info->index), "where", info->where, "local", info->local,
				 "state", dst_node_state__name(info->state), "reason",
				 info->reason);
	char uuid[37];

	if (!json)
		return NULL;
	json_object_set_new(json, "weight", integer(info->weight));
	json_object_set_new(json, "zone", integer(info->zone));
	json_object_set_new(json, "size", integer(info->size));
	json_object_set_new(json, "in_flight", integer(info->in_flight));
	json_object_set_new(json, "errors", integer(info->errors));
	json_object_set_new(json, "reads", integer(info->reads));
	json_object_set_new(json, "writes", integer(info->writes));
	json_object_set_new(json, "latency_ns", integer(info->latency_ns));
	json_object_set_new(json, "connections", integer(info->connections));
	json_object_set_new(json, "witness", json_boolean(info->witness));
	json_object_set_new(json, "in_sync", json_boolean(info->in_sync));
	json_object_set_new(json, "uuid",
			    info->has_uuid ? json_string(uuid_text(info->uuid, uuid)) :
					     json_null());
	json_object_set_new(json, "dirty", integer(info->dirty));
	json_object_set_new(json, "sync_total", integer(info->sync_total));
	json_object_set_new(json, "sync_rate", integer(info->sync_rate));
	json_object_set_new(json, "sync_same", integer(info->sync_same));
	json_object_set_new(json, "disk_size", integer(info->disk_size));
	json_object_set_new(json, "since_ms", integer(info->since_ms));
	json_object_set_new(json, "left_ms", integer(info->left_ms));
	return json;
}

/* Returns an array of strings, or NULL if JSON can't represent one of them. */
json_t *strings_json(const char *const *strings, uint32_t nr)
{
	json_t *array = json_array();
	uint32_t i;

	for (i = 0; i < nr; i++) {
		if (json_array_append_new(array, json_string(strings[i]))) {
			json_decref(array);
			return NULL;
		}
	}
	return array;
}

json_t *export_json(const struct dst_export_info *info)
{
	json_t *json = json_pack("{s:s, s:s, s:o, s:b, s:b, s:b, s:b}", "name", info->name,
				 "device", info->device, "listen",
				 strings_json(info->listen, info->nr_listen), "read_only",
				 info->read_only, "shared", info->shared, "suspended",
				 info->suspended, "tls", info->tls);

	json_object_set_new(json, "allow", strings_json(info->allow, info->nr_allow));
	json_object_set_new(json, "size", integer(info->size));
	json_object_set_new(json, "block_size", integer(info->block_size));
	json_object_set_new(json, "rejected", integer(info->rejected));
	json_object_set_new(json, "denied", integer(info->denied));
	json_object_set_new(json, "last_denied", json_string(info->last_denied));
	json_object_set_new(json, "max_sessions", integer(info->max_sessions));
	json_object_set_new(json, "nr_sessions", integer(info->nr_sessions));
	return json;
}

json_t *session_json(const struct dst_session_info *info)
{
	char uuid[37];

	/* Print the id as text: it has 64 bits, and many JSON parsers would round it. */
	return json_pack("{s:s, s:o, s:s, s:s, s:s, s:o, s:o, s:s, s:s}", "export",
			 info->export_name,
			 "id", json_sprintf("%016jx", (uintmax_t)info->id), "client",
			 uuid_text(info->client, uuid), "volume", info->volume, "role",
			 dst_role__name(info->role), "connections", integer(info->connections),
			 "in_flight", integer(info->in_flight), "peer", info->peer, "peer_name",
			 info->peer_name);
}

json_t *event_json(const struct dst_event_info *info)
{
	json_t *json = json_pack("{s:o, s:s, s:s, s:s, s:s, s:s}", "time_ns",
				 integer(info->time_ns), "kind", dst_event_kind__name(info->kind),
				 "name", info->name, "old", info->old_state, "new", info->new_state,
				 "reason", info->reason);
	char uuid[37];

	if (json && info->node >= 0)
		json_object_set_new(json, "node", json_integer(info->node));
	if (json && info->has_uuid)
		json_object_set_new(json, "uuid", json_string(uuid_text(info->uuid, uuid)));
	return json;
}

int append_node_json(const struct dst_node_info *info, void *arg)
{
	return json_array_append_new(arg, node_json(info)) ? -12 : 0;
}

int append_session_json(const struct dst_session_info *info, void *arg)
{
	return json_array_append_new(arg, session_json(info)) ? -12 : 0;
}
