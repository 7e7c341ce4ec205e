#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A disk in a full resync counts in the spans that it has got, and in no others, also after a restart: the rule M6.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=1200

# place_on NODE SECTOR: prints where that node has its shard of a sector of v
place_on() { dstctl map v "$2" --json | jq ".legs[] | select(.node == $1) | .sector + 2048"; }
# resync_until_the_last_extent: the new disks get all but the last extent, where node 2 has a bad sector meanwhile
resync_until_the_last_extent() {
	sim 2 bad "$(place_on 2 $((10 << 11)))" 8
	dstctl volume set v --resync resume
	sleep 20
	dstctl volume set v --resync pause
	sleep 6
	sim 2 mend 0
}
# stop_and_spoil: v stops, and node 2 gets a bad sector in the first row of two extents
stop_and_spoil() {
	local places at
	places=("$(place_on 2 0)" "$(place_on 2 4096)")
	stop v
	for at in "${places[@]}"; do sim 2 bad "$at" 8; done
}
two_disks_are_gone() {
	dmesg_allow 'volume v: '
	coded 2 2 4
	spare 4 5
	put "$old" /dev/dst/v 8
	dstctl volume set v --resync pause
	for n in 0 1; do dstctl node suspend v $n; done
}
# new_disk NODE DISK
new_disk() { dstctl node replace v "$1" "/dev/sim$2" && retry 20 node_is v "$1" state syncing; }
# three_disks: v is 2+1, and so large that each node has shards of data
three_disks() {
	dmesg_allow 'volume v: '
	coded 2 1 3
	patterns 12
	put "$old" /dev/dst/v
}
is_right_before_and_after_the_resync() {
	got "$old" /dev/dst/v
	dstctl volume set v --resync resume
	consistent
	got "$old" /dev/dst/v
}
# only_the_new_disk_has_its_marks: the other disks can't write their tables when sim3 replaces node 0. v is stopped then
only_the_new_disk_has_its_marks() {
	three_disks
	spare 3
	restarts
	dstctl volume set v --resync pause
	dstctl node suspend v 0
	for n in 1 2; do sim $n fail 2 1792; done
	new_disk 0 3
	dstctl volume stop v --force
	for n in 1 2; do sim $n fail 0; done
}

@test "the next primary takes the marks that only the new disk has stored" {
	only_the_new_disk_has_its_marks
	again v /dev/sim{1,2,3}
	is_right_before_and_after_the_resync
}

@test "a new disk that is away is no sector holder in the spans that only its own table marks" {
	two_disks_are_gone
	new_disk 1 5
	for n in 2 3; do sim $n fail 2 1792; done
	new_disk 0 4
	dstctl volume stop v --force
	for n in 2 3; do sim $n fail 0; done
	again v /dev/sim{2,3,5}
	stop_and_spoil
	again v /dev/sim{2,3,5}
	dstctl volume set v --resync resume
	sleep 300
	stop v
	again v /dev/sim{2,3,4,5}
	in_sync v 300
	no_wrong "$old"
	[ "$failing" = 4 ]
}

@test "a disk that returns with older contents while no other one can write is not trusted after a crash" {
	three_disks
	sim 0 save
	put "$new" /dev/dst/v
	cp "$new" "$old"
	quiet v
	restarts
	sleep 30
	dstctl volume set v --resync pause
	dstctl node suspend v 0
	both 1
	sleep 60
	set_back 0
	for n in 1 2; do sim $n fail 2; done
	dstctl node resume v 0
	sleep 40
	dstctl volume stop v --force
	for n in 1 2; do sim $n fail 0; done
	again v /dev/sim{1,2}
	stop v
	again v /dev/sim{0,1,2}
	is_right_before_and_after_the_resync
}

@test "the old table of one new disk does not undo the progress of another one" {
	two_disks_are_gone
	new_disk 0 4
	new_disk 1 5
	dstctl node suspend v 1
	resync_until_the_last_extent
	stop_and_spoil
	again v /dev/sim{2,3,4,5}
	retry 20 node_is v 1 state syncing
	is_right_before_and_after_the_resync
}

@test "a new disk that is away after a restart keeps the shards that it has got" {
	two_disks_are_gone
	new_disk 0 4
	resync_until_the_last_extent
	new_disk 1 5
	stop_and_spoil
	again v /dev/sim{2,3,5}
	dstctl volume set v --resync resume
	sleep 300
	stop v
	again v /dev/sim{2,3,4,5}
	gets_healthy 300
	got "$old" /dev/dst/v
}

@test "a new disk stays a sector holder although it misses writes nearby, and joins several times" {
	two_disks_are_gone
	new_disk 0 4
	resync_until_the_last_extent
	dstctl node suspend v 0
	new_disk 1 5
	for sector in 0 4096; do sim 2 bad "$(place_on 2 $sector)" 8; done
	dstctl volume set v --resync resume
	sleep 300
	volume_is v lost 16384
	dstctl volume set v --resync pause
	for n in 32 48 544 560; do both $n; done
	dstctl node resume v 0
	retry 40 node_is v 0 state syncing
	sleep 30
	stop v
	again v /dev/sim{2,3,4,5}
	dstctl volume set v --resync resume
	gets_healthy 600
	got "$old" /dev/dst/v
}

is_emptied() { [ "$(dstctl node show v --json | jq '.[0].used')" -lt "$1" ]; }

@test "a new disk keeps its marks if it returns while a move away from it is not committed" {
	local used
	three_disks
	spare 3 4
	far
	remote new /dev/sim3
	defer _volume_gone v init
	restarts
	dstctl volume set v --resync pause
	dstctl node add v /dev/sim4
	dstctl node suspend v 0
	for n in 1 2 4; do sim $n fail 2 1792; done
	dstctl node replace v 0 "dst://$far/new"
	sleep 10
	dstctl volume stop v --force
	for n in 1 2 4; do sim $n fail 0; done
	cut
	again v /dev/sim{1,2,4}
	sleep 30
	used=$(dstctl node show v --json | jq '.[0].used')
	dstctl volume set v --param heal=60 --resync resume
	sleep 5
	fault commit_before_ms 2000
	for _ in {1..400}; do is_emptied "$used" && break; sleep 0.5; done
	for n in 1 2 4; do sim $n fail 2; done
	let_go
	heal
	sleep 60
	dstctl volume stop v --force
	for n in 1 2 4; do sim $n fail 0; done
	cut
	again v /dev/sim{1,2,4}
	dstctl volume set v --resync pause --param heal=6000
	node_is v 0 used "$used"
	heal
	retry 60 node_is v 0 state syncing
	is_right_before_and_after_the_resync
}

@test "an outdated disk is resynced although the commit of another disk's failure needs that resync" {
	dmesg_allow 'volume v: '
	dmesg_allow 'I/O error'
	coded 4 2 6
	quiet v
	dstctl node suspend v 0
	both 1
	both 300
	sleep 20
	fault commit_before_ms 2000
	sim 1 fail 3
	for _ in {1..600}; do
		block 0 > /dev/null &
		sleep 0.2
		node_is v 1 state in-sync || break
	done
	sleep 0.5
	sim 2 fail 2
	let_go
	sleep 30
	dstctl node resume v 0 || true
	retry 300 node_is v 0 state in-sync
	soon 60 set_block 3
	set_block 3 "$old"
	got "$old" /dev/dst/v
}
