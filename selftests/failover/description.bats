#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# All machines have the same description of a volume, because its nodes store it.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/promise

export real_size=1

# settings_are MACHINE JSON
settings_are() {
	equal "settings on $1" "$(on "$1" volume show v --json |
		jq -c '[.io_timeout_ms, .grace_ms, .resync_limit, .resync_paused, .no_wait, .data_digest]')" "$2"
}
# arrives_whole MACHINE: it writes while its network card damages the data for a while
arrives_whole() {
	local data=$BATS_TEST_TMPDIR/data
	head -c 64k /dev/zero | tr '\0' '\252' > "$data"
	in_ns "$1" nft 'table inet card { chain out { type filter hook output priority 0;
		meta l4proto tcp meta length > 1200 @ih,8000,16 0xaaaa @ih,8000,16 set 0xaaab; }; }'
	background dd if="$data" of="$(device "$1")" bs=64k oflag=direct,dsync status=none
	retry 10 eval 'dmesg_since | grep -q "refused a write from .*: wrong data digest"'
	in_ns "$1" nft destroy table inet card
	wait "$background"
	dd if="$(device "$1")" bs=64k count=1 iflag=direct status=none | cmp - "$data"
}

@test "each setting outlasts a crash of the primary, and a boot with an older configuration" {
	local wanted='[20000,9000,1048576,true,true,true]'
	cluster --data-digest --grace 2
	on a config save "$BATS_TEST_TMPDIR/config"
	on a volume set v --io-timeout 20 --grace 9 --resync-limit 1M --resync pause --no-wait on
	power_off a
	becomes b primary
	settings_are b "$wanted"
	reconnect a
	on a config restore "$BATS_TEST_TMPDIR/config"
	retry 30 settings_are a "$wanted"
	on b volume set v --io-timeout default --grace default --resync-limit none --resync resume --no-wait off
	all_well a b
	on b volume demote v
	becomes a primary
	settings_are a '[0,5000,0,false,false,true]'
	arrives_whole a
}

@test "the standby of a shared volume gets data digests that are turned on later" {
	warning_allow 'is shared'
	cluster --shared
	refused "always wait for a primary" on a volume set v --no-wait on
	on a volume set v --data-digest on
	retry 30 settings_are b '[0,5000,0,false,false,true]'
	all_well a b
	arrives_whole b
}

# bats test_tags=slow
@test "a node keeps its number on all machines, and a new one gets an unused number" {
	warning_allow 'copies, and will keep only' 'is only suspended'
	cluster
	more a2 a3 b2
	mark a data
	equal added "$(on a node add v export:a2 --wait --json | jq .added)" 3
	on a node remove v 0 --wait
	# A standby does not believe the witness alone, so it must see one change at a time.
	retry 30 nodes_are b .index '[1,3,2]'
	on a volume set v --resync pause
	on a node replace v 1 "$(url b2)" | grep -x "The new disk is node 4."
	nodes_are a '[.index, .leaving]' '[[1,true],[4,false],[3,false],[2,false]]'
	on a volume set v --resync resume --wait
	retry 30 nodes_are b '.where == "export:b2"' '[true,false,false]'
	all_well a b
	on a volume demote v
	becomes b primary
	all_well a b
	equal legs "$(on b map v 800 --json | jq -c '.legs | map(.node, .where)')" "[4,\"export:b2\",3,\"dst://10.9.0.1:7700/a2\"]"
	equal top "$(on b top --count 1 --json | jq -c 'map(.node)')" '[null,4,3,2]'
	on b metrics | grep '^dst_node_errors.*node="3".*/a2'
	equal export "$(on a export show a2 --json | jq .node)" 3
	refused "has no node 0" on b node suspend v 0
	on b node suspend v 3
	tells b "node resume v 3"
	dmesg_since | grep "is degraded: node 3 is"
	on b node resume v 3
	all_well b
	equal added "$(on b node add v "$(url a3)" --json | jq .added)" 5
}
