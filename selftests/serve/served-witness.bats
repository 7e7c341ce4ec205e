#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dst-serve as the witness of a volume with failover, as in docs/user/howto-witness.md.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/served

# witnessed: like cluster, but the witness is a file at dst-serve
witnessed() {
	files
	as_nobody
	machines a b w
	on w export remove w
	witness
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	ns=a in_sync v
	on b volume attach v
	all_well a b
}
witness() { ns=w serving w w "$files/vote" --create 128M --listen "${ip[w]}" --allow 10.9.0.0/24; }

@test "a standby takes over with the vote of dst-serve, and not while that hears the primary" {
	witnessed
	tells w "export w .dst-serve.: offered, 2 sessions.*volume v, node 2: witness.*primary: .*10.9.0.1"
	cut_link a b
	sleep 25
	has_role a primary
	has_role b standby
	restore_link a b
	all_well a b
	power_off a
	becomes b primary 12
	writes_on b
	boot a
	ns=b in_sync v
	all_well a b
	on b volume demote v
	has_role a primary
}

@test "a witness that restarts, is paused or is suspended displaces no primary" {
	witnessed
	# A write of metadata that waits for b would keep the witness from rejoining.
	sleep 3
	cut_link a b
	ends KILL 137
	witness
	sleep 25
	has_role b standby
	restore_link a b
	becomes a primary
	ns=a in_sync v
	all_well a b
	kill -STOP "$served"
	sleep 20
	kill -CONT "$served"
	on w export suspend w
	tells a "no failover is possible"
	on w export resume w
	all_well a b
	has_role a primary
}

# The code of shared libraries does not count.
@test "an idle witness takes at most 5 MiB, and wakes only for its peers" {
	local kib wakes
	wakes() { cat "/proc/$served"/task/*/status | awk '/^voluntary_ctxt/ { n += $2 } END { print n }'; }
	witnessed
	wakes=$(wakes)
	sleep 60
	wakes=$(($(wakes) - wakes))
	kib=$(awk '/^RssAnon/ { print $2 }' "/proc/$served/status")
	echo "# own memory: $kib KiB; $(grep VmRSS "/proc/$served/status"); $wakes wakeups a minute; $(stat -c %b "$files/vote") sectors" >&3
	[ "$kib" -le 5120 ]
	[ "$wakes" -le 600 ]
	on b volume stop v
	on a volume stop v
	sleep 20
	wakes=$(wakes)
	sleep 20
	equal "wakeups without a session" "$(wakes)" "$wakes"
}
