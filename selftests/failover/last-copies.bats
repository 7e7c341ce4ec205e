#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A primary that lacks only some extents steps down only for a standby that reaches all of them.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines

export BATS_TEST_TIMEOUT=400

# spread: v lies on a, b, c and d, and has the data of $old. Extent $both is on c and d, and $own on a. b is a standby.
spread() {
	local i nodes
	policies spread
	dm=1 size=20 machines a b c d w
	on a volume create v --policy spread --size 20M export:a "$(at b)" "$(at c)" "$(at d)" --witness "$(at w)" --failover 10
	patterns 20
	put "$old" "$(device a)"
	ns=a quiet v
	for i in {0..19}; do
		nodes=$(on a map v $((i << 11)) --json | jq -r '[.legs[].node] | sort | join("")')
		[ "$nodes" != 23 ] || both=$i
		[[ $nodes != 0* ]] || own=$i
	done
	[ "$both" ] && [ "$own" ]
	on b volume attach v
	all_well a b
}
reads_on() { dd if="$(device "$1")" of=/dev/null bs=4k count=1 skip=$(($2 << 8)) iflag=direct status=none; }

# bats test_tags=slow
@test "a primary keeps serving the other extents if no standby reaches the last copies, and can give them up" {
	warning_allow "can't take over now"
	spread
	power_off c d
	sleep 60
	has_role a primary
	reads_on a "$own"
	refused "no standby would take over" on a volume demote v
	on a volume stop v --force
	on b volume stop v
	on a volume recover v export:a "$(at b)" "$(at w)" --force-quorum --accept-data-loss
	on b volume attach v
	not reads_on a "$both"
	sleep 15
	on a volume demote v --force
	becomes b primary
	reads_on b "$own"
	not reads_on b "$both"
}

# bats test_tags=slow
@test "a primary stays if the disks with the last copies fail or hang behind exports that answer" {
	spread
	dm_fail c
	dmsetup suspend --noudevsync --noflush d
	defer dmsetup resume --noudevsync d
	background dd if=/dev/zero of="$(device a)" bs=4k count=1 seek=$((both << 8)) oflag=direct status=none
	defer _all_stopped
	sleep 70
	has_role a primary
	reads_on a "$own"
}

@test "a standby that reaches the last copies takes over from a primary that does not" {
	spread
	cut_link a c
	cut_link a d
	becomes b primary 90
	got "$old" "$(device b)"
}
