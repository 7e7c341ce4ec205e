#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Shards that are wrong or can't be read: repairs, the scrub, and lost sectors.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=900

# spoil_shard SECTOR SHARD bad|garble
spoil_shard() { shard "$1" "$2" && if [ "$3" = bad ]; then sim "$node" bad "$at" 8; else sim "$node" garble "$at"; fi; }

@test "reads and writes rebuild bad sectors of different shards, and repair them" {
	coded 2 1 3
	spoil_shard 0 0 bad
	spoil_shard 8 1 bad
	spoil_shard 16 2 bad
	spoil_shard 4096 1 bad
	for to in /dev/dst/v "$old"; do set_block 512 "$to"; done
	got "$old" /dev/dst/v
	sleep 2
	for n in 0 1 2; do cat "/sys/kernel/debug/simdisk/$n/contents" > /dev/null; done
	consistent
}

@test "with two parities, a scrub finds each wrong shard, and repairs it" {
	dmesg_allow 'volume v: scrub: '
	coded 4 2 6
	for n in 0 1 2 3 4 5; do spoil_shard $n $n garble; done
	not dstctl volume scrub v --wait
	equal differed "$(volume_field v scrub_errors)" $((6 * 512))
	not dstctl status v
	dstctl volume scrub v --repair --wait
	got "$old" /dev/dst/v
	consistent
}

@test "a write beside a shard that a scrub has found to be wrong corrects it" {
	dmesg_allow 'volume v: scrub: '
	coded 4 2 6
	spoil_shard 0 1 garble
	not dstctl volume scrub v --wait
	for to in /dev/dst/v "$old"; do set_block 0 "$to"; done
	got "$old" /dev/dst/v
	consistent
}

@test "with one parity, a scrub repairs only the node that the operator names" {
	dmesg_allow 'volume v: scrub: '
	coded 2 1 3
	spoil_shard 3 1 garble
	not dstctl volume scrub v --wait
	not dstctl volume scrub v --repair --wait
	dstctl volume scrub v --repair --wrong "$node" --wait
	got "$old" /dev/dst/v
	consistent
}

@test "new parity does not hide a difference that one parity can't settle" {
	dmesg_allow 'volume v: scrub: '
	coded 2 1 3
	spoil_shard 3 1 garble
	not dstctl volume scrub v --wait
	set_block 0
	run dstctl volume scrub v --wait
	sleep 70
	not dstctl status v
}

# lose: the blocks 1 and 17 are lost, because node $node could not read the second in a resync
lose() {
	coded 2 1 3
	shard 8 0
	other=$node
	dstctl node suspend v "$other"
	for to in /dev/dst/v "$old"; do set_block 0 "$to"; done
	spoil_shard 8 1 bad
	eio block 1
	dstctl node resume v "$other"
	in_sync v 100
	volume_is v lost 8192
	status_says "begin at sector 8"
}

@test "a resync passes a stripe that it can't rebuild. Its blocks fail until each is written" {
	lose
	power_cut
	again v "${disks[@]}"
	for n in 1 17; do not block $n; done
	for n in 0 2 16 18; do cmp <(block $n) <(block $n "$old"); done
	for to in /dev/dst/v "$old"; do set_block 1 "$to"; done
	power_cut
	again v "${disks[@]}"
	cmp <(block 1) <(block 1 "$new")
	not block 17
	volume_is v lost 4096
	for to in /dev/dst/v "$old"; do set_block 17 "$to"; done
	volume_is v lost 0
	consistent
	dstctl node suspend v "$node"
	got "$old" /dev/dst/v
}

@test "lost blocks return when the bad sector can be read again" {
	lose
	sim "$node" mend 0
	got "$old" /dev/dst/v
	consistent
	volume_is v lost 0
}

@test "a discard ends lost blocks" {
	lose
	blkdiscard -l 2M /dev/dst/v
	volume_is v lost 0
	consistent
}
