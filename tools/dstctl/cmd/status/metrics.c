// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl metrics: the status in the text format of Prometheus. tools/system/alerts.yml has rules
 * for it. The node exporter itself reports the requests of a volume, as those of a disk.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cmd/cmd.h"

/**
 * struct metric - a family of metrics
 * @name:	after "dst_KIND_". It is a counter if this ends with _total
 * @help:	its meaning
 * @key:	the JSON member with its value. An object without it has no such metric
 * @divisor:	converts the value to the unit in the name; 0: no conversion
 * @is:		the value is 1 if the member is this text, else 0
 * @states:	names the values of an enum: there is one metric for each, with the label "state"
 */
struct metric {
	const char *name;
	const char *help;
	const char *key;
	double divisor;
	const char *is;
	const char *(*states)(uint32_t state);
};

#define METRIC(n, k, h, ...) { .name = (n), .key = (k), .help = (h), __VA_ARGS__ }

static const struct metric volume_metrics[] = {
	METRIC("down", "health", "1 if requests wait or fail, or if it is saved but does not run",
	       .is = "down"),
	METRIC("degraded", "health",
	       "1 if it serves requests, but lacks a node or has bad data", .is = "degraded"),
	METRIC("state", "state", "1 for the state that it is in", .states = dst_volume_state__name),
	METRIC("tolerated_failures", "tolerated_failures", "Nodes that may fail before it stops"),
	METRIC("size_bytes", "size", "Its size"),
	METRIC("copies", "copies", "Copies or shards that the policy wants of each extent"),
	METRIC("data_shards", "data_shards", "Shards of data in each extent; 0 without parity"),
	METRIC("least_copies", "least_copies",
	       "The fewest copies in sync that any extent has; with parity, 1 + its spare shards"),
	METRIC("written_bytes", "written", "Extents that were written. Only these are ever copied"),
	METRIC("zeroing", "zeroing", "1 if its unwritten space is being zeroed in the background"),
	METRIC("dirty_bytes", "dirty", "What a crash would leave to compare now"),
	METRIC("dirty_limit_bytes", "dirty_limit", "The most that a crash leaves to compare"),
	METRIC("room_to_heal", "room_to_heal",
	       "1 if the free slots of the other nodes suffice for the data of any node"),
	METRIC("policy_missing", "policy_missing", "1 if no data can move for lack of its policy"),
	METRIC("upgradable", "upgradable", "1 if the module knows a newer format than it has"),
	METRIC("moving", "moving", "1 if a pass is under way, or paused"),
	METRIC("resync_limit_bytes_per_second", "resync_limit", "The operator's limit, or 0"),
	METRIC("resync_paused", "resync_paused", "1 if resyncs, moves and scrubs are paused"),
	METRIC("resync_deferred", "resync_deferred", "1 if the policy lets the resync wait"),
	METRIC("moves_stuck", "moves_stuck", "1 if data should move, but some can't now"),
	METRIC("no_room_bytes", "no_room", "Data that should heal or move, but has found no room"),
	METRIC("move_done_bytes", "move_done", "Data that the current or last pass has copied"),
	METRIC("move_size_bytes", "move_total", "Data that this pass has to copy in all"),
	METRIC("min_copies", "min_copies", "Writes wait while fewer copies are in sync"),
	METRIC("nodes", "nr_nodes", "Its nodes, with the witnesses"),
	METRIC("votes", "votes", "Nodes that vote now"),
	METRIC("failover_seconds", "failover_ms",
	       "Silence after which a standby takes over; 0: never",
	       .divisor = 1e3),
	METRIC("failover_blocked", "failover_blocked",
	       "1 if no standby could take over; on a standby: if this one could not"),
	METRIC("standbys", "standbys", "Standbys that could take over; 0 on a standby"),
	METRIC("survives_machine", "survives_machine", "1 if any one other machine may fail"),
	METRIC("colocated_bytes", "colocated",
	       "Data that has two copies, or too many shards, on one of several machines"),
	METRIC("unready_copies", "unready_copies",
	       "1 if its copy in the pool here is unfinished, or has not started it"),
	METRIC("healing_waits", "healing_waits", "1 if its lost node can't be rebuilt now"),
	METRIC("snapshots_at_risk", "snapshots_at_risk",
	       "Snapshots that lack a copy or a part, or whose copies differ"),
	METRIC("schedule_failed", "schedule_failed", "1 if its scheduled snapshot has failed"),
	METRIC("copy_unused", "copy_unused", "1 if no primary uses its copy in this pool"),
	METRIC("has_primary", "has_primary", "1 if this or another machine is its primary"),
	METRIC("held_requests", "held", "Requests that wait for a quorum, an extent or a resume"),
	METRIC("quiesce_left_seconds", "quiesce_ms", "Time until its quiesce ends; 0 without one",
	       .divisor = 1e3),
	METRIC("unverified_bytes", "unverified", "Data that is not compared yet, as after a crash"),
	METRIC("mismatched_bytes", "mismatched",
	       "Data in which a scrub has found the copies to differ"),
	METRIC("suspect_bytes", "suspect",
	       "Extents that keep all holders, because a copy is unreadable or differs"),
	METRIC("writes_lost", "writes_lost", "1 if flushes fail, because a cache was lost"),
	METRIC("rollback_unfinished", "rollback_unfinished", "1 from start to end of a rollback"),
	METRIC("unreadable_bytes", "unreadable", "Regions with sectors that no copy can read"),
	METRIC("unwritable_bytes", "failed_writes", "Sectors in which the disks fail writes"),
	METRIC("lost_bytes", "lost", "Sectors that fail reads until they are written"),
	METRIC("lost_extent_bytes", "lost_extents", "Extents of which no copy is left"),
	METRIC("unavailable_bytes", "unavailable", "Extents that no node serves now"),
	METRIC("last_scrub_timestamp_seconds", "last_scrub_time",
	       "When the last scrub ended; 0 if there was none"),
	METRIC("repaired_reads_total", "repaired", "Reads that were repaired from another copy"),
	METRIC("checksums", "checksums", "1 if checksums are on"),
	METRIC("checksums_size_bytes", "checksums_total", "Data that should have checksums"),
	METRIC("checksums_done_bytes", "checksums_done", "The part of that which has them"),
	METRIC("checksums_renewed_bytes_total", "checksums_renewed",
	       "Data that got new checksums, because a crash may have interrupted its writes"),
	METRIC("policy_faults_total", "policy_faults", "Wrong answers of its policy"),
	{ 0 },
};

