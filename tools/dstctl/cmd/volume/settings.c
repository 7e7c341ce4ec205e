// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume set, volume policy, export set. If the object is in the saved configuration, that
 * is changed too: after a reboot, a volume would not start under its old name, and a removed peer
 * would be back.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/volume/guest.h"

#define MIN_RESYNC_LIMIT	(64 << 10)	/* a smaller one probably lacks its suffix */
#define MIN_DIRTY_LIMIT		(1024 << 20)	/* less probably lacks its suffix */

/* Returns false if CONFIG_FILE can't have an entry with this @word, although it can't be parsed. */
bool config_mentions(const char *word)
{
	struct file_error error;
	char *text = read_text(CONFIG_FILE, &error);
	bool found = text ? !!strstr(text, word) : must_keep(&error);

	free(text);
	return found;
}

/*
 * Finds the entry of the saved configuration in the array @kind that has the same @id as @now, and
 * gives it the @keys of @now. Without @keys, it removes that entry. Returns an exit status.
 */
int update_saved(const char *kind, const char *id, const json_t *now, const char *const *keys)
{
	int status = 0, lock = lock_file("config", true);
	json_t *config, *saved, *entry;
	struct file_error error;
	size_t i;

	config = read_json(CONFIG_FILE, &error);
	saved = json_find(json_object_get(config, kind), id, json_text(now, id));
	json_array_foreach(json_object_get(config, kind), i, entry)
		if (entry == saved && !keys)
			json_array_remove(json_object_get(config, kind), i);
	for (; saved && keys && *keys; keys++)
		if (json_object_get(now, *keys))
			json_object_set(saved, *keys, json_object_get(now, *keys));
		else
			json_object_del(saved, *keys);
	if (must_keep(&error) && config_mentions(json_text(now, id)))
		status = refuse("the change is made, but not saved: %s. %s", error.text,
				"Correct the file, and repeat the command");
	else if (saved && write_config(config, CONFIG_FILE))
		status = refuse("the change is made, but not saved. Run 'dstctl config save'");
	json_decref(config);
	if (lock >= 0)
		close(lock);
	return status;
}

/* A signal must not end dstctl between a change and its saving. Both have time limits. */
static void hold_signals(bool hold)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGHUP);
	sigprocmask(hold ? SIG_BLOCK : SIG_UNBLOCK, &signals, NULL);
}

/* ---- volumes ---- */

/* Returns true if @path is the link of the volume, or of one of its partitions. */
static bool is_link_of(const char *path, const char *volume)
{
	char link[64];
	size_t len = (size_t)snprintf(link, sizeof(link), LINK_FOLDER "%s", volume);
	const char *rest = path + len;

	if (strncmp(path, link, len))
		return false;
	return !*rest || (!strncmp(rest, "-part", 5) && !rest[5 + strspn(rest + 5, "0123456789")]);
}

static int check_export(const struct dst_export_info *info, void *name)
{
	if (!is_link_of(info->device, name))
		return 0;
	return refuse("export %s uses the path %s, which a new name would break. Remove it first",
		      info->name, info->device);
}

static int check_node(const struct dst_node_info *info, void *name)
{
	if (!is_link_of(info->where, name))
		return 0;
	return refuse("volume %s uses the path %s, which a new name would break. Stop it first",
		      info->volume, info->where);
}

/* An object that was started with another path, such as /dev/dst0, is saved with the link. */
static int check_saved(const json_t *config, const char *old, const char *new)
{
	const json_t *volumes = json_object_get(config, "volumes"), *object, *node;
	const char *user = NULL;
	size_t i, k;

	if (json_find(volumes, "name", new))
		return refuse("volume name '%s' is taken in " CONFIG_FILE, new);
	for (i = 0; (object = json_array_get(json_object_get(config, "exports"), i)); i++)
		if (is_link_of(json_text(object, "device"), old))
			user = json_text(object, "name");
	for (i = 0; (object = json_array_get(volumes, i)); i++)
		for (k = 0; (node = json_array_get(json_object_get(object, "nodes"), k)); k++)
			if (is_link_of(json_text(node, "where"), old))
				user = json_text(object, "name");
	if (!user)
		return 0;
	return refuse("in %s, %s uses the path %s%s, which a new name would break. %s", CONFIG_FILE,
		      user, LINK_FOLDER, old, "Remove it, and run 'dstctl config save' first");
}

