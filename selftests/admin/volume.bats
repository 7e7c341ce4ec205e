#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes and exports: creating, listing, limits, sharing, network namespaces, and removal.
load ../lib/helpers
load ../lib/volumes

@test "a volume is created, listed, shown and stopped" {
	policies minimal
	local a size
	a=$(disk a 64)
	volume v --policy minimal "$a"
	[ -b /dev/dst/v ]
	size=$((63 << 20))
	equal "size" "$(blockdev --getsize64 /dev/dst/v)" $size
	dstctl volume list | grep -qE '^v +active +63M +minimal +1/1 '
	dstctl volume list --json | jq -e --argjson size $size \
		'length == 1 and .[0].name == "v" and .[0].size == $size and .[0].open == 0 and .[0].device == "/dev/dst/v"'
	dstctl volume show v | grep -q '^state  *active$'
	dstctl volume show v --json | jq -e \
		'.state == "active" and .policy == "minimal" and .in_sync_nodes == 1 and .nodes[0].where == "/dev/a" and .nodes[0].state == "in-sync"'
	dstctl volume stop v
	[ ! -e /dev/dst/v ]
	equal "volumes" "$(dstctl volume list --json | jq length)" 0
	refused "v" dstctl volume show v
}

@test "the names of volumes and partitions do not collide, and an old link does not lead to another volume" {
	policies linear
	volume data --policy linear --scan-contents "$(disk a 16)"
	volume data1 --policy linear "$(disk b 16)"
	echo size=4M | sfdisk -q /dev/dst/data
	dstctl volume links
	equal links "$(readlink /dev/dst/data{,-part1,1} | paste -sd ' ')" "../dst0 ../dst0p1 ../dst1"
	equal name "$(volume_field /dev/dst1 name)" data1
	refused "like the name of a partition" dstctl volume create data-part2 --policy linear "$(disk c 16)"
	stop data
	equal links "$(ls /dev/dst)" data1
	# A program that uses the library leaves such a link behind.
	ln -s ../dst0 /dev/dst/data
	volume other --policy linear /dev/c
	equal links "$(echo /dev/dst/*)" "/dev/dst/data1 /dev/dst/other"
}

@test "lsblk shows the local disks that a volume uses" {
	policies mirror
	below() { lsblk --inverse --list --noheadings -o KNAME /dev/dst/v | tail -n +2 | sort | paste -sd ' '; }
	disk a 8 > /dev/null
	disk c 8 > /dev/null
	exported e "$(disk b 8)"
	volume v --policy mirror /dev/a export:e
	equal disks "$(below)" "a b"
	quiet v
	dstctl node replace v 0 /dev/c --wait
	equal disks "$(below)" "b c"
	stop v
	equal holders "$(find /sys/block/{a,b,c}/holders -type l)" ""
}

@test "a wait for a replacement ends only when the old disk is erased and free" {
	local how
	policies mirror
	disk b 8 > /dev/null
	disk c 8 > /dev/null
	dm_delay slow "$(disk a 8)" 5 > /dev/null
	for how in --wait ""; do
		volume v --policy mirror --overwrite /dev/mapper/slow /dev/b
		quiet v
		dstctl node replace v 0 /dev/c --overwrite $how
		[ "$how" ] || dstctl volume wait v --until in-sync
		not dstctl node probe /dev/a
		wipefs -a /dev/mapper/slow
		stop v
	done
}

@test "sizes: data skips both ends of each node, a mirror has its smallest node's size, a stripe whole rows" {
	policies linear mirror stripe
	local a b
	a=$(loop_disk a 11776k)    # 11.5 MiB: 9 for data
	b=$(disk b 8)
	volume v --policy linear "$a" "$b"
	equal linear "$(blockdev --getsize64 /dev/dst/v)" $((16 << 20))
	stop v
	volume v --policy mirror --overwrite "$a" "$b"
	equal mirror "$(blockdev --getsize64 /dev/dst/v)" $((7 << 20))
	stop v
	volume v --policy stripe --overwrite --param stripe=1M "$a" "$b"
	equal stripe "$(blockdev --getsize64 /dev/dst/v)" $((14 << 20))
	equal "chunk" "$(dstctl volume show v --json | jq .params.stripe)" $((1 << 20))
	equal "hint for file systems" "$(queue v minimum_io_size)" $((1 << 20))
}

