#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums, where a second event meets the damage.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

warning_allow 'will keep only'

# no_room_for_repair: a thin disk has lost a block, and its pool is full
no_room_for_repair() {
	data_place 300
	peek > "$BATS_TEST_TMPDIR/harmed.$node.$at"
	blkdiscard --force --offset $((at * 4096)) --length 4096 "${disks[node]}"
	fill_up "$node"
	not dstctl volume scrub v --wait
	retry 30 problem suspect-copies
	all_right
	not mended
	sim "$node" pool 0
	gets_healthy
	retry 30 scrubbed
	mended
	retry 30 volume_is v suspect 0
}
@test "a repair that finds no space shows in the scrub and in the status" { thin=1 reserves=1 each_kind no_room_for_repair pair 2+1; }

@test "a copy that refuses its repair keeps the right one from being removed" {
	made pair
	harm 300 0
	sim 0 fail 2 2048
	right 300
	retry 30 problem suspect-copies
	not dstctl volume scrub v --wait
	refused 'only good version' dstctl node remove v 1
	sim 0 fail 0
	scrubbed
	mended
}

@test "a discard during a verification loses nothing" {
	thin=1 made three
	sim 0 hang 1 2048
	sim 1 hang 1 2048
	background dstctl node remove v 2 --wait
	sleep 1
	blkdiscard --force /dev/dst/v
	sim 0 hang 0
	sim 1 hang 0
	retry 60 volume_is v nr_nodes 2
	volume_is v lost 0
	gets_healthy
}

# bats test_tags=slow
@test "writes during a verification do not pass for wrong shards" {
	made 2+1
	data_place 300
	sim "$node" bad $((at * 8)) 8
	background fio --name=busy --filename=/dev/dst/v --direct=1 --rw=randwrite --bs=4k --offset=1600k --size=64k \
		--ioengine=libaio --iodepth=4 --time_based --runtime=1 --output=/dev/null
	sleep 0.2
	right 300
	sleep 8
	status_says '1 read failed and was repaired'
	volume_is v suspect 0
	equal repairs "$(all_repairs)" 0
}

hedged_read_mends() {
	dstctl volume set v --param hedge=100000
	data_place 300
	harm_place byte
	cold
	sim $(((node + 1) % ${#disks[@]})) delay 5000 5000
	right 2000 2001 2002 2003
	right 300
	retry 10 mended
	equal repairs "$(all_repairs)" 1
}
@test "a hedged read mends a block whose sum was not cached" { each_kind hedged_read_mends pair 2+1; }

@test "a person can accept a row that has too few right shards" {
	local other
	made 2+1
	data_place 300
	harm_place byte
	peek > "$BATS_TEST_TMPDIR/accepted"
	harm 300 2
	other=$node
	unreadable 300
	not dstctl volume scrub v --repair --wrong "$other" --accept-data-loss --wait
	unreadable 300
	not dstctl volume scrub v --accept-data-loss --wait
	block 300 | cmp - "$BATS_TEST_TMPDIR/accepted"
	dstctl volume scrub v --repair --wrong "$other" --accept-data-loss --wait
	gets_healthy
	cold
	block 300 | cmp - "$BATS_TEST_TMPDIR/accepted"
	scrubbed
	protected 300
}
