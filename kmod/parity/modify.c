// SPDX-License-Identifier: GPL-2.0
/*
 * What a write does to the rest of its stripe, if shards are wrong or can't be read. It keeps each
 * chance that they have, as far as it can. All functions run in a coder, after its read.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "parity/parity.h"
#include "regions/erasures.h"

static u32 missing_data(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	return dstb_data_shards(s->word.geo) & ~stripe->valid;
}

/* Returns the shards of data that nobody knows after the write. */
static u32 unknown_data(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	return stripe->want ? missing_data(s, stripe) & ~stripe->covered : 0;
}

/* Without all data, parity can only follow changes whose old data is known. */
static bool can_follow(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	return !(stripe->changed & missing_data(s, stripe));
}

/**
 * dstb_modify_refusal() - decide whether the writes to a stripe may go on
 * @s:		the stripes
 * @stripe:	one of them
 *
 * Parity that can't follow the write is erased. That ends the last chance of unknown data. Bad
 * sectors probably stay bad, but a missing shard is rebuilt as soon as the others can be read.
 *
 * Return: 0, or the error of dstb_stripe_error().
 */
int dstb_modify_refusal(struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	u32 unknown = unknown_data(s, stripe), erased, spoiled, tested = 0;
	int err = dstb_stripe_error(s, stripe);

	/* The operator can still name the wrong shard. The write would destroy what that needs. */
	if (dstb_stripe_is_undecided(s, stripe) ||
	    (unknown && stripe->agreement == DSTB_SHARDS_DIFFER))
		return dstb_stripe_lack(s, stripe);
	if (!unknown)
		return 0;
	if (err != -EIO || stripe->changed & (unknown | ~stripe->held))
		return err;
	erased = dstb_erased_shards(s->path->wi, stripe->address);
	spoiled = dstb_parity_shards(s->word.geo) & (stripe->held | stripe->valid) & ~erased &
		  ~(can_follow(s, stripe) ? stripe->valid : 0);
	if (!spoiled || !(unknown & ~erased))
		return 0;
	return unknown & ~erased & ~stripe->held || !dstb_stripe_disks_work(s, stripe, &tested) ?
	       -EIO : 0;
}

/* Returns the shards of data that the read has corrected. They go to their place, too. */
static u32 report_wrong(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 shards = 0, i;

	for (i = 0; i < geo->copies; i++)
		shards |= stripe->wrong[i] ? BIT(i) : 0;
	if (shards)
		pr_warn_ratelimited("volume %s: a write has corrected a wrong shard in the stripe of sector %llu\n",
				    s->path->set->client.name,
				    dstb_sector_of(geo, stripe->address));
	return shards & dstb_data_shards(geo);
}

/* New parity agrees with a wrong shard. So the extent has a doubt until the operator ends it. */
static bool commit_hidden(struct dstb_parity *parity, const struct dstb_stripes *s,
			  const struct dstb_stripe *stripe)
{
	pr_warn_ratelimited("volume %s: a write hides a difference in the stripe of sector %llu, and any other block there may be wrong\n",
			    s->path->set->client.name,
			    dstb_sector_of(s->word.geo, stripe->address));
	return parity->ops->commit_hidden(s->path->set, dstb_stripe_extent(s, stripe));
}

/* Fills in all shards of data, and chooses the shards that go to their place. */
static void prepare(struct dstb_stripes *s, struct dstb_stripe *stripe)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 unknown = unknown_data(s, stripe), parity = dstb_parity_shards(geo);

	stripe->changed |= report_wrong(s, stripe);
	if (unknown && can_follow(s, stripe)) {
		parity = dstb_stripe_stand_in(s, stripe);
	} else {
		dstb_stripe_clear(s, stripe, stripe->want ? missing_data(s, stripe) : 0);
		parity = unknown ? 0 : parity;
	}
	stripe->valid = (dstb_data_shards(geo) & ~unknown) | parity;
	stripe->want = stripe->valid & (stripe->changed | parity |
					dstb_erased_shards(s->path->wi, stripe->address));
}

/* Prepares the stripes of a coder for its requests. None is refused. Returns 0 or -EAGAIN. */
int dstb_modify_begin(struct dstb_coder *coder)
{
	struct dstb_stripes *s = &coder->data;

	dstb_for_each_stripe(s) {
		if (stripe->agreement >= DSTB_SHARDS_SUSPECT &&
		    !commit_hidden(coder->parity, s, stripe))
			return -EAGAIN;
		prepare(s, stripe);
	}
	return 0;
}