/* Refuses if something on this machine depends on the @old name. Returns an exit status. */
int check_rename(const struct context *ctx, const char *old, const char *name)
{
	struct file_error error;
	json_t *config = read_json(CONFIG_FILE, &error);
	int err = check_saved(config, old, name);

	json_decref(config);
	if (!err)
		err = dst_export__for_each(ctx->dst, NULL, check_export, (void *)old);
	if (!err)
		err = dst_node__for_each(ctx->dst, NULL, check_node, (void *)old);
	if (!err && must_keep(&error) &&
	    (config_mentions(textf(LINK_FOLDER "%s", old)) ||
	     config_mentions(textf("\"%s\"", old)) || config_mentions(textf("\"%s\"", name))))
		err = refuse("%s. Correct the file first: it has one of the names", error.text);
	return err < 0 ? refused(ctx) : err;
}

static int save_volume(const struct dst_volume_info *info, void *arg)
{
	static const char *const keys[] = { "name", "policy", "params", "attached", NULL };
	json_t *now = volume_json(info);
	int status;

	(void)arg;
	json_object_set_new(now, "attached", json_boolean(info->failover_ms));
	status = update_saved("volumes", "uuid", now, keys);
	json_decref(now);
	return status;
}

static bool take_timeouts(const struct context *ctx, struct dst_volume_settings *settings)
{
	bool default_grace = option(ctx, "grace") && !strcmp(option(ctx, "grace"), "default");
	const char *timeout = option(ctx, "io-timeout");
	uint64_t seconds = 0, grace = 0, failover = 0;

	if ((!default_grace && !option_number(ctx, "grace", 0, 3600, &grace)) ||
	    !option_number(ctx, "failover", 0, 3600, &failover) ||
	    (timeout && strcmp(timeout, "default") &&
	     !option_number(ctx, "io-timeout", 1, 3600, &seconds)))
		return false;
	settings->has_grace = option(ctx, "grace");
	settings->grace_ms = default_grace ? UINT32_MAX : (uint32_t)grace * 1000;
	settings->has_failover = option(ctx, "failover");
	settings->failover_ms = (uint32_t)failover * 1000;
	settings->has_io_timeout = timeout;
	settings->io_timeout_ms = (uint32_t)seconds * 1000;
	return true;
}

/* Who types a word or 0 needs to hear of 'none' or 'default', and not of the form of a size. */
static bool is_number(const char *limit)
{
	return strpbrk(limit, "123456789");
}

static bool take_limit(const struct context *ctx, struct dst_volume_settings *settings)
{
	const char *limit = option(ctx, "resync-limit");

	settings->has_resync_limit = limit;
	if (!limit || !strcmp(limit, "none"))
		return true;
	if (is_number(limit) && !option_bytes(ctx, "resync-limit", true, &settings->resync_limit))
		return false;
	if (settings->resync_limit >= MIN_RESYNC_LIMIT)
		return true;
	usage_error(ctx, "--resync-limit: '%s' is not 'none', or a size of at least 64k", limit);
	return false;
}

static bool take_dirty_limit(const struct context *ctx, struct dst_volume_settings *settings)
{
	const char *limit = option(ctx, "dirty-limit");

	settings->has_dirty_limit = limit;
	if (!limit || !strcmp(limit, "default"))
		return true;
	if (is_number(limit) && !option_size(ctx, "dirty-limit", &settings->dirty_limit))
		return false;
	if (settings->dirty_limit >= MIN_DIRTY_LIMIT)
		return true;
	usage_error(ctx, "--dirty-limit: '%s' is not 'default', or a size such as 32G, from 1G on",
		    limit);
	return false;
}

static int warn_of_dirty_limit(const struct dst_volume_info *info, void *arg)
{
	const struct dst_volume_settings *settings = arg;
	char size[32];

	if (info->dirty_limit > settings->dirty_limit)
		warn("warning: the dirty limit is %s, because writes may need that much",
		     size_text(info->dirty_limit, size));
	return 0;
}

static bool has_param(const struct dst_volume_settings *settings, const char *name)
{
	size_t len = strlen(name), i;

	for (i = 0; i < settings->nr_params; i++)
		if (!strncmp(settings->params[i], name, len) && settings->params[i][len] == '=')
			return true;
	return false;
}

