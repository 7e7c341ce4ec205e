// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the table and the diff of snapshots against a model, sector by sector. Its random maps have
 * what a real pool seldom has: slots in any order, lost extents and lost sectors.
 */
#include <assert.h>
#include <stdlib.h>

#include "disk/image.h"

#define SHIFT		12	/* two subextents in each extent */
#define EXTENTS		4
#define SECTORS		(EXTENTS << SHIFT)
#define OFFSET		DST_DISK_META_SECTORS
#define CHUNK		384	/* of the pool. It need not be a power of two */
#define ZERO		(-1)
#define ERROR		(-2)

/* An image, and for each sector of its volume the sector of the disk, or ZERO or ERROR. */
struct model {
	struct image image;
	u32 entries[EXTENTS * 8];
	long at[SECTORS];
};

static u32 below(u32 limit)
{
	return (u32)random() % limit;
}

static void add_losses(struct model *m)
{
	struct dstb_super_lost *lost;
	u32 first, bit;

	m->image.super.nr_lost = 0;
	for (first = 64 * below(99); first < SECTORS; first += 64 + 64 * below(99)) {
		lost = &m->image.super.lost[m->image.super.nr_lost++];
		lost->first = below(3) ? first : first | DST_DISK_MISMATCHED;
		lost->sectors = (u64)random() << 33 | (u64)random();
		for (bit = 0; bit < 64 && lost->first == first; bit++)
			if (lost->sectors >> bit & 1)
				m->at[first + bit] = ERROR;
	}
}

static void make(struct model *m)
{
	struct dstb_geometry geo = {
		.capacity = SECTORS - below(SECTORS / 2), .data_offset = OFFSET,
		.nr_extents = EXTENTS, .columns = 1, .shift = SHIFT, .width = 3,
	};
	u32 turn = below(2), own = below(2), i, k, slot;
	struct dstb_extent extent = { .nr = 2 };

	m->image.super.index = own;
	dstb_map_init(&m->image.map, &geo, m->entries);
	for (i = 0; i < EXTENTS; i++) {
		slot = (i + turn) % EXTENTS;
		extent.written = below(4) | below(4);
		extent.flags = below(9) ? 0 : DST_DISK_EXTENT_LOST;
		extent.slots[own] = dstb_slot(own, slot);
		extent.slots[!own] = dstb_slot(!own, EXTENTS + i);
		dstb_map_set(&m->image.map, i, &extent);
		for (k = 0; k < 1 << SHIFT; k++)
			m->at[i << SHIFT | k] = extent.flags ? ERROR :
						!(extent.written >> k / 2048 & 1) ? ZERO :
						(long)(OFFSET + (slot << SHIFT | k));
	}
	add_losses(m);
	for (i = (u32)geo.capacity; i < SECTORS; i++)
		m->at[i] = ERROR;
}

static void check_table(const struct model *m)
{
	long start, length, at = 0, next = 0;
	char line[80], kind[8];
	FILE *table = tmpfile();

	assert(table);
	image_print_table(&m->image, "disk", table);
	rewind(table);
	while (fgets(line, sizeof(line), table) &&
	       sscanf(line, "%ld %ld %7s disk %ld", &start, &length, kind, &at) >= 3) {
		assert(start == next && length > 0);
		for (; next < start + length; next++, at++)
			assert(m->at[next] == (*kind == 'l' ? at : *kind == 'z' ? ZERO : ERROR));
	}
	assert((u64)next == m->image.map.geo.capacity);
	fclose(table);
}

enum change { SAME, DATA, ZEROES };

static void check_diff(const struct model *old, const struct model *new)
{
	enum change chunks[(OFFSET + SECTORS) / CHUNK], got, wanted;
	bool holes[(OFFSET + SECTORS) / CHUNK];
	struct disk_delta delta = { 0 };
	struct ranges changes = { 0 };
	size_t i, k = 0;

	for (i = 0; i < (OFFSET + SECTORS) / CHUNK; i++) {
		chunks[i] = below(3);
		if (chunks[i] != SAME)
			ranges_add(&delta.changed, i * CHUNK, (i + 1) * CHUNK, chunks[i] == ZEROES);
		holes[i] = chunks[i] == SAME ? below(2) : chunks[i] == ZEROES;
		ranges_add(&delta.contents, i * CHUNK, (i + 1) * CHUNK, holes[i]);
	}
	image_compare(&old->image, &new->image, &delta, &changes);
	for (i = 0; i < new->image.map.geo.capacity; i++) {
		if (new->at[i] == ERROR)
			wanted = DATA;
		else if (old->at[i] == ZERO && new->at[i] != ZERO && holes[new->at[i] / CHUNK])
			wanted = SAME;
		else if (new->at[i] != old->at[i])
			wanted = new->at[i] == ZERO || holes[new->at[i] / CHUNK] ? ZEROES : DATA;
		else
			wanted = new->at[i] == ZERO ? SAME : chunks[new->at[i] / CHUNK];
		got = k == changes.nr || i < changes.all[k].start ? SAME :
		      changes.all[k].zero ? ZEROES : DATA;
		assert(got == wanted);
		k += got != SAME && changes.all[k].end == i + 1;
	}
	assert(k == changes.nr);
	free(delta.changed.all);
	free(delta.contents.all);
	free(changes.all);
}

int main(void)
{
	static struct model old, new;
	int round;

	for (round = 0; round < 1000; round++) {
		make(&old);
		make(&new);
		check_table(&new);
		check_diff(&old, &new);
	}
	return 0;
}
