// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl export ...
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cmd/config/config.h"

static int add_lists(const struct context *ctx, struct dst_export_spec *spec)
{
	int i;

	for (i = 0; i < ctx->nopts; i++) {
		const struct given *opt = &ctx->opts[i];

		if (!strcmp(opt->def->name, "listen") &&
		    dst_export_spec__add_listen(spec, opt->value))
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
	uint8_t cleartext = DST_KEEP;
	int status;

	if (!option_number(ctx, "max-sessions", 1, 1024, &max_sessions) ||
	    !take_switch(ctx, "encryption", "off", "on", &cleartext))
		return EXIT_USAGE;
	if (check_tls_options(ctx, false))
		return EXIT_REFUSED;
	/* The machine that will overwrite the disk as a node can't check this machine's fstab. */
	if (!option(ctx, "read-only") && is_block(ctx->args[1]) &&
	    check_not_used_at_boot(ctx->args[1]))
		return EXIT_REFUSED;
	DST_OPTS(dst_export_opts, opts, .read_only = option(ctx, "read-only"),
		 .tls = option(ctx, "tls"), .cleartext = cleartext == DST_ON,
		 .shared = option(ctx, "shared"), .max_sessions = (uint32_t)max_sessions);
	if (dst_export_spec__new(ctx->dst, ctx->args[0], ctx->args[1], &opts, &spec))
		return refused(ctx);
	status = add_lists(ctx, spec);
	if (!status)
		load_allowed_keys(ctx);
	if (!status && dst_export__add(ctx->dst, spec))
		status = refused(ctx);
	dst_export_spec__free(spec);
	if (!status)
		status = save_exported_node(ctx, ctx->args[0]);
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
	table_cell(table, "%s", json_text(export, "target"));
	table_cell(table, "%s", export_state(export));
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
	table = table_new("NAME", "DEVICE", "SIZE", "MODE", "TARGET", "STATE", "SESSIONS", "LISTEN",
			  "VOLUME", "COPY", NULL);
	for (i = 0; i < json_array_size(exports); i++)
		list_row(table, json_array_get(exports, i));
	json_decref(exports);
	return print_list(ctx, 0, NULL, table);
}

static void print_sessions(const json_t *sessions)
{
	struct table *table = table_new("SESSION", "VOLUME", "ROLE", "CONNECTIONS", "IN FLIGHT",
					"PEER", "VERSION", "CLIENT", "ENCRYPTION", NULL);
	const json_t *session;
	size_t i;

	for (i = 0; (session = json_array_get(sessions, i)); i++) {
		table_cell(table, "%s", json_text(session, "id"));
		table_cell(table, "%s", json_text(session, "volume"));
		table_cell(table, "%s", json_text(session, "role"));
		table_cell(table, "%ju", (uintmax_t)json_number(session, "connections"));
		table_cell(table, "%ju", (uintmax_t)json_number(session, "in_flight"));
		table_cell(table, "%s%s%s", json_text(session, "peer_name"),
			   *json_text(session, "peer_name") ? " " : "", json_text(session, "peer"));
		table_cell(table, "%s", *json_text(session, "release") ?
					json_text(session, "release") : "-");
		table_cell(table, "%s", json_text(session, "client"));
		table_cell(table, "%s", json_text(session, "encryption"));
	}
	table_print(table);
}

static void print_each(const char *label, const json_t *texts)
{
	size_t i;

	for (i = 0; json_is_string(json_array_get(texts, i)); i++)
		print_field(label, "%s", json_string_value(json_array_get(texts, i)));
}

static void print_served_fields(const json_t *export)
{
	print_field("target", "dst-serve, process %ju of user %ju",
		    (uintmax_t)json_number(export, "pid"), (uintmax_t)json_number(export, "uid"));
	if (*json_text(export, "nbd"))
		print_field("NBD server", "%s", json_text(export, "nbd"));
	if (json_flag(export, "failed"))
		print_field("failed", "%s", json_text(export, "error"));
	if (json_number(export, "lost_caches"))
		print_field("lost caches", "%ju", (uintmax_t)json_number(export, "lost_caches"));
}

static void print_export(const json_t *export)
{
	uintmax_t bytes = json_number(export, "size"), denied = json_number(export, "denied");
	char size[32];

	print_field("export", "%s", json_text(export, "name"));
	print_field("device", "%s", json_text(export, "device"));
	if (is_served(export))
		print_served_fields(export);
	print_field("size", "%s (%ju bytes)", size_text(bytes, size), bytes);
	print_field("block size", "%ju", (uintmax_t)json_number(export, "block_size"));
	print_field("mode", "%s%s", json_flag(export, "read_only") ? "read-only" : "read-write",
		    json_flag(export, "shared") ? ", shared" : "");
	print_copy_fields(export);
	print_each("listens on", json_object_get(export, "listen"));
	print_field("encryption", "%s", encryption_setting(export));
	print_field("TLS", "%s", json_flag(export, "tls") ? "required" : "no");
	print_each("allows", json_object_get(export, "allow"));
	print_field("denied", "%ju%s%s", denied, denied ? ", last " : "",
		    json_text(export, "last_denied"));
	if (json_flag(export, "suspended"))
		print_field("suspended", "other machines can't use it until it is resumed");
	if (json_flag(export, "released"))
		print_field("silence", "released by its last writer");
	else
		print_field("silence", "no writer heard for %ju s",
			    (uintmax_t)json_number(export, "silence_ms") / 1000);
	print_field("rejected", "%ju", (uintmax_t)json_number(export, "rejected"));
	print_field("sessions", "%ju, at most %ju", (uintmax_t)json_number(export, "nr_sessions"),
		    (uintmax_t)json_number(export, "max_sessions"));
	if (json_array_size(json_object_get(export, "sessions")))
		print_sessions(json_object_get(export, "sessions"));
}

int export_show(struct context *ctx)
{
	json_t *exports = exports_with_copies(ctx, ctx->args[0]);
	json_t *export = json_array_get(exports, 0);
	int status = export ? 0 : refused(ctx);

	if (export && ctx->json)
		status = print_json(json_incref(export));
	else if (export)
		print_export(export);
	json_decref(exports);
	return status;
}

/* Returns true if sessions remain after a second. That of a stopped volume takes a moment. */
static bool stays_in_use(const struct context *ctx)
{
	const struct timespec pause = { .tv_nsec = 50 * 1000 * 1000 };
	bool used = true;
	int i;

	for (i = 0; used && i < 20; i++) {
		json_t *exports = all_exports(ctx, ctx->args[0], true);

		used = json_number(json_array_get(exports, 0), "nr_sessions");
		json_decref(exports);
		if (used)
			nanosleep(&pause, NULL);
	}
	return used;
}

/* Gives a command to the target that has the export. @done is the key of the result in JSON. */
static int change(struct context *ctx, int (*in_kernel)(struct dst_handle *, const char *),
		  const char *done)
{
	const char *name = ctx->args[0];
	json_t *served;
	int status = find_served(ctx, name, &served);

	if (served)
		status = served_change(served, ctx->command->verb);
	else if (!status && in_kernel(ctx->dst, name))
		status = refused(ctx);
	json_decref(served);
	return !status && ctx->json ? print_json(json_pack("{s:s}", done, name)) : status;
}

int export_remove(struct context *ctx)
{
	bool used = !option(ctx, "force") && stays_in_use(ctx);
	const char *name = ctx->args[0];

	if (check_last_copy(ctx, name))
		return EXIT_REFUSED;
	if (used)
		return refuse("export %s is in use: stop the volumes that %s lists, or use --force",
			      name, "'dstctl export show'");
	return change(ctx, dst_export__remove, "removed");
}

int export_suspend(struct context *ctx)
{
	if (check_last_copy(ctx, ctx->args[0]))
		return EXIT_REFUSED;
	return change(ctx, dst_export__suspend, "suspended");
}

int export_resume(struct context *ctx)
{
	return change(ctx, dst_export__resume, "resumed");
}
