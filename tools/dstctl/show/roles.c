// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the role of this machine in a volume with failover, and whether a failover is possible.
 * All functions take a volume from volume_json(), with its "nodes" and "problems".
 */
#include <stdio.h>
#include <string.h>

#include "common/advice.h"
#include "show/show.h"

const char *role_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	const char *primary = json_text(volume, "primary");
	uintmax_t standbys = json_number(volume, "standbys");

	if (!json_is(volume, "state", "standby") && !standbys && json_flag(volume, "has_standby"))
		strcpy(buf, "primary, with 0 standbys that are ready");
	else if (!json_is(volume, "state", "standby"))
		sprintf(buf, "primary, with %ju standby%s", standbys, standbys == 1 ? "" : "s");
	else if (!json_flag(volume, "has_primary"))
		strcpy(buf, "standby, and it knows of no primary");
	else
		sprintf(buf, "standby, the primary is %.64s",
			*primary ? primary : "another machine");
	return buf;
}

static const char *writer_name(const json_t *volume, const char *key, const char *host)
{
	if (!json_number(volume, key))
		return "nobody";
	if (json_number(volume, key) == json_number(volume, "ticket"))
		return "this machine";
	return *json_text(volume, host) ? json_text(volume, host) : "another machine";
}

/* Says who may write to a guest's disk. Returns "shared" or "" for other volumes. */
const char *writers_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	bool has_next = json_number(volume, "next_ticket");

	if (!json_flag(volume, "guest"))
		return json_flag(volume, "shared") ? "shared" : "";
	if (!json_number(volume, "writer_ticket") && !has_next)
		return "a guest's disk without a writer";
	sprintf(buf, "a guest's disk, written by %.64s%s%.64s",
		writer_name(volume, "writer_ticket", "writer"),
		has_next ? " and next by " : "",
		has_next ? writer_name(volume, "next_ticket", "next_writer") : "");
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

/* Both the primary and the standby report these. @who is the standby. */
static void add_common_problems(json_t *volume, const char *who)
{
	json_t *problems = json_object_get(volume, "problems");
	const char *name = json_text(volume, "name");

	/* With parity, advise a node with data: one of two machines seldom has enough shards. */
	if (*json_text(volume, "no_failover") && count_machines(volume, true) < 3)
		add_command(add_problem(problems, "no-witness", "%s. On the primary, run",
					"failover needs nodes on three machines"),
			    "dstctl node add %s %sdst://HOST/EXPORT", name,
			    has_parity(volume) ? "" : "--witness ");
	if (json_flag(volume, "no_route") && !json_flag(volume, "split_brain"))
		add_command(add_problem(problems, "no-route",
					"%s can't reach the primary, so its requests wait. %s. %s",
					who, "Check the link and the primary's export",
					"Or, on a machine that all reach, run"),
			    "dstctl volume promote %s", name);
	if (json_flag(volume, "users_outdated") && json_flag(volume, "guest"))
		add_problem(problems, "users-outdated",
			    "it may lack writes that its guest here has made or seen. Requests fail until the guest has closed it. End the guest, and start it again");
	else if (json_flag(volume, "users_outdated"))
		add_problem(problems, "users-outdated",
			    "it was started without a quorum while it was open here, and may lack what its users have seen. Requests fail until all have closed it. Unmount it, and mount it again");
	if (json_flag(volume, "standby_lacks_copies"))
		add_command(add_problem(problems, "standby-lacks-copies",
					"%s could take over, but %s. %s. %s", who,
					"writes would wait then, because of min_copies",
					"Each extent needs so many copies beside the primary's",
					"To accept fewer, run on the primary"),
			    "dstctl volume set %s --param min_copies=%u", name,
			    (uint32_t)json_number(volume, "min_copies") - 1);
	if (json_flag(volume, "standby_lacks_policy") && !json_flag(volume, "policy_missing"))
		add_command(add_problem(problems, "standby-lacks-policy",
					"%s lacks the policy, so %s. On the standby, run", who,
					"nothing would heal after a failover"),
			    "dstctl policy load %s", json_text(volume, "policy"));
}

/* Adds what the standbys say to the problems of a primary. */
void add_primary_problems(json_t *volume)
{
	const char *why = json_text(volume, "no_failover");
	/* Advise no new standby while a node is missing: its machine may have had one. */
	bool alone = *why && !json_flag(volume, "has_standby") && !missing_copies(volume);
	json_t *problem = NULL;

	if (*why)
		problem = add_problem(json_object_get(volume, "problems"), "no-failover",
				      "no failover is possible: %s%s", why,
				      alone ? ". On another machine, run" :
				      json_flag(volume, "has_standby") ?
				      ". See also the status on the standby" : "");
	if (alone)
		add_command(problem, "dstctl volume attach %s", json_text(volume, "name"));
	/* The primary can't tell a client from a standby that abstains for another reason. */
	if (*why && json_flag(volume, "shared") && json_flag(volume, "has_standby") &&
	    !missing_copies(volume)) {
		add_advice(problem, "A client never takes over. To make it a standby, run there");
		add_command(problem, "dstctl volume attach %s", json_text(volume, "name"));
	}
	add_common_problems(volume, "a standby");
}

static uint32_t advice_of(const json_t *volume)
{
	uint32_t advice = DST_ADVICE_NONE;

	while (strcmp(dst_advice__name(advice), "unknown") &&
	       !json_is(volume, "advice", dst_advice__name(advice)))
		advice++;
	return advice;
}

