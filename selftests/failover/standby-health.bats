#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# HEALTHY is true on each machine: a failover would work now, and would find good data.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

warning_allow 'is shared' 'copies of v differ' 'has the last copy in sync'

export BATS_TEST_TIMEOUT=400

# firewall MACHINE drop|reject: its open connections go on, but it takes no new ones. open_port MACHINE: ends that
firewall() {
	in_ns "$1" nft -f - <<< "table inet fw { chain in { type filter hook input priority 0; iifname != lo tcp flags & (syn | ack) == syn $2; }; }"
}
open_port() { in_ns "$1" nft delete table inet fw; }
# scribble DISK KIB COUNT: overwrites COUNT blocks of 4 KiB
scribble() { dd if=/dev/urandom of="$1" bs=4k seek=$(($2 / 4)) count="$3" oflag=direct conv=notrunc status=none; }

@test "both machines notice a firewall that would keep a failover from connecting" {
	cluster
	local how
	for how in drop reject; do
		firewall w $how
		sleep 50
		tells a "DEGRADED: no failover is possible"
		tells b "can't take over.*new connections fail: dst://${ip[w]}.*firewall"
		open_port w
		all_well a b
	done
}

@test "a failover does not wait for the next test of the connections" {
	cluster
	firewall w drop
	sleep 50
	tells b "new connections fail"
	power_off a
	sleep 30
	has_role b standby
	open_port w
	becomes b primary 20
}

@test "a firewall only on the primary does not hinder a failover" {
	cluster
	firewall a drop
	sleep 60
	tells a "HEALTHY: survives any 1 machine"
	tells b "new connections fail: dst://${ip[a]}"
}

@test "a standby knows that the copies differ, and a handover says so" {
	cluster --checksums off
	writes_on a
	ns=a retry 60 volume_is v dirty 0
	scribble /dev/b $((1024 + 12000)) 1
	not on a volume scrub v --wait
	tells b "DEGRADED: the copies differ"
	on a volume demote v 2>&1 | grep 'copies of v differ'
	becomes b primary
	tells a "DEGRADED: the copies differ"
	on b volume scrub v --repair --source 0 --accept-data-loss --wait
	all_well a b
}

@test "a standby knows that the primary has found wrong data on its disk" {
	machines a b c
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" --failover 10 --checksums off
	on b volume attach v
	writes_on a
	ns=a retry 60 volume_is v dirty 0
	scribble /dev/b $((1024 + 12000)) 1
	on a volume scrub v --repair --accept-data-loss --wait
	tells a "node 1 .* differed"
	tells b "node 1 .export:b.: the primary reports a problem"
	on b status | not grep 'node [02] .*problem'
}

@test "a standby knows that requests fail on the primary" {
	dm=1 cluster
	writes_on a
	dmesg_allow 'I/O error'
	dm_hole a /dev/a 24000 8
	dm_hole b /dev/b 24000 8
	not dd if="$(device a)" of=/dev/null bs=4k skip=3000 count=1 iflag=direct status=none
	tells a DEGRADED
	tells b "DEGRADED: the primary reports a problem"
	dm_heal a /dev/a
	dm_heal b /dev/b
	retry 200 healthy a b
}

@test "a standby whose disk was overwritten does not take over, even after a commit" {
	cluster
	writes_on a
	scribble /dev/b 0 1024
	on a volume set v --grace 7
	tells a "node 1 .*rejected: its superblock was overwritten"
	retry 20 not healthy b
	power_off a
	sleep 40
	has_role b standby
}

@test "a primary whose last copy was overwritten does not step down" {
	cluster
	writes_on a
	power_off b
	sleep 20
	writes_on a
	scribble /dev/a 0 32
	sleep 90
	has_role a primary
	on a volume clear v --accept-data-loss
	writes_on a
	boot b
	ns=a in_sync v
	tells a 'the copies differ'
	on a volume scrub v --repair --source 1 --accept-data-loss --wait
	all_well a b
}

@test "the primary says how a client becomes a standby" {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	on b volume attach v --client
	tells a "no failover is possible.*client.*dstctl volume attach v"
	on b volume attach v
	all_well a b
}
