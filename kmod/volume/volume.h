/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Volumes: a block device over an ordered set of nodes.
 */
#ifndef _DSTB_VOLUME_H
#define _DSTB_VOLUME_H

#include <linux/bio.h>
#include <linux/blkdev.h>
#include <linux/completion.h>
#include <linux/kref.h>
#include <linux/list.h>
#include <linux/mempool.h>
#include <linux/mutex.h>
#include <linux/percpu-refcount.h>
#include <linux/semaphore.h>
#include <linux/spinlock.h>
#include <linux/uuid.h>
#include <linux/workqueue.h>

#include "lib/device.h"
#include "lib/fault.h"
#include "lib/range_lock.h"
#include "lib/work.h"
#include "net/addr.h"
#include "policy/mapping.h"
#include "recovery/core.h"
#include "regions/write_intent.h"
#include "uapi/dst_netlink.h"

struct dstb_node;
struct dstb_raw;
struct dstb_super;
struct dstb_sync;
struct netlink_ext_ack;
struct seq_file;

#define DSTB_PATH_EXPORT	"export:"	/* then the name of a local export */

/**
 * struct dstb_node_config - where a node of a new volume is
 * @path:	a local block device, or DSTB_PATH_EXPORT and the name of a local export, which is
 *		used without a socket; empty for a remote node
 * @addr:	a remote node's address
 * @export:	a remote node's export
 * @dev:	what @path means to who has said it: dstb_node_find(); 0: not looked up
 * @weight:	relative share of data
 * @zone:	failure domain
 * @witness:	votes, holds no data; such nodes come last
 */
struct dstb_node_config {
	char path[DSTB_PATH_LEN];
	struct dstb_addr addr;
	char export[DSTB_EXPORT_NAME_LEN];
	dev_t dev;
	u32 weight;
	u32 zone;
	bool witness;
};

/**
 * struct dstb_volume_config - what a volume is made from
 * @name:	name, 1 to 27 characters
 * @uuid:	null for a new one
 * @policy:	name of a registered policy
 * @read_only:	no writes
 * @role:	enum dst_role, how remote nodes are opened
 * @connections: connections a remote node, at most; 0 for the default
 * @io_timeout_ms: a remote request that takes longer fails its node; 0 for the default
 * @overwrite:	take media that are not blank
 * @no_wait:	requests that would wait for a node or a quorum fail
 * @checksum:	resync compares digests first
 * @degraded:	assemble without a quorum
 * @takeover:	assemble although another one has the nodes
 * @grace_given: @grace_ms is not the default
 * @grace_ms:	how long a lost node is waited for
 * @nr_params:	how many parameters
 * @params:	for the policy
 * @nr_nodes:	1..DSTB_MAX_NODES
 * @nodes:	in order
 */
struct dstb_volume_config {
	char name[DSTB_VOLUME_NAME_LEN];
	uuid_t uuid;
	char policy[DSTB_POLICY_NAME_LEN];
	bool read_only;
	u32 role;
	u32 connections;
	u32 io_timeout_ms;
	bool overwrite;
	bool no_wait;
	bool checksum;
	bool degraded;
	bool takeover;
	bool grace_given;
	u32 grace_ms;
	u32 nr_params;
	struct dstb_param params[DSTB_MAX_PARAMS];
	u32 nr_nodes;
	struct dstb_node_config *nodes;
};

/**
 * struct dstb_io_pools - what requests are made from
 * @io:		of struct dstb_io with room for the layout's copies
 * @flush:	of struct dstb_io with room for a leg on every node with data
 */
struct dstb_io_pools {
	mempool_t *io;
	mempool_t *flush;
};

/**
 * struct dstb_io_queue - limits how many shared workers the requests of one volume occupy
 * @lock:	irq-safe, inside all other locks
 * @active:	requests on the workqueue, at most DSTB_WORK_SHARE
 * @waiting:	the others, by their overlap.wait
 */
struct dstb_io_queue {
	spinlock_t lock; /* protects active, waiting */
	u32 active;
	struct list_head waiting;
};

#define DSTB_MAX_DEPTH	16U	/* volumes of one kernel on each other */

