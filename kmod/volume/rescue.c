// SPDX-License-Identifier: GPL-2.0
/*
 * Gives the absent nodes of a volume up for good, in its assembly. recovery/rescue.c has the rules.
 * This reads what they need to know about the disks that are left: the own map of each stale copy,
 * or with parity the bitmap and the table of missed stripes.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/vmalloc.h>

#include "volume/assembly.h"

/**
 * struct scan - what the disks that are left have
 * @stale:	for the recovery core
 * @geo:	of the volume
 * @bits:	with parity: the bitmaps of all disks together
 * @stripes:	with parity: the table of missed stripes
 * @maps:	without parity: the own map of each stale copy, or NULL
 */
struct scan {
	struct dstb_stale_copies stale;
	const struct dstb_geometry *geo;
	unsigned long *bits;
	struct dstb_stripes stripes;
	struct dstb_map *maps[DSTB_MAX_MEMBERS];
};

static u32 find_unmarked(const struct dstb_stale_copies *stale, u32 extent)
{
	const struct scan *scan = container_of(stale, struct scan, stale);
	u32 shift = dstb_geometry_region_shift(scan->geo), subextents = 0, subextent;

	for (subextent = 0; subextent < fls(dstb_all_subextents(scan->geo)); subextent++)
		if (!test_bit(dstb_subextent_address(scan->geo, extent, subextent) >> shift,
			      scan->bits))
			subextents |= BIT(subextent);
	return subextents;
}

/* Adds the bitmap of a disk to @bits. A block that can't be read counts as marked. */
static int read_bits(struct dstb_node *node, unsigned long *bits, struct dst_disk_bits *block)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u32 nr = dstb_disk_regions(geo), first, sector, i;
	u64 words[DST_DISK_BITS_WORDS];
	int err = 0;

	for (sector = 0, first = 0; first < nr; sector++, first += DST_DISK_BITS) {
		if (!(sector % DSTB_PART))
			err = dstb_meta_io_disk(node->ep, REQ_OP_READ,
						dstb_geometry_bitmap_sector(geo) + sector,
						DSTB_PART, block);
		if (err == -ENOLINK || err == -ENOMEM)
			return err;
		if (err || !dstb_disk_bits_decode(&block[sector % DSTB_PART], sector, words))
			memset(words, 0xff, sizeof(words));
		for (i = 0; i < min(nr - first, DST_DISK_BITS); i++)
			if (words[i / 64] & BIT_ULL(i % 64))
				__set_bit(first + i, bits);
	}
	return 0;
}

static int scan_shards(struct scan *scan, const struct assembly *as,
		       const struct dstb_core *core, enum dstb_risk risk)
{
	void *block __free(kfree) = kmalloc(PAGE_SIZE, GFP_KERNEL);
	struct dstb_node **nodes = as->vol->set.nodes;
	bool in_sync;
	int err;
	u32 i;

	scan->stale.unmarked = find_unmarked;
	if (as->best->super->journal.id)
		scan->stale.replay = risk & DSTB_RISK_NO_JOURNAL ? DSTB_REPLAY_FAILED :
								   DSTB_REPLAY_DUE;
	scan->bits = dstb_bitmap_alloc(dstb_disk_regions(scan->geo));
	err = block && scan->bits ? dstb_stripes_alloc(&scan->stripes, scan->geo) : -ENOMEM;
	scan->stale.stripes = scan->stripes.table;
	for (i = 0; i < as->vol->set.nr_data && !err; i++) {
		scan->stale.blank[i] = as->best->super->nodes[i].blank;
		if (!core->members[i].link || core->members[i].data_risk == DSTB_DATA_RISK_INVALID)
			continue;
		err = read_bits(nodes[i], scan->bits, block);
		in_sync = core->members[i].data == DSTB_DATA_IN_SYNC;
		if (!err && (in_sync || scan->stale.blank[i]))
			err = dstb_stripes_load(&scan->stripes, nodes[i], core, scan->bits,
						!in_sync);
	}
	return err;
}

/* A damaged map is no error: that disk counts for nothing. */
static int read_own_map(struct scan *scan, const struct assembly *as,
			const struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	struct dstb_map *map = kvzalloc(sizeof(*map), GFP_KERNEL);
	const char *why;
	int err;

	if (!map)
		return -ENOMEM;
	scan->maps[c->index] = map;
	if (dstb_assembly_alloc_map(as, c - as->all, map, errmsg))
		return -ENOMEM;
	err = dstb_map_read(c->ep, c->super, c->super->map_side, map, &why);
	if (!err) {
		scan->stale.copies[c->index].map = map;
		scan->stale.copies[c->index].index = c->super->index;
	}
	return err == -ENOLINK || err == -ENOMEM ? err : 0;
}

static int scan_copies(struct scan *scan, const struct assembly *as,
		       struct dstb_errmsg *errmsg)
{
	const struct dstb_super_node *entry;
	const struct dstb_candidate *c;
	int err = 0;

