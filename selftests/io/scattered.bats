#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Scattered writes: the background zeroing (kmod/moves/background.c), and hot words of the bitmap (kmod/regions/hot.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

# ssds GIB [COMMAND]...: creates the mirror v on two disks of 500 MB/s that need 1 ms for a flush. The second one is remote
ssds() {
	local n command
	requires module simdisk
	modprobe simdisk
	policies mirror
	for n in 0 1; do
		mib=$((($1 << 10) + 200)) sim_disk $n
		for command in "delay 100 100" "rate 500" "flush 1000" "${@:2}"; do sim $n "$command"; done
	done
	exported e /dev/sim1
	nodes=(/dev/sim0 dst://127.0.0.1/e)
	volume v --policy mirror --size "$1G" "${nodes[@]}"
}
# load_of FIO-OPTION...: sets $rate to the requests a second. The disks store no zeroes, so it writes these
load_of() {
	seed=$((${seed-0} + 1))
	rate=$(fio --name=load --filename=/dev/dst/v --direct=1 --ioengine=io_uring --thread --norandommap --zero_buffers --bs=4k \
		--randseed=$seed --output-format=terse "$@" | awk -F ';' '$1 == 3 && $5 == 0 { print $8 + $49 }')
	[ "$rate" ]
}
# scatter NUMBER [FIO-OPTION...]
scatter() { load_of --rw=randwrite --iodepth=32 --number_ios="$1" "${@:2}"; }
mib_of() { echo $(($(volume_field v "$1") >> 20)); }
is_written() { [ "$(mib_of written)" = "$(mib_of size)" ]; }
between() { (($2 >= $3 && $2 <= $4)) || { echo "$1: $2, which is not from $3 to $4"; return 1; }; }
# again_slowly: assembles v. Its resync takes a second for each region
again_slowly() {
	echo 1000 > /sys/kernel/debug/dst/first_region_ms
	defer sh -c 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	again v "${nodes[@]}"
}
# written_ssds GIB: the same as ssds, but all is written, and nothing is dirty
written_ssds() { ssds "$1" && scatter 400 && retry 60 is_written && quiet v; }

@test "after scattered first writes, an idle volume zeroes its unwritten space, and shows that" {
	ssds 2 "zeroes 0"
	for n in 0 1; do sim $n stale $(((64 + 2000) << 11)) 4096; done
	scatter 300 --size=1900M
	status_says 'zeroing unwritten space .*[0-9]+ %'
	dstctl metrics | grep -E '^dst_volume_zeroing\{.*\} 1$'
	dstctl status v > /dev/null
	retry 20 is_written
	retry 5 volume_is v zeroing false
	zeroes /dev/dst/v 1999M 4M
	raw=1 zeroes /dev/sim1 2063M 4M
}

@test "slow zeroes wait for requests, for a pause and for the limit, and a discard ends them" {
	local before
	ssds 4 "zeroes 0"
	writes 0
	scatter 300
	before=$(mib_of written)
	load_of --rw=randread --size=1M --thinktime=100ms --time_based --runtime=10
	equal "written beside reads" "$(mib_of written)" "$before"
	dstctl volume set v --resync pause
	sleep 10
	between "written in a pause" "$(mib_of written)" "$before" $((before + 64))
	dstctl volume set v --resync resume --resync-limit 20M
	sleep 20
	between "written at the limit" "$(mib_of written)" $((before + 300)) $((before + 550))
	blkdiscard -f -l 8M /dev/dst/v
	volume_is v zeroing false
}

@test "a disk that may be thin is not zeroed in the background, nor is a volume with a node away" {
	ssds 4 "thin 128 0"
	scatter 300
	sleep 10
	between written "$(mib_of written)" 200 400
	stop v
	sim 0 thin 0 0
	sim 1 thin 0 0
	dstctl export remove e --force
	dstctl export add e /dev/sim1 --listen dst://127.0.0.1
	again v "${nodes[@]}"
	dstctl node suspend v 1
	scatter 300
	sleep 10
	between "written without a node" "$(mib_of written)" 500 700
	dstctl node resume v 1
	in_sync v
	scatter 600
	retry 10 is_written
}

@test "a file system with some files keeps its short rebuild" {
	local mnt=$BATS_TEST_TMPDIR/mnt n
	ssds 100
	mkfs.ext4 -q -J size=16 /dev/dst/v
	mounted /dev/dst/v "$mnt" -o noinit_itable
	for n in {1..30}; do
		mkdir "$mnt/$n"
		head -c 300k /dev/zero > "$mnt/$n/small"
		((n % 10)) || head -c 8M /dev/zero > "$mnt/$n/large"
	done
	sync -f "$mnt"
	sleep 30
	between written "$(mib_of written)" 50 1500
}

@test "a stream gets long batches from its second subextent on" {
	local before
	ssds 100
	before=$(volume_field v generation)
	load_of --rw=write --bs=1M --offset=50G --size=128M
	between commits $(($(volume_field v generation) - before)) 2 4
	between written "$(mib_of written)" 128 256
}

# bats test_tags=latency,slow
@test "random writes keep their bits, so they wait for no write of the bitmap; the bits go when the load ends" {
	written_ssds 16
	load_of --rw=randwrite --iodepth=1 --ramp_time=2 --time_based --runtime=300ms
	between "writes a second" "$rate" 8000 11000
	between dirty "$(mib_of dirty)" 16000 16384
	quiet v
	# A few writes leave only their own regions.
	load_of --rw=randwrite --size=128M --number_ios=20
	between "dirty after a few" "$(mib_of dirty)" 10 20
	scatter 3000
	stop v
	again v "${nodes[@]}"
	equal "dirty after a stop" "$(mib_of dirty)" 0
}

# bats test_tags=slow
@test "the dirty limit bounds what a crash leaves to compare, and the nodes store it" {
	written_ssds 32
	run -2 dstctl volume set v --dirty-limit 10
	dstctl volume set v --dirty-limit 20G
	scatter 20000
	between dirty "$(mib_of dirty)" 10000 20480
	for n in 0 1; do sim $n fail 2; done
	dmesg_allow 'I/O error'
	dstctl volume stop v --force
	for n in 0 1; do sim $n fail 0; done
	again_slowly
	between "to compare" "$(mib_of unverified)" 6000 20480
	equal limit "$(mib_of dirty_limit)" 20480
	dstctl volume set v --dirty-limit default
	equal "default limit" "$(mib_of dirty_limit)" $((1 << 20))
}

# heat: the first half of v is hot, but has had writes to only some hundred regions
heat() {
	scatter 1100 --size=64M
	load_of --rw=write:16380k --size=8G --io_size=2M
	load_of --rw=write:16380k --offset=1M --size=8G --io_size=2M
	between "hot bits" "$(mib_of dirty)" 8000 8400
}

@test "a node that is lost beside hot bits gets only what it has missed, and no more bits become hot meanwhile" {
	written_ssds 16
	heat
	dstctl export remove e --force
	scatter 1500 --offset=8G
	between dirty "$(mib_of dirty)" 8000 10000
	between missed $(($(node_field v 1 dirty) >> 20)) 5 100
}

@test "a node that is shut down keeps no hot bits, so it gets little even after a restart of the primary" {
	written_ssds 16
	heat
	dstctl export suspend e
	retry 10 state_is 1 suspended
	stop v
	dstctl export resume e
	again_slowly
	between missed $(($(node_field v 1 dirty) >> 20)) 0 1500
}

@test "a snapshot keeps no hot bits, so its clone has little to compare" {
	written_ssds 16
	heat
	dstctl volume quiesce v
	between dirty "$(mib_of dirty)" 0 1500
	dstctl volume resume v
}

# bats test_tags=slow
@test "the background zeroing waits at the dirty limit, and ends all the same" {
	ssds 16
	warning_allow 'the dirty limit is 5G'
	run -0 dstctl volume set v --dirty-limit 1G
	[[ $output == *"warning: the dirty limit is 5G, because"* ]]
	equal limit "$(mib_of dirty_limit)" 5120
	scatter 1000
	between dirty "$(mib_of dirty)" 0 5120
	retry 120 is_written
}
