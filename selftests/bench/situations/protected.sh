# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A written mirror of 100G on the disks of `first-hour`, beside peers that have checksums too: each of their disks is dm-integrity
# with CRC32C, and all its tags are cached. With its bitmap in place of its journal, dm-integrity sums the marked regions again after
# a crash. Random requests have 4 KiB and depth 32, and those of a stream 1 MiB. DRBD's fdatasync does not wait for the far disk.
# systems: dst dst-off md drbd md-journal md-bitmap drbd-journal drbd-bitmap
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

# protect N: makes /dev/mapper/sumN of /dev/simN. The discard gives each block a valid tag
protect() {
	local options=(internal_hash:crc32c block_size:4096 buffer_sectors:8 fix_padding allow_discards)
	table "sum$1" "0 $((101 << 21)) integrity /dev/sim$1 0 4 $integrity ${#options[@]} ${options[*]}"
	blkdiscard --force "/dev/mapper/sum$1" 2> /dev/null
}
# rate LABEL VALUE UNIT
rate() { figure "$model: $1" "$2" "$3"; }

echo $((400 << 20)) > /sys/module/dm_bufio/parameters/max_cache_size_bytes
for model in SATA NVMe; do
	ssds "$model" 102 "zeroes 1"
	disks=(/dev/sim{0,1})
	[ -z "${integrity-}" ] || { protect 0; protect 1; disks=(/dev/mapper/sum{0,1}); }
	whole 100 "${disks[@]}"
	make_written
	load --ioengine=psync --rw=write --bs=8k --size=16M --zero_buffers --fdatasync=1
	rate commits "$iops" "a second"
	random 32 --number_ios=40000
	random_for 32 500ms --ramp_time=300ms
	rate "random writes" "$iops" "a second"
	random 32 --number_ios=20000 --rw=randread
	rate "random reads" "$iops" "a second"
	for depth in 1 16; do
		load --rw=write --bs=1M --zero_buffers --iodepth=$depth --offset=${depth}G --size=512M --end_fsync=1
		rate "a stream of writes, depth $depth" "$mbs" MB/s
	done
	down
	eventually remove_tables
done
