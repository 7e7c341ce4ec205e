/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The write-intent bitmap records in which regions the copies of a volume may differ. It has one
 * bit per region, in memory and on each disk. A disk has the bit before it gets a write.
 */
#ifndef _DSTB_REGIONS_H
#define _DSTB_REGIONS_H

#include <linux/hash.h>
#include <linux/list.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>

#include "node/meta_io.h"
#include "damage/damage.h"
#include "regions/extent_lock.h"
#include "sums/load.h"

/**
 * struct dstb_leg_addr - the location of one copy of a run of sectors
 * @node:	index of the node
 * @shard:	that it has; 0 without parity
 * @sector:	first sector, from the start of its disk
 */
struct dstb_leg_addr {
	u32 node;
	u32 shard;
	u64 sector;
};

/**
 * struct dstb_placement - the copies of a run of sectors
 * @nr_sectors:	length of the run
 * @nr_legs:	holders of its extent
 * @legs:	one for each holder, by ascending index
 */
struct dstb_placement {
	u32 nr_sectors;
	u32 nr_legs;
	struct dstb_leg_addr legs[DST_DISK_MAX_WIDTH];
};

enum region_state {
	REGION_PENDING,		/* the bit is being written; writes wait */
	REGION_SENT,		/* likewise, but writes may follow it: follow.c */
	REGION_SET,		/* the bit is on all holders that get writes */
};

/*
 * A slot, which tracks a recently written region. Whoever has it in a queue owns @ticket, @joins
 * and @leads. The bucket's lock protects the rest.
 */
struct dstb_region {
	struct hlist_node hash;
	struct list_head queue;		/* in wi->free, wi->pending or the rounds of a holder */
	u64 ticket;			/* of the rounds that write its bit */
	u32 joins;			/* set->joins when it got that ticket */
	bool leads;			/* its writes are to follow the bit */
	u32 nr;
	u8 state;			/* enum region_state */
	u32 count;			/* running writes */
	bool locked;			/* by the resync; new writes wait */
	unsigned long last_write;	/* jiffies when the last write ended */
	struct list_head waiters;	/* waiting writes, oldest first */
};

/* A region that the resync has locked. */
struct dstb_region_lock {
	struct dstb_region *region;	/* its slot */
	struct dstb_region spare;	/* is that slot, if the region had none */
};

struct dstb_write_intent_bucket {
	spinlock_t lock; /* protects the regions; irq-safe */
	struct hlist_head regions;
};

/**
 * struct dstb_intent - the state of one write in the write-intent bitmap
 * @list:	in the queue that it waits in
 * @region:	the region that counts the write; before that, a free slot that it waited for
 * @sleeper:	only with parity: NULL for a request; else what its task waits for
 * @may_follow:	it can be sent before the nodes have confirmed its bit
 */
struct dstb_intent {
	struct list_head list;
	struct dstb_region *region;
	struct completion *sleeper;
	bool may_follow;
};

/**
 * struct dstb_write_intent_ops - callbacks of the bitmap, called in any context
 * @resume:	a write that waited may go on
 * @unclean:	there are new regions whose copies may differ
 */
struct dstb_write_intent_ops {
	void (*resume)(struct dstb_intent *intent);
	void (*unclean)(struct dstb_node_set *set);
};

struct dstb_write_intent;

/**
 * struct dstb_tickets - what the rounds of all nodes share: rounds.c. Under set->lock
 * @last:	the ticket of the last round request
 * @seq_stored:	jiffies at which all nodes were last asked for a bitmap sequence number. Read
 *		anywhere
 * @widened:	jiffies at which a round request for only some nodes has last begun a bitmap epoch
 * @wait:	is woken when a round ends
 * @advance:	gets each region that has waited for a node, when that has made progress
 */
struct dstb_tickets {
	u64 last;
	unsigned long seq_stored;
	unsigned long widened;
	wait_queue_head_t wait;
	void (*advance)(struct dstb_write_intent *wi, struct dstb_region *region);
};

