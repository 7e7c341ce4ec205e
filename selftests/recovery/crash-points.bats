#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A crash or a link failure in each critical race window. A fault injection point holds the window open. Afterwards all
# acknowledged writes must be there. A write that was not acknowledged may be there or not, but all copies must be the same.
# All nodes of v are on hosts of their own. To simulate a crash of the initiator, a test cuts all of its links, and then forces
# the volume to stop. So nothing reaches a disk after the cut, not even a message that ends the session.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/peers

# files: creates the test data. $blank: the first content of a region; $old: acknowledged before the window; $new:
# in flight in the window
files() {
	blank=$BATS_TEST_TMPDIR/blank
	truncate -s 1M "$blank"
	patterns 1
}
# writing FILE MEGABYTE: writes the file in the background; $writer is the pid.
# The end of the test can kill it, as it ends all windows.
writing() {
	background put "$1" /dev/dst/v "$2"
	writer=$background
	defer let_go
}
# putting FILE MEGABYTE: writes the file repeatedly, until put_no_more. Run it in the background.
putting() {
	until [ -e "$BATS_TEST_TMPDIR/enough" ]; do put "$1" /dev/dst/v "$2"; sleep 0.2; done
}
put_no_more() {
	: > "$BATS_TEST_TMPDIR/enough"
	retry 20 has_ended "$putter"
}
# waits: fails if the write in flight is acknowledged within a second
waits() {
	sleep 1
	kill -0 "$writer" || { echo "the write was acknowledged"; return 1; }
}
# back [OPTION...]: assembles v from all of its nodes
back() { again v --takeover --grace 1 "${where[@]}" ${witness:+"$witness"}; }
# alone N: assembles v from node N only. All other exports are removed.
alone() {
	local n
	for n in "${!where[@]}"; do [ "$n" = "$1" ] || unexport_host "$n"; done
	recovered v --takeover --grace 1 "${where[@]}" ${witness:+"$witness"}
}
# all_equal: stops v, and compares all of its copies
all_equal() {
	local n
	stop v
	for n in "${!where[@]}"; do same_bytes /dev/d0 "/dev/d$n" "$(data_bytes /dev/d0)" || return; done
}
# settled MEGABYTE FILE...: all reads at that place must return the same one of these files,
# also after the resync and on all copies
settled() {
	local at=$1 file found
	shift
	for file; do ! got "$file" /dev/dst/v "$at" > /dev/null || found=$file; done
	[ "$found" ] || { echo "neither old nor new at $at MiB"; return 1; }
	for _ in 1 2 3; do got "$found" /dev/dst/v "$at" || return; done
	in_sync v && quiet v && got "$found" /dev/dst/v "$at" && all_equal && got "$found" /dev/d0 "$at"
}
in_sync_says() { "$superdump" "/dev/d$1" | jq ".super.nodes[$2].in_sync"; }
# marked N REGION: true if the region is dirty in the bitmap of node N
marked() { "$superdump" --bitmap "/dev/d$1" | awk -F- -v n="$2" 'n >= $1 && n <= ($2 == "" ? $1 : $2) { ok = 1 } END { exit !ok }'; }

# ---- dirty regions and data

# Guards against: data reaches a copy before the region is marked as dirty on all of them.
# After the crash DST does not compare it.
# bats test_tags=latency
@test "a crash after a region is marked as dirty, and before its data is written, leaves equal copies" {
	export prefilled=1
	mirrored 3 16
	quiet v
	files
	put "$old" /dev/dst/v 5
	window intent_ms
	writing "$new" 3
	in_window
	waits
	local n
	for n in 0 1 2; do
		marked $n 3
		got "$blank" /dev/d$n 3
	done
	cut_and_crash
	back
	got "$old" /dev/dst/v 5
	settled 3 "$blank" "$new"
	got "$old" /dev/d2 5
}

# Guards against: the copies stay different, or reads alternate between them before the resync of the region (R3).
data_on_one() {
	mirrored 2 16
	files
	put "$old" /dev/dst/v 5
	fault hold_legs "$1"
	# Another region is certainly dirty. The resync is held there, so the region at 9 MiB is still to be resynced.
	writing "$old" 7
	writing "$new" 9
	retry 20 got "$new" "/dev/d$2" 9 > /dev/null
	waits
	got "$blank" "/dev/d$3" 9
	cut_and_crash
	echo 60000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	back
	defer let_go
	in_window
	got "$new" "/dev/d$2" 9
	got "$blank" "/dev/d$3" 9
	local first=$BATS_TEST_TMPDIR/first
	dd if=/dev/dst/v of="$first" bs=1M skip=9 count=1 iflag=direct status=none
	for _ in {1..12}; do got "$first" /dev/dst/v 9; done
	let_go
	settled 9 "$first"
	got "$old" /dev/d0 5
}

