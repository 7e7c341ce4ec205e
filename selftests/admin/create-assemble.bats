#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Disks from the view of an operator: create, assemble, replace and wipe.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "a new volume shows its metadata" {
	filled_mirror --grace 7 --no-wait
	dstctl volume show v --json | jq -e '.metadata and .no_wait and .grace_ms == 7000 and .generation > 0 and .votes == 2 and .nr_votes == 2
		and .region_size >= 1048576 and .scrub_total == 0'
	dstctl node show v --json | jq -e 'all(.in_sync and (.uuid | length == 36) and .dirty == 0 and .state == "in-sync")'
	dstctl volume show v | grep -q '^votes  *2 of 2$'
	dstctl node show v | head -n 1 | grep -q LACKS
	status_says "^v  31M  mirror: 2 copies  HEALTHY"
}

@test "volume create refuses a disk of another volume, and names that volume; --overwrite uses the disk" {
	filled_mirror
	stop v
	refused "/dev/b holds node 1 of the DST volume v \\([0-9a-f-]{36}\\). 'dstctl volume assemble' starts that volume. --overwrite destroys its data" \
		dstctl volume create w --policy mirror /dev/b
	again v --scan
	intact
	stop v
	volume w --policy mirror --overwrite /dev/b
	refused "/dev/a holds node 0 of the DST volume v" dstctl node replace w 0 /dev/a
}

@test "volume create refuses a remote disk that is not blank; --overwrite uses it" {
	policies linear
	far
	disk a 16 > /dev/null
	mkfs.ext4 -q /dev/a
	remote e /dev/a
	refused "not blank" dstctl volume create v --policy linear "dst://$far/e"
	volume v --policy linear --overwrite "dst://$far/e"
}

@test "a witness votes, stores no data, and is listed last" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk w 4 > /dev/null
	volume v --policy mirror --witness /dev/w /dev/a /dev/b
	equal size "$(volume_field v size)" "$(data_bytes /dev/a)"
	equal votes "$(volume_field v nr_votes)" 3
	dstctl node show v --json | jq -e 'map(.witness) == [false, false, true]'
	dstctl node show v | grep -qE '^2 .* witness '
	stop v
	again v --scan
	dstctl node show v --json | jq -e 'map(.witness) == [false, false, true]'
}

@test "a volume is assembled from its nodes in any order, or with --scan" {
	filled_mirror
	local uuid
	uuid=$(volume_field v uuid)
	stop v
	again v /dev/b /dev/a
	intact
	dstctl node show v --json | jq -e 'map(.where) == ["/dev/a", "/dev/b"]'
	equal uuid "$(volume_field v uuid)" "$uuid"
	stop v
	again v --scan
	intact
	stop v
	dstctl volume assemble "$uuid" --scan --json | jq -e '.volume == "v"'
	intact
	equal up "$(volume_field v in_sync_nodes)" 2
	stop v
	again v /dev/b --scan
	equal up "$(volume_field v in_sync_nodes)" 2
}

@test "volume assemble needs more than half of the nodes, or a recovery" {
	local file=$BATS_TEST_TMPDIR/config
	filled_mirror
	dstctl config save "$file"
	stop v
	refused "volume recover v" dstctl volume assemble v /dev/a
	recovered v /dev/a
	intact
	dstctl node show v --json | jq -e '.[1].where == ""'
	status_says "^  node 1 .not given.: outdated.*give its path or address"
	status_says "DEGRADED: one more failure can stop it"
	dstctl tree | grep -q "node 1 not given"
	# Guards against: the saved configuration lacks the missing node, so the next boot ignores it too.
	dstctl config save "$file"
	jq -e '.volumes[0].nodes | map(.where) == ["/dev/a", "/dev/b"]' "$file"
	[ ! -e "$file.old" ]
}

@test "volume assemble refuses ambiguous names and copied disks" {
	policies linear
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	volume v --policy linear /dev/a
	stop v
	volume v --policy linear /dev/b
	local uuid
	uuid=$(volume_field v uuid)
	stop v
	refused "two volumes have the name v, .*: give the uuid" dstctl volume assemble v --scan
	dstctl volume assemble "$uuid" --scan
	defer _volume_gone v init
	equal where "$(node_field v 0 where)" /dev/b
	stop v
	dd if=/dev/b of=/dev/a bs=1M oflag=direct status=none
	refused "/dev/[ab] and /dev/[ab] are copies of one node: name the disks" dstctl volume assemble v --scan
	refused "no unused disk of this machine is a node of volume w" dstctl volume assemble w --scan
	refused "volume 'v'|of volume v" dstctl volume assemble w /dev/b
}

# Guards against: DST uses the partition on the disk directly, and writes to one copy of the lower volume without its knowledge.
@test "volume assemble --scan ignores an old partition that the kernel remembers on a node's disk" {
	requires command sfdisk
	policies linear
	disk a 32 > /dev/null
	echo start=2048 | sfdisk -q --label dos /dev/a
	retry 5 test -b /dev/a1
	volume below --policy linear --overwrite --scan-contents /dev/a
	volume v --policy linear /dev/dst/below
	stop v
	stop below
	dstctl node probe /dev/a1 | grep -qx DST_VOLUME=v
	not dstctl volume assemble v --scan 2> "$BATS_TEST_TMPDIR/said"
	grep -q "warning: /dev/a1 is left out: it is on /dev/a, which has a DST superblock" "$BATS_TEST_TMPDIR/said"
	grep -q "no unused disk of this machine is a node of volume v" "$BATS_TEST_TMPDIR/said"
	again below --scan
	again v --scan
	equal where "$(node_field v 0 where)" /dev/dst/below
}

