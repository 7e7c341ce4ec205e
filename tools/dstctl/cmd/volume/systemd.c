// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the units of a volume, and runs systemctl.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/config/config.h"

bool systemd_runs(void)
{
	return path_exists("/run/systemd/system");
}

/* Returns the names of the units of a volume, in the order in which they start. */
json_t *services_of(const char *volume)
{
	char path[PATH_MAX], unit[256];
	json_t *units = json_array();
	FILE *file;

	snprintf(path, sizeof(path), SERVICES_FOLDER "/%s", volume);
	file = strchr(volume, '/') ? NULL : fopen(path, "re");
	while (file && fscanf(file, "%255s", unit) == 1)
		json_array_append_new(units, json_string(unit));
	if (file)
		fclose(file);
	return units;
}

static int exec_words(void *words)
{
	const char **argv = calloc(json_array_size(words) + 1, sizeof(*argv));
	size_t i;

	for (i = 0; argv && i < json_array_size(words); i++)
		argv[i] = json_string_value(json_array_get(words, i));
	if (argv)
		execvp("systemctl", (char **)argv);
	dprintf(STDERR_FILENO, "can't run systemctl: %s\n", strerror(errno));
	free(argv);
	return EXIT_FAILURE;
}

/* Runs the command line @words, and frees it. Returns its output, or NULL after a warning. */
static char *run_words(json_t *words)
{
	struct child child = { 0 };
	int err = child_start(&child, exec_words, words);
	char *output;

	json_decref(words);
	while (child.pid)
		children_wait(-1);
	output = strndup(child.output ?: "", child.len - !!child.len);
	if (err || child.status) {
		warn("systemctl: %s", err ? strerror(-err) : output ?: "");
		free(output);
		output = NULL;
	}
	child_free(&child);
	return output;
}

/* Runs "systemctl VERB UNIT...". @units may be NULL. Returns false after a warning. */
bool systemctl(const char *verb, json_t *units)
{
	json_t *words = json_pack("[s, s, s]", "systemctl", verb, "--");
	char *output;
	bool done;

	json_array_extend(words, units);
	output = run_words(words);
	done = output;
	free(output);
	return done;
}

/* Returns an object with some properties of a unit, or NULL after a warning. */
json_t *unit_properties(const char *unit)
{
	char *output = run_words(json_pack("[s, s, s, s, s, s]", "systemctl", "show",
					   "-pId,LoadState,ActiveState,UnitFileState",
					   "-pBefore,WantedBy,RequiredBy", "--", unit));
	json_t *properties = output ? json_object() : NULL;
	char *rest = output, *value, *key;

	while ((value = strsep(&rest, "\n"))) {
		key = strsep(&value, "=");
		if (value)
			json_object_set_new(properties, key, json_string(value));
	}
	free(output);
	return properties;
}
