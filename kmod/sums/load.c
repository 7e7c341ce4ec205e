// SPDX-License-Identifier: GPL-2.0
/*
 * Reads pages from the tables: from one holder beside a read (C13), or from all to confirm (C3).
 */
#include <linux/slab.h>

#include "endpoint/timing.h"
#include "lib/wait.h"
#include "sums/load.h"
#include "sums/tables.h"

#define GFP_OPTIONAL	(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN)

/* The read of a page from one holder, for which no task waits. */
struct load {
	struct dstb_meta_io mio;
	struct dstb_sums_page *page;
	u32 gen;
	u8 sectors;
	bool confirms;	/* no other holder has the page */
};

static u8 all_sectors(const struct dstb_sums_page *page)
{
	return dstb_page_mask(page, page->address, dstb_page_sectors(page->sums));
}

/* Takes a sector from a table, if it is the latest so far. Without a stamp, it has no sums. */
static void merge_sector(struct dstb_sums_page *page, u32 sector, const u32 *theirs,
			 struct dstb_stamp stamp)
{
	struct dstb_stamp *ours = &page->stamps[sector];
	u32 i = sector * DST_DISK_SUMS, end = i + DST_DISK_SUMS;

	guard(spinlock_irqsave)(&page->lock);
	if (page->loaded & BIT(sector) && memcmp(ours, &stamp, sizeof(stamp)))
		dstb_page_note_change(page, BIT(sector));
	if (!page->confirmed && dstb_stamp_before(*ours, stamp)) {
		for (*ours = stamp; i < end; i++, theirs++)
			if (!test_bit(i, page->own))
				WRITE_ONCE(page->all[i], *theirs);
	}
	/* After the sums: pairs with dstb_page_is_loaded(). */
	smp_store_release(&page->loaded, page->loaded | BIT(sector));
}

/* Takes the result of a read. Returns false if the node was lost meanwhile. Any context. */
static bool merge(struct dstb_sums_page *page, const struct dstb_meta_io *mio, u32 gen,
		  unsigned long sectors)
{
	struct dstb_sums_owner owner;
	struct dstb_stamp stamp;
	void *theirs;
	u32 i;

	if (dstb_status_is_neutral(mio->status) || dstb_node_gen(mio->node) != gen)
		return false;
	for_each_set_bit(i, &sectors, DST_DISK_SUMS_PAGE) {
		owner = dstb_page_owner(page, i);
		theirs = mio->buf + (i << SECTOR_SHIFT);
		stamp = dstb_sums_decode(theirs, &owner);
		if (mio->status || dstb_stamp_before(stamp, page->sums->state.floor))
			stamp = (struct dstb_stamp) {};
		merge_sector(page, i, theirs, stamp);
	}
	return true;
}

static void set_confirmed(struct dstb_sums_page *page)
{
	guard(spinlock_irqsave)(&page->lock);
	/* After the sums: pairs with dstb_page_is_loaded() and dstb_page_is_confirmed(). */
	smp_store_release(&page->loaded, all_sectors(page));
	smp_store_release(&page->confirmed, true); /* likewise */
}

/* Confirms a page without I/O, if all its written blocks have got their sums from this primary. */
bool dstb_page_is_complete(struct dstb_sums_page *page)
{
	const struct dstb_map *map = &page->sums->set->map;
	u32 step = DSTB_GRANULE / DST_DISK_SUM_BLOCK, i;
	u64 address = page->address, end = address + dstb_page_sectors(page->sums);

	scoped_guard(spinlock_irq, &page->sums->set->lock) {
		guard(spinlock)(&page->lock);
		for (i = 0; address < end && !page->confirmed; address += DSTB_GRANULE, i += step)
			if (dstb_map_has_data(map, address) &&
			    find_next_zero_bit(page->own, i + step, i) < i + step)
				return false;
	}
	set_confirmed(page);
	return true;
}

/* ---- from one holder ---- */

