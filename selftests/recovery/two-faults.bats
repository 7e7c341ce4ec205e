#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A second fault comes while DST is dealing with the first.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# flawed: creates mirror v over the local disk "flaw" and host h0, with a witness on h1, and writes $old to it
flawed() {
	policies mirror
	hosts 2 16
	disk a 16 ${cache:+cache=$cache} > /dev/null
	modprobe -a dm_flakey dm_delay
	volume v --policy mirror "$(dm_linear flaw /dev/a)" "${where[0]}" --witness "${where[1]}"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
}
fail_writes() { dm_table "$1" "0 $(sectors "$2") flakey $2 0 0 1 1 error_writes"; }

@test "with --no-wait, a copy that is joining gets the writes, although it once made them fail" {
	local mib
	policies mirror
	hosts 3 64
	volume v --policy mirror --no-wait "${where[@]}"
	patterns 1
	cut_host 2
	for mib in {0..59}; do retry 30 writes $((mib << 20)); done
	sleep 20
	cut_host 0
	cut_host 1
	sleep 30
	heal_host 0
	sleep 20
	slow_link init h1 delay 300ms
	heal_host 1
	retry 40 writes 0
	for mib in {1..59}; do
		dd if="$old" of=/dev/dst/v bs=4k count=1 seek=$((mib * 256)) oflag=direct status=none
		state_is 1 outdated || break
		sleep 0.2
	done
	retry 60 works 1
	stopped_equal /dev/d0 /dev/d1
}

@test "a write is not acknowledged on a copy that has died since it gave its evidence" {
	policies mirror
	hosts 3 16
	volume v --policy mirror "${where[@]:0:2}" --witness "${where[2]}"
	patterns 1
	put "$old" /dev/dst/v 3
	cut_link h1 init
	cut_link h2 init
	background writes $((3 << 20 | 1 << 19))
	sleep 25
	cut_link h0 init
	sleep 25
	restore_link h1 init
	restore_link h2 init
	retry 40 works 1
	wait "$background"
	write_within 10 5
}

@test "no resync begins on a copy that has missed nothing, if its source has just died" {
	flawed
	unexport_host 0
	because 1 outdated .
	dm_fail flaw
	eio writes 0
	export_host 0
	retry 20 works 1
	within 20 got "$old" /dev/dst/v 3
}

@test "the last copy returns after several writes have failed at once" {
	local n
	real_size=''
	export prefilled=1
	flawed
	writes 0
	unexport_host 0
	dm_table flaw "0 2048 linear /dev/a 0
2048 $(($(sectors /dev/a) - 2048)) delay /dev/a 2048 0 $(dm_error bad "$(sectors /dev/a)") 0 300"
	for n in 1 2 3 4; do
		background eval "writes $((n * 8192)) 2> /dev/null || :"
		sleep 0.05
	done
	sleep 2
	dm_heal flaw /dev/a
	retry 40 works 0
	within 20 got "$old" /dev/dst/v 3
}

@test "a copy that has missed nothing returns while the disk of the other one hangs" {
	flawed
	unexport_host 0
	because 1 outdated .
	dm_table flaw "0 $(sectors /dev/a) delay /dev/a 0 90000"
	background writes $((9 << 20))
	sleep 10
	export_host 0
	retry 30 works 1
	within 30 got "$old" /dev/dst/v 3
	wait "$background"
	dm_heal flaw /dev/a
}

@test "a failed witness is tried again while the volume has no quorum without it" {
	policies mirror
	for name in a w; do disk $name 16 > /dev/null; done
	hosts 1 16
	modprobe dm_flakey
	exported w "$(dm_linear flaw /dev/w)"
	volume v --policy mirror /dev/a "${where[0]}" --witness dst://127.0.0.1/w
	unexport_host 0
	write_within 20 0
	fail_writes flaw /dev/w
	retry 45 state_is 2 failed
	dm_heal flaw /dev/w
	retry 20 works 2
	write_within 5 1
}

@test "a suspended copy whose flush fails is no alarm, if the other copy returns" {
	warning_allow 'is down until the node is resumed'
	cache=8 flawed
	writes 0
	fail_writes flaw /dev/a
	cut_host 0
	kill_connections init 7700
	dstctl node suspend v 0
	heal_host 0
	retry 20 works 1
	flushed
}

# Guards against: the resync asks for a commit, the commit explains the node, and that starts the resync again. Such a loop takes a
# whole CPU. It stops virtual time, so this test then never ends.
@test "a node that returns without a quorum does not keep the resync of unclean regions busy" {
	local mib
	export prefilled=1
	mirrored 3 16 --grace 1
	for mib in 0 1 2 3; do writes $((mib << 20)); done
	cut_and_crash
	echo 60000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	# Node 2 must be back before the grace time of the others ends.
	again v --takeover --grace 20 "${where[@]}"
	defer let_go
	in_window
	# The record that drops node 2 gets no vote.
	window commit_before_ms
	cut_host 2
	retry 30 state_is 2 outdated
	cut_host 0
	cut_host 1
	let_go
	retry 30 volume_is v state no-quorum
	heal_host 2
	retry 30 because 2 outdated "waiting for a quorum"
	sleep 3
	heal_host 0
	heal_host 1
	in_sync v
}
