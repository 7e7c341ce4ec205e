// SPDX-License-Identifier: GPL-2.0
/*
 * What a disk, or an atomic snapshot of it, says about its own data.
 */
#include <stdlib.h>

#include "disk/disk.h"
#include "recovery/election.h"
#include "show/rollback.h"

static bool is_half_rolled_back(const struct dstb_super *super)
{
	return super->settings.of[DST_SET_ROLLBACK] & ROLLBACK_WRITES;
}

/* Returns "quiesced", "whole", "inconsistent" or "witness". */
const char *disk_state(const struct dstb_super *super)
{
	if (dstb_record_is_witness(&super->label.record, super->index))
		return "witness";
	if (!dstb_label_is_whole(&super->label) || is_half_rolled_back(super))
		return "inconsistent";
	return dstb_label_is_quiesced(&super->label) ? "quiesced" : "whole";
}

/* Returns a word that changes with each start without a quorum. */
const char *timeline_text(const struct dstb_super *super, char buf[static TIMELINE_SIZE])
{
	snprintf(buf, TIMELINE_SIZE, "%jx", (uintmax_t)super->label.record.forks[0].timeline);
	return buf;
}

/* Returns why the disk has no data from one point in time, or NULL. */
const char *disk_why_inconsistent(const struct dstb_super *super)
{
	if (dstb_record_is_witness(&super->label.record, super->index))
		return "it is a witness, and has no data";
	if (!dstb_label_is_whole(&super->label))
		return "its resync has not ended, so its data is not from one point in time";
	if (is_half_rolled_back(super))
		return "its rollback has not ended, so its data is not from one point in time";
	return NULL;
}

/* Returns why a volume can't start from this disk alone, or NULL. */
const char *disk_why_not_whole(const char *path, const struct dstb_super *super)
{
	const char *why = disk_why_inconsistent(super);
	struct dstb_map map;

	if (why)
		return why;
	if (dstb_has_parity(&super->geo))
		return "the volume has parity, so a disk has only shards of it";
	if (disk_read_map(path, super, &map) < 0)
		why = "its extent map can't be read";
	else if (map.used[super->index] < map.geo.nr_extents)
		why = "it has only a part of the volume";
	free(map.entries);
	return why;
}

/*
 * Returns the zone of the primary's own node. If it has none, the policy decides by distance, which
 * the superblock does not tell. The result is the lowest zone then.
 */
static u32 primary_zone(const struct dstb_super *super)
{
	const struct dstb_record *record = &super->label.record;
	u32 own = dstb_record_find(record, super->primary_node), lowest = ~0U, i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		if (i == own)
			return super->nodes[i].zone;
		if (super->nodes[i].zone < lowest)
			lowest = super->nodes[i].zone;
	}
	return lowest;
}

/*
 * Returns true if the policy "sites" wants the disk in write-behind mode. Unlike
 * DST_DISK_NODE_ASYNC, this also holds in a resync, and while the volume is stopped.
 */
bool disk_is_async(const struct dstb_super *super)
{
	u32 i;

	for (i = 0; i < super->nr_params; i++)
		if (!strcmp(super->params[i].name, "sync") && super->params[i].value)
			return false;
	return !strcmp(super->policy, "sites") &&
	       !dstb_record_is_witness(&super->label.record, super->index) &&
	       super->nodes[super->index].zone != primary_zone(super);
}