@test "a disk stays usable if it is enlarged, while its volume runs or not" {
	policies linear
	local a
	a=$(loop_disk a 16M)
	volume v --policy linear "$a"
	patterns 1
	put "$old" /dev/dst/v
	enlarge "$a" 40M
	stop v
	again v "$a"
	stop v
	enlarge "$a" 50M
	again v --scan
	equal size "$(volume_field v size)" $((14 << 20))
	got "$old" /dev/dst/v
}

@test "blkid finds neither the contents of a copy nor old signatures, but an operator can read the copy" {
	requires command sfdisk
	policies mirror
	local a b copy
	a=$(loop_disk a 16896K) b=$(loop_disk b 16M)
	echo start=2048 | sfdisk -q --no-reread --no-tell-kernel --label gpt "$a"
	mkfs.ext4 -q "$b"
	volume v --policy mirror --overwrite "$a" "$b"
	mkfs.ext4 -q -F -L inside /dev/dst/v
	stop v
	equal signatures "$(wipefs --force "$a" "$b")" ""
	raw=1 zeroes "$a" 15872K 1M
	copy=$(data_device "$a")
	equal label "$(blkid -p -o value -s LABEL "$copy")" inside
	exported e "$(data_device "$b")" --read-only
	volume r --raw --read-only dst://127.0.0.1/e
	equal label "$(blkid -p -o value -s LABEL /dev/dst/r)" inside
}

@test "config restore finds a node on a partition of a disk that was a node before" {
	requires command sfdisk
	policies linear
	disk a 32 > /dev/null
	volume before --policy linear /dev/a
	stop before
	echo "start=2048, size=$((24 * 2048))" | sfdisk -q --label dos /dev/a
	retry 5 test -b /dev/a1
	volume v --policy linear /dev/a1
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said"
	volume_is v state active
	stop v
	dstctl node wipe /dev/a --accept-data-loss
	again v --scan
}

# Guards against: the disk is in other use by now, and node wipe destroys other data in its first MiB.
@test "node wipe erases the superblocks, and nothing else" {
	policies linear
	local at before=$BATS_TEST_TMPDIR/before
	disk a 16 > /dev/null
	volume v --policy linear /dev/a
	stop v
	for at in 4096 61440 69632 131072 983040; do raw=1 spoil /dev/a $at 4096; done
	dd if=/dev/a of="$before" bs=1M iflag=direct status=none
	dstctl node wipe /dev/a --accept-data-loss
	refused "is not a node" dstctl node probe /dev/a
	for at in 0 65536; do
		not cmp -s -i $at -n 4096 "$before" /dev/a
		dd if=/dev/zero of="$before" bs=4096 seek=$((at / 4096)) count=1 conv=notrunc status=none
	done
	same_bytes "$before" /dev/a
}

@test "volume assemble --scan ignores the disks below a device-mapper device" {
	policies linear
	disk a 8 > /dev/null
	dm_linear over /dev/a > /dev/null
	volume v --policy linear /dev/mapper/over
	stop v
	again v --scan
	equal where "$(node_field v 0 where)" /dev/mapper/over
}

@test "node replace replaces a disk by a blank one" {
	export prefilled=1
	filled_mirror
	disk c 32 > /dev/null
	mkfs.ext4 -q /dev/c
	refused "/dev/c holds ext4" dstctl node replace v 1 /dev/c
	# For a remote disk only the kernel can check this, after it has closed the old node. The old node must return.
	exported full /dev/c
	refused "the new disk is not blank \\(sector [0-9]+\\). --overwrite destroys all data" dstctl node replace v 1 dst://127.0.0.1/full
	in_sync v
	equal where "$(node_field v 1 where)" /dev/b
	dstctl export remove --force full
	# A node that returns with foreign data has no split brain to resolve.
	dstctl node suspend v 1
	cp /dev/b "$BATS_TEST_TMPDIR/b"
	cat /dev/c > /dev/b || :
	dstctl node resume v 1
	retry 20 node_is v 1 state rejected
	refused "node 1 has no split brain" dstctl node resolve v 1 --accept-data-loss
	cat "$BATS_TEST_TMPDIR/b" > /dev/b
	dstctl node suspend v 1
	dstctl node resume v 1
	in_sync v
	dstctl node replace v 1 /dev/c --overwrite
	dstctl status --watch > "$BATS_TEST_TMPDIR/watch" &
	background=$!
	defer kill_wait $background
	in_sync v
	equal where "$(node_field v 1 where)" /dev/c
	stop v
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
	# The replaced disk is no longer a node.
	again v --scan
	dstctl node show v --json | jq -e 'map(.where) == ["/dev/a", "/dev/c"]'
	refused "there is nothing to resolve|in service" dstctl node resolve v /dev/c --accept-data-loss
}
