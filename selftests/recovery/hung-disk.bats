#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks that stop answering.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# hung_disk NODE [DISK]: creates v on these and b. NODE is the disk "slow" or its export, and stops answering during a write.
hung_disk() {
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_delay slow /dev/a 0 > /dev/null
	[ "$1" != export:a ] || exported a /dev/mapper/slow --listen dst://127.0.0.1
	volume v --policy mirror "$@" /dev/b
	quiet v
	patterns 1
	put "$old" /dev/dst/v 3
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	# One write hangs with its data, the other one with its bit.
	background write_within 15 3
	write_within 15 5
	wait "$background"
	because 0 outdated "no answer for [0-9]+ s"
	put "$new" /dev/dst/v 3
}

@test "a mirror goes on without a local disk that hangs, and resyncs it when it answers" {
	hung_disk /dev/mapper/slow
	sleep 10
	state_is 0 outdated
	dmsetup resume --noudevsync slow
	in_sync v
	stopped_equal /dev/a /dev/b
	got "$new" /dev/a 3
}

# hang_under_reused_buffers DISK: DISK lies on "slow", and is given up with eight writes. Each writer then fills its buffer
# with other data. Sets $landed to the number of writes that the disk has when it has answered again.
hang_under_reused_buffers() {
	local n writers=()
	policies mirror
	volume v --policy mirror "$1" "$(disk b 16)"
	quiet v
	dstctl volume set v --resync pause
	patterns 1
	put "$old" /dev/dst/v
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	for n in {0..14..2}; do
		background dd if="$new" of=/dev/dst/v bs=8k skip="$n" seek="$n" count=2 oflag=direct status=none
		writers+=("$background")
	done
	defer dmsetup resume --noudevsync slow
	for n in "${writers[@]}"; do wait "$n"; done
	dmsetup resume --noudevsync slow
	retry 30 because 0 outdated "connected; .*"
	dstctl volume stop v
	dstctl volume recover v --force-quorum --accept-data-loss "$1"
	landed=0
	for n in {0..15}; do
		cmp -s -i $((n * 8))K -n 8K /dev/dst/v "$old" && continue
		cmp -i $((n * 8))K -n 8K /dev/dst/v "$new"
		landed=$((landed + 1))
	done
}

@test "late writes leave no foreign data on a local disk that was given up" {
	warning_allow 'has been outdated since'
	hang_under_reused_buffers "$(dm_linear slow "$(disk a 16)")"
	[ "$landed" = 8 ]
}

@test "late writes are dropped if they have not reached the queue of the disk" {
	local loop
	warning_allow 'has been outdated since'
	loop=$(losetup -f --show --direct-io=on "$(dm_linear slow "$(disk a 16)")")
	defer losetup -d "$loop"
	echo 4 > "/sys/block/${loop#/dev/}/queue/nr_requests"
	hang_under_reused_buffers "$loop"
	((landed > 0 && landed < 8))
}

@test "a local export whose disk hangs can be suspended and replaced" {
	hung_disk export:a
	dstctl node suspend v 0
	dstctl node replace v 0 /dev/c
	in_sync v
	stopped_equal /dev/c /dev/b
}

@test "a local disk that hangs can be removed" {
	warning_allow 'copies, and will keep only'
	hung_disk /dev/mapper/slow /dev/c
	dstctl node remove v 0
	in_sync v
	stopped_equal /dev/b /dev/c
}

# suspended_after SECONDS NODE OPTION...: NODE is the disk "slow" or its export. It hangs in a write, and is suspended.
suspended_after() {
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	dm_linear slow /dev/a > /dev/null
	[ "$2" = /dev/mapper/slow ] || exported a /dev/mapper/slow
	volume v --policy mirror "${@:2}" /dev/b
	quiet v
	write_within 2 3
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	background write_within 15 3
	defer dmsetup resume --noudevsync slow
	sleep "$1"
	at_most 10 dstctl node suspend v 0
	wait "$background"
}

@test "node suspend ends the grace time of a local disk that hangs" {
	suspended_after 10 /dev/mapper/slow --grace 120
}

