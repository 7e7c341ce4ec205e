/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An endpoint is a location that can be opened, takes legs, and knows its silence: a local disk, a
 * local export or a remote export. It knows nothing of members, records or maps.
 */
#ifndef _DSTB_ENDPOINT_H
#define _DSTB_ENDPOINT_H

#include "endpoint/bulk.h"
#include "endpoint/hung_disk.h"
#include "format/settings.h"
#include "initiator/initiator.h"
#include "lib/device.h"
#include "lib/stats.h"
#include "lib/thin.h"
#include "lib/work.h"
#include "lib/zeroes.h"
#include "uapi/dst_disk.h"
#include "uapi/dst_netlink.h"

struct dstb_export;
struct dstb_local_session;
struct dstb_recent;

/* A disk has metadata, whole MiB of data, and an unused tail: docs/dev/recovery.md. */
#define DSTB_ALIGN_SECTORS	2048U
#define DSTB_MIN_SECTORS	(DST_DISK_META_SECTORS + DSTB_ALIGN_SECTORS + DST_DISK_TAIL_SECTORS)
#define DSTB_MAX_SECTORS	((u64)LLONG_MAX >> SECTOR_SHIFT) /* 8 EiB: no device has more */

#define DSTB_PATH_EXPORT	"export:"	/* followed by the name of a local export */
#define DSTB_MAX_DEPTH		16U		/* most volumes of one kernel in one stack */

/**
 * struct dstb_location - where an endpoint is
 * @path:	a local block device, or DSTB_PATH_EXPORT and the name of a local export, which is
 *		used without a socket; empty for a remote endpoint
 * @addr:	a remote endpoint's address
 * @export:	a remote endpoint's export
 * @dev:	the device number of @path, from dstb_location_lookup_dev(); 0: not looked up
 * @provisioning: enum dst_provisioning of that device
 */
struct dstb_location {
	char path[DSTB_PATH_LEN];
	struct dstb_addr addr;
	char export[DSTB_EXPORT_NAME_LEN];
	dev_t dev;
	u8 provisioning;
};

/* How an export is opened. A local disk is always opened exclusively. */
enum dstb_open_mode {
	DSTB_OPEN_INSPECT,	/* as a reader, which disturbs no writer */
	DSTB_OPEN_IF_FREE,	/* in the role of the volume */
	DSTB_OPEN_IF_OLDER,	/* the same; ends the session of an earlier term */
	DSTB_OPEN_TAKEOVER,	/* the same; ends the session of any writer */
	DSTB_OPEN_IF_SILENT,	/* the same; only if all writers were silent for long enough */
	DSTB_OPEN_IF_LAST,	/* the same; only if no other writer has had it meanwhile */
};

/* What the endpoints of a group are for. */
enum dstb_use {
	DSTB_USE_VOLUME,
	DSTB_USE_STANDBY,	/* they are watched, and only their superblocks are read */
	DSTB_USE_RAW,		/* the only one gets all requests as they are */
};

/**
 * struct dstb_options - how this machine uses the endpoints of a volume
 * @use:	what they are for
 * @role:	enum dst_role, how remote endpoints are opened
 * @open_mode:	how the creation or assembly opens them for writing
 * @connections: most connections for each remote endpoint; 0 for the default
 */
struct dstb_options {
	enum dstb_use use;
	u32 role;
	enum dstb_open_mode open_mode;
	u32 connections;
};

/**
 * struct dstb_needs - what an owner asks of a disk that it opens again
 * @size:	the fewest sectors
 * @block_size:	the largest logical block, in bytes; 0: any
 * @max_sectors: it must take legs of this length
 * @depth:	commands in flight on each connection; 0 for the default
 */
struct dstb_needs {
	u64 size;
	u32 block_size;
	u32 max_sectors;
	u32 depth;
};

