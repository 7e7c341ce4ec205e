#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The journal of a volume with parity: crashes, stalled transactions, and more failures than parities.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=900

# torn: v has crashed when block 0 had reached its place, but not its parity. Node $other has the neighbour, block 16
torn() {
	quiet v
	shard 0 1
	other=$node
	shard 0 2
	sim "$node" slow "$at" 8 900
	background set_block 0
	sleep 0.2
	dd if="/sys/kernel/debug/simdisk/$node/contents" of="$BATS_TEST_TMPDIR/parity" skip="$at" count=8 status=none
	power_cut
	sim "$node" slow 0 0 0
	dd if="$BATS_TEST_TMPDIR/parity" of="/dev/sim$node" seek="$at" conv=fsync status=none
	set_block 0 "$old"
}

@test "there is no write hole: a crash and a lost disk change no other sector" {
	coded 2 1 3
	torn
	again v $(except "$other")
	got "$old" /dev/dst/v
	dmesg_since | grep "replays 1 transactions"
}

@test "the replay mends a shard of the journal that has changed silently" {
	coded 2 1 3
	torn
	for n in 0 1 2; do
		at=$(python3 -Sc "print(open('/dev/sim$n', 'rb').read(5 << 20).find(open('$new', 'rb').read(4096)) // 512)")
		((at < 0)) || { sim $n garble "$at" && garbled=$n; }
	done
	[ "$garbled" ]
	again v "${disks[@]}"
	consistent
	got "$old" /dev/dst/v
}

@test "a journal that can't be read serves nothing, and a rescue loses only what may be torn" {
	coded 2 1 3 --no-wait
	torn
	for n in 0 1 2; do sim $n bad 2048 8192; done
	again v $(except "$other")
	retry 5 status_says "journal can't be read"
	status_says "rescue --dry-run"
	eio block 16
	equal lost "$(dstctl volume assemble v --rescue --json | jq .lost)" $((2 << 20))
	eio block 16
	retry 5 cmp -i 2M -n 2M "$old" /dev/dst/v
	dstctl volume clear v
	put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "with all shards of data, a rescue without the journal loses nothing, and makes new parity" {
	coded 2 1 3
	torn
	for n in 0 1 2; do sim $n bad 2048 8192; done
	again v "${disks[@]}"
	equal lost "$(dstctl volume assemble v --rescue --json | jq .lost)" 0
	retry 90 volume_is v state active
	consistent
	dstctl node suspend v "$other"
	got "$old" /dev/dst/v
}

# stalled: the last shards of block 1500 do not take its write, because the disk of node $node is full
stalled() {
	thin=1 coded 2 1 3
	put "$old" /dev/dst/v
	put "$old" /dev/dst/v
	writes $((4 << 20))
	shard 12000 1
	other=$node
	dstctl node suspend v "$other"
	quiet_pool
	run -1 writes $((1500 << 12))
	[[ $output == *"No space left"* ]]
	status_says "all writes fail until a full node has room"
	block 1500 > "$BATS_TEST_TMPDIR/block"
}
quiet_pool() {
	shard 12000 2
	sim "$node" pool "$(< "/sys/kernel/debug/simdisk/$node/allocated")"
}

@test "a needed disk that is full fails writes, loses nothing, and reads go on, also after a crash" {
	stalled
	got "$old" /dev/dst/v
	not writes 0
	power_cut
	again v $(except "$other")
	got "$old" /dev/dst/v
	cmp <(block 1500) "$BATS_TEST_TMPDIR/block"
	sim "$node" pool 0
	retry 10 writes $((4 << 20))
	cmp <(block 1500) "$BATS_TEST_TMPDIR/block"
}

@test "a stalled write ends when a resync makes its disk spare" {
	stalled
	dstctl node resume v "$other"
	retry 20 writes $((4 << 20))
	cmp <(block 1500) "$BATS_TEST_TMPDIR/block"
	sim "$node" pool 0
	consistent
}

@test "with too few shards requests wait, and go on by themselves" {
	policies spread
	hosts 5 16
	unwritten=1 volume v --policy spread --param data=4 --param parity=1 --size 8M "${where[@]}"
	history_start /dev/dst/v --max 8K --pause 100 --readers 1
	cut_host 0
	retry 20 state_is 0 outdated
	history_goes_on
	cut_host 1
	sleep 20
	not history_goes_on 2
	heal_host 1
	history_goes_on
	heal_host 0
	history_stop
	history_check
	consistent
}

# second_failure: node 0 has missed a write to the first extent, and node 1 dies before its resync
second_failure() {
	coded 2 1 3
	quiet v
	dstctl node suspend v 0
	set_block 0
	sim 1 off 0
}
only_first_is_lost() {
	eio block 16
	cmp -i 2M -n 2M "$old" /dev/dst/v
	dstctl volume clear v
	put "$new" /dev/dst/v
	sim_disk 3
	defer stop v
	dstctl node replace v 1 /dev/sim3
	consistent
	got "$new" /dev/dst/v
}

@test "a rescue uses an outdated shard wherever it has missed nothing" {
	second_failure
	dstctl node resume v 0
	sleep 40
	equal lost "$(dstctl volume assemble v --rescue --json | jq .lost)" $((2 << 20))
	only_first_is_lost
}

@test "so does the rescue of a stopped volume, and --degraded is refused" {
	second_failure
	dstctl volume stop v --force
	refused "fewer than 2 current shards" dstctl volume assemble v --degraded /dev/sim0 /dev/sim2
	equal lost "$(dstctl volume assemble v --rescue --dry-run --json /dev/sim0 /dev/sim2 | jq .lost)" $((2 << 20))
	again v --rescue /dev/sim0 /dev/sim2
	only_first_is_lost
}
