#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# This release uses the disks, the configuration, the policies and the programs of each earlier one: see selftests/corpus.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/corpus

# connected NAME: puts the disks of that part into ${disks[@]}
connected() {
	local file
	policies mirror spread sites stripe
	unpacked "$1"
	disks=()
	for file in "$part"/*; do
		disks+=("$(loop_disk "${file##*/}" "$(stat -c %s "$file")")")
		filled_from "$file" "${disks[-1]}"
	done
	corpus_data
}
# started NAME: v runs on the disks of that part, and has its data
started() { connected "$1" && again v "${disks[@]}" && got "$old" /dev/dst/v; }
# works_on: v gets in sync, its copies agree, and it takes writes. The earlier release could still use it.
works_on() {
	in_sync v 120
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
	put "$new" /dev/dst/v
	stop v
	again v "${disks[@]}"
	got "$new" /dev/dst/v
	volume_is v format 1.0
}

clean() {
	started clean
	volume_is v grace_ms 7000
	node_is v 2 witness true
	dstctl status v
	works_on
}
@test "a mirror with a witness and settings" { each_release clean; }

damaged() {
	connected damaged
	again v "${disks[@]}"
	dstctl volume scrub v --wait
	node_is v 0 checksum_repaired 4096
	node_is v 1 checksum_repaired 0
	works_on
}
@test "stored checksums tell which copy has a wrong block" { with=damaged each_release damaged; }

crashed() { started crashed; works_on; }
@test "a mirror that has crashed" { each_release crashed; }

outdated() {
	started outdated
	works_on
}
@test "a mirror with a copy that has missed writes" { each_release outdated; }

moving() {
	started moving
	node_is v 0 leaving true
	dstctl volume set v --resync resume
	retry 60 volume_is v nr_nodes 2
	disks=("${disks[@]:1}")
	works_on
}
@test "a move goes on" { each_release moving; }

lost() {
	connected lost
	# DST would take the sectors back from a disk that can read them again.
	dm_disk flaw "$(holed "${disks[0]}" 9600 8)" > /dev/null
	again v /dev/mapper/flaw "${disks[1]}"
	sleep 2
	volume_is v lost 4096
	refused "No data available" reads $((1200 * 4096))
	dm_heal flaw "${disks[0]}"
	disks[0]=/dev/mapper/flaw
	head -c 64k /dev/zero | dd of=/dev/dst/v bs=64k seek=75 iflag=fullblock oflag=direct conv=fsync status=none
	retry 10 volume_is v lost 0
	works_on
}
@test "lost sectors stay lost until they are written" { each_release lost; }

asynchronous() {
	connected asynchronous
	recovered v "${disks[2]}"
	got "$old" /dev/dst/v
	run_deferred
	started asynchronous
	retry 30 node_is v 2 state write-behind
}
@test "an asynchronous copy returns, and can run the volume alone" {
	warning_allow 'To keep its data, also name it' 'has been outdated since'
	each_release asynchronous
}

journal() {
	local missing
	for missing in 0 1 2; do
		connected journal
		again v "${disks[@]:0:missing}" "${disks[@]:missing + 1}"
		got "$old" /dev/dst/v
		run_deferred
	done
	started journal
	dmesg_since | grep "replays 1 transactions"
	works_on
}
@test "a journal is replayed, also without any one disk" { each_release journal; }

# large_mirror NAME MIB: the data area of its disks begins at that MiB
large_mirror() {
	connected "$1"
	# The bitmap does not mark this range. So the resync overwrites it only if it can't read the bitmap.
	raw=1 put "$new" "${disks[1]}" $(($2 + 2))
	again v "${disks[@]}"
	in_sync v
	stop v
	raw=1 got "$new" "${disks[1]}" $(($2 + 2))
	raw=1 put "$old" "${disks[1]}" $(($2 + 2))
	recovered v "${disks[1]}"
	got_both_ends /dev/dst/v "$old" "$new"
}
@test "a mirror of 20 GiB resyncs only what a copy has missed" { each_release large_mirror large 64; }
@test "a mirror of 3 TiB that can grow to 1 PiB does so, too" { each_release large_mirror huge 1024; }

# without NAME NODE...: v runs on the other disks of that part
without() {
	connected "$1"
	# shellcheck disable=SC2046 # several words
	again v $(except "${@:2}")
}

stripes() {
	without stripes 0
	got_both_ends /dev/dst/v "$old" "$new"
	run_deferred
	without stripes
	got_both_ends /dev/dst/v "$old" "$new"
	in_sync v
	dstctl volume scrub v --wait
	put_both_ends /dev/dst/v "$new" "$old"
	got_both_ends /dev/dst/v "$new" "$old"
}
@test "stripes with two copies, also without one disk" { each_release stripes; }

two_parities() {
	local missing
	for missing in '0 1' '2 3' '4 5' ''; do
		# shellcheck disable=SC2086 # several words
		without two-parities $missing
		got "$old" /dev/dst/v
		got "$new" /dev/dst/v "$(last_mib /dev/dst/v)"
		[ ! "$missing" ] || run_deferred
	done
	dmesg_since | grep "replays 1 transactions"
	in_sync v
	dstctl volume scrub v --wait
}
@test "two parities and the journal of a large volume, also without two disks" { each_release two_parities; }

missed_stripes() {
	without missed-stripes
	got_both_ends /dev/dst/v "$old" "$new"
	in_sync v
	got_both_ends /dev/dst/v "$old" "$new"
	dstctl volume scrub v --wait
}
@test "a node gets the stripes that it has missed" { each_release missed_stripes; }

configured() {
	connected configured
	sed "s|/dev/sim3|$(disk e 8)|" "$corpus/config.json" > "$BATS_TEST_TMPDIR/config.json"
	defer _volume_gone v init
	defer _export_gone e init
	dstctl config restore "$BATS_TEST_TMPDIR/config.json"
	got "$old" /dev/dst/v
	volume_is v no_wait true
	equal export "$(dstctl export show e --json | jq -c '[.read_only, .max_sessions]')" '[true,5]'
}
@test "the configuration" { each_release configured; }

programs() {
	local file
	unpacked programs
	no_policies
	for file in "$part"/*.bpf.o; do
		dstctl policy load --replace "$file"
		dstctl policy unload "$(basename "$file" .bpf.o)"
	done
	file=$part/mirror.$(uname -m)
	policies spread
	dstctl policy load --replace "$part/spread.bpf.o"
	moving
	[ -e "$file" ] || return 0
	"$file" old "$(disk a 8)" "$(disk b 8)" | grep 'node 1: /dev/b'
	stop old
}
@test "the policies load and move data, and a program runs with this library" { each_release programs; }
