/* SPDX-License-Identifier: (GPL-2.0 WITH Linux-syscall-note) OR BSD-2-Clause */
/*
 * The interface between the module and a policy, which is a BPF struct_ops program. See
 * docs/user/policies.md.
 *
 * The module, libdstbpf and the policies (through bpf/dst_policy.bpf.h, with CO-RE) share this
 * file. New members are only appended, and no member changes its type or meaning.
 *
 * Sizes and positions are in sectors of 512 bytes. A volume is an array of equal "extents". A node
 * with a copy of an extent is its "holder", and keeps it in a "slot". A policy chooses holders. The
 * module chooses slots, remembers them, and moves the data. A "leg" is the I/O to one holder.
 */
#ifndef _UAPI_DST_POLICY_H
#define _UAPI_DST_POLICY_H

#include <linux/types.h>

#define DSTB_POLICY_ABI		3	/* dstb_policy_ops.abi */
#define DSTB_POLICY_NAME_LEN	16	/* with the terminating zero, like BPF's names */
#define DSTB_POLICY_TEXT_LEN	1024
#define DSTB_MAX_LEGS		16	/* copies of one extent; it may have one more holder */
#define DSTB_MAX_NODES		256	/* nodes of a volume */
#define DSTB_LAYOUT_PRIV	16	/* words that layout() computes for the other callbacks */
#define DSTB_PARAM_NAME_LEN	32	/* with the terminating zero */
#define DSTB_VOLUME_NAME_LEN	28	/* with the terminating zero */

#define DSTB_VIEW_LOCAL		(1U << 0)
#define DSTB_VIEW_IN_SYNC	(1U << 1)
#define DSTB_VIEW_HERE		(1U << 2)	/* connected, and its vote counts */
#define DSTB_VIEW_WITNESS	(1U << 3)	/* votes, holds no data */
#define DSTB_VIEW_LEAVING	(1U << 4)	/* is being removed, and must get no extent */
#define DSTB_VIEW_ABANDONED	(1U << 5)	/* the operator has given it up; it has no data */
#define DSTB_VIEW_FAR		(1U << 6)	/* much farther away than the nearest copy */
#define DSTB_VIEW_WANTS_REPLACEMENT	(1U << 7)	/* assess() expects its disk to die */

/**
 * struct dstb_layout_node - a node in the layout
 * @value:	set by layout() with dstb_layout_set_value(), for place()
 * @slots:	how many extents it has room for
 * @free_slots:	how many of them are free, after the moves that place() has asked for so far
 * @weight:	relative share of data, 100 by default
 * @zone:	the operator's number for a rack or a site, 0 by default
 * @flags:	DSTB_VIEW_*
 * @machine:	1..DSTB_MAX_NODES, and the same for all nodes of one machine. DST finds that out
 * @absent_ms:	for how long it has been out of service since it was last in sync; 0 if it is in
 *		service now, also for a resync
 *
 * Only place() sees current values of @free_slots, @absent_ms, and the flags other than
 * DSTB_VIEW_LEAVING. dstb_layout_nodes() returns an array of DSTB_MAX_NODES of these, zero from
 * nr_nodes on. Policies are compiled with the stride of the array, so this struct must never grow.
 */
struct dstb_layout_node {
	__u64 value;
	__u32 slots;
	__u32 free_slots;
	__u32 weight;
	__u32 zone;
	__u16 flags;
	__u16 machine;
	__u32 absent_ms;
};

#define DSTB_NEVER_HEALS	(~0U)

