#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A guest's disk is open on several machines, and only its writer writes. pools/guests.bats has the commands in pools.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/guests

# guest_disk: v has copies on a and b, and a is its writer
guest_disk() {
	cache=4 cluster --guest
	on a volume acquire v
}

@test "nobody writes before an acquire, and each machine reads" {
	cache=4 cluster --guest
	ns=a volume_is v format 1.1
	cannot_write a
	cannot_write b
	on b volume acquire v
	has_role b primary
	write_mark b 1
	has_mark a 1
	cannot_write a
	has_role b primary
	tells a "written by [^t]"
	tells b "written by this machine"
}

@test "the writer has a write cache, and a flush of another machine succeeds" {
	guest_disk
	equal cache "$(< "/sys/block/$(basename "$(device a)")/queue/write_cache")" "write back"
	write_mark a 1
	sync "$(device b)"
	has_role a primary
}

@test "the next writer takes the role with its first write, and gets what was not flushed" {
	guest_disk
	opens a
	on b volume acquire v --next
	opens b
	write_mark a 1
	has_role a primary
	has_mark b 1
	write_mark a 2
	write_mark b 3 1
	has_role b primary
	has_mark b 2
	# Until a has read the new record, its write makes it the primary, and fails only there.
	cannot_write a
	write_mark b 3 1
	cannot_write a
	sync "$(device a)"
	has_role b primary
	ns=b volume_is v dirty $((1 << 20))
}

@test "a flush of the next writer reaches the disks, and moves no role" {
	local before
	flushes() { awk '{ print $16 }' /sys/block/a/stat; }
	guest_disk
	on b volume acquire v --next
	write_mark a 1
	write_mark a 2
	before=$(flushes)
	sync "$(device b)"
	(($(flushes) > before))
	has_role a primary
}

@test "a migration begins while the guest writes without a pause" {
	guest_disk
	history_start "$(device a)" --size 4M
	on b volume acquire v --next
	history_goes_on
	history_stop
	history_check "$(device b)"
}

@test "a migration that is cancelled leaves the writer as it was" {
	guest_disk
	opens a
	on b volume acquire v --next
	on b volume release v
	cannot_write b
	write_mark a 1
	has_mark b 1
}

@test "a release of the writer makes the next writer the writer" {
	guest_disk
	on b volume acquire v --next
	on a volume promote v
	on a volume release v
	cannot_write a
	retry 15 eval 'on b status | grep -q "written by this machine;"'
	write_mark b 1
}

@test "a second start is refused, and with force the first guest can't write, even after another acquire there" {
	guest_disk
	opens a
	refused "in use on" on b volume acquire v
	write_mark a 1
	on b volume acquire v --force
	cannot_write a
	refused "open on this machine" on a volume acquire v --force
	cannot_write a
	write_mark b 2
	closes a
	on a volume acquire v --force
	write_mark a 3
	cannot_write b
}

@test "a writer that was cut off and displaced writes nothing, although its write has waited" {
	guest_disk
	opens a
	write_mark a 1
	sync "$(device a)"
	isolate a
	becomes a standby
	background write_mark a 2
	local late=$background
	becomes b primary
	on b volume acquire v --force
	reconnect a
	not wait "$late"
	has_mark b 1
	has_role b primary
}

@test "a next writer that was cut off before its first write is shut out by the next start" {
	guest_disk
	on b volume acquire v --next
	opens b
	on a volume promote v
	isolate b
	background write_mark b 2
	local late=$background
	on a volume acquire v --force
	write_mark a 1
	reconnect b
	not wait "$late"
	has_mark a 1
}

@test "a failover changes the primary but not the writer" {
	guest_disk
	opens a
	write_mark a 1
	sync "$(device a)"
	isolate a
	becomes b primary
	cannot_write b
	background write_mark a 2
	local late=$background
	reconnect a
	wait "$late"
	has_role a primary
	has_mark b 2
}

@test "the device fails if the role is lost with writes that were not flushed" {
	guest_disk
	opens a
	write_mark a 1
	isolate a
	becomes b primary
	reconnect a
	not sync "$(device a)"
	cannot_write a
	tells a "End the guest"
	closes a
	retry 20 on a volume acquire v --force
	write_mark a 2
}

@test "a promote elsewhere loses no write, and the writer takes the volume back" {
	guest_disk
	opens a
	write_mark a 1
	on b volume promote v
	write_mark a 2 1
	has_role a primary
	has_mark a 1
	refused "a guest on this machine" on a volume demote v
}

@test "the writer and its format outlast a stop, but a ticket does not" {
	guest_disk
	write_mark a 1
	on b volume stop v
	on a volume stop v
	on a volume assemble v export:a
	ns=a volume_is v guest true
	has_mark a 1
	cannot_write a
}

# becomes_guest: v has the mark 1, and is not in use
becomes_guest() {
	if ns=a volume_is v shared true; then
		refused "a standby may have" on a volume set v --guest
		on b volume stop v
	fi
	refused "volume upgrade v" on a volume set v --guest
	on a volume upgrade v
	opens a
	refused "in use" on a volume set v --guest
	closes a
	on a volume set v --guest
	on b volume attach v
	has_mark a 1
	cannot_write a
	retry 20 eval 'on b status | grep -q guest'
	on b volume acquire v
	has_mark b 1
	equal cache "$(< "/sys/block/$(basename "$(device b)")/queue/write_cache")" "write back"
	write_mark b 2
	cannot_write a
}

@test "an ordinary volume becomes a guest's disk" {
	cluster
	write_mark a 1
	becomes_guest
}

@test "so does a shared volume" {
	warning_allow "is shared"
	cluster --shared
	write_mark b 1
	becomes_guest
}

@test "a guest's disk needs failover, and a client can't be its writer" {
	guest_disk
	refused "needs failover" on a volume set v --failover 0
	on b volume attach v --client
	refused "client" on b volume acquire v
}
