// SPDX-License-Identifier: GPL-2.0
/*
 * history check: checks the contents of each sector, and the result of each read, against the logs.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "history.h"

enum verdict {
	GOOD,
	LOST, /* zeroes, although a write must be there */
	STALE, /* an older write than the one that must be there */
	MISPLACED, /* content for another sector */
	UNKNOWN, /* a write that was never issued, or not to this sector */
	TORN,
	FOREIGN, /* content that no writer wrote */
	FUTURE, /* a read returned a write that was issued only later */
	BACK, /* older content than a read had returned before */
	NR_VERDICTS,
};

static const char *const names[] = {
	[LOST] = "lost",	   [STALE] = "stale",
	[MISPLACED] = "misplaced", [UNKNOWN] = "never issued",
	[TORN] = "torn",	   [FOREIGN] = "foreign",
	[FUTURE] = "too early",	   [BACK] = "back to what was there before",
};

static struct past past;
static u64 found[NR_VERDICTS];
static u64 shown;

/* Adjacent sectors with the same fault are one report. */
static struct report {
	enum verdict verdict;
	u64 sector;
	u64 count;
	struct content content;
	const struct write *wanted;
	const struct seen *seen;
} report;

static void tell_wanted(const struct write *w)
{
	printf("; expected write %u.%llu (%llu+%u, issued at entry %llu, acknowledged at %llu)",
	       w->key.writer, w->key.seq, w->sector, w->count, w->issued, w->acked);
	printf(" or a later one");
}

static void report_out(void)
{
	char text[160];

	if (!report.count)
		return;
	if (shown++ < opt.show) {
		printf("%s: sector %llu", names[report.verdict], report.sector);
		if (report.count > 1)
			printf("-%llu", report.sector + report.count - 1);
		printf(" %s %s", report.seen ? "was read as" : "holds",
		       content_text(&report.content, text, sizeof(text)));
		if (report.seen)
			printf(" between entries %llu and %llu",
			       report.seen->from, report.seen->to);
		if (report.wanted)
			tell_wanted(report.wanted);
		putchar('\n');
	}
	report.count = 0;
}

static void violation(enum verdict verdict, u64 sector,
		      const struct content *content, const struct write *wanted,
		      const struct seen *seen)
{
	found[verdict]++;
	if (report.count && report.verdict == verdict &&
	    report.sector + report.count == sector &&
	    content_equal(&report.content, content) &&
	    report.wanted == wanted && (!seen == !report.seen) &&
	    (!seen || seen->to == report.seen->to)) {
		report.count++;
		return;
	}
	report_out();
	report.verdict = verdict;
	report.sector = sector;
	report.count = 1;
	report.content = *content;
	report.wanted = wanted;
	report.seen = seen;
}

/* With --behind: the last write that the device holds, of a first run and of one that joined. */
static const struct write *latest[2];

/*
 * Returns true if @w was durable before @later began. Two runs at the same time may use different
 * primaries, so their writes have no order.
 */
static bool precedes(const struct write *w, const struct write *later)
{
	if (!later || !w->durable || w->round > later->round)
		return false;
	if (w->round < later->round)
		return true;
	return w->key.run == later->key.run && w->acked < (w->fua ? later->issued : later->flushed);
}

static bool must_survive(const struct write *w)
{
	if (opt.behind)
		return w->settled || precedes(w, latest[0]) || precedes(w, latest[1]);
	return w->durable || !opt.flushed;
}

/*
 * Returns the newest write to @sector that must have survived and was issued after @end, or NULL.
 * For a read (@seen), only writes count that were acknowledged before it began. In the round of the
 * read, they need not be durable.
 */
static const struct write *newer(u64 sector, u64 end, const struct seen *seen)
{
	u64 i = past.start[sector - past.first + 1],
	    first = past.start[sector - past.first];

	while (i-- > first) {
		const struct write *w = past.writes + past.entry[i];

		if (w->issued <= end)
			return NULL;
		if (w->acked == POS_NEVER || (seen && w->acked >= seen->from))
			continue;
		if (must_survive(w) || (seen && w->round == seen->round && !w->given_up))
			return w;
	}
	return NULL;
}

