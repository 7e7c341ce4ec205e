#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Follows the main tasks of operation.md, failover.md, monitoring.md and other pages in docs/user. Their commands must work, and
# print the lines that they quote.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/guide

export BATS_TEST_TIMEOUT=600
export page=operation.md
ip+=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3)

on_machine() { inside "$1" sh -c "$2"; }

# quick_start [OPTION...]: creates the volume of the README, with 2G
quick_start() {
	bytes=20G pools alpha beta gamma
	on alpha volume create data --size 2G --on alpha,beta --witness-on gamma "$@"
}
# local_mirror: creates the volume "data" on /dev/sdb and /dev/sdc, which begins with $old
local_mirror() {
	local name
	for name in sdb sdc; do real_size=1 disk $name 64 > /dev/null; done
	policies mirror
	old=$BATS_TEST_TMPDIR/old
	numbered "$old" 32
	volume data --policy mirror /dev/sdb /dev/sdc
	put "$old" /dev/dst/data
}

# bats test_tags=slow
@test "the guide scrubs, suspends, enlarges and reboots a volume in pools" {
	quick_start --failover 15
	all_well alpha beta
	section "Scrub a volume"
	step
	section "Suspend a node"
	step
	step
	section "Limit a resync"
	step
	step
	all_well alpha beta
	page=pools.md section "Resize a volume"
	step
	all_well alpha beta
	section "Reboot a machine"
	step
	step
	crash alpha
	restore alpha
	step
	all_well alpha beta
}

# bats test_tags=slow
@test "the guide turns failover on, changes the roles, and creates a shared volume" {
	page=failover.md
	warning_allow 'vms is shared'
	quick_start
	section "Turn it on"
	step
	all_well alpha beta
	step
	section "Change the roles"
	step
	step
	section "Both active"
	step
}

# howto/ocfs2 has no ssh, and makes its volume on whole disks.
# bats test_tags=slow
@test "the guide for OCFS2 makes a volume in pools that both machines have" {
	warning_allow 'data is shared'
	bytes=20G pools alpha beta gamma
	page=howto-ocfs2.md steps "Create the volume" 1
	all_well alpha beta
	head -c 1M /dev/urandom > "$BATS_TEST_TMPDIR/data"
	dd if="$BATS_TEST_TMPDIR/data" of="$(device_of beta data)" bs=1M oflag=direct status=none
	dd if="$(device_of alpha data)" bs=1M count=1 iflag=direct status=none | cmp - "$BATS_TEST_TMPDIR/data"
}

@test "the guide shows the status while a machine is down" {
	page=monitoring.md
	quick_start --failover 15
	all_well alpha beta
	isolate beta
	sleep 70
	section "Status"
	step 3
	reconnect beta
}

@test "the guide adds and removes a whole disk, and stops and assembles the volume" {
	warning_allow 'will keep only 2'
	real_size=1 disk sdd 64
	local_mirror
	defer rm -f /etc/dst/config.json
	page=howto-pair.md section "Add or remove a disk"
	step
	step
	step
	section "Stop and assemble"
	step
	step
	got "$old" /dev/dst/data
}

@test "the guide finds the data on a disk" {
	local_mirror
	stop data
	page=repair.md section "Read a copy without its volume"
	step
	dd if=/dev/sdb bs=1M skip="$(($(dstctl node probe /dev/sdb --offset) >> 20))" count=32 iflag=direct status=none | cmp - "$old"
}