@test "if a crash leaves data on the first copy only, reads are consistent and both copies become equal" { data_on_one 2 0 1; }
@test "if a crash leaves data on the second copy only, reads are consistent and both copies become equal" { data_on_one 1 1 0; }

# Guards against: the copy that served a read is lost before the resync reaches the region, and the next read returns other data.
@test "after a crash, the resync starts with regions that are read" {
	local seen=$BATS_TEST_TMPDIR/seen
	mirrored 2 32
	numbered "$BATS_TEST_TMPDIR/all" 20
	put "$BATS_TEST_TMPDIR/all" /dev/dst/v
	cut_and_crash
	spoil /dev/d1 $((18 << 20)) 4096
	echo 1000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	back
	defer let_go
	dd if=/dev/dst/v of="$seen" bs=1M skip=18 count=1 iflag=direct status=none
	# In address order the resync would reach this region after 18 s.
	retry 6 got "$seen" /dev/d1 18
	not quiet_now
	let_go
	settled 18 "$seen"
}
quiet_now() { volume_is v dirty 0; }

# ---- age (generation of the metadata)

# without_one POINT: node 1 is outdated. The new age that records this is held in window POINT. A write has reached only node 0.
without_one() {
	mirrored 2 16 --grace 1
	files
	put "$old" /dev/dst/v 5
	window "$1"
	cut_host 1
	in_window
	# The region is already dirty. DST could not mark another one now.
	writing "$new" 5
	retry 20 got "$new" /dev/d0 5 > /dev/null
	waits
}

# Guards against: the write is acknowledged. After the crash node 1 still counts as in sync, and serves old data.
@test "after a crash before a new age is written, the disconnected node still has all acknowledged data" {
	without_one commit_before_ms
	equal "in sync, says node 0" "$(in_sync_says 0 1)" true
	cut_and_crash
	alone 1
	got "$old" /dev/dst/v 5
	# DST must discard the write that only node 0 has.
	export_host 0
	settled 5 "$old"
}

@test "after a crash before a new age is written, both copies have the old data, or both have the new" {
	without_one commit_before_ms
	cut_and_crash
	back
	settled 5 "$old" "$new"
}

# Guards against: the write is acknowledged when the new age is written or earlier, although it has no quorum yet.
@test "after a crash between writing and using a new age, both copies have the old data, or both have the new" {
	without_one commit_after_ms
	equal "in sync, says node 0" "$(in_sync_says 0 1)" false
	cut_and_crash
	back
	settled 5 "$old" "$new"
}

# Guards against: node 1 becomes the source, and the write that was acknowledged without it is lost.
@test "a write that waits for a new age is acknowledged when the age is written, and survives a crash" {
	without_one commit_before_ms
	let_go
	wait "$writer"
	equal "in sync, says node 0" "$(in_sync_says 0 1)" false
	cut_and_crash
	back
	settled 5 "$new"
}

# Guards against: the nodes wait for each other forever.
@test "if three copies disconnect one after the other, writes complete when two of them are back" {
	mirrored 3 16 --grace 6 --param slow=0
	files
	put "$old" /dev/dst/v 5
	cut_host 0
	background put "$new" /dev/dst/v 5
	local writers=("$background")
	retry 20 state_is 0 reconnecting
	sleep 2
	cut_host 1
	background put "$new" /dev/dst/v 7
	writers+=("$background")
	retry 20 state_is 1 reconnecting
	retry 20 state_is 0 outdated
	# DST holds new writes now, so no request would detect the broken connection.
	cut_host 2
	kill_connections init 7700
	background put "$new" /dev/dst/v 9
	writers+=("$background")
	retry 20 state_is 2 reconnecting
	sleep 4
	state_is 1 reconnecting
	heal_host 2
	heal_host 0
	retry 30 state_is 2 in-sync
	wait "${writers[@]}"
	state_is 1 outdated
	heal_host 1
	got "$new" /dev/dst/v 9
	settled 5 "$new"
}

