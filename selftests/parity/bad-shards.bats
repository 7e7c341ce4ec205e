#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Shards that can't be read: repairs, and lost sectors.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=12000

@test "reads and writes rebuild bad sectors of different shards, and repair them" {
	coded 2 1 3
	spoil_shard 0 0 bad
	spoil_shard 8 1 bad
	spoil_shard 16 2 bad
	spoil_shard 4096 1 bad
	both 512
	got "$old" /dev/dst/v
	sleep 2
	for n in 0 1 2; do cat "/sys/kernel/debug/simdisk/$n/contents" > /dev/null; done
	consistent
}

# lose [K NODES OPTION...]: the blocks 1 and 17 are lost, because node $node could not read the second in a resync
lose() {
	coded "${1:-2}" 1 "${2:-3}" "${@:3}"
	misses 8 0 0
	spoil_shard 8 1 bad
	eio block 1
	restarts
	volume_is v lost 8192
	status_says "begin at sector 8"
}

@test "a resync passes a row that it can't rebuild. Its blocks fail until each is written" {
	lose
	power_cut
	again v "${disks[@]}"
	for n in 1 17; do not block $n; done
	for n in 0 2 16 18; do cmp <(block $n) <(block $n "$old"); done
	both 1
	power_cut
	again v "${disks[@]}"
	cmp <(block 1) <(block 1 "$new")
	not block 17
	volume_is v lost 4096
	both 17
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

@test "the resync leaves the old version of a lost block, and node salvage copies it" {
	warning_allow 'has missed writes near lost blocks'
	lose
	status_says "node salvage.*what node $other has"
	status_says "volume clear v --sectors"
	stop v
	dstctl node salvage "/dev/sim$other" "$BATS_TEST_TMPDIR/image" --range 8-15 2>&1 | grep "may be old"
	cmp -i 4096 -n 4096 "$old" "$BATS_TEST_TMPDIR/image"
}

@test "a disk that was set back keeps no lost block" {
	coded 2 1 3
	quiet v
	shard 8 1
	sim "$node" save
	both 17
	quiet v
	misses 8 0 0
	spoil_shard 8 1 bad
	restarts
	dstctl node suspend v "$node"
	set_back "$node"
	sim "$node" mend 0
	other=$node
	returns
	run dstctl volume scrub v --wait
	no_wrong "$old"
}

@test "a write beside lost blocks keeps their chance" {
	lose 3 4
	both 33
	power_cut
	again v "${disks[@]}"
	in_sync v
	cmp <(block 33) <(block 33 "$new")
	both 33
	sim "$node" mend 0
	got "$old" /dev/dst/v
	consistent
}

@test "so does a write beside a dead disk and a short error, also with two parities" {
	coded 3 2 5
	for n in 1 3; do shard 0 $n && sim "$node" fail 3; done
	sleep 40
	spoil_shard 0 2 bad
	both 0
	sim "$node" mend 0
	got "$old" /dev/dst/v
}

@test "a write fails if it would destroy the shard of a dead disk" {
	coded 3 1 4
	shard 0 1
	sim "$node" fail 3
	spoil_shard 0 2 bad
	eio set_block 32
	sim "$node" mend 0
	got "$old" /dev/dst/v
}

@test "a row that loses its parity shows in the status, and gets it back" {
	coded 2 1 3
	spoil_shard 0 1 bad
	spoil_shard 0 2 bad
	both 0
	volume_is v lost 4096
	for n in 0 1 2; do sim $n mend 0; done
	gets_healthy 300
	shard 0 0
	sim "$node" off 0
	got "$old" /dev/dst/v
}

@test "a bad sector beyond the end of the volume costs nothing" {
	size=4M coded 3 1 4
	misses 8184 0 1022
	spoil_shard 8184 1 bad
	restarts
	volume_is v lost 0
	both 1023
	consistent
	sim "$other" off 0
	got "$old" /dev/dst/v
}

@test "a lost block can be written although the volume ends in it" {
	size=$(((4 << 20) + 512)) coded 2 1 3
	dd if="$new" of=/dev/dst/v seek=8192 count=1 oflag=direct status=none
	shard 8192 2
	other=$node
	dstctl node suspend v "$other"
	dd if="$new" of=/dev/dst/v seek=8192 count=1 oflag=direct status=none
	spoil_shard 8192 0 bad
	restarts
	volume_is v lost 512
	dd if="$old" of=/dev/dst/v seek=8192 count=1 oflag=direct status=none
	volume_is v lost 0
	consistent
}

@test "lost blocks outlive their bad disk, and healing, until they are written" {
	lose 2 5 --param heal=5
	sim "$node" off 0
	sleep 300
	no_wrong "$old"
	equal failing "$failing" 2
	both 1
	both 17
	retry 200 node_is v "$node" used 0
	dstctl node remove v "$node"
	consistent
	got "$old" /dev/dst/v
}

@test "a shrink ends the lost blocks that it cuts off" {
	coded 2 1 3
	misses 4104 0 512
	spoil_shard 4104 1 bad
	restarts
	dstctl volume resize v --size 2M --shrink --accept-data-loss
	dstctl volume resize v --size 4M
	volume_is v lost 0
	both 512
	reads $((513 << 12))
}

# bats test_tags=slow
@test "the advice for a full list of lost sectors works" {
	mib=40 size=60M coded 2 1 3
	dstctl node suspend v 0
	for ((n = 0; n < 60; n += 2)); do writes $((n << 20)); done
	for ((n = 0; n < 25 * 32; n++)); do sim 1 bad $((5 * 2048 + n * 64)) 8; done
	stop v
	again v "${disks[@]}"
	retry 100 status_says "list is full"
	for ((n = 0; n < 20; n++)); do dstctl status v | grep blkdiscard | sh; done
}

@test "two disks that retry for long have a bad sector each, and no data is lost" {
	coded 2 1 3
	spoil_shard 8 0 bad
	spoil_shard 64 1 bad
	for n in 0 1 2; do sim $n retry 30000 && defer sim $n mend 0; done
	# Each read of a bad sector takes 30 s, and their number depends on the timing. This step has taken 200 to 1600 s.
	soon 7200 no_wrong "$old"
	gets_healthy 3600
	got "$old" /dev/dst/v
}

@test "a sector that retries for long and has no redundancy ends a read, and a resync" {
	coded 2 1 3
	misses 8 0 1
	spoil_shard 8 1 bad
	sim "$node" retry 30000
	defer sim "$node" mend 0
	soon 300 not reads 4096
	returns 900
}

@test "a scrub repairs a shard after a row that it can't rebuild, on disks that retry for seconds" {
	local n
	coded 2 1 3
	for n in 0 1 2; do sim $n retry 2000; done
	for n in 0 1; do spoil_shard 64 $n bad; done
	spoil_shard 320 0 bad
	not dstctl volume scrub v --wait
	dd if="/sys/kernel/debug/simdisk/$node/contents" of=/dev/null skip="$at" count=8 status=none
}
