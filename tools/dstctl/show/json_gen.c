// SPDX-License-Identifier: GPL-2.0
/* Generated from docs/dev/netlink/dst.yaml by docs/dev/netlink/regen. Do not edit. */
#include "show/json_gen.h"

json_t *param_fields(const struct dst_param_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "name", text_json(info->name));
	json_object_set_new(json, "value", number_json(info->value));
	return json;
}

json_t *volume_fields(const struct dst_volume_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "name", text_json(info->name));
	json_object_set_new(json, "uuid", uuid_json(info->uuid));
	json_object_set_new(json, "policy", text_json(info->policy));
	json_object_set_new(json, "params", json_array());
	for (uint32_t i = 0; i < info->nr_params; i++)
		json_array_append_new(json_object_get(json, "params"), param_fields(info->params[i]));
	json_object_set_new(json, "state", json_string(dst_volume_state__name(info->state)));
	json_object_set_new(json, "reason", text_json(info->reason));
	json_object_set_new(json, "size", number_json(info->size));
	json_object_set_new(json, "block_size", number_json(info->block_size));
	json_object_set_new(json, "copies", number_json(info->copies));
	json_object_set_new(json, "policy_faults", number_json(info->policy_faults));
	json_object_set_new(json, "open", number_json(info->open));
	json_object_set_new(json, "held", number_json(info->held));
	json_object_set_new(json, "major", number_json(info->major));
	json_object_set_new(json, "minor", number_json(info->minor));
	json_object_set_new(json, "read_only", json_boolean(info->read_only));
	json_object_set_new(json, "role", json_string(dst_role__name(info->role)));
	json_object_set_new(json, "connections", number_json(info->connections));
	json_object_set_new(json, "io_timeout_ms", number_json(info->io_timeout_ms));
	json_object_set_new(json, "in_sync_nodes", number_json(info->in_sync_nodes));
	json_object_set_new(json, "nr_nodes", number_json(info->nr_nodes));
	json_object_set_new(json, "no_wait", json_boolean(info->no_wait));
	json_object_set_new(json, "grace_ms", number_json(info->grace_ms));
	json_object_set_new(json, "metadata", json_boolean(info->metadata));
	json_object_set_new(json, "generation", number_json(info->generation));
	json_object_set_new(json, "votes", number_json(info->votes));
	json_object_set_new(json, "nr_votes", number_json(info->nr_votes));
	json_object_set_new(json, "region_size", number_json(info->region_size));
	json_object_set_new(json, "dirty", number_json(info->dirty));
	json_object_set_new(json, "scrub_done", number_json(info->scrub_done));
	json_object_set_new(json, "scrub_total", number_json(info->scrub_total));
	json_object_set_new(json, "scrub_errors", number_json(info->scrub_errors));
	json_object_set_new(json, "repaired", number_json(info->repaired));
	json_object_set_new(json, "scrub_skipped", number_json(info->scrub_skipped));
	json_object_set_new(json, "last_scrub_time", number_json(info->last_scrub_time));
	json_object_set_new(json, "last_scrub_repaired", number_json(info->last_scrub_repaired));
	json_object_set_new(json, "last_scrub_skipped", number_json(info->last_scrub_skipped));
	json_object_set_new(json, "mismatched", number_json(info->mismatched));
	json_object_set_new(json, "unverified", number_json(info->unverified));
	json_object_set_new(json, "unreadable", number_json(info->unreadable));
	json_object_set_new(json, "min_copies", number_json(info->min_copies));
	json_object_set_new(json, "too_few_copies", json_boolean(info->too_few_copies));
	json_object_set_new(json, "writes_lost", json_boolean(info->writes_lost));
	json_object_set_new(json, "lost", number_json(info->lost));
	json_object_set_new(json, "lost_offset", number_json(info->lost_offset));
	json_object_set_new(json, "lost_length", number_json(info->lost_length));
	json_object_set_new(json, "data_digest", json_boolean(info->data_digest));
	json_object_set_new(json, "failover_ms", number_json(info->failover_ms));
	json_object_set_new(json, "shared", json_boolean(info->shared));
	json_object_set_new(json, "raw", json_boolean(info->raw));
	json_object_set_new(json, "prefer", json_boolean(info->prefer));
	json_object_set_new(json, "key", text_json(info->key));
	json_object_set_new(json, "attached", json_boolean(info->attached));
	json_object_set_new(json, "standbys", number_json(info->standbys));
	json_object_set_new(json, "has_primary", json_boolean(info->has_primary));
	json_object_set_new(json, "primary", text_json(info->primary));
	json_object_set_new(json, "max_size", number_json(info->max_size));
	json_object_set_new(json, "extent_size", number_json(info->extent_size));
	json_object_set_new(json, "data_offset", number_json(info->data_offset));
	json_object_set_new(json, "columns", number_json(info->columns));
	json_object_set_new(json, "chunk", number_json(info->chunk));
	json_object_set_new(json, "written", number_json(info->written));
	json_object_set_new(json, "least_copies", number_json(info->least_copies));
	json_object_set_new(json, "policy_missing", json_boolean(info->policy_missing));
	json_object_set_new(json, "room_to_heal", json_boolean(info->room_to_heal));
	json_object_set_new(json, "moving", json_boolean(info->moving));
	json_object_set_new(json, "move_done", number_json(info->move_done));
	json_object_set_new(json, "move_total", number_json(info->move_total));
	json_object_set_new(json, "move_reason", text_json(info->move_reason));
	json_object_set_new(json, "no_room", number_json(info->no_room));
	json_object_set_new(json, "resync_limit", number_json(info->resync_limit));
	json_object_set_new(json, "resync_paused", json_boolean(info->resync_paused));
	json_object_set_new(json, "resync_deferred", json_boolean(info->resync_deferred));
	json_object_set_new(json, "suspect", number_json(info->suspect));
	json_object_set_new(json, "maybe_wrong", number_json(info->maybe_wrong));
	json_object_set_new(json, "mismatch_overflow", number_json(info->mismatch_overflow));
	json_object_set_new(json, "lost_full", json_boolean(info->lost_full));
	json_object_set_new(json, "failed_reads", number_json(info->failed_reads));
	json_object_set_new(json, "failed_read_offset", number_json(info->failed_read_offset));
	json_object_set_new(json, "failed_writes", number_json(info->failed_writes));
	json_object_set_new(json, "failed_write_offset", number_json(info->failed_write_offset));
	json_object_set_new(json, "unavailable", number_json(info->unavailable));
	json_object_set_new(json, "lost_extents", number_json(info->lost_extents));
	json_object_set_new(json, "lost_unplaced", number_json(info->lost_unplaced));
	json_object_set_new(json, "has_votes", json_boolean(info->has_votes));
	json_object_set_new(json, "spare_votes", number_json(info->spare_votes));
	json_object_set_new(json, "room_for_machine", json_boolean(info->room_for_machine));
	json_object_set_new(json, "colocated", number_json(info->colocated));
	json_object_set_new(json, "no_failover", text_json(info->no_failover));
	json_object_set_new(json, "no_route", json_boolean(info->no_route));
	json_object_set_new(json, "split_brain", json_boolean(info->split_brain));
	json_object_set_new(json, "standby_lacks_policy", json_boolean(info->standby_lacks_policy));
	json_object_set_new(json, "has_standby", json_boolean(info->has_standby));
	json_object_set_new(json, "standby_lacks_copies", json_boolean(info->standby_lacks_copies));
	json_object_set_new(json, "users_outdated", json_boolean(info->users_outdated));
	json_object_set_new(json, "pass_due", json_boolean(info->pass_due));
	json_object_set_new(json, "quiesce_ms", number_json(info->quiesce_ms));
	json_object_set_new(json, "data_shards", number_json(info->data_shards));
	json_object_set_new(json, "journal_extents", number_json(info->journal_extents));
	json_object_set_new(json, "journal_trouble", text_json(info->journal_trouble));
	json_object_set_new(json, "client", json_boolean(info->client));
	json_object_set_new(json, "newest_format", text_json(info->newest_format));
	json_object_set_new(json, "format", text_json(info->format));
	json_object_set_new(json, "upgradable", json_boolean(info->upgradable));
	json_object_set_new(json, "release", text_json(info->release));
	json_object_set_new(json, "primary_release", text_json(info->primary_release));
	json_object_set_new(json, "standby_release", text_json(info->standby_release));
	json_object_set_new(json, "removing", json_boolean(info->removing));
	json_object_set_new(json, "advice", json_string(dst_advice__name(info->advice)));
	json_object_set_new(json, "zeroing", json_boolean(info->zeroing));
	json_object_set_new(json, "dirty_limit", number_json(info->dirty_limit));
	json_object_set_new(json, "scan_contents", json_boolean(info->scan_contents));
	json_object_set_new(json, "rollback", number_json(info->rollback));
	json_object_set_new(json, "checksums", json_boolean(info->checksums));
	json_object_set_new(json, "checksums_total", number_json(info->checksums_total));
	json_object_set_new(json, "checksums_done", number_json(info->checksums_done));
	json_object_set_new(json, "checksums_renewed", number_json(info->checksums_renewed));
	json_object_set_new(json, "guest", json_boolean(info->guest));
	json_object_set_new(json, "ticket", number_json(info->ticket));
	json_object_set_new(json, "writer", text_json(info->writer));
	json_object_set_new(json, "writer_ticket", number_json(info->writer_ticket));
	json_object_set_new(json, "next_writer", text_json(info->next_writer));
	json_object_set_new(json, "next_ticket", number_json(info->next_ticket));
	return json;
}

