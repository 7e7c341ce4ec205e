// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the journal for the replay. A bad sector there costs at most the parity of the stripes in
 * one transaction. All functions run in the work of the journal, and sleep.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "parity/parity.h"
#include "regions/erasures.h"

#define SHORT		8		/* the scan reads ahead after so few stripes */
#define PATIENCE	(60 * HZ)	/* until a transaction that can't be read is given up */

/* Makes a read rebuild some @shards, as if their holders had failed. */
static void distrust(struct dstb_stripes *log, u32 shards)
{
	struct dstb_extent entry;
	u32 i;

	dstb_for_each_stripe(log) {
		/* It may lie beyond the end of the map. */
		if (!stripe->want)
			continue;
		dstb_map_get(&log->path->set->map, dstb_stripe_extent(log, stripe), &entry);
		for (i = 0; i < entry.nr; i++)
			stripe->bad |= shards & BIT(entry.shards[i]) ? BIT(i) : 0;
	}
}

/* The stripes get their own results. Those that are unwritten have no valid shard, and no error. */
static int read_visited(struct dstb_coder *coder, struct dstb_stripes *s, u32 distrusted)
{
	int err = dstb_visit_begin(&coder->visit, s);

	if (!err) {
		distrust(s, distrusted);
		dstb_stripes_read(s);
	}
	dstb_visit_end(&coder->visit, s);
	return err;
}

static int read_log(struct dstb_coder *coder, u64 position, u32 nr, u32 distrusted)
{
	dstb_journal_locate(coder, position, nr, dstb_data_shards(coder->log.word.geo));
	return read_visited(coder, &coder->log, distrusted);
}

static int error_at(const struct dstb_coder *coder, u32 i)
{
	int err = dstb_stripe_error(&coder->log, &coder->log.all[i]);

	return err == -EIO ? -ENODATA : err;
}

/* Returns the header in the first stripe; NULL at the end of the journal; or an ERR_PTR. */
static const struct dst_disk_transaction *first_header(struct dstb_coder *coder, u64 position)
{
	/* If one holder in sync lacks a header, nothing of its transaction is in its place. */
	if (!coder->log.all->valid)
		return error_at(coder, 0) ? ERR_PTR(error_at(coder, 0)) : NULL;
	return dstb_transaction_header(coder, 0, coder->parity->journal.tail.id, position);
}

static const struct dst_disk_transaction *read_header(struct dstb_coder *coder, u64 position)
{
	int err = read_log(coder, position, 1, 0);

	return err ? ERR_PTR(err) : first_header(coder, position);
}

/* Reads ahead. That may reach sectors that no replay needs, so it never insists. */
static void peek(struct dstb_coder *coder, u64 position, u32 nr)
{
	dstb_journal_locate(coder, position, nr, dstb_data_shards(coder->log.word.geo));
	if (!dstb_visit_begin(&coder->visit, &coder->log))
		dstb_stripes_peek(&coder->log);
	dstb_visit_end(&coder->visit, &coder->log);
}

/**
 * dstb_scan_headers() - follow the headers of the journal
 * @coder:	any coder
 * @start:	the tail. Advances over the transactions that later ones call finished
 * @last:	gets the position after the last transaction
 *
 * Return: 0; -ENODATA if no shard of a header can be read; -EAGAIN or -ENOLINK.
 */
int dstb_scan_headers(struct dstb_coder *coder, u64 *start, u64 *last)
{
	const struct dstb_journal *journal = &coder->parity->journal;
	u32 room = dstb_stripes_room(coder->log.word.geo), nr = SHORT + 1;
	const struct dst_disk_transaction *header;
	bool ahead = !journal->err;
	u64 first = *start, end = first;

	for (*last = *start;; *last += nr + 1) {
		if (ahead && *last >= end && nr <= SHORT) {
			first = *last;
			end = first + room;
			peek(coder, first, room);
		}
		header = NULL;
		if (*last < end)
			header = dstb_transaction_header(coder, *last - first, journal->tail.id,
							 *last);
		if (!header) {
			ahead &= *last >= end;
			end = *last;
			header = read_header(coder, *last);
		}
		if (IS_ERR_OR_NULL(header))
			return PTR_ERR_OR_ZERO(header);
		*start = max(*start, le64_to_cpu(header->finished));
		nr = le64_to_cpu(header->nr);
	}
}

