// SPDX-License-Identifier: GPL-2.0
/*
 * A transaction has all shards of data of some rows, after a header. The journal is coded like
 * any extent, so the same parity serves there and in place.
 *
 * A row with lost sectors has invented data in their place, which is never written there.
 */
#include <linux/crc32c.h>

#include "parity/parity.h"
#include "regions/erasures.h"

#define XXH_PRIME_1	0x9e3779b185ebca87ULL
#define XXH_PRIME_2	0xc2b2ae3d27d4eb4fULL
#define XXH_PRIME_3	0x165667b19e3779f9ULL
#define XXH_PRIME_4	0x85ebca77c2b2ae63ULL

static_assert(sizeof(struct dst_disk_transaction) <= DST_DISK_HEADER_AGAIN);

static __le32 header_crc(const struct dst_disk_transaction *header)
{
	return cpu_to_le32(~crc32c(~0U, (const void *)header + sizeof(header->crc),
				   sizeof(*header) - sizeof(header->crc)));
}

static u64 xxh_round(u64 sum, u64 word)
{
	return rol64(sum + word * XXH_PRIME_2, 31) * XXH_PRIME_1;
}

/* XXH64 of a multiple of 32 bytes. Not each kernel has lib/xxhash.c. */
static u64 xxh_blocks(const __le64 *words, u32 bytes, u64 seed)
{
	u64 a = seed + XXH_PRIME_1 + XXH_PRIME_2, b = seed + XXH_PRIME_2, c = seed;
	const __le64 *end = words + bytes / sizeof(*words);
	u64 d = seed - XXH_PRIME_1, hash;

	for (; words < end; words += 4) {
		a = xxh_round(a, le64_to_cpu(words[0]));
		b = xxh_round(b, le64_to_cpu(words[1]));
		c = xxh_round(c, le64_to_cpu(words[2]));
		d = xxh_round(d, le64_to_cpu(words[3]));
	}
	hash = rol64(a, 1) + rol64(b, 7) + rol64(c, 12) + rol64(d, 18);
	hash = (hash ^ xxh_round(0, a)) * XXH_PRIME_1 + XXH_PRIME_4;
	hash = (hash ^ xxh_round(0, b)) * XXH_PRIME_1 + XXH_PRIME_4;
	hash = (hash ^ xxh_round(0, c)) * XXH_PRIME_1 + XXH_PRIME_4;
	hash = (hash ^ xxh_round(0, d)) * XXH_PRIME_1 + XXH_PRIME_4 + bytes;
	hash = (hash ^ hash >> 33) * XXH_PRIME_2;
	hash = (hash ^ hash >> 29) * XXH_PRIME_3;
	return hash ^ hash >> 32;
}

/*
 * A CRC would not do. It is the same for all blocks that end in their own CRC, as some metadata
 * does. A torn transaction with such a block of an older one would look whole.
 */
static __le32 data_hash(const struct dstb_rows *data, const struct dst_disk_transaction *header)
{
	u64 hash = le64_to_cpu(header->journal);
	u32 shard;

	for (shard = 0; shard < data->word.geo->data; shard++)
		hash = xxh_blocks(dstb_row_data(data, data->all, shard),
				  data->nr * DSTB_ROW_BYTES, hash);
	return cpu_to_le32(lower_32_bits(hash));
}

/* Gives each shard the header, so that any one of them says which rows may be torn. */
static void encode(struct dstb_rows *log, const void *header)
{
	const struct dstb_geometry *geo = log->word.geo;
	u32 bytes = sizeof(struct dst_disk_transaction), shard;
	void *first = log->word.first;
	struct dstb_codeword word;

	memmove(first, header, bytes);
	memset(first + bytes, 0, DSTB_ROW_BYTES - bytes);
	for (shard = 1; shard < geo->data; shard++)
		memcpy(dstb_row_data(log, log->all, shard), first, DSTB_ROW_BYTES);
	memcpy(first + DST_DISK_HEADER_AGAIN, first, bytes);
	dstb_for_each_row(log) {
		word = dstb_row_word(log, row);
		dstb_code_complete(&word, dstb_data_shards(geo));
	}
}

/**
 * dstb_transaction_seal() - make the header and the parity of a transaction
 * @worker:	has the new data, and a position
 * @id:		of the journal
 * @finished:	see struct dst_disk_transaction
 */
void dstb_transaction_seal(struct dstb_parity_worker *worker, u64 id, u64 finished)
{
	struct dst_disk_transaction *header = worker->log.word.first;
	u32 i;

	memset(header, 0, sizeof(*header));
	header->journal = cpu_to_le64(id);
	header->position = cpu_to_le64(worker->position);
	header->finished = cpu_to_le64(finished);
	header->nr = cpu_to_le64(worker->data.nr);
	for (i = 0; i < worker->data.nr; i++) {
		header->addresses[i] = cpu_to_le64(worker->data.all[i].address);
		header->shards[i] = cpu_to_le16(worker->data.all[i].valid);
	}
	header->data_hash = data_hash(&worker->data, header);
	header->crc = header_crc(header);
	encode(&worker->log, header);
}

