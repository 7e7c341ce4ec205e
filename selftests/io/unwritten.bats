#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Unwritten extents: first writes, and discards of whole extents (kmod/moves/fill.c, kmod/io/trim.c).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

written_is() { equal written "$(($(volume_field v written) >> 20))" "$1"; }
# used_pair: creates mirror v of 16 MiB over the disks $a and $b, which have different old data. $b is used through "slow".
used_pair() {
	policies mirror
	patterns 16
	a=$(loop_disk a 18M) b=$(loop_disk b 18M)
	put "$old" "$a"
	put "$new" "$b"
	volume v --policy mirror --overwrite "$a" "$(dm_linear slow "$b")"
	defer let_go
}
# filled: the same, with $old written to all of it
filled() {
	used_pair
	put "$old" /dev/dst/v
	quiet v
}
# discarding: discards from 1.5 to 9.5 MiB in the background; $eraser is the pid
discarding() {
	background blkdiscard --force -o 1536k -l 8M /dev/dst/v
	eraser=$background
	defer let_go
}
discarded() { zeroes "$1" 1536k 8M; }
# space NAME: prints the MiB that the file of a loop disk takes
space() { du -m "$BATS_TEST_TMPDIR/$1.img" | awk '{ print $1 }'; }

@test "a new volume reads as zeroes without touching its disks, and a first write leaves no old data around it" {
	used_pair
	volume_is v unverified 0
	zeroes /dev/dst/v 0 16M
	equal reads "$(node_field v 0 reads) $(node_field v 1 reads)" "0 0"
	writes $((5 << 20))
	written_is 1
	for disk in /dev/dst/v "$a" "$b"; do zeroes "$disk" $(((5 << 20) + 4096)) $(((1 << 20) - 4096)); done
	stop v
	again v "$a" /dev/mapper/slow
	written_is 1
	zeroes /dev/dst/v 0 5M
	not zeroes /dev/dst/v 5M 4k
}

@test "disks without a command for zeroes start unwritten, and no zeroes cross the link" {
	local before
	policies mirror
	patterns 15
	far
	sent() { ip -j -s link show to-far | jq '.[0].stats64.tx.bytes'; }
	put "$old" "$(disk a 16)"
	put "$new" "$(disk b 16)"
	put "$new" "$(disk c 16)"
	put "$old" "$(disk d 16)"
	remote b /dev/b
	target=serve ns=far exported c /dev/c --listen "dst://$far:7701"
	exported d /dev/d
	volume v --policy mirror --overwrite /dev/a "dst://$far/b" "dst://$far:7701/c" export:d
	equal emulate "$(dstctl node show v --json | jq -c 'map(.emulates_zeroes)')" '[true,true,true,true]'
	written_is 0
	volume_is v dirty 0
	zeroes /dev/dst/v 0 15M
	before=$(sent)
	writes $((3 << 20))
	blkdiscard -f -z -o 4M -l 11M /dev/dst/v
	[ $(($(sent) - before)) -lt $((1 << 20)) ]
	flushed
	for disk in /dev/{a,b,c,d}; do zeroes "$disk" $(((3 << 20) + 4096)) $(((12 << 20) - 4096)); done
	stop v
}

@test "disks that claim a command for zeroes and refuse it get writes, and none fails" {
	local a b c=$BATS_TEST_TMPDIR/c
	policies mirror
	patterns 8
	# tmpfs has holes, but refuses zeroes that keep their space.
	a=$(loop_disk a 10M) b=$(loop_disk b 10M)
	truncate -s 10M "$c"
	exported b "$b"
	target=serve exported c "$c" --listen dst://127.0.0.1:7701
	volume v --policy mirror --same-machine "$a" dst://127.0.0.1/b dst://127.0.0.1:7701/c
	put "$old" /dev/dst/v
	equal emulate "$(dstctl node show v --json | jq -c 'map(.emulates_zeroes)')" '[false,false,false]'
	blkdiscard -f -z -o 3M -l 4M /dev/dst/v
	flushed
	zeroes "$a" 3M 4M
	zeroes "$b" 3M 4M
	cmp -i 4M:0 -n 4M "$c" /dev/zero
	equal errors "$(dstctl node show v --json | jq -c 'map([.errors, .outages]) | flatten | unique')" '[0]'
	node_is v 0 emulates_zeroes true
	stop v
}

