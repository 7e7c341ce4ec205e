// SPDX-License-Identifier: GPL-2.0
/*
 * Collects the status of volumes as JSON, for status, wait, metrics, monitor and top.
 */
#include <errno.h>
#include <string.h>

#include "cluster/journal.h"
#include "cmd/config/config.h"
#include "remote/remote.h"
#include "show/rollback.h"

struct report {
	const struct context *ctx;
	const char *name;	/* of the wanted volume; NULL: all */
	const struct dst_volume_info *volume;	/* the volume that is being checked */
	json_t *json;		/* its status */
	json_t *volumes;	/* the result */
};

static int check_node(const struct dst_node_info *info, void *arg)
{
	struct report *report = arg;

	if (report->volume->state != DST_VOLUME_STATE_STANDBY)
		add_node_problem(json_object_get(report->json, "problems"), report->volume, info);
	return append_node_json(info, json_object_get(report->json, "nodes"));
}

/*
 * A disk of a later release is not lost, so nothing may advise to go on without it. An overwritten
 * last copy would be lost if the volume stopped.
 */
static void advise_last_resorts(json_t *volume)
{
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node)
		if (json_is(node, "rejection", "newer") ||
		    (json_flag(node, "overwritten") &&
		     (json_flag(node, "needed") || json_flag(node, "last_holder"))))
			return;
	advise_no_quorum(volume);
	advise_rescue(volume);
	advise_last_copies(volume);
}

static int check_volume(const struct dst_volume_info *info, void *arg)
{
	bool standby = info->state == DST_VOLUME_STATE_STANDBY;
	struct report *report = arg;
	int err;

	if (!report->name && is_fill_volume(info))
		return 0;
	report->volume = info;
	report->json = volume_json(info);
	json_object_set_new(report->json, "nodes", json_array());
	json_object_set_new(report->json, "problems", json_array());
	if (info->failover_ms)
		json_object_set_new(report->json, "services", services_of(info->name));
	add_rollback_problem(report->json);
	if (standby)
		add_forwarded_failures(json_object_get(report->json, "problems"), info);
	else
		add_volume_problems(json_object_get(report->json, "problems"), info);
	err = dst_node__for_each(report->ctx->dst, info->name, check_node, report);
	if (err) {
		json_decref(report->json);
		/* When all volumes are listed, skip one that was stopped in the meantime. */
		return err == -ENOENT && !report->name ? 0 : err;
	}
	if (standby) {
		add_standby_problems(report->json);
	} else {
		advise_last_resorts(report->json);
		add_primary_problems(report->json);
		add_placement_problem(report->json);
	}
	add_move_problems(report->json);
	add_checksum_problems(report->json);
	advise_for_pools(report->json);
	assess_volume(report->json);
	return json_array_append_new(report->volumes, report->json) ? -ENOMEM : 0;
}

/* Returns an array of all running volumes, or of the volume @name. Returns NULL after an error. */
json_t *running_status(const struct context *ctx, const char *name)
{
	struct report report = { .ctx = ctx, .name = name, .volumes = json_array() };

	if (!dst_volume__for_each(ctx->dst, name, check_volume, &report))
		return report.volumes;
	json_decref(report.volumes);
	return NULL;
}

/* Returns the status of something that should run, and does not. */
json_t *stopped_status(const char *name, const json_t *saved, const char *summary)
{
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:i, s:[], s:[]}", "name", name, "uuid",
			 json_text(saved, "uuid"), "policy", json_text(saved, "policy"), "state",
			 "stopped", "health", "down", "summary", summary, "tolerated_failures", 0,
			 "nodes", "problems");
}

static json_t *not_running(const char *name, const json_t *saved)
{
	json_t *volume = stopped_status(name, saved, "not running"), *problem;

	problem = add_problem(json_object_get(volume, "problems"), "not-running",
			      "it is in %s, but does not run%s. %s", CONFIG_FILE,
			      module_is_loaded() ? "" : ", and the module dstblk is not loaded",
			      config_is_foreign() ?
			      "The system UUID has changed. For details" :
			      "If you stopped it on purpose, run 'dstctl config save'. Otherwise");
	add_command(problem, "dstctl config restore");
	return volume;
}

