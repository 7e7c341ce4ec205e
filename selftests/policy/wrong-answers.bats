#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Policies that give invalid answers (selftests/policy/hostile).
load ../lib/helpers
load ../lib/volumes
load ../lib/policies

@test "init() and layout() can refuse a volume, and layout() can return an error message" {
	local a
	a=$(disk a 8)
	loaded init_refuses
	loaded refuses
	loaded layout_error
	refused "init\(\) of policy 'init_refuses' returned -22" dstctl volume create v --policy init_refuses "$a"
	refused 'this policy refuses every volume' dstctl volume create v --policy refuses "$a"
	refused "layout\(\) of policy 'layout_error' returned -22" dstctl volume create v --policy layout_error "$a"
	equal volumes "$(dstctl volume list --json | jq length)" 0
}

# wrong_at_create NAME WORDS [LEVEL]: with invalid answers, no volume can be created. Then it runs wrong_at_run_time.
wrong_at_create() {
	local a b
	a=$(disk a 8 blocksize=4096) b=$(disk b 8 blocksize=4096)
	loaded "$1"
	switched "$1" "${3:-1}"
	refused "place\(\) is wrong at sector 0: $2" dstctl volume create v --policy "$1" "$a" "$b"
	equal volumes "$(dstctl volume list --json | jq length)" 0
	switched "$1" 0
	wrong_at_run_time "$@"
}

# wrong_at_run_time NAME WORDS [LEVEL]: when a running volume gets an invalid answer, its I/O fails, and writes fail from then on
wrong_at_run_time() {
	volume v --policy "$1" /dev/a /dev/b
	quiet v
	writes 1
	volume_is v state active
	switched "$1" "${3:-1}"
	not writes 2 2> /dev/null
	volume_is v state faulted
	if [[ $(volume_field v reason) != "place() of policy '$1' is wrong at sector 16: $2" ]]; then
		volume_field v reason
		return 1
	fi
	[ "$(volume_field v policy_faults)" -ge 1 ]
	not reads 1 2> /dev/null
	switched "$1" 0
	# With valid answers, reads work again. Writes still fail.
	reads 1
	not writes 1 2> /dev/null
	volume_is v state faulted
	zeroes /dev/a 8192 4096
	stop v
}

@test "a place() without legs is refused" { wrong_at_create no_legs 'no copies'; }
@test "a place() of 17 legs is refused" { wrong_at_create legs_17 'more than 16 copies'; }
@test "a place() of more legs than copies is refused" { wrong_at_create more_copies "more copies than the layout has"; }
@test "a place() of fewer legs than copies is refused" { wrong_at_create fewer_copies "fewer copies than the layout has"; }
@test "a place() of two copies on one node is refused" { wrong_at_create same_node 'two copies on one node'; }
@test "a place() of an empty run is refused" { wrong_at_create empty_run 'an empty run'; }
@test "a place() of a run longer than asked for is refused" { wrong_at_create long_run 'a run longer than asked for'; }
@test "a place() of a part of a block is refused" { wrong_at_create odd_run 'the run is not a multiple of the block size'; }
@test "a place() outside of a node is refused" { wrong_at_create outside 'a copy ends outside its node'; }
@test "a place() whose end exceeds 64 bits is refused" { wrong_at_create wrap_around 'a copy ends outside its node'; }
@test "a place() on a node that does not exist is refused" { wrong_at_create no_node 'a copy on a node that does not exist' 2; }
@test "a place() that is not aligned is refused" { wrong_at_create misaligned 'a copy is not aligned to blocks'; }
@test "a place() that returns an error is refused" { wrong_at_create place_error 'it returned an error'; }
@test "a place() that returns a positive number is refused" { wrong_at_create place_error 'it returned an error' 7; }

@test "a place() that crosses the runs of its layout() is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded crosses_run
	refused "the run crosses a multiple of the layout's run" dstctl volume create v --policy crosses_run "$a" "$b"
}

@test "a place() that answers differently each time is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded fickle
	refused 'place\(\) is wrong at sector 0: two calls gave different answers' \
		dstctl volume create v --policy fickle "$a" "$b"
}

@test "a place() that is invalid only at the start of the volume is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded wrong_start
	refused 'place\(\) is wrong at sector 0: no copies' dstctl volume create v --policy wrong_start "$a" "$b"
}

@test "if place() is invalid for a part of the volume, the rest can still be read" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded wrong_half
	volume v --policy wrong_half "$a" "$b"
	numbered "$BATS_TEST_TMPDIR/numbers" 7
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	quiet v
	switched wrong_half 1
	# The invalid part starts at 3.5 MiB, which is block 896.
	not reads 896 2> /dev/null
	volume_is v state faulted
	[[ $(volume_field v reason) =~ "is wrong at sector 7168: no copies" ]]
	dd if=/dev/dst/v bs=512k count=7 iflag=direct status=none | cmp -n $((7 << 19)) - "$BATS_TEST_TMPDIR/numbers"
	not writes 0 2> /dev/null
	# A flush is not a write, so it succeeds.
	blockdev --flushbufs /dev/dst/v
	refused "policy wrong_half gave a wrong answer for sector 7168" dstctl map v 7168
	dstctl map v 0 > /dev/null
}

@test "an invalid answer of pick_read() is counted, and the default is used" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded wrong_pick
	volume v --policy wrong_pick "$a" "$b"
	# Before the copies are compared, DST does not call pick_read().
	quiet v
	numbered "$BATS_TEST_TMPDIR/numbers" 1
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	got "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	equal state "$(volume_field v state)" active
	[ "$(volume_field v policy_faults)" -ge 1 ]
}

@test "a slow place() only makes I/O slower" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	loaded slow
	volume v --policy slow "$a" "$b"
	switched slow 20
	writes
	reads
	volume_is v state active
}
