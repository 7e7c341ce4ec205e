#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Two machines with a disk each, and a witness on a third one, without failover. failover/operation.bats has the steps of
# docs/user/howto-pair.md.
load ../lib/helpers
load ../lib/volumes

export real_size=1

machine() {
	netns "$1"
	link init "$1"
	ip -n "$1" route add default via "$(address init "$1")"
}

# machines: creates the machines a, b and c, which are connected through this one. Each exports its disk.
machines() {
	local name
	policies mirror
	echo 1 > /proc/sys/net/ipv4/ip_forward
	for name in a b c; do machine $name; done
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	disk c 2 > /dev/null
	for name in a b c; do ns=$name exported "disk-$name" "/dev/$name" --listen "dst://$(address $name init)"; done
	a=$(address a init) b=$(address b init) c=$(address c init)
}
in_sync() { dst volume wait data --until in-sync --timeout 60; }

# Guards against: the isolated primary records its secondary as outdated, which looks like a split brain when it returns (R9).
@test "a pair: a primary that was isolated before it crashed returns as secondary without a split brain" {
	taken_over eval 'retry 20 node_is data 1 state outdated; sleep 2'
}

@test "a pair: after a crash of the primary the other machine takes over without data loss" {
	taken_over
}

# taken_over [COMMAND...]: takes over the volume. COMMAND runs while the primary is isolated.
taken_over() {
	machines
	ns=a volume data export:disk-a "dst://$b/disk-b" --witness "dst://$c/disk-c" --policy mirror --grace 2
	ns=a in_sync
	numbered "$BATS_TEST_TMPDIR/one" 8
	numbered "$BATS_TEST_TMPDIR/two" 8 100
	put "$BATS_TEST_TMPDIR/one" /dev/dst/data
	# Machine a crashes: its link is cut without a message to the others.
	cut_link a init
	ns=a "${@:-true}"
	ns=a dst volume stop data --force
	ns=b volume_gone_later data
	ns=b dst volume assemble data "dst://$a/disk-a" export:disk-b "dst://$c/disk-c" --takeover --grace 2
	got "$BATS_TEST_TMPDIR/one" /dev/dst/data
	put "$BATS_TEST_TMPDIR/two" /dev/dst/data 10
	restore_link a init
	ns=b in_sync
	got "$BATS_TEST_TMPDIR/one" /dev/dst/data
	got "$BATS_TEST_TMPDIR/two" /dev/dst/data 10
	ns=b stop data
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	# Move the volume back to machine a.
	ns=a volume_gone_later data
	ns=a dst volume assemble data export:disk-a "dst://$b/disk-b" "dst://$c/disk-c"
	got "$BATS_TEST_TMPDIR/two" /dev/dst/data 10
	ns=a stop data
}

# These are the steps that the how-to gives for a disk replacement.
@test "a pair: a new disk in the export of either machine gets all data" {
	machines
	ns=a volume data export:disk-a "dst://$b/disk-b" --witness "dst://$c/disk-c" --policy mirror --grace 2
	ns=a in_sync
	numbered "$BATS_TEST_TMPDIR/one" 8
	put "$BATS_TEST_TMPDIR/one" /dev/dst/data
	disk d 32 > /dev/null
	disk e 32 > /dev/null
	mkfs.ext4 -q /dev/e
	ns=a dst export remove --force disk-a
	ns=a exported disk-a /dev/d --listen "dst://$a"
	ns=a in_sync
	got "$BATS_TEST_TMPDIR/one" /dev/dst/data
	ns=b dst export remove --force disk-b
	ns=b exported disk-b /dev/e --listen "dst://$b"
	ns=a retry 30 node_is data 1 state rejected
	ns=a dst node replace data 1 "dst://$b/disk-b" --overwrite
	ns=a in_sync
	ns=a stop data
	got "$BATS_TEST_TMPDIR/one" /dev/d
	got "$BATS_TEST_TMPDIR/one" /dev/e
}
volume_gone_later() { defer _volume_gone "$1" "${ns:-init}"; }
