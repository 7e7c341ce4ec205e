// SPDX-License-Identifier: GPL-2.0
/*
 * The cache of pages, which all volumes share (C12). A page is clean, or waits for the write-back.
 * A clean one that nobody has pinned may be reused or freed, unless it was used lately.
 *
 * The locks nest in this order: that of a page, of the cache, of a bucket.
 */
#include <linux/hash.h>
#include <linux/module.h>
#include <linux/shrinker.h>
#include <linux/slab.h>

#include "sums/sums.h"

#define RESERVE		16	/* pages of each volume */
#define MAX_LOOKS	256	/* for a page to reuse */
#define MIN_HASH_BITS	12	/* a small volume may grow */
#define MAX_HASH_BITS	16
#define GFP_OPTIONAL	(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN)

struct dstb_sums_bucket {
	spinlock_t lock; /* protects pages; irq-safe */
	struct hlist_head pages;
};

static DEFINE_SPINLOCK(lists_lock);
static LIST_HEAD(clean_pages);		/* except the reserved ones; the oldest first */
static atomic_long_t nr_pages;		/* except the reserved ones */
static struct shrinker *shrinker;
static uint checksum_cache_mb;

static unsigned long most_pages(void)
{
	u64 bytes = (u64)READ_ONCE(checksum_cache_mb) << 20 ?:
		    (u64)totalram_pages() << PAGE_SHIFT >> 3;

	return div_u64(bytes, DSTB_PAGE_BYTES + sizeof(struct dstb_sums_page));
}

static struct dstb_sums_bucket *bucket_of(const struct dstb_sums *sums, u64 address, u32 shard)
{
	return &sums->buckets[hash_64(address + shard, sums->hash_bits)];
}

static struct dstb_sums_page *find(const struct dstb_sums_bucket *bucket, u64 address, u32 shard)
{
	struct dstb_sums_page *page;

	hlist_for_each_entry(page, &bucket->pages, hash)
		if (page->address == address && page->shard == shard)
			return page;
	return NULL;
}

/* ---- memory ---- */

static struct dstb_sums_page *page_new(gfp_t gfp)
{
	struct dstb_sums_page *page __free(kfree) = kzalloc(sizeof(*page), gfp);

	if (!page)
		return NULL;
	page->all = kmalloc(DSTB_PAGE_BYTES, gfp);
	return page->all ? no_free_ptr(page) : NULL;
}

static void page_free(struct dstb_sums_page *page)
{
	if (!page->reserved)
		atomic_long_dec(&nr_pages);
	kfree(page->all);
	kfree(page);
}

static struct list_head *clean_list_of(struct dstb_sums_page *page)
{
	return page->reserved ? &page->sums->reserve : &clean_pages;
}

static bool try_unhash(struct dstb_sums_page *page)
{
	if (hlist_unhashed(&page->hash))
		return true;
	guard(spinlock)(&bucket_of(page->sums, page->address, page->shard)->lock);
	if (atomic_read_acquire(&page->pins) || page->used) {
		page->used = false;
		return false;
	}
	hlist_del_init(&page->hash);
	return true;
}

/* Takes a page that nobody needs out of a list of clean ones. Returns NULL if it finds none. */
static struct dstb_sums_page *evict(struct list_head *pages)
{
	struct dstb_sums_page *page;
	u32 i;

	guard(spinlock_irqsave)(&lists_lock);
	for (i = 0; i < MAX_LOOKS && !list_empty(pages); i++) {
		page = list_first_entry(pages, struct dstb_sums_page, list);
		if (try_unhash(page)) {
			list_del(&page->list);
			return page;
		}
		list_move_tail(&page->list, pages);
	}
	return NULL;
}

static struct dstb_sums_page *take_page(struct dstb_sums *sums)
{
	struct dstb_sums_page *page = NULL;

	if (atomic_long_read(&nr_pages) < most_pages())
		page = page_new(GFP_OPTIONAL);
	if (page)
		atomic_long_inc(&nr_pages);
	return page ?: evict(&clean_pages) ?: evict(&sums->reserve);
}

static unsigned long free_pages_of_cache(unsigned long nr)
{
	struct dstb_sums_page *page;
	unsigned long freed = 0;

	for (; nr && !list_empty_careful(&clean_pages); nr--) {
		page = evict(&clean_pages);
		if (!page)
			continue;
		page_free(page);
		freed++;
		cond_resched();
	}
	return freed;
}

static unsigned long count_objects(struct shrinker *unused, struct shrink_control *control)
{
	return atomic_long_read(&nr_pages) ?: SHRINK_EMPTY;
}

static unsigned long scan_objects(struct shrinker *unused, struct shrink_control *control)
{
	return free_pages_of_cache(control->nr_to_scan) ?: SHRINK_STOP;
}

