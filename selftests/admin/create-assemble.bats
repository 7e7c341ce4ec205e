#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Recovery from the operator's view: commands, messages and output. Other files test that no data is lost.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# mirrored [OPTION...]: creates mirror v over the disks a and b, and writes data to it
mirrored() {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	volume v --policy mirror "$@" /dev/a /dev/b
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
}
intact() { got "$BATS_TEST_TMPDIR/data" /dev/dst/v; }
# says REGEX: a line of `dstctl status v` must match
says() { dstctl status v | grep -qE "$1" || { dstctl status v; return 1; }; }

# ---- create

@test "a new volume shows its metadata" {
	mirrored --grace 7 --no-wait
	dstctl volume show v --json | jq -e '.metadata and .no_wait and .grace_ms == 7000 and .generation > 0 and .votes == 2 and .nr_votes == 2
		and .region_size >= 1048576 and .scrub_total == 0'
	dstctl node show v --json | jq -e 'all(.in_sync and (.uuid | length == 36) and .dirty == 0 and .state == "in-sync")'
	dstctl volume show v | grep -q '^votes  *2 of 2$'
	dstctl node show v | head -n 1 | grep -q LACKS
	equal status "$(dstctl status)" "v: active, 2 of 2 nodes in sync"
}

@test "a read-only or shared volume has no metadata" {
	policies linear
	disk a 8 > /dev/null
	volume v --policy linear --read-only /dev/a
	equal metadata "$(volume_field v metadata)" false
	stop v
	volume w --policy linear --shared /dev/a
	equal metadata "$(volume_field w metadata)" false
	refused "no metadata|only one" dstctl node suspend w 0
}

