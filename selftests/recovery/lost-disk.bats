#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume of a real size loses one disk for good. It heals by itself, and then survives the loss of a second disk.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1
export BATS_TEST_TIMEOUT=300

# spread_on_five NAME PARAMETER...: creates that volume on the exports NAME0 to NAME4, and writes $old to it
spread_on_five() {
	local n parameters=("${@:2}")
	for n in {0..4}; do exported "$1$n" "$(disk "$1$n" 16)"; done
	volume "$1" --policy spread --size 4G --grace 1 --param heal=1 "${parameters[@]/#/--param=}" "dst://127.0.0.1/$1"{0..4}
	put "$old" "/dev/dst/$1"
	node_has "$1" 0 used 1
}

# DST looks once a minute for extents to heal. So the two volumes wait together.
# bats test_tags=quick
@test "two copies, and 2+1 shards, are read and written without a disk, heal, and then survive the loss of another disk" {
	local name
	policies spread
	patterns 16
	spread_on_five copies copies=2
	spread_on_five shards data=2 parity=1
	for name in copies shards; do
		dstctl export remove "${name}0" --force
		got "$old" "/dev/dst/$name"
		put "$new" "/dev/dst/$name"
	done
	for name in copies shards; do
		retry 90 node_is "$name" 0 used 0
		volume_is "$name" least_copies 2
		dstctl export remove "${name}1" --force
		got "$new" "/dev/dst/$name"
	done
}
