// SPDX-License-Identifier: GPL-2.0
/*
 * Makes, reads and prints JSON values.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text.h"
#include "show/show.h"

/* Prints the JSON and frees it. */
int print_json(json_t *json)
{
	if (!json)
		return refuse("out of memory");
	json_dumpf(json, stdout, JSON_INDENT(2));
	putchar('\n');
	json_decref(json);
	return 0;
}

/* Returns a string from a JSON object, or "" if there is none. */
const char *json_text(const json_t *json, const char *key)
{
	const char *value = json_string_value(json_object_get(json, key));

	return value ? value : "";
}

/* Returns an array of strings, or NULL if JSON can't represent one of them. */
json_t *strings_json(const char *const *strings, uint32_t nr)
{
	json_t *array = json_array();
	uint32_t i;

	for (i = 0; i < nr; i++) {
		if (json_array_append_new(array, json_string(strings[i]))) {
			json_decref(array);
			return NULL;
		}
	}
	return array;
}

/* Returns a number from a JSON object, or 0 if there is none. */
uint64_t json_number(const json_t *json, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(json, key));
}

bool json_flag(const json_t *json, const char *key)
{
	return json_is_true(json_object_get(json, key));
}

/* Returns true if a JSON object has the string @value at @key. */
bool json_is(const json_t *json, const char *key, const char *value)
{
	return !strcmp(json_text(json, key), value);
}

/* Returns the first object of an array that has the string @value at @key, or NULL. */
json_t *json_find(const json_t *array, const char *key, const char *value)
{
	json_t *object;
	size_t i;

	for (i = 0; (object = json_array_get(array, i)) && !json_is(object, key, value); i++)
		;
	return object;
}

/* Returns the node of a volume that has this number, or NULL. */
json_t *json_node(const json_t *volume, uint64_t number)
{
	json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node)
		if (json_number(node, "index") == number)
			return node;
	return NULL;
}

json_t *number_json(uint64_t value)
{
	return json_integer((json_int_t)value);
}

json_t *uuid_json(const uint8_t uuid[16])
{
	char text[37];

	return json_string(uuid_text(uuid, text));
}

/* A path or a message may have any bytes, but goes into JSON and to terminals. */
json_t *text_json(const char *text)
{
	return clean_string(text, "");
}

/* Like text_json(), for a text that has several lines. */
json_t *lines_json(const char *text)
{
	return clean_string(text, "\n");
}
