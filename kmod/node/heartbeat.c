// SPDX-License-Identifier: GPL-2.0
/*
 * A heartbeat writes zeroes to an unused block of the metadata area, durably. Each disk gets one
 * regularly, so that a dead disk of an idle volume is noticed. The recovery core also takes it as
 * the evidence on which it gives another copy up. A slow node gets one each second, as its test.
 *
 * It needs neither memory nor the meta_wq, which may be waiting for the disk that is outdating.
 */
#include <linux/wait_bit.h>

#include "node/account.h"
#include "node/node.h"

#define INTERVAL	(30 * HZ)
#define RETRY		HZ	/* the interval for a disk that fails its heartbeats */
#define COMMAND_WAIT	(15 * HZ) /* for the heartbeats of a command */
#define PLACES		2	/* one bad sector must not fail the disk */
#define BYTES		4096U
#define PENDING		(-1)

static void end_leg(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_heartbeat *beat = container_of(leg, struct dstb_heartbeat, leg);
	struct dstb_node_set *set = leg->node->set;
	unsigned long flags;

	/* The work may run at once, and the node be freed then. It waits for this lock. */
	spin_lock_irqsave(&leg->node->lock, flags);
	beat->result = (__force int)status;
	queue_work(set->workers->io, &beat->work);
	spin_unlock_irqrestore(&leg->node->lock, flags);
}

/*
 * A link with little bandwidth is still fast for a short write. So the heartbeat of a slow node is
 * as long as its last timed write.
 */
static u32 count_blocks(const struct dstb_node *node)
{
	u32 sectors = dstb_node_is_slow(node) ? READ_ONCE(node->ep->timing.sectors) : 0;

	BUILD_BUG_ON(ARRAY_SIZE(node->heartbeat.vecs) * BYTES >
		     DST_DISK_UNUSED_SECTORS / (2 * PLACES) * SECTOR_SIZE);
	return clamp_t(u32, sectors / (BYTES >> SECTOR_SHIFT), 1, ARRAY_SIZE(node->heartbeat.vecs));
}

static void send_heartbeat(struct dstb_node *node)
{
	struct dstb_heartbeat *beat = &node->heartbeat;
	u32 place = 1 + 2 * (beat->errors % PLACES), nr = count_blocks(node), i;

	for (i = 0; i < nr; i++)
		bvec_set_page(&beat->vecs[i], ZERO_PAGE(0), BYTES, 0);
	bio_init(&beat->bio, NULL, beat->vecs, nr, REQ_OP_WRITE);
	beat->bio.bi_vcnt = nr;
	beat->bio.bi_iter.bi_size = nr * BYTES;
	beat->req = (struct dstb_request) {
		.end = end_leg, .bio = &beat->bio, .data = &beat->bio, .op = REQ_OP_WRITE,
		.opf = REQ_SYNC | REQ_META | REQ_FUA, .nr_sectors = bio_sectors(&beat->bio),
		.nr_legs = 1, .internal = true, .reach = DSTB_REACH_UP,
	};
	memset(&beat->leg, 0, sizeof(beat->leg));
	beat->leg.req = &beat->req;
	beat->leg.node = node;
	beat->leg.sector = DST_DISK_UNUSED_SECTOR + place * DST_DISK_UNUSED_SECTORS / (2 * PLACES);
	beat->leg.started_ns = dstb_meter_start();
	dstb_node_leg_begins(&beat->leg);
	if (dstb_leg_may_start(&beat->leg))
		dstb_node_start(&beat->leg);
	else
		dstb_leg_end(&beat->leg, BLK_STS_TRANSPORT);
}

static void end_heartbeat(struct dstb_node *node, blk_status_t status)
{
	struct dstb_heartbeat *beat = &node->heartbeat;
	struct dstb_node_set *set = node->set;
	bool failed = status && status != BLK_STS_TRANSPORT;
	bool other_place = failed && ++beat->errors % PLACES;

	if (failed && !other_place)
		dstb_node_error(node, status, "a test write");
	spin_lock_irq(&set->lock);
	beat->in_flight = false;
	beat->due = jiffies + (other_place ? 0 : status ? RETRY : INTERVAL);
	if (status != BLK_STS_TRANSPORT && !other_place) {
		bool was_failing = set->core->members[node->index].marks & DSTB_MARK_FAILING;

		dstb_core_end_heartbeat(set->core, node->index, !status);
		dstb_nodes_publish(set);
		/* A node that is up may have waited for this one. */
		if (was_failing != failed)
			dstb_nodes_kick_commit(set);
	}
	spin_unlock_irq(&set->lock);
	if (!status)
		beat->errors = 0;
	dstb_node_leg_ended(&beat->leg, other_place ? BLK_STS_TRANSPORT : status);
	wake_up_var(node->ep);
}

