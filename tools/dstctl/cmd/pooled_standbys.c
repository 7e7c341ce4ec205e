// SPDX-License-Identifier: GPL-2.0
/*
 * The standbys of a volume in pools that runs already: each machine with a copy is one.
 */
#include "cmd/pooled.h"

/* Makes a machine a standby, if the volume has failover, and that machine has a copy. */
int stand_by(struct pooled *vol, struct machine *machine)
{
	const json_t *services = json_object_get(vol->volume, "services");

	if (!json_number(vol->volume, "failover_ms") || !node_on(vol, machine) ||
	    !json_is(copy_on(vol, machine), "role", "data") || is_async_on(vol, machine))
		return 0;
	if (json_flag(running_on(vol, machine), "client"))
		warn("warning: %s has a copy, but is a client, which never takes over. %s %s",
		     machine->name, "To make it a standby, run there: dstctl volume attach",
		     vol->name);
	if (running_on(vol, machine))
		return 0;
	if (json_array_size(services))
		warn("warning: %s can take over now. Prepare the services there: %s %s %s",
		     machine->name, "dstctl volume services", vol->name, join(services, " "));
	return machine_run(&vol->cluster, machine,
			   WORDS("volume", "attach", vol->name, textf("export:%s", vol->copy)));
}

/* Completes "volume set --failover". */
int pooled_failover(const struct context *ctx)
{
	static struct pooled vol;
	struct machine *m;

	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	for (m = vol.cluster.all; m < cluster_end(&vol.cluster); m++) {
		if (why_unusable(m))
			warn("warning: %s takes part in the failover as soon as it can", m->name);
		if (why_unusable(m) ? note_update(&vol, m) : stand_by(&vol, m))
			return EXIT_REFUSED;
	}
	return 0;
}
