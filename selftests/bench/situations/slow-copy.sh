# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror of three copies: one local, two 0.2 ms away. One disk still works, but each write and flush takes 200 ms. The mirror gets
# 20 s of writes to notice that. The goal is twice the healthy time.
# systems: dst md
wire 200 10
for name in a b c; do disk $name 258 cache_size=16; pace $name 0 0; done
mirror /dev/mapper/{a,b,c}
declare -A healthy
# measure STATE: reports p99 for each kind of write
measure() {
	local kind
	load --rw=randwrite --size=4M --fsync=1 --ioengine=psync --time_based --runtime=20s --rate_iops=20
	for kind in "write:30 write spread=4" "write+fsync:30 write fsync spread=4" "first write:3 write stride=70"; do
		# shellcheck disable=SC2086 # words
		timed "$dev" ${kind#*:}
		kind=${kind%:*}
		if [ "$1" = healthy ]; then
			healthy[$kind]=$p99
			figure "healthy: $kind, p99" "$p99" us
		else
			figure "$1: $kind, p99" "$p99" us '<=' $((2 * healthy[$kind]))
		fi
	done
}
measure healthy
pace c 0 200
measure "slow remote disk"
pace c 0 0
[ "$system" != dst ] || dstctl volume wait v --until active --timeout 600 > /dev/null
sleep 30
pace a 0 200
measure "slow local disk"