static void load_ended(struct dstb_meta_io *mio)
{
	struct load *load = container_of(mio, struct load, mio);
	struct dstb_sums_page *page = load->page;
	struct percpu_ref *requests = page->sums->requests;
	struct dstb_sums_waiter *waiter, *next;
	LIST_HEAD(waiters);

	if (merge(page, mio, load->gen, load->sectors) && load->confirms && !mio->status)
		set_confirmed(page);
	scoped_guard(spinlock_irqsave, &page->lock) {
		WRITE_ONCE(page->loads, page->loads - 1);
		if (page->loader == mio->node)
			page->loader = NULL;
		list_splice_init(&page->waiters, &waiters);
	}
	dstb_wake_var(page);
	dstb_page_put(page);
	kfree(mio->buf);
	kfree(load);
	list_for_each_entry_safe(waiter, next, &waiters, list)
		waiter->resume(waiter);
	percpu_ref_put(requests);
}

/* The caller holds the extent lock. */
static bool has_one_table(const struct dstb_sums_page *page, const struct dstb_node *node)
{
	const struct dstb_map *map = &node->set->map;
	struct dstb_extent entry;
	u32 nr = 0, i;

	dstb_map_get(map, page->address >> map->geo.shift, &entry);
	for (i = 0; i < entry.nr; i++)
		nr += !dstb_has_parity(&map->geo) || entry.shards[i] == page->shard;
	return nr == 1 && !READ_ONCE(node->sums.other_size);
}

/* Returns true if the caller is to read the page from @node. */
static bool begin_load(struct dstb_sums_page *page, const struct dstb_node *node)
{
	guard(spinlock_irqsave)(&page->lock);
	if (page->loader == node || !percpu_ref_tryget(page->sums->requests))
		return false;
	page->loader = node;
	WRITE_ONCE(page->loads, page->loads + 1);
	atomic_inc(&page->pins);
	return true;
}

/* Returns true if the cache has a sum for each block of a range, or knows that there is none. */
bool dstb_page_knows(const struct dstb_sums_page *page, u64 address, u32 nr_sectors)
{
	u64 end = address + nr_sectors;

	if (dstb_page_is_confirmed(page))
		return true;
	for (; address < end; address = round_up(address + 1, DST_DISK_SUM_BLOCK))
		if (!dstb_page_sum(page, address))
			return false;
	return true;
}

/* The slow path of dstb_page_prefetch(). Without memory, the page is confirmed later instead. */
void dstb_page_start_load(struct dstb_sums_page *page, u64 address, u32 nr_sectors,
			  struct dstb_node *node, u64 sector)
{
	struct load *load __free(kfree) = NULL;
	void *buf __free(kfree) = NULL;

	sector = dstb_table_sector(node, node->data_sectors, sector);
	if (!sector || !dstb_node_is_ready(node) || dstb_page_knows(page, address, nr_sectors))
		return;
	load = kmalloc(sizeof(*load), GFP_OPTIONAL);
	buf = kmalloc(DSTB_PAGE_BYTES, GFP_OPTIONAL);
	if (!load || !buf || !begin_load(page, node))
		return;
	load->page = page;
	load->gen = dstb_node_gen(node);
	load->sectors = dstb_table_current_sectors(page, node);
	load->confirms = load->sectors == all_sectors(page) && has_one_table(page, node);
	load->mio = (struct dstb_meta_io) {
		.node = node, .op = REQ_OP_READ, .unmapped = true, .sector = sector,
		.nr_sectors = DST_DISK_SUMS_PAGE, .buf = no_free_ptr(buf), .ended = load_ended,
	};
	dstb_meta_io_start(&no_free_ptr(load)->mio);
}

/* Lets @waiter wait for the next load to end. Returns false if none is under way. Any context. */
bool dstb_page_await_load(struct dstb_sums_page *page, struct dstb_sums_waiter *waiter)
{
	guard(spinlock_irqsave)(&page->lock);
	if (page->loads)
		list_add_tail(&waiter->list, &page->waiters);
	return page->loads;
}

