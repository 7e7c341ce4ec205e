# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# The first writes to a new mirror of 100G on whole disks. The SSDs and the link are those of `first-hour`. A hard disk moves 200 MB/s,
# seeks for 6 ms, and has no command for zeroes. A stream has direct writes of 1 MiB, and is timed after its first 64 MiB.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

# stream MODEL MICROSECONDS DEPTH LABEL [GOAL...]
stream() {
	local writes=(--rw=write --bs=1M --zero_buffers --iodepth="$3")
	ssds "$1" 101
	whole 100 /dev/sim{0,1}
	wire "$2" 10
	load "${writes[@]}" --offset=50G --size=64M
	load "${writes[@]}" --offset=$((50 * 1024 + 64))M --size=256M
	figure "$4" "$mbs" MB/s "${@:5}"
	wire 200 10
	down
}
stream HDD 200 1 "hard disks: a stream, depth 1" '>=' 75
stream HDD 200 16 "hard disks: a stream, depth 16"
stream SATA 200 1 "SATA: a stream, depth 1"
stream SATA 200 16 "SATA: a stream, depth 16"
stream SATA 10000 1 "SATA, a copy 10 ms away: a stream, depth 1" '>=' 70

ssds NVMe 101
whole 100 /dev/sim{0,1}
wire 10000 10
sleep 3
timed "$dev" 21 write stride=1000
figure "NVMe, a copy 10 ms away: a write of 4 KiB" "$p50" us '<=' 35000