/* What only the owner knows about the time that one of its own legs has taken. */
#define DSTB_SAMPLE_ALONE	BIT(0)	/* all earlier samples are old */
#define DSTB_SAMPLE_TOO_FAST	BIT(1)	/* the disk is much slower for data */
#define DSTB_SAMPLE_USER_WAITED	BIT(2)	/* a request of a user may have waited for it */

/**
 * struct dstb_owner_ops - what an endpoint tells and asks its owner
 * @session:	events of a session. A local export calls them, too, and all kinds call its requeue
 * @tracker:	for local disks that hang
 * @hung:	the legs of a local disk are about to time out. Process context. Optional
 * @lets_start:	returns true if a leg of a node may use the session that is open now. Under RCU
 * @rate:	returns DSTB_SAMPLE_* for an internal leg of a node. Any context
 */
struct dstb_owner_ops {
	struct dstb_session_ops session;
	struct dstb_tracker_ops tracker;
	void (*hung)(struct dstb_endpoint *ep, const char *why);
	bool (*lets_start)(const struct dstb_leg *leg);
	u32 (*rate)(const struct dstb_leg *leg);
};

/**
 * struct dstb_endpoints - the group of endpoints of a volume, a poller or a proxy
 * @ops:	callbacks to that owner
 * @client:	identifies it
 * @opts:	how it uses them
 * @settings:	has their timeout, and whether they use digests. May change
 * @device:	shows the local disks in sysfs
 * @faults:	fault injection for tests
 * @workers:	its workqueues
 * @bulk_wait:	bulk I/O waits here for room, for its turn, or until it is urgent
 * @lock:	protects @all
 * @all:	the endpoints of a volume, which must be different disks; oldest first
 */
struct dstb_endpoints {
	const struct dstb_owner_ops *ops;
	const struct dstb_client *client;
	const struct dstb_options *opts;
	const struct dstb_settings *settings;
	struct dstb_device *device;
	struct dstb_faults *faults;
	struct dstb_workers *workers;
	wait_queue_head_t bulk_wait;
	struct mutex lock; /* protects all */
	struct list_head all;
};

/**
 * struct dstb_endpoint_ops - a kind of endpoint
 * @open:	opens or connects, and fills in ep->disk. May sleep, for seconds at most
 * @reopen:	closes the endpoint if it is open, and opens it again. It must still meet the
 *		needs of its owner. May sleep, for seconds at most
 * @start:	starts a leg. One call of dstb_leg_end() or dstb_leg_give_back() follows, now or
 *		later, in any context. Process context; may sleep only on preallocated pools
 * @abort:	reports the link as lost, and gives the legs in flight back: a session all of them
 *		soon, a local disk at once what dstb_tracker_time_out() can. Process context
 * @oldest:	finds the oldest requests that the disk has. Process context, under RCU
 * @close:	the reverse of @open; does nothing if the endpoint is closed. May sleep
 * @connections: returns the number of working connections. NULL for a local disk
 * @heard:	returns the last jiffies at which the target had this session. Any context. Optional
 * @silence:	returns the jiffies since the target last sent anything. Under RCU. Optional
 * @report:	gets the target's latest report. @ask makes it send a new one soon. Under RCU.
 *		Optional
 * @instance:	returns a number that changes when the export or the disk restarts. May sleep
 * @round_trip:	returns the nanoseconds of a round trip without a queue, or 0. @ask sends a PING.
 *		Any context. Optional
 * @is_backed_up: returns true if an ordered request would wait for others before it is sent. Any
 *		context. Optional
 * @keeps_order: it heeds the barriers of ordered requests, so their sender need not wait for them
 */
