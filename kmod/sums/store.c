// SPDX-License-Identifier: GPL-2.0
/*
 * The write-back (C9). It takes the changed pages in the order of their addresses, a batch at a
 * time. Requests may wait for it, so it needs no memory, and waits only for disks.
 */
#include <linux/list_sort.h>
#include <linux/vmalloc.h>

#include "lib/wait.h"
#include "sums/tables.h"

#define BATCH	64
#define WAYS	4	/* places that are written at a time: those of two holders */

/**
 * struct dstb_sums_batch - the pages that are being stored
 * @bufs:	each of them, as it goes to the disks
 * @nr:		their number
 * @tables:	their holders
 * @taken:	the sectors that had changed
 * @mios:	their I/O for some places. Neighbours on a disk share the first one's
 * @leader:	for each page, the element of @mios that has it
 */
struct dstb_sums_batch {
	struct dst_disk_sums bufs[BATCH][DST_DISK_SUMS_PAGE];
	u32 nr;
	struct dstb_tables tables[BATCH];
	u8 taken[BATCH];
	struct dstb_meta_io mios[WAYS * BATCH];
	u8 leader[WAYS][BATCH];
};

/* Returns memory for vfree(), or NULL. */
struct dstb_sums_batch *dstb_sums_batch_alloc(void)
{
	return vzalloc(sizeof(struct dstb_sums_batch));
}

/* Takes the sums of a page as they are now, and returns the sectors that had changed. */
static u8 take_page(struct dstb_sums_page *page, u32 *to, struct dstb_stamp stamp)
{
	u8 changed;
	u32 i;

	guard(spinlock_irq)(&page->lock);
	for (i = 0; to && i < DSTB_PAGE_SUMS; i++)
		to[i] = page->all[i] & DSTB_SUM_BUSY ? DSTB_SUM_UNKNOWN : page->all[i];
	for (i = 0; to && i < DST_DISK_SUMS_PAGE; i++)
		page->stamps[i] = stamp;
	changed = page->changed;
	page->changed = 0;
	return changed;
}

static void encode(struct dstb_sums_batch *batch, u32 i, struct dstb_stamp stamp)
{
	const struct dstb_tables *tables = &batch->tables[i];
	bool writes = tables->nr && !tables->err;
	struct dstb_sums_owner owner;
	u32 sector;

	batch->taken[i] = take_page(tables->page, writes ? (u32 *)batch->bufs[i] : NULL, stamp);
	for (sector = 0; writes && sector < DST_DISK_SUMS_PAGE; sector++) {
		owner = dstb_page_owner(tables->page, sector);
		dstb_sums_encode(&batch->bufs[i][sector], &owner, stamp);
	}
}

static bool is_urgent(const struct dstb_bulk *bulk)
{
	return true;
}

/* A full backlog may slow bulk I/O down. Other I/O would cost the node its link. */
static const struct dstb_bulk into_backlog = { .is_urgent = is_urgent };

static bool extends(struct dstb_meta_io *mio, const struct dstb_meta_io *next)
{
	if (!next->node || next->node != mio->node ||
	    next->sector != mio->sector + mio->nr_sectors ||
	    mio->nr_sectors + next->nr_sectors > READ_ONCE(mio->node->set->max_sectors))
		return false;
	mio->nr_sectors += next->nr_sectors;
	return true;
}

/* A region keeps its bit until a write-behind node has its sums for good. */
static bool note_unsettled(const struct dstb_sums_page *page, const struct dstb_table *table,
			   unsigned long sectors)
{
	u64 first = dstb_table_data_sector(page, table);
	u32 i;

	for_each_set_bit(i, &sectors, DST_DISK_SUMS_PAGE)
		if (!dstb_unsettled_add(table->node, first + i * DSTB_SECTOR_SPAN, 1))
			return false;
	return true;
}

static void fail_moves(const struct dstb_sums_page *page)
{
	struct dstb_node_set *set = page->sums->set;
	struct dstb_sums_move *move;

	guard(spinlock_irq)(&set->lock);
	list_for_each_entry(move, &page->sums->moves, list)
		move->failed |= move->extent == page->address >> set->map.geo.shift;
}

