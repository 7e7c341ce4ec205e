# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror of three copies: one local, two 0.2 ms away. A remote read takes 0.31 ms. First the local disk takes 50 ms for each read.
# Then it is fast again, but 2 % of the reads of each disk are 100 ms late.
# systems: dst md
wire 200 10
for name in a b c; do disk $name 66; pace $name 0 0; done
mirror /dev/mapper/{a,b,c}
timed "$dev" 500 read spread=64
figure "healthy: p99" "$p99" us

pace a 50 0
timed "$dev" 1000 read spread=64
figure "slow local disk, depth 1: p99" "$p99" us '<=' 620
load --rw=randread --size=64M --iodepth=16 --number_ios=3000
figure "slow local disk, depth 16: p99" "$p99" us '<=' 620
figure "slow local disk, depth 16: reads" "$iops" "a second"

at=0
for name in a b c; do
	at=$((at + 32768))
	table $name "0 $at linear /dev/$name 0" "$at 2624 delay /dev/$name $at 100 /dev/$name $at 0" \
		"$((at + 2624)) $(((66 << 11) - at - 2624)) linear /dev/$name $((at + 2624))"
done
sleep 30
timed "$dev" 3000 read spread=64
figure "2 % late: p99" "$p99" us '<=' 5000
figure "2 % late: reads" "$rate" "a second" '>=' 2500