static int ignore_export(const struct dst_export_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

/* A saved export that does not run is listed like a volume in the status, metrics and alerts. */
static void add_missing_exports(const struct context *ctx, json_t *volumes, const json_t *config)
{
	char name[DST_EXPORT_NAME_MAX + sizeof("export:")];
	const json_t *saved;
	size_t i;

	json_array_foreach(json_object_get(config, "exports"), i, saved) {
		snprintf(name, sizeof(name), "export:%s", json_text(saved, "name"));
		if (!module_is_loaded() ||
		    dst_export__for_each(ctx->dst, json_text(saved, "name"), ignore_export,
					 NULL) == -ENOENT)
			json_array_append_new(volumes, not_running(name, NULL));
	}
}

static void add_module_status(json_t *volumes)
{
	bool loaded = module_is_loaded();
	json_t *module = stopped_status(MODULE_ENTRY, NULL,
					loaded ? "missing at the next boot" : "not loaded");

	json_object_set_new(module, "problems", module_problems());
	json_object_set_new(module, "module_missing", json_true());
	if (loaded)
		json_object_set_new(module, "health", json_string("degraded"));
	if (json_array_size(json_object_get(module, "problems")))
		json_array_append(volumes, module);
	json_decref(module);
}

static bool needs_module(const json_t *config)
{
	return json_array_size(json_object_get(config, "volumes")) ||
	       json_array_size(json_object_get(config, "exports")) || path_exists(POOL_FILE);
}

/* A broken configuration file is listed like a volume in the status and in alerts. */
static json_t *broken_config(const char *summary, const char *why)
{
	json_t *volume = stopped_status(CONFIG_FILE, NULL, summary);

	add_problem(json_object_get(volume, "problems"), "config-broken",
		    "%s. Repair the file. Or move it away, start all volumes and exports, and run 'dstctl config save'",
		    why);
	return volume;
}

static void add_broken_files(json_t *volumes)
{
	json_t *files = broken_files(), *file, *entry;
	size_t i;

	json_array_foreach(files, i, file) {
		entry = stopped_status("", NULL, "");
		json_object_update(entry, file);
		json_array_append_new(volumes, entry);
	}
	json_decref(files);
}

/* Appends what is saved and not in @volumes: all of it, or the volume with @name. */
static void add_missing(const struct context *ctx, json_t *volumes, const char *name)
{
	const char *summary = path_exists(POOL_FILE) ? "only the pool starts at boot" :
						       "nothing starts at boot";
	struct file_error error;
	json_t *config = read_json(CONFIG_FILE, &error), *listed = index_entries(volumes), *saved;
	size_t i;

	if (!config && !name && error.fault != FILE_MISSING)
		json_array_append_new(volumes, broken_config(summary, error.text));
	if (config && !name && config_check(config))
		json_array_append_new(volumes, broken_config("not all starts at boot",
							     config_check(config)));
	json_array_foreach(json_object_get(config, "volumes"), i, saved) {
		if ((name && !json_is(saved, "name", name)) || has_entry(listed, saved))
			continue;
		json_array_append_new(volumes, not_running(json_text(saved, "name"), saved));
		index_entry(listed, saved);
	}
	json_decref(listed);
	if (!name)
		add_missing_exports(ctx, volumes, config);
	if (!name)
		add_broken_files(volumes);
	if (!name && needs_module(config))
		add_module_status(volumes);
	json_decref(config);
}

static void add_cluster(json_t *volumes)
{
	json_t *file = load_json(CLUSTER_FILE), *volume;
	size_t i;

	if (!file)
		return;
	json_array_foreach(volumes, i, volume)
		name_machines(volume, file);
	add_healing(volumes);
	add_upkeep(volumes);
	json_decref(file);
}

/* Like running_status(). A volume that was saved for the next boot, but does not run, is down. */
json_t *full_status(const struct context *ctx, const char *name)
{
	json_t *volumes = name || module_is_loaded() ? running_status(ctx, name) : json_array();
	int err = volumes ? 0 : dst_handle__errno(ctx->dst);

	/* ENODEV: the module is not loaded, or is being unloaded. Then no volume runs. */
	if (err && err != ENODEV && !(name && err == ENOENT))
		return NULL;
	if (err)
		volumes = json_array();
	add_cluster(volumes);
	add_missing(ctx, volumes, name);
	if (!err || !name || json_array_size(volumes))
		return volumes;
	json_decref(volumes);
	return NULL;
}

static int ignore_event(const struct dst_event_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

/* Waits up to @ms for an event. Returns 0, or a negative errno if no more events can come. */
int await_change(struct dst_events *events, int ms)
{
	int err = dst_events__wait(events, ms, ignore_event, NULL);

	return err >= 0 || err == -EINTR || err == -ENOBUFS ? 0 : err;
}