@test "a read-only volume refuses writes" {
	local a
	a=$(disk a 16)
	numbered "$BATS_TEST_TMPDIR/data" 1
	raw=1 put "$BATS_TEST_TMPDIR/data" "$a"
	exported e "$a"
	volume v --raw --read-only dst://127.0.0.1/e
	equal "read-only" "$(blockdev --getro /dev/dst/v)" 1
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	not put "$BATS_TEST_TMPDIR/data" /dev/dst/v 2> /dev/null
	[ "$(volume_field v read_only)" = true ]
}

@test "a read-only disk can only be used by a read-only raw volume" {
	policies linear
	local a
	a=$(loop_disk a 17M --read-only)
	refused "read-only" dstctl volume create v --policy linear "$a"
	exported e "$a" --read-only
	volume v --raw --read-only dst://127.0.0.1/e
	zeroes /dev/dst/v 0 $((17 << 20))
}

@test "a volume has the largest logical block size of its local and remote nodes" {
	policies linear
	local a b
	a=$(disk a 16)
	b=$(disk b 16 blocksize=4096)
	exported b "$b"
	volume v --policy linear "$a" dst://127.0.0.1/b
	equal "logical block size" "$(queue v logical_block_size)" 4096
	equal "physical block size" "$(queue v physical_block_size)" 4096
	not dd if=/dev/dst/v of=/dev/null bs=512 count=1 iflag=direct status=none 2> /dev/null
	fio --name=v --filename=/dev/dst/v --ioengine=io_uring --direct=1 --rw=randwrite --bs=4k --iodepth=8 --size=30M \
		--number_ios=500 --verify=crc32c --verify_fatal=1 > "$BATS_TEST_TMPDIR/fio"
}

@test "a volume supports discard, whether or not its nodes do" {
	export prefilled=1
	policies linear
	local a b c
	a=$(disk a 16 discard=1)
	b=$(disk b 16 discard=1)
	c=$(disk c 16)
	exported b "$b"
	volume v --policy linear "$a" dst://127.0.0.1/b
	[ "$(queue v discard_max_bytes)" -gt 0 ]
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v 13
	blkdiscard -o $((14 << 20)) -l $((2 << 20)) /dev/dst/v
	zeroes /dev/dst/v $((14 << 20)) $((2 << 20))
	head -c 1M "$BATS_TEST_TMPDIR/data" > "$BATS_TEST_TMPDIR/first"
	got "$BATS_TEST_TMPDIR/first" /dev/dst/v 13
	stop v
	volume v --policy linear --overwrite dst://127.0.0.1/b "$c"
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v 13
	blkdiscard /dev/dst/v
	zeroes /dev/dst/v 13M 4M
}

@test "a volume supports write zeroes, whether or not its nodes do" {
	export prefilled=1
	policies linear
	local a b c
	a=$(loop_disk a 16M)
	b=$(loop_disk b 16M)
	c=$(disk c 16)
	exported b "$b"
	volume v --policy linear "$a" dst://127.0.0.1/b
	[ "$(queue v write_zeroes_max_bytes)" -gt 0 ]
	stop v
	volume v --policy linear --overwrite dst://127.0.0.1/b "$c"
	[ "$(queue v write_zeroes_max_bytes)" -gt 0 ]
	numbered "$BATS_TEST_TMPDIR/data" 2
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v 14
	blkdiscard -z -o $((14 << 20)) -l $((2 << 20)) /dev/dst/v
	zeroes /dev/dst/v $((14 << 20)) $((2 << 20))
}

@test "a volume supports flush and FUA, whether its nodes have a volatile cache or not" {
	policies linear
	local a b c
	a=$(disk a 16)
	b=$(disk b 16 cache=4)
	c=$(disk c 16)
	exported b "$b"
	exported c "$c"
	volume v --policy linear "$a" dst://127.0.0.1/c
	equal "cache" "$(queue v write_cache)" "write back"
	equal "FUA" "$(queue v fua)" 1
	stop v
	volume v --policy linear --overwrite "$a" dst://127.0.0.1/b
	equal "cache" "$(queue v write_cache)" "write back"
	equal "FUA" "$(queue v fua)" 1
}

@test "a volume has the same I/O statistics as other block devices" {
	policies stripe
	local a b before after first second
	a=$(disk a 16)
	b=$(disk b 16)
	volume v --policy stripe "$a" "$b"
	first=$(node_field v 0 writes) second=$(node_field v 1 writes)
	read -ra before < "$(sysfs v)/stat"
	dd if=/dev/zero of=/dev/dst/v bs=64k count=16 oflag=direct conv=notrunc status=none
	dd if=/dev/dst/v of=/dev/null bs=64k count=8 iflag=direct status=none
	read -ra after < "$(sysfs v)/stat"
	equal "writes" $((after[4] - before[4])) 16
	equal "sectors written" $((after[6] - before[6])) 2048
	equal "sectors read" $((after[2] - before[2])) 1024
	equal "under way" "${after[8]}" 0
	equal "writes to node 0" $(($(node_field v 0 writes) - first)) 8
	equal "writes to node 1" $(($(node_field v 1 writes) - second)) 8
}