/**
 * struct dstb_layout_args - the inputs and outputs of layout()
 * @nr_nodes:	in: number of nodes, without witnesses
 * @nr_leaving:	in: how many of them have DSTB_VIEW_LEAVING
 * @block_size:	in: logical block size of the volume, in bytes
 * @nr_extents:	in: extents that the volume has now; 0 for a new volume
 * @extent_sectors: in: size of an extent; a power of two
 * @capacity:	out: how many extents fit. Counts only when the volume is created or resized
 * @copies:	out: holders of each extent: 1..DSTB_MAX_LEGS
 * @min_copies:	out: writes and flushes wait while fewer copies are in sync: 1..copies
 * @columns:	out: so many consecutive extents get the chunks of the volume in turn: 1..nr_nodes
 * @chunk:	out: sectors of a chunk; a power of two, at least a block. 0 without stripes
 * @heal_ms:	out: place() replaces a holder with a larger absent_ms. Preset to DSTB_NEVER_HEALS
 * @data:	out: 2..14 of the holders have shards of data, and the other 1 or 2 have parity.
 *		Then neither this nor @copies can change, and n shards count as n - @data + 1 copies
 *		for @min_copies. With 0 or 1, each holder has a copy
 * @priv:	out: private data for place()
 *
 * The outputs are preset for one copy on all nodes that are not leaving. @columns and @chunk are
 * preset to what the volume has. Only a new volume can get others.
 */
struct dstb_layout_args {
	__u32 nr_nodes;
	__u32 nr_leaving;
	__u32 block_size;
	__u32 nr_extents;
	__u64 extent_sectors;
	__u64 capacity;
	__u32 copies;
	__u32 min_copies;
	__u32 columns;
	__u32 chunk;
	__u32 heal_ms;
	__u32 data;
	__u64 priv[DSTB_LAYOUT_PRIV];
};

/**
 * struct dstb_layout - the layout of a volume; read-only
 * @uuid:	of the volume
 * @nr_nodes:	number of nodes, without witnesses
 * @nr_leaving:	how many of them have DSTB_VIEW_LEAVING
 * @block_size:	logical block size of the volume, in bytes
 * @nr_extents:	extents of the volume, including those that are being added
 * @extent_sectors: size of an extent
 * @copies:	from layout()
 * @min_copies:	from layout()
 * @columns:	from layout(). Extent n belongs to column n % @columns
 * @chunk:	from layout()
 * @heal_ms:	from layout()
 * @data:	from layout(); 0 without parity
 * @priv:	from layout()
 */
struct dstb_layout {
	__u8 uuid[16];
	__u32 nr_nodes;
	__u32 nr_leaving;
	__u32 block_size;
	__u32 nr_extents;
	__u64 extent_sectors;
	__u32 copies;
	__u32 min_copies;
	__u32 columns;
	__u32 chunk;
	__u32 heal_ms;
	__u32 data;
	__u64 priv[DSTB_LAYOUT_PRIV];
};

/* The result of place(). */
enum dstb_place_verdict {
	DSTB_PLACE_NAMED = 0,	/* the nodes from dstb_place_node() shall hold the extent */
	DSTB_PLACE_KEEP = 1,	/* its holders stay. Wrong for a new extent */
	DSTB_PLACE_FULL = 2,	/* no suitable node has room. DST asks again if others move */
};

/**
 * struct dstb_place - the argument of place(): an extent
 * @extent:	its number
 * @nr_holders:	how many nodes hold it now; 0 for a new extent
 * @reads:	its heat: recent reads, up to 65535. Halved each minute
 * @writes:	likewise
 *
 * dstb_place_holder() gets a present holder. dstb_place_node() names a wanted one.
 */
struct dstb_place {
	__u32 extent;
	__u32 nr_holders;
	__u32 reads;
	__u32 writes;
};

#define DSTB_HEDGE_DEFAULT	0	/* DST hedges while reads are late, if it chooses the leg */
#define DSTB_HEDGE_MAX		1000000	/* microseconds */
#define DSTB_HEDGE_NEVER	(~0U)

/**
 * struct dstb_pick - the argument of pick_read(): a read that needs a leg
 * @sector:	in: first sector, in the volume
 * @nr_sectors:	in: length
 * @nr_legs:	in: legs to choose from, all of them in sync. With parity 1, which is a local disk
 * @hedge_us:	out: without an answer after so long, the read also goes to the fastest other leg:
 *		1..DSTB_HEDGE_MAX, DSTB_HEDGE_NEVER, or DSTB_HEDGE_DEFAULT (preset)
 * @reserved:	0
 *
 * dstb_pick_view() describes the node of a leg.
 */
struct dstb_pick {
	__u64 sector;
	__u32 nr_sectors;
	__u32 nr_legs;
	__u32 hedge_us;
	__u32 reserved;
};

