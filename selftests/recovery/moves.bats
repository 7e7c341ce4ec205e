#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Extents move under load, and through crashes and failures of nodes (kmod/moves).
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# leaving [OPTION...]: creates the linear volume v of 8 MiB with $old on host h0, and an empty node on h1. A witness is on h2.
leaving() {
	policies linear
	hosts 3 10
	volume v --policy linear --size 8M "${where[@]:0:2}" --witness "${where[2]}" "$@"
	defer let_go
	patterns
	put "$old" /dev/dst/v
	flushed
}
# moved: node 0 must leave, and its data must be on the other disk
moved() {
	in_sync v 120
	equal used "$(used)" "8 0"
	got "${1:-$old}" /dev/dst/v
}
crash() {
	background dstctl volume stop v --force
	sleep 1
	let_go
	wait "$background"
}

@test "one disk becomes a mirror, three copies, a spread volume and one disk again, under load" {
	warning_allow 'copies, and will keep only' 'this drops --param'
	policies linear mirror spread
	hosts 4 26
	volume v --policy linear --size 16M "${where[0]}"
	history_start /dev/dst/v --pause 2000
	step() {
		dstctl "${@:2}"
		in_sync v 120
		[ "$1" = any ] || equal used "$(used)" "$1"
		history_goes_on
	}
	step "16 0" node add v "${where[1]}"
	step "16 16" volume policy v mirror
	node_is v 1 contiguous true
	step "16 16 16" node add v "${where[2]}"
	step any volume policy v spread --param copies=2
	step "8 8 8 8" node add v "${where[3]}"
	step any node remove v 0
	step any volume policy v linear --accept-data-loss
	step any node remove v 1
	step "16" node remove v 2
	history_stop
	stop v
	again v "${where[3]}"
	history_check
}

@test "a write to a subextent that was copied already is copied again" {
	leaving
	window region_ms
	dstctl node remove v 0
	in_window
	within 1 put "$new" /dev/dst/v
	let_go
	moved "$new"
}

@test "a move does not switch while a request runs, and holds other requests for a second at most" {
	leaving
	fault hold_legs 1
	background dd if="$new" of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	sleep 1
	# The command itself waits for requests.
	refused "timed out while waiting for requests" dstctl node remove v 0
	let_go
	wait "$background"
	dstctl volume set v --resync pause
	dstctl node remove v 0
	put "$old" /dev/dst/v
	window region_ms
	dstctl volume set v --resync resume
	in_window
	fault hold_legs 1
	background dd if="$new" of=/dev/dst/v bs=1M count=1 oflag=direct status=none
	sleep 1
	fault region_ms 0
	sleep 10
	equal used "$(used)" "1 7 0"
	let_go
	wait "$background"
	dd if="$new" of="$old" bs=1M count=1 conv=notrunc status=none
	moved
}

@test "a crash at any point of a move loses nothing, and the pass goes on after it" {
	local point
	leaving
	echo 60000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	window region_ms
	dstctl node remove v 0
	in_window
	crash
	for point in before after; do
		again v "${where[@]}"
		in_window
		window "commit_${point}_ms"
		fault region_ms 0
		sleep 1
		in_window
		crash
	done
	echo 0 > /sys/kernel/debug/dst/first_region_ms
	again v "${where[@]}"
	moved
}

@test "a move is repeated if its target loses its cache" {
	warning_allow 'has the last copy in sync'
	host_disk=cache=8 leaving
	window region_ms
	dstctl node remove v 0
	in_window
	unexport_host 1
	power_cycled d1
	export_host 1
	sleep 3
	let_go
	moved
	unexport_host 1
	power_cycled d1
	export_host 1
	got "$old" /dev/dst/v
}

@test "a pass waits for a target that is away, says so, and the old holder keeps serving" {
	leaving --grace 1
	dstctl volume set v --resync pause
	dstctl node remove v 0
	unexport_host 1
	retry 20 state_is 1 outdated
	dstctl volume set v --resync resume
	retry 20 volume_is v move_reason "extents wait until node 1 is in sync"
	put "$new" /dev/dst/v
	export_host 1
	moved "$new"
}

