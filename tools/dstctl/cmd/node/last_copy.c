// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether an unused disk may be the last up-to-date copy of some data.
 *
 * A disk that has dropped out still calls itself in sync. So its own word counts only if this
 * machine knows nothing later: from the running volume, or from the other disks of that volume.
 */
#include <errno.h>
#include <stdlib.h>

#include "cmd/pooled.h"

/* Returns the status of the volume of a disk if this machine is its primary, or NULL. */
static const json_t *running_volume(const struct context *ctx, const struct dstb_super *super)
{
	const json_t *volume;
	char uuid[37];

	if (!module_is_loaded())
		return NULL;
	volume = json_find(kept(running_status(ctx, NULL)), "uuid", uuid_text(super->volume, uuid));
	return is_primary_status(volume) ? volume : NULL;
}

/* A node that is rejected may have writes of its own, after a split brain. */
static int check_with_volume(const json_t *volume, const char *path, const struct dstb_super *super)
{
	char uuid[37];
	const json_t *node = json_find(json_object_get(volume, "nodes"), "uuid",
				       uuid_text(super->node, uuid));

	if (!json_flag(node, "irreplaceable") && !json_flag(node, "last_holder") &&
	    !json_flag(node, "may_restore_lost") && !json_is(node, "state", "rejected"))
		return 0;
	return refuse_with(EEXIST,
			   "'%s' may have data that no other node of volume %s has. See 'dstctl status %s'. --accept-data-loss DESTROYS this copy",
			   path, json_text(volume, "name"), json_text(volume, "name"));
}

struct search {
	const struct dstb_super *own;
	struct scan scan;
};

static int add_exported(const struct dst_export_info *info, void *arg)
{
	struct search *search = arg;
	struct scan *scan = &search->scan;
	const struct disk_start *start;
	struct probe probe = { 0 };
	struct dstb_super *super;
	struct found *all;

	if (info->read_only || disk_is_opaque(info->device))
		return 0;
	disk_start_read(&probe, info->device);
	start = disk_start_wait(&probe);
	if (start && start->is_node && !memcmp(start->super.volume, search->own->volume, 16)) {
		all = reallocarray(scan->found, scan->nr + 1, sizeof(*all));
		super = malloc(sizeof(*super));
		if (!all || !super)
			exit(refuse("out of memory"));
		*super = start->super;
		scan->found = all;
		all[scan->nr++] = (struct found) { strdup(info->device), super };
	}
	child_free(&probe.child);
	return 0;
}

/* A disk with the same node uuid does not count: it may be a second path to the same disk. */
static bool is_other_node(const struct found *found, const struct dstb_super *own)
{
	return memcmp(found->super->node, own->node, sizeof(own->node));
}

/* Returns true if the record calls the disk in sync, and the disk is no older image of its node. */
static bool is_up_to_date(const struct dstb_label *label, const struct dstb_record *record, u32 i)
{
	return i < record->nr && dstb_record_in_sync(record, i) &&
	       dstb_record_relate(&label->record, record) == DSTB_ANCESTOR &&
	       !dstb_gen_before(label->record.gen, record->entries[i].gen);
}

/* Returns true if the disks of @scan have all current data of node @index of @latest. */
static bool others_cover(const struct scan *scan, const struct dstb_super *own,
			 const struct found *latest, u32 index)
{
	const struct dstb_record *record = &latest->super->label.record;
	bool others[DST_DISK_MAX_NODES] = { 0 }, covered;
	const struct found *found;
	struct dstb_map map;
	u32 i;

	/* Any copy may be the one that has the good version. */
	if (latest->super->nr_lost || latest->super->scrub.mismatched)
		return false;
	for (found = scan->found; found < scan->found + scan->nr; found++) {
		i = dstb_record_find(record, found->super->label.id);
		if (is_other_node(found, own) && is_up_to_date(&found->super->label, record, i))
			others[i] = true;
	}
	covered = disk_read_map(latest->path, latest->super, &map) >= 0 &&
		  dstb_map_covers(&map, others, record->nr, index);
	free(map.entries);
	return covered;
}

static int check_with_disks(const struct scan *scan, const struct found *disk)
{
	const struct dstb_super *own = disk->super;
	const struct found *latest = disk, *found;
	const struct dstb_record *record;
	u32 index;

	for (found = scan->found; found < scan->found + scan->nr; found++)
		if (is_other_node(found, own) &&
		    dstb_record_relate(&found->super->label.record, &latest->super->label.record) ==
		    DSTB_LEADS)
			latest = found;
	record = &latest->super->label.record;
	index = dstb_record_find(record, own->label.id);
	if (index == record->nr || !dstb_record_rank(record, index) ||
	    others_cover(scan, own, latest, index))
		return 0;
	return refuse_with(EEXIST,
			   "'%s' may be the last up-to-date copy of data of volume %s: no other disk here is known to have that data. --accept-data-loss DESTROYS this copy",
			   disk->path, own->name);
}

/* Refuses the unused disk that has @super if a volume may need it. Returns an exit status. */
int check_not_last_copy(const struct context *ctx, const char *path, struct dstb_super *super)
{
	const struct found disk = { (char *)path, super };
	struct search search = { .own = super };
	const json_t *volume;
	char uuid[37];
	int status;

	if (dstb_record_is_witness(&super->label.record, super->index))
		return 0;
	volume = running_volume(ctx, super);
	if (volume)
		return check_with_volume(volume, path, super);
	status = scan_all(uuid_text(super->volume, uuid), &search.scan);
	if (!status && module_is_loaded())
		dst_export__for_each(ctx->dst, NULL, add_exported, &search);
	status = status ?: check_with_disks(&search.scan, &disk);
	scan_free(&search.scan);
	return status;
}