@test "node suspend does not prolong the wait for a remote disk that hangs" {
	suspended_after 4 dst://127.0.0.1/a
}

@test "a volume stops although a local disk hangs in its resync" {
	export prefilled=1
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy mirror "$(dm_linear slow /dev/a)" /dev/b
	quiet v
	dstctl node suspend v 0
	writes 0 1024
	window region_ms
	dstctl node resume v 0
	in_window
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	let_go
	sleep 1
	at_most 20 dstctl volume stop v
}

@test "the kernel reports no hung task while commands wait for a local disk with the last copy" {
	export prefilled=1
	warning_allow 'is down until the node is resumed'
	local setting=/proc/sys/kernel/hung_task_timeout_secs
	defer eval "echo $(< $setting) > $setting"
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy mirror --grace 1 "$(dm_linear slow /dev/a)" /dev/b
	quiet v
	dstctl node suspend v 1
	writes 0
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	echo 5 > $setting
	background reads 0
	background dstctl node suspend v 0
	sleep 15
	background dstctl volume stop --force v
	sleep 15
	dmsetup resume --noudevsync slow
	wait "$background"
}

@test "a mirror goes on when the queue of a local disk that hangs is full" {
	local loop n writers=()
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	dm_delay slow /dev/a 0 > /dev/null
	loop=$(losetup -f --show --direct-io=on /dev/mapper/slow)
	defer losetup -d "$loop"
	echo 4 > "/sys/block/${loop#/dev/}/queue/nr_requests"
	volume v --policy mirror "$loop" /dev/b
	quiet v
	for n in {0..7}; do write_within 2 "$n"; done
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	for n in {0..7}; do
		background write_within 15 "$n"
		writers+=("$background")
	done
	background dd if=/dev/zero of=/dev/dst/v bs=1M count=8 conv=fsync
	defer dmsetup resume --noudevsync slow
	retry 20 has_ended "${writers[@]}" "$background"
	for n in "${writers[@]}" "$background"; do wait "$n"; done
	state_is 0 outdated
	dmsetup resume --noudevsync slow
	in_sync v
	stopped_equal /dev/a /dev/b
}

# ext4 copies a block that begins like a block of its journal, to memory that has no reference count.
@test "a file system goes on when a local disk hangs in a write from the slab allocator" {
	local file=$BATS_TEST_TMPDIR/ext4/file
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy mirror "$(dm_linear slow /dev/a)" /dev/b
	mkfs.ext4 -q -b 1024 /dev/dst/v 2>&1 | grep "1024 is less than device physical sectorsize 4096" > /dev/null
	mounted /dev/dst/v "${file%/*}" -o data=journal
	journaled() { printf '\xc0\x3b\x39\x98' | dd of="$file" conv=notrunc,fsync status=none; }
	journaled
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	background journaled
	defer dmsetup resume --noudevsync slow
	retry 15 has_ended "$background"
	wait "$background"
	dstctl node suspend v 0
}

# late_error NODE: NODE is the disk "slow" or its export. It hangs in a flush, loses its cache, and returns in its grace time.
late_error() {
	policies mirror
	for name in a b; do disk $name 16 cache=8 > /dev/null; done
	dm_linear slow /dev/a > /dev/null
	[ "$1" = /dev/mapper/slow ] || exported a /dev/mapper/slow
	volume v --policy mirror --grace 60 "$1" /dev/b
	quiet v
	patterns 1
	put "$new" /dev/dst/v 3
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	background flushed
	defer dmsetup resume --noudevsync slow
	because 0 reconnecting "no answer|stopped responding"
	put "$old" /dev/a 3
	dm_table slow "0 $(sectors /dev/a) flakey /dev/a 0 0 1"
	dm_heal slow /dev/a
	wait "$background"
	in_sync v
	quiet v
	stopped_equal /dev/a /dev/b
}

@test "a local disk is resynced if it fails a flush that the mirror no longer waits for" {
	late_error /dev/mapper/slow
}

@test "a remote disk is resynced if it fails a flush after its session has ended" {
	late_error dst://127.0.0.1/a
}

