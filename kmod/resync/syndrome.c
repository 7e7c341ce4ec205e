// SPDX-License-Identifier: GPL-2.0
/*
 * Compares data and parity of one run for a scrub, as vote.c does for copies. With P and Q, it
 * finds the wrong shard of each sector. With one of them, only the operator can name that.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "regions/erasures.h"
#include "resync/resync.h"

/**
 * struct findings - the scrub of one run
 * @copier:	does it
 * @h:		its holders
 * @named:	the one that the operator calls wrong, as a mask; or 0
 * @bad:	those with sectors that they can't read
 * @differing:	sectors in which the shards still disagree
 * @mended:	those that were overwritten
 * @missed:	a stripe was not compared on all holders
 * @unreadable:	a stripe has too few shards, and that is news
 */
struct findings {
	struct dstb_copier *copier;
	struct dstb_holders h;
	u32 named;
	unsigned long bad;
	u32 differing;
	u32 mended;
	bool missed;
	bool unreadable;
};

/* Blames a holder for @nr sectors of a stripe, and repairs them if asked to. */
static int blame(struct findings *f, const struct dstb_stripe *stripe, u32 leg, u32 nr)
{
	struct dstb_sync *sync = f->copier->sync;
	const struct dstb_geometry *geo = &sync->set->map.geo;
	struct dstb_node *node = f->h.nodes[leg];
	bool repair = sync->scrub.order.repair;
	u32 shard = f->h.entry.shards[leg];

	scoped_guard(spinlock_irq, &sync->lock) {
		if (!dstb_scrub_is_wanted(sync) || !dstb_sync_is_valid(f->copier))
			return -EAGAIN;
		WRITE_ONCE(node->sync.wrong, node->sync.wrong + nr);
	}
	if (repair && dstb_rebuild_write(f->copier, stripe, leg))
		return -EAGAIN;
	*(repair ? &f->mended : &f->differing) += nr;
	pr_warn_ratelimited("volume %s: scrub: %u sectors of the %s sector %llu %s wrong on node %u\n",
			    sync->set->client.name, nr,
			    shard < geo->data ? "block at" : "parity for",
			    dstb_sector_in(geo, stripe->address, shard < geo->data ? shard : 0),
			    repair ? "were" : "are", node->number);
	return 0;
}

static int compare(struct findings *f, const struct dstb_stripe *stripe)
{
	struct dstb_codeword word = dstb_stripe_word(f->copier->stripes, stripe);
	const struct dstb_extent *entry = &f->h.entry;
	unsigned long read = stripe->done;
	u8 wrong[DST_DISK_MAX_SHARDS] = {};
	u32 left, leg;
	int err = 0;

	left = dstb_code_correct(&word, dstb_extent_shards(word.geo, entry, read),
				 dstb_extent_shards(word.geo, entry, read & f->named), wrong);
	f->differing += left;
	if (left)
		pr_warn_ratelimited("volume %s: scrub: data and parity disagree in the stripe of sector %llu, and any shard may be wrong\n",
				    f->copier->sync->set->client.name,
				    dstb_sector_of(word.geo, stripe->address));
	for_each_set_bit(leg, &read, entry->nr)
		if (!err && wrong[entry->shards[leg]])
			err = blame(f, stripe, leg, wrong[entry->shards[leg]]);
	return err;
}

/* Reads all shards, from these @holders as far as they have them. */
static int scrub_with(struct findings *f, u32 holders)
{
	struct dstb_copier *copier = f->copier;
	const struct dstb_geometry *geo = &copier->sync->set->map.geo;
	struct dstb_stripes *s;
	int err;

	s = dstb_run_stripes(copier, 0, copier->place.nr_sectors, dstb_all_shards(geo));
	s->prefer = holders;
	err = dstb_run_read_stripes(copier) == -EAGAIN ? -EAGAIN : 0;
	dstb_for_each_stripe(s) {
		if (err || dstb_stripe_error(s, stripe)) {
			f->unreadable |= !dstb_erased_shards(copier->sync->wi, stripe->address);
			continue;
		}
		f->bad |= stripe->bad;
		f->missed |= holders & ~(stripe->done | stripe->bad);
		/* The journal has torn transactions, and their checksums find them. */
		if (stripe->address >= dstb_journal_sectors(geo))
			err = compare(f, stripe);
	}
	return err;
}

/* Takes one holder of each shard out of @left. */
static u32 take_holders(const struct dstb_extent *entry, unsigned long *left)
{
	u32 holders = 0, shards = 0, i;

	for_each_set_bit(i, left, entry->nr) {
		holders |= shards & BIT(entry->shards[i]) ? 0 : BIT(i);
		shards |= BIT(entry->shards[i]);
	}
	*left &= ~holders;
	return holders;
}

static int report(const struct findings *f, int err)
{
	struct dstb_scrub_copy *region = container_of(f->copier->copy, typeof(*region), copy);
	struct dstb_sync *sync = f->copier->sync;
	u32 extent = dstb_region_extent(sync->wi, f->copier->nr);

	scoped_guard(spinlock_irq, &sync->lock) {
		region->differing += f->differing;
		region->mended += f->mended;
		region->missed |= f->missed;
		region->unreadable |= f->unreadable;
		sync->status.last.differing = max_t(u64, sync->status.last.differing, f->differing);
	}
	if (!err && f->unreadable)
		dstb_doubt_raise(sync->wi, extent);
	return f->differing && !dstb_sync_note_doubt(sync, extent, 0) ? -EAGAIN : err;
}

/* Like dstb_scrub_run(), for a volume with parity. */
int dstb_scrub_stripes(struct dstb_copier *copier)
{
	struct findings f = { .copier = copier };
	struct dstb_sync *sync = copier->sync;
	unsigned long left;
	int err = 0;
	u32 i;

	if (dstb_journal_refusal(sync->path->parity, WRITE))
		return -EAGAIN;
	dstb_sync_begin(copier);
	dstb_holders_find(&f.h, sync->wi, copier->address);
	for (i = 0; i < f.h.entry.nr; i++)
		if (uuid_equal(&f.h.nodes[i]->disk.uuid, &sync->scrub.order.source))
			f.named = BIT(i);
	f.missed = dstb_extent_shards(&sync->set->map.geo, &f.h.entry, ~0U) !=
		   dstb_all_shards(&sync->set->map.geo);
	for (left = BIT(f.h.entry.nr) - 1; left && !err;)
		err = scrub_with(&f, take_holders(&f.h.entry, &left));
	/* Repair only from shards that agree. */
	for_each_set_bit(i, &f.bad, f.h.entry.nr)
		if (!err && !f.differing && dstb_run_read_leg(copier, i, copier->to) == -EAGAIN)
			err = -EAGAIN;
	return report(&f, err);
}
