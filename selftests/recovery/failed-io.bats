#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Failures of connections, links, disks and exports: what is lost, and what is not. I/O, umount and volume stop must always end.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# All volumes have --grace 1, so that the grace time ends soon.

# ---- load

# load_start [FIO-OPTION...]: fio writes to v for 12 seconds in the background, and verifies the data.
# Returns when node 1 has writes.
load_start() {
	background fio --name=load --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=16 --rw=randwrite --size=24M \
		--bssplit=512/20:4k/40:16k/20:64k/20 --rate=2m --verify=crc32c --verify_fatal=1 \
		--output="$BATS_TEST_TMPDIR/load" "$@"
	load=$background
	retry 30 node_has v 1 writes 10
}
# hammer: fio writes to v in the background until the test ends. stuck: waits until no more writes to node 1 complete
hammer() {
	background fio --name=hammer --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=16 --rw=randwrite --size=14M \
		--bs=16k --time_based --runtime=1000 --output="$BATS_TEST_TMPDIR/load"
	load=$background
	retry 30 node_has v 1 writes 30
}
stuck() { retry 10 _stuck; }
_stuck() {
	local before
	before=$(node_field v 1 writes)
	sleep 1
	node_is v 1 writes "$before" && node_has v 1 in_flight 1
}
# load_runs: fails if fio has ended
load_runs() { kill -0 "$load" || { cat "$BATS_TEST_TMPDIR/load"; return 1; }; }
load_ends() { retry "${1:-60}" has_ended "$load"; }
load_ends_well() {
	load_ends && wait "$load" && return
	cat "$BATS_TEST_TMPDIR/load"
	return 1
}

# failed INDEX REGEX: waits until that node has failed and v is degraded. The node's reason must match REGEX.
failed() {
	retry 10 node_is v "$1" state failed
	retry 5 volume_is v state degraded
	local reason
	reason=$(node_field v "$1" reason)
	[[ $reason =~ $2 ]] || { echo "node $1 failed with '$reason', not '$2'"; return 1; }
	dstctl status v | grep -qE "^v .* (DEGRADED|DOWN): "
	dstctl status v | grep -qE "^  node $1( [(].*[)]|): "
}
# lost INDEX REGEX [SECONDS]: waits until that node disconnects for such a reason, and is outdated after the grace time
lost() {
	retry "${3:-10}" told "$1" reconnecting "$2"
	retry 10 node_is v "$1" state outdated
	retry 5 told "$1" outdated "not back within 1 s"
	retry 5 volume_is v state degraded
	dstctl status v | grep -qE "^v .* (DEGRADED|DOWN): "
	dstctl status v | grep -qE "^  node $1( [(].*[)]|): "
}
# missed INDEX REGEX [SECONDS]: waits until that node disconnects for such a reason. No other node has its data, so requests fail.
missed() {
	retry "${3:-10}" told "$1" reconnecting "$2"
	ends() { [[ $(node_field v "$1" reason) == *"; no other node has its data; requests for it fail" ]]; }
	retry 10 ends "$1"
	node_is v "$1" state reconnecting
	retry 5 volume_is v state "${state:-degraded}"
	dstctl status v | grep -qE "^  node $1( [(].*[)]|): "
}

# ---- a mirror loses a node

@test "a mirror loses no data when its connections are reset" {
	pair 32 --grace 1
	load_start
	kill_connections init 7700
	load_runs
	retry 10 told 1 reconnecting "."
	load_ends_well
	in_sync v
	works 0
	equal "volume errors" "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
	# The target has ended the session of the old connections.
	gone() { ns=far sessions_are b 0; }
	retry 20 gone
}