# Guards against: the witness records the new age for the copy before the copy has it.
# After the second crash the copy looks like an old one.
@test "the only copy in sync remains the source after several crashes before its new age is written" {
	local name n
	policies mirror
	for name in a b w; do disk $name 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b --witness /dev/w
	in_sync v
	patterns 1
	dstctl node suspend v 1
	put "$new" /dev/dst/v 5
	stop v
	dd if=/dev/a of="$BATS_TEST_TMPDIR/before" bs=1M count=1 iflag=direct status=none
	for n in 1 2 3; do
		again v /dev/a /dev/w
		got "$new" /dev/dst/v 5
		dstctl volume stop v --force
		dd if="$BATS_TEST_TMPDIR/before" of=/dev/a bs=1M oflag=direct conv=notrunc status=none
	done
	again v /dev/a /dev/b /dev/w
	in_sync v
	stop v
	got "$new" /dev/b 5
}

# Guards against: a syncing node counts as the second copy, so a write is acknowledged with only one valid copy.
@test "a syncing node does not count for min_copies" {
	local name
	policies mirror
	for name in a b c d; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/c > /dev/null
	volume v --policy mirror --param min_copies=2 --no-wait --grace 1 /dev/a /dev/b /dev/mapper/flaw --witness /dev/d
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	dst node suspend v 1
	put "$new" /dev/dst/v 1
	put "$new" /dev/dst/v 3
	window region_ms
	dst node resume v 1
	in_window
	dm_fail flaw
	eio dd if="$old" of=/dev/dst/v bs=64k count=1 seek=48 oflag=direct conv=notrunc status=none
	node_is v 2 state failed
	let_go
}

# joining POINT: node 1 has received all data, and the age that records this is held in window POINT. Node 0 is disconnected,
# and a write has reached only node 1.
joining() {
	# Without a witness, node 0 would be the survivor of a pair, which DST does not give up before the commit.
	witness=$(disk w 4)
	mirrored 2 16 --grace 1 --witness "$witness"
	files
	cut_host 1
	retry 20 state_is 1 outdated
	put "$old" /dev/dst/v 5
	# Repeated writes keep the region dirty until DST can't update the metadata any more.
	# Otherwise the last write would wait for that.
	background putting "$old" 5
	putter=$background
	window region_ms
	heal_host 1
	retry 20 state_is 1 syncing
	window "$1"
	fault region_ms 0
	retry 20 works 1
	in_window
	put_no_more
	cut_host 0
	retry 20 state_is 0 outdated
	writing "$new" 5
	retry 20 got "$new" /dev/d1 5 > /dev/null
	waits
}

# Guards against: the write is acknowledged with a copy that no superblock lists as in sync.
# After the crash node 0 becomes the source.
@test "after a crash while a node joins and the other is missing, both copies have the old data or both the new" {
	joining commit_before_ms
	equal "in sync, says node 1" "$(in_sync_says 1 1)" false
	cut_and_crash
	back
	settled 5 "$old" "$new"
}

@test "a write that waits for a node to join is acknowledged afterwards, and survives a crash" {
	joining commit_before_ms
	let_go
	wait "$writer"
	equal "in sync, says node 1" "$(in_sync_says 1 1)" true
	equal "in sync, says node 1" "$(in_sync_says 1 0)" false
	cut_and_crash
	back
	settled 5 "$new"
}

# Guards against: the old copy gets a superblock that lists it as in sync, as all superblocks do until the new age is written.
# After the crash this copy becomes the source, and overwrites the good one.
@test "after a crash while an old copy of a node's disk joins, this copy is not used as the source" {
	mirrored 2 16
	files
	put "$old" /dev/dst/v 5
	stop v
	dd if=/dev/d0 of="$BATS_TEST_TMPDIR/copy" bs=1M iflag=direct status=none
	again v "${where[@]}"
	put "$new" /dev/dst/v 5
	quiet v
	unexport_host 0
	retry 20 state_is 0 reconnecting
	dd if="$BATS_TEST_TMPDIR/copy" of=/dev/d0 bs=1M oflag=direct conv=notrunc status=none
	window commit_before_ms
	export_host 0
	in_window
	cut_and_crash
	back
	settled 5 "$new"
}

