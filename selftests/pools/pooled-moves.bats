#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Nodes and primaries of volumes in pools move between machines, and change their roles.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# layout MACHINE: prints the settings of v, and the role and the zone of each node
layout() { on "$1" volume show v --json | jq -c '[.policy, .failover_ms, (.nodes | map([.witness, .zone, .asynchronous]) | sort)]'; }

# bats test_tags=slow
@test "a missing link between two other machines is named and leaves nothing, and a witness becomes a copy and back" {
	warning_allow 'this deletes the copy' 'copies, and will keep only'
	pools a b w
	pool w --allow "${ip[a]}"
	refused "b: can't connect.*allow-list" pair
	equal copies "$(holders)" ""
	on a volume create v --size 8M --on a,b
	refused "b: can't connect.*allow-list" on a node add v --on w --async
	equal left "$(holders), $(on a volume show v --json | jq -r .policy)" "a b, mirror"
	pool w --allow any
	on a node add v --on w --witness
	on a volume set v --failover 10
	fill a
	killed 1 node add v --on w
	on b node add v --on w
	on a volume demote v --to w
	intact w
	on a node add v --on a --witness
	equal layout "$(layout w)" '["mirror",10000,[[false,0,false],[false,0,false],[true,0,false]]]'
	all_well a b w
	inside w sh -c 'mkdir /etc/dst/services; echo srv.mount > /etc/dst/services/v'
	run -1 on w machine evacuate w
	[[ $output == *'b lacks the services'* ]]
	inside w rm -r /etc/dst/services
}

# bats test_tags=slow
@test "an evacuation moves the copy of an open volume, which still starts at boot, and takes the snapshots along" {
	warning_allow 'will delete its former copy' "can't read the pool of"
	pools a b c d
	on a volume create v --size 8M --on a
	fill a
	on a snapshot create v lone
	refused 'no other machine' on a node add v --on a --witness
	on a machine evacuate a --to b --dry-run --json | jq -e '.volumes[0].to == "b" and .lone_snapshots == ["v@lone"]'
	equal copies "$(holders)" a
	run -1 on b machine evacuate a --to b 9< "$(device a)"
	[[ $output == *"in use on a"*"v@lone: copied to b"* ]]
	equal copies "$(holders)" b
	crash a
	restore a
	intact a
	on b machine evacuate a
	all_well a b
	on b node add v --on c
	on b node add v --on d --witness
	on b machine sync
	isolate b
	_forget b
	sleep 20
	killed 3 machine evacuate b
	on d machine evacuate b
	all_well a c d
	intact c
	has_filling "$(on c snapshot open v lone)"
}

# bats test_tags=slow
@test "a failback restores the volume, from a started copy and from a started snapshot" {
	local before source
	policies sites
	warning_allow 'has been outdated since' 'may have later writes' 'keeps its snapshots' 'the clone has no copy there'
	pools a b c w
	pair --async-on c
	ns=a retry 120 node_is v 2 state write-behind
	before=$(layout a)
	for source in copy snapshot; do
		isolate c
		sleep 20
		if [ $source = copy ]; then
			on c volume recover v --force-quorum --accept-data-loss "export:$(copy_of c)"
			tells c 'dstctl volume failback v'
		else
			on c volume delete v --force
			on c volume clone v@auto-c v
		fi
		fill c
		reconnect c
		refused 'may be newer' on a volume failback v --on c --accept-data-loss
		refused 'DESTROYS the old copies' on c volume failback v
		refused 'unmount volume v on c' on c volume failback v --accept-data-loss 9< "$(device c)"
		on c volume failback v
		retry 120 eval 'on a node show v | grep -q write-behind'
		all_well a b c w
		intact a
		equal layout "$(layout a)" "$before"
	done
}

# witness_move_outlasts ARGUMENT...: a, the primary, dies while that command moves the witness from w to c. A repetition ends the move
witness_move_outlasts() {
	pools a b c w
	pair
	fill a
	echo 1000 > "/sys/kernel/debug/dst/faults/$(basename "$(device a)")/commit_before_ms"
	background not on b "$@"
	retry 60 has_two_witnesses
	crash a
	wait "$background"
	becomes b primary 60
	intact b
	restore a
	retry 60 healthy b
	equal copies "$(holders)" "a b c w"
	on b "$@"
	equal copies "$(holders)" "a b c"
	all_well a b c
}
has_two_witnesses() { [ "$(on a node show v --json | jq 'map(select(.witness and .state == "in-sync")) | length')" = 2 ]; }

# bats test_tags=slow
@test "a standby takes over while the witness is replaced, and a repetition removes the old witness" {
	witness_move_outlasts node replace v 2 --on c
}

# bats test_tags=slow
@test "the same holds for the evacuation of the witness" {
	witness_move_outlasts machine evacuate w --to c
}

# bats test_tags=slow
@test "the next primary finds a new witness, although the old primary died while it added it" {
	pools a b c w
	pair
	echo 1000 > "/sys/kernel/debug/dst/faults/$(basename "$(device a)")/commit_before_ms"
	background not on b node replace v 2 --on c
	retry 60 grep -qx 1 "/sys/kernel/debug/dst/faults/$(basename "$(device a)")/waiting"
	sleep 1.5
	crash a
	wait "$background"
	becomes b primary 60
	restore a
	sleep 30
	on b node replace v 2 --on c
	all_well a b c
}

# bats test_tags=slow
@test "node replace --on gives a node its address again, and can be repeated during the resync" {
	local before witness
	pools a b w
	on a volume create v --size 20M --on a,b --witness-on w
	witness=$(on a node show v --json | jq -r '.[] | select(.witness).where')
	before=$(on b pool show v --json | jq -r '.copies[0].thin_id')
	on a volume stop v
	on a volume recover v --accept-data-loss "export:$(copy_of a)" "$witness"
	fill a
	on a volume set v --resync pause
	refused 'has not finished copying' on a node replace v 1 --on b
	refused 'has not finished copying' on a node replace v 1 --on b
	on a volume set v --resync resume
	on a node replace v 1 --on b
	equal "the copy on b" "$(on b pool show v --json | jq -er '.copies[0].thin_id')" "$before"
	on a status
}
