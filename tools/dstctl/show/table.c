// SPDX-License-Identifier: GPL-2.0
/*
 * Prints tables and lists.
 */
#include <libsmartcols/libsmartcols.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text.h"
#include "show/show.h"

/**
 * struct table - a table, printed when it is complete
 * @scols:	the table of libsmartcols
 * @line:	the current line
 * @columns:	number of columns
 * @nr:		number of cells in @line so far
 */
struct table {
	struct libscols_table *scols;
	struct libscols_line *line;
	size_t columns;
	size_t nr;
};

static void no_memory(void)
{
	fputs("dstctl: out of memory\n", stderr);
	exit(EXIT_REFUSED);
}

/* The arguments are the titles of the columns, then NULL. */
struct table *table_new(const char *first, ...)
{
	struct table *table = calloc(1, sizeof(*table));
	const char *head;
	va_list args;

	if (!table)
		no_memory();
	table->scols = scols_new_table();
	va_start(args, first);
	for (head = first; head; head = va_arg(args, const char *)) {
		if (!table->scols || !scols_table_new_column(table->scols, head, 0, 0))
			no_memory();
		table->columns++;
	}
	va_end(args);
	return table;
}

void table_cell(struct table *table, const char *format, ...)
{
	char *text = NULL;
	va_list args;

	if (!table->nr)
		table->line = scols_table_new_line(table->scols, NULL);
	va_start(args, format);
	if (vasprintf(&text, format, args) < 0 || !table->line ||
	    scols_line_refer_data(table->line, table->nr, text))
		no_memory();
	va_end(args);
	table->nr = (table->nr + 1) % table->columns;
}

static void table_free(struct table *table)
{
	if (table)
		scols_unref_table(table->scols);
	free(table);
}

/* Prints the table and frees it. */
void table_print(struct table *table)
{
	/* libsmartcols would cut or break an address to make a line fit into the terminal. */
	scols_table_set_termforce(table->scols, SCOLS_TERMFORCE_NEVER);
	scols_print_table(table->scols);
	table_free(table);
}

void print_field(const char *key, const char *format, ...)
{
	va_list args;
	char *text;

	va_start(args, format);
	if (vasprintf(&text, format, args) < 0)
		no_memory();
	va_end(args);
	printf("%-16s%s\n", key, clean_text(text, ""));
	free(text);
}

/*
 * Ends a list command: prints the list, or the error if @err is set. The list is @array or @table,
 * and the other one is NULL. Frees the list.
 */
int print_list(const struct context *ctx, int err, json_t *array, struct table *table)
{
	if (err) {
		json_decref(array);
		table_free(table);
		return refused(ctx);
	}
	if (ctx->json)
		return print_json(array);
	table_print(table);
	return 0;
}

struct table *node_table(void)
{
	return table_new("NODE", "STATE", "FOR", "SIZE", "USED", "ZONE", "WEIGHT", "LACKS",
			 "READS", "WRITES", "ERRORS", "WHERE", "REASON", NULL);
}

int node_row(const struct dst_node_info *info, void *arg)
{
	char size[32];

	table_cell(arg, "%u", info->index);
	table_cell(arg, "%s", dst_node_state__name(info->state));
	table_cell(arg, "%s", duration_text(info->since_ms, size));
	table_cell(arg, "%s", info->witness ? "witness" : size_text(info->size, size));
	table_cell(arg, "%s", info->used ? size_text(info->used, size) : "-");
	table_cell(arg, info->zone ? "%u" : "-", info->zone);
	table_cell(arg, info->weight && !info->witness ? "%u" : "-", info->weight);
	table_cell(arg, "%s", info->dirty ? size_text(info->dirty, size) : "-");
	table_cell(arg, "%ju", (uintmax_t)info->reads);
	table_cell(arg, "%ju", (uintmax_t)info->writes);
	table_cell(arg, "%ju", (uintmax_t)info->errors);
	table_cell(arg, "%s", *info->where ? info->where : "-");
	if (info->leaving)
		table_cell(arg, "leaving%s%s", *info->reason ? "; " : "", info->reason);
	else
		table_cell(arg, "%s", *info->reason ? info->reason : "-");
	return 0;
}