/**
 * struct dstb_volume - a volume
 * @list:	in the list of volumes, under its mutex
 * @serial:	one more than that of the volume made before; the list is in this order
 * @kref:	the list's, the disk's and each user's of dstb_volume_get()
 * @name:	its name
 * @uuid:	its identity
 * @net:	the network namespace it was made in; stopped when that ends
 * @disk:	the block device
 * @device:	its name, openers and links in sysfs
 * @users:	one reference for each who looks at it or changes it; killed by stop, first
 * @unused:	@users is zero
 * @inflight:	one reference for each bio (piece) under way and each submitter; killed by stop,
 *		and for a moment by dstb_io_freeze()
 * @drained:	@inflight is zero
 * @frozen:	it is killed for a moment only: requests wait in @held. Under @lock
 * @ended:	it is killed for good. Under @lock
 * @map:	its policy
 * @nr_nodes:	how many nodes
 * @nr_data:	of them hold data; the rest are witnesses
 * @nodes:	the nodes, DSTB_MAX_NODES of them at most. They may change while it runs, with no
 *		request under way, on the meta_wq, resync stopped, and under @control_lock,
 *		@nodes_lock and @member_lock. Who has none of these asks dstb_volume_node()
 * @nodes_lock:	for who goes through them and sleeps
 * @depth:	volumes of this kernel that lie on each other, with this one on top
 * @max_sectors: longest request that every node takes, in sectors
 * @max_discard: longest DISCARD that is no span, in sectors; 0: none
 * @max_write_zeroes: longest WRITE_ZEROES, in sectors; 0: none
 * @pools:	of its requests
 * @erasing:	how many more discards and zeroes may be under way
 * @erases:	those that were held, and go on. Under @lock
 * @erase_work:	sends them
 * @copy_bios:	for writes that are acknowledged before all legs are done
 * @zeroes:	the page of zeroes, a granule of it; NULL with one copy
 * @early:	the policy has asked for that; set once
 * @nr_early:	such writes under way. Under @lock
 * @nr_early_legs: those of them with legs under way. Under @lock
 * @early_hold:	there must be no more of them for now: who is in sync is to change. Under @lock
 * @flushes:	flushes that wait for them. Under @lock
 * @overlap:	writes with several copies under way
 * @workers:	the workqueues that it shares with other volumes; set when its nodes are open
 * @later:	requests that go on in a worker
 * @flushed:	bios whose flush is done, and whose data is to be written. Under @lock
 * @flushed_work: writes it
 * @lock:	protects @state, @reason, @held, @parked; irq-safe
 * @state:	enum dst_volume_state; read without the lock on the fast path
 * @reason:	a sentence for people
 * @fault:	what the policy answered wrongly. Under @lock
 * @policy_lost: set and cleared by the mapping's callbacks only. Under @lock
 * @held:	bios that wait for the policy, or for @gate_hold to be over
 * @nr_held:	how many
 * @held_work:	submits what was held
 * @gate_dead:	stopped by force, or fenced: everything fails
 * @gate_hold:	no quorum, or suspended: everything waits
 * @read_only:	no writes
 * @role:	enum dst_role
 * @connections: asked for; 0: default
 * @io_timeout_ms: asked for; 0: default
 * @added:	the disk is there: others may look at the volume
 * @stop_force:	of who stops it
 * @instance:	random, not 0: this life of the volume, for the targets
 * @takeover:	nodes are to be taken over from whoever writes to them: until each is in service
 * @metadata:	its nodes hold superblocks
 * @assembled:	it was there before
 * @vain:	and may still not come to be: nothing has been written
 * @wrote:	its nodes have got superblocks
 * @degraded_ok: the policy's quorum() is overruled until it agrees, by --degraded
 * @no_wait:	requests that would wait for a node or a quorum fail
 * @checksum:	resync compares digests first
 * @grace_ms:	how long a lost node is waited for
 *
 * Of volumes with metadata (member.c, super.c, resync.c):
 * @super:	what the superblocks say; NULL: there are none. The meta_wq's once it is made
 * @super_bufs:	for writing some of them
 * @raws:	for I/O on all nodes. The meta_wq's
 * @raw_pool:	of the module's own I/O
 * @raw_bios:	likewise
 * @dirty:	its dirty tracking
 * @meta_wq:	ordered: everything that reads or writes metadata
 * @member_work: makes the superblocks say what has become of the nodes
 * @member_lock: protects @core; irq-safe; inside it, node->lock and @lock
 * @core:	decides who is in sync. Its record changes only on the meta_wq
 * @generation:	index of the last committed record
 * @lease_end:	jiffies until which a volume with a bitmap may start reads
 * @watch_work:	renews the lease, and looks for silent disks
 * @losses:	how often what was acknowledged was lost, with a node's cache, say, and nobody else
 *		had it
 * @losses_told: how many of them a flush has failed for
 * @comings:	how often a node has come in, or got everything: dstb_node_look_around()
 * @parked:	writes and flushes that wait for the superblocks. Under @lock
 * @park_fails:	they fail instead, and so do new ones: no quorum, and @no_wait. Under @lock
 * @quorum:	requests may go on. Under @lock
 * @votes:	nodes that vote now
 * @fenced:	why it is; empty while it is not. Under @lock
 * @suspended:	by the operator. Under @lock
 * @control_lock: one change by the operator at a time
 * @table:	one more whenever nodes have got another index. Changed under @control_lock
 * @drained_once: stopping it has only to take it apart. Under @control_lock
 * @started:	its nodes may come and go
 * @tick_work:	the policy's tick(): callbacks.c
 * @ticks:	how many there were; its own
 * @sync_wq:	for @sync_work
 * @sync:	resync
 * @faults:	what tests make go wrong
 */
