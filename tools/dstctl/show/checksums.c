// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the checksums of a volume. Their problems, in the form of problems.c, leave it healthy.
 */
#include <stdio.h>

#include "show/show.h"

#define MIB_BYTES	1048576ULL

/* Returns "off", or "on" with what is unusual. */
const char *checksums_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	uint64_t done = json_number(volume, "checksums_done");
	uint64_t total = json_number(volume, "checksums_total");
	uint64_t renewed = json_number(volume, "checksums_renewed");
	int len = sprintf(buf, "%s", json_flag(volume, "checksums") ? "on" : "off");
	char size[32];

	if (done < total)
		len += sprintf(buf + len, ", so far for %u %% of the data", percent(done, total));
	if (renewed)
		sprintf(buf + len,
			"; computed anew for %s that may have been written during a crash",
			size_text(renewed, size));
	return buf;
}

static json_t *add_problem_of(json_t *volume, const json_t *node, const char *code,
			      const char *text)
{
	json_t *problem = add_problem(json_object_get(volume, "problems"), code,
				      "node %ju (%s): %s", (uintmax_t)json_number(node, "index"),
				      json_text(node, "where"), text);

	json_object_set(problem, "node", json_object_get(node, "index"));
	return problem;
}

static void add_damage(json_t *volume, const json_t *node)
{
	char text[MESSAGE_SIZE], size[32];

	snprintf(text, sizeof(text),
		 "%s on it had wrong checksums, and were repaired. If that grows, replace its disk. To look for more",
		 size_text(json_number(node, "checksum_repaired"), size));
	add_command(add_problem_of(volume, node, "node-damaged", text), "dstctl volume scrub %s",
		    json_text(volume, "name"));
}

/* A resize to the present size measures the disks again. In pools, it also enlarges the copies. */
static void add_lack_of_room(json_t *volume, const json_t *node)
{
	bool pooled = is_pool_address(json_text(node, "where"), json_text(volume, "uuid"));
	char text[MESSAGE_SIZE];

	snprintf(text, sizeof(text),
		 "its disk lacks %ju MiB for the checksums, so damage may go unnoticed. %s",
		 (uintmax_t)((json_number(node, "checksums_lack") + MIB_BYTES - 1) / MIB_BYTES),
		 pooled ? "To take that from its pool" : "Enlarge the disk, and then run");
	add_command(add_problem_of(volume, node, "checksums-no-room", text),
		    "dstctl volume resize %s --size %ju", json_text(volume, "name"),
		    (uintmax_t)json_number(volume, "size"));
}

/* Adds these problems to a volume with its "nodes". They come last, because none is urgent. */
void add_checksum_problems(json_t *volume)
{
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node) {
		if (json_number(node, "checksum_repaired"))
			add_damage(volume, node);
		if (json_number(node, "checksums_lack"))
			add_lack_of_room(volume, node);
	}
}
