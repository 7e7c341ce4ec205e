// SPDX-License-Identifier: GPL-2.0
/*
 * Says which machines and zones a volume can lose, and what it costs to keep them apart. The kernel
 * decides the former. All functions take a volume from volume_json(), with its "nodes".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show/show.h"

#define for_each_node(volume, i, node) \
	json_array_foreach(json_object_get(volume, "nodes"), i, node)

/* Returns the host of an address such as dst://beta:7700/disk, or all of another address. */
const char *host_text(const char *address, char buf[static MESSAGE_SIZE])
{
	const char *host = strstr(address, "://");
	size_t len;

	host = host ? host + strlen("://") : "";
	len = *host == '[' ? strcspn(++host, "]") : strcspn(host, ":/@");
	snprintf(buf, MESSAGE_SIZE, "%.*s", (int)len, host);
	return len ? buf : address;
}

/* Returns true if no earlier node has the same "machine" or "zone" as @node. */
static bool is_first(const json_t *volume, const json_t *node, const char *domain)
{
	const json_t *other;
	size_t i;

	for_each_node(volume, i, other)
		if (json_number(other, domain) == json_number(node, domain))
			return other == node && json_number(node, domain);
	return false;
}

/* Counts the machines that have data; with @witnesses, those that have any node. */
uint64_t count_machines(const json_t *volume, bool witnesses)
{
	const json_t *node;
	uint64_t nr = 0;
	size_t i;

	for_each_node(volume, i, node)
		nr += is_first(volume, node, "machine") &&
		      (witnesses || !json_flag(node, "witness"));
	return nr;
}

static bool has_this_machine(const json_t *volume, const json_t *node, const char *domain)
{
	const json_t *other;
	size_t i;

	for_each_node(volume, i, other)
		if (json_number(other, domain) == json_number(node, domain) &&
		    json_flag(other, "here"))
			return true;
	return false;
}

/*
 * Appends the machines or zones to @needed that the volume can't lose. Returns "any" if there are
 * none, "other" if that leaves out the primary's own, and else "none".
 */
static const char *survey(const json_t *volume, const char *domain, json_t *needed)
{
	bool zones = !strcmp(domain, "zone"), own = false, stops = false;
	size_t before = json_array_size(needed), others = 0, i;
	char host[MESSAGE_SIZE];
	const json_t *node;

	for_each_node(volume, i, node) {
		if (!is_first(volume, node, domain))
			continue;
		if (has_this_machine(volume, node, domain) &&
		    (!zones || count_machines(volume, true) > 1)) {
			own = true;
			stops |= json_flag(node, "machine_needed");
			continue;
		}
		others++;
		if (!json_flag(node, zones ? "zone_needed" : "machine_needed"))
			continue;
		json_array_append_new(needed, zones ?
				      json_sprintf("zone %u", (uint32_t)json_number(node, "zone")) :
				      text_json(host_text(json_text(node, "where"), host)));
	}
	if (!others || json_array_size(needed) > before)
		return "none";
	if (!zones && json_number(volume, "failover_ms"))
		return stops || *json_text(volume, "no_failover") ? "other" : "any";
	return own ? "other" : "any";
}

/* Adds "survives" to the volume of a primary. Without @sure, a node is failing just now. */
void add_survival(json_t *volume, int64_t disks, bool sure)
{
	json_t *needed = json_array();
	const char *machine = survey(volume, "machine", needed);
	const char *zone = survey(volume, "zone", needed);

	json_object_set_new(volume, "survives",
			    json_pack("{s:I, s:s, s:s, s:o}", "disks", (json_int_t)disks,
				      "machine", sure && disks ? machine : "none",
				      "zone", sure && disks ? zone : "none", "needs", needed));
	json_object_set_new(volume, "survives_machine",
			    json_boolean(sure && disks && strcmp(machine, "none")));
}

