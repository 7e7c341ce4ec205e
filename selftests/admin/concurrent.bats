#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Commands that run at the same time as another command, or while a request does not complete.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/peers

# Guards against: the grace time of the node does not start, so requests hang instead of failing.
@test "with --no-wait, requests fail when a suspended node returns with a different disk" {
	export prefilled=1
	warning_allow 'is down until the node is resumed'
	local was=$BATS_TEST_TMPDIR/was
	policies linear
	# Use two nodes. With one there would be no quorum, and requests would fail for that reason.
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	volume v --policy linear --no-wait --grace 1 /dev/a /dev/b
	dstctl node suspend v 0
	cp /dev/a "$was"
	dd if=/dev/urandom of=/dev/a bs=1M count=16 status=none
	dstctl node resume v 0
	because 0 reconnecting .
	eio reads 0
	raw=1 put "$was" /dev/a
	retry 30 works 0
	reads 0
}

@test "a quiesce that waits for a write gives up, and requests go on" {
	local writer
	export prefilled=1
	requires module dm_delay
	modprobe dm_delay
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy linear --checksums off /dev/mapper/slow /dev/b
	dm_table slow "0 $(sectors /dev/a) delay /dev/a 0 0 /dev/a 0 600000"
	background dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	writer=$background
	# Register this before anything waits for the write.
	defer dm_heal slow /dev/a
	retry 20 slowed
	refused "timed out while waiting for requests to finish" dstctl volume quiesce v
	refused "is not quiesced" dstctl volume resume v
	at_most 10 dd if=/dev/dst/v of=/dev/null bs=1M skip=20 count=1 iflag=direct status=none
	dm_heal slow /dev/a
	wait "$writer"
}

# Guards against: the second command removes the next node, which has the old index of the first one.
@test "if two commands remove a node by the same number, the second one is refused" {
	local name first second
	warning_allow 'copies, and will keep only'
	policies mirror
	for name in a b c d; do disk $name 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b /dev/c /dev/d
	quiet v
	window commit_before_ms
	defer let_go
	background dstctl node remove v 2
	first=$background
	in_window
	background dstctl node remove v 2 2> "$BATS_TEST_TMPDIR/said"
	second=$background
	# The second command waits for the first one.
	sleep 1
	kill -0 "$second"
	let_go
	wait "$first"
	not wait "$second"
	grep "volume v has no node 2" "$BATS_TEST_TMPDIR/said"
	equal places "$(dstctl node show v --json | jq -r 'map(.where) | join(" ")')" "/dev/a /dev/b /dev/d"
	in_sync v
}

# Guards against: the same. DST spends most of the time looking for the missing disk,
# when the other nodes already have new indexes.
@test "while an unreachable node is being removed, its number does not select the next node" {
	local name first
	warning_allow 'copies, and will keep only'
	policies mirror
	far
	for name in a b c; do disk $name 16 > /dev/null; done
	disk w 4 > /dev/null
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a /dev/b "dst://$far/c" --witness /dev/w
	quiet v
	cut
	retry 30 state_is 2 outdated
	dmesg_allow 'erase the superblock of removed node 2'
	background dstctl node remove v 2
	first=$background
	retry 20 node_is v 2 where /dev/w
	refused "volume v has no node 2" dstctl node remove v 2
	wait "$first"
	equal places "$(dstctl node show v --json | jq -r 'map(.where) | join(" ")')" "/dev/a /dev/b /dev/w"
}

# Guards against: the scrub waits for the resync, which can't complete.
@test "a scrub completes while an unreadable sector blocks a resync" {
	local size
	export prefilled=1
	requires module dm_snapshot
	modprobe dm_snapshot
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b
	in_sync v
	stop v
	# 8 sectors can't be read until they are written.
	size=$(sectors /dev/a)
	dm_disk hole "$(holed /dev/a 4096 8)" > /dev/null
	dm_disk flaw "0 $size snapshot /dev/mapper/hole /dev/c N 8" > /dev/null
	recovered v /dev/mapper/flaw
	dstctl node replace v 1 /dev/b --overwrite
	retry 20 state_is 1 syncing
	retry 20 node_is v 1 dirty $((1 << 20))
	at_most 60 dstctl volume scrub v --wait > "$BATS_TEST_TMPDIR/said" || :
	cat "$BATS_TEST_TMPDIR/said"
	equal "scrubbed" "$(volume_field v scrub_done)" "$(volume_field v scrub_total)"
	state_is 1 syncing
	writes $((2 << 20)) 256
	in_sync v
	stop v
}

# Guards against: the requests use up the memory.
@test "writing zeroes to a whole volume has about 1024 requests in flight, not all" {
	local eraser nr
	export prefilled=1
	requires module dm_delay
	modprobe dm_delay
	policies stripe
	disk a 32 > /dev/null
	dm_linear slow /dev/a > /dev/null
	volume v --policy stripe --param stripe=4k /dev/mapper/slow "$(disk b 32)"
	dm_table slow "0 $(sectors /dev/a) delay /dev/a 0 0 /dev/a 0 600000"
	background blkdiscard -z /dev/dst/v
	eraser=$background
	defer dm_heal slow /dev/a
	retry 20 node_has v 0 in_flight 1024
	sleep 1
	nr=$(node_field v 0 in_flight)
	[ "$nr" -lt 1100 ] || { echo "$nr under way"; return 1; }
	dm_heal slow /dev/a
	wait "$eraser"
	stop v
}
