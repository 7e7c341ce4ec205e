# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A remote disk replaces the lost disk of a pair, and gets all data. The disks are faster than the link. The goal is 80 % of the link.
# Beside a program that writes 4 KiB fifty times a second it is 60 %. These writes may take twice as long as usual, plus 1 ms.
# systems: dst drbd
wire 200 10
[ "$system" = dst ] || large_buffers
big a random
has_begun() { awk '{ exit $7 <= 8192 }' "/sys/block/new$n/stat"; }
n=0
# Round trip in microseconds, Gbit/s, seconds for TCP to gain speed, seconds of a measurement
for kind in "200 10 0.1 0.2" "200 1 0.1 1" "10000 1 1 1" "10000 10 1 0.5" "50000 1 3 3" "50000 10 1 2"; do
	read -r rtt gbit ramp time <<< "$kind"
	n=$((n + 1)) kind="$(awk "BEGIN { print $rtt / 1000 }") ms, $gbit Gbit/s"
	wire "$rtt" "$gbit"
	# The last link holds more than this small machine gives to TCP by default.
	[ $((rtt * gbit)) -lt 500000 ] || large_buffers
	big new$n
	rebuild /dev/mapper/a /dev/mapper/new$n
	eventually has_begun
	sleep "$ramp"
	traffic new$n sleep "$time"
	figure "$kind, idle" "$seen" MB/s '>=' $((link * 80 / 100))
	dd if=/dev/zero of="$dev" bs=4k seek=$((15 << 18)) count=1 oflag=direct status=none
	traffic new$n load --rw=randwrite --offset=15G --size=1M --rate_iops=50 --time_based --runtime=$((${time%.*} + 1))s
	figure "$kind, busy" "$seen" MB/s '>=' $((link * 60 / 100))
	figure "$kind, p99 of the writes" "$p99" us '<=' $((2 * (rtt + 140) + 1000))
	down
	sleep 2    # a resync yields to recent requests
done