/* The state of a node, as in status and events. See docs/user/monitoring.md. */
enum dstb_node_state {
	DSTB_NODE_CONNECTING = 0,
	DSTB_NODE_IN_SYNC = 1,
	DSTB_NODE_FAILED = 2,
	DSTB_NODE_RECONNECTING = 3,
	DSTB_NODE_OUTDATED = 4,
	DSTB_NODE_SUSPENDED = 5,
	DSTB_NODE_SYNCING = 6,
	DSTB_NODE_REJECTED = 7,
	DSTB_NODE_WRITE_BEHIND = 8,
};

/**
 * struct dstb_node_view - a snapshot of the state and the counters of a node
 * @node:	index in the volume
 * @flags:	DSTB_VIEW_*
 * @in_flight:	legs under way on it; those of other CPUs as of this jiffy
 * @errors:	legs that failed so far
 * @latency_ns:	moving average of a read's latency, in ns; 0: nothing read yet
 * @size:	data area, in sectors
 * @weight:	as in the layout
 * @zone:	as in the layout
 * @state:	enum dstb_node_state
 * @machine:	as in the layout
 * @lacks:	sectors in the regions that the node lacks. 0 in pick_read(), as counting is slow
 */
struct dstb_node_view {
	__u32 node;
	__u32 flags;
	__u32 in_flight;
	__u32 errors;
	__u64 latency_ns;
	__u64 size;
	__u32 weight;
	__u32 zone;
	__u32 state;
	__u32 machine;
	__u64 lacks;
};

#define DSTB_RESYNC_LATER	1	/* an answer of resync_next(): not now */
#define DSTB_RESYNC_PAUSE_MAX	10000	/* ms */

/**
 * struct dstb_resync_next - the argument of resync_next(): the choice of the next region
 * @region_sectors: in: size of a region. Without stripes, region n begins at n * @region_sectors
 * @nr_regions:	in: regions of the volume
 * @nr_nodes:	in: nodes of the volume, witnesses included
 * @busy:	in: legs of normal requests that have ended since the previous call
 * @region:	out: a region that a node lacks. Preset to the next one in ascending order
 * @pause_ms:	out: pause after the copy: 0 (preset) to DSTB_RESYNC_PAUSE_MAX
 * @reserved:	0
 * @time:	in: seconds since 1970 (UTC)
 *
 * dstb_resync_lacked() finds the regions that nodes lack. dstb_member_view() describes a node.
 */
struct dstb_resync_next {
	__u64 region_sectors;
	__u32 nr_regions;
	__u32 nr_nodes;
	__u32 busy;
	__u32 region;
	__u32 pause_ms;
	__u32 reserved;
	__u64 time;
};

#define DSTB_HOLD_DOWN_MAX	3600000	/* ms */

/* The result of assess(). */
enum dstb_assess_verdict {
	DSTB_ASSESS_WAIT = 0,	/* writes wait for the node; if it is lost, for its grace time */
	DSTB_ASSESS_FLAPS = 1,	/* it is given up at its next stall or loss, even in a pair */
	DSTB_ASSESS_SLOW = 2,	/* it is given up now, and gets only a test write each second */
};

#define DSTB_ASSESS_CONNECTED	(1U << 0)	/* its link is up, and it answers */
#define DSTB_ASSESS_SERVES	(1U << 1)	/* it gets the writes */
#define DSTB_ASSESS_HOLDS	(1U << 2)	/* it has extents */
#define DSTB_ASSESS_WHOLE	(1U << 3)	/* its copy is in sync, or only old */
#define DSTB_ASSESS_STALLS	(1U << 4)	/* it has been silent or lost for seconds */
#define DSTB_ASSESS_UNREACHABLE	(1U << 5)	/* its link is down, or PINGs get no answer */

