// SPDX-License-Identifier: GPL-2.0
/*
 * Tests what dstctl status says about volumes and nodes in all states. Needs no kernel module.
 */
#include <stdlib.h>
#include <string.h>

#include "show/json_gen.h"

#define MB	1048576ULL
#define GOES_ON	"then the volume goes on without it"
#define NETWORK ". Check the network cards, cables and switches on the way"
#define IF_LOST	". If it is lost for good, replace it"
#define EMPTY	". It holds no data. If it is lost for good, remove it"
#define REMOVE	"; dstctl node remove v 1"
#define SDB	"node 1 (/dev/sdb): "
#define REPLACE	"; dstctl node replace v 1 NEW-DISK"
#define RESUME	"; dstctl node resume v 1"

static int failed, checks;

static void check(const char *got, const char *want)
{
	checks++;
	if (!strcmp(got, want))
		return;
	printf("problems: '%s', not '%s'\n", got, want);
	failed = 1;
}

/* @want is the text of the first problem, and its commands after semicolons. Frees @problems. */
static void check_first(json_t *problems, const char *want)
{
	const json_t *problem = json_array_get(problems, 0), *command;
	char got[2 * MESSAGE_SIZE];
	int len = sprintf(got, "%s", json_text(problem, "text"));
	size_t i;

	for (i = 0; (command = json_array_get(json_object_get(problem, "commands"), i)); i++)
		len += sprintf(got + len, "; %s", json_string_value(command));
	check(got, want);
	json_decref(problems);
}

static void empty_node(struct dst_volume_info volume, struct dst_node_info info, const char *want)
{
	json_t *problems = json_array();

	info.reason = info.reason ? info.reason : "";
	info.where = info.where ? info.where : "/dev/sdb";
	info.volume = "v";
	info.index = 1;
	add_node_problem(problems, &volume, &info);
	check_first(problems, want);
}

static void node(struct dst_volume_info volume, struct dst_node_info info, const char *want)
{
	info.used = info.witness ? 0 : MB;
	empty_node(volume, info, want);
}

static const struct dst_volume_info mirror = { .copies = 2, .metadata = true };
static const struct dst_volume_info single = { .copies = 1, .metadata = true };

static void lost_nodes(void)
{
	const struct dst_volume_info hasty = { .copies = 2, .metadata = true, .no_wait = true };
	struct dst_node_info lost = { .state = DST_NODE_STATE_RECONNECTING, .since_ms = 14000,
				      .left_ms = 16000 };
	struct dst_node_info away = { .state = DST_NODE_STATE_OUTDATED, .since_ms = 200000,
				      .reason = "no answer" };

	node(mirror, (struct dst_node_info){ .state = DST_NODE_STATE_IN_SYNC }, "");
	node(mirror, lost, SDB "reconnecting for 14 s. Writes wait for 16 s, " GOES_ON);
	node(hasty, lost, SDB "reconnecting for 14 s. Requests for it fail for 16 s, " GOES_ON);
	empty_node(mirror, lost, SDB "reconnecting for 14 s. Its vote is missing until it is back");
	lost.needed = true;
	node(single, lost, SDB "reconnecting for 14 s. Requests for it wait until it is back");
	lost.reason = "reset";
	node(mirror, lost,
	     SDB "reconnecting for 14 s (reset). Requests for it wait until it is back");
	lost.witness = true;
	lost.reason = NULL;
	node(mirror, lost, SDB "reconnecting for 14 s. Its vote is missing until it is back");
	node(mirror, away,
	     SDB "outdated for 3 min (no answer), until it can be reached" IF_LOST REPLACE);
	empty_node(mirror, away,
		   SDB "outdated for 3 min (no answer), until it can be reached" EMPTY REMOVE);
	away.reason = "wrong data digest";
	away.digest_errors = 9;
	node(mirror, away,
	     SDB "outdated for 3 min (wrong data digest), until it can be reached" NETWORK IF_LOST
		     REPLACE);
	away.dirty = 64 * MB;
	away.reason = "";
	away.state = DST_NODE_STATE_SUSPENDED;
	away.since_ms = 2 * 86400 * 1000;
	node(mirror, away,
	     SDB "suspended for 2 d, until it is resumed. Then 64M are copied to it" RESUME);
}

static void syncing_nodes(void)
{
	struct dst_node_info sync = { .state = DST_NODE_STATE_SYNCING, .sync_total = 7600 * MB,
				      .dirty = 4800 * MB, .sync_rate = 120 * MB };

	node(mirror, sync, SDB "syncing, 36 %, 120 MiB/s, 40 s left");
	sync.sync_rate = 0;
	node(mirror, sync, SDB "syncing, 36 %, 4.69G left");
	sync.dirty = 0;
	node(mirror, sync, SDB "syncing, 100 %");
}

