/* SPDX-License-Identifier: (GPL-2.0 WITH Linux-syscall-note) OR BSD-2-Clause */
/*
 * The metadata that DST stores at the front of each disk. Little-endian. docs/dev/recovery.md says
 * what it means.
 *
 * The metadata area is the start of the disk, up to the superblock's data_offset. The data area
 * follows it, and ends at least DST_DISK_TAIL_SECTORS before the end of the disk.
 */
#ifndef _UAPI_DST_DISK_H
#define _UAPI_DST_DISK_H

#include <linux/types.h>

#define DST_DISK_MAGIC		"DSTSUPER"	/* 8 bytes, no terminating zero */
#define DST_DISK_VERSION	15		/* of all releases 1.x */
#define DST_DISK_META_SECTORS	2048U	/* the data_offset of a small volume */
/*
 * The data_offset of a volume that can grow beyond 4 GiB. It has room for DST_DISK_LARGE_EXTENTS.
 * For more of them it doubles, up to DST_DISK_MAX_EXTENTS.
 */
#define DST_DISK_LARGE_META_SECTORS 131072U
/* Never used for data, because md, GPT and ZFS look for their signatures at the end of a disk. */
#define DST_DISK_TAIL_SECTORS	2048U
/* room for one copy of the superblock; copy n begins at n * DST_DISK_SUPER_SECTORS */
#define DST_DISK_SUPER_SECTORS	128U
#define DST_DISK_COPIES		2
/* These sectors hold no data. DST writes zeroes to them, to test the disk. */
#define DST_DISK_UNUSED_SECTOR	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS)
#define DST_DISK_UNUSED_SECTORS	256U
/* Among them, these may each begin with the uuid of the node, so that an overwrite shows. */
#define DST_DISK_CANARY_SECTOR	(DST_DISK_UNUSED_SECTOR + DST_DISK_UNUSED_SECTORS / 2)
#define DST_DISK_CANARY_SECTORS	16U	/* more than a block, which may go bad by itself */
/* 16 bytes. A program that knows of an overwrite puts them in the place of the canary. */
#define DST_DISK_OVERWRITTEN	"DST-OVERWRITTEN"
#define DST_DISK_BITMAP_SECTOR	512U	/* where the bitmap begins in the metadata area */
#define DST_DISK_BITMAP_SECTORS	1064U	/* room for DST_DISK_MAX_REGIONS */
/* With more extents than that, each is a region, and the bitmap is in these last sectors. */
#define DST_DISK_HUGE_BITMAP_SECTORS 4232U
/*
 * The rest of the metadata area has two sides, each for a whole extent map. Their granules
 * alternate, so a witness needs only as much room as the map has now. With parity, the table of
 * missed stripes follows them: see dstb_geometry_stripes_sector().
 */
#define DST_DISK_MAP_SECTOR	(DST_DISK_BITMAP_SECTOR + DST_DISK_BITMAP_SECTORS)
#define DST_DISK_MAP_GRANULE	32U	/* sectors */
#define DST_DISK_LARGE_EXTENTS	(1U << 20)
#define DST_DISK_MAX_EXTENTS	(1U << 24)
#define DST_DISK_MAX_WIDTH	17	/* one more than the most copies */
#define DST_DISK_BITS_WORDS	62U
#define DST_DISK_BITS		(64U * DST_DISK_BITS_WORDS)	/* regions per bitmap sector */
#define DST_DISK_BITMAP_EPOCH_BITS	16
#define DST_DISK_MAX_REGIONS	(1U << 22)
#define DST_DISK_MIN_REGION	11	/* log2 of sectors: 1 MiB */
#define DST_DISK_FORKS		16
#define DST_DISK_MAX_NODES	256
#define DST_DISK_VOTE		55440U	/* the parts of a vote; up to 12 disks share it evenly */
#define DST_DISK_MAX_PARAMS	16
#define DST_DISK_MAX_LOST	1024	/* or as many as the superblock has room for */
#define DST_DISK_HOST		68	/* room for the name of a host, with a terminating zero */
#define DST_DISK_MIN_FAILOVER	10000U	/* milliseconds */
#define DST_DISK_MAX_FAILOVER	3600000U
#define DST_DISK_LOST_SECTORS	64U	/* that one struct dst_disk_lost covers */

