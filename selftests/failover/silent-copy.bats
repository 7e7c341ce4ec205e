#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Two copies and a witness: the primary goes on without a copy that has fallen silent, while the witness answers.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export BATS_TEST_TIMEOUT=1200

setup() { common_setup && requires module simdisk; }    # these are times, so they need virtual time
# waits_for_write: sets $ms to the time of a write on a
waits_for_write() {
	ms=$(now_ms)
	writes_on a
	ms=$(($(now_ms) - ms))
}
given_up() { dmesg_since | grep -cE 'node 1 (outdated|reconnecting)' || :; }

@test "writes wait less than 2 s for a silent copy, and after an outage of 3 s it is in sync within 5 s" {
	local pause
	cluster
	for pause in 0.1 0.35 0.6 0.85 0.2; do
		writes_on a
		sleep "$pause"
		isolate b
		waits_for_write
		((ms < 2000)) || equal "the wait" "$ms" "less than 2000"
		sleep "$(((3000 - ms) / 1000)).$(printf %03d $(((3000 - ms) % 1000)))"
		reconnect b
		ns=a in_sync v 5
		sleep 10
	done
	on b volume stop v
	ns=a stop v
	copies_equal
}

@test "while the witness is silent too, no copy is given up" {
	cluster
	writes_on a
	isolate a
	background writes_on a
	sleep 2.9
	reconnect a
	writes_on a
	equal "times that the copy was given up" "$(given_up)" 0
}

@test "a witness on the primary's machine proves nothing about the network" {
	machines a b
	disk near 2 > /dev/null
	defer _all_stopped
	on a volume create v --policy mirror export:a "$(at b)" --witness /dev/near
	writes_on a
	isolate b
	waits_for_write
	((ms > 5000)) || equal "the wait" "$ms" "more than 5000"
}

@test "writes wait for a grace time that the operator has set" {
	cluster --grace 20
	writes_on a
	isolate b
	waits_for_write
	((ms > 20000)) || equal "the wait" "$ms" "more than 20000"
}

# bats test_tags=slow
@test "a link that loses packets keeps its grace time when the connection breaks" {
	cluster
	slow_link a b delay 100us loss 15%
	retry 120 loses_packets
	isolate b
	in_ns a ss -K -t dst "${ip[b]}" > /dev/null
	waits_for_write
	((ms > 4000)) || equal "the wait" "$ms" "more than 4000"
}

# lossy FIO-OPTION...: ten minutes of such writes
lossy() {
	cluster
	slow_link a b delay 100us loss 5%
	slow_link b a delay 100us loss 5%
	fio --name=load --filename="$(device a)" --direct=1 --ioengine=io_uring --thread --size=8M --time_based --runtime=600 "$@" > /dev/null
	equal "times that the copy was given up" "$(given_up)" 0
}

# bats test_tags=slow
@test "at 5 % packet loss, a copy is not given up in ten minutes of commits" { lossy --rw=write --bs=4k --fdatasync=1 --rate_iops=20; }
@test "nor in ten minutes of a stream" { lossy --rw=write --bs=64k --iodepth=4 --rate=300k; }
