#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks that were set back to a snapshot.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

save() { dd if="$1" of="$BATS_TEST_TMPDIR/snapshot" bs=1M iflag=direct status=none; }

roll_back() { dd if="$BATS_TEST_TMPDIR/snapshot" of="$1" bs=1M oflag=direct conv=notrunc status=none; }

@test "a disk that returns to a running volume as an older snapshot gets all data" {
	pair 16
	patterns 1
	save /dev/b
	put "$new" /dev/dst/v 3
	quiet v
	unexport b
	roll_back /dev/b
	remote b /dev/b
	retry 20 got "$new" /dev/b 3
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "after a crash, a first copy that was rolled back is not the source, although no bit has changed" {
	pair 16
	patterns 1
	put "$old" /dev/dst/v 3
	save /dev/a
	for _ in 1 2 3 4 5; do
		sleep 2
		put "$new" /dev/dst/v 3
	done
	dstctl volume stop v --force
	roll_back /dev/a
	again v --takeover /dev/a "dst://$far/b"
	got "$new" /dev/dst/v 3
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: a write to a region that is dirty already changes no bit, and so no bitmap sequence number.
@test "a rollback of the last copy is noticed if it loses a single write to a dirty region" {
	warning_allow 'has the last copy in sync'
	mirrored 2 8 --grace 1
	dstctl node suspend v 1
	writes 0
	sleep 20
	dd if=/dev/d0 of="$BATS_TEST_TMPDIR/snapshot" bs=1M iflag=direct status=none
	writes 0
	sleep 8
	unexport_host 0
	dd if="$BATS_TEST_TMPDIR/snapshot" of=/dev/d0 bs=1M oflag=direct status=none
	export_host 0
	retry 20 eval '[[ $(node_field v 0 reason) == *"old copy"* ]]'
}
