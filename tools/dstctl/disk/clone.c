// SPDX-License-Identifier: GPL-2.0
/*
 * Makes the snapshot of a node a node of a new volume. That volume has only the nodes whose
 * snapshots take part, so it starts with a quorum. It keeps no id and no address of its origin.
 *
 * With parity, the number of shards can't fall. So the other nodes stay as members without a disk
 * or a vote, until the operator replaces them.
 *
 * A node takes part twice if its snapshot was copied to another machine. These twins become two
 * nodes with the same slots.
 *
 * Each machine computes the same record, without asking another one. The new map goes to the side
 * that is not in use. So the first superblock changes everything at once.
 */
#include <stdlib.h>
#include <unistd.h>
#include <uuid/uuid.h>

#include "disk/disk.h"
#include "lib/name.h"

/**
 * struct cloning - a disk that becomes a clone
 * @path:	the disk
 * @request:	what the operator wants
 * @uuid:	of the new volume
 * @stays:	for each index of @old, whether the clone has that node
 * @twins:	how often it has it more than once
 * @nr_twins:	the sum of these
 * @index:	and its first index there
 * @map:	the map of @old, and then that of @new
 * @old:	the superblock that the disk has
 * @new:	the one that it gets
 */
struct cloning {
	const char *path;
	const struct clone_request *request;
	uuid_t uuid;
	bool stays[DST_DISK_MAX_NODES];
	u8 twins[DST_DISK_MAX_NODES];
	u32 nr_twins;
	u32 index[DST_DISK_MAX_NODES];
	struct dstb_map map;
	struct dstb_super old;
	struct dstb_super new;
};

/* ---- checks ---- */

static int choose_node(struct cloning *c, unsigned long number)
{
	const struct dstb_record *record = &c->old.label.record;
	u32 i = 0;

	while (i < record->nr && c->old.nodes[i].number != number)
		i++;
	if (i == record->nr || dstb_record_is_witness(record, i))
		return refuse("--nodes: volume %s had no node %lu with data", c->old.name, number);
	if (i != c->old.index && !dstb_label_is_quiesced(&c->old.label))
		return refuse("'%s' is not from a 'volume quiesce', so it fits no other disk. %s",
			      c->path, "Clone it alone, without --nodes");
	if (i != c->old.index && !dstb_record_in_sync(record, i))
		return refuse("--nodes: node %lu was not in sync. Leave it out", number);
	if (i != c->old.index && !c->request->uuid)
		return refuse("several nodes need the same new --uuid. 'uuidgen' makes one");
	if (c->stays[i] && (dstb_has_parity(&c->old.geo) || !c->request->uuid ||
			    c->map.used[i] < c->map.geo.nr_extents ||
			    !dstb_label_is_quiesced(&c->old.label)))
		return refuse("--nodes: node %lu is named twice", number);
	c->twins[i] += c->stays[i];
	c->nr_twins += c->stays[i];
	c->stays[i] = true;
	return 0;
}

static int choose_nodes(struct cloning *c)
{
	const char *next = c->request->nodes;
	unsigned long number, count = 0;
	char *end;

	if (dstb_has_parity(&c->old.geo) && (!next || !dstb_label_is_quiesced(&c->old.label)))
		return refuse("volume %s has parity, so a clone needs %u or more %s", c->old.name,
			      c->old.geo.data, "--nodes, all from one 'volume quiesce'");
	c->stays[c->old.index] = !next;
	for (; next; next = *end ? end + 1 : NULL) {
		number = strtoul(next, &end, 10);
		if (end == next || (*end && *end != ','))
			return refuse("--nodes: '%s' is not a list such as 0,1", c->request->nodes);
		if (choose_node(c, number))
			return EXIT_REFUSED;
		if (++count > c->old.geo.copies && c->nr_twins)
			return refuse("--nodes: volume %s had only %u copies", c->old.name,
				      c->old.geo.copies);
	}
	if (!c->stays[c->old.index] || c->request->twin > c->twins[c->old.index])
		return refuse("'%s' is node %u, and --nodes does not name it", c->path,
			      dstb_super_number(&c->old));
	if (!dstb_map_covers(&c->map, c->stays, c->old.label.record.nr, DSTB_ANY_NODE))
		return refuse("the clone would lack data of volume %s. Name more --nodes",
			      c->old.name);
	return 0;
}

