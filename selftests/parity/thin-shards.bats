#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Thin disks that DST takes for thick ones fill up under a volume with parity. Only first writes may fail.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=1200

export thin=1 reserves=1

# sparse K M NODES: v has $old, and then 4 MiB in which each subextent has had only a small write
sparse() {
	size=20M mib=24 coded "$@" --param spare=0
	[ ! "${away-}" ] || dstctl node suspend v "$away"
	writes $((6 << 20))
	writes $((4 << 20))
}
no_space() { run -1 writes $((18 << 20)) && [[ $output == *"No space left"* ]]; }
# overwrites: they go around the ring of the journal
overwrites() { for _ in 1 2 3; do put "$new" /dev/dst/v 4; done && got "$new" /dev/dst/v 4; }

@test "all disks are full: overwrites work, and after a discard the volume returns by itself" {
	sparse 2 2 4
	fill_up 0 1 2 3
	no_space
	overwrites
	got "$old" /dev/dst/v
	blkdiscard -f -l 4M /dev/dst/v
	# The disks get the discard after the volume has acknowledged it.
	sleep 1
	writes $((18 << 20))
	gets_healthy 400
	got "$new" /dev/dst/v 4
	consistent
}

@test "a volume on full disks starts after a crash, and takes overwrites" {
	sparse 2 1 3
	fill_up 0 1 2
	no_space
	both 0
	power_cut
	again v "${disks[@]}"
	overwrites
	no_space
	got "$old" /dev/dst/v
}

@test "one full disk fails no write, and returns when it has room" {
	sparse 2 1 3
	fill_up 1
	put "$new" /dev/dst/v 16
	status_says "node 1 .*no space is left"
	sim 1 pool 0
	gets_healthy
	got "$new" /dev/dst/v 16
	consistent
}

@test "a resync and a rebuild take the room for the zeroes in a subextent" {
	away=0 sparse 2 1 3
	other=0 returns
	mib=24 spare 3
	dstctl node replace v 1 /dev/sim3 --wait
	in_sync v
	fill_up 0 2 3
	overwrites
	dstctl status v
}

@test "a move takes the room for the zeroes in a subextent" {
	sparse 2 1 4
	dstctl node remove v 0 --wait
	fill_up 1 2 3
	overwrites
	dstctl status v
}
