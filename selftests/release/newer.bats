#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A disk of a later release is not damaged. No command changes it, and no message advises that.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/releases

# from_later DISK...: a later release has made the mirror v of them, has upgraded it, and has written $old
from_later() {
	local name
	policies mirror
	for name; do disk "$name" 8 > /dev/null; done
	later
	volume v --policy mirror "${@/#//dev/}"
	dstctl volume upgrade v
	patterns 2
	put "$old" /dev/dst/v
	stop v
	earlier
}

@test "each command asks for a newer DST, and leaves the disks as they are" {
	local before
	from_later a b
	volume w --policy mirror "$(disk c 8)" "$(disk d 8)"
	before=$(sum /dev/a)
	refused "/dev/[ab] is a node of volume 'v', and needs a newer DST than $this_release, such as $next_format.0. Upgrade DST" \
		dstctl volume assemble v
	harmless dstctl volume assemble v /dev/a /dev/b
	harmless dstctl volume recover v /dev/a --force-quorum --accept-data-loss
	harmless dstctl volume recover v /dev/a --force-quorum --accept-data-loss
	harmless dstctl volume assemble v --scan
	harmless dstctl volume create x --policy mirror /dev/a
	harmless dstctl volume adopt x /dev/a
	harmless dstctl node add w /dev/a
	harmless dstctl node clone /dev/a --name x --uuid 0f0e0d0c-0b0a-4908-8706-050403020100
	harmless dstctl node salvage /dev/a "$BATS_TEST_TMPDIR/salvaged"
	harmless dstctl node probe /dev/a
	harmless dstctl node wipe /dev/a
	harmless dstctl pool create /dev/a --listen 127.0.0.1 --allow any
	exported a /dev/a
	harmless dstctl export show a
	harmless dstctl volume assemble v dst://127.0.0.1/a
	harmless dstctl volume create x --policy mirror dst://127.0.0.1/a
	harmless dstctl volume create x --policy mirror export:a
	harmless dstctl node add w dst://127.0.0.1/a
	harmless dstctl volume attach v dst://127.0.0.1/a
	dstctl node suspend w 1
	harmless dstctl node replace w 1 dst://127.0.0.1/a
	dstctl export remove a
	harmless dstctl node replace w 1 /dev/a
	equal disk "$(sum /dev/a)" "$before"
	later
	again v /dev/a /dev/b
	got "$old" /dev/dst/v
}

@test "the saved configuration of a machine that has gone back says why its volume is down" {
	from_later a b
	later
	again v /dev/a /dev/b
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	earlier
	harmless dstctl config restore "$BATS_TEST_TMPDIR/config"
}

@test "the other disks don't go on without one that was upgraded" {
	policies mirror
	volume v --policy mirror "$(disk a 8)" "$(disk b 8)" "$(disk c 8)"
	stop v
	dd if=/dev/a of="$BATS_TEST_TMPDIR/a" bs=1M iflag=direct status=none
	dd if=/dev/b of="$BATS_TEST_TMPDIR/b" bs=1M iflag=direct status=none
	later
	again v /dev/a /dev/b /dev/c
	dstctl volume upgrade v
	stop v
	earlier
	raw=1 put "$BATS_TEST_TMPDIR/a" /dev/a
	raw=1 put "$BATS_TEST_TMPDIR/b" /dev/b
	harmless dstctl volume assemble v /dev/a /dev/b /dev/c
	harmless dstctl volume assemble v
	not dstctl volume show v
}

@test "a running volume keeps a node that returns from a later release, and says what to do" {
	warning_allow 'copies, and will keep only'
	pair 8 --grace 1
	unexport b
	retry 20 state_is 1 outdated
	later
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	netns other
	ns=other dst volume recover v /dev/b --force-quorum --accept-data-loss
	ns=other dst node remove v 0
	ns=other dst volume upgrade v
	ns=other dst volume stop v
	earlier
	remote b /dev/b
	retry 30 node_is v 1 rejection newer
	harmless dstctl status v
}

@test "--overwrite and --accept-data-loss still free such a disk" {
	from_later a b
	volume x --policy mirror /dev/a --overwrite
	dstctl node wipe /dev/b --accept-data-loss
	cmp -n 128K /dev/b /dev/zero
}
