#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What "node salvage" leaves out of its image.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

setup() {
	common_setup
	image=$BATS_TEST_TMPDIR/image
}
teardown() { common_teardown; }

# copies_range DISK...: the image has just the sectors 1003 to 5004 of $old
copies_range() {
	local expected=$BATS_TEST_TMPDIR/expected
	stop v
	dstctl node salvage "$@" "$image" --range 1003-5004 --json |
		jq -e '[.sector, .nr_sectors, .copied / 512, .missing] == [1003, 4002, 4002, 0]'
	dd if="$old" of="$expected" skip=1003 seek=1003 count=4002 status=none
	truncate -s 12M "$expected"
	cmp "$expected" "$image"
	dstctl node salvage "$1" "$image.one" --range 1003-5004 --json | jq -e '.copied + .missing == 4002 * 512'
}
# on_two POLICY [OPTION...]: v has $old
on_two() {
	policies "$1"
	volume v --size 12M --policy "$@" "$(disk a 17)" "$(disk b 17)"
	patterns 4
	put "$old" /dev/dst/v
}

@test "node salvage copies a range of a mirror" { on_two mirror && copies_range /dev/a; }
@test "node salvage copies a range of a stripe" { on_two stripe --param stripe=4k && copies_range /dev/{a,b}; }
@test "node salvage copies a range of shards" { coded 3 1 4 && copies_range "${disks[@]}"; }

@test "node salvage refuses a bad range, and makes no file" {
	local range
	on_two mirror
	for range in "" 5 5- -5 9-8 1M-2M 1-2-3 0-18446744073709551615; do
		run -2 dstctl node salvage /dev/a "$image" "--range=$range"
		[[ $output == *--range* ]]
	done
	refused "last sector of volume v is 24575" dstctl node salvage /dev/a "$image" --range 0-24576
	[ ! -e "$image" ]
	dstctl node salvage /dev/a "$image" --range 24575-24575
}
