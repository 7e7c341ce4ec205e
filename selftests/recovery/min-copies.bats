#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A write waits for all copies in sync, and is acknowledged only if they are at least min_copies (R1).
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# still_waits PID: the process does not end within 20 seconds
still_waits() { sleep 20 && kill -0 "$1"; }

@test "a write that loses a copy on its way waits until that copy is back, and then both have it" {
	export prefilled=1
	mirrored 2 8 --param min_copies=2 --grace 1
	patterns 1
	cut_host 1
	background put "$new" /dev/dst/v
	retry 20 state_is 1 outdated
	still_waits "$background"
	reads $((4 << 20))
	run -4 dstctl status v
	status_says "DOWN: too few copies for writes"
	heal_host 1
	wait "$background"
	got "$new" /dev/d0
	got "$new" /dev/d1
}

@test "a flush waits too, until the operator accepts fewer copies" {
	warning_allow 'is down until the node is resumed'
	host_disk=cache=8 mirrored 2 8 --param min_copies=2 --grace 1
	writes 0
	dstctl node suspend v 1
	background flushed
	still_waits "$background"
	dstctl status v --json | jq -r '.[0].problems[] | select(.code == "too-few-copies").commands[]' | bash -ex
	wait "$background"
}

@test "with three copies, one may fail; with --no-wait the second failure fails writes" {
	export prefilled=1
	warning_allow 'is down until the node is resumed'
	mirrored 3 8 --param min_copies=2 --grace 1 --no-wait --witness "$(disk w 4)"
	status_says "HEALTHY: survives any 1 disk"
	dstctl node suspend v 2
	writes 0
	dstctl node suspend v 1
	eio writes 0
	reads 0
	dstctl node resume v 2
	retry 30 state_is 2 in-sync
	retry 5 writes 0
}

@test "a forced stop fails the writes that wait for a copy" {
	warning_allow 'is down until the node is resumed'
	local_pair 8 --param min_copies=2
	dstctl node suspend v 1
	background writes 0
	retry 5 volume_is v held 1
	dstctl volume stop v --force
	not wait "$background"
}
