#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Shutdown, alerts and services of a volume with failover, without systemd. system/services/ has the tests with systemd.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export real_size=1

@test "at a shutdown the primary releases the volume to its standby" {
	cluster
	in_ns a /usr/lib/dst/leave
	becomes b primary 3
	writes_on b
}

@test "a standby does not take over while its machine shuts down" {
	cluster
	DST_SHUTDOWN_TIMEOUT=60 in_ns b /usr/lib/dst/watch-shutdown 3>&- &
	sleep 1
	refused "no volume" on b volume show v
	has_role a primary
	power_off a
	wait $!
}

@test "a primary that steps down during its shutdown does not take over again" {
	cluster
	DST_SHUTDOWN_TIMEOUT=60 in_ns a /usr/lib/dst/watch-shutdown 3>&- &
	sleep 3
	has_role a primary
	isolate a
	wait $!
	refused "no volume" on a volume show v
}

@test "the monitor and the metrics tell when no failover is possible. A standby reports no node" {
	local m
	cluster
	for m in a b; do in_ns $m timeout 45 dstctl monitor --delay 5 > "$BATS_TEST_TMPDIR/$m" 3>&- & done
	on b volume scrub --all
	on b metrics | grep -q '^dst_volume_failover_blocked{volume="v"} 0'
	sleep 10
	[ ! -s "$BATS_TEST_TMPDIR/a" ]
	[ ! -s "$BATS_TEST_TMPDIR/b" ]
	isolate w
	wait $! || :
	grep -Eq '^(node-missing|no-failover)' "$BATS_TEST_TMPDIR/a"
	[ "$(cut -d: -f1 "$BATS_TEST_TMPDIR/b")" = no-failover ]
	for m in a b; do on $m metrics | grep -q '^dst_volume_failover_blocked{volume="v"} 1'; done
}

@test "only a volume with failover that is not shared has services" {
	warning_allow 'is shared'
	cluster --shared
	refused "is shared" on a volume services v srv.mount
	refused "no volume" on a volume services other
	refused "has no services" on a volume services v --remove
	[ "$(on a volume services v --json)" = "[]" ]
	disk x 8 > /dev/null
	disk y 8 > /dev/null
	volume plain /dev/x /dev/y --policy mirror
	refused "has no failover" dstctl volume services plain srv.mount
}

# The steps of docs/user/howto-pair.md that need a person.

@test "a new disk in the export of either machine gets all data, and the roles stay" {
	local m
	warning_allow 'export b has the last copy in sync'
	cluster
	for m in b a; do
		disk new-$m 16 > /dev/null
		on $m export remove $m --force
		on $m export add $m /dev/new-$m --listen "${ip[$m]}" --allow 10.9.0.0/24
		sleep 10
		ns=a in_sync v
		all_well a b
		has_role a primary
	done
	power_off a
	becomes b primary 11
	on b volume stop v
	on b export remove b --force
}

@test "a standby with old data starts by force if the primary is gone for good" {
	warning_allow 'has the last copy in sync'
	cluster
	isolate b
	retry 30 eval 'writes_on a && ns=a node_is v 1 state outdated'
	power_off a
	reconnect b
	sleep 15
	tells b "no copy in sync"
	on b volume recover v export:b --takeover --force-quorum --accept-data-loss
	on b node replace v 2 "$(at w)" --overwrite
	sleep 30
	has_role b primary
	writes_on b
}

@test "the commands name the next step for an exported disk, a running volume, and a shared one" {
	warning_allow 'is shared'
	machines a b w
	refused "it is exported. Give it as export:a" on a volume create v --policy mirror /dev/a "$(at b)"
	run -0 on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	[[ $output == *"If two machines mount ext4"* ]]
	ns=a in_sync v
	refused "'dstctl volume attach' joins it" on b volume assemble v
	run -0 on b volume attach v
	[[ $output == "v: shared; standby"* ]]
}

@test "a standby shows an asynchronous copy as healthy, until the primary loses it" {
	machines a b c
	policies sites
	on a volume create v --policy sites export:a "$(at b)" "$(at c),zone=1" --failover 10
	on b volume attach v
	tells b "write-behind +asynchronous"
	all_well a b
	cut_link a c
	retry 60 eval 'ns=b node_is v 2 state outdated'
	not healthy b
	restore_link a c
	retry 60 healthy b
}
