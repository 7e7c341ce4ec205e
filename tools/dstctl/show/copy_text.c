// SPDX-License-Identifier: GPL-2.0
/*
 * Prints an export that is a node: its volume, the primary, and the state of its copy.
 */
#include <string.h>

#include "show/show.h"

const char *copy_state_name(uint32_t state)
{
	static const char *const names[] = { "in-sync", "syncing", "outdated", "witness" };

	return state <= COPY_WITNESS ? names[state] : "unknown";
}

/* "alpha (192.0.2.1)" */
const char *primary_text(const json_t *export, char buf[static MESSAGE_SIZE])
{
	const char *host = json_text(export, "primary"), *peer = json_text(export, "primary_peer");
	char address[MESSAGE_SIZE];

	peer = strcmp(peer, "local") ? host_text(peer, address) : "this machine";
	if (*host && *peer)
		snprintf(buf, MESSAGE_SIZE, "%.128s (%.128s)", host, peer);
	else
		snprintf(buf, MESSAGE_SIZE, "%s", *host ? host : *peer ? peer : "unknown");
	return buf;
}

/* A node that is cut off does not learn that the volume goes on without it. */
static const char *copy_text(const json_t *export)
{
	bool now = json_flag(export, "primary_connected");

	if (json_number(export, "rollback") && !json_is(export, "copy", "witness"))
		return now ? "in an unfinished rollback" : "was in an unfinished rollback";
	if (json_flag(export, "last_copy") && has_parity(export))
		return now ? "in sync, and indispensable" : "was in sync, and indispensable";
	if (json_flag(export, "last_copy"))
		return now ? "the last copy in sync" : "was the last copy in sync";
	if (json_is(export, "copy", "in-sync"))
		return now ? "in sync" : "was in sync";
	if (json_flag(export, "async"))
		return json_flag(export, "whole") ? "asynchronous" : "asynchronous, inconsistent";
	if (json_is(export, "copy", "syncing") && !now)
		return "was syncing";
	return json_text(export, "copy");
}

static const char *writer_text(const json_t *export, char buf[static 2 * MESSAGE_SIZE])
{
	char primary[MESSAGE_SIZE];

	if (!json_flag(export, "primary_connected") && !*json_text(export, "primary"))
		return "not connected, so this may be old";
	snprintf(buf, 2 * MESSAGE_SIZE,
		 json_flag(export, "primary_connected") ?
			 "%s" : "not connected, so this may be old. The last one was %s",
		 primary_text(export, primary));
	return buf;
}

const char *export_state(const json_t *export)
{
	if (json_flag(export, "failed"))
		return "failed";
	return json_flag(export, "suspended") ? "suspended" : "offered";
}

/* Adds the cells VOLUME and COPY to a table. */
void copy_cells(struct table *table, const json_t *export)
{
	bool is_node = *json_text(export, "volume");

	table_cell(table, "%s", is_node ? json_text(export, "volume") : "-");
	table_cell(table, "%s", is_node ? copy_text(export) :
				*json_text(export, "newer") ? "newer" :
				json_flag(export, "answers") ? "-" : "unknown");
}

/* For "export show". */
void print_copy_fields(const json_t *export)
{
	char text[2 * MESSAGE_SIZE];

	if (!json_flag(export, "answers"))
		print_field("copy", "unknown: the disk does not answer");
	if (*json_text(export, "newer"))
		print_field("copy", "unknown: %s", json_text(export, "newer"));
	if (!*json_text(export, "volume"))
		return;
	print_field("volume", "%s (%s), node %ju", json_text(export, "volume"),
		    json_text(export, "volume_uuid"), (uintmax_t)json_number(export, "node"));
	print_field("copy", "%s", copy_text(export));
	print_field("primary", "%s", writer_text(export, text));
}

/* For "status". */
void print_export_status(FILE *out, const json_t *export, int columns)
{
	uintmax_t sessions = json_number(export, "nr_sessions");
	char text[3 * MESSAGE_SIZE], writer[2 * MESSAGE_SIZE];

	fprintf(out, "export %s%s: %s, %ju %s\n", json_text(export, "name"),
		json_is(export, "target", "dst-serve") ? " (dst-serve)" : "", export_state(export),
		sessions, sessions == 1 ? "session" : "sessions");
	if (json_flag(export, "failed"))
		print_wrapped(out, json_text(export, "error"), columns);
	snprintf(text, sizeof(text), "failed flushes: %ju. Check its disk and its free space",
		 (uintmax_t)json_number(export, "lost_caches"));
	if (json_number(export, "lost_caches"))
		print_wrapped(out, text, columns);
	snprintf(text, sizeof(text), "failed commands: %ju, the last one: %s. %s",
		 (uintmax_t)json_number(export, "errors"), json_text(export, "last_error"),
		 "Only the primary knows whether this copy is in sync");
	if (json_number(export, "errors"))
		print_wrapped(out, text, columns);
	if (!json_flag(export, "answers"))
		print_wrapped(out, "its disk does not answer", columns);
	if (*json_text(export, "newer"))
		print_wrapped(out, json_text(export, "newer"), columns);
	if (*json_text(export, "volume")) {
		snprintf(text, sizeof(text), "volume %s, node %ju: %s", json_text(export, "volume"),
			 (uintmax_t)json_number(export, "node"), copy_text(export));
		print_wrapped(out, text, columns);
		snprintf(text, sizeof(text), "primary: %s", writer_text(export, writer));
		print_wrapped(out, text, columns);
	}
	print_links(out, json_object_get(export, "sessions"), true, columns);
	snprintf(text, sizeof(text), "connections denied: %ju. The last one came from %s",
		 (uintmax_t)json_number(export, "denied"), json_text(export, "last_denied"));
	if (json_number(export, "denied"))
		print_wrapped(out, text, columns);
}
