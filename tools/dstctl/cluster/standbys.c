// SPDX-License-Identifier: GPL-2.0
/*
 * Gives the machine of a copy its role in a volume that runs: that of a standby, or a second site.
 */
#include <unistd.h>

#include "cluster/pooled.h"

#define FIRST_TRIES	10
#define RETRY_SECONDS	2

/* Returns true if a machine has services for the volume of its view. */
bool machine_has_services(const struct machine *machine)
{
	return json_array_size(json_object_get(machine->view, "services"));
}

/* Makes a machine a standby, if the volume has failover, and that machine has a copy. */
int stand_by(struct pooled *vol, struct machine *machine)
{
	const json_t *services = json_object_get(vol->volume, "services");

	if (!json_number(vol->volume, "failover_ms") || !node_on(vol, machine) ||
	    !json_is(copy_on(vol, machine), "role", "data") || is_async_on(vol, machine) ||
	    (json_is(copy_on(vol, machine), NEEDS_SERVICES, "yes") &&
	     !machine_has_services(machine)))
		return 0;
	if (json_flag(running_on(vol, machine), "client"))
		warn("warning: %s has a copy, but is a client, which never takes over. %s %s",
		     machine->name, "To make it a standby, run there: dstctl volume attach",
		     vol->name);
	if (running_on(vol, machine))
		return 0;
	if (json_array_size(services) && !machine_has_services(machine))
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

/* Gives a new copy its snapshot at once, if it needs one. A short resync may have to end first. */
int take_first_snapshot(struct pooled *vol, struct machine *machine)
{
	int i;

	if (!is_async_on(vol, machine))
		return 0;
	for (i = 0; i < FIRST_TRIES && !machine->away; i++) {
		if (!machine_run(&vol->cluster, machine, WORDS("snapshot", "auto", vol->name)) &&
		    json_array_size(machine->result))
			return 0;
		sleep(RETRY_SECONDS);
	}
	return refuse("the copy on %s has no whole snapshot yet. %s", machine->name,
		      "See 'dstctl status' there, and repeat the command");
}
