// SPDX-License-Identifier: GPL-2.0
/*
 * The backlog takes a copy of each write to a write-behind node, and ends the leg at once. A worker
 * sends the copies in their order.
 *
 * A barrier starts after all entries before it have ended, and ends before any later one starts.
 * Flushes, writes with FUA, and writes that overlap an earlier one are barriers. So the disk always
 * holds a state that a crash could have left. After any error, nothing more is sent.
 *
 * Unless the policy objects, a full backlog slows the writes, as long as its entries end. A
 * shortage of memory slows them, too. Metadata and flushes pass the writes that wait, which are not
 * acknowledged.
 *
 * Otherwise a node whose backlog is full loses its link, and returns with a resync. In a resync its
 * copy is inconsistent anyway, so there it skips writes instead, and lacks their regions.
 */
#include <linux/hash.h>
#include <linux/highmem.h>
#include <linux/slab.h>

#include "lib/wait.h"
#include "node/account.h"
#include "node/node.h"

#define MAX_SENT	1024	/* entries that are on their way at a time */
/* Memory reclaim may wait for this volume, so the allocation for a copy must be able to fail. */
#define GFP_COPY	(GFP_NOIO | __GFP_NORETRY | __GFP_NOMEMALLOC | __GFP_NOWARN)
/* If writes wait for the backlog, its metadata and its first bytes may use the kernel's reserve. */
#define GFP_NEEDED	(GFP_NOIO | __GFP_NORETRY | __GFP_HIGH | __GFP_NOWARN)
#define NEEDED_BYTES	SZ_1M
#define STALL_TIME	(5 * HZ)	/* writes stop waiting if no entry ends for so long */
#define SLOWER		16		/* others may take all but this part of a link or disk */
#define USUAL_ENTRIES	400		/* a second, if the copy has never shown more */
#define USUAL_BYTES	SZ_1M		/* likewise */
#define HEALTHY_ENTRIES	50		/* a second. A hard disk takes so many durable writes */

/* By a hash of their machine, the backlogs that hold up writes. They share a link, or a disk. */
static atomic_t nr_awaited[256];

struct dstb_backlog_entry {
	struct list_head list;		/* empty if it was sent, and the backlog has dropped it */
	struct dstb_request req;
	struct dstb_leg leg;
	unsigned long since;		/* jiffies */
	u32 bytes;			/* of memory */
	bool ended;
	bool is_meta;			/* it counts in meta_bytes */
	bool is_barrier_ack;
	struct dstb_barrier_ack barrier_ack;
	struct bio data;
	struct bio_vec vecs[];
};

static struct dstb_node *node_of(struct dstb_backlog *backlog)
{
	return container_of(backlog, struct dstb_node, backlog);
}

static void kick(struct dstb_backlog *backlog)
{
	queue_work(node_of(backlog)->set->workers->io, &backlog->work);
}

/* ---- entries ---- */

static void free_entry(struct dstb_backlog_entry *entry)
{
	u32 i;

	for (i = 0; i < entry->data.bi_vcnt; i++)
		if (entry->vecs[i].bv_page != ZERO_PAGE(0))
			put_page(entry->vecs[i].bv_page);
	kfree(entry);
}

/* A healthy disk may refuse a discard. It gets no more of them then. */
static void report_error(struct dstb_node *node, enum req_op op, blk_status_t status)
{
	bool refused = op == REQ_OP_DISCARD && status != BLK_STS_TRANSPORT;

	if (refused)
		WRITE_ONCE(node->backlog.refused, true);
	else
		dstb_node_error(node, status, "a write from its backlog");
	if (dstb_node_is_up(node))
		dstb_node_link_down(node, DSTB_ON_LOST,
				    refused ? "its disk refused a discard" : "");
}

static void end_entry(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_backlog_entry *entry = container_of(leg, struct dstb_backlog_entry, leg);
	struct dstb_node *node = leg->node;
	unsigned long flags;

	if (status && !list_empty_careful(&entry->list))
		report_error(node, entry->req.op, status);
	/* The node may be freed once the leg has ended. dstb_backlog_exit() waits for this lock. */
	spin_lock_irqsave(&node->backlog.lock, flags);
	dstb_node_leg_ended(leg, status);
	entry->ended = !status;
	if (list_empty(&entry->list)) {
		free_entry(entry);
	} else if (status) {
		list_move(&entry->list, &node->backlog.dropped);
		kick(&node->backlog);
	} else {
		kick(&node->backlog);
	}
	spin_unlock_irqrestore(&node->backlog.lock, flags);
}

