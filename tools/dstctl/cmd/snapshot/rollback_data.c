// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the ranges that a rollback must compare, and hands them to the primary in batches. A batch
 * takes some seconds, so the command can show its progress, and ends soon if it is killed.
 */
#include <errno.h>
#include <sys/param.h>

#include "cmd/snapshot/rollback.h"

#define FIRST_BATCH	(256 * MIB >> 9)	/* sectors */
#define MAX_BATCH	(64 * FIRST_BATCH)
#define BATCH_MS	5000
#define BATCH_WORDS	100	/* both within the limits of remote/steps.c */
#define WORD_SIZE	4000
#define RANGE_SIZE	48
#define MAX_UNREADABLE	(64 * MIB)	/* with more, the source counts as dead */

/* ---- the ranges ---- */

static void add_bytes(struct ranges *ranges, uint64_t start, uint64_t end)
{
	uint64_t first = start / UPDATE_CHUNK * CHUNK_SECTORS;
	uint64_t last = howmany(end, UPDATE_CHUNK) * CHUNK_SECTORS;

	if (ranges->nr)
		first = MAX(first, ranges->all[ranges->nr - 1].end);
	if (start < end && first < last)
		ranges_add(ranges, first, last, false);
}

/* The quiesce proves that all copies in sync are equal, also after a crash. */
static const json_t *diff_on(struct rollback *r, struct machine *machine)
{
	struct pooled *vol = r->vol;
	const json_t *ranges = NULL;

	if (run_on_primary(r, WORDS("volume", "quiesce", vol->name, "--for=60")))
		return NULL;
	if (!machine_run(&vol->cluster, machine,
			 WORDS("copy", "diff", vol->copy, json_text(r->snapshot, "name"))))
		ranges = json_object_get(machine->result, "ranges");
	if (!run_on_primary(r, WORDS("volume", "show", vol->name)) &&
	    json_number(vol->primary->result, "quiesce_ms"))
		run_on_primary(r, WORDS("volume", "resume", vol->name));
	return ranges;
}

/* Asks a pool that has both the snapshot and the current data. Without one, all may differ. */
void find_rollback_ranges(struct rollback *r)
{
	struct pooled *vol = r->vol;
	const json_t *ranges = NULL, *range;
	struct machine *m;
	size_t i;

	for (m = vol->cluster.all; !ranges && m < cluster_end(&vol->cluster); m++)
		if (ready_on(m, r->snapshot) && json_is(node_on(vol, m), "state", "in-sync") &&
		    json_is(copy_on(vol, m), "role", "data") && !has_parity(vol->volume) &&
		    !has_parts(r->snapshot) && json_number(vol->volume, "columns") <= 1 &&
		    json_number(node_on(vol, m), "used") >= json_number(vol->volume, "size"))
			ranges = diff_on(r, m);
	json_array_foreach(ranges, i, range) {
		add_bytes(&r->ranges, json_number(range, "start"),
			  json_number(range, "start") + json_number(range, "length"));
		r->needs += json_flag(range, "zero") ? 0 : json_number(range, "length");
	}
	add_bytes(&r->ranges, ranges ? lvm_number(r->snapshot, "volume_size") : 0,
		  json_number(vol->volume, "size"));
}

/* ---- batches ---- */

/* A walk through ranges. All positions and lengths are in sectors. */
struct cursor {
	const struct ranges *ranges;
	size_t index;
	uint64_t next;
	uint64_t done;
	uint64_t total;
};

/* Returns the next ranges as one argument of "copy rollback", until @goal sectors are done. */
static const char *next_word(struct cursor *c, uint64_t goal)
{
	char word[WORD_SIZE + RANGE_SIZE] = "";
	const struct range *range;
	uint64_t start;
	int len = 0;

	while (c->done < goal && len < WORD_SIZE) {
		range = &c->ranges->all[c->index];
		start = MAX(range->start, c->next);
		c->next = MIN(range->end, start - start % FIRST_BATCH + FIRST_BATCH);
		len += snprintf(word + len, RANGE_SIZE, "%ju+%ju,",
				(uintmax_t)start / CHUNK_SECTORS,
				(uintmax_t)(c->next - start) / CHUNK_SECTORS);
		c->done += c->next - start;
		c->index += c->next == range->end;
	}
	return textf("%s", word);
}

static int write_batch(struct rollback *r, struct cursor *c, uint64_t sectors)
{
	uint64_t goal = MIN(c->total, c->done + sectors);
	json_t *command = mark_words(r, r->mark);

	json_array_extend(command, WORDS("--from", "clone"));
	while (c->done < goal && json_array_size(command) < BATCH_WORDS)
		json_array_extend(command, WORDS(next_word(c, goal)));
	return run_on_primary(r, command);
}

static void print_progress(const struct rollback *r, const struct cursor *c)
{
	if (r->vol->ctx->json || c->done == c->total)
		return;
	printf("%s: %s of %s compared (%ju%%)\n", r->vol->name, sized(c->done << 9),
	       sized(c->total << 9), (uintmax_t)(100 * c->done / c->total));
	fflush(stdout);
}

/* Writes the ranges from the clone. */
int write_rollback(struct rollback *r)
{
	uint64_t batch = FIRST_BATCH, unreadable = 0, bad_offset = 0;
	struct cursor c = { .ranges = &r->ranges };
	const json_t *result;
	int64_t start;
	size_t i;

	for (i = 0; i < r->ranges.nr; i++)
		c.total += r->ranges.all[i].end - r->ranges.all[i].start;
	while (c.done < c.total && unreadable < MAX_UNREADABLE) {
		start = now_ms();
		if (write_batch(r, &c, batch))
			return EXIT_REFUSED;
		result = r->vol->primary->result;
		r->changed += json_number(result, "changed");
		bad_offset = unreadable ? bad_offset : json_number(result, "bad_offset");
		unreadable += json_number(result, "unreadable");
		batch = now_ms() - start < BATCH_MS ? MIN(2 * batch, MAX_BATCH) :
						      MAX(batch / 2, FIRST_BATCH);
		print_progress(r, &c);
	}
	if (!unreadable)
		return 0;
	return refuse_with(EIO, "%s can't read %s of the snapshot, first at byte %ju%s",
			   r->vol->primary->name, sized(unreadable), (uintmax_t)bad_offset,
			   c.done < c.total ? "" : ". All else is rolled back");
}