static void unusable_nodes(void)
{
	struct dst_node_info out = { .state = DST_NODE_STATE_FAILED, .reason = "why" };
	struct dst_volume_info fenced = mirror;

	node(mirror, out,
	     SDB "failed: why. Replace it, or resume it if its disk works again" REPLACE RESUME);
	out.needed = true;
	node(single, out,
	     SDB "failed: why. No other node has its data. Resume it when its disk works" RESUME);
	out.needed = false;
	out.where = "dst+unix:///e?socket=/s";
	node(mirror, out,
	     "node 1 (dst+unix:///e?socket=/s): failed: why. On its machine, run 'dstctl export remove e --force'. Add the export again with a blank disk, and DST resyncs it. Or replace it with another export, or resume it if its disk works"
	     REPLACE RESUME);
	out.where = NULL;
	node(mirror, (struct dst_node_info){ .state = DST_NODE_STATE_CONNECTING, .where = "" },
	     "node 1 (not given): connecting. If its disk works, give its path or address. Otherwise replace it; dstctl node replace v 1 ITS-DISK"
	     REPLACE);
	out.state = DST_NODE_STATE_REJECTED;
	out.rejection = DST_REJECTION_SPLIT_BRAIN;
	node(mirror, out,
	     SDB
	     "rejected: why. You can overwrite it. WRITES THAT ONLY THIS NODE HAS ARE LOST; dstctl node resolve v 1 --accept-data-loss");
	out.rejection = DST_REJECTION_WRONG_DISK;
	node(mirror, out, SDB "rejected: why. Attach the right disk, or replace the node" REPLACE);
	out.rejection = DST_REJECTION_NOT_BLANK;
	out.where = "dst://[::1]/e";
	node(mirror, out,
	     "node 1 (dst://[::1]/e): rejected: why. If it is the right disk, you can copy the volume to it. ALL DATA ON IT IS LOST; dstctl node replace v 1 'dst://[::1]/e' --overwrite");
	fenced.state = DST_VOLUME_STATE_FENCED;
	node(fenced, out, "");
}

static void state(struct dst_volume_info info, uint32_t which, const char *want)
{
	json_t *problems = json_array();

	info.reason = info.reason ? info.reason : "";
	info.name = "v";
	info.state = which;
	add_volume_problems(problems, &info);
	check_first(problems, want);
}

static void rebuilt_from_wrong_shards(void)
{
	struct dst_volume_info info = { .data_shards = 2, .mismatched = MB, .maybe_wrong = MB };

	for (info.copies = 3; info.copies <= 4; info.copies++)
		state(info, DST_VOLUME_STATE_ACTIVE,
		      "a scrub has found that 1M differ. Shards were computed from them, so THE DATA MAY BE WRONG. A REPAIR CAN'T CORRECT THAT. Check or restore the sectors that 'dstctl map' calls maybe-wrong. Only then end this warning; dstctl volume scrub v --accept-data-loss");
}

static void states(void)
{
	struct dst_volume_info info = { .votes = 1, .nr_votes = 3 };

	state(info, DST_VOLUME_STATE_ACTIVE, "");
	state(info, DST_VOLUME_STATE_DEGRADED, "");
	state(info, DST_VOLUME_STATE_NO_QUORUM,
	      "1 of 3 votes. Requests wait until more nodes are back");
	info.no_wait = true;
	state(info, DST_VOLUME_STATE_NO_QUORUM,
	      "1 of 3 votes. Requests fail until more nodes are back");
	state(info, DST_VOLUME_STATE_FENCED,
	      "taken over elsewhere. Requests fail. Unmount it, and stop it; dstctl volume stop v");
	info.quiesce_ms = 6001;
	state(info, DST_VOLUME_STATE_ACTIVE,
	      "quiesced for a snapshot: writes wait for up to 7 s more");
}

/*
 * @nodes has a letter for each node: c a copy in sync, n the same and needed, s a syncing copy, w a
 * witness, e an empty node. In upper case the node is lost. h is in sync, but hangs.
 */
static json_t *make_volume(int copies, int least, const char *nodes)
{
	int votes = 0, nr = (int)strlen(nodes);
	json_t *array = json_array();
	const char *c;

	for (c = nodes; *c; c++) {
		votes += *c >= 'a';
		json_array_append_new(array, json_pack("{s:s, s:b, s:b, s:i, s:i}", "state",
						       *c == 's' ? "syncing" :
						       *c >= 'a' ? "in-sync" : "outdated",
						       "witness", (*c | 32) == 'w', "needed",
						       (*c | 32) == 'n', "silent_ms",
						       *c == 'h' ? SILENT_MS : 0, "used",
						       !strchr("wWeE", *c)));
	}
	return json_pack("{s:s, s:s, s:b, s:i, s:i, s:i, s:i, s:i, s:i, s:o, s:[]}", "name", "v",
			 "state", 2 * votes < nr ? "no-quorum" :
			 strpbrk(nodes, "sCNWE") || least < copies ? "degraded" : "active",
			 "metadata", 1, "min_copies", 1, "copies", copies, "least_copies", least,
			 "spare_votes", 2 * votes < nr ? 0 : votes - (nr + 1) / 2, "nr_votes", nr,
			 "nr_nodes", nr, "nodes", array, "problems");
}

