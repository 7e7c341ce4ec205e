#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# For how long a slow disk slows the writes, if its machine reboots each minute.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/reboots

# The test sits out several probations.
export BATS_TEST_TIMEOUT=600

@test "a reboot does not shorten the probation that slow resyncs have earned" {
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
	((slow <= 360000 / 5))
}
