#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks that die while nobody uses them, that hang only in part, or that keep failing.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "a dead disk and a dead witness of an idle volume are noticed within a minute" {
	policies mirror
	for name in a b c w; do disk $name 16 > /dev/null; done
	exported w "$(dm_linear dead /dev/w)"
	volume v --policy mirror "$(dm_linear flaw /dev/a)" /dev/b /dev/c --witness dst://127.0.0.1/w
	quiet v
	dm_fail flaw
	dm_fail dead
	sleep 45
	state_is 0 failed
	state_is 3 failed
}

@test "a bad sector where the heartbeats go fails no disk" {
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy mirror "$(dm_linear flaw /dev/a)" /dev/b
	quiet v
	raw=1 dm_hole flaw /dev/a 320 8
	sleep 70
	run -0 dstctl status v
	# It is the evidence for giving the other copy up.
	dstctl node suspend v 1
	write_within 2 0
}

@test "a local disk that answers reads, but no writes, is given up" {
	export prefilled=1
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy mirror "$(dm_delay slow /dev/a 0)" /dev/b
	quiet v
	dm_table slow "0 $(sectors /dev/a) delay /dev/a 0 0 /dev/a 0 40000"
	background eval 'while reads 0; do sleep 0.2; done'
	write_within 16 3
	state_is 0 outdated
	kill_wait "$background"
	dm_heal slow /dev/a
}

@test "a disk with a long queue is not given up while it makes progress" {
	policies mirror
	disk a 16 irqmode=2 completion_nsec=30000000 hw_queue_depth=1 > /dev/null
	disk b 16 > /dev/null
	volume v --policy mirror /dev/a /dev/b
	quiet v
	fio --name=burst --filename=/dev/dst/v --rw=write --bs=32k --size=14M --direct=1 --ioengine=libaio --iodepth=448 > /dev/null
	node_is v 0 outages 0
}

@test "a link that flaps stalls writes three times, and its node returns when it is steady" {
	local slow=0 begin end
	pair 16
	background eval 'while :; do cut_link far init; sleep 6; heal; sleep 2; done'
	for ((end = SECONDS + 70; SECONDS < end; )); do
		begin=$SECONDS
		writes 0
		slow=$((slow + (SECONDS - begin > 2 ? SECONDS - begin : 0)))
		sleep 0.5
	done
	kill_wait "$background"
	echo "writes have waited for $slow s"
	[ $slow -le 30 ]
	heal || :
	retry 20 eval '[[ $(node_field v 1 reason) == *"has stalled writes repeatedly"* ]]'
	status_says "dstctl node resume v 1"
	# Outages count while it waits, too.
	begin=$(node_field v 1 outages)
	kill_connections init 7700
	retry 10 node_is v 1 outages $((begin + 1))
	in_sync v 30
}

@test "the status advises on a dead disk whose machine has booted without its export" {
	policies mirror
	far
	disk b 16 > /dev/null
	remote b "$(dm_linear dies /dev/b)"
	volume v --policy mirror "$(disk a 16)" "dst://$far/b"
	dm_fail dies
	writes 0
	retry 10 state_is 1 failed
	unexport b
	dstctl node resume v 1 || :
	retry 30 state_is 1 connecting
	sleep 40
	status_says "dstctl node replace v 1"
}