/* A new policy gets only the parameters that are given with it. */
static int announce_dropped_params(const struct dst_volume_info *info, void *settings)
{
	uint32_t i;

	for (i = 0; i < info->nr_params; i++)
		if (!has_param(settings, info->params[i]->name))
			warn("warning: this drops --param %s=%ju", info->params[i]->name,
			     (uintmax_t)info->params[i]->value);
	return 0;
}

/* Tries a change of the layout first, to say what it costs. Returns 0 or a negative errno. */
static int try_and_set(const struct context *ctx, const struct dst_volume_settings *settings)
{
	struct dst_volume_settings trial = *settings;
	int err;

	if (!settings->policy && !settings->nr_params)
		return dst_volume__set(ctx->dst, ctx->args[0], settings);
	trial.dry_run = true;
	err = dst_volume__set(ctx->dst, ctx->args[0], &trial);
	if (err)
		return err;
	announce_fewer_copies(ctx, trial.plan);
	if (settings->policy)
		dst_volume__for_each(ctx->dst, ctx->args[0], announce_dropped_params, &trial);
	return settings->dry_run ? 0 : dst_volume__set(ctx->dst, ctx->args[0], settings);
}

/* Sets the parameters: --param as "NAME=VALUE", then --unset-param as "NAME". */
static int set_with_params(const struct context *ctx, struct dst_volume_settings *settings)
{
	const char **params = option_values(ctx, "param", &settings->nr_params);
	const struct given *opt;
	int status = 0;

	if (!params)
		return refuse("out of memory");
	for (opt = ctx->opts; !status && opt < ctx->opts + ctx->nopts; opt++) {
		if (!strcmp(opt->def->name, "param") && !strchr(opt->value, '='))
			status = usage_error(ctx, "--param: '%s' is not KEY=VALUE", opt->value);
		if (strcmp(opt->def->name, "unset-param"))
			continue;
		if (strchr(opt->value, '='))
			status = usage_error(ctx, "--unset-param: '%s' has a value", opt->value);
		params[settings->nr_params++] = opt->value;
	}
	settings->params = params;
	if (!status && try_and_set(ctx, settings))
		status = settings->policy && dst_handle__errno(ctx->dst) == ENOPKG ?
				 no_such_policy(ctx, settings->policy) : refused(ctx);
	free(params);
	return status;
}

static int change_volume(const struct context *ctx, struct dst_volume_settings *settings)
{
	const char *name = settings->name && !settings->dry_run ? settings->name : ctx->args[0];
	int status, err;

	settings->accept_data_loss = option(ctx, "accept-data-loss");
	hold_signals(true);
	status = set_with_params(ctx, settings);
	if (!status && *dst_handle__warning(ctx->dst))
		warn("warning: %s", dst_handle__warning(ctx->dst));
	/* After EINPROGRESS the volume has changed, although too few nodes have stored that. */
	if (status && dst_handle__errno(ctx->dst) != EINPROGRESS)
		return status;
	err = settings->dry_run ? 0 : dst_volume__for_each(ctx->dst, name, save_volume, NULL);
	status |= err < 0 ? refused(ctx) : err;
	if (settings->name || settings->scan_contents)
		status |= wait_for_link(name);
	hold_signals(false);
	if (!status && settings->failover_ms && !settings->dry_run && !settings->name &&
	    goes_to_pools(ctx))
		status = pooled_failover(ctx);
	if (status)
		return status;
	if (settings->dirty_limit && !settings->dry_run)
		dst_volume__for_each(ctx->dst, name, warn_of_dirty_limit, settings);
	if (settings->policy || settings->nr_params)
		print_layout(ctx, name, settings->plan);
	return report_plan(ctx, name, settings->plan, NO_NODE, json_pack("{s:s}", "changed", name));
}

