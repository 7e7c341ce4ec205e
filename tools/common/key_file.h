/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Pre-shared keys. Each is a file with its name, and a line of 64 hexadecimal digits for a secret.
 */
#ifndef DST_KEY_FILE_H
#define DST_KEY_FILE_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "format/proof.h"

#define KEY_FOLDER	"/etc/dst/keys"

bool is_key_name(const char *name);
int scan_keys(const char *folder, struct dirent ***entries);
bool parse_secret(const char *text, struct dstb_secret *secret);
bool read_key(const char *folder, const char *name, struct dstb_key *key, char *error, size_t size);

#endif /* DST_KEY_FILE_H */
