#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Copies that differ or can't be read: the scrub, and the repair of bad sectors.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "a scrub finds differences between nodes, and two copies are repaired only from a node that the operator names" {
	export prefilled=1
	pair 16 --checksums off
	patterns
	put "$new" /dev/dst/v
	quiet v
	spoil /dev/b $((3 << 20)) 4096
	spoil /dev/b $((9 << 20)) 512
	dmesg_allow 'volume v: scrub: '
	refused "differ" dstctl volume scrub v --wait
	equal differed "$(volume_field v scrub_errors)" $((4096 + 512))
	refused "two copies have no majority" dstctl volume scrub v --repair
	refused "node 2 is no copy" dstctl volume scrub v --repair --source 2 --accept-data-loss
	dstctl volume scrub v --wait --repair --source 0 --accept-data-loss
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .skipped == 0'
	equal state "$(volume_field v state)" active
	stopped_equal /dev/a /dev/b
	got "$new" /dev/b
}

@test "with three copies a scrub names the wrong one, and repairs each sector from its majority" {
	mirrored 3 16 --checksums off
	patterns
	put "$new" /dev/dst/v
	quiet v
	spoil /dev/d0 4096 4096
	spoil /dev/d1 8192 512
	spoil /dev/d0 $((3 << 20)) 512
	spoil /dev/d1 $((3 << 20)) 512
	refused "5k differ" dstctl volume scrub v --wait
	equal wrong "$(dstctl node show v --json | jq -c 'map(.wrong)')" "[4096,512,0]"
	status_says "node 0 .*: in the last scrub, 4k on it differed from the other nodes"
	refused "differ" dstctl volume scrub v --wait --repair --accept-data-loss
	volume_is v mismatched 512
	dstctl volume scrub v --wait --repair --source 2 --accept-data-loss
	dstctl status v
	got "$new" /dev/d0
	got "$new" /dev/d1
}

@test "wrong data gets no second vote, from a copy that can't be read or from a resync" {
	local name
	policies mirror
	for name in a b c d; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/b > /dev/null
	volume v --policy mirror --checksums off /dev/a /dev/mapper/flaw /dev/c
	patterns 1
	put "$new" /dev/dst/v
	in_sync v
	spoil /dev/a 4096 4096
	dm_hole flaw /dev/b 8 8
	refused "4k differ" dstctl volume scrub v --wait --repair --accept-data-loss
	works 1
	got "$new" /dev/c
	dm_heal flaw /dev/b
	refused "4k differ" dstctl volume scrub v --wait
	dstctl node replace v 1 /dev/d
	# The old disk stays while the copies differ.
	retry 60 works 2
	got "$new" /dev/d
	refused "4k differ" dstctl volume scrub v --wait --repair --accept-data-loss
	dstctl volume scrub v --wait --repair --source 3 --accept-data-loss
	in_sync v
	got "$new" /dev/a
}

@test "a scrub that could not compare all copies reports this" {
	export prefilled=1
	pair 16
	quiet v
	dstctl node suspend v 1
	refused "volume v: 0 compared, nothing differs; 15M not compared on every copy" dstctl volume scrub v --wait
	dstctl status v | grep -q "last scrub: .* 15M not compared on every copy"
	dstctl node resume v 1
	in_sync v
	dstctl volume scrub v --wait | grep -q "15M compared, nothing differs"
	status_says "last scrub: .* ago, no differences$"
}

# remote_three POLICY [OPTION...]: creates v over the local disks a and c, and the remote one b, and fills it
remote_three() {
	policies "$1"
	far
	remote b "$(disk b 32 irqmode=2 completion_nsec=2000000)"
	volume v --policy "$@" "$(disk a 32 irqmode=2 completion_nsec=20000000)" "dst://$far/b" "$(disk c 32)"
	patterns 24
	put "$old" /dev/dst/v
	quiet v
}
# scrubs_through_breaks: a scrub compares all of v, although node 1 is away for a while, and then loses connections
scrubs_through_breaks() {
	cut
	retry 20 state_is 1 reconnecting
	background eval 'sleep 3; heal'
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .skipped == 0'
	background eval 'for _ in {1..12}; do sleep 0.07; kill_connections far 7700; done'
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .skipped == 0'
	wait "$background"
	not grep 'node 1 outdated' <(dmesg_since)
}

@test "a scrub waits for a copy that reconnects" {
	remote_three mirror --grace 60 --param slow=0
	scrubs_through_breaks
}

@test "a scrub waits for a shard that reconnects" {
	remote_three spread --grace 60 --param data=2 --param parity=1 --size 24M
	scrubs_through_breaks
}

@test "a scrub goes on without a copy that does not return" {
	export prefilled=1
	pair 16 --grace 5
	quiet v
	cut
	retry 20 state_is 1 reconnecting
	refused "not compared on every copy" timeout 20 dstctl volume scrub v --wait
}

