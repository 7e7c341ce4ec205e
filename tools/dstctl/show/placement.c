// SPDX-License-Identifier: GPL-2.0
/*
 * Says whether the copies are on different machines, and what that costs. All functions take a
 * volume from volume_json(), with its "nodes".
 */
#include <stdio.h>

#include "show/show.h"

static bool waives_machines(const json_t *volume)
{
	const json_t *value = json_object_get(json_object_get(volume, "params"), "machines");

	return value && !json_integer_value(value);
}

void add_placement_problem(json_t *volume)
{
	char size[32];

	if (!json_number(volume, "crowded") || waives_machines(volume))
		return;
	if (is_moving(volume) || json_flag(volume, "pass_due")) {
		add_problem(json_object_get(volume, "problems"), "copies-moving-apart",
			    "%s have two copies on the same machine, until the data has moved",
			    size_text(json_number(volume, "crowded"), size));
		return;
	}
	add_command(add_problem(json_object_get(volume, "problems"), "copies-together",
				"%s have two copies on the same machine. %s. Then run",
				size_text(json_number(volume, "crowded"), size),
				"If the other machines have too few disks for them, add one"),
		    "dstctl volume rebalance %s", json_text(volume, "name"));
}

/* Says why a rebalance that copies nothing leaves copies together. Returns false if none are. */
bool explain_crowded(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	char size[32];

	snprintf(buf, MESSAGE_SIZE,
		 "%s keep two copies on one machine: policy %s finds no better place on these nodes, or no room to swap them. Add disks to the other machines, or choose another policy. --param machines=0 accepts it",
		 size_text(json_number(volume, "crowded"), size), json_text(volume, "policy"));
	return json_number(volume, "crowded") && !waives_machines(volume) && !is_moving(volume);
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
			    (apart && !is_first_of(volume, node, "machine")))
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
	char text[32], whole[32];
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
		printf("Room to heal a %s costs %s. --param spare=0 waives that, and gives %s.\n",
		       json_flag(volume, "room_for_machine") ? "machine" : "disk",
		       size_text(apart - size, text), size_text(apart, whole));
}

static bool has_witness_without_zone(const json_t *volume)
{
	bool zones = false, lacks = false;
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node) {
		zones |= json_number(node, "zone");
		lacks |= json_flag(node, "witness") && !json_number(node, "zone") &&
			 is_first_of(volume, node, "machine") && !json_flag(node, "here");
	}
	return zones && lacks;
}

/* Tells the creator of a volume on several machines what follows from their number. */
void print_machine_advice(const json_t *volume, bool has_full_size)
{
	uint64_t machines = count_machines(volume, false), copies = json_number(volume, "copies");
	bool spread = json_is(volume, "policy", "spread") && copies > 1;

	if (json_number(volume, "failover_ms") && count_machines(volume, true) < 3)
		printf("Failover needs nodes on three machines. Add a witness on a third one.\n");
	if (has_witness_without_zone(volume))
		printf("A witness without a zone may fail with any. 'dstctl node set' sets one.\n");
	if (data_nodes(volume) > copies && (machines < copies || json_number(volume, "crowded")))
		printf("Some copies are on the same machine, on different disks.\n");
	if (spread && has_full_size)
		print_costs(volume);
	if (spread && machines > 1 && !json_flag(volume, "room_for_machine"))
		printf("If a machine is lost, the others have no room to keep its copies apart.\n");
}
