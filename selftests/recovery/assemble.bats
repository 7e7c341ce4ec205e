#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes that are assembled, stopped, blocked or taken over; split brain; copies that differ.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

peer=$BATS_TEST_DIRNAME/../build/wirepeer
other=00000000-0000-0000-0000-000000000002

# local_pair SIZE [OPTION...]: creates mirror v over the local disks a and b, and waits until no region is dirty
local_pair() {
	local size=$1
	shift
	policies mirror
	disk a "$size" > /dev/null
	disk b "$size" > /dev/null
	volume v --policy mirror "$@" /dev/a /dev/b
	quiet v
}
dump() { "$superdump" "$1" | jq -r "$2"; }

# ---- assemble

@test "a volume survives one torn superblock, whichever of the two copies it is" {
	local_pair 16
	patterns
	put "$new" /dev/dst/v
	local copy
	for copy in 0 1; do
		stop v
		raw=1 spoil /dev/b $((copy * 65536)) 4096
		equal "good copies" "$(dump /dev/b '[.copies[] | select(.valid)] | length')" 1
		again v /dev/a /dev/b
		quiet v
		got "$new" /dev/dst/v
	done
	stopped_equal /dev/a /dev/b
}

@test "volume assemble names unusable disks, and does not modify them" {
	local_pair 16
	stop v
	disk c 16 > /dev/null
	disk d 16 > /dev/null
	local name
	disk g 16 > /dev/null
	for name in c d g; do dd if=/dev/b of=/dev/$name bs=1M iflag=direct oflag=direct status=none; done
	damage /dev/c
	damage_marks /dev/g
	mkfs.ext4 -q "$(disk e 16)"
	volume w --policy mirror "$(disk f 16)"
	stop w
	for name in a b c d e f g; do sum /dev/$name; done > "$BATS_TEST_TMPDIR/before"
	refused "superblock of node '?1'?.* is damaged|node '/dev/c'.*damaged" dstctl volume assemble v /dev/a /dev/c
	refused "nodes .* are the same disk, or one is a clone" dstctl volume assemble v /dev/a /dev/b /dev/d
	refused "has no DST superblock|only 1 of 2 nodes" dstctl volume assemble v /dev/a /dev/e
	refused "belongs to volume 'w', not to 'v'" dstctl volume assemble v /dev/a /dev/f
	refused "only 1 of 2 nodes are available, and more than half are needed.*--degraded" dstctl volume assemble v /dev/b
	refused "the bitmap of node 1 is damaged: assemble without it" dstctl volume assemble v /dev/a /dev/g
	for name in a b c d e f g; do sum /dev/$name; done > "$BATS_TEST_TMPDIR/after"
	same_bytes "$BATS_TEST_TMPDIR/before" "$BATS_TEST_TMPDIR/after"
	again v /dev/b /dev/a
}

@test "three nodes assemble in any order; a missing one joins later; with only one, --degraded is needed" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	remote c /dev/c
	volume v --policy mirror /dev/a /dev/b "dst://$far/c"
	patterns
	put "$old" /dev/dst/v
	quiet v
	stop v
	again v "dst://$far/c" /dev/b /dev/a
	dstctl node show v --json | jq -e 'map(.where)[0:2] == ["/dev/a", "/dev/b"]'
	got "$old" /dev/dst/v
	stop v
	unexport c
	again v /dev/b "dst://$far/c" /dev/a --grace 1
	state_is 2 outdated
	put "$new" /dev/dst/v
	remote c /dev/c
	in_sync v
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
	refused "only 1 of 3 nodes" dstctl volume assemble v /dev/b
	again v --degraded /dev/b
	got "$new" /dev/dst/v
}

