// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume resize, for a volume in pools: enlarges the copies, and then the volume.
 */
#include "cmd/pooled.h"

static bool has_data(const struct pooled *vol, const struct machine *machine)
{
	return json_is(copy_on(vol, machine), "role", "data") && node_on(vol, machine);
}

/* A machine that is away may have only a witness, which does not grow. */
static int check_machines(struct pooled *vol, uint64_t disk_size)
{
	const struct machine *m, *unusable = NULL;
	uint64_t found = 0;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (why_unusable(m))
			unusable = m;
		if (has_data(vol, m) && check_fits(vol, m, disk_size))
			return EXIT_REFUSED;
		found += has_data(vol, m);
	}
	return unusable && found < data_nodes(vol->volume) ? check_usable(unusable) : 0;
}

static int grow_copies(struct pooled *vol, uint64_t disk_size)
{
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (has_data(vol, m))
			machine_ask(m, WORDS("copy", "grow", vol->copy, "--size",
					     textf("%ju", (uintmax_t)disk_size)));
	return cluster_wait(&vol->cluster);
}

int pooled_resize(struct context *ctx)
{
	json_t *command = pass_options(ctx, WORDS("volume", "resize", ctx->args[0], "--local"), "");
	bool dry_run = option(ctx, "dry-run");
	static struct pooled vol;
	uint64_t size = 0, now, disk;

	if (!option_size(ctx, "size", &size))
		return EXIT_USAGE;
	if (!size || size % 4096)
		return usage_error(ctx, "a volume in pools needs --size SIZE, a multiple of 4k");
	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	now = json_number(vol.volume, "size");
	if (size > json_number(vol.volume, "max_size"))
		return refuse("volume %s can't grow beyond %s, its --max-size", vol.name,
			      sized(json_number(vol.volume, "max_size")));
	disk = disk_size_of(&vol, node_share(vol.volume, size));
	if (check_machines(&vol, disk) || (!dry_run && grow_copies(&vol, disk)))
		return EXIT_REFUSED;
	if ((size < now || (size > now && !dry_run)) &&
	    machine_run(&vol.cluster, vol.primary, command))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:b}", "resized", vol.name, "size",
					    number_json(size), "dry_run", dry_run));
	printf("%s: %s%s\n", vol.name, dry_run ? "would have " : "", sized(size));
	return 0;
}
