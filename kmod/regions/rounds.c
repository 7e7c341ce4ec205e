// SPDX-License-Identifier: GPL-2.0
/*
 * Each node has a worker that writes its bitmap, one round at a time. So two writes of a sector to
 * one disk never overlap, and a slow disk delays only those who ask for its round.
 *
 * A caller changes bits in memory, and then asks some nodes to write their sectors. It gets a
 * ticket. The next round of a node serves all round requests so far, with the bits that are in
 * memory then.
 */
#include <linux/delay.h>
#include <linux/vmalloc.h>

#include "regions/rounds.h"

/* ---- one round ---- */

static u32 first_sector(const struct dstb_rounds *rounds)
{
	return dstb_geometry_bitmap_sector(&rounds->node->set->map.geo);
}

/* Takes as many sectors from the round as the buffer holds. Returns the number of their runs. */
static u32 take_runs(struct dstb_rounds *rounds)
{
	struct dstb_round *round = &rounds->now;
	u32 longest = BATCH * BLOCK_SECTORS, used = 0, runs = 0, first, nr;

	if (round->flags & DSTB_ROUND_SINGLY)
		longest = unit_of(rounds->node->set);
	for_each_set_bit(first, round->sectors, MAX_SECTORS) {
		nr = find_next_zero_bit(round->sectors, MAX_SECTORS, first) - first;
		nr = min3(nr, longest, rounds->buf_sectors - used);
		if (!nr || runs == MAX_RUNS)
			break;
		bitmap_clear(round->sectors, first, nr);
		rounds->mios[runs++] = (struct dstb_meta_io) {
			.node = rounds->node, .op = REQ_OP_WRITE, .fua = true,
			.joining = round->flags & DSTB_ROUND_JOIN,
			.sector = first_sector(rounds) + first, .nr_sectors = nr,
			.buf = rounds->buf + used,
		};
		/* Each run begins at a block of the buffer, which suits every disk. */
		used += round_up(nr, BLOCK_SECTORS);
	}
	return runs;
}

/* Whoever changes a bit meanwhile asks for another round. */
static u64 word_to_store(const struct dstb_write_intent *wi, u32 word)
{
	u64 bits;

	if (word < wi->hot.nr_words && test_bit_acquire(word, wi->hot.storing))
		return U64_MAX;
	bitmap_to_arr64(&bits, wi->bits + word * BITS_TO_LONGS(DSTB_WORD_BITS), DSTB_WORD_BITS);
	return bits;
}

static void encode_run(const struct dstb_rounds *rounds, const struct dstb_meta_io *mio,
		       u64 bitmap_seq)
{
	u32 sector = mio->sector - first_sector(rounds), i, k;
	struct dst_disk_bits *buf = mio->buf;
	u64 words[DST_DISK_BITS_WORDS];

	for (i = 0; i < mio->nr_sectors; i++, sector++) {
		for (k = 0; k < DST_DISK_BITS_WORDS; k++)
			words[k] = word_to_store(rounds->wi, sector * DST_DISK_BITS_WORDS + k);
		dstb_disk_bits_encode(&buf[i], sector, bitmap_seq, words);
	}
}

static u64 next_bitmap_seq(const struct dstb_node *node)
{
	guard(spinlock_irq)(&node->set->lock);
	return dstb_core_next_bitmap_seq(node->set->core, node->index);
}

/*
 * Encodes the runs, and returns their sequence number. Repeats if that changes meanwhile: a cleared
 * bit must not reach the disk with an epoch from before it was cleared.
 */
static u64 encode_runs(const struct dstb_rounds *rounds, u32 nr)
{
	u64 bitmap_seq;
	u32 i;

	do {
		bitmap_seq = next_bitmap_seq(rounds->node);
		for (i = 0; i < nr; i++)
			encode_run(rounds, &rounds->mios[i], bitmap_seq);
		/* read the bits, then the bitmap epoch: pairs with end_pass() in clean.c */
		smp_rmb();
	} while (bitmap_seq != next_bitmap_seq(rounds->node));
	return bitmap_seq;
}