static int set_limit(const char *text, const struct kernel_param *param)
{
	int err = param_set_uint(text, param);
	long excess;

	do {
		excess = atomic_long_read(&nr_pages) - most_pages();
	} while (excess > 0 && free_pages_of_cache(excess));
	return err;
}

module_param_call(checksum_cache_mb, set_limit, param_get_uint, &checksum_cache_mb, 0644);
MODULE_PARM_DESC(checksum_cache_mb, "MiB for the checksums of all volumes; 0: 1/8 of the memory");

/* ---- pages ---- */

/* Pins the page with this address. If the cache has none, @fresh becomes that. */
static __always_inline struct dstb_sums_page *pin(struct dstb_sums *sums, u64 address, u32 shard,
						  struct dstb_sums_page *fresh)
{
	struct dstb_sums_bucket *bucket = bucket_of(sums, address, shard);
	struct dstb_sums_page *page;

	guard(spinlock_irqsave)(&bucket->lock);
	page = find(bucket, address, shard);
	if (page) {
		atomic_inc(&page->pins);
		page->used = true;
	} else if (fresh) {
		atomic_set(&fresh->pins, 1);
		hlist_add_head(&fresh->hash, &bucket->pages);
	}
	return page ?: fresh;
}

static noinline struct dstb_sums_page *add_page(struct dstb_sums *sums, u64 address, u32 shard)
{
	struct dstb_sums_page *fresh = take_page(sums), *page;

	if (!fresh)
		return NULL;
	*fresh = (struct dstb_sums_page) {
		.address = address, .shard = shard, .sums = sums, .reserved = fresh->reserved,
		.all = memset(fresh->all, 0, DSTB_PAGE_BYTES),
	};
	spin_lock_init(&fresh->lock);
	INIT_LIST_HEAD(&fresh->waiters);
	guard(spinlock_irqsave)(&lists_lock);
	page = pin(sums, address, shard, fresh);
	list_add_tail(&fresh->list, clean_list_of(fresh));
	return page;
}

/* Pins the page that has the sum of an address. Returns NULL if none is free now. Any context. */
struct dstb_sums_page *dstb_page_try_get(struct dstb_sums *sums, u64 address, u32 shard)
{
	address = round_down(address, dstb_page_sectors(sums));
	return pin(sums, address, shard, NULL) ?: add_page(sums, address, shard);
}

/*
 * Adds a page to the cache, beyond its limit and from the reserves of the kernel. All others may be
 * pinned by writes that wait for the caller. Any context.
 */
void dstb_cache_overdraw(void)
{
	struct dstb_sums_page *page = page_new(GFP_ATOMIC | __GFP_NOWARN);

	if (!page)
		return;
	atomic_long_inc(&nr_pages);
	guard(spinlock_irqsave)(&lists_lock);
	list_add(&page->list, &clean_pages);
}

/* Lets the write-back store some sectors of a pinned page. Needs page->lock. */
void dstb_page_note_change(struct dstb_sums_page *page, u8 sectors)
{
	struct dstb_sums *sums = page->sums;
	bool was_clean = !page->unstored;

	page->changed |= sectors;
	WRITE_ONCE(page->unstored, page->unstored | sectors);
	if (likely(!was_clean) || !sectors)
		return;
	guard(spinlock)(&lists_lock);
	list_move_tail(&page->list, &sums->changed);
	if (++sums->nr_changed > most_pages() / 2)
		dstb_meta_now(&sums->work);
	else
		dstb_meta_later(&sums->work, DSTB_WRITE_BACK);
}

/* Moves the pages that wait for the next round to @pages. Each needs dstb_page_stored(). */
void dstb_cache_take_changed(struct dstb_sums *sums, struct list_head *pages)
{
	guard(spinlock_irq)(&lists_lock);
	list_splice_init(&sums->changed, pages);
}

/* Likewise, all changed pages of an extent. Needs the store_lock. */
void dstb_cache_take_extent(struct dstb_sums *sums, u32 extent, struct list_head *pages)
{
	const struct dstb_geometry *geo = &sums->set->map.geo;
	u64 first = dstb_extent_sectors(geo, extent), end = first + dstb_extent_sectors(geo, 1), at;
	struct dstb_sums_page *page;
	u32 shard;

	for (shard = 0; shard < dstb_nr_shards(geo); shard++) {
		for (at = first; at < end; at += dstb_page_sectors(sums)) {
			page = pin(sums, at, shard, NULL);
			if (!page)
				continue;
			scoped_guard(spinlock_irq, &page->lock) {
				guard(spinlock)(&lists_lock);
				if (page->unstored)
					list_move_tail(&page->list, pages);
			}
			dstb_page_put(page);
		}
	}
}

