// SPDX-License-Identifier: GPL-2.0
/*
 * A new volume on its nodes: they are opened, looked at, and given superblocks.
 */
#include <linux/netlink.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "lib/message.h"
#include "members/member.h"
#include "members/member_int.h"
#include "members/super.h"
#include "node/node.h"
#include "regions/bitmap.h"
#include "regions/write_intent.h"
#include "resync/resync.h"
#include "volume/assemble.h"
#include "volume/volume.h"

#define MAX_BLOCK	4096U	/* metadata is written in blocks of that size */

/* Refuses what carries anything (R4). */
static int check_unused(struct dstb_node *node, struct dstb_super *super,
			struct netlink_ext_ack *extack)
{
	enum dstb_disk_state state;
	const char *why = NULL;
	u64 sector;
	int err;

	err = dstb_super_read(node, super, &state, &why);
	if (!err && state == DSTB_DISK_VALID) {
		dstb_set_error_msg(extack,
				   "node %u belongs to volume '%s'. 'dstctl volume assemble' starts that volume. --overwrite destroys its data on this disk",
				   node->index, super->name);
		return -EEXIST;
	}
	if (!err)
		err = dstb_super_blank(node, &sector);
	if (err == -EEXIST)
		dstb_set_error_msg(extack,
				   "node %u is not blank (sector %llu). --overwrite destroys all data on it",
				   node->index, sector);
	else if (err)
		dstb_set_error_msg(extack, "node %u can't be read (error %d)", node->index, -err);
	return err;
}

static int look_at_media(struct dstb_volume *vol, bool overwrite, struct netlink_ext_ack *extack)
{
	struct dstb_super *super = kvzalloc(sizeof(*super), GFP_KERNEL);
	int err = super ? 0 : -ENOMEM;
	u32 i;

	for (i = 0; !err && i < vol->nr_nodes; i++) {
		struct dstb_node *node = vol->nodes[i];

		if (node->lim.logical_block_size > MAX_BLOCK) {
			dstb_set_error_msg(extack,
					   "node %u has blocks of %u bytes, the maximum is %u", i,
					   node->lim.logical_block_size, MAX_BLOCK);
			err = -EMEDIUMTYPE;
		} else if (!overwrite) {
			err = check_unused(node, super, extack);
		}
	}
	kvfree(super);
	return err;
}

/*
 * Their media are free. Whoever had one is fenced only now; and what somebody else did with it
 * since the look, is seen.
 */
static int own_media(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	bool looked = false;
	int err = 0;
	u32 i;

	for (i = 0; !err && i < vol->nr_nodes; i++) {
		if (!vol->nodes[i]->look)
			continue;
		looked = true;
		err = dstb_node_own(vol->nodes[i], extack);
	}
	return err || !looked ? err : look_at_media(vol, false, extack);
}

/**
 * dstb_assemble_check_links() - check that no node was lost before the recovery core could hear it
 * @vol:	the volume; its recovery core has just been started
 * @extack:	gets the sentence
 *
 * Context: process, may sleep.
 * Return: 0 or -EIO.
 */
int dstb_assemble_check_links(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	u32 i;

	for (i = 0; i < vol->nr_nodes; i++) {
		struct dstb_node *node = vol->nodes[i];

		if (vol->assembled && !node->super_seq)
			continue;
		dstb_admit_instance(node);
		if (READ_ONCE(node->up) && !dstb_admit_is_breaking(node))
			continue;
		dstb_set_error_msg(extack, "node %u failed: %s", i,
				   node->reason[0] ? node->reason : "its connection broke");
		return -EIO;
	}
	return 0;
}

static void start_core(struct dstb_volume *vol)
{
	struct dstb_record *record = &vol->core->record;
	u32 i;

	spin_lock_irq(&vol->member_lock);
	record->nr = vol->nr_nodes;
	record->copies = vol->map.layout.copies;
	for (i = vol->nr_data; i < vol->nr_nodes; i++)
		record->entries[i].flags = DST_DISK_NODE_WITNESS;
	dstb_core_create(vol->core, vol->instance);
	/* Without metadata there is nothing to commit. */
	for (i = 0; !vol->metadata && i < vol->nr_nodes; i++) {
		dstb_core_ready(vol->core, i);
		if (vol->nodes[i]->state == DST_NODE_STATE_CONNECTING)
			dstb_node_set_state(vol->nodes[i], DST_NODE_STATE_IN_SYNC, "");
	}
	dstb_member_publish(vol);
	spin_unlock_irq(&vol->member_lock);
}

/**
 * dstb_assemble_new_nodes() - open the nodes of a new volume
 * @vol:	the volume; gets its mapping
 * @cfg:	where they are
 * @extack:	gets the sentence
 *
 * Context: process; sleeps, seconds for each node at most.
 * Return: 0 and they are up, or a negative errno.
 */
