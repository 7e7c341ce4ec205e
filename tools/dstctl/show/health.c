// SPDX-License-Identifier: GPL-2.0
/*
 * Assesses a volume: is it healthy, degraded or down, and how many more failures can it take?
 */
#include <stdio.h>

#include "show/show.h"

#define NO_WRITES	"after a failover, writes would wait"

static const char *const health_names[] = { "healthy", "degraded", "down" };

/* Returns the health of a volume, after assess_volume(). */
enum health health_of(const json_t *volume)
{
	enum health health = HEALTHY;

	while (health < DOWN && !json_is(volume, "health", health_names[health]))
		health++;
	return health;
}

/*
 * Returns true if a node is in sync, and its disk works. The last copy stays in sync even if its
 * disk fails.
 */
bool node_works(const json_t *node)
{
	return json_is(node, "state", "in-sync") && json_number(node, "silent_ms") < SILENT_MS &&
	       !(json_flag(node, "needed") && json_flag(node, "failing"));
}

/* What the nodes of a volume add up to. */
struct node_counts {
	int64_t missing;	/* nodes with data that do not work */
	int64_t joining;	/* those of them that hold none, and are connecting or syncing */
	int64_t working;	/* nodes that hold data, and work */
	int64_t failing;	/* nodes that count for least_copies, but are silent or fail */
	int64_t witnesses;
	bool needs_one;		/* the volume can't go on without a certain node */
	bool lacks_one;		/* a node that the volume needs does not work */
	bool full;		/* a node has no space left */
};

static struct node_counts count_nodes(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	struct node_counts node_counts = { 0 };
	bool here, serves_last_copies;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		here = node_works(node);
		serves_last_copies = json_flag(node, "last_holder") &&
				     json_is(node, "state", "syncing");
		node_counts.witnesses += json_flag(node, "witness");
		node_counts.missing += !here && !json_flag(node, "witness") &&
				       !(json_is(node, "state", "write-behind") &&
					 json_flag(node, "asynchronous"));
		node_counts.joining += !json_flag(node, "witness") && !json_number(node, "used") &&
				       (json_is(node, "state", "connecting") ||
					json_is(node, "state", "syncing"));
		node_counts.working += (here || serves_last_copies) && json_number(node, "used");
		node_counts.failing += !here && json_number(node, "used") &&
				       json_is(node, "state", "in-sync");
		node_counts.full |= json_flag(node, "full");
		node_counts.needs_one |= json_flag(node, "needed");
		node_counts.lacks_one |= json_flag(node, "needed") && !here && !serves_last_copies;
	}
	return node_counts;
}

/* Returns how many nodes with data are not in sync. */
uint64_t missing_copies(const json_t *volume)
{
	return (uint64_t)count_nodes(volume).missing;
}

uint64_t data_nodes(const json_t *volume)
{
	return json_number(volume, "nr_nodes") - (uint64_t)count_nodes(volume).witnesses;
}

/* Returns true if the volume has copies that a scrub can compare. */
bool can_compare(const json_t *volume)
{
	return json_number(volume, "region_size") && json_number(volume, "copies") > 1;
}

/* Returns true if a scrub has something to check. */
bool can_scrub(const json_t *volume)
{
	return can_compare(volume) ||
	       (json_number(volume, "region_size") && json_flag(volume, "checksums"));
}

/* Returns how many working copies each extent has for sure. */
static int64_t least_copies(const json_t *volume, const struct node_counts *node_counts)
{
	if (json_flag(volume, "raw"))
		return !node_counts->missing;
	return (int64_t)json_number(volume, "least_copies") - node_counts->failing;
}

int64_t working_copies(const json_t *volume)
{
	struct node_counts node_counts = count_nodes(volume);

	return least_copies(volume, &node_counts);
}

/* Returns true if some extent has too few working copies for sure. */
static bool lacks_copies(const json_t *volume, const struct node_counts *node_counts)
{
	uint64_t wanted = json_number(volume, "min_copies");

	if (json_flag(volume, "raw"))
		return node_counts->missing;
	return json_number(volume, "least_copies") < wanted ||
	       (uint64_t)node_counts->working + 1 < wanted + holders_needed(volume);
}

/*
 * Returns how many nodes may fail, whichever they are. A running volume needs min_copies of each
 * extent, and half of the votes.
 */
static int64_t tolerated_failures(const json_t *volume, const struct node_counts *node_counts)
{
	int64_t copies =
		least_copies(volume, node_counts) - (int64_t)json_number(volume, "min_copies");
	int64_t votes = (int64_t)json_number(volume, "spare_votes");

	if (json_flag(volume, "metadata") && votes < copies)
		copies = votes;
	/* A standby knows only whether the primary may fail. */
	if (json_is(volume, "state", "standby"))
		return !*json_text(volume, "reason");
	return node_counts->needs_one || copies < 0 ? 0 : copies;
}

static bool has_problem(const json_t *volume, const char *code)
{
	return json_find(json_object_get(volume, "problems"), "code", code);
}

static bool has_standby_problem(const json_t *volume)
{
	return has_problem(volume, "no-failover") || has_problem(volume, "no-route") ||
	       has_problem(volume, "standby-lacks-policy") ||
	       has_problem(volume, "standby-lacks-copies");
}

/* For a standby. */
static bool has_data_problem(const json_t *volume)
{
	return json_number(volume, "mismatched") || json_number(volume, "unreadable") ||
	       has_problem(volume, "primary-troubled");
}

static enum health assess(const json_t *volume, const struct node_counts *node_counts)
{
	bool degraded = json_is(volume, "state", "degraded");