/* Takes a page back from the write-back, which has failed to store the @missed sectors. */
void dstb_page_stored(struct dstb_sums_page *page, u8 missed)
{
	struct dstb_sums *sums = page->sums;

	/* As a clean page, it could be freed before it is unlocked. */
	atomic_inc(&page->pins);
	scoped_guard(spinlock_irq, &page->lock) {
		page->changed |= missed;
		WRITE_ONCE(page->unstored, page->changed);
		guard(spinlock)(&lists_lock);
		list_add_tail(&page->list, page->changed ? &sums->changed : clean_list_of(page));
		WRITE_ONCE(sums->nr_changed, sums->nr_changed - !page->changed);
	}
	dstb_page_put(page);
}

static bool is_stored(struct dstb_sums *sums, u64 address, u32 shard, u32 nr_sectors)
{
	u64 first = round_down(address, dstb_page_sectors(sums));
	struct dstb_sums_bucket *bucket = bucket_of(sums, first, shard);
	const struct dstb_sums_page *page;

	guard(spinlock_irqsave)(&bucket->lock);
	page = find(bucket, first, shard);
	return !page || !(READ_ONCE(page->unstored) & dstb_page_mask(page, address, nr_sectors));
}

/* Returns true if no sum of a region, or of a like range, waits for the write-back. Any context. */
bool dstb_sums_are_stored(struct dstb_sums *sums, u64 address, u64 nr_sectors)
{
	const struct dstb_geometry *geo = &sums->set->map.geo;
	u32 step = min_t(u64, nr_sectors, dstb_page_sectors(sums)), shard;
	u64 end = address + nr_sectors;

	for (; READ_ONCE(sums->nr_changed) && address < end; address += step)
		for (shard = 0; shard < dstb_nr_shards(geo); shard++)
			if (!is_stored(sums, address, shard, step))
				return false;
	return true;
}

/* ---- volumes ---- */

/* Forgets all sums of a volume. No page is pinned, and no write-back runs. May sleep. */
void dstb_cache_empty(struct dstb_sums *sums)
{
	struct dstb_sums_page *page;
	struct hlist_node *next;
	u32 i;

	for (i = 0; i < BIT(sums->hash_bits); i++) {
		/* Others change the bucket only with this lock. */
		scoped_guard(spinlock_irq, &lists_lock) {
			hlist_for_each_entry_safe(page, next, &sums->buckets[i].pages, hash) {
				hlist_del_init(&page->hash);
				list_del(&page->list);
				if (page->reserved)
					list_add(&page->list, &sums->reserve);
				else
					page_free(page);
			}
		}
		cond_resched();
	}
	WRITE_ONCE(sums->nr_changed, 0);
}

/* Returns 0 or -ENOMEM. Call dstb_cache_remove_volume() in both cases. May sleep. */
int dstb_cache_add_volume(struct dstb_sums *sums)
{
	const struct dstb_geometry *geo = &sums->set->map.geo;
	u64 pages = (dstb_address_end(geo) >> dstb_sums_page_shift(geo)) * dstb_nr_shards(geo);
	struct dstb_sums_page *page;
	u32 i;

	INIT_LIST_HEAD(&sums->reserve);
	INIT_LIST_HEAD(&sums->changed);
	INIT_LIST_HEAD(&sums->round);
	sums->hash_bits = clamp(fls64(pages), MIN_HASH_BITS, MAX_HASH_BITS);
	sums->buckets = kvcalloc(BIT(sums->hash_bits), sizeof(*sums->buckets), GFP_KERNEL);
	if (!sums->buckets)
		return -ENOMEM;
	for (i = 0; i < BIT(sums->hash_bits); i++)
		spin_lock_init(&sums->buckets[i].lock);
	for (i = 0; i < RESERVE; i++) {
		page = page_new(GFP_KERNEL);
		if (!page)
			return -ENOMEM;
		page->reserved = true;
		list_add(&page->list, &sums->reserve);
	}
	return 0;
}

void dstb_cache_remove_volume(struct dstb_sums *sums)
{
	struct dstb_sums_page *page, *next;

	if (!sums->buckets)
		return;
	dstb_cache_empty(sums);
	list_for_each_entry_safe(page, next, &sums->reserve, list)
		page_free(page);
	kvfree(sums->buckets);
}

/* Returns 0 or -ENOMEM. */
int dstb_cache_init(void)
{
	shrinker = shrinker_alloc(0, "dstblk-checksums");
	if (!shrinker)
		return -ENOMEM;
	shrinker->count_objects = count_objects;
	shrinker->scan_objects = scan_objects;
	shrinker_register(shrinker);
	return 0;
}

/* Also for a cache that was never set up. No volume is left. */
void dstb_cache_exit(void)
{
	shrinker_free(shrinker);
	free_pages_of_cache(ULONG_MAX);
}
