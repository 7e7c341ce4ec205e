// SPDX-License-Identifier: GPL-2.0
/*
 * Describes each problem of a volume: what is wrong, what happens next, and the commands that help.
 * A problem is a JSON object with "code", "text", "commands", and perhaps "node". The code stays
 * the same in later versions.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show/show.h"
#include "show/votes.h"

#define SECTOR_LIST "'dstctl map'"

/* Appends a problem to an array, and returns it. */
json_t *add_problem(json_t *problems, const char *code, const char *format, ...)
{
	char text[MESSAGE_SIZE];
	json_t *problem;
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	problem = json_pack("{s:s, s:o, s:[]}", "code", code, "text", text_json(text), "commands");
	return json_array_append_new(problems, problem) ? NULL : problem;
}

/* Adds a sentence to a problem. */
void add_advice(json_t *problem, const char *advice)
{
	json_object_set_new(problem, "text",
			    json_sprintf("%s. %s", json_text(problem, "text"), advice));
}

void add_command(json_t *problem, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_array_append_new(json_object_get(problem, "commands"), json_vsprintf(format, args));
	va_end(args);
}

const char *wait_or_fail(const struct dst_volume_info *volume)
{
	return volume->no_wait ? "fail" : "wait";
}

static const char *unreadable(const struct dst_volume_info *volume)
{
	return volume->data_shards ? "can't be read or rebuilt" : "no copy can read";
}

static void add_too_few_copies(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;

	if (!volume->too_few_copies)
		return;
	problem = add_problem(problems, "too-few-copies", "writes %s until %u %s are in sync",
			      wait_or_fail(volume),
			      volume->min_copies + (volume->data_shards ?: 1) - 1,
			      volume->data_shards ? "shards" : "copies");
	add_advice(problem, "Or accept that new data has less redundancy");
	add_command(problem, "dstctl volume set %s --param min_copies=%u", volume->name,
		    volume->min_copies - 1);
}

static void add_state_problem(json_t *problems, const struct dst_volume_info *volume)
{
	const char *code = dst_volume_state__name(volume->state);

	switch (volume->state) {
	case DST_VOLUME_STATE_ACTIVE:
	case DST_VOLUME_STATE_DEGRADED:
		/* The problems of the nodes explain the rest. */
		add_too_few_copies(problems, volume);
		if (volume->quiesce_ms)
			add_problem(problems, "quiesced",
				    "quiesced for a snapshot: writes wait for up to %u s more",
				    (volume->quiesce_ms + 999) / 1000);
		break;
	case DST_VOLUME_STATE_NO_QUORUM:
		if (volume->has_votes) {
			add_problem(problems, "no-commit",
				    "a disk can't store the metadata. Requests %s",
				    wait_or_fail(volume));
			break;
		}
		add_problem(problems, code, "%u of %u %s. Requests %s until more nodes are back",
			    volume->votes, volume->nr_votes,
			    !are_enough_votes(volume->votes, volume->nr_votes) ? "votes" :
			    "nodes are there, but the nodes of a machine share one vote",
			    wait_or_fail(volume));
		break;
	case DST_VOLUME_STATE_FENCED:
		add_command(add_problem(problems, code,
					"%s. Requests fail. Unmount it, and stop it",
					*volume->reason ? volume->reason : "taken over elsewhere"),
			    "dstctl volume stop %s", volume->name);
		break;
	default:
		add_problem(problems, code, "%s", *volume->reason ? volume->reason : code);
	}
}

/* Returns true if a recovery could use the disk of a node, although it may not be in sync. */
static bool is_usable(const json_t *node)
{
	if (json_is(node, "state", "outdated"))
		return !json_flag(node, "abandoned") && *json_text(node, "where") &&
		       (json_flag(node, "local") ? !json_flag(node, "last_holder") :
						   json_number(node, "connections"));
	return node_works(node) || json_is(node, "state", "syncing") ||
	       json_is(node, "state", "write-behind") || json_is(node, "state", "suspended");
}

