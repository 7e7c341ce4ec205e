#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Machines are found under new names and addresses, and catch up on what they have missed.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=900

warning_allow 'as soon as it can' 'copies have this snapshot' 'gets the new size'

# contents MACHINE: prints the volumes and snapshots in its pool
contents() { on "$1" pool show --json | jq -r '[.copies[].volume, (.snapshots[] | "\(.volume)@\(.snapshot)")] | sort | join(" ")'; }
notes() { local m; for m; do inside "$m" cat /etc/dst/cluster.json; done | jq -s 'map(.notes | length) | add'; }
is_syncing() { on "$1" pool show v --json | jq -e '.copies[0].export.copy == "syncing"'; }
unlocked() { retry 10 inside "$1" sh -c 'for lock in /run/dst-pool/volume-*; do flock -n $lock true || exit; done'; }

# bats test_tags=slow
@test "a machine catches up at its boot on deletions, renames and sizes" {
	pools a b w
	on a volume create first --size 8M --on a,b --witness-on w --failover 10
	pair
	on a snapshot create first monday
	on a snapshot create first tuesday
	crash b
	isolate b
	on a volume delete v
	on w snapshot delete first monday
	on a volume set first --name v
	fill a
	on a snapshot rename v tuesday monday
	on a volume resize v --size 24M
	run -3 on w machine list
	echo "$output"
	grep -qE '^b .* unreachable .* 5 *$' <<< "$output"
	reconnect b
	restore b
	equal contents "$(contents b)" "v v@monday"
	all_well a b w
	on w machine list
	inside a sh -c 'mkdir /etc/dst/services && echo srv.mount > /etc/dst/services/v'
	run -3 on w machine list
	[[ $output == *"v on b:"*"volume services v srv.mount"* ]]
	equal notes "$(notes a b w)" 0
	on a volume demote v
	intact b
}

# bats test_tags=slow
@test "a machine that was cut off catches up with the next command, or with another machine's timer" {
	pools a b
	on a volume create v --size 8M --on a,b
	on a volume create other --size 8M --on a,b
	on a snapshot create v monday
	unlocked b
	isolate b
	on a snapshot delete v monday
	on a snapshot create v monday
	on a volume delete other
	reconnect b
	equal snapshots "$(on b snapshot list v --json | jq -c 'map(.machines)')" '[["a"]]'
	equal contents "$(contents b)" "other v"
	on a machine sync --if-pending
	equal contents "$(contents b)" "v v@monday"
	DST_SSH="touch $BATS_TEST_TMPDIR/ssh" on a machine sync --if-pending
	[ ! -e "$BATS_TEST_TMPDIR/ssh" ]
}

# bats test_tags=slow
@test "a copy with writes that a forced delete could not see stays until a person gives it up" {
	warning_allow 'so it stays there'
	pools a b
	on a volume create v --size 8M --on a,b
	unlocked a
	isolate a
	retry 60 not on b status
	on b volume delete v --force
	fill a
	reconnect a
	on b machine sync
	intact a
	tells a 'deleted on other machines'
	on a volume delete v
	equal left "$(holders) $(notes a b)" " 0"
}

@test "a forced delete beside an incomplete copy spares the complete one, also after a clean stop" {
	warning_allow 'so it stays there'
	pools a b
	on a volume create v --size 8M --on a,b
	on a node suspend v 1
	fill a
	on a volume set v --resync-limit 64k
	on a node resume v 1
	retry 30 is_syncing b
	on a volume stop v
	unlocked a
	isolate a
	on b volume delete v --force
	reconnect a
	on b machine sync
	restore a
	intact a
}

# bats test_tags=slow
@test "a living machine without ssh stops each change, until it has a name that works" {
	local command
	pools a b w
	pair
	on a snapshot create v one
	# shellcheck disable=SC2016 # for the script
	printf 'case $1 in b | %s) exit 255 ;; store) shift; set b "$@" ;; esac; exec ssh "$@"\n' "${ip[b]}" > "$BATS_TEST_TMPDIR/ssh"
	export DST_SSH="sh $BATS_TEST_TMPDIR/ssh"
	for command in 'volume delete v --force' 'snapshot delete v one' 'volume resize v --size 30M' 'node remove v 1'; do
		# shellcheck disable=SC2086 # a list of words
		refused 'b is running, but ssh.*machine rename b' on a $command
	done
	refused 'b is running, but ssh' on a machine forget b
	refused 'does not have the pool of b' on a machine rename b w
	on a machine rename b store
	on w snapshot delete v one
	equal left "$(holders),$(snapshots)" "a b w,"
	on w volume set v --grace 7
	equal grace "$(on a volume show v --json | jq .grace_ms)" 7000
}

# bats test_tags=slow
@test "each pool gets another address, while the volumes run and while they are down" {
	local m
	warning_allow 'does not use this address yet'
	pools a b w
	pair
	on a volume create plain --size 8M --on a
	fill a
	for m in w b a; do
		on $m pool create "${pv[$m]}" --listen "dst://${ip[$m]}:7701"
		all_well a b w
	done
	crash a b w
	for m in b a w; do on $m pool create "${pv[$m]}" --listen "dst://${ip[$m]}:7702"; done
	all_well a b w
	crash a b w
	DST_SSH=false restore a b w
	all_well a b w
	has_role a primary || on b volume demote v
	intact a
	equal notes "$(notes a b w)" 0
}

# bats test_tags=slow
@test "a volume is renamed while it is open, keeps its snapshots, and gets further copies" {
	pools a b
	on a volume create old --size 8M --on a
	on a volume create taken --size 8M --on a
	on a snapshot create old one
	refused 'volume taken exists' on a volume set old --name taken
	killed 2 volume set old --name v 9< "$(device_of a old)"
	on a volume set old --name v
	fill a
	on a node add v --on b
	on b snapshot create v two
	has_filling "$(on b snapshot open v two)"
	equal contents "$(contents a)" "taken v v@one v@two"
	crash a
	retry 60 _tells b 'DOWN.*no primary uses'
	restore a
	intact a
}
