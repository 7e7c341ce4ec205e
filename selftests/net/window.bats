#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The window of a connection: it grows with the link, small requests pass large ones, and the target's memory follows the load.
load ../lib/helpers
load ../lib/volumes
load ../lib/members
load ../lib/peers

# These tests measure requests that reach the disks.
export prefilled=1

no_pages=/sys/kernel/debug/dst/target_no_pages

# distant MS RATE [ATTRIBUTE=VALUE...]: volume v on a disk without data, behind a link with that delay in each direction
distant() {
	policies linear
	far
	remote b "$(disk b 1024 memory_backed=0 max_sectors=2048 hw_queue_depth=256 "${@:3}")"
	volume v --policy linear --overwrite --checksums off "dst://$far/b"
	slow_link init far delay "$1ms" rate "$2" limit 100000
	slow_link far init delay "$1ms" rate "$2" limit 100000
}
# job FILTER OPTION...: runs fio on volume v, and prints what the jq FILTER finds in its last job
job() {
	fio --filename=/dev/dst/v --ioengine=io_uring --direct=1 --thread --scramble_buffers=0 --time_based --output-format=json \
		"${@:2}" | jq ".jobs[-1] | $1 | floor"
}
# rate read|write [OPTION...]: prints the MB/s of a stream
rate() { job ".$1.bw_bytes / 1e6" --name=stream --rw="$1" --bs=1M --iodepth=32 --ramp_time=2 --runtime=1 "${@:2}"; }
free_mib() { awk '$1 == "nr_free_pages" || $1 == "count:" { pages += $2 } END { print int(pages / 256) }' /proc/zoneinfo; }
at_most() { echo "$1: $2, at most $3"; [ "$2" -le "$3" ]; }
at_least() { echo "$1: $2, at least $3"; [ "$2" -ge "$3" ]; }

# The link holds 12 MB, which is more than the default buffers of TCP. It becomes long after the session has begun.
@test "streams fill a long link, and their memory is freed afterwards" {
	local before
	distant 50 1gbit
	before=$(free_mib)
	at_least "MB/s of writes" "$(rate write)" 96
	at_least "MB/s of reads" "$(rate read)" 96
	sleep 10
	echo 3 > /proc/sys/vm/drop_caches
	at_most "MiB that stay in use" $((before - $(free_mib))) 4
}

@test "a small request waits for two large ones at most, in both directions" {
	local way
	distant 0.1 100mbit
	for way in write read; do
		at_most "ms beside a stream of ${way}s" "$(job '.read.lat_ns.max / 1e6' --name=stream --rw=$way --bs=1M --iodepth=16 \
			--runtime=3 --name=small --filename=/dev/dst/v --ioengine=psync --direct=1 --thread --time_based \
			--rw=randread --bs=4k --startdelay=2 --runtime=1)" 180
	done
}

# bats test_tags=latency
@test "a slow disk behind a fast link gets four large requests at a time" {
	distant 0.1 10gbit irqmode=2 completion_nsec=50000000
	at_least "MB/s" "$(rate read --ramp_time=0)" 75
}

# bats test_tags=latency
@test "zeroes fill a long link too" {
	requires module simdisk
	modprobe simdisk
	echo "0 add $((1 << 21)) 0" > /sys/module/simdisk/parameters/command
	defer eval 'echo "0 remove" > /sys/module/simdisk/parameters/command'
	policies linear
	far
	remote b /dev/sim0
	volume v --policy linear "dst://$far/b"
	slow_link init far delay 10ms
	sleep 2    # until a PING has measured that
	# Four requests at a time would need 2.5 s.
	within 1 blkdiscard --zeroout --force /dev/dst/v
}

@test "without free memory the target serves all connections of a session from its reserve" {
	policies linear
	far
	remote b "$(disk b 16)"
	defer eval "echo 0 > $no_pages"
	echo 1 > $no_pages
	volume v --policy linear --connections 2 "dst://$far/b"
	# TCP sends lost packets again, long after the next command has got the reserve (R10).
	slow_link far init delay 1ms loss 2%
	verified /dev/dst/v 2 4
	equal outages "$(node_field v 0 outages)" 0
}

@test "a peer that keeps its reserve stalls no other session" {
	far
	ns=far exported b "$(disk b 16)" --listen "dst://$far" --shared
	defer eval "echo 0 > $no_pages"
	echo 1 > $no_pages
	background "$peer" --role shared stalled-write "$far:7700" b > "$BATS_TEST_TMPDIR/stalled"
	retry 5 grep -q stalled "$BATS_TEST_TMPDIR/stalled"
	says ^right 0 --role shared roundtrip "$far:7700" b
	kill -0 "$background"
}

# mirrors COUNT MIB: creates v1 and so on, each of a local disk and a remote one
mirrors() {
	local i
	policies mirror
	far
	for ((i = 1; i <= $1; i++)); do
		remote "b$i" "$(disk "b$i" "$2" max_sectors=2048)"
		volume "v$i" --policy mirror "$(disk "a$i" "$2" max_sectors=2048)" "dst://$far/b$i"
	done
}
block() { dd if=/dev/zero of="/dev/dst/$1" bs=4k count=1 seek="$2" oflag=direct status=none; }

@test "a first write does not wait behind a stream that follows its bits" {
	local began
	mirrors 1 44
	slow_link init far delay 10ms rate 100mbit limit 1000
	sleep 20
	background dd if=/dev/zero of=/dev/dst/v1 bs=40M count=1 oflag=direct status=none
	sleep 0.5
	began=${EPOCHREALTIME/./}
	block v1 10400
	at_most "ms for the write" $(((${EPOCHREALTIME/./} - began) / 1000)) 1200
}

@test "a node that works through ordered writes does not count as silent" {
	local i pids=()
	mirrors 4 24
	for i in 1 2 3 4; do dd if=/dev/zero of="/dev/dst/v$i" bs=1M count=21 oflag=direct status=none; done
	ip link set "$(ip -o route get "$far" | awk '{ print $3 }')" gso_max_segs 1
	slow_link init far delay 20ms rate 16mbit limit 300
	sleep 20
	for i in 1 2 3 4; do block "v$i" 5000; done
	for i in 1 2 3 4; do
		dd if=/dev/zero of="/dev/dst/v$i" bs=12M count=1 oflag=direct status=none 3>&- & pids+=($!)
		(sleep 1; block "v$i" 5000) 3>&- & pids+=($!)
	done
	wait "${pids[@]}"
	for i in 1 2 3 4; do node_is "v$i" 1 outages 0; done
}
