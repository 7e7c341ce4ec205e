#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Another machine takes a volume over: the old writer is fenced, and its lease ends.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

peer=$BATS_TEST_DIRNAME/../build/wirepeer

other=00000000-0000-0000-0000-000000000002

@test "a node that another volume uses is only taken with --takeover, which fences that volume" {
	policies linear
	disk b 16 > /dev/null
	exported b /dev/b
	volume v --policy linear dst://127.0.0.1/b
	stop v
	local before
	before=$(sum /dev/b)
	background "$peer" --seconds 100 --client $other --instance 9 watch 127.0.0.1:7700 b > "$BATS_TEST_TMPDIR/peer"
	retry 5 sessions_are b 1
	refused "busy: volume 'wirepeer' uses it as writer. --takeover fences" dstctl volume assemble v dst://127.0.0.1/b
	equal "what is on it" "$(sum /dev/b)" "$before"
	again v --takeover dst://127.0.0.1/b
	writes 0
	reads 0
	retry 5 grep -q "^bye .*status=40" "$BATS_TEST_TMPDIR/peer"
}

@test "a volume that was taken over fails its I/O, and does not recover by itself" {
	pair 16 --grace 60
	patterns
	put "$old" /dev/dst/v
	background nsenter --net=/run/netns/far "$peer" --seconds 100 --client $other --instance 9 --takeover watch "$far:7700" b > "$BATS_TEST_TMPDIR/peer"
	local winner=$background
	retry 10 volume_is v state fenced
	[[ $(volume_field v reason) =~ "taken" ]]
	eio reads 0
	eio writes 0
	local before
	before=$(sum /dev/b)
	refused "fenced" dstctl volume wait v --until up --timeout 5
	# The volume stays fenced after the other writer has gone.
	kill_wait "$winner"
	sleep 3
	volume_is v state fenced
	eio writes 0
	equal "what is on it" "$(sum /dev/b)" "$before"
	dstctl status v | grep -q "fenced"
	stop v
	# An administrator can assemble it again, as a new instance.
	again v /dev/a "dst://$far/b"
	got "$old" /dev/dst/v
}

@test "a machine that is cut off reads no old data after a takeover" {
	policies mirror
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	far
	for name in a b w; do disk $name 16 > /dev/null; done
	remote b /dev/b
	remote w /dev/w
	# With these timeouts the volume notices the cut much later than its lease ends.
	volume v --policy mirror --io-timeout 60 --grace 60 /dev/a "dst://$far/b" --witness "dst://$far/w"
	in_sync v
	patterns 1
	put "$old" /dev/dst0 3
	cut_link far init
	ns=far again v --takeover export:b export:w
	put "$new" /dev/dst1 3
	background dd if=/dev/dst0 of="$BATS_TEST_TMPDIR/read" bs=1M skip=3 count=1 iflag=direct
	sleep 2
	dstctl volume stop v --force
	wait "$background" || :
	[ ! -s "$BATS_TEST_TMPDIR/read" ]
}
