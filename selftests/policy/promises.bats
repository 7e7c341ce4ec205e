#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What each shipped policy promises, on real volumes and with `dstctl policy test`.
load ../lib/helpers
load ../lib/volumes
load ../lib/policies

# Healing and tiering take minutes.
export BATS_TEST_TIMEOUT=600
# The policies stay loaded for all tests of this file.
teardown() { common_teardown; }

# tried POLICY ARGUMENT...: runs `dstctl policy test`. shows CONDITION: the report must meet this condition of jq
tried() { policies "$1" && dstctl policy test --json "$@" > "$BATS_TEST_TMPDIR/report"; }
shows() { jq -e "$1" "$BATS_TEST_TMPDIR/report" > /dev/null || { echo "not: $1"; jq -c . "$BATS_TEST_TMPDIR/report"; return 1; }; }
# filled MEGABYTES: writes the start of v. intact: it still has this data
filled() { numbered "$BATS_TEST_TMPDIR/data" "$1" && put "$BATS_TEST_TMPDIR/data" /dev/dst/v; }
intact() { got "$BATS_TEST_TMPDIR/data" /dev/dst/v && volume_is v policy_faults 0; }
# shellcheck disable=SC2053 # the argument is a pattern
used_is() { [[ $(used) == $1 ]]; }
nodes_are() { [ "$(dstctl node show v --json | jq length)" = "$1" ]; }
# at_rest: a rebalance would move nothing
at_rest() { equal "to copy" "$(dstctl volume rebalance v --dry-run --json | jq .to_copy)" 0; }

@test "linear fills its nodes in order, and moves only the extents of a node that is removed" {
	policies linear
	blank 4 a b c
	volume v --policy linear --size 5M /dev/a /dev/b /dev/c
	equal holders "$(holders 0 4)" "0 0 0 1 1"
	filled 5
	dstctl node remove v 0
	retry 60 nodes_are 2
	equal holders "$(holders 0 4)" "1 2 2 1 1"
	at_rest
	intact
}

@test "mirror has a copy on each node, and the size of the smallest" {
	tried mirror 2x100M 50M
	shows '.copies == 3 and .size == .nodes[2].size and ([.nodes[].used] | unique) == [.size] and .survives.data_nodes == 2'
	shows '.size as $size | all(.changes[]; .reason == "" and .to_copy == if .change == "add" then $size else 0 end)'
	refused "a mirror has at most 16 nodes" dstctl policy test mirror 17x100M
	refused "min_copies must be" dstctl policy test mirror --param min_copies=3 2x100M
}

@test "stripe keeps its copies in different zones and fills all nodes, or refuses" {
	local nodes
	for nodes in '2x26M,zone=1 2x26M,zone=2' '26M,zone=2 26M,zone=3 2x26M,zone=1' '2x26M,zone=1 2x26M,zone=2 26M' '5x26M'; do
		# shellcheck disable=SC2086 # a list
		tried stripe --param copies=2 $nodes
		shows '.copies == 2 and .columns == 2 and .shared_zone == 0 and all(.nodes[]; .used == .size)'
	done
	tried stripe --param copies=3 26M,zone={1,2,3} 26M,zone={3,2,1}
	shows '.copies == 3 and .columns == 2 and .shared_zone == 0 and .survives.service_zone'
	refused "a zone has too many nodes" dstctl policy test stripe --param copies=2 3x26M,zone=1 2x26M,zone=2
	refused "stripe is larger than an extent" dstctl policy test stripe --param stripe=2M 2x26M
}

@test "stripe uses all nodes for a row, and nothing wants to move after a replace" {
	policies stripe
	blank 5 a b c d e
	volume v --policy stripe --param copies=2 --param stripe=512k /dev/{a,b},zone=1 /dev/{c,d},zone=2
	equal "the first chunks" "$(for n in 0 1 2 3; do dstctl map v $((n * 1024)) --json; done | jq -sc 'map([.legs[].node] | sort)')" \
		'[[0,2],[1,3],[0,2],[1,3]]'
	filled 8
	dstctl node replace v 1 /dev/e
	retry 60 nodes_are 4
	at_rest
	refused "the stripe of a volume can't be changed" dstctl volume set v --param stripe=64k
	intact
}

