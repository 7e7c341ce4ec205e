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

static bool add_all(struct spec *spec, const json_t *list, const char *key,
		    bool (*add)(struct spec *, const char *, char *), char *error)
{
	const json_t *item;
	size_t i;

	for (i = 0; (item = json_array_get(list, i)) && json_is_string(item); i++)
		if (!add(spec, json_string_value(item), error))
			return false;
	if (item || (list && !json_is_array(list)))
		return fail(error, "\"%s\" must be an array of strings", key);
	return true;
}

static bool parse_store(struct store_config *store, const char *device, const char *create,
			const char *nbd, char *error)
{
	char *folder = *device == '/' ? NULL : getcwd(NULL, 0);
	int len = snprintf(store->path, sizeof(store->path), "%s%s%s", folder ?: "",
			   folder ? "/" : "", device);

	free(folder);
	if (!*device || len >= (int)sizeof(store->path))
		return fail(error, "the path '%s' is empty, or longer than %zu characters", device,
			    sizeof(store->path) - 1);
	if (snprintf(store->nbd, sizeof(store->nbd), "%s", nbd) >= (int)sizeof(store->nbd))
		return fail(error, "--nbd: the command is longer than %d characters",
			    COMMAND_SIZE - 1);
	if (!create)
		return true;
	if (dst_size__parse(create, &store->create) || store->create >> 62)
		return fail(error, "--create: '%s' is not a number with a suffix k, M, G or T",
			    create);
	if (!store->create || store->create % DST_WIRE_UNIT)
		return fail(error, "--create: '%s' is not a multiple of 4k", create);
	return !(store->read_only || *nbd) ||
	       fail(error, "--create can't be combined with --read-only or --nbd");
}

/* An unknown key is an error, because a misspelled "allow" would let everybody in. */
static bool parse_export(struct spec *spec, json_t *json, char *error)
{
	const char *name, *device, *create = NULL, *nbd = "";
	int tls = 0, read_only = 0, shared = 0, sessions = DSTB_DEFAULT_SESSIONS;
	struct dstb_export_config *config = &spec->config;
	json_t *listen = NULL, *allow = NULL;
	json_error_t why;

	if (json_unpack_ex(json, &why, JSON_STRICT, "{s:s,s:s,s?o,s?o,s?b,s?b,s?b,s?i,s?s,s?s}",
			   "name", &name, "device", &device, "listen", &listen, "allow", &allow,
			   "tls", &tls, "read_only", &read_only, "shared", &shared,
			   "max_sessions", &sessions, "create", &create, "nbd", &nbd))
		return fail(error, "%s. An export needs name, device and listen. It may have %s",
			    why.text,
			    "allow, tls, read_only, shared, max_sessions, create and nbd");
	if (dsti_check_name(&library, "export", name, DST_EXPORT_NAME_MAX))
		return fail(error, "%s", library.error);
	if (sessions < 1 || sessions > MAX_SESSIONS)
		return fail(error, "--max-sessions must be a number from 1 to %d", MAX_SESSIONS);
	strscpy(config->name, name, sizeof(config->name));
	config->read_only = read_only;
	config->shared = shared;
	config->max_sessions = (u32)sessions;
	config->access.tls = tls;
	spec->store.read_only = read_only;
	return parse_store(&spec->store, device, create, nbd, error) &&
	       add_all(spec, allow, "allow", add_rule, error) &&
	       check_access(&config->access, error) &&
	       add_all(spec, listen, "listen", add_address, error) &&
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

/* Takes @json. Call config_free() afterwards, also after an error. */
bool config_parse(struct config *config, json_t *json, char *error)
{
	struct tls_files *files = &config->tls;
	json_t *list, *ignored, *export;
	bool has_keys = false;
	json_error_t why;
	size_t i;

	*config = (struct config) { .json = json, .tls.keys = KEY_FOLDER };
	if (json_unpack_ex(json, &why, JSON_STRICT, "{s:o,s?s,s?s,s?s,s?s,s?o,s?o,s?o}",
			   "exports", &list, "keys", &files->keys, "ca", &files->ca,
			   "certificate", &files->certificate, "private_key", &files->private_key,
			   "version", &ignored, "policies", &ignored, "volumes", &ignored))
		return fail(error, "%s. The file needs exports. It may have %s", why.text,
			    "keys, ca, certificate and private_key");
	if (!json_is_array(list))
		return fail(error, "\"exports\" must be an array");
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
