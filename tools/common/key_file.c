// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the files of pre-shared keys, for dstctl and dst-serve.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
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

/* Returns false after an error. Then @error, which has @size bytes, has the message. */
bool read_key(const char *folder, const char *name, struct dstb_key *key, char *error, size_t size)
{
	char path[PATH_MAX], word[2 * DST_WIRE_SECRET + 2];
	bool valid = true;
	struct stat st;
	FILE *file;

	*key = (struct dstb_key) { 0 };
	snprintf(key->name, sizeof(key->name), "%s", name);
	snprintf(path, sizeof(path), "%s/%s", folder, name);
	if (!stat(path, &st) && st.st_mode & 077) {
		snprintf(error, size,
			 "other users have access to the key %s: run 'chmod 600' on it", path);
		return false;
	}
	file = fopen(path, "re");
	if (!file) {
		snprintf(error, size, "can't read %s: %s", path, strerror(errno));
		return false;
	}
	while (valid && fscanf(file, "%65s", word) == 1)
		valid = key->nr < DSTB_MAX_SECRETS && parse_secret(word, &key->secrets[key->nr++]);
	fclose(file);
	if (valid && key->nr)
		return true;
	snprintf(error, size, "%s is not a key: it must have 64 hexadecimal digits in %s", path,
		 "each of 1 to 8 lines");
	return false;
}