/**
 * struct dstb_clean_pass - the state of clean.c. Only the meta_wq uses it
 * @awaited:	ticket of the rounds for which the pass waits; 0 if none is under way
 * @flush:	ticket of its flush
 * @bitmap_epoch: in which it has begun
 * @began:	jiffies at which it has begun
 * @region:	one of its regions. Its bitmap sequence numbers go to that block of the bitmap
 * @retried:	it has asked for bitmap sequence numbers a second time
 * @more:	the next pass is due at once
 */
struct dstb_clean_pass {
	u64 awaited;
	u64 flush;
	u64 bitmap_epoch;
	unsigned long began;
	u32 region;
	bool retried;
	bool more;
};

#define DSTB_WORD_BITS	64U	/* regions that become hot together */

/**
 * struct dstb_hot - the state of hot.c. Writes only set bits in @recent and @wanted, and @count
 * @work:	does the rest, on the volume's meta_wq
 * @nr_words:	length of the bitmaps; 0 if no word may become hot
 * @words:	those that are hot
 * @recent:	those in which a region has got a slot in this period
 * @wanted:	those that should become hot
 * @storing:	those whose bits go to the disks, although the bitmap in memory lacks them
 * @ticket:	of their rounds, or 0
 * @joins:	set->joins when these began
 * @period_began: jiffies
 * @count:	regions that have got a slot in this period, up to a limit
 * @last_count:	the same for the last period
 * @must_cool:	dstb_hot_cool() waits for @work
 * @refused:	no more words become hot in this period
 */
struct dstb_hot {
	struct dstb_meta_work work;
	u32 nr_words;
	unsigned long *words;
	unsigned long *recent;
	unsigned long *wanted;
	unsigned long *storing;
	u64 ticket;
	int joins;
	unsigned long period_began;
	u32 count;
	u32 last_count;
	bool must_cool;
	bool refused;
};

/**
 * struct dstb_stripes - the table of missed stripes: stripes.c. Under set->lock
 * @table:	its sectors. Without parity, this and all other members are zero
 * @nr_blocks:	its size, in 4 KiB
 * @versions:	for each block, @version at its last change
 * @version:	counts the changes
 * @empty_version: the last one that is known to have no marks; meta_wq only
 * @io:		for writing it
 */
struct dstb_stripes {
	struct dst_disk_stripes *table;
	u32 nr_blocks;
	u64 *versions;
	u64 version;
	u64 empty_version;
	struct dstb_stripes_io *io;
};

/**
 * struct dstb_write_intent - the write-intent bitmap of a volume
 * @set:	the nodes that store it
 * @sums:	the checksums of the volume
 * @damage:	its damage
 * @ops:	callbacks to the owner
 * @bits:	the bits that are on the holders of their regions, or are being written
 * @nr_regions:	number of regions
 * @shift:	log2 of a region's sectors
 * @unclean:	regions whose copies may differ although no node lacks them
 * @seen:	unclean regions that were read; the resync takes them first
 * @unchecked:	regions whose shards the worker is to compare: resync/check.c
 * @stale:	regions whose data may be newer than their sums: stale.c
 * @pieces:	for each region, the pieces that some node may lack: missed.c
 * @stripes:	with parity, what the holders that are not in sync have missed
 * @idle:	regions that have had no write and no lock since @pass began
 * @buckets:	hash table of the slots in use
 * @hash_bits:	log2 of the number of buckets
 * @hand:	the bucket that is cleaned next
 * @slots:	array of all slots
 * @nr_slots:	how many regions can be in use at a time
 * @lock:	protects @free, @pending and @starved; irq-safe; never taken under a bucket's lock
 * @free:	unused slots
 * @nr_free:	length of @free
 * @pending:	regions whose bit must go to all nodes
 * @bad_retried_at: jiffies of the last retry of bad sectors; meta_wq only
 * @bad_pause:	jiffies until the next retry; 0 while no sector is bad
 * @starved:	requests that wait for a slot
 * @intent_work: writes the bits of @pending, on the volume's meta_wq
 * @clean_work:	clears bits, on the volume's meta_wq
 * @pass:	the state of @clean_work
 * @hot:	the words whose bits stay
 * @tickets:	numbers the requests for writes of the bitmap
 * @flush_failed: a flush has failed, so a call of dstb_write_intent_all_unclean() is due
 * @flush_failed_at: jiffies when @flush_failed was last handled; meta_wq only
 * @all_unclean_gen: counts the calls of dstb_write_intent_all_unclean(); written under set->lock
 * @needs_epoch: a write has ended since the last bitmap epoch began
 * @sweep:	regions without a slot may have bits that can be cleared
 * @wait:	the resync waits here for extent locks, and for the writes in the region that it
 *		locks
 * @locks:	the extent locks
 * @map:	state of bitmap.c
 */
