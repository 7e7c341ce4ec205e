// SPDX-License-Identifier: GPL-2.0
/*
 * Searches the copies for the version of a block that matches its sum, and overwrites those that
 * don't. sums/verdict.h decides what happens if there is none. All functions may sleep.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "io/mend.h"
#include "sums/verdict.h"

#define BLOCK	DST_DISK_SUM_BLOCK

/**
 * struct search - the state of dstb_mend(). The masks have a bit for each block, or each holder
 * @mend:	the task
 * @place:	the holders of the first block
 * @gens:	their dstb_node_gen()
 * @current_copies: as in struct dstb_evidence
 * @away:	likewise
 * @left:	the blocks that no holder has matched yet
 * @newer:	for each holder, the blocks in which it may be newer
 * @failing:	likewise, those in which it does not match
 */
struct search {
	struct dstb_mend *mend;
	struct dstb_placement place;
	u32 gens[DST_DISK_MAX_WIDTH];
	u32 current_copies;
	u32 away;
	unsigned long left;
	u32 newer[DST_DISK_MAX_WIDTH];
	u32 failing[DST_DISK_MAX_WIDTH];
};

static struct dstb_node *node_of(const struct search *s, u32 leg)
{
	return s->mend->wi->set->nodes[s->place.legs[leg].node];
}

static u64 address_of(const struct search *s, u32 block)
{
	return s->mend->address + block * BLOCK;
}

static void *data_of(const struct search *s, u32 block)
{
	return s->mend->buf + block * DSTB_SUM_BYTES;
}

static int transfer(const struct search *s, enum req_op op, u32 leg, u32 first, u32 end)
{
	return dstb_meta_io_one(node_of(s, leg), op, s->place.legs[leg].sector + first * BLOCK,
				(end - first) * BLOCK, data_of(s, first));
}

/* Returns the end of the next I/O for some @blocks, which begins at @first. */
static u32 end_of_io(const struct search *s, unsigned long blocks, u32 first)
{
	u32 most = max(READ_ONCE(s->mend->wi->set->max_sectors) / BLOCK, 1U);

	return find_next_zero_bit(&blocks, min(first + most, DSTB_MEND_BLOCKS), first);
}

/* Returns true if a block has lost sectors, or lies beyond the volume. No copy need be whole. */
bool dstb_block_is_exempt(struct dstb_write_intent *wi, u64 address)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	bool is_lost = false;

	return dstb_sector_of(geo, address) >= geo->capacity ||
	       (READ_ONCE(wi->damage->lost.nr) &&
		(dstb_lost_measure(&wi->damage->lost, address, BLOCK, &is_lost) < BLOCK ||
		 is_lost));
}

/* Lists a block that no copy has right, if the list has room (C15). No write can reach it. */
void dstb_block_lose(struct dstb_write_intent *wi, u64 address)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 sector = dstb_sector_of(geo, address);
	u32 len = min_t(u64, BLOCK, geo->capacity - sector), at;

	pr_err_ratelimited("volume %s: sectors %llu to %llu fail their checksum on all copies: reads of them fail until they are written\n",
			   wi->set->client.name, sector, sector + len - 1);
	for (at = 0; at < len; at += geo->block_size >> SECTOR_SHIFT)
		if (!dstb_suspect_add_lost(wi, address + at, DST_DISK_KEPT_OLD))
			dstb_failures_add(&wi->damage->failures[READ], address, len);
	dstb_nodes_kick_commit(wi->set);
}

/* Looks at the holders. This comes before the sums: see dstb_may_be_newer(). */
static void begin(struct search *s, u32 blocks)
{
	struct dstb_write_intent *wi = s->mend->wi;
	u32 region = dstb_write_intent_region(wi, s->mend->address), leg, i;
	struct dstb_cond cond;

	*s = (struct search) { .mend = s->mend, .left = blocks };
	dstb_locate(&wi->set->map, s->mend->address, BLOCK, &s->place);
	for (leg = 0; leg < s->place.nr_legs; leg++) {
		cond = dstb_node_cond_acquire(node_of(s, leg));
		s->gens[leg] = dstb_cond_gen(cond);
		if (!dstb_cond_has_region(cond, node_of(s, leg), region))
			continue;
		s->current_copies |= BIT(leg);
		for_each_set_bit(i, &s->left, DSTB_MEND_BLOCKS)
			if (dstb_may_be_newer(wi, node_of(s, leg), address_of(s, i),
					      s->place.legs[leg].sector + i * BLOCK))
				s->newer[leg] |= BIT(i);
	}
	for_each_set_bit(i, &s->left, DSTB_MEND_BLOCKS)
		if (!dstb_page_sum(s->mend->page, address_of(s, i)) ||
		    dstb_block_is_exempt(wi, address_of(s, i)))
			__clear_bit(i, &s->left);
}

