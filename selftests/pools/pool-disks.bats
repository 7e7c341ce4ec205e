#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The disks of a pool, as docs/user/howto-pool-disks.md describes them.
# shellcheck disable=SC2034 # the libraries use mib and pv
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/parity
load ../lib/pools

export DM_DISABLE_UDEV=1
_only_loops=(--config 'devices/global_filter=["a|/loop|","a|/sim|","a|/checked|","r|.*|"]')

# with_disks MIB...: makes /dev/sim0 and so on. Machine a has its pool on the first one, with v and a snapshot
with_disks() {
	local n=0 mib
	requires module simdisk
	modprobe simdisk
	for mib; do sim_disk $((n++)); done
	hosts a
	pv[a]=/dev/sim0
	pool a
	on a volume create v --size 8M --on a
	fill a
	on a snapshot create v monday
}
pool_field() { on a pool show --json | jq -r ".pool.$1"; }
disks_are() { equal disks "$(pool_field 'disks | join(" ")')" "$*"; }
overwrite() {
	set -- "$(device_of a "$1")"
	dd if=/dev/urandom of="$1" bs=1M count="$(blockdev --getsize64 "$1")B" oflag=direct conv=fsync status=none
}
remove_devices() {
	dmsetup ls | awk '/^dst_a-/ { print $1 }' | xargs -rn 1 dmsetup remove --noudevsync 2> /dev/null
}
power_cut() {
	local n
	for n; do sim "$n" off 100; done
	on a volume stop v --force
	on a export remove "$(on a export list | awk '/dst-/ { print $1 }')" --force
	retry 10 remove_devices
	for n; do sim "$n" on; done
	restore a
}
# The metadata and its spare are smaller.
moves_data() { [ "$(dmsetup table --target mirror | awk '$4 == "mirror" && $3 > 32768')" ]; }
# replacing N M: starts to replace a disk by a slow one, and waits until the data is being copied
replacing() {
	sim "$2" rate 3
	background nsenter -t "$(< "$BATS_TEST_TMPDIR/a.pid")" -m -u -n dstctl pool replace "/dev/sim$1" "/dev/sim$2" &> "$BATS_TEST_TMPDIR/said"
	for _ in {1..30}; do sleep 2; ! moves_data || break; done
	sleep 2
	moves_data || { cat "$BATS_TEST_TMPDIR/said"; return 1; }
}

# bats test_tags=slow
@test "a pool uses added and enlarged disks to their end, and refuses those that do not fit" {
	with_disks 64 64 32
	size=$(pool_field size)
	refused 'sectors of 4096 bytes, and /dev/sim0 of 512' on a pool add "$(loop_disk 4kn 64M --sector-size 4096)"
	refused 'pool replace /dev/sim0 NEW-DISK.*machine evacuate' on a pool remove /dev/sim0
	refused 'sim2 is too small.*at least 61M' on a pool replace /dev/sim0 /dev/sim2
	refused 'not a disk of the pool' on a pool replace /dev/sim2 /dev/sim1
	on a pool add /dev/sim2
	on a pool remove /dev/sim2
	[[ $(on a pool remove /dev/sim2) == *"was not in the pool"* ]]
	on a pool add /dev/sim2 --overwrite
	sim 2 fail 3
	refused 'none of its data' on a pool add /dev/sim1
	on a pool remove /dev/sim2
	disks_are /dev/sim0
	sim 0 grow 16384
	on a pool add /dev/sim0
	equal size "$(pool_field size)" $((size + (8 << 20)))
	sim 0 grow 16384
	pool a
	equal size "$(pool_field size)" $((size + (16 << 20)))

	on a pool add /dev/sim1
	on a volume create x --size 40M --on a
	overwrite x
	on a snapshot create x full
	overwrite x
	on a snapshot delete x full
	on a volume create w --size $((($(pool_field free) >> 22) * 4 - 4))M --on a
	overwrite w
	refused 'the other disks lack' on a pool remove /dev/sim1
	on a status
	intact a
}

# bats test_tags=slow
@test "a disk leaves while the pool is used and grows, also after a kill and a power cut" {
	requires module dm_mirror
	with_disks 80 80 2048
	on a pool add /dev/sim1
	# The spare of the metadata moves first. LVM does not activate it at boot.
	sim 1 rate 1
	run -137 inside a timeout -s KILL 4 dstctl pool remove /dev/sim0
	lvs --all --devices /dev/sim0,/dev/sim1 -o name,devices | grep 'pmspare.*pvmove'
	power_cut 0 1
	sim 1 rate 0
	on a pool remove /dev/sim0
	power_cut 0 1
	on a pool remove /dev/sim0
	sim 0 fail 3
	intact a

	replacing 1 2
	kill -KILL "$background"
	fill a
	power_cut 1 2
	not moves_data
	intact a
	run ! on a status
	[[ $output == *'dstctl pool remove /dev/sim1'* ]]

	replacing 1 2
	refused 'another command' on a pool remove /dev/sim2
	fill a
	on a snapshot create v tuesday
	moves_data
	on a volume create w --size 1500M --on a
	sim 2 rate 0
	wait "$background"
	grep '^moving /dev/sim1: [0-9]* %' "$BATS_TEST_TMPDIR/said"
	sim 1 fail 3
	disks_are /dev/sim2
	intact a
	has_filling "$(on a snapshot open v tuesday)"
	on a status
}

@test "a replacement leaves the spare of the metadata inactive, as a repair by LVM needs it" {
	requires module dm_mirror
	with_disks 80 80
	on a pool replace /dev/sim0 /dev/sim1
	equal "active spares" "$(dmsetup ls | grep -c pmspare)" 0
	intact a
}

# bats test_tags=slow
@test "a move stops at an error of either disk, which pvmove would ignore" {
	requires module dm_mirror
	with_disks 80 80
	replacing 0 1
	sim 0 bad $((60 * 2048)) 1
	on a config restore
	not wait "$background"
	grep 'sim0 has errors' "$BATS_TEST_TMPDIR/said"
	not moves_data
	refused 'sim0 has errors.*machine evacuate' on a pool remove /dev/sim0
	sim 0 mend 0

	replacing 0 1
	sim 1 fail 2 $((40 * 2048))
	not wait "$background"
	grep "can't write to /dev/sim1" "$BATS_TEST_TMPDIR/said"
	on a pool add /dev/sim0
	equal "active spares" "$(dmsetup ls | grep -c pmspare)" 0
	on a status
	on a pool remove /dev/sim1
	disks_are /dev/sim0
	intact a
}
