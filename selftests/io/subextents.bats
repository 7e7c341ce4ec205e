#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Large extents, of which only some subextents are written (kmod/moves/fill.c, kmod/io/trim.c). With --max-size 64T, an extent has 64 MiB,
# a subextent 2 MiB, and the data area begins at 64 MiB.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

written() { echo $(($(volume_field v written) >> 20)); }
# large POLICY ARGUMENT...: creates volume v with extents of 64 MiB
large() { policies "$1" && volume v --policy "$@" --max-size 64T; }
# hard_disk NAME MIB: creates a disk without a command for zeroes, which takes 5 ms for each request of up to 1 MiB
hard_disk() { disk "$1" "$2" irqmode=2 completion_nsec=5000000 max_sectors=2048 hw_queue_depth=1 discard=1 > /dev/null; }
# space NAME: prints the MiB that the file of a loop disk takes
space() { du -m "$BATS_TEST_TMPDIR/$1.img" | awk '{ print $1 }'; }
# took COMMAND...: sets $took to its milliseconds
took() {
	local begin=${EPOCHREALTIME/./}
	"$@" > /dev/null
	took=$(((${EPOCHREALTIME/./} - begin) / 1000))
}
below() { [ "$2" -lt "$3" ] || { echo "$1: $2, which is not below $3"; return 1; }; }
# alias_of_v: creates /dev/mapper/alias. blkdiscard locks the inode of its device, so each seek on that device waits for it.
alias_of_v() { dm_linear alias /dev/dst/v > /dev/null; }
# on DISK MIB FILE: the data area of the disk has the file at that offset
on() { raw=1 got "$3" "$1" $((64 + $2)); }

# bats test_tags=latency
@test "a first write zeroes one subextent, and a write to another extent does not wait for that" {
	local before first
	hard_disk a 260
	hard_disk b 260
	large mirror /dev/a /dev/b
	writes 0
	sleep 2
	before=$(sectors_written a)
	took writes $((70 << 20))
	echo "# a first write: $took ms" >&3
	below "ms" "$took" 70
	below "sectors" $(($(sectors_written a) - before)) $((3 << 11))
	equal written "$(written)" 4
	zeroes /dev/dst/v 64M 6M
	zeroes /dev/dst/v $(((70 << 20) + 4096)) 8M
	alias_of_v
	background blkdiscard -f -z -o 128M -l 64M /dev/mapper/alias
	first=$background
	sleep 0.05
	# Its region needs a bit, too.
	took writes $((70 << 20))
	below "ms beside 64 MiB of zeroes" "$took" 150
	kill -0 "$first"
	wait "$first"
}

# three NODE: v is linear, with two extents on each of NODE, /dev/b and /dev/c. The disk "slow" is there for NODE.
three() {
	local name
	for name in a b c; do disk $name 200 discard=1 > /dev/null; done
	dm_linear slow /dev/a > /dev/null
	[ "$1" = /dev/mapper/slow ] || { far && remote a /dev/mapper/slow; }
	large linear "${1/FAR/${far-}}" /dev/b /dev/c
	alias_of_v
	patterns 8
}
# delay MIB MIBS MS: writes and discards take so long in that part of the data area of "slow"
delay() {
	local first=$(((64 + $1) << 11)) end=$(((64 + $1 + $2) << 11))
	modprobe dm_delay
	dm_table slow "$(printf '%s\n' "0 $first linear /dev/a 0" "$first $(($2 << 11)) delay /dev/a $first 0 /dev/a $first $3" \
		"$end $(($(sectors /dev/a) - end)) linear /dev/a $end")"
}
hangs_in_first_write() {
	three "$1"
	writes $((128 << 20))
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	background dd if="$old" of=/dev/dst/v bs=8M oflag=direct status=none
	sleep 30
	# It keeps its link while it is in nobody's way.
	state_is 0 in-sync
	within 10 writes $((200 << 20))
	within 1 writes $((300 << 20))
	within 1 blkdiscard -f -o 128M -l 2M /dev/mapper/alias
	kill -0 "$background"
	dmsetup resume --noudevsync slow
	within 30 wait "$background"
	in_sync v
	got "$old" /dev/dst/v
}

@test "a local disk that hangs with the only copy of its extents holds up no first write on the others" {
	hangs_in_first_write /dev/mapper/slow
}

@test "a remote disk that hangs with the only copy of its extents holds up no first write on the others" {
	hangs_in_first_write dst://FAR/a
}

@test "a first write does not wait for zeroes that are slow on another disk, or stuck on its own" {
	three /dev/mapper/slow
	delay 0 2 20000
	background writes 0
	sleep 0.05
	took writes $((128 << 20))
	below "ms on another disk" "$took" 100
	took writes $((64 << 20))
	below "ms on the same disk" "$took" 700
	within 45 wait "$background"
	equal written "$(written)" 6
	node_is v 0 outages 0
}

