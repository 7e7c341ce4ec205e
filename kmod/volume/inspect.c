// SPDX-License-Identifier: GPL-2.0
/*
 * Opens and reads the nodes of an assembly or of a new volume. Each node has a thread, so that
 * round trips and the timeouts of dead nodes overlap.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "volume/inspect.h"

static void run_step(struct dstb_candidate *c, dstb_step_fn *step)
{
	struct dstb_errmsg errmsg = {};

	c->err = step(c, &errmsg);
	strscpy(c->message, dstb_errmsg_or(&errmsg, "can't be opened"));
	c->advice = errmsg.advice;
}

static void run_own_step(void *all, u32 i)
{
	struct dstb_candidate *c = (struct dstb_candidate *)all + i;

	if (c->step)
		run_step(c, c->step);
}

/* Reports that the @disk with this @head is DSTB_DISK_NEWER. Returns -ENOEXEC. */
int dstb_refuse_newer(const char *disk, const struct dstb_super *head, struct dstb_errmsg *errmsg)
{
	struct dstb_newer_text newer;

	return dstb_advise(errmsg, -ENOEXEC, DST_ADVICE_NEWER,
			   "%s is a node of volume '%s', and %s", disk, head->name,
			   dstb_disk_newer_text(head, &newer));
}

static int read_super(struct dstb_candidate *c, struct dstb_super *super,
		      enum dstb_disk_state *state, struct dstb_errmsg *errmsg)
{
	struct dstb_disk_name buf;
	const char *name = dstb_location_name(&c->ep->at, &buf), *why = NULL;
	int err = dstb_super_read(c->ep, super, state, &why);

	if (err == -ENOLINK)
		return dstb_error(errmsg, err, "%s does not answer", name);
	if (err)
		return dstb_error(errmsg, err, "%s can't be read: %s", name, dstb_strerror(err));
	if (*state == DSTB_DISK_NEWER)
		return dstb_refuse_newer(name, super, errmsg);
	if (*state == DSTB_DISK_CORRUPT)
		return dstb_error(errmsg, -EIO, "the superblock of %s is damaged: %s", name, why);
	if (*state == DSTB_DISK_FOREIGN)
		return dstb_error(errmsg, -EIO, "%s has no DST superblock", name);
	return 0;
}

/* A step that opens a node as a reader. */
int dstb_step_inspect(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	return dstb_endpoint_open(c->ep, DSTB_OPEN_INSPECT, errmsg);
}

static int read_label(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	enum dstb_disk_state state;
	int err = read_super(c, c->super, &state, errmsg);

	c->valid = !err && state == DSTB_DISK_VALID;
	return err;
}

static int open_and_read(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	return dstb_step_inspect(c, errmsg) ?: read_label(c, errmsg);
}

/* A path means something only in the mounts of the calling process. */
static bool has_path(const struct dstb_endpoint *ep)
{
	return ep->at.path[0] || ep->at.addr.transport == DST_TRANSPORT_UNIX;
}

/* Opens the candidates that are not left out as a reader, and reads their superblocks. Sleeps. */
void dstb_inspect_all(struct dstb_candidate *all, u32 nr)
{
	struct dstb_candidate *c;

	for (c = all; c < all + nr; c++) {
		if (*c->why)
			continue;
		if (!has_path(c->ep)) {
			c->step = open_and_read;
			continue;
		}
		run_step(c, dstb_step_inspect);
		c->step = c->err ? NULL : read_label;
	}
	dstb_run_all(nr, run_own_step, all);
}

/* A step that opens a node again as the writer, if it is open as a reader. */
int dstb_step_own(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	if (!dstb_endpoint_is_inspected(c->ep))
		return 0;
	return dstb_node_reopen(c->node, c->node->set->opts.open_mode, errmsg);
}

static int acquire(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	struct dstb_super *again __free(kvfree) = kvzalloc(sizeof(*again), GFP_KERNEL);
	enum dstb_disk_state state;
	int err;

	if (!again)
		return -ENOMEM;
	err = dstb_step_own(c, errmsg) ?: read_super(c, again, &state, errmsg);
	if (err)
		return err;
	if (state != DSTB_DISK_VALID ||
	    memcmp(&again->label, &c->super->label, sizeof(again->label)))
		return dstb_error(errmsg, -ESTALE,
				  "another machine wrote to node %u during assembly",
				  c->ep->number);
	c->node->disk.super_seq = again->sequence;
	c->node->disk.regions = dstb_disk_regions(&again->geo);
	dstb_map_io_found(c->node, again);
	err = dstb_super_read_bitmap_seq(c->node, c->super);
	if (err)
		return dstb_error(errmsg, err, "node %u can't be read any more: %s",
				  c->ep->number, dstb_strerror(err));
	return 0;
}

/*
 * Opens the voters for writing, and reads their bitmap sequence numbers. The result of a candidate
 * is -ESTALE if its superblock has changed since dstb_inspect_all(). Sleeps.
 */
void dstb_acquire_all(struct dstb_candidate *all, u32 nr)
{
	struct dstb_candidate *c;

	for (c = all; c < all + nr; c++) {
		c->err = 0;
		c->step = c->valid && !c->excluded ? acquire : NULL;
		if (!c->step || c->ep->at.addr.transport != DST_TRANSPORT_UNIX)
			continue;
		run_step(c, dstb_step_own);
		c->step = c->err ? NULL : acquire;
	}
	dstb_run_all(nr, run_own_step, all);
}

/*
 * Runs a step for all nodes of a volume that is being made, and returns the first error. If the
 * step @opens them, nodes with a path go first, in the calling process. Sleeps.
 */
int dstb_step_all(struct dstb_node_set *set, dstb_step_fn *step, bool opens,
		  struct dstb_errmsg *errmsg)
{
	struct dstb_candidate *all __free(kvfree) =
		kvcalloc(set->nr_nodes, sizeof(*all), GFP_KERNEL);
	int err;
	u32 i;

	if (!all)
		return -ENOMEM;
	for (i = 0; i < set->nr_nodes; i++) {
		all[i].node = set->nodes[i];
		all[i].ep = set->nodes[i]->ep;
		all[i].step = opens && has_path(all[i].ep) ? NULL : step;
		err = all[i].step ? 0 : step(&all[i], errmsg);
		if (err)
			return err;
	}
	dstb_run_all(set->nr_nodes, run_own_step, all);
	for (i = 0; i < set->nr_nodes; i++)
		if (all[i].err)
			return dstb_advise(errmsg, all[i].err, all[i].advice, "%s", all[i].message);
	return fatal_signal_pending(current) ? -EINTR : 0;
}

/* Checks that the machines of the nodes know a format. Their table can't change. */
int dstb_check_releases(const struct dstb_node_set *set, u32 format, struct dstb_errmsg *errmsg)
{
	struct dstb_release_text text;
	u32 release, i;

	for (i = 0; i < set->nr_nodes; i++) {
		release = dstb_endpoint_release(set->nodes[i]->ep);
		if (dstb_release_lacks(release, format))
			return dstb_error(errmsg, -ENOEXEC,
					  "the machine of node %u runs DST %s. Upgrade it first",
					  set->nodes[i]->number, dstb_release_text(release, &text));
	}
	return 0;
}