/* A holder that is given up gets the page with its resync, or returns with stale regions. */
static void note_result(struct dstb_sums_batch *batch, u32 i, u32 place)
{
	struct dstb_tables *tables = &batch->tables[i];
	const struct dstb_table *table = &tables->all[place / 2];
	const struct dstb_meta_io *mio = &batch->mios[batch->leader[place % WAYS][i]];

	/* The size of a disk is not known before its first link. */
	if (place < DSTB_PLACES(tables) && !dstb_node_is_ready(table->node))
		tables->err = tables->err ?: -EAGAIN;
	if (!mio->node ||
	    (!mio->status && (!mio->bulk || note_unsettled(tables->page, table, batch->taken[i]))))
		return;
	tables->err = blk_status_to_errno(mio->status) ?: -ENOMEM;
	if (table->is_new)
		fail_moves(tables->page);
	else if (mio->status)
		dstb_node_data_error(table->node, DSTB_NO_EXTENT, mio->status, "writing checksums");
}

static void prepare_place(struct dstb_sums_batch *batch, u32 place)
{
	struct dstb_meta_io *mio = batch->mios + place % WAYS * batch->nr;
	u8 *leader = batch->leader[place % WAYS];
	u32 i;

	for (i = 0; i < batch->nr; i++, mio++) {
		*mio = dstb_tables_io(&batch->tables[i], place, REQ_OP_WRITE, batch->bufs[i]);
		/* With parity all data has FUA, so no flush would follow while a region is busy. */
		mio->fua = dstb_has_parity(&batch->tables[i].page->sums->set->map.geo);
		if (!batch->tables[i].writes)
			mio->node = NULL;
		leader[i] = mio - batch->mios;
		if (i && extends(&batch->mios[leader[i - 1]], mio)) {
			leader[i] = leader[i - 1];
			mio->node = NULL;
		} else if (mio->node && dstb_node_is_write_behind(mio->node)) {
			mio->bulk = &into_backlog;
		}
	}
}

static void write_places(struct dstb_node_set *set, struct dstb_sums_batch *batch, u32 first,
			 u32 end)
{
	u32 place, i;

	for (place = first; place < end; place++)
		prepare_place(batch, place);
	dstb_meta_io_run(set, batch->mios, (end - first) * batch->nr);
	for (place = first; place < end; place++)
		for (i = 0; i < batch->nr; i++)
			note_result(batch, i, place);
}

/* Returns true if each holder that gets writes has the page. */
static bool give_back(struct dstb_sums *sums, const struct dstb_tables *tables, u8 taken)
{
	bool drops = READ_ONCE(sums->set->client.dead) || atomic_read(&sums->starved);
	struct dstb_sums_page *page = tables->page;

	if (tables->err && drops)
		sums->ops->dropped(sums->set, page->address, dstb_page_sectors(sums));
	dstb_page_stored(page, tables->err && !drops ? taken : 0);
	return !tables->err;
}

static bool store_batch(struct dstb_sums *sums, struct list_head *pages)
{
	struct dstb_stamp stamp = { sums->state.era, ++sums->count };
	struct dstb_sums_batch *batch = sums->batch;
	struct dstb_sums_page *page;
	struct dstb_tables *tables;
	u32 places = 0, i;
	bool ok = true;

	for (batch->nr = 0; batch->nr < BATCH && !list_empty(pages); batch->nr++) {
		page = list_first_entry(pages, struct dstb_sums_page, list);
		list_del(&page->list);
		tables = &batch->tables[batch->nr];
		dstb_tables_find(tables, page, true);
		tables->reads = tables->nr && !dstb_page_is_complete(page);
	}
	dstb_tables_read(batch->tables, batch->nr, batch->mios, batch->bufs);
	for (i = 0, tables = batch->tables; i < batch->nr; i++, tables++) {
		if (tables->err)
			fail_moves(tables->page);
		encode(batch, i, stamp);
		tables->writes = !tables->err;
		places = max(places, DSTB_PLACES(tables));
	}
	for (i = 0; i < places; i += WAYS)
		write_places(sums->set, batch, i, min(i + WAYS, places));
	for (i = 0; i < batch->nr; i++)
		ok &= give_back(sums, &batch->tables[i], batch->taken[i]);
	dstb_wake_var(&sums->starved);
	return ok;
}

static int compare_pages(void *unused, const struct list_head *first,
			 const struct list_head *second)
{
	const struct dstb_sums_page *a = list_entry(first, struct dstb_sums_page, list);
	const struct dstb_sums_page *b = list_entry(second, struct dstb_sums_page, list);

	return a->shard != b->shard ? a->shard > b->shard : a->address > b->address;
}

