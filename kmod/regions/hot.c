// SPDX-License-Identifier: GPL-2.0
/*
 * A write to a region without a bit waits for a durable write. So under load, a word of the bitmap
 * that gets a second region becomes hot: all its bits are set, and stay while it gets new regions.
 *
 * More bits are safe, if they count only once they are stored. So the disks get them first, and
 * the bitmap in memory afterwards. No write waits for that.
 *
 * A crash leaves all these regions to compare. So the operator limits them, and no word becomes hot
 * while a holder is away. With parity no word does, because a rescue assumes that each region with
 * a bit may have torn rows.
 */
#include <linux/slab.h>

#include "node/account.h"
#include "regions/rounds.h"

#define PERIOD	IDLE
#define MAX_COOLING	(2 * HZ)
#define BUSY	64	/* regions that get a slot in a period, from which on words become hot */
#define HEAVY	1024	/* likewise, but with their first region */

static u32 count_dirty(const struct dstb_write_intent *wi)
{
	guard(rcu)(); /* resize.c replaces the bitmaps */
	return bitmap_weight(wi->bits, wi->nr_regions);
}

/* Returns the dirty limit in bytes. It covers at least all slots, and some room. Any context. */
u64 dstb_dirty_limit(const struct dstb_write_intent *wi)
{
	return max(dstb_settings_dirty_limit(dstb_setting(wi->set, DST_SET_DIRTY_LIMIT)),
		   (u64)(wi->nr_slots * 5 / 4) << (wi->shift + SECTOR_SHIFT));
}

/* Returns how many more regions may get a bit, beside those of the free slots. Any context. */
u32 dstb_dirty_room(const struct dstb_write_intent *wi)
{
	u32 limit = min_t(u64, dstb_dirty_limit(wi) >> (wi->shift + SECTOR_SHIFT), U32_MAX);

	return limit - min_t(u32, limit, count_dirty(wi) + READ_ONCE(wi->nr_free));
}

/**
 * dstb_hot_note() - note that a region has got a slot
 * @wi:		the bitmap of the volume
 * @nr:		the region
 *
 * Context: any.
 */
void dstb_hot_note(struct dstb_write_intent *wi, u32 nr)
{
	struct dstb_hot *hot = &wi->hot;
	u32 word = nr / DSTB_WORD_BITS, count = READ_ONCE(hot->count), needed = BUSY;

	if (word >= hot->nr_words)
		return;
	/* A race only loses a count. */
	if (count < HEAVY)
		WRITE_ONCE(hot->count, count + 1);
	if (!count)
		dstb_meta_later(&hot->work, PERIOD);
	if (!test_bit(word, hot->recent)) {
		set_bit(word, hot->recent);
		needed = HEAVY;
	}
	if (test_bit(word, hot->words) ||
	    (max(count, READ_ONCE(hot->last_count)) < needed && !dstb_fault_eager))
		return;
	if (!test_and_set_bit(word, hot->wanted) && !READ_ONCE(hot->refused))
		dstb_meta_now(&hot->work);
}

/* Lets the disks store the words that are wanted, as far as the limit allows. */
static void begin_storing(struct dstb_write_intent *wi)
{
	struct dstb_hot *hot = &wi->hot;
	u32 room = 0, word;

	if (hot->refused || bitmap_empty(hot->wanted, hot->nr_words))
		return;
	if (dstb_nodes_all_serve(wi->set) && !READ_ONCE(wi->set->quiesced) &&
	    !dstb_bitmap_any_bad(wi))
		room = dstb_dirty_room(wi);
	/* Other regions may take the slots of hot ones, and keep their bits for a moment longer. */
	room -= min(room, 2 * wi->nr_slots);
	for_each_set_bit(word, hot->wanted, hot->nr_words) {
		if (room < DSTB_WORD_BITS)
			break;
		room -= DSTB_WORD_BITS;
		clear_bit(word, hot->wanted);
		set_bit(word, hot->storing);
		dstb_bitmap_mark(wi, word * DSTB_WORD_BITS);
	}
	WRITE_ONCE(hot->refused, room < DSTB_WORD_BITS);
	hot->joins = atomic_read(&wi->set->joins);
	if (!bitmap_empty(hot->storing, hot->nr_words))
		hot->ticket = dstb_bitmap_send(wi, DSTB_ROUND_HEATS);
}

static bool is_stored(const struct dstb_write_intent *wi, u32 nr)
{
	const struct dstb_node_set *set = wi->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (set->map.used[i] && !dstb_bitmap_is_on(set->nodes[i], nr))
			return false;
	return wi->hot.joins == atomic_read(&set->joins);
}

