#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Thin pools that lose chunks, and snapshots under load.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# thin MACHINE: prints the thin volume that has its copy of v
thin() { on "$1" pool show v --json | jq -r '.copies[0].device'; }
# hole MACHINE KIB: the pool loses the chunk at that offset of v
hole() { blkdiscard --force --offset $(($(ns=a volume_field v data_offset) + $2 * 1024)) --length 64k "$(thin "$1")" 2> >(grep -v forced >&2); }
# has_copy MACHINE: its thin volume has the data of the last fill
has_copy() {
	dd if="$(thin "$1")" bs=1M skip="$(ns=a volume_field v data_offset)B" count=2 iflag=direct status=none | cmp - "$BATS_TEST_TMPDIR/data"
}
repairs() { on "$1" node show "$2" --json | jq -r 'map(.checksum_repaired / 1024) | join(" ")'; }

# bats test_tags=slow
@test "holes in the pools are mended by a read and by a scrub, also after a resize and a reboot" {
	bytes=8G pools a b w
	on a volume create v --size 2G --on a,b --witness-on w --failover 10
	fill a
	hole a 64
	hole b 1024
	intact a
	on a volume scrub v --wait
	equal repairs "$(repairs a v)" "64 64 0"
	on a volume resize v --size 3G
	on a volume resize v --size 1G --shrink --accept-data-loss
	ns=a quiet v
	crash a b w
	restore w b a
	all_well a b w
	has_role a primary || on b volume demote v
	becomes a primary
	hole a 128
	hole b 256
	on a volume scrub v --wait
	has_copy a
	has_copy b
}

@test "the clone of a snapshot under load refuses nothing" {
	pools a b
	on a volume create v --size 20M --on a,b
	history_start "$(device a)" --size 4M --pause 200
	sleep 5
	on a snapshot create v one
	history_stop
	on a volume clone v@one child --on b
	dd if="$(device_of b child)" of=/dev/null bs=1M iflag=direct status=none
	ns=b volume_is child checksums true
	ns=b volume_is child checksums_renewed 0
}