@test "a first write does not wait for the discards of another extent" {
	three /dev/mapper/slow
	writes 0
	delay 0 2 5000
	blkdiscard -f -l 2M /dev/mapper/alias
	took writes $((64 << 20))
	below "ms" "$took" 100
	# Its own extent waits for them.
	put "$old" /dev/dst/v
	sleep 6
	got "$old" /dev/dst/v
}

@test "the first write after an assembly or a reconnect does not write the whole map" {
	local a b
	a=$(loop_disk a 5T) b=$(loop_disk b 5T)
	large mirror "$a" "$b"
	stop v
	again v "$a" "$b"
	# first MIB: writes there. The map has 1.6 MiB, and one subextent 2 MiB.
	first() {
		writes $(($1 << 20))
		writes $((($1 + 1000000) << 20))
		sleep 2
		below "sectors" $(($(sectors_written "$b") - before)) $((2 * 4096 + 2048))
	}
	before=$(sectors_written "$b")
	first 100
	dstctl node suspend v 1
	writes $((200 << 20))
	dstctl node resume v 1
	in_sync v
	before=$(sectors_written "$b")
	first 300
	stop v
	recovered v "$b"
	equal written "$(written)" 10
}

@test "resyncs, moves and scrubs leave unwritten subextents alone" {
	local a b c d
	patterns 2
	a=$(loop_disk a 200M) b=$(loop_disk b 200M) c=$(loop_disk c 200M) d=$(loop_disk d 200M)
	raw=1 put "$new" "$a" 66
	large spread --overwrite "$a" "$b" --size 128M
	dstctl node suspend v 1
	put "$old" /dev/dst/v 4
	put "$old" /dev/dst/v 100
	dstctl node resume v 1
	in_sync v
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
	dstctl node replace v 1 "$c" --overwrite --wait
	dstctl node add v "$d" --wait
	dstctl node remove v 0 --wait
	for disk in "$c" "$d"; do below "MiB written to $disk" $(($(sectors_written "$disk") >> 11)) 12; done
	for name in b c d; do below "MiB on $name" "$(space $name)" 12; done
	got "$old" /dev/dst/v 4
	got "$old" /dev/dst/v 100
	zeroes /dev/dst/v 0 4M
	zeroes /dev/dst/v 6M 8M
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
}

@test "a subextent that is written for the first time during a move reaches the new holder" {
	local a b
	patterns 2
	a=$(loop_disk a 200M) b=$(loop_disk b 200M)
	raw=1 put "$new" "$b" 66
	large linear "$a" --size 64M
	put "$old" /dev/dst/v 10
	dstctl node add v "$b" --overwrite
	defer let_go
	window region_ms
	dstctl node remove v 0
	in_window
	writes $((2 << 20))
	let_go
	retry 60 volume_is v moving false
	not zeroes /dev/dst/v 2M 4k
	zeroes /dev/dst/v 2052k 8188k
	got "$old" /dev/dst/v 10
}

@test "written subextents can be read while a first write or a discard of their extent waits for a node" {
	patterns 4
	exported b "$(loop_disk b 200M)"
	large mirror "$(loop_disk a 200M)" dst://127.0.0.1/b --grace 20
	put "$old" /dev/dst/v
	put "$old" /dev/dst/v 64
	alias_of_v
	dstctl export remove --force b
	background writes $((20 << 20))
	local first=$background
	background blkdiscard -f -o 66M -l 2M /dev/mapper/alias
	sleep 1
	within 1 got "$old" /dev/dst/v
	within 1 cmp -n 2M -i 64M:0 /dev/dst/v "$old"
	wait "$first" "$background"
	zeroes /dev/dst/v 66M 2M
}

@test "a discard makes whole subextents unwritten in each column of a stripe" {
	patterns 30
	large stripe "$(loop_disk a 140M)" "$(loop_disk b 140M)" "$(loop_disk c 140M)"
	put "$old" /dev/dst/v
	blkdiscard -f -o 30M /dev/dst/v
	equal written "$(written)" 30
	blkdiscard -f -o 5M -l 20M /dev/dst/v
	equal written "$(written)" 12
	cmp -n 5M /dev/dst/v "$old"
	zeroes /dev/dst/v 5M 20M
	cmp -i 25M -n 5M /dev/dst/v "$old"
}

