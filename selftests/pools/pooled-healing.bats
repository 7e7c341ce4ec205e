#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The timer rebuilds lost nodes of volumes in pools on other machines, or says why it waits.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=3600

setup() {
	common_setup
	# shellcheck disable=SC2034 # pools.bash uses it
	ip[e]=10.9.0.5
}

# cluster MACHINE...: a, b and w have v with data, and know these others. A node may be away for a minute.
cluster() {
	pools a b w "$@"
	restrict_key
	on a machine add b w "$@"
	on a cluster set --heal-after 60
	pair
	fill a
}
lose() { local m; for m; do isolate "$m"; _forget "$m"; done; sleep 90; }
bring_back() { crash "$@"; restore "$@"; }
# waits REGEX: the timer of a changes nothing, and its status says why
waits() {
	local before
	before=$(holders)
	tick a
	equal copies "$(holders)" "$before"
	tells a "healing $1"
}
# begin_slowly: b is lost, and its copy is on its way to c
begin_slowly() {
	dd if=/dev/urandom of="$(device a)" bs=1M seek=2 count=18 oflag=direct status=none
	on a volume set v --resync-limit 64k
	lose b
	tick a
	tells a 'healing is rebuilding the copy on b at c'
}

@test "a lost copy and a lost witness are rebuilt after ten minutes, and the former copies go when their machines return" {
	local listener
	pools a b w c d
	restrict_key
	on a machine add b,w,c
	pair
	fill a
	on a snapshot create v monday
	on a events --timeout 1500 > "$BATS_TEST_TMPDIR/events" 3>&- 4>&- &
	listener=$!
	lose b
	sleep 450
	waits 'rebuilds the copy on b when it has been lost for 10'
	sleep 90
	tick a
	equal places "$(places a)" a,c/w
	all_well a c w
	grep 'move v/1 begun: the copy on b has been lost for .* rebuilt on c' "$BATS_TEST_TMPDIR/events"

	lose w
	sleep 600
	waits 'finds no machine for the witness on w: .*does not answer'
	on a metrics | grep 'dst_volume_healing_waits{volume="v"} 1'
	on a machine add d 2> /dev/null
	tick a
	equal places "$(places a)" a,c/d

	isolate a
	becomes c primary
	intact c
	bring_back a b w
	tick c
	all_well a b c d w
	equal copies "$(holders)" "a c d"
	tick c
	equal snapshots "$(snapshots)" "a c"
	wait "$listener"
}

# bats test_tags=slow
@test "a volume with two copies and no witness heals" {
	warning_allow 'will keep only 1'
	pools a b c
	on a machine add b c
	on a cluster set --heal-after 60
	on a volume create v --size 8M --on a,b
	fill a
	lose b
	tick a
	equal places "$(places a)" a,c/
	all_well a c
	bring_back b
	tick a
	equal copies "$(holders)" "a c"
	on a node remove v 0
	intact a
}

# bats test_tags=slow
@test "healing waits while it is off, in maintenance, in an outage and for a suspended node" {
	warning_allow 'learns of this'
	cluster c d
	on a node suspend v 1
	sleep 90
	waits 'leaves the copy on b alone, because a person'
	on a node resume v 1
	all_well a

	on c machine set b --maintenance on
	lose b
	waits 'waits for the copy on b, because that machine is in maintenance'
	on c volume set v --heal off
	on c machine set B --maintenance off
	waits "is off. 'dstctl volume set v --heal on'"
	on c volume set v --heal on
	on w cluster set --heal off
	waits "is off. 'dstctl cluster set --heal on'"
	on w cluster set --heal on
	isolate d
	waits 'waits, because many machines are away'
	reconnect d
	isolate b
	on a volume set v --resync pause
	waits 'waits for .*--resync resume'
	on a volume set v --resync resume
	tick a
	all_well a w
	intact a
}

# bats test_tags=slow
@test "a machine that returns during the rebuild keeps its copy" {
	cluster c
	begin_slowly
	bring_back b
	sleep 15
	tick a
	on a volume set v --resync-limit none
	tick a
	all_well a b c w
	equal copies "$(holders)" "a b w"
	isolate a
	becomes b primary
	intact b
}

