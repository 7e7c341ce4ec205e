// SPDX-License-Identifier: GPL-2.0
/*
 * Protects the snapshots of a volume from other commands while its rollback is unfinished.
 */
#include <errno.h>

#include "cmd/snapshot/snapshots.h"
#include "show/rollback.h"

/* A copy that was away may have an old mark. So the copies count only without a primary. */
static uint64_t find_mark(struct cluster *cluster)
{
	const json_t *volume, *copy;
	const struct machine *m;
	uint64_t mark = 0;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		volume = json_object_get(m->view, "volume");
		if (json_is(volume, "state", "active") || json_is(volume, "state", "degraded"))
			return json_number(volume, "rollback");
		copy = json_array_get(json_object_get(m->view, "copies"), 0);
		mark = mark ?: json_number(json_object_get(copy, "export"), "rollback");
	}
	return mark;
}

/* Refuses during a rollback that needs @snapshot. If that is NULL, during any rollback. */
int check_no_rollback(struct cluster *cluster, const char *volume, const json_t *snapshot)
{
	uint64_t mark = find_mark(cluster);
	const char *source = textf("%08x", (uint32_t)mark);

	if (!mark || (snapshot && !json_is(snapshot, "id", source) &&
		      !json_is(snapshot, "id", textf("%08x", rollback_before_id(mark)))))
		return 0;
	return refuse_with(EBUSY, "a rollback of volume %s is unfinished%s. %s %s %s'", volume,
			   snapshot ? ", and needs this snapshot" : "",
			   "First run 'dstctl snapshot rollback", volume, source);
}