int volume_set(struct context *ctx)
{
	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_volume_settings, settings, .name = option(ctx, "name"), .plan = &plan,
		 .dry_run = option(ctx, "dry-run"));
	int status = 0;

	if (ctx->nopts == ctx->json + settings.dry_run + !!option(ctx, "wait") +
			  !!option(ctx, "accept-data-loss") + !!option(ctx, "local"))
		return usage_error(ctx, "give at least one setting");
	if (option(ctx, "heal"))
		return volume_set_healing(ctx);
	if (option(ctx, "class"))
		return volume_set_class(ctx);
	if (option(ctx, "guest"))
		return volume_set_guest(ctx);
	if (!check_plan_options(ctx) || !take_timeouts(ctx, &settings) ||
	    !take_limit(ctx, &settings) || !take_dirty_limit(ctx, &settings) ||
	    !take_switch(ctx, "resync", "pause", "resume", &settings.paused) ||
	    !take_switch(ctx, "no-wait", "on", "off", &settings.no_wait) ||
	    !take_switch(ctx, "scan-contents", "on", "off", &settings.scan_contents) ||
	    !take_switch(ctx, "checksums", "on", "off", &settings.checksums) ||
	    !take_switch(ctx, "data-digest", "on", "off", &settings.data_digest))
		return EXIT_USAGE;
	if (settings.name && strcmp(settings.name, ctx->args[0])) {
		if (goes_to_pools(ctx) || is_pooled(ctx, ctx->args[0]))
			return pooled_rename(ctx);
		status = check_rename(ctx, ctx->args[0], settings.name);
	}
	return status ? status : change_volume(ctx, &settings);
}

int volume_policy(struct context *ctx)
{
	DST_OPTS(dst_plan, plan);
	DST_OPTS(dst_volume_settings, settings, .policy = ctx->args[1], .plan = &plan,
		 .dry_run = option(ctx, "dry-run"));

	return check_plan_options(ctx) ? change_volume(ctx, &settings) : EXIT_USAGE;
}

/* ---- exports ---- */

static int save_export(const struct dst_export_info *info, void *arg)
{
	static const char *const keys[] = { "allow", "tls", "cleartext", NULL };
	json_t *now = export_fields(info);
	int status;

	if (!info->cleartext)
		json_object_del(now, "cleartext");
	status = update_saved("exports", "name", now, keys);
	if (is_pool_device(info->device))
		warn("warning: at the next boot, the export gets the settings of its pool again");
	(void)arg;
	json_decref(now);
	return status;
}

/* Gives the export the settings of the command line. Returns 0 or an exit status. */
static int change_export(const struct dst_export_info *info, void *arg)
{
	struct context *ctx = arg;
	const char **allow;
	int err;

	DST_OPTS(dst_export_settings, settings, .force = option(ctx, "force"),
		 .tls = option(ctx, "tls"), .no_tls = option(ctx, "no-tls"));
	if (!take_switch(ctx, "encryption", "off", "on", &settings.cleartext))
		return EXIT_USAGE;
	if (settings.cleartext == DST_ON && info->tls && !settings.no_tls)
		return refuse("the export requires TLS, which always encrypts. Add --no-tls");
	allow = option_values(ctx, "allow", &settings.nr_allow);
	if (!allow)
		return refuse("out of memory");
	settings.allow = settings.nr_allow ? allow : info->allow;
	settings.nr_allow = settings.nr_allow ?: info->nr_allow;
	err = dst_export__set(ctx->dst, info->name, &settings);
	free(allow);
	return err ? refused(ctx) : 0;
}

int export_set(struct context *ctx)
{
	const char *name = ctx->args[0];
	json_t *served;
	int err;

	if (!option(ctx, "allow") && !option(ctx, "encryption") && !option(ctx, "tls") &&
	    !option(ctx, "no-tls"))
		return usage_error(ctx, "give --allow, --encryption, --tls or --no-tls");
	err = find_served(ctx, name, &served);
	if (served)
		err = refuse("export %s belongs to dst-serve. %s", name,
			     "Change its --config file and reload it, or restart it with other options");
	json_decref(served);
	err = err ?: check_tls_options(ctx, true);
	if (err)
		return err;
	hold_signals(true);
	err = dst_export__for_each(ctx->dst, name, change_export, ctx);
	if (!err) {
		load_allowed_keys(ctx);
		err = dst_export__for_each(ctx->dst, name, save_export, NULL);
	}
	if (err)
		return err < 0 ? refused(ctx) : err;
	return ctx->json ? print_json(json_pack("{s:s}", "changed", name)) : 0;
}
