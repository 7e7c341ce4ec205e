// SPDX-License-Identifier: GPL-2.0
/*
 * The promises of docs/dev/checksums.md. They hold outside the windows W1 to W4.
 */
#include "checksums/checksums.h"

#define VERSIONS	(BIT(GARBAGE) - 1)
#define TABLE_FAULTS	(BIT(TABLE_ROT) | BIT(LOST_TABLE))

static u8 newest(u32 versions)
{
	return 31 - __builtin_clz(versions);
}

static bool is_single(u32 versions)
{
	return !(versions & (versions - 1));
}

static bool has_any(const struct world *w, u32 holders, u32 b, u32 versions)
{
	for_each_disk(holders)
		if (versions & BIT(data_of(w, h, b)))
			return true;
	return false;
}

static bool may_be_newer(const struct world *w, u32 b)
{
	for_each_disk(w->record.in_sync)
		if ((w->disks[h].recent[0] | w->disks[h].recent[1]) & BIT(b))
			return true;
	return w->oracle.anywhere;
}

/* The end of W4: all holders in sync have lost the same write of the table. */
static bool has_old_sum(const struct oracle *o, u32 b)
{
	return o->faults & BIT(LOST_TABLE) && o->tableless & BIT(b);
}

/* W1 also covers a fault in the only table that has the latest sum. */
static bool has_exposed_sum(const struct oracle *o, u32 b)
{
	return o->faults & TABLE_FAULTS && o->exposed & BIT(b);
}

/* May a fault win in block @b? */
static bool is_in_window(const struct world *w, u32 b)
{
	const struct oracle *o = &w->oracle;
	bool w1 = o->exposed & BIT(b);
	bool w2 = w->memory.stale && !has_any(w, w->record.in_sync, b, o->now[b]) &&
		  may_be_newer(w, b);
	bool w4 = o->tableless & BIT(b);

	return has_old_sum(o, b) || has_exposed_sum(o, b) ||
	       (!b && o->faults & (BIT(ROT) | BIT(LOST_WRITE)) && (w1 || w2 || w4));
}

static bool is_written(const struct world *w, u32 b)
{
	return w->memory.write.writer == PROGRAM && w->memory.write.block == b;
}

void judge_read(struct world *w, u32 b, u8 value)
{
	struct oracle *o = &w->oracle;
	bool w3 = o->faults & BIT(LOST_WRITE) && o->faults & BIT(LOST_TABLE) &&
		  w->memory.page.load != CONFIRMED;

	if (o->now[b] & BIT(value)) {
		if (!is_written(w, b))
			o->now[b] = BIT(value);
	} else if (!is_in_window(w, b) && !w3) {
		broken("a read returns wrong data, or not what the last read has");
	}
}

/* The version gets a sum, or overwrites other copies. In a window, a wrong one becomes right. */
void judge_choice(struct world *w, u32 b, u8 value)
{
	struct oracle *o = &w->oracle;

	if (o->now[b] & BIT(value))
		return;
	if (!is_in_window(w, b))
		broken("a wrong block gets a sum, or overwrites another copy");
	if (o->refused & BIT(b) && !((o->exposed | o->tableless) & BIT(b)))
		broken("a block was refused, and is wrong now");
	if (w->memory.page.sums[b] == UNKNOWN && !w->memory.resync &&
	    has_any(w, all_holders(), b, o->now[b]))
		broken("a wrong block gets its first sum, though a holder has the right one");
	o->now[b] |= BIT(value);
	o->after_crash[b] |= BIT(value);
}

void judge_refusal(struct world *w, u32 b)
{
	struct oracle *o = &w->oracle;
	u32 right = o->now[b] & VERSIONS, holders = w->record.in_sync;

	if (!o->faults)
		broken("a block is refused without a fault");
	if (has_old_sum(o, b) || has_exposed_sum(o, b))
		return;
	if (is_single(o->now[b]) && !is_in_window(w, b))
		holders = connected(w);
	/* What a disk has in place of a write may be refused, even if no flush has followed. */
	if (!b && o->faults & BIT(LOST_WRITE) && (o->exposed & BIT(b) || !is_single(o->now[b])))
		right = 0;
	if (has_any(w, holders, b, right))
		broken("a block is refused, though a copy is right");
	o->refused |= BIT(b);
}

void note_write(struct world *w, u32 b, u8 value)
{
	w->oracle.now[b] |= BIT(value);
	w->oracle.after_crash[b] |= BIT(value);
	w->oracle.refused &= ~BIT(b);
}

void note_acknowledgement(struct world *w, u32 b, u8 value)
{
	struct oracle *o = &w->oracle;

	note_write(w, b, value);
	o->now[b] = BIT(value);
	o->split &= ~BIT(b);
	o->exposed &= ~BIT(b);
	o->tableless &= ~BIT(b);
}

void note_flush(struct world *w)
{
	for_each_block()
		if (!(w->oracle.split & BIT(b)) && !is_written(w, b))
			w->oracle.after_crash[b] = w->oracle.now[b];
}

/* Does each of the @holders durably have the sum of the newest version? */
static bool is_sum_durable(const struct world *w, u32 holders, u32 b)
{
	u8 sum = newest(w->oracle.now[b]);

	for_each_disk(holders)
		if (read_table(w, &w->disks[h].durable).sums[b] != sum ||
		    read_table(w, &w->disks[h].cached).sums[b] != sum)
			return false;
	return true;
}

static u32 good_tables(const struct world *w)
{
	u32 set = 0;

	for_each_disk(w->record.in_sync) {
		struct sector sector = read_table(w, &w->disks[h].cached);

		set |= (sector.stamp && !sector.is_old) << h;
	}
	return set;
}

/* The cache of the primary or of a disk is gone. */
void note_lost_sums(struct world *w)
{
	for_each_block()
		if (is_written(w, b) || !is_sum_durable(w, good_tables(w), b))
			w->oracle.exposed |= BIT(b);
}

/* Writes that were not flushed may be gone. */
void note_lost_writes(struct world *w)
{
	struct oracle *o = &w->oracle;

	for_each_block() {
		o->now[b] = o->after_crash[b];
		if (!is_single(o->now[b]))
			o->split |= BIT(b);
	}
}

/* A write that was not acknowledged may appear or disappear. */
void note_lost_choice(struct world *w)
{
	for_each_block()
		if (w->oracle.split & BIT(b))
			w->oracle.now[b] = w->oracle.after_crash[b];
}

/* A copy that was not in sync is the only one now. Whatever was once written to it is right. */
void note_old_copy(struct world *w, u32 h)
{
	struct oracle *o = &w->oracle;

	for_each_block() {
		u32 has = BIT(data_of(w, h, b)) | BIT(w->disks[h].durable.data[b]);

		o->now[b] |= BIT(data_of(w, h, b)) & VERSIONS;
		o->after_crash[b] |= has & VERSIONS;
	}
	note_lost_sums(w);
}

void settle_oracle(struct world *w)
{
	struct oracle *o = &w->oracle;
	const struct memory *m = &w->memory;

	if (!m->stale)
		o->anywhere = false;
	for_each_block() {
		if (!(o->exposed | o->tableless) || !m->is_running || m->stale || m->unclean ||
		    !is_stored(m) || !is_single(o->now[b]) ||
		    !is_sum_durable(w, all_holders(), b))
			continue;
		o->exposed &= ~BIT(b);
		o->tableless &= ~BIT(b);
	}
	if (good_tables(w))
		return;
	if (!(o->faults & TABLE_FAULTS) && !o->has_new_table)
		broken("no holder in sync has a table, though none was damaged");
	o->tableless = ALL_BLOCKS;
}
