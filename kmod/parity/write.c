// SPDX-License-Identifier: GPL-2.0
/*
 * Writes the shards that rows want, to the journal or to their place. Such a write ends when
 * each holder has it durably, or is outdated in a committed record (R1). The other holders then
 * store which stripes it has missed.
 *
 * It waits for the grace time of a holder, but not for one that can't be given up.
 */
#include "parity/rows.h"
#include "regions/erasures.h"

#define RETRY	(HZ / 20L)	/* until a leg that has failed is sent again */

/* Returns why nobody may wait while it keeps requests: -EAGAIN, or -EIO in a dead volume; or 0. */
int dstb_rows_must_yield(const struct dstb_io_path *path)
{
	if (READ_ONCE(path->set->client.dead))
		return -EIO;
	return READ_ONCE(path->quorum) && READ_ONCE(path->entry) == DSTB_ENTRY_OPEN ? 0 : -EAGAIN;
}

static bool lacks(const struct dstb_row *row, const struct dstb_holders *h, u32 i)
{
	return row->want & BIT(h->entry.shards[i]) && !(row->done & BIT(i));
}

static void await(struct dstb_rows *s, const struct dstb_holders *h, u32 i)
{
	s->awaited = h->nodes[i];
	s->seen = h->conds[i];
	if (dstb_cond_is(s->seen, DSTB_COND_FAILS_FAST))
		s->err = -ENOLINK;
	else if (dstb_cond_is(s->seen, DSTB_COND_NEEDED))
		s->err = s->err ?: -EAGAIN;
}

/* After a rescue, a row may need an outdated holder. So the replay stalls until that joins. */
static bool is_needed_outdated(const struct dstb_rows *s, const struct dstb_row *row,
			       const struct dstb_holders *h, u32 i)
{
	u32 in_sync = 0, k;

	if (row->address < dstb_journal_sectors(s->word.geo) ||
	    dstb_node_has_mark(h->nodes[i], DSTB_MARK_ABANDONED))
		return false;
	for (k = 0; k < h->entry.nr; k++)
		in_sync |= dstb_cond_is(h->conds[k], DSTB_COND_IN_SYNC) ? BIT(k) : 0;
	return !dstb_extent_copies(s->word.geo, &h->entry, in_sync);
}

static u32 choose(struct dstb_rows *s, struct dstb_row *row, const struct dstb_holders *h)
{
	u32 holders = 0, i;

	for (i = 0; i < h->entry.nr; i++) {
		if (!lacks(row, h, i))
			continue;
		/* A node whose link has just broken is still ready for a moment. */
		if (dstb_cond_is(h->conds[i], DSTB_COND_READY) && !(row->away & BIT(i)))
			holders |= BIT(i);
		else if (dstb_cond_is_awaited(h->conds[i]) ||
			 dstb_cond_is(h->conds[i], DSTB_MARK_RECORDED))
			await(s, h, i);
		else if (is_needed_outdated(s, row, h, i))
			s->err = s->err ?: -EAGAIN;
	}
	row->away = 0;
	return holders;
}

static u32 look_only(struct dstb_rows *s, struct dstb_row *row,
		     const struct dstb_holders *h)
{
	choose(s, row, h);
	return 0;
}

/* Returns false if the holder has joined meanwhile, and so must get the write. */
static bool mark_missed(struct dstb_rows *s, const struct dstb_row *row,
			const struct dstb_holders *h, u32 i)
{
	guard(spinlock_irq)(&s->path->set->lock);
	if (dstb_node_is_awaited(h->nodes[i]) ||
	    dstb_node_has_mark(h->nodes[i], DSTB_MARK_RECORDED))
		return false;
	dstb_stripes_mark(s->path->wi, row->address, DST_DISK_ROW, h->entry.shards[i]);
	s->stripes_version =
		max(s->stripes_version, dstb_stripes_version(s->path->wi, row->address));
	return true;
}

/* This comes last, because a holder that has missed nothing may return in sync until then. */
static u32 skip_outdated(struct dstb_rows *s, struct dstb_row *row,
			 const struct dstb_holders *h)
{
	u32 i;

	for (i = 0; i < h->entry.nr; i++) {
		if (!lacks(row, h, i))
			continue;
		if (!dstb_node_skip(h->nodes[i]) || !mark_missed(s, row, h, i))
			await(s, h, i);
	}
	return 0;
}