static void begin_round(struct dstb_sums *sums)
{
	dstb_cache_take_changed(sums, &sums->round);
	list_sort(NULL, &sums->round, compare_pages);
}

/* Stores @pages, or at most so many @batches of them. */
static bool store_pages(struct dstb_sums *sums, struct list_head *pages, u32 batches)
{
	bool ok = true;

	lockdep_assert_held(&sums->store_lock);
	if (list_empty(pages))
		return true;
	for (; batches && !list_empty(pages); batches--)
		ok &= store_batch(sums, pages);
	sums->round_failed |= !ok;
	sums->turns = 2;
	dstb_meta_later(&sums->work, DSTB_WRITE_BACK);
	if (list_empty(pages))
		sums->ops->stored(sums->set);
	return ok;
}

/**
 * dstb_sums_store() - write all sums that have changed so far. The caller flushes the nodes
 * @sums:	of a volume whose map and table of nodes are not replaced meanwhile
 *
 * Context: process; sleeps, but not for a node that is away.
 * Return: true if each holder that gets writes has them.
 */
bool dstb_sums_store(struct dstb_sums *sums)
{
	guard(mutex)(&sums->store_lock);
	begin_round(sums);
	return store_pages(sums, &sums->round, U32_MAX);
}

/* Like dstb_sums_store(), for some extents. It waits for one batch of the write-back at most. */
bool dstb_sums_store_extents(struct dstb_sums *sums, u32 first, u32 nr)
{
	LIST_HEAD(pages);

	guard(mutex)(&sums->store_lock);
	while (nr--)
		dstb_cache_take_extent(sums, first++, &pages);
	return store_pages(sums, &pages, U32_MAX);
}

/* Likewise, for the extents of all moves. Only the caller begins and ends these. */
void dstb_sums_store_moves(struct dstb_sums *sums)
{
	const struct dstb_sums_move *move;
	LIST_HEAD(pages);

	guard(mutex)(&sums->store_lock);
	list_for_each_entry(move, &sums->moves, list)
		dstb_cache_take_extent(sums, move->extent, &pages);
	store_pages(sums, &pages, U32_MAX);
}

/* Returns true if all that had changed is stored. A freeze does not wait for the whole round. */
static bool run_round(struct dstb_sums *sums)
{
	scoped_guard(mutex, &sums->store_lock) {
		sums->ops->review(sums->set);
		sums->round_failed = false;
		begin_round(sums);
	}
	while (!percpu_ref_is_dying(sums->requests) || atomic_read(&sums->starved)) {
		guard(mutex)(&sums->store_lock);
		if (list_empty(&sums->round))
			return !sums->round_failed;
		store_pages(sums, &sums->round, 1);
	}
	return false;
}

/* Returns true if a region has been stale since the last review. If not, a rescue is over. */
static bool is_any_stale(struct dstb_sums *sums)
{
	struct dstb_node_set *set = sums->set;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		if (set->nodes[i]->sums.is_stale)
			return true;
	if (sums->state.rescued)
		dstb_nodes_kick_commit(set);
	sums->state.rescued = false;
	return false;
}

/*
 * The exports forget the writes from before the last call. A write changes its page before it is
 * sent, so the write-back since that call has covered these (C18).
 */
static bool let_exports_forget(struct dstb_sums *sums)
{
	struct dstb_node_set *set = sums->set;
	bool ok = true;
	u32 i;

	if (is_any_stale(sums))
		return false;
	/* Look again afterwards: the node may just have returned with stale regions. */
	for (i = 0; i < set->nr_data; i++)
		if (dstb_node_serves_all(set->nodes[i]))
			ok &= !is_any_stale(sums) && dstb_node_forget_recent(set->nodes[i]);
	return ok;
}

/* The work of the write-back. It counts as a request, so that the map and the nodes stay. */
void dstb_sums_work_fn(void *arg)
{
	struct dstb_sums *sums = arg;
	bool more = true;

	if (percpu_ref_tryget(sums->requests)) {
		bool ok = run_round(sums);

		scoped_guard(mutex, &sums->store_lock) {
			if (ok && sums->on && sums->turns)
				sums->turns -= let_exports_forget(sums);
			more = READ_ONCE(sums->nr_changed) || (sums->on && sums->turns);
		}
		percpu_ref_put(sums->requests);
	}
	if (more && !READ_ONCE(sums->set->client.dead))
		dstb_meta_later(&sums->work, DSTB_WRITE_BACK);
}
