// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl status
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"

#define REDRAW_MS	1000

struct page {
	FILE *out;
	struct terminal terminal;
	size_t nr;	/* volumes and exports so far */
};

static int print_export(const struct dst_export_info *info, void *arg)
{
	struct page *page = arg;
	char buf[MESSAGE_SIZE];

	page->nr++;
	fprintf(page->out, "export %s: %s, %u %s\n", info->name,
		info->suspended ? "suspended" : "offered", info->nr_sessions,
		info->nr_sessions == 1 ? "session" : "sessions");
	snprintf(buf, sizeof(buf), "connections denied: %ju. The last one came from %s",
		 (uintmax_t)info->denied, info->last_denied);
	if (info->denied)
		print_wrapped(page->out, buf, page->terminal.columns);
	return 0;
}

static int print_page(const struct context *ctx, const json_t *volumes, FILE *out)
{
	struct page page = { .out = out, .terminal = standard_terminal() };

	for (; page.nr < json_array_size(volumes); page.nr++)
		print_status(out, json_array_get(volumes, page.nr), &page.terminal);
	if (!ctx->nargs && module_is_loaded() &&
	    dst_export__for_each(ctx->dst, NULL, print_export, &page))
		return refused(ctx);
	if (!page.nr)
		fputs("no volumes or exports here\n", out);
	return 0;
}

static int exit_status(const json_t *volumes)
{
	enum health worst = HEALTHY;
	size_t i;

	for (i = 0; i < json_array_size(volumes); i++)
		if (health_of(json_array_get(volumes, i)) > worst)
			worst = health_of(json_array_get(volumes, i));
	return worst == DOWN ? EXIT_DOWN : worst == DEGRADED ? EXIT_DEGRADED : 0;
}

/* Returns the status as text or JSON, or NULL after an error message. The caller frees it. */
static char *render_status(const struct context *ctx, int *status)
{
	json_t *volumes = full_status(ctx, ctx->nargs ? ctx->args[0] : NULL);
	char *text = NULL;
	size_t len;
	FILE *out = volumes ? open_memstream(&text, &len) : NULL;

	*status = out ? 0 : refused(ctx);
	if (out && ctx->json) {
		json_dumpf(volumes, out, option(ctx, "watch") ? JSON_COMPACT : JSON_INDENT(2));
		fputc('\n', out);
	} else if (out) {
		*status = print_page(ctx, volumes, out);
	}
	if (out)
		fclose(out);
	if (*status) {
		free(text);
		text = NULL;
	} else {
		*status = exit_status(volumes);
	}
	json_decref(volumes);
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