@test "a mirror loses no data when a firewall resets its connections" {
	pair 32 --grace 1
	load_start
	in_ns far nft -f - <<-'NFT'
	table inet resets {
		chain in { type filter hook input priority 0; tcp dport 7700 reject with tcp reset; }
	}
	NFT
	load_runs
	lost 1 "."
	works 0
	load_ends_well
	in_ns far nft delete table inet resets
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "on a silent link, requests time out after --io-timeout, and the mirror continues without the node" {
	pair 32 --grace 1 --io-timeout 3
	load_start
	cut_link far init
	local begin=$SECONDS
	load_runs
	lost 1 "a request timed out" 8
	[ $((SECONDS - begin)) -ge 2 ]
	works 0
	load_ends_well
	stop v
}

@test "on a silent link, an idle node disconnects when its pings time out" {
	pair 8 --grace 1
	cut_link far init
	lost 1 "stopped responding" 20
	writes 0
	reads 0
	stop v
}

@test "on a silent link, a request in flight ends when the pings time out, or earlier" {
	pair 8 --grace 1
	cut_link far init
	at_most 25 dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct conv=notrunc status=none
	lost 1 "stopped responding|timed out"
}

@test "a link that recovers in time causes no disconnection" {
	pair 16 --grace 1
	hammer
	cut_link far init
	stuck
	local before
	before=$(node_field v 1 writes)
	restore_link far init
	retry 10 node_has v 1 writes $((before + 50))
	kill_wait "$load"
	works 1
	[ "$(volume_field v state)" = active ]
	not told 1 reconnecting .
	stopped_equal /dev/a /dev/b
}

@test "a mirror loses no data when an export is removed under load" {
	pair 32 --grace 1
	load_start
	ns=far dst export remove --force b
	load_runs
	lost 1 "removed|closed the session|connection"
	works 0
	load_ends_well
	remote b /dev/b
	in_sync v
	told 1 syncing ""
	stopped_equal /dev/a /dev/b
}

@test "the reason that a target sends before it closes is shown, even if sending to it has failed since" {
	local un=$BATS_TEST_TMPDIR/un cpu
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	exported b /dev/b --listen "dst+unix:///?socket=$un"
	listen /dev/a
	volume v --policy mirror --grace 1 /dev/a "dst+unix:///b?socket=$un"
	defer let_go
	in_sync v
	quiet v
	window bye_ms
	# This marks the region as dirty. So the next writes fail to send their data, not their mark.
	dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	dstctl export remove --force b
	in_window
	# Write on each connection.
	for cpu in 0 1; do
		background taskset -c $cpu dd if=/dev/zero of=/dev/dst/v bs=4k seek=$cpu count=1 oflag=direct status=none
	done
	pause 1
	let_go
	lost 1 "the export was removed"
	not told 1 reconnecting "sending failed"
	works 0
	exported b /dev/b --listen "dst+unix:///?socket=$un"
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a target that closes while it sends a reply still sends the reason" {
	export prefilled=1
	warning_allow 'has the last copy in sync'
	local faults=/sys/kernel/debug/dst
	policies linear
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	remote b /dev/b
	listen /dev/a
	# Use only one connection. With several, the target could send the reason on another one.
	volume v --policy linear --grace 60 --connections 1 "dst://$far/b"
	defer eval "echo 0 > $faults/target_reply_ms"
	echo 20000 > $faults/target_reply_ms
	background reads 0
	local reader=$background
	replying() { [ "$(cat $faults/target_waiting)" -gt 0 ]; }
	retry 10 replying
	ns=far background dst export remove --force b
	local remover=$background
	pause 1
	echo 0 > $faults/target_reply_ms
	wait "$remover"
	retry 10 told 0 reconnecting .
	told 0 reconnecting "the export was removed" || { cat "$BATS_TEST_TMPDIR/told"; return 1; }
	remote b /dev/b
	wait "$reader"
}

@test "a mirror loses no data when a local disk fails under load" {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	dm_linear flaw /dev/b > /dev/null
	volume v --policy mirror --grace 1 /dev/a /dev/mapper/flaw
	in_sync v
	load_start
	dm_fail flaw
	load_runs
	failed 1 "failed .I.O error"
	works 0
	load_ends_well
}

@test "a mirror loses no data when a remote disk fails under load, and the export stays usable" {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	dm_linear flaw /dev/b > /dev/null
	remote b /dev/mapper/flaw
	volume v --policy mirror --grace 1 /dev/a "dst://$far/b"
	in_sync v
	load_start
	dm_fail flaw
	load_runs
	failed 1 "failed .I.O error"
	works 0
	load_ends_well
	stop v
	# When the disk works again, another volume can use the export.
	dm_heal flaw /dev/b
	volume v --policy mirror --overwrite "dst://$far/b"
	writes 0
	reads 0
}

@test "a node whose disk fails from time to time stays failed" {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	requires module dm_flakey
	modprobe dm_flakey
	dm_linear flaw /dev/b > /dev/null
	volume v --policy mirror --grace 1 /dev/a /dev/mapper/flaw
	dm_table flaw "0 $(sectors /dev/b) flakey /dev/b 0 1 1"
	verified /dev/dst/v 1 16 --rate=5m
	failed 1 "failed .I.O error|could not be repaired"
	works 0
}

@test "DST never reads from a failed node" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	# The node that fails is local, so reads prefer it.
	exported b /dev/b
	volume v --policy mirror --grace 1 /dev/mapper/flaw dst://127.0.0.1/b
	in_sync v
	numbered "$BATS_TEST_TMPDIR/old" 8
	numbered "$BATS_TEST_TMPDIR/new" 8 500
	put "$BATS_TEST_TMPDIR/old" /dev/dst/v
	got "$BATS_TEST_TMPDIR/old" /dev/dst/v
	dm_fail flaw
	put "$BATS_TEST_TMPDIR/new" /dev/dst/v
	failed 0 "failed .I.O error"
	local before
	before=$(node_field v 0 reads)
	# The disk works again, but has old data. No read may return it.
	dm_heal flaw /dev/a
	for _ in 1 2 3 4 5; do got "$BATS_TEST_TMPDIR/new" /dev/dst/v; done
	numbered "$BATS_TEST_TMPDIR/newer" 8 1000
	put "$BATS_TEST_TMPDIR/newer" /dev/dst/v
	got "$BATS_TEST_TMPDIR/newer" /dev/dst/v
	equal "reads of node 0" "$(node_field v 0 reads)" "$before"
	node_is v 0 state failed
	# DST did not write to the failed node either.
	got "$BATS_TEST_TMPDIR/old" /dev/a
}

