#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Healing and replacements come to an end, whether a disk is dead or only sick (kmod/moves, kmod/volume/add_remove.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=900

# spread_over N [OPTION...]: creates spread volume v of 6 MiB on N local disks, and fills it with $old
spread_over() {
	local n nodes=()
	policies spread
	for ((n = 0; n < $1; n++)); do nodes+=("$(dm_linear "m$n" "$(disk "d$n" 9)")"); done
	volume v --policy spread --size 6M "${@:2}" "${nodes[@]}"
	patterns 6
	put "$old" /dev/dst/v
}
# sicken N: a write to the data area of disk N takes 20 s
sicken() {
	modprobe dm_delay
	dm_table "m$1" "0 2048 linear /dev/d$1 0
2048 $(($(sectors "/dev/d$1") - 2048)) delay /dev/d$1 2048 0 /dev/d$1 2048 20000 /dev/d$1 2048 0"
	defer dm_heal "m$1" "/dev/d$1"
}
# minutes N COMMAND...: the command must succeed within N minutes
minutes() {
	local n
	for ((n = 0; n < 2 * $1; n++)); do "${@:2}" && return; sleep 30; done
	dstctl status v
	return 1
}

@test "a disk that keeps interrupting its resync is healed" {
	spread_over 4 --param heal=200 --param copies=3 --param spare=0
	sicken 3
	put "$new" /dev/dst/v
	minutes 8 node_is v 3 used 0
	volume_is v least_copies 3
	got "$new" /dev/dst/v
}

@test "the clock of healing and the missing room outlast a restart" {
	spread_over 4 --param heal=400
	dstctl node suspend v 3
	sleep 300
	stop v
	again v /dev/mapper/m{0,1,2}
	sleep 2
	[ "$(node_field v 3 heal_left_ms)" -lt 100000 ]
	minutes 3 node_is v 3 used 0
	stop v
	volume v --policy spread --overwrite --param heal=1 --param spare=0 /dev/mapper/m{0,1,2}
	dstctl node suspend v 2
	minutes 2 not volume_is v no_room 0
	sleep 10
	stop v
	again v /dev/mapper/m{0,1}
	retry 5 not volume_is v no_room 0
}

@test "a long resync is not healed away after a short break, and does not hold up the healing of another node" {
	spread_over 5 --param heal=60 --param copies=3 --param spare=0
	defer let_go
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	local before
	before=$(node_field v 0 used)
	fault region_ms 50000
	dstctl node resume v 0
	sleep 70
	dstctl node suspend v 0
	let_go
	retry 5 node_is v 0 heals true
	[ "$(node_field v 0 heal_left_ms)" -gt 40000 ]
	dstctl node resume v 0
	in_sync v 120
	node_is v 0 used "$before"

	dstctl node suspend v 0
	put "$old" /dev/dst/v
	fault region_ms 60000
	dstctl node resume v 0
	dstctl node suspend v 4
	before=$(node_field v 4 used)
	minutes 4 not node_is v 4 used "$before"
	state_is 0 syncing
	let_go
	got "$old" /dev/dst/v
}

@test "extents with one copy left are healed before a resync that adds a third" {
	local n nodes=() lacked lost
	policies spread
	for n in {0..4}; do nodes+=("$(disk "d$n" 34)"); done
	volume v --policy spread --size 30M --param heal=20 --param copies=3 --param spare=0 "${nodes[@]}"
	patterns 30
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	lacked=$(node_field v 0 dirty) lost=$(node_field v 4 used)
	dstctl node suspend v 4
	dstctl volume set v --resync-limit 64k
	dstctl node resume v 0
	volume_is v least_copies 1
	for n in {1..80}; do volume_is v least_copies 1 || break; sleep 10; done
	volume_is v least_copies 2
	# Both jobs have copied only the extents of both nodes, and have begun one more.
	lacked=$((lacked - $(node_field v 0 dirty))) lost=$((lost - $(node_field v 4 used)))
	echo "resynced $((lacked >> 20)) MiB, healed $((lost >> 20)) MiB"
	[ "$lacked" -le $((lost + (2 << 20))) ]
	state_is 0 syncing
	dstctl volume set v --resync-limit none
	minutes 2 volume_is v least_copies 3
	got "$new" /dev/dst/v
}

@test "a replacement does not wait for a node that was lost before it, but for one that is lost later" {
	export prefilled=1
	warning_allow 'copies, and will keep only'
	policies mirror
	for name in a b c d e; do disk $name 9 > /dev/null; done
	volume v --policy mirror /dev/{a,b,c} --witness "$(disk w 2)"
	defer let_go
	dstctl node suspend v 2
	equal successor "$(dstctl node replace v 1 /dev/d --json | jq .added)" 4
	retry 30 volume_is v nr_nodes 4
	volume_is v least_copies 2
	dstctl node resume v 2
	in_sync v

	fault region_ms 1000
	dstctl node replace v 4 /dev/e
	dstctl node suspend v 2
	let_go
	sleep 30
	node_is v 1 leaving true
	volume_is v least_copies 3
	dstctl node remove v 2
	retry 30 volume_is v nr_nodes 3
	volume_is v least_copies 2
}

@test "the old disk stays if its successor is lost" {
	export prefilled=1
	local_pair 9
	dstctl node add v --witness "$(disk w 2)"
	defer let_go
	fault region_ms 1000
	dstctl node replace v 0 "$(disk c 9)"
	sleep 2
	dstctl node suspend v 3
	let_go
	sleep 30
	refused "node 0 is still leaving" dstctl node remove v 3
	volume_is v least_copies 2
}

@test "enlarged disks give room to the healing of a lost node" {
	local a b
	policies spread
	a=$(loop_disk a 6M) b=$(loop_disk b 6M)
	volume v --policy spread --param spare=0 --param heal=1 --size 6M "$a" "$b" "$(loop_disk c 6M)"
	dstctl node suspend v 2
	refused "lack room" dstctl node remove v 2
	enlarge "$a" 10M
	enlarge "$b" 10M
	dstctl volume resize v --size 6M
	minutes 2 node_is v 2 used 0
}
