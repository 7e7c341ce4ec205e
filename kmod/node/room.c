// SPDX-License-Identifier: GPL-2.0
/*
 * A node is full from a write that its disk refuses for lack of space, until a test finds room.
 * moves/recheck.c does that test: it writes the refused place again.
 *
 * A little room passes the test, and a resync or a move uses it up at once. So the pause before a
 * test doubles each time that a node is soon full again.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "node/node.h"

#define FIRST_PAUSE	(10UL * HZ)
#define LONGEST_PAUSE	(160UL * HZ)
#define FULL_AGAIN_TIME	(600 * HZ)	/* full again within this time: there was little room */

/**
 * dstb_room_refused() - note that a disk has had no space for a leg
 * @leg:	the leg
 *
 * Context: any.
 */
void dstb_room_refused(const struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	struct dstb_room *room = &node->disk.room;
	unsigned long flags;
	bool news;

	spin_lock_irqsave(&room->lock, flags);
	news = !room->full;
	if (news) {
		room->pause = jiffies - room->found < FULL_AGAIN_TIME ? 2 * room->pause : 0;
		room->pause = clamp(room->pause, FIRST_PAUSE, LONGEST_PAUSE);
		room->place.nr_sectors = 0;
	}
	/* A flush has no place. Only the meta_wq may write the metadata. */
	if (leg->req->nr_sectors && leg->sector >= node->set->map.geo.data_offset) {
		room->place.sector = leg->sector;
		room->place.nr_sectors = leg->req->nr_sectors;
	}
	room->place.serial++;
	WRITE_ONCE(room->due, jiffies + room->pause);
	WRITE_ONCE(room->full, true);
	spin_unlock_irqrestore(&room->lock, flags);
	if (news)
		pr_warn("volume %s: node %u: " DSTB_NO_SPACE "\n", node->set->client.name,
			node->number);
}

/**
 * dstb_room_begin_test() - get the place of the last write that a full node has refused
 * @node:	the node
 *
 * Context: process.
 * Return: the place. The next test is due after another pause.
 */
struct dstb_refusal dstb_room_begin_test(struct dstb_node *node)
{
	guard(spinlock_irq)(&node->disk.room.lock);
	WRITE_ONCE(node->disk.room.due, jiffies + node->disk.room.pause);
	return node->disk.room.place;
}

/**
 * dstb_room_found() - end the state of being full
 * @node:	the node
 * @tested:	the place that it has taken; or NULL if the operator says that it has room
 *
 * Context: process.
 * Return: false if it was not full, or has refused another write since the test began.
 */
bool dstb_room_found(struct dstb_node *node, const struct dstb_refusal *tested)
{
	struct dstb_room *room = &node->disk.room;

	guard(spinlock_irq)(&room->lock);
	if (!room->full || (tested && tested->serial != room->place.serial))
		return false;
	if (!tested)
		room->pause = 0;
	room->found = jiffies;
	WRITE_ONCE(room->full, false);
	WRITE_ONCE(room->has_left, false);
	return true;
}

/* Returns true if a node has left the service, and its resync waits for room. Any context. */
bool dstb_room_is_awaited(const struct dstb_node *node)
{
	return dstb_node_is_full(node) && READ_ONCE(node->disk.room.has_left);
}

/**
 * dstb_room_may_be_made() - check whether discards could end the wait of a node for room
 * @node:	the node
 *
 * Context: any, with the lock of the node set.
 * Return: true if trims or moves have left it less data to hold than it had when it was full.
 */
bool dstb_room_may_be_made(const struct dstb_node *node)
{
	return dstb_room_is_awaited(node) && dstb_node_max_erase(node, REQ_OP_DISCARD) &&
	       node->set->map.subextents[node->index] < node->disk.room.subextents;
}

/**
 * dstb_nodes_write_error() - name the error of a write whose zeroes or metadata were not stored
 * @set:	the nodes of the volume
 *
 * Context: any.
 * Return: BLK_STS_NOSPC if a copy in sync or a last holder is full, else BLK_STS_IOERR.
 */
blk_status_t dstb_nodes_write_error(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (dstb_node_is_full(node) && dstb_node_is_source(node))
			return BLK_STS_NOSPC;
	return BLK_STS_IOERR;
}