static void health(int copies, int least, const char *nodes, const char *want)
{
	json_t *volume = make_volume(copies, least, nodes);
	char got[MESSAGE_SIZE];

	assess_volume(volume);
	snprintf(got, sizeof(got), "%s, %s: %s", json_text(volume, "layout"),
		 json_text(volume, "health"), json_text(volume, "summary"));
	check(got, want);
	json_decref(volume);
}

static void healths(void)
{
	health(1, 1, "nn", "1 copy on 2 nodes, healthy: no redundancy");
	health(1, 1, "nN", "1 copy on 2 nodes, down: some data has no copy that works");
	health(2, 2, "cc", "2 copies, healthy: survives any 1 disk");
	health(2, 2, "nc", "2 copies, healthy: one failure can stop it");
	health(2, 1, "nC", "2 copies, degraded: one more failure can stop it");
	health(2, 2, "Nc", "2 copies, down: some data has no copy that works");
	health(2, 2, "ccw", "2 copies and a witness, healthy: survives any 1 disk");
	health(2, 2, "ccW", "2 copies and a witness, degraded: one more failure can stop it");
	health(2, 1, "nsw", "2 copies and a witness, degraded: one more failure can stop it");
	health(2, 1, "nCW", "2 copies and a witness, down: no quorum");
	/* The last of three copies has no quorum. */
	health(3, 3, "ccc", "3 copies, healthy: survives any 1 disk");
	health(3, 3, "cccww", "3 copies and 2 witnesses, healthy: survives any 2 disks");
	health(4, 3, "cccC", "4 copies, degraded: survives any 1 more disk");
	health(2, 2, "cccc", "2 copies on 4 nodes, healthy: survives any 1 disk");
	health(2, 2, "hhw", "2 copies and a witness, down: some data has no copy that works");
	/* What counts is the extent with the fewest copies, not how many nodes are lost. */
	health(2, 1, "nCnCw",
	       "2 copies on 4 nodes and a witness, degraded: one more failure can stop it");
	health(2, 2, "chchw",
	       "2 copies on 4 nodes and a witness, degraded: one more failure can stop it");
	health(2, 2, "ccccE", "2 copies on 5 nodes, degraded: survives any 1 more disk");
	health(3, 2, "ccccc", "3 copies on 5 nodes, degraded: survives any 1 more disk");
}

/* @flag and @why are set in a volume that wants 2 copies. @stuck: it needs a person. */
static void move(int least, const char *flag, const char *why, bool stuck, const char *want)
{
	json_t *volume = make_volume(2, least, "ccc");

	json_object_set_new(volume, flag, json_true());
	json_object_set_new(volume, "move_reason", json_string(why));
	json_object_set_new(volume, "policy", json_string("p"));
	add_move_problems(volume);
	check(json_flag(volume, "moves_stuck") ? "stuck" : "fine", stuck ? "stuck" : "fine");
	check_first(json_incref(json_object_get(volume, "problems")), want);
	json_decref(volume);
}

static void move_problems(void)
{
	move(1, "moving", "", false, "");
	move(2, "moving", "no room", true, "some data waits to move: no room");
	move(2, "other", "no room", false, "some data stays where it is: no room");
	move(1, "other", "no room", true, "some data stays where it is: no room");
	move(1, "other", "", true,
	     "some data has only 1 of 2 copies. To add the others; dstctl volume rebalance v");
	move(1, "resync_paused", "", false,
	     "resyncs, moves and scrubs are paused, so nothing heals. To go on; dstctl volume set v --resync resume");
	move(2, "policy_missing", "", false,
	     "policy p is missing. No data moves, and nothing heals. For one of your own, give its file, and list that in /etc/dst/policies; dstctl policy load p");
}

static void texts(void)
{
	char buf[32];

	check(duration_text(0, buf), "0 s");
	check(duration_text(119000, buf), "119 s");
	check(duration_text(120000, buf), "2 min");
	check(duration_text(7200000, buf), "2 h");
	check(rate_text(0, buf), "0 B/s");
	check(rate_text(1536, buf), "1.5 KiB/s");
	check(rate_text(120 * MB, buf), "120 MiB/s");
}

int main(void)
{
	lost_nodes();
	syncing_nodes();
	unusable_nodes();
	states();
	rebuilt_from_wrong_shards();
	healths();
	move_problems();
	texts();
	if (!failed)
		printf("dstctl: %d messages are right\n", checks);
	return failed;
}
