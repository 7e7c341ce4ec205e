#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The on-disk format: the encoder and decoder in kmod/format/superblock.c (tested by tools/disktest.c), and the tool superdump,
# which other tests use.
load ../lib/helpers

programs=$BATS_TEST_DIRNAME/../build

# dumped JQ-FILTER WANTED [SUPERDUMP-OPTION...]: compares a part of superdump's output for $medium
dumped() {
	local filter=$1 wanted=$2
	shift 2
	equal "superdump $* | $filter" "$("$programs/superdump" "$@" "$medium" | jq -cr "$filter")" "$wanted"
}

# make_medium: creates the file $medium with two superblocks, with the sequence numbers 8 and 9, and some dirty regions
make_medium() {
	medium=$BATS_TEST_TMPDIR/medium
	"$programs/disktest" "$medium"
}

# scribble OFFSET TEXT: overwrites a part of the metadata area of $medium
scribble() { printf '%s' "$2" | dd of="$medium" bs=1 seek="$1" conv=notrunc status=none; }

@test "disktest passes: round trips, damaged fields, truncation, torn writes, ages and regions" {
	"$programs/disktest"
}

@test "sumtest passes: sums, sectors of the table, and its place" {
	"$programs/sumtest"
}

@test "superdump shows both superblocks, and which one is current" {
	make_medium
	dumped .super.data_offset 2048
	dumped '[.state, .why, .counts]' '["valid",null,1]'
	dumped '[.copies[] | [.copy, .valid, .why, .super.sequence]]' '[[0,true,null,8],[1,true,null,9]]'
	dumped '.super | [.sequence, .name, .policy, .nodes[1].witness, .clean]' '[9,"a_volume-1.x","mirror",true,true]'
	dumped .super.node 01a0a0a0-a0a0-a0a0-a0a0-a0a0a0a0a0a0
	dumped '[.super.gen.term, .super.gen.index]' '["0000000000000007",5]'
	dumped '[.super.forks[].index]' '[4]'
	dumped '.super.sums | [.off, .salt, .summed, .era, .floor.era, .floor.count, .rescued]' '[false,"0000000000abcdef",4096,4,2,3,true]'
	dumped '.super.sums | [.off, .salt]' '[false,null]' --copy 0
	dumped '[.super.sequence, .valid]' '[8,true]' --copy 0
	dumped '[.super.sequence, .valid]' '[9,true]' --copy 1
}

@test "superdump says why a superblock is invalid" {
	make_medium
	scribble $((65536 + 100)) x
	dumped '[.state, .counts, .super.sequence]' '["valid",0,8]'
	dumped '[.valid, .why, .super]' '[false,"bad crc",null]' --copy 1
	scribble 0 x
	dumped '[.state, .why, .counts, .super]' '["corrupt","bad crc",null,null]'
	dumped .why 'bad magic' --copy 0
	scribble 65536 x
	dumped '[.state, .why]' '["foreign",null]'
}

@test "superdump shows the geometry, the map, and which sides have it" {
	make_medium
	dumped '.super | [.extents, .extent_shift, .columns, .chunk, .width, .copies, .min_copies, .regions]' '[500,12,2,128,3,1,1,1000]'
	dumped '.super | [.map_gen.index, .map_side, .moving, .paused]' '[3,1,true,false]'
	dumped '[.side, [.sides[] | [.valid, .why, .sector]]]' '[1,[[false,"bad crc",1576],[true,null,1608]]]' --map
	dumped '[.extents[0, 499] | [.unwritten, .subextents, .lost, .suspect, .nodes, .slots]]' '[[true,0,false,false,[0],[499]],[false,3,false,false,[0],[0]]]' --map
	scribble $((1608 * 512 + 9999)) x
	dumped '[.sides[1].why, .extents]' '["bad crc",null]' --map
	truncate -s $((1608 * 512)) "$medium"
	dumped '[.sides[].why]' '["bad crc","unreadable"]' --map
}

@test "superdump shows the dirty regions" {
	make_medium
	"$programs/superdump" --bitmap "$medium" > "$BATS_TEST_TMPDIR/ranges"
	diff "$BATS_TEST_TMPDIR/ranges" <(printf '%s\n' 0-2 15-15 4194303-4194303)
	local status=0
	scribble $(((512 + 0) * 512 + 8)) x
	"$programs/superdump" --bitmap "$medium" > "$BATS_TEST_TMPDIR/ranges" 2> "$BATS_TEST_TMPDIR/err" || status=$?
	equal status $status 1
	equal error "$(cat "$BATS_TEST_TMPDIR/err")" "superdump: $medium: sector 0 of the bitmap is damaged"
	diff "$BATS_TEST_TMPDIR/ranges" <(echo 4194303-4194303)
}

@test "superdump handles a blank disk, and a disk whose size is not a multiple of 1 MiB" {
	local device
	medium=$(disk a 4)
	dumped '[.state, .why]' '["blank",null]'
	equal bitmap "$("$programs/superdump" --bitmap "$medium")" ''
	make_medium
	truncate -s +1M "$medium"
	truncate -s -512 "$medium"
	dumped '[.state]' '["valid"]'
	device=$(loop_disk b 3584K)
	dd if="$medium" of="$device" bs=512 count=6144 oflag=direct status=none
	medium=$device
	dumped '[.state]' '["valid"]'
}

@test "superdump reports invalid arguments and unusable files" {
	local status
	truncate -s 787K "$BATS_TEST_TMPDIR/small"
	for words in '' '--copy 2 x' '--copy x' '--bitmap --copy 0 x' '--map --bitmap x' /nowhere "$BATS_TEST_TMPDIR/small" "$BATS_TEST_TMPDIR"; do
		status=0
		# shellcheck disable=SC2086 # a list of words
		"$programs/superdump" $words > "$BATS_TEST_TMPDIR/out" 2> "$BATS_TEST_TMPDIR/err" || status=$?
		equal "status of '$words'" $status 2
		[ ! -s "$BATS_TEST_TMPDIR/out" ]
		grep -qE '^(superdump: /|usage: )' "$BATS_TEST_TMPDIR/err"
	done
}