struct dstb_endpoint_ops {
	int (*open)(struct dstb_endpoint *ep, struct dstb_errmsg *errmsg);
	int (*reopen)(struct dstb_endpoint *ep, const struct dstb_needs *needs,
		      struct dstb_errmsg *errmsg);
	void (*start)(struct dstb_leg *leg);
	void (*abort)(struct dstb_endpoint *ep, const char *why, bool outdated);
	void (*oldest)(const struct dstb_endpoint *ep, struct dstb_oldest *oldest);
	void (*close)(struct dstb_endpoint *ep);
	u32 (*connections)(const struct dstb_endpoint *ep);
	unsigned long (*heard)(const struct dstb_endpoint *ep);
	unsigned long (*silence)(const struct dstb_endpoint *ep);
	void (*report)(const struct dstb_endpoint *ep, bool ask, struct dstb_report *report);
	u64 (*instance)(const struct dstb_endpoint *ep);
	u64 (*round_trip)(const struct dstb_endpoint *ep, bool ask);
	bool (*is_backed_up)(const struct dstb_endpoint *ep);
	bool keeps_order;
};

/**
 * struct dstb_endpoint_target - what the target of an endpoint has said
 * @machine_id:	identifies its machine; 0 for a local endpoint
 * @release:	of its DST; 0 if it is another program, or has never answered
 * @has_rival:	another initiator was writing to the export
 */
struct dstb_endpoint_target {
	u64 machine_id;
	u32 release;
	bool has_rival;
};

/**
 * struct dstb_endpoint_disk - the disk of an endpoint
 * @size:	in sectors
 * @lim:	its queue limits when it was last opened
 * @max_sectors: longest leg it takes, in sectors; 0: any
 * @volatile_cache: it had a volatile write cache when it was last opened
 * @read_only:	takes no writes
 * @emulates_zeroes: it has no command for zeroes, or has refused that since it was opened
 * @provisioning: enum dst_provisioning, when it was last opened
 * @cache_gen:	odd if a write has ended in a volatile cache since the last flush was sent. It only
 *		grows, and further writes only read it
 * @flushed:	what @cache_gen was when the last successful flush was sent
 * @instance:	of the export or the disk, when it was last in service
 * @target:	what its target has said when it was last opened
 */
struct dstb_endpoint_disk {
	u64 size;
	struct queue_limits lim;
	u32 max_sectors;
	bool volatile_cache;
	bool read_only;
	bool emulates_zeroes;
	u8 provisioning;
	atomic_t cache_gen;
	u32 flushed;
	u64 instance;
	struct dstb_endpoint_target target;
};

/**
 * struct dstb_endpoint_local - a disk or an export of this kernel
 * @dev:	the device number, for a reopen. Since Linux 7.0, kernel threads can't look up paths
 * @holder:	the holder for the exclusive open of the disk; points to nothing
 * @file:	the open disk; NULL for a local export
 * @bdev:	the disk; NULL while the endpoint is closed
 * @link:	shows @bdev below the volume in sysfs
 * @tracker:	the I/O that can time out, or NULL; freed after an RCU grace period
 * @silent_since: jiffies since which it had been silent when its I/O timed out
 * @attached:	the session with a local export
 * @holes:	the unwritten ranges of that export, or NULL
 * @recent:	its recent writes, or NULL
 * @ended:	the local export has ended that session
 * @unzeroed:	legs whose WRITE_ZEROES has failed. Under the lock of the endpoint
 * @zero_work:	sends @unzeroed again, as writes
 */
struct dstb_endpoint_local {
	dev_t dev;
	void *holder;
	struct file *file;
	struct block_device *bdev;
	struct dstb_device_link link;
	struct dstb_tracker *tracker;
	unsigned long silent_since;
	struct dstb_local_session *attached;
	struct dstb_holes *holes;
	struct dstb_recent *recent;
	bool ended;
	struct list_head unzeroed;
	struct work_struct zero_work;
};

/**
 * struct dstb_progress - whether an endpoint answers: progress.c
 * @answered:	jiffies when it last ended a leg, or had none. Also set by the end of a leg
 * @oldest:	its oldest requests at the last look
 * @oldest_since: jiffies since which these have been the oldest
 * @waited_ms:	for how long its requests have made no progress
 * @silent_ms:	the same, but the transfer of their data also counts as progress
 */
