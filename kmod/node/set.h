/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The nodes of one volume, and what they share. The higher layers build on this object.
 */
#ifndef _DSTB_SET_H
#define _DSTB_SET_H

#include <linux/mempool.h>

#include "endpoint/endpoint.h"
#include "format/settings.h"
#include "initiator/initiator.h"
#include "lib/device.h"
#include "lib/work.h"
#include "policy/interface.h"
#include "recovery/core.h"
#include "uapi/dst_netlink.h"

struct dstb_node_set;
struct dstb_meta_io;

/**
 * struct dstb_node_set_ops - what a set of nodes tells its owner
 * @init_node:	a node was allocated. Returns 0 or -ENOMEM
 * @commit:	the recovery core has something to commit. Any context
 * @changed:	the state that users see may have changed. Any context
 */
struct dstb_node_set_ops {
	int (*init_node)(struct dstb_node *node);
	void (*commit)(struct dstb_node_set *set);
	void (*changed)(struct dstb_node_set *set);
};

/**
 * struct dstb_shortage - what dstb_nodes_publish() has found about the copies. Read anywhere
 * @below_min:	an extent has fewer than min_copies
 * @few_shards:	after a rescue, an extent has fewer than k shards in sync
 * @some_wait:	requests for some extents may have to wait for copies: dstb_nodes_access()
 */
struct dstb_shortage {
	bool below_min;
	bool few_shards;
	bool some_wait;
};

/* Which rows of a volume with parity may be torn, although no request writes them. */
enum dstb_torn {
	DSTB_TORN_NONE,
	DSTB_TORN_KNOWN,	/* those of stalled transactions */
	DSTB_TORN_ANY,		/* so reads and the resync wait for the replay */
};

/**
 * struct dstb_node_set - the nodes of a volume
 * @client:	identifies the volume to the lower layers
 * @opts:	the options of this machine
 * @settings:	of the volume. They change under @lock. Read one with dstb_setting()
 * @ops:	callbacks to the volume
 * @owner:	for @ops
 * @endpoints:	the disks of the nodes
 * @map:	where the data is. An entry changes on @meta_wq, under @lock, and while the extent
 *		is locked exclusively. The whole map is replaced like @nodes
 * @binding:	the policy
 * @nr_nodes:	entries in @nodes
 * @nr_data:	nodes that hold data; they come first, and the rest are witnesses
 * @nodes:	the table. It changes only on @meta_wq, without requests and resync, and under
 *		@nodes_lock, @lock and the volume's control_lock. Other code uses dstb_nodes_at()
 * @nodes_lock:	keeps @nodes stable for code that sleeps
 * @max_sectors: longest request that every node takes, in sectors
 * @started:	the volume runs, so nodes may come and go
 * @paused:	writes wait, for a quorum or a quiesce. Under @lock
 * @quiesced:	a quiesce begins or lasts, so work that leads to a commit waits. Under @lock
 * @torn:	enum dstb_torn
 * @shortage:	whether some extents lack copies
 * @write_through: each write of a user has FUA, so no cache can lose it. True for a shared volume,
 *		and with parity
 * @losses:	how often written data was lost, for example with the cache of the last copy
 * @losses_seen: what @losses was at the last dstb_volume_clear(). Flushes fail while they differ
 * @epoch:	counts the flushes that were sent to any node
 * @joins:	grows when a node joins, or finishes its resync: dstb_nodes_retry_reads()
 * @lock:	irq-safe. The locks of a node and of the I/O path nest inside it
 * @core:	decides which nodes are in sync. Its record changes only on @meta_wq
 * @workers:	the workqueues of @endpoints
 * @meta_wq:	runs commits, joins and switches, one at a time
 * @store_wq:	writes the metadata of each node. Such a work waits only for its own disk
 * @mios:	one entry for each node; only works on @meta_wq use them
 * @meta_pool:	requests for the module's own I/O
 * @meta_bios:	bios for the module's own I/O
 * @bulk_pool:	requests for data, so that metadata never waits for a node that hangs
 * @bulk_bios:	bios for data
 * @faults:	fault injection for tests
 */
struct dstb_node_set {
	struct dstb_client client;
	struct dstb_options opts;
	struct dstb_settings settings;
	const struct dstb_node_set_ops *ops;
	void *owner;
	struct dstb_endpoints endpoints;
	struct dstb_map map;
	struct dstb_binding binding;
	u32 nr_nodes;
	u32 nr_data;
	struct dstb_node **nodes;
	struct mutex nodes_lock; /* protects nodes, nr_nodes */
	u32 max_sectors;
	bool started;
	bool paused;
	bool quiesced;
	u8 torn;
	struct dstb_shortage shortage;
	bool write_through;
	atomic_t losses;
	u32 losses_seen;
	atomic_t epoch;
	atomic_t joins;
	spinlock_t lock; /* protects core */
	struct dstb_core *core;
	struct dstb_workers *workers;
	struct workqueue_struct *meta_wq;
	struct workqueue_struct *store_wq;
	struct dstb_meta_io *mios;
	mempool_t meta_pool;
	struct bio_set meta_bios;
	mempool_t bulk_pool;
	struct bio_set bulk_bios;
	struct dstb_faults faults;
};

/* So dstb_client_kill() also wakes those who wait for the set. */
static_assert(offsetof(struct dstb_node_set, client) == 0);

/*
 * Returns node @i, or NULL past the end. The caller holds rcu_read_lock(), or has interrupts off.
 * The table may change meanwhile, so a loop may see a node twice or miss it. To ask the core about
 * the node, the caller needs a lock that keeps the table.
 */
static inline struct dstb_node *dstb_nodes_at(const struct dstb_node_set *set, u32 i)
{
	/* Load the count before the node: pairs with volume/table.c. */
	return i < smp_load_acquire(&set->nr_nodes) ? READ_ONCE(set->nodes[i]) : NULL;
}

static inline u64 dstb_setting(const struct dstb_node_set *set, enum dst_setting which)
{
	return READ_ONCE(set->settings.of[which]);
}

static inline u32 dstb_grace_ms(const struct dstb_node_set *set)
{
	return dstb_settings_grace_ms(dstb_setting(set, DST_SET_GRACE_MS), set->map.geo.copies);
}

/* Process context. */
static inline struct dstb_settings dstb_settings_get(struct dstb_node_set *set)
{
	guard(spinlock_irq)(&set->lock);
	return set->settings;
}

/* Process context. */
static inline void dstb_settings_set(struct dstb_node_set *set, const struct dstb_settings *new)
{
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < DST_NR_SETTINGS; i++)
		WRITE_ONCE(set->settings.of[i], new->of[i]);
}

/* Returns true if writes may be lost, and the operator has not confirmed that yet (R7). */
static inline bool dstb_nodes_lost_writes(const struct dstb_node_set *set)
{
	return !set->write_through && (u32)atomic_read(&set->losses) != READ_ONCE(set->losses_seen);
}

/* A scan calls this after each extent. It drops the lock now and then, so all may change. */
static inline void dstb_nodes_pause_scan(struct dstb_node_set *set, u32 extent)
	__must_hold(&set->lock)
{
	if ((extent + 1) % DSTB_SCAN_STEP)
		return;
	spin_unlock_irq(&set->lock);
	spin_lock_irq(&set->lock);
}

#endif /* _DSTB_SET_H */