@test "new space shows no data that has moved away, and a disk without discards lets extents become unwritten" {
	local size
	policies spread
	for n in 0 1 2 3; do disk "d$n" 9 > /dev/null; done
	volume v --policy spread --param spare=0 /dev/d{0,1,2}
	size=$(blockdev --getsize64 /dev/dst/v)
	patterns $((size >> 20))
	put "$old" /dev/dst/v
	dstctl node add v /dev/d3 --wait
	dstctl volume resize v
	zeroes /dev/dst/v "$size" $(($(blockdev --getsize64 /dev/dst/v) - size))
	blkdiscard -f /dev/dst/v
	written_is 0
	zeroes /dev/dst/v 0 "$size"
}

@test "a first write is neither sent nor acknowledged before its commit, and a crash in between shows only zeroes" {
	local point
	used_pair
	for point in before after; do
		window "commit_${point}_ms"
		background writes $((5 << 20))
		in_window
		sleep 1
		kill -0 "$background"
		zeroes "$a" 5M 1M
		background dstctl volume stop v --force
		sleep 1
		let_go
		wait "$background"
		again v "$a" /dev/mapper/slow
		zeroes /dev/dst/v 0 16M
	done
}

@test "a node that was away during a first write gets its zeroes, and only discards for the unwritten extents" {
	used_pair
	dstctl node suspend v 1
	writes $((5 << 20))
	equal missed "$(node_field v 1 dirty)" $((1 << 20))
	dstctl node resume v 1
	in_sync v
	zeroes "$b" $(((5 << 20) + 4096)) $(((1 << 20) - 4096))
	retry 70 zeroes "$b" 0 5M
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
}

@test "a first write goes on without a copy that can't be zeroed, and fails if that is the last one" {
	used_pair
	dm_hole slow "$b" $((5 << 11)) 8
	writes $((5 << 20))
	because 1 failed "writing zeroes"
	stop v
	policies linear
	volume v --policy linear --overwrite /dev/mapper/slow
	eio writes $((5 << 20))
	zeroes /dev/dst/v 5M 1M
	writes $((6 << 20))
}

@test "a place that can't be zeroed on the last copy fails no first write beside it" {
	local mib pids=()
	used_pair
	stop v
	dm_hole slow "$b" $((5 << 11)) 8
	policies linear
	volume v --policy linear --overwrite /dev/mapper/slow
	for mib in 0 1 2 3 4; do writes $((mib << 20)); done
	volume_is v failed_writes 0
	# The writes wait for the first one, and then share a batch.
	dmsetup suspend slow
	background writes $((12 << 20))
	sleep 0.1
	background eio writes $((5 << 20))
	pids+=("$background")
	for mib in 7 9; do
		background writes $((mib << 20))
		pids+=("$background")
	done
	sleep 0.1
	dmsetup resume slow
	for pid in "${pids[@]}"; do wait "$pid"; done
	volume_is v failed_writes $((1 << 20))
}

@test "a first write that has failed in two extents leaves no error for a later one" {
	used_pair
	stop v
	dm_hole slow "$b" $((5 << 11)) $((2 << 11))
	policies linear
	volume v --policy linear --overwrite /dev/mapper/slow
	eio dd if=/dev/zero of=/dev/dst/v bs=8k count=1 seek=$(((6 << 20) - 4096))B oflag=direct
	sleep 1
	dm_heal slow "$b"
	sleep 5
	writes $((6 << 20))
	writes $((5 << 20))
}

@test "a first write waits for its own nodes only; with --no-wait it fails when they stay away" {
	warning_allow 'has the last copy in sync'
	policies linear
	exported b "$(loop_disk b 10M)"
	volume v --policy linear "$(loop_disk a 10M)" dst://127.0.0.1/b --no-wait --grace 3
	dstctl export remove --force b
	within 1 writes 0
	within 5 eio writes $((12 << 20))
	zeroes /dev/dst/v 13M 1M
}

@test "a discard makes whole extents unwritten, zeroes the rest, and gives the space back" {
	filled
	discarding
	wait "$eraser"
	written_is 9
	discarded /dev/dst/v
	cmp -n 1536k /dev/dst/v "$old"
	cmp -i 9728k /dev/dst/v "$old"
	# The disks get their discards after the commit.
	retry 10 eval '[[ $(space a) -le 10 && $(space b) -le 10 ]]'
	blkdiscard --force /dev/dst/v
	stop v
	again v "$a" /dev/mapper/slow
	written_is 0
}