# bats test_tags=slow
@test "a rebuild goes to another machine if the new one dies too, and a person can choose the machine" {
	warning_allow 'will delete its former copy'
	cluster c d e
	on a machine set d,e --maintenance on
	begin_slowly
	on a machine set d,e --maintenance off 2> /dev/null
	lose c
	fill a
	tick a a
	tells a 'healing is rebuilding the copy on b at d'
	on a volume set v --resync-limit 1M
	on w node replace v 1 --on e
	equal places "$(places a)" a,e/w
	all_well a d e w
	intact a
}

# bats test_tags=slow
@test "a machine without the services does not stand by, and the copy returns to one that has them" {
	local m
	cluster c
	for m in a b; do inside $m sh -c 'mkdir /etc/dst/services; echo srv.mount > /etc/dst/services/v'; done
	lose b
	tick a
	equal places "$(places a)" a,c/w
	crash c
	isolate b
	restore c
	becomes a in-sync 60
	equal 'volumes on c' "$(on c volume list --json | jq length)" 0
	tells c 'lacks its services, so it does not stand by'
	waits 'will move the copy on c to a machine that has the services'
	bring_back b
	tick a
	all_well a b c w
	equal copies "$(holders)" "a b w"
	isolate a
	becomes b primary
	intact b
}

# bats test_tags=slow
@test "a new pool on the same machine gets its copy back, also that of a primary without failover" {
	warning_allow 'will delete its former copy'
	cluster
	crash b
	blkdiscard --force "${pv[b]}" 2> /dev/null
	on b pool remove
	pool b --overwrite
	sleep 90
	tick a
	all_well a b w
	isolate a
	becomes b primary
	intact b
}

# bats test_tags=slow
@test "a lost shard is rebuilt, but a second site is left alone" {
	policies spread sites
	pools a b w c d e
	on a machine add b w c d e
	on a cluster set --heal-after 60
	on a volume create v --size 20M --on a,b,w --param data=2 --param parity=1 --failover 10
	on a volume create far --size 8M --on a,w --async-on c
	fill a
	lose b c
	tick a a
	equal places "$(places a), $(places a far)" "a,d,w/, a,c,w/"
	tells a 'healing leaves the copy on c alone'
	on a status v
	isolate w
	intact a
}

# bats test_tags=slow
@test "a primary rebuilds a lost copy before a lost witness" {
	cluster c
	on a volume create later --size 8M --on a,w --witness-on b
	lose w
	run -0 tick a
	[[ ${lines[0]} == 'later: the copy on w '* && $output == *'v: the witness on w '* ]]
}

# bats test_tags=slow
@test "a mistyped command keeps a rebuild, and a late maintenance keeps the old node" {
	warning_allow 'learns of this'
	cluster c
	begin_slowly
	refused 'no node 9' on a node replace v 9 --on c
	on a machine set b --maintenance on
	on a volume set v --resync-limit none
	sleep 30
	tick a
	tells a 'healing waits for the copy on b, because that machine is in maintenance'
	equal places "$(places a)" a,b,c/w
	on a machine set b --maintenance off
	tick a
	equal places "$(places a)" a,c/w
	intact a
}

# bats test_tags=slow
@test "a machine that has lost its disk and its sshd is healed away, although its kernel answers" {
	cluster c
	on b volume stop v
	on b export remove "$(copy_of b)" --force
	inside b nft 'add table inet ssh; add chain inet ssh in { type filter hook input priority 0; tcp dport 22 reject; }'
	defer inside b nft delete table inet ssh
	fill a
	sleep 90
	tick a
	equal places "$(places a)" a,c/w
	intact a
}

# bats test_tags=slow
@test "a witness leaves its machine to a lost copy that has no other place in its zone" {
	warning_allow 'learns of this'
	cluster c
	on a machine set a c --zone north
	on a machine set b w --zone south
	lose b
	tick a a
	equal places "$(places a)" a,w/c
	all_well a w c
	isolate a
	becomes w primary
	intact w
}

# bats test_tags=slow
@test "a rebuilt node keeps its zone only on a machine of the same zone" {
	zones() { on a volume show v --json | jq -c '[.nodes[] | select(.witness | not).zone] | sort'; }
	warning_allow 'learns of this'
	cluster c d
	on a node set v 0 --zone 1
	on a node set v 1 --zone 2
	on a machine set b c --zone south
	on a machine set d --maintenance on
	lose b
	tick a a
	equal "zones beside c" "$(places a) $(zones)" 'a,c/w [1,2]'
	on a machine set d --maintenance off
	lose c
	tick a a
	equal "zones beside d" "$(places a) $(zones)" 'a,d/w [0,1]'
}
