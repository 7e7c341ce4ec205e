#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks that lose power and the content of their write caches: what a mirror must have on stable storage before that.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# powerless N...: disk dN loses power, and is exported again with a new instance number
# crash: simulates a crash of the initiator. Nothing reaches a disk afterwards.
powerless() {
	local n
	for n; do
		power_cycled "d$n"
		retry 10 unexport_host "$n"
		export_host "$n"
	done
}
crash() {
	local n
	for n in "${!where[@]}"; do cut_host "$n"; done
	dstctl volume stop v --force
	for n in "${!where[@]}"; do heal_host "$n"; done
}
flushes_of() { local stat; read -r -a stat < "/sys/block/d$1/stat"; echo "${stat[15]}"; }
marked() { "$superdump" --bitmap "/dev/d$1" | awk -F- -v n="$2" 'n >= $1 && n <= ($2 == "" ? $1 : $2) { ok = 1 } END { exit !ok }'; }

# Guards against: the mark is only in a cache when DST sends the data. After the power loss one copy has the write, and DST does
# not compare the region (R3).
@test "the dirty mark of a region survives a power loss of all disks" {
	host_disk=cache=8 mirrored 2 16
	patterns 1
	quiet v
	not marked 0 9
	put "$new" /dev/dst/v 9
	crash
	powerless 0 1
	marked 0 9
	marked 1 9
	again v --takeover "${where[@]}"
	in_sync v
	quiet v
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: a flush or a FUA write reaches only one copy, or a flush misses writes that were acknowledged before it (R1,
# R7).
# bats test_tags=quick,R1,R7
@test "data that was flushed under load survives a power loss of all disks" {
	host_disk=cache=8 mirrored 2 16
	history_start /dev/dst/v
	history_goes_on
	sleep 2
	crash
	retry 60 has_ended "$history_pid"
	powerless 0 1
	again v --takeover "${where[@]}"
	history_check --durable flushed --settle "$BATS_TEST_TMPDIR/settled"
	in_sync v
	quiet v
	mv "$BATS_TEST_TMPDIR/settled" "$history_log"
	history_check
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: a flush reaches no disk (R7).
# bats test_tags=quick,R7
@test "a write survives a power loss of all disks right after its flush" {
	export prefilled=1
	host_disk='cache=8 discard=1' mirrored 2 16
	patterns 1
	put "$old" /dev/dst/v 9
	# null_blk caches a write only if the disk has no page at that place.
	data_start /dev/d0
	for n in 0 1; do blkdiscard --force --offset $((start + (9 << 20))) --length 1M /dev/d$n 2> /dev/null; done
	before=("$(flushes_of 0)" "$(flushes_of 1)")
	dd if="$new" of=/dev/dst/v bs=1M seek=9 oflag=direct conv=fsync status=none
	# The crash takes a moment, in which DST may flush for reasons of its own.
	for n in 0 1; do [ "$(flushes_of $n)" -gt "${before[n]}" ]; done
	crash
	powerless 0 1
	got "$new" /dev/d0 9
	got "$new" /dev/d1 9
}

# Guards against: the record that a copy is outdated is only in a cache when DST acknowledges a write without that copy. After
# the power loss that copy is the source (R1).
# bats test_tags=quick,R1
@test "the record that a node is out of sync survives a power loss of all disks" {
	warning_allow 'has the last copy in sync'
	host_disk=cache=8 mirrored 2 16 --grace 1
	quiet v
	cut_host 1
	retry 20 state_is 1 outdated
	writes $((3 << 20))
	crash
	powerless 0
	equal "in sync, says node 0" "$("$superdump" /dev/d0 | jq -c '.super.nodes | map(.in_sync)')" "[true,false]"
	again v --takeover --grace 1 "${where[@]}"
	in_sync v
	quiet v
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: DST clears the mark while the data is only in a cache.
# The disk returns without the data, and does not get it again.
@test "DST clears the dirty mark of a region only when its data is on stable storage" {
	host_disk=cache=8 mirrored 2 16
	patterns 4
	put "$new" /dev/dst/v 3
	quiet v
	powerless 1
	in_sync v
	stop v
	got "$new" /dev/d1 3
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# flushes DISK: prints how many flushes it has got
flushes() { awk '{ print $16 }' "/sys/block/$1/stat"; }
# commits COUNT: so many writes of one block to v, each with an fsync. Sets $ms, the time of one.
commits() {
	ms=$(fio --name=commits --filename=/dev/dst/v --direct=1 --rw=write --bs=4k --size=$(($1 * 4))k --fsync=1 --end_fsync=1 \
		--output-format=json | jq ".jobs[0].job_runtime / $1 | floor")
}

@test "a flush goes only to the disks that have writes in their cache" {
	policies stripe
	volume v --policy stripe "$(disk a 16 cache=8)" "$(disk b 16 cache=8)"
	dd if=/dev/zero of=/dev/dst/v bs=1M count=8 oflag=direct conv=fsync status=none
	local a b
	a=$(flushes a) b=$(flushes b)
	commits 4
	[ "$(flushes a)" -ge $((a + 4)) ]
	equal "flushes of the other disk" "$(flushes b)" "$b"
	a=$(flushes a)
	flushed
	equal "flushes without a write" "$(flushes a)" "$a"
}

# distant SIZE: v is a mirror of d0 and d1. Both have a cache, and are 20 ms away.
distant() {
	host_disk=cache=8 mirrored 2 "$1"
	quiet v
	slow_link init h0 delay 20ms
	slow_link init h1 delay 20ms
}

# Guards against: the flush is left out, but the write was not durable.
@test "a write and its flush take one round trip to distant disks, and survive a power loss" {
	distant 16
	commits 40
	[ "$ms" -lt 30 ] || [ "$DST_KERNEL" != uml ]
	patterns 1
	dd if="$new" of=/dev/dst/v bs=256k oflag=direct conv=fsync status=none
	crash
	powerless 0 1
	got "$new" /dev/d0
	got "$new" /dev/d1
}

# bats test_tags=latency
@test "the first write to an idle region takes one round trip to distant disks" {
	export prefilled=1
	distant 32
	sleep 2 # for a PING
	ms=$(fio --name=first --filename=/dev/dst/v --direct=1 --rw=write:1M --bs=4k --io_size=80k --output-format=json |
		jq '.jobs[0].job_runtime / 20 | floor')
	[ "$ms" -lt 30 ] || [ "$DST_KERNEL" != uml ]
}

# Guards against: only one disk has the mark and the data, and the assembly does not look there (R3).
# bats test_tags=quick,R3
@test "copies become equal after a crash in which only one has got a write that followed its mark" {
	export prefilled=1
	host_disk=cache=8 mirrored 2 16
	patterns 1
	quiet v
	slow_link init h0 delay 100ms
	sleep 3
	cut_link h0 init
	background put "$new" /dev/dst/v 9
	retry 3 got "$new" /dev/d1 9
	marked 1 9
	not marked 0 9
	crash
	again v --takeover "${where[@]}"
	in_sync v
	quiet v
	stop v
	same_bytes /dev/d0 /dev/d1 "$(data_bytes /dev/d0)"
}

# Guards against: the target writes the data although the mark has failed, or the write is sent again in the next session.
@test "a write that follows its mark fails with it, and does not reach the disk" {
	export prefilled=1
	policies mirror
	far
	remote b "$(dm_linear x "$(disk b 16)")"
	volume v --policy mirror "$(disk a 16)" "dst://$far/b"
	in_sync v
	quiet v
	dst node suspend v 0
	patterns 1
	slow_link init far delay 100ms
	sleep 3
	raw=1 dm_hole x /dev/b 512 8
	not put "$new" /dev/dst/v 9
	retry 20 node_has v 1 outages 1 # so the write was on its way
	retry 20 works 1
	not got "$new" /dev/b 9
	dm_heal x /dev/b
	retry 90 put "$new" /dev/dst/v 9
	got "$new" /dev/b 9
}