@test "a subextent across a place where the kernel splits a discard becomes unwritten" {
	large stripe "$(loop_disk a 4G)" "$(loop_disk b 4G)" "$(loop_disk c 4G)"
	patterns 2
	for at in 4095 8191; do put "$old" /dev/dst/v $at; done
	blkdiscard -f /dev/dst/v
	equal written "$(written)" 0
}

@test "fstrim of ext4 and of XFS gives space back" {
	local type a b before folder=$BATS_TEST_TMPDIR/mnt
	a=$(loop_disk a 580M) b=$(loop_disk b 580M)
	large mirror "$a" "$b"
	for type in ext4 xfs; do
		blkdiscard -f /dev/dst/v
		"mkfs.$type" -q /dev/dst/v
		mounted /dev/dst/v "$folder"
		dd if=/dev/urandom of="$folder/file" bs=1M count=40 oflag=direct status=none
		sync
		before=$(space a)
		rm "$folder/file"
		# XFS frees the blocks in the background.
		umount "$folder"
		mount /dev/dst/v "$folder"
		fstrim "$folder"
		sleep 1
		below "MiB after fstrim of $type" "$(space a)" $((before - 35))
		below "written" "$(written)" 100
		umount "$folder"
	done
}

@test "space that returns after a shrink reads as zeroes, and its unwritten subextents stay so" {
	patterns 8
	large mirror "$(loop_disk a 200M)" "$(loop_disk b 200M)"
	put "$old" /dev/dst/v
	put "$old" /dev/dst/v 40
	quiet v
	dstctl volume resize v --size 3M --shrink --accept-data-loss
	dstctl volume resize v --size 128M
	cmp -n 3M /dev/dst/v "$old"
	zeroes /dev/dst/v 3M 61M
	below written "$(written)" 32
}

@test "a volume that can grow to 1 PiB has extents of 64 MiB, and finds its bitmap again" {
	local a b
	policies mirror
	patterns 2
	a=$(loop_disk a 2G) b=$(loop_disk b 2G)
	volume v --policy mirror "$a" "$b" --max-size 1024T
	equal shape "$(volume_field v extent_size) $(volume_field v data_offset) $(volume_field v max_size)" "$((64 << 20)) $((1 << 30)) $((1 << 50))"
	dstctl node suspend v 1
	put "$old" /dev/dst/v 70
	stop v
	again v "$a" "$b"
	in_sync v
	raw=1 got "$old" "$b" $((1024 + 70))
}

# stream TARGET [OPERAND...]: writes $old, which has 128 MiB
stream() { dd if="$old" of="$1" conv=fsync,notrunc status=none "${@:2}"; }

@test "figures: a restore to disks without a command for zeroes writes its data only once" {
	local plain before
	patterns 128
	for name in a b; do hard_disk $name 200; done
	took stream /dev/a bs=32M oflag=direct
	plain=$took
	large mirror /dev/a /dev/b --overwrite
	before=$(sectors_written a)
	took stream /dev/dst/v bs=32M oflag=direct
	echo "# 128 MiB in requests of 32 MiB: $took ms, and $plain ms on a plain disk" >&3
	below "MiB written" $((($(sectors_written a) - before) >> 11)) 140
	below ms "$took" $((plain * 3 / 2))
	got "$old" /dev/dst/v
	stop v
	for name in a b; do on /dev/$name 0 "$old"; done
}

# beside_stream: a mirror of two hard disks has a writer that keeps 128 MiB of new subextents waiting, for five seconds
beside_stream() {
	local nr
	requires module simdisk
	modprobe simdisk
	for nr in 0 1; do
		for command in "add $((8 << 21)) 1" "delay 100 100" "rate 200" "zeroes 0"; do simdisk $nr "$command"; done
		defer simdisk $nr remove
	done
	large mirror /dev/sim0 /dev/sim1
	background fio --name=stream --filename=/dev/dst/v --direct=1 --ioengine=io_uring --rw=write --bs=32M --iodepth=4 --size=1G \
		--zero_buffers --output=/dev/null
	retry 10 not volume_is v written 0
}
simdisk() { echo "$*" > /sys/module/simdisk/parameters/command; }

# bats test_tags=latency
@test "a small first write passes the batches of a stream on its own disks" {
	beside_stream
	# The queue of a disk has 8 MiB, or 42 ms. The zeroes, the commit and the write each wait there.
	for gib in 2 3 4 5 6 7; do
		took writes $((gib << 30))
		below ms "$took" 200
		sleep 0.1
	done
	kill -0 "$background"
	wait "$background"
}

# bats test_tags=slow
@test "a stream does not keep a large first write out of the batches" {
	beside_stream
	took dd if=/dev/zero of=/dev/dst/v bs=16M seek=256 count=1 oflag=direct status=none
	below ms "$took" 2000
	wait "$background"
}
