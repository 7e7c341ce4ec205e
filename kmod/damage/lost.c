// SPDX-License-Identifier: GPL-2.0
/*
 * The list of lost sectors. Each record carries it.
 *
 * A sector counts as lost at once, and a commit follows before the resync passes it. It stops being
 * lost in three steps: all copies get a write, they are flushed, and a record without the sector is
 * committed. Only then is the write acknowledged.
 */
#include <linux/bitops.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "damage/lost.h"
#include "lib/guard.h"

#define SPAN	DST_DISK_LOST_SECTORS

/* Returns the bits of @entry that stand for @nr sectors from @sector on. */
static u64 mask_of(const struct dstb_lost_entry *entry, u64 sector, u64 nr)
{
	u64 from = max(sector, entry->first), to = min(sector + nr, entry->first + SPAN);

	return from < to ? ~0ULL >> (SPAN - (to - from)) << (from - entry->first) : 0;
}

/* Returns the entry for @sector, or else the next one, or else the first unused one. */
static struct dstb_lost_entry *entry_from(const struct dstb_lost *lost, u64 sector)
{
	u32 low = 0, high = lost->nr, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (lost->entries[middle].first + SPAN <= sector)
			low = middle + 1;
		else
			high = middle;
	}
	return lost->entries + low;
}

static bool begins_before(const struct dstb_lost *lost, const struct dstb_lost_entry *entry,
			  u64 end)
{
	return entry < lost->entries + lost->nr && entry->first < end;
}

/* Most volumes never lose a sector. So only this allocates the list. 0 or -ENOMEM. Sleeps. */
int dstb_lost_prepare(struct dstb_lost *lost)
{
	struct dstb_lost_entry *entries __free(kvfree) = NULL;

	if (READ_ONCE(lost->entries))
		return 0;
	entries = __vmalloc_array(DST_DISK_MAX_LOST, sizeof(*entries), GFP_NOIO | __GFP_ZERO);
	guard(spinlock_irq)(&lost->lock);
	if (!lost->entries)
		WRITE_ONCE(lost->entries, no_free_ptr(entries));
	return lost->entries ? 0 : -ENOMEM;
}

/* A resync works on whole blocks, or rows. Only a hostile disk lists a part of one. */
static u64 whole_blocks(const struct dstb_geometry *geo, u64 sectors)
{
	u32 nr = dstb_has_parity(geo) ? DST_DISK_ROW : geo->block_size >> 9;
	u64 block;

	for (block = BIT_ULL(nr) - 1; block; block <<= nr)
		sectors |= sectors & block ? block : 0;
	return sectors;
}

/* Loads the list of a superblock. Returns 0 or -ENOMEM. */
int dstb_lost_init(struct dstb_lost *lost, const struct dstb_super *super)
{
	u32 i;

	spin_lock_init(&lost->lock);
	if (super->nr_lost && dstb_lost_prepare(lost))
		return -ENOMEM;
	for (i = 0; i < super->nr_lost; i++) {
		lost->entries[i].first = super->lost[i].first;
		lost->entries[i].sectors = whole_blocks(&super->geo, super->lost[i].sectors);
		memcpy(lost->entries[i].sector_holders, super->lost[i].sector_holders,
		       sizeof(super->lost[i].sector_holders));
	}
	lost->nr = super->nr_lost;
	return 0;
}

/* The slow path of dstb_lost_has() and, with @written, of dstb_lost_written(). */
bool dstb_lost_search(struct dstb_lost *lost, u64 sector, u64 nr, bool written)
{
	struct dstb_lost_entry *entry;
	unsigned long flags;
	u64 hit, any = 0;

	spin_lock_irqsave(&lost->lock, flags);
	for (entry = entry_from(lost, sector); begins_before(lost, entry, sector + nr); entry++) {
		hit = entry->sectors & mask_of(entry, sector, nr);
		entry->written |= written ? hit : 0;
		any |= hit;
	}
	spin_unlock_irqrestore(&lost->lock, flags);
	return any;
}

static enum dst_disk_kept kept_of(u32 sector_holder)
{
	return sector_holder & DST_DISK_KEPT_MASK;
}

static enum dst_disk_kept kept_by(const struct dstb_lost_entry *entry, u64 id)
{
	u32 i;

	for (i = 0; i < DST_DISK_SECTOR_HOLDERS; i++)
		if (entry->sector_holders[i] ==
		    dstb_sector_holder(id, kept_of(entry->sector_holders[i])))
			return kept_of(entry->sector_holders[i]);
	return DST_DISK_KEPT_NOTHING;
}

