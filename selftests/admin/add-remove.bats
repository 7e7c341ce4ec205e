#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Adding nodes to a running volume, and removing them.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

warning_allow 'copies, and will keep only'

# mirrored SIZE [ARGUMENT...]: creates mirror v over the local disks a and b, and waits until no region is dirty. Disk c is spare.
mirrored() {
	local size=$1 name
	shift
	policies mirror
	for name in a b c; do disk $name "$size" > /dev/null; done
	volume v --policy mirror /dev/a /dev/b "$@"
	quiet v
}
# places: prints the disks or addresses of v's nodes
places() { dstctl node show v --json | jq -r 'map(.where) | join(" ")'; }
# table DISK: prints the node's index and the node table from its superblock: w is a witness, + in sync, - not in sync
table() {
	"$superdump" "$1" | jq -r '.super | "\(.index) \(.nodes | map(if .witness then "w" elif .in_sync then "+" else "-" end) | join(""))"'
}
has_super() { "$superdump" "$1" | jq -e '.super != null' > /dev/null; }
# alone DISK FILE: the disk must be mountable without DST, and contain the file
alone() {
	local fs=$BATS_TEST_TMPDIR/alone copy
	copy=$(data_device "$1")
	mounted "$copy" "$fs" -o ro
	same_bytes "$fs/file" "$2"
	umount "$fs"
	e2fsck -fn "$copy" > "$BATS_TEST_TMPDIR/fsck"
}

@test "a third copy can be added to a mounted mirror under load, and removed again" {
	mirrored 64
	local fs=$BATS_TEST_TMPDIR/fs name
	listen /dev/c
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	numbered "$fs/file" 4
	cp "$fs/file" "$BATS_TEST_TMPDIR/file"
	background fio --name=grow --directory="$fs" --ioengine=io_uring --direct=1 --iodepth=8 --rw=randrw --bsrange=4k-256k --size=16M \
		--time_based --runtime=30 --rate_iops=50 --verify=crc32c --verify_fatal=1 --fsync=64 --output="$BATS_TEST_TMPDIR/fio"
	local fio=$background
	forget
	sleep 1
	equal added "$(dstctl node add v /dev/c --json | jq -c '[.volume, .added]')" '["v",2]'
	equal copies "$(volume_field v copies) $(volume_field v nr_nodes) $(volume_field v nr_votes)" "3 3 3"
	in_sync v
	equal places "$(places)" "/dev/a /dev/b /dev/c"
	retry 5 told 2 in-sync
	kill -0 "$fio"
	dstctl node remove v 2 --json | jq -e '.removed == 2'
	equal copies "$(volume_field v copies) $(volume_field v nr_nodes)" "2 2"
	equal "its superblock" "$(has_super /dev/c && echo there)" ""
	kill -0 "$fio"
	# Add the node once more, and wait for fio.
	dstctl node add v /dev/c --overwrite
	in_sync v
	wait "$fio" || { cat "$BATS_TEST_TMPDIR/fio"; return 1; }
	umount "$fs"
	dstctl volume scrub v --wait
	stop v
	for name in b c; do same_bytes /dev/a /dev/$name "$(data_bytes /dev/a)"; done
	for name in a b c; do alone /dev/$name "$BATS_TEST_TMPDIR/file"; done
	equal tables "$(table /dev/a), $(table /dev/b), $(table /dev/c)" "0 +++, 1 +++, 2 +++"
	again v /dev/c /dev/a /dev/b
	equal places "$(places)" "/dev/a /dev/b /dev/c"
	equal copies "$(volume_field v copies)" 3
}

@test "when the first of three copies is removed, the others move up, and the removed disk can be mounted alone" {
	mirrored 32
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	numbered "$fs/file" 4
	cp "$fs/file" "$BATS_TEST_TMPDIR/file"
	umount "$fs"
	dstctl node add v /dev/c
	in_sync v
	quiet v
	dstctl node remove v 0
	equal places "$(places)" "/dev/b /dev/c"
	equal state "$(volume_field v state)" active
	alone /dev/a "$BATS_TEST_TMPDIR/file"
	refused "has no DST superblock|no node has a superblock" dstctl volume assemble w /dev/a
	writes $((20 << 20))
	stopped_equal /dev/b /dev/c
	equal tables "$(table /dev/b), $(table /dev/c)" "0 ++, 1 ++"
	again v /dev/c /dev/b
	equal places "$(places)" "/dev/b /dev/c"
	alone /dev/a "$BATS_TEST_TMPDIR/file"
}