/* "survives any 1 disk, but not the loss of beta". @more is " more" or "". */
json_t *survival_text(const json_t *volume, const char *more)
{
	static const char *const domains[] = { "machine", "zone" };
	const json_t *survives = json_object_get(volume, "survives"), *name;
	uintmax_t disks = json_number(survives, "disks");
	bool any = disks > 1 || !json_is(survives, "machine", "any");
	char *text = NULL;
	json_t *json;
	size_t len, i;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		return NULL;
	fputs("survives", out);
	if (any)
		fprintf(out, " any %ju%s disk%s", disks, more, disks > 1 ? "s" : "");
	for (i = 0; i < 2; i++) {
		if (json_is(survives, domains[i], "none"))
			continue;
		fprintf(out, "%s any 1%s %s", any ? ", or" : "",
			json_is(survives, domains[i], "other") ? " other" : more, domains[i]);
		any = true;
	}
	json_array_foreach(json_object_get(survives, "needs"), i, name)
		fprintf(out, "%s %s", i ? " or" : ", but not the loss of", json_string_value(name));
	fclose(out);
	json = json_string(text);
	free(text);
	return json;
}

/* ---- placement ---- */

static bool waives_machines(const json_t *volume)
{
	const json_t *value = json_object_get(json_object_get(volume, "params"), "machines");

	return value && !json_integer_value(value);
}

void add_placement_problem(json_t *volume)
{
	char size[32];

	if (!json_number(volume, "crowded") || is_moving(volume) || waives_machines(volume))
		return;
	add_command(add_problem(json_object_get(volume, "problems"), "copies-together",
				"%s have two copies on the same machine. %s. Then run",
				size_text(json_number(volume, "crowded"), size),
				"If the other machines have too few disks for them, add one"),
		    "dstctl volume rebalance %s", json_text(volume, "name"));
}

static uint64_t room_of(const json_t *volume, const json_t *node, const char *domain)
{
	const json_t *other;
	uint64_t room = 0;
	size_t i;

	for_each_node(volume, i, other)
		if (!json_flag(other, "witness") &&
		    json_number(other, domain) == json_number(node, domain))
			room += json_number(other, "size");
	return room;
}

/* Returns the largest size of which no machine needs two copies; without @apart, no node. */
static uint64_t capacity(const json_t *volume, bool apart)
{
	uint64_t size = 0, bit, total, room;
	const json_t *node;
	size_t i;

	for (bit = 1ULL << 58; bit >= json_number(volume, "extent_size") && bit; bit /= 2) {
		total = 0;
		for_each_node(volume, i, node) {
			if (json_flag(node, "witness") ||
			    (apart && !is_first(volume, node, "machine")))
				continue;
			room = apart ? room_of(volume, node, "machine") : json_number(node, "size");
			total += room < size + bit ? room : size + bit;
		}
		if (total / json_number(volume, "copies") >= size + bit)
			size += bit;
	}
	return size;
}

/* With zones or weights, other things than machines and the spare limit the size. */
static void print_costs(const json_t *volume)
{
	uint64_t all = capacity(volume, false), size = json_number(volume, "size"), apart;
	const json_t *node;
	char text[32];
	size_t i;

	for_each_node(volume, i, node)
		if (json_number(node, "zone") || json_number(node, "weight") != 100)
			return;
	apart = waives_machines(volume) ? 0 : capacity(volume, true);
	if (apart && apart < all)
		printf("Copies on different machines cost %s. --param machines=0 waives that.\n",
		       size_text(all - apart, text));
	apart = apart ? apart : all;
	if (json_flag(volume, "room_to_heal") && size < apart)
		printf("Room to heal a %s costs %s. --param spare=0 waives that.\n",
		       json_flag(volume, "room_for_machine") ? "machine" : "disk",
		       size_text(apart - size, text));
}

/* Tells the creator of a volume on several machines what follows from their number. */
void print_machine_advice(const json_t *volume, bool has_full_size)
{
	uint64_t machines = count_machines(volume, false), copies = json_number(volume, "copies");
	bool spread = json_is(volume, "policy", "spread") && copies > 1;

	if (json_number(volume, "failover_ms") && count_machines(volume, true) < 3)
		printf("Failover needs nodes on three machines. Add a witness on a third one.\n");
	if (data_nodes(volume) > copies && (machines < copies || json_number(volume, "crowded")))
		printf("Some copies are on the same machine, on different disks.\n");
	if (spread && has_full_size)
		print_costs(volume);
	if (spread && machines > 1 && !json_flag(volume, "room_for_machine"))
		printf("If a machine is lost, the others have no room to keep its copies apart.\n");
}
