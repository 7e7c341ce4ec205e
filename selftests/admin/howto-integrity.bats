#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A mirror on dm-integrity, as described in docs/user/howto-integrity.md. The kernel for virtual time has no dm-integrity.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# The tests run without udev.
export DM_DISABLE_UDEV=1

# checked DISK: puts dm-integrity on the disk, as /dev/mapper/checked-DISK
checked() {
	integritysetup format --batch-mode --sector-size 4096 "/dev/$1"
	integritysetup open "/dev/$1" "checked-$1"
	defer retry 10 integritysetup close "checked-$1"
}
# mismatches DISK: prints how many wrong checksums dm-integrity has found
mismatches() { dmsetup status "checked-$1" | awk '{ print $4 }'; }
# rot DISK MEGABYTES: changes a block below dm-integrity. The suspension moves all data out of its journal first.
rot() {
	dmsetup suspend "checked-$1"
	raw=1 spoil "/dev/$1" $(($2 << 20)) 4096
	dmsetup resume "checked-$1"
}
unreadable() { ! dd if="/dev/mapper/checked-$1" of=/dev/null bs=1M iflag=direct status=none 2> /dev/null; }

@test "on dm-integrity, a read and a scrub repair silent corruption from the other copy" {
	local data=$BATS_TEST_TMPDIR/data
	requires command integritysetup
	requires module dm_integrity
	modprobe dm_integrity
	policies mirror
	far
	disk a 12 > /dev/null
	disk b 12 > /dev/null
	checked a
	checked b
	remote b /dev/mapper/checked-b
	volume v /dev/mapper/checked-a "dst://$far/b" --policy mirror --data-digest
	in_sync v
	numbered "$data" 8
	put "$data" /dev/dst/v
	quiet v

	# Either copy may serve a read, so repeat the read until it has met a damaged block.
	rot a 4
	rot b 6
	unreadable a
	unreadable b
	repaired_by_read() { got "$data" /dev/dst/v || exit 1; ! volume_is v repaired 0; }
	retry 30 repaired_by_read

	rot a 3
	rot b 7
	dstctl volume scrub v --wait
	[ "$(volume_field v repaired)" -ge 4 ]
	dstctl volume show v | grep "reads repaired"
	node_has v 0 errors 2
	node_has v 1 errors 2
	[ "$(mismatches a)" -gt 0 ]
	dstctl status v
	got "$data" /dev/mapper/checked-a
	got "$data" /dev/mapper/checked-b
}
