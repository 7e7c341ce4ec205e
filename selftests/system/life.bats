#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The life of a volume: it begins on one disk, and ends spread over five machines. Its file system stays mounted and is written all
# the time. That is XFS, but ext4 in virtual time, whose kernel has no XFS. The disks are sparse files, and large enough for the
# layout of a large volume.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery

# joins MACHINE: makes a machine with a blank disk, and adds that to the volume
joins() {
	netns "$1"
	link init "$1"
	# A loop device takes no virtual time. With this delay, writes meet the extents that move.
	[ "${DST_KERNEL-}" != uml ] || slow_link init "$1" delay 2ms limit 100000
	ns=$1 exported "$1" "$(loop_disk "$1" 1200M)" --listen "dst://$(address "$1" init)"
	# After a failure, the writer must not wait for ever for the exports that the teardown removes.
	defer eval 'dstctl volume stop v --force 2> /dev/null || :'
	dstctl node add v "dst://$(address "$1" init)/$1" --wait
}

# ---- files: each change is made in $fs, and in the folder $model in memory

# change FILE BLOCK COUNT: writes COUNT random blocks of 4 KiB to the file, from BLOCK on
change() {
	local args=(if="$pool" bs=$(($3 * 4096)) count=1 skip=$((RANDOM * 16))B seek=$(($2 * 4096))B status=none)
	dd "${args[@]}" of="$model/$1" conv=notrunc && dd "${args[@]}" of="$fs/$1" conv=notrunc,fsync
}
# write_files: adds files, and overwrites parts of the file "table", until the file "enough" exists
write_files() {
	local n=0 lock
	exec {lock}< "$pool"
	until [ -e "$BATS_TEST_TMPDIR/enough" ]; do
		n=$((n + 1))
		flock "$lock" && change "new/$n" 0 $((RANDOM % 8 + 1)) && change table $((RANDOM % 2040)) 8 && flock -u "$lock" || return
		pause 0.1
	done
}
# files_are_right: the writer has got on, and the disks have what it has written
files_are_right() {
	retry 30 test -e "$fs/new/$((seen + 1))"
	kill -0 "$writer"
	flock "$pool" sh -ec 'sync -f "$1"; echo 1 > /proc/sys/vm/drop_caches; diff -r "$0" "$1" -x lost+found' "$model" "$fs"
	seen=$(find "$model/new" -type f | wc -l)
}
start_files() {
	fs=$BATS_TEST_TMPDIR/fs model=$BATS_TEST_TMPDIR/model pool=$BATS_TEST_TMPDIR/pool seen=0
	if [ "$type" = xfs ]; then mkfs.xfs -q /dev/dst/v; else mkfs.ext4 -q /dev/dst/v; fi
	mounted /dev/dst/v "$fs"
	head -c 1M /dev/urandom > "$pool"
	mkdir -p "$model/new"
	numbered "$model/table" 8
	numbered "$model/old" 16 100
	cp -rT "$model" "$fs"
	background write_files
	writer=$background
	defer eval 'touch "$BATS_TEST_TMPDIR/enough"; wait "$writer" || :'
}
fs_bytes() { df -B 1 --output=size "$fs" | tail -n 1; }

# used_are JQ: the condition holds for the array of the bytes that the nodes hold, and for $size of the volume
used_are() { dstctl node show v --json | jq -e --argjson size "$(volume_field v size)" "map(.used) | debug | $1"; }
has_healed() { volume_is v least_copies 2 && volume_is v moving false; }

# bats test_tags=slow
@test "a mounted file system goes from one disk to a mirror, spreads over five machines, loses one, heals and grows" {
	local type=xfs before m
	[ "${DST_KERNEL-}" != uml ] || type=ext4
	policies linear mirror spread
	volume v --policy linear "$(loop_disk a 1200M)" --io-timeout 3 --grace 2
	volume_is v data_offset $((64 << 20))
	start_files
	files_are_right

	dstctl volume policy v mirror --wait
	joins b
	used_are '. == [$size, $size]'
	files_are_right

	dstctl volume policy v spread --param heal=5 --wait
	for m in c d e; do joins $m; done
	used_are 'length == 5 and add == 2 * $size and max <= 1.05 * add / 5'
	files_are_right

	cut_link init c
	retry 30 node_is v 2 state outdated
	volume_is v least_copies 1
	files_are_right
	retry 150 has_healed
	used_are '.[2] == 0 and add == 2 * $size'
	# The rebuilt copies must serve in place of another machine.
	dstctl node suspend v 0
	files_are_right
	dstctl node resume v 0
	retry 30 node_is v 0 state in-sync
	dstctl node remove v 2
	in_sync v

	before=$(fs_bytes)
	joins f
	dstctl volume resize v
	if [ $type = xfs ]; then xfs_growfs "$fs"; else resize2fs /dev/dst/v; fi
	[ "$(fs_bytes)" -gt $((before * 3 / 2)) ]
	files_are_right

	touch "$BATS_TEST_TMPDIR/enough"
	wait "$writer"
	umount "$fs"
	if [ $type = xfs ]; then xfs_repair -n /dev/dst/v; else fsck.ext4 -fn /dev/dst/v; fi
	dstctl volume scrub v --wait
	dstctl status v
	mount -o ro /dev/dst/v "$fs"
	diff -r "$model" "$fs" -x lost+found
	umount "$fs"
	echo "# $type: $seen new files; $(dstctl volume show v --json | jq '.size / 1048576') MiB" >&3
	stop v
}
