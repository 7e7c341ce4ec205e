// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl policy ...
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cmd/cmd.h"

static int is_unloaded(const struct dst_policy_info *info, void *arg)
{
	(void)arg;
	return !*info->pin && info->volumes;
}

int check_not_source(const char *what)
{
	const char *suffix = strrchr(what, '.');

	if (!suffix || strcmp(suffix, ".c"))
		return 0;
	return refuse("%s is source code. Compile it first: clang %s -c %s -o NAME.bpf.o", what,
		      "-g -O2 -target bpf -mcpu=v3 -I/usr/include/$(gcc -print-multiarch)", what);
}

int policy_load(struct context *ctx)
{
	DST_OPTS(dst_policy_load_opts, opts, .replace = option(ctx, "replace"));
	int err = check_not_source(ctx->args[0]);

	if (err)
		return err;
	if (opts.replace && option(ctx, "if-needed"))
		return usage_error(ctx, "--replace and --if-needed can't be combined");
	err = dst_policy__load(ctx->dst, ctx->args[0], &opts);
	if (err == -EEXIST && !option(ctx, "if-needed"))
		return refuse_with(EEXIST, "%s. --replace gives it the new program",
				   error_text(ctx));
	if (err == -EEXIST && option(ctx, "if-needed") &&
	    dst_policy__for_each(ctx->dst, ctx->args[0], is_unloaded, NULL) > 0) {
		warn("warning: policy %s was unloaded, and stays only while volumes use it",
		     ctx->args[0]);
		err = 0;
	}
	if (err && err != -EEXIST) {
		if (option(ctx, "verbose"))
			fputs(dst_handle__log(ctx->dst), stderr);
		return refused(ctx);
	}
	return ctx->json ? print_json(json_pack("{s:s}", "loaded", ctx->args[0])) : 0;
}

static const char *callback_names(uint32_t callbacks, char *buf, size_t size)
{
	size_t len = 0;
	unsigned int i;

	snprintf(buf, size, "-");
	for (i = 0; dst_policy__callback_name(i); i++)
		if (callbacks & 1U << i && len < size)
			len += (size_t)snprintf(buf + len, size - len, "%s%s", len ? "," : "",
						dst_policy__callback_name(i));
	return buf;
}

/* Adds a policy to the array, unless it has one with this name. */
static int add_policy(const struct dst_policy_info *info, void *policies)
{
	if (json_find(policies, "name", info->name))
		return 0;
	return json_array_append_new(policies, policy_json(info)) ? -ENOMEM : 0;
}

/* Returns the loaded policies, then the shipped ones that are not loaded; NULL after an error. */
static json_t *all_policies(const struct context *ctx)
{
	json_t *policies = json_array();

	if (!dst_policy__for_each(ctx->dst, NULL, add_policy, policies) &&
	    !dst_shipped_policy__for_each(ctx->dst, add_policy, policies))
		return policies;
	json_decref(policies);
	return NULL;
}

/* Returns the names of the policies that a new volume can have, for an error message. */
const char *policy_choices(const struct context *ctx, char buf[static MESSAGE_SIZE])
{
	json_t *policies = all_policies(ctx), *policy;
	size_t i, len = 0;

	if (!policies) {
		policies = json_array();
		dst_shipped_policy__for_each(ctx->dst, add_policy, policies);
	}
	snprintf(buf, MESSAGE_SIZE, "none");
	for (i = 0; (policy = json_array_get(policies, i)) && len < MESSAGE_SIZE; i++)
		len += (size_t)snprintf(buf + len, MESSAGE_SIZE - len, "%s%s", i ? ", " : "",
					json_text(policy, "name"));
	json_decref(policies);
	return buf;
}

/* Sets *@len to the length of the first line of *@text, and moves *@text to the next line. */
static const char *next_line(const char **text, int *len)
{
	const char *first = *text;

	*len = (int)strcspn(first, "\n");
	*text += *len + !!first[*len];
	return *first ? first : NULL;
}

static void add_rows(struct table *table, const json_t *policy)
{
	const char *rest = json_text(policy, "parameters"), *parameter;
	bool loaded = json_flag(policy, "loaded");
	int len;

	table_cell(table, "%s", json_text(policy, "name"));
	table_cell(table, "%s", loaded ? "loaded" : "available");
	table_cell(table, loaded ? "%ju" : "-", (uintmax_t)json_number(policy, "volumes"));
	table_cell(table, "%s", json_text(policy, "description"));
	while ((parameter = next_line(&rest, &len))) {
		table_cell(table, "%s", "");
		table_cell(table, "%s", "");
		table_cell(table, "%s", "");
		table_cell(table, "  --param %.*s", len, parameter);
	}
}

int policy_list(struct context *ctx)
{
	json_t *policies = all_policies(ctx);
	struct table *table;
	size_t i;

	if (!policies)
		return refused(ctx);
	if (ctx->json)
		return print_json(policies);
	table = table_new("NAME", "STATE", "VOLUMES", "DESCRIPTION", NULL);
	for (i = 0; i < json_array_size(policies); i++)
		add_rows(table, json_array_get(policies, i));
	table_print(table);
	json_decref(policies);
	return 0;
}

static int show(const struct dst_policy_info *info, void *arg)
{
	const char *rest = info->parameters, *parameter;
	const struct context *ctx = arg;
	char names[128];
	int len;

	if (ctx->json)
		return print_json(policy_json(info));
	print_field("policy", "%s", info->name);
	if (*info->description)
		print_field("description", "%s", info->description);
	while ((parameter = next_line(&rest, &len)))
		print_field("parameter", "%.*s", len, parameter);
	print_field("callbacks", "%s", callback_names(info->callbacks, names, sizeof(names)));
	print_field("volumes", "%u", info->volumes);
	if (info->link_id)
		print_field("BPF link", "%u", info->link_id);
	print_field("pin", "%s", *info->pin ? info->pin : "none");
	return 0;
}

int policy_show(struct context *ctx)
{
	return dst_policy__for_each(ctx->dst, ctx->args[0], show, ctx) ? refused(ctx) : 0;
}

int policy_unload(struct context *ctx)
{
	if (dst_policy__unload(ctx->dst, ctx->args[0], NULL))
		return refused(ctx);
	return ctx->json ? print_json(json_pack("{s:s}", "unloaded", ctx->args[0])) : 0;
}