@test "a read that fails on one node is repeated on another" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	exported b /dev/b
	volume v --policy mirror --grace 1 /dev/mapper/flaw dst://127.0.0.1/b
	in_sync v
	numbered "$BATS_TEST_TMPDIR/data" 8
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dm_fail flaw
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	failed 0 "failed .I.O error|could not be repaired"
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
}

@test "when two of three copies fail, the third has all data" {
	policies mirror
	far
	local name
	for name in a b c; do disk $name 24 > /dev/null; done
	# The witness provides the vote for a quorum.
	disk w 4 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	remote b /dev/b
	exported c /dev/c
	listen /dev/w
	volume v --policy mirror --grace 1 /dev/mapper/flaw "dst://$far/b" dst://127.0.0.1/c --witness /dev/w
	in_sync v
	load_start --size=16M
	dm_fail flaw
	failed 0 "."
	load_runs
	ns=far dst export remove --force b
	lost 1 "."
	load_ends_well
	equal "nodes up" "$(volume_field v in_sync_nodes)" 2
	works 2
}

# ---- no copy is left, with --no-wait

@test "when both copies are lost, requests fail, and umount and volume stop end" {
	pair 16 --grace 1 --no-wait
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	echo before > "$fs/before"
	sync -f "$fs"
	# Remove the local disk first, while it is in use.
	disk_gone a
	writes $((8 << 20))
	failed 0 "failed .I.O error"
	cut
	state=no-quorum missed 1 "."
	eio reads 0
	eio writes 0
	eio blockdev --flushbufs /dev/dst/v || :
	(echo after > "$fs/after") 2> /dev/null || :
	not sync -f "$fs" 2> /dev/null
	equal "nodes up" "$(volume_field v in_sync_nodes)" 0
	at_most 20 umount "$fs"
	stop v
}

# failed_soon OFFSET: a write at that offset must soon fail with an I/O error
failed_soon() {
	background eio writes "$1"
	retry 10 has_ended "$background"
	wait "$background"
}

