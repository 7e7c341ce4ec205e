// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl key ...: pre-shared keys.
 */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "remote/remote.h"

static int report(const char *error)
{
	return error ? refuse("%s", error) : 0;
}

static int load_key(const struct context *ctx, const char *name, json_t *loaded)
{
	struct dstb_key key;

	if (report(key_activate(ctx, name, &key)))
		return EXIT_REFUSED;
	json_array_append_new(loaded, json_pack("{s:s, s:s, s:i}", "name", name, "checksum",
						secret_checksum(key.secrets), "secrets", key.nr));
	return 0;
}

/* Loads all key files, and appends each key to @loaded unless NULL. Returns an exit status. */
int load_keys(const struct context *ctx, json_t *loaded)
{
	struct dirent **entries = NULL;
	int nr = scan_keys(KEY_FOLDER, &entries), status = 0, i;

	if (nr < 0)
		return refuse("can't read %s: %s", KEY_FOLDER, strerror(errno));
	for (i = 0; i < nr; i++) {
		status |= load_key(ctx, entries[i]->d_name, loaded);
		free(entries[i]);
	}
	free(entries);
	return status;
}

/* Returns the name of the key in an entry of an allow-list, or NULL. */
static const char *key_of_rule(const char *rule)
{
	if (strncmp(rule, "key:", 4))
		return NULL;
	return textf("%.*s", (int)strcspn(rule + 4, "@=,"), rule + 4);
}

/* Loads the keys that the valid options --allow name, and warns of those that are missing. */
void load_allowed_keys(const struct context *ctx)
{
	const json_t *rules = option_words(ctx, "allow");
	const char *name, *error;
	struct dstb_key key;
	size_t i;

	for (i = 0; word_at(rules, i); i++) {
		name = key_of_rule(word_at(rules, i));
		error = name ? key_activate(ctx, name, &key) : NULL;
		if (error)
			warn("warning: %s. On a machine that has it, run '%s %s --to MACHINE'",
			     error, "dstctl key copy", name);
	}
}

static bool tlshd_runs(void)
{
	char name[32];
	bool found = false;
	glob_t all = { 0 };
	FILE *file;
	size_t i;

	glob("/proc/[0-9]*/comm", GLOB_NOSORT, NULL, &all);
	for (i = 0; i < all.gl_pathc && !found; i++) {
		file = fopen(all.gl_pathv[i], "re");
		found = file && fgets(name, sizeof(name), file) && !strcmp(name, "tlshd\n");
		if (file)
			fclose(file);
	}
	globfree(&all);
	return found;
}

/* Checks --tls and --no-tls, for exports that may be @in_use. Returns an exit status. */
int check_tls_options(const struct context *ctx, bool in_use)
{
	if (option(ctx, "tls") && !strcmp(option(ctx, "encryption") ?: "", "off"))
		return refuse("give either --tls or --encryption off");
	if (option(ctx, "tls") && option(ctx, "no-tls"))
		return refuse("give either --tls or --no-tls");
	if (option(ctx, "tls") && in_use && !tlshd_runs())
		return refuse("tlshd does not run, so TLS would cut all peers off. %s",
			      "On each machine, install ktls-utils, and run 'systemctl enable --now tlshd'");
	return 0;
}

static int find_key_of_copy(const struct dst_export_info *info, void *key)
{
	if (is_pool_device(info->device) && info->nr_allow)
		*(const char **)key = key_of_rule(info->allow[0]);
	return 0;
}

/* All copies of a volume have the same name and key. So their addresses can leave the key out. */
void add_keys_of_copies(struct context *ctx)
{
	const char *arg, *name, *end, *key;
	int i;

	for (i = 0; i < ctx->nargs; i++) {
		arg = ctx->args[i];
		if (!strstr(arg, "://") || strchr(arg, '?') || !path_exists(POOL_FILE))
			continue;
		name = strrchr(arg, '/') + 1;
		end = strchrnul(name, ',');
		key = NULL;
		dst_export__for_each(ctx->dst, textf("%.*s", (int)(end - name), name),
				     find_key_of_copy, &key);
		if (key)
			ctx->args[i] = (char *)textf("%.*s?key=%s%s", (int)(end - arg), arg, key,
						     end);
	}
}