/* In a full list, a node takes the place of one that has less. */
static void set_kept(struct dstb_lost_entry *entry, u64 id, enum dst_disk_kept kept)
{
	u32 *least = entry->sector_holders, *sector_holder;

	for (sector_holder = entry->sector_holders;
	     sector_holder < entry->sector_holders + DST_DISK_SECTOR_HOLDERS; sector_holder++) {
		if (*sector_holder == dstb_sector_holder(id, kept_of(*sector_holder)))
			*sector_holder = 0;
		if (kept_of(*sector_holder) < kept_of(*least))
			least = sector_holder;
	}
	if (kept > kept_of(*least))
		*least = dstb_sector_holder(id, kept);
}

/* An entry says the same of all its sectors. So trust no holder that is current for only some. */
static void add_sector_holders(struct dstb_lost_entry *entry,
			       const struct dstb_sector_holders *sector_holders)
{
	enum dst_disk_kept before, now, kept;
	u32 i;

	for (i = 0; i < sector_holders->nr; i++) {
		now = kept_of(sector_holders->all[i]);
		before = entry->sectors & ~entry->durable ? kept_by(entry, sector_holders->all[i]) :
							    now;
		kept = max(before, now);
		if (!before || !now)
			kept = kept < DST_DISK_KEPT_CURRENT ? DST_DISK_KEPT_NOTHING :
							      DST_DISK_KEPT_OLD;
		set_kept(entry, sector_holders->all[i], kept);
	}
}

/* A resync can't end without room for lost sectors. So mismatched ones get only half the list. */
static bool has_room(const struct dstb_lost *lost, u64 first, u32 nr_nodes)
{
	u32 mismatched = lost->entries + lost->nr - entry_from(lost, DST_DISK_MISMATCHED);
	u32 most = dstb_disk_max_lost(nr_nodes);

	return lost->nr < most && (first < DST_DISK_MISMATCHED || mismatched < most / 2);
}

/**
 * dstb_lost_add() - count sectors as lost
 * @lost:	the list, after dstb_lost_prepare()
 * @first:	a multiple of DST_DISK_LOST_SECTORS. Its region is locked
 * @sectors:	bit n stands for sector @first + n
 * @sector_holders: what the holders have of them
 * @nr_nodes:	of the volume. They share the superblock with the list
 *
 * Context: any.
 * Return: false if the list has no room for them.
 */
bool dstb_lost_add(struct dstb_lost *lost, u64 first, u64 sectors,
		   const struct dstb_sector_holders *sector_holders, u32 nr_nodes)
{
	struct dstb_lost_entry *entry;

	if (!sectors)
		return true;
	guard(spinlock_irqsave)(&lost->lock);
	entry = entry_from(lost, first);
	if (!begins_before(lost, entry, first + SPAN)) {
		if (!has_room(lost, first, nr_nodes))
			return false;
		memmove(entry + 1, entry, (lost->entries + lost->nr - entry) * sizeof(*entry));
		*entry = (struct dstb_lost_entry) { .first = first };
		WRITE_ONCE(lost->nr, lost->nr + 1);
	}
	/* The entry was about to go. Its sector holders know nothing of these sectors. */
	if (entry->sectors == entry->durable)
		memset(entry->sector_holders, 0, sizeof(entry->sector_holders));
	add_sector_holders(entry, sector_holders);
	entry->sectors |= sectors;
	entry->written &= ~sectors;
	entry->flushing &= ~sectors;
	entry->durable &= ~sectors;
	return true;
}

/* Returns the first of the sectors from @sector on that are lost and not written, or U64_MAX. */
static u64 next_unwritten(const struct dstb_lost *lost, u64 sector)
{
	const struct dstb_lost_entry *entry;
	u64 bits;

	for (entry = entry_from(lost, sector); begins_before(lost, entry, U64_MAX); entry++) {
		bits = entry->sectors & ~entry->written;
		if (entry->first < sector)
			bits &= mask_of(entry, sector, SPAN);
		if (bits)
			return entry->first + __ffs64(bits);
	}
	return U64_MAX;
}

/**
 * dstb_lost_measure() - measure consecutive sectors that are all lost, or all have data
 * @lost:	the list
 * @sector:	the first one. Its region is locked
 * @nr:		the most to look at
 * @is_lost:	gets which kind they are. A written sector has data: its entry may go at any time
 *
 * Context: process.
 * Return: their number.
 */