/* Copies the next @len bytes of a bio, and advances @iter. */
static void copy_from_bio(void *to, const struct bio *from, struct bvec_iter *iter, u32 len)
{
	while (len) {
		struct bio_vec vec = bio_iter_iovec(from, *iter);

		vec.bv_len = min(vec.bv_len, len);
		memcpy_from_bvec(to, &vec);
		bio_advance_iter_single(from, iter, vec.bv_len);
		to += vec.bv_len;
		len -= vec.bv_len;
	}
}

/* Copies the data of a write. Pages of zeroes take no memory. Returns false without memory. */
static bool copy_data(struct dstb_backlog_entry *entry, const struct bio *from, gfp_t gfp)
{
	struct bvec_iter iter = from->bi_iter;
	struct page *page = NULL;
	struct bio_vec *vec;

	while (iter.bi_size) {
		page = page ?: alloc_page(gfp);
		if (!page)
			return false;
		vec = &entry->vecs[entry->data.bi_vcnt++];
		bvec_set_page(vec, page, min_t(u32, iter.bi_size, PAGE_SIZE), 0);
		copy_from_bio(page_address(page), from, &iter, vec->bv_len);
		if (!memchr_inv(page_address(page), 0, vec->bv_len)) {
			vec->bv_page = ZERO_PAGE(0);
			continue;
		}
		entry->bytes += PAGE_SIZE;
		page = NULL;
	}
	if (page)
		put_page(page);
	return true;
}

static u32 count_vecs(const struct dstb_request *req)
{
	return req->op == REQ_OP_WRITE ? PFN_UP(req->nr_sectors << SECTOR_SHIFT) : 0;
}

/* Returns an entry that does what @req does at @sector, or NULL without memory. */
static struct dstb_backlog_entry *new_entry(struct dstb_node *node, const struct dstb_request *req,
					    u64 sector, gfp_t gfp)
{
	u32 nr_vecs = count_vecs(req);
	struct dstb_backlog_entry *entry = kzalloc(struct_size(entry, vecs, nr_vecs), gfp);
	bool barrier = req->op == REQ_OP_FLUSH || req->opf & REQ_FUA;
	struct bio *data;

	if (!entry)
		return NULL;
	data = req->op == REQ_OP_FLUSH ? NULL : &entry->data;
	bio_init(&entry->data, NULL, entry->vecs, nr_vecs, req->op);
	entry->data.bi_iter.bi_size = req->nr_sectors << SECTOR_SHIFT;
	entry->req = (struct dstb_request) {
		.end = end_entry, .bio = data, .data = data, .op = req->op,
		.opf = REQ_SYNC | (req->opf & (REQ_FUA | REQ_NOUNMAP | DSTB_REQ_COMPARE)),
		.nr_sectors = req->nr_sectors, .nr_legs = 1, .internal = true,
		.reach = DSTB_REACH_UP, .order = barrier ? DSTB_TURN_BARRIER : DSTB_TURN_ORDERED,
	};
	entry->leg = (struct dstb_leg) { .req = &entry->req, .node = node, .sector = sector };
	entry->since = jiffies;
	entry->bytes = struct_size(entry, vecs, nr_vecs);
	if (!nr_vecs || copy_data(entry, req->data, gfp))
		return entry;
	free_entry(entry);
	return NULL;
}

static void append(struct dstb_backlog *backlog, struct dstb_backlog_entry *entry)
{
	lockdep_assert_held(&backlog->lock);
	if (list_empty(&backlog->entries))
		backlog->advanced = jiffies;
	list_add_tail(&entry->list, &backlog->entries);
	backlog->next = backlog->next ?: entry;
	backlog->added++;
	WRITE_ONCE(backlog->bytes, backlog->bytes + entry->bytes);
	if (entry->is_meta)
		WRITE_ONCE(backlog->meta_bytes, backlog->meta_bytes + entry->bytes);
	if (entry->req.op == REQ_OP_FLUSH)
		backlog->unflushed = false;
	else if (!(entry->req.opf & REQ_FUA))
		backlog->unflushed = true;
	kick(backlog);
}

