// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume quiesce and resume
 */
#include <stdio.h>

#include "cmd/cmd.h"

static json_t *copies_json(const struct dst_quiesce_point *point)
{
	json_t *numbers = json_array();
	unsigned int n;

	for (n = 0; n < 8 * sizeof(point->copies); n++)
		if (point->copies[n / 8] >> n % 8 & 1)
			json_array_append_new(numbers, json_integer(n));
	return numbers;
}

int volume_quiesce(struct context *ctx)
{
	DST_OPTS(dst_quiesce_point, point);
	uint64_t seconds = 0;

	if (!option_number(ctx, "for", 1, 60, &seconds))
		return EXIT_USAGE;
	if (dst_volume__quiesce(ctx->dst, ctx->args[0], (uint32_t)seconds * 1000, &point))
		return refused(ctx);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:o, s:o}", "name", ctx->args[0],
					    "generation", number_json(point.generation),
					    "timeout_ms", number_json(point.ms),
					    "nodes", copies_json(&point)));
	printf("%s: quiesced at generation %ju; writes wait for up to %ju s\n", ctx->args[0],
	       (uintmax_t)point.generation, (uintmax_t)point.ms / 1000);
	return 0;
}

int volume_resume(struct context *ctx)
{
	DST_OPTS(dst_quiesce_point, point);
	uint64_t generation = 0;

	if (!option_number(ctx, "generation", 1, INT64_MAX, &generation))
		return EXIT_USAGE;
	if (dst_volume__resume(ctx->dst, ctx->args[0], generation, &point))
		return refused(ctx);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:o}", "name", ctx->args[0],
					    "generation", number_json(point.generation),
					    "waited_ms", number_json(point.ms)));
	printf("%s: the quiesce at generation %ju has ended; writes have waited for %ju ms\n",
	       ctx->args[0], (uintmax_t)point.generation, (uintmax_t)point.ms);
	return 0;
}