/**
 * struct dstb_assess - the argument of assess(): how well a node keeps up, and its history
 * @node:	in: index of the node
 * @nr_nodes:	in: nodes of the volume, witnesses included
 * @write_ns:	in: moving average of the time that its writes take, or its flushes if that is more
 * @waiting_ns:	in: for how long it has now kept a request waiting without progress, or 0
 * @others_ns:	in: the larger of these two for the second fastest other copy in sync; or, if that
 *		is more, for the second fastest of those that have got writes as lately as this node
 * @flags:	in: DSTB_ASSESS_CONNECTED and those after it
 * @penalties:	in: how often it has lately stalled writes, or has become slow
 * @errors:	in: errors of its disk since the volume has started, or the node was last resumed
 * @steady_ms:	in: for how long it has shown no trouble
 * @verdict:	in: the enum dstb_assess_verdict that it has now
 * @proposed:	in: the one that DST would give it
 * @copies:	out: DSTB_ASSESS_SLOW holds only while each of its extents has so many other copies
 *		in sync: 1..DSTB_MAX_LEGS, or 0 for never. Preset to 2. With 2, one is enough if
 *		the node is silent while a witness on a third machine answers
 * @hold_down_ms: out: with DSTB_ASSESS_FLAPS, its resync waits until @steady_ms has reached this:
 *		0..DSTB_HOLD_DOWN_MAX. Preset to what its penalties call for
 * @wants_replacement: out: not 0 gives it DSTB_VIEW_WANTS_REPLACEMENT. It stays in service, DST
 *		tells the operator, and asks place() about its extents each minute. Preset to the
 *		last answer
 * @reserved:	0
 * @delay_ns:	in: @write_ns, but at most what a write or a flush has waited for it since the last
 *		call. So 0 while the volume is idle. Just @write_ns if the node gets no writes
 *
 * dstb_member_view() describes a node, including the latency of its reads.
 */
struct dstb_assess {
	__u32 node;
	__u32 nr_nodes;
	__u64 write_ns;
	__u64 waiting_ns;
	__u64 others_ns;
	__u32 flags;
	__u32 penalties;
	__u32 errors;
	__u32 steady_ms;
	__u32 verdict;
	__u32 proposed;
	__u32 copies;
	__u32 hold_down_ms;
	__u32 wants_replacement;
	__u32 reserved;
	__u64 delay_ns;
};

#define DSTB_RETRY_MIN		1000	/* ms */
#define DSTB_RETRY_MAX		3600000	/* ms */

/* The reason for a call of io_error(). */
enum dstb_io_error_kind {
	DSTB_ERROR_READ = 1,		/* a read failed that another copy can serve */
	DSTB_ERROR_DROPPED = 2,		/* the node has failed, and is no longer used */
};

/* The result of io_error(). */
enum dstb_io_verdict {
	DSTB_IO_KEEP = 0,		/* DSTB_ERROR_READ: keep the node, repair nothing */
	DSTB_IO_DROP = 1,		/* don't use it until it is resumed or its target returns */
	DSTB_IO_RETRY = 2,		/* DSTB_ERROR_DROPPED: connect again after retry_ms */
};

/**
 * struct dstb_io_error - the argument of io_error(): an error of a node's disk
 * @sector:	in: first sector of the read, in the volume; 0 for DSTB_ERROR_DROPPED
 * @nr_sectors:	in: length; 0 for DSTB_ERROR_DROPPED
 * @node:	in: index of the node
 * @error:	in: enum dstb_io_error_kind
 * @nr_nodes:	in: nodes of the volume, witnesses included
 * @retry_ms:	out, for DSTB_IO_RETRY: DSTB_RETRY_MIN..DSTB_RETRY_MAX. Preset to 10000
 * @reserved:	0
 *
 * dstb_member_view() describes a node, including its number of errors.
 */
struct dstb_io_error {
	__u64 sector;
	__u32 nr_sectors;
	__u32 node;
	__u32 error;
	__u32 nr_nodes;
	__u32 retry_ms;
	__u32 reserved;
};

/**
 * struct dstb_arbitrate - the argument of arbitrate(): a node that has diverged from the volume
 * @ours:	in: index of the volume's generation
 * @theirs:	in: index of the generation on the node's disk. Higher does not mean more recent
 * @node:	in: index of the node
 * @nr_nodes:	in: nodes of the volume, witnesses included
 * @votes:	in: number of nodes that have the volume's latest record
 * @reserved:	0
 *
 * dstb_member_view() describes a node.
 */
