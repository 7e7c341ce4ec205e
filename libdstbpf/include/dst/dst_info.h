/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* Generated from docs/dev/netlink/dst.yaml by docs/dev/netlink/regen. Do not edit. */
#ifndef DST_INFO_H
#define DST_INFO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A parameter of a volume, for its policy. */
struct dst_param_info {
	size_t sz;
	const char *name;
	uint64_t value;
};

/* A volume. */
struct dst_volume_info {
	size_t sz;
	const char *name;
	uint8_t uuid[16];
	const char *policy;
	const struct dst_param_info *const *params;
	uint32_t nr_params;
	uint32_t state; /* enum dst_volume_state */
	const char *reason;
	uint64_t size; /* bytes */
	uint32_t block_size; /* bytes */
	uint32_t copies; /* holders that the policy wants of each extent; with parity, its shards */
	uint64_t policy_faults; /* wrong answers of the policy so far */
	uint32_t open; /* open count of the block device */
	/*
	 * requests that wait: for a quorum, an extent that changes, or the end of a quiesce
	 */
	uint32_t held;
	uint32_t major;
	uint32_t minor;
	bool read_only;
	uint32_t role; /* enum dst_role; how a raw volume opens its export */
	uint32_t connections; /* maximum number of connections to each remote node */
	/*
	 * DST closes a connection if a request gets no answer in this time; 1000 to 3600000, or 0
	 * for the default
	 */
	uint32_t io_timeout_ms;
	uint32_t in_sync_nodes;
	uint32_t nr_nodes;
	bool no_wait; /* requests that would wait for a node or a quorum fail at once */
	/*
	 * how long writes wait for a reconnecting node, up to 3600000. In a request, 0xffffffff is
	 * the default
	 */
	uint32_t grace_ms;
	bool metadata; /* its nodes hold superblocks: it is not raw */
	uint64_t generation; /* increases with each change of the superblocks */
	uint32_t votes; /* nodes with a superblock that can be reached */
	uint32_t nr_votes; /* nodes with a superblock */
	uint64_t region_size; /* bytes */
	uint64_t dirty; /* bytes in regions that are marked in the bitmap */
	uint64_t scrub_done; /* bytes that the current or last scrub has processed */
	/*
	 * total bytes of that scrub; 0 if none has run since the volume was started
	 */
	uint64_t scrub_total;
	uint64_t scrub_errors; /* bytes in which that scrub has found the copies to differ */
	uint64_t repaired; /* reads that failed on one copy and were repaired from another */
	/*
	 * bytes of scrub-done that were skipped because a copy was missing or the scrub was
	 * stopped
	 */
	uint64_t scrub_skipped;
	/*
	 * when the last scrub came to its end, in seconds since 1970; 0 if none has
	 */
	uint64_t last_scrub_time;
	/*
	 * bytes that the last scrub has overwritten, because they differed
	 */
	uint64_t last_scrub_repaired;
	uint64_t last_scrub_skipped; /* bytes that the last scrub has not compared on all copies */
	/*
	 * bytes in which scrubs have found the copies to differ, and that were not repaired
	 */
	uint64_t mismatched;
	/*
	 * bytes that DST still has to compare, as after a creation or a crash
	 */
	uint64_t unverified;
	/*
	 * bytes of the regions in which a scrub, a resync or a program has found sectors that no
	 * copy can read
	 */
	uint64_t unreadable;
	uint32_t min_copies; /* writes and flushes wait while fewer copies are in sync */
	bool too_few_copies; /* min-copies is above 1, and fewer copies are in sync */
	/*
	 * acknowledged writes may be gone with a cache; flushes fail until volume-clear
	 */
	bool writes_lost;
	/*
	 * bytes that no copy could read in a resync, or that fail their checksums on all copies.
	 * Reads of them fail until they are written
	 */
	uint64_t lost;
	uint64_t lost_offset; /* offset of the first lost sector in the volume, in bytes */
	uint64_t lost_length; /* length of the lost range at lost-offset, in bytes */
	bool data_digest; /* the data to and from remote nodes has a checksum */
	/*
	 * a standby takes over when the primary has been silent for so long; 0: never
	 */
	uint32_t failover_ms;
	bool shared; /* each attached machine has the block device */
	bool raw; /* it shows one export from its first sector, without a policy */
	bool prefer; /* as a standby, this machine takes over before the others */
	const char *key; /* the key for the nodes that the superblocks name */
	/*
	 * this machine is the primary or a standby, and changes its role by itself
	 */
	bool attached;
	uint32_t standbys; /* on the primary: how many standbys could take over */
	bool has_primary; /* some machine is the primary now */
	const char *primary; /* host name of the current or last primary; may be empty */
	uint64_t max_size; /* bytes to which it can grow */
	/*
	 * bytes of a slot. With parity, an extent has data-shards times as much data
	 */
	uint64_t extent_size;
	uint64_t data_offset; /* where the first slot is on each disk, in bytes */
	uint32_t columns; /* extents that get the chunks of the volume in turn; 1 without stripes */
	uint32_t chunk; /* bytes; 0 without stripes */
	/*
	 * bytes of the extents that were written. The others read as zeroes, and are never copied
	 */
	uint64_t written;
	/*
	 * the fewest current copies in service that any extent has, unless it is lost. With
	 * parity, data-shards shards count as one copy, and each further shard as another
	 */
	uint32_t least_copies;
	/*
	 * the policy is not loaded, or has refused the volume. No data moves
	 */
	bool policy_missing;
	/*
	 * whichever node is lost, the others have enough free slots for its extents
	 */
	bool room_to_heal;
	bool moving; /* a pass that moves extents is under way, or paused */
	uint64_t move_done; /* bytes that the current or last pass has copied */
	/*
	 * bytes that the current or last pass has to copy in all; an estimate
	 */
	uint64_t move_total;
	/*
	 * why extents wait, or stay where they are; or why the policy has refused. May be empty
	 */
	const char *move_reason;
	/*
	 * bytes of the extents for which the last pass has found no room, for example to heal
	 */
	uint64_t no_room;
	uint64_t resync_limit; /* bytes a second for resyncs, moves and scrubs; 0 for no limit */
	bool resync_paused; /* the operator has paused resyncs, moves and scrubs */
	bool resync_deferred; /* the policy has postponed the resync of nodes */
	/*
	 * bytes of the extents that keep all their holders, because a copy is unreadable or
	 * differs
	 */
	uint64_t suspect;
	/*
	 * bytes of the suspect extents that were copied while their copies differed. All copies
	 * may be wrong
	 */
	uint64_t maybe_wrong;
	/*
	 * bytes of the suspect extents whose mismatches overflow the list. Their resync waits for
	 * a repair
	 */
	uint64_t mismatch_overflow;
	/*
	 * the list of lost sectors is full, so a resync or a move waits at further ones
	 */
	bool lost_full;
	/*
	 * bytes in which the disks have failed reads of programs, and that no test has read since.
	 * A standby and a raw volume give only the last such read, for ten minutes
	 */
	uint64_t failed_reads;
	uint64_t failed_read_offset; /* offset of the first failed read in the volume, in bytes */
	/*
	 * like failed-reads, for writes. A lack of space counts only on a standby and in a raw
	 * volume
	 */
	uint64_t failed_writes;
	uint64_t failed_write_offset; /* offset of the first failed write in the volume, in bytes */
	/*
	 * bytes of the extents that no node serves now. Requests for them wait
	 */
	uint64_t unavailable;
	/*
	 * bytes of the extents of which no copy is left. Requests for them fail until volume-clear
	 */
	uint64_t lost_extents;
	/*
	 * bytes of lost-extents that lack nodes in service. After volume-clear, writes to them
	 * would wait
	 */
	uint64_t lost_unplaced;
	bool has_votes; /* the nodes that can be reached have enough votes for a commit */
	/*
	 * how many more nodes may fail, whichever they are, without a loss of the quorum
	 */
	uint32_t spare_votes;
	/*
	 * like room-to-heal, for all nodes of a machine, and with copies on different machines
	 */
	bool room_for_machine;
	/*
	 * bytes that have two copies on one machine, although another machine has none. With
	 * parity: more shards than parities, although there are enough machines and disks
	 */
	uint64_t colocated;
	/*
	 * why no standby could take over; on a standby, why this one could not. Empty if one could
	 */
	const char *no_failover;
	bool no_route; /* the requests of a standby of a shared volume do not reach the primary */
	bool split_brain; /* a standby has found a node of another timeline */
	bool standby_lacks_policy; /* a standby has not loaded the policy */
	bool has_standby; /* on the primary: a standby is attached, ready or not */
	/*
	 * after a failover to a standby, writes would wait for min-copies
	 */
	bool standby_lacks_copies;
	/*
	 * shared: its users have seen another timeline. Requests fail until they close it
	 */
	bool users_outdated;
	bool pass_due; /* a pass has left out a node. Another pass follows when that node is back */
	uint32_t quiesce_ms; /* the time that its quiesce has left; 0 if it is not quiesced */
	/*
	 * the number of data shards of an extent; copies minus this is the number of parities. 0
	 * without parity
	 */
	uint32_t data_shards;
	/*
	 * with parity: the number of extents of the journal. The extents of the data follow them
	 */
	uint32_t journal_extents;
	/*
	 * with parity: why the journal holds up all writes, or all requests; else empty
	 */
	const char *journal_trouble;
	bool client; /* this machine uses a shared volume, and never takes over */
	const char *newest_format; /* the newest format that the module of this machine knows */
	const char *format; /* the oldest release that can run the volume, such as 1.0 */
	bool upgradable; /* the module of this machine knows a newer format */
	const char *release; /* of the module of this machine, such as 1.0.2 */
	const char *primary_release; /* on a standby: the release of the current or last primary */
	/*
	 * on the primary: the oldest release among the standbys; empty without any
	 */
	const char *standby_release;
	bool removing; /* a node is leaving, or has left and its disk is not yet free */
	/*
	 * enum dst_advice; on a standby: the next step for the problem that reason names
	 */
	uint32_t advice;
	/*
	 * its unwritten space is being zeroed in the background. written shows the progress
	 */
	bool zeroing;
	/*
	 * bytes that may stay dirty to save writes of the bitmap. In a request, 0 is the default
	 */
	uint64_t dirty_limit;
	bool scan_contents; /* the host looks for partitions, labels and the like in the volume */
	/*
	 * not 0: a rollback to a snapshot is unfinished. Only the process that has set this last
	 * can open the device
	 */
	uint64_t rollback;
	/*
	 * each block of 4 KiB gets a checksum, and reads verify it. A new volume has them by
	 * default
	 */
	bool checksums;
	uint64_t checksums_total; /* bytes of written data that should have checksums */
	/*
	 * bytes of checksums-total that have them. DST computes the others in the background
	 */
	uint64_t checksums_done;
	/*
	 * bytes that got new checksums since the volume was started, because a crash may have
	 * interrupted their writes
	 */
	uint64_t checksums_renewed;
	bool guest; /* a guest's disk: it is shared, but only the writer writes */
	uint64_t ticket; /* by which the record may name this machine as a writer; 0: it has none */
	const char *writer; /* the host name of the writer; may be empty */
	uint64_t writer_ticket; /* the ticket of the writer; 0: there is none */
	/*
	 * the host name of the machine that becomes the writer at its first write
	 */
	const char *next_writer;
	uint64_t next_ticket; /* the ticket of that machine; 0: there is none */
};

