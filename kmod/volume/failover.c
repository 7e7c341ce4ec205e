// SPDX-License-Identifier: GPL-2.0
/*
 * What a volume needs for failover. The standbys themselves are in attach/.
 */
#include "volume/volume.h"

#define MIN_VOTES	3

static int check_export(const struct dstb_location *node, bool in_use, struct dstb_errmsg *errmsg)
{
	if (dstb_location_export(node))
		return 0;
	if (in_use)
		return dstb_advise(errmsg, -EINVAL, DST_ADVICE_EXPORT_NODE,
				   "with failover, other machines must reach each node, but %s is not exported",
				   node->path);
	return dstb_error(errmsg, -EINVAL,
			  "with failover, other machines must reach each node. Export %s, and give it as export:NAME",
			  node->path);
}

/**
 * dstb_failover_check() - check that a volume can have a failover time
 * @vol:	the volume; its table of nodes can't change
 * @ms:		the failover time, or 0
 * @shared:	each attached machine has its block device
 * @errmsg:	gets the error message
 *
 * Context: process.
 * Return: 0 or a negative errno.
 */
int dstb_failover_check(const struct dstb_volume *vol, u32 ms, bool shared,
			struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = &vol->set;
	char forward_export[DSTB_EXPORT_NAME_LEN];
	int err = 0;
	u32 i;

	if (!ms)
		return !shared ? 0 :
		       dstb_error(errmsg, -EINVAL, "a shared volume needs failover");
	if (ms < DST_DISK_MIN_FAILOVER || ms > DST_DISK_MAX_FAILOVER)
		return dstb_error(errmsg, -ERANGE, "the failover time must be %u to %u s",
				  DST_DISK_MIN_FAILOVER / 1000, DST_DISK_MAX_FAILOVER / 1000);
	/* Only a new volume can be made shared, so it may begin without its witness. */
	if (set->nr_nodes < (shared ? MIN_VOTES - 1 : MIN_VOTES))
		return dstb_error(errmsg, -EINVAL,
				  "failover needs three votes, and the volume has %u. Add a witness",
				  set->nr_nodes);
	for (i = 0; i < set->nr_nodes && !err; i++)
		err = check_export(&set->nodes[i]->ep->at, READ_ONCE(set->started), errmsg);
	if (!err && shared && !dstb_locations_forward_export(set, forward_export))
		err = dstb_advise(errmsg, -EINVAL, DST_ADVICE_PRIMARY_FORWARD_EXPORT,
				  "standbys must reach the primary of a shared volume");
	return err;
}

/* Checks that a running volume can become a guest's disk. Its table of nodes can't change. */
int dstb_failover_check_guest(const struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	if (vol->members.super->format < DSTB_GUEST_FORMAT)
		return dstb_advise(errmsg, -ENOEXEC, DST_ADVICE_UPGRADE,
				   "a guest's disk needs format 1.1, which DST 1.0 can't use");
	if (READ_ONCE(vol->device.openers))
		return dstb_error(errmsg, -EBUSY, "volume '%s' is in use (mounted, exported, open)",
				  vol->set.client.name);
	return dstb_failover_check(vol, vol->set.client.failover_ms, true, errmsg);
}

/* Checks the location of a new disk for a running volume. */
int dstb_failover_check_node(const struct dstb_volume *vol, const struct dstb_location *node,
			     struct dstb_errmsg *errmsg)
{
	return vol->set.client.failover_ms ? check_export(node, false, errmsg) : 0;
}

/*
 * Checks that a running volume can do without one of its nodes. While a witness becomes a copy, or
 * back, the third vote is missing. That is safe: a standby then wins no election against a primary.
 */
int dstb_failover_check_removal(const struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	if (!vol->set.client.failover_ms || vol->set.nr_nodes >= MIN_VOTES)
		return 0;
	return dstb_advise(errmsg, -EBUSY, DST_ADVICE_FEW_VOTES, "failover needs three votes");
}

/* A primary that can't serve steps down, which would end the suspension. */
int dstb_failover_check_suspend(const struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = node->set;
	bool has_data;

	if (!set->client.failover_ms || !dstb_node_is_up(node))
		return 0;
	scoped_guard(spinlock_irq, &set->lock) {
		has_data = dstb_core_is_spare(set->core, node->index, DSTB_OTHERS_READY);
		if (has_data && dstb_core_has_quorum_without(set->core, node->index))
			return 0;
	}
	return dstb_error(errmsg, -EBUSY,
			  "the volume needs the %s of node %u, and its primary would step down. Bring the other nodes back first, or stop the volume",
			  has_data ? "vote" : "data", node->number);
}
