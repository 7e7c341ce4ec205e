# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A database commits on a mirror of a local disk and one that is 10 ms away. Both disks have a volatile cache. The goals are whole
# round trips, plus 1.5 ms. An append on ext4 needs three: for the data, the journal and the commit block. DRBD ends an fsync
# without waiting for the other machine.
# systems: dst md drbd
wire 200 10
for name in a b; do disk $name 66 cache_size=16; done
mirror /dev/{a,b}
wire 10000 10
trips() { figure "$1" "$p50" us '<=' $(($2 * 10000 + 1500)); }
timed "$dev" 100 write dsync; trips "write with O_DSYNC" 1
timed "$dev" 100 fsync; trips "fsync with nothing to flush" 0
timed "$dev" 100 write fsync; trips "write+fsync" 1
mkfs.ext4 -q -F -b 4096 -E nodiscard "$dev"
mount -o noinit_itable "$dev" /mnt
: > /mnt/log
timed /mnt/log 100 append write fsync; trips "append+fsync on ext4" 3
umount /mnt
