#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks that lose the contents of their write cache: DST reads no lost data, and each flush reports the loss.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

warning_allow 'has the last copy in sync'

export real_size=1

# Guards against: a flush starts without a node, and ends when that node is in sync.
# The node is neither flushed nor recorded as outdated.
@test "a flush in flight includes a node that becomes in sync meanwhile" {
	export prefilled=1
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
	retry 1 node_is v 0 in_flight 0
}

# loss_confirmed: each flush fails, until the command that status shows has run
loss_confirmed() {
	eio flushed
	eio flushed
	run -4 dstctl status v
	dstctl status v --json | jq -r '.[0].problems[] | select(.code == "writes-lost").commands[]' | bash -ex
	flushed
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
@test "flushes that wait while the target loses its cache fail, and so do later ones" {
	cached_and_gone
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	local flush=$background
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	retry 10 node_is v 0 in_flight 2
	remote b /dev/b
	not wait "$flush"
	not wait "$background"
	works 0
	loss_confirmed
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
	put "$old" /dev/d0 3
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
	put "$old" /dev/a 3
	exported e /dev/a
	retry 20 eval '[[ $(node_field v 0 reason) = "lost its write cache; waiting for node 1,"* ]]'
	heal
	in_sync v
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

@test "a node that lost its cache is used when the other does not return in time, and flushes fail" {
	host_disk=cache=8 both_lost --grace 4
	back_without
	retry 30 works 0
	got "$old" /dev/dst/v 3
	loss_confirmed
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
	put "$old" /dev/dst/v 5 # so that the flush has to wait for node 1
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
	loss_confirmed
	heal_host 1
	in_sync v
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: DST assumes after the resume that the disk lost nothing.
# No other node has the data, so nothing shows the loss (R7).
@test "DST flushes a disk with the only copy before it suspends it, so the disk can lose power" {
	warning_allow 'is down until the node is resumed'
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
	ns=far dst export suspend --force b
	unexport b
	power_cycled b
	remote b /dev/b
	retry 20 works 0
	flushed
	got "$new" /dev/dst/v 3
}

# Guards against: the next flush succeeds, although acknowledged writes are lost (R7).
@test "flushes fail after a disk was pulled out and lost its cache" {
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
	not writes $((3 << 20)) 2> /dev/null
	node_is v 0 failing true
	dst node resume v 0
	retry 20 works 0
	loss_confirmed
}

# Guards against: DST only checks whether the disk has a write cache now, not whether it had one before. The flush succeeds (R7).
@test "a flush fails if the target lost its cache, and returned without a write cache" {
	cached_and_gone
	echo write through > /sys/block/b/queue/write_cache
	remote b /dev/b
	retry 20 works 0
	loss_confirmed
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
	loss_confirmed
}

# Guards against: the node counts as one that missed the flush.
# DST can't record this, as all nodes are in sync, and the flush fails.
@test "a flush succeeds if a node that missed it is in sync again before the flush ends" {
	export prefilled=1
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
	export prefilled=1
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
	background writes 0 # so that node 1 has something to flush
	retry 10 node_is v 0 in_flight 2
	sleep 0.5
	cut
	retry 20 state_is 1 reconnecting
	kill -0 "$flush"
	fault hold_legs 0
	sleep 1
	kill -0 "$flush"
	heal
	wait "$flush"
}

@test "a restart is no loss if the node was flushed, by the user or by a clean stop; after a crash it is" {
	restarted() { unexport b && retry 20 state_is 0 reconnecting && remote b /dev/b && retry 20 works 0; }
	policies linear
	far
	disk b 16 cache=8 > /dev/null
	remote b /dev/b
	volume v --policy linear "dst://$far/b"
	writes 0
	flushed
	restarted
	flushed
	refused "has lost no writes" dstctl volume clear v --accept-data-loss
	writes 0
	stop v
	again v "dst://$far/b"
	restarted
	flushed
	writes 0
	dstctl volume stop v --force
	again v "dst://$far/b"
	restarted
	loss_confirmed
}

@test "with one copy, a flush that the disk has failed is remembered when the node returns" {
	requires module dm_flakey
	modprobe dm_flakey
	policies linear
	disk a 16 cache=8 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy linear /dev/mapper/flaw
	writes 0
	dm_table flaw "0 $(sectors /dev/a) flakey /dev/a 0 0 600 1 error_writes"
	eio flushed
	dm_heal flaw /dev/a
	dst node resume v 0
	retry 20 works 0
	loss_confirmed
}

# Guards against: the suspension flushes the empty cache. The node then counts as flushed, and a flush succeeds without it (R7).
@test "a flush fails if a node that has lost its cache is suspended before it joins" {
	real_size=''
	warning_allow 'is down until the node is resumed'
	policies linear
	host_disk=cache=8 hosts 3 16
	volume v --policy linear --grace 60 "${where[@]}"
	patterns 1
	put "$old" /dev/dst/v
	put "$new" /dev/dst/v
	unexport_host 0
	retry 20 state_is 0 reconnecting
	# This first write leaves a record that lacks a quorum. The node must store it before it joins.
	window commit_before_ms
	defer let_go
	background put "$new" /dev/dst/v 20
	in_window
	unexport_host 2
	retry 20 state_is 2 reconnecting
	let_go
	sleep 1
	window commit_before_ms
	export_host 0
	in_window
	background dstctl node suspend v 0
	retry 20 state_is 0 suspended
	sleep 3
	let_go
	wait "$background"
	export_host 2
	retry 20 works 2
	background flushed
	sleep 1
	dstctl node resume v 0
	not wait "$background"
	loss_confirmed
}
