#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A node with the last copy of an extent holds up only that extent (kmod/recovery/last_holders.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

warning_allow 'has the last copy in sync'

# Healing waits for its passes.
export BATS_TEST_TIMEOUT=400

# spread local|remote [OPTION...]: v lies on five disks, and has the data of $old. Extent $both is on the nodes $x and $y,
# $half on $y and another one, and $none on neither. With cache=MB, the disks have a volatile cache.
spread() {
	local i nodes=() size pair
	policies spread
	[ "$1" = local ] || far
	for i in {0..4}; do
		nodes+=("$(dm_linear "n$i" "$(disk "d$i" 17 ${cache:+"cache=$cache"})")")
		[ "$1" = local ] || { remote "n$i" "${nodes[i]}" && nodes[i]=dst://$far/n$i; }
	done
	volume v --policy spread --size 20M --grace 1 "${@:2}" "${nodes[@]}"
	size=$(($(sectors /dev/dst/v) >> 11))
	patterns $size
	put "$old" /dev/dst/v
	flushed
	quiet v
	mapfile -t pairs < <(for ((i = 0; i < size; i++)); do dstctl map v $((i << 11)) --json; done |
		jq -r '[.legs[].node] | sort | join("")')
	both=0 x=${pairs[0]:0:1} y=${pairs[0]:1:1}
	for i in "${!pairs[@]}"; do
		pair=${pairs[i]}
		[[ $pair == *$x* ]] || if [[ $pair == *$y* ]]; then half=$i; else none=$i; fi
	done
	[ "$half" ] && [ "$none" ]
}
# changes MIB [FLAG]: gives that extent the data of $new, also in $old
changes() {
	dd if="$new" of="$old" bs=1M skip="$1" seek="$1" count=1 conv=notrunc status=none
	dd if="$new" of=/dev/dst/v bs=1M skip="$1" seek="$1" count=1 oflag="direct${2:+,$2}" status=none
}
has() { cmp <(dd if=/dev/dst/v bs=1M skip="$1" count=1 iflag=direct status=none) <(dd if="$old" bs=1M skip="$1" count=1 status=none); }
waits() { background "$@" && sleep 10 && kill -0 "$background"; }
leaves() { unexport "n$1"; }
returns() { remote "n$1" "/dev/mapper/n$1"; }
all_equal() {
	in_sync v 300
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}
# y_is_last_holder: x misses a write, and then y leaves
y_is_last_holder() {
	leaves "$x"
	changes "$both" dsync
	leaves "$y"
	within 5 changes "$half" dsync
}

@test "only the extent without a copy waits, and for the node that has left last" {
	spread remote
	y_is_last_holder
	within 1 changes "$none" dsync
	within 1 has "$half"
	waits has "$both"
	returns "$x"
	sleep 15
	kill -0 "$background"
	returns "$y"
	wait "$background"
	all_equal
}

@test "an assembly knows which outdated node has the last copy" {
	spread remote
	y_is_last_holder
	stop v
	returns "$x"
	refused "node $y|volume recover" dstctl volume assemble v "dst://$far/n$x"
	returns "$y"
	again v "dst://$far/n$x"
	got "$old" /dev/dst/v
	all_equal
}

@test "of two nodes that have left together, the first that returns serves" {
	spread remote
	leaves "$x"
	leaves "$y"
	within 5 changes "$half" dsync
	waits changes "$both" dsync
	returns "$x"
	within 10 wait "$background"
	has "$both"
	returns "$y"
	all_equal
}

@test "with --no-wait, only the requests for an extent without a copy fail" {
	spread remote --no-wait
	y_is_last_holder
	eio reads $((both << 20))
	eio writes $((both << 20))
	not blkdiscard --force --offset $((both << 20)) --length 1M /dev/dst/v
	has "$half"
	returns "$y"
	retry 10 has "$both"
	returns "$x"
	all_equal
}

@test "the other extents heal while one has no copy, and that one heals from its last holder" {
	spread local --param heal=20
	dm_fail "n$x"
	changes "$both" dsync
	dm_fail "n$y"
	within 5 changes "$half" dsync
	retry 200 node_is v "$y" used $(($(printf '%s\n' "${pairs[@]}" | grep -c "$x$y") << 20))
	dm_heal "n$y" "/dev/d$y"
	retry 200 node_is v "$x" used 0
	got "$old" /dev/dst/v
}

@test "a disk that takes no writes serves its last copies, and holds up no other extent" {
	spread local --param heal=20
	dm_fail "n$x"
	changes "$both" dsync
	dm_table "n$y" "0 $(sectors "/dev/d$y") flakey /dev/d$y 0 0 1 1 error_writes"
	for _ in {1..20}; do within 2 changes "$half" dsync; sleep 1; done
	within 5 has "$both"
	retry 300 node_is v "$y" used 0
	got "$old" /dev/dst/v
}

@test "a last holder that fails the bitmap of its resync is connected again" {
	spread remote
	y_is_last_holder
	dm_table "n$y" "$(printf '%s\n' "0 512 linear /dev/d$y 0" "512 8 flakey /dev/d$y 512 0 1 1 error_writes" \
		"520 $(($(sectors "/dev/d$y") - 520)) linear /dev/d$y 520")"
	returns "$y"
	sleep 30
	dm_heal "n$y" "/dev/d$y"
	retry 120 works "$y"
	has "$both"
}

@test "a local disk that hangs with a last copy holds up no other extent" {
	spread local
	dm_fail "n$x"
	changes "$both" dsync
	dmsetup suspend --noudevsync --noflush "n$y"
	defer dmsetup resume --noudevsync "n$y"
	within 30 changes "$half" dsync
	waits changes "$both" dsync
	dmsetup resume --noudevsync "n$y"
	within 20 wait "$background"
	dm_heal "n$x" "/dev/d$x"
	dstctl node resume v "$x"
	all_equal
}

@test "a flush does not wait for the cache of a last holder if other nodes have its writes" {
	cache=8 spread remote
	leaves "$x"
	changes "$both" dsync
	changes "$half"
	leaves "$y"
	within 5 flushed
}

@test "a flush waits for the cache that has the only copy of a write, and fails if that is lost" {
	cache=8 spread remote
	leaves "$x"
	changes "$both"
	leaves "$y"
	waits flushed
	within 1 changes "$none"
	returns "$y"
	not wait "$background"
}

@test "min_copies holds only the writes to extents with too few copies" {
	spread remote --param min_copies=2
	leaves "$y"
	within 5 changes "$none" dsync
	has "$half"
	waits changes "$half" dsync
	within 1 changes "$none" dsync
	returns "$y"
	within 20 wait "$background"
	all_equal
}