/* ---- new legs ---- */

static bool is_data(const struct dstb_leg *leg)
{
	return leg->req->op != REQ_OP_FLUSH && leg->sector >= leg->node->set->map.geo.data_offset;
}

/*
 * Returns true if a resync or a move may add @bytes to the backlog of the node, or it has none.
 * They fill only half of it, so that the rest is left for the volume's requests.
 */
bool dstb_backlog_has_room(const struct dstb_node *node, u64 bytes)
{
	u64 half = READ_ONCE(node->backlog.limit) / 2;

	return READ_ONCE(node->backlog.mode) != DSTB_BACKLOG_ON ||
	       READ_ONCE(node->backlog.bytes) + min(bytes, half / 2) <= half;
}

/* An inconsistent copy never slows writes: it can skip them, and leave them to its resync. */
static bool slows_writes(const struct dstb_node *node)
{
	return READ_ONCE(node->backlog.slows) && !dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT);
}

static bool can_be_slowed(const struct dstb_leg *leg)
{
	return leg->req->op != REQ_OP_FLUSH && (!leg->req->internal || leg->req->bulk);
}

static bool is_full_of_metadata(const struct dstb_node *node)
{
	const struct dstb_backlog *backlog = &node->backlog;
	u64 limit = READ_ONCE(backlog->limit);

	return READ_ONCE(backlog->meta_bytes) > limit / 8 &&
	       READ_ONCE(backlog->bytes) > limit / 2 && slows_writes(node);
}

/**
 * dstb_backlogs_delay_switches() - ask whether a change of the map should wait for a backlog
 * @set:	the nodes of the volume
 *
 * A commit does not wait for room. So first writes, discards and moves wait before they ask for
 * one, but only if the metadata has more than its share.
 *
 * Context: any.
 * Return: true if the caller should ask again in a moment.
 */
bool dstb_backlogs_delay_switches(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (is_full_of_metadata(node))
			return true;
	return false;
}

/* Returns true if a write waits for room in the backlog of any node. Any context. */
bool dstb_backlogs_slow_writes(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (!list_empty_careful(&node->backlog.slowed))
			return true;
	return false;
}

static bool must_wait(const struct dstb_backlog *backlog, const struct dstb_leg *leg)
{
	const struct dstb_request *req = leg->req;

	if (backlog->mode != DSTB_BACKLOG_ON)
		return backlog->mode == DSTB_BACKLOG_DRAINING;
	if (req->op == REQ_OP_READ)
		return backlog->removed < leg->after;
	/* The resync has waited for room before it locked its region, but that may be large. */
	return req->internal && !req->unmapped && is_data(leg) && !slows_writes(leg->node) &&
	       backlog->bytes > READ_ONCE(backlog->limit) / 4 * 3;
}

/* A skipped write costs a whole region. So this is well above what the resync fills. */
static bool is_nearly_full(const struct dstb_backlog *backlog)
{
	return READ_ONCE(backlog->bytes) > READ_ONCE(backlog->limit) / 8 * 7;
}

/* Returns true if the node's resync will bring the region of a write, so it needs no entry. */
static bool leave_to_resync(const struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	bool left;

	if (leg->req->internal || !is_data(leg) ||
	    !dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT))
		return false;
	spin_lock_irq(&node->set->lock);
	/* Ask again: dstb_member_synced() holds this lock. */
	left = dstb_node_is_ready(node) && dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT) &&
	       (test_bit(leg->req->region, node->sync.lacks) || is_nearly_full(&node->backlog));
	if (left && !test_and_set_bit(leg->req->region, node->sync.lacks))
		node->sync.total++;
	spin_unlock_irq(&node->set->lock);
	return left;
}

static void overflow(struct dstb_node *node, bool has_memory)
{
	dstb_node_link_down(node, DSTB_ON_LOST, has_memory ? "its backlog is full" :
							     "there is no memory for its backlog");
}

/*
 * If writes are slowed, they leave an eighth to the metadata. That may also exceed the limit: one
 * commit can bring both sides of a whole map.
 */
