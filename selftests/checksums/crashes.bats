#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums refuse no good data after a crash, and a crash does not make damage valid.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

# under_load COMMAND...: the command ends v while programs write to it, several times. No block is refused, or counts as damaged.
under_load() {
	local time
	blkdiscard --zeroout --force --length 8M /dev/dst/v 2> /dev/null
	flushed
	for time in 0.5 4.1 9; do
		history_start /dev/dst/v --size 12M --pause 100 --flush-every 2 --max 16384 --discard 64K
		sleep $time
		"$@"
		wait "$history_pid" || :
		again v "${nodes[@]}" --takeover
		history_check --durable flushed
		[ "$kind" = asynchronous ] || in_sync v 120
	done
	quiet v
	scrubbed
	history_check --durable flushed
	equal repairs "$(all_repairs)" 0
	protected 0 1000
}
crash() { under_load dstctl volume stop v --force; }
# bats test_tags=slow
@test "a crash refuses nothing: copies" { each_kind crash single pair asynchronous; }
@test "a crash refuses nothing: parity" { each_kind crash 2+1; }
@test "a crash refuses nothing: dst-serve" { target=serve each_kind crash pair; }

# half_lost: the power fails, and each disk loses a half of the sectors in its cache
half_lost() {
	local n
	for n in "${!disks[@]}"; do sim "$n" off 50; done
	dstctl volume stop v --force
	[[ $kind != @(pair|asynchronous) ]] || unexport b
	for n in "${!disks[@]}"; do sim "$n" on; done
	[[ $kind != @(pair|asynchronous) ]] || remote b /dev/sim1
}
cut_power() { under_load half_lost; }
@test "a power cut refuses nothing: copies" { each_kind cut_power single pair stripes; }
# bats test_tags=slow
@test "a power cut refuses nothing: parity" { each_kind cut_power 2+1 4+2; }
@test "a power cut refuses nothing: a large volume" { real_size=1 each_kind cut_power pair; }

@test "a copy that loses its cache alone causes no refusal, when it is the last one" {
	made pair --grace 1
	dstctl node suspend v 0
	set_block 300
	sleep 4.5
	sim 1 off 100
	unexport b
	sim 1 on
	remote b /dev/sim1
	retry 60 works 1
	no_wrong "$old" "$new"
	equal failing "$failing" 0
}

# busy: the region of block 300 stays marked, although that block was last written long ago
busy() {
	both 300
	for _ in {1..15}; do both 301 && sleep 2; done
	both 301
	flushed
}
@test "the resync after a power cut takes the copy that matches, whichever it is" {
	made three
	busy
	harm 300 0
	harm 302 1
	harm 303 0
	harm 303 1
	power_cut
	again v "${nodes[@]}"
	quiet v
	mended
	all_right
}

@test "the check after a power cut does not put a wrong shard into the parity" {
	made 2+1
	busy
	data_place 300
	harm_place byte
	power_cut
	again v "${nodes[@]}"
	quiet v
	all_right
	scrubbed
	mended
}

@test "a crash does not make the damage of a single copy valid where nothing was written" {
	made single
	both 2000
	harm 300 0
	power_cut
	again v "${nodes[@]}"
	quiet v
	unreadable 300
}

@test "writes just before a crash get their sums again, and are counted" {
	made three
	both 300
	flushed
	power_cut
	again v "${nodes[@]}"
	quiet v
	volume_is v checksums_renewed 4096
	equal repairs "$(repairs)" "0 0 0"
	all_right
	protected 300
}

@test "a clean stop stores the sums of the last writes" {
	made pair
	both 300
	cold
	harm 300 0
	right 300
	volume_is v checksums_renewed 0
	protected 300
}

@test "disks that are copied during a quiesce have all sums" {
	made three
	both 300
	dstctl volume quiesce v
	for n in 0 1 2; do sim $n save; done
	dstctl volume resume v
	set_block 300
	stop v
	set_back 0 1 2
	again v "${nodes[@]}"
	quiet v
	all_right
	volume_is v checksums_renewed 0
	protected 300
}

@test "a write that fails on all copies leaves its block readable" {
	made single
	sim 0 fail 2 2048
	not set_block 300 2> /dev/null
	sim 0 fail 0
	retry 60 block 300 > /dev/null
	no_wrong "$old" "$new"
	equal failing "$failing" 0
}

@test "a rescue from an outdated or an asynchronous copy refuses nothing" {
	warning_allow 'has been outdated since'
	for kind in pair asynchronous; do
		made $kind
		background eval 'for n in {0..2047..16}; do set_block $n; sleep 0.2; done 2> /dev/null'
		sleep 6
		cut
		sleep 8
		kill "$background"
		dstctl volume stop v --force
		heal
		recovered v "${nodes[1]}" --takeover
		no_wrong "$old" "$new"
		equal failing "$failing" 0
		sleep 20
		protected 0 1
		run_deferred
		rm "$BATS_TEST_TMPDIR/links"
	done
}