/* All rounds have ended. The bits of a word that is not stored go with the next write there. */
static void end_storing(struct dstb_write_intent *wi)
{
	struct dstb_hot *hot = &wi->hot;
	u32 word, nr;

	for_each_set_bit(word, hot->storing, hot->nr_words) {
		nr = word * DSTB_WORD_BITS;
		if (is_stored(wi, nr)) {
			set_bit(word, hot->words);
			/* Atomic, because writes set other bits of the same word. */
			for (; nr < min((word + 1) * DSTB_WORD_BITS, wi->nr_regions); nr++)
				set_bit(nr, wi->bits);
		}
		clear_bit(word, hot->wanted);
		clear_bit_unlock(word, hot->storing); /* after the bits: see word_to_store() */
	}
	hot->ticket = 0;
}

/* A word that has got no new region in this period cools down. Above the dirty limit, all do. */
static void end_period(struct dstb_write_intent *wi)
{
	struct dstb_hot *hot = &wi->hot;
	bool within_limit = dstb_hot_any(wi) && dstb_dirty_room(wi);
	u32 word;

	for_each_set_bit(word, hot->words, hot->nr_words) {
		if (within_limit && test_bit(word, hot->recent))
			continue;
		clear_bit(word, hot->words);
		WRITE_ONCE(wi->sweep, true);
		dstb_meta_now(&wi->clean_work);
	}
	for_each_set_bit(word, hot->recent, hot->nr_words) {
		clear_bit(word, hot->recent);
		clear_bit(word, hot->wanted);
	}
	WRITE_ONCE(hot->last_count, xchg(&hot->count, 0));
	WRITE_ONCE(hot->refused, false);
	hot->period_began = jiffies;
}

static void cool_now(struct dstb_write_intent *wi)
{
	struct dstb_hot *hot = &wi->hot;

	dstb_hot_cool_all(wi);
	hot->period_began = jiffies;
	WRITE_ONCE(hot->refused, true);
	WRITE_ONCE(hot->must_cool, false);
	WRITE_ONCE(wi->sweep, true);
	dstb_meta_now(&wi->clean_work);
}

static void work_fn(void *arg)
{
	struct dstb_write_intent *wi = arg;
	struct dstb_hot *hot = &wi->hot;

	if (hot->ticket && dstb_rounds_have_ended(wi->set, NULL, hot->ticket))
		end_storing(wi);
	if (!hot->ticket && READ_ONCE(hot->must_cool))
		cool_now(wi);
	if (!hot->ticket)
		begin_storing(wi);
	if (jiffies - hot->period_began >= PERIOD)
		end_period(wi);
	if (hot->last_count || READ_ONCE(hot->count) || dstb_hot_any(wi))
		dstb_meta_later(&hot->work, max_t(long, hot->period_began + PERIOD - jiffies, 1));
}

/* Returns true if only few regions without a slot still have a bit. */
static bool has_cooled(const struct dstb_write_intent *wi)
{
	return !READ_ONCE(wi->hot.must_cool) &&
	       count_dirty(wi) <= wi->nr_slots + wi->nr_slots / 16 - READ_ONCE(wi->nr_free);
}

/**
 * dstb_hot_cool() - clear the hot bits, before a node leaves with them, or a snapshot keeps them
 * @wi:		the bitmap of the volume. Requests go on. For one period, no word becomes hot
 *
 * Context: process; sleeps for MAX_COOLING at most. Not on the meta_wq.
 */
void dstb_hot_cool(struct dstb_write_intent *wi)
{
	if (!dstb_hot_any(wi))
		return;
	WRITE_ONCE(wi->hot.must_cool, true);
	dstb_meta_now(&wi->hot.work);
	wait_event_idle_timeout(wi->tickets.wait, has_cooled(wi), MAX_COOLING);
}

/**
 * dstb_hot_cool_all() - let the bits of all hot words be cleared
 * @wi:		the bitmap of the volume; no request runs, and all rounds have ended
 *
 * Context: the volume's meta_wq, or after dstb_write_intent_stop().
 */
void dstb_hot_cool_all(struct dstb_write_intent *wi)
{
	end_storing(wi);
	bitmap_zero(wi->hot.words, wi->hot.nr_words);
	bitmap_zero(wi->hot.wanted, wi->hot.nr_words);
}

/**
 * dstb_hot_init() - prepare for as many words as the volume can ever have
 * @wi:		the bitmap of the volume. dstb_write_intent_stop() ends the work
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_hot_init(struct dstb_write_intent *wi)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u32 nr = dstb_extent_region(wi, dstb_geometry_max_extents(geo)) / DSTB_WORD_BITS;
	struct dstb_hot *hot = &wi->hot;

	dstb_meta_work_init(&hot->work, wi->set->meta_wq, work_fn, wi);
	if (dstb_has_parity(geo) || !nr)
		return 0;
	hot->words = kvcalloc(4 * BITS_TO_LONGS(nr), sizeof(long), GFP_KERNEL);
	if (!hot->words)
		return -ENOMEM;
	hot->recent = hot->words + BITS_TO_LONGS(nr);
	hot->wanted = hot->recent + BITS_TO_LONGS(nr);
	hot->storing = hot->wanted + BITS_TO_LONGS(nr);
	hot->nr_words = nr;
	hot->period_began = jiffies;
	return 0;
}
