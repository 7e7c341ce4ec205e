// SPDX-License-Identifier: GPL-2.0
/*
 * Access control of a pool. Each copy is exported only with the key that its tag names: the key of
 * the first pool of its volume. The pool adds its list of addresses, and sets the encryption.
 */
#include <errno.h>
#include <string.h>

#include "cmd/pooled.h"
#include "cmd/volume/forward_export.h"

#define MAX_RULES	16

static int take_key(const struct context *ctx, struct pool *pool)
{
	struct dstb_secret random = random_secret();
	const char *name = option(ctx, "key");
	char why[MESSAGE_SIZE] = "that is not the name of a key";
	struct dstb_key key;

	if (name && (!is_key_name(name) || !read_key(KEY_FOLDER, name, &key, why, sizeof(why))))
		return refuse_with(ENOKEY, "--key %s: %s. Without --key, DST provides all keys",
				   name, why);
	if (name || !*json_text(pool->config, "key"))
		json_object_set_new(pool->config, "key",
				    json_string(name ?: textf(POOL_KEY_PREFIX "%08x", random.id)));
	return 0;
}

/* Lets the module check the address and the allow-list, with an export that has no disk. */
static int take_addresses(const struct context *ctx, struct pool *pool)
{
	const char *listen, *rule, *before = json_text(pool->config, "listen");
	json_t *allow = option(ctx, "allow") ? option_words(ctx, "allow") :
					       json_object_get(pool->config, "allow");
	struct saved trial = { .name = "dst-pool-trial" };
	const json_t *export, *copy;
	size_t i;

	for (i = 0; (rule = word_at(allow, i)); i++)
		if (!strncmp(rule, "key:", 4) || !strncmp(rule, "cert:", 5))
			return refuse("--allow: '%s' is no address. Each copy has its key anyway",
				      rule);
	trial.json = kept(json_pack("{s:s, s:[s], s:O}", "device", "none", "listen",
				    option(ctx, "listen") ?: before, "allow",
				    i ? allow : WORDS("any")));
	dst_export__remove(ctx->dst, trial.name);
	if (start_export(ctx, &trial))
		return refused(ctx);
	export = json_array_get(kept(all_exports(ctx, trial.name, false)), 0);
	listen = word_at(json_object_get(export, "listen"), 0);
	if (!listen || dst_export__remove(ctx->dst, trial.name))
		return refused(ctx);
	if (strstr(listen, "//0.0.0.0:") || strstr(listen, "//[::]") || strchr(listen, '?'))
		return refuse("--listen needs the address at which other machines reach this one");
	json_array_foreach(pool->copies, i, copy)
		if (strcmp(before, listen) && !json_is(copy, "owner", HOST_OWNER))
			return refuse("the volumes of %s expect the pool at %s. Move them first",
				      json_text(copy, "owner"), before);
	if (json_flag(pool->config, "tls") && strncmp(listen, "dst:", 4))
		return refuse("a pool with TLS needs a plain TCP address to listen on");
	json_object_set_new(pool->config, "listen", json_string(listen));
	json_object_set(pool->config, "allow", json_object_get(export, "allow"));
	return 0;
}

/* Puts the options of "pool create" into the configuration. What is not given stays. */
int take_pool_access(const struct context *ctx, struct pool *pool, uint8_t cleartext)
{
	if (check_tls_options(ctx, json_array_size(pool->copies)))
		return EXIT_REFUSED;
	if (cleartext == DST_ON && json_flag(pool->config, "tls") && !option(ctx, "no-tls"))
		return refuse("the pool requires TLS, which always encrypts. Add --no-tls");
	if (cleartext == DST_ON)
		json_object_set_new(pool->config, "cleartext", json_true());
	else if (cleartext)
		json_object_del(pool->config, "cleartext");
	if (option(ctx, "tls"))
		json_object_del(pool->config, "cleartext");
	if (option(ctx, "tls") || option(ctx, "no-tls"))
		json_object_set_new(pool->config, "tls", json_boolean(option(ctx, "tls")));
	return take_key(ctx, pool) || take_addresses(ctx, pool);
}

static int is_clear(const struct dst_export_info *info, void *arg)
{
	(void)arg;
	return info->cleartext;
}

/* The module refuses a list that would cut off a machine which uses the export. */
static int update_export(const struct context *ctx, const struct pool *pool, const char *name,
			 const char *key)
{
	const json_t *allow = json_object_get(export_of_copy(pool, name, key), "allow");
	bool tls = json_flag(pool->config, "tls");
	const char *rules[MAX_RULES];
	size_t k;
	int err;

	DST_OPTS(dst_export_settings, settings, .allow = rules, .tls = tls, .no_tls = !tls,
		 .nr_allow = (uint32_t)json_array_size(allow));
	for (k = 0; k < MAX_RULES; k++)
		rules[k] = word_at(allow, k);
	/* A module of 1.0 may still be loaded, and refuses this setting. */
	settings.cleartext = json_flag(pool->config, "cleartext") ? DST_ON :
			     dst_export__for_each(ctx->dst, name, is_clear, NULL) > 0 ?
			     DST_OFF : DST_KEEP;
	err = dst_export__set(ctx->dst, name, &settings);
	return err && err != -ENOENT ? refused(ctx) : 0;
}

int update_pool_exports(const struct context *ctx, const struct pool *pool)
{
	json_t *forward_keys = forward_export_keys(ctx);
	const json_t *copy, *key;
	const char *name;
	size_t i;

	json_array_foreach(pool->copies, i, copy)
		if (update_export(ctx, pool, json_text(copy, "name"), json_text(copy, "key")))
			return EXIT_REFUSED;
	json_object_foreach(forward_keys, name, key)
		if (update_export(ctx, pool, name, json_string_value(key)))
			return EXIT_REFUSED;
	return 0;
}

/* Makes the key of a new pool. After a new installation, also gets the keys of its copies back. */
int provide_pool_keys(const struct context *ctx, const struct pool *pool)
{
	const json_t *missing = pool_missing_keys(pool);
	const char *name, *error;
	int status = 0;
	size_t i;

	for (i = 0; (name = word_at(missing, i)); i++) {
		if (json_find(pool->copies, "key", name)) {
			status |= key_restore(name);
			continue;
		}
		error = key_generate(name, true);
		status |= error ? refuse("%s", error) : 0;
	}
	return load_keys(ctx, NULL) || status;
}
