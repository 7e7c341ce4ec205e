#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Passes, discards and changes of size that meet nodes that are away, and bad sectors (kmod/moves).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/policies
load ../lib/members
load ../lib/machines

# A disk that hangs keeps its link for almost two minutes.
export BATS_TEST_TIMEOUT=300

@test "a pass that has waited for a node does not say so after its end" {
	policies linear mirror
	hosts 3 10
	volume v --policy linear --size 8M "${where[@]:0:2}" --witness "${where[2]}" --grace 1
	unexport_host 1
	retry 20 state_is 1 outdated
	dstctl volume policy v mirror
	# A pass first waits 10 s for a node that has just left.
	retry 20 volume_is v move_reason "extents wait until node 1 is in sync"
	export_host 1
	in_sync v
	equal reason "$(volume_field v move_reason)" ""
}

@test "spread fills a new node although the pass begins before the node has joined" {
	policies spread
	blank 14 a b c d
	volume v --policy spread --size 12M /dev/a /dev/b /dev/c
	dstctl node add v "$(dm_delay slow /dev/d 100)" --wait
	equal used "$(used)" "6 6 6 6"
	stop v
}

@test "spread fills a new node that is away for a moment; the pass ends without one that stays away" {
	export prefilled=1
	policies spread
	hosts 4 14
	volume v --policy spread --size 12M "${where[@]:0:3}"
	defer let_go
	fault region_ms 1500
	dstctl node add v "${where[3]}"
	in_window
	unexport_host 3
	sleep 3
	export_host 3
	let_go
	in_sync v
	equal used "$(used)" "6 6 6 6"
	unexport_host 3
	retry 30 state_is 3 outdated
	at_most 75 dstctl volume rebalance v --wait
}

@test "a pass says why it is stuck if a new holder stays in service, and can't write its slot" {
	policies linear
	blank 10 a b c
	volume v --policy linear --size 12M /dev/a "$(dm_linear bad /dev/b)" /dev/c
	patterns
	put "$old" /dev/dst/v
	dm_hole bad /dev/b $((3 << 11)) 8
	dstctl node remove v 0
	sleep 20
	[[ $(volume_field v move_reason) == "node 1 can't store extent "* ]]
	dm_heal bad /dev/b
	in_sync v
	got "$old" /dev/dst/v
}

@test "a discard that has failed with --no-wait works when the node is back" {
	warning_allow 'has the last copy in sync'
	policies linear
	b=$(loop_disk b 10M)
	exported b "$b"
	volume v --policy linear "$(loop_disk a 10M)" dst://127.0.0.1/b --no-wait --grace 3
	patterns 16
	put "$old" /dev/dst/v
	flushed
	dstctl export remove --force b
	sleep 6
	eio blkdiscard --force /dev/dst/v
	exported b "$b"
	retry 30 works 1
	blkdiscard --force /dev/dst/v
	volume_is v written 0
}

@test "no sector beyond the end of a volume counts as lost" {
	export prefilled=1
	policies linear
	blank 10 a b
	volume v --policy linear --size 7680k "$(dm_linear bad /dev/a)" /dev/b
	dd if=/dev/urandom of=/dev/dst/v bs=4k seek=1919 count=1 oflag=direct status=none
	dm_hole bad /dev/a $(((7 << 11) + 1016)) 16
	dstctl node remove v 0
	retry 100 volume_is v nr_nodes 1
	equal lost "$(volume_field v lost_offset) $(volume_field v lost)" "$((7676 << 10)) 4096"
	refused "sectors beyond the new size are lost" dstctl volume resize v --size 7424k --shrink
	writes $((7676 << 10))
	volume_is v lost 0
}

@test "min_copies can't be raised before the data has so many copies" {
	policies linear mirror
	blank 10 a b
	volume v --policy linear --size 8M /dev/a /dev/b
	refused "writes would wait until all data has 2 copies" dstctl volume policy v mirror --param min_copies=2
	dstctl volume policy v mirror --wait
	dstctl volume set v --param min_copies=2
	writes 0
}

@test "a copy that is removed stays until the resync of a new one has ended" {
	export prefilled=1
	warning_allow 'copies, and will keep only'
	local_pair 10
	blank 10 c d
	defer let_go
	for how in "add v /dev/c" "replace v 1 /dev/d"; do
		fault region_ms 1000
		# shellcheck disable=SC2086 # several words
		dstctl node $how
		dstctl node remove v "$(node_field v 0 where)"
		volume_is v least_copies 2
		let_go
		in_sync v
		volume_is v nr_nodes 2
	done
}

@test "a pause can be ended while a leaving node lacks room, because another one is away" {
	policies spread
	hosts 3 10
	volume v --policy spread --size 8M "${where[@]}"
	dstctl volume set v --resync pause
	dstctl node remove v 1
	unexport_host 0
	retry 30 state_is 0 outdated
	dstctl volume set v --resync resume
	volume_is v resync_paused false
	export_host 0
	in_sync v 90
	equal used "$(used)" "8 8"
}

@test "a shared volume does not shrink" {
	warning_allow 'is shared'
	cluster --shared
	refused "a shared volume can't shrink" on a volume resize v --size 8M --shrink
}

@test "spread fills a new node that returns after the pass has ended without it" {
	export prefilled=1
	policies spread
	hosts 4 14
	volume v --policy spread --size 12M "${where[@]:0:3}"
	defer let_go
	in_sync v
	window region_ms
	dstctl node add v "${where[3]}"
	in_window
	unexport_host 3
	let_go
	settled
	export_host 3
	sleep 70
	equal used "$(used)" "6 6 6 6"
}

@test "a target that loses only the data of a move with its cache has lost no writes" {
	warning_allow 'has the last copy in sync'
	policies linear
	host_disk=cache=8 hosts 3 10
	volume v --policy linear --size 12M "${where[@]}"
	defer let_go
	patterns 12
	put "$old" /dev/dst/v
	flushed
	window region_ms
	dstctl node remove v 0
	in_window
	unexport_host 1
	power_cycled d1
	export_host 1
	retry 30 works 1
	let_go
	in_sync v
	got "$old" /dev/dst/v
	flushed
}

@test "a discard on a dead disk fails, and other requests go on failing instead of waiting" {
	policies linear
	a=$(loop_disk a 10M)
	volume v --policy linear "$(dm_linear bad "$a")"
	patterns
	put "$old" /dev/dst/v
	flushed
	dm_fail bad
	defer dm_heal bad "$a"
	within 10 eio blkdiscard --force -o 1M -l 1M /dev/dst/v
	within 5 eio reads 0
	within 5 eio writes 0
	dm_heal bad "$a"
	got "$old" /dev/dst/v
}

@test "a disk that hangs with the only copy of its extents holds up no other move for long" {
	local name
	warning_allow 'too few nodes have stored them'
	policies linear spread
	patterns 12
	for name in a b c d; do disk $name 8 > /dev/null; done
	dm_linear hung /dev/a > /dev/null
	volume v --policy linear --size 12M /dev/mapper/hung /dev/b /dev/c /dev/d
	put "$old" /dev/dst/v
	dstctl volume set v --resync pause
	dstctl volume policy v spread
	dmsetup suspend --noudevsync --noflush --nolockfs hung
	defer dmsetup resume --noudevsync hung
	dstctl volume set v --resync resume
	# Its answer may just be late.
	sleep 60
	state_is 0 in-sync
	retry 100 not node_is v 3 used 0
	dmsetup resume --noudevsync hung
	retry 60 volume_is v moving false
	got "$old" /dev/dst/v
}
