# SPDX-License-Identifier: GPL-2.0
# shellcheck shell=bash
# Volumes with parity on the disks of selftests/sim/disk/simdisk.c, which exist only in virtual time. Node N is /dev/simN.
# shellcheck disable=SC2034,SC2154 # the tests and the other helpers share these variables

sim() { echo "$*" > /sys/module/simdisk/parameters/command; }
# sim_disk N: makes a disk of $mib MiB with a cache. With $thin, it allocates its space as it is written.
# Zeroes take space only with reserves=1. Otherwise a full disk stalls the journal.
sim_disk() {
	sim "$1" add $((${mib:-16} * 2048)) 1
	defer sim "$1" remove
	sim "$1" delay 50 200
	[ ! "${thin-}" ] || { sim "$1" thin 8 0 && sim "$1" reserve "${reserves:-0}"; }
}
# coded K M NODES [OPTION...]: creates v with 12 MiB or $size, and writes the 4 MiB of $old to it
coded() {
	local n
	requires module simdisk
	modprobe simdisk
	policies spread
	disks=()
	for ((n = 0; n < $3; n++)); do sim_disk $n && disks+=("/dev/sim$n"); done
	volume v --policy spread --param "data=$1" --param "parity=$2" --size "${size:-12M}" ${checksums:+--checksums "$checksums"} "${disks[@]}" "${@:4}"
	patterns 4
	put "$old" /dev/dst/v
}
# shard SECTOR SHARD: sets $node and $at to where that shard of a sector of v is. A large volume needs $data_offset
shard() {
	read -r node at < <(dstctl map v "$1" --json | jq -r ".legs[] | select(.shard == $2) | \"\(.node) \(.sector + ${data_offset:-2048})\"")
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
# gets_healthy [SECONDS]: the status finds no problem in that time
gets_healthy() {
	local n
	for ((n = 0; n < ${1:-200}; n += 10)); do dstctl status v > /dev/null && return; sleep 10; done
	dstctl status v
}
# spoil_shard SECTOR SHARD bad|garble
spoil_shard() { shard "$1" "$2" && if [ "$3" = bad ]; then sim "$node" bad "$at" 8; else sim "$node" garble "$at"; fi; }
# both N: writes that block of $new to v and to $old
both() { set_block "$1" && set_block "$1" "$old"; }
# spare N...: makes disks that become nodes of v later
spare() { local n; for n; do sim_disk "$n"; done; defer _volume_gone v init; }
# fill_up N...: these thin disks have no room left
fill_up() { local n; for n; do sim "$n" pool "$(< "/sys/kernel/debug/simdisk/$n/allocated")"; done; }
# set_back N...: these disks get the contents of their last "save"
set_back() { local n; for n; do sim "$n" off 0 && sim "$n" restore && sim "$n" on; done; }
# misses SECTOR SHARD BLOCK: the holder of that shard, $other, is suspended, and misses a write to that block
misses() {
	shard "$1" "$2"
	other=$node
	dstctl node suspend v "$other"
	both "$3"
}
# returns: node $other gets in sync again
returns() { dstctl node resume v "$other" && in_sync v "${1:-100}"; }
# soon SECONDS COMMAND...: it succeeds in that time. A request that hangs can't be killed, so this does not try
soon() {
	local pid n
	"${@:2}" 3>&- 4>&- &
	pid=$!
	for ((n = 0; n < $1 * 5; n++)); do
		kill -0 $pid 2> /dev/null || { wait $pid; return; }
		pause 0.2
	done
	echo "hangs: ${*:2}"
	return 1
}
# no_wrong FILE...: each block of v fails, or is as in one of the files. Sets $failing to the number of those that fail
no_wrong() {
	failing=$(python3 -S "$BATS_TEST_DIRNAME/../lib/blocks.py" compare /dev/dst/v "$@")
}
# restarts: v starts again, and all nodes get in sync
restarts() { stop v && again v "${disks[@]}" && in_sync v "${1:-100}"; }