static const struct metric node_metrics[] = {
	METRIC("state", "state", "1 for the state that it is in", .states = dst_node_state__name),
	METRIC("witness", "witness", "1 if it votes, but stores no data"),
	METRIC("encryption", "encryption", "1 for the way in which the link to it is protected",
	       .states = link_state_name),
	METRIC("size_bytes", "size", "Its data area"),
	METRIC("used_bytes", "used", "Its slots that hold extents"),
	METRIC("leaving", "leaving", "1 if DST removes it when other nodes have its data"),
	METRIC("full", "full", "1 if no space is left on its disk"),
	METRIC("last_holder", "last_holder",
	       "1 if it is not in sync, but has some last current copies"),
	METRIC("abandoned", "abandoned", "1 if 'volume recover' has abandoned it"),
	METRIC("heals", "heals", "1 if it is lost, and the policy rebuilds its data elsewhere"),
	METRIC("heal_left_seconds", "heal_left_ms", "Time until that begins", .divisor = 1e3),
	METRIC("missing_bytes", "dirty", "Data that a resync has to copy to it"),
	METRIC("in_flight_requests", "in_flight", "Requests that are under way"),
	METRIC("read_latency_seconds", "latency_ns", "Moving average; 0 unless it is in a mirror",
	       .divisor = 1e9),
	METRIC("write_latency_seconds", "write_latency_ns",
	       "Moving average for its writes, or for its flushes if that is more", .divisor = 1e9),
	METRIC("resync_postponed", "resync_postponed",
	       "1 if it is whole, and its resync must wait"),
	METRIC("slow", "slow", "1 if its writes take far longer than those of the others"),
	METRIC("packet_loss_ratio", "packet_loss", "Share of its packets that were lost lately",
	       .divisor = 100),
	METRIC("wants_replacement", "wants_replacement", "1 if the policy expects its disk to die"),
	METRIC("asynchronous", "asynchronous", "1 if the policy makes it an asynchronous copy"),
	METRIC("lag_bytes", "lag", "Writes that it has not stored yet, in write-behind mode"),
	METRIC("lag_seconds", "lag_ms", "Age of the oldest write in its backlog", .divisor = 1e3),
	METRIC("reads_total", "reads", "Reads that it has completed"),
	METRIC("hedged_reads_total", "hedged",
	       "Reads that were late on it, and were also sent to another node"),
	METRIC("writes_total", "writes", "Writes and flushes that it has completed"),
	METRIC("wrong_bytes", "wrong", "Data that the last scrub has found to be wrong on it"),
	METRIC("checksum_repaired_bytes_total", "checksum_repaired",
	       "Data that has failed its checksums on it, and was repaired"),
	METRIC("checksums_lack_bytes", "checksums_lack", "What its disk lacks for the checksums"),
	METRIC("outages_total", "outages", "How often it was lost while in service or flapping"),
	METRIC("errors_total", "errors", "Requests that have failed"),
	METRIC("digest_errors_total", "digest_errors",
	       "How often a wrong data digest has broken a connection to it"),
	{ 0 },
};

