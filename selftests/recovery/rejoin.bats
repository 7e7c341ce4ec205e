#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Nodes that fail and return: a resync copies exactly what they missed, and DST does not write to disks that it must not use.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# ---- return within the grace time

@test "a node that reconnects within the grace time gets its pending requests again, and needs no resync" {
	pair 32 --grace 60
	history_start /dev/dst/v --size 16M
	forget
	kill_connections init 7700
	retry 20 told 1 in-sync
	cut
	retry 20 state_is 1 reconnecting
	sleep 2
	heal
	retry 30 works 1
	history_goes_on
	history_stop
	history_check
	changes_are 1 "in-sync>reconnecting reconnecting>in-sync in-sync>reconnecting reconnecting>in-sync"
	equal errors "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
}

@test "a write waits for a disconnected node within the grace time, and is stored on both nodes" {
	pair 16 --grace 60
	patterns 1
	cut
	retry 20 state_is 1 reconnecting
	background put "$new" /dev/dst/v 3
	local writer=$background
	sleep 2
	kill -0 "$writer"
	heal
	wait "$writer"
	works 1
	not told 1 outdated
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

@test "when an export is removed and added again within the grace time, DST resyncs only dirty regions" {
	pair 64 --grace 60
	local before
	background eval 'while writes $((5 << 20)); do :; done'
	retry 10 volume_is v dirty 1048576
	unexport b
	retry 20 state_is 1 reconnecting
	before=$(sectors_written /dev/b)
	fault region_ms 1000
	remote b /dev/b
	retry 30 state_is 1 syncing
	# The dirty MiB: some of its writes may be lost with the cache of the removed target.
	equal "to copy" "$(node_field v 1 sync_total)" 1048576
	in_sync v
	kill_wait "$background"
	changes_are 1 "in-sync>reconnecting reconnecting>syncing syncing>in-sync"
	[ $(($(sectors_written /dev/b) - before)) -le 16384 ]
	stopped_equal /dev/a /dev/b
}

# ---- longer outages

# Guards against: DST reads the metadata of a returning node, and a silent peer blocks this read.
# All metadata updates wait behind it.
@test "a node whose link passes a handshake but no data does not block writes" {
	pair 64 --grace 1
	cut
	retry 20 state_is 1 outdated
	in_ns far nft -f - <<-'NFT'
	table inet narrow {
		chain in { type filter hook input priority 0; meta length > 1000 drop; }
		chain out { type filter hook output priority 0; meta length > 1000 drop; }
	}
	NFT
	heal
	local number
	for number in {1..20}; do
		at_most 4 dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 seek=$((number * 512)) oflag=direct conv=notrunc status=none
		sleep 0.3
	done
	[ "$(connections init 7700)" -gt 0 ]
	state_is 1 outdated
	in_ns far nft delete table inet narrow
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: the node stays in the state reconnecting, although DST does not try to connect to it.
@test "a disconnected node can be suspended, even if it has the only up-to-date copy" {
	far_disk=cache=8 pair 16
	dst node suspend v 0
	writes 0
	cut_link far init
	at_most 40 dstctl node suspend v 1
	state_is 1 suspended
	heal
	dst node resume v 1
	retry 20 works 1
	dst node resume v 0
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: the timer of the grace time still runs, and puts the failed node back in use.
@test "a node that reconnects in time and then fails stays failed when the grace time ends" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/b > /dev/null
	remote b /dev/mapper/flaw
	listen /dev/a
	volume v --policy mirror --grace 6 /dev/a "dst://$far/b"
	in_sync v
	patterns
	kill_connections init 7700
	retry 10 told 1 reconnecting .
	in_sync v
	dm_fail flaw
	put "$new" /dev/dst/v
	retry 5 state_is 1 failed
	dm_heal flaw /dev/b
	sleep 7
	state_is 1 failed
	dstctl node resume v 1
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "after the grace time a node is outdated, writes continue, and the node gets missed data when it returns" {
	pair 32 --grace 1
	history_start /dev/dst/v --size 16M
	cut
	retry 20 state_is 1 outdated
	told 1 outdated ".; not back within 1 s"
	retry 10 volume_is v state degraded
	history_goes_on
	local missed
	missed=$(node_field v 1 dirty)
	[ "$missed" -gt 0 ]
	heal
	in_sync v
	history_goes_on
	history_stop
	history_check
	changes_are 1 "in-sync>reconnecting reconnecting>outdated outdated>syncing syncing>in-sync"
	equal errors "$(node_field v 0 errors)" 0
	equal state "$(volume_field v state)" active
	stopped_equal /dev/a /dev/b
}

@test "a resync copies only the regions that the node missed" {
	pair 64 --grace 1
	unexport b
	retry 20 state_is 1 outdated
	local before
	before=$(sectors_written /dev/b)
	writes $((3 << 20))
	writes $((40 << 20))
	equal missed "$(node_field v 1 dirty)" $((2 << 20))
	remote b /dev/b
	in_sync v
	[ $(($(sectors_written /dev/b) - before)) -le $((2 * 2048 + 2048)) ]
	stopped_equal /dev/a /dev/b
}

@test "an interrupted resync continues after a connection loss, a forced stop, and a normal stop" {
	pair 32 --grace 1
	patterns 24
	unexport b
	retry 20 state_is 1 outdated
	put "$new" /dev/dst/v
	fault region_ms 300
	remote b /dev/b
	retry 30 state_is 1 syncing
	less() { [ "$(node_field v 1 dirty)" -le "$1" ]; }
	local before
	before=$(sectors_written /dev/b)
	retry 30 less $((14 << 20))
	kill_connections init 7700
	retry 30 less $((8 << 20))
	retry 30 state_is 1 syncing
	dstctl volume stop v --force
	equal in-sync "$("$superdump" /dev/a | jq .super.nodes[1].in_sync)" false
	again v "dst://$far/b" /dev/a
	fault region_ms 300
	retry 30 less $((4 << 20))
	stop v
	again v "dst://$far/b" /dev/a
	got "$new" /dev/dst/v
	in_sync v
	# If each resync started from zero, it would copy at least 10 + 16 + 24 MiB. The saved progress may be some seconds old.
	[ $(($(sectors_written /dev/b) - before)) -le $((44 * 2048)) ]
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "reads avoid a syncing node for regions that it has not received yet" {
	pair 32 --grace 1
	patterns 24
	put "$old" /dev/dst/v
	unexport b
	retry 20 state_is 1 outdated
	put "$new" /dev/dst/v
	fault region_ms 300
	remote b /dev/b
	retry 30 state_is 1 syncing
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	# Writes during the resync reach the syncing node too.
	put "$old" /dev/dst/v
	fault region_ms 0
	in_sync v
	for _ in 1 2 3; do got "$old" /dev/dst/v; done
	stopped_equal /dev/a /dev/b
}

# Guards against: DST always reads from the local copy, even where this copy missed writes (R2).
@test "reads avoid the local node, which DST prefers, for regions that it has not received yet" {
	pair 32
	patterns 24
	put "$old" /dev/dst/v
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	fault region_ms 300
	dstctl node resume v 0
	retry 30 state_is 0 syncing
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	state_is 0 syncing
	fault region_ms 0
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# ---- replaced disks

@test "a blank disk in place of a missing one is accepted, and gets all data" {
	pair 16 --grace 1
	patterns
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
	refused "node 1 is no longer part of the volume" dstctl volume assemble v /dev/a /dev/b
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
without_b() {
	pair 16 --grace 1
	unexport b
	retry 20 state_is 1 outdated
}

# Guards against: a flush starts without a node, and ends when that node is in sync.
# The node is neither flushed nor recorded as outdated.
@test "a flush in flight includes a node that becomes in sync meanwhile" {
	far_disk=cache=8 without_b
	fault hold_legs 1
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	local flush=$background
	retry 10 node_is v 0 in_flight 1
	remote b /dev/b
	in_sync v
	kill -0 "$flush"
	fault hold_legs 0
	wait "$flush"
	node_is v 0 in_flight 0
}

# cached_and_gone: creates v with one copy. Its target disappears with acknowledged writes that were never flushed.
cached_and_gone() {
	policies linear
	far
	disk b 16 cache=8 > /dev/null
	remote b /dev/b
	volume v --policy linear --grace 60 "dst://$far/b"
	dd if=/dev/urandom of=/dev/dst/v bs=64k count=4 oflag=direct status=none
	unexport b
	retry 20 state_is 0 reconnecting
}

# Guards against: a flush waits for the target. The restarted target executes it with success,
# although the cache content is lost (R7).
@test "flushes that wait while the target loses its cache fail, and the next flush succeeds" {
	cached_and_gone
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	local flush=$background
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	retry 10 node_is v 0 in_flight 2
	remote b /dev/b
	not wait "$flush"
	not wait "$background"
	works 0
	flushed
}

# both_lost [OPTION...]: writes $new at 3 MiB without a flush. Then both nodes disconnect, and the export of node 0 is removed.
both_lost() {
	mirrored 2 16 "$@"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	put "$new" /dev/dst/v 3
	cut_host 1
	kill_connections init 7700
	unexport_host 0
	retry 20 state_is 0 reconnecting
	retry 20 state_is 1 reconnecting
}
# back_without: node 0 returns with $old in place of $new, as if it lost its cache
back_without() {
	dd if="$old" of=/dev/d0 bs=1M seek=4 oflag=direct conv=notrunc status=none
	export_host 0
}
# reading: starts a read of $new in the background; its pid is $reading. has_read: waits for the read, and checks the data
reading() {
	background dd if=/dev/dst/v of="$BATS_TEST_TMPDIR/read" bs=1M skip=3 count=1 iflag=direct status=none
	reading=$background
}
has_read() { wait "$reading" && cmp "$BATS_TEST_TMPDIR/read" "$new"; }

# Guards against: a read waits for a node. The node returns without the content of its cache, and serves old data (R2).
@test "a waiting read is not served by a node that returns without its cache content" {
	both_lost --grace 60
	reading
	retry 10 node_is v 0 in_flight 1
	window region_ms
	defer let_go
	heal_host 1
	retry 20 works 1
	back_without
	has_read
	let_go
	in_sync v
	got "$new" /dev/d0 3
}

# Guards against: DST uses node 0 as the source, because no other node is there. Old data overwrites node 1, which lost nothing.
@test "a node that lost its cache is not used while the other node may still return with the data" {
	host_disk=cache=8 both_lost --grace 60
	back_without
	retry 20 eval '[[ $(node_field v 0 reason) = "lost its write cache; waiting for node 1,"* ]]'
	reading
	sleep 2
	kill -0 "$reading"
	state_is 0 reconnecting
	heal_host 1
	has_read
	in_sync v
	stop v
	got "$new" /dev/d0 3
	got "$new" /dev/d1 3
}

@test "a local export that lost its cache also waits for the other copy" {
	policies mirror
	far
	disk a 16 cache=8 > /dev/null
	disk b 16 cache=8 > /dev/null
	exported e /dev/a
	remote b /dev/b
	volume v --policy mirror --grace 60 export:e "dst://$far/b"
	patterns 1
	put "$old" /dev/dst/v 3
	in_sync v
	quiet v
	put "$new" /dev/dst/v 3
	cut
	retry 20 state_is 1 reconnecting
	dstctl export remove --force e
	retry 20 state_is 0 reconnecting
	dd if="$old" of=/dev/a bs=1M seek=4 oflag=direct conv=notrunc status=none
	exported e /dev/a
	retry 20 eval '[[ $(node_field v 0 reason) = "lost its write cache; waiting for node 1,"* ]]'
	heal
	in_sync v
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

@test "a node that lost its cache is used when the other does not return in time, and the next flush fails" {
	host_disk=cache=8 both_lost --grace 4
	back_without
	retry 30 works 0
	got "$old" /dev/dst/v 3
	not flushed
	flushed
	heal_host 1
	in_sync v
	stop v
	got "$old" /dev/d1 3
}

# Guards against: the flush in flight reports the loss.
# The write is acknowledged later, and its own flush succeeds although data is lost.
@test "a write that waits for one copy fails if the other copy loses its cache meanwhile" {
	host_disk=cache=8 mirrored 2 16 --grace 8
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	cut_host 1
	background put "$new" /dev/dst/v 3
	local write=$background flush
	background flushed
	flush=$background
	retry 10 got "$new" /dev/d0 3
	retry 20 state_is 1 reconnecting
	unexport_host 0
	retry 20 state_is 0 reconnecting
	back_without
	not wait "$flush"
	not wait "$write"
	flushed
	heal_host 1
	in_sync v
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: DST assumes after the resume that the disk lost nothing.
# No other node has the data, so nothing shows the loss (R7).
@test "DST flushes a disk with the only copy before it suspends it, so the disk can lose power" {
	policies linear
	disk a 16 cache=8 > /dev/null
	volume v --policy linear /dev/a
	patterns 1
	put "$new" /dev/dst/v 3
	dst node suspend v 0
	power_cycled a
	dst node resume v 0
	retry 20 works 0
	flushed
	got "$new" /dev/dst/v 3
}

# Guards against: the restarted target has a new identity, and DST does not know that its disk was flushed.
# fsync fails, and a journal aborts.
@test "no flush fails when the target of the only copy is suspended and reboots" {
	policies linear
	far
	disk b 16 cache=8 > /dev/null
	remote b /dev/b
	volume v --policy linear "dst://$far/b"
	patterns 1
	put "$new" /dev/dst/v 3
	ns=far dst export suspend b
	unexport b
	power_cycled b
	remote b /dev/b
	retry 20 works 0
	flushed
	got "$new" /dev/dst/v 3
}

# Guards against: the next flush succeeds, although acknowledged writes are lost (R7).
@test "the next flush fails after a disk was pulled out and lost its cache" {
	policies linear
	disk a 16 cache=8 > /dev/null
	# The write cache is off at first, and switched on while the disk is in use.
	echo "write through" > /sys/block/a/queue/write_cache
	volume v --policy linear /dev/a
	patterns 1
	put "$old" /dev/dst/v 3
	echo "write back" > /sys/block/a/queue/write_cache
	flushed
	put "$new" /dev/dst/v 3
	power_cycled a
	not writes 0 2> /dev/null
	retry 10 state_is 0 failed
	dst node resume v 0
	retry 20 works 0
	not flushed 2> /dev/null
	flushed
}

# Guards against: each attempt to connect node 2 invalidates the resync progress of node 1.
@test "a resync completes while another node is unreachable, however long a region takes" {
	policies mirror
	hosts 3 16
	disk w 16 > /dev/null
	volume v --policy mirror --grace 1 "${where[@]}" --witness /dev/w
	patterns 1
	in_sync v
	quiet v
	cut_host 2
	retry 20 state_is 2 outdated
	dst node suspend v 1
	put "$new" /dev/dst/v 3
	# Longer than the longest pause between two connection attempts.
	fault region_ms 8000
	defer let_go
	dst node resume v 1
	retry 40 works 1
	got "$new" /dev/d1 3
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

@test "a disk with a damaged bitmap is rejected and not modified; node replace --overwrite resyncs all of it" {
	without_b
	damage_marks /dev/b
	stays_out /dev/b "its bitmap is damaged. 'dstctl node replace --overwrite' erases"
	remote b /dev/b
	dstctl node replace v 1 "dst://$far/b" --overwrite
	in_sync v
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
	without_b
	disk c 16 > /dev/null
	dd if=/dev/a of=/dev/c bs=1M iflag=direct oflag=direct status=none
	stays_out /dev/c "is node 0 of this volume"
}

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

# Guards against: DST sends the write again after a newer write to the same sectors, and old data overwrites new data (R6).
@test "a write whose reply is lost is sent again before newer writes" {
	local first
	pair 16 --io-timeout 3
	patterns 1
	# This marks the region as dirty, so the next WRITE message carries data.
	put "$new" /dev/dst/v 3
	fault lose_reply 5
	background put "$old" /dev/dst/v 3
	first=$background
	retry 10 eval '[ "$(cat /sys/kernel/debug/dst/faults/v/lose_reply)" = 0 ]'
	put "$new" /dev/dst/v 3
	wait "$first"
	retry 10 told 1 reconnecting "a request timed out"
	got "$new" /dev/dst/v 3
	in_sync v
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

# Guards against: TCP still refers to the pages, and sends their new content when the link is back (R10).
@test "the pages of a failed write are never sent again" {
	policies linear
	far
	disk b 16 > /dev/null
	remote b /dev/b
	volume v --policy linear --no-wait --grace 1 --io-timeout 2 "dst://$far/b"
	cut_link far init
	# Write a buffer of A. When the write fails, overwrite the buffer in memory with B at once.
	python3 - <<-'E'
	import mmap, os
	page = mmap.mmap(-1, 65536)
	page.write(b"A" * 65536)
	device = os.open("/dev/dst/v", os.O_WRONLY | os.O_DIRECT)
	try:
	    os.pwrite(device, page, 1 << 20)
	    raise SystemExit("it was written")
	except OSError as error:
	    print(error)
	page.seek(0)
	page.write(b"B" * 65536)
	os.close(device)
	# Stop the volume first. Otherwise its next session would end the connection that may still send.
	os.system("dstctl volume stop v --force; ip netns exec far nft delete table inet cut-init; sleep 10")
	E
	not grep -q B <(dd if=/dev/b bs=64k skip=32 count=1 iflag=direct status=none)
}

# Guards against: a superblock stores a history of 16 ages (generations).
# DST does not find the node's age, and reports a split brain (R9).
@test "a node that missed more than 16 generations returns without a split brain" {
	local n
	policies mirror
	for n in a b c d; do disk $n 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b /dev/c /dev/d
	quiet v
	patterns 1
	dstctl node suspend v 2
	put "$new" /dev/dst/v 3
	for ((n = 1; $(volume_field v age) < 20; n++)); do
		dstctl node suspend v 1
		writes $((n % 15 << 20))
		dstctl node resume v 1
		retry 30 works 1
	done
	dstctl node resume v 2
	in_sync v
	stop v
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
}

# Guards against: a target that accepts connections and breaks them at once fills the log, and keeps both ends busy.
@test "DST connects less and less often to a node whose sessions break at once" {
	local breaker before nr
	opened() { in_ns far nstat -asz TcpPassiveOpens | awk '/PassiveOpens/ { print $2 }'; }
	pair 16
	before=$(opened)
	background bash -c 'while :; do ss -K -n "dport = :7700" > /dev/null; sleep 0.1; done'
	breaker=$background
	sleep 10
	nr=$(($(opened) - before))
	echo "$nr connections"
	[ "$nr" -gt 2 ]
	[ "$nr" -lt 24 ]
	kill_wait "$breaker"
	retry 20 works 1
	in_sync v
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

# Guards against: node 0 had the only up-to-date copy when it was suspended. Writes wait for it, although node 1 is in sync again.
@test "writes do not wait for a node that was suspended while the other node was disconnected" {
	pair 16 --grace 60
	patterns 1
	cut
	retry 20 state_is 1 reconnecting
	dst node suspend v 0
	heal
	retry 20 works 1
	at_most 20 dd if="$new" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
	dst node resume v 0
	retry 20 works 0
	in_sync v
	stop v
	got "$new" /dev/a
}

# Guards against: DST only checks whether the disk has a write cache now, not whether it had one before. The flush succeeds (R7).
@test "a flush fails if the target lost its cache, and returned without a write cache" {
	cached_and_gone
	echo write through > /sys/block/b/queue/write_cache
	remote b /dev/b
	retry 20 works 0
	not flushed
	flushed
}

# Guards against: the same, while DST still reads the metadata of the node, and does not know yet that data is lost.
@test "a flush fails if the target lost its cache, and DST has not read the metadata of the returned disk yet" {
	requires module dm_delay
	modprobe dm_delay
	cached_and_gone
	echo write through > /sys/block/b/queue/write_cache
	dm_delay slow /dev/b 3000 > /dev/null
	echo write through > "/sys/dev/block/$(dmsetup info -c --noheadings --separator : -o major,minor slow)/queue/write_cache"
	remote b /dev/mapper/slow
	retry 20 eval '[ "$(ns=far sessions b)" = 1 ]'
	sleep 0.5
	not works 0
	not flushed
	works 0
	flushed
}

# Guards against: the node counts as one that missed the flush.
# DST can't record this, as all nodes are in sync, and the flush fails.
@test "a flush succeeds if a node that missed it is in sync again before the flush ends" {
	far_disk=cache=8 pair 16 --grace 1
	fault hold_legs 1
	cut
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	local flush=$background
	retry 10 node_is v 0 in_flight 1
	retry 20 state_is 1 outdated
	heal
	in_sync v
	kill -0 "$flush"
	fault hold_legs 0
	wait "$flush"
}

# Guards against: the same, if the node disconnects again before the flush ends. Within the grace time there is nothing to record.
@test "a flush waits for a node that missed it, became in sync, and is now reconnecting" {
	far_disk=cache=8 pair 16 --grace 60
	# The grace time starts here. The node disconnects again before it ends, so DST waits for the node again.
	cut
	retry 20 state_is 1 reconnecting
	dst node suspend v 1
	heal
	fault hold_legs 1
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	local flush=$background
	defer let_go
	retry 10 node_is v 0 in_flight 1
	dst node resume v 1
	in_sync v
	cut
	retry 20 state_is 1 reconnecting
	kill -0 "$flush"
	fault hold_legs 0
	sleep 1
	kill -0 "$flush"
	heal
	wait "$flush"
}
