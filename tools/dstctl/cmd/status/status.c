// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl status
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"

#define REDRAW_MS	1000

static void print_page(const struct context *ctx, const json_t *volumes, const json_t *exports,
		       FILE *out)
{
	struct terminal terminal = standard_terminal();
	size_t i;

	if (json_array_size(volumes) > 1 && !ctx->nargs && !option(ctx, "full")) {
		print_brief_status(out, volumes, exports, &terminal);
		return;
	}
	for (i = 0; i < json_array_size(volumes); i++)
		if (!json_is(json_array_get(volumes, i), "state", "exported"))
			print_status(out, json_array_get(volumes, i), &terminal);
	for (i = 0; i < json_array_size(exports); i++)
		print_export_status(out, json_array_get(exports, i), terminal.columns);
	if (!json_array_size(volumes) && !json_array_size(exports))
		fputs("no volumes or exports here\n", out);
}

/* Returns the volumes, or NULL after an error. Sets @pools, and @exports unless the volume runs. */
static json_t *collect(const struct context *ctx, json_t **pools, json_t **exports)
{
	const char *name = ctx->nargs ? ctx->args[0] : NULL;
	json_t *volumes = full_status(ctx, name);
	int err = volumes ? 0 : dst_handle__errno(ctx->dst);
	bool runs = name && volumes && !json_is(json_array_get(volumes, 0), "state", "stopped");

	if (!volumes && !name)
		return NULL;
	volumes = volumes ?: json_array();
	if (!err || err == ENOENT || err == ENODEV)
		*pools = pool_statuses(ctx, volumes, name);
	if (runs)
		return volumes;
	*exports = status_exports(ctx, name);
	if (*exports && (!name || json_array_size(*pools) || json_array_size(volumes) ||
			 json_array_size(*exports)))
		return volumes;
	json_decref(volumes);
	/* The second call sets the error message again. */
	return *exports ? full_status(ctx, name) : NULL;
}

static int exit_status(const json_t *volumes, const json_t *pools, const json_t *exports)
{
	enum health worst = HEALTHY;
	size_t i;

	for (i = 0; i < json_array_size(exports); i++)
		if (json_flag(json_array_get(exports, i), "failed"))
			worst = DEGRADED;
	for (i = 0; i < json_array_size(volumes); i++)
		if (health_of(json_array_get(volumes, i)) > worst)
			worst = health_of(json_array_get(volumes, i));
	for (i = 0; i < json_array_size(pools); i++)
		if (health_of(json_array_get(pools, i)) > worst)
			worst = health_of(json_array_get(pools, i));
	return worst == DOWN ? EXIT_DOWN : worst == DEGRADED ? EXIT_DEGRADED : 0;
}

/* Returns the status as text or JSON, or NULL after an error message. The caller frees it. */
static char *render_status(const struct context *ctx, int *status)
{
	json_t *pools = NULL, *exports = NULL, *volumes = collect(ctx, &pools, &exports);
	struct terminal terminal = standard_terminal();
	char *text = NULL;
	size_t len, i;
	FILE *out = volumes ? open_memstream(&text, &len) : NULL;

	*status = out ? exit_status(volumes, pools, exports) : refused(ctx);
	if (out)
		add_exported_volumes(volumes, exports);
	if (out && ctx->json) {
		json_array_extend(volumes, pools);
		json_dumpf(volumes, out, option(ctx, "watch") ? JSON_COMPACT : JSON_INDENT(2));
		fputc('\n', out);
	} else if (out) {
		print_page(ctx, volumes, exports, out);
		for (i = 0; i < json_array_size(pools); i++)
			print_status(out, json_array_get(pools, i), &terminal);
		print_pending_reboot(ctx, out);
	}
	if (out)
		fclose(out);
	json_decref(volumes);
	json_decref(pools);
	json_decref(exports);
	return text;
}

/* On a terminal, replaces the last output. Otherwise prints the text only if it has changed. */
static int watch(struct context *ctx)
{
	char *text, *last = NULL;
	struct dst_events *events;
	struct terminal terminal;
	int status;

	if (dst_events__open(ctx->dst, &events))
		return refused(ctx);
	while ((text = render_status(ctx, &status))) {
		terminal = standard_terminal();
		if (terminal.lines && !ctx->json)
			draw_screen(&terminal, text);
		else if (!last || strcmp(last, text))
			fputs(text, stdout);
		free(last);
		last = text;
		/* It is no error if the reader of the output has exited. */
		if (fflush(stdout)) {
			clearerr(stdout);
			status = 0;
			break;
		}
		if (await_change(events, REDRAW_MS)) {
			status = refused(ctx);
			break;
		}
	}
	free(last);
	dst_events__close(events);
	return status;
}

int show_status(struct context *ctx)
{
	char *text;
	int status;

	if (option(ctx, "watch"))
		return watch(ctx);
	text = render_status(ctx, &status);
	if (text)
		fputs(text, stdout);
	free(text);
	return status;
}