struct dstb_write_intent {
	struct dstb_node_set *set;
	struct dstb_sums *sums;
	struct dstb_damage *damage;
	const struct dstb_write_intent_ops *ops;
	unsigned long *bits;
	u32 nr_regions;
	u32 shift;
	unsigned long *unclean;
	unsigned long *seen;
	unsigned long *unchecked;
	unsigned long *stale;
	atomic64_t *pieces;
	struct dstb_stripes stripes;
	unsigned long *idle;
	struct dstb_write_intent_bucket *buckets;
	u32 hash_bits;
	u32 hand;
	struct dstb_region *slots;
	u32 nr_slots;
	spinlock_t lock; /* protects free, pending, starved */
	struct list_head free;
	u32 nr_free;
	struct list_head pending;
	unsigned long bad_retried_at;
	unsigned long bad_pause;
	struct list_head starved;
	struct dstb_meta_work intent_work;
	struct dstb_meta_work clean_work;
	struct dstb_clean_pass pass;
	struct dstb_hot hot;
	struct dstb_tickets tickets;
	bool flush_failed;
	unsigned long flush_failed_at;
	u32 all_unclean_gen;
	bool needs_epoch;
	bool sweep;
	wait_queue_head_t wait;
	struct dstb_extent_locks locks;
	struct dstb_bitmap *map;
};

enum dstb_write_intent_verdict {
	DSTB_INTENT_GO,
	DSTB_INTENT_FOLLOWS,	/* it may go as an ordered request; then dstb_follow_confirm() */
	DSTB_INTENT_WAITS,	/* ops->resume() restarts the write later */
	DSTB_INTENT_AGAIN,	/* the write would have to wait, but has nowait set */
	DSTB_INTENT_FAILS,	/* the bit can't be written */
};

static inline u32 dstb_write_intent_region(const struct dstb_write_intent *wi, u64 address)
{
	return address >> wi->shift;
}

static inline struct dstb_write_intent_bucket *dstb_region_bucket(struct dstb_write_intent *wi,
								  u32 nr)
{
	return &wi->buckets[hash_32(nr, wi->hash_bits)];
}

static inline void dstb_write_intent_resume_all(const struct dstb_write_intent *wi,
						struct list_head *waiters)
{
	struct dstb_intent *intent, *next;

	list_for_each_entry_safe(intent, next, waiters, list)
		wi->ops->resume(intent);
}

static inline u32 dstb_region_extent(const struct dstb_write_intent *wi, u32 nr)
{
	return nr >> (wi->set->map.geo.shift - wi->shift);
}

/* Returns the first region of an extent. */
static inline u32 dstb_extent_region(const struct dstb_write_intent *wi, u32 extent)
{
	return extent << (wi->set->map.geo.shift - wi->shift);
}

/* Returns the region in which a subextent lies. No region is smaller than a subextent. */
static inline u32 dstb_subextent_region(const struct dstb_write_intent *wi, u32 extent,
					u32 subextent)
{
	return dstb_subextent_address(&wi->set->map.geo, extent, subextent) >> wi->shift;
}

static inline bool dstb_extent_is_unclean(const struct dstb_write_intent *wi, u32 extent)
{
	u32 end = dstb_extent_region(wi, extent + 1);

	return find_next_bit(wi->unclean, end, dstb_extent_region(wi, extent)) < end;
}

/* Call on the meta_wq, with requests and resync paused. The bitmaps must be large enough. */
static inline void dstb_bitmap_set_regions(struct dstb_write_intent *wi, u32 nr_regions)
{
	WRITE_ONCE(wi->nr_regions, nr_regions);
}

