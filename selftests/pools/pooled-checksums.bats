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
export BATS_TEST_TIMEOUT=1500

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

# as_of_first_release PRIMARY MACHINE...: v of 134M has the copies that DST 1.0 would have made
as_of_first_release() {
	local m
	on "$1" volume set v --checksums off
	for m; do on "$m" copy shrink "$(copy_of "$m")" --size 136M; done
	crash "$@"
	restore "$@"
	becomes "$1" primary
	on "$1" volume set v --checksums on
	tells "$1" 'lacks 1 MiB for the checksums'
}
is_protected() { retry 60 shows a '([.nodes[].checksums_lack] | add) == 0 and .checksums_done == .checksums_total'; }

@test "a copy has room for its checksums after a growth and a shrink, and gets it by the advice" {
	pools a
	on a volume create v --size 130M --on a
	fill a
	on a volume resize v --size 142M
	shows a '.nodes[0].checksums_lack == 0'
	on a volume resize v --size 134M --shrink --accept-data-loss
	shows a '.nodes[0].checksums_lack == 0'
	refused 'may have data beyond' on a copy shrink "$(copy_of a)" --size 136M
	as_of_first_release a
	# shellcheck disable=SC2046 # the words of a command
	inside a $(on a status v --json | jq -r '.[0].problems[0].commands[0]')
	is_protected
	intact a
}

# bats test_tags=slow
@test "the timer makes room for the checksums of a volume of 1.0, and tries again later if a pool is full" {
	local room
	pools a b
	on a volume create v --size 130M --on a,b
	fill a
	on a volume resize v --size 134M
	as_of_first_release a b
	retry 60 shows a '.health == "healthy"'
	room=$(on b pool show --json | jq .pool.free)
	on b copy create filler --uuid "$(< /proc/sys/kernel/random/uuid)" --size $((room >> 20))M
	run -0 tick a
	[[ $output == *room* ]]
	tells a 'lacks 1 MiB for the checksums'
	run -0 tick a
	equal "output of the next run" "$output" ""
	on b copy remove "$(on b pool show --json | jq -r '.copies[].name | select(startswith("filler"))')" --accept-data-loss
	sleep 601
	tick a
	is_protected
	shows a ".size == $((134 << 20))"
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
