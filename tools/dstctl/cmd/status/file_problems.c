// SPDX-License-Identifier: GPL-2.0
/*
 * Finds errors in the files that people edit, for the status. Otherwise most would show only at the
 * next boot, or when an alert fails to arrive. The monitor calls this in a loop, so it must not use
 * pool/words.c.
 */
#include <ctype.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/config/config.h"
#include "remote/remote.h"

#define DEFAULTS_FILE	"/etc/default/dst"
#define POLICIES_FILE	CONFIG_FOLDER "/policies"
#define NAME_CHARACTERS	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define BLANKS		" \t\r"

static void add_file(json_t *files, const char *path, const char *summary, const char *why,
		     const char *advice)
{
	json_t *problems = json_array();

	add_problem(problems, "config-broken", "%s. %s", why, advice);
	json_array_append_new(files, json_pack("{s:o, s:s, s:s, s:o}", "name", text_json(path),
					       "health", "degraded", "summary", summary, "problems",
					       problems));
}

/* ---- DEFAULTS_FILE. systemd reads it, and skips a wrong line. See systemd.exec(5) ---- */

static const struct option_def variables[] = {
	{ .name = "DST_ALERT_COMMAND" }, { .name = "DST_ALERT_DELAY" },
	{ .name = "DST_ALERT_REPEAT" }, { .name = "DST_MAIL_TO" }, { .name = "DST_SSH" }, { 0 },
};

/* Returns the end of the line of a value, or NULL if a quote is not closed. */
static char *end_of_value(char *at)
{
	char quote;

	for (at += strspn(at, BLANKS); *at == '"' || *at == '\''; at += strspn(at, BLANKS)) {
		for (quote = *at++; *at && *at != quote; at++)
			at += quote == '"' && *at == '\\' && at[1];
		if (!*at++)
			return NULL;
	}
	for (; *at && *at != '\n'; at++)
		at += *at == '\\' && at[1];
	return at;
}

/* A command for alerts may have variables of its own, so only a near miss is an error. */
static const char *meant_variable(const char *name)
{
	const char *guess;
	char upper[64];
	size_t i;

	snprintf(upper, sizeof(upper), "%s%s", strncasecmp(name, "DST", 3) ? "DST_" : "", name);
	for (i = 0; upper[i]; i++)
		upper[i] = (char)toupper((unsigned char)upper[i]);
	guess = guess_option(variables, upper);
	if (!guess || !strcmp(guess, name))
		return NULL;
	/* Three letters are all that DST_SSH has of its own. */
	return !strcmp(guess, upper) || (strcmp(guess, "DST_SSH") && !strncmp(name, "DST", 3)) ?
	       guess : NULL;
}

static bool is_between(const char *value, uint64_t min, uint64_t max)
{
	const char *digits = value + strspn(value, BLANKS "\"'");
	char *end;
	uint64_t number = strtoull(digits, &end, 10);

	return isdigit((unsigned char)*digits) && !end[strspn(end, BLANKS "\"'")] &&
	       number >= min && number <= max;
}

static const char *check_variable(const char *name, char *value)
{
	json_t *utf8 = json_string(value);
	bool is_utf8 = utf8;

	json_decref(utf8);
	if (!is_utf8)
		return "it is not saved as UTF-8, so systemd ignores the file";
	if (!strcmp(name, "DST_ALERT_DELAY") && !is_between(value, 0, 86400))
		return "DST_ALERT_DELAY is not a number of seconds from 0 to 86400";
	if (!strcmp(name, "DST_ALERT_REPEAT") && !is_between(value, 10, 31 * 86400))
		return "DST_ALERT_REPEAT is not a number of seconds from 10 to 2678400";
	if (!strcmp(name, "DST_MAIL_TO") && (strstr(value, " #") || strstr(value, "\t#")))
		return "the comment becomes part of the address. Give it a line of its own";
	return NULL;
}

