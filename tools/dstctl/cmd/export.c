// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl export ...
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cmd/cmd.h"

/* Adds an address to listen on: a URI, or only an IP address. */
static int add_listen(struct dst_export_spec *spec, const char *address)
{
	struct in6_addr unused;
	char uri[128];

	if (strstr(address, "://"))
		return dst_export_spec__add_listen(spec, address);
	snprintf(uri, sizeof(uri),
		 inet_pton(AF_INET6, address, &unused) == 1 ? "dst://[%s]" : "dst://%s", address);
	return dst_export_spec__add_listen(spec, uri);
}

static int add_lists(const struct context *ctx, struct dst_export_spec *spec)
{
	int i;

	for (i = 0; i < ctx->nopts; i++) {
		const struct given *opt = &ctx->opts[i];

		if (!strcmp(opt->def->name, "listen") && add_listen(spec, opt->value))
			return refused(ctx);
		if (!strcmp(opt->def->name, "allow") && dst_export_spec__allow(spec, opt->value))
			return refused(ctx);
	}
	return 0;
}

int export_add(struct context *ctx)
{
	struct dst_export_spec *spec;
	uint64_t max_sessions = 0;
	int status;

	if (!option_number(ctx, "max-sessions", 1, 1024, &max_sessions))
		return EXIT_USAGE;
	DST_OPTS(dst_export_opts, opts, .read_only = option(ctx, "read-only"),
		 .tls = option(ctx, "tls"),
		 .shared = option(ctx, "shared"), .max_sessions = (uint32_t)max_sessions);
	if (dst_export_spec__new(ctx->dst, ctx->args[0], ctx->args[1], &opts, &spec))
		return refused(ctx);
	status = add_lists(ctx, spec);
	if (!status && dst_export__add(ctx->dst, spec))
		status = refused(ctx);
	dst_export_spec__free(spec);
	if (!status && ctx->json)
		return print_json(json_pack("{s:s}", "added", ctx->args[0]));
	return status;
}

static void list_row(struct table *table, const json_t *export)
{
	const json_t *listen = json_object_get(export, "listen");
	const char *first = json_string_value(json_array_get(listen, 0));
	char size[32];

	table_cell(table, "%s", json_text(export, "name"));
	table_cell(table, "%s", json_text(export, "device"));
	table_cell(table, "%s", size_text(json_number(export, "size"), size));
	table_cell(table, "%s%s", json_flag(export, "read_only") ? "read-only" : "read-write",
		   json_flag(export, "shared") ? ",shared" : "");
	table_cell(table, "%s", json_flag(export, "suspended") ? "suspended" : "offered");
	table_cell(table, "%ju", (uintmax_t)json_number(export, "nr_sessions"));
	table_cell(table, "%s%s", first ? first : "-", json_array_size(listen) > 1 ? " ..." : "");
	copy_cells(table, export);
}

int export_list(struct context *ctx)
{
	json_t *exports = exports_with_copies(ctx, NULL);
	struct table *table;
	size_t i;

	if (!exports)
		return refused(ctx);
	if (ctx->json)
		return print_json(exports);
	table = table_new("NAME", "DEVICE", "SIZE", "MODE", "STATE", "SESSIONS", "LISTEN", "VOLUME",
			  "COPY", NULL);
	for (i = 0; i < json_array_size(exports); i++)
		list_row(table, json_array_get(exports, i));
	json_decref(exports);
	return print_list(ctx, 0, NULL, table);
}

static int session_row(const struct dst_session_info *info, void *arg)
{
	char uuid[37];

	table_cell(arg, "%016jx", (uintmax_t)info->id);
	table_cell(arg, "%s", info->volume);
	table_cell(arg, "%s", dst_role__name(info->role));
	table_cell(arg, "%u", info->connections);
	table_cell(arg, "%u", info->in_flight);
	table_cell(arg, "%s%s%s", info->peer_name, *info->peer_name ? " " : "", info->peer);
	table_cell(arg, "%s", uuid_text(info->client, uuid));
	return 0;
}

struct shown {
	const struct context *ctx;
	json_t *export;
};

