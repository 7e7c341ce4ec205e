/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Reads the files that people edit.
 */
#ifndef DST_TEXT_FILE_H
#define DST_TEXT_FILE_H

#include <jansson.h>
#include <stdbool.h>

/* What is wrong with a file. */
enum file_fault { FILE_GOOD, FILE_MISSING, FILE_UNREADABLE, FILE_EMPTY, FILE_DAMAGED };

/**
 * struct file_error - the result of reading a file
 * @fault:	what is wrong
 * @has_mark:	the file begins with the byte order mark of UTF-8, which was skipped
 * @text:	names the file and the cause. The caller adds the next step
 */
struct file_error {
	enum file_fault fault;
	bool has_mark;
	char text[400];
};

/**
 * struct key_type - a key of a JSON object
 * @name:	NULL ends a list
 * @type:	of its value. JSON_TRUE also stands for false
 * @member:	the type of each member of an array or an object
 * @needed:	the key must be there
 * @is_long:	an integer may have more than 32 bits
 */
struct key_type {
	const char *name;
	json_type type;
	json_type member;
	bool needed;
	bool is_long;
};

#define TEXT_KEY(n)		{ .name = (n), .type = JSON_STRING }
#define NEEDED_TEXT_KEY(n)	{ .name = (n), .type = JSON_STRING, .needed = true }
#define NUMBER_KEY(n)		{ .name = (n), .type = JSON_INTEGER }
#define FLAG_KEY(n)		{ .name = (n), .type = JSON_TRUE }
#define ARRAY_KEY(n, m)		{ .name = (n), .type = JSON_ARRAY, .member = (m) }
#define OBJECT_KEY(n, m)	{ .name = (n), .type = JSON_OBJECT, .member = (m) }

__printf(3, 4) void *file_fails(struct file_error *error, enum file_fault fault,
				const char *format, ...);
char *read_text(const char *path, struct file_error *error);
json_t *read_json(const char *path, struct file_error *error);
json_t *load_json(const char *path);
const char *check_known_keys(const json_t *object, const struct key_type *keys);
const char *check_keys(const json_t *object, const struct key_type *keys);

/* Returns true if the file has contents that are unknown now. It must not be overwritten. */
static inline bool must_keep(const struct file_error *error)
{
	return error->fault == FILE_UNREADABLE || error->fault == FILE_DAMAGED;
}

#endif /* DST_TEXT_FILE_H */