	if (json_flag(volume, "users_outdated") || json_number(volume, "rollback"))
		return DOWN;
	if (json_is(volume, "state", "standby"))
		return !json_flag(volume, "has_primary") ? DOWN :
		       has_standby_problem(volume) || node_counts->missing ||
		       has_problem(volume, "requests-failed") || has_data_problem(volume) ?
		       DEGRADED : HEALTHY;
	/* A degraded volume may have a quorum, but no copy of some sectors. */
	if ((!degraded && !json_is(volume, "state", "active")) || node_counts->lacks_one ||
	    lacks_copies(volume, node_counts) || json_flag(volume, "writes_lost") ||
	    json_number(volume, "unavailable") || *json_text(volume, "journal_trouble"))
		return DOWN;
	if (json_number(volume, "mismatched") || json_number(volume, "unreadable") ||
	    json_number(volume, "failed_writes") || node_counts->full ||
	    json_number(volume, "lost_extents") || has_standby_problem(volume) ||
	    has_problem(volume, "copies-moving-apart"))
		return DEGRADED;
	return degraded || node_counts->missing > node_counts->joining ? DEGRADED : HEALTHY;
}

static const char *mismatch_text(const json_t *volume)
{
	return has_parity(volume) ? "the parity does not match the data" : "the copies differ";
}

static json_t *summarize(const json_t *volume, enum health health, int64_t tolerated)
{
	const char *more = health == DEGRADED ? " more" : "";

	if (json_flag(volume, "users_outdated"))
		return json_string("its users must close it");
	if (json_number(volume, "rollback"))
		return json_string("a rollback is unfinished");
	if (health != DOWN && has_problem(volume, "requests-failed"))
		return json_string("requests have failed");
	if (json_is(volume, "state", "standby"))
		return json_string(has_problem(volume, "split-brain") ? "split brain" :
				   has_problem(volume, "no-route") ? "can't reach the primary" :
				   health == DOWN ? "no primary" :
				   json_number(volume, "mismatched") ? mismatch_text(volume) :
				   has_data_problem(volume) ? "the primary reports a problem" :
				   json_flag(volume, "client") ? "a client" :
				   has_problem(volume, "no-failover") ? "can't take over" :
				   has_problem(volume, "standby-lacks-copies") ? NO_WRITES :
				   "ready to take over");
	if (has_problem(volume, "no-copy-left"))
		return json_string("its last copy does not work");
	if (health == DOWN && json_is(volume, "state", "no-quorum"))
		return json_string("no quorum");
	if (json_flag(volume, "writes_lost"))
		return json_string("writes may be lost");
	if (has_problem(volume, "too-few-copies"))
		return json_sprintf("too few %s for writes", holders_word(volume));
	if (has_problem(volume, "journal-stalled"))
		return json_string("its journal is stalled");
	if (health == DOWN &&
	    (json_is(volume, "state", "degraded") || json_is(volume, "state", "active")))
		return json_string(has_parity(volume) ? "some data has too few shards that work" :
							"some data has no copy that works");
	if (health == DOWN)
		return json_string(json_text(volume, "state"));
	if (json_number(volume, "lost_extents"))
		return json_string("some data is lost");
	if (json_number(volume, "unreadable"))
		return json_string("some data can't be read");
	if (has_problem(volume, "node-full"))
		return json_string("a disk has no space left");
	if (json_number(volume, "failed_writes"))
		return json_string("some data can't be written");
	if (json_number(volume, "mismatched") && json_is(volume, "state", "active"))
		return json_string(mismatch_text(volume));
	if (has_problem(volume, "no-failover") && json_is(volume, "state", "active"))
		return json_string("no failover is possible");
	if (has_problem(volume, "no-route"))
		return json_string("a standby has no service");
	if (has_problem(volume, "standby-lacks-copies") && json_is(volume, "state", "active"))
		return json_string(NO_WRITES);
	if (tolerated)
		return survival_text(volume, more);
	if (json_number(volume, "copies") == 1)
		return json_string("no redundancy");
	return json_sprintf("one%s failure can stop it", more);
}

static json_t *describe_layout(const json_t *volume, const struct node_counts *node_counts)
{
	int copies = (int)json_number(volume, "copies"), witnesses = (int)node_counts->witnesses;
	int nodes = (int)json_number(volume, "nr_nodes") - witnesses;
	char spread[32] = "", votes[32] = "", text[64];

	if (nodes != copies)
		snprintf(spread, sizeof(spread), " on %d nodes", nodes);
	if (witnesses)
		snprintf(votes, sizeof(votes),
			 witnesses > 1 ? " and %d witnesses" : " and a witness", witnesses);
	return json_sprintf("%s%s%s", redundancy_text(volume, text), spread, votes);
}

/* Returns the policy of a volume, or "raw". */
const char *kind_of(const json_t *volume)
{
	return json_flag(volume, "raw") ? "raw" : json_text(volume, "policy");
}

/*
 * Adds "health", "tolerated_failures", "summary" and "layout" to a volume. @volume is from
 * volume_json(), with its "nodes".
 */
void assess_volume(json_t *volume)
{
	struct node_counts node_counts = count_nodes(volume);
	enum health health = assess(volume, &node_counts);
	int64_t tolerated = health == DOWN ? 0 : tolerated_failures(volume, &node_counts);

	json_object_set_new(volume, "health", json_string(health_names[health]));
	json_object_set_new(volume, "tolerated_failures", json_integer(tolerated));
	json_object_set_new(volume, "failover_blocked",
			    json_boolean(json_number(volume, "failover_ms") &&
					 has_standby_problem(volume)));
	if (!json_is(volume, "state", "standby"))
		add_survival(volume, tolerated, !node_counts.failing);
	json_object_set_new(volume, "summary", summarize(volume, health, tolerated));
	json_object_set_new(volume, "layout", describe_layout(volume, &node_counts));
}