# A read error in one superblock must not prevent the assembly.
# DST must not use an older superblock copy if it can't read the newer one.
@test "a node whose superblock can't be read counts as missing when the volume is assembled" {
	policies mirror
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/c > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/mapper/flaw
	in_sync v
	stop v
	raw=1 dm_hole flaw /dev/c 0 8
	refused "1 of 3 nodes are available; /dev/mapper/flaw can't be read [(]error 5[)]" dstctl volume assemble v /dev/a /dev/mapper/flaw
	again v /dev/a /dev/b /dev/mapper/flaw
	retry 10 state_is 2 failed
	dm_heal flaw /dev/c
	dstctl node resume v 2
	in_sync v
}

@test "after a crash, DST resyncs only the regions that were being written" {
	local_pair 32
	patterns 1
	put "$new" /dev/dst/v 3
	# Skip the clean shutdown. Then make the copies differ in a dirty region and in a clean one.
	dstctl volume stop v --force
	equal clean "$(dump /dev/a .super.clean)" false
	"$superdump" --bitmap /dev/b | grep -q '^3'
	spoil /dev/b $((3 << 20)) 65536
	spoil /dev/b $((20 << 20)) 65536
	again v /dev/b /dev/a
	for _ in 1 2 3; do got "$new" /dev/dst/v 3; done
	quiet v
	stop v
	got "$new" /dev/b 3
	not same_bytes /dev/a /dev/b "$(data_bytes /dev/a)" > /dev/null
	cmp -i 1M -n $((20 << 20)) /dev/a /dev/b
	equal clean "$(dump /dev/a .super.clean)" true
}

# Guards against: a clean stop records that no write was in flight.
# DST then never compares regions that may differ since the crash (R3).
@test "all regions that may differ after a crash are resynced, even if the volume is stopped meanwhile" {
	local nr
	local_pair 32
	patterns 1
	for nr in 3 5 7; do put "$new" /dev/dst/v $nr; done
	dstctl volume stop v --force
	for nr in 3 5 7; do spoil /dev/b $((nr << 20)) 65536; done
	echo 60000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	again v /dev/a /dev/b
	retry 20 _in_window
	# The stop waits for the region that is being compared.
	dstctl volume stop v
	echo 0 > /sys/kernel/debug/dst/first_region_ms
	not same_bytes /dev/a /dev/b "$(data_bytes /dev/a)" > /dev/null
	equal clean "$(dump /dev/a .super.clean)" false
	again v /dev/a /dev/b
	quiet v
	stopped_equal /dev/a /dev/b
	for nr in 3 5 7; do got "$new" /dev/b $nr; done
	equal clean "$(dump /dev/a .super.clean)" true
}

# Guards against: the superblocks say that no node has the data of the failed node, and the volume can't be assembled any more.
@test "a volume without redundancy can be assembled after one of its nodes failed" {
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy linear /dev/mapper/flaw /dev/b
	patterns 1
	put "$old" /dev/dst/v 20
	put "$old" /dev/dst/v
	dm_fail flaw
	not dd if="$new" of=/dev/dst/v bs=64k count=1 oflag=direct 2> /dev/null
	retry 10 node_is v 0 state failed
	put "$new" /dev/dst/v 20
	dm_heal flaw /dev/a
	stop v
	again v /dev/mapper/flaw /dev/b
	got "$old" /dev/dst/v
	got "$new" /dev/dst/v 20
	stop v
}

@test "an old copy of a node's disk is not used as a source when the volume is assembled" {
	local_pair 16
	patterns
	put "$old" /dev/dst/v
	stop v
	disk c 16 > /dev/null
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	again v /dev/a /dev/b
	put "$new" /dev/dst/v
	stop v
	again v /dev/a /dev/c
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	in_sync v
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	stopped_equal /dev/a /dev/c
}

@test "volume assemble refuses a policy of the same name that places data elsewhere" {
	local_pair 16
	stop v
	sum /dev/a > "$BATS_TEST_TMPDIR/before"
	dstctl policy unload mirror
	dstctl policy load "$BATS_TEST_DIRNAME/../build/hostile/elsewhere.bpf.o"
	refused "elsewhere|does not match the volume" dstctl volume assemble v /dev/a /dev/b
	dstctl policy unload mirror
	dstctl policy load mirror
	sum /dev/a | same_bytes - "$BATS_TEST_TMPDIR/before"
	again v /dev/a /dev/b
}

