#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Resync with --checksum: it compares digests first, and copies only data that differs.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

peer=$BATS_TEST_DIRNAME/../build/wirepeer

# copy FROM TO: copies the data, but not the first MiB, which stores the metadata
copy() { dd if="$1" of="$2" bs=1M skip=1 seek=1 count=$(($(data_bytes "$1") >> 20)) iflag=direct oflag=direct conv=notrunc status=none; }
# twin NAME OF: creates a disk with the same data as the disk OF
twin() { raw=1 disk "$1" $(($(blockdev --getsize64 "$2") >> 20)) > /dev/null && copy "$2" "/dev/$1"; }
# some_differ DISK: changes sectors in five blocks of 64 KiB: one sector, two adjacent sectors in two blocks, one sector each,
# and the last sector
some_differ() {
	spoil "$1" $((5 * 1048576 + 7 * 512)) 512
	spoil "$1" $((12 * 1048576 - 512)) 1024
	spoil "$1" $((20 * 1048576 + 65536)) 512
	spoil "$1" $((20 * 1048576 + 2 * 65536 - 512)) 512
	spoil "$1" $(($(data_bytes "$1") - 512)) 512
}
differing=$((5 * 65536))
# copied N BYTES: the last resync of node N, which covered the whole volume, must have copied that many bytes
copied() { equal "bytes the same" "$(node_field v "$1" sync_same)" $(($(blockdev --getsize64 /dev/dst/v) - $2)); }
# replaced N DISK WHERE BYTES: replaces the disk of node N. The resync may write at most that many bytes, plus metadata.
replaced() {
	local before written
	before=$(sectors_written "$2")
	dstctl node replace v "$1" "$3" --overwrite
	in_sync v
	written=$((($(sectors_written "$2") - before) * 512))
	[ $written -le $(($4 + (3 << 20))) ] || { echo "written to $2: $written bytes"; return 1; }
	copied "$1" "$4"
}
# carried: prints the number of bytes that were sent and received on the link to host far
carried() { cat /sys/class/net/to-far/statistics/{rx,tx}_bytes | awk '{ n += $1 } END { printf "%d", n }'; }

# fill: writes $new at 8 MiB of v, and other data around it. A resync would write zeroes even if they are equal.
fill() {
	patterns 31
	put "$old" /dev/dst/v
	truncate -s 20M "$new"
	put "$new" /dev/dst/v 8
	quiet v
}
# a_full_pair: creates v over the local disks a and b, and writes data
a_full_pair() {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	volume v --policy mirror --checksum /dev/a /dev/b
	fill
}

@test "a resync writes nothing to an identical local disk, and only the differences to another" {
	a_full_pair
	twin c /dev/a
	replaced 1 /dev/c /dev/c 0
	twin d /dev/a
	some_differ /dev/d
	replaced 1 /dev/d /dev/d $differing
	got "$new" /dev/dst/v 8
	stopped_equal /dev/a /dev/d
}

@test "a resync sends no data to an identical remote disk, and only the differences to another" {
	local before
	pair 32 --checksum
	fill
	twin c /dev/a
	remote c /dev/c
	before=$(carried)
	replaced 1 /dev/c "dst://$far/c" 0
	[ $(($(carried) - before)) -le $((4 << 20)) ]
	twin d /dev/a
	some_differ /dev/d
	remote d /dev/d
	replaced 1 /dev/d "dst://$far/d" $differing
	got "$new" /dev/dst/v 8
	stopped_equal /dev/a /dev/d
}

@test "a resync from a remote source reads only the differences" {
	local before
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror --checksum "dst://$far/b" /dev/a
	fill
	twin c /dev/b
	some_differ /dev/c
	before=$(carried)
	replaced 1 /dev/c /dev/c $differing
	[ $(($(carried) - before)) -le $((4 << 20)) ]
	# Source and target are both on the remote host, so no data needs to be sent to compare them.
	twin d /dev/b
	some_differ /dev/d
	remote d /dev/d
	before=$(carried)
	replaced 1 /dev/d "dst://$far/d" $differing
	[ $(($(carried) - before)) -le $((4 << 20)) ]
	got "$new" /dev/dst/v 8
	stopped_equal /dev/b /dev/d
}

@test "a resync of several nodes copies to each node only its own differences" {
	local name
	a_full_pair
	twin c /dev/a
	some_differ /dev/c
	twin d /dev/a
	spoil /dev/d $((5 << 20)) 512
	spoil /dev/d $((25 << 20)) 65536
	# Node 3 joins before the resync has copied a difference. Then DST checks the current region again.
	fault region_ms 1000
	dstctl node add v /dev/c --overwrite
	dstctl node add v /dev/d --overwrite
	[ "$(node_field v 2 dirty)" -gt $((26 << 20)) ]
	fault region_ms 0
	in_sync v
	copied 2 $differing
	copied 3 $((2 * 65536))
	stop v
	for name in b c d; do same_bytes /dev/a /dev/$name "$(data_bytes /dev/a)"; done
}

