// SPDX-License-Identifier: GPL-2.0
/*
 * What the copiers do about checksums: C19 and C20 in docs/dev/checksums.md. All functions may
 * sleep, and do nothing for a volume without checksums.
 */
#include "io/mend.h"
#include "resync/resync.h"

#define BLOCK	DST_DISK_SUM_BLOCK

/* A read of a part of a run. */
struct reading {
	struct dstb_copier *copier;
	const struct dstb_leg_addr *leg;
	struct dstb_node *node;
	struct dstb_sums_page *page;
	void *buf;
	u32 at;		/* of @buf, in the run */
};

static void *data_of(const struct reading *r, u32 at)
{
	return r->buf + ((at - r->at) << SECTOR_SHIFT);
}

static bool matches(const struct reading *r, u32 at)
{
	u32 sum = dstb_page_sum(r->page, r->copier->address + at);

	return !sum || sum == dstb_sum_of(data_of(r, at)) ||
	       dstb_block_is_exempt(r->copier->sync->wi, r->copier->address + at);
}

/* Mends the blocks from @at to @end that do not match. No write can reach them. */
static int mend_blocks(const struct reading *r, u32 at, u32 end)
{
	struct dstb_mend mend = {
		.wi = r->copier->sync->wi, .page = r->page, .address = r->copier->address + at,
		.first = r->node, .buf = data_of(r, at),
	};
	int err;
	u32 i;

	for (i = 0; at < end; i++, at += BLOCK)
		mend.wanted |= matches(r, at) ? 0 : BIT(i);
	err = mend.wanted ? dstb_mend(&mend) : 0;
	r->copier->mended += mend.repaired * BLOCK;
	r->copier->still_wrong |= mend.still_wrong;
	/* After an interruption the buffer is right, but the disk may still be wrong. */
	return err ?: mend.interrupted ? -EAGAIN : mend.unreadable ? -EIO : 0;
}

/* A write may have raced with the read. If that is so again, the caller keeps writes away. */
static int check_beside_writes(const struct reading *r, u32 at)
{
	u64 address = r->copier->address + at;
	int err;

	if (dstb_page_is_busy(r->page, address) || matches(r, at))
		return 0;
	err = dstb_sync_read_raw(r->copier, r->leg, at, BLOCK, data_of(r, at));
	if (err || dstb_page_is_busy(r->page, address) || matches(r, at))
		return err;
	r->copier->met_damage = true;
	return -EIO;
}

static int check_shard(const struct reading *r, u32 at)
{
	switch (dstb_shard_verify(r->copier->sync->wi, r->page, r->copier->address + at, r->node,
				  r->leg->sector + at, data_of(r, at))) {
	case DSTB_SHARD_WRONG:
		r->copier->met_damage = true;
		return -EIO;
	case DSTB_SHARD_UNDECIDED:
		return -EAGAIN;
	default:
		return 0;
	}
}

/**
 * dstb_sync_read() - read a part of a run from one holder, and verify its whole blocks
 * @copier:	the copier
 * @leg:	the holder
 * @at:		sectors into the run
 * @nr_sectors:	the length
 * @buf:	gets the data
 *
 * While no write can reach the run, a wrong block of a copy is mended, or is listed as lost.
 *
 * Return: 0; -EIO for an error of the disk, or a block that is still wrong; or -EAGAIN if a node
 * can't be reached now.
 */
int dstb_sync_read(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 at,
		   u32 nr_sectors, void *buf)
{
	struct reading r = {
		copier, leg, copier->sync->set->nodes[leg->node], .buf = buf, .at = at,
	};
	u64 address = copier->address + at;
	u32 end = at + nr_sectors - (address + nr_sectors) % BLOCK;
	bool mends = !copier->rows && (copier->locked || copier->has_extent);
	struct dstb_sums *sums = copier->sync->wi->sums;
	int err;

	if (!dstb_sums_cover(sums, address) || nr_sectors < BLOCK)
		return dstb_sync_read_raw(copier, leg, at, nr_sectors, buf);
	r.page = dstb_page_get(sums, address, leg->shard);
	dstb_page_prefetch(r.page, address, nr_sectors, r.node, leg->sector + at);
	err = dstb_sync_read_raw(copier, leg, at, nr_sectors, buf);
	if (!err)
		dstb_page_load(r.page, address, nr_sectors);
	if (!err && dstb_needs_confirmation(copier->sync->wi, r.page, address))
		err = dstb_page_confirm(r.page);
	/* A verification takes no lock, so a discard may have come first. */
	if (!dstb_map_has_data(&copier->sync->set->map, address))
		end = 0;
	for (at += -address % BLOCK; at < end && !err;
	     at += mends ? DSTB_MEND_BLOCKS * BLOCK : BLOCK)
		err = mends ? mend_blocks(&r, at, min(at + DSTB_MEND_BLOCKS * BLOCK, end)) :
		      copier->rows ? check_shard(&r, at) : check_beside_writes(&r, at);
	dstb_page_put(r.page);
	return err;
}

