#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A full disk is a state (kmod/node/room.c, kmod/moves/recheck.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/served

# Healing waits for its passes.
export BATS_TEST_TIMEOUT=300

# thin NAME MIB [FEATURE]: creates a disk of 18 MiB in a pool of its own, which has MIB. DST's metadata takes two of them.
# A full pool fails writes at once. With the feature "" it holds them for 60 s first, as those of LVM do.
thin() {
	local feature=${3-error_if_no_space}
	modprobe dm-thin-pool
	echo "thin-pool $(loop_disk "$1-meta" 4M) $(loop_disk "$1-data" 32M) 128 0 $(wc -w <<< "$feature") $feature" \
		> "$BATS_TEST_TMPDIR/$1.table"
	dm_disk "$1-pool" "0 $(($2 << 11)) $(< "$BATS_TEST_TMPDIR/$1.table")" > /dev/null
	dmsetup message "$1-pool" 0 create_thin 0
	dm_disk "$1" "0 $((18 << 11)) thin /dev/mapper/$1-pool 0"
}
# room NAME [MIB]: enlarges that pool
room() { dm_table "$1-pool" "0 $((${2:-32} << 11)) $(< "$BATS_TEST_TMPDIR/$1.table")"; }
no_space() {
	local message
	message=$("$@" 2>&1) && { echo "no error: $*"; return 1; }
	[[ $message == *"No space left on device"* ]] || { echo "$message"; return 1; }
}
durably() { dd if="$1" of=/dev/dst/v bs=1M seek="${2:-0}" oflag=direct,dsync status=none; }
healthy() { dstctl status v > /dev/null; }
# says_full: the status names the cause, and no disk to replace
says_full() {
	retry 5 status_says "no space"
	not healthy
	not status_says 'blank|NEW-DISK' > /dev/null
}