/*
 * Takes the flag of a quiesce as proof that the disk is a snapshot. A real node that is unused has
 * that flag only if it has failed during a quiesce.
 */
static int check_is_snapshot(const struct cloning *c)
{
	if (dstb_label_is_quiesced(&c->old.label) || c->request->force)
		return 0;
	return refuse("'%s' may be the real node %u of volume %s, %s. %s", c->path,
		      dstb_super_number(&c->old), c->old.name, "which would LOSE that copy",
		      "If it is a snapshot, add --force");
}

/* ---- the new metadata ---- */

/*
 * Derives the new uuid of node @i. It depends on the generation and on the set of cloned nodes. So
 * a snapshot from another point in time, or one cloned with other --nodes, is no member.
 */
static void derive_uuid(const struct cloning *c, u32 i, u32 twin, uuid_t uuid)
{
	const struct dstb_gen *gen = &c->old.label.record.gen;
	struct {
		struct dst_disk_gen gen;
		uuid_t node;
		u8 times[DST_DISK_MAX_NODES];
	} seed = { .gen = { cpu_to_le64(gen->term), cpu_to_le64(gen->index) } };
	u32 k;

	uuid_copy(seed.node, c->old.nodes[i].uuid);
	seed.node[0] ^= (u8)twin;
	for (k = 0; k < DST_DISK_MAX_NODES; k++)
		seed.times[k] = (u8)(c->stays[k] + c->twins[k]);
	uuid_generate_sha1(uuid, c->uuid, (const char *)&seed, sizeof(seed));
}

static void add_node(struct cloning *c, u32 i, u32 twin)
{
	const struct dstb_super_node *old = &c->old.nodes[i];
	struct dstb_record *record = &c->new.label.record;
	u32 n = record->nr++;

	c->index[i] = n - twin;
	c->new.nodes[n] = (struct dstb_super_node) {
		.size = old->size, .weight = old->weight, .zone = old->zone, .number = (u8)n,
	};
	derive_uuid(c, i, twin, c->new.nodes[n].uuid);
	record->entries[n] = (struct dstb_entry) {
		.gen = record->gen, .flags = DST_DISK_NODE_IN_SYNC, .votes = DST_DISK_VOTE,
		.machine = twin ? 0 : c->old.label.record.entries[i].machine,
	};
	if (c->stays[i])
		return;
	record->entries[n].flags = DST_DISK_NODE_INVALID | DST_DISK_NODE_INCONSISTENT;
	record->entries[n].votes = 0;
}

static void make_record(struct cloning *c)
{
	struct dstb_record *record = &c->new.label.record;
	u32 i, twin;

	c->new.label.promised = DSTB_NO_WRITER;
	record->gen = (struct dstb_gen) { DSTB_NO_WRITER, c->old.label.record.gen.index };
	record->map_gen = record->gen;
	for (i = 0; i < c->old.label.record.nr && !dstb_record_is_witness(&c->old.label.record, i);
	     i++)
		for (twin = 0; (c->stays[i] || dstb_has_parity(&c->old.geo)) && twin <= c->twins[i];
		     twin++)
			add_node(c, i, twin);
	/*
	 * Where the bitmap says so, several copies may differ, for example after a failed write.
	 * Without a quiesce, the checksums there may be older than the data.
	 */
	if (record->nr == 1 && (!c->old.sums.salt || dstb_label_is_quiesced(&c->old.label)))
		record->flags = DST_DISK_CLEAN;
	/* Otherwise "sites" would make each node that is added without a zone asynchronous. */
	if (record->nr == 1)
		c->new.nodes[0].zone = 0;
	c->new.index = c->index[c->old.index] + c->request->twin;
	c->new.next_number = (u8)record->nr;
	uuid_copy(c->new.node, c->new.nodes[c->new.index].uuid);
}

