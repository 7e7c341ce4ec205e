#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A read, a scrub, a resync or a move that meets a wrong block takes the right one from elsewhere, and mends the disk.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

# bats test_tags=quick
@test "a read of a changed byte returns the other copy, mends the disk, and is counted for that node" {
	pair 16
	disks=(/dev/a /dev/b)
	filled
	harm 300 0
	right 300
	retry 10 mended
	equal repairs "$(repairs)" "1 0"
	retry 10 problem node-damaged
	dstctl status v
	dstctl metrics | grep -E '^dst_node_checksum.*node="0".* 4096$'
}

# bats test_tags=quick
@test "a scrub mends each of two copies from the other one" {
	local_pair 16
	disks=(/dev/a /dev/b)
	filled
	harm 300 0
	harm 301 1
	harm 2047 1 hole
	scrubbed
	mended
	equal repairs "$(repairs)" "1 2"
}

# harm_all FIRST: each kind of damage hits each leg, in rows of their own. Sets $harmed to their number.
harm_all() {
	local how leg n=$1 legs
	legs=$(dstctl map v 0 --json | jq '.legs | length')
	for how in lost byte misdirected hole; do
		for ((leg = 0; leg < legs; leg++)); do
			# With parity, a write changes only one of the shards with data.
			[[ $how != lost || $kind != ?+? ]] || ((leg == 0 || leg >= ${kind%+*})) || continue
			harm $((n++ * 64 % 2048 + n % 16)) $leg $how
		done
	done
	harmed=$((n - $1))
}
# all_counted: a read and the verification that it has started may both repair a block
all_counted() { (($(all_repairs) >= harmed && $(all_repairs) <= harmed + harmed / 4)); }
reads_and_scrub() {
	harm_all 0
	all_right
	scrubbed
	retry 10 mended
	all_counted
	# The same with sums that must come from the disks.
	harm_all 1
	cold
	all_right
	scrubbed
	retry 10 mended
	all_counted
	dstctl status v
}
@test "changed bytes, holes, lost and misdirected writes are mended: mirrors" { each_kind reads_and_scrub pair three; }
# bats test_tags=slow
@test "changed bytes, holes, lost and misdirected writes are mended: stripes and spread" { each_kind reads_and_scrub stripes spread; }
@test "changed bytes, holes, lost and misdirected writes are mended: one parity" { each_kind reads_and_scrub 2+1; }
# bats test_tags=slow
@test "changed bytes, holes, lost and misdirected writes are mended: two parities" { each_kind reads_and_scrub 4+2; }
@test "changed bytes, holes, lost and misdirected writes are mended: an asynchronous copy" { each_kind reads_and_scrub asynchronous; }
@test "changed bytes, holes, lost and misdirected writes are mended: dst-serve" { target=serve each_kind reads_and_scrub pair; }
# bats test_tags=slow
@test "changed bytes, holes, lost and misdirected writes are mended: a large volume" { real_size=1 each_kind reads_and_scrub pair 2+1; }

read_mends() {
	data_place 300
	harm_place byte
	right 300
	retry 10 mended
	equal repairs "$(all_repairs)" 1
}
@test "a read alone mends the disk from parity, or from an asynchronous copy" { each_kind read_mends 2+1 4+2 asynchronous; }

@test "a large read takes each block from the copy that has it right" {
	made pair
	for n in {256..263}; do harm "$n" $((n % 2)); done
	all_right
	scrubbed
	mended
	equal repairs "$(repairs)" "4 4"
}

@test "three copies: the one that matches beats two that are wrong alike" {
	made three
	harm 300 0 hole
	harm 300 1 hole
	scrubbed
	mended
	equal repairs "$(repairs)" "1 1 0"
}

@test "two parities mend two wrong shards of a row" {
	made 4+2
	harm 256 0
	harm 256 2
	harm 600 1
	harm 600 4
	all_right
	scrubbed
	mended
}