/**
 * struct dst_disk_gen - a generation; ordered by term, then by index. All zero: none
 * @term:	the term that the writer has claimed. Its low 32 bits are random
 * @index:	increases by one with each record
 */
struct dst_disk_gen {
	__le64 term;
	__le64 index;
} __attribute__((packed));

/**
 * struct dst_disk_fork - an assembly without a quorum. All zero: none
 * @timeline:	the first term after it
 * @from:	the last generation before it
 */
struct dst_disk_fork {
	__le64 timeline;
	struct dst_disk_gen from;
} __attribute__((packed));

/**
 * struct dst_disk_seen_fork - a fork that another disk has. All zero: none
 * @member:	the id of that disk
 * @timeline:	the first term after the fork
 */
struct dst_disk_seen_fork {
	__le64 member;
	__le64 timeline;
} __attribute__((packed));

#define DST_DISK_NODE_IN_SYNC	(1U << 0)	/* has all acknowledged writes */
#define DST_DISK_NODE_WITNESS	(1U << 1)	/* votes, holds no data */
#define DST_DISK_NODE_INVALID	(1U << 2)	/* needs a full resync */
#define DST_DISK_NODE_SYNCING	(1U << 4)	/* is in a resync, and gets the bitmap */
/* It may have got a resync or a later map, so its data is not from one point in time. */
#define DST_DISK_NODE_INCONSISTENT (1U << 5)
/* The operator has given it up for good. Its disk may have writes that the volume lacks. */
#define DST_DISK_NODE_ABANDONED	(1U << 6)
#define DST_DISK_NODE_LEAVING	(1U << 8)	/* is removed when others have its data */
/* It is an asynchronous copy, and needs no resync. This is only for the operator. */
#define DST_DISK_NODE_ASYNC	(1U << 9)
/* It was missing before another node began to leave. So that removal does not wait for it. */
#define DST_DISK_NODE_EXCUSED	(1U << 10)
/* Its disk is new, and its first resync has not ended. */
#define DST_DISK_NODE_BLANK	(1U << 11)
/* Its disk has failed, or is read-only. So a standby does not count on its vote. */
#define DST_DISK_NODE_UNWRITABLE (1U << 12)

/* enum dst_disk_transport - how other machines connect to a node */
enum dst_disk_transport {
	DST_DISK_NOWHERE = 0,	/* they can't: it is a local disk, or has a local address */
	DST_DISK_TCP = 1,
	DST_DISK_TLS = 2,
	DST_DISK_MPTCP = 3,
};

#define DST_DISK_RESOLVE	(1U << 0)	/* the address was looked up by the host's name */
#define DST_DISK_KEYED		(1U << 1)	/* both ends prove the key of the volume */

/**
 * struct dst_disk_location - where other machines reach a node. All zero: nowhere
 * @transport:	enum dst_disk_transport
 * @flags:	DST_DISK_RESOLVE and DST_DISK_KEYED
 * @port:	not 0
 * @address:	IPv6, in network byte order. IPv4 is mapped to IPv6
 * @host:	the name of the host; with TLS, the name in its certificate. May be empty
 * @export:	the name of the export
 */
struct dst_disk_location {
	__u8 transport;
	__u8 flags;
	__le16 port;
	__u8 address[16];
	char host[DST_DISK_HOST];
	char export[64];
} __attribute__((packed));

/**
 * struct dst_disk_node - a node of the layout
 * @uuid:	of the disk, random. Its first 8 bytes are the permanent id of the node
 * @size:	of its data area in sectors
 * @weight:	as in the layout
 * @zone:	as in the layout
 * @flags:	DST_DISK_NODE_*
 * @rank:	not 0 if it is not in sync, but has the last current copy of some extent. Among the
 *		holders of an extent, those with the highest rank have left last
 * @outdated:	when it stopped being in sync, in seconds since 1970 (UTC); 0 while it is in sync
 * @gen:	the last generation that its disk is known to have stored
 * @bitmap_seq:	the last bitmap sequence number that its disk is known to have stored
 * @votes:	in parts of DST_DISK_VOTE
 * @votes_before: the same before a change that may not be committed yet; else 0
 * @machine:	1..DST_DISK_MAX_NODES, and the same for all nodes of one machine; 0: not known
 * @number:	by which the operator knows it; unique, and below DST_DISK_MAX_NODES
 * @reserved:	0. A later format may put new fields here
 * @location:	where the primary has last found it
 */
