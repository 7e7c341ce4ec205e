// SPDX-License-Identifier: GPL-2.0
/*
 * Says how the links of a volume, or the sessions of an export, are protected.
 */
#include <stdlib.h>
#include <string.h>

#include "show/show.h"

/* For each enum dst_encryption that uses a network. */
static const char *const texts[] = {
	[DST_ENCRYPTION_ON] = "encrypted",
	[DST_ENCRYPTION_TLS] = "encrypted by TLS",
	[DST_ENCRYPTION_OFF] = "in the clear, as encryption is turned off",
	[DST_ENCRYPTION_NO_KEY] = "in the clear, for lack of a key",
	[DST_ENCRYPTION_OLD_PEER] = "in the clear, until the upgrade from DST 1.0 there",
	[DST_ENCRYPTION_UNAVAILABLE] = "in the clear, as a kernel was built without TLS",
	[DST_ENCRYPTION_MPTCP] = "in the clear, as Multipath TCP can't be encrypted",
};

/* Like dst_encryption__name(), without "unknown" at the start. */
const char *link_state_name(uint32_t state)
{
	return dst_encryption__name(state + 1);
}

/* Returns the machines of those @links that have this @encryption. @key has their address. */
static json_t *machines_with(const json_t *links, const char *key, uint32_t encryption)
{
	json_t *machines = json_object(), *link;
	char host[MESSAGE_SIZE];
	size_t i;

	json_array_foreach(links, i, link)
		if (json_is(link, "encryption", dst_encryption__name(encryption)))
			json_object_set_new(machines, host_text(json_text(link, key), host),
					    json_true());
	return machines;
}

/* Prints a line for each kind of protection among @links: nodes, or with @incoming sessions. */
void print_links(FILE *out, const json_t *links, bool incoming, int columns)
{
	json_t *machines, *unused;
	const char *host, *before;
	uint32_t encryption;
	char *text;
	size_t len;
	FILE *line;

	for (encryption = DST_ENCRYPTION_ON; encryption < sizeof(texts) / sizeof(*texts);
	     encryption++) {
		machines = machines_with(links, incoming ? "peer" : "where", encryption);
		line = json_object_size(machines) ? open_memstream(&text, &len) : NULL;
		if (line) {
			fprintf(line, "%s %s", json_object_size(machines) > 1 ? "links" : "link",
				incoming ? "from" : "to");
			before = " ";
			json_object_foreach(machines, host, unused) {
				fprintf(line, "%s%s", before, host);
				before = ", ";
			}
			fprintf(line, ": %s", texts[encryption]);
			fclose(line);
			print_wrapped(out, text, columns);
			free(text);
		}
		json_decref(machines);
	}
}

/* Describes the setting of an export or a pool. */
const char *encryption_setting(const json_t *export)
{
	if (json_flag(export, "tls"))
		return "on, by TLS";
	return json_flag(export, "cleartext") ? "off" :
						"on. The status shows how each link is protected";
}
