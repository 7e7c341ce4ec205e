# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A backup writes to a remote disk (1 Gbit/s, 0.2 ms) with 32 requests of 1 MiB at a time. A database on the same CPU reads 4 KiB.
# The goal is the time that two of the large requests take on the link.
# systems: dst nvme
wire 200 1
blank 0
single /dev/sim0
timed "$dev" 10 read
figure "a read alone" "$p50" us
load --rw=write --zero_buffers --bs=1M --iodepth=32 --offset=1G --time_based --runtime=3500ms &
sleep 0.5
traffic sim0 timed "$dev" 10 read pause=20
wait $!
figure "a read beside the stream, p99" "$p99" us '<=' 20000
figure "the stream" "$seen" MB/s '>=' 100
