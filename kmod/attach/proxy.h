/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A proxy is a block device that passes its requests on, and outlives what is behind it: an export
 * of another machine, or a volume of this one. A request whose route breaks waits for the next.
 *
 * One task at a time changes the route.
 */
#ifndef _DSTB_PROXY_H
#define _DSTB_PROXY_H

#include "lib/arrivals.h"
#include "volume/volume.h"

enum dstb_proxy_mode {
	DSTB_PROXY_HOLDS,	/* requests wait */
	DSTB_PROXY_OPEN,
	DSTB_PROXY_FAILS,	/* requests fail */
};

/* A request that has failed at @time. There is none if @nr_sectors is 0. */
struct dstb_proxy_failure {
	u64 sector;
	u32 nr_sectors;
	u64 time;
};

/**
 * struct dstb_proxy_flushes - numbers the flushes of a proxy, from 1
 * @begun:	the last one that has begun
 * @done:	the highest one that has succeeded
 * @needed:	the first one that covers all writes which have ended
 */
struct dstb_proxy_flushes {
	atomic64_t begun;
	atomic64_t done;
	atomic64_t needed;
};

/**
 * struct dstb_proxy - a proxy
 * @client:	the private_data of @disk
 * @opts:	how it uses an export
 * @settings:	of its volume. Read anywhere
 * @endpoints:	has only @ep
 * @kref:	held by its owner, and by @disk
 * @device:	its name and openers
 * @disk:	the block device; NULL before dstb_proxy_add()
 * @ep:		the route to an export; closed while that is not the route
 * @bdev:	the route to a volume, or NULL
 * @arrivals:	orders the writes to @bdev, together with those that standbys forward
 * @news:	completed when the route breaks
 * @pool:	of requests
 * @inflight:	a reference for each request on the route; live only while it is open
 * @drained:	completes when @inflight reaches zero
 * @lock:	protects @mode, @writes, @held, its counts, @why and @failed; irq-safe
 * @mode:	what happens to a new request
 * @writes:	what happens to a write while @mode is open
 * @guest:	it is a guest's disk. Its writes go only to @bdev, and may stay in a cache there
 * @flushes:	with @guest: what the route has flushed
 * @broken:	the route has ended
 * @fenced:	another writer has had the export
 * @needs_resume: the export has restarted, so another writer may have had it
 * @lost_writes: the export has lost its cache, and the operator has not confirmed that yet (R7)
 * @outages:	how often a raw volume has lost its export
 * @why:	why it has lost the export, or why there is no route
 * @failed:	the last READ and the last WRITE that a route has failed
 * @held:	bios that wait for a route
 * @nr_held:	their number
 * @held_writes: the number of those among them that change data
 * @held_work:	submits them again
 * @scan_work:	reads the partition table
 */
struct dstb_proxy {
	struct dstb_client client;
	struct dstb_options opts;
	struct dstb_settings settings;
	struct dstb_endpoints endpoints;
	struct kref kref;
	struct dstb_device device;
	struct gendisk *disk;
	struct dstb_endpoint *ep;
	struct block_device *bdev;
	struct dstb_arrivals arrivals;
	struct completion *news;
	mempool_t pool;
	struct percpu_ref inflight;
	struct completion drained;
	spinlock_t lock; /* protects mode, writes, held, why, failed */
	enum dstb_proxy_mode mode;
	enum dstb_proxy_mode writes;
	bool guest;
	struct dstb_proxy_flushes flushes;
	bool broken;
	bool fenced;
	bool needs_resume;
	bool lost_writes;
	u32 outages;
	char why[DSTB_REASON_LEN];
	struct dstb_proxy_failure failed[2];
	struct bio_list held;
	u32 nr_held;
	u32 held_writes;
	struct work_struct held_work;
	struct work_struct scan_work;
};

struct dstb_proxy *dstb_proxy_create(const struct dstb_client *like,
				     const struct dstb_options *opts, struct completion *news);
struct dstb_proxy_failure dstb_proxy_last_failure(struct dstb_proxy *proxy, int rw);
int dstb_proxy_add(struct dstb_proxy *proxy, struct queue_limits *lim, u64 sectors,
		   struct dstb_errmsg *errmsg);
void dstb_proxy_destroy(struct dstb_proxy *proxy);
int dstb_proxy_connect(struct dstb_proxy *proxy, const struct dstb_location *to, bool resume,
		       struct dstb_errmsg *errmsg);
void dstb_proxy_open(struct dstb_proxy *proxy, struct block_device *bdev);
void dstb_proxy_shut(struct dstb_proxy *proxy, enum dstb_proxy_mode mode);
bool dstb_proxy_drain(struct dstb_proxy *proxy, unsigned long timeout);
void dstb_proxy_disconnect(struct dstb_proxy *proxy, u16 bye_flags);
void dstb_proxy_configure(struct dstb_proxy *proxy, const struct dstb_settings *settings);
void dstb_proxy_grow(struct dstb_proxy *proxy, u64 sectors);
void dstb_proxy_set_why(struct dstb_proxy *proxy, const char *why);
void dstb_proxy_set_writes(struct dstb_proxy *proxy, enum dstb_proxy_mode writes);

/* write_cache.c */
void dstb_proxy_cache_limits(struct queue_limits *lim);
int dstb_proxy_announce_cache(struct dstb_proxy *proxy);
bool dstb_proxy_end_writes(struct dstb_proxy *proxy, unsigned long timeout);
bool dstb_proxy_flush(struct dstb_proxy *proxy, unsigned long timeout);
bool dstb_proxy_forget_unflushed(struct dstb_proxy *proxy);

/* Returns true if a write to a guest's disk has ended, and may be only in a cache. */
static inline bool dstb_proxy_has_unflushed(const struct dstb_proxy *proxy)
{
	return atomic64_read(&proxy->flushes.needed) > atomic64_read(&proxy->flushes.done);
}

/* Returns true if requests go to a route, which may have broken. */
static inline bool dstb_proxy_is_open(const struct dstb_proxy *proxy)
{
	return READ_ONCE(proxy->mode) == DSTB_PROXY_OPEN;
}

#endif /* _DSTB_PROXY_H */