/* Sets @progress to the ticket of this round, and lets the regions that wait look at it. */
static void announce(struct dstb_rounds *rounds, u64 *progress)
{
	struct dstb_region *region, *next;
	LIST_HEAD(regions);

	spin_lock_irq(&rounds->node->set->lock);
	*progress = rounds->now.ticket;
	list_splice_init(&rounds->regions, &regions);
	spin_unlock_irq(&rounds->node->set->lock);
	list_for_each_entry_safe(region, next, &regions, queue)
		rounds->wi->tickets.advance(rounds->wi, region);
}

static void announce_sent(void *arg)
{
	struct dstb_rounds *rounds = arg;

	announce(rounds, &rounds->sent);
}

/* Writes can follow only the last runs of a round. A backlog has its own order. */
static bool is_followed(const struct dstb_rounds *rounds)
{
	return rounds->now.gain_ns && !(rounds->now.flags & DSTB_ROUND_JOIN) &&
	       READ_ONCE(rounds->node->ep->ops)->keeps_order &&
	       !dstb_node_is_write_behind(rounds->node) &&
	       bitmap_empty(rounds->now.sectors, MAX_SECTORS);
}

/*
 * The bitmap grows before the map. If that fails, nobody reads the sequence numbers in the new
 * blocks of the bitmap, so these must not count as stored.
 */
static bool is_beyond_map(const struct dstb_rounds *rounds, const struct dstb_meta_io *mio)
{
	u32 blocks = DIV_ROUND_UP(dstb_disk_regions(&rounds->node->set->map.geo), BLOCK_BITS);

	return mio->sector >= first_sector(rounds) + blocks * BLOCK_SECTORS;
}

/* @gen is dstb_node_gen() from before the write. With a new one, the node may have a new link. */
static void end_run(struct dstb_rounds *rounds, const struct dstb_meta_io *mio, u64 bitmap_seq,
		    u32 gen)
{
	u32 sector = mio->sector - first_sector(rounds), end = sector + mio->nr_sectors;
	struct dstb_node *node = rounds->node;

	guard(spinlock_irq)(&node->set->lock);
	for (; sector < end; sector++) {
		assign_bit(sector, rounds->unstored, mio->status);
		assign_bit(sector, rounds->refused,
			   mio->status && mio->status != BLK_STS_TRANSPORT);
	}
	if (mio->joining)
		rounds->failure = rounds->failure ?: mio->status;
	if (mio->status || dstb_node_gen(node) != gen || is_beyond_map(rounds, mio))
		return;
	node->disk.bitmap_seq = bitmap_seq;
	dstb_core_bitmap_seq_stored(node->set->core, node->index, bitmap_seq);
}

static void write_runs(struct dstb_rounds *rounds, u32 nr)
{
	struct dstb_node *node = rounds->node;
	u32 gen = dstb_node_gen(node);
	u64 bitmap_seq = encode_runs(rounds, nr);
	blk_status_t reported = BLK_STS_OK;
	const struct dstb_meta_io *mio;

	if (is_followed(rounds))
		dstb_meta_io_run_ordered(node->set, rounds->mios, nr, announce_sent, rounds);
	else
		dstb_meta_io_run(node->set, rounds->mios, nr);
	for (mio = rounds->mios; mio < rounds->mios + nr; mio++) {
		end_run(rounds, mio, bitmap_seq, gen);
		if (!mio->status || mio->status == reported || mio->joining)
			continue;
		reported = mio->status;
		dstb_node_error(node, reported, "writing the bitmap");
	}
}

static void flush_node(struct dstb_rounds *rounds)
{
	struct dstb_node *node = rounds->node;

	if (!dstb_write_intent_flush_node(rounds->wi, node))
		return;
	guard(spinlock_irq)(&node->set->lock);
	rounds->flushed = rounds->now.ticket;
	rounds->flushed_at = node->set->core->members[node->index].bitmap_seq;
}

/* A write that just misses a round waits for a whole one. So gather some, as in a group commit. */
static void gather_writes(u64 ns)
{
	unsigned long us = min_t(u64, div_u64(ns, NSEC_PER_USEC), USEC_PER_MSEC);

	if (us >= 10)
		usleep_range(us, us + 1);
}

