// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl status: collects the state as JSON, then prints it as JSON or as text. With --watch it
 * repeats this.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

#define BAR_WIDTH	30
#define REDRAW_MS	1000

struct report {
	const struct context *ctx;
	const char *name;	/* name of the wanted volume; NULL: all */
	const struct dst_volume_info *volume;	/* the volume that is being checked */
	json_t *problems;	/* problems of this volume */
	json_t *nodes;		/* nodes of this volume */
	json_t *volumes;	/* the result */
};

/* @code stays the same in later versions. @node is -1 for a problem of the whole volume. */
static void add_problem(json_t *problems, const char *code, int node, const char *text)
{
	json_t *problem;

	if (!text)
		return;
	problem = json_pack("{s:s, s:s}", "code", code, "text", text);
	if (node >= 0)
		json_object_set_new(problem, "node", json_integer(node));
	json_array_append_new(problems, problem);
}

static int check_node(const struct dst_node_info *info, void *arg)
{
	struct report *report = arg;
	char buf[MESSAGE_SIZE], code[32];

	snprintf(code, sizeof(code), "node-%s", dst_node_state__name(info->state));
	add_problem(report->problems, code, (int)info->index,
		    node_problem(report->volume, info, buf));
	return append_node_json(info, report->nodes);
}

static void check_requests(const struct dst_volume_info *info, json_t *problems)
{
	char buf[MESSAGE_SIZE];

	if (info->held) {
		snprintf(buf, sizeof(buf), "%u requests wait%s%s", info->held,
			 info->state == DST_VOLUME_STATE_POLICY_LOST ? " for policy " : "",
			 info->state == DST_VOLUME_STATE_POLICY_LOST ? info->policy : "");
		add_problem(problems, "requests-wait", -1, buf);
	}
	if (info->policy_faults) {
		snprintf(buf, sizeof(buf), "policy %s gave %ju wrong answers", info->policy,
			 (uintmax_t)info->policy_faults);
		add_problem(problems, "policy-faults", -1, buf);
	}
	if (info->repaired) {
		snprintf(buf, sizeof(buf), "%ju reads failed and were repaired from another copy",
			 (uintmax_t)info->repaired);
		add_problem(problems, "reads-repaired", -1, buf);
	}
}

static int check_volume(const struct dst_volume_info *info, void *arg)
{
	struct report *report = arg;
	char buf[MESSAGE_SIZE];
	json_t *json;
	int err;

	report->volume = info;
	report->problems = json_array();
	report->nodes = json_array();
	add_problem(report->problems, dst_volume_state__name(info->state), -1,
		    state_problem(info, buf));
	add_problem(report->problems, "last-vote", -1, vote_problem(info, buf));
	check_requests(info, report->problems);
	err = dst_node__for_each(report->ctx->dst, info->name, check_node, report);
	if (err) {
		json_decref(report->problems);
		json_decref(report->nodes);
		/* When all volumes are listed, skip one that was stopped in the meantime. */
		return err == -ENOENT && !report->name ? 0 : err;
	}
	add_problem(report->problems, "scrub", -1, scrub_text(info, buf));
	json = json_pack("{s:s, s:s, s:s, s:i, s:i, s:o, s:o}", "name", info->name, "state",
			 dst_volume_state__name(info->state), "policy", info->policy,
			 "in_sync_nodes", (int)info->in_sync_nodes, "nr_nodes",
			 (int)info->nr_nodes, "problems", report->problems, "nodes",
			 report->nodes);
	if (!json)
		return -ENOMEM;
	json_object_set_new(json, "copies", json_integer(info->copies));
	json_object_set_new(json, "votes", json_integer(info->votes));
	json_object_set_new(json, "nr_votes", json_integer(info->nr_votes));
	json_object_set_new(json, "scrub_done", json_integer((json_int_t)info->scrub_done));
	json_object_set_new(json, "scrub_total", json_integer((json_int_t)info->scrub_total));
	json_array_append_new(report->volumes, json);
	return 0;
}

/* Returns an array of all volumes, or of the volume @name. Returns NULL after an error. */
json_t *status_json(const struct context *ctx, const char *name)
{
	struct report report = { .ctx = ctx, .name = name, .volumes = json_array() };

	if (!dst_volume__for_each(ctx->dst, name, check_volume, &report))
		return report.volumes;
	json_decref(report.volumes);
	return NULL;
}

/* Returns the width of the terminal, or 0 if the standard output is not a terminal. */
static size_t terminal_width(void)
{
	struct winsize size;

	if (!isatty(STDOUT_FILENO))
		return 0;
	return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) || !size.ws_col ? 80 : size.ws_col;
}

/* Prints an indented paragraph in lines of at most @width columns; 0: no limit. */
static void print_wrapped(FILE *out, const char *text, size_t width)
{
	size_t column = 0, len;

	while (*text) {
		len = strcspn(text, " ");
		if (!column || (width && column + 1 + len > width))
			column = (size_t)fprintf(out, column ? "\n    " : "  ");
		else
			column += (size_t)fprintf(out, " ");
		column += (size_t)fprintf(out, "%.*s", (int)len, text);
		text += len;
		text += strspn(text, " ");
	}
	fputc('\n', out);
}

/*
 * Returns the escape sequence for the colour of a state. @end is the one that ends it. Both are
 * empty if there is no terminal, or if NO_COLOR is set.
 */
static const char *colour(const char *state, const char **end)
{
	const char *none = getenv("NO_COLOR");

	*end = "";
	if (!isatty(STDOUT_FILENO) || (none && *none))
		return "";
	*end = "\033[0m";
	return !strcmp(state, "active")	  ? "\033[32m" :
	       !strcmp(state, "degraded") ? "\033[33m" :
					    "\033[31m";
}

