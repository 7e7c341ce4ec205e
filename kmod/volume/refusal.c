// SPDX-License-Identifier: GPL-2.0
/*
 * Says why the disks of an assembly can't start their volume. The errno tells the caller which
 * option may help.
 */
#include "volume/assembly.h"

/* Names a disk of the command. Its place there may be the number of another node. */
const char *dstb_name_of(const struct assembly *as, u32 i, struct dstb_disk_name *name)
{
	return dstb_location_name(&as->nodes[i].at, name);
}

static const char *first_error(const struct assembly *as)
{
	u32 i;

	for (i = 0; i < as->nr; i++)
		if (as->left_out[i].why[0] && !as->left_out[i].unnamed)
			return as->left_out[i].why;
	return NULL;
}

/* The operator can often repair a node that has answered. So its error goes before the others. */
static const char *most_useful_error(const struct assembly *as)
{
	u32 i;

	for (i = 0; i < as->nr; i++)
		if (as->left_out[i].why[0] && !as->left_out[i].unreachable &&
		    !as->left_out[i].unnamed)
			return as->left_out[i].why;
	return first_error(as);
}

/* Returns an error unless the disks are different nodes of one volume. */
int dstb_check_same_volume(const struct assembly *as, struct dstb_errmsg *errmsg)
{
	struct dstb_disk_name x, y;
	u32 i, j;

	for (i = 0; i < as->nr; i++) {
		for (j = 0; j < i; j++) {
			const struct dstb_candidate *a = &as->all[i], *b = &as->all[j];

			if (!a->valid || !b->valid)
				continue;
			if (memcmp(a->super->volume, b->super->volume, sizeof(a->super->volume)))
				return dstb_error(errmsg, -EMEDIUMTYPE,
						  "nodes %s and %s belong to different volumes with the same name",
						  dstb_name_of(as, j, &x), dstb_name_of(as, i, &y));
			if (a->super->label.id == b->super->label.id)
				return dstb_error(errmsg, -EEXIST,
						  "nodes %s and %s are the same disk, or one is a clone. Give only one of them",
						  dstb_name_of(as, j, &x), dstb_name_of(as, i, &y));
		}
	}
	return 0;
}

/* Estimates the bytes of the tables that grow with the numbers in a superblock. */
static u64 table_bytes(const struct dstb_super *super)
{
	const struct dstb_geometry *geo = &super->geo;
	u32 nr = super->label.record.nr, i;
	/* The volume has about eight bits for each region. Each node has three, and two a slot. */
	u64 bits = (8ULL + 3 * nr) * dstb_disk_regions(geo);

	for (i = 0; i < nr; i++)
		bits += 2 * dstb_geometry_slots(geo, super->nodes[i].size);
	return bits / BITS_PER_BYTE + dstb_entries_bytes(geo, geo->nr_extents) +
	       geo->nr_extents * sizeof(struct dstb_extent_lock) +
	       dstb_geometry_stripes_sectors(geo, geo->nr_extents) * SECTOR_SIZE;
}

/*
 * Gives @map the shape that disk @i names, and memory. Returns 0 or -ENOMEM. Any superblock can ask
 * for tables of gigabytes, and vmalloc() would kill processes for them. A change of the layout
 * needs them twice. Small volumes are not checked, so they still start while memory is short.
 */
int dstb_assembly_alloc_map(const struct assembly *as, u32 i, struct dstb_map *map,
			    struct dstb_errmsg *errmsg)
{
	u64 needed = 2 * table_bytes(as->all[i].super);
	struct dstb_disk_name name;

	map->geo = as->all[i].super->geo;
	if (needed > SZ_32M && needed >> PAGE_SHIFT > si_mem_available())
		return dstb_error(errmsg, -ENOMEM,
				  "the volume on %s needs %llu MiB of available memory. Free some, or assemble without that disk if the volume is not so large",
				  dstb_name_of(as, i, &name), needed >> 20);
	map->entries = dstb_map_alloc(&map->geo);
	return map->entries ? 0 : -ENOMEM;
}

static int report_no_quorum(const struct assembly *as, struct dstb_errmsg *errmsg)
{
	const struct dstb_record *record = &as->best->super->label.record;
	const char *error = most_useful_error(as);
	struct dstb_disk_name name;
	u32 i;

	for (i = 0; i < as->nr; i++) {
		if (!as->labels[i] ||
		    dstb_record_find(record, as->labels[i]->id) < record->nr)
			continue;
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "%s is no longer part of the volume. Assemble without it",
				  dstb_name_of(as, i, &name));
	}
	if (2 * as->election.votes > record->nr)
		return dstb_error(errmsg, -EAGAIN,
				  "%u of %u nodes are available, but they have no majority of the votes: the nodes of a machine share one%s%s",
				  as->election.votes, record->nr, error ? "; " : "", error ?: "");
	return dstb_error(errmsg, -EAGAIN, "only %u of %u nodes are available%s%s",
			  as->election.votes, record->nr,
			  error ? "; " : ", and more than half are needed", error ?: "");
}

