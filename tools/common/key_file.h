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

#include "common/text_file.h"
#include "format/proof.h"

#define KEY_FOLDER	"/etc/dst/keys"

bool is_key_name(const char *name);
int scan_keys(const char *folder, struct dirent ***entries);
bool parse_secret(const char *text, struct dstb_secret *secret);
bool read_secrets(const char *path, struct dstb_key *key, struct file_error *error);
const char *key_advice(const struct file_error *error);
bool read_key(const char *folder, const char *name, struct dstb_key *key, char *error, size_t size);

#endif /* DST_KEY_FILE_H */
