#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Sectors that no copy can read cost only themselves.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# rebuild SECTOR NUMBER: the second disk of v is replaced by c, while these sectors of the first one can't be read
rebuild() {
	policies mirror
	for name in a b c; do disk $name 8 > /dev/null; done
	volume v --policy mirror "$(dm_linear flaw /dev/a)" /dev/b
	patterns 4
	put "$old" /dev/dst/v
	quiet v
	dm_hole flaw /dev/a "$1" "$2"
	dstctl node replace v 1 /dev/c
}
sector() { dd if=/dev/dst/v bs=512 skip="$1" count=1 iflag=direct status=none; }

@test "a resync passes a bad sector, which fails reads on each copy until it is written" {
	rebuild 2051 2
	in_sync v 90
	volume_is v lost 1024
	status_says "The first are sectors 2051 to 2052"
	dm_fail flaw
	dstctl volume stop v --force
	again v /dev/c --degraded
	for nr in 2051 2052; do not sector $nr; done
	for nr in 2050 2053; do cmp <(sector $nr) <(dd if="$old" bs=512 skip=$nr count=1 status=none); done
	dd if="$old" of=/dev/dst/v bs=512 skip=2051 seek=2051 count=1 oflag=direct status=none
	# The write was acknowledged, so a crash must not bring the entry back.
	dstctl volume stop v --force
	again v /dev/c
	volume_is v lost 512
	sector 2051 > /dev/null
	eval "$(dstctl status v | grep -o 'blkdiscard.*')"
	volume_is v lost 0
	zeroes=$(sector 2052 | tr -d '\0')
	[ -z "$zeroes" ]
}

@test "a disk that fails for half a minute loses no sector" {
	rebuild 2051 2
	sleep 30
	dm_heal flaw /dev/a
	in_sync v
	got "$old" /dev/dst/v
}

@test "a disk that can read nothing of a MiB loses no sector, and the resync waits" {
	rebuild 2048 2048
	sleep 90
	volume_is v lost 0
	dm_heal flaw /dev/a
	in_sync v
	got "$old" /dev/dst/v
}
