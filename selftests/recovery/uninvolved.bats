#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A write waits only for its holders. The other nodes are uninvolved.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# spread: v lies on five remote disks with caches. Node 0 holds the extents in $its, and none of $others. $old is what v must have.
spread() {
	local i first
	policies spread
	far
	nodes=() its=() others=()
	for i in {0..4}; do
		remote "n$i" "$(dm_linear "n$i" "$(disk "d$i" 10 cache=1)")"
		nodes+=("dst://$far/n$i")
	done
	volume v --policy spread --size 10M --grace 1 "${nodes[@]}"
	patterns 10
	head -c 10M /dev/zero > "$old"
	i=0
	for first in $(for i in {0..9}; do dstctl map v $((i << 11)) --json; done | jq '[.legs[].node] | min'); do
		if [ "$first" = 0 ]; then its+=($((i++))); else others+=($((i++))); fi
	done
}
# change MIB...: writes a new block to each of these extents durably, also in $old
change() {
	local mib to
	for mib; do
		version=$((${version-0} + 1))
		for to in "$old" /dev/dst/v; do
			dd if="$new" of="$to" bs=4k skip=$version seek=$((mib << 8)) count=1 conv=notrunc oflag=direct,dsync status=none
		done
	done
}
hang() { defer resume; dmsetup suspend --noudevsync --nolockfs n0; }
resume() { dmsetup resume --noudevsync n0; }
save() { dd if=/dev/d0 of="$BATS_TEST_TMPDIR/snapshot" bs=1M iflag=direct status=none; }
roll_back() { dd if="$BATS_TEST_TMPDIR/snapshot" of=/dev/d0 bs=1M oflag=direct status=none; }
all_equal() {
	got "$old" /dev/dst/v
	in_sync v
	dstctl volume scrub v --wait
}

# bats test_tags=latency
@test "a disk that hangs delays no write to the idle regions of other disks, while a write and the cleaning wait for it" {
	spread
	change "${its[0]}" "${others[@]}"
	quiet v
	change "${others[0]}"
	sleep 4
	hang
	background change "${its[0]}"
	sleep 3
	within 1 change "${others[@]}"
	kill -0 "$background"
	resume
	wait "$background"
	quiet v
	all_equal
}

# bats test_tags=latency
@test "only the first of several writes to idle regions reaches an uninvolved node" {
	spread
	change "${others[@]}"
	quiet v
	sleep 2
	before=$(sectors_written /dev/d0)
	change "${others[@]}"
	equal "sectors" $(($(sectors_written /dev/d0) - before)) 8
}

@test "while a node is away, only its own regions stay dirty, also across a restart" {
	spread
	unexport n0
	change "${its[0]}" "${others[@]}"
	retry 30 volume_is v dirty $((1 << 20))
	stop v
	remote n0 /dev/mapper/n0
	again v "${nodes[@]}"
	all_equal
}

@test "after a crash, a holder that was rolled back is not the source" {
	spread
	change "${its[@]}"
	quiet v
	save
	change "${its[@]}"
	dstctl volume stop v --force
	roll_back
	again v --takeover "${nodes[@]}"
	all_equal
}

@test "a crash hides no rollback that loses a write of more than 7 s ago, although no bit has changed" {
	spread
	change "${its[0]}"
	save
	for _ in {0..7}; do
		change "${its[0]}"
		sleep 1
	done
	dstctl volume stop v --force
	roll_back
	again v --takeover "${nodes[@]}"
	all_equal
}

@test "a running volume notices the rollback of a holder that loses one bit" {
	spread
	change "${its[@]}"
	quiet v
	change "${its[0]}"
	save
	change "${its[1]}"
	roll_back
	cut
	heal
	retry 30 eval 'dmesg_since | grep -q "node 0 syncing: full resync"'
	all_equal
}

# bats test_tags=latency
@test "a disk that hangs delays no first write to other disks, and gets the latest record afterwards" {
	spread
	hang
	within 1 change "${others[@]:0:2}"
	sleep 2
	within 1 change "${others[@]:2}"
	resume
	sleep 3
	node_is v 0 state in-sync
	equal "the generation of node 0" "$("$superdump" /dev/d0 | jq .super.gen.index)" "$(volume_field v generation)"
	cmp -i $((788 << 10)) -n $((32 << 10)) /dev/d0 /dev/d1
	change "${its[@]}"
	all_equal
}