@test "a mirror goes on without a copy whose pool is full, tells that, and resyncs it only when there is room" {
	export told=$BATS_TEST_TMPDIR/told
	policies mirror
	patterns
	exported x "$(thin x 6 '')"
	volume v --policy mirror dst://127.0.0.1/x "$(thin y 32)"
	listen "$(disk unused 4)"
	background dstctl monitor --run 'echo $DST_EVENT >> $told'
	put "$old" /dev/dst/v
	retry 80 node_is v 0 full true
	sleep 1
	retry 10 volume_is v votes 2
	says_full
	dstctl metrics | grep '^dst_node_full.*node="0".* 1$'
	forget
	sleep 15
	changes_are 0 ""
	grep -x node-full "$told"
	room x
	retry 20 healthy
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

# all_full OPTION...: the pools of v run full
all_full() {
	policies mirror
	patterns 4
	volume v --policy mirror "$@"
	durably "$old"
	no_space durably "$new" 4
	no_space durably "$new" 12
	sleep 30
	says_full
	not status_says DOWN > /dev/null
	got "$old" /dev/dst/v
	durably "$new"
	got "$new" /dev/dst/v
	volume_is v writes_lost false
}
recovers() {
	retry 60 healthy
	durably "$old" 8
	got "$new" /dev/dst/v
	dstctl volume scrub v --wait
}

@test "when all copies are full, the writer gets ENOSPC, and reads and overwrites go on" {
	all_full "$(thin x 7)" "$(thin y 8)"
	room x
	room y
	recovers
}

@test "a discard makes room on all full copies" {
	all_full "$(thin x 7)" "$(thin y 8)"
	blkdiscard -f /dev/dst/v
	retry 40 healthy
}

# used NAME: prints the blocks that this pool has given out
used() { dmsetup status "$1-pool" | awk '{ print $6 + 0 }'; }

@test "a full copy keeps its old data until a discard lets the rest fit, and then returns" {
	local before
	policies mirror
	patterns 4
	volume v --policy mirror "$(thin x 7)" "$(thin y 32)"
	durably "$old"
	durably "$new" 4
	durably "$new" 8
	says_full
	sleep 15
	before=$(used x)
	# Too much is left, and then the operator wants the old copy.
	blkdiscard -f -l 4M /dev/dst/v
	sleep 30
	equal "blocks of x" "$(used x)" "$before"
	dstctl volume set v --resync pause
	blkdiscard -f -o 4M -l 5M /dev/dst/v
	sleep 30
	equal "blocks of x" "$(used x)" "$before"
	dstctl volume set v --resync resume
	retry 40 healthy
	dstctl node suspend v 1
	cmp -i 9M:1M -n 3M /dev/dst/v "$new"
	cmp -n 9M /dev/dst/v /dev/zero
}

@test "a full node that healing has emptied gets its space back, and returns" {
	policies spread
	patterns 12
	volume v --policy spread --size 12M --param heal=20 "$(thin x 6)" "$(thin y 32)" "$(thin z 32)"
	durably "$old"
	says_full
	retry 200 node_is v 0 full false
	retry 10 node_is v 0 state in-sync
	got "$old" /dev/dst/v
}

@test "a last holder gets the discards of its last copies, so that they can make room" {
	local before
	warning_allow 'is down until the node is resumed'
	policies spread
	patterns 12
	volume v --policy spread --size 12M "$(thin x 32)" "$(thin y 32)" "$(thin z 32)" "$(thin w 32)"
	durably "$old"
	dstctl node suspend v 1
	durably "$new"
	dstctl volume set v --resync pause
	dstctl node suspend v 0
	durably "$old" & sleep 15
	dstctl node resume v 0
	wait $!
	node_is v 0 last_holder true
	before=$(used x)
	blkdiscard -f /dev/dst/v
	sleep 2
	(($(used x) < before))
}

@test "three full copies keep their quorum" {
	all_full "$(thin x 7)" "$(thin y 7)" "$(thin z 8)"
	volume_is v votes 3
	for name in x y z; do room $name; done
	recovers
}

@test "a full copy that min_copies needs stays in use, and the writer gets ENOSPC" {
	all_full "$(thin x 7)" "$(thin y 32)" --param min_copies=2
	works 0
	room x
	recovers
}

@test "a full file system is no lost cache for dst-serve" {
	files 16M
	fallocate -l 2M "$files/other"
	far
	serves x "$files/x" --create 18M
	port=7701 serves y "$files/y" --create 18M
	all_full "dst://$far/x" "dst://$far:7701/y"
	not grep "may be lost" "$BATS_TEST_TMPDIR"/serve.[xy]
	mount -o remount,size=64M "$files"
	recovers
}

@test "a full thin disk is no lost cache for dst-serve" {
	far
	serves x "$(thin x 7)"
	port=7701 serves y "$(thin y 8)"
	all_full "dst://$far/x" "dst://$far:7701/y"
	no_space dd if="$new" of=/dev/dst/v bs=1M seek=8 oflag=direct status=none
	flushed
	not grep "may be lost" "$BATS_TEST_TMPDIR"/serve.[xy]
	room x
	room y
	recovers
}

@test "a mirror loses nothing when the pool below the file system of dst-serve runs full" {
	policies mirror
	patterns 8
	far
	files
	mkfs.ext4 -q -O ^has_journal "$(thin x 7)"
	mounted /dev/mapper/x "$files/mnt"
	serves x "$files/mnt/x" --create 12M
	volume v --policy mirror "dst://$far/x" "$(thin y 32)"
	put "$old" /dev/dst/v
	flushed
	logged x "may be lost"
	not healthy
	room x
	dstctl node resume v 0 || :
	retry 200 healthy
	dstctl node suspend v 1
	echo 3 > /proc/sys/vm/drop_caches
	got "$old" /dev/dst/v
}

@test "a move that fills a pool waits for room, and costs no copy" {
	policies spread
	patterns 12
	volume v --policy spread --size 12M "$(thin x 12)" "$(thin y 12)" "$(thin z 32)"
	put "$old" /dev/dst/v
	dstctl node remove v 2
	sleep 40
	volume_is v least_copies 2
	[[ $(volume_field v move_reason) == *"no space is left"* ]]
	room x
	room y
	retry 70 volume_is v nr_nodes 2
	got "$old" /dev/dst/v
}

@test "a pass that waits for a full node does not hold up healing" {
	policies spread
	patterns 12
	for n in 0 1 2 3; do disk "d$n" 17 > /dev/null; done
	thin x 2 > /dev/null
	volume v --policy spread --param heal=5 --size 12M --grace 1 "$(dm_linear n0 /dev/d0)" /dev/d{1,2,3}
	put "$old" /dev/dst/v
	dstctl node add v /dev/mapper/x
	sleep 20
	[[ $(volume_field v move_reason) == *"no space is left"* ]]
	dm_fail n0
	put "$old" /dev/dst/v
	retry 80 node_is v 0 used 0
	volume_is v least_copies 2
	got "$old" /dev/dst/v
}
