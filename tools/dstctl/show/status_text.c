// SPDX-License-Identifier: GPL-2.0
/*
 * Prints the status of a volume as text: its health, a line for each node, then the problems.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "show/show.h"

/* Ends a line with the health and the summary. */
void print_health(FILE *out, const json_t *volume, const struct terminal *terminal)
{
	static const char *const colours[] = { "\033[32m", "\033[33m", "\033[31m" };
	const char *health = json_text(volume, "health");

	fputs(terminal->colour ? colours[health_of(volume)] : "", out);
	while (*health)
		fputc(toupper((unsigned char)*health++), out);
	fprintf(out, "%s: %s\n", terminal->colour ? "\033[0m" : "", json_text(volume, "summary"));
}

static void print_headline(FILE *out, const json_t *volume, const struct terminal *terminal)
{
	const char *health = json_text(volume, "health"), *summary = json_text(volume, "summary");
	bool pool = json_is(volume, "state", "pool");
	int column = fprintf(out, "%s%s", pool ? "pool " : "", json_text(volume, "name"));
	char size[32];

	if (!pool && json_number(volume, "size"))
		column += fprintf(out, "  %s  %s: %s", size_text(json_number(volume, "size"), size),
				  kind_of(volume), json_text(volume, "layout"));
	column += (int)(strlen("  : ") + strlen(health) + strlen(summary));
	fputs(terminal->columns && column > terminal->columns ? "\n  " : "  ", out);
	print_health(out, volume, terminal);
}

static const char *node_detail(const json_t *volume, const json_t *node, char buf[static 256])
{
	uint64_t total = json_number(node, "sync_total"), ns = json_number(node, "latency_ns");
	char size[32];

	*buf = '\0';
	if (json_is(node, "state", "write-behind") && json_is(volume, "state", "standby"))
		strcpy(buf, "asynchronous; the primary knows its lag");
	else if (json_is(node, "state", "write-behind"))
		snprintf(buf, 96, "%s, behind by %s and %.2f s",
			 json_flag(node, "asynchronous") ? "asynchronous" : "catches up",
			 size_text(json_number(node, "lag"), size),
			 (double)json_number(node, "lag_ms") / 1e3);
	else if (json_flag(node, "slow"))
		snprintf(buf, 96, "slow, writes take %.0f ms",
			 (double)json_number(node, "write_latency_ns") / 1e6);
	else if (json_is(node, "state", "syncing") && json_is(volume, "state", "standby"))
		strcpy(buf, "the primary knows how far");
	else if (json_is(node, "state", "rejected") && json_is(volume, "state", "standby"))
		strcpy(buf, "split brain");
	else if (json_is(node, "state", "syncing") && total)
		bar_text(sub_sat(total, json_number(node, "dirty")), total,
			 json_number(node, "sync_rate"), buf);
	else if (node_works(node) && ns)
		snprintf(buf, 96, "reads take %.2f ms", (double)ns / 1e6);
	if (node_works(node) && json_number(node, "hedged"))
		sprintf(buf + strlen(buf), "%slate and hedged: %ju", *buf ? ", " : "",
			(uintmax_t)json_number(node, "hedged"));
	if (node_works(node) && json_number(node, "outages") > 1)
		sprintf(buf + strlen(buf), "%swas away %ju times", *buf ? ", " : "",
			(uintmax_t)json_number(node, "outages"));
	if (json_number(node, "digest_errors"))
		sprintf(buf + strlen(buf), "%swrong data digests: %ju", *buf ? ", " : "",
			(uintmax_t)json_number(node, "digest_errors"));
	return buf;
}

/* In a pool, the name of the machine says all that the address does. */
static const char *node_place(const json_t *node)
{
	if (*json_text(node, "machine_name"))
		return json_text(node, "machine_name");
	return *json_text(node, "where") ? json_text(node, "where") : "(not given)";
}

