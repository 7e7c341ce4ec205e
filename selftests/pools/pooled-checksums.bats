#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums of volumes in pools: their switch, their room, clones and rollbacks.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# shows MACHINE FILTER: the filter of jq is true for v there
shows() { on "$1" volume show v --json | jq -e "$2"; }
# rot MACHINE OFFSET: damages that block of v in its copy
rot() { raw=1 spoil "$(on "$1" pool show v --json | jq -r ".copies[0].device")" $(((1 << 20) + $2)) 4096; }

@test "the switch reaches the primary and its standby" {
	pools a b w
	on b volume create v --size 20M --on a,b --witness-on w --failover 10 --checksums off
	all_well a b
	shows a '.checksums == false'
	tells b 'checksums: off'
	on b volume set v --checksums on
	shows a .checksums
	retry 30 shows b .checksums
}

@test "a copy has room for its checksums after a growth and a shrink, and gets it by the advice" {
	local copy
	pools a
	on a volume create v --size 130M --on a
	fill a
	on a volume resize v --size 142M
	shows a '.nodes[0].checksums_lack == 0'
	on a volume resize v --size 134M --shrink --accept-data-loss
	shows a '.nodes[0].checksums_lack == 0'
	copy=$(copy_of a)
	refused 'may have data beyond' on a copy shrink "$copy" --size 136M
	# DST 1.0 has made copies of that size.
	on a volume set v --checksums off
	on a copy shrink "$copy" --size 136M
	crash a
	restore a
	on a volume set v --checksums on
	tells a 'lacks 1 MiB for the checksums'
	# shellcheck disable=SC2046 # the words of a command
	inside a $(on a status v --json | jq -r '.[0].problems[0].commands[0]')
	retry 60 shows a '.nodes[0].checksums_lack == 0 and .checksums_done == .checksums_total'
	intact a
}

# bats test_tags=slow
@test "a rollback and a clone take a damaged block of a snapshot from the other machine" {
	pools a b
	on a volume create v --size 8M --on a,b
	fill a
	rot a 8192
	rot b 65536
	ns=a quiet v
	on a snapshot create v one
	dd if=/dev/urandom of="$(device a)" bs=1M count=2 oflag=direct conv=fsync status=none
	on a snapshot rollback v one
	intact a
	on a volume scrub v --wait
	on a volume clone v@one c
	has_filling "$(device_of a c)"
	on a volume scrub c --wait
	equal repaired "$(on a node show c --json | jq -c 'map(.checksum_repaired)')" "[4096,4096]"
}

@test "a rollback stops at a block that no snapshot has right" {
	pools a
	on a volume create v --size 8M --on a
	fill a
	rot a 8192
	on a snapshot create v one
	dd if=/dev/urandom of="$(device a)" bs=1M count=2 oflag=direct conv=fsync status=none
	run -1 on a snapshot rollback v one
	[[ $output == *"can't read 64k of the snapshot"* ]]
}

# bats test_tags=slow
@test "a rollback goes on without a machine that can't clone its snapshot" {
	local m lv
	warning_allow 'trying again with the snapshot' 'NOT backed up'
	pools a b
	on a volume create v --size 8M --on a,b
	for m in b a; do
		fill a
		on a snapshot create v "bad-$m"
		lv=$(on "$m" pool show --json | jq -r --arg name "bad-$m" '.snapshots[] | select(.snapshot == $name).device')
		DM_DISABLE_UDEV=1 lvchange -An --devices "${pv[$m]}" -prw "$lv"
		DM_DISABLE_UDEV=1 lvchange --devices "${pv[$m]}" -ay -K "$lv"
		raw=1 spoil "$lv" 0 1048576
		dd if=/dev/urandom of="$(device a)" bs=1M count=2 oflag=direct conv=fsync status=none
		run -0 on a snapshot rollback v "bad-$m"
		[[ $output == *"trying again"* ]]
		intact a
		not grep rollback- <<< "$(lvs "${_only_loops[@]}" -o lv_name 2> /dev/null)"
	done
}
