// SPDX-License-Identifier: GPL-2.0
/*
 * Fair queuing of DIGEST commands. A request of 48 bytes makes the target hash up to a MiB. So all
 * connections of a peer, at all exports, share one queue with one work item. A peer then uses at
 * most one CPU for digests, and delays another peer by at most one digest.
 */
#include <linux/slab.h>

#include "lib/fault.h"
#include "lib/work.h"
#include "target/target.h"

/* The pending digests of one peer. */
struct dstb_digests {
	struct list_head list;
	struct dstb_peer peer;
	u32 users;			/* connections; under dstb_target_lock */
	struct llist_head added;	/* commands whose data was read, newest first */
	struct llist_node *taken;	/* older commands, oldest first; private to @work */
	void (*compute)(struct dstb_cmd *cmd); /* computes one digest, and replies */
	struct work_struct work;	/* does one digest, then requeues behind other peers */
};

static LIST_HEAD(queues); /* under dstb_target_lock */

static void digest_work_fn(struct work_struct *work)
{
	struct dstb_digests *queue = container_of(work, struct dstb_digests, work);
	struct llist_node *first;

	first = queue->taken ?: llist_reverse_order(llist_del_all(&queue->added));
	if (!first)
		return;
	queue->taken = first->next;
	dstb_fault_wait(&dstb_target_faults, &dstb_target_faults.digest_ms);
	queue->compute(llist_entry(first, struct dstb_cmd, ready));
	if (queue->taken || !llist_empty(&queue->added))
		queue_work(dstb_digest_wq, work);
}

/*
 * Queues a DIGEST whose data was read, from any context. The caller must keep @queue alive, because
 * the command may complete before this returns.
 */
void dstb_digests_add(struct dstb_digests *queue, struct dstb_cmd *cmd)
{
	llist_add(&cmd->ready, &queue->added);
	queue_work(dstb_digest_wq, &queue->work);
}

/* Finds or creates the queue of a peer, and adds a user. Returns NULL if out of memory. */
struct dstb_digests *dstb_digests_get(const struct dstb_peer *peer,
				      void (*compute)(struct dstb_cmd *cmd))
{
	struct dstb_digests *queue;

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry(queue, &queues, list) {
		if (dstb_peer_equal(&queue->peer, peer)) {
			queue->users++;
			return queue;
		}
	}
	queue = kzalloc(sizeof(*queue), GFP_KERNEL);
	if (!queue)
		return NULL;
	queue->peer = *peer;
	queue->users = 1;
	queue->compute = compute;
	INIT_WORK(&queue->work, digest_work_fn);
	list_add(&queue->list, &queues);
	return queue;
}

/* The caller holds dstb_target_lock, and has no command in @queue. @queue may be NULL. */
void dstb_digests_put(struct dstb_digests *queue)
{
	if (!queue || --queue->users)
		return;
	list_del(&queue->list);
	cancel_work_sync(&queue->work);
	kfree(queue);
}
