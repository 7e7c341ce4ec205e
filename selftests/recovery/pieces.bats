#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A resync copies only the pieces of a region that were written, and misses nothing else that has changed it.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

# change BLOCK...: writes these blocks of v, and of $old
change() { local n; for n; do both "$n"; done; }
leaves() { dstctl node suspend v "${1:-1}"; }
comes_back() { dstctl node resume v "${1:-1}"; has_all; }
# has_all: each copy gets in sync. Then it has all data, and right checksums
has_all() {
	in_sync v 120
	scrubbed
	equal repairs "$(all_repairs)" 0
	all_right
}
# lacks NODE KIB
lacks() { equal "KiB that node $1 lacks" $(($(node_field v "$1" dirty) >> 10)) "$2"; }

@test "a copy gets what it has missed, and little more" {
	local before
	made pair
	leaves
	change 1 300 301 777 2047
	lacks 1 20
	before=$(sectors_written /dev/sim1)
	comes_back
	(($(sectors_written /dev/sim1) - before < 1024))
}

# The runs cover two pieces, a row of 16 with its neighbours, and the border of two regions.
@test "a copy gets all pieces of a longer write" {
	local run file
	made pair --checksums off
	leaves
	for run in 3+2 300+40 1020+8; do
		for file in /dev/dst/v "$old"; do
			dd if="$new" of="$file" bs=$((${run#*+} * 4))k {skip,seek}=$((${run%+*} * 4096))B count=1 oflag=direct conv=notrunc status=none
		done
	done
	comes_back
}

@test "the progress counts what was copied, also if writes add to what a copy lacks" {
	made pair
	dstctl volume set v --resync-limit 64k
	leaves
	change {0..1792..256} {1..1793..256} {2..1794..256} {3..1795..256}
	dstctl node resume v 1
	retry 20 state_is 1 syncing
	dstctl volume set v --resync pause
	sleep 2
	local copied=$(($(node_field v 1 sync_total) - $(node_field v 1 dirty)))
	((copied > 0))
	change {1900..2000}
	equal "bytes copied" $(($(node_field v 1 sync_total) - $(node_field v 1 dirty))) $copied
	dstctl volume set v --resync resume --resync-limit none
	has_all
}

@test "a copy also gets what it has lost with its cache" {
	made pair --checksums off
	change 5 600
	sim 1 off 100
	unexport b
	sim 1 on
	change 9 700
	retry 30 state_is 1 outdated
	remote b /dev/sim1
	has_all
}

@test "zeroes, a discard and a first write count, beside a write to the same region" {
	made pair --checksums off
	leaves
	change 1 257 513
	blkdiscard --force --zeroout --offset 64K --length 12K /dev/dst/v
	blkdiscard --force --offset 1M --length 1M /dev/dst/v
	blkdiscard --force --offset 2200K --length 40K /dev/dst/v
	dd if=/dev/zero of="$old" bs=4k seek=16 count=3 conv=notrunc status=none
	dd if=/dev/zero of="$old" bs=1M seek=1 count=1 conv=notrunc status=none
	dd if=/dev/zero of="$old" bs=4k seek=550 count=10 conv=notrunc status=none
	change 300
	comes_back
}

@test "the pieces stay for a copy that is away, while the others forget the region" {
	made three --checksums off
	leaves 2
	change 3
	sleep 30
	change 20
	comes_back 2
}

@test "a new primary knows no pieces" {
	made pair --checksums off
	leaves
	change 3
	stop v
	unexport b
	again v /dev/sim0
	change 9
	remote b /dev/sim1
	has_all
}

@test "a region that all copies have begins with no pieces" {
	made pair
	change {0..255..3}
	quiet v
	leaves
	change 100
	lacks 1 4
	comes_back
}

@test "an asynchronous copy also gets only what it has missed" {
	made asynchronous --checksums off
	change {0..255..3}
	quiet v
	leaves
	change 100 900
	lacks 1 8
	dstctl node resume v 1
	retry 60 node_is v 1 dirty 0
	retry 30 state_is 1 write-behind
	stopped_equal /dev/sim0 /dev/sim1
}
