#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A stream into unwritten space brings its own parity, and skips the journal.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=900

# empty K M: v has 48 MiB, and nothing is written. $data has 40 MiB and a bit, so its last stripe is not full
empty() {
	mib=40 size=48M coded "$1" "$2" $(($1 + $2))
	blkdiscard --force /dev/dst/v
	data=$BATS_TEST_TMPDIR/data
	defer rm -f "$data"
	head -c $((40 * 1024 + 68))K /dev/urandom > "$data"
}
# One request of 48 MiB has all its parts under way at once.
stream() { dd if="$data" of=/dev/dst/v bs=48M oflag=direct conv=notrunc status=none; }
has_data() { dd if=/dev/dst/v bs=1M iflag=direct status=none | cmp - <(cat "$data" /dev/zero | head -c 48M); }
written_mib() { awk '{ sectors += $7 } END { print int(sectors / 2048) }' /sys/block/sim*/stat; }
# streams K M
streams() {
	local before n
	empty "$1" "$2"
	before=$(written_mib)
	stream
	# With zeroes and the journal, each shard would be written three times.
	(($(written_mib) - before < 2 * 40 * ($1 + $2) / $1))
	has_data
	consistent
	volume_is v mismatched 0
	for ((n = 0; n < $2; n++)); do dstctl node suspend v $n; done
	has_data
}

@test "a stream into a new 4+2 is written once, and can be rebuilt" { streams 4 2; }
@test "so is one into 3+1" { streams 3 1; }

@test "a disk that is away meanwhile gets its shards" {
	empty 4 2
	dstctl node suspend v 1
	stream
	dstctl node resume v 1
	consistent
	dstctl node suspend v 0
	dstctl node suspend v 4
	has_data
}

# bats test_tags=slow
@test "after a power cut in the stream and the loss of two disks, each block is new or zero" {
	local cut
	for cut in 2 5 9 14 20 28; do
		empty 4 2
		sim 3 cut "$cut"
		background stream 2> /dev/null
		retry 20 not state_is 3 in-sync
		power_cut
		again v "${disks[@]}"
		in_sync v 120
		dstctl node suspend v 0
		dstctl node suspend v 2
		dd if=/dev/dst/v bs=1M iflag=direct status=none | python3 -c '
import sys
with open(sys.argv[1], "rb") as data:
    while block := sys.stdin.buffer.read(4096):
        assert block in (data.read(4096), bytes(4096))' "$data"
		run_deferred
	done
}