@test "with stripes, a discard makes whole rows unwritten" {
	policies stripe
	patterns 12
	volume v --policy stripe "$(loop_disk a 6M)" "$(loop_disk b 6M)" "$(loop_disk c 6M)" --size 11M
	head -c 11M "$old" > "$new"
	put "$new" /dev/dst/v
	blkdiscard --force -o 2M /dev/dst/v
	written_is 3
	cmp -n 2M /dev/dst/v "$old"
	zeroes /dev/dst/v 2M 9M
}

@test "space that returns after a shrink reads as zeroes, on disks with and without a command for that" {
	policies stripe
	patterns 8
	for n in 0 1 2; do disk "d$n" 5 > /dev/null; done
	regrown() {
		volume v --policy stripe --param copies=2 --size 8M --overwrite "$@"
		put "$old" /dev/dst/v
		in_sync v
		quiet v
		dstctl volume resize v --size 2660k --shrink --accept-data-loss
		dstctl volume resize v --size 8M
		cmp -n 2660k /dev/dst/v "$old"
		zeroes /dev/dst/v 2660k 5532k
		dstctl volume scrub v --wait
		quiet v
		stop v
	}
	regrown "$(loop_disk a 6M)" "$(loop_disk b 6M)" "$(loop_disk c 6M)" "$(loop_disk d 6M)"
	regrown /dev/d0 /dev/d1 /dev/d2 "$(loop_disk e 6M)"
}

@test "a discard of 3 GiB takes few requests and commits" {
	policies mirror
	a=$(loop_disk a 5G) b=$(loop_disk b 5G)
	volume v --policy mirror "$a" "$b"
	for ((i = 1024; i < 4096; i++)); do echo "pwrite -q ${i}m 4k"; done | xfs_io -d /dev/dst/v
	local generation discards written
	written=$(volume_field v written)
	generation=$(volume_field v generation) discards=$(awk '{ print $12 }' "/sys/block/${b#/dev/}/stat")
	blkdiscard --force -o 1G -l 3G /dev/dst/v
	equal "given back" $((written - $(volume_field v written))) $((3 << 30))
	[ $(($(volume_field v generation) - generation)) -le 14 ]
	[ $(($(awk '{ print $12 }' "/sys/block/${b#/dev/}/stat") - discards)) -le 14 ]
}

@test "a discard waits for a write to its extent, and a later write waits for the discard" {
	filled
	fault hold_legs 2
	background writes $((5 << 20))
	local first=$background
	sleep 1
	discarding
	sleep 1
	background writes $(((5 << 20) + 8192))
	sleep 1
	kill -0 "$first" "$eraser" "$background"
	let_go
	wait "$first" "$eraser" "$background"
	zeroes /dev/dst/v 5M 8k
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
}

@test "a discard waits for the resync of its extent" {
	filled
	dstctl node suspend v 1
	writes $((5 << 20))
	window region_ms
	dstctl node resume v 1
	in_window
	background blkdiscard --force -o 5M -l 1M /dev/dst/v
	sleep 2
	written_is 16
	let_go
	wait "$background"
	written_is 15
	in_sync v
}

@test "a node that has missed a discard gets only its edges, and no old data appears later" {
	filled
	dstctl node suspend v 1
	discarding
	wait "$eraser"
	sleep 15
	equal missed "$(node_field v 1 dirty)" $((1 << 20))
	dstctl node resume v 1
	quiet v
	writes $((5 << 20))
	dstctl node suspend v 0
	zeroes /dev/dst/v 1536k 3584k
	zeroes /dev/dst/v 5124k 4604k
}

@test "if one copy can't write zeroes, the copies stay equal after a discard, and no node fails" {
	filled
	disk plain 17 > /dev/null
	raw=1 put "$b" /dev/plain
	dm_heal slow /dev/plain
	defer dm_heal slow "$b"
	blkdiscard --force -o 1536k -l 8M /dev/dst/v
	writes $((5 << 20))
	quiet v
	works 1
	zeroes /dev/plain 5124k 1020k
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
}

