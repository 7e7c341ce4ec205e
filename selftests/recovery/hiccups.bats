#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A single slow write does not make a copy slow, whatever its disk has done long before.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=1200

three() {
	requires module simdisk
	modprobe simdisk
	policies mirror
	spare 0 1 2 3
	volume v --policy mirror /dev/sim{0,1,2}
	for _ in {1..4}; do writes 0; sleep 0.1; done
	in_sync v
}
# hiccup DISK: one write of data takes 100 ms there
hiccup() { sim "$1" slow 2048 8 100 && writes 0 && sim "$1" slow 0 0 0 && sleep 4; }
given_up() { equal "times that node 2 was given up" "$(dmesg_since | grep -c 'node 2 outdated.*slow')" "$1"; }
slow_down() {
	sim 2 slow 0 32768 200
	for _ in {1..14}; do writes 0; sleep 0.5; done
	retry 20 node_is v 2 slow true
}

@test "two hiccups that are minutes apart do not add up" {
	three
	hiccup 2
	sleep 120
	hiccup 2
	given_up 0
}

@test "a disk that was slow, and has returned, may have a hiccup" {
	three
	slow_down
	sim 2 slow 0 0 0
	in_sync v 120
	sleep 60
	hiccup 2
	given_up 1
}

@test "so may the successor of a slow disk" {
	three
	slow_down
	dstctl node replace v 2 /dev/sim3 --wait
	in_sync v
	sleep 60
	hiccup 3
	given_up 1
}