@test "map shows which nodes store a sector" {
	policies linear stripe mirror
	local a b
	a=$(disk a 16)
	b=$(disk b 16)
	volume v --policy linear "$a" "$b"
	dstctl map v 0 --json | jq -e '.legs == [{node: 0, where: "/dev/a", sector: 0, in_sync: true, shard: 0}]'
	dstctl map v $((15 * 2048 + 5)) --json | jq -e '.legs | length == 1 and .[0].node == 1 and .[0].sector == 5'
	refused "" dstctl map v $((30 * 2048))
	stop v
	volume v --policy stripe --overwrite --param stripe=64k "$a" "$b"
	dstctl map v $((5 * 128 + 7)) --json | jq -e '.legs | length == 1 and .[0].node == 1 and .[0].sector == 2 * 128 + 7'
	stop v
	volume v --policy mirror --overwrite "$a" "$b"
	dstctl map v 77 | grep -qF "node 1 (/dev/b), sector 77"
	dstctl map v 77 --json | jq -e '[.legs[].node] == [0, 1] and ([.legs[].sector] == [77, 77])'
}

@test "events report when a volume is created, degraded and stopped" {
	policies mirror
	local a b events=$BATS_TEST_TMPDIR/events
	a=$(disk a 16)
	b=$(disk b 16)
	background dstctl events --json >> "$events"
	retry 10 grep -qs dstctl "/proc/$background/comm"
	# Create exports until an event arrives: the first ones may come before the command listens.
	listens() { exported x "$a" && dstctl export remove --force x && [ -s "$events" ]; }
	retry 10 listens
	: > "$events"
	exported b "$b"
	volume v --policy mirror --grace 1 "$a" dst://127.0.0.1/b
	dstctl export remove --force b
	retry 10 node_is v 1 state outdated
	stop v
	retry 10 grep -q '"stopped"' "$events"
	jq -es '[.[] | select(.kind == "volume" and .name == "v")] |
		map(.new) == ["active", "degraded", "stopped"] and (map(.uuid) | unique | length == 1)' "$events"
	jq -es 'any(.kind == "node" and .node == 1 and .old == "in-sync" and .new == "reconnecting" and .reason != "")' "$events"
	jq -es 'any(.kind == "node" and .node == 1 and .old == "reconnecting" and .new == "outdated" and .reason != "")' "$events"
	jq -es '[.[] | select(.kind == "export" and .name == "b") | .new] == ["added", "removed"]' "$events"
	# DST opens one session as a reader, to read the metadata, and then one as the writer.
	jq -es '[.[] | select(.kind == "session" and .name == "b") | .new] == ["open", "closed", "open", "closed"]' "$events"
	jq -es 'map(.time_ns) | . == sort' "$events"
}

@test "tree shows volumes, nodes, exports and sessions" {
	policies linear
	local a id
	a=$(disk a 16)
	volume lower --policy linear "$a"
	exported e /dev/dst/lower
	volume upper --policy linear dst://127.0.0.1/e
	dstctl tree > "$BATS_TEST_TMPDIR/tree"
	grep -qE '^volume lower, active, 15M, policy linear$' "$BATS_TEST_TMPDIR/tree"
	grep -qE '.*node 0 /dev/a, in-sync$' "$BATS_TEST_TMPDIR/tree"
	grep -qE '.*export e of /dev/dst/lower on dst://127.0.0.1:7700$' "$BATS_TEST_TMPDIR/tree"
	grep -qE '.*session [0-9a-f]{16}: volume upper, writer, [0-9]+ connections, dst://127.0.0.1:' "$BATS_TEST_TMPDIR/tree"
	grep -qE '.*node 0 dst://127.0.0.1:7700/e, in-sync$' "$BATS_TEST_TMPDIR/tree"
	dstctl tree --json | jq -e '.exports == [] and (.volumes | map(select(.name == "lower")) |
		.[0].exports[0].sessions[0].volume == "upper")'
	# The session id is a string in JSON, and the same in all commands.
	id=$(dstctl export show e --json | jq -r '.sessions[0].id | select(type == "string")')
	grep -qF " session $id: volume upper" "$BATS_TEST_TMPDIR/tree"
	dstctl export show e | grep -q "^$id  *upper "
}

