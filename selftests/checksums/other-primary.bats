#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums after a failover, and on shared volumes.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/machines
load ../lib/checksums

warning_allow 'is shared'

# on_device MACHINE: /dev/dst/v is the device of that machine, and the helpers ask that machine
on_device() { ns=$1 && ln -sf "$(device "$1")" /dev/dst/v; }
# busy_pair_fails_over: the standby's copy is damaged in a region that is never clean. Then the primary dies.
busy_pair_fails_over() {
	on_device a
	filled
	both 300
	for _ in {1..15}; do both 301 && sleep 2; done
	harm 300 1
	both 301
	both 1000
	power_off a
	becomes b primary
	on_device b
	unreadable 300
	right 299 301 1000
	sleep 30
	unreadable 300
	tells b "sector 2400"
	boot a
	in_sync v
	retry 120 volume_is v lost 0
	all_right
	mended
	protected 301 1000
}

# bats test_tags=slow
@test "after the failover of a busy pair, damage is not served, and the old primary restores the block" {
	cluster
	disks=(/dev/a /dev/b)
	busy_pair_fails_over
}

# bats test_tags=slow
@test "so it is if the second copy is at a dst-serve" {
	machines a b c w
	on c export remove c
	ns=c serving c c /dev/c --listen "${ip[c]}" --allow 10.9.0.0/24
	defer _all_stopped
	on a volume create v --policy mirror export:a "$(at c)" --witness "$(at w)" --failover 10
	on b volume attach v "$(at a)" "$(at c)" "$(at w)"
	disks=(/dev/a /dev/c)
	sleep 10
	busy_pair_fails_over
}

# bats test_tags=slow
@test "failovers under load refuse nothing, also in quick succession" {
	local primary=a standby=b
	cluster
	for time in 9 0.5 5; do
		history_start "$(device "$primary")" --size 8M --pause 100 --max 16384
		sleep $time
		power_off "$primary"
		wait "$history_pid" || :
		becomes "$standby" primary
		history_check "$(device "$standby")"
		boot "$primary"
		read -r primary standby <<< "$standby $primary"
		ns=$primary in_sync v
		all_well a b
	done
	on_device "$primary"
	scrubbed
	equal repairs "$(all_repairs)" 0
}

@test "after a handover, the last writes are protected" {
	cluster
	disks=(/dev/a /dev/b)
	on_device a
	filled
	both 300
	harm 300 1
	on a volume demote v
	becomes b primary
	on_device b
	right 300
	retry 10 mended
	protected 300
}

@test "on a shared volume, the standby's reads are verified, and its writes get sums" {
	cluster --shared
	disks=(/dev/a /dev/b)
	on_device b
	ns=a filled
	ns=a harm 300 0
	ns=a harm 301 1
	all_right
	ns=a scrubbed
	mended
	both 400
	ns=a protected 400
	all_right
}
