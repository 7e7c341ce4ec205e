#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A block that some copy has can be read. An error that a program has got shows in the status while its cause lasts.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=1800

# on_sims POLICY NUMBER [OPTION...]: v has $old, on so many of the disks that exist only in virtual time
on_sims() {
	local nr disks=()
	requires module simdisk
	modprobe simdisk
	policies "$1"
	for ((nr = 0; nr < $2; nr++)); do
		simdisk $nr add $((8 * 2048)) 0
		defer simdisk $nr remove
		disks+=("/dev/sim$nr")
	done
	volume v --policy "$1" "${@:3}" "${disks[@]}"
	patterns 4
	put "$old" /dev/dst/v
	quiet v
}
simdisk() { echo "$*" > /sys/module/simdisk/parameters/command; }
bad() { simdisk "$1" bad $((2048 + $2)) 1; }
healthy() { dstctl status v > /dev/null; }

@test "a read succeeds although each copy has another bad sector in its page, and both are repaired" {
	on_sims mirror 2
	bad 0 17; bad 1 21; bad 0 1500; bad 1 1510
	got "$old" /dev/dst/v
	sleep 5
	healthy
	for nr in 0 1; do got "$old" /dev/sim$nr; done
}

@test "with the parameter retire, a disk with bad sectors is emptied while it serves" {
	on_sims spread 3 --size 4M --param retire=100
	bad 0 17; bad 0 2100
	dstctl volume scrub v --wait
	sleep 2
	node_is v 0 wants_replacement false
	dstctl volume set v --param retire=2
	sleep 75
	node_is v 0 used 0
	equal "times out of service" "$(dmesg_since | grep -cE 'node 0 (outdated|failed|reconnecting)')" 0
	status_says "node 0 .* expects its disk to die. It holds no data now"
	got "$old" /dev/dst/v
	dstctl node resume v 0
	sleep 2
	node_is v 0 wants_replacement false
}

@test "a change of the policy clears wants_replacement" {
	warning_allow 'this drops --param'
	on_sims spread 3 --size 4M --param retire=1
	policies mirror
	bad 0 17; bad 0 2100
	dstctl volume scrub v --wait
	retry 5 node_is v 0 wants_replacement true
	dstctl volume policy v mirror
	sleep 2
	node_is v 0 wants_replacement false
}

@test "a blank disk does not inherit wants_replacement from its predecessor" {
	on_sims spread 3 --size 4M --param retire=1
	stop v
	defer dstctl export remove e --force
	dstctl export add e /dev/sim0 --listen 127.0.0.1 --allow any
	again v dst://127.0.0.1/e /dev/sim{1,2}
	bad 0 17; bad 0 2100
	dstctl volume scrub v --wait
	retry 5 node_is v 0 wants_replacement true
	dstctl export remove e --force
	retry 20 state_is 0 outdated
	simdisk 0 blank
	dstctl export add e /dev/sim0 --listen 127.0.0.1 --allow any
	in_sync v
	sleep 2
	node_is v 0 wants_replacement false
}

@test "a block of 4 KiB is repaired although each copy has another bad sector in it" {
	on_sims mirror 2 --block-size 4k
	bad 0 17; bad 1 21
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
	for nr in 0 1; do got "$old" /dev/sim$nr; done
	bad 0 17; bad 1 21
	retry 5 got "$old" /dev/dst/v
	retry 30 healthy
}

@test "a resync ends although each source has another bad sector in one page" {
	on_sims mirror 2
	bad 0 17; bad 1 21
	simdisk 2 add $((8 * 2048)) 0
	defer simdisk 2 remove
	dstctl node add v /dev/sim2
	in_sync v 30
	got "$old" /dev/sim2
	stop v
}

@test "sectors that no copy can read show in the status until the last one is written" {
	on_sims mirror 2
	for nr in 0 1; do bad $nr 801; bad $nr 4000; done
	not reads $((800 * 512))
	not reads $((4000 * 512))
	not healthy
	sleep 25
	status_says "the first at sector 801"
	dstctl metrics | grep '^dst_volume_unreadable_bytes.* 1024$'
	writes $((4000 * 512))
	sleep 25
	not healthy
	writes $((800 * 512))
	retry 25 healthy
}