static void advise_dry_run(json_t *problem, const json_t *volume)
{
	const char *name = json_text(volume, "name"), *where;
	char places[MESSAGE_SIZE] = "";
	const json_t *node;
	size_t len = 0, i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node) {
		where = json_text(node, "where");
		if (is_usable(node) && len < sizeof(places))
			len += (size_t)snprintf(places + len, sizeof(places) - len, " %s%s%s",
						shell_quote(where), where, shell_quote(where));
	}
	if (has_parity(volume) && json_find(json_object_get(volume, "nodes"), "state", "syncing"))
		add_advice(problem,
			   "COPY WHAT YOU CAN STILL READ: stopping the volume may undo the last few MiB of a resync");
	add_advice(problem, "If disks are lost for good, stop the volume. ITS USERS GET ERRORS");
	add_advice(problem, "Then see what it costs to start it without them");
	add_command(problem, "dstctl volume stop %s --force", name);
	add_command(problem, "dstctl volume recover %s%s", name,
		    len < sizeof(places) ? places : "");
}

/* Adds the way out to the problem "no-quorum" of a volume, if its "nodes" have some data. */
void advise_no_quorum(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems");
	json_t *problem = json_find(problems, "code", "no-quorum");
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t held = 0;
	size_t i;

	/* If the survivor of a pair can't store a record, only the operator can go on. */
	for (i = 0; !problem && (node = json_array_get(nodes, i)); i++)
		if (json_flag(node, "failing"))
			problem = json_find(problems, "code", "no-commit");
	for (i = 0; problem && (node = json_array_get(nodes, i)); i++)
		held += node_works(node) ? json_number(node, "used") : 0;
	if (problem && has_parity(volume) && json_is(problem, "code", "no-commit"))
		add_advice(problem,
			   "If that disk can still be read, stop the volume, copy the disk, and assemble with the copy");
	if (held)
		advise_dry_run(problem, volume);
}

/* Adds the last resort to a mirror whose only copy in sync has a disk that fails or hangs. */
void advise_rescue(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t broken = 0;
	bool other = false;
	json_t *problem;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)) && !json_flag(node, "witness"); i++) {
		if (node_works(node))
			return;
		if (json_is(node, "state", "in-sync"))
			broken++;
		else if (*json_text(node, "where") && !json_is(node, "state", "failed") &&
			 json_number(node, "used") >= json_number(volume, "size"))
			other = true;
	}
	if (broken != 1 || !other || has_parity(volume))
		return;
	/* A node that is replaced now could not be used by a recovery any more. */
	for (i = 0; (problem = json_array_get(json_object_get(volume, "problems"), i)); i++)
		if (json_is(problem, "code", "node-outdated"))
			json_array_clear(json_object_get(problem, "commands"));
	problem = add_problem(json_object_get(volume, "problems"), "no-copy-left",
			      "the only copy in sync does not work. Repair its disk if you can");
	add_advice(problem, "The last resort is another copy. ITS DATA IS OLD");
	add_advice(problem, "Bring all other nodes back, so that DST can take the best one");
	advise_dry_run(problem, volume);
}

/* Returns true if a node that holds data does not work, and was not abandoned. */
static bool misses_holder(const json_t *nodes, bool needed)
{
	const json_t *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_number(node, "used") && !node_works(node) &&
		    !json_flag(node, "abandoned") && !json_is(node, "state", "syncing") &&
		    (!needed || json_flag(node, "needed")))
			return true;
	return false;
}

/*
 * Returns true if requests for unavailable data fail, and false if they wait. With parity, they
 * wait for a needed node that is suspended, even with --no-wait.
 */
static bool fails_fast(const json_t *volume)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node)
		if (has_parity(volume) && json_flag(node, "needed") &&
		    json_is(node, "state", "suspended"))
			return false;
	return json_flag(volume, "no_wait");
}