/* A node of a volume. */
struct dst_node_info {
	size_t sz;
	const char *where; /* as for dst_volume_spec__add_node(); empty if it is not known */
	bool local; /* a disk or an export of this machine */
	uint32_t index; /* its number. The other nodes keep theirs when it is added or removed */
	uint32_t weight;
	uint32_t zone;
	uint32_t state; /* enum dst_node_state */
	const char *reason; /* why it is in that state; may be empty */
	uint64_t size; /* data area in bytes */
	uint32_t in_flight;
	uint64_t errors;
	uint64_t reads; /* completed reads */
	uint64_t writes; /* completed writes */
	uint64_t latency_ns; /* moving average of the read latency; 0 with one copy */
	uint32_t connections; /* number of connections to a remote node */
	const char *volume; /* name of the volume, in a dump of nodes */
	bool witness; /* votes, holds no data */
	bool has_uuid;
	uint8_t uuid[16]; /* uuid of the disk */
	bool in_sync; /* the superblocks record the node as in sync */
	uint64_t dirty; /* bytes to resync; an upper bound for an outdated node */
	uint64_t sync_total; /* bytes to copy when this resync began */
	uint64_t sync_rate; /* recent resync rate in bytes per second */
	uint64_t since_ms; /* how long it has been in its state */
	uint64_t left_ms; /* remaining grace time of a reconnecting node */
	uint64_t disk_size; /* bytes that its disk had when DST opened it; 0 if it never did */
	uint32_t rejection; /* enum dst_rejection */
	/*
	 * no other node is known to have its data, so the volume can't go on without it
	 */
	bool needed;
	uint32_t silent_ms; /* how long it has had requests, and has answered none */
	bool failing; /* its disk has failed the last heartbeat, write or flush */
	uint32_t outages; /* how often it was lost while it was in service, or was flapping */
	/*
	 * bytes in which the last scrub of this assembly has found this copy to be the wrong one
	 */
	uint64_t wrong;
	uint64_t digest_errors; /* how often a wrong data digest has broken a connection to it */
	/*
	 * zeroes cost its disk as much as data, because it has no command for them
	 */
	bool emulates_zeroes;
	bool flapping; /* it has stalled writes so often that they no longer wait for it */
	/*
	 * its writes take far longer than those of the others. Unless it is in sync, it gets none
	 * until it has been fast for a while
	 */
	bool slow;
	bool wants_replacement; /* the policy expects its disk to die, and may move its data away */
	bool waits_for_room; /* it is full, and that is the only reason why it is not in sync */
	uint64_t used; /* bytes of its slots that hold extents */
	bool leaving; /* DST removes it when other nodes have its data */
	bool contiguous; /* it holds the whole volume in order, from data-offset on */
	/*
	 * it is lost, and the policy rebuilds its copies on other nodes: now, or after heal-left-
	 * ms
	 */
	bool heals;
	/*
	 * moving average of the time that its writes take, or its flushes if that is more
	 */
	uint64_t write_latency_ns;
	uint64_t lag; /* bytes in its backlog, in write-behind mode */
	uint32_t lag_ms; /* age of the oldest write in its backlog */
	/*
	 * the policy has made it an asynchronous copy, which runs in write-behind mode
	 */
	bool asynchronous;
	/*
	 * it is connected and outdated, but consistent. A pause or the policy has postponed its
	 * resync
	 */
	bool resync_postponed;
	uint64_t hedged; /* reads that were late on it, and were also sent to another node */
	/*
	 * time until its copies are rebuilt on other nodes. The pass begins within another minute
	 */
	uint64_t heal_left_ms;
	/*
	 * it may have data that no other node in service has. Only accept-data-loss lets it be
	 * replaced or removed
	 */
	bool irreplaceable;
	/*
	 * it may still have a copy of some lost sectors. If it is in sync, that copy may be old
	 */
	bool may_restore_lost;
	/*
	 * its disk has refused a write for lack of space, and DST has found no room since
	 */
	bool full;
	bool last_holder; /* it is not in sync, but has the last current copy of some extent */
	bool abandoned; /* the operator has given it up for good */
	uint32_t machine; /* a number from 1 on, the same for all nodes of one machine */
	bool here; /* it is on the machine of the primary */
	uint32_t votes; /* its share of a vote. A whole vote is 55440 */
	bool machine_needed; /* the volume would stop without the nodes of its machine */
	bool zone_needed; /* the volume would stop without the nodes of its zone, which is not 0 */
	/*
	 * of DST on its machine, when it last answered; empty if that is not known
	 */
	const char *release;
	/*
	 * the export of this raw volume has restarted. Requests wait until node-resume
	 */
	bool needs_resume;
	uint32_t packet_loss; /* percentage of the packets to it that TCP has lately sent again */
	/*
	 * its disk has lately needed very long for a read that no other copy can serve. DST waits
	 * for it
	 */
	bool slow_sectors;
	uint32_t advice; /* enum dst_advice; the next step, if it can't be opened */
	/*
	 * enum dst_provisioning; of its disk. A request may give it with the path of a block
	 * device
	 */
	uint32_t provisioning;
	bool overwritten; /* another program has overwritten its superblock while it was in use */
	/*
	 * on a standby: the primary has a problem with this node. If it says so of all nodes on
	 * other machines, the problem is the volume's
	 */
	bool troubled;
	/*
	 * bytes that have failed their checksums on it, and were repaired, since the volume was
	 * started
	 */
	uint64_t checksum_repaired;
	/*
	 * bytes that its disk lacks for the checksums of a volume that has them
	 */
	uint64_t checksums_lack;
	uint32_t encryption; /* enum dst_encryption; of the link to it */
};