/*
 * Returns true if @sector was written during the read. Emulated devices can then return a torn
 * sector. Real devices do not.
 */
static bool under_way(u64 sector, const struct seen *seen)
{
	u64 i, end = past.start[sector - past.first + 1];

	for (i = past.start[sector - past.first]; i < end; i++) {
		const struct write *w = past.writes + past.entry[i];

		if (w->issued < seen->to && w->end > seen->from)
			return true;
	}
	return false;
}

/*
 * For each sector: the number, from 1 on, of the last read that began after the end of the write
 * that it returned. If another write had ended before that read began, no later read may return it,
 * whether it was acknowledged or not.
 */
static u32 *last_seen;

static enum verdict changed(u64 sector, const struct content *content, const struct write *w,
			    const struct seen *seen)
{
	u32 *nr = last_seen + sector - past.first;
	const struct seen *last = *nr ? past.seen + *nr - 1 : NULL;
	u64 end = w ? w->end : 0;

	/* With --durable flushed, a disk may lose its cache, which brings back older content. */
	if (!opt.flushed && last && (!seen || last->to < seen->from) && end < last->from &&
	    (last->content.kind != content->kind ||
	     !key_equal(&last->content.key, &content->key)))
		return BACK;
	if (seen && end < seen->from)
		*nr = (u32)(seen - past.seen) + 1;
	return GOOD;
}

static enum verdict classify(u64 sector, const struct content *content,
			     const struct seen *seen, const struct write **wanted)
{
	const struct write *w;

	*wanted = NULL;
	if (content->kind == KIND_WRITTEN && content->sector != sector)
		return MISPLACED;
	w = past_find(&past, &content->key, sector,
		      seen ? seen->to : POS_NEVER);
	if (content->kind == KIND_TORN && seen && under_way(sector, seen))
		return GOOD;
	if (content->kind == KIND_TORN && !opt.any_base)
		return TORN;
	/* Without a write, the sector has its first content, so any write is newer. */
	*wanted = newer(sector, w ? w->end : 0, seen);
	switch (content->kind) {
	case KIND_WRITTEN:
		if (!w && seen &&
		    past_find(&past, &content->key, sector, POS_NEVER))
			return FUTURE;
		if (!w && (!opt.any_base || *wanted))
			return UNKNOWN;
		return *wanted ? STALE : changed(sector, content, w, seen);
	case KIND_ZERO:
		return *wanted ? LOST : changed(sector, content, w, seen);
	case KIND_TORN:
		return *wanted ? TORN : GOOD;
	default:
		return *wanted || !opt.any_base ? FOREIGN : GOOD;
	}
}

/* Writes one line for each run of sectors with the same write. */
static void settle(FILE *file, u64 sector, const struct content *content,
		   bool last)
{
	static struct content same;
	static u64 first, count;

	if (count && (last || !content_equal(&same, content))) {
		/* Log zeroes, too: a write that is not there now must not appear later. */
		if (same.kind == KIND_WRITTEN || same.kind == KIND_ZERO)
			fprintf(file, "S %llx %u %llu %llu %llu\n",
				same.key.run, same.key.writer, same.key.seq,
				first, count);
		count = 0;
	}
	if (last)
		return;
	if (!count++) {
		same = *content;
		first = sector;
	}
}

static void find_latest(u64 sector, const struct content *content)
{
	const struct write *w = past_find(&past, &content->key, sector, POS_NEVER), **last;

	if (content->kind != KIND_WRITTEN || !w)
		return;
	last = latest + (w->key.writer >= JOINED);
	if (!*last || w->issued > (*last)->issued)
		*last = w;
}

static void check_sector(u64 sector, const struct content *content)
{
	const struct write *wanted;
	enum verdict verdict = classify(sector, content, NULL, &wanted);

	if (verdict)
		violation(verdict, sector, content, wanted, NULL);
}