static int show_text(const struct dst_export_info *info, void *arg)
{
	const struct shown *shown = arg;
	struct table *table;
	char size[32];
	uint32_t i;
	int err;

	print_field("export", "%s", info->name);
	print_field("device", "%s", info->device);
	print_field("size", "%s (%ju bytes)", size_text(info->size, size), (uintmax_t)info->size);
	print_field("block size", "%u", info->block_size);
	print_field("mode", "%s%s",
		    info->read_only ? "read-only" : "read-write",
		    info->shared ? ", shared" : "");
	print_copy_fields(shown->export);
	for (i = 0; i < info->nr_listen; i++)
		print_field("listens on", "%s", info->listen[i]);
	print_field("TLS", "%s", info->tls ? "required" : "no");
	for (i = 0; i < info->nr_allow; i++)
		print_field("allows", "%s", info->allow[i]);
	print_field("denied", "%ju%s%s", (uintmax_t)info->denied,
		    info->denied ? ", last " : "", info->last_denied);
	if (info->suspended)
		print_field("suspended", "other machines can't use it until it is resumed");
	print_field("rejected", "%ju", (uintmax_t)info->rejected);
	print_field("sessions", "%u, at most %u", info->nr_sessions, info->max_sessions);
	if (!info->nr_sessions)
		return 0;
	table = table_new("SESSION", "VOLUME", "ROLE", "CONNECTIONS", "IN FLIGHT", "PEER", "CLIENT",
			  NULL);
	err = dst_session__for_each(shown->ctx->dst, info->name, session_row, table);
	table_print(table);
	return err;
}

static int show_json(const struct context *ctx, json_t *export)
{
	json_t *sessions = json_array();
	int err = dst_session__for_each(ctx->dst, ctx->args[0], append_session_json, sessions);

	json_object_set_new(export, "sessions", sessions);
	return err ? err : print_json(json_incref(export));
}

int export_show(struct context *ctx)
{
	json_t *exports = exports_with_copies(ctx, ctx->args[0]);
	struct shown shown = { ctx, json_array_get(exports, 0) };
	int err = -ENOENT;

	if (shown.export && ctx->json)
		err = show_json(ctx, shown.export);
	else if (shown.export)
		err = dst_export__for_each(ctx->dst, ctx->args[0], show_text, &shown);
	json_decref(exports);
	return err ? refused(ctx) : 0;
}

static int get_sessions(const struct dst_export_info *info, void *arg)
{
	*(unsigned int *)arg = info->nr_sessions;
	return 0;
}

/* Sets the number of sessions. One whose volume was just stopped is about to end. */
static int wait_for_sessions(struct context *ctx, unsigned int *sessions)
{
	const struct timespec pause = { .tv_nsec = 50 * 1000 * 1000 };
	int i, err;

	for (i = 0; i < 20; i++) {
		err = dst_export__for_each(ctx->dst, ctx->args[0], get_sessions, sessions);
		if (err || !*sessions)
			return err;
		nanosleep(&pause, NULL);
	}
	return 0;
}

int export_remove(struct context *ctx)
{
	const char *name = ctx->args[0];
	unsigned int sessions = 0;

	if (!option(ctx, "force") && wait_for_sessions(ctx, &sessions))
		return refused(ctx);
	if (check_last_copy(ctx, name))
		return EXIT_REFUSED;
	if (sessions)
		return refuse("export %s is in use: stop the volumes that %s lists, or use --force",
			      name, "'dstctl export show'");
	if (dst_export__remove(ctx->dst, name))
		return refused(ctx);
	return ctx->json ? print_json(json_pack("{s:s}", "removed", name)) : 0;
}

int export_suspend(struct context *ctx)
{
	if (check_last_copy(ctx, ctx->args[0]))
		return EXIT_REFUSED;
	if (dst_export__suspend(ctx->dst, ctx->args[0]))
		return refused(ctx);
	return ctx->json ? print_json(json_pack("{s:s}", "suspended", ctx->args[0])) : 0;
}

int export_resume(struct context *ctx)
{
	if (dst_export__resume(ctx->dst, ctx->args[0]))
		return refused(ctx);
	return ctx->json ? print_json(json_pack("{s:s}", "resumed", ctx->args[0])) : 0;
}