static inline u64 dstb_node_id(const struct dstb_node *node)
{
	return dstb_disk_id(node->disk.uuid.b);
}

/* Returns true if so few slots are free that regions are cleaned before they are idle. */
static inline bool dstb_slots_are_low(const struct dstb_write_intent *wi)
{
	return READ_ONCE(wi->nr_free) < wi->nr_slots / 16;
}

/* bitmap.c */
enum dstb_merge {
	DSTB_MERGE_ONLY,
	DSTB_MERGE_STALE,
	DSTB_MERGE_STALE_UNLESS_LACKED,
};

void dstb_bitmap_mark(struct dstb_write_intent *wi, u32 nr);
void dstb_bitmap_mark_extent(struct dstb_write_intent *wi, u32 extent,
			     const struct dstb_extent *to);
bool dstb_bitmap_set(struct dstb_write_intent *wi, u32 extent, u32 subextents);
bool dstb_bitmap_is_bad(const struct dstb_write_intent *wi, u32 nr);
bool dstb_bitmap_is_durable(const struct dstb_write_intent *wi, u32 nr);
bool dstb_bitmap_is_on(const struct dstb_node *node, u32 nr);
u64 dstb_bitmap_begin_write(struct dstb_write_intent *wi);
bool dstb_bitmap_end_write(struct dstb_write_intent *wi);
bool dstb_bitmap_write(struct dstb_write_intent *wi);
bool dstb_bitmap_commit(struct dstb_write_intent *wi);
bool dstb_bitmap_any_bad(const struct dstb_write_intent *wi);
bool dstb_bitmap_retry(struct dstb_write_intent *wi);
int dstb_bitmap_write_all(struct dstb_write_intent *wi, struct dstb_node *node);
void dstb_bitmap_write_many(struct dstb_write_intent *wi, unsigned long *nodes);
int dstb_bitmap_merge(struct dstb_write_intent *wi, struct dstb_node *node, enum dstb_merge how);
int dstb_bitmap_load(struct dstb_write_intent *wi, struct dstb_node *node);
void dstb_bitmap_fill(struct dstb_write_intent *wi, const struct dstb_node *node);
unsigned long *dstb_bitmap_alloc(u32 nr_regions);
int dstb_bitmap_init(struct dstb_write_intent *wi);
void dstb_bitmap_exit(struct dstb_write_intent *wi);
void dstb_write_intent_kick(struct dstb_write_intent *wi);

/* clean.c */
void dstb_write_intent_sweep(struct dstb_write_intent *wi);
void dstb_write_intent_clean_now(struct dstb_write_intent *wi);
void dstb_clean_init(struct dstb_write_intent *wi);

/* mismatch.c */
u32 dstb_mismatch_run(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
		      u32 nr, bool *keeps);
bool dstb_mismatch_has_overflow(const struct dstb_write_intent *wi, u64 address);
bool dstb_mismatch_has(struct dstb_write_intent *wi, u64 address, u64 nr);
bool dstb_mismatch_spreads(struct dstb_write_intent *wi, const struct dstb_node *node, u32 nr);
bool dstb_mismatch_add(struct dstb_write_intent *wi, const struct dstb_placement *place,
		       unsigned long legs, u64 address);
u8 dstb_mismatch_new_copy_flags(const struct dstb_extent *entry);
bool dstb_mismatch_update_sector_holders(struct dstb_write_intent *wi);
void dstb_mismatch_end(struct dstb_write_intent *wi, u64 address, u64 nr);
void dstb_mismatch_exclude(struct dstb_write_intent *wi, const struct dstb_node *node);

/* Returns the highest enum dst_disk_kept of a node for the lost ones among @nr sectors. */
static inline enum dst_disk_kept dstb_node_kept(struct dstb_write_intent *wi,
						const struct dstb_node *node, u64 address, u64 nr)
{
	return dstb_lost_kept(&wi->damage->lost, address, nr, dstb_node_id(node));
}

