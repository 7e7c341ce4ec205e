// SPDX-License-Identifier: GPL-2.0
/*
 * What the primary does: writes, reads, the write-back, the resync and the scrub.
 */
#include "checksums/checksums.h"
#include "sums/verdict.h"

static u32 current_copies(const struct world *w)
{
	return connected(w) & ~w->memory.lacking;
}

/* ---- the table ---- */

struct sector read_table(const struct world *w, const struct contents *contents)
{
	struct sector sector = contents->tables[w->record.place];

	return sector.stamp < w->record.floor ? (struct sector) {} : sector;
}

static void load(struct page *page, struct sector sector, enum load how)
{
	for_each_block()
		if (!(page->set & BIT(b)))
			page->sums[b] = sector.sums[b];
	page->load = how;
}

void confirm(struct world *w, struct page *page)
{
	u32 holders = current_copies(w);
	struct sector best = {}, next;

	if (page->load == CONFIRMED)
		return;
	for_each_disk(holders) {
		next = read_table(w, &w->disks[h].cached);
		if (next.stamp > best.stamp)
			best = next;
	}
	for_each_disk(holders)
		page->changed |= read_table(w, &w->disks[h].cached).stamp != best.stamp;
	load(page, best, CONFIRMED);
}

static void set_sum(struct page *page, u32 b, u8 sum)
{
	page->sums[b] = sum;
	page->set |= BIT(b);
	page->changed = true;
}

static bool evict(struct world *w, struct memory *m, u32 unused)
{
	if (!is_stored(m) || m->page.busy || m->write.writer == MEND || m->resync)
		return false;
	m->page = (struct page) {};
	return true;
}

/* ---- writes ---- */

void flush(struct world *w, u32 holders)
{
	for_each_disk(holders)
		w->disks[h].durable = w->disks[h].cached;
	if (holders == connected(w))
		note_flush(w);
}

static bool flush_all(struct world *w, struct memory *m, u32 unused)
{
	flush(w, connected(w));
	return true;
}

static bool begin_write(struct world *w, struct memory *m, u32 b)
{
	u8 value = ++w->writes + 1;

	if (m->write.writer || m->resync || w->writes > config.writes || b >= config.blocks ||
	    (b && w->writes > 1))
		return false;
	m->write = (struct write) { PROGRAM, b, value, value, .legs = connected(w) };
	w->bits |= connected(w);
	set_sum(&m->page, b, value);
	m->page.busy = BIT(b);
	note_write(w, b, value);
	return true;
}

static bool scribble(struct world *w, struct memory *m, u32 unused)
{
	m->write.buffer = GARBAGE;
	return m->write.writer == PROGRAM;
}

static bool lose_leg(struct world *w, struct memory *m, u32 h)
{
	if (!(m->write.legs & BIT(h)))
		return false;
	m->write.legs &= ~BIT(h);
	w->disks[h].recent[0] |= BIT(m->write.block);
	return true;
}

static bool lose_write(struct world *w, struct memory *m, u32 h)
{
	return !m->write.block && lose_leg(w, m, h);
}

static bool end_leg(struct world *w, struct memory *m, u32 h)
{
	u8 *data = &w->disks[h].cached.data[m->write.block];

	*data = m->write.base && *data != m->write.base ? GARBAGE + h : m->write.value;
	if (m->write.writer == MEND && !(m->lacking & BIT(h)))
		w->disks[h].durable.data[m->write.block] = *data; /* no bit may cover it */
	return lose_leg(w, m, h);
}

static void end_loss(struct world *w, u32 b)
{
	if (w->record.lost & BIT(b))
		flush(w, connected(w));
	w->record.lost &= ~BIT(b);
}

static bool acknowledge(struct world *w, struct memory *m, u32 unused)
{
	struct write write = m->write;

	if (write.writer != PROGRAM || write.legs)
		return false;
	m->write = (struct write) {};
	m->page.busy = 0;
	m->page.changed = true; /* it may have been stored as unknown */
	m->current = 0;
	note_acknowledgement(w, write.block, write.value);
	end_loss(w, write.block);
	return true;
}