/* Returns the confirmed sum of the block at an address of a copier's run, or DSTB_SUM_UNKNOWN. */
int dstb_run_sum(struct dstb_copier *copier, u64 address, u32 *sum)
{
	struct dstb_sums *sums = copier->sync->wi->sums;
	struct dstb_sums_page *page __free(dstb_page) = NULL;
	int err;

	*sum = DSTB_SUM_UNKNOWN;
	if (!sums->on || copier->rows)
		return 0;
	page = dstb_page_get(sums, address, 0);
	err = dstb_page_confirm(page);
	*sum = dstb_page_sum(page, address);
	return err;
}

/* Verifies a block that was made from the sectors of several copies. As dstb_sync_read(). */
int dstb_run_check_assembled(struct dstb_copier *copier, u32 at, const void *data)
{
	struct dstb_write_intent *wi = copier->sync->wi;
	u64 address = copier->address + at;
	u32 sum;
	int err = dstb_run_sum(copier, address, &sum);

	if (err || !sum || sum == dstb_sum_of(data) || dstb_block_is_exempt(wi, address))
		return err;
	if (test_bit(copier->nr, wi->stale)) {
		dstb_sums_forget(wi->sums, address, 0);
		return 0;
	}
	dstb_block_lose(wi, address);
	return -EIO;
}

/* Returns true if a difference is known in a block, or may have been copied. */
bool dstb_run_is_disputed(const struct dstb_copier *copier, u64 address)
{
	struct dstb_write_intent *wi = copier->sync->wi;

	return dstb_mismatch_has(wi, address, BLOCK) ||
	       dstb_map_flags(&wi->set->map, dstb_region_extent(wi, copier->nr)) &
	       DST_DISK_EXTENT_MAYBE_WRONG;
}

/*
 * Fills in the unknown sums of a locked run, which all holders have as in copier->from. With
 * @votes, only where all of them have voted for it.
 */
void dstb_run_fill_sums(struct dstb_copier *copier, const u8 *votes)
{
	struct dstb_write_intent *wi = copier->sync->wi;
	struct dstb_sums_page *page __free(dstb_page) = NULL;
	u64 address = copier->address;
	u32 at;

	if (!wi->sums->on || address % BLOCK)
		return;
	page = dstb_page_get(wi->sums, address, 0);
	if (!dstb_page_is_confirmed(page))
		return;
	for (at = 0; at + BLOCK <= copier->place.nr_sectors; at += BLOCK, address += BLOCK)
		if (!dstb_page_sum(page, address) &&
		    !(votes && memchr_inv(votes + at, copier->place.nr_legs, BLOCK)) &&
		    !dstb_block_is_exempt(wi, address) && !dstb_run_is_disputed(copier, address))
			dstb_page_set_from(page, address, 1,
					   copier->from + (at << SECTOR_SHIFT), 0);
}

/* Compares the tables of a run, for a scrub of the operator or the summing pass (C20). */
void dstb_run_audit(struct dstb_copier *copier)
{
	struct dstb_sync *sync = copier->sync;
	struct dstb_sums_page *page;
	u32 shard;

	if (!dstb_sums_cover(sync->wi->sums, copier->address))
		return;
	for (shard = 0; shard < dstb_nr_shards(&sync->set->map.geo); shard++) {
		page = dstb_page_get(sync->wi->sums, copier->address, shard);
		dstb_page_audit(page, READ_ONCE(sync->audits));
		dstb_page_put(page);
	}
}