/* One copy of some sectors, or one shard of their stripes. */
struct dst_leg_info {
	size_t sz;
	uint32_t node;
	uint64_t sector; /* in the data area of the node */
	bool in_sync;
	/*
	 * with parity: its number. The data shards begin at 0, and P and Q follow
	 */
	uint32_t shard;
};

/* Where sectors of a volume are stored. */
struct dst_map_info {
	size_t sz;
	const char *volume;
	uint64_t sector;
	uint32_t nr_sectors; /* request: sectors to look up; reply: length of the contiguous run */
	const struct dst_leg_info *const *legs;
	uint32_t nr_legs;
	uint32_t extent;
	bool unwritten; /* these sectors are unwritten, and read as zeroes */
	bool lost; /* no copy of the extent is left, so requests for it fail */
	uint32_t shard; /* with parity: the shard that has these sectors */
};

/* A block device that is offered to other machines. */
struct dst_export_info {
	size_t sz;
	const char *name;
	/*
	 * the block device, or none for the forward export of a shared volume
	 */
	const char *device;
	const char *const *listen; /* 1 to 8 addresses */
	uint32_t nr_listen;
	bool read_only;
	bool shared; /* more than one writer at a time */
	uint64_t size; /* bytes */
	uint32_t block_size; /* bytes */
	uint64_t rejected; /* connections that were refused, or closed after a protocol error */
	uint32_t max_sessions;
	uint32_t nr_sessions;
	bool suspended; /* initiators were asked to disconnect, and new sessions are refused */
	bool tls; /* peers must use TLS */
	const char *const *allow; /* the allow-list, up to 16 rules */
	uint32_t nr_allow;
	uint64_t denied; /* connections that lacked the key, TLS or the right */
	const char *last_denied; /* the address of the last denied connection, and the reason */
	uint32_t silence_ms; /* for how long it has heard no writer; 0 if it is released */
	bool released; /* its last writer has stopped cleanly, so the next one need not wait */
	uint32_t provisioning; /* enum dst_provisioning; of the block device */
	bool cleartext; /* encryption is turned off, except with TLS */
};

