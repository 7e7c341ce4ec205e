/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Some rows in memory, and their I/O. A row is 4 KiB of each shard, at one address. Requests,
 * the journal and the copiers all use this, so there is one way to rebuild a shard.
 *
 * All functions may sleep. The caller keeps the holders of the rows from changing.
 */
#ifndef _DSTB_ROWS_H
#define _DSTB_ROWS_H

#include "io/io.h"
#include "parity/code.h"

#define DSTB_MAX_ROWS		(DST_DISK_MAX_ROWS + 1)		/* with a header */
#define DSTB_ROW_LEGS		192U				/* at a time */

/* What a read knows about the shards of a row. */
enum dstb_agreement {
	DSTB_SHARDS_UNASKED,	/* only the wanted ones are read, if that is possible */
	DSTB_SHARDS_COMPARED,	/* all are read. They agree, if need be after a correction */
	DSTB_SHARDS_SUSPECT,	/* only k count, and a scrub has found differences nearby */
	DSTB_SHARDS_DIFFER,	/* any of them may be wrong, so none is rebuilt */
};

/**
 * struct dstb_row - one row. The masks up to @unsure are of shards, the others of holders
 * @address:	a multiple of DST_DISK_ROW
 * @want:	to be read, or written
 * @valid:	are in memory
 * @changed:	get data of requests
 * @covered:	get all their data from requests
 * @held:	have a holder in service that has the row
 * @verified:	match their sums
 * @unsummed:	have no sum
 * @unsure:	fail their sums, but may be newer
 * @send:	get a leg in this round
 * @done:	were read, or written
 * @suspect:	have failed a read
 * @bad:	have failed again, for this row alone
 * @damaged:	are @bad because they fail their sums
 * @away:	could not be reached
 * @agreement:	enum dstb_agreement. The caller of a read may set DSTB_SHARDS_COMPARED
 * @mismatched:	sectors in which that read has found a difference, and could not correct it
 * @wrong:	for each shard, the sectors that it has corrected in memory
 */
struct dstb_row {
	u64 address;
	u16 want;
	u16 valid;
	u16 changed;
	u16 covered;
	u16 held;
	u16 verified;
	u16 unsummed;
	u16 unsure;
	u32 send;
	u32 done;
	u32 suspect;
	u32 bad;
	u32 damaged;
	u32 away;
	u8 agreement;
	u8 mismatched;
	u8 wrong[DST_DISK_MAX_SHARDS];
};

/**
 * struct dstb_row_leg - what an I/O is for
 * @gen:	dstb_node_gen() when its holder was chosen
 * @first:	index of its first row
 * @holder:	in the entry of the map
 * @shard:	of that holder
 */
struct dstb_row_leg {
	u32 gen;
	u8 first;
	u8 holder;
	u8 shard;
};

/**
 * struct dstb_rows - rows at any addresses. Those that follow each other share their legs
 * @path:	the I/O path of the volume
 * @bulk:	the copier whose I/O this is; NULL for requests
 * @word:	the memory of the first row. In each shard, the others follow it
 * @prefer:	of two holders with the same shard, one in this mask is read
 * @blamed:	the disk that the operator calls wrong, or null
 * @repairs:	the caller itself repairs what a read finds
 * @accepts:	the operator accepts shards that fail their sums, if no others can replace them
 * @stripes_version: that the holders must store before a write ends, or 0: regions/stripes.c
 * @err:	the last error that more rounds can't overcome
 * @awaited:	a node for which a write must wait, or NULL
 * @seen:	its condition then
 * @nr:		length of @all
 * @nr_legs:	length of @mios and @legs
 * @all:	the rows
 * @mios:	the I/O of this round
 * @legs:	describes it
 */
struct dstb_rows {
	struct dstb_io_path *path;
	const struct dstb_bulk *bulk;
	struct dstb_codeword word;
	u32 prefer;
	uuid_t blamed;
	bool repairs;
	bool accepts;
	u64 stripes_version;
	int err;
	struct dstb_node *awaited;
	struct dstb_cond seen;
	u32 nr;
	u32 nr_legs;
	struct dstb_row all[DSTB_MAX_ROWS];
	struct dstb_meta_io mios[DSTB_ROW_LEGS];
	struct dstb_row_leg legs[DSTB_ROW_LEGS];
};

/**
 * struct dstb_holders - the holders of a region, at one moment
 * @region:	its number
 * @entry:	of its extent
 * @nodes:	the holders
 * @conds:	their conditions
 */
struct dstb_holders {
	u32 region;
	struct dstb_extent entry;
	struct dstb_node *nodes[DST_DISK_MAX_WIDTH];
	struct dstb_cond conds[DST_DISK_MAX_WIDTH];
};

/**
 * struct dstb_row_access - the regions that rows use without a request: row_access.c
 * @nr:		length of the arrays
 * @regions:	for each, the extent lock is held shared
 * @intents:	for a write
 */