static struct dstb_super_param *find_param(struct dstb_super *super, const char *name)
{
	u32 i;

	for (i = 0; i < super->nr_params; i++)
		if (!strcmp(super->params[i].name, name))
			return &super->params[i];
	return NULL;
}

/* The nodes that are left may be too few for more copies, or all be in one zone. */
static void lower_copies(struct dstb_super *super, u32 copies)
{
	struct dstb_super_param *param = find_param(super, "copies");

	if (super->geo.copies <= copies)
		return;
	/* Of DST's policies, only this one has a default of more than one copy. */
	if (!param && !strcmp(super->policy, "spread") && super->nr_params < DST_DISK_MAX_PARAMS) {
		param = &super->params[super->nr_params++];
		strcpy(param->name, "copies");
	}
	if (param)
		param->value = copies;
	super->geo.copies = (u8)copies;
}

/* Writes must not wait for the nodes that the clone lacks. */
static void lower_min_copies(struct cloning *c)
{
	struct dstb_super_param *param = find_param(&c->new, "min_copies");
	struct dstb_geometry *geo = &c->new.geo;

	while (geo->min_copies > c->nr_twins &&
	       !dstb_map_has_copies(&c->map, c->stays, c->old.label.record.nr, DSTB_ANY_NODE,
				    geo->min_copies - c->nr_twins))
		geo->min_copies--;
	if (param && param->value > geo->min_copies)
		param->value = geo->min_copies;
}

static void make_map(struct cloning *c)
{
	struct dstb_extent from, to;
	u32 extent, node, twin, k;

	for (extent = 0; extent < c->map.geo.nr_extents; extent++) {
		dstb_map_get(&c->map, extent, &from);
		to = from;
		to.nr = 0;
		for (k = 0; k < from.nr; k++) {
			node = dstb_slot_node(from.slots[k]);
			for (twin = 0; c->stays[node] && twin <= c->twins[node]; twin++)
				dstb_extent_add(&to, dstb_slot(c->index[node] + twin,
							       dstb_slot_index(from.slots[k])), 0);
		}
		dstb_map_set(&c->map, extent, &to);
	}
	lower_copies(&c->new, dstb_map_fewest(&c->map));
}

/* The list of lost sectors names nodes by a part of their ids. */
static u32 new_sector_holder(const struct cloning *c, u32 sector_holder)
{
	u32 old, new, i;

	for (i = 0; i < c->old.label.record.nr; i++) {
		old = (u32)dstb_disk_id(c->old.nodes[i].uuid) & ~DST_DISK_KEPT_MASK;
		new = (u32)dstb_disk_id(c->new.nodes[c->index[i]].uuid) & ~DST_DISK_KEPT_MASK;
		if (c->stays[i] && (sector_holder & ~DST_DISK_KEPT_MASK) == old)
			return new | (sector_holder & DST_DISK_KEPT_MASK);
	}
	return 0;
}

/*
 * Copies only the fields that are listed here. So a field that the superblock gains later can't
 * refer to the origin by accident.
 */
static void make_super(struct cloning *c)
{
	struct dstb_super *new = &c->new, *old = &c->old;
	u32 i, k;

	uuid_copy(new->volume, c->uuid);
	snprintf(new->name, sizeof(new->name), "%s", c->request->name);
	new->sequence = old->sequence;
	new->guest = c->request->guest && c->request->shared_ms;
	new->format = new->guest && !old->format ? DSTB_GUEST_FORMAT : old->format;
	new->geo = old->geo;
	new->journal = old->journal;
	/* The checksums stay valid, because each node keeps its size and its slots. */
	new->sums = old->sums;
	new->settings = old->settings;
	/* The host must not scan a clone: it has the labels and volume groups of its origin. */
	new->settings.of[DST_SET_SCAN_CONTENTS] = 0;
	new->failover_ms = c->request->shared_ms;
	new->shared = c->request->shared_ms;
	if (new->shared)
		new->settings.of[DST_SET_NO_WAIT] = 0;
	/* The snapshot that a rollback takes has the rollback's mark. Its clone must not. */
	new->settings.of[DST_SET_ROLLBACK] = 0;
	new->nr_params = old->nr_params;
	memcpy(new->params, old->params, sizeof(new->params));
	memcpy(new->policy, old->policy, sizeof(new->policy));
	make_record(c);
	lower_min_copies(c);
	if (!dstb_has_parity(&old->geo))
		make_map(c);
	new->map_crc = dstb_map_crc(&c->map);
	/* A single copy differs from no other. */
	if (new->label.record.nr > 1)
		new->scrub = old->scrub;
	new->nr_lost = old->nr_lost;
	memcpy(new->lost, old->lost, sizeof(new->lost));
	for (i = 0; i < new->nr_lost; i++)
		for (k = 0; k < DST_DISK_SECTOR_HOLDERS; k++)
			new->lost[i].sector_holders[k] =
				new_sector_holder(c, old->lost[i].sector_holders[k]);
}