# hung_read [DISK]: creates v on the disk "slow", DISK and b. A read waits at "slow", which has stopped answering.
hung_read() {
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_delay slow /dev/a 0 > /dev/null
	# The mirror prefers a local disk for reads.
	for name in b c; do exported $name /dev/$name --listen dst://127.0.0.1; done
	volume v --policy mirror /dev/mapper/slow "$@" dst://127.0.0.1/b
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	background got "$old" /dev/dst/v 3
	reader=$background
	sleep 15
	because 0 outdated "no answer for [0-9]+ s"
	kill -0 "$reader"
	got "$old" /dev/dst/v 3
}

@test "a disk that hangs in a read can be replaced, and that read does not use its late answer" {
	hung_read
	dstctl node suspend v 0
	dstctl node replace v 0 dst://127.0.0.1/c
	in_sync v
	put "$new" /dev/a 3
	dmsetup resume --noudevsync slow
	wait "$reader"
}

@test "a disk that hangs in a read can be removed, and that read fails after a forced stop" {
	warning_allow 'copies, and will keep only'
	hung_read dst://127.0.0.1/c
	dstctl node remove v 0
	dstctl volume stop v --force
	dmsetup resume --noudevsync slow
	if wait "$reader"; then false; fi
}

@test "a fenced volume stops while its local disk hangs, and the requests there keep their pages" {
	local reader writer
	policies mirror
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	far
	for name in a b w; do disk $name 16 > /dev/null; done
	for name in b w; do remote $name /dev/$name; done
	volume v --policy mirror --grace 60 "$(dm_linear slow /dev/a)" "dst://$far/b" --witness "dst://$far/w"
	quiet v
	write_within 2 3
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	background dd if=/dev/dst0 of=/dev/null bs=4k count=1 skip=769 iflag=direct
	reader=$background
	background dd if=/dev/zero of=/dev/dst0 bs=4k count=1 seek=768 oflag=direct
	writer=$background
	defer dmsetup resume --noudevsync slow
	sleep 0.1
	ns=far again v --takeover export:b export:w
	because 0 rejected fenced
	timeout -s KILL 20 dstctl volume stop v --force
	ns=far stop v
	again v /dev/mapper/slow "dst://$far/b" "dst://$far/w"
	kill -0 "$reader"
	kill -0 "$writer"
	dmsetup resume --noudevsync slow
	not wait "$reader"
	not wait "$writer"
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a mirror goes on when a local disk hangs in a scrub" {
	export prefilled=1
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy mirror /dev/mapper/slow /dev/b
	quiet v
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	background dstctl volume scrub v
	sleep 1
	write_within 15 0
	dstctl node replace v 0 /dev/c
	in_sync v
	stopped_equal /dev/c /dev/b
}

# Guards against: the partition table is read before DST watches for disks that hang.
@test "a local disk whose data hangs blocks no assembly" {
	local size
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	size=$(sectors /dev/a)
	dm_linear slow /dev/a > /dev/null
	dm_disk flaw "0 2048 linear /dev/a 0
2048 $((size - 2304)) linear /dev/mapper/slow 2048
$((size - 256)) 256 linear /dev/a $((size - 256))" > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b /dev/c --scan-contents
	quiet v
	stop v
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	background eval 'sleep 60; dmsetup resume --noudevsync slow'
	within 30 again v /dev/mapper/flaw /dev/b /dev/c
	dmsetup resume --noudevsync slow
	in_sync v
}

@test "node add gives up a new disk that hangs, and takes it when it answers" {
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear slow /dev/c > /dev/null
	exported c /dev/mapper/slow --listen dst://127.0.0.1
	volume v --policy mirror /dev/a /dev/b
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	defer dmsetup resume --noudevsync slow
	background eval 'sleep 60; dmsetup resume --noudevsync slow'
	run dstctl node add v export:c
	echo "$output"
	[ "$status" != 0 ]
	[[ $output == *"the new disk does not answer"* ]]
	[[ $output != *--overwrite* ]]
	wait "$background"
	sleep 1
	dstctl node add v export:c
	in_sync v
}