struct dstb_volume {
	struct list_head list;
	u64 serial;
	struct kref kref;
	char name[DSTB_VOLUME_NAME_LEN];
	uuid_t uuid;
	struct net *net;
	struct gendisk *disk;
	struct dstb_device device;
	struct percpu_ref users;
	struct completion unused;
	struct percpu_ref inflight;
	struct completion drained;
	bool frozen;
	bool ended;
	struct dstb_mapping map;
	u32 nr_nodes;
	u32 nr_data;
	struct dstb_node **nodes;
	struct mutex nodes_lock; /* no node comes or goes */
	u32 depth;
	u32 max_sectors;
	u32 max_discard;
	u32 max_write_zeroes;
	struct dstb_io_pools pools;
	struct semaphore erasing;
	struct bio_list erases;
	struct work_struct erase_work;
	struct bio_set copy_bios;
	struct bio_vec *zeroes;
	bool early;
	u32 nr_early;
	u32 nr_early_legs;
	bool early_hold;
	struct list_head flushes;
	struct dstb_overlap overlap;
	struct dstb_workers *workers;
	struct dstb_io_queue later;
	struct bio_list flushed;
	struct work_struct flushed_work;
	spinlock_t lock; /* protects state, reason, held */
	u32 state;
	char reason[DSTB_REASON_LEN];
	char fault[DSTB_REASON_LEN];
	bool policy_lost;
	struct bio_list held;
	u32 nr_held;
	struct work_struct held_work;
	bool gate_dead;
	bool gate_hold;
	bool read_only;
	u32 role;
	u32 connections;
	u32 io_timeout_ms;
	bool no_wait;
	bool checksum;
	u32 grace_ms;
	bool added;
	bool stop_force;
	u64 instance;
	bool takeover;
	bool metadata;
	bool assembled;
	bool vain;
	bool wrote;
	bool degraded_ok;

	struct dstb_super *super;
	void *super_bufs;
	struct dstb_raw *raws;
	mempool_t raw_pool;
	struct bio_set raw_bios;
	struct dstb_dirty dirty;
	struct dstb_meta_wq meta_wq;
	struct dstb_meta_work member_work;
	spinlock_t member_lock; /* one decision about nodes at a time */
	struct dstb_core *core;
	u64 generation;
	unsigned long lease_end;
	struct delayed_work watch_work;
	atomic_t losses;
	u32 losses_told;
	atomic_t comings;
	struct list_head parked;
	bool park_fails;
	bool quorum;
	u32 votes;
	char fenced[DSTB_REASON_LEN];
	bool suspended;
	struct mutex control_lock; /* changes by the operator */
	u32 table;
	bool drained_once;
	bool started;
	struct delayed_work tick_work;
	u64 ticks;
	struct workqueue_struct *sync_wq;
	struct dstb_sync *sync;
	struct dstb_faults faults;
};

