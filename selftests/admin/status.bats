#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What dstctl status says, and its exit status.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "status shows a disconnected node as reconnecting with a countdown, and then as outdated" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror --grace 8 /dev/a "dst://$far/b"
	cut_link init far
	kill_connections init 7700
	retry 30 node_is v 1 state reconnecting
	status_says "node 1: reconnecting for [0-9]+ s.*[.] Writes wait for [0-9]+ s, then the volume goes on without it"
	retry 30 node_is v 1 state outdated
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct status=none
	status_says "^v: degraded, 1 of 2 nodes in sync"
	status_says "^  1 of 2 votes. If one more node is lost, requests wait"
	status_says "^  node 1: outdated for .*, until it can be reached"
	restore_link init far
	in_sync v
	equal status "$(dstctl status v)" "v: active, 2 of 2 nodes in sync"
}

@test "without a quorum requests wait, and status says for what" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	remote b /dev/b
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a "dst://$far/b" "dst://$far/c"
	cut_link init far
	kill_connections init 7700
	retry 60 volume_is v state no-quorum
	status_says "1 of 3 votes. Requests wait until more nodes are back"
	refused "volume v is still no-quorum after 1 s, not up" dstctl volume wait v --until up --timeout 1
	dstctl volume wait v --until active --timeout 60 &
	background=$!
	restore_link init far
	wait $background
}

@test "a scrub finds differences, and --repair removes them" {
	filled_mirror
	refused "under way" dstctl volume scrub v --stop
	at_most 60 dstctl volume scrub v --wait > "$BATS_TEST_TMPDIR/said"
	grep -qx "volume v: .* compared, nothing differs" "$BATS_TEST_TMPDIR/said"
	dstctl volume show v | grep -q "^scrub .*nothing differed"
	dd if=/dev/urandom of=/dev/b bs=4k count=1 seek=356 oflag=direct conv=notrunc status=none
	dmesg_allow 'volume v: scrub: '
	refused "compared, 4k differ \\(--repair keeps the first copy" timeout 60 dstctl volume scrub v --wait
	status_says "4k differed in the last scrub"
	dstctl volume scrub v --wait --repair | grep -q "4k differed and were repaired"
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .compared > 0'
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
}
