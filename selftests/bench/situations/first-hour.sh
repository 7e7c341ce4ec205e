# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror of a local disk and one that is 0.2 ms away, at 10 Gbit/s. Each request takes 0.1 ms. A SATA disk moves 500 MB/s, has no
# command for zeroes, and needs 1 ms more for a flush. An NVMe disk moves 2000 MB/s, and its zeroes and flushes cost nothing more. In
# pools, DST is the volume of the quick start, and md and DRBD lie on thin volumes. Both skip their first sync. Random writes have
# 4 KiB. The goal is a share of the better one of md and DRBD.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

stream() { load --rw=write --bs=1M --zero_buffers --offset=50G --size=256M; }
# row LABEL VALUE UNIT PERCENT
row() { figure "$model, $1" "$2" "$3" '>=' "$4%"; }

in_pools() {
	ssds "$model" 110
	pooled 100 /dev/sim{0,1}
	stream
	row "new, in pools: 1 MiB in order" "$mbs" MB/s 75
	random_for 32 10
	row "new, in pools: random, depth 32, first 10 s" "$iops" "a second" 90
	unpool
}
sparse_image() {
	ssds "$model" 110
	pooled 100 /dev/sim{0,1}
	mkfs.ext4 -q -F -J size=64 "$dev"    # the disks keep the journal in memory
	mount -o noinit_itable "$dev" /mnt
	truncate -s 90G /mnt/image
	dev=/mnt/image random_for 32 1 --ramp_time=10 --fallocate=none
	row "new, in pools: a sparse image on ext4, after 10 s" "$iops" "a second" 90
	umount /mnt
	unpool
}
# SATA has cheap zeroes only in a pool.
far_away() {
	ssds "$model" 110
	if [ "$model" = SATA ]; then pooled 100 /dev/sim{0,1}; else whole 100 /dev/sim{0,1}; fi
	wire 10000 10
	stream
	row "new, a copy 10 ms away: 1 MiB in order" "$mbs" MB/s 75
	wire 200 10
	if [ "$model" = SATA ]; then unpool; else down; fi
}
# By default, md's first sync moves 200 MB/s.
after_a_pause() {
	ssds "$model" 101
	whole 100 /dev/sim{0,1}
	random 32 --number_ios=500
	sleep 540
	random 32 --number_ios=2000
	row "new, whole disks: random, depth 32, after 500 writes and 9 min" "$iops" "a second" 90
	down
}
# written GIB LABEL. The command for zeroes only shortens the set-up.
written() {
	ssds "$model" $(($1 + $1 / 100)) "zeroes 1"
	whole "$1" /dev/sim{0,1}
	make_written
	random_for 1 1 --ramp_time=10
	row "$2: random, depth 1, after 10 s" "$iops" "a second" 90
	random_for 32 300ms --ramp_time=300ms
	row "$2: random, depth 32, after that" "$iops" "a second" 75
	down
}
large_pools() {
	ssds "$model" 4200
	pooled 4096 /dev/sim{0,1}
	random 32 --number_ios=5000
	row "4T, new, in pools: random, depth 32, first 5000" "$iops" "a second" 90
	unpool
}

for model in SATA NVMe; do
	in_pools
	sparse_image
	far_away
	after_a_pause
	written 100 written
done
for model in SATA NVMe; do
	large_pools
	written 4096 "4T, written"
done