static const struct metric export_metrics[] = {
	METRIC("suspended", "suspended", "1 if it is suspended"),
	METRIC("failed", "failed", "1 if dst-serve can't open its disk, or can't listen"),
	METRIC("errors_total", "errors", "Commands that have failed at dst-serve"),
	METRIC("lost_caches_total", "lost_caches", "How often a flush has failed at dst-serve"),
	METRIC("size_bytes", "size", "Its size"),
	METRIC("silence_seconds", "silence_ms",
	       "For how long it has heard no writer; 0 if it is released", .divisor = 1000),
	METRIC("released", "released", "1 if its last writer has stopped cleanly"),
	METRIC("sessions", "nr_sessions", "Volumes that use it"),
	METRIC("denied_connections_total", "denied",
	       "Connections that lacked the key, TLS or the right"),
	METRIC("rejected_connections_total", "rejected",
	       "Connections that were refused, or broke the protocol"),
	METRIC("answers", "answers", "1 if a read of its disk has ended within 2 seconds"),
	METRIC("copy_state", "copy", "1 for the state of its copy. May be old without a primary",
	       .states = copy_state_name),
	METRIC("last_copy", "last_copy", "1 if it has the last copy in sync of its volume"),
	METRIC("primary_connected", "primary_connected", "1 if a primary uses it"),
	{ 0 },
};

static const struct metric pool_metrics[] = {
	METRIC("down", "health", "1 if it is full, has failed, is not active or can't be read",
	       .is = "down"),
	METRIC("filling", "filling", "1 if its data, its metadata or a counter may run out soon"),
	METRIC("disk_leaving", "disk_leaving", "1 while a disk is being taken out"),
	METRIC("can_fill", "can_fill", "1 if its copies and snapshots could outgrow it"),
	METRIC("size_bytes", "size", "Its space for data"),
	METRIC("used_bytes", "used", "The part of that which is filled"),
	METRIC("metadata_size_bytes", "metadata_size", "Its space for metadata"),
	METRIC("metadata_used_bytes", "metadata_used", "The part of that which is filled"),
	METRIC("promised_bytes", "promised", "The sizes of its copies"),
	METRIC("reserved_bytes", "reserved", "What it keeps for its snapshots"),
	METRIC("room_bytes", "free", "What it can still promise"),
	METRIC("unready_copies", "unready_copies",
	       "Unfinished or unusable copies of volumes that do not run here"),
	{ 0 },
};

