#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The commands that suspend and resume nodes and exports.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# hung: starts a write to the node "slow", whose disk does not answer
hung() {
	dm_table slow "0 $(sectors /dev/a) delay /dev/a 0 0 /dev/a 0 600000"
	defer dm_heal slow /dev/a
	background dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	retry 20 slowed
}

# Guards against: the command waits while it holds the lock of generic netlink, which blocks all other commands.
@test "node suspend can be killed while the disk does not answer, and the node is suspended anyway" {
	local suspending
	requires module dm_delay
	modprobe dm_delay
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy mirror /dev/mapper/slow /dev/b
	in_sync v
	hung
	background dstctl node suspend v 0
	suspending=$background
	retry 20 state_is 0 suspended
	kill -0 "$suspending"
	background dstctl node resume v 1
	kill -KILL "$background" "$suspending"
	retry 5 has_ended "$suspending"
	retry 5 has_ended "$background"
	dm_heal slow /dev/a
	dstctl node resume v 0
	in_sync v
}

# Guards against: the stop waits for the silent disk before it handles the other nodes.
@test "a forced stop ends requests to a disconnected node, even if another node's disk does not answer" {
	local writer
	warning_allow 'is down until the node is resumed'
	requires module dm_delay
	modprobe dm_delay
	policies linear
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy linear --grace 60 /dev/mapper/slow "dst://$far/b"
	hung
	background dstctl node suspend v 0
	retry 20 state_is 0 suspended
	cut
	retry 20 state_is 1 reconnecting
	background dd if=/dev/zero of=/dev/dst/v bs=1M seek=20 count=1 oflag=direct status=none
	writer=$background
	sleep 1
	kill -0 "$writer"
	background dstctl volume stop v --force
	retry 10 has_ended "$writer"
	dm_heal slow /dev/a
	wait "$background"
}

@test "a node can be suspended and resumed, and is in sync again" {
	filled_mirror
	disk c 8 > /dev/null
	listen /dev/c
	dstctl node suspend v 1 --json | jq -e '.volume == "v" and .suspended == 1'
	equal state "$(node_field v 1 state)" suspended
	refused "suspended already" dstctl node suspend v 1
	status_says "node 1 .*: suspended for [0-9]+ s.*, until it is resumed"
	numbered "$BATS_TEST_TMPDIR/data" 4 7
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	status_says "Then .* are copied to it"
	refused "volume v is still degraded after 1 s, not in-sync" dstctl volume wait v --until in-sync --timeout 1
	dstctl node resume v 1
	in_sync v
	dstctl volume wait v --until active --timeout 10
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	retry 5 told 1 suspended
}

@test "an export can be suspended and resumed, and its node returns by itself" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror /dev/a "dst://$far/b"
	ns=far dst export suspend b
	equal suspended "$(ns=far dst export show b --json | jq .suspended)" true
	ns=far dst export list | grep -q " suspended "
	retry 10 node_is v 1 state suspended
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct status=none
	ns=far dst export resume b
	in_sync v
	equal suspended "$(ns=far dst export show b --json | jq .suspended)" false
}
