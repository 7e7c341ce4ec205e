// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the keys and types of the configuration. A key that is unknown or has a wrong type may be
 * a restriction, such as "readonly". So its object must not start.
 *
 * A later release saves a new key only if its value is not the default, so that this release can
 * still read the file.
 */
#include <string.h>

#include "cmd/config.h"
#include "pool/words.h"

struct key {
	const char *name;
	json_type type;		/* JSON_TRUE also stands for false */
};

static const struct key top_keys[] = {
	{ "version", JSON_INTEGER }, { "policies", JSON_ARRAY }, { "exports", JSON_ARRAY },
	{ "volumes", JSON_ARRAY }, { 0 },
};

static const struct key policy_keys[] = { { "name", JSON_STRING }, { 0 } };

static const struct key export_keys[] = {
	{ "name", JSON_STRING }, { "device", JSON_STRING }, { "listen", JSON_ARRAY },
	{ "allow", JSON_ARRAY }, { "tls", JSON_TRUE }, { "read_only", JSON_TRUE },
	{ "shared", JSON_TRUE }, { "max_sessions", JSON_INTEGER }, { 0 },
};

static const struct key volume_keys[] = {
	{ "name", JSON_STRING }, { "uuid", JSON_STRING }, { "policy", JSON_STRING },
	{ "params", JSON_OBJECT }, { "nodes", JSON_ARRAY }, { "raw", JSON_TRUE },
	{ "read_only", JSON_TRUE }, { "shared", JSON_TRUE }, { "attached", JSON_TRUE },
	{ "prefer", JSON_TRUE }, { "client", JSON_TRUE }, { "key", JSON_STRING },
	{ "connections", JSON_INTEGER }, { "no_wait", JSON_TRUE }, { "data_digest", JSON_TRUE },
	{ "io_timeout_ms", JSON_INTEGER }, { "scan_contents", JSON_TRUE }, { 0 },
};

static const struct key node_keys[] = {
	{ "where", JSON_STRING }, { "uuid", JSON_STRING }, { "weight", JSON_INTEGER },
	{ "zone", JSON_INTEGER }, { "witness", JSON_TRUE }, { 0 },
};

static const struct {
	const char *array;
	const char *kind;
	const struct key *keys;
} kinds[] = {
	{ "policies", "policy", policy_keys },
	{ "exports", "export", export_keys },
	{ "volumes", "volume", volume_keys },
};

#define NR_KINDS	(sizeof(kinds) / sizeof(*kinds))

/* Each function returns NULL, or what is wrong. */

static const char *check_keys(const json_t *object, const struct key *keys)
{
	static const char *const types[] = {
		[JSON_OBJECT] = "an object", [JSON_ARRAY] = "an array", [JSON_STRING] = "a string",
		[JSON_INTEGER] = "a whole number", [JSON_TRUE] = "true or false",
	};
	const struct key *key;
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)object, name, value) {
		for (key = keys; key->name && strcmp(key->name, name); key++)
			;
		if (!key->name)
			return textf("unknown key \"%s\". Correct it, or upgrade DST", name);
		if (key->type != (json_is_boolean(value) ? JSON_TRUE : json_typeof(value)))
			return textf("\"%s\" is not %s", name, types[key->type]);
	}
	return NULL;
}

/* Checks the version, the arrays and the names. If this fails, nothing in the file can start. */
const char *config_check_frame(const json_t *all)
{
	const json_t *array, *json;
	size_t i, k;

	if (json_integer_value(json_object_get(all, "version")) != CONFIG_VERSION)
		return textf("unsupported configuration format: \"version\" is not %d",
			     CONFIG_VERSION);
	for (k = 0; k < NR_KINDS; k++) {
		array = json_object_get(all, kinds[k].array);
		if (!json_is_array(array))
			return check_keys(all, top_keys) ?:
			       textf("\"%s\" is not an array", kinds[k].array);
		json_array_foreach(array, i, json)
			if (!*json_text(json, "name"))
				return textf("\"%s\": an entry has no name", kinds[k].array);
	}
	return NULL;
}

/* Checks an entry of the array with this name. */
const char *config_check_entry(const char *array, const json_t *json)
{
	const json_t *node;
	const char *why;
	size_t i, k = 0;

	while (strcmp(kinds[k].array, array))
		k++;
	why = check_keys(json, kinds[k].keys);
	json_array_foreach(json_object_get(json, "nodes"), i, node)
		why = why ?: check_keys(node, node_keys);
	return why ? textf("%s %s: %s", kinds[k].kind, json_text(json, "name"), why) : NULL;
}

const char *config_check_top(const json_t *all)
{
	return config_check_frame(all) ?: check_keys(all, top_keys);
}

/* Finds the first error of any kind. */
const char *config_check(const json_t *all)
{
	const char *why = config_check_top(all);
	const json_t *json;
	size_t i, k;

	for (k = 0; k < NR_KINDS; k++)
		json_array_foreach(json_object_get(all, kinds[k].array), i, json)
			why = why ?: config_check_entry(kinds[k].array, json);
	return why;
}
