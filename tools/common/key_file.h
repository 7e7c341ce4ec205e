/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Pre-shared keys for TLS. Each is a file with 64 hexadecimal digits. Its name is that of the key.
 */
#ifndef DST_KEY_FILE_H
#define DST_KEY_FILE_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KEY_FOLDER	"/etc/dst/keys"
#define KEY_BYTES	32
#define KEY_NAME_SIZE	32

bool is_key_name(const char *name);
int scan_keys(const char *folder, struct dirent ***entries);
bool read_key(const char *folder, const char *name, uint8_t key[KEY_BYTES], char *error,
	      size_t size);

#endif /* DST_KEY_FILE_H */