static bool fits(const struct dstb_leg *leg, u64 bytes, bool slows)
{
	const struct dstb_geometry *geo = &leg->node->set->map.geo;
	u64 limit = READ_ONCE(leg->node->backlog.limit);

	if (slows && can_be_slowed(leg))
		limit = limit / 8 * 7;
	else if (slows)
		limit = 2 * (limit + (u64)dstb_geometry_granules(geo) * DSTB_MAP_GRANULE);
	return leg->node->backlog.bytes + bytes <= limit;
}

static bool has_room_for(const struct dstb_leg *leg)
{
	u32 nr_vecs = count_vecs(leg->req);

	return fits(leg, struct_size_t(struct dstb_backlog_entry, vecs, nr_vecs) +
			 nr_vecs * PAGE_SIZE, true);
}

/* Returns true if a write waits now, because there is no room, or others wait for it. */
static bool wait_for_room(struct dstb_leg *leg)
{
	struct dstb_backlog *backlog = &leg->node->backlog;
	bool wait;

	spin_lock_irq(&backlog->lock);
	wait = backlog->mode == DSTB_BACKLOG_ON &&
	       (!list_empty(&backlog->slowed) || !has_room_for(leg));
	if (wait)
		list_add_tail(&leg->wait, &backlog->slowed);
	spin_unlock_irq(&backlog->lock);
	return wait;
}

/* A discard of free slots changes no region. */
static bool note_unsettled(const struct dstb_leg *leg)
{
	return !is_data(leg) || (leg->req->internal && leg->req->op == REQ_OP_DISCARD) ||
	       dstb_unsettled_add(leg->node, leg->sector, leg->req->nr_sectors);
}

/* Returns the entry for a write or flush, or NULL without memory. */
static struct dstb_backlog_entry *copy_leg(const struct dstb_leg *leg, bool slows)
{
	u64 bytes = READ_ONCE(leg->node->backlog.bytes);
	bool is_meta = !can_be_slowed(leg);
	struct dstb_backlog_entry *entry;

	if (!is_meta && dstb_fault_backlog_full(&leg->node->set->faults, bytes))
		return NULL;
	/* Allocate the xarray entries now: when take_write() calls this again, it can't wait. */
	if (slows && !note_unsettled(leg))
		return NULL;
	entry = new_entry(leg->node, leg->req, leg->sector,
			  slows && (is_meta || bytes < NEEDED_BYTES) ? GFP_NEEDED : GFP_COPY);
	if (entry)
		entry->is_meta = is_meta;
	return entry;
}

/*
 * Ends a write or flush, or lets it wait, and returns true. Returns false if the backlog is no
 * longer on. With @its_turn, the leg has been the first of those that are slowed.
 */
static bool take_write(struct dstb_leg *leg, bool its_turn)
{
	struct dstb_backlog *backlog = &leg->node->backlog;
	bool slows = slows_writes(leg->node), on, ok, wait;
	struct dstb_backlog_entry *entry;

	if (slows && can_be_slowed(leg) && !its_turn && wait_for_room(leg))
		return true;
	entry = copy_leg(leg, slows);
	spin_lock_irq(&backlog->lock);
	on = backlog->mode == DSTB_BACKLOG_ON;
	ok = on && entry && fits(leg, entry->bytes, slows);
	wait = on && !ok && slows && (!entry || can_be_slowed(leg));
	if (ok)
		append(backlog, entry);
	if (wait)
		list_add(&leg->wait, can_be_slowed(leg) ? &backlog->slowed : &backlog->held);
	backlog->starved |= wait && !entry;
	spin_unlock_irq(&backlog->lock);
	if (entry && !ok)
		free_entry(entry);
	if (!on || wait)
		return on;
	if (ok && note_unsettled(leg)) {
		dstb_leg_end(leg, BLK_STS_OK);
	} else {
		overflow(leg->node, entry && !ok);
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
	}
	return true;
}

