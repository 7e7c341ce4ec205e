#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A command for snapshots that is killed after any step is completed by repeating it, or by its note.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

# bats test_tags=slow
@test "snapshot create, rename and delete" {
	local n
	pools a b
	on a volume create v --size 8M --on a,b
	for n in 1 2 3 4 5; do
		fill a
		killed $n snapshot create v "s$n"
		run on a snapshot create v "s$n"
		[[ $output == *"taken on a, b"* || $n$output == 5*exists* ]]
		has_filling "$(on b snapshot open v "s$n")"
	done
	equal snapshots "$(snapshots)" "a a a a a b b b b b"
	killed 1 snapshot rename v s1 new
	refused 'no snapshot' on b snapshot open v s1
	killed 2 snapshot delete v new
	refused 'no snapshot' on a snapshot delete v new
	equal snapshots "$(snapshots)" "a a a a b b b b"
}

# bats test_tags=slow
@test "clone" {
	local n options=(--witness-on w --failover 10)
	pools a b w
	on a volume create origin --size 8M --on a,b
	head -c 2M /dev/urandom > "$BATS_TEST_TMPDIR/data"
	put "$BATS_TEST_TMPDIR/data" "$(device_of a origin)"
	on a snapshot create origin s
	# Each run goes on from the one before, and gets one step further. It skips the assembly and the nodes that it finds.
	for n in 1 2 3 4 4 4 5 5; do killed $n volume clone origin@s v "${options[@]}"; done
	on a volume clone origin@s v "${options[@]}"
	all_well a b w
	intact a
	equal copies "$(holders)" "a a b b w"
}
