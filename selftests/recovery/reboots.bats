#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The hold-down time of a node whose machine reboots again and again.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# Each test sits out several probations.
export BATS_TEST_TIMEOUT=600

# reboot_far [DEVICE]: the new namespace has the same address and the same export, but is another machine to DST
reboot_far() {
	unexport b
	ip link delete to-far
	ip netns delete far
	ip netns add far
	ip link add to-far type veth peer name to-init netns far
	printf '%s\n' "address add ${far%.*}.1/24 dev to-far" "link set to-far up" | ip -batch -
	printf '%s\n' "address add $far/24 dev to-init" "link set to-init up" "link set lo up" | ip -n far -batch -
	ns=far dst export add b "${1:-/dev/b}" --listen "dst://$far" --allow any
}

# timed COMMAND...: sets $took to its milliseconds
timed() {
	local begin=${EPOCHREALTIME/./}
	"$@"
	took=$(((${EPOCHREALTIME/./} - begin) / 1000))
}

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
	# Without a reboot, all its penalties count.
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

@test "a reboot does not shorten the hold-down time that a slow resync has earned" {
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
	retry 60 state_is 2 syncing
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

@test "a slow disk whose machine reboots each minute slows the writes for about a fifth of the time" {
	local end slow=0
	policies mirror
	far
	remote b "$(dm_delay slow "$(disk b 64)" 0)"
	volume v --policy mirror "$(disk a 64)" "$(disk c 64)" "dst://$far/b"
	writes 0 15360
	in_sync v
	# Test writes go to the first MiB, so the disk is slow only under load.
	dm_table slow "0 2048 linear /dev/b 0"$'\n'"2048 $(($(sectors /dev/b) - 2048)) delay /dev/b 2048 600"
	for _ in {1..6}; do
		for ((end = SECONDS + 60; SECONDS < end; )); do
			timed dd if=/dev/urandom of=/dev/dst/v bs=256k count=1 seek=$((RANDOM % 60 * 4)) oflag=direct status=none
			if ((took > 100)); then slow=$((slow + took)); else sleep 0.5; fi
		done
		reboot_far /dev/mapper/slow
	done
	echo "writes were slow for $slow ms of 360 s"
	# The pause that the last resync has earned may lie after the end. A resync takes less than 30 s.
	((slow <= 360000 / 5 + 30000 * 4 / 5))
}