@test "data of several volumes and exports stays separate" {
	policies linear
	local i device
	all_put() { put "$BATS_TEST_TMPDIR/$1" "/dev/dst/v$1"; }
	for i in 0 1 2 3; do
		device=$(disk "n$i" 16)
		exported "e$i" "$device"
		numbered "$BATS_TEST_TMPDIR/$i" 4 $((i * 1000))
	done
	for i in 0 1 2 3; do volume "v$i" --policy linear "dst://127.0.0.1/e$i"; done
	together 4 all_put
	for i in 0 1 2 3; do got "$BATS_TEST_TMPDIR/$i" "/dev/dst/v$i"; done
	for i in 0 1 2 3; do got "$BATS_TEST_TMPDIR/$i" "/dev/n$i"; done
	equal "volumes" "$(dstctl volume list --json | jq length)" 4
	equal "exports" "$(dstctl export list --json | jq length)" 4
}

@test "several initiators can read a read-only export, and none can write" {
	policies linear
	local a i
	a=$(disk a 16)
	numbered "$BATS_TEST_TMPDIR/data" 4
	raw=1 put "$BATS_TEST_TMPDIR/data" "$a"
	exported e "$a" --read-only
	for i in 0 1 2; do volume "v$i" --raw --read-only dst://127.0.0.1/e; done
	retry 5 sessions_are e 3
	all_got() { got "$BATS_TEST_TMPDIR/data" "/dev/dst/v$1"; }
	together 3 all_got
	refused "read-only" dstctl volume create w --policy linear --overwrite dst://127.0.0.1/e
	equal "sessions" "$(sessions e)" 3
}

@test "several initiators can write to a shared export" {
	warning_allow 'is shared'
	policies linear
	local a i
	a=$(disk a 16)
	exported e "$a" --shared
	volume v0 --raw --shared dst://127.0.0.1/e
	volume v1 --raw --shared dst://127.0.0.1/e
	both_put() { put "$BATS_TEST_TMPDIR/$1" "/dev/dst/v$1" $(($1 * 4)); }
	for i in 0 1; do numbered "$BATS_TEST_TMPDIR/$i" 4 $((i * 4)); done
	together 2 both_put
	for i in 0 1; do
		got "$BATS_TEST_TMPDIR/$i" "/dev/dst/v$((1 - i))" $((i * 4))
		got "$BATS_TEST_TMPDIR/$i" "/dev/dst/v$i" $((i * 4))
	done
	# An exclusive writer is refused.
	refused "busy.*v[01].*shared" dstctl volume create w --policy linear --overwrite dst://127.0.0.1/e
}

@test "a second writer is refused until the first one disconnects" {
	policies linear
	local a
	a=$(disk a 16)
	exported e "$a"
	volume v --policy linear dst://127.0.0.1/e
	refused "export 'e' is busy: volume 'v' uses it as writer" dstctl volume create w --policy linear --overwrite dst://127.0.0.1/e
	refused "not shared" dstctl volume create w --raw --shared dst://127.0.0.1/e
	# A reader is accepted.
	volume r --raw --read-only dst://127.0.0.1/e
	stop v
	retry 5 volume w --policy linear --overwrite dst://127.0.0.1/e
}

@test "a mounted volume can only be exported read-only" {
	policies linear
	local a
	a=$(disk a 64)
	volume v --policy linear "$a"
	mkfs.ext4 -q /dev/dst/v 48M
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/fs"
	echo hello > "$BATS_TEST_TMPDIR/fs/file"
	sync -f "$BATS_TEST_TMPDIR/fs"
	refused "busy" dstctl export add e /dev/dst/v --listen dst://127.0.0.1
	exported e /dev/dst/v --read-only
	volume r --raw --read-only dst://127.0.0.1/e
	grep -qa hello /dev/dst/r
	umount "$BATS_TEST_TMPDIR/fs"
	stop r
	dstctl export remove --force e
	fsck.ext4 -fn /dev/dst/v
}

@test "an exported or mounted volume can't be stopped without --force" {
	policies linear
	local a
	a=$(disk a 16)
	volume v --policy linear "$a"
	exported e /dev/dst/v
	refused "in use" dstctl volume stop v
	dstctl export remove --force e
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/fs"
	refused "in use" dstctl volume stop v
	umount "$BATS_TEST_TMPDIR/fs"
	stop v
}