# bats test_tags=latency
@test "a first write that waits for a disk that hangs delays no other one, not even of its own batch" {
	spread
	slow_link init far delay 2ms
	hang
	# All later writes arrive during the batch of the first one, and share the next.
	for mib in "${others[0]}" "${its[@]}" "${others[@]:2}"; do
		background change "$mib"
		pids[mib]=$background
	done
	for mib in "${others[0]}" "${others[@]:2}"; do within 1 wait "${pids[mib]}"; done
	sleep 2
	within 1 change "${others[1]}"
	kill -0 "${pids[its[0]]}"
	resume
	for mib in "${its[@]}"; do wait "${pids[mib]}"; done
	all_equal
}

# bats test_tags=latency
@test "no step of a first write to a slow disk delays other first writes" {
	spread
	modprobe dm_delay
	dm_table n0 "0 $(sectors /dev/d0) delay /dev/d0 0 0 /dev/d0 0 200"
	background change "${its[0]}"
	for mib in "${others[@]}"; do
		sleep 0.3
		began=${EPOCHREALTIME/./}
		dd if=/dev/zero of=/dev/dst/v bs=4k seek=$((mib << 8)) count=1 oflag=direct status=none
		equal "tenths of a second" $(((${EPOCHREALTIME/./} - began) / 100000)) 0
	done
	wait "$background"
	dm_heal n0 /dev/d0
	all_equal
}

# bats test_tags=latency
@test "a crash loses no first write while an uninvolved node is some records behind" {
	spread
	change "${its[0]}"
	hang
	within 1 change "${others[@]}"
	dstctl volume stop v --force
	resume
	again v --takeover "${nodes[@]}"
	all_equal
}

@test "a command that pauses all requests does not wait for an uninvolved node that hangs with its only copies" {
	policies linear
	volume v --policy linear --size 12M "$(dm_linear n0 "$(disk a 5)")" "$(disk b 5)" "$(disk c 5)"
	hang
	write_within 3 10
	background dstctl node add v "$(disk d 5)"
	retry 60 has_ended "$background"
	write_within 3 10
	resume
	retry 30 works 0
}

@test "a stop does not wait for a local disk that hangs, and has no writes in its cache" {
	policies linear
	volume v --policy linear --size 12M "$(dm_linear n0 "$(disk a 5)")" "$(disk b 5)" "$(disk c 5)"
	hang
	write_within 3 10
	timeout -s KILL 20 dstctl volume stop v
}

@test "--force ends a stop that waits for the cache of a local disk that hangs" {
	policies linear
	volume v --policy linear --size 12M "$(dm_linear n0 "$(disk a 5 cache=1)")" "$(disk b 5)" "$(disk c 5)"
	write_within 3 0
	hang
	background dstctl volume stop v
	sleep 20
	kill -0 "$background"
	timeout -s KILL 20 dstctl volume stop v --force
}

# on_sims: v is linear and unwritten, with 8 MiB on each of three disks that exist only in virtual time
on_sims() {
	local nr
	requires module simdisk
	modprobe simdisk
	policies linear
	for nr in 0 1 2; do
		simdisk $nr add $((10 * 2048)) 1
		defer simdisk $nr remove
	done
	volume v --policy linear /dev/sim{0..2}
	defer simdisk 1 hang 0
	volume_is v size $((24 << 20))
}
simdisk() { echo "$*" > /sys/module/simdisk/parameters/command; }

@test "a failed flush counts at once, although its batch waits for another disk" {
	on_sims
	write_within 3 0
	for nr in 0 1; do simdisk $nr delay 100000 100000; done
	simdisk 0 fail 4
	simdisk 1 hang 4
	background dd if=/dev/zero of=/dev/dst/v bs=8k seek=$(((8 << 20) - 4096)) count=1 oflag=direct,seek_bytes status=none
	sleep 0.6
	simdisk 0 fail 0
	not dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	simdisk 1 hang 0
	not wait "$background"
}

# A writer has reached the end of disk 0. The zeroes ahead of it hang on disk 1.
hang_ahead() {
	on_sims
	simdisk 1 hang 3
	for mib in {0..7}; do write_within 3 "$mib"; done
}

@test "a stop does not wait for zeroes ahead that hang" {
	hang_ahead
	timeout -s KILL 20 dstctl volume stop v
}

@test "a command does not wait for zeroes ahead that hang" {
	hang_ahead
	sleep 7
	run dstctl volume policy v linear
	[[ $output != *"timed out"* ]]
	not node_is v 1 state in-sync
}

# bats test_tags=latency
@test "first writes to a disk that was late once do not stay behind a disk that hangs" {
	on_sims
	dstctl volume set v --io-timeout 60
	simdisk 0 delay 100000 100000
	write_within 3 0
	simdisk 0 delay 100 100
	simdisk 1 hang 4
	background write_within 60 10
	sleep 0.1
	write_within 5 4
	simdisk 1 hang 0
	wait "$background"
}
