// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the settings. They have the form of the file of "dstctl config save", also if they come
 * from the command line.
 */
#include <stdlib.h>
#include <unistd.h>

#include "common/advice.h"
#include "common/key_file.h"
#include "parse.h"
#include "serve.h"
#include "size.h"

#define MAX_SESSIONS	1024

/* Only the parsers of the library use it. */
static struct dst_handle library;

static bool add_address(struct spec *spec, const char *text, char *error)
{
	struct dstb_export_config *config = &spec->config;
	struct dstb_addr *to = &config->listen[config->nr_listen];
	struct dst_addr *addr;
	const char *why;
	u32 i;
	bool open;

	if (config->nr_listen == DSTB_MAX_LISTEN)
		return fail(error, "an export listens on at most %u addresses", DSTB_MAX_LISTEN);
	if (dsti_parse_listen(&library, text, &addr))
		return fail(error, "%s", library.error);
	*to = (struct dstb_addr) { .transport = addr->transport, .len = addr->len, .ss = addr->ss };
	strscpy(spec->listen[config->nr_listen], addr->text, ADDRESS_SIZE);
	dst_addr__free(addr);
	for (i = 0; i < config->nr_listen; i++)
		if (!strcmp(spec->listen[i], spec->listen[config->nr_listen]))
			return fail(error, "the address %s is given twice", text);
	why = dstb_check_listen(to, &config->access, &open);
	config->nr_listen++;
	return !why || fail(error, "%s: %s%s", spec->listen[config->nr_listen - 1], why,
			    open ? advice_for(DST_ADVICE_OPEN_TO_ALL, "") : "");
}

static bool add_rule(struct spec *spec, const char *text, char *error)
{
	struct dstb_access *access = &spec->config.access;
	struct dstb_rule *to = &access->rules[access->nr_rules];
	struct dsti_rule rule;

	if (access->nr_rules == DSTB_MAX_RULES)
		return fail(error, "an allow-list has at most %u entries", DSTB_MAX_RULES);
	if (dsti_parse_rule(&library, text, &rule))
		return fail(error, "%s", library.error);
	*to = (struct dstb_rule) { rule.right, rule.prefix_len, rule.prefix, "", rule.nat };
	strscpy(to->name, rule.name, sizeof(to->name));
	access->nr_rules++;
	return true;
}

static bool check_access(const struct dstb_access *access, char *error)
{
	const char *why = dstb_access_check(access);

	return !why || fail(error, "%s", why);
}

static bool add_all(struct spec *spec, const json_t *list,
		    bool (*add)(struct spec *, const char *, char *), char *error)
{
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		if (!add(spec, json_string_value(item), error))
			return false;
	return true;
}

static bool parse_store(struct store_config *store, const char *device, const char *create,
			const char *nbd, char *error)
{
	char *folder = *device == '/' ? NULL : getcwd(NULL, 0);
	int len = snprintf(store->path, sizeof(store->path), "%s%s%s", folder ?: "",
			   folder ? "/" : "", device);
	struct dsti_size size;
	const char *why;

	free(folder);
	if (!*device || len >= (int)sizeof(store->path))
		return fail(error, "the path '%s' is empty, or longer than %zu characters", device,
			    sizeof(store->path) - 1);
	if (snprintf(store->nbd, sizeof(store->nbd), "%s", nbd) >= (int)sizeof(store->nbd))
		return fail(error, "--nbd: the command is longer than %d characters",
			    COMMAND_SIZE - 1);
	if (!create)
		return true;
	why = dsti_size_parse_blocks(create, &size) ?:
	      size.bytes >> 62 ? "it is too large. The limit is 4E" : NULL;
	if (why)
		return fail(error, "--create: '%s' is not a size: %s", create, why);
	store->create = size.bytes;
	if (store->create % DST_WIRE_UNIT)
		return fail(error, "--create: '%s' is not a multiple of 4k", create);
	return !(store->read_only || *nbd) ||
	       fail(error, "--create can't be combined with --read-only or --nbd");
}

