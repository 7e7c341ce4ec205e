// SPDX-License-Identifier: GPL-2.0
/*
 * Encodes, decodes and validates superblocks and bitmap sectors. All functions are pure.
 */
#include "format/superblock.h"
#include "lib/name.h"

#ifdef __KERNEL__
#include <linux/crc32c.h>
#include <linux/string.h>
#include <asm/byteorder.h>
#endif

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS << 9)
#define HEAD_BYTES	offsetof(struct dst_disk_super, index)
#define MAX_SECTORS	(8ULL << (60 - 9)) /* 8 EiB: no block device has more */
#define RECORD_FLAGS	(DST_DISK_CLEAN | DST_DISK_QUIESCED)
#define MODES		DST_DISK_MOVING
/* flags of a node */
#define NOT_IN_RECORD	(DST_DISK_NODE_LEAVING | DST_DISK_NODE_ASYNC | DST_DISK_NODE_EXCUSED | \
			 DST_DISK_NODE_BLANK | DST_DISK_NODE_UNWRITABLE)
#define MAX_WEIGHT	1000000 /* the limit of netlink, on which policies rely */

/* dstb_disk_pick() compares the address, to tell this result from damage. */
static const char needs_newer[] = "needs a newer DST";

static bool is_zero(const void *data, size_t len)
{
	const u8 *p = data;

	return !len || (!p[0] && !memcmp(p, p + 1, len - 1));
}

/* The crc field itself counts as zero. */
static u32 crc_of(const struct dst_disk_super *disk, u32 bytes)
{
	static const u8 zeros[sizeof(disk->crc)];
	u32 before = offsetof(struct dst_disk_super, crc), after = before + sizeof(zeros), crc;

	crc = crc32c(~0U, disk, before);
	crc = crc32c(crc, zeros, sizeof(zeros));
	return ~crc32c(crc, (const u8 *)disk + after, bytes - after);
}

static struct dst_disk_gen put_gen(struct dstb_gen gen)
{
	return (struct dst_disk_gen) { cpu_to_le64(gen.term), cpu_to_le64(gen.index) };
}

static struct dstb_gen get_gen(struct dst_disk_gen gen)
{
	return (struct dstb_gen) { le64_to_cpu(gen.term), le64_to_cpu(gen.index) };
}

/**
 * dstb_disk_id() - the permanent id of a node
 * @uuid:	the uuid of its disk
 *
 * Context: any.
 * Return: the id.
 */
u64 dstb_disk_id(const u8 *uuid)
{
	__le64 id;

	memcpy(&id, uuid, sizeof(id));
	return le64_to_cpu(id);
}

/* @to is zeroed. Stale bytes behind the end of @from must not reach the disk. */
static void put_name(char *to, const char *from, size_t size)
{
	memcpy(to, from, strnlen(from, size - 1));
}

/**
 * dstb_disk_bytes() - length of an encoded superblock, without its extensions
 * @nr_nodes:	nodes of the layout
 * @nr_lost:	its entries for lost sectors
 *
 * Context: any.
 * Return: bytes, not rounded.
 */
u32 dstb_disk_bytes(u32 nr_nodes, u32 nr_lost)
{
	return sizeof(struct dst_disk_super) + nr_nodes * sizeof(struct dst_disk_node) +
	       nr_lost * sizeof(struct dst_disk_lost);
}

/* Returns false if the extensions of a later release leave no room for those of this one. */
bool dstb_super_has_room(const struct dstb_super *super, bool guest)
{
	return super->extension_bytes + DSTB_SUMS_BYTES + guest * DSTB_WRITERS_BYTES <=
	       DST_DISK_EXTENSION_BYTES;
}

/* Returns the length of @super when it is encoded. */
u32 dstb_super_bytes(const struct dstb_super *super)
{
	return dstb_disk_bytes(super->label.record.nr, super->nr_lost) + super->extension_bytes +
	       dstb_sums_bytes(&super->sums) + super->guest * DSTB_WRITERS_BYTES;
}

/**
 * dstb_disk_max_lost() - measure the room that a superblock has for lost sectors
 * @nr_nodes:	nodes of the layout
 *
 * Context: any.
 * Return: the most entries.
 */
u32 dstb_disk_max_lost(u32 nr_nodes)
{
	u32 left = COPY_BYTES - DST_DISK_EXTENSION_BYTES - dstb_disk_bytes(nr_nodes, 0);
	u32 fit = left / sizeof(struct dst_disk_lost);

	return fit < DST_DISK_MAX_LOST ? fit : DST_DISK_MAX_LOST;
}