struct dstb_arbitrate {
	__u64 ours;
	__u64 theirs;
	__u32 node;
	__u32 nr_nodes;
	__u32 votes;
	__u32 reserved;
};

#define DSTB_BACKLOG_MIN	(8ULL << 20)	/* bytes */
#define DSTB_BACKLOG_DEFAULT	(64ULL << 20)
#define DSTB_BACKLOG_MAX	(64ULL << 30)

/* The result of write_behind(). */
enum dstb_write_behind_verdict {
	DSTB_WRITE_BEHIND_NO = 0,	/* writes wait for the node */
	DSTB_WRITE_BEHIND_ASYNC = 1,	/* it is an asynchronous copy */
};

/**
 * struct dstb_write_behind - the argument of write_behind(): a possible asynchronous copy
 * @node:	in: index of the node
 * @nr_nodes:	in: nodes of the volume, witnesses included
 * @backlog:	in: bytes of memory that wait for it
 * @lag_ms:	in: age of the oldest write in its backlog
 * @copies:	out: it is asynchronous only while each of its extents has so many other copies in
 *		sync: 1..DSTB_MAX_LEGS. Preset to 2
 * @limit:	out: most bytes in its backlog: DSTB_BACKLOG_MIN..DSTB_BACKLOG_MAX. Preset to
 *		DSTB_BACKLOG_DEFAULT
 * @resync:	out: 0 (preset) lets a full backlog slow the writes. Otherwise it costs a resync
 * @reserved:	0
 *
 * dstb_member_view() describes a node.
 */
struct dstb_write_behind {
	__u32 node;
	__u32 nr_nodes;
	__u64 backlog;
	__u32 lag_ms;
	__u32 copies;
	__u64 limit;
	__u32 resync;
	__u32 reserved;
};

/**
 * struct dstb_tick - the argument of tick()
 * @uuid:	of the volume
 * @nr_nodes:	nodes of the volume, witnesses included
 * @pass:	out: not 0 asks for a pass, in which place() may move each extent. At most one
 *		begins in a minute
 * @nr:		counts the ticks from 0, since the volume was created or assembled
 *
 * dstb_member_view() describes a node.
 */
struct dstb_tick {
	__u8 uuid[16];
	__u32 nr_nodes;
	__u32 pass;
	__u64 nr;
};

/**
 * struct dstb_policy_ops - a policy. Only name and abi are required
 *
 * layout must be in a sleepable section ("struct_ops.s/"). The other callbacks can't sleep. Only
 * pick_read runs on the path of a request. The callbacks from resync_next on are for recovery.
 *
 * DST uses the default for a missing callback. Except for layout and place, it also uses the
 * default for a wrong answer, and counts a policy fault.
 */