json_t *node_fields(const struct dst_node_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "where", text_json(info->where));
	json_object_set_new(json, "local", json_boolean(info->local));
	json_object_set_new(json, "index", number_json(info->index));
	json_object_set_new(json, "weight", number_json(info->weight));
	json_object_set_new(json, "zone", number_json(info->zone));
	json_object_set_new(json, "state", json_string(dst_node_state__name(info->state)));
	json_object_set_new(json, "reason", text_json(info->reason));
	json_object_set_new(json, "size", number_json(info->size));
	json_object_set_new(json, "in_flight", number_json(info->in_flight));
	json_object_set_new(json, "errors", number_json(info->errors));
	json_object_set_new(json, "reads", number_json(info->reads));
	json_object_set_new(json, "writes", number_json(info->writes));
	json_object_set_new(json, "latency_ns", number_json(info->latency_ns));
	json_object_set_new(json, "connections", number_json(info->connections));
	json_object_set_new(json, "volume", text_json(info->volume));
	json_object_set_new(json, "witness", json_boolean(info->witness));
	json_object_set_new(json, "uuid", info->has_uuid ? uuid_json(info->uuid) : json_null());
	json_object_set_new(json, "in_sync", json_boolean(info->in_sync));
	json_object_set_new(json, "dirty", number_json(info->dirty));
	json_object_set_new(json, "sync_total", number_json(info->sync_total));
	json_object_set_new(json, "sync_rate", number_json(info->sync_rate));
	json_object_set_new(json, "since_ms", number_json(info->since_ms));
	json_object_set_new(json, "left_ms", number_json(info->left_ms));
	json_object_set_new(json, "disk_size", number_json(info->disk_size));
	json_object_set_new(json, "rejection", json_string(dst_rejection__name(info->rejection)));
	json_object_set_new(json, "needed", json_boolean(info->needed));
	json_object_set_new(json, "silent_ms", number_json(info->silent_ms));
	json_object_set_new(json, "failing", json_boolean(info->failing));
	json_object_set_new(json, "outages", number_json(info->outages));
	json_object_set_new(json, "wrong", number_json(info->wrong));
	json_object_set_new(json, "digest_errors", number_json(info->digest_errors));
	json_object_set_new(json, "emulates_zeroes", json_boolean(info->emulates_zeroes));
	json_object_set_new(json, "flapping", json_boolean(info->flapping));
	json_object_set_new(json, "slow", json_boolean(info->slow));
	json_object_set_new(json, "wants_replacement", json_boolean(info->wants_replacement));
	json_object_set_new(json, "waits_for_room", json_boolean(info->waits_for_room));
	json_object_set_new(json, "used", number_json(info->used));
	json_object_set_new(json, "leaving", json_boolean(info->leaving));
	json_object_set_new(json, "contiguous", json_boolean(info->contiguous));
	json_object_set_new(json, "heals", json_boolean(info->heals));
	json_object_set_new(json, "write_latency_ns", number_json(info->write_latency_ns));
	json_object_set_new(json, "lag", number_json(info->lag));
	json_object_set_new(json, "lag_ms", number_json(info->lag_ms));
	json_object_set_new(json, "asynchronous", json_boolean(info->asynchronous));
	json_object_set_new(json, "resync_postponed", json_boolean(info->resync_postponed));
	json_object_set_new(json, "hedged", number_json(info->hedged));
	json_object_set_new(json, "heal_left_ms", number_json(info->heal_left_ms));
	json_object_set_new(json, "irreplaceable", json_boolean(info->irreplaceable));
	json_object_set_new(json, "may_restore_lost", json_boolean(info->may_restore_lost));
	json_object_set_new(json, "full", json_boolean(info->full));
	json_object_set_new(json, "last_holder", json_boolean(info->last_holder));
	json_object_set_new(json, "abandoned", json_boolean(info->abandoned));
	json_object_set_new(json, "machine", number_json(info->machine));
	json_object_set_new(json, "here", json_boolean(info->here));
	json_object_set_new(json, "votes", number_json(info->votes));
	json_object_set_new(json, "machine_needed", json_boolean(info->machine_needed));
	json_object_set_new(json, "zone_needed", json_boolean(info->zone_needed));
	json_object_set_new(json, "release", text_json(info->release));
	json_object_set_new(json, "needs_resume", json_boolean(info->needs_resume));
	json_object_set_new(json, "packet_loss", number_json(info->packet_loss));
	json_object_set_new(json, "slow_sectors", json_boolean(info->slow_sectors));
	json_object_set_new(json, "advice", json_string(dst_advice__name(info->advice)));
	json_object_set_new(json, "provisioning", json_string(dst_provisioning__name(info->provisioning)));
	json_object_set_new(json, "overwritten", json_boolean(info->overwritten));
	json_object_set_new(json, "troubled", json_boolean(info->troubled));
	json_object_set_new(json, "checksum_repaired", number_json(info->checksum_repaired));
	json_object_set_new(json, "checksums_lack", number_json(info->checksums_lack));
	json_object_set_new(json, "encryption", json_string(dst_encryption__name(info->encryption)));
	return json;
}

