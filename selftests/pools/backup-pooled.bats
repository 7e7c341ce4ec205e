#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# /usr/lib/dst/backup with a volume in pools. failover/backup-thin.bats has more faults, and selftests/howto/backup has PostgreSQL.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

# backs_up REGEX: a backup says so, and is right
backs_up() {
	run -0 inside a /usr/lib/dst/backup v "$BATS_TEST_TMPDIR/backup"
	[[ $output =~ $1 ]] || { echo "$output"; return 1; }
	qemu-img compare -F raw "$BATS_TEST_TMPDIR/backup/v.qcow2" "$(device a)"
}
change() { dd if=/dev/urandom of="$(device a)" bs=128k count=1 seek=$(($1 * 8)) oflag=direct conv=fsync status=none; }

# bats test_tags=slow
@test "backups follow writes and discards, and begin again after damage, a new base or a new size" {
	pools a
	on a volume create v --size 20M --on a
	fill a
	change 9
	backs_up full
	first=$(readlink -f "$BATS_TEST_TMPDIR/backup/v.qcow2")
	change 1
	blkdiscard -f -o 8M -l 8M "$(device a)"
	backs_up 'incremental, 0\.[1-9] MiB'

	/usr/lib/dst/backup --check "$BATS_TEST_TMPDIR/backup/v.qcow2"
	dd of="$first" bs=1M seek=1 conv=notrunc status=none <<< damage
	refused "$first does not match" /usr/lib/dst/backup --check "$BATS_TEST_TMPDIR/backup/v.qcow2"
	backs_up 'damaged.*full'

	change 0
	base=$(on a snapshot list v --json | jq -r '.[].snapshot')
	on a snapshot delete v "$base"
	on a snapshot create v "$base"
	backs_up 'is gone.*full'
	on a volume resize v --size 40M
	change 39
	backs_up 'resized.*full'
}