/* ---- the steps ---- */

static int refuse_write(const struct cloning *c)
{
	return refuse("can't write '%s': %s. Correct that, and repeat the command", c->path,
		      errno == EPERM ? "it is read-only" : strerror(errno));
}

static int rewrite(struct cloning *c, int fd)
{
	const char *why = disk_why_inconsistent(&c->old);
	int side;

	if (why)
		return refuse("can't clone '%s': %s", c->path, why);
	if (!uuid_compare(c->uuid, c->old.volume))
		return refuse("--uuid: volume %s has this uuid. Give a new one", c->old.name);
	side = disk_read_map(c->path, &c->old, &c->map);
	if (side < 0)
		return refuse("can't clone '%s': its metadata is damaged", c->path);
	if (choose_nodes(c) || check_is_snapshot(c))
		return EXIT_REFUSED;
	make_super(c);
	c->new.map_side = !side;
	if (!disk_write_map(fd, &c->map, !side) || !disk_write_supers(fd, &c->new))
		return refuse_write(c);
	return 0;
}

/* @fd is -1 for a disk in use. */
static int take_steps(struct cloning *c, int fd)
{
	bool unused;

	if (disk_read_super(c->path, &c->old) != DSTB_DISK_VALID)
		return check_not_newer(c->path) ?:
		       refuse("can't clone '%s': it has no valid DST superblock", c->path);
	unused = c->old.label.promised == DSTB_NO_WRITER;
	/* After an interruption, the other superblock may still be that of the origin. */
	if (!strcmp(c->old.name, c->request->name) && (unused || fd < 0) &&
	    (c->request->uuid ? !uuid_compare(c->uuid, c->old.volume) : unused))
		return fd >= 0 && !disk_write_supers(fd, &c->old) ? refuse_write(c) : 0;
	if (fd < 0)
		return refuse_with(EBUSY, "'%s' is in use. Clone a snapshot of it", c->path);
	return rewrite(c, fd);
}

/**
 * disk_clone() - make a disk a node of a new volume, with the data that it has
 * @path:	a writable snapshot of a node
 * @request:	the new volume. If the disk belongs to it already, only what is left is done
 *
 * Return: an exit status. An error has been printed.
 */
int disk_clone(const char *path, const struct clone_request *request)
{
	struct cloning *c;
	int status, fd;
	uuid_t uuid;

	if (!dstb_name_len(request->name, DST_VOLUME_NAME_MAX + 1) ||
	    !strcmp(request->name, ".") || !strcmp(request->name, ".."))
		return refuse("'%s' is not a name for a volume", request->name);
	if (!request->uuid)
		uuid_generate_random(uuid);
	else if (!parse_uuid(request->uuid, uuid) || uuid_is_null(uuid))
		return refuse("--uuid: '%s' is not a uuid", request->uuid);
	c = calloc(1, sizeof(*c));
	if (!c)
		return refuse("out of memory");
	c->path = path;
	c->request = request;
	uuid_copy(c->uuid, uuid);
	fd = disk_open_unused(path);
	status = fd < 0 && errno != EBUSY ? refuse_write(c) : take_steps(c, fd);
	if (fd >= 0)
		close(fd);
	free(c->map.entries);
	free(c);
	return status;
}