static bool is_valid(const struct dst_disk_transaction *header, const struct dstb_geometry *geo)
{
	u64 nr = le64_to_cpu(header->nr), address;

	if (header->crc != header_crc(header) || !nr || nr > dstb_rows_room(geo) ||
	    le64_to_cpu(header->finished) > le64_to_cpu(header->position))
		return false;
	while (nr--) {
		address = le64_to_cpu(header->addresses[nr]);
		if (address % DST_DISK_ROW || address < dstb_journal_sectors(geo) ||
		    le16_to_cpu(header->shards[nr]) > dstb_all_shards(geo))
			return false;
	}
	return true;
}

/**
 * dstb_transaction_header() - look for a header in a row that was read from the journal
 * @worker:	has read it
 * @i:		the index of the row
 * @id:		of the journal
 * @position:	of the row
 *
 * Return: the header, if any shard has a valid one; else NULL.
 */
const struct dst_disk_transaction *dstb_transaction_header(const struct dstb_parity_worker *worker,
							   u32 i, u64 id, u64 position)
{
	const struct dstb_rows *log = &worker->log;
	const struct dst_disk_transaction *header;
	unsigned long valid = log->all[i].valid;
	u32 shard;

	/* A hostile disk could invent headers for ever. */
	if (position - worker->parity->journal.tail.position >=
	    dstb_journal_sectors(log->word.geo) / DST_DISK_ROW)
		return NULL;
	for_each_set_bit(shard, &valid, log->word.geo->copies) {
		header = dstb_row_data(log, &log->all[i], shard) +
			 (shard < log->word.geo->data ? 0 : DST_DISK_HEADER_AGAIN);
		if (le64_to_cpu(header->journal) == id &&
		    le64_to_cpu(header->position) == position && is_valid(header, log->word.geo))
			return header;
	}
	return NULL;
}

/* Gives worker->data the rows that a header names, with their shards. */
void dstb_transaction_list(struct dstb_parity_worker *worker,
			   const struct dst_disk_transaction *header)
{
	struct dstb_rows *data = &worker->data;
	u32 i;

	for (i = 0, data->nr = 0; i < le64_to_cpu(header->nr); i++) {
		dstb_rows_add(data, le64_to_cpu(header->addresses[i]), 1,
			      le16_to_cpu(header->shards[i]));
		data->all[i].valid = data->all[i].want;
	}
}

/* Prepares a transaction that was read to be written again. Returns false if it is torn. */
bool dstb_transaction_unpack(struct dstb_parity_worker *worker,
			     const struct dst_disk_transaction *header)
{
	dstb_transaction_list(worker, header);
	if (worker->log.nr != worker->data.nr + 1 ||
	    header->data_hash != data_hash(&worker->data, header))
		return false;
	encode(&worker->log, header);
	return true;
}

/**
 * dstb_transaction_erase_parity() - commit that the parity which is not valid is of no use
 * @worker:	has a transaction, and holds its extent locks
 *
 * Data that is not valid then has no redundancy, so the operator learns that it is lost.
 *
 * Return: 0; -EAGAIN; or -EIO if the list of lost sectors is full.
 */
int dstb_transaction_erase_parity(struct dstb_parity_worker *worker)
{
	struct dstb_write_intent *wi = worker->parity->path->wi;
	const struct dstb_geometry *geo = &wi->set->map.geo;
	bool any = false;

	dstb_for_each_row(&worker->data) {
		if (!row->want || !(dstb_parity_shards(geo) & ~row->valid))
			continue;
		if (!dstb_erase_parity(wi, row->address,
				       dstb_parity_shards(geo) & ~row->valid))
			return -EIO;
		dstb_erasures_add(wi, row->address, dstb_data_shards(geo) & ~row->valid);
		any = true;
	}
	return !any || worker->parity->ops->commit_lost(wi->set) ? 0 : -EAGAIN;
}

/**
 * dstb_transaction_end_mismatches() - commit the end of the mismatches in a transaction's rows
 * @worker:	has stored it, and has not begun to place it
 *
 * A resync leaves a mismatched row as it is on its sector holders, so this comes before any
 * change. But only a stored transaction is sure to overwrite the wrong shard.
 *
 * Return: 0 or -EAGAIN.
 */
int dstb_transaction_end_mismatches(struct dstb_parity_worker *worker)
{
	struct dstb_write_intent *wi = worker->parity->path->wi;
	bool any = false;

	dstb_for_each_row(&worker->data) {
		if (!row->want ||
		    !dstb_lost_has(&wi->damage->lost, DST_DISK_MISMATCHED + row->address,
				   DST_DISK_ROW))
			continue;
		dstb_mismatch_end(wi, row->address, DST_DISK_ROW);
		any = true;
	}
	return !any || worker->parity->ops->commit_lost(wi->set) ? 0 : -EAGAIN;
}

/* Ends the erasures of what a transaction has written. A replay would do so again. */
void dstb_transaction_placed(struct dstb_parity_worker *worker)
{
	dstb_for_each_row(&worker->data)
		dstb_erasures_end(worker->parity->path->wi, row->address, row->want);
}
