# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Less common sizes, loads and commands, on a written mirror of 30G with the NVMe disks of `first-hour`.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

# rate LABEL FIO-OPTION..., stream LABEL FIO-OPTION...: each reports a figure of a short load
rate() {
	load --zero_buffers --time_based --runtime=300ms "${@:2}"
	figure "$1" "$iops" "a second"
}
stream() {
	load --zero_buffers "${@:2}"
	figure "$1" "$mbs" MB/s
}
# command_time LABEL COMMAND...
command_time() {
	took "${@:2}" &> /dev/null
	figure "$1" "$us" us
}
small_files() {
	local n
	for n in {1..300}; do echo "$n" > "/mnt/$n"; sync "/mnt/$n"; done
}

ssds NVMe 31
whole 30 /dev/sim{0,1}
make_written
random 32 --number_ios=30000
rate "random writes of 4 KiB that begin at any sector, depth 32" --rw=randwrite --bs=4k --blockalign=512 --iodepth=32
rate "writes to the same 4 KiB, depth 32" --rw=write --bs=4k --size=4k --iodepth=32
rate "sequential writes of 512 bytes, depth 32" --rw=write --bs=512 --iodepth=32
rate "16 threads that each write and fsync" --ioengine=psync --rw=randwrite --bs=8k --fsync=1 --numjobs=16 --group_reporting
load --zero_buffers --rw=write --bs=64k --number_ios=10 --thinktime=2s
figure "a write of 64 KiB after a pause of 2 s, the slowest of 10" "$p99" us
stream "8 streams of 128 KiB" --rw=write --bs=128k --numjobs=8 --group_reporting --size=32M --offset_increment=1G
stream "a stream of writes of 16 MiB" --rw=write --bs=16M --size=256M
stream "a stream of reads of 128 KiB" --rw=read --bs=128k --size=128M --offset=9G
command_time "blkdiscard --zeroout of 10G" blkdiscard --force --zeroout --offset 10G --length 10G "$dev"
mkfs.ext4 -q -F -J size=64 -E nodiscard "$dev"
mount -o noinit_itable "$dev" /mnt
command_time "300 small files with fsync, on ext4" small_files
umount /mnt
random 32 --number_ios=3000
command_time "a stop after random writes" down

ssds NVMe 11
whole 10 /dev/sim{0,1}
make_written
sleep 30
leave
random_for 8 10 --rate_iops=3000
sleep 10
come_back
figure "10G: the resync after 117 MiB of random writes" $((got >> 10)) MiB