/* Reads what can be read of some sectors, in parts that are multiples of 4 KiB. */
static void check_readable(int fd, void *buf, u64 sector, u64 count)
{
	ssize_t bytes = (ssize_t)count << SECTOR_SHIFT;
	u64 part = count > 128 ? 128 : 8, i;
	struct content content;

	if (pread(fd, buf, (size_t)bytes, (off_t)sector << SECTOR_SHIFT) != bytes) {
		for (i = 0; count > part && i < count; i += part)
			check_readable(fd, buf, sector + i, count - i < part ? count - i : part);
		return;
	}
	for (i = 0; i < count; i++) {
		sector_read((char *)buf + (i << SECTOR_SHIFT), &content);
		check_sector(sector + i, &content);
	}
}

static void visit_device(void (*visit)(u64 sector, const struct content *content), FILE *settled)
{
	int fd = device_open(opt.device, O_RDONLY);
	void *buf = device_buffer((size_t)CHUNK_SECTORS << SECTOR_SHIFT);
	struct content content = { 0 };
	u64 done, i;

	if (device_sectors(fd, opt.device) < past.first + past.sectors)
		fail("%s is too small: the log has sectors up to %llu",
		     opt.device, past.first + past.sectors);
	/* Flush, so that all that is read here is durable. */
	if (!opt.behind && fdatasync(fd))
		fail("%s: cannot flush", opt.device);
	for (done = 0; done < past.sectors; done += CHUNK_SECTORS) {
		u64 count = past.sectors - done, sector = past.first + done;

		if (count > CHUNK_SECTORS)
			count = CHUNK_SECTORS;
		if (opt.holes) {
			check_readable(fd, buf, sector, count);
			continue;
		}
		device_read(fd, opt.device, buf, sector, (u32)count);
		for (i = 0; i < count; i++) {
			sector_read((char *)buf + (i << SECTOR_SHIFT),
				    &content);
			visit(sector + i, &content);
			if (settled)
				settle(settled, sector + i, &content, false);
		}
	}
	if (settled)
		settle(settled, 0, &content, true);
	report_out();
	free(buf);
	close(fd);
}

static void check_seen(void)
{
	const struct write *wanted;
	size_t i;

	for (i = 0; i < past.nr_seen; i++) {
		const struct seen *seen = past.seen + i;
		enum verdict verdict = classify(seen->sector, &seen->content, seen, &wanted);

		if (verdict)
			violation(verdict, seen->sector, &seen->content, wanted,
				  seen);
	}
	report_out();
}

int command_check(void)
{
	u64 sectors = 0, open = 0, all = 0, i;
	FILE *settled = NULL;
	unsigned int verdict;

	past_read(&past, opt.logs, opt.nr_logs);
	if (!past.nr_acked)
		fail("no write was acknowledged: nothing to check");
	if (opt.flushed && !past.nr_flushes)
		fail("no flush was acknowledged: nothing need be durable");
	if (opt.settle) {
		settled = fopen(opt.settle, "w");
		if (!settled)
			fail("%s: cannot write", opt.settle);
		fprintf(settled, "\nH 1 0 0 %llu %llu\n", past.first,
			past.sectors);
	}
	last_seen = get_memory(NULL, past.sectors * sizeof(*last_seen));
	memset(last_seen, 0, past.sectors * sizeof(*last_seen));
	if (opt.behind)
		visit_device(find_latest, NULL);
	else
		check_seen();
	visit_device(check_sector, settled);
	if (settled && fclose(settled))
		fail("%s: cannot write", opt.settle);
	for (i = 0; i < past.sectors; i++)
		sectors += past.start[i + 1] > past.start[i];
	for (i = 0; i < past.nr; i++)
		open += past.writes[i].acked == POS_NEVER;
	printf("%u runs, %zu writes to %llu sectors, %llu acknowledged, %llu open at the end, ",
	       past.round, past.nr, sectors, past.nr_acked, open);
	printf("%llu flushes, %zu sectors read meanwhile\n", past.nr_flushes, past.nr_seen);
	for (verdict = GOOD + 1; verdict < NR_VERDICTS; verdict++) {
		if (found[verdict])
			printf("%llu sectors %s\n", found[verdict],
			       names[verdict]);
		all += found[verdict];
	}
	if (!all)
		printf("all as it must be\n");
	return all ? HISTORY_VIOLATED : HISTORY_OK;
}