@test "a witness can be added and removed, and new data nodes are listed before it" {
	mirrored 16
	disk w 4 > /dev/null
	equal added "$(dstctl node add v /dev/w --witness --json | jq .added)" 2
	retry 10 works 2
	equal votes "$(volume_field v votes) of $(volume_field v nr_votes), $(volume_field v copies) copies" "3 of 3, 2 copies"
	dstctl node show v --json | jq -e 'map(.witness) == [false, false, true]'
	equal added "$(dstctl node add v /dev/c --json | jq .added)" 3
	in_sync v
	equal places "$(places)" "/dev/a /dev/b /dev/c /dev/w"
	# The commit follows the end of the resync.
	retry 1 eval '[ "$(table /dev/c), $(table /dev/w)" = "2 +++w, 3 +++w" ]'
	stop v
	again v /dev/w /dev/c /dev/b /dev/a
	equal places "$(places)" "/dev/a /dev/b /dev/c /dev/w"
	quiet v
	dstctl node remove v 1
	equal places "$(places)" "/dev/a /dev/c /dev/w"
	dstctl node remove v 2
	equal places "$(places)" "/dev/a /dev/c"
	not has_super /dev/w
	stopped_equal /dev/a /dev/c
	equal tables "$(table /dev/a), $(table /dev/c)" "0 ++, 1 ++"
}

@test "after a crash right after node add, the volume is assembled with the new node, and its resync continues" {
	mirrored 64
	patterns
	put "$new" /dev/dst/v
	quiet v
	fault region_ms 200
	dstctl node add v /dev/c
	put "$old" /dev/dst/v 16
	dstctl volume stop v --force
	again v /dev/a /dev/b /dev/c
	equal copies "$(volume_field v copies)" 3
	got "$new" /dev/dst/v
	got "$old" /dev/dst/v 16
	in_sync v
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
	# The two old nodes are enough for a quorum, too.
	again v /dev/b /dev/a
	state_is 2 outdated
}

@test "a node that was missing while another was added gets its new index when it returns" {
	policies mirror
	far
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	disk w 4 > /dev/null
	remote w /dev/w
	volume v --policy mirror --grace 1 /dev/a /dev/b --witness "dst://$far/w"
	quiet v
	unexport w
	retry 20 state_is 2 outdated
	dstctl node add v /dev/c
	retry 60 node_is v 2 state in-sync
	equal witness "$(table /dev/w)" "2 ++w"
	state_is 3 outdated
	remote w /dev/w
	retry 30 works 3
	retry 10 eval '[ "$(table /dev/w)" = "3 +++w" ]'
	# A node that is still missing when the volume stops is also recognized later.
	unexport w
	retry 20 state_is 3 outdated
	quiet v
	dstctl node remove v 1
	equal places "$(places)" "/dev/a /dev/c dst://$far:7700/w"
	stop v
	remote w /dev/w
	again v /dev/a "dst://$far/w" /dev/c
	equal places "$(places)" "/dev/a /dev/c dst://$far:7700/w"
	retry 30 works 2
	retry 10 eval '[ "$(table /dev/w)" = "2 ++w" ]'
}

@test "a removed node that could not be reached is not part of the volume when it returns" {
	policies mirror
	far
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a /dev/b "dst://$far/c"
	quiet v
	unexport c
	retry 20 state_is 2 outdated
	patterns
	put "$new" /dev/dst/v
	dmesg_allow 'erase the superblock of removed node 2'
	dstctl node remove v 2
	equal state "$(volume_field v state)" active
	equal places "$(places)" "/dev/a /dev/b"
	has_super /dev/c
	local before
	before=$(sum /dev/c)
	refused "/dev/c holds node 2 of the DST volume v" dstctl node add v /dev/c
	stop v
	refused "no longer part of the volume|only 1 of" dstctl volume assemble v /dev/c
	refused "no longer part of the volume" dstctl volume assemble v /dev/a /dev/c
	disk erased 4
	refused "3 nodes were given, the volume has 2. /dev/erased shows no superblock" dstctl volume assemble v /dev/a /dev/erased /dev/b
	again v /dev/a /dev/b /dev/c
	equal places "$(places)" "/dev/a /dev/b"
	got "$new" /dev/dst/v
	equal "what is on it" "$(sum /dev/c)" "$before"
	# The disk can only join again as a new node, with --overwrite.
	dstctl node add v /dev/c --overwrite
	in_sync v
	stop v
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
}

