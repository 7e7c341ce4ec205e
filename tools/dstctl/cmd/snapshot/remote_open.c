// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot open and close, on a machine without the snapshot. The machines that have it make
 * a temporary clone. That is a guest's disk, which any machine can read. It has no writer.
 */
#include <errno.h>

#include "cmd/snapshot/transport.h"

static const char *clone_name(const json_t *snapshot)
{
	return temporary_name(first_name(snapshot), "open", json_text(snapshot, "name"));
}

/* Returns the copy of the temporary clone on any machine, or NULL. The views stay as they are. */
const json_t *find_open_clone(struct cluster *cluster, const json_t *snapshot)
{
	const json_t *found = NULL;
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		m->result = NULL;
		if (!m->away && snapshot_on(m, snapshot))
			machine_ask(m, WORDS("pool", "show", clone_name(snapshot)));
	}
	cluster_wait(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		found = found ?: json_array_get(json_object_get(m->result, "copies"), 0);
	return is_temporary_clone(found) ? found : NULL;
}

/* Refuses while any machine has the device open. @copy is from find_open_clone(). */
int delete_open_clone(const json_t *copy)
{
	return copy && run_dstctl(WORDS("volume", "delete", json_text(copy, "volume"), "--on",
					word_at(split(json_text(copy, "machines"), "+"), 0)));
}

/* Prints the device. Closes the @cluster, because a clone locks the name of its origin, too. */
int open_remote_snapshot(const struct context *ctx, struct cluster *cluster, const json_t *snapshot)
{
	const char *name = clone_name(snapshot), *device = textf(LINK_FOLDER "%s", name);
	const json_t *copy = find_open_clone(cluster, snapshot);
	const char *holders = join(holders_of(cluster, snapshot), " or ");

	cluster_close(cluster);
	if (!json_is(copy, "state", "ready") &&
	    (delete_open_clone(copy) ||
	     run_dstctl(WORDS("volume", "clone",
			      textf("%s@%s", ctx->args[0], json_text(snapshot, "id")), name,
			      "--guest", "--only-read"))))
		return refuse_with(EREMOTE,
				   "this machine does not have %s@%s, and can't read it from others. Run this on %s",
				   ctx->args[0], ctx->args[1], holders);
	if (run_dstctl(WORDS("volume", "acquire", name, "--read")))
		return EXIT_REFUSED;
	if (!ctx->json)
		return puts(device) < 0;
	return print_json(json_pack("{s:s, s:o}", "device", device, "size",
				    number_json(lvm_number(snapshot, "volume_size"))));
}
