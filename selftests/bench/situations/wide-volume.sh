# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A stripe over 64 remote disks with volatile caches, 10 ms away. At the end, one disk that gets no write takes 200 ms for a flush.
# systems: dst
wire 10000 100
nodes=()
for n in {1..64}; do disk "d$n" 8 cache_size=1 hw_queue_depth=32; done
pace d64 0 0
for name in /dev/d{1..63} /dev/mapper/d64; do exported "$name"; nodes+=("$url"); done
flushes() { awk '{ n += $16 } END { print n }' /sys/block/d[0-9]*/stat; }

took dstctl volume create v --policy stripe "${nodes[@]}"
figure "create" "$us" us '<=' 2000000
dstctl volume stop v
took dstctl volume assemble v "${nodes[@]}"
figure "assemble" "$us" us '<=' 2000000
blkdiscard --zeroout --length 1M "$dev"
timed "$dev" 1 fsync
before=$(flushes)
timed "$dev" 10 write fsync
figure "flushes for one write+fsync" $((($(flushes) - before) / 10)) disks '<=' 1
pace d64 0 0 200
timed "$dev" 10 write fsync
figure "write+fsync beside the slow disk" "$p50" us '<=' 21000