/* Each holder that an election could count on must have the marks (M2). */
static u32 await_marks(struct dstb_rows *s, struct dstb_row *row,
		       const struct dstb_holders *h)
{
	u32 i;

	for (i = 0; i < h->entry.nr; i++)
		if (READ_ONCE(h->nodes[i]->sync.stripes_version) < s->stripes_version &&
		    (dstb_cond_is_awaited(h->conds[i]) ||
		     dstb_cond_is(h->conds[i], DSTB_MARK_RECORDED)))
			await(s, h, i);
	return 0;
}

static void store_marks_fn(void *wi)
{
	dstb_stripes_store(wi);
}

static void store_marks(struct dstb_rows *s)
{
	blk_status_t status;

	dstb_rows_round(s, REQ_OP_WRITE, await_marks);
	if (!s->awaited || s->err)
		return;
	s->awaited = NULL;
	dstb_meta_call(s->path->set->meta_wq, store_marks_fn, s->path->wi);
	dstb_rows_round(s, REQ_OP_WRITE, await_marks);
	if (!s->awaited || !dstb_cond_is(s->seen, DSTB_COND_READY))
		return;
	status = READ_ONCE(s->awaited->sync.stripes_status);
	if (status && status != BLK_STS_TRANSPORT && status != BLK_STS_RESOURCE)
		s->err = status == BLK_STS_NOSPC ? -ENOSPC : -EIO;
}

static void begin(struct dstb_rows *s)
{
	s->err = 0;
	s->stripes_version = 0;
	dstb_for_each_row(s) {
		row->done = 0;
		row->suspect = 0;
		row->away = 0;
	}
}

/* Returns the error with which dstb_rows_write() would end at once, or 0. Does no I/O. */
int dstb_rows_may_write(struct dstb_rows *s)
{
	begin(s);
	dstb_rows_round(s, REQ_OP_WRITE, look_only);
	return s->err;
}

/* Returns true if the awaited node has changed, or after it has set an error. */
static bool may_go_on(struct dstb_rows *s)
{
	if (dstb_node_cond(s->awaited).word != s->seen.word)
		return true;
	s->err = s->err ?: dstb_rows_must_yield(s->path);
	return s->err;
}

static int write_all(struct dstb_rows *s)
{
	while (!s->err) {
		s->awaited = NULL;
		if (dstb_rows_round(s, REQ_OP_WRITE, choose))
			continue;
		if (!s->awaited && !s->err)
			dstb_rows_round(s, REQ_OP_WRITE, skip_outdated);
		if (!s->awaited && s->stripes_version)
			store_marks(s);
		if (!s->awaited)
			break;
		/* A ready node may not change: it has rejoined already, or has lacked memory. */
		dstb_wait_var(s->path->set, may_go_on(s), TASK_IDLE,
			      dstb_cond_is(s->seen, DSTB_COND_READY) ? RETRY :
								       MAX_SCHEDULE_TIMEOUT);
	}
	return s->err;
}

/**
 * dstb_rows_write() - write the shards that rows want
 * @s:		the rows. The caller counts as a write in their regions
 *
 * Return: 0; -EIO or -ENOSPC from a disk that can't be given up; -EAGAIN if such a holder is away,
 * or -ENOLINK if no request may wait for it; or the error of dstb_rows_must_yield(). Any of the
 * holders may have the new shards then.
 */
int dstb_rows_write(struct dstb_rows *s)
{
	struct dstb_extent_locks *locks = &s->path->wi->locks;
	int err;

	begin(s);
	dstb_for_each_row(s)
		dstb_row_sum(s, row, row->want);
	smp_mb(); /* set the bits, then read the conditions: pairs with begin_resync() */
	err = write_all(s);
	smp_mb(); /* end the legs, then look: pairs with dstb_extent_begin_copy() */
	dstb_for_each_row(s)
		if (row->want &&
		    dstb_extent_lock_state(locks, dstb_row_extent(s, row)) & DSTB_LOCK_COPYING)
			dstb_extent_mark_stale(locks, row->address, DST_DISK_ROW);
	return err;
}
