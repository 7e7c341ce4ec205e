#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A mirror on dm-thin takes the room of a plain thin volume (kmod/lib/thin.c). Copy 0 is a local disk, and copy 1 a remote one.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

# pool_table N [FEATURE]: prints the table of the pool on disk N. Its metadata is on disk N + 8
pool_table() { echo "0 $((64 << 11)) thin-pool /dev/sim$(($1 + 8)) /dev/sim$1 128 0 ${2:+1 $2}"; }
# thin_disk N [FEATURE]: makes the volume "thin" N in a pool of its own
thin_disk() {
	requires module simdisk
	modprobe -a simdisk dm-thin-pool
	mib=64 sim_disk "$1"
	sim "$1" discard 0
	sim_disk $(($1 + 8))
	dm_disk "pool$1" "$(pool_table "$@")" > /dev/null
	dmsetup message "pool$1" 0 create_thin 0
	dm_disk "thin$1" "0 $((34 << 11)) thin /dev/mapper/pool$1 0" > /dev/null
}
# thin_pair: creates v. With $exported_too, copy 0 is a local export
thin_pair() {
	policies mirror
	thin_disk 0
	thin_disk 1
	nodes=(/dev/mapper/thin0 dst://127.0.0.1/e1)
	exported e1 /dev/mapper/thin1
	if [ "${exported_too-}" ]; then exported e0 /dev/mapper/thin0 && nodes[0]=export:e0; fi
	volume v --policy mirror "${nodes[@]}"
	patterns 32
}
# snapshots: both copies get one, /dev/mapper/snapN
snapshots() {
	local n
	for n in 0 1; do
		dmsetup suspend "thin$n"
		dmsetup message "pool$n" 0 create_snap 1 0
		dmsetup resume "thin$n"
		dm_disk "snap$n" "0 $((34 << 11)) thin /dev/mapper/pool$n 1" > /dev/null
	done
}
# reload_pool N [FEATURE]
reload_pool() { dmsetup load "pool$1" --table "$(pool_table "$@")" && dmsetup resume --noudevsync "pool$1"; }
# chunks N: prints the chunks of 64 KiB that the pool has given out
chunks() { dmsetup status "pool$1" | awk -F '[ /]' '{ print $7 }'; }
# note_chunks, then has_grown LEAST MOST: each pool has given out so many more
note_chunks() { before=("$(chunks 0)" "$(chunks 1)"); }
has_grown() {
	local n more
	for n in 0 1; do
		more=$(($(chunks $n) - before[n]))
		((more >= $1 && more <= $2)) || { echo "pool $n has given out $more more chunks"; return 1; }
	done
}
# both_have_zeroes OFFSET LENGTH: the copies have zeroes there
both_have_zeroes() { zeroes /dev/mapper/thin0 "$@" && zeroes /dev/mapper/thin1 "$@"; }

# provision DISK KIND: does what a rule of udev would do
provision() {
	local file
	file=/run/udev/data/b$(< "/sys/block/$1/dev")
	mkdir -p "${file%/*}"
	defer rm "$file"
	echo "E:DST_PROVISIONING=$2" > "$file"
}

@test "a first write takes one chunk of the pool, and a discard gives whole chunks back" {
	thin_pair
	equal provisioning "$(dstctl node show v --json | jq -c 'map([.provisioning, .emulates_zeroes])')" '[["thin",false],["thin",false]]'
	writes 0
	note_chunks
	for n in 1 2 3 4; do writes $((n * 5 << 20)); done
	has_grown 4 4
	put "$old" /dev/dst/v
	note_chunks
	blkdiscard -f -o 100k -l 300k /dev/dst/v
	has_grown -4 -4
	both_have_zeroes 128k 256k
	cmp -n 128k "$old" /dev/dst/v
	cmp -i 384k "$old" /dev/dst/v
}

@test "zeroes replace the old data of chunks whose discard a read-only pool has skipped" {
	exported_too=1 thin_pair
	put "$old" /dev/dst/v
	for n in 0 1; do reload_pool $n read_only; done
	note_chunks
	blkdiscard -f -o 4M -l 2176k /dev/dst/v
	writes $((4 << 20))
	has_grown 0 0
	both_have_zeroes 4100k 1020k
	both_have_zeroes 6M 128k
	for n in 0 1; do reload_pool $n; done
	blkdiscard -f -o 6M -l 128k /dev/dst/v
	has_grown -2 -2
	in_sync v
}

# dm-thin also skips a chunk that is locked just then, but no test can time that. A simdisk skips at random.
@test "zeroes replace the old data of chunks whose discard is skipped now and then, and only these take room" {
	local n mib
	requires module simdisk
	modprobe simdisk
	policies mirror
	patterns 32
	for n in 0 1; do
		mib=34 sim_disk $n
		for command in "thin 128 0" "zeroes 0" "skip 50"; do sim $n "$command"; done
		provision "sim$n" thin
	done
	exported e /dev/sim1
	volume v --policy mirror /dev/sim0 dst://127.0.0.1/e
	put "$old" /dev/dst/v
	for mib in {0..31}; do
		blkdiscard -f -o "${mib}M" -l 1M /dev/dst/v 2> /dev/null
		writes $((mib << 20))
	done
	for n in 0 1; do
		for mib in {0..31}; do zeroes "/dev/sim$n" $(((mib << 10) + 4))k 1020k; done
		mib=$(($(< "/sys/kernel/debug/simdisk/$n/allocated") >> 11))
		((mib >= 4 && mib <= 17)) || { echo "disk $n has $mib MiB"; return 1; }
	done
}

@test "a new copy needs no reads for its zeroes, until another program has written to it" {
	local n
	exported_too=1 thin_pair
	sectors_read() { awk '{ print $3 }' "/sys/block/dm-$(dmsetup info -c --noheadings -o minor "thin$1")/stat"; }
	writes 0
	before=("$(sectors_read 0)" "$(sectors_read 1)")
	writes $((9 << 20))
	# The commit of the first write reads 32 sectors, to check the superblocks.
	for n in 0 1; do equal "sectors read from $n" "$(sectors_read $n)" $((before[n] + 32)); done
	stop v
	for n in 0 1; do dd if="$old" of="/dev/mapper/thin$n" bs=1M seek=21 count=1 oflag=direct status=none; done
	again v "${nodes[@]}"
	writes $((20 << 20))
	both_have_zeroes $(((20 << 10) + 4))k 1020k
}

@test "under a snapshot, a resync takes only the room of the writes that were missed" {
	local n
	thin_pair
	put "$old" /dev/dst/v
	quiet v
	snapshots
	for n in 0 1; do
		note_chunks
		dstctl node suspend v $n
		for mib in {1..12}; do writes $(((n * 16 + mib) << 20)); done
		dstctl node resume v $n
		in_sync v
		has_grown 12 20
	done
	dstctl volume scrub v --wait
	volume_is v scrub_errors 0
}

# disk_sectors N SECTOR...: prints where disk N has these sectors of v
disk_sectors() {
	perl -e 'open F, shift; open D, shift; for (@ARGV) { seek F, $_ * 512, 0; read F, $data, 512; $wanted{$data} = 1 }
		for ($n = 0; %wanted && read(D, $has, 512); $n++) { print "$n\n" if delete $wanted{$has} }' "$old" "/dev/sim$1" "${@:2}"
}
# bad_block N MIB: the sector at that MiB of v becomes unreadable on disk N
bad_block() { sim "$1" bad "$(disk_sectors "$1" $(($2 << 11)))" 1; }

@test "under a snapshot, a bad sector is repaired after a scrub, a read or a write has met it" {
	dmesg_allow 'medium error|I/O error|dm_kcopyd|device-mapper'
	thin_pair
	put "$old" /dev/dst/v
	quiet v
	snapshots
	bad_block 0 3
	bad_block 1 5
	dstctl volume scrub v --wait
	volume_is v repaired 2
	bad_block 0 7
	dd if=/dev/dst/v of=/dev/null bs=4k skip=$((7 << 8)) count=1 iflag=direct status=none
	retry 10 volume_is v repaired 3
	equal outages "$(dstctl node show v --json | jq -c 'map(.state)')" '["in-sync","in-sync"]'
	bad_block 1 9
	dd if="$old" of=/dev/dst/v bs=4k skip=$(((9 << 8) + 1)) seek=$(((9 << 8) + 1)) count=1 oflag=direct status=none
	in_sync v 30
	for n in 0 1; do got "$old" "/dev/mapper/thin$n"; done
}

# same_block N SECTOR: copy N has the block of $old with that sector
same_block() {
	dd if="/dev/mapper/thin$1" bs=4k skip=$((256 + $2 / 8)) count=1 iflag=direct status=none |
		cmp - <(dd if="$old" bs=4k skip=$(($2 / 8)) count=1 status=none)
}
# scrub_beside_unreadable [COMMAND]: sector 6144 is bad on both copies. Each has another bad sector in that chunk, and in a later one
scrub_beside_unreadable() {
	local n sector
	dmesg_allow 'medium error|I/O error|dm_kcopyd|device-mapper'
	thin_pair
	put "$old" /dev/dst/v
	quiet v
	"$@"
	for n in 0 1; do
		for sector in $(disk_sectors $n 6144 $((6176 + 16 * n)) $((7000 + 256 * n))); do sim $n bad "$sector" 1; done
	done
	not dstctl volume scrub v --wait
	equal states "$(dstctl node show v --json | jq -c 'map([.state, .outages])')" '[["in-sync",0],["in-sync",0]]'
	for n in 0 1; do same_block $n $((7000 + 256 * n)); done
	retry 60 status_says "sector 6144"
}

@test "a scrub repairs the bad sectors in the chunk of a sector that no copy can read" {
	scrub_beside_unreadable
	for n in 0 1; do same_block $n $((6176 + 16 * n)); done
}

@test "under a snapshot, it repairs the other chunks, and fails no node" {
	scrub_beside_unreadable snapshots
}

@test "under a snapshot, the repair of a difference in that chunk fails no node" {
	local n
	dmesg_allow 'medium error|I/O error|dm_kcopyd|device-mapper'
	thin_pair
	dstctl volume set v --checksums off
	put "$old" /dev/dst/v
	quiet v
	snapshots
	sim 1 garble "$(disk_sectors 1 6200)"
	for n in 0 1; do bad_block $n 3; done
	not dstctl volume scrub v --repair --source 0 --accept-data-loss --wait
	equal states "$(dstctl node show v --json | jq -c 'map([.state, .outages])')" '[["in-sync",0],["in-sync",0]]'
	status_says "512B differ"
}

@test "a thin disk that fails one write after the other does not keep returning" {
	dmesg_allow 'medium error|I/O error|dm_kcopyd|device-mapper'
	thin_pair
	put "$old" /dev/dst/v
	quiet v
	snapshots
	for mib in 1 2 3 4; do
		in_sync v 30
		bad_block 1 $mib
		block=$(((mib << 8) + 1))
		dd if="$old" of=/dev/dst/v bs=4k skip=$block seek=$block count=1 oflag=direct status=none
	done
	sleep 20
	equal states "$(dstctl node show v --json | jq -c 'map(.state)')" '["in-sync","failed"]'
}

@test "with parity, a first write gets its room on a thin disk at once" {
	local n
	policies spread
	for n in 0 1 2; do thin_disk $n; done
	exported e1 /dev/mapper/thin1
	volume v --policy spread --param data=2 --param parity=1 --param spare=0 --size 16M /dev/mapper/thin0 dst://127.0.0.1/e1 \
		/dev/mapper/thin2
	writes 0
	note_chunks
	writes $((10 << 20))
	has_grown 16 18
}

@test "only a volume of a pool that zeroes its chunks counts as thin, and only a real disk as thick" {
	local name=0
	counts_as() {
		exported "e$((++name))" "$1" --read-only
		equal "$1" "$(dstctl export show "e$name" --json | jq -r .provisioning)" "$2"
	}
	thin_disk 0
	thin_disk 1 skip_block_zeroing
	for n in 2 3; do sim_disk $n; done
	sim 3 thin 128 0
	counts_as /dev/mapper/thin0 thin
	counts_as /dev/mapper/thin1 unknown
	counts_as "$(dm_linear on-thin /dev/mapper/thin0)" unknown
	dmsetup message pool0 0 create_thin 1
	sim_disk 4
	counts_as "$(dm_disk with-origin "0 2048 thin /dev/mapper/pool0 1 /dev/sim4")" unknown
	counts_as /dev/sim2 thick
	counts_as "$(dm_linear on-disk /dev/sim2)" thick
	counts_as /dev/sim3 unknown
	counts_as "$(loop_disk file 8M)" unknown
	counts_as "$(disk memory 8)" unknown
	provision sim2 unknown
	counts_as /dev/sim2 unknown
	counts_as /dev/mapper/on-disk unknown
}
