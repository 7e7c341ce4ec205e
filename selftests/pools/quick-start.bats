#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The quick start of the README, on sparse disks. 8G have the same layout as its 100G, and their pools need less memory.
# selftests/howto/quick-start runs the very commands of the README, with systemd.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

export BATS_TEST_TIMEOUT=600

# bats test_tags=quick
@test "a new volume in pools is mounted, gets a snapshot and a clone, and fails over with its files" {
	local mnt=$BATS_TEST_TMPDIR/mnt first=$BATS_TEST_TMPDIR/first second=$BATS_TEST_TMPDIR/second
	numbered "$first" 2
	numbered "$second" 2 100
	bytes=20G pools a b w
	on a volume create v --size 8G --on a,b --witness-on w --failover 15
	# Under emulation, each MiB of zeroes takes time.
	mkfs.ext4 -q -T largefile4 -J size=4 -O sparse_super2 "$(device a)"
	mounted "$(device a)" "$mnt" -o noinit_itable
	cp "$first" "$mnt/file"
	sync -f "$mnt"
	on a snapshot create v monday
	cp "$second" "$mnt/file"
	umount "$mnt"

	on a volume clone v@monday test
	mounted "$(device_of a test)" "$mnt" -o noinit_itable
	cmp "$first" "$mnt/file"
	umount "$mnt"
	on a volume delete test

	all_well a b
	isolate a
	becomes b primary
	mounted "$(device b)" "$mnt" -o noinit_itable
	cmp "$second" "$mnt/file"
	reconnect a
	ns=b in_sync v
	all_well a b
}
