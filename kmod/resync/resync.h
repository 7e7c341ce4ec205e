/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Resync: makes copies the same again, region by region; scrub: looks whether they are.
 */
#ifndef _DSTB_RESYNC_H
#define _DSTB_RESYNC_H

#include <linux/kfifo.h>
#include <linux/types.h>

#include "node/meta_io.h"
#include "regions/regions.h"

/**
 * struct dstb_scrub_status - how a scrub is getting on
 * @done:	sectors it is through with
 * @skipped:	of these, sectors of which not every copy was compared
 * @total:	sectors that it looks at; 0: none has run
 * @errors:	sectors that differed
 * @repaired:	reads that were repaired from another copy
 */
struct dstb_scrub_status {
	u64 done;
	u64 skipped;
	u64 total;
	u64 errors;
	u64 repaired;
};

/* Memory for digest.c. It is allocated as a page, because no digest may cross a page boundary. */
struct dstb_sync_digest {
	u8 from[DSTB_META_IO_DIGESTS][DST_WIRE_DIGEST_BYTES];	/* of the source */
	u8 to[DSTB_META_IO_DIGESTS][DST_WIRE_DIGEST_BYTES];	/* of another copy */
	struct dstb_meta_io mios[DSTB_META_IO_DIGESTS];
	u32 have;	/* a bit for each piece whose data is in dstb_sync.from */
	u32 gen;	/* sync.gen of the source before its digests were made */
};

static_assert(sizeof(struct dstb_sync_digest) <= PAGE_SIZE);

#define DSTB_MAX_REPAIRS	32

/**
 * struct dstb_repair - a read that failed on one node
 * @node:	which
 * @sector:	in the volume
 * @nr_sectors:	how many
 */
struct dstb_repair {
	struct dstb_node *node;
	u64 sector;
	u32 nr_sectors;
};

/**
 * struct dstb_sync_ops - what the worker tells its owner
 * @synced:	a syncing node has all regions, and was flushed
 * @equal:	the copies are equal again, so the first one may be given up
 */
struct dstb_sync_ops {
	void (*synced)(struct dstb_node *node);
	void (*equal)(struct dstb_node_set *set);
};

/**
 * struct dstb_sync - the worker of a volume
 * @set:	its nodes
 * @wi:		its bitmap
 * @ops:	gets the news
 * @wq:		for @work
 * @work:	does it all
 * @stop:	no more
 * @from:	a region's data, of the copy that is believed
 * @to:		that of another, to compare. Both exist only while @work runs
 * @part:	a page, of what was repaired
 * @cursor:	the next region to look at
 * @unreadable:	one before it can't be read from any copy
 * @seen_from:	jiffies from when on regions that were read come first
 * @seen_after:	where to look for the next one: after the last that could not be copied
 * @asked:	what requests() said when the policy was asked last
 * @gens:	of the nodes, when the region at hand was begun
 * @doubts:	of the write-intent bitmap, likewise
 * @write_failed:	a bit for each node that did not get all of it
 * @same:	of each node: sectors of it that needed no copy
 * @digest:	for comparing digests; NULL: the volume does not
 * @lock:	protects the rest
 * @repairs:	reads to repair, oldest first
 * @scrub:	a scrub is to go on
 * @repair:	it makes different copies the same
 * @scrub_next:	its next region
 * @scrub_missed: not every copy of the present one was there
 * @status:	how it is getting on
 */
struct dstb_sync {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	const struct dstb_sync_ops *ops;
	struct workqueue_struct *wq;
	struct delayed_work work;
	bool stop;
	void *from;
	void *to;
	void *part;
	u32 cursor;
	bool unreadable;
	unsigned long seen_from;
	u32 seen_after;
	u64 asked;
	u32 gens[DSTB_MAX_NODES];
	u32 doubts;
	DECLARE_BITMAP(write_failed, DSTB_MAX_NODES);
	u64 same[DSTB_MAX_NODES];
	struct dstb_sync_digest *digest;
	spinlock_t lock; /* protects repairs, scrub */
	DECLARE_KFIFO(repairs, struct dstb_repair, DSTB_MAX_REPAIRS);
	bool scrub;
	bool repair;
	u32 scrub_next;
	bool scrub_missed;
	struct dstb_scrub_status status;
};

/* copy.c */
bool dstb_sync_lacks(const struct dstb_node *node, u32 nr);
int dstb_sync_read(struct dstb_node_set *set, const struct dstb_leg_addr *leg, u32 at,
		   u32 nr_sectors, void *buf);
int dstb_sync_write(struct dstb_node_set *set, const struct dstb_leg_addr *leg, u32 nr_sectors,
		    void *buf, bool fua);
void dstb_sync_begin(struct dstb_sync *sync);
bool dstb_sync_is_valid(const struct dstb_sync *sync);
void dstb_resync_kick(struct dstb_sync *sync);

/* digest.c */
int dstb_sync_digest_run(struct dstb_sync *sync, const struct dstb_placement *place, u32 from,
			 u32 nr, bool all);

/* repair.c */
int dstb_repair_read(struct dstb_sync *sync, const struct dstb_placement *place, u32 leg,
		     u64 sector, u32 nr, void *buf);
void dstb_repair_all(struct dstb_sync *sync);
bool dstb_resync_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector, u32 nr_sectors);
void dstb_resync_forget(struct dstb_sync *sync, const struct dstb_node *gone);

/* worker.c */
int dstb_resync_scrub(struct dstb_sync *sync, bool repair, bool end);
void dstb_resync_status(struct dstb_sync *sync, struct dstb_scrub_status *status);
void dstb_resync_stop(struct dstb_sync *sync);
int dstb_resync_pause(struct dstb_sync *sync, u32 ms);
void dstb_resync_go_on(struct dstb_sync *sync);
int dstb_resync_init(struct dstb_sync **syncp, struct dstb_write_intent *wi,
		     const struct dstb_sync_ops *ops);
void dstb_resync_exit(struct dstb_sync *sync);

#endif /* _DSTB_RESYNC_H */
