#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Failovers, moves and asynchronous copies under load and faults, for a VM whose two CPUs run at the same time. Virtual time has one
# CPU, so it can't show a missing lock or barrier. Each fault here is noticed at once, so no test waits for a timeout.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export BATS_TEST_TIMEOUT=$((600 * ${DST_SLACK:-1}))

# shaken MACHINE...: until calm, resets the connections of one after the other, and reads the status of a meanwhile
shaken() { background _shake "$@"; shaker=$background; }
_shake() {
	local m
	while :; do
		for m; do
			pause 0.$((RANDOM % 9 + 1))
			on a status > /dev/null 2>&1 || :
			kill_connections "$m" 7700 2> /dev/null
			pause 2
		done
	done
}
calm() { kill_wait "$shaker"; }
# resumed MACHINE NODE...: ends the wait of nodes that have failed too often, and waits for their resync
resumed() {
	local node
	for node in "${@:2}"; do on "$1" node resume v "$node" 2> /dev/null || :; done
	ns=$1 in_sync v 120
}

@test "two machines write while they change roles and lose their connections" {
	local on_b from=a to=b
	warning_allow 'is shared'
	cluster --shared
	history_start "$(device a)" --size 8M --max 16K --pause 5
	background "$history" write "$(device b)" --log "$history_log" --join --size 8M --max 16K --pause 5 --readers 1 --seed 99
	on_b=$background
	for _ in 1 2 3; do
		kill_connections "$to" 7700
		history_goes_on
		resumed "$from" 0 1 2
		retry 30 on "$from" volume demote v
		kill_connections w 7700
		becomes "$to" primary 60
		history_goes_on
		read -r from to <<< "$to $from"
	done
	history_stop
	history_pid=$on_b history_stop
	resumed b 0 1 2
	history_check "$(device a)"
	on b volume scrub v --wait
}

@test "extents move, are discarded and are written for the first time while connections break" {
	# Node 1 may be suspended while the other holder of an extent reconnects.
	warning_allow 'copies, and will keep only|until the node is resumed'
	policies spread
	machines a b c d
	on a volume create v --policy spread --size 12M export:a "$(at b)" "$(at c)"
	history_start "$(device a)" --max 16K --pause 5 --discard 1M
	shaken b c d
	retry 30 on a node add v "$(at d)"
	retry 30 on a volume set v --param copies=3
	history_goes_on
	retry 30 on a node suspend v 1
	history_goes_on
	on a node resume v 1
	retry 60 on a volume set v --param copies=2
	retry 60 on a node set v 2 --weight 10
	history_goes_on
	calm
	resumed a 1 2 3
	on a volume scrub v --wait
	history_stop
	history_check
}

@test "an asynchronous copy holds a state that a crash could have left, after its link has broken again and again" {
	warning_allow 'has been outdated since'
	policies sites
	machines a b c
	slow_link a c delay 10ms limit 100000
	on a volume create v --policy sites export:a "$(at b)" "$(at c),zone=1"
	history_start "$(device a)" --size 8M --max 16K --pause 5
	for m in c b c; do
		ns=a retry 120 node_is v 2 state write-behind
		history_goes_on
		kill_connections $m 7700
		history_goes_on
		resumed a 1 2
	done
	ns=a retry 120 node_is v 2 state write-behind
	history_goes_on
	isolate c
	history_stop
	history_check
	power_off a
	on c export remove --force c
	on c volume recover v --force-quorum --accept-data-loss /dev/c
	history_check "$(device c)" --behind
}