/* What does not fit goes to the next line. */
static void print_node(FILE *out, const json_t *volume, const json_t *node, int width, int columns)
{
	bool witness = json_flag(node, "witness"), here = json_is(node, "state", "in-sync");
	char state[48], detail[256];
	const char *const parts[2] = { state, node_detail(volume, node, detail) };
	int column, i;

	snprintf(state, sizeof(state), "%s%s%s", witness ? here ? "witness" : "witness, " : "",
		 witness && here ? "" : json_text(node, "state"),
		 json_flag(node, "last_holder") ? ", last holder" :
		 json_flag(node, "leaving") ? ", leaving" :
		 json_flag(node, "abandoned") ? ", abandoned" : "");
	column = fprintf(out, "  %ju  %-*s", (uintmax_t)json_number(node, "index"), width,
			 node_place(node));
	for (i = 0; i < 2 && *parts[i]; i++) {
		if (columns && column + 2 + (int)strlen(parts[i]) > columns)
			column = fprintf(out, "\n   ") - 1;
		column += fprintf(out, "  %s", parts[i]);
	}
	fputc('\n', out);
}

static void print_nodes(FILE *out, const json_t *volume, int columns)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	size_t width = 0, i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (strlen(node_place(node)) > width)
			width = strlen(node_place(node));
	if (columns && (int)width > columns - 20)
		width = 0;
	for (i = 0; (node = json_array_get(nodes, i)); i++)
		print_node(out, volume, node, (int)width, columns);
}

/* Describes the last scrub of a volume from volume_json(). */
const char *last_scrub_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	uint64_t end = json_number(volume, "last_scrub_time"), now = (uint64_t)time(NULL);
	uint64_t mismatched = json_number(volume, "mismatched");
	uint64_t repaired = json_number(volume, "last_scrub_repaired");
	uint64_t skipped = json_number(volume, "last_scrub_skipped");
	char text[32];
	int len;

	if (!end)
		return strcpy(buf, "never");
	len = sprintf(buf, "%s ago", duration_text(sub_sat(now, end) * 1000, text));
	if (repaired)
		len += sprintf(buf + len, ", %s were repaired", size_text(repaired, text));
	if (mismatched)
		len += sprintf(buf + len, ", %s differ", size_text(mismatched, text));
	if (!repaired && !mismatched && !json_number(volume, "unreadable"))
		len += sprintf(buf + len, ", no differences");
	if (skipped)
		sprintf(buf + len, ", %s not compared on every copy", size_text(skipped, text));
	return buf;
}

/* Prints a line for each long work of a volume. */
void print_bars(FILE *out, const json_t *volume)
{
	uint64_t size = json_number(volume, "size"), left = json_number(volume, "unverified");
	uint64_t done = json_number(volume, "scrub_done"),
		 total = json_number(volume, "scrub_total");
	char bar[96];

	if (json_flag(volume, "moving"))
		fprintf(out, "  moving data  %s\n",
			bar_text(json_number(volume, "move_done"),
				 json_number(volume, "move_total"), 0, bar));
	if (json_flag(volume, "zeroing"))
		fprintf(out, "  zeroing unwritten space  %s\n",
			bar_text(json_number(volume, "written"), size, 0, bar));
	if (json_number(volume, "checksums_done") < json_number(volume, "checksums_total"))
		fprintf(out, "  protected by checksums  %s\n",
			bar_text(json_number(volume, "checksums_done"),
				 json_number(volume, "checksums_total"), 0, bar));
	if (left && can_compare(volume))
		fprintf(out, "  comparing the copies  %s\n",
			bar_text(sub_sat(size, left), size, 0, bar));
	if (done < total && can_scrub(volume))
		fprintf(out, "  scrubbing  %s\n", bar_text(done, total, 0, bar));
}