@test "a sector that no copy can read does not keep a disk from leaving for ever; it is lost until it is written" {
	policies linear
	patterns
	disk a 10 > /dev/null
	disk b 10 > /dev/null
	volume v --policy linear --size 8M "$(dm_linear bad /dev/a)" /dev/b
	put "$old" /dev/dst/v
	dm_hole bad /dev/a $((3 << 11)) 8
	dstctl node remove v 0
	sleep 20
	equal used "$(used)" "1 7"
	[[ $(volume_field v move_reason) == "extent 3 can't be read"* ]]
	retry 120 volume_is v nr_nodes 1
	equal lost "$(volume_field v lost_offset) $(volume_field v lost)" "$((3 << 20)) 4096"
	run -1 reads $((3 << 20))
	[[ $output == *"No data available"* ]]
	dd if="$old" of=/dev/dst/v bs=4k skip=768 seek=768 count=1 oflag=direct status=none
	got "$old" /dev/dst/v
}

@test "first writes and discards during a move reach the new holder" {
	policies linear
	patterns
	a=$(loop_disk a 10M) b=$(loop_disk b 10M)
	put "$new" "$b"
	volume v --policy linear --size 8M --overwrite "$a" "$b"
	defer let_go
	writes $((4 << 20))
	window region_ms
	dstctl node remove v 0
	in_window
	# Extents 0 to 3 are in the batch as unwritten, and extent 4 was copied.
	dd if="$old" of=/dev/dst/v bs=1M count=1 oflag=direct status=none
	blkdiscard --force -o 4M -l 1M /dev/dst/v
	writes $(((4 << 20) + 8192))
	let_go
	in_sync v
	equal used "$(used)" 8
	cmp -n 1M "$old" /dev/dst/v
	zeroes /dev/dst/v 1M 3080k
	zeroes /dev/dst/v 4108k 4084k
}

@test "a volume of 64 nodes moves data, loses a node, and is assembled" {
	local nodes=() i
	policies spread
	for ((i = 0; i < 64; i++)); do nodes+=("$(loop_disk "d$i" 6M)"); done
	volume v --policy spread --param copies=3 --size 60M "${nodes[@]}"
	patterns 60
	put "$old" /dev/dst/v
	dstctl node remove v 5 --wait
	stop v
	again v "${nodes[@]:6}" "${nodes[@]:2:3}"
	got "$old" /dev/dst/v
}

@test "figures: the longest wait of a request while its extents move" {
	export prefilled=1
	policies linear
	hosts 2 130
	slow_link init h0 delay 250us rate 10gbit
	slow_link init h1 delay 250us rate 10gbit
	volume v --policy linear --size 128M "${where[@]}"
	background fio --name=w --filename=/dev/dst/v --direct=1 --rw=randrw --bs=4k --time_based --runtime=4 --startdelay=0 \
		--output-format=json --output="$BATS_TEST_TMPDIR/fio"
	sleep 1
	dstctl node remove v 0
	wait "$background"
	in_sync v
	local ms
	ms=$(jq '[.jobs[0] | .read, .write | .clat_ns.max] | max / 1e6 | ceil' "$BATS_TEST_TMPDIR/fio")
	echo "# longest wait: $ms ms" >&3
	[ "$ms" -le 200 ]
}

@test "figures: the map of a large volume takes little memory" {
	policies mirror
	# The kernel lists what an earlier test has freed, until it purges that.
	vmalloced() { awk -v before="${before:-0}" '!/unpurged/ { sum += $2 } END { print int(sum / 1024) - before }' /proc/vmallocinfo; }
	local before
	before=$(vmalloced)
	volume v --policy mirror --size 15T --max-size 16T "$(loop_disk a 16000G)" "$(loop_disk b 16000G)" "$(loop_disk c 16000G)"
	echo "# 15 TiB with three copies, in the smallest extents: $(vmalloced) KiB" >&3
	[ "$(vmalloced)" -gt 16384 ]
	# The pieces of its regions take 30 MiB of this.
	[ "$(vmalloced)" -le $((65536 + 30 * 1024)) ]
	writes $((14 << 40))
	stop v
}

@test "figures: the map of 256 TiB with three copies takes at most 256 MiB of memory" {
	policies mirror
	# What the disks store is shared memory.
	available() { awk '$1 == "MemAvailable:" || $1 == "Shmem:" { sum += $2 } END { print int(sum / 1024) }' /proc/meminfo; }
	local before name disks=()
	for name in a b c; do disks+=("$(loop_disk $name 257T)"); done
	before=$(available)
	volume v --policy mirror --size 256T "${disks[@]}"
	writes $((255 << 40))
	echo "# 256 TiB with three copies: $((before - $(available))) MiB" >&3
	[ $((before - $(available))) -le 256 ]
	volume_is v extent_size $((64 << 20))
	stop v
}
