// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy diff: prints what has changed between two snapshots in the pool of this machine.
 */
#include <stdlib.h>

#include "cmd/pooled.h"

/* There can be millions of ranges, so this builds neither a table nor a JSON value. */
void print_diff(const struct context *ctx, const json_t *new, bool full,
		const struct ranges *changes)
{
	uintmax_t start, length;
	size_t i;

	if (ctx->json)
		printf("{\"size\": %ju, \"full\": %s, \"ranges\": [\n",
		       (uintmax_t)lvm_number(new, "volume_size"), full ? "true" : "false");
	else
		printf("%-16s %-16s %s\n", "START", "LENGTH", "CONTENTS");
	for (i = 0; i < changes->nr; i++) {
		start = changes->all[i].start << 9;
		length = (changes->all[i].end << 9) - start;
		if (ctx->json)
			printf("  {\"start\": %ju, \"length\": %ju, \"zero\": %s}%s\n", start,
			       length, changes->all[i].zero ? "true" : "false",
			       i + 1 < changes->nr ? "," : "");
		else
			printf("%-16ju %-16ju %s\n", start, length,
			       changes->all[i].zero ? "zeroes" : "data");
	}
	if (ctx->json)
		puts("]}");
}

/* Prints the diff of two snapshots, by their pool's names. @old_name may be a copy, or NULL. */
int diff_here(const struct context *ctx, const char *old_name, const char *new_name)
{
	struct ranges changes = { 0 };
	const json_t *old, *new;
	struct pool pool;

	if (pool_open(&pool, new_name))
		return EXIT_REFUSED;
	old = json_find(pool.copies, "name", old_name ?: "");
	if (old_name && !old)
		old = ready_snapshot(&pool, old_name);
	new = old || !old_name ? ready_snapshot(&pool, new_name) : NULL;
	if (!new || snapshot_changes(&pool, old, new, &changes))
		return EXIT_REFUSED;
	/* Unlock before printing: the reader of the output may be slow. */
	pool_unlock();
	print_diff(ctx, new, !old, &changes);
	free(changes.all);
	return 0;
}

int copy_diff(struct context *ctx)
{
	return diff_here(ctx, ctx->nargs > 1 ? ctx->args[0] : NULL, ctx->args[ctx->nargs - 1]);
}
