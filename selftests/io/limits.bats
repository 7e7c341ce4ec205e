#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks with different features, and more requests than DST can track at once.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# Guards against: the new disk refuses nowait requests, which the first nodes supported, and DST marks it as failed.
@test "a replacement disk that does not support nowait requests still serves nowait reads" {
	export prefilled=1
	requires module dm_delay
	local_pair 16
	disk c 16 > /dev/null
	dm_delay slow /dev/c 0 > /dev/null
	dstctl node replace v 0 /dev/mapper/slow
	in_sync v
	quiet v
	fio --name=nowait --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=4 --rw=randread --bs=4k --size=8M --io_size=2M \
		--output="$BATS_TEST_TMPDIR/fio"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	works 0
	stop v
}

# Guards against: a volume assembled without the node uses limits that the node does not support, and never accepts it again.
@test "a node that does not support write zeroes returns to a volume that uses them" {
	policies mirror
	far
	local a
	a=$(loop_disk a 16M)
	disk b 16 discard=1 > /dev/null
	remote b /dev/b
	volume v --policy mirror "$a" "dst://$far/b"
	in_sync v
	stop v
	unexport b
	recovered v "$a" "dst://$far/b"
	writes 0 2048
	remote b /dev/b
	in_sync v
	blkdiscard --force -z -o 1M -l 3M /dev/dst/v
	works 1
	# Disk b would return zeroes for discarded sectors, so the volume must not pass the discard on.
	numbered "$BATS_TEST_TMPDIR/one" 1
	put "$BATS_TEST_TMPDIR/one" /dev/dst/v 5
	blkdiscard --force -o 5M -l 512k /dev/dst/v
	got "$BATS_TEST_TMPDIR/one" /dev/dst/v 5
	zeroes /dev/dst/v 1M 3M
	stopped_equal "$a" /dev/b
}

@test "a disk without commands for zeroes and discards is added to disks that have them, and replaces them" {
	export prefilled=1
	policies mirror
	patterns 8
	volume v --policy mirror "$(loop_disk a 10M)" "$(loop_disk b 10M)"
	put "$old" /dev/dst/v
	exported d "$(disk d 9 max_sectors=16)"
	dstctl node add v "$(disk c 9)" --wait
	dstctl node replace v 0 dst://127.0.0.1/d --wait
	blkdiscard -f -z -o 1M -l 1M /dev/dst/v
	blkdiscard -f -o 4M -l 2M /dev/dst/v
	zeroes /dev/dst/v 4M 2M
	zeroes /dev/c 1M 1M
	stopped_equal /dev/c /dev/d
}

# Guards against: a request that waits for a free entry in the table of active regions is never woken,
# or each free entry wakes all.
@test "concurrent writes to more regions than DST can track complete without errors" {
	policies mirror
	local a b
	a=$(loop_disk a 6G)
	b=$(loop_disk b 6G)
	volume v --policy mirror "$a" "$b"
	fio --name=regions --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=256 --numjobs=4 --rw=write:1020k --bs=4k \
		--size=1400M --offset_increment=1400M --output="$BATS_TEST_TMPDIR/fio"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	stop v
}

# Guards against: no other node has the data, and DST rejects this one as long as the volume exists.
@test "the only copy returns, although its disk no longer supports discard" {
	export prefilled=1
	warning_allow 'has the last copy in sync'
	policies linear
	far
	local a
	a=$(loop_disk a 16M)
	remote b "$a"
	volume v --policy linear "dst://$far/b"
	not equal discards "$(queue v discard_max_bytes)" 0
	patterns 1
	put "$new" /dev/dst/v 3
	unexport b
	echo 0 > "/sys/block/${a##*/}/queue/discard_max_bytes"
	remote b "$a"
	retry 30 works 0
	got "$new" /dev/dst/v 3
	blkdiscard --force -o 3M -l 1M /dev/dst/v
	works 0
	zeroes /dev/dst/v 3M 1M
	stop v
}
