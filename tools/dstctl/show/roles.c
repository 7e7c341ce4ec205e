// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the role of this machine in a volume with failover, and whether a failover is possible.
 * All functions take a volume from volume_json(), with its "nodes" and "problems".
 */
#include <stdio.h>
#include <string.h>

#include "show/show.h"

const char *role_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	const char *primary = json_text(volume, "primary");
	uintmax_t standbys = json_number(volume, "standbys");

	if (!json_is(volume, "state", "standby"))
		sprintf(buf, "primary, with %ju standby%s", standbys, standbys == 1 ? "" : "s");
	else if (!json_flag(volume, "has_primary"))
		strcpy(buf, "standby, and it knows of no primary");
	else
		sprintf(buf, "standby, the primary is %.64s",
			*primary ? primary : "another machine");
	return buf;
}

/* Returns the "services" of a volume, or "" if it has none. A long list is cut. */
const char *services_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	const json_t *units = json_object_get(volume, "services");
	size_t len = 0, i;

	*buf = '\0';
	for (i = 0; i < json_array_size(units) && len < MESSAGE_SIZE; i++)
		len += (size_t)snprintf(buf + len, MESSAGE_SIZE - len, "%s%s", i ? ", " : "",
					json_string_value(json_array_get(units, i)));
	return buf;
}

static const char no_standby[] = "no machine stands by";

/* Returns true if the node would still work after the loss of this machine. */
static bool stays(const json_t *node)
{
	return !json_flag(node, "local") && node_works(node);
}

/* Returns true if a holder of the extent stays. */
static bool sample_stays(const json_t *sample, const json_t *nodes)
{
	const json_t *holders = json_object_get(sample, "nodes"), *index;
	size_t i;

	for (i = 0; (index = json_array_get(holders, i)); i++)
		if (stays(json_array_get(nodes, (size_t)json_integer_value(index))))
			return true;
	return false;
}

/* Returns true if some data is known to have no copy that stays. */
static bool lacks_remote_copy(const json_t *volume, const json_t *samples)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t held = 0;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		held += stays(node) ? json_number(node, "used") : 0;
	for (i = 0; i < json_array_size(samples); i++)
		if (!sample_stays(json_array_get(samples, i), nodes))
			return true;
	return held < json_number(volume, "size");
}

/* Returns why no standby could take over if this primary failed now, or NULL. */
static const char *why_no_failover(const json_t *volume, const json_t *samples)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t votes = 0;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		votes += stays(node) ||
			 (!json_flag(node, "local") && (json_is(node, "state", "syncing") ||
							json_is(node, "state", "trailing")));
	if (2 * votes <= json_array_size(nodes))
		return "too few nodes of other machines work";
	if (lacks_remote_copy(volume, samples))
		return "no other machine has a copy in sync";
	return json_number(volume, "standbys") ? NULL : no_standby;
}

/* Adds the problem "no-failover" to the volume of a primary. @samples may have some extents. */
void add_primary_problems(json_t *volume, const json_t *samples)
{
	const char *why = why_no_failover(volume, samples);
	json_t *problem;

	if (!why)
		return;
	problem = add_problem(json_object_get(volume, "problems"), "no-failover",
			      "no failover is possible: %s%s", why,
			      why == no_standby ? ". On another machine, run" : "");
	if (why == no_standby)
		add_command(problem, "dstctl volume attach %s", json_text(volume, "name"));
}

/* Adds all problems to the volume of a standby. Only its primary can do something for a node. */
void add_standby_problems(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	json_t *problems = json_object_get(volume, "problems"), *problem;
	const char *why = json_text(volume, "reason");
	size_t i;

	if (!json_flag(volume, "has_primary"))
		add_problem(problems, "no-primary", "no primary is known here%s",
			    *why ? ". One may run where this machine can't reach it" :
				   ". A standby takes over when the failover time has passed");
	if (*why)
		add_problem(problems, "no-failover", "this machine can't take over: %s", why);
	if (json_number(volume, "held"))
		add_problem(problems, "requests-wait", "requests that wait: %ju",
			    (uintmax_t)json_number(volume, "held"));
	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		if (!json_is(node, "state", "reconnecting"))
			continue;
		problem = add_problem(problems, "node-reconnecting",
				      "node %zu (%s) can't be used from here%s%s", i,
				      json_text(node, "where"),
				      *json_text(node, "reason") ? ": " : "",
				      json_text(node, "reason"));
		json_object_set_new(problem, "node", json_integer((json_int_t)i));
	}
}
