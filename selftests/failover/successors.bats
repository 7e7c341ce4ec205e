#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Whoever sees a successor stops: after a recovery, and on a raw volume.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/promise

export real_size=1

@test "after a forced quorum, the machines that were off join the successor" {
	cluster
	power_off a w
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	mark b new
	boot w
	boot a
	all_well b a
	has_role a standby
	marked b new
}

@test "a standby that has seen a successor does not take over while that reboots" {
	cluster
	isolate b
	mark a old
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	reconnect b
	becomes a standby
	sleep 20
	not on a volume assemble v
	isolate b
	sleep 60
	tells a "DOWN: split brain"
}

@test "a standby that has seen a successor remembers that after a reboot, and so does each other machine" {
	warning_allow 'has the last copy in sync' "can't take over now"
	cluster
	isolate b
	mark a old
	power_off a w
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	mark b new
	on b volume stop v
	reconnect b
	boot w
	boot a
	tells a "DOWN: split brain"
	sleep 12
	power_off a b w
	boot w
	boot a
	sleep 60
	tells a "DOWN: split brain"
	refused "node 1 was started without a quorum" on w volume assemble v "$(at a)" "$(at w)"
	boot b
	sleep 20
	on b node resolve v 0 --accept-data-loss
	marked b new
	all_well a b
}

# forked: the volume has no failover. a and w are one side, and b was started alone and has written.
forked() {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)"
	on a config save "$BATS_TEST_TMPDIR/config"
	isolate b
	mark a old
	"$@"
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	mark b new
	reconnect b
}

@test "a volume that its successor has fenced does not start at the next boot, although that is away" {
	warning_allow 'has the last copy in sync' 'it is a copy of another node'
	forked :
	tells a "fenced"
	refused "must be stopped first" on a node resolve v 1 --accept-data-loss
	refused "must be stopped first" on a volume scrub v --wait
	power_off a b
	reconnect a
	offers a
	not on a config restore "$BATS_TEST_TMPDIR/config"
	refused "node 1 was started without a quorum" on a volume assemble v
	on a volume recover v export:a "$(at w)" --force-quorum --accept-data-loss
	marked a old
}

@test "an assembly does not prefer the older side of a fork, and remembers the later one" {
	forked on a volume stop v
	on b volume stop v
	refused "node 1 was started without a quorum" on a volume assemble v
	isolate b
	refused "node 1 was started without a quorum" on a volume assemble v
	reconnect b
	on a volume recover v export:a "$(at w)" --force-quorum --accept-data-loss
	on a node resolve v 1 --accept-data-loss || on a node replace v 1 "$(at b)" --overwrite
	on a volume stop v
	on a volume assemble v
}

@test "of two forced primaries that meet, one stops" {
	cluster
	isolate a
	isolate b
	sleep 40
	on a volume recover v export:a --takeover --force-quorum --accept-data-loss
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	reconnect a
	reconnect b
	sleep 90
	if has_role a primary; then has_role b standby; else has_role b primary; fi
}

@test "of two primaries that meet, the earlier one stops, and node resolve needs no primary" {
	cluster
	isolate b
	mark a old
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	mark b new
	reconnect b
	becomes a standby
	on b volume stop v
	sleep 40
	tells a "DOWN: split brain"
	on a node resolve v 0 --accept-data-loss
	marked a new
	ns=a in_sync v
}

@test "a raw volume is fenced if another writer has come and gone" {
	machines a b c
	on a volume create v --raw "$(at c)"
	isolate a
	mark a old 2> /dev/null &
	sleep 30
	on b volume create v --raw "$(at c)"
	mark b new
	on b volume stop v
	reconnect a
	not wait $!
	tells a fenced
	on b volume create v --raw "$(at c)"
	marked b new
}

@test "a raw volume does not write to an export that has restarted after another writer" {
	machines a b c
	on a volume create v --raw "$(at c)"
	mark a first
	isolate a
	mark a old 2> /dev/null &
	sleep 30
	on b volume create v --raw "$(at c)"
	mark b new
	on b volume stop v
	on c export remove c --force
	offers c
	reconnect a
	sleep 60
	tells a "node resume"
	on a volume stop v --force
	not wait $!
	on b volume create v --raw "$(at c)"
	marked b new
}

# two_writers COMMAND...: b is cut off, and started alone. a runs the command, and no longer reads b's disk. Then they meet.
two_writers() {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on b volume attach v
	all_well a b
	isolate b
	sleep 60
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	mark b new
	mark a old
	on a "$@"
	reconnect b
	sleep 120
	tells a "DOWN: split brain"
	not writes_on a
	marked b new
}

@test "a primary that has replaced the disk of its successor is stopped by that" { two_writers node replace v 1 "$(at c)" --wait; }

@test "a primary that has suspended the disk of its successor is stopped by that" { two_writers node suspend v 1; }

@test "a shared volume that is open does not go on in another timeline, until it was closed" {
	local m
	warning_allow "can't take over now" 'is shared'
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	for m in b c; do on $m volume attach v "$(at a)"; done
	all_well a b
	exec 7< "$(device a)" 8< "$(device b)" 9< "$(device c)"
	mark c common
	isolate b
	sleep 60
	mark c lost
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	marked b common
	reconnect b
	sleep 120
	for m in a c; do
		tells $m "DOWN: its users must close it"
		not mark $m wrong
	done
	exec 7<&- 8<&- 9<&-
	sleep 10
	for m in a c; do marked $m common; done
}

@test "the machines that a recovery has given up leave its volume alone" {
	warning_allow "can't take over now" 'To keep its data, also name it'
	machines a b c
	policies spread
	on a volume create v export:a "$(at b)" "$(at c)" --policy spread --param spare=0 --failover 10
	make_written "$(device a)"
	for m in b c; do on $m volume attach v; done
	all_well a b c
	power_off a b
	sleep 60
	refused "volume recover v" on c volume assemble v export:c
	on c volume recover v export:c --force-quorum --accept-data-loss
	for m in a b; do boot $m; done
	for _ in {1..12}; do sleep 10; has_role c primary; done
}