/* Returns false if the mode has changed meanwhile, so that the leg must be looked at again. */
static bool take_leg(struct dstb_leg *leg, bool its_turn)
{
	struct dstb_backlog *backlog = &leg->node->backlog;
	const struct dstb_request *req = leg->req;
	bool wait, unflushed;
	u8 mode;

	spin_lock_irq(&backlog->lock);
	mode = backlog->mode;
	unflushed = backlog->unflushed;
	wait = must_wait(backlog, leg);
	if (wait)
		list_add_tail(&leg->wait, &backlog->held);
	spin_unlock_irq(&backlog->lock);
	if (wait)
		return true;
	if (mode == DSTB_BACKLOG_CLOSED && req->reach != DSTB_REACH_ANY)
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
	else if (mode != DSTB_BACKLOG_ON || req->op == REQ_OP_READ)
		leg->node->ep->ops->start(leg);
	else if (req->op == REQ_OP_FLUSH ? !unflushed : leave_to_resync(leg))
		dstb_leg_end(leg, BLK_STS_OK);
	else if (req->op == REQ_OP_DISCARD &&
		 (READ_ONCE(backlog->refused) ||
		  req->nr_sectors > dstb_node_max_erase(leg->node, req->op)))
		dstb_leg_end(leg, BLK_STS_NOTSUPP);
	else
		return take_write(leg, its_turn);
	return true;
}

static void take_leg_retrying(struct dstb_leg *leg, bool its_turn)
{
	while (!take_leg(leg, its_turn))
		;
}

/* May reclaim memory, but does not wait for I/O. */
static void add_leg(struct dstb_leg *leg)
{
	struct dstb_backlog *backlog = &leg->node->backlog;

	spin_lock_irq(&backlog->lock);
	leg->after = backlog->added;
	spin_unlock_irq(&backlog->lock);
	take_leg_retrying(leg, false);
}

/* Returns false without memory. */
static bool add_barrier_ack(struct dstb_node *node, enum dstb_backlog_mode then)
{
	static const struct dstb_request flush = { .op = REQ_OP_FLUSH };
	struct dstb_backlog_entry *entry = new_entry(node, &flush, 0, GFP_NEEDED);
	struct dstb_backlog *backlog = &node->backlog;

	if (!entry)
		return false;
	entry->is_barrier_ack = true;
	spin_lock_irq(&node->set->lock);
	spin_lock(&backlog->lock);
	if (backlog->mode == DSTB_BACKLOG_ON) {
		entry->barrier_ack =
			dstb_core_barrier_ack(node->set->core, node->index, node->disk.bitmap_seq);
		append(backlog, no_free_ptr(entry));
		WRITE_ONCE(backlog->mode, then);
	}
	spin_unlock(&backlog->lock);
	spin_unlock_irq(&node->set->lock);
	kfree(entry);
	return true;
}

/*
 * Adds a flush, whose end tells the recovery core what the disk has. Returns false without memory.
 * Runs on the meta_wq.
 */
bool dstb_backlog_ask_barrier_ack(struct dstb_node *node)
{
	return add_barrier_ack(node, DSTB_BACKLOG_ON);
}

/* ---- the worker ---- */

static struct dstb_backlog_entry *oldest(struct dstb_backlog *backlog)
{
	return list_first_entry_or_null(&backlog->entries, struct dstb_backlog_entry, list);
}

static void report_barrier_ack(struct dstb_node *node, const struct dstb_barrier_ack *barrier_ack)
{
	dstb_core_confirm(node->set->core, node->index, barrier_ack);
	if (!barrier_ack->whole || dstb_node_is_whole_write_behind(node))
		return;
	dstb_node_set_cond(node, dstb_cond_with(dstb_node_cond(node), DSTB_COND_WHOLE));
	dstb_events_post(&node->events, DSTB_ON_NOTE, DSTB_ASYNCHRONOUS);
	/* Its description differs now. A node that it replaces is removed after that commit. */
	dstb_nodes_kick_commit(node->set);
}

static void count_drained(struct dstb_drain *drain, const struct dstb_request *req)
{
	u64 bytes = (u64)req->nr_sectors << SECTOR_SHIFT;

	drain->entries++;
	if (req->op == REQ_OP_WRITE)
		drain->written += bytes;
	else
		drain->erased += bytes;
}

/* Removes the oldest entry if it has ended, and returns true. */
static bool remove_ended(struct dstb_backlog *backlog)
{
	struct dstb_node *node = node_of(backlog);
	struct dstb_backlog_entry *entry;

	spin_lock_irq(&node->set->lock);
	spin_lock(&backlog->lock);
	entry = oldest(backlog);
	if (entry && entry->ended) {
		list_del(&entry->list);
		backlog->nr_sent--;
		backlog->removed++;
		backlog->advanced = jiffies;
		count_drained(&backlog->drain, &entry->req);
		WRITE_ONCE(backlog->bytes, backlog->bytes - entry->bytes);
		if (entry->is_meta)
			WRITE_ONCE(backlog->meta_bytes, backlog->meta_bytes - entry->bytes);
	} else {
		entry = NULL;
	}
	spin_unlock(&backlog->lock);
	if (entry && entry->is_barrier_ack)
		report_barrier_ack(node, &entry->barrier_ack);
	spin_unlock_irq(&node->set->lock);
	if (entry)
		free_entry(entry);
	return entry;
}

