// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume quiesce and resume
 */
#include <stdio.h>

#include "cmd/cmd.h"

static json_t *copies_json(const struct dst_instant *instant)
{
	json_t *numbers = json_array();
	unsigned int n;

	for (n = 0; n < 8 * sizeof(instant->copies); n++)
		if (instant->copies[n / 8] >> n % 8 & 1)
			json_array_append_new(numbers, json_integer(n));
	return numbers;
}

int volume_quiesce(struct context *ctx)
{
	DST_OPTS(dst_instant, instant);
	uint64_t seconds = 0;

	if (!option_number(ctx, "for", 1, 60, &seconds))
		return EXIT_USAGE;
	if (dst_volume__quiesce(ctx->dst, ctx->args[0], (uint32_t)seconds * 1000, &instant))
		return refused(ctx);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:o, s:o}", "name", ctx->args[0],
					    "generation", number_json(instant.generation),
					    "timeout_ms", number_json(instant.ms),
					    "nodes", copies_json(&instant)));
	printf("%s: quiesced at generation %ju; writes wait for up to %ju s\n", ctx->args[0],
	       (uintmax_t)instant.generation, (uintmax_t)instant.ms / 1000);
	return 0;
}

int volume_resume(struct context *ctx)
{
	DST_OPTS(dst_instant, instant);
	uint64_t generation = 0;

	if (!option_number(ctx, "generation", 1, INT64_MAX, &generation))
		return EXIT_USAGE;
	if (dst_volume__resume(ctx->dst, ctx->args[0], generation, &instant))
		return refused(ctx);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:o}", "name", ctx->args[0],
					    "generation", number_json(instant.generation),
					    "waited_ms", number_json(instant.ms)));
	printf("%s: the quiesce at generation %ju has ended; writes have waited for %ju ms\n",
	       ctx->args[0], (uintmax_t)instant.generation, (uintmax_t)instant.ms);
	return 0;
}
