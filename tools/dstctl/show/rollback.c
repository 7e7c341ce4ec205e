// SPDX-License-Identifier: GPL-2.0
/*
 * What the status says about an unfinished rollback.
 */
#include "show/rollback.h"

/* Adds the problem "rollback-unfinished" to a primary or a standby that has it. */
void add_rollback_problem(json_t *volume)
{
	uint64_t mark = json_number(volume, "rollback");
	const char *name = json_text(volume, "name");
	json_t *problem;

	json_object_set_new(volume, "rollback_unfinished", json_boolean(mark));
	if (!mark)
		return;
	problem = add_problem(json_object_get(volume, "problems"), "rollback-unfinished",
			      "a rollback is unfinished, so the volume can't be opened. %s",
			      "If its command no longer runs, repeat it");
	add_command(problem, "dstctl snapshot rollback %s %08x", name, (uint32_t)mark);
}

/* Returns the new problem of a copy that belongs to the temporary clone of a rollback. */
json_t *add_rollback_clone(json_t *problems, const json_t *copy)
{
	const char *clone = json_text(copy, "volume");
	json_t *problem;

	problem = add_problem(problems, "rollback-clone", "%s %s %s. %s", clone,
			      "is a temporary clone for a rollback of volume",
			      json_text(copy, "rollback"),
			      "If that no longer runs, delete the clone");
	add_command(problem, "dstctl volume delete %s --force", clone);
	return problem;
}