static void put_node(struct dst_disk_node *disk, const struct dstb_super_node *node)
{
	memcpy(disk->uuid, node->uuid, sizeof(disk->uuid));
	disk->size = cpu_to_le64(node->size);
	disk->weight = cpu_to_le32(node->weight);
	disk->zone = cpu_to_le32(node->zone);
	disk->flags = cpu_to_le16((node->leaving ? DST_DISK_NODE_LEAVING : 0) |
				  (node->excused ? DST_DISK_NODE_EXCUSED : 0) |
				  (node->blank ? DST_DISK_NODE_BLANK : 0) |
				  (node->unwritable ? DST_DISK_NODE_UNWRITABLE : 0) |
				  (node->async ? DST_DISK_NODE_ASYNC : 0));
	disk->outdated = cpu_to_le32(node->outdated);
	disk->number = cpu_to_le16(node->number);
	disk->location = node->location;
}

static void put_roles(struct dst_disk_super *disk, const struct dstb_super *super)
{
	disk->failover_ms = cpu_to_le32(super->failover_ms);
	disk->mode = cpu_to_le32(super->mode | (super->shared ? DST_DISK_SHARED : 0));
	disk->primary.successor = cpu_to_le32(super->successor);
	disk->primary.location = super->primary_at;
	disk->primary.node = cpu_to_le64(super->primary_node);
	put_name(disk->primary.host, super->primary_host, sizeof(disk->primary.host));
}

static void put_map(struct dst_disk_super *disk, const struct dstb_super *super)
{
	const struct dstb_geometry *geo = &super->geo;

	disk->block_size = cpu_to_le32(geo->block_size);
	disk->copies = cpu_to_le32(geo->copies);
	disk->capacity = cpu_to_le64(geo->capacity);
	disk->region_shift = cpu_to_le32(dstb_geometry_region_shift(geo));
	disk->data_offset = cpu_to_le32(geo->data_offset);
	disk->map.gen = put_gen(super->label.record.map_gen);
	disk->map.nr_extents = cpu_to_le32(geo->nr_extents);
	disk->map.crc = cpu_to_le32(super->map_crc);
	disk->map.side = cpu_to_le32(super->map_side);
	disk->map.extent_shift = cpu_to_le32(geo->shift);
	disk->map.width = cpu_to_le32(geo->width);
	disk->map.columns = cpu_to_le32(geo->columns);
	disk->map.chunk = cpu_to_le32(geo->chunk);
	disk->map.min_copies = cpu_to_le32(geo->min_copies);
	disk->parity.data = cpu_to_le64(geo->data);
	disk->parity.journal = cpu_to_le64(super->journal.id);
	disk->parity.tail = cpu_to_le64(super->journal.position);
}

static void put_label(struct dst_disk_super *disk, const struct dstb_label *label)
{
	const struct dstb_record *record = &label->record;
	u32 i;

	disk->promised = cpu_to_le64(label->promised);
	disk->later.member = cpu_to_le64(label->later.member);
	disk->later.timeline = cpu_to_le64(label->later.timeline);
	disk->gen = put_gen(record->gen);
	disk->flags = cpu_to_le32(record->flags);
	disk->nr_nodes = cpu_to_le32(record->nr);
	disk->votes_gone = cpu_to_le32(record->votes_gone);
	disk->nr_before = cpu_to_le32(record->nr_before);
	for (i = 0; i < DST_DISK_FORKS; i++) {
		disk->forks[i].timeline = cpu_to_le64(record->forks[i].timeline);
		disk->forks[i].from = put_gen(record->forks[i].from);
	}
	for (i = 0; i < record->nr; i++) {
		disk->nodes[i].flags |= cpu_to_le16(record->entries[i].flags);
		disk->nodes[i].votes = cpu_to_le16(record->entries[i].votes);
		disk->nodes[i].votes_before = cpu_to_le16(record->entries[i].votes_before);
		disk->nodes[i].machine = cpu_to_le16(record->entries[i].machine);
		disk->nodes[i].rank = cpu_to_le16(record->entries[i].rank);
		disk->nodes[i].gen = put_gen(record->entries[i].gen);
		disk->nodes[i].bitmap_seq = cpu_to_le64(record->entries[i].bitmap_seq);
	}
}

static void put_lost(struct dst_disk_super *disk, const struct dstb_super *super)
{
	struct dst_disk_lost *lost = (void *)&disk->nodes[super->label.record.nr];
	u32 i, k;

	disk->nr_lost = cpu_to_le32(super->nr_lost);
	for (i = 0; i < super->nr_lost; i++) {
		lost[i].first = cpu_to_le64(super->lost[i].first);
		lost[i].sectors = cpu_to_le64(super->lost[i].sectors);
		for (k = 0; k < DST_DISK_SECTOR_HOLDERS; k++)
			lost[i].sector_holders[k] = cpu_to_le32(super->lost[i].sector_holders[k]);
	}
}

static void put_extensions(u8 *end, const struct dstb_super *super)
{
	u8 *own = end - dstb_sums_bytes(&super->sums);

	dstb_put_sums((struct dst_disk_extension *)own, &super->sums);
	if (super->guest) {
		own -= DSTB_WRITERS_BYTES;
		dstb_put_writers((struct dst_disk_extension *)own, &super->writers);
	}
	memcpy(own - super->extension_bytes, super->extensions, super->extension_bytes);
}

