// SPDX-License-Identifier: GPL-2.0
/*
 * Sets up a bare set. Its recovery core is empty, and it never starts. So its nodes serve only
 * I/O that may go to a node in any state, and no leg waits for them.
 */
#include <linux/random.h>
#include <linux/slab.h>

#include "attach/bare.h"

static void fill_stacking(const struct dstb_client *client, struct dst_wire_hello *hello)
{
	const struct dstb_node_set *set = container_of(client, struct dstb_node_set, client);

	dstb_stacking_fill_disk(client, READ_ONCE(set->device->disk), hello);
}

/**
 * dstb_bare_init() - prepare a set without nodes
 * @set:	zeroes, except for its device. The caller allocates the nodes, which are in no table
 * @like:	has the name, the uuid, the namespace and the failover time
 * @opts:	how the nodes are used
 * @ops:	their callbacks, with dstb_bare_init_node()
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_bare_exit() in both cases.
 */
int dstb_bare_init(struct dstb_node_set *set, const struct dstb_client *like,
		   const struct dstb_options *opts, const struct dstb_node_set_ops *ops)
{
	dstb_client_set_name(&set->client, like->name);
	set->client.uuid = like->uuid;
	set->client.net = like->net;
	set->client.failover_ms = like->failover_ms;
	set->client.instance = get_random_u64() ?: 1;
	set->client.depth = 1;
	set->client.fill_stacking = fill_stacking;
	set->opts = *opts;
	set->ops = ops;
	spin_lock_init(&set->lock);
	set->core = kvzalloc(sizeof(*set->core), GFP_KERNEL);
	set->workers = dstb_workers_create();
	return set->core && set->workers ? dstb_meta_io_init(set) : -ENOMEM;
}

/**
 * dstb_bare_exit() - the reverse of dstb_bare_init()
 * @set:	the set; its nodes are destroyed
 *
 * Context: process, may sleep.
 */
void dstb_bare_exit(struct dstb_node_set *set)
{
	dstb_meta_io_exit(set);
	dstb_workers_put(set->workers);
	kvfree(set->core);
}

static void ignore_events(struct work_struct *work)
{
}

/* The init_node() of a bare set: no worker handles the events of its nodes. */
int dstb_bare_init_node(struct dstb_node *node)
{
	INIT_WORK(&node->events.work, ignore_events);
	disable_work(&node->events.work);
	return 0;
}