static int report_no_copy(const struct assembly *as, struct dstb_errmsg *errmsg)
{
	u32 index = as->election.failed_member, number = as->best->super->nodes[index].number;
	const char *error = first_error(as);

	if (as->election.found[index] == DSTB_FOUND_INVALID)
		return dstb_error(errmsg, -ENODATA,
				  "the disk of node %u is an old copy. Assemble with the current disk",
				  number);
	if (dstb_has_parity(&as->best->super->geo))
		return dstb_error(errmsg, -ENODATA,
				  "some data has fewer than %u current shards without node %u%s%s",
				  as->best->super->geo.data, number,
				  error ? "; " : ". Assemble with the missing nodes", error ?: "");
	if (error)
		return dstb_error(errmsg, -ENODATA, "node %u has the only copy; %s", number, error);
	return dstb_error(errmsg, -ENODATA,
			  "node %u is missing, and no other node has its data. Assemble with that node",
			  number);
}

/*
 * The shards of a disk that was rolled back don't fit the current ones, so a rescue would overwrite
 * them. Returns -EMEDIUMTYPE if such disks have enough shards of each extent: they may be a
 * complete older version of the volume.
 */
static int check_old_shards(const struct assembly *as, struct dstb_errmsg *errmsg)
{
	const struct dstb_super *super = as->best->super;
	const struct dstb_record *record = &super->label.record;
	DECLARE_BITMAP(numbers, DSTB_MAX_NODES) = {};
	bool old[DSTB_MAX_MEMBERS] = {};
	u32 index, i;

	if (!as->map || !dstb_has_parity(&super->geo))
		return 0;
	for (i = 0; i < as->nr; i++) {
		index = as->labels[i] ? dstb_record_find(record, as->labels[i]->id) : record->nr;
		if (index == record->nr || as->election.found[index] != DSTB_FOUND_INVALID ||
		    !dstb_label_is_whole(as->labels[i]))
			continue;
		old[index] = true;
		__set_bit(super->nodes[index].number, numbers);
	}
	if (!dstb_map_covers(as->map, old, record->nr, DSTB_ANY_NODE))
		return 0;
	return dstb_advise(errmsg, -EMEDIUMTYPE, DST_ADVICE_OLD_SHARDS,
			   "the disks of the nodes %*pbl are old copies, and fit no newer one",
			   DSTB_MAX_NODES, numbers);
}

/* Returns -EMEDIUMTYPE if not even a rescue can start a volume with parity. */
static int check_enough_disks(const struct assembly *as, enum dstb_risk risk,
			      struct dstb_errmsg *errmsg)
{
	u32 given = 0, i;

	for (i = 0; i < as->nr; i++)
		given += !!as->labels[i];
	if (!(risk & DSTB_RISK_DATA_LOSS) || given >= as->best->super->geo.data || first_error(as))
		return 0;
	return dstb_advise(errmsg, -EMEDIUMTYPE, DST_ADVICE_SALVAGE,
			   "no data has its %u shards on %u disks, so the volume can't start from these",
			   as->best->super->geo.data, given);
}

static int elect(struct assembly *as, enum dstb_risk risk, struct dstb_errmsg *errmsg)
{
	enum dstb_outcome outcome = dstb_elect(&as->election, as->labels, as->nr, risk, as->map);
	const char *error = most_useful_error(as);

	as->best = &as->all[as->election.winner];
	switch (outcome) {
	case DSTB_ELECTED:
		/* Another node that was given may have newer data, and be only unreachable. */
		if (as->election.needs_rescue && error)
			return dstb_error(errmsg, -EHOSTDOWN, "%s", error);
		return as->election.needs_rescue ? check_old_shards(as, errmsg) : 0;
	case DSTB_NO_LABEL:
		if (error)
			dstb_set_error_msg(errmsg, "no node is available; %s", error);
		else
			dstb_set_error_msg(errmsg, "no node has a superblock of this volume");
		return -ENODEV;
	case DSTB_NO_QUORUM:
		return report_no_quorum(as, errmsg);
	case DSTB_SPLIT_BRAIN:
		return dstb_advise(errmsg, -ENOTUNIQ, DST_ADVICE_SPLIT_BRAIN,
				   "split brain: the nodes were written independently");
	case DSTB_NO_COPY:
		return check_old_shards(as, errmsg) ?: check_enough_disks(as, risk, errmsg) ?:
		       report_no_copy(as, errmsg);
	}
	return 0;
}

/* Elects a record from the labels, and sets as->best. Returns 0, or why the volume can't start. */
int dstb_assembly_elect(struct assembly *as, enum dstb_risk risk, struct dstb_errmsg *errmsg)
{
	int err = elect(as, risk, errmsg);
	u32 i;

	/* The message has the error of a node that was left out. */
	for (i = 0; err && i < as->nr && !errmsg->advice; i++)
		errmsg->advice = as->left_out[i].advice;
	return err;
}
