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

@test "the replay repairs a shard of the journal that has changed silently" {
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

@test "a journal that can't be read serves nothing, and a recovery loses only what may be torn" {
	coded 2 1 3 --no-wait
	torn
	for n in 0 1 2; do sim $n bad 2048 8192; done
	again v $(except "$other")
	retry 5 status_says "journal can't be read"
	status_says "add --without-journal"
	eio block 16
	equal lost "$(recover_rest --without-journal --json | jq .lost)" $((1 << 20))
	retry 5 cmp -i 2M -n 2M "$old" /dev/dst/v
	no_wrong "$old" "$new"
	equal failing "$failing" 256
	put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "with all shards of data, a recovery without the journal loses nothing, and makes new parity" {
	coded 2 1 3
	torn
	for n in 0 1 2; do sim $n bad 2048 8192; done
	again v "${disks[@]}"
	equal lost "$(recover_rest --without-journal --json | jq .lost)" 0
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
	shard 12000 2
	fill_up "$node"
	run -1 writes $((1500 << 12))
	[[ $output == *"No space left"* ]]
	status_says "all writes fail until a full node has room"
	block 1500 > "$BATS_TEST_TMPDIR/block"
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
	volume v --policy spread --param data=4 --param parity=1 --size 8M "${where[@]}"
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

@test "many stalled writes and a restart: reads and the resync go on" {
	thin=1 coded 2 1 3
	for n in 1 2; do put "$old" /dev/dst/v; done
	for n in 4 6 8 10; do writes $((n << 20)); done
	dstctl node suspend v 0
	for n in 4 6 8 10; do writes $((n << 20)); done
	fill_up 1 2
	for n in 1 2; do sim $n delay 5000 5000; done
	not dd if=/dev/urandom of=/dev/dst/v bs=8M seek=4194304B count=1 oflag=direct
	stop v
	again v "${disks[@]}"
	soon 60 got "$old" /dev/dst/v
}

@test "a discard makes room for a stalled write, and no replay brings its data back" {
	thin=1 coded 2 1 3
	for n in 1 2; do put "$old" /dev/dst/v; done
	writes $((4 << 20))
	fill_up 0 1 2
	not put "$new" /dev/dst/v 4
	soon 60 blkdiscard -f -l 4M /dev/dst/v
	retry 60 set_block 0
	power_cut
	again v "${disks[@]}"
	cmp <(block 0) <(block 0 "$new")
	zeroes /dev/dst/v 4096 $(((4 << 20) - 4096))
	gets_healthy 400
}

@test "a stall on a bad disk ends when the dead one is replaced" {
	policies spread
	patterns 4
	for n in 0 1 2 3 4; do disks[n]=$(dm_linear "m$n" "$(disk "d$n" 16)"); done
	volume v --policy spread --param data=2 --param parity=1 --size 8M "${disks[@]:0:3}"
	put "$old" /dev/dst/v
	shard 0 1
	other=$node
	dm_fail "m$other"
	both 16
	shard 0 2
	dm_hole "m$node" "/dev/d$node" $((at - 2040)) 8
	not dd if="$old" of=/dev/dst/v bs=128k count=1 oflag=direct
	dstctl node replace v "$other" "${disks[3]}"
	retry 100 both 600
	dstctl node replace v "$node" "${disks[4]}"
	consistent
	got "$old" /dev/dst/v
}

# degraded_crash: node 0 is long gone. The last write, to block 0, is at the start of the journal
degraded_crash() {
	coded 2 1 3 --no-wait
	sim 0 off 0
	for n in 0 4 8; do put "$old" /dev/dst/v $n; done
	stop v
	again v /dev/sim{1,2}
	sleep 10
}
@test "a bad sector in the journal of a degraded volume costs nothing if its write has ended" {
	degraded_crash
	both 0
	dstctl volume stop v --force
	sim 1 bad 2048 24
	again v /dev/sim{1,2}
	retry 10 got "$old" /dev/dst/v
}
@test "otherwise it costs only the rows of its transaction" {
	degraded_crash
	for n in 1 2; do
		shard 0 $n
		((node)) || shard 0 0
		sim "$node" slow "$at" 8 900
		dd if="/sys/kernel/debug/simdisk/$node/contents" of="$BATS_TEST_TMPDIR/before$node" skip="$at" count=8 status=none
		places[node]=$at
	done
	background dd if="$new" of=/dev/dst/v bs=68k count=1 oflag=direct
	sleep 0.2
	dstctl volume stop v --force
	for n in 1 2; do
		sim $n slow 0 0 0
		dd if="$BATS_TEST_TMPDIR/before$n" of="/dev/sim$n" seek="${places[n]}" conv=fsync status=none
	done
	sim 1 bad 2056 8
	again v /dev/sim{1,2}
	retry 100 reads $((3 << 20))
	no_wrong "$old" "$new"
	((failing <= 16))
}

@test "sectors of the journal that retry for long delay a start only once" {
	coded 2 1 3
	stop v
	again v "${disks[@]}"
	for n in 0 1 2; do both $n; done
	power_cut
	for n in 0 1 2; do sim $n bad $((2448 + n * 16)) 8 && sim $n retry 30000; done
	again v "${disks[@]}"
	for n in 0 1 2; do defer sim $n mend 0; done
	soon 45 got "$old" /dev/dst/v
}

@test "all disks hang for two minutes under load" {
	coded 2 1 3
	history_start /dev/dst/v --offset 4M --size 4M --max 8K --writers 4 --pause 200
	for n in 0 1 2; do sim $n hang 3; done
	sleep 120
	for n in 0 1 2; do sim $n hang 0 && sleep 7; done
	history_goes_on
	history_stop
	history_check
	consistent
}

@test "discards and first writes go on under load on slow disks" {
	coded 2 1 3
	history_start /dev/dst/v --offset 4M --size 4M --max 8K --writers 12
	for n in 0 1 2; do sim $n delay 600000 900000; done
	sleep 5
	soon 120 blkdiscard -f -l 4M /dev/dst/v
	soon 120 writes 0
	history_stop
}