static int print_loaded(const struct context *ctx, json_t *loaded)
{
	const json_t *key;
	size_t i;

	if (ctx->json)
		return print_json(json_incref(loaded));
	json_array_foreach(loaded, i, key)
		printf(KEY_FOLDER "/%s is loaded, checksum %s%s\n", json_text(key, "name"),
		       json_text(key, "checksum"),
		       json_number(key, "secrets") > 1 ? ". It still accepts other secrets" : "");
	return 0;
}

static int add_name(const char *name, void *names)
{
	return json_array_extend(names, WORDS(name));
}

static int check_name(const struct context *ctx)
{
	if (is_key_name(ctx->args[0]))
		return 0;
	return usage_error(ctx, "a key's name has up to 31 letters, digits and '_.-'");
}

int key_load(struct context *ctx)
{
	json_t *loaded = kept(json_array()), *names = kept(json_array());
	int status;
	size_t i;

	if (ctx->nargs)
		return check_name(ctx) ?:
		       load_key(ctx, ctx->args[0], loaded) ?: print_loaded(ctx, loaded);
	if (dst_key__for_each(ctx->dst, add_name, names))
		return refused(ctx);
	status = load_keys(ctx, loaded);
	for (i = 0; word_at(names, i); i++)
		status |= report(key_revoke_if_removed(ctx, word_at(names, i)));
	if (!json_array_size(loaded) && !status && !ctx->json)
		puts("there are no keys in " KEY_FOLDER);
	return print_loaded(ctx, loaded) | status;
}

int key_create(struct context *ctx)
{
	json_t *loaded = kept(json_array());
	const char *name = ctx->args[0];

	if (check_name(ctx))
		return EXIT_USAGE;
	if (!strncmp(name, POOL_KEY_PREFIX, strlen(POOL_KEY_PREFIX)))
		return usage_error(ctx, "names that begin with '%s' are for 'dstctl pool create'",
				   POOL_KEY_PREFIX);
	return report(key_generate(name, false)) || load_key(ctx, name, loaded) ||
	       print_loaded(ctx, loaded);
}

static int print_machines(const struct context *ctx, struct cluster *cluster, const char *what)
{
	json_t *names = kept(json_array());
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (m->away)
			warn("warning: %s is locked out until you repeat the command", m->name);
		else
			json_array_extend(names, WORDS(m->name));
	}
	if (ctx->json)
		return print_json(json_pack("{s:s, s:O}", "key", ctx->args[0], "machines", names));
	printf("the key %s %s on %s\n", ctx->args[0], what, join(names, ", "));
	return 0;
}

int key_copy(struct context *ctx)
{
	static struct cluster cluster = { .all_keys = true };
	struct machine *m;

	if (check_name(ctx))
		return EXIT_USAGE;
	if (load_key(ctx, ctx->args[0], NULL) ||
	    cluster_reach(&cluster, machines_in(ctx, "to")))
		return EXIT_REFUSED;
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (m->away)
			return refuse_with(EHOSTUNREACH, "can't reach %s: %s", m->name, m->away);
	for (m = cluster.all + 1; m < cluster_end(&cluster); m++)
		if (key_give(&cluster, ctx->args[0], cluster.all, m))
			return EXIT_REFUSED;
	return print_machines(ctx, &cluster, "is loaded");
}

int key_replace(struct context *ctx)
{
	static struct cluster cluster;

	if (check_name(ctx))
		return EXIT_USAGE;
	if (!strcmp(ctx->args[0], "kubernetes"))
		return refuse("the Kubernetes driver would undo that. Give its chart a new key");
	return key_rotate(&cluster, ctx->args[0], machines_in(ctx, "on"),
			  option(ctx, "force")) ||
	       print_machines(ctx, &cluster, "has a new secret");
}
