/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Fills the views of rules/rules.h from what the machines say, and words the decisions. The index
 * of a machine in a view is that in its struct cluster.
 *
 * These are the shared settings (remote/settings.c), with their keys:
 * - "cluster":		"heal" and "heal_after", in seconds
 * - "machine:HOST":	"zone", "maintenance" and "evacuated"
 * - "volume:UUID":	"heal"
 * - "schedule:UUID":	"hourly", "daily", "weekly" and "monthly"
 * - "move:UUID":	"phase", "cause", "reason", the uuid of the old "node", the id of the new
 *			"pool" and its "address", "in_place", "witness", the "spare" copies, a "tag"
 *			for the new copy, and "returns" as in struct move
 */
#ifndef DSTCTL_VIEW_H
#define DSTCTL_VIEW_H

#include "cluster/move.h"

#define HEAL_AFTER	600	/* seconds, by default */

/**
 * struct survey - all machines, and the volumes that run on them
 * @cluster:	the machines. The result of each is its "machine list --local", or NULL
 * @view:	of them
 * @nr:		the number of volumes
 * @statuses:	of each, from its primary
 * @volumes:	the view of each
 */
struct survey {
	struct cluster cluster;
	struct cluster_view view;
	int nr;
	json_t *statuses;
	struct volume_view *volumes;
};

/* view.c */
bool is_off(const json_t *entry, const char *key);
void view_settings(struct cluster_view *view, const json_t *settings);
void view_machines(struct cluster_view *view, struct cluster *cluster, const json_t *settings);
void view_volume(struct volume_view *volume, const json_t *status, const json_t *settings,
		 const json_t *memory);
void locate_nodes(struct volume_view *volume, const json_t *status, struct cluster *cluster);
const json_t *node_in(const json_t *status, int node);
const char *node_text(const json_t *status, const json_t *node);
const json_t *move_of(const json_t *settings, const char *uuid);
bool is_its_turn(const json_t *settings, const char *uuid);
json_t *in_turn(const json_t *jobs, const json_t *settings);
void view_move(struct volume_view *volume, const json_t *status, struct cluster *cluster,
	       const json_t *settings);
void describe_move(json_t *entry, struct survey *survey, int volume, const struct decision *d);
void set_phase(json_t *entry, enum move_phase phase);

/* survey.c */
json_t *pools_in(const json_t *result);
json_t *from_all_pools(const json_t *result, const char *key);
bool may_hide_copy(const json_t *result, const char *volume);
void view_pools(struct machine_view *view, const struct machine *machine);
int survey_take(struct survey *survey, const json_t *memory);
int survey_lock(struct survey *survey);
json_t *machines_of(struct survey *survey, const char *uuid);
void survey_end(struct survey *survey);

/* explain.c */
const char *lack_text(const struct cluster_view *view, const struct wish *wish, int machine);
const char *lacks_text(const struct cluster_view *view, const struct wish *wish);
const char *wait_text(const struct cluster_view *view, const json_t *status,
		      const struct decision *d);

#endif /* DSTCTL_VIEW_H */