/* Takes the stripes that the journal can't give from their place. They may be there already. */
static int read_from_place(struct dstb_coder *coder, const struct dst_disk_transaction *header)
{
	struct dstb_stripes *data = &coder->data;
	int err;

	dstb_transaction_list(coder, header);
	dstb_for_each_stripe(data) {
		stripe->want = error_at(coder, 1 + (stripe - data->all)) ?
			       dstb_data_shards(data->word.geo) : 0;
		stripe->valid = 0;
	}
	err = read_visited(coder, data, 0);
	dstb_for_each_stripe(data)
		if (dstb_stripe_error(data, stripe) != -EIO)
			err = err ?: dstb_stripe_error(data, stripe);
	if (err)
		return err;
	return dstb_transaction_unpack(coder, header) ? 1 : -ENODATA;
}

/* Reads @nr stripes as one transaction. Returns as dstb_scan_load(). */
static int try_load(struct dstb_coder *coder, u64 position, u32 nr, u32 distrusted)
{
	int err = read_log(coder, position, nr, distrusted);
	const struct dst_disk_transaction *header;
	u32 i;

	header = err ? ERR_PTR(err) : first_header(coder, position);
	if (IS_ERR_OR_NULL(header) || le64_to_cpu(header->nr) + 1 != nr)
		return PTR_ERR_OR_ZERO(header);
	for (i = 1; i < nr && (!err || err == -ENODATA); i++)
		err = error_at(coder, i) ?: err;
	if (err == -ENODATA && !distrusted)
		return read_from_place(coder, header);
	return err ?: dstb_transaction_unpack(coder, header);
}

/* A disk may fail for a moment, or as a whole. Only what a rescue has given up never returns. */
static bool stays_unreadable(struct dstb_coder *coder)
{
	struct dstb_journal *journal = &coder->parity->journal;

	if (READ_ONCE(coder->parity->path->set->shortage.few_shards) &&
	    hweight16(coder->log.all->held) < coder->log.word.geo->data)
		return true;
	journal->unreadable = journal->unreadable ?: jiffies | 1;
	return time_after(jiffies, journal->unreadable + PATIENCE) &&
	       dstb_stripes_disks_work(&coder->log);
}

/*
 * Each stripe of the transaction may be torn. Its data is right all the same, old or new. So only
 * its parity is erased, and is computed again if all data can be read.
 */
static int give_up(struct dstb_coder *coder, const struct dst_disk_transaction *header)
{
	struct dstb_write_intent *wi = coder->parity->path->wi;
	struct dstb_stripes *data = &coder->data;
	int err;

	dstb_transaction_list(coder, header);
	pr_warn("volume %s: a transaction of its journal can't be read. Its %u stripes lose their parity\n",
		wi->set->client.name, data->nr);
	err = dstb_visit_begin(&coder->visit, data);
	dstb_for_each_stripe(data) {
		if (!err && stripe->want &&
		    !dstb_erasures_void(wi, stripe->address, dstb_parity_shards(data->word.geo)))
			err = -ENODATA;
		stripe->want = 0;
		stripe->valid = 0;
	}
	if (!err && !coder->parity->ops->commit_lost(wi->set))
		err = -EAGAIN;
	dstb_visit_end(&coder->visit, data);
	return err ?: 1;
}

/**
 * dstb_scan_load() - read a transaction
 * @coder:	gets it. Without coder->stored it was given up, and its stripes want nothing
 * @position:	of its header
 *
 * Return: 1; 0 if it is torn, or there is none; -ENODATA, -EAGAIN or -ENOLINK.
 */
int dstb_scan_load(struct dstb_coder *coder, u64 position)
{
	const struct dst_disk_transaction *header = read_header(coder, position);
	u32 nr, shard;
	int found;

	if (IS_ERR_OR_NULL(header))
		return PTR_ERR_OR_ZERO(header);
	nr = le64_to_cpu(header->nr) + 1;
	found = try_load(coder, position, nr, 0);
	coder->stored = found != -ENODATA;
	if (!coder->stored) {
		header = first_header(coder, position);
		return !IS_ERR_OR_NULL(header) && stays_unreadable(coder) ? give_up(coder, header) :
									    found;
	}
	/* A shard that has changed silently looks like a torn transaction. */
	for (shard = 0; !found && shard < coder->log.word.geo->data; shard++)
		found = try_load(coder, position, nr, BIT(shard)) > 0;
	return found;
}
