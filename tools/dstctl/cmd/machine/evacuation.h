/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parts of "dstctl machine evacuate". Each volume is a job (cluster/crew.h) with these keys:
 * - "name", "uuid", and its "place" among all volumes as text
 * - "machines":	to reach with ssh
 * - "node":		the number of its node on the machine, while that has to move
 * - "async":		that node is asynchronous
 * - "copies":		how many work
 * - "primary":		its new primary, if any
 * - "to":		the machine that has got the node, if any
 * - "refused_by":	the pool that has just refused the node, if any
 */
#ifndef DSTCTL_EVACUATION_H
#define DSTCTL_EVACUATION_H

#include "cmd/snapshot/upkeep.h"

/**
 * struct evacuation - a machine to empty
 * @ctx:	the command line
 * @dry_run:	change nothing
 * @tag:	the value of the tag "evacuates", which a new copy has until its move is reported
 * @allowed:	the ids of the pools that may get nodes
 */
struct evacuation {
	const struct context *ctx;
	bool dry_run;
	const char *tag;
	json_t *allowed;
};

/* evacuate_volume.c */
struct machine *reach_evacuated(struct cluster *cluster, const char *name);
void tell_progress(const struct evacuation *e, const json_t *job, const char *text);
int prepare_evacuation(void *evacuation, json_t *job);
int complete_evacuation(void *evacuation, json_t *job);

#endif /* DSTCTL_EVACUATION_H */
