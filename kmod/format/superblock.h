/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The codec of the on-disk format. It does no I/O, and is also compiled for the tools and tests.
 */
#ifndef _DSTB_DISK_H
#define _DSTB_DISK_H

#include "format/extensions.h"
#include "format/release.h"
#include "format/settings.h"

/* A node of the layout, as the superblock lists it. */
struct dstb_super_node {
	u8 uuid[16];
	u64 size;			/* of its data area, in sectors */
	u32 weight;
	u32 zone;
	u32 outdated;			/* see struct dst_disk_node */
	u8 number;			/* likewise */
	bool blank;			/* DST_DISK_NODE_BLANK */
	bool leaving;			/* DST_DISK_NODE_LEAVING */
	bool async;			/* DST_DISK_NODE_ASYNC */
	bool excused;			/* DST_DISK_NODE_EXCUSED */
	bool unwritable;		/* DST_DISK_NODE_UNWRITABLE */
	struct dst_disk_location location;
};

/* A parameter of the policy. */
struct dstb_super_param {
	char name[32];
	u64 value;
};

/* A struct dst_disk_scrub in the CPU's byte order. */
struct dstb_scrub_result {
	u64 time;
	u64 mismatched;
	u64 repaired;
	u64 skipped;
	u64 unreadable;
};

/* A struct dst_disk_lost in the CPU's byte order. */
struct dstb_super_lost {
	u64 first;
	u64 sectors;
	u32 sector_holders[DST_DISK_SECTOR_HOLDERS];
};

/* Where the replay of a journal begins: see struct dst_disk_parity. */
struct dstb_tail {
	u64 id;
	u64 position;
};

/* A struct dst_disk_super in the CPU's byte order. With over 100 KiB, it is not for the stack. */
struct dstb_super {
	u64 sequence;
	u32 writer;			/* of a decoded one. The encoder names this release */
	u8 volume[16];
	u8 node[16];
	u32 index;
	struct dstb_geometry geo;
	u32 map_crc;
	u32 map_side;
	struct dstb_label label;
	/* The description, from here on. Each change of it makes a record. */
	char name[32];
	u32 format;
	u32 extension_bytes;
	u8 extensions[DST_DISK_EXTENSION_BYTES]; /* unknown ones to keep, as they are on the disk */
	struct dstb_sums_state sums;
	char policy[16];
	u32 nr_params;
	struct dstb_settings settings;
	u32 failover_ms;
	bool shared;
	bool guest;			/* it is shared, but only one of @writers writes */
	struct dstb_writers writers;
	u32 mode;			/* the flags after DST_DISK_SHARED */
	u64 primary_node;
	char primary_host[DST_DISK_HOST];
	struct dst_disk_location primary_at;
	u32 successor;
	u8 next_number;
	struct dstb_scrub_result scrub;
	struct dstb_tail journal;
	struct dstb_super_param params[DST_DISK_MAX_PARAMS];
	struct dstb_super_node nodes[DST_DISK_MAX_NODES];
	u32 nr_lost;
	struct dstb_super_lost lost[DST_DISK_MAX_LOST];
};

/* Returns the number of the node whose disk has this superblock. */
static inline u32 dstb_super_number(const struct dstb_super *super)
{
	return super->nodes[super->index].number;
}

/* Returns true if a sector is a struct dst_disk_adoption. */
static inline bool dstb_disk_is_adopting(const void *sector)
{
	return !memcmp(sector, DST_DISK_ADOPTING, sizeof(DST_DISK_ADOPTING) - 1);
}

enum dstb_disk_state {
	DSTB_DISK_VALID,	/* the disk has a valid superblock */
	DSTB_DISK_BLANK,	/* both copies are all zeros */
	DSTB_DISK_CORRUPT,	/* the magic is there, but no copy can be used */
	DSTB_DISK_FOREIGN,	/* the disk holds other data */
	DSTB_DISK_NEWER,	/* it is intact, but only a later release can use it */
};

/* Returns true if a disk is a node, or was one. */
static inline bool dstb_disk_has_magic(enum dstb_disk_state state)
{
	return state != DSTB_DISK_BLANK && state != DSTB_DISK_FOREIGN;
}

/* Returns true if dstb_disk_pick() has found the name and the uuids of a disk. */
static inline bool dstb_disk_has_head(enum dstb_disk_state state)
{
	return state == DSTB_DISK_VALID || state == DSTB_DISK_NEWER;
}

struct dstb_newer_text {
	char text[80];
};

u32 dstb_disk_bytes(u32 nr_nodes, u32 nr_lost);
u32 dstb_super_bytes(const struct dstb_super *super);
bool dstb_super_has_room(const struct dstb_super *super, bool guest);
u32 dstb_disk_max_lost(u32 nr_nodes);
u32 dstb_disk_encode(const struct dstb_super *super, void *buf);
void dstb_disk_set_sequence(void *buf, u64 sequence);
const char *dstb_disk_check_label(const struct dstb_label *label);
bool dstb_disk_is_intact(const void *buf, u32 len);
const char *dstb_disk_decode(const void *buf, u32 len, struct dstb_super *super);
enum dstb_disk_state dstb_disk_pick(const void *area, struct dstb_super *super, const char **why);
const char *dstb_disk_newer_text(const struct dstb_super *head, struct dstb_newer_text *buf);
u64 dstb_disk_id(const u8 *uuid);

u32 dstb_disk_regions(const struct dstb_geometry *geo);
void dstb_disk_bits_encode(struct dst_disk_bits *disk, u32 index, u64 bitmap_seq, const u64 *words);
bool dstb_disk_bits_decode(const struct dst_disk_bits *disk, u32 index, u64 *words);

#endif /* _DSTB_DISK_H */