# has_block DISK NUMBER: the disk has that block of 4 KiB of $old
has_block() {
	dd if="/dev/sim$1" bs=4k skip=$((256 + $2)) count=1 iflag=direct status=none | cmp - <(dd if="$old" bs=4k skip="$2" count=1 status=none)
}
# repairs_around [COMMAND...]: the command of the disks comes first. Each copy has bad sectors before and after an unreadable one
repairs_around() {
	local nr sector
	on_sims mirror 2
	for nr in 0 1; do
		simdisk $nr "$@"
		bad $nr 801
		for sector in 100 808 1500; do bad $nr $((sector + 16 * nr)); done
	done
	not dstctl volume scrub v --wait
	for nr in 0 1; do
		for sector in 100 808 1500; do has_block $nr $((sector / 8 + 2 * nr)); done
	done
	not reads $((800 * 512))
}

@test "a scrub repairs the bad sectors of each copy around a sector that no copy can read" {
	repairs_around delay 0 0
}

@test "it does so on disks that retry for seconds" {
	repairs_around retry 2000
}

@test "a scrub finds and counts once the differences around a sector that no copy can read" {
	on_sims mirror 3 --checksums off
	for nr in 0 1 2; do bad $nr 801; done
	for sector in 100 1500 3000; do simdisk 1 garble $((2048 + sector)); done
	not dstctl volume scrub v --wait
	volume_is v scrub_errors $((3 * 512))
	not dstctl volume scrub v --repair --accept-data-loss --wait
	for sector in 100 1500 3000; do has_block 1 $((sector / 8)); done
}

@test "a wrong copy that the repair of a bad sector has spread overwrites no good one unless a person accepts that" {
	on_sims mirror 3 --checksums off
	bad 0 1500
	simdisk 1 garble $((2048 + 1500))
	for nr in 1 2; do simdisk $nr delay 30000 30000; done
	for _ in {1..100}; do reads $((1496 * 512)); done
	retry 30 readable 0 1500
	not has_block 0 187
	not dstctl volume scrub v --wait
	status_says "MAJORITY CAN BE WRONG"
	run dstctl volume scrub v --repair --wait
	[ "$status" = 2 ]
	[[ $output = *"missing option --accept-data-loss: THE MAJORITY"* ]]
	has_block 2 187
	not healthy
	dstctl volume scrub v --repair --source 2 --accept-data-loss --wait
	for nr in 0 1 2; do got "$old" /dev/sim$nr; done
	retry 30 healthy
}

@test "the repair of a bad sector leaves a copy its version of the other sectors in that block" {
	on_sims mirror 2 --checksums off --block-size 4096
	simdisk 0 garble $((2048 + 1496))
	bad 1 1499
	not dstctl volume scrub v --wait
	has_block 1 187
	bad 1 1499
	not dstctl volume scrub v --wait
	has_block 1 187
}

@test "a scrub passes a MiB that no copy can read in minutes, on disks that retry for seconds" {
	on_sims mirror 2
	for nr in 0 1; do simdisk $nr retry 2000; simdisk $nr bad $((2048 + 2048)) 2048; done
	bad 1 5000
	SECONDS=0
	not dstctl volume scrub v --wait
	((SECONDS < 1200))
	has_block 1 625
}

@test "a scrub of a large area that no copy can read holds up writes only for seconds" {
	on_sims mirror 3
	for nr in 0 1 2; do simdisk $nr retry 100; simdisk $nr bad $((2048 + 800)) 512; done
	dstctl volume scrub v
	for _ in {1..100}; do write_within 8 0; sleep 0.3; done
}

@test "an only copy that takes writes but fails reads is not healthy, until it reads again" {
	on_sims linear 1
	simdisk 0 fail 1
	eio reads 0
	writes 0
	sleep 45
	status_says "DEGRADED: some data can't be read"
	simdisk 0 fail 0
	retry 15 healthy
}

@test "a write that the only copy has failed shows in the status, until that place works" {
	policies linear
	volume v --policy linear "$(dm_linear flaw "$(disk a 8)")"
	patterns 4
	put "$old" /dev/dst/v
	dm_hole flaw /dev/a 800 8
	eio writes $((800 * 512))
	sleep 45
	status_says DEGRADED
	status_says "writes have failed in 4k"
	dstctl metrics | grep '^dst_volume_unwritable_bytes.* 4096$'
	dm_heal flaw /dev/a
	retry 15 healthy
	got "$old" /dev/dst/v
}