@test "one disk of a mirror can be mounted read-only without DST" {
	local_pair 32
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	numbered "$fs/file" 4
	cp "$fs/file" "$BATS_TEST_TMPDIR/file"
	umount "$fs"
	stop v
	local name before
	for name in a b; do
		before=$(sum /dev/$name)
		blockdev --setro /dev/$name
		copy=$(data_device /dev/$name)
		mounted "$copy" "$fs" -o ro
		same_bytes "$fs/file" "$BATS_TEST_TMPDIR/file"
		umount "$fs"
		e2fsck -fn "$copy" > "$BATS_TEST_TMPDIR/fsck"
		blockdev --setrw /dev/$name
		equal "what is on it" "$(sum /dev/$name)" "$before"
	done
}

# ---- maintenance

@test "a node can be suspended and resumed under load, without errors and while writes continue" {
	pair 32 --io-timeout 5
	history_start /dev/dst/v --size 16M
	forget
	dstctl node suspend v 1
	sleep 6
	history_goes_on
	state_is 1 suspended
	dstctl node resume v 1
	in_sync v
	history_stop
	history_check
	changes_are 1 "in-sync>suspended suspended>syncing syncing>in-sync" || changes_are 1 "in-sync>suspended suspended>connecting connecting>syncing syncing>in-sync"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	stopped_equal /dev/a /dev/b
}

# Guards against: a request selects a node in service, reaches it after its suspension, and counts as an error of the node.
@test "requests that wait for a node when it is suspended do not count as errors" {
	local how write
	pair 16
	for how in node export; do
		fault hold_legs 2
		background writes 0 1
		write=$background
		retry 10 node_is v 1 in_flight 1
		kill -0 "$write"
		if [ $how = node ]; then dstctl node suspend v 1; else ns=far dst export suspend b; fi
		wait "$write"
		retry 10 state_is 1 suspended
		equal "$how: errors" "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
		fault hold_legs 0
		if [ $how = node ]; then dstctl node resume v 1; else ns=far dst export resume b; fi
		in_sync v
	done
	stopped_equal /dev/a /dev/b
}

@test "an export can be suspended and resumed under load, without errors, and its node returns by itself" {
	pair 32 --io-timeout 5
	history_start /dev/dst/v --size 16M
	forget
	ns=far dst export suspend b
	retry 10 state_is 1 suspended
	sleep 6
	history_goes_on
	ns=far dst export resume b
	in_sync v
	history_stop
	history_check
	not told 1 reconnecting
	not told 1 failed
	equal errors "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
}

@test "without redundancy, only requests to the suspended node wait, and they complete after the resume" {
	policies linear
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	remote b /dev/b
	volume v --policy linear --io-timeout 2 --grace 1 /dev/a "dst://$far/b"
	local what
	for what in node export; do
		if [ $what = node ]; then dstctl node suspend v 1; else ns=far dst export suspend b; fi
		retry 10 state_is 1 suspended
		writes 0
		background writes $((20 << 20))
		local writer=$background
		background reads $((21 << 20))
		local reader=$background
		sleep 4
		kill -0 "$writer"
		kill -0 "$reader"
		reads 0 16
		if [ $what = node ]; then dstctl node resume v 1; else ns=far dst export resume b; fi
		wait "$writer"
		wait "$reader"
		retry 10 works 1
	done
	equal errors "$(node_field v 1 errors)" 0
}

@test "a resumed node whose disk is in use by another process joins when the disk is free" {
	local_pair 16
	dstctl node suspend v 1
	writes $((3 << 20))
	background python3 -c 'import os, time; os.open("/dev/b", os.O_RDWR | os.O_EXCL); time.sleep(100)'
	local holder=$background
	held() { find "/proc/$holder/fd" -lname /dev/b | grep -q .; }
	retry 10 held
	dstctl node resume v 1
	sleep 3
	writes $((5 << 20))
	volume_is v state degraded
	kill_wait "$holder"
	in_sync v
	stopped_equal /dev/a /dev/b
}