/**
 * dstb_disk_encode() - encode a superblock
 * @super:	the contents; not checked here, but dstb_disk_decode() must accept them
 * @buf:	gets the superblock; has room for dstb_super_bytes(), and is aligned to 8 bytes
 *
 * Context: any.
 * Return: bytes that were written to @buf.
 */
u32 dstb_disk_encode(const struct dstb_super *super, void *buf)
{
	u32 bytes = dstb_super_bytes(super), i;
	struct dst_disk_super *disk = buf;

	memset(disk, 0, bytes);
	memcpy(disk->magic, DST_DISK_MAGIC, sizeof(disk->magic));
	disk->version = cpu_to_le32(DST_DISK_VERSION);
	disk->bytes = cpu_to_le32(bytes);
	disk->sequence = cpu_to_le64(super->sequence);
	disk->writer = cpu_to_le64(dstb_release());
	disk->format = cpu_to_le64(super->format);
	memcpy(disk->volume, super->volume, sizeof(disk->volume));
	memcpy(disk->node, super->node, sizeof(disk->node));
	put_name(disk->name, super->name, sizeof(disk->name));
	disk->index = cpu_to_le32(super->index);
	disk->next_number = cpu_to_le64(super->next_number);
	disk->nr_params = cpu_to_le32(super->nr_params);
	disk->scrub.time = cpu_to_le64(super->scrub.time);
	disk->scrub.mismatched = cpu_to_le64(super->scrub.mismatched);
	disk->scrub.repaired = cpu_to_le64(super->scrub.repaired);
	disk->scrub.skipped = cpu_to_le64(super->scrub.skipped);
	disk->scrub.unreadable = cpu_to_le64(super->scrub.unreadable);
	put_name(disk->policy, super->policy, sizeof(disk->policy));
	for (i = 0; i < super->nr_params; i++) {
		put_name(disk->params[i].name, super->params[i].name, sizeof(disk->params[i].name));
		disk->params[i].value = cpu_to_le64(super->params[i].value);
	}
	for (i = 0; i < super->label.record.nr; i++)
		put_node(&disk->nodes[i], &super->nodes[i]);
	for (i = 0; i < DST_NR_SETTINGS; i++)
		disk->settings[i] = cpu_to_le64(super->settings.of[i]);
	put_label(disk, &super->label);
	put_map(disk, super);
	put_roles(disk, super);
	put_lost(disk, super);
	put_extensions((u8 *)buf + bytes, super);
	disk->crc = cpu_to_le32(crc_of(disk, bytes));
	return bytes;
}

/**
 * dstb_disk_set_sequence() - change the sequence number of an encoded superblock
 * @buf:	from dstb_disk_encode()
 * @sequence:	the new number
 *
 * Context: any.
 */
void dstb_disk_set_sequence(void *buf, u64 sequence)
{
	struct dst_disk_super *disk = buf;

	disk->sequence = cpu_to_le64(sequence);
	disk->crc = cpu_to_le32(crc_of(disk, le32_to_cpu(disk->bytes)));
}

/* Checks that the superblock is as its writer has left it. */
static const char *check_intact(const struct dst_disk_super *disk, u32 len)
{
	u32 bytes;

	if (len < sizeof(*disk))
		return "truncated";
	if (memcmp(disk->magic, DST_DISK_MAGIC, sizeof(disk->magic)))
		return "bad magic";
	if (dstb_disk_is_adopting(disk))
		return "its adoption was interrupted, and must be repeated";
	bytes = le32_to_cpu(disk->bytes);
	if (bytes < HEAD_BYTES || bytes > len)
		return "length out of bounds";
	return le32_to_cpu(disk->crc) == crc_of(disk, bytes) ? NULL : "bad crc";
}

/* Returns true if the @len bytes of a copy begin with a superblock of any release. */
bool dstb_disk_is_intact(const void *buf, u32 len)
{
	return !check_intact(buf, len);
}

/* Checks that the superblock has a known format, and that its counts are in bounds. */
static const char *check_frame(const struct dst_disk_super *disk)
{
	u32 bytes = le32_to_cpu(disk->bytes), nr_nodes;

	if (le32_to_cpu(disk->version) > DST_DISK_VERSION || disk->reserved ||
	    le64_to_cpu(disk->format) > dstb_newest_format())
		return needs_newer;
	if (le32_to_cpu(disk->version) != DST_DISK_VERSION)
		return "written by a DST before 1.0, whose format is not supported";
	if (bytes < sizeof(*disk))
		return "length out of bounds";
	nr_nodes = le32_to_cpu(disk->nr_nodes);
	if (!nr_nodes || nr_nodes > DST_DISK_MAX_NODES ||
	    le32_to_cpu(disk->nr_before) > DST_DISK_MAX_NODES)
		return "number of nodes out of bounds";
	if (le64_to_cpu(disk->parity.data) > DST_DISK_MAX_DATA)
		return "number of shards out of bounds";
	if (le32_to_cpu(disk->nr_lost) > dstb_disk_max_lost(nr_nodes))
		return "number of lost sectors out of bounds";
	if (bytes - dstb_disk_bytes(nr_nodes, le32_to_cpu(disk->nr_lost)) >
	    DST_DISK_EXTENSION_BYTES)
		return "length does not fit the number of nodes";
	if (le32_to_cpu(disk->nr_params) > DST_DISK_MAX_PARAMS)
		return "number of parameters out of bounds";
	return NULL;
}

