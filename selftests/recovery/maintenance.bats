#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Nodes and exports that are suspended and resumed while the volume is in use.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

@test "a node can be suspended and resumed under load, without errors and while writes continue" {
	pair 32 --io-timeout 5
	history_start /dev/dst/v --size 16M
	forget
	dstctl node suspend v 1
	sleep 6
	history_goes_on
	state_is 1 suspended
	dstctl node resume v 1
	in_sync v
	history_stop
	history_check
	changes_are 1 "in-sync>suspended suspended>syncing syncing>in-sync" || changes_are 1 "in-sync>suspended suspended>connecting connecting>syncing syncing>in-sync"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	stopped_equal /dev/a /dev/b
}

# Guards against: a request selects a node in service, reaches it after its suspension, and counts as an error of the node.
# bats test_tags=latency
@test "requests that wait for a node when it is suspended do not count as errors" {
	local how write
	export prefilled=1
	pair 16
	for how in node export; do
		fault hold_legs 2
		background writes 0 1
		write=$background
		retry 10 node_is v 1 in_flight 1
		kill -0 "$write"
		if [ $how = node ]; then dstctl node suspend v 1; else ns=far dst export suspend b; fi
		wait "$write"
		retry 10 state_is 1 suspended
		equal "$how: errors" "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
		fault hold_legs 0
		if [ $how = node ]; then dstctl node resume v 1; else ns=far dst export resume b; fi
		in_sync v
	done
	stopped_equal /dev/a /dev/b
}

@test "an export can be suspended and resumed under load, without errors, and its node returns by itself" {
	pair 32 --io-timeout 5
	history_start /dev/dst/v --size 16M
	forget
	ns=far dst export suspend b
	retry 10 state_is 1 suspended
	sleep 6
	history_goes_on
	ns=far dst export resume b
	in_sync v
	history_stop
	history_check
	not told 1 reconnecting
	not told 1 failed
	equal errors "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
}

@test "without redundancy, only requests to the suspended node wait, and they complete after the resume" {
	export prefilled=1
	real_size=''
	warning_allow 'has the last copy in sync'
	warning_allow 'is down until the node is resumed'
	policies linear
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	volume v --policy linear --io-timeout 2 --grace 1 /dev/a "dst://$far/b"
	local what
	for what in node export; do
		if [ $what = node ]; then dstctl node suspend v 1; else ns=far dst export suspend --force b; fi
		retry 10 state_is 1 suspended
		writes 0
		background writes $((20 << 20))
		local writer=$background
		background reads $((21 << 20))
		local reader=$background
		sleep 4
		kill -0 "$writer"
		kill -0 "$reader"
		reads 0 16
		if [ $what = node ]; then dstctl node resume v 1; else ns=far dst export resume b; fi
		wait "$writer"
		wait "$reader"
		retry 10 works 1
	done
	equal errors "$(node_field v 1 errors)" 0
}

@test "a resumed node whose disk is in use by another process joins when the disk is free" {
	local_pair 16
	dstctl node suspend v 1
	writes $((3 << 20))
	background python3 -c 'import os, time; os.open("/dev/b", os.O_RDWR | os.O_EXCL); time.sleep(100)'
	local holder=$background
	held() { find "/proc/$holder/fd" -lname /dev/b | grep -q .; }
	retry 10 held
	dstctl node resume v 1
	sleep 3
	writes $((5 << 20))
	volume_is v state degraded
	kill_wait "$holder"
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a volume can be stopped while a node is reconnecting, and while a node is outdated" {
	pair 16 --grace 60
	cut
	retry 20 state_is 1 reconnecting
	at_most 40 dstctl volume stop v
	heal
	# The target detects by itself that the old connection is dead.
	retry 30 again v /dev/a "dst://$far/b" --grace 1
	cut
	retry 30 state_is 1 outdated
	at_most 40 dstctl volume stop v
}
