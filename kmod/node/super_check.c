// SPDX-License-Identifier: GPL-2.0
/*
 * Another program may write to the disk of a node while the volume uses it, as a dd with the wrong
 * device does. The metadata is then the first thing to go. So the heads of the superblocks are read
 * regularly, and before each record, which would hide the damage. A node that has lost both loses
 * its link, and its admission does not trust it (R4).
 *
 * A new volume stores one record after the other, so the damage may well come between a check and
 * its record. Therefore the check also reads a canary. That is written only if a new link finds
 * none, so that a thin pool with snapshots leaves it among the oldest data.
 *
 * Records wait for this check, so it needs no memory.
 */
#include <linux/slab.h>

#include "lib/wait.h"
#include "node/account.h"
#include "node/node.h"

#define INTERVAL	(30 * HZ)
#define CANARY		DST_DISK_COPIES	/* its I/O follows those of the superblocks */
#define NR_IOS		(CANARY + 1)
#define HEAD_BYTES	4096U
#define CANARY_BYTES	(DST_DISK_CANARY_SECTORS << SECTOR_SHIFT)

static void end_leg(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_check_io *io = container_of(leg, struct dstb_check_io, leg);
	struct dstb_node *node = leg->node;

	/* The work may run at once, and the node be freed then. It waits for this lock. */
	guard(spinlock_irqsave)(&node->lock);
	io->status = status;
	if (++node->check.ended == NR_IOS)
		queue_work(node->set->workers->io, &node->check.work);
}

static void *buffer_of(const struct dstb_node *node, u32 i)
{
	return node->check.buffers + i * HEAD_BYTES;
}

/* The I/O passes a backlog, so that it gets to the disk before the record in there. */
static void start_io(struct dstb_node *node, u32 i, enum req_op op, u64 sector, u32 bytes)
{
	struct dstb_check_io *io = &node->check.ios[i];

	bio_init(&io->bio, NULL, io->vecs, ARRAY_SIZE(io->vecs), op);
	dstb_bio_add_buffer(&io->bio, buffer_of(node, i), bytes);
	io->req = (struct dstb_request) {
		.end = end_leg, .bio = &io->bio, .data = &io->bio, .op = op,
		.opf = REQ_SYNC | REQ_META | (op == REQ_OP_WRITE ? REQ_FUA : 0),
		.nr_sectors = bytes >> SECTOR_SHIFT, .nr_legs = 1,
		.internal = true, .unmapped = true, .reach = DSTB_REACH_UP,
	};
	io->leg = (struct dstb_leg) {
		.req = &io->req, .node = node, .sector = sector, .started_ns = dstb_meter_start(),
	};
	dstb_node_leg_begins(&io->leg);
	if (dstb_leg_may_start(&io->leg))
		io->leg.ep->ops->start(&io->leg);
	else
		dstb_leg_end(&io->leg, BLK_STS_TRANSPORT);
}

static void start_canary(struct dstb_node *node)
{
	bool read = READ_ONCE(node->check.canary) != DSTB_CANARY_MISSING;
	u32 at;

	memset(buffer_of(node, CANARY), 0, CANARY_BYTES);
	for (at = 0; !read && at < CANARY_BYTES; at += SECTOR_SIZE)
		export_uuid(buffer_of(node, CANARY) + at, &node->disk.uuid);
	start_io(node, CANARY, read ? REQ_OP_READ : REQ_OP_WRITE, DST_DISK_CANARY_SECTOR,
		 CANARY_BYTES);
}

/* Returns the least sequence number that the disk must have, or 0 if it may have no superblock. */
static u64 least_sequence(const struct dstb_node *node)
{
	u64 last = data_race(node->disk.super_seq); /* an older one only demands less */

	/* The superblocks of a write-behind node may still be in its backlog. */
	if (dstb_node_is_write_behind(node))
		return dstb_node_is_whole_write_behind(node);
	/* One of the two places may be unwritable, and the other one have the write before. */
	return last > 1 ? last - 1 : last;
}

/**
 * dstb_super_check_begin() - begin to check the superblocks of a node, unless that is under way
 * @node:	the node
 *
 * Context: process, may sleep.
 */
void dstb_super_check_begin(struct dstb_node *node)
{
	struct dstb_super_check *check = &node->check;
	u32 copy;

	scoped_guard(spinlock_irq, &node->set->lock) {
		if (check->running || !READ_ONCE(node->set->started) || !dstb_node_is_up(node))
			return;
		WRITE_ONCE(check->due, jiffies + INTERVAL);
		check->least = least_sequence(node);
		if (!check->least || READ_ONCE(check->canary) == DSTB_CANARY_DROPPED)
			return;
		WRITE_ONCE(check->running, true);
	}
	for (copy = 0; copy < DST_DISK_COPIES; copy++)
		start_io(node, copy, REQ_OP_READ, copy * DST_DISK_SUPER_SECTORS, HEAD_BYTES);
	start_canary(node);
}