struct dstb_progress {
	unsigned long answered;
	struct dstb_oldest oldest;
	unsigned long oldest_since;
	u32 waited_ms;
	u32 silent_ms;
};

#define DSTB_TIMES_WRITE	((__force u32)REQ_OP_WRITE)
#define DSTB_TIMES_FLUSH	((__force u32)REQ_OP_FLUSH)

/**
 * struct dstb_latency_timer - times one leg of an endpoint at a time, and about one in a jiffy
 * @leg:	the leg that is being timed, or NULL. Its submitter owns the other members
 * @jiffy:	in which it began
 * @began_ns:	when it began, or 0. Read anywhere
 * @counts:	the leg counts for the next members. A read never does: see struct dstb_read_timing
 * @last_ns:	the time that limits the next sample: without_outlier()
 * @mean_ns:	the moving average. A single slow leg does not count
 * @user_wait_ns: the longest sample that a user has waited for. dstb_endpoint_take_delay() clears
 *		it
 */
struct dstb_latency_timer {
	const struct dstb_leg *leg;
	unsigned long jiffy;
	u64 began_ns;
	bool counts;
	u64 last_ns;
	u64 mean_ns;
	u64 user_wait_ns;
};

/**
 * struct dstb_read_timing - the samples for the latency of a disk: its first read in each jiffy
 * @jiffy:	in which the last one began
 * @last_ns:	the last one that has ended
 * @attempts:	bytes of the hedged reads and samples in flight: io/hedge.c
 */
struct dstb_read_timing {
	unsigned long jiffy;
	u64 last_ns;
	atomic_t attempts;
};

/**
 * struct dstb_distance - whether an endpoint gets writes with FUA to save a flush: distance.c
 * @last_ns:	what the last flush or write with FUA has taken, with its round trip
 * @durable_ns:	the shorter one of the last two
 * @left:	writes that may come before the next flush of the volume
 * @in_time:	how many consecutive flushes have come before @left ran out
 */
struct dstb_distance {
	u64 last_ns;
	u64 durable_ns;
	atomic_t left;
	u32 in_time;
};

/**
 * struct dstb_endpoint_timing - how long the requests of an endpoint take: timing.c
 * @latency_timers: by REQ_OP_READ, REQ_OP_WRITE and REQ_OP_FLUSH
 * @sectors:	length of the last write of the volume that was timed
 * @written:	jiffies at which that write began
 * @streamed:	jiffies at which the disk was last busy with a stream of writes
 * @reads:	the samples of its reads
 * @best_trip_ns: its shortest round trip, in which old values fade; or 0. Also set by a new session
 * @distance:	how far away it is
 */
struct dstb_endpoint_timing {
	struct dstb_latency_timer latency_timers[DSTB_TIMES_FLUSH + 1];
	u32 sectors;
	unsigned long written;
	unsigned long streamed;
	struct dstb_read_timing reads;
	u64 best_trip_ns;
	struct dstb_distance distance;
};

/**
 * struct dstb_endpoint - a disk that can be opened
 * @group:	what it shares with the others of its owner
 * @node:	the member of a volume that has it, or NULL; opaque here
 * @ops:	its kind
 * @session:	of a remote one; RCU-protected
 * @in_service:	the owner lets all legs start, and does not wait for it to be idle. Read anywhere
 * @recalled:	its target has asked for the end of this session. The owner notes that
 * @hurry:	see struct dstb_session_config
 * @patient:	see struct dstb_session_config. The watch sets it
 * @notes:	see struct dstb_session_config
 * @number:	messages call it the node with this number
 * @mode:	how it was last opened
 * @lock:	protects @parked and local.unzeroed; irq-safe, nests inside the locks of the owner
 * @parked:	legs that count as in flight, but wait at the owner
 * @stats:	its counters
 * @progress:	whether it answers
 * @timing:	how long its legs take
 * @local:	a disk or an export of this kernel
 * @disk:	what is known about its disk
 * @throttle:	of its bulk I/O
 * @list:	in group->all
 * @at:		its location
 */