@test "a disk that has lost megabytes is mended, and stays in service" {
	made pair
	dd if=/dev/zero of=/dev/sim0 bs=1M seek=2 count=5 oflag=direct conv=fsync status=none
	within 10 all_right
	within 10 scrubbed
	equal repairs "$(repairs)" "1280 0"
	got "$old" /dev/sim0
	works 0
}

@test "a wrong block is mended from the third copy if the second one can't be read" {
	made three
	harm 300 0
	place 300 1
	sim 1 bad $((at * 8)) 8
	scrubbed
	for leg in 0 1 2; do has_block 300 $leg; done
}

@test "a read of a wrong block waits for a copy that reconnects" {
	made pair --grace 60
	harm 300 0
	cut
	retry 20 state_is 1 reconnecting
	background eval 'sleep 3; heal'
	right 300
	retry 10 mended
	volume_is v lost 0
}

# misses_region: block 301 changes, and the rest of its MiB is written again
misses_region() { both 301 && dd if="$old" of=/dev/dst/v bs=1M skip=1 seek=1 count=1 oflag=direct status=none; }

@test "a resync does not overwrite the outdated copy that has a block right" {
	made pair
	dstctl node suspend v 1
	misses_region
	harm 300 0
	dstctl node resume v 1
	in_sync v
	mended
	has_block 300 1
	has_block 301 1
	volume_is v lost 0
	all_right
}

@test "a resync mends damage on its target, which then has the sums that it has missed" {
	made pair
	dstctl node suspend v 1
	misses_region
	harm 300 1
	dstctl node resume v 1
	in_sync v
	mended
	stop v
	recovered v "${nodes[1]}"
	all_right
	protected 300 301
}

# only_on N: v runs with that disk alone
only_on() { stop v && recovered v "/dev/sim$1"; }

@test "a new disk gets the right version of each block, and the sums" {
	made pair
	harm 300 0
	harm 900 1
	spare 2
	dstctl node replace v 1 /dev/sim2 --wait
	in_sync v
	got "$old" /dev/sim2
	got "$old" /dev/sim0
	only_on 2
	disks=(/dev/sim2 /dev/sim2 /dev/sim2)
	protected 0 300 900 2047
}

@test "a move takes the right version of each block" {
	mib=32 made spread
	for n in {0..7}; do
		harm $((n * 256 + 1)) 0
		harm $((n * 256 + 2)) 1
	done
	dstctl node remove v 0 --wait
	retry 60 volume_is v nr_nodes 2
	volume_is v lost 0
	nodes=(/dev/sim{1,2})
	cold
	all_right
	scrubbed
	protected 3 259 515 771 1027 1283 1539 1795
}

@test "a move of a single copy does not turn its damage into data" {
	made single
	harm 300 0
	spare 1
	disks+=(/dev/sim1)
	dstctl node replace v 0 /dev/sim1
	retry 120 eval '[ "$(volume_field v lost)" != 0 ]'
	sleep 60
	no_wrong "$old"
	equal failing "$failing" 1
}

@test "a rebuild with two parities passes a wrong shard by" {
	made 4+2
	place 256 0
	local gone=$node
	harm 256 1
	dstctl node suspend v "$gone"
	spare 6
	disks+=(/dev/sim6)
	dstctl node replace v "$gone" /dev/sim6
	in_sync v 200
	retry 120 mended
	all_right
	scrubbed
	equal repairs "$(all_repairs)" 1
}

@test "a write with parity does not put a wrong shard into the parity" {
	made 4+2
	for leg in 0 1 2 3 4 5; do harm $((256 + leg)) $leg; done
	for n in {256..261} {272..277}; do both "$n"; done
	all_right
	scrubbed
	dstctl node suspend v 0
	dstctl node suspend v 1
	all_right
}

@test "a busy region is protected, too" {
	made pair
	background fio --name=busy --filename=/dev/dst/v --direct=1 --rw=randwrite --offset=8200k --size=64k --rate_iops=20 --time_based \
		--runtime=600 --output=/dev/null
	block 7 "$new" | dd of=/dev/dst/v bs=4k seek=2048 oflag=direct status=none
	harm 2048 0
	block 2048 | cmp - <(block 7 "$new")
	retry 10 mended
}
