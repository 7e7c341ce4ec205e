// SPDX-License-Identifier: GPL-2.0
/*
 * Prints the rates and the histograms of dstctl top. cmd/status/top.c describes a row.
 */
#include <string.h>

#include "show/show.h"

#define NUMBERS_WIDTH	63	/* columns of the numbers in a line */
#define BAR_WIDTH	40

static const char numbers_head[] =
	"    r/s rMiB/s   r_ms    w/s wMiB/s   w_ms    f/s   f_ms  queue";

static double real(const json_t *row, const char *op, const char *key)
{
	return json_number_value(json_object_get(json_object_get(row, op), key));
}

/* Prints a number in 7 columns, with as many decimals as fit. */
static void print_number(FILE *out, double value, int decimals)
{
	if (value >= 1000)
		decimals = 0;
	fprintf(out, " %6.*f", decimals, value);
}

static void print_op(FILE *out, const json_t *row, const char *op, bool has_data)
{
	double rate = real(row, op, "requests_per_s");

	print_number(out, rate, rate > 0 && rate < 1 ? 1 : 0);
	if (has_data)
		print_number(out, real(row, op, "bytes_per_s") / (1 << 20), 1);
	if (rate > 0)
		print_number(out, real(row, op, "latency_ns") / 1e6, 2);
	else
		fprintf(out, " %6s", "-");
}

static void print_numbers(FILE *out, const json_t *row)
{
	print_op(out, row, "read", true);
	print_op(out, row, "write", true);
	print_op(out, row, "flush", false);
	print_number(out, (double)json_number(row, "queue"), 0);
}

static bool is_node(const json_t *row)
{
	return json_is_integer(json_object_get(row, "node"));
}

/* "data", or "  1 dst://192.0.2.2:7700/backup (syncing)". Returns its length. */
static int row_name(const json_t *row, char buf[static MESSAGE_SIZE])
{
	bool usual = json_is(row, "state", "active") || json_is(row, "state", "in-sync");
	int len = is_node(row) ? sprintf(buf, "  %u %.300s", (unsigned int)json_number(row, "node"),
					 json_text(row, "where")) :
				 sprintf(buf, "%.300s", json_text(row, "volume"));

	if (!usual)
		len += sprintf(buf + len, " (%.32s)", json_text(row, "state"));
	if (json_flag(row, "leaving"))
		len += sprintf(buf + len, " (leaving)");
	if (json_object_get(row, "moved_percent"))
		len += sprintf(buf + len, " (moved %u %%)",
			       (unsigned int)json_number(row, "moved_percent"));
	return len;
}

/* Prints a table for a terminal. A name that leaves no room for the numbers gets its own line. */
void print_top_table(FILE *out, const json_t *rows, int columns)
{
	char name[MESSAGE_SIZE];
	int width = 4, len;
	const json_t *row;
	size_t i;

	for (i = 0; (row = json_array_get(rows, i)); i++) {
		len = row_name(row, name);
		if (len > width && len <= columns - NUMBERS_WIDTH)
			width = len;
	}
	fprintf(out, "%-*s%s\n", width, "NAME", numbers_head);
	for (i = 0; (row = json_array_get(rows, i)); i++) {
		if (row_name(row, name) > width)
			fprintf(out, "%s\n%*s", name, width, "");
		else
			fprintf(out, "%-*s", width, name);
		print_numbers(out, row);
		fputc('\n', out);
	}
	if (!i)
		fputs("no volumes here\n", out);
}

/* Prints a line for each row, with words that a script can split. */
void print_top_lines(FILE *out, const json_t *rows, const char *time, bool head)
{
	const json_t *row;
	char node[16];
	size_t i;

	if (head)
		fprintf(out, "%-8s %-12s %4s %-12s%s address\n", "time", "volume", "node", "state",
			numbers_head);
	for (i = 0; (row = json_array_get(rows, i)); i++) {
		snprintf(node, sizeof(node), is_node(row) ? "%u" : "-",
			 (unsigned int)json_number(row, "node"));
		fprintf(out, "%-8s %-12s %4s %-12s", time, json_text(row, "volume"), node,
			json_text(row, "state"));
		print_numbers(out, row);
		fprintf(out, " %s\n", *json_text(row, "where") ? json_text(row, "where") : "-");
	}
}

/* Bucket n ends before 2^n microseconds. */
static const char *bucket_text(size_t n, size_t nr, char buf[static 32])
{
	double us = (double)(1ULL << (n + 1 < nr ? n : n - 1));

	snprintf(buf, 32, "%s %.3g %s", n + 1 < nr ? "<" : ">",
		 us >= 1e6 ? us / 1e6 : us >= 1e3 ? us / 1e3 : us,
		 us >= 1e6 ? "s" : us >= 1e3 ? "ms" : "us");
	return buf;
}

static void print_histogram(FILE *out, const json_t *row, const char *op)
{
	const json_t *buckets = json_object_get(json_object_get(row, op), "histogram");
	size_t nr = json_array_size(buckets), first = nr, last = 0, i;
	char name[MESSAGE_SIZE], bar[BAR_WIDTH], limit[32];
	json_int_t most = 0, count;

	for (i = 0; i < nr; i++) {
		count = json_integer_value(json_array_get(buckets, i));
		most = count > most ? count : most;
		first = count && i < first ? i : first;
		last = count ? i : last;
	}
	if (!most)
		return;
	row_name(row, name);
	fprintf(out, "\n%s latency of %s%s\n", op, is_node(row) ? "node " : "",
		name + strspn(name, " "));
	memset(bar, '#', sizeof(bar));
	for (i = first; i <= last; i++) {
		count = json_integer_value(json_array_get(buckets, i));
		fprintf(out, "  %10s %10" JSON_INTEGER_FORMAT "%s%.*s\n", bucket_text(i, nr, limit),
			count, count ? " " : "", (int)((count * BAR_WIDTH + most - 1) / most), bar);
	}
}

/* Prints the histograms of the volumes, and with @nodes those of their nodes. */
void print_top_histograms(FILE *out, const json_t *rows, bool nodes)
{
	const json_t *row;
	uint32_t op;
	size_t i;

	for (i = 0; (row = json_array_get(rows, i)); i++)
		for (op = 0; op <= DST_IO_OP_ERASE && (nodes || !is_node(row)); op++)
			print_histogram(out, row, dst_io_op__name(op));
}
