#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A node that returns gets only the stripes that it has missed, and its other shards count: the rules M1 to M6.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=1200

# reboot_with FAULT [OPTION...]: the first stripe of 4+2 has that fault. Then the two nodes $away miss a write to the second stripe
reboot_with() {
	dmesg_allow 'volume v: scrub: '
	coded 4 2 6 "${@:2}"
	spoil_shard 0 2 "$1"
	misses 0 0 64
	away=("$other")
	misses 0 1 80
	away+=("$other")
}
is_whole() {
	in_sync v
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
	consistent
}
both_return() { for n in "${away[@]}"; do dstctl node resume v "$n"; done; }

@test "the return of two nodes does not spread a silent change" {
	reboot_with garble
	both_return
	is_whole
}

@test "it loses nothing beside a bad sector, in a volume with large extents" {
	mib=$((3726 << 10)) size=14T data_offset=131072 reboot_with bad
	both_return
	is_whole
}

@test "the marks outlast a crash and a restart without these nodes" {
	reboot_with garble
	power_cut
	again v $(except "${away[@]}")
	both 128
	restarts
	is_whole
}

@test "the marks outlast the replacement of each node that had them" {
	coded 2 1 3
	spare 3 4
	misses 0 0 32
	new_disk=3
	for n in 0 1 2; do [ $n = "$other" ] || dstctl node replace v $n /dev/sim$((new_disk++)) --wait; done
	stop v
	again v /dev/sim{3,4} "/dev/sim$other"
	is_whole
}

@test "the shards of a node count before its resync has begun" {
	coded 2 1 3
	misses 0 0 32
	spoil_shard 0 1 bad
	eio block 16
	status_says "Bring it back first"
	dstctl volume set v --resync pause
	dstctl node resume v "$other"
	retry 10 node_is v "$other" state syncing
	got "$old" /dev/dst/v
}

@test "what a slot had before a missed first write does not count" {
	coded 2 1 3
	misses 8 0 600
	blkdiscard -l 2M /dev/dst/v
	dd if=/dev/zero of="$old" bs=2M count=1 conv=notrunc status=none
	both 0
	returns
	is_whole
}

@test "the marks end with the resync" {
	coded 2 1 3
	misses 0 0 0
	returns
	misses 0 0 32
	spoil_shard 0 1 bad
	restarts
	is_whole
}

@test "a damaged table counts all its stripes as missed" {
	coded 2 1 3
	misses 0 0 32
	stop v
	# The table lies at the end of the metadata.
	for n in 0 1 2; do sim $n bad 1792 256; done
	again v "${disks[@]}"
	is_whole
}

@test "a recovery keeps the stripes that an unfinished resync has brought, also in a busy region" {
	coded 2 1 3
	misses 0 0 0
	for n in 0 4 8; do put "$old" /dev/dst/v $n; done
	shard $((10 << 11)) 0
	for n in 0 1 2; do [ $n = "$other" ] || dead=$n; done
	# The last extent keeps the resync from ending.
	sim "$dead" bad "$at" 8
	dstctl node resume v "$other"
	for _ in {1..10}; do both 0 && sleep 2; done
	node_is v "$other" state syncing
	sim "$dead" off 0
	dstctl volume stop v --force
	recovered v $(except "$dead")
	got "$old" /dev/dst/v
}

@test "a recovery keeps what a new disk has got while another disk was dead" {
	coded 2 2 4
	spare 4
	put "$old" /dev/dst/v 8
	for n in 0 1; do dstctl node suspend v $n; done
	# The last extent keeps the resync from ending.
	for n in 0 1 2 3; do shard $((10 << 11)) $n && { [ "$node" != 2 ] || sim 2 bad "$at" 8; }; done
	dstctl node replace v 0 /dev/sim4
	sleep 20
	dstctl status v | grep -q syncing
	sim 2 off 0
	dstctl volume stop v --force
	recovered v /dev/sim{3,4}
	got "$old" /dev/dst/v
}

@test "a node that has missed only stripes of the journal replaces one that has vanished" {
	coded 2 1 3
	misses 0 0 16
	sleep 3
	shard 0 1
	sim "$node" off 0
	dstctl node resume v "$other"
	retry 100 node_is v "$other" state in-sync
	soon 60 both 1
	got "$old" /dev/dst/v
}

# The zeroes of a first write are whole MiBs. The table is not.
sectors_beside_zeroes() { awk '{ print $7 % 2048 }' /sys/block/sim1/stat; }

@test "a first write that fails does not send the table to the failing disk again" {
	local before
	dmesg_allow 'volume v: '
	mib=$((4 << 20)) size=4T coded 2 1 3
	mib=$((4 << 20)) spare 3
	dstctl volume set v --resync pause
	dstctl node suspend v 0
	sim 1 fail 2 1792
	dstctl node replace v 0 /dev/sim3
	retry 20 node_is v 0 state syncing
	before=$(sectors_beside_zeroes)
	not dd if="$new" of=/dev/dst/v bs=4k seek=$((1 << 20)) count=1 oflag=direct conv=notrunc status=none
	equal sectors "$(sectors_beside_zeroes)" "$before"
}