@test "a failed copy can be removed, and the remaining nodes have a quorum" {
	policies mirror
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear bad /dev/c > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/mapper/bad
	quiet v
	dmesg_allow 'node 2 failed'
	dmesg_allow 'erase the superblock of removed node 2'
	dm_fail bad
	writes 0
	retry 10 state_is 2 failed
	dstctl node remove v 2
	equal state "$(volume_field v state)" active
	equal votes "$(volume_field v votes) of $(volume_field v nr_votes)" "2 of 2"
	writes 4096
	stopped_equal /dev/a /dev/b
	again v /dev/a /dev/b
}

@test "node add and node remove refuse invalid requests with a reason, and change nothing" {
	mirrored 16
	disk small 8 > /dev/null
	local before
	before=$(table /dev/a)
	refused "the new disk is too small: 8 MiB are missing" dstctl node add v /dev/small
	refused "the disk is already node 1 of the volume" dstctl node add v /dev/b --overwrite
	mkfs.ext4 -q /dev/c
	refused "/dev/c holds ext4" dstctl node add v /dev/c
	exported c /dev/c
	refused "the new disk is not blank \\(sector [0-9]+\\). --overwrite destroys all data" dstctl node add v dst://127.0.0.1/c
	dstctl export remove --force c
	refused "is stacked on volume|busy" dstctl node add v /dev/dst/v --overwrite
	refused "volume v has no node 7" dstctl node remove v 7
	refused "no volume w runs" dstctl node add w /dev/c --overwrite
	refused "no volume w runs" dstctl node remove w 0
	equal table "$(table /dev/a)" "$before"
	equal state "$(volume_field v state)" active
	before=$(sum /dev/c)
	bpftool link detach pinned /sys/fs/bpf/dst/mirror
	rm /sys/fs/bpf/dst/mirror
	retry 5 volume_is v policy_missing true
	refused "policy 'mirror' is not loaded" dstctl node add v /dev/c --overwrite
	equal "what was to be adopted" "$(sum /dev/c)" "$before"
	equal places "$(places)" "/dev/a /dev/b"
	dstctl policy load mirror
	retry 5 volume_is v policy_missing false
	stopped_equal /dev/a /dev/b
}

# Guards against: the target takes the new session for a reconnect of the same initiator,
# and ends the session of the existing node.
@test "an export that is already a node is refused under any address, and the existing node is not disturbed" {
	local name session
	policies linear mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	exported b /dev/b --listen dst://127.0.0.1 --listen dst://127.0.0.1:7701 --max-sessions 1
	exported c /dev/c --max-sessions 1
	volume v --policy mirror /dev/a dst://127.0.0.1/b
	session() { dstctl export show b --json | jq -c '.sessions | map(.id)'; }
	session=$(session)
	for name in dst://127.0.0.1:7701/b export:b; do
		refused "the export is already node 1 of the volume" dstctl node add v $name --overwrite
		refused "the export is already node 1 of the volume" dstctl node replace v 0 $name --overwrite
	done
	dstctl export suspend c
	refused "export 'c' is suspended" dstctl node replace v 1 dst://127.0.0.1/c --overwrite
	dstctl export resume c
	equal session "$(session)" "$session"
	equal nodes "$(node_field v 0 state) $(node_field v 1 state)" "in-sync in-sync"
	# A node can be replaced by its own export at a new address. Another export can be added.
	dstctl node replace v 1 dst://127.0.0.1:7701/b --overwrite
	in_sync v
	dstctl node add v dst://127.0.0.1/c
	in_sync v
	refused "the export is already node 2 of the volume" dstctl node add v export:c --overwrite
	equal places "$(places)" "/dev/a dst://127.0.0.1:7701/b dst://127.0.0.1:7700/c"
}

@test "a node is not removed if the others lack room for its data, or if it is the only one" {
	local policy name
	for name in a b c; do disk $name 16 > /dev/null; done
	for policy in linear stripe; do
		policies $policy
		volume v --policy $policy --overwrite /dev/a /dev/b
		refused "lack room for 15 MiB" dstctl node remove v 1
		node_is v 1 leaving false
		# A witness can be added.
		dstctl node add v /dev/c --witness
		dstctl node remove v 2
		stop v
	done
	policies mirror
	volume v --policy mirror --overwrite /dev/a
	refused "node 0 is the only one with data" dstctl node remove v 0
	stop v
	exported e /dev/a
	volume v --raw --overwrite dst://127.0.0.1/e
	refused "volume v is raw" dstctl node add v /dev/c
}