/* Unused fields must be zero, because a later version may give them a meaning. */
static const char *check_unused(const struct dst_disk_super *disk)
{
	u32 nr_nodes = le32_to_cpu(disk->nr_nodes), nr_params = le32_to_cpu(disk->nr_params), i;
	u32 most_before = disk->nr_before ? DST_DISK_VOTE : 0;

	if (le32_to_cpu(disk->flags) & ~RECORD_FLAGS ||
	    le32_to_cpu(disk->mode) & ~(DST_DISK_SHARED | MODES))
		return "unknown flag";
	if (le32_to_cpu(disk->votes_gone) > most_before)
		return "votes out of bounds";
	if (le64_to_cpu(disk->next_number) >= DST_DISK_MAX_NODES)
		return "number of a node out of bounds";
	if (!is_zero(&disk->params[nr_params],
		     (DST_DISK_MAX_PARAMS - nr_params) * sizeof(disk->params[0])))
		return "unused parameter not zero";
	for (i = DST_NR_SETTINGS; i < DST_DISK_MAX_SETTINGS; i++)
		if (disk->settings[i])
			return "unknown setting";
	for (i = 0; i < nr_nodes; i++) {
		const struct dst_disk_node *node = &disk->nodes[i];

		if (le16_to_cpu(node->flags) & ~(DST_DISK_NODE_IN_SYNC | DST_DISK_NODE_WITNESS |
						 DST_DISK_NODE_INVALID |
						 DST_DISK_NODE_SYNCING | NOT_IN_RECORD |
						 DST_DISK_NODE_INCONSISTENT |
						 DST_DISK_NODE_ABANDONED))
			return "unknown flag of a node";
		if (!is_zero(node->reserved, sizeof(node->reserved)))
			return "unknown field of a node";
		if (le16_to_cpu(node->rank) > 0xff ||
		    (node->rank &&
		     le16_to_cpu(node->flags) & (DST_DISK_NODE_IN_SYNC | DST_DISK_NODE_WITNESS)))
			return "invalid rank of a node";
		if (le16_to_cpu(node->votes) > DST_DISK_VOTE ||
		    le16_to_cpu(node->votes_before) > most_before)
			return "votes out of bounds";
		if (le16_to_cpu(node->machine) > DST_DISK_MAX_NODES)
			return "machine of a node out of bounds";
		if (le16_to_cpu(node->number) >= DST_DISK_MAX_NODES)
			return "number of a node out of bounds";
	}
	return NULL;
}

static void get_node(struct dstb_super_node *node, const struct dst_disk_node *disk)
{
	memcpy(node->uuid, disk->uuid, sizeof(node->uuid));
	node->size = le64_to_cpu(disk->size);
	node->weight = le32_to_cpu(disk->weight);
	node->zone = le32_to_cpu(disk->zone);
	node->outdated = le32_to_cpu(disk->outdated);
	node->number = le16_to_cpu(disk->number);
	node->blank = le16_to_cpu(disk->flags) & DST_DISK_NODE_BLANK;
	node->leaving = le16_to_cpu(disk->flags) & DST_DISK_NODE_LEAVING;
	node->excused = le16_to_cpu(disk->flags) & DST_DISK_NODE_EXCUSED;
	node->async = le16_to_cpu(disk->flags) & DST_DISK_NODE_ASYNC;
	node->unwritable = le16_to_cpu(disk->flags) & DST_DISK_NODE_UNWRITABLE;
	node->location = disk->location;
}

static void get_roles(struct dstb_super *super, const struct dst_disk_super *disk)
{
	super->failover_ms = le32_to_cpu(disk->failover_ms);
	super->shared = le32_to_cpu(disk->mode) & DST_DISK_SHARED;
	super->mode = le32_to_cpu(disk->mode) & MODES;
	super->successor = le32_to_cpu(disk->primary.successor);
	super->primary_at = disk->primary.location;
	super->primary_node = le64_to_cpu(disk->primary.node);
	memcpy(super->primary_host, disk->primary.host, sizeof(super->primary_host));
}

/* A number that is too large for its member becomes 0, which is invalid. */
static u32 get_small(__le32 number, u32 max)
{
	return le32_to_cpu(number) <= max ? le32_to_cpu(number) : 0;
}