# ---- one writer

@test "a node that another volume uses is only taken with --takeover, which fences that volume" {
	policies linear
	disk b 16 > /dev/null
	exported b /dev/b
	volume v --policy linear dst://127.0.0.1/b
	stop v
	local before
	before=$(sum /dev/b)
	background "$peer" --seconds 100 --client $other --instance 9 watch 127.0.0.1:7700 b > "$BATS_TEST_TMPDIR/peer"
	retry 5 sessions_are b 1
	refused "busy: volume 'wirepeer' uses it as writer. --takeover fences" dstctl volume assemble v dst://127.0.0.1/b
	equal "what is on it" "$(sum /dev/b)" "$before"
	again v --takeover dst://127.0.0.1/b
	writes 0
	reads 0
	retry 5 grep -q "^bye .*status=40" "$BATS_TEST_TMPDIR/peer"
}

@test "a volume that was taken over fails its I/O, and does not recover by itself" {
	pair 16 --grace 60
	patterns
	put "$old" /dev/dst/v
	background nsenter --net=/run/netns/far "$peer" --seconds 100 --client $other --instance 9 --takeover watch "$far:7700" b > "$BATS_TEST_TMPDIR/peer"
	local winner=$background
	retry 10 volume_is v state fenced
	[[ $(volume_field v reason) =~ "taken" ]]
	eio reads 0
	eio writes 0
	local before
	before=$(sum /dev/b)
	refused "fenced" dstctl volume wait v --until up --timeout 5
	# The volume stays fenced after the other writer has gone.
	kill_wait "$winner"
	sleep 3
	volume_is v state fenced
	eio writes 0
	equal "what is on it" "$(sum /dev/b)" "$before"
	dstctl status v | grep -q "fenced"
	stop v
	# An administrator can assemble it again, as a new instance.
	again v /dev/a "dst://$far/b"
	got "$old" /dev/dst/v
}

# ---- quorum

# majority [OPTION...]: creates mirror v over the local disk a and the remote disk b, with a remote witness w
majority() {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk w 4 > /dev/null
	remote b /dev/b
	remote w /dev/w
	volume v --policy mirror --grace 1 "$@" /dev/a "dst://$far/b" --witness "dst://$far/w"
	quiet v
}

@test "with two nodes and a witness, one may be missing; if two are missing, I/O waits for one of them" {
	majority
	history_start /dev/dst/v --size 8M
	unexport w
	retry 20 state_is 2 outdated
	history_goes_on
	remote w /dev/w
	retry 30 works 2
	unexport b
	retry 20 state_is 1 outdated
	history_goes_on
	unexport w
	retry 20 volume_is v state no-quorum
	[[ $(volume_field v reason) =~ "1 of 3 votes; I/O waits" ]]
	background reads 0
	local reader=$background
	sleep 3
	kill -0 "$reader"
	# The witness is enough for a quorum.
	remote w /dev/w
	retry 20 volume_is v state degraded
	wait "$reader"
	history_goes_on
	remote b /dev/b
	in_sync v
	history_stop
	history_check
	stopped_equal /dev/a /dev/b
}

# Guards against: a waiting write requests a metadata update.
# The update fails, and the write requests it again, in an endless loop.
@test "without a quorum DST updates no metadata, and waiting writes complete when the quorum returns" {
	majority
	history_start /dev/dst/v --size 8M
	unexport w
	retry 20 state_is 2 outdated
	# Writes are in flight when node 1 disconnects. DST acknowledges them only after it has recorded that node 1 missed them.
	unexport b
	retry 20 volume_is v state no-quorum
	local before
	before=$(sectors_written /dev/a)
	sleep 5
	# Metadata on a single node has no quorum, so DST must not write it.
	equal "sectors written" "$(sectors_written /dev/a)" "$before"
	remote w /dev/w
	retry 20 volume_is v state degraded
	history_goes_on
	remote b /dev/b
	in_sync v
	history_stop
	history_check
	stopped_equal /dev/a /dev/b
}

