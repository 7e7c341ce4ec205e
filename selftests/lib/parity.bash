# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=bash
# Volumes with parity on the disks of selftests/sim/disk/simdisk.c, which exist only in virtual time. Node N is /dev/simN.
# shellcheck disable=SC2034,SC2154 # the tests and the other helpers share these variables

sim() { echo "$*" > /sys/module/simdisk/parameters/command; }
# sim_disk N: makes a disk of $mib MiB with a cache. With $thin, it allocates its space as it is written
sim_disk() {
	sim "$1" add $((${mib:-16} * 2048)) 1
	defer sim "$1" remove
	sim "$1" delay 50 200
	[ ! "${thin-}" ] || sim "$1" thin 8 0
}
# coded K M NODES [OPTION...]: creates v with 12 MiB or $size, and writes the 4 MiB of $old to it
coded() {
	local n
	requires module simdisk
	modprobe simdisk
	policies spread
	disks=()
	for ((n = 0; n < $3; n++)); do sim_disk $n && disks+=("/dev/sim$n"); done
	volume v --policy spread --param "data=$1" --param "parity=$2" --size "${size:-12M}" "${disks[@]}" "${@:4}"
	patterns 4
	put "$old" /dev/dst/v
}
# shard SECTOR SHARD: sets $node and $at to where that shard of a sector of v is
shard() {
	read -r node at < <(dstctl map v "$1" --json | jq -r ".legs[] | select(.shard == $2) | \"\(.node) \(.sector + 2048)\"")
}
# power_cut: all disks lose their power and their caches, and v crashes
power_cut() {
	local n
	for n in "${!disks[@]}"; do sim "$n" off 100; done
	dstctl volume stop v --force
	for n in "${!disks[@]}"; do sim "$n" on; done
}
# except N...: prints the other disks
except() { local n; for n in "${!disks[@]}"; do [[ " $* " == *" $n "* ]] || echo "${disks[n]}"; done; }
# block N [FILE]: prints that block of 4 KiB of v, or of the file. set_block N [FILE]: writes that of $new to it
block() { timeout 60 dd if="${2:-/dev/dst/v}" bs=4k skip="$1" count=1 iflag=direct status=none; }
set_block() { dd if="$new" of="${2:-/dev/dst/v}" bs=4k skip="$1" seek="$1" count=1 oflag=direct conv=notrunc status=none; }
# consistent: all nodes get in sync, data and parity agree, and the status finds no problem
consistent() { in_sync v 120 && dstctl volume scrub v --wait && { retry 70 dstctl status v > /dev/null || dstctl status v; }; }
