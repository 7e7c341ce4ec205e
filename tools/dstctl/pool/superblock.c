// SPDX-License-Identifier: GPL-2.0
/*
 * What other machines need to know of the superblock of a copy.
 */
#include <arpa/inet.h>

#include "pool/pool.h"

struct reading {
	enum dstb_disk_state state;
	struct dstb_super super;
};

static bool read_superblock(const char *path, void *reply)
{
	struct reading *reading = reply;

	reading->state = disk_read_super(path, &reading->super);
	return true;
}

static const char *location_text(const struct dst_disk_location *at)
{
	char text[INET6_ADDRSTRLEN] = "";
	const char *host;

	if (!at->transport)
		return "";
	inet_ntop(AF_INET6, at->address, text, sizeof(text));
	host = host_of(text);
	return textf("dst://%s:%u/%s", strchr(host, ':') ? textf("[%s]", host) : host,
		     le16_to_cpu(at->port), at->export);
}

static json_t *member_json(const struct dstb_geometry *geo, const struct dstb_super_node *node)
{
	uint64_t size = disk_size_for(node->size >> geo->shift << geo->shift << 9,
				      (uint64_t)geo->data_offset << 9, 512ULL << geo->shift);

	return json_pack("{s:o, s:s, s:o}", "uuid", uuid_json(node->uuid), "where",
			 location_text(&node->location), "copy_size", number_json(size));
}

static json_t *superblock_json(const struct dstb_super *super)
{
	const struct dstb_record *record = &super->label.record;
	json_t *nodes = json_array();
	char timeline[TIMELINE_SIZE];
	uint32_t i;

	for (i = 0; i < record->nr; i++)
		json_array_append_new(nodes, member_json(&super->geo, &super->nodes[i]));
	return json_pack("{s:s, s:i, s:i, s:b, s:o, s:s, s:o, s:o, s:s, s:b, s:b, s:b, s:o}",
			 "policy", super->policy, "min_copies", (int)super->geo.min_copies,
			 "failover_ms", (int)super->failover_ms, "shared", !!super->shared,
			 "node", uuid_json(super->node),
			 "where", location_text(&super->nodes[super->index].location),
			 "term", number_json(record->gen.term),
			 "index", number_json(record->gen.index),
			 "timeline", timeline_text(super, timeline),
			 "clean", record->flags & DST_DISK_CLEAN, "failover", !!super->failover_ms,
			 "runs_here", runs_here(super), "nodes", nodes);
}

/* Gives a copy "superblock" if that can be read, and "blank" if it is known to have none. */
void add_superblock(json_t *copy)
{
	static struct reading reading;
	bool read = json_flag(copy, "active") &&
		    probe_with_timeout(json_text(copy, "device"), read_superblock, &reading,
				       sizeof(reading));

	json_object_set_new(copy, "blank", json_boolean(read && reading.state == DSTB_DISK_BLANK));
	if (read && reading.state == DSTB_DISK_VALID)
		json_object_set_new(copy, "superblock", superblock_json(&reading.super));
}

/* Returns the "superblock" that add_superblock() has set, or NULL. @copy may be NULL. */
const json_t *superblock_of(const json_t *copy)
{
	return json_object_get(copy, "superblock");
}

/* Compares the generations of two superblocks. NULL is before all. */
bool is_later(const json_t *superblock, const json_t *than)
{
	const char *key = json_number(superblock, "term") == json_number(than, "term") ? "index" :
											 "term";

	return json_number(superblock, key) > json_number(than, key);
}

/* Returns true if the superblock of a copy expects it at another address than @listen. */
bool has_other_address(const json_t *copy, const char *listen)
{
	const char *stored = json_text(superblock_of(copy), "where");

	return *stored && !strstr(stored, textf("%s/", strchrnul(listen, ':')));
}