# Guards against: an isolated volume counts a new local disk as a vote, while another machine continues with the other nodes.
@test "a new disk does not restore the quorum, neither by node replace nor in the place of an old disk" {
	majority
	disk c 16 > /dev/null
	disk x 4 > /dev/null
	unexport w
	retry 20 state_is 2 outdated
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node replace v 1 /dev/c
	works 1
	unexport b
	retry 20 volume_is v state no-quorum
	background writes 0
	local writer=$background
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node replace v 1 /dev/c
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node replace v 2 /dev/x
	remote w /dev/x
	because 2 rejected "blank, and too few other nodes are connected"
	volume_is v state no-quorum
	kill -0 "$writer"
	unexport w
	remote w /dev/w
	retry 40 volume_is v state degraded
	wait "$writer"
	dstctl node replace v 1 /dev/c
	in_sync v
	stopped_equal /dev/a /dev/c
}

@test "if the other nodes are lost for good, --degraded starts the volume, and node replace adds new disks" {
	majority
	stop v
	disk c 16 > /dev/null
	disk x 4 > /dev/null
	again v --degraded /dev/a
	dstctl node replace v 1 /dev/c
	dstctl node replace v 2 /dev/x
	in_sync v
	stopped_equal /dev/a /dev/c
	again v /dev/c /dev/x
	stop v
}

# Guards against: DST assumes a crash, and refuses to assemble the volume without its first copy.
@test "a normal stop counts as clean, even if the witness is missing" {
	majority --param acks=1
	writes 0
	unexport w
	retry 20 state_is 2 outdated
	writes 0
	stop v
	"$superdump" /dev/a | jq -e .super.early
	remote w /dev/w
	again v --grace 1 "dst://$far/w" "dst://$far/b"
	retry 20 volume_is v state degraded
	equal dirty "$(volume_field v dirty)" 0
	stop v
}

@test "without a quorum I/O fails with --no-wait" {
	majority --no-wait
	unexport b
	unexport w
	retry 20 volume_is v state no-quorum
	eio writes 0
	eio reads 0
	remote w /dev/w
	retry 20 volume_is v state degraded
	writes 0
	reads 0
}

# ---- split brain

# apart: causes a split brain between the disks a and b
apart() {
	pair 16 --grace 1
	patterns
	write_apart "$new"
}

@test "copies with a split brain are not assembled together" {
	apart
	local a b
	a=$(sum /dev/a) b=$(sum /dev/b)
	refused "split brain: the nodes were written independently" dstctl volume assemble v /dev/a "dst://$far/b"
	refused "split brain: the nodes were written independently" dstctl volume assemble v --degraded "dst://$far/b" /dev/a
	equal a "$(sum /dev/a)" "$a"
	equal b "$(sum /dev/b)" "$b"
}