struct dst_disk_node {
	__u8 uuid[16];
	__le64 size;
	__le32 weight;
	__le32 zone;
	__le16 flags;
	__le16 rank;
	__le32 outdated;
	struct dst_disk_gen gen;
	__le64 bitmap_seq;
	__le16 votes;
	__le16 votes_before;
	__le16 machine;
	__le16 number;
	__u8 reserved[8];
	struct dst_disk_location location;
} __attribute__((packed));

/**
 * struct dst_disk_param - a parameter of the policy
 * @name:	with a terminating zero
 * @value:	its value
 */
struct dst_disk_param {
	char name[32];
	__le64 value;
} __attribute__((packed));

/**
 * struct dst_disk_bits - a sector of the bitmap
 * @words:	one bit for each region, least significant first; 0 beyond the last region
 * @bitmap_seq:	numbers the writes of the bitmap, so that a rollback of the disk shows. Only
 *		the bits above DST_DISK_BITMAP_EPOCH_BITS can be compared with those of another disk
 * @index:	number of this sector in the bitmap, from 0
 * @crc:	crc32c of the preceding bytes
 *
 * Each sector has its own checksum, because a disk writes only a single sector atomically.
 */
struct dst_disk_bits {
	__le64 words[DST_DISK_BITS_WORDS];
	__le64 bitmap_seq;
	__le32 index;
	__le32 crc;
} __attribute__((packed, aligned(8)));

/**
 * struct dst_disk_scrub - the result of the scrubs so far. All zero: there was none
 * @time:	when the last one came to its end, in seconds since 1970 (UTC)
 * @mismatched:	sectors in which the copies are known to differ
 * @repaired:	sectors that the last one has overwritten, because they differed
 * @skipped:	sectors that the last one has not compared on all copies
 * @unreadable:	sectors of the regions in which it has found data that no copy can read
 */
struct dst_disk_scrub {
	__le64 time;
	__le64 mismatched;
	__le64 repaired;
	__le64 skipped;
	__le64 unreadable;
} __attribute__((packed));

/* What a holder has of lost sectors. A higher value is a stronger reason to keep it. */
enum dst_disk_kept {
	DST_DISK_KEPT_NOTHING = 0,
	DST_DISK_KEPT_UNREADABLE = 1,	/* their data, but it could not read that */
	DST_DISK_KEPT_CURRENT = 2,	/* their data; it was away when they were lost */
	DST_DISK_KEPT_OLD = 3,		/* a version that may be old: it has missed writes nearby */
};

#define DST_DISK_KEPT_MASK	3U
#define DST_DISK_SECTOR_HOLDERS	8
/* In dst_disk_lost.first: the sectors can be read, but differ between the sector holders. */
#define DST_DISK_MISMATCHED	(1ULL << 62)
/*
 * In dst_disk_lost.first: only the sector holders have these sectors of one shard. The other bits
 * are the address times DST_DISK_MAX_SHARDS, plus the shard times DST_DISK_LOST_SECTORS. With
 * parity, each entry has this bit or DST_DISK_MISMATCHED.
 */
#define DST_DISK_ERASED		(1ULL << 61)

/**
 * struct dst_disk_lost - sectors that no copy could read. Reads of them fail until they are written
 * @first:	an address; a multiple of DST_DISK_LOST_SECTORS. See DST_DISK_MISMATCHED
 * @sectors:	bit n stands for sector @first + n; not 0
 * @sector_holders: the holders that may still have them: bits 2 to 31 of the id of a node, and an
 *		enum dst_disk_kept. The other holders have nothing there
 */
struct dst_disk_lost {
	__le64 first;
	__le64 sectors;
	__le32 sector_holders[DST_DISK_SECTOR_HOLDERS];
} __attribute__((packed));

/**
 * struct dst_disk_primary - the machine that has made a record
 * @node:	the id of a node that is a disk or an export of that machine; 0 if it has none
 * @host:	its name, for the operator; may be empty
 * @successor:	the crc32c of the name or address of the machine that is to follow it; 0: any
 * @location:	where it takes the requests of the standbys of a shared volume
 */
