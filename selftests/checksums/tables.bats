#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The tables of sums on the disks: their damage, their move in a resize, and their cache.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

@test "a damaged table fails no read, and the other table still protects the data" {
	made pair
	table 300 0
	stop v
	head -c 4k /dev/urandom | poke
	again v "${nodes[@]}"
	all_right
	scrubbed
	stop v
	recovered v /dev/sim0
	protected 300
}

@test "data is verified if its disk has lost the table, too" {
	made pair
	table 300 0
	harm_place hole
	harm 300 0 hole
	cold
	right 300
}

@test "an unreadable table fails no read and no node, and is written again" {
	made pair
	table 300 0
	sim 0 bad $((at * 8)) 8
	cold
	all_right
	scrubbed
	works 0
	retry 10 peek > /dev/null
}

no_tables() {
	local leg legs
	legs=$(dstctl map v 0 --json | jq '.legs | length')
	for ((leg = 0; leg < legs; leg++)); do table 300 $leg && harm_place misdirected; done
	cold
	all_right
	scrubbed
	cold
	protected 300
}
@test "if all tables are damaged, no read fails, and a scrub protects the data again" { each_kind no_tables single pair 2+1; }
@test "so it is on a large volume" { real_size=1 each_kind no_tables pair; }

@test "a page of the table that is written to the wrong place fails no read" {
	made single
	table 0 0
	peek > "$BATS_TEST_TMPDIR/page"
	table 300 0
	poke < "$BATS_TEST_TMPDIR/page"
	cold
	all_right
}

# old_table LEG...: block 300 is written, and these legs lose the write of its sum
old_table() {
	local leg
	for leg; do table 300 "$leg" && peek > "$BATS_TEST_TMPDIR/page.$leg"; done
	both 300
	quiet v
	for leg; do table 300 "$leg" && poke < "$BATS_TEST_TMPDIR/page.$leg"; done
}
@test "a table that has lost a write fails no read, and blames no copy" {
	made pair
	old_table 0
	cold
	all_right
	scrubbed
	equal repairs "$(repairs)" "0 0"
	stop v
	recovered v /dev/sim0
	all_right
}

@test "a scrub notices a disk that has lost a write and its sum" {
	made pair
	place 300 0
	peek > "$BATS_TEST_TMPDIR/former"
	old_table 0
	place 300 0
	poke < "$BATS_TEST_TMPDIR/former"
	cold
	scrubbed
	has_block 300 0
	has_block 300 1
}

@test "if all tables have lost the same write, a person can accept the block" {
	made pair
	old_table 0 1
	cold
	unreadable 300
	run dstctl volume scrub v --repair --source 0 --accept-data-loss --wait
	retry 60 volume_is v lost 0
	all_right
}

@test "the tables of an earlier volume on the same disks fail no read" {
	made three
	stop v
	volume v --policy mirror --overwrite --checksums off "${nodes[@]}"
	put "$new" /dev/dst/v
	dstctl volume set v --resync pause --checksums on
	got "$new" /dev/dst/v
}

# ---- resize

# grow MIB: each disk gets so much more, and the volume takes it
grow() {
	local n
	for n in "${!disks[@]}"; do sim "$n" grow $(($1 * 2048)); done
	dstctl volume resize v "${@:2}"
}
# keeps_sums: the sums are on the disks. The summing pass is paused, so they are the old ones.
keeps_sums() {
	cold
	all_right
	protected 0 300 2047
}
grows_and_shrinks() {
	dstctl volume set v --resync pause
	both 300
	grow "$more"
	keeps_sums
	last=$(($(sectors /dev/dst/v) / 8 - 1))
	writes $((last * 4096))
	cold
	protected $last
	both 300
	dstctl volume resize v --size "$less" --shrink --accept-data-loss
	keeps_sums
	grow "$more"
	keeps_sums
	dstctl volume set v --resync resume
	scrubbed
	equal repairs "$(all_repairs)" 0
}
# bats test_tags=slow
@test "sums survive growing and shrinking" { more=300 less=10M each_kind grows_and_shrinks single pair stripes 2+1; }
# bats test_tags=slow
@test "sums survive growing and shrinking a large volume" { real_size=1 more=9000 less=50G each_kind grows_and_shrinks pair 2+1; }