static void get_map(struct dstb_super *super, const struct dst_disk_super *disk)
{
	struct dstb_geometry *geo = &super->geo;

	geo->block_size = le32_to_cpu(disk->block_size);
	geo->copies = get_small(disk->copies, DST_DISK_MAX_WIDTH);
	geo->capacity = le64_to_cpu(disk->capacity);
	geo->data_offset = le32_to_cpu(disk->data_offset);
	super->label.record.map_gen = get_gen(disk->map.gen);
	geo->nr_extents = le32_to_cpu(disk->map.nr_extents);
	super->map_crc = le32_to_cpu(disk->map.crc);
	super->map_side = le32_to_cpu(disk->map.side);
	geo->shift = get_small(disk->map.extent_shift, 64);
	geo->width = get_small(disk->map.width, DST_DISK_MAX_WIDTH);
	geo->columns = get_small(disk->map.columns, DST_DISK_MAX_NODES);
	geo->chunk = le32_to_cpu(disk->map.chunk);
	geo->min_copies = get_small(disk->map.min_copies, DST_DISK_MAX_WIDTH);
	geo->data = le64_to_cpu(disk->parity.data);
	super->journal.id = le64_to_cpu(disk->parity.journal);
	super->journal.position = le64_to_cpu(disk->parity.tail);
}

static void get_label(struct dstb_label *label, const struct dst_disk_super *disk)
{
	struct dstb_record *record = &label->record;
	u32 i;

	label->id = dstb_disk_id(disk->node);
	label->promised = le64_to_cpu(disk->promised);
	label->bitmap_seq = DSTB_NO_BITMAP_SEQ;
	label->later.member = le64_to_cpu(disk->later.member);
	label->later.timeline = le64_to_cpu(disk->later.timeline);
	record->gen = get_gen(disk->gen);
	record->flags = le32_to_cpu(disk->flags) & RECORD_FLAGS;
	record->nr = le32_to_cpu(disk->nr_nodes);
	record->votes_gone = le32_to_cpu(disk->votes_gone);
	record->nr_before = le32_to_cpu(disk->nr_before);
	for (i = 0; i < DST_DISK_FORKS; i++) {
		record->forks[i].timeline = le64_to_cpu(disk->forks[i].timeline);
		record->forks[i].from = get_gen(disk->forks[i].from);
	}
	for (i = 0; i < record->nr; i++) {
		record->entries[i].id = dstb_disk_id(disk->nodes[i].uuid);
		record->entries[i].flags = le16_to_cpu(disk->nodes[i].flags) & ~NOT_IN_RECORD;
		record->entries[i].votes = le16_to_cpu(disk->nodes[i].votes);
		record->entries[i].votes_before = le16_to_cpu(disk->nodes[i].votes_before);
		record->entries[i].machine = le16_to_cpu(disk->nodes[i].machine);
		record->entries[i].rank = le16_to_cpu(disk->nodes[i].rank);
		record->entries[i].gen = get_gen(disk->nodes[i].gen);
		record->entries[i].bitmap_seq = le64_to_cpu(disk->nodes[i].bitmap_seq);
	}
}

static void get_lost(struct dstb_super *super, const struct dst_disk_super *disk)
{
	const struct dst_disk_lost *lost = (const void *)&disk->nodes[super->label.record.nr];
	u32 i, k;

	super->nr_lost = le32_to_cpu(disk->nr_lost);
	for (i = 0; i < super->nr_lost; i++) {
		super->lost[i].first = le64_to_cpu(lost[i].first);
		super->lost[i].sectors = le64_to_cpu(lost[i].sectors);
		for (k = 0; k < DST_DISK_SECTOR_HOLDERS; k++)
			super->lost[i].sector_holders[k] = le32_to_cpu(lost[i].sector_holders[k]);
	}
}

/* Takes the extensions that are known, or to be kept. Fewer bytes than a header are padding. */
static const char *get_extensions(struct dstb_super *super, const struct dst_disk_super *disk)
{
	u32 at = dstb_disk_bytes(super->label.record.nr, super->nr_lost), size;
	const struct dst_disk_extension *next;

	for (; le32_to_cpu(disk->bytes) - at >= sizeof(*next); at += size) {
		next = (const void *)((const u8 *)disk + at);
		size = sizeof(*next) + ((le32_to_cpu(next->bytes) + 7) & ~7U);
		if (le32_to_cpu(next->bytes) > COPY_BYTES || size > le32_to_cpu(disk->bytes) - at)
			return "length of an extension out of bounds";
		if (super->format >= DSTB_GUEST_FORMAT && dstb_get_writers(&super->writers, next)) {
			super->guest = true;
			continue;
		}
		if (dstb_get_sums(&super->sums, next) ||
		    !(le16_to_cpu(next->flags) & DST_DISK_EXTENSION_KEEP))
			continue;
		memcpy(super->extensions + super->extension_bytes, next, size);
		super->extension_bytes += size;
	}
	return NULL;
}

