// SPDX-License-Identifier: GPL-2.0
/*
 * Notes, forgets and finds recent writes. Each function may run in any context. A group of 64
 * blocks has two words of the filter, so a long range costs little.
 */
#include "arbiter/recent.h"

#define BLOCK_SHIFT	3
#define MOST_SECTORS	0x200000U	/* 1 GiB, which fills about half of the filter */

/* Returns the index of a word of the group of @block. Sets @rotation for the bits of that word. */
static u32 word_of(u64 block, u64 factor, u32 *rotation)
{
	u64 hash = (block / 64 + 1) * factor;

	*rotation = hash >> 44 & 63;
	return hash >> 50;
}

/* Most bits are set already. Their cache line then stays shared between the CPUs. */
static void set_word(struct dstb_generation *gen, u64 block, u64 factor, u64 bits)
{
	u32 rotation;
	atomic64_t *word = &gen->words[word_of(block, factor, &rotation)];

	bits = rol64(bits, rotation);
	if (bits & ~atomic64_read(word))
		atomic64_or(bits, word);
}

static struct dstb_generation *newest(struct dstb_recent *recent)
{
	/* pairs with dstb_recent_forget() */
	return &recent->generations[smp_load_acquire(&recent->newest)];
}

/* Notes all blocks, because any of them may have changed. */
void dstb_recent_note_all(struct dstb_recent *recent)
{
	WRITE_ONCE(newest(recent)->everything, true);
}

/* Notes a range, before it changes on the disk. */
void dstb_recent_note(struct dstb_recent *recent, u64 sector, u32 nr_sectors)
{
	u64 block = sector >> BLOCK_SHIFT, last = (sector + nr_sectors - 1) >> BLOCK_SHIFT, bits;
	struct dstb_generation *gen = newest(recent);

	if (nr_sectors - 1 >= MOST_SECTORS) {
		dstb_recent_note_all(recent);
		return;
	}
	for (; block <= last; block = (block | 63) + 1) {
		bits = ~0ULL << block % 64;
		if (last < (block | 63))
			bits &= ~0ULL >> (63 - last % 64);
		set_word(gen, block, DST_WIRE_RECENT_FACTOR_1, bits);
		set_word(gen, block, DST_WIRE_RECENT_FACTOR_2, bits);
	}
}

/* Drops what was noted before the previous call. The caller lets one call run at a time. */
void dstb_recent_forget(struct dstb_recent *recent)
{
	u32 older = !recent->newest;

	memset(&recent->generations[older], 0, sizeof(recent->generations[older]));
	smp_store_release(&recent->newest, older); /* empty it first: pairs with newest() */
}

/* Copies whole words of the union of both generations, in the byte order of the protocol. */
void dstb_recent_read(const struct dstb_recent *recent, u32 offset, void *to, u32 bytes)
{
	const struct dstb_generation *a = recent->generations, *b = a + 1;
	u64 all = READ_ONCE(a->everything) || READ_ONCE(b->everything) ? ~0ULL : 0;
	__le64 *word = to;
	u32 i;

	for (i = offset / sizeof(u64); i < (offset + bytes) / sizeof(u64); i++)
		*word++ = cpu_to_le64(all | atomic64_read(&a->words[i]) |
				      atomic64_read(&b->words[i]));
}

static bool has_bit(const __le64 *words, u64 block, u64 factor)
{
	u32 rotation;
	u64 word = le64_to_cpu(words[word_of(block, factor, &rotation)]);

	return word >> (block + rotation) % 64 & 1;
}

/**
 * dstb_recent_has() - ask whether a block may have been written recently
 * @filter:	all DST_WIRE_RECENT_BYTES that an export has returned; NULL means everything
 * @sector:	of the export
 *
 * Context: any.
 * Return: false only if the export has had no recent write to that block.
 */
bool dstb_recent_has(const void *filter, u64 sector)
{
	return !filter || (has_bit(filter, sector >> BLOCK_SHIFT, DST_WIRE_RECENT_FACTOR_1) &&
			   has_bit(filter, sector >> BLOCK_SHIFT, DST_WIRE_RECENT_FACTOR_2));
}
