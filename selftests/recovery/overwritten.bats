#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Another program writes to the disk of a node while the volume runs. DST no longer trusts that copy.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=400

# image DISK [MIB] [SOURCE]: overwrites the start of the disk
image() { dd if="${3:-/dev/urandom}" of="$1" bs=1M count="${2:-4}" iflag=fullblock oflag=direct conv=notrunc status=none; }
filled_pair() {
	pair 16 "$@"
	patterns 6
	put "$old" /dev/dst/v
	quiet v
}

# bats test_tags=R4
@test "an idle volume rejects an overwritten copy, local or remote, and takes it back with --overwrite" {
	filled_pair
	local place=(/dev/a "dst://$far/b") disk=(/dev/a /dev/b) n before
	for n in 0 1; do
		image "${disk[n]}"
		because $n rejected 'superblock was overwritten'
		not dstctl status v
		status_says "node replace v $n .* --overwrite"
		got "$old" /dev/dst/v
		before=$(sum "${disk[n]}")
		writes $((12 << 20))
		sleep 60
		equal "the rejected disk" "$(sum "${disk[n]}")" "$before"
		dstctl node replace v $n "${place[n]}" --overwrite
		in_sync v
	done
	stopped_equal /dev/a /dev/b
}

@test "no record hides the damage: not that of a first write, of a setting, or of a stop" {
	filled_pair
	local step
	for step in "writes $((13 << 20))" 'dstctl volume set v --grace 7' 'stop v'; do
		in_sync v
		sleep 1
		image /dev/b
		$step
		not dstctl node probe /dev/b --offset
		if [ "$step" = 'stop v' ]; then break; fi
		because 1 rejected overwritten
		dstctl node replace v 1 "dst://$far/b" --overwrite
	done
}

@test "damage that comes between a check and its record is noticed, and outlasts a restart" {
	filled_pair
	dd if=/dev/urandom of=/dev/b bs=64k seek=2 count=2 oflag=direct conv=notrunc status=none
	spoil /dev/b 0 4096
	because 1 rejected overwritten
	sleep 1
	stop v
	again v /dev/a "dst://$far/b"
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "no resync races with a program that zeroes a copy, but a new disk in its place gets one" {
	filled_pair
	image /dev/b 16 /dev/zero
	because 1 rejected overwritten
	sleep 60
	state_is 1 rejected
	unexport b
	remote b /dev/b
	retry 60 told 1 syncing 'full resync'
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a copy that is set back while it is connected gets a full resync" {
	filled_pair
	dd if=/dev/b of="$BATS_TEST_TMPDIR/image" bs=1M iflag=direct status=none
	put "$new" /dev/dst/v
	dstctl volume set v --grace 7
	quiet v
	image /dev/b 16 "$BATS_TEST_TMPDIR/image"
	retry 60 told 1 syncing 'full resync'
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "one damaged superblock costs no copy" {
	filled_pair
	dd if=/dev/urandom of=/dev/b bs=64k count=1 oflag=direct conv=notrunc status=none
	sleep 70
	dstctl volume set v --grace 7
	changes_are 1 ''
}

@test "an overwritten asynchronous copy is noticed, although records pass its backlog" {
	policies sites
	far
	remote b "$(disk b 16)"
	listen "$(disk a 16)"
	volume v --policy sites /dev/a "dst://$far/b,zone=1"
	patterns 6
	put "$old" /dev/dst/v
	retry 60 state_is 1 write-behind
	sleep 60
	forget
	image /dev/b
	dstctl volume set v --grace 7
	because 1 rejected overwritten
}

@test "an overwritten last copy serves nothing until a person accepts it" {
	filled_pair --no-wait
	image /dev/a 1
	image /dev/b 1
	retry 90 eval "dstctl status v | grep 'volume clear v --accept-data-loss'"
	dstctl status v | not grep 'volume stop'
	sleep 10
	eio reads 0
	dstctl volume clear v --accept-data-loss
	retry 60 got "$old" /dev/dst/v
	local n place=(/dev/a "dst://$far/b")
	for n in 0 1; do works $n || dstctl node replace v $n "${place[n]}" --overwrite; done
	in_sync v
	stop v
	again v "${place[@]}"
	got "$old" /dev/dst/v
}

@test "an accepted disk has all its metadata again, also if it is the only one" {
	policies linear
	volume v --policy linear "$(disk a 16)"
	patterns 6
	put "$old" /dev/dst/v
	image /dev/a 1 /dev/zero
	because 0 reconnecting overwritten
	retry 20 eval "dstctl status v | grep 'volume clear v --accept-data-loss'"
	# The status knows it some milliseconds before the node has been refused.
	retry 1 dstctl volume clear v --accept-data-loss
	retry 20 works 0
	sleep 5
	dstctl volume stop v --force
	again v /dev/a
	got "$old" /dev/dst/v
}

@test "after an acceptance, an outdated copy still repairs what was overwritten" {
	filled_pair
	dstctl node suspend v 1
	writes $((12 << 20))
	image /dev/a
	retry 60 eval "dstctl status v | grep 'volume clear v --accept-data-loss'"
	dstctl node resume v 1
	dstctl volume clear v --accept-data-loss
	in_sync v
	not dstctl status v
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	got "$old" /dev/dst/v
	dstctl status v
}
