#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A node with half of the votes can't leave until the others have taken some over (dstb_core_needs_vote_of()).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

half="half of the votes"

# half_and_away ARGUMENT...: v is a pair on h0 and h1. This command of dstctl adds h2. h1 is lost while h2 is slow to
# join. h2 is lost after it has stored its first record, and before it has a vote.
half_and_away() {
	policies mirror
	hosts 4 16
	volume v --policy mirror --grace 1 "${where[@]:0:2}"
	in_sync v
	patterns
	put "$old" /dev/dst/v
	quiet v
	window commit_after_ms
	defer let_go
	background dstctl "$@" "${where[2]}"
	in_window
	cut_link h2 init
	let_go
	sleep 0.5
	window commit_after_ms
	cut_host 1
	sleep 3
	restore_link h2 init
	in_window
	cut_host 2
	sleep 10
	let_go
	wait "$background" || :
	retry 40 state_is 1 outdated
	sleep 10
}

@test "a node with half of the votes is removed only after the other node that is away" {
	warning_allow 'copies, and will keep only'
	half_and_away node add v
	run -1 dstctl node remove v 1
	[[ $output == *"$half"* ]]
	refused "$half" dstctl node replace v 1 "${where[3]}"
	dstctl node remove v 2
	dstctl node remove v 1
	stop v
	again v "${where[0]}"
	got "$old" /dev/dst/v
}

@test "a node with half of the votes is replaced when the other node has returned" {
	half_and_away node add v
	refused "$half" dstctl node replace v 1 "${where[3]}"
	heal_host 2
	retry 60 works 2
	dstctl node replace v 1 "${where[3]}"
	in_sync v
	got "$old" /dev/dst/v
}

@test "a node with half of the votes can return after that refusal" {
	half_and_away node add v
	refused "$half" dstctl node replace v 1 "${where[3]}"
	heal_host 1
	retry 60 works 1
	got "$old" /dev/dst/v
}

@test "the refusals lead out, if the other node that is away is its successor" {
	warning_allow 'copies, and will keep only'
	half_and_away node replace v 1
	refused "$half" dstctl node remove v 1
	refused "rebalance v --cancel" dstctl node remove v 2
	dstctl volume rebalance v --cancel
	dstctl node remove v 2
	dstctl node remove v 1
	got "$old" /dev/dst/v
}

@test "a blank disk in the place of a node with half of the votes says what it waits for" {
	export prefilled=1
	real_size=''
	warning_allow 'copies, and will keep only'
	half_and_away node add v
	unexport_host 1
	dd if=/dev/zero of=/dev/d1 bs=1M count=17 oflag=direct status=none
	export_host 1
	heal_host 1
	sleep 60
	dstctl status v | grep "It joins when each other node is back or removed"
	dstctl node remove v 2
	retry 60 works 1
	got "$old" /dev/dst/v
}

@test "an assembly says why most nodes are not enough, if some share a vote" {
	policies mirror
	hosts 3 16
	volume v --policy mirror "$(disk a 16)" "$(disk b 16)" "${where[@]}"
	in_sync v
	stop v
	unexport_host 1
	unexport_host 2
	refused "3 of 5 nodes are available, but they have no majority of the votes.*volume recover" dstctl volume assemble v /dev/a /dev/b "${where[0]}"
}