static const struct metric async_metrics[] = {
	METRIC("auto_snapshot_age_seconds", "age",
	       "Age of the whole snapshot of its asynchronous copy in the pool here"),
	METRIC("auto_snapshot_overdue", "overdue", "1 if that is missing, or was not renewed"),
	{ 0 },
};

static void print_label(FILE *out, const char *before, const char *name, const char *value)
{
	fprintf(out, "%s%s=\"", before, name);
	for (; *value; value++) {
		if (strchr("\\\"\n", *value))
			fputc('\\', out);
		fputc(*value == '\n' ? 'n' : *value, out);
	}
	fputc('"', out);
}

/* Prints the name and the labels that identify the object, without the closing brace. */
static void print_series(FILE *out, const char *kind, const char *name, const json_t *object)
{
	fprintf(out, "dst_%s_%s", kind, name);
	if (strcmp(kind, "node")) {
		print_label(out, "{", kind, json_text(object, "name"));
		return;
	}
	print_label(out, "{", "volume", json_text(object, "volume"));
	fprintf(out, ",node=\"%ju\"", (uintmax_t)json_number(object, "index"));
	print_label(out, ",", "address", json_text(object, "where"));
}

static void print_metric(FILE *out, const char *kind, const struct metric *metric,
			 const json_t *object)
{
	uint64_t value = json_number(object, metric->key) + json_flag(object, metric->key);
	uint32_t i;

	if (metric->states) {
		for (i = 0; strcmp(metric->states(i), "unknown"); i++) {
			print_series(out, kind, metric->name, object);
			print_label(out, ",", "state", metric->states(i));
			fprintf(out, "} %d\n", json_is(object, metric->key, metric->states(i)));
		}
		return;
	}
	print_series(out, kind, metric->name, object);
	if (metric->is)
		value = json_is(object, metric->key, metric->is);
	if (metric->divisor)
		fprintf(out, "} %g\n", (double)value / metric->divisor);
	else
		fprintf(out, "} %ju\n", (uintmax_t)value);
}

static void print_head(FILE *out, const char *kind, const char *name, const char *help)
{
	const char *suffix = strrchr(name, '_');

	fprintf(out, "# HELP dst_%s_%s %s.\n# TYPE dst_%s_%s %s\n", kind, name, help, kind, name,
		suffix && !strcmp(suffix, "_total") ? "counter" : "gauge");
}

static void print_families(FILE *out, const char *kind, const struct metric *metric,
			   const json_t *objects)
{
	const json_t *object;
	size_t i;

	for (; metric->name && json_array_size(objects); metric++) {
		print_head(out, kind, metric->name, metric->help);
		for (i = 0; (object = json_array_get(objects, i)); i++)
			if (json_object_get(object, metric->key))
				print_metric(out, kind, metric, object);
	}
}

static void print_volume_info(FILE *out, const json_t *volumes)
{
	const json_t *volume;
	char path[PATH_MAX];
	size_t i;

	print_head(out, "volume", "info", "Always 1. The label device is that of node_disk_*");
	for (i = 0; (volume = json_array_get(volumes, i)); i++) {
		print_series(out, "volume", "info", volume);
		print_label(out, ",", "uuid", json_text(volume, "uuid"));
		print_label(out, ",", "policy", kind_of(volume));
		print_label(out, ",", "device",
			    realpath(json_text(volume, "device"), path) ? basename(path) : "");
		fputs("} 1\n", out);
	}
}

/* Two dst-serve processes may use the same export name. Prometheus refuses duplicate series. */
static void drop_repeated_names(json_t *exports)
{
	size_t i = json_array_size(exports);
	const json_t *export;

	while (i--) {
		export = json_array_get(exports, i);
		if (json_find(exports, "name", json_text(export, "name")) != export)
			json_array_remove(exports, i);
	}
}

