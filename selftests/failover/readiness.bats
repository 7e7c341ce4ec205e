#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Primary and standby report the same readiness for a failover, and a shared volume depends on no single disk of its primary.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/promise

warning_allow 'is shared'

export real_size=1

@test "both machines say so if min_copies would hold up the writes after a failover" {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --param min_copies=2
	on b volume attach v
	tells a "DEGRADED: after a failover, writes would wait"
	tells b "DEGRADED: after a failover, writes would wait.*min_copies=1"
	on a volume set v --param min_copies=1
	all_well a b
}

@test "the primary reports the readiness of the standby, and demote obeys it" {
	cluster
	cut_link b w
	sleep 15
	tells a "no failover is possible: the standby reaches too few nodes"
	not on a volume demote v
	restore_link b w
	all_well a b
	not on a volume demote v --to nobody
	has_role a primary
}

@test "a standby that loses its right at the witness is not ready, and demote --force can still name it" {
	cluster
	on w export set w --allow "${ip[a]}" --allow "${ip[b]}=write" --force
	sleep 20
	tells a "no failover is possible"
	not on a volume demote v --to "${ip[b]}"
	on a volume demote v --to "${ip[b]}" --force
	becomes b primary
}

@test "a demote whose successor dies takes the volume back" {
	machines a b c d
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" --failover 10
	on d volume attach v "$(at b)"
	all_well a d
	isolate d
	on a volume demote v 2>&1 | grep "has taken v back"
	writes_on a
}

@test "--prefer goes before a copy" {
	machines a b d w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on b volume attach v
	on d volume attach v "$(at w)" --prefer
	all_well a b d
	power_off a
	becomes d primary
}

@test "a standby that lacks the policy says so, and the monitor loads it" {
	cluster
	bpftool link detach pinned /sys/fs/bpf/dst/mirror
	rm /sys/fs/bpf/dst/mirror
	tells b "lacks the policy"
	in_ns b timeout 3 dstctl monitor || :
	all_well a b
}

@test "after one short outage, a primary stays although its link to the standby does not return" {
	cluster
	on a volume set v --failover 20
	all_well a b
	history_start "$(device a)" --size 8M --pause 20
	isolate a
	sleep 4
	restore_link a w
	sleep 40
	has_role a primary
	history_stop
	history_check "$(device a)"
}

@test "a primary with a bad link gives up a copy whose export is gone, although a standby still counts as ready" {
	cluster --grace 2 --io-timeout 20
	on a volume set v --failover 30
	cut_link a w
	sleep 6
	restore_link a w
	sleep 8
	cut_link b w
	on b export remove --force b
	local began=$SECONDS
	writes_on a
	((SECONDS - began < 5))
	has_role a primary
}

@test "the last copy of a volume with failover can't be suspended" {
	cluster
	on a node suspend v 1
	not on a node suspend v 0
	not on a node suspend v 2
	writes_on a
}

@test "a standby finds its volume from its own disk, although the saved nodes are gone" {
	cluster
	on b config save "$BATS_TEST_TMPDIR/config"
	more a2 w2
	on a node replace v 2 "$(url w2)"
	on a node replace v 0 export:a2 --wait
	on b volume stop v
	on b config restore "$BATS_TEST_TMPDIR/config"
	all_well a b
	isolate a
	becomes b primary
}

# after_change COMMAND...: a has changed its disk. The standby then loses the witness, and so can't take over.
after_change() {
	on a "$@" --wait
	all_well a b
	cut_link b w
	sleep 15
	tells a "DEGRADED: no failover is possible"
	tells b "DEGRADED: can't take over"
}

@test "the readiness check knows the disk that has replaced the primary's" {
	cluster
	more a2
	after_change node replace v 0 export:a2
}

@test "the readiness check knows the disk that the primary has left after a removal" {
	warning_allow 'copies, and will keep only'
	cluster
	more a2
	on a node add v export:a2 --wait
	after_change node remove v 0
}