static void send_to_primary(json_t *problem, const json_t *volume)
{
	add_advice(problem, "For the details and the repair, run on the primary");
	add_command(problem, "dstctl status %s", json_text(volume, "name"));
}

/* Returns true if the primary reports a problem through all nodes but those of its own machine. */
static bool is_troubled(const json_t *volume)
{
	const json_t *node, *calm = NULL;
	size_t troubled = 0, i;

	for_each_node(volume, i, node) {
		troubled += json_flag(node, "troubled");
		if (!node_works(node) || json_flag(node, "troubled"))
			continue;
		if (calm && json_number(calm, "machine") != json_number(node, "machine"))
			return false;
		calm = node;
	}
	return troubled > 1;
}

/* Adds what the primary has found wrong with the data. A failover would not mend it. */
static void add_data_problems(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems");
	uint64_t unreadable = json_number(volume, "unreadable");
	uint64_t mismatched = json_number(volume, "mismatched");
	char size[32];

	if (mismatched)
		send_to_primary(add_problem(problems, "copies-differ",
					    "a scrub has found that %s differ. The wrong version may be on this machine",
					    size_text(mismatched, size)), volume);
	if (unreadable > json_number(volume, "failed_reads"))
		send_to_primary(add_problem(problems, "data-unreadable",
					    "%s have sectors that can't be read",
					    size_text(unreadable, size)), volume);
	if (!mismatched && !unreadable && is_troubled(volume))
		send_to_primary(add_problem(problems, "primary-troubled",
					    "the primary reports a problem with the data or disks"),
				volume);
}

/* Adds what the primary has found wrong with a node that this machine reaches. */
static void add_reported_problem(json_t *volume, const json_t *node)
{
	bool outdated = json_is(node, "state", "outdated") && json_flag(volume, "has_primary");
	json_t *problem;

	if (!outdated && (!json_flag(node, "troubled") || is_troubled(volume)))
		return;
	problem = add_problem(json_object_get(volume, "problems"),
			      outdated ? "node-outdated" : "node-troubled", "node %ju (%s): %s",
			      (uintmax_t)json_number(node, "index"), json_text(node, "where"),
			      outdated ? "the primary goes on without it" :
					 "the primary reports a problem with its disk");
	json_object_set(problem, "node", json_object_get(node, "index"));
	send_to_primary(problem, volume);
}

/* Adds all problems to the volume of a standby. Only its primary can do something for a node. */
void add_standby_problems(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	json_t *problems = json_object_get(volume, "problems"), *problem;
	const char *why = json_text(volume, "reason");
	size_t i;

	if (!json_flag(volume, "has_primary") && *why && !json_flag(volume, "client"))
		add_problem(problems, "no-primary", "no primary is known here. %s. %s",
			    "One may run where this machine can't reach it",
			    "If the other machines are lost for good, 'dstctl volume recover' says what it costs to go on");
	else if (!json_flag(volume, "has_primary"))
		add_problem(problems, "no-primary", "no primary is known here. %s",
			    "A standby takes over when the failover time has passed");
	if (*why && !json_flag(volume, "client"))
		add_problem(problems, "no-failover", "this machine can't take over: %s%s", why,
			    advice_for(advice_of(volume), json_text(volume, "name")));
	if (json_flag(volume, "split_brain"))
		add_problem(problems, "split-brain", "%s. %s. %s",
			    "if another machine runs the volume, follow its status, or stop it there",
			    "Otherwise choose the side to keep, and run 'dstctl node resolve' for a node of the other side",
			    "All writes of that other side are lost");
	add_common_problems(volume, "this machine");
	add_data_problems(volume);
	if (json_number(volume, "held"))
		add_problem(problems, "requests-wait", "requests that wait: %ju",
			    (uintmax_t)json_number(volume, "held"));
	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		if (!json_is(node, "state", "reconnecting")) {
			add_reported_problem(volume, node);
			continue;
		}
		problem = add_problem(problems, "node-reconnecting",
				      "node %ju (%s) can't be used from here%s%s",
				      (uintmax_t)json_number(node, "index"),
				      *json_text(node, "where") ? json_text(node, "where") :
								  "not given",
				      *json_text(node, "reason") ? ": " : "",
				      json_text(node, "reason"));
		json_object_set(problem, "node", json_object_get(node, "index"));
		if (advise_key(problem, json_text(node, "where"), advice_of(node)))
			continue;
		if (advice_of(node) == DST_ADVICE_FIREWALL) {
			add_advice(problem, advice_for(DST_ADVICE_FIREWALL, "") + strlen(". "));
			continue;
		}
		/* A standby believes no address that only one node names. */
		if (*json_text(node, "where") && !(*why && json_flag(volume, "has_primary")))
			continue;
		if (json_flag(node, "witness") &&
		    is_pool_address(json_text(node, "where"), json_text(volume, "uuid")))
			continue;
		if (!strncmp(json_text(node, "where"), "export:", strlen("export:"))) {
			send_to_primary(problem, volume);
			continue;
		}
		add_advice(problem,
			   "If the status on the primary shows a disk that is not listed here, give its address");
		add_command(problem, "dstctl volume attach %s ITS-DISK", json_text(volume, "name"));
	}
}