@test "a resync copies only the blocks that differ, not whole regions" {
	pair 32 --checksum --grace 1
	fill
	unexport b
	retry 20 state_is 1 outdated
	local before
	before=$(sectors_written /dev/b)
	writes $((3 << 20))
	writes $(((24 << 20) + 61440)) 2
	equal missed "$(node_field v 1 dirty)" $((2 << 20))
	remote b /dev/b
	in_sync v
	equal "bytes the same" "$(node_field v 1 sync_same)" $(((2 << 20) - 3 * 65536))
	[ $(($(sectors_written /dev/b) - before)) -le $((3 * 128 + 2048)) ]
	stopped_equal /dev/a /dev/b
}

@test "a node that disconnects several times under load loses no data" {
	pair 32 --checksum --grace 1
	history_start /dev/dst/v --size 16M
	for _ in 1 2 3; do
		cut
		retry 20 state_is 1 outdated
		history_goes_on
		fault region_ms 200
		heal
		retry 30 state_is 1 syncing
		kill_connections init 7700
		fault region_ms 0
		in_sync v
	done
	history_goes_on
	history_stop
	history_check
	equal errors "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
}

# slow_from_the_start MILLISECONDS: sets region_ms of all volumes that are created or assembled from now on
slow_from_the_start() { echo "$1" > /sys/kernel/debug/dst/first_region_ms; }

@test "a resync with digests continues after a normal stop and after a crash" {
	a_full_pair
	twin c /dev/a
	some_differ /dev/c
	defer slow_from_the_start 0
	fault region_ms 200
	dstctl node suspend v 1
	dstctl node replace v 1 /dev/c --overwrite
	retry 20 state_is 1 syncing
	retry 20 eval '[ "$(node_field v 1 sync_same)" -gt 0 ]'
	dstctl volume stop v --force
	slow_from_the_start 200
	again v --checksum /dev/a /dev/c
	retry 20 state_is 1 syncing
	stop v
	slow_from_the_start 0
	# Without --checksum, the resync copies the remaining regions completely.
	again v /dev/a /dev/c
	equal checksum "$(volume_field v checksum)" false
	in_sync v
	equal "bytes the same" "$(node_field v 1 sync_same)" 0
	got "$new" /dev/dst/v 8
	stopped_equal /dev/a /dev/c
}

@test "the resync after a crash uses digests, for local and remote copies" {
	pair 32 --checksum
	patterns 4
	put "$new" /dev/dst/v 3
	dstctl volume stop v --force
	spoil /dev/b $((3 << 20)) 512
	spoil /dev/b $((6 << 20)) 65536
	again v --checksum /dev/a "dst://$far/b"
	equal checksum "$(volume_field v checksum)" true
	got "$new" /dev/dst/v 3
	quiet v
	stopped_equal /dev/a /dev/b
}

@test "a resync overwrites sectors that can't be read on the target" {
	requires module dm_snapshot
	modprobe dm_snapshot
	local size bad=4096
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	policies mirror
	volume v --policy mirror --checksum /dev/a /dev/b
	patterns
	put "$new" /dev/dst/v 1
	quiet v
	# As in recovery/assemble.bats, some sectors can't be read until they are written.
	twin c /dev/a
	disk d 16 > /dev/null
	size=$(sectors /dev/c)
	dm_disk hole "$(holed /dev/c $bad 8)" > /dev/null
	dm_disk flaw "0 $size snapshot /dev/mapper/hole /dev/d N 8" > /dev/null
	exported flaw /dev/mapper/flaw
	dstctl node replace v 1 dst://127.0.0.1/flaw --overwrite
	in_sync v
	copied 1 1048576
	equal errors "$(node_field v 1 errors)" 0
	got "$new" /dev/mapper/flaw 1
	got "$new" /dev/dst/v 1
}

# target NAME [OPTION...]: starts another implementation of a target (wirepeer) at 127.0.0.1:7704
target() {
	background "$peer" "${@:2}" good 127.0.0.1:7704 > "$BATS_TEST_TMPDIR/$1"
	retry 5 grep -q listening "$BATS_TEST_TMPDIR/$1"
}
# is_copied_to NAME: a node on that target must get the data that it missed, without digests
is_copied_to() {
	policies mirror
	disk a 64 > /dev/null
	patterns 4
	volume v --policy mirror --checksum --overwrite /dev/a dst://127.0.0.1:7704/e
	in_sync v
	quiet v
	dstctl node suspend v 1
	put "$new" /dev/dst/v 8
	dstctl node resume v 1
	in_sync v
	equal "bytes the same" "$(node_field v 1 sync_same)" 0
	dstctl node suspend v 0
	got "$new" /dev/dst/v 8
	dstctl node resume v 0
	in_sync v
	stop v
	not grep broke "$BATS_TEST_TMPDIR/$1"
}

@test "a resync does not request digests from a target without this feature" {
	target old
	is_copied_to old
}

@test "a resync copies all data if the digests of a target never match" {
	target odd --features 1
	is_copied_to odd
}
