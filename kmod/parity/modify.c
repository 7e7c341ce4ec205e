// SPDX-License-Identifier: GPL-2.0
/*
 * What a write does to the rest of its row, if shards are wrong or can't be read. As far as it can,
 * the write leaves these shards recoverable. All functions run in a parity worker, after its read.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "parity/parity.h"
#include "regions/erasures.h"

static u32 missing_data(const struct dstb_rows *s, const struct dstb_row *row)
{
	return dstb_data_shards(s->word.geo) & ~row->valid;
}

/* Returns the shards of data that nobody knows after the write. */
static u32 unknown_data(const struct dstb_rows *s, const struct dstb_row *row)
{
	return row->want ? missing_data(s, row) & ~row->covered : 0;
}

/* Without all data, parity can only follow changes whose old data is known. */
static bool can_follow(const struct dstb_rows *s, const struct dstb_row *row)
{
	return !(row->changed & missing_data(s, row));
}

/**
 * dstb_modify_refusal() - decide whether the writes to a row may go on
 * @s:		the rows
 * @row:	one of them
 *
 * Parity that can't follow the write is erased. Unknown data can never be rebuilt after that. Bad
 * sectors probably stay bad, but a missing shard is rebuilt as soon as the others can be read.
 *
 * Return: 0, or the error of dstb_row_error().
 */
int dstb_modify_refusal(struct dstb_rows *s, const struct dstb_row *row)
{
	u32 unknown = unknown_data(s, row), erased, spoiled, tested = 0;
	int err = dstb_row_error(s, row);

	/* The operator can still name the wrong shard. The write would destroy what that needs. */
	if (dstb_row_is_undecided(s, row) ||
	    (unknown && row->agreement == DSTB_SHARDS_DIFFER))
		return dstb_row_failure(s, row);
	if (!unknown)
		return 0;
	if (err != -EIO || row->changed & (unknown | ~row->held))
		return err;
	erased = dstb_erased_shards(s->path->wi, row->address);
	spoiled = dstb_parity_shards(s->word.geo) & (row->held | row->valid) & ~erased &
		  ~(can_follow(s, row) ? row->valid : 0);
	if (!spoiled || !(unknown & ~erased))
		return 0;
	return unknown & ~erased & ~row->held || !dstb_row_disks_work(s, row, &tested) ?
	       -EIO : 0;
}

/* Returns the shards of data that the read has corrected. They go to their place, too. */
static u32 report_wrong(const struct dstb_rows *s, const struct dstb_row *row)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 shards = 0, i;

	for (i = 0; i < geo->copies; i++)
		shards |= row->wrong[i] ? BIT(i) : 0;
	if (shards)
		pr_warn_ratelimited("volume %s: a write has corrected a wrong shard in the row of sector %llu\n",
				    s->path->set->client.name,
				    dstb_sector_of(geo, row->address));
	return shards & dstb_data_shards(geo);
}

/* New parity agrees with a wrong shard. So the extent stays suspect until it is accepted. */
static bool commit_hidden(struct dstb_parity *parity, const struct dstb_rows *s,
			  const struct dstb_row *row)
{
	pr_warn_ratelimited("volume %s: a write hides a difference in the row of sector %llu, and any other block there may be wrong\n",
			    s->path->set->client.name,
			    dstb_sector_of(s->word.geo, row->address));
	return parity->ops->commit_hidden(s->path->set, dstb_row_extent(s, row));
}

/* Fills in all shards of data, and chooses the shards that go to their place. */
static void prepare(struct dstb_rows *s, struct dstb_row *row)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 unknown = unknown_data(s, row), parity = dstb_parity_shards(geo);

	row->changed |= report_wrong(s, row);
	if (unknown && can_follow(s, row)) {
		parity = dstb_row_invent_data(s, row);
	} else {
		dstb_row_clear(s, row, row->want ? missing_data(s, row) : 0);
		parity = unknown ? 0 : parity;
	}
	row->valid = (dstb_data_shards(geo) & ~unknown) | parity;
	row->want = row->valid & (row->changed | parity |
				  dstb_erased_shards(s->path->wi, row->address));
}

/* Prepares the rows of a parity worker for its requests. None is refused. Returns 0 or -EAGAIN. */
int dstb_modify_begin(struct dstb_parity_worker *worker)
{
	struct dstb_rows *s = &worker->data;

	dstb_for_each_row(s) {
		if (row->agreement >= DSTB_SHARDS_SUSPECT &&
		    !commit_hidden(worker->parity, s, row))
			return -EAGAIN;
		prepare(s, row);
	}
	return 0;
}