json_t *leg_fields(const struct dst_leg_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "node", number_json(info->node));
	json_object_set_new(json, "sector", number_json(info->sector));
	json_object_set_new(json, "in_sync", json_boolean(info->in_sync));
	json_object_set_new(json, "shard", number_json(info->shard));
	return json;
}

json_t *map_fields(const struct dst_map_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "volume", text_json(info->volume));
	json_object_set_new(json, "sector", number_json(info->sector));
	json_object_set_new(json, "nr_sectors", number_json(info->nr_sectors));
	json_object_set_new(json, "legs", json_array());
	for (uint32_t i = 0; i < info->nr_legs; i++)
		json_array_append_new(json_object_get(json, "legs"), leg_fields(info->legs[i]));
	json_object_set_new(json, "extent", number_json(info->extent));
	json_object_set_new(json, "unwritten", json_boolean(info->unwritten));
	json_object_set_new(json, "lost", json_boolean(info->lost));
	json_object_set_new(json, "shard", number_json(info->shard));
	return json;
}

json_t *export_fields(const struct dst_export_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "name", text_json(info->name));
	json_object_set_new(json, "device", text_json(info->device));
	json_object_set_new(json, "listen", json_array());
	for (uint32_t i = 0; i < info->nr_listen; i++)
		json_array_append_new(json_object_get(json, "listen"), text_json(info->listen[i]));
	json_object_set_new(json, "read_only", json_boolean(info->read_only));
	json_object_set_new(json, "shared", json_boolean(info->shared));
	json_object_set_new(json, "size", number_json(info->size));
	json_object_set_new(json, "block_size", number_json(info->block_size));
	json_object_set_new(json, "rejected", number_json(info->rejected));
	json_object_set_new(json, "max_sessions", number_json(info->max_sessions));
	json_object_set_new(json, "nr_sessions", number_json(info->nr_sessions));
	json_object_set_new(json, "suspended", json_boolean(info->suspended));
	json_object_set_new(json, "tls", json_boolean(info->tls));
	json_object_set_new(json, "allow", json_array());
	for (uint32_t i = 0; i < info->nr_allow; i++)
		json_array_append_new(json_object_get(json, "allow"), text_json(info->allow[i]));
	json_object_set_new(json, "denied", number_json(info->denied));
	json_object_set_new(json, "last_denied", text_json(info->last_denied));
	json_object_set_new(json, "silence_ms", number_json(info->silence_ms));
	json_object_set_new(json, "released", json_boolean(info->released));
	json_object_set_new(json, "provisioning", json_string(dst_provisioning__name(info->provisioning)));
	json_object_set_new(json, "cleartext", json_boolean(info->cleartext));
	return json;
}