/* suspect.c */
void dstb_suspect_mark(struct dstb_write_intent *wi, u32 extent);
void dstb_suspect_verify_again(struct dstb_write_intent *wi, u32 extent);
void dstb_suspect_report(struct dstb_write_intent *wi, u32 extent);
bool dstb_suspect_add_lost(struct dstb_write_intent *wi, u64 address, enum dst_disk_kept failed);
bool dstb_suspect_needs_holder(struct dstb_write_intent *wi, u32 extent, u32 node);
bool dstb_suspect_forbids_switch(struct dstb_write_intent *wi, u32 extent,
				 const struct dstb_extent *from, const struct dstb_extent *to);
bool dstb_suspect_keep_holders(struct dstb_write_intent *wi, u32 extent,
			       const struct dstb_extent *from, struct dstb_extent *to);
enum dstb_forget_cost dstb_node_forget_cost(struct dstb_write_intent *wi,
					    const struct dstb_node *node, bool unverified);

/* flush.c */
void dstb_write_intent_all_unclean(struct dstb_write_intent *wi);
bool dstb_write_intent_check_flush(struct dstb_write_intent *wi);
void dstb_write_intent_flush_failed(struct dstb_write_intent *wi);
bool dstb_write_intent_flush_node(struct dstb_write_intent *wi, struct dstb_node *node);
bool dstb_write_intent_flush_by(struct dstb_write_intent *wi, unsigned long *nodes,
				struct dstb_meta_io *mios, u32 room,
				struct dstb_deadline *deadline);
bool dstb_write_intent_flush(struct dstb_write_intent *wi, unsigned long *nodes);

/* follow.c */
u64 dstb_follow_gain(const struct dstb_write_intent *wi, const unsigned long *holders);
struct dstb_node *dstb_follow_obstacle(const struct dstb_node_set *set,
				       const unsigned long *holders,
				       const struct dstb_region *region);
void dstb_follow_begin(struct dstb_write_intent *wi, struct dstb_region *region);
enum dstb_write_intent_verdict dstb_follow_confirm(struct dstb_write_intent *wi,
						   struct dstb_intent *intent);

/* hot.c */
u64 dstb_dirty_limit(const struct dstb_write_intent *wi);
u32 dstb_dirty_room(const struct dstb_write_intent *wi);
void dstb_hot_note(struct dstb_write_intent *wi, u32 nr);
void dstb_hot_cool(struct dstb_write_intent *wi);
void dstb_hot_cool_all(struct dstb_write_intent *wi);
int dstb_hot_init(struct dstb_write_intent *wi);

/* Returns true if region @nr lies in a hot word. On the meta_wq. */
static inline bool dstb_region_is_hot(const struct dstb_write_intent *wi, u32 nr)
{
	u32 word = nr / DSTB_WORD_BITS;

	return word < wi->hot.nr_words && test_bit(word, wi->hot.words);
}

static inline bool dstb_hot_any(const struct dstb_write_intent *wi)
{
	return !bitmap_empty(wi->hot.words, wi->hot.nr_words);
}

/* locate.c */
void dstb_locate(const struct dstb_map *map, u64 address, u32 nr_sectors,
		 struct dstb_placement *out);
u32 dstb_next_to_compare(const struct dstb_map *map, u64 *address, u64 end, u32 most);
void dstb_region_holders(const struct dstb_write_intent *wi, u32 nr, unsigned long *nodes);
bool dstb_region_is_on(const struct dstb_write_intent *wi, u32 nr, const struct dstb_node *node);

/* missed.c */
void dstb_missed_begin(struct dstb_write_intent *wi, u32 nr);
void dstb_missed_write(struct dstb_write_intent *wi, u64 address, u32 nr_sectors);
void dstb_missed_set(struct dstb_write_intent *wi, u32 nr);
u64 dstb_missed_pieces(const struct dstb_write_intent *wi, u32 nr);
int dstb_missed_track(struct dstb_write_intent *wi, struct dstb_node *node, bool all);
u32 dstb_missed_next(const struct dstb_write_intent *wi, u32 nr, u32 end);
bool dstb_missed_may_forget(const struct dstb_write_intent *wi, u32 nr);
bool dstb_node_has_got(const struct dstb_write_intent *wi, struct dstb_node *node, u32 nr);
void dstb_missed_forget(struct dstb_write_intent *wi, u32 nr, const unsigned long *nodes);
u64 dstb_node_missing_sectors(const struct dstb_write_intent *wi, const struct dstb_node *node);
u64 dstb_missed_sectors(const struct dstb_write_intent *wi, const unsigned long *regions);
u64 dstb_node_missing_pieces(const struct dstb_write_intent *wi, const struct dstb_node *node);