static bool fail_write(struct world *w, struct memory *m, u32 unused)
{
	if (m->write.writer != PROGRAM)
		return false;
	set_sum(&m->page, m->write.block, UNKNOWN);
	w->oracle.exposed |= BIT(m->write.block);
	w->oracle.split |= BIT(m->write.block);
	m->write = (struct write) {};
	m->page.busy = 0;
	m->unclean = true;
	return true;
}

/* ---- blocks that fail their sums ---- */

static u32 having(const struct world *w, u32 holders, u32 b, u8 value)
{
	u32 set = 0;

	for_each_disk(holders)
		set |= (data_of(w, h, b) == value) << h;
	return set;
}

/* The steps of io/mend.c. */
static struct dstb_evidence examine(const struct world *w, const struct memory *m, u32 b)
{
	struct dstb_evidence e = { .current_copies = current_copies(w) };
	u32 asked = e.current_copies;

	for_each_disk(e.current_copies)
		if (m->stale && m->newer[h] & BIT(b))
			e.newer |= BIT(h);
	if (dstb_may_ask_old_copies(&e))
		asked |= m->syncing;
	e.matching = having(w, asked, b, m->page.sums[b]);
	e.failing = asked & ~e.matching;
	return e;
}

static void overwrite(struct world *w, struct memory *m, u32 b, u8 value, u32 holders)
{
	m->write = (struct write) { MEND, b, value, value };
	m->write.legs = holders & ~having(w, holders, b, value);
	judge_choice(w, b, value);
}

static void mend(struct world *w, struct memory *m, u32 b, u32 holders)
{
	struct dstb_evidence e = examine(w, m, b);
	u8 winner = m->page.sums[b];

	switch (dstb_block_verdict(&e)) {
	case DSTB_VERDICT_NEWER:
		winner = data_of(w, __builtin_ctz(e.failing & e.newer), b);
		set_sum(&m->page, b, winner);
		break;
	case DSTB_VERDICT_MATCH:
		break;
	default:
		judge_refusal(w, b);
		w->record.lost |= BIT(b);
		return;
	}
	overwrite(w, m, b, winner, holders);
}

static bool end_mend(struct world *w, struct memory *m, u32 unused)
{
	struct write write = m->write;

	if (write.writer != MEND || write.legs)
		return false;
	m->write = (struct write) {};
	if (write.gets_sum && connected(w) == all_holders())
		set_sum(&m->page, write.block, write.value);
	end_loss(w, write.block);
	judge_read(w, write.block, write.value);
	return true;
}

static bool restore(struct world *w, struct memory *m, u32 b)
{
	if (!(w->record.lost & BIT(b)) || m->write.writer || m->resync)
		return false;
	confirm(w, &m->page);
	if (having(w, connected(w), b, m->page.sums[b]))
		overwrite(w, m, b, m->page.sums[b], connected(w));
	return true;
}

/* ---- reads ---- */

static bool may_read(const struct world *w, const struct memory *m, u32 b, u32 h)
{
	return b < config.blocks && w->record.in_sync & BIT(h) && !(w->record.lost & BIT(b)) &&
	       (!m->unclean || h == first_copy(w));
}

static bool passes(struct world *w, struct page *page, u32 b, u32 h)
{
	if (!(page->set & BIT(b))) {
		if (page->load == EMPTY)
			load(page, read_table(w, &w->disks[h].cached), LOADED);
		if (w->memory.stale || page->sums[b] == UNKNOWN)
			confirm(w, page);
	}
	return page->sums[b] == UNKNOWN || page->sums[b] == data_of(w, h, b);
}

