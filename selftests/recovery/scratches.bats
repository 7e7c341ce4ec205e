#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Healing, replacements and resyncs end although the last copy has a scratch, or tries a bad sector for long.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=3600

sim() { echo "$*" > /sys/module/simdisk/parameters/command; }
# sims NUMBER: makes so many of the disks that exist only in virtual time
sims() {
	local nr
	requires module simdisk
	modprobe simdisk
	for ((nr = 0; nr < $1; nr++)); do
		sim $nr add $((16 * 2048)) 0
		defer sim $nr remove
		sim $nr delay 100 1000
	done
}
# filled POLICY ARGUMENT...: creates v, and writes $old to it
filled() {
	policies "$1"
	volume v --size 12M --policy "$@"
	patterns 12
	put "$old" /dev/dst/v
	quiet v
}
# last_copy NODE [OPTION...]: v is spread over four disks, the first of which is NODE. Node $gone has died.
# Extent $extent is left on node 0, and begins at its sector $start
last_copy() {
	filled spread --param heal=20 --param spare=0 "${@:2}" "$1" /dev/sim{1,2,3}
	read -r extent gone start < <("$superdump" --map /dev/sim1 | jq -r '.extents | to_entries |
		map(select(.value.nodes[0] == 0))[0] | "\(.key) \(.value.nodes[1]) \(2048 * (1 + .value.slots[0]))"')
	sim "$gone" off 0
}
# minutes N COMMAND...: the command must succeed within N minutes
minutes() {
	local n
	for ((n = 0; n < 6 * $1; n++)); do "${@:2}" && return; sleep 10; done
	dstctl status v
	return 1
}
# only_lost SECTOR NUMBER: these sectors of v fail, and all others have $old
only_lost() {
	local after=$((($1 + $2) * 512))
	volume_is v lost $(($2 * 512))
	not dd if=/dev/dst/v of=/dev/null skip="$1" count=1 iflag=direct status=none
	cmp -n $(($1 * 512)) "$old" <(dd if=/dev/dst/v bs=1M count=$(($1 * 512)) iflag=direct,count_bytes status=none)
	cmp -i $after:0 "$old" <(dd if=/dev/dst/v bs=1M skip=$after iflag=direct,skip_bytes status=none)
}
# stays_connected: node 0 does not lose its link in the next ten minutes, although the worker runs
stays_connected() {
	local outages
	outages=$(node_field v 0 outages)
	for _ in {1..10}; do
		dstctl volume set v --resync resume
		sleep 60
	done
	node_is v 0 outages "$outages"
}

@test "healing ends although the last copy can read nothing of an extent, and the dead disk gives that back" {
	sims 4
	last_copy /dev/sim0
	sim 0 bad "$start" 2048
	minutes 10 volume_is v lost $((1 << 20))
	minutes 2 volume_is v least_copies 2
	only_lost $((extent * 2048)) 2048
	status_says "node $gone may still have them"
	sim "$gone" on
	dstctl node resume v "$gone" || :
	minutes 3 volume_is v lost 0
	got "$old" /dev/dst/v
}

@test "an only copy with a scratch is replaced, but only --accept-data-loss gives the scratch up" {
	sims 2
	filled linear /dev/sim0
	sim 0 bad 5000 5000
	dstctl node replace v 0 /dev/sim1
	minutes 15 volume_is v lost $((5000 * 512))
	minutes 5 status_says "node 0 can't leave"
	dstctl node remove v 0 --accept-data-loss
	node_is v 0 where /dev/sim1
	only_lost 2952 5000
}

@test "a move keeps a holder that can read only its metadata for some minutes" {
	sims 2
	filled spread --param copies=1 --param spare=0 /dev/sim0
	sim 0 bad 2048 $((12 * 2048))
	dstctl node add v /dev/sim1
	sleep 300
	not volume_is v lost 0
	sim 0 mend 0
	minutes 5 volume_is v lost 0
	got "$old" /dev/dst/v
}

# heals_past_retries: the last copy of an extent needs 30 s to report a bad sector
heals_past_retries() {
	sim 0 retry 30000
	sim 0 bad $((start + 801)) 1
	retry 600 status_says 'scterc.*ddrescue'
	minutes 20 volume_is v lost 512
	minutes 5 volume_is v least_copies 2
	only_lost $((extent * 2048 + 801)) 1
}

@test "healing ends although the last copy loses its link at a bad sector" {
	sims 4
	last_copy /dev/sim0
	heals_past_retries
	stays_connected
}

@test "healing ends although the last copy times out at a bad sector" {
	sims 4
	exported a /dev/sim0
	last_copy dst://127.0.0.1/a --io-timeout 10
	heals_past_retries
}

# resyncs_past_retries NODE [OPTION...]: a mirror gets a new disk, while NODE needs 30 s to report each of two bad sectors
resyncs_past_retries() {
	filled mirror "$@" /dev/sim1
	dstctl node suspend v 1
	sim 0 retry 30000
	sim 0 bad $((2048 + 5001)) 2
	dstctl node replace v 1 /dev/sim2
	minutes 30 node_is v 1 state in-sync
	only_lost 5001 2
}

@test "a resync ends although its source tries a bad sector for long" {
	sims 3
	resyncs_past_retries /dev/sim0
	sleep 120
	stays_connected
}

@test "a resync ends although its source times out at a bad sector, and a write repairs that" {
	warning_allow 'is down until the node is resumed'
	sims 3
	exported a /dev/sim0
	resyncs_past_retries dst://127.0.0.1/a --io-timeout 10
	dd if="$old" of=/dev/dst/v bs=512 skip=5001 seek=5001 count=2 oflag=direct status=none
	dstctl node suspend v 1
	dstctl node replace v 1 /dev/sim1 --overwrite
	in_sync v
	got "$old" /dev/sim1
}

# reader_fails: a program reads the bad sector before healing does. It gets an error, and healing ends
reader_fails() {
	sim 0 retry 30000
	sim 0 bad $((start + 801)) 1
	sleep 15
	within 600 not dd if=/dev/dst/v of=/dev/null bs=4k skip=$((extent * 256 + 100)) count=1 iflag=direct
	heals_past_retries
}

@test "a program's read of such a sector ends, and healing too" {
	sims 4
	last_copy /dev/sim0
	reader_fails
}

@test "a program's read of such a sector on a remote disk ends, and healing too" {
	sims 4
	exported a /dev/sim0
	last_copy dst://127.0.0.1/a
	reader_fails
}

# resyncs_past_slow_block NODE [OPTION...]: a mirror gets a new disk, while NODE needs 12 s to read one block of /dev/mapper/n0
resyncs_past_slow_block() {
	filled mirror "$@" /dev/sim1
	dstctl node suspend v 1
	dm_table n0 "$(printf '%s\n' "0 7048 linear /dev/sim0 0" "7048 8 delay /dev/sim0 7048 12000 /dev/sim0 7048 0" "7056 25712 linear /dev/sim0 7056")"
	dstctl node replace v 1 /dev/sim2
	minutes 30 node_is v 1 state in-sync
}

@test "a block that the last copy reads only slowly is copied" {
	sims 3
	resyncs_past_slow_block "$(dm_linear n0 /dev/sim0)"
	volume_is v lost 0
	got "$old" /dev/sim2
}

@test "a block that the last copy reads only after --io-timeout is copied" {
	sims 3
	exported a "$(dm_linear n0 /dev/sim0)"
	resyncs_past_slow_block dst://127.0.0.1/a --io-timeout 10
	volume_is v lost 0
	got "$old" /dev/sim2
}

@test "a scrub makes a single copy try a slow bad sector again" {
	sims 1
	exported a /dev/sim0
	filled linear dst://127.0.0.1/a --io-timeout 10
	sim 0 retry 30000
	sim 0 bad $((2048 + 5000)) 1
	within 900 not dd if=/dev/dst/v of=/dev/null bs=4k skip=625 count=1 iflag=direct
	minutes 10 volume_is v suspect $((1 << 20))
	sim 0 mend 0
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
	minutes 2 status_says HEALTHY
}

@test "a last copy that hangs at all reads for ten minutes loses no sector" {
	sims 4
	exported a /dev/sim0
	last_copy dst://127.0.0.1/a --io-timeout 10
	for _ in {1..20}; do
		sim 0 hang 1
		sleep 30
		sim 0 hang 0
		sleep 0.6
	done
	minutes 10 volume_is v least_copies 2
	volume_is v lost 0
	got "$old" /dev/dst/v
}

@test "a repaired disk stays if the block layer merges the check of the repair with a bad read" {
	sims 2
	policies mirror
	exported a /dev/sim0
	volume v --policy mirror dst://127.0.0.1/a /dev/sim1
	patterns 1
	put "$old" /dev/dst/v
	quiet v
	echo mq-deadline > /sys/block/sim0/queue/scheduler
	sim 0 bad 2040 16
	sim 0 slow 2048 8 1000
	background dstctl volume scrub v --wait
	scrub=$background
	# While the first block of data is rewritten, the disk's queue fills. A read of the block before it waits there.
	sleep 0.3
	sim 0 hang 1
	background fio --name=fill --filename=/dev/sim0 --direct=1 --ioengine=io_uring --iodepth=70 --rw=read:60k --offset=8M \
		--number_ios=70 > /dev/null
	sleep 0.4
	background not dd if=/dev/sim0 of=/dev/null bs=4k skip=255 count=1 iflag=direct status=none
	sleep 0.8
	sim 0 hang 0
	wait "$scrub"
	state_is 0 in-sync
	read -r _ merged _ < /sys/block/sim0/stat
	((merged))
	stopped_equal /dev/sim0 /dev/sim1
}
