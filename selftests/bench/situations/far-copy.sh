# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A database commits every 2 ms on a local disk. An asynchronous copy is 50 ms away, at 1 Gbit/s. DST uses the policy `sites`, and
# DRBD its protocol A. The goal is the time of the local disk alone, plus a tenth.
# systems: dst drbd
wire 50000 1
for name in alone a b; do disk $name 66 cache_size=16; done
timed /dev/alone 20 write fsync
alone=$p99
distant /dev/a /dev/b
timed "$dev" 100 write fsync pause=2
timed "$dev" 1000 write fsync pause=2
figure "write+fsync, p99" "$p99" us '<=' $((alone * 11 / 10))
if [ "$system" = dst ]; then
	figure "lag of the copy" "$(dstctl node show v --json | jq '.[1].lag_ms * 1000')" us
	is_write_behind
fi