u32 dstb_lost_measure(struct dstb_lost *lost, u64 sector, u32 nr, bool *is_lost)
{
	const struct dstb_lost_entry *entry;
	u64 next, others;

	spin_lock_irq(&lost->lock);
	next = next_unwritten(lost, sector);
	*is_lost = next == sector;
	if (*is_lost) {
		entry = entry_from(lost, sector);
		others = (~entry->sectors | entry->written) & mask_of(entry, sector, SPAN);
		next = entry->first + (others ? __ffs64(others) : SPAN);
	}
	spin_unlock_irq(&lost->lock);
	return min_t(u64, nr, next - sector);
}

static bool has_unwritten(const struct dstb_lost_entry *entry, u64 sector, u64 nr)
{
	return entry->sectors & ~entry->durable & mask_of(entry, sector, nr);
}

/* Returns the highest enum dst_disk_kept of node @id among @nr sectors. Any context. */
enum dst_disk_kept dstb_lost_kept(struct dstb_lost *lost, u64 sector, u64 nr, u64 id)
{
	enum dst_disk_kept kept = DST_DISK_KEPT_NOTHING;
	const struct dstb_lost_entry *entry;

	if (!READ_ONCE(lost->nr))
		return kept;
	guard(spinlock_irqsave)(&lost->lock);
	for (entry = entry_from(lost, sector); begins_before(lost, entry, sector + nr); entry++)
		if (has_unwritten(entry, sector, nr))
			kept = max(kept, kept_by(entry, id));
	return kept;
}

/**
 * dstb_lost_pass() - note that a node gets the data around lost sectors, but none for them
 * @lost:	the list
 * @sector:	the first sector of that data
 * @nr:		its length
 * @id:		of the node
 * @blank:	it is a new holder. Otherwise it may have missed a write to the lost sectors
 *
 * Context: process.
 */
void dstb_lost_pass(struct dstb_lost *lost, u64 sector, u64 nr, u64 id, bool blank)
{
	struct dstb_lost_entry *entry;

	guard(spinlock_irq)(&lost->lock);
	for (entry = entry_from(lost, sector); begins_before(lost, entry, sector + nr); entry++)
		if (entry->sectors & mask_of(entry, sector, nr))
			set_kept(entry, id, blank || kept_by(entry, id) < DST_DISK_KEPT_CURRENT ?
				 DST_DISK_KEPT_NOTHING : DST_DISK_KEPT_OLD);
}

static bool is_among(u32 sector_holder, const struct dstb_sector_holders *holders)
{
	u32 i;

	for (i = 0; i < holders->nr; i++)
		if (sector_holder == dstb_sector_holder(holders->all[i], kept_of(sector_holder)))
			return true;
	return false;
}

/**
 * dstb_lost_set_holders() - let the sector holders of an entry follow the holders of its extent
 * @lost:	the list
 * @sector:	a sector of the entry
 * @holders:	all holders. Sector holders among them stay. The others are added as far as there is
 *		room
 *
 * Context: process.
 */
void dstb_lost_set_holders(struct dstb_lost *lost, u64 sector,
			   const struct dstb_sector_holders *holders)
{
	struct dstb_lost_entry *entry;
	u32 i;

	guard(spinlock_irq)(&lost->lock);
	entry = entry_from(lost, sector);
	if (!begins_before(lost, entry, sector + 1))
		return;
	for (i = 0; i < DST_DISK_SECTOR_HOLDERS; i++)
		if (!is_among(entry->sector_holders[i], holders))
			entry->sector_holders[i] = 0;
	for (i = 0; i < holders->nr; i++)
		if (!kept_by(entry, holders->all[i]))
			set_kept(entry, holders->all[i], kept_of(holders->all[i]));
}

/* Lets the next record leave @nr sectors out. Writes to them wait for its commit. Any context. */
void dstb_lost_drop(struct dstb_lost *lost, u64 sector, u64 nr)
{
	struct dstb_lost_entry *entry;

	if (!READ_ONCE(lost->nr))
		return;
	guard(spinlock_irqsave)(&lost->lock);
	for (entry = entry_from(lost, sector); begins_before(lost, entry, sector + nr); entry++) {
		entry->durable |= entry->sectors & mask_of(entry, sector, nr);
		entry->written |= entry->durable;
	}
}

/*
 * Advances @sector to the next lost sector. From DST_DISK_MISMATCHED on, it finds mismatched
 * sectors instead. Returns false if none is left.
 */
bool dstb_lost_next(struct dstb_lost *lost, u64 *sector)
{
	u64 end = round_up(*sector + 1, DST_DISK_MISMATCHED);

	spin_lock_irq(&lost->lock);
	*sector = next_unwritten(lost, *sector);
	spin_unlock_irq(&lost->lock);
	return *sector < end;
}

