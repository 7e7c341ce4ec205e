# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A database appends 8 KiB to its log, and calls fdatasync. It also writes 2000 random pages of 8 KiB a second. The mirror has 100G, on
# the disks of `first-hour`. One durable round trip allows 3200 commits a second on NVMe, and 770 on SATA. The goal is 2400
# without checksums, and 85 % of that with them.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

for model in NVMe SATA; do
	ssds "$model" 101 "zeroes 1"
	whole 100 /dev/sim{0,1}
	make_written
	random_for 4 13 --bs=8k --rate_iops=2000 --offset=1G &
	sleep 10
	load --ioengine=psync --rw=write --bs=8k --size=16M --zero_buffers --fdatasync=1 --time_based --runtime=2
	wait $!
	goal=('>=' $((2400 * 85 / 100)))
	[ "$model" = NVMe ] || goal=()
	figure "$model: commits" "$iops" "a second" "${goal[@]}"
	down
done
