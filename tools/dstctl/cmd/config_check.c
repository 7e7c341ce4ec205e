// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the keys and types of the configuration. A key that is unknown or has a wrong type may be
 * a restriction, such as "readonly". So its object must not start.
 *
 * A later release saves a new key only if it is not the default. So this one can read its files.
 */
#include <string.h>

#include "cmd/config.h"
#include "pool/words.h"

/* Returns NULL, or what json_unpack() has said. */
static const char *why_not(int err, const json_error_t *error)
{
	const char *list = strstr(error->text, "left unpacked: ");

	if (!err)
		return NULL;
	if (list)
		return textf("unknown key: %s. Correct it, or upgrade DST", strchr(list, ':') + 2);
	return textf("a key is missing, or has the wrong type (%s)", error->text);
}

#define CHECK(json, format, ...) ({							\
	json_error_t _error;								\
											\
	why_not(json_unpack_ex((json_t *)(json), &_error, JSON_VALIDATE_ONLY, format,	\
			       __VA_ARGS__), &_error);					\
})

/* Each function returns NULL, or what is wrong. */

const char *config_check_top(const json_t *json)
{
	return CHECK(json, "{s:i, s:o, s:o, s:o !}", "version", "policies", "exports", "volumes");
}

const char *config_check_policy(const json_t *json)
{
	return CHECK(json, "{s:s !}", "name");
}

const char *config_check_export(const json_t *json)
{
	return CHECK(json, "{s:s, s?s, s?[], s?[], s?b, s?b, s?b, s?I !}", "name", "device",
		     "listen", "allow", "tls", "read_only", "shared", "max_sessions");
}

const char *config_check_volume(const json_t *json)
{
	const char *why;
	json_t *node;
	size_t i;

	why = CHECK(json, "{s:s s?s s?s s?{} s?[] s?b s?b s?b s?b s?b s?b s?s s?I s?b s?b s?I !}",
		    "name", "uuid", "policy", "params", "nodes", "raw", "read_only", "shared",
		    "attached", "prefer", "client", "key", "connections", "no_wait",
		    "data_digest", "io_timeout_ms");
	json_array_foreach(json_object_get(json, "nodes"), i, node)
		why = why ?: CHECK(node, "{s?s, s?s, s?I, s?I, s?b !}", "where", "uuid", "weight",
				   "zone", "witness");
	return why;
}
