// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume ...; create and assemble are in volume_create.c, wait and scrub in volume_wait.c,
 * resize and rebalance in moves.c.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/pooled.h"
#include "cmd/volume/forward_export.h"
#include "disk/disk.h"

#define UDEV_READ_MS	3000
#define NOTICE_MS	1500	/* a primary asks its nodes for standbys once a second */

static int list_row(const struct dst_volume_info *info, void *arg)
{
	char size[32];

	table_cell(arg, "%s", info->name);
	table_cell(arg, "%s", dst_volume_state__name(info->state));
	table_cell(arg, "%s", size_text(info->size, size));
	table_cell(arg, "%s", info->raw ? "raw" : info->policy);
	if (info->state == DST_VOLUME_STATE_STANDBY)
		table_cell(arg, "%u", info->nr_nodes);
	else
		table_cell(arg, "%u/%u", info->in_sync_nodes, info->nr_nodes);
	table_cell(arg, "%u", info->open);
	table_cell(arg, "%s", !info->has_primary ? "-" : *info->primary ? info->primary : "?");
	return 0;
}

static int list_json(const struct dst_volume_info *info, void *arg)
{
	return json_array_append_new(arg, volume_json(info)) ? -ENOMEM : 0;
}

int volume_list(struct context *ctx)
{
	json_t *array = ctx->json ? json_array() : NULL;
	struct table *table =
		ctx->json ? NULL :
			    table_new("NAME", "STATE", "SIZE", "POLICY", "NODES", "OPEN",
				      "PRIMARY", NULL);
	int err = dst_volume__for_each(ctx->dst, NULL, ctx->json ? list_json : list_row,
				       ctx->json ? (void *)array : (void *)table);

	return print_list(ctx, err, array, table);
}

/* Prints what a volume with superblocks has: votes, dirty regions, and so on. */
static void show_members(const struct dst_volume_info *info)
{
	char size[32], buf[MESSAGE_SIZE];
	json_t *json;

	if (!info->metadata || info->state == DST_VOLUME_STATE_STANDBY)
		return;
	print_field("votes", "%u of %u", info->votes, info->nr_votes);
	print_field("generation", "%ju", (uintmax_t)info->generation);
	if (info->no_wait)
		print_field("without a node", "requests fail at once");
	else if (info->least_copies < 2)
		print_field("without a node", "requests wait until it is back");
	else
		print_field("without a node", "requests wait up to %u.%01u s",
			    info->grace_ms / 1000, info->grace_ms / 100 % 10);
	if (info->region_size) {
		print_field("region size", "%s", size_text(info->region_size, size));
		print_field("dirty", "%s", size_text(info->dirty, size));
		if (!info->data_shards)
			print_field("dirty limit", "%s", size_text(info->dirty_limit, size));
	}
	if (info->repaired)
		print_field("reads repaired", "%ju", (uintmax_t)info->repaired);
	if (info->copies < 2 && !info->checksums)
		return;
	print_field("not compared", "%s", size_text(info->unverified, size));
	if (info->scrub_done < info->scrub_total)
		print_field("scrub", "%u %%, %s differed so far",
			    percent(info->scrub_done, info->scrub_total),
			    size_text(info->scrub_errors, size));
	json = volume_json(info);
	print_field("last scrub", "%s", last_scrub_text(json, buf));
	json_decref(json);
}

