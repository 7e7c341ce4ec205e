// SPDX-License-Identifier: GPL-2.0
/*
 * checker NODES[:MAP] WITNESSES WRITES FAULTS KIND...
 *
 * MAP lists the holders of one or two extents, and "u" makes one unwritten: 3:01,12u. Without it,
 * the volume is a mirror of one extent. Each KIND "move" allows one move, and each "quiesce" one
 * quiesce. A KIND such as @aabb names the machine of each disk, and min2 sets min_copies.
 *
 * With PARITY, the extents are the journal and the data. Their holders are in the order of their
 * shards, and "=" joins two with the same one: 4:012,12=30.
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>

#include "world.h"

struct config config;

static void add_holder(struct entry *entry, u32 i, u32 shard)
{
	entry->holders |= BIT(i);
	if (!PARITY)
		return;
	entry->shards |= shard << 2 * i;
	if (shard >= config.shards)
		config.shards = shard + 1;
}

static void parse_map(const char *text)
{
	struct entry *entry = config.map;
	u32 shards[EXTENTS] = {};

	config.nodes = *text++ - '0';
	config.mirror = !*text;
	if (config.nodes < 1 || config.nodes > DISKS || (*text && *text++ != ':'))
		errx(2, "a map begins with 1 to %d nodes, and a colon", DISKS);
	entry->holders = config.mirror ? BIT(config.nodes) - 1 : 0;
	for (; *text; text++) {
		if (*text == ',' && entry == config.map)
			entry++;
		else if (*text == 'u')
			entry->unwritten = true;
		else if (*text == '=' && shards[entry - config.map])
			shards[entry - config.map]--;
		else if (*text >= '0' && *text < '0' + config.nodes)
			add_holder(entry, *text - '0', shards[entry - config.map]++);
		else
			errx(2, "invalid map at '%s'", text);
	}
	if (!entry->holders || !config.map[0].holders)
		errx(2, "an extent has no holder");
	config.extents = entry + 1 - config.map;
	if (PARITY && (config.extents != EXTENTS || config.shards < 3))
		errx(2, "parity needs two extents, and three or four shards");
	config.map[1].upper = config.map[0].holders & config.map[1].holders;
}

void world_parse(int argc, char **argv)
{
	static const char *const names[FAULTS] = {
		"cut", "crash", "stop", "takeover", "power", "error", "swap", "rollback", "table",
		"degraded", "amend", "death", "rot", "failover", "release", "force",
		"spoil", "away", "gone", "forward", "discard", "peek", "write_behind",
		"recent", "late", "brisk",
	};
	int i, kind;

	if (argc < 6)
		errx(2, "usage: checker NODES[:MAP] WITNESSES WRITES FAULTS KIND...");
	parse_map(argv[1]);
	config.witnesses = atoi(argv[2]);
	config.writes = atoi(argv[3]);
	config.faults = atoi(argv[4]);
	if (config.nodes + config.witnesses > DISKS || config.writes >= MARKER || config.faults > 4)
		errx(2, "the limits are %d nodes, %d writes and 4 faults", DISKS, MARKER - 1);
	for (i = 5; i < argc; i++) {
		if (*argv[i] == '@') {
			memcpy(config.machines, argv[i] + 1, strnlen(argv[i] + 1, DISKS));
			continue;
		}
		if (sscanf(argv[i], "min%u", &config.min_copies) == 1)
			continue;
		if (!strcmp(argv[i], "move")) {
			config.moves++;
			continue;
		}
		if (!strcmp(argv[i], "quiesce") && config.quiesces < QUIESCES) {
			config.quiesces++;
			continue;
		}
		for (kind = 0; strcmp(names[kind], argv[i]); kind++)
			if (kind == FAULTS - 1)
				errx(2, "unknown kind of fault: %s", argv[i]);
		config.kinds |= BIT(kind);
	}
}