static bool is_barrier(const struct dstb_backlog_entry *entry)
{
	return entry->req.order == DSTB_TURN_BARRIER;
}

static bool overlaps_earlier(struct dstb_backlog *backlog, const struct dstb_backlog_entry *entry)
{
	const struct dstb_backlog_entry *other = entry;

	list_for_each_entry_continue_reverse(other, &backlog->entries, list) {
		if (is_barrier(other))
			break;
		if (!other->ended &&
		    other->leg.sector < entry->leg.sector + entry->req.nr_sectors &&
		    entry->leg.sector < other->leg.sector + other->req.nr_sectors)
			return true;
	}
	return false;
}

static bool may_send(struct dstb_backlog *backlog, struct dstb_backlog_entry *entry)
{
	if (!backlog->nr_sent)
		return true;
	if (backlog->nr_sent >= MAX_SENT)
		return false;
	if (!is_barrier(entry) && overlaps_earlier(backlog, entry))
		entry->req.order = DSTB_TURN_BARRIER;
	return READ_ONCE(node_of(backlog)->ep->ops)->keeps_order ||
	       (!is_barrier(entry) && !is_barrier(oldest(backlog)));
}

/* Sends the next entry if it may go, and returns true. */
static bool send_one(struct dstb_backlog *backlog)
{
	struct dstb_backlog_entry *entry;

	spin_lock_irq(&backlog->lock);
	entry = backlog->next && may_send(backlog, backlog->next) ? backlog->next : NULL;
	if (entry) {
		backlog->next = list_is_last(&entry->list, &backlog->entries) ? NULL :
				list_next_entry(entry, list);
		backlog->nr_sent++;
		entry->leg.started_ns = dstb_meter_start();
		dstb_node_leg_begins(&entry->leg);
	}
	spin_unlock_irq(&backlog->lock);
	if (entry)
		entry->leg.node->ep->ops->start(&entry->leg);
	return entry;
}

static void free_dropped(struct dstb_backlog *backlog)
{
	struct dstb_backlog_entry *entry, *next;
	LIST_HEAD(dropped);

	spin_lock_irq(&backlog->lock);
	list_splice_init(&backlog->dropped, &dropped);
	spin_unlock_irq(&backlog->lock);
	list_for_each_entry_safe(entry, next, &dropped, list) {
		free_entry(entry);
		cond_resched();
	}
}

/* Takes the oldest write that was slowed, if it may go on. */
static struct dstb_leg *next_slowed(struct dstb_backlog *backlog)
{
	struct dstb_leg *leg;

	spin_lock_irq(&backlog->lock);
	leg = list_first_entry_or_null(&backlog->slowed, struct dstb_leg, wait);
	if (leg && backlog->mode == DSTB_BACKLOG_ON && slows_writes(leg->node) &&
	    (backlog->starved || !has_room_for(leg)))
		leg = NULL;
	if (leg) {
		list_del(&leg->wait);
		backlog->drain.waited = jiffies;
	}
	spin_unlock_irq(&backlog->lock);
	return leg;
}

static void work_fn(struct work_struct *work)
{
	struct dstb_backlog *backlog = container_of(work, struct dstb_backlog, work);
	struct dstb_leg *leg, *next;
	struct blk_plug plug;
	LIST_HEAD(held);

	while (remove_ended(backlog))
		cond_resched();
	blk_start_plug(&plug);
	while (send_one(backlog))
		cond_resched();
	blk_finish_plug(&plug);
	spin_lock_irq(&backlog->lock);
	backlog->starved = false;
	list_splice_init(&backlog->held, &held);
	if (list_empty(&backlog->entries))
		wake_up(&backlog->empty);
	spin_unlock_irq(&backlog->lock);
	list_for_each_entry_safe(leg, next, &held, wait)
		take_leg_retrying(leg, false);
	while ((leg = next_slowed(backlog))) {
		take_leg_retrying(leg, true);
		cond_resched();
	}
	free_dropped(backlog);
	dstb_wake_var(node_of(backlog)->set); /* it may have room now */
}

