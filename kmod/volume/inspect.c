// SPDX-License-Identifier: GPL-2.0
/*
 * Opens and reads the nodes of an assembly. Each node has a thread, so that the timeouts of dead
 * nodes pass at the same time.
 */
#include <linux/kthread.h>
#include <linux/netlink.h>
#include <linux/slab.h>

#include "volume/inspect.h"

typedef int step_fn(struct dstb_candidate *c, struct netlink_ext_ack *extack);

static void run_step(struct dstb_candidate *c, step_fn *step)
{
	struct netlink_ext_ack extack = {};

	c->err = step(c, &extack);
	strscpy(c->message, extack._msg ?: "can't be opened");
}

static int thread_fn(void *arg)
{
	struct dstb_candidate *c = arg;

	run_step(c, c->step);
	kthread_complete_and_exit(&c->done, 0);
}

/* Runs the step of each candidate that has one, and waits for all. */
static void run_steps(struct dstb_candidate *all, u32 nr)
{
	struct dstb_candidate *c;

	for (c = all; c < all + nr; c++) {
		init_completion(&c->done);
		if (c->step && !IS_ERR(kthread_run(thread_fn, c, "dstb-inspect")))
			continue;
		if (c->step)
			run_step(c, c->step);
		complete(&c->done);
	}
	for (c = all; c < all + nr; c++)
		wait_for_completion(&c->done);
}

static int read_super(struct dstb_candidate *c, struct dstb_super *super,
		      enum dstb_disk_state *state, struct netlink_ext_ack *extack)
{
	const struct dstb_node_config *cfg = &c->node->config;
	const char *name = cfg->path[0] ? cfg->path : cfg->export, *why = NULL;
	int err = dstb_super_read(c->node, super, state, &why);

	if (err == -ENOLINK)
		return dstb_error(extack, err, "%s does not answer", name);
	if (err)
		return dstb_error(extack, err, "%s can't be read (error %d)", name, -err);
	if (*state == DSTB_DISK_CORRUPT)
		return dstb_error(extack, -EIO, "the superblock of node %u is damaged: %s",
				  c->node->index, why);
	if (*state == DSTB_DISK_FOREIGN)
		return dstb_error(extack, -EIO, "node %u has no DST superblock", c->node->index);
	return 0;
}

static int open_as_reader(struct dstb_candidate *c, struct netlink_ext_ack *extack)
{
	return dstb_node_open(c->node, DSTB_OPEN_INSPECT, extack);
}

static int read_label(struct dstb_candidate *c, struct netlink_ext_ack *extack)
{
	enum dstb_disk_state state;
	int err = read_super(c, c->super, &state, extack);

	c->valid = !err && state == DSTB_DISK_VALID;
	return err;
}

static int open_and_read(struct dstb_candidate *c, struct netlink_ext_ack *extack)
{
	return open_as_reader(c, extack) ?: read_label(c, extack);
}

/* A path means something only in the mounts of the calling process. */
static bool has_path(const struct dstb_node *node)
{
	return node->config.path[0] || node->config.addr.transport == DST_TRANSPORT_UNIX;
}

/* Opens the candidates that are not left out as a reader, and reads their superblocks. Sleeps. */
void dstb_inspect_all(struct dstb_candidate *all, u32 nr)
{
	struct dstb_candidate *c;

	for (c = all; c < all + nr; c++) {
		if (*c->why)
			continue;
		if (!has_path(c->node)) {
			c->step = open_and_read;
			continue;
		}
		run_step(c, open_as_reader);
		c->step = c->err ? NULL : read_label;
	}
	run_steps(all, nr);
}

static int open_as_writer(struct dstb_candidate *c, struct netlink_ext_ack *extack)
{
	if (!dstb_node_is_inspected(c->node))
		return 0;
	return dstb_node_reopen(c->node, c->node->set->opts.open_mode, extack);
}

static int acquire(struct dstb_candidate *c, struct netlink_ext_ack *extack)
{
	struct dstb_super *again __free(kvfree) = kvzalloc(sizeof(*again), GFP_KERNEL);
	enum dstb_disk_state state;
	int err;

	if (!again)
		return -ENOMEM;
	err = open_as_writer(c, extack) ?: read_super(c, again, &state, extack);
	if (err)
		return err;
	if (state != DSTB_DISK_VALID ||
	    memcmp(&again->label, &c->super->label, sizeof(again->label)))
		return dstb_error(extack, -ESTALE,
				  "another machine wrote to node %u during assembly",
				  c->node->index);
	c->node->disk.super_seq = again->sequence;
	dstb_map_io_found(c->node, again);
	err = dstb_super_read_stamp(c->node, c->super);
	if (err)
		return dstb_error(extack, err, "node %u can't be read any more (error %d)",
				  c->node->index, -err);
	return 0;
}

/*
 * Opens the voters for writing, and reads their stamps. The result of a candidate is -ESTALE if its
 * superblock has changed since dstb_inspect_all(). Sleeps.
 */
void dstb_acquire_all(struct dstb_candidate *all, u32 nr)
{
	struct dstb_candidate *c;

	for (c = all; c < all + nr; c++) {
		c->err = 0;
		c->step = c->valid && !c->excluded ? acquire : NULL;
		if (!c->step || c->node->config.addr.transport != DST_TRANSPORT_UNIX)
			continue;
		run_step(c, open_as_writer);
		c->step = c->err ? NULL : acquire;
	}
	run_steps(all, nr);
}