static bool read_block(struct world *w, struct memory *m, u32 b, u32 h)
{
	if (!may_read(w, m, b, h))
		return false;
	if (passes(w, &m->page, b, h)) {
		judge_read(w, b, data_of(w, h, b));
		return true;
	}
	if (m->write.writer || m->resync)
		return false;
	confirm(w, &m->page); /* before a copy is blamed */
	if (m->page.sums[b] != UNKNOWN)
		mend(w, m, b, current_copies(w));
	return true;
}

static bool read_first(struct world *w, struct memory *m, u32 h)
{
	return read_block(w, m, 0, h);
}

static bool read_second(struct world *w, struct memory *m, u32 h)
{
	return read_block(w, m, 1, h);
}

/* If the block fails its sum, a read mends it first. */
static bool begin_partial_write(struct world *w, struct memory *m, u32 h)
{
	u8 base = data_of(w, h, 0);

	if (m->write.writer || m->unclean || !may_read(w, m, 0, h) || !passes(w, &m->page, 0, h))
		return false;
	judge_read(w, 0, base);
	if (!begin_write(w, m, 0))
		return false;
	m->write.base = base;
	return true;
}

/* ---- the write-back ---- */

static void end_round(struct world *w, struct memory *m)
{
	if (m->was_stale)
		return;
	m->telling = w->record.in_sync;
	w->record.rescued = false;
}

static bool begin_round(struct world *w, struct memory *m, u32 unused)
{
	struct page *page = &m->page;

	if (m->telling || m->store.sector.stamp)
		return false;
	m->was_stale = m->stale;
	if (!page->changed) {
		end_round(w, m);
		return true;
	}
	confirm(w, page); /* before it is stored */
	for_each_block()
		m->store.sector.sums[b] = page->busy & BIT(b) ? UNKNOWN : page->sums[b];
	m->store.sector.stamp = NEW_STAMP;
	m->store.legs = connected(w);
	m->store.to_both = !!m->new_floor;
	page->changed = false;
	return true;
}

static bool store_page(struct world *w, struct memory *m, u32 h)
{
	struct sector *tables = w->disks[h].cached.tables;

	if (!(m->store.legs & BIT(h)))
		return false;
	m->store.legs &= ~BIT(h);
	tables[w->record.place] = m->store.sector;
	if (m->store.to_both)
		tables[!w->record.place] = m->store.sector;
	return true;
}

static bool lose_page(struct world *w, struct memory *m, u32 h)
{
	if (!(m->store.legs & BIT(h)))
		return false;
	m->store.legs &= ~BIT(h);
	for (u32 place = 0; place < 2; place++) {
		w->disks[h].cached.tables[place].is_old = true;
		w->disks[h].durable.tables[place].is_old = true;
	}
	return true;
}

static bool end_store(struct world *w, struct memory *m, u32 unused)
{
	if (!m->store.sector.stamp || m->store.legs)
		return false;
	if (m->store.has_failed)
		m->page.changed = true;
	else
		end_round(w, m);
	m->store = (struct store) {};
	return true;
}

static bool forget(struct world *w, struct memory *m, u32 h)
{
	u8 *recent = w->disks[h].recent;

	if (!(m->telling & BIT(h)))
		return false;
	m->telling &= ~BIT(h);
	recent[1] = recent[0];
	recent[0] = 0;
	return true;
}

static bool clean(struct world *w, struct memory *m, u32 unused)
{
	if (w->record.in_sync != all_holders() || m->write.writer)
		return false;
	if (m->unclean || !is_stored(m))
		return false;
	flush(w, connected(w));
	w->bits = 0;
	return true;
}

/* ---- the resync and the scrub ---- */

static bool begin_resync(struct world *w, struct memory *m, u32 unused)
{
	if (m->resync || m->write.writer || !(m->unclean || m->lacking))
		return false;
	confirm(w, &m->page); /* while the targets do not count */
	m->resync = 1;
	return true;
}