/*
 * Node @i, or NULL when there are no more, for who looks at one or all of them under
 * rcu_read_lock(), or with interrupts off: they may change meanwhile, and then one may be seen
 * twice, or not at all.
 */
static inline struct dstb_node *dstb_volume_node(const struct dstb_volume *vol, u32 i)
{
	/* The number, then the node: pairs with add_remove.c. */
	return i < smp_load_acquire(&vol->nr_nodes) ? READ_ONCE(vol->nodes[i]) : NULL;
}

/* Without a lease, another machine may have taken the volume over, and written newer data. */
static inline bool dstb_volume_may_read(const struct dstb_volume *vol)
{
	return !vol->dirty.bits || time_before(jiffies, READ_ONCE(vol->lease_end));
}

int dstb_volume_create(struct net *net, struct dstb_volume_config *cfg, struct dstb_volume **volp,
		       struct netlink_ext_ack *extack);
int dstb_volume_assemble(struct net *net, struct dstb_volume_config *cfg, struct dstb_volume **volp,
			 struct netlink_ext_ack *extack);
int dstb_volume_stop(struct net *net, const char *name, bool force, struct netlink_ext_ack *extack);
struct dstb_volume *dstb_volume_get(struct net *net, const char *name);
struct dstb_volume *dstb_volume_next(struct net *net, u64 serial);
u32 dstb_volume_generation(void);
void dstb_volume_changed(void);
void dstb_volume_put(struct dstb_volume *vol);
void dstb_volume_lock(void);
void dstb_volume_unlock(void);
/*
 * Calls @show for each volume that is there, of every network namespace; dstb_volume_lock() held.
 */
void dstb_volume_for_each(struct seq_file *m,
			  void (*show)(struct seq_file *m, struct dstb_volume *vol));
u32 dstb_volume_up_nodes(const struct dstb_volume *vol);

/*
 * Asks the policy where sectors live: control plane, process context. Returns 0, -EAGAIN while
 * lost, -EBADE when faulted.
 */
int dstb_volume_map(struct dstb_volume *vol, u64 sector, u32 nr_sectors,
		    struct dstb_placement *out);

const char *dstb_volume_state_name(u32 state);
void dstb_volume_node_changed(struct dstb_volume *vol);
void dstb_volume_net_exit(struct net *net);

struct dstb_volume *dstb_volume_of(struct block_device *bdev);

/* Of one that is being made, when its nodes have been looked at. */
int dstb_volume_lay_out(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			const u32 *fingerprint, struct netlink_ext_ack *extack);

/* list.c */
int dstb_volume_reserve(struct dstb_volume *vol, struct netlink_ext_ack *extack);
struct net *dstb_volume_get_net(struct net *net, const char *name);
void dstb_volume_show(struct dstb_volume *vol);
void dstb_volume_unlist(struct dstb_volume *vol);
int dstb_volume_take_uuid(struct dstb_volume *vol, const u8 *uuid, struct netlink_ext_ack *extack);
u32 dstb_volume_above(u8 chain[][16], u32 len, u32 i);

/* resize.c */
int dstb_volume_resize(struct dstb_volume *vol, struct netlink_ext_ack *extack);

/* limits.c */
int dstb_limits_stack(struct dstb_volume *vol, struct queue_limits *lim,
		      struct netlink_ext_ack *extack);
u32 dstb_limits_block_size(const struct dstb_volume *vol);
int dstb_limits_suit(const struct dstb_volume *vol, const struct dstb_node *node,
		     struct netlink_ext_ack *extack);
int dstb_limits_set(struct dstb_volume *vol, const struct queue_limits *lim);
int dstb_limits_add(struct dstb_volume *vol, struct dstb_node *node, struct queue_limits *old);

#endif /* _DSTB_VOLUME_H */
