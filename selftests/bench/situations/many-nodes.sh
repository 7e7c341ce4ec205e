# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Two copies are spread over 3 or 64 remote disks, behind one link of 10 Gbit/s and 0.2 ms. A program writes 4 KiB. An idle region
# should cost the same with both. A first write also sends a record to each disk, so its goal is twice the time.
# systems: dst
wire 200 10
nodes=()
for n in {1..64}; do disk "d$n" 24 hw_queue_depth=32; exported "/dev/d$n"; nodes+=("$url"); done
requests() { awk '{ n += $5 } END { print n }' /sys/block/d[0-9]*/stat; }
for n in 3 64; do
	create_unwritten spread --size 16M "${nodes[@]:0:n}"
	timed "$dev" 7 write stride=2 pause=100
	figure "$n nodes: an unwritten extent" "$p50" us ${first:+'<=' $((2 * first))}
	first=$p50
	sleep 10
	timed "$dev" 1 write at=14 pause=100
	before=$(requests)
	timed "$dev" 6 write stride=2
	figure "$n nodes: an idle region" "$p50" us ${idle:+'<=' $((idle * 21 / 20))}
	figure "$n nodes: each of these writes" $((($(requests) - before) / 6)) requests '<=' 4
	idle=$p50
	# In virtual time, the RCU of Linux 7.3 spins for ever when 64 sessions end at once.
	((n == 64)) || down
done
