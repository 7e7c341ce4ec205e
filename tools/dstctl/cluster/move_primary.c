// SPDX-License-Identifier: GPL-2.0
/*
 * Makes another machine the primary of a volume in pools. No step uses force.
 */
#include <unistd.h>

#include "cluster/move.h"

#define TAKEOVER_MS	60000

/* Reads the state of a volume again, and lets its machines catch up. It must have a primary. */
int reopen(struct pooled *vol)
{
	return pooled_open(vol, vol->ctx, NULL) || check_runs(vol);
}

/**
 * save_on() - make a machine start a volume at boot if and only if it runs there now
 * @vol:	the volume
 * @machine:	whose pool may have no copy to start it from
 * @next:	a node that the volume has after the copy in that pool has left; or NULL
 *
 * Return: an exit status.
 */
int save_on(struct pooled *vol, struct machine *machine, const char *next)
{
	return machine_run(&vol->cluster, machine, WORDS("volume", "save", vol->name, next));
}

/* Starts a volume without a primary on a machine that has a copy. */
int start_on(struct pooled *vol, struct machine *machine)
{
	return machine_run(&vol->cluster, machine,
			   WORDS("volume", "assemble", vol->name, textf("export:%s", vol->copy))) ||
	       reopen(vol);
}

/* Stops a volume that is not open, and starts it on another machine. */
int restart_on(struct pooled *vol, struct machine *machine)
{
	struct machine *old = vol->primary;

	if (machine_run(&vol->cluster, old, WORDS("volume", "stop", vol->name)))
		return EXIT_REFUSED;
	if (!start_on(vol, machine))
		return save_on(vol, old, NULL);
	if (copy_on(vol, old) && !start_on(vol, old))
		return refuse("volume %s runs on %s again", vol->name, old->name);
	return refuse("volume %s is stopped on %s. 'dstctl config restore' starts it there",
		      vol->name, old->name);
}

/* Lets a standby take over, with the services of the volume. */
int demote_primary(struct pooled *vol)
{
	int64_t end;

	if (machine_run(&vol->cluster, vol->primary, WORDS("volume", "demote", vol->name)))
		return EXIT_REFUSED;
	/* On busy links, the standby may need some seconds. */
	for (end = now_ms() + TAKEOVER_MS; now_ms() < end; sleep(1)) {
		if (pooled_open(vol, vol->ctx, NULL))
			return EXIT_REFUSED;
		if (vol->primary)
			return 0;
	}
	return reopen(vol);
}