# took COMMAND...: sets $took to its milliseconds
took() {
	local begin=${EPOCHREALTIME/./}
	"$@" > /dev/null
	took=$(((${EPOCHREALTIME/./} - begin) / 1000))
}
stream() { dd if=/dev/zero of=/dev/dst/v bs=4M count=32 oflag=direct conv=fsync status=none; }
scatter() { for ((i = 0; i < 16; i++)); do writes $(((512 + i * 32) << 20)); done; }

# bats test_tags=latency
@test "figures: a sequential writer on a new volume has 80 % of its rate on a written one" {
	local first
	policies mirror
	far
	slow_link init far delay 250us rate 10gbit
	remote b "$(loop_disk b 2G)"
	volume v --policy mirror "$(loop_disk a 2G)" "dst://$far/b"
	took stream
	first=$took
	quiet v
	took stream
	echo "# 128 MiB in order: $first ms when new, $took ms when written" >&3
	[ $((took * 100 / first)) -ge 80 ]
	took scatter
	first=$took
	quiet v
	took scatter
	echo "# 16 scattered writes: $first ms when new, $took ms when written" >&3
}

# bats test_tags=latency
@test "figures: a rebuild of a volume that is a tenth full takes less than a fifth of the time" {
	local tenth
	warning_allow 'copies, and will keep only'
	policies mirror
	far
	slow_link init far delay 250us rate 1gbit
	remote b "$(loop_disk b 102M)"
	remote c "$(loop_disk c 102M)"
	volume v --policy mirror "$(loop_disk a 102M)"
	patterns 10
	put "$old" /dev/dst/v
	rebuild() { dstctl node add v "dst://$far/$1" && until node_is v 1 state in-sync; do sleep 0.01; done; }
	sleep 3    # a resync yields to recent requests
	took rebuild b
	tenth=$took
	in_sync v
	dstctl node remove v 1
	for ((i = 1; i < 10; i++)); do put "$old" /dev/dst/v $((i * 10)); done
	sleep 3
	took rebuild c
	echo "# a tenth full: $tenth ms; full: $took ms" >&3
	[ $((tenth * 100 / took)) -lt 20 ]
}

# bats test_tags=slow
@test "a first write flushes its zeroes on all holders, although they are more than one round takes" {
	local trace=/sys/kernel/tracing nodes=() i
	policies spread
	for ((i = 0; i < 70; i++)); do nodes+=("$(loop_disk "d$i" 6M)"); done
	volume v --policy spread --param copies=5 --size 14M "${nodes[@]}"
	quiet v
	echo > $trace/trace
	echo 1 > $trace/events/block/block_rq_complete/enable
	blkdiscard --force --zeroout /dev/dst/v
	echo 0 > $trace/events/block/block_rq_complete/enable
	# Each disk has one extent, at sector 2048. The flushes of the superblocks do not count: they are parts of writes with M.
	# A batch that meets late disks is repeated, so the last zeroes count.
	for i in "${!nodes[@]}"; do
		[[ $(grep -o " 7,${nodes[i]#/dev/loop} .*" $trace/trace | awk '
			$4 == 2048 && $6 { printf $2 ~ /M/ ? "zeroes " : "data " }
			$2 == "WS" && $4 == 0 && $6 == 0 { printf "flush " }') =~ ^(zeroes\ |flush\ )*zeroes\ (flush\ )+data\ (data\ |flush\ )*$ ]] ||
			{ grep " 7,${nodes[i]#/dev/loop} " $trace/trace; return 1; }
	done
}

@test "thousands of waiting first writes do not each cause a search of the extent locks" {
	local works=/sys/kernel/tracing/events/workqueue/workqueue_execute_start/enable runs
	policies linear
	volume v --policy linear --overwrite "$(dm_linear slow "$(disk a 4000 memory_backed=0 max_sectors=2048)")"
	dmsetup suspend --noudevsync --noflush --nolockfs slow
	echo > /sys/kernel/tracing/trace
	echo 1 > "$works"
	# Each worker that this process wakes takes its CPU at once.
	background chrt --idle 0 blkdiscard --force --zeroout /dev/dst/v
	sleep 0.1
	echo 0 > "$works"
	dmsetup resume --noudevsync slow
	wait "$background"
	runs=$(grep -c "function now_fn" /sys/kernel/tracing/trace)
	echo "$runs runs"
	[ "$runs" -lt 2000 ]
}