@test "after a growth by less than the size of the table, the data is summed again" {
	real_size=1 made pair
	grow 8
	all_right
	summed
	cold
	protected 0 300 2047
}

@test "space that a volume gains does not show the old table" {
	real_size=1 made pair
	dstctl volume resize v
	local end=$(($(sectors /dev/dst/v) * 512))
	grow 1000
	writes $((end + 8192))
	zeroes /dev/dst/v $end 8k
	zeroes /dev/dst/v $((end + 12288)) 4M
}

@test "a node that has missed a resize gets the sums" {
	export real_size=1
	made three
	for size in 105G 50G; do
		dstctl node suspend v 2
		both 300
		dstctl volume resize v --size $size --fit-disks --shrink --accept-data-loss
		dstctl node resume v 2
		in_sync v 300
		all_right
	done
	summed
	quiet v
	stop v
	recovered v /dev/sim2
	all_right
	protected 300 2047
}

@test "a power cut in a resize refuses nothing, and keeps the sums of a growth" {
	export real_size=1
	made three
	defer let_go
	local size=100
	for point in commit_before_ms commit_after_ms; do
		for size in $((size + 2)) $((size - 20)); do
			both $((size + 300))
			flushed
			window $point
			background dstctl volume resize v --size ${size}G --shrink --accept-data-loss 2> /dev/null
			in_window
			for n in 0 1 2; do sim $n off 100; done
			let_go
			power_cut
			wait "$background" || :
			again v "${nodes[@]}"
			all_right
			quiet v
			summed
			protected 2047
		done
	done
}

# ---- the cache

cache_limit() {
	local file=/sys/module/dstblk/parameters/checksum_cache_mb
	defer eval "echo $(< $file) > $file"
	echo "$1" > $file
}
# scattered read|write: 4 KiB in each of 1000 pages of the table. Writes have a pattern, which reads verify.
scattered() {
	fio --name=scattered --filename=/dev/dst/v --direct=1 --ioengine=io_uring --iodepth=32 --rw="$1:$((4096 - 4))k" --bs=4k --offset=1G \
		--size=4000M --io_size=4000k --verify=pattern --verify_pattern=%o --do_verify="$([ "$1" = read ] && echo 1 || echo 0)" \
		--verify_state_save=0 --output="$BATS_TEST_TMPDIR/fio" || { cat "$BATS_TEST_TMPDIR/fio"; return 1; }
}
# table_reads: prints how many reads of the table "scattered read" needs
table_reads() {
	local before
	before=$(disk_reads)
	scattered read
	echo $(($(disk_reads) - before - 1000))
}

# A late read is hedged, and would count as one of the table.
# bats test_tags=latency
@test "the cache spares reads of the table, and gives its memory back under pressure" {
	real_size=1 made pair
	scattered write
	quiet v
	(($(table_reads) < 20))
	for _ in 1 2 3; do echo 2 > /proc/sys/vm/drop_caches; done
	(($(table_reads) > 800))
	(($(table_reads) < 20))
}

tiny_cache() {
	within 20 scattered write
	quiet v
	scattered read
	[ "$kind" != pair ] || (($(table_reads) > 700))
	cold
	protected $((1 << 18)) $(((1 << 18) + 500 * 1024)) $(((1 << 18) + 999 * 1024))
	equal repairs "$(all_repairs)" 0
}
# bats test_tags=slow
@test "with a cache of 1 MiB, scattered writes go on, and keep their sums" {
	cache_limit 1
	real_size=1 each_kind tiny_cache pair 2+1
}

# bats test_tags=slow
@test "with a full cache, writes go on while a copy is away, and it gets their sums later" {
	cache_limit 1
	real_size=1 made pair
	cut
	within 30 scattered write
	heal
	in_sync v 300
	stop v
	recovered v "${nodes[1]}"
	scattered read
	protected $((1 << 18)) $(((1 << 18) + 999 * 1024))
}

@test "a scrub rebuilds a damaged shard without a sum from the verified ones" {
	made 2+1
	cold
	leg=$(dst map v 2400 --json | jq .shard)
	table 300 "$leg"
	harm_place hole
	harm 300 "$leg"
	cold
	scrubbed
	right 300
	has_block 300 "$leg"
}