struct dst_disk_primary {
	__le64 node;
	char host[DST_DISK_HOST];
	__le32 successor;
	struct dst_disk_location location;
} __attribute__((packed));

/* An extent consists of at most 32 equal subextents, each of at least 1 MiB. */
#define DST_DISK_SUBEXTENT_BITS	5
#define DST_DISK_MIN_SUBEXTENT	11	/* log2 of sectors */
#define DST_DISK_EXTENT_LOST	(1U << 0) /* it has lost data: unwritten subextents, or markers */
#define DST_DISK_EXTENT_SUSPECT	(1U << 1)	/* a copy may be wrong, or unreadable */
#define DST_DISK_EXTENT_MAYBE_WRONG	(1U << 2)	/* was copied while its copies differed */
#define DST_DISK_EXTENT_OVERFLOW (1U << 3)	/* the list lacks some of its mismatched sectors */
/* Only with parity: it may have a struct dst_disk_marker. Without LOST, that reads as zeroes. */
#define DST_DISK_EXTENT_MARKERS	(1U << 4)
#define DST_DISK_SLOT_BITS	24
#define DST_DISK_NO_SLOT	(~0U)

/**
 * struct dst_disk_extent - an entry of the extent map
 * @written:	bit n stands for subextent n. Without it, the subextent reads as zeroes, whatever
 *		the slots have
 * @flags:	DST_DISK_EXTENT_*
 * @shards:	4 bits for each of the first 6 slots, the low ones first: its shard; 0 without
 *		parity. Those of further slots follow @slots, in as many words as they need
 * @slots:	as many as the map is wide: the index of a node << DST_DISK_SLOT_BITS | a slot of
 *		that node, by ascending index. DST_DISK_NO_SLOT fills the rest
 */
struct dst_disk_extent {
	__le32 written;
	__u8 flags;
	__u8 shards[3];
	__le32 slots[];
};

/**
 * struct dst_disk_map - describes the extent map, which is an array of struct dst_disk_extent
 * @gen:	the record in which the map has last changed
 * @nr_extents:	entries in the map; a multiple of @columns
 * @crc:	crc32c of the entries
 * @side:	0 or 1: the side of this disk that has the map. The other one may have it, too
 * @extent_shift: log2 of the sectors of an extent
 * @width:	slots in each entry: more than the copies, and at most DST_DISK_MAX_WIDTH
 * @columns:	so many consecutive extents get the chunks of the volume in turn; 1 without stripes
 * @chunk:	sectors of a chunk, a power of two; may be 0 if @columns is 1
 * @min_copies:	writes wait while an extent has fewer copies in sync
 */
struct dst_disk_map {
	struct dst_disk_gen gen;
	__le32 nr_extents;
	__le32 crc;
	__le32 side;
	__le32 extent_shift;
	__le32 width;
	__le32 columns;
	__le32 chunk;
	__le32 min_copies;
} __attribute__((packed));

#define DST_DISK_MAX_DATA	14
#define DST_DISK_MAX_PARITY	2
#define DST_DISK_MAX_SHARDS	(DST_DISK_MAX_DATA + DST_DISK_MAX_PARITY)
#define DST_DISK_CHUNK		128U	/* sectors that go to the shards of data in turn */
#define DST_DISK_ROW		8U	/* sectors of each shard that are coded together */
#define DST_DISK_MAX_ROWS	128U	/* of a transaction */

/**
 * struct dst_disk_parity - all zero for a volume with copies
 * @data:	shards of data in an extent: 2..DST_DISK_MAX_DATA. P follows them, and perhaps Q
 * @journal:	the id that valid transactions have, random and odd; 0 if none needs a replay
 * @tail:	the position of the oldest transaction that may be unfinished
 *
 * The journal is a ring in the first extents. A position counts its rows, and never wraps.
 */
struct dst_disk_parity {
	__le64 data;
	__le64 journal;
	__le64 tail;
} __attribute__((packed));

#define DST_DISK_STRIPES	50U

/**
 * struct dst_disk_stripes - a sector of the table of missed stripes, with DST_DISK_STRIPES entries
 * @stripes:	for each entry, a bit for each stripe of its span, least significant first
 * @shards:	for each entry, a bit for each shard that has missed these stripes; 0 if it is free.
 *		A holder with DST_DISK_NODE_BLANK lacks the whole span then
 * @reserved:	0
 * @crc:	crc32c of the preceding bytes, from 0 and not inverted. So zeroes are a valid sector
 *
 * The spans follow each other by address: see dstb_stripes_span_shift() and dstb_stripes_ways().
 */
