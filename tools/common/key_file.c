// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the files of pre-shared keys, for dstctl and dst-serve.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/key_file.h"
#include "lib/name.h"

bool is_key_name(const char *name)
{
	return *name != '.' && dstb_name_len(name, DST_WIRE_KEY_NAME);
}

static int is_key_entry(const struct dirent *entry)
{
	return is_key_name(entry->d_name);
}

/* Lists the keys of a folder, as scandir() does. A folder that does not exist has none. */
int scan_keys(const char *folder, struct dirent ***entries)
{
	int nr = scandir(folder, entries, is_key_entry, alphasort);

	if (nr >= 0 || errno != ENOENT)
		return nr;
	*entries = NULL;
	return 0;
}

/* Returns false unless @text has exactly the digits of a secret. */
bool parse_secret(const char *text, struct dstb_secret *secret)
{
	size_t digits = strspn(text, "0123456789abcdefABCDEF"), i;
	uint8_t bytes[DST_WIRE_SECRET];

	if (digits != 2 * sizeof(bytes) || text[digits])
		return false;
	for (i = 0; i < sizeof(bytes); i++)
		if (sscanf(text + 2 * i, "%2hhx", &bytes[i]) != 1)
			return false;
	dstb_secret_init(secret, bytes);
	return true;
}

/* Reads the file of a key, and leaves the name of @key empty. Returns false after an error. */
bool read_secrets(const char *path, struct dstb_key *key, struct file_error *error)
{
	char *text = read_text(path, error), *rest = text, *word;

	*key = (struct dstb_key) { 0 };
	while (!error->fault && (word = strtok_r(key->nr ? NULL : text, " \t\r\n", &rest)))
		if (key->nr == DSTB_MAX_SECRETS || !parse_secret(word, &key->secrets[key->nr++]))
			file_fails(error, FILE_DAMAGED,
				   "%s is not a key: it must have 64 hexadecimal digits in each of 1 to 8 lines",
				   path);
	free(text);
	return !error->fault;
}

/* Returns the next step for a key whose file is FILE_EMPTY or FILE_DAMAGED. */
const char *key_advice(const struct file_error *error)
{
	if (error->fault == FILE_EMPTY)
		return "Get the key back with 'dstctl key copy' or 'dstctl key replace'";
	return "Correct the file. Or move it out of its folder, and run 'dstctl key replace'";
}

/* Returns false after an error. Then @error, which has @size bytes, has the message. */
bool read_key(const char *folder, const char *name, struct dstb_key *key, char *error, size_t size)
{
	struct file_error why;
	char path[PATH_MAX];
	struct stat st;
	bool valid;

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	valid = read_secrets(path, key, &why);
	snprintf(key->name, sizeof(key->name), "%s", name);
	if (!stat(path, &st) && st.st_mode & 077)
		snprintf(error, size,
			 "other users have access to the key %s: run 'chmod 600' on it", path);
	else if (why.fault == FILE_EMPTY || why.fault == FILE_DAMAGED)
		snprintf(error, size, "%s. %s", why.text, key_advice(&why));
	else if (!valid)
		snprintf(error, size, "%s", why.text);
	else
		return true;
	key->nr = 0;
	return false;
}