static void add_bad_disks_problem(json_t *volume)
{
	json_t *problem = add_problem(json_object_get(volume, "problems"), "no-copy-in-sync",
				      "some data %s disks that do not work. Repair them",
				      has_parity(volume) ? "needs" : "is only on");

	if (has_parity(volume))
		add_advice(problem,
			   "First bring back the missing nodes, including outdated ones. If the disks only fail writes, nothing is lost, and you may also replace these nodes");
	advise_dry_run(problem, volume);
}

static void add_rescue_problem(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems");
	const json_t *nodes = json_object_get(volume, "nodes");
	uint64_t unavailable = json_number(volume, "unavailable");
	const char *outcome = fails_fast(volume) ? "fail" : "wait";
	char size[32];

	size_text(unavailable, size);
	if (unavailable && misses_holder(nodes, false))
		advise_dry_run(add_problem(problems, "no-copy-in-sync",
					   "%s have %s in sync, so requests for them %s. Bring their nodes back",
					   size, has_parity(volume) ? "too few shards" : "no copy",
					   outcome), volume);
	else if (unavailable && has_parity(volume))
		add_problem(problems, "no-holder",
			    "%s have too few shards in sync. Writes to them %s until a resync or healing has rebuilt enough",
			    size, outcome);
	else if (unavailable)
		add_problem(problems, "no-holder",
			    "%s are unwritten, and have no node in service. Writes to them %s until they have one",
			    size, outcome);
	else if (misses_holder(nodes, true) && !json_find(problems, "code", "no-copy-left"))
		add_bad_disks_problem(volume);
}

static void add_journal_problem(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems"), *problem;
	const char *why = json_text(volume, "journal_trouble");

	if (!*why)
		return;
	problem = add_problem(problems, "journal-stalled", "%s", why);
	add_advice(problem, "DST keeps trying. Repair the nodes that fail or are missing");
	if (json_find(problems, "code", "node-full") ||
	    json_find(problems, "code", "no-copy-in-sync"))
		return;
	advise_dry_run(problem, volume);
	add_advice(problem, "If only the journal can't be read, add --without-journal");
}

/* The status can't tell damage from an old version, or from a sector that its disk can't read. */
static void advise_accepting_damage(json_t *problem, const json_t *volume, const json_t *node)
{
	uintmax_t number = json_number(node, "index");
	char text[MESSAGE_SIZE];

	snprintf(text, sizeof(text),
		 "The command for that is 'dstctl volume clear --sectors'. But node %ju may still have them, and a scrub tries its disk again. Or accept what it has, although its version MAY BE OLD OR DAMAGED",
		 number);
	add_advice(problem, text);
	json_array_clear(json_object_get(problem, "commands"));
	add_command(problem, "dstctl volume scrub %s --repair --source %ju --accept-data-loss",
		    json_text(volume, "name"), number);
}

/* @node may still have the sectors of the problem @code, and a write would destroy that chance. */
static void advise_against_writing(json_t *volume, const char *code, const json_t *node)
{
	json_t *problem = json_find(json_object_get(volume, "problems"), "code", code);
	char text[MESSAGE_SIZE];

	if (!problem)
		return;
	if (has_parity(volume) && (json_is(node, "state", "in-sync") ||
				   json_is(node, "state", "syncing"))) {
		snprintf(text, sizeof(text),
			 "Before that, 'dstctl node salvage --range' can copy what node %ju has of them, which MAY BE OLD. To give them up",
			 (uintmax_t)json_number(node, "index"));
		add_advice(problem, text);
		return;
	}
	if (json_flag(volume, "checksums") && json_is(node, "state", "in-sync")) {
		advise_accepting_damage(problem, volume, node);
		return;
	}
	json_array_clear(json_object_get(problem, "commands"));
	json_object_set_new(problem, "text",
			    json_sprintf("%s. But node %ju may still have them",
					 json_text(problem, "text"),
					 (uintmax_t)json_number(node, "index")));
	if (json_is(node, "state", "in-sync"))
		add_advice(problem,
			   "A scrub tries its disk again. If it has missed writes, its version MAY BE OLD. To take that, run a repair with it as --source");
	else
		add_advice(problem, "Bring it back first");
}