/* The connections of one initiator to an export. */
struct dst_session_info {
	size_t sz;
	const char *export_name; /* name of the export */
	uint64_t id;
	uint8_t client[16]; /* uuid of the initiator's volume */
	const char *volume; /* name of the initiator's volume */
	uint32_t role; /* enum dst_role */
	uint32_t connections;
	uint32_t in_flight;
	const char *peer; /* address of its first connection */
	const char *peer_name; /* the identity that the peer has proven: key:NAME or cert:NAME */
	const char *release; /* of the initiator's DST; empty if that is not known */
	uint32_t encryption; /* enum dst_encryption */
};

/* A policy. */
struct dst_policy_info {
	size_t sz;
	const char *pin; /* path of its pin; may be empty */
	bool loaded; /* false for a policy that DST ships, and that could be loaded */
	const char *name;
	uint32_t link_id; /* id of the BPF link; 0 if the policy has none */
	uint32_t callbacks; /* bit n: dst_policy__callback_name(n) */
	uint32_t volumes; /* number of volumes that use the policy */
	const char *description; /* one line; may be empty */
	const char *parameters; /* a line NAME: MEANING for each parameter */
	/*
	 * why the last attempt to replace its program has failed; else empty
	 */
	const char *refusal;
};

/* A change of state. */
struct dst_event_info {
	size_t sz;
	uint32_t kind; /* enum dst_event_kind */
	const char *name; /* name of the volume, policy or export */
	bool has_node;
	uint32_t node; /* number of the node, in a node event */
	const char *old_state; /* previous state; empty for a new object */
	const char *new_state; /* state now */
	const char *reason;
	uint64_t time_ns; /* CLOCK_REALTIME */
	bool has_uuid;
	uint8_t uuid[16]; /* uuid of the volume */
	uint32_t advice; /* enum dst_advice; in a message: the next step */
};

