/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Text that comes from a disk, a peer or another program.
 */
#ifndef DST_TEXT_H
#define DST_TEXT_H

#include <jansson.h>

char *clean_text(char *text, const char *keep);
json_t *clean_string(const char *text, const char *keep);
json_t *clean_json(json_t *json, const char *keep);

#endif /* DST_TEXT_H */
