#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# This release runs the volumes with failover of each earlier one: see selftests/corpus.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/corpus

old_cluster() {
	local n primary=a standby=b
	machines a b w
	unpacked failover
	corpus_data
	power_off a b w
	for n in 0 1 2; do dd if="$part/$n" of="/dev/${all[n]}" bs=1M oflag=direct status=none; done
	# Only the superblocks say where the other nodes are.
	boot w
	boot b
	boot a
	retry 60 eval 'has_role a primary || has_role b primary'
	all_well a b
	has_role a primary || primary=b standby=a
	ns=$primary volume_is v failover_ms 10000
	got "$old" "$(device $primary)"
	put "$new" "$(device $primary)" 4
	isolate $primary
	becomes $standby primary
	got "$old" "$(device $standby)"
	got "$new" "$(device $standby)" 4
}
@test "the machines find each other, and the standby takes over" { each_release old_cluster; }
