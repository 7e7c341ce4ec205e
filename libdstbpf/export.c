// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Exports and their sessions.
 */
#include <errno.h>
#include <linux/genetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "dst_disk.h"
#include "netlink_gen.h"

#define MAX_LISTEN	8
#define MAX_RULES	16
#define PATH_LEN	256

struct dst_export_spec {
	struct dst_handle *handle;
	char name[DST_EXPORT_NAME_MAX + 1];
	char device[PATH_LEN];
	bool read_only;
	bool shared;
	uint32_t max_sessions;
	uint32_t nr_listen;
	struct dst_addr *listen[MAX_LISTEN];
	bool tls;
	bool cleartext;
	uint32_t nr_rules;
	struct dsti_rule rules[MAX_RULES];
};

int dst_export_spec__new(struct dst_handle *handle, const char *name, const char *device,
			 const struct dst_export_opts *opts, struct dst_export_spec **specp)
{
	struct dst_export_opts known;
	struct dst_export_spec *spec;
	char *path;
	int err;

	err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_export_opts));
	if (!err)
		err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);
	if (err)
		return err;
	path = strcmp(device, "none") ? realpath(device, NULL) : strdup(device);
	if (!path)
		return dsti_error(handle, -errno, "device '%s': %m", device);
	spec = calloc(1, sizeof(*spec));
	if (!spec) {
		free(path);
		return dsti_error(handle, -ENOMEM, "out of memory");
	}
	if (snprintf(spec->device, PATH_LEN, "%s", *device == '/' ? device : path) >= PATH_LEN) {
		free(path);
		free(spec);
		return dsti_error(handle, -ENAMETOOLONG,
				  "device '%s': the path is longer than %u characters", device,
				  PATH_LEN - 1);
	}
	free(path);
	dsti_touch(spec->device);
	spec->handle = handle;
	strcpy(spec->name, name);
	spec->read_only = known.read_only;
	spec->shared = known.shared;
	spec->tls = known.tls;
	spec->cleartext = known.cleartext;
	spec->max_sessions = known.max_sessions;
	*specp = spec;
	return 0;
}

int dst_export_spec__add_listen(struct dst_export_spec *spec, const char *uri)
{
	int err;

	if (spec->nr_listen == MAX_LISTEN)
		return dsti_error(spec->handle, -E2BIG, "an export listens on at most %u addresses",
				  MAX_LISTEN);
	err = dsti_parse_listen(spec->handle, uri, &spec->listen[spec->nr_listen]);
	if (!err)
		spec->nr_listen++;
	return err;
}

int dst_export_spec__allow(struct dst_export_spec *spec, const char *rule)
{
	int err;

	if (spec->nr_rules == MAX_RULES)
		return dsti_error(spec->handle, -E2BIG, "an allow-list has at most %u entries",
				  MAX_RULES);
	err = dsti_parse_rule(spec->handle, rule, &spec->rules[spec->nr_rules]);
	if (!err)
		spec->nr_rules++;
	return err;
}

void dst_export_spec__free(struct dst_export_spec *spec)
{
	uint32_t i;

	if (!spec)
		return;
	for (i = 0; i < spec->nr_listen; i++)
		dst_addr__free(spec->listen[i]);
	free(spec);
}

/* Adds to the kernel's error who holds an address. */
static void name_owner(struct dst_handle *handle, const struct dst_export_spec *spec)
{
	size_t len = strlen(handle->error);
	char owner[DSTI_OWNER_TEXT];
	bool named = false;
	uint32_t i;

	for (i = 0; !named && i < spec->nr_listen; i++) {
		named = dsti_name_owner(&spec->listen[i]->ss, owner);
		if (*owner)
			snprintf(handle->error + len, sizeof(handle->error) - len, "%s", owner);
	}
}

