#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dstctl snapshot rollback
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

sum() { dd if="$(device "$1")" bs=1M iflag=direct status=none | cksum; }
# scribble MACHINE: overwrites a part of what fill has written, and space that was unwritten
scribble() { dd if=/dev/urandom of="$(device "$1")" bs=68k seek=15 count=60 iflag=fullblock oflag=direct conv=fsync status=none; }
# two_states: takes the snapshot "one", and changes v. Sets $one and $two to the checksums
two_states() {
	fill a
	one=$(sum a)
	on a snapshot create v one
	scribble a
	two=$(sum a)
}
before() { on "$1" snapshot list v --json | jq -r '.[].snapshot | select(startswith("before-rollback-"))'; }
is_closed() {
	[[ $(dd if="$(device "$1")" count=1 2>&1) == *"No such device"* ]] &&
		[[ $(dd if=/dev/null of="$(device "$1")" 2>&1) == *"No such device"* ]]
}
# interrupted: kills a rollback before its first write. "snapshot list" waits for the last step
interrupted() {
	local line marks=0
	while read -r line; do
		[[ $line != *--mark* ]] || ((++marks != 2)) || kill -KILL "$(< "$BATS_TEST_TMPDIR/victim")"
	done < <(inside a strace -s 100 -e trace=write -e inject=write:delay_enter=1ms \
		sh -c "echo \$\$ > $BATS_TEST_TMPDIR/victim; exec dstctl snapshot rollback v one" 2>&1)
	on a snapshot list v
	is_closed a
}

@test "a rollback frees room, reaches a machine that was away, and can be undone from there" {
	local written
	pools a b w
	pair
	two_states
	written=$(ns=a volume_field v written)
	refused 'in use on a' on w snapshot rollback v one 9< "$(device a)"
	crash b
	isolate b
	ns=a retry 60 node_is v 1 state outdated
	on w snapshot rollback v one
	equal data "$(sum a)" "$one"
	(($(ns=a volume_field v written) < written))
	reconnect b
	restore b
	all_well a b w
	on a volume demote v
	all_well a b
	equal data "$(sum b)" "$one"
	# Only a has this snapshot.
	on b snapshot rollback v "$(before b)"
	equal data "$(sum b)" "$two"
	equal copies "$(holders)" "a b w"
	all_well a b w
}

# bats test_tags=slow
@test "an unfinished rollback is not served after a failover, and the advice completes it" {
	warning_allow 'the list may lack'
	pools a b w
	pair
	two_states
	all_well a b
	interrupted
	refused 'unfinished' on b snapshot create v two
	refused 'needs this snapshot' on b snapshot delete v one
	refused 'needs this snapshot' on b snapshot delete v "$(before b)"
	crash a
	isolate a
	on b volume wait v --until primary --timeout 60
	is_closed b
	run -4 on b status
	[[ $output =~ dstctl\ snapshot\ rollback\ v\ ([0-9a-f]{8}) ]]
	on b snapshot rollback v "${BASH_REMATCH[1]}"
	equal data "$(sum b)" "$one"
	on b snapshot rollback v "$(before b)"
	equal data "$(sum b)" "$two"
}

# bats test_tags=slow
@test "a second site does not serve an unfinished rollback until a person aborts it" {
	warning_allow 'has been outdated since'
	policies sites
	pools a c
	on a volume create v --size 8M --on a --async-on c
	ns=a retry 120 node_is v 1 state write-behind
	two_states
	interrupted
	retry 30 not dstctl node probe /dev/dst_c/dst-v-* --whole
	# It misses the rest, and then hears from the primary without a resync.
	isolate c
	ns=a retry 120 node_is v 1 state outdated
	on a volume set v --resync pause
	on a snapshot rollback v --abort --accept-data-loss
	# A copy that has missed no data would need no resync, and would rightly get the abort.
	scribble a
	reconnect c
	sleep 90
	crash a
	isolate a
	sleep 30
	on c volume recover v --force-quorum --accept-data-loss "export:$(copy_of c)"
	is_closed c
	refused 'MIX OF OLD AND NEW' on c snapshot rollback v --abort
	on c snapshot rollback v --abort --accept-data-loss
	fill c
	intact c
}

# bats test_tags=slow
@test "a shared volume with parity rolls back when no machine has it open" {
	warning_allow 'is shared'
	policies spread
	pools a b c
	on a volume create v --size 8M --on a,b,c --param data=2 --param parity=1 --failover 10 --shared
	all_well a b c
	two_states
	refused 'in use on b' on c snapshot rollback v one 9< "$(device b)"
	on c snapshot rollback v one
	equal data "$(sum b)" "$one"
	equal copies "$(holders)" "a b c"
	all_well a b c
}

# bats test_tags=slow
@test "a rollback outlasts a reboot, handles other sizes, and its snapshot can be cloned" {
	local saved
	pools a
	on a volume create v --size 4M --on a
	fill a
	on a snapshot create v one
	on a volume resize v --size 8M
	scribble a
	two=$(sum a)
	interrupted
	saved=$(before a)
	crash a
	restore a
	is_closed a
	on a snapshot rollback v one
	equal data "$(sum a)" "$(cat "$BATS_TEST_TMPDIR/data" /dev/zero | head -c 8M | cksum)"
	on a volume resize v --size 4M --shrink --accept-data-loss
	on a snapshot rollback v "$saved" --no-snapshot
	equal data "$(sum a)" "$two"
	equal snapshots "$(before a)" "$saved"
	on a volume clone "v@$saved" old
	cmp "$(device a)" "$(device_of a old)"
}

# bats test_tags=slow
@test "without room to keep the present state, a rollback needs --no-snapshot" {
	local free
	pools a
	on a volume create v --size 40M --on a
	two_states
	dd if=/dev/urandom of="$(device a)" bs=1M count=24 iflag=fullblock oflag=direct conv=fsync status=none
	two=$(sum a)
	free=$(on a pool show --json | jq .pool.free)
	on a copy create other --uuid 11111111-1111-1111-1111-111111111111 --size $(((free >> 22) * 4 - 4))M
	run -1 on a snapshot rollback v one
	[[ $output == *"pool of a"*"--no-snapshot"* ]]
	equal data "$(sum a)" "$two"
	on a snapshot rollback v one --no-snapshot
	equal data "$(sum a)" "$one"
	equal snapshots "$(snapshots)" a
}
