// SPDX-License-Identifier: GPL-2.0
/*
 * The bits cover what the caches of the nodes hold. So a flush comes before a bit is cleared, and a
 * flush that fails makes all marked regions unclean.
 */
#include "node/meta_io.h"
#include "regions/regions.h"

/**
 * dstb_write_intent_all_unclean() - mark all regions whose bit is set as unclean
 * @wi:		the bitmap of the volume
 *
 * A copy in sync may have lost recent writes that other copies have. Reads use the first copy until
 * all are equal again.
 *
 * Context: any.
 */
void dstb_write_intent_all_unclean(struct dstb_write_intent *wi)
{
	struct dstb_node_set *set = wi->set;
	unsigned long flags;
	u32 nr;

	if (!wi->bits)
		return;
	/* Make the resync repeat the region that it is comparing now. */
	spin_lock_irqsave(&set->lock, flags);
	WRITE_ONCE(wi->all_unclean_gen, wi->all_unclean_gen + 1);
	spin_unlock_irqrestore(&set->lock, flags);
	dstb_stale_add(wi, NULL, 0, NULL, U32_MAX);
	/* Shards are written with FUA, and there is no first copy to make the others equal to. */
	if (!dstb_has_parity(&set->map.geo)) {
		guard(rcu)(); /* resize.c replaces the bitmaps */
		for_each_set_bit(nr, wi->bits, wi->nr_regions)
			set_bit(nr, wi->unclean);
	}
	if (!READ_ONCE(set->client.dead) && READ_ONCE(set->started))
		wi->ops->unclean(set);
}

/**
 * dstb_write_intent_check_flush() - mark regions as unclean if a flush has failed
 * @wi:		the bitmap of the volume
 *
 * This happens at most once a second, because the resync then compares all of them again. No bit is
 * cleared in the meantime.
 *
 * Context: process; the volume's meta_wq.
 * Return: true if it must be called again in a second.
 */
bool dstb_write_intent_check_flush(struct dstb_write_intent *wi)
{
	if (!READ_ONCE(wi->flush_failed))
		return false;
	if (time_before(jiffies, wi->flush_failed_at + HZ))
		return true;
	/* Clear the flag, then read the bits: pairs with dstb_write_intent_flush_failed(). */
	smp_store_mb(wi->flush_failed, false);
	wi->flush_failed_at = jiffies;
	dstb_write_intent_all_unclean(wi);
	return false;
}

/**
 * dstb_write_intent_flush_failed() - report a failed flush of a node that stays in use
 * @wi:		the bitmap of the volume
 *
 * The commit work then calls dstb_write_intent_check_flush(). The caller fails the request.
 *
 * Context: any.
 */
void dstb_write_intent_flush_failed(struct dstb_write_intent *wi)
{
	/* Store after the bits of the writes: pairs with dstb_write_intent_check_flush(). */
	smp_store_release(&wi->flush_failed, true);
	dstb_nodes_kick_commit(wi->set);
}

/* Runs as soon as a flush fails: the next flush of the node may succeed, and hide the loss. */
static void handle_failure(const struct dstb_meta_io *mio)
{
	dstb_node_error(mio->node, mio->status, "a flush");
	if (mio->status != BLK_STS_TRANSPORT && dstb_node_flush_failed(mio->node))
		dstb_write_intent_all_unclean(mio->arg);
}

static struct dstb_meta_io flush_io(struct dstb_write_intent *wi, struct dstb_node *node)
{
	return (struct dstb_meta_io) {
		.node = node, .op = REQ_OP_FLUSH, .failed = handle_failure, .arg = wi,
	};
}

/* Flushes one node, if it may have a cache. Returns false if that has failed. Sleeps. */
bool dstb_write_intent_flush_node(struct dstb_write_intent *wi, struct dstb_node *node)
{
	struct dstb_meta_io mio = flush_io(wi, node);

	if (dstb_node_may_cache(node))
		dstb_meta_io_run(wi->set, &mio, 1);
	return !mio.status;
}

/**
 * dstb_write_intent_flush_by() - flush all nodes that are not outdated
 * @wi:		the write-intent bitmap
 * @nodes:	NULL, or a bit for each node to flush. The bits of those that fail are cleared
 * @mios:	memory for the flushes
 * @room:	its length. So many nodes are flushed at a time
 * @deadline:	may be NULL
 *
 * Context: process, may sleep. The table of nodes does not change.
 * Return: true if the data on these nodes is durable.
 */
bool dstb_write_intent_flush_by(struct dstb_write_intent *wi, unsigned long *nodes,
				struct dstb_meta_io *mios, u32 room, struct dstb_deadline *deadline)
{
	struct dstb_node_set *set = wi->set;
	struct dstb_node *node;
	u32 next = 0, nr;
	bool ok = true;

	while (next < set->nr_data) {
		for (nr = 0; nr < room && next < set->nr_data; next++) {
			node = set->nodes[next];
			if (dstb_node_may_cache(node) && dstb_node_is_awaited(node) &&
			    (!nodes || test_bit(next, nodes)))
				mios[nr++] = flush_io(wi, node);
		}
		dstb_meta_io_run_by(set, mios, nr, deadline);
		while (nr--) {
			ok &= !mios[nr].status;
			if (mios[nr].status && nodes)
				__clear_bit(mios[nr].node->index, nodes);
		}
	}
	/* If another flush has failed, dstb_write_intent_check_flush() still needs the bits. */
	return ok && !READ_ONCE(wi->flush_failed);
}

/* Like dstb_write_intent_flush_by(). On the meta_wq, or after dstb_write_intent_stop(). */
bool dstb_write_intent_flush(struct dstb_write_intent *wi, unsigned long *nodes)
{
	return dstb_write_intent_flush_by(wi, nodes, wi->set->mios, DSTB_MAX_NODES, NULL);
}
