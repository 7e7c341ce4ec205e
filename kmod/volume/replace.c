// SPDX-License-Identifier: GPL-2.0
/*
 * Replaces the disk of a node while the volume runs. A disk that works stays until its successor is
 * complete. Otherwise the new disk inherits the slots of the node, and gets a full resync.
 *
 * If the new location has the node's own disk, the node only moves there, and gets what it missed.
 */
#include <linux/netlink.h>

#include "target/export.h"
#include "volume/volume.h"

/*
 * Refuses the disk of another member that is given under a different name. Opening it succeeds if
 * that member is suspended or outdated, so only the superblock reveals it.
 */
static int check_not_member(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	const struct dstb_super *ours = dstb_members_of(node->set)->super;
	enum dstb_disk_state state;
	const char *why;
	int err;
	u32 i;

	err = theirs ? dstb_super_read(node, theirs, &state, &why) : -ENOMEM;
	/* Such a disk is useless as a member, and overwriting it may repair the bad sector. */
	if (err == -EIO || err == -ENODATA)
		return 0;
	if (err)
		return dstb_error(extack, err, "the new disk can't be read (error %d)", -err);
	for (i = 0; state == DSTB_DISK_VALID && i < node->set->nr_nodes; i++)
		if (node->set->nodes[i] != node &&
		    !memcmp(theirs->node, ours->nodes[i].uuid, sizeof(theirs->node)))
			return dstb_error(extack, -EEXIST,
					  "the disk is already node %u of the volume", i);
	return 0;
}

/* Checks the open disk of 'node add' or 'node replace'. No worker may use it meanwhile. */
int dstb_check_new_disk(struct dstb_node *node, bool overwrite, struct netlink_ext_ack *extack)
{
	u64 sector;
	int err;

	if (node->disk.lim.logical_block_size > DSTB_MAX_BLOCK)
		return dstb_error(extack, -EMEDIUMTYPE,
				  "the new disk has blocks of %u bytes, the maximum is %u",
				  node->disk.lim.logical_block_size, DSTB_MAX_BLOCK);
	if (overwrite)
		return check_not_member(node, extack);
	err = dstb_super_check_blank(node, &sector);
	if (err == -EEXIST)
		return dstb_error(extack, err,
				  "the new disk is not blank (sector %llu). --overwrite destroys all data on it",
				  sector);
	if (err)
		dstb_set_error_msg(extack,
				   "the new disk can't be read (error %d). --overwrite destroys all data on it",
				   -err);
	return err;
}

struct replacement {
	struct dstb_node *node;
	struct netlink_ext_ack *extack;
	int err;
};

static void commit_fn(void *arg)
{
	struct replacement *r = arg;

	r->err = dstb_commit_before_change(dstb_members_of(r->node->set), r->node, r->extack);
}

/* Erases and admits the new disk. With a reader's session, this only checks it. */
static int admit_disk(struct dstb_node *node, bool overwrite, struct netlink_ext_ack *extack)
{
	struct replacement r = { .node = node, .extack = extack };
	int err = dstb_check_new_disk(node, overwrite, extack);

	if (err || dstb_node_is_inspected(node))
		return err;
	dstb_meta_call(&node->set->meta_wq, commit_fn, &r);
	err = r.err ?: dstb_super_wipe(node);
	if (err)
		return err;
	/* The connect work waits for life->lock, and finds the node admitted. */
	dstb_life_command(node, DSTB_ON_RESUME, "");
	dstb_admit_new_disk(node);
	return 0;
}

/* Gets the instance number of the export at @to, or 0 for a plain local disk. */
static int find_instance(struct dstb_node_set *set, const struct dstb_node_config *to,
			 u64 *instance, struct netlink_ext_ack *extack)
{
	struct dst_wire_welcome welcome;
	int err;

	*instance = 0;
	if (to->path[0]) {
		if (dstb_node_export(to))
			*instance = dstb_export_instance_of(set->client.net, dstb_node_export(to));
		return dstb_stacking_check_unverified(set, to, extack);
	}
	err = dstb_addr_check(&to->addr, extack) ?:
	      dstb_nodes_probe(set, to, true, &welcome, extack);
	if (!err)
		*instance = le64_to_cpu(welcome.instance);
	return err;
}

/*
 * Refuses the export of another node under a different address. Connecting to it would end that
 * node's session before the superblock could be read.
 */
static int check_export(struct dstb_node_set *set, const struct dstb_node *node,
			const struct dstb_node_config *to, struct netlink_ext_ack *extack)
{
	u64 instance;
	int err;
	u32 i;

	err = find_instance(set, to, &instance, extack);
	for (i = 0; !err && instance && i < set->nr_nodes; i++) {
		const struct dstb_node *other = set->nodes[i];
		const char *name = dstb_node_export(&other->config);

		/* Compare the name too: other implementations may not use random numbers. */
		if (other == node || READ_ONCE(other->disk.instance) != instance || !name ||
		    strcmp(name, dstb_node_export(to)))
			continue;
		err = dstb_error(extack, -EEXIST, "the export is already node %u of the volume", i);
	}
	return err;
}

/*
 * Returns -EEXIST if a node other than @node (may be NULL) already uses the disk at @to. Probes the
 * target, which may take seconds or fail. The caller holds the control_lock.
 */
