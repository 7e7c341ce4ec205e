// SPDX-License-Identifier: GPL-2.0
/*
 * sim: a write-behind copy must always hold a state that a crash could have left, unless it is
 * inconsistent. The same holds after it has lost its primary, and for a copy given up as slow.
 *
 * Cutting the power of the copy and assembling it alone would end its part in the scenario. So the
 * check uses a clone of its disk, on a machine of its own, while the scenario goes on.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sim.h"

#define EVERY 6 /* seconds between two checks of a copy that stays in write-behind mode */
#define LOG HISTORY_LOG ".clone"

static double began; /* of the history */
static unsigned int reached; /* were write-behind, and got all writes from before the history */
static unsigned int current; /* were in sync in this history, and have not been slow since */
static unsigned int unchecked; /* were write-behind since their last check, and are not in sync */

static struct side_check check;

void behind_restart(void)
{
	began = now();
	reached = 0;
	current = 0;
}

static int assemble_clone(struct dst_handle *dst)
{
	DST_OPTS(dst_recovery_cost, cost);
	DST_OPTS(dst_volume_assemble_opts, opts, .force_quorum = true, .accept_data_loss = true,
		 .cost = &cost);
	const char *device = stack_start(dst, CLONE);
	struct dst_volume_spec *spec = NULL;

	return dst_volume_spec__new(dst, VOLUME, NULL, NULL, &spec) ?:
	       dst_volume_spec__add_node(spec, device, NULL) ?:
	       dst_volume__assemble(dst, spec, &opts) ?: cost.mixed || cost.lost;
}

/* Runs in a process of its own. With @whole, DST has said that the copy is not inconsistent. */
static void check_clone(bool whole)
{
	static const char *log = LOG;
	struct dst_handle *dst = side_machine();
	struct status status;
	int result;

	if (assemble_clone(dst)) {
		say("    the clone of disk %u: %s", cloned, dst_handle__error(dst));
		if (whole)
			finding("write-behind disk %u can't be assembled alone", cloned);
	} else {
		status = status_of(dst, VOLUME);
		opt = (struct options){ .device = volume_device(&status), .logs = &log,
					.nr_logs = 1, .show = 20, .behind = true };
		result = command_check();
		fflush(stdout);
		if (result)
			finding("disk %u holds no state that a crash could have left", cloned);
	}
	stop_by_force(dst, VOLUME);
	stack_stop(dst, CLONE);
}

static void begin_check(unsigned int disk)
{
	const struct status *status = &volume.status;
	/* An older map may give it less than all extents. */
	bool whole = status->write_behind & BIT(disk) &&
		     (!volume.moves || status->lag_ms[disk] < (now() - volume.changed) * 1000);

	say("    disk %u is cloned, as after a power cut; its lag is %u ms", disk,
	    status->lag_ms[disk]);
	disk_clone(disk);
	unlink(LOG);
	if (link(HISTORY_LOG, LOG))
		fail("%s: %s", LOG, strerror(errno));
	unchecked &= ~BIT(disk);
	if (!side_check_fork(&check))
		return;
	check_clone(whole);
	_exit(0);
}

void behind_watch(void)
{
	const struct status *status = &volume.status;
	unsigned int due, disk;

	if (!volume.write_behind)
		return;
	for (disk = 0; disk < SHARED; disk++)
		if (status->write_behind & BIT(disk) &&
		    status->lag_ms[disk] < (now() - began) * 1000)
			reached |= BIT(disk);
	reached |= current & status->slow;
	unchecked |= current & status->slow;
	current = (current | status->in_sync) & ~status->slow & ~oracle_ruined();
	reached &= oracle_excuse() ? 0 : volume_copies() & ~oracle_ruined();
	unchecked = (unchecked | status->write_behind) & ~status->in_sync;
	due = reached & unchecked & ~status->write_behind;
	if (!due && now() > check.since + EVERY)
		due = reached & status->write_behind & status->lagging;
	due &= map_whole() & ~damage_hot_disks();
	if (!side_check_runs(&check, "the clone of a disk") && due && !oracle_may_lose_sectors() &&
	    log_has('A'))
		begin_check((unsigned int)__builtin_ctz(due));
}
