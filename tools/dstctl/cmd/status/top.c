// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl top: samples the counters of volumes and nodes, and prints their differences.
 *
 * A row is a JSON object for a volume or a node, with "volume", "node", "where", "state", "queue",
 * and an object for each kind of request. That has the rates and the mean latency of the last
 * interval, and the histogram since top has started. A volume whose data moves has
 * "moved_percent", and a node may have "leaving".
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

#define SLACK_MS	3000	/* the module counts this much longer than an interval */

struct top {
	const struct context *ctx;
	const char *name;	/* of the wanted volume; NULL: all */
	int interval_ms;
	bool histogram;
	json_t *volumes;	/* their status now */
	json_t *first;		/* by identity of a row: its first counters */
	json_t *last;		/* by identity: the counters of the last sample */
	json_t *now;		/* by identity: the counters of this sample */
	json_t *rows;
};

static json_t *op_of(const json_t *counters, uint32_t op)
{
	return json_array_get(json_object_get(counters, "ops"), op);
}

static json_t *op_rates(const struct dst_op_stats_info *now, const json_t *last,
			const json_t *first, double seconds)
{
	double requests = (double)sub_sat(now->requests, json_number(last, "requests"));
	double bytes = (double)sub_sat(now->bytes, json_number(last, "bytes"));
	double busy = (double)sub_sat(now->busy_ns, json_number(last, "busy_ns"));
	json_t *histogram = json_array(), *base = json_object_get(first, "histogram");
	uint64_t before;
	uint32_t i;

	for (i = 0; i < now->nr_histogram; i++) {
		before = (uint64_t)json_integer_value(json_array_get(base, i));
		json_array_append_new(histogram, number_json(sub_sat(now->histogram[i], before)));
	}
	return json_pack("{s:f, s:f, s:I, s:o}", "requests_per_s", requests / seconds,
			 "bytes_per_s", bytes / seconds, "latency_ns",
			 (json_int_t)(requests ? busy / requests : 0), "histogram", histogram);
}

/* The block layer counts the requests that have started. The volume counts those that wait. */
static uint64_t volume_queue(const json_t *volume)
{
	unsigned long reads, writes;
	char text[64], *rest;

	device_attribute(json_text(volume, "device"), "inflight", text, sizeof(text));
	reads = strtoul(text, &rest, 10);
	writes = strtoul(rest, NULL, 10);
	return reads + writes + json_number(volume, "held");
}

static json_t *new_row(const json_t *volume, const json_t *node)
{
	uint64_t queue = node ? json_number(node, "in_flight") : volume_queue(volume);
	json_t *row = json_pack("{s:s, s:O?, s:s, s:s, s:I}", "volume", json_text(volume, "name"),
				"node", json_object_get(node, "index"), "where",
				json_text(node, "where"), "state",
				json_text(node ? node : volume, "state"), "queue",
				(json_int_t)queue);

	if (json_flag(node, "leaving"))
		json_object_set_new(row, "leaving", json_true());
	if (!node && json_flag(volume, "moving"))
		json_object_set_new(row, "moved_percent",
				    number_json(percent(json_number(volume, "move_done"),
							json_number(volume, "move_total"))));
	return row;
}

/* Returns true if @info has other counters than @last: the volume was started again. */
static bool was_reset(const struct dst_stats_info *info, const json_t *last)
{
	uint32_t op;

	for (op = 0; op < info->nr_ops; op++)
		if (info->ops[op]->requests < json_number(op_of(last, op), "requests"))
			return true;
	return false;
}

static int take_counters(const struct dst_stats_info *info, void *arg)
{
	struct top *top = arg;
	const json_t *volume = json_find(top->volumes, "name", info->volume), *node = NULL;
	json_t *counters, *last, *first, *row;
	char id[MESSAGE_SIZE];
	double seconds;
	uint32_t op;

	if (info->has_node)
		node = json_node(volume, info->node);
	/* The object has appeared since its status was read. */
	if (!volume || (info->has_node && !node))
		return 0;
	/* A node may get another disk, and a volume another name. */
	snprintf(id, sizeof(id), "%s %s %s %d", json_text(volume, "uuid"), json_text(node, "uuid"),
		 json_text(node, "where"), info->has_node);
	counters = stats_fields(info);
	if (json_object_set_new(top->now, id, counters))
		return -ENOMEM;
	last = json_object_get(top->last, id);
	if (!last || was_reset(info, last) || info->time_ns <= json_number(last, "time_ns"))
		return json_object_set(top->first, id, counters) ? -ENOMEM : 0;
	first = json_object_get(top->first, id);
	seconds = (double)(info->time_ns - json_number(last, "time_ns")) / 1e9;
	row = new_row(volume, node);
	for (op = 0; op < info->nr_ops; op++)
		json_object_set_new(row, dst_io_op__name(op),
				    op_rates(info->ops[op], op_of(last, op), op_of(first, op),
					     seconds));
	return json_array_append_new(top->rows, row) ? -ENOMEM : 0;
}

