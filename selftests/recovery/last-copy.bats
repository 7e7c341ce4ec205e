#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# DST does not give up a copy while it may be the last one.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "node suspend keeps a copy in sync if the other one has just died" {
	pair 16
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	cut_link far init
	dstctl node suspend v 0
	unexport b
	blkdiscard --zeroout --force /dev/b
	remote b /dev/b
	heal
	dstctl node resume v 0
	in_sync v
	stopped_equal /dev/a /dev/b
	got "$old" /dev/b 3
}

@test "node replace refuses a copy if the other one has just died" {
	pair 16
	disk c 16 > /dev/null
	cut_link far init
	refused "node 0 is the last one that has all data" dstctl node replace v 0 /dev/c
	state_is 0 in-sync
}

@test "a returning copy that can't be read stays in sync while the other one is away" {
	policies mirror
	far
	for name in a b; do disk $name 16 > /dev/null; done
	remote a "$(dm_linear flaky /dev/a)"
	remote b /dev/b
	volume v --policy mirror "dst://$far/a" "dst://$far/b"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	unexport b
	dm_fail flaky
	kill_connections init 7700
	sleep 10
	blkdiscard --zeroout --force /dev/b
	dm_heal flaky /dev/a
	remote b /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
	got "$old" /dev/b 3
}

@test "if the source dies in a resync, --rescue starts the other copy, and overwrites no disk by itself" {
	local before
	mirrored 2 16 --grace 1
	patterns
	put "$old" /dev/dst/v
	quiet v
	dstctl node suspend v 1
	writes $((9 << 20))
	writes $((11 << 20))
	window region_ms
	dstctl node resume v 1
	in_window
	cut_host 0
	cut_host 1
	let_go
	dstctl volume stop v --force
	heal_host 0
	heal_host 1
	refused "node 0 is missing.*--rescue" dstctl volume assemble v "${where[1]}" --degraded --takeover
	before=$(sum /dev/d0)
	again v "${where[1]}" --rescue --takeover
	got "$old" /dev/dst/v
	writes 0
	stop v
	refused "split brain" dstctl volume assemble v "${where[@]}" --takeover
	equal "the old source" "$(sum /dev/d0)" "$before"
	again v "${where[1]}"
	dstctl node replace v 0 "$(disk c 16)"
	in_sync v
	stopped_equal /dev/c /dev/d1
}