struct dstb_policy_ops {
	/**
	 * @layout: Lays a volume out over its nodes: fills in the outputs of @args, and may store a
	 * value for each node. Called when the volume starts, when its nodes, sizes or parameters
	 * change, and when the policy is reloaded. It may also be called for a layout that is only
	 * tried. It must read each parameter that the operator gave. The default is one copy.
	 * Return: 0, or a negative errno that refuses the volume.
	 */
	int (*layout)(struct dstb_layout_args *args);
	/**
	 * @place: Chooses the holders of an extent. Called for a new extent, and for each extent in
	 * a pass. It may be called more than once, and for a layout that is only tried. The answer
	 * may depend on anything, because DST remembers it. It must name layout.copies different
	 * nodes, and a new holder must not be leaving. The default keeps the holders that are not
	 * leaving, and adds the first nodes with room.
	 * Return: enum dstb_place_verdict. After a wrong answer, a command fails. In a pass, the
	 * extent stays where it is.
	 */
	int (*place)(struct dstb_layout *layout, struct dstb_place *where);
	/**
	 * @pick_read: Chooses the leg that serves a read. The default is the leg with the lowest
	 * product of latency and legs in flight; a remote node counts double. DST keeps the
	 * latencies current: it samples each leg that is not chosen, once a second.
	 * Return: a leg, 0..nr_legs-1, or a negative number for the default. hedge_us counts in
	 * both cases.
	 */
	int (*pick_read)(struct dstb_layout *layout, struct dstb_pick *pick);
	/** @name: For ``dstctl volume create --policy``: 1 to 15 characters of [A-Za-z0-9_.-]. */
	char name[DSTB_POLICY_NAME_LEN];
	/** @abi: DSTB_POLICY_ABI. */
	__u32 abi;
	/** @flags: 0. */
	__u32 flags;
	/**
	 * @resync_next: Chooses the region that the resync copies next, and the pause after it.
	 * After a failed copy, DST continues in order for a while. The default is ascending order,
	 * but regions with one copy left come first. Many regions are under way at a time, at a
	 * pace that leaves room for requests.
	 * A region that no node lacks is a wrong answer, and so is a pause above the maximum.
	 *
	 * After DSTB_RESYNC_LATER, nodes get no regions for ten seconds. Then DST asks again. DST
	 * also asks before the resync of a whole copy begins, and then uses only that answer: the
	 * node stays outdated, and DST asks again within a second. Such a call may run beside
	 * another one, and dstb_resync_lacked() finds the regions that any node may lack. Copies
	 * that a crash or a failed write may have left different are still made equal.
	 * DSTB_RESYNC_LATER is ignored while writes wait, because too few copies are in sync.
	 * Return: 0 to use the outputs in @next, DSTB_RESYNC_LATER, or a negative number for the
	 * default.
	 */
	int (*resync_next)(struct dstb_layout *layout, struct dstb_resync_next *next);
	/**
	 * @assess: Has the last word on a slow or flapping node. Called about once a second for
	 * each node with data, unless it is in write-behind mode. DST waits for a node all the same
	 * while the volume needs its vote or its copy.
	 * Return: enum dstb_assess_verdict, or a negative number for the proposed one. The outputs
	 * count in both cases.
	 */
	int (*assess)(struct dstb_layout *layout, struct dstb_assess *assess);
	/**
	 * @io_error: Decides how to handle a disk error.
	 *
	 * For DSTB_ERROR_READ, answer DSTB_IO_KEEP or DSTB_IO_DROP. Another copy serves the read in
	 * any case. The default repairs the sectors from that copy, and drops the node if the
	 * repair fails.
	 *
	 * For DSTB_ERROR_DROPPED, answer DSTB_IO_DROP (the default) or DSTB_IO_RETRY. DST has
	 * already dropped the node, for example after a failed write.
	 * Return: enum dstb_io_verdict, or a negative number for the default.
	 */
	int (*io_error)(struct dstb_layout *layout, struct dstb_io_error *error);
	/**
	 * @arbitrate: Decides about a returning node after a split brain. Called each time DST
	 * inspects its disk, unless the operator has decided. The volume must be running with at
	 * least half of its nodes, and each sector must have another connected copy in sync.
	 * Return: 1 to discard all data of the node and resync it, like ``dstctl node resolve
	 * --accept-data-loss``; 0 to leave it rejected; a negative number for the default, 0.
	 */
	int (*arbitrate)(struct dstb_layout *layout, struct dstb_arbitrate *arbitrate);
	/**
	 * @tick: Called about once a second for each volume that uses the policy. It can watch the
	 * nodes, and store data in maps for the other callbacks.
	 */
	void (*tick)(struct dstb_layout *layout, struct dstb_tick *tick);
	/** @description: One line for ``dstctl policy list``, in ASCII. Optional. */
	char description[DSTB_POLICY_TEXT_LEN];
	/** @parameters: One line "NAME: meaning" for each parameter, in ASCII. Optional. */
	char parameters[DSTB_POLICY_TEXT_LEN];
	/**
	 * @write_behind: Chooses the asynchronous copies. Called about once a second for each node
	 * with data. An asynchronous copy gets all writes later, in their order. DST waits for it
	 * all the same while it needs its vote, or its copy for min_copies.
	 * Return: enum dstb_write_behind_verdict, or a negative number for the default,
	 * DSTB_WRITE_BEHIND_NO.
	 */
	int (*write_behind)(struct dstb_layout *layout, struct dstb_write_behind *write_behind);
};

#endif /* _UAPI_DST_POLICY_H */
