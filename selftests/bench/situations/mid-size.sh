# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Random writes of 4 KiB at depth 32 to a written mirror on the SATA disks of `first-hour`, at sizes between the two that it has. The
# goal for DST is four times DRBD, and without checksums 90 % of md. The cache of this machine has the checksums of 200G.
# systems: dst dst-off md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

for size in 500:500G 1024:1T; do
	ssds SATA $((${size%:*} * 101 / 100)) "zeroes 1"
	whole "${size%:*}" /dev/sim{0,1}
	make_written
	random 32 --number_ios=40000
	random_for 32 300ms --ramp_time=300ms
	figure "${size#*:}" "$iops" "a second" '>=' 29200
	down
done
