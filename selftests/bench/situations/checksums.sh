# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# The disks and the link of `first-hour`, with further loads on which checksums have an effect. A write of 512 bytes must first read
# its block. A read whose sum is not cached takes a second request of the disk. The last row of `first-hour` for each size is too
# short to meet a write-back of the table. One row here is long enough. On this small machine, the write-back comes every 1.5 s.
# systems: dst dst-off
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

row() { figure "$model, $1" "$iops" "a second"; }
# written GIB LABEL
written() {
	ssds "$model" $(($1 + $1 / 100)) "zeroes 1"
	whole "$1" /dev/sim{0,1}
	make_written
	label=$2
}

for model in SATA NVMe; do
	written 100 written
	random 32 --number_ios=10000 --rw=randread
	row "$label: random reads, depth 32"
	random 32 --number_ios=20000
	if [ "$model" = SATA ]; then
		random_for 32 4500ms
		row "$label: random, depth 32, across a write-back of the table"
	fi
	random_for 1 1 --bs=512
	row "$label: writes of 512 bytes, depth 1"
	random_for 32 200ms --bs=512
	row "$label: writes of 512 bytes, depth 32"
	down

	ssds "$model" 2150
	pooled 2048 /dev/sim{0,1}
	random 32 --number_ios=5000
	row "2T, new, in pools: random, depth 32, first 5000"
	unpool

	written 2048 "2T, written"
	random_for 1 1 --ramp_time=10
	row "$label: random, depth 1, after 10 s"
	random_for 32 300ms --ramp_time=300ms
	row "$label: random, depth 32, after that"
	# Only the blocks of these writes have sums here: see make_written.
	random 32 --number_ios=3000
	poll=5 eventually is_clean
	echo 2 | tee /proc/sys/vm/drop_caches{,,} > /dev/null
	seed=$((seed - 1))
	random 32 --number_ios=3000 --rw=randread
	row "$label: random reads, depth 32, with an empty cache"
	down
done

# The table is written back early when half of the cache has changed. This machine is just too small to avoid that.
[ "$system" = dst ] || exit 0
echo 512 > /sys/module/dstblk/parameters/checksum_cache_mb
model=SATA seed=0
written 100 written
random 32 --number_ios=20000
random_for 32 4500ms
row "$label: the same write-back with a cache of 512 MiB, as with 4 GiB of memory"