@test "a node with a split brain is rejected until node resolve --discard discards its data" {
	apart
	local b
	b=$(sum /dev/b)
	unexport b
	again v --degraded --grace 1 /dev/a "dst://$far/b"
	remote b /dev/b
	because 1 rejected "split brain: it was written independently"
	got "$new" /dev/dst/v
	equal b "$(sum /dev/b)" "$b"
	dstctl node resolve v 1 --discard
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "after a split brain one copy starts the volume, and node replace overwrites the other" {
	apart
	again v --degraded --grace 1 /dev/a
	because 1 outdated "was not given at assembly.*dstctl node replace"
	refused "nothing to resolve" dstctl node resolve v 1 --discard
	dstctl node replace v 1 "dst://$far/b" --overwrite
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# This is the procedure if the machine with the volume is lost for good.
@test "the machine with the other copy takes over the volume, from its own export" {
	pair 16
	patterns
	put "$new" /dev/dst/v
	cut
	dstctl volume stop v --force
	ns=far again v export:b --degraded --takeover
	got "$new" /dev/dst/v
	writes 0
}

# ---- copies

@test "a scrub finds differences between nodes, and --repair copies the data of the first node" {
	pair 16
	patterns
	put "$new" /dev/dst/v
	quiet v
	spoil /dev/b $((3 << 20)) 4096
	spoil /dev/b $((9 << 20)) 512
	dmesg_allow 'volume v: scrub: '
	refused "differ" dstctl volume scrub v --wait
	equal differed "$(volume_field v scrub_errors)" $((4096 + 512))
	dstctl volume scrub v --wait --repair
	dstctl volume scrub v --wait --json | jq -e '.differed == 0 and .skipped == 0'
	equal state "$(volume_field v state)" active
	stopped_equal /dev/a /dev/b
	got "$new" /dev/b
}

@test "a scrub that could not compare all copies reports this" {
	pair 16
	quiet v
	dstctl node suspend v 1
	refused "volume v: 0 compared, nothing differs; 15M not compared on every copy" dstctl volume scrub v --wait
	dstctl status v | grep -q "the last scrub did not compare 15M on every copy"
	dstctl node resume v 1
	in_sync v
	dstctl volume scrub v --wait | grep -q "15M compared, nothing differs"
	not grep -q "last scrub" <(dstctl status v)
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
mended_after_a_crash() {
	local bad=$((3 * 2048 + 64))
	requires module dm_snapshot
	modprobe dm_snapshot
	local_pair 16
	patterns 1
	put "$new" /dev/dst/v 3
	dstctl volume stop v --force
	spoil /dev/b $((3 << 20)) 4096
	unreadable $bad
	again v "$@" /dev/mapper/flaw /dev/b
	quiet v
	equal "nodes up" "$(volume_field v in_sync_nodes)" 2
	equal repaired "$(volume_field v repaired)" 1
	stop v
	got "$new" /dev/mapper/flaw 3
	got "$new" /dev/b 3
}

@test "the resync after a crash copies only unreadable sectors from the other node" { mended_after_a_crash; }
@test "with --checksum, the resync after a crash also copies only unreadable sectors" { mended_after_a_crash --checksum; }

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
	sync /dev/dst/v
	stop v
	got "$old" /dev/a 3
	got "$old" /dev/b 3
}

# Guards against: the new disk refuses nowait requests, which the first nodes supported, and DST marks it as failed.
@test "a replacement disk that does not support nowait requests still serves nowait reads" {
	requires module dm_delay
	local_pair 16
	disk c 16 > /dev/null
	dm_delay slow /dev/c 0 > /dev/null
	dstctl node replace v 0 /dev/mapper/slow
	in_sync v
	quiet v
	fio --name=nowait --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=4 --rw=randread --bs=4k --size=8M --io_size=2M \
		--output="$BATS_TEST_TMPDIR/fio"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	works 0
	stop v
}

# ---- reads

# Guards against: the read waits only for the node that was selected first, although another node has returned.
@test "a read that waits for a disconnected node is served by another node that returns sooner" {
	local reader
	disk w 4 > /dev/null
	disk x 4 > /dev/null
	mirrored 2 16 --grace 90 --witness /dev/w --witness /dev/x
	quiet v
	cut_host 0
	cut_host 1
	retry 20 state_is 0 reconnecting
	retry 20 state_is 1 reconnecting
	background dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	reader=$background
	sleep 1
	kill -0 "$reader"
	heal_host 1
	retry 20 works 1
	retry 10 not kill -0 "$reader" 2> /dev/null
	wait "$reader"
	state_is 0 reconnecting
	heal_host 0
	in_sync v
}

# ---- limits

# Guards against: a volume assembled without the node uses limits that the node does not support, and never accepts it again.
@test "a node that does not support write zeroes returns to a volume that uses them" {
	policies mirror
	far
	local a
	a=$(loop_disk a 16M)
	disk b 16 discard=1 > /dev/null
	remote b /dev/b
	volume v --policy mirror "$a" "dst://$far/b"
	in_sync v
	equal zeroes "$(queue v write_zeroes_max_bytes)" 0
	stop v
	unexport b
	again v --degraded "$a" "dst://$far/b"
	not equal zeroes "$(queue v write_zeroes_max_bytes)" 0
	writes 0 2048
	remote b /dev/b
	in_sync v
	blkdiscard --force -z -o 1M -l 3M /dev/dst/v
	works 1
	# Disk b would return zeroes for discarded sectors, so the volume must not pass the discard on.
	numbered "$BATS_TEST_TMPDIR/one" 1
	put "$BATS_TEST_TMPDIR/one" /dev/dst/v 5
	blkdiscard --force -o 5M -l 1M /dev/dst/v
	got "$BATS_TEST_TMPDIR/one" /dev/dst/v 5
	zeroes /dev/dst/v 1M 3M
	stopped_equal "$a" /dev/b
}

# Guards against: the discard of a large volume creates all requests at once, and uses up the memory.
@test "a discard of a whole volume has at most 1024 requests in flight" {
	requires module dm_delay
	modprobe dm_delay
	policies stripe
	local a length
	a=$(loop_disk a 32M)
	length=$(sectors "$a")
	dm_linear slow "$a" > /dev/null
	volume v --policy stripe --param stripe=4k /dev/mapper/slow
	dm_table slow "0 $length delay $a 0 0 $a 0 600000"
	background blkdiscard --force /dev/dst/v
	local eraser=$background
	# dm-delay holds the requests until its table changes. A process that waits for them can't be killed.
	defer dm_heal slow "$a"
	retry 20 node_has v 0 in_flight 1024
	sleep 1
	equal "under way" "$(node_field v 0 in_flight)" 1024
	dm_heal slow "$a"
	wait "$eraser"
	stop v
}

# Guards against: a request that waits for a free entry in the table of active regions is never woken,
# or each free entry wakes all.
@test "concurrent writes to more regions than DST can track complete without errors" {
	policies mirror
	local a b
	a=$(loop_disk a 6G)
	b=$(loop_disk b 6G)
	volume v --policy mirror "$a" "$b"
	fio --name=regions --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=256 --numjobs=4 --rw=write:1020k --bs=4k \
		--size=1400M --offset_increment=1400M --output="$BATS_TEST_TMPDIR/fio"
	equal errors "$(node_field v 0 errors) $(node_field v 1 errors)" "0 0"
	stop v
}

# Guards against: no other node has the data, and DST rejects this one as long as the volume exists.
@test "the only copy returns, although its disk no longer supports discard" {
	policies linear
	far
	local a
	a=$(loop_disk a 16M)
	remote b "$a"
	volume v --policy linear "dst://$far/b"
	not equal discards "$(queue v discard_max_bytes)" 0
	patterns 1
	put "$new" /dev/dst/v 3
	unexport b
	echo 0 > "/sys/block/${a##*/}/queue/discard_max_bytes"
	remote b "$a"
	retry 30 works 0
	# DST ignores the discard, which is not an error.
	blkdiscard --force -o 3M -l 1M /dev/dst/v
	works 0
	got "$new" /dev/dst/v 3
	stop v
}

# ---- stop

@test "a volume can be stopped while a node is reconnecting, and while a node is outdated" {
	pair 16 --grace 60
	cut
	retry 20 state_is 1 reconnecting
	at_most 40 dstctl volume stop v
	heal
	# The target detects by itself that the old connection is dead.
	retry 30 again v /dev/a "dst://$far/b" --grace 1
	cut
	retry 30 state_is 1 outdated
	at_most 40 dstctl volume stop v
}