struct dstb_endpoint {
	struct dstb_endpoints *group;
	struct dstb_node *node;
	const struct dstb_endpoint_ops *ops;
	struct dstb_session __rcu *session;
	bool in_service;
	bool recalled;
	bool hurry;
	bool patient;
	u16 notes;
	u32 number;
	enum dstb_open_mode mode;
	spinlock_t lock; /* protects parked, local.unzeroed */
	u32 parked;
	struct dstb_leg_stats stats;
	struct dstb_progress progress;
	struct dstb_endpoint_timing timing;
	struct dstb_endpoint_local local;
	struct dstb_endpoint_disk disk;
	struct dstb_throttle throttle;
	struct list_head list;
	struct dstb_location at;
};

extern const struct dstb_endpoint_ops dstb_endpoint_local_ops;
extern const struct dstb_endpoint_ops dstb_endpoint_export_ops;
extern const struct dstb_endpoint_ops dstb_endpoint_remote_ops;

/* Returns true if the endpoint is reached through a socket. Any context. */
static inline bool dstb_endpoint_is_remote(const struct dstb_endpoint *ep)
{
	return !READ_ONCE(ep->at.path[0]);
}

/* Returns the release of DST on the machine of a disk, when that was last asked; or 0. */
static inline u32 dstb_endpoint_release(const struct dstb_endpoint *ep)
{
	return READ_ONCE(ep->at.path[0]) ? dstb_release() : READ_ONCE(ep->disk.target.release);
}

static inline void dstb_endpoint_abort(struct dstb_endpoint *ep, const char *why, bool outdated)
{
	READ_ONCE(ep->ops)->abort(ep, why, outdated);
}

static inline void dstb_endpoint_close(struct dstb_endpoint *ep)
{
	ep->ops->close(ep);
}

/* Hands a leg that can't be sent to the owner of its endpoint. Any context. */
static inline void dstb_leg_give_back(struct dstb_leg *leg)
{
	leg->ep->group->ops->session.requeue(leg);
}

/* Returns true if the endpoint is open only to read its metadata. */
static inline bool dstb_endpoint_is_inspected(const struct dstb_endpoint *ep)
{
	return ep->mode == DSTB_OPEN_INSPECT;
}

/* Returns the enum dst_role with which the endpoint is opened. */
static inline u32 dstb_endpoint_role(const struct dstb_endpoint *ep)
{
	return dstb_endpoint_is_inspected(ep) ? DST_ROLE_READER : ep->group->opts->role;
}

/* Returns the flags of the HELLO with which the endpoint is opened. */
static inline u8 dstb_endpoint_hello_flags(const struct dstb_endpoint *ep)
{
	switch (ep->mode) {
	case DSTB_OPEN_INSPECT:
		return ep->group->opts->use == DSTB_USE_STANDBY ? DST_WIRE_HELLO_STANDBY : 0;
	case DSTB_OPEN_IF_OLDER:
		return DST_WIRE_HELLO_IF_OLDER;
	case DSTB_OPEN_TAKEOVER:
		return DST_WIRE_HELLO_TAKEOVER;
	case DSTB_OPEN_IF_SILENT:
		return DST_WIRE_HELLO_IF_SILENT;
	case DSTB_OPEN_IF_LAST:
		return DST_WIRE_HELLO_IF_LAST;
	default:
		return 0;
	}
}

/* Returns false for an endpoint that was not given at assembly. */
static inline bool dstb_endpoint_has_location(const struct dstb_endpoint *ep)
{
	return ep->at.path[0] || ep->at.addr.len;
}

static inline enum dst_provisioning dstb_endpoint_provisioning(const struct dstb_endpoint *ep)
{
	return READ_ONCE(ep->disk.provisioning);
}

