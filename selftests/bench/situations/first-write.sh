# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror of a local disk and one that is 10 ms away, at 10 Gbit/s. Programs write to places that were idle for some seconds. The
# goal is one round trip for each write.
# systems: dst md drbd
wire 200 10
for name in a b; do disk $name 514 cache_size=16; done
used="0:100 $(seq -f %g:1 130 65 455)"
mirror /dev/{a,b}
wire 10000 10
timed "$dev" 20 write
figure "a write to a busy region" "$p50" us
timed "$dev" 7 write stride=65
figure "a write to an idle region" "$p50" us '<=' 11000
sleep 20
load --rw=write --bs=1M --size=100M --ramp_time=300ms
figure "sequential writes of 1 MiB, depth 1" "$mbs" MB/s '>=' 85