static void add_kept_problem(json_t *volume, const json_t *node)
{
	json_t *problem = add_problem(json_object_get(volume, "problems"), "node-kept",
				      "node %ju can't leave, because it may have the only good version of some sectors",
				      (uintmax_t)json_number(node, "index"));

	add_advice(problem, json_number(volume, "mismatched") ?
			    "It leaves after a repair of the differences" :
			    "It leaves when they are repaired or written");
	add_advice(problem, "'dstctl node remove' with --accept-data-loss gives that version up");
	json_object_set(problem, "node", json_object_get(node, "index"));
}

/* Adds what the operator must know so that the only copy of some data survives. */
void advise_last_copies(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node, *sector_holder = NULL,
		     *away = NULL;
	bool served = json_number(volume, "least_copies");
	size_t i;

	if (!json_is(volume, "state", "active") && !json_is(volume, "state", "degraded"))
		return;
	if (json_flag(volume, "metadata"))
		add_rescue_problem(volume);
	add_journal_problem(volume);
	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		if (has_parity(volume) && json_flag(node, "abandoned"))
			continue;
		/* A node that is away may have the right version, so its advice comes first. */
		if (json_flag(node, "may_restore_lost") &&
		    (!sector_holder || json_is(sector_holder, "state", "in-sync")))
			sector_holder = node;
		if ((json_flag(node, "irreplaceable") ||
		     (has_parity(volume) && json_number(node, "used"))) &&
		    !json_is(node, "state", "in-sync") && !json_is(node, "state", "syncing"))
			away = node;
		if (served && json_flag(node, "leaving") && json_flag(node, "irreplaceable") &&
		    !json_flag(node, "needed") && !json_flag(volume, "moving") &&
		    !json_find(nodes, "state", "syncing"))
			add_kept_problem(volume, node);
	}
	if (sector_holder)
		advise_against_writing(volume, "sectors-lost", sector_holder);
	if (away)
		advise_against_writing(volume, "data-unreadable", away);
}

static void add_lost_extents(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->lost_extents)
		return;
	problem = add_problem(problems, "extents-lost",
			      "%s %s with the abandoned nodes. %s",
			      size_text(volume->lost_extents, size),
			      volume->data_shards ? "have lost some of their blocks" : "are lost",
			      volume->data_shards ? "These blocks fail until they are written" :
						    "Requests for them fail");
	if (volume->lost_unplaced) {
		add_advice(problem, "Before you can confirm the loss, they need other nodes");
		add_advice(problem, "Replace the abandoned nodes, unless healing finds room");
	}
	add_advice(problem, "Save the list of their sectors, and find the files that use them");
	add_command(problem, "dstctl map %s", volume->name);
	if (volume->data_shards) {
		add_advice(problem, "To list the lost blocks of 4 KiB, read the volume");
		add_command(problem, "badblocks -b 4096 /dev/dst/%s", volume->name);
	}
	if (volume->lost_unplaced)
		return;
	add_advice(problem, "Then confirm the loss. AFTER THAT THEY READ AS ZEROES");
	add_command(problem, "dstctl volume clear %s --accept-data-loss", volume->name);
}

static void add_lost_sectors(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->lost)
		return;
	problem = add_problem(problems, "sectors-lost",
			      "%s are lost, because %s%s. The first %ju bytes of them begin at sector %ju",
			      size_text(volume->lost, size),
			      volume->data_shards ? "too few shards could be read" :
						    "no copy could read them",
			      volume->checksums ? " with the right checksums" : "",
			      (uintmax_t)volume->lost_length,
			      (uintmax_t)volume->lost_offset / 512);
	if (volume->lost > volume->lost_length)
		add_advice(problem, SECTOR_LIST " lists all of them");
	if (volume->lost_full)
		add_advice(problem,
			   "That list is full, so resyncs and moves wait at further bad sectors until you write these");
	if (volume->data_shards && volume->least_copies < volume->copies - volume->data_shards + 1)
		add_advice(problem, "While a node is missing, a write to them may fail");
	add_advice(problem, "Reads of them fail. Restore the files that use them");
	add_advice(problem, "Or unmount the volume, and give them up. THEY READ AS ZEROES THEN");
	add_command(problem, "dstctl volume clear %s --sectors --accept-data-loss", volume->name);
}