int dstb_check_location(struct dstb_volume *vol, const struct dstb_node *node,
			const struct dstb_node_config *to, struct netlink_ext_ack *extack)
{
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++) {
		const struct dstb_node_config *other = &vol->set.nodes[i]->config;

		if (vol->set.nodes[i] == node || strcmp(other->path, to->path) ||
		    (!to->path[0] && (!dstb_addr_equal(&other->addr, &to->addr) ||
				      strcmp(other->export, to->export))))
			continue;
		return dstb_error(extack, -EEXIST, "the disk is already node %u of the volume", i);
	}
	return check_export(&vol->set, node, to, extack);
}

/* Returns true if the node is away, and its own disk is at @to. It then has that location. */
static bool follow_disk(struct dstb_node *node, const struct dstb_node_config *to)
{
	guard(mutex)(&node->life->lock);
	if (READ_ONCE(node->up) || READ_ONCE(node->set->client.dead) || !dstb_move_if_own(node, to))
		return false;
	dstb_life_command(node, DSTB_ON_RESUME, "");
	return true;
}

/* An idle volume notices only with the next heartbeat that a disk was pulled out. */
static bool is_pulled_out(struct dstb_node *node)
{
	guard(mutex)(&node->life->lock);
	return node->local.bdev && test_bit(GD_DEAD, &node->local.bdev->bd_disk->state);
}

static bool has_address(const struct dstb_node *node, const struct dstb_node_config *to)
{
	return !to->path[0] && !node->config.path[0] && !strcmp(node->config.export, to->export) &&
	       dstb_addr_equal(&node->config.addr, &to->addr);
}

/* Like dstb_replace_disk(), but accepts only the node's own disk. */
int dstb_replace_location(struct dstb_node *node, const struct dstb_node_config *cfg,
			  struct netlink_ext_ack *extack)
{
	int err;

	if (has_address(node, cfg))
		return dstb_error(extack, -EALREADY, "node %u has that address already",
				  node->index);
	/* The last copy stays in service although its disk fails. */
	if (READ_ONCE(node->up) && (READ_ONCE(node->disk.failing) || is_pulled_out(node)))
		dstb_life_suspend(node);
	if (READ_ONCE(node->up))
		return dstb_error(extack, -EALREADY, "node %u is in service", node->index);
	err = dstb_check_location(dstb_volume_of(&node->set->client), node, cfg, extack);
	if (err || follow_disk(node, cfg))
		return err;
	return dstb_error(extack, -EMEDIUMTYPE,
			  "the disk there is not node %u of the volume, or can't be used",
			  node->index);
}

/* Checks the votes first: another machine must not be able to form a quorum with the old disk. */
static int give_up_node(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	if (dstb_node_is_spare(node, DSTB_OTHERS_READY) &&
	    dstb_commit_check_votes(node->set, node, extack))
		return -EAGAIN;
	return dstb_life_retire(node, extack);
}

static bool works(const struct dstb_node *node)
{
	return !node->config.witness && dstb_node_in_sync(node) && READ_ONCE(node->ready) &&
	       node->set->map.used[node->index];
}

/* Returns the sectors that a full resync of the node copies. Needs the control_lock. */
static u64 written_on(const struct dstb_node *node)
{
	const struct dstb_map *map = &node->set->map;
	u32 nr = 0, extent;

	for (extent = 0; extent < map->geo.nr_extents; extent++)
		nr += !dstb_map_is_unwritten(map, extent) &&
			dstb_map_holds(map, extent, node->index);
	return dstb_extent_sectors(&map->geo, nr);
}

/*
 * The caller holds the control_lock. After a failure the node has its old disk, and may be
 * suspended.
 */
int dstb_replace_disk(struct dstb_node *node, const struct dstb_node_config *cfg, bool overwrite,
		      struct dstb_effect *effect, struct netlink_ext_ack *extack)
{
	struct dstb_node_config old = node->config;
	struct dstb_volume *vol = dstb_volume_of(&node->set->client);
	int err;

	old.dev = node->local.dev;
	err = dstb_check_location(vol, node, cfg, extack);
	if (err || (!overwrite && !effect->dry_run && follow_disk(node, cfg)))
		return err;
	/* A disk can't be its own successor. */
	if (works(node) && !dstb_check_location(vol, NULL, cfg, NULL))
		return dstb_node_add_successor(node, cfg, overwrite, effect, extack);
	if (dstb_node_is_only_holder(node))
		return dstb_error(extack, -EINVAL, "no other node has the data of node %u",
				  node->index);
	effect->to_copy = written_on(node);
	if (effect->dry_run)
		return 0;
	err = give_up_node(node, extack);
	if (err)
		return err;
	guard(mutex)(&node->life->lock);
	dstb_move_to(node, cfg);
	/* Never end the session of another writer, even if the volume was taken over. */
	err = dstb_node_reopen(node, overwrite ? DSTB_OPEN_IF_FREE : DSTB_OPEN_INSPECT, extack);
	if (!err && dstb_node_is_inspected(node))
		err = admit_disk(node, overwrite, extack) ?:
		      dstb_node_reopen(node, DSTB_OPEN_IF_FREE, extack);
	if (!err)
		err = admit_disk(node, overwrite, extack);
	if (err) {
		node->ops->close(node);
		dstb_move_to(node, &old);
	}
	return err;
}
