// SPDX-License-Identifier: GPL-2.0
/*
 * Digests take turns. A request of 48 bytes makes the target hash up to a MiB. So all connections
 * of a peer, at all exports, share one queue with one work item. A peer then uses at most one CPU
 * for digests, and another peer waits for at most one of them.
 */
#include <linux/slab.h>

#include "lib/fault.h"
#include "lib/work.h"
#include "target/target.h"

/**
 * struct dstb_digests - the digests that one peer waits for
 * @list:	in the list of all queues
 * @peer:	the peer
 * @users:	its connections; under dstb_target_lock
 * @added:	commands whose data was read, newest first
 * @taken:	older commands, oldest first; only @work uses this
 * @compute:	computes one digest, and replies
 * @work:	computes one digest, then queues itself behind the other peers
 */
struct dstb_digests {
	struct list_head list;
	struct dstb_peer peer;
	u32 users;
	struct llist_head added;
	struct llist_node *taken;
	void (*compute)(struct dstb_cmd *cmd);
	struct work_struct work;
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

/**
 * dstb_digests_add() - queue a DIGEST whose data was read
 * @queue:	of its peer. The caller keeps it alive: the command may end before this returns
 * @cmd:	the command
 *
 * Context: any.
 */
void dstb_digests_add(struct dstb_digests *queue, struct dstb_cmd *cmd)
{
	llist_add(&cmd->ready, &queue->added);
	queue_work(dstb_digest_wq, &queue->work);
}

/**
 * dstb_digests_get() - find or make the queue of a peer
 * @peer:	the peer
 * @compute:	computes one digest, and replies
 *
 * Context: process, may sleep; dstb_target_lock held.
 * Return: the queue, with one user more; NULL without memory.
 */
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

/**
 * dstb_digests_put() - the reverse of dstb_digests_get()
 * @queue:	the queue, which has no command of this user any more; or NULL
 *
 * Context: process, may sleep; dstb_target_lock held.
 */
void dstb_digests_put(struct dstb_digests *queue)
{
	if (!queue || --queue->users)
		return;
	list_del(&queue->list);
	cancel_work_sync(&queue->work);
	kfree(queue);
}
