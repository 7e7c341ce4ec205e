#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# /usr/lib/dst/backup with a thin volume of LVM on a volume: each file must restore what the volume had at its time.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/group

db=/dev/my-vg/db
setup() {
	common_setup
	folder=$BATS_TEST_TMPDIR/backup latest=$BATS_TEST_TMPDIR/backup/my-vg+db.qcow2
}
backup() { /usr/lib/dst/backup my-vg/db "$folder"; }
# change MIB: writes 128 KiB there
change() { dd if=/dev/urandom of=$db bs=128k count=1 seek=$(($1 * 8)) oflag=direct conv=fsync status=none; }
# backs_up REGEX: a backup says so, and is right
backs_up() {
	run -0 backup
	[[ $output =~ $1 ]] || { echo "$output"; return 1; }
	qemu-img compare -F raw "$latest" $db
}
snapshots() { lvs --noheadings -o lv_name -S 'lv_name=~backup' | xargs; }
# stops_at PROGRAM: starts a backup, which waits before that program until the file "stopped" is removed
stops_at() {
	local bin=$BATS_TEST_TMPDIR/$1
	stopped=$bin/stopped
	mkdir -p "$bin"
	printf '%s\n' '#!/bin/sh' "touch $stopped; while [ -e $stopped ]; do sleep 1; done" "exec $(command -v "$1") \"\$@\"" > "$bin/$1"
	chmod +x "$bin/$1"
	background env PATH="$bin:$PATH" setsid /usr/lib/dst/backup my-vg/db "$folder"
	retry 30 test -e "$stopped"
}

@test "the chain goes on after a discard, a killed backup, a failover within a backup, and a full folder" {
	warning_allow 'metadata update is NOT backed up'
	group 8M
	mkdir "$folder"
	mount -t tmpfs -o size=8M tmp "$folder"
	defer umount "$folder"
	change 0
	change 1
	lvcreate -qq -s -n db-backup-mine my-vg/db
	backs_up 'full, 0.2 MiB'
	first=$(readlink "$latest")
	blkdiscard -f -l 1M $db
	dd if=/dev/zero of=$db bs=64k count=1 seek=16 oflag=direct status=none

	stops_at thin_delta
	refused 'still runs' backup
	kill -KILL -- "-$background"
	change 2
	stops_at qemu-io
	lose_device
	rm "$stopped"
	not wait "$background"
	unit stop
	take_over

	for n in 3 4 5 6; do change $n; done
	fallocate -l "$(($(df --output=avail "$folder" | tail -n 1) - 400))K" "$folder/filler"
	run -1 backup
	[[ $output == *"qemu-io has failed"*"No space"* ]]
	equal link "$(readlink "$latest")" "$first"
	rm "$folder/filler"
	backs_up 'incremental, 0.7 MiB'
	equal files "$(find "$folder" -type f | wc -l)" 2
	[[ $(snapshots) =~ ^db-backup-[^\ ]+\ db-backup-mine$ ]]
}

# bats test_tags=slow
@test "a base that was made again, a damaged file and a new size each begin a new chain" {
	warning_allow 'metadata update is NOT backed up' 'Sum of all thin volume sizes'
	group 8M
	refused 'must be a thin volume' /usr/lib/dst/backup my-vg/pool "$folder"
	change 0
	backs_up full
	change 1
	base=$(snapshots)
	lvremove -qq -y "my-vg/$base"
	lvcreate -qq -s -pr -n "$base" my-vg/db
	backs_up 'last backup is gone.*full'
	first=$(readlink -f "$latest")
	backs_up 'incremental, 0.0 MiB'
	truncate -s -128K "$first"
	backs_up 'damaged.*full'

	lvextend -qq -L 5T my-vg/db
	change $((4 << 20))
	run -0 backup
	[[ $output == *resized*"full, 0.4 MiB" ]]
	qemu-img convert -O raw "$latest" "$folder/raw"
	cmp -i 4T -n 1M "$folder/raw" $db
	cmp -n 8M "$folder/raw" $db
}
