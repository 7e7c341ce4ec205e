// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out what the stale copies of a volume really have, before a rescue falls back on them.
 *
 * The map says which pieces are written on the current copies. A stale copy may never have got
 * them: a new disk, or one that has missed a first write. Its slot then has whatever the disk had.
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "volume/volume.h"

/* Returns the pieces of an extent that a new disk has got. After a restart, it knows less. */
static u32 find_copied(const struct dstb_volume *vol, const struct dstb_node *node, u32 extent)
{
	u32 pieces = 0, left;

	if (extent + 1 < READ_ONCE(node->sync.blank))
		return ~0U;
	if (!node->ready || node->data_state != DSTB_DATA_SYNCING)
		return 0;
	for (left = dstb_all_pieces(&vol->set.map.geo); left; left &= left - 1)
		if (!test_bit(dstb_piece_region(&vol->wi, extent, __ffs(left)), node->sync.lacks))
			pieces |= BIT(__ffs(left));
	return pieces;
}

static u32 find_pieces(const struct dstb_remains *remains, u32 i, u32 extent)
{
	const struct dstb_survey *survey = container_of(remains, struct dstb_survey, remains);

	if (remains->blank[i])
		return find_copied(survey->vol, survey->vol->set.nodes[i], extent);
	return survey->written[i] ? survey->written[i][extent] : ~0U;
}

/* Fills in what the superblock @super says about the nodes of @vol. Any context. */
void dstb_survey_begin(struct dstb_survey *survey, struct dstb_volume *vol,
		       const struct dstb_super *super)
{
	u32 i;

	survey->vol = vol;
	survey->remains.pieces = find_pieces;
	for (i = 0; i < vol->set.nr_data; i++) {
		survey->remains.outdated[i] = READ_ONCE(super->nodes[i].outdated);
		survey->remains.blank[i] = READ_ONCE(vol->set.nodes[i]->sync.blank);
	}
}

/* Returns the written pieces of each slot of a node by the map @own, in which it is node @index. */
static u32 *list_written(const struct dstb_node *node, const struct dstb_map *own, u32 index)
{
	const struct dstb_map *map = &node->set->map;
	u32 *written = kvcalloc(map->geo.nr_extents, sizeof(*written), GFP_KERNEL);
	struct dstb_extent entry;
	u32 nr = min(map->geo.nr_extents, own->geo.nr_extents), extent;

	for (extent = 0; written && extent < nr; extent++) {
		dstb_map_get(own, extent, &entry);
		if (dstb_extent_find(&entry, index) < entry.nr)
			written[extent] = entry.written;
	}
	return written;
}

/* Returns NULL if the node has no older map than the volume, or that can't be read. */
static u32 *read_written(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_KERNEL);
	struct dstb_map *own __free(kvfree) = kvzalloc(sizeof(*own), GFP_KERNEL);
	enum dstb_disk_state state;
	u32 *written = NULL;
	const char *why;

	if (!theirs || !own || dstb_super_read(node, theirs, &state, &why) ||
	    state != DSTB_DISK_VALID ||
	    theirs->map_crc == READ_ONCE(dstb_members_of(node->set)->super->map_crc))
		return NULL;
	own->geo = theirs->geo;
	own->entries = dstb_map_alloc(&own->geo);
	if (own->entries && !dstb_map_read(node, theirs, theirs->map_side, own, &why))
		written = list_written(node, own, theirs->index);
	vfree(own->entries);
	return written;
}

/**
 * dstb_survey_read() - read the maps that the stale nodes have kept
 * @survey:	after dstb_survey_begin(). dstb_survey_end() must follow
 *
 * Call this before a commit gives them the latest map.
 *
 * Context: process, sleeps. The table of nodes and the size of the volume do not change.
 */
void dstb_survey_read(struct dstb_survey *survey)
{
	struct dstb_node_set *set = &survey->vol->set;
	bool stale;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		scoped_guard(spinlock_irq, &set->lock)
			stale = set->core->members[i].link &&
				set->core->members[i].data == DSTB_DATA_OUTDATED;
		if (!stale || survey->remains.blank[i])
			continue;
		guard(mutex)(&set->nodes[i]->life->lock);
		survey->written[i] = read_written(set->nodes[i]);
	}
}

/* Frees what dstb_survey_read() has allocated. Process context. */
void dstb_survey_end(struct dstb_survey *survey)
{
	u32 i;

	for (i = 0; i < ARRAY_SIZE(survey->written); i++) {
		kvfree(survey->written[i]);
		survey->written[i] = NULL;
	}
}