/* If the rounds of a mirror drifted apart, each write would just miss one of them. */
static void keep_in_step(struct dstb_rounds *rounds, u64 took_ns)
{
	wait_event_hrtimeout(rounds->wi->tickets.wait,
			     dstb_rounds_have_ended(rounds->node->set, NULL, rounds->now.ticket),
			     min_t(u64, took_ns / 2, 10 * NSEC_PER_MSEC));
}

static void round_fn(void *arg)
{
	struct dstb_rounds *rounds = arg;
	struct dstb_node_set *set = rounds->node->set;
	u64 began;
	u32 nr;

	/* A burst should share the round trip to a distant node. A race only costs time. */
	gather_writes(data_race(rounds->next.gain_ns) >> 6);
	began = ktime_get_ns();
	spin_lock_irq(&set->lock);
	rounds->now = rounds->next;
	memset_after(&rounds->next, 0, ticket);
	spin_unlock_irq(&set->lock);
	if (rounds->now.flags & DSTB_ROUND_FLUSH)
		flush_node(rounds);
	while ((nr = take_runs(rounds)))
		write_runs(rounds, nr);
	if (rounds->now.flags & DSTB_ROUND_AWAITED)
		dstb_fault_wait(&set->faults, &set->faults.intent_ms);
	announce(rounds, &rounds->done);
	wake_up_all(&rounds->wi->tickets.wait);
	if (rounds->now.flags & DSTB_ROUND_CLEANS)
		dstb_meta_now(&rounds->wi->clean_work);
	if (rounds->now.flags & DSTB_ROUND_HEATS)
		dstb_meta_now(&rounds->wi->hot.work);
	if (rounds->now.flags & DSTB_ROUND_TO_ALL)
		keep_in_step(rounds, ktime_get_ns() - began);
	/* Under load, the writes of the round before end just now, and new ones follow them. */
	if (data_race(rounds->next.flags) & DSTB_ROUND_AWAITED)
		gather_writes((ktime_get_ns() - began) >> 5);
}

/* ---- round requests ---- */

static bool is_among(const unsigned long *nodes, u32 i)
{
	return !nodes || test_bit(i, nodes);
}

/* The sectors of @request go to a node. The rest of it counts only if it names that node. */
static void add_request(struct dstb_rounds *rounds, const struct dstb_round_request *request)
{
	struct dstb_round *next = &rounds->next;

	next->ticket = rounds->wi->tickets.last;
	if (request->sectors)
		bitmap_or(next->sectors, next->sectors, request->sectors, MAX_SECTORS);
	bitmap_set(next->sectors, request->first, request->nr);
	if (is_among(request->nodes, rounds->node->index)) {
		next->flags |= request->flags;
		next->gain_ns = max(next->gain_ns, request->gain_ns);
	}
	if (request->flags & DSTB_ROUND_JOIN)
		rounds->failure = BLK_STS_OK;
	dstb_meta_now(&rounds->work);
}

/* Returns true if a bitmap epoch has begun. A round of all nodes must follow. Needs set->lock. */
bool dstb_rounds_next_bitmap_epoch(struct dstb_write_intent *wi)
{
	if (!dstb_core_next_bitmap_epoch(wi->set->core))
		return false;
	WRITE_ONCE(wi->needs_epoch, false);
	WRITE_ONCE(wi->tickets.seq_stored, jiffies);
	return true;
}

/*
 * After a crash, only a new bitmap epoch shows that a disk was rolled back to before this request.
 * So every few seconds, one request begins an epoch, and goes to the other nodes, too. Nobody waits
 * for these nodes.
 */
static void widen_request(struct dstb_write_intent *wi, const struct dstb_round_request *request)
{
	struct dstb_node_set *set = wi->set;
	u32 i;

	if (jiffies - wi->tickets.widened < IDLE || !dstb_rounds_next_bitmap_epoch(wi))
		return;
	wi->tickets.widened = jiffies;
	for_each_clear_bit(i, request->nodes, set->nr_data)
		if (dstb_node_is_ready(set->nodes[i]))
			add_request(set->nodes[i]->disk.rounds, request);
}