/* Returns true if the disk has no command for zeroes. */
static inline bool dstb_endpoint_emulates_zeroes(const struct dstb_endpoint *ep)
{
	return READ_ONCE(ep->disk.emulates_zeroes);
}

/* Returns true if the endpoint would lose data with its cache, even if its disk has none by now. */
static inline bool dstb_endpoint_is_unflushed(const struct dstb_endpoint *ep)
{
	return (u32)atomic_read(&ep->disk.cache_gen) != READ_ONCE(ep->disk.flushed);
}

/* Notes data in the cache of the endpoint that only a later flush covers. Any context. */
static inline void dstb_endpoint_note_cached(struct dstb_endpoint *ep)
{
	smp_rmb(); /* see the end of the write first: pairs with dstb_endpoint_cover_cache() */
	if (!(atomic_read(&ep->disk.cache_gen) & 1))
		atomic_or(1, &ep->disk.cache_gen);
}

/* Returns the value of disk.flushed that covers all writes so far, and no later one. */
static inline u32 dstb_endpoint_cover_cache(struct dstb_endpoint *ep)
{
	u32 gen = atomic_read(&ep->disk.cache_gen);

	/* If this fails, another flush has done it. */
	if (gen & 1)
		atomic_cmpxchg(&ep->disk.cache_gen, gen, gen + 1);
	return round_up(gen, 2);
}

/* Returns the jiffies since a read that could have used another copy last went to the endpoint. */
static inline unsigned long dstb_endpoint_unread_for(const struct dstb_endpoint *ep)
{
	return jiffies - READ_ONCE(ep->timing.reads.jiffy);
}

/* Returns how many small reads take as long as this one, roughly. */
static inline u32 dstb_read_weight(const struct dstb_request *req)
{
	return 1 + req->nr_sectors / (SZ_128K >> SECTOR_SHIFT);
}

/* The module's own I/Os for which one task waits. */
struct dstb_io_batch {
	atomic_t left; /* I/Os in flight, plus one while they are being started */
	struct completion done;
};

static inline void dstb_io_batch_put(struct dstb_io_batch *batch)
{
	if (atomic_dec_and_test(&batch->left))
		complete(&batch->done);
}

/* distance.c */
void dstb_distance_note(const struct dstb_leg *leg, u64 took_ns, u64 mean_ns);
u32 dstb_endpoint_distance(const struct dstb_endpoint *ep);
void dstb_distance_flushed(struct dstb_endpoint *ep);
bool dstb_distance_writes_through(struct dstb_endpoint *ep, const struct dstb_leg *leg);

/* export.c */
int dstb_endpoint_enter_export(struct dstb_endpoint *ep, struct dstb_export *exp,
			       struct dstb_errmsg *errmsg);

/* io.c */
unsigned long dstb_endpoints_timeout(const struct dstb_endpoints *group);
void dstb_bio_add_buffer(struct bio *bio, void *buf, u32 bytes);
void dstb_endpoint_io_start(struct dstb_io_batch *batch, struct dstb_endpoint *ep, enum req_op op,
			    u64 sector, u32 nr_sectors, void *buf, blk_status_t *status);
void dstb_endpoint_io_wait(struct dstb_io_batch *batch, struct dstb_endpoint *ep);

/* local.c */
int dstb_location_lookup_dev(struct dstb_location *at, struct dstb_errmsg *errmsg);
dev_t dstb_endpoint_path_dev(const struct dstb_endpoint *ep);
void dstb_bdev_oldest(const struct dstb_endpoint *ep, struct dstb_oldest *oldest);
void dstb_bdev_abort(struct dstb_endpoint *ep, const char *why, bool outdated);
void dstb_bdev_drain(struct dstb_endpoint *ep);
void dstb_bdev_track(struct dstb_endpoint *ep);
void dstb_bdev_limits(struct dstb_endpoint *ep, enum dst_provisioning provisioning);
u32 dstb_endpoint_depth(const struct dstb_endpoint *ep);
int dstb_bdev_reopen(struct dstb_endpoint *ep, const struct dstb_needs *needs,
		     struct dstb_errmsg *errmsg);
