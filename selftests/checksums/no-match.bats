#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# If no copy of a block matches its checksum, a read fails, until a write, a copy that matches or a person ends that.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

# lose BLOCK: all its legs are damaged, and a read notices that
lose() {
	local leg legs
	legs=$(dstctl map v $(($1 * 8)) --json | jq '.legs | length')
	for ((leg = 0; leg < legs; leg++)); do harm "$1" $leg; done
	unreadable "$1"
}
costs_one_block() {
	lose 300
	right 299 301
	retry 10 not dstctl status v > /dev/null
	status_says "sector 2400"
	problem sectors-lost
	both 300
	right 300
	[[ $kind == ?+? ]] || { retry 10 volume_is v lost 0 && all_right && scrubbed; }
}

# bats test_tags=quick
@test "without a copy that matches, a read fails, the status names the sectors, and a write ends that" {
	local_pair 16
	kind=pair
	disks=(/dev/a /dev/b)
	filled
	costs_one_block
	equal "nodes in sync" "$(volume_field v in_sync_nodes)" 2
}

@test "so it is with each kind of volume" { each_kind costs_one_block single three stripes asynchronous 2+1; }

@test "a part of a lost block can't be read, nor can a request that includes it" {
	made pair
	lose 300
	not dd if=/dev/dst/v of=/dev/null bs=512 skip=2407 count=1 iflag=direct status=none
	not reads $((296 * 4096)) 8
	not dd if=/dev/dst/v of=/dev/null bs=1M skip=1 count=1 iflag=direct status=none
	volume_is v lost 4096
}

@test "neither version of a lost block is overwritten, also not by a scrub" {
	made pair
	lose 300
	local before
	before=$(data_sum /dev/sim0; data_sum /dev/sim1)
	not dstctl volume scrub v --wait
	cold
	sleep 120
	unreadable 300
	equal disks "$(data_sum /dev/sim0; data_sum /dev/sim1)" "$before"
}

@test "a scrub finds the damage of a single copy" {
	made single
	harm 300 0
	harm 1300 0 hole
	not dstctl volume scrub v --wait
	volume_is v lost 8192
	no_wrong "$old"
	equal failing "$failing" 2
}

# The read does not wait for the commit of the list. Until that, the block is in window W2, as if nobody had read it.
outlasts_a_crash() {
	lose 300
	sleep 0.2
	both 301
	crashes
	unreadable 300
	quiet v
	unreadable 300
	right 299 301
}
@test "a loss outlasts a crash while its region is marked" { each_kind outlasts_a_crash single pair 2+1; }

@test "a loss outlasts a power cut soon after the read that has failed" {
	made three
	both 301
	lose 300
	sleep 0.2
	power_cut
	again v "${nodes[@]}"
	quiet v
	unreadable 300
}

@test "a copy that returns and matches restores the block" {
	made pair
	dstctl node suspend v 1
	both 301
	harm 300 0
	unreadable 300
	dstctl node resume v 1
	in_sync v
	retry 120 volume_is v lost 0
	all_right
	mended
	gets_healthy
}

@test "a copy that returns restores the block also after a restart, and if it has missed nothing" {
	made three
	stop v
	again v /dev/sim0 /dev/sim1
	harm 300 0
	harm 300 1
	unreadable 300
	cold
	in_sync v
	retry 120 volume_is v lost 0
	all_right
	mended
}

@test "a copy that returns with an older version does not restore the block" {
	made pair
	dstctl node suspend v 1
	both 300
	sleep 10
	harm 300 0
	dstctl node resume v 1
	in_sync v 120
	run dstctl volume scrub v --wait
	unreadable 300
	dstctl node suspend v 0 || :
	unreadable 300
}

@test "a disk that returns the right data again restores the block" {
	made pair
	lose 300
	poke < "$BATS_TEST_TMPDIR/harmed.$node.$at"
	run dstctl volume scrub v --wait
	retry 120 volume_is v lost 0
	mended
	all_right
}

@test "a shard that returns restores a row" {
	made 2+1
	place 256 2
	local away=$node
	dstctl node suspend v "$away"
	data_place 256
	harm_place byte
	unreadable 256
	dstctl node resume v "$away"
	in_sync v
	retry 120 right 256
	retry 120 mended
}

@test "a scrub lists the blocks of a row with too few right shards, and volume clear turns them into zeroes" {
	made 2+1
	data_place 300
	harm_place byte
	harm 300 2
	not dstctl volume scrub v --wait
	equal lost "$(volume_field v lost_offset) $(volume_field v lost)" "$((300 * 4096)) 4096"
	dstctl volume clear v --accept-data-loss --sectors
	volume_is v lost 0
	zeroes /dev/dst/v 1200k 4k
	scrubbed
	gets_healthy
}

accepts() {
	local source=$((${#disks[@]} - 1))
	lose 300
	peek > "$BATS_TEST_TMPDIR/accepted"
	not dstctl volume scrub v --repair --source $source --wait
	unreadable 300
	run dstctl volume scrub v --repair --source $source --accept-data-loss --wait
	retry 60 volume_is v lost 0
	block 300 | cmp - "$BATS_TEST_TMPDIR/accepted"
	cold
	block 300 | cmp - "$BATS_TEST_TMPDIR/accepted"
	scrubbed
	protected 300
	gets_healthy
}
@test "a person can accept what one disk has, and the block is protected again" { each_kind accepts pair single; }

@test "a repair from a named copy does not spread its damage where another copy matches" {
	made pair
	harm 300 0
	run dstctl volume scrub v --repair --source 0 --accept-data-loss --wait
	mended
	all_right
}

@test "volume clear turns a lost block into zeroes" {
	made pair
	lose 300
	dstctl volume clear v --accept-data-loss --sectors
	volume_is v lost 0
	zeroes /dev/dst/v 1200k 4k
	scrubbed
}

@test "a new disk does not turn a lost block into data" {
	made pair
	lose 300
	spare 2
	dstctl node add v /dev/sim2
	in_sync v 200
	stop v
	recovered v /dev/sim2
	no_wrong "$old"
	equal failing "$failing" 1
}

@test "more lost blocks than the list can hold all fail, and writes end that" {
	made single
	patterns 12
	put "$old" /dev/dst/v
	quiet v
	fio --name=harm --filename=/dev/sim0 --direct=1 --rw=write:4k --bs=4k --offset=1M --size=12M --io_size=6M --output=/dev/null
	no_wrong "$old"
	equal failing "$failing" 1536
	problem sectors-lost
	put "$old" /dev/dst/v
	all_right
	retry 10 volume_is v lost 0
}