static bool resync_block(struct world *w, struct memory *m, u32 unused)
{
	u32 b = m->resync - 1, targets;

	if (b >= config.blocks || m->write.writer)
		return false;
	m->resync++;
	if (w->record.lost & BIT(b))
		return true;
	if (m->page.sums[b] != UNKNOWN) {
		mend(w, m, b, connected(w));
		return true;
	}
	targets = m->unclean ? connected(w) : m->lacking;
	overwrite(w, m, b, data_of(w, first_copy(w), b), targets);
	m->write.gets_sum = (targets | BIT(first_copy(w))) == all_holders();
	return true;
}

static bool end_resync(struct world *w, struct memory *m, u32 unused)
{
	if (m->resync <= config.blocks || m->write.writer)
		return false;
	m->page.changed = true; /* a table may lack what the cache has */
	if (m->unclean)
		m->current = 0;
	memset(m->newer, 0, sizeof(m->newer));
	m->stale = false;
	m->resync = 0;
	m->lacking = 0;
	m->unclean = false;
	w->oracle.split &= w->record.lost;
	return true;
}

static bool join(struct world *w, struct memory *m, u32 h)
{
	if (!(m->syncing & ~m->lacking & BIT(h)) || m->write.writer || m->unclean || m->resync)
		return false;
	if (!is_stored(m))
		return false;
	flush(w, BIT(h));
	m->syncing &= ~BIT(h);
	w->record.in_sync |= BIT(h);
	w->record.blank &= ~BIT(h);
	return true;
}

static bool scrub(struct world *w, struct memory *m, u32 b)
{
	u8 value = data_of(w, first_copy(w), b);

	if (b >= config.blocks || m->write.writer || m->resync || m->unclean ||
	    w->record.lost & BIT(b))
		return false;
	confirm(w, &m->page);
	if (m->page.sums[b] != UNKNOWN) {
		if (having(w, current_copies(w), b, m->page.sums[b]) != current_copies(w))
			mend(w, m, b, current_copies(w));
	} else if (having(w, w->record.in_sync, b, value) == all_holders()) {
		judge_choice(w, b, value);
		set_sum(&m->page, b, value);
	}
	return true;
}

const struct rule primary_rules[] = {
	{ begin_write, BLOCKS, WORK, "begins a write to block %u" },
	{ begin_partial_write, HOLDERS, PARTIAL, "reads disk %u, and writes a part of block 0" },
	{ scribble, 1, SCRIBBLE, "has a program that changes its buffer" },
	{ end_leg, HOLDERS, WORK, "has written the block to disk %u" },
	{ lose_write, HOLDERS, LOST_WRITE, "has written the block to disk %u, which LOSES it" },
	{ acknowledge, 1, WORK, "acknowledges the write" },
	{ fail_write, 1, FAIL, "fails the write" },
	{ flush_all, 1, WORK, "flushes" },
	{ read_first, HOLDERS, WORK, "reads block 0 from disk %u" },
	{ read_second, HOLDERS, WORK, "reads block 1 from disk %u" },
	{ end_mend, 1, WORK, "has mended the block" },
	{ restore, BLOCKS, WORK, "tries to restore lost block %u" },
	{ evict, 1, WORK, "frees the page" },
	{ begin_round, 1, WORK, "begins a write-back" },
	{ store_page, HOLDERS, WORK, "has written the page to disk %u" },
	{ lose_page, HOLDERS, LOST_TABLE, "has written the page to disk %u, which LOSES it" },
	{ end_store, 1, WORK, "ends the write-back" },
	{ forget, HOLDERS, WORK, "has told export %u to forget" },
	{ clean, 1, WORK, "flushes, and clears the bit" },
	{ begin_resync, 1, WORK, "begins a resync" },
	{ resync_block, 1, WORK, "resyncs the next block" },
	{ end_resync, 1, WORK, "has resynced the region" },
	{ join, HOLDERS, WORK, "commits that disk %u is in sync" },
	{ scrub, BLOCKS, WORK, "scrubs block %u" },
	{}
};