/* The requests of one kind that have ended while they were counted. */
struct dst_op_stats_info {
	size_t sz;
	uint32_t op; /* enum dst_io_op */
	uint64_t requests;
	uint64_t bytes;
	uint64_t busy_ns; /* sum of their latencies */
	/*
	 * requests by latency. Bucket n ends before 2^n microseconds; the last one has no end
	 */
	const uint64_t *histogram;
	uint32_t nr_histogram;
};

/* The counters of a volume or a node. Only the difference between two replies has a meaning. */
struct dst_stats_info {
	size_t sz;
	const char *volume;
	bool has_node;
	uint32_t node; /* number of the node; absent for the volume itself */
	uint64_t time_ns; /* CLOCK_MONOTONIC */
	const struct dst_op_stats_info *const *ops; /* one for each enum dst_io_op, in order */
	uint32_t nr_ops;
};

/* A node that need not exist. */
struct dst_trial_node_info {
	size_t sz;
	uint64_t size; /* request: bytes of its disk; reply: of its slots */
	uint32_t weight;
	uint32_t zone;
	bool added; /* it joins after the volume is made. Such nodes come last */
	bool removed; /* it leaves after the volume is made */
	uint64_t used_before; /* bytes that it holds when the volume is made */
	uint64_t used_after; /* bytes that it holds after the pass */
	uint32_t machine; /* the same for all nodes of one machine; 0 for a machine of its own */
};

/* What a policy does with a volume that need not exist. */
struct dst_trial_info {
	size_t sz;
	const struct dst_trial_node_info *const *nodes;
	uint32_t nr_nodes;
	uint64_t size; /* bytes of the volume; by default, as many as fit */
	uint64_t extent_size; /* bytes */
	uint32_t copies; /* of the new volume */
	uint32_t columns;
	/*
	 * bytes of the new volume that have two copies in one zone other than 0
	 */
	uint64_t shared_zone;
	/*
	 * bytes of the new volume that the loss of one zone other than 0 can destroy
	 */
	uint64_t single_zone;
	uint64_t to_copy; /* bytes that the pass writes */
	uint64_t no_room; /* bytes of the extents that find no room in the pass */
	const char *reason; /* why the change of the nodes would be refused; else empty */
	uint32_t data_shards; /* as for a volume */
	/*
	 * bytes of the new volume that the loss of one machine can destroy
	 */
	uint64_t single_machine;
};

/* Sectors of a volume that need the operator. */
struct dst_range_info {
	size_t sz;
	uint32_t kind; /* enum dst_range_kind */
	uint64_t sector; /* the first one, of 512 bytes */
	uint64_t nr_sectors;
};

#endif /* DST_INFO_H */