/* An unknown key is an error, because a misspelled "allow" would let everybody in. */
static bool parse_export(struct spec *spec, json_t *json, char *error)
{
	static const struct key_type keys[] = {
		NEEDED_TEXT_KEY("name"), NEEDED_TEXT_KEY("device"),
		ARRAY_KEY("listen", JSON_STRING), ARRAY_KEY("allow", JSON_STRING), FLAG_KEY("tls"),
		FLAG_KEY("read_only"), FLAG_KEY("shared"), NUMBER_KEY("max_sessions"),
		TEXT_KEY("create"), TEXT_KEY("nbd"), FLAG_KEY("cleartext"), { 0 },
	};
	const char *name, *device, *create = NULL, *nbd = "", *why = check_keys(json, keys);
	int tls = 0, read_only = 0, shared = 0, sessions = DSTB_DEFAULT_SESSIONS;
	struct dstb_export_config *config = &spec->config;
	json_t *listen = NULL, *allow = NULL;

	if (why)
		return fail(error, "%s. An export needs name, device and listen. It may have %s",
			    why,
			    "allow, tls, cleartext, read_only, shared, max_sessions, create and nbd");
	json_unpack(json, "{s:s,s:s,s?o,s?o,s?b,s?b,s?b,s?i,s?s,s?s}", "name", &name, "device",
		    &device, "listen", &listen, "allow", &allow, "tls", &tls, "read_only",
		    &read_only, "shared", &shared, "max_sessions", &sessions, "create", &create,
		    "nbd", &nbd);
	if (dsti_check_name(&library, "export", name, DST_EXPORT_NAME_MAX))
		return fail(error, "%s", library.error);
	if (sessions < 1 || sessions > MAX_SESSIONS)
		return fail(error, "--max-sessions must be a number from 1 to %d", MAX_SESSIONS);
	strscpy(config->name, name, sizeof(config->name));
	config->read_only = read_only;
	config->shared = shared;
	config->max_sessions = (u32)sessions;
	config->access.tls = tls;
	config->access.clear = json_is_true(json_object_get(json, "cleartext"));
	if (tls && config->access.clear)
		return fail(error, "TLS always encrypts. Do without it, or leave encryption on");
	spec->store.read_only = read_only;
	return parse_store(&spec->store, device, create, nbd, error) &&
	       add_all(spec, allow, add_rule, error) &&
	       check_access(&config->access, error) &&
	       add_all(spec, listen, add_address, error) &&
	       (config->nr_listen || fail(error, "missing option --listen ADDRESS"));
}

static bool add_export(struct config *config, json_t *json, char *error)
{
	const char *name = json_string_value(json_object_get(json, "name"));
	struct spec *spec = &config->specs[config->nr], *other;
	char why[ERROR_SIZE];

	if (!parse_export(spec, json, why))
		return fail(error, "export %s: %s", name ?: "without a name", why);
	for (other = config->specs; other < spec; other++) {
		if (!strcmp(other->config.name, name))
			return fail(error, "two exports have the name '%s'", name);
		if (!strcmp(other->store.path, spec->store.path) &&
		    !(other->store.read_only && spec->store.read_only))
			return fail(error, "the exports %s and %s have the same device, %s",
				    other->config.name, name, spec->store.path);
	}
	config->nr++;
	return true;
}

static bool uses_key(const struct tls_files *files, const char *key)
{
	const struct config *config = container_of(files, struct config, tls);
	const struct dstb_access *access;
	size_t i, k;

	for (i = 0; i < config->nr; i++) {
		access = &config->specs[i].config.access;
		for (k = 0; k < access->nr_rules; k++)
			if (!strncmp(access->rules[k].name, "key:", 4) &&
			    !strcmp(access->rules[k].name + 4, key))
				return true;
	}
	return false;
}

/* Takes @json. Call config_free() afterwards, also after an error. */
bool config_parse(struct config *config, json_t *json, char *error)
{
	static const struct key_type keys[] = {
		{ .name = "exports", .type = JSON_ARRAY, .member = JSON_OBJECT, .needed = true },
		TEXT_KEY("keys"), TEXT_KEY("ca"), TEXT_KEY("certificate"), TEXT_KEY("private_key"),
		NUMBER_KEY("version"), ARRAY_KEY("policies", JSON_OBJECT),
		ARRAY_KEY("volumes", JSON_OBJECT), { 0 },
	};
	json_t *list = json_object_get(json, "exports"), *export;
	const char *why = check_keys(json, keys);
	struct tls_files *files = &config->tls;
	bool has_keys = false;
	size_t i;

	*config = (struct config) { .json = json, .tls = { .keys = KEY_FOLDER, .uses = uses_key } };
	if (why)
		return fail(error, "%s. The file needs exports. It may have %s", why,
			    "keys, ca, certificate and private_key");
	json_unpack(json, "{s?s,s?s,s?s,s?s}", "keys", &files->keys, "ca", &files->ca,
		    "certificate", &files->certificate, "private_key", &files->private_key);
	config->specs = calloc(json_array_size(list) + 1, sizeof(*config->specs));
	if (!config->specs)
		return fail(error, "out of memory");
	for (i = 0; (export = json_array_get(list, i)); i++) {
		if (!add_export(config, export, error))
			return false;
		has_keys |= dstb_access_names(&config->specs[i].config.access, "key:");
	}
	/* Only root can read the default folder. So read no keys unless an export needs one. */
	if (!has_keys)
		files->keys = NULL;
	return true;
}

void config_free(struct config *config)
{
	json_decref(config->json);
	free(config->specs);
	*config = (struct config) { 0 };
}
