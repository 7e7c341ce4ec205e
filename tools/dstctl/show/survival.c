// SPDX-License-Identifier: GPL-2.0
/*
 * Says which machines and zones a volume can lose. The kernel decides that.
 * All functions take a volume from volume_json(), with its "nodes".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show/show.h"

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
bool is_first_of(const json_t *volume, const json_t *node, const char *domain)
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
		nr += is_first_of(volume, node, "machine") &&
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
 * Appends to @needed the machines or zones (@domain) that the volume can't lose. Returns whose loss
 * it survives: "any", "other" (any but the primary's own), or "none".
 */
static const char *find_needed(const json_t *volume, const char *domain, json_t *needed)
{
	bool zones = !strcmp(domain, "zone"), own = false, stops = false;
	size_t before = json_array_size(needed), others = 0, i;
	char host[MESSAGE_SIZE];
	const json_t *node;

	for_each_node(volume, i, node) {
		if (!is_first_of(volume, node, domain))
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
	/* A primary without a disk is in some zone, too. */
	return own || json_number(volume, "failover_ms") ? "other" : "any";
}

/* Adds "survives" to the volume of a primary. Without @sure, a node is failing just now. */
void add_survival(json_t *volume, int64_t disks, bool sure)
{
	json_t *needed = json_array();
	const char *machine = find_needed(volume, "machine", needed);
	const char *zone = find_needed(volume, "zone", needed);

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
