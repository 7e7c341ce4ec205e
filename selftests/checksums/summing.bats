#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums are turned on and off, and the summing pass gives them to data that has none.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/corpus
load ../lib/checksums

# bats test_tags=quick
@test "checksums can be turned off and on while the volume runs" {
	local_pair 16
	disks=(/dev/a /dev/b)
	volume_is v checksums true
	filled
	dstctl volume set v --checksums off
	volume_is v checksums false
	both 300
	dstctl volume set v --checksums on
	all_right
	summed
	protected 300 2047
}

@test "off outlasts a restart, and such a volume writes no table" {
	made single --checksums off
	cold
	volume_is v checksums false
	raw=1 zeroes /dev/sim0 260k 512k
	all_right
}

under_load() {
	blkdiscard --zeroout --force --length 8M /dev/dst/v 2> /dev/null
	history_start /dev/dst/v --size 12M --pause 50 --max 16384
	for time in 0 0.1 5; do
		dstctl volume set v --checksums off
		sleep $time
		dstctl volume set v --checksums on
		sleep $time
	done
	summed
	history_stop
	history_check
	cold
	history_check
	scrubbed
	equal repairs "$(all_repairs)" 0
	protected 0 1000 2047
}
# bats test_tags=slow
@test "turning them off and on under load refuses nothing" { each_kind under_load single pair asynchronous 2+1; }

@test "a node that was away while they were off and on brings no old sums back" {
	made pair
	dstctl node suspend v 1
	dstctl volume set v --checksums off
	both 300
	dstctl volume set v --checksums on
	dstctl node resume v 1
	in_sync v
	summed
	quiet v
	stop v
	recovered v "${nodes[1]}"
	all_right
	protected 300 2047
}

has_summed() { (($(volume_field v checksums_done) >= $1)); }
# bats test_tags=slow
@test "the summing pass shows its progress, and goes on after a restart and a crash" {
	made three --checksums off
	dstctl volume set v --resync-limit 64k --checksums on
	volume_is v checksums_total "$(volume_field v written)"
	retry 200 has_summed $((3 << 20))
	status_says 'checksums.*%'
	cold
	has_summed $((1 << 20))
	not has_summed $((8 << 20))
	crashes
	dstctl volume set v --resync-limit none
	summed
	cold
	protected 0 1000 2047
}

@test "a write is protected before the summing pass gets there" {
	made pair --checksums off
	dstctl volume set v --resync pause --checksums on
	both 300
	protected 300
}

@test "the summing pass does not choose between copies that differ" {
	made pair --checksums off
	harm 300 0
	dstctl volume set v --checksums on
	retry 120 volume_is v mismatched 512
	run dstctl volume scrub v --wait
	has_block 300 1
	not dstctl status v > /dev/null
	protected 299 301
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	mended
	scrubbed
	protected 300
}

@test "the summing pass does not take a wrong shard for right" {
	made 2+1 --checksums off
	data_place 300
	harm_place byte
	local wrong=$node
	dstctl volume set v --checksums on
	retry 120 eval '[ "$(volume_field v mismatched)" != 0 ]'
	dstctl volume scrub v --repair --wrong "$wrong" --accept-data-loss --wait
	scrubbed
	mended
	all_right
	protected 300
}

@test "the summing pass waits for a copy that is away, so it can't vouch for damage" {
	made pair --checksums off
	dstctl node suspend v 1
	harm 300 0
	dstctl volume set v --checksums on
	sleep 120
	not has_summed $((8 << 20))
	dstctl node resume v 1
	in_sync v
	retry 300 volume_is v mismatched 512
	has_block 300 1
	protected 2047
}

@test "the summing pass passes an unreadable sector" {
	made single --checksums off
	place 300 0
	sim 0 bad $((at * 8)) 8
	dstctl volume set v --checksums on
	summed
	protected 0 2047
}

@test "the summing pass leaves unwritten space alone" {
	local before
	real_size=1 made pair --checksums off
	before=$(disk_reads)
	dstctl volume set v --checksums on
	within 30 summed
	((($(disk_reads) - before) * 4096 < 3 * $(volume_field v written)))
}

@test "if a disk lacks room for the table, the status says how much to add, and that is enough" {
	local sectors=$(((64 + 2048 + 1) << 11))
	policies linear
	mib=4096 new_disks 1
	nodes=("$(dm_linear tight /dev/sim0)")
	volume v --policy linear --size 2G --checksums off "${nodes[@]}"
	filled
	dstctl volume resize v --size 2G --fit-disks
	stop v
	dm_table tight "0 $sectors linear /dev/sim0 0"
	again v "${nodes[@]}"
	dstctl volume set v --checksums on
	retry 30 problem checksums-no-room
	status_says "lacks 2 MiB for the checksums"
	both 300
	quiet v
	cold
	all_right
	dm_table tight "0 $((sectors + $(node_field v 0 checksums_lack) / 512)) linear /dev/sim0 0"
	eval "$(dstctl status v | grep -o 'dstctl volume resize.*')"
	not problem checksums-no-room
	summed
	cold
	protected 300 2047
}

# ---- the disks of earlier releases

# old_disks NAME: v runs on that part of the corpus, gets checksums by itself, and reads as before
old_disks() {
	local file
	policies mirror spread sites stripe
	unpacked "$1"
	disks=()
	for file in "$part"/*; do
		disks+=("$(loop_disk "${file##*/}" "$(stat -c %s "$file")")")
		filled_from "$file" "${disks[-1]}"
	done
	nodes=("${disks[@]}")
	corpus_data
	again v "${nodes[@]}"
	summed
	# The regions of a node that returns are stale until they are checked (W2).
	quiet v
	cold
	volume_is v format 1.0
}
small() { old_disks "$1"; all_right; protected 0 1023; }
large() { old_disks "$1"; got_both_ends /dev/dst/v "$old" "$new"; protected 512 $(($(last_mib /dev/dst/v) * 256)); }
@test "small volumes of earlier releases get checksums, and keep their data" {
	for name in clean crashed outdated asynchronous journal; do echo "$name"; each_release small $name; done
}
# bats test_tags=slow
@test "large volumes of earlier releases get checksums, and keep their data" {
	for name in large huge stripes missed-stripes; do echo "$name"; each_release large $name; done
}