# outlasts_restart POLICY NUMBER: two sectors of one extent are bad on so many copies
outlasts_restart() {
	local nr disks=()
	on_sims "$@"
	for ((nr = 0; nr < $2; nr++)); do
		bad $nr 801; bad $nr 1601
		simdisk $nr delay 20000 20000
		disks+=("/dev/sim$nr")
	done
	not reads $((800 * 512))
	sleep 30
	stop v
	again v "${disks[@]}"
	not healthy
	retry 60 status_says "the first at sector 801"
	writes $((800 * 512))
	retry 60 status_says "the first at sector 1601"
	writes $((1600 * 512))
	retry 60 healthy
	retry 10 volume_is v suspect 0
}

@test "a sector that no copy can read shows again after a restart, until it is written" {
	outlasts_restart mirror 2
}

@test "a sector that the only copy can't read shows again after a restart" {
	outlasts_restart linear 1
}

@test "a whole copy stays whole while the last copy can't be read, and gets a resync from one that only fails writes" {
	on_sims mirror 2
	simdisk 2 add $((8 * 2048)) 0
	defer simdisk 2 remove
	dstctl node add v /dev/sim2 --witness
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	simdisk 0 fail 3
	sleep 40
	dstctl node resume v 1
	because 1 outdated "a copy in sync that can be read"
	sleep 20
	node_is v 1 state outdated
	equal inconsistent "$("$superdump" /dev/sim1 | jq -c '[.. | .inconsistent? | values] | unique')" '[false]'
	simdisk 0 fail 2
	retry 30 node_is v 1 state in-sync
	got "$new" /dev/sim1
}

# readable DISK SECTOR: true if that sector of the data area is not bad. This does not reach the disk.
readable() { dd if="/sys/kernel/debug/simdisk/$1/contents" of=/dev/null skip=$((2048 + $2)) count=1 status=none 2> /dev/null; }
# retries DISK SECTOR: that sector is bad, and the disk needs 30 s to say so
retries() { simdisk "$1" retry 30000 && bad "$@"; }
read_overwrites() {
	simdisk 1 delay 30000 30000
	got "$old" /dev/dst/v
	retries 0 17
	# Some reads go to the slower disk.
	for _ in {1..100}; do
		got "$old" /dev/dst/v
		node_is v 0 outages 0 || break
	done
	# The disk may have got the read several times, and needs 30 s for each.
	retry 300 readable 0 17
	in_sync v
	dstctl volume scrub v --wait
	node_is v 0 outages 2
}

@test "a sector is repaired although its disk is lost before it reports the error" {
	on_sims mirror 2
	read_overwrites
}

@test "a sector is repaired although its remote disk is lost before it reports the error" {
	on_sims mirror 2
	stop v
	exported a /dev/sim0
	again v dst://127.0.0.1/a /dev/sim1
	read_overwrites
	stop v
}

@test "a scrub that loses a disk at a bad sector repairs that, so the next one is complete" {
	on_sims mirror 2
	retries 1 5000
	not dstctl volume scrub v --wait
	retry 120 readable 1 5000
	in_sync v
	dstctl volume scrub v --wait
	got "$old" /dev/sim1
}

@test "a read without an answer does not overwrite a copy that a scrub has found to differ" {
	on_sims mirror 2 --checksums off
	simdisk 1 garble $((2048 + 20))
	not dstctl volume scrub v --wait
	retries 0 17
	not dstctl volume scrub v --wait
	sleep 150
	# The node may meet the bad sector again at each return. How often depends on the timing.
	in_sync v 1500
	simdisk 0 mend 0
	got "$old" /dev/sim0
}

@test "the replacement of a dead disk with the only copy is refused, and changes nothing" {
	on_sims linear 1
	simdisk 1 add $((8 * 2048)) 0
	defer simdisk 1 remove
	simdisk 0 fail 3
	refused "has the last copy, and its disk fails writes" dstctl node replace v 0 /dev/sim1
	volume_is v nr_nodes 1
	simdisk 0 fail 0
	retry 15 healthy
	got "$old" /dev/dst/v
	stop v
}
