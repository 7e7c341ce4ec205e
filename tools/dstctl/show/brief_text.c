// SPDX-License-Identifier: GPL-2.0
/*
 * Prints the status of a machine with several volumes. Each that needs no attention gets one line.
 * The others follow in full, so that they stay on the screen.
 */
#include <string.h>

#include "show/show.h"

/* Returns true if print_export_status() has only good news about a node. */
static bool export_is_healthy(const json_t *export)
{
	return json_flag(export, "primary_connected") && !strcmp(export_state(export), "offered") &&
	       (json_is(export, "copy", "in-sync") || json_is(export, "copy", "witness")) &&
	       !json_number(export, "errors") && !json_number(export, "lost_caches") &&
	       !json_number(export, "denied");
}

static bool is_healthy(const json_t *volume)
{
	const json_t *exports = json_object_get(volume, "exports"), *export;
	bool elsewhere = json_is(volume, "state", "exported");
	size_t i;

	json_array_foreach(exports, i, export)
		if (!export_is_healthy(export) || (elsewhere && json_flag(export, "last_copy")))
			return false;
	if (elsewhere)
		return json_array_size(exports) == 1;
	return health_of(volume) == HEALTHY &&
	       !json_array_size(json_object_get(volume, "problems"));
}

static void print_line(FILE *out, const json_t *volume, int width, const struct terminal *terminal)
{
	const json_t *export = json_array_get(json_object_get(volume, "exports"), 0);
	char text[MESSAGE_SIZE];

	fprintf(out, "%-*s  ", width, json_text(volume, "name"));
	if (json_is(volume, "state", "exported")) {
		fprintf(out, "%5s  %-7s  the primary is %s\n", "-", json_text(export, "copy"),
			primary_text(export, text));
		return;
	}
	fprintf(out, "%5s  %-7s  ", size_text(json_number(volume, "size"), text),
		json_flag(volume, "raw") ? "raw" :
		json_is(volume, "state", "standby") ? "standby" : "primary");
	print_health(out, volume, terminal);
	print_bars(out, volume);
}

/**
 * print_brief_status() - print many volumes
 * @out:	where to
 * @volumes:	each with its "exports", also those that this machine only exports
 * @exports:	all exports
 * @terminal:	describes @out
 */
void print_brief_status(FILE *out, const json_t *volumes, const json_t *exports,
			const struct terminal *terminal)
{
	const json_t *volume, *export;
	size_t width = 0, i;

	json_array_foreach(volumes, i, volume)
		if (is_healthy(volume) && strlen(json_text(volume, "name")) > width)
			width = strlen(json_text(volume, "name"));
	json_array_foreach(volumes, i, volume)
		if (is_healthy(volume))
			print_line(out, volume, (int)width, terminal);
	json_array_foreach(volumes, i, volume)
		if (!is_healthy(volume) && !json_is(volume, "state", "exported"))
			print_status(out, volume, terminal);
	json_array_foreach(exports, i, export)
		if (!*json_text(export, "volume_uuid") ||
		    !is_healthy(json_find(volumes, "uuid", json_text(export, "volume_uuid"))))
			print_export_status(out, export, terminal->columns);
}