void dstb_bdev_start(struct dstb_leg *leg);
void dstb_bdev_init(struct dstb_endpoint *ep);

/* open.c */
struct dstb_disk_name {
	char text[DSTB_ADDR_TEXT + DSTB_EXPORT_NAME_LEN];
};

int dstb_endpoints_init(struct dstb_endpoints *group);
void dstb_endpoints_exit(struct dstb_endpoints *group);
struct dstb_endpoint *dstb_endpoint_alloc(struct dstb_endpoints *group,
					  const struct dstb_location *at, u32 number);
void dstb_endpoint_free(struct dstb_endpoint *ep);
void dstb_endpoint_relocate(struct dstb_endpoint *ep, const struct dstb_location *to);
int dstb_endpoint_open(struct dstb_endpoint *ep, enum dstb_open_mode mode,
		       struct dstb_errmsg *errmsg);
int dstb_endpoint_reopen(struct dstb_endpoint *ep, enum dstb_open_mode mode,
			 const struct dstb_needs *needs, struct dstb_errmsg *errmsg);
bool dstb_endpoint_note_instance(struct dstb_endpoint *ep);
u32 dstb_endpoint_connections(const struct dstb_endpoint *ep);
u32 dstb_endpoint_encryption(const struct dstb_endpoint *ep);
const char *dstb_location_name(const struct dstb_location *at, struct dstb_disk_name *name);
bool dstb_endpoint_blame_network(const struct dstb_endpoint *ep, struct dstb_errmsg *errmsg);
const char *dstb_location_export(const struct dstb_location *at);
bool dstb_endpoint_is_breaking(const struct dstb_endpoint *ep);

/* progress.c */
u32 dstb_endpoint_busy(struct dstb_endpoint *ep);
bool dstb_endpoint_wait_idle(struct dstb_endpoint *ep, unsigned long timeout);
void dstb_endpoint_park(struct dstb_endpoint *ep, int nr);
void dstb_endpoint_measure_silence(struct dstb_endpoint *ep);
u32 dstb_endpoint_quiet_ms(const struct dstb_endpoint *ep);
u32 dstb_endpoint_packet_loss(const struct dstb_endpoint *ep, u32 unknown);

/* remote.c */
bool dstb_endpoint_has_old_session(const struct dstb_endpoint *ep);
int dstb_endpoints_probe(const struct dstb_endpoints *group, const struct dstb_location *to,
			 struct dst_wire_welcome *welcome, struct dstb_errmsg *errmsg);

/* stacking.c */
int dstb_stacking_check(const struct dstb_endpoints *group, struct block_device *bdev,
			struct dstb_errmsg *errmsg);

/* throttle.c */
bool dstb_throttle_wants(const struct dstb_leg *leg, bool queued);
void dstb_throttle_sample_begins(const struct dstb_leg *leg,
				 const struct dstb_latency_timer *timer);
void dstb_throttle_sample_ended(const struct dstb_leg *leg, blk_status_t status, u64 ns,
				bool too_fast);
void dstb_throttle_queue(struct dstb_throttle_waiter *waiter, enum dstb_bulk_kind kind,
			 u32 nr_sectors);
struct dstb_chunk dstb_throttle_next_chunk(struct dstb_throttle_waiter *waiter, u32 least,
					   u32 most);
void dstb_throttle_dequeue(struct dstb_throttle_waiter *waiter);
void dstb_throttle_chunk_ended(struct dstb_endpoint *ep, const struct dstb_chunk *chunk, bool ok);
u64 dstb_throttle_sectors(struct dstb_endpoint *ep);
void dstb_throttle_locate(struct dstb_endpoint *ep);
void dstb_throttle_init(struct dstb_endpoint *ep);

#endif /* _DSTB_ENDPOINT_H */
