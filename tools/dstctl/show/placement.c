// SPDX-License-Identifier: GPL-2.0
/*
 * Says whether the copies are on different machines, and what that costs. All functions take a
 * volume from volume_json(), with its "nodes".
 */
#include <stdio.h>
#include <sys/param.h>

#include "show/show.h"

static bool param_is_0(const json_t *volume, const char *param)
{
	const json_t *value = json_object_get(json_object_get(volume, "params"), param);

	return value && !json_integer_value(value);
}

static const char *colocated_text(const json_t *volume)
{
	return has_parity(volume) ? "more shards than parities" : "two copies";
}

void add_placement_problem(json_t *volume)
{
	char size[32];

	if (!json_number(volume, "colocated") || param_is_0(volume, "machines"))
		return;
	if (is_moving(volume) || json_flag(volume, "pass_due")) {
		add_problem(json_object_get(volume, "problems"), "copies-moving-apart",
			    "%s have %s on the same machine, until the data has moved",
			    size_text(json_number(volume, "colocated"), size),
			    colocated_text(volume));
		return;
	}
	add_command(add_problem(json_object_get(volume, "problems"), "copies-colocated",
				"%s have %s on the same machine. %s. Then run",
				size_text(json_number(volume, "colocated"), size),
				colocated_text(volume),
				"If the other machines have too few disks for them, add one"),
		    "dstctl volume rebalance %s", json_text(volume, "name"));
}

/* Says why a rebalance that copies nothing leaves copies together. Returns false if none are. */
bool explain_colocated(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	char size[32];

	snprintf(buf, MESSAGE_SIZE,
		 "%s keep %s on one machine: policy %s finds no better place on these nodes, or no room to swap them. Add disks to the other machines, or choose another policy. --param machines=0 accepts it",
		 size_text(json_number(volume, "colocated"), size), colocated_text(volume),
		 json_text(volume, "policy"));
	return json_number(volume, "colocated") && !param_is_0(volume, "machines") &&
	       !is_moving(volume);
}

/* Returns the room of the machine of @node, if no node gets more than @most. */
static uint64_t room_of(const json_t *volume, const json_t *node, uint64_t most)
{
	const json_t *other;
	uint64_t room = 0;
	size_t i;

	for_each_node(volume, i, other)
		if (!json_flag(other, "witness") &&
		    json_number(other, "machine") == json_number(node, "machine"))
			room += MIN(json_number(other, "size"), most);
	return room;
}

/* Returns the largest size at which a machine has at most so many holders of an extent. */
static uint64_t capacity(const json_t *volume, uint64_t together)
{
	uint64_t size = 0, bit, total;
	const json_t *node;
	size_t i;

	for (bit = 1ULL << 56; bit >= json_number(volume, "extent_size") && bit; bit /= 2) {
		total = 0;
		for_each_node(volume, i, node)
			if (is_first_of(volume, node, "machine"))
				total += MIN(room_of(volume, node, size + bit),
					     (size + bit) * together);
		if (total / json_number(volume, "copies") >= size + bit)
			size += bit;
	}
	return sub_sat(size, node_share(volume, 0)) * holders_needed(volume);
}

/* Returns the size with spare=0. With zones or weights, other things limit it, and this is 0. */
static uint64_t size_without_spare(const json_t *volume)
{
	const json_t *node;
	uint64_t apart;
	size_t i;

	for_each_node(volume, i, node)
		if (json_number(node, "zone") || json_number(node, "weight") != 100)
			return 0;
	apart = param_is_0(volume, "machines") ? 0 :
		capacity(volume, 1) ?: capacity(volume, most_together(volume));
	return apart ?: capacity(volume, json_number(volume, "copies"));
}

/* Says how a volume grows into its room to heal. Returns false if its policy keeps none. */
bool explain_spare(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	uint64_t whole = size_without_spare(volume), size = json_number(volume, "size");
	char text[32];

	snprintf(buf, MESSAGE_SIZE,
		 "Policy spread keeps room to heal. After 'dstctl volume set %s --param spare=0', the volume can grow %s%s, but then stays degraded until a lost disk is replaced",
		 json_text(volume, "name"), whole ? "by about " : "into that room",
		 whole ? size_text(sub_sat(whole, size), text) : "");
	return json_is(volume, "policy", "spread") && !param_is_0(volume, "spare") &&
	       data_nodes(volume) > json_number(volume, "copies") &&
	       (whole ? size < whole : json_flag(volume, "room_to_heal"));
}

static void print_costs(const json_t *volume)
{
	uint64_t all = capacity(volume, json_number(volume, "copies"));
	uint64_t size = json_number(volume, "size"), apart = size_without_spare(volume);
	char text[32], whole[32], advice[MESSAGE_SIZE];

	if (!apart && explain_spare(volume, advice))
		printf("%s.\n", advice);
	if (apart && apart < all)
		printf("%s on different machines cost %s. --param machines=0 waives that.\n",
		       has_parity(volume) ? "Shards" : "Copies", size_text(all - apart, text));
	if (!json_flag(volume, "room_to_heal") || size >= apart)
		return;
	printf("Room to heal a %s costs %s. --param spare=0 waives that, and gives %s.\n",
	       json_flag(volume, "room_for_machine") ? "machine" : "disk",
	       size_text(apart - size, text), size_text(apart, whole));
	if (has_parity(volume))
		printf("With that room, the volume takes %.3g times its size.\n",
		       (double)apart / (double)size * (double)json_number(volume, "copies") /
		       (double)holders_needed(volume));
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

static void print_shards(const json_t *volume)
{
	uint64_t places = 0, most = most_together(volume);
	const json_t *node;
	char text[64];
	size_t i;

	for_each_node(volume, i, node)
		if (is_first_of(volume, node, "machine"))
			places += MIN(room_of(volume, node, 1), most);
	printf("Its shards take %s.\n", space_text(volume, text));
	if (places < json_number(volume, "copies") || json_number(volume, "colocated"))
		printf("It does not survive a machine. For that, none may have more than %ju %s.\n",
		       (uintmax_t)most, "of the shards of an extent");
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
	if (has_parity(volume))
		print_shards(volume);
	else if (data_nodes(volume) > copies &&
		 (machines < copies || json_number(volume, "colocated")))
		printf("Some copies are on the same machine, on different disks.\n");
	if (spread && has_full_size)
		print_costs(volume);
	if (spread && machines > 1 && !json_flag(volume, "room_for_machine"))
		printf("If a machine is lost, the others have no room to keep its %s apart.\n",
		       holders_word(volume));
}