@test "node remove refuses a node that is needed for the quorum or has the only copy" {
	export prefilled=1
	policies mirror
	far
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	remote b /dev/b
	remote c /dev/c
	volume v --policy mirror --grace 1 /dev/a "dst://$far/c" --witness "dst://$far/b"
	quiet v
	unexport b
	retry 20 state_is 2 outdated
	writes 0
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node remove v 1
	dstctl node remove v 2
	# Of two data nodes, the one with all data can't be removed.
	disk d 16 > /dev/null
	disk w 4 > /dev/null
	dstctl node add v /dev/w --witness
	retry 10 works 2
	quiet v
	fault region_ms 300
	dstctl node add v /dev/d
	unexport c
	retry 20 state_is 1 outdated
	refused "node 0 is the last one that has all data" dstctl node remove v 0
	state_is 0 in-sync
	equal places "$(places)" "/dev/a dst://$far:7700/c /dev/d /dev/w"
	fault region_ms 0
	remote c /dev/c
	in_sync v
}

# Guards against: the scrub waits for the write, node add waits for the scrub, and no signal ends node add.
@test "a signal ends node add while it waits for a scrub and a write that does not complete" {
	export prefilled=1
	mirrored 32
	fault hold_legs 2
	defer let_go
	background writes 0
	local writer=$background begin
	retry 10 held
	dstctl volume scrub v
	sleep 0.5
	# If the signal has no effect, node add stays in the kernel until this command releases the write.
	background sh -c 'sleep 20; echo 0 > /sys/kernel/debug/dst/faults/v/hold_legs'
	begin=$SECONDS
	not timeout -s INT 2 dstctl node add v /dev/c
	[ $((SECONDS - begin)) -lt 9 ]
	equal nodes "$(volume_field v nr_nodes)" 2
	let_go
	wait "$writer"
	dstctl node add v /dev/c
	in_sync v
}
held() { [ "$(node_field v 1 in_flight)" -gt 0 ]; }

not_stored() {
	local said
	! said=$("$@" 2>&1) && [[ $said == *"not stored yet"* ]]
}
# loses_quorum COMMAND...: nodes 0 and 1 of v go away just before the commit of that command, and then return
loses_quorum() {
	local command
	window commit_before_ms
	background not_stored "$@"
	command=$background
	in_window
	dstctl export remove --force a
	dstctl export remove --force b
	let_go
	wait "$command"
	exported a /dev/a
	exported b /dev/b
	in_sync v
}

@test "add, replace and remove report no success if the quorum is lost before their commit" {
	local name
	policies mirror
	for name in a b c d e; do disk $name 16 > /dev/null; done
	exported a /dev/a
	exported b /dev/b
	volume v --policy mirror dst://127.0.0.1/a dst://127.0.0.1/b /dev/c --grace 60 --param slow=0
	quiet v
	loses_quorum dstctl node add v /dev/d
	dstctl node suspend v 3
	sleep 2
	loses_quorum dstctl node remove v 3
	dstctl node suspend v 2
	sleep 2
	loses_quorum dstctl node replace v 2 /dev/e
	volume_is v nr_nodes 3
	node_is v 2 where /dev/e
}

@test "a forced stop works while a node is being added" {
	mirrored 32
	fault commit_before_ms 2000
	background dstctl node add v /dev/c
	local adder=$background
	sleep 1
	at_most 40 dstctl volume stop v --force
	wait "$adder" || :
	again v /dev/a /dev/b
	in_sync v || :
	writes 0
	stop v
	again v --scan
}

@test "nodes can be added and removed while other commands read the state, and while another volume lies on top" {
	mirrored 32
	disk x 16 > /dev/null
	volume above --policy mirror /dev/dst/v
	exported e /dev/dst/above
	looks() {
		while :; do
			dstctl node show v > /dev/null || return
			dstctl volume show v --json | jq -e '.nr_nodes >= 2' > /dev/null || return
			dstctl map v 100 > /dev/null || return
			cat /sys/kernel/debug/dst/volumes > /dev/null
			sleep 0.05
		done
	}
	background looks
	local looker=$background
	history_start /dev/dst/above --size 8M
	for _ in 1 2 3; do
		dstctl node add v /dev/c --overwrite
		history_goes_on
		in_sync v
		quietly() { dstctl node remove v /dev/c; }
		retry 20 quietly
		history_goes_on
	done
	kill -0 "$looker"
	history_stop
	history_check
	equal state "$(volume_field v state) $(volume_field above state)" "active active"
	dstctl export remove --force e
	stop above
	stopped_equal /dev/a /dev/b
}

@test "node replace --overwrite refuses the disk of a suspended member under another name" {
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	disk w 4 > /dev/null
	disk x 4 > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/c --witness /dev/w --witness /dev/x
	quiet v
	dstctl node suspend v 1
	dm_delay alias /dev/b 0 > /dev/null
	refused "the disk is already node 1 of the volume" dstctl node replace v 2 /dev/mapper/alias --overwrite
}
