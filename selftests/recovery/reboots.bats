#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The probation of a node whose machine reboots again and again.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/reboots

# Each test sits out several probations.
export BATS_TEST_TIMEOUT=600

@test "a machine that crashes after each return gets back within a minute, and stalls writes seldom" {
	local n begin
	pair 16
	for n in {1..9}; do
		[ "$n" != 4 ] || begin=$SECONDS
		cut_link far init
		timed writes 0
		((n <= 3 || took < 5000))
		reboot_far
		in_sync v 45
	done
	echo "six stalls in $((SECONDS - begin)) s"
	((SECONDS - begin > 150))
	# Without a reboot, all its strikes count.
	cut_link far init
	writes 0
	heal
	not in_sync v 120
	status_says "has stalled writes repeatedly"
}

@test "a machine that crashes soon after each boot stops stalling writes" {
	local n
	pair 16
	for n in {1..10}; do
		cut_link far init
		timed writes 0
		((n <= 4 || took < 1000))
		sleep 5
		reboot_far
		sleep 20
	done
}

@test "a reboot does not shorten the probation that a slow resync has earned" {
	local begin resyncs
	# The second resync is so short that a poll of the state could miss it.
	count_resyncs() { dmesg_since | grep -c 'node 2 syncing'; }
	resyncs_again() { (($(count_resyncs) > resyncs)); }
	fill() { dd if=/dev/urandom of=/dev/dst/v bs=4M count=30 oflag=direct status=none; }
	policies mirror
	far
	remote b "$(dm_delay slow "$(disk b 128)" 0)"
	volume v --policy mirror "$(disk a 128)" "$(disk c 128)" "dst://$far/b"
	fill
	in_sync v
	# Test writes go to the first MiB, so the disk is slow only under load.
	dm_table slow "0 2048 linear /dev/b 0"$'\n'"2048 $(($(sectors /dev/b) - 2048)) delay /dev/b 2048 300"
	background eval 'while writes 0; do sleep 0.2; done'
	because 2 outdated slow
	fill
	retry 20 state_is 2 syncing
	begin=$SECONDS
	retry 120 state_is 2 outdated
	took=$((SECONDS - begin))
	echo "the resync has slowed the writes for $took s"
	((took >= 15))
	resyncs=$(count_resyncs)
	reboot_far /dev/mapper/slow
	not retry $((3 * took)) resyncs_again
	retry $((2 * took)) resyncs_again
}
