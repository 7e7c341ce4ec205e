/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The snapshots of one volume on all machines, as rules/snapshots.c needs them.
 */
#ifndef DSTCTL_HISTORY_H
#define DSTCTL_HISTORY_H

#include "cmd/snapshot/snapshots.h"
#include "rules/snapshots.h"

/**
 * struct history - the snapshots of one volume, which may be deleted
 * @vol:	has the views of the machines. It has no primary if it is deleted
 * @homes:	the ids of further pools for the snapshots of a deleted volume, or NULL
 * @sites:	enum site, for each machine
 * @may_drop:	healing is on, or a person has given the command
 * @snapshots:	one ready LV for each, the newest first
 */
struct history {
	struct pooled *vol;
	const json_t *homes;
	uint8_t sites[MAX_MACHINES];
	bool may_drop;
	json_t *snapshots;
};

bool has_copies(const struct pooled *vol);
void read_history(struct history *h, bool is_order);
void view_snapshot(struct snapshot_view *view, const struct history *h, const json_t *snapshot);
bool has_chores(const struct history *h);
const char *awaited_upgrade(const struct history *h);
json_t *assess_history(const struct history *h);

#endif /* DSTCTL_HISTORY_H */