int dstb_assemble_new_nodes(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			    struct netlink_ext_ack *extack)
{
	u32 i;
	int err;

	if (!vol->nr_data || (!vol->metadata && vol->nr_data < vol->nr_nodes)) {
		if (vol->nr_data)
			NL_SET_ERR_MSG(extack,
				       "a volume without metadata can't have a witness");
		else
			NL_SET_ERR_MSG(extack, "a volume needs at least one node with data");
		return -EINVAL;
	}
	for (i = 0; i < vol->nr_nodes; i++) {
		vol->nodes[i] = dstb_node_alloc(vol, i, &cfg->nodes[i]);
		if (!vol->nodes[i])
			return -ENOMEM;
		if (vol->metadata && !cfg->overwrite)
			dstb_node_look_first(vol->nodes[i]);
		err = dstb_node_open(vol->nodes[i], extack);
		if (err)
			return err;
	}
	err = vol->metadata ? look_at_media(vol, cfg->overwrite, extack) : 0;
	if (!err)
		err = dstb_volume_lay_out(vol, cfg, NULL, extack);
	if (!err)
		err = own_media(vol, extack);
	if (err)
		return err;
	start_core(vol);
	return dstb_assemble_check_links(vol, extack);
}

static void fill_super(struct dstb_volume *vol)
{
	const struct dstb_mapping *map = &vol->map;
	struct dstb_super *super = vol->super;
	u32 i;

	export_uuid(super->volume, &vol->uuid);
	strscpy(super->name, vol->name, sizeof(super->name));
	super->layout_version = map->layout.version;
	super->nr_params = map->nr_params;
	super->block_size = map->layout.block_size;
	super->capacity = map->layout.capacity;
	super->region_shift = dstb_disk_region_shift(map->layout.capacity);
	strscpy(super->policy, map->policy_name, sizeof(super->policy));
	for (i = 0; i < map->nr_params; i++) {
		strscpy(super->params[i].name, map->params[i].name, sizeof(super->params[i].name));
		super->params[i].value = map->params[i].value;
	}
	BUILD_BUG_ON(sizeof(super->fingerprint) != sizeof(map->fingerprint));
	memcpy(super->fingerprint, map->fingerprint, sizeof(super->fingerprint));
	for (i = 0; i < vol->nr_nodes; i++) {
		struct dstb_node *node = vol->nodes[i];

		uuid_gen(&node->uuid);
		export_uuid(super->nodes[i].uuid, &node->uuid);
		super->nodes[i].size = node->data_sectors;
		super->nodes[i].weight = node->config.weight;
		super->nodes[i].zone = node->config.zone;
		vol->core->record.entries[i].id = dstb_disk_id(super->nodes[i].uuid);
	}
}

/* What the media have may differ: every region is unclean until it has been compared. */
static int begin_tracking(struct dstb_volume *vol)
{
	struct dstb_dirty *dirty = &vol->dirty;
	int err;
	u32 i;

	err = dstb_dirty_init(vol, vol->super->capacity, vol->super->region_shift);
	if (!err)
		err = dstb_resync_init(vol);
	if (err)
		return err;
	bitmap_set(dirty->bits, 0, dirty->nr_regions);
	bitmap_set(dirty->unclean, 0, dirty->nr_regions);
	for (i = 0; i < vol->nr_data && !err; i++)
		err = dstb_bitmap_write_all(vol->nodes[i]);
	return err;
}

/**
 * dstb_assemble_new_metadata() - give the nodes of a new volume their superblocks
 * @vol:	the volume; its layout is known
 * @cfg:	what it is made from
 * @extack:	gets the sentence
 *
 * Context: process; sleeps.
 * Return: 0 or a negative errno; dstb_assemble_undo() is due then.
 */
int dstb_assemble_new_metadata(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			       struct netlink_ext_ack *extack)
{
	int err = 0;
	u32 i;

	for (i = 0; i < vol->nr_nodes && !err; i++)
		err = dstb_super_wipe(vol->nodes[i]);
	if (!err) {
		fill_super(vol);
		vol->wrote = true;
		if (vol->map.layout.copies > 1)
			err = begin_tracking(vol);
	}
	if (!err)
		err = dstb_member_first_commit(vol, extack);
	else
		dstb_set_error_msg(extack, "can't write metadata (error %d)", -err);
	return err;
}

/**
 * dstb_assemble_undo() - a new volume came to nothing: its nodes are nobody's again
 * @vol:	the volume
 *
 * Context: process; sleeps.
 */
void dstb_assemble_undo(struct dstb_volume *vol)
{
	u32 i;

	for (i = 0; vol->wrote && i < vol->nr_nodes; i++)
		if (vol->nodes[i] && READ_ONCE(vol->nodes[i]->up))
			dstb_super_wipe(vol->nodes[i]);
	vol->gate_dead = true; /* nothing is recorded any more */
}