static void get_head(struct dstb_super *super, const struct dst_disk_super *disk)
{
	u64 writer = le64_to_cpu(disk->writer), format = le64_to_cpu(disk->format);

	memset(super, 0, sizeof(*super));
	super->sequence = le64_to_cpu(disk->sequence);
	super->writer = writer >> 32 ? 0 : writer;
	super->format = format > DSTB_MAX_FORMAT ? 0 : format;
	memcpy(super->volume, disk->volume, sizeof(super->volume));
	memcpy(super->node, disk->node, sizeof(super->node));
	memcpy(super->name, disk->name, sizeof(super->name));
}

static void get_super(struct dstb_super *super, const struct dst_disk_super *disk)
{
	u32 i;

	get_head(super, disk);
	super->index = le32_to_cpu(disk->index);
	super->next_number = le64_to_cpu(disk->next_number);
	super->nr_params = le32_to_cpu(disk->nr_params);
	memcpy(super->policy, disk->policy, sizeof(super->policy));
	super->scrub.time = le64_to_cpu(disk->scrub.time);
	super->scrub.mismatched = le64_to_cpu(disk->scrub.mismatched);
	super->scrub.repaired = le64_to_cpu(disk->scrub.repaired);
	super->scrub.skipped = le64_to_cpu(disk->scrub.skipped);
	super->scrub.unreadable = le64_to_cpu(disk->scrub.unreadable);
	get_label(&super->label, disk);
	get_map(super, disk);
	get_roles(super, disk);
	get_lost(super, disk);
	for (i = 0; i < DST_NR_SETTINGS; i++)
		super->settings.of[i] = le64_to_cpu(disk->settings[i]);
	for (i = 0; i < super->nr_params; i++) {
		memcpy(super->params[i].name, disk->params[i].name, sizeof(super->params[i].name));
		super->params[i].value = le64_to_cpu(disk->params[i].value);
	}
	for (i = 0; i < super->label.record.nr; i++)
		get_node(&super->nodes[i], &disk->nodes[i]);
}

/* A name follows the same rules as in netlink, and is padded with zeros. */
static bool is_name(const char *s, size_t size)
{
	size_t len = dstb_name_len(s, size);

	return len && is_zero(s + len, size - len) && strcmp(s, ".") && strcmp(s, "..");
}

static bool is_host(const char *s)
{
	/* A host has at most 64 characters. */
	return is_zero(s, DST_DISK_HOST) || (is_name(s, DST_DISK_HOST) && !s[64]);
}

static bool is_location(const struct dst_disk_location *at)
{
	if (at->transport == DST_DISK_NOWHERE)
		return is_zero(at, sizeof(*at));
	return at->transport <= DST_DISK_MPTCP && at->port && is_host(at->host) &&
	       !(at->flags & ~(DST_DISK_KEYED | (at->host[0] ? DST_DISK_RESOLVE : 0))) &&
	       is_name(at->export, sizeof(at->export));
}

static const char *check_roles(const struct dstb_super *super)
{
	if (!is_host(super->primary_host))
		return "invalid name of the primary";
	if (!is_location(&super->primary_at))
		return "invalid location of the primary";
	if (!super->failover_ms)
		return super->shared ? "shared without failover" : NULL;
	if (super->failover_ms < DST_DISK_MIN_FAILOVER ||
	    super->failover_ms > DST_DISK_MAX_FAILOVER)
		return "failover time out of bounds";
	return NULL;
}

static const char *check_writers(const struct dstb_super *super)
{
	if (!is_host(super->writers.now.host) || !is_host(super->writers.next.host))
		return "invalid name of a writer";
	return super->guest && !super->shared ? "a guest's disk that is not shared" : NULL;
}

static const char *check_names(const struct dstb_super *super)
{
	u32 i, k;

	if (!is_name(super->name, sizeof(super->name)))
		return "invalid volume name";
	if (!is_name(super->policy, sizeof(super->policy)))
		return "invalid policy name";
	for (i = 0; i < super->nr_params; i++) {
		if (!is_name(super->params[i].name, sizeof(super->params[i].name)))
			return "invalid parameter name";
		for (k = 0; k < i; k++)
			if (!strcmp(super->params[i].name, super->params[k].name))
				return "duplicate parameter name";
	}
	return NULL;
}

/* Mismatched sectors may lie beyond the end of a volume that has shrunk. */
static bool is_in_list(const struct dstb_geometry *geo, u64 first)
{
	if (first / DST_DISK_MISMATCHED == 1)
		return true;
	if (dstb_has_parity(geo))
		return first / DST_DISK_ERASED == 1 && dstb_erasure_shard(first) < geo->copies;
	return first < dstb_address_end(geo);
}

static const char *check_lost(const struct dstb_super *super)
{
	const struct dstb_super_lost *lost;

	for (lost = super->lost; lost < super->lost + super->nr_lost; lost++) {
		if (lost->first % DST_DISK_LOST_SECTORS || !lost->sectors ||
		    !is_in_list(&super->geo, lost->first))
			return "lost sectors out of bounds";
		if (lost > super->lost && lost->first <= lost[-1].first)
			return "lost sectors out of order";
	}
	return NULL;
}