	for (c = as->all; c < as->all + as->nr && !err; c++) {
		if (!c->node || !c->valid || c->excluded || c->node->config.witness)
			continue;
		entry = &as->best->super->nodes[c->index];
		scan->stale.copies[c->index] = (struct dstb_stale_copy) {
			.index = c->index, .outdated = entry->outdated,
		};
		if (as->election.found[c->index] >= DSTB_FOUND_BEHIND)
			scan->stale.copies[c->index].map = as->map;
		else if (!entry->blank && !c->super->nodes[c->super->index].blank)
			err = read_own_map(scan, as, c, errmsg);
	}
	return err;
}

static void free_scan(struct scan *scan)
{
	u32 i;

	for (i = 0; i < DSTB_MAX_MEMBERS; i++) {
		if (scan->maps[i])
			vfree(scan->maps[i]->entries);
		kvfree(scan->maps[i]);
	}
	dstb_stripes_free(&scan->stripes);
	vfree(scan->bits);
	kvfree(scan);
}

static u64 sectors_of(const struct dstb_geometry *geo, u32 extents)
{
	return min(dstb_extent_sectors(geo, extents), geo->capacity);
}

static void count_sectors(struct dstb_rescue *rescue, const struct dstb_geometry *geo,
			  const struct dstb_rescue_cost *cost)
{
	rescue->torn = cost->torn;
	rescue->old = sectors_of(geo, cost->old);
	rescue->mixed = sectors_of(geo, cost->mixed);
	rescue->lost = sectors_of(geo, cost->lost);
	if (dstb_has_parity(geo))
		rescue->lost = min(cost->sectors, geo->capacity);
}

/*
 * If the stale copy that is current now has left during a rollback to a snapshot, marks that
 * rollback as unfinished again. Needs set->lock.
 */
static void inherit_rollback(const struct assembly *as, const struct scan *scan)
{
	struct dstb_node_set *set = &as->vol->set;
	const struct dstb_candidate *c;
	struct dstb_extent first;

	dstb_map_get(&set->map, 0, &first);
	for (c = as->all; c < as->all + as->nr && !dstb_setting(set, DST_SET_ROLLBACK); c++)
		if (c->node && c->valid && !c->excluded && scan->maps[c->index] &&
		    dstb_core_is_current(set->core, &first, c->index))
			WRITE_ONCE(set->settings.of[DST_SET_ROLLBACK],
				   c->super->settings.of[DST_SET_ROLLBACK]);
}

static void give_up(const struct assembly *as, const struct dstb_rescue *rescue,
		    const struct scan *scan, const struct dstb_rescue_cost *cost)
{
	struct dstb_volume *vol = as->vol;

	scoped_guard(spinlock_irq, &vol->set.lock) {
		dstb_core_rescue(vol->set.core, &vol->set.map, &scan->stale);
		inherit_rollback(as, scan);
	}
	if (cost->journal)
		vol->members.super->journal = (struct dstb_tail) {};
	dstb_map_io_changed(&vol->members, true);
	pr_warn("volume %s: its absent nodes are given up. Up to %llu MiB are old, and up to %llu MiB are lost\n",
		vol->set.client.name, dstb_mib(rescue->old), dstb_mib(rescue->lost));
}

static void note_absent(struct dstb_rescue *rescue, const struct assembly *as,
			const struct dstb_core *core)
{
	u32 number, i;

	*rescue = (struct dstb_rescue) {
		.dry_run = rescue->dry_run, .named_only = rescue->named_only,
		.abandons = as->election.needs_rescue,
		.no_quorum = as->election.forced && !as->election.unanimous,
	};
	for (i = 0; i < as->vol->set.nr_data; i++) {
		number = as->vol->set.nodes[i]->number;
		if (!core->members[i].link && !(core->members[i].marks & DSTB_MARK_ABANDONED))
			rescue->absent[number / BITS_PER_BYTE] |= BIT(number % BITS_PER_BYTE);
	}
}

/**
 * dstb_assembly_rescue() - find out what an assembly costs, and give the absent nodes up if it must
 * @as:		the assembly, after its last election
 * @cfg:	its configuration. @cfg->rescue gets the cost
 * @core:	after dstb_core_assemble(). Unless this is a dry run, that of the volume
 * @errmsg:	gets the message of an error
 *
 * Context: process; sleeps. Writes nothing to the disks.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_assembly_rescue(struct assembly *as, struct dstb_volume_config *cfg,
			 const struct dstb_core *core, struct dstb_errmsg *errmsg)
{
	struct scan *scan;
	struct dstb_rescue_cost cost;
	int err;

	note_absent(&cfg->rescue, as, core);
	if (!as->election.needs_rescue)
		return 0;
	scan = kvzalloc(sizeof(*scan), GFP_KERNEL);
	if (!scan)
		return -ENOMEM;
	scan->geo = &as->map->geo;
	err = dstb_has_parity(scan->geo) ? scan_shards(scan, as, core, cfg->risk) :
					   scan_copies(scan, as, errmsg);
	if (!err) {
		dstb_core_forecast_rescue(core, &scan->stale, &cost);
		count_sectors(&cfg->rescue, scan->geo, &cost);
		if (!cfg->rescue.dry_run)
			give_up(as, &cfg->rescue, scan, &cost);
	}
	free_scan(scan);
	return err;
}
