// SPDX-License-Identifier: GPL-2.0
/*
 * The report of "dstctl policy test", for people.
 */
#include <stdio.h>

#include "show/show.h"

static const char *size_of(const json_t *json, const char *key, char buf[static 32])
{
	return size_text(json_number(json, key), buf);
}

static double fullest_of(const json_t *json)
{
	return json_real_value(json_object_get(json, "fullest"));
}

static void print_zones(const json_t *report)
{
	char shared[32], single[32];

	if (json_is_null(json_object_get(json_object_get(report, "survives"), "data_zone")) ||
	    json_number(report, "copies") == 1)
		return;
	if (!json_number(report, "shared_zone"))
		print_field("zones", "the %s of each extent are in different zones",
			    holders_word(report));
	else if (has_parity(report))
		print_field("zones", "%s have two shards in one zone, %s have too many there",
			    size_of(report, "shared_zone", shared),
			    size_of(report, "single_zone", single));
	else
		print_field("zones", "%s have two copies in one zone, %s have all copies there",
			    size_of(report, "shared_zone", shared),
			    size_of(report, "single_zone", single));
}

static void print_survival(const json_t *survives)
{
	uintmax_t data = json_number(survives, "data_nodes");
	uintmax_t service = json_number(survives, "service_nodes");

	if (!data) {
		print_field("survives", "no failure, because there is one copy");
		return;
	}
	print_field("survives", "the loss of any %ju node%s", data, data > 1 ? "s" : "");
	if (service < data)
		print_field("", "but without witnesses, it has no quorum after more than %ju",
			    service);
	if (!json_is_null(json_object_get(survives, "data_machine")))
		print_field("", json_flag(survives, "data_machine") ? "the loss of any machine" :
				"but not the loss of a machine");
	if (json_is_null(json_object_get(survives, "data_zone")))
		return;
	print_field("", json_flag(survives, "data_zone") ? "the loss of any zone" :
							   "but not the loss of a zone");
	if (json_flag(survives, "data_zone") && !json_flag(survives, "service_zone"))
		print_field("", "but without witnesses, it has no quorum without its largest zone");
}

static bool same_kind(const json_t *a, const json_t *b)
{
	return b && json_number(a, "size") == json_number(b, "size") &&
	       json_number(a, "zone") == json_number(b, "zone") &&
	       json_number(a, "machine") == json_number(b, "machine") &&
	       json_number(a, "weight") == json_number(b, "weight");
}

/* Prints one row for neighbours of the same kind. Returns the index of the next node. */
static size_t add_nodes_row(struct table *table, const json_t *nodes, size_t first)
{
	const json_t *node = json_array_get(nodes, first);
	uint64_t size = json_number(node, "size"), least = UINT64_MAX, most = 0;
	char text[32];
	size_t i;

	for (i = first; same_kind(node, json_array_get(nodes, i)); i++) {
		uint64_t used = json_number(json_array_get(nodes, i), "used");

		least = used < least ? used : least;
		most = used > most ? used : most;
	}
	table_cell(table, i - first > 1 ? "%zu-%zu" : "%zu", first, i - 1);
	table_cell(table, "%s", size_text(size, text));
	table_cell(table, json_number(node, "zone") ? "%ju" : "-",
		   (uintmax_t)json_number(node, "zone"));
	table_cell(table, "%ju", (uintmax_t)json_number(node, "weight"));
	table_cell(table, percent(least, size) == percent(most, size) ? "%u%%" : "%u%% to %u%%",
		   percent(least, size), percent(most, size));
	return i;
}

static void add_change_row(struct table *table, const json_t *change)
{
	const char *reason = json_text(change, "reason");
	char text[32];

	table_cell(table, "%s %ju", json_is(change, "change", "add") ? "add one like" : "remove",
		   (uintmax_t)json_number(change, "node"));
	table_cell(table, "%s", *reason ? "-" : size_of(change, "to_copy", text));
	table_cell(table, "%s", *reason ? "-" : size_of(change, "least", text));
	table_cell(table, *reason ? "-" : "%.2f", fullest_of(change));
	table_cell(table, "%s", *reason ? reason : "-");
}

void print_trial(const json_t *report)
{
	const json_t *nodes = json_object_get(report, "nodes");
	const json_t *changes = json_object_get(report, "changes");
	char size[32], extent[32], text[64];
	struct table *table;
	size_t i;

	print_field("policy", "%s", json_text(report, "policy"));
	print_field("size", "%s, in extents of %s", size_of(report, "size", size),
		    size_text(extent_data(report), extent));
	if (has_parity(report)) {
		print_field("parity", "%s", redundancy_text(report, text));
		print_field("space", "%s", space_text(report, text));
	} else {
		print_field("copies", "%ju", (uintmax_t)json_number(report, "copies"));
	}
	if (json_number(report, "columns") > 1)
		print_field("columns", "%ju", (uintmax_t)json_number(report, "columns"));
	print_field("balance", "the fullest node is %.2f times as full as the mean",
		    fullest_of(report));
	print_zones(report);
	print_survival(json_object_get(report, "survives"));
	putchar('\n');
	table = table_new("NODES", "SIZE", "ZONE", "WEIGHT", "USED", NULL);
	for (i = 0; i < json_array_size(nodes);)
		i = add_nodes_row(table, nodes, i);
	table_print(table);
	if (!json_array_size(changes))
		return;
	putchar('\n');
	table = table_new("CHANGE", "MOVES", "LEAST", "BALANCE", "REFUSED", NULL);
	for (i = 0; i < json_array_size(changes); i++)
		add_change_row(table, json_array_get(changes, i));
	table_print(table);
}