static const char *check_map(const struct dstb_super *super, const struct dst_disk_super *disk)
{
	const struct dstb_record *record = &super->label.record;
	const char *why = dstb_geometry_check(&super->geo);

	if (why)
		return why;
	if (le32_to_cpu(disk->region_shift) != dstb_geometry_region_shift(&super->geo))
		return "region size does not fit the extent size";
	if (super->map_side > 1)
		return "side of the map out of bounds";
	if (!record->map_gen.term || dstb_gen_before(record->gen, record->map_gen))
		return "generation of the map out of bounds";
	return NULL;
}

/**
 * dstb_disk_check_label() - check the terms and generations of a superblock
 * @label:	its label
 *
 * These numbers can come from another disk. So a writer checks them, too, before it stores them.
 *
 * Context: any.
 * Return: NULL, or why dstb_disk_decode() would refuse them.
 */
const char *dstb_disk_check_label(const struct dstb_label *label)
{
	const struct dstb_record *record = &label->record;
	u32 i;

	if (!record->gen.term || !record->gen.index)
		return "no generation";
	/* Leave room, so that neither the term nor the index can wrap around. */
	if ((label->promised | record->gen.index) >> 63)
		return "generation out of bounds";
	if (label->promised < record->gen.term)
		return "the promise is older than the generation";
	for (i = 0; i < record->nr; i++)
		if (dstb_gen_before(record->gen, record->entries[i].gen))
			return "a node has a newer generation than the volume";
	return NULL;
}

static const char *check_nodes(const struct dstb_super *super)
{
	u32 data = 0, i, k;
	bool witness;

	for (i = 0; i < super->label.record.nr; i++) {
		const struct dstb_super_node *node = &super->nodes[i];

		if (is_zero(node->uuid, sizeof(node->uuid)))
			return "a node without uuid";
		for (k = 0; k < i; k++) {
			if (dstb_disk_id(node->uuid) == dstb_disk_id(super->nodes[k].uuid))
				return "duplicate node uuid";
			if (node->number == super->nodes[k].number)
				return "duplicate node number";
		}
		if (!node->weight || node->weight > MAX_WEIGHT)
			return "weight of a node out of bounds";
		if (!is_location(&node->location))
			return "invalid location of a node";
		witness = dstb_record_is_witness(&super->label.record, i);
		if (!witness && data != i)
			return "a witness before a node with data";
		if (node->size > MAX_SECTORS || (!node->size && !witness))
			return "size of a node out of bounds";
		if (witness && node->leaving)
			return "a witness is leaving";
		data += !witness;
	}
	if (super->geo.copies > data)
		return "number of copies out of bounds";
	if (super->index >= super->label.record.nr)
		return "index out of bounds";
	if (memcmp(super->node, super->nodes[super->index].uuid, sizeof(super->node)))
		return "node uuid does not match the node table";
	return NULL;
}

static const char *decode_intact(const struct dst_disk_super *disk, struct dstb_super *super)
{
	const char *why = check_frame(disk) ?: check_unused(disk);

	if (why)
		return why;
	get_super(super, disk);
	if (is_zero(super->volume, sizeof(super->volume)))
		return "no volume uuid";
	why = check_names(super) ?: dstb_disk_check_label(&super->label) ?: check_map(super, disk);
	return why ?: check_lost(super) ?: check_roles(super) ?: check_nodes(super) ?:
	       dstb_settings_check(&super->settings, super->shared) ?:
	       get_extensions(super, disk) ?: check_writers(super);
}

/**
 * dstb_disk_decode() - decode a superblock, and make all checks that don't need the volume
 * @buf:	the bytes from the disk, aligned to 8 bytes
 * @len:	bytes in @buf; may be more than the superblock has
 * @super:	gets the contents; undefined after an error
 *
 * An accepted superblock encodes to the same bytes again, except for its writer, and for the
 * extensions that are known, or not to be kept.
 *
 * Context: any.
 * Return: NULL, or a short description of the error.
 */
const char *dstb_disk_decode(const void *buf, u32 len, struct dstb_super *super)
{
	const struct dst_disk_super *disk = buf;
	const char *why = check_intact(disk, len);

	if (why)
		return why;
	why = decode_intact(disk, super);
	if (!why)
		return NULL;
	/* What a later release has written on purpose is no damage, whatever it means. */
	get_head(super, disk);
	if (!is_name(super->name, sizeof(super->name)))
		memcpy(super->name, "?", sizeof("?"));
	return super->writer > dstb_release() ? needs_newer : why;
}

/**
 * dstb_disk_newer_text() - say which release a disk needs
 * @head:	from dstb_disk_pick(), with the result DSTB_DISK_NEWER
 * @buf:	room for the result
 *
 * Context: any.
 * Return: a text that begins with "needs a newer DST".
 */