@test "exports work between two network namespaces, over IPv4 and IPv6" {
	policies linear
	local device
	netns a b
	link a b
	device=$(disk d 40)
	ns=a exported e "$device" --listen "dst://$(address a b)" --listen "dst://[$(address a b 6)]:7701"
	equal "exports seen from outside" "$(dstctl export list --json | jq length)" 0
	ns=b volume v --policy linear "dst://$(address a b)/e"
	verified /dev/dst/v 2 8
	equal "volumes seen from outside" "$(dstctl volume list --json | jq length)" 0
	refused "v" dstctl volume stop v
	refused "another network namespace" dstctl volume create v --policy linear /dev/d
	[ "$(connections b 7700)" -ge 1 ]
	ns=b stop v
	ns=a retry 5 sessions_are e 0
	ns=b volume v --policy linear --overwrite "dst://[$(address a b 6)]:7701/e"
	[ "$(connections b 7701)" -ge 1 ]
	verified /dev/dst/v 2 8
	ns=b dst node show v --json | jq -r '.[0].where' | grep -qF "dst://[$(address a b 6)]:7701/e"
}

@test "an export is only reachable at addresses of its own network namespace" {
	policies linear
	local device
	netns a b
	link a b
	device=$(disk d 16)
	ns=a exported e "$device" --listen dst://127.0.0.1
	refused "refused" dstctl volume create v --policy linear dst://127.0.0.1/e
	refused "refused" in_ns b dstctl volume create v --policy linear "dst://$(address a b)/e"
	ns=a volume v --policy linear dst://127.0.0.1/e
	ns=a stop v
}

@test "a mounted volume outlives its network namespace, and is stopped after the unmount" {
	policies linear
	local fs=$BATS_TEST_TMPDIR/fs
	netns pod
	ns=pod volume v --policy linear "$(disk a 16)"
	ns=pod volume unused --policy linear "$(disk b 16)"
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	echo before > "$fs/file"
	ip netns delete pod
	ip netns add pod    # for the cleanup
	sleep 2
	echo after >> "$fs/file"
	umount "$fs"
	retry 5 dstctl volume assemble v /dev/a
	defer _volume_gone v init
	mounted /dev/dst/v "$fs"
	equal file "$(paste -s "$fs/file")" $'before\tafter'
	retry 20 not sysfs unused
}

@test "the initial network namespace can force a volume of a deleted one to stop" {
	policies mirror
	local a b
	netns a b
	link a b
	a=$(disk da 32)
	b=$(disk db 32)
	ns=a exported e "$a" --listen "dst://$(address a b)"
	ns=b volume v --policy mirror "$b" "dst://$(address a b)/e"
	background fio --name=load --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=16 --rw=randwrite --bs=16k \
		--size=24M --time_based --runtime=60 --output="$BATS_TEST_TMPDIR/fio"
	written() { ns=b node_has v 1 writes 50; }
	retry 20 written
	ip netns delete b
	ip netns add b    # for the cleanup
	refused "no volume" in_ns a dstctl volume stop v --force
	refused "belongs to another network namespace" dstctl volume stop v
	dstctl volume stop v --force
	[ ! -L /dev/dst/v ]
	# The process that uses the volume gets errors, and exits. The namespace ends, with its link.
	retry 20 has_ended "$background"
	retry 20 not ip -n a link show to-b
	# The disk and the export can be used again.
	none() { ns=a sessions_are e 0; }
	retry 30 none
	volume v --policy mirror --overwrite "$b"
}

@test "when a network namespace is deleted, its export is removed" {
	policies linear
	local a
	netns a b
	link a b
	a=$(disk da 32)
	ns=a exported e "$a" --listen "dst://$(address a b)"
	ns=b volume v --policy linear --grace 1 --no-wait "dst://$(address a b)/e"
	ip netns delete a
	lost() { [[ $(ns=b node_field v 0 reason) == *"; no other node has its data; requests for it fail" ]]; }
	retry 30 lost
	not dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none 2> /dev/null
	# The disk can be used again.
	free() { volume w --policy linear --overwrite "$a" 2> /dev/null; }
	retry 20 free
	ip netns add a    # for the cleanup
}

@test "the module can't be unloaded while a policy, a volume or an export exists" {
	local a
	a=$(disk a 16)
	no_policies
	policies linear
	not modprobe -r dstblk 2> /dev/null
	exported e "$a" --shared
	not modprobe -r dstblk 2> /dev/null
	dstctl export remove --force e
	volume v --policy linear "$a"
	not modprobe -r dstblk 2> /dev/null
	[ -d /sys/module/dstblk ]
	stop v
	not modprobe -r dstblk 2> /dev/null
}