/* Reads some blocks of one holder, and compares them. After an error it takes one at a time. */
static void examine(struct search *s, u32 leg, unsigned long blocks)
{
	u32 first, end, i;
	bool singly = false;
	int err;

	while (blocks) {
		first = __ffs(blocks);
		end = singly ? first + 1 : end_of_io(s, blocks, first);
		err = transfer(s, REQ_OP_READ, leg, first, end);
		if (err == -ENOLINK || err == -ENOMEM ||
		    dstb_node_gen(node_of(s, leg)) != s->gens[leg]) {
			s->away |= BIT(leg) & s->current_copies;
			s->mend->interrupted |= node_of(s, leg) == s->mend->first;
			return;
		}
		singly |= !!err;
		if (err && end > first + 1)
			continue;
		for (i = first; i < end; i++) {
			__clear_bit(i, &blocks);
			if (err)
				continue;
			if (dstb_sum_of(data_of(s, i)) ==
			    dstb_page_sum(s->mend->page, address_of(s, i))) {
				__clear_bit(i, &s->left);
				s->mend->verified |= BIT(i);
			} else {
				s->failing[leg] |= BIT(i);
			}
		}
	}
}

static struct dstb_evidence evidence_of(const struct search *s, u32 block)
{
	struct dstb_evidence e = { .current_copies = s->current_copies, .away = s->away };
	u32 leg;

	for (leg = 0; leg < s->place.nr_legs; leg++) {
		e.newer |= (s->newer[leg] >> block & 1) << leg;
		e.failing |= (s->failing[leg] >> block & 1) << leg;
	}
	return e;
}

/* Returns the legs that should have the blocks, and are to be tried first. */
static u32 first_legs(const struct search *s)
{
	u32 leg;

	for (leg = 0; leg < s->place.nr_legs; leg++)
		if (node_of(s, leg) == s->mend->first)
			return BIT(leg);
	return s->current_copies & -s->current_copies;
}

static void examine_all(struct search *s, unsigned long legs, u32 blocks)
{
	u32 leg;

	for_each_set_bit(leg, &legs, s->place.nr_legs)
		examine(s, leg, s->left & blocks);
}

static void search_copies(struct search *s)
{
	u32 first = first_legs(s), for_old = 0, i;
	struct dstb_evidence e;

	examine_all(s, first, ~0U);
	examine_all(s, s->current_copies & ~first, ~0U);
	for_each_set_bit(i, &s->left, DSTB_MEND_BLOCKS) {
		e = evidence_of(s, i);
		for_old |= dstb_may_ask_old_copies(&e) ? BIT(i) : 0;
	}
	examine_all(s, ~(s->current_copies | first), for_old);
}

static bool awaits_resync(const struct search *s, u32 leg)
{
	const struct dstb_node *node = node_of(s, leg);

	return dstb_cond_is(dstb_node_cond_acquire(node), DSTB_COND_SYNCING) &&
	       test_bit(dstb_write_intent_region(s->mend->wi, s->mend->address), node->sync.lacks);
}

/* The write has FUA, because no bit covers it. If it fails, each verification tries again. */
static void repair(struct search *s, u32 leg)
{
	unsigned long blocks = s->failing[leg] & ~s->left;
	struct dstb_node *node = node_of(s, leg);
	u32 first, end, damaged;
	int err;

	for (; blocks; blocks &= ~GENMASK(end - 1, first)) {
		first = __ffs(blocks);
		end = end_of_io(s, blocks, first);
		err = transfer(s, REQ_OP_WRITE, leg, first, end);
		if (err) {
			s->mend->still_wrong = true;
			s->mend->interrupted |= err == -ENOLINK || err == -ENOMEM;
			dstb_suspect_report(s->mend->wi,
					    s->mend->address >> node->set->map.geo.shift);
			continue;
		}
		/* A copy that may be newer, or has just fallen behind, only differs by a write. */
		damaged = hweight32(GENMASK(end - 1, first) & ~s->newer[leg]);
		if (!damaged || awaits_resync(s, leg))
			continue;
		s->mend->repaired += damaged;
		atomic64_add(damaged * BLOCK, &node->sums.repaired);
		pr_warn_ratelimited("volume %s: node %u: %u sectors at sector %llu have failed their checksum, and were repaired\n",
				    node->set->client.name, node->number, (end - first) * BLOCK,
				    dstb_sector_of(&node->set->map.geo, address_of(s, first)));
	}
}