/* Sleeps until the check has ended, and a node that has failed it is down. */
void dstb_super_check_wait(struct dstb_node *node)
{
	/* Nothing waits for a write-behind node. A last copy may hang without a time limit. */
	if (!dstb_node_is_write_behind(node))
		dstb_wait_var(&node->check, !READ_ONCE(node->check.running), TASK_IDLE,
			      MAX_SCHEDULE_TIMEOUT);
}

static bool is_own(const struct dstb_node *node, const struct dst_disk_super *head)
{
	return !memcmp(head->magic, DST_DISK_MAGIC, sizeof(head->magic)) &&
	       !memcmp(head->node, &node->disk.uuid, sizeof(head->node));
}

static bool has_lost_canary(const struct dstb_node *node)
{
	const struct dstb_check_io *io = &node->check.ios[CANARY];
	u32 at;

	for (at = 0; at < CANARY_BYTES; at += SECTOR_SIZE)
		if (!memcmp(buffer_of(node, CANARY) + at, &node->disk.uuid, UUID_SIZE))
			return false;
	return !io->status;
}

enum finding { OVERWRITTEN, SET_BACK, GOOD };

/* One good superblock is enough: the next record mends the other one, also in a bad sector. */
static enum finding examine(const struct dstb_node *node)
{
	enum finding best = OVERWRITTEN;
	const struct dst_disk_super *head;
	u32 copy;

	if (has_lost_canary(node))
		return OVERWRITTEN;
	for (copy = 0; copy < DST_DISK_COPIES; copy++) {
		head = buffer_of(node, copy);
		if (node->check.ios[copy].status ||
		    (is_own(node, head) && le64_to_cpu(head->sequence) >= node->check.least))
			return GOOD;
		if (is_own(node, head))
			best = SET_BACK;
	}
	return best;
}

/* A missing canary is written, and read back, at once. Returns false until that is done. */
static bool keeps_data(struct dstb_node *node)
{
	struct dstb_super_check *check = &node->check;
	blk_status_t status = check->ios[CANARY].status;
	u8 canary = READ_ONCE(check->canary);

	/* A write mends a bad sector. */
	if (status && !dstb_status_is_neutral(status))
		WRITE_ONCE(check->canary, DSTB_CANARY_MISSING);
	if (status || canary == DSTB_CANARY_KEPT ||
	    !memcmp(buffer_of(node, CANARY), DST_DISK_OVERWRITTEN, sizeof(DST_DISK_OVERWRITTEN)))
		return true;
	if (canary == DSTB_CANARY_MISSING || has_lost_canary(node))
		canary++;
	else
		canary = DSTB_CANARY_KEPT;
	WRITE_ONCE(check->canary, canary);
	if (canary == DSTB_CANARY_KEPT)
		return true;
	WRITE_ONCE(check->due, jiffies);
	return false;
}

static void judge(struct dstb_node *node)
{
	enum finding finding = keeps_data(node) ? examine(node) : GOOD;

	if (finding == GOOD)
		return;
	/* A witness has no data to distrust, so it is admitted as after any outage. */
	WRITE_ONCE(node->disk.overwritten, finding == OVERWRITTEN && !node->config.witness);
	dstb_node_link_down(node, DSTB_ON_LOST, finding == OVERWRITTEN ? DSTB_OVERWRITTEN :
						"its disk was set back while it was in use");
}

static void check_work_fn(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, check.work);
	struct dstb_super_check *check = &node->check;
	bool ended;
	u32 i;

	scoped_guard(spinlock_irq, &node->lock) {
		ended = check->ended == NR_IOS;
		if (ended)
			check->ended = 0;
	}
	if (!ended) {
		if (dstb_super_check_is_due(node))
			dstb_super_check_begin(node);
		return;
	}
	/* Before the legs end, because the node can't get another link or disk until then. */
	judge(node);
	for (i = 0; i < NR_IOS; i++)
		dstb_node_leg_ended(&check->ios[i].leg, check->ios[i].status);
	scoped_guard(spinlock_irq, &node->set->lock)
		WRITE_ONCE(check->running, false);
	dstb_wake_var(check);
	dstb_wake_var(node->ep);
	if (dstb_super_check_is_due(node))
		queue_work(node->set->workers->io, work);
}

/* Prepares the checks of a new node. dstb_node_close_for_good() ends them. False without memory. */
bool dstb_super_check_init(struct dstb_node *node)
{
	INIT_WORK(&node->check.work, check_work_fn);
	node->check.due = jiffies;
	node->check.buffers = kmalloc(DST_DISK_COPIES * HEAD_BYTES + CANARY_BYTES, GFP_KERNEL);
	node->check.ios = kcalloc(NR_IOS, sizeof(*node->check.ios), GFP_KERNEL);
	return node->check.buffers && node->check.ios;
}

/* Frees what dstb_super_check_init() has allocated, also if that has failed. */
void dstb_super_check_exit(struct dstb_node *node)
{
	kfree(node->check.buffers);
	kfree(node->check.ios);
}
