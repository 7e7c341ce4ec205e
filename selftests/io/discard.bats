#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Discards of a mirror that cover many regions (kmod/regions/discard.c).
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# filled: creates mirror v of 16 MiB over the disks $a and $b, and writes $old to it. $b is used through the device "slow".
filled() {
	policies mirror
	a=$(loop_disk a 18M)
	b=$(loop_disk b 18M)
	volume v --policy mirror "$a" "$(dm_linear slow "$b")"
	defer let_go
	patterns 16
	put "$old" /dev/dst/v
	quiet v
}
# discarding: discards from 1.5 to 9.5 MiB in the background; $eraser is the pid
discarding() {
	background blkdiscard --force -o 1536k -l 8M /dev/dst/v
	eraser=$background
	defer let_go
}
discarded() { zeroes "$1" 1536k 8M; }

@test "a discard of 3 GiB is 3 requests to local disks, and 48 to an export" {
	policies mirror
	a=$(loop_disk a 5G)
	b=$(loop_disk b 5G)
	echo 100 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	volume v --policy mirror "$a" "$b"
	writes $((3 << 30))
	blkdiscard --force -o 1G -l 3G /dev/dst/v
	equal requests "$(node_field v 1 writes)" $((1 + 3))
	zeroes "$b" 3G 4k
	stop v
	exported b "$b"
	again v "$a" dst://127.0.0.1/b
	blkdiscard --force -o 1G -l 3G /dev/dst/v
	equal requests "$(node_field v 1 writes)" 48
}

@test "the regions of a discard stay marked until it has ended, so the copies are equal after a crash" {
	filled
	# DST wants to clear the bits of these writes after 5 s.
	put "$old" /dev/dst/v
	window intent_ms
	discarding
	in_window
	got "$old" "$a"
	fault hold_legs 2
	fault intent_ms 0
	retry 10 discarded "$a"
	sleep 15
	got "$old" "$b"
	dstctl volume stop v --force
	again v "$a" /dev/mapper/slow
	quiet v
	discarded /dev/dst/v
	stopped_equal "$a" "$b"
}

@test "a write does not trust a bit that a discard has not written to the disks yet" {
	filled
	window intent_ms
	discarding
	in_window
	background writes $((1 << 20))
	sleep 1
	got "$old" "$a"
	let_go
	wait "$eraser" "$background"
	quiet v
	stopped_equal "$a" "$b"
}

@test "a write waits for a discard that overlaps it" {
	filled
	fault hold_legs 2
	discarding
	retry 10 discarded "$a"
	background writes $((5 << 20))
	sleep 1
	discarded "$a"
	let_go
	wait "$eraser" "$background"
	not discarded /dev/dst/v
	stopped_equal "$a" "$b"
}

@test "a discard and a scrub wait for each other, and so do a discard and a resync" {
	filled
	fault hold_legs 2
	discarding
	retry 10 discarded "$a"
	dstctl volume scrub v
	sleep 2
	equal compared "$(volume_field v scrub_done)" $((1 << 20))
	let_go
	retry 20 volume_is v scrub_done $((16 << 20))
	equal differences "$(volume_field v scrub_errors)" 0
	quiet v
	dstctl node suspend v 1
	writes $((5 << 20))
	window region_ms
	dstctl node resume v 1
	in_window
	discarding
	sleep 1
	not discarded "$a"
	let_go
	wait "$eraser"
	in_sync v
	discarded "$b"
}

@test "a node that missed a discard gets the zeroes when it returns" {
	filled
	dstctl node suspend v 1
	discarding
	wait "$eraser"
	sleep 15
	equal missed "$(node_field v 1 dirty)" $((9 << 20))
	dstctl node resume v 1
	quiet v
	discarded "$b"
	stopped_equal "$a" "$b"
}

@test "if one copy refuses a discard, the copies become equal, and no node fails" {
	filled
	# This disk does not support write zeroes.
	disk plain 17 > /dev/null
	raw=1 put "$b" /dev/plain
	dm_heal slow /dev/plain
	defer dm_heal slow "$b"
	blkdiscard --force -o 1536k -l 8M /dev/dst/v || :
	quiet v
	works 1
	discarded /dev/plain
	stopped_equal "$a" /dev/plain
}
