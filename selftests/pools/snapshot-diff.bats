#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The ranges of "snapshot diff" turn the old snapshot into the new one, byte for byte.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

# write KIB-OFFSET KIB: new data for v
write() { dd if=/dev/urandom of="$dev" bs="$2k" seek=$(($1 << 10)) count=1 iflag=fullblock oflag=direct,seek_bytes status=none; }

# step MACHINE: takes the next snapshot, and applies the diff of that machine to a file. The file, the snapshot on b and the volume
# must then be equal. Sets $copied to the KiB of data in the diff.
step() {
	local file=$BATS_TEST_TMPDIR/image start length kind new from
	on a snapshot create v "s$((++n))"
	new=$(on b snapshot open v "s$n")
	on "$1" snapshot diff v ${last:+"$last"} "s$n" | tee "$file.diff"
	# What the diff does not name must not be right by chance.
	head -c 20M /dev/zero | tr '\0' x >> "$file"
	truncate -s "$(blockdev --getsize64 "$new")" "$file"
	copied=0 last=s$n
	while read -r start length kind; do
		if [ "$kind" = data ]; then from=$new copied=$((copied + length / 1024)); else from=/dev/zero; fi
		dd if="$from" of="$file" bs=1M skip="${start}B" seek="${start}B" count="${length}B" conv=notrunc status=none
	done < <(tail -n +2 "$file.diff")
	cmp "$file" "$new"
	dd if="$dev" bs=1M iflag=direct status=none | cmp "$file"
}

# bats test_tags=slow
@test "writes, discards, a resync, and a volume that grows and shrinks" {
	local n=0 last='' dev copied
	pools a b w
	on a volume create v --size 20M --max-size 4T --on a,b --witness-on w
	dev=$(device a)
	write 0 9000
	write 20476 4
	step b
	equal "KiB of the full copy" "$copied" $((9024 + 64))
	write 60 8
	write 4092 8
	write 13000 4
	blkdiscard -f -o 5M -l 2560K "$dev"
	step w
	equal "KiB in five chunks" "$copied" $((5 * 64))

	on a node suspend v 1
	blkdiscard -f -o 0 -l 3M "$dev"
	write 1100 4
	write 5200 300
	blkdiscard -f -z -o 8M -l 12K "$dev"
	on a node resume v 1
	ns=a in_sync v
	on a volume resize v --size $((27 * 1024 + 4))k
	write $((27 * 1024)) 4
	# A diff that was killed has left this.
	dmsetup message dst_b-pool-tpool 0 reserve_metadata_snap
	step b
	on a volume resize v --size 8300k --shrink --accept-data-loss
	step a
	equal "KiB after a shrink" "$copied" 0
	on a volume resize v --size 24M
	step b
	equal "ranges of no change" "$(on a snapshot diff v s2 s2 --json | jq -c .)" '{"size":20971520,"full":false,"ranges":[]}'
}
