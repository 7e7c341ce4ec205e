#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# An operator does anything to a volume with parity, which has bad sectors. No block is ever wrong, and in the end the volume
# gets healthy. FIRST_WALK=N takes other random numbers.
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=3000

blocks() { python3 -S "$BATS_TEST_DIRNAME/../lib/blocks.py" "$1" /dev/dst/v "$BATS_TEST_TMPDIR/state" "${@:2}"; }
# list_nodes: $sims gets the disk of each node
list_nodes() {
	local number disk
	sims=()
	while read -r number disk; do sims[number]=$disk; done < <(dstctl status v | sed -nE 's|^ +([0-9]+) +/dev/sim([0-9]+) .*|\1 \2|p')
}
try() { echo "+ $*"; dstctl "$@" 2>&1 | head -2; }
resume_all() { local n; for n in "${!sims[@]}"; do [ "$n" = "${1-}" ] || dstctl node resume v "$n" 2> /dev/null || :; done; }
new_disk() { mib=10 spare $((++last)); }

# recover_without [NODE]: stops v, and starts it without that node, or else with all
recover_without() {
	local n others=()
	for n in "${!sims[@]}"; do [ "$n" = "${1-}" ] || others+=("/dev/sim${sims[n]}"); done
	try volume stop v --force
	dstctl volume recover v "${others[@]}" --force-quorum --accept-data-loss || dstctl volume assemble v "${sims[@]/#//dev/sim}"
	# The recovery has forgotten where that node is.
	[ ! "${1-}" ] || try node replace v "$1" "/dev/sim${sims[$1]}"
}
suspend_one() {
	try node suspend v "$1"
	[[ $(dstctl status v) == *DOWN* ]] || return 0
	resume_all "$1"
	sleep 3
	((RANDOM % 3 == 0)) || recover_without "$1"
	try node resume v "$1"
}
spoil_two() {
	local n
	for n in $((RANDOM % shards)) $((RANDOM % shards)); do
		shard $(($1 * 8)) $n || continue
		echo "+ block $1 is bad in shard $n, on node $node"
		sim "${sims[node]}" bad "$at" 8
	done
}
step() {
	local numbers=("${!sims[@]}") n
	n=${numbers[RANDOM % ${#numbers[@]}]}
	case $((RANDOM % 16)) in
	0 | 1) suspend_one "$n" ;;
	2 | 3) resume_all ;;
	4 | 5 | 6) spoil_two "${all[RANDOM % ${#all[@]}]}" ;;
	7) for n in "${sims[@]}"; do sim "$n" mend 0; done ;;
	8 | 9) new_disk && try node replace v "$n" "/dev/sim$last" ;;
	10) new_disk && try node add v "/dev/sim$last" ;;
	11) try node remove v "$n" ;;
	12) recover_without ;;
	13) try volume stop v --force && dstctl volume assemble v "${sims[@]/#//dev/sim}" ;;
	*) sleep 70 ;;
	esac
}

# walk K M NODES SEED
walk() {
	local shards=$(($1 + $2)) last=$(($3 - 1)) all=() extent column i
	warning_allow 'is down until the node is resumed'
	RANDOM=$4
	mib=10 size=$((2 * $1))M coded "$1" "$2" "$3" --param heal=20 --no-wait --grace 1
	for extent in 0 1; do
		for ((column = 0; column < $1; column++)); do i=$((extent * $1 * 256 + column * 16)) && all+=("$i" $((i + 1))); done
	done
	blocks write "${all[@]}"
	for ((i = 0; i < 22; i++)); do
		list_nodes
		step
		((RANDOM % 2)) || soon 60 blocks write "${all[RANDOM % ${#all[@]}]}"
		sleep 1.2
		((RANDOM % 3)) || soon 200 blocks check "${all[@]}"
	done
	list_nodes
	resume_all
	sleep 5
	for i in $(dstctl status v | awk '$3 ~ /^rejected/ { print $1 }'); do try node resolve v "$i" --accept-data-loss; done
	sleep 80
	soon 200 blocks cleared "${all[@]}"
	try volume clear v --accept-data-loss
	soon 200 blocks write "${all[@]}"
	soon 200 blocks strict "${all[@]}"
	gets_healthy 300
	consistent
}

# bats test_tags=slow
@test "walk 1: 2+1 on 5" { walk 2 1 5 1; }
# bats test_tags=slow
@test "walk 2: 2+2 on 5" { walk 2 2 5 2; }
# bats test_tags=slow
@test "walk 3: 3+1 on 4" { walk 3 1 4 3; }
# bats test_tags=slow
@test "walk 4: 2+1 on 3" { walk 2 1 3 4; }
# bats test_tags=slow
@test "walk 5: 2+1 on 5" { walk 2 1 5 5; }
# bats test_tags=slow
@test "walk 6: 2+2 on 5" { walk 2 2 5 6; }
# bats test_tags=slow
@test "walk 7: 3+1 on 4" { walk 3 1 4 7; }
# bats test_tags=slow
@test "walk 8: 2+1 on 3" { walk 2 1 3 8; }
# bats test_tags=slow
@test "walk 9: 2+1 on 5" { walk 2 1 5 9; }
# bats test_tags=slow
@test "walk 10: 2+2 on 5" { walk 2 2 5 10; }
# bats test_tags=slow
@test "walk 11: 3+1 on 4" { walk 3 1 4 11; }
# bats test_tags=slow
@test "walk 12: 2+1 on 3" { walk 2 1 3 12; }
# bats test_tags=slow
@test "walk 13: 2+1 on 5" { walk 2 1 5 13; }
# bats test_tags=slow
@test "walk 14: 2+2 on 5" { walk 2 2 5 14; }
# bats test_tags=slow
@test "walk 15: 3+1 on 4" { walk 3 1 4 15; }
# bats test_tags=slow
@test "walk 16: 2+1 on 3" { walk 2 1 3 16; }
# bats test_tags=slow
@test "walk 17: 2+1 on 5" { walk 2 1 5 17; }
# bats test_tags=slow
@test "walk 18: 2+2 on 5" { walk 2 2 5 18; }
# bats test_tags=slow
@test "walk 19: 3+1 on 4" { walk 3 1 4 19; }
# bats test_tags=slow
@test "walk 20: 2+1 on 3" { walk 2 1 3 20; }
# bats test_tags=slow
@test "walk 21: 2+1 on 5" { walk 2 1 5 21; }
# bats test_tags=slow
@test "walk 22: 2+2 on 5" { walk 2 2 5 22; }
# bats test_tags=slow
@test "walk 23: 3+1 on 4" { walk 3 1 4 23; }
# bats test_tags=slow
@test "walk 24: 2+1 on 3" { walk 2 1 3 24; }
