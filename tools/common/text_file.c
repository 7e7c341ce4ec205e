// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the files that people edit, for dstctl and dst-serve. An editor may add a byte order mark,
 * or save as UTF-16. Both are invisible, so the first is skipped, and an error names the second.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text_file.h"

#define BYTE_ORDER_MARK	"\xef\xbb\xbf"
#define BLANKS		" \t\r\n"

/* Sets @error, and returns NULL. */
void *file_fails(struct file_error *error, enum file_fault fault, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(error->text, sizeof(error->text), format, args);
	va_end(args);
	error->fault = fault;
	return NULL;
}

static void *cannot_read(const char *name, struct file_error *error)
{
	return file_fails(error, errno == ENOENT ? FILE_MISSING : FILE_UNREADABLE,
			  "can't read %s: %s", name, strerror(errno));
}

static const char *name_of(const char *path)
{
	return strcmp(path, "-") ? path : "the standard input";
}

/*
 * Returns the text of a file, which the caller frees; or NULL after an error. The path "-" is the
 * standard input. A file with only white space is FILE_EMPTY.
 */
char *read_text(const char *path, struct file_error *error)
{
	FILE *file = strcmp(path, "-") ? fopen(path, "re") : stdin;
	size_t size = 0, mark = strlen(BYTE_ORDER_MARK);
	char *text = NULL;
	ssize_t len;

	*error = (struct file_error){ .fault = FILE_GOOD };
	if (!file)
		return cannot_read(path, error);
	len = getdelim(&text, &size, '\0', file);
	error->has_mark = len > 0 && !strncmp(text, BYTE_ORDER_MARK, mark);
	if (error->has_mark) {
		len -= (ssize_t)mark;
		memmove(text, text + mark, (size_t)len + 1);
	}
	if (ferror(file) || (len < 0 && !feof(file)))
		cannot_read(name_of(path), error);
	else if (len > 0 && !text[len - 1])
		file_fails(error, FILE_DAMAGED,
			   "%s contains NUL bytes: it was saved as UTF-16 and not as UTF-8, or is damaged",
			   name_of(path));
	else if (len <= 0 || !text[strspn(text, BLANKS)])
		file_fails(error, FILE_EMPTY, "%s is empty", name_of(path));
	if (file != stdin)
		fclose(file);
	if (!error->fault)
		return text;
	free(text);
	return NULL;
}

/* The parser has stopped after @end bytes. Returns true if it has met ",]", ",}" or ",,". */
static bool has_extra_comma(const char *text, size_t end)
{
	if (!end || end > strlen(text) || !strchr("]},", text[--end]))
		return false;
	while (end && strchr(BLANKS, text[end - 1]))
		end--;
	return end && text[end - 1] == ',';
}

/* Like read_text(), for a file with one JSON object. */
json_t *read_json(const char *path, struct file_error *error)
{
	char *text = read_text(path, error);
	json_error_t why;
	json_t *json;

	if (!text)
		return NULL;
	json = json_loads(text, JSON_REJECT_DUPLICATES, &why);
	if (!json && has_extra_comma(text, (size_t)why.position))
		file_fails(error, FILE_DAMAGED, "%s, line %d: a comma too many before '%c'",
			   name_of(path), why.line, text[why.position - 1]);
	else if (!json && json_error_code(&why) == json_error_invalid_utf8)
		file_fails(error, FILE_DAMAGED, "%s, line %d: it is not saved as UTF-8",
			   name_of(path), why.line);
	else if (!json)
		file_fails(error, FILE_DAMAGED, "%s, line %d: %s", name_of(path), why.line,
			   why.text);
	else if (!json_is_object(json))
		file_fails(error, FILE_DAMAGED, "%s has an array, but needs an object",
			   name_of(path));
	free(text);
	if (!error->fault)
		return json;
	json_decref(json);
	return NULL;
}

/* Like read_json(), for a caller that can do without the file. The status reports its errors. */
json_t *load_json(const char *path)
{
	struct file_error error;

	return read_json(path, &error);
}

static bool has_type(const json_t *value, json_type type)
{
	return type == (json_is_boolean(value) ? JSON_TRUE : json_typeof(value));
}

static bool members_have_type(json_t *json, json_type type)
{
	const char *name;
	json_t *member;
	size_t i;

	json_array_foreach(json, i, member)
		if (!has_type(member, type))
			return false;
	json_object_foreach(json, name, member)
		if (!has_type(member, type))
			return false;
	return true;
}

/* Returns a text that lasts until the next call. */
static __printf(1, 2) const char *wrong_key(const char *format, ...)
{
	static char text[200];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	return text;
}

static const char *check_value(json_t *value, const struct key_type *key)
{
	static const char *const types[] = {
		[JSON_OBJECT] = "an object", [JSON_ARRAY] = "an array", [JSON_STRING] = "a string",
		[JSON_INTEGER] = "a whole number", [JSON_TRUE] = "true or false",
	};

	if (!value)
		return key->needed ? wrong_key("the key \"%s\" is missing", key->name) : NULL;
	if (!has_type(value, key->type))
		return wrong_key("\"%s\" is not %s", key->name, types[key->type]);
	if ((uint64_t)json_integer_value(value) > (key->is_long ? INT64_MAX : UINT32_MAX))
		return wrong_key("\"%s\" is negative, or too large", key->name);
	if (!members_have_type(value, key->member))
		return wrong_key("an entry of \"%s\" is not %s", key->name, types[key->member]);
	return NULL;
}

/* Returns NULL, or what is wrong with the @keys of an object, until the next call. */
const char *check_known_keys(const json_t *object, const struct key_type *keys)
{
	const char *why = NULL;

	for (; !why && keys->name; keys++)
		why = check_value(json_object_get(object, keys->name), keys);
	return why;
}

/* Like check_known_keys(). Another key is an error, because it may be a misspelled restriction. */
const char *check_keys(const json_t *object, const struct key_type *keys)
{
	const struct key_type *key;
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)object, name, value) {
		for (key = keys; key->name && strcmp(key->name, name); key++)
			;
		if (!key->name)
			return wrong_key("unknown key \"%.64s\". Correct it, or upgrade DST", name);
	}
	return check_known_keys(object, keys);
}