struct dst_disk_stripes {
	__le64 stripes[DST_DISK_STRIPES];
	__le16 shards[DST_DISK_STRIPES];
	__u8 reserved[8];
	__le32 crc;
};

#define DST_DISK_MARKER		"DST LOST SECTOR"	/* 16 bytes with the terminating zero */

/**
 * struct dst_disk_marker - begins a sector of a shard whose data was lost. Parity covers it
 * @magic:	DST_DISK_MARKER
 * @sector:	the number of that sector in the volume
 */
struct dst_disk_marker {
	char magic[16];
	__le64 sector;
};

/* Shard 0 has the header of a transaction again at this byte. So P and Q have it there, too. */
#define DST_DISK_HEADER_AGAIN	2048

/**
 * struct dst_disk_transaction - each shard of data has this header, in the row before the data
 * @crc:	crc32c of the rest of the header
 * @data_hash:	the low half of an XXH64 of the rows that follow, one shard of data after the
 *		other. The seed of the first is @journal, and that of each next one is the result
 * @journal:	as in struct dst_disk_parity
 * @position:	of the header
 * @finished:	the transactions before this position need no replay
 * @nr:		rows that follow: 1..DST_DISK_MAX_ROWS
 * @addresses:	where each of them belongs; the rest is 0
 * @shards:	for each of them, a bit for each shard to write there. Other parity is to be erased
 */
struct dst_disk_transaction {
	__le32 crc;
	__le32 data_hash;
	__le64 journal;
	__le64 position;
	__le64 finished;
	__le64 nr;
	__le64 addresses[DST_DISK_MAX_ROWS];
	__le16 shards[DST_DISK_MAX_ROWS];
};

/* Each attached machine has the block device. Needs failover. */
#define DST_DISK_SHARED		(1U << 0)
#define DST_DISK_MOVING		(1U << 2)	/* the operator has started a pass */

/* The settings of a volume: see docs/user/settings.md. A switch is 0 or 1. */
enum dst_setting {
	DST_SET_IO_TIMEOUT_MS,	/* a request that takes longer fails its node; 0: the default */
	DST_SET_GRACE_MS,	/* how long a lost node is waited for; or DST_GRACE_DEFAULT */
	DST_SET_RESYNC_LIMIT,	/* bytes a second for resyncs, moves and scrubs; 0: no limit */
	DST_SET_PAUSED,		/* these three wait. Repairs and unclean regions go on */
	DST_SET_NO_WAIT,	/* requests that would wait for a node or a quorum fail */
	DST_SET_DATA_DIGEST,	/* the payload to and from remote nodes has a checksum */
	DST_SET_DIRTY_LIMIT,	/* bytes that may have bits which no write needs; 0: the default */
	DST_SET_SCAN_CONTENTS,	/* the host looks for partitions, labels and the like in it */
	DST_SET_ROLLBACK,	/* not 0: a rollback is unfinished. dstctl defines the value */
	DST_NR_SETTINGS,
};

#define DST_DISK_MAX_SETTINGS	13
#define DST_GRACE_DEFAULT	0xffffffffU	/* it depends on the number of copies */

/* The volume was stopped cleanly, so no bit of the bitmap stands for a write in flight. */
#define DST_DISK_CLEAN		(1U << 0)
/* The copies in sync were flushed, and get no write while they have this record. */
#define DST_DISK_QUIESCED	(1U << 2)

/* The superblock has at least so much room behind the lost sectors, and uses no more. */
#define DST_DISK_EXTENSION_BYTES 2048U
/* A release that does not know the extension writes it again. Without this flag, it drops it. */
#define DST_DISK_EXTENSION_KEEP	(1U << 0)

#define DST_DISK_EXTENSION_SUMS		1U	/* a struct dst_disk_sums_state; not kept */
#define DST_DISK_EXTENSION_NO_SUMS	2U	/* no data; kept. Checksums are turned off */
/* A struct dst_disk_writers: the volume is a guest's disk. Needs format 1 and DST_DISK_SHARED. */
#define DST_DISK_EXTENSION_WRITERS	3U