/* ---- control ---- */

static bool holds_up_writes(struct dstb_backlog *backlog)
{
	return backlog->mode == DSTB_BACKLOG_ON &&
	       (backlog->starved || !list_empty(&backlog->slowed) ||
		is_full_of_metadata(node_of(backlog)));
}

static void note_awaited(struct dstb_node *node, bool awaited)
{
	u64 machine = READ_ONCE(node->ep->disk.target.machine_id);
	struct dstb_drain *drain = &node->backlog.drain;

	if (drain->sharers)
		atomic_dec(drain->sharers);
	drain->sharers = NULL;
	if (!awaited)
		return;
	drain->sharers = &nr_awaited[hash_64(machine, ilog2(ARRAY_SIZE(nr_awaited)))];
	atomic_inc(drain->sharers);
}

/* Small writes drain few bytes, and a thin link drains few entries. So both must be low. */
static enum dstb_drain_rate compare_rates(const struct dstb_drain *drain, u64 entries, u64 bytes)
{
	u32 sharers = atomic_read(drain->sharers);

	if (entries * sharers * SLOWER >= max_t(u64, drain->best_entries, USUAL_ENTRIES) ||
	    bytes * sharers * SLOWER >= max_t(u64, drain->best_bytes, USUAL_BYTES))
		return DSTB_DRAIN_USUAL;
	return entries * sharers >= HEALTHY_ENTRIES ? DSTB_DRAIN_SLOW : DSTB_DRAIN_FAULTY;
}

/**
 * dstb_backlog_measure() - compare how fast a backlog drains with the best that it has shown
 * @node:	any node with data
 *
 * Context: the watch.
 * Return: its rate in the last 5 s, or DSTB_DRAIN_USUAL if no write waits for it.
 */
enum dstb_drain_rate dstb_backlog_measure(struct dstb_node *node)
{
	struct dstb_backlog *backlog = &node->backlog;
	struct dstb_drain *drain = &backlog->drain;
	unsigned long took = jiffies - drain->since;
	u64 entries;

	guard(spinlock_irq)(&backlog->lock);
	note_awaited(node,
		     !list_empty(&backlog->entries) &&
		     (holds_up_writes(backlog) || jiffies - drain->waited < HZ));
	if (!drain->sharers)
		drain->rate = DSTB_DRAIN_USUAL;
	if (took < (drain->sharers ? STALL_TIME : HZ))
		return drain->rate;
	entries = DIV_ROUND_UP_ULL((u64)drain->entries * HZ, took);
	if (drain->sharers)
		drain->rate = compare_rates(drain, entries,
					    div64_ul((drain->written + drain->erased) * HZ, took));
	drain->best_entries = max(drain->best_entries, entries);
	/* Zeroes and discards may cost nothing, so they do not raise this. */
	drain->best_bytes = max(drain->best_bytes, div64_ul(drain->written * HZ, took));
	drain->since = jiffies;
	drain->entries = 0;
	drain->written = 0;
	drain->erased = 0;
	return drain->rate;
}

/**
 * dstb_backlog_watch() - stop slowing the writes for a backlog that does not advance
 * @node:	any node with data
 *
 * Context: the watch.
 */
void dstb_backlog_watch(struct dstb_node *node)
{
	struct dstb_backlog *backlog = &node->backlog;
	bool awaited, stuck, empty;

	spin_lock_irq(&backlog->lock);
	empty = list_empty(&backlog->entries);
	awaited = holds_up_writes(backlog);
	if (empty && !awaited)
		backlog->advanced = jiffies;
	stuck = awaited && time_after(jiffies, backlog->advanced + STALL_TIME);
	/* There may be memory again, or another limit. */
	if (awaited)
		kick(backlog);
	spin_unlock_irq(&backlog->lock);
	if (stuck)
		overflow(node, !empty);
}

/**
 * dstb_backlog_drain() - let the node catch up, and switch its backlog off
 * @node:	the node
 * @timeout:	jiffies for which new legs may wait meanwhile. Then it stays write-behind
 *
 * Context: the volume's meta_wq; sleeps.
 * Return: true if the node has left write-behind mode, and still has its link.
 */