static void print_export_info(FILE *out, const json_t *exports)
{
	const json_t *export;
	size_t i;

	if (json_array_size(exports))
		print_head(out, "export", "volume_info", "Always 1, if it is a node of a volume");
	for (i = 0; (export = json_array_get(exports, i)); i++) {
		if (!*json_text(export, "volume"))
			continue;
		print_series(out, "export", "volume_info", export);
		print_label(out, ",", "volume", json_text(export, "volume"));
		print_label(out, ",", "uuid", json_text(export, "volume_uuid"));
		print_label(out, ",", "primary", json_text(export, "primary"));
		fputs("} 1\n", out);
	}
}

/* After an error, prints no metrics of objects, so that no old value counts as current. */
static int print_metrics(const struct context *ctx, FILE *out)
{
	json_t *volumes = full_status(ctx, NULL), *nodes = json_array();
	json_t *pools = volumes ? pool_statuses(ctx, volumes, NULL) : NULL, *async = json_array();
	json_t *exports = volumes ? status_exports(ctx, NULL) : NULL;
	int status = 0;
	size_t i;

	if (!exports)
		status = refused(ctx);
	print_head(out, "metrics", "success", "1 if dstctl could read the state of DST");
	fprintf(out, "dst_metrics_success %d\n", !status);
	print_head(out, "metrics", "timestamp_seconds", "When these metrics were read");
	fprintf(out, "dst_metrics_timestamp_seconds %jd\n", (intmax_t)time(NULL));
	print_head(out, "version", "info", "Always 1. The label module is empty if none runs");
	print_label(out, "dst_version_info{", "dstctl", dst_version());
	print_label(out, ",", "module", dst_module_version(ctx->dst));
	fputs("} 1\n", out);
	print_head(out, "module", "missing", "1 if this kernel, or a new one, can't load it");
	fprintf(out, "dst_module_missing %d\n", !!json_find(volumes, "name", MODULE_ENTRY));
	for (i = 0; i < json_array_size(volumes); i++)
		json_array_extend(nodes, json_object_get(json_array_get(volumes, i), "nodes"));
	for (i = 0; i < json_array_size(pools); i++)
		json_array_extend(async, json_object_get(json_array_get(pools, i), "async_copies"));
	if (!status) {
		print_volume_info(out, volumes);
		print_families(out, "volume", volume_metrics, volumes);
		print_families(out, "node", node_metrics, nodes);
		drop_repeated_names(exports);
		print_export_info(out, exports);
		print_families(out, "export", export_metrics, exports);
		print_families(out, "pool", pool_metrics, pools);
		drop_repeated_names(async);
		print_families(out, "volume", async_metrics, async);
	}
	json_decref(volumes);
	json_decref(pools);
	json_decref(async);
	json_decref(nodes);
	json_decref(exports);
	return status;
}

/* The node exporter may read at any time, so the file is replaced atomically. */
static int write_metrics(const struct context *ctx, const char *path)
{
	char new[PATH_MAX + 8];
	int status = 0, fd;
	struct stat st;
	bool written;
	FILE *out;

	if (!lstat(path, &st) && !S_ISREG(st.st_mode))
		return refuse("%s is not a regular file", path);
	snprintf(new, sizeof(new), "%s.XXXXXX", path);
	fd = mkostemp(new, O_CLOEXEC);
	out = fd < 0 ? NULL : fdopen(fd, "w");
	if (out)
		status = print_metrics(ctx, out);
	written = out && !fchmod(fd, 0644) && !fflush(out) && !ferror(out) && !rename(new, path);
	if (!written)
		status = refuse("can't write %s: %s", path, strerror(errno));
	if (!written && fd >= 0)
		unlink(new);
	if (out)
		fclose(out);
	else if (fd >= 0)
		close(fd);
	return status;
}

int show_metrics(struct context *ctx)
{
	const char *path = option(ctx, "output");

	if (ctx->json)
		return usage_error(ctx, "metrics are not JSON. Use 'dstctl status --json'");
	return path ? write_metrics(ctx, path) : print_metrics(ctx, stdout);
}
