// SPDX-License-Identifier: GPL-2.0
/* sim: the state and the device of any volume. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "sim.h"

static int see_volume(const struct dst_volume_info *info, void *arg)
{
	struct status *status = arg;

	/* A primary that steps down calls all its nodes outdated. */
	status->there = info->state != DST_VOLUME_STATE_STANDBY &&
			(!info->attached || info->has_primary);
	status->info = *info;
	snprintf(status->policy, sizeof(status->policy), "%s", info->policy ?: "");
	status->pass_needs_sync = info->move_reason && strstr(info->move_reason, "sync=1");
	return 0;
}

static int see_node(const struct dst_node_info *info, void *arg)
{
	unsigned int disk = *info->where ? (unsigned int)disk_named(info) : NO_DISK;
	struct status *status = arg;

	if (status->nr_nodes == DISKS)
		return 0;
	status->disks[status->nr_nodes] = disk;
	status->numbers[status->nr_nodes] = info->index;
	status->votes[status->nr_nodes] = info->votes;
	status->rejections[status->nr_nodes] = info->rejection;
	status->states[status->nr_nodes++] = info->state;
	if (disk >= DISKS)
		return 0;
	status->located |= BIT(disk);
	if (info->in_sync && !info->witness)
		status->recorded |= BIT(disk);
	/* No resync runs while a node is recorded as in sync. Its worker is only late to say so. */
	if (info->state == DST_NODE_STATE_OUTDATED || info->state == DST_NODE_STATE_WRITE_BEHIND ||
	    (info->state == DST_NODE_STATE_SYNCING && !info->in_sync))
		status->outdated |= BIT(disk);
	if (info->state == DST_NODE_STATE_WRITE_BEHIND)
		status->write_behind |= BIT(disk);
	if (info->asynchronous)
		status->asynchronous |= BIT(disk);
	status->lag_ms[disk] = info->lag_ms;
	status->repaired[disk] = info->checksum_repaired;
	if (info->lag)
		status->lagging |= BIT(disk);
	if (info->state == DST_NODE_STATE_IN_SYNC ||
	    (info->state == DST_NODE_STATE_WRITE_BEHIND && info->asynchronous))
		status->complete |= BIT(disk);
	if (info->slow)
		status->slow |= BIT(disk);
	if (info->leaving)
		status->leaving |= BIT(disk);
	if (info->last_holder)
		status->last_holders |= BIT(disk);
	if (info->needed)
		status->needed |= BIT(disk);
	if (info->state == DST_NODE_STATE_IN_SYNC)
		status->in_sync |= BIT(disk);
	if (info->state == DST_NODE_STATE_IN_SYNC && !*info->reason)
		status->steady |= BIT(disk);
	return 0;
}

struct status status_of(struct dst_handle *dst, const char *name)
{
	struct status status = { 0 };

	dst_volume__for_each(dst, name, see_volume, &status);
	if (status.there)
		dst_node__for_each(dst, name, see_node, &status);
	return status;
}

unsigned int number_of(struct dst_handle *dst, unsigned int node)
{
	struct status status = { 0 };

	dst_node__for_each(dst, VOLUME, see_node, &status);
	return node < status.nr_nodes ? status.numbers[node] : -1U;
}

bool is_fenced(const struct status *status)
{
	return status->there && status->info.state == DST_VOLUME_STATE_FENCED;
}

const char *volume_device(const struct status *status)
{
	static char path[32];

	snprintf(path, sizeof(path), "/tmp/%u:%u", status->info.major, status->info.minor);
	if (mknod(path, S_IFBLK | 0600, makedev(status->info.major, status->info.minor)) &&
	    errno != EEXIST)
		fail("%s: %s", path, strerror(errno));
	return path;
}

u64 volume_device_size(const struct status *status)
{
	u64 sectors = 0;
	char path[64];
	FILE *file;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/size", status->info.major,
		 status->info.minor);
	file = fopen(path, "re");
	if (file && fscanf(file, "%llu", &sectors) != 1)
		fail("%s has no number", path);
	if (file)
		fclose(file);
	return sectors << SECTOR_SHIFT;
}

int stop_by_force(struct dst_handle *dst, const char *name)
{
	DST_OPTS(dst_volume_stop_opts, opts, .force = true);
	int err = dst_volume__stop(dst, name, &opts);

	return err == -ENOENT ? 0 : err;
}
