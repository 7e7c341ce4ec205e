# SPDX-License-Identifier: GPL-2.0
# Helpers for the tests of --rescue. The volume is v, and its disks that can fail are n0, n1 and so on.

# shellcheck disable=SC2034 # for the tests
# Where the inventory of a small disk lists the pieces of the first extents, in sectors from its data.
INVENTORY_OF_EXTENTS=-512

dies() { for node; do dm_fail "n$node"; done; }
# toll [ARGUMENT...]: prints the absent nodes, the old MiB and the lost MiB of a rescue
toll() { dstctl volume assemble v --rescue --json "$@" | jq -c '[.absent, .old / 1048576, .lost / 1048576]'; }
would_cost() { [ "$(toll --dry-run)" = "$1" ]; }
# junk NAME: prints a disk that has been used before
junk() { dd if=/dev/urandom of="$(disk "$1" 17)" bs=1M count=17 oflag=direct status=none && echo "/dev/$1"; }
# spoil DISK SECTOR [COUNT]: damages metadata of a small disk. The sector counts from its data
spoil() { dd if=/dev/urandom of="$1" bs=512 seek=$((2048 + $2)) count="${3:-1}" oflag=direct status=none; }