# unreadable SECTOR: creates "flaw", which is disk a with 8 sectors from SECTOR on that can't be read until they are written. It
# is a dm snapshot of a device with a hole.
unreadable() {
	local size
	size=$(sectors /dev/a)
	disk c 16 > /dev/null
	dm_disk hole "$(holed /dev/a "$1" 8)" > /dev/null
	dm_disk flaw "0 $size snapshot /dev/mapper/hole /dev/c N 8" > /dev/null
}

# bad_spot SECTOR: writes $new to the disks a and b, and stops v. Then "flaw" is disk a with unreadable sectors.
bad_spot() {
	requires module dm_snapshot
	modprobe dm_snapshot
	local_pair 16
	patterns
	put "$new" /dev/dst/v
	stop v
	unreadable "$1"
}

@test "a read error on one copy is repaired from the other copy, and no node fails" {
	local bad=4096
	bad_spot $bad
	not dd if=/dev/mapper/flaw of=/dev/null bs=4k skip=$((256 + bad / 8)) count=1 iflag=direct status=none 2> /dev/null
	# Reads prefer the local disk.
	exported b /dev/b
	again v /dev/mapper/flaw dst://127.0.0.1/b
	retry 10 eval 'got "$new" /dev/dst/v && [ "$(volume_field v repaired)" -ge 1 ]'
	equal repaired "$(volume_field v repaired)" 1
	equal state "$(volume_field v state)" active
	got "$new" /dev/mapper/flaw
}

# Guards against: the first scrub, which should find bad sectors, marks the disk as failed because of one.
@test "a scrub repairs unreadable sectors from the other copy" {
	bad_spot 4096
	again v /dev/b /dev/mapper/flaw
	dstctl volume scrub v --wait | grep -q "15M compared, nothing differs"
	equal repaired "$(volume_field v repaired)" 1
	equal "nodes up" "$(volume_field v in_sync_nodes)" 2
	got "$new" /dev/mapper/flaw
}

# Guards against: a read error during the resync after a crash marks the disk as failed. Or DST copies the whole range from the
# other node, although it could read most of it (R3).
@test "the resync after a crash copies only unreadable sectors from the other node" {
	local bad=$((3 * 2048 + 64))
	requires module dm_snapshot
	modprobe dm_snapshot
	local_pair 16
	patterns 1
	put "$new" /dev/dst/v 3
	dstctl volume stop v --force
	spoil /dev/b $((3 << 20)) 4096
	unreadable $bad
	again v /dev/mapper/flaw /dev/b
	quiet v
	equal "nodes up" "$(volume_field v in_sync_nodes)" 2
	equal repaired "$(volume_field v repaired)" 1
	stop v
	got "$new" /dev/mapper/flaw 3
	got "$new" /dev/b 3
}

# Guards against: DST can't repair the sector, so it marks the only reachable node as failed, and no node is left.
@test "a bad sector fails no node while the other copy is reconnecting, and is repaired when that copy returns" {
	local bad=4096 reader
	requires module dm_snapshot
	modprobe dm_snapshot
	pair 16
	patterns
	put "$new" /dev/dst/v
	stop v
	unreadable $bad
	again v --grace 60 /dev/mapper/flaw "dst://$far/b"
	in_sync v
	cut
	retry 20 state_is 1 reconnecting
	reads() { dd if=/dev/dst/v bs=4k skip=$((bad / 8)) count=1 iflag=direct status=none; }
	background eval 'reads > "$BATS_TEST_TMPDIR/read"'
	reader=$background
	sleep 2
	kill -0 "$reader"
	equal "state of the one that is there" "$(node_field v 0 state)" in-sync
	heal
	wait "$reader"
	dd if="$new" bs=4k skip=$((bad / 8)) count=1 status=none | cmp - "$BATS_TEST_TMPDIR/read"
	retry 20 works 1
	retry 20 eval 'reads > /dev/null && [ "$(volume_field v repaired)" -ge 1 ]'
	equal state "$(volume_field v state)" active
	got "$new" /dev/mapper/flaw
}

# Guards against: a syncing node has the write, so its region is no longer dirty.
# The source loses the write, and reads return either version.
@test "data that the last copy in sync could not flush is compared when other copies are in sync" {
	requires module dm_flakey
	modprobe dm_flakey
	policies mirror
	disk a 16 cache=8 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy mirror /dev/mapper/flaw /dev/b
	in_sync v
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	dstctl node suspend v 1
	put "$old" /dev/dst/v 9
	window region_ms
	defer let_go
	dstctl node resume v 1
	in_window
	put "$new" /dev/dst/v 3
	got "$new" /dev/b 3
	# A dm error target would report a successful flush.
	dm_table flaw "0 $(sectors /dev/a) flakey /dev/a 0 0 600 1 error_writes"
	not sync /dev/dst/v 2> /dev/null
	dm_heal flaw /dev/a
	# The disk loses its cache: restore the old data.
	put "$old" /dev/a 3
	let_go
	in_sync v
	quiet v
	dstctl volume clear v --accept-data-loss
	sync /dev/dst/v
	stop v
	# The copy that matches the checksums has won.
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}