static int sum_again(struct search *s, u32 leg, u32 block)
{
	if (transfer(s, REQ_OP_READ, leg, block, block + 1) ||
	    dstb_node_gen(node_of(s, leg)) != s->gens[leg])
		return -EAGAIN;
	dstb_page_set_from(s->mend->page, address_of(s, block), 1, data_of(s, block), 0);
	atomic64_add(BLOCK, &s->mend->wi->sums->resummed);
	return 0;
}

/* Decides about the blocks that no copy matches. @again gets those that have a new sum. */
static int decide(struct search *s, u32 *again)
{
	struct dstb_evidence e;
	int err = 0;
	u32 i;

	for_each_set_bit(i, &s->left, DSTB_MEND_BLOCKS) {
		e = evidence_of(s, i);
		switch (dstb_block_verdict(&e)) {
		case DSTB_VERDICT_NEWER:
			if (sum_again(s, __ffs(e.failing & e.newer), i))
				return -EAGAIN;
			*again |= BIT(i);
			break;
		case DSTB_VERDICT_LOST:
			dstb_block_lose(s->mend->wi, address_of(s, i));
			err = -EIO;
			break;
		case DSTB_VERDICT_UNREADABLE:
			s->mend->unreadable |= BIT(i);
			break;
		default:
			return -EAGAIN;
		}
	}
	return err;
}

static int mend_blocks(struct search *s, u32 blocks, u32 *again)
{
	bool confirmed = !dstb_page_confirm(s->mend->page);
	u32 leg;

	if (dstb_needs_confirmation(s->mend->wi, s->mend->page, s->mend->address))
		return -EAGAIN;
	begin(s, blocks);
	search_copies(s);
	/* A holder that is away may have a later sum. */
	s->mend->interrupted |= !confirmed;
	if (!confirmed)
		return s->left ? -EAGAIN : 0;
	for (leg = 0; leg < s->place.nr_legs; leg++)
		if ((s->current_copies | first_legs(s)) & BIT(leg))
			repair(s, leg);
	return decide(s, again);
}

/* A block that matches needs no confirmed sum, and so does not wait for other holders. */
static bool try_first(struct search *s, u32 blocks)
{
	u32 known;

	begin(s, blocks);
	known = s->left;
	if (known == blocks)
		examine_all(s, first_legs(s), ~0U);
	return known == blocks && !s->left;
}

/**
 * dstb_mend() - get the right version of some blocks, and repair the copies that were found wrong
 * @mend:	the blocks
 *
 * Context: process; sleeps, but not for a node that is away.
 * Return: 0; -EIO if a block is lost; or -EAGAIN if one needs a holder that is away.
 */
int dstb_mend(struct dstb_mend *mend)
{
	struct search s = { .mend = mend };
	u32 again = 0, thrice = 0;
	int err;

	if (!dstb_page_is_confirmed(mend->page) &&
	    !dstb_needs_confirmation(mend->wi, mend->page, mend->address) &&
	    try_first(&s, mend->wanted))
		return 0;
	mend->verified = 0;
	err = mend_blocks(&s, mend->wanted, &again);
	if (again && err != -EAGAIN)
		err = mend_blocks(&s, again, &thrice) ?: thrice ? -EAGAIN : err;
	return err;
}

/**
 * dstb_shard_verify() - compare a block of a shard with its sum
 * @wi:		the bitmap of the volume
 * @page:	has the sum
 * @address:	of the row
 * @node:	from which the block was read
 * @sector:	its place there
 * @data:	the block
 *
 * Return: what the block is worth.
 */
enum dstb_shard_worth dstb_shard_verify(const struct dstb_write_intent *wi,
					struct dstb_sums_page *page, u64 address,
					const struct dstb_node *node, u64 sector, const void *data)
{
	bool newer = dstb_may_be_newer(wi, node, address, sector);
	u32 sum = dstb_page_sum(page, address), found = sum ? dstb_sum_of(data) : 0;

	if (sum && sum != found && dstb_page_confirm(page))
		return DSTB_SHARD_UNDECIDED;
	sum = sum == found ? sum : dstb_page_sum(page, address);
	if (!sum)
		return DSTB_SHARD_UNSUMMED;
	return sum == found ? DSTB_SHARD_RIGHT : newer ? DSTB_SHARD_NEWER : DSTB_SHARD_WRONG;
}
