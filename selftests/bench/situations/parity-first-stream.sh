# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A backup streams into a new volume with 4+2. The disks, the link and md are those of `parity-io`. The link allows 797 MB/s. The
# goal is 700 MB/s without checksums, and 85 % of that with them.
# systems: dst dst-off md
wire 200 10
n=0
# stream LABEL GOAL FIO-OPTION...
stream() {
	local disks=() i
	for i in {1..6}; do
		disk d$((++n)) 180
		disks+=("/dev/d$n")
	done
	array 192 4 "${disks[@]}"
	load --rw=write --bs=1M --size=192M --end_fsync=1 "${@:3}"
	figure "$1" "$mbs" MB/s ${2:+'>=' "$2"}
	down
	rmdir "${disks[@]/#\/dev//sys/kernel/config/nullb}"
}
stream "through the page cache" 595 --direct=0 --ioengine=psync
for depth in 1 4 16; do stream "direct, depth $depth" "" --iodepth=$depth; done