@test "volume create refuses a disk of another volume, and names that volume; --overwrite uses the disk" {
	mirrored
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

# ---- assemble

@test "a volume is assembled from its nodes in any order, or with --scan" {
	mirrored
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

@test "volume assemble needs more than half of the nodes, or --degraded" {
	local file=$BATS_TEST_TMPDIR/config
	mirrored
	dstctl config save "$file"
	stop v
	refused "--degraded" dstctl volume assemble v /dev/a
	again v --degraded /dev/a
	intact
	dstctl node show v --json | jq -e '.[1].where == ""'
	says "node 1"
	says "1 of 2 votes"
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
	volume below --policy linear --overwrite /dev/a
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
	policies mirror linear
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
	volume r --policy linear --read-only "$b"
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
	dstctl node wipe /dev/a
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
	dstctl node wipe /dev/a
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

# ---- suspend, resume

@test "a suspended volume blocks requests, and status says so" {
	mirrored
	dstctl volume suspend v
	equal state "$(volume_field v state)" suspended
	says "^v: suspended, 2 of 2 nodes in sync"
	says "^  requests wait for 'dstctl volume resume v'$"
	dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none &
	background=$!
	sleep 1
	kill -0 $background
	dstctl volume wait v --until up --timeout 60 &
	local waiter=$!
	refused "suspended already" dstctl volume suspend v
	dstctl volume resume v
	wait $background
	wait $waiter
	refused "not suspended" dstctl volume resume v
	intact
}

@test "a suspended volume blocks requests, even with --no-wait" {
	mirrored --no-wait
	dstctl volume suspend v
	background dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	local read=$background
	sleep 1
	kill -0 "$read"
	dstctl volume resume v
	wait "$read"
}

# Guards against: volume suspend waits for the I/O of the resync, which continues.
@test "a volume can be suspended during a resync" {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	dm_linear slow /dev/b > /dev/null
	volume v --policy mirror /dev/a /dev/mapper/slow
	quiet v
	dstctl node suspend v 1
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	window region_ms
	dstctl node resume v 1
	in_window
	# Disk b stops answering, so the next region takes longer than the test.
	dm_table slow "0 $(sectors /dev/b) delay /dev/b 0 0 /dev/b 0 600000"
	defer dm_heal slow /dev/b
	let_go
	retry 20 slowed
	at_most 5 dstctl volume suspend v
	slowed
	equal state "$(volume_field v state)" suspended
	dm_heal slow /dev/b
	dstctl volume resume v
	in_sync v
	intact
}

# hung: starts a write to the node "slow", whose disk does not answer
hung() {
	dm_table slow "0 $(sectors /dev/a) delay /dev/a 0 0 /dev/a 0 600000"
	defer dm_heal slow /dev/a
	background dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	retry 20 slowed
}

# Guards against: the command waits while it holds the lock of generic netlink, which blocks all other commands.
@test "node suspend can be killed while the disk does not answer, and the node is suspended anyway" {
	local suspending
	requires module dm_delay
	modprobe dm_delay
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy mirror /dev/mapper/slow /dev/b
	in_sync v
	hung
	background dstctl node suspend v 0
	suspending=$background
	retry 20 state_is 0 suspended
	kill -0 "$suspending"
	background dstctl node resume v 1
	kill -KILL "$background" "$suspending"
	retry 5 not kill -0 "$suspending" 2> /dev/null
	retry 5 not kill -0 "$background" 2> /dev/null
	dm_heal slow /dev/a
	dstctl node resume v 0
	in_sync v
}

# Guards against: the stop waits for the silent disk before it handles the other nodes.
@test "a forced stop ends requests to a disconnected node, even if another node's disk does not answer" {
	local writer
	requires module dm_delay
	modprobe dm_delay
	policies linear
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	dm_delay slow /dev/a 0 > /dev/null
	volume v --policy linear --grace 60 /dev/mapper/slow "dst://$far/b"
	hung
	background dstctl node suspend v 0
	retry 20 state_is 0 suspended
	cut
	retry 20 state_is 1 reconnecting
	background dd if=/dev/zero of=/dev/dst/v bs=1M seek=20 count=1 oflag=direct status=none
	writer=$background
	sleep 1
	kill -0 "$writer"
	background dstctl volume stop v --force
	retry 10 not kill -0 "$writer" 2> /dev/null
	dm_heal slow /dev/a
	wait "$background"
}

@test "a node can be suspended and resumed, and is in sync again" {
	mirrored
	disk c 8 > /dev/null
	listen /dev/c
	dstctl node suspend v 1 --json | jq -e '.volume == "v" and .suspended == 1'
	equal state "$(node_field v 1 state)" suspended
	refused "suspended already" dstctl node suspend v 1
	says "node 1: suspended for [0-9]+ s.*, until it is resumed"
	numbered "$BATS_TEST_TMPDIR/data" 4 7
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	says "Then .* are copied to it"
	refused "volume v is still degraded after 1 s, not in-sync" dstctl volume wait v --until in-sync --timeout 1
	dstctl node resume v 1
	in_sync v
	dstctl volume wait v --until active --timeout 10
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	retry 5 told 1 suspended
}

@test "an export can be suspended and resumed, and its node returns by itself" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror /dev/a "dst://$far/b"
	ns=far dst export suspend b
	equal suspended "$(ns=far dst export show b --json | jq .suspended)" true
	ns=far dst export list | grep -q " suspended "
	retry 10 node_is v 1 state suspended
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct status=none
	ns=far dst export resume b
	in_sync v
	equal suspended "$(ns=far dst export show b --json | jq .suspended)" false
}

# ---- missing and replaced nodes

@test "status shows a disconnected node as reconnecting with a countdown, and then as outdated" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	volume v --policy mirror --grace 8 /dev/a "dst://$far/b"
	cut_link init far
	kill_connections init 7700
	retry 30 node_is v 1 state reconnecting
	says "node 1: reconnecting for [0-9]+ s.*[.] Writes wait for [0-9]+ s, then the volume goes on without it"
	retry 30 node_is v 1 state outdated
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct status=none
	says "^v: degraded, 1 of 2 nodes in sync"
	says "^  1 of 2 votes. If one more node is lost, requests wait"
	says "^  node 1: outdated for .*, until it can be reached"
	restore_link init far
	in_sync v
	equal status "$(dstctl status v)" "v: active, 2 of 2 nodes in sync"
}

@test "without a quorum requests wait, and status says for what" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	remote b /dev/b
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a "dst://$far/b" "dst://$far/c"
	cut_link init far
	kill_connections init 7700
	retry 60 volume_is v state no-quorum
	says "1 of 3 votes. Requests wait until more nodes are back"
	refused "volume v is still no-quorum after 1 s, not up" dstctl volume wait v --until up --timeout 1
	dstctl volume wait v --until active --timeout 60 &
	background=$!
	restore_link init far
	wait $background
}

