#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume with parity is a volume like any other.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=900

@test "any two of 3+2 nodes may be missing, for reads and for writes" {
	coded 3 2 5
	for a in 0 1 2 3; do
		for ((b = a + 1; b < 5; b++)); do
			dstctl node suspend v $a
			dstctl node suspend v $b
			for to in /dev/dst/v "$old"; do set_block $((a * 200 + b * 17)) "$to"; done
			got "$old" /dev/dst/v
			dstctl node resume v $a
			dstctl node resume v $b
			in_sync v
		done
	done
	consistent
}

# any_size K M: writes of any size and alignment, at the same time
any_size() {
	coded "$1" "$2" $(($1 + $2))
	history_start /dev/dst/v --offset 4M --size 8M --max 400K --readers 2 --pause 20
	sleep 0.4
	for ((n = 0; n < $2; n++)); do dstctl node suspend v $n; done
	sleep 0.4
	history_stop
	history_check
	for ((n = 0; n < $2; n++)); do dstctl node resume v $n; done
	consistent
	stop v
	again v "${disks[@]:0:$1}"
	history_check
	got "$old" /dev/dst/v
}
@test "2+1 takes writes of any size, also degraded" { any_size 2 1; }
@test "7+1 takes writes of any size, also degraded" { any_size 7 1; }
@test "14+2 takes writes of any size, also degraded" { any_size 14 2; }

@test "a volume of terabytes has its last sector, and survives a crash without two disks" {
	mib=$((4 << 20)) size=12T coded 4 2 7
	put "$new" /dev/dst/v $(((12 << 20) - 4))
	power_cut
	again v $(except 1 4)
	got "$old" /dev/dst/v
	got "$new" /dev/dst/v $(((12 << 20) - 4))
}

@test "it heals under load, and then survives another disk" {
	coded 2 1 5 --param heal=5
	history_start /dev/dst/v --offset 4M --size 4M --max 8K --writers 2 --pause 200
	sim 0 fail 3
	retry 150 node_is v 0 used 0
	sim 1 fail 3
	history_goes_on
	history_stop
	history_check
	got "$old" /dev/dst/v
}

@test "nodes are added, replaced and removed under load, and the volume grows" {
	coded 2 1 3
	for n in 3 4; do sim_disk $n; done
	defer stop v
	refused "nodes" dstctl node remove v 0
	history_start /dev/dst/v --offset 4M --size 4M --max 8K --writers 2 --pause 100
	dstctl node replace v 1 /dev/sim3 --wait
	dstctl node add v /dev/sim4 --wait
	dstctl node remove v 0 --wait
	dstctl volume resize v --size 17M
	history_stop
	put "$new" /dev/dst/v 13
	consistent
	dstctl node suspend v 2
	history_check
	got "$old" /dev/dst/v
	got "$new" /dev/dst/v 13
}

@test "it shrinks by whole extents, and has zeroes where it grows again" {
	coded 2 1 3
	refused "multiple of 2 MiB. The next such size is 4 MiB" dstctl volume resize v --size 3M --shrink
	dstctl volume resize v --size 2M --shrink --accept-data-loss
	dstctl volume resize v --size 4M
	zeroes /dev/dst/v $((2 << 20)) $((2 << 20))
	consistent
}

@test "a discard frees whole subextents, and no replay brings their data back" {
	coded 2 1 3
	blkdiscard -o 1M -l 3M /dev/dst/v
	set_block 512
	power_cut
	again v "${disks[@]}"
	cmp -n 2M "$old" /dev/dst/v
	cmp <(block 512) <(block 512 "$new")
	zeroes /dev/dst/v $((513 << 12)) $((511 << 12))
	blkdiscard --zeroout -o 512 -l 200K /dev/dst/v
	zeroes /dev/dst/v 512 $((200 << 10))
	consistent
}

@test "writes wait for min_copies, which counts the shards beyond the data" {
	coded 3 2 5 --param min_copies=2 --no-wait
	dstctl node suspend v 0
	writes $((8 << 20))
	sim 1 fail 2
	eio writes $((8 << 20))
	got "$old" /dev/dst/v
	dstctl node resume v 0
	retry 10 writes $((8 << 20))
}

@test "min_copies holds for the journal, too" {
	warning_allow 'is down until the node is resumed'
	size=24M coded 2 1 4 --param min_copies=2 --param spare=0 --no-wait
	for ((mb = 0; ; mb += 2)); do
		dstctl map v $((mb << 11)) --json | jq -e 'any(.legs[]; .node == 0)' > /dev/null || break
	done
	writes $((mb << 20))
	dstctl node suspend v 0
	# Ten such writes pass all extents of the journal.
	eio eval "(for n in {1..10}; do dd if=$new of=/dev/dst/v bs=1M seek=$mb count=1 oflag=direct || exit; done)"
}

@test "a local disk that hangs is given up" {
	coded 2 1 3
	defer sim 1 hang 0
	sim 1 hang 3
	within 20 put "$new" /dev/dst/v
	got "$new" /dev/dst/v
	sim 1 hang 0
	consistent
}

@test "with the parameter hedge, no read stays at such a disk" {
	coded 2 2 4 --param hedge=5000
	defer sim 1 hang 0
	sim 1 hang 1
	soon 20 got "$old" /dev/dst/v
}

# slow_data NAME MILLISECONDS: the writes to /dev/mapper/NAME take so long, except those to its metadata
slow_data() {
	local raw=/dev/raw-$1
	dm_table "$1" "0 2048 linear $raw 0"$'\n'"2048 $(($(sectors "$raw") - 2048)) delay $raw 2048 0 $raw 2048 $2"
}

@test "a write goes on at once if a node has rejoined while the write waited for another disk" {
	local begin writer name
	policies spread
	far
	for name in b c; do dm_delay $name "$(disk raw-$name 16)" 0 > /dev/null; done
	remote c /dev/mapper/c
	volume v --policy spread --param data=2 --param parity=1 --size 12M "$(disk a 16)" /dev/mapper/b "dst://$far/c"
	patterns 4
	put "$old" /dev/dst/v
	slow_data b 900
	slow_data c 150
	for _ in 1 2 3; do
		sleep 140
		set_block 3
		begin=$SECONDS
		set_block 3 &
		writer=$!
		sleep 0.05
		kill_connections init 7700
		wait "$writer"
		[ $((SECONDS - begin)) -le 5 ]
	done
}
