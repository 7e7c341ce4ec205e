#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What dstctl status says, and its exit status.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "status shows a disconnected node as reconnecting with a countdown, and then as outdated" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror --grace 8 /dev/a "dst://$far/b"
	cut_link init far
	kill_connections init 7700
	retry 30 node_is v 1 state reconnecting
	status_says "node 1 .dst://$far:7700/b.: reconnecting for [0-9]+ s.*[.] Writes wait for [0-9]+ s, then the volume goes on without it"
	retry 30 node_is v 1 state outdated
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct status=none
	run -3 dstctl status
	equal headline "${lines[0]}" "v  31M  mirror: 2 copies  DEGRADED: one more failure can stop it"
	status_says "^  1  dst://$far:7700/b +outdated$"
	status_says "^  node 1 .*: outdated for .*, until it can be reached"
	restore_link init far
	in_sync v
	run -0 dstctl status v
	retry 5 status_says "HEALTHY: survives any 1 disk, or any 1 other machine$"
	dmesg_since | grep "volume v: node 1 in-sync"
	dmesg_since | tail -n 3 | grep "volume v is active"
}

@test "without a quorum requests wait, and status says for what" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	remote b /dev/b
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a "dst://$far/b" --witness "dst://$far/c"
	cut_link init far
	kill_connections init 7700
	retry 60 volume_is v state no-quorum
	run -4 dstctl status --json
	status_says "DOWN: no quorum"
	status_says "1 of 3 votes. Requests wait until more nodes are back"
	refused "volume v is still no-quorum after 1 s, not up" dstctl volume wait v --until up --timeout 1
	dstctl volume wait v --until active --timeout 60 &
	background=$!
	restore_link init far
	wait $background
}

@test "a scrub finds differences, and --repair removes them" {
	export prefilled=1
	filled_mirror --checksums off
	refused "under way" dstctl volume scrub v --stop
	at_most 60 dstctl volume scrub v --wait > "$BATS_TEST_TMPDIR/said"
	grep -qx "volume v: .* compared, nothing differs" "$BATS_TEST_TMPDIR/said"
	dstctl volume show v | grep -q "^last scrub .* ago, no differences"
	dd if=/dev/urandom of=/dev/b bs=4k count=1 seek=356 oflag=direct conv=notrunc status=none
	dmesg_allow 'volume v: scrub: '
	refused "compared, 4k differ" timeout 60 dstctl volume scrub v --wait
	status_says "a scrub has found that 4k differ"
	dstctl volume scrub v --wait --repair --source 0 --accept-data-loss | grep -q "4k differed and were repaired"
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .compared > 0'
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
}

@test "status does not call a stripe redundant, nor a witness a copy" {
	local name
	warning_allow 'is down until the node is resumed'
	equal "without volumes" "$(dstctl status)" "no volumes or exports here"
	policies stripe mirror
	for name in a b c d e; do disk $name 8 > /dev/null; done
	volume s --policy stripe /dev/a /dev/b
	equal stripe "$(dstctl status s)" $'s  14M  stripe: 1 copy on 2 nodes  HEALTHY: no redundancy\n  0  /dev/a  in-sync\n  1  /dev/b  in-sync\n  last scrub: never'
	volume v --policy mirror /dev/c /dev/d --witness /dev/e
	in_sync v
	status_says "^v  7M  mirror: 2 copies and a witness  HEALTHY: survives any 1 disk$"
	status_says "^  2  /dev/e  witness$"
	# The worst volume decides the exit status.
	dstctl node suspend v 2
	run -3 dstctl status
	dstctl node suspend s 0
	run -4 dstctl status
	run -3 dstctl status v
}

@test "a volume survives as many failures as status says, and no more" {
	local n tolerated
	mirrored 5 8 --grace 1 --no-wait
	quiet v
	for n in 0 1 2; do
		tolerated=$(dstctl status v --json | jq '.[0].tolerated_failures')
		equal "after $n failures" "$tolerated" $((2 - n))
		unexport_host $n
		sleep 10
		if [ "$tolerated" -gt 0 ]; then writes 0; else eio writes 0; fi
	done
}

@test "status shows the comparison after a crash, and wait --until in-sync waits for it" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	echo 1000 > /sys/kernel/debug/dst/first_region_ms
	volume v --policy mirror /dev/a /dev/b
	writes 0 3840
	dstctl volume stop v --force
	again v /dev/a /dev/b
	refused "is still comparing its copies after 3 s, not in-sync" dstctl volume wait v --until in-sync --timeout 3
	status_says '^  comparing the copies  \[=+> +\] [0-9]+ %, [0-9]+M left$'
	in_sync v
	not status_says comparing
}

