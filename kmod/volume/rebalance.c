// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and cancels a pass. The superblocks store that, so it outlasts a failover.
 */
#include "volume/volume.h"

static int start(struct dstb_change *c)
{
	int err;

	c->moving = false;
	err = dstb_relayout_plan(c);
	if (!err && !c->effect->dry_run)
		dstb_moves_discard(&c->vol->moves);
	return err;
}

static int cancel(struct dstb_change *c)
{
	struct dstb_move_status status;
	struct dstb_geometry geo;
	bool leaving = false;
	u32 i;

	for (i = 0; i < c->draft->layout.nr_nodes; i++) {
		leaving |= c->draft->nodes[i].flags & DSTB_VIEW_LEAVING;
		c->draft->nodes[i].flags &= ~DSTB_VIEW_LEAVING;
	}
	dstb_moves_status(&c->vol->moves, &status);
	if (!leaving && !status.running && !c->moving)
		return dstb_error(c->errmsg, -ENOENT,
				  "volume '%s' moves no data, so nothing was cancelled",
				  c->vol->set.client.name);
	c->moving = false;
	/* Make no new map, so that cancelling works even if the policy or a freeze fails. */
	if (!leaving)
		return 0;
	return dstb_relayout_ask(c, &geo) ?: dstb_relayout_copy(c, &geo);
}

/**
 * dstb_volume_rebalance() - move extents to where the policy wants them
 * @vol:	the volume
 * @end:	instead, cancel the pass. No node is leaving afterwards
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * No extent is in the middle of a move when this returns after @end.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: as dstb_change_end().
 */
int dstb_volume_rebalance(struct dstb_volume *vol, bool end, struct dstb_effect *effect,
			  struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);
	struct dstb_change c;

	if (err)
		return err;
	dstb_change_begin(&c, vol, effect, errmsg);
	err = dstb_change_draft(&c) ?: (end ? cancel(&c) : start(&c)) ?: dstb_change_commit(&c);
	err = dstb_change_end(&c, err);
	dstb_volume_unlock(vol);
	return err;
}

/* Gives each entry of the map room for one more holder, for healing. Needs the control_lock. */
void dstb_volume_widen(struct dstb_volume *vol)
{
	struct dstb_errmsg errmsg = {};
	struct dstb_effect effect = {};
	struct dstb_geometry geo = vol->set.map.geo;
	struct dstb_change c;
	int err;

	geo.width++;
	dstb_change_begin(&c, vol, &effect, &errmsg);
	err = dstb_change_draft(&c);
	WRITE_ONCE(vol->moves.needs_width, false);
	err = err ?: dstb_draft_lay_out(c.draft, &errmsg) ?: dstb_relayout_copy(&c, &geo) ?:
	      dstb_change_commit(&c);
	if (dstb_change_end(&c, err))
		dstb_moves_explain(&vol->moves, "a suspect extent can't heal: %s",
				   dstb_errmsg_or(&errmsg, "out of memory"));
	else
		dstb_moves_want(&vol->moves, DSTB_PASS_HEAL);
}
