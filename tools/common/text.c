// SPDX-License-Identifier: GPL-2.0
/*
 * Makes foreign text safe for JSON, terminals, logs and mail. JSON needs UTF-8, and a control
 * character could clear a screen, or begin a line that seems to come from DST.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "common/text.h"

/* Returns the bytes of the character at @text, or 0 if it is not UTF-8. */
static size_t character_length(const char *text)
{
	size_t len = 1;
	json_t *valid;

	if (!(*text & 0x80))
		return 1;
	while (len < 4 && (*text << len & 0x80) && text[len])
		len++;
	valid = json_stringn(text, len);
	len = json_string_length(valid);
	json_decref(valid);
	return len;
}

/* Also true for the characters of Unicode that end a line, or change the direction of writing. */
static bool is_control(const unsigned char *c)
{
	if (c[0] == 0xc2)
		return c[1] < 0xa0;
	if (c[0] == 0xe2)
		return (c[1] == 0x80 && c[2] >= 0xa8 && c[2] <= 0xae) ||
		       (c[1] == 0x81 && c[2] >= 0xa6 && c[2] <= 0xa9);
	return c[0] < ' ' || c[0] == 0x7f;
}

/* Replaces each byte that is not UTF-8, and each control character not in @keep, by '?'. */
char *clean_text(char *text, const char *keep)
{
	char *from, *to = text;
	size_t len;

	for (from = text; *from; from += len ?: 1) {
		len = character_length(from);
		if (len && (!is_control((unsigned char *)from) || strchr(keep, *from)))
			to = (char *)memmove(to, from, len) + len;
		else
			*to++ = '?';
	}
	*to = '\0';
	return text;
}

/* Returns a new JSON string with the cleaned @text, or NULL if there is no memory. */
json_t *clean_string(const char *text, const char *keep)
{
	char *copy = text ? strdup(text) : NULL;
	json_t *json = copy ? json_string_nocheck(clean_text(copy, keep)) : NULL;

	free(copy);
	return json;
}

/* Cleans all strings in @json, and returns it. */
json_t *clean_json(json_t *json, const char *keep)
{
	json_t *string = clean_string(json_string_value(json), keep);
	void *member;
	size_t i;

	if (string && !json_equal(json, string))
		json_string_set(json, json_string_value(string));
	json_decref(string);
	for (i = 0; i < json_array_size(json); i++)
		clean_json(json_array_get(json, i), keep);
	for (member = json_object_iter(json); member; member = json_object_iter_next(json, member))
		clean_json(json_object_iter_value(member), keep);
	return json;
}
