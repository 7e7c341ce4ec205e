#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What a failure has left unfinished goes on without the operator, also after a restart.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/members

export BATS_TEST_TIMEOUT=600

copies_are() { ns=a volume_is v least_copies "$1"; }
rests() { ns=a volume_is v moving false; }
restart() { on a volume stop v && on a volume assemble v export:a; }

# pass_misses_c: v is to get a second copy of all data, but that pass ends while c is away
pass_misses_c() {
	machines a b c d
	policies spread
	on a volume create v --policy spread --param copies=1 --size 12M export:a "$(at b)" "$(at c)" "$(at d)"
	patterns 12
	put "$old" /dev/dst/v
	on a volume set v --resync-limit 1M
	on a volume set v --param copies=2
	sleep 2
	isolate c
	retry 180 rests
	tells a "some data stays where it is"
}

# bats test_tags=R9
@test "a pass that a node has missed goes on after a restart" {
	pass_misses_c
	on a volume stop v
	reconnect c
	on a volume assemble v export:a
	retry 180 copies_are 2
	all_well a
	got "$old" /dev/dst/v
}

@test "such a pass stays cancelled after a restart" {
	pass_misses_c
	on a volume rebalance v --cancel
	reconnect c
	sleep 90
	restart
	sleep 180
	copies_are 1
	tells a 'dstctl volume rebalance v'
}

# bats test_tags=R9
@test "an assembly finds a node that was added while the primary's disk failed" {
	dm=1 machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)"
	ns=a in_sync v
	dm_fail a
	writes_on a
	sleep 10
	on a node replace v 2 "$(at c)"
	on a volume stop v
	dm_heal a /dev/a
	on a volume assemble v export:a
	all_well a
}

# bats test_tags=R9
@test "the next primary finds a new disk that has no superblock yet" {
	local faults
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	ns=a in_sync v
	on b volume attach v
	all_well a b
	faults=/sys/kernel/debug/dst/faults/$(basename "$(device a)")
	echo 3000 > "$faults/commit_before_ms"
	background on a node add v "$(at c)" &> /dev/null
	retry 30 eval 'on a node show v --json | jq -e "length == 4" > /dev/null'
	# The first of its two commits passes.
	sleep 4
	isolate a
	refused 'no DST superblock' dstctl node probe /dev/c
	echo 0 > "$faults/commit_before_ms"
	becomes b primary 60
	retry 60 eval "ns=b node_is v 3 state in-sync"
}
