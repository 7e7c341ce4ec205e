// SPDX-License-Identifier: GPL-2.0
/*
 * Finds what has changed between two snapshots. thin_delta names the chunks that they do not share.
 */
#include <stdlib.h>
#include <string.h>

#include "pool/snapshot.h"
#include "recovery/election.h"

/* Describes the new disk from the last range on, up to the sector @end. */
static void add_contents(struct disk_delta *delta, uint64_t end, bool zero)
{
	const struct ranges *known = &delta->contents;
	uint64_t start = known->nr ? known->all[known->nr - 1].end : 0;

	if (end > start)
		ranges_add(&delta->contents, start, end, zero);
}

/**
 * struct parser - the state of read_delta()
 * @delta:	the result
 * @chunk:	the sectors of a chunk
 * @end:	the chunk after the last range
 * @kind:	the element in the last line
 * @frame:	the elements that are no ranges
 * @kinds:	those that are
 */
struct parser {
	struct disk_delta *delta;
	uint64_t chunk;
	uintmax_t end;
	char kind[16];
	const json_t *frame;
	const json_t *kinds;
};

/* Each line must be understood. A range that is missed would spoil a backup. */
static bool parse_line(const char *line, void *parser)
{
	struct parser *p = parser;
	uintmax_t begin, length;
	bool gone;
	int fields = sscanf(line, " <%15[/a-z_] begin=\"%ju\" length=\"%ju\"", p->kind, &begin,
			    &length);

	if (*line == '\n' || (fields == 1 && has_word(p->frame, p->kind)))
		return true;
	if (fields != 3 || !has_word(p->kinds, p->kind) || begin < p->end) {
		*p->kind = 0;
		return false;
	}
	p->end = begin + length;
	gone = !strcmp(p->kind, "left_only");
	if (strcmp(p->kind, "same"))
		ranges_add(&p->delta->changed, begin * p->chunk, p->end * p->chunk, gone);
	add_contents(p->delta, begin * p->chunk, true);
	add_contents(p->delta, p->end * p->chunk, gone);
	return true;
}

/* The caller frees the ranges in @delta, which is zeroed, in any case. */
int read_delta(const struct pool *pool, const json_t *old, const json_t *new,
	       struct disk_delta *delta)
{
	struct parser p = {
		.delta = delta, .chunk = lvm_number(pool->thin, "chunk_size") >> 9,
		.frame = split("superblock diff /diff /superblock", " "),
		.kinds = split("same different left_only right_only", " "),
	};

	if (thin_read_metadata(pool, WORDS("thin_delta", "--snap1", json_text(old, "thin_id"),
					   "--snap2", json_text(new, "thin_id")), parse_line, &p))
		return EXIT_REFUSED;
	add_contents(delta, UINT64_MAX, true);
	if (!strcmp(p.kind, "/superblock"))
		return 0;
	return refuse("can't understand the output of thin_delta%s",
		      old == new ? "" : ". Use a diff without OLD");
}

/* Sets @ranges to the sectors in which two LVs differ. Without @old, to all contents of @new. */
int thin_changes(const struct pool *pool, const json_t *old, const json_t *new,
		 struct ranges *ranges)
{
	struct disk_delta delta = { 0 };
	int status = read_delta(pool, old ?: new, new, &delta);

	*ranges = old ? delta.changed : delta.contents;
	free(old ? delta.contents.all : delta.changed.all);
	return status;
}

/* A diff without OLD must work without thin_delta, too. It is only larger then. */
static void read_contents(const struct pool *pool, const json_t *new, struct disk_delta *delta)
{
	if (!read_delta(pool, new, new, delta))
		return;
	warn("warning: so all written space counts as data");
	delta->contents.nr = 0;
	add_contents(delta, UINT64_MAX, false);
}

/* The extent map on a copy is current only while its volume is quiesced. */
static int read_old(const struct pool *pool, const json_t *old, struct image *image)
{
	const char *name = json_text(old, "name"), *why;

	if (!json_find(pool->copies, "name", name))
		return snapshot_read(pool, old, image);
	why = image_read(image, json_text(old, "device"));
	if (!why && !dstb_label_is_quiesced(&image->super.label))
		why = "its volume is not quiesced";
	return why ? refuse("can't compare the copy %s: %s", name, why) : 0;
}

/* Adds the sectors of the volume that may differ to @changes. If @old is NULL, these are all. */
int snapshot_changes(const struct pool *pool, const json_t *old, const json_t *new,
		     struct ranges *changes)
{
	static struct image before, after;
	struct disk_delta delta = { 0 };
	int status = snapshot_read(pool, new, &after);

	memset(&before, 0, sizeof(before));
	if (!status && old)
		status = read_old(pool, old, &before) || read_delta(pool, old, new, &delta);
	else if (!status)
		read_contents(pool, new, &delta);
	if (!status)
		image_compare(&before, &after, &delta, changes);
	image_free(&before);
	image_free(&after);
	free(delta.changed.all);
	free(delta.contents.all);
	return status;
}