@test "the result of a scrub outlasts a crash, and only a complete scrub clears differences" {
	export prefilled=1
	local_pair 8 --checksums off
	status_says "last scrub: never"
	spoil /dev/b 4096 4096
	not dstctl volume scrub v --wait
	sleep 70
	dstctl volume stop v --force
	again v /dev/a /dev/b
	run -3 dstctl status v
	status_says "DEGRADED: the copies differ"
	status_says "last scrub: (7. s|1 min) ago, 4k differ$"
	dstctl node suspend v 1
	not dstctl volume scrub v --wait --repair --source 0 --accept-data-loss
	dstctl node resume v 1
	in_sync v
	volume_is v mismatched 4096
	dstctl volume scrub v --wait --repair --source 0 --accept-data-loss
	stop v
	again v /dev/a /dev/b
	run -0 dstctl status v
	status_says "last scrub: .* ago, 4k were repaired$"
}

@test "status tells a fenced machine to stop the volume, and blames no disk" {
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	pair 8
	dstctl node suspend v 0
	retry 5 node_is v 0 in_sync false
	ns=far dst volume recover v export:b --takeover --force-quorum --accept-data-loss
	defer in_ns far dstctl volume stop v
	retry 60 volume_is v state fenced
	run -4 dstctl status v
	equal commands "$(dstctl status v --json | jq -c '[.[0].problems[].commands[]]')" '["dstctl volume stop v"]'
}

@test "on a narrow terminal no command breaks an address" {
	local command name=an-export-with-a-name-that-is-long-enough-to-fill-a-line
	policies mirror
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	exported $name /dev/b
	volume v --policy mirror /dev/a dst://127.0.0.1/$name
	dstctl node suspend v 1
	for command in status "node show v" "volume show v" tree; do
		script -qc "stty cols 80 rows 24; dstctl $command" /dev/null < /dev/null > "$BATS_TEST_TMPDIR/shown"
		grep -F dst://127.0.0.1:7700/$name "$BATS_TEST_TMPDIR/shown"
	done
}

@test "a last copy that fails or hangs is down, although it stays in sync" {
	export prefilled=1
	policies mirror
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b
	in_sync v
	dstctl node suspend v 1
	dm_fail flaw
	eio reads 0
	retry 1 node_is v 0 failing true
	run -4 dstctl status v
	status_says "node 0 .*: its disk reports errors"
	status_says "^ *dstctl volume recover v /dev/b$"
	dm_heal flaw /dev/a
	reads 0
	writes 0
	run -3 dstctl status v
	dmsetup suspend --noflush --nolockfs --noudevsync flaw
	background reads 0
	sleep 12
	run dstctl status v
	dmsetup resume --noudevsync flaw
	equal status $status 4
	wait "$background"
	# DST measures the silence once a second.
	sleep 1.5
	run -3 dstctl status v
}

@test "sectors that no copy can read show after a scrub and in a resync, until they are written" {
	export prefilled=1
	policies mirror
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b
	in_sync v
	dstctl node suspend v 1
	writes 0
	dm_hole flaw /dev/a 64 8
	dstctl node resume v 1
	retry 20 volume_is v unreadable 1048576
	status_says "DEGRADED: some data can't be read"
	dm_heal flaw /dev/a
	in_sync v
	retry 5 volume_is v unreadable 0
	dstctl node suspend v 1
	dm_hole flaw /dev/a 64 8
	not dstctl volume scrub v --wait
	dm_heal flaw /dev/a
	stop v
	again v /dev/mapper/flaw /dev/b
	in_sync v
	run -3 dstctl status v
	dstctl volume scrub v --wait
	run -0 dstctl status v
}

@test "a difference shows while the scrub runs, and outlasts a crash" {
	export prefilled=1
	policies mirror
	disk a 64 > /dev/null
	disk b 64 > /dev/null
	dm_delay slow /dev/b 100 > /dev/null
	volume v --policy mirror --checksums off /dev/a /dev/mapper/slow
	in_sync v
	spoil /dev/b 4096 4096
	dstctl volume scrub v
	sleep 2
	status_says "scrubbing"
	run -3 dstctl status v
	dstctl volume stop v --force
	again v /dev/a /dev/mapper/slow
	volume_is v mismatched 4096
}

@test "without a quorum, the commands that status shows lead to a volume that runs" {
	local command
	mirrored 3 8 --grace 1
	unexport_host 1
	unexport_host 2
	retry 20 volume_is v state no-quorum
	sleep 5
	dstctl status v --json | jq -r '.[0].problems[].commands[]' | tee "$BATS_TEST_TMPDIR/commands"
	warning_allow 'is a node of volume v, too'
	bash -e "$BATS_TEST_TMPDIR/commands" | grep 'add --accept-data-loss --force-quorum'
	eval "$(tail -n 1 "$BATS_TEST_TMPDIR/commands") --accept-data-loss --force-quorum"
	writes 0
}

@test "a node that has failed is still failed after a replacement was refused" {
	local_pair 8
	mkfs.ext4 -q "$(disk c 8)"
	disk_gone b
	writes 0
	because 1 failed "failed .I.O error"
	refused "not blank|ext4" dstctl node replace v 1 /dev/c
	sleep 5
	because 1 failed "failed .I.O error"
}