static void print_upkeep(FILE *out, const json_t *volume, int columns)
{
	char text[MESSAGE_SIZE + 16], last[MESSAGE_SIZE];

	if (*json_text(volume, "healing")) {
		snprintf(text, sizeof(text), "healing %s", json_text(volume, "healing"));
		print_wrapped(out, text, columns);
	}
	if (has_parity(volume)) {
		snprintf(text, sizeof(text), "space: %s", space_text(volume, last));
		print_wrapped(out, text, columns);
	}
	if (room_text(volume)) {
		snprintf(text, sizeof(text), "free room: %s", room_text(volume));
		print_wrapped(out, text, columns);
	}
	if (json_flag(volume, "metadata") &&
	    (!json_flag(volume, "checksums") || json_number(volume, "checksums_renewed"))) {
		snprintf(text, sizeof(text), "checksums: %s", checksums_text(volume, last));
		print_wrapped(out, text, columns);
	}
	if (can_scrub(volume)) {
		snprintf(text, sizeof(text), "last scrub: %s", last_scrub_text(volume, last));
		print_wrapped(out, text, columns);
	}
}

static void print_role(FILE *out, const json_t *volume, int columns)
{
	char role[MESSAGE_SIZE], writers[MESSAGE_SIZE], text[2 * MESSAGE_SIZE + 64];

	if (!json_number(volume, "failover_ms"))
		return;
	snprintf(text, sizeof(text), "%s%s%s; failover after %ju s", writers_text(volume, writers),
		 json_flag(volume, "shared") ? "; " : "", role_text(volume, role),
		 (uintmax_t)json_number(volume, "failover_ms") / 1000);
	print_wrapped(out, text, columns);
	snprintf(text, sizeof(text), "services: %s", services_text(volume, role));
	if (*role)
		print_wrapped(out, text, columns);
}

static void add_release(FILE *out, const json_t *volume, const char *release, const char *where)
{
	if (*release && !json_is(volume, "release", release))
		fprintf(out, "; %s on %s", release, where);
}

/* Only an upgrade that is under way is worth a line. */
static void print_releases(FILE *out, const json_t *volume, int columns)
{
	char *text = NULL, where[32];
	size_t len, own, i;
	const json_t *node;
	FILE *line = open_memstream(&text, &len);

	if (!line)
		return;
	own = (size_t)fprintf(line, "versions: %s here", json_text(volume, "release"));
	add_release(line, volume, json_text(volume, "primary_release"), "the primary");
	add_release(line, volume, json_text(volume, "standby_release"), "a standby");
	for_each_node(volume, i, node) {
		snprintf(where, sizeof(where), "node %ju", (uintmax_t)json_number(node, "index"));
		add_release(line, volume, json_text(node, "release"), where);
	}
	/* Format 1.1 only adds guests' disks, so no other volume should get it. */
	if (json_flag(volume, "upgradable") && !json_is(volume, "newest_format", "1.1"))
		fprintf(line, ". The volume keeps format %s until 'dstctl volume upgrade %s'",
			json_text(volume, "format"), json_text(volume, "name"));
	fclose(line);
	if (len > own)
		print_wrapped(out, text, columns);
	free(text);
}

void print_problem(FILE *out, const json_t *problem, int columns)
{
	const json_t *commands = json_object_get(problem, "commands");
	char text[2 * MESSAGE_SIZE];
	size_t i;

	/* The line of the node has its progress. */
	if (json_is(problem, "code", "node-syncing"))
		return;
	snprintf(text, sizeof(text), "%s%s", json_text(problem, "text"),
		 json_array_size(commands) ? ":" : "");
	print_wrapped(out, text, columns);
	for (i = 0; i < json_array_size(commands); i++)
		fprintf(out, "      %s\n", json_string_value(json_array_get(commands, i)));
}

/* Prints a volume after assess_volume(), with its "problems"; or a pool after assess_pool(). */
void print_status(FILE *out, const json_t *volume, const struct terminal *terminal)
{
	const json_t *problems = json_object_get(volume, "problems");
	size_t i;

	print_headline(out, volume, terminal);
	print_role(out, volume, terminal->columns);
	print_nodes(out, volume, terminal->columns);
	print_bars(out, volume);
	print_links(out, json_object_get(volume, "nodes"), false, terminal->columns);
	print_upkeep(out, volume, terminal->columns);
	print_releases(out, volume, terminal->columns);
	for (i = 0; i < json_array_size(problems); i++)
		print_problem(out, json_array_get(problems, i), terminal->columns);
}
