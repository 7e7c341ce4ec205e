#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Commands while the disk with the last copy in sync hangs. They end by themselves, they can be killed, and they block no forced stop.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=3000
warning_allow 'is down until the node is resumed' 'will keep only 1' 'too few nodes have stored them'

COMMANDS=(
	"volume resize v --size 12M"
	"volume set v --name w"
	"volume set v --param min_copies=1"
	"volume set v --grace 3"
	"volume rebalance v"
	"volume quiesce v"
	"volume scrub v"
	"node add v /dev/c --overwrite"
	"node replace v 0 /dev/c --overwrite"
	"node replace v 1 /dev/c --overwrite"
	"node remove v 1"
	"node set v 0 --weight 50"
	"node suspend v 0"
	"volume stop v"
)

# setup_disks NODE: NODE will be the disk "slow", or its export
setup_disks() {
	local name
	node=$1
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear slow /dev/a > /dev/null
	[[ $node = /dev/* ]] || exported a /dev/mapper/slow
	patterns 1
	defer answers
}
hangs() { dmsetup suspend --noudevsync --noflush --nolockfs slow; }
answers() { dmsetup resume --noudevsync slow; }
is_gone() { ! dstctl volume list --json | grep -q uuid; }

# last_copy_hangs COMMAND: creates v with $old. With load=1, a write waits at the disk.
last_copy_hangs() {
	dstctl volume create v --policy mirror --size 8M --overwrite "$node" /dev/b > /dev/null
	put "$old" /dev/dst/v 3
	# A resize refuses at once while a copy is suspended.
	if [[ $1 = *resize* ]]; then dstctl node remove v 1 --wait; else dstctl node suspend v 1; fi > /dev/null
	put "$old" /dev/dst/v 5
	hangs
	[ ! "${load-}" ] || background eval "put $new /dev/dst/v 5 2> /dev/null"
}

# stops_intact: a forced stop ends while the disk hangs, and the data is still there
stops_intact() {
	local name
	for name in v w; do background eval "dstctl volume stop $name --force 2> /dev/null || true"; done
	retry 30 is_gone
	answers
	got "$old" /dev/a 3
	sleep 15
}

# all_end NODE
all_end() {
	local command
	setup_disks "$1"
	for command in "${COMMANDS[@]}"; do
		last_copy_hangs "$command"
		echo "$command"
		background eval "dstctl $command 2>&1"
		retry 130 has_ended "$background"
		stops_intact
	done
}

@test "each command ends while a local disk with the last copy hangs" { all_end /dev/mapper/slow; }

@test "each command ends while a local disk with the last copy hangs in a write" { load=1 all_end /dev/mapper/slow; }

@test "each command ends while a local export with the last copy hangs in a write" { load=1 all_end export:a; }

@test "each command ends while a remote disk with the last copy hangs" { all_end dst://127.0.0.1/a; }

@test "each command can be killed while the last copy hangs" {
	local command
	setup_disks /dev/mapper/slow
	for command in "${COMMANDS[@]}"; do
		last_copy_hangs "$command"
		echo "$command"
		# shellcheck disable=SC2086 # words
		background dstctl $command 2> /dev/null
		sleep 5
		has_ended "$background" || kill -KILL "$background"
		retry 5 has_ended "$background"
		stops_intact
	done
}

@test "the last copy serves again by itself after it has outlasted a command" {
	setup_disks /dev/mapper/slow
	last_copy_hangs resize
	defer stop v
	within 60 not dstctl volume resize v --size 12M
	answers
	within 30 put "$new" /dev/dst/v 5
	dstctl volume resize v --size 12M
	got "$old" /dev/dst/v 3
}

@test "the commands for an export end while its disk hangs, and can be killed in its flush" {
	policies linear
	disk a 16 cache=4 > /dev/null
	dm_linear slow /dev/a > /dev/null
	defer answers
	dstctl export add a /dev/mapper/slow --listen dst://127.0.0.1
	hangs
	refused "is suspended, but can't be flushed: timed out" dstctl export suspend a
	dstctl export resume a
	background dstctl export suspend a
	sleep 60
	kill -KILL "$background"
	retry 2 has_ended "$background"
	dstctl export resume a
	answers
	dstctl volume create v --raw dst://127.0.0.1/a
	hangs
	background eval "dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct 2> /dev/null"
	sleep 1
	dstctl volume stop v --force
	refused "timed out: export 'a' is suspended, but its device is still busy" dstctl export suspend a --force
	refused "goes on in the background" dstctl export remove a --force
	answers
	retry 10 not dstctl export show a
}

@test "a command that reads a disk itself refuses one that hangs" {
	local command
	setup_disks /dev/mapper/slow
	volume v --policy mirror --size 8M "$node" /dev/b
	stop v
	hangs
	for command in 'node probe' 'node wipe' 'node clone --name w' 'volume adopt w' 'volume create w --policy mirror /dev/c'; do
		# shellcheck disable=SC2086 # a list of words
		within 25 refused 'slow did not answer in 20 seconds, so nothing was changed' dstctl $command "$node"
	done
	answers
	dstctl node probe "$node"
}