/* Returns true if a heartbeat must be sent now, and tells the recovery core. */
static bool begin_heartbeat(struct dstb_node *node)
{
	struct dstb_heartbeat *beat = &node->heartbeat;
	struct dstb_core *core = node->set->core;

	lockdep_assert_held(&node->set->lock);
	if (beat->in_flight || !dstb_node_is_up(node))
		return false;
	if (time_before(jiffies, beat->due) &&
	    !(dstb_core_needs_evidence(core) &&
	      dstb_core_counts(core, node->index, DSTB_OTHERS_READY) &&
	      !dstb_core_counts(core, node->index, DSTB_OTHERS_PROVEN)))
		return false;
	if (dstb_node_is_ready(node))
		dstb_core_begin_heartbeat(core, node->index);
	beat->in_flight = true;
	return true;
}

static void heartbeat_work_fn(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, heartbeat.work);
	int result = PENDING;
	bool send;

	spin_lock_irq(&node->lock);
	swap(result, node->heartbeat.result);
	spin_unlock_irq(&node->lock);
	if (result != PENDING)
		end_heartbeat(node, (__force blk_status_t)result);
	spin_lock_irq(&node->set->lock);
	send = result != (__force int)BLK_STS_TRANSPORT && begin_heartbeat(node);
	spin_unlock_irq(&node->set->lock);
	if (send)
		send_heartbeat(node);
}

/* Prepares the heartbeats of a new node. dstb_node_close_for_good() ends them. */
void dstb_heartbeat_init(struct dstb_node *node)
{
	INIT_WORK(&node->heartbeat.work, heartbeat_work_fn);
	node->heartbeat.result = PENDING;
	node->heartbeat.due = jiffies + INTERVAL;
}

/**
 * dstb_heartbeat_tick() - send the regular heartbeat of a node if it is due
 * @node:	the node
 * @silent:	its disk makes no progress. A heartbeat that only waits in a long queue is not late
 *
 * Context: process; does not sleep.
 */
void dstb_heartbeat_tick(struct dstb_node *node, bool silent)
{
	struct dstb_heartbeat *beat = &node->heartbeat;
	struct dstb_node_set *set = node->set;

	spin_lock_irq(&set->lock);
	if (!beat->in_flight && dstb_node_is_up(node) && time_after_eq(jiffies, beat->due)) {
		queue_work(set->workers->io, &beat->work);
	} else if (beat->in_flight && dstb_node_is_ready(node) && silent) {
		dstb_core_late_heartbeat(set->core, node->index);
		dstb_nodes_publish(set);
		dstb_nodes_kick_commit(set);
	}
	spin_unlock_irq(&set->lock);
}

static bool has_ended(struct dstb_node *node)
{
	bool ended;

	spin_lock_irq(&node->set->lock);
	ended = !dstb_node_is_ready(node) ||
		(!node->heartbeat.in_flight && time_before(jiffies, node->heartbeat.due));
	spin_unlock_irq(&node->set->lock);
	return ended;
}

/**
 * dstb_heartbeat_all() - find out now which nodes in service have died
 * @set:	the nodes; their table does not change meanwhile
 *
 * Context: process; sleeps for up to COMMAND_WAIT.
 */
void dstb_heartbeat_all(struct dstb_node_set *set)
{
	unsigned long end = jiffies + COMMAND_WAIT;
	u32 i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_nodes; i++) {
		if (!dstb_node_is_ready(set->nodes[i]))
			continue;
		set->nodes[i]->heartbeat.due = jiffies;
		queue_work(set->workers->io, &set->nodes[i]->heartbeat.work);
	}
	spin_unlock_irq(&set->lock);
	for (i = 0; i < set->nr_nodes; i++)
		wait_var_event_timeout(set->nodes[i]->ep, has_ended(set->nodes[i]),
				       max_t(long, end - jiffies, 0));
}
