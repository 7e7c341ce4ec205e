#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Another disk is in the place of a node. DST fills a blank one, and does not write to one that it must not use.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "a blank disk in place of a missing one is accepted, and gets all data" {
	pair 16 --grace 1
	patterns 15
	put "$new" /dev/dst/v
	local uuid
	uuid=$(node_field v 1 uuid)
	unexport b
	retry 20 state_is 1 outdated
	disk c 16 > /dev/null
	remote b /dev/c
	in_sync v
	not equal uuid "$(node_field v 1 uuid)" "$uuid"
	retry 10 node_is v 1 in_sync true
	[ "$(sectors_written /dev/c)" -ge $((14 * 2048)) ]
	stopped_equal /dev/a /dev/c
	# The replaced disk is no longer part of the volume.
	local before
	before=$(sum /dev/b)
	unexport b
	refused "/dev/b is no longer part of the volume" dstctl volume assemble v /dev/a /dev/b
	equal "what was replaced" "$(sum /dev/b)" "$before"
}

# stays_out DEVICE REGEX: exports DEVICE as node 1 of v. DST must reject it for a reason that matches REGEX, and not write to it.
stays_out() {
	local before
	before=$(sum "$1")
	remote b "$1"
	dstctl node resume v 1
	because 1 rejected "$2"
	writes 0
	dstctl status v | grep -qE 'node 1 [(].*[)]: rejected: '
	retry 10 unexport b
	equal "what is on it" "$(sum "$1")" "$before"
}

@test "a blank disk that disconnects while DST writes its metadata is accepted when it returns" {
	local bitmap=$((512 * 512))
	pair 16 --grace 1
	patterns 1
	cut
	retry 20 state_is 1 outdated
	unexport b
	# DST writes the bitmap before the superblocks. So this disk has a bitmap, but no superblock.
	dd if=/dev/zero of=/dev/b bs=64k count=$((bitmap >> 16)) oflag=direct conv=notrunc status=none
	equal "superblocks" "$("$superdump" /dev/b | jq '[.copies[] | select(.valid)] | length')" 0
	put "$new" /dev/dst/v 3
	remote b /dev/b
	heal
	retry 20 works 1
	in_sync v
	stop v
	got "$new" /dev/b 3
}

@test "a disk that is not blank is rejected, and not modified" {
	without_b
	mkfs.ext4 -q "$(disk c 16)"
	stays_out /dev/c "no superblock, and not blank .sector"
	volume_is v state degraded
}

# bats test_tags=quick,R4
@test "a disk of another volume is rejected, and not modified" {
	without_b
	disk c 16 > /dev/null
	volume w --policy mirror /dev/c
	stop w
	stays_out /dev/c "belongs to volume w, not to this one"
}

@test "a disk that is too small is rejected, and not modified" {
	without_b
	disk c 8 > /dev/null
	stays_out /dev/c "the export is too small"
}

@test "a returning disk with a damaged bitmap gets all data; in the last copy, its regions count as dirty" {
	export prefilled=1
	without_b
	damage_marks /dev/b
	spoil /dev/b $((5 << 20)) 4096
	remote b /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
	damage_marks /dev/a
	recovered v /dev/a
	equal dirty "$(volume_field v dirty)" "$(volume_field v size)"
}

@test "after a crash, a first copy with a damaged bitmap is not the source" {
	filled_mirror
	in_sync v
	quiet v
	dstctl volume stop v --force
	damage_marks /dev/a
	spoil /dev/a 0 4096
	again v /dev/a /dev/b
	in_sync v
	intact
	stopped_equal /dev/a /dev/b
}

@test "a disk with two damaged superblocks is rejected and not modified; with one intact superblock it returns" {
	without_b
	local copy
	dd if=/dev/b of="$BATS_TEST_TMPDIR/copy" bs=1M iflag=direct status=none
	damage /dev/b
	stays_out /dev/b "its superblock is damaged"
	damage /dev/b 0
	stays_out /dev/b "no superblock, and not blank .sector"
	# Restore only the superblock copy that was current.
	copy=$("$superdump" "$BATS_TEST_TMPDIR/copy" | jq .counts)
	dd if="$BATS_TEST_TMPDIR/copy" of=/dev/b bs=1k skip=$((copy * 64)) seek=$((copy * 64)) count=64 oflag=direct conv=notrunc status=none
	remote b /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a copy of the other node's disk is rejected, and not modified" {
	warning_allow 'has the last copy in sync'
	without_b
	disk c 16 > /dev/null
	dd if=/dev/a of=/dev/c bs=1M iflag=direct oflag=direct status=none
	stays_out /dev/c "is node 0 of this volume"
}

# bats test_tags=quick,R4
@test "an old copy of a node's disk gets all missing data before it serves reads" {
	pair 16 --grace 1
	patterns
	put "$old" /dev/dst/v
	stop v
	# /dev/c is a copy of /dev/b at this moment. Node 1 misses no later write, so no region is marked as dirty for it.
	disk c 16 > /dev/null
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	again v /dev/a "dst://$far/b" --grace 1
	put "$new" /dev/dst/v
	quiet v
	unexport b
	retry 20 state_is 1 outdated
	remote b /dev/c
	retry 30 not state_is 1 outdated
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	in_sync v
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	stopped_equal /dev/a /dev/c
}

# Guards against: writes wait for a blank node that is about to sync. Its target dies, and no grace time starts.
@test "a blank node whose target dies while the node joins does not block writes" {
	pair 16 --grace 1
	patterns 1
	cut
	retry 20 state_is 1 outdated
	unexport b
	dd if=/dev/zero of=/dev/b bs=1M oflag=direct status=none 2> /dev/null || :
	window commit_before_ms
	remote b /dev/b
	heal
	in_window
	cut
	retry 20 state_is 1 outdated
	let_go
	sleep 2
	at_most 20 dd if="$new" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
	heal
	retry 20 works 1
	in_sync v
	stop v
	got "$new" /dev/b
}

# Guards against: the node fails again after each "node resume", and no message names a command that works.
@test "a blank disk with an unreadable sector is rejected, and status names the way out" {
	local sector
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/b > /dev/null
	volume v --policy mirror /dev/a /dev/mapper/flaw
	for sector in 0 128 3000; do
		in_sync v
		dst node suspend v 1
		dd if=/dev/zero of=/dev/b bs=1M count=17 oflag=direct status=none
		raw=1 dm_hole flaw /dev/b $sector 1
		dst node resume v 1 || :
		because 1 rejected "unreadable sector|can't be read"
		status_says "dstctl node replace v 1 .* --overwrite"
		dm_heal flaw /dev/b
		dst node replace v 1 /dev/mapper/flaw --overwrite
	done
	in_sync v
}
