#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A standby takes over when the primary fails, and only then.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export real_size=1

# busy MACHINE: writers with a history run there until a write fails
busy() { history_start "$(device "$1")" --size 8M --pause 20; }
# history_ends: the writers have had an error, and have ended
history_ends() { retry 20 has_ended "$history_pid"; }

@test "a standby writes within the failover time and a second after a power loss" {
	local begin took
	cluster
	tells a "primary, with 1 standby"
	tells b "standby, the primary is "
	busy a
	begin=$(now_ms)
	power_off a
	becomes b primary
	writes_on b
	took=$(($(now_ms) - begin))
	echo "# first write after $took ms" >&3
	[ $took -le 11000 ]
	history_ends
	history_check "$(device b)"
	tells b "no failover is possible"
	boot a
	ns=b in_sync v
	all_well a b
	has_role a standby
	copies_equal
}

# bats test_tags=quick,R5
@test "a primary that is cut off loses its device before the standby has one, and becomes a standby" {
	local old
	cluster
	old=$(device a)
	busy a
	isolate a
	becomes a standby 8
	[ ! -e "$old" ]
	has_role b standby
	history_ends
	tells a "can't take over: it reaches too few nodes"
	becomes b primary 6
	history_check "$(device b)"
	busy b
	reconnect a
	history_stop
	ns=b in_sync v
	all_well a b
	has_role a standby
	copies_equal
}

# The other machines repeat their last replies meanwhile. That must not count as contact.
# bats test_tags=latency
@test "a primary whose packets are stuck steps down in time, and fails its writes at once" {
	cluster
	busy a
	slow_link a b delay 60s
	slow_link a w delay 60s
	retry 7 has_ended "$history_pid"
	becomes b primary
	history_check "$(device b)"
}

@test "a primary that keeps its majority is not displaced" {
	local other
	cluster
	busy a
	for other in b w; do
		cut_link a $other
		sleep 25
		has_role a primary
		has_role b standby
		[ $other = w ] || tells b "them[[:space:]]+still[[:space:]]+hears"
		history_goes_on
		restore_link a $other
		all_well a b
	done
	history_stop
	history_check
}

@test "a primary whose links are full is not displaced" {
	local other
	cluster
	for other in b w; do slow_link a $other rate 10mbit delay 20ms; done
	history_start "$(device a)" --size 8M --writers 16 --min 1M --max 1M --seconds 40
	sleep 40
	has_role a primary
	has_role b standby
	history_stop
}

@test "a copy that has missed writes does not take over" {
	warning_allow 'has the last copy in sync'
	cluster
	busy a
	isolate b
	retry 30 eval 'ns=a node_is v 1 state outdated'
	history_goes_on
	power_off a
	reconnect b
	sleep 15
	has_role b standby
	tells b "can't take over: it reaches no copy in sync"
	tells b "export:b +outdated"
	boot a
	retry 30 eval 'writes_on a || writes_on b'
	history_check "$(device a || device b)"
}

# bats test_tags=slow
@test "after a power failure of all machines exactly one becomes primary, in each order" {
	local order m
	cluster
	for order in "a b w" "w b a" "b a w"; do
		power_off a b w
		for m in $order; do boot "$m" 2> /dev/null; sleep 1; done
		retry 15 eval 'has_role a primary || has_role b primary'
		all_well a b
		has_role a standby || has_role b standby
	done
}

@test "demote moves the volume at once, and it does not move back" {
	local begin
	cluster --prefer
	busy a
	refused "in use" on a volume demote v
	history_stop
	refused "is the primary. Run 'dstctl volume demote v' there" on b volume promote v
	refused "not the primary" on b volume demote v
	begin=$(now_ms)
	on a volume demote v
	becomes b primary
	[ $(($(now_ms) - begin)) -le 1500 ]
	history_check "$(device b)"
	sleep 15
	has_role b primary
	healthy a b
	power_off b
	becomes a primary 11
}

@test "demote needs a standby, or --force. Then the machine waits for promote" {
	cluster
	on b volume stop v
	tells a "no machine stands by"
	refused "no standby would take over" on a volume demote v
	on a volume demote v --force
	sleep 15
	tells a "it was demoted"
	on a volume promote v
	writes_on a
}

@test "a stop of the primary releases the volume to a standby" {
	cluster
	on a volume stop v
	becomes b primary 2
	refused "no volume" on a volume show v
}

# Guards against: a script stops the standby, finds the primary HEALTHY, and restarts it.
@test "when the stop of a standby ends, the primary knows that it has none" {
	local try force
	cluster
	for try in {0,0.25,0.5,0.75}/{,--force}; do
		sleep "${try%/*}"
		force=${try#*/}
		on b volume stop v ${force:+"$force"}
		run -3 on a status v
		[[ $output == *"no failover is possible"* ]]
		on b volume attach v
		all_well a b
	done
}

@test "a promote that Ctrl-Z has interrupted says so, and does not blame the primary" {
	local log=$BATS_TEST_TMPDIR/log
	cluster
	power_off a
	sleep 4
	background nsenter --net=/run/netns/b dstctl volume promote v > "$log" 2>&1
	sleep 1
	kill -STOP "$background"
	sleep 0.2
	kill -CONT "$background"
	not wait "$background"
	cat "$log"
	grep -q "a signal has interrupted" "$log"
	becomes b primary
}

@test "after a service has failed on both machines, they try again after a pause" {
	cluster
	on a volume demote v --failed
	becomes b primary 2
	on b volume demote v --failed
	sleep 45
	tells a "a service has failed here"
	has_role b standby
	becomes a primary 20
}

@test "a machine without a node can be the primary, and --prefer goes first" {
	machines a b c d
	on d volume create v --policy mirror "$(at a)" "$(at b)" "$(at c)" --failover 10
	ns=d in_sync v
	on a volume attach v
	# So the standbys learn of the release at different times.
	sleep 0.3
	on b volume attach v --prefer
	sleep 0.3
	on c volume attach v
	on d volume demote v
	becomes b primary 2
	all_well a b c d
	on a volume stop v
	on c volume stop v
	power_off b
	becomes d primary 12
}

@test "a standby follows a node that is replaced" {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	ns=a in_sync v
	on b volume attach v
	on a node replace v 2 "$(at c)"
	ns=a in_sync v
	power_off w
	sleep 11
	healthy a b
	power_off a
	becomes b primary 11
}

@test "failover needs three votes on exports, and can be turned on and off" {
	machines a b w
	refused "three" on a volume create v --policy mirror export:a "$(at b)" --failover 10
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)"
	ns=a in_sync v
	refused "has no failover" on b volume attach v
	on a volume set v --failover 10
	on b volume attach v
	refused "three" on a node remove v 2
	on a volume set v --failover 0
	sleep 5
	tells b "failover is turned off"
	isolate a
	sleep 20
	has_role a primary
	has_role b standby
}

@test "a saved configuration does not say which machine is the primary" {
	local m
	cluster
	for m in a b; do on $m config save "$BATS_TEST_TMPDIR/$m.json"; done
	power_off a
	becomes b primary
	writes_on b
	reconnect a
	on a config restore "$BATS_TEST_TMPDIR/a.json"
	ns=b in_sync v
	has_role a standby
	all_well a b
}