int dst_export__add(struct dst_handle *handle, const struct dst_export_spec *spec)
{
	struct nlmsghdr *nlh;
	size_t size;
	uint32_t i;
	int err;

	if (!spec->nr_listen)
		return dsti_error(handle, -EINVAL,
				  "an export needs at least one address to listen on");
	err = dsti_connect(handle);
	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_EXPORT_ADD, 0, &size);
	if (!nlh)
		return -ENOMEM;
	mnl_attr_put_strz(nlh, DST_A_EXPORT_NAME, spec->name);
	mnl_attr_put_strz(nlh, DST_A_EXPORT_PATH, spec->device);
	mnl_attr_put_u32(nlh, DST_A_EXPORT_PROVISIONING, dsti_provisioning(spec->device));
	if (dsti_is_empty(spec->device))
		mnl_attr_put(nlh, DST_A_EXPORT_EMPTY, 0, NULL);
	if (spec->read_only)
		mnl_attr_put(nlh, DST_A_EXPORT_READ_ONLY, 0, NULL);
	if (spec->shared)
		mnl_attr_put(nlh, DST_A_EXPORT_SHARED, 0, NULL);
	if (spec->max_sessions)
		mnl_attr_put_u32(nlh, DST_A_EXPORT_MAX_SESSIONS, spec->max_sessions);
	for (i = 0; i < spec->nr_listen; i++)
		dsti_put_addr(nlh, size, DST_A_EXPORT_LISTEN, spec->listen[i]);
	if (spec->tls)
		mnl_attr_put(nlh, DST_A_EXPORT_TLS, 0, NULL);
	if (spec->cleartext)
		mnl_attr_put_u8(nlh, DST_A_EXPORT_CLEARTEXT, 1);
	for (i = 0; i < spec->nr_rules; i++)
		dsti_put_rule(nlh, &spec->rules[i]);
	err = dsti_call(handle, nlh, NULL);
	if (err == -EADDRINUSE)
		name_owner(handle, spec);
	return err;
}

int dst_export__set(struct dst_handle *handle, const char *name,
		    const struct dst_export_settings *settings)
{
	struct dst_export_spec spec = { .handle = handle };
	struct dst_export_settings known;
	int err = dsti_opts(handle, settings, &known, sizeof(known));
	struct nlmsghdr *nlh;
	uint32_t i;

	if (!err)
		err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);
	for (i = 0; !err && i < known.nr_allow; i++)
		err = dst_export_spec__allow(&spec, known.allow[i]);
	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_EXPORT_SET, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_EXPORT_NAME, name);
	for (i = 0; i < spec.nr_rules; i++)
		dsti_put_rule(nlh, &spec.rules[i]);
	if (known.tls || known.no_tls)
		mnl_attr_put(nlh, known.tls ? DST_A_EXPORT_TLS : DST_A_EXPORT_NO_TLS, 0, NULL);
	if (known.cleartext)
		mnl_attr_put_u8(nlh, DST_A_EXPORT_CLEARTEXT, (uint8_t)(known.cleartext - DST_OFF));
	if (known.force)
		mnl_attr_put(nlh, DST_A_EXPORT_FORCE, 0, NULL);
	return dsti_call(handle, nlh, NULL);
}

int dst_export__remove(struct dst_handle *handle, const char *name)
{
	int err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);

	if (err)
		return err;
	return dsti_simple(handle, DST_CMD_EXPORT_REMOVE, DST_A_EXPORT_NAME, name, 0);
}

int dst_export__suspend(struct dst_handle *handle, const char *name)
{
	int err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);

	if (err)
		return err;
	return dsti_simple(handle, DST_CMD_EXPORT_SUSPEND, DST_A_EXPORT_NAME, name, 0);
}

int dst_export__resume(struct dst_handle *handle, const char *name)
{
	int err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);

	if (err)
		return err;
	return dsti_simple(handle, DST_CMD_EXPORT_RESUME, DST_A_EXPORT_NAME, name, 0);
}

struct export_call {
	int (*fn)(const struct dst_export_info *info, void *arg);
	void *arg;
};

static int visit_export(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct export_call *call = arg;
	struct dst_export_info info;

	dsti_decode_export(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_export__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_export_info *info, void *arg), void *arg)
{
	int err = name ? dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX) : 0;
	struct export_call call = { fn, arg };

	if (err)
		return err;
	return dsti_get(handle, DST_CMD_EXPORT_GET, !name, DST_A_EXPORT_NAME, name, visit_export,
			&call);
}

struct session_call {
	int (*fn)(const struct dst_session_info *info, void *arg);
	void *arg;
};

static int visit_session(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct nlattr *tb[DST_A_EXPORT_MAX + 1];
	const struct session_call *call = arg;
	struct dst_session_info info;

	dsti_parse(tb, DST_A_EXPORT_MAX, nlh);
	if (!tb[DST_A_EXPORT_SESSION])
		return 0;
	dsti_decode_session(pool, dsti_nest_attrs(tb[DST_A_EXPORT_SESSION]), &info);
	info.export_name = dsti_str(tb[DST_A_EXPORT_NAME]);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_session__for_each(struct dst_handle *handle, const char *export_name,
			  int (*fn)(const struct dst_session_info *info, void *arg), void *arg)
{
	struct session_call call = { fn, arg };
	int err = 0;

	if (export_name)
		err = dsti_check_name(handle, "export", export_name, DST_EXPORT_NAME_MAX);
	if (err)
		return err;
	err = dsti_get(handle, DST_CMD_SESSION_GET, true, DST_A_EXPORT_NAME, export_name,
		       visit_session, &call);
	if (err == -ENOENT && export_name)
		dsti_error(handle, err, "there is no export %s", export_name);
	return err;
}
