#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Shards without checksums that have changed silently. DST must find them, and must not spread them.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=3000 checksums=off

@test "with two parities, a scrub finds each wrong shard, and repairs it" {
	dmesg_allow 'volume v: scrub: '
	coded 4 2 6
	for n in 0 1 2 3 4 5; do spoil_shard $n $n garble; done
	dstctl volume scrub v --wait
	equal differed "$(volume_field v scrub_errors)" $((6 * 512))
	got "$old" /dev/dst/v
	consistent
}

@test "with one parity, a scrub repairs only the node that the operator names" {
	dmesg_allow 'volume v: scrub: '
	coded 2 1 3
	spoil_shard 3 1 garble
	not dstctl volume scrub v --wait
	not dstctl volume scrub v --repair --wait
	dstctl volume scrub v --repair --wrong "$node" --accept-data-loss --wait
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

# garbled K M [NODES]: block 16 is wrong on node $wrong
garbled() {
	dmesg_allow 'volume v: scrub: '
	coded "$1" "$2" "${3:-$(($1 + $2))}" "${@:4}"
	spoil_shard 0 1 garble
	wrong=$node
}
# mismatched K: with two parities, a scrub has found the difference while node $other is away with a parity
mismatched() {
	garbled "$1" 2
	misses 0 $(($1 + 1)) 600
	run dstctl volume scrub v --wait
	status_says differ
}
repaired() { dstctl volume scrub v --repair "$@" ${1:+--accept-data-loss} --wait && got "$old" /dev/dst/v && consistent; }

@test "with two parities, a write corrects a wrong shard that nobody knows of" {
	garbled 2 2
	both 0
	got "$old" /dev/dst/v
	consistent
}

@test "with one parity, that write reports it" {
	garbled 2 1
	both 0
	status_says "THE DATA MAY BE WRONG"
	run dstctl volume scrub v --wait
	sleep 70
	status_says "DATA MAY BE WRONG.*calls maybe-wrong"
	put "$old" /dev/dst/v
	# The end of the warning must not decide about another difference.
	spoil_shard 4096 2 garble
	run dstctl volume scrub v --accept-data-loss --wait
	status_says "One parity can't tell"
	got "$old" /dev/dst/v
}

@test "a resync does not spread a wrong shard that nobody knows of" {
	garbled 2 2
	misses 0 0 5
	returns
	status_says "differ.*--wrong"
	no_wrong "$old"
	repaired --wrong "$wrong"
}

@test "nor does a read, or the rebuild of a dead disk" {
	garbled 4 2
	spare 6
	shard 0 0
	sim "$node" off 0
	sleep 10
	eio block 0
	retry 5 status_says "differ.*--wrong"
	dstctl node replace v "$node" /dev/sim6 --accept-data-loss
	in_sync v 100
	not block 0
	repaired --wrong "$wrong"
}

@test "nor does the repair of a bad sector" {
	garbled 2 2
	spoil_shard 0 0 bad
	eio block 0
	not dstctl volume scrub v --repair --wait
	eio block 0
	run dstctl volume scrub v --repair --wrong "$wrong" --accept-data-loss --wait
	got "$old" /dev/dst/v
	consistent
}

# known K M: a scrub has found the difference. Then the volume restarts, and another node misses a write nearby
known() {
	garbled "$1" "$2"
	not dstctl volume scrub v --wait
	stop v
	again v "${disks[@]}"
	misses 0 0 5
}
@test "one parity: a known difference outlives a restart and a resync" {
	known 2 1
	eio block 0
	eio set_block 16
	returns
	repaired --wrong "$wrong"
}
@test "two parities: a wide volume repairs a known difference when the missing shard returns" {
	mismatched 9
	restarts
	gets_healthy
	got "$old" /dev/dst/v
	consistent
}

@test "one parity: the successor of the wrong disk gets the right data when it is named" {
	garbled 2 1
	spare 3
	not dstctl volume scrub v --wait
	sim "$wrong" off 0
	sleep 40
	dstctl node replace v "$wrong" /dev/sim3 --accept-data-loss
	in_sync v 100
	not block 16
	# A write beside the lost block would end its chance.
	not set_block 0
	repaired --wrong "$wrong"
}

@test "a write to a mismatched row reaches a sector holder that was away" {
	garbled 2 1
	not dstctl volume scrub v --wait
	dstctl node suspend v "$wrong"
	put "$new" /dev/dst/v
	cp "$new" "$old"
	power_cut
	again v "${disks[@]}"
	other=$wrong
	run dstctl node resume v "$wrong"
	in_sync v
	got "$old" /dev/dst/v
	consistent
}

@test "a disk that has lost its last writes in a crash is found before it spoils a rebuild" {
	dmesg_allow 'volume v: scrub: '
	coded 2 1 3
	sleep 1.5
	shard 0 2
	wrong=$node
	both 7
	sim "$wrong" save
	for n in 0 1 2; do both $n; done
	power_cut
	set_back "$wrong"
	again v "${disks[@]}"
	retry 10 status_says differ
	shard 0 1
	other=$node
	dstctl node suspend v "$other"
	no_wrong "$old"
	returns
	repaired --wrong "$wrong"
}

@test "a write that fails keeps the mismatch" {
	dmesg_allow 'volume v: scrub: '
	thin=1 coded 2 1 3
	spoil_shard 0 2 garble
	not dstctl volume scrub v --wait
	sleep 3
	shard 0 0
	other=$node
	dstctl node suspend v "$other"
	fill_up 0 1 2
	not soon 100 dd if="$old" of=/dev/dst/v bs=128k count=1 oflag=direct
	for n in 0 1 2; do sim $n pool 0; done
	returns 400
	run dstctl volume scrub v --wait
	sleep 70
	no_wrong "$old"
}

@test "a stale shard does not outvote an acknowledged write" {
	dmesg_allow 'volume v: scrub: '
	coded 2 2 4
	sleep 1.5
	misses 0 0 7
	shard 0 2
	wrong=$node
	sim "$wrong" save
	both 0
	both 1
	both 2
	power_cut
	set_back "$wrong"
	again v "${disks[@]}"
	run dstctl node resume v "$other"
	in_sync v 200
	sleep 100
	run dstctl volume scrub v --wait
	no_wrong "$old"
}

@test "a scrub while the wrong node is away keeps its mismatch" {
	garbled 2 1
	not dstctl volume scrub v --wait
	quiet v
	dstctl node suspend v "$wrong"
	run dstctl volume scrub v --wait
	other=$wrong
	returns
	status_says differ
	repaired --wrong "$wrong"
}

@test "two parities: while a shard is away, a row that differs is neither read nor written" {
	mismatched 2
	no_wrong "$old"
	not set_block 0
	returns
	gets_healthy
	got "$old" /dev/dst/v
	consistent
}

@test "the wrong disk can be named after it has died and was healed" {
	garbled 2 1 4 --param heal=5
	not dstctl volume scrub v --wait
	sim "$wrong" off 0
	sleep 400
	run dstctl volume scrub v --repair --wrong "$wrong" --accept-data-loss --wait
	got "$old" /dev/dst/v
	dstctl node remove v "$wrong" --accept-data-loss --wait
	consistent
}