/* Makes the rows. Returns an exit status. */
static int sample(struct top *top)
{
	json_decref(top->last);
	top->last = top->now;
	top->now = json_object();
	json_array_clear(top->rows);
	json_decref(top->volumes);
	top->volumes = running_status(top->ctx, top->name);
	if (!top->volumes || dst_stats__for_each(top->ctx->dst, top->name,
						 (uint32_t)top->interval_ms + SLACK_MS,
						 take_counters, top))
		return refused(top->ctx);
	return 0;
}

static const char *time_of_day(char buf[static 16])
{
	time_t now = time(NULL);
	struct tm tm;

	strftime(buf, 16, "%T", localtime_r(&now, &tm));
	return buf;
}

static void draw(const struct top *top, bool measuring)
{
	struct terminal terminal = standard_terminal();
	char *text = NULL, clock[16];
	size_t len;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		return;
	fprintf(out, "%s  each %d s  r: reads  w: writes  f: flushes  keys: h histograms, q quit\n",
		time_of_day(clock), top->interval_ms / 1000);
	if (measuring)
		fputs("measuring ...\n", out);
	else
		print_top_table(out, top->rows, terminal.columns);
	if (top->histogram)
		print_top_histograms(out, top->rows, top->name);
	fclose(out);
	draw_screen(&terminal, text);
	fflush(stdout);
	free(text);
}

static void print_lines(const struct top *top, bool first)
{
	char clock[16];

	if (top->ctx->json) {
		json_dumpf(top->rows, stdout, JSON_COMPACT | JSON_REAL_PRECISION(12));
		putchar('\n');
		return;
	}
	print_top_lines(stdout, top->rows, time_of_day(clock), first || top->histogram);
	if (top->histogram) {
		print_top_histograms(stdout, top->rows, top->name);
		putchar('\n');
	}
}

/* Shows the last rows for one interval. Returns false if the user quits. */
static bool show_until_next(struct top *top, bool measuring)
{
	int64_t end = now_ms() + top->interval_ms, left;
	int key;

	while ((left = end - now_ms()) > 0) {
		draw(top, measuring);
		key = keyboard_wait((int)left);
		if (key == 'q')
			return false;
		top->histogram ^= key == 'h';
	}
	return true;
}

static int run_top(struct top *top, uint64_t count)
{
	bool live = isatty(STDOUT_FILENO) && !top->ctx->json;
	int status = sample(top);
	uint64_t n;

	for (n = 0; !status && (!count || n < count); n++) {
		if (live && !show_until_next(top, !n))
			break;
		if (!live)
			sleep((unsigned int)top->interval_ms / 1000);
		status = sample(top);
		if (!status && live)
			draw(top, false);
		else if (!status)
			print_lines(top, !n);
		/* It is no error if the reader of the output has exited. */
		if (fflush(stdout)) {
			clearerr(stdout);
			break;
		}
	}
	keyboard_release();
	return status;
}

int show_top(struct context *ctx)
{
	struct top top = { .ctx = ctx, .name = ctx->nargs ? ctx->args[0] : NULL,
			   .histogram = option(ctx, "histogram") };
	uint64_t interval = 1, count = 0;
	int status;

	if (!option_number(ctx, "interval", 1, 3600, &interval) ||
	    !option_number(ctx, "count", 1, UINT32_MAX, &count))
		return EXIT_USAGE;
	top.interval_ms = (int)interval * 1000;
	top.first = json_object();
	top.rows = json_array();
	status = run_top(&top, count);
	json_decref(top.volumes);
	json_decref(top.first);
	json_decref(top.last);
	json_decref(top.now);
	json_decref(top.rows);
	return status;
}
