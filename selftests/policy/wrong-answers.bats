#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Policies that give invalid answers (selftests/policy/hostile).
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/policies

@test "layout() can refuse a volume, and can return an error message" {
	local a
	a=$(disk a 8)
	loaded refuses
	loaded layout_error
	refused 'this policy refuses every volume' dstctl volume create v --policy refuses "$a"
	refused "layout\(\) of policy 'layout_error' returned -22" dstctl volume create v --policy layout_error "$a"
	equal volumes "$(dstctl volume list --json | jq length)" 0
}

# The wrong answers of the policy wrong_place, by its switch, with the words of the error.
faults=([1]='fewer copies than the layout has' [2]='fewer copies than the layout has' [3]='more copies than the layout has'
	[4]='more copies than the layout has' [5]='two copies on one node' [6]='a copy on a node that does not exist'
	[7]='it returned an error' [8]='it returned an error')

# placed [OPTION...]: creates v with two copies of 9 MiB on the disks a, b and c, and writes $data
placed() {
	data=$BATS_TEST_TMPDIR/data
	volume v --size 9M "$@" /dev/a /dev/b /dev/c
	numbered "$data" 9
	put "$data" /dev/dst/v
	quiet v
}
# unharmed: v has $data, also after an assembly, and its copies are equal
unharmed() {
	got "$data" /dev/dst/v
	stop v
	dstctl volume assemble v /dev/a /dev/b /dev/c
	got "$data" /dev/dst/v
	dstctl volume scrub v --wait > /dev/null
	volume_is v least_copies 2
}

@test "no volume is created with a wrong answer of place(), even if it is only for the last extent" {
	local level
	blank 16 a b c
	loaded wrong_place
	for level in "${!faults[@]}"; do
		switched wrong_place "$level"
		refused "wrong for extent 8: ${faults[level]}" dstctl volume create v --policy wrong_place --size 9M --param from=8 /dev/{a,b,c}
	done
	switched wrong_place 9
	refused "wrong for extent 0: no copies" dstctl volume create v --policy wrong_place --size 9M /dev/{a,b,c}
	equal volumes "$(dstctl volume list --json | jq length)" 0
	raw=1 zeroes /dev/a 0 $((1 << 20))
}

@test "a command fails and changes nothing if place() is wrong in its dry run" {
	local level before
	blank 16 a b c d
	loaded wrong_place
	placed --policy wrong_place --param from=8
	before=$(holders 0 8)
	for level in "${!faults[@]}"; do
		switched wrong_place "$level"
		refused "wrong for extent 8: ${faults[level]}" dstctl volume set v --param shift=1
	done
	refused "wrong for extent 8: ${faults[level]}" dstctl node add v /dev/d
	refused "wrong for extent 8: ${faults[level]}" dstctl node remove v 2
	refused "wrong for extent (8|9): ${faults[level]}" dstctl volume resize v --size 12M
	refused "wrong for extent 8: ${faults[level]}" dstctl volume rebalance v
	switched wrong_place 10
	refused "too few copies, or on a leaving node" dstctl node remove v 2
	equal holders "$(holders 0 8)" "$before"
	equal used "$(used)" "6 6 6"
	volume_is v size $((9 << 20))
	node_is v 2 leaving false
	unharmed
}

@test "in a pass, an extent with a wrong answer stays where it is, and the others move" {
	blank 16 a b c
	loaded wrong_place
	placed --policy wrong_place
	equal holders "$(holders 0 8)" "01 12 02 01 12 02 01 12 02"
	# tick() asks for a pass, which has no dry run. Extent 0 gets other holders, and each other one a kind of wrong answer.
	switched wrong_place 100
	retry 90 eval '[ "$(volume_field v policy_faults)" -ge 8 ]'
	settled
	switched wrong_place 0
	equal holders "$(holders 0 8)" "12 12 02 01 12 02 01 12 02"
	volume_is v state active
	unharmed
}

@test "data is intact after passes with random answers, under load" {
	local before
	blank 16 a b c
	loaded random
	placed --policy random
	dstctl volume resize v --size 12M
	dd if=/dev/zero of=/dev/dst/v bs=1M seek=9 count=3 oflag=direct status=none
	history_start /dev/dst/v --offset 9M --size 3M --writers 2 --pause 20
	for _ in 1 2 3; do
		before=$(holders 0 11)
		dstctl volume rebalance v
		settled
		[ "$(holders 0 11)" != "$before" ]
	done
	history_stop
	history_check
	volume_is v policy_faults 0
	unharmed
}

@test "a pass ends although place() never wants the holders that an extent has" {
	blank 16 a b c
	loaded wrong_place
	placed --policy wrong_place
	switched wrong_place 101
	dstctl volume rebalance v
	settled
	volume_is v move_done $((9 << 20))
	volume_is v policy_faults 0
	unharmed
}

@test "a pass waits if its policy is unloaded, and goes on when it is back" {
	blank 16 a b c
	loaded wrong_place
	placed --policy wrong_place
	echo 2000 > /sys/kernel/debug/dst/faults/v/region_ms
	dstctl volume set v --param shift=1
	retry 10 eval '[ "$(< /sys/kernel/debug/dst/faults/v/waiting)" != 0 ]'
	at_most 5 bpftool link detach pinned /sys/fs/bpf/dst/wrong_place
	rm /sys/fs/bpf/dst/wrong_place
	echo 0 > /sys/kernel/debug/dst/faults/v/region_ms
	sleep 10
	volume_is v moving true
	equal "the last extent" "$(holders 8 8)" 02
	got "$data" /dev/dst/v
	loaded wrong_place
	settled
	equal holders "$(holders 0 8)" "12 02 01 12 02 01 12 02 01"
	unharmed
}

@test "a policy that wants other copies after an assembly moves nothing until a rebalance accepts that" {
	blank 16 a b c
	loaded wrong_place
	placed --policy wrong_place
	stop v
	switched wrong_place 102
	dstctl volume assemble v /dev/a /dev/b /dev/c
	sleep 70
	equal used "$(used)" "6 6 6"
	[[ $(volume_field v move_reason) == *"wants 3 copies"* ]]
	dstctl volume rebalance v --wait
	equal used "$(used)" "9 9 9"
	got "$data" /dev/dst/v
	stop v
}

@test "an invalid answer of pick_read() is counted, and the default is used" {
	local a b block before
	a=$(disk a 8) b=$(disk b 8)
	loaded wrong_pick
	volume v --policy wrong_pick "$a" "$b"
	# Before the copies are compared, DST does not call pick_read().
	quiet v
	numbered "$BATS_TEST_TMPDIR/numbers" 1
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	got "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	equal state "$(volume_field v state)" active
	for block in 0 1; do
		before=$(volume_field v policy_faults)
		reads $block
		equal faults "$(volume_field v policy_faults)" $((before + 1))
	done
}
