// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl events
 */
#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "cluster/journal.h"
#include "cmd/cmd.h"

#define MOVES_MS	2000	/* between two looks at the events of moves */

struct watch {
	const struct context *ctx;
	uint64_t left;		/* events until the end; 0: no limit */
	long position;		/* for read_moves() */
	bool done;
};

static void print_text(const json_t *event)
{
	const char *old = json_text(event, "old"), *reason = json_text(event, "reason");
	uint64_t ns = json_number(event, "time_ns");
	time_t seconds = (time_t)(ns / 1000000000);
	char stamp[32], node[24] = "";
	struct tm tm;

	localtime_r(&seconds, &tm);
	strftime(stamp, sizeof(stamp), "%F %T", &tm);
	if (json_is_integer(json_object_get(event, "node")))
		snprintf(node, sizeof(node), "/%ju", (uintmax_t)json_number(event, "node"));
	printf("%s.%03u %s %s%s %s%s%s%s%s\n", stamp, (unsigned int)(ns / 1000000 % 1000),
	       json_text(event, "kind"), json_text(event, "name"), node, old, *old ? " -> " : "",
	       json_text(event, "new"), *reason ? ": " : "", reason);
}

static void print_event(struct watch *watch, const json_t *event)
{
	if (watch->ctx->json) {
		json_dumpf(event, stdout, JSON_COMPACT);
		putchar('\n');
	} else {
		print_text(event);
	}
	if (watch->left && !--watch->left)
		watch->done = true;
	/* It is no error if the reader of the output has exited. */
	if (fflush(stdout))
		watch->done = true;
}

static int print_module_event(const struct dst_event_info *info, void *arg)
{
	json_t *event = event_fields(info);
	struct watch *watch = arg;

	print_event(watch, event);
	json_decref(event);
	return watch->done;
}

static void print_moves(struct watch *watch)
{
	json_t *events = read_moves(&watch->position), *event;
	size_t i;

	json_array_foreach(events, i, event)
		if (!watch->done)
			print_event(watch, event);
	json_decref(events);
}

static int watch_events(struct watch *watch, struct dst_events *listener, int64_t end)
{
	int wait, err;

	for (print_moves(watch); !watch->done; print_moves(watch)) {
		if (end && now_ms() >= end)
			break;
		wait = end && end - now_ms() < MOVES_MS ? (int)(end - now_ms()) + 1 : MOVES_MS;
		err = dst_events__wait(listener, wait, print_module_event, watch);
		if (err == -ENOBUFS)
			refused(watch->ctx);
		else if (err < 0 && err != -EINTR && err != -ECANCELED)
			return refused(watch->ctx);
	}
	if (watch->left)
		return refuse("timed out, %ju events are missing", (uintmax_t)watch->left);
	return 0;
}

int show_events(struct context *ctx)
{
	struct watch watch = { .ctx = ctx, .position = -1 };
	struct dst_events *listener;
	uint64_t timeout = 0;
	int status;

	if (!option_number(ctx, "count", 1, UINT32_MAX, &watch.left) ||
	    !option_number(ctx, "timeout", 1, 1000000, &timeout))
		return EXIT_USAGE;
	if (dst_events__open(ctx->dst, &listener))
		return refused(ctx);
	status = watch_events(&watch, listener, timeout ? now_ms() + (int64_t)timeout * 1000 : 0);
	dst_events__close(listener);
	return status;
}
