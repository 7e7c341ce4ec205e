// SPDX-License-Identifier: GPL-2.0
/*
 * Reads parts of a snapshot, and records what is wrong in its tag "damaged": a list of addresses
 * such as "2048+8:4096+16", or "all" if its metadata can't be read.
 */
#include <fcntl.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "format/sums.h"
#include "pool/snapshot.h"

#define MAX_RANGES	24	/* a tag has 1024 bytes */

/* Adds the addresses in a value of the tag. */
void parse_damage(const char *text, struct ranges *damage)
{
	uintmax_t start, len;
	int used;

	if (!strcmp(text, "all"))
		ranges_add(damage, 0, UINT64_MAX / 2, false);
	for (; sscanf(text, "%18ju+%18ju%n", &start, &len, &used) == 2;
	     text += used + (text[used] == ':'))
		ranges_add(damage, start, start + len, false);
	ranges_tidy(damage, 1);
}

/* Returns the value of the tag. If the ranges are many, it also covers the gaps between some. */
const char *damage_text(struct ranges *damage)
{
	json_t *words = kept(json_array());
	uint64_t unit = 1;
	size_t i;

	for (ranges_tidy(damage, unit); damage->nr > MAX_RANGES; ranges_tidy(damage, unit))
		unit *= 2;
	for (i = 0; i < damage->nr; i++)
		json_array_append_new(words,
				      json_sprintf("%ju+%ju", (uintmax_t)damage->all[i].start,
						   (uintmax_t)(damage->all[i].end -
							       damage->all[i].start)));
	return i ? join(words, ":") : "no";
}

bool is_damaged(const json_t *snapshot)
{
	return *json_text(snapshot, "damaged") && !json_is(snapshot, "damaged", "no");
}

/* Adds the address of the block at a position, if that has data. */
void add_bad_block(const struct slots *slots, uint64_t position, struct ranges *damage)
{
	uint32_t shard;
	uint64_t address = slots_address(slots, position, &shard);

	if (address != NO_ADDRESS)
		ranges_add(damage, address, address + DST_DISK_SUM_BLOCK, false);
}

/**
 * check_piece() - read a part of a snapshot, and verify it
 * @slots:	the snapshot
 * @position:	the first sector
 * @len:	bytes, at most CHECK_PIECE
 * @damage:	gets the addresses of the blocks that are wrong or unreadable
 *
 * Return: digest_blocks() of that part, if the snapshot has no sums.
 */
uint64_t check_piece(const struct slots *slots, uint64_t position, size_t len,
		     struct ranges *damage)
{
	static alignas(4096) char data[CHECK_PIECE];
	bool bad[CHECK_PIECE / DSTB_SUM_BYTES];
	size_t half = len / DSTB_SUM_BYTES / 2 * DSTB_SUM_BYTES, i;

	if (pread(slots->fd, data, len, (off_t)position << 9) != (ssize_t)len) {
		if (half)
			return check_piece(slots, position, half, damage) +
			       check_piece(slots, position + (half >> 9), len - half, damage);
		add_bad_block(slots, position, damage);
		return 0;
	}
	if (!has_sums(slots))
		return digest_blocks(slots, position, data, len);
	verify_blocks(slots, position, data, len, bad);
	for (i = 0; i < len / DSTB_SUM_BYTES; i++)
		if (bad[i])
			add_bad_block(slots, position + i * DST_DISK_SUM_BLOCK, damage);
	return 0;
}

/* Reads the addresses in @doubts of the snapshot at @path. Returns the value for its tag. */
const char *check_doubts(const char *path, const struct ranges *doubts)
{
	struct ranges none = { 0 }, todo = { 0 }, damage = { 0 };
	static struct slots slots;
	const struct comparison c = { &slots, &slots, &slots, &none, doubts };
	const char *text = "all";
	uint64_t at, len;
	size_t i;

	if (!slots_open(&slots, path, O_RDONLY)) {
		find_other_data(&c, &todo);
		ranges_tidy(&todo, DST_DISK_SUM_BLOCK);
		for (i = 0; i < todo.nr; i++) {
			for (at = todo.all[i].start; at < todo.all[i].end; at += len) {
				len = MIN(todo.all[i].end - at, CHECK_PIECE >> 9);
				check_piece(&slots, at, (size_t)len << 9, &damage);
			}
		}
		text = damage_text(&damage);
	}
	slots_close(&slots);
	free(todo.all);
	free(damage.all);
	return text;
}
