#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# DST does not give up a copy while it may be the last one.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "node suspend keeps a copy in sync if the other one has just died" {
	pair 16
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	cut_link far init
	dstctl node suspend v 0
	unexport b
	blkdiscard --zeroout --force /dev/b
	remote b /dev/b
	heal
	dstctl node resume v 0
	retry 20 told 1 syncing
	in_sync v
	stopped_equal /dev/a /dev/b
	got "$old" /dev/b 3
}

@test "node replace refuses a copy if the other one has just died" {
	pair 16
	disk c 16 > /dev/null
	cut_link far init
	refused "node 1 is reconnecting" dstctl node replace v 0 /dev/c
	retry 5 works 0
	within 10 writes 0
}

@test "a returning copy that can't be read stays in sync while the other one is away" {
	policies mirror
	far
	for name in a b; do disk $name 16 > /dev/null; done
	remote a "$(dm_linear flaky /dev/a)"
	remote b /dev/b
	volume v --policy mirror "dst://$far/a" "dst://$far/b"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	unexport b
	dm_fail flaky
	kill_connections init 7700
	sleep 10
	blkdiscard --zeroout --force /dev/b
	dm_heal flaky /dev/a
	remote b /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
	got "$old" /dev/b 3
}

@test "if the source dies in a resync, a recovery starts the other copy, and overwrites no disk by itself" {
	local before
	export prefilled=1
	mirrored 2 16 --grace 1
	patterns
	put "$old" /dev/dst/v
	quiet v
	dstctl node suspend v 1
	writes $((9 << 20))
	writes $((11 << 20))
	window region_ms
	dstctl node resume v 1
	in_window
	cut_host 0
	cut_host 1
	let_go
	dstctl volume stop v --force
	heal_host 0
	heal_host 1
	refused "no quorum.*--force-quorum" dstctl volume recover v "${where[1]}" --accept-data-loss --takeover
	before=$(data_sum /dev/d0)
	refused "To recover without it, list only the other nodes" dstctl volume recover v "${where[1]}" "${where[0]}-gone" --force-quorum --accept-data-loss --takeover
	recovered v "${where[1]}" --takeover > "$BATS_TEST_TMPDIR/said"
	grep "^Mixed: .*former contents" "$BATS_TEST_TMPDIR/said"
	status_says "node 0 .*abandoned"
	got "$old" /dev/dst/v
	writes 0
	stop v
	refused "split brain" dstctl volume assemble v "${where[@]}" --takeover
	equal "the old source" "$(data_sum /dev/d0)" "$before"
	again v "${where[1]}"
	dstctl node replace v 0 "$(disk c 16)"
	in_sync v
	stopped_equal /dev/c /dev/d1
}

# witnessed: creates mirror v over the hosts h0 and h1, with a witness on h2, and writes $old to it
witnessed() {
	policies mirror
	hosts 3 16
	volume v --policy mirror "${where[@]:0:2}" --witness "${where[2]}"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
}

@test "a suspended export is not given up for a copy that has just died" {
	witnessed
	cut_link h1 init
	ns=h0 dst export suspend d0
	sleep 30
	node_is v 0 in_sync true
	ns=h0 dst export resume d0
	within 20 got "$old" /dev/dst/v 3
	write_within 10 5
}

@test "a copy that fails a write is not given up for one that is reconnecting" {
	policies mirror
	far
	for name in a b; do disk $name 16 > /dev/null; done
	remote b /dev/b
	volume v --policy mirror "$(dm_linear flaw /dev/a)" "dst://$far/b"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	cut
	dm_hole flaw /dev/a 0 8
	within 30 eio writes 0
	because 1 outdated .
	within 10 got "$old" /dev/dst/v 3
	write_within 10 5
}

@test "a copy that has missed no write returns in sync when the other one has died" {
	witnessed
	cut_link h0 init
	because 0 outdated .
	cut_link h1 init
	unexport_host 0
	export_host 0
	restore_link h0 init
	# This write has skipped node 0, and waits for the dead node.
	write_within 60 5
	got "$old" /dev/dst/v 3
	works 0
}

@test "a copy that has missed a write needs a recovery, which says how old it is" {
	export prefilled=1
	warning_allow 'has been outdated since'
	witnessed
	cut_host 0
	write_within 20 5
	cut_link h1 init
	because 1 reconnecting .
	heal_host 0
	retry 30 eval '[[ $(node_field v 0 reason) == *"waiting for a copy that is in sync"* ]]'
	sleep 10
	state_is 0 outdated
	dstctl volume stop v --force
	refused "To recover without it, list only the other nodes" dstctl volume recover v "${where[@]}" --force-quorum --accept-data-loss --takeover
	run -0 recovered v "${where[0]}" --takeover
	[[ $output == *"warning: this copy has been outdated since 2"* ]]
	got "$old" /dev/dst/v 3
}

@test "if the survivor of a pair takes no more writes, reads go on, and status names the way out" {
	policies mirror
	far
	for name in a b; do disk $name 16 > /dev/null; done
	remote b /dev/b
	volume v --policy mirror --grace 1 "$(dm_linear flaw /dev/a)" "dst://$far/b"
	patterns 1
	quiet v
	cut
	put "$old" /dev/dst/v 3
	modprobe dm_flakey
	dm_table flaw "0 $(sectors /dev/a) flakey /dev/a 0 0 1 1 error_writes"
	heal
	retry 30 works 1
	within 10 got "$old" /dev/dst/v 3
	retry 40 status_says "dstctl volume recover v dst://$far.*/b$"
	dstctl volume stop v --force
	recovered v "dst://$far/b"
	got "$old" /dev/dst/v 3
	writes 0
}

@test "the survivor of a pair dies, and the other disk returns: the advice leads to a new disk" {
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	volume v --policy mirror "$(dm_linear flaw /dev/a)" /dev/b
	patterns 1
	put "$old" /dev/dst/v
	quiet v
	dstctl node suspend v 1
	sleep 5
	dm_table flaw "0 $(sectors /dev/a) error"
	sleep 60
	dstctl node resume v 1
	retry 30 volume_is v state no-quorum
	refused "dstctl status v" dstctl node replace v 0 /dev/c
	status_says "dstctl volume recover v /dev/b$"
	recover_rest
	dstctl node replace v 0 /dev/c
	in_sync v
	got "$old" /dev/c
}

@test "a recovery starts a stripe whose disks are from different times" {
	policies stripe
	for name in a b; do disk $name 16 > /dev/null; done
	volume v --policy stripe /dev/a /dev/b
	stop v
	cp /dev/a "$BATS_TEST_TMPDIR/was"
	for _ in 1 2; do again v /dev/a /dev/b && stop v; done
	raw=1 put "$BATS_TEST_TMPDIR/was" /dev/a
	refused "old copy.*volume recover" dstctl volume assemble v /dev/a /dev/b
	recovered v /dev/a /dev/b
	writes 0
	stop v
	again v /dev/a /dev/b
}

@test "node replace notices that the old disk has just died" {
	policies mirror
	for name in a b c; do disk $name 8 > /dev/null; done
	volume v --policy mirror /dev/a "$(dm_linear dies /dev/b)"
	in_sync v
	quiet v
	dm_fail dies
	dstctl node replace v 1 /dev/c
	in_sync v
	stopped_equal /dev/a /dev/c
}