# Guards against: the restarted target has no write cache, so DST does not flush it. But the content of its old cache is lost.
# While the superblocks list the node as in sync, it can become the source after a crash (R7).
@test "a flush waits until the superblocks record that a target lost its cache" {
	host_disk=cache=8 mirrored 2 16
	files
	put "$old" /dev/dst/v 5
	quiet v
	window commit_before_ms
	# Hold the resync, too: after it the node has all data again.
	window region_ms
	put "$new" /dev/dst/v 5
	unexport_host 0
	retry 20 state_is 0 reconnecting
	# Restore the old data, as if the cache content was lost.
	put "$old" /dev/d0 5
	echo write through > /sys/block/d0/queue/write_cache
	export_host 0
	in_window
	background dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none
	writer=$background
	defer let_go
	waits
	equal "in sync, says node 1" "$(in_sync_says 1 0)" true
	fault commit_before_ms 0
	wait "$writer"
	equal "in sync, says node 1" "$(in_sync_says 1 0)" false
	let_go
	settled 5 "$new"
}

# ---- superblock

valid() { "$superdump" "/dev/d$1" | jq '[.copies[] | select(.valid)] | length'; }

# Guards against: the new superblock overwrites the only valid one.
@test "after a crash with a torn superblock on the only reachable node, the previous superblock is used" {
	mirrored 2 16 --grace 1
	files
	put "$old" /dev/dst/v 5
	fault super_sectors 1
	window commit_after_ms
	cut_host 1
	in_window
	writing "$new" 5
	retry 20 got "$new" /dev/d0 5 > /dev/null
	waits
	equal "good copies" "$(valid 0)" 1
	equal "in sync, says node 0" "$(in_sync_says 0 1)" true
	cut_and_crash
	back
	settled 5 "$old" "$new"
	equal "good copies" "$(valid 0)" 2
}

@test "a superblock that can't be read or written is left out, whichever it is, and status says so" {
	local copy
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror --grace 1 /dev/mapper/flaw /dev/b
	for copy in 0 1; do
		in_sync v
		raw=1 dm_hole flaw /dev/a $((copy * 128)) 1
		dst node suspend v 1
		writes 0
		retry 5 status_says "node 0 .*: one of its two superblocks can't be written"
		stop v
		again v /dev/mapper/flaw /dev/b
		in_sync v
		works 0
		dm_heal flaw /dev/a
	done
}

# Guards against: the disk counts with one new superblock. That one goes bad later, and the other one takes the record back.
@test "a disk that stops taking writes between its two superblocks has failed" {
	local copy
	policies mirror
	for name in a b; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b
	# Whichever is written first. Test writes go to sector 256.
	for copy in 0 128; do
		retry 20 works 0
		# The commit for its return must not enter the window.
		sleep 1
		dm_table flaw "$(raw=1 holed /dev/a $copy 1 | sed '$d'
			echo "$((copy + 1)) $((255 - copy)) linear /dev/a $((copy + 1))"
			raw=1 holed /dev/a 256 8 | sed 1d)"
		# A second commit would begin with the superblock that has failed.
		window commit_after_ms
		background dstctl node set v 1 --weight $((copy + 50))
		defer let_go
		in_window
		retry 3 state_is 0 failed
		let_go
		wait "$background"
		dm_heal flaw /dev/a
		dst node resume v 0
	done
}

# Guards against: a damaged newer superblock looks like a torn write. The takeover succeeds with the outdated copy.
@test "a witness forgets no vote if one of its superblocks goes bad" {
	local copy
	warning_allow 'has the last copy in sync'
	witness=$(disk w 4)
	mirrored 2 16 --grace 1 --witness "$witness"
	cut_host 1
	writes 0
	cut_and_crash
	unexport_host 0
	dd if="$witness" of="$BATS_TEST_TMPDIR/good" bs=1M count=1 iflag=direct status=none
	for copy in 0 65536; do
		dd if="$BATS_TEST_TMPDIR/good" of="$witness" bs=1M oflag=direct status=none
		printf x | dd of="$witness" bs=1 seek=$((copy + 100)) conv=notrunc,fsync status=none
		refused "node 0 has the only copy" dstctl volume assemble v --takeover "${where[1]}" "$witness"
	done
}

@test "torn superblocks on all nodes at the same time lose no data" {
	mirrored 3 16
	files
	put "$old" /dev/dst/v 5
	fault super_sectors 1
	stop v
	local n
	for n in 0 1 2; do
		equal "good copies" "$(valid $n)" 1
		equal clean "$("$superdump" /dev/d$n | jq .super.clean)" false
	done
	back
	settled 5 "$old"
	for n in 0 1 2; do equal "good copies" "$(valid $n)" 2; done
}

# ---- resync

