// SPDX-License-Identifier: GPL-2.0
/*
 * Computes missing shards, and finds wrong ones. All functions need process context, and do not
 * sleep.
 */
#include "lib/compat.h"
#include "parity/code.h"

static void *shard_of(const struct dstb_codeword *word, u32 shard)
{
	return word->first + shard * word->shard_stride;
}

static void *scratch_of(const struct dstb_codeword *word, u32 i)
{
	return word->scratch + i * DSTB_ROW_BYTES;
}

static void list_shards(const struct dstb_codeword *word, void **shards)
{
	u32 i;

	for (i = 0; i < word->geo->copies; i++)
		shards[i] = shard_of(word, i);
}

/* Computes a shard of data, or P, from the other ones of these. */
static void xor_others(const struct dstb_codeword *word, u32 shard, void *to)
{
	void *others[DST_DISK_MAX_SHARDS];

	list_shards(word, others);
	others[shard] = others[word->geo->data];
	memcpy(to, others[0], word->bytes);
	dstb_xor(to, others + 1, word->geo->data - 1, word->bytes);
}

/* Computes the parity. That of the shards in @keep goes to the scratch memory instead. */
static void encode(const struct dstb_codeword *word, u32 keep)
{
	void *shards[DST_DISK_MAX_SHARDS];
	u32 k = word->geo->data, i;

	list_shards(word, shards);
	for (i = k; i < word->geo->copies; i++)
		if (keep & BIT(i))
			shards[i] = scratch_of(word, i - k);
	if (word->geo->copies == k + 1)
		xor_others(word, k, shards[k]);
	else
		raid6_gen_syndrome(k + 2, word->bytes, shards);
}

/**
 * dstb_code_complete() - compute the shards that are missing
 * @word:	the shards
 * @valid:	a bit for each one that is there; at least k. These do not change
 */
void dstb_code_complete(const struct dstb_codeword *word, u32 valid)
{
	u32 k = word->geo->data, missing = dstb_data_shards(word->geo) & ~valid;
	void *shards[DST_DISK_MAX_SHARDS];

	list_shards(word, shards);
	if (hweight32(missing) > 1)
		raid6_recov_2data(k + 2, word->bytes, __ffs(missing), __fls(missing), shards);
	else if (missing && valid & BIT(k))
		xor_others(word, __ffs(missing), shards[__ffs(missing)]);
	else if (missing)
		raid6_recov_datap(k + 2, word->bytes, __ffs(missing), shards);
	if (dstb_parity_shards(word->geo) & ~valid)
		encode(word, valid);
}

static bool is_consistent(const struct dstb_codeword *word)
{
	u32 k = word->geo->data, i;

	encode(word, ~0U);
	for (i = k; i < word->geo->copies; i++)
		if (memcmp(shard_of(word, i), scratch_of(word, i - k), word->bytes))
			return false;
	return true;
}

/* Rebuilds the first of the @suspects without which the others agree. Returns it, or -1. */
static int correct_sector(const struct dstb_codeword *word, u32 read, unsigned long suspects)
{
	void *saved = scratch_of(word, DST_DISK_MAX_PARITY);
	u32 shard;

	for_each_set_bit(shard, &suspects, DST_DISK_MAX_SHARDS) {
		memcpy(saved, shard_of(word, shard), word->bytes);
		dstb_code_complete(word, read & ~BIT(shard));
		if (is_consistent(word))
			return shard;
		memcpy(shard_of(word, shard), saved, word->bytes);
	}
	return -1;
}

/**
 * dstb_code_correct() - compare data and parity, and correct each sector with one wrong shard
 * @word:	the shards, after dstb_code_complete()
 * @read:	a bit for each one that comes from a disk
 * @blamed:	0, or the bit of the wrong shard. It takes k + 2 shards to find that without help
 * @wrong:	for each shard, is increased by its sectors that were corrected
 *
 * Return: the sectors in which the shards still disagree.
 */
u32 dstb_code_correct(const struct dstb_codeword *word, u32 read, u32 blamed, u8 *wrong)
{
	u32 suspects = hweight32(read) == word->geo->data + 2 ? read : read & blamed, left = 0;
	struct dstb_codeword sector = *word;
	int shard;

	if (is_consistent(word))
		return 0;
	sector.bytes = SECTOR_SIZE;
	for (; sector.first < word->first + word->bytes; sector.first += SECTOR_SIZE) {
		if (is_consistent(&sector))
			continue;
		shard = correct_sector(&sector, read, suspects);
		if (shard < 0)
			left++;
		else
			wrong[shard]++;
	}
	return left;
}