/* rounds.c */
bool dstb_rounds_pending(const struct dstb_node *node, u64 ticket);
void dstb_rounds_drain(struct dstb_node *node);
void dstb_rounds_drain_all(struct dstb_write_intent *wi);

/* stale.c */
bool dstb_may_be_newer(const struct dstb_write_intent *wi, const struct dstb_node *node,
		       u64 address, u64 sector);
void dstb_stale_add(struct dstb_write_intent *wi, const struct dstb_node *node, u32 first,
		    const unsigned long *bits, u32 nr);
void dstb_stale_hand_on(struct dstb_write_intent *wi, u32 extent, const struct dstb_node *node);
void dstb_stale_after_crash(struct dstb_write_intent *wi);
void dstb_stale_review(struct dstb_write_intent *wi);

/* Returns true if one holder's sums will not do for an address: another one may have later ones. */
static inline bool dstb_needs_confirmation(const struct dstb_write_intent *wi,
					   const struct dstb_sums_page *page, u64 address)
{
	return !dstb_page_is_confirmed(page) &&
	       test_bit(dstb_write_intent_region(wi, address), wi->stale);
}

/* stripes.c */
void dstb_stripes_mark(struct dstb_write_intent *wi, u64 address, u32 nr_sectors, u32 shard);
u64 dstb_stripes_version(const struct dstb_write_intent *wi, u64 address);
bool dstb_node_has_stripe(const struct dstb_write_intent *wi, const struct dstb_node *node,
			  u64 address, u32 shard);
int dstb_stripes_join(struct dstb_write_intent *wi, struct dstb_node *node, bool full);
bool dstb_stripes_await_table(const struct dstb_node *node);
u32 dstb_stripes_alike(const struct dstb_write_intent *wi, u64 address);
u64 dstb_stripes_store(struct dstb_write_intent *wi);
void dstb_stripes_clean(struct dstb_write_intent *wi);
void dstb_stripes_checkpoint(struct dstb_write_intent *wi);
int dstb_stripes_load(struct dstb_stripes *stripes, struct dstb_node *node,
		      const struct dstb_core *core, const unsigned long *bits, bool blank);
int dstb_stripes_alloc(struct dstb_stripes *stripes, const struct dstb_geometry *geo);
void dstb_stripes_grow(struct dstb_write_intent *wi, struct dstb_stripes *larger);
void dstb_stripes_free(struct dstb_stripes *stripes);

/* write_intent.c */
struct dstb_region *dstb_slot_find(const struct dstb_write_intent_bucket *bucket, u32 nr);
enum dstb_write_intent_verdict dstb_write_intent_begin(struct dstb_write_intent *wi,
						       struct dstb_intent *intent,
						       u64 sector, bool nowait);
void dstb_write_intent_end(struct dstb_write_intent *wi, struct dstb_intent *intent);
void dstb_write_intent_unclean(struct dstb_write_intent *wi, struct dstb_intent *intent);
bool dstb_write_intent_lock(struct dstb_write_intent *wi, struct dstb_region_lock *lock, u32 nr,
			    const bool *stop);
void dstb_write_intent_unlock(struct dstb_write_intent *wi, struct dstb_region_lock *lock);
bool dstb_slots_expire(struct dstb_write_intent *wi, unsigned long idle,
		       void (*expired)(struct dstb_write_intent *wi, u32 nr));
int dstb_write_intent_init(struct dstb_write_intent *wi);
void dstb_write_intent_stop(struct dstb_write_intent *wi);
void dstb_write_intent_exit(struct dstb_write_intent *wi);

#endif /* _DSTB_REGIONS_H */
