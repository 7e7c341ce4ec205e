# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror on the NVMe disks of `first-hour` takes 500 random writes of 4 KiB a second. After 20 s, its remote disk is away for a
# minute, and misses 117 MiB. A figure is what that disk writes until it is in sync again, with metadata. For md it is what the bitmap
# has. Without checksums, the goal is twice what was missed. With them it is that divided by 85 %. Then the disk is 10 ms away. Within
# 3G, each region has about ten of the writes.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

for size in 100:100G 2048:2T; do
	ssds NVMe $((${size%:*} * 101 / 100))
	whole "${size%:*}" /dev/sim{0,1}
	summed=1 make_written
	random_for 8 20 --rate_iops=500
	leave
	random_for 8 60 --rate_iops=500
	sleep 10
	took come_back
	figure "${size#*:}: the resync" $((got >> 10)) MiB '<=' 275
	[ "$system" = md ] || figure "${size#*:}: its time" "$us" us
	down
done

[ "$system" != md ] || return 0
wire 10000 10
ssds NVMe 101
whole 100 /dev/sim{0,1}
make_written
for span in 100 3; do
	leave
	random_for 8 60 --rate_iops=500 --size=${span}g
	sleep 10
	took come_back
	figure "10 ms away, writes within ${span}G: its time" "$us" us
	sleep 60
done
down