# Guards against: the region is not dirty yet, and the only copy that could store the mark is missing.
# The write waits for the mark.
@test "with --no-wait, writes to clean regions fail, too" {
	pair 16 --grace 1 --no-wait
	dstctl node suspend v 0
	writes 0
	cut
	state=no-quorum missed 1 "."
	failed_soon $((8 << 20))
	heal
	retry 20 works 1
	# A syncing node stores marks, but its marks do not count.
	window region_ms
	defer let_go
	dstctl node resume v 0
	retry 20 state_is 0 syncing
	forget
	cut
	state=no-quorum missed 1 "."
	failed_soon $((12 << 20))
	heal
	let_go
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "in a linear volume, only requests to the missing node fail" {
	export prefilled=1
	policies linear
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	listen /dev/a
	volume v --policy linear --grace 1 --no-wait /dev/a "dst://$far/b"
	numbered "$BATS_TEST_TMPDIR/data" 15
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	cut
	missed 1 "."
	eio reads $((15 << 20))
	eio writes $((29 << 20))
	eio dd if=/dev/dst/v of=/dev/null bs=8k count=1 skip=$((15 * 1048576 - 4096))B iflag=direct status=none
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	# All data is available again when the node returns.
	restore_link far init
	retry 30 works 1
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v 14
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v 14
	stop v
}

@test "in a striped volume, only requests to the missing node fail" {
	export prefilled=1
	policies stripe
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	listen /dev/a
	volume v --policy stripe --param stripe=64k --grace 1 --no-wait /dev/a "dst://$far/b"
	cut
	missed 1 "."
	local chunk
	for chunk in 0 2 100; do reads $((chunk << 16)) 16; writes $((chunk << 16)) 16; done
	for chunk in 1 3 101; do eio reads $((chunk << 16)); eio writes $((chunk << 16)); done
	eio reads $((1 << 16)) 32
	# One request covers both nodes, and only its first part fails. The whole request must fail.
	eio dd if=/dev/dst/v of=/dev/null bs=128k count=1 skip=65536B iflag=direct status=none
	eio dd if=/dev/zero of=/dev/dst/v bs=128k count=1 seek=65536B oflag=direct conv=notrunc status=none
	stop v
}

# Guards against: the same as in the next test, for a discard.
@test "a discard that fails on the only copy returns an I/O error, and the node stays in sync" {
	policies linear
	# A part of a subextent gets zeroes, if the disk has a command for that.
	local a
	a=$(loop_disk a 17M)
	dm_linear flaw "$a" > /dev/null
	volume v --policy linear /dev/mapper/flaw
	writes $((2 << 20))
	dm_hole flaw "$a" 4096 2048
	eio blkdiscard --force -o 2M -l 512k /dev/dst/v
	works 0
	# A whole extent becomes unwritten, which needs nothing of its slot. The next write does.
	blkdiscard --force -o 2M -l 1M /dev/dst/v
	zeroes /dev/dst/v 2M 1M
	eio writes $((2 << 20))
	works 0
	writes 0
	reads 0
}

# Guards against: one bad sector makes the whole disk unusable, although no other node has its data.
@test "an unreadable sector on the only copy returns an I/O error, and the node stays in sync" {
	export prefilled=1
	policies linear
	disk a 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy linear /dev/mapper/flaw
	numbered "$BATS_TEST_TMPDIR/data" 8
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dm_hole flaw /dev/a 20480 8
	eio reads $((20480 << 9))
	reads $((20488 << 9))
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	writes $((12 << 20))
	works 0
	equal state "$(volume_field v state)" active
	equal errors "$(node_field v 0 errors)" 1
}

@test "when the only node of a file system is lost, sync, umount and volume stop end" {
	policies linear
	far
	disk b 64 > /dev/null
	remote b /dev/b
	volume v --policy linear --io-timeout 3 --grace 1 --no-wait "dst://$far/b"
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	dd if=/dev/zero of="$fs/file" bs=1M count=8 status=none
	cut_link far init
	not at_most 30 sync -f "$fs" 2> /dev/null
	at_most 30 umount "$fs"
	stop v
}

# ---- forced stop

@test "a forced stop under load ends at once" {
	pair 16 --grace 1
	hammer
	local begin=$SECONDS
	at_most 10 dstctl volume stop v --force
	not sysfs v
	load_ends 10
	not wait "$load"
	[ $((SECONDS - begin)) -le 15 ]
}

@test "a forced stop with a silent link ends at once" {
	pair 32 --grace 1
	hammer
	cut_link far init
	stuck
	at_most 10 dstctl volume stop v --force
	not sysfs v
	load_ends 10
}

@test "after a forced stop of a mounted volume, umount ends" {
	pair 32 --grace 1
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	dd if=/dev/zero of="$fs/file" bs=1M count=8 status=none
	at_most 20 dstctl volume stop v --force
	not sync -f "$fs" 2> /dev/null
	at_most 20 umount "$fs"
	not sysfs v
}

@test "export remove ends on a silent link" {
	pair 16 --grace 1
	hammer
	cut_link init far
	stuck
	at_most 20 nsenter --net=/run/netns/far dstctl export remove --force b
	lost 1 "stopped responding|timed out" 20
	local before
	before=$(node_field v 0 writes)
	retry 10 node_has v 0 writes $((before + 50))
	kill_wait "$load"
}

# on_flaw: creates v, a mirror of "flaw" (a dm-linear device on disk a) and disk b. flawed: makes the first sector of the bitmap
# on flaw unusable, until dm_heal
on_flaw() {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b
	quiet v
}
flawed() { raw=1 dm_hole flaw /dev/a 512 1; }

# Guards against: all writes to clean regions wait forever.
@test "with a bad sector in the bitmap of the last copy, only writes that must update this sector fail" {
	on_flaw
	dstctl node suspend v 1
	writes 0
	flawed
	not at_most 20 dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 seek=1k oflag=direct conv=notrunc status=none 2> "$BATS_TEST_TMPDIR/dd"
	grep -q 'Input/output error' "$BATS_TEST_TMPDIR/dd"
	not writes $((8 << 20)) 2> /dev/null
	writes 4096
	state_is 0 in-sync
	dm_heal flaw /dev/a
	retry 10 writes $((8 << 20)) 2> /dev/null
	writes $((4 << 20))
	dstctl node resume v 1
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: the syncing node stores the mark, and fails before it is in sync.
# Then an older third copy seems to lack nothing (R4).
@test "a mark that the last copy can't store does not count as stored because a syncing node has it" {
	on_flaw
	disk c 32 > /dev/null
	dstctl node suspend v 1
	writes 0
	flawed
	window region_ms
	defer let_go
	dstctl node resume v 1
	retry 20 state_is 1 syncing
	not writes $((8 << 20)) 2> /dev/null
	dm_heal flaw /dev/a
	retry 10 writes $((8 << 20)) 2> /dev/null
	let_go
	in_sync v
	quiet v
	# For a blank disk, all bits are set in memory at once.
	flawed
	window region_ms
	dstctl node suspend v 1
	dstctl node replace v 1 /dev/c
	retry 20 state_is 1 syncing
	not writes $((12 << 20)) 2> /dev/null
	dm_heal flaw /dev/a
	retry 10 writes $((12 << 20)) 2> /dev/null
	let_go
	in_sync v
	stopped_equal /dev/a /dev/c
}

# Guards against: after the next boot, the good copy is not usable either.
@test "volume assemble marks a copy that can't store the bitmap as failed, and continues with the other" {
	on_flaw
	writes 0
	dstctl volume stop v --force
	flawed
	again v /dev/mapper/flaw /dev/b
	retry 10 state_is 0 failed
	writes $((8 << 20))
	dm_heal flaw /dev/a
	dstctl node resume v 0
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: DST never accepts the node again, and never assembles its volume, although all data is there.
@test "the last copy can be resumed and assembled with a bad sector in its bitmap" {
	warning_allow 'is down until the node is resumed'
	on_flaw
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	quiet v
	dstctl node suspend v 1
	flawed
	stop v
	dst volume recover v --force-quorum --accept-data-loss /dev/mapper/flaw
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	not writes 0 2> /dev/null
	dstctl node suspend v 0
	dstctl node resume v 0
	retry 10 state_is 0 in-sync
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dm_heal flaw /dev/a
	retry 20 writes 0 2> /dev/null
	stop v
	dst volume assemble v /dev/mapper/flaw /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
}
