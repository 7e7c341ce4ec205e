// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * sites: a mirror that is synchronous in the zone of the primary, and asynchronous in the others.
 *
 * Use it for a copy at another site. Writes wait for that copy only if its backlog is full. It lags
 * behind, and always holds a state that a crash could have left, unless it is in a resync. Give
 * each site its own zone.
 *
 * The zone of the primary is that of its first local node, or else that of the nearest nodes. If
 * several zones are near, it is the lowest one. DST waits for another zone all the same while it
 * needs a vote or a copy from there. So half of the votes should be in the zone of the primary.
 *
 * As an example, it shows write_behind().
 */
#include "dst_copies.bpf.h"

enum { BACKLOG, SYNC, RESYNC };	/* indexes of priv */

int DSTB_PROG(layout, sites_layout, struct dstb_layout_args *args)
{
	__u64 backlog = dstb_layout_param(args, "backlog", DSTB_BACKLOG_DEFAULT);

	if (backlog < DSTB_BACKLOG_MIN || backlog > DSTB_BACKLOG_MAX)
		return dstb_layout_refuse(args, "backlog must be from 8M to 64G");
	args->priv[BACKLOG] = backlog;
	args->priv[SYNC] = dstb_layout_param(args, "sync", 0);
	args->priv[RESYNC] = dstb_layout_param(args, "prefer_resync", 0);
	return dstb_mirror_layout(args) ?: dstb_copies_layout(args);
}

int DSTB_PROG(place, sites_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_mirror_place(layout, where);
}

static __always_inline __u32 home_zone(struct dstb_layout *layout)
{
	struct dstb_node_view view = {};
	__u32 home = ~0U, i;

	bpf_for(i, 0, layout->nr_nodes) {
		if (dstb_member_view(layout, i, &view, sizeof(view)))
			continue;
		if (view.flags & DSTB_VIEW_LOCAL)
			return view.zone;
		if (!(view.flags & DSTB_VIEW_FAR) && view.zone < home)
			home = view.zone;
	}
	return home;
}

static __always_inline bool is_at_home(struct dstb_layout *layout, __u32 node)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);

	return !nodes || dstb_node(nodes, node)->zone == home_zone(layout);
}

int DSTB_PROG(write_behind, sites_write_behind, struct dstb_layout *layout,
	      struct dstb_write_behind *write_behind)
{
	if (layout->priv[SYNC] || is_at_home(layout, write_behind->node))
		return DSTB_WRITE_BEHIND_NO;
	write_behind->limit = layout->priv[BACKLOG];
	write_behind->copies = 1;
	write_behind->resync = !!layout->priv[RESYNC];
	return DSTB_WRITE_BEHIND_ASYNC;
}

int DSTB_PROG(assess, sites_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	int verdict = dstb_copies_assess(layout, assess);

	/*
	 * A distant copy is always slow. If it is not write-behind, there is a reason to wait for
	 * it.
	 */
	if (verdict == DSTB_ASSESS_SLOW &&
	    (layout->priv[SYNC] || !is_at_home(layout, assess->node)))
		assess->copies = 0;
	return verdict;
}

DSTB_POLICY(sites,
	    .description = "a mirror whose copies in other zones are asynchronous",
	    .parameters = "backlog: most bytes that wait for a copy (default 64M)\n"
			  "prefer_resync: 1: a full backlog costs a resync, not speed (default 0)\n"
			  "sync: 1 makes writes wait for all copies (default 0)\n"
			  DSTB_COPIES_PARAMETERS,
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)sites_layout,
	    .place = (void *)sites_place,
	    .assess = (void *)sites_assess,
	    .write_behind = (void *)sites_write_behind);