/**
 * struct dst_disk_extension - data of a later release that earlier ones can do without
 * @type:	0 is padding; else DST_DISK_EXTENSION_SUMS or one that follows it
 * @flags:	DST_DISK_EXTENSION_KEEP. A reader ignores other bits
 * @bytes:	of @data. The next extension begins at the next multiple of 8
 * @data:	names a node by its id, because an earlier release may change the table of nodes
 */
struct dst_disk_extension {
	__le16 type;
	__le16 flags;
	__le32 bytes;
	__u8 data[];
} __attribute__((packed));

/**
 * struct dst_disk_writer - a machine that may write to a guest's disk. All zero: none
 * @ticket:	a random number that only this machine has, until it detaches the volume
 * @host:	its name, for the operator; may be empty
 * @reserved:	0
 */
struct dst_disk_writer {
	__le64 ticket;
	char host[DST_DISK_HOST];
	__le32 reserved;
} __attribute__((packed));

/**
 * struct dst_disk_writers - the writes of all other machines fail
 * @now:	the writer
 * @next:	takes the place of the writer before its own first write
 */
struct dst_disk_writers {
	struct dst_disk_writer now;
	struct dst_disk_writer next;
} __attribute__((packed));

#define DST_DISK_SUM_BLOCK	8U	/* sectors that have one sum */
#define DST_DISK_SUMS		128U	/* in a sector of the table */
#define DST_DISK_SUM_FACTOR	0x9e3779b1U
#define DST_DISK_SUM_WORDS	124U
#define DST_DISK_SUMS_PAGE	8U	/* sectors of the table that are written together */
/* With DST_DISK_META_SECTORS, the pages of so many slots follow the first block of the bitmap. */
#define DST_DISK_EARLY_SUMS	128U

/**
 * struct dst_disk_stamp - orders the versions of a sector of the table of sums
 * @era:	as in struct dst_disk_sums_state
 * @count:	grows with each write in that era
 */
struct dst_disk_stamp {
	__le32 era;
	__le64 count;
} __attribute__((packed));

/**
 * struct dst_disk_sums - a sector of the table of sums: docs/dev/checksums.md
 * @words:	the low 31 bits of each are a sum, or 0 if that is unknown. The high bits are the
 *		last four sums, least significant first. A sum is the low 31 bits of the crc32c of
 *		its block plus E, and 1 in place of 0. E begins as 0. For each sector, it is
 *		multiplied by DST_DISK_SUM_FACTOR, and the sector's last __le32 is added
 * @stamp:	its version
 * @crc:	crc32c of the salt, the address of the first block, the shard, each as __le64, and
 *		the preceding bytes
 */
struct dst_disk_sums {
	__le32 words[DST_DISK_SUM_WORDS];
	struct dst_disk_stamp stamp;
	__le32 crc;
} __attribute__((packed, aligned(8)));

/* A rescue has left stale regions, in which the recent writes of the exports prove nothing. */
#define DST_DISK_SUMS_RESCUED	(1U << 0)
#define DST_DISK_ALL_SUMMED	(~0ULL)

/**
 * struct dst_disk_sums_state - the volume has checksums
 * @salt:	random, and not 0
 * @summed:	the summing pass has got to this address; or DST_DISK_ALL_SUMMED
 * @floor:	sectors with an earlier stamp are void
 * @era:	grows with each assembly
 * @flags:	DST_DISK_SUMS_RESCUED. A reader ignores other bits
 * @reserved:	0
 */
struct dst_disk_sums_state {
	__le64 salt;
	__le64 summed;
	struct dst_disk_stamp floor;
	__le32 era;
	__le32 flags;
	__le32 reserved;
} __attribute__((packed));