static void show_extents(const struct dst_volume_info *info)
{
	char size[32];

	if (!info->metadata || info->state == DST_VOLUME_STATE_STANDBY)
		return;
	if (!info->data_shards)
		print_field("least copies", "%u in sync", info->least_copies);
	else if (info->least_copies)
		print_field("least shards", "%u in sync",
			    info->least_copies + info->data_shards - 1);
	else
		print_field("least shards", "fewer than %u in sync", info->data_shards);
	if (info->unavailable)
		print_field("unavailable", "%s", size_text(info->unavailable, size));
	if (info->lost_extents)
		print_field("lost extents", "%s", size_text(info->lost_extents, size));
	print_field("written", "%s%s", size_text(info->written, size),
		    info->zeroing ? "; the rest is being zeroed" : "");
	print_field("max size", "%s", size_text(info->max_size, size));
	print_field("extent size", "%s%s", size_text(info->extent_size, size),
		    info->data_shards ? " in each shard" : "");
	print_field("data offset", "%s", size_text(info->data_offset, size));
	if (info->columns > 1)
		print_field("stripes", "%u columns, chunks of %s", info->columns,
			    size_text(info->chunk, size));
	print_field("room to heal", "%s", info->room_to_heal ? "yes" : "no");
	if (info->moving)
		print_field("moves", "%u %% of %s", percent(info->move_done, info->move_total),
			    size_text(info->move_total, size));
	if (info->resync_limit)
		print_field("resync limit", "%s/s", size_text(info->resync_limit, size));
	if (info->resync_paused || info->resync_deferred)
		print_field("resync", "%s",
			    info->resync_paused ? "paused" : "waits for the policy");
	if (*info->move_reason)
		print_field("not moved", "%s", info->move_reason);
}

static void show_role(const struct dst_volume_info *info)
{
	char buf[MESSAGE_SIZE];
	json_t *json;

	if (!info->failover_ms)
		return;
	json = volume_json(info);
	print_field("failover", "after %u s%s", info->failover_ms / 1000,
		    info->prefer ? ", to this machine first" : "");
	print_field("role", "%s", role_text(json, buf));
	if (info->guest)
		print_field("use", "%s", writers_text(json, buf));
	json_object_set_new(json, "services", services_of(info->name));
	if (*services_text(json, buf))
		print_field("services", "%s", buf);
	json_decref(json);
}

static int show_text(const struct dst_volume_info *info)
{
	char size[32], uuid[37], buf[MESSAGE_SIZE];
	uint32_t i;

	print_field("volume", "%s", info->name);
	if (info->major)
		print_field("device", "/dev/dst/%s (%u:%u)", info->name, info->major, info->minor);
	print_field("uuid", "%s", uuid_text(info->uuid, uuid));
	print_field("state", "%s%s%s", dst_volume_state__name(info->state),
		    *info->reason ? ": " : "", info->reason);
	print_field("size", "%s (%ju bytes)", size_text(info->size, size), (uintmax_t)info->size);
	print_field("block size", "%u", info->block_size);
	if (*info->format)
		print_field("format", "%s", info->format);
	print_field("policy", "%s%s", info->raw ? "none: it is raw" : info->policy,
		    info->policy_missing ? " (missing)" : "");
	for (i = 0; i < info->nr_params; i++)
		print_field("parameter", "%s=%ju", info->params[i]->name,
			    (uintmax_t)info->params[i]->value);
	if (info->data_shards)
		print_field("shards", "%u of data, %u of parity", info->data_shards,
			    info->copies - info->data_shards);
	else
		print_field("copies", "%u", info->copies);
	if (info->writes_lost)
		print_field("writes", "may be lost, so all flushes fail: see dstctl status");
	if (info->policy_faults)
		print_field("policy faults", "%ju", (uintmax_t)info->policy_faults);
	print_field("mode", "%s%s",
		    info->read_only ? "read-only" : "read-write",
		    info->role == DST_ROLE_SHARED ? ", export shared" :
		    info->shared && !info->guest ? ", shared" : "");
	print_field("open", "%u", info->open);
	if (info->held)
		print_field("held", "%u requests wait", info->held);
	if (info->io_timeout_ms)
		print_field("I/O timeout", "%u s", info->io_timeout_ms / 1000);
	print_field("scan contents", "%s", info->scan_contents ? "on" : "off");
	print_field("checksums", "%s", checksums_text(kept(volume_json(info)), buf));
	if (info->data_digest)
		print_field("data digest", "CRC-32C, for remote nodes");
	if (info->state != DST_VOLUME_STATE_STANDBY)
		print_field("nodes", "%u of %u in sync", info->in_sync_nodes, info->nr_nodes);
	show_extents(info);
	show_role(info);
	show_members(info);
	return 0;
}