struct dstb_row_access {
	u32 nr;
	u32 regions[DSTB_MAX_ROWS];
	struct dstb_intent intents[DSTB_MAX_ROWS];
};

/* Loops over the variable "row". The list must not grow meanwhile. */
#define dstb_for_each_row(s) \
	for (struct dstb_row *row, *__end = dstb_rows_range(s, &row); \
	     row < __end; row++)

static inline struct dstb_row *dstb_rows_range(struct dstb_rows *s,
					       struct dstb_row **first)
{
	*first = s->all;
	return s->all + s->nr;
}

/* Returns the rows of a transaction or a run. With all shards, they have at most 2 MiB. */
static inline u32 dstb_rows_room(const struct dstb_geometry *geo)
{
	return rounddown_pow_of_two(SZ_2M / DSTB_ROW_BYTES / geo->copies);
}

static inline void *dstb_row_data(const struct dstb_rows *s, const struct dstb_row *row,
				  u32 shard)
{
	return s->word.first + shard * s->word.shard_stride + (row - s->all) * DSTB_ROW_BYTES;
}

static inline struct dstb_codeword dstb_row_word(const struct dstb_rows *s,
						 const struct dstb_row *row)
{
	struct dstb_codeword word = s->word;

	word.first = dstb_row_data(s, row, 0);
	return word;
}

static inline u32 dstb_row_extent(const struct dstb_rows *s, const struct dstb_row *row)
{
	return row->address >> s->word.geo->shift;
}

static inline u32 dstb_row_failed_holders(const struct dstb_row *row)
{
	return (row->suspect | row->bad) & ~(row->done | row->damaged);
}

/* Returns true if the shards of a row, as they are on the disks, were found to differ. */
static inline bool dstb_row_has_differed(const struct dstb_row *row)
{
	return row->mismatched || memchr_inv(row->wrong, 0, sizeof(row->wrong));
}

/*
 * Returns true if the shards differ, and two parities would tell which is wrong, but one shard is
 * missing. A scrub may have named the wrong one before, so no request may trust any of them.
 */
static inline bool dstb_row_is_undecided(const struct dstb_rows *s,
					 const struct dstb_row *row)
{
	return row->agreement == DSTB_SHARDS_DIFFER && dstb_full_copies(s->word.geo) > 2 &&
	       row->valid != dstb_all_shards(s->word.geo);
}

/* Returns the error for a row whose read has left too few shards: see dstb_rows_read(). */
static inline int dstb_row_failure(const struct dstb_rows *s, const struct dstb_row *row)
{
	return row->away ? s->err ?: -EAGAIN : -EIO;
}

/* rows.c */
void dstb_rows_init(struct dstb_rows *s, struct dstb_io_path *path, void *buf, u32 room);
size_t dstb_rows_bytes(const struct dstb_geometry *geo, u32 room);
void dstb_rows_add(struct dstb_rows *s, u64 address, u32 nr, u32 want);
struct dstb_row *dstb_rows_find(struct dstb_rows *s, u64 address, u32 nr);
void dstb_row_clear(struct dstb_rows *s, struct dstb_row *row, unsigned long shards);
void dstb_holders_find(struct dstb_holders *h, const struct dstb_write_intent *wi, u64 address);
bool dstb_rows_round(struct dstb_rows *s, enum req_op op,
		     u32 (*choose)(struct dstb_rows *s, struct dstb_row *row,
				   const struct dstb_holders *h));

/* decode.c */
void dstb_row_sum(const struct dstb_rows *s, const struct dstb_row *row, unsigned long shards);
void dstb_row_settle(struct dstb_rows *s, struct dstb_row *row);
u32 dstb_row_beyond_end(const struct dstb_rows *s, const struct dstb_row *row);
void dstb_row_decode(struct dstb_rows *s, struct dstb_row *row);
void dstb_row_list_damage(const struct dstb_rows *s, const struct dstb_row *row);
void dstb_row_mark_lost(struct dstb_rows *s, struct dstb_row *row);
u32 dstb_row_invent_data(struct dstb_rows *s, struct dstb_row *row);

/* read.c */
int dstb_row_error(const struct dstb_rows *s, const struct dstb_row *row);
int dstb_rows_read(struct dstb_rows *s);
void dstb_rows_peek(struct dstb_rows *s);
bool dstb_row_disks_work(struct dstb_rows *s, const struct dstb_row *row, u32 *tested);
bool dstb_rows_disks_work(struct dstb_rows *s);

/* write.c */
int dstb_rows_must_yield(const struct dstb_io_path *path);
int dstb_rows_may_write(struct dstb_rows *s);
int dstb_rows_write(struct dstb_rows *s);

/* row_access.c */
int dstb_row_access_begin(struct dstb_row_access *access, struct dstb_rows *s);
int dstb_row_access_write(struct dstb_row_access *access, struct dstb_rows *s);
void dstb_row_access_end(struct dstb_row_access *access, struct dstb_rows *s);

#endif /* _DSTB_ROWS_H */