/*
 * Reports failed requests of a standby or a raw volume. These only forward requests, so they know
 * neither the cause nor whether it has ended.
 */
void add_forwarded_failures(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;

	if (!volume->failed_reads && !volume->failed_writes)
		return;
	problem = add_problem(problems, "requests-failed",
			      "%s have failed here in the last ten minutes. To see why, run this %s",
			      !volume->failed_writes ? "reads" :
			      volume->failed_reads ? "reads and writes" : "writes",
			      volume->raw ? "where its export is" : "on the primary");
	if (volume->raw)
		add_command(problem, "dstctl status");
	else
		add_command(problem, "dstctl status %s", volume->name);
}

static void add_failed_requests(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (volume->raw) {
		add_forwarded_failures(problems, volume);
		return;
	}
	if (volume->failed_reads) {
		problem = add_problem(problems, "reads-fail",
				      "reads have failed in %s that %s, the first at sector %ju",
				      size_text(volume->failed_reads, size), unreadable(volume),
				      (uintmax_t)volume->failed_read_offset / 512);
		if (volume->data_shards &&
		    volume->least_copies <= volume->copies - volume->data_shards)
			add_advice(problem, "An absent node may have them. Bring it back first");
		add_advice(problem, "Check the disks. Restore the files that use these sectors");
		add_advice(problem, "DST tries them again by itself. To look for more");
		add_command(problem, "dstctl volume scrub %s", volume->name);
	}
	if (!volume->failed_writes)
		return;
	problem = add_problem(problems, "writes-fail",
			      "writes have failed in %s, the first at sector %ju",
			      size_text(volume->failed_writes, size),
			      (uintmax_t)volume->failed_write_offset / 512);
	add_advice(problem, "DST tries them again by itself. Check the disk that reports errors");
	add_command(problem, "dstctl node show %s", volume->name);
}

#define MAYBE_WRONG_ADVICE "Check or restore the sectors that " SECTOR_LIST " calls maybe-wrong"

static void advise_parity_repair(json_t *problem, const struct dst_volume_info *volume)
{
	if (volume->maybe_wrong) {
		add_advice(problem, "Shards were computed from them, so THE DATA MAY BE WRONG");
		add_advice(problem, "A REPAIR CAN'T CORRECT THAT");
		add_advice(problem, MAYBE_WRONG_ADVICE);
		add_advice(problem, "Only then end this warning");
		add_command(problem, "dstctl volume scrub %s --accept-data-loss", volume->name);
		return;
	}
	if (volume->copies - volume->data_shards > 1) {
		add_advice(problem, "If more than one shard is wrong, restore the sectors");
		add_advice(problem, "If a shard is gone, name the bad disk with --repair --wrong");
		add_advice(problem, "Otherwise two parities find and repair it");
		add_command(problem, "dstctl volume scrub %s", volume->name);
		return;
	}
	add_advice(problem, "One parity can't tell which shard is wrong");
	add_advice(problem, "Restore the sectors that " SECTOR_LIST " lists, and scrub again");
	add_advice(problem, "Or name the bad disk, if you know it. NAMING A GOOD DISK CORRUPTS IT");
	add_command(problem, "dstctl volume scrub %s --repair --wrong NUMBER --accept-data-loss",
		    volume->name);
}