/* ---- from all holders ---- */

static void read_place(struct dstb_tables *all, u32 nr, u32 place, struct dstb_meta_io *mios,
		       void *bufs)
{
	const struct dstb_table *table;
	u32 i;

	for (i = 0; i < nr; i++) {
		mios[i] = dstb_tables_io(&all[i], place, REQ_OP_READ, bufs + i * DSTB_PAGE_BYTES);
		if (mios[i].node && !(all[i].reads && all[i].all[place / 2].current_sectors))
			mios[i].node = NULL;
	}
	dstb_meta_io_run(all->page->sums->set, mios, nr);
	for (i = 0; i < nr; i++) {
		table = &all[i].all[place / 2];
		if (mios[i].node &&
		    !merge(all[i].page, &mios[i], table->gen, table->current_sectors))
			all[i].err = -EAGAIN;
	}
}

static bool are_all_there(const struct dstb_tables *tables)
{
	u8 sectors = 0;
	u32 i;

	for (i = 0; i < tables->nr; i++) {
		if (tables->all[i].current_sectors && !dstb_node_is_ready(tables->all[i].node))
			return false;
		sectors |= tables->all[i].current_sectors;
	}
	return sectors == all_sectors(tables->page);
}

/* Confirms those of @nr pages that ask for it. Each has a place in @mios and in @bufs. Sleeps. */
void dstb_tables_read(struct dstb_tables *all, u32 nr, struct dstb_meta_io *mios, void *bufs)
{
	u32 places = 0, i;

	for (i = 0; i < nr; i++)
		places = max(places, all[i].reads ? DSTB_PLACES(&all[i]) : 0);
	for (i = 0; i < places; i++)
		read_place(all, nr, i, mios, bufs);
	for (i = 0; i < nr; i++) {
		if (all[i].reads && !are_all_there(&all[i]))
			all[i].err = -EAGAIN;
		if (all[i].reads && !all[i].err)
			set_confirmed(all[i].page);
	}
}

/* The table of a write-behind holder lags, and so can't be compared. It gets the page again. */
static void renew_unread(const struct dstb_tables *tables)
{
	struct dstb_sums_page *page = tables->page;
	u32 i;

	guard(spinlock_irq)(&page->lock);
	for (i = 0; i < tables->nr; i++)
		dstb_page_note_change(page, all_sectors(page) & ~tables->all[i].current_sectors);
}

static int read_tables(struct dstb_sums_page *page, bool audits)
{
	void *buf = mempool_alloc(&page->sums->buffers, GFP_NOIO);
	struct dstb_tables tables;
	struct dstb_meta_io mio;

	dstb_tables_find(&tables, page, false);
	dstb_tables_read(&tables, 1, &mio, buf);
	mempool_free(buf, &page->sums->buffers);
	if (audits)
		renew_unread(&tables);
	return tables.err;
}

/* Returns 0; or -EAGAIN if a holder is away. The page has the others' sums then. Sleeps. */
int dstb_page_confirm(struct dstb_sums_page *page)
{
	return dstb_page_is_confirmed(page) ? 0 : read_tables(page, false);
}

/* Gets the sums of a range, as far as the holders in service have them. Sleeps. */
void dstb_page_load(struct dstb_sums_page *page, u64 address, u32 nr_sectors)
{
	dstb_wait_var(page, dstb_page_is_loaded(page, address, nr_sectors) ||
		      dstb_page_knows(page, address, nr_sectors) || !READ_ONCE(page->loads),
		      TASK_IDLE, MAX_SCHEDULE_TIMEOUT);
	/* A disk that has lost data has often lost its table, too. */
	if (!dstb_page_knows(page, address, nr_sectors))
		dstb_page_confirm(page);
}

/* Compares the tables with a page, once in each @scrub. Sleeps. */
void dstb_page_audit(struct dstb_sums_page *page, u32 scrub)
{
	if (xchg(&page->audit, scrub) != scrub || !dstb_page_is_confirmed(page))
		read_tables(page, true);
}
