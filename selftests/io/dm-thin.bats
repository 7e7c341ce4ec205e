#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks of dm-thin stay thin, and never show old data of their pool.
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
	warning_allow 'copies, and will keep only'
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
	maps 0 64 69
	dstctl node add v "$(thin 2)" --wait
	maps 2 64 69
	rm "$mnt/goes"
	sync -f "$mnt"
	fstrim "$mnt"
	for n in 0 1 2; do retry 10 maps "$n" 32 37; done
	dstctl volume policy v linear --accept-data-loss --wait
	retry 10 maps 1 0 2
	dstctl node remove v 0 --wait
	maps 1 32 37
	umount "$mnt"
	mounted /dev/dst/v "$mnt"
	cmp "$old" "$mnt/stays"
	umount "$mnt"
	stop v
}

# Space of such a pool reads as zeroes until its neighbour is written. Then it has the old data of the pool.
@test "a pool that does not zero its chunks shows no old data after a resync or after a move" {
	local data want=$BATS_TEST_TMPDIR/want
	policies linear
	patterns 32
	modprobe dm-thin-pool
	data=$(loop_disk data 32M)
	raw=1 put "$old" "$data"
	dm_disk pool "0 $((32 << 11)) thin-pool $(loop_disk meta 8M) $data 512 0 1 skip_block_zeroing" > /dev/null
	perl -e 'print "\0" x 65536, "d" x 196608 for 1 .. 16' > "$want"
	disk a 5 > /dev/null
	volume v --policy linear --overwrite /dev/a
	put "$want" /dev/dst/v
	dstctl node replace v 0 "$(thin 0)" --wait
	got "$want" /dev/dst/v
	stop v
	volume v --policy linear --overwrite /dev/a
	put "$want" /dev/dst/v
	dstctl node add v "$(thin 1)"
	dstctl node remove v 0 --wait
	got "$want" /dev/dst/v
	# A discard of some chunks must not make them undefined.
	blkdiscard -f -o 256k -l 256k /dev/dst/v
	writes $((256 << 10))
	equal "other data" "$(dd if=/dev/dst/v bs=4k skip=65 count=63 iflag=direct status=none | tr -d 'd\0' | wc -c)" 0
	stop v
}
