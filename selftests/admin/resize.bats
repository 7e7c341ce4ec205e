#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dstctl volume resize: a volume grows after its disks were enlarged.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# size_is MEGABYTES: the volume and its block device must have this size
size_is() {
	equal size "$(volume_field v size)" $(($1 << 20)) && equal device "$(blockdev --getsize64 /dev/dst/v)" $(($1 << 20))
}

# mirror: creates mirror v of 16 MiB on the local disk $a and the exported disk $b. Both are slow, so that virtual time passes.
# With large=82 the disks have room for the metadata of a large volume.
mirror() {
	policies mirror
	disk a 40000 > /dev/null
	disk b 40000 > /dev/null
	a=$(dm_disk la "0 $((${large:-18} << 11)) linear /dev/a 0") b=$(dm_disk lb "0 $((${large:-18} << 11)) linear /dev/b 0")
	exported b "$b"
	nodes=("$a" dst://127.0.0.1/b)
	volume v --policy mirror "${nodes[@]}" ${large:+--max-size 1T}
	quiet v
}
# room_for MEGABYTES NAME...: enlarges these disks of the mirror
room_for() {
	local name
	for name in "${@:2}"; do dm_table "l$name" "0 $((($1 + 2) << 11)) linear /dev/$name 0" || return; done
}

@test "a mirror grows under a mounted ext4, and its new space reads as zeroes" {
	requires command resize2fs
	local fs=$BATS_TEST_TMPDIR/fs
	mirror
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	room_for 48 a
	refused "node 1 has no unused space" dstctl volume resize v
	room_for 60 b
	spoil "$b" $((47 << 20)) 4096
	equal answer "$(dstctl volume resize v --json | jq .size)" $((48 << 20))
	size_is 48
	zeroes /dev/dst/v 16M 32M
	resize2fs /dev/dst/v
	numbered "$BATS_TEST_TMPDIR/data" 24
	cp "$BATS_TEST_TMPDIR/data" "$fs/data"
	umount "$fs"
	quiet v
	node_is v 1 errors 0
	dstctl volume scrub v --wait
	stop v
	again v "${nodes[@]}"
	size_is 48
	fsck.ext4 -fn /dev/dst/v
	mounted /dev/dst/v "$fs"
	cmp "$BATS_TEST_TMPDIR/data" "$fs/data"
}

@test "a mirror grows under load, and a node gets what it misses in the new part" {
	mirror
	patterns 1
	room_for 80 a b
	history_start /dev/dst/v --size 8M --pause 100
	dstctl node suspend v 1
	refused "node 1 is suspended" dstctl volume resize v
	dstctl node resume v 1
	in_sync v
	dstctl volume resize v
	history_goes_on
	history_stop
	dstctl node suspend v 1
	put "$new" /dev/dst/v 79
	dstctl node resume v 1
	in_sync v
	history_check
	got "$new" "$b" 79
}

@test "after a crash in a resize the volume has the old or the new size, and equal copies" {
	local point
	mirror
	patterns 1
	put "$old" /dev/dst/v 15
	quiet v
	room_for 24 a b
	spoil "$b" $((20 << 20)) 4096
	defer let_go
	# Save the metadata before and after the superblocks are written.
	window commit_before_ms
	window commit_after_ms
	background dstctl volume resize v
	for point in before after; do
		in_window
		dd if="$a" of="$BATS_TEST_TMPDIR/a.$point" bs=1M count=1 iflag=direct status=none
		dd if="$b" of="$BATS_TEST_TMPDIR/b.$point" bs=1M count=1 iflag=direct status=none
		fault "commit_${point}_ms" 0
		sleep 1
	done
	wait "$background"
	crashed before before 16
	crashed after before 24
	crashed before after 24
	crashed after after 24
}
# crashed POINT POINT MEGABYTES: assembles v with the metadata that each disk had at its POINT, and checks the result
crashed() {
	stop v
	raw=1 put "$BATS_TEST_TMPDIR/a.$1" "$a"
	raw=1 put "$BATS_TEST_TMPDIR/b.$2" "$b"
	spoil "$b" $((20 << 20)) 4096
	again v "${nodes[@]}"
	size_is "$3"
	in_sync v
	quiet v
	got "$old" /dev/dst/v 15
	zeroes /dev/dst/v 16M $(($3 - 16))M
	same_bytes "$a" "$b" $((16 << 20))
}

@test "a mirror whose bitmap has got more blocks is assembled after a crash" {
	large=82 mirror
	room_for 39400 a b
	dstctl volume resize v --size 39000M
	writes $((38999 << 20))
	[[ $("$superdump" --bitmap "$b") == *38999 ]]
	dstctl volume stop v --force
	again v "${nodes[@]}"
	size_is 39000
}

@test "a mirror keeps its size if a bitmap can't be written" {
	mirror
	room_for 24 a b
	raw=1 dm_hole la /dev/a 512 8
	refused "can't write the bitmap of node 0" dstctl volume resize v
	size_is 16
	room_for 24 a
	dstctl node resume v 0
	in_sync v
	dstctl volume resize v
	size_is 24
}

@test "a linear volume grows at any of its disks" {
	policies linear
	a=$(loop_disk a 6M) b=$(loop_disk b 6M)
	exported b "$b"
	volume v --policy linear "$a" export:b
	patterns
	put "$old" /dev/dst/v
	refused "offers no more space" dstctl volume resize v
	enlarge "$a" 10M
	enlarge "$b" 10M
	dstctl volume resize v
	put "$new" /dev/dst/v 8
	stop v
	again v "$a" export:b
	size_is 16
	got "$old" /dev/dst/v
	got "$new" /dev/dst/v 8
}

@test "a volume on one disk grows as far as --max-size allows" {
	policies linear
	a=$(loop_disk a 6M)
	refused "node 0 is too small for this volume" dstctl volume create v --policy linear "$a" --max-size 4T
	enlarge "$a" 80M
	volume v --policy linear "$a" --max-size 4T
	enlarge "$a" 5T
	dstctl volume resize v
	refused "can't grow beyond 4194304 MiB" dstctl volume resize v
	stop v
	again v "$a"
	size_is $((4 << 20))
}

@test "volume resize says why it refuses" {
	policies mirror
	a=$(loop_disk a 6M) b=$(loop_disk b 6M)
	volume v --policy mirror "$a" "$b"
	dstctl volume quiesce v --for 60
	refused "is quiesced" dstctl volume resize v
	dstctl volume resume v
	enlarge "$a" 5T
	enlarge "$b" 5T
	refused "can't grow beyond 4096 MiB" dstctl volume resize v --size 5G
	refused "--shrink" dstctl volume resize v --size 2M
	size_is 4
}

@test "a volume starts again after a shrink has cut off the part of the bitmap that was written last" {
	policies mirror
	volume v --policy mirror --size 32G "$(disk a 34000)" "$(disk b 34000)"
	write_within 5 32000
	dstctl volume resize v --size 1G --shrink --accept-data-loss
	stop v
	again v /dev/a /dev/b
	works 0
	works 1
}

@test "a volume starts again after a growth has failed, although one node has stored the larger bitmap" {
	policies mirror
	volume v --policy mirror --size 2G --max-size 1T "$(disk a 560000)" "$(dm_linear lb "$(disk b 560000)")"
	# The second block of the bitmap
	dm_table lb "$(printf '%s\n' "0 520 linear /dev/b 0" "520 8 error" "528 $(($(sectors /dev/b) - 528)) linear /dev/b 528")"
	refused "The size is unchanged" dstctl volume resize v --size 520G
	sleep 3
	stop v
	again v /dev/a /dev/mapper/lb
	works 0
}

@test "a node that has missed a shrink and a growth joins when its disk has grown, and gets only what it lacks" {
	large=82 mirror
	patterns 1
	for i in {0..15}; do put "$old" /dev/dst/v "$i"; done
	quiet v
	dstctl node suspend v 1
	put "$new" /dev/dst/v 15
	dstctl volume resize v --size 12800k --shrink --accept-data-loss --fit-disks
	room_for 39200 a
	dstctl volume resize v --size 39000M --fit-disks
	put "$new" /dev/dst/v 38999
	run dstctl node resume v 1
	retry 10 because 1 rejected "too small"
	window region_ms
	defer let_go
	room_for 39200 b
	retry 20 because 1 syncing "missed writes: 2 MiB"
	let_go
	in_sync v
	dstctl node suspend v 0
	got "$old" /dev/dst/v 11
	zeroes /dev/dst/v 12800k 4M
	got "$new" /dev/dst/v 38999
}