bool dstb_backlog_drain(struct dstb_node *node, unsigned long timeout)
{
	struct dstb_backlog *backlog = &node->backlog;
	bool draining, done;

	add_barrier_ack(node, DSTB_BACKLOG_DRAINING);
	wait_event_idle_timeout(backlog->empty, list_empty_careful(&backlog->entries), timeout);
	spin_lock_irq(&node->set->lock);
	spin_lock(&backlog->lock);
	draining = backlog->mode == DSTB_BACKLOG_DRAINING;
	done = draining && list_empty(&backlog->entries);
	if (done) {
		dstb_core_caught_up(node->set->core, node->index);
		note_awaited(node, false);
	}
	if (draining)
		WRITE_ONCE(backlog->mode, done ? DSTB_BACKLOG_OFF : DSTB_BACKLOG_ON);
	kick(backlog);
	spin_unlock(&backlog->lock);
	dstb_nodes_publish(node->set);
	spin_unlock_irq(&node->set->lock);
	if (done)
		xa_destroy(&backlog->regions);
	return done;
}

/**
 * dstb_backlog_open() - switch the backlog on or off, because the link of the node comes up
 * @node:	the node. The caller has flushed the work of its backlog since the link went down
 * @write_behind: on or off
 *
 * Context: the volume's meta_wq, with the lock of the node set.
 */
void dstb_backlog_open(struct dstb_node *node, bool write_behind)
{
	struct dstb_backlog *backlog = &node->backlog;

	spin_lock(&backlog->lock);
	WRITE_ONCE(backlog->mode, write_behind ? DSTB_BACKLOG_ON : DSTB_BACKLOG_OFF);
	backlog->unflushed = true;
	backlog->drain.since = jiffies;
	spin_unlock(&backlog->lock);
}

static void drop_all(struct dstb_node *node)
{
	struct dstb_backlog *backlog = &node->backlog;
	struct dstb_backlog_entry *entry;

	guard(spinlock_irqsave)(&backlog->lock);
	note_awaited(node, false);
	if (backlog->mode == DSTB_BACKLOG_ON || backlog->mode == DSTB_BACKLOG_DRAINING) {
		WRITE_ONCE(backlog->mode, DSTB_BACKLOG_CLOSED);
		/* An entry that is on its way frees itself. */
		while ((entry = oldest(backlog)) != backlog->next) {
			list_del_init(&entry->list);
			if (entry->ended)
				list_add(&entry->list, &backlog->dropped);
		}
		list_splice_init(&backlog->entries, &backlog->dropped);
		backlog->next = NULL;
		backlog->nr_sent = 0;
		backlog->removed = backlog->added;
		WRITE_ONCE(backlog->bytes, 0);
		WRITE_ONCE(backlog->meta_bytes, 0);
		kick(backlog);
	}
}

/* Returns the age of the oldest entry in milliseconds; 0 if there is none. Any context. */
u32 dstb_backlog_lag_ms(struct dstb_node *node)
{
	struct dstb_backlog_entry *entry;
	unsigned long flags;
	u32 ms;

	spin_lock_irqsave(&node->backlog.lock, flags);
	entry = oldest(&node->backlog);
	ms = entry ? jiffies_to_msecs(jiffies - entry->since) : 0;
	spin_unlock_irqrestore(&node->backlog.lock, flags);
	return ms;
}

static const struct dstb_backlog_ops ops = { .add = add_leg, .close = drop_all };

/* Prepares the backlog of a new node. It is off. */
void dstb_backlog_init(struct dstb_node *node)
{
	struct dstb_backlog *backlog = &node->backlog;

	backlog->ops = &ops;
	spin_lock_init(&backlog->lock);
	INIT_LIST_HEAD(&backlog->entries);
	INIT_LIST_HEAD(&backlog->held);
	INIT_LIST_HEAD(&backlog->slowed);
	INIT_LIST_HEAD(&backlog->dropped);
	xa_init(&backlog->regions);
	INIT_WORK(&backlog->work, work_fn);
	init_waitqueue_head(&backlog->empty);
}

/* Drops the backlog, and ends the legs that wait in it. The node can be closed then. May sleep. */
void dstb_backlog_exit(struct dstb_node *node)
{
	drop_all(node);
	flush_work(&node->backlog.work);
	xa_destroy(&node->backlog.regions);
}
