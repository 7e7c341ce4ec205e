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
	return *name != '.' && dstb_name_len(name, KEY_NAME_SIZE);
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

/* Returns false after an error. Then @error, which has @size bytes, has the message. */
bool read_key(const char *folder, const char *name, uint8_t key[KEY_BYTES], char *error,
	      size_t size)
{
	char path[PATH_MAX], text[2 * KEY_BYTES + 2] = "";
	struct stat st;
	FILE *file;
	bool valid;
	int i;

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
	valid = fgets(text, sizeof(text), file) &&
		strspn(text, "0123456789abcdefABCDEF") == 2 * KEY_BYTES;
	fclose(file);
	for (i = 0; valid && i < KEY_BYTES; i++)
		valid = sscanf(text + 2 * i, "%2hhx", &key[i]) == 1;
	if (!valid)
		snprintf(error, size, "%s is not a key: it must have 64 hexadecimal digits", path);
	return valid;
}