/* Checks the assignment at @line, which may have several lines. Sets @end. */
static const char *check_assignment(char *line, char **end, char why[static MESSAGE_SIZE])
{
	size_t len = strspn(line, NAME_CHARACTERS);
	char *equals = line + len + strspn(line + len, BLANKS), *value;
	const char *wrong;

	if (*equals != '=' && len == strlen("export") && !strncmp(line, "export", len))
		return "systemd ignores a line with 'export'";
	if (*equals != '=' || !len || isdigit((unsigned char)*line))
		return "it is not NAME=VALUE, so systemd ignores it";
	*end = end_of_value(equals + 1);
	if (!*end)
		return "a quote is not closed";
	value = strndup(equals + 1, (size_t)(*end - equals - 1));
	line[len] = '\0';
	wrong = value ? check_variable(line, value) : NULL;
	free(value);
	if (wrong || !meant_variable(line))
		return wrong;
	snprintf(why, MESSAGE_SIZE, "DST has no variable %.64s, but it has %s", line,
		 meant_variable(line));
	return why;
}

static void check_defaults(char *text, struct file_error *error)
{
	char why[MESSAGE_SIZE], *line, *end;
	const char *wrong;
	int number = 1;

	if (error->has_mark && *text != '#' && !isspace((unsigned char)*text)) {
		file_fails(error, FILE_DAMAGED, "%s: %s", DEFAULTS_FILE,
			   "it begins with a byte order mark, so systemd ignores its first line");
		return;
	}
	for (line = text; *line; line = end + !!*end, number++) {
		line += strspn(line, BLANKS);
		end = strchrnul(line, '\n');
		wrong = strchr("#;\n", *line) ? NULL : check_assignment(line, &end, why);
		if (wrong) {
			file_fails(error, FILE_DAMAGED, DEFAULTS_FILE ", line %d: %s", number,
				   wrong);
			return;
		}
		for (; line < end; line++)
			number += *line == '\n';
	}
}

static void add_defaults(json_t *files)
{
	struct file_error error;
	char *text = read_text(DEFAULTS_FILE, &error);

	if (text)
		check_defaults(text, &error);
	free(text);
	if (error.fault == FILE_DAMAGED)
		add_file(files, DEFAULTS_FILE, "a setting is not in effect", error.text,
			 "Correct the file, and run 'systemctl restart dst-monitor'");
}

/* ---- the files in CONFIG_FOLDER ---- */

static void add_policies(json_t *files)
{
	struct file_error error;

	free(read_text(POLICIES_FILE, &error));
	if (error.fault == FILE_DAMAGED)
		add_file(files, POLICIES_FILE, "its policies are not loaded at boot", error.text,
			 "Correct the file");
}

static void add_cluster_file(json_t *files)
{
	struct file_error error;

	json_decref(cluster_file_load(&error));
	if (error.fault == FILE_DAMAGED)
		add_file(files, CLUSTER_FILE, "this machine keeps no notes of pending work",
			 error.text, CLUSTER_FILE_ADVICE);
}

static void add_keys(json_t *files)
{
	struct dirent **entries = NULL;
	int nr = scan_keys(KEY_FOLDER, &entries), i;
	struct file_error error;
	struct dstb_key key;
	char path[PATH_MAX];

	for (i = 0; i < nr; i++) {
		snprintf(path, sizeof(path), KEY_FOLDER "/%s", entries[i]->d_name);
		read_secrets(path, &key, &error);
		if (error.fault == FILE_DAMAGED || error.fault == FILE_EMPTY)
			add_file(files, path, "the key is not loaded at boot", error.text,
				 key_advice(&error));
		free(entries[i]);
	}
	free(entries);
}

static void add_current_disks(json_t *files)
{
	struct file_error error;
	glob_t all = { 0 };
	size_t i;

	glob(CURRENT_FOLDER "/*.json", 0, NULL, &all);
	for (i = 0; i < all.gl_pathc; i++) {
		json_decref(read_json(all.gl_pathv[i], &error));
		if (error.fault == FILE_DAMAGED)
			add_file(files, all.gl_pathv[i],
				 "its volume needs more than half of its disks at boot", error.text,
				 "Remove the file, and run 'dstctl config save'");
	}
	globfree(&all);
}

/*
 * Returns a new array with the "name", "health", "summary" and "problems" of each broken file.
 * CONFIG_FILE and POOL_FILE are checked where the status reads them.
 */
json_t *broken_files(void)
{
	json_t *files = json_array();

	add_cluster_file(files);
	add_keys(files);
	add_policies(files);
	add_current_disks(files);
	add_defaults(files);
	return files;
}