@test "the readiness check does not count on a witness that takes no writes" {
	dm=1 cluster
	modprobe dm_flakey
	dm_table w "0 $(sectors /dev/w) flakey /dev/w 0 0 600 1 error_writes"
	sleep 300
	tells b "can't take over"
	dm_heal w /dev/w
	on a node resume v 2
	all_well a b
	on w export remove w --force
	on w export add w /dev/mapper/w --listen "dst://${ip[w]}" --allow any --read-only
	sleep 60
	tells a "no failover is possible"
	tells b "can't take over"
}

@test "a standby does not count while its stop waits for its own disk" {
	modprobe dm_delay
	dm=1 cluster
	dm_table b "0 $(sectors /dev/b) delay /dev/b 0 60000 /dev/b 0 0"
	until [ "$(dmsetup status b | cut -d ' ' -f 4)" != 0 ]; do sleep 0.2; done
	background on b volume stop v
	sleep 5
	not healthy a
	dm_heal b /dev/b
	wait "$background"
}

@test "a standby without a disk finds its volume from the one copy that is left of those it has saved" {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on c volume attach v "$(at a)"
	all_well a c
	on c config save "$BATS_TEST_TMPDIR/config"
	more b2 w2
	on a node replace v 2 "$(url w2)"
	on a node replace v 1 "$(url b2)" --wait
	for m in b w; do on $m export remove $m --force; done
	on c volume stop v
	on c config restore "$BATS_TEST_TMPDIR/config"
	all_well a c
}

# ---- shared volumes

@test "a write of a standby that has died does not land after a later one" {
	dm=1 cluster --shared
	mark a first 1280
	dm_table b "0 $(sectors /dev/b) delay /dev/b 0 50"
	dd if=/dev/urandom of="$(device b)" bs=8k count=1 seek=$((1279 * 4096)) oflag=direct,seek_bytes 2> /dev/null &
	sleep 0.02
	power_off b
	sleep 3
	mark a later 1280
	sleep 30
	marked a later 1280
}

@test "the primary of a shared volume needs no copy" {
	machines a b c d
	not on d volume create v --policy mirror "$(at a)" "$(at b)" "$(at c)" --failover 10 --shared
	ns=d exported v none --listen "dst://${ip[d]}"
	defer _all_stopped
	on d volume create v --policy mirror "$(at a)" "$(at b)" "$(at c)" --failover 10 --shared
	on a volume attach v
	all_well a d
	mark a one
	not on b volume create v --raw "dst://${ip[d]}/v"
	on a volume promote v
	marked d one
	on d volume promote v
	marked a one
	on d config save "$BATS_TEST_TMPDIR/config"
	on d export remove v --force
	on d config restore "$BATS_TEST_TMPDIR/config"
	mark a two
}

@test "a standby that can't reach the primary of a shared volume shows on both" {
	cluster --shared
	cut_link a b
	sleep 15
	tells a "volume promote"
	tells b "can't reach the primary.*volume promote"
}

# three_copies STANDBY: a shared volume on a, b and c. a is its primary.
three_copies() {
	dm=1 machines a b c d
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" --failover 10 --shared
	on "$1" volume attach v "$(at b)"
	retry 30 mark "$1" first
}

@test "a standby goes on after the primary's disk was replaced while it hung with its reads" {
	three_copies b
	more a2
	dmsetup suspend --noudevsync a
	defer dmsetup resume --noudevsync a
	for _ in 1 2 3 4; do marked b first & done
	sleep 120
	on a node replace v 0 export:a2
	sleep 60
	mark b later
	marked a later
}

@test "the primary of a shared volume comes back from an outage, although its own disk is dead" {
	warning_allow "can't take over now"
	three_copies d
	dm_fail a
	mark a second
	sleep 60
	isolate a
	sleep 30
	reconnect a
	becomes a primary 120
	marked d second
}
