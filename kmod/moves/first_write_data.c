// SPDX-License-Identifier: GPL-2.0
/*
 * A disk without a command for zeroes would write each new subextent twice: zeroes, and then data.
 * So if the writes that wait for a batch cover most of it, its subextents get their data in place
 * of these zeroes. That data is the first-write data of the batch. Its writes end with the commit,
 * and so do writes of zeroes.
 *
 * With parity this also saves the journal: a crash before the commit leaves the subextents
 * unwritten, so no row can be torn.
 *
 * This only saves time. Without memory, or after any error, the writes start again as usual.
 */
#include <linux/slab.h>

#include "lib/wait.h"
#include "moves/subextents.h"
#include "parity/code.h"

#define MIN_SECTORS	(SZ_4M >> SECTOR_SHIFT)		/* less is not worth the memory */
#define MIN_CODED	(SZ_8M >> SECTOR_SHIFT)		/* less is faster through the journal */
#define MAX_SECTORS	(SZ_128M >> SECTOR_SHIFT)
#define GFP_FIRST_WRITE_DATA	(GFP_KERNEL | __GFP_NORETRY | __GFP_NOWARN)

/**
 * struct dstb_first_write_data - the writes that a batch carries
 * @fill:	has the batch
 * @bios:	the writes. Each lies wholly in its subextents
 * @sectors:	of these writes
 * @first:	for each extent of the batch, its first element of @data
 * @nr:		length of @data
 * @data:	for each subextent of the batch, all its shards; NULL for zeroes
 */
struct dstb_first_write_data {
	const struct dstb_fill *fill;
	struct bio_list bios;
	u64 sectors;
	u32 first[DSTB_MAX_FILLS];
	u32 nr;
	void *data[];
};

static u32 shard_bytes(const struct dstb_geometry *geo)
{
	return SECTOR_SIZE << dstb_subextent_shift(geo);
}

/* Returns the element of payload->data for a subextent, or -1 if the batch does not have that. */
static int find_subextent(const struct dstb_first_write_data *payload, u32 extent, u32 subextent)
{
	const struct dstb_fill *fill = payload->fill;
	u32 i;

	for (i = 0; i < fill->nr; i++)
		if (fill->switches[i].extent == extent && fill->subextents[i] & BIT(subextent))
			return payload->first[i] +
			       hweight32(fill->subextents[i] & (BIT(subextent) - 1));
	return -1;
}

/*
 * Like find_subextent(), for the start of @iter. @offset and @bytes get its place in that
 * subextent.
 */
static int locate(const struct dstb_first_write_data *payload, const struct bvec_iter *iter,
		  u32 *offset, u32 *bytes)
{
	const struct dstb_geometry *geo = &payload->fill->members->set->map.geo;
	u64 run, address = dstb_address_of(geo, iter->bi_sector, &run);
	u32 size = BIT(dstb_subextent_shift(geo)), at = address & (size - 1);

	*offset = at << SECTOR_SHIFT;
	*bytes = min_t(u64, min_t(u64, run, size - at) << SECTOR_SHIFT, iter->bi_size);
	return find_subextent(payload, address >> geo->shift, dstb_subextent_of(geo, address));
}

static bool fits(const struct dstb_first_write_data *payload, const struct bio *bio)
{
	const struct dstb_geometry *geo = &payload->fill->members->set->map.geo;
	struct bvec_iter iter = bio->bi_iter;
	u32 offset, bytes;

	/* Bios that were held in a freeze have not been checked yet. */
	if ((bio_op(bio) != REQ_OP_WRITE && bio_op(bio) != REQ_OP_WRITE_ZEROES) ||
	    bio->bi_opf & REQ_PREFLUSH || !iter.bi_size || bio_end_sector(bio) > geo->capacity ||
	    (iter.bi_sector << SECTOR_SHIFT | iter.bi_size) & (geo->block_size - 1))
		return false;
	for (; iter.bi_size; iter.bi_size -= bytes, iter.bi_sector += bytes >> SECTOR_SHIFT)
		if (locate(payload, &iter, &offset, &bytes) < 0)
			return false;
	return true;
}

/* Returns false without memory. If writes overlap, all holders still get the same data. */
static bool copy_bio(struct dstb_first_write_data *payload, struct bio *bio)
{
	const struct dstb_geometry *geo = &payload->fill->members->set->map.geo;
	struct bvec_iter iter = bio->bi_iter, part, at;
	u32 offset, bytes;
	struct bio_vec vec;
	void **data;

	for (; iter.bi_size; bio_advance_iter(bio, &iter, bytes)) {
		data = &payload->data[locate(payload, &iter, &offset, &bytes)];
		*data = *data ?:
			kvcalloc(dstb_nr_shards(geo), shard_bytes(geo), GFP_FIRST_WRITE_DATA);
		if (!*data)
			return false;
		offset += dstb_column_of(geo, iter.bi_sector) * shard_bytes(geo);
		part = iter;
		part.bi_size = bytes;
		__bio_for_each_segment(vec, bio, at, part) {
			memcpy_from_bvec(*data + offset, &vec);
			offset += vec.bv_len;
		}
	}
	return true;
}