const char *dstb_disk_newer_text(const struct dstb_super *head, struct dstb_newer_text *buf)
{
	u32 own = dstb_release();
	u32 needed = head->format > dstb_newest_format() ? DSTB_RELEASE(1, head->format) :
							   head->writer;
	struct dstb_release_text a, b;

	snprintf(buf->text, sizeof(buf->text), "%s than %s%s%s", needs_newer,
		 dstb_release_text(own, &a), needed > own ? ", such as " : "",
		 needed > own ? dstb_release_text(needed, &b) : "");
	return buf->text;
}

static const struct dst_disk_super *copy_of(const void *area, u32 n)
{
	return (const void *)((const u8 *)area + n * COPY_BYTES);
}

static bool has_magic(const struct dst_disk_super *disk)
{
	return !memcmp(disk->magic, DST_DISK_MAGIC, sizeof(disk->magic));
}

static const char *decode_copy(const void *area, u32 n, struct dstb_super *super)
{
	const char *why = dstb_disk_decode(copy_of(area, n), COPY_BYTES, super);

	/* DST writes the copies in turn. A copy in the wrong place was moved by another program. */
	if (!why && super->sequence % DST_DISK_COPIES != n)
		return "sequence number of the other copy";
	return why;
}

/**
 * dstb_disk_pick() - decode the latest valid copy of a disk's superblock
 * @area:	both copies, of DST_DISK_SUPER_SECTORS each; aligned to 8 bytes
 * @super:	gets the valid copy with the higher sequence number. With DSTB_DISK_NEWER it gets
 *		only the writer, the format, the uuids and the name. Otherwise it is undefined
 * @why:	gets a description of the error with DSTB_DISK_CORRUPT or DSTB_DISK_NEWER, else NULL
 *
 * If the latest copy needs a newer DST, the other copy is obsolete and must not be used.
 *
 * Context: any.
 * Return: the state of the disk.
 */
enum dstb_disk_state dstb_disk_pick(const void *area, struct dstb_super *super, const char **why)
{
	const struct dst_disk_super *copies[DST_DISK_COPIES] = {
		copy_of(area, 0), copy_of(area, 1)
	};
	const char *second;
	u32 n;

	*why = NULL;
	if (!has_magic(copies[0]) && !has_magic(copies[1]))
		return is_zero(area, DST_DISK_COPIES * COPY_BYTES) ? DSTB_DISK_BLANK :
								     DSTB_DISK_FOREIGN;
	/* A torn copy may have any sequence number. That only affects which copy is tried first. */
	n = !has_magic(copies[0]) ||
	    (has_magic(copies[1]) &&
	     le64_to_cpu(copies[1]->sequence) > le64_to_cpu(copies[0]->sequence));
	*why = decode_copy(area, n, super);
	if (*why && *why != needs_newer) {
		second = decode_copy(area, !n, super);
		if (!second || second == needs_newer)
			*why = second;
	}
	return !*why ? DSTB_DISK_VALID : *why == needs_newer ? DSTB_DISK_NEWER : DSTB_DISK_CORRUPT;
}

/**
 * dstb_disk_regions() - count the regions of a volume
 * @geo:	its shape
 *
 * Context: any.
 * Return: the regions of all its extents.
 */
u32 dstb_disk_regions(const struct dstb_geometry *geo)
{
	return dstb_address_end(geo) >> dstb_geometry_region_shift(geo);
}

static u32 crc_of_bits(const struct dst_disk_bits *disk)
{
	return ~crc32c(~0U, disk, offsetof(struct dst_disk_bits, crc));
}

/**
 * dstb_disk_bits_encode() - encode a sector of the bitmap
 * @disk:	gets the sector
 * @index:	number of the sector in the bitmap
 * @bitmap_seq:	of this write
 * @words:	the bits, in DST_DISK_BITS_WORDS words
 *
 * Context: any.
 */
void dstb_disk_bits_encode(struct dst_disk_bits *disk, u32 index, u64 bitmap_seq, const u64 *words)
{
	u32 i;

	for (i = 0; i < DST_DISK_BITS_WORDS; i++)
		disk->words[i] = cpu_to_le64(words[i]);
	disk->bitmap_seq = cpu_to_le64(bitmap_seq);
	disk->index = cpu_to_le32(index);
	disk->crc = cpu_to_le32(crc_of_bits(disk));
}

/**
 * dstb_disk_bits_decode() - decode a sector of the bitmap
 * @disk:	the sector from the disk
 * @index:	the number that the sector must have
 * @words:	gets the bits, in DST_DISK_BITS_WORDS words
 *
 * Context: any.
 * Return: false if the sector is damaged, or has another number.
 */
bool dstb_disk_bits_decode(const struct dst_disk_bits *disk, u32 index, u64 *words)
{
	u32 i;

	if (le32_to_cpu(disk->crc) != crc_of_bits(disk) || le32_to_cpu(disk->index) != index)
		return false;
	for (i = 0; i < DST_DISK_BITS_WORDS; i++)
		words[i] = le64_to_cpu(disk->words[i]);
	return true;
}
