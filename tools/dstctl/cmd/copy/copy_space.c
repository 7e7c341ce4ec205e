// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy space: prints the bytes that only each snapshot has, and that its deletion frees.
 */
#include <unistd.h>

#include "cmd/pooled.h"

#define LOCK_MS		2000
#define SECONDS		"3"	/* thin_ls reads all mappings of a pool */

static bool take_line(const char *line, void *by_id)
{
	uintmax_t bytes;
	char id[32];

	if (sscanf(line, "%31s %ju", id, &bytes) == 2)
		json_object_set_new(by_id, id, number_json(bytes));
	return true;
}

static void add_pool(const struct context *ctx, const struct pool *pool, json_t *all)
{
	json_t *command = WORDS("timeout", option(ctx, "wait") ? "0" : SECONDS, "thin_ls",
				"--no-headers", "--format", "DEV,EXCLUSIVE_BYTES");
	json_t *by_id = kept(json_object()), *lv;
	size_t i;

	if (thin_read_metadata(pool, command, take_line, by_id))
		return;
	json_array_foreach(pool->snapshots, i, lv)
		json_object_set(all, json_text(lv, "name"),
				json_object_get(by_id, json_text(lv, "thin_id")));
}

/* A list must not wait for another command, so it leaves out what it can't read at once. */
int copy_space(struct context *ctx)
{
	int64_t end = now_ms() + LOCK_MS;
	json_t *all = json_object();
	const struct pool *pool;
	struct pools pools;

	while (lock_file("pool", option(ctx, "wait")) < 0) {
		if (now_ms() > end)
			return print_json(all);
		usleep(10 * 1000);
	}
	pools_load(&pools);
	mute_errors(!option(ctx, "wait"));
	for (pool = pools.all; pool < pools_end(&pools); pool++)
		if (!pool->error && json_array_size(pool->snapshots))
			add_pool(ctx, pool, all);
	return print_json(all);
}
