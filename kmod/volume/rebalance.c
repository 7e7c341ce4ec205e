// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and cancels a pass. The superblocks store that, so it outlasts a failover.
 */
#include <linux/netlink.h>

#include "volume/volume.h"

static int refuse_without_quorum(struct dstb_relayout *r)
{
	return dstb_error(r->extack, -EAGAIN,
			  "volume '%s' can't store a change now, because nodes are missing. Try again when they are back",
			  r->vol->set.client.name);
}

static int commit(struct dstb_relayout *r)
{
	if (dstb_commit_description(&r->vol->members))
		return 0;
	return dstb_error(r->extack, -EIO,
			  "volume '%s' is changed, but too few nodes have stored that. DST stores it when they are back",
			  r->vol->set.client.name);
}

/* Stores another layout with the same nodes. For dstb_relayout_frozen(). */
int dstb_relayout_commit(struct dstb_relayout *r)
{
	if (!dstb_commit_may_amend(&r->vol->members))
		return refuse_without_quorum(r);
	return dstb_relayout_switch(r) ?: commit(r);
}

struct mode_change {
	struct dstb_relayout *r;
	u32 clear;
	u32 set;
	int err;
};

static void set_mode_fn(void *arg)
{
	struct mode_change *c = arg;
	struct dstb_members *members = &c->r->vol->members;

	if (!dstb_commit_may_amend(members)) {
		c->err = refuse_without_quorum(c->r);
		return;
	}
	WRITE_ONCE(members->super->mode, (members->super->mode & ~c->clear) | c->set);
	c->err = commit(c->r);
}

/* This needs neither the policy nor a freeze, so it works when those are the problem. */
static int set_mode(struct dstb_relayout *r, u32 clear, u32 set)
{
	struct mode_change c = { r, clear, set };

	if (!r->effect->dry_run)
		dstb_meta_call(r->vol->set.meta_wq, set_mode_fn, &c);
	return c.err;
}

static int start(struct dstb_relayout *r)
{
	struct dstb_geometry geo;
	int err = dstb_relayout_ask(r, &geo) ?: dstb_relayout_copy(r, &geo);

	if (err)
		return err;
	r->mode = 0;
	err = dstb_relayout_plan_pass(r);
	if (err || r->effect->dry_run)
		return err;
	dstb_moves_discard(&r->vol->moves);
	return dstb_relayout_frozen(r, dstb_relayout_commit);
}

static int cancel(struct dstb_relayout *r)
{
	struct dstb_move_status status;
	struct dstb_geometry geo;
	bool leaving = false;
	int err;
	u32 i;

	for (i = 0; i < r->draft->layout.nr_nodes; i++) {
		leaving |= r->draft->nodes[i].flags & DSTB_VIEW_LEAVING;
		r->draft->nodes[i].flags &= ~DSTB_VIEW_LEAVING;
	}
	dstb_moves_status(&r->vol->moves, &status);
	if (!leaving && !status.running && !r->mode)
		return dstb_error(r->extack, -ENOENT,
				  "volume '%s' moves no data, so nothing was cancelled",
				  r->vol->set.client.name);
	if (!leaving) {
		err = set_mode(r, r->mode, 0);
		if (!r->effect->dry_run && !dstb_moves_have(&r->vol->moves, DST_DISK_MOVING))
			dstb_moves_restart(&r->vol->moves, 0);
		return err;
	}
	r->mode = 0;
	err = dstb_relayout_ask(r, &geo) ?: dstb_relayout_copy(r, &geo);
	return err || r->effect->dry_run ? err : dstb_relayout_frozen(r, dstb_relayout_commit);
}

/**
 * dstb_volume_rebalance() - move extents to where the policy wants them
 * @vol:	the volume
 * @end:	instead, cancel the pass. No node is leaving afterwards
 * @effect:	of the command
 * @extack:	gets the error message
 *
 * No extent is in the middle of a move when this returns after @end.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: 0; -EIO if no quorum has stored the change yet; or an error if nothing has changed.
 */
int dstb_volume_rebalance(struct dstb_volume *vol, bool end, struct dstb_effect *effect,
			  struct netlink_ext_ack *extack)
{
	struct dstb_relayout r = { .vol = vol, .effect = effect, .extack = extack };
	int err = dstb_volume_lock(vol, extack);

	if (err)
		return err;
	effect->capacity = vol->set.map.geo.capacity;
	err = dstb_volume_check_serving(vol, extack) ?: dstb_relayout_begin(&r);
	if (!err)
		err = end ? cancel(&r) : start(&r);
	dstb_relayout_end(&r);
	mutex_unlock(&vol->control_lock);
	return err;
}

/* Gives each entry of the map room for one more holder, for healing. Needs the control_lock. */
void dstb_volume_widen(struct dstb_volume *vol)
{
	struct netlink_ext_ack extack = {};
	struct dstb_effect effect = {};
	struct dstb_relayout r = { .vol = vol, .effect = &effect, .extack = &extack };
	struct dstb_geometry geo = vol->set.map.geo;
	int err;

	geo.width++;
	err = dstb_volume_check_serving(vol, &extack) ?: dstb_relayout_begin(&r);
	WRITE_ONCE(vol->moves.needs_width, false);
	err = err ?: dstb_draft_lay_out(r.draft, &extack) ?: dstb_relayout_copy(&r, &geo) ?:
	      dstb_relayout_frozen(&r, dstb_relayout_commit);
	dstb_relayout_end(&r);
	if (err)
		dstb_moves_explain(&vol->moves, "an extent in doubt can't heal: %s",
				   extack._msg ?: "out of memory");
	else
		dstb_moves_want(&vol->moves, DSTB_PASS_HEAL);
}