json_t *session_fields(const struct dst_session_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "export", text_json(info->export_name));
	json_object_set_new(json, "id", number_json(info->id));
	json_object_set_new(json, "client", uuid_json(info->client));
	json_object_set_new(json, "volume", text_json(info->volume));
	json_object_set_new(json, "role", json_string(dst_role__name(info->role)));
	json_object_set_new(json, "connections", number_json(info->connections));
	json_object_set_new(json, "in_flight", number_json(info->in_flight));
	json_object_set_new(json, "peer", text_json(info->peer));
	json_object_set_new(json, "peer_name", text_json(info->peer_name));
	json_object_set_new(json, "release", text_json(info->release));
	json_object_set_new(json, "encryption", json_string(dst_encryption__name(info->encryption)));
	return json;
}

json_t *policy_fields(const struct dst_policy_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "pin", text_json(info->pin));
	json_object_set_new(json, "loaded", json_boolean(info->loaded));
	json_object_set_new(json, "name", text_json(info->name));
	json_object_set_new(json, "link_id", number_json(info->link_id));
	json_object_set_new(json, "callbacks", number_json(info->callbacks));
	json_object_set_new(json, "volumes", number_json(info->volumes));
	json_object_set_new(json, "description", text_json(info->description));
	json_object_set_new(json, "parameters", lines_json(info->parameters));
	json_object_set_new(json, "refusal", text_json(info->refusal));
	return json;
}