/**
 * struct dst_disk_super - a superblock
 * @magic:	DST_DISK_MAGIC
 * @version:	DST_DISK_VERSION
 * @bytes:	total length: the nodes, the lost sectors, and then any struct dst_disk_extension
 * @crc:	crc32c of @bytes bytes, computed with this member set to 0
 * @flags:	DST_DISK_CLEAN, DST_DISK_QUIESCED
 * @sequence:	counts the superblock writes to this disk. A write goes to copy (sequence mod 2)
 * @writer:	the release that has written this copy: major << 16 | minor << 8 | patch
 * @reserved:	0. Any other value makes all releases 1.x refuse the disk
 * @format:	N: the volume may use what release 1.N has added, so earlier ones refuse the disk
 * @volume:	uuid of the volume
 * @node:	uuid of this disk
 * @name:	of the volume, with a terminating zero
 * @index:	of the node in @nodes
 * @votes_gone:	with @nr_before: the votes of the disk that was removed; else 0
 * @nr_nodes:	1..DST_DISK_MAX_NODES
 * @nr_params:	0..DST_DISK_MAX_PARAMS
 * @block_size:	logical block size of the volume, in bytes
 * @copies:	holders that the policy wants for each extent
 * @capacity:	of the volume in sectors
 * @region_shift: log2 of the sectors of a region
 * @data_offset: where slot 0 begins: DST_DISK_META_SECTORS, or DST_DISK_LARGE_META_SECTORS times a
 *		power of two
 * @policy:	name of the policy, with a terminating zero
 * @gen:	the generation
 * @forks:	the assemblies without a quorum, the latest first
 * @params:	for the policy
 * @map:	the extent map
 * @promised:	this disk accepts no generation of a lower term
 * @nr_before:	@nr_nodes before a change that may not be committed yet; else 0
 * @nr_lost:	0..DST_DISK_MAX_LOST: so many struct dst_disk_lost follow @nodes, ascending
 * @failover_ms: a standby takes over when the primary has been silent for so long; 0: never
 * @mode:	DST_DISK_SHARED and the flags that follow it
 * @primary:	who has made this record
 * @scrub:	only for the operator; no rule of recovery uses it
 * @later:	a later fork than this disk has, which was seen since it stored its record
 * @next_number: a new node gets the first free number from here on; below DST_DISK_MAX_NODES
 * @settings:	by enum dst_setting; the rest is 0
 * @parity:	the shards and the journal
 * @nodes:	the nodes of the layout, then the witnesses
 *
 * The head, up to the end of @name, stays the same in each later @version. So each release can tell
 * a newer disk from a damaged one, and can name its volume.
 */
struct dst_disk_super {
	char magic[8];
	__le32 version;
	__le32 bytes;
	__le32 crc;
	__le32 flags;
	__le64 sequence;
	__le64 writer;
	__le64 reserved;
	__le64 format;
	__u8 volume[16];
	__u8 node[16];
	char name[32];
	__le32 index;
	__le32 votes_gone;
	__le32 nr_nodes;
	__le32 nr_params;
	__le32 block_size;
	__le32 copies;
	__le64 capacity;
	__le32 region_shift;
	__le32 data_offset;
	char policy[16];
	struct dst_disk_gen gen;
	struct dst_disk_fork forks[DST_DISK_FORKS];
	struct dst_disk_param params[DST_DISK_MAX_PARAMS];
	struct dst_disk_map map;
	__le64 promised;
	__le32 nr_before;
	__le32 nr_lost;
	__le32 failover_ms;
	__le32 mode;
	struct dst_disk_primary primary;
	struct dst_disk_scrub scrub;
	struct dst_disk_seen_fork later;
	__le64 next_number;
	__le64 settings[DST_DISK_MAX_SETTINGS];
	struct dst_disk_parity parity;
	struct dst_disk_node nodes[];
} __attribute__((packed, aligned(8)));

/* 16 bytes. A reader that does not know this mark sees a damaged superblock, and stops there. */
#define DST_DISK_ADOPTING	DST_DISK_MAGIC "ADOPTING"

/**
 * struct dst_disk_adoption - the mark in the first sector of a disk while dstctl adopts it
 * @magic:	DST_DISK_ADOPTING
 * @version:	DST_DISK_VERSION
 * @committed:	1 if only the copy of the first extents counts; else 0
 * @id:		random, so that no data looks like this mark
 * @capacity:	of the volume in sectors
 * @limit:	to which it can grow, in sectors. The place of the copy follows from both
 * @copy_crc:	crc32c of the copy
 * @crc:	crc32c of the preceding bytes
 */
struct dst_disk_adoption {
	char magic[16];
	__le32 version;
	__le32 committed;
	__le64 id;
	__le64 capacity;
	__le64 limit;
	__le32 copy_crc;
	__le32 crc;
};

#endif /* _UAPI_DST_DISK_H */
