#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Thin disks stay thin (kmod/moves/discard.c, kmod/moves/fill.c, kmod/lib/zeroes.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# takes NAME MEGABYTES: true if the data area of a loop disk of 10 MiB takes so much space in its file
takes() {
	equal "space of $1" "$(xfs_io -r -c "seek -a -r 1m" "$BATS_TEST_TMPDIR/$1.img" | awk '
		function inside(at) { return at < 9 * 2^20 ? at : 9 * 2^20 }
		$1 == "DATA" { sum -= inside($2); data = 1 }
		$1 == "HOLE" && data { sum += inside($2) }
		END { print sum / 2^20 }')" "$2"
}
# full_mirror: creates mirror v with $old on the loop disks $a and $b, and a witness $w
full_mirror() {
	policies linear mirror
	patterns
	a=$(loop_disk a 10M) b=$(loop_disk b 10M) w=$(loop_disk w 3M)
	volume v --policy mirror "$a" "$b" --witness "$w"
	defer let_go
	put "$old" /dev/dst/v
	quiet v
}

@test "the slots that a move leaves are discarded, but not before its commit; a crash does not forget them" {
	full_mirror
	policies spread
	c=$(loop_disk c 10M) d=$(loop_disk d 10M)
	dstctl volume policy v spread --param spare=0
	window region_ms
	dstctl node add v "$c"
	in_window
	window commit_after_ms
	fault region_ms 0
	sleep 2
	in_window
	background dstctl volume stop v --force
	sleep 1
	let_go
	wait "$background"
	takes a 8
	takes b 8
	again v "$a" "$b" "$c" "$w"
	in_sync v
	equal used "$(used)" "5 6 5 0"
	retry 5 takes a 5
	retry 5 takes b 6
	dstctl node add v "$d" --wait
	for name in a b c d; do retry 5 takes "$name" 4; done
	got "$old" /dev/dst/v
}

@test "a node that was away keeps the data of its own map, and gets its discards when it is back" {
	warning_allow 'copies, and will keep only'
	full_mirror
	dstctl node suspend v 1
	dstctl volume policy v linear --accept-data-loss
	retry 30 node_is v 1 used 0
	sleep 5
	got "$old" "$b"
	dstctl node resume v 1
	retry 70 takes b 0
	got "$old" /dev/dst/v
}

@test "a node gets the discards that it has missed, also after a restart" {
	full_mirror
	dstctl node suspend v 1
	blkdiscard -f -o 2M -l 4M /dev/dst/v
	stop v
	takes b 8
	again v "$a" "$b" "$w"
	retry 70 takes b 4
	legs_equal v "$a" "$b"
	cmp -n 2M "$old" "$b" 0 1M
}

@test "a rebalance and a shrink discard the free slots, and no others" {
	full_mirror
	dstctl volume resize v --size 6M --shrink --accept-data-loss
	retry 5 takes a 6
	head -c 2M "$new" > "$BATS_TEST_TMPDIR/junk"
	put "$BATS_TEST_TMPDIR/junk" "$b" 6
	takes b 8
	dstctl volume rebalance v
	retry 5 takes b 6
	cmp -n 6M "$old" /dev/dst/v
	legs_equal v "$a" "$b"
}
