// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a new raw volume off the node of another volume, which would not notice its writes.
 */
#include <errno.h>

#include "cmd/pooled.h"
#include "disk/disk.h"

#define WAKE_MS	15000	/* for a disk that sleeps */

/*
 * Only a session can read an export. So this looks at the raw volume that has just been created,
 * and stops it again if it shows a superblock. Returns an exit status.
 */
int check_raw_is_no_node(const struct context *ctx, const char *name)
{
	DST_OPTS(dst_volume_stop_opts, opts, .force = true);
	const json_t *volume = json_array_get(kept(running_status(ctx, name)), 0);
	const struct disk_start *start;
	struct probe probe = { 0 };
	int status = 0;

	if (option(ctx, "read-only") || option(ctx, "overwrite"))
		return 0;
	disk_start_read(&probe, volume_device(volume));
	probe.end_ms += WAKE_MS;
	start = disk_start_wait(&probe);
	if (start && (start->is_node || start->is_newer)) {
		dst_volume__stop(ctx->dst, name, &opts);
		status = refuse_with(EEXIST,
				     "%s is a node of volume %s, which 'dstctl volume assemble' starts. Add --read-only to read its disk. With --overwrite, writes DESTROY that copy",
				     ctx->args[1], start->super.name);
	}
	child_free(&probe.child);
	return status;
}