static int show(const struct dst_volume_info *info, void *arg)
{
	const struct context *ctx = arg;
	struct table *table;
	int err;

	show_text(info);
	table = node_table();
	err = dst_node__for_each(ctx->dst, info->name, node_row, table);
	table_print(table);
	return err;
}

/* The JSON has the health, too. Unlike "status", this never waits for the pool's disks. */
int volume_show(struct context *ctx)
{
	json_t *volumes = ctx->json ? kept(running_status(ctx, ctx->args[0])) : NULL;

	if (volumes)
		return print_json(json_incref(json_array_get(volumes, 0)));
	if (!ctx->json && !dst_volume__for_each(ctx->dst, ctx->args[0], show, ctx))
		return 0;
	return dst_handle__errno(ctx->dst) == ENOENT ? show_elsewhere(ctx) : refused(ctx);
}

static int note_standby(const struct dst_volume_info *info, void *stands_by)
{
	*(bool *)stands_by = info->state == DST_VOLUME_STATE_STANDBY && info->has_primary &&
			     !info->client;
	return 0;
}

int volume_stop(struct context *ctx)
{
	DST_OPTS(dst_volume_stop_opts, opts, .force = option(ctx, "force"));
	bool stands_by = false, acquired = is_acquired(ctx, ctx->args[0]);
	int64_t end = 0;
	char path[64];
	int err;

	if (!opts.force)
		refresh_current_disks(ctx, ctx->args[0]);
	dst_volume__for_each(ctx->dst, ctx->args[0], note_standby, &stands_by);
	err = dst_volume__stop(ctx->dst, ctx->args[0], &opts);
	/* udev opens the device for a moment after each write to it, but not exclusively. */
	snprintf(path, sizeof(path), LINK_FOLDER "%s", ctx->args[0]);
	if (err == -EBUSY && udev_runs() && !disk_is_busy(path))
		end = now_ms() + UDEV_READ_MS;
	while (err == -EBUSY && now_ms() < end) {
		usleep(50 * 1000);
		err = dst_volume__stop(ctx->dst, ctx->args[0], &opts);
	}
	if (err == -EBUSY && !opts.force)
		return refuse_with(EBUSY, "%s. End that use first. %s", error_text(ctx),
				   "--force stops it anyway, and its requests fail");
	if (err)
		return refused(ctx);
	if (update_links() || (acquired && remove_forward_export(ctx)))
		return EXIT_REFUSED;
	/* Give the primary time to notice that this standby is gone, before a script asks it. */
	if (stands_by)
		usleep(NOTICE_MS * 1000);
	return ctx->json ? print_json(json_pack("{s:s}", "stopped", ctx->args[0])) : 0;
}

static int copy_json(const struct dst_volume_info *info, void *json)
{
	*(json_t **)json = kept(volume_json(info));
	return 0;
}

int volume_upgrade(struct context *ctx)
{
	DST_OPTS(dst_volume_upgrade_opts, opts, .dry_run = option(ctx, "dry-run"));
	const char *name = ctx->args[0], *format;
	json_t *before = NULL;
	bool changes;

	if (dst_volume__for_each(ctx->dst, name, copy_json, &before) ||
	    dst_volume__upgrade(ctx->dst, name, &opts))
		return refused(ctx);
	changes = json_flag(before, "upgradable");
	format = json_text(before, "newest_format");
	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:b, s:b}", "volume", name, "format",
					    format, "upgraded", changes, "dry_run", opts.dry_run));
	if (changes)
		printf("%s %s format %s, and need%s DST %s or later\n", name,
		       opts.dry_run ? "would have" : "now has", format, opts.dry_run ? "" : "s",
		       format);
	else
		printf("%s has format %s, the newest one of this DST\n", name, format);
	return 0;
}

int volume_links(struct context *ctx)
{
	int status = update_links();

	return !status && ctx->json ? print_json(json_pack("{s:s}", "updated", LINK_FOLDER)) :
				      status;
}
