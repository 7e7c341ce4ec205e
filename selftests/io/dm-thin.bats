#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks of dm-thin stay thin. Only the stock kernels have dm-thin.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# thin NUMBER: creates a disk of 130 MiB in the dm-thin pool "pool"
thin() {
	dmsetup message pool 0 create_thin "$1"
	dm_disk "thin$1" "0 $((130 << 11)) thin /dev/mapper/pool $1"
}
# mapped NUMBER: prints the MiB that such a disk takes, rounded down. Its metadata takes two.
mapped() { dmsetup status "thin$1" | awk '{ print int($4 / 2048) }'; }
# maps NUMBER LEAST MOST: true if it takes so many MiB
maps() {
	local mib
	mib=$(mapped "$1")
	((mib >= $2 && mib <= $3)) || { echo "thin$1 takes $mib MiB"; return 1; }
}

@test "on dm-thin, a new volume, a resync and a move take only the space of the data, and fstrim gives it back" {
	local mnt=$BATS_TEST_TMPDIR/mnt
	policies linear mirror
	patterns 32
	modprobe dm-thin-pool
	dm_disk pool "0 $((400 << 11)) thin-pool $(loop_disk meta 8M) $(loop_disk data 400M) 128 0" > /dev/null
	volume v --policy mirror "$(thin 0)" "$(thin 1)"
	in_sync v 300
	maps 0 0 2
	maps 1 0 2
	mkfs.ext4 -q -b 4096 -N 64 -O ^has_journal /dev/dst/v
	mounted /dev/dst/v "$mnt"
	cp "$old" "$mnt/stays"
	cp "$new" "$mnt/goes"
	sync "$mnt"/*
	maps 0 64 67
	dstctl node add v "$(thin 2)" --wait
	maps 2 64 67
	rm "$mnt/goes"
	sync -f "$mnt"
	fstrim "$mnt"
	for n in 0 1 2; do retry 10 maps "$n" 32 37; done
	dstctl volume policy v linear --wait
	retry 10 maps 1 0 2
	dstctl node remove v 0 --wait
	maps 1 32 37
	umount "$mnt"
	mounted /dev/dst/v "$mnt"
	cmp "$old" "$mnt/stays"
	umount "$mnt"
	stop v
}
