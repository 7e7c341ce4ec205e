// SPDX-License-Identifier: GPL-2.0
/*
 * Raises the format of a volume. Each machine of the volume must know it: a standby to take over,
 * and any other one to read its own disk, or to assemble the volume.
 */
#include "volume/volume.h"

static int check_machines(const struct dstb_change *c)
{
	const struct dstb_node_set *set = &c->vol->set;
	struct dstb_release_text text;
	u32 release, i;
	int err;

	for (i = 0; i < set->nr_nodes; i++)
		if (!dstb_node_is_up(set->nodes[i]))
			return dstb_error(c->errmsg, -EAGAIN,
					  "node %u is away, and its machine may have an older DST. Bring it back, replace it or remove it first",
					  set->nodes[i]->number);
	err = dstb_check_releases(set, c->format, c->errmsg);
	if (err)
		return err;
	release = dstb_watch_standbys(set).oldest;
	if (dstb_release_lacks(release, c->format))
		return dstb_error(c->errmsg, -ENOEXEC, "a standby runs DST %s. Upgrade it first",
				  dstb_release_text(release, &text));
	return 0;
}

/**
 * dstb_volume_upgrade() - give a running volume the newest format that this release knows
 * @vol:	the volume
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * The upgrade is one record. Older releases refuse each disk that has it.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: as dstb_change_end(). -EAGAIN if a node is away, -ENOEXEC if a machine is too old.
 */
int dstb_volume_upgrade(struct dstb_volume *vol, struct dstb_effect *effect,
			struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);
	struct dstb_change c;

	if (err)
		return err;
	dstb_change_begin(&c, vol, effect, errmsg);
	if (c.format < dstb_newest_format()) {
		c.format = dstb_newest_format();
		err = check_machines(&c) ?: dstb_change_commit(&c);
	}
	err = dstb_change_end(&c, err);
	dstb_volume_unlock(vol);
	return err;
}
