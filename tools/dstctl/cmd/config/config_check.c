// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the keys and types of the configuration. A key that is unknown or has a wrong type may be
 * a restriction, such as "readonly". So its object must not start.
 *
 * A later release saves a new key only if its value is not the default, so that this release can
 * still read the file.
 */
#include <string.h>

#include "cmd/config/config.h"
#include "pool/words.h"

static const struct key_type top_keys[] = {
	NUMBER_KEY("version"), ARRAY_KEY("policies", JSON_OBJECT),
	ARRAY_KEY("exports", JSON_OBJECT), ARRAY_KEY("volumes", JSON_OBJECT), { 0 },
};

static const struct key_type policy_keys[] = { TEXT_KEY("name"), { 0 } };

static const struct key_type export_keys[] = {
	TEXT_KEY("name"), NEEDED_TEXT_KEY("device"), ARRAY_KEY("listen", JSON_STRING),
	ARRAY_KEY("allow", JSON_STRING), FLAG_KEY("tls"), FLAG_KEY("read_only"), FLAG_KEY("shared"),
	NUMBER_KEY("max_sessions"), FLAG_KEY("cleartext"), { 0 },
};

static const struct key_type volume_keys[] = {
	TEXT_KEY("name"), TEXT_KEY("uuid"), TEXT_KEY("policy"), OBJECT_KEY("params", JSON_INTEGER),
	ARRAY_KEY("nodes", JSON_OBJECT), FLAG_KEY("raw"), FLAG_KEY("read_only"), FLAG_KEY("shared"),
	FLAG_KEY("attached"), FLAG_KEY("prefer"), FLAG_KEY("client"), TEXT_KEY("key"),
	NUMBER_KEY("connections"), FLAG_KEY("no_wait"), FLAG_KEY("data_digest"),
	NUMBER_KEY("io_timeout_ms"), FLAG_KEY("scan_contents"), { 0 },
};

static const struct key_type node_keys[] = {
	TEXT_KEY("where"), TEXT_KEY("uuid"), NUMBER_KEY("weight"), NUMBER_KEY("zone"),
	FLAG_KEY("witness"), { 0 },
};

static const struct {
	const char *array;
	const char *kind;
	const struct key_type *keys;
} kinds[] = {
	{ "policies", "policy", policy_keys },
	{ "exports", "export", export_keys },
	{ "volumes", "volume", volume_keys },
};

#define NR_KINDS	(sizeof(kinds) / sizeof(*kinds))

/* Each function returns NULL, or what is wrong. */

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