static void add_differences(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->mismatched)
		return;
	problem = add_problem(problems, "copies-differ", "a scrub has found that %s differ",
			      size_text(volume->mismatched, size));
	if (volume->last_scrub_skipped)
		add_advice(problem, "Only a scrub with all nodes in sync can end this warning");
	if (volume->data_shards) {
		advise_parity_repair(problem, volume);
		return;
	}
	if (volume->maybe_wrong) {
		add_advice(problem,
			   "One version has been copied to another node, so THE DATA MAY BE WRONG even where the copies agree");
		add_advice(problem, MAYBE_WRONG_ADVICE);
	} else {
		add_advice(problem, "Read each copy of the sectors that " SECTOR_LIST " lists");
	}
	if (!volume->maybe_wrong && volume->copies > 2) {
		add_advice(problem,
			   "A resync may have spread wrong data, so A MAJORITY CAN BE WRONG");
		add_advice(problem, "If the majority is right, let it overwrite the other copies");
		add_command(problem, "dstctl volume scrub %s --repair --accept-data-loss",
			    volume->name);
		add_advice(problem, "Or name the right node. ITS DATA OVERWRITES THE OTHER COPIES");
	} else {
		add_advice(problem,
			   "Then name the right node. ITS DATA OVERWRITES THE OTHER COPIES");
	}
	add_command(problem, "dstctl volume scrub %s --repair --source NUMBER --accept-data-loss",
		    volume->name);
	if (!volume->mismatch_overflow)
		return;
	problem = add_problem(problems, "too-many-differences",
			      "%s differ in too many places or copies to list. A resync of them waits until a repair names a node in sync. THAT ERASES THE VERSION OF THE SYNCING NODE",
			      size_text(volume->mismatch_overflow, size));
	add_advice(problem, "If that is the right one, first name the syncing node");
	add_advice(problem, "Then restore the sectors that wait, from a backup or from its disk");
	add_command(problem, "dstctl map %s", volume->name);
}

/* Appends the problems of a volume to an array, except those of its nodes. */
void add_volume_problems(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	add_state_problem(problems, volume);
	if (volume->writes_lost) {
		problem = add_problem(problems, "writes-lost",
				      "a disk has lost its write cache, so writes that were not flushed may be lost");
		add_advice(problem, "All flushes fail. Stop its users, and confirm the loss");
		add_advice(problem, "Then check the file system or the database on it");
		add_command(problem, "dstctl volume clear %s --accept-data-loss", volume->name);
	}
	if (volume->held)
		add_problem(problems, "requests-wait", "%u %s", volume->held,
			    volume->held > 1 ? "requests wait" : "request waits");
	if (volume->policy_faults)
		add_problem(problems, "policy-faults", "policy %s gave %ju wrong answers",
			    volume->policy, (uintmax_t)volume->policy_faults);
	if (volume->repaired)
		add_problem(problems, "reads-repaired",
			    "%ju %s repaired from %s", (uintmax_t)volume->repaired,
			    volume->repaired > 1 ? "reads failed and were" : "read failed and was",
			    volume->data_shards ? "the other shards" : "another copy");
	add_lost_extents(problems, volume);
	add_lost_sectors(problems, volume);
	add_failed_requests(problems, volume);
	if (volume->unreadable > volume->lost + volume->failed_reads) {
		problem = add_problem(problems, "data-unreadable", "%s have sectors that %s",
				      size_text(volume->unreadable, size), unreadable(volume));
		add_advice(problem, volume->data_shards ?
				    "'badblocks -b 4096' on the volume lists their blocks" :
				    "The kernel's log names them");
		add_advice(problem, "Write them again, for example from a backup. Then check");
		add_command(problem, "dstctl volume scrub %s", volume->name);
	}
	if (volume->suspect && !volume->unreadable && !volume->mismatched)
		add_command(add_problem(problems, "suspect-copies",
					"%s had a difference or a read error, and keep all their copies until DST has read these again. It tries that by itself. To try now",
					size_text(volume->suspect, size)),
			    "dstctl volume scrub %s", volume->name);
	add_differences(problems, volume);
}