@test "spread balances 64 nodes within 5 %, and a new node moves at most 5 % more than it must" {
	tried spread --size 24G 64x1G
	# The least movement that balances 65 nodes is a 65th of all copies.
	jq -r 'def r: . * 1000 | round / 1000; "# spread on 64 nodes: the fullest has \(.fullest | r) times the mean; a new node moves " +
		"\(.changes[0].to_copy / (.size * .copies / 65) | r) times its share, and then the fullest has \(.changes[0].fullest | r)"' \
		"$BATS_TEST_TMPDIR/report" >&3
	shows '.fullest <= 1.05 and all(.changes[]; .reason == "" and .fullest <= 1.05 and .to_copy <= 1.05 * .least)'
	shows '.changes[0].to_copy / (.size * .copies / 65) | . >= 0.95 and . <= 1.05'
	shows '.changes[1].to_copy == .nodes[0].used'
}

@test "spread moves no more in a real pass than it has announced" {
	policies spread
	blank 26 a b c d e
	volume v --policy spread --size 30M /dev/{a,b,c,d}
	filled 30
	equal "to copy" "$(dstctl node add v /dev/e --json | jq .to_copy)" $((12 << 20))
	retry 60 used_is "12 12 12 12 12"
	settled
	volume_is v move_done $((12 << 20))
	at_rest
	intact
}

@test "spread follows sizes, weights and zones" {
	tried spread --size 200M 2x102M 2x202M 402M
	shows '[.nodes[].used / 1048576] as $used | [40, 40, 80, 80, 160] | all(to_entries[]; .value - $used[.key] | fabs <= 1)'
	tried spread --size 120M 4x202M 202M,weight=200
	shows '[.nodes[].used / 1048576] as $used | [40, 40, 40, 40, 80] | all(to_entries[]; .value - $used[.key] | fabs <= 1)'
	# The large zone can hold only one copy.
	tried spread --param spare=0 3x102M,zone=1 52M,zone=2 52M,zone=3
	shows '.shared_zone == 0 and .survives.data_zone and .size >= 98 * 1048576 and ([.nodes[:3][].used] | add) >= .size - 2097152'
	refused "fewer zones than copies" dstctl policy test spread --param copies=3 2x100M,zone=1 2x100M,zone=2
	refused "spare needs" dstctl policy test spread --param spare=1 2x100M
	tried spread --param copies=16 --size 32M 256x5M
	shows '.copies == 16 and .fullest == 1'
}

@test "spread leaves room for the loss of any node" {
	local nodes
	for nodes in 3x102M 4x102M '2x202M 2x102M' '2x102M,zone=1 2x102M,zone=2' '2x102M,zone=1 2x102M,zone=2 202M,zone=3' \
		'--param copies=3 5x102M 202M,weight=150'; do
		# shellcheck disable=SC2086 # a list
		tried spread $nodes
		shows '.size >= 100 * 1048576 and all(.changes[]; .reason == "" and .no_room == 0)'
	done
	tried spread --param spare=0 4x102M
	shows '.size == 200 * 1048576 and .changes[1].no_room > 0'
}

@test "spread rebuilds the copies of a node that stays away, and refills it when it is back" {
	local before after n
	policies spread
	blank 10 a b c d
	volume v --policy spread --param heal=70 --size 8M /dev/{a,b,c,d}
	filled 8
	read -r -a before <<< "$(holders 0 7)"
	dstctl node suspend v 3
	sleep 65
	equal "before its time" "$(used)" "4 4 4 4"
	volume_is v least_copies 1
	sleep 60
	retry 30 used_is '* 0'
	volume_is v least_copies 2
	read -r -a after <<< "$(holders 0 7)"
	for n in "${!before[@]}"; do [[ ${after[n]} == *${before[n]%3}* ]]; done
	dstctl node resume v 3
	retry 60 node_is v 3 state in-sync
	sleep 70
	settled
	equal "after its return" "$(used)" "4 4 4 4"
	volume_is v move_done $((4 << 20))
	intact
}

@test "tier moves hot extents to the fast node, and cold ones back when it needs their room" {
	local generation
	heat() { for n; do dd if=/dev/dst/v of=/dev/null bs=4k count=20 skip=$((n * 256)) iflag=direct status=none; done; }
	policies tier
	blank 5 fast
	blank 9 slow
	refused "give the fast nodes a higher weight" dstctl volume create v --policy tier /dev/fast /dev/slow
	volume v --policy tier --param hot=16 /dev/fast,weight=200 /dev/slow
	equal holders "$(holders 0 10)" "1 1 1 1 1 1 1 1 0 0 0"
	filled 11
	# Each pass frees a slot of the fast node, and the next one fills it. Then nothing moves while the load stays.
	for _ in 1 2 3 4 5 6; do heat 1 4; sleep 30; done
	equal holders "$(holders 0 10)" "1 0 1 1 0 1 1 1 1 1 0"
	generation=$(volume_field v generation)
	for _ in 1 2 3 4; do heat 1 4; sleep 30; done
	volume_is v generation "$generation"
	intact
}