@test "node replace replaces a disk by a blank one" {
	mirrored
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
	refused "node 1 has no split brain" dstctl node resolve v 1 --discard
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
	refused "there is nothing to resolve|in service" dstctl node resolve v 1 --discard
}

# ---- scrub

@test "a scrub finds differences, and --repair removes them" {
	mirrored
	refused "under way" dstctl volume scrub v --stop
	at_most 60 dstctl volume scrub v --wait > "$BATS_TEST_TMPDIR/said"
	grep -qx "volume v: .* compared, nothing differs" "$BATS_TEST_TMPDIR/said"
	dstctl volume show v | grep -q "^scrub .*nothing differed"
	dd if=/dev/urandom of=/dev/b bs=4k count=1 seek=356 oflag=direct conv=notrunc status=none
	dmesg_allow 'volume v: scrub: '
	refused "compared, 4k differ \\(--repair keeps the first copy" timeout 60 dstctl volume scrub v --wait
	says "4k differed in the last scrub"
	dstctl volume scrub v --wait --repair | grep -q "4k differed and were repaired"
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .compared > 0'
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
}

# ---- save, restore

@test "a disk that appears after the boot joins its volume by itself" {
	policies mirror
	local table="0 $((16 << 11)) linear /dev/c 2048"
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 18 > /dev/null
	# This device begins 1 MiB into disk c, so disk c does not look like a node.
	dm_disk late "$table" > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/mapper/late
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	_dm_gone late
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	node_is v 2 state outdated
	equal place "$(node_field v 2 where)" /dev/mapper/late
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dmsetup create late --noudevsync --noudevrules --table "$table"
	dmsetup mknodes late
	dstctl volume wait v --until in-sync
	stop v
	same_bytes /dev/a /dev/mapper/late $((4 << 20))
	# The command did not name the third node, so DST can't connect to it.
	dstctl volume assemble v /dev/a /dev/b
	refused "node 2 was not given" dstctl node resume v 2
}

# Guards against: config restore waits for the device and can't be killed, and the boot waits for config restore.
@test "config restore skips a device that does not answer, and restores the other volumes" {
	policies linear
	disk a 32 > /dev/null
	disk b 16 > /dev/null
	volume mute --policy linear /dev/a
	volume over --policy linear /dev/dst/mute
	volume v --policy linear /dev/b
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop over
	stop v
	dstctl volume suspend mute
	defer dstctl volume resume mute
	local status=0
	at_most 90 dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said" || status=$?
	equal status $status 1
	grep -q "/dev/dst/mute did not answer in 20 seconds: it is left out" "$BATS_TEST_TMPDIR/said"
	grep -q "^dstctl: volume over: " "$BATS_TEST_TMPDIR/said"
	defer _volume_gone v init
	volume_is v state active
}

@test "config restore finds disks that were renamed, and restores the options of the volume" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear first /dev/b > /dev/null
	volume v --policy mirror --grace 5 --connections 3 --io-timeout 9 --checksum /dev/a /dev/mapper/first
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	renamed_back() { _volume_gone v init && dmsetup rename --noudevsync second first && dmsetup mknodes; }
	defer renamed_back
	dmsetup rename --noudevsync first second
	dmsetup mknodes
	# Another disk has the old name now.
	disk c 16 > /dev/null
	mkfs.ext4 -q /dev/c
	dm_linear first /dev/c > /dev/null
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	intact
	dstctl volume show v --json | jq -e '.grace_ms == 5000 and .connections == 3 and .io_timeout_ms == 9000 and .checksum and .in_sync_nodes == 2'
	dstctl node show v --json | jq -e 'map(.where) == ["/dev/a", "/dev/mapper/second"]'
	dstctl config restore "$BATS_TEST_TMPDIR/config"
}