static void add_parity(struct dstb_first_write_data *payload, const struct dstb_geometry *geo)
{
	struct dstb_codeword word = {
		.geo = geo, .shard_stride = shard_bytes(geo), .bytes = DSTB_ROW_BYTES,
	};
	u32 at, i;

	for (i = 0; i < payload->nr; i++) {
		for (at = 0; payload->data[i] && at < word.shard_stride; at += word.bytes) {
			word.first = payload->data[i] + at;
			dstb_code_complete(&word, dstb_data_shards(geo));
		}
		cond_resched();
	}
}

/* Returns true if no held bio is being started again. A wrong answer only costs zeroes. */
static bool are_all_back(struct dstb_io_path *path)
{
	return !work_pending(&path->held_work) && !atomic_read(&path->releasing);
}

/* Takes the held writes that fit. Returns their sectors. */
static u64 take_writes(struct dstb_first_write_data *payload)
{
	struct dstb_io_path *path = payload->fill->members->path;
	struct bio_list held = BIO_EMPTY_LIST, others = BIO_EMPTY_LIST;
	u64 sectors = 0;
	struct bio *bio;

	/* The last commit has started all held bios again. Most of them are about to return. */
	dstb_wait_var(&path->releasing, are_all_back(path), TASK_IDLE, msecs_to_jiffies(10));
	scoped_guard(spinlock_irq, &path->lock)
		bio_list_merge_init(&held, &path->held);
	while ((bio = bio_list_pop(&held))) {
		bool take = fits(payload, bio);

		bio_list_add(take ? &payload->bios : &others, bio);
		sectors += take ? bio_sectors(bio) : 0;
	}
	scoped_guard(spinlock_irq, &path->lock)
		bio_list_merge_head(&path->held, &others);
	/* The reason for which another one waits may have ended meanwhile. */
	dstb_io_kick_held(path);
	return sectors;
}

/* Data would fill the backlog of a write-behind node, and zeroes don't. */
static bool any_write_behind(const struct dstb_fill *fill)
{
	const struct dstb_node_set *set = fill->members->set;
	const struct dstb_switch *s;
	u32 i;

	for (s = fill->switches; s < fill->switches + fill->nr; s++)
		for (i = 0; i < s->to.nr; i++)
			if (dstb_node_is_write_behind(set->nodes[dstb_slot_node(s->to.slots[i])]))
				return true;
	return false;
}

/*
 * Returns true if so many writes wait at the end of a batch that the next one will probably get
 * their data. When it begins, it may see only the first of them.
 */
bool dstb_first_write_data_is_plenty(const struct dstb_fill *fill)
{
	struct dstb_io_path *path = fill->members->path;
	u64 enough = path->coding ? MIN_CODED : MIN_SECTORS;
	u64 sectors = fill->payload ? fill->payload->sectors : 0;
	const struct bio *bio;

	guard(spinlock_irq)(&path->lock);
	for (bio = path->held.head; bio && sectors < enough; bio = bio->bi_next)
		sectors += bio_op(bio) == REQ_OP_WRITE ? bio_sectors(bio) : 0;
	return sectors >= enough;
}

/**
 * dstb_first_write_data_load() - take the writes that wait for a batch, and copy their data
 * @fill:	has a batch of first writes
 *
 * Context: the work of @fill.
 * Return: the first-write data, or NULL if all subextents are to get zeroes.
 */
struct dstb_first_write_data *dstb_first_write_data_load(const struct dstb_fill *fill)
{
	const struct dstb_geometry *geo = &fill->members->set->map.geo;
	u64 size = fill->sectors * dstb_holders_needed(geo);
	u64 least = dstb_fault_eager ? 1 : max_t(u64, MIN_SECTORS, size / 2);
	u32 nr = fill->sectors >> dstb_subextent_shift(geo), i;
	struct dstb_first_write_data *payload;
	struct bio *bio;
	bool ok;

	if (size < least || size > MAX_SECTORS || any_write_behind(fill))
		return NULL;
	payload = kzalloc(struct_size(payload, data, nr), GFP_FIRST_WRITE_DATA);
	if (!payload)
		return NULL;
	payload->fill = fill;
	for (i = 0; i < fill->nr; payload->nr += hweight32(fill->subextents[i++]))
		payload->first[i] = payload->nr;
	payload->sectors = take_writes(payload);
	ok = payload->sectors >= least;
	bio_list_for_each(bio, &payload->bios)
		ok = ok && (bio_op(bio) == REQ_OP_WRITE_ZEROES || copy_bio(payload, bio));
	if (ok && dstb_has_parity(geo))
		add_parity(payload, geo);
	if (ok)
		return payload;
	dstb_first_write_data_end(payload, false);
	return NULL;
}

/* Returns the new contents of a shard in the batch, or NULL for zeroes. @payload may be NULL. */
void *dstb_first_write_data_find(const struct dstb_first_write_data *payload, u32 extent,
				 u32 subextent, u32 shard)
{
	void *data = payload ? payload->data[find_subextent(payload, extent, subextent)] : NULL;

	return data ? data + shard * shard_bytes(&payload->fill->members->set->map.geo) : NULL;
}

/**
 * dstb_first_write_data_end() - end the carried writes, or hold them again. Then free their data
 * @payload:	the first-write data, or NULL
 * @stored:	all extents of the batch were switched, and that is committed
 *
 * Context: the work of its batch.
 */
void dstb_first_write_data_end(struct dstb_first_write_data *payload, bool stored)
{
	if (!payload)
		return;
	dstb_io_return_held(payload->fill->members->path, &payload->bios, stored);
	while (payload->nr)
		kvfree(payload->data[--payload->nr]);
	kfree(payload);
}