json_t *event_fields(const struct dst_event_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "kind", json_string(dst_event_kind__name(info->kind)));
	json_object_set_new(json, "name", text_json(info->name));
	json_object_set_new(json, "node", info->has_node ? number_json(info->node) : json_null());
	json_object_set_new(json, "old", text_json(info->old_state));
	json_object_set_new(json, "new", text_json(info->new_state));
	json_object_set_new(json, "reason", text_json(info->reason));
	json_object_set_new(json, "time_ns", number_json(info->time_ns));
	json_object_set_new(json, "uuid", info->has_uuid ? uuid_json(info->uuid) : json_null());
	json_object_set_new(json, "advice", json_string(dst_advice__name(info->advice)));
	return json;
}

json_t *op_stats_fields(const struct dst_op_stats_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "op", json_string(dst_io_op__name(info->op)));
	json_object_set_new(json, "requests", number_json(info->requests));
	json_object_set_new(json, "bytes", number_json(info->bytes));
	json_object_set_new(json, "busy_ns", number_json(info->busy_ns));
	json_object_set_new(json, "histogram", json_array());
	for (uint32_t i = 0; i < info->nr_histogram; i++)
		json_array_append_new(json_object_get(json, "histogram"), number_json(info->histogram[i]));
	return json;
}

json_t *stats_fields(const struct dst_stats_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "volume", text_json(info->volume));
	json_object_set_new(json, "node", info->has_node ? number_json(info->node) : json_null());
	json_object_set_new(json, "time_ns", number_json(info->time_ns));
	json_object_set_new(json, "ops", json_array());
	for (uint32_t i = 0; i < info->nr_ops; i++)
		json_array_append_new(json_object_get(json, "ops"), op_stats_fields(info->ops[i]));
	return json;
}

json_t *trial_node_fields(const struct dst_trial_node_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "size", number_json(info->size));
	json_object_set_new(json, "weight", number_json(info->weight));
	json_object_set_new(json, "zone", number_json(info->zone));
	json_object_set_new(json, "added", json_boolean(info->added));
	json_object_set_new(json, "removed", json_boolean(info->removed));
	json_object_set_new(json, "used_before", number_json(info->used_before));
	json_object_set_new(json, "used_after", number_json(info->used_after));
	json_object_set_new(json, "machine", number_json(info->machine));
	return json;
}

json_t *trial_fields(const struct dst_trial_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "nodes", json_array());
	for (uint32_t i = 0; i < info->nr_nodes; i++)
		json_array_append_new(json_object_get(json, "nodes"), trial_node_fields(info->nodes[i]));
	json_object_set_new(json, "size", number_json(info->size));
	json_object_set_new(json, "extent_size", number_json(info->extent_size));
	json_object_set_new(json, "copies", number_json(info->copies));
	json_object_set_new(json, "columns", number_json(info->columns));
	json_object_set_new(json, "shared_zone", number_json(info->shared_zone));
	json_object_set_new(json, "single_zone", number_json(info->single_zone));
	json_object_set_new(json, "to_copy", number_json(info->to_copy));
	json_object_set_new(json, "no_room", number_json(info->no_room));
	json_object_set_new(json, "reason", text_json(info->reason));
	json_object_set_new(json, "data_shards", number_json(info->data_shards));
	json_object_set_new(json, "single_machine", number_json(info->single_machine));
	return json;
}

json_t *range_fields(const struct dst_range_info *info)
{
	json_t *json = json_object();

	json_object_set_new(json, "kind", json_string(dst_range_kind__name(info->kind)));
	json_object_set_new(json, "sector", number_json(info->sector));
	json_object_set_new(json, "nr_sectors", number_json(info->nr_sectors));
	return json;
}