/* Prints a line about the volume, then its problems. */
static void print_status(FILE *out, const json_t *volume)
{
	const json_t *problems = json_object_get(volume, "problems");
	const char *name, *state, *begin, *end;
	size_t i, width = terminal_width();
	int in_sync, nodes;

	json_unpack((json_t *)volume, "{s:s, s:s, s:i, s:i}", "name", &name, "state", &state,
		    "in_sync_nodes", &in_sync, "nr_nodes", &nodes);
	begin = colour(state, &end);
	fprintf(out, "%s: %s%s%s, %d of %d nodes in sync\n", name, begin, state, end, in_sync,
		nodes);
	for (i = 0; i < json_array_size(problems); i++)
		print_wrapped(out, json_text(json_array_get(problems, i), "text"), width);
}

static uint64_t number(const json_t *json, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(json, key));
}

static void print_bar(FILE *out, const char *what, uint64_t done, uint64_t total, uint64_t rate)
{
	unsigned int i, full = percent(done, total) * BAR_WIDTH / 100;
	char text[64];

	fprintf(out, "  %-10s [", what);
	for (i = 0; i < BAR_WIDTH; i++)
		fputc(i < full ? '=' : i == full ? '>' : ' ', out);
	fprintf(out, "] %s\n", progress_text(done, total, rate, text));
}

/* Prints the progress of each resync and of the scrub. */
static void print_bars(FILE *out, const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t total, dirty;
	char what[32];
	size_t i;

	for (i = 0; i < json_array_size(nodes); i++) {
		node = json_array_get(nodes, i);
		if (strcmp(json_string_value(json_object_get(node, "state")), "syncing"))
			continue;
		total = number(node, "sync_total");
		dirty = number(node, "dirty");
		snprintf(what, sizeof(what), "node %u", (unsigned int)number(node, "index"));
		print_bar(out, what, dirty < total ? total - dirty : 0, total,
			  number(node, "sync_rate"));
	}
	if (number(volume, "scrub_done") < number(volume, "scrub_total"))
		print_bar(out, "scrub", number(volume, "scrub_done"),
			  number(volume, "scrub_total"), 0);
}

/* ---- watch ---- */

static int changed(const struct dst_event_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

/*
 * Returns the status as text, or as JSON with --json. The caller frees it. Returns NULL after an
 * error.
 */
static char *render_status(const struct context *ctx, bool bars)
{
	json_t *volumes = status_json(ctx, ctx->nargs ? ctx->args[0] : NULL);
	char *text = NULL;
	size_t len = 0, i;
	FILE *out;

	if (!volumes)
		return NULL;
	out = open_memstream(&text, &len);
	for (i = 0; out && !ctx->json && i < json_array_size(volumes); i++) {
		print_status(out, json_array_get(volumes, i));
		if (bars)
			print_bars(out, json_array_get(volumes, i));
	}
	if (out && ctx->json) {
		json_dumpf(volumes, out, JSON_COMPACT);
		fputc('\n', out);
	}
	if (out)
		fclose(out);
	json_decref(volumes);
	return text;
}

/* On a terminal, replaces the last output. Otherwise prints the text only if it has changed. */
static void draw(char **last, char *text, bool terminal)
{
	if (terminal)
		printf("\033[H\033[J%s", text);
	else if (!*last || strcmp(*last, text))
		fputs(text, stdout);
	free(*last);
	*last = text;
}

static int watch(struct context *ctx)
{
	bool terminal = isatty(STDOUT_FILENO) && !ctx->json;
	struct dst_events *events;
	char *text, *last = NULL;
	int err, status = 0;

	if (dst_events__open(ctx->dst, &events))
		return refused(ctx);
	while (true) {
		text = render_status(ctx, terminal);
		if (!text) {
			status = refused(ctx);
			break;
		}
		draw(&last, text, terminal);
		/* It is no error if the reader of the output has exited. */
		if (fflush(stdout)) {
			clearerr(stdout);
			break;
		}
		err = dst_events__wait(events, REDRAW_MS, changed, NULL);
		if (err < 0 && err != -EINTR && err != -ENOBUFS) {
			status = refused(ctx);
			break;
		}
	}
	free(last);
	dst_events__close(events);
	return status;
}

static int print_export(const struct dst_export_info *info, void *arg)
{
	char buf[MESSAGE_SIZE];

	++*(size_t *)arg;
	printf("export %s: %s, %u %s\n", info->name, info->suspended ? "suspended" : "offered",
	       info->nr_sessions, info->nr_sessions == 1 ? "session" : "sessions");
	snprintf(buf, sizeof(buf), "connections denied: %ju. The last one came from %s",
		 (uintmax_t)info->denied, info->last_denied);
	if (info->denied)
		print_wrapped(stdout, buf, terminal_width());
	return 0;
}

int show_status(struct context *ctx)
{
	json_t *volumes;
	size_t i;

	if (option(ctx, "watch"))
		return watch(ctx);
	volumes = status_json(ctx, ctx->nargs ? ctx->args[0] : NULL);
	if (!volumes)
		return refused(ctx);
	if (ctx->json)
		return print_json(volumes);
	for (i = 0; i < json_array_size(volumes); i++)
		print_status(stdout, json_array_get(volumes, i));
	json_decref(volumes);
	if (!ctx->nargs && dst_export__for_each(ctx->dst, NULL, print_export, &i))
		return refused(ctx);
	if (!i)
		puts("no volumes or exports here");
	return 0;
}
