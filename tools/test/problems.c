// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the messages of dstctl status for volumes and nodes in all states. Needs no kernel module.
 */
#include <stdio.h>
#include <string.h>

#include "show/show.h"

#define MB	1048576ULL
#define GOES_ON	"then the volume goes on without it"

static int failed, checks;

static void check(const char *got, const char *want)
{
	checks++;
	if (got == want || (got && want && !strcmp(got, want)))
		return;
	printf("problems: '%s', not '%s'\n", got ? got : "nothing", want ? want : "nothing");
	failed = 1;
}

static void node(struct dst_volume_info volume, struct dst_node_info info, const char *want)
{
	char buf[MESSAGE_SIZE];

	if (!info.reason)
		info.reason = "";
	info.where = "/dev/sdb";
	check(node_problem(&volume, &info, buf), want);
}

static void nodes(void)
{
	const struct dst_volume_info mirror = { .copies = 2, .metadata = true };
	const struct dst_volume_info hasty = { .copies = 2, .metadata = true, .no_wait = true };
	const struct dst_volume_info single = { .copies = 1, .metadata = true };
	const struct dst_volume_info bare = { .copies = 2 };
	struct dst_node_info lost = { .index = 2, .state = DST_NODE_STATE_RECONNECTING,
				      .since_ms = 14000, .left_ms = 16000 };
	struct dst_node_info sync = { .index = 1, .state = DST_NODE_STATE_SYNCING,
				      .sync_total = 7600 * MB, .dirty = 4800 * MB,
				      .sync_rate = 120 * MB };
	struct dst_node_info away = { .index = 1, .state = DST_NODE_STATE_OUTDATED,
				      .since_ms = 200000, .reason = "no answer for 12 s" };
	struct dst_node_info out = { .state = DST_NODE_STATE_FAILED, .reason = "write error" };

	node(mirror, (struct dst_node_info){ .state = DST_NODE_STATE_IN_SYNC }, NULL);
	node(mirror, lost, "node 2: reconnecting for 14 s. Writes wait for 16 s, " GOES_ON);
	node(hasty, lost,
	     "node 2: reconnecting for 14 s. Requests for it fail for 16 s, " GOES_ON);
	node(single, lost, "node 2: reconnecting for 14 s. Requests for it wait until it is back");
	lost.left_ms = 0;
	lost.reason = "connection reset";
	node(mirror, lost,
	     "node 2: reconnecting for 14 s (connection reset). Requests for it wait until it is back");
	lost.witness = true;
	lost.reason = NULL;
	node(mirror, lost, "node 2: reconnecting for 14 s. Its vote is missing until it is back");
	node(mirror, sync, "node 1: syncing, 36 %, 120 MiB/s, 40 s left");
	sync.sync_same = 2048 * MB;
	node(mirror, sync,
	     "node 1: syncing, 36 %, 120 MiB/s, 40 s left, 2G were the same already");
	sync.sync_same = 0;
	sync.sync_rate = 0;
	node(mirror, sync, "node 1: syncing, 36 %, 4.69G left");
	sync.dirty = 0;
	node(mirror, sync, "node 1: syncing, 100 %");
	node(mirror, away,
	     "node 1: outdated for 3 min (no answer for 12 s), until it can be reached");
	away.dirty = 64 * MB;
	away.reason = "";
	node(mirror, away,
	     "node 1: outdated for 3 min, until it can be reached. Then 64M are copied to it");
	away.state = DST_NODE_STATE_SUSPENDED;
	away.since_ms = 2 * 86400 * 1000;
	node(mirror, away,
	     "node 1: suspended for 2 d, until it is resumed. Then 64M are copied to it");
	node(mirror, out,
	     "node 0 (/dev/sdb): failed: write error. Replace it, or resume it if it works again");
	node(bare, out,
	     "node 0 (/dev/sdb): failed: write error. Create the volume again without it");
	out.state = DST_NODE_STATE_REJECTED;
	out.reason = "apart";
	out.rejection = DST_REJECTION_SPLIT_BRAIN;
	node(mirror, out,
	     "node 0 (/dev/sdb): rejected: apart. 'dstctl node resolve' overwrites it");
	out.reason = "it is too small";
	out.rejection = DST_REJECTION_WRONG_DISK;
	node(mirror, out,
	     "node 0 (/dev/sdb): rejected: it is too small. Correct that, or replace it");
	node(mirror, (struct dst_node_info){ .state = DST_NODE_STATE_CONNECTING },
	     "node 0 (/dev/sdb): connecting");
}

static void state(struct dst_volume_info info, const char *want)
{
	char buf[MESSAGE_SIZE];

	if (!info.reason)
		info.reason = "";
	info.name = "v";
	check(state_problem(&info, buf), want);
}

static void states(void)
{
	struct dst_volume_info held = { .state = DST_VOLUME_STATE_NO_QUORUM, .votes = 1,
					.nr_votes = 3 };
	struct dst_volume_info info = { .state = DST_VOLUME_STATE_ACTIVE };

	state(info, NULL);
	state(held, "1 of 3 votes. Requests wait until more nodes are back");
	held.no_wait = true;
	state(held, "1 of 3 votes. Requests fail until more nodes are back");
	held.no_wait = false;
	held.votes = 2;
	state(held, "no copy with all data can be reached. Requests wait until it is back");
	held.reason = "node 1 is needed";
	state(held, "node 1 is needed. Requests wait until it is back");
	info.state = DST_VOLUME_STATE_FENCED;
	state(info, "taken over elsewhere. Requests fail. Stop it here: dstctl volume stop v");
	info.state = DST_VOLUME_STATE_SUSPENDED;
	state(info, "requests wait for 'dstctl volume resume v'");
	info.state = DST_VOLUME_STATE_FAULTED;
	state(info, NULL);
	info.reason = "wrong";
	state(info, "wrong");
	info.state = DST_VOLUME_STATE_DEGRADED;
	state(info, NULL);
}

static void votes(uint32_t here, uint32_t all, const char *want)
{
	struct dst_volume_info info = { .metadata = true, .votes = here, .nr_votes = all };
	char buf[MESSAGE_SIZE];

	check(vote_problem(&info, buf), want);
}

static void scrub(uint64_t done, uint64_t total, uint64_t errors, const char *want)
{
	struct dst_volume_info info = { .scrub_done = done, .scrub_total = total,
					.scrub_errors = errors };
	char buf[MESSAGE_SIZE];

	check(scrub_text(&info, buf), want);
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
	votes(3, 3, NULL);
	votes(2, 3, "2 of 3 votes. If one more node is lost, requests wait");
	votes(2, 2, NULL);
	votes(1, 2, "1 of 2 votes. If one more node is lost, requests wait");
	votes(3, 5, "3 of 5 votes. If one more node is lost, requests wait");
	votes(4, 5, NULL);
	votes(1, 3, NULL);
	scrub(0, 0, 0, NULL);
	scrub(0, 100, 0, "scrubbing 0 %, nothing differed so far");
	scrub(37, 100, 4096, "scrubbing 37 %, 4k differed so far");
	scrub(100, 100, 0, NULL);
	scrub(100, 100, 512, "512 differed in the last scrub");
}

int main(void)
{
	nodes();
	states();
	texts();
	if (!failed)
		printf("dstctl: %d sentences are as they were meant\n", checks);
	return failed;
}
