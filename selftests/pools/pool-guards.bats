#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The commands for pools harm nothing outside the pools.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

@test "a pool refuses the disks that a volume refuses, and takes them with --overwrite" {
	local sector node table
	hosts a
	for sector in 524287 4095 0; do
		dd of="${pv[a]}" seek=$sector conv=fsync status=none <<< data
		refused "not blank \(sector $sector\). --overwrite" on a volume create v "${pv[a]}" --policy linear
		refused "not blank \(sector $sector\). --overwrite" pool a
	done
	pool a --overwrite
	on a volume create v --size 8M --on a
	fill a
	node=$(loop_disk node 32M) table=$(loop_disk table 32M)
	defer _forget a
	dd of="$table" seek=99 conv=fsync status=none <<< data
	refused 'not blank' on a pool add "$table"
	sfdisk -q "$table" <<< 'label: gpt'
	on a volume create other "$node" --policy linear
	refused 'is in use' on a pool add "$table" "$node" --overwrite
	on a volume stop other
	refused 'holds a partition table' on a pool add "$table"
	refused 'holds node 0' on a pool add "$node"
	on a pool add "$table" "$node" "${pv[a]}" --overwrite
	refused 'not a node' on a node probe "$node"
	pool a --overwrite
	intact a
}