# last_region: node 1 lacks only one region. The region is copied, but still counts as dirty.
last_region() {
	mirrored 2 16 --grace 1
	quiet v
	files
	put "$old" /dev/dst/v 5
	cut_host 1
	retry 20 state_is 1 outdated
	put "$new" /dev/dst/v 5
	window region_ms
	defer let_go
	heal_host 1
	in_window
	got "$new" /dev/d1 5
	equal "left to copy" "$(node_field v 1 dirty)" 1048576
}
gone() { state_is "$1" reconnecting || state_is "$1" outdated; }

@test "if the target disconnects after the copy of the last region, the resync continues with newer writes" {
	last_region
	# The write waits for the region, and then goes to node 0 only.
	writing "$old" 5
	cut_host 1
	retry 20 gone 1
	let_go
	wait "$writer"
	not state_is 1 in-sync
	heal_host 1
	settled 5 "$old"
}

@test "if the source disconnects after the copy of the last region, the copies still become equal" {
	last_region
	cut_host 0
	retry 20 gone 0
	let_go
	heal_host 0
	settled 5 "$new"
}

@test "if the initiator crashes after the copy of the last region, the copies still become equal" {
	last_region
	cut_and_crash
	back
	settled 5 "$new"
}

# Guards against: the region counts as copied, but the copy was in a cache whose content is lost.
@test "a target that restarts after the copy of its last region gets this region again" {
	last_region
	unexport_host 1
	# Restore the old data, as if the cache content was lost.
	put "$old" /dev/d1 5
	export_host 1
	# The node is in service again, while the resync still holds the region.
	retry 30 state_is 1 syncing
	let_go
	settled 5 "$new"
}

# Guards against: the target has data from the source's cache, which the source lost. The region counts as equal on both.
@test "if the source restarts without its cache after the copy of the last region, the copies become equal" {
	warning_allow 'has the last copy in sync'
	host_disk=cache=8 last_region
	unexport_host 0
	retry 20 gone 0
	put "$old" /dev/d0 5
	export_host 0
	retry 30 state_is 0 in-sync
	let_go
	settled 5 "$old" "$new"
}

# ---- takeover

# under_way: creates v over one remote disk. The disk holds all writes to its first 4 MiB until release.
under_way() {
	requires module dm_delay
	modprobe dm_delay
	policies linear
	far
	disk b 16 > /dev/null
	dm_linear held /dev/b > /dev/null
	remote b /dev/mapper/held
	volume v --policy linear --grace 60 "dst://$far/b"
	files
	# Do not delay writes to the metadata at the front of the disk.
	dm_table held "0 2048 linear /dev/b 0
2048 $(($(sectors /dev/b) - 2048)) delay /dev/b 2048 0 /dev/b 2048 600000"
	defer release
}
release() { dm_heal held /dev/b; }
# at_device: true if the write in flight has reached the disk
at_device() { dmsetup status held | tee "$BATS_TEST_TMPDIR/status" | awk '$3 == "delay" && $5 > 0 { ok = 1 } END { exit !ok }'; }

# Guards against: a write of the old initiator reaches the disk after an acknowledged write of the new one.
@test "a target completes the writes of a crashed initiator before it accepts the next one" {
	export prefilled=1
	under_way
	writing "$old" 1
	defer release
	retry 20 at_device
	cut_link far init
	kill_connections init 7700
	dstctl volume stop v --force
	heal
	background dstctl volume assemble v --takeover "dst://$far/b"
	local next=$background
	defer _volume_gone v init
	defer release
	sleep 2
	kill -0 "$next"
	got "$blank" /dev/b 1
	release
	wait "$next"
	got "$old" /dev/dst/v 1
	put "$new" /dev/dst/v 1
	got "$new" /dev/dst/v 1
	stop v
	got "$new" /dev/b 1
}

# Guards against: the new initiator reads or writes before the last write of the old one completes. Or the old one continues.
@test "after a takeover the last write of the old writer completes before the first new command" {
	export prefilled=1
	under_way
	local said=$BATS_TEST_TMPDIR/said
	tr '\0' '\252' < "$blank" > "$new"
	writing "$new" 0
	defer release
	retry 20 at_device
	background nsenter --net=/run/netns/far "$peer" --seconds 90 --client 00000000-0000-0000-0000-000000000002 --instance 9 \
		--takeover --sector 2048 read "$far:7700" b > "$said"
	retry 20 state_is 0 reconnecting
	not grep -E 'welcome|reject|read' "$said"
	got "$blank" /dev/b
	release
	retry 10 grep -q 'read byte=aa' "$said"
	got "$new" /dev/b
	# The other initiator has written nothing, and has gone.
	wait "$writer"
}