# Guards against: the snapshot has the same superblock as the node, and DST refuses the volume at every boot.
@test "a snapshot of an exported node does not prevent config restore" {
	policies mirror
	local name
	for name in a b c d; do disk $name 16 > /dev/null; done
	exported e /dev/a
	volume v --policy mirror export:e /dev/b
	in_sync v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	for name in c d; do cat /dev/a > /dev/$name; done
	refused "something else uses it$" dstctl volume assemble v /dev/a dst://127.0.0.1/e
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said"
	grep "/dev/c is left out: it is a copy of another node" "$BATS_TEST_TMPDIR/said"
	in_sync v
	equal places "$(dstctl node show v --json | jq -r 'map(.where) | join(" ")')" "export:e /dev/b"
}

# Guards against: the saved configuration has more nodes than the volume, and DST refuses the volume at every boot.
@test "a node that was removed after config save does not prevent config restore" {
	policies mirror
	local name
	for name in a b; do disk $name 16 > /dev/null; done
	disk w 4 > /dev/null
	exported w /dev/w
	volume v --policy mirror /dev/a /dev/b --witness dst://127.0.0.1/w
	in_sync v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	dstctl node remove v 2
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	in_sync v
	stop v
	# If config restore can't read the superblocks, its error message at least names the likely cause.
	for name in a b; do exported $name /dev/$name; done
	jq '(.volumes[].nodes[] | select(.where | startswith("/dev/"))).where |= sub("/dev/"; "export:")' "$BATS_TEST_TMPDIR/config" \
		> "$BATS_TEST_TMPDIR/exports"
	refused "Was a node removed after the last save" dstctl config restore "$BATS_TEST_TMPDIR/exports"
}

# Guards against: config save omits the policy, and DST can't assemble the volume at the next boot.
@test "config save includes a policy that was unloaded while a volume uses it" {
	policies linear
	disk a 16 > /dev/null
	volume v --policy linear /dev/a
	dstctl policy unload linear
	dstctl policy load --if-needed linear 2> "$BATS_TEST_TMPDIR/said"
	grep "policy linear was unloaded, and stays only while volumes use it" "$BATS_TEST_TMPDIR/said"
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	# The kernel frees the policy a moment later.
	retry 5 not dstctl policy show linear
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	volume_is v state active
}

@test "config restore restores a volume over a local export" {
	policies linear
	disk a 16 > /dev/null
	exported e /dev/a
	volume v --policy linear export:e
	equal where "$(node_field v 0 where)" export:e
	equal local "$(node_field v 0 local)" true
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl export remove --force e
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	equal state "$(volume_field v state)" active
	stop v
	refused "no export|nothing" dstctl volume create w --policy linear export:nothing
}

# leaves HOST: runs the command of dst-leave.service, which runs at shutdown
leaves() { in_ns "$1" /usr/lib/dst/leave; }

@test "a shutdown stops the machine's volumes, and other machines continue without its nodes at once" {
	policies mirror
	policies linear
	far
	local name
	for name in a b c d; do disk $name 16 > /dev/null; done
	remote b /dev/b
	# A volume on host far, which is exported and becomes a node of v.
	ns=far volume under --policy linear /dev/c
	remote under /dev/dst/under
	listen /dev/a
	volume v --policy mirror /dev/a /dev/d "dst://$far/b" "dst://$far/under"
	in_sync v
	forget
	leaves far
	retry 5 state_is 2 suspended
	retry 5 state_is 3 suspended
	not told 2 reconnecting
	not told 3 reconnecting
	equal volumes "$(ns=far dst volume list --json | jq length)" 0
	at_most 10 dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
}

@test "a shutdown keeps volumes that are in use, and their exports" {
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	exported e /dev/a
	exported other /dev/b
	volume v --policy linear export:e
	exec 5< /dev/dst/v
	leaves init
	equal state "$(volume_field v state)" active
	equal exports "$(dstctl export list --json | jq -r '.[].name')" e
	at_most 10 dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	exec 5<&-
	leaves init
	equal volumes "$(dstctl volume list --json | jq length)" 0
	equal exports "$(dstctl export list --json | jq length)" 0
}