/**
 * dstb_rounds_ask() - let some nodes write sectors of the bitmap
 * @wi:		the bitmap of the volume
 * @request:	what they are to do. If it names all nodes that are ready, it tries to begin a
 *		bitmap epoch
 *
 * Context: any, with the lock of the node set.
 * Return: the ticket.
 */
u64 dstb_rounds_ask(struct dstb_write_intent *wi, const struct dstb_round_request *request)
{
	bool join = request->flags & DSTB_ROUND_JOIN, all = true;
	struct dstb_node_set *set = wi->set;
	u32 i;

	lockdep_assert_held(&set->lock);
	wi->tickets.last++;
	for (i = 0; i < set->nr_data; i++) {
		if (!is_among(request->nodes, i))
			all = all && !dstb_node_is_ready(set->nodes[i]);
		else if (join || dstb_node_is_ready(set->nodes[i]))
			add_request(set->nodes[i]->disk.rounds, request);
	}
	if (!join && all)
		dstb_rounds_next_bitmap_epoch(wi);
	else if (!join)
		widen_request(wi, request);
	return wi->tickets.last;
}

/* Returns true if a node has not ended all round requests up to @ticket. Needs set->lock. */
bool dstb_rounds_pending(const struct dstb_node *node, u64 ticket)
{
	const struct dstb_rounds *rounds = node->disk.rounds;

	return rounds && rounds->done < min(ticket, rounds->next.ticket);
}

/* Returns true if some @nodes, or all for NULL, have ended the round requests up to @ticket. */
bool dstb_rounds_have_ended(struct dstb_node_set *set, const unsigned long *nodes, u64 ticket)
{
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		if (is_among(nodes, i) && dstb_rounds_pending(set->nodes[i], ticket))
			return false;
	return true;
}

/* Like dstb_rounds_ask(), but takes the lock, and waits for the nodes of @request. */
void dstb_rounds_run(struct dstb_write_intent *wi, const struct dstb_round_request *request)
{
	u64 ticket;

	spin_lock_irq(&wi->set->lock);
	ticket = dstb_rounds_ask(wi, request);
	spin_unlock_irq(&wi->set->lock);
	wait_event_idle(wi->tickets.wait, dstb_rounds_have_ended(wi->set, request->nodes, ticket));
}

/* Waits until the worker of a node has served all round requests so far. Sleeps. */
void dstb_rounds_drain(struct dstb_node *node)
{
	if (node->disk.rounds)
		flush_work(&node->disk.rounds->work.now);
}

/* The same for all nodes. Call this before their table or the memory of the bitmap changes. */
void dstb_rounds_drain_all(struct dstb_write_intent *wi)
{
	u32 i;

	for (i = 0; i < wi->set->nr_data; i++)
		dstb_rounds_drain(wi->set->nodes[i]);
}

/**
 * dstb_rounds_prepare() - give a node that is about to get the whole bitmap a worker for it
 * @wi:		the bitmap of the volume
 * @node:	the node
 *
 * Context: the volume's meta_wq, or while the volume is made.
 * Return: 0 or -ENOMEM.
 */
int dstb_rounds_prepare(struct dstb_write_intent *wi, struct dstb_node *node)
{
	/* The volume may grow. A round takes several steps if the buffer is too small for it. */
	u32 sectors = max(nr_blocks(wi), batch_blocks(wi)) * BLOCK_SECTORS;
	struct dstb_rounds *rounds;

	if (node->disk.rounds)
		return 0;
	rounds = vzalloc(struct_size(rounds, buf, sectors));
	if (!rounds)
		return -ENOMEM;
	rounds->wi = wi;
	rounds->node = node;
	rounds->buf_sectors = sectors;
	INIT_LIST_HEAD(&rounds->regions);
	dstb_meta_work_init(&rounds->work, wi->set->store_wq, round_fn, rounds);
	guard(spinlock_irq)(&wi->set->lock);
	node->disk.rounds = rounds;
	return 0;
}
