// SPDX-License-Identifier: GPL-2.0
/*
 * The watch runs once a second. It renews the lease for reads, and looks for silent nodes.
 *
 * A target answers a PING only while the session is valid. So an answer proves that no other writer
 * had claimed that node when the PING was sent (Gray and Cheriton, "Leases", 1989).
 */
#include <linux/delay.h>

#include "members/members.h"

#define LEASE_MS	5000
#define DRIFT_MS	500	/* the clocks of two machines may differ by so much in a lease */
#define SHOW_MS		3000	/* status names a node that is silent for so long */
#define SILENT_MS	7000	/* a node of a mirror is lost then, unless --io-timeout is given */

/* Returns the jiffies since the target last confirmed the session; 0 for a local disk. */
static unsigned long unheard(const struct dstb_node *node, unsigned long now)
{
	const struct dstb_node_ops *ops = READ_ONCE(node->ops);
	unsigned long heard = ops->heard ? ops->heard(node) : now;

	return time_before(heard, now) ? now - heard : 0;
}

/* Extends the lease as far as the answers of the nodes allow. Needs process context. */
void dstb_lease_renew(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	unsigned long lease = msecs_to_jiffies(LEASE_MS), now = jiffies, age;
	bool renewed[DSTB_MAX_MEMBERS] = {};
	u32 i;

	spin_lock_irq(&set->lock);
	for (age = 0; age < lease; age += HZ / 4) {
		for (i = 0; i < set->nr_nodes; i++)
			renewed[i] = set->nodes[i]->up && unheard(set->nodes[i], now) <= age;
		if (dstb_core_has_lease(set->core, renewed))
			break;
	}
	WRITE_ONCE(members->path->lease_end, now - age + lease);
	spin_unlock_irq(&set->lock);
}

/* Sleeps until the lease of an earlier writer has ended. */
void dstb_lease_wait(void)
{
	msleep(LEASE_MS + DRIFT_MS);
}

/*
 * A silent local disk counts as lost, like a broken connection. Its metadata I/O is abandoned at
 * once, which lets the meta_wq go on. Data follows when a commit calls the disk outdated. Before
 * that, an election could choose the disk with pages that were changed (R10).
 */
static void watch_local_disk(struct dstb_node *node, unsigned long answered, const char *reason)
{
	/* Pairs with dstb_node_bdev_track() */
	struct dstb_tracker *tracker = smp_load_acquire(&node->local.tracker);

	if (!tracker || !dstb_node_may_give_up(node, DSTB_GIVE_UP_BROKEN))
		return;
	node->local.silent_since = answered;
	if (READ_ONCE(node->up)) {
		dstb_member_lost(node, 0, reason);
		dstb_member_reconnect(node);
	}
	dstb_tracker_abandon(tracker, !READ_ONCE(node->data_state) && !READ_ONCE(node->recorded));
}

/* An abort takes effect later. So only one slow disk is aborted in a round, never the last copy. */
static void watch_node(struct dstb_node *node, u32 *aborted)
{
	const struct dstb_node_ops *ops = READ_ONCE(node->ops);
	struct dstb_node_set *set = node->set;
	u32 timeout_ms = READ_ONCE(set->opts.io_timeout_ms);
	u32 limit = timeout_ms ?: SILENT_MS, disk_ms, peer_ms = 0;
	unsigned long answered;
	char reason[48] = "";

	if (!dstb_node_busy(node))
		WRITE_ONCE(node->answered, jiffies);
	answered = READ_ONCE(node->answered);
	disk_ms = jiffies_to_msecs(jiffies - answered);
	if (ops->silence)
		peer_ms = jiffies_to_msecs(ops->silence(node));
	if (disk_ms >= SHOW_MS || (set->has_bitmap && peer_ms >= SHOW_MS))
		scnprintf(reason, sizeof(reason), "no answer for %u s",
			  max(disk_ms, peer_ms) / 1000);
	else if (READ_ONCE(node->disk.one_super))
		strscpy(reason, "one of its two superblocks can't be written");
	spin_lock_irq(&set->lock);
	if (node->ready && dstb_node_in_sync(node))
		dstb_node_set_state(node, DST_NODE_STATE_IN_SYNC, reason);
	spin_unlock_irq(&set->lock);
	if (set->has_bitmap && disk_ms >= max_t(u32, limit, SHOW_MS))
		watch_local_disk(node, answered, reason);
	/* With --io-timeout, the session has its own limit for each request. */
	if (!set->has_bitmap || !ops->abort || timeout_ms)
		return;
	/* A node that was given up may still have requests. */
	if (!READ_ONCE(node->up) && !dstb_node_busy(node))
		return;
	if (peer_ms >= limit)
		ops->abort(node, "the peer stopped responding");
	else if (disk_ms >= limit && dstb_node_may_give_up(node, DSTB_GIVE_UP_ABSENT) &&
		 !(*aborted)++)
		ops->abort(node, "its disk stopped responding");
}

void dstb_watch_work_fn(struct work_struct *work)
{
	struct dstb_members *members =
		container_of(to_delayed_work(work), struct dstb_members, watch_work);
	struct dstb_node *node;
	u32 aborted = 0, i;

	dstb_lease_renew(members);
	if (READ_ONCE(members->path->nr_held) && !READ_ONCE(members->set->paused) &&
	    !dstb_mapping_lost(&members->set->map))
		queue_work(members->set->workers->submit, &members->path->held_work);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(members->set, i)); i++)
		watch_node(node, &aborted);
	rcu_read_unlock();
	queue_delayed_work(dstb_watch_wq, &members->watch_work, HZ);
}