/* Returns true if the nodes must be flushed, and dstb_lost_flushed() called. On the meta_wq. */
bool dstb_lost_begin_flush(struct dstb_lost *lost)
{
	u64 any = 0;
	u32 i;

	if (!READ_ONCE(lost->nr))
		return false;
	spin_lock_irq(&lost->lock);
	for (i = 0; i < lost->nr; i++) {
		lost->entries[i].flushing = lost->entries[i].written & ~lost->entries[i].durable;
		any |= lost->entries[i].flushing;
	}
	spin_unlock_irq(&lost->lock);
	return any;
}

/*
 * Takes back the writes that were not flushed, if the volume's count of @losses has changed: a
 * cache may have dropped them. Returns true if there were any. On the meta_wq.
 */
bool dstb_lost_note_cache_losses(struct dstb_lost *lost, u32 losses)
{
	u64 any = 0;
	u32 i;

	if (lost->losses == losses)
		return false;
	lost->losses = losses;
	spin_lock_irq(&lost->lock);
	for (i = 0; i < lost->nr; i++) {
		any |= lost->entries[i].written & ~lost->entries[i].durable;
		lost->entries[i].written = lost->entries[i].durable;
		lost->entries[i].flushing = 0;
	}
	spin_unlock_irq(&lost->lock);
	return any;
}

void dstb_lost_flushed(struct dstb_lost *lost)
{
	u32 i;

	spin_lock_irq(&lost->lock);
	for (i = 0; i < lost->nr; i++)
		lost->entries[i].durable |= lost->entries[i].flushing;
	spin_unlock_irq(&lost->lock);
}

/* Puts the list for the next record into @super. On the meta_wq. */
void dstb_lost_store(struct dstb_lost *lost, struct dstb_super *super)
{
	u32 nr = 0, i;

	if (!READ_ONCE(lost->nr))
		return;
	spin_lock_irq(&lost->lock);
	for (i = 0; i < lost->nr; i++) {
		const struct dstb_lost_entry *entry = &lost->entries[i];
		struct dstb_super_lost now = { entry->first, entry->sectors & ~entry->durable };

		if (!now.sectors)
			continue;
		memcpy(now.sector_holders, entry->sector_holders, sizeof(now.sector_holders));
		super->lost[nr++] = now;
	}
	spin_unlock_irq(&lost->lock);
	super->nr_lost = nr;
}

static u64 stored_sectors(const struct dstb_super *super, u64 first)
{
	u32 i;

	for (i = 0; i < super->nr_lost; i++)
		if (super->lost[i].first == first)
			return super->lost[i].sectors;
	return 0;
}

/*
 * Forgets the written sectors that the committed @super does not have. Returns true if there were
 * any: their writes may be acknowledged now. On the meta_wq.
 */
bool dstb_lost_committed(struct dstb_lost *lost, const struct dstb_super *super)
{
	u32 nr = 0, i;
	u64 any = 0;

	if (!READ_ONCE(lost->nr))
		return false;
	spin_lock_irq(&lost->lock);
	for (i = 0; i < lost->nr; i++) {
		struct dstb_lost_entry entry = lost->entries[i];
		u64 gone = entry.durable ? entry.durable & ~stored_sectors(super, entry.first) : 0;

		any |= gone;
		entry.sectors &= ~gone;
		entry.written &= ~gone;
		entry.durable &= ~gone;
		if (entry.sectors)
			lost->entries[nr++] = entry;
	}
	WRITE_ONCE(lost->nr, nr);
	spin_unlock_irq(&lost->lock);
	return any;
}

/* Describes the lost sectors for the operator. Process context. */
struct dstb_lost_summary dstb_lost_summarize(struct dstb_lost *lost)
{
	struct dstb_lost_summary summary = {};
	const struct dstb_lost_entry *entry;
	u64 end, others;

	guard(spinlock_irq)(&lost->lock);
	if (!begins_before(lost, lost->entries, DST_DISK_MISMATCHED))
		return summary;
	summary.first = lost->entries->first + __ffs64(lost->entries->sectors);
	end = summary.first;
	for (entry = lost->entries; begins_before(lost, entry, DST_DISK_MISMATCHED); entry++) {
		summary.total += hweight64(entry->sectors);
		others = ~entry->sectors & mask_of(entry, end, SPAN);
		if (mask_of(entry, end, 1))
			end = entry->first + (others ? __ffs64(others) : SPAN);
	}
	summary.length = end - summary.first;
	return summary;
}
